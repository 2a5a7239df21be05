//! Clients that make the server hold uncounted memory, or memory reserved for others.

use std::time::Duration;

use postrider_proto::v1::{SendEmailRequest, email_service_client::EmailServiceClient};
use postrider_test_support::{
    clock::TestClock,
    service::{Service, service_with},
};
use tokio_stream::StreamExt as _;
use tonic::{
    Code, Request,
    client::Grpc,
    codec::{CompressionEncoding, Streaming},
    codegen::http::uri::PathAndQuery,
};
use tonic_prost::ProstCodec;
use tonic_reflection::pb::v1::{
    ServerReflectionRequest, ServerReflectionResponse, server_reflection_client::ServerReflectionClient,
    server_reflection_request::MessageRequest,
};

use super::{admit, email, keyed, lazy, reason, with_key};

const MEGABYTE: usize = 1024 * 1024;

/// An email with a text of that size, which compresses well.
fn large(bytes: usize) -> SendEmailRequest {
    let mut request = email();
    request.email.as_mut().expect("an email").text = "a".repeat(bytes);
    request
}

/// Sends that many reflection requests of that size, and leaves the call open. `None` if the server ends it.
async fn ask(service: &Service, times: usize, bytes: usize) -> Option<Streaming<ServerReflectionResponse>> {
    let question = ServerReflectionRequest {
        host: "x".repeat(bytes),
        message_request: Some(MessageRequest::ListServices(String::new())),
    };
    let questions = tokio_stream::iter(std::iter::repeat_n(question, times)).chain(tokio_stream::pending());
    let mut client = ServerReflectionClient::new(lazy(service));
    let mut answers = client.server_reflection_info(questions).await.expect("it needs no key").into_inner();
    for _ in 0..times {
        answers.message().await.ok().flatten()?;
    }
    Some(answers)
}

#[tokio::test]
async fn unauthenticated_clients_use_no_memory_for_requests() {
    let service = service_with(|settings| {
        admit(settings, "billing", keyed("billing-key"));
        settings.server.max_inflight_bytes = Some(2 * MEGABYTE);
    })
    .await;
    assert!(ask(&service, 1, MEGABYTE).await.is_none(), "no name is that long");
    let _open = ask(&service, 500, 4_000).await.expect("answered");
    let mut client = EmailServiceClient::new(lazy(&service));
    client.send_email(with_key(large(MEGABYTE), "billing-key")).await.expect("the memory is free");
}

#[tokio::test]
async fn a_compressed_request_is_decompressed_only_when_it_is_complete() {
    let service = service_with(|settings| {
        settings.server.max_request_bytes = MEGABYTE;
        settings.server.call_timeout = Duration::from_secs(1);
    })
    .await;
    let mut client = Grpc::new(lazy(&service)).send_compressed(CompressionEncoding::Gzip);
    // With an end of the body, or without one.
    let mut send = async |has_end: bool| {
        // Once decompressed, it is found to be too large.
        let request = tokio_stream::once(large(2 * MEGABYTE));
        let rest = tokio_stream::pending().take(usize::from(!has_end));
        client.ready().await.expect("it listens");
        let path = PathAndQuery::from_static("/postrider.v1.EmailService/SendEmail");
        let codec = ProstCodec::<SendEmailRequest, ()>::default();
        client.client_streaming(Request::new(request.chain(rest)), path, codec).await.expect_err("refused")
    };
    let clock = TestClock::slow();
    assert_eq!(reason(&send(true).await), (Code::OutOfRange, "REQUEST_TOO_LARGE".into()));
    drop(clock);
    assert_eq!(reason(&send(false).await), (Code::DeadlineExceeded, "DEADLINE_PASSED".into()));
}
