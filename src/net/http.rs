//! Serves HTTP/1.1 without TLS, with timeouts and with limits on the number of connections and the size of headers.

use std::{convert::Infallible, io, pin::pin, sync::Arc, time::Duration};

use axum::response::Response;
use futures_util::future::BoxFuture;
use http::Request;
use hyper::{body::Incoming, server::conn::http1, service::service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::{net::TcpListener, time::timeout};
use tokio_util::sync::CancellationToken;

use super::{AcceptedConnection, OpenConnections, Protocol, UnauthenticatedConnection};

/// The longest wait for the headers of the next request. Common proxies keep an idle connection for 60 s, and a request
/// fails if we close it first.
const IDLE_TIMEOUT: Duration = Duration::from_secs(75);

/// The longest time a connection is used. This also disconnects a peer that never reads our responses.
const MAX_CONNECTION_AGE: Duration = Duration::from_secs(10 * 60);

/// Answers the requests of a port. `peer` is the request's connection: a handler marks it as authenticated to protect
/// it from being closed at the connection limit.
pub trait HttpHandler: Send + Sync + 'static {
    fn answer(
        &self,
        request: Request<Incoming>,
        peer: &UnauthenticatedConnection,
    ) -> impl Future<Output = Response> + Send;

    /// See [`Protocol::log_accept_error`].
    fn log_accept_error(&self, error: &io::Error);
}

/// The limits that differ between ports.
#[derive(Clone, Copy)]
pub struct HttpLimits {
    pub connections: usize,
    /// The read buffer of a connection, which must hold the headers of a request.
    pub buffer_bytes: usize,
    /// How long the last request may take once its connection is too old, or the port is closed.
    pub last_request_timeout: Duration,
}

/// Answers requests until `stop` is canceled. Then closes the port, and returns when the open requests are answered.
pub async fn serve_http(socket: TcpListener, handler: impl HttpHandler, limits: HttpLimits, stop: CancellationToken) {
    let connections = OpenConnections::new(limits.connections);
    let port = Arc::new(HttpPort { handler, limits, stop });
    port.stop.run_until_cancelled(connections.accept_all(socket, &port)).await;
    connections.closed().await;
}

struct HttpPort<H> {
    handler: H,
    limits: HttpLimits,
    stop: CancellationToken,
}

impl<H: HttpHandler> Protocol for Arc<HttpPort<H>> {
    fn serve(&self, connection: AcceptedConnection) -> BoxFuture<'static, ()> {
        // At the connection limit, the oldest connection that has not authenticated is evicted to make room. Its
        // `evicted` token is then canceled.
        let (port, evicted) = (self.clone(), connection.unauthenticated.evicted.clone());
        Box::pin(async move {
            evicted.run_until_cancelled(port.answer_all(connection)).await;
        })
    }

    fn log_accept_error(&self, error: &io::Error) {
        self.handler.log_accept_error(error);
    }
}

impl<H: HttpHandler> HttpPort<H> {
    /// Serves one connection. Its errors are caused by the peer, and are not logged.
    async fn answer_all(self: Arc<Self>, AcceptedConnection { stream, unauthenticated, .. }: AcceptedConnection) {
        let port = self.clone();
        let service = service_fn(move |request| -> BoxFuture<'static, Result<Response, Infallible>> {
            let (port, peer) = (port.clone(), unauthenticated.clone());
            Box::pin(async move { Ok(port.handler.answer(request, &peer).await) })
        });
        let mut http = http1::Builder::new();
        http.timer(TokioTimer::new()).header_read_timeout(IDLE_TIMEOUT).max_buf_size(self.limits.buffer_bytes);
        let mut connection = pin!(http.serve_connection(TokioIo::new(stream), service));
        tokio::select! {
            _ = &mut connection => return,
            _ = timeout(MAX_CONNECTION_AGE, self.stop.cancelled()) => {}
        }
        connection.as_mut().graceful_shutdown();
        timeout(self.limits.last_request_timeout, connection).await.ok();
    }
}

#[cfg(test)]
mod tests {
    use tokio::{io::AsyncReadExt as _, net::TcpStream, time::Instant};

    use super::*;

    struct EmptyAnswers;

    impl HttpHandler for EmptyAnswers {
        async fn answer(&self, _: Request<Incoming>, _: &UnauthenticatedConnection) -> Response {
            Response::default()
        }

        fn log_accept_error(&self, error: &io::Error) {
            panic!("a connection was not accepted: {error}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_silent_connection_is_closed() {
        let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut silent = TcpStream::connect(socket.local_addr().unwrap()).await.unwrap();
        let limits = HttpLimits { connections: 1, buffer_bytes: 8192, last_request_timeout: Duration::ZERO };
        tokio::spawn(serve_http(socket, EmptyAnswers, limits, CancellationToken::new()));
        let start = Instant::now();
        assert_eq!(silent.read(&mut [0]).await.unwrap(), 0);
        assert!((IDLE_TIMEOUT..MAX_CONNECTION_AGE).contains(&start.elapsed()), "{:?}", start.elapsed());
    }
}
