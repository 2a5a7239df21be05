//! Creates a tracing span for each call. It records the method and the status, but no email content or addresses.
//!
//! Health checks and reflection get no span: they come every few seconds and are of no interest.

use std::{
    collections::BTreeSet,
    sync::Arc,
    task::{Context, Poll},
};

use futures_util::future::BoxFuture;
use http::{Request, Response};
use prost::Message as _;
use prost_types::FileDescriptorSet;
use tonic::{Code, Status};
use tower::Service;
use tracing::{Instrument as _, Span};

use crate::{
    monitoring::telemetry::{self, CallTimer},
    proto,
    server::api::{connect::ConnectCall, errors::is_overloaded},
};

#[derive(Clone, Debug)]
pub(in crate::server::api) struct Traced<S> {
    inner: S,
    methods: Arc<BTreeSet<Arc<str>>>,
}

impl<S> Traced<S> {
    pub(in crate::server::api) fn new(inner: S) -> Self {
        Self { inner, methods: Arc::new(methods(proto::DESCRIPTORS)) }
    }
}

impl<S, B, C> Service<Request<B>> for Traced<S>
where
    S: Service<Request<B>, Response = Response<C>>,
    S::Future: Send + 'static,
{
    type Response = Response<C>;
    type Error = S::Error;
    type Future = BoxFuture<'static, Result<Response<C>, S::Error>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, request: Request<B>) -> Self::Future {
        let method = request.uri().path().trim_start_matches('/');
        // An unknown path is arbitrary input, and must not become a span name.
        let Some(method) = self.methods.get(method) else { return Box::pin(self.inner.call(request)) };
        let system = if request.extensions().get::<ConnectCall>().is_some() { "connectrpc" } else { "grpc" };
        let span = telemetry::server_span(system, method, request.headers());
        let timer = CallTimer::begin(system, method);
        let answer = span.in_scope(|| self.inner.call(request)).instrument(span.clone());
        Box::pin(async move {
            let response = answer.await?;
            record_status(&span, timer, &response);
            Ok(response)
        })
    }
}

/// Records the status of a call. Errors have their code in the headers; without one, the call has succeeded.
fn record_status<C>(span: &Span, timer: CallTimer, response: &Response<C>) {
    let status = Status::from_header_map(response.headers());
    let code = code_name(status.as_ref().map_or(Code::Ok, Status::code));
    let is_server_error = status.as_ref().is_some_and(is_server_error);
    span.record("rpc.response.status_code", code);
    if is_server_error {
        span.record("otel.status_code", "ERROR");
        span.record("error.type", code);
    }
    timer.end(code, is_server_error);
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
pub(in crate::server::api) fn methods(descriptors: &[u8]) -> BTreeSet<Arc<str>> {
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

    use super::*;
    use crate::{intake, server::api::errors};

    #[test]
    fn the_calls_of_the_contract_are_known() {
        let methods = methods(proto::DESCRIPTORS);
        assert!(methods.contains("postrider.v1.EmailService/SendEmail"));
        assert!(methods.contains("postrider.v1.OperatorService/SetLaneMode"));
        assert_eq!(methods.len(), 7 + 25);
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
            (intake::Error::Overloaded { retry_after: second }.into(), true),
            (crate::server::clients::RateLimited { calls_per_second: 5, retry_after: second }.into(), false),
            (intake::Error::QuotaUsedUp { messages_per_day: 1000, retry_after: second }.into(), false),
            (errors::too_many_watchers(7), false),
        ] {
            // As the client receives it.
            let headers = refusal.into_http::<()>().into_parts().0.headers;
            let answered = Status::from_header_map(&headers).expect("a status");
            assert_eq!((answered.code(), is_server_error(&answered)), (Code::ResourceExhausted, expected));
        }
    }
}
