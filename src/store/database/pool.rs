//! A pool of open connections, each lent to one statement or transaction at a time.
//!
//! Every wait has a timeout, since a server may stop responding without closing the connection. A connection that times
//! out, is lost, or is read-only is dropped immediately, and the others are checked before they are used again.

use std::{
    io::{self, ErrorKind},
    sync::Arc,
    time::{Duration, Instant},
};

use deadpool::managed::{self, Manager, Metrics, Object, PoolError, QueueMode, RecycleError, RecycleResult};
use futures_util::{TryStreamExt as _, future::join_all};
use parking_lot::Mutex;
use sqlx::{
    AssertSqlSafe, Connection as _, Either, Execute, Executor as _, PgConnection, Postgres,
    postgres::{PgQueryResult, PgRow},
};
use tokio::{
    runtime::Handle,
    sync::{OwnedSemaphorePermit, Semaphore},
    time::{sleep, timeout},
};

use super::{
    LONG_TIMEOUT,
    servers::{ServerConnection, Servers, SuspectConnections},
};
use crate::store::error::ConnectError;
use crate::{
    monitoring::telemetry::PoolUsage,
    primitives::backoff::Backoff,
    store::error::{is_lost_connection, needs_another_connection},
};

/// The results of a statement: its rows, and the number of rows affected.
pub(super) type QueryResults = Vec<Either<PgQueryResult, PgRow>>;

/// The timeout for pinging an idle connection. It is only a part of the acquire timeout, which leaves time to open
/// another connection. The ping costs the server nothing.
const PING_TIMEOUT: Duration = Duration::from_secs(2);

/// How long a connection may be idle before it is closed. Even an idle process runs statements more often than this, so
/// it keeps one connection.
const IDLE_TIMEOUT: Duration = Duration::from_secs(15);

/// The maximum age of a connection, because the server's memory for a session only grows.
const MAX_CONNECTION_AGE: Duration = Duration::from_secs(30 * 60);

/// The longest wait for one of a limited share of the connections. The statements before it in the queue may be slow.
const SHARE_TIMEOUT: Duration = Duration::from_secs(60);

const CLOSE_TIMEOUT: Duration = Duration::from_millis(500);
const MIN_CONNECT_DELAY: Duration = Duration::from_millis(10);
const MAX_CONNECT_DELAY: Duration = Duration::from_millis(500);

/// Opens connections, and checks them before they are used again.
struct Connector {
    servers: Arc<Servers>,
    ping_timeout: Duration,
    setup_sql: Arc<str>,
    /// Why the last try failed, for callers that give up waiting.
    last_error: Mutex<Option<ConnectError>>,
    /// The connection from [`ConnectionPool::open_first`], until the pool takes it.
    first: Mutex<Option<ServerConnection>>,
}

struct OpenConnection {
    /// `None` once it is closed.
    connection: Option<PgConnection>,
    server: usize,
    opened_at: Instant,
    idle_since: Instant,
}

impl Manager for Connector {
    type Type = OpenConnection;
    type Error = sqlx::Error;

    /// Retries transient failures until a connection is open. The callers apply their own timeouts.
    async fn create(&self) -> sqlx::Result<OpenConnection> {
        let mut backoff = Backoff::new(MIN_CONNECT_DELAY, MAX_CONNECT_DELAY);
        loop {
            let first = self.first.lock().take();
            let connected = match first {
                Some(first) => Ok(first),
                None => self.servers.connect(&self.setup_sql).await,
            };
            match connected {
                Ok(ServerConnection { connection, server }) => {
                    *self.last_error.lock() = None;
                    let now = Instant::now();
                    return Ok(OpenConnection {
                        connection: Some(connection),
                        server,
                        opened_at: now,
                        idle_since: now,
                    });
                }
                Err(error) if error.may_succeed_soon() => *self.last_error.lock() = Some(error),
                Err(error) => return Err(error.into()),
            }
            sleep(backoff.next_delay()).await;
        }
    }

    async fn recycle(&self, open: &mut OpenConnection, _: &Metrics) -> RecycleResult<sqlx::Error> {
        if open.opened_at.elapsed() > MAX_CONNECTION_AGE {
            return Err(RecycleError::message("the connection is too old"));
        }
        if self.servers.is_out_of_date(open.server, open.opened_at) {
            return Err(RecycleError::message("the server takes no writes"));
        }
        if self.servers.suspects.was_idle_at_ping_timeout(open.idle_since) {
            open.discard();
            return Err(RecycleError::message("another connection stopped answering while this one was idle"));
        }
        // A connection is suspect, and gets a ping, if it was not used very recently or if another connection failed
        // while it was idle.
        if !self.servers.suspects.is_suspect(open.idle_since) {
            return Ok(());
        }
        let Some(connection) = &mut open.connection else {
            return Err(RecycleError::message("the connection is closed"));
        };
        let answer = timeout(self.ping_timeout, connection.ping()).await;
        match answer {
            Ok(Ok(())) => return Ok(()),
            Ok(Err(_)) => {}
            Err(_) => self.servers.suspects.record_ping_timeout(),
        }
        open.discard();
        Err(RecycleError::message("the connection does not answer"))
    }
}

impl OpenConnection {
    /// Drops the connection without telling the server, which would not answer.
    fn discard(&mut self) {
        self.connection = None;
    }
}

impl Drop for OpenConnection {
    fn drop(&mut self) {
        // Without a runtime the process is ending, which closes the connection.
        if let (Some(connection), Ok(runtime)) = (self.connection.take(), Handle::try_current()) {
            runtime.spawn(close_connection(connection));
        }
    }
}

/// Closes a connection and tells the server, if it answers. The connection is closed even if that fails.
pub(in crate::store) async fn close_connection(connection: PgConnection) {
    drop(timeout(CLOSE_TIMEOUT, connection.close()).await);
}

#[derive(Clone)]
pub(super) struct ConnectionPool {
    connections: managed::Pool<Connector>,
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
        let ping_timeout = (acquire_timeout / 4).min(PING_TIMEOUT);
        let connector =
            Connector { servers, ping_timeout, setup_sql, last_error: Mutex::default(), first: Mutex::default() };
        // The connection used last is used next, so that surplus connections stay idle and get closed.
        let connections = managed::Pool::builder(connector)
            .max_size(max_connections as usize)
            .queue_mode(QueueMode::Lifo)
            .build()
            .expect("no timeout is set that would need a runtime");
        tokio::spawn(close_idle(connections.weak()));
        Self { connections, acquire_timeout, share: None }
    }

    /// Opens the connection that the pool lends first. Fails immediately with the cause, whereas
    /// [`ConnectionPool::borrow`] would retry. The caller must apply a timeout.
    pub(super) async fn open_first(&self) -> sqlx::Result<()> {
        let connector = self.connections.manager();
        let first = connector.servers.connect(&connector.setup_sql).await?;
        *connector.first.lock() = Some(first);
        Ok(())
    }

    /// Returns a pool that lends at most `max` of the same connections concurrently.
    pub(super) fn share(&self, max: u32) -> Self {
        Self { share: Some(Arc::new(Semaphore::new(max as usize))), ..self.clone() }
    }

    async fn wait_for_share(&self) -> sqlx::Result<Option<OwnedSemaphorePermit>> {
        let Some(share) = self.share.clone() else { return Ok(None) };
        let permit = timeout(SHARE_TIMEOUT, share.acquire_owned()).await.map_err(|_| sqlx::Error::PoolTimedOut)?;
        permit.map(Some).map_err(|_| sqlx::Error::PoolClosed)
    }

    /// Lends a connection, with this timeout for each statement.
    pub(super) async fn borrow(&self, statement_timeout: Duration) -> sqlx::Result<PooledConnection> {
        let share_permit = self.wait_for_share().await?;
        let open = match timeout(self.acquire_timeout, self.connections.get()).await {
            Ok(Ok(open)) => open,
            Ok(Err(PoolError::Backend(error))) => return Err(error),
            Ok(Err(PoolError::Closed)) => return Err(sqlx::Error::PoolClosed),
            Ok(Err(_)) => return Err(sqlx::Error::PoolTimedOut),
            Err(_) => return Err(self.no_connection()),
        };
        Ok(PooledConnection {
            open: Some(open),
            servers: self.connections.manager().servers.clone(),
            statement_timeout,
            is_busy: false,
            is_in_transaction: false,
            share_permit,
        })
    }

    /// The error for a caller that got no connection in time: all are in use, or no more can be opened.
    fn no_connection(&self) -> sqlx::Error {
        let (status, connector) = (self.connections.status(), self.connections.manager());
        if status.size >= status.max_size {
            return sqlx::Error::PoolTimedOut;
        }
        let last_error = connector.last_error.lock().clone();
        last_error.unwrap_or_else(|| connector.servers.no_answer(self.acquire_timeout)).into()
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
        join_all(idle.iter_mut().filter_map(|open| open.connection.take()).map(close_connection)).await;
    }
}

/// Closes connections that have been idle for too long, until the pool is dropped.
async fn close_idle(connections: managed::WeakPool<Connector>) {
    while let Some(pool) = connections.upgrade() {
        pool.retain(|open, _| open.idle_since.elapsed() < IDLE_TIMEOUT);
        drop(pool);
        sleep(IDLE_TIMEOUT / 4).await;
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
    pub(super) async fn run<'q, E>(&mut self, query: E) -> sqlx::Result<QueryResults>
    where
        E: Execute<'q, Postgres> + 'q,
    {
        let (limit, servers) = (self.statement_timeout, self.servers.clone());
        let mut results = QueryResults::new();
        let mut stream = self.connection()?.fetch_many(query);
        let result = loop {
            match wait_for(stream.try_next(), limit, &servers.suspects).await {
                Ok(Some(answer)) => results.push(answer),
                last => break last,
            }
        };
        drop(stream);
        self.discard_if_broken(result)?;
        Ok(results)
    }

    pub(super) async fn begin(&mut self, sql: AssertSqlSafe<String>, limit: Duration) -> sqlx::Result<()> {
        self.is_in_transaction = true;
        let servers = self.servers.clone();
        let answer = wait_for(sqlx::raw_sql(sql).execute(self.connection()?), limit, &servers.suspects).await;
        self.discard_if_broken(answer).map(drop)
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
        self.discard_if_broken(answer)?;
        self.is_in_transaction = false;
        Ok(())
    }

    /// The connection, for code that runs its own statements with its own timeout.
    pub(super) fn connection(&mut self) -> sqlx::Result<&mut PgConnection> {
        self.is_busy = true;
        let connection = self.open.as_mut().and_then(|open| open.connection.as_mut());
        connection.ok_or_else(|| io::Error::new(ErrorKind::NotConnected, "the connection was lost").into())
    }

    /// Drops the connection if the result of the last statement shows that it is unusable.
    fn discard_if_broken<T>(&mut self, answer: sqlx::Result<T>) -> sqlx::Result<T> {
        self.is_busy = false;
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
        } else if let Ok(runtime) = Handle::try_current() {
            let cleaned = clean_up(open, self.servers.clone(), self.statement_timeout, self.is_in_transaction);
            // An abandoned statement still has its connection, so it counts against the share until it ends.
            let share_permit = self.share_permit.take();
            runtime.spawn(async move {
                cleaned.await;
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
/// its place in the pool for minutes.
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

/// Drops a connection without telling the server, and frees its place in the pool.
fn discard(open: Object<Connector>) {
    Object::take(open).discard();
}

/// The error of a statement that was not answered in time. It may have taken effect or not.
pub(super) fn no_answer(limit: Duration) -> sqlx::Error {
    timed_out(format!("no answer within {}", humantime::format_duration(limit)))
}

fn timed_out(message: String) -> sqlx::Error {
    sqlx::Error::Io(io::Error::new(ErrorKind::TimedOut, message))
}
