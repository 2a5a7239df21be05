//! More emails at a time than a provider's quota or rate allows.

use std::{
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};

use axum::{Json, Router, body::Bytes, http::StatusCode, response::IntoResponse, routing::post};
use postrider_proto::v1::{ProviderCondition, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, emails, until},
    checks::passing_checks,
    setup::Setup,
};
use serde_json::json;
use tokio::{net::TcpListener, sync::Notify};
use tokio_util::task::AbortOnDropHandle;

use super::relay;

async fn serve(router: Router) -> (String, AbortOnDropHandle<()>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let url = format!("http://{}", listener.local_addr().expect("its address"));
    let serving = tokio::spawn(async { axum::serve(listener, router).await.expect("it serves") });
    (url, AbortOnDropHandle::new(serving))
}

#[tokio::test]
#[ignore = "slow"]
async fn an_email_that_began_before_the_quota_was_used_up_does_not_end_the_failure() {
    let (arrived, released) = (Arc::new(Notify::new()), Arc::new(Notify::new()));
    let signals = (arrived.clone(), released.clone());
    let respond = move |body: String| {
        let (arrived, released) = signals.clone();
        async move {
            if !body.contains("early@") {
                return StatusCode::PAYMENT_REQUIRED.into_response();
            }
            arrived.notify_one();
            released.notified().await;
            Json(json!({"id": "mail"})).into_response()
        }
    };
    let (url, _serving) = serve(passing_checks(Router::new().fallback(respond))).await;
    let backup = relay("backup").await;
    let app = TestApp::start(&Setup::new().http("first", &url).smtp("backup", backup.address())).await;

    let early = app.send(email_to("early@example.net")).await;
    arrived.notified().await;
    app.wait_for(&app.send(email_to("late@example.net")).await, Status::SuccessSent).await;
    released.notify_one();
    app.wait_for(&early, Status::SuccessSent).await;

    let first = || async { app.list_providers().await.into_iter().find(|provider| provider.name == "first").unwrap() };
    until("the acceptance is on record", || async { first().await.accepted_at.is_some() }).await;
    assert_eq!(first().await.condition(), ProviderCondition::Failing);
    app.finish().await;
}

/// Resend accepts five emails in a second. None may go to the backup.
#[tokio::test]
#[ignore = "slow"]
async fn a_large_burst_waits_for_a_provider_that_throttles_for_a_second() {
    let accepted_at: Arc<Mutex<Vec<Instant>>> = Arc::default();
    let respond = move |_: Bytes| {
        let mut accepted_at = accepted_at.lock().expect("no panic");
        accepted_at.retain(|at| at.elapsed() < Duration::from_secs(1));
        if accepted_at.len() >= 5 {
            let error = Json(json!({"name": "rate_limit_exceeded", "message": "Too many requests."}));
            return std::future::ready((StatusCode::TOO_MANY_REQUESTS, [("retry-after", "1")], error).into_response());
        }
        accepted_at.push(Instant::now());
        std::future::ready(Json(json!({"id": "mail"})).into_response())
    };
    let router = Router::new().route("/emails", post(respond)).fallback(|| async { Json(json!({"data": []})) });
    let (url, _serving) = serve(router).await;
    let backup = relay("backup").await;
    let setup = Setup::new().api("resend", "resend", &url).smtp("backup", backup.address());
    let app = TestApp::start(&setup.set("providers.resend.concurrency", 32)).await;

    let ids = app.send_all(emails("reader", 100)).await;
    let sent = app.wait_for_all(&ids, Status::SuccessSent).await;
    assert_eq!(backup.inbox().count(), 0);
    assert!(sent.iter().all(|status| status.rounds == 1));
    app.finish().await;
}
