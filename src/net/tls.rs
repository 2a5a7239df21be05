//! TLS of the API and of SMTP: the server certificate, and the CA certificates for clients.
//!
//! The files are read again when they change. If the changed files are invalid, the error is logged and the previous
//! certificates stay in use.

use std::{io, sync::Arc};

use postrider_config::{CertificateError, ServerTls, read_ca_certificates, read_identity};
use postrider_monitoring::problem::{Problem, ProblemSource};
use postrider_primitives::{
    file_watch::{CHECK_INTERVAL, ChangeDetector},
    sha256,
};
use rustls::{
    AlertDescription as Alert, InvalidMessage, ServerConfig,
    server::{Acceptor, NoServerSessionStorage, WebPkiClientVerifier},
    sign::SingleCertAndKey,
};
use rustls_pki_types::CertificateDer;
use time::OffsetDateTime;
use tokio::{
    io::{AsyncRead, AsyncWrite},
    sync::watch,
    task::spawn_blocking,
    time::sleep,
};
use tokio_rustls::{LazyConfigAcceptor, server::TlsStream};
use webpki::EndEntityCert;

use super::certificate_expiry::Expiry;

#[derive(Debug, thiserror::Error)]
#[error("the connection ended within the handshake")]
struct HungUp;

pub struct Tls {
    settings: ServerTls,
    protocols: Protocols,
    /// The hash of the files when they were first read.
    initial_hash: FilesHash,
    current: watch::Sender<Loaded>,
}

/// The TLS configuration built from the certificate files, and the earliest expiry of its certificates.
struct Loaded {
    config: Arc<ServerConfig>,
    expiry: Option<Expiry>,
}

/// The protocols that are offered by ALPN, the preferred one first.
pub(crate) type Protocols = &'static [&'static str];

/// A hash of the certificate, key and CA files; `None` if any of them cannot be read.
type FilesHash = Option<[u8; 32]>;

impl Tls {
    /// Returns `None` if the settings name no certificate.
    pub fn new(settings: &ServerTls, protocols: Protocols) -> Result<Option<Self>, CertificateError> {
        // Hashed before they are read, so that a change in between is detected later.
        let initial_hash = hash_files(settings);
        let Some(current) = configure(settings, protocols)? else { return Ok(None) };
        Ok(Some(Self { settings: settings.clone(), protocols, initial_hash, current: watch::Sender::new(current) }))
    }

    /// Does the TLS handshake. Also returns the names in the client's certificate, or `None` if it has presented none.
    pub async fn accept<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        stream: S,
    ) -> io::Result<(TlsStream<S>, Option<Vec<String>>)> {
        let current = self.current.borrow().config.clone();
        // A probe that only connects ends before its hello, so the errors of the two steps differ in meaning.
        let hello = LazyConfigAcceptor::new(Acceptor::default(), stream).await?;
        let stream = hello.into_stream(current).await.map_err(|error| match error.kind() {
            io::ErrorKind::InvalidData => error,
            kind => io::Error::new(kind, HungUp),
        })?;
        let certificate = stream.get_ref().1.peer_certificates().and_then(|chain| chain.first());
        let names = certificate.map(certificate_names);
        Ok((stream, names))
    }

    /// Reloads the files for new connections whenever they change. Never returns, not even for a port without TLS.
    pub async fn reload_on_change(tls: Option<&Self>) {
        let Some(tls) = tls else { return std::future::pending().await };
        let mut detector = ChangeDetector::new(Some(tls.initial_hash));
        loop {
            sleep(CHECK_INTERVAL).await;
            let settings = tls.settings.clone();
            let Ok(hash) = spawn_blocking(move || hash_files(&settings)).await else { continue };
            // `observe` reports a change only once the same hash was seen twice in a row, so that a half-written file
            // is not loaded.
            if detector.observe(hash) {
                tls.reload();
                detector.mark_handled(hash);
            }
        }
    }

    fn reload(&self) {
        match configure(&self.settings, self.protocols) {
            Ok(Some(new)) => {
                self.current.send_replace(new);
                tracing::info!("the changed certificates were loaded; new connections use them");
            }
            Ok(None) => {}
            Err(error) => {
                tracing::error!(
                    %error,
                    "the changed certificates are invalid; the previous ones stay in use"
                );
            }
        }
    }
}

/// Whether these bytes begin a record of a TLS handshake: its type, and the major version (RFC 8446, section 5.1).
pub fn begins_with_tls(bytes: &[u8]) -> bool {
    bytes.starts_with(&[22, 3])
}

/// Whether [`Tls::accept`] has failed because the client's bytes are not TLS.
pub fn is_plain_text_error(error: &io::Error) -> bool {
    let cause = error.get_ref().and_then(|cause| cause.downcast_ref::<rustls::Error>());
    matches!(cause, Some(rustls::Error::InvalidMessage(InvalidMessage::InvalidContentType)))
}

/// Why [`Tls::accept`] has failed, if the client has begun a handshake.
pub fn handshake_fault(error: &io::Error) -> Option<&'static str> {
    use rustls::{CertificateError as Refusal, Error};
    if error.get_ref()?.is::<HungUp>() {
        return Some("it hung up, perhaps because it does not trust our certificate");
    }
    Some(match error.get_ref()?.downcast_ref()? {
        Error::InvalidMessage(InvalidMessage::InvalidContentType) => return None,
        Error::InvalidCertificate(Refusal::InvalidPurpose | Refusal::InvalidPurposeContext { .. }) => {
            "its certificate lacks clientAuth"
        }
        Error::InvalidCertificate(_) | Error::NoCertificatesPresented => "its certificate is missing or invalid",
        Error::PeerIncompatible(_) | Error::AlertReceived(Alert::ProtocolVersion) => {
            "no cipher or TLS version in common"
        }
        Error::AlertReceived(
            Alert::BadCertificate
            | Alert::CertificateExpired
            | Alert::CertificateRevoked
            | Alert::CertificateUnknown
            | Alert::DecryptError
            | Alert::UnknownCA
            | Alert::UnsupportedCertificate,
        ) => "it does not trust our certificate",
        _ => "another error of TLS",
    })
}

/// Reports the expiry of the certificates in use. If a renewed certificate cannot be loaded, the previous one stays in
/// use, so its expiry is still reported.
impl ProblemSource for Tls {
    fn problems(&self, now: OffsetDateTime) -> Vec<Problem> {
        self.current.borrow().expiry.and_then(|expiry| expiry.problem(now)).into_iter().collect()
    }
}

/// The DNS names and URIs in a client's certificate; none if it cannot be parsed.
fn certificate_names(certificate: &CertificateDer<'_>) -> Vec<String> {
    let Ok(certificate) = EndEntityCert::try_from(certificate) else { return Vec::new() };
    certificate.valid_dns_names().chain(certificate.valid_uri_names()).map(str::to_owned).collect()
}

fn hash_files(settings: &ServerTls) -> FilesHash {
    let ServerTls { certificate_file, key_file, client_ca_file, .. } = settings;
    let mut hasher = sha256::Hasher::default();
    for file in [certificate_file, key_file, client_ca_file].into_iter().flatten() {
        hasher.update(sha256::hash(file.bytes().ok()?));
    }
    Some(hasher.finish())
}

fn configure(settings: &ServerTls, protocols: Protocols) -> Result<Option<Loaded>, CertificateError> {
    let Some((certificate, key)) = settings.identity() else { return Ok(None) };
    let provider = Arc::new(postrider_config::crypto_provider());
    let builder = ServerConfig::builder_with_provider(provider.clone())
        .with_safe_default_protocol_versions()
        .expect("ring has the cipher suites of TLS 1.2 and 1.3");
    let builder = match &settings.client_ca_file {
        None => builder.with_no_client_auth(),
        Some(file) => {
            let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(read_ca_certificates(file)?), provider);
            let verifier =
                if settings.require_client_certificate { verifier } else { verifier.allow_unauthenticated() };
            builder.with_client_cert_verifier(verifier.build().map_err(|_| CertificateError::NoCertificate)?)
        }
    };
    let identity = read_identity(certificate, key)?;
    let expiry = Expiry::earliest_in(&identity.cert);
    let mut config = builder.with_cert_resolver(Arc::new(SingleCertAndKey::from(identity)));
    config.alpn_protocols = protocols.iter().map(|name| name.as_bytes().to_vec()).collect();
    // A resumed session presents no certificate, so a client whose certificate has expired in the meantime would be
    // accepted. Resumption is therefore disabled; it would save little, because connections are few and long-lived.
    config.session_storage = Arc::new(NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
    Ok(Some(Loaded { config: Arc::new(config), expiry }))
}
