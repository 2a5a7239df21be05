//! Creates and lists the partitions of the outbox. Content and history are stored in one table for each day, which is
//! created ahead of time.

use std::{collections::BTreeSet, time::Duration};

use postrider_email::message::MessageId;
use postrider_primitives::boxed;
use sqlx::AssertSqlSafe;
use time::Date;

use super::{Outbox, indexes};
use crate::{Database, StoreError, database::transaction, day::Day, error::has_code};

/// The tables that are partitioned by day, and the settings of their partitions.
///
/// Rows are inserted once and dropped with their partition, so insert-triggered autovacuum is turned off.
pub(super) const TABLES: [(&str, &str); 2] = [
    ("message", "autovacuum_vacuum_insert_threshold = -1, toast.autovacuum_vacuum_insert_threshold = -1"),
    ("event", "autovacuum_vacuum_insert_threshold = -1"),
];

/// The columns of `message` whose length varies. They get the storage mode MAIN, which keeps a row in one piece where
/// possible. Such a row takes less work to write and read.
///
/// With MAIN, Postgres compresses a row of over 2 KB. It moves values to the TOAST table only if the row still does not
/// fit a page. A column that is missing from this list would be moved there before the content is even compressed.
const INLINE_COLUMNS: [&str; 12] = [
    "client",
    "chain",
    "sender",
    "recipients",
    "tags",
    "document_type",
    "correlation_id",
    "traceparent",
    "tracestate",
    "idempotency_key",
    "content",
    "metadata",
];

/// How long a DDL statement waits for a lock before it gives up, so that the sessions queued behind it can go on.
const LOCK_TIMEOUT: Duration = Duration::from_millis(500);

/// How many times the creation of a day's partitions is tried if it fails to get a lock.
const MAX_TRIES: u32 = 20;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Partition {
    pub(super) parent: &'static str,
    pub(super) day: Day,
    pub(super) state: PartitionState,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PartitionState {
    /// It is part of its table.
    Attached,
    /// Detaching it was interrupted.
    Detaching,
    /// It is no longer part of its table.
    Detached,
}

impl Partition {
    /// Whether all partitions of a day exist and are attached.
    pub(super) fn are_attached(tables: &[Self], day: Day) -> bool {
        tables.iter().filter(|table| table.day == day && table.state == PartitionState::Attached).count()
            == TABLES.len()
    }
}

/// Which days have their partitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PartitionStatus {
    /// Whether the partitions exist for messages that are accepted now or within the next hour.
    pub is_ready_for_intake: bool,
    /// For how many days after today there are partitions, without a gap.
    pub ahead: u32,
}

impl Outbox {
    /// Checks which days have their partitions. This is cheap, so any process may call it.
    #[boxed]
    pub async fn partition_status(&self) -> Result<PartitionStatus, StoreError> {
        let tables = self.list_partitions().await?;
        let exists = |day| Partition::are_attached(&tables, day);
        let now = self.database.clock.now();
        let ahead = (1..).take_while(|&n| exists(Day::from_time(now).plus(n))).count();
        Ok(PartitionStatus {
            is_ready_for_intake: exists(Day::from_time(now)) && exists(Day::from_time(now + time::Duration::HOUR)),
            ahead: u32::try_from(ahead).unwrap_or(u32::MAX),
        })
    }

    /// Creates the missing partitions for yesterday, today and `days_ahead` more days. Returns the number of days for
    /// which it created any. Any number of processes may call it concurrently.
    ///
    /// A table is created and then attached, which waits for no reader and blocks nobody. `create table … partition of`
    /// would wait for every open transaction that has read the outbox, and everybody else would wait behind it.
    #[boxed]
    pub async fn create_partitions(&self, days_ahead: u32) -> Result<usize, StoreError> {
        let today = Day::from_time(self.database.clock.now());
        let tables = self.list_partitions().await?;
        let days = (-1..=i64::from(days_ahead)).map(|n| today.plus(n));
        let mut created = 0;
        for day in days.filter(|&day| !Partition::are_attached(&tables, day)) {
            created += usize::from(self.create_partitions_of(day.date()).await?);
        }
        Ok(created)
    }

    /// Creates the missing partitions for the days of these ids, which may be old or come from another machine's clock.
    /// Runs no SQL statement if all ids are from today.
    #[boxed]
    pub async fn create_partitions_for(&self, ids: &[MessageId]) -> Result<(), StoreError> {
        let today = Day::from_time(self.database.clock.now());
        let days: BTreeSet<Day> = ids.iter().map(|id| Day::from_time(id.time())).filter(|&day| day != today).collect();
        if days.is_empty() {
            return Ok(());
        }
        let tables = self.list_partitions().await?;
        for day in days.into_iter().filter(|&day| !Partition::are_attached(&tables, day)) {
            self.create_partitions_of(day.date()).await?;
        }
        Ok(())
    }

    /// Creates the partitions of a day; `false` if they existed. Retries after a delay if it does not get a lock.
    #[boxed]
    pub async fn create_partitions_of(&self, day: Date) -> Result<bool, StoreError> {
        let mut tries = 1;
        loop {
            match create_day_partitions(&self.database, day.into()).await {
                // The codes mean "lock not available" and "deadlock detected".
                Err(error) if tries < MAX_TRIES && has_code(&error, &["55P03", "40P01"]) => tries += 1,
                result => return Ok(result?),
            }
            tokio::time::sleep(LOCK_TIMEOUT.mul_f64(rand::random_range(0.2..1.0))).await;
        }
    }

    /// The days whose messages can be read. This is faster than a list of all partitions.
    pub(super) async fn attached_days(&self) -> Result<Vec<Day>, StoreError> {
        let statement = sqlx::query_scalar!(
            r#"
            select inhrelid::regclass::text as "name!"
            from pg_inherits
            where inhparent = 'message'::regclass
                and not inhdetachpending
            "#
        );
        let names = statement.fetch_all(&self.database.general_pool).await?;
        Ok(names.iter().filter_map(|name| Day::parse("message", name)).collect())
    }

    /// Lists all partitions, the oldest day first, and within a day `message` before `event`. They are detached in this
    /// order, so that two half-detached days do not wait for each other.
    pub(super) async fn list_partitions(&self) -> Result<Vec<Partition>, StoreError> {
        let rows = sqlx::query!(
            r#"
            select
                parent.relname as "parent!",
                day.relname as "name!",
                pg_inherits.inhdetachpending as "detaching?"
            from pg_class as parent
            join pg_class as day
                on day.relnamespace = parent.relnamespace
                and day.relkind = 'r'
                and starts_with(day.relname, parent.relname || '_')
            left join pg_inherits
                on pg_inherits.inhrelid = day.oid
                and pg_inherits.inhparent = parent.oid
            where parent.oid in ('message'::regclass, 'event'::regclass)
            order by right(day.relname, 8), parent.relname desc
            "#
        )
        .fetch_all(&self.database.general_pool)
        .await?;
        let tables = rows.into_iter().filter_map(|row| {
            let (parent, _) = TABLES.into_iter().find(|(parent, _)| *parent == row.parent)?;
            let state = match row.detaching {
                Some(false) => PartitionState::Attached,
                Some(true) => PartitionState::Detaching,
                None => PartitionState::Detached,
            };
            Some(Partition { parent, day: Day::parse(parent, &row.name)?, state })
        });
        Ok(tables.collect())
    }
}

/// Creates the partitions of a day in one transaction; `false` if they existed.
async fn create_day_partitions(database: &Database, day: Day) -> sqlx::Result<bool> {
    let mut tx =
        database.general_pool.begin(&format!("set local lock_timeout = {};", LOCK_TIMEOUT.as_millis())).await?;
    sqlx::query!("select pg_advisory_xact_lock($1)", transaction::DDL_LOCK).execute(&mut tx).await?;

    let mut created = false;
    for (parent, settings) in TABLES {
        let table = day.table(parent);
        let is_attached = sqlx::query_scalar!(
            r#"
            select exists (
                select
                from pg_inherits
                where inhparent = to_regclass($1)
                    and inhrelid = to_regclass($2)
            ) as "is_attached!"
            "#,
            parent,
            table
        )
        .fetch_one(&mut tx)
        .await?;
        if is_attached {
            continue;
        }
        let attach = day.attach_statement(parent);
        let columns: &[&str] = if parent == "message" { &INLINE_COLUMNS } else { &[] };
        let storage: String =
            columns.iter().map(|column| format!("alter table {table} alter {column} set storage main;")).collect();
        let indexes = indexes::create_statements(&database.schema, parent, day);
        // The table gets the owner of its parent, so that it outlasts this login. Emails need it even if that fails.
        let sql = format!(
            "create table {table} (like {parent} including all) with ({settings});
             {storage}
             {indexes}
             do $$ begin
                 execute format('alter table {table} owner to %s',
                     (select relowner::regrole from pg_class where oid = '{parent}'::regclass));
             exception when insufficient_privilege then null;
             end $$;
             {attach}"
        );
        sqlx::raw_sql(AssertSqlSafe(sql)).execute(&mut tx).await?;
        created = true;
    }
    tx.commit().await?;
    Ok(created)
}

/// Returns the advisory lock key for the content of a day's messages. Code that removes content takes it in shared
/// mode. Retention takes it exclusively while it copies a day's messages and puts them back; otherwise it could restore
/// content that was removed meanwhile.
pub(crate) fn content_lock_key(day: Day) -> i64 {
    transaction::DDL_LOCK + 1000 + i64::from(day.date().to_julian_day())
}
