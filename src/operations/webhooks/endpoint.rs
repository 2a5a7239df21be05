//! Signs an event and posts it to a client's endpoint: without redirects or proxies, and only to allowed addresses.

use std::{net::SocketAddr, time::Duration};

use postrider_config::{self as config, EventFormat};
use postrider_email::message::Clock;
use postrider_net::outbound::{ApiResponse, RequestFailure, http_client_builder};
use postrider_primitives::webhook_secret::WebhookSecret;
use reqwest::{
    StatusCode, Url,
    dns::{Addrs, Name, Resolve, Resolving},
    header::CONTENT_TYPE,
};
use secrecy::ExposeSecret as _;
use tokio::time::{Instant, timeout_at};

use super::explanation::explanation;

/// `Retry-After` is capped at this, so that one wrong response cannot stop a webhook for days.
const MAX_RETRY_AFTER: Duration = Duration::from_hours(1);

/// The time limit of [`post_once`].
const POST_TIMEOUT: Duration = Duration::from_secs(15);

const NOT_PUBLIC_ERROR: &str = "the host has no public address, and allow_private_addresses is not set";

/// Where the events of one client are posted.
pub(super) struct WebhookEndpoint {
    http: reqwest::Client,
    url: Url,
    secrets: Vec<WebhookSecret>,
    format: EventFormat,
    timeout: Duration,
    clock: Clock,
}

/// Why an endpoint has not accepted an event.
pub(super) struct PostFailure {
    /// The cause. It is logged and stored, so it contains neither the URL nor the body of the response.
    pub(super) error: String,
    /// How long the endpoint asks to wait; zero if it does not.
    pub(super) retry_after: Duration,
    pub(super) kind: PostFailureKind,
}

/// What a failure says about the event and about the endpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PostFailureKind {
    /// The endpoint works, and refuses this event.
    Refused,
    /// It is unclear whether the endpoint fails only for this event or for all.
    Ambiguous,
    /// The endpoint is down or overloaded, or it redirects.
    Unavailable,
    /// The endpoint wants no more events (Standard Webhooks, "Delivery success and failure").
    Gone,
}

impl PostFailureKind {
    fn from_status(status: u16) -> Self {
        match status {
            400 | 409 | 413 | 422 => Self::Refused,
            410 => Self::Gone,
            300..400 | 408 | 429 | 502.. => Self::Unavailable,
            _ => Self::Ambiguous,
        }
    }
}

impl WebhookEndpoint {
    /// Creates the endpoint without opening a connection. An error says what is wrong with the settings.
    pub(super) fn new(settings: &config::Webhook, clock: Clock) -> Result<Self, String> {
        let url = Url::parse(settings.url.as_deref().unwrap_or_default()).map_err(|error| format!("url: {error}"))?;
        // An IP address in the URL bypasses the resolver, so it has to be checked here.
        if settings.has_forbidden_address() {
            return Err(NOT_PUBLIC_ERROR.to_owned());
        }
        let secrets = settings.secret.iter().chain(&settings.previous_secret);
        let secrets = secrets.map(|secret| WebhookSecret::parse(secret.expose_secret())).collect::<Result<_, _>>()?;
        let mut http = http_client_builder(settings.ca_file.as_ref()).map_err(|error| error.to_string())?;
        if !settings.allow_private_addresses {
            http = http.dns_resolver(PublicResolver);
        }
        let http = http.build().map_err(|error| error.to_string())?;
        Ok(Self { http, url, secrets, format: settings.format, timeout: settings.timeout, clock })
    }

    /// Makes one attempt. Any status from 200 to 299 is a success.
    pub(super) async fn post(&self, id: &str, body: String) -> Result<(), PostFailure> {
        let deadline = Instant::now() + self.timeout;
        let sent = timeout_at(deadline, self.request(id, body).send()).await.map_err(|_| RequestFailure::Timeout)?;
        let response = sent.map_err(|error| RequestFailure::from_reqwest(&error))?;
        let status = response.status();
        // The body is read so that the connection can be used again.
        let retry_after = ApiResponse::read(response, deadline).await.retry_after().unwrap_or_default();
        if status.is_success() {
            return Ok(());
        }
        Err(PostFailure {
            error: describe_status(status),
            retry_after: retry_after.min(MAX_RETRY_AFTER),
            kind: PostFailureKind::from_status(status.as_u16()),
        })
    }

    fn request(&self, id: &str, body: String) -> reqwest::RequestBuilder {
        let now = self.clock.now().unix_timestamp();
        let signatures: Vec<String> = self.secrets.iter().map(|secret| secret.sign(id, now, body.as_bytes())).collect();
        // Resend posts through Svix, which signs in the same way under its own names.
        let prefix = if self.format == EventFormat::Resend { "svix" } else { "webhook" };
        self.http
            .post(self.url.clone())
            .header(CONTENT_TYPE, "application/json")
            .header(format!("{prefix}-id"), id)
            .header(format!("{prefix}-timestamp"), now)
            .header(format!("{prefix}-signature"), signatures.join(" "))
            .body(body)
    }
}

/// Posts a body once, unsigned, to an operator's URL, which may be a private address. The error quotes the server's
/// explanation without the URL. That may be long and hold an email address, so the caller has to clean it.
pub(crate) async fn post_once(url: &Url, content_type: &str, body: String) -> Result<(), String> {
    let http = http_client_builder(None).map_err(|error| error.to_string())?;
    let http = http.build().map_err(|error| error.to_string())?;
    let request = http.post(url.clone()).header(CONTENT_TYPE, content_type).body(body);
    let deadline = Instant::now() + POST_TIMEOUT;
    let failure = match timeout_at(deadline, request.send()).await {
        Ok(Ok(response)) if response.status().is_success() => return Ok(()),
        Ok(Ok(response)) => {
            let status = describe_status(response.status());
            let explanation = explanation(&ApiResponse::read(response, deadline).await, url);
            return Err(if explanation.is_empty() { status } else { format!("{status}: {explanation}") });
        }
        Ok(Err(error)) => RequestFailure::from_reqwest(&error.without_url()),
        Err(_) => RequestFailure::Timeout,
    };
    Err(PostFailure::from(failure).error)
}

fn describe_status(status: StatusCode) -> String {
    let note = if status.is_redirection() { " (redirects are not followed)" } else { "" };
    format!("HTTP {}{note}", status.as_u16())
}

impl From<RequestFailure> for PostFailure {
    fn from(failure: RequestFailure) -> Self {
        let error = match failure {
            RequestFailure::Broken { code, detail, .. } => format!("{code}: {detail}"),
            // The details may quote names from the certificate, which can contain anything.
            RequestFailure::BadCertificate { cause, .. } => cause.to_string(),
            RequestFailure::Proxy(failure) => failure.cause().to_string(),
            RequestFailure::Timeout | RequestFailure::Deadline => "no answer in time".to_owned(),
        };
        Self { error, retry_after: Duration::ZERO, kind: PostFailureKind::Unavailable }
    }
}

/// Resolves a name to its public addresses only. The client connects to exactly these, so DNS rebinding after the check
/// has no effect.
struct PublicResolver;

impl Resolve for PublicResolver {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(async move {
            let addresses = tokio::net::lookup_host((name.as_str(), 0)).await?;
            let public: Vec<SocketAddr> = addresses.filter(|address| config::is_public(address.ip())).collect();
            if public.is_empty() {
                return Err(NOT_PUBLIC_ERROR.into());
            }
            Ok(Box::new(public.into_iter()) as Addrs)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::PostFailureKind::{self, Ambiguous, Gone, Refused, Unavailable};

    #[test]
    fn the_status_says_whether_the_event_or_the_endpoint_is_at_fault() {
        for (statuses, kind) in [
            (&[400, 409, 413, 422][..], Refused),
            (&[401, 404, 500], Ambiguous),
            (&[307, 408, 429, 502, 503], Unavailable),
            (&[410], Gone),
        ] {
            for &status in statuses {
                assert_eq!(PostFailureKind::from_status(status), kind, "{status}");
            }
        }
    }
}
