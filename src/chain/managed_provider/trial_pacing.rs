//! Limits how often this process starts a trial of one demoted provider.
//!
//! The *scope* of a demotion is the set of emails that it applies to: all emails, or those of a sender or recipient
//! domain. To *claim* a trial is to reserve it in the database, so that only one process sends it.

use std::{collections::BTreeMap, time::Duration};

use parking_lot::Mutex;
use postrider_shared_health::{Demotion, DemotionScope};
use tokio::time::Instant;

/// The shortest time between two claims of a trial. A process may not know yet that another has claimed it.
const CLAIM_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(crate) struct TrialPacing(Mutex<BTreeMap<DemotionScope, Pacing>>);

#[derive(Default)]
struct Pacing {
    /// The number of emails in the demotion's scope since this process last sent a trial.
    emails_since_trial: u32,
    claimed_at: Option<Instant>,
}

impl TrialPacing {
    /// Counts an email in the scope of a demotion. Returns how many there were since the last trial.
    pub(crate) fn count_email(&self, scope: &DemotionScope) -> u32 {
        let mut scopes = self.0.lock();
        let pacing = scopes.entry(scope.clone()).or_default();
        pacing.emails_since_trial = pacing.emails_since_trial.saturating_add(1);
        pacing.emails_since_trial
    }

    /// Returns whether the caller may claim the trial. If so, no other caller may for [`CLAIM_INTERVAL`].
    pub(crate) fn reserve_claim(&self, scope: &DemotionScope) -> bool {
        let now = Instant::now();
        let mut scopes = self.0.lock();
        let pacing = scopes.entry(scope.clone()).or_default();
        if pacing.claimed_at.is_some_and(|at| now < at + CLAIM_INTERVAL) {
            return false;
        }
        pacing.claimed_at = Some(now);
        true
    }

    /// Records that an email of this process has become the trial.
    pub(crate) fn record_trial(&self, scope: &DemotionScope) {
        if let Some(pacing) = self.0.lock().get_mut(scope) {
            pacing.emails_since_trial = 0;
        }
    }

    /// Forgets the demotions that are not among these.
    pub(crate) fn retain(&self, demotions: &[Demotion]) {
        self.0.lock().retain(|scope, _| demotions.iter().any(|demotion| demotion.scope == *scope));
    }
}
