//! Unknown outcomes across rounds, restarts and changes of the settings: a provider that may have the message, and that
//! recognizes the retry, is asked first. That ends after 45 seconds, or when its circuit opens.

use std::{sync::Arc, time::Duration};

use postrider_devtools::sandbox::http::Fault;
use postrider_proto::v1::Status;
use postrider_test_support::{
    app::TestApp,
    caller::{WAIT_TIMEOUT, email_to, held, history},
    outbox::end_leases,
    postgres::Database,
    process::Process,
    setup::Setup,
};

use super::{gateway, passed_over, status};

/// Sends an email whose reply is lost. Its retries are postponed, and its wait for a confirmation is over.
async fn lost_a_minute_ago(app: &TestApp) -> String {
    app.database.postpone_retries().await;
    let id = app.send(email_to("ada@example.net")).await;
    app.wait_for(&id, Status::RequiredResend).await;
    app.database.execute("update pending set unknown_since = unknown_since - interval '1 minute'").await;
    id
}

#[tokio::test]
async fn a_restart_keeps_which_provider_may_have_the_message_and_was_asked_again() {
    let (first, second) = (gateway("first").await, gateway("second").await);
    let database = Arc::new(Database::new().await);
    let setup = Setup::new().http("first", &first.url()).http("second", &second.url());
    first.set_fault(status(502)).unwrap();
    let app = TestApp::start_on(database.clone(), &setup).await;
    let id = lost_a_minute_ago(&app).await;
    app.finish().await;
    database.end_retry_delays().await;

    let app = TestApp::start_on(database.clone(), &setup).await;
    app.wait(&id, |status| status.events.len() == 2 && status.status() == Status::RequiredResend).await;
    app.finish().await;

    database.end_retry_delays().await;
    let app = TestApp::start_on(database, &setup).await;
    let sent = app.wait_for(&id, Status::SuccessSent).await;
    let expected = ["1 ATTEMPT first OUTCOME_UNKNOWN", "2 ATTEMPT first OUTCOME_UNKNOWN", "2 ATTEMPT second ACCEPTED"];
    assert_eq!(history(&sent), expected);
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn after_a_kill_only_the_provider_that_may_have_the_message_is_asked_again() {
    let (database, first, second) = (Database::new().await, gateway("first").await, gateway("second").await);
    let setup = Setup::new().http("first", &first.url()).http("second", &second.url());
    for (address, request) in [
        ("resend@example.net", email_to("resend@example.net")),
        // The gateway recognizes keys, so it is asked again even for this message.
        ("hold@example.net", held(email_to("hold@example.net"))),
    ] {
        let killed = Process::start(&database, &setup).await;
        first.set_fault(Fault::Delay(Duration::from_secs(60))).unwrap();
        let id = killed.send(request).await;
        let arrived = |inbox: &postrider_devtools::sandbox::Inbox| inbox.by_recipient(address).len() == 1;
        first.inbox().wait_until(arrived, WAIT_TIMEOUT).await.expect("it is taken");
        killed.kill().await;
        end_leases(&database).await;
        first.set_fault(Fault::None).unwrap();

        let other = Process::start(&database, &setup).await;
        let sent = other.wait_for(&id, Status::SuccessSent).await;
        assert_eq!(history(&sent), ["1 TAKEOVER first OUTCOME_UNKNOWN", "2 ATTEMPT first ACCEPTED"], "{address}");
        let mails = first.inbox().by_recipient(address);
        assert_eq!((mails.len(), mails[0].duplicates), (1, 1), "recognized by its key");
        other.finish().await;
    }
    assert_eq!(second.inbox().count(), 0);
}

#[tokio::test]
async fn when_the_provider_that_may_have_the_message_left_the_chain_the_next_gets_it() {
    let (first, second) = (gateway("first").await, gateway("second").await);
    let database = Arc::new(Database::new().await);
    let setup = Setup::new().http("first", &first.url()).http("second", &second.url());
    first.set_fault(Fault::DropAfterAccept).unwrap();
    let before = TestApp::start_on(database.clone(), &setup).await;
    database.postpone_retries().await;
    let resend = before.send(email_to("resend@example.net")).await;
    before.wait_for(&resend, Status::RequiredResend).await;
    before.finish().await;
    database.end_retry_delays().await;

    let after = TestApp::start_on(database, &setup.default_chain("[\"second\"]")).await;
    let sent = after.wait_for(&resend, Status::SuccessSent).await;
    assert_eq!(history(&sent), ["1 ATTEMPT first OUTCOME_UNKNOWN", "2 ATTEMPT second ACCEPTED"]);
    assert_eq!(passed_over(&sent.events[1].skipped), ["first: not in this chain"]);
    after.finish().await;
}

#[tokio::test]
async fn under_hold_no_other_provider_is_asked_though_that_provider_left_the_chain() {
    let (first, second) = (gateway("first").await, gateway("second").await);
    let database = Arc::new(Database::new().await);
    let setup = Setup::new().http("first", &first.url()).http("second", &second.url()).set("retry.pause", "1h");
    first.set_fault(Fault::DropAfterAccept).unwrap();
    let before = TestApp::start_on(database.clone(), &setup).await;
    let id = before.send(held(email_to("hold@example.net"))).await;
    // It recognizes keys, so it would be asked again.
    before.wait_for(&id, Status::RequiredResend).await;
    before.finish().await;
    database.end_retry_delays().await;

    let after = TestApp::start_on(database.clone(), &setup.default_chain("[\"second\"]")).await;
    let failed = after.wait_for(&id, Status::FailedOutcomeUnknown).await;
    assert_eq!(history(&failed), ["1 ATTEMPT first OUTCOME_UNKNOWN"]);
    let provider: String = database.scalar(&format!("select provider from pending where id = '{id}'")).await;
    assert_eq!(
        (provider.as_str(), second.inbox().count()),
        ("first", 0),
        "the row names the provider that may have it"
    );
    after.finish().await;
}

#[tokio::test]
async fn a_send_that_a_shutdown_interrupted_is_retried_with_the_provider_that_recognizes_it() {
    let (first, second) = (gateway("first").await, gateway("second").await);
    let database = Arc::new(Database::new().await);
    let setup = Setup::new().http("first", &first.url()).http("second", &second.url());
    first.set_fault(Fault::Hold).unwrap();
    let stopped = TestApp::start_on(database.clone(), &setup.clone().set("dispatch.drain_limit", "100ms")).await;
    let id = stopped.send(email_to("ada@example.net")).await;
    first.inbox().wait_until(|inbox| inbox.count() == 1, WAIT_TIMEOUT).await.expect("it is taken");
    stopped.finish().await;

    first.set_fault(Fault::None).unwrap();
    let app = TestApp::start_on(database, &setup).await;
    let sent = app.wait_for(&id, Status::SuccessSent).await;
    assert_eq!(history(&sent), ["1 ATTEMPT first OUTCOME_UNKNOWN", "2 ATTEMPT first ACCEPTED"]);
    assert_eq!((first.inbox().count(), second.inbox().count()), (1, 0));
    app.finish().await;
}
