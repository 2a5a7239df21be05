//! The demotions that apply to one message, and when a message may be the trial of a demoted provider.
//!
//! A message is *diverted* if a demotion sends it to a provider that it was not claimed for. Nothing else limits the
//! number of such messages, so each needs one of a few *diversion slots* at that provider, and is blocked if it
//! gets none.

use std::time::Duration;

use postrider_email::{
    delivery::{DemotionKey, DemotionWait, ProviderName},
    message::Priority,
};
use postrider_primitives::rfc3339;
use postrider_shared_health::{Demotion, DemotionScope, DemotionStrength};
use tokio::time::Instant;

use super::{Chain, Offer, call_context::CallContext, clock_pair::ClockPair, managed_provider::ManagedProvider};

/// Of the emails that a demotion diverts to other providers, at most one in this many is used as a trial.
pub(crate) const EMAILS_PER_TRIAL: u32 = 10;

/// Once the trial of a suspended provider is due, only emails that [tolerate one](tolerates_trial) may claim it for
/// this long. After that, any email may.
const HEAD_START: Duration = Duration::from_secs(30);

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

/// The providers that are demoted for one message, each with its strongest demotion.
#[derive(Default)]
pub(crate) struct DemotedProviders(Vec<(ProviderName, Demotion)>);

impl DemotionPolicy {
    /// Whether a client's message should be the next trial. If test emails are configured, they are the trials of a
    /// provider that is demoted for all emails, until a plan limit stops them.
    pub(crate) fn wants_as_trial(
        &self,
        provider: &ManagedProvider,
        demotion: &Demotion,
        tolerates_trial: bool,
    ) -> bool {
        let now = provider.now();
        let has_test_emails = self.has_test_emails && !provider.admission.plan.stops_test_emails();
        let due_by = if demotion.is_suspension() && !tolerates_trial { now - HEAD_START } else { now };
        demotion.is_trial_due(due_by) && !(has_test_emails && demotion.covers_all())
    }
}

impl DemotedProviders {
    /// Considers the message's open recipients. Leaves out a provider that the message, as a copy, must not go through.
    pub(crate) fn find(chain: &Chain, offer: &Offer) -> Self {
        let providers = chain.providers().filter(|provider| !offer.avoids(provider.name()));
        let demoted = providers.filter_map(|provider| {
            let demotion = provider.health.read(|health| health.demotion_for(&offer.message.email, &offer.open))?;
            Some((provider.name().clone(), demotion))
        });
        Self(demoted.collect())
    }

    /// The demotions that blocked messages wait for and that have not ended, in their current state.
    pub(crate) fn still_demoted(chain: &Chain, wait: Option<&DemotionWait>) -> Self {
        let keys = wait.into_iter().flat_map(|wait| wait.demotions.iter().cloned());
        let demoted = keys.filter_map(|DemotionKey { provider, sender_domain, recipient_domain }| {
            let scope = DemotionScope { recipient_domain, sender_domain };
            let demotion = chain.provider(&provider)?.health.read(|health| {
                let matching = health.demotions().iter().filter(|demotion| demotion.scope == scope);
                matching.max_by_key(|demotion| demotion.strength()).cloned()
            })?;
            Some((provider, demotion))
        });
        Self(demoted.collect())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn get(&self, provider: &ProviderName) -> Option<&Demotion> {
        self.0.iter().find(|(demoted, _)| demoted == provider).map(|(_, demotion)| demotion)
    }

    /// The strength of a provider's demotion. `None`, for a provider that is not demoted, sorts first.
    pub(crate) fn strength(&self, provider: &ProviderName) -> Option<DemotionStrength> {
        self.get(provider).map(Demotion::strength)
    }

    /// The provider's demotion, if it is a suspension.
    pub(crate) fn suspension(&self, provider: &ProviderName) -> Option<&Demotion> {
        self.get(provider).filter(|demotion| demotion.is_suspension())
    }

    pub(crate) fn keys(&self) -> Vec<DemotionKey> {
        let keys = self.0.iter().map(|(provider, demotion)| DemotionKey {
            provider: provider.clone(),
            sender_domain: demotion.scope.sender_domain.clone(),
            recipient_domain: demotion.scope.recipient_domain.clone(),
        });
        keys.collect()
    }
}

impl ManagedProvider {
    /// How many more diverted messages of this priority may be sent here, or queue for it.
    pub(crate) fn free_diversion_slots(
        &self,
        demoted: &DemotedProviders,
        priority: Priority,
        policy: DemotionPolicy,
    ) -> usize {
        let capacity = self.admission.capacity();
        if capacity == 0 {
            return 0;
        }
        // If only some emails are diverted, half of the send slots stay free for the others.
        let diverts_all = demoted.0.iter().any(|(_, demotion)| demotion.covers_all());
        let slots = if diverts_all { capacity } else { capacity.min(policy.send_slots.div_ceil(2)) };
        // A mailing cannot take the last slots from more urgent messages.
        let extra_slots = match priority {
            Priority::High => 2,
            Priority::Normal => 1,
            Priority::Bulk => 0,
        };
        (slots + extra_slots).saturating_sub(self.admission.diverted.get())
    }
}

pub(crate) fn tolerates_trial(offer: &Offer) -> bool {
    offer.message.tolerates_trial(offer.times.expire_at)
}

pub(crate) fn describe(demotion: &Demotion) -> String {
    let since = rfc3339::rounded_up(demotion.demoted_at);
    format!("demoted for {} since {since}: {}", demotion.emails(), demotion.evidence())
}

impl Chain {
    /// When a blocked or slow provider may get the message; `None` for any other provider.
    pub(crate) fn wait_end(
        &self,
        provider: &ManagedProvider,
        demoted: &DemotedProviders,
        offer: &Offer,
    ) -> Option<Instant> {
        let demotion = demoted.get(provider.name()).filter(|demotion| !demotion.is_suspension())?;
        let better = self.providers().filter(|other| demoted.strength(other.name()) < Some(demotion.strength()));
        let progress_at = better.filter_map(|other| other.health.view(CallContext::ANY_MESSAGE).accepted_at).max();
        let clocks = ClockPair::now(&self.clock);
        let slow_after = offer.demotion_policy.slow_after;
        Some(clocks.to_instant(offer.times.wait_end(demotion, progress_at, slow_after, clocks.time)))
    }
}

#[cfg(test)]
mod tests;
#[cfg(test)]
mod waiting_tests;
