//! OTLP over gRPC and over HTTP: paths, client certificates, and the identity of a process.

use std::time::Duration;

use http::HeaderMap;
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use postrider_config::{self as config, Web};
use postrider_monitoring::telemetry;
use postrider_test_support::{
    caller::until,
    certificates::TestCa,
    http_peer::{Behaviour, HttpPeer, response},
};
use prost::Message;

use super::{
    collector,
    rotel::Rotel,
    service::{CommandOutput, METHOD, accept, is_service, run},
};

const HTTP: (&str, &str) = ("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf");
const GRPC: (&str, &str) = ("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc");
pub const BOTH: [(&str, &str); 2] = [GRPC, HTTP];

/// Runs a process that exports one span and its metrics to that endpoint.
async fn export(endpoint: &str, environment: &[(&str, &str)]) -> CommandOutput {
    let environment = [environment, &[("OTEL_EXPORTER_OTLP_ENDPOINT", endpoint)]].concat();
    run("protocols::each_process_has_an_instance_id_of_its_own", &environment).await
}

fn accepting() -> [Behaviour; 1] {
    [Behaviour::Answer(response(200, "content-type: application/x-protobuf\r\n", ""))]
}

#[tokio::test]
async fn each_process_has_an_instance_id_of_its_own() {
    if is_service() {
        let settings = config::Telemetry { flush_limit: Duration::from_secs(20), ..Default::default() };
        let guard = telemetry::init(&settings, &Web::default()).unwrap();
        accept(&HeaderMap::new());
        return guard.shutdown().await;
    }
    let (address, received) = collector::start().await;
    let endpoint = format!("http://{address}");
    for processes in 1..=2 {
        export(&endpoint, &[]).await;
        let ids = received.resources("service.instance.id");
        assert_eq!(ids.len(), processes, "the spans and the metrics of a process have the same");
        assert!(ids.iter().all(|id| id.as_ref().is_some_and(|id| uuid::Uuid::parse_str(id).is_ok())), "{ids:?}");
    }
    export(&endpoint, &[("OTEL_RESOURCE_ATTRIBUTES", "service.instance.id=pod-7")]).await;
    assert!(received.resources("service.instance.id").contains(&Some("pod-7".to_owned())));
    export(&endpoint, &[("OTEL_RESOURCE_ATTRIBUTES", "a=b, service.instance.id=pod%207%2C%C3%A9")]).await;
    assert!(received.resources("service.instance.id").contains(&Some("pod 7,é".to_owned())));
}

#[tokio::test]
async fn a_collector_that_takes_only_traces_gets_the_hint_that_keeps_them() {
    let (address, received) = collector::start_for_traces().await;
    let endpoint = format!("http://{address}");
    let log = export(&endpoint, &[]).await.err;
    assert!(log.contains("OTEL_METRICS_EXPORTER=none") && !log.contains("OTEL_EXPORTER_OTLP_PROTOCOL"), "{log}");
    let spans = received.spans().len();

    let log = export(&endpoint, &[("OTEL_METRICS_EXPORTER", "none")]).await.err;
    assert!(!log.contains("ERROR") && received.spans().len() > spans, "{log}");

    let peer = HttpPeer::start(&[Behaviour::Answer(response(404, "", ""))]).await;
    for (turned_off, has_hint) in [("OTEL_TRACES_EXPORTER", true), ("OTEL_METRICS_EXPORTER", false)] {
        let log = export(&peer.base(), &[HTTP, (turned_off, "none")]).await.err;
        assert_eq!(log.contains("OTEL_METRICS_EXPORTER=none"), has_hint, "{log}");
    }
}

#[tokio::test]
async fn an_endpoint_for_http_without_the_protocol_names_the_variable() {
    let peer = HttpPeer::start(&accepting()).await;
    // The first is recognized by its path, the second when the export fails.
    for endpoint in [format!("{}/otlp", peer.base()), peer.base()] {
        let output = export(&endpoint, &[("OTEL_EXPORTER_OTLP_TIMEOUT", "500")]).await;
        assert!(output.err.contains("OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf"), "{}", output.err);
    }
}

#[tokio::test]
#[ignore = "needs rotel"]
async fn a_real_collector_gets_compressed_spans_and_metrics_over_http() {
    let (address, received) = collector::start().await;
    let rotel = Rotel::start(address).await;
    let output = export(&rotel.http_endpoint, &[HTTP, ("OTEL_EXPORTER_OTLP_COMPRESSION", "gzip")]).await;
    assert!(!output.err.contains("WARN"), "{}", output.err);
    until("spans arrive", || async { received.names() == [METHOD] }).await;
    until("metrics arrive", || async { !received.values("process.uptime").is_empty() }).await;
}

#[tokio::test]
async fn requests_over_http_have_the_standard_paths_and_headers_and_are_retried() {
    let mut peer = HttpPeer::start(&[Behaviour::Answer(response(503, "", "")), accepting()[0].clone()]).await;
    let (common, of_metrics) = (format!("{}/otlp/", peer.base()), format!("{}/numbers", peer.base()));
    let headers = ("OTEL_EXPORTER_OTLP_HEADERS", "x-api-key=k%203y");
    export(&common, &[HTTP, headers, ("OTEL_EXPORTER_OTLP_METRICS_ENDPOINT", &of_metrics)]).await;
    for path in ["/otlp/v1/traces", "/otlp/v1/traces", "/numbers"] {
        let request = peer.request().await;
        assert_eq!(request.line, format!("POST {path} HTTP/1.1"));
        assert_eq!(request.header("content-type"), Some("application/x-protobuf"));
        assert_eq!(request.header("x-api-key"), Some("k 3y"));
        if path.ends_with("traces") {
            let spans = ExportTraceServiceRequest::decode(&request.body[..]).unwrap().resource_spans;
            assert_eq!(spans[0].scope_spans[0].spans[0].name, METHOD);
        }
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_collector_with_mutual_tls_gets_the_client_certificate() {
    let (ca, folder) = (TestCa::new(), tempfile::tempdir().unwrap());
    let (server, client) = (ca.issue("localhost"), ca.issue("postrider.example"));
    let [ca_file, certificate, key] =
        [("ca", ca.pem()), ("certificate", client.certificate), ("key", client.key)].map(|(name, pem)| {
            std::fs::write(folder.path().join(name), pem).unwrap();
            folder.path().join(name).display().to_string()
        });
    let trust = ("OTEL_EXPORTER_OTLP_CERTIFICATE", ca_file.as_str());
    let certificate = ("OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE", certificate.as_str());
    let key = ("OTEL_EXPORTER_OTLP_CLIENT_KEY", key.as_str());

    let (address, received) = collector::start_mutual_tls(&server, &ca.pem()).await;
    let endpoint = format!("https://localhost:{}", address.port());
    export(&endpoint, &[GRPC, trust]).await;
    assert!(received.names().is_empty());
    export(&endpoint, &[GRPC, trust, certificate, key]).await;
    assert_eq!(received.names(), [METHOD]);

    let mut peer = HttpPeer::start_tls(&accepting(), server.serving_clients_of(&ca)).await;
    export(&peer.base(), &[HTTP, trust]).await;
    let untrusted = export(&peer.base(), &[HTTP, certificate, key]).await;
    assert!(untrusted.err.contains("UnknownIssuer") && peer.is_quiet(), "{}", untrusted.err);
    export(&peer.base(), &[HTTP, trust, certificate, key]).await;
    assert_eq!(peer.request().await.line, "POST /v1/traces HTTP/1.1");
}

#[tokio::test]
async fn a_client_certificate_that_cannot_be_used_is_named_and_does_not_stop_the_export() {
    let (ca, folder) = (TestCa::new(), tempfile::tempdir().unwrap());
    let file = folder.path().join("client.pem").display().to_string();
    std::fs::write(&file, ca.issue("one.example").certificate + &ca.issue("other.example").key).unwrap();
    let (certificate, key) = ("OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE", "OTEL_EXPORTER_OTLP_CLIENT_KEY");
    for (environment, expected) in [
        (&[(certificate, file.as_str())][..], format!("{key} is not set")),
        (&[(certificate, "/no/such/file"), (key, file.as_str())], format!("{certificate}: the file cannot be read")),
        (
            &[(certificate, file.as_str()), (key, file.as_str())],
            format!("{key}: expected the private key of the certificate"),
        ),
    ] {
        let (address, received) = collector::start().await;
        let output = export(&format!("http://{address}"), environment).await;
        assert!(output.err.contains(&format!("without a client certificate: {expected}")), "{}", output.err);
        assert_eq!(received.names(), [METHOD]);
    }
}
