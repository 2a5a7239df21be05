//! Messages and their delivery events, for the tests of streams and webhooks.

use std::{
    ops::Range,
    time::{Duration, SystemTime},
};

use postrider::{
    config::Suppression,
    email::delivery::{DeliveryEvent, DeliveryEventKind, IncomingEvent, ProviderName},
    proto::v1::{SendEmailRequest, email_service_client::EmailServiceClient},
    store::EventRecorder,
};
use time::macros::datetime;
use tokio::process::Command;
use tonic::Request;

use crate::support::{caller::email_to, postgres::Database, program::postrider, setup::Setup};

/// Settings with a provider that is never called, since each [`message`] is scheduled for tomorrow.
pub fn setup() -> Setup {
    Setup::new().http("primary", "http://127.0.0.1:1/")
}

/// A request of a client. Where clients are configured, its name is also its key.
pub fn of_client<T>(client: &str, body: T) -> Request<T> {
    let mut request = Request::new(body);
    request.metadata_mut().insert("x-client-id", client.parse().expect("a name"));
    request.metadata_mut().insert("authorization", format!("Bearer {client}").parse().expect("a key"));
    request
}

/// Stores a message of a client through the service at that URL, and returns its ID.
pub async fn message(url: &str, client: &str) -> String {
    let send_at = Some((SystemTime::now() + Duration::from_hours(24)).into());
    let email = SendEmailRequest { send_at, correlation_id: "order-4711".into(), ..email_to("anna@example.net") };
    let mut service = EmailServiceClient::connect(url.to_owned()).await.expect("a connection");
    service.send_email(of_client(client, email)).await.expect("accepted").into_inner().message_id
}

/// Events of a message. The code of each is its number.
pub fn delays(message_id: &str, numbers: Range<usize>) -> Vec<IncomingEvent> {
    let delay = |number: usize| IncomingEvent {
        event: DeliveryEvent {
            kind: DeliveryEventKind::Delayed,
            bounce: None,
            cause: None,
            at: datetime!(2020-01-01 12:00 UTC),
            recipient: None,
            provider: ProviderName::new("primary"),
            code: number.to_string(),
            detail: "später".into(),
        },
        deduplication_key: number.to_string(),
        message_id: Some(message_id.parse().expect("an ID")),
        provider_message_id: None,
    };
    numbers.map(delay).collect()
}

pub async fn record(database: &Database, events: Vec<IncomingEvent>) {
    EventRecorder::new(database.store.events.clone(), &Suppression::default()).record(events).await.expect("recorded");
}

/// Removes the event with that number as retention does.
pub async fn remove(database: &Database, number: usize) {
    let gone = format!("delete from delivery_event where code = '{number}' returning client, position");
    database.execute(&format!("with gone as ({gone}) insert into delivery_event_removed table gone")).await;
}

/// A command that calls the service at that URL.
pub fn command(url: &str, arguments: &str) -> Command {
    postrider(arguments.split(' ').chain(["--address", url, "--timeout", "120"]))
}
