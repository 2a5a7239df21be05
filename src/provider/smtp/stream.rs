//! The connection of an SMTP session, with or without TLS.

use std::{
    io,
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use bytes::{Buf, BytesMut};
use futures_util::FutureExt;
use postrider_net::outbound::{CallProgress, Socket, Stream};
use rustls_pki_types::ServerName;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};
use tokio_rustls::TlsConnector;

use super::{failure::ConnectionLoss, reply::Reply};

/// The longest reply, in bytes, so that a server that never ends a line cannot use up memory.
const MAX_REPLY_BYTES: usize = 64 * 1024;

/// How much buffer space is reserved before each read, in bytes.
const READ_BYTES: usize = 4 * 1024;

pub(super) struct ClientStream {
    stream: Box<dyn Stream>,
    pub(super) local_address: IpAddr,
    is_private: bool,
    /// Received bytes that have not been parsed into a reply yet.
    received: BytesMut,
    /// How the connection ended, if [`ClientStream::is_quiet`] noticed it.
    end: Option<ConnectionLoss>,
}

impl ClientStream {
    /// A connected socket, without TLS. `timeout` is the `command_timeout` that the user has set.
    pub(super) fn new(socket: TcpStream, timeout: Option<Duration>) -> io::Result<Self> {
        let is_private = is_this_machine(socket.peer_addr()?);
        let local_address = socket.local_addr()?.ip().to_canonical();
        let stream = Box::new(Socket::new(socket, timeout)?);
        Ok(Self { stream, local_address, is_private, received: BytesMut::new(), end: None })
    }

    /// Pretends that the server has this address.
    #[cfg(test)]
    pub(super) fn with_fake_peer(peer: SocketAddr, socket: TcpStream) -> io::Result<Self> {
        Ok(Self { is_private: is_this_machine(peer), ..Self::new(socket, None)? })
    }

    pub(super) async fn secure(self, tls: &TlsConnector, name: ServerName<'static>) -> io::Result<Self> {
        let stream = tls.connect(name, self.stream).await?;
        Ok(Self { stream: Box::new(stream), is_private: true, ..self })
    }

    /// Turns the connection to a proxy into a tunnel to the server. TLS to the proxy does not make the tunnel private.
    pub(super) fn into_tunnel(self) -> Self {
        Self { is_private: false, ..self }
    }

    /// Has the socket report to this call how its writes advance.
    pub(super) fn report_to(&self, progress: &CallProgress) {
        self.stream.current_call().set(progress);
    }

    /// See [`Socket::outlast`].
    pub(super) fn outlast(&self, interruption: Duration) {
        self.stream.socket().outlast(interruption);
    }

    /// Reads one byte, bypassing the buffer for replies. This is for reading the answer of a proxy without consuming
    /// the server's greeting, and for waiting until the server closes the connection.
    pub(super) async fn read_byte(&mut self) -> Result<u8, ConnectionLoss> {
        self.stream.read_u8().await.map_err(|error| ConnectionLoss::from_io(&error))
    }

    /// Writes all bytes. If this fails, at least the last byte was not sent, so the server cannot have received the
    /// complete data.
    pub(super) async fn write(&mut self, mut bytes: impl Buf) -> Result<(), ConnectionLoss> {
        self.stream.write_all_buf(&mut bytes).await.map_err(|error| ConnectionLoss::from_io(&error))?;
        self.stream.flush().await.map_err(|error| ConnectionLoss::from_io(&error))
    }

    /// Reads the next reply. Cancel-safe: received bytes are kept.
    pub(super) async fn reply(&mut self) -> Result<Reply, ConnectionLoss> {
        let mut is_line_ended = true;
        loop {
            if is_line_ended
                && let Some((reply, length)) = Reply::parse(&self.received).map_err(|_| ConnectionLoss::InvalidReply)?
            {
                self.received.advance(length);
                return Ok(reply);
            }
            let before = self.received.len();
            if before > MAX_REPLY_BYTES {
                return Err(ConnectionLoss::InvalidReply);
            }
            if let Some(end) = self.end {
                return Err(end);
            }
            self.received.reserve(READ_BYTES);
            match self.stream.read_buf(&mut self.received).await {
                Ok(0) => return Err(ConnectionLoss::Eof),
                Ok(_) => is_line_ended = self.received[before..].contains(&b'\n'),
                Err(error) => return Err(ConnectionLoss::from_io(&error)),
            }
        }
    }

    /// Whether bytes were received after the last reply.
    pub(super) fn has_unread(&self) -> bool {
        !self.received.is_empty()
    }

    /// Whether nobody can read the traffic: it uses TLS or does not leave this machine.
    pub(super) fn is_private(&self) -> bool {
        self.is_private
    }

    /// Whether the connection is open and the server has sent nothing unexpected so far.
    pub(super) fn is_quiet(&mut self) -> bool {
        if self.has_unread() || self.end.is_some() {
            return false;
        }
        self.received.reserve(READ_BYTES);
        match self.stream.read_buf(&mut self.received).now_or_never() {
            None => return true,
            Some(Ok(0)) => self.end = Some(ConnectionLoss::Eof),
            Some(Ok(_)) => {}
            // Keep the error for `reply`, since a socket reports it only once.
            Some(Err(error)) => self.end = Some(ConnectionLoss::from_io(&error)),
        }
        false
    }
}

fn is_this_machine(peer: SocketAddr) -> bool {
    peer.ip().to_canonical().is_loopback()
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::{net::TcpListener, task::yield_now, time::timeout};

    async fn connected() -> (ClientStream, TcpStream) {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("its address");
        let stream =
            ClientStream::new(TcpStream::connect(address).await.expect("a connection"), None).expect("a stream");
        let (server, _) = listener.accept().await.expect("a connection");
        (stream, server)
    }

    #[tokio::test]
    async fn a_stream_is_quiet_until_the_server_writes_or_closes_it() {
        for sent in [&b"250 stray\r\n"[..], b""] {
            let (mut stream, mut server) = connected().await;
            assert!(stream.is_quiet());
            server.write_all(sent).await.expect("an open connection");
            drop(server);
            let received = async {
                while stream.is_quiet() {
                    yield_now().await;
                }
            };
            assert!(timeout(Duration::from_secs(10), received).await.is_ok(), "{sent:?}");
            // The received bytes are not lost.
            assert_eq!(
                stream.reply().await.ok().map(|reply| reply.code),
                (!sent.is_empty()).then_some(250),
                "{sent:?}"
            );
        }
    }

    #[tokio::test]
    async fn replies_that_come_together_or_in_pieces_are_read_in_order() {
        let (mut stream, mut server) = connected().await;
        server.write_all(b"250 one\r\n550-two\r\n550 two\r\n35").await.expect("an open connection");
        assert_eq!(stream.reply().await.ok().map(|reply| reply.text()), Some("one".to_owned()));
        assert!(stream.has_unread());
        assert_eq!(stream.reply().await.ok().map(|reply| reply.text()), Some("two two".to_owned()));
        for byte in b"4 three\r\n" {
            server.write_all(&[*byte]).await.expect("an open connection");
        }
        assert_eq!(stream.reply().await.ok().map(|reply| reply.code), Some(354));
        assert!(!stream.has_unread());
        drop(server);
        assert_eq!(stream.reply().await.err(), Some(ConnectionLoss::Eof));
    }

    #[test]
    fn only_a_loopback_address_is_this_machine() {
        let table = [
            ("127.0.0.1:25", true),
            ("127.8.9.1:25", true),
            ("[::1]:25", true),
            ("[::ffff:127.0.0.1]:25", true),
            ("10.0.0.1:25", false),
            ("192.0.2.1:25", false),
            ("[fe80::1]:25", false),
            ("0.0.0.0:25", false),
        ];
        for (peer, expected) in table {
            assert_eq!(is_this_machine(peer.parse().expect("an address")), expected, "{peer}");
        }
    }
}
