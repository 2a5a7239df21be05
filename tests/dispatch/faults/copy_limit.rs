//! Providers that may have sent an email are held back. `histories/copies.rs` has the times over hours and days.

use axum::{Router, http::StatusCode};
use postrider_proto::v1::{
    EmailResult, GetStatusResponse, MessageIds, MessageSelection, ProviderMode, RetryMessagesRequest, Status,
    message_selection::Selection, operator_service_client::OperatorServiceClient,
};
use postrider_shared_health::Observations;
use postrider_test_support::{
    app::TestApp,
    caller::{at, email_to, emails, held, history, until},
    outbox::end_leases,
    postgres::Database,
    process::Process,
    setup::Setup,
};
use serde_json::json;
use time::Duration;
use tokio::net::TcpListener;
use tokio_util::task::AbortOnDropHandle;

use super::{gateway, invalid::api, relay};

const COPIES: &str = "select coalesce(jsonb_array_length(possible_copies), 0) from pending";

/// One gateway that recognizes no retry, and whose circuit stays closed.
fn without_keys(url: &str) -> Setup {
    let setup = Setup::new().http("main", url).set("providers.main.idempotency", "0s");
    setup.set("providers.main.breaker.consecutive_failures", 1000)
}

/// Sends an email that has had a first possible copy, and gives it ten from half an hour ago. Waits until it is held
/// back, which lasts 55 more minutes without a sign of recovery.
async fn send_held_back(app: &TestApp) -> String {
    let id = app.send(email_to("ada@example.net")).await;
    until("it has ten copies", || async {
        let add = "update pending set due_at = now(), obstacle = null, \
            possible_copies = to_jsonb(array_fill( \
                (possible_copies -> 0) || jsonb_build_object('at', now() - interval '30 minutes'), array[10])) \
            where status = 'REQUIRED_RESEND' and jsonb_array_length(possible_copies) < 10";
        app.database.execute(add).await;
        app.database.count("pending where jsonb_array_length(possible_copies) = 10 and obstacle is not null").await == 1
    })
    .await;
    id
}

fn is_held_back(status: &GetStatusResponse) -> bool {
    status.waiting_for.contains("provider main may have sent it already, and is held back until")
}

#[tokio::test]
async fn the_time_from_the_first_possible_copy_doubles() {
    let main = relay("main").await;
    main.switch().switch_to("status:dot:451 4.3.0 Error: queue file write error").unwrap();
    let setup = Setup::new().smtp("main", main.address());
    let app = TestApp::start(&setup.set("retry.pause", "20ms")).await;
    let id = app.send(email_to("ada@example.net")).await;
    let status = app.wait(&id, |status| status.events.len() >= 7).await;

    let starts = Vec::from_iter(status.events.iter().map(|event| at(event.started_at)));
    for (count, start) in starts.iter().enumerate().skip(2) {
        // The clocks of the process and the database are compared anew from time to time.
        let step = Duration::milliseconds((20 << count) - 10);
        assert!(*start - starts[0] >= step, "attempt {count} of {starts:?}");
    }
    app.cancel(&id).await;
    let ended = app.wait(&id, |status| status.result() != EmailResult::Pending).await;
    assert_eq!(ended.result(), EmailResult::NotArrived);
    app.finish().await;
}

#[tokio::test]
async fn a_503_after_the_request_was_passed_on_is_a_server_error() {
    let text = "upstream connect error or disconnect/reset before headers. reset reason: connection termination";
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let envoy = Router::new().fallback(move |_body: String| async move { (StatusCode::SERVICE_UNAVAILABLE, text) });
    let _serving = AbortOnDropHandle::new(tokio::spawn(async { axum::serve(listener, envoy).await }));
    let app = TestApp::start(&without_keys(&url)).await;

    let id = app.send(email_to("ada@example.net")).await;
    let status = app.wait_for(&id, Status::RequiredResend).await;
    assert_eq!(status.events[0].code, "503 PASSED_ON");
    assert!(app.database.scalar::<i32>(COPIES).await > 0);
    app.cancel(&id).await;
    assert_eq!(app.wait_for(&id, Status::Canceled).await.result(), EmailResult::Unknown);

    let status = app.wait_for(&app.send(held(email_to("bob@example.net"))).await, Status::FailedOutcomeUnknown).await;
    assert_eq!(history(&status), ["1 ATTEMPT main OUTCOME_UNKNOWN"]);
    app.finish().await;
}

#[tokio::test]
async fn a_backup_that_declines_an_email_gives_it_no_sign() {
    let main = gateway("main").await;
    main.switch().switch_to("status:500").unwrap();
    let (backup, _serving) = api(StatusCode::PAYLOAD_TOO_LARGE, json!({})).await;
    let app = TestApp::start(&without_keys(&main.url()).http("backup", &backup).unset("retry.pause")).await;
    let id = send_held_back(&app).await;
    app.wait(&id, is_held_back).await;
    let reasons = app.database.store.outbox.block_reasons().await.unwrap();
    assert_eq!(reasons[0].ignores_signs_from[0].as_str(), "backup");

    for number in 0..3 {
        app.wait_for(&app.send(email_to(&format!("{number}@good.example"))).await, Status::SuccessSent).await;
    }
    // A claim finds it held back too.
    app.database.execute("update pending set due_at = now(), obstacle = null").await;
    until("it waits again", || async { app.database.count("pending where obstacle is not null").await == 1 }).await;
    assert_eq!(app.database.scalar::<i32>(COPIES).await, 10);

    main.switch().switch_to("none").unwrap();
    app.send(email_to("bob@example.net")).await;
    app.wait_for(&id, Status::SuccessSent).await;
    app.finish().await;
}

#[tokio::test]
async fn an_email_that_is_held_back_says_so_and_leaves_when_another_is_accepted() {
    let main = gateway("main").await;
    main.switch().switch_to("status:500").unwrap();
    let app = TestApp::start(&without_keys(&main.url()).unset("retry.pause")).await;
    let id = send_held_back(&app).await;
    app.wait(&id, is_held_back).await;
    assert_eq!(app.database.count("pending where due_at > now() + interval '50 minutes'").await, 1);
    let has_waiting_copies = || async {
        Observations::from(app.database.store.checks.records(&["main"]).await.unwrap()["main"].evidence.clone())
            .has_waiting_copies
    };
    assert!(has_waiting_copies().await);

    main.switch().switch_to("none").unwrap();
    app.send(email_to("bob@example.net")).await;
    app.wait_for(&id, Status::SuccessSent).await;
    assert!(!has_waiting_copies().await);
    app.finish().await;
}

#[tokio::test]
async fn an_email_that_is_held_back_leaves_when_a_check_passes_after_a_500() {
    let main = gateway("main").await;
    main.switch().switch_to("status:500").unwrap();
    let app = TestApp::start(&without_keys(&main.url()).unset("retry.pause").set("checks.interval", "1s")).await;
    let id = send_held_back(&app).await;
    let is_checked = || async { app.database.count("provider_check where result = 'INCONCLUSIVE'").await == 1 };
    until("a check has got the 500", is_checked).await;

    main.switch().switch_to("none").unwrap();
    app.wait_for(&id, Status::SuccessSent).await;
    app.finish().await;
}

#[tokio::test]
async fn a_backup_that_is_turned_on_gets_an_email_that_is_held_back() {
    let (main, backup) = (gateway("main").await, gateway("backup").await);
    main.switch().switch_to("status:500").unwrap();
    let app = TestApp::start(&without_keys(&main.url()).http("backup", &backup.url()).unset("retry.pause")).await;
    app.set_provider_mode("backup", ProviderMode::Off).await.unwrap();
    let id = send_held_back(&app).await;

    app.set_provider_mode("backup", ProviderMode::On).await.unwrap();
    let status = app.wait_for(&id, Status::SuccessSent).await;
    assert!(history(&status).last().unwrap().ends_with("backup ACCEPTED"), "{:?}", history(&status));
    app.finish().await;
}

#[tokio::test]
async fn an_operators_retry_begins_the_count_again() {
    let main = gateway("main").await;
    main.switch().switch_to("status:500").unwrap();
    let app = TestApp::start(&without_keys(&main.url()).unset("retry.pause")).await;
    let id = send_held_back(&app).await;
    app.database.execute("update pending set give_up_at = now(), due_at = now()").await;
    assert_eq!(app.wait_for(&id, Status::FailedRetriesExhausted).await.result(), EmailResult::Unknown);

    main.switch().switch_to("none").unwrap();
    let selection =
        Some(MessageSelection { selection: Some(Selection::Ids(MessageIds { message_ids: vec![id.clone()] })) });
    let request = RetryMessagesRequest { selection, include_outcome_unknown: true, ..Default::default() };
    assert_eq!(OperatorServiceClient::new(app.channel()).retry_messages(request).await.unwrap().into_inner().count, 1);
    app.wait_for(&id, Status::SuccessSent).await;
    app.finish().await;
}

#[tokio::test]
async fn a_crash_keeps_the_count_of_its_round_and_adds_its_own_attempt() {
    let (database, main, backup) = (Database::new().await, gateway("main").await, gateway("backup").await);
    main.switch().switch_to("status:500").unwrap();
    backup.switch().switch_to("hold").unwrap();
    let setup = without_keys(&main.url()).http("backup", &backup.url()).set("providers.backup.idempotency", "0s");
    let killed = Process::start(&database, &setup).await;
    killed.send(email_to("ada@example.net")).await;
    until("the backup has it", || async { backup.inbox().count() == 1 }).await;
    killed.kill().await;
    end_leases(&database).await;

    let other = Process::start(&database, &setup).await;
    until("it is reclaimed", || async { database.count("pending where crashes = 1").await == 1 }).await;
    let first_two =
        "select (possible_copies -> 0 ->> 'provider') || ' ' || (possible_copies -> 1 ->> 'provider') from pending";
    assert_eq!(database.scalar::<String>(first_two).await, "main backup");
    other.kill().await;
}

#[tokio::test]
async fn one_crash_fails_no_email_that_was_deferred_ten_times() {
    let (database, main) = (Database::new().await, gateway("main").await);
    main.switch().switch_to("defer:*@example.*").unwrap();
    let setup = without_keys(&main.url()).set("retry.pause", "1h");
    let killed = Process::start(&database, &setup).await;
    let ids = killed.send_all(emails("ada", 5)).await;
    killed.wait_for_all(&ids, Status::RequiredResend).await;
    main.switch().switch_to("silent").unwrap();
    database.execute("update pending set rounds = 10, due_at = now()").await;
    until("all are claimed", || async { database.count("pending where begun_at is not null").await == 5 }).await;
    killed.kill().await;
    end_leases(&database).await;

    main.switch().switch_to("none").unwrap();
    let other = Process::start(&database, &setup).await;
    other.wait_for_all(&ids, Status::SuccessSent).await;
    other.finish().await;
}
