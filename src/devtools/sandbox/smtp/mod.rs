//! The SMTP test provider: a strict server (RFC 5321) that stores what it receives, relays nothing, and supports fault
//! injection.

mod fault;
mod session;

use std::{error::Error, sync::Arc};

use bytes::Bytes;
use mail_parser::MessageParser;
use postrider_primitives::boxed;
use rustls::ServerConfig;
use rustls_pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject};
use tokio_rustls::TlsAcceptor;

pub use self::fault::{Fault, Reply, Stage};
use super::{
    Inbox, SandboxError, TestServer,
    inbox::{Mail, MailContent},
    listener::AcceptLoop,
    test_server::ServerState,
};

/// The options of an SMTP provider.
#[derive(Clone)]
pub struct SmtpOptions {
    /// The provider name that the inbox shows for its emails. It is also the host name in the greeting.
    pub name: String,
    /// Where received emails are kept. Several providers can share an inbox.
    pub inbox: Inbox,
    /// The server's certificate. Without one, the server offers no TLS.
    pub tls: Option<SmtpTls>,
    /// The credentials that clients must use; without them anybody may send. With a certificate they are accepted only
    /// over TLS.
    pub credentials: Option<SmtpCredentials>,
    /// The largest email, in bytes.
    pub max_bytes: usize,
    /// The maximum number of recipients per email. Further ones get 452.
    pub max_recipients: usize,
}

impl Default for SmtpOptions {
    fn default() -> Self {
        Self {
            name: "smtp".to_owned(),
            inbox: Inbox::default(),
            tls: None,
            credentials: None,
            max_bytes: 64 * 1024 * 1024,
            max_recipients: 1_000,
        }
    }
}

/// A certificate with its key.
#[derive(Clone)]
pub struct SmtpTls {
    /// The certificate chain, beginning with the server's own certificate.
    pub certificate_pem: String,
    pub key_pem: String,
    /// Whether TLS begins with the first byte (RFC 8314); otherwise the client asks for it with STARTTLS.
    pub implicit: bool,
}

/// A user name and its password.
#[derive(Clone)]
pub struct SmtpCredentials {
    pub username: String,
    pub password: String,
}

/// A running SMTP provider.
pub type SmtpServer = TestServer<Fault>;

impl SmtpServer {
    /// Starts the provider on a free port of 127.0.0.1. It accepts connections when this returns.
    #[boxed]
    pub async fn start(options: SmtpOptions) -> Result<Self, SandboxError> {
        let scheme = if options.is_implicit_tls() { "smtps" } else { "smtp" };
        let server = ServerState::open(&options.name, options.inbox.clone(), scheme, "")?;
        let tls = options.tls.as_ref().map(acceptor).transpose();
        let tls = tls.map_err(|error| SandboxError::Certificate(error.to_string()))?;
        let shared = Arc::new(Shared { server: server.clone(), options, tls });
        let accepting =
            AcceptLoop::start(&server.listener, move |stream, _| session::serve(shared.clone(), Box::new(stream)));
        Ok(Self::new(server, accepting))
    }
}

/// The header that carries Postrider's message ID in a MIME email.
const POSTRIDER_ID_HEADER: &str = "X-Postrider-Id";

/// The state that all sessions of one server share.
struct Shared {
    server: Arc<ServerState<Fault>>,
    options: SmtpOptions,
    tls: Option<TlsAcceptor>,
}

#[derive(Debug, Default)]
struct Envelope {
    sender: String,
    recipients: Vec<String>,
    /// Whether addresses and headers may contain non-ASCII characters (RFC 6531).
    smtputf8: bool,
}

impl SmtpOptions {
    fn is_implicit_tls(&self) -> bool {
        self.tls.as_ref().is_some_and(|tls| tls.implicit)
    }
}

impl Shared {
    /// Stores an email, and returns the provider's ID for it.
    fn store_email(&self, envelope: Envelope, data: Bytes) -> String {
        let headers = MessageParser::new().parse_headers(&data);
        let message_id = headers.as_ref().and_then(|headers| headers.message_id()).unwrap_or_default().to_owned();
        let subject = headers.as_ref().and_then(|headers| headers.subject()).unwrap_or_default().to_owned();
        let postrider_id = headers.as_ref().and_then(|headers| headers.headers().value(POSTRIDER_ID_HEADER)?.as_text());
        let postrider_id = postrider_id.unwrap_or_default().trim();
        // Deduplicate by Postrider's ID if there is one, because clients may give several emails the same Message-ID.
        let identity = if postrider_id.is_empty() { &message_id } else { postrider_id };
        let mail = Mail {
            sender: envelope.sender,
            recipients: envelope.recipients,
            message_id: message_id.clone(),
            postrider_id: postrider_id.to_owned(),
            subject,
            ..Mail::new(self.server.name.clone(), MailContent::Mime(data.clone()))
        };
        self.server.receive(mail, identity)
    }
}

/// Accepts TLS connections with this certificate.
fn acceptor(tls: &SmtpTls) -> Result<TlsAcceptor, Box<dyn Error>> {
    let chain = CertificateDer::pem_slice_iter(tls.certificate_pem.as_bytes()).collect::<Result<_, _>>()?;
    let key = PrivateKeyDer::from_pem_slice(tls.key_pem.as_bytes())?;
    let builder = ServerConfig::builder_with_provider(Arc::new(postrider_config::crypto_provider()));
    let config = builder.with_safe_default_protocol_versions()?.with_no_client_auth().with_single_cert(chain, key)?;
    Ok(TlsAcceptor::from(Arc::new(config)))
}
