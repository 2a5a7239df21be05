//! Problems of applications: refused emails, loops, removed clients and webhooks.

use std::time::{Duration, SystemTime};

use postrider_config::KeyHash;
use postrider_proto::v1::{
    ListProblemsRequest, SendEmailRequest, Status, email_service_client::EmailServiceClient,
    operator_service_client::OperatorServiceClient,
};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, until},
    events::reports::{delays, of_client, record},
    http_peer::{Behaviour, HttpPeer, response},
    problems::{commands, listed, not_listed},
};

use super::System;

/// Sends an email as client `shop`, and checks that it is refused.
async fn refuse(app: &TestApp, request: SendEmailRequest) {
    EmailServiceClient::new(app.channel()).send_email(of_client("shop", request)).await.unwrap_err();
}

pub async fn many_refused_emails_are_listed(code: &str) {
    let system = System::start().await;
    refuse_invalid(&system, 3).await;
    let [list] = system.advice(code).await;
    assert_refusals_are_listed(&system, &list, 3).await;
    system.app.finish().await;
}

pub async fn one_refused_email_is_listed_and_marked_as_seen(code: &str) {
    let system = System::start().await;
    refuse_invalid(&system, 1).await;
    let [list, mark] = system.advice(code).await;
    let unmarked = system.run("postrider problems --mark-seen other").await;
    assert_eq!(unmarked.expect_success(), "client other has no unseen refused emails\n");
    assert_eq!(system.run("postrider problems").await.code, 1);
    assert!(system.run("postrider problems --mark-seen a/b").await.err.contains("client"));

    assert_eq!(system.run(&mark).await.expect_success(), "1 marked as seen\n");
    not_listed(&system.app, code).await;
    assert_refusals_are_listed(&system, &list, 1).await;
    let entry = "audit_log where target = 'refused emails of client shop' and result = '1 marked'";
    assert_eq!(system.app.database.count(entry).await, 1);

    refuse_invalid(&system, 1).await;
    listed(&system.app, code, |problem| problem.summary.starts_with("An email of client shop")).await;
    system.app.finish().await;
}

async fn refuse_invalid(system: &System, count: usize) {
    for index in 0..count {
        refuse(&system.app, email_to(&format!("ada-{index}.example.net"))).await;
    }
}

async fn assert_refusals_are_listed(system: &System, list: &str, count: usize) {
    // Refusals are stored in the background.
    until("all are listed", || async {
        let shown = system.run(list).await;
        (0..count).all(|index| shown.expect_success().contains(&format!("ada-{index}.example.net")))
    })
    .await;
}

pub async fn a_caller_without_a_key_gets_one(code: &str) {
    let system = System::start().await;
    let with_key =
        |key: &str| system.setup.clone().set("clients.shop.keys", vec![KeyHash::from_key(key.as_bytes()).to_string()]);
    let guarded = TestApp::start_on(system.app.database.clone(), &with_key("another")).await;
    for _ in 0..3 {
        refuse(&guarded, email_to("ada@example.net")).await;
    }
    let [make_key] = system.advice(code).await;
    let made = system.run(&make_key).await;
    let key = made.expect_success().trim();
    assert!(made.err.contains(&KeyHash::from_key(key.as_bytes()).to_string()), "it prints the hash for the settings");

    let repaired = TestApp::start_on(system.app.database.clone(), &with_key(key)).await;
    let mut request = tonic::Request::new(email_to("ada@example.net"));
    request.metadata_mut().insert("authorization", format!("Bearer {key}").parse().unwrap());
    EmailServiceClient::new(repaired.channel()).send_email(request).await.unwrap();
    until("it is sent", || async { system.app.database.count("pending").await == 0 }).await;
    repaired.finish().await;
    guarded.finish().await;
    system.app.finish().await;
}

pub async fn the_address_of_a_loop_is_shown(code: &str) {
    let system = System::start_with(|setup| setup.set("policy.emails_per_recipient_per_hour", 1)).await;
    let request = SendEmailRequest { idempotency_key: String::new(), ..email_to("ada@example.net") };
    system.app.send_as("shop", request.clone()).await;
    for _ in 0..3 {
        refuse(&system.app, request.clone()).await;
    }
    let [show] = system.advice(code).await;
    let shown = system.run(&show).await;
    assert!(shown.out.contains("ada@example.net"), "{shown:#?}");
    system.app.finish().await;
}

pub async fn the_reminders_of_a_removed_client_are_canceled(code: &str) {
    let system = System::start().await;
    let send_at = Some((SystemTime::now() + Duration::from_hours(48)).into());
    for client in ["shop", "billing"] {
        system.app.send_as(client, SendEmailRequest { send_at, ..email_to("ada@example.net") }).await;
    }
    let only_billing = system
        .setup
        .clone()
        .set("clients.billing.keys", vec![KeyHash::from_key(b"billing").to_string()])
        .set("clients.billing.scopes", vec!["monitor".to_owned()]);
    let guarded = TestApp::start_on(system.app.database.clone(), &only_billing).await;
    let find = async || {
        let mut request = tonic::Request::new(ListProblemsRequest {});
        request.metadata_mut().insert("authorization", "Bearer billing".parse().unwrap());
        let answer = OperatorServiceClient::new(guarded.channel()).list_problems(request).await.unwrap();
        Vec::from_iter(answer.into_inner().problems.into_iter().filter(|problem| problem.code == code))
    };
    let [problem] = find().await.try_into().unwrap();
    assert_eq!(problem.subject["client"], "shop");

    let [cancel] = commands(&problem);
    assert_eq!(system.run(&cancel).await.expect_success(), "1 was canceled\n");
    assert!(find().await.is_empty());
    guarded.finish().await;
    system.app.finish().await;
}

pub async fn failed_webhooks_are_listed_and_retried(code: &str) {
    let endpoint = HttpPeer::start(&[500, 200].map(|status| Behaviour::Answer(response(status, "", "")))).await;
    let system = System::start_with(|setup| {
        setup
            .set("events.webhook.url", endpoint.url())
            .set("events.webhook.secret", "whsec_dGhlIGtleSB0aGF0IHNpZ25zIHRvZGF5Li4u")
            .set("events.webhook.allow_private_addresses", true)
            .set("events.webhook.timeout", "10m")
            .set("events.webhook.retry_for", "0s")
    })
    .await;
    let id = system.app.send(email_to("ada@example.net")).await;
    system.app.wait_for(&id, Status::SuccessSent).await;
    record(&system.app.database, delays(&id, 0..1)).await;
    let problem = listed(&system.app, code, |problem| problem.summary == "1 webhook of client default failed").await;
    let [list, retry] = commands(&problem);
    assert!(system.run(&list).await.expect_success().contains("HTTP 500"));
    assert_eq!(system.run(&retry).await.expect_success(), "1 queued again\n");
    until("it is accepted", || async { system.app.database.count("webhook_queue").await == 0 }).await;
    not_listed(&system.app, code).await;
    system.app.finish().await;
}
