//! Sets up the connections of the API. Each handshake runs in its own task, so that no client waits for another.

mod activity;
mod authority;
pub(super) mod connection;
mod http1;
mod http2;
pub(super) mod peer;
mod serve;
mod stream;

use std::{
    io,
    sync::Arc,
    time::{Duration, Instant},
};

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use postrider_config::{self as config, CertificateError};
use postrider_monitoring::problem::ProblemSources;
use postrider_net::{AcceptedConnection, OpenConnections, Protocol, Tls};
use tokio::{net::TcpListener, time::timeout};
use tokio_util::{either::Either, sync::CancellationToken};

use self::{
    connection::{Connection, SharedService},
    peer::Peer,
    stream::Version,
};
use crate::wrong_protocol::{Received, WrongProtocolLog};

/// The ALPN protocol IDs.
const HTTP2: &str = "h2";
const HTTP1: &str = "http/1.1";

/// How often the log warns that connections are refused.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

pub(super) struct Listener {
    socket: TcpListener,
    handshake: Arc<Handshake>,
}

/// The API's `Protocol` for the accept loop: the handshake, and the service that answers calls.
struct ApiPort<S> {
    handshake: Arc<Handshake>,
    service: S,
    /// When the log has last warned of a refused connection.
    warned_at: Mutex<Option<Instant>>,
}

/// Sets up and serves each accepted connection.
struct Handshake {
    tls: Option<Arc<Tls>>,
    settings: config::Settings,
    stopping: CancellationToken,
    wrong_protocol: WrongProtocolLog,
}

impl Listener {
    /// Creates a listener that accepts connections until `stopping` is cancelled. It registers the TLS certificate with
    /// `problems`, so that problems with it are reported. The SMTP server uses the same certificate, and need not
    /// register it again.
    pub(super) fn new(
        socket: TcpListener,
        settings: &config::Settings,
        problems: &ProblemSources,
        stopping: CancellationToken,
    ) -> Result<Self, CertificateError> {
        let tls = Tls::new(&settings.server.tls, &[HTTP2, HTTP1])?.map(Arc::new);
        if let Some(tls) = &tls {
            problems.add(tls.clone());
        }
        let expected = if tls.is_some() { "gRPC or HTTP over TLS" } else { "gRPC or HTTP without TLS" };
        let wrong_protocol = WrongProtocolLog::new(expected);
        let handshake = Handshake { tls, settings: settings.clone(), stopping, wrong_protocol };
        Ok(Self { socket, handshake: Arc::new(handshake) })
    }

    /// Answers every call with `service`. Returns when the last connection has ended.
    pub(super) async fn serve<S: SharedService>(self, service: S) {
        let Self { socket, handshake } = self;
        let connections = OpenConnections::new(handshake.settings.connection_limits().api);
        let port = ApiPort { handshake, service, warned_at: Mutex::default() };
        tokio::select! {
            () = connections.accept_all(socket, &port) => {}
            () = Tls::reload_on_change(port.handshake.tls.as_deref()) => {}
            () = port.handshake.stopping.cancelled() => {}
        }
        // The socket is closed here, so new clients connect to another process immediately.
        connections.closed().await;
    }
}

impl<S: SharedService> Protocol for ApiPort<S> {
    fn serve(&self, connection: AcceptedConnection) -> BoxFuture<'static, ()> {
        let (handshake, service) = (self.handshake.clone(), self.service.clone());
        let (address, evicted) = (connection.address, connection.unauthenticated.evicted.clone());
        Box::pin(async move {
            match evicted.run_until_cancelled(handshake.accept(connection, service)).await {
                Some(Ok(())) => {}
                Some(Err(error)) => {
                    if let Some(received) = Received::from_handshake_error(&error) {
                        handshake.wrong_protocol.record(address, received);
                    }
                    handshake.wrong_protocol.record_handshake(address, &error);
                    tracing::debug!(%address, %error, "a connection was closed: the handshake failed");
                }
                None => tracing::debug!(%address, "an unauthenticated connection was closed to make room for others"),
            }
        })
    }

    fn refuse(&self, AcceptedConnection { address, .. }: AcceptedConnection) -> Option<BoxFuture<'static, ()>> {
        tracing::debug!(%address, "a connection was closed: server.max_connections is reached");
        let mut warned_at = self.warned_at.lock();
        if warned_at.is_none_or(|at| at.elapsed() >= WARNING_INTERVAL) {
            *warned_at = Some(Instant::now());
            let settings = &self.handshake.settings;
            let cause = settings.file_warning().unwrap_or_else(|| "server.max_connections is reached".to_owned());
            tracing::warn!("the API refuses connections: {cause}");
        }
        None
    }

    fn log_accept_error(&self, error: &io::Error) {
        tracing::warn!(%error, "a connection could not be accepted; trying again");
    }
}

impl Handshake {
    /// Does the TLS handshake, if TLS is on, and serves the connection.
    async fn accept<S: SharedService>(
        &self,
        AcceptedConnection { stream, address, unauthenticated }: AcceptedConnection,
        service: S,
    ) -> io::Result<()> {
        let limit = self.settings.server.handshake_timeout;
        let (stream, certificate_names, version) = match &self.tls {
            None => (Either::Left(stream), None, None),
            Some(tls) => {
                // If the server stops, abandon the handshake. No call is lost, because the client cannot have made one
                // yet.
                let handshake = self.stopping.run_until_cancelled(timeout(limit, tls.accept(stream)));
                let Some(accepted) = handshake.await else { return Ok(()) };
                let (stream, certificate_names) = accepted??;
                let is_http2 = stream.get_ref().1.alpn_protocol() == Some(HTTP2.as_bytes());
                (Either::Right(stream), certificate_names, is_http2.then_some(Version::Http2))
            }
        };
        let peer = Peer::new(address, certificate_names, unauthenticated);
        let connection = Connection::new(service, peer, &self.settings.server, self.stopping.clone());
        let log_wrong_protocol = |received| self.wrong_protocol.record(address, received);
        connection.serve(stream, version, &self.settings, log_wrong_protocol).await;
        Ok(())
    }
}
