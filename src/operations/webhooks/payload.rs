//! Builds the JSON body of a webhook request. `docs/events.md` describes the format.

use postrider_email::{
    delivery::{DeliveryEvent, EventCause, ProviderName, RecipientResult, StatusEvent},
    message::EmailAddress,
};
use postrider_primitives::rfc3339;
use postrider_store::{ClientEvent, EventBody};
use serde_json::{Value, json};
use time::OffsetDateTime;

pub(super) fn payload(stored: &ClientEvent) -> Value {
    let (kind, at, mut data) = match &stored.event {
        EventBody::Delivery(event) => (event.kind.as_str(), event.at, delivery_data(event)),
        EventBody::Status(event) => (event.kind.as_str(), event.at, status_data(event)),
    };
    data["event_id"] = json!(stored.id.to_string());
    data["message_id"] = json!(stored.id.message_id.to_string());
    data["correlation_id"] = json!(stored.correlation_id);
    data["idempotency_key"] = json!(stored.idempotency_key);
    data["copy_of"] = json!(stored.copy_of.map(|id| id.to_string()));
    data["tags"] = json!(stored.tags);
    data["metadata"] = json!(stored.metadata.0);
    data["received_at"] = json!(timestamp(stored.received_at));
    data["kind"] = json!(kind);
    json!({ "type": format!("email.{}", kind.to_ascii_lowercase()), "timestamp": timestamp(at), "data": data })
}

fn timestamp(at: OffsetDateTime) -> Option<String> {
    rfc3339::exact(at).ok()
}

fn delivery_data(event: &DeliveryEvent) -> Value {
    json!({
        "recipient": event.recipient.as_ref().map(EmailAddress::as_str),
        "provider": event.provider.as_str(),
        "code": event.code,
        "detail": event.detail,
        "permanent": event.bounce.map(|bounce| bounce.permanent),
        "bounce_reason": event.bounce.map(|bounce| bounce.reason.as_str()),
        "cause": event.cause.map(EventCause::as_str),
    })
}

fn status_data(event: &StatusEvent) -> Value {
    let recipients: Value = event.recipients.iter().map(recipient_data).collect();
    json!({ "status": event.status.as_str(), "recipients": recipients })
}

fn recipient_data(recipient: &RecipientResult) -> Value {
    let verdict = recipient.verdict.as_ref();
    json!({
        "address": recipient.address,
        "state": recipient.state.as_str(),
        "outcome": verdict.map(|verdict| verdict.class.as_str()),
        "provider": recipient.provider.as_ref().map(ProviderName::as_str),
        "code": verdict.map_or("", |verdict| &verdict.code),
        "detail": verdict.map_or("", |verdict| &verdict.detail),
    })
}
