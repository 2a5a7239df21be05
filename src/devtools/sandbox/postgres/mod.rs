//! A private Postgres cluster that stops when Postrider does.

mod binaries;
mod data_dir;
mod server;

use std::{fmt, path::PathBuf, sync::Arc};

use super::SandboxError;
use postrider_primitives::boxed;
use server::Server;

/// The options of a cluster.
#[derive(Clone, Debug)]
pub struct PostgresOptions {
    /// The folder for the cluster, kept between runs and created if missing. Without one the cluster is in a temporary
    /// folder, which is removed when it stops.
    pub dir: Option<PathBuf>,
    /// The folder of a stopped cluster to copy instead of running `initdb`, which takes several times as long. The copy
    /// has the same password and system identifier.
    pub template: Option<PathBuf>,
    /// The port to use if it is free. Otherwise any free one is used.
    pub preferred_port: Option<u16>,
    /// Whether commits are flushed to disk. If they are not, a crash of the machine (not of Postgres) can corrupt the
    /// data.
    pub fsync: bool,
    /// More settings for `postgresql.conf`; they override the sandbox's own.
    pub settings: Vec<(String, String)>,
}

impl Default for PostgresOptions {
    fn default() -> Self {
        Self { dir: None, template: None, preferred_port: None, fsync: true, settings: Vec::new() }
    }
}

impl PostgresOptions {
    /// Allows logical replication, which the SQL intake needs to read requests from the write-ahead log.
    pub fn with_logical_replication(mut self) -> Self {
        self.settings.push(("wal_level".to_owned(), "logical".to_owned()));
        self
    }
}

/// How the server is stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// Closes connections and writes a checkpoint.
    Fast,
    /// Stops immediately, as in a crash. The next start runs crash recovery.
    Immediate,
}

/// A running cluster. It listens on 127.0.0.1 and on a socket in its data folder. Its only user is `postgres`, with a
/// generated password.
///
/// Dropping it stops the server and waits for it to exit. That takes a few milliseconds for a temporary cluster; a
/// persistent cluster writes a checkpoint first. The server also stops when this program is killed, if `setpriv` is
/// installed, as on most Linux distributions. Without `setpriv`, the next start in the same folder stops a server that
/// was left behind.
pub struct Postgres {
    server: Arc<Server>,
}

impl Postgres {
    /// Creates the cluster if there is none yet and starts it; it accepts connections when this returns.
    #[boxed]
    pub async fn start(options: PostgresOptions) -> Result<Self, SandboxError> {
        // If this future is dropped, the blocking task still finishes. Its result is then dropped, which stops the
        // server.
        let server = blocking(move || Server::start(&options)).await?;
        Ok(Self { server: Arc::new(server) })
    }

    /// The URL of a database, with the password.
    pub fn url(&self, database: &str) -> String {
        format!("postgres://postgres:{}@127.0.0.1:{}/{database}", self.server.password, self.port())
    }

    /// The port on 127.0.0.1; it stays the same after a restart.
    pub fn port(&self) -> u16 {
        self.server.port()
    }

    /// The server's process id, while it runs.
    pub fn pid(&self) -> Option<u32> {
        self.server.pid()
    }

    /// The path of a program of this version of PostgreSQL, such as `psql`.
    pub fn program(&self, name: &str) -> PathBuf {
        self.server.binaries.path(name)
    }

    /// Creates the database if it does not exist.
    #[boxed]
    pub async fn create_database(&self, name: &str) -> Result<(), SandboxError> {
        let (server, name) = (self.server.clone(), name.to_owned());
        blocking(move || server.create_database(&name)).await
    }

    /// Runs statements in a database, as one transaction.
    #[boxed]
    pub async fn execute(&self, database: &'static str, sql: &'static str) -> Result<(), SandboxError> {
        let server = self.server.clone();
        blocking(move || server.execute(database, sql)).await
    }

    /// Stops the server if it runs.
    #[boxed]
    pub async fn stop(&self, mode: Mode) -> Result<(), SandboxError> {
        let server = self.server.clone();
        blocking(move || server.stop(mode)).await
    }

    /// Restarts the server on the same port. If it runs, it is stopped in this mode first.
    #[boxed]
    pub async fn restart(&self, mode: Mode) -> Result<(), SandboxError> {
        let server = self.server.clone();
        blocking(move || server.stop(mode).and_then(|()| server.launch())).await
    }
}

/// Does not print the password.
impl fmt::Debug for Postgres {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Postgres").field("port", &self.port()).field("pid", &self.pid()).finish_non_exhaustive()
    }
}

async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    tokio::task::spawn_blocking(work).await.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))
}
