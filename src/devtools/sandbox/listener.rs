//! A TCP listener that can refuse connections, reopen on the same port, and cut (abruptly close) its open connections.

use std::{
    future::poll_fn,
    io,
    net::{Shutdown, SocketAddr},
    os::fd::OwnedFd,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    task::{Context, Poll, Waker},
    time::Duration,
};

use axum::Router;
use futures_util::future::BoxFuture;
use hyper::{Request, body::Incoming, server::conn::http1, service::service_fn};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use postrider_net as net;
use tokio::{
    net::{TcpListener, TcpSocket, TcpStream},
    runtime::Handle,
    task::AbortHandle,
};
use tokio_util::sync::CancellationToken;
use tower::ServiceExt as _;

use super::SandboxError;

/// The delay after `accept` fails, for example because no file descriptor is left.
const ACCEPT_DELAY: Duration = Duration::from_millis(100);

/// The task that accepts connections. Dropping it closes the port permanently and cuts the open connections.
pub(super) struct AcceptLoop {
    listener: Arc<FaultyListener>,
    task: AbortHandle,
}

impl AcceptLoop {
    /// Serves each connection until it ends or is cut. Canceling the token that `serve` gets cuts the connection.
    pub(super) fn start<F>(
        listener: &Arc<FaultyListener>,
        serve: impl Fn(TcpStream, CancellationToken) -> F + Send + 'static,
    ) -> Self
    where
        F: Future<Output: Send> + Send + 'static,
    {
        let listener = listener.clone();
        let accepting = listener.clone();
        let task = tokio::spawn(async move {
            loop {
                let (stream, cut) = accepting.accept().await;
                // The task's result is ignored: a connection error matters only to the client, which sees it itself.
                tokio::spawn(cut.clone().run_until_cancelled_owned(serve(stream, cut)));
            }
        });
        Self { listener, task: task.abort_handle() }
    }
}

impl Drop for AcceptLoop {
    fn drop(&mut self) {
        self.task.abort();
        self.listener.close_permanently();
    }
}

/// Serves HTTP. Each request carries the connection's cancellation token as an extension, so that a handler can cut the
/// connection.
pub(super) fn serve_http(
    router: Router,
) -> impl Fn(TcpStream, CancellationToken) -> BoxFuture<'static, hyper::Result<()>> {
    move |stream, cut| {
        let router = router.clone();
        let service = service_fn(move |mut request: Request<Incoming>| {
            request.extensions_mut().insert(cut.clone());
            router.clone().oneshot(request)
        });
        Box::pin(async move { http1::Builder::new().serve_connection(TokioIo::new(stream), service).await })
    }
}

/// A port that can be closed, so that connections are refused, and opened again.
pub(super) struct FaultyListener {
    address: SocketAddr,
    /// Bound but never listening. While the port is closed, this reserves it. Otherwise an outgoing connection could
    /// get the same port and connect to itself instead of being refused.
    _reserved: TcpSocket,
    runtime: Handle,
    state: Mutex<ListenerState>,
    accepted: AtomicU64,
}

#[derive(Default)]
struct ListenerState {
    is_closed_permanently: bool,
    listener: Option<TcpListener>,
    /// Wakes the accept loop when the port is reopened.
    accept_waker: Option<Waker>,
    /// Cuts the open connections.
    connections: CancellationToken,
}

impl FaultyListener {
    /// Opens a port at the address, or a free port of 127.0.0.1. Must be called within a Tokio runtime.
    pub(super) fn open_at(address: Option<SocketAddr>) -> Result<Arc<Self>, SandboxError> {
        let requested = address.unwrap_or_else(|| SocketAddr::from(([127, 0, 0, 1], 0)));
        let failed = |source| SandboxError::Listen(requested, source);
        let reserved = net::bind(requested).map_err(failed)?;
        let listener = Self {
            address: reserved.local_addr().map_err(failed)?,
            _reserved: reserved,
            runtime: Handle::current(),
            state: Mutex::default(),
            accepted: AtomicU64::new(0),
        };
        listener.open()?;
        Ok(Arc::new(listener))
    }

    pub(super) fn address(&self) -> SocketAddr {
        self.address
    }

    /// How many connections were accepted.
    pub(super) fn accepted(&self) -> u64 {
        self.accepted.load(Ordering::Relaxed)
    }

    /// Refuses new connections and cuts the open ones.
    pub(super) fn close(&self) {
        let mut state = self.state.lock();
        if let Some(listener) = state.listener.take() {
            stop_listening(listener);
        }
        state.connections.cancel();
    }

    /// Like [`close`](Self::close); `open` does nothing afterwards.
    fn close_permanently(&self) {
        self.state.lock().is_closed_permanently = true;
        self.close();
    }

    /// Starts listening. Does nothing if the port is already open, or closed permanently.
    pub(super) fn open(&self) -> Result<(), SandboxError> {
        let mut state = self.state.lock();
        if state.is_closed_permanently || state.listener.is_some() {
            return Ok(());
        }
        let _context = self.runtime.enter();
        let listener = net::listen(self.address).map_err(|source| SandboxError::Listen(self.address, source))?;
        state.listener = Some(listener);
        state.connections = CancellationToken::new();
        if let Some(waker) = state.accept_waker.take() {
            waker.wake();
        }
        Ok(())
    }

    /// Cuts the open connections; new ones are accepted as before.
    pub(super) fn cut_connections(&self) {
        let mut state = self.state.lock();
        if state.listener.is_some() {
            std::mem::take(&mut state.connections).cancel();
        }
    }

    /// The next connection, with a token that is canceled when it is to be cut. Only one task may call this at a time.
    async fn accept(&self) -> (TcpStream, CancellationToken) {
        loop {
            match poll_fn(|context| self.poll_accept(context)).await {
                Ok((stream, cut)) => {
                    self.accepted.fetch_add(1, Ordering::Relaxed);
                    // Without `TCP_NODELAY`, small replies wait for the peer's delayed ACK. Setting it fails only on a
                    // connection that is already closed.
                    stream.set_nodelay(true).unwrap_or_default();
                    return (stream, cut);
                }
                Err(_) => tokio::time::sleep(ACCEPT_DELAY).await,
            }
        }
    }

    fn poll_accept(&self, context: &mut Context<'_>) -> Poll<io::Result<(TcpStream, CancellationToken)>> {
        let mut state = self.state.lock();
        // Closing drops the listener and the waker registered with it, so `open` must wake this task.
        state.accept_waker = Some(context.waker().clone());
        let Some(listener) = &state.listener else { return Poll::Pending };
        listener.poll_accept(context).map_ok(|(stream, _)| (stream, state.connections.child_token()))
    }
}

/// Closes the port immediately. Dropping the listener is not enough, because a child process holds a copy of the file
/// descriptor between fork and exec.
fn stop_listening(listener: TcpListener) {
    // Only Linux can shut a listener down. Elsewhere the port closes when the last copy of the descriptor is closed.
    let _unsupported = listener
        .into_std()
        .and_then(|socket| std::net::TcpStream::from(OwnedFd::from(socket)).shutdown(Shutdown::Both));
}

#[cfg(test)]
mod tests {
    use std::os::fd::AsFd;

    use tokio::io::AsyncReadExt;

    use super::*;

    #[tokio::test]
    async fn a_closed_listener_refuses_and_cuts_connections_and_reopens_on_the_same_port() {
        let listener = FaultyListener::open_at(None).expect("a free port");
        let (open, (stream, cut)) = tokio::join!(TcpStream::connect(listener.address()), listener.accept());
        let mut open = open.expect("it is open");
        tokio::spawn(async move {
            cut.cancelled().await;
            drop(stream);
        });
        listener.close();
        assert_eq!(open.read(&mut [0; 8]).await.expect("an orderly close"), 0);
        // Many attempts, since a connection to a free port of the same machine sometimes connects to itself.
        for _ in 0..2_000 {
            let refused = TcpStream::connect(listener.address()).await.expect_err("it is closed");
            assert_eq!(refused.kind(), io::ErrorKind::ConnectionRefused);
        }
        listener.open().expect("the port is still ours");
        listener.open().expect("opening twice is allowed");
        let (again, _) = tokio::join!(TcpStream::connect(listener.address()), listener.accept());
        again.expect("it is open again");
    }

    #[tokio::test]
    async fn a_listener_closes_and_reopens_while_a_child_process_has_a_copy_of_it() {
        let listener = FaultyListener::open_at(None).expect("a free port");
        let _copy =
            listener.state.lock().listener.as_ref().expect("open").as_fd().try_clone_to_owned().expect("a copy");
        listener.close();
        TcpStream::connect(listener.address()).await.expect_err("it is closed");
        listener.open().expect("the port is free");
        TcpStream::connect(listener.address()).await.expect("it is open again");
    }

    #[tokio::test]
    async fn a_listener_that_was_closed_permanently_stays_closed() {
        let listener = FaultyListener::open_at(None).expect("a free port");
        listener.close_permanently();
        listener.open().expect("nothing is done");
        TcpStream::connect(listener.address()).await.expect_err("it is closed");
    }

    #[tokio::test]
    async fn cutting_ends_open_connections_and_no_later_ones() {
        let listener = FaultyListener::open_at(None).expect("a free port");
        let (_first, (_, cut)) = tokio::join!(TcpStream::connect(listener.address()), listener.accept());
        listener.cut_connections();
        assert!(cut.is_cancelled());
        let (_second, (_, cut)) = tokio::join!(TcpStream::connect(listener.address()), listener.accept());
        assert!(!cut.is_cancelled());
    }
}
