//! Applies the [`CopyLimit`] of an email to the providers of its chain, and finds the signs of recovery.

use postrider_email::delivery::{ChainFacts, CopyLimit, HoldBack};
use time::OffsetDateTime;

use super::{Chain, managed_provider::ManagedProvider};

impl Chain {
    /// For how long the provider is held back because it may have sent the email; `None` if it may be asked.
    pub(crate) fn hold_back(&self, provider: &ManagedProvider, limit: &CopyLimit) -> Option<HoldBack> {
        // Nearly every email leaves here, without a look at the health of the providers.
        limit.copies.last_at(provider.name())?;
        let without_copy = self.provider_names().filter(|name| limit.copies.last_at(name).is_none());
        // The early steps are kept for a provider that goes first. It may be busy with a probe just after its recovery.
        let goes_first = |provider: &ManagedProvider| self.goes_first(provider, limit);
        let may_go_early = goes_first(provider) || !self.providers().any(|other| goes_first(other));
        // A sign from one counts for all, since the email may be what fails there, and another may have had only a brief
        // fault.
        let signs = self.providers().filter_map(|one| limit.copies.counted_sign(one.name(), one.last_sign_at()?));
        let repairs = self.providers().filter_map(|one| one.health.read(|health| health.repaired_at()));
        let facts = ChainFacts {
            providers: self.providers().count(),
            providers_without_copy: without_copy.count(),
            last_sign_at: signs.chain(repairs).max().filter(|_| may_go_early),
        };
        limit.hold_back(provider.name(), provider.capabilities().idempotency, facts, self.clock.now())
    }

    pub(crate) fn goes_first(&self, provider: &ManagedProvider, limit: &CopyLimit) -> bool {
        limit.goes_first(provider.name(), provider.last_sign_at(), self.clock.now())
    }
}

impl ManagedProvider {
    /// Its last sign of recovery, or its last repair by an operator.
    pub(crate) fn last_sign_at(&self) -> Option<OffsetDateTime> {
        self.health.read(|health| health.evidence().last_sign_at().max(health.repaired_at()))
    }
}
