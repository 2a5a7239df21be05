//! Starts checks and test emails when they are due.
//!
//! There is no leader. Each process regularly reads the database record of each of its providers. It claims a due check
//! or test email by updating that record, so that no other process runs it too. Checks therefore continue when a
//! process stops, and also work when processes have different providers or run different releases of Postrider.

use std::{
    collections::BTreeMap,
    sync::{
        Arc, Weak,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use postrider_chain::ProviderInUse;
use postrider_config::{self as config, AccountFingerprint, Settings};
use postrider_email::delivery::{ProviderName, TestAddresses, TestEmail, TestEmailKind};
use postrider_primitives::boxed;
use postrider_provider::{LoginGate, Provider};
use postrider_shared_health::ProviderMode;
use postrider_store::{Notifier, ProviderRecord, StoreError};
use tokio::{
    task::JoinSet,
    time::{Instant, sleep},
};

use super::{
    Checker, chains_with,
    due::{RETRY_DIVISOR, has_regular_checks, is_email_due, is_trial_due, should_check},
    has_stopped_logins,
    refused_logins::{is_retry_due, must_stop_logins},
    report::CheckReporter,
    steps::TEST_TIMEOUT,
};

/// How often the records are read, unless checks are due more often.
const READ_INTERVAL: Duration = Duration::from_secs(10);

/// The shorter read interval. It applies while this process waits to retry a refused login. It also applies while this
/// process gets no database notifications, so that the requests of other processes are still answered in time.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// How often to look for refused logins, and for providers that a reload has added or changed. This needs no query.
const TICK_INTERVAL: Duration = Duration::from_secs(1);

/// Emails avoid a provider that has lost a test email for at most this many times `events.report_timeout`.
const LOST_TEST_EMAIL_LASTS: u32 = 3;

/// What this process has done for one adapter.
struct AdapterProgress {
    adapter: Weak<dyn Provider>,
    is_account_saved: bool,
    /// When this process last began a check.
    checked_at: Option<Instant>,
    /// Whether that check has failed.
    has_failed: Arc<AtomicBool>,
    /// The names of the provider's chains, as of the last call of `save_chains`.
    chains: Option<Vec<String>>,
}

impl AdapterProgress {
    fn new(adapter: &Arc<dyn Provider>) -> Self {
        Self {
            adapter: Arc::downgrade(adapter),
            is_account_saved: false,
            checked_at: None,
            has_failed: Arc::default(),
            chains: None,
        }
    }
}

/// The checks and test emails of a process.
pub struct Schedule {
    checker: Checker,
    progress: BTreeMap<ProviderName, AdapterProgress>,
    /// The account that this process last saved for each provider.
    accounts: BTreeMap<ProviderName, AccountFingerprint>,
    tasks: JoinSet<()>,
    reporter: CheckReporter,
}

impl Schedule {
    /// Tells the chains what is stored about their providers. Await it before sending, or the first emails could go to an
    /// account that is known to discard them.
    #[boxed]
    pub async fn start(checker: Checker) -> Self {
        let reporter = CheckReporter::register(checker.store.database.clock().clone());
        let settings = checker.settings();
        let providers = checker.providers.in_use();
        let (progress, accounts, tasks) = Default::default();
        let mut schedule = Self { checker, progress, accounts, tasks, reporter };
        schedule.record_adapters(&providers);
        if let Err(error) = schedule.read_records(&settings, &providers).await {
            tracing::debug!(%error, "the checks of providers could not be read; it is tried again");
        }
        schedule
    }

    /// Checks providers and sends test emails when they are due, answers the requests of other processes, and reports
    /// the results. Never returns; dropping the future aborts the running checks and test emails.
    #[boxed]
    pub async fn run(mut self, notifier: Notifier) {
        let mut next_read_at = Instant::now();
        loop {
            let settings = self.checker.settings();
            let providers = self.checker.providers.in_use();
            let has_refusals = providers.iter().any(has_unshared_refusals);
            if self.record_adapters(&providers) || has_refusals || next_read_at <= Instant::now() {
                if let Err(error) = self.start_what_is_due(&settings, &providers).await {
                    tracing::debug!(%error, "the checks of providers could not be read; it is tried again");
                }
                let awaits_retry = providers.iter().any(|provider| has_stopped_logins(&*provider.adapter));
                let max_interval = if notifier.is_listening() && !awaits_retry { READ_INTERVAL } else { POLL_INTERVAL };
                next_read_at = Instant::now() + read_interval(&settings, max_interval);
            }
            // Do not hold the adapters while waiting, since a reload may replace them.
            drop(providers);
            tokio::select! {
                () = sleep(TICK_INTERVAL) => continue,
                Some(_) = self.tasks.join_next() => {}
                () = notifier.next_test_request() => {}
                _ = self.checker.settings.replaced(&settings) => {}
            }
            next_read_at = Instant::now();
        }
    }

    /// Updates `progress` to match the current adapters. Returns whether any adapter was added.
    fn record_adapters(&mut self, providers: &[ProviderInUse]) -> bool {
        self.progress.retain(|_, progress| {
            providers.iter().any(|provider| Weak::ptr_eq(&progress.adapter, &Arc::downgrade(&provider.adapter)))
        });

        let count_before = self.progress.len();
        for ProviderInUse { adapter, .. } in providers {
            self.progress.entry(adapter.name().clone()).or_insert_with(|| AdapterProgress::new(adapter));
        }
        self.progress.len() > count_before
    }

    /// Reads the record of each provider, and shares its evidence with the chains.
    async fn read_records(
        &mut self,
        settings: &Settings,
        providers: &[ProviderInUse],
    ) -> Result<BTreeMap<String, ProviderRecord>, StoreError> {
        for provider in providers {
            self.save_account(provider).await?;
            self.checker.share_refused_logins(&*provider.adapter).await?;
        }
        let names: Vec<&str> = providers.iter().map(|provider| provider.adapter.name().as_str()).collect();
        let mut records = self.checker.store.checks.records(&names).await?;
        self.reporter.update(settings, &records, &self.checker.registry);
        for provider in providers {
            if let Some(record) = records.get_mut(provider.adapter.name().as_str()) {
                self.share_evidence(settings, provider, record);
            }
        }
        Ok(records)
    }

    async fn start_what_is_due(&mut self, settings: &Settings, providers: &[ProviderInUse]) -> Result<(), StoreError> {
        let records = self.read_records(settings, providers).await?;
        for provider in providers {
            let name = provider.adapter.name();
            let Some(record) = records.get(name.as_str()) else { continue };
            let mode = self.checker.registry.provider(name).unwrap_or_default().mode;
            let chains = chains_with(settings, name.as_str());
            self.stop_logins_if_needed(provider, record);
            // Do not check a provider that is in no chain: the operator expects no calls to it.
            if !chains.is_empty() && mode != ProviderMode::Off {
                self.check_if_due(&settings.checks, provider, record).await?;
            }
            let is_near_limit = record.limits.iter().any(|usage| usage.stops_test_emails());
            if !chains.is_empty()
                && mode == ProviderMode::On
                && !is_near_limit
                && !has_stopped_logins(&*provider.adapter)
            {
                self.send_email_if_due(settings, provider, record).await?;
            }
            if record.has_request {
                self.answer_requests(name).await?;
            }
            self.save_chains(name, chains, record).await?;
        }
        Ok(())
    }

    /// Tells the chains what all processes know about the provider, and adds to the record what only they know so far.
    fn share_evidence(&self, settings: &Settings, provider: &ProviderInUse, record: &mut ProviderRecord) {
        let mut evidence = std::mem::take(&mut record.evidence);
        evidence.describe_checks(has_regular_checks(settings, record), provider.adapter.is_check_free());
        // Only a test email ends this failure, and each lost one renews it. So an old one means that none is being
        // sent, as after the address was suppressed.
        let oldest = self.checker.store.database.clock().now() - settings.events.report_timeout * LOST_TEST_EMAIL_LASTS;
        evidence.forget_test_email_lost_by(oldest);
        let stored_slow_call = evidence.slow_call_at();
        record.evidence = self.checker.providers.merge_evidence(&provider.adapter, evidence);
        if record.evidence.slow_call_at() != stored_slow_call {
            self.checker.store.statistics.record_evidence(provider.adapter.name(), &record.evidence);
        }
    }

    /// Saves the fingerprint of the provider's account: the hashes of the settings that identify it. Saving a different
    /// fingerprint discards the provider's earlier results, so each adapter saves it only once. Otherwise processes
    /// with different settings would keep discarding each other's successes.
    async fn save_account(&mut self, provider: &ProviderInUse) -> Result<(), StoreError> {
        let (name, store) = (provider.adapter.name(), &self.checker.store);
        let Some(progress) = self.progress.get_mut(name).filter(|progress| !progress.is_account_saved) else {
            return Ok(());
        };
        let account = AccountFingerprint::from_provider(&provider.settings);
        let since = store.database.clock().now() - provider.since.elapsed();
        store.checks.save_account(name, &account, self.accounts.get(name), since).await?;
        self.accounts.insert(name.clone(), account);
        progress.is_account_saved = true;
        Ok(())
    }

    /// Closes this adapter's [`LoginGate`], which stops its logins, if one more refused login would be too risky. That
    /// is the case when the logins of other processes have been refused too often.
    fn stop_logins_if_needed(&self, provider: &ProviderInUse, record: &ProviderRecord) {
        let Some(gate) = provider.adapter.login_gate() else { return };
        let now = self.checker.store.database.clock().now();
        // The last time at which our password could be assumed right: our last accepted login, or else the time when
        // this process began to use these settings.
        let trusted_at = now - gate.accepted_at().unwrap_or(provider.since).elapsed();
        if must_stop_logins(provider.settings.login_delay(), trusted_at, record, now) {
            gate.close();
        }
    }

    async fn check_if_due(
        &mut self,
        settings: &config::Checks,
        provider: &ProviderInUse,
        record: &ProviderRecord,
    ) -> Result<(), StoreError> {
        let adapter = &provider.adapter;
        let Some(progress) = self.progress.get_mut(adapter.name()) else { return Ok(()) };
        let store = &self.checker.store;
        let now = store.database.clock().now();
        let last_check_age = progress.checked_at.map(|at| at.elapsed());
        let (is_first, is_due) = if has_stopped_logins(&**adapter) {
            // Only a check reopens the login gate, so this check runs even if regular checks are off.
            let is_due =
                is_retry_due(provider.settings.login_delay(), last_check_age.map(|age| now - age), record, now);
            (false, is_due && !has_unshared_refusals(provider))
        } else if settings.interval.is_zero() {
            return Ok(());
        } else {
            let local_failure_age = last_check_age.filter(|_| progress.has_failed.load(Ordering::Relaxed));
            (
                last_check_age.is_none(),
                should_check(settings.interval, local_failure_age, &provider.settings, record, now),
            )
        };
        if !is_first && !is_due {
            return Ok(());
        }
        // The first check runs even if the claim fails: this process's settings may differ from the settings that were
        // last checked.
        if store.checks.claim_check(adapter.name(), record).await? || is_first {
            progress.checked_at = Some(Instant::now());
            let (checker, adapter, has_failed) = (self.checker.clone(), adapter.clone(), progress.has_failed.clone());
            self.tasks.spawn(async move {
                let check = checker.check(&adapter, is_first).await;
                has_failed.store(check.failure().is_some(), Ordering::Relaxed);
            });
        }
        Ok(())
    }

    async fn send_email_if_due(
        &mut self,
        settings: &Settings,
        provider: &ProviderInUse,
        record: &ProviderRecord,
    ) -> Result<(), StoreError> {
        let (adapter, checks) = (&provider.adapter, &settings.checks);
        let Some((from, to)) = checks.from.clone().zip(checks.to.clone()) else { return Ok(()) };
        let store = &self.checker.store;
        let now = store.database.clock().now();
        let demotions = self.checker.registry.provider(adapter.name()).unwrap_or_default().demotions;
        // Emails avoid a provider that has lost a test email until another one arrives.
        let retry_interval = settings.events.report_timeout.min(checks.email_interval);
        let interval =
            if record.evidence.current_delivery_failure().is_some() { retry_interval } else { checks.email_interval };
        if (is_email_due(interval, record, now) || is_trial_due(&demotions, record, now))
            && store.checks.claim_test_email(adapter.name(), record).await?
        {
            let (checker, adapter) = (self.checker.clone(), adapter.clone());
            self.tasks.spawn(async move {
                let email = TestEmail { addresses: TestAddresses { from, to }, kind: TestEmailKind::Plain };
                if let Err(error) = checker.send_test_email(&*adapter, &email, Instant::now() + TEST_TIMEOUT).await {
                    tracing::warn!(provider = adapter.name().as_str(), %error, "a test email was not sent");
                }
            });
        }
        Ok(())
    }

    async fn answer_requests(&mut self, provider: &ProviderName) -> Result<(), StoreError> {
        for (id, request) in self.checker.store.checks.claim_requests(provider).await? {
            let (checker, provider) = (self.checker.clone(), provider.clone());
            self.tasks.spawn(async move {
                if let Some(steps) = checker.run_request(&provider, &request).await
                    && let Err(error) = checker.store.checks.answer_request(id, steps).await
                {
                    tracing::debug!(provider = provider.as_str(), %error, "the result of a test was not passed on");
                }
            });
        }
        Ok(())
    }

    /// Saves the names of the provider's chains, but only when they change in this process. Otherwise processes with
    /// different chains would keep overwriting each other.
    async fn save_chains(
        &mut self,
        provider: &ProviderName,
        chains: Vec<String>,
        record: &ProviderRecord,
    ) -> Result<(), StoreError> {
        let Some(progress) = self.progress.get_mut(provider) else { return Ok(()) };
        if progress.chains.as_ref() != Some(&chains) && record.chains != chains {
            self.checker.store.checks.save_chains(provider, &chains).await?;
        }
        progress.chains = Some(chains);
        Ok(())
    }
}

/// Whether the provider has refused logins that other processes do not know of yet.
fn has_unshared_refusals(provider: &ProviderInUse) -> bool {
    provider.adapter.login_gate().is_some_and(LoginGate::has_unshared)
}

/// How often to read the records: often enough for the earliest retry of a check, a test email or a trial.
fn read_interval(settings: &Settings, max_interval: Duration) -> Duration {
    let config::Checks { interval, to, email_interval, .. } = &settings.checks;
    let mut shortest = max_interval;
    if !interval.is_zero() {
        shortest = shortest.min(*interval / RETRY_DIVISOR);
    }
    if to.is_some() {
        shortest = shortest.min(*email_interval / RETRY_DIVISOR).min(settings.events.trial_interval / RETRY_DIVISOR);
    }
    shortest
}
