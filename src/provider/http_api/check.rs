//! Checks an account at an HTTP API without an email: connection, TLS, and authenticated requests.

use std::time::Duration;

use base64::{Engine, prelude::BASE64_STANDARD};
use http::header::{HeaderMap, HeaderValue};
use postrider_email::{
    delivery::{Check, HealthCause, OutcomeClass, OutcomeScope, ProviderSignal, StepResult},
    message::RecipientIndex,
};
use postrider_net::outbound::{ApiResponse, CallProgress, Request, RequestFailure, body::BodyProgress};
use tokio::time::{Instant, timeout_at};

use super::{Api, FurtherRequestError, HttpApiProvider, RequestContext};
use crate::check::{CHECK_TIMEOUT, CheckFinding, reply_line, without_secrets};

/// The header by which a server can tell a check from other requests.
const CHECK_HEADER: &str = "postrider-check";

/// How long a refused email waits to learn whether the key is the reason, and a passed check for its further requests.
const FOLLOW_UP_TIMEOUT: Duration = Duration::from_secs(5);

impl HttpApiProvider {
    pub(super) async fn check_account(&self) -> Check {
        let deadline = Instant::now() + self.client.timeout.min(CHECK_TIMEOUT);
        let token = match self.renew_credentials(deadline).await {
            Ok(step) => step,
            Err(finding) => return finding.into_check("token", Vec::new()),
        };
        let mut request = match self.authorize_check(self.api.check_request(), deadline).await {
            Ok(request) => request,
            Err(finding) => return finding.into_check("token", Vec::new()),
        };

        let steps = token.into_iter().chain(self.steps(&request)).collect();
        let secrets = secrets_in(&request.headers);
        let body_end = request.body.report_to(&CallProgress::default());
        let connect_deadline = Instant::now() + self.check_client.connect_timeout;
        let (step, mut finding) = match self.check_client.exchange(request, deadline).await {
            Ok(response) => ("login", self.api.classify_check(&response, classify_response(&*self.api, &response))),
            // A timeout is reported at the step "login" if the connection must have been made. That is so if the
            // connect timeout has passed without causing an error, or if the body was sent.
            Err(RequestFailure::Timeout)
                if connect_deadline < deadline || body_end.withhold() == BodyProgress::Complete =>
            {
                ("login", classify_failure(RequestFailure::Timeout))
            }
            Err(failure) => self.diagnose_failure(failure, deadline).await,
        };

        if finding.result == StepResult::Passed {
            finding = self.api.complete_check(self.further_answers(deadline).await.as_deref(), finding);
        }
        if finding.signal == ProviderSignal::Misconfigured {
            self.api.forget_credentials();
        }
        finding.detail = without_secrets(&finding.detail, &secrets);
        // `cause`, the short reason for a failure, is written to the log. So it is dropped if it contains a secret.
        finding.cause = finding.cause.filter(|cause| without_secrets(cause.as_str(), &secrets) == cause.as_str());
        finding.into_check(step, steps)
    }

    async fn further_answers(&self, deadline: Instant) -> Result<Vec<serde_json::Value>, FurtherRequestError> {
        // A slow answer must not turn a passed check into a timeout.
        let deadline = deadline.min(Instant::now() + FOLLOW_UP_TIMEOUT);
        let mut answers = Vec::new();
        for request in self.api.further_check_requests() {
            let request = self.authorize_check(request, deadline).await.map_err(|_| FurtherRequestError::Unanswered)?;
            let response =
                self.check_client.exchange(request, deadline).await.map_err(|_| FurtherRequestError::Unanswered)?;
            if matches!(response.status, 429 | 500..) || response.is_incomplete() {
                return Err(FurtherRequestError::Unanswered);
            }
            answers.push(response.json().filter(|_| response.status == 200).ok_or(FurtherRequestError::Refused)?);
        }
        Ok(answers)
    }

    /// Whether the provider answers the request of a check with 401. No answer is no refusal.
    pub(super) async fn is_key_refused(&self, deadline: Instant) -> bool {
        let deadline = deadline.min(Instant::now() + FOLLOW_UP_TIMEOUT);
        let Ok(request) = self.authorize_check(self.api.check_request(), deadline).await else { return false };
        self.check_client.exchange(request, deadline).await.is_ok_and(|response| response.status == 401)
    }

    /// Renews temporary credentials, and returns the passed "token" step; `None` if the provider has no such step.
    async fn renew_credentials(&self, deadline: Instant) -> Result<Option<(&'static str, String)>, Box<CheckFinding>> {
        let Some(renewal) = self.api.renew_credentials() else { return Ok(None) };
        match timeout_at(deadline, renewal).await {
            Ok(Ok(())) => Ok(Some(("token", "issued".to_owned()))),
            Ok(Err(reason)) => Err(CheckFinding::without_credentials(&reason).into()),
            Err(_) => Err(classify_failure(RequestFailure::Timeout).into()),
        }
    }

    async fn authorize_check(&self, mut request: Request, deadline: Instant) -> Result<Request, Box<CheckFinding>> {
        request.headers.insert(CHECK_HEADER, HeaderValue::from_static("true"));
        match timeout_at(deadline, self.api.authorize(request)).await {
            Ok(Ok(request)) => Ok(request),
            Ok(Err(reason)) => Err(CheckFinding::without_credentials(&reason).into()),
            Err(_) => Err(classify_failure(RequestFailure::Timeout).into()),
        }
    }

    /// The connection and TLS steps of the check, each with the detail to show if it passes.
    fn steps(&self, request: &Request) -> Vec<(&'static str, String)> {
        let url = &request.url;
        let host = url.host_str().unwrap_or_default();
        let port = url.port_or_known_default().unwrap_or_default();
        let via = if self.check_client.has_proxy { " through the proxy" } else { "" };
        let mut steps = vec![("connection", format!("{host}:{port}{via}"))];
        if url.scheme() == "https" {
            steps.push(("TLS", "certificate verified".to_owned()));
        }
        steps
    }

    /// Returns the step at which a request failed, and the finding for that step.
    async fn diagnose_failure(&self, failure: RequestFailure, deadline: Instant) -> (&'static str, CheckFinding) {
        let step = match &failure {
            RequestFailure::BadCertificate { .. } | RequestFailure::Broken { code: "tls", .. } => "TLS",
            RequestFailure::Broken { code: "connection_lost", .. } => "login",
            _ => "connection",
        };
        if step == "login"
            && let Some(request) = self.api.liveness_request()
            && let Ok(request) = self.authorize_check(request, deadline).await
            && self.check_client.exchange(request, deadline).await.is_ok()
        {
            return (
                step,
                CheckFinding::inconclusive("the server runs, but closed the connection instead of answering"),
            );
        }
        (step, classify_failure(failure))
    }
}

/// Classifies the response to a check by the rules for the response to an email.
fn classify_response(api: &dyn Api, response: &ApiResponse) -> CheckFinding {
    let outcome = api.outcome(&RequestContext::for_check(), response);
    let (status, signal) = (response.status, outcome.signal);
    let Some((_, verdict)) = outcome.verdicts.first() else { return CheckFinding::inconclusive(status.to_string()) };
    let line = reply_line(verdict);
    let cause = outcome.health_cause().or_else(|| HealthCause::from_code(&status.to_string()));
    // Some APIs, such as Mandrill, answer a wrong key or an invalid request with 500.
    let is_refusal = verdict.scope == OutcomeScope::Account || verdict.class == OutcomeClass::Declined;
    match (status, verdict.class) {
        (500.., _) if !is_refusal => {
            CheckFinding::failed(format!("{line} (a server error, not a refused login)"), signal, cause)
        }
        (429, _) | (_, OutcomeClass::Throttled) => CheckFinding { signal, ..CheckFinding::inconclusive(line) },
        (_, OutcomeClass::Accepted) => CheckFinding::passed(line),
        (_, OutcomeClass::Misconfigured) => CheckFinding::failed(line, ProviderSignal::Misconfigured, cause),
        (_, OutcomeClass::QuotaUsedUp | OutcomeClass::Unavailable) => CheckFinding::failed(line, signal, cause),
        _ if response.is_incomplete() => CheckFinding::failed(line, signal, cause),
        // Other errors may be caused by the check request itself, so they say nothing about emails.
        _ => CheckFinding::inconclusive(line),
    }
}

fn classify_failure(failure: RequestFailure) -> CheckFinding {
    let outcome = failure.outcome(&[RecipientIndex(0)], BodyProgress::Incomplete);
    let detail = outcome.verdicts.first().map(|(_, verdict)| verdict.detail.clone()).unwrap_or_default();
    CheckFinding::failed(detail, outcome.signal, outcome.health_cause())
}

/// The credentials in the headers of a request, in each form in which a response may echo them.
pub(crate) fn secrets_in(headers: &HeaderMap) -> Vec<String> {
    let mut secrets = Vec::new();
    for value in headers.values().filter(|value| value.is_sensitive()) {
        let value = String::from_utf8_lossy(value.as_bytes());
        let secret = match value.split_once(' ') {
            Some(("Basic", encoded)) => {
                let login = BASE64_STANDARD.decode(encoded).unwrap_or_default();
                secrets.extend(String::from_utf8_lossy(&login).split_once(':').map(|(_, key)| key.to_owned()));
                encoded
            }
            Some(("Bearer", token)) => token,
            // Only the signature is secret. The rest names the region and the signed headers, which error texts quote.
            Some(("AWS4-HMAC-SHA256", fields)) => fields.rsplit('=').next().unwrap_or(fields),
            _ => &value,
        };
        secrets.push(secret.to_owned());
    }
    secrets
}
