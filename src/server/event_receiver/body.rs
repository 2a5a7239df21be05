//! Reads request bodies, with a size limit for each body and one memory budget for all of them.
//!
//! Anybody can begin a large body and leave it unfinished. So if the budget is full, the oldest unfinished body makes
//! room. A provider finishes its own quickly.

use std::{future::poll_fn, pin::Pin, sync::Arc, time::Duration};

use axum::body::Body;
use http_body::Body as _;
use postrider_net::{UnauthenticatedConnection, UnauthenticatedConnections};
use postrider_primitives::byte_budget::{ByteBudget, ReservedBytes};
use postrider_provider::events::EventRefusal;

const MAX_BODY_BYTES: usize = 4 * 1024 * 1024;

/// The first bytes of each body do not count against the budget, so that large bodies cannot lock out small requests.
const UNCOUNTED_BYTES: usize = 32 * 1024;

/// How long a body waits for the memory of one that it has evicted.
const EVICTION_TIME: Duration = Duration::from_millis(20);

pub(super) struct BodyBudget {
    bytes: ByteBudget,
    /// The unfinished bodies that count against the budget.
    unfinished: UnauthenticatedConnections,
}

/// A body. Its bytes count against the budget until it is dropped.
pub(super) struct BufferedBody {
    pub(super) bytes: Vec<u8>,
    reserved: ReservedBytes,
    /// Its entry among the unfinished bodies.
    entry: Option<Arc<UnauthenticatedConnection>>,
}

impl BodyBudget {
    pub(super) fn new(bytes: usize) -> Self {
        Self { bytes: ByteBudget::new(bytes), unfinished: UnauthenticatedConnections::default() }
    }

    /// Reads a whole body. Memory is reserved as bytes arrive, not in advance by `Content-Length`.
    pub(super) async fn read(&self, mut incoming: Body) -> Result<BufferedBody, EventRefusal> {
        let mut body = Some(self.empty_body());
        let mut length = 0;
        while incoming.size_hint().lower().saturating_add(length) <= MAX_BODY_BYTES as u64 {
            let evicted = body.as_ref().and_then(|body| body.entry.as_ref()).map(|entry| entry.evicted.clone());
            let next = poll_fn(|context| Pin::new(&mut incoming).poll_frame(context));
            // A body without room is still drained, or the provider might not see the status that asks for a retry.
            let Some(frame) = evicted.unwrap_or_default().run_until_cancelled(next).await else {
                body = None;
                continue;
            };
            let Some(frame) = frame else {
                let body = body.ok_or(EventRefusal::Unavailable("too many concurrent large requests"))?;
                return Ok(BufferedBody { entry: None, ..body });
            };
            let frame = frame.map_err(|_| EventRefusal::Malformed("body: incomplete".to_owned()))?;
            let data = frame.into_data().unwrap_or_default();
            length += data.len() as u64;
            if let Some(so_far) = body {
                body = self.append(so_far, &data).await;
            }
        }
        Err(EventRefusal::TooLarge(MAX_BODY_BYTES))
    }

    fn empty_body(&self) -> BufferedBody {
        BufferedBody { bytes: Vec::new(), reserved: self.bytes.empty_reservation(), entry: None }
    }

    /// Returns `None`, and so releases the body, if no older one can make room for `data`.
    async fn append(&self, mut body: BufferedBody, data: &[u8]) -> Option<BufferedBody> {
        let length = body.bytes.len() + data.len();
        let capacity = length.next_power_of_two();
        let growth = capacity.saturating_sub(body.bytes.capacity().max(UNCOUNTED_BYTES));
        if growth > 0 {
            let entry = body.entry.get_or_insert_with(|| self.unfinished.register());
            let grow = || body.reserved.try_grow(growth).then_some(());
            let mut grown = grow();
            while grown.is_none() && self.unfinished.evict_oldest() && !entry.evicted.is_cancelled() {
                grown = self.bytes.wait_for(EVICTION_TIME, grow).await;
            }
            grown?;
        }
        body.bytes.reserve_exact(capacity - body.bytes.len());
        body.bytes.extend_from_slice(data);
        Some(body)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn when_the_budget_is_used_up_only_small_bodies_are_read() {
        let budget = BodyBudget::new(3 * UNCOUNTED_BYTES);
        let body_of = async |length| budget.read(Body::from(vec![0; length])).await.ok();
        let large = body_of(2 * UNCOUNTED_BYTES + 1).await.expect("there is room");
        assert!(body_of(UNCOUNTED_BYTES + 1).await.is_none());
        assert!(body_of(UNCOUNTED_BYTES).await.is_some());
        drop(large);
        assert!(body_of(4 * UNCOUNTED_BYTES).await.is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn an_unfinished_body_makes_room_for_a_later_one() {
        use futures_util::{StreamExt as _, stream};

        let budget = BodyBudget::new(3 * UNCOUNTED_BYTES);
        let stalled = stream::iter([Ok::<_, std::io::Error>(vec![0; 4 * UNCOUNTED_BYTES])]).chain(stream::pending());
        tokio::select! {
            biased;
            _ = budget.read(Body::from_stream(stalled)) => panic!("it has no end"),
            later = budget.read(Body::from(vec![0; 4 * UNCOUNTED_BYTES])) => assert!(later.is_ok()),
        }
    }
}
