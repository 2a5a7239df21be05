//! Opens, checks and closes the connections of a pool.
//!
//! One task opens them, one at a time. No caller waits for a particular connection, so a server that has none left
//! delays nobody while others are returned. And a server that refuses connections gets few tries.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use deadpool::managed::{self, Manager, Metrics, RecycleError, RecycleResult};
use futures_util::FutureExt as _;
use parking_lot::Mutex;
use postrider_primitives::backoff::Backoff;
use sqlx::{Connection as _, PgConnection};
use tokio::{
    runtime::Handle,
    sync::Notify,
    time::{sleep, timeout},
};

use super::servers::{ServerConnection, Servers};
use crate::error::ConnectError;

/// The timeout for pinging an idle connection. It is only a part of the acquire timeout, which leaves time to open
/// another connection. The ping costs the server nothing.
const PING_TIMEOUT: Duration = Duration::from_secs(2);

/// How long a connection may be idle before it is closed. Even an idle process runs statements more often than this, so
/// it keeps one connection.
const IDLE_TIMEOUT: Duration = Duration::from_secs(15);

/// The maximum age of a connection, because the server's memory for a session only grows.
const MAX_CONNECTION_AGE: Duration = Duration::from_secs(30 * 60);

/// A pooler in session mode accepts a connection, and lets it wait for one to the server. After this long, opening
/// counts as failing.
const SLOW_OPENING: Duration = Duration::from_secs(1);

const CLOSE_TIMEOUT: Duration = Duration::from_millis(500);
const MIN_CONNECT_DELAY: Duration = Duration::from_millis(10);
const MAX_CONNECT_DELAY: Duration = Duration::from_millis(500);

/// Gives a pool its connections, and checks them before they are used again.
pub(super) struct Connector {
    pub(super) servers: Arc<Servers>,
    /// Callers that found no idle connection wait in line, in the order of their arrival.
    pub(super) line: tokio::sync::Mutex<()>,
    setup_sql: Arc<str>,
    connect_timeout: Duration,
    /// Asks the task for a connection.
    wanted: Arc<Notify>,
    /// The connection that was opened last, until the pool takes it.
    offered: Mutex<Option<OpenConnection>>,
    opening_since: Mutex<Option<Instant>>,
    /// When and why the last try failed, unless one has succeeded since.
    failure: Mutex<Option<(Instant, ConnectError)>>,
}

pub(super) struct OpenConnection {
    /// `None` once it is closed.
    pub(super) connection: Option<PgConnection>,
    pub(super) server: usize,
    /// See [`ServerConnection::is_read_only`].
    pub(super) is_read_only: bool,
    pub(super) idle_since: Instant,
    pub(super) opened_at: Instant,
}

/// The pool has no idle connection, and has asked for another.
#[derive(Debug)]
pub(super) struct NoIdleConnection;

impl Connector {
    pub(super) fn new(servers: Arc<Servers>, setup_sql: Arc<str>, connect_timeout: Duration) -> Self {
        Self {
            servers,
            line: tokio::sync::Mutex::default(),
            setup_sql,
            connect_timeout,
            wanted: Arc::default(),
            offered: Mutex::default(),
            opening_since: Mutex::default(),
            failure: Mutex::default(),
        }
    }

    /// Keeps a connection for the next caller.
    pub(super) fn offer(&self, ServerConnection { connection, server, is_read_only }: ServerConnection) {
        let now = Instant::now();
        let mut offered = self.offered.lock();
        *offered = Some(OpenConnection {
            connection: Some(connection),
            server,
            is_read_only,
            idle_since: now,
            opened_at: now,
        });
        // This connection answers all requests so far. A caller that does not get it asks again.
        self.wanted.notified().now_or_never();
    }

    pub(super) fn take_offered(&self) -> Option<OpenConnection> {
        self.offered.lock().take()
    }

    pub(super) fn last_failure(&self) -> Option<ConnectError> {
        self.failure.lock().as_ref().map(|(_, error)| error.clone())
    }

    /// The error of a try after that time, if trying again will not help.
    pub(super) fn lasting_failure_since(&self, time: Instant) -> Option<ConnectError> {
        let failure = self.failure.lock();
        failure.as_ref().filter(|(at, error)| *at >= time && !error.may_succeed_soon()).map(|(_, error)| error.clone())
    }

    /// Whether the last try has failed, or the present one is slow.
    pub(super) fn cannot_open(&self) -> bool {
        let is_slow = self.opening_since.lock().is_some_and(|since| since.elapsed() > SLOW_OPENING);
        is_slow || self.failure.lock().is_some()
    }

    /// Tries once to open a connection, and records the result.
    async fn open(&self) -> Option<ServerConnection> {
        *self.opening_since.lock() = Some(Instant::now());
        let result = timeout(self.connect_timeout, self.servers.connect(&self.setup_sql)).await;
        let result = result.unwrap_or_else(|_| Err(self.servers.no_answer(self.connect_timeout)));
        *self.opening_since.lock() = None;
        *self.failure.lock() = result.as_ref().err().map(|error| (Instant::now(), error.clone()));
        result.ok()
    }

    /// Fails with the reason if an idle connection must not be used again.
    async fn check(&self, open: &mut OpenConnection) -> Result<(), &'static str> {
        let max_age = if open.is_read_only { self.servers.read_only_delay() } else { MAX_CONNECTION_AGE };
        if open.opened_at.elapsed() > max_age {
            return Err("the connection is too old");
        }
        if self.servers.is_out_of_date(open.server, open.opened_at) {
            return Err("the server takes no writes");
        }
        if self.servers.has_replaced_login(open.opened_at) {
            return Err("the login was replaced");
        }
        if self.servers.suspects.was_idle_at_ping_timeout(open.idle_since) {
            open.discard();
            return Err("another connection stopped answering while this one was idle");
        }
        // A connection is suspect, and gets a ping, if it was not used very recently or if another connection failed
        // while it was idle.
        if !self.servers.suspects.is_suspect(open.idle_since) {
            return Ok(());
        }
        let connection = open.connection.as_mut().ok_or("the connection is closed")?;
        match timeout((self.connect_timeout / 4).min(PING_TIMEOUT), connection.ping()).await {
            Ok(Ok(())) => return Ok(()),
            Ok(Err(_)) => {}
            Err(_) => self.servers.suspects.record_ping_timeout(),
        }
        open.discard();
        Err("the connection does not answer")
    }
}

impl Manager for Connector {
    type Type = OpenConnection;
    type Error = NoIdleConnection;

    /// Takes the connection that the task has opened, or asks it for one.
    async fn create(&self) -> Result<OpenConnection, NoIdleConnection> {
        loop {
            let mut open = {
                let mut offered = self.offered.lock();
                offered.take().ok_or(NoIdleConnection).inspect_err(|_| self.wanted.notify_one())?
            };
            if self.check(&mut open).await.is_ok() {
                return Ok(open);
            }
        }
    }

    async fn recycle(&self, open: &mut OpenConnection, _: &Metrics) -> RecycleResult<NoIdleConnection> {
        self.check(open).await.map_err(RecycleError::message)
    }
}

/// Starts the task that opens the connections that callers ask for, and closes idle ones. It ends with the pool.
pub(super) fn start(pool: &managed::Pool<Connector>) {
    let (wanted, pool) = (pool.manager().wanted.clone(), pool.weak());
    tokio::spawn(async move {
        let mut backoff = Backoff::new(MIN_CONNECT_DELAY, MAX_CONNECT_DELAY);
        loop {
            let is_wanted = timeout(IDLE_TIMEOUT / 4, wanted.notified()).await.is_ok();
            let Some(pool) = pool.upgrade().filter(|pool| !pool.is_closed()) else { return };
            let connector = pool.manager();
            pool.retain(|open, _| open.idle_since.elapsed() < IDLE_TIMEOUT);
            connector.offered.lock().take_if(|open| open.idle_since.elapsed() >= IDLE_TIMEOUT);
            if !is_wanted {
                continue;
            }

            let connection = connector.open().await;
            if let Some(connection) = connection.filter(|_| !pool.is_closed()) {
                connector.offer(connection);
                backoff.reset();
            }
            connector.servers.pools_changed.notify_waiters();
            if let Some(error) = connector.last_failure() {
                sleep(if error.is_read_only() { connector.servers.read_only_delay() } else { backoff.next_delay() })
                    .await;
            }
        }
    });
}

impl OpenConnection {
    /// Drops the connection without telling the server, which would not answer.
    pub(super) fn discard(&mut self) {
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
pub(crate) async fn close_connection(connection: PgConnection) {
    drop(timeout(CLOSE_TIMEOUT, connection.close()).await);
}
