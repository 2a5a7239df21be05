//! Decides when to retry messages whose content could not be read.
//!
//! While reads from the content store are suspended, the messages whose bodies it holds are blocked in the outbox, so
//! that they are not claimed again and again. They are unblocked as soon as the store can be read.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::SeqCst},
    },
    time::Duration,
};

use postrider_store::{ContentFault, Outbox, StoreError, UnblockedLane};
use tokio::time::Instant;

/// After this long, a blocked message is due even if no process unblocks it.
const MAX_BLOCK_DURATION: Duration = Duration::from_secs(60 * 60);

/// The delay after the first failed read of an object.
const FIRST_DELAY: Duration = Duration::from_secs(1);

/// How many messages one statement unblocks.
const UNBLOCK_BATCH_SIZE: usize = 1_000;

/// While the store cannot be read, one message is unblocked this often. Its read tests the store. If that read fails,
/// it is counted as postponed again, so the metric shows that the outage continues.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);

/// How often the claim loop checks whether the store can be read. The check sends no request to the store.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Why a message is postponed, and for how long.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Postponement {
    pub(crate) fault: ContentFault,
    pub(crate) delay: Duration,
}

impl Postponement {
    pub(crate) const FOR_MEMORY: Self = Self { fault: ContentFault::NoMemory, delay: Duration::from_secs(2) };

    /// The postponement after a failed read. `failing_for` is how long reads of the object have been failing, or `None`
    /// if all reads are suspended.
    ///
    /// The delay equals `failing_for`, so it doubles with each retry, up to `max_delay`. The delay is rounded down to
    /// whole seconds, so that many messages share it and one statement postpones them all.
    pub(crate) fn after_read(failing_for: Option<Duration>, max_delay: Duration) -> Self {
        let Some(failing_for) = failing_for else {
            return Self { fault: ContentFault::StoreUnavailable, delay: MAX_BLOCK_DURATION };
        };
        let delay = Duration::from_secs(failing_for.as_secs()).max(FIRST_DELAY).min(max_delay);
        Self { fault: ContentFault::Other, delay }
    }
}

/// Whether messages may be blocked by the content store. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct BlockedByStore(Arc<AtomicBool>);

impl BlockedByStore {
    /// Records that messages may be blocked. Call it only after the outbox has stored them as blocked.
    pub(crate) fn record(&self) {
        self.0.store(true, SeqCst);
    }
}

/// Unblocks the messages that wait for the content store.
pub(crate) struct ContentWait {
    outbox: Outbox,
    blocked: BlockedByStore,
    probe_at: Instant,
}

impl ContentWait {
    pub(crate) fn new(outbox: Outbox, blocked: BlockedByStore) -> Self {
        Self { outbox, blocked, probe_at: Instant::now() }
    }

    /// Call this after the claim loop has read the due times of all lanes (a scan). The next `unblock` then looks for
    /// messages that another process has blocked.
    pub(crate) fn record_scan(&self) {
        self.blocked.record();
    }

    /// Unblocks a batch of messages if the store can be read. Otherwise it unblocks a single message as a probe, at
    /// most once per `PROBE_INTERVAL`.
    pub(crate) async fn unblock(&mut self) -> Result<Vec<UnblockedLane>, StoreError> {
        let limit = match self.is_store_readable() {
            Some(true) => UNBLOCK_BATCH_SIZE,
            Some(false) if self.probe_at <= Instant::now() => 1,
            Some(false) | None => return Ok(Vec::new()),
        };
        self.probe_at = Instant::now() + PROBE_INTERVAL;
        // Cleared first, so that messages that are blocked during the statement are not forgotten.
        self.blocked.0.store(false, SeqCst);
        let lanes = self.outbox.unblock_for_store(limit).await.inspect_err(|_| self.blocked.record())?;
        let unblocked_count: usize = lanes.iter().map(|lane| lane.count).sum();
        if unblocked_count == limit {
            self.blocked.record();
        }
        Ok(lanes)
    }

    /// When to call [`unblock`](Self::unblock) again.
    pub(crate) fn next_at(&self) -> Option<Instant> {
        let delay = if self.is_store_readable()? { Duration::ZERO } else { POLL_INTERVAL };
        Some(Instant::now() + delay)
    }

    /// Whether the content store can be read. Returns `None` if no message waits for it, or if this process has no
    /// content store.
    fn is_store_readable(&self) -> Option<bool> {
        let store = self.outbox.content_store()?;
        if !self.blocked.0.load(SeqCst) {
            return None;
        }
        Some(store.is_readable())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_delay_grows_with_the_time_that_an_object_has_failed() {
        let minute = Duration::from_secs(60);
        for (failing_ms, expected) in [(0, 1), (1_400, 1), (8_900, 8), (u64::MAX, 60)] {
            let postponement = Postponement::after_read(Some(Duration::from_millis(failing_ms)), minute);
            assert_eq!(postponement, Postponement { fault: ContentFault::Other, delay: Duration::from_secs(expected) });
        }
        assert_eq!(Postponement::after_read(None, minute).fault, ContentFault::StoreUnavailable);
    }
}
