//! `grpc-retry-pushback-ms`, the rest of a refused request, and the calls that the service config retries.

use std::time::Duration;

use postrider_config::KeyHash;
use postrider_devtools::sandbox::postgres::Mode;
use postrider_proto::v1::{SendEmailRequest, email_service_client::EmailServiceClient};
use postrider_test_support::{
    caller::email_to,
    documents::read,
    own_server::own_server,
    postgres::Database,
    process::Process,
    program::{NOBODY, Program},
    setup::Setup,
};
use prost::Message as _;
use tonic::{Code, Request, Status};
use tonic_types::StatusExt as _;

fn pushback(error: &Status) -> &str {
    error.metadata().get("grpc-retry-pushback-ms").expect("a pushback").to_str().unwrap()
}

/// Sends emails to one address, as a client with that limit and with that deadline, until one is refused.
async fn first_refusal(limit: &str, timeout: Option<Duration>) -> Status {
    let client = format!("[clients.shop]\nkeys = [\"{}\"]\n{limit}\n", KeyHash::from_key(b"key"));
    let program = Program::serve(&format!("{NOBODY}{client}")).await;
    let mut client = EmailServiceClient::connect(program.address.clone()).await.unwrap();
    for index in 0..1_000 {
        let email = SendEmailRequest { idempotency_key: index.to_string(), ..email_to("ada@example.net") };
        let mut request = Request::new(email);
        request.metadata_mut().insert("authorization", "Bearer key".parse().unwrap());
        if let Some(timeout) = timeout {
            request.set_timeout(timeout);
        }
        if let Err(error) = client.send_email(request).await
            && error.code() == Code::ResourceExhausted
        {
            return error;
        }
    }
    panic!("no email was refused");
}

#[tokio::test]
async fn the_pushback_is_the_retry_delay_rounded_up() {
    let error = first_refusal("calls_per_second = 1", None).await;
    let delay = error.get_details_retry_info().unwrap().retry_delay.unwrap();
    assert_eq!(pushback(&error), delay.as_nanos().div_ceil(1_000_000).to_string());
}

#[tokio::test]
async fn a_delay_beyond_the_deadline_or_a_minute_is_not_waited_for() {
    for (limit, timeout) in
        [("calls_per_second = 1", Some(Duration::from_millis(200))), ("policy.emails_per_recipient_per_hour = 1", None)]
    {
        let error = first_refusal(limit, timeout).await;
        let delay = error.get_details_retry_info().unwrap().retry_delay.unwrap();
        // On a busy machine, little may be left of the rate limit's second.
        assert!(pushback(&error) == "-1" || timeout.is_some_and(|timeout| delay < timeout), "{error:?}");
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn an_email_that_may_be_stored_is_retried_only_with_a_key() {
    let postgres = own_server().await;
    let setup = Setup::new().http("nobody", "http://127.0.0.1:1/");
    let service = Process::start_at(&postgres.url("postrider"), &setup).await;
    postgres.stop(Mode::Fast).await.unwrap();

    let without_key = SendEmailRequest { idempotency_key: String::new(), ..email_to("eve@example.net") };
    let (with_key, without_key) =
        tokio::join!(service.try_send(email_to("ada@example.net")), service.try_send(without_key));

    for (error, expected) in [(with_key.unwrap_err(), "1000"), (without_key.unwrap_err(), "-1")] {
        assert_eq!((error.code(), pushback(&error)), (Code::Unavailable, expected));
    }
    service.kill().await;
}

#[tokio::test]
async fn an_endless_request_is_not_read_for_the_whole_call_timeout() {
    const MIB: usize = 1024 * 1024;
    let database = Database::new().await;
    let setup = Setup::new().http("nobody", "http://127.0.0.1:1/").set("server.call_timeout", "5m");
    let service = Process::start(&database, &setup).await;
    let socket = tokio::net::TcpStream::connect(service.url().trim_start_matches("http://")).await.unwrap();
    let (mut connection, driver) = h2::client::handshake(socket).await.unwrap();
    tokio::spawn(driver);
    let url = format!("{}/postrider.v1.EmailService/SendLetter", service.url());
    let request = http::Request::post(url).header("content-type", "application/grpc").body(()).unwrap();
    let (answer, mut body) = connection.send_request(request, false).unwrap();

    let mut sent = 0;
    body.reserve_capacity(MIB);
    while let Some(Ok(bytes)) = std::future::poll_fn(|context| body.poll_capacity(context)).await
        && body.send_data(vec![0; bytes].into(), false).is_ok()
    {
        sent += bytes;
        assert!(sent < 150 * MIB, "the server still reads");
        body.reserve_capacity(MIB);
    }

    let status = Status::from_header_map(answer.await.unwrap().headers()).unwrap();
    assert_eq!(status.code(), Code::Unimplemented);
    service.kill().await;
}

#[test]
fn the_service_config_retries_the_calls_of_applications_and_those_that_only_read() {
    let config: serde_json::Value = serde_json::from_str(&read("proto/service-config.json")).unwrap();
    let (mut unary, mut streams) = (Vec::new(), Vec::new());
    for file in prost_types::FileDescriptorSet::decode(postrider_proto::DESCRIPTORS).unwrap().file {
        for (service, method) in file.service.iter().flat_map(|s| s.method.iter().map(move |method| (s, method))) {
            let only_reads = ["List", "Get", "Export"].iter().any(|verb| method.name().starts_with(verb));
            if service.name() == "EmailService" || only_reads {
                let service = format!("{}.{}", file.package(), service.name());
                let expected = if method.server_streaming() { &mut streams } else { &mut unary };
                expected.push(serde_json::json!({"service": service, "method": method.name()}));
            }
        }
    }
    let (for_unary, for_streams) = (&config["methodConfig"][0], &config["methodConfig"][1]);
    assert_eq!(for_unary["name"], serde_json::Value::from(unary));
    assert_eq!(for_streams["name"], serde_json::Value::from(streams));
    assert_eq!(for_unary["retryPolicy"], for_streams["retryPolicy"]);
    // Without a timeout, a call could wait for a wrong address forever. A timeout would also end a healthy stream.
    assert!(for_unary["waitForReady"] == true && for_unary["timeout"].is_string());
    assert!(for_streams["waitForReady"].is_null() && for_streams["timeout"].is_null());
}
