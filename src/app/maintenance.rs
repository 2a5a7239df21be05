//! Periodic jobs. They measure the offset from the database's clock, create the daily table partitions in advance,
//! build missing indexes, remove old messages and expired content, compact the message counts (the tally), demote
//! providers, send copies to blocked recipients, and count for metrics the messages that wait or whose delivery event
//! is overdue.
//!
//! A job that fails is tried again at its next run.

use std::{sync::Arc, time::Duration};

use futures_util::{FutureExt as _, TryFutureExt as _, future::join};
use postrider_config::{Events, Reloadable, Retention, Role, Roles, SentContent, Settings};
use postrider_monitoring::telemetry::{self, OutboxGauges};
use postrider_operations::operator::{Operator, resending_clients};
use postrider_shared_health::demotion::DemotionSettings;
use postrider_store::{
    AuditLog, AuditRetention, CheckStore, ContentPurge, DemotionCheck, EventLog, EventRetention, Notifier, Outbox,
    PartitionStatus, ReportCheck, RetentionBacklog, RetentionJob, StoreError,
};
use time::OffsetDateTime;
use tokio::{
    sync::{Notify, watch},
    time::timeout,
};

use super::{
    faults::JobFailures,
    problem_metrics,
    problem_sources::{CleanupFailures, SweepFailures},
    readiness::MIN_DAYS_AHEAD,
};

/// The delay before the next check while there is no partition for new messages.
const NO_PARTITION_INTERVAL: Duration = Duration::from_secs(1);

/// The longest time between two counts for metrics: about as often as metrics are usually collected.
const COUNT_INTERVAL: Duration = Duration::from_secs(15);

/// The longest time between two counts of unreported messages: sent messages whose delivery event is overdue.
const UNREPORTED_INTERVAL: Duration = Duration::from_secs(60);

/// The longest time between two runs of the job that sends copies to blocked recipients.
const RESEND_INTERVAL: Duration = Duration::from_secs(10);

/// The delay before the tally is compacted again. The shorter one applies if the last run found something to compact.
const MIN_COMPACTION_DELAY: Duration = Duration::from_secs(5);
const MAX_COMPACTION_DELAY: Duration = Duration::from_secs(60);

/// An idle process decides on demotions at only one of so many intervals.
const IDLE_DEMOTION_TICKS: u32 = 12;

/// The name of the job in logs. The job runs only while partitions are missing.
const CREATE_PARTITIONS: &str = "create tables for the coming days";

/// The periodic jobs of one process.
pub(super) struct Maintenance {
    pub(super) outbox: Outbox,
    pub(super) event_log: EventLog,
    pub(super) audit: AuditLog,
    pub(super) retention: Retention,
    pub(super) checks: CheckStore,
    pub(super) events: Events,
    /// The current settings. They say which providers post events, and which clients resend blocked emails.
    pub(super) settings: Reloadable<Settings>,
    pub(super) notifier: Notifier,
    pub(super) roles: Roles,
    pub(super) gauges: OutboxGauges,
    /// Publishes which partitions exist, for readiness.
    pub(super) partitions: watch::Sender<PartitionStatus>,
    /// Notified when an email finds no partition for today.
    pub(super) partition_missing: Arc<Notify>,
    /// The failures that have been logged.
    pub(super) faults: JobFailures,
    /// Records missed sweeps of the content store, so that they are reported as a problem.
    pub(super) sweeps: Arc<SweepFailures>,
    /// Does the same for the jobs that remove old data.
    pub(super) cleanups: Arc<CleanupFailures>,
}

impl Maintenance {
    /// Runs until dropped. Every process may run it at the same time.
    pub(super) async fn run(self, operator: Operator) {
        let list_problems = problem_metrics::run(&operator, self.retention.interval.min(COUNT_INTERVAL));
        let jobs_of_every_role = join(self.watch_partitions(), list_problems);
        if !self.roles.has(Role::Maintain) {
            jobs_of_every_role.await;
            return;
        }
        tokio::join!(
            jobs_of_every_role,
            self.run_retention(),
            self.remove_content(),
            self.resend_blocked(&operator),
            self.compact_tally(),
            self.count_for_metrics(),
            self.count_unreported(),
            self.demote_providers(),
            self.create_indexes()
        );
    }

    /// Checks which partitions exist, and creates the missing ones if this process has the role `maintain`.
    pub(super) async fn check_partitions(&self) {
        let Some(mut status) = self.read_partition_status().await else { return };
        let lacks_partitions = !status.is_ready_for_intake || status.ahead < self.retention.days_ahead;
        if lacks_partitions && self.roles.has(Role::Maintain) {
            if let Some(created) =
                self.log_failure(CREATE_PARTITIONS, self.outbox.create_partitions(self.retention.days_ahead)).await
                && created > 0
            {
                tracing::info!(made = created, "tables for the coming days were created");
            }
            // Other processes may have created some too.
            let Some(latest) = self.read_partition_status().await else { return };
            status = latest;
        } else {
            // If this job failed here earlier, another process has since created the partitions, so the fault is over.
            self.log_recovery(CREATE_PARTITIONS);
        }

        let before = self.partitions.send_replace(status);
        self.gauges.set_days_ahead(status.ahead);
        log_partition_change(before, status);
    }

    async fn read_partition_status(&self) -> Option<PartitionStatus> {
        self.log_failure("check the tables of the coming days", self.outbox.partition_status()).await
    }

    /// Periodically measures the offset from the database's clock, and checks the partitions.
    async fn watch_partitions(&self) {
        loop {
            let is_ready_for_intake = self.partitions.borrow().is_ready_for_intake;
            let delay = if is_ready_for_intake {
                self.retention.interval
            } else {
                self.retention.interval.min(NO_PARTITION_INTERVAL)
            };
            drop(timeout(delay, self.partition_missing.notified()).await);
            self.log_failure("measure the clock", self.outbox.database().measure_clock()).await;
            self.check_partitions().await;
        }
    }

    /// Counts messages for metrics. Each process with the role `maintain` reports the counts of the whole outbox.
    async fn count_for_metrics(&self) {
        while telemetry::has_metric_readers() {
            if let Some(counts) = self.log_failure("count messages", self.outbox.counts()).await
                && let Some(ages) = self.log_failure("find the oldest due messages", self.outbox.oldest_due()).await
                && let Some(paused) = self.log_failure("count paused lanes", self.outbox.lanes_paused()).await
            {
                self.gauges.set_waiting(counts, ages, paused);
            }
            tokio::time::sleep(self.retention.interval.min(COUNT_INTERVAL)).await;
        }
    }

    /// Counts, for metrics, the sent messages whose delivery event is overdue.
    async fn count_unreported(&self) {
        while telemetry::has_metric_readers() {
            let settings = self.settings.get();
            let reporting = settings.providers.iter().filter(|(_, provider)| provider.reports_deliveries());
            let check = ReportCheck {
                events: self.event_log.clone(),
                providers: reporting.map(|(name, _)| name.clone()).collect(),
                timeout: self.events.report_timeout,
                batch: self.retention.batch,
            };
            if check.providers.is_empty() {
                self.gauges.set_unreported(Vec::new());
            } else if let Some(counts) = self.log_failure("count unreported messages", check.run_once()).await {
                self.gauges.set_unreported(counts);
            }
            drop(timeout(self.retention.interval.min(UNREPORTED_INTERVAL), self.settings.replaced(&settings)).await);
        }
    }

    /// Sends copies to blocked recipients. If no client has the setting `resend_blocked`, nothing is sent. The queue of
    /// blocked recipients is then cleared, so that turning the setting on later sends no copies for old bounces. The
    /// queue is kept if another process still runs the job.
    async fn resend_blocked(&self, operator: &Operator) {
        const JOB: &str = "send blocked emails again";
        let period = self.retention.interval.min(RESEND_INTERVAL);
        loop {
            let settings = self.settings.get();
            if resending_clients(&settings).is_empty() {
                self.log_failure(JOB, self.event_log.remove_abandoned_blocked()).await;
                drop(timeout(self.retention.interval, self.settings.replaced(&settings)).await);
            } else {
                self.log_failure(JOB, Box::pin(operator.resend_blocked(&settings, period))).await;
                tokio::time::sleep(period).await;
            }
        }
    }

    /// Demotes providers that accept emails but do not deliver them, and restores them when they recover.
    async fn demote_providers(&self) {
        let interval = DemotionSettings::decision_interval(self.events.slow_after);
        let mut has_demotions = true;
        for tick in (0..IDLE_DEMOTION_TICKS).cycle() {
            tokio::time::sleep(interval).await;
            // By then, each email has had its time to be reported.
            let is_idle = self.outbox.database().activity.is_idle_for(2 * self.events.slow_after);
            if tick == 0 || has_demotions || !is_idle {
                let decided = self.log_failure("decide which providers are demoted", self.decide_demotions(interval));
                has_demotions = decided.await.unwrap_or(true);
            }
        }
    }

    /// Decides for each provider whether it is demoted. If that fails for one, the others are still examined.
    /// Returns whether any has, or may have, a demotion.
    async fn decide_demotions(&self, interval: Duration) -> Result<bool, StoreError> {
        let Events { slow_after, trial_interval, .. } = self.events;
        let settings = self.settings.get();
        // Also examine providers that are demoted already. Their demotion has to end even if the current settings would
        // not let them be demoted.
        let demoted = self.event_log.demoted_providers().await?;
        let mut result = Ok(!demoted.is_empty());
        for (name, provider) in settings.providers.iter() {
            let can_be_demoted = provider.events.is_some() && !slow_after.is_zero();
            if !can_be_demoted && !demoted.contains(name) {
                continue;
            }
            let can_report_deliveries = provider.reports_deliveries();
            let check = DemotionCheck {
                events: self.event_log.clone(),
                provider: name.clone(),
                sender_domain: provider.sender_domain(),
                settings: DemotionSettings { slow_after, trial_interval, can_report_deliveries },
                min_gap: interval / 2,
            };
            match check.run_once().await {
                Ok(true) => {
                    self.notifier.provider_modes_changed();
                    result = result.and(Ok(true));
                }
                Ok(false) => {}
                Err(error) => result = Err(error),
            }
        }
        result
    }

    /// Removes messages past their retention, and corrects what a wrong clock or owner has left.
    async fn run_retention(&self) {
        let mut retention = RetentionJob::new(self.outbox.clone(), self.retention.clone());
        let mut events = EventRetention::new(self.event_log.clone(), &self.events, self.retention.clone());
        let mut audit_log = AuditRetention::new(self.audit.clone(), self.retention.clone());
        let mut ticks = tokio::time::interval(self.retention.interval);
        ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        loop {
            ticks.tick().await;
            self.end_waits_from_future().await;
            self.log_failure("record withheld bounces", self.outbox.release_withheld_bounces()).await;
            self.clean_up("correct the owners of tables", self.outbox.database().correct_owners()).await;
            self.clean_up("remove old entries of the audit log", audit_log.run_once()).await;
            self.clean_up("remove old requests to test a provider", self.checks.remove_abandoned_requests()).await;
            self.clean_up("remove old demotions", self.event_log.remove_old_demotions()).await;
            let refused_emails = self.outbox.refused_emails();
            self.clean_up("remove old refused emails", refused_emails.remove_old(self.retention.finished)).await;

            let remove = retention.run_once().inspect_err(|error| self.sweeps.record_failed(error));
            let Some(removed) = self.clean_up("remove old messages", remove).await else {
                continue;
            };
            self.cleanups.record_locked_days(removed.days_locked, self.outbox.clock().now());
            self.gauges.set_days_postponed(removed.days_postponed);
            if let Some(RetentionBacklog { overdue, oldest }) =
                self.log_failure("count messages past their retention", retention.backlog()).await
            {
                self.gauges.set_retention_backlog(overdue, oldest);
            }
            let since_1970 = self.outbox.clock().now() - OffsetDateTime::UNIX_EPOCH;
            self.gauges.set_cleaned_up(since_1970.try_into().unwrap_or_default());
            if removed.finished > 0 {
                tracing::info!(messages = removed.finished, "messages past their retention were removed");
            }

            self.clean_up("remove old delivery events", events.run_once()).await;
            self.sweep(&mut retention).await;
        }
    }

    async fn end_waits_from_future(&self) {
        let end = || self.outbox.end_waits_from_future(self.settings.get().dispatch.lease);
        while let Some(messages @ 1..) = self.log_failure("check the times of retries", end()).await {
            tracing::warn!(messages, "the database's clock was set back; retries were brought forward");
        }
    }

    /// Sweeps the content store: deletes the objects that no message needs.
    async fn sweep(&self, retention: &mut RetentionJob) {
        let sweep = retention.sweep().inspect_err(|error| self.sweeps.record_failed(error));
        let Some(objects) = self.log_failure("sweep the content store", sweep).await else { return };
        // A sweep deletes nothing if this database is a clone of another, or has a running clone. The other database
        // may use the same content store, and still need the objects.
        match retention.clone_warning() {
            Some(warning) => self.sweeps.record_missed(warning.to_owned()),
            None => self.sweeps.record_swept(),
        }
        if objects > 0 {
            tracing::info!(objects, "objects that no message needs were deleted from the content store");
        }
    }

    /// Builds the search indexes that are missing from partitions created by an older version of Postrider.
    async fn create_indexes(&self) {
        loop {
            self.log_failure("build the indexes for searches", self.outbox.create_indexes()).await;
            // A long interval is enough, because partitions are created days before they are used.
            tokio::time::sleep(self.retention.interval * 10).await;
        }
    }

    /// Removes the bodies of finished sensitive emails and, if the settings say so, the content of sent messages.
    async fn remove_content(&self) {
        let mut content = ContentPurge::new(self.outbox.clone(), self.retention.batch);
        loop {
            let sensitive = content.remove_sensitive_bodies(self.retention.finished);
            self.clean_up("remove the bodies of sensitive emails", sensitive).await;
            if self.retention.content_after_success != SentContent::Keep {
                self.clean_up("remove the content of sent messages", content.remove_sent_content()).await;
            }
            tokio::time::sleep(self.retention.interval).await;
        }
    }

    /// Compacts the tally of messages by status, so that counting reads few rows.
    async fn compact_tally(&self) {
        let mut delay = MIN_COMPACTION_DELAY;
        loop {
            tokio::time::sleep(delay).await;
            let compacted = self.log_failure("fold the tally", self.outbox.compact_tally()).await.unwrap_or(0);
            delay = if compacted > 0 { MIN_COMPACTION_DELAY } else { MAX_COMPACTION_DELAY };
        }
    }

    /// Runs a job that removes old data. If it keeps failing, that is reported as a problem.
    fn clean_up<T>(
        &self,
        job: &'static str,
        work: impl Future<Output = Result<T, StoreError>>,
    ) -> impl Future<Output = Option<T>> {
        let clock = self.outbox.clock();
        let work = work.inspect(move |result| self.cleanups.record_run(job, result.as_ref().err(), clock.now()));
        self.log_failure(job, work)
    }

    /// Runs a job and logs its failure. Nothing is lost by waiting for the next run.
    async fn log_failure<T>(&self, job: &'static str, work: impl Future<Output = Result<T, StoreError>>) -> Option<T> {
        let result = work.await;
        match &result {
            Ok(_) => self.log_recovery(job),
            Err(error) if self.faults.record_failure(job, error) => {
                tracing::warn!(what = job, %error, "maintenance failed; it is tried again")
            }
            Err(_) => {}
        }
        result.ok()
    }

    fn log_recovery(&self, job: &'static str) {
        if self.faults.record_success(job) {
            tracing::info!(what = job, "maintenance works again");
        }
    }
}

/// Logs when partitions begin to run short, and when there are enough again.
fn log_partition_change(before: PartitionStatus, now: PartitionStatus) {
    let lacked_partitions = before.ahead < MIN_DAYS_AHEAD;
    let lacks_partitions = now.ahead < MIN_DAYS_AHEAD;
    let days_ahead = now.ahead;
    if before.is_ready_for_intake && !now.is_ready_for_intake {
        tracing::error!(days_ahead, "there are no tables for what is accepted now: messages are refused");
    } else if lacks_partitions && !lacked_partitions {
        tracing::warn!(days_ahead, "there are tables for only a few days ahead; without one, messages are refused");
    } else if lacked_partitions && !lacks_partitions {
        tracing::info!(days_ahead, "there are enough tables ahead again");
    }
}
