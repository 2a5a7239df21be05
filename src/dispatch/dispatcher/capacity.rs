//! Limits of the process: memory for message content, send slots, and how many messages the chains accept.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use tokio::{
    sync::{Notify, OwnedSemaphorePermit, Semaphore},
    time::Instant,
};

use crate::{
    config::Reloadable,
    dispatch::chain::{Chain, ChainCapacity, ReadyChain},
    email::message::Priority,
    monitoring::telemetry,
};

/// The bytes per semaphore permit. Permits are acquired as a `u32`, which is too small to count single bytes.
const UNIT_BYTES: u64 = 1024;

/// The memory of a message besides its content: data structures and a task.
const OVERHEAD_BYTES: u64 = 4096;

/// Limits the memory for message content. Clones share the limit.
///
/// If there are several chains, each may use at most three quarters of the memory, so that a provider that stops
/// answering leaves some for the other chains.
#[derive(Clone)]
pub(super) struct ContentMemory {
    units: Arc<Semaphore>,
    total_units: u32,
    chains: Reloadable<ChainLimits>,
}

#[derive(Default)]
struct ChainLimits {
    by_name: BTreeMap<String, Arc<Semaphore>>,
    per_chain: u32,
}

/// Memory reserved for one message until this is dropped: one permit of its chain's limit, and one of the total limit.
pub(super) type ContentMemoryPermit = [OwnedSemaphorePermit; 2];

impl ContentMemory {
    pub(super) fn new(bytes: u64, chains: Vec<String>) -> Self {
        let total_units = u32::try_from(bytes.div_ceil(UNIT_BYTES).max(1)).unwrap_or(u32::MAX);
        let total_units = total_units.min(u32::try_from(Semaphore::MAX_PERMITS).unwrap_or(u32::MAX));
        let memory =
            Self { units: Arc::new(Semaphore::new(total_units as usize)), total_units, chains: Reloadable::default() };
        memory.set_chains(chains);
        memory
    }

    /// Gives each of these chains its limit. The total limit and its reservations do not change.
    pub(super) fn set_chains(&self, chains: Vec<String>) {
        let per_chain = if chains.len() > 1 { self.total_units - self.total_units / 4 } else { self.total_units };
        let previous = self.chains.get();

        let mut by_name = BTreeMap::new();
        for chain in chains {
            let semaphore = match previous.by_name.get(&chain) {
                Some(semaphore) if previous.per_chain == per_chain => semaphore.clone(),
                _ => Arc::new(Semaphore::new(per_chain as usize)),
            };
            by_name.insert(chain, semaphore);
        }
        self.chains.set(ChainLimits { by_name, per_chain });
    }

    /// Waits until there is enough memory to send a message whose stored content has `size_bytes`, and reserves it. A
    /// message larger than the limit gets all of it, so it is sent alone. `None` for an unknown chain.
    pub(super) async fn take(&self, chain: &str, size_bytes: u64) -> Option<ContentMemoryPermit> {
        let units = self.units_for(size_bytes);
        let chains = self.chains.get();
        let chain_limit = chains.by_name.get(chain)?.clone();

        // The semaphores are never closed.
        let chain_permit = chain_limit.acquire_many_owned(units.min(chains.per_chain)).await.ok()?;
        let total_permit = self.units.clone().acquire_many_owned(units).await.ok()?;
        Some([chain_permit, total_permit])
    }

    /// Reserves the memory only if it is available and nobody is waiting for it.
    pub(super) fn try_take(&self, chain: &str, size_bytes: u64) -> Option<ContentMemoryPermit> {
        let units = self.units_for(size_bytes);
        let chains = self.chains.get();
        let chain_limit = chains.by_name.get(chain)?.clone();

        let chain_permit = chain_limit.try_acquire_many_owned(units.min(chains.per_chain)).ok()?;
        let total_permit = self.units.clone().try_acquire_many_owned(units).ok()?;
        Some([chain_permit, total_permit])
    }

    /// The memory that a send needs: the content, and its MIME form with attachments in base64 (RFC 2045, section 6.8:
    /// four bytes for three, plus line ends).
    fn units_for(&self, size_bytes: u64) -> u32 {
        // Base64 with a CRLF after every 76 characters takes just under 137 % of the size, so 138 % is enough.
        let mime_bytes = size_bytes / 100 * 138;
        let bytes = size_bytes.saturating_add(mime_bytes).saturating_add(OVERHEAD_BYTES);
        u32::try_from(bytes.div_ceil(UNIT_BYTES)).unwrap_or(u32::MAX).min(self.total_units)
    }
}

/// The send slots: how many messages this process sends concurrently. Clones share them.
///
/// Copies (emails that are sent again) in `BULK` lanes may hold at most three quarters of the slots. A copy can exclude
/// a provider (`not_through`). It then does not count against that provider's capacity, so that capacity does not limit
/// how many copies are claimed. Without a limit of their own, such copies could fill all slots while they wait for a
/// slow backup provider.
#[derive(Clone)]
pub(super) struct SendSlots {
    permits: Arc<Semaphore>,
    /// The limit for copies. Only a message's content shows whether it is a copy that excludes a provider. So every
    /// message claimed from a `BULK` lane takes a permit, and returns it early if it turns out to exclude none.
    copy_permits: Arc<Semaphore>,
    /// How many slots are in use by messages. This leaves out slots that are only reserved for a claim in progress.
    occupied: Arc<AtomicUsize>,
    freed: Arc<Notify>,
}

/// A send slot reserved for a claim that may find nothing. Dropping it notifies nobody.
pub(super) struct UnassignedSlot(OwnedSemaphorePermit);

/// The send slot of one message. Dropping it wakes the claim loop.
pub(super) struct SendSlot {
    permit: Option<OwnedSemaphorePermit>,
    copy_permit: Option<OwnedSemaphorePermit>,
    occupied: Arc<AtomicUsize>,
    freed: Arc<Notify>,
}

impl SendSlots {
    pub(super) fn new(count: usize) -> Self {
        let occupied = Arc::<AtomicUsize>::default();
        let sends = occupied.clone();
        telemetry::observe_send_slots(count, move || sends.load(Ordering::Relaxed));
        let copy_permits = Arc::new(Semaphore::new(count - count / 4));
        Self { permits: Arc::new(Semaphore::new(count)), copy_permits, occupied, freed: Arc::default() }
    }

    pub(super) fn free(&self) -> usize {
        self.permits.available_permits()
    }

    /// How many messages may be claimed from `BULK` lanes. Each of them may be a copy.
    pub(super) fn max_bulk(&self) -> usize {
        self.copy_permits.available_permits()
    }

    /// Reserves `count` slots, or as many as are free.
    pub(super) fn take(&self, count: usize) -> Vec<UnassignedSlot> {
        let mut slots = Vec::new();
        while slots.len() < count
            && let Ok(permit) = self.permits.clone().try_acquire_owned()
        {
            slots.push(UnassignedSlot(permit));
        }
        slots
    }

    pub(super) fn assign(&self, UnassignedSlot(permit): UnassignedSlot) -> SendSlot {
        self.occupied.fetch_add(1, Ordering::Relaxed);
        SendSlot { permit: Some(permit), copy_permit: None, occupied: self.occupied.clone(), freed: self.freed.clone() }
    }

    /// Assigns a slot to a claimed message whose content is not read yet.
    pub(super) fn assign_claimed(&self, slot: UnassignedSlot, priority: Priority) -> SendSlot {
        let mut slot = self.assign(slot);
        if priority == Priority::Bulk {
            slot.copy_permit = self.copy_permits.clone().try_acquire_owned().ok();
        }
        slot
    }

    /// Wakes the claim loop because a provider has capacity again.
    pub(super) fn notify(&self) {
        self.freed.notify_one();
    }

    /// Waits until a slot is freed or a provider has capacity. The slot or the capacity may be taken again before the
    /// caller runs.
    pub(super) async fn freed(&self) {
        self.freed.notified().await;
    }
}

impl SendSlot {
    /// Stops counting the slot against the limit for copies. Wakes the claim loop if that limit was reached.
    pub(super) fn release_copy_permit(&mut self) {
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
pub(super) struct ChainCapacities {
    /// The chains with an available provider.
    pub(super) open: BTreeMap<String, ReadyChain>,
    /// When the first of the unavailable chains should be checked again.
    pub(super) check_at: Option<Instant>,
}

impl ChainCapacities {
    pub(super) fn new(chains: &BTreeMap<String, Chain>) -> Self {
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

    /// How many more messages all chains accept now.
    pub(super) fn free(&self) -> usize {
        self.open.values().map(|chain| chain.free).sum()
    }

    /// How many messages all chains accept when they are idle.
    pub(super) fn total_when_idle(&self) -> usize {
        self.open.values().map(|chain| chain.capacity).sum()
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    const MB: u64 = 1_000_000;

    #[test]
    fn memory_is_limited_and_can_be_reserved_again() {
        let memory = ContentMemory::new(50 * MB, vec!["a".into()]);
        let mut held: Vec<ContentMemoryPermit> = std::iter::from_fn(|| memory.try_take("a", 5 * MB)).collect();
        assert_eq!(held.len(), 4, "each message including its MIME form");
        assert!(memory.try_take("a", 5 * MB).is_none());
        held.pop();
        assert!(memory.try_take("a", 5 * MB).is_some());
    }

    #[tokio::test]
    async fn a_message_larger_than_the_limit_is_sent_alone() {
        let memory = ContentMemory::new(10 * MB, vec!["a".into()]);
        let small = memory.try_take("a", 10).unwrap();
        assert!(memory.try_take("a", 100 * MB).is_none(), "not while another is sent");
        let mut large = std::pin::pin!(memory.take("a", 100 * MB));
        assert!(futures_util::poll!(&mut large).is_pending());
        drop(small);
        let large = large.await.unwrap();
        assert!(memory.try_take("a", 10).is_none(), "no other while it is sent");
        drop(large);
        assert!(memory.try_take("a", 10).is_some());
    }
}
