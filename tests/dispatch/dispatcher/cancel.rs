//! Messages that are canceled while a dispatcher holds them.

use std::{sync::Arc, time::Duration};

use axum::{Router, http::StatusCode};
use postrider_devtools::sandbox::http::Fault;
use postrider_proto::v1::{EmailResult, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, history, until},
    checks::passing_checks,
    postgres::Database,
    process::Process,
    setup::Setup,
};
use tokio::{net::TcpListener, sync::Notify, task::JoinHandle, time::sleep};

use super::{arrived, gateway};

#[tokio::test]
async fn a_message_canceled_while_it_waits_for_a_provider_is_not_sent() {
    let gateway = gateway().await;
    gateway.set_fault(Fault::Hold).unwrap();
    let setup = Setup::new().http("gateway", &gateway.url()).set("providers.gateway.concurrency", 1);
    let app = TestApp::start(&setup).await;
    let first = app.send(email_to("first@example.net")).await;
    arrived(&gateway.inbox(), 1).await;
    let second = app.send(email_to("second@example.net")).await;
    app.wait_for(&second, Status::InProcess).await;

    let answer = app.cancel(&second).await;
    assert_eq!((answer.status(), answer.may_have_been_sent), (Status::InProcess, true));
    assert_eq!(app.cancel(&first).await.status(), Status::InProcess);
    // The dispatcher learns of a cancellation when it renews the lease. The second renewal begins after the first ended.
    for _ in 0..2 {
        let lease = format!("select (select due_at::text from pending where id = '{second}')");
        let before: Option<String> = app.database.scalar(&lease).await;
        let renewed = || async { before.is_none() || app.database.scalar::<Option<String>>(&lease).await != before };
        until("the lease is renewed or has ended", renewed).await;
    }
    gateway.set_fault(Fault::None).unwrap();
    let told = app.wait_for(&second, Status::Canceled).await;
    assert_eq!(history(&told), ["CANCELED"; 2], "the request, and the end");
    let told = app.wait_for(&first, Status::SuccessSent).await;
    assert_eq!(history(&told), ["CANCELED", "1 ATTEMPT gateway ACCEPTED"], "it was under way");
    assert_eq!(gateway.inbox().count(), 1);
    app.finish().await;
}

#[tokio::test]
async fn a_message_canceled_while_it_waits_for_its_turn_is_checked_before_any_renewal() {
    let gateway = gateway().await;
    gateway.set_fault(Fault::Hold).unwrap();
    let setup = Setup::new().http("gateway", &gateway.url()).set("providers.gateway.concurrency", 1);
    let database = Database::new().await;
    let service =
        Process::start(&database, &setup.set("dispatch.lease", "10m").set("dispatch.lease_renewal", "2m")).await;
    let first = service.send(email_to("first@example.net")).await;
    arrived(&gateway.inbox(), 1).await;
    let second = service.send(email_to("second@example.net")).await;
    service.wait_for(&second, Status::InProcess).await;

    assert_eq!(service.cancel(&second).await.status(), Status::InProcess);
    // A very short wait is not checked.
    sleep(Duration::from_millis(500)).await;
    gateway.set_fault(Fault::None).unwrap();
    service.wait_for(&first, Status::SuccessSent).await;
    let ended = service.wait(&second, |status| status.status() != Status::InProcess).await;
    assert_eq!((ended.status(), gateway.inbox().count()), (Status::Canceled, 1));
    service.finish().await;
}

/// A provider that signals each request, and answers with `status` when the test allows it.
async fn reluctant(status: StatusCode, asked: Arc<Notify>, may_answer: Arc<Notify>) -> (String, JoinHandle<()>) {
    let answer = move || {
        let (asked, may_answer) = (asked.clone(), may_answer.clone());
        async move {
            asked.notify_one();
            may_answer.notified().await;
            status
        }
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/v1/emails", listener.local_addr().unwrap());
    let serving =
        tokio::spawn(
            async move { axum::serve(listener, passing_checks(Router::new().fallback(answer))).await.unwrap() },
        );
    (url, serving)
}

#[tokio::test]
async fn no_other_provider_is_asked_after_a_cancellation() {
    let (asked, may_answer) = (Arc::new(Notify::new()), Arc::new(Notify::new()));
    let (primary, serving) = reluctant(StatusCode::SERVICE_UNAVAILABLE, asked.clone(), may_answer.clone()).await;
    let backup = gateway().await;
    let app = TestApp::start(&Setup::new().http("primary", &primary).http("backup", &backup.url())).await;
    let id = app.send(email_to("ada@example.net")).await;
    asked.notified().await;
    for _ in 0..2 {
        assert_eq!(app.cancel(&id).await.status(), Status::InProcess);
    }
    may_answer.notify_one();
    let told = app.wait_for(&id, Status::Canceled).await;
    assert_eq!(history(&told), ["CANCELED", "1 ATTEMPT primary UNAVAILABLE", "CANCELED"]);
    assert_eq!(backup.inbox().count(), 0);
    assert_eq!(app.cancel(&id).await.status(), Status::Canceled);
    app.finish().await;
    serving.abort();
}

/// With a backup, the round notices the cancellation. Without one, the next claim does.
#[tokio::test]
async fn a_message_canceled_during_a_call_that_ends_with_500_may_have_been_sent() {
    for has_backup in [true, false] {
        let (asked, may_answer) = (Arc::new(Notify::new()), Arc::new(Notify::new()));
        let (primary, serving) = reluctant(StatusCode::INTERNAL_SERVER_ERROR, asked.clone(), may_answer.clone()).await;
        let backup = gateway().await;
        let setup = Setup::new().http("primary", &primary);
        let app = TestApp::start(&if has_backup { setup.http("backup", &backup.url()) } else { setup }).await;
        let id = app.send(email_to("ada@example.net")).await;
        asked.notified().await;
        assert_eq!(app.cancel(&id).await.status(), Status::InProcess);
        may_answer.notify_one();

        assert_eq!(app.wait_for(&id, Status::Canceled).await.result(), EmailResult::Unknown, "{has_backup}");
        assert!(app.cancel(&id).await.may_have_been_sent);
        app.finish().await;
        serving.abort();
    }
}
