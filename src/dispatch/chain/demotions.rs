//! Applies demotions to a round: reorders the providers, runs trials, and explains both in the history.
//!
//! Providers are tried in the order of their demotions' strength. `waiting.rs` decides whether a demoted provider gets
//! a message that the better ones have not taken.

use std::time::Duration;

use time::OffsetDateTime;

use super::{Chain, Offer, failover::FailoverRound, managed_provider::ManagedProvider};
use crate::{
    email::{
        delivery::{ProviderName, SkipEnd},
        message::Priority,
    },
    primitives::rfc3339,
    provider::health::{Demotion, DemotionStrength},
};

/// Of the emails that a demotion diverts to other providers, at most one in this many is used as a trial.
const EMAILS_PER_TRIAL: u32 = 10;

/// The settings that decide what a chain does with demotions.
#[derive(Clone, Copy, Debug)]
pub struct DemotionPolicy {
    /// How long a message waits for a better provider (`events.slow_after`).
    pub slow_after: Duration,
    /// Whether test emails are configured (`checks.to`).
    pub has_test_emails: bool,
    /// How many messages the process sends concurrently (`dispatch.concurrency`).
    pub send_slots: usize,
}

impl DemotionPolicy {
    /// Whether a trial is due for which a client's message is needed. A test email is the trial of a provider that is
    /// demoted for all emails.
    pub(super) fn wants_message_as_trial(&self, demotion: &Demotion, now: OffsetDateTime) -> bool {
        demotion.is_trial_due(now) && !(self.has_test_emails && demotion.covers_all())
    }
}

impl Chain {
    /// Whether this provider is demoted for all emails, and a better one is available to take them.
    pub(super) fn bypasses(&self, provider: &ManagedProvider) -> bool {
        let Some(strength) = provider.health.strength_for_all() else { return false };
        self.providers().any(|other| {
            let is_better = other.health.strength_for_all().is_none_or(|other| other < strength);
            is_better && other.is_ready() && !self.excludes(other)
        })
    }
}

impl FailoverRound {
    /// Whether the chain has a provider that is less demoted for this message than this one.
    pub(super) fn is_last_resort(&self, provider: &ProviderName) -> bool {
        self.chain.providers().any(|other| self.demoted.is_better(other.name(), provider))
    }

    /// Makes the message the trial of a demoted provider, if a trial is due and the message may be moved for it.
    pub(super) async fn start_trial(&mut self) {
        // If an earlier round has fixed which provider comes first or last, a trial must not change that order.
        if self.offer.try_first.is_some() || self.offer.try_last.is_some() {
            return;
        }
        for (provider, demotion) in self.demoted.providers.clone() {
            let diverted_emails = provider.health.count_demoted_email(&demotion.scope);
            let is_suitable = diverted_emails >= EMAILS_PER_TRIAL && tolerates_trial(&self.offer);
            if is_suitable && self.claim_trial(&provider, &demotion).await {
                self.provider_order.sort_by_key(|other| other.name() != provider.name());
                return;
            }
        }
    }

    /// Tries to make this message the trial that is due, and returns whether it is. It does not try if the provider
    /// cannot send the message or is unavailable.
    pub(super) async fn claim_trial(&mut self, provider: &ManagedProvider, demotion: &Demotion) -> bool {
        if !self.offer.demotion_policy.wants_message_as_trial(demotion, provider.now()) {
            return false;
        }
        self.conversion.prepare(&self.offer.message, provider.capabilities()).await;
        let would_get_message =
            self.incapable_reason(provider, &self.offered, self.other_recipients(&self.offered)).is_none()
                && !self.chain.excludes(provider)
                && provider.health.admits(self.call_context(provider)).is_ok();
        let is_trial = would_get_message
            && provider.health.reserve_trial_claim(&demotion.scope)
            && self.offer.attempt_log.claim_trial(provider.name(), &demotion.scope).await;
        if is_trial {
            provider.health.record_trial(&demotion.scope);
            self.record_trial(provider.name(), demotion);
            self.trial_of = Some(provider.name().clone());
        }
        is_trial
    }

    /// Notes a trial in the history if the provider would not get the message without it.
    fn record_trial(&mut self, provider: &ProviderName, demotion: &Demotion) {
        let is_untouched = self.round.attempts.is_empty() && self.round.skipped.is_empty();
        // `excludes` is true for a sandbox account, which would accept the email and discard it.
        let first = self.provider_order.iter().find(|first| first.is_ready() && !self.chain.excludes(first));
        let noted_at = match first.map(|first| first.name()) {
            Some(displaced) if is_untouched && displaced != provider => displaced.clone(),
            _ if demotion.strength() == DemotionStrength::Suspended => provider.clone(),
            _ => return,
        };
        let reason = format!("this email is a trial of {provider}, which is {}", describe(demotion));
        self.skip(&noted_at, reason, SkipEnd::Never);
    }

    /// Records the demoted providers that would have been tried before this one.
    ///
    /// These entries only explain the order. So they use `SkipEnd::Never`, which means that the message does not wait
    /// for the skipped provider. Any other `SkipEnd` would make the message wait for a provider that may still decline
    /// it in this round.
    pub(super) fn record_demotions_before(&mut self, next: &ProviderName) {
        if self.demoted.is_empty() {
            return;
        }
        let usual_order = self.usual_order().into_owned();
        for provider in usual_order.iter().map(|provider| provider.name()).take_while(|provider| *provider != next) {
            let is_recorded = self.round.attempts.iter().any(|attempt| attempt.used_provider(provider))
                || self.round.skipped.iter().any(|skip| skip.provider == *provider);
            if !is_recorded && let Some(demotion) = self.demoted.get(provider) {
                let reason = describe(demotion);
                self.skip(provider, reason, SkipEnd::Never);
            }
        }
    }
}

/// Whether a trial may risk delaying or losing this message. A copy that must avoid a provider (`not_through`) is never
/// used, because its email has already had trouble being delivered.
pub(super) fn tolerates_trial(offer: &Offer) -> bool {
    let message = &offer.message;
    let expires = offer.times.expire_at.is_some();
    message.priority != Priority::High && !message.sensitive && !expires && message.not_through.is_none()
}

/// Whether a waiting message may be the trial of this suspended provider. Such a trial is probably lost, so the limit of
/// one in [`EMAILS_PER_TRIAL`] holds for it too, until a trial has passed.
pub(super) fn may_risk_trial(provider: &ManagedProvider, suspension: &Demotion) -> bool {
    suspension.trials_passed > 0 || provider.health.emails_since_trial(&suspension.scope) >= EMAILS_PER_TRIAL
}

pub(super) fn describe(demotion: &Demotion) -> String {
    let since = rfc3339::rounded_up(demotion.demoted_at);
    format!("demoted for {} since {since}: {}", demotion.emails(), demotion.evidence())
}

#[cfg(test)]
mod tests;
