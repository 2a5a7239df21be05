//! Polls the list of problems and sends notices. Only the process that holds the lease does this.
//!
//! The ledger (the record of which problems were seen and reported) is saved before a notice is sent, and again after
//! it. A notice can be sent twice only if the second save is missed: the process is killed, it loses the database for
//! longer than the lease, or it shuts down and the send takes longer than `dispatch.drain_limit`.

use std::{mem, time::Duration};

use postrider_config::{Reloadable, Settings};
use postrider_monitoring::{
    problem::{Problem, ProblemCode, Severity},
    readiness::DatabaseState,
};
use postrider_primitives::boxed;
use postrider_store::{NoticeLease, StoreError};
use time::OffsetDateTime;
use tokio::{
    sync::watch,
    time::{Instant, sleep_until, timeout},
};
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use super::{
    OutageAlerts,
    ledger::{Ledger, Observation},
    timing::Timing,
    tracker::Tracker,
};
use crate::{
    notice::NoticeSender,
    operator::Operator,
    problems::{Findings, database_problem},
};

/// The time limit for each query during shutdown.
const SHUTDOWN_QUERY_TIMEOUT: Duration = Duration::from_secs(1);

/// Sends the cluster's notices while this process holds the lease. If the settings have no `[alerts]`, it runs no
/// query.
pub struct AlertJob {
    settings: Reloadable<Settings>,
    operator: Operator,
    sender: NoticeSender,
    id: Uuid,
    /// Holds the ledger, and the tasks that are sending notices.
    tracker: Tracker,
    /// The ledger's JSON as last read from or saved to the database. `None` while this process does not hold the lease.
    saved_json: Option<String>,
    /// When the problems were last read, if there were none.
    listed_at: Option<Instant>,
    has_logged_failure: bool,
    /// When this process first reached its database. `None` after the first poll, and if the process has itself
    /// reported an outage before.
    connected_at: Option<OffsetDateTime>,
    /// The failure of the current poll, if any. It is published when the poll ends.
    fault: Option<Problem>,
    published_fault: watch::Sender<Option<Problem>>,
}

impl AlertJob {
    /// Creates the job, which does nothing until it is run.
    pub fn new(settings: Reloadable<Settings>, operator: Operator, sender: NoticeSender) -> Self {
        let mut tracker = Tracker::default();
        tracker.clock = operator.store.cluster.clock().clone();
        tracker.operator = Some(operator.clone());
        Self {
            settings,
            operator,
            sender,
            id: Uuid::now_v7(),
            tracker,
            saved_json: None,
            listed_at: None,
            has_logged_failure: false,
            connected_at: None,
            fault: None,
            published_fault: watch::Sender::new(None),
        }
    }

    /// Makes the job report the end of an outage that only its predecessors saw, unless `outage` will report one.
    pub fn after_start(self, outage: &OutageAlerts) -> Self {
        Self { connected_at: (!outage.has_confirmed_problem()).then(|| self.tracker.clock.now()), ..self }
    }

    /// Subscribes to the fault that kept the last poll from reading the problems or using the ledger. This job cannot
    /// send a notice about that fault, and the process's readiness may not show it. So
    /// `OutageAlerts` subscribes, and sends the notice.
    pub fn fault(&self) -> watch::Receiver<Option<Problem>> {
        self.published_fault.subscribe()
    }

    /// Runs until `stop`, and then lets another process take over.
    #[boxed]
    pub async fn run(mut self, stop: CancellationToken) {
        stop.run_until_cancelled(Box::pin(self.poll_regularly())).await;

        let timing = self.timing();
        let limit = self.settings.get().dispatch.drain_limit;
        if self.tracker.is_sending() {
            // Extend the lease before waiting for the sends. If it expired meanwhile, the next process would send the
            // same notice.
            drop(timeout(SHUTDOWN_QUERY_TIMEOUT, self.save_ledger(limit + timing.lease_duration())).await);
            self.tracker.finish(timing, limit).await;
        }
        self.tracker.ledger.is_in_use = false;
        // A duration of zero releases the lease. If this fails, the next process waits until the lease expires.
        drop(timeout(SHUTDOWN_QUERY_TIMEOUT, self.save_ledger(Duration::ZERO)).await);
    }

    /// Tries to acquire the lease. If this process holds it, reads the problems and starts the sends that are due.
    /// Returns the time until the next poll.
    #[boxed]
    pub async fn poll(&mut self) -> Duration {
        let timing = self.timing();
        self.fault = None;
        match self.operator.store.cluster.acquire_notice_lease(self.id, timing.lease_duration()).await {
            Ok(NoticeLease::Acquired { ledger, previous_end }) => {
                self.load_ledger(ledger);
                self.report_interruption(previous_end, timing);
                if !self.can_skip_list(timing) {
                    Box::pin(self.send_due(timing)).await;
                }
            }
            Ok(NoticeLease::HeldByAnother) => {
                self.saved_json = None;
                self.connected_at = None;
            }
            Err(error) => self.record_failure(&error),
        }
        self.published_fault.send_replace(self.fault.take());
        timing.poll_interval()
    }

    /// While nothing is wrong and nothing happens, one poll in a few reads the problems. An outage that concerns an email
    /// begins with a change, so it is reported no later.
    fn can_skip_list(&self, timing: Timing) -> bool {
        let interval = timing.idle_list_interval();
        self.tracker.ledger.is_empty()
            && self.listed_at.is_some_and(|at| at.elapsed() < interval)
            && self.operator.store.database.activity.is_idle_for(interval)
    }

    /// A process that stops during a database outage can neither report its end nor record that it was reported. It
    /// leaves a ledger that is still in use, and a lease that has long expired. So does a crash, hence the wording.
    /// A lease that expired after this process reached the database is no such sign: it has seen that time itself.
    fn report_interruption(&mut self, previous_end: Option<OffsetDateTime>, timing: Timing) {
        let now = self.tracker.clock.now();
        let connected_at = self.connected_at.take();
        let was_left_in_use = mem::replace(&mut self.tracker.ledger.is_in_use, true);
        let since = previous_end.filter(|end| connected_at.is_some_and(|at| *end + timing.min_interruption() <= at));
        if was_left_in_use && since.is_some() {
            let summary = "Postrider could not use its database, or was not running";
            let problem = Problem::new(ProblemCode::DatabaseUnavailable, Severity::Critical, summary, "");
            self.tracker.ledger.record_ended(&Problem { since, ..problem }, &self.sender.channels(), now);
        }
    }

    async fn poll_regularly(&mut self) {
        loop {
            let settings = self.settings.get();
            let is_enabled = settings.alerts.is_enabled();
            let delay = if is_enabled {
                self.poll().await
            } else {
                self.published_fault.send_replace(None);
                Duration::ZERO
            };

            // Until the next poll or a reload, save the result of each send as it ends.
            let next_poll = Instant::now() + delay;
            let timing = self.timing();
            loop {
                tokio::select! {
                    () = sleep_until(next_poll), if is_enabled => break,
                    _ = self.settings.replaced(&settings) => break,
                    () = self.tracker.record_next(timing) => {}
                }
                self.save_ledger(timing.lease_duration()).await;
            }
        }
    }

    async fn send_due(&mut self, timing: Timing) {
        let Findings { mut problems, situation, .. } = self.operator.findings().await;
        self.listed_at = problems.is_empty().then(Instant::now);
        let is_complete = !problems.iter().any(|problem| problem.code.makes_list_incomplete());
        // Leave database outages to `OutageAlerts`, which runs in each process.
        self.fault = problems.extract_if(.., |problem| problem.code == ProblemCode::DatabaseUnavailable).next();
        // A mailing reaches an hourly limit again and again. If that does harm, another problem says so.
        problems.retain(|problem| problem.code != ProblemCode::ProviderHourlyLimit);
        situation.link_to_causes(&mut problems);
        let notices = self.tracker.observe(&Observation { problems, is_complete }, &self.sender.channels(), timing);
        if notices.is_empty() && self.unsaved_json().is_none() {
            return;
        }
        // Save before sending, even if the ledger has not changed. The save shows whether this process still holds the
        // lease, which may have expired while the problems were read.
        if self.save_ledger(timing.lease_duration()).await {
            self.tracker.send(&self.sender, notices);
        }
    }

    /// Loads the stored ledger if another process has written it. Otherwise keeps the one in memory, which may have
    /// unsaved results.
    fn load_ledger(&mut self, stored: String) {
        if self.saved_json.as_ref() == Some(&stored) {
            return;
        }
        self.tracker.ledger = serde_json::from_str(&stored).unwrap_or_else(|error| {
            tracing::warn!(%error, "the record of notices cannot be read; problems may be told again");
            Ledger::default()
        });
        self.saved_json = Some(stored);
    }

    /// Returns the ledger as JSON if it differs from the saved one.
    fn unsaved_json(&self) -> Option<String> {
        let json = serde_json::to_string(&self.tracker.ledger).expect("texts and numbers can be written as JSON");
        (self.saved_json.as_ref() != Some(&json)).then_some(json)
    }

    /// Saves the ledger, and sets the lease to expire after `lease`. Returns whether this process still held it.
    async fn save_ledger(&mut self, lease: Duration) -> bool {
        if self.saved_json.is_none() {
            return false;
        }
        let json = self.unsaved_json();
        match self.operator.store.cluster.renew_notice_lease(self.id, lease, json.as_deref()).await {
            Ok(true) => {
                self.saved_json = json.or(self.saved_json.take());
                self.has_logged_failure = false;
                return true;
            }
            Ok(false) => self.saved_json = None,
            Err(error) => self.record_failure(&error),
        }
        false
    }

    fn record_failure(&mut self, error: &StoreError) {
        if matches!(error, StoreError::Unavailable(_)) {
            // The database monitor logs the outage, but may not have noticed it yet. Report the same problem that it
            // will.
            self.fault = database_problem(DatabaseState::Unreachable, self.tracker.clock.now());
            return;
        }
        self.fault.get_or_insert_with(|| unusable_ledger(error));
        if !self.has_logged_failure {
            tracing::warn!(%error, "the record of notices cannot be used, so none is sent; it is tried again");
            self.has_logged_failure = true;
        }
    }

    fn timing(&self) -> Timing {
        Timing { confirm_after: self.settings.get().alerts.after }
    }
}

fn unusable_ledger(error: &StoreError) -> Problem {
    let summary = "A process cannot use the record of notices";
    let next_step = "Check the table alert_state and its permissions.";
    Problem {
        detail: format!("The error: {error}. This stops no email, but other problems may go untold."),
        ..Problem::new(ProblemCode::ListIncomplete, Severity::Warning, summary, next_step)
    }
}
