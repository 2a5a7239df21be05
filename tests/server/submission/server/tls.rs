//! STARTTLS, TLS from the first byte, and client certificates.

use std::{fs, io, net::SocketAddr};

use postrider_test_support::{
    app::TestApp,
    certificates::{Pair, TestCa},
    smtp_client::SmtpClient,
};
use serde_json::json;
use tempfile::TempDir;
use tokio_rustls::rustls::{
    ClientConfig, RootCertStore,
    pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject},
};

use super::*;

/// A CA, and the files of a server that it has signed.
struct Certificates {
    ca: TestCa,
    folder: TempDir,
}

impl Certificates {
    fn new() -> Self {
        let (ca, folder) = (TestCa::new(), tempfile::tempdir().unwrap());
        let Pair { certificate, key } = ca.issue("localhost");
        for (name, content) in [("tls.crt", certificate), ("tls.key", key), ("ca.crt", ca.pem())] {
            fs::write(folder.path().join(name), content).unwrap();
        }
        Self { ca, folder }
    }

    /// A service with both ports.
    fn setup(&self) -> Setup {
        let file = |name| self.folder.path().join(name).to_str().unwrap().to_owned();
        accepting()
            .set("submission.listen_tls", "127.0.0.1:0")
            .set("server.tls.certificate_file", file("tls.crt"))
            .set("server.tls.key_file", file("tls.key"))
            .set("server.tls.client_ca_file", file("ca.crt"))
    }

    fn client(&self, own: Option<&Pair>) -> ClientConfig {
        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from_pem_slice(self.ca.pem().as_bytes()).unwrap()).unwrap();
        let builder = ClientConfig::builder_with_provider(postrider_config::crypto_provider().into());
        let builder = builder.with_safe_default_protocol_versions().unwrap().with_root_certificates(roots);
        let mut config = match own {
            None => builder.with_no_client_auth(),
            Some(Pair { certificate, key }) => {
                let chain = vec![CertificateDer::from_pem_slice(certificate.as_bytes()).unwrap()];
                builder.with_client_auth_cert(chain, PrivateKeyDer::from_pem_slice(key.as_bytes()).unwrap()).unwrap()
            }
        };
        // A server with the ALPN of gRPC would refuse this.
        config.alpn_protocols = vec![b"smtp".to_vec()];
        config
    }

    async fn start_tls(&self, address: SocketAddr, own: Option<&Pair>) -> io::Result<SmtpClient> {
        let mut client = SmtpClient::connect(address).await;
        client.say("STARTTLS", "220 2.0.0").await;
        client.into_tls(self.client(own)).await
    }

    async fn implicit(&self, address: SocketAddr, own: Option<&Pair>) -> SmtpClient {
        SmtpClient::open(address).await.unwrap().into_tls(self.client(own)).await.unwrap()
    }
}

#[tokio::test]
async fn with_a_certificate_a_login_needs_tls_of_either_kind() {
    let certificates = Certificates::new();
    let app = TestApp::start(&with_client(certificates.setup(), "billing")).await;
    let mut plain = SmtpClient::greeted(app.submission_address()).await;
    let offered = plain.say("EHLO client.example", "250").await;
    assert!(offered.contains("STARTTLS") && !offered.contains("AUTH"), "{offered}");
    for reply in [plain.log_in("billing-key").await, plain.command(MAIL).await] {
        assert!(reply.starts_with("530 5.7.0 ") && reply.contains("STARTTLS"), "{reply}");
    }

    let upgraded = certificates.start_tls(app.submission_address(), None).await.unwrap();
    let mut implicit = certificates.implicit(app.submission_tls_address(), None).await;
    implicit.expect("220 ").await;
    for mut client in [upgraded, implicit] {
        let offered = client.say("EHLO client.example", "250").await;
        assert!(!offered.contains("STARTTLS") && offered.contains("AUTH PLAIN LOGIN"), "{offered}");
        client.say("STARTTLS", "503 5.5.1 ").await;
        client.say(MAIL, "530 5.7.0 ").await;
        client.log_in("billing-key").await;
        client.send(FROM, TO, email_of(200_000)).await;
    }
    app.finish().await;
}

#[tokio::test]
async fn all_that_came_before_starttls_is_forgotten() {
    let certificates = Certificates::new();
    let setup = with_client(certificates.setup(), "billing").set("submission.plain_text", "anywhere");
    let app = TestApp::start(&setup).await;
    let mut client = SmtpClient::greeted(app.submission_address()).await;
    let offered = client.say("EHLO client.example", "250").await;
    assert!(offered.contains("STARTTLS") && offered.contains("AUTH PLAIN LOGIN"), "{offered}");
    client.log_in("billing-key").await;
    client.send(FROM, TO, EMAIL).await;
    client.say(MAIL, "250").await;
    client.say("STARTTLS\r\nVRFY injected\r\nQUIT", "220 2.0.0").await;

    let mut client = client.into_tls(certificates.client(None)).await.unwrap();
    client.say("RCPT TO:<ada@example.org>", "503 5.5.1 ").await;
    client.say(MAIL, "530 5.7.0 ").await;
    app.finish().await;
}

#[tokio::test]
async fn a_client_certificate_needs_no_login_and_a_key_decides_over_it() {
    let certificates = Certificates::new();
    let setup = with_client(certificates.setup(), "orders").set("server.tls.require_client_certificate", true);
    let app = TestApp::start(&setup.set("clients.billing.certificate_names", json!(["billing.internal"]))).await;
    let address = app.submission_address();
    let [billing, stranger] = ["billing.internal", "other.internal"].map(|name| certificates.ca.issue(name));

    let mut client = certificates.implicit(app.submission_tls_address(), Some(&billing)).await;
    client.expect("220 ").await;
    assert_eq!(client_of(&app.database, &client.send(FROM, TO, EMAIL).await).await, "billing");
    let mut client = certificates.start_tls(address, Some(&billing)).await.unwrap();
    assert_eq!(client_of(&app.database, &client.send(FROM, TO, EMAIL).await).await, "billing");
    assert!(client.log_in("wrong").await.starts_with("535 "));
    client.say(MAIL, "530 5.7.0 ").await;
    client.log_in("orders-key").await;
    assert_eq!(client_of(&app.database, &client.send(FROM, TO, EMAIL).await).await, "orders");

    let mut client = certificates.start_tls(address, Some(&stranger)).await.unwrap();
    client.say(MAIL, "535 5.7.8 CREDENTIALS_UNKNOWN: ").await;
    let (foreign, expired) =
        (TestCa::new().issue("billing.internal"), certificates.ca.issue_expired("billing.internal"));
    for own in [None, Some(&foreign), Some(&expired)] {
        // In TLS 1.3 the client learns of the refusal only after its handshake.
        let mut client = certificates.start_tls(address, own).await.unwrap();
        assert_eq!(client.log_in("orders-key").await, "");
    }
    app.finish().await;
}

#[tokio::test]
async fn both_ports_share_the_limit_and_the_refusal_comes_over_tls() {
    let certificates = Certificates::new();
    let app = TestApp::start(&certificates.setup().set("submission.max_connections", 1)).await;
    let mut first = certificates.start_tls(app.submission_address(), None).await.unwrap();
    first.say(MAIL, "250").await;
    let mut second = certificates.implicit(app.submission_tls_address(), None).await;
    second.expect("421 4.3.2 OVERLOADED: ").await;
    second.expect_close().await;
    app.finish().await;
}

#[tokio::test]
async fn a_handshake_that_never_comes_or_is_no_tls_ends_the_connection() {
    let certificates = Certificates::new();
    let setup = certificates.setup().set("server.handshake_timeout", "100ms").set("server.call_timeout", "10m");
    let app = TestApp::start(&setup).await;
    SmtpClient::open(app.submission_tls_address()).await.unwrap().expect_close().await;
    for after in ["", "NOOP\r\n"] {
        // Without clients too, no email comes without TLS.
        let mut client = SmtpClient::connect(app.submission_address()).await;
        client.say(MAIL, "530 5.7.0 ").await;
        client.say("STARTTLS", "220 ").await;
        client.write(after).await;
        client.expect_close().await;
    }
    app.finish().await;
}
