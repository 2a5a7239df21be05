//! Authentication methods for event requests that several providers share.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use postrider_config::ProviderEvents;
use postrider_net::outbound::SettingsError;
use postrider_primitives::{sha256, webhook_secret::WebhookSecret};
use ring::hmac;
use subtle::ConstantTimeEq as _;

use super::{
    EventRefusal::{self, Unauthenticated},
    EventRequest,
};

/// The largest difference between a signature's timestamp and our clock, for senders that sign each retry again.
const TOLERANCE_SECONDS: u64 = 5 * 60;

/// The largest difference between a signature's timestamp and our clock, for senders whose retries may reuse the
/// signature of the first request. Providers retry for up to a day.
const RETRY_TOLERANCE_SECONDS: u64 = 48 * 3600;

pub(crate) const WRONG_SIGNATURE: EventRefusal = Unauthenticated("signature: does not match");

/// The limit for each field of a body that is parsed before its signature is verified. The longest real ones, a
/// subscription URL and a signature of SNS, have a few hundred bytes.
const MAX_UNVERIFIED_BYTES: usize = 2048;

/// Returns a field that anybody may have written, unless it is too long to be given to a parser.
pub(crate) fn bounded(field: &str) -> Option<&str> {
    (field.len() <= MAX_UNVERIFIED_BYTES).then_some(field)
}

/// Checks the timestamp of a signature that retries may reuse.
pub(crate) fn verify_signature_age(request: &EventRequest<'_>, signed_at: Option<i64>) -> Result<(), EventRefusal> {
    match signed_at {
        Some(at) if at.abs_diff(request.received_at.unix_timestamp()) <= RETRY_TOLERANCE_SECONDS => Ok(()),
        _ => Err(Unauthenticated("timestamp: not within 48 hours of the server's time")),
    }
}

/// The secrets in the settings as keys for HMAC-SHA256: the current secret, and then the previous one if it is set.
pub(crate) fn hmac_keys(settings: &ProviderEvents) -> Vec<hmac::Key> {
    settings.secrets().map(|secret| hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes())).collect()
}

/// Signatures by the Standard Webhooks specification.
pub(crate) struct StandardWebhooks(Vec<WebhookSecret>);

impl StandardWebhooks {
    pub(crate) fn new(settings: &ProviderEvents) -> Result<Self, SettingsError> {
        let secrets: Result<_, _> = settings.secrets().map(WebhookSecret::parse).collect();
        secrets.map(Self).map_err(|reason| SettingsError::new("events.secret", reason))
    }

    /// For secrets that are passwords. Those that have the form of a key can also sign.
    pub(crate) fn from_passwords(settings: &ProviderEvents) -> Self {
        Self(settings.secrets().filter_map(|secret| WebhookSecret::parse(secret).ok()).collect())
    }

    /// Verifies the request, and returns its ID.
    pub(crate) fn verify<'a>(&self, request: &EventRequest<'a>) -> Result<&'a str, EventRefusal> {
        let id = webhook_header(request, "webhook-id", "svix-id").ok_or(Unauthenticated("webhook-id: missing"))?;
        let timestamp = webhook_header(request, "webhook-timestamp", "svix-timestamp")
            .ok_or(Unauthenticated("webhook-timestamp: missing"))?;
        let signatures = webhook_header(request, "webhook-signature", "svix-signature")
            .ok_or(Unauthenticated("webhook-signature: missing"))?;

        let now = request.received_at.unix_timestamp();
        let timestamp = match timestamp.parse::<i64>() {
            Ok(at) if at.abs_diff(now) <= TOLERANCE_SECONDS => at,
            _ => return Err(Unauthenticated("webhook-timestamp: not within 5 minutes of the server's time")),
        };

        let is_signed = self.0.iter().any(|secret| secret.verifies(signatures, id, timestamp, request.body));
        if is_signed { Ok(id) } else { Err(WRONG_SIGNATURE) }
    }
}

/// Reads a header by its standard name, or else by the older name of Svix, which Resend uses.
fn webhook_header<'a>(request: &EventRequest<'a>, name: &str, svix_name: &str) -> Option<&'a str> {
    request.header(name).or(request.header(svix_name))
}

/// Authenticates providers that do not sign their requests. The secret is the password of Basic authentication, or a
/// bearer token. Hashes are compared, so that timing does not reveal the length of the secret.
pub(crate) struct Passwords(Vec<[u8; 32]>);

impl Passwords {
    pub(crate) fn new(settings: &ProviderEvents) -> Self {
        Self(settings.secrets().map(sha256::hash).collect())
    }

    pub(crate) fn verify(&self, request: &EventRequest<'_>) -> Result<(), EventRefusal> {
        let Some(secret) = request.header("authorization").and_then(parse_password) else {
            return Err(Unauthenticated("authorization: expected Basic or Bearer"));
        };
        let hash = sha256::hash(secret);
        let is_valid = self.0.iter().any(|expected| expected[..].ct_eq(&hash[..]).into());
        if is_valid { Ok(()) } else { Err(Unauthenticated("authorization: wrong password or token")) }
    }
}

/// Extracts the Basic password or the bearer token from an Authorization header.
fn parse_password(authorization: &str) -> Option<String> {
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
