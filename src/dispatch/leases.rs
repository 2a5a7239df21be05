//! The leases that this process holds. Each is renewed from its claim until its outcome is written. The database decides
//! whether a lease is valid. A lease lasts for `dispatch.lease`.

use std::{
    collections::HashMap,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    time::Duration,
};

use futures_util::future::join_all;
use parking_lot::Mutex;
use postrider_email::delivery::ProviderName;
use postrider_monitoring::telemetry;
use postrider_provider::CallProgress;
use postrider_store::{Lease, LeaseStatus, Outbox, StoreError};
use time::OffsetDateTime;
use tokio::{
    sync::Notify,
    task::JoinHandle,
    time::{Instant, sleep},
};

use super::stuck::{self, StuckMessages};

/// How soon a renewal is tried again for a locked row. If its lease has expired meanwhile, another process can reclaim
/// the message as soon as the lock ends.
const LOCKED_RETRY_DELAY: Duration = Duration::from_millis(250);

/// The leases of this process. Clones share them.
#[derive(Clone)]
pub(crate) struct Leases {
    outbox: Outbox,
    outage: DatabaseOutage,
    stuck: StuckMessages,
    duration: Duration,
    held: Arc<Mutex<HashMap<Lease, Arc<LeaseState>>>>,
}

/// The last known state of a lease.
pub(crate) struct LeaseState {
    pub(crate) lease: Lease,
    pub(crate) held_since: Instant,
    until: Mutex<OffsetDateTime>,
    /// How many [`RenewalGuard`]s it has. This changes only while `Leases::held` is locked.
    guards: AtomicUsize,
    lost: AtomicBool,
    /// Whether the settler has its outcome. Writing that ends the lease, which a renewal must not count as a loss.
    is_settling: AtomicBool,
    /// Whether a renewal has skipped its locked row, and is yet to be retried.
    was_skipped: AtomicBool,
    /// Whether its renewal has failed while the database worked. It would fail that of the others too.
    renews_alone: AtomicBool,
    cancel_requested: AtomicBool,
    /// The provider whose answer the message waits for, when the call began, and how far it has got.
    pub(crate) call: Mutex<Option<(ProviderName, OffsetDateTime, CallProgress)>>,
}

impl LeaseState {
    /// Whether the lease was lost: another process may have claimed the message.
    pub(crate) fn is_lost(&self) -> bool {
        self.lost.load(Ordering::Relaxed)
    }

    pub(crate) fn cancel_requested(&self) -> bool {
        self.cancel_requested.load(Ordering::Relaxed)
    }

    pub(crate) fn until(&self) -> OffsetDateTime {
        *self.until.lock()
    }

    pub(crate) fn apply(&self, status: LeaseStatus) {
        match status {
            LeaseStatus::Lost => {
                let was_lost = self.lost.swap(true, Ordering::Relaxed);
                if !was_lost && !self.is_settling.load(Ordering::Relaxed) {
                    telemetry::count_lease_lost();
                }
            }
            LeaseStatus::Held { cancel_requested } | LeaseStatus::Locked { cancel_requested } => {
                self.cancel_requested.fetch_or(cancel_requested, Ordering::Relaxed);
            }
        }
    }

    fn extend(&self, until: OffsetDateTime) {
        *self.until.lock() = until;
    }
}

/// The lease is renewed regularly until all its guards are dropped.
pub(crate) struct RenewalGuard {
    leases: Leases,
    state: Arc<LeaseState>,
}

impl RenewalGuard {
    pub(crate) fn lease(&self) -> &Arc<LeaseState> {
        &self.state
    }
}

impl Drop for RenewalGuard {
    fn drop(&mut self) {
        let mut held = self.leases.held.lock();
        if self.state.guards.fetch_sub(1, Ordering::Relaxed) == 1 {
            held.remove(&self.state.lease);
        }
    }
}

impl Leases {
    pub(crate) fn new(outbox: Outbox, outage: DatabaseOutage, stuck: StuckMessages, duration: Duration) -> Self {
        Self { outbox, outage, stuck, duration, held: Arc::default() }
    }

    /// Starts to renew a lease that is valid until `until`.
    pub(crate) fn hold(&self, lease: Lease, until: OffsetDateTime) -> RenewalGuard {
        let state = Arc::new(LeaseState {
            lease,
            held_since: Instant::now(),
            until: Mutex::new(until),
            guards: AtomicUsize::new(1),
            lost: AtomicBool::new(false),
            is_settling: AtomicBool::new(false),
            was_skipped: AtomicBool::new(false),
            renews_alone: AtomicBool::new(false),
            cancel_requested: AtomicBool::new(false),
            call: Mutex::default(),
        });
        self.held.lock().insert(lease, state.clone());
        RenewalGuard { leases: self.clone(), state }
    }

    /// Keeps a lease renewed while its outcome waits to be written; `None` if the lease has no other guard.
    pub(crate) fn hold_while_settling(&self, lease: Lease) -> Option<RenewalGuard> {
        let held = self.held.lock();
        let state = held.get(&lease)?.clone();
        state.guards.fetch_add(1, Ordering::Relaxed);
        state.is_settling.store(true, Ordering::Relaxed);
        Some(RenewalGuard { leases: self.clone(), state })
    }

    /// The calls to providers that are in progress, each with its start.
    pub(crate) fn calls(&self) -> Vec<(ProviderName, OffsetDateTime, CallProgress)> {
        self.held.lock().values().filter_map(|state| state.call.lock().clone()).collect()
    }

    /// Returns whether the lease has enough time left to start a send. If it does not, this first tries to renew it.
    pub(crate) async fn ensure_time_left(&self, state: &LeaseState) -> bool {
        if self.has_time_left(state) {
            return true;
        }
        self.refresh(state).await;
        self.has_time_left(state) && !state.is_lost()
    }

    /// Renews a lease, and so learns whether its message was canceled. After an error, which is logged, the state stays
    /// as it was.
    pub(crate) async fn refresh(&self, state: &LeaseState) {
        drop(self.renew(&[state.lease]).await);
    }

    /// Whether more than a third of the lease's duration is left, which allows for a late renewal.
    fn has_time_left(&self, state: &LeaseState) -> bool {
        state.until() - self.outbox.clock().now() > self.duration / 3
    }

    /// Renews all leases at an interval until aborted. After a failed renewal the send goes on and the next interval
    /// tries again; if the lease expires meanwhile, the outcome is recorded as late.
    pub(crate) fn spawn_renewal(self, interval: Duration) -> JoinHandle<()> {
        tokio::spawn(async move {
            let mut ticks = tokio::time::interval(interval);
            ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
            ticks.tick().await;
            loop {
                let skipped = self.take_skipped();
                let renewed = tokio::select! {
                    _ = ticks.tick() => self.renew_all().await,
                    () = sleep(LOCKED_RETRY_DELAY), if !skipped.is_empty() => self.renew(&skipped).await,
                };
                // The error was already logged, and the next interval tries again.
                drop(renewed);
            }
        })
    }

    /// The leases that renewals have skipped since the last call.
    fn take_skipped(&self) -> Vec<Lease> {
        let held = self.held.lock();
        let skipped = held.values().filter(|state| state.was_skipped.swap(false, Ordering::Relaxed));
        skipped.map(|state| state.lease).collect()
    }

    /// The tokens of all leases. A claim leaves them out, or this process would send its own messages again after a
    /// renewal that is late or has failed.
    pub(crate) fn tokens(&self) -> Vec<i64> {
        self.held.lock().keys().map(|lease| lease.token).collect()
    }

    pub(crate) async fn renew_all(&self) -> Result<(), StoreError> {
        let mut together = Vec::new();
        let mut alone = Vec::new();
        for state in self.held.lock().values().filter(|state| !state.is_lost()) {
            let leases = if state.renews_alone.load(Ordering::Relaxed) { &mut alone } else { &mut together };
            leases.push(state.lease);
        }
        let (together, alone) = tokio::join!(self.renew(&together), self.renew_each(&alone));
        together.and(alone)
    }

    async fn renew(&self, leases: &[Lease]) -> Result<(), StoreError> {
        if leases.len() > 1 {
            let Err(error) = self.try_renew(leases).await else { return Ok(()) };
            self.fail_if_outage(&error).await?;
        }
        self.renew_each(leases).await
    }

    async fn renew_each(&self, leases: &[Lease]) -> Result<(), StoreError> {
        join_all(leases.iter().map(|lease| self.renew_alone(*lease))).await.into_iter().collect()
    }

    async fn renew_alone(&self, lease: Lease) -> Result<(), StoreError> {
        let renewed = self.try_renew(&[lease]).await;
        if let Err(error) = &renewed {
            self.fail_if_outage(error).await?;
            self.stuck.record_failed(lease.id, error, Duration::ZERO, self.outbox.clock().now());
        }
        if let Some(state) = self.held.lock().get(&lease) {
            state.renews_alone.store(renewed.is_err(), Ordering::Relaxed);
        }
        Ok(())
    }

    async fn fail_if_outage(&self, error: &StoreError) -> Result<(), StoreError> {
        if stuck::is_about_messages(&self.outbox, error).await {
            return Ok(());
        }
        self.outage.report(error);
        Err(error.clone())
    }

    async fn try_renew(&self, leases: &[Lease]) -> Result<(), StoreError> {
        // Measured before the statement, so that we never assume a longer lease than the database granted.
        let until = self.outbox.clock().now() + self.duration;
        let renewed = self.outbox.renew(leases, self.duration).await.inspect_err(|error| {
            tracing::warn!(%error, leases = leases.len(), "leases could not be renewed");
        })?;
        let held = self.held.lock();
        for (lease, status) in renewed {
            let Some(state) = held.get(&lease) else { continue };
            state.apply(status);
            match status {
                LeaseStatus::Held { .. } => state.extend(until),
                LeaseStatus::Locked { .. } => state.was_skipped.store(true, Ordering::Relaxed),
                LeaseStatus::Lost => {}
            }
        }
        Ok(())
    }
}

/// Whether the database was unavailable since this was last checked. Clones share the state.
#[derive(Clone, Default)]
pub(crate) struct DatabaseOutage {
    was_unavailable: Arc<AtomicBool>,
    reported: Arc<Notify>,
}

impl DatabaseOutage {
    /// Records the outage if the error means that the database is unavailable.
    pub(crate) fn report(&self, error: &StoreError) {
        if matches!(error, StoreError::Unavailable(_) | StoreError::NotSetUp(_)) {
            self.was_unavailable.store(true, Ordering::SeqCst);
            self.reported.notify_one();
        }
    }

    /// Returns whether there was an outage, and resets it.
    pub(crate) fn take(&self) -> bool {
        self.was_unavailable.swap(false, Ordering::SeqCst)
    }

    pub(crate) async fn reported(&self) {
        self.reported.notified().await;
    }
}
