//! Limits for the number and the age of connections.

use std::time::Duration;

use postrider_proto::v1::{WatchStatusRequest, email_service_client::EmailServiceClient};
use postrider_test_support::{
    caller::{WAIT_TIMEOUT, until},
    clock::skip_time,
    service::service_with,
};
use prost::Message as _;
use tokio::{io::AsyncReadExt as _, net::TcpStream, time::timeout};
use tonic::Code;
use tonic_health::pb::{HealthCheckRequest, health_client::HealthClient};

use super::{
    admit, assert_authenticated, email,
    http2::{begin, connect},
    keyed, lazy, reason, unknown_message, with_key,
};

/// The tests skip this time. It is less than the timeouts of a statement and of a ping, which must not fire.
const MAX_AGE: Duration = Duration::from_secs(15);

#[tokio::test]
async fn connections_beyond_the_limit_are_closed_and_an_ended_one_frees_its_slot() {
    let service = service_with(|settings| settings.server.max_connections = 2).await;
    let (first, second) = (service.channel().await, service.channel().await);
    for channel in [&first, &second] {
        assert_authenticated(EmailServiceClient::new(channel.clone()).get_status(unknown_message()).await);
    }
    let mut third = TcpStream::connect(service.address).await.unwrap();
    let read = timeout(WAIT_TIMEOUT, third.read_to_end(&mut Vec::new())).await.expect("it is closed");
    assert!(matches!(read, Ok(0) | Err(_)), "{read:?}");
    assert_authenticated(EmailServiceClient::new(first).get_status(unknown_message()).await);
    drop(second);
    let answers = async || {
        let answer = EmailServiceClient::new(lazy(&service)).get_status(unknown_message()).await;
        answer.is_err_and(|status| status.code() == Code::NotFound)
    };
    until("there is room", answers).await;
}

#[tokio::test]
async fn unauthenticated_connections_give_way_to_clients() {
    let service = service_with(|settings| {
        admit(settings, "billing", keyed("billing-key"));
        settings.server.max_connections = 3;
    })
    .await;
    let mut known = EmailServiceClient::new(service.channel().await);
    assert_authenticated(known.get_status(with_key(unknown_message(), "billing-key")).await);
    // They speak HTTP/2, answer pings and may check health, so no other limit closes them.
    let mut strangers = Vec::new();
    for _ in 0..5 {
        let mut stranger = HealthClient::new(service.channel().await);
        stranger.check(HealthCheckRequest::default()).await.expect("answered");
        strangers.push(stranger);
    }
    let mut other = EmailServiceClient::new(service.channel().await);
    assert_authenticated(other.get_status(with_key(unknown_message(), "billing-key")).await);
    assert_authenticated(known.get_status(with_key(unknown_message(), "billing-key")).await);
}

#[tokio::test]
async fn an_old_connection_finishes_its_calls_and_takes_no_others() {
    let service = service_with(|settings| settings.server.max_connection_age = Some(MAX_AGE)).await;
    let held = service.hold_commits().await;
    let client = connect(service.address).await;
    let (answer, mut body) = begin(&client, &[]).await;
    let message = email().encode_to_vec();
    let length = u32::try_from(message.len()).unwrap().to_be_bytes();
    body.send_data([&[0], &length[..], &message].concat().into(), true).unwrap();
    service.commit_held().await;

    skip_time(MAX_AGE).await;
    until("it takes no more calls", async || client.clone().ready().await.is_err()).await;
    assert_authenticated(EmailServiceClient::new(lazy(&service)).get_status(unknown_message()).await);
    drop(held);
    let answer = timeout(WAIT_TIMEOUT, answer).await.expect("in time").expect("answered");
    assert!(!answer.headers().contains_key("grpc-status"), "no error: {answer:?}");
    let accepted: i64 = service.database.scalar("select count(*) from message").await;
    assert_eq!(accepted, 1);
}

#[tokio::test]
async fn a_watch_outlives_the_age_limit_of_its_connection_and_is_then_told_to_reconnect() {
    let call_timeout = Duration::from_secs(10);
    let service = service_with(|settings| {
        settings.server.max_connection_age = Some(MAX_AGE);
        settings.server.call_timeout = call_timeout;
    })
    .await;
    // The watch opens its own connection, so that it does not meet the end of an older one.
    let mut client = EmailServiceClient::new(lazy(&service));
    let id =
        EmailServiceClient::new(lazy(&service)).send_email(email()).await.expect("accepted").into_inner().message_id;
    let request = WatchStatusRequest { message_id: id, ..Default::default() };
    let mut changes = client.watch_status(request.clone()).await.expect("it may be watched").into_inner();
    changes.message().await.expect("no error").expect("the present state");

    skip_time(MAX_AGE).await;
    // During this call, the server retires the old connection and its client learns of that.
    HealthClient::new(lazy(&service)).check(HealthCheckRequest::default()).await.expect("answered");
    skip_time(call_timeout).await;
    let end = timeout(WAIT_TIMEOUT, changes.message()).await.expect("it ends").expect_err("with a reason");
    assert_eq!(reason(&end), (Code::Unavailable, "STOPPING".into()));
    let mut changes = client.watch_status(request).await.expect("it may be watched again").into_inner();
    changes.message().await.expect("no error").expect("the present state");
}
