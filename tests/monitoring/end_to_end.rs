//! Traces of a whole service through a real collector, and emails that are sent whatever the collector does.

use std::collections::BTreeSet;

use opentelemetry_proto::tonic::trace::v1::{Span, span::SpanKind, status::StatusCode};
use postrider_proto::v1::{Status, email_service_client::EmailServiceClient};
use postrider_test_support::{
    caller::{email_to, emails, until},
    port::ReservedPort,
    setup::Setup,
    smtp_client::SmtpClient,
};
use tokio::net::TcpListener;

use super::{
    collector::{self, Received, attribute},
    rotel::Rotel,
    service::{CALLER, METHOD, TRACE, hex},
    traffic::Traffic,
};

fn exported_to(endpoint: &str) -> impl FnOnce(Setup) -> Setup {
    let endpoint = endpoint.to_owned();
    move |setup| {
        setup
            .env("OTEL_EXPORTER_OTLP_ENDPOINT", &endpoint)
            .env("OTEL_BSP_SCHEDULE_DELAY", "50")
            .env("OTEL_METRIC_EXPORT_INTERVAL", "200")
            .env("OTEL_RESOURCE_ATTRIBUTES", "deployment.environment.name=test")
            .set("telemetry.flush_limit", "1s")
    }
}

/// The spans of the caller's trace with that name, first the one that began first.
fn of_trace(received: &Received, name: &str) -> Vec<Span> {
    let mut spans: Vec<Span> =
        received.spans().into_iter().filter(|span| span.name == name && hex(&span.trace_id) == TRACE).collect();
    spans.sort_by_key(|span| span.start_time_unix_nano);
    spans
}

fn events(span: &Span) -> Vec<&str> {
    span.events.iter().map(|event| event.name.as_str()).collect()
}

#[tokio::test]
#[ignore = "needs rotel"]
async fn a_real_collector_gets_the_trace_of_an_email_that_failed_over_and_metrics() {
    let (address, received) = collector::start().await;
    let rotel = Rotel::start(address).await;
    let traffic = Traffic::start(exported_to(&rotel.endpoint)).await;
    let fault = postrider_devtools::sandbox::http::Fault::Status { code: 503, retry_after: None };
    traffic.primary.set_fault(fault).unwrap();
    let mut call = tonic::Request::new(email_to("ada@example.net"));
    call.metadata_mut().insert("traceparent", format!("00-{TRACE}-{CALLER}-01").parse().unwrap());
    let mut client = EmailServiceClient::connect(traffic.service.url().to_owned()).await.unwrap();
    let id = client.send_email(call).await.unwrap().into_inner().message_id;
    traffic.service.wait_for(&id, Status::SuccessSent).await;
    until("the round is exported", || async { of_trace(&received, "dispatch").len() == 1 }).await;
    until("metrics are exported", || async { !received.values("postrider.chain.failovers").is_empty() }).await;

    let (calls, rounds, attempts) =
        (of_trace(&received, METHOD), of_trace(&received, "dispatch"), of_trace(&received, "attempt"));
    let ([call], [round], [first, second]) = (&calls[..], &rounds[..], &attempts[..]) else {
        panic!("{:?}", received.names())
    };
    // The caller, its call, the round that followed, the attempts of the round.
    assert_eq!(hex(&call.parent_span_id), CALLER);
    assert_eq!((&round.parent_span_id, &round.links[0].span_id), (&call.span_id, &call.span_id));
    assert_eq!((&first.parent_span_id, &second.parent_span_id), (&round.span_id, &round.span_id));
    assert_eq!([call, round, first].map(Span::kind), [SpanKind::Server, SpanKind::Consumer, SpanKind::Client]);

    let told = |span: &Span, key: &str| attribute(&span.attributes, key).unwrap_or_default();
    assert_eq!(told(round, "messaging.destination.name"), "default");
    assert_eq!([first, second].map(|span| told(span, "postrider.provider")), ["primary", "backup"]);
    assert_eq!([first, second].map(|span| told(span, "server.address")), ["127.0.0.1"; 2]);
    assert_eq!([first, second].map(|span| told(span, "outcome")), ["UNAVAILABLE", "ACCEPTED"]);
    for span in [call, round, first, second] {
        assert_eq!(told(span, "messaging.message.id"), id, "{}", span.name);
        assert!(attribute(&span.attributes, "trace_id").is_none(), "it is the span's own: {}", span.name);
    }
    let is_error = |span: &Span| span.status.as_ref().is_some_and(|status| status.code() == StatusCode::Error);
    assert_eq!(
        [call, round, first, second].map(is_error),
        [false, false, true, false],
        "only errors that need a repair"
    );
    assert_eq!(told(first, "error.type"), "UNAVAILABLE");
    assert_eq!(events(first), ["http.response"]);
    let said: BTreeSet<&str> = events(second).into_iter().collect();
    assert!(
        ["smtp.mail", "smtp.rcpt", "smtp.data", "smtp.final_dot"].iter().all(|stage| said.contains(stage)),
        "{said:?}"
    );

    assert_eq!(received.resource("service.name").as_deref(), Some("postrider"));
    assert_eq!(received.resource("deployment.environment.name").as_deref(), Some("test"));
    let text = format!("{:?}", received.spans());
    assert!(!text.contains("example.net") && !text.contains("Enclosed") && !text.contains("Invoice"), "{text}");
    traffic.service.finish().await;
}

#[tokio::test]
async fn an_email_by_smtp_begins_a_trace() {
    let (address, received) = collector::start().await;
    let traffic = Traffic::start(exported_to(&format!("http://{address}"))).await;
    let mut client = SmtpClient::connect(traffic.service.submission_address().await).await;
    let id = client.send("shop@example.com", &["ada@example.net"], "Subject: Hello\r\n\r\nHello.").await;
    let has = |name: &str| received.spans().iter().any(|span| span.name == name);
    until("the spans are exported", || async { has("submission") && has("dispatch") }).await;

    let (submission, round) = (received.span("submission"), received.span("dispatch"));
    assert_eq!((submission.kind(), &round.parent_span_id), (SpanKind::Server, &submission.span_id));
    let values =
        ["messaging.message.id", "code", "postrider.correlation_id"].map(|key| attribute(&submission.attributes, key));
    assert_eq!(values, [id, "250".to_owned(), hex(&submission.trace_id)].map(Some));
    traffic.service.kill().await;
}

#[tokio::test]
async fn a_retry_after_a_restart_belongs_to_the_same_trace() {
    let (address, received) = collector::start().await;
    let endpoint = format!("http://{address}");
    let traffic = Traffic::start(|setup| exported_to(&endpoint)(setup.set("retry.pause", "1s"))).await;
    traffic.primary.set_fault(postrider_devtools::sandbox::http::Fault::Refuse).unwrap();
    traffic.backup.set_fault(postrider_devtools::sandbox::smtp::Fault::Refuse).unwrap();
    let mut call = tonic::Request::new(email_to("ada@example.net"));
    call.metadata_mut().insert("traceparent", format!("00-{TRACE}-{CALLER}-01").parse().unwrap());
    let mut client = EmailServiceClient::connect(traffic.service.url().to_owned()).await.unwrap();
    let id = client.send_email(call).await.unwrap().into_inner().message_id;
    traffic.service.wait(&id, |status| status.rounds >= 1).await;
    until("a round is exported", || async { !of_trace(&received, "dispatch").is_empty() }).await;
    let Traffic { database, primary, backup, service, .. } = traffic;
    service.kill().await;

    primary.set_fault(postrider_devtools::sandbox::http::Fault::None).unwrap();
    let setup = Setup::new().http("primary", &primary.url()).smtp("backup", backup.address());
    let later = postrider_test_support::process::Process::start(&database, &exported_to(&endpoint)(setup)).await;
    later.wait_for(&id, Status::SuccessSent).await;
    let well = |span: &Span| attribute(&span.attributes, "outcome").as_deref() == Some("ACCEPTED");
    until("the last attempt is exported", || async { of_trace(&received, "attempt").iter().any(well) }).await;
    until("its round is exported", || async { of_trace(&received, "dispatch").len() >= 2 }).await;
    let rounds = of_trace(&received, "dispatch");
    assert!(rounds.iter().all(|round| round.parent_span_id == rounds[0].parent_span_id), "one call accepted it");
    later.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn emails_are_sent_without_a_collector_and_with_one_that_hangs_or_refuses() {
    let hanging = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let closing = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let closed = ReservedPort::any();
    let [hangs, closes] = [&hanging, &closing].map(|listener| listener.local_addr().unwrap());
    let peers = tokio::spawn(async move {
        let mut held = Vec::new();
        loop {
            tokio::select! {
                Ok((connection, _)) = hanging.accept() => held.push(connection),
                Ok(_) = closing.accept() => {}
            }
        }
    });
    for collector in [closed.address, hangs, closes] {
        let few = |setup: Setup| {
            let setup = setup.env("OTEL_BSP_MAX_QUEUE_SIZE", "64").env("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", "32");
            exported_to(&format!("http://{collector}"))(setup)
        };
        let traffic = Traffic::start(few).await;
        // More spans than the buffer holds.
        let ids = traffic.service.send_all(emails("ada", 100)).await;
        traffic.service.wait_for_all(&ids, Status::SuccessSent).await;
        let log = traffic.service.log();
        assert!(log.lines().filter(|line| line.contains("\"opentelemetry")).count() <= 1, "{log}");
        traffic.service.finish().await;
    }
    peers.abort();
}

#[tokio::test]
async fn log_lines_have_the_callers_trace_and_the_log_level_can_be_reloaded() {
    let traffic = Traffic::start(|setup| setup.set("telemetry.log_level", "info")).await;
    let settled = |id: &str| {
        let lines: Vec<serde_json::Value> =
            traffic.service.log().lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        lines.into_iter().find(|line| line["message"] == "settled" && line["message_id"] == id)
    };
    let send = async |name: &str| {
        let mut call = tonic::Request::new(email_to(name));
        call.metadata_mut().insert("traceparent", format!("00-{TRACE}-{CALLER}-01").parse().unwrap());
        call.metadata_mut().insert("x-correlation-id", "order-7".parse().unwrap());
        let mut client = EmailServiceClient::connect(traffic.service.url().to_owned()).await.unwrap();
        let id = client.send_email(call).await.unwrap().into_inner().message_id;
        traffic.service.wait_for(&id, Status::SuccessSent).await;
        id
    };
    let quiet = send("ada@example.net").await;
    assert!(settled(&quiet).is_none());

    traffic.service.reload(r#"log_level = "info""#, r#"log_level = "info,postrider=debug""#);
    traffic.service.wrote("log level reloaded").await;
    let loud = send("eve@example.net").await;
    until("it is written", || async { settled(&loud).is_some() }).await;
    let line = settled(&loud).unwrap();
    assert_eq!((line["trace_id"].as_str(), line["correlation_id"].as_str()), (Some(TRACE), Some("order-7")));
    traffic.service.finish().await;
}
