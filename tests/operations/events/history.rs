//! Stored delivery events: what callers and operators see of them, and when they are erased and removed.

use std::time::Duration;

use postrider_config as config;
use postrider_devtools::sandbox::http::{HttpOptions, HttpServer};
use postrider_email::{
    delivery::{
        Bounce, BounceReason, DeliveryEvent,
        DeliveryEventKind::{self, Bounced, Complained, Delayed, Delivered, Unsubscribed},
        IncomingEvent, ProviderName,
    },
    message::{EmailAddress, MessageId},
};
use postrider_proto::v1::{
    EventKind, GetStatusResponse, Mailbox, Status, WatchStatusRequest, email_service_client::EmailServiceClient,
};
use postrider_store::{EventRecorder, EventRetention};
use postrider_test_support::{
    app::TestApp,
    caller::email_to,
    postgres::Database,
    program::{postrider, run},
    setup::Setup,
};
use serde_json::Value;
use time::{OffsetDateTime, macros::datetime};

const ADA: &str = "ada@example.net";
const BOB: &str = "Bob@example.net";

async fn start() -> (TestApp, HttpServer) {
    let gateway = HttpServer::start(HttpOptions::default()).await.unwrap();
    (TestApp::start(&Setup::new().http("gateway", &gateway.url())).await, gateway)
}

async fn sent_to(app: &TestApp, recipients: &[&str]) -> String {
    let mut request = email_to(recipients[0]);
    request.idempotency_key.clear();
    let mailbox = |address: &&str| Mailbox { address: (*address).to_owned(), name: String::new() };
    request.email.as_mut().unwrap().cc = recipients[1..].iter().map(mailbox).collect();
    app.wait_for(&app.send(request).await, Status::SuccessSent).await.message_id
}

/// An event that many seconds after a fixed time. An empty recipient is none.
fn event(id: &str, recipient: &str, kind: DeliveryEventKind, second: u64) -> IncomingEvent {
    IncomingEvent {
        event: DeliveryEvent {
            kind,
            bounce: (kind == Bounced).then_some(Bounce { permanent: false, reason: BounceReason::MailboxFull }),
            cause: None,
            at: datetime!(2024-05-01 12:00 UTC) + Duration::from_secs(second),
            recipient: EmailAddress::parse(recipient).ok(),
            provider: ProviderName::new("gateway"),
            code: "452 4.2.2".into(),
            detail: format!("about\0{recipient}"),
        },
        deduplication_key: second.to_string(),
        message_id: id.parse().ok(),
        provider_message_id: None,
        is_about_other_address: false,
    }
}

async fn record(database: &Database, events: impl IntoIterator<Item = IncomingEvent>) {
    let recorder = EventRecorder::new(database.store.events.clone(), &config::Suppression::default());
    recorder.record(events.into_iter().collect(), &[]).await.unwrap();
}

/// For each recipient the kind of its latest event, or a dash.
fn latest(status: &GetStatusResponse) -> String {
    let kinds = status.recipients.iter().map(|recipient| recipient.delivery.as_ref().map(|event| event.kind()));
    let names =
        kinds.map(|kind| kind.map_or("-", |kind| kind.as_str_name().trim_start_matches("DELIVERY_EVENT_KIND_")));
    names.collect::<Vec<_>>().join(" ")
}

async fn command(app: &TestApp, arguments: &[&str]) -> String {
    let mut command = postrider(arguments);
    command.env("POSTRIDER_ADDRESS", app.url());
    run(command).await.expect_success().to_owned()
}

#[tokio::test]
async fn status_and_view_show_the_same_latest_event_in_any_order_of_arrival() {
    let (app, _gateway) = start().await;
    let cases = [
        [(Delayed, 9), (Delivered, 1)],
        [(Delivered, 1), (Bounced, 2)],
        [(Bounced, 1), (Delivered, 2)],
        [(Delivered, 1), (Bounced, 1)],
        [(Delivered, 9), (Complained, 1)],
        [(Bounced, 9), (Unsubscribed, 1)],
        [(Unsubscribed, 1), (Complained, 1)],
    ];
    for (index, [earlier, later]) in cases.into_iter().enumerate() {
        let [first, second] = ["first", "Second"].map(|name| format!("{name}-{index}@example.net"));
        let id = sent_to(&app, &[&first, ADA, &second]).await;
        let second = second.to_lowercase();
        let events = [(&first, earlier), (&first, later), (&second, later), (&second, earlier), (&first, earlier)];
        record(&app.database, events.map(|(recipient, (kind, at))| event(&id, recipient, kind, at))).await;

        let (status, expected) = (app.status(&id).await, format!("{0} - {0}", later.0.as_str()));
        let view = format!("select array_to_string(delivery, ' ', '-') from outbox where id = '{id}'");
        assert_eq!([&latest(&status), &app.database.scalar::<String>(&view).await], [&expected; 2]);
        let reported = status.events.iter().filter(|event| event.kind() == EventKind::Reported).count();
        assert_eq!((status.status(), status.events.len(), reported), (Status::SuccessSent, 5, 4));
    }
    app.finish().await;
}

#[tokio::test]
async fn a_delivery_does_not_beat_a_bounce_that_names_only_its_second() {
    let (app, _gateway) = start().await;
    let id = sent_to(&app, &[ADA]).await;
    let mut delivery = event(&id, ADA, Delivered, 36);
    delivery.event.at += Duration::from_millis(412);
    record(&app.database, [delivery, event(&id, ADA, Bounced, 36)]).await;

    let status = app.status(&id).await;
    assert_eq!((status.result().as_str_name(), latest(&status).as_str()), ("EMAIL_RESULT_UNKNOWN", "BOUNCED"));
    assert_eq!(app.database.scalar::<String>("select delivery[1] from outbox").await, "BOUNCED");
    assert!(command(&app, &["list", "--delivery", "bounced"]).await.contains(&id));
    app.finish().await;
}

#[tokio::test]
async fn an_event_is_about_a_recipient_only_if_that_is_certain() {
    let (app, _gateway) = start().await;
    for (recipients, named, expected, suppressed) in
        [(&[ADA, BOB][..], "", "- -", 0), (&[ADA], "eve@example.net", "-", 0), (&[ADA], "", "COMPLAINED", 1)]
    {
        let id = sent_to(&app, recipients).await;
        record(&app.database, [event(&id, named, Complained, 0)]).await;
        let status = app.status(&id).await;
        assert_eq!((latest(&status).as_str(), status.events.len()), (expected, 2));
        assert_eq!(app.database.count("suppression").await, suppressed);
    }
    app.finish().await;
}

#[tokio::test]
async fn a_watch_can_wait_for_the_reports_and_the_command_shows_them() {
    let (app, _gateway) = start().await;
    let id = sent_to(&app, &[ADA, BOB]).await;
    let mut client = EmailServiceClient::connect(app.url().to_owned()).await.unwrap();
    let request = WatchStatusRequest { message_id: id.clone(), until_reported: true, until_failed: false };
    let mut stream = client.watch_status(request).await.unwrap().into_inner();
    let mut next = async || stream.message().await.unwrap().map(|change| latest(&change.message.unwrap()));
    assert_eq!(next().await.unwrap(), "- -");
    for (recipient, kind, expected) in
        [(ADA, Delivered, "DELIVERED -"), (BOB, Delayed, "DELIVERED DELAYED"), (BOB, Bounced, "DELIVERED BOUNCED")]
    {
        record(&app.database, [event(&id, recipient, kind, 0)]).await;
        assert_eq!(next().await.unwrap(), expected);
    }
    assert_eq!(next().await, None);

    let text = command(&app, &["status", &id]).await;
    assert!(text.contains("BOUNCED (MAILBOX_FULL, temporary)  2024-05-01T12:00:00Z  452 4.2.2  about Bob@"), "{text}");
    assert!(text.contains("REPORTED  gateway   DELIVERED to ada@example.net"), "{text}");
    let json = command(&app, &["watch", &id, "--until-reported", "--output", "json"]).await;
    assert_eq!(serde_json::from_str::<Value>(&json).unwrap()["recipients"][1]["delivery"]["kind"], "BOUNCED");
    app.finish().await;
}

#[tokio::test]
async fn an_event_without_our_id_finds_its_message_by_that_of_the_provider() {
    let (app, _gateway) = start().await;
    let (id, database) = (sent_to(&app, &[ADA]).await, &app.database);
    let indexes = "pg_index where indexrelid::regclass::text like '%provider_id'";
    database.outbox.create_indexes().await.unwrap();
    // As an interrupted creation leaves them.
    database
        .execute("update pg_index set indisvalid = false where indexrelid::regclass::text like '%provider_id'")
        .await;
    database.outbox.create_indexes().await.unwrap();
    assert!(database.scalar::<bool>(&format!("select bool_and(indisvalid) from {indexes}")).await);

    let theirs = app.status(&id).await.events.remove(0).provider_message_id;
    let by = |theirs: &str, kind| IncomingEvent { provider_message_id: Some(theirs.into()), ..event("", ADA, kind, 0) };
    let mut of_another_provider = by(&theirs, Complained);
    of_another_provider.event.provider = ProviderName::new("other");
    record(database, [by("unknown", Complained), by("\0", Bounced), of_another_provider, by(&theirs, Delivered)]).await;
    assert_eq!((latest(&app.status(&id).await).as_str(), database.count("suppression").await), ("DELIVERED", 0));
    app.finish().await;
}

/// Stores an event of a message of that age, received that many days ago. The message itself does not exist.
async fn old_event(database: &Database, message_days: i64, received_days: i64) -> MessageId {
    let id = MessageId::new_at(OffsetDateTime::now_utc() - time::Duration::days(message_days));
    record(database, [event(&id.to_string(), ADA, Delivered, 0)]).await;
    let set = format!("client = 'shop', recipient = '{ADA}', received_at = now() - interval '{received_days} days'");
    database.execute(&format!("update delivery_event set {set} where message_id = '{id}'")).await;
    id
}

#[tokio::test]
#[ignore = "slow"]
async fn an_erased_address_is_in_no_earlier_or_later_event() {
    let (app, _gateway) = start().await;
    let id = sent_to(&app, &[ADA, BOB]).await;
    record(&app.database, [event(&id, ADA, Delivered, 0)]).await;
    old_event(&app.database, 20, 1).await;
    command(&app, &["suppressions", "add", BOB, "--note", &format!("forwards to {ADA}")]).await;
    command(&app, &["erase", ADA]).await;
    record(&app.database, [event(&id, ADA, Complained, 1), event(&id, BOB, Bounced, 1)]).await;

    assert_eq!(app.database.columns_containing(ADA).await, [""; 0]);
    assert_eq!(latest(&app.status(&id).await), "DELIVERED BOUNCED");
    app.finish().await;
}

#[tokio::test]
async fn an_event_is_removed_when_it_is_old_and_its_message_is_gone() {
    let (app, _gateway) = start().await;
    sent_to(&app, &[ADA]).await;
    let database = app.database.clone();
    app.finish().await;
    for message_days in [30, 20, 10] {
        old_event(&database, message_days, 9).await;
    }
    let last_removed: i64 = database.scalar("select max(position) from delivery_event").await;
    let (late, kept) = (old_event(&database, 25, 1).await, old_event(&database, 15, 15).await);
    database.outbox.create_partitions_of(kept.time().date()).await.unwrap();
    database.execute(&format!("update message set id = '{kept}'")).await;

    let messages = config::Retention { batch: 2, ..Default::default() };
    EventRetention::new(database.store.events.clone(), &config::Events::default(), messages).run_once().await.unwrap();
    let left: Vec<String> =
        database.scalar("select array_agg(message_id::text order by position) from delivery_event").await;
    assert_eq!(left, [late.to_string(), kept.to_string()]);
    let removed: i64 = database.scalar("select position from delivery_event_removed where client = 'shop'").await;
    assert_eq!(removed, last_removed);
}
