//! Takes the [`ProviderSnapshot`] that `decision.rs` decides by: what this process knows about one provider of a chain.

use std::time::Duration;

use postrider_shared_health::{Availability, ProviderFacts, Rank};
use tokio::time::Instant;

use super::{
    Chain, DemotionPolicy, call_context::CallContext, decision::ProviderSnapshot, demotions::DemotedProviders,
    managed_provider::ManagedProvider,
};

impl Chain {
    /// The provider's current state, as this call finds it.
    pub(crate) fn snapshot(
        &self,
        provider: &ManagedProvider,
        call: CallContext<'_>,
        demoted: &DemotedProviders,
        policy: DemotionPolicy,
    ) -> ProviderSnapshot {
        let health = provider.health.view(call);
        let is_excluded = self.excludes(provider, call);
        let facts =
            ProviderFacts { is_excluded, by_plan_limit: provider.admission.plan.fits(call).err(), ..health.facts };
        // An awaited email asks a slow provider as late as one that fails.
        let yields_to_backup = call.is_awaited() && health.slowness.is_some() && self.has_prompt_backup(call);
        let best_rank = if yields_to_backup { Rank::Failing } else { Rank::Working };
        ProviderSnapshot {
            availability: Availability {
                unavailable: facts.unavailable(Instant::now()),
                rank: provider.rank(health.rank, demoted.strength(provider.name())).max(best_rank),
            },
            overflows: self.overflows(provider),
            has_slots: provider.admission.has_slots(),
            has_diversion_slot: demoted.is_empty() || provider.free_diversion_slots(demoted, call.priority, policy) > 0,
            down_for: health.down_for,
            failing_for: if is_excluded { Duration::MAX } else { health.failing_for },
            is_down: health.is_down,
            yields_until: health.yields_until,
            is_prompt: health.slowness.is_none() && !health.refuses_sender,
            was_last_call_slow: health.was_last_call_slow,
        }
    }

    /// Whether a provider is known to work, and is not slow.
    fn has_prompt_backup(&self, call: CallContext<'_>) -> bool {
        self.providers().any(|other| {
            let health = other.health.view(call);
            health.slowness.is_none() && health.is_proven_backup && health.is_on && !self.excludes(other, call)
        })
    }
}
