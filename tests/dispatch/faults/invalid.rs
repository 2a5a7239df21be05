//! Providers that refuse every email as invalid, and gateways that answer with JSON of their own.

use std::{cell::Cell, sync::Arc};

use axum::{Json, Router, http::StatusCode};
use postrider_proto::v1::{EmailResult, ProviderCondition, SendEmailRequest, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, emails, held, history, until},
    problems::{listed, problems},
    setup::Setup,
};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio_util::task::AbortOnDropHandle;

use super::{arrivals, relay};

/// An API that gives this answer to every request, except that it accepts emails to `good.example`.
pub async fn api(status: StatusCode, answer: Value) -> (String, AbortOnDropHandle<std::io::Result<()>>) {
    let respond = move |body: String| async move {
        if body.contains("@good.example") {
            (StatusCode::OK, Json(json!({"id": "mail"})))
        } else {
            (status, Json(answer))
        }
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let router = Router::new().fallback(respond);
    (url, AbortOnDropHandle::new(tokio::spawn(async { axum::serve(listener, router).await })))
}

async fn broken_gateway() -> (String, AbortOnDropHandle<std::io::Result<()>>) {
    api(StatusCode::BAD_REQUEST, json!({"error": {"code": "UNKNOWN_FIELD"}})).await
}

async fn is_failing(app: &TestApp, name: &str) -> bool {
    app.list_providers().await.iter().any(|one| one.name == name && one.condition() == ProviderCondition::Failing)
}

async fn history_of(app: &TestApp, request: SendEmailRequest, status: Status) -> Vec<String> {
    history(&app.wait_for(&app.send(request).await, status).await)
}

#[tokio::test]
#[ignore = "slow"]
async fn the_backup_takes_over_from_every_kind_of_provider_after_three_emails() {
    let (gateway, _serving) = broken_gateway().await;
    let refusal = json!({"statusCode": 422, "name": "missing_required_field", "message": "Missing `subject` field."});
    let (resend, _serving) = api(StatusCode::UNPROCESSABLE_ENTITY, refusal).await;
    let (malformed, unexplained) = (relay("malformed").await, relay("unexplained").await);
    malformed.switch().switch_to("status:dot:554 5.6.0 not wanted").unwrap();
    unexplained.switch().switch_to("status:dot:554 Transaction failed").unwrap();
    for setup in [
        Setup::new().http("first", &gateway),
        Setup::new().api("first", "resend", &resend),
        Setup::new().smtp("first", malformed.address()),
        Setup::new().smtp("first", unexplained.address()),
    ] {
        let backup = relay("backup").await;
        let app =
            TestApp::start(&setup.smtp("backup", backup.address()).set("providers.first.account_rest", "1h")).await;
        for request in emails("early", 3) {
            let history = history_of(&app, request, Status::SuccessSent).await;
            assert_eq!(history, ["1 ATTEMPT first UNFIT_HERE", "1 ATTEMPT backup ACCEPTED"]);
        }
        assert_eq!(
            history_of(&app, email_to("ada@example.net"), Status::SuccessSent).await,
            ["1 ATTEMPT backup ACCEPTED"]
        );
        listed(&app, "PROVIDER_FAILING", |problem| problem.summary.ends_with("rejects every email as invalid")).await;
        app.finish().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn concurrent_invoices_all_reach_the_relay_and_only_an_accepted_email_shows_the_gateway_as_working() {
    let ((gateway, _serving), backup) = (broken_gateway().await, relay("backup").await);
    let setup = Setup::new().http("first", &gateway).smtp("backup", backup.address());
    let app = TestApp::start(&setup.set("checks.interval", "1s").set("providers.first.account_rest", "1s")).await;
    let ids: Vec<String> = app.send_batch(emails("invoice", 25)).await.into_iter().map(Result::unwrap).collect();
    app.wait_for_all(&ids, Status::SuccessSent).await;
    assert_eq!(arrivals(&backup.inbox()), [1; 25]);

    until("it is failing", || is_failing(&app, "first")).await;
    let now: String = app.database.scalar("select now()::text").await;
    let passed = format!("provider_check where provider = 'first' and passed_at > '{now}'");
    until("a later check has passed", || async { app.database.count(&passed).await == 1 }).await;
    until("its cooldown is over", || async { !app.waits("first") }).await;
    // The failed emails are stored with the statistics, which may be after the check.
    let stored = "provider_traffic where provider = 'first' and failed_at is not null";
    until("its failure is stored", || async { app.database.count(stored).await == 1 }).await;
    assert!(is_failing(&app, "first").await);

    assert_eq!(history_of(&app, email_to("ada@good.example"), Status::SuccessSent).await, ["1 ATTEMPT first ACCEPTED"]);
    until("it works", || async { !is_failing(&app, "first").await }).await;
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn invalid_emails_do_not_stop_the_only_provider() {
    let (gateway, _serving) = broken_gateway().await;
    let app = TestApp::start(&Setup::new().http("only", &gateway).set("providers.only.account_rest", "1h")).await;
    for request in emails("invalid", 5) {
        assert_eq!(history_of(&app, request, Status::FailedNotRetryable).await, ["1 ATTEMPT only MESSAGE_REJECTED"]);
    }
    until("it is failing", || is_failing(&app, "only")).await;
    listed(&app, "PROVIDER_FAILING", |_| true).await;
    let critical = postrider_proto::v1::ProblemSeverity::Critical;
    assert_eq!(Vec::from_iter(problems(&app).await.into_iter().filter(|problem| problem.severity() == critical)), []);
    assert_eq!(history_of(&app, email_to("ada@good.example"), Status::SuccessSent).await, ["1 ATTEMPT only ACCEPTED"]);
    until("it works", || async { !is_failing(&app, "only").await }).await;
    app.finish().await;
}

#[tokio::test]
async fn emails_that_both_providers_call_invalid_count_against_neither() {
    let (gateway, _serving) = broken_gateway().await;
    let app = TestApp::start(&Setup::new().http("first", &gateway).http("backup", &gateway)).await;
    for request in emails("invalid", 5) {
        let history = history_of(&app, request, Status::FailedNotRetryable).await;
        assert_eq!(history, ["1 ATTEMPT first UNFIT_HERE", "1 ATTEMPT backup MESSAGE_REJECTED"]);
    }
    assert!(!is_failing(&app, "first").await && !is_failing(&app, "backup").await);
    app.finish().await;
}

/// A gateway that answers `{"ok": true}` sends its emails, so it must keep getting them, each one once.
#[tokio::test]
async fn an_only_gateway_with_foreign_answers_gets_each_email_once() {
    let (gateway, _serving) = api(StatusCode::OK, json!({"ok": true})).await;
    let app = TestApp::start(&Setup::new().http("first", &gateway)).await;
    for request in emails("invoice", 7).into_iter().chain([held(email_to("ada@example.net"))]) {
        let id = app.send(request).await;
        let status = app.wait(&id, |status| status.result() != EmailResult::Pending).await;
        assert_eq!((status.status(), status.result()), (Status::FailedOutcomeUnknown, EmailResult::Unknown));
        assert_eq!(history(&status), ["1 ATTEMPT first OUTCOME_UNKNOWN"]);
        assert!(format!("{status:?}").contains("the gateway's answer was not understood"), "{status:?}");
    }
    app.finish().await;
}

#[tokio::test]
async fn after_a_foreign_answer_the_backup_gets_the_email_unless_it_is_held() {
    let (gateway, _serving) = api(StatusCode::OK, json!({"ok": false})).await;
    let backup = relay("backup").await;
    let setup = Setup::new().http("first", &gateway).smtp("backup", backup.address());
    let app = TestApp::start(&setup).await;
    let first = history_of(&app, email_to("ada@example.net"), Status::SuccessSent).await;
    assert_eq!(first, ["1 ATTEMPT first OUTCOME_UNKNOWN", "2 ATTEMPT backup ACCEPTED"]);
    until("the gateway is shown as failing", || is_failing(&app, "first")).await;
    let later = history_of(&app, email_to("bob@example.net"), Status::SuccessSent).await;
    assert_eq!(later, ["1 ATTEMPT backup ACCEPTED"]);
    app.finish().await;

    let app = TestApp::start(&setup).await;
    let held = history_of(&app, held(email_to("cy@example.net")), Status::FailedOutcomeUnknown).await;
    assert_eq!(held, ["1 ATTEMPT first OUTCOME_UNKNOWN"]);
    assert_eq!(backup.inbox().count(), 2);
    app.finish().await;
}

#[tokio::test]
async fn a_foreign_answer_is_kept_and_raises_a_problem_in_every_process() {
    let (gateway, _serving) = api(StatusCode::OK, json!({"resultCode": "VALIDATION_ERROR"})).await;
    let setup = Setup::new().http("gateway", &gateway);
    let app = TestApp::start(&setup).await;
    app.wait_for(&app.send(email_to("ada@good.example")).await, Status::SuccessSent).await;
    assert!(problems(&app).await.iter().all(|problem| problem.code != "MAPPING_MISSING"));

    let status = app.wait_for(&app.send(email_to("ada@example.net")).await, Status::FailedOutcomeUnknown).await;
    assert_eq!(status.events[0].detail, r#"the answer is not the contract's: {"resultCode":"VALIDATION_ERROR"}"#);
    let sensitive = SendEmailRequest { sensitive: true, ..email_to("bob@example.net") };
    let status = app.wait_for(&app.send(sensitive).await, Status::FailedOutcomeUnknown).await;
    assert!(!format!("{status:?}").contains("VALIDATION_ERROR"), "{status:?}");

    let other = TestApp::start_on(Arc::clone(&app.database), &setup).await;
    let problem =
        listed(&other, "MAPPING_MISSING", |problem| problem.next_step.contains("`providers.gateway.mapping`"));
    assert_eq!(problem.await.severity(), postrider_proto::v1::ProblemSeverity::Critical);
    other.finish().await;

    let count = Cell::new(0);
    let ended = until("a later answer by the contract ends the problem", || async {
        let request = email_to(&format!("{}@good.example", count.replace(count.get() + 1)));
        app.wait_for(&app.send(request).await, Status::SuccessSent).await;
        problems(&app).await.iter().all(|problem| problem.code != "MAPPING_MISSING")
    });
    // Statements correct the clock all the time.
    let keep_clock_ahead = async {
        loop {
            app.set_clock_ahead(time::Duration::minutes(30));
            tokio::task::yield_now().await;
        }
    };
    tokio::select! {
        () = ended => app.set_clock_ahead(time::Duration::ZERO),
        () = keep_clock_ahead => {}
    }
    app.finish().await;
}
