//! The histogram of the time from when an email was due until its delivery.

use std::time::Duration;

use postrider_devtools::sandbox::events::{EventEndpoint, random_secret};
use postrider_email::message::MessageId;
use postrider_proto::v1::SendEmailRequest;
use postrider_test_support::{caller::email_to, postgres::Database, process::Process, setup::Setup, web::WebPort};
use serde_json::{Value, json};
use time::{OffsetDateTime, format_description::well_known::Rfc3339};

const DAY: Duration = Duration::from_hours(24);

fn event(message_id: &str, kind: &str, at: OffsetDateTime) -> Value {
    json!({ "id": "1", "message_id": message_id, "kind": kind, "occurred_at": at.format(&Rfc3339).unwrap() })
}

/// A service whose providers `primary` and `backup` are never reached, with the endpoints for their events.
async fn start(database: &Database) -> (Process, [EventEndpoint; 2]) {
    let (names, key) = (["primary", "backup"], random_secret());
    let mut setup = Setup::new().set("web.listen", "127.0.0.1:0").set("events.listen", "127.0.0.1:0");
    for name in names {
        setup = setup.http(name, "http://127.0.0.1:1/").set(&format!("providers.{name}.events.secret"), key.as_str());
    }
    let service = Process::start(database, &setup).await;
    let address = service.events_address().await;
    (service, names.map(|name| EventEndpoint::new(address, name, &key).unwrap()))
}

async fn post_twice(endpoint: &EventEndpoint, events: &[Value]) {
    for _ in 0..2 {
        endpoint.post(json!({ "events": events }).to_string().into()).await.unwrap();
    }
}

async fn count_and_sum(service: &Process, provider: &str) -> [f64; 2] {
    let metrics = WebPort::of(service).await.metrics().await;
    let value = |part| metrics.value(&format!("postrider_delivery_duration_seconds_{part}"), &[("provider", provider)]);
    ["count", "sum"].map(value)
}

#[tokio::test]
async fn a_delivery_counts_once_for_its_provider_from_when_the_email_was_due() {
    let database = Database::new().await;
    let (service, [primary, backup]) = start(&database).await;
    let now = OffsetDateTime::now_utc().truncate_to_second();
    let immediate = service.send(email_to("anna@example.net")).await;
    // Requests with and without a key are stored by different statements.
    let scheduled = |key: &str| SendEmailRequest {
        send_at: Some(std::time::SystemTime::from(now + DAY).into()),
        idempotency_key: key.into(),
        ..email_to("ben@example.net")
    };
    let (with_key, without_key) = (service.send(scheduled("key")).await, service.send(scheduled("")).await);
    // Two days pass.
    let accepted_at = now - 2 * DAY;
    let times = format!("to_timestamp({}), send_at - interval '48 hours'", accepted_at.unix_timestamp());
    database.execute(&format!("update message set (accepted_at, send_at) = ({times})")).await;

    let events = [
        event(&immediate, "DELAYED", accepted_at + Duration::from_secs(5)),
        event(&immediate, "DELIVERED", accepted_at + Duration::from_secs(90)),
        event(&immediate, "COMPLAINED", now),
        event(&MessageId::new_at(now).to_string(), "DELIVERED", now),
    ];
    post_twice(&primary, &events).await;
    let events = [
        event(&with_key, "DELIVERED", now - DAY + Duration::from_secs(3)),
        event(&without_key, "DELIVERED", now - DAY + Duration::from_secs(20)),
    ];
    post_twice(&backup, &events).await;

    assert_eq!(count_and_sum(&service, "primary").await, [1.0, 90.0]);
    assert_eq!(count_and_sum(&service, "backup").await, [2.0, 23.0]);
    service.kill().await;
}

#[tokio::test]
async fn a_wrong_clock_of_a_provider_gives_no_time_below_zero_or_beyond_the_report() {
    let database = Database::new().await;
    let (service, [primary, backup]) = start(&database).await;
    let began_at = OffsetDateTime::now_utc();
    let id = service.send(email_to("anna@example.net")).await;

    post_twice(&primary, &[event(&id, "DELIVERED", began_at - DAY / 2)]).await;
    post_twice(&backup, &[event(&id, "DELIVERED", began_at + DAY / 2)]).await;

    assert_eq!(count_and_sum(&service, "primary").await, [1.0, 0.0]);
    let [count, seconds] = count_and_sum(&service, "backup").await;
    assert_eq!(count, 1.0);
    assert!(seconds < (DAY / 4).as_secs_f64(), "{seconds}");
    service.kill().await;
}
