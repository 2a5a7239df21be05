//! A client that uses the wrong protocol or certificate for a port leaves one line in the log, which says what is wrong.

use std::{fs, net::SocketAddr, process::Stdio, sync::Arc};

use postrider_test_support::{
    caller::until,
    certificates::{Pair, TestCa},
    postgres::Database,
    process::Process,
    setup::Setup,
};
use rustls::{ClientConfig, RootCertStore};
use rustls_pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject as _};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader},
    net::TcpStream,
    process::Command,
};
use tokio_rustls::TlsConnector;

/// The beginning of a TLS ClientHello.
const TLS: &[u8] = b"\x16\x03\x01\x02\0\x01\0\x01\xfc\x03\x03";
const GRPC: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// The messages of the lines that name the address of each port.
const API: &str = "\"serving\"";
const SMTP: &str = "emails are accepted by SMTP\"";
const SMTPS: &str = "emails are accepted by SMTP over TLS";

fn plain(handshake_timeout: &str) -> Setup {
    let setup = Setup::new().submission().set("process.roles", json!(["api"]));
    setup.set("server.handshake_timeout", handshake_timeout).set("telemetry.log_level", "info,postrider=debug")
}

fn with_tls(setup: Setup, folder: &TempDir) -> Setup {
    let Pair { certificate, key } = TestCa::new().issue("localhost");
    let write = |name: &str, content: String| {
        let path = folder.path().join(name);
        fs::write(&path, content).unwrap();
        path.display().to_string()
    };
    setup
        .set("submission.listen_tls", "127.0.0.1:0")
        .set("server.tls.certificate_file", write("tls.crt", certificate))
        .set("server.tls.key_file", write("tls.key", key))
}

async fn address_of(process: &Process, port: &str) -> SocketAddr {
    let line: Value = serde_json::from_str(&process.wrote(port).await).unwrap();
    line["address"].as_str().unwrap().parse().unwrap()
}

/// The lines about wrong protocols at the port that expects this.
fn lines(process: &Process, expected: &str) -> Vec<Value> {
    let log = process.log();
    let lines = log.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    lines.filter(|line| line["expected"] == expected).collect()
}

/// Three clients send these bytes to the port. Only one of them is logged above the level debug.
async fn assert_logged_once(process: &Process, port: &str, bytes: &[u8], expected: &str, received: &str) {
    let address = address_of(process, port).await;
    let mut clients = Vec::new();
    for _ in 0..3 {
        let mut client = TcpStream::connect(address).await.unwrap();
        client.write_all(bytes).await.unwrap();
        clients.push(client);
    }
    until(expected, || async { lines(process, expected).len() == 3 }).await;
    let lines = lines(process, expected);
    assert!(lines.iter().all(|line| line["received"] == received), "{lines:?}");
    assert_eq!(lines.iter().filter(|line| line["level"] != "DEBUG").count(), 1, "{lines:?}");
}

#[tokio::test]
async fn tls_at_a_plain_port_is_logged_once() {
    let database = Database::new().await;
    let process = Process::start(&database, &plain("10m")).await;
    assert_logged_once(&process, API, TLS, "gRPC or HTTP without TLS", "TLS").await;
    assert_logged_once(&process, SMTP, TLS, "SMTP without TLS", "TLS").await;
    process.finish().await;
}

#[tokio::test]
async fn plain_text_at_a_tls_port_is_logged_once() {
    let (database, folder) = (Database::new().await, TempDir::new().unwrap());
    let process = Process::start(&database, &with_tls(plain("10m"), &folder)).await;
    assert_logged_once(&process, API, GRPC, "gRPC or HTTP over TLS", "plain text").await;
    assert_logged_once(&process, SMTPS, b"EHLO shop\r\n", "SMTP over implicit TLS", "plain text").await;
    assert_logged_once(&process, SMTP, GRPC, "SMTP with STARTTLS", "gRPC or HTTP").await;
    process.finish().await;
}

#[tokio::test]
async fn a_client_that_waits_for_a_greeting_is_logged_once() {
    let (database, folder) = (Database::new().await, TempDir::new().unwrap());
    let silence = "nothing in time, as from an SMTP client that waits for a greeting";
    let process = Process::start(&database, &plain("100ms")).await;
    assert_logged_once(&process, API, b"", "gRPC or HTTP without TLS", silence).await;
    process.finish().await;

    let process = Process::start(&database, &with_tls(plain("100ms"), &folder)).await;
    assert_logged_once(&process, API, b"", "gRPC or HTTP over TLS", silence).await;
    assert_logged_once(&process, SMTPS, b"", "SMTP over implicit TLS", silence).await;
    process.finish().await;
}

#[tokio::test]
async fn a_probe_that_only_connects_is_not_logged() {
    let (database, folder) = (Database::new().await, TempDir::new().unwrap());
    let process = Process::start(&database, &with_tls(plain("10m"), &folder)).await;
    for port in [API, SMTP, SMTPS] {
        drop(TcpStream::connect(address_of(&process, port).await).await.unwrap());
    }
    process.wrote("the handshake failed").await;
    until("both sessions end", || async { process.log().matches("ended without QUIT").count() == 2 }).await;
    assert!(!process.log().contains("wrong protocol"), "{}", process.log());
    process.finish().await;
}

#[tokio::test]
async fn a_client_certificate_without_client_auth_is_logged_once_with_its_cause() {
    let (database, folder, ca) = (Database::new().await, TempDir::new().unwrap(), TestCa::new());
    let (ca_file, server) = (folder.path().join("ca.crt"), ca.issue("localhost"));
    let setup = with_tls(plain("10m"), &folder).set("server.tls.client_ca_file", ca_file.display().to_string());
    fs::write(ca_file, ca.pem()).unwrap();
    fs::write(folder.path().join("tls.crt"), server.certificate).unwrap();
    fs::write(folder.path().join("tls.key"), server.key).unwrap();
    let process = Process::start(&database, &setup).await;

    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_slice(ca.pem().as_bytes()).unwrap()).unwrap();
    let client = ca.issue_for_servers("shop.example");
    let chain = vec![CertificateDer::from_pem_slice(client.certificate.as_bytes()).unwrap()];
    let key = PrivateKeyDer::from_pem_slice(client.key.as_bytes()).unwrap();
    let config = ClientConfig::builder_with_provider(Arc::new(postrider_config::crypto_provider()));
    let config = config.with_safe_default_protocol_versions().unwrap().with_root_certificates(roots);
    let connector = TlsConnector::from(Arc::new(config.with_client_auth_cert(chain, key).unwrap()));
    let mut clients = Vec::new();
    for port in [API, API, SMTPS, SMTPS] {
        let stream = TcpStream::connect(address_of(&process, port).await).await.unwrap();
        clients.push(connector.connect("localhost".try_into().unwrap(), stream).await);
    }

    until("all are logged", || async { process.log().matches("lacks clientAuth").count() == 4 }).await;
    let log = process.log();
    assert_eq!(log.lines().filter(|line| line.contains("lacks clientAuth") && line.contains("INFO")).count(), 2);
    process.finish().await;
}

#[tokio::test]
async fn a_client_that_distrusts_our_certificate_or_shares_no_cipher_is_logged_on_each_port() {
    let (database, folder) = (Database::new().await, TempDir::new().unwrap());
    let process = Process::start(&database, &with_tls(plain("10m"), &folder)).await;
    for (options, cause) in [
        ("-verify_return_error", "it does not trust our certificate"),
        ("-tls1_2 -cipher AES128-SHA", "no cipher or TLS version in common"),
    ] {
        for (port, starttls) in [(API, ""), (SMTP, "-starttls smtp"), (SMTPS, "")] {
            let line = format!("s_client -connect {} {options} {starttls}", address_of(&process, port).await);
            for _ in 0..2 {
                let output = Command::new("openssl").args(line.split_whitespace()).stdin(Stdio::null()).output().await;
                assert!(!output.unwrap().status.success(), "{line}");
            }
        }
        until(cause, || async { process.log().matches(cause).count() == 6 }).await;
        let log = process.log();
        let is_shown = |line: &&str| line.contains(cause) && line.contains("INFO") && line.contains("127.0.0.1:");
        assert_eq!(log.lines().filter(is_shown).count(), 3, "{log}");
    }
    process.finish().await;
}

#[tokio::test]
async fn an_smtp_client_that_hangs_up_after_the_handshake_is_logged() {
    let (database, folder) = (Database::new().await, TempDir::new().unwrap());
    let process = Process::start(&database, &with_tls(plain("10m"), &folder)).await;
    for (port, starttls) in [(SMTP, "-starttls smtp"), (SMTPS, "")] {
        let line = format!("s_client -connect {} -tls1_2 {starttls}", address_of(&process, port).await);
        Command::new("openssl").args(line.split_whitespace()).stdin(Stdio::null()).output().await.unwrap();
    }
    let line = format!("s_client -connect {} -quiet -crlf", address_of(&process, SMTPS).await);
    let mut ordinary = Command::new("openssl");
    ordinary.args(line.split(' ')).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut ordinary = ordinary.kill_on_drop(true).spawn().unwrap();
    ordinary.stdin.as_mut().unwrap().write_all(b"NOOP\n").await.unwrap();
    let mut replies = BufReader::new(ordinary.stdout.take().unwrap()).lines();
    while !replies.next_line().await.unwrap().unwrap().starts_with("250") {}
    drop(ordinary);

    process.wrote("an SMTP session ended without QUIT").await;
    until("both are logged", || async { process.log().matches("it hung up after the handshake").count() == 2 }).await;
    process.finish().await;
}
