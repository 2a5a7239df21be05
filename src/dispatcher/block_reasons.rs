//! Tracks the known block reasons, and decides when to unblock their messages: only when the chain accepts
//! some, and not in a tight loop if they are blocked again. The outbox stores which messages are blocked.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::{
    chain::{BlockState, Chain},
    delivery::BlockReason,
};

/// How long to wait for the result of the last unblocked messages before more are unblocked.
const RESULT_WAIT: Duration = Duration::from_secs(1);

/// The known block reasons. Clones share them.
#[derive(Clone, Default)]
pub(super) struct BlockReasonTracker(Arc<Mutex<BTreeMap<BlockReason, BlockedMessages>>>);

/// What is known about the messages with one block reason.
#[derive(Default)]
struct BlockedMessages {
    /// When some were last unblocked.
    unblocked_at: Option<Instant>,
    /// How often a message was reported as blocked.
    reported: u64,
    /// The value of `reported` when some were last unblocked.
    reported_before: u64,
}

/// Messages that may be unblocked.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct UnblockedMessages {
    pub(super) block_reason: BlockReason,
    pub(super) count: usize,
    reported: u64,
}

impl BlockReasonTracker {
    pub(super) fn record(&self, block_reason: BlockReason) {
        self.0.lock().entry(block_reason).or_default().reported += 1;
    }

    pub(super) fn learn(&self, seen: Vec<BlockReason>) {
        let mut known = self.0.lock();
        seen.into_iter().for_each(|block_reason| _ = known.entry(block_reason).or_default());
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.lock().is_empty()
    }

    /// Returns how many messages to unblock for each block reason, up to `max` each.
    pub(super) fn take_unblocked(&self, chains: &BTreeMap<String, Chain>, max: usize) -> Vec<UnblockedMessages> {
        let now = Instant::now();
        let mut known = self.0.lock();
        let unblocked = known.iter_mut().filter_map(|(block_reason, blocked)| {
            let count = match chains.get(&block_reason.chain)?.check_block(block_reason) {
                BlockState::Clear(count) if !blocked.is_recent(now) || blocked.reported == blocked.reported_before => {
                    count
                }
                BlockState::Probe(count) if !blocked.is_recent(now) => count,
                BlockState::Blocked | BlockState::Probe(_) | BlockState::Clear(_) => return None,
            };
            (blocked.unblocked_at, blocked.reported_before) = (Some(now), blocked.reported);
            Some(UnblockedMessages {
                block_reason: block_reason.clone(),
                count: count.min(max),
                reported: blocked.reported,
            })
        });
        unblocked.collect()
    }

    /// Forgets a block reason that has no messages left, unless another message was reported as blocked by it
    /// meanwhile.
    pub(super) fn forget(&self, unblocked: &UnblockedMessages) {
        let mut known = self.0.lock();
        if known.get(&unblocked.block_reason).is_some_and(|blocked| blocked.reported == unblocked.reported) {
            known.remove(&unblocked.block_reason);
        }
    }
}

impl BlockedMessages {
    fn is_recent(&self, now: Instant) -> bool {
        self.unblocked_at.is_some_and(|last| now - last < RESULT_WAIT)
    }
}
