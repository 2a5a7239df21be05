//! The forward proxy of a provider, and what its failures mean.
//!
//! Every connection is a tunnel (`CONNECT`, RFC 9110, section 9.3.6). The proxy answers before the provider gets a
//! byte, so if the proxy refuses, the message was certainly not sent. A tunnel that breaks later is treated like any
//! other lost connection.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use http::{HeaderMap, Uri, header::PROXY_AUTHORIZATION};
use postrider_config as config;
use postrider_email::delivery::{HealthCause, OutcomeClass, OutcomeScope, ProviderSignal, Verdict};
use reqwest::{Url, header::HeaderValue};
use secrecy::{ExposeSecret, SecretString};

use super::{SettingsError, parse_url, secret_header};

pub struct Proxy {
    pub url: Url,
    /// The value of `Proxy-Authorization`.
    pub authorization: Option<HeaderValue>,
}

impl Proxy {
    /// The proxy in the settings, if there is one.
    pub fn new(settings: &config::Proxy) -> Result<Option<Self>, SettingsError> {
        let Some(url) = &settings.url else { return Ok(None) };
        let url = parse_url(url).map_err(|error| SettingsError::new("proxy", error))?;
        let mut authorization = None;
        if let (Some(username), Some(password)) = (&settings.username, &settings.password) {
            let credentials = STANDARD.encode(format!("{username}:{}", password.expose_secret()));
            let header = SecretString::from(format!("Basic {credentials}"));
            authorization = Some(secret_header("proxy.password", &header)?);
        }
        Ok(Some(Self { url, authorization }))
    }

    /// The address and the headers with which the HTTP client asks for a tunnel.
    pub(super) fn for_tunnel(self) -> Result<(Uri, HeaderMap), SettingsError> {
        let uri = Uri::try_from(self.url.as_str()).map_err(|error| SettingsError::new("proxy.url", error))?;
        Ok((uri, self.authorization.into_iter().map(|value| (PROXY_AUTHORIZATION, value)).collect()))
    }
}

/// Refuses a URL that would bypass the proxy, since only https:// URLs use the proxy. This is needed for URLs from
/// environment variables. Those in the settings get the same check when the settings are validated.
pub fn require_https(proxy: &config::Proxy, url: &Url) -> Result<(), SettingsError> {
    if proxy.url.is_some() && url.scheme() != "https" {
        return Err(SettingsError::new("proxy", format_args!("expected an https:// URL to connect to, not {url}")));
    }
    Ok(())
}

/// Why the proxy opened no tunnel.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProxyFailure {
    /// The proxy could not be reached or gave no answer. Holds the reason.
    Unreachable(String),
    /// We refused the proxy's own certificate. Holds the reason.
    Untrusted(String),
    /// The proxy answered with 407.
    CredentialsRefused,
    /// The proxy does not allow the host or cannot reach it. Holds the HTTP status, if known.
    Refused(Option<u16>),
}

impl ProxyFailure {
    pub fn verdict(&self) -> Verdict {
        let cause = self.cause();
        let detail = match self {
            Self::Unreachable(reason) | Self::Untrusted(reason) => format!("{cause}: {reason}"),
            Self::Refused(Some(status)) => format!("{cause}: status {status}"),
            Self::CredentialsRefused | Self::Refused(None) => cause.to_string(),
        };
        let class = match self.signal() {
            ProviderSignal::Misconfigured => OutcomeClass::Misconfigured,
            _ => OutcomeClass::Unavailable,
        };
        Verdict::new(class, OutcomeScope::Provider, "proxy", &detail)
    }

    pub fn signal(&self) -> ProviderSignal {
        match self {
            Self::Untrusted(_) | Self::CredentialsRefused => ProviderSignal::Misconfigured,
            Self::Unreachable(_) | Self::Refused(_) => ProviderSignal::Failing { retry_after: None },
        }
    }

    pub fn cause(&self) -> HealthCause {
        HealthCause::new(match self {
            Self::Unreachable(_) => "proxy does not answer",
            Self::Untrusted(_) => "certificate of the proxy refused",
            Self::CredentialsRefused => "proxy requires other credentials",
            Self::Refused(_) => "proxy refused the connection",
        })
    }
}
