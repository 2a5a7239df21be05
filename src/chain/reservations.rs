//! Counts the messages that were claimed for a provider and are not being sent yet.

use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering},
};

use postrider_email::message::Priority;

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

/// How many claimed messages are about to be offered, by priority. Clones share the counters.
#[derive(Clone, Default)]
pub(crate) struct Reservations {
    high: Counter,
    normal: Counter,
    bulk: Counter,
}

impl Reservations {
    pub(crate) fn for_priority(&self, priority: Priority) -> &Counter {
        match priority {
            Priority::High => &self.high,
            Priority::Normal => &self.normal,
            Priority::Bulk => &self.bulk,
        }
    }

    pub(crate) fn total(&self) -> usize {
        self.high.get() + self.below(Priority::High)
    }

    /// The number of reserved messages with a priority below `priority`.
    pub(crate) fn below(&self, priority: Priority) -> usize {
        match priority {
            Priority::High => self.normal.get() + self.bulk.get(),
            Priority::Normal => self.bulk.get(),
            Priority::Bulk => 0,
        }
    }
}
