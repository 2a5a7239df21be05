//! The memory that all requests of a process may take together, whichever way they come in.

use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering},
};

/// Requests up to this size may also use the last part of the budget, so that large ones do not block the many small
/// ones.
const SMALL_BYTES: usize = 64 * 1024;

/// One in this many bytes of the budget is reserved for small requests.
const KEPT_FOR_SMALL: usize = 8;

/// The limit of `server.max_inflight_bytes`. Clones share it.
#[derive(Clone, Debug)]
pub struct MemoryBudget {
    limit: usize,
    taken: Arc<AtomicUsize>,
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
        Self { limit, taken: Arc::default() }
    }

    /// An empty reservation.
    pub(crate) fn reserve(&self) -> ReservedMemory {
        ReservedMemory { budget: self.clone(), bytes: AtomicUsize::new(0) }
    }

    /// The budget without the part that is reserved for small requests.
    pub(crate) fn most_for_one(&self) -> usize {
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
        let limit = if is_small { self.budget.limit } else { self.budget.most_for_one() };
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

#[cfg(test)]
mod tests {
    use super::*;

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
