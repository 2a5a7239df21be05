//! TLS: which client certificates are accepted, and how changed files are reloaded.

use std::{fs, path::PathBuf};

use postrider_config::{Client, KeyHash, Settings};
use postrider_proto::v1::email_service_client::EmailServiceClient;
use postrider_test_support::{
    caller::WAIT_TIMEOUT,
    certificates::{Pair, TestCa},
    clock::skip_time,
    json_caller::{client_builder, email},
    postgres::Database,
    process::Process,
    program::address,
    service::{Service, service_with},
    setup::Setup,
};
use reqwest::Version;
use serde_json::json;
use tempfile::TempDir;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::timeout,
};
use tonic::{
    Code, Status,
    transport::{Certificate, Channel, ClientTlsConfig, Endpoint, Identity},
};

use super::{admit, assert_authenticated, keyed, reason, unknown_message, with_key};

/// The files of a server's certificates.
struct Files {
    folder: TempDir,
    servers: TestCa,
    clients: TestCa,
}

impl Files {
    /// A certificate for `localhost`, and a CA for clients.
    fn new() -> Self {
        let files = Self { folder: TempDir::new().unwrap(), servers: TestCa::new(), clients: TestCa::new() };
        files.write(&files.servers.issue("localhost"));
        fs::write(files.path("clients.pem"), files.clients.pem()).unwrap();
        files
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn write(&self, pair: &Pair) {
        fs::write(self.path("server.pem"), &pair.certificate).unwrap();
        fs::write(self.path("server.key"), &pair.key).unwrap();
    }

    /// A service with the client `billing`, which has a key and two certificate names.
    async fn service(&self, change: impl FnOnce(&mut Settings)) -> Service {
        service_with(|settings| {
            let tls = &mut settings.server.tls;
            tls.certificate_file = Some(self.path("server.pem").into());
            tls.key_file = Some(self.path("server.key").into());
            tls.client_ca_file = Some(self.path("clients.pem").into());
            let names = ["billing.internal", "spiffe://shop/billing"].map(str::to_owned).to_vec();
            admit(settings, "billing", Client { certificate_names: names, ..keyed("billing-key") });
            change(settings);
        })
        .await
    }
}

async fn connect(
    port: u16,
    ca: &TestCa,
    client: Option<Pair>,
) -> Result<EmailServiceClient<Channel>, tonic::transport::Error> {
    let mut tls = ClientTlsConfig::new().ca_certificate(Certificate::from_pem(ca.pem()));
    if let Some(Pair { certificate, key }) = client {
        tls = tls.identity(Identity::from_pem(certificate, key));
    }
    let endpoint = Endpoint::from_shared(format!("https://localhost:{port}"))?;
    Ok(EmailServiceClient::new(endpoint.tls_config(tls)?.connect().await?))
}

/// Calls the service with that client certificate. In TLS 1.3 a refusal comes after the client's own handshake.
async fn call_with(service: &Service, files: &Files, client: Option<Pair>) -> Result<(), Status> {
    let unavailable = |error: tonic::transport::Error| Status::unavailable(error.to_string());
    let mut client = connect(service.address.port(), &files.servers, client).await.map_err(unavailable)?;
    match client.get_status(unknown_message()).await {
        Err(status) if status.code() == Code::NotFound => Ok(()),
        answer => answer.map(drop),
    }
}

#[tokio::test]
async fn a_name_in_its_certificate_identifies_the_client() {
    let files = Files::new();
    let service = files.service(|_| {}).await;
    for name in ["billing.internal", "spiffe://shop/billing"] {
        call_with(&service, &files, Some(files.clients.issue(name))).await.expect(name);
    }
    let stranger = call_with(&service, &files, Some(files.clients.issue("orders.internal"))).await;
    assert_eq!(reason(&stranger.unwrap_err()), (Code::Unauthenticated, "CREDENTIALS_UNKNOWN".into()));
    let nobody = call_with(&service, &files, None).await;
    assert_eq!(reason(&nobody.unwrap_err()), (Code::Unauthenticated, "CREDENTIALS_MISSING".into()));
}

#[tokio::test]
async fn json_calls_agree_on_the_version_of_http_and_are_identified_by_certificate_or_key() {
    let files = Files::new();
    let service = files.service(|_| {}).await;
    let url = format!("https://localhost:{}/postrider.v1.EmailService/SendEmail", service.address.port());
    let Pair { certificate, key } = files.clients.issue("billing.internal");
    for version in [Version::HTTP_11, Version::HTTP_2] {
        let client = || {
            let ca = reqwest::Certificate::from_pem(files.servers.pem().as_bytes()).unwrap();
            let client = client_builder().tls_certs_only([ca]);
            if version == Version::HTTP_11 { client.http1_only() } else { client }
        };
        let identity = reqwest::Identity::from_pem(format!("{certificate}{key}").as_bytes()).unwrap();
        for (request, status) in [
            (client().identity(identity).build().unwrap().post(&url), 200),
            (client().build().unwrap().post(&url).bearer_auth("billing-key"), 200),
            (client().build().unwrap().post(&url), 401),
        ] {
            let response = request.json(&email()).send().await.expect("answered");
            assert_eq!((response.version(), response.status().as_u16()), (version, status));
        }
    }
    assert_eq!(service.database.count("message where client = 'billing'").await, 4);
}

#[tokio::test]
async fn calls_with_an_invalid_certificate_are_refused() {
    let files = Files::new();
    let service = files.service(|_| {}).await;
    let of_another = TestCa::new().issue("billing.internal");
    let expired = files.clients.issue_expired("billing.internal");
    for certificate in [of_another, expired] {
        let refused = call_with(&service, &files, Some(certificate)).await.unwrap_err();
        // Not an error of the API: the connection was refused.
        assert_eq!(reason(&refused).1, "", "{refused:?}");
    }
}

#[tokio::test]
async fn a_required_certificate_can_be_combined_with_a_key() {
    let files = Files::new();
    let service = files.service(|settings| settings.server.tls.require_client_certificate = true).await;
    let refused = call_with(&service, &files, None).await.unwrap_err();
    assert_eq!(reason(&refused).1, "", "{refused:?}");
    let stranger = Some(files.clients.issue("gateway.internal"));
    let mut client = connect(service.address.port(), &files.servers, stranger).await.unwrap();
    assert_authenticated(client.get_status(with_key(unknown_message(), "billing-key")).await);
}

#[tokio::test]
async fn a_valid_certificate_does_not_make_up_for_a_wrong_key() {
    let files = Files::new();
    let service = files.service(|_| {}).await;
    let billing = Some(files.clients.issue("billing.internal"));
    let mut client = connect(service.address.port(), &files.servers, billing).await.unwrap();
    let refused = client.get_status(with_key(unknown_message(), "wrong")).await.unwrap_err();
    assert_eq!(reason(&refused), (Code::Unauthenticated, "CREDENTIALS_UNKNOWN".into()));
}

#[tokio::test]
async fn changed_certificates_are_reloaded_and_invalid_ones_are_not() {
    let (files, database) = (Files::new(), Database::new().await);
    let at = |name: &str| files.path(name).display().to_string();
    let setup = Setup::new()
        .set("process.roles", json!(["api"]))
        .set("server.tls.certificate_file", at("server.pem"))
        .set("server.tls.key_file", at("server.key"))
        .set("clients.billing.keys", json!([KeyHash::from_key(b"billing-key").to_string()]));
    let process = Process::start(&database, &setup).await;
    let address = address(&process.wrote("\"serving\"").await).unwrap();
    let port = address.rsplit(':').next().unwrap().parse().unwrap();
    let mut before = connect(port, &files.servers, None).await.expect("the first certificate is shown");

    let renewed = TestCa::new();
    files.write(&renewed.issue("localhost"));
    process.wrote("the changed certificates were loaded").await;
    connect(port, &renewed, None).await.expect("the new certificate is shown");
    connect(port, &files.servers, None).await.expect_err("and no other");

    fs::write(files.path("server.pem"), files.servers.issue("localhost").certificate).unwrap();
    process.wrote("the changed certificates are invalid").await;
    connect(port, &renewed, None).await.expect("the last good pair is in force");
    assert_authenticated(before.get_status(with_key(unknown_message(), "billing-key")).await);
    assert!(!process.log().contains("billing-key"));
}

#[tokio::test]
async fn plain_text_on_a_tls_port_is_refused() {
    let files = Files::new();
    let service = files.service(|_| {}).await;
    let mut plain = TcpStream::connect(service.address).await.unwrap();
    plain.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await.unwrap();
    let mut answer = Vec::new();
    // Closed or reset: which of them depends on what was still under way.
    drop(timeout(WAIT_TIMEOUT, plain.read_to_end(&mut answer)).await.expect("it is closed"));
    assert!(answer.len() < 20, "an alert at most: {answer:?}");
    call_with(&service, &files, Some(files.clients.issue("billing.internal"))).await.expect("others are served");
}

#[tokio::test]
async fn connections_without_a_handshake_do_not_delay_others() {
    let files = Files::new();
    let service = files.service(|settings| settings.server.handshake_timeout = 2 * WAIT_TIMEOUT).await;
    let mut silent = Vec::new();
    for _ in 0..100 {
        silent.push(TcpStream::connect(service.address).await.unwrap());
    }
    let served = Box::pin(call_with(&service, &files, Some(files.clients.issue("billing.internal"))));
    timeout(WAIT_TIMEOUT, served).await.expect("it waits for no other handshake").expect("others are served");
    skip_time(2 * WAIT_TIMEOUT).await;
    for mut stream in silent {
        drop(timeout(WAIT_TIMEOUT, stream.read_to_end(&mut Vec::new())).await.expect("it is closed"));
    }
}
