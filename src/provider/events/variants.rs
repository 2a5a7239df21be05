//! Checks a provider's parser with a table: each row changes the bounce of an unknown user, and says what is read then.

use std::sync::LazyLock;

use http::{HeaderMap, HeaderValue, header::AUTHORIZATION};
use postrider_email::{
    delivery::{IncomingEvent, ProviderName},
    message::MessageId,
};
use serde::de::DeserializeOwned;
use serde_json::{Value, value::RawValue};
use time::OffsetDateTime;

use super::{EventBatch, EventRequest, batch::RawEvent};

/// Our ID of the email.
pub(crate) static ID: LazyLock<String> = LazyLock::new(|| MessageId::new_at(OffsetDateTime::now_utc()).to_string());

/// The provider's ID of the email.
pub(crate) const PROVIDER_ID: &str = "7";

pub(crate) const ADDRESS: &str = "ada+shop@example.net";
pub(crate) const PASSWORD: &str = "the-password-of-the-provider";

pub(crate) const UNKNOWN_USER: &str = "550 5.1.1 User unknown";

/// A reply that has a cause.
pub(crate) const BANNED: &str = "550 5.7.606 Access denied, banned sending IP [192.0.2.1]";

/// Replies of a receiver that read like a provider's word about our account.
pub(crate) const ABOUT_ACCOUNT: [&str; 4] = [
    "Recipient List over Package Quota",
    "reached_daily_quota",
    "550 5.7.501 Account suspended",
    "550 5.1.8 Bad outbound sender",
];

pub(crate) const SUPPRESSED: &str = "Bounced NoSuchAddress, suppressed";
pub(crate) const OVER_QUOTA: &str = "Bounced Other Account, quota used up";

/// Calls `read` with a request that has this body and the password.
pub(crate) fn with_request<T>(body: &Value, read: impl FnOnce(&EventRequest<'_>) -> T) -> T {
    let provider = ProviderName::new("mail");
    let mut headers = HeaderMap::new();
    headers.insert(AUTHORIZATION, HeaderValue::from_str(&format!("Bearer {PASSWORD}")).expect("a header"));
    let body = body.to_string();
    let received_at = OffsetDateTime::now_utc();
    read(&EventRequest { provider: &provider, headers: &headers, body: body.as_bytes(), received_at })
}

/// Reads one event as if its request were authenticated.
pub(crate) fn read_item<T: DeserializeOwned, E: IntoIterator<Item = RawEvent>>(
    event: &Value,
    convert: impl Fn(T) -> E,
) -> EventBatch {
    with_request(event, |request| {
        let item: &RawValue = request.parse_json().expect("JSON");
        EventBatch::from_items(request, &[item], convert)
    })
}

/// Applies a JSON merge patch (RFC 7396).
pub(crate) fn merge(mut event: Value, patch: &Value) -> Value {
    for (key, value) in patch.as_object().into_iter().flatten() {
        match value {
            Value::Null => drop(event.as_object_mut().expect("an object").remove(key)),
            Value::Object(_) => event[key] = merge(event[key].take(), value),
            _ => event[key] = value.clone(),
        }
    }
    event
}

/// Changes the event by each patch, and compares what is read. An ignored event gives an empty text.
#[track_caller]
pub(crate) fn check(read: impl Fn(&Value) -> EventBatch, event: &Value, variants: &[(Value, &str)]) {
    for (patch, expected) in variants {
        let batch = read(&merge(event.clone(), patch));
        assert_eq!(batch.unreadable, 0, "{patch}: {:?}", batch.errors);
        assert!(batch.events.iter().all(is_about_the_email), "{patch}");
        let quota = if batch.quota_used_up_at.is_some() { ", quota used up" } else { "" };
        assert_eq!(Vec::from_iter(batch.events.iter().map(in_short)).join("; ") + quota, *expected, "{patch}");
    }
}

/// Asserts that the batch has one event, which neither suspends the account nor starts a cooldown.
#[track_caller]
pub(crate) fn assert_spares_account(batch: &EventBatch, reply: &str) {
    let suspensions = Vec::from_iter(batch.events.iter().map(IncomingEvent::suspends_account));
    assert_eq!((suspensions, batch.quota_used_up_at), (vec![false], None), "{reply}");
}

fn is_about_the_email(incoming: &IncomingEvent) -> bool {
    let has_id = incoming.message_id.is_some_and(|id| id.to_string() == *ID)
        || incoming.provider_message_id.as_deref() == Some(PROVIDER_ID);
    has_id && incoming.event.recipient.as_ref().is_none_or(|address| address.as_str() == ADDRESS)
}

/// "Delivered", or for a bounce "Bounced MailboxFull", followed by its cause and whether it suppresses.
fn in_short(incoming: &IncomingEvent) -> String {
    let event = &incoming.event;
    let reason = event.bounce.map(|bounce| format!(" {:?}", bounce.reason)).unwrap_or_default();
    let cause = event.cause.map(|cause| format!(" {cause:?}")).unwrap_or_default();
    let suppressed = if event.suppression_reason().is_some() { ", suppressed" } else { "" };
    format!("{:?}{reason}{cause}{suppressed}", event.kind)
}
