//! Reads the state of a chain's providers into the [`Candidate`]s that `decision.rs` decides about.

use std::{sync::Arc, time::Duration};

use postrider_config::WhenBusy;
use postrider_shared_health::{Availability, MODE_RECHECK_DELAY, Rank, UnavailableReason};
use tokio::time::Instant;

use super::{
    Chain, Offer,
    clock_pair::ClockPair,
    decision::{Candidate, Preference, Trial, Turn},
    demotions::DemotedProviders,
    managed_provider::{ManagedProvider, cooldown::Unavailable, health_tracker::CallContext},
};

impl Chain {
    /// The providers that may get a message, in the order that they have if all work.
    ///
    /// The order is rotated so that `try_last` comes last. Rotating, unlike moving it to the end, gives every provider
    /// its turn in some round, even if two of them keep failing.
    pub(crate) fn usual_order(&self, offer: &Offer) -> Vec<Arc<ManagedProvider>> {
        let mut order: Vec<_> = self.provider_order(offer.message.id).cloned().collect();
        if let Some(last) = order.iter().position(|provider| offer.try_last.as_ref() == Some(provider.name())) {
            order.rotate_left(last + 1);
        }
        order.sort_by_key(|provider| offer.preference(provider.name()));
        order.retain(|provider| !offer.only_first || offer.preference(provider.name()) == Preference::First);
        order
    }

    /// Builds the candidate from the provider's current state. The caller adds what depends on the message's attempts.
    pub(crate) fn candidate(
        &self,
        provider: &ManagedProvider,
        position: usize,
        call: CallContext<'_>,
        demoted: &DemotedProviders,
    ) -> Candidate {
        let health = provider.health.for_call(call);
        let is_excluded = self.excludes(provider, call);
        let excluded =
            || Unavailable::recheck_at(Instant::now() + MODE_RECHECK_DELAY, UnavailableReason::Misconfigured);
        let best_rank = if self.yields_to_backup(provider, call) { Rank::Failing } else { Rank::Working };
        Candidate {
            name: provider.name().clone(),
            position,
            incapable: None,
            availability: Availability {
                unavailable: is_excluded.then(excluded).or(health.unavailable),
                rank: provider.rank(call, demoted.strength(provider.name())).max(best_rank),
            },
            preference: Preference::Usual,
            turn: Turn::Open,
            trial: Trial::No,
            overflows: provider.when_busy() == WhenBusy::Next,
            rate_wait_end: None,
            has_slots: provider.admission.has_slots(),
            has_place: true,
            down_for: health.down_for,
            failing_for: if is_excluded { Duration::MAX } else { health.failing_for },
            is_down: health.is_down,
            yields_until: health.yields_until,
            wait_end: None,
        }
    }

    /// Whether the call is urgent, the provider announces delays, and another is known to work without them.
    fn yields_to_backup(&self, provider: &ManagedProvider, call: CallContext<'_>) -> bool {
        let is_usable = |other: &ManagedProvider| other.health.is_on() && !self.excludes(other, call);
        call.is_urgent
            && provider.announces_delays()
            && self
                .providers()
                .any(|other| !other.announces_delays() && other.health.is_proven_backup() && is_usable(other))
    }

    /// When a blocked or slow provider may get the message; `None` for any other provider.
    pub(crate) fn wait_end(
        &self,
        provider: &ManagedProvider,
        demoted: &DemotedProviders,
        offer: &Offer,
    ) -> Option<Instant> {
        let demotion = demoted.get(provider.name()).filter(|demotion| !demotion.is_suspension())?;
        let better = self.providers().filter(|other| demoted.strength(other.name()) < Some(demotion.strength()));
        let progress_at = better.filter_map(|other| other.health.accepted_at()).max();
        let clocks = ClockPair::now(&self.clock);
        let slow_after = offer.demotion_policy.slow_after;
        Some(clocks.to_instant(offer.times.wait_end(demotion, progress_at, slow_after, clocks.time)))
    }

    /// Whether ordinary emails go past this provider, because a better one is available.
    pub(crate) fn bypasses(&self, provider: &ManagedProvider) -> bool {
        let rank_of = |one: &ManagedProvider| one.rank(CallContext::ANY_MESSAGE, one.health.demotion_for_all());
        let rank = rank_of(provider);
        let is_better =
            |other: &Arc<ManagedProvider>| rank_of(other) < rank && !self.excludes(other, CallContext::ANY_MESSAGE);
        rank > Rank::Working && self.providers().any(|other| is_better(other) && other.is_ready())
    }
}
