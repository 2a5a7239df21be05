//! The service that the examples call, with an API key and a certificate of a private CA.

use std::{
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use postrider_config::KeyHash;
use postrider_devtools::sandbox::http::HttpServer;
use postrider_test_support::{
    program::{Program, Workspace},
    web::Metrics,
};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use sqlx::PgPool;
use tokio::{
    io::{self, AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    task::JoinSet,
};
use tokio_util::task::AbortOnDropHandle;

use super::gateway;

pub(super) const KEY: &str = "the-key-of-billing";

pub(super) struct Service {
    /// Its URL, with `https`.
    pub(super) address: String,
    pub(super) ca_file: String,
    host: &'static str,
    program: Program,
    _sink: HttpServer,
}

/// A relay to the service. It ends when it is dropped.
pub(super) struct Relay {
    has_lost: Arc<AtomicBool>,
    _accepting: AbortOnDropHandle<()>,
}

impl Service {
    pub(super) async fn start() -> Self {
        Self::start_as("127.0.0.1").await
    }

    /// `host` is the name of 127.0.0.1 in its URLs and its certificate.
    pub(super) async fn start_as(host: &'static str) -> Self {
        let (sink, provider) = gateway().await;
        let settings = format!(
            "[server.tls]\ncertificate_file = \"tls.crt\"\nkey_file = \"tls.key\"\n[web]\nlisten = \"127.0.0.1:0\"\n\
             [clients.billing]\nkeys = [\"{}\"]\n{provider}",
            KeyHash::from_key(KEY.as_bytes()),
        );
        let workspace = Workspace::new(&settings).await;
        let ca_file = write_certificates(&workspace, host);
        let program = workspace.serve().await;
        let address = program.address.replace("http://127.0.0.1", &format!("https://{host}"));
        Self { address, ca_file, host, program, _sink: sink }
    }

    /// Starts a relay that closes its first connection immediately, and another instead of passing on the reply for the
    /// first message. Returns its URL.
    pub(super) async fn lose_first_connection_and_reply(&self) -> (String, Relay) {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let url = format!("https://{}:{}", self.host, listener.local_addr().expect("an address").port());
        let service: SocketAddr = self.program.address.trim_start_matches("http://").parse().expect("an address");
        let has_lost = Arc::new(AtomicBool::new(false));
        let (database, lost) = (self.program.database().sql.clone(), has_lost.clone());
        let accepting = tokio::spawn(async move {
            drop(listener.accept().await);
            let mut connections = JoinSet::new();
            while let Ok((client, _)) = listener.accept().await {
                connections.spawn(relay(client, service, database.clone(), lost.clone()));
            }
        });
        (url, Relay { has_lost, _accepting: AbortOnDropHandle::new(accepting) })
    }

    pub(super) async fn message_ids(&self) -> Vec<String> {
        self.program.database().scalar("select array(select id::text from message)").await
    }

    /// How many calls have ended with each of these codes.
    pub(super) async fn calls_with<const N: usize>(&self, codes: [&str; N]) -> [f64; N] {
        let web = self.program.logged_address("metrics and probes are served").await;
        // The client needs a crypto provider. Another test may have installed it already.
        drop(postrider_config::crypto_provider().install_default());
        let response = reqwest::get(format!("http://{web}/metrics")).await.expect("a response");
        let metrics = Metrics(response.text().await.expect("a text"));
        codes.map(|code| metrics.value("rpc_server_call_duration_seconds_count", &[("rpc_status_code", code)]))
    }

    pub(super) async fn stop(self) {
        self.program.stop().await;
    }
}

impl Relay {
    pub(super) fn has_lost_a_reply(&self) -> bool {
        self.has_lost.load(Ordering::SeqCst)
    }
}

/// Passes data both ways. The data is encrypted, so the reply is recognized by the commit that precedes it.
async fn relay(mut client: TcpStream, service: SocketAddr, database: PgPool, lost: Arc<AtomicBool>) -> io::Result<()> {
    let mut service = TcpStream::connect(service).await?;
    let ((mut from_client, mut to_client), (mut from_service, mut to_service)) = (client.split(), service.split());
    let replies = async {
        let mut buffer = vec![0; 16 * 1024];
        loop {
            let read = from_service.read(&mut buffer).await?;
            let is_stored = sqlx::query_scalar("select exists (select from message)").fetch_one(&database);
            let is_stored: bool = is_stored.await.expect("the statement is right");
            if read == 0 || (is_stored && !lost.swap(true, Ordering::SeqCst)) {
                return io::Result::Ok(());
            }
            to_client.write_all(&buffer[..read]).await?;
        }
    };
    tokio::select! {
        ended = io::copy(&mut from_client, &mut to_service) => ended.map(drop),
        ended = replies => ended,
    }
}

/// Writes the certificate and the key of the service. Returns the file of their CA.
fn write_certificates(workspace: &Workspace, host: &str) -> String {
    let mut ca = CertificateParams::default();
    ca.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    // OpenSSL takes a certificate for self-signed if it has the name of its issuer.
    ca.distinguished_name.push(DnType::CommonName, "The CA of the shop");
    let ca = CertifiedIssuer::self_signed(ca, KeyPair::generate().expect("a key")).expect("a CA");
    let key = KeyPair::generate().expect("a key");
    let service = CertificateParams::new(vec![host.to_owned()]).expect("a name");
    workspace.write("tls.crt", service.signed_by(&key, &ca).expect("a certificate").pem());
    workspace.write("tls.key", key.serialize_pem());
    workspace.write("ca.crt", ca.pem()).display().to_string()
}
