//! A server that issues credentials over HTTP.

use postrider_email::delivery::ProviderSignal;
use tokio::time::Instant;

use super::CredentialError;
use crate::outbound::{ApiResponse, Client, ClientOptions, Request, RequestFailure, SettingsError};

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
        let deadline = Instant::now() + self.client.timeout;
        let response = self.client.exchange(request, deadline).await.map_err(|failure| self.request_error(failure))?;
        let retry_after = response.retry_after();
        match response.status {
            status @ 400..500 if status == 429 || retry_after.is_some() => {
                Err(self.error(ProviderSignal::Cooldown { retry_after }, "gets too many requests"))
            }
            status @ 500.. => Err(self.error(ProviderSignal::Failing { retry_after }, &format!("fails, {status}"))),
            _ if response.is_incomplete() => {
                Err(CredentialError::failing(&format!("{} sent an incomplete response", self.name)))
            }
            _ => Ok(response),
        }
    }

    /// The error for a request that got no response.
    fn request_error(&self, failure: RequestFailure) -> CredentialError {
        let description = match failure {
            RequestFailure::BadCertificate { .. } => "is not trusted",
            RequestFailure::Proxy(_) => "is not reached",
            _ => "does not answer",
        };
        let (signal, cause) = failure.signal();
        let cause_suffix = cause.map(|cause| format!(", {cause}")).unwrap_or_default();
        self.error(signal, &format!("{description}{cause_suffix}"))
    }

    /// Builds an error whose text is the server's name, followed by `description`.
    fn error(&self, signal: ProviderSignal, description: &str) -> CredentialError {
        CredentialError::new(signal, &format!("{} {description}", self.name))
    }

    /// Builds the error "SERVER refused `refused_item`", followed by the server's error code.
    pub(super) fn refusal_error(&self, refused_item: &str, code: &str) -> CredentialError {
        let refusal = format!("{} refused {refused_item}", self.name);
        let with_code = CredentialError::refused(&format!("{refusal}, {code}"));
        // If a text could hold an address or a secret, `CredentialError` replaces all of it with a general one. If the
        // server's code has caused that, build the error again without the code.
        if with_code.cause.as_str().starts_with(&refusal) { with_code } else { CredentialError::refused(&refusal) }
    }

    /// The error for a response that has neither credentials nor a known error. The URL may point to the wrong kind of
    /// server.
    pub(super) fn unexpected_response_error(&self, response: &ApiResponse) -> CredentialError {
        CredentialError::refused(&format!("{} gave an answer without credentials, {}", self.name, response.status))
    }
}
