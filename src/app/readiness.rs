//! Determines whether the process is ready, from the database, the daily partitions of its tables, and the providers.
//! `grpc.health.v1` and `/readyz` report it.

use std::{future::pending, sync::Arc, time::Duration};

use postrider_chain::{ChainCapacity, Chains};
use postrider_config::Reloadable;
use postrider_email::message::Clock;
use postrider_monitoring::{
    readiness::{DatabaseState, Readiness},
    telemetry,
};
use postrider_server::{api::GrpcHealth, web::LifecycleHandle};
use postrider_shared_health::registry::ProviderRegistry;
use postrider_store::{FaultKind, Outbox, PartitionStatus, StoreError};
use tokio::{
    sync::{Notify, watch},
    time::{Instant, sleep},
};

/// An operator is warned if partitions exist for fewer days ahead than this.
pub(super) const MIN_DAYS_AHEAD: u32 = 2;

/// The states from which readiness is computed.
#[derive(Clone)]
pub(super) struct ReadinessInputs {
    pub(super) database: watch::Receiver<DatabaseState>,
    pub(super) partitions: watch::Receiver<PartitionStatus>,
    /// Whether every chain has an available provider.
    pub(super) chains: watch::Receiver<bool>,
    /// The most serious problem among the sources of the SQL intake.
    pub(super) sql_intake: watch::Receiver<Option<&'static str>>,
    /// Whether the content store works, or there is none.
    pub(super) content_store: watch::Receiver<bool>,
}

impl ReadinessInputs {
    pub(super) fn current(&mut self) -> Readiness {
        let partitions = *self.partitions.borrow_and_update();
        Readiness {
            database: *self.database.borrow_and_update(),
            has_partition: partitions.is_ready_for_intake,
            has_partitions_ahead: partitions.ahead >= MIN_DAYS_AHEAD,
            providers: *self.chains.borrow_and_update(),
            sql_intake: *self.sql_intake.borrow_and_update(),
            content_store: *self.content_store.borrow_and_update(),
        }
    }
}

/// Reports the readiness at each change, until dropped.
pub(super) async fn report(mut inputs: ReadinessInputs, grpc: GrpcHealth, web: LifecycleHandle) {
    loop {
        let readiness = inputs.current();
        grpc.set(readiness).await;
        web.set_running(readiness);
        tokio::select! {
            changed = inputs.database.changed() => if changed.is_err() { return },
            changed = inputs.partitions.changed() => if changed.is_err() { return },
            // The sender of `chains` may be dropped when the process stops sending. That is no reason to stop
            // reporting, so errors are ignored here.
            Ok(()) = inputs.chains.changed() => {}
            Ok(()) = inputs.sql_intake.changed() => {}
            Ok(()) = inputs.content_store.changed() => {}
        }
    }
}

/// Exports the gauge that says why the database accepts no emails.
pub(super) fn observe_database(inputs: ReadinessInputs) {
    telemetry::observe_database(move || {
        let state = *inputs.database.borrow();
        let faults = DatabaseState::FAULTS.map(|fault| (fault.as_str(), fault.as_str() == state.as_str()));
        faults.into_iter().chain([("NO_TABLE", !inputs.partitions.borrow().is_ready_for_intake)]).collect()
    });
}

/// How often the chains are polled. Polling is needed because nothing signals the end of a cooldown.
const CHAINS_INTERVAL: Duration = Duration::from_secs(1);

/// Polls whether every chain has an available provider, until dropped. It calls no provider. A process without chains
/// uses the state that other processes share.
pub(super) async fn watch_chains(
    chains: Reloadable<Chains>,
    registry: ProviderRegistry,
    clock: Clock,
    chains_ready: watch::Sender<bool>,
) {
    loop {
        let are_ready = are_chains_ready(&chains.get(), &registry, &clock);
        chains_ready.send_if_modified(|were_ready| std::mem::replace(were_ready, are_ready) != are_ready);
        tokio::time::sleep(CHAINS_INTERVAL).await;
    }
}

fn are_chains_ready(chains: &Chains, registry: &ProviderRegistry, clock: &Clock) -> bool {
    if chains.is_empty() {
        // `waiting_for` returns `None` if the named chain has an available provider. Without chains, it ignores the
        // name and looks at all providers, so an empty name will do.
        return registry.waiting_for("", clock.now()).is_none();
    }
    chains.values().all(|chain| matches!(chain.readiness(), ChainCapacity::Ready { .. }))
}

/// How long the database counts as healthy after an email was stored or a test write succeeded.
const TEST_WRITE_INTERVAL: Duration = Duration::from_secs(20);

/// The delay before the next test write after a failure.
const TEST_WRITE_RETRY_DELAY: Duration = Duration::from_secs(2);

/// The interval between pings of the database, in a process that claims no messages. A process that claims messages
/// needs no pings, because its claims fail when the database does.
const PING_INTERVAL: Duration = Duration::from_secs(4);

/// How long claims may fail, while emails can still be stored, before the database counts as faulty. This tolerates one
/// slow statement, or outcomes that are still to be written.
const CLAIM_GRACE_PERIOD: Duration = Duration::from_secs(10);

/// Monitors whether the database can store, claim and update messages. Accepted emails prove that it can. While no
/// emails arrive, the monitor makes test writes.
pub(super) struct DatabaseMonitor {
    pub(super) outbox: Outbox,
    /// The error that currently stops claims, if any. The field is `None` in a process that claims no messages.
    pub(super) claim_error: Option<watch::Receiver<Option<StoreError>>>,
    /// The time at which claims began to fail while test writes still succeeded.
    pub(super) claims_fail_since: Option<Instant>,
    pub(super) database: watch::Sender<DatabaseState>,
    /// Notified when there is no partition for today.
    pub(super) partition_missing: Arc<Notify>,
}

impl DatabaseMonitor {
    /// Runs until dropped.
    pub(super) async fn run(mut self) {
        loop {
            sleep(TEST_WRITE_RETRY_DELAY).await;
            let is_healthy = *self.database.borrow() == DatabaseState::Healthy;
            let proven_fault = if is_healthy { self.wait_until_test_due().await } else { None };
            match proven_fault {
                Some(error) => self.set_state(Some(error)).await,
                None => self.check().await,
            }
        }
    }

    /// Makes a test write, and updates the state from its result and from the result of the claims.
    pub(super) async fn check(&mut self) {
        let test_write = self.outbox.probe_write().await;
        let claim_error = self.claim_error.as_mut().and_then(|claim_error| claim_error.borrow_and_update().clone());
        let only_claims_fail = test_write.is_ok() && claim_error.is_some();
        self.claims_fail_since = only_claims_fail.then(|| self.claims_fail_since.unwrap_or_else(Instant::now));
        match (test_write, claim_error) {
            (Err(error), claim_error) if error.database_fault() == Some(FaultKind::NoTableForDay) => {
                // Only today's partition is missing, which is no fault of the database. Wake maintenance, which can
                // create it.
                self.partition_missing.notify_one();
                self.set_state(claim_error).await;
            }
            (Err(error), _) => self.set_state(Some(error)).await,
            // An existing fault ends only when the pending outcomes have been written and claims succeed.
            (Ok(()), Some(_)) if *self.database.borrow() != DatabaseState::Healthy => {}
            (Ok(()), Some(_)) if self.claims_fail_since.is_some_and(|at| at.elapsed() < CLAIM_GRACE_PERIOD) => {}
            (Ok(()), claim_error) => self.set_state(claim_error).await,
        }
    }

    /// Waits until a test write is due: something failed, or nothing has shown for a while that the database works.
    /// Returns a claim's error if that already proves a fault, so that no test write is needed.
    async fn wait_until_test_due(&mut self) -> Option<StoreError> {
        let started_at = Instant::now();
        let idle = async {
            loop {
                let idle_time = self.outbox.time_since_last_accept().unwrap_or(Duration::MAX).min(started_at.elapsed());
                match TEST_WRITE_INTERVAL.checked_sub(idle_time) {
                    Some(remaining) if !remaining.is_zero() => sleep(remaining).await,
                    _ => return,
                }
            }
        };
        let pings = async {
            loop {
                sleep(PING_INTERVAL).await;
                if self.outbox.database().ping().await.is_err() {
                    return None;
                }
            }
        };
        let failure = async {
            let Some(claim_error) = &mut self.claim_error else { return pings.await };
            match claim_error.changed().await {
                Ok(()) => claim_error.borrow_and_update().clone().filter(StoreError::affects_all_statements),
                Err(_) => pending().await,
            }
        };
        tokio::select! {
            () = idle => None,
            () = self.outbox.next_write_failure() => None,
            error = failure => error,
        }
    }

    /// Updates the state, and logs a change.
    async fn set_state(&self, error: Option<StoreError>) {
        let mut state = error.as_ref().map_or(DatabaseState::Healthy, state_for_error);
        let has_timed_out = error.as_ref().and_then(StoreError::database_fault) == Some(FaultKind::TimedOut);
        if has_timed_out && self.outbox.database().has_locked_table().await {
            state = DatabaseState::Locked;
        }
        if self.database.send_replace(state) == state {
            return;
        }
        match error {
            None => tracing::info!("the database is back: emails are accepted and sent"),
            Some(error) => tracing::error!(
                reason = state.as_str(),
                %error,
                "{state}: until it recovers, no email is accepted or sent"
            ),
        }
    }
}

fn state_for_error(error: &StoreError) -> DatabaseState {
    match error.database_fault() {
        Some(FaultKind::Unreachable | FaultKind::TimedOut) => DatabaseState::Unreachable,
        Some(FaultKind::OutOfConnections) => DatabaseState::OutOfConnections,
        Some(FaultKind::ReadOnly) => DatabaseState::ReadOnly,
        Some(FaultKind::DiskFull) => DatabaseState::DiskFull,
        Some(FaultKind::LoginRefused) => DatabaseState::LoginRefused,
        _ => DatabaseState::Refuses,
    }
}
