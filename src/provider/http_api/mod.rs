//! The code that all HTTP API adapters share: one request for each message, its timeouts, and its outcome. An adapter
//! implements [`Api`].

mod account;
mod check;
pub(super) mod classify;
pub(super) mod fields;
mod quotes;
mod removal;
pub(super) mod request_context;
mod separately;

use std::fmt;

use futures_util::future::{self, BoxFuture};
use http::{
    Method,
    header::{HeaderMap, HeaderName, HeaderValue},
};
use postrider_config::ApiProvider;
use postrider_email::{
    delivery::{Check, HealthCause, Outcome, OutcomeClass, OutcomeScope, ProviderName, ProviderSignal, Verdict},
    message::{EmailAddress, RecipientIndex, Repair},
};
use postrider_monitoring::telemetry;
use postrider_net::{
    credentials::CredentialError,
    outbound::{
        ApiResponse, Client, ClientOptions, Request, RequestFailure, SettingsError, append_path,
        body::{BodyProgress, RequestBody},
        parse_url,
    },
};
use tokio::time::{Instant, timeout_at};
use url::Url;

pub use self::removal::Removal;
pub(super) use self::{
    check::secrets_in,
    classify::Classification,
    removal::RemovalRequests,
    request_context::{List, RequestContext},
};
use super::{
    Capabilities, ListSelection, MissingCapability, Provider, SendRequest, check::CheckFinding, form::with_repairs,
};

/// Why one of [`Api::further_check_requests`] has brought no JSON.
pub(super) enum FurtherRequestError {
    /// The key may not ask.
    Refused,
    /// The provider has failed, or has throttled the request.
    Unanswered,
}

/// Builds the requests of one provider and classifies its responses. `HttpApiProvider` handles connections and
/// timeouts.
pub(super) trait Api: Send + Sync {
    fn capabilities(&self) -> Capabilities;

    /// The request that sends the message to the recipients in `context`.
    fn request(&self, context: &RequestContext<'_>, request: &SendRequest) -> Result<Request, UnsupportedMessage>;

    /// Adds credentials that differ from request to request.
    fn authorize(&self, request: Request) -> BoxFuture<'_, Result<Request, CredentialError>> {
        Box::pin(future::ready(Ok(request)))
    }

    /// Discards cached temporary credentials. It is called when the provider refuses our account, since they may be the
    /// reason.
    fn forget_credentials(&self) {}

    /// Removes the reason of a refusal if the adapter can, as by discarding a revoked token, and returns whether it did.
    /// The request is then built again and retried once.
    fn prepare_retry(&self, _response: &ApiResponse) -> bool {
        false
    }

    /// Whether the provider gives this response both for a wrong key and for a sender domain that the account lacks.
    /// The [`check_request`](Self::check_request), which must not name that domain, then shows which it is.
    fn refuses_key_or_domain(&self, _response: &ApiResponse) -> bool {
        false
    }

    /// Requests fresh temporary credentials as the first step of a check; `None` if the provider has no such step.
    fn renew_credentials(&self) -> Option<BoxFuture<'_, Result<(), CredentialError>>> {
        None
    }

    /// Classifies a response by the provider's own errors; `None` if it has none of them, so the HTTP status decides.
    fn classify(&self, context: &RequestContext<'_>, response: &ApiResponse) -> Option<Classification>;

    /// The outcome of a response. It has no side effects.
    fn outcome(&self, context: &RequestContext<'_>, response: &ApiResponse) -> Outcome {
        classify::outcome(context, response, self.classify(context, response))
    }

    /// The request for [`Provider::check`]: the cheapest request that needs our credentials. It must not send an email.
    fn check_request(&self) -> Request;

    /// Classifies the response to a check. `default_finding` is the result by the rules of [`outcome`](Self::outcome):
    /// an acceptance passes the check. A refusal of our account or an outage fails it. Other errors are inconclusive.
    fn classify_check(&self, _response: &ApiResponse, default_finding: CheckFinding) -> CheckFinding {
        default_finding
    }

    /// The requests that follow a passed check, for what its response does not tell.
    fn further_check_requests(&self) -> Vec<Request> {
        Vec::new()
    }

    /// Completes the finding of a passed check by the JSON of the responses to those requests.
    fn complete_check(
        &self,
        _answers: Result<&[serde_json::Value], &FurtherRequestError>,
        passed: CheckFinding,
    ) -> CheckFinding {
        passed
    }

    /// A request that the server answers whenever it is up. If the server closes the connection during a check, this
    /// request shows whether it is running.
    fn liveness_request(&self) -> Option<Request> {
        None
    }

    /// The requests that remove an address from the provider's suppression lists, for [`Provider::unsuppress`].
    fn removal_requests(&self, _address: &EmailAddress, _sender_domain: Option<&str>) -> Option<RemovalRequests> {
        None
    }

    /// Classifies a response to [`removal_requests`](Self::removal_requests).
    fn classify_removal(&self, response: &ApiResponse) -> Removal {
        Removal::by_status(response)
    }
}

/// The base URL of a provider's API, and the headers of every request.
pub(super) struct ApiEndpoint {
    url: Url,
    headers: HeaderMap,
}

impl ApiEndpoint {
    /// A JSON API at the URL in the settings, or else at `default_url`. `credentials` is the header with the key.
    pub(super) fn new(
        settings: &ApiProvider,
        default_url: &str,
        credentials: Option<(HeaderName, HeaderValue)>,
    ) -> Result<Self, SettingsError> {
        let headers = fields::json_headers(credentials);
        Ok(Self { url: parse_url(settings.url.as_deref().unwrap_or(default_url))?, headers })
    }

    pub(super) fn post(&self, path: &[&str], body: RequestBody) -> Request {
        Request::post(append_path(&self.url, path), self.headers.clone(), body)
    }

    pub(super) fn get(&self, path: &[&str]) -> Request {
        Request::get(append_path(&self.url, path), self.headers.clone())
    }
}

/// Why this provider cannot send a message. No request was made, so this says nothing about the provider's health.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct UnsupportedMessage {
    code: &'static str,
    detail: String,
}

impl UnsupportedMessage {
    /// `detail` must not contain content of the message.
    pub(super) fn new(code: &'static str, detail: impl Into<String>) -> Self {
        Self { code, detail: detail.into() }
    }

    fn outcome(&self, recipients: &[RecipientIndex]) -> Outcome {
        let verdict = Verdict::new(OutcomeClass::Declined, OutcomeScope::MessageAtProvider, self.code, &self.detail);
        Outcome::uniform(recipients, &verdict, ProviderSignal::Neutral)
    }
}

impl From<MissingCapability> for UnsupportedMessage {
    fn from(missing: MissingCapability) -> Self {
        let code = if let MissingCapability::Size(_) = missing { "size" } else { "capability" };
        Self::new(code, missing.to_string())
    }
}

impl From<serde_json::Error> for UnsupportedMessage {
    fn from(error: serde_json::Error) -> Self {
        Self::new("encoding", error.to_string())
    }
}

impl From<postrider_email::message::mime::MimeError> for UnsupportedMessage {
    fn from(error: postrider_email::message::mime::MimeError) -> Self {
        Self::new("encoding", error.to_string())
    }
}

/// An account at a provider with an HTTP API.
///
/// Each connection has one request at a time (HTTP/1.1), so a connection that breaks leaves the outcome of only one
/// message unknown.
pub struct HttpApiProvider {
    name: ProviderName,
    capabilities: Capabilities,
    api: Box<dyn Api>,
    client: Client,
    /// The client for checks. It has no connection pool, so that each check opens a fresh connection.
    check_client: Client,
}

impl HttpApiProvider {
    /// Reads the certificates of the settings; opens no connection.
    pub(super) fn new(
        name: ProviderName,
        options: ClientOptions<'_>,
        api: Box<dyn Api>,
    ) -> Result<Self, SettingsError> {
        let client = Client::new(&options)?;
        let check_client = Client::without_pool(&options)?;
        Ok(Self { name, capabilities: api.capabilities(), api, client, check_client })
    }

    /// Sets the address under which all emails are sent.
    pub(super) fn with_sender(self, sender: Option<EmailAddress>) -> Self {
        Self { capabilities: Capabilities { sender, ..self.capabilities }, ..self }
    }

    async fn deliver(&self, mut request: SendRequest) -> Outcome {
        request.progress.begin_call();
        let mut repairs = match request.choose_form(&self.capabilities).await {
            Ok(repairs) => repairs,
            Err(error) => {
                return UnsupportedMessage::from(MissingCapability::from(error)).outcome(&request.recipients);
            }
        };
        if self.capabilities.sends_separately(&request.message.email, &request.recipients) {
            repairs.insert(Repair::SentSeparately);
            let message = request.message.clone();
            return with_repairs(Box::pin(self.send_separately(request)).await, &message.email, &repairs);
        }
        with_repairs(self.send_together(&request).await, &request.message.email, &repairs)
    }

    /// Sends the message to all offered recipients in one request.
    async fn send_together(&self, request: &SendRequest) -> Outcome {
        let recipients = &request.recipients;
        // Recipients with an index below this go into To. Cc or Bcc recipients may move there if the provider requires
        // a To and none is left.
        let to_field_end = self.capabilities.to_field_end(&request.message.email, recipients);
        let context = RequestContext {
            follows_lost_reply: request.follows_lost_reply,
            ..RequestContext::new(&request.message, recipients).with_to_field_end(to_field_end)
        };
        let mut response = self.post(&context, request).await;
        if response.as_ref().is_ok_and(|response| self.api.prepare_retry(response)) {
            response = self.post(&context, request).await;
        }
        let response = match response {
            Ok(response) => response,
            Err(outcome) => return outcome,
        };
        let outcome = quotes::outcome(&*self.api, &context, &response);
        if outcome.cause == Some(HealthCause::CREDENTIALS_REFUSED)
            && self.api.refuses_key_or_domain(&response)
            && !Box::pin(self.is_key_refused(request.deadline)).await
        {
            let detail = outcome.overall_verdict().map(|verdict| verdict.detail.clone()).unwrap_or_default();
            let classification = Classification::sender_not_verified().with_text(None, detail);
            return classify::outcome(&context, &response, Some(classification));
        }
        if outcome.signal == ProviderSignal::Misconfigured {
            self.api.forget_credentials();
        }
        outcome
    }

    /// Sends one request. If there is no response, the error is the outcome of the attempt.
    async fn post(&self, context: &RequestContext<'_>, request: &SendRequest) -> Result<ApiResponse, Outcome> {
        let recipients = &request.recipients;
        let http_request = self.prepare(context, request).map_err(|unsupported| unsupported.outcome(recipients))?;
        let timeout_end = Instant::now() + self.client.timeout;
        let end = timeout_end.min(request.progress.extend(request.deadline));
        let timeout_failure = if end < timeout_end { RequestFailure::Deadline } else { RequestFailure::Timeout };
        if end <= Instant::now() {
            return Err(timeout_failure.outcome(recipients, BodyProgress::Incomplete));
        }
        let authorized_by =
            request.failover_timeouts.before_content.map_or(end, |timeout| end.min(Instant::now() + timeout));
        let mut http_request = match timeout_at(authorized_by, self.api.authorize(http_request)).await {
            Ok(authorized) => authorized.map_err(|reason| reason.outcome(recipients))?,
            Err(_) if authorized_by < end => {
                return Err(CredentialError::failing("no token in time").outcome(recipients));
            }
            Err(_) => return Err(timeout_failure.outcome(recipients, BodyProgress::Incomplete)),
        };
        let body_end = http_request.body.report_to(&request.progress);
        let timeout = timeout_end.saturating_duration_since(Instant::now());
        let url = &http_request.url;
        telemetry::record_server(url.host_str().unwrap_or_default(), url.port_or_known_default().unwrap_or_default());
        let response = self.client.upload(http_request, timeout, request.deadline, &request.progress).await;
        if let Ok(response) = &response {
            telemetry::record_http_status(response.status);
            // After a whole upload, these statuses would leave it open whether the email was sent.
            if (matches!(response.status, 408 | 500..=502 | 504..) || classify::may_be_passed_on(response))
                && body_end.withhold() == BodyProgress::Incomplete
            {
                let detail = format!("HTTP {} before the end of the upload", response.status);
                let failure = RequestFailure::Broken { code: "connection_lost", detail, cause: None };
                return Err(failure.outcome(recipients, BodyProgress::Incomplete));
            }
            // A server may accept a request before it has read all of it.
            body_end.release();
        }
        response.map_err(|failure| match failure {
            RequestFailure::Timeout => timeout_failure.outcome(recipients, body_end.withhold()),
            failure => failure.outcome(recipients, body_end.withhold()),
        })
    }

    fn prepare(&self, context: &RequestContext<'_>, request: &SendRequest) -> Result<Request, UnsupportedMessage> {
        let capabilities = &self.capabilities;
        let email = &request.message.email;
        if let Some(missing) = capabilities.missing(email, &request.recipients) {
            return Err(missing.into());
        }
        if fields::has_control_character_in_header_text(email) {
            return Err(UnsupportedMessage::new("encoding", "contains a control character in a text for a header"));
        }
        let http_request = self.api.request(context, request)?;
        match capabilities.max_bytes {
            Some(limit) if http_request.size > limit => Err(MissingCapability::Size(limit).into()),
            _ => Ok(http_request),
        }
    }
}

impl Provider for HttpApiProvider {
    fn name(&self) -> &ProviderName {
        &self.name
    }

    fn capabilities(&self) -> &Capabilities {
        &self.capabilities
    }

    fn send(&self, request: SendRequest) -> BoxFuture<'_, Outcome> {
        Box::pin(self.deliver(request))
    }

    fn check(&self) -> BoxFuture<'_, Check> {
        Box::pin(self.check_account())
    }

    /// A check that posts an empty email may count as an email.
    fn is_check_free(&self) -> bool {
        self.api.check_request().method == Method::GET
    }

    fn unsuppress(&self, address: &EmailAddress, lists: &ListSelection) -> Option<BoxFuture<'_, Removal>> {
        let own_domain = self.capabilities.sender.as_ref().map(EmailAddress::domain);
        let mut requests = self.api.removal_requests(address, own_domain.or(lists.sender_domain.as_deref()))?;
        if let Ok(requests) = &mut requests {
            requests.retain(|(holds, _)| lists.includes(self.name(), *holds));
            if requests.is_empty() {
                return None;
            }
        }
        Some(Box::pin(self.remove_from_lists(requests)))
    }
}

impl fmt::Debug for HttpApiProvider {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HttpApiProvider").field("name", &self.name).finish_non_exhaustive()
    }
}
