//! Finds the providers of a chain that are demoted for a message.

use std::sync::Arc;

use time::OffsetDateTime;

use super::{Chain, Offer, managed_provider::ManagedProvider};
use crate::{
    email::delivery::{DemotionKey, DemotionWait, ProviderName},
    provider::health::{Demotion, DemotionScope, DemotionStrength},
};

/// The providers that are demoted for one message, each with its strongest demotion.
#[derive(Clone, Default)]
pub(super) struct DemotedProviders {
    pub(super) providers: Vec<(Arc<ManagedProvider>, Demotion)>,
    /// When they were found; `None` if there are none.
    pub(super) found_at: Option<OffsetDateTime>,
}

impl DemotedProviders {
    /// Considers the message's open recipients. Leaves out a provider that the message, as a copy, must not go through.
    pub(super) fn find(chain: &Chain, offer: &Offer) -> Self {
        let mut demoted = Self::default();
        for provider in chain.providers().filter(|provider| !offer.avoids(provider.name())) {
            demoted.add(provider, provider.health.demotion_for(&offer.message.email, &offer.open));
        }
        demoted
    }

    /// The demotions that blocked messages wait for and that have not ended, in their current state.
    pub(super) fn still_demoted(chain: &Chain, wait: &DemotionWait) -> Self {
        let mut demoted = Self::default();
        for DemotionKey { provider, sender_domain, recipient_domain } in wait.demotions.iter().cloned() {
            if let Some(provider) = chain.provider(&provider) {
                let scope = DemotionScope { recipient_domain, sender_domain };
                demoted.add(provider, provider.health.demotion_with_scope(&scope));
            }
        }
        demoted
    }

    fn add(&mut self, provider: &Arc<ManagedProvider>, demotion: Option<Demotion>) {
        if let Some(demotion) = demotion {
            self.providers.push((provider.clone(), demotion));
            self.found_at = Some(provider.now());
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.providers.is_empty()
    }

    pub(super) fn get(&self, provider: &ProviderName) -> Option<&Demotion> {
        self.providers.iter().find(|(demoted, _)| demoted.name() == provider).map(|(_, demotion)| demotion)
    }

    /// The strength of a provider's demotion. `None`, for a provider that is not demoted, sorts first.
    pub(super) fn strength(&self, provider: &ProviderName) -> Option<DemotionStrength> {
        self.get(provider).map(Demotion::strength)
    }

    /// Whether `provider` is less demoted than `other`.
    pub(super) fn is_better(&self, provider: &ProviderName, other: &ProviderName) -> bool {
        self.strength(provider) < self.strength(other)
    }

    /// The provider's demotion, if it is a suspension.
    pub(super) fn suspension(&self, provider: &ProviderName) -> Option<&Demotion> {
        self.get(provider).filter(|demotion| demotion.strength() == DemotionStrength::Suspended)
    }

    pub(super) fn any_covers_all(&self) -> bool {
        self.providers.iter().any(|(_, demotion)| demotion.covers_all())
    }

    pub(super) fn keys(&self) -> Vec<DemotionKey> {
        let keys = self.providers.iter().map(|(provider, demotion)| DemotionKey {
            provider: provider.name().clone(),
            sender_domain: demotion.scope.sender_domain.clone(),
            recipient_domain: demotion.scope.recipient_domain.clone(),
        });
        keys.collect()
    }
}
