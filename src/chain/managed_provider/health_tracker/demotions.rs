//! The demotions of one provider as this process knows them, and how often it claims a trial.
//!
//! The *scope* of a demotion is the set of emails that it applies to: all emails, or those of a sender or recipient
//! domain. To *claim* a trial is to reserve it in the database, so that only one process sends it.

use std::time::Duration;

use postrider_email::message::{Email, RecipientIndex};
use postrider_shared_health::{Demotion, DemotionScope, DemotionStrength};
use tokio::time::Instant;

use super::HealthTracker;

/// The shortest time between two claims of a trial. A process may not know yet that another has claimed it.
const CLAIM_INTERVAL: Duration = Duration::from_secs(1);

/// Limits how often this process starts a trial for one demotion.
#[derive(Default)]
pub(super) struct TrialPacing {
    /// The number of emails in the demotion's scope since this process last sent a trial.
    emails_since_trial: u32,
    claimed_at: Option<Instant>,
}

impl HealthTracker {
    /// The strongest demotion that applies to any of the open recipients. Of equally strong ones, the one that covers
    /// all emails wins.
    pub(crate) fn demotion_for(&self, email: &Email, open: &[RecipientIndex]) -> Option<Demotion> {
        let sender_domain = self.sender_of(email).domain;
        let state = self.shared.state.lock();
        let applicable = state.demotions.iter().filter(|demotion| covers_any(demotion, sender_domain, email, open));
        applicable.max_by_key(|demotion| (demotion.strength(), demotion.covers_all())).cloned()
    }

    pub(crate) fn demotion_with_scope(&self, scope: &DemotionScope) -> Option<Demotion> {
        let state = self.shared.state.lock();
        let matching = state.demotions.iter().filter(|demotion| demotion.scope == *scope);
        matching.max_by_key(|demotion| demotion.strength()).cloned()
    }

    /// The strength of its strongest demotion that covers all emails.
    pub(crate) fn demotion_for_all(&self) -> Option<DemotionStrength> {
        Demotion::strongest_for_all(&self.shared.state.lock().demotions)
    }

    /// Counts an email in the scope of a demotion. Returns how many there were since the last trial.
    pub(crate) fn count_demoted_email(&self, scope: &DemotionScope) -> u32 {
        let mut state = self.shared.state.lock();
        let pacing = state.trial_pacing.entry(scope.clone()).or_default();
        pacing.emails_since_trial = pacing.emails_since_trial.saturating_add(1);
        pacing.emails_since_trial
    }

    /// Returns whether the caller may claim the trial. If so, no other caller may for [`CLAIM_INTERVAL`].
    pub(crate) fn reserve_trial_claim(&self, scope: &DemotionScope) -> bool {
        let now = Instant::now();
        let mut state = self.shared.state.lock();
        let pacing = state.trial_pacing.entry(scope.clone()).or_default();
        if pacing.claimed_at.is_some_and(|at| now < at + CLAIM_INTERVAL) {
            return false;
        }
        pacing.claimed_at = Some(now);
        true
    }

    /// Records that an email of this process has become the trial.
    pub(crate) fn record_trial(&self, scope: &DemotionScope) {
        if let Some(pacing) = self.shared.state.lock().trial_pacing.get_mut(scope) {
            pacing.emails_since_trial = 0;
        }
    }
}

fn covers_any(demotion: &Demotion, sender_domain: &str, email: &Email, open: &[RecipientIndex]) -> bool {
    let mut recipients = open.iter().filter_map(|index| email.recipient(*index));
    recipients.any(|recipient| demotion.covers(sender_domain, recipient.address.domain()))
}
