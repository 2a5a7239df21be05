//! Limits of the process: send slots, and how many messages the chains accept.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use postrider_email::message::Priority;
use postrider_monitoring::telemetry;
use tokio::{
    sync::{Notify, OwnedSemaphorePermit, Semaphore},
    time::Instant,
};

use postrider_chain::{Chain, ChainCapacity, ReadyChain};

/// The send slots: how many messages this process sends concurrently. Clones share them.
///
/// Copies (emails that are sent again) in `BULK` lanes may hold at most three quarters of the slots. A copy can exclude
/// a provider (`not_through`). It then does not count against that provider's capacity, so that capacity does not limit
/// how many copies are claimed. Without a limit of their own, such copies could fill all slots while they wait for a
/// slow backup provider.
#[derive(Clone)]
pub(crate) struct SendSlots {
    permits: Arc<Semaphore>,
    /// The limit for copies. Only a message's content shows whether it is a copy that excludes a provider. So every
    /// message claimed from a `BULK` lane takes a permit, and returns it early if it turns out to exclude none.
    copy_permits: Arc<Semaphore>,
    /// How many slots are in use by messages. This leaves out slots that are only reserved for a claim in progress.
    occupied: Arc<AtomicUsize>,
    freed: Arc<Notify>,
}

/// A send slot reserved for a claim that may find nothing. Dropping it notifies nobody.
pub(crate) struct UnassignedSlot(OwnedSemaphorePermit);

/// The send slot of one message. Dropping it wakes the claim loop.
pub(crate) struct SendSlot {
    permit: Option<OwnedSemaphorePermit>,
    copy_permit: Option<OwnedSemaphorePermit>,
    occupied: Arc<AtomicUsize>,
    freed: Arc<Notify>,
}

impl SendSlots {
    pub(crate) fn new(count: usize) -> Self {
        let occupied = Arc::<AtomicUsize>::default();
        let sends = occupied.clone();
        // Each process that sends comes here once, and so exports the counter from its start.
        Priority::ALL.into_iter().for_each(|priority| telemetry::count_unsent(priority, 0));
        telemetry::observe_send_slots(count, move || sends.load(Ordering::Relaxed));
        let copy_permits = Arc::new(Semaphore::new(count - count / 4));
        Self { permits: Arc::new(Semaphore::new(count)), copy_permits, occupied, freed: Arc::default() }
    }

    pub(crate) fn free(&self) -> usize {
        self.permits.available_permits()
    }

    /// How many messages may be claimed from `BULK` lanes. Each of them may be a copy.
    pub(crate) fn max_bulk(&self) -> usize {
        self.copy_permits.available_permits()
    }

    /// Reserves `count` slots, or as many as are free.
    pub(crate) fn take(&self, count: usize) -> Vec<UnassignedSlot> {
        let mut slots = Vec::new();
        while slots.len() < count
            && let Ok(permit) = self.permits.clone().try_acquire_owned()
        {
            slots.push(UnassignedSlot(permit));
        }
        slots
    }

    pub(crate) fn assign(&self, UnassignedSlot(permit): UnassignedSlot) -> SendSlot {
        self.occupied.fetch_add(1, Ordering::Relaxed);
        SendSlot { permit: Some(permit), copy_permit: None, occupied: self.occupied.clone(), freed: self.freed.clone() }
    }

    /// Assigns a slot to a claimed message whose content is not read yet.
    pub(crate) fn assign_claimed(&self, slot: UnassignedSlot, priority: Priority) -> SendSlot {
        let mut slot = self.assign(slot);
        if priority == Priority::Bulk {
            slot.copy_permit = self.copy_permits.clone().try_acquire_owned().ok();
        }
        slot
    }

    /// Wakes the claim loop because a provider has capacity again.
    pub(crate) fn notify(&self) {
        self.freed.notify_one();
    }

    /// Waits until a slot is freed or a provider has capacity. The slot or the capacity may be taken again before the
    /// caller runs.
    pub(crate) async fn freed(&self) {
        self.freed.notified().await;
    }
}

impl SendSlot {
    /// Stops counting the slot against the limit for copies. Wakes the claim loop if that limit was reached.
    pub(crate) fn release_copy_permit(&mut self) {
        let Some(permit) = self.copy_permit.take() else { return };
        let was_full = permit.semaphore().available_permits() == 0;
        drop(permit);
        if was_full {
            self.freed.notify_one();
        }
    }
}

impl Drop for SendSlot {
    fn drop(&mut self) {
        drop(self.copy_permit.take());
        self.occupied.fetch_sub(1, Ordering::Relaxed);
        drop(self.permit.take());
        self.freed.notify_one();
    }
}

/// How many messages each chain accepts.
pub(crate) struct ChainCapacities {
    /// The chains with an available provider.
    pub(crate) open: BTreeMap<String, ReadyChain>,
    /// When the first of the unavailable chains should be checked again.
    pub(crate) check_at: Option<Instant>,
}

impl ChainCapacities {
    pub(crate) fn new(chains: &BTreeMap<String, Chain>) -> Self {
        let mut capacities = Self { open: BTreeMap::new(), check_at: None };
        for (name, chain) in chains {
            match chain.readiness() {
                ChainCapacity::Ready(ready) => {
                    capacities.open.insert(name.clone(), ready);
                }
                ChainCapacity::UnavailableUntil(until) => {
                    capacities.check_at = Some(capacities.check_at.map_or(until, |earlier| earlier.min(until)));
                }
            }
        }
        capacities
    }

    /// Opens the full chains for their `HIGH` lanes, where another provider could take those messages.
    pub(crate) fn with_room_for_high(mut self, chains: &BTreeMap<String, Chain>) -> Self {
        for (name, ready) in self.open.iter_mut().filter(|(_, ready)| ready.free == 0) {
            ready.free = chains.get(name).map_or(0, Chain::room_for_high);
            ready.is_for_high_only = true;
        }
        self
    }

    /// How many more messages all chains accept now.
    pub(crate) fn free(&self) -> usize {
        self.open.values().map(|chain| chain.free).sum()
    }

    /// How many messages all chains accept when they are idle.
    pub(crate) fn total_when_idle(&self) -> usize {
        self.open.values().map(|chain| chain.capacity).sum()
    }
}
