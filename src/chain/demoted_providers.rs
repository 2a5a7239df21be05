//! Finds the providers of a chain that are demoted for a message.

use std::sync::Arc;

use super::{Chain, Offer, managed_provider::ManagedProvider};
use crate::{delivery::ProviderName, provider_health::Demotion};

/// The providers that are demoted for one message, each with its demotion.
#[derive(Clone, Default)]
pub(super) struct DemotedProviders(pub(super) Vec<(Arc<ManagedProvider>, Demotion)>);

impl DemotedProviders {
    pub(super) fn of(chain: &Chain, offer: &Offer) -> Self {
        let candidates = chain.providers().filter(|provider| !offer.avoids(provider.name()));
        let demoted = candidates.filter_map(|provider| {
            let demotion = provider.health.demotion_for(&offer.message.email, &offer.open)?;
            Some((provider.clone(), demotion))
        });
        Self(demoted.collect())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn get(&self, provider: &ProviderName) -> Option<&Demotion> {
        self.0.iter().find(|(demoted, _)| demoted.name() == provider).map(|(_, demotion)| demotion)
    }
}
