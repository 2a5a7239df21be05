//! Replaces the providers and chains of a process when its settings are reloaded.

use std::{collections::BTreeMap, sync::Arc};

use postrider_config as config;
use postrider_email::delivery::ProviderName;
use postrider_monitoring::telemetry;
use postrider_provider::Provider;
use postrider_shared_health::{CircuitState, ProviderMode};

use super::{Chain, Chains, ManagedProviders, UnknownProvider, managed_provider::ManagedProvider};

/// A provider as the settings define it.
pub struct ConfiguredProvider {
    /// The adapter to use. If it is the one already in use, the provider is left unchanged.
    pub adapter: Arc<dyn Provider>,
    /// The provider's settings. They are applied only if the provider is added or its adapter is replaced.
    pub settings: config::Provider,
    /// The mode that an operator has set: on, draining or off. It counts only for a provider that this process does not
    /// have yet.
    pub mode: ProviderMode,
}

impl ManagedProviders {
    /// Replaces all providers, and returns the chains built from them. After an error nothing has changed.
    ///
    /// If a provider's adapter is replaced while its circuit is open or it is misconfigured, the provider is probed
    /// immediately. Sends that a replaced adapter still has in progress count toward the provider's limits. Rounds
    /// under way finish with the providers that they began with.
    pub fn replace(
        &self,
        providers: Vec<ConfiguredProvider>,
        chains: &BTreeMap<String, config::Chain>,
    ) -> Result<Chains, UnknownProvider> {
        for (name, chain) in chains {
            for provider in chain.providers() {
                if providers.iter().all(|configured| configured.adapter.name().as_str() != provider) {
                    return Err(UnknownProvider { chain: name.clone(), provider: ProviderName::new(provider) });
                }
            }
        }

        let before = self.providers.get();
        let mut after = BTreeMap::new();
        for provider in providers {
            let name = provider.adapter.name().clone();
            let managed = self.reuse_or_create(provider, before.get(&name));
            after.insert(name, managed);
        }
        for (name, removed) in before.iter().filter(|(name, _)| !after.contains_key(*name)) {
            removed.retire();
            self.context.registry.remove(name);
            telemetry::record_provider_removed(name);
        }
        self.providers.set(after);

        let built = chains.iter().map(|(name, chain)| Ok((name.clone(), Chain::new(name, chain, self)?))).collect();
        self.context.registry.retain_chains(|name| chains.contains_key(name));
        built
    }

    fn reuse_or_create(
        &self,
        provider: ConfiguredProvider,
        before: Option<&Arc<ManagedProvider>>,
    ) -> Arc<ManagedProvider> {
        let ConfiguredProvider { adapter, settings, mode } = provider;
        match before {
            Some(before) if Arc::ptr_eq(&before.adapter, &adapter) => before.clone(),
            Some(before) => Arc::new(before.replace_with(adapter, settings)),
            None => {
                telemetry::record_provider_added(adapter.name());
                telemetry::init_circuit_change_counters(adapter.name(), CircuitState::ALL.map(CircuitState::label));
                Arc::new(ManagedProvider::new(adapter, settings, mode, &self.context))
            }
        }
    }
}
