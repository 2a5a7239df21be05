//! Decides at the end of a round whether a refusal was the fault of the provider or of the message.

use postrider_email::delivery::{Attempt, Conclusion, OutcomeClass, ProviderSignal, Verdict};

use super::{FailoverRound, ProviderProgress};
use crate::{call_context::CallContext, health::FirstAttempt};

impl FailoverRound {
    /// Decides whose fault the round's unconfirmed refusals are (see `blame.rs`), and returns whether there were any.
    /// This waits until the round ends: if several providers refuse the message, the message is at fault.
    pub(super) fn judge_unconfirmed_refusals(&mut self) -> bool {
        let mut refusals = Vec::new();
        for ProviderProgress { provider, .. } in &self.providers {
            let is_refusal =
                |attempt: &Attempt| attempt.used_provider(provider.name()) && attempt.outcome.is_unconfirmed_refusal();
            refusals.extend(self.round.attempts.iter().rposition(is_refusal).map(|index| (provider, index)));
        }
        let is_only_refusal = refusals.len() == 1;
        let message = &self.offer.message;
        for &(provider, index) in &refusals {
            let has_failed_over =
                is_only_refusal && self.has_failed_over(&self.round.attempts[index], |verdict| verdict.is_unconfirmed);
            let own_attempts = self.round.attempts.iter_mut().filter(|attempt| attempt.used_provider(provider.name()));
            for (_, verdict) in own_attempts.flat_map(|attempt| &mut attempt.outcome.verdicts) {
                verdict.is_unconfirmed = false;
            }
            let attempt = &mut self.round.attempts[index];
            let judgment = provider.health.apply(|health, now| {
                health.on_unconfirmed_refusal(message, attempt.outcome.clone(), has_failed_over, now.instant)
            });
            // Record a possible fault of the account for operators, even if it is too uncertain to start a cooldown.
            let is_believed = judgment.outcome.signal != ProviderSignal::Refusing;
            if is_believed || (is_only_refusal && !judgment.is_message_specific) {
                self.round.conclusions.push((Conclusion::ProviderAtFault, attempt.clone()));
            }
            attempt.outcome = judgment.outcome;
        }
        !refusals.is_empty()
    }

    /// A throttle was about our rate if its recipient has been accepted since (see `throttle.rs`).
    pub(super) fn confirm_throttles(&self) {
        let is_accepted = |recipient| self.round.last_class(recipient) == Some(OutcomeClass::Accepted);
        let is_throttle = |verdict: &Verdict| verdict.class == OutcomeClass::Throttled;
        for ProviderProgress { provider, .. } in &self.providers {
            if self.attempts_at(provider).any(|attempt| attempt.outcome.recipients_with(is_throttle).any(is_accepted)) {
                provider.health.apply(|health, now| health.on_confirmed_throttle(now.instant));
            }
        }
    }

    /// Counts the email's first attempt at each provider, and whether a backup took what it refused (`reroutes.rs`).
    pub(super) fn judge_accepted_elsewhere(&mut self) {
        if self.offer.earlier.has_attempt || self.providers.len() == 1 {
            return;
        }
        for ProviderProgress { provider, .. } in &self.providers {
            let Some(first) = self.round.attempts.iter().find(|one| one.used_provider(provider.name())) else {
                continue;
            };
            // Throttling is routine at a provider that takes other emails.
            let is_busy =
                first.has_class(OutcomeClass::Throttled) && provider.health.view(CallContext::ANY_MESSAGE).is_sending;
            let fate = if first.outcome.is_acceptance() {
                FirstAttempt::Accepted
            } else if !is_busy && self.has_failed_over(first, Verdict::refuses_without_blame) {
                FirstAttempt::Rerouted(self.offer.message.id)
            } else {
                FirstAttempt::Other
            };
            if provider.health.apply(|health, now| health.on_first_attempt(fate, now)) {
                self.round.conclusions.push((Conclusion::RefusesAll, first.clone()));
            }
        }
    }

    /// Whether another provider has accepted a recipient that got such a refusal in the attempt.
    fn has_failed_over(&self, attempt: &Attempt, is_refusal: fn(&Verdict) -> bool) -> bool {
        let refused: Vec<_> = attempt.outcome.recipients_with(is_refusal).collect();
        let others = self.round.attempts.iter().filter(|other| other.provider != attempt.provider);
        let mut accepted =
            others.flat_map(|other| other.outcome.recipients_with(|verdict| verdict.class == OutcomeClass::Accepted));
        accepted.any(|recipient| refused.contains(&recipient))
    }

    /// Counts it against a provider if it called the email invalid. If a second provider refused the email too and none
    /// took it, the email really is invalid, and nothing is counted.
    pub(super) fn judge_invalid(&mut self) {
        let attempts = &self.round.attempts;
        for attempt in attempts.iter().filter(|attempt| attempt.outcome.claims_invalid()) {
            let has_failed_over = self.has_failed_over(attempt, |verdict| verdict.claims_invalid);
            let mut others = attempts.iter().filter(|other| other.provider != attempt.provider);
            if !has_failed_over
                && others.any(|other| other.declines_all_remaining() || other.has_class(OutcomeClass::MessageRejected))
            {
                continue;
            }
            if let Some(ProviderProgress { provider, .. }) =
                self.providers.iter().find(|one| attempt.used_provider(one.provider.name()))
                && let Some(judged) = provider.health.apply(|health, now| {
                    health.on_refusal_as_invalid(&self.offer.message, attempt, has_failed_over, now.instant)
                })
            {
                self.round.conclusions.push((Conclusion::ProviderAtFault, judged));
            }
        }
    }
}
