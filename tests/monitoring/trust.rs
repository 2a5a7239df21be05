//! Trusted certificates: a collector, a gateway and a relay whose certificates were issued by a CA of this
//! machine, or are self-signed.

use std::sync::Arc;

use postrider_proto::v1::Status;
use postrider_test_support::{
    caller::{email_to, history, until},
    certificates::{Pair, TestCa},
    http_peer::{Behaviour, HttpPeer, response},
    postgres::Database,
    process::Process,
    setup::Setup,
    smtp_peer::{Script, SmtpPeer},
};
use tokio_rustls::TlsAcceptor;

use super::collector;

#[tokio::test]
#[ignore = "slow"]
async fn cas_that_this_machine_trusts_are_trusted_for_every_connection() {
    let ca = TestCa::new();
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("ca.pem");
    std::fs::write(&file, ca.pem()).unwrap();
    let file = file.to_str().unwrap();
    let certificate = ca.issue("localhost");
    let (address, received) = collector::start_tls(&certificate).await;
    let busy = Behaviour::Answer(response(503, "", ""));
    let gateway = HttpPeer::start_tls(&[busy], certificate.serving()).await;
    let acceptor = TlsAcceptor::from(Arc::new(certificate.serving()));
    let relay = SmtpPeer::start([Script::default().starttls(acceptor)]).await;
    let setup = Setup::new()
        .http("gateway", &gateway.url())
        .smtp("relay", relay.address)
        .set("providers.relay.host", "localhost")
        .set("providers.relay.tls", "starttls")
        .set("telemetry.flush_limit", "10s")
        .env("OTEL_EXPORTER_OTLP_ENDPOINT", &format!("https://localhost:{}", address.port()))
        .env("OTEL_BSP_SCHEDULE_DELAY", "50");

    let database = Database::new().await;
    let service = Process::start(&database, &setup.clone().env("SSL_CERT_FILE", file)).await;
    let id = service.send(email_to("ada@example.net")).await;
    let sent = service.wait_for(&id, Status::SuccessSent).await;
    assert_eq!(history(&sent), ["1 ATTEMPT gateway UNAVAILABLE", "1 ATTEMPT relay ACCEPTED"]);
    until("spans are exported", || async { received.names().iter().any(|name| name == "attempt") }).await;
    service.finish().await;

    // Nobody trusts the collector.
    let service = Process::start(&database, &setup).await;
    service.send(email_to("joe@example.net")).await;
    let cause = service.wrote("opentelemetry").await;
    assert!(cause.contains("UnknownIssuer"), "{cause}");
    service.finish().await;

    // The variable of OpenTelemetry applies to the collector alone.
    let before = received.spans().len();
    let service = Process::start(&database, &setup.env("OTEL_EXPORTER_OTLP_CERTIFICATE", file)).await;
    service.send(email_to("eve@example.net")).await;
    service.wrote("certificate of an unknown issuer").await;
    until("spans are exported", || async { received.spans().len() > before }).await;
    service.finish().await;
}

#[tokio::test]
async fn a_self_signed_certificate_is_trusted_by_each_connection_that_names_it() {
    let certificate = Pair::self_signed("localhost", |_| {});
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, &certificate.certificate).unwrap();
    let file = file.path().to_str().unwrap();
    let (address, received) = collector::start_tls(&certificate).await;
    let acceptor = TlsAcceptor::from(Arc::new(certificate.serving()));
    let relay = SmtpPeer::start([Script::default().starttls(acceptor)]).await;
    let setup = Setup::new()
        .smtp("relay", relay.address)
        .set("providers.relay.host", "localhost")
        .set("providers.relay.tls", "starttls")
        .set("providers.relay.ca_file", file)
        .env("OTEL_EXPORTER_OTLP_ENDPOINT", &format!("localhost:{}", address.port()))
        .env("OTEL_EXPORTER_OTLP_CERTIFICATE", file)
        .env("OTEL_BSP_SCHEDULE_DELAY", "50");
    let database = Database::new().await;
    let service = Process::start(&database, &setup).await;
    let id = service.send(email_to("ada@example.net")).await;
    service.wait_for(&id, Status::SuccessSent).await;
    until("spans are exported", || async { received.names().iter().any(|name| name == "attempt") }).await;
    service.finish().await;
}
