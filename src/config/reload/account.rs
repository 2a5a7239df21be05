//! Tells whether two versions of a provider's settings use the same account.

use super::Fingerprint;
use crate::{Provider, ProviderKind};

/// The settings that identify an account. Their hash is stored in the database. The only secret among them is the API
/// key, which the provider generates at random, so it cannot be guessed from the hash.
const IDENTITY_SETTINGS: [&str; 14] = [
    "kind",
    "url",
    "host",
    "port",
    "username",
    "region",
    "domain",
    "message_stream",
    "mailbox",
    "role",
    "access_key_id",
    "key",
    "oauth.token_url",
    "oauth.client_id",
];

/// The secrets that a person may have chosen. They are hashed separately, and that hash is never stored, because it
/// would allow offline guessing.
const PASSWORD_SETTINGS: [&str; 5] = ["password", "token", "mapping", "oauth.client_secret", "oauth.refresh_token"];

/// Hashes of the account and the credentials of a provider. Limits and timeouts are not part of them.
#[derive(Clone, PartialEq, Eq)]
pub struct AccountFingerprint {
    /// The hash of the settings that identify the account. It is safe to store.
    pub identity: [u8; 32],
    /// The hash of the passwords. It never leaves the process.
    passwords: [u8; 32],
}

impl AccountFingerprint {
    /// The fingerprint of the account that these settings use.
    pub fn from_provider(provider: &Provider) -> Self {
        let settings = Fingerprint::from_section(provider.clone());
        // The hash is stored, so that of a gateway without a login must not change.
        let identity = match &provider.kind {
            ProviderKind::Http(http) if http.username.is_none() && http.oauth.token_url.is_none() => {
                &["kind", "url"][..]
            }
            _ => &IDENTITY_SETTINGS,
        };
        Self { identity: settings.combined_hash(identity), passwords: settings.combined_hash(&PASSWORD_SETTINGS) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ApiProvider, ApiService, SmtpProvider};

    #[test]
    fn a_host_or_key_changes_the_identity_and_a_password_or_limit_does_not() {
        let relay = |host: &str, password: &str, concurrency| {
            let kind = ProviderKind::Smtp(SmtpProvider { password: Some(password.into()), ..SmtpProvider::new(host) });
            AccountFingerprint::from_provider(&Provider { concurrency, ..Provider::new(kind) })
        };
        let api = |service, key: &str| {
            let kind = ProviderKind::Api(ApiProvider { key: Some(key.into()), ..ApiProvider::new(service) });
            AccountFingerprint::from_provider(&Provider::new(kind)).identity
        };
        let (first, other_password) = (relay("a.example", "one", 1), relay("a.example", "two", 1));
        assert!(first == relay("a.example", "one", 2));
        assert!(first != other_password && first.identity == other_password.identity);
        assert_ne!(first.identity, relay("b.example", "one", 1).identity);
        assert_ne!(api(ApiService::Brevo, "one"), api(ApiService::Brevo, "two"));
        assert_ne!(api(ApiService::Brevo, "one"), api(ApiService::Resend, "one"));
    }
}
