//! Shares provider health with other processes, and checks whether misconfigured accounts work again.

use std::{
    collections::BTreeMap,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use futures_util::future::join_all;
use postrider_email::delivery::ProviderName;
use postrider_provider::{Provider, guarded_check};
use postrider_shared_health::{Evidence, FinishedCheck, HealthChange, LimitShare, LimitUsage, ProviderStatus};
use tokio::time::sleep;

use super::{
    ManagedProviders,
    clock_pair::ClockPair,
    health::{MIN_SHARED_COOLDOWN, ProviderHealth},
    managed_provider::ManagedProvider,
};

impl ManagedProviders {
    /// Sets this process's share of each provider's concurrency and rate limits. For a provider that is not listed,
    /// this process may use the whole limits.
    pub fn set_shares(&self, shares: &BTreeMap<ProviderName, LimitShare>) {
        for (name, provider) in self.providers.get().iter() {
            provider.admission.set_share(shares.get(name).copied().unwrap_or_default());
        }
    }

    /// Sets what all processes together have used of the plan limits.
    pub fn set_limit_usage(&self, usage: BTreeMap<ProviderName, Vec<LimitUsage>>) {
        self.context.registry.replace_limit_usage(usage);
    }

    /// Waits until there may be health changes to share.
    pub async fn changed(&self) {
        self.context.changed.notified().await;
    }

    /// Takes the health changes that are not shared yet.
    pub fn take_unshared(&self) -> Vec<(ProviderName, HealthChange)> {
        let clocks = ClockPair::now(&self.context.clock);
        let providers = self.providers.get();
        let mut unshared = Vec::new();
        for (name, provider) in providers.iter() {
            let mut changes = provider.health.apply(|health, _| health.take_unshared());
            if changes.cooldown.as_ref().is_some_and(|cooldown| cooldown.until <= clocks.instant + MIN_SHARED_COOLDOWN)
            {
                changes.forget_cooldown();
            }
            let changes = changes.map(|instant| clocks.to_time(instant));
            if !changes.is_empty() {
                unshared.push((name.clone(), changes));
            }
        }
        unshared
    }

    /// Puts back changes that could not be shared, so that `take_unshared` yields them again.
    pub fn restore_unshared(&self, provider: &ProviderName, changes: HealthChange) {
        let Some(provider) = self.get(provider) else { return };
        provider.health.apply(|health, now| health.on_failed_sharing(changes.map(|time| now.to_instant(time))));
    }

    /// Merges the shared status of all providers. A process without providers has nothing to merge into, so it copies
    /// the statuses unchanged to its registry, from which the API and readiness read the state of providers.
    pub fn merge_all(&self, statuses: Vec<ProviderStatus>) {
        if self.providers.get().is_empty() {
            self.context.registry.publish_shared(&statuses);
        }
        for status in statuses {
            self.merge(status);
        }
    }

    /// Merges the shared status of a provider and the mode set by an operator. Outdated versions are ignored.
    pub fn merge(&self, status: ProviderStatus) {
        let Some(provider) = self.get(&status.provider) else { return };
        provider.health.apply(|health, now| {
            health.on_shared_status(status, now);
            provider.trial_pacing.retain(health.demotions());
        });
    }

    /// Applies the result of a check that was made outside this module. It can end a misconfiguration, or correct the
    /// recorded cause. It never starts or extends one.
    pub fn record_check(&self, adapter: &Arc<dyn Provider>, finished: FinishedCheck<'_>) {
        let Some(provider) = self.with_adapter(adapter) else { return };
        provider.health.apply(|health, now| health.on_check(finished, now));
    }

    /// Merges the stored results of a provider's checks and emails, and returns them with those of this process.
    pub fn merge_evidence(&self, adapter: &Arc<dyn Provider>, stored: Evidence) -> Evidence {
        let Some(provider) = self.with_adapter(adapter) else { return stored };
        let is_stuck = provider.admission.is_stuck();
        provider.health.apply(|health, now| health.on_stored_evidence(stored, is_stuck, now))
    }

    /// The number of calls to the current providers.
    pub fn calls(&self) -> u64 {
        self.providers.get().values().map(|provider| provider.call_count.load(Ordering::Relaxed)).sum()
    }
}

/// A misconfigured account is checked this many times during the delay after a refused login (`account_rest`). An
/// account that allows few requests is checked once.
const CHECKS_PER_DELAY: u32 = 5;

/// The shortest time between two account checks.
const MIN_CHECK_DELAY: Duration = Duration::from_millis(10);

impl ManagedProviders {
    /// Periodically checks each misconfigured account at a provider that has its own API. Providers of the generic
    /// kinds `smtp` and `http` are not checked. Never returns.
    pub async fn check_accounts(&self) {
        loop {
            let providers = self.providers.get();
            let checks = async {
                let checked = providers.values().filter(|provider| provider.settings.has_account_checks());
                join_all(checked.map(|provider| check_account(provider))).await;
                std::future::pending().await
            };
            tokio::select! {
                () = checks => {}
                _ = self.providers.replaced(&providers) => {}
            }
        }
    }
}

async fn check_account(provider: &ManagedProvider) {
    let checks_per_delay = if provider.settings.check_allowance().is_some() { 1 } else { CHECKS_PER_DELAY };
    let delay = (provider.settings.login_delay() / checks_per_delay).max(MIN_CHECK_DELAY);
    loop {
        sleep(delay).await;
        // One of the processes that share the account checks it and tells the others.
        if !provider.admission.concurrency.share().is_first()
            || !provider.health.read(ProviderHealth::wants_account_check)
        {
            continue;
        }
        match guarded_check(&*provider.adapter).await {
            Ok(check) => {
                provider.health.apply(|health, now| health.on_account_check(check.signal, check.cause, now.instant));
                if let Some(backoff) = check.backoff {
                    sleep(backoff).await;
                }
            }
            Err(_) => tracing::error!(
                provider = provider.name().as_str(),
                "the adapter panicked during an account check; will check again"
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use postrider_config::{self as config, ApiProvider, ApiService, ProviderKind};
    use postrider_email::delivery::{OutcomeClass, ProviderSignal};
    use tokio::time::advance;

    use super::*;
    use crate::test_support::{MockProvider, TestChain, answer, offer, settings, summary};

    /// Only `a` has account checks, with these answers. A misconfigured account is unavailable for 300 s.
    fn test_chain(answers: impl IntoIterator<Item = ProviderSignal>) -> TestChain {
        test_chain_of(ProviderKind::Api(ApiProvider::new(ApiService::Resend)), answers)
    }

    fn test_chain_of(kind: ProviderKind, answers: impl IntoIterator<Item = ProviderSignal>) -> TestChain {
        let first = (MockProvider::new("a").with_account_checks(answers), config::Provider { kind, ..settings() });
        let test = TestChain::with_settings([first, (MockProvider::new("b"), settings())]);
        let providers = test.providers.clone();
        tokio::spawn(async move { providers.check_accounts().await });
        test
    }

    async fn misconfigure(test: &TestChain) {
        test.mock("a").will([answer(OutcomeClass::Misconfigured, ProviderSignal::Misconfigured)]);
        assert_eq!(summary(&test.send(offer(1)).await), "a:MISCONFIGURED b:ACCEPTED");
    }

    async fn advance_seconds(seconds: u64) {
        for _ in 0..seconds {
            advance(Duration::from_secs(1)).await;
            tokio::task::yield_now().await;
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_fixed_account_becomes_available_without_a_message() {
        let test = test_chain([ProviderSignal::Misconfigured, ProviderSignal::Neutral, ProviderSignal::Healthy]);
        misconfigure(&test).await;
        advance_seconds(170).await;
        assert_eq!(summary(&test.send(offer(1)).await), "b:ACCEPTED a(misconfigured)");
        advance_seconds(20).await;
        assert_eq!(summary(&test.send(offer(1)).await), "a:ACCEPTED");
        assert_eq!(test.mock("a").account_checks(), 3);
        advance_seconds(1000).await;
        assert_eq!(test.mock("a").account_checks(), 3, "a working account is not checked");
    }

    #[tokio::test(start_paused = true)]
    async fn no_message_probes_an_account_while_its_check_fails() {
        let test = test_chain(vec![ProviderSignal::Misconfigured; 100]);
        misconfigure(&test).await;
        advance_seconds(1500).await;
        assert_eq!(summary(&test.send(offer(1)).await), "b:ACCEPTED a(misconfigured)");
        assert_eq!(test.mock("a").calls(), 1);
    }

    #[tokio::test(start_paused = true)]
    async fn a_wrong_account_check_is_ignored_until_a_message_succeeds() {
        let test = test_chain(vec![ProviderSignal::Healthy; 100]);
        misconfigure(&test).await;
        advance_seconds(61).await;
        misconfigure(&test).await;
        assert_eq!(test.mock("a").account_checks(), 1);
        advance_seconds(298).await;
        assert_eq!(test.mock("a").account_checks(), 1);
        assert_eq!(summary(&test.send(offer(1)).await), "b:ACCEPTED a(misconfigured)");
        advance_seconds(3).await;
        assert_eq!(summary(&test.send(offer(1)).await), "a:ACCEPTED");
        misconfigure(&test).await;
        advance_seconds(61).await;
        assert_eq!(test.mock("a").account_checks(), 2);
    }

    #[tokio::test(start_paused = true)]
    async fn a_relay_and_a_gateway_get_no_account_checks() {
        for kind in [settings().kind, ProviderKind::Http(config::HttpProvider::new("http://127.0.0.1:1"))] {
            let test = test_chain_of(kind, []);
            misconfigure(&test).await;
            advance_seconds(301).await;
            assert_eq!(test.mock("a").account_checks(), 0);
            assert_eq!(summary(&test.send(offer(1)).await), "a:ACCEPTED");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn only_the_first_process_checks_accounts() {
        let test = test_chain(vec![ProviderSignal::Healthy; 100]);
        test.providers.set_shares(&[(ProviderName::new("a"), LimitShare::new(1, 3))].into());
        misconfigure(&test).await;
        advance_seconds(200).await;
        assert_eq!(test.mock("a").account_checks(), 0);
    }
}
