//! Starts checks and test emails when they are due.
//!
//! No process is in charge. Each reads the records of its own providers regularly, and claims what is due by changing
//! the record. So the checks go on whichever process stops, and whatever providers or version the others have.

use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
    time::Duration,
};

use time::OffsetDateTime;
use tokio::{
    task::JoinSet,
    time::{Instant, sleep},
};

use super::{Checker, report::Report, steps::LIMIT};
use crate::{
    config::{self, Settings},
    delivery::ProviderName,
    provider::Provider,
    provider_health::ProviderMode,
    store::{ProviderRecord, StoreError, TestAddresses},
};

/// How often the records are read, unless checks are due more often.
const READ_INTERVAL: Duration = Duration::from_secs(10);

/// How often to look for providers that a reload has added or changed. It takes no statement.
const TICK: Duration = Duration::from_secs(1);

/// After a failure, the next check or test email is due this many times sooner.
const SOONER: u32 = 5;

/// A check that was claimed and has no result after this long is due again: its process has stopped.
const CLAIM_LASTS: Duration = LIMIT.saturating_add(READ_INTERVAL);

/// What this process has done for one adapter.
struct Progress {
    adapter: Weak<dyn Provider>,
    is_checked: bool,
    /// The chains that it last saved.
    chains: Option<Vec<String>>,
}

struct Schedule {
    checker: Checker,
    progress: BTreeMap<ProviderName, Progress>,
    running: JoinSet<()>,
    report: Report,
}

impl Checker {
    /// Checks providers and sends test emails when they are due, answers the requests of other processes, and reports
    /// the results. Never returns; dropping it ends what is running.
    pub async fn run(self) {
        let report = Report::exported(self.store.database.clock().clone());
        let mut schedule = Schedule { checker: self, progress: BTreeMap::new(), running: JoinSet::new(), report };
        let mut read_at = Instant::now();
        loop {
            let (settings, adapters) = (schedule.checker.settings(), schedule.checker.providers.adapters());
            if schedule.note_adapters(&adapters) || read_at <= Instant::now() {
                if let Err(error) = schedule.start_what_is_due(&settings, &adapters).await {
                    tracing::debug!(%error, "the checks of providers could not be read; it is tried again");
                }
                read_at = Instant::now() + read_interval(&settings);
            }
            // A reload may replace them meanwhile.
            drop((settings, adapters));
            tokio::select! {
                () = sleep(TICK) => {}
                Some(_) = schedule.running.join_next() => read_at = Instant::now(),
            }
        }
    }
}

impl Schedule {
    /// Returns whether one of them is new.
    fn note_adapters(&mut self, adapters: &[Arc<dyn Provider>]) -> bool {
        self.progress
            .retain(|_, known| adapters.iter().any(|adapter| Weak::ptr_eq(&known.adapter, &Arc::downgrade(adapter))));
        let known = self.progress.len();
        for adapter in adapters {
            let new = || Progress { adapter: Arc::downgrade(adapter), is_checked: false, chains: None };
            self.progress.entry(adapter.name().clone()).or_insert_with(new);
        }
        self.progress.len() > known
    }

    async fn start_what_is_due(
        &mut self,
        settings: &Settings,
        adapters: &[Arc<dyn Provider>],
    ) -> Result<(), StoreError> {
        let names: Vec<&str> = adapters.iter().map(|adapter| adapter.name().as_str()).collect();
        let records = self.checker.store.checks.records(&names).await?;
        self.report.update(settings, &records, &self.checker.registry);
        for adapter in adapters {
            let Some(record) = records.get(adapter.name().as_str()) else { continue };
            let mode = self.checker.registry.provider(adapter.name()).unwrap_or_default().mode;
            if mode != ProviderMode::Off && !settings.checks.interval.is_zero() {
                self.check_if_due(&settings.checks, adapter, record).await?;
            }
            if mode == ProviderMode::On {
                self.send_email_if_due(&settings.checks, adapter, record).await?;
            }
            if record.has_request {
                self.answer_requests(adapter.name()).await?;
            }
            self.save_chains(settings, adapter.name(), record).await?;
        }
        Ok(())
    }

    async fn check_if_due(
        &mut self,
        settings: &config::Checks,
        adapter: &Arc<dyn Provider>,
        record: &ProviderRecord,
    ) -> Result<(), StoreError> {
        let Some(progress) = self.progress.get_mut(adapter.name()) else { return Ok(()) };
        let (store, is_first) = (&self.checker.store, !progress.is_checked);
        if !is_first && !is_check_due(settings.interval, record, store.database.clock().now()) {
            return Ok(());
        }
        // The settings of this process may differ from those of the last check, so its first one needs no claim.
        if store.checks.claim_check(adapter.name(), record).await? || is_first {
            progress.is_checked = true;
            let (checker, adapter) = (self.checker.clone(), adapter.clone());
            self.running.spawn(async move { drop(checker.check(&adapter, is_first).await) });
        }
        Ok(())
    }

    async fn send_email_if_due(
        &mut self,
        settings: &config::Checks,
        adapter: &Arc<dyn Provider>,
        record: &ProviderRecord,
    ) -> Result<(), StoreError> {
        let Some((from, to)) = settings.from.clone().zip(settings.to.clone()) else { return Ok(()) };
        let store = &self.checker.store;
        if is_email_due(settings.email_interval, record, store.database.clock().now())
            && store.checks.claim_email(adapter.name(), record).await?
        {
            let (checker, adapter) = (self.checker.clone(), adapter.clone());
            self.running.spawn(async move {
                if let Err(error) = checker.send_test_email(&*adapter, &TestAddresses { from, to }).await {
                    tracing::warn!(provider = adapter.name().as_str(), %error, "a test email was not sent");
                }
            });
        }
        Ok(())
    }

    async fn answer_requests(&mut self, provider: &ProviderName) -> Result<(), StoreError> {
        for (id, email) in self.checker.store.checks.claim_requests(provider).await? {
            let (checker, provider) = (self.checker.clone(), provider.clone());
            self.running.spawn(async move {
                if let Some(steps) = checker.test(provider.as_str(), email.as_ref()).await
                    && let Err(error) = checker.store.checks.answer_request(id, steps).await
                {
                    tracing::debug!(provider = provider.as_str(), %error, "the result of a test was not passed on");
                }
            });
        }
        Ok(())
    }

    /// Only when they change in this process, so that processes with different chains do not keep writing.
    async fn save_chains(
        &mut self,
        settings: &Settings,
        provider: &ProviderName,
        record: &ProviderRecord,
    ) -> Result<(), StoreError> {
        let Some(progress) = self.progress.get_mut(provider) else { return Ok(()) };
        let chains =
            settings.chains.iter().filter(|(_, chain)| chain.providers().any(|name| name == provider.as_str()));
        let chains: Vec<String> = chains.map(|(name, _)| name.clone()).collect();
        if progress.chains.as_ref() != Some(&chains) && record.chains != chains {
            self.checker.store.checks.save_chains(provider, &chains).await?;
        }
        progress.chains = Some(chains);
        Ok(())
    }
}

fn read_interval(settings: &Settings) -> Duration {
    let config::Checks { interval, to, email_interval, .. } = &settings.checks;
    let periods = [Some(*interval).filter(|interval| !interval.is_zero()), to.as_ref().map(|_| *email_interval)];
    periods.into_iter().flatten().map(|period| period / SOONER).fold(READ_INTERVAL, Duration::min)
}

fn is_check_due(interval: Duration, record: &ProviderRecord, now: OffsetDateTime) -> bool {
    let found = &record.findings;
    let checked_at = found.check.map(|(at, _)| at);
    if record.check_claimed_at > checked_at {
        return record.check_claimed_at <= Some(now - CLAIM_LASTS);
    }
    let has_failed_before_clearing = found.failed_check.as_ref().is_some_and(|failure| {
        Some(failure.at) == checked_at && found.accepted_at < checked_at && checked_at < found.cleared_at
    });
    match found.has_recent_failure() {
        true => checked_at <= Some(now - interval / SOONER),
        false => has_failed_before_clearing || checked_at.max(found.accepted_at) <= Some(now - interval),
    }
}

fn is_email_due(interval: Duration, record: &ProviderRecord, now: OffsetDateTime) -> bool {
    let pause = if record.findings.failed_test_email.is_some() { interval / SOONER } else { interval };
    record.email_claimed_at <= Some(now - pause)
}

#[cfg(test)]
mod tests {
    use time::macros::datetime;

    use super::*;
    use crate::{
        delivery::StepResult,
        provider_health::{Failure, Findings},
    };

    const START: OffsetDateTime = datetime!(2026-12-01 12:00 UTC);

    fn at(seconds: u64) -> Option<OffsetDateTime> {
        Some(START + Duration::from_secs(seconds))
    }

    fn due_after(findings: Findings, claimed: u64) -> Option<u64> {
        let record = ProviderRecord { findings, check_claimed_at: at(claimed), ..ProviderRecord::default() };
        (claimed..1_000).find(|second| is_check_due(Duration::from_secs(300), &record, at(*second).unwrap()))
    }

    #[test]
    fn a_check_is_due_after_a_time_without_emails_and_sooner_after_a_failure() {
        let passed = Findings { check: Some((START, StepResult::Passed)), ..Findings::default() };
        let failed_check = Some(Failure { at: START, cause: String::new(), reply: String::new() });
        let failed = Findings { check: Some((START, StepResult::Failed)), failed_check, ..Findings::default() };
        assert_eq!(due_after(passed.clone(), 0), Some(300));
        assert_eq!(due_after(Findings { accepted_at: at(200), ..passed.clone() }, 0), Some(500));
        assert_eq!(due_after(failed.clone(), 0), Some(60));
        assert_eq!(due_after(Findings { accepted_at: at(9), ..failed.clone() }, 0), Some(309));
        assert_eq!(due_after(Findings { cleared_at: at(1), ..failed }, 0), Some(0));
        assert_eq!(due_after(passed, 300), Some(330), "the process that claimed it has stopped");
    }
}
