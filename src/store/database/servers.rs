//! The servers that the database's URL names, and connecting to the primary among them.

use std::{
    collections::HashSet,
    fmt,
    path::{Path, PathBuf},
    sync::{
        Arc, Weak,
        atomic::{AtomicUsize, Ordering},
    },
    time::{Duration, Instant},
};

use futures_util::{StreamExt as _, stream::FuturesUnordered};
use parking_lot::Mutex;
use postrider_config::{DatabaseUrl, Target, read_secret};
use postrider_primitives::{boxed, duration};
use secrecy::{ExposeSecret as _, SecretString};
use sqlx::{AssertSqlSafe, PgConnection, Row as _, postgres::PgConnectOptions};
use tokio::{
    sync::{Notify, watch},
    task::spawn_blocking,
    time::{sleep, timeout},
};

use super::{close_connection, endpoint::ServerEndpoint};
use crate::{
    StoreError,
    error::{CANNOT_CONNECT, ConnectError},
};

/// How long to wait for one server before the next one is tried as well.
const HEAD_START: Duration = Duration::from_millis(500);

/// How often the URL's file is read.
const URL_FILE_INTERVAL: Duration = Duration::from_secs(2);

/// The longest time for reading the URL's file and trying its login.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(30);

/// The bounds of [`Servers::read_only_delay`].
const MIN_READ_ONLY_DELAY: Duration = Duration::from_millis(100);
const MAX_READ_ONLY_DELAY: Duration = Duration::from_secs(10);

/// Asks a server whether it accepts writes. This is the last statement when a connection is opened.
pub(super) const WRITE_CHECK: &str = "select case \
    when pg_is_in_recovery() then 'standby' \
    when current_setting('transaction_read_only')::boolean then 'read-only' \
    else 'read-write' end;";

/// The servers of a database, of which one is the primary.
pub struct Servers {
    servers: Vec<Server>,
    /// The kind of server to connect to, from the URL's `target_session_attrs`.
    target: Target,
    /// The URL whose login is in use.
    url: Mutex<SecretString>,
    url_file: Option<PathBuf>,
    /// The schema whose tables a login from that file must be allowed to use.
    schema: String,
    /// Held while the URL's file is read and its login is tried.
    reading_url_file: tokio::sync::Mutex<()>,
    login_replaced_at: Mutex<Option<Instant>>,
    /// The server to try first: the one that was the primary the last time.
    first: AtomicUsize,
    /// Since when no server has taken writes.
    read_only_since: Mutex<Option<Instant>>,
    /// The statements that a read-only server has refused.
    pub(super) known_writes: Mutex<HashSet<String>>,
    pub(super) suspects: SuspectConnections,
    /// Notified when a connection is returned to a pool, and after each try to open one.
    pub(super) pools_changed: Notify,
}

struct Server {
    endpoint: ServerEndpoint,
    /// When the server was last found to be read-only.
    read_only_at: Mutex<Option<Instant>>,
}

pub(super) struct ServerConnection {
    pub(super) connection: PgConnection,
    pub(super) server: usize,
    /// Whether the URL names only this server, and it is known to take no writes.
    pub(super) is_read_only: bool,
}

impl Servers {
    /// Parses the URL, which was read from `url_file` if there is one. Errors quote none of it, since it may contain
    /// the password. Needs a runtime, in which it starts a task that follows the file.
    pub fn parse(url: &SecretString, url_file: Option<&Path>, schema: &str) -> Result<Arc<Self>, StoreError> {
        let DatabaseUrl { servers: urls, target, tls, .. } =
            DatabaseUrl::parse(url.expose_secret()).map_err(invalid_url)?;
        let mut servers = Vec::new();
        for server_url in &urls {
            let endpoint = ServerEndpoint::new(server_url, &tls).map_err(invalid_url)?;
            servers.push(Server { endpoint, read_only_at: Mutex::default() });
        }
        let servers = Arc::new(Self {
            servers,
            target,
            url: Mutex::new(url.clone()),
            url_file: url_file.map(Path::to_owned),
            schema: schema.to_owned(),
            reading_url_file: tokio::sync::Mutex::default(),
            login_replaced_at: Mutex::default(),
            first: AtomicUsize::new(0),
            read_only_since: Mutex::default(),
            known_writes: Mutex::default(),
            suspects: SuspectConnections::default(),
            pools_changed: Notify::new(),
        });
        if servers.has_url_file() {
            tokio::spawn(follow_url_file(Arc::downgrade(&servers)));
        }
        Ok(servers)
    }

    /// Connects to a server that matches the target, and runs `setup_sql` there. If that fails, reads the URL's file
    /// again, and retries if the file has a different login. The file is read after any failure, and not only after a
    /// refused login, because poolers have no error code that identifies a refused login.
    pub(super) async fn connect(&self, setup_sql: &str) -> Result<ServerConnection, ConnectError> {
        let used_url = self.url.lock().clone();
        let result = match self.connect_in_turn(setup_sql).await {
            Err(error) => match self.update_login().await {
                Ok(()) => Err(error),
                Err(reason) => Err(error.with_note(&format!("url_file: {reason}"))),
            },
            connected => connected,
        };
        if self.has_url(&used_url) { result } else { self.connect_in_turn(setup_sql).await }
    }

    /// Takes the login from the URL's file, if that has changed and the server accepts it. The file may change before
    /// the server does, and until then the open connections must stay in use.
    pub(super) async fn update_login(&self) -> Result<(), String> {
        let Some(file) = self.url_file.clone() else { return Ok(()) };
        let updated = timeout(LOGIN_TIMEOUT, Box::pin(self.take_login_from(file))).await;
        updated.unwrap_or_else(|_| Err(self.no_answer(LOGIN_TIMEOUT).to_string()))
    }

    async fn take_login_from(&self, file: PathBuf) -> Result<(), String> {
        let _reading = self.reading_url_file.lock().await;
        // Reread only regular files, because a pipe can be read only once.
        let reading = spawn_blocking(move || if file.metadata()?.is_file() { read_secret(&file) } else { Ok(None) });
        let result = reading.await.unwrap_or_else(|join_error| Err(join_error.into()));
        let url = result.map_err(|error| format!("the file cannot be read: {error}"))?;
        let Some(url) = url.filter(|url| !self.has_url(url)) else { return Ok(()) };

        let DatabaseUrl { servers, tls, .. } = DatabaseUrl::parse(url.expose_secret())?;
        let options =
            self.servers.iter().zip(&servers).map(|(server, url)| server.endpoint.options_if_same_database(url, &tls));
        let options: Option<Vec<_>> = options.collect();
        let options = options.filter(|_| servers.len() == self.servers.len());
        let options = options.ok_or("its servers, database or TLS have changed, which needs a restart")?;
        let trial = Self::parse(&url, None, &self.schema).map_err(|error| error.to_string())?;
        let mut connection = trial.connect_in_turn("").await.map_err(|error| error.to_string())?.connection;
        let lacks_rights = lacks_rights(&mut connection, &self.schema).await;
        close_connection(connection).await;
        if lacks_rights.map_err(|error| error.to_string())? {
            return Err(format!(
                "its login has no rights in the schema {}; make it a member of the owner",
                self.schema
            ));
        }

        let mut in_use = self.url.lock();
        for (server, options) in self.servers.iter().zip(options) {
            server.endpoint.replace(options);
        }
        *in_use = url;
        *self.login_replaced_at.lock() = Some(Instant::now());
        // This wakes the listener.
        self.suspects.mark_suspect();
        tracing::info!(servers = %self, "url_file has changed; connections use its login");
        Ok(())
    }

    /// Whether a connection opened at that time has an earlier login, which may lose its privileges at any moment.
    pub fn has_replaced_login(&self, opened: Instant) -> bool {
        self.login_replaced_at.lock().is_some_and(|replaced| opened <= replaced)
    }

    pub(super) fn has_url_file(&self) -> bool {
        self.url_file.is_some()
    }

    fn has_url(&self, url: &SecretString) -> bool {
        self.url.lock().expose_secret() == url.expose_secret()
    }

    /// Tries the servers in order, and returns the first connection that succeeds. The next try starts when a try has
    /// failed or has taken longer than `HEAD_START`.
    async fn connect_in_turn(&self, setup_sql: &str) -> Result<ServerConnection, ConnectError> {
        let first = self.first_to_try();
        let mut remaining = (0..self.servers.len()).map(|index| (first + index) % self.servers.len()).peekable();
        let mut connecting = FuturesUnordered::new();
        let mut errors: Option<ConnectError> = None;
        loop {
            connecting.extend(remaining.next().map(|server| self.connect_to(server, setup_sql)));
            let is_last = remaining.peek().is_none();
            tokio::select! {
                Some(answer) = connecting.next() => match answer {
                    Ok(connected) => {
                        self.first.store(connected.server, Ordering::Relaxed);
                        return Ok(connected);
                    }
                    Err(error) => {
                        let error = errors.take().map_or(error.clone(), |earlier| earlier.and(error));
                        if is_last && connecting.is_empty() {
                            if error.is_read_only() {
                                self.read_only_since.lock().get_or_insert_with(Instant::now);
                            }
                            return Err(error);
                        }
                        errors = Some(error);
                    }
                },
                () = sleep(HEAD_START), if !is_last => {}
            }
        }
    }

    /// Connects to a server that matches the target, without changing any session settings.
    #[boxed]
    pub async fn connect_plain(&self) -> sqlx::Result<PgConnection> {
        Ok(self.connect("").await?.connection)
    }

    /// Whether a connection opened at that time may lead to a former primary, whose data is out of date and lacks
    /// recently accepted messages.
    pub(super) fn is_out_of_date(&self, server: usize, opened: Instant) -> bool {
        let read_only_at = self.servers[server].read_only_at.lock();
        read_only_at.is_some_and(|found| opened <= found)
    }

    /// Records that a server is read-only, so that the next one is tried first.
    pub fn mark_read_only(&self, server: usize) {
        self.servers[server].record_read_only();
        self.read_only_since.lock().get_or_insert_with(Instant::now);
        let next = (server + 1) % self.servers.len();
        // Do not override a primary that was found meanwhile.
        _ = self.first.compare_exchange(server, next, Ordering::Relaxed, Ordering::Relaxed);
    }

    /// How long to wait before another connection is opened to see whether a server takes writes again. It is a tenth
    /// of the time that none has taken any: a failover takes seconds, and a full disk stays full for hours.
    pub fn read_only_delay(&self) -> Duration {
        let duration = self.read_only_since.lock().map(|since| since.elapsed()).unwrap_or_default();
        (duration / 10).clamp(MIN_READ_ONLY_DELAY, MAX_READ_ONLY_DELAY)
    }

    /// While no server takes writes, those that have not said so lately. They are down, or cannot be reached.
    pub(super) fn missing_while_read_only(&self) -> Vec<&str> {
        let has_answered =
            |server: &&Server| server.read_only_at.lock().is_some_and(|at| at.elapsed() < 3 * MAX_READ_ONLY_DELAY);
        let (answering, missing): (Vec<_>, Vec<_>) = self.servers.iter().partition(has_answered);
        if answering.is_empty() {
            Vec::new()
        } else {
            missing.iter().map(|server| server.endpoint.name.as_str()).collect()
        }
    }

    pub(super) fn read_only_error(&self) -> ConnectError {
        ConnectError::read_only(&self.to_string(), "read-only")
    }

    /// The error if no server has answered within `limit`.
    pub(crate) fn no_answer(&self, limit: Duration) -> ConnectError {
        ConnectError::with_code(CANNOT_CONNECT, format!("{self}: no connection within {}", duration::format(limit)))
    }

    pub fn first_to_try(&self) -> usize {
        self.first.load(Ordering::Relaxed)
    }

    /// The options with which the last connection to that server was opened. If connecting with them fails, call
    /// [`Servers::connect_plain`], which picks up a changed login or TLS mode. The options are valid only as long as
    /// `self` exists, because they may point to its TLS tunnel.
    pub fn options_of(&self, server: usize) -> PgConnectOptions {
        self.servers[server].endpoint.options()
    }

    /// Fails unless the server is the current primary. `write_state` is its answer to [`WRITE_CHECK`].
    pub(super) fn expect_primary(&self, server: usize, write_state: &str) -> Result<(), ConnectError> {
        let reason = match write_state {
            "read-write" if self.first_to_try() == server => return Ok(()),
            "read-write" => "another server is the primary",
            other => other,
        };
        Err(ConnectError::read_only(&self.servers[server].endpoint.name, reason))
    }

    async fn connect_to(&self, index: usize, setup_sql: &str) -> Result<ServerConnection, ConnectError> {
        let server = &self.servers[index];
        let name = &server.endpoint.name;
        // The future is boxed so that it does not enlarge every caller's future.
        let mut connection = Box::pin(server.endpoint.connect()).await?;
        let needs_check = self.target != Target::Any || self.read_only_since.lock().is_some();
        let check = if needs_check { WRITE_CHECK } else { "" };
        let write_state = run_setup(&mut connection, &format!("{setup_sql} {check}")).await;
        let write_state = write_state.map_err(|error| ConnectError::new(name, &error))?;
        if !matches_target(self.target, write_state.as_deref()) {
            server.record_read_only();
            return Err(ConnectError::read_only(name, write_state.as_deref().unwrap_or_default()));
        }
        let takes_writes = write_state.is_none_or(|state| state == "read-write");
        if needs_check && takes_writes {
            *self.read_only_since.lock() = None;
        }
        Ok(ServerConnection { connection, server: index, is_read_only: !takes_writes && self.servers.len() == 1 })
    }
}

/// Reads the URL's file regularly, as long as the servers are in use. Dropping a login does not end its sessions, so no
/// connection would fail and cause the file to be read.
async fn follow_url_file(servers: Weak<Servers>) {
    let mut last_failure = None;
    loop {
        sleep(URL_FILE_INTERVAL).await;
        let Some(servers) = servers.upgrade() else { return };
        let failure = servers.update_login().await.err();
        if let Some(error) = failure.as_ref().filter(|_| failure != last_failure) {
            tracing::warn!(%servers, %error, "url_file cannot be used; connections keep their login");
        }
        last_failure = failure;
    }
}

/// Whether the schema has tables, and the login may read none of them.
async fn lacks_rights(connection: &mut PgConnection, schema: &str) -> sqlx::Result<bool> {
    // It is not prepared, since a pooler may hand the next statement to another session.
    let sql = format!(
        "select coalesce(not bool_or(has_table_privilege(class.oid, 'select')), false)
        from pg_class as class
        join pg_namespace as schema on schema.oid = class.relnamespace
        where schema.nspname = '{}' and class.relkind = 'r'",
        schema.replace('\'', "''")
    );
    sqlx::raw_sql(AssertSqlSafe(sql)).fetch_one(connection).await?.try_get(0)
}

fn invalid_url(reason: String) -> StoreError {
    StoreError::Refused(format!("the database's URL cannot be parsed: {reason}"))
}

/// Runs statements, and returns the one value that they give, if any.
async fn run_setup(connection: &mut PgConnection, sql: &str) -> sqlx::Result<Option<String>> {
    if sql.trim().is_empty() {
        return Ok(None);
    }
    let row = sqlx::raw_sql(AssertSqlSafe(sql)).fetch_optional(connection).await?;
    row.map(|row| row.try_get(0)).transpose()
}

impl fmt::Display for Servers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names: Vec<&str> = self.servers.iter().map(|server| server.endpoint.name.as_str()).collect();
        f.write_str(&names.join(", "))
    }
}

fn matches_target(target: Target, write_state: Option<&str>) -> bool {
    match target {
        Target::Any => true,
        Target::ReadWrite => write_state == Some("read-write"),
        Target::Primary => write_state != Some("standby"),
    }
}

impl Server {
    fn record_read_only(&self) {
        *self.read_only_at.lock() = Some(Instant::now());
    }
}

/// Tracks connection failures in this process, to mark the other connections as suspect. A connection that is lost or
/// stops responding is seldom the only one.
#[derive(Default)]
pub(super) struct SuspectConnections {
    /// When a connection was last lost or did not answer. Connections that were idle at that time are pinged before
    /// they are used.
    last_failure: watch::Sender<Option<Instant>>,
    /// When a connection last did not even answer a ping. Connections that were idle at that time are dropped without a
    /// ping, because each ping would probably time out too.
    last_ping_timeout: watch::Sender<Option<Instant>>,
}

impl SuspectConnections {
    /// Records that a connection was lost, or did not answer a statement.
    pub(super) fn mark_suspect(&self) {
        self.last_failure.send_replace(Some(Instant::now()));
    }

    /// Returns a receiver that is notified whenever a connection is lost or does not respond.
    pub(super) fn watch(&self) -> watch::Receiver<Option<Instant>> {
        self.last_failure.subscribe()
    }

    /// Returns a receiver that is notified whenever a connection does not answer a ping.
    pub(super) fn watch_ping_timeouts(&self) -> watch::Receiver<Option<Instant>> {
        self.last_ping_timeout.subscribe()
    }

    pub(super) fn record_ping_timeout(&self) {
        self.last_ping_timeout.send_replace(Some(Instant::now()));
        self.mark_suspect();
    }

    pub(super) fn is_suspect(&self, idle_since: Instant) -> bool {
        idle_since.elapsed() >= RECENT_USE || is_before(idle_since, &self.last_failure)
    }

    pub(super) fn was_idle_at_ping_timeout(&self, idle_since: Instant) -> bool {
        is_before(idle_since, &self.last_ping_timeout)
    }
}

/// A connection that was used this recently counts as alive. Others are checked before they are used.
const RECENT_USE: Duration = Duration::from_secs(1);

fn is_before(idle_since: Instant, failure: &watch::Sender<Option<Instant>>) -> bool {
    failure.borrow().is_some_and(|failure| idle_since <= failure)
}
