//! Settings of the provider kind `http`: a mail gateway of the user.

use std::{fmt, time::Duration};

use secrecy::SecretString;

use super::Proxy;
use crate::config::{
    Pem,
    addresses::check_url,
    credentials::{check_pem, check_secret, read_ca_certificates},
    reader::{DAY, GIB, HOUR, SECOND, SettingsProblems, YEAR, millis, section},
};

section! {
    /// The user's own mail gateway, called over HTTP.
    #[derive(Clone)]
    pub struct HttpProvider {
        /// The URL that emails are posted to. Required. Must not contain credentials.
        url: String => required,
        /// Sent as `Authorization: Bearer …` if set. Secret.
        token: Option<SecretString> => secret,
        /// The longest wait for a connection.
        connect_timeout: Duration = 10 * SECOND => within(millis(10)..=HOUR),
        /// The longest wait for the complete response. A shorter timeout causes more attempts with an unknown outcome.
        timeout: Duration = 30 * SECOND => within(millis(10)..=HOUR),
        /// The largest email that the gateway accepts, in bytes of JSON; no limit by default.
        max_bytes: Option<u64> => optional_within(1024..=GIB as u64),
        /// How long the gateway recognizes an `Idempotency-Key`; zero if it does not.
        idempotency: Duration = DAY => within(millis(0)..=YEAR),
        /// A file with CA certificates (PEM) to trust in addition to the public CAs and the system's trust store.
        ca_file: Option<Pem> => optional_pem,
        /// The forward proxy, if any.
        proxy: Proxy => section,
    }
}

impl HttpProvider {
    /// A gateway at this URL, with default settings.
    pub fn new(url: impl Into<String>) -> Self {
        Self { url: url.into(), ..Self::default() }
    }
}

impl fmt::Debug for HttpProvider {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        section::debug("HttpProvider", self.clone(), f)
    }
}

pub(super) fn check(path: &str, http: &HttpProvider, problems: &mut SettingsProblems) {
    let url_path = format!("{path}.url");
    check_secret(&format!("{path}.token"), http.token.as_ref(), problems);
    check_pem(&format!("{path}.ca_file"), http.ca_file.as_ref(), read_ca_certificates, problems);
    let is_missing = http.url.is_empty() && !problems.is_given(&url_path);
    if !is_missing {
        check_url(&url_path, &http.url, "token", problems);
    }
}
