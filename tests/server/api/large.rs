//! Many large requests and answers: their memory is bounded, and calls beyond the limit wait or may be retried.

use std::{
    convert::Infallible,
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};

use bytes::Bytes;
use http_body::Frame;
use postrider_proto::v1::{Attachment, BatchGetStatusRequest, SendEmailRequest};
use postrider_test_support::{
    caller::WAIT_TIMEOUT,
    clock::TestClock,
    json_caller::{JsonAnswer, JsonCaller},
    service::{Service, service_with},
};
use prost::Message as _;
use serde_json::json;
use tokio::{net::TcpStream, sync::mpsc, task::JoinHandle, time::timeout};
use tonic::{Code, codec::CompressionEncoding};

use super::{client, refused, request};

const MEGABYTE: usize = 1024 * 1024;

/// A request with an attachment of that size, which compresses well.
fn large(bytes: usize) -> SendEmailRequest {
    let attachment = Attachment { filename: "a.txt".into(), content: vec![b'a'; bytes].into(), ..Default::default() };
    let mut request = request();
    request.email.as_mut().expect("an email").attachments.push(attachment);
    request
}

/// A service with 8 MB for requests, 7 MB of it for large ones.
async fn small_service() -> Service {
    service_with(|settings| settings.server.max_inflight_bytes = Some(8 * MEGABYTE)).await
}

/// A call whose body the test sends in parts.
struct Upload {
    rest: Bytes,
    pieces: mpsc::Sender<Bytes>,
    answer: JoinHandle<reqwest::Response>,
}

impl Upload {
    /// Starts a call of SendEmail.
    fn begin(service: &Service, request: &SendEmailRequest) -> Self {
        // The client needs a crypto provider. Another test may have installed it already.
        drop(postrider_config::crypto_provider().install_default());
        let http = reqwest::Client::builder().http2_prior_knowledge().build().expect("a client");
        let length = u32::try_from(request.encoded_len()).expect("a length").to_be_bytes();
        let (pieces, body) = mpsc::channel(1);
        let call = http
            .post(format!("http://{}/postrider.v1.EmailService/SendEmail", service.address))
            .header("content-type", "application/grpc")
            .header("te", "trailers")
            .body(reqwest::Body::wrap(Pieces(body)));
        let answer = tokio::spawn(async move { call.send().await.expect("answered") });
        Self { rest: [&[0], &length[..], &request.encode_to_vec()].concat().into(), pieces, answer }
    }

    /// Sends that many more bytes. When this returns, the server has read all but the last two megabytes: the server
    /// buffers at most one, and the client another.
    async fn send(&mut self, bytes: usize) {
        let mut now = self.rest.split_to(bytes.min(self.rest.len()));
        while !now.is_empty() {
            let piece = now.split_to(now.len().min(64 * 1024));
            self.pieces.send(piece).await.expect("the call goes on");
        }
    }

    /// Sends the rest, and returns the gRPC code.
    async fn finish(mut self) -> Code {
        self.send(usize::MAX).await;
        drop(self.pieces);
        let answer = timeout(WAIT_TIMEOUT, self.answer).await.expect("in time").expect("no panic");
        // A successful response has its code in the trailers.
        let code = answer.headers().get("grpc-status").map_or(0, |code| code.to_str().unwrap().parse().unwrap());
        Code::from_i32(code)
    }
}

struct Pieces(mpsc::Receiver<Bytes>);

impl http_body::Body for Pieces {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        self.0.poll_recv(context).map(|piece| piece.map(|piece| Ok(Frame::data(piece))))
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn requests_beyond_the_memory_limit_may_be_retried() {
    let service = small_service().await;
    let mut first = Upload::begin(&service, &large(6 * MEGABYTE));
    first.send(6 * MEGABYTE).await;

    let status = client(&service).await.send_email(large(4 * MEGABYTE)).await.expect_err("the memory is in use");
    let details = refused(&status, Code::ResourceExhausted, "OVERLOADED");
    assert!(details.retry_info().expect("RetryInfo").retry_delay.is_some());
    client(&service).await.send_email(request()).await.expect("a small request is accepted");

    assert_eq!(first.finish().await, Code::Ok);
    client(&service).await.send_email(large(4 * MEGABYTE)).await.expect("the memory is free again");
}

#[tokio::test]
#[ignore = "slow"]
async fn an_upload_that_never_ends_releases_its_memory() {
    let service = service_with(|settings| {
        settings.server.max_inflight_bytes = Some(8 * MEGABYTE);
        settings.server.call_timeout = Duration::from_secs(5);
    })
    .await;
    let _clock = TestClock::without_stalls();
    let mut first = Upload::begin(&service, &large(6 * MEGABYTE));
    first.send(6 * MEGABYTE).await;
    client(&service).await.send_email(large(4 * MEGABYTE)).await.expect_err("the memory is in use");
    let answer = timeout(WAIT_TIMEOUT, first.answer).await.expect("in time").expect("no panic");
    assert_eq!(answer.headers()["grpc-status"], (Code::DeadlineExceeded as i32).to_string().as_str());
    client(&service).await.send_email(large(4 * MEGABYTE)).await.expect("the memory is free again");
}

#[tokio::test]
#[ignore = "slow"]
async fn a_compressed_request_counts_with_its_uncompressed_size() {
    let service = small_service().await;
    for encoding in [CompressionEncoding::Gzip, CompressionEncoding::Zstd] {
        let mut compressed = client(&service).await.send_compressed(encoding);
        let status = compressed.send_email(large(8 * MEGABYTE)).await.expect_err("too much");
        refused(&status, Code::ResourceExhausted, "OVERLOADED");
        for _ in 0..3 {
            compressed.send_email(large(6 * MEGABYTE)).await.expect("accepted, since all memory was released");
        }
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn content_counts_until_its_answer_is_read_and_further_reads_wait() {
    let service = small_service().await;
    let id = client(&service).await.send_email(large(MEGABYTE)).await.expect("accepted").into_inner().message_id;
    let (caller, which) = (JsonCaller::new(service.address), json!({"messageId": id}));
    let length = u8::try_from(id.len()).unwrap();
    let framed = [&[0, 0, 0, 0, length + 2, 0x0a, length][..], id.as_bytes()].concat();
    for (content_type, body) in [("application/grpc", framed), ("application/json", which.to_string().into_bytes())] {
        // The window of this client is far smaller than the answer.
        let (h2, connection) = h2::client::handshake(TcpStream::connect(service.address).await.unwrap()).await.unwrap();
        tokio::spawn(connection);
        let head = http::Request::post("http://localhost/postrider.v1.OperatorService/GetMessage");
        let head = head.header("content-type", content_type).body(()).unwrap();
        let (answer, mut upload) = h2.ready().await.unwrap().send_request(head, false).unwrap();
        upload.send_data(body.into(), true).unwrap();
        let mut unread = timeout(WAIT_TIMEOUT, answer).await.expect("in time").unwrap().into_body();

        for call in ["OperatorService/GetMessage", "OperatorService/ResendMessage"] {
            let waiting = caller.post(call).header("connect-timeout-ms", 200).json(&which);
            assert_eq!(JsonAnswer::to(waiting).await.error().2, "DEADLINE_PASSED", "{call}");
        }
        let status = client(&service).await.send_email(large(4 * MEGABYTE)).await.expect_err("the memory is in use");
        refused(&status, Code::ResourceExhausted, "OVERLOADED");
        client(&service).await.send_email(large(MEGABYTE)).await.expect("the other half is free");

        let mut received = 0;
        while let Some(piece) = timeout(WAIT_TIMEOUT, unread.data()).await.expect("in time") {
            let bytes = piece.expect("the answer is whole").len();
            unread.flow_control().release_capacity(bytes).unwrap();
            received += bytes;
        }
        assert!(received > 2 * MEGABYTE, "{received}");
        caller.call("OperatorService/GetMessage", &which).await.ok();
    }
}

#[tokio::test]
async fn an_answer_quotes_only_the_beginning_of_a_long_message_id() {
    let service = small_service().await;
    let request = BatchGetStatusRequest { message_ids: vec!["x".repeat(MEGABYTE)] };
    let answer = client(&service).await.batch_get_status(request).await.expect("answered").into_inner();
    assert_eq!(answer.errors[0].message_id, "x".repeat(255) + "…");
}
