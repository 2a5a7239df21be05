//! Limits the memory for the content of messages that are being sent. A message takes its share before it is read.
//!
//! Messages wait in line for the *pool*, which is three quarters of the memory. Calls that hang can hold it for minutes.
//! If the line stands still for [`MAX_STANDSTILL`], its messages go back to the outbox for any process to claim.
//!
//! The last quarter is a *reserve*, so that small and urgent messages can pass that line. To take 1 MB of it, a `HIGH`
//! message must leave 1 MB free, a `NORMAL` one 2 MB, and a `BULK` one 3 MB.

use std::{collections::BTreeMap, pin::pin, sync::Arc, time::Duration};

use parking_lot::Mutex;
use postrider_config::Reloadable;
use postrider_email::message::{MessageId, Priority};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    time::{Instant, sleep, timeout},
};

/// The bytes per semaphore permit. Permits are acquired as a `u32`, which is too small to count single bytes.
const UNIT_BYTES: u64 = 1024;

/// The memory of a message besides its content: data structures and a task.
const OVERHEAD_BYTES: u64 = 4096;

/// Messages stop waiting once their line has not moved for this long.
const MAX_STANDSTILL: Duration = Duration::from_secs(5);

/// How long memory is kept for a message that has stopped waiting, until it is claimed again.
const KEPT_FOR: Duration = Duration::from_secs(5);

/// How long a position in line is kept. Its message may have gone, and it holds up those behind it.
const MAX_KEPT_WAIT: Duration = Duration::from_secs(60);

/// How often a waiting message looks at the reserve.
const RECHECK_INTERVAL: Duration = Duration::from_millis(100);

/// The pool and the reserve. Clones share them.
///
/// If there are several chains, each may use at most three quarters of the pool, so that a provider that stops
/// answering leaves some for the other chains.
#[derive(Clone)]
pub(crate) struct ContentMemory {
    pool: Arc<Semaphore>,
    pool_units: u32,
    reserve: Arc<Semaphore>,
    chains: Reloadable<BTreeMap<String, Arc<ChainLine>>>,
    /// For each priority, the one message whose position in line is kept. `None` until its turn has come.
    kept: Arc<Mutex<BTreeMap<Priority, Option<KeptMemory>>>>,
}

type KeptMemory = (MessageId, ContentMemoryPermit);

/// A chain's part of the pool.
struct ChainLine {
    units: Arc<Semaphore>,
    max_units: u32,
    /// When a message last got memory from it.
    moved_at: Mutex<Instant>,
}

/// The message that memory is wanted for.
#[derive(Clone)]
pub(crate) struct Demand {
    id: MessageId,
    priority: Priority,
    line: Arc<ChainLine>,
    units: u32,
}

/// The memory of one message, until this is dropped.
pub(crate) struct ContentMemoryPermit {
    _of_chain: Option<OwnedSemaphorePermit>,
    _of_process: OwnedSemaphorePermit,
}

impl ContentMemory {
    pub(crate) fn new(bytes: u64, chains: Vec<String>) -> Self {
        let units = u32::try_from(bytes.div_ceil(UNIT_BYTES).max(1)).unwrap_or(u32::MAX);
        let units = units.min(u32::try_from(Semaphore::MAX_PERMITS).unwrap_or(u32::MAX));
        let pool_units = three_quarters(units);
        let memory = Self {
            pool: Arc::new(Semaphore::new(pool_units as usize)),
            pool_units,
            reserve: Arc::new(Semaphore::new((units - pool_units) as usize)),
            chains: Reloadable::default(),
            kept: Arc::default(),
        };
        memory.set_chains(chains);
        memory
    }

    /// Gives each of these chains its part of the pool. Memory that is in use stays so.
    pub(crate) fn set_chains(&self, chains: Vec<String>) {
        let max_units = if chains.len() > 1 { three_quarters(self.pool_units) } else { self.pool_units };
        let previous = self.chains.get();

        let mut by_name = BTreeMap::new();
        for chain in chains {
            let unchanged = previous.get(&chain).filter(|line| line.max_units == max_units).cloned();
            let line = unchanged.unwrap_or_else(|| {
                let units = Arc::new(Semaphore::new(max_units as usize));
                Arc::new(ChainLine { units, max_units, moved_at: Mutex::new(Instant::now()) })
            });
            by_name.insert(chain, line);
        }
        self.chains.set(by_name);
    }

    /// What a message needs whose stored content has `size_bytes`; `None` for an unknown chain. That is its content,
    /// and its MIME form with attachments in base64 (RFC 2045, section 6.8: four bytes for three, plus line ends).
    ///
    /// The largest messages count as three quarters of their chain's part. So two never go together, and none waits for a
    /// small one that hangs.
    pub(crate) fn demand(&self, id: MessageId, chain: &str, priority: Priority, size_bytes: u64) -> Option<Demand> {
        // Base64 with a CRLF after every 76 characters takes just under 137 % of the size, so 138 % is enough.
        let mime_bytes = size_bytes / 100 * 138;
        let bytes = size_bytes.saturating_add(mime_bytes).saturating_add(OVERHEAD_BYTES);
        let line = self.chains.get().get(chain)?.clone();
        let units = u32::try_from(bytes.div_ceil(UNIT_BYTES)).unwrap_or(u32::MAX).min(three_quarters(line.max_units));
        Some(Demand { id, priority, line, units })
    }

    /// Takes the memory if that needs no wait.
    pub(crate) fn try_take(&self, demand: &Demand) -> Option<ContentMemoryPermit> {
        self.try_pool(demand).or_else(|| self.take_kept(demand)).or_else(|| self.try_reserve(demand))
    }

    /// Waits for the memory while the line moves. `None` means that slow calls hold the pool.
    pub(crate) async fn take(&self, demand: &Demand) -> Option<ContentMemoryPermit> {
        let mut turn = pin!(self.wait_in_line(demand));
        loop {
            if let Ok(permit) = timeout(RECHECK_INTERVAL, &mut turn).await {
                return Some(permit);
            }
            if let Some(permit) = self.take_kept(demand).or_else(|| self.try_reserve(demand)) {
                return Some(permit);
            }
            if demand.line.moved_at.lock().elapsed() >= MAX_STANDSTILL {
                self.keep_position(demand.clone());
                return None;
            }
        }
    }

    /// Whether a message that has stopped waiting still has no memory.
    pub(crate) fn is_exhausted(&self) -> bool {
        self.kept.lock().values().any(Option::is_none)
    }

    /// Waits in line for a message that goes back to the outbox, unless that is done for another of its priority.
    /// Otherwise a large message would never get its turn during a mailing to a slow provider.
    fn keep_position(&self, demand: Demand) {
        let mut kept = self.kept.lock();
        if kept.contains_key(&demand.priority) {
            return;
        }
        kept.insert(demand.priority, None);
        let memory = self.clone();
        tokio::spawn(async move {
            if let Ok(permit) = timeout(MAX_KEPT_WAIT, memory.wait_in_line(&demand)).await {
                memory.kept.lock().insert(demand.priority, Some((demand.id, permit)));
                sleep(KEPT_FOR).await;
            }
            memory.kept.lock().remove(&demand.priority);
        });
    }

    fn take_kept(&self, demand: &Demand) -> Option<ContentMemoryPermit> {
        let (_, permit) = self.kept.lock().get_mut(&demand.priority)?.take_if(|(id, _)| *id == demand.id)?;
        Some(permit)
    }

    async fn wait_in_line(&self, Demand { line, units, .. }: &Demand) -> ContentMemoryPermit {
        let of_chain = line.units.clone().acquire_many_owned(*units).await;
        let of_pool = self.pool.clone().acquire_many_owned(*units).await;
        line.permit(of_chain.expect("the semaphore is never closed"), of_pool.expect("the semaphore is never closed"))
    }

    /// Fails while others wait in line.
    fn try_pool(&self, Demand { line, units, .. }: &Demand) -> Option<ContentMemoryPermit> {
        let of_chain = line.units.clone().try_acquire_many_owned(*units).ok()?;
        let of_pool = self.pool.clone().try_acquire_many_owned(*units).ok()?;
        Some(line.permit(of_chain, of_pool))
    }

    fn try_reserve(&self, demand: &Demand) -> Option<ContentMemoryPermit> {
        let times_left_free = match demand.priority {
            Priority::High => 1,
            Priority::Normal => 2,
            Priority::Bulk => 3,
        };
        let required = demand.units.saturating_mul(1 + times_left_free);
        let own = self.reserve.clone().try_acquire_many_owned(required).ok()?.split(demand.units as usize)?;
        Some(ContentMemoryPermit { _of_chain: None, _of_process: own })
    }
}

impl ChainLine {
    fn permit(&self, of_chain: OwnedSemaphorePermit, of_pool: OwnedSemaphorePermit) -> ContentMemoryPermit {
        *self.moved_at.lock() = Instant::now();
        ContentMemoryPermit { _of_chain: Some(of_chain), _of_process: of_pool }
    }
}

fn three_quarters(units: u32) -> u32 {
    units - units / 4
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    const MB: u64 = 1_000_000;

    fn demand(memory: &ContentMemory, priority: Priority, size_bytes: u64) -> Demand {
        memory.demand(MessageId::new_at(time::OffsetDateTime::now_utc()), "a", priority, size_bytes).unwrap()
    }

    #[test]
    fn messages_that_fill_the_memory_leave_room_for_more_urgent_and_smaller_ones() {
        let memory = ContentMemory::new(48 * MB, vec!["a".into()]);
        let mut held = Vec::new();
        // With its MIME form, a message of 1 MB takes a fifth of the reserve. The large one leaves 9 MB of the pool.
        for (priority, size_bytes, expected) in [
            (Priority::Bulk, 100 * MB, 1),
            (Priority::Bulk, MB, 5),
            (Priority::Normal, MB, 1),
            (Priority::High, MB, 1),
            (Priority::Normal, MB / 4, 5),
        ] {
            let taken = Vec::from_iter(std::iter::from_fn(|| memory.try_take(&demand(&memory, priority, size_bytes))));
            assert_eq!(taken.len(), expected, "{priority:?} {size_bytes}");
            held.push(taken);
        }
    }

    #[test]
    fn a_small_message_that_hangs_does_not_hold_up_the_largest() {
        let memory = ContentMemory::new(10 * MB, vec!["a".into()]);
        let held = [10_000, 100 * MB, 100 * MB].map(|size| memory.try_take(&demand(&memory, Priority::Normal, size)));
        assert_eq!(held.map(|permit| permit.is_some()), [true, true, false]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_large_message_keeps_its_position_when_it_stops_waiting() {
        let memory = ContentMemory::new(10 * MB, vec!["a".into()]);
        let (invoice, large) = (demand(&memory, Priority::Bulk, MB), demand(&memory, Priority::Normal, 100 * MB));
        let slow = memory.try_take(&invoice).unwrap();
        assert!(memory.take(&large).await.is_none());
        sleep(RECHECK_INTERVAL).await;
        drop(slow);
        sleep(RECHECK_INTERVAL).await;
        assert!(memory.try_take(&invoice).is_none());
        assert!(memory.try_take(&large).is_some());
    }
}
