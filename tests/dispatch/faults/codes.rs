//! A code leaves a silent provider in its first round. Without the cut, it would take a further one.

use std::sync::Arc;

use postrider_devtools::sandbox::http::Fault;
use postrider_proto::v1::{SendEmailRequest, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{Caller, email_to, history},
    setup::Setup,
};

use super::{gateway, relay};

const BY_BACKUP: &str = "1 ATTEMPT backup ACCEPTED";

fn code_to(address: &str) -> SendEmailRequest {
    SendEmailRequest { sensitive: true, ..email_to(address) }
}

async fn history_of(caller: &Caller, request: SendEmailRequest) -> Vec<String> {
    history(&caller.wait_for(&caller.send(request).await, Status::SuccessSent).await)
}

/// Sends two codes while `first` is silent, an ordinary email after `repair`, and then a code to each of two processes.
/// On a busy machine a cut can come before the upload, so its outcome class is left open.
async fn codes_leave_and_ordinary_emails_stay(setup: &Setup, silence: impl Fn(), repair: impl Fn()) {
    let app = TestApp::start(setup).await;
    silence();
    let cut = history_of(&app, code_to("ada@example.net")).await;
    assert!(cut.len() == 2 && cut[0].starts_with("1 ATTEMPT first ") && cut[1] == BY_BACKUP, "{cut:?}");
    assert_eq!(history_of(&app, code_to("bob@example.net")).await, [BY_BACKUP]);

    repair();
    assert_eq!(history_of(&app, email_to("cy@example.net")).await, ["1 ATTEMPT first ACCEPTED"]);

    // Either process may send either code, and each finds out for itself that the provider is slow.
    silence();
    let other = TestApp::start_on(Arc::clone(&app.database), setup).await;
    let one = app.send(code_to("di@example.net")).await;
    let another = other.send(code_to("ed@example.net")).await;
    for status in app.wait_for_all(&[one, another], Status::SuccessSent).await {
        let attempts = history(&status);
        assert!(attempts.len() <= 2 && attempts.last().unwrap() == BY_BACKUP, "{attempts:?}");
    }
    other.finish().await;
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn codes_leave_an_api_that_hangs() {
    let (first, backup) = (gateway("first").await, relay("backup").await);
    let setup = Setup::new().http("first", &first.url()).smtp("backup", backup.address());
    let set = |fault: Fault| first.set_fault(fault).unwrap();
    Box::pin(codes_leave_and_ordinary_emails_stay(&setup, || set(Fault::Silent), || set(Fault::None))).await;
}

async fn codes_leave_a_relay(silence: &str) {
    let (first, backup) = (relay("first").await, gateway("backup").await);
    let setup = Setup::new().smtp("first", first.address()).http("backup", &backup.url());
    // No connection is kept, so each email meets the fault of its own time.
    let setup = setup.set("providers.first.messages_per_connection", 1);
    let set = |fault: &str| first.set_fault(fault.parse().unwrap()).unwrap();
    Box::pin(codes_leave_and_ordinary_emails_stay(&setup, || set(silence), || set("none"))).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn codes_leave_a_relay_that_does_not_confirm_them() {
    codes_leave_a_relay("silent:dot").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn codes_leave_a_relay_that_never_greets() {
    codes_leave_a_relay("silent:banner").await;
}
