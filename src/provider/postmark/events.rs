//! Reads Postmark's webhooks. Each request has one event, and uses Basic authentication.

use futures_util::future::BoxFuture;
use postrider_email::delivery::{BounceReason, EventCause};
use serde::Deserialize;

use crate::events::{
    EventBatch, EventRefusal, EventRequest, EventSource,
    authentication::Passwords,
    batch::{
        CauseSource, CustomFields, RawEvent, RawEventKind, has_permanent_code, parse_rfc3339, permanent, temporary,
    },
};

pub(crate) struct PostmarkEvents(pub(crate) Passwords);

impl EventSource for PostmarkEvents {
    fn read<'a>(&'a self, request: &'a EventRequest<'a>) -> BoxFuture<'a, Result<EventBatch, EventRefusal>> {
        Box::pin(async move {
            self.0.verify(request)?;
            Ok(EventBatch::from_items(request, &[request.parse_json()?], PostmarkEvent::convert))
        })
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct PostmarkEvent {
    record_type: String,
    r#type: Option<String>,
    #[serde(rename = "ID")]
    id: Option<u64>,
    #[serde(rename = "MessageID")]
    message_id: Option<String>,
    metadata: Option<CustomFields>,
    recipient: Option<String>,
    email: Option<String>,
    #[serde(alias = "DeliveredAt", alias = "BouncedAt", alias = "ChangedAt")]
    at: Option<String>,
    details: Option<String>,
    origin: Option<String>,
    suppress_sending: Option<bool>,
    suppression_reason: Option<String>,
}

impl PostmarkEvent {
    fn convert(self) -> Option<RawEvent> {
        let kind = self.kind()?;
        let cause = match self.r#type.as_deref() {
            Some("DMARCPolicy") => CauseSource::Stated(EventCause::Authentication),
            Some("VirusNotification") => CauseSource::Never,
            _ => CauseSource::for_kind(kind),
        };
        Some(RawEvent {
            kind,
            cause,
            at: self.at.as_deref().and_then(parse_rfc3339),
            // Only bounces and complaints have an ID.
            deduplication_key: format!("{} {}", self.id.unwrap_or_default(), self.at.unwrap_or_default()),
            message_id: self.metadata.and_then(|fields| fields.postrider_id),
            provider_message_id: self.message_id,
            recipient: self.recipient.or(self.email),
            code: self.r#type,
            detail: self.details,
        })
    }

    fn kind(&self) -> Option<RawEventKind> {
        match self.record_type.as_str() {
            "Delivery" => Some(RawEventKind::Delivered),
            "Bounce" => bounce_kind(self.r#type.as_deref()?, self.details.as_deref().unwrap_or_default()),
            "SpamComplaint" => Some(RawEventKind::Complained),
            // Other subscription changes duplicate a bounce or a complaint, or are made by the owner of the account.
            "SubscriptionChange" => {
                let change = (self.suppress_sending?, self.origin.as_deref()?, self.suppression_reason.as_deref()?);
                (change == (true, "Recipient", "ManualSuppression")).then_some(RawEventKind::Unsubscribed)
            }
            _ => None,
        }
    }
}

/// Maps Postmark's bounce type to an event kind. Returns `None` for automatic replies and similar emails, which
/// Postmark also reports as bounces.
fn bounce_kind(bounce_type: &str, details: &str) -> Option<RawEventKind> {
    Some(match bounce_type {
        "HardBounce" => RawEventKind::BounceWithHint(permanent(BounceReason::NoSuchAddress)),
        "Transient" if !is_final(details) => RawEventKind::Delayed,
        "Transient" | "SoftBounce" | "DnsError" | "Unknown" => {
            RawEventKind::BounceWithHint(temporary(BounceReason::Other))
        }
        "Blocked" | "DMARCPolicy" => RawEventKind::BounceWithHint(temporary(BounceReason::Blocked)),
        "SpamNotification" | "VirusNotification" => RawEventKind::BounceWithHint(temporary(BounceReason::Content)),
        "BadEmailAddress" | "ManuallyDeactivated" | "SMTPApiError" => {
            RawEventKind::BounceWithFinalReason(permanent(BounceReason::Other))
        }
        "SpamComplaint" => RawEventKind::Complained,
        "Unsubscribe" => RawEventKind::Unsubscribed,
        _ => return None,
    })
}

/// Postmark uses "Transient" both for a delay and for an email that it has given up. No server retries after a 5xx reply.
fn is_final(details: &str) -> bool {
    details.to_ascii_lowercase().contains("expired") || has_permanent_code("", details)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::events::variants::{ADDRESS, BANNED, ID, SUPPRESSED, UNKNOWN_USER, check, read_item};

    fn read(event: &Value) -> EventBatch {
        read_item(event, PostmarkEvent::convert)
    }

    fn bounce() -> Value {
        json!({
            "RecordType": "Bounce", "Type": "HardBounce", "ID": 1, "Email": ADDRESS,
            "Metadata": {"postrider_id": *ID}, "Details": format!("smtp;{UNKNOWN_USER}"),
        })
    }

    #[test]
    fn not_every_bounce_or_subscription_change_of_postmark_is_one() {
        let change = |reason: &str| {
            json!({
                "RecordType": "SubscriptionChange", "Origin": "Recipient", "SuppressSending": true,
                "SuppressionReason": reason,
            })
        };
        let variants = [
            (json!({"Type": "AutoResponder"}), ""),
            (json!({"Type": "SpamNotification"}), "Bounced Content"),
            (json!({"Type": "Transient", "Details": "smtp; 554 4.4.7 Message expired"}), "Bounced Other"),
            (json!({"Type": "Transient", "Details": "smtp;554 5.4.14 Hop count exceeded"}), "Bounced Other"),
            (json!({"Type": "Transient", "Details": "smtp;451 4.3.0 Try again later"}), "Delayed"),
            (json!({"Type": "Blocked", "Details": BANNED}), "Bounced Blocked Ip"),
            (json!({"Type": "SpamNotification", "Details": BANNED}), "Bounced Blocked Ip"),
            (json!({"Type": "SpamNotification", "Details": "550 [192.0.2.1] Message is spam"}), "Bounced Content"),
            (json!({"Type": "VirusNotification", "Details": BANNED}), "Bounced Blocked"),
            (json!({"Type": "DMARCPolicy", "Details": ""}), "Bounced Blocked Authentication"),
            (json!({"Details": ""}), SUPPRESSED),
            (change("ManualSuppression"), "Unsubscribed"),
            (change("HardBounce"), ""),
        ];
        check(read, &bounce(), &variants);
    }
}
