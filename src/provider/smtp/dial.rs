//! Opens the connection to an SMTP server: directly, or by a tunnel through the provider's proxy.
//!
//! If one of a server's IP addresses is silent or fails, further connections begin with another. The adapters for HTTP
//! APIs do not do this.

use std::{
    io,
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use httparse::{EMPTY_HEADER, Response, Status};
use parking_lot::Mutex;
use postrider_config as config;
use postrider_net::outbound::{
    SettingsError,
    proxy::{Proxy, ProxyFailure},
    tls,
};
use rustls_pki_types::ServerName;
use tokio::{
    net::{TcpStream, lookup_host},
    time::{Instant, timeout_at},
};
use tokio_rustls::TlsConnector;

use super::{
    failure::{ConnectionLoss, LocalRefusal, SmtpFailure, Stage},
    stream::ClientStream,
    timeouts::StageTimeouts,
};

/// The longest response of a proxy, in bytes.
const MAX_RESPONSE_BYTES: usize = 8 * 1024;

/// Opens connections to one SMTP server.
pub(super) struct Dialer {
    /// The host name or IP address. An IPv6 address has no square brackets.
    host: String,
    port: u16,
    tunnel: Option<Tunnel>,
    command_timeout: Option<Duration>,
    /// The addresses that have failed, the latest one last.
    failed: Mutex<Vec<SocketAddr>>,
    has_several_addresses: AtomicBool,
}

/// A CONNECT tunnel through a proxy. We do not use the tunnel of the `hyper-util` crate, because it would drop an SMTP
/// greeting that arrives together with the proxy's response.
struct Tunnel {
    proxy: Proxy,
    /// Set if the proxy's URL is https.
    tls: Option<(TlsConnector, ServerName<'static>)>,
}

impl Dialer {
    pub(super) fn new(settings: &config::SmtpProvider, port: u16) -> Result<Self, SettingsError> {
        let tunnel = Proxy::new(&settings.proxy)?.map(|proxy| Tunnel::new(proxy, settings)).transpose()?;
        Ok(Self {
            host: without_brackets(&settings.host).to_owned(),
            port,
            tunnel,
            command_timeout: settings.command_timeout,
            failed: Mutex::default(),
            has_several_addresses: AtomicBool::new(false),
        })
    }

    pub(super) fn has_proxy(&self) -> bool {
        self.tunnel.is_some()
    }

    /// Opens the connection, and leaves the server's greeting unread.
    pub(super) async fn dial(&self, timeouts: &StageTimeouts) -> Result<ClientStream, SmtpFailure> {
        let Some(tunnel) = &self.tunnel else {
            return self
                .connect(&self.host, self.port, timeouts)
                .await
                .map_err(|loss| SmtpFailure::lost(Stage::Connect, loss));
        };
        let opened = timeout_at(timeouts.until(Stage::Connect), Box::pin(tunnel.open(self, timeouts))).await;
        let opened = opened.unwrap_or_else(|_| Err(proxy_unreachable(ConnectionLoss::Timeout)));
        opened.map_err(|failure| SmtpFailure::local(Stage::Connect, LocalRefusal::Proxy(failure)))
    }

    /// Has further connections begin with another address than this envelope or check has last connected to.
    pub(super) fn avoid_address_of(&self, timeouts: &StageTimeouts) {
        if let Some(address) = timeouts.address.lock().take() {
            self.avoid(address);
        }
    }

    /// Like [`Self::avoid_address_of`], but returns whether there is another address to try.
    pub(super) fn turn_to_another_address(&self, timeouts: &StageTimeouts) -> bool {
        let has_connected = timeouts.address.lock().is_some();
        self.avoid_address_of(timeouts);
        has_connected && self.has_several_addresses()
    }

    /// Whether the host had more than one address when it was last looked up.
    pub(super) fn has_several_addresses(&self) -> bool {
        self.has_several_addresses.load(Ordering::Relaxed)
    }

    fn avoid(&self, address: SocketAddr) {
        let mut failed = self.failed.lock();
        failed.retain(|other| *other != address);
        failed.push(address);
    }

    /// The host's addresses. Those that have failed come last.
    async fn resolve(&self, host: &str, port: u16) -> Result<Vec<SocketAddr>, ConnectionLoss> {
        let mut addresses: Vec<_> = lookup_host((host, port)).await.map_err(|_| ConnectionLoss::Resolve)?.collect();
        self.has_several_addresses.store(addresses.len() > 1, Ordering::Relaxed);
        let mut failed = self.failed.lock();
        failed.retain(|address| addresses.contains(address));
        addresses.retain(|address| !failed.contains(address));
        addresses.extend_from_slice(&failed);
        Ok(addresses)
    }

    /// Connects to the first of the host's addresses that responds. Each address gets an equal share of the remaining
    /// time, so that an address that drops packets does not use it all.
    async fn connect(&self, host: &str, port: u16, timeouts: &StageTimeouts) -> Result<ClientStream, ConnectionLoss> {
        let deadline = timeouts.until(Stage::Connect);
        let addresses = timeout_at(deadline, self.resolve(host, port)).await.map_err(|_| ConnectionLoss::Timeout)??;
        let mut last_error = ConnectionLoss::Resolve;
        for (index, &address) in addresses.iter().enumerate() {
            let untried = addresses.len() - index;
            let now = Instant::now();
            let share = deadline.saturating_duration_since(now) / u32::try_from(untried).unwrap_or(u32::MAX);
            let connecting = async { ClientStream::new(TcpStream::connect(address).await?, self.command_timeout) };
            match timeout_at(now + share, connecting).await {
                Err(_) => last_error = ConnectionLoss::Timeout,
                Ok(Err(error)) => last_error = ConnectionLoss::Connect(error.kind()),
                Ok(Ok(stream)) => {
                    *timeouts.address.lock() = Some(address);
                    return Ok(stream);
                }
            }
            self.avoid(address);
        }
        Err(last_error)
    }
}

impl Tunnel {
    fn new(proxy: Proxy, settings: &config::SmtpProvider) -> Result<Self, SettingsError> {
        if proxy.url.scheme() != "https" {
            return Ok(Self { proxy, tls: None });
        }
        let name = ServerName::try_from(without_brackets(proxy.url.host_str().unwrap_or_default()).to_owned());
        let name = name.map_err(|_| SettingsError::new("proxy.url", "has no host name or address"))?;
        let connector = TlsConnector::from(Arc::new(tls::client_config(settings.ca_file.as_ref(), None)?));
        Ok(Self { proxy, tls: Some((connector, name)) })
    }

    async fn open(&self, dialer: &Dialer, timeouts: &StageTimeouts) -> Result<ClientStream, ProxyFailure> {
        let url = &self.proxy.url;
        let proxy_host = without_brackets(url.host_str().unwrap_or_default());
        let port = url.port_or_known_default().unwrap_or_default();
        let mut stream = dialer.connect(proxy_host, port, timeouts).await.map_err(proxy_unreachable)?;
        if let Some((connector, name)) = &self.tls {
            stream = stream.secure(connector, name.clone()).await.map_err(failed_handshake)?;
        }
        stream.write(&self.request(&dialer.host, dialer.port)[..]).await.map_err(proxy_unreachable)?;
        match read_status(&mut stream).await? {
            200..300 => Ok(stream.into_tunnel()),
            407 => Err(ProxyFailure::CredentialsRefused),
            status => Err(ProxyFailure::Refused(Some(status))),
        }
    }

    fn request(&self, host: &str, port: u16) -> Vec<u8> {
        let target = if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") };
        let mut request = format!("CONNECT {target} HTTP/1.1\r\nHost: {target}\r\n").into_bytes();
        if let Some(authorization) = &self.proxy.authorization {
            request.extend([&b"Proxy-Authorization: "[..], authorization.as_bytes(), b"\r\n"].concat());
        }
        request.extend(b"\r\n");
        request
    }
}

/// Reads the proxy's response byte by byte, so that it does not consume the SMTP server's greeting, which may follow
/// directly.
async fn read_status(stream: &mut ClientStream) -> Result<u16, ProxyFailure> {
    let mut received = Vec::new();
    while received.len() < MAX_RESPONSE_BYTES {
        received.push(stream.read_byte().await.map_err(proxy_unreachable)?);
        if received.ends_with(b"\n") {
            let mut headers = [EMPTY_HEADER; 64];
            let mut response = Response::new(&mut headers);
            match (response.parse(&received), response.code) {
                (Ok(Status::Partial), _) => {}
                (Ok(Status::Complete(_)), Some(status)) => return Ok(status),
                _ => break,
            }
        }
    }
    Err(proxy_unreachable(ConnectionLoss::InvalidReply))
}

fn proxy_unreachable(loss: ConnectionLoss) -> ProxyFailure {
    let (_code, text) = loss.describe(Stage::Connect);
    ProxyFailure::Unreachable(text)
}

fn failed_handshake(error: io::Error) -> ProxyFailure {
    match error.get_ref().and_then(|inner| inner.downcast_ref()) {
        Some(rustls::Error::InvalidCertificate(_)) => ProxyFailure::Untrusted(error.to_string()),
        _ => ProxyFailure::Unreachable(error.to_string()),
    }
}

pub(super) fn without_brackets(host: &str) -> &str {
    host.trim_start_matches('[').trim_end_matches(']')
}
