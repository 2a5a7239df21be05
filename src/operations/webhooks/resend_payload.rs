//! Builds the JSON body of a webhook request in Resend's format (<https://resend.com/docs/webhooks/event-types>).
//!
//! `email.suppressed` is made from status events, so one is queued for every email, and only what `kinds` asks for is
//! posted. If one request for an event fails, all of them are retried, each with its earlier `svix-id`.

use postrider_config as config;
use postrider_email::{
    delivery::{
        Bounce, BounceReason, DeliveryEvent, DeliveryEventKind, EmailResult, RecipientResult, RecipientState,
        SUPPRESSED, StatusEvent, StatusEventKind, SuppressionReason, Verdict,
    },
    message::{Mailbox, Message, MessageId, header_section, mime, quoted},
};
use postrider_primitives::rfc3339;
use postrider_store::{ClientEvent, EventBody};
use serde_json::{Value, json};
use uuid::Uuid;

/// What one request reports of an event.
#[derive(Clone, Copy)]
pub(super) enum Part<'a> {
    Event,
    Suppressed(&'a RecipientResult),
}

/// The requests for an event, each with its ID. A status event has one for each suppressed recipient, and one for
/// itself if its kind is listed.
pub(super) fn parts<'a>(stored: &'a ClientEvent, settings: &config::Webhook) -> Vec<(String, Part<'a>)> {
    let whole = (stored.id.to_string(), Part::Event);
    let EventBody::Status(event) = &stored.event else { return vec![whole] };
    let is_listed = settings.kinds.iter().any(|kind| kind == event.kind.as_str());
    let mut parts = Vec::from_iter(is_listed.then_some(whole));
    for (index, result) in event.recipients.iter().enumerate() {
        let is_suppressed =
            result.provider.is_none() && result.verdict.as_ref().is_some_and(|it| it.code == SUPPRESSED);
        if is_suppressed && settings.posts_suppressed() {
            parts.push((format!("{}_{index}", stored.id), Part::Suppressed(result)));
        }
    }
    parts
}

/// `id` is the one that the application knows. `message` is that of the event, and `result` its present result, as long as it is stored.
pub(super) fn payload(
    stored: &ClientEvent,
    id: Uuid,
    part: Part<'_>,
    message: Option<&Message>,
    result: Option<EmailResult>,
) -> Value {
    let email = message.map(|message| &message.email);
    let created_at = MessageId::from_uuid(id).ok().and_then(|id| rfc3339::milliseconds(id.time()).ok());
    let headers = email.iter().flat_map(|email| &email.headers);
    let to = email.iter().flat_map(|email| &email.to);
    let mut data = json!({
        "email_id": id.to_string(),
        "message_id": message.map(message_id).unwrap_or_default(),
        "created_at": created_at,
        "from": email.map(|email| mailbox(&email.from)).unwrap_or_default(),
        "to": to.map(|mailbox| mailbox.address.as_str()).collect::<Value>(),
        "subject": email.map_or("", |email| &email.subject),
        "headers": headers.map(|header| json!({"name": header.name, "value": header.value})).collect::<Value>(),
        "tags": stored.metadata.0,
    });
    let (name, at) = match (&stored.event, part) {
        (EventBody::Delivery(event), _) => (add_delivery(event, &mut data), event.at),
        (EventBody::Status(event), Part::Event) => (add_status(event, result, &mut data), event.at),
        (EventBody::Status(event), Part::Suppressed(result)) => (add_suppressed(result, &mut data), event.at),
    };
    json!({"type": format!("email.{name}"), "created_at": rfc3339::milliseconds(at).ok(), "data": data})
}

/// The value of the email's header Message-ID.
fn message_id(message: &Message) -> String {
    let headers = message.email.original().map_or(&[][..], |original| header_section::find(&original.mime));
    let of_original = header_section::fields(headers).find_map(|field| {
        let (name, value) = str::from_utf8(field).ok()?.split_once(':')?;
        name.eq_ignore_ascii_case("Message-ID").then(|| value.trim().to_owned())
    });
    of_original.unwrap_or_else(|| mime::message_id_header(message))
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
            "diagnosticCode": [format!("smtp; {} {}", event.code, event.detail).trim_end()],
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
fn add_status(event: &StatusEvent, result: Option<EmailResult>, data: &mut Value) -> &'static str {
    let is_sent = event.kind == StatusEventKind::Sent;
    let concerned = event.recipients.iter().filter(|result| (result.state == RecipientState::Accepted) == is_sent);
    data["to"] = concerned.map(|result| result.address.as_str()).collect();
    match event.kind {
        StatusEventKind::Sent => "sent",
        // An application would answer a failure with a second email.
        _ if result == Some(EmailResult::Unknown) => "delivery_delayed",
        StatusEventKind::Canceled => "canceled",
        StatusEventKind::Failed | StatusEventKind::Expired => {
            data["failed"] = json!({"reason": event.status.as_str().to_ascii_lowercase()});
            "failed"
        }
    }
}

/// Adds the fields of the event, and returns its name. Resend knows no reason but a bounce and a complaint.
fn add_suppressed(result: &RecipientResult, data: &mut Value) -> &'static str {
    let detail = result.verdict.as_ref().map_or("", |verdict| &verdict.detail);
    let is_complaint =
        result.verdict.as_ref().and_then(Verdict::suppression_reason) == Some(SuppressionReason::Complaint);
    data["to"] = json!([result.address]);
    data["suppressed"] = json!({
        "message": format!("Postrider has suppressed sending: {detail}"),
        "type": "OnAccountSuppressionList",
        "reason": if is_complaint { "previous_complaint" } else { "previous_bounce" },
        "diagnosticCode": [],
    });
    "suppressed"
}
