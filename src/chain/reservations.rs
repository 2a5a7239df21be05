//! Counts the messages that were claimed for a provider and are not being sent yet.

use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering},
};

/// A counter of messages. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct Counter(Arc<AtomicUsize>);

/// Counts one message until it is dropped.
pub struct CapacityReservation(Counter);

impl Counter {
    pub(crate) fn add_one(&self) -> CapacityReservation {
        self.0.fetch_add(1, Ordering::Relaxed);
        CapacityReservation(self.clone())
    }

    pub(crate) fn get(&self) -> usize {
        self.0.load(Ordering::Relaxed)
    }
}

impl Drop for CapacityReservation {
    fn drop(&mut self) {
        self.0.0.fetch_sub(1, Ordering::Relaxed);
    }
}
