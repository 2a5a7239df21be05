//! Unknown outcomes: another provider is not asked immediately, and a duplicate is risked only if the request allows
//! it.

use postrider_devtools::sandbox::{http, smtp};
use postrider_proto::v1::Status;
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, held, history},
    clock::TestClock,
    http_peer::{Behaviour, HttpPeer, response},
    postgres::Database,
    process::Process,
    setup::Setup,
    smtp_peer::{Action, Script, SmtpPeer},
};

use super::{arrivals, gateway, relay};

fn accepted() -> Behaviour {
    Behaviour::Answer(response(200, "content-type: application/json\r\n", r#"{"id":"g-1"}"#))
}

#[tokio::test]
async fn a_timeout_of_a_gateway_is_retried_with_the_same_key_and_not_failed_over() {
    let (mut first, second) = (HttpPeer::start(&[Behaviour::Silent, accepted()]).await, relay("second").await);
    let setup = Setup::new().http("first", &first.url()).smtp("second", second.address());
    let app = TestApp::start(&setup.set("providers.first.timeout", "2s")).await;
    let _clock = TestClock::without_stalls();
    let id = app.send(email_to("ada@example.net")).await;

    let status = app.wait_for(&id, Status::SuccessSent).await;
    assert_eq!(history(&status), ["1 ATTEMPT first OUTCOME_UNKNOWN", "2 ATTEMPT first ACCEPTED"]);
    let (one, two) = (first.request().await, first.request().await);
    assert_eq!(one.header("idempotency-key"), Some(id.as_str()));
    assert_eq!(one.header("idempotency-key"), two.header("idempotency-key"));
    assert_eq!(one.json(), two.json());
    assert_eq!(second.inbox().count(), 0);
    app.finish().await;
}

#[tokio::test]
async fn a_connection_lost_after_the_final_dot_is_failed_over_only_in_the_next_round() {
    let first = SmtpPeer::start([Script::default().on(".", Action::StoreAndClose)]).await;
    let second = SmtpPeer::start([Script::default()]).await;
    let app = TestApp::start(&Setup::new().smtp("first", first.address).smtp("second", second.address)).await;
    let id = app.send(email_to("ada@example.net")).await;

    // A relay does not recognize a retry, so it is not asked first again.
    let status = app.wait_for(&id, Status::SuccessSent).await;
    assert_eq!(history(&status), ["1 ATTEMPT first OUTCOME_UNKNOWN", "2 ATTEMPT second ACCEPTED"]);
    let stored = [first.seen().stored, second.seen().stored].concat();
    assert_eq!(stored.len(), 2);
    assert!(stored.windows(2).all(|pair| pair[0] == pair[1]), "another Message-ID, Date or boundary");
    assert!(String::from_utf8_lossy(&stored[0]).contains(&format!("Message-ID: <{id}@")));
    app.finish().await;
}

#[tokio::test]
async fn a_refusal_after_the_final_dot_is_definite_and_a_lost_reply_is_not() {
    let relay = relay("relay").await;
    let app = TestApp::start(&Setup::new().smtp("relay", relay.address())).await;
    let reply = smtp::Reply::new(451, "4.2.0 not now");
    for (fault, class) in [
        (smtp::Fault::Status { stage: smtp::Stage::Dot, reply }, "UNAVAILABLE"),
        (smtp::Fault::DropAfterDot { stored: false }, "OUTCOME_UNKNOWN"),
    ] {
        relay.set_fault(fault).unwrap();
        let id = app.send(held(email_to(&format!("{class}@example.net")))).await;
        let status = app.wait(&id, |status| !status.events.is_empty()).await;
        assert_eq!(history(&status)[0], format!("1 ATTEMPT relay {class}"));
        relay.set_fault(smtp::Fault::None).unwrap();
        match class {
            "UNAVAILABLE" => drop(app.wait_for(&id, Status::SuccessSent).await),
            _ => drop(app.wait_for(&id, Status::FailedOutcomeUnknown).await),
        }
    }
    app.finish().await;
}

#[tokio::test]
async fn under_hold_a_message_that_a_relay_may_have_needs_manual_action() {
    let (first, second) = (relay("first").await, gateway("second").await);
    let setup = Setup::new().smtp("first", first.address()).http("second", &second.url());
    let app = TestApp::start(&setup).await;
    first.set_fault(smtp::Fault::DropAfterDot { stored: true }).unwrap();
    let id = app.send(held(email_to("ada@example.net"))).await;

    let status = app.wait_for(&id, Status::FailedOutcomeUnknown).await;
    assert_eq!(history(&status), ["1 ATTEMPT first OUTCOME_UNKNOWN"]);
    assert!(status.waiting_for.starts_with("manual action: "), "{}", status.waiting_for);
    let provider: String = app.database.scalar(&format!("select provider from pending where id = '{id}'")).await;
    assert_eq!(provider, "first", "the row names the provider that may have it");
    assert_eq!((arrivals(&first.inbox()), second.inbox().count()), (vec![1], 0));
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn under_hold_a_gateway_that_recognizes_keys_is_retried_and_not_failed_over() {
    let (first, second) = (gateway("first").await, relay("second").await);
    let setup = Setup::new().http("first", &first.url()).smtp("second", second.address());
    let app = TestApp::start(&setup.set("retry.pause", "1h")).await;
    first.set_fault(http::Fault::DropAfterAccept).unwrap();
    let id = app.send(held(email_to("ada@example.net"))).await;
    app.wait(&id, |status| status.status() == Status::RequiredResend).await;
    // The gateway refuses connections, so another provider would be asked if that were allowed.
    first.set_fault(http::Fault::Refuse).unwrap();
    app.database.end_retry_delays().await;
    app.wait(&id, |status| {
        status.status() == Status::RequiredResend
            && history(status).iter().any(|line| line.ends_with("first UNAVAILABLE"))
    })
    .await;
    first.set_fault(http::Fault::None).unwrap();
    app.database.end_retry_delays().await;

    let status = app.wait_for(&id, Status::SuccessSent).await;
    let told = history(&status);
    assert!(told.iter().all(|line| line.contains(" first ")) && told.last().unwrap().ends_with("ACCEPTED"), "{told:?}");
    assert_eq!(told[0], "1 ATTEMPT first OUTCOME_UNKNOWN");
    assert_eq!((arrivals(&first.inbox()), second.inbox().count()), (vec![2], 0));
    app.finish().await;
}

#[tokio::test]
async fn an_email_whose_answer_was_cut_off_arrives_once_if_keys_are_recognized() {
    let gateway = gateway("gateway").await;
    let app = TestApp::start(&Setup::new().http("gateway", &gateway.url())).await;
    gateway.set_fault(http::Fault::DropAfterAccept).unwrap();
    let id = app.send(email_to("ada@example.net")).await;
    app.wait(&id, |status| !status.events.is_empty()).await;
    gateway.set_fault(http::Fault::None).unwrap();

    app.wait_for(&id, Status::SuccessSent).await;
    let mails = gateway.inbox().by_recipient("ada@example.net");
    assert_eq!(mails.len(), 1, "one mail");
    assert!(mails[0].duplicates >= 1, "though it came again");
    app.finish().await;
}

fn brevo_error(status: u16, code: &str) -> Behaviour {
    let body = serde_json::json!({ "code": code });
    Behaviour::Answer(response(status, "content-type: application/json\r\n", &body.to_string()))
}

fn lost_reply() -> Behaviour {
    Behaviour::AnswerAndClose(String::new())
}

/// Gives these replies, and then says that it knows the idempotency key.
async fn brevo_after(replies: &[Behaviour]) -> HttpPeer {
    HttpPeer::start(&[replies, &vec![brevo_error(400, "duplicate_parameter"); 20]].concat()).await
}

#[tokio::test]
async fn a_key_that_brevo_knows_after_a_lost_reply_counts_as_accepted() {
    for request in [email_to("ada@example.net"), held(email_to("ada@example.net"))] {
        let (database, brevo, backup) =
            (Database::new().await, brevo_after(&[lost_reply()]).await, relay("backup").await);
        let setup = Setup::new().api("brevo", "brevo", &brevo.base()).smtp("backup", backup.address());
        let service = Process::start(&database, &setup).await;
        let id = service.send(request).await;

        let status = service.wait_for(&id, Status::SuccessSent).await;
        assert_eq!(history(&status), ["1 ATTEMPT brevo OUTCOME_UNKNOWN", "2 ATTEMPT brevo ACCEPTED"]);
        assert_eq!(backup.inbox().count(), 0);
        service.finish().await;
    }
}

#[tokio::test]
async fn a_key_that_brevo_knows_confirms_nothing_if_a_failed_request_may_have_used_it() {
    let error = brevo_error(500, "internal_error");
    let by_proxy = Behaviour::Answer(response(502, "content-type: text/html\r\n", "<html>error</html>"));
    for (replies, class) in [(vec![error, lost_reply()], "OUTCOME_UNKNOWN"), (vec![by_proxy], "ACCEPTED")] {
        let (database, brevo) = (Database::new().await, brevo_after(&replies).await);
        let service = Process::start(&database, &Setup::new().api("brevo", "brevo", &brevo.base())).await;
        let id = service.send(email_to("ada@example.net")).await;

        let history = history(&service.wait(&id, |status| status.events.len() > replies.len()).await);
        assert!(history[replies.len()].ends_with(&format!("ATTEMPT brevo {class}")), "{history:?}");
        service.finish().await;
    }
}

#[tokio::test]
async fn a_gateway_is_not_assumed_to_recognize_a_retry() {
    let lost = "1 ATTEMPT first OUTCOME_UNKNOWN";
    for (request, end, expected) in [
        (held(email_to("ada@example.net")), Status::FailedOutcomeUnknown, &[lost][..]),
        (email_to("ada@example.net"), Status::SuccessSent, &[lost, "2 ATTEMPT second ACCEPTED"]),
    ] {
        let first = HttpPeer::start(&[Behaviour::Answer(response(504, "", "")), accepted()]).await;
        let second = relay("second").await;
        let setup = Setup::new().http("first", &first.url()).smtp("second", second.address());
        let app = TestApp::start(&setup.unset("providers.first.idempotency")).await;
        let id = app.send(request).await;

        let has_ended = |status| matches!(status, Status::SuccessSent | Status::FailedOutcomeUnknown);
        let status = app.wait(&id, |status| has_ended(status.status())).await;
        assert_eq!(history(&status), expected);
        assert_eq!(status.status(), end);
        app.finish().await;
    }
}
