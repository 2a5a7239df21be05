//! Creates a tracing span for each call. It records the method and the status, but no email content or addresses.
//!
//! Health checks and reflection get no span: they come every few seconds and are of no interest.

use std::{
    collections::BTreeSet,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
};

use bytes::Bytes;
use futures_util::future::Either;
use http::Request;
use http_body::Frame;
use postrider_monitoring::telemetry::{self, CallTimer};
use postrider_proto as proto;
use prost::Message as _;
use prost_types::FileDescriptorSet;
use tonic::{Code, Status, body::Body};
use tracing::{Instrument as _, Span};

use super::{
    auth::is_stream,
    middleware::{Answer, Inner, Middleware},
};
use crate::api::{connect::ConnectCall, errors::is_overloaded};

#[derive(Clone, Debug)]
pub(in crate::api) struct Traced {
    methods: Arc<BTreeSet<Arc<str>>>,
}

impl Traced {
    pub(in crate::api) fn new() -> Self {
        Self { methods: Arc::new(methods(proto::DESCRIPTORS)) }
    }
}

impl Middleware for Traced {
    fn handle<S: Inner>(&self, request: Request<Body>, inner: &mut S) -> Answer<S> {
        let method = request.uri().path().trim_start_matches('/');
        // An unknown path is arbitrary input, and must not become a span name.
        let Some(method) = self.methods.get(method) else { return Either::Left(inner.call(request)) };
        let system = if request.extensions().get::<ConnectCall>().is_some() { "connectrpc" } else { "grpc" };
        let span = telemetry::server_span(system, method, request.headers());
        let timer = CallTimer::begin(system, method);
        let is_stream = is_stream(request.uri().path());
        let answer = span.in_scope(|| inner.call(request)).instrument(span.clone());
        let span = CallSpan { span, status: None };
        Either::Right(Box::pin(async move {
            let response = answer.await?;
            // Errors have their code in the headers; without one, the call has succeeded, or its stream has begun.
            let status = Status::from_header_map(response.headers()).unwrap_or_else(|| Status::ok(""));
            if status.code() != Code::Ok {
                // An upload that the caller cancels reads like an invalid request. hyper notices the cancellation only
                // while this future is pending, and then drops it.
                tokio::task::yield_now().await;
            }
            timer.end(code_name(status.code()), is_server_error(&status));
            if is_stream && status.code() == Code::Ok {
                return Ok(response.map(|body| Body::new(TracedStream { body, span })));
            }
            span.end(status);
            Ok(response)
        }))
    }
}

/// Ends the span of a call when it is dropped. A call without a status was canceled.
struct CallSpan {
    span: Span,
    status: Option<Status>,
}

impl CallSpan {
    fn end(mut self, status: Status) {
        self.status = Some(status);
        drop(self);
    }
}

impl Drop for CallSpan {
    fn drop(&mut self) {
        // An exported span ends at the time when it was last left.
        let _entered = self.span.enter();
        let code = code_name(self.status.as_ref().map_or(Code::Cancelled, Status::code));
        self.span.record("rpc.status_code", code);
        if self.status.as_ref().is_some_and(is_server_error) {
            self.span.record("otel.status_code", "ERROR").record("error.type", code);
        }
    }
}

/// The response of a stream. It keeps the span open, and gives it the status in the trailers.
struct TracedStream {
    body: Body,
    span: CallSpan,
}

impl http_body::Body for TracedStream {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let Self { body, span: CallSpan { span, status } } = self.get_mut();
        let frame = ready!(span.in_scope(|| Pin::new(body).poll_frame(context)));
        if let Some(trailers) = frame.as_ref().and_then(|frame| frame.as_ref().ok()?.trailers_ref()) {
            *status = Status::from_header_map(trailers);
        }
        Poll::Ready(frame)
    }
}

/// Whether a call counts as a server error. OpenTelemetry's semantic conventions for gRPC count only faults of the
/// server. They exclude RESOURCE_EXHAUSTED, which often means that a client has reached its own limit. Postrider does
/// count RESOURCE_EXHAUSTED when the cause is that the server is overloaded.
pub(super) fn is_server_error(status: &Status) -> bool {
    match status.code() {
        Code::Unknown
        | Code::DeadlineExceeded
        | Code::Unimplemented
        | Code::Internal
        | Code::Unavailable
        | Code::DataLoss => true,
        Code::ResourceExhausted => is_overloaded(status),
        _ => false,
    }
}

fn code_name(code: Code) -> &'static str {
    match code {
        Code::Ok => "OK",
        Code::Cancelled => "CANCELLED",
        Code::Unknown => "UNKNOWN",
        Code::InvalidArgument => "INVALID_ARGUMENT",
        Code::DeadlineExceeded => "DEADLINE_EXCEEDED",
        Code::NotFound => "NOT_FOUND",
        Code::AlreadyExists => "ALREADY_EXISTS",
        Code::PermissionDenied => "PERMISSION_DENIED",
        Code::ResourceExhausted => "RESOURCE_EXHAUSTED",
        Code::FailedPrecondition => "FAILED_PRECONDITION",
        Code::Aborted => "ABORTED",
        Code::OutOfRange => "OUT_OF_RANGE",
        Code::Unimplemented => "UNIMPLEMENTED",
        Code::Internal => "INTERNAL",
        Code::Unavailable => "UNAVAILABLE",
        Code::DataLoss => "DATA_LOSS",
        Code::Unauthenticated => "UNAUTHENTICATED",
    }
}

/// Returns the full names of all methods in the descriptors, such as `postrider.v1.EmailService/SendEmail`.
pub(in crate::api) fn methods(descriptors: &[u8]) -> BTreeSet<Arc<str>> {
    let files = FileDescriptorSet::decode(descriptors).expect("the build script writes valid descriptors").file;
    let mut names = BTreeSet::new();
    for file in &files {
        for service in &file.service {
            for method in &service.method {
                names.insert(Arc::from(format!("{}.{}/{}", file.package(), service.name(), method.name())));
            }
        }
    }
    names
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use postrider_intake as intake;

    use super::*;
    use crate::api::errors::{self, IntoStatus as _};

    #[test]
    fn the_calls_of_the_contract_are_known() {
        let methods = methods(proto::DESCRIPTORS);
        assert!(methods.contains("postrider.v1.EmailService/SendEmail"));
        assert!(methods.contains("postrider.v1.OperatorService/SetLaneMode"));
        assert_eq!(methods.len(), 7 + 30);
    }

    #[test]
    fn only_faults_of_the_server_are_errors() {
        for code in (0..17).map(Code::from_i32) {
            let expected = matches!(
                code_name(code),
                "UNKNOWN" | "DEADLINE_EXCEEDED" | "UNIMPLEMENTED" | "INTERNAL" | "UNAVAILABLE" | "DATA_LOSS"
            );
            assert_eq!(is_server_error(&Status::new(code, "")), expected, "{code:?}");
        }
    }

    #[test]
    fn overload_is_a_server_error_and_a_clients_own_limit_is_not() {
        let second = Duration::from_secs(1);
        for (refusal, expected) in [
            (errors::memory_full(), true),
            (intake::Error::Overloaded { retry_after: second }.into_status(), true),
            (crate::clients::RateLimited { calls_per_second: 5, retry_after: second }.into(), false),
            (intake::Error::QuotaUsedUp { messages_per_day: 1000, retry_after: second }.into_status(), false),
            (errors::too_many_watchers(7), false),
        ] {
            // As the client receives it.
            let headers = refusal.into_http::<()>().into_parts().0.headers;
            let answered = Status::from_header_map(&headers).expect("a status");
            assert_eq!((answered.code(), is_server_error(&answered)), (Code::ResourceExhausted, expected));
        }
    }
}
