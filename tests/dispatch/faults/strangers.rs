//! Refusals with words that a recipient or a receiver has chosen: other emails are not held up.

use axum::{Json, Router, http::StatusCode};
use futures_util::future::join_all;
use postrider_proto::v1::{ProviderCondition, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, history, until},
    setup::Setup,
    smtp_peer::{Script, SmtpPeer},
};
use serde_json::json;
use tokio::net::TcpListener;
use tokio_util::task::AbortOnDropHandle;

/// A relay that gives this reply to every recipient outside `example.net`.
async fn refusing_relay(reply: &'static str) -> SmtpPeer {
    let refuse = move |line: &str| (line.starts_with("RCPT") && !line.contains("@example.net")).then(|| reply.into());
    SmtpPeer::start(vec![Script::default().answering(refuse); 100]).await
}

async fn relays(reply: &'static str) -> (TestApp, [SmtpPeer; 2]) {
    let peers = [refusing_relay(reply).await, refusing_relay(reply).await];
    let setup = Setup::new().smtp("first", peers[0].address).smtp("second", peers[1].address);
    let app = TestApp::start(&setup.set("retry.pause", "1h")).await;
    app.database.postpone_retries().await;
    (app, peers)
}

async fn send_once(app: &TestApp, address: &str) {
    let id = app.send(email_to(address)).await;
    app.wait(&id, |status| !status.events.is_empty() && status.status() != Status::InProcess).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_refusal_of_one_recipient_leaves_both_relays_in_use() {
    for (address, reply) in [
        (r#""a> smtp relay limit <b"@own.example"#, r#"550 <"a> smtp relay limit <b"@own.example>: no"#),
        ("ada@spfarms.example", "550 5.4.4 no MX for spfarms.example"),
        ("ada@own.example", "550 5.2.1 The sending account is disabled"),
        ("ada@own.example", "550 host mx.own.example said: 550 The sending account is disabled"),
        // Nothing in these replies shows that they are the receiver's, except that both relays give them.
        ("ada@own.example", "550 5.7.1 The sending account is disabled"),
        ("ada@own.example", "550 5.7.26 DMARC has failed"),
        ("ada@own.example", "450 Daily sending quota exceeded"),
        ("ada@own.example", "421 4.7.0 <ada@own.example> Try again later"),
    ] {
        let (app, _peers) = relays(reply).await;
        send_once(&app, address).await;
        assert!(!app.waits("first") && !app.waits("second"), "{reply}");
        let id = app.send(email_to("bob@example.net")).await;
        let status = app.wait_for(&id, Status::SuccessSent).await;
        assert_eq!(history(&status), ["1 ATTEMPT first ACCEPTED"], "{reply}");
        app.finish().await;
    }
}

#[tokio::test]
async fn a_refusal_of_three_emails_by_both_relays_is_about_our_accounts() {
    let (app, _peers) = relays("550 5.7.1 The sending account is disabled").await;
    for address in ["ada@one.example", "bob@two.example", "eve@three.example"] {
        assert!(!app.waits("first") && !app.waits("second"), "before {address}");
        send_once(&app, address).await;
    }
    assert!(app.waits("first") && app.waits("second"));
    app.finish().await;
}

/// The provider `only` refuses every recipient outside `example.net`, and blames us.
async fn assert_that_it_takes_three_recipients(setup: Setup) {
    let app = TestApp::start(&setup.set("retry.pause", "1h")).await;
    app.database.postpone_retries().await;
    for index in 0..4 {
        let mut request = email_to("ada@own.example");
        request.idempotency_key = index.to_string();
        request.email.as_mut().unwrap().subject = format!("Code {index}");
        let id = app.send(request).await;
        app.wait(&id, |status| status.status() == Status::RequiredResend).await;
    }
    let status = app.wait_for(&app.send(email_to("bob@example.net")).await, Status::SuccessSent).await;
    assert_eq!(history(&status), ["1 ATTEMPT only ACCEPTED"]);

    for address in ["ada@one.example", "bob@two.example"] {
        send_once(&app, address).await;
    }
    let id = app.send(email_to("eve@three.example")).await;
    let status = app.wait(&id, |status| status.status() == Status::RequiredResend).await;
    assert_eq!(status.rounds, 0);
    until("it is in its cooldown", || async { !app.list_providers().await[0].reason.is_empty() }).await;
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn one_recipient_does_not_stop_the_only_relay() {
    let replies = [
        "550 The sending account is disabled",
        "550 5.7.1 Sender domain is not verified",
        "450 4.7.1 Recipient address rejected: rate limit exceeded, too many messages",
        "421 4.7.0 Try again later",
    ];
    join_all(replies.into_iter().map(async |reply: &'static str| {
        let relay = refusing_relay(reply).await;
        let setup = Setup::new().smtp("only", relay.address).set("providers.only.throttle_rest", "5m");
        assert_that_it_takes_three_recipients(setup).await;
    }))
    .await;
}

#[tokio::test]
async fn one_recipient_does_not_stop_the_only_api() {
    let respond = |body: String| async move {
        if body.contains("@example.net") {
            return (StatusCode::OK, Json(json!({"id": "mail"})));
        }
        (
            StatusCode::BAD_REQUEST,
            Json(json!({"name": "validation_error", "message": "The sending account is disabled"})),
        )
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let router = Router::new().fallback(respond);
    let _serving = AbortOnDropHandle::new(tokio::spawn(async { axum::serve(listener, router).await }));
    assert_that_it_takes_three_recipients(Setup::new().api("only", "resend", &url)).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_first_refusal_shows_the_only_relay_as_failing_until_it_accepts_an_email() {
    let relay = refusing_relay("550 The sending account is disabled").await;
    let app = TestApp::start(&Setup::new().smtp("only", relay.address).set("retry.pause", "1h")).await;
    let is_failing = || async { app.list_providers().await[0].condition() == ProviderCondition::Failing };
    send_once(&app, "ada@own.example").await;
    until("it is failing", is_failing).await;
    app.wait_for(&app.send(email_to("bob@example.net")).await, Status::SuccessSent).await;
    until("it works", || async { !is_failing().await }).await;
    app.finish().await;
}

#[tokio::test]
async fn a_refusal_is_believed_if_the_backup_takes_the_email() {
    let (first, backup) = (refusing_relay("550 The sending account is disabled").await, super::relay("backup").await);
    let app = TestApp::start(&Setup::new().smtp("first", first.address).smtp("backup", backup.address())).await;
    app.wait_for(&app.send(email_to("ada@own.example")).await, Status::SuccessSent).await;
    until("it is in its cooldown", || async { app.waits("first") }).await;
    app.finish().await;
}
