//! A server that issues credentials over HTTP.

use tokio::time::Instant;

use super::CredentialError;
use crate::{
    delivery::ProviderSignal,
    outbound::{ApiResponse, Client, ClientOptions, Request, RequestFailure, SettingsError},
};

pub(super) struct Server {
    /// Its name in error messages, such as "the token server".
    pub(super) name: &'static str,
    client: Client,
}

impl Server {
    /// Reads the trusted certificates; opens no connection.
    pub(super) fn new(name: &'static str, options: &ClientOptions<'_>) -> Result<Self, SettingsError> {
        Ok(Self { name, client: Client::new(options)? })
    }

    /// Sends a request. Fails if the server is unreachable, returns a 5xx status or throttles us. Other error responses
    /// are returned for the caller to interpret.
    pub(super) async fn send(&self, request: Request) -> Result<ApiResponse, CredentialError> {
        let error = |signal, what: &str| CredentialError::new(signal, &format!("{} {what}", self.name));
        let response =
            self.client.exchange(request, Instant::now() + self.client.timeout).await.map_err(|failure| {
                let what = match failure {
                    RequestFailure::BadCertificate { .. } => "is not trusted",
                    RequestFailure::Proxy(_) => "is not reached",
                    _ => "does not answer",
                };
                let (signal, cause) = failure.signal();
                let why = cause.map(|cause| format!(", {cause}")).unwrap_or_default();
                error(signal, &format!("{what}{why}"))
            })?;
        let retry_after = response.retry_after();
        match response.status {
            status @ 400..500 if status == 429 || retry_after.is_some() => {
                Err(error(ProviderSignal::Cooldown { retry_after }, "gets too many requests"))
            }
            status @ 500.. => Err(error(ProviderSignal::Failing { retry_after }, &format!("fails, {status}"))),
            _ if response.is_incomplete() => {
                Err(CredentialError::failing(&format!("{} sent an incomplete response", self.name)))
            }
            _ => Ok(response),
        }
    }

    /// Builds the error "SERVER refused `what`", followed by the server's error code.
    pub(super) fn refuses(&self, what: &str, code: &str) -> CredentialError {
        let refusal = format!("{} refused {what}", self.name);
        let with_code = CredentialError::refused(&format!("{refusal}, {code}"));
        // `CredentialError` drops a text that could hold an address or a secret. In that case, leave out the code.
        if with_code.cause.as_str().starts_with(&refusal) { with_code } else { CredentialError::refused(&refusal) }
    }

    /// The error for a response that has neither credentials nor a known error. The URL may point to the wrong kind of
    /// server.
    pub(super) fn unexpected(&self, response: &ApiResponse) -> CredentialError {
        CredentialError::refused(&format!("{} gave an answer without credentials, {}", self.name, response.status))
    }
}
