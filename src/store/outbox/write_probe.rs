//! Checks whether emails can be accepted, even when none arrive, by storing one and removing it in the same
//! transaction. This is called a write probe; it sends nothing.

use std::{sync::Arc, time::Duration};

use parking_lot::Mutex;
use postrider_primitives::boxed;
use tokio::{sync::Notify, time::Instant};

use super::Outbox;
use crate::{StoreError, database::within};

/// How long the check may take, including the replacement of connections. Callers would not wait longer for an email to
/// be stored.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// Tracks the successes and failures of storing emails. Clones share their state.
#[derive(Clone, Default)]
pub(super) struct WriteHealth(Arc<WriteHealthState>);

#[derive(Default)]
struct WriteHealthState {
    stored_at: Mutex<Option<Instant>>,
    failed: Notify,
}

impl WriteHealth {
    pub(super) fn record(&self, is_stored: bool) {
        if is_stored {
            *self.0.stored_at.lock() = Some(Instant::now());
        } else {
            self.0.failed.notify_one();
        }
    }
}

impl Outbox {
    /// Stores an email in the same tables as any other, and removes it within the same transaction. So it fails
    /// wherever `SendEmail` would: on a read-only database, on a full disk, without a partition for today. The commit
    /// leaves nothing behind, but waits for the write-ahead log as any other does.
    ///
    /// Costs one round trip, and leaves one dead row in each table, which the next vacuum removes.
    #[boxed]
    pub async fn probe_write(&self) -> Result<(), StoreError> {
        let database = &self.database.hot_path_pool;
        let statement = || database.transact(include_str!("write_probe.sql"));
        within(PROBE_TIMEOUT, database.with_retries("trial", statement)).await
    }

    /// The time since this process last stored an email; `None` if it has stored none.
    pub fn time_since_last_accept(&self) -> Option<Duration> {
        self.write_health.0.stored_at.lock().map(|at| at.elapsed())
    }

    /// Waits until storing emails fails. Returns immediately if it has failed since the last call.
    #[boxed]
    pub async fn next_write_failure(&self) {
        self.write_health.0.failed.notified().await;
    }
}
