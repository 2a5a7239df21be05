//! Opens the connections of the HTTP client: TCP, the proxy's tunnel and TLS. The connector of reqwest does not give
//! access to its socket, which alone shows whether an upload advances.

use std::{
    io,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};

use futures_util::future::BoxFuture;
use http::{HeaderMap, HeaderValue, Uri, header::USER_AGENT, uri::Scheme};
use hyper_util::{
    client::legacy::connect::{Connected, Connection, HttpConnector, dns::GaiResolver, proxy::Tunnel},
    rt::TokioIo,
};
use postrider_config::{self as config, ApiProvider, Pem};
use rustls_pki_types::ServerName;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tower::{BoxError, Service, ServiceExt, service_fn, util::MapErr};

use super::{
    SettingsError, Socket, Stream,
    proxy::Proxy,
    tls::{self, with_http1},
};

pub(super) static PRODUCT: HeaderValue = HeaderValue::from_static(concat!("postrider/", env!("CARGO_PKG_VERSION")));

#[derive(Clone, Copy)]
pub struct ClientOptions<'a> {
    pub connect_timeout: Duration,
    /// The longest wait for the complete response, not counting an upload that advances.
    pub timeout: Duration,
    /// Certificates that are trusted in addition to the public ones.
    pub ca_file: Option<&'a Pem>,
    /// Our client certificate and its private key.
    pub identity: Option<(&'a Pem, &'a Pem)>,
    pub proxy: Option<&'a config::Proxy>,
}

impl<'a> From<&'a ApiProvider> for ClientOptions<'a> {
    fn from(settings: &'a ApiProvider) -> Self {
        let ApiProvider { connect_timeout, timeout, ca_file, proxy, .. } = settings;
        Self {
            connect_timeout: *connect_timeout,
            timeout: *timeout,
            ca_file: ca_file.as_ref(),
            identity: None,
            proxy: Some(proxy),
        }
    }
}

#[derive(Clone)]
pub(super) struct Connector {
    tcp: HttpConnector<Resolver>,
    tls: TlsConnector,
    /// The address of the proxy, and the headers for it. Only https:// URLs use it.
    proxy: Option<(Uri, HeaderMap)>,
    connect_timeout: Duration,
    timeout: Duration,
}

type Resolver = MapErr<GaiResolver, fn(io::Error) -> NameNotFound>;

#[derive(Debug, thiserror::Error)]
#[error("host name not found")]
pub(super) struct NameNotFound(#[source] io::Error);

impl Connector {
    pub(super) fn new(options: &ClientOptions<'_>) -> Result<Self, SettingsError> {
        let resolver: Resolver = MapErr::new(GaiResolver::new(), NameNotFound);
        let mut tcp = HttpConnector::new_with_resolver(resolver);
        tcp.enforce_http(false);
        // The addresses of a host share this time.
        tcp.set_connect_timeout(Some(options.connect_timeout));
        let tls = TlsConnector::from(Arc::new(with_http1(tls::client_config(options.ca_file, options.identity)?)));
        let proxy = options.proxy.map(Proxy::new).transpose()?.flatten();
        let proxy = proxy.map(Proxy::for_tunnel).transpose()?;
        Ok(Self { tcp, tls, proxy, connect_timeout: options.connect_timeout, timeout: options.timeout })
    }

    pub(super) fn has_proxy(&self) -> bool {
        self.proxy.is_some()
    }

    async fn connect(mut self, target: Uri) -> Result<TokioIo<Box<dyn Stream>>, BoxError> {
        let Some((proxy, mut headers)) = self.proxy.take().filter(|_| is_https(&target)) else {
            return self.connect_directly(target).await;
        };
        headers.insert(USER_AGENT, PRODUCT.clone());
        let connector = self.clone();
        let to_proxy = service_fn(move |proxy| connector.clone().connect_directly(proxy));
        let opening = Tunnel::new(proxy, to_proxy).with_headers(headers).call(target.clone());
        let tunnel = opening.await?;
        self.secure(tunnel.into_inner(), &target).await
    }

    async fn connect_directly(self, target: Uri) -> Result<TokioIo<Box<dyn Stream>>, BoxError> {
        let tcp = self.tcp.clone().oneshot(target.clone()).await?;
        let socket: Box<dyn Stream> = Box::new(Socket::new(tcp.into_inner(), Some(self.timeout))?);
        if is_https(&target) { self.secure(socket, &target).await } else { Ok(TokioIo::new(socket)) }
    }

    async fn secure(&self, stream: Box<dyn Stream>, target: &Uri) -> Result<TokioIo<Box<dyn Stream>>, BoxError> {
        let host = target.host().unwrap_or_default().trim_matches(['[', ']']);
        let secured: Box<dyn Stream> =
            Box::new(self.tls.connect(ServerName::try_from(host.to_owned())?, stream).await?);
        Ok(TokioIo::new(secured))
    }
}

impl Service<Uri> for Connector {
    type Response = TokioIo<Box<dyn Stream>>;
    type Error = BoxError;
    type Future = BoxFuture<'static, Result<Self::Response, BoxError>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), BoxError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, target: Uri) -> Self::Future {
        let connecting = timeout(self.connect_timeout, self.clone().connect(target));
        Box::pin(async { connecting.await.map_err(|_| io::Error::from(io::ErrorKind::TimedOut))? })
    }
}

impl Connection for Box<dyn Stream> {
    fn connected(&self) -> Connected {
        Connected::new().extra(self.current_call().clone())
    }
}

fn is_https(uri: &Uri) -> bool {
    uri.scheme() == Some(&Scheme::HTTPS)
}
