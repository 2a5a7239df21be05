//! The advisory lock that tells the SQL function whether the write-ahead log is being read. `log_is_read` in
//! `install.sql` looks for it.
//!
//! The reader takes the lock once it has caught up with the log, and releases it when it stalls. While nobody holds the
//! lock, the function writes requests to a table instead of the log. So they do not pile up behind a part of the log
//! that cannot be read.

use sqlx::Row as _;
use tokio::time::{Duration, Instant};

use super::{inspect::Slot, problems::SourceFault, source::SourceConnection};

/// Reads the end position of the log, and whether that position is final: no request can follow it. It is final if the
/// server is read-only and no open transaction has written a request. Such a transaction shows up in `pg_locks`,
/// because the SQL function locks the publication whenever it writes a request to the log.
const END_OF_LOG: &str = "select
    case when current_setting('transaction_read_only')::boolean then not exists (
        select from pg_locks where locktype = 'object' and classid = 'pg_publication'::regclass
    ) else false end as is_final,
    (pg_current_wal_flush_lsn() - '0/0')::bigint as end_lsn";

/// The lock of one session of the reader. Closing the connection releases it.
pub(crate) struct LogLock {
    /// The PID of the walsender that reads the slot. The PID is part of the lock's key, so the SQL function ignores a
    /// lock that a frozen connection still holds for an earlier walsender.
    ///
    /// `None` if the walsender has already ended. The lock is never taken then, but the reader still reads what the
    /// walsender has sent.
    pid: Option<i32>,
    slot: String,
    pub is_held: bool,
    progress: ReaderProgress,
    /// Whether no request can follow `progress.end_lsn`.
    is_final: bool,
}

impl LogLock {
    /// Creates the lock, not yet held, for a slot that this process is reading.
    pub(crate) fn new(slot: &Slot) -> Self {
        let progress =
            ReaderProgress { end_lsn: slot.end_lsn, read_lsn: slot.confirmed_lsn, advanced_at: Instant::now() };
        Self { pid: slot.active_pid, slot: slot.name.clone(), is_held: false, progress, is_final: false }
    }

    /// Takes the lock if `read_lsn` has reached the end of the log, as the method `check` last read it.
    pub(crate) async fn take_if_caught_up(
        &mut self,
        read_lsn: i64,
        connection: &mut SourceConnection<'_>,
    ) -> sqlx::Result<()> {
        if let Some(pid) = self.pid
            && !self.is_held
            && read_lsn >= self.progress.end_lsn
        {
            let lock = format!("select pg_advisory_lock(hashtextextended('postrider_intake', {pid}))");
            connection.transact(&lock).await?;
            self.is_held = true;
            tracing::info!(source = connection.source.name, slot = self.slot, "SQL intake: this process reads the log");
        }
        Ok(())
    }

    /// Releases the lock if reading has stalled. Disconnects from a former primary once its log has no more requests.
    ///
    /// `read_lsn` is compared with the end of the log as it was at the previous check, not with its current end. The
    /// time between two checks lets the server flush asynchronous commits.
    pub(crate) async fn check(
        &mut self,
        read_lsn: i64,
        connection: &mut SourceConnection<'_>,
    ) -> Result<(), SourceFault> {
        let source = connection.source;
        let is_stalled = self.progress.stalled_for(read_lsn, Instant::now()) > source.settings.timeout;
        if self.is_final && (is_stalled || read_lsn >= self.progress.end_lsn) {
            return Err(connection.close_read_only());
        }
        if is_stalled && self.is_held {
            connection.transact("select pg_advisory_unlock_all()").await?;
            self.is_held = false;
            tracing::warn!(source = source.name, "SQL intake: the server holds the log back; requests use the table");
        }
        let rows = connection.transact(END_OF_LOG).await?;
        let row = rows.first().ok_or(sqlx::Error::RowNotFound)?;
        self.is_final = row.try_get("is_final")?;
        self.progress.end_lsn = row.try_get("end_lsn")?;
        Ok(())
    }
}

/// The end of the log and the reader's position at the last check.
struct ReaderProgress {
    end_lsn: i64,
    read_lsn: i64,
    /// When the reader last advanced or was caught up.
    advanced_at: Instant,
}

impl ReaderProgress {
    /// Records the reader's position, and returns how long the reader has been behind the end of the log without
    /// advancing.
    fn stalled_for(&mut self, read_lsn: i64, now: Instant) -> Duration {
        if read_lsn > self.read_lsn || read_lsn >= self.end_lsn {
            self.read_lsn = read_lsn;
            self.advanced_at = now;
        }
        now - self.advanced_at
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_reader_that_is_behind_and_does_not_move_has_stalled() {
        let start = Instant::now();
        let mut progress = ReaderProgress { end_lsn: 0, read_lsn: 0, advanced_at: start };
        let checks = [(10, 5, 5, 0), (20, 5, 5, 0), (30, 9, 5, 10), (40, 9, 5, 20), (50, 9, 6, 0), (60, 9, 6, 10)];
        for (second, end_lsn, read_lsn, stalled) in checks {
            progress.end_lsn = end_lsn;
            assert_eq!(progress.stalled_for(read_lsn, start + Duration::from_secs(second)).as_secs(), stalled);
        }
    }
}
