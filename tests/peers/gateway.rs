//! From Python's grpcio to an HTTP gateway, which gets the caller's trace and correlation id.

use postrider_devtools::sandbox::inbox::Mail;
use postrider_test_support::program::Program;
use serde_json::Value;

use super::{gateway, send_specimens};

const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";

/// What the gateway gets besides the message: trace, correlation id and idempotency key.
fn told(mail: &Mail) -> [&str; 3] {
    ["traceparent", "x-correlation-id", "idempotency-key"].map(|name| mail.http_header(name).unwrap_or_default())
}

#[tokio::test]
#[ignore = "needs python"]
async fn the_callers_trace_and_correlation_id_reach_the_gateway() {
    let (sink, settings) = gateway().await;
    let program = Program::serve(&settings).await;
    let traceparent = format!("traceparent=00-{TRACE}-00f067aa0ba902b7-01");
    let metadata = [traceparent.as_str(), "tracestate=shop=42", "x-correlation-id=order 4711", "x-client-id=shop"];
    let ids = send_specimens(&program, 1, &metadata).await;

    let mail = &sink.inbox().all()[0];
    let [parent, correlation, key] = told(mail);
    assert_eq!((correlation, key), ("order 4711", ids[0].as_str()));
    assert_eq!(mail.http_header("tracestate"), Some("shop=42"));
    assert_eq!(parent.split('-').nth(1), Some(TRACE), "{parent}");
    let client: String = program.database().scalar("select client from message").await;
    assert_eq!(client, "shop");

    let json: Value = serde_json::from_slice(mail.content.bytes().expect("it is kept")).expect("JSON");
    assert_eq!(json["from"]["name"], "Магазин «Ёж»");
    assert_eq!(json["attachments"][0]["filename"], "Счёт-фактура № 4711.pdf");
    assert_eq!(json["attachments"][1]["content_id"], "logo@shop");
    assert_eq!(json["metadata"]["заказ"], "4711");
    assert_eq!(sink.inbox().counts().duplicates, 0);
    program.stop().await;
}

#[tokio::test]
#[ignore = "needs python"]
async fn a_call_without_a_correlation_id_is_found_by_its_trace() {
    let (sink, settings) = gateway().await;
    let program = Program::serve(&settings).await;
    send_specimens(&program, 1, &[&format!("traceparent=00-{TRACE}-00f067aa0ba902b7-01")]).await;
    let [parent, correlation, _] = told(&sink.inbox().all()[0]).map(str::to_owned);
    assert_eq!((parent.split('-').nth(1), correlation.as_str()), (Some(TRACE), TRACE));
    program.stop().await;
}
