//! Limits the memory that all requests take together. Bytes are reserved as frames arrive, and again for the decoded
//! message, before it is decoded.
//!
//! tonic reads a whole request before it calls a service, so the limit has to wrap request bodies. A call's memory is
//! released when it ends. Only Postrider's own services have the limit: others are open to unauthenticated clients, who
//! must not be able to use the budget up.

use std::{
    collections::VecDeque,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    task::{Context, Poll, ready},
};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use http::{Request, Response};
use http_body::Frame;
use tonic::{Status, body::Body, server::NamedService};
use tower::Service;

use super::wire_check::{self, Message, Requests};
use crate::{
    api::{context, errors},
    config::Reloadable,
    intake::IntakeRules,
    policy::ListLimits,
};

/// Requests up to this size may also use the last part of the budget, so that large ones do not block the many small
/// ones.
const SMALL_BYTES: usize = 64 * 1024;

/// One in this many bytes of the budget is reserved for small requests.
const KEPT_FOR_SMALL: usize = 8;

tokio::task_local! {
    /// The call whose request is being decoded.
    static CALL: Call;
}

/// Answers RESOURCE_EXHAUSTED to calls whose requests exceed the budget.
#[derive(Clone, Debug)]
pub(in crate::api) struct MemoryLimit {
    budget: Arc<Budget>,
    max_request_bytes: usize,
    requests: Arc<Requests>,
    rules: Reloadable<IntakeRules>,
}

#[derive(Debug)]
struct Budget {
    limit: usize,
    taken: AtomicUsize,
}

impl Budget {
    /// The budget without the part that is reserved for small requests.
    fn most_for_one(&self) -> usize {
        self.limit - self.limit / KEPT_FOR_SMALL
    }
}

impl MemoryLimit {
    /// `limit` applies to all requests together, `max_request_bytes` to each compressed request before it is
    /// decompressed.
    pub(in crate::api) fn new(
        limit: usize,
        max_request_bytes: usize,
        requests: Requests,
        rules: Reloadable<IntakeRules>,
    ) -> Self {
        let budget = Arc::new(Budget { limit, taken: AtomicUsize::new(0) });
        Self { budget, max_request_bytes, requests: Arc::new(requests), rules }
    }

    /// A service whose requests count.
    pub(in crate::api) fn around<S>(&self, inner: S) -> MemoryLimited<S> {
        MemoryLimited { inner, limit: self.clone() }
    }
}

#[derive(Clone, Debug)]
pub(in crate::api) struct MemoryLimited<S> {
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
        let MemoryLimit { budget, max_request_bytes, requests, rules } = &self.limit;
        let policies = &rules.get().policies;
        let share = Arc::new(ReservedMemory { budget: budget.clone(), bytes: AtomicUsize::new(0) });
        // The service refuses an invalid client name later.
        let policy =
            context::client_id(request.headers()).map_or_else(|_| policies.of_all(), |client| policies.of(&client));
        let call = Call {
            share: share.clone(),
            message: requests.of_call(request.uri().path()),
            limits: policy.list_limits(),
        };
        let is_compressed = request.headers().contains_key("grpc-encoding");
        let mut request = request.map(|body| Body::new(CountedBody { body, share }));
        if is_compressed {
            request = request.map(|body| Body::new(BufferedBody::new(body, *max_request_bytes)));
        }
        Box::pin(CALL.scope(call, self.inner.call(request)))
    }
}

/// What one call has reserved of the budget, until dropped.
#[derive(Debug)]
struct ReservedMemory {
    budget: Arc<Budget>,
    bytes: AtomicUsize,
}

/// A call whose request is not decoded yet.
struct Call {
    share: Arc<ReservedMemory>,
    /// The type of the request, if it has lists.
    message: Option<Arc<Message>>,
    limits: ListLimits,
}

/// Reserves what the request of the current call needs once it is decoded. Until then only its frames were counted,
/// which may have been compressed.
pub(in crate::api) fn take_for_request(request: &[u8]) -> Result<(), Status> {
    let take = |Call { share, message, limits }: &Call| {
        let needed = match message {
            Some(message) => wire_check::memory(request, message, limits)?,
            None => request.len(),
        };
        // With such long lists the request never fits, so the caller must not retry it.
        let most = share.budget.most_for_one();
        if request.len() <= most && needed > most {
            return Err(errors::request_takes_too_much(most));
        }
        share.take(needed.saturating_sub(share.bytes.load(Ordering::Relaxed)))
    };
    // Outside of a call, a client decodes a response.
    CALL.try_with(take).unwrap_or(Ok(()))
}

impl ReservedMemory {
    fn take(&self, bytes: usize) -> Result<(), Status> {
        let Budget { limit, taken } = &*self.budget;
        let is_small = self.bytes.load(Ordering::Relaxed) + bytes <= SMALL_BYTES;
        let limit = if is_small { *limit } else { self.budget.most_for_one() };
        let with_these = |taken: usize| taken.checked_add(bytes).filter(|sum| *sum <= limit);
        taken
            .fetch_update(Ordering::Relaxed, Ordering::Relaxed, with_these)
            .map_err(|_| errors::requests_too_large_together())?;
        self.bytes.fetch_add(bytes, Ordering::Relaxed);
        Ok(())
    }
}

impl Drop for ReservedMemory {
    fn drop(&mut self) {
        self.budget.taken.fetch_sub(*self.bytes.get_mut(), Ordering::Relaxed);
    }
}

/// Counts a request body as it arrives. Beyond the budget, the body ends with the error that answers the call.
struct CountedBody {
    body: Body,
    share: Arc<ReservedMemory>,
}

impl http_body::Body for CountedBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let frame = ready!(Pin::new(&mut self.body).poll_frame(context));
        if let Some(Ok(frame)) = &frame
            && let Some(data) = frame.data_ref()
        {
            self.share.take(data.len())?;
        }
        Poll::Ready(frame)
    }
}

/// Passes a compressed request on only when it is complete.
///
/// tonic decompresses a message as soon as its last byte has arrived, and then waits for the end of the body. A client
/// that never ends the body could make the server hold the decompressed message, a thousand times the size, until the
/// deadline, and do so with each call of a connection.
pub(in crate::api) struct BufferedBody {
    body: Body,
    frames: VecDeque<Frame<Bytes>>,
    has_ended: bool,
    /// How many more bytes are accepted.
    room: usize,
    limit: usize,
}

impl BufferedBody {
    /// Accepts at most `limit` bytes.
    pub(in crate::api) fn new(body: Body, limit: usize) -> Self {
        Self { body, frames: VecDeque::new(), has_ended: false, room: limit, limit }
    }
}

impl http_body::Body for BufferedBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let this = &mut *self;
        while !this.has_ended {
            let Some(frame) = ready!(Pin::new(&mut this.body).poll_frame(context)).transpose()? else {
                this.has_ended = true;
                break;
            };
            let bytes = frame.data_ref().map_or(0, Bytes::len);
            this.room = this.room.checked_sub(bytes).ok_or_else(|| errors::request_too_large(this.limit))?;
            this.frames.push_back(frame);
        }
        Poll::Ready(this.frames.pop_front().map(Ok))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn share(budget: &Arc<Budget>) -> ReservedMemory {
        ReservedMemory { budget: budget.clone(), bytes: AtomicUsize::new(0) }
    }

    #[test]
    fn large_requests_leave_room_for_small_ones() {
        let budget = Arc::new(Budget { limit: 8 * SMALL_BYTES, taken: AtomicUsize::new(0) });
        let (large, other, small) = (share(&budget), share(&budget), share(&budget));
        large.take(6 * SMALL_BYTES).expect("there is room");
        other.take(SMALL_BYTES).expect("there is room");
        other.take(1).expect_err("the rest is for small ones");
        small.take(SMALL_BYTES).expect("there is room for it");
        small.take(1).expect_err("all is taken");
        drop(large);
        other.take(SMALL_BYTES).expect("there is room again");
        drop((other, small));
        assert_eq!(budget.taken.load(Ordering::Relaxed), 0);
    }
}
