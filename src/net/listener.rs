//! Opens a port, and runs its accept loop, which limits the number of connections and gives each a task.

use std::{io, net::SocketAddr, sync::Arc, time::Duration};

use futures_util::future::BoxFuture;
use tokio::{
    net::{TcpListener, TcpSocket, TcpStream},
    sync::Semaphore,
    time::sleep,
};
use tokio_util::task::TaskTracker;

use super::{UnauthenticatedConnection, unauthenticated::UnauthenticatedConnections};

/// The delay after a failed accept. Usually the process has too many open files, so an immediate retry would fail too.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

/// How many connections may wait to be accepted; the system may allow fewer. Tokio's 128 are too few for a burst. Beyond
/// them, Linux can drop a connection that its client takes for open, and an SMTP client then gets no greeting.
const BACKLOG: u32 = 4096;

/// Opens a port.
pub fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    bind(address)?.listen(BACKLOG)
}

/// Binds a socket with `SO_REUSEADDR`, which lets it share the address with sockets that do not listen.
pub fn bind(address: SocketAddr) -> io::Result<TcpSocket> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    Ok(socket)
}

/// The protocol that a port speaks. It handles the connections that the accept loop admits or refuses.
pub trait Protocol {
    /// Serves a connection. If the connection is evicted to make room for another, the token
    /// `connection.unauthenticated.evicted` is canceled. The future must then end soon, because the accept loop waits
    /// for it.
    fn serve(&self, connection: AcceptedConnection) -> BoxFuture<'static, ()>;

    /// Handles a connection over the limit. A returned future runs as a task that does not count against the limit.
    fn refuse(&self, _connection: AcceptedConnection) -> Option<BoxFuture<'static, ()>> {
        None
    }

    /// Logs a failed accept. Each port has its own text and log target.
    fn log_accept_error(&self, error: &io::Error);
}

/// A connection that was just accepted.
pub struct AcceptedConnection {
    pub stream: TcpStream,
    pub address: SocketAddr,
    /// Its entry in the eviction list, which holds the connections that may be closed to make room.
    /// `mark_authenticated` takes it off that list.
    pub unauthenticated: Arc<UnauthenticatedConnection>,
}

/// The open connections of one port, or of several ports that share a limit. Clones refer to the same connections.
///
/// At the limit, the oldest unauthenticated connection is evicted to make room. If there is none, the incoming
/// connection is refused.
#[derive(Clone)]
pub struct OpenConnections {
    max: usize,
    permits: Arc<Semaphore>,
    unauthenticated: UnauthenticatedConnections,
    tasks: TaskTracker,
}

impl OpenConnections {
    pub fn new(max: usize) -> Self {
        let permits = Arc::new(Semaphore::new(max));
        Self { max, permits, unauthenticated: UnauthenticatedConnections::default(), tasks: TaskTracker::new() }
    }

    /// Returns the number of open connections.
    pub fn count(&self) -> usize {
        self.max - self.permits.available_permits()
    }

    /// Accepts connections forever. Dropping the future closes the port, and leaves its connections open.
    pub async fn accept_all(&self, socket: TcpListener, protocol: &impl Protocol) {
        loop {
            match socket.accept().await {
                Ok((stream, address)) => self.admit(stream, address, protocol).await,
                Err(error) => {
                    protocol.log_accept_error(&error);
                    sleep(ACCEPT_BACKOFF).await;
                }
            }
        }
    }

    /// Returns when the last connection has ended.
    pub async fn closed(&self) {
        self.tasks.close();
        self.tasks.wait().await;
    }

    async fn admit(&self, stream: TcpStream, address: SocketAddr, protocol: &impl Protocol) {
        // This fails only if the connection is already closed, which the first read will report.
        stream.set_nodelay(true).unwrap_or_default();
        let permit = self.unauthenticated.make_room(&self.permits).await;
        let unauthenticated = self.unauthenticated.register();
        let connection = AcceptedConnection { stream, address, unauthenticated: unauthenticated.clone() };
        let Some(permit) = permit else {
            // Take it off the eviction list: it holds no permit, so evicting it would make no room.
            unauthenticated.mark_authenticated();
            if let Some(refusal) = protocol.refuse(connection) {
                self.tasks.spawn(refusal);
            }
            return;
        };
        let served = protocol.serve(connection);
        self.tasks.spawn(async move {
            served.await;
            // Take it off the eviction list first: the accept loop waits for the permit of the connection that it
            // evicts, so every connection on the list must still hold a permit.
            unauthenticated.mark_authenticated();
            drop(permit);
        });
    }
}
