//! The HTTP client for one provider account. Also maps a request that got no response to the outcome of the attempt.
//!
//! The client follows no redirects and never retries. A message counts as not sent only if the connection has not taken
//! the last byte of the request body.

use std::{error::Error, future::pending, io, time::Duration};

use http::Extensions;
use hyper_util::{
    client::legacy::{
        self,
        connect::{CaptureConnection, HttpConnector, capture_connection, proxy::Tunnel},
    },
    rt::{TokioExecutor, TokioTimer},
};
use postrider_config::Pem;
use postrider_email::{
    delivery::{HealthCause, Outcome, OutcomeClass, OutcomeScope, ProviderSignal, Verdict},
    message::RecipientIndex,
};
use postrider_monitoring::telemetry;
use reqwest::{
    Body,
    header::{ACCEPT, ACCEPT_ENCODING, HeaderMap, HeaderName, HeaderValue, USER_AGENT},
    redirect, retry,
};
use rustls::AlertDescription;
use tokio::time::Instant;

use super::{
    ApiResponse, CallProgress, Request, SettingsError,
    body::{BodyProgress, RequestBody},
    connector::{ClientOptions, Connector, NameNotFound, PRODUCT},
    proxy::ProxyFailure,
    socket::CurrentCall,
    tls,
};

/// How long an idle connection is kept. Common servers close an idle connection after 5 seconds or more. We close it
/// first, so that a request seldom goes out on a connection that the server is just closing.
const IDLE_TIMEOUT: Duration = Duration::from_secs(4);

/// A client whose connections belong to one account.
pub struct Client {
    http: legacy::Client<Connector, RequestBody>,
    /// The configured timeout for a complete response.
    pub timeout: Duration,
    pub connect_timeout: Duration,
    pub has_proxy: bool,
}

impl Client {
    /// Reads the trusted certificates; opens no connection.
    pub fn new(options: &ClientOptions<'_>) -> Result<Self, SettingsError> {
        Self::build(options, usize::MAX)
    }

    /// A client that opens a connection for each request.
    pub fn without_pool(options: &ClientOptions<'_>) -> Result<Self, SettingsError> {
        Self::build(options, 0)
    }

    fn build(options: &ClientOptions<'_>, max_idle: usize) -> Result<Self, SettingsError> {
        let connector = Connector::new(options)?;
        let has_proxy = connector.has_proxy();
        let http = legacy::Client::builder(TokioExecutor::new())
            .pool_timer(TokioTimer::new())
            .pool_idle_timeout(IDLE_TIMEOUT)
            .pool_max_idle_per_host(max_idle)
            // The default of 400 KB would take most of an invoice immediately, and hide that it has not been sent.
            .http1_max_buf_size(64 * 1024)
            .build(connector);
        Ok(Self { http, timeout: options.timeout, connect_timeout: options.connect_timeout, has_proxy })
    }

    /// Sends a request and reads the response, giving up at `deadline`. An incomplete body is not an error.
    pub async fn exchange(&self, request: Request, deadline: Instant) -> Result<ApiResponse, RequestFailure> {
        let timeout = deadline.saturating_duration_since(Instant::now());
        self.upload(request, timeout, deadline, &CallProgress::with_fixed_deadline()).await
    }

    /// Like [`Self::exchange`], but gives up after `timeout` too. That time does not run while the upload advances.
    pub async fn upload(
        &self,
        request: Request,
        timeout: Duration,
        deadline: Instant,
        progress: &CallProgress,
    ) -> Result<ApiResponse, RequestFailure> {
        let start = Instant::now();
        let mut request = to_http(request)?;
        let connection = capture_connection(&mut request);
        let sent = async {
            tokio::select! {
                biased;
                response = self.http.request(request) => response,
                response = report_to(progress, connection) => response,
            }
        };
        match progress.wait(timeout, deadline, sent).await {
            Ok(Ok(response)) => {
                telemetry::record_provider_reply("http.response", response.status().as_u16());
                let end = progress.wait_end(start, timeout, deadline);
                let waited = start.elapsed().saturating_sub(progress.upload_time());
                Ok(ApiResponse { waited, ..ApiResponse::read(response.map(Body::wrap).into(), end).await })
            }
            Ok(Err(error)) => Err(RequestFailure::from_hyper(&error)),
            Err(_) => Err(RequestFailure::Timeout),
        }
    }
}

fn to_http(
    Request { method, url, mut headers, body, .. }: Request,
) -> Result<http::Request<RequestBody>, RequestFailure> {
    for (name, value) in default_headers() {
        headers.entry(name).or_insert(value);
    }
    let request = http::Request::builder().method(method).uri(url.as_str()).body(body);
    let mut request =
        request.map_err(|error| RequestFailure::Broken { code: "connect", detail: error.to_string(), cause: None })?;
    *request.headers_mut() = headers;
    Ok(request)
}

/// Has the socket of a request report its progress, once the request has a connection. Never completes.
async fn report_to<T>(progress: &CallProgress, mut connection: CaptureConnection) -> T {
    let mut extras = Extensions::new();
    if let Some(connected) = &*connection.wait_for_connection_metadata().await {
        connected.get_extras(&mut extras);
    }
    if let Some(call) = extras.get::<CurrentCall>() {
        call.set(progress);
    }
    pending().await
}

fn default_headers() -> [(HeaderName, HeaderValue); 3] {
    [
        (ACCEPT, HeaderValue::from_static("*/*")),
        // Ask for uncompressed responses. Without this header the server may use any encoding (RFC 9110, section
        // 12.5.3). We could then fail to read a refusal in the body, and take it for an acceptance.
        (ACCEPT_ENCODING, HeaderValue::from_static("identity")),
        (USER_AGENT, PRODUCT.clone()),
    ]
}

/// Returns a builder for a reqwest client that follows the same rules as [`Client`].
///
/// Ignores proxies in the environment: only the settings say where requests go.
pub fn http_client_builder(ca_file: Option<&Pem>) -> Result<reqwest::ClientBuilder, SettingsError> {
    Ok(reqwest::Client::builder()
        .tls_backend_preconfigured(tls::with_http1(tls::client_config(ca_file, None)?))
        .http1_only()
        .no_proxy()
        .redirect(redirect::Policy::none())
        .retry(retry::never())
        .default_headers(HeaderMap::from_iter(default_headers()))
        .pool_idle_timeout(IDLE_TIMEOUT)
        .tcp_nodelay(true))
}

/// The step at which a request failed.
#[derive(Clone, Copy)]
enum FailedStep {
    Resolve,
    Connect,
    ConnectInTime,
    Exchange,
}

/// Why a request got no response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RequestFailure {
    /// The connection failed or broke.
    Broken {
        /// The short error code for the verdict, such as `dns` or `tls`.
        code: &'static str,
        detail: String,
        cause: Option<HealthCause>,
    },
    /// The server could not prove that it is the provider, or has refused our client certificate.
    BadCertificate { detail: String, cause: HealthCause },
    /// The proxy opened no tunnel.
    Proxy(ProxyFailure),
    /// The timeout in the settings has expired.
    Timeout,
    /// The dispatcher's deadline passed before the configured timeout expired.
    Deadline,
}

impl RequestFailure {
    pub fn from_reqwest(error: &reqwest::Error) -> Self {
        let step = if error.is_dns() {
            FailedStep::Resolve
        } else if !error.is_connect() {
            FailedStep::Exchange
        } else if error.is_timeout() {
            FailedStep::ConnectInTime
        } else {
            FailedStep::Connect
        };
        Self::new(error, step)
    }

    fn from_hyper(error: &legacy::Error) -> Self {
        let mut io_errors = error_chain(error).filter_map(<dyn Error>::downcast_ref::<io::Error>);
        let step = if error_chain(error).any(<dyn Error>::is::<NameNotFound>) {
            FailedStep::Resolve
        } else if !error.is_connect() {
            FailedStep::Exchange
        } else if io_errors.any(|cause| cause.kind() == io::ErrorKind::TimedOut) {
            FailedStep::ConnectInTime
        } else {
            FailedStep::Connect
        };
        Self::new(error, step)
    }

    fn new(error: &(dyn Error + 'static), step: FailedStep) -> Self {
        if let Some(error) = error_chain(error).find_map(<dyn Error>::downcast_ref) {
            return Self::Proxy(proxy_failure(error));
        }
        if let Some(failure) = error_chain(error).find_map(bad_certificate) {
            return failure;
        }

        let no_tls = rustls::Error::InvalidMessage(rustls::InvalidMessage::InvalidContentType);
        if error_chain(error).any(|cause| cause.downcast_ref() == Some(&no_tls)) && matches!(step, FailedStep::Connect)
        {
            let detail = "the server answers without TLS".to_owned();
            return Self::Broken { code: "tls", detail, cause: Some(HealthCause::NO_TLS) };
        }

        if let Some(error) = error_chain(error).find_map(<dyn Error>::downcast_ref::<rustls::Error>)
            && let Some(cause) = tls::mismatch(error)
        {
            return Self::Broken { code: "tls", detail: tls::describe(error), cause: Some(cause) };
        }

        let (code, cause) = match step {
            FailedStep::Resolve => ("dns", Some(HealthCause::new("host name not found"))),
            FailedStep::Exchange => ("connection_lost", Some(HealthCause::new("connection lost"))),
            FailedStep::ConnectInTime => ("connect_timeout", Some(HealthCause::new("no connection in time"))),
            FailedStep::Connect if error_chain(error).any(|cause| cause.is::<rustls::Error>()) => {
                ("tls", Some(HealthCause::new("TLS handshake failed")))
            }
            FailedStep::Connect => ("connect", error_chain(error).filter_map(io_cause).last()),
        };
        // The outer errors contain the URL; the innermost has the reason.
        let mut io_errors = error_chain(error).filter_map(<dyn Error>::downcast_ref::<io::Error>);
        // rustls describes this with a link to its manual.
        let detail = if io_errors.any(|cause| cause.kind() == io::ErrorKind::UnexpectedEof) {
            "the server closed the connection".to_owned()
        } else {
            error_chain(error).last().map(ToString::to_string).unwrap_or_default()
        };
        Self::Broken { code, detail, cause }
    }

    /// Returns the signal and the `HealthCause` (a short reason that is safe to log), for a failed request that carried
    /// no message.
    pub fn signal(self) -> (ProviderSignal, Option<HealthCause>) {
        let outcome = self.outcome(&[], BodyProgress::Incomplete);
        (outcome.signal, outcome.cause)
    }

    /// Converts the failure to the outcome of an attempt. It is unknown if the server may have the whole body.
    pub fn outcome(self, recipients: &[RecipientIndex], progress: BodyProgress) -> Outcome {
        let failing = ProviderSignal::Failing { retry_after: None };
        let timed_out =
            ("timeout", "no answer in time".to_owned(), failing, Some(HealthCause::new("no answer in time")));
        let (code, detail, signal, cause) = match self {
            Self::BadCertificate { detail, cause } => {
                let verdict = Verdict::new(OutcomeClass::Misconfigured, OutcomeScope::Provider, "certificate", &detail);
                return Outcome::uniform(recipients, &verdict, ProviderSignal::Misconfigured).with_cause(cause);
            }
            Self::Proxy(failure) => {
                return Outcome::uniform(recipients, &failure.verdict(), failure.signal()).with_cause(failure.cause());
            }
            Self::Broken { code, detail, cause } => (code, detail, failing, cause),
            Self::Timeout => timed_out,
            Self::Deadline if progress == BodyProgress::Complete => timed_out,
            Self::Deadline => ("deadline", "the deadline has passed".to_owned(), ProviderSignal::Neutral, None),
        };
        let (class, scope) = match progress {
            BodyProgress::Incomplete => (OutcomeClass::Unavailable, OutcomeScope::Provider),
            BodyProgress::Complete => (OutcomeClass::OutcomeUnknown, OutcomeScope::Connection),
        };
        Outcome::uniform(recipients, &Verdict::new(class, scope, code, &detail), signal).with_cause(cause)
    }
}

/// An error and its causes, the innermost last. Includes errors inside an I/O error, which `source` skips.
fn error_chain<'a>(error: &'a (dyn Error + 'static)) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    std::iter::successors(Some(error), |&error| {
        let wrapped = error.downcast_ref::<io::Error>().and_then(io::Error::get_ref);
        wrapped.map(|wrapped| wrapped as &(dyn Error + 'static)).or_else(|| error.source())
    })
}

fn bad_certificate(error: &(dyn Error + 'static)) -> Option<RequestFailure> {
    let error = error.downcast_ref::<rustls::Error>()?;
    // `HandshakeFailure` has other causes too, and comes before the request in any case.
    if tls::refuses_our_certificate(error) && *error != rustls::Error::AlertReceived(AlertDescription::HandshakeFailure)
    {
        let cause = HealthCause::new("client certificate refused");
        return Some(RequestFailure::BadCertificate { detail: tls::OUR_CERTIFICATE_REFUSED.to_owned(), cause });
    }
    Some(RequestFailure::BadCertificate { detail: tls::describe(error), cause: tls::cause_of(error)? })
}

/// The error type of hyper's proxy tunnels, which cannot be imported by name.
type TunnelError = <Tunnel<HttpConnector> as tower::Service<http::Uri>>::Error;

fn proxy_failure(error: &TunnelError) -> ProxyFailure {
    let reason = error_chain(error).last().map(ToString::to_string).unwrap_or_default();
    match error {
        TunnelError::ProxyAuthRequired => ProxyFailure::CredentialsRefused,
        TunnelError::TunnelUnsuccessful => ProxyFailure::Refused(None),
        _ if error_chain(error).any(|cause| bad_certificate(cause).is_some()) => ProxyFailure::Untrusted(reason),
        _ => ProxyFailure::Unreachable(reason),
    }
}

/// The standard library's text for an I/O error, such as "connection refused".
fn io_cause(error: &(dyn Error + 'static)) -> Option<HealthCause> {
    let kind = error.downcast_ref::<io::Error>()?.kind();
    HealthCause::from_code(&kind.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_outcome_is_unknown_once_the_body_is_complete() {
        use BodyProgress::{Complete, Incomplete};
        let broken = RequestFailure::Broken { code: "connection_lost", detail: "reset".to_owned(), cause: None };
        let expired = HealthCause::CERTIFICATE_EXPIRED;
        let untrusted = RequestFailure::BadCertificate { detail: "expired".to_owned(), cause: expired };
        let failing = ProviderSignal::Failing { retry_after: None };
        let not_sent = (OutcomeClass::Unavailable, OutcomeScope::Provider);
        let unknown = (OutcomeClass::OutcomeUnknown, OutcomeScope::Connection);
        let misconfigured = (OutcomeClass::Misconfigured, OutcomeScope::Provider);
        let table = [
            (broken.clone(), Incomplete, not_sent, "connection_lost", failing),
            (broken, Complete, unknown, "connection_lost", failing),
            (RequestFailure::Timeout, Incomplete, not_sent, "timeout", failing),
            (RequestFailure::Timeout, Complete, unknown, "timeout", failing),
            (RequestFailure::Deadline, Incomplete, not_sent, "deadline", ProviderSignal::Neutral),
            (RequestFailure::Deadline, Complete, unknown, "timeout", failing),
            (untrusted, Incomplete, misconfigured, "certificate", ProviderSignal::Misconfigured),
        ];
        for (failure, progress, expected, code, signal) in table {
            let outcome = failure.clone().outcome(&[RecipientIndex(0), RecipientIndex(3)], progress);
            assert_eq!(outcome.verdicts.len(), 2);
            for (_, verdict) in &outcome.verdicts {
                let actual = ((verdict.class, verdict.scope), verdict.code.as_str());
                assert_eq!(actual, (expected, code), "{failure:?}, progress: {progress:?}");
            }
            assert_eq!(outcome.signal, signal, "{failure:?}, progress: {progress:?}");
        }
    }

    #[test]
    fn a_bad_certificate_is_found_behind_an_io_error() {
        let tls = rustls::Error::InvalidCertificate(rustls::CertificateError::Expired);
        let nested = io::Error::other(io::Error::new(io::ErrorKind::InvalidData, tls));
        let found = error_chain(&nested).find_map(bad_certificate).map(|failure| failure.signal());
        assert_eq!(found, Some((ProviderSignal::Misconfigured, Some(HealthCause::CERTIFICATE_EXPIRED))));

        let other = io::Error::new(io::ErrorKind::InvalidData, rustls::Error::HandshakeNotComplete);
        assert!(!error_chain(&other).any(|error| bad_certificate(error).is_some()));
    }
}
