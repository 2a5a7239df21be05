//! Accepts connections. Each handshake runs in its own task, so that no client waits for another.

mod activity;
mod authority;
pub(super) mod connection;
mod http1;
mod http2;
mod stream;

use std::{convert::Infallible, io, net::SocketAddr, sync::Arc, time::Duration};

use http::{Request, Response};
use tokio::{
    net::{TcpListener, TcpStream},
    sync::Semaphore,
    time::{sleep, timeout},
};
use tokio_util::{either::Either, sync::CancellationToken, task::TaskTracker};
use tonic::body::Body;
use tower::Service;

use self::{
    connection::{Connection, Peer},
    stream::Version,
};
use crate::{
    config::{self, CertificateError},
    net::{Tls, UnauthenticatedConnection, UnauthenticatedConnections},
};

/// The pause after a failed accept. Usually the process has too many open files, and an immediate retry would fail too.
const AFTER_FAILURE: Duration = Duration::from_millis(100);

/// The names of the protocols in ALPN.
const HTTP2: &str = "h2";
const HTTP1: &str = "http/1.1";

pub(super) struct Listener {
    socket: TcpListener,
    handshake: Arc<Handshake>,
    permits: Arc<Semaphore>,
    unauthenticated: UnauthenticatedConnections,
}

/// Sets up and serves each accepted connection.
struct Handshake {
    tls: Option<Tls>,
    settings: config::Server,
    stopping: CancellationToken,
}

impl Listener {
    /// Accepts connections until `stopping` is cancelled.
    pub(super) fn new(
        socket: TcpListener,
        settings: &config::Server,
        stopping: CancellationToken,
    ) -> Result<Self, CertificateError> {
        let permits = Arc::new(Semaphore::new(settings.max_connections));
        let handshake =
            Handshake { tls: Tls::new(&settings.tls, &[HTTP2, HTTP1])?, settings: settings.clone(), stopping };
        Ok(Self {
            socket,
            handshake: Arc::new(handshake),
            permits,
            unauthenticated: UnauthenticatedConnections::default(),
        })
    }

    /// Answers every call with that service. Returns when the last connection has ended.
    pub(super) async fn serve<S>(self, service: S)
    where
        S: Service<Request<Body>, Response = Response<Body>, Error = Infallible> + Clone + Send + Sync + 'static,
        S::Future: Send + 'static,
    {
        let connections = TaskTracker::new();
        let handshake = self.handshake.clone();
        tokio::select! {
            () = self.take_all(&connections, service) => {}
            () = handshake.follow_certificates() => {}
            () = handshake.stopping.cancelled() => {}
        }
        // The socket is closed here, so new clients connect to another process at once.
        connections.close();
        connections.wait().await;
    }

    async fn take_all<S>(self, connections: &TaskTracker, service: S)
    where
        S: Service<Request<Body>, Response = Response<Body>, Error = Infallible> + Clone + Send + Sync + 'static,
        S::Future: Send + 'static,
    {
        loop {
            let (stream, address) = match self.socket.accept().await {
                Ok(accepted) => accepted,
                Err(error) => {
                    tracing::warn!(%error, "a connection could not be accepted; trying again");
                    sleep(AFTER_FAILURE).await;
                    continue;
                }
            };
            let Some(permit) = self.unauthenticated.make_room(&self.permits).await else {
                tracing::debug!(%address, "a connection was closed: server.max_connections is reached");
                continue;
            };
            let (handshake, service, unauthenticated) =
                (self.handshake.clone(), service.clone(), self.unauthenticated.register());
            connections.spawn(async move {
                tokio::select! {
                    served = handshake.accept(stream, address, unauthenticated.clone(), service) => {
                        if let Err(error) = served {
                            tracing::debug!(%address, %error, "a connection was closed: the handshake failed");
                        }
                    }
                    () = unauthenticated.given_up.cancelled() => {
                        tracing::debug!(%address, "an unauthenticated connection was closed to make room for others");
                    }
                }
                // Before the permit is released: whoever evicts a connection waits for its permit.
                unauthenticated.mark_authenticated();
                drop(permit);
            });
        }
    }
}

impl Handshake {
    /// Does the TLS handshake, if TLS is on, and serves the connection.
    async fn accept<S>(
        &self,
        stream: TcpStream,
        address: SocketAddr,
        unauthenticated: Arc<UnauthenticatedConnection>,
        service: S,
    ) -> io::Result<()>
    where
        S: Service<Request<Body>, Response = Response<Body>, Error = Infallible> + Clone + Send + Sync + 'static,
        S::Future: Send + 'static,
    {
        stream.set_nodelay(true)?;
        let limit = self.settings.handshake_timeout;
        let (stream, names, version) = match &self.tls {
            None => (Either::Left(stream), None, None),
            Some(tls) => {
                // A client that is still in the handshake when the server stops has no call yet.
                let handshake = self.stopping.run_until_cancelled(timeout(limit, tls.accept(stream)));
                let Some(accepted) = handshake.await else { return Ok(()) };
                let (stream, names) = accepted??;
                let is_http2 = stream.get_ref().1.alpn_protocol() == Some(HTTP2.as_bytes());
                (Either::Right(stream), names, is_http2.then_some(Version::Http2))
            }
        };
        let peer = Peer::new(address, names, unauthenticated);
        let connection = Connection::new(service, peer, &self.settings, self.stopping.clone());
        connection.serve(stream, version, &self.settings).await;
        Ok(())
    }

    async fn follow_certificates(&self) {
        match &self.tls {
            Some(tls) => tls.reload_on_change().await,
            None => std::future::pending().await,
        }
    }
}
