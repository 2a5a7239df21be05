//! Tracks the known block reasons (`Obstacle`), and decides when to unblock their messages: only when the chain accepts
//! some, and not in a tight loop if they are blocked again. The outbox stores which messages are blocked.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::{
    chain::{Chain, ObstacleState},
    delivery::Obstacle,
};

/// How long to wait for the result of the last unblocked messages before more are unblocked.
const RESULT_WAIT: Duration = Duration::from_secs(1);

/// The known block reasons. Clones share them.
#[derive(Clone, Default)]
pub(super) struct ObstacleTracker(Arc<Mutex<BTreeMap<Obstacle, BlockedMessages>>>);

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
    pub(super) obstacle: Obstacle,
    pub(super) count: usize,
    reported: u64,
}

impl ObstacleTracker {
    pub(super) fn record(&self, obstacle: Obstacle) {
        self.0.lock().entry(obstacle).or_default().reported += 1;
    }

    pub(super) fn learn(&self, seen: Vec<Obstacle>) {
        let mut known = self.0.lock();
        seen.into_iter().for_each(|obstacle| _ = known.entry(obstacle).or_default());
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.lock().is_empty()
    }

    /// Returns how many messages to unblock for each block reason, up to `max` each.
    pub(super) fn take_unblocked(&self, chains: &BTreeMap<String, Chain>, max: usize) -> Vec<UnblockedMessages> {
        let now = Instant::now();
        let mut known = self.0.lock();
        let unblocked = known.iter_mut().filter_map(|(obstacle, blocked)| {
            let count = match chains.get(&obstacle.chain)?.check_obstacle(obstacle) {
                ObstacleState::Clear(count)
                    if !blocked.is_recent(now) || blocked.reported == blocked.reported_before =>
                {
                    count
                }
                ObstacleState::Probe(count) if !blocked.is_recent(now) => count,
                ObstacleState::Blocked | ObstacleState::Probe(_) | ObstacleState::Clear(_) => return None,
            };
            (blocked.unblocked_at, blocked.reported_before) = (Some(now), blocked.reported);
            Some(UnblockedMessages { obstacle: obstacle.clone(), count: count.min(max), reported: blocked.reported })
        });
        unblocked.collect()
    }

    /// Forgets a block reason that has no messages left, unless another message was reported as blocked by it
    /// meanwhile.
    pub(super) fn forget(&self, unblocked: &UnblockedMessages) {
        let mut known = self.0.lock();
        if known.get(&unblocked.obstacle).is_some_and(|blocked| blocked.reported == unblocked.reported) {
            known.remove(&unblocked.obstacle);
        }
    }
}

impl BlockedMessages {
    fn is_recent(&self, now: Instant) -> bool {
        self.unblocked_at.is_some_and(|last| now - last < RESULT_WAIT)
    }
}
