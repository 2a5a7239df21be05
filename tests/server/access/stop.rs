//! Shutdown waits for calls in progress, and not for idle or stalled peers.

use std::time::Duration;

use bytes::Bytes;
use postrider_proto::v1::email_service_client::EmailServiceClient;
use postrider_test_support::service::{Service, service};
use tokio::{
    net::TcpStream,
    time::{sleep, timeout},
};
use tonic::{Code, Status};
use tonic_reflection::pb::v1::{ServerReflectionRequest, server_reflection_client::ServerReflectionClient};

use super::{
    assert_authenticated,
    http2::{begin, connect, connect_raw},
    lazy, reason, unknown_message,
};

/// The maximum time of a shutdown without calls in progress: far less than the time limit of a call.
const SOON: Duration = Duration::from_secs(10);

async fn stops_soon(service: Service) {
    let stopped = timeout(SOON, service.stop()).await.expect("the shutdown is not delayed");
    stopped.expect("no panic").expect("no error");
}

#[tokio::test]
async fn connections_without_a_call_do_not_delay_shutdown() {
    let service = service().await;
    let _wordless = TcpStream::connect(service.address).await.expect("it listens");
    // This one does not even answer pings.
    let _silent = connect_raw(service.address).await;
    let mut client = EmailServiceClient::new(service.channel().await);
    assert_authenticated(client.get_status(unknown_message()).await);
    stops_soon(service).await;
}

#[tokio::test]
async fn an_open_reflection_stream_does_not_delay_shutdown() {
    let service = service().await;
    let questions = tokio_stream::pending::<ServerReflectionRequest>();
    let mut client = ServerReflectionClient::new(lazy(&service));
    let _answers = client.server_reflection_info(questions).await.expect("answered");
    stops_soon(service).await;
}

#[tokio::test]
async fn requests_that_never_end_do_not_delay_shutdown() {
    let service = service().await;
    // The header of a message of one megabyte, without its content.
    let beginning = Bytes::from_static(&[0, 0, 16, 0, 0]);
    let client = connect(service.address).await;
    let (answer, mut body) = begin(&client, &[]).await;
    body.send_data(beginning.clone(), false).unwrap();
    // The answer to a later call of the connection shows that the server has seen the first one.
    let (later, _body) = begin(&client, &[("grpc-timeout", "0S")]).await;
    later.await.expect("answered");
    // The same, a byte at a time. Its connection is closed while it still sends, so an answer may not reach it.
    let (_answer, mut trickling) = begin(&connect(service.address).await, &[]).await;
    trickling.send_data(beginning, false).unwrap();
    let trickle = tokio::spawn(async move {
        while trickling.send_data(Bytes::from_static(b"x"), false).is_ok() {
            sleep(Duration::from_millis(10)).await;
        }
    });
    stops_soon(service).await;
    let answer = answer.await.expect("answered");
    let status = Status::from_header_map(answer.headers()).expect("a refusal");
    assert_eq!(reason(&status), (Code::Unavailable, "STOPPING".into()));
    trickle.abort();
}
