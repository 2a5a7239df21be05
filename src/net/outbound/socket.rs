//! The TCP connection to a provider, for SMTP and HTTP alike. It tells a slow line from a dead one.
//!
//! On a slow line, writes have to wait. Each time one goes on, the socket tells the [`CallProgress`] of its call, which
//! extends the call's timeouts. On a dead line, nothing is acknowledged, and the kernel closes the connection after
//! [`DEAD_AFTER`]. Linux does the same to a server that reads nothing for that long. A caller that must wait longer
//! uses [`Socket::outlast`].

use std::{
    io::{self, IoSlice},
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};

use parking_lot::Mutex;
use socket2::{SockRef, TcpKeepalive};
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::TcpStream,
    time::Instant,
};
use tokio_rustls::client::TlsStream;

use super::CallProgress;

/// A connection breaks if the other side acknowledges nothing for this long, as after a router has forgotten it. A
/// server that only takes its time still acknowledges keepalive probes.
pub const DEAD_AFTER: Duration = Duration::from_secs(25);

/// The time between keepalive probes, and before the first.
const PROBE_INTERVAL: Duration = Duration::from_secs(5);

/// A [`Socket`], with any layers of TLS.
pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin {
    fn socket(&self) -> &Socket;

    fn current_call(&self) -> &CurrentCall {
        &self.socket().call
    }
}

/// The call to which a socket reports its progress.
#[derive(Clone, Default)]
pub struct CurrentCall(Arc<Mutex<Option<CallProgress>>>);

pub struct Socket {
    tcp: TcpStream,
    call: CurrentCall,
    dead_after: Duration,
    /// Since when a write has been waiting for the line.
    blocked_since: Option<Instant>,
}

impl CurrentCall {
    pub fn set(&self, progress: &CallProgress) {
        *self.0.lock() = Some(progress.clone());
    }
}

impl Socket {
    /// Sets the options of a connected socket. A `timeout` from the settings that is longer than [`DEAD_AFTER`] takes
    /// its place.
    pub fn new(tcp: TcpStream, timeout: Option<Duration>) -> io::Result<Self> {
        let dead_after = timeout.unwrap_or_default().max(DEAD_AFTER);
        tcp.set_nodelay(true)?;
        // Some sandboxes lack these options. The connection works without them, so an error is ignored.
        drop(set_options(&SockRef::from(&tcp)));
        let socket = Self { tcp, call: CurrentCall::default(), dead_after, blocked_since: None };
        socket.outlast(Duration::ZERO);
        Ok(socket)
    }

    /// Lets the connection outlast an interruption of this length, until this is called again.
    pub fn outlast(&self, interruption: Duration) {
        drop(set_dead_after(&SockRef::from(&self.tcp), self.dead_after.max(interruption)));
    }

    fn record_write(&mut self, result: &Poll<io::Result<usize>>) {
        if result.is_pending() {
            self.blocked_since.get_or_insert_with(Instant::now);
        } else if let Some(since) = self.blocked_since.take()
            && matches!(result, Poll::Ready(Ok(_)))
            && let Some(progress) = &*self.call.0.lock()
        {
            progress.record_advance(since.elapsed());
        }
    }
}

fn keepalive() -> TcpKeepalive {
    TcpKeepalive::new().with_time(PROBE_INTERVAL).with_interval(PROBE_INTERVAL)
}

#[cfg(target_os = "linux")]
fn set_options(socket: &SockRef<'_>) -> io::Result<()> {
    socket.set_tcp_keepalive(&keepalive())?;
    // Otherwise the kernel takes megabytes immediately, and hides how slowly they leave. This limits only the bytes
    // that are not sent yet, so a fast line stays full.
    socket.set_tcp_notsent_lowat(16 * 1024)
}

#[cfg(target_os = "linux")]
fn set_dead_after(socket: &SockRef<'_>, dead_after: Duration) -> io::Result<()> {
    socket.set_tcp_user_timeout(Some(dead_after))
}

#[cfg(not(target_os = "linux"))]
fn set_options(socket: &SockRef<'_>) -> io::Result<()> {
    socket.set_send_buffer_size(128 * 1024)
}

#[cfg(not(target_os = "linux"))]
fn set_dead_after(socket: &SockRef<'_>, dead_after: Duration) -> io::Result<()> {
    let probes = u32::try_from(dead_after.as_secs() / PROBE_INTERVAL.as_secs()).unwrap_or(u32::MAX);
    socket.set_tcp_keepalive(&keepalive().with_retries(probes))
}

impl Stream for Socket {
    fn socket(&self) -> &Socket {
        self
    }
}

impl Stream for TlsStream<Box<dyn Stream>> {
    fn socket(&self) -> &Socket {
        let (inner, _) = self.get_ref();
        inner.socket()
    }
}

impl AsyncRead for Socket {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.tcp).poll_read(cx, buffer)
    }
}

impl AsyncWrite for Socket {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let result = Pin::new(&mut self.tcp).poll_write(cx, bytes);
        self.record_write(&result);
        result
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let result = Pin::new(&mut self.tcp).poll_write_vectored(cx, slices);
        self.record_write(&result);
        result
    }

    fn is_write_vectored(&self) -> bool {
        self.tcp.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.tcp).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.tcp).poll_shutdown(cx)
    }
}
