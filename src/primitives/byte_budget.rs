//! Limits the total number of bytes that concurrent tasks hold in memory. A reservation that does not fit fails
//! immediately, unless it is made in [`ByteBudget::wait_for`].

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use tokio::{
    sync::{Mutex, Notify},
    time::timeout,
};

/// A limit in bytes, and the sum of the reservations against it.
#[derive(Debug)]
pub struct ByteBudget {
    limit: usize,
    total: Arc<Total>,
    /// Tasks that wait for room do so in line, so that small reservations do not keep a large one waiting.
    line: Mutex<()>,
}

/// The sum of all reservations of a budget.
#[derive(Debug, Default)]
struct Total {
    bytes: AtomicUsize,
    released: Notify,
}

/// Bytes that are reserved from a budget. They are released on drop.
#[derive(Debug)]
pub struct ReservedBytes {
    total: Arc<Total>,
    limit: usize,
    bytes: AtomicUsize,
}

impl ByteBudget {
    pub fn new(limit: usize) -> Self {
        Self { limit, total: Arc::default(), line: Mutex::default() }
    }

    pub fn limit(&self) -> usize {
        self.limit
    }

    /// The sum of all reservations.
    pub fn reserved(&self) -> usize {
        self.total.bytes.load(Relaxed)
    }

    /// Starts a reservation of no bytes, which can grow.
    pub fn empty_reservation(&self) -> ReservedBytes {
        self.guard(0)
    }

    /// Reserves `bytes` if they fit, or if nothing else is reserved. This lets an item that is larger than the whole
    /// budget proceed, but only alone.
    pub fn try_reserve_allowing_oversized(&self, bytes: usize) -> Option<ReservedBytes> {
        let add = |total: usize| total.checked_add(bytes).filter(|sum| total == 0 || *sum <= self.limit);
        self.total.bytes.try_update(Relaxed, Relaxed, add).ok()?;
        Some(self.guard(bytes))
    }

    pub fn has_waiting_tasks(&self) -> bool {
        self.line.try_lock().is_err()
    }

    /// Waits in line, and then calls `reserve` after each release until it succeeds. Gives up after `max_wait`.
    pub async fn wait_for<T>(&self, max_wait: Duration, reserve: impl Fn() -> Option<T>) -> Option<T> {
        let in_line = async {
            let _turn = self.line.lock().await;
            self.wait_ahead_of_line(reserve).await
        };
        timeout(max_wait, in_line).await.ok()
    }

    /// Calls `reserve` after each release until it succeeds. This is for a task that holds bytes which those in line
    /// may be waiting for.
    pub async fn wait_ahead_of_line<T>(&self, reserve: impl Fn() -> Option<T>) -> T {
        loop {
            let released = self.total.released.notified();
            if let Some(reserved) = reserve() {
                return reserved;
            }
            released.await;
        }
    }

    fn guard(&self, bytes: usize) -> ReservedBytes {
        ReservedBytes { total: self.total.clone(), limit: self.limit, bytes: AtomicUsize::new(bytes) }
    }
}

impl ReservedBytes {
    pub fn bytes(&self) -> usize {
        self.bytes.load(Relaxed)
    }

    /// Adds `bytes` if they fit into the budget, and returns whether they did.
    #[must_use]
    pub fn try_grow(&self, bytes: usize) -> bool {
        self.try_grow_within(bytes, self.limit)
    }

    /// Like [`Self::try_grow`], with a lower `limit` for the sum of all reservations.
    #[must_use]
    pub fn try_grow_within(&self, bytes: usize, limit: usize) -> bool {
        let add = |total: usize| total.checked_add(bytes).filter(|sum| *sum <= limit);
        let fits = self.total.bytes.try_update(Relaxed, Relaxed, add).is_ok();
        if fits {
            self.bytes.fetch_add(bytes, Relaxed);
        }
        fits
    }
}

impl Drop for ReservedBytes {
    fn drop(&mut self) {
        self.total.bytes.fetch_sub(*self.bytes.get_mut(), Relaxed);
        self.total.released.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_oversized_reservation_succeeds_only_alone() {
        let budget = ByteBudget::new(10);
        let small = budget.empty_reservation();
        assert!(!small.try_grow(11));
        assert!(small.try_grow(1));
        assert!(budget.try_reserve_allowing_oversized(9).is_some());
        assert!(budget.try_reserve_allowing_oversized(10).is_none());
        drop(small);
        let oversized = budget.try_reserve_allowing_oversized(11).expect("nothing else is reserved");
        assert!(budget.try_reserve_allowing_oversized(1).is_none());
        drop(oversized);
        assert_eq!(budget.reserved(), 0);
    }
}
