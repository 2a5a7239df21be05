//! SendGrid's signed event webhook: an array of events, with an ECDSA signature over a timestamp and the body.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use futures_util::future::BoxFuture;
use postrider_config::ProviderEvents;
use postrider_email::delivery::{Bounce, BounceReason};
use ring::signature::{ECDSA_P256_SHA256_ASN1, UnparsedPublicKey};
use serde::Deserialize;
use serde_json::value::RawValue;

use crate::events::{
    EventBatch, EventRefusal, EventRequest, EventSource,
    authentication::{WRONG_SIGNATURE, verify_signature_age},
    batch::{CauseSource, RawEvent, RawEventKind, parse_message_id_header, permanent, temporary, unix_time},
};

/// Reads SendGrid's events. Holds the public keys; a request must be signed with one of them.
pub(crate) struct SendgridEvents(Vec<UnparsedPublicKey<Vec<u8>>>);

impl SendgridEvents {
    pub(crate) fn new(settings: &ProviderEvents) -> Self {
        let public_keys = settings.public_points().into_iter();
        Self(public_keys.map(|point| UnparsedPublicKey::new(&ECDSA_P256_SHA256_ASN1, point)).collect())
    }

    fn verify(&self, request: &EventRequest<'_>) -> Result<(), EventRefusal> {
        let signature = request.header("x-twilio-email-event-webhook-signature");
        let timestamp = request.header("x-twilio-email-event-webhook-timestamp");
        let (Some(signature), Some(timestamp)) = (signature, timestamp) else {
            return Err(EventRefusal::Unauthenticated("signature: missing, turn on the signed event webhook"));
        };
        verify_signature_age(request, timestamp.parse().ok())?;
        let signature = STANDARD.decode(signature).map_err(|_| WRONG_SIGNATURE)?;
        let signed = [timestamp.as_bytes(), request.body].concat();
        let is_signed = self.0.iter().any(|key| key.verify(&signed, &signature).is_ok());
        if is_signed { Ok(()) } else { Err(WRONG_SIGNATURE) }
    }
}

impl EventSource for SendgridEvents {
    fn read<'a>(&'a self, request: &'a EventRequest<'a>) -> BoxFuture<'a, Result<EventBatch, EventRefusal>> {
        Box::pin(async move {
            self.verify(request)?;
            let items: Vec<&RawValue> = request.parse_json_expecting("a JSON array")?;
            Ok(EventBatch::from_items(request, &items, SendgridEvent::convert))
        })
    }
}

#[derive(Deserialize)]
struct SendgridEvent {
    event: String,
    r#type: Option<String>,
    email: Option<String>,
    timestamp: Option<f64>,
    sg_event_id: Option<String>,
    sg_message_id: Option<String>,
    /// Our message ID, which we send as a custom argument and SendGrid returns in its events.
    postrider_id: Option<String>,
    /// The Message-ID of the email.
    #[serde(rename = "smtp-id")]
    smtp_id: Option<String>,
    status: Option<String>,
    reason: Option<String>,
    response: Option<String>,
    bounce_classification: Option<String>,
}

impl SendgridEvent {
    fn convert(self) -> Option<RawEvent> {
        // An asynchronous bounce, which SendGrid receives later by email, has neither `postrider_id` nor SendGrid's ID.
        // Only its Message-ID identifies the message.
        let is_async_bounce = self.event == "bounce" && self.sg_message_id.as_deref().is_none_or(str::is_empty);
        let id_in_header = self.smtp_id.as_deref().filter(|_| is_async_bounce).and_then(parse_message_id_header);
        let kind = self.kind()?;
        let cause = if self.is_dropped_for_quota() { CauseSource::Quota } else { CauseSource::for_kind(kind) };
        Some(RawEvent {
            kind,
            cause: self.account_status_change().unwrap_or(cause),
            deduplication_key: self.sg_event_id.unwrap_or_else(|| self.timestamp.unwrap_or_default().to_string()),
            message_id: self.postrider_id.or(id_in_header.map(|id| id.to_string())),
            // `sg_message_id` begins with the X-Message-Id of the send response.
            provider_message_id: self.sg_message_id.and_then(|id| id.split('.').next().map(str::to_owned)),
            at: self.timestamp.and_then(unix_time),
            recipient: self.email,
            code: self.status,
            detail: self.reason.or(self.response),
        })
    }

    /// What the event says about our account, if it is about that. Such an event names no email.
    fn account_status_change(&self) -> Option<CauseSource> {
        match self.r#type.as_deref().filter(|_| self.event == "account_status_change")? {
            "compliance_suspend" | "compliance_deactivate" | "compliance_ban" => Some(CauseSource::Suspension),
            "reactivate" => Some(CauseSource::Reactivation),
            _ => None,
        }
    }

    /// Whether SendGrid has not sent the email because our plan's quota is used up. The reason of a `dropped` event is
    /// SendGrid's own text.
    fn is_dropped_for_quota(&self) -> bool {
        self.event == "dropped" && self.reason.as_deref() == Some("Recipient List over Package Quota")
    }

    fn kind(&self) -> Option<RawEventKind> {
        Some(match self.event.as_str() {
            // A suspension has no kind of its own. It is recognized later by its cause, `Account`, and by naming no
            // email.
            _ if self.account_status_change().is_some() => RawEventKind::Delayed,
            "delivered" => RawEventKind::Delivered,
            "deferred" => RawEventKind::Delayed,
            "bounce" => RawEventKind::BounceWithHint(Bounce {
                permanent: !matches!(self.r#type.as_deref(), Some("blocked" | "expired")),
                reason: match self.bounce_classification.as_deref() {
                    Some("Invalid Address") => BounceReason::NoSuchAddress,
                    Some("Reputation" | "Frequency or Volume Too High") => BounceReason::Blocked,
                    Some("Content") => BounceReason::Content,
                    _ => BounceReason::Other,
                },
            }),
            _ if self.is_dropped_for_quota() => RawEventKind::BounceWithFinalReason(temporary(BounceReason::Other)),
            // SendGrid did not send the email. Neither of its usual reasons proves that the address does not exist:
            // "Bounced Address" does not say why the earlier email bounced, and "Invalid" may be an address that only
            // SendGrid cannot send to.
            "dropped" => RawEventKind::BounceWithFinalReason(permanent(match self.reason.as_deref() {
                Some(reason) if reason.starts_with("Spam Content") => BounceReason::Content,
                _ => BounceReason::Other,
            })),
            "spamreport" => RawEventKind::Complained,
            "unsubscribe" | "group_unsubscribe" => RawEventKind::Unsubscribed,
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::events::variants::{
        ABOUT_ACCOUNT, ADDRESS, BANNED, ID, OVER_QUOTA, UNKNOWN_USER, assert_spares_account, check, merge, read_item,
    };

    fn read(event: &Value) -> EventBatch {
        read_item(event, SendgridEvent::convert)
    }

    fn bounce() -> Value {
        json!({
            "event": "bounce", "type": "bounce", "email": ADDRESS, "postrider_id": *ID, "status": "5.0.0",
            "reason": UNKNOWN_USER, "bounce_classification": "Invalid Address",
        })
    }

    #[test]
    fn drops_and_blocks_of_sendgrid_do_not_suppress() {
        let variants = [
            (json!({"event": "dropped", "reason": "Bounced Address"}), "Bounced Other"),
            (json!({"type": "blocked", "bounce_classification": "Reputation"}), "Bounced Blocked"),
            (json!({"event": "group_unsubscribe"}), "Unsubscribed"),
            (json!({"type": "blocked", "reason": BANNED}), "Bounced Blocked Ip"),
            (json!({"event": "deferred", "reason": null, "response": BANNED}), "Delayed Ip"),
            (json!({"event": "dropped", "reason": BANNED}), "Bounced Other"),
            (
                json!({"type": "blocked", "reason": "554 5.7.9 Message not accepted for policy reasons"}),
                "Bounced Blocked Authentication",
            ),
            (json!({"event": "dropped", "reason": "Recipient List over Package Quota"}), OVER_QUOTA),
        ];
        check(read, &bounce(), &variants);
    }

    #[test]
    fn no_reply_of_a_receiver_suspends_the_account() {
        for reply in ABOUT_ACCOUNT {
            let bounce = merge(bounce(), &json!({"reason": reply}));
            assert_spares_account(&read(&bounce), reply);
            assert_spares_account(&read(&merge(bounce, &json!({"email": null, "postrider_id": null}))), reply);
        }
    }
}
