//! Connects to an OpenTelemetry collector, by gRPC or by HTTP, with the certificates that the `OTEL_` environment
//! variables name (<https://opentelemetry.io/docs/specs/otel/protocol/exporter/>).
//!
//! The exporters read the variables for headers and compression themselves. Create an exporter inside the tokio runtime
//! that should run its connection.

use std::{env, error::Error, fmt::Display, path::Path, sync::Arc, time::Duration};

use opentelemetry_http::{Bytes, HttpClient, HttpError, Request, Response};
use opentelemetry_otlp::{
    MetricExporter, OTEL_EXPORTER_OTLP_TIMEOUT_DEFAULT, Protocol::HttpBinary, SpanExporter, WithExportConfig,
    WithHttpConfig, WithTonicConfig,
};
use postrider_config::{self as config, Pem, ServerVerifier};
use rustls::{
    ClientConfig,
    sign::{CertifiedKey, SingleCertAndKey},
};
use tokio::runtime::Handle;
use tonic::transport::{ClientTlsConfig, Endpoint, Identity};

use super::export_settings::{OtlpProtocol, Signal};

/// The gRPC endpoint if no variable names one.
const DEFAULT_ENDPOINT: &str = "http://localhost:4317";

/// After this much silence, an export by gRPC causes a ping. If that gets no answer for as long, the connection is
/// replaced. An idle connection gets no pings, since gRPC servers close it for that by default.
const KEEPALIVE: Duration = Duration::from_secs(10);

impl Signal {
    /// Returns the variable and the URL of the gRPC endpoint. An endpoint without a scheme uses TLS unless the option
    /// `INSECURE` is true.
    fn grpc_endpoint(self) -> (String, String) {
        let endpoint = self.option("ENDPOINT", |name| env::var(name).ok().filter(|url| !url.is_empty()));
        let (variable, url) = endpoint.unwrap_or_else(|| (String::new(), DEFAULT_ENDPOINT.to_owned()));
        if url.contains("://") {
            return (variable, url);
        }
        let insecure = self.option("INSECURE", |name| env::var(name).ok());
        let scheme =
            if insecure.is_some_and(|(_, value)| value.eq_ignore_ascii_case("true")) { "http" } else { "https" };
        (variable, format!("{scheme}://{url}"))
    }

    fn timeout(self) -> Duration {
        let timeout_ms = self.option("TIMEOUT", |name| env::var(name).ok()?.parse().ok().filter(|ms: &u64| *ms > 0));
        timeout_ms.map_or(OTEL_EXPORTER_OTLP_TIMEOUT_DEFAULT, |(_, ms)| Duration::from_millis(ms))
    }

    /// Reads the file that an option names. An error names the variable.
    fn read_file<T, E: Display>(self, option: &str, read: impl Fn(&Path) -> Result<T, E>) -> Result<Option<T>, String> {
        let Some((name, file)) = self.option(option, |name| env::var_os(name).filter(|file| !file.is_empty())) else {
            return Ok(None);
        };
        read(file.as_ref()).map(Some).map_err(|error| format!("{name}: {error}"))
    }
}

/// Creates the exporter of spans; opens no connection.
pub(super) fn span_exporter(protocol: OtlpProtocol, warnings: &mut Vec<String>) -> Result<SpanExporter, String> {
    let tls = Tls::read(Signal::TRACES, warnings)?;
    let builder = SpanExporter::builder();
    let exporter = match protocol {
        OtlpProtocol::Grpc => tls.configure_grpc(Signal::TRACES, builder.with_tonic())?.build(),
        OtlpProtocol::HttpProtobuf => {
            builder.with_http().with_protocol(HttpBinary).with_http_client(Http::new(Signal::TRACES, tls)?).build()
        }
    };
    exporter.map_err(|error| error.to_string())
}

/// Creates the exporter of metrics; opens no connection.
pub(super) fn metric_exporter(protocol: OtlpProtocol, warnings: &mut Vec<String>) -> Result<MetricExporter, String> {
    let tls = Tls::read(Signal::METRICS, warnings)?;
    let builder = MetricExporter::builder();
    let exporter = match protocol {
        OtlpProtocol::Grpc => tls.configure_grpc(Signal::METRICS, builder.with_tonic())?.build(),
        OtlpProtocol::HttpProtobuf => {
            builder.with_http().with_protocol(HttpBinary).with_http_client(Http::new(Signal::METRICS, tls)?).build()
        }
    };
    exporter.map_err(|error| error.to_string())
}

/// The certificates for a collector with https.
struct Tls {
    /// Trusts the same CAs as for providers, plus the certificates that OpenTelemetry's `CERTIFICATE` option names.
    verifier: ServerVerifier,
    client: Option<ClientCertificate>,
}

/// Our certificate and its key, in the form that each protocol's client needs.
struct ClientCertificate {
    for_grpc: Identity,
    for_http: CertifiedKey,
}

impl Tls {
    /// Reads the certificates for a signal. An unusable client certificate causes only a warning, since the collector
    /// may not ask for a certificate.
    fn read(signal: Signal, warnings: &mut Vec<String>) -> Result<Self, String> {
        let verifier = match signal.read_file("CERTIFICATE", |file| server_verifier(Some(file)))? {
            Some(verifier) => verifier,
            None => server_verifier(None).map_err(|error| error.to_string())?,
        };
        let client = ClientCertificate::read(signal).unwrap_or_else(|error| {
            warnings.push(format!("{} are exported without a client certificate: {error}", signal.items));
            None
        });
        Ok(Self { verifier, client })
    }

    /// Builds the channel of a gRPC exporter, since the exporter itself has no custom verifier and no keepalive.
    fn configure_grpc<B: WithTonicConfig>(self, signal: Signal, builder: B) -> Result<B, String> {
        let (variable, url) = signal.grpc_endpoint();
        let has_tls = url.to_ascii_lowercase().starts_with("https://");
        let config = match self.client {
            Some(client) => ClientTlsConfig::new().identity(client.for_grpc),
            None => ClientTlsConfig::new(),
        };
        let mut endpoint = Endpoint::from_shared(url);
        if has_tls {
            endpoint = endpoint.and_then(|endpoint| endpoint.tls_config_with_verifier(config, Arc::new(self.verifier)));
        }
        let endpoint = endpoint
            .map_err(|error| format!("{variable}: invalid endpoint: {}", root_cause(&error)))?
            .timeout(signal.timeout())
            .connect_timeout(signal.timeout())
            .http2_keep_alive_interval(KEEPALIVE)
            .keep_alive_timeout(KEEPALIVE);
        Ok(builder.with_channel(endpoint.connect_lazy()))
    }

    fn for_http(self) -> ClientConfig {
        let config = self.verifier.into_client();
        match self.client {
            Some(client) => config.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(client.for_http))),
            None => config.with_no_client_auth(),
        }
    }
}

/// Trusts the same CAs as for providers, and the certificates in `file`.
fn server_verifier(file: Option<&Path>) -> Result<ServerVerifier, config::CertificateError> {
    ServerVerifier::with_file(config::trusted_roots(), file.map(Pem::from).as_ref())
}

impl ClientCertificate {
    fn read(signal: Signal) -> Result<Option<Self>, String> {
        let certificate = signal.read_file("CLIENT_CERTIFICATE", |file| {
            config::read_certificates(&file.into()).and_then(|chain| Ok((chain, config::read_pem(file)?)))
        })?;
        let key = signal.read_file("CLIENT_KEY", |file| {
            config::read_private_key(&file.into()).and_then(|key| Ok((key, config::read_pem(file)?)))
        })?;
        let ((chain, chain_pem), (key, key_pem)) = match (certificate, key) {
            (Some(certificate), Some(key)) => (certificate, key),
            (None, None) => return Ok(None),
            (Some(_), None) => return Err("OTEL_EXPORTER_OTLP_CLIENT_KEY is not set".to_owned()),
            (None, Some(_)) => return Err("OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE is not set".to_owned()),
        };
        let for_http = CertifiedKey::from_der(chain, key, &postrider_config::crypto_provider())
            .map_err(|_| format!("OTEL_EXPORTER_OTLP_CLIENT_KEY: {}", config::CertificateError::KeyMismatch))?;
        Ok(Some(Self { for_grpc: Identity::from_pem(chain_pem, key_pem), for_http }))
    }
}

/// An HTTP client that can be called from the SDK's threads, which have no runtime.
#[derive(Debug)]
struct Http {
    client: reqwest::Client,
    runtime: Handle,
}

impl Http {
    fn new(signal: Signal, tls: Tls) -> Result<Self, String> {
        let client = reqwest::Client::builder()
            .tls_backend_preconfigured(tls.for_http())
            .no_proxy()
            // Follow no redirects: the headers may contain a key that is meant for this host only.
            .redirect(reqwest::redirect::Policy::none())
            .timeout(signal.timeout());
        Ok(Self { client: client.build().map_err(|error| error.to_string())?, runtime: Handle::current() })
    }
}

#[tonic::async_trait]
impl HttpClient for Http {
    async fn send_bytes(&self, request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        let client = self.client.clone();
        let response = self.runtime.spawn(async move { client.send_bytes(request).await }).await?;
        if let Err(error) = &response {
            // The exporter reports only "network error", so log the cause here. Log lines with OpenTelemetry's targets
            // are rate-limited (see `log.rs`), so this line uses such a target.
            tracing::warn!(target: "opentelemetry_http", error = %root_cause(&**error), "the collector does not answer");
        }
        response
    }
}

/// Returns the innermost error. The outer errors are left out because they contain the URL.
fn root_cause<'a>(error: &'a (dyn Error + 'static)) -> &'a dyn Error {
    error.source().map_or(error, root_cause)
}
