//! A relay that refuses because of our account, our sender, our rate or its own limits: another provider sends the
//! message.

use std::time::Duration;

use postrider_proto::v1::Status;
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, emails, history},
    setup::Setup,
    small_relay::SmallRelay,
};

use super::{arrivals, relay};

#[tokio::test]
async fn a_message_refused_by_every_relay_fails_and_an_unknown_user_is_not_failed_over() {
    let (first, second) = (relay("first").await, relay("second").await);
    let setup = Setup::new().smtp("first", first.address()).smtp("second", second.address());
    let app = TestApp::start(&setup).await;
    for relay in [&first, &second] {
        relay.switch().switch_to("status:dot:554 Transaction failed").unwrap();
    }
    let status = app.wait_for(&app.send(email_to("ada@example.net")).await, Status::FailedNotRetryable).await;
    assert_eq!(history(&status), ["1 ATTEMPT first UNFIT_HERE", "1 ATTEMPT second UNFIT_HERE"]);

    first.switch().switch_to("status:rcpt:550 User unknown").unwrap();
    let status = app.wait_for(&app.send(email_to("eve@example.net")).await, Status::FailedNotRetryable).await;
    assert_eq!(history(&status), ["1 ATTEMPT first RECIPIENT_REJECTED"]);
    assert!(arrivals(&second.inbox()).is_empty());
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_relay_that_takes_three_connections_is_used_with_three_and_no_circuit_opens() {
    // Its refusal does not say why.
    let small = SmallRelay::refusing_by("554 no", 3, Duration::from_millis(20)).await;
    let second = relay("second").await;
    let setup = Setup::new().smtp("small", small.address).smtp("second", second.address());
    // With the default settings.
    let setup = setup.set("providers.small.concurrency", 32).set("providers.small.breaker.consecutive_failures", 5);
    let app = TestApp::start(&setup.set("providers.small.breaker.min_calls", 5)).await;
    let ids = app.send_all(emails("first", 100)).await;
    app.wait_for_all(&ids, Status::SuccessSent).await;
    let (taken, refused) = (small.taken(), small.refused());
    assert!(taken >= 3 && refused <= 40, "{taken} taken, {refused} refused");
    // By then the limit of the relay is known.
    for index in 0..20 {
        let id = app.send(email_to(&format!("later-{index}@example.net"))).await;
        let status = app.wait_for(&id, Status::SuccessSent).await;
        assert_eq!(history(&status), ["1 ATTEMPT small ACCEPTED"]);
    }
    assert_eq!((small.taken(), small.refused()), (taken + 20, refused));
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn without_another_provider_messages_wait_for_a_free_connection() {
    let small = SmallRelay::start(2, Duration::from_millis(5)).await;
    let app = TestApp::start(&Setup::new().smtp("small", small.address).set("retry.pause", "1h")).await;
    let ids = app.send_all(emails("ada", 60)).await;
    for status in app.wait_for_all(&ids, Status::SuccessSent).await {
        assert_eq!(status.rounds, 1);
    }
    assert_eq!(small.taken(), 60);
    app.finish().await;
}
