//! Withholds a message from demoted providers, and says when it may go on. `wait_rule.rs` has the rule.
//!
//! A suspended provider is always *withheld*, and a blocked or slow one while a better provider is worth waiting for.
//! If no other provider takes the message, it is blocked: it waits in the outbox, without a send slot.
//!
//! A message is *diverted* if a demotion sends it to a provider that it was not claimed for. Nothing else limits the
//! number of such messages, so each needs one of a few *places* at that provider, and is blocked if it gets none.

use std::{sync::Arc, time::Duration};

use time::OffsetDateTime;
use tokio::time::Instant;

use super::{
    BlockState, CapacityReservation, Chain, DemotionPolicy,
    block_reason::call_context_of,
    demoted_providers::DemotedProviders,
    demotions::{describe, may_risk_trial, tolerates_trial},
    failover::FailoverRound,
    managed_provider::{ManagedProvider, health_tracker::CallContext},
    wait_rule::BetterProvider,
};
use crate::{
    email::{
        delivery::{BlockReason, DemotionWait, OutcomeClass, ProviderName, SkipEnd},
        message::Priority,
    },
    provider::health::DemotionStrength,
};

impl Chain {
    /// Checks how many of the messages that wait because of a demotion may be claimed.
    pub(crate) fn check_wait(&self, reason: &BlockReason, wait: &DemotionWait, policy: DemotionPolicy) -> BlockState {
        let demoted = DemotedProviders::still_demoted(self, wait);
        let call = CallContext { priority: wait.priority, ..call_context_of(reason) };
        let candidates = || self.providers().filter(|provider| self.is_candidate(provider, reason));
        let has_better = |provider: &ManagedProvider| {
            let mut better = candidates().filter(|other| demoted.is_better(other.name(), provider.name()));
            better.any(|other| other.state_for(call).is_worth_waiting_for(policy.slow_after, policy.slow_after))
        };

        let state = self.check_providers(reason, call, |provider| match demoted.strength(provider.name()) {
            Some(DemotionStrength::Suspended) => 0,
            Some(_) if wait.is_for_better_provider && has_better(provider) => 0,
            _ if provider.health.calls_left().is_some() => provider.free_capacity(),
            _ => provider.free_places(&demoted, wait.priority, policy),
        });
        let wants_trial = |provider: &Arc<ManagedProvider>| {
            let Some(demotion) = demoted.suspension(provider.name()) else { return false };
            policy.wants_message_as_trial(demotion, provider.now())
                && wait.tolerates_trial
                && may_risk_trial(provider, demotion)
                && provider.health.admits(call).is_ok()
                && !has_better(provider)
        };
        if state == BlockState::Blocked && reason.bound_to.is_none() && candidates().any(wants_trial) {
            return BlockState::Probe(1);
        }
        state
    }
}

impl ManagedProvider {
    fn state_for(&self, call: CallContext<'_>) -> BetterProvider {
        let unavailable = self.health.admits(call).err();
        let end = unavailable.as_ref().filter(|unavailable| unavailable.has_known_end).map(|known| known.until);
        BetterProvider {
            reason: unavailable.map(|unavailable| unavailable.reason),
            unavailable_for: end.map(|end| end.saturating_duration_since(Instant::now())).unwrap_or_default(),
            down_for: self.health.down_for(),
        }
    }

    /// How many more diverted messages of this priority may be sent here, or queue for it.
    fn free_places(&self, demoted: &DemotedProviders, priority: Priority, policy: DemotionPolicy) -> usize {
        let capacity = self.admission.capacity();
        if capacity == 0 {
            return 0;
        }
        // If only some emails are diverted, half of the send slots stay free for the others.
        let places = if demoted.any_covers_all() { capacity } else { capacity.min(policy.send_slots.div_ceil(2)) };
        // A mailing cannot take the last places from more urgent messages.
        let extra_places = match priority {
            Priority::High => 2,
            Priority::Normal => 1,
            Priority::Bulk => 0,
        };
        (places + extra_places).saturating_sub(self.admission.diverted.get())
    }
}

impl FailoverRound {
    /// Decides whether the provider gets the message in spite of a demotion. If it does, the message may be its trial.
    pub(super) async fn withholds_from(&mut self, provider: &Arc<ManagedProvider>) -> bool {
        let Some(demotion) = self.demoted.get(provider.name()).cloned() else { return false };
        if self.trial_of.as_ref() == Some(provider.name()) {
            return false;
        }

        let is_withheld = if demotion.strength() == DemotionStrength::Suspended {
            let is_suitable = !self.offer.only_first
                && tolerates_trial(&self.offer)
                && may_risk_trial(provider, &demotion)
                && !self.has_better_than(provider, self.offer.demotion_policy.slow_after);
            !(is_suitable && self.claim_trial(provider, &demotion).await)
        } else if self.has_better_than(provider, self.time_left_to_wait(provider)) {
            true
        } else {
            // The message goes there anyway, so a trial adds no risk. A retry says too little to be one.
            if self.offer.try_first.is_none() && self.offer.try_last.is_none() {
                self.claim_trial(provider, &demotion).await;
            }
            false
        };
        if is_withheld {
            self.withheld.push(provider.name().clone());
        }
        is_withheld
    }

    /// Whether a better provider has had its turn in this round, and is worth waiting for.
    fn has_better_than(&self, provider: &ManagedProvider, time_left: Duration) -> bool {
        let others = self.other_recipients(&self.offered);
        let mut earlier = self.provider_order.iter().take_while(|other| other.name() != provider.name());
        earlier.any(|other| {
            let state = other.state_for(self.call_context(other));
            self.demoted.is_better(other.name(), provider.name())
                && !self.chain.excludes(other)
                && self.incapable_reason(other, &self.offered, others).is_none()
                && !self.has_refused(other.name())
                && state.is_worth_waiting_for(time_left, self.offer.demotion_policy.slow_after)
        })
    }

    /// Whether the provider has refused the message in this round, in a way that waiting does not change.
    fn has_refused(&self, provider: &ProviderName) -> bool {
        let temporary = [OutcomeClass::Unavailable, OutcomeClass::Throttled, OutcomeClass::QuotaUsedUp];
        let last_attempt = self.round.attempts.iter().rfind(|attempt| attempt.used_provider(provider));
        last_attempt.is_some_and(|attempt| !temporary.into_iter().any(|class| attempt.has_class(class)))
    }

    /// When a blocked or slow provider may get the message; `None` for any other provider.
    fn wait_end(&self, provider: &ProviderName) -> Option<OffsetDateTime> {
        let demotion = self.demoted.get(provider).filter(|_| self.demoted.suspension(provider).is_none())?;
        let now = self.demoted.found_at?;
        Some(self.offer.times.wait_end(demotion, self.offer.demotion_policy.slow_after, now))
    }

    fn time_left_to_wait(&self, provider: &ManagedProvider) -> Duration {
        let time_left = self.wait_end(provider.name()).map(|end| end - provider.now());
        time_left.and_then(|time_left| time_left.try_into().ok()).unwrap_or_default()
    }

    /// Until when the message queues for a better provider before it goes to this demoted one.
    pub(super) fn deadline_before(&self, demoted: &ManagedProvider) -> Instant {
        if self.wait_end(demoted.name()).is_none() {
            return self.offer.deadline;
        }
        self.offer.deadline.min(Instant::now() + self.time_left_to_wait(demoted))
    }

    /// The demoted provider that would come before this one without demotions, if there is one.
    pub(super) fn diverted_from(&self, provider: &ManagedProvider) -> Option<Arc<ManagedProvider>> {
        if self.demoted.is_empty() || self.is_preferred(provider.name()) {
            return None;
        }
        let usual_order = self.usual_order();
        let mut earlier = usual_order.iter().take_while(|other| other.name() != provider.name());
        earlier.find(|other| self.demoted.is_better(provider.name(), other.name())).cloned()
    }

    /// Takes a place at a provider that the message is diverted to; `None` if all are taken.
    pub(super) fn take_place(&self, provider: &ManagedProvider) -> Option<CapacityReservation> {
        let free = provider.free_places(&self.demoted, self.offer.message.priority, self.offer.demotion_policy);
        (free > 0).then(|| provider.admission.diverted.add_one())
    }

    /// Records the withheld providers if no other has taken the message. They come last, since the outbox keeps only
    /// the skips after the last attempt, and the next round reads the end of the wait from there.
    pub(super) fn record_withheld(&mut self) {
        if self.offered.is_empty() {
            return;
        }
        for provider in self.withheld.clone() {
            let Some(demotion) = self.demoted.get(&provider) else { continue };
            let reason = describe(demotion);
            let until = self.wait_end(&provider).map_or(SkipEnd::Unknown, SkipEnd::AfterWait);
            self.skip(&provider, reason, until);
        }
    }

    /// Whether a demotion has kept the message from this provider in this round, directly or for lack of a place.
    pub(super) fn is_kept_from(&self, provider: &ProviderName) -> bool {
        let is_full = !self.demoted.is_empty() && self.busy.iter().any(|busy| busy.name() == provider);
        is_full || self.withheld.contains(provider)
    }

    /// The part of the block reason that is about demotions; `None` if they are not why the message waits.
    pub(super) fn demotion_wait(&self) -> Option<DemotionWait> {
        if !self.provider_order.iter().any(|provider| self.is_kept_from(provider.name())) {
            return None;
        }
        Some(DemotionWait {
            demotions: self.demoted.keys(),
            is_for_better_provider: self.round.wait_end().is_some(),
            tolerates_trial: tolerates_trial(&self.offer),
            priority: self.offer.message.priority,
            client: self.offer.message.client.clone(),
        })
    }
}

#[cfg(test)]
mod tests;
