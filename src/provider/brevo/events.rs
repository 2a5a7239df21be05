//! Reads Brevo's transactional webhooks. A request has one event or an array of events, and uses Basic authentication
//! or a bearer token.

use futures_util::future::BoxFuture;
use http::StatusCode;
use postrider_email::delivery::BounceReason;
use serde::Deserialize;
use serde_json::value::RawValue;

use crate::{
    events::{
        EventBatch, EventRefusal, EventRequest, EventSource,
        authentication::Passwords,
        batch::{CauseSource, RawEvent, RawEventKind, in_angle_brackets, permanent, temporary, unix_time},
    },
    http_api::fields::MESSAGE_ID_FIELD,
};

pub(crate) struct BrevoEvents(pub(crate) Passwords);

impl EventSource for BrevoEvents {
    fn read<'a>(&'a self, request: &'a EventRequest<'a>) -> BoxFuture<'a, Result<EventBatch, EventRefusal>> {
        Box::pin(async move {
            self.0.verify(request)?;
            let is_array = request.body.trim_ascii_start().starts_with(b"[");
            let items: Vec<&RawValue> = if is_array { request.parse_json()? } else { vec![request.parse_json()?] };
            Ok(EventBatch::from_items(request, &items, BrevoEvent::convert))
        })
    }

    /// Brevo retries four times in 11 hours, and only after a 429 or no answer. After any other error it discards the
    /// event.
    fn retry_status(&self) -> StatusCode {
        StatusCode::TOO_MANY_REQUESTS
    }
}

#[derive(Deserialize)]
struct BrevoEvent {
    event: String,
    email: Option<String>,
    #[serde(rename = "message-id")]
    message_id: Option<String>,
    #[serde(rename = "X-Mailin-custom")]
    custom: Option<String>,
    /// In seconds.
    ts_event: Option<f64>,
    /// In milliseconds.
    ts_epoch: Option<f64>,
    reason: Option<String>,
}

impl BrevoEvent {
    fn convert(self) -> Option<RawEvent> {
        let seconds = self.ts_event.or(self.ts_epoch.map(|milliseconds| milliseconds / 1000.0));
        let kind = self.kind()?;
        // `cause` says where to look for a fault on the provider's side, such as a problem with our account.
        let cause = match self.reason.as_deref() {
            Some(reason) if self.event == "error" => CauseSource::from_provider_error(reason),
            _ => CauseSource::for_kind(kind),
        };
        Some(RawEvent {
            kind,
            cause,
            // Brevo's own `id` cannot be the key: it identifies the webhook, not the event.
            deduplication_key: format!("{} {}", self.event, seconds.unwrap_or_default()),
            message_id: self.custom.as_deref().and_then(parse_our_id),
            provider_message_id: self.message_id.map(in_angle_brackets),
            at: seconds.and_then(unix_time),
            recipient: self.email,
            code: Some(self.event),
            detail: self.reason,
        })
    }

    fn kind(&self) -> Option<RawEventKind> {
        Some(match self.event.as_str() {
            "delivered" => RawEventKind::Delivered,
            "deferred" => RawEventKind::Delayed,
            // The bounce reasons of the next two arms are only hints. The receiving server's reply may overrule them.
            "hard_bounce" => RawEventKind::BounceWithHint(permanent(BounceReason::NoSuchAddress)),
            "soft_bounce" => RawEventKind::BounceWithHint(temporary(BounceReason::Other)),
            // Brevo did not send the email. "blocked" means that the address is on Brevo's own suppression list.
            "blocked" | "invalid_email" => RawEventKind::BounceWithFinalReason(permanent(BounceReason::Other)),
            "error" => RawEventKind::BounceWithFinalReason(temporary(BounceReason::Other)),
            "spam" | "complaint" => RawEventKind::Complained,
            "unsubscribed" | "unsubscribe" => RawEventKind::Unsubscribed,
            _ => return None,
        })
    }
}

/// Reads our message ID from the value of the header `X-Mailin-custom`.
fn parse_our_id(custom: &str) -> Option<String> {
    let id = custom.strip_prefix(MESSAGE_ID_FIELD)?.strip_prefix(':')?;
    Some(id.to_owned())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::events::variants::{ADDRESS, BANNED, ID, OVER_QUOTA, UNKNOWN_USER, check, read_item};

    fn read(event: &Value) -> EventBatch {
        read_item(event, BrevoEvent::convert)
    }

    fn bounce() -> Value {
        let custom = format!("{MESSAGE_ID_FIELD}:{}", *ID);
        json!({"event": "hard_bounce", "email": ADDRESS, "X-Mailin-custom": custom, "reason": UNKNOWN_USER})
    }

    #[test]
    fn addresses_that_brevo_blocks_are_not_suppressed() {
        let variants = [
            (json!({"event": "blocked"}), "Bounced Other"),
            (json!({"event": "blocked", "reason": BANNED}), "Bounced Other"),
            (json!({"event": "soft_bounce", "reason": BANNED}), "Bounced Blocked Ip"),
            (json!({"event": "error", "reason": "The sender you used is not valid"}), "Bounced Other Account"),
            (json!({"event": "error", "reason": "No template for account@example.net"}), "Bounced Other"),
            (json!({"event": "soft_bounce"}), "Bounced NoSuchAddress"),
            (json!({"event": "unsubscribed"}), "Unsubscribed"),
        ];
        check(read, &bounce(), &variants);
    }

    #[test]
    fn brevo_has_two_names_for_a_complaint() {
        let variants = ["spam", "complaint"].map(|name| (json!({"event": name}), "Complained, suppressed"));
        check(read, &bounce(), &variants);
    }

    #[test]
    fn a_quota_in_an_error_about_an_address_starts_no_cooldown() {
        let error = |reason: &str| json!({"event": "error", "reason": reason});
        let variants = [
            (error("Not enough credits"), OVER_QUOTA),
            (error("Invalid: \"my quota is\"@example.net"), "Bounced Other Account"),
            (error("Mailbox over quota"), "Bounced Other Account"),
            (error("Recipient over quota"), "Bounced Other"),
        ];
        check(read, &bounce(), &variants);
    }
}
