//! Runs statements on Postgres, over direct connections or through a pooler in transaction mode. Every wait has a
//! timeout.

mod blockers;
mod call_groups;
mod connect;
mod connector;
mod endpoint;
mod listener;
mod owner;
mod pool;
mod requirements;
mod servers;
mod tls;
pub(super) mod transaction;
mod tunnel;

use std::{
    fmt,
    sync::Arc,
    time::{Duration, Instant},
};

use futures_util::{
    FutureExt as _, StreamExt as _, TryStreamExt as _,
    future::BoxFuture,
    stream::{self, BoxStream},
};
use postrider_config::{self as config, Pooling};
use postrider_email::message::Clock;
use postrider_monitoring::telemetry::{self, PoolUsage};
use sqlx::{
    AssertSqlSafe, Describe, Either, Execute, Executor, PgConnection, PgPool, Postgres, SqlSafeStr as _, SqlStr,
    postgres::{PgArguments, PgPoolOptions, PgQueryResult, PgRow, PgStatement, PgTypeInfo},
    query::{Map, Query},
};
use tokio::time::timeout;

pub(super) use self::{
    call_groups::CallGroups,
    connector::close_connection,
    listener::ListenConnection,
    transaction::{InTurn, Plans, Tx, quoted},
};
pub use self::{pool::no_answer, requirements::IS_DIRECT, servers::Servers};
use self::{
    pool::{ConnectionPool, QueryResults, Statement},
    transaction::{BEGIN, OptionalSettings, session_settings_sql, transaction_settings_sql},
};
use super::{
    StoreError,
    day::Day,
    error::{is_collision, kind_of, needs_another_connection},
};

/// The backoff delays before retrying a statement after a serialization failure or a deadlock.
const BACKOFF_DELAYS: [Duration; 4] =
    [Duration::from_millis(5), Duration::from_millis(20), Duration::from_millis(80), Duration::from_millis(320)];

/// How many times a statement is retried immediately because its connection was unusable.
const MAX_RECONNECTIONS: u32 = 2;

/// The timeout for statements that read many rows or change tables.
pub(super) const LONG_TIMEOUT: Duration = Duration::from_secs(10 * 60);

/// A setting for transactions that read rows in the order of an index. Without it, Postgres may expect few rows between
/// two bounds, and read and sort the whole table.
pub(super) const BY_INDEX: &str = "set local enable_seqscan = off;";

/// The connections to Postgres that all parts of the store share, and its clock.
pub struct Database {
    /// For statements that are neither frequent nor slow.
    pub(super) general_pool: Runner,
    /// For the frequent statements, such as those that accept, claim and settle messages.
    pub(super) hot_path_pool: Runner,
    /// For statements that read many rows or change tables. They get a longer timeout, and at most half of the
    /// connections of `general_pool`, rounded up. Never use it while holding one of its connections.
    pub(super) slow_query_pool: Runner,
    pub(super) clock: Clock,
    pub activity: super::activity::Activity,
    pub(super) schema: Arc<str>,
}

/// An executor that runs each statement in a transaction of its own.
///
/// Behind a pooler in transaction mode, prepared statements are unnamed (their names could clash with another client's)
/// and the settings are sent with each transaction, so nothing is left behind in a session.
#[derive(Clone)]
pub(super) struct Runner {
    pool: ConnectionPool,
    /// This is in an `Arc` because every message being sent holds a clone of the runner.
    servers: Arc<Servers>,
    pooling: Pooling,
    /// The SQL that applies the settings when a session begins; empty behind a pooler in transaction mode.
    session_setup_sql: Arc<str>,
    /// The SQL that applies the settings in each transaction; empty with session pooling.
    transaction_setup_sql: Arc<str>,
    statement_timeout: Duration,
    /// See [`Runner::with_settings`].
    local_settings: Option<String>,
    /// See [`Runner::for_day`].
    day: Option<Day>,
}

impl Runner {
    /// Creates the pool without connecting.
    fn new(
        settings: &config::Database,
        servers: &Arc<Servers>,
        pooling: Pooling,
        optional: OptionalSettings,
        connections: u32,
        plans: Plans,
    ) -> Self {
        let (session_setup_sql, transaction_setup_sql) = match pooling {
            Pooling::Session => (session_settings_sql(settings, optional, plans), String::new()),
            Pooling::Transaction => (String::new(), transaction_settings_sql(settings, optional, plans)),
        };
        let session_setup_sql: Arc<str> = session_setup_sql.into();
        Self {
            pool: ConnectionPool::new(
                servers.clone(),
                session_setup_sql.clone(),
                connections,
                settings.acquire_timeout,
            ),
            servers: servers.clone(),
            pooling,
            session_setup_sql,
            transaction_setup_sql: transaction_setup_sql.into(),
            statement_timeout: settings.statement_timeout,
            local_settings: None,
            day: None,
        }
    }

    /// Returns a runner on the same connections, with this timeout for each statement.
    pub(super) fn with_statement_timeout(&self, statement_timeout: Duration) -> Self {
        Self { statement_timeout, ..self.clone() }
    }

    /// Returns a runner that uses at most `max` of the same connections concurrently.
    pub(super) fn with_share(self, max: u32) -> Self {
        Self { pool: self.pool.share(max), ..self }
    }

    /// Returns a runner whose timeout is one second longer for each megabyte that is sent or read, for slow networks.
    pub(super) fn for_payload_size(&self, bytes: usize) -> Self {
        self.with_statement_timeout(self.statement_timeout + Duration::from_secs(bytes as u64 / 1_000_000))
    }

    /// Returns a runner for single statements that begin with `select`, in which `message` and `event` mean the
    /// partitions of one day. A cached plan for the parent tables would open the partitions of all days.
    pub(super) fn for_day(&self, day: Day) -> Self {
        Self { day: Some(day), ..self.clone() }
    }

    /// Returns a runner whose single statements wait only this long for a lock. Each then needs a transaction.
    pub(super) fn with_lock_timeout(&self, lock_timeout: Option<Duration>) -> Self {
        let local_settings = lock_timeout.map(|limit| format!("set local lock_timeout = {};", limit.as_millis()));
        Self { local_settings, ..self.clone() }
    }

    /// Returns a runner that runs each single statement in a transaction with these settings, such as [`BY_INDEX`].
    pub(super) fn with_settings(&self, settings: &str) -> Self {
        Self { local_settings: Some(settings.to_owned()), ..self.clone() }
    }

    pub(super) fn statement_timeout(&self) -> Duration {
        self.statement_timeout
    }

    pub(super) fn acquire_timeout(&self) -> Duration {
        self.pool.acquire_timeout()
    }

    /// Opens a connection outside the pool, for statements that cannot run in a transaction. It has the session
    /// settings, except behind a pooler in transaction mode, where not even the schema is set. The caller must apply a
    /// timeout to each statement.
    pub(super) async fn dedicated_connection(&self) -> sqlx::Result<PgConnection> {
        let limit = self.pool.acquire_timeout();
        let connected = timeout(limit, self.servers.connect(&self.session_setup_sql)).await;
        Ok(connected.map_err(|_| self.servers.no_answer(limit))??.connection)
    }

    /// Begins a transaction of several statements. `settings` holds further settings, each ended by a semicolon. The
    /// transaction is rolled back if it is dropped without [`Tx::commit`].
    pub(super) async fn begin(&self, settings: &str) -> sqlx::Result<Tx> {
        let mut connection = self.pool.borrow(self.statement_timeout).await?;
        let tx = connection.begin(self.begin_sql(settings), self.pool.acquire_timeout()).await;
        match tx {
            // Behind a pooler, `begin` is the statement that waits for a server connection. So report its timeout as a
            // failure to connect.
            Err(sqlx::Error::Io(error))
                if self.pooling == Pooling::Transaction && error.kind() == std::io::ErrorKind::TimedOut =>
            {
                Err(self.servers.no_answer(self.pool.acquire_timeout()).into())
            }
            tx => tx.map(|()| Tx::new(connection, self.pooling)),
        }
    }

    /// Runs statements as one transaction in one round trip. Each ends with a semicolon and has no parameters; their
    /// results are ignored.
    pub(super) async fn transact(&self, statements: &str) -> sqlx::Result<()> {
        self.pool.borrow(self.statement_timeout).await?.transact(self.begin_sql(&format!("{statements} commit"))).await
    }

    /// The statements that begin a transaction, with further settings.
    pub(super) fn begin_sql(&self, settings: &str) -> AssertSqlSafe<String> {
        AssertSqlSafe(format!("{BEGIN} {} {settings}", self.transaction_setup_sql))
    }

    /// Runs a statement with retries. Retries a few times with backoff after a serialization failure or a deadlock, and
    /// immediately if the connection is closed, does not respond, or leads to a read-only server. The statement must be
    /// safe to retry after a lost reply.
    ///
    /// The duration of each try is recorded in the metrics with the label `operation`, such as `claim` or `settle`.
    pub(super) async fn with_retries<T, Run>(
        &self,
        operation: &'static str,
        mut run: impl FnMut() -> Run,
    ) -> Result<T, StoreError>
    where
        Run: Future<Output = sqlx::Result<T>>,
    {
        let mut delays = BACKOFF_DELAYS.into_iter();
        let mut reconnections = 0..MAX_RECONNECTIONS;
        loop {
            match measured(operation, run()).await {
                Err(error) if needs_another_connection(&error) => {
                    if reconnections.next().is_none() {
                        return Err(error.into());
                    }
                }
                Err(error) if is_collision(&error) => match delays.next() {
                    Some(delay) => tokio::time::sleep(delay.mul_f64(rand::random_range(0.5..1.5))).await,
                    None => return Err(error.into()),
                },
                result => return result.map_err(StoreError::from),
            }
        }
    }

    /// Executes a single statement on this runner. See [`Runner::with_retries`].
    pub(super) async fn execute_with_retries<'q>(
        &self,
        operation: &'static str,
        statement: impl Fn() -> Query<'q, Postgres, PgArguments>,
    ) -> Result<PgQueryResult, StoreError> {
        self.with_retries(operation, || statement().execute(self)).await
    }

    /// Returns the rows of a single statement on this runner. See [`Runner::with_retries`].
    pub(super) async fn fetch_all_with_retries<'q, T: Send + Unpin, F: FnMut(PgRow) -> sqlx::Result<T> + Send>(
        &self,
        operation: &'static str,
        statement: impl Fn() -> Map<'q, Postgres, F, PgArguments>,
    ) -> Result<Vec<T>, StoreError> {
        self.with_retries(operation, || statement().fetch_all(self)).await
    }

    /// Returns the only row of a single statement on this runner. See [`Runner::with_retries`].
    pub(super) async fn fetch_one_with_retries<'q, T: Send + Unpin, F: FnMut(PgRow) -> sqlx::Result<T> + Send>(
        &self,
        operation: &'static str,
        statement: impl Fn() -> Map<'q, Postgres, F, PgArguments>,
    ) -> Result<T, StoreError> {
        self.with_retries(operation, || statement().fetch_one(self)).await
    }

    pub(super) fn connections(&self) -> PoolUsage {
        self.pool.connections()
    }

    pub(super) async fn close(&self) {
        self.pool.close().await;
    }

    /// Whether a session lasts from one transaction to the next.
    pub(super) fn keeps_sessions(&self) -> bool {
        self.pooling == Pooling::Session
    }

    async fn run<'q, E>(&self, query: E) -> sqlx::Result<QueryResults>
    where
        E: 'q + Execute<'q, Postgres>,
    {
        let mut statement = Statement::new(query)?;
        if let Some(day) = self.day {
            let tables =
                ["message", "event"].map(|name| format!("{name} as not materialized (table {})", day.table(name)));
            statement.sql =
                AssertSqlSafe(format!("with {}\n{}", tables.join(", "), statement.sql.as_str())).into_sql_str();
        }
        if self.pooling == Pooling::Session && self.local_settings.is_none() {
            return self.pool.borrow(self.statement_timeout).await?.run(statement).await;
        }
        let mut tx = self.begin(self.local_settings.as_deref().unwrap_or_default()).await?;
        let results = tx.run(statement).await?;
        tx.commit().await?;
        Ok(results)
    }
}

impl Database {
    /// A pool for the same schema, with the default settings of Postgres. For the benchmark.
    pub fn plain_pool(&self, settings: &config::Database, connections: u32) -> PgPool {
        let servers = &self.general_pool.servers;
        let options = [("search_path", quoted(&settings.schema)), ("client_min_messages", "warning".to_owned())];
        PgPoolOptions::new()
            .max_connections(connections)
            .acquire_timeout(settings.acquire_timeout)
            .test_before_acquire(false)
            .connect_lazy_with(servers.options_of(servers.first_to_try()).options(options))
    }
}

/// Yields the rows only after all have arrived. They are committed by then, and a slow consumer holds no connection.
fn result_stream<'e>(
    results: impl Future<Output = sqlx::Result<QueryResults>> + Send + 'e,
) -> BoxStream<'e, sqlx::Result<Either<PgQueryResult, PgRow>>> {
    stream::once(results).map_ok(|results| stream::iter(results).map(Ok)).try_flatten().boxed()
}

fn first_row<'e>(
    results: impl Future<Output = sqlx::Result<QueryResults>> + Send + 'e,
) -> BoxFuture<'e, sqlx::Result<Option<PgRow>>> {
    results.map(|results| Ok(results?.into_iter().find_map(Either::right))).boxed()
}

/// Fails if the database does not answer in time.
pub async fn within<T, E: From<sqlx::Error>>(
    limit: Duration,
    work: impl Future<Output = Result<T, E>>,
) -> Result<T, E> {
    timeout(limit, work).await.unwrap_or_else(|_| Err(no_answer(limit).into()))
}

pub(super) async fn measured<T>(name: &'static str, run: impl Future<Output = sqlx::Result<T>>) -> sqlx::Result<T> {
    let started_at = Instant::now();
    let result = run.await;
    telemetry::record_statement(name, started_at.elapsed(), result.as_ref().err().map(kind_of));
    result
}

impl fmt::Debug for Runner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Runner").field("pooling", &self.pooling).finish_non_exhaustive()
    }
}

impl<'c> Executor<'c> for &'c Runner {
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
        async move { self.pool.borrow(self.statement_timeout).await?.connection()?.prepare_with(sql, parameters).await }
            .boxed()
    }

    fn describe<'e>(self, sql: SqlStr) -> BoxFuture<'e, sqlx::Result<Describe<Postgres>>>
    where
        'c: 'e,
    {
        async move { self.pool.borrow(self.statement_timeout).await?.connection()?.describe(sql).await }.boxed()
    }
}
