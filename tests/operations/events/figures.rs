//! The deliveries, bounces and complaints of the last 7 days: in the store, the commands and the console.

use postrider_config::KeyHash;
use postrider_devtools::sandbox::{
    Inbox,
    http::{HttpOptions, HttpServer},
};
use postrider_email::{
    delivery::{
        Bounce, BounceReason,
        DeliveryEventKind::{self, Bounced, Complained, Delayed, Delivered},
        IncomingEvent, ProviderName,
    },
    message::MessageId,
};
use postrider_proto::v1::Status;
use postrider_store::{DeliveryCounts, StatisticsWriter};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, emails, until},
    events::reports::{delays, message, record},
    postgres::Database,
    program::run,
    setup::Setup,
    visitor::Visitor,
};
use serde_json::{Value, json};
use time::OffsetDateTime;

use super::reports::{command, setup};

fn events(message_id: &str, provider: &str, kind: DeliveryEventKind, count: usize) -> Vec<IncomingEvent> {
    let mut events = delays(message_id, 0..count);
    for IncomingEvent { event, .. } in &mut events {
        (event.kind, event.provider) = (kind, ProviderName::new(provider));
        event.bounce = (kind == Bounced).then_some(Bounce { permanent: false, reason: BounceReason::MailboxFull });
    }
    events
}

async fn record_and_count(database: &Database, events: Vec<IncomingEvent>) {
    record(database, events).await;
    StatisticsWriter::new(database.store.statistics.clone()).write().await.unwrap();
}

async fn start_with_console(setup: Setup) -> (TestApp, Visitor) {
    let setup = setup.set("web.listen", "127.0.0.1:0").set("console.keys", vec![KeyHash::from_key(b"k3y").to_string()]);
    let app = TestApp::start(&setup).await;
    let visitor = Visitor::signed_in(&app, "k3y").await;
    (app, visitor)
}

async fn printed(app: &TestApp, arguments: &str) -> String {
    run(command(app.url(), arguments)).await.expect_success().split_whitespace().collect::<Vec<_>>().join(" ")
}

async fn printed_json(app: &TestApp, name: &str) -> Value {
    serde_json::from_str(&printed(app, &format!("{name} --output=json")).await).expect("JSON")
}

#[tokio::test]
#[ignore = "slow"]
async fn events_are_counted_once_and_shown_with_their_rates() {
    let options = HttpOptions { name: "primary".into(), inbox: Inbox::default(), token: None };
    let gateway = HttpServer::start(options).await.unwrap();
    let (app, visitor) = start_with_console(Setup::new().http("primary", &gateway.url())).await;
    let mut to_two = email_to("first@example.net");
    let email = to_two.email.as_mut().unwrap();
    email.cc = email_to("second@example.net").email.unwrap().to;
    let ids = app.send_all(emails("ada", 8).into_iter().chain([to_two])).await;
    app.wait_for_all(&ids, Status::SuccessSent).await;
    let sent = || app.database.scalar::<i64>("select coalesce(sum(sent), 0)::bigint from statistics_delivery");
    until("all recipients are counted", || async { sent().await == 10 }).await;

    let of_no_message = MessageId::new_at(OffsetDateTime::now_utc()).to_string();
    for _ in 0..2 {
        let reported = [(Delivered, 7), (Bounced, 2), (Complained, 1), (Delayed, 3)];
        let reported = reported.into_iter().flat_map(|(kind, count)| events(&ids[0], "primary", kind, count));
        record_and_count(&app.database, reported.chain(events(&of_no_message, "primary", Bounced, 5)).collect()).await;
    }
    let figure = |count: u32, rate: f64| json!({ "count": count, "recipients": 10, "rate": rate });
    let expected = json!({ "DELIVERED": figure(7, 0.7), "BOUNCED": figure(2, 0.2), "COMPLAINED": figure(1, 0.1) });
    assert_eq!(printed_json(&app, "overview").await["deliveries"]["events"], expected);
    assert!(printed(&app, "overview").await.contains("BOUNCED 2 20.00% of 10"));
    assert!(printed_json(&app, "providers").await[0]["last_event_at"].is_string());

    let client = printed_json(&app, "overview").await["emails"]["clients"][0].take();
    assert_eq!([&client["client"], &client["accepted"], &client["bounced"]], [&json!("default"), &json!(9), &json!(2)]);
    assert!(printed(&app, "overview --hours 1").await.contains("MOST IN 1 MIN REFUSED FOR default 9 2 0 "));

    let overview = visitor.get("").await;
    overview.assert(200, "7 Delivered 70.0% of 10 recipients 2 Bounced 20.0% of 10 recipients 1 Complained 10.0%");
    overview.assert(200, "Accepted 9 Sent 9 primary 9 Failed attempts 0 Bounced 2");
    visitor.get("?hours=168").await.assert(200, "Sent 10 primary 10 Bounced 2");
    assert!(overview.body.contains(r#"href="messages?delivery=BOUNCED""#));
    visitor.get("providers").await.assert(200, "Last event 20");
    visitor.get("providers").await.assert(200, "7 days 10 0 0 7 2");
    app.finish().await;
}

#[tokio::test]
async fn a_rate_is_of_the_providers_that_report_its_events() {
    let app = TestApp::start(&setup()).await;
    let rates = async |rows: &str| {
        let hour = "floor(extract(epoch from now()) / 3600) * 60";
        let insert = format!("insert into statistics_delivery select {hour}, * from (values {rows}) as counts");
        app.database.execute(&insert).await;
        printed(&app, "overview").await
    };
    let text = rates("('relay', 100, 0, 4, 0), ('silent', 5000, 0, 0, 0)").await;
    assert!(text.contains("DELIVERED - not reported") && text.contains("BOUNCED 4 4.00% of 100"), "{text}");
    // It reports on more emails than were counted as sent, as just after an upgrade.
    let text = rates("('api', 10, 99, 1, 0)").await;
    assert!(text.contains("DELIVERED 99 99.00% of 100") && text.contains("BOUNCED 5 2.50% of 200"), "{text}");
    app.finish().await;
}

#[tokio::test]
async fn without_events_the_overview_says_so_and_shows_no_zeros() {
    let with_events = setup().set("providers.primary.events.secret", "whsec_dGhlIGtleSB0aGF0IHNpZ25zIHRvZGF5Li4u");
    for (setup, line, last_event) in [
        (setup(), "no provider is set up to report them", "URL for its events Events are not set up"),
        (with_events, "No delivery, bounce or complaint was counted", "Last event None recorded"),
    ] {
        let (app, visitor) = start_with_console(setup).await;
        for text in [visitor.get("").await.text(), printed(&app, "overview").await] {
            assert!(text.contains(line) && !text.to_lowercase().contains("bounced"), "{text}");
        }
        until(last_event, || async { visitor.get("providers").await.text().contains(last_event) }).await;
        app.finish().await;
    }
}

#[tokio::test]
async fn hours_leave_the_period_after_a_week_and_the_start_of_the_count_is_known() {
    let app = TestApp::start(&setup()).await;
    let (id, database) = (message(app.url(), "default").await, &app.database);
    let read = async || database.store.statistics.deliveries().await.unwrap();
    for (provider, days) in [("first", 1), ("second", 6), ("third", 2), ("fourth", 0)] {
        record_and_count(database, events(&id, provider, Delivered, 1)).await;
        let statistics = read().await;
        assert_eq!(statistics.counted_since > statistics.start, ["first", "second"].contains(&provider), "{provider}");
        // Through negative minutes, since the primary key is checked for each row.
        database.execute(&format!("update statistics_delivery set minute = {days} * 24 * 60 - minute")).await;
        database.execute("update statistics_delivery set minute = -minute").await;
    }
    let statistics = read().await;
    assert!(statistics.providers.keys().eq(["fourth", "third"]), "{:?}", statistics.providers);
    let one = DeliveryCounts { delivered: 1, ..DeliveryCounts::default() };
    assert_eq!(statistics.hours.values().flatten().filter(|hour| **hour == one).count(), 2);
    assert_eq!(database.count("statistics_delivery").await, 3, "the newest of the old hours stays");
    assert_eq!(database.count("provider_traffic where last_event_at is not null").await, 4);
    assert_eq!(database.count("statistics_provider").await, 0, "an event is no attempt");
    app.finish().await;
}
