//! Tracks the known block reasons, and decides when to unblock their messages. Messages are unblocked only when their
//! chain has capacity for them. If they are blocked again, the next batch waits, which avoids a tight loop. The outbox
//! stores which messages are blocked.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use postrider_email::delivery::BlockReason;
use tokio::time::Instant;

use postrider_chain::{BlockState, Chains, DemotionPolicy};

/// After unblocking a batch of messages, how long to wait for its outcomes before unblocking the next batch.
const RESULT_WAIT: Duration = Duration::from_secs(1);

/// The time between two batches of the messages that wait because of a demotion. These are unblocked as fast as the
/// better provider takes them, so some are often blocked again, and [`RESULT_WAIT`] would leave that provider idle.
pub(crate) const DEMOTION_BATCH_INTERVAL: Duration = Duration::from_millis(100);

/// The known block reasons. Clones share them.
#[derive(Clone, Default)]
pub struct BlockReasonTracker(Arc<Mutex<BTreeMap<BlockReason, BlockedMessages>>>);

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
pub struct UnblockedMessages {
    pub block_reason: BlockReason,
    pub count: usize,
    report_count: u64,
}

impl BlockReasonTracker {
    pub fn record(&self, block_reason: BlockReason) {
        self.0.lock().entry(block_reason).or_default().report_count += 1;
    }

    /// Adds block reasons that were read from the outbox.
    pub(crate) fn add_known(&self, block_reasons: Vec<BlockReason>) {
        let mut known = self.0.lock();
        for block_reason in block_reasons {
            known.entry(block_reason).or_default();
        }
    }

    pub fn is_empty(&self) -> bool {
        self.0.lock().is_empty()
    }

    /// The reasons that leave out a provider. Only another round shows whether that is still right.
    pub(crate) fn with_providers_left_out(&self) -> Vec<BlockReason> {
        self.0.lock().keys().filter(|reason| !reason.left_out.is_empty()).cloned().collect()
    }

    /// Whether any messages wait because of a demotion.
    pub(crate) fn has_demotion_waits(&self) -> bool {
        self.0.lock().keys().any(|reason| reason.demotion_wait.is_some())
    }

    /// Returns how many messages to unblock for each block reason, up to `max` each.
    ///
    /// The lanes that wait because of a demotion compete for the same providers, so only one of them gets a batch: the
    /// most urgent, and of those the one whose last batch is the oldest.
    pub fn take_unblocked(&self, chains: &Chains, policy: DemotionPolicy, max: usize) -> Vec<UnblockedMessages> {
        let now = Instant::now();
        let mut known = self.0.lock();
        let mut demotion_waits = known.iter().filter(|(reason, _)| reason.demotion_wait.is_some());
        let has_fresh_batch =
            demotion_waits.any(|(_, blocked)| blocked.was_unblocked_within(DEMOTION_BATCH_INTERVAL, now));

        let (mut unblocked, mut competing) = (Vec::new(), Vec::new());
        for (reason, blocked) in known.iter_mut() {
            let Some(chain) = chains.get(&reason.chain) else { continue };
            let awaits_result = blocked.was_unblocked_within(RESULT_WAIT, now);
            let was_blocked_again = blocked.report_count != blocked.report_count_at_unblock;
            let count = match chain.check_block(reason, policy) {
                BlockState::Clear(count) if !awaits_result || !was_blocked_again || reason.demotion_wait.is_some() => {
                    count
                }
                BlockState::Probe(count) if !awaits_result => count,
                BlockState::Blocked | BlockState::Probe(_) | BlockState::Clear(_) => continue,
            };
            match &reason.demotion_wait {
                None => unblocked.push(blocked.unblock(reason, count.min(max), now)),
                Some(wait) => competing.push(((wait.priority, blocked.unblocked_at), reason, blocked, count)),
            }
        }
        let next = competing.into_iter().min_by_key(|(turn, ..)| *turn).filter(|_| !has_fresh_batch);
        unblocked.extend(next.map(|(_, reason, blocked, count)| blocked.unblock(reason, count.min(max), now)));
        unblocked
    }

    /// Forgets a block reason that has no messages left, unless another message was reported as blocked by it
    /// meanwhile.
    pub fn forget(&self, unblocked: &UnblockedMessages) {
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

    fn was_unblocked_within(&self, time: Duration, now: Instant) -> bool {
        self.unblocked_at.is_some_and(|last| now - last < time)
    }
}
