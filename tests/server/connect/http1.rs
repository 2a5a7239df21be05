//! Clients that use HTTP/1.1 in all its ways, or slowly.

use std::time::Duration;

use futures_util::future::select_all;
use postrider_test_support::{
    caller::WAIT_TIMEOUT,
    clock::skip_time,
    json_caller::{JsonAnswer, JsonCaller, email},
    service::{Service, service, service_with},
};
use tokio::{io::AsyncWriteExt as _, time::timeout};

use super::{KEY, SEND, Socket, admit, head, request};

const AUTHORIZATION: &str = "Authorization: Bearer billing-key";
const EXPECT: &str = "Expect: 100-continue";

/// A service with a client, in which no time limit ends what a test waits for.
async fn service_with_long_timeouts() -> Service {
    service_with(|settings| {
        admit(settings);
        (settings.server.handshake_timeout, settings.server.call_timeout) = (2 * WAIT_TIMEOUT, 2 * WAIT_TIMEOUT);
    })
    .await
}

/// A connection that has had an authenticated call.
async fn used(service: &Service) -> Socket {
    let mut socket = Socket::with(service.address, &request(&[AUTHORIZATION], &email().to_string())).await;
    socket.answer().await.ok();
    socket
}

/// A connection whose call waits for its body.
async fn waiting_for_body(service: &Service) -> Socket {
    let mut socket = Socket::with(service.address, &head(&[AUTHORIZATION, EXPECT, "Content-Length: 100"])).await;
    assert_eq!(socket.answer().await.status, 100);
    socket
}

#[tokio::test]
async fn one_connection_takes_pipelined_chunked_and_invalid_requests() {
    let service = service_with_long_timeouts().await;
    let json = email().to_string();
    let (first, second) = json.split_at(10);
    let chunks = format!("a\r\n{first}\r\n{:x};a=b\r\n{second}\r\n0\r\nX-Client-Id: other\r\n\r\n", second.len());
    let upgrade = [AUTHORIZATION, "Connection: Upgrade, HTTP2-Settings", "Upgrade: h2c", "HTTP2-Settings: AAMAAABk"];
    let requests = [
        (request(&[AUTHORIZATION], &json), 200),
        (head(&[AUTHORIZATION, "Transfer-Encoding: chunked"]) + &chunks, 200),
        (request(&[AUTHORIZATION], "{"), 400),
        (head(&[AUTHORIZATION]), 400),
        // Java's client asks for this by default.
        (request(&upgrade, &json), 200),
        (request(&[AUTHORIZATION], &json).replace("HTTP/1.1", "HTTP/1.0"), 200),
    ];
    let all: String = requests.iter().map(|(request, _)| request.as_str()).collect();
    let mut socket = Socket::with(service.address, &all).await;
    for (request, status) in requests {
        assert_eq!(socket.answer().await.status, status, "{request}");
    }
    socket.closed().await;
    assert_eq!(service.database.count("message where client = 'billing'").await, 4);
}

#[tokio::test]
async fn a_client_is_told_to_continue_only_if_its_key_and_size_are_accepted() {
    let service = service_with_long_timeouts().await;
    let json = email().to_string();
    let length = format!("Content-Length: {}", json.len());
    let mut socket = Socket::with(service.address, &head(&[AUTHORIZATION, EXPECT, &length])).await;
    assert_eq!(socket.answer().await.status, 100);
    socket.write(&json).await;
    socket.answer().await.ok();
    for (headers, reason) in [
        (&[EXPECT, &length][..], "CREDENTIALS_MISSING"),
        (&[AUTHORIZATION, EXPECT, "Content-Length: 50000000"], "REQUEST_TOO_LARGE"),
    ] {
        let mut socket = Socket::with(service.address, &head(headers)).await;
        let answer = socket.answer().await;
        assert_eq!((answer.error().2, answer.headers["connection"].to_str().unwrap()), (reason, "close"));
        socket.closed().await;
    }
}

/// Python's clients work so. The body is larger than the buffers of the sockets.
#[tokio::test]
async fn a_client_that_reads_only_after_it_has_sent_everything_gets_its_refusal() {
    let service = service_with_long_timeouts().await;
    let mut socket = Socket::with(service.address, &request(&[], &" ".repeat(20_000_000))).await;
    assert_eq!(socket.answer().await.error(), (401, "unauthenticated", "CREDENTIALS_MISSING"));
}

#[tokio::test]
async fn a_connection_without_an_authenticated_call_gets_one_request() {
    let service = service_with_long_timeouts().await;
    let check = request(&[], "{}").replace("postrider.v1.EmailService/SendEmail", "grpc.health.v1.Health/Check");
    let mut socket = Socket::with(service.address, &check.repeat(2)).await;
    socket.answer().await.ok();
    socket.closed().await;
}

#[tokio::test]
async fn a_broken_request_stores_nothing() {
    let service = service().await;
    let json = email().to_string();
    let chunks = format!("{:x}\r\n{json}\r\nnot a size\r\n", json.len());
    let mut socket = Socket::with(service.address, &(head(&["Transfer-Encoding: chunked"]) + &chunks)).await;
    assert_eq!(socket.answer().await.violation(), "request: has an incomplete body, or an invalid chunk");
    let mut socket = Socket::with(service.address, &(head(&["Content-Length: 1000"]) + &json)).await;
    socket.0.shutdown().await.unwrap();
    assert_eq!(socket.answer().await.status, 400);
    assert_eq!(Socket::with(service.address, "EHLO shop.example\r\n\r\n").await.answer().await.status, 400);
    assert_eq!(service.database.count("message").await, 0);
}

#[tokio::test]
async fn slow_headers_end_with_the_handshake_and_a_slow_body_with_the_call() {
    let service = service_with(|settings| settings.server.handshake_timeout = Duration::from_millis(100)).await;
    for partial_head in ["PO", head(&[]).trim_end()] {
        Socket::with(service.address, partial_head).await.closed().await;
    }
    let service = service.beside(|settings| settings.server.call_timeout = Duration::from_millis(100)).await;
    let mut socket = Socket::with(service.address, &(head(&["Content-Length: 100"]) + "{")).await;
    assert_eq!(socket.answer().await.error(), (504, "deadline_exceeded", "DEADLINE_PASSED"));
    socket.closed().await;
}

#[tokio::test]
async fn connections_that_never_finish_their_headers_are_limited() {
    let service = service_with_long_timeouts().await;
    let mut strangers = Vec::new();
    for _ in 0..=100 {
        strangers.push(Socket::with(service.address, head(&[]).trim_end()).await);
    }
    select_all(strangers.iter_mut().map(|stranger| Box::pin(stranger.closed()))).await;
    JsonAnswer::to(JsonCaller::new(service.address).post(SEND).bearer_auth(KEY).json(&email())).await.ok();
}

#[tokio::test]
async fn a_stranger_gives_way_to_a_client_and_a_client_keeps_its_connection() {
    let service = service_with(|settings| {
        admit(settings);
        (settings.server.max_connections, settings.server.handshake_timeout) = (2, 2 * WAIT_TIMEOUT);
    })
    .await;
    let mut first = used(&service).await;
    let mut stranger = Socket::with(service.address, "POST /").await;
    let _second = used(&service).await;
    stranger.closed().await;
    Socket::with(service.address, "").await.closed().await;
    first.write(&request(&[AUTHORIZATION], &email().to_string())).await;
    first.answer().await.ok();
}

#[tokio::test]
async fn an_idle_connection_is_closed_at_its_maximum_age() {
    let service = service_with(|settings| settings.server.max_connection_age = Some(WAIT_TIMEOUT)).await;
    let mut idle = used(&service).await;
    skip_time(WAIT_TIMEOUT).await;
    idle.closed().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_stop_finishes_calls_and_waits_for_no_idle_or_stalled_connection() {
    let service = service_with_long_timeouts().await;
    let mut idle = used(&service).await;
    let _slow_headers = Socket::with(service.address, "POST /").await;
    let mut refused = Socket::with(service.address, &head(&["Content-Length: 100"])).await;
    assert_eq!(refused.answer().await.status, 401);
    let mut stalled = waiting_for_body(&service).await;
    let (database, held) = (service.database.clone(), service.hold_commits().await);
    let mut busy = Socket::with(service.address, &request(&[AUTHORIZATION], &email().to_string())).await;
    service.commit_held().await;

    let stopped = service.stop();
    idle.closed().await;
    assert_eq!(stalled.answer().await.error(), (503, "unavailable", "STOPPING"));
    drop(held);
    let answer = busy.answer().await;
    assert_eq!((answer.status, answer.headers["connection"].to_str().unwrap()), (200, "close"));
    timeout(WAIT_TIMEOUT, stopped).await.expect("the stop is not delayed").unwrap().unwrap();
    assert_eq!(database.count("message").await, 2);
}
