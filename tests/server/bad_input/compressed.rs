//! Many callers at a time, whose compressed requests are a thousandth of their real size. Each way in must stay within
//! the bound of `docs/performance.md`.

use std::io::Write as _;

use flate2::{Compression, write::GzEncoder};
use futures_util::future::join_all;
use postrider_test_support::{
    json_caller::client_builder,
    program::{NOBODY, Program, Workspace},
};
use prost::Message as _;
use reqwest::{RequestBuilder, StatusCode};
use serde_json::json;
use tonic::Code;

use super::case;

const MEGABYTE: usize = 1024 * 1024;
const CALLERS: usize = 100;
const REQUEST_BYTES: usize = 4 * MEGABYTE;
const INFLIGHT_BYTES: usize = 4 * REQUEST_BYTES;

/// The size of a request's content. With its other fields, the request is just below the limit.
const CONTENT_BYTES: usize = REQUEST_BYTES - 1_000;

const SEND: &str = "/postrider.v1.EmailService/SendEmail";

async fn serve() -> Program {
    let workspace = Workspace::new("").await;
    let settings = format!(
        r#"
        server.listen = "127.0.0.1:0"
        server.max_request_bytes = {REQUEST_BYTES}
        server.max_inflight_bytes = {INFLIGHT_BYTES}
        server.call_timeout = "5m"
        policy.max_message_bytes = {REQUEST_BYTES}
        telemetry.log_format = "json"
        checks.interval = "0s"
        web.listen = "127.0.0.1:0"
        events.listen = "127.0.0.1:0"
        {}"#,
        NOBODY.replace("[chains]", "events.secret = \"whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw\"\n[chains]")
    );
    workspace.write("postrider.toml", settings);
    // The bound does not depend on the number of cores, so the service gets the threads of a large machine.
    // The allocator returns freed memory after a delay. How much it holds depends on the speed of the machine, and can
    // exceed a budget as small as this one, so the delay is turned off.
    workspace.serve_with(&[("TOKIO_WORKER_THREADS", "16"), ("MIMALLOC_PURGE_DELAY", "0")]).await
}

fn compress(encoding: &str, content: &[u8]) -> Vec<u8> {
    if encoding == "zstd" {
        // A decoder keeps a window of its output, whose size the sender chooses.
        let mut encoder = zstd::Encoder::new(Vec::new(), 1).expect("an encoder");
        encoder.window_log(27).expect("the largest usual window");
        encoder.write_all(content).expect("memory");
        return encoder.finish().expect("memory");
    }
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(content).expect("memory");
    encoder.finish().expect("memory")
}

/// A request without a sender. It is refused once it is decoded, so only the bound for requests applies.
fn protobuf(bytes: usize) -> Vec<u8> {
    case("", &[], |_, email| (email.from, email.text) = (None, "a".repeat(bytes))).request.encode_to_vec()
}

fn json(bytes: usize) -> Vec<u8> {
    json!({ "email": { "text": "a".repeat(bytes) } }).to_string().into_bytes()
}

/// Sends the request from all callers, and returns the responses. `request` makes one with content of a given size.
async fn flood(program: &Program, request: impl Fn(usize) -> RequestBuilder) -> Vec<reqwest::Response> {
    let from_all = async |request: RequestBuilder| {
        let sent = join_all((0..CALLERS).map(|_| request.try_clone().expect("a body in memory").send())).await;
        sent.into_iter().map(|response| response.expect("answered")).collect::<Vec<_>>()
    };
    // Small requests first: the memory of connections, threads and code is not that of requests.
    from_all(request(100)).await;
    let idle = program.peak_memory();
    let responses = from_all(request(CONTENT_BYTES)).await;
    let taken = program.peak_memory().saturating_sub(idle);
    assert!(taken < 3 * INFLIGHT_BYTES, "{} MB", taken / MEGABYTE);
    responses
}

async fn flood_by_grpc(encoding: &str) {
    let (http, program) = (client_builder().http2_prior_knowledge().build().expect("a client"), serve().await);
    let request = |bytes| {
        let message = compress(encoding, &protobuf(bytes));
        let length = u32::try_from(message.len()).expect("a short message").to_be_bytes();
        let request = http.post(format!("{}{SEND}", program.address)).header("content-type", "application/grpc");
        request.header("grpc-encoding", encoding).body([&[1], &length[..], &message].concat())
    };
    let responses = flood(&program, request).await;
    let code = |response: &reqwest::Response| Code::from_bytes(response.headers()["grpc-status"].as_bytes());
    let codes: Vec<Code> = responses.iter().map(code).filter(|code| *code != Code::ResourceExhausted).collect();
    assert!(!codes.is_empty() && codes.iter().all(|code| *code == Code::InvalidArgument), "{codes:?}");
    program.stop().await;
}

async fn flood_by_http(media_type: &str, encode: fn(usize) -> Vec<u8>) {
    let (http, program) = (client_builder().build().expect("a client"), serve().await);
    let request = |bytes| {
        let request = http.post(format!("{}{SEND}", program.address)).header("content-type", media_type);
        request.header("content-encoding", "gzip").body(compress("gzip", &encode(bytes)))
    };
    let mut decoded = 0;
    for response in flood(&program, request).await {
        if response.status() != StatusCode::TOO_MANY_REQUESTS {
            let error = response.text().await.expect("a body");
            assert!(error.contains("email.from"), "{error}");
            decoded += 1;
        }
    }
    assert!(decoded > 0, "all were refused for lack of memory");
    program.stop().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn grpc_with_gzip_stays_within_the_memory_bound() {
    flood_by_grpc("gzip").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn grpc_with_zstd_stays_within_the_memory_bound() {
    flood_by_grpc("zstd").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn json_with_gzip_stays_within_the_memory_bound() {
    flood_by_http("application/json", json).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn protobuf_over_http_with_gzip_stays_within_the_memory_bound() {
    flood_by_http("application/proto", protobuf).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn events_the_console_and_zstd_over_http_are_not_decompressed() {
    let (http, program) = (client_builder().build().expect("a client"), serve().await);
    let events = format!("http://{}/events/nobody", program.logged_address("delivery events are received").await);
    let console = format!("http://{}/console/sign-in", program.logged_address("metrics and probes are served").await);
    let api = format!("{}{SEND}", program.address);
    for (url, encoding) in
        [(&events, "gzip"), (&events, "zstd"), (&console, "gzip"), (&console, "zstd"), (&api, "zstd")]
    {
        let request = |bytes| {
            let request = http.post(url).header("content-type", "application/json");
            request.header("content-encoding", encoding).body(compress(encoding, &json(bytes)))
        };
        for response in flood(&program, request).await {
            let status = response.status();
            assert!(status.is_client_error() || status == StatusCode::NOT_IMPLEMENTED, "{url}, {encoding}: {status}");
        }
    }
    program.stop().await;
}
