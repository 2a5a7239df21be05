//! Reports a database outage, or a fault that keeps the alert job from sending notices. Each process does this by
//! itself, and keeps its ledger (the record of which problems were reported) in memory.

use std::time::Duration;

use postrider_config::{Reloadable, Settings};
use postrider_monitoring::{
    problem::{Problem, ProblemCode},
    readiness::{DatabaseState, SharedProcessState},
};
use postrider_primitives::boxed;
use postrider_store::{Store, StoreError};
use secrecy::SecretString;
use time::OffsetDateTime;
use tokio::{
    sync::watch,
    time::{Instant, timeout_at},
};
use tokio_util::sync::CancellationToken;

use super::{ledger::Observation, timing::Timing, tracker::Tracker};
use crate::{notice::NoticeSender, operator::Operator, problems::database_problem};

/// The delay between two attempts to connect, while the process starts.
const CONNECT_INTERVAL: Duration = Duration::from_secs(2);

/// Tracks and reports this process's database outages, including one during startup.
#[derive(Default)]
pub struct OutageAlerts(Tracker);

impl OutageAlerts {
    /// Lets the notice about the end of an outage say whether email is going out again.
    pub fn with_operator(mut self, operator: Operator) -> Self {
        self.0.operator = Some(operator);
        self
    }

    /// Waits until the database is available, and sends notices about the outage meanwhile. The process must not exit
    /// instead: each restart would begin with an empty ledger, so it would report the outage either on every start or
    /// never.
    #[boxed]
    pub async fn wait_for_database(&mut self, settings: &Settings) {
        let Some(url) = settings.database.url.as_ref() else { return };
        let since = OffsetDateTime::now_utc();
        let Some(error) = try_connect(settings, url).await else { return };
        tracing::warn!(%error, "the start waits until the database is available");
        let sender = NoticeSender::without_database(settings);
        let timing = Timing { confirm_after: settings.alerts.after };
        loop {
            self.update(database_problem(DatabaseState::Unreachable, since), &sender, timing);
            self.record_results_for(CONNECT_INTERVAL, timing).await;
            if try_connect(settings, url).await.is_none() {
                return;
            }
        }
    }

    /// Watches the readiness of the running process, and the [fault of its job](super::AlertJob::fault), until `stop`.
    /// It runs no query to do so.
    #[boxed]
    pub async fn run(
        mut self,
        settings: Reloadable<Settings>,
        process: SharedProcessState,
        job_fault: watch::Receiver<Option<Problem>>,
        sender: NoticeSender,
        stop: CancellationToken,
    ) {
        let watch_process = async {
            loop {
                let current = settings.get();
                let timing = Timing { confirm_after: current.alerts.after };
                let state = process.get();
                let outage = state.and_then(|state| database_problem(state.readiness.database, state.database_since));
                let problem = outage.or_else(|| job_fault.borrow().clone());
                self.update(problem, &sender, timing);
                tokio::select! {
                    () = self.record_results_for(timing.poll_interval(), timing) => {}
                    _ = settings.replaced(&current) => {}
                }
            }
        };
        stop.run_until_cancelled(watch_process).await;

        // The ledger ends with this process, so the end of an outage is reported without the usual delay. The job's
        // last poll may be older than that end.
        let is_healthy = process.get().is_some_and(|state| state.readiness.database == DatabaseState::Healthy);
        let has_other_fault =
            job_fault.borrow().as_ref().is_some_and(|fault| fault.code == ProblemCode::ListIncomplete);
        if is_healthy && !has_other_fault {
            self.update(None, &sender, Timing { confirm_after: Duration::ZERO });
        }
        let current = settings.get();
        self.0.finish(Timing { confirm_after: current.alerts.after }, current.dispatch.drain_limit).await;
    }

    pub(super) fn has_confirmed_problem(&self) -> bool {
        self.0.ledger.has_confirmed_problem()
    }

    fn update(&mut self, problem: Option<Problem>, sender: &NoticeSender, timing: Timing) {
        let observation = Observation { problems: Vec::from_iter(problem), is_complete: true };
        let notices = self.0.observe(&observation, &sender.channels(), timing);
        self.0.send(sender, notices);
    }

    async fn record_results_for(&mut self, time: Duration, timing: Timing) {
        let end = Instant::now() + time;
        while timeout_at(end, self.0.record_next(timing)).await.is_ok() {}
    }
}

/// Tries to connect, and returns the error if the database is unavailable. Startup reports all other errors itself.
async fn try_connect(settings: &Settings, url: &SecretString) -> Option<StoreError> {
    match Box::pin(Store::connect(&settings.database, url)).await {
        Ok(store) => {
            store.close().await;
            None
        }
        Err(error) => matches!(error, StoreError::Unavailable(_)).then_some(error),
    }
}
