//! Proxies sqlx's connections over TLS to a server whose certificate has to be verified.
//!
//! sqlx always trusts the public CAs in addition to `sslrootcert`, so anybody with a public certificate would pass as
//! the server. sqlx also accepts neither a TLS configuration nor an open stream from its caller. So sqlx connects to a
//! Unix socket of this process, and the tunnel forwards each connection over TLS. A failure reaches sqlx as an error
//! from the server.

use std::{
    env, fs, io,
    os::unix::fs::DirBuilderExt as _,
    path::{Path, PathBuf},
    process,
    sync::Arc,
    time::Duration,
};

use bytes::BytesMut;
use postgres_protocol::message::frontend;
use postrider_config::{ClientIdentity, Verification};
use rustls_pki_types::ServerName;
use tokio::{
    io::{AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader, Interest},
    net::{
        TcpStream, UnixListener, UnixStream,
        unix::{OwnedReadHalf, OwnedWriteHalf},
    },
    task::spawn_blocking,
    time::sleep,
};
use tokio_rustls::{TlsConnector, client::TlsStream};
use tokio_util::task::AbortOnDropHandle;

use super::tls;

const BUFFER_BYTES: usize = 64 << 10;

/// How often a connection that waits for the server checks whether sqlx has given up.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The delay after `accept` fails, for example because the process has too many open files.
const ACCEPT_DELAY: Duration = Duration::from_millis(100);

/// Whether abstract Unix sockets are available. They need no file system, which may be read-only.
const HAS_ABSTRACT_NAMES: bool = cfg!(target_os = "linux");

/// The server at the end of a tunnel.
pub(super) struct Destination {
    pub host: String,
    /// The IP address to connect to, instead of resolving the host name.
    pub address: Option<String>,
    pub port: u16,
    pub verification: Verification,
    pub identity: Option<ClientIdentity>,
}

/// A Unix socket that accepts connections to tunnel. Dropping it leaves open connections running.
pub(super) struct TlsTunnel {
    folder: PathBuf,
    _accepting: AbortOnDropHandle<()>,
}

impl TlsTunnel {
    pub(super) fn open(destination: Destination) -> io::Result<Self> {
        let name = format!("postrider-{:016x}", rand::random::<u64>());
        let folder = if HAS_ABSTRACT_NAMES { format!("\0{name}").into() } else { env::temp_dir().join(name) };
        if !HAS_ABSTRACT_NAMES {
            fs::DirBuilder::new().mode(0o700).create(&folder)?;
        }
        let listener = UnixListener::bind(folder.join(format!(".s.PGSQL.{}", destination.port)))?;
        Ok(Self { folder, _accepting: AbortOnDropHandle::new(tokio::spawn(accept(listener, Arc::new(destination)))) })
    }

    /// The folder that contains the socket. sqlx appends the socket's file name itself.
    pub(super) fn folder(&self) -> &Path {
        &self.folder
    }
}

impl Drop for TlsTunnel {
    fn drop(&mut self) {
        if !HAS_ABSTRACT_NAMES {
            drop(fs::remove_dir_all(&self.folder));
        }
    }
}

async fn accept(listener: UnixListener, destination: Arc<Destination>) {
    loop {
        match listener.accept().await {
            // Another process must not log in with our client certificate.
            Ok((client, _)) if is_own_process(&client) => drop(tokio::spawn(forward(client, destination.clone()))),
            Ok(_) => {}
            Err(_) => sleep(ACCEPT_DELAY).await,
        }
    }
}

fn is_own_process(client: &UnixStream) -> bool {
    client.peer_cred().is_ok_and(|peer| peer.pid() == Some(process::id().cast_signed()))
}

/// Forwards one connection until either side closes it. sqlx notices that itself, so the result is not used.
async fn forward(client: UnixStream, destination: Arc<Destination>) -> io::Result<()> {
    let (from_client, mut to_client) = client.into_split();
    let mut from_client = BufReader::with_capacity(BUFFER_BYTES, from_client);
    // sqlx reads an error only after it has written its first message.
    from_client.fill_buf().await?;
    let connected = tokio::select! {
        connected = Box::pin(connect(destination.clone())) => connected,
        () = closed_by_client(from_client.get_ref()) => return Ok(()),
    };
    let (from_server, to_server) = match connected {
        Ok(server) => tokio::io::split(server),
        Err(error) => return destination.report(&error, &mut to_client).await,
    };
    tokio::select! {
        // Poll the server first, because its last message says why it has closed the connection.
        biased;
        result = forward_responses(from_server, to_client, &destination) => result,
        result = forward_requests(from_client, to_server) => result,
    }
}

async fn connect(destination: Arc<Destination>) -> io::Result<TlsStream<TcpStream>> {
    let files = destination.clone();
    let config = spawn_blocking(move || tls::client_config(&files.verification, files.identity.as_ref())).await?;
    let connector = TlsConnector::from(Arc::new(config.map_err(io::Error::other)?));
    let Destination { host, address, port, .. } = &*destination;
    let name = ServerName::try_from(host.clone()).map_err(io::Error::other)?;
    let mut server = TcpStream::connect((address.as_deref().unwrap_or(host), *port)).await?;
    server.set_nodelay(true)?;
    let mut request = BytesMut::new();
    frontend::ssl_request(&mut request);
    server.write_all(&request).await?;
    match server.read_u8().await? {
        b'S' => connector.connect(name, server).await,
        _ => Err(io::Error::other("the server does not support TLS")),
    }
}

async fn forward_requests(mut client: BufReader<OwnedReadHalf>, mut server: impl AsyncWrite + Unpin) -> io::Result<()> {
    while !client.fill_buf().await?.is_empty() {
        let written = async {
            server.write_all(client.buffer()).await?;
            server.flush().await
        };
        tokio::select! {
            biased;
            written = written => written?,
            () = closed_by_client(client.get_ref()) => return Ok(()),
        }
        client.consume(client.buffer().len());
    }
    Ok(())
}

async fn forward_responses(
    server: impl AsyncRead + Unpin,
    mut client: OwnedWriteHalf,
    destination: &Destination,
) -> io::Result<()> {
    let mut server = BufReader::with_capacity(BUFFER_BYTES, server);
    // In TLS 1.3, a server refuses a client certificate after the handshake.
    if let Err(error) = server.fill_buf().await {
        return destination.report(&error, &mut client).await;
    }
    tokio::io::copy_buf(&mut server, &mut client).await.map(drop)
}

/// Completes when sqlx has closed the connection, even if some of its data is still unread.
async fn closed_by_client(client: &OwnedReadHalf) {
    loop {
        sleep(CHECK_INTERVAL).await;
        if client.ready(Interest::READABLE).await.map_or(true, |ready| ready.is_read_closed()) {
            return;
        }
    }
}

impl Destination {
    /// Writes an `ErrorResponse` with the SQLSTATE of a connection that cannot be established.
    async fn report(&self, error: &io::Error, client: &mut OwnedWriteHalf) -> io::Result<()> {
        let cause = tls::cause_of(error).map_or_else(|| error.to_string(), tls::explain);
        let fields = format!("SFATAL\0VFATAL\0C08001\0M{cause} (with {})\0\0", self.verification.asked_by);
        let length = u32::try_from(fields.len() + size_of::<u32>()).map_err(io::Error::other)?;
        client.write_all(&[&b"E"[..], &length.to_be_bytes(), fields.as_bytes()].concat()).await
    }
}
