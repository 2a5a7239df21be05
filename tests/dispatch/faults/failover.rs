//! A provider that definitely did not take an email: the next one sends it immediately.

use postrider_devtools::sandbox::http;
use postrider_proto::v1::{ProviderMode, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, history},
    http_peer::{Behaviour, HttpPeer, response},
    setup::Setup,
};

use super::{gateway, relay};

#[tokio::test]
async fn a_definite_failure_is_failed_over_in_the_same_round() {
    let (first, second) = (gateway("first").await, relay("second").await);
    let setup = Setup::new().http("first", &first.url()).smtp("second", second.address());
    let app = TestApp::start(&setup).await;
    // A message that waited for a retry would exceed the time of the test.
    app.database.postpone_retries().await;
    let table = [
        (http::Fault::Refuse, "UNAVAILABLE"),
        (http::Fault::Status { code: 503, retry_after: None }, "UNAVAILABLE"),
        (http::Fault::Status { code: 500, retry_after: None }, "UNAVAILABLE"),
        (http::Fault::Status { code: 413, retry_after: None }, "UNFIT_HERE"),
        // This is last, since the calls after it are paced.
        (http::Fault::Status { code: 429, retry_after: None }, "THROTTLED"),
    ];
    for (index, (fault, class)) in table.into_iter().enumerate() {
        first.set_fault(fault.clone()).unwrap();
        let id = app.send(email_to(&format!("ada-{index}@example.net"))).await;
        let status = app.wait_for(&id, Status::SuccessSent).await;
        assert_eq!(history(&status), [format!("1 ATTEMPT first {class}"), "1 ATTEMPT second ACCEPTED".into()]);
        assert_eq!(status.rounds, 1, "{fault}");
    }
    assert_eq!((first.inbox().count(), second.inbox().count()), (0, 5));
    app.finish().await;
}

#[tokio::test]
async fn waiting_for_a_throttling_provider_uses_no_round() {
    // The first cooldown ends by itself; the second lasts until the test has seen the status.
    let throttle = |seconds: u32| response(429, &format!("retry-after: {seconds}\r\n"), "");
    let accept = response(200, "content-type: application/json\r\n", r#"{"id":"g-1"}"#);
    let gateway = HttpPeer::start(&[throttle(1), throttle(3600), accept].map(Behaviour::Answer)).await;
    let app = TestApp::start(&Setup::new().http("gateway", &gateway.url()).set("retry.pause", "1h")).await;
    let id = app.send(email_to("ada@example.net")).await;
    let status = app.wait(&id, |status| status.events.len() == 2 && status.status() == Status::RequiredResend).await;
    assert_eq!((status.rounds, history(&status)), (0, vec!["1 ATTEMPT gateway THROTTLED".into(); 2]));
    let words = "provider gateway is in cooldown after throttling until ";
    assert!(status.waiting_for.starts_with(words), "{}", status.waiting_for);
    app.set_provider_mode("gateway", ProviderMode::On).await.unwrap();

    let status = app.wait_for(&id, Status::SuccessSent).await;
    assert_eq!((status.rounds, history(&status).len()), (1, 3), "asked exactly once more");
    app.finish().await;
}

#[tokio::test]
async fn a_message_refused_as_spam_is_offered_to_one_other_provider_at_most() {
    let (first, second, third) = (relay("first").await, relay("second").await, gateway("third").await);
    let setup = Setup::new().smtp("first", first.address()).smtp("second", second.address());
    let app = TestApp::start(&setup.http("third", &third.url())).await;
    let spam = || "status:dot:550 5.7.1 looks like spam".parse().unwrap();
    first.set_fault(spam()).unwrap();
    let id = app.send(email_to("ada@example.net")).await;
    let status = app.wait_for(&id, Status::SuccessSent).await;
    assert_eq!(history(&status), ["1 ATTEMPT first UNFIT_HERE", "1 ATTEMPT second ACCEPTED"]);

    second.set_fault(spam()).unwrap();
    let id = app.send(email_to("boris@example.net")).await;
    let status = app.wait_for(&id, Status::FailedNotRetryable).await;
    assert_eq!(history(&status), ["1 ATTEMPT first UNFIT_HERE", "1 ATTEMPT second UNFIT_HERE"]);
    assert_eq!(third.inbox().count(), 0);
    app.finish().await;
}

#[tokio::test]
async fn a_connection_closed_while_idle_causes_no_failure() {
    let (relay, gateway) = (relay("relay").await, gateway("gateway").await);
    for setup in [Setup::new().smtp("provider", relay.address()), Setup::new().http("provider", &gateway.url())] {
        let app = TestApp::start(&setup).await;
        for index in 0..3 {
            let id = app.send(email_to(&format!("ada-{index}@example.net"))).await;
            let status = app.wait_for(&id, Status::SuccessSent).await;
            assert_eq!(history(&status), ["1 ATTEMPT provider ACCEPTED"]);
            relay.cut_connections();
            gateway.cut_connections();
        }
        app.finish().await;
    }
    assert_eq!((relay.inbox().count(), gateway.inbox().count()), (3, 3));
}
