//! Bytes that are not a request, over plain HTTP/2.

use postrider_test_support::program::{NOBODY, Program};
use prost::Message as _;
use tonic::{Code, Status};

use super::{case, client, goes_on};

/// Posts a body to SendEmail, framed as one gRPC message, and returns the gRPC status.
async fn post(http: &reqwest::Client, program: &Program, message: &[u8]) -> Status {
    let length = u32::try_from(message.len()).expect("a short message").to_be_bytes();
    let response = http
        .post(format!("{}/postrider.v1.EmailService/SendEmail", program.address))
        .header("content-type", "application/grpc")
        .header("te", "trailers")
        .body([&[0], &length[..], message].concat())
        .send()
        .await
        .expect("answered");
    Status::from_header_map(response.headers()).expect("a refusal is in the headers")
}

#[tokio::test]
async fn bytes_that_are_not_a_request_are_refused() {
    // The client needs a crypto provider. Another test may have installed it already.
    drop(postrider_config::crypto_provider().install_default());
    let http = reqwest::Client::builder().http2_prior_knowledge().build().expect("a client");
    let program = Program::serve(NOBODY).await;
    let good = case("good", &[], |_, _| {}).request.encode_to_vec();
    // A subject that is not UTF-8: the third byte of "Invoice".
    let offset = good.windows(7).position(|window| window == b"Invoice").expect("the subject");
    let mut not_utf8 = good.clone();
    not_utf8[offset + 2] = 0xff;
    let bodies = [&b"\xff\xff\xff\xff"[..], &good[..good.len() - 1], &not_utf8, &[0x12; 4096]];
    for body in bodies {
        assert_eq!(post(&http, &program, body).await.code(), Code::InvalidArgument, "{:?}", &body[..4]);
        assert_eq!(program.stored().await, [0; 4]);
    }
    goes_on(&program, &mut client(&program).await).await;
    program.stop().await;
}

#[tokio::test]
async fn a_text_with_half_an_emoji_is_refused_with_its_field() {
    drop(postrider_config::crypto_provider().install_default());
    let http = reqwest::Client::builder().http2_prior_knowledge().build().expect("a client");
    let program = Program::serve(NOBODY).await;
    let mut request = case("good", &[], |_, _| {}).request;
    request.correlation_id = "<1>".into();
    let email = request.email.as_mut().expect("an email");
    email.subject = "<2>".into();
    email.to[0].name = "<3>".into();
    email.metadata.insert("note".into(), "<4>".into());
    let good = request.encode_to_vec();
    for (mark, field) in
        [(b"<1>", "correlation_id"), (b"<2>", "email.subject"), (b"<3>", "email.to.name"), (b"<4>", "email.metadata")]
    {
        let offset = good.windows(3).position(|window| window == mark).expect("the mark");
        // This is how protobuf.js writes the lone surrogate U+D83D.
        let body = [&good[..offset], b"\xed\xa0\xbd", &good[offset + 3..]].concat();
        let status = post(&http, &program, &body).await;
        assert_eq!(status.code(), Code::InvalidArgument);
        assert!(status.message().contains(&format!(" {field}: is not UTF-8")), "{status:?}");
    }
    // The number 1 in place of the text `idempotency_key`.
    let status = post(&http, &program, &[0x08, 1]).await;
    assert!(status.message().ends_with("is not a valid protobuf message of the contract"), "{status:?}");
    program.stop().await;
}
