//! A relay that defers emails: it is asked again for as long as greylisting takes, then the next provider is asked.

use postrider_devtools::sandbox::{Inbox, smtp};
use postrider_proto::v1::{Mailbox, RecipientState, SendEmailRequest, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, held, history},
    setup::Setup,
};

use super::relay;

/// An email to two recipients. The first relay defers one and accepts the other.
fn to_two() -> SendEmailRequest {
    let mut request = email_to("ada@slow.example");
    let email = request.email.as_mut().unwrap();
    email.cc = vec![Mailbox { address: "bob@example.net".into(), name: String::new() }];
    request
}

fn recipients(inbox: &Inbox) -> Vec<Vec<String>> {
    inbox.all().iter().map(|mail| mail.recipients.clone()).collect()
}

#[tokio::test]
async fn emails_that_a_relay_defers_for_a_domain_go_to_the_next_provider() {
    let (first, second) = (relay("first").await, relay("second").await);
    first.set_fault("defer:*@slow.example".parse::<smtp::Fault>().unwrap()).unwrap();
    let setup = Setup::new().smtp("first", first.address()).smtp("second", second.address());
    let app = TestApp::start(&setup.set("retry.pause", "10ms")).await;
    let status = app.wait_for(&app.send(to_two()).await, Status::SuccessSent).await;
    let deferred = |round| format!("{round} ATTEMPT first DEFERRED");
    let expected = [deferred(1), deferred(2), deferred(3), deferred(4), "5 ATTEMPT second ACCEPTED".to_owned()];
    assert_eq!(history(&status), expected);
    assert!(status.recipients.iter().all(|one| one.state() == RecipientState::Accepted));
    assert_eq!(recipients(&first.inbox()), [["bob@example.net"]]);
    assert_eq!(recipients(&second.inbox()), [["ada@slow.example"]], "no recipient gets it twice");

    // A relay that defers a message does not have it, so a message under HOLD goes to the next provider too.
    let held = app.wait_for(&app.send(held(email_to("eve@slow.example"))).await, Status::SuccessSent).await;
    assert_eq!(history(&held), expected);
    app.finish().await;
}
