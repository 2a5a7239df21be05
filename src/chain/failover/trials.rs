//! Makes a message the trial that tests whether a demoted provider delivers again.

use super::{Candidate, FailoverRound, ManagedProvider, SkipEnd, Trial};
use crate::demotions::{EMAILS_PER_TRIAL, describe, tolerates_trial};

impl FailoverRound {
    /// Whether the message may be the trial of a demoted provider, in case no better one takes it. A retry is a poor
    /// trial, since it has had trouble already. So only a suspended provider, which gets no other emails, may use one.
    pub(super) fn due_trial(&self, provider: &ManagedProvider) -> Trial {
        let Some(demotion) = self.demoted.get(provider.name()) else { return Trial::No };
        let is_suitable = if demotion.is_suspension() {
            !self.offer.earlier.only_first
        } else {
            !self.offer.earlier.has_preference()
        };
        let is_due = self.offer.demotion_policy.wants_as_trial(provider, demotion, tolerates_trial(&self.offer));
        if is_suitable && is_due { Trial::Due } else { Trial::No }
    }

    /// Moves the message to a demoted provider as its trial, if one is due and the message may be moved for it.
    pub(super) async fn offer_as_trial(&mut self) {
        if self.demoted.is_empty() || self.offer.earlier.has_preference() {
            return;
        }
        let candidates = self.candidates();
        for (index, candidate) in candidates.iter().enumerate() {
            let Some(demotion) = self.demoted.get(&candidate.name) else { continue };
            let diverted = self.providers[candidate.position].provider.trial_pacing.count_email(&demotion.scope);
            let would_get_it = candidate.round.trial == Trial::Due
                && candidate.unavailable().is_none()
                && candidate.email.needs_repair.is_none();
            let is_asking_again = self.chain.undelivered_by(&candidate.name, &self.offer.message).is_some();
            if would_get_it && diverted >= EMAILS_PER_TRIAL && tolerates_trial(&self.offer) && !is_asking_again {
                self.claim_trial(&candidates, index).await;
            }
            if self.providers[candidate.position].trial == Some(Trial::Claimed) {
                return;
            }
        }
    }

    /// Tries to make the message the trial that is due.
    pub(super) async fn claim_trial(&mut self, candidates: &[Candidate], index: usize) {
        let Candidate { name, position, .. } = &candidates[index];
        let provider = self.providers[*position].provider.clone();
        self.providers[*position].trial = Some(Trial::No);
        let Some(demotion) = self.demoted.get(name) else { return };
        let is_claimed = candidates[index].is_capable()
            && self.prepare(&provider).await
            && provider.trial_pacing.reserve_claim(&demotion.scope)
            && self.offer.shared_counts.claim_trial(name, &demotion.scope).await;
        if !is_claimed {
            return;
        }
        provider.trial_pacing.record_trial(&demotion.scope);
        self.providers[*position].trial = Some(Trial::Claimed);

        // Note the trial in the message's history only if it changes where the message goes.
        let is_untouched = self.round.attempts.is_empty() && self.round.skipped.is_empty();
        let first = candidates.iter().find(|candidate| candidate.unavailable().is_none());
        let displaced = first.map(|first| &first.name).filter(|first| is_untouched && *first != name);
        if let Some(noted_at) = displaced.or(demotion.is_suspension().then_some(name)) {
            let reason = format!("this email is a trial of {name}, which is {}", describe(demotion));
            self.skip(noted_at, reason, SkipEnd::Never);
        }
    }
}
