//! Sent messages that their provider has not reported on. Time passes by moving the stored times back.

use std::time::Duration;

use postrider_devtools::sandbox::{
    events::{EventEndpoint, random_secret},
    http::{HttpOptions, HttpServer},
    smtp::{SmtpOptions, SmtpServer},
};
use postrider_email::{delivery::OutcomeClass, message::MessageId};
use postrider_proto::v1::Status;
use postrider_store::ReportCheck;
use postrider_test_support::{
    caller::{WAIT_TIMEOUT, email_to, until},
    outbox::{Draft, attempt, claim, settlement},
    postgres::Database,
    process::Process,
    setup::Setup,
    web::WebPort,
};
use serde_json::json;

use super::demotion_check::East;

const HOUR: Duration = Duration::from_secs(3600);

/// A check of the providers `east` and `west`, whose batches are smaller than the work of a run.
fn check(database: &Database) -> ReportCheck {
    let providers = vec!["east".to_owned(), "west".to_owned()];
    ReportCheck { events: database.store.events.clone(), providers, timeout: HOUR, batch: 2 }
}

/// Runs the check. Returns for each provider the number of messages, and the age of the oldest in hours.
async fn counts(database: &Database) -> Vec<(u64, u64)> {
    let counts = check(database).run_once().await.unwrap();
    counts.iter().map(|count| (count.messages, count.oldest.as_secs() / 3600)).collect()
}

/// Messages that the provider has accepted, all finished at the same time.
async fn sent(database: &Database, provider: &str, count: usize) -> Vec<MessageId> {
    let ids = Draft::default().accept(&database.outbox, count).await;
    database.execute("update pending set due_at = now() - interval '1 minute'").await;
    let claimed = claim(&database.outbox, count).await;
    let accepted = |one| settlement(one, 1, vec![attempt(provider, &[OutcomeClass::Accepted])]);
    database.outbox.settle(&claimed.iter().map(accepted).collect::<Vec<_>>()).await.unwrap();
    ids
}

async fn report(database: &Database, ids: &[MessageId]) {
    for id in ids {
        let insert = format!(
            "insert into delivery_event (message_id, fingerprint, occurred_at, kind, client, provider, code, detail)
            values ('{id}', 1, now(), 'DELIVERED', 'shop', 'east', '', '')"
        );
        database.execute(&insert).await;
    }
}

async fn pass(database: &Database, time: &str) {
    let columns = [("report_check", "sent_until"), ("event", "finished_at"), ("unreported", "sent_at")];
    let updates = columns.map(|(table, column)| format!("update {table} set {column} = {column} - interval '{time}';"));
    database.execute(&updates.concat()).await;
}

#[tokio::test]
async fn a_message_counts_from_its_timeout_until_its_event_arrives_or_a_day_has_passed() {
    let database = Database::new().await;
    assert_eq!(counts(&database).await, [(0, 0), (0, 0)]);
    let first = sent(&database, "east", 7).await;
    sent(&database, "west", 3).await;
    sent(&database, "without-events", 1).await;
    report(&database, &first[..2]).await;
    pass(&database, "30 minutes").await;
    assert_eq!(counts(&database).await, [(0, 0), (0, 0)]);

    pass(&database, "2 hours").await;
    sent(&database, "east", 1).await;
    assert_eq!(counts(&database).await, [(5, 2), (3, 2)]);
    pass(&database, "2 hours").await;
    assert_eq!(counts(&database).await, [(6, 4), (3, 4)]);

    report(&database, &first[2..]).await;
    assert_eq!(counts(&database).await, [(1, 2), (3, 4)]);
    pass(&database, "21 hours").await;
    assert_eq!(counts(&database).await, [(1, 23), (0, 0)]);
    assert_eq!(database.count("unreported").await, 1);
}

#[tokio::test]
async fn messages_sent_while_events_were_turned_off_do_not_count() {
    let database = Database::new().await;
    sent(&database, "east", 3).await;
    counts(&database).await;
    sent(&database, "east", 1).await;
    pass(&database, "2 hours").await;
    assert_eq!(counts(&database).await[0], (1, 2));

    sent(&database, "east", 3).await;
    pass(&database, "2 hours").await;
    database.execute("update report_check set checked_at = now() - interval '2 hours'").await;
    assert_eq!(counts(&database).await[0], (0, 0));
    assert_eq!(database.count("unreported").await, 0);
}

#[tokio::test]
async fn concurrent_checks_count_each_message_once() {
    let database = Database::new().await;
    counts(&database).await;
    for _ in 0..5 {
        sent(&database, "east", 2).await;
    }
    pass(&database, "2 hours").await;
    for counted in futures_util::future::join_all((0..3).map(|_| counts(&database))).await {
        assert_eq!(counted, [(10, 2), (0, 0)]);
    }
}

#[tokio::test]
async fn the_gauges_cover_the_providers_that_report_deliveries() {
    let (database, secret) = (Database::new().await, random_secret());
    let gateway = HttpServer::start(HttpOptions::default()).await.unwrap();
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let setup = Setup::new()
        .http("gateway", &gateway.url())
        .http("without-events", &gateway.url())
        .smtp("relay", relay.address())
        .set("providers.gateway.events.secret", secret.as_str())
        .set("providers.relay.events.secret", secret.as_str())
        .set("events.listen", "127.0.0.1:0")
        .set("web.listen", "127.0.0.1:0")
        .set("retention.interval", "100ms");
    let service = Process::start(&database, &setup).await;
    let web = WebPort::of(&service).await;
    let shows = async |count: f64| {
        web.metrics().await.series("postrider_outbox_unreported") == [([("provider", "gateway")].into(), count)]
    };
    until("the first check has run", || shows(0.0)).await;

    let id = service.send(email_to("ada@example.net")).await;
    service.wait_for(&id, Status::SuccessSent).await;
    pass(&database, "2 hours").await;
    until("it is counted", || shows(1.0)).await;
    assert!(web.metrics().await.value("postrider_outbox_oldest_unreported_seconds", &[]) >= 7200.0);

    let endpoint = EventEndpoint::new(service.events_address().await, "gateway", &secret).unwrap();
    let body = json!({ "events": [{ "id": "late", "kind": "DELIVERED", "message_id": id }] });
    endpoint.post(body.to_string().into()).await.unwrap();
    until("it is reported", || shows(0.0)).await;
    service.finish().await;
}

#[tokio::test]
async fn the_gap_in_positions_that_a_restore_leaves_is_passed_immediately() {
    let database = Database::new().await;
    counts(&database).await;
    let ids = sent(&database, "east", 4).await;
    pass(&database, "2 hours").await;
    assert_eq!(counts(&database).await[0], (4, 2));
    database.execute("select setval(pg_get_serial_sequence('delivery_event', 'position'), 1e15::bigint)").await;
    report(&database, &ids[1..]).await;
    let counted = tokio::time::timeout(WAIT_TIMEOUT, counts(&database)).await;
    assert_eq!(counted.expect("it does not read the gap batch by batch")[0], (1, 2));
}

#[tokio::test]
async fn a_message_counts_until_each_recipient_has_an_event() {
    let east = East::new().await;
    counts(&east.database).await;
    let id = east.send("east", &["ada@a.example", "accounting@shop.example", "archive@shop.example"]).await;
    pass(&east.database, "2 hours").await;
    for (recipient, expected) in [(2, (1, 2)), (1, (1, 2)), (0, (0, 0))] {
        east.report("east", id, recipient, "DELIVERED", None).await;
        assert_eq!(counts(&east.database).await[0], expected);
    }
}

#[tokio::test]
async fn a_reminder_counts_from_when_it_was_sent() {
    let east = East::new().await;
    assert_eq!(counts(&east.database).await[0], (0, 0));
    let mut ids = Vec::new();
    for days_ago in [5, 5, 5, 60] {
        ids.push(east.remind("ada@a.example", days_ago).await);
    }
    pass(&east.database, "2 hours").await;
    assert_eq!(counts(&east.database).await[0], (4, 2));
    report(&east.database, &ids[2..]).await;
    assert_eq!(counts(&east.database).await[0], (2, 2));
}
