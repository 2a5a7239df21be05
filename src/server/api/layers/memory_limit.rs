//! Limits the total memory of all requests. Bytes are reserved as frames arrive, and the reservation grows to the size
//! of the decoded message before it is decoded.
//!
//! tonic reads a whole request before it calls a service, so the limit has to wrap request bodies. A call's memory is
//! released when it ends. Only Postrider's own services count: health and reflection are open to unauthenticated
//! clients, who must not be able to exhaust the budget.

use std::{
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use http::{HeaderValue, Request, Response};
use http_body::Frame;
use tonic::{Status, body::Body, server::NamedService};
use tower::Service;

use super::wire_check::{self, MessageSchema, RequestSchemas};
use crate::{
    config::Reloadable,
    email::policy::ListLimits,
    intake::IntakeRules,
    net::{MemoryBudget, ReservedMemory},
    server::api::{
        context, errors,
        request_body::{Coding, Limits, one_frame, uncompressed_message},
    },
};

tokio::task_local! {
    /// The call whose request is being decoded.
    static CALL: Call;
}

/// Answers RESOURCE_EXHAUSTED to calls whose requests exceed the budget.
#[derive(Clone, Debug)]
pub(in crate::server::api) struct MemoryLimit {
    budget: MemoryBudget,
    max_request_bytes: usize,
    schemas: Arc<RequestSchemas>,
    /// Holds each client's policy, which limits the length of an email's repeated fields, such as its recipients.
    rules: Reloadable<IntakeRules>,
}

impl MemoryLimit {
    /// `budget` applies to all requests together, `max_request_bytes` to each compressed request, before and
    /// after it is decompressed.
    pub(in crate::server::api) fn new(
        budget: MemoryBudget,
        max_request_bytes: usize,
        schemas: RequestSchemas,
        rules: Reloadable<IntakeRules>,
    ) -> Self {
        Self { budget, max_request_bytes, schemas: Arc::new(schemas), rules }
    }

    /// Wraps a service, so that its requests count against the budget.
    pub(in crate::server::api) fn around<S>(&self, inner: S) -> MemoryLimited<S> {
        MemoryLimited { inner, limit: self.clone() }
    }
}

#[derive(Clone, Debug)]
pub(in crate::server::api) struct MemoryLimited<S> {
    inner: S,
    limit: MemoryLimit,
}

impl<S: NamedService> NamedService for MemoryLimited<S> {
    const NAME: &'static str = S::NAME;
}

impl<S, A> Service<Request<Body>> for MemoryLimited<S>
where
    S: Service<Request<Body>, Response = Response<A>>,
    S::Future: Send + 'static,
{
    type Response = Response<A>;
    type Error = S::Error;
    type Future = BoxFuture<'static, Result<Response<A>, S::Error>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let MemoryLimit { budget, max_request_bytes, schemas, rules } = &self.limit;
        let policies = &rules.get().policies;
        let reservation = Arc::new(budget.reserve());
        // The service refuses an invalid client name later.
        let policy = match context::client_id(request.headers()) {
            Ok(client) => policies.for_client(&client),
            Err(_) => policies.general(),
        };
        let call = Call {
            reservation: reservation.clone(),
            schema: schemas.for_call(request.uri().path()),
            limits: policy.list_limits(),
        };
        // tonic refuses other codings before it reads the body.
        let coding = match request.headers().get("grpc-encoding").map(HeaderValue::as_bytes) {
            Some(b"gzip") => Some(Coding::Gzip),
            Some(b"zstd") => Some(Coding::Zstd),
            _ => None,
        };
        let request = request.map(|body| match coding {
            Some(coding) => {
                let limits = Limits { max_bytes: *max_request_bytes, memory: Some(reservation) };
                one_frame(uncompressed_message(body, coding, limits))
            }
            None => Body::new(CountedBody { body, reservation }),
        });
        Box::pin(CALL.scope(call, self.inner.call(request)))
    }
}

/// A call whose request is not decoded yet.
struct Call {
    reservation: Arc<ReservedMemory>,
    /// The request's protobuf schema, if it has repeated fields.
    schema: Option<Arc<MessageSchema>>,
    limits: ListLimits,
}

impl Call {
    fn reserve(&self, request: &[u8]) -> Result<(), Status> {
        let needed = match &self.schema {
            Some(schema) => wire_check::decoded_size(request, schema, &self.limits)?,
            None => request.len(),
        };
        // The encoded request may be within the limit for one request, while its decoded repeated fields exceed that
        // limit. A retry cannot help then, so return an error that callers do not retry.
        let max = self.reservation.budget().max_per_request();
        if request.len() <= max && needed > max {
            return Err(errors::request_needs_too_much_memory(max));
        }
        self.reservation.grow_to(needed).map_err(|_| errors::memory_full())
    }
}

/// Reserves the memory that the current call's request will take once it is decoded. Before this, only its encoded
/// size was reserved.
pub(in crate::server::api) fn reserve_for_request(request: &[u8]) -> Result<(), Status> {
    // Without a current call, the codec is decoding a response in a client, and nothing is reserved.
    CALL.try_with(|call| call.reserve(request)).unwrap_or(Ok(()))
}

/// Reserves memory for a request body as it arrives. If the budget is exceeded, the body fails with RESOURCE_EXHAUSTED.
struct CountedBody {
    body: Body,
    reservation: Arc<ReservedMemory>,
}

impl http_body::Body for CountedBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let frame = ready!(Pin::new(&mut self.body).poll_frame(context));
        if let Some(Ok(frame)) = &frame
            && let Some(data) = frame.data_ref()
        {
            self.reservation.grow_by(data.len()).map_err(|_| errors::memory_full())?;
        }
        Poll::Ready(frame)
    }
}
