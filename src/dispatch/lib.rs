//! The dispatcher: claims due messages from the outbox, sends each through its chain, and writes back the result.
//! Start reading at `ClaimLoop::claim` and `Sender::send_round`.
//!
//! [`RoundRules`] decides what happens to a message, and [`postrider_chain`] which provider is
//! tried. No database connection is held while a provider is called.

mod attempt_log;
mod block_reasons;
mod capacity;
mod claim_loop;
mod claim_plan;
mod content_memory;
mod content_wait;
mod express;
mod hanging_calls;
mod lane_index;
mod lane_waits;
mod leases;
mod poll_schedule;
mod refusals;
mod round_rules;
mod send;
mod sender;
mod settler;
mod stuck;
mod suppression;
mod trials;

use std::{sync::Arc, time::Duration};

use futures_util::FutureExt as _;
use postrider_config::{self as config, Reloadable};
use postrider_email::{delivery::RetryPolicy, policy::Policies};
use postrider_monitoring::{problem::ProblemSources, telemetry};
use postrider_primitives::boxed;
use postrider_shared_health::registry::ProviderRegistry;
use postrider_store::{Notifier, Outbox, StatisticsStore, StoreError, SuppressionList};
use tokio::{sync::watch, time::Instant};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use postrider_chain::Chains;

pub use self::{
    block_reasons::BlockReasonTracker,
    express::{ExpressPath, ExpressReceiver, ExpressSlot},
    round_rules::{Recorded, RoundRules, RoundSetup},
    suppression::CheckedRecipients,
    trials::Trials,
};
use self::{
    claim_loop::ClaimLoop,
    hanging_calls::HangingCalls,
    leases::{DatabaseOutage, Leases},
    refusals::Refusals,
    sender::Sender,
    settler::Settler,
    stuck::StuckMessages,
};

/// The minimum time allowed for writing the last outcomes, even if the drain limit (how long a shutdown waits for
/// attempts in progress) is shorter.
pub const MIN_FINAL_WRITE_TIME: Duration = Duration::from_secs(5);

/// The dispatcher's settings and connections.
pub struct Dispatcher {
    pub outbox: Outbox,
    /// The addresses that get no email.
    pub suppressions: SuppressionList,
    /// Where attempts are counted.
    pub statistics: StatisticsStore,
    /// Decides which message is the trial of a demoted provider.
    pub trials: Trials,
    /// The chains. After replacing them, notify the dispatcher.
    pub chains: Reloadable<Chains>,
    /// The state of the chains' providers, which explains why messages wait.
    pub registry: ProviderRegistry,
    /// The clients' policies. `policy.recipients` (the allowed recipients) is checked again in each round.
    pub policies: Reloadable<Policies>,
    /// How messages are claimed and sent.
    pub settings: config::Dispatch,
    /// How often and how long a message is tried.
    pub retry: RetryPolicy,
    /// Whether an address that a provider refuses with 5.1.1 is added to the suppression list.
    pub suppresses_refusals: bool,
    /// Notifies the dispatcher of accepted messages, so that it need not poll for them.
    pub notifier: Notifier,
    /// Where hanging calls, refusals and stuck messages are reported.
    pub problems: ProblemSources,
    /// The error that prevents claiming, while there is one.
    pub fault: watch::Sender<Option<StoreError>>,
}

impl Dispatcher {
    /// Runs until `stop` is cancelled or outcomes cannot be written, then drains: claims nothing more, waits for
    /// attempts in progress up to the drain limit, and writes all results back. Messages that no provider can have
    /// are released; an attempt that still waits for its reply has an unknown outcome.
    #[boxed]
    pub async fn run(self, express: ExpressReceiver, stop: CancellationToken) {
        telemetry::init_suppression_counters();
        let outage = DatabaseOutage::default();
        let stuck = StuckMessages::default();
        self.problems.add(Arc::new(stuck.clone()));
        let leases = Leases::new(self.outbox.clone(), outage.clone(), stuck.clone(), self.settings.lease);
        let renewal = leases.clone().spawn_renewal(self.settings.lease_renewal);
        let hanging_calls = Arc::new(HangingCalls::new(leases.clone()));
        self.problems.add(hanging_calls.clone());
        let refusals = Arc::new(Refusals::new(self.registry.clone()));
        self.problems.add(refusals.clone());

        // Sending also stops if the settler, the task that writes results to the outbox, ends. Without it, all outcomes
        // would be lost, and sent messages would be sent again.
        let stop_sending = stop.child_token();
        let block_reasons = BlockReasonTracker::default();
        let settler = Settler::spawn(
            &self,
            leases.clone(),
            outage.clone(),
            stuck.clone(),
            block_reasons.clone(),
            stop_sending.clone(),
        );

        let tasks = TaskTracker::new();
        let abandon = CancellationToken::new();
        let sender = Arc::new(Sender {
            outbox: self.outbox.clone(),
            suppressions: self.suppressions.clone(),
            statistics: self.statistics.clone(),
            trials: self.trials.clone(),
            stuck,
            hanging_calls,
            refusals,
            notifier: self.notifier.clone(),
            chains: self.chains.clone(),
            policies: self.policies.clone(),
            retry: self.retry.clone(),
            suppresses_refusals: self.suppresses_refusals,
            round_timeout: self.settings.attempt_timeout,
            leases: leases.clone(),
            settler: settler.handle(),
            slots: express.slots.clone(),
            content_memory: express.content_memory.clone(),
            tasks: tasks.clone(),
            stop: stop_sending.clone(),
            abandon: abandon.clone(),
        });

        let lane_index = express.lane_index.clone();
        let express = tokio::spawn(express.run(sender.clone(), stop_sending.clone()));
        let lane_waits = stop_sending.run_until_cancelled(self.record_lane_waits(lane_index.clone()));
        let claims = ClaimLoop::new(&self, sender, outage, lane_index, block_reasons);
        // The drain limit counts from the stop signal, however long the last claim waits for the database.
        let stop_signal = stop_sending.cancelled().map(|()| Instant::now());
        let ((), stopped_at, _) = tokio::join!(claims.run(&stop_sending), stop_signal, lane_waits);

        if let Err(error) = express.await {
            tracing::error!(%error, "the express path failed");
        }

        drain(&tasks, stopped_at + self.settings.drain_limit, &abandon).await;

        // The settler keeps writing until every send has dropped its handle.
        if !settler.finish(self.settings.drain_limit.max(MIN_FINAL_WRITE_TIME)).await {
            tracing::error!("the database was unavailable; unwritten outcomes are lost and their messages reclaimed");
        }
        renewal.abort();
    }
}

/// Waits for the sends in progress until `deadline`, then cancels `abandon`, which interrupts the remaining sends.
async fn drain(tasks: &TaskTracker, deadline: Instant, abandon: &CancellationToken) {
    tasks.close();
    if tokio::time::timeout_at(deadline, tasks.wait()).await.is_err() {
        tracing::warn!(sends = tasks.len(), "drain limit reached; sends that await a reply have an unknown outcome");
        abandon.cancel();
    }
}
