//! Chooses how a gateway's requests are authenticated: by a bearer token, by Basic authentication, or by OAuth.

use std::sync::Arc;

use base64::{Engine, prelude::BASE64_STANDARD};
use http::header::{HeaderName, HeaderValue};
use postrider_config::HttpProvider;
use postrider_email::delivery::ProviderName;
use postrider_net::{
    credentials::{CredentialCache, oauth::TokenServer},
    outbound::{ClientOptions, SettingsError, authorization_header},
};
use secrecy::{ExposeSecret, SecretString};

use super::mapping::Mapping;

/// The header `Authorization`, if it is the same for all requests.
pub(super) fn fixed_header(
    settings: &HttpProvider,
    mapping: &Mapping,
) -> Result<Option<(HeaderName, HeaderValue)>, SettingsError> {
    let has_other_login = settings.username.is_some() || settings.oauth.token_url.is_some();
    match (settings.token.as_ref().filter(|_| !mapping.places_token), &settings.username) {
        (Some(_), _) if has_other_login => {
            Err(SettingsError::new("token", "is given beside username or oauth, but no mapping uses $token"))
        }
        (Some(token), _) => authorization_header("Bearer", "token", token).map(Some),
        (None, Some(username)) => {
            let password = settings.password.as_ref().map_or("", ExposeSecret::expose_secret);
            let login = SecretString::from(BASE64_STANDARD.encode(format!("{username}:{password}")));
            authorization_header("Basic", "password", &login).map(Some)
        }
        (None, None) => Ok(None),
    }
}

/// The source of access tokens, if the settings have one. The token server gets the client certificate if it asks.
pub(super) fn access_tokens(
    name: &ProviderName,
    settings: &HttpProvider,
    options: ClientOptions<'_>,
) -> Result<Option<Arc<CredentialCache<TokenServer>>>, SettingsError> {
    let server = TokenServer::new(&settings.oauth, options).map_err(|error| SettingsError::new("oauth", error))?;
    Ok(server.map(|server| CredentialCache::new(name.clone(), server)))
}
