//! The memory that all requests and answers of a process may take together, on whichever port.

use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering},
};

use tokio::sync::Semaphore;

use super::AnswerMemory;

/// Requests up to this size may also use the last part of the budget, so that large ones do not block the many small
/// ones.
const SMALL_BYTES: usize = 64 * 1024;

/// One in this many bytes of the budget is reserved for small requests.
const KEPT_FOR_SMALL: usize = 8;

/// The bytes of one permit for content. A semaphore gives out at most `u32::MAX` permits in one call.
const PERMIT_BYTES: usize = 1024;

/// The limit of `server.max_inflight_bytes`. Clones share it.
#[derive(Clone, Debug)]
pub struct MemoryBudget {
    limit: usize,
    taken: Arc<AtomicUsize>,
    /// Limits the part that stored content takes, so that operators who read emails leave room for those who send.
    content: Arc<Semaphore>,
}

/// What one request has reserved of the budget, until dropped.
#[derive(Debug)]
pub(crate) struct ReservedMemory {
    budget: MemoryBudget,
    bytes: AtomicUsize,
}

/// Other requests take the memory that this one needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct MemoryFull;

impl MemoryBudget {
    /// A budget of that many bytes.
    pub fn new(limit: usize) -> Self {
        Self { limit, taken: Arc::default(), content: Arc::new(Semaphore::new(permits(limit / 2) as usize)) }
    }

    /// An empty reservation.
    pub(crate) fn reserve(&self) -> ReservedMemory {
        ReservedMemory { budget: self.clone(), bytes: AtomicUsize::new(0) }
    }

    /// Reserves memory for an answer that is built already; `None` if it is too small to count.
    pub(crate) fn reserve_answer(&self, bytes: usize) -> Result<Option<AnswerMemory>, MemoryFull> {
        if bytes <= SMALL_BYTES {
            return Ok(None);
        }
        let memory = self.reserve();
        memory.take(bytes.min(self.limit / 2))?;
        Ok(Some(AnswerMemory::new(memory, None)))
    }

    /// Reserves memory for stored content, before it is read. Such reservations take half of the budget at most, and
    /// wait for each other in order; a larger one goes alone. Fails if other requests and answers leave no room.
    pub(crate) async fn reserve_content(&self, bytes: usize) -> Result<AnswerMemory, MemoryFull> {
        let bytes = bytes.min(self.limit / 2);
        // The semaphore is never closed.
        let turn = self.content.clone().acquire_many_owned(permits(bytes)).await.ok();
        let memory = self.reserve();
        memory.take(bytes)?;
        Ok(AnswerMemory::new(memory, turn))
    }

    /// The budget without the part that is reserved for small requests.
    pub(crate) fn max_for_one(&self) -> usize {
        self.limit - self.limit / KEPT_FOR_SMALL
    }
}

impl ReservedMemory {
    /// The budget that it is a part of.
    pub(crate) fn budget(&self) -> &MemoryBudget {
        &self.budget
    }

    /// How many bytes are reserved.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes.load(Ordering::Relaxed)
    }

    /// Reserves that many bytes more.
    pub(crate) fn take(&self, bytes: usize) -> Result<(), MemoryFull> {
        let is_small = self.bytes() + bytes <= SMALL_BYTES;
        let limit = if is_small { self.budget.limit } else { self.budget.max_for_one() };
        let with_these = |taken: usize| taken.checked_add(bytes).filter(|sum| *sum <= limit);
        self.budget.taken.fetch_update(Ordering::Relaxed, Ordering::Relaxed, with_these).map_err(|_| MemoryFull)?;
        self.bytes.fetch_add(bytes, Ordering::Relaxed);
        Ok(())
    }

    /// Reserves what is missing to that many bytes in all.
    pub(crate) fn grow_to(&self, bytes: usize) -> Result<(), MemoryFull> {
        self.take(bytes.saturating_sub(self.bytes()))
    }
}

impl Drop for ReservedMemory {
    fn drop(&mut self) {
        self.budget.taken.fetch_sub(*self.bytes.get_mut(), Ordering::Relaxed);
    }
}

fn permits(bytes: usize) -> u32 {
    u32::try_from(bytes.div_ceil(PERMIT_BYTES)).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn content_waits_for_other_content_and_leaves_half_of_the_budget() {
        let budget = MemoryBudget::new(80 * SMALL_BYTES);
        let oversized = budget.reserve_content(usize::MAX).await.expect("it goes alone");
        assert!(budget.reserve_content(1).now_or_never().is_none());
        let request = budget.reserve();
        request.take(30 * SMALL_BYTES).expect("there is room");
        budget.reserve_answer(SMALL_BYTES + 1).expect_err("the rest is for small ones");
        assert!(budget.reserve_answer(SMALL_BYTES).expect("it is small").is_none());
        drop(oversized);
        request.take(30 * SMALL_BYTES).expect("there is room again");
        budget.reserve_content(11 * SMALL_BYTES).await.expect_err("a request has the memory");
        budget.reserve_content(10 * SMALL_BYTES).await.expect("there is room");
    }

    #[test]
    fn large_requests_leave_room_for_small_ones() {
        let budget = MemoryBudget::new(8 * SMALL_BYTES);
        let (large, other, small) = (budget.reserve(), budget.reserve(), budget.reserve());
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
