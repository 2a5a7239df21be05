//! Converts settings to URLs and headers. Secrets are marked as sensitive, so that `Debug` does not show them.

use std::fmt::Display;

use postrider_config::ApiProvider;
use reqwest::{
    Url,
    header::{AUTHORIZATION, HeaderName, HeaderValue},
};
use secrecy::{ExposeSecret, SecretString};

/// Why an HTTP client, or another part of a provider, cannot be built from its settings. The text names the setting,
/// and says what is wrong with it. A value that may be a secret is not shown.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct SettingsError(String);

impl SettingsError {
    pub fn new(setting: impl Display, reason: impl Display) -> Self {
        Self(format!("{setting}: {reason}"))
    }
}

/// The header `Authorization`, with a scheme such as `Bearer`. `setting` names the secret in errors.
pub fn authorization_header(
    scheme: &str,
    setting: &'static str,
    secret: &SecretString,
) -> Result<(HeaderName, HeaderValue), SettingsError> {
    let text = format!("{scheme} {}", secret.expose_secret());
    Ok((AUTHORIZATION, sensitive_value(setting, secret, &text)?))
}

/// Converts a secret to a header value. `setting` names the secret in errors.
pub fn secret_header(setting: &'static str, secret: &SecretString) -> Result<HeaderValue, SettingsError> {
    sensitive_value(setting, secret, secret.expose_secret())
}

pub fn parse_url(text: &str) -> Result<Url, SettingsError> {
    let url = Url::parse(text).map_err(|_| SettingsError::new("url", "not a URL"))?;
    if !matches!(url.scheme(), "http" | "https") {
        return Err(SettingsError::new("url", "neither http nor https"));
    }
    // Credentials in a URL would be visible wherever the settings are shown.
    if !url.username().is_empty() || url.password().is_some() {
        return Err(SettingsError::new("url", "contains a user name or password, which have their own settings"));
    }
    Ok(url)
}

pub fn api_key(settings: &ApiProvider) -> Result<&SecretString, SettingsError> {
    settings.key.as_ref().ok_or_else(|| SettingsError::new("key", "is missing"))
}

fn sensitive_value(setting: &'static str, secret: &SecretString, text: &str) -> Result<HeaderValue, SettingsError> {
    if secret.expose_secret().is_empty() {
        return Err(SettingsError::new(setting, "is empty"));
    }
    let mut value = HeaderValue::from_bytes(text.as_bytes())
        .map_err(|_| SettingsError::new(setting, "contains characters that are invalid in a header"))?;
    value.set_sensitive(true);
    Ok(value)
}
