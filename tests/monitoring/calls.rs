//! The spans of calls: their status, their message, and when they end.

use opentelemetry_proto::tonic::trace::v1::Span;
use postrider_proto::v1::{
    GetStatusRequest, SendEmailRequest, WatchStatusRequest, email_service_client::EmailServiceClient,
};
use postrider_test_support::caller::{email_to, until};
use time::OffsetDateTime;

use super::{
    collector::{self, Received, attribute},
    service::hex,
    traffic::Traffic,
};

/// A service that exports spans, and the ID of a message that is due in an hour.
async fn with_scheduled_message(log_level: &str) -> (Traffic, Received, String) {
    let (address, received) = collector::start().await;
    let traffic = Traffic::start(|setup| {
        setup
            .env("OTEL_EXPORTER_OTLP_ENDPOINT", &format!("http://{address}"))
            .env("OTEL_BSP_SCHEDULE_DELAY", "50")
            .set("telemetry.log_level", log_level)
    })
    .await;
    let send_at = prost_types::Timestamp { seconds: OffsetDateTime::now_utc().unix_timestamp() + 3_600, nanos: 0 };
    let email =
        SendEmailRequest { send_at: Some(send_at), correlation_id: "order-7".into(), ..email_to("ada@example.net") };
    let id = traffic.service.send(email).await;
    (traffic, received, id)
}

/// Waits for the span of a call that has ended with that code.
async fn ended(received: &Received, method: &str, code: &str) -> Span {
    let name = format!("postrider.v1.EmailService/{method}");
    let has_code = |span: &Span| attribute(&span.attributes, "rpc.status_code").as_deref() == Some(code);
    let find = || received.spans().into_iter().find(|span| span.name == name && has_code(span));
    until(&format!("{method} ends with {code}"), || async { find().is_some() }).await;
    let span = find().unwrap();
    assert_eq!(attribute(&span.attributes, "rpc.response.status_code"), None);
    span
}

#[tokio::test]
async fn a_call_names_its_message_and_its_log_lines_name_its_span() {
    let (traffic, received, id) = with_scheduled_message("info,postrider=debug").await;
    traffic.service.status(&id).await;
    traffic.service.cancel(&id).await;

    let read = ended(&received, "GetStatus", "OK").await;
    let ids = ["messaging.message.id", "postrider.correlation_id"].map(|key| attribute(&read.attributes, key));
    assert_eq!(ids, [Some(id.clone()), Some("order-7".into())]);
    let cancel = ended(&received, "CancelEmail", "OK").await;
    assert_eq!(attribute(&cancel.attributes, "messaging.message.id"), Some(id));
    let log = traffic.service.log();
    let line = log.lines().find(|line| line.contains("a message was canceled")).unwrap();
    assert_eq!(serde_json::from_str::<serde_json::Value>(line).unwrap()["span_id"], hex(&cancel.span_id));
    traffic.service.kill().await;
}

#[tokio::test]
async fn the_span_of_a_stream_ends_with_the_stream_and_has_its_code() {
    let (traffic, received, id) = with_scheduled_message("info").await;
    let client = EmailServiceClient::new(traffic.service.channel());
    let watch = async || {
        let request = WatchStatusRequest { message_id: id.clone(), ..Default::default() };
        let mut stream = client.clone().watch_status(request).await.unwrap().into_inner();
        stream.message().await.unwrap();
        stream
    };
    let (abandoned, mut followed) = (watch().await, watch().await);
    traffic.service.status(&id).await;
    let meanwhile = ended(&received, "GetStatus", "OK").await;

    drop(abandoned);
    let canceled = ended(&received, "WatchStatus", "CANCELLED").await;
    traffic.service.cancel(&id).await;
    while followed.message().await.unwrap().is_some() {}
    let finished = ended(&received, "WatchStatus", "OK").await;

    for span in [canceled, finished] {
        assert!(span.end_time_unix_nano > meanwhile.end_time_unix_nano);
        assert_eq!(attribute(&span.attributes, "messaging.message.id").as_ref(), Some(&id));
        assert_eq!(attribute(&span.attributes, "error.type"), None);
    }
    traffic.service.kill().await;
}

#[tokio::test]
async fn a_stream_that_the_server_ends_has_the_error_of_its_trailers() {
    let (traffic, received, id) = with_scheduled_message("info").await;
    let request = WatchStatusRequest { message_id: id, ..Default::default() };
    let mut client = EmailServiceClient::new(traffic.service.channel());
    let mut stream = client.watch_status(request).await.unwrap().into_inner();
    stream.message().await.unwrap();

    traffic.service.terminate();

    let error = stream.message().await.unwrap_err();
    assert_eq!(error.metadata().get("grpc-retry-pushback-ms").unwrap(), "1000");
    let span = ended(&received, "WatchStatus", "UNAVAILABLE").await;
    assert_eq!(attribute(&span.attributes, "error.type").as_deref(), Some("UNAVAILABLE"));
}

#[tokio::test]
async fn a_call_that_is_canceled_before_its_answer_says_so() {
    let (traffic, received, id) = with_scheduled_message("info").await;
    let address = traffic.service.url().trim_start_matches("http://");
    let socket = tokio::net::TcpStream::connect(address).await.unwrap();
    let (mut connection, driver) = h2::client::handshake(socket).await.unwrap();
    tokio::spawn(driver);
    let url = format!("http://{address}/postrider.v1.EmailService/BatchGetStatus");
    let request = http::Request::post(url).header("content-type", "application/grpc").body(()).unwrap();
    let (_answer, mut body) = connection.send_request(request, false).unwrap();
    // The call has begun by the time that a later one is exported.
    EmailServiceClient::new(traffic.service.channel())
        .get_status(GetStatusRequest { message_id: id, ..Default::default() })
        .await
        .unwrap();
    ended(&received, "GetStatus", "OK").await;

    body.send_reset(h2::Reason::CANCEL);

    ended(&received, "BatchGetStatus", "CANCELLED").await;
    traffic.service.kill().await;
}
