//! The leases that this process holds, and their renewal during sends. The database decides whether a lease is valid. A
//! lease lasts for `dispatch.lease`.

use std::{
    collections::HashMap,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use parking_lot::Mutex;
use time::OffsetDateTime;
use tokio::{sync::Notify, task::JoinHandle};

use crate::{
    store::{Lease, LeaseStatus, Outbox, StoreError},
    telemetry,
};

/// The leases of this process. Clones share them.
#[derive(Clone)]
pub(super) struct Leases {
    outbox: Outbox,
    outage: DatabaseOutage,
    length: Duration,
    held: Arc<Mutex<HashMap<Lease, Arc<LeaseState>>>>,
}

/// The last known state of a lease.
pub(super) struct LeaseState {
    pub(super) lease: Lease,
    until: Mutex<OffsetDateTime>,
    lost: AtomicBool,
    cancel_requested: AtomicBool,
}

impl LeaseState {
    /// Whether the lease was lost: another process may have claimed the message.
    pub(super) fn is_lost(&self) -> bool {
        self.lost.load(Ordering::Relaxed)
    }

    pub(super) fn cancel_requested(&self) -> bool {
        self.cancel_requested.load(Ordering::Relaxed)
    }

    pub(super) fn until(&self) -> OffsetDateTime {
        *self.until.lock()
    }

    pub(super) fn apply(&self, status: LeaseStatus) {
        match status {
            LeaseStatus::Lost if self.lost.swap(true, Ordering::Relaxed) => {}
            LeaseStatus::Lost => telemetry::count_lease_lost(),
            LeaseStatus::Held { cancel_requested: true } => self.cancel_requested.store(true, Ordering::Relaxed),
            LeaseStatus::Held { cancel_requested: false } => {}
        }
    }

    fn extend(&self, until: OffsetDateTime) {
        *self.until.lock() = until;
    }
}

/// Keeps a lease in the list of those to renew until it is dropped.
pub(super) struct RenewalGuard {
    leases: Leases,
    held: Arc<LeaseState>,
}

impl RenewalGuard {
    pub(super) fn lease(&self) -> &Arc<LeaseState> {
        &self.held
    }
}

impl Drop for RenewalGuard {
    fn drop(&mut self) {
        self.leases.held.lock().remove(&self.held.lease);
    }
}

impl Leases {
    pub(super) fn new(outbox: Outbox, outage: DatabaseOutage, length: Duration) -> Self {
        Self { outbox, outage, length, held: Arc::default() }
    }

    /// Adds a lease to the list of those to renew.
    pub(super) fn hold(&self, lease: Lease, until: OffsetDateTime) -> RenewalGuard {
        let held = Arc::new(LeaseState {
            lease,
            until: Mutex::new(until),
            lost: AtomicBool::new(false),
            cancel_requested: AtomicBool::new(false),
        });
        self.held.lock().insert(lease, held.clone());
        RenewalGuard { leases: self.clone(), held }
    }

    /// Returns whether the lease has enough time left to start a send, and first tries to renew it if it has not.
    /// Enough is more than a third of the lease's length, which allows for a late renewal.
    pub(super) async fn ensure_time_left(&self, held: &LeaseState) -> bool {
        let enough = |held: &LeaseState| held.until() - self.outbox.clock().now() > self.length / 3;
        if enough(held) {
            return true;
        }
        self.renew(&[held.lease]).await.is_ok() && enough(held) && !held.is_lost()
    }

    /// Renews all leases at an interval until aborted. After a failed renewal the send goes on and the next interval
    /// tries again; if the lease expires meanwhile, the outcome is recorded as late.
    pub(super) fn spawn_renewal(self, every: Duration) -> JoinHandle<()> {
        tokio::spawn(async move {
            let mut ticks = tokio::time::interval(every);
            ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
            ticks.tick().await;
            loop {
                ticks.tick().await;
                // The error was already logged, and the next interval tries again.
                drop(self.renew_all().await);
            }
        })
    }

    /// Whether a lease has expired, as far as this process knows, while its send is in progress.
    pub(super) fn has_expired_lease(&self) -> bool {
        let now = self.outbox.clock().now();
        let held = self.held.lock();
        held.values().any(|held| !held.is_lost() && held.until() <= now)
    }

    pub(super) async fn renew_all(&self) -> Result<(), StoreError> {
        let held: Vec<Lease> = self.held.lock().keys().copied().collect();
        if held.is_empty() { Ok(()) } else { self.renew(&held).await }
    }

    async fn renew(&self, leases: &[Lease]) -> Result<(), StoreError> {
        // Measured before the statement, so that we never assume a longer lease than the database granted.
        let until = self.outbox.clock().now() + self.length;
        let renewed = self.outbox.renew(leases, self.length).await.inspect_err(|error| {
            self.outage.report(error);
            tracing::warn!(%error, leases = leases.len(), "leases could not be renewed");
        })?;
        let held = self.held.lock();
        for (lease, status) in renewed {
            if let Some(held) = held.get(&lease) {
                held.apply(status);
                if status != LeaseStatus::Lost {
                    held.extend(until);
                }
            }
        }
        Ok(())
    }
}

/// Whether the database was unavailable since this was last checked. Clones share the state.
#[derive(Clone, Default)]
pub(super) struct DatabaseOutage {
    was_unavailable: Arc<AtomicBool>,
    reported: Arc<Notify>,
}

impl DatabaseOutage {
    /// Records the outage if the error means that the database is unavailable.
    pub(super) fn report(&self, error: &StoreError) {
        if matches!(error, StoreError::Unavailable(_) | StoreError::NotSetUp(_)) {
            self.was_unavailable.store(true, Ordering::SeqCst);
            self.reported.notify_one();
        }
    }

    /// Returns whether there was an outage, and resets it.
    pub(super) fn take(&self) -> bool {
        self.was_unavailable.swap(false, Ordering::SeqCst)
    }

    pub(super) async fn reported(&self) {
        self.reported.notified().await;
    }
}
