//! Opens a Postgres connection in replication mode: connects, negotiates TLS and logs in. It uses the options, the
//! sockets and the TLS of sqlx, so a URL means the same here as for every other connection.

use std::{io, time::Duration};

use bytes::{Buf as _, Bytes, BytesMut};
use futures_util::FutureExt as _;
use percent_encoding::percent_decode_str;
use postgres_protocol::{
    authentication::{
        md5_hash,
        sasl::{ChannelBinding, SCRAM_SHA_256, ScramSha256},
    },
    message::frontend,
};
use sqlx::{
    ConnectOptions as _,
    postgres::{PgConnectOptions, PgSslMode},
};
use sqlx_core::net::{
    self, Socket, SocketHost, SocketIntoBox,
    tls::{self, CertificateInput, TlsConfig},
};
use url::Url;

use super::{
    APPLICATION_NAME,
    messages::{Frame, Frames},
};

const READ_BUFFER_BYTES: usize = 64 << 10;

/// The tags of frames from the server.
const AUTHENTICATION: u8 = b'R';
const READY_FOR_QUERY: u8 = b'Z';

/// The codes of authentication requests.
const AUTHENTICATED: i32 = 0;
const CLEARTEXT: i32 = 3;
const MD5: i32 = 5;
const SASL: i32 = 10;

/// A logged-in connection in replication mode. It has no timeouts of its own: callers must set them.
pub(super) struct ReplicationConnection {
    socket: Box<dyn Socket>,
    read_buffer: Vec<u8>,
    frames: Frames,
}

impl ReplicationConnection {
    /// Connects and logs in. The server closes the connection if it receives nothing for `timeout`.
    pub(crate) async fn open(options: &PgConnectOptions, timeout: Duration) -> sqlx::Result<Self> {
        // sqlx exposes the password and the certificates only through a URL. It does not escape the user and the host
        // in that URL, so they could make it invalid. Replace them with placeholders; the real ones are read from
        // `options`.
        let url = options.clone().username("user").host("host").to_url_lossy();
        let socket = negotiate_tls(connect(options, &url).await?, options, &url).await?;
        let mut connection = Self { socket, read_buffer: vec![0; READ_BUFFER_BYTES], frames: Frames::default() };
        let user = options.get_username();
        let timeout_ms = timeout.as_millis().to_string();
        let parameters = [
            ("user", user),
            ("database", options.get_database().unwrap_or(user)),
            ("options", options.get_options().unwrap_or_default()),
            ("replication", "database"),
            ("application_name", APPLICATION_NAME),
            ("wal_sender_timeout", &timeout_ms),
        ];
        connection.send(|out| frontend::startup_message(parameters, out)).await?;
        let password: Vec<u8> = percent_decode_str(url.password().unwrap_or_default()).collect();
        connection.log_in(user, &password).await?;
        connection.wait_until_ready().await?;
        Ok(connection)
    }

    pub(crate) async fn send(&mut self, encode: impl FnOnce(&mut BytesMut) -> io::Result<()>) -> sqlx::Result<()> {
        let mut out = BytesMut::new();
        encode(&mut out)?;
        Ok(write_all(&mut self.socket, &out).await?)
    }

    /// Waits for the next frame. This is cancel safe.
    pub(crate) async fn receive(&mut self) -> sqlx::Result<Frame> {
        loop {
            if let Some(frame) = self.frames.take()? {
                return Ok(frame);
            }
            match self.socket.read(&mut self.read_buffer.as_mut_slice()).await? {
                0 => return Err(io::Error::other("the server has closed the replication connection").into()),
                count => self.frames.add(&self.read_buffer[..count]),
            }
        }
    }

    /// Skips the frames that follow the login, until the server is ready for a command.
    async fn wait_until_ready(&mut self) -> sqlx::Result<()> {
        loop {
            let frame = self.receive().await?.into_result()?;
            if frame.tag == READY_FOR_QUERY {
                return Ok(());
            }
        }
    }

    async fn log_in(&mut self, user: &str, password: &[u8]) -> sqlx::Result<()> {
        loop {
            match self.authentication_request().await? {
                (AUTHENTICATED, _) => return Ok(()),
                (CLEARTEXT, _) => self.send(|out| frontend::password_message(password, out)).await?,
                (MD5, salt) => {
                    let hash = md5_hash(user.as_bytes(), password, salt[..].try_into().map_err(sqlx::Error::protocol)?);
                    self.send(|out| frontend::password_message(hash.as_bytes(), out)).await?;
                }
                (SASL, _) => self.scram(password).await?,
                (code, _) => return Err(sqlx::Error::protocol(format!("unsupported authentication method {code}"))),
            }
        }
    }

    /// `postgres-protocol` refuses a password that was stored with `scram_iterations` above 100,000.
    async fn scram(&mut self, password: &[u8]) -> sqlx::Result<()> {
        let mut scram = ScramSha256::new(password, ChannelBinding::unsupported());
        self.send(|out| frontend::sasl_initial_response(SCRAM_SHA_256, scram.message(), out)).await?;
        scram.update(&self.authentication_request().await?.1)?;
        self.send(|out| frontend::sasl_response(scram.message(), out)).await?;
        Ok(scram.finish(&self.authentication_request().await?.1)?)
    }

    /// Returns the code and the data of the server's next authentication request.
    async fn authentication_request(&mut self) -> sqlx::Result<(i32, Bytes)> {
        loop {
            if let Frame { tag: AUTHENTICATION, mut body } = self.receive().await?.into_result()? {
                return Ok((body.try_get_i32().map_err(sqlx::Error::protocol)?, body));
            }
        }
    }
}

async fn connect(options: &PgConnectOptions, url: &Url) -> sqlx::Result<Box<dyn Socket>> {
    let host = options.get_host();
    let port = options.get_port();
    let socket_folder = match options.get_socket() {
        Some(folder) => Some(folder.clone()),
        None if host.starts_with('/') => Some(host.into()),
        None => None,
    };
    if let Some(folder) = socket_folder {
        return net::connect_uds(folder.join(format!(".s.PGSQL.{port}")), SocketIntoBox).await;
    }
    let address = url.query_pairs().find(|(name, _)| name == "hostaddr").map_or(host.into(), |(_, address)| address);
    net::connect_tcp(SocketHost::Str(&address), port, SocketIntoBox).await
}

async fn negotiate_tls(
    mut socket: Box<dyn Socket>,
    options: &PgConnectOptions,
    url: &Url,
) -> sqlx::Result<Box<dyn Socket>> {
    let mode = options.get_ssl_mode();
    if matches!(mode, PgSslMode::Disable | PgSslMode::Allow) {
        return Ok(socket);
    }
    let mut request = BytesMut::new();
    let mut answer = [0];
    frontend::ssl_request(&mut request);
    write_all(&mut socket, &request).await?;
    socket.read(&mut answer.as_mut_slice()).await?;
    // The server answers "S" if it supports TLS, and "N" if it does not.
    match (&answer, mode) {
        (b"S", _) => {}
        (b"N", PgSslMode::Prefer) => return Ok(socket),
        _ => return Err(sqlx::Error::Tls("the server does not support TLS".into())),
    }
    // In the URL that sqlx builds, the path of a certificate file has the prefix "file: ".
    let [root, certificate, key] = ["sslrootcert", "sslcert", "sslkey"].map(|parameter| {
        let (_, value) = url.query_pairs().find(|(name, _)| name == parameter)?;
        Some(CertificateInput::from(value.trim_prefix("file: ").to_owned()))
    });
    let config = TlsConfig {
        accept_invalid_certs: !matches!(mode, PgSslMode::VerifyCa | PgSslMode::VerifyFull),
        accept_invalid_hostnames: !matches!(mode, PgSslMode::VerifyFull),
        root_cert_path: root.as_ref(),
        client_cert_path: certificate.as_ref(),
        client_key_path: key.as_ref(),
    };
    let connector = tls::connector(config).await?;
    // Without the box the compiler cannot prove that the future is `Send`.
    tls::handshake(socket, options.get_host(), &connector, SocketIntoBox).boxed().await
}

async fn write_all(socket: &mut Box<dyn Socket>, mut bytes: &[u8]) -> io::Result<()> {
    while !bytes.is_empty() {
        match socket.write(bytes).await? {
            0 => return Err(io::ErrorKind::WriteZero.into()),
            count => bytes.advance(count),
        }
    }
    socket.flush().await
}
