//! Retries of failed messages by an operator.

use postrider_proto::v1::Status;
use postrider_test_support::{
    app::TestApp,
    caller::email_to,
    setup::Setup,
    smtp_peer::{Action, Script, SmtpPeer},
};

#[tokio::test]
async fn a_retry_by_an_operator_sends_the_same_bytes() {
    let refusal = Script::default().on(".", Action::StoreAndSay("554 5.6.0 not like that".into()));
    let relay = SmtpPeer::start([refusal]).await;
    let app = TestApp::start(&Setup::new().smtp("relay", relay.address)).await;
    let id = app.send(email_to("ada@example.net")).await;
    app.wait_for(&id, Status::FailedNotRetryable).await;

    let bytes = app.retry(&id).await;
    app.wait_for(&id, Status::SuccessSent).await;
    let stored = relay.seen().stored;
    assert_eq!(stored.len(), 2);
    assert!(stored.iter().all(|each| *each == bytes), "{:?}", stored.iter().map(Vec::len).collect::<Vec<_>>());
    app.finish().await;
}
