//! Keeps the undelivered addresses of a process that sends up to date. While no process sends an email or receives an
//! event, it runs no statement of its own: the heartbeat tells it when to begin again.

use std::{sync::Arc, time::Duration};

use postrider_config::{Reloadable, Settings};
use postrider_shared_health::undelivered::UndeliveredAddresses;
use postrider_store::{Store, StoreError, UndeliveredReader};
use tokio::time::{Instant, sleep};

use super::faults::JobFailures;

/// The time between two reads while there is traffic.
const INTERVAL: Duration = Duration::from_secs(5);

pub(super) struct UndeliveredJob {
    pub(super) store: Store,
    pub(super) addresses: UndeliveredAddresses,
    pub(super) settings: Reloadable<Settings>,
    pub(super) faults: JobFailures,
}

impl UndeliveredJob {
    /// Runs until dropped.
    pub(super) async fn run(self) {
        tokio::join!(self.read(), self.clean_up());
    }

    async fn read(&self) {
        let mut reader = UndeliveredReader::new(self.store.events.clone(), self.addresses.clone());
        let mut traffic = self.store.database.activity.traffic();
        let mut traffic_at = Instant::now();
        loop {
            let settings = self.settings_that_move_emails().await;
            // Once this read is done, the last email has had its time to be reported.
            let is_final_read = traffic_at.elapsed() > UndeliveredReader::SILENT_AFTER;
            let result = reader.run_once(&settings).await;
            self.log_failure("read undelivered emails", &result);
            if !is_final_read || result.is_err() {
                sleep(INTERVAL).await;
            } else if traffic.changed().await.is_ok() {
                traffic_at = Instant::now();
            }
            if traffic.borrow_and_update().has_changed() {
                traffic_at = Instant::now();
            }
        }
    }

    /// Waits until there are events, a second provider, and demotion is on.
    async fn settings_that_move_emails(&self) -> Arc<Settings> {
        loop {
            let settings = self.settings.get();
            let has_events = settings.providers.values().any(|provider| provider.events.is_some());
            if has_events && settings.providers.len() > 1 && !settings.events.slow_after.is_zero() {
                return settings;
            }
            self.settings.replaced(&settings).await;
        }
    }

    async fn clean_up(&self) {
        loop {
            sleep(self.settings.get().retention.interval).await;
            let result = self.store.events.clean_up_undelivered(&self.addresses).await;
            self.log_failure("forget erased addresses", &result);
        }
    }

    fn log_failure(&self, job: &'static str, result: &Result<(), StoreError>) {
        match result {
            // The database monitor reports outages.
            Err(error) if !error.affects_all_statements() && self.faults.record_failure(job, error) => {
                tracing::warn!(what = job, %error, "a job for undelivered addresses failed; it is tried again");
            }
            Err(_) => {}
            Ok(()) => _ = self.faults.record_success(job),
        }
    }
}
