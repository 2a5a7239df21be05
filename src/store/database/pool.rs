//! A pool of open connections, each lent to one statement or transaction at a time.
//!
//! Every wait has a timeout, since a server may stop responding without closing the connection. A connection that times
//! out, is lost, or is read-only is dropped immediately, and the others are checked before they are used again.

use std::{
    io::{self, ErrorKind},
    sync::Arc,
    time::{Duration, Instant},
};

use deadpool::managed::{self, Object, PoolError, QueueMode};
use futures_util::{TryStreamExt as _, future::join_all};
use postrider_monitoring::telemetry::PoolUsage;
use postrider_primitives::duration;
use sqlx::{
    AssertSqlSafe, Connection as _, Either, Execute, Executor as _, PgConnection, Postgres, SqlSafeStr as _, SqlStr,
    error::BoxDynError,
    postgres::{PgArguments, PgQueryResult, PgRow, PgStatement},
};
use tokio::{
    runtime::Handle,
    sync::{OwnedSemaphorePermit, Semaphore},
    time::{sleep, timeout},
};

use super::{
    LONG_TIMEOUT,
    connector::{self, Connector, NoIdleConnection, close_connection},
    servers::{ServerConnection, Servers, SuspectConnections},
};
use crate::error::{READ_ONLY, has_code, is_lost_connection, needs_another_connection};

/// The results of a statement: its rows, and the number of rows affected.
pub(super) type QueryResults = Vec<Either<PgQueryResult, PgRow>>;

/// The longest wait for one of a limited share of the connections. The statements before it in the queue may be slow.
const SHARE_TIMEOUT: Duration = Duration::from_secs(60);

/// The SQLSTATEs that a session gets once its login is dropped. It may not use the schema, so it does not find the
/// tables, functions and types there.
const LOST_PRIVILEGES: [&str; 4] = ["42501", "42P01", "42883", "42704"];

#[derive(Clone)]
pub(super) struct ConnectionPool {
    connections: managed::Pool<Connector>,
    /// The other pool of the process. Its idle connections are used while this pool cannot open one.
    spare: Option<managed::Pool<Connector>>,
    acquire_timeout: Duration,
    /// Limits how many of the connections this value and its clones may borrow concurrently.
    share: Option<Arc<Semaphore>>,
}

impl ConnectionPool {
    /// Creates the pool without connecting.
    pub(super) fn new(
        servers: Arc<Servers>,
        setup_sql: Arc<str>,
        max_connections: u32,
        acquire_timeout: Duration,
    ) -> Self {
        // The connection used last is used next, so that surplus connections stay idle and get closed.
        let connections = managed::Pool::builder(Connector::new(servers, setup_sql, acquire_timeout))
            .max_size(max_connections as usize)
            .queue_mode(QueueMode::Lifo)
            .build()
            .expect("no timeout is set that would need a runtime");
        connector::start(&connections);
        Self { connections, spare: None, acquire_timeout, share: None }
    }

    /// Lets each of the two pools use the other's idle connections while it cannot open one.
    pub(super) fn pair_with(&mut self, other: &mut Self) {
        self.spare = Some(other.connections.clone());
        other.spare = Some(self.connections.clone());
    }

    /// Adds a connection that has the settings of this pool.
    pub(super) fn add(&self, connection: ServerConnection) {
        self.connections.manager().offer(connection);
    }

    /// Returns a pool that lends at most `max` of the same connections concurrently.
    pub(super) fn share(&self, max: u32) -> Self {
        Self { share: Some(Arc::new(Semaphore::new(max as usize))), spare: None, ..self.clone() }
    }

    async fn wait_for_share(&self) -> sqlx::Result<Option<OwnedSemaphorePermit>> {
        let Some(share) = self.share.clone() else { return Ok(None) };
        let permit = timeout(SHARE_TIMEOUT, share.acquire_owned()).await.map_err(|_| sqlx::Error::PoolTimedOut)?;
        permit.map(Some).map_err(|_| sqlx::Error::PoolClosed)
    }

    /// Lends a connection, with this timeout for each statement.
    pub(super) async fn borrow(&self, statement_timeout: Duration) -> sqlx::Result<PooledConnection> {
        let share_permit = self.wait_for_share().await?;
        let open = timeout(self.acquire_timeout, self.next_free()).await.map_err(|_| self.no_connection())??;
        Ok(PooledConnection {
            open: Some(open),
            servers: self.connections.manager().servers.clone(),
            statement_timeout,
            is_busy: false,
            is_in_transaction: false,
            share_permit,
        })
    }

    /// Waits for the connection that is free first: one that is returned, or one that is being opened.
    async fn next_free(&self) -> sqlx::Result<Object<Connector>> {
        let connector = self.connections.manager();
        let is_first_in_line = connector.line.try_lock().is_ok();
        if is_first_in_line && let Some(open) = take_idle(&self.connections).await? {
            return Ok(open);
        }
        let began_at = Instant::now();
        let _turn = connector.line.lock().await;
        loop {
            let changed = connector.servers.pools_changed.notified();
            // A refused login, for example. With an open connection, the caller can still be served.
            if let Some(error) = connector.lasting_failure_since(began_at)
                && self.connections.status().size == 0
            {
                return Err(error.into());
            }
            if let Some(open) = take_idle(&self.connections).await? {
                return Ok(open);
            }
            if let Some(spare) = &self.spare
                && connector.cannot_open()
                && spare.status().available > 0
                && let Some(open) = take_idle(spare).await?
            {
                return Ok(open);
            }
            changed.await;
        }
    }

    /// The error for a caller that got no connection in time: all are in use, or no more can be opened.
    fn no_connection(&self) -> sqlx::Error {
        let (status, connector) = (self.connections.status(), self.connections.manager());
        if status.size >= status.max_size {
            return sqlx::Error::PoolTimedOut;
        }
        connector.last_failure().unwrap_or_else(|| connector.servers.no_answer(self.acquire_timeout)).into()
    }

    pub(super) fn acquire_timeout(&self) -> Duration {
        self.acquire_timeout
    }

    pub(super) fn connections(&self) -> PoolUsage {
        let status = self.connections.status();
        PoolUsage { used: status.size - status.available, idle: status.available, max: status.max_size }
    }

    pub(super) async fn close(&self) {
        let mut idle = self.connections.retain(|_, _| false).removed;
        self.connections.close();
        idle.extend(self.connections.manager().take_offered());
        self.connections.manager().servers.pools_changed.notify_waiters();
        join_all(idle.iter_mut().filter_map(|open| open.connection.take()).map(close_connection)).await;
    }
}

/// Takes an idle connection, and waits for one if the pool is full. `None` means that one is being opened.
async fn take_idle(pool: &managed::Pool<Connector>) -> sqlx::Result<Option<Object<Connector>>> {
    match pool.get().await {
        Ok(open) => Ok(Some(open)),
        Err(PoolError::Backend(NoIdleConnection)) => Ok(None),
        Err(PoolError::Closed) => Err(sqlx::Error::PoolClosed),
        Err(_) => Err(sqlx::Error::PoolTimedOut),
    }
}

/// A query, taken apart so that its text can be read before it runs.
pub(super) struct Statement {
    pub(super) sql: SqlStr,
    arguments: Option<PgArguments>,
    /// Whether it is prepared under a name, and so stays in the session.
    pub(super) is_named: bool,
}

impl Statement {
    pub(super) fn new<'q>(mut query: impl Execute<'q, Postgres>) -> sqlx::Result<Self> {
        let arguments = query.take_arguments().map_err(sqlx::Error::Encode)?;
        Ok(Self { is_named: query.persistent(), arguments, sql: query.sql() })
    }
}

impl Execute<'_, Postgres> for Statement {
    fn sql(self) -> SqlStr {
        self.sql
    }

    fn statement(&self) -> Option<&PgStatement> {
        None
    }

    fn take_arguments(&mut self) -> Result<Option<PgArguments>, BoxDynError> {
        Ok(self.arguments.take())
    }

    fn persistent(&self) -> bool {
        self.is_named
    }
}

/// A connection borrowed from the pool. When dropped it goes back to the pool, if it is usable.
pub(super) struct PooledConnection {
    /// `None` once the connection has turned out to be unusable.
    open: Option<Object<Connector>>,
    servers: Arc<Servers>,
    statement_timeout: Duration,
    /// Whether a statement was started whose result is not known yet.
    is_busy: bool,
    is_in_transaction: bool,
    share_permit: Option<OwnedSemaphorePermit>,
}

impl PooledConnection {
    /// Runs a statement. The timeout applies to each row, since rows may be many and large.
    pub(super) async fn run(&mut self, statement: Statement) -> sqlx::Result<QueryResults> {
        let sql = statement.sql.clone();
        self.refuse_known_write(sql.as_str())?;
        let (limit, servers) = (self.statement_timeout, self.servers.clone());
        let mut results = QueryResults::new();
        let mut stream = self.connection()?.fetch_many(statement);
        let mut result = loop {
            match wait_for(stream.try_next(), limit, &servers.suspects).await {
                Ok(Some(answer)) => results.push(answer),
                last => break last,
            }
        };
        drop(stream);
        if result.as_ref().is_err_and(|error| has_code(error, &LOST_PRIVILEGES)) && self.has_replaced_login().await {
            result = Err(io::Error::new(ErrorKind::ConnectionAborted, "the login was replaced").into());
        }
        self.discard_if_broken(sql.as_str(), result)?;
        Ok(results)
    }

    pub(super) async fn begin(&mut self, sql: AssertSqlSafe<String>, limit: Duration) -> sqlx::Result<()> {
        let sql = sql.into_sql_str();
        self.refuse_known_write(sql.as_str())?;
        self.is_in_transaction = true;
        let servers = self.servers.clone();
        let answer = wait_for(sqlx::raw_sql(sql.clone()).execute(self.connection()?), limit, &servers.suspects).await;
        self.discard_if_broken(sql.as_str(), answer).map(drop)
    }

    /// Runs a whole transaction: `sql` contains all statements from `begin` to `commit`.
    pub(super) async fn transact(mut self, sql: AssertSqlSafe<String>) -> sqlx::Result<()> {
        self.begin(sql, self.statement_timeout).await?;
        self.is_in_transaction = false;
        Ok(())
    }

    pub(super) async fn commit(mut self) -> sqlx::Result<()> {
        let (limit, servers) = (self.statement_timeout, self.servers.clone());
        let answer = wait_for(sqlx::raw_sql("commit").execute(self.connection()?), limit, &servers.suspects).await;
        self.discard_if_broken("commit", answer)?;
        self.is_in_transaction = false;
        Ok(())
    }

    /// The connection, for code that runs its own statements with its own timeout.
    pub(super) fn connection(&mut self) -> sqlx::Result<&mut PgConnection> {
        self.is_busy = true;
        let connection = self.open.as_mut().and_then(|open| open.connection.as_mut());
        connection.ok_or_else(|| io::Error::new(ErrorKind::NotConnected, "the connection was lost").into())
    }

    /// Whether the URL's file has another login than this connection, so that a retry on another one may succeed.
    async fn has_replaced_login(&mut self) -> bool {
        let Some(opened_at) = self.open.as_ref().map(|open| open.opened_at) else { return false };
        self.servers.update_login().await.is_ok() && self.servers.has_replaced_login(opened_at)
    }

    fn is_read_only(&self) -> bool {
        self.open.as_ref().is_some_and(|open| open.is_read_only)
    }

    /// Keeps a statement from a read-only server that has refused it before. The server would log its text each time,
    /// and its disk may be full.
    fn refuse_known_write(&self, sql: &str) -> sqlx::Result<()> {
        if self.is_read_only() && self.servers.known_writes.lock().contains(sql) {
            return Err(self.servers.read_only_error().into());
        }
        Ok(())
    }

    /// Drops the connection if the result of the last statement shows that it is unusable.
    fn discard_if_broken<T>(&mut self, sql: &str, answer: sqlx::Result<T>) -> sqlx::Result<T> {
        self.is_busy = false;
        // Another connection would be read-only too, and this one still answers queries.
        if self.is_read_only() && answer.as_ref().is_err_and(|error| has_code(error, &[READ_ONLY])) {
            self.servers.known_writes.lock().insert(sql.to_owned());
            return Err(self.servers.read_only_error().into());
        }
        if let Err(error) = &answer
            && needs_another_connection(error)
            && let Some(open) = self.open.take()
        {
            if is_lost_connection(error) {
                discard(open);
            } else {
                self.servers.mark_read_only(open.server);
                drop(Object::take(open));
            }
            self.servers.suspects.mark_suspect();
        }
        answer
    }
}

impl Drop for PooledConnection {
    fn drop(&mut self) {
        let Some(mut open) = self.open.take() else { return };
        if !self.is_busy && !self.is_in_transaction {
            open.idle_since = Instant::now();
            drop(open);
            self.servers.pools_changed.notify_waiters();
        } else if let Ok(runtime) = Handle::try_current() {
            let cleaned = clean_up(open, self.servers.clone(), self.statement_timeout, self.is_in_transaction);
            // An abandoned statement still has its connection, so it counts against the share until it ends.
            let share_permit = self.share_permit.take();
            let servers = self.servers.clone();
            runtime.spawn(async move {
                cleaned.await;
                servers.pools_changed.notify_waiters();
                drop(share_permit);
            });
        } else {
            discard(open);
        }
    }
}

/// Cleans up a connection that was returned in the middle of its work: waits for the running statement, and rolls back
/// the transaction.
async fn clean_up(mut open: Object<Connector>, servers: Arc<Servers>, limit: Duration, is_in_transaction: bool) {
    let Some(connection) = &mut open.connection else { return };
    let end = async {
        // Ping until a ping succeeds, because the first answer may still be the error of the running statement.
        while let Err(error) = connection.ping().await {
            if needs_another_connection(&error) {
                return Err(error);
            }
        }
        if is_in_transaction { sqlx::raw_sql("rollback").execute(connection).await.map(drop) } else { Ok(()) }
    };
    match wait_for(end, limit, &servers.suspects).await {
        Ok(()) => open.idle_since = Instant::now(),
        Err(_) => {
            discard(open);
            servers.suspects.mark_suspect();
        }
    }
}

/// Waits for a reply, at most for `limit`. A wait with `LONG_TIMEOUT`, which slow background statements use, ends early
/// if another connection does not answer a ping. This connection is then probably dead too, and it would otherwise hold
/// its slot in the pool for minutes.
async fn wait_for<T>(
    answer: impl Future<Output = sqlx::Result<T>>,
    limit: Duration,
    suspects: &SuspectConnections,
) -> sqlx::Result<T> {
    let mut ping_timeouts = suspects.watch_ping_timeouts();
    tokio::select! {
        // Poll the answer first. It has usually arrived already, and then no timer has to be registered.
        biased;
        answer = answer => answer,
        () = sleep(limit) => Err(no_answer(limit)),
        Ok(()) = ping_timeouts.changed(), if limit >= LONG_TIMEOUT => {
            Err(timed_out("given up: another connection stopped answering".into()))
        }
    }
}

/// Drops a connection without telling the server, and frees its slot in the pool.
fn discard(open: Object<Connector>) {
    Object::take(open).discard();
}

/// The error of a statement that was not answered in time. It may have taken effect or not.
pub fn no_answer(limit: Duration) -> sqlx::Error {
    timed_out(format!("no answer within {}", duration::format(limit)))
}

fn timed_out(message: String) -> sqlx::Error {
    sqlx::Error::Io(io::Error::new(ErrorKind::TimedOut, message))
}
