//! Keeps track of which changes of a provider's health the other processes have yet to learn.

use postrider_shared_health::{HealthChange, SharedHealth};
use tokio::time::Instant;

use super::circuit_breaker::Generation;

/// Changes whenever there is something to share, so that the whole health need not be compared after each call.
pub(super) type Revision = (Generation, u64);

#[derive(Clone, Default)]
pub(super) struct Sharing {
    unshared: HealthChange<Instant>,
    /// The health when it was last collected or merged. Local changes are found by comparing with it.
    collected: SharedHealth<Instant>,
    collected_at: Revision,
    /// The shared health has a counter that grows with each change. This is its value at the last merge; 0 before the
    /// first merge.
    version: i64,
}

impl Sharing {
    pub(super) fn version(&self) -> i64 {
        self.version
    }

    pub(super) fn has_collected(&self, revision: Revision) -> bool {
        self.collected_at == revision
    }

    /// Notes what has changed since the last time. Returns whether anything has.
    pub(super) fn collect(&mut self, health: SharedHealth<Instant>, revision: Revision) -> bool {
        let changes = HealthChange::changes_since(&self.collected, &health);
        let has_changes = !changes.is_empty();
        self.add(changes);
        self.mark_collected(health, revision);
        has_changes
    }

    /// Continues from this health, without sharing how it differs.
    pub(super) fn mark_collected(&mut self, health: SharedHealth<Instant>, revision: Revision) {
        self.collected = health;
        self.collected_at = revision;
    }

    pub(super) fn add(&mut self, changes: HealthChange<Instant>) {
        self.unshared.extend(changes);
    }

    /// Notes a later version of the shared health, and applies our unshared changes to it.
    pub(super) fn merge_version(&mut self, version: i64, remote: &mut SharedHealth<Instant>) {
        self.version = version;
        remote.apply(&self.unshared);
    }

    pub(super) fn take(&mut self) -> HealthChange<Instant> {
        HealthChange { known_version: Some(self.version), ..std::mem::take(&mut self.unshared) }
    }

    /// Puts back changes that could not be shared.
    pub(super) fn restore(&mut self, earlier: HealthChange<Instant>) {
        let later = std::mem::replace(&mut self.unshared, earlier);
        self.add(later);
    }
}
