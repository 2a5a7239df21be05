//! The memory budget that all requests and responses of a process share, across all ports.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::primitives::byte_budget::{ByteBudget, ReservedBytes};

/// Requests up to this size count as small. They may also use a part of the budget that is set aside for them, so that
/// a few large requests cannot block them.
const SMALL_REQUEST_BYTES: usize = 64 * 1024;

/// This fraction of the budget (one eighth) is set aside for small requests.
const SMALL_RESERVE_DIVISOR: usize = 8;

/// How many bytes one permit of the `content` semaphore stands for. One call can acquire at most `u32::MAX` permits.
const PERMIT_BYTES: usize = 1024;

/// The memory budget of `server.max_inflight_bytes`. Clones share it.
#[derive(Clone, Debug)]
pub struct MemoryBudget(Arc<Limits>);

#[derive(Debug)]
struct Limits {
    total: ByteBudget,
    /// Limits the memory for reading stored emails to half of the budget, so that operators who read emails leave
    /// memory for clients that send.
    content: Arc<Semaphore>,
}

/// One request's share of the budget. It is released on drop.
#[derive(Debug)]
pub(crate) struct ReservedMemory {
    budget: MemoryBudget,
    reserved: ReservedBytes,
}

/// The budget has too little free memory for a reservation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct MemoryFull;

impl MemoryBudget {
    /// Creates a budget of `limit` bytes.
    pub fn new(limit: usize) -> Self {
        let content = Arc::new(Semaphore::new(permits_for_bytes(limit / 2) as usize));
        Self(Arc::new(Limits { total: ByteBudget::new(limit), content }))
    }

    /// Creates an empty reservation, which the caller can grow.
    pub(crate) fn reserve(&self) -> ReservedMemory {
        ReservedMemory { budget: self.clone(), reserved: self.0.total.empty_reservation() }
    }

    /// Reserves memory for a response that is already built. Returns `None` if it is too small to count.
    pub(crate) fn reserve_answer(&self, bytes: usize) -> Result<Option<AnswerMemory>, MemoryFull> {
        if bytes <= SMALL_REQUEST_BYTES {
            return Ok(None);
        }
        let memory = self.reserve();
        memory.grow_by(bytes.min(self.limit() / 2))?;
        Ok(Some(AnswerMemory::new(memory, None)))
    }

    /// Reserves memory for reading stored emails, before they are read. These reservations take at most half of the
    /// budget together, and wait for their turn in order. A larger reservation is capped at that half, so it runs
    /// alone. Fails if other requests and responses leave no room.
    pub(crate) async fn reserve_content(&self, bytes: usize) -> Result<AnswerMemory, MemoryFull> {
        let bytes = bytes.min(self.limit() / 2);
        // The semaphore is never closed.
        let permit = self.0.content.clone().acquire_many_owned(permits_for_bytes(bytes)).await.ok();
        let memory = self.reserve();
        memory.grow_by(bytes)?;
        Ok(AnswerMemory::new(memory, permit))
    }

    /// The most that one request may reserve: the budget without the part for small requests.
    pub(crate) fn max_per_request(&self) -> usize {
        self.limit() - self.limit() / SMALL_RESERVE_DIVISOR
    }

    fn limit(&self) -> usize {
        self.0.total.limit()
    }
}

impl ReservedMemory {
    pub(crate) fn budget(&self) -> &MemoryBudget {
        &self.budget
    }

    pub(crate) fn bytes(&self) -> usize {
        self.reserved.bytes()
    }

    /// Adds `bytes` to the reservation.
    pub(crate) fn grow_by(&self, bytes: usize) -> Result<(), MemoryFull> {
        let is_small = self.bytes() + bytes <= SMALL_REQUEST_BYTES;
        let limit = if is_small { self.budget.limit() } else { self.budget.max_per_request() };
        if self.reserved.try_grow_within(bytes, limit) { Ok(()) } else { Err(MemoryFull) }
    }

    /// Grows the reservation to a total of `bytes`. It never shrinks.
    pub(crate) fn grow_to(&self, bytes: usize) -> Result<(), MemoryFull> {
        self.grow_by(bytes.saturating_sub(self.bytes()))
    }
}

fn permits_for_bytes(bytes: usize) -> u32 {
    u32::try_from(bytes.div_ceil(PERMIT_BYTES)).unwrap_or(u32::MAX)
}

/// The memory reserved for a response, released when the last clone is dropped. It is passed as a response extension.
#[derive(Clone, Debug)]
pub(crate) struct AnswerMemory {
    _reservation: Arc<(ReservedMemory, Option<OwnedSemaphorePermit>)>,
}

impl AnswerMemory {
    fn new(memory: ReservedMemory, permit: Option<OwnedSemaphorePermit>) -> Self {
        Self { _reservation: Arc::new((memory, permit)) }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn content_waits_for_other_content_and_leaves_half_of_the_budget() {
        let budget = MemoryBudget::new(80 * SMALL_REQUEST_BYTES);
        let oversized = budget.reserve_content(usize::MAX).await.expect("it goes alone");
        assert!(budget.reserve_content(1).now_or_never().is_none());
        let request = budget.reserve();
        request.grow_by(30 * SMALL_REQUEST_BYTES).expect("there is room");
        budget.reserve_answer(SMALL_REQUEST_BYTES + 1).expect_err("the rest is for small ones");
        assert!(budget.reserve_answer(SMALL_REQUEST_BYTES).expect("it is small").is_none());
        drop(oversized);
        request.grow_by(30 * SMALL_REQUEST_BYTES).expect("there is room again");
        budget.reserve_content(11 * SMALL_REQUEST_BYTES).await.expect_err("a request has the memory");
        budget.reserve_content(10 * SMALL_REQUEST_BYTES).await.expect("there is room");
    }

    #[test]
    fn large_requests_leave_room_for_small_ones() {
        let budget = MemoryBudget::new(8 * SMALL_REQUEST_BYTES);
        let (large, other, small) = (budget.reserve(), budget.reserve(), budget.reserve());
        large.grow_by(6 * SMALL_REQUEST_BYTES).expect("there is room");
        other.grow_by(SMALL_REQUEST_BYTES).expect("there is room");
        other.grow_by(1).expect_err("the rest is for small ones");
        small.grow_by(SMALL_REQUEST_BYTES).expect("there is room for it");
        small.grow_by(1).expect_err("all is taken");
        drop(large);
        other.grow_by(SMALL_REQUEST_BYTES).expect("there is room again");
        drop((other, small));
        assert_eq!(budget.0.total.reserved(), 0);
    }
}
