//! Removes the messages of days past retention: empties their partitions, puts back what has to be kept, and drops
//! partitions that are empty. If too much has to be kept, it deletes rows instead.

use sqlx::{AssertSqlSafe, Executor, PgConnection, Postgres, Row as _, postgres::PgRow};

use crate::{
    Outbox, StoreError,
    database::{LONG_TIMEOUT, Tx, close_connection, transaction, within},
    day::Day,
    error::has_code,
    outbox::partitions::{Partition, PartitionState, TABLES, content_lock_key},
};

/// Other sessions queue behind a DDL statement that waits for a lock, so it gives up soon.
const LOCK_TIMEOUT: &str = "lock_timeout = '200ms';";

impl Outbox {
    /// Drops the partitions of a day if they are empty, and returns whether they were empty. Gives up if another
    /// session still reads them or another process is dropping them; the next run tries again.
    pub(super) async fn drop_if_empty(&self, day: Day, tables: &[Partition]) -> Result<bool, StoreError> {
        let is_attached = tables.iter().any(|table| table.state == PartitionState::Attached);
        if is_attached && !self.is_empty(day).await? {
            return Ok(false);
        }
        let dropped = if self.database.general_pool.keeps_sessions() {
            let mut connection = self.database.general_pool.dedicated_connection().await?;
            let dropped = within(LONG_TIMEOUT, drop_concurrently(&mut connection, day, tables)).await;
            close_connection(connection).await;
            dropped
        } else {
            self.drop_immediately(day, tables).await
        };
        match dropped {
            // Lock not available, deadlock, no such table, not attached (any more), already being detached.
            Err(error) if has_code(&error, &["55P03", "40P01", "42P01", "42809", "55000"]) => Ok(true),
            result => Ok(result.map(|()| true)?),
        }
    }

    async fn is_empty(&self, day: Day) -> Result<bool, StoreError> {
        let (from, to) = day.ids();
        let is_empty = sqlx::query_scalar!(
            r#"select not exists (select from message where id >= $1 and id < $2) as "is_empty!""#,
            from,
            to
        );
        Ok(is_empty.fetch_one(&self.database.general_pool).await?)
    }

    /// Drops the partitions in one transaction. This is used behind a connection pooler, where a lock timeout can only
    /// be set for a transaction. Other sessions wait behind it for at most the lock timeout.
    async fn drop_immediately(&self, day: Day, tables: &[Partition]) -> sqlx::Result<()> {
        let mut tx = self.database.general_pool.begin(&format!("set local {LOCK_TIMEOUT}")).await?;
        within(LONG_TIMEOUT, detach_and_drop(tx.connection()?, day, tables, "")).await?;
        tx.commit().await
    }
}

/// Detaches the partitions with `concurrently`, which waits for their readers and blocks nobody, and then drops them.
/// This cannot run in a transaction, so an interruption leaves a partition half detached. The next run finishes
/// detaching it.
async fn drop_concurrently(connection: &mut PgConnection, day: Day, tables: &[Partition]) -> sqlx::Result<()> {
    execute(connection, format!("set {LOCK_TIMEOUT}")).await?;
    detach_and_drop(connection, day, tables, "concurrently").await
}

async fn detach_and_drop(
    connection: &mut PgConnection,
    day: Day,
    tables: &[Partition],
    mode: &str,
) -> sqlx::Result<()> {
    for table in tables {
        let mode = match table.state {
            PartitionState::Attached => mode,
            PartitionState::Detaching => "finalize",
            PartitionState::Detached => continue,
        };
        let (parent, table) = (table.parent, day.table(table.parent));
        execute(connection, format!("alter table {parent} detach partition {table} {mode}")).await?;
    }
    // Check again after detaching, when no more rows can arrive: since the first check, a request by SQL may have been
    // stored here. It brings its own id, which can be of an old day.
    if !is_empty(connection, &day.table("message")).await? {
        tracing::warn!(table = day.table("message"), "partition kept: messages were added while it was being detached");
        return execute(connection, TABLES.map(|(parent, _)| day.attach_statement(parent)).join(";")).await;
    }
    for (parent, _) in TABLES {
        execute(connection, format!("drop table if exists {}", day.table(parent))).await?;
    }
    Ok(())
}

/// Whether a table is empty or does not exist.
async fn is_empty(connection: &mut PgConnection, table: &str) -> sqlx::Result<bool> {
    let sql = format!("select not exists (select from {table})");
    match sqlx::raw_sql(AssertSqlSafe(sql)).fetch_one(connection).await {
        Ok(row) => sqlx::Row::try_get(&row, 0),
        // No such table.
        Err(error) if has_code(&error, &["42P01"]) => Ok(true),
        Err(error) => Err(error),
    }
}

async fn execute(connection: &mut PgConnection, sql: String) -> sqlx::Result<()> {
    sqlx::raw_sql(AssertSqlSafe(sql)).execute(connection).await.map(drop)
}

/// The settings of the transaction that empties a day. The lock timeout is short because other sessions queue behind
/// it. Index lookups are forced because the planner's statistics of an emptied partition are out of date.
const EMPTY_DAY_SETTINGS: &str = "set local lock_timeout = '200ms'; set local enable_seqscan = off; \
                        set local enable_hashjoin = off; set local enable_mergejoin = off;";

/// The timeout of each statement that runs while the day's partitions are locked exclusively.
const STEP_TIMEOUT: &str = "set local statement_timeout = '5s'";

/// What happened to a day past retention.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ExpiryResult {
    /// The partitions were emptied, and this many messages were removed.
    Emptied(u64),
    /// None of the day's messages was past retention.
    NothingToRemove,
    /// Another process is emptying a day.
    HeldByAnotherProcess,
    /// Other sessions kept using the day's partitions, so the lock was not granted.
    LockTimedOut,
    /// Most of the messages must be kept, or so many that putting them back would block other sessions for too long.
    /// So the partitions are emptied later, and the messages past retention were deleted as rows.
    Postponed {
        /// How many messages have to be kept, as far as they were counted.
        kept: i64,
        /// How many messages the day has.
        total: i64,
        /// How many messages were deleted.
        removed: u64,
    },
}

impl Outbox {
    /// Removes the messages of a day that were finished before `cutoff_day`, by emptying its partitions and putting the
    /// other messages back. That is one transaction, which blocks other sessions only for a limited time. If the
    /// messages that must be kept are both more than half of the day's and more than `batch`, deletes rows instead.
    pub(crate) async fn empty_day(&self, day: Day, cutoff_day: Day, batch: u32) -> sqlx::Result<ExpiryResult> {
        let expire = async {
            let mut tx = self.database.slow_query_pool.begin(EMPTY_DAY_SETTINGS).await?;
            let mut result = empty_day(&mut tx, day, cutoff_day, batch).await?;
            tx.commit().await?;
            if let ExpiryResult::Postponed { removed, .. } = &mut result {
                *removed = self.delete_finished(day, cutoff_day, batch).await?;
            }
            Ok::<_, sqlx::Error>(result)
        };
        match expire.await {
            // Lock not available, or a deadlock.
            Err(error) if has_code(&error, &["55P03", "40P01"]) => Ok(ExpiryResult::LockTimedOut),
            // Another process has dropped the partitions.
            Err(error) if has_code(&error, &["42P01"]) => Ok(ExpiryResult::NothingToRemove),
            result => result,
        }
    }

    /// Deletes the messages of a day that were finished before `cutoff_day`, in batches. Returns their number.
    async fn delete_finished(&self, day: Day, cutoff_day: Day, batch: u32) -> sqlx::Result<u64> {
        let statement = include_str!("delete_finished.sql").replace("BATCH", &batch.to_string());
        let mut removed = 0;
        loop {
            let mut tx = self.database.slow_query_pool.begin(EMPTY_DAY_SETTINGS).await?;
            let count = count_dropped(&run_template(&mut tx, day, cutoff_day, &statement).await?)?;
            tx.commit().await?;
            removed += count;
            if count < u64::from(batch) {
                return Ok(removed);
            }
        }
    }

    pub(crate) async fn count_finished(&self, day: Day) -> sqlx::Result<u64> {
        let (total, pending) = tally_of(&self.database.slow_query_pool, day).await?;
        Ok(u64::try_from(total - pending).unwrap_or(0))
    }
}

async fn empty_day(tx: &mut Tx, day: Day, cutoff_day: Day, batch: u32) -> sqlx::Result<ExpiryResult> {
    let has_lock =
        sqlx::query_scalar!(r#"select pg_try_advisory_xact_lock($1) as "has_lock!""#, transaction::EMPTY_DAY_LOCK)
            .fetch_one(&mut *tx)
            .await?;
    if !has_lock {
        return Ok(ExpiryResult::HeldByAnotherProcess);
    }
    if !has_any_past_retention(tx, day, cutoff_day).await? {
        return Ok(ExpiryResult::NothingToRemove);
    }
    let (total, kept) = count_kept(tx, day, cutoff_day).await?;
    if kept > i64::from(batch) && kept > total / 2 {
        return Ok(ExpiryResult::Postponed { kept, total, removed: 0 });
    }
    sqlx::query!("select pg_advisory_xact_lock($1)", content_lock_key(day)).execute(&mut *tx).await?;
    run_template(tx, day, cutoff_day, include_str!("copy.sql")).await?;
    match empty_partitions(tx, day, cutoff_day).await {
        Ok(removed) => Ok(ExpiryResult::Emptied(removed)),
        // The statement timed out: more rows had to be put back than expected.
        Err(error) if has_code(&error, &["57014"]) => Ok(ExpiryResult::Postponed { kept, total, removed: 0 }),
        Err(error) => Err(error),
    }
}

/// Locks the day's partitions exclusively and empties them. Returns how many messages were removed.
async fn empty_partitions(tx: &mut Tx, day: Day, cutoff_day: Day) -> sqlx::Result<u64> {
    let [(messages, _), (events, _)] = TABLES;
    let (messages, events) = (day.table(messages), day.table(events));
    let lock = format!("lock table only {messages}, only {events} in access exclusive mode; {STEP_TIMEOUT}");
    sqlx::raw_sql(AssertSqlSafe(lock)).execute(&mut *tx).await?;
    count_dropped(&run_template(tx, day, cutoff_day, include_str!("expire_day.sql")).await?)
}

fn count_dropped(rows: &[PgRow]) -> sqlx::Result<u64> {
    let removed: i64 = rows.last().ok_or(sqlx::Error::RowNotFound)?.try_get("dropped")?;
    Ok(u64::try_from(removed).unwrap_or(0))
}

/// Whether a message of the day was finished before `cutoff_day`, and not scheduled for that day or later.
async fn has_any_past_retention(tx: &mut Tx, day: Day, cutoff_day: Day) -> sqlx::Result<bool> {
    let (messages, events) = (day.table("message"), day.table("event"));
    let sql = format!(
        "select exists (
            select
            from {events}
            where finished_at < $1
                and not exists (select from {messages} where id = message_id and send_at >= $1)
        )"
    );
    sqlx::query_scalar(AssertSqlSafe(sql)).bind(cutoff_day.start()).persistent(false).fetch_one(tx).await
}

/// Returns how many messages the day has, and how many of them must be kept. Recently finished messages are counted
/// only up to one more than the day's total. That many already show that most messages must be kept.
async fn count_kept(tx: &mut Tx, day: Day, cutoff_day: Day) -> sqlx::Result<(i64, i64)> {
    let (total, pending) = tally_of(&mut *tx, day).await?;
    let (messages, events) = (day.table("message"), day.table("event"));
    let sql = format!(
        "select count(*)
        from (
            select from {events} where finished_at >= $1
            union all
            select from {messages} join {events} on message_id = id where send_at >= $1 and finished_at < $1
            limit $2
        ) as recent"
    );
    let recent: i64 = sqlx::query_scalar(AssertSqlSafe(sql))
        .bind(cutoff_day.start())
        .bind(total.max(0) + 1)
        .persistent(false)
        .fetch_one(tx)
        .await?;
    Ok((total, pending + recent))
}

/// How many messages of the day there are, and how many of them are not finished.
async fn tally_of<'c>(database: impl Executor<'c, Database = Postgres>, day: Day) -> sqlx::Result<(i64, i64)> {
    let counts = sqlx::query!(
        r#"
        select
            coalesce(sum(n), 0)::bigint as "all!",
            coalesce(
                sum(n) filter (where status not in ('EXPIRED', 'CANCELED', 'SUCCESS_SENT')),
                0
            )::bigint as "pending!"
        from tally_sum()
        where day = $1
        "#,
        day.date()
    )
    .fetch_one(database)
    .await?;
    Ok((counts.all, counts.pending))
}

/// Replaces the placeholders that `copy.sql` describes, and runs the statements.
async fn run_template(tx: &mut Tx, day: Day, cutoff_day: Day, statements: &str) -> sqlx::Result<Vec<PgRow>> {
    let (first, next) = day.ids();
    let sql = statements
        .replace("MESSAGES", &day.table("message"))
        .replace("EVENTS", &day.table("event"))
        .replace("FIRST", &first.to_string())
        .replace("NEXT", &next.to_string())
        .replace("DAY", &day.date().to_string())
        .replace("KEPT_SINCE", &format!("{} 00:00+00", cutoff_day.date()));
    sqlx::raw_sql(AssertSqlSafe(sql)).fetch_all(tx).await
}
