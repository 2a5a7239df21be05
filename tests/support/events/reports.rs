//! Stores messages and their delivery events without a provider.

use std::{
    ops::Range,
    time::{Duration, SystemTime},
};

use postrider_config::Suppression;
use postrider_email::{
    delivery::{Bounce, BounceReason, DeliveryEvent, DeliveryEventKind, IncomingEvent, ProviderName},
    message::{EmailAddress, MessageId},
};
use postrider_proto::v1::{SendEmailRequest, email_service_client::EmailServiceClient};
use postrider_store::EventRecorder;
use time::{OffsetDateTime, macros::datetime};
use tonic::Request;

use crate::{caller::email_to, postgres::Database};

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
        is_about_other_address: false,
    };
    numbers.map(delay).collect()
}

pub async fn record(database: &Database, events: Vec<IncomingEvent>) {
    EventRecorder::new(database.store.events.clone(), &Suppression::default())
        .record(events, &[])
        .await
        .expect("recorded");
}

/// An event of a provider about a message, and about one address if that is not empty.
pub fn event(id: MessageId, provider: &str, kind: DeliveryEventKind, address: &str) -> IncomingEvent {
    let bounce = Bounce { permanent: true, reason: BounceReason::Other };
    IncomingEvent {
        event: DeliveryEvent {
            kind,
            bounce: (kind == DeliveryEventKind::Bounced).then_some(bounce),
            cause: None,
            at: OffsetDateTime::now_utc(),
            recipient: EmailAddress::parse(address).ok(),
            provider: ProviderName::new(provider),
            code: String::new(),
            detail: String::new(),
        },
        deduplication_key: String::new(),
        message_id: Some(id),
        provider_message_id: None,
        is_about_other_address: false,
    }
}
