//! Builds the JSON body of a webhook request in Resend's format (<https://resend.com/docs/webhooks/event-types>).

use serde_json::{Value, json};

use crate::{
    email::{
        delivery::{
            Bounce, BounceReason, DeliveryEvent, DeliveryEventKind, RecipientState, StatusEvent, StatusEventKind,
        },
        message::{Email, Mailbox, MessageId, quoted},
    },
    primitives::rfc3339,
    store::{ClientEvent, EventBody},
};

/// `email` is that of the event's message, as long as it is stored.
pub(super) fn payload(stored: &ClientEvent, email: Option<&Email>) -> Value {
    // An application knows only the ID of the email that it has sent, and not that of a copy.
    let id = stored.copy_of.unwrap_or(stored.id.message_id);
    let created_at = MessageId::from_uuid(id).ok().and_then(|id| rfc3339::milliseconds(id.time()).ok());
    let headers = email.iter().flat_map(|email| &email.headers);
    let to = email.iter().flat_map(|email| &email.to);
    let mut data = json!({
        "email_id": id.to_string(),
        "created_at": created_at,
        "from": email.map(|email| mailbox(&email.from)).unwrap_or_default(),
        "to": to.map(|mailbox| mailbox.address.as_str()).collect::<Value>(),
        "subject": email.map_or("", |email| &email.subject),
        "headers": headers.map(|header| json!({"name": header.name, "value": header.value})).collect::<Value>(),
        "tags": stored.metadata.0,
    });
    let (name, at) = match &stored.event {
        EventBody::Delivery(event) => (add_delivery(event, &mut data), event.at),
        EventBody::Status(event) => (add_status(event, &mut data), event.at),
    };
    json!({"type": format!("email.{name}"), "created_at": rfc3339::milliseconds(at).ok(), "data": data})
}

fn mailbox(mailbox: &Mailbox) -> String {
    let address = mailbox.address.as_str();
    mailbox.name.as_ref().map_or_else(|| address.to_owned(), |name| format!("{} <{address}>", quoted(name)))
}

/// Adds the fields of the event, and returns its name. Resend has no event for an unsubscription.
fn add_delivery(event: &DeliveryEvent, data: &mut Value) -> &'static str {
    if let Some(recipient) = &event.recipient {
        data["to"] = json!([recipient.as_str()]);
    }
    if let Some(Bounce { permanent, reason }) = event.bounce {
        let subtype = match reason {
            BounceReason::MailboxFull => "MailboxFull",
            BounceReason::Content => "ContentRejected",
            BounceReason::NoSuchAddress | BounceReason::Blocked | BounceReason::Other => "General",
        };
        data["bounce"] = json!({
            // Anymail recognizes a bounce by the words "bounce message".
            "message": format!("The provider has reported a bounce message: {} {}", event.code, event.detail).trim_end(),
            "type": if permanent { "Permanent" } else { "Transient" },
            "subType": subtype,
        });
    }
    match event.kind {
        DeliveryEventKind::Delivered => "delivered",
        DeliveryEventKind::Delayed => "delivery_delayed",
        DeliveryEventKind::Bounced => "bounced",
        DeliveryEventKind::Complained => "complained",
        DeliveryEventKind::Unsubscribed => "unsubscribed",
    }
}

/// Adds the fields of the event, and returns its name. `to` has the recipients of whom that name is true.
fn add_status(event: &StatusEvent, data: &mut Value) -> &'static str {
    let is_sent = event.kind == StatusEventKind::Sent;
    let concerned = event.recipients.iter().filter(|result| (result.state == RecipientState::Accepted) == is_sent);
    data["to"] = concerned.map(|result| result.address.as_str()).collect();
    match event.kind {
        StatusEventKind::Sent => "sent",
        StatusEventKind::Canceled => "canceled",
        StatusEventKind::Failed | StatusEventKind::Expired => {
            data["failed"] = json!({"reason": event.status.as_str().to_ascii_lowercase()});
            "failed"
        }
    }
}
