//! Tracks the known block reasons, and decides when to unblock their messages. Messages are unblocked only when their
//! chain has capacity for them. If they are blocked again, the next batch waits, which avoids a tight loop. The outbox
//! stores which messages are blocked.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::{
    dispatch::chain::{BlockState, Chain, DemotionPolicy},
    email::delivery::BlockReason,
};

/// After unblocking a batch of messages, how long to wait for its outcomes before unblocking the next batch.
const RESULT_WAIT: Duration = Duration::from_secs(1);

/// The time between two batches of the messages that wait because of a demotion. These are unblocked as fast as the
/// better provider takes them, so some are often blocked again, and [`RESULT_WAIT`] would leave that provider idle.
pub(super) const DEMOTION_BATCH_INTERVAL: Duration = Duration::from_millis(100);

/// The known block reasons. Clones share them.
#[derive(Clone, Default)]
pub(super) struct BlockReasonTracker(Arc<Mutex<BTreeMap<BlockReason, BlockedMessages>>>);

/// What is known about the messages with one block reason.
#[derive(Default)]
struct BlockedMessages {
    /// When a batch of these messages was last unblocked.
    unblocked_at: Option<Instant>,
    /// How often a message was reported as blocked.
    report_count: u64,
    /// The value of `report_count` when the last batch was unblocked.
    report_count_at_unblock: u64,
}

/// Messages that may be unblocked.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct UnblockedMessages {
    pub(super) block_reason: BlockReason,
    pub(super) count: usize,
    report_count: u64,
}

impl BlockReasonTracker {
    pub(super) fn record(&self, block_reason: BlockReason) {
        self.0.lock().entry(block_reason).or_default().report_count += 1;
    }

    /// Adds block reasons that were read from the outbox.
    pub(super) fn add_known(&self, block_reasons: Vec<BlockReason>) {
        let mut known = self.0.lock();
        for block_reason in block_reasons {
            known.entry(block_reason).or_default();
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.lock().is_empty()
    }

    /// Returns how many messages to unblock for each block reason, up to `max` each.
    pub(super) fn take_unblocked(&self, chains: &BTreeMap<String, Chain>, max: usize) -> Vec<UnblockedMessages> {
        let now = Instant::now();
        let mut known = self.0.lock();
        let mut unblocked = Vec::new();
        for (block_reason, blocked) in known.iter_mut().filter(|(reason, _)| reason.demotion_wait.is_none()) {
            let Some(chain) = chains.get(&block_reason.chain) else { continue };
            let awaits_result = blocked.was_unblocked_recently(now);
            let was_blocked_again = blocked.report_count != blocked.report_count_at_unblock;
            let count = match chain.check_block(block_reason) {
                BlockState::Clear(count) if !awaits_result || !was_blocked_again => count,
                BlockState::Probe(count) if !awaits_result => count,
                BlockState::Blocked | BlockState::Probe(_) | BlockState::Clear(_) => continue,
            };
            unblocked.push(blocked.unblock(block_reason, count.min(max), now));
        }
        unblocked
    }

    /// Whether any messages wait because of a demotion.
    pub(super) fn has_demotion_waits(&self) -> bool {
        self.0.lock().keys().any(|reason| reason.demotion_wait.is_some())
    }

    /// Returns the next batch of the messages that wait because of a demotion. Their lanes compete for the same
    /// providers, so only one gets a batch: the most urgent, and of those the one whose last batch is the oldest.
    pub(super) fn take_demotion_batch(
        &self,
        chains: &BTreeMap<String, Chain>,
        policy: DemotionPolicy,
        max: usize,
    ) -> Option<UnblockedMessages> {
        let now = Instant::now();
        let mut known = self.0.lock();
        let mut ready = Vec::new();
        for (reason, blocked) in known.iter_mut() {
            let (Some(wait), Some(chain)) = (&reason.demotion_wait, chains.get(&reason.chain)) else { continue };
            if blocked.unblocked_at.is_some_and(|last| now - last < DEMOTION_BATCH_INTERVAL) {
                return None;
            }
            let count = match chain.check_wait(reason, wait, policy) {
                BlockState::Clear(count) => count,
                BlockState::Probe(count) if !blocked.was_unblocked_recently(now) => count,
                BlockState::Blocked | BlockState::Probe(_) => continue,
            };
            ready.push(((wait.priority, blocked.unblocked_at), reason, blocked, count));
        }
        let (_, reason, blocked, count) = ready.into_iter().min_by_key(|(turn, ..)| *turn)?;
        Some(blocked.unblock(reason, count.min(max), now))
    }

    /// Forgets a block reason that has no messages left, unless another message was reported as blocked by it
    /// meanwhile.
    pub(super) fn forget(&self, unblocked: &UnblockedMessages) {
        let mut known = self.0.lock();
        if known.get(&unblocked.block_reason).is_some_and(|blocked| blocked.report_count == unblocked.report_count) {
            known.remove(&unblocked.block_reason);
        }
    }
}

impl BlockedMessages {
    fn unblock(&mut self, block_reason: &BlockReason, count: usize, now: Instant) -> UnblockedMessages {
        self.unblocked_at = Some(now);
        self.report_count_at_unblock = self.report_count;
        UnblockedMessages { block_reason: block_reason.clone(), count, report_count: self.report_count }
    }

    fn was_unblocked_recently(&self, now: Instant) -> bool {
        self.unblocked_at.is_some_and(|last| now - last < RESULT_WAIT)
    }
}
