//! Finds the sessions that keep a migration waiting, and makes an autovacuum among them yield.

use std::{collections::BTreeSet, convert::Infallible, time::Duration};

use super::Runner;

/// Several of these fit into the lock timeout of a migration.
const WATCH_INTERVAL: Duration = Duration::from_millis(150);

/// What the tries of a migration have waited for.
#[derive(Default)]
pub(super) struct Blockers {
    /// The sessions that were seen last, such as `pg_dump (pid 4711)`.
    pub(super) sessions: String,
    table_oids: BTreeSet<i64>,
}

impl Blockers {
    /// Records what the session with that process ID waits for, until the future is dropped.
    pub(super) async fn watch(&mut self, database: &Runner, pid: i32) -> Infallible {
        loop {
            tokio::time::sleep(WATCH_INTERVAL).await;
            let found = sqlx::query_file!("database/blockers.sql", pid).fetch_all(database).await;
            // The migration goes on even if there is no connection left to watch it.
            let rows = found.unwrap_or_default();
            if !rows.is_empty() {
                self.table_oids.extend(rows.iter().filter_map(|row| row.table_oid));
                self.sessions = rows.into_iter().map(|row| row.session).collect::<Vec<_>>().join(", ");
            }
        }
    }

    /// The statement that takes the recorded tables from autovacuum for the rest of a transaction; `None` if there are
    /// none.
    ///
    /// Postgres cancels an autovacuum only for a session that has waited for `deadlock_timeout`. This statement can wait
    /// that long, because neither reads nor writes queue behind its lock mode.
    pub(super) fn stop_autovacuum_sql(&self) -> Option<String> {
        if self.table_oids.is_empty() {
            return None;
        }
        let oids = self.table_oids.iter().map(i64::to_string).collect::<Vec<_>>().join(", ");
        Some(format!(
            "do $$
            declare
                short_timeout text := current_setting('lock_timeout');
                long_timeout text := (select setting::bigint + 1000 from pg_settings where name = 'deadlock_timeout');
                blocked regclass;
            begin
                perform set_config('lock_timeout', long_timeout, true);
                for blocked in select oid from pg_class where oid::bigint in ({oids}) loop
                    execute format('lock table only %s in share update exclusive mode', blocked);
                end loop;
                perform set_config('lock_timeout', short_timeout, true);
            end $$"
        ))
    }
}
