//! An operator ends an unknown outcome, by confirming that the email was sent or by canceling it.

use postrider_devtools::sandbox::http::{Fault, HttpOptions, HttpServer};
use postrider_email::delivery::DeliveryEventKind::Bounced;
use postrider_proto::v1::{
    EmailResult, EventKind, SendEmailRequest, Status, StatusEventKind, StreamEventsRequest, UnknownOutcomePolicy,
};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, held},
    events::reports::{event, record},
    problems::{listed, not_listed},
    program::{CommandOutput, run},
    setup::Setup,
};

use super::{
    reports::command,
    stream::{open, read_all},
};

const ADA: &str = "ada@example.net";

/// A service whose only provider answers with this status, and recognizes no retry.
async fn answering(code: u16, change: fn(Setup) -> Setup) -> (TestApp, HttpServer) {
    let gateway = HttpServer::start(HttpOptions::default()).await.unwrap();
    gateway.set_fault(Fault::Status { code, retry_after: None }).unwrap();
    let setup = Setup::new().http("primary", &gateway.url()).set("providers.primary.idempotency", "0s");
    (TestApp::start(&change(setup)).await, gateway)
}

async fn postrider(app: &TestApp, line: &str) -> CommandOutput {
    run(command(app.url(), line)).await
}

async fn unknown(app: &TestApp, address: &str) -> String {
    let id = app.send(held(email_to(address))).await;
    app.wait_for(&id, Status::FailedOutcomeUnknown).await;
    id
}

#[tokio::test]
async fn a_confirmed_email_is_sent_also_after_its_cancellation_and_a_later_bounce_counts() {
    let (app, _gateway) = answering(502, |setup| setup).await;
    let asking =
        |cursor: &str| StreamEventsRequest { cursor: cursor.into(), status_events: true, ..Default::default() };
    let (_stream, cursor) = open(app.url(), "default", asking("")).await.unwrap();
    let ids = [unknown(&app, ADA).await, unknown(&app, "bob@example.net").await];
    listed(&app, "MESSAGES_FAILED", |problem| problem.next_step.contains("Confirm those")).await;

    assert_eq!(app.cancel(&ids[1]).await.status(), Status::FailedOutcomeUnknown);
    postrider(&app, &format!("cancel {}", ids[1])).await;
    assert_eq!(app.wait_for(&ids[1], Status::Canceled).await.result(), EmailResult::Unknown);
    assert_eq!(postrider(&app, "confirm --result unknown --dry-run").await.out, "2 would be confirmed\n");
    assert_eq!(postrider(&app, "confirm --result unknown --note ticket-4711").await.expect_success(), "2 confirmed\n");

    for status in app.wait_for_all(&ids, Status::SuccessSent).await {
        let last = status.events.last().unwrap();
        assert_eq!((status.result(), last.kind()), (EmailResult::Sent, EventKind::LateOutcome));
        assert_eq!(last.detail, "default says that it was sent: ticket-4711");
    }
    not_listed(&app, "MESSAGES_FAILED").await;
    app.database.tally_is_exact().await;
    assert_eq!(
        app.database.count("audit_log where action = 'CONFIRM_MESSAGES' and terms = 'note ticket-4711'").await,
        1
    );
    let events = read_all(app.url(), "default", asking(&cursor)).await.unwrap();
    let sent = events.iter().filter(|one| one.status.as_ref().is_some_and(|one| one.kind() == StatusEventKind::Sent));
    assert_eq!(sent.count(), 2, "{events:#?}");
    assert_ne!(postrider(&app, &format!("confirm {}", ids[0])).await.code, 0);

    record(&app.database, vec![event(ids[0].parse().unwrap(), "primary", Bounced, ADA)]).await;
    assert_eq!(app.status(&ids[0]).await.result(), EmailResult::NotArrived);
    app.finish().await;
}

#[tokio::test]
async fn an_email_that_awaits_its_retry_or_cannot_have_been_sent_is_not_confirmed() {
    let (app, gateway) = answering(500, |setup| setup.set("retry.pause", "1h")).await;
    let waiting = app.send(email_to(ADA)).await;
    app.wait_for(&waiting, Status::RequiredResend).await;
    let refused = postrider(&app, &format!("confirm {waiting}")).await;
    assert!(refused.code != 0 && refused.err.contains(&format!("{waiting}: it is still to be sent")), "{refused:?}");
    let long_note = postrider(&app, &format!("confirm {waiting} --note {}", "x".repeat(201))).await;
    assert!(long_note.err.contains("note"), "{long_note:?}");

    app.cancel(&waiting).await;
    app.wait_for(&waiting, Status::Canceled).await;
    let later = std::time::SystemTime::now() + std::time::Duration::from_hours(1);
    let unsent = app.send(SendEmailRequest { send_at: Some(later.into()), ..email_to("bob@example.net") }).await;
    app.cancel(&unsent).await;
    assert_eq!(postrider(&app, "confirm --all").await.expect_success(), "1 confirmed\n");
    assert_eq!(app.status(&waiting).await.result(), EmailResult::Sent);
    assert_eq!(app.status(&unsent).await.result(), EmailResult::NotArrived);
    drop(gateway);
    app.finish().await;
}

#[tokio::test]
async fn a_canceled_copy_that_may_have_been_sent_counts_for_its_original() {
    let (app, gateway) = answering(502, |setup| setup).await;
    gateway.set_fault(Fault::None).unwrap();
    let original = app.send(held(email_to(ADA))).await;
    app.wait_for(&original, Status::SuccessSent).await;
    let mut bounce = event(original.parse().unwrap(), "primary", Bounced, ADA);
    bounce.event.bounce.as_mut().unwrap().permanent = false;
    record(&app.database, vec![bounce]).await;
    gateway.set_fault(Fault::Status { code: 502, retry_after: None }).unwrap();
    postrider(&app, &format!("resend {original}")).await.expect_success();
    let copy = app.status(&original).await.copies.remove(0);
    app.wait_for(&copy, Status::FailedOutcomeUnknown).await;

    assert_eq!(postrider(&app, "cancel --status failed").await.out, "1 was canceled; 1 of them may have been sent\n");
    assert_eq!(app.status(&copy).await.status(), Status::Canceled);
    assert_eq!(app.status(&original).await.result(), EmailResult::Unknown);
    app.finish().await;
}

#[tokio::test]
async fn the_policy_of_the_settings_applies_to_requests_that_name_none_and_is_no_part_of_their_key() {
    let (app, gateway) = answering(502, |setup| setup.set("policy.unknown_outcome_policy", "hold")).await;
    let keyed = SendEmailRequest { idempotency_key: "statement-1".into(), ..email_to(ADA) };
    let id = app.send(keyed.clone()).await;
    app.wait_for(&id, Status::FailedOutcomeUnknown).await;
    gateway.set_fault(Fault::None).unwrap();
    let resent = SendEmailRequest { unknown_outcome_policy: UnknownOutcomePolicy::Resend.into(), ..email_to(ADA) };
    app.wait_for(&app.send(resent).await, Status::SuccessSent).await;
    assert_eq!(app.database.count("message where unknown_outcome = 'RESEND'").await, 1);

    let changed = TestApp::start_on(app.database.clone(), &Setup::new().http("primary", &gateway.url())).await;
    assert_eq!(changed.try_send(keyed).await.unwrap(), id);
    changed.finish().await;
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_problem_names_hold_if_that_keeps_emails_from_the_backup() {
    let first = HttpServer::start(HttpOptions::default()).await.unwrap();
    let backup = HttpServer::start(HttpOptions::default()).await.unwrap();
    first.set_fault(Fault::Status { code: 502, retry_after: None }).unwrap();
    let app = TestApp::start(&Setup::new().http("first", &first.url()).http("backup", &backup.url())).await;
    let id = app.send(held(email_to(ADA))).await;
    app.wait_for(&id, Status::RequiredResend).await;
    app.set_provider_mode("first", postrider_proto::v1::ProviderMode::Off).await.unwrap();

    let text = "1 email waits, since HOLD allows no other provider after an unknown outcome at first.";
    listed(&app, "PROVIDER_OFF", |problem| problem.detail.contains(text)).await;
    app.cancel(&id).await;
    app.finish().await;
}
