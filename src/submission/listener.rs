//! Opens the ports, gives each connection a task, limits their number, and waits for them when the process stops.

use std::{future::pending, io, net::SocketAddr, sync::Arc, time::Duration};

use tokio::{
    net::{TcpListener, TcpStream},
    sync::Semaphore,
    time::{sleep, timeout},
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use super::{
    SubmissionServer, reply,
    session::{Connection, Encryption, Session},
};
use crate::{
    config::{Role, Settings},
    net::UnauthenticatedConnections,
    telemetry,
};

/// The pause after a failed accept. Usually the process has too many open files, and an immediate retry would fail too.
const AFTER_FAILURE: Duration = Duration::from_millis(100);

/// How many connections beyond the limit may be in a TLS handshake at once, only to be told that the server is full.
const REFUSED_HANDSHAKES: usize = 32;

/// The open ports for SMTP. Connections wait in them until they are served.
#[derive(Default)]
pub struct SubmissionPorts {
    plain: Option<Port>,
    tls: Option<Port>,
}

/// The addresses of the open ports.
#[derive(Clone, Copy, Debug)]
pub struct SubmissionAddresses {
    /// That of `submission.listen`.
    pub plain: Option<SocketAddr>,
    /// That of `submission.listen_tls`.
    pub tls: Option<SocketAddr>,
}

/// An address cannot be listened on.
#[derive(Debug, thiserror::Error)]
#[error("cannot listen on {address} for SMTP: {error} ({setting})")]
pub struct ListenError {
    /// The address.
    pub address: SocketAddr,
    setting: &'static str,
    error: io::Error,
}

struct Port {
    socket: TcpListener,
    address: SocketAddr,
}

impl SubmissionPorts {
    /// Opens the ports of the settings. A process without the role `api` has none.
    pub async fn open(settings: &Settings) -> Result<Self, ListenError> {
        if !settings.process.roles.has(Role::Api) {
            return Ok(Self::default());
        }
        Ok(Self {
            plain: Port::open(settings.submission.listen, "submission.listen").await?,
            tls: Port::open(settings.submission.listen_tls, "submission.listen_tls").await?,
        })
    }

    /// Whether there is none.
    pub fn is_empty(&self) -> bool {
        self.plain.is_none() && self.tls.is_none()
    }

    /// Their addresses.
    pub fn addresses(&self) -> SubmissionAddresses {
        let address = |port: &Option<Port>| port.as_ref().map(|port| port.address);
        SubmissionAddresses { plain: address(&self.plain), tls: address(&self.tls) }
    }
}

impl Port {
    async fn open(wanted: Option<SocketAddr>, setting: &'static str) -> Result<Option<Self>, ListenError> {
        let Some(address) = wanted else { return Ok(None) };
        let cannot_listen = |error| ListenError { address, setting, error };
        let socket = TcpListener::bind(address).await.map_err(cannot_listen)?;
        Ok(Some(Self { address: socket.local_addr().map_err(cannot_listen)?, socket }))
    }
}

impl SubmissionServer {
    /// Serves until `stop` is canceled. Then it closes the ports and ends all sessions with 421. An email whose data
    /// has begun is finished first, within `server.call_timeout`.
    pub async fn serve(self, ports: SubmissionPorts, stop: CancellationToken) {
        let sessions = Sessions {
            permits: Arc::new(Semaphore::new(self.max_connections)),
            refused_handshakes: Arc::new(Semaphore::new(REFUSED_HANDSHAKES)),
            server: Arc::new(self),
            unauthenticated: UnauthenticatedConnections::default(),
            tasks: TaskTracker::new(),
            overdue: CancellationToken::new(),
            stop,
        };
        sessions.announce(ports.addresses());
        tokio::select! {
            () = sessions.accept_all(ports.plain, Encryption::None) => {}
            () = sessions.accept_all(ports.tls, Encryption::Tls) => {}
            () = sessions.follow_certificates() => {}
            () = sessions.stop.cancelled() => {}
        }
        // The ports are closed here, so new clients connect to another process at once.
        sessions.drain().await;
    }
}

/// The sessions of both ports.
struct Sessions {
    server: Arc<SubmissionServer>,
    permits: Arc<Semaphore>,
    refused_handshakes: Arc<Semaphore>,
    unauthenticated: UnauthenticatedConnections,
    tasks: TaskTracker,
    stop: CancellationToken,
    /// Canceled when the time for stopping is over.
    overdue: CancellationToken,
}

impl Sessions {
    fn announce(&self, addresses: SubmissionAddresses) {
        let (permits, most) = (self.permits.clone(), self.server.max_connections);
        telemetry::observe_submission_sessions(move || most - permits.available_permits());
        reply::start_counts();
        if let Some(address) = addresses.plain {
            tracing::info!(%address, "emails are accepted by SMTP");
        }
        if let Some(address) = addresses.tls {
            tracing::info!(%address, "emails are accepted by SMTP over TLS");
        }
    }

    /// Never returns.
    async fn accept_all(&self, port: Option<Port>, encryption: Encryption) {
        let Some(port) = port else { return pending().await };
        loop {
            match port.socket.accept().await {
                Ok((stream, address)) => self.begin(stream, address, encryption).await,
                Err(error) => {
                    tracing::warn!(%error, "a connection for SMTP could not be accepted; trying again");
                    sleep(AFTER_FAILURE).await;
                }
            }
        }
    }

    async fn begin(&self, stream: TcpStream, address: SocketAddr, encryption: Encryption) {
        let permit = self.unauthenticated.make_room(&self.permits).await;
        // Each session has tokens of its own, so that sessions do not share a lock.
        let connection = Connection {
            address,
            encryption,
            unauthenticated: self.unauthenticated.register(),
            stop: self.stop.child_token(),
            overdue: self.overdue.child_token(),
        };
        let Some(permit) = permit else { return self.refuse(stream, connection) };
        let session = Session::new(self.server.clone(), stream, connection);
        self.tasks.spawn(async move {
            // The session leaves the list of unauthenticated ones first: whoever evicts one waits for its permit.
            session.serve().await;
            drop(permit);
        });
    }

    /// Tells a client that the server is full. Without TLS, that does not wait for the client.
    fn refuse(&self, stream: TcpStream, connection: Connection) {
        // It must not be evicted: it has no permit that another connection could get.
        connection.unauthenticated.mark_authenticated();
        let permit = match connection.encryption {
            Encryption::None => None,
            Encryption::Tls => {
                let Ok(permit) = self.refused_handshakes.clone().try_acquire_owned() else { return };
                Some(permit)
            }
        };
        let session = Session::new(self.server.clone(), stream, connection);
        self.tasks.spawn(async move {
            session.refuse().await;
            drop(permit);
        });
    }

    async fn follow_certificates(&self) {
        match &self.server.tls {
            Some(tls) => tls.reload_on_change().await,
            None => pending().await,
        }
    }

    async fn drain(&self) {
        self.tasks.close();
        let drained = async {
            self.tasks.wait().await;
            // Commits go on after their sessions have given up waiting.
            self.server.intake.finished().await;
        };
        if timeout(self.server.call_timeout, drained).await.is_err() {
            tracing::warn!("the time limit for stopping has passed; open SMTP sessions are cut off");
            self.overdue.cancel();
            self.tasks.wait().await;
        }
    }
}
