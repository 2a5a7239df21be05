//! The limits on the size and the memory of requests.

use std::{future::poll_fn, io::Write as _, time::Duration};

use flate2::{Compression, write::GzEncoder};
use futures_util::future::join_all;
use postrider_proto::v1::email_service_client::EmailServiceClient;
use postrider_test_support::{
    caller::{WAIT_TIMEOUT, email_to, until},
    clock::TestClock,
    json_caller::{JsonAnswer, JsonCaller, email},
    service::{Service, service_with},
};
use prost::Message as _;
use serde_json::{Value, json};
use tokio::{
    net::TcpStream,
    time::{sleep, timeout},
};
use tonic::{Code, codec::CompressionEncoding};

use super::{SEND, Socket, head, request};

const LIMIT: usize = 256 * 1024;

/// A service with the least memory that its limit for one request allows.
async fn small_service() -> Service {
    service_with(|settings| {
        settings.server.max_request_bytes = LIMIT;
        settings.server.max_inflight_bytes = Some(2 * LIMIT);
        settings.server.call_timeout = WAIT_TIMEOUT;
    })
    .await
}

/// A request whose JSON has that many bytes.
fn of_size(bytes: usize) -> Value {
    let mut request = email();
    request["email"]["text"] = json!("");
    request["email"]["text"] = json!("a".repeat(bytes - request.to_string().len()));
    request
}

#[tokio::test]
async fn the_limit_of_a_request_applies_to_its_json() {
    let service = small_service().await;
    for caller in JsonCaller::of_both_versions(service.address) {
        caller.call(SEND, &of_size(LIMIT)).await.ok();
        let refused = caller.call(SEND, &of_size(LIMIT + 1)).await;
        assert_eq!(refused.error(), (400, "out_of_range", "REQUEST_TOO_LARGE"));
        assert_eq!(refused.detail("ErrorInfo")["metadata"]["limit_bytes"], LIMIT.to_string());
    }
    let endless = head(&["Transfer-Encoding: chunked"]) + &format!("400\r\n{}\r\n", " ".repeat(1024)).repeat(257);
    assert_eq!(Socket::with(service.address, &endless).await.answer().await.error().2, "REQUEST_TOO_LARGE");
}

pub(super) fn gzip(content: impl AsRef<[u8]>) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(content.as_ref()).unwrap();
    encoder.finish().unwrap()
}

#[tokio::test]
async fn gzip_is_read_and_the_limits_count_its_content() {
    let service = small_service().await;
    let caller = JsonCaller::new(service.address);
    let post = |call: &str, codec: &str, body: Vec<u8>| {
        let request = caller.post(call).header("content-type", format!("application/{codec}"));
        request.header("content-encoding", "gzip").body(body)
    };
    let send = |body| JsonAnswer::to(post(SEND, "json", body));
    send(gzip(of_size(LIMIT).to_string())).await.ok();
    assert_eq!(send(gzip(of_size(LIMIT + 1).to_string())).await.error().2, "REQUEST_TOO_LARGE");
    let binary = post(SEND, "proto", gzip(email_to("ada@example.net").encode_to_vec()));
    assert_eq!(binary.send().await.unwrap().status(), 200);
    JsonAnswer::to(post("OperatorService/ListLanes", "json", Vec::new())).await.ok();
    let whole = gzip(email().to_string());
    for damaged in [&whole[..whole.len() - 1], &b"{}"[..]] {
        assert!(send(damaged.to_vec()).await.violation().starts_with("request: is not gzip"));
    }
    assert_eq!(service.database.count("message").await, 2);
}

/// curl loses the response if the stream is reset. The body is larger than the windows of HTTP/2.
#[tokio::test]
async fn a_refused_request_of_http2_can_be_sent_to_its_end() {
    let service = small_service().await;
    let (client, connection) = h2::client::handshake(TcpStream::connect(service.address).await.unwrap()).await.unwrap();
    tokio::spawn(connection);
    for (content_type, status) in [("text/plain", 415), ("application/json", 400)] {
        let request = http::Request::post(format!("http://localhost/postrider.v1.{SEND}"));
        let request = request.header("content-type", content_type).header("content-length", 3_000_000);
        let mut client = client.clone().ready().await.unwrap();
        let (answer, mut body) = client.send_request(request.body(()).unwrap(), false).unwrap();
        assert_eq!(timeout(WAIT_TIMEOUT, answer).await.expect("in time").unwrap().status(), status);
        let mut left = 3_000_000;
        while left > 0 {
            body.reserve_capacity(left);
            let room = timeout(WAIT_TIMEOUT, poll_fn(|context| body.poll_capacity(context))).await.expect("in time");
            let room = room.expect("the stream is open").expect("the stream is not reset").min(left);
            left -= room;
            body.send_data(vec![b' '; room].into(), left == 0).expect("the stream is not reset");
        }
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn an_unfinished_body_takes_memory_from_all_calls_until_its_connection_ends() {
    let service = small_service().await;
    let (caller, grpc) = (JsonCaller::new(service.address), EmailServiceClient::new(service.channel().await));
    let whole = request(&[], &of_size(LIMIT).to_string());
    // There is no memory for two such requests. So one is refused, and the other waits for its last byte.
    let mut first = Socket::with(service.address, &whole[..whole.len() - 1]).await;
    let mut second = Socket::with(service.address, &whole[..whole.len() - 1]).await;
    let refused = tokio::select! {
        answer = first.answer() => answer,
        answer = second.answer() => answer,
    };
    assert_eq!(refused.error(), (429, "resource_exhausted", "OVERLOADED"));
    let mut large = email_to("ada@example.net");
    (large.validate_only, large.email.as_mut().unwrap().text) = (true, "a".repeat(LIMIT - 1_000));
    let is_refused = async || {
        let answer = grpc.clone().send_email(large.clone()).await;
        answer.is_err_and(|status| status.code() == Code::ResourceExhausted)
    };
    until("a large gRPC call is refused", is_refused).await;
    caller.call(SEND, &email()).await.ok();
    drop((first, second));
    until("the memory is free", async || caller.call(SEND, &of_size(LIMIT)).await.status == 200).await;
}

#[tokio::test]
async fn values_are_counted_before_they_are_decoded() {
    let service = small_service().await;
    let caller = JsonCaller::new(service.address);
    // Decoding would find the unknown field first.
    let with_values = |count| json!({"a": vec![0; count]});
    assert_eq!(caller.call(SEND, &with_values(50_000)).await.violation(), "request: has more than 50000 values");
    let too_much_memory = caller.call("OperatorService/ListMessages", &with_values(10_000)).await;
    assert_eq!(too_much_memory.error(), (400, "out_of_range", "REQUEST_TOO_LARGE"));
    assert_eq!(caller.call(SEND, &with_values(100)).await.violation(), "a: is not a known field");
}

#[tokio::test]
async fn the_limit_of_metadata_applies_to_headers() {
    let service = small_service().await;
    for caller in JsonCaller::of_both_versions(service.address) {
        let send = |bytes| JsonAnswer::to(caller.post(SEND).header("x-much", "x".repeat(bytes)).json(&email()));
        send(15_000).await.ok();
        assert_eq!(send(20_000).await.detail("ErrorInfo")["metadata"]["limit_bytes"], "16384");
    }
    let far_too_much = head(&[&format!("X-Much: {}", "x".repeat(1_000_000))]);
    assert_eq!(Socket::with(service.address, &far_too_much).await.answer().await.status, 431);
}

/// Each body stops halfway for a moment, so that all are under way together.
#[tokio::test]
async fn a_burst_of_unknown_sizes_waits_for_memory() {
    let service = service_with(|settings| {
        settings.process.memory_bytes = Some(64 << 20);
        settings.server.call_timeout = WAIT_TIMEOUT;
    })
    .await;
    // A request waits for memory for 10 seconds at most, and a busy machine can need longer for those before it.
    let _clock = TestClock::slow();
    // The budget is 4 MiB, so the last one goes alone.
    let sizes = || [400_000; 20].into_iter().chain([1_000, 5_000_000]);
    let json = |bytes| {
        let mut request = of_size(bytes);
        request["validateOnly"] = json!(true);
        request.to_string()
    };
    let chunked = async |bytes| {
        let json = json(bytes);
        let chunk = |part: &str| format!("{:x}\r\n{part}\r\n", part.len());
        let (first, second) = json.split_at(bytes * 3 / 4);
        let mut socket = Socket::with(service.address, &(head(&["Transfer-Encoding: chunked"]) + &chunk(first))).await;
        // This is 100 ms of real time.
        sleep(Duration::from_millis(2)).await;
        socket.write(&(chunk(second) + &chunk(""))).await;
        socket.answer().await.ok();
    };
    let [http1, http2] = JsonCaller::of_both_versions(service.address);
    let announced = async |bytes| {
        JsonAnswer::to(http1.post(SEND).header("content-type", "application/json").body(json(bytes))).await.ok();
    };
    tokio::join!(join_all(sizes().map(chunked)), announced(5_000_000));

    let requests: Vec<_> = sizes().map(|bytes| http2.post(SEND).body(gzip(json(bytes)))).collect();
    let compressed = async |request: reqwest::RequestBuilder| {
        JsonAnswer::to(request.header("content-type", "application/json").header("content-encoding", "gzip"))
            .await
            .ok();
    };
    join_all(requests.into_iter().map(compressed)).await;

    let grpc = EmailServiceClient::new(service.channel().await).send_compressed(CompressionEncoding::Gzip);
    let by_grpc = async |bytes| {
        let mut request = email_to("ada@example.net");
        (request.validate_only, request.email.as_mut().unwrap().text) = (true, "a".repeat(bytes));
        grpc.clone().send_email(request).await.expect("it waits for memory");
    };
    join_all(sizes().map(by_grpc)).await;
}
