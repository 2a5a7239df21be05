//! Transactions of several statements, the settings that sessions and transactions begin with, and the advisory locks.

use std::fmt;

use futures_util::{FutureExt as _, future::BoxFuture, stream::BoxStream};
use postrider_config::{self as config, Pooling};
use sqlx::{
    Connection as _, Describe, Either, Execute, Executor, PgConnection, Postgres, SqlStr,
    postgres::{PgQueryResult, PgRow, PgStatement, PgTypeInfo},
};

use super::{
    first_row,
    pool::{PooledConnection, QueryResults, Statement},
    result_stream,
};

/// A running transaction. It is rolled back if it is dropped without [`Tx::commit`].
pub(crate) struct Tx {
    connection: PooledConnection,
    pooling: Pooling,
}

impl Tx {
    /// The transaction has to have begun on that connection.
    pub(super) fn new(connection: PooledConnection, pooling: Pooling) -> Self {
        Self { connection, pooling }
    }

    /// The connection, for code that runs its own statements with its own timeout. Any named prepared statements must
    /// be deallocated before the transaction ends: see [`Tx::deallocate_statements`].
    pub(crate) fn connection(&mut self) -> sqlx::Result<&mut PgConnection> {
        self.connection.connection()
    }

    /// Deallocates the named prepared statements, if a pooler may give this connection to another client next.
    pub(crate) async fn deallocate_statements(&mut self) -> sqlx::Result<()> {
        if self.pooling == Pooling::Transaction {
            self.connection()?.clear_cached_statements().await?;
        }
        Ok(())
    }

    pub(crate) async fn commit(self) -> sqlx::Result<()> {
        self.connection.commit().await
    }

    pub(super) async fn run<'q, E>(&mut self, query: E) -> sqlx::Result<QueryResults>
    where
        E: Execute<'q, Postgres> + 'q,
    {
        let mut statement = Statement::new(query)?;
        statement.is_named &= self.pooling == Pooling::Session;
        self.connection.run(statement).await
    }
}

/// Goes through the spans of IDs that one transaction reads, and gives back the locks on the partitions of each before
/// the next. It does that by a savepoint, so **whatever is written for a span is undone.**
pub(crate) struct InTurn<T> {
    spans: std::vec::IntoIter<T>,
    has_savepoint: bool,
}

impl<T> InTurn<T> {
    pub(crate) fn new(spans: Vec<T>) -> Self {
        Self { spans: spans.into_iter(), has_savepoint: false }
    }

    /// Runs no statement if there is only one span.
    pub(crate) async fn next(&mut self, tx: &mut Tx) -> sqlx::Result<Option<T>> {
        if self.has_savepoint {
            sqlx::raw_sql("rollback to savepoint span; release savepoint span").execute(&mut *tx).await?;
        }
        self.has_savepoint = self.spans.len() > 1;
        if self.has_savepoint {
            sqlx::raw_sql("savepoint span").execute(tx).await?;
        }
        Ok(self.spans.next())
    }
}

impl fmt::Debug for Tx {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tx").field("pooling", &self.pooling).finish_non_exhaustive()
    }
}

impl<'c> Executor<'c> for &'c mut Tx {
    type Database = Postgres;

    fn fetch_many<'e, 'q: 'e, E>(self, query: E) -> BoxStream<'e, sqlx::Result<Either<PgQueryResult, PgRow>>>
    where
        'c: 'e,
        E: 'q + Execute<'q, Postgres>,
    {
        result_stream(self.run(query))
    }

    fn fetch_optional<'e, 'q: 'e, E>(self, query: E) -> BoxFuture<'e, sqlx::Result<Option<PgRow>>>
    where
        'c: 'e,
        E: 'q + Execute<'q, Postgres>,
    {
        first_row(self.run(query))
    }

    fn prepare_with<'e>(self, sql: SqlStr, parameters: &'e [PgTypeInfo]) -> BoxFuture<'e, sqlx::Result<PgStatement>>
    where
        'c: 'e,
    {
        async move { self.connection()?.prepare_with(sql, parameters).await }.boxed()
    }

    fn describe<'e>(self, sql: SqlStr) -> BoxFuture<'e, sqlx::Result<Describe<Postgres>>>
    where
        'c: 'e,
    {
        async move { self.connection()?.describe(sql).await }.boxed()
    }
}

/// How Postgres plans the statements of a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Plans {
    /// Each call is planned for its parameter values, so that only the relevant partitions are opened. A cached plan
    /// would be made while the tables are empty, and would stay in use after they have grown.
    PerCall,
    /// One cached plan serves all calls. This suits frequent statements that take longer to plan than to run, and that
    /// have only one possible plan: they insert rows, or find each row by an index.
    Cached,
}

impl Plans {
    fn settings(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Self::PerCall => &[("plan_cache_mode", "force_custom_plan")],
            // Turn sequential scans off. Otherwise a plan that is cached while a table is empty would keep reading the
            // whole table after it has grown.
            Self::Cached => &[("plan_cache_mode", "force_generic_plan"), ("enable_seqscan", "off")],
        }
    }
}

/// The other settings of every session and transaction.
const SETTINGS: [(&str, &str); 4] = [
    // With stale statistics, Postgres would find the first of many rows by a bitmap scan and a sort of them all. And
    // JIT compilation does not pay for statements that take a millisecond.
    ("enable_bitmapscan", "off"),
    ("jit", "off"),
    // A confirmed commit must be durable, whatever the server's default.
    ("synchronous_commit", "on"),
    // A client that vanishes within a transaction must not keep its rows locked against the processes that reclaim
    // its messages.
    ("idle_in_transaction_session_timeout", "'10s'"),
];

/// Ends a statement on the server when its connection was abandoned, so that it does not keep waiting for a lock.
/// PostgreSQL for Windows refuses this setting.
pub(super) const CONNECTION_CHECK: (&str, &str) = ("client_connection_check_interval", "'1s'");

/// The settings that this server takes, of those that some servers refuse.
pub(crate) type OptionalSettings = &'static [(&'static str, &'static str)];

/// The statements are written for this isolation level, whatever the server's default. Setting the session's default is
/// not enough, because that does not affect a transaction that is already running. So `BEGIN` names the level too.
const SESSION_ISOLATION_LEVEL: (&str, &str) = ("default_transaction_isolation", "\"read committed\"");

pub(super) const BEGIN: &str = "begin isolation level read committed;";

/// Makes the Postgres backend keep up to 8 MB of freed memory. Otherwise the backend returns the buffers of a large
/// email to the kernel after each statement, and spends a quarter of its time getting them again.
///
/// glibc keeps free memory up to twice the size of the largest block that it has freed (`M_MMAP_THRESHOLD` in
/// mallopt(3)). So this statement allocates and frees a block of 4 MB. It returns no row. The subquery keeps the
/// planner from evaluating `repeat` in advance, which would make a second copy of the block.
const KEEP_MEMORY: &str = " select where octet_length(repeat(repeat('x', 1024), (select 4096))) = 0;";

/// The settings that a session begins with, each statement ended by a semicolon.
pub(super) fn session_settings_sql(settings: &config::Database, optional: OptionalSettings, plans: Plans) -> String {
    set_statements("set", settings, &[optional, plans.settings(), &[SESSION_ISOLATION_LEVEL]].concat()) + KEEP_MEMORY
}

/// The settings that each transaction begins with behind a pooler in transaction mode.
pub(super) fn transaction_settings_sql(
    settings: &config::Database,
    optional: OptionalSettings,
    plans: Plans,
) -> String {
    set_statements("set local", settings, &[optional, plans.settings()].concat())
}

fn set_statements(set: &str, settings: &config::Database, more: &[(&str, &str)]) -> String {
    // Search `pg_temp` last instead of first, so that a leftover temporary table cannot shadow one of ours.
    let path = format!("{}, pg_temp", quoted(&settings.schema));
    let all = [&[("search_path", &*path)], &SETTINGS[..], more].concat();
    all.into_iter().map(|(name, value)| format!("{set} {name} = {value};")).collect::<Vec<_>>().join(" ")
}

/// Quotes an identifier for SQL.
pub(crate) fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// The advisory lock for DDL: migrations and the creation of partitions. This lock and those below are all held for one
/// transaction. The value is "postrid" in ASCII.
pub(crate) const DDL_LOCK: i64 = 0x0070_6f73_7472_6964;

/// The advisory lock for emptying the partitions of one day.
pub(crate) const EMPTY_DAY_LOCK: i64 = DDL_LOCK + 1;

/// The advisory lock for compacting the tally.
pub(crate) const COMPACT_TALLY_LOCK: i64 = DDL_LOCK + 2;

/// The advisory lock for storing copies of messages, so that each process sees the copies of the others.
pub(crate) const COPIES_LOCK: i64 = DDL_LOCK + 3;

/// The advisory lock for assigning positions (the sequence numbers that readers use as cursors) to delivery events and
/// status events. It makes positions follow commit order.
pub(crate) const EVENT_POSITIONS_LOCK: i64 = DDL_LOCK + 10;

/// The advisory lock for erasing delivery events. Code that stores events first reads their messages, and then inserts
/// the events. It takes this lock in shared mode, so that no erasure runs between these two steps.
pub(crate) const ERASE_EVENTS_LOCK: i64 = DDL_LOCK + 11;
