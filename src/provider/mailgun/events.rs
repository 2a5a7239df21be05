//! Reads Mailgun's webhooks. Each request has one event.
//!
//! The signature covers a timestamp and a token, but not the event. So each process remembers which event a token came
//! with, and refuses a request that uses the token for another event. The same event is accepted again, since it may be
//! a retry.

use std::{
    collections::HashMap,
    hash::{BuildHasher as _, RandomState},
};

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use postrider_config::ProviderEvents;
use postrider_email::delivery::BounceReason;
use ring::hmac;
use serde::Deserialize;
use serde_json::{Number, Value, value::RawValue};

use crate::{
    events::{
        EventBatch, EventRefusal, EventRequest, EventSource,
        authentication::{WRONG_SIGNATURE, bounded, hmac_keys, verify_signature_age},
        batch::{
            CauseSource, CustomFields, RawEvent, RawEventKind, in_angle_brackets, permanent, temporary, unix_time,
        },
    },
    http_api::fields,
};

/// The number of tokens in each of the two maps of [`RecentTokens`]. At least this many recent tokens are remembered.
const REMEMBERED_TOKENS: usize = 200_000;

pub(crate) struct MailgunEvents {
    keys: Vec<hmac::Key>,
    hasher: RandomState,
    tokens: Mutex<RecentTokens>,
}

impl MailgunEvents {
    pub(crate) fn new(settings: &ProviderEvents) -> Self {
        Self { keys: hmac_keys(settings), hasher: RandomState::new(), tokens: Mutex::default() }
    }

    /// Verifies the signature, and returns a hash of what it covers.
    fn verify(&self, request: &EventRequest<'_>, signature: &Signature<'_>) -> Result<u64, EventRefusal> {
        let timestamp = signature.timestamp.get().trim_matches('"');
        verify_signature_age(request, bounded(timestamp).and_then(|text| text.parse().ok()))?;
        let signed = format!("{timestamp}{}", bounded(&signature.token).ok_or(WRONG_SIGNATURE)?);
        let tag = bounded(&signature.signature).and_then(|text| hex::decode(text).ok()).ok_or(WRONG_SIGNATURE)?;
        let is_signed = self.keys.iter().any(|key| hmac::verify(key, signed.as_bytes(), &tag).is_ok());
        if is_signed { Ok(self.hasher.hash_one(signed)) } else { Err(WRONG_SIGNATURE) }
    }
}

impl EventSource for MailgunEvents {
    fn read<'a>(&'a self, request: &'a EventRequest<'a>) -> BoxFuture<'a, Result<EventBatch, EventRefusal>> {
        Box::pin(async move {
            let unsigned = EventRefusal::Unauthenticated("body: expected JSON with \"signature\" and \"event-data\"");
            let body: Body<'_> = serde_json::from_slice(request.body).map_err(|_| unsigned)?;
            let token = self.verify(request, &body.signature)?;
            let event = serde_json::from_str::<MailgunEvent>(body.event_data.get());
            let hash = self.hasher.hash_one(event.as_ref().ok());
            if self.tokens.lock().first_event(token, hash) != hash {
                return Err(EventRefusal::Unauthenticated("signature.token: already used for another event"));
            }
            let mut batch = EventBatch::default();
            match event {
                Ok(event) => batch.add(request, 0, event.convert()),
                Err(error) => batch.add_unreadable(0, &error.to_string()),
            }
            Ok(batch)
        })
    }
}

/// The hashes of recent tokens, each with the hash of its event.
#[derive(Default)]
struct RecentTokens {
    current: HashMap<u64, u64>,
    previous: HashMap<u64, u64>,
}

impl RecentTokens {
    /// Returns the hash of the event that the token first came with. An unknown token is recorded with `event`.
    fn first_event(&mut self, token: u64, event: u64) -> u64 {
        if self.current.len() >= REMEMBERED_TOKENS {
            self.previous = std::mem::take(&mut self.current);
        }
        match self.previous.get(&token) {
            Some(&first) => first,
            None => *self.current.entry(token).or_insert(event),
        }
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Body<'a> {
    #[serde(borrow)]
    signature: Signature<'a>,
    event_data: &'a RawValue,
}

#[derive(Deserialize)]
struct Signature<'a> {
    /// A string or a number.
    #[serde(borrow)]
    timestamp: &'a RawValue,
    token: String,
    signature: String,
}

#[derive(Deserialize, Hash)]
#[serde(rename_all = "kebab-case")]
struct MailgunEvent {
    event: String,
    id: String,
    timestamp: Number,
    severity: Option<String>,
    reason: Option<String>,
    recipient: Option<String>,
    user_variables: Option<CustomFields>,
    message: Option<SentMessage>,
    delivery_status: Option<DeliveryStatus>,
}

#[derive(Deserialize, Hash)]
struct SentMessage {
    headers: Option<SentHeaders>,
}

#[derive(Deserialize, Hash)]
#[serde(rename_all = "kebab-case")]
struct SentHeaders {
    message_id: Option<String>,
}

#[derive(Default, Deserialize, Hash)]
#[serde(default, rename_all = "kebab-case")]
struct DeliveryStatus {
    /// A number, or a string for a bounce that came by email.
    code: Value,
    enhanced_code: Option<String>,
    message: Option<String>,
    description: Option<String>,
}

impl MailgunEvent {
    fn convert(self) -> Option<RawEvent> {
        let kind = self.kind()?;
        let status = self.delivery_status.unwrap_or_default();
        let codes = [fields::provider_id(&status.code), status.enhanced_code].map(Option::unwrap_or_default);
        Some(RawEvent {
            kind,
            cause: CauseSource::for_kind(kind),
            // Mailgun's event ID is unique only within a day, so the timestamp is added.
            deduplication_key: format!("{} {}", self.id, self.timestamp),
            message_id: self.user_variables.and_then(|fields| fields.postrider_id),
            provider_message_id: self.message.and_then(|message| message.headers?.message_id).map(in_angle_brackets),
            at: self.timestamp.as_f64().and_then(unix_time),
            recipient: self.recipient,
            code: Some(codes.join(" ").trim().to_owned()),
            detail: status.message.filter(|text| !text.is_empty()).or(status.description),
        })
    }

    fn kind(&self) -> Option<RawEventKind> {
        Some(match self.event.as_str() {
            "delivered" => RawEventKind::Delivered,
            "failed" if self.severity.as_deref() == Some("temporary") => RawEventKind::Delayed,
            "failed" => match self.reason.as_deref().unwrap_or_default() {
                "bounce" => RawEventKind::BounceWithHint(permanent(BounceReason::NoSuchAddress)),
                "espblock" => RawEventKind::BounceWithHint(permanent(BounceReason::Blocked)),
                "old" => RawEventKind::BounceWithHint(temporary(BounceReason::Other)),
                reason if reason.starts_with("suppress") => {
                    RawEventKind::BounceWithFinalReason(permanent(BounceReason::Other))
                }
                _ => RawEventKind::BounceWithHint(permanent(BounceReason::Other)),
            },
            "rejected" => RawEventKind::BounceWithFinalReason(temporary(BounceReason::Other)),
            "complained" => RawEventKind::Complained,
            "unsubscribed" => RawEventKind::Unsubscribed,
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::events::variants::{ADDRESS, BANNED, ID, SUPPRESSED, check, read_item};

    fn read(event: &Value) -> EventBatch {
        read_item(event, MailgunEvent::convert)
    }

    fn bounce() -> Value {
        json!({
            "event": "failed", "id": "1", "timestamp": 1_800_000_000.25, "recipient": ADDRESS,
            "user-variables": {"postrider_id": *ID}, "severity": "permanent", "reason": "bounce",
            "delivery-status": {"code": 550, "message": "5.1.1 User unknown", "description": ""},
        })
    }

    #[test]
    fn drops_and_expired_emails_of_mailgun_do_not_suppress() {
        let variants = [
            (json!({"reason": "suppress-bounce", "delivery-status": {"code": 605}}), "Bounced Other"),
            (json!({"reason": "espblock", "delivery-status": {"message": BANNED}}), "Bounced Blocked Ip"),
            (json!({"reason": "espblock", "delivery-status": {"message": "Refused"}}), "Bounced Blocked"),
            (json!({"reason": "suppress-bounce", "delivery-status": {"message": BANNED}}), "Bounced Other"),
            (json!({"reason": "old"}), "Bounced NoSuchAddress"),
            (json!({"reason": "generic", "delivery-status": {"code": "5.1.1", "message": ""}}), SUPPRESSED),
            (json!({"event": "unsubscribed", "delivery-status": null}), "Unsubscribed"),
            (json!({"event": "accepted", "user-variables": []}), ""),
        ];
        check(read, &bounce(), &variants);
    }
}
