//! The ways to authenticate a request that several providers share.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use ring::hmac;
use subtle::ConstantTimeEq as _;

use super::{
    EventRefusal::{self, Unauthenticated},
    EventRequest,
};
use crate::{
    config::{ProviderEvents, WebhookSecret},
    outbound::SettingsError,
    sha256,
};

/// The largest difference between a signature's timestamp and our clock, for senders that sign each retry again.
const TOLERANCE_SECONDS: u64 = 5 * 60;

/// The same limit for senders whose retries may carry the first signature. Providers retry for up to a day.
const RETRY_TOLERANCE_SECONDS: u64 = 48 * 3600;

pub(in crate::provider) const WRONG_SIGNATURE: EventRefusal = Unauthenticated("signature: does not match");

/// Checks the timestamp of a signature that retries may reuse.
pub(in crate::provider) fn check_age(request: &EventRequest<'_>, signed_at: Option<i64>) -> Result<(), EventRefusal> {
    match signed_at {
        Some(at) if at.abs_diff(request.received_at.unix_timestamp()) <= RETRY_TOLERANCE_SECONDS => Ok(()),
        _ => Err(Unauthenticated("timestamp: not within 48 hours of the server's time")),
    }
}

/// The secrets as keys for HMAC-SHA256, the current one first.
pub(in crate::provider) fn hmac_keys(settings: &ProviderEvents) -> Vec<hmac::Key> {
    settings.secrets().map(|secret| hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes())).collect()
}

/// Signatures by the Standard Webhooks specification.
pub(in crate::provider) struct StandardWebhooks(Vec<WebhookSecret>);

impl StandardWebhooks {
    pub(in crate::provider) fn new(settings: &ProviderEvents) -> Result<Self, SettingsError> {
        let secrets: Result<_, _> = settings.secrets().map(WebhookSecret::parse).collect();
        secrets.map(Self).map_err(|reason| SettingsError::new("events.secret", reason))
    }

    /// Verifies the request, and returns its ID.
    pub(in crate::provider) fn verify<'a>(&self, request: &EventRequest<'a>) -> Result<&'a str, EventRefusal> {
        // Resend uses the older header names of Svix.
        let header =
            |name, older, missing| request.header(name).or(request.header(older)).ok_or(Unauthenticated(missing));
        let id = header("webhook-id", "svix-id", "webhook-id: missing")?;
        let timestamp = header("webhook-timestamp", "svix-timestamp", "webhook-timestamp: missing")?;
        let signatures = header("webhook-signature", "svix-signature", "webhook-signature: missing")?;
        let is_recent = |at: &i64| at.abs_diff(request.received_at.unix_timestamp()) <= TOLERANCE_SECONDS;
        let Some(timestamp) = timestamp.parse().ok().filter(is_recent) else {
            return Err(Unauthenticated("webhook-timestamp: not within 5 minutes of the server's time"));
        };
        let is_signed = self.0.iter().any(|secret| secret.verifies(signatures, id, timestamp, request.body));
        is_signed.then_some(id).ok_or(WRONG_SIGNATURE)
    }
}

/// Authenticates providers that do not sign their requests. The secret is the password of Basic authentication, or a
/// bearer token. Hashes are compared, so that timing does not reveal the length of the secret.
pub(in crate::provider) struct Passwords(Vec<[u8; 32]>);

impl Passwords {
    pub(in crate::provider) fn new(settings: &ProviderEvents) -> Self {
        Self(settings.secrets().map(sha256::hash).collect())
    }

    pub(in crate::provider) fn verify(&self, request: &EventRequest<'_>) -> Result<(), EventRefusal> {
        let given = request.header("authorization").and_then(password);
        let given = sha256::hash(given.ok_or(Unauthenticated("authorization: expected Basic or Bearer"))?);
        let is_known = self.0.iter().any(|known| known[..].ct_eq(&given[..]).into());
        is_known.then_some(()).ok_or(Unauthenticated("authorization: wrong password or token"))
    }
}

fn password(authorization: &str) -> Option<String> {
    let (scheme, credentials) = authorization.split_once(' ')?;
    match scheme.to_ascii_lowercase().as_str() {
        "bearer" => Some(credentials.trim().to_owned()),
        "basic" => {
            let pair = String::from_utf8(STANDARD.decode(credentials.trim()).ok()?).ok()?;
            pair.split_once(':').map(|(_user, password)| password.to_owned())
        }
        _ => None,
    }
}
