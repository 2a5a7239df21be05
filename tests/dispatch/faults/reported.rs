//! What a dispatcher does after an unknown outcome or a server error, if events show that the provider has the email.

use postrider_devtools::sandbox::smtp;
use postrider_email::delivery::DeliveryEventKind;
use postrider_proto::v1::{Mailbox, SendEmailRequest, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, held, history},
    events::reports::{event, record},
    http_peer::{Behaviour, HttpPeer, response},
    setup::Setup,
};

use super::relay;

const ADA: &str = "ada@example.net";
const BOB: &str = "bob@example.net";

fn to_two() -> SendEmailRequest {
    let mut request = email_to(ADA);
    request.email.as_mut().unwrap().cc.push(Mailbox { address: BOB.into(), name: String::new() });
    request
}

async fn report_delivery(app: &TestApp, id: &str, provider: &str) {
    record(&app.database, vec![event(id.parse().unwrap(), provider, DeliveryEventKind::Delivered, ADA)]).await;
}

#[tokio::test]
async fn a_retry_leaves_out_the_recipient_who_has_the_email() {
    let relay = relay("relay").await;
    let app = TestApp::start(&Setup::new().smtp("relay", relay.address())).await;
    app.database.postpone_retries().await;
    relay.set_fault(smtp::Fault::DropAfterDot { stored: false }).unwrap();
    let id = app.send(to_two()).await;
    app.wait_for(&id, Status::RequiredResend).await;
    relay.set_fault("none".parse().unwrap()).unwrap();

    report_delivery(&app, &id, "relay").await;
    app.database.end_retry_delays().await;
    app.wait_for(&id, Status::SuccessSent).await;
    assert_eq!(relay.inbox().all()[0].recipients, [BOB]);
    app.finish().await;
}

#[tokio::test]
async fn a_retry_that_the_provider_deduplicates_stays_the_same_request() {
    let accepted = Behaviour::Answer(response(200, "content-type: application/json\r\n", r#"{"id":"g-1"}"#));
    let mut peer = HttpPeer::start(&[Behaviour::Answer(response(504, "", "")), accepted]).await;
    let setup = Setup::new().http("first", &peer.url());
    let app = TestApp::start(&setup.set("retry.pause", "10m")).await;
    let id = app.send(held(to_two())).await;
    app.wait_for(&id, Status::RequiredResend).await;

    report_delivery(&app, &id, "first").await;
    app.database.end_retry_delays().await;
    app.wait_for(&id, Status::SuccessSent).await;
    let (one, two) = (peer.request().await, peer.request().await);
    assert_eq!(one.header("idempotency-key"), two.header("idempotency-key"));
    assert_eq!(one.json(), two.json());
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_held_email_that_is_delivered_before_its_timeout_never_fails() {
    let mut peer = HttpPeer::start(&[Behaviour::Silent]).await;
    let app = TestApp::start(
        &Setup::new()
            .http("first", &peer.url())
            .set("providers.first.timeout", "5s")
            .set("providers.first.idempotency", "0s"),
    )
    .await;
    app.database.execute("alter table pending add constraint never_fails check (failed_at is null)").await;
    let id = app.send(held(email_to(ADA))).await;
    peer.request().await;
    report_delivery(&app, &id, "first").await;

    let mut entries = history(&app.wait_for(&id, Status::SuccessSent).await);
    entries.retain(|entry| !entry.contains("REPORTED"));
    assert_eq!(entries, ["1 ATTEMPT first OUTCOME_UNKNOWN", "1 LATE_OUTCOME first ACCEPTED"]);
    app.finish().await;
}

/// Sends an email to an only provider that gives this response once, and accepts the retry. Returns when it waits.
async fn waiting_after(first_response: String, request: SendEmailRequest) -> (TestApp, HttpPeer, String) {
    let accepted = response(200, "content-type: application/json\r\n", r#"{"id":"g-1"}"#);
    let mut peer = HttpPeer::start(&[Behaviour::Answer(first_response), Behaviour::Answer(accepted)]).await;
    let app = TestApp::start(&Setup::new().http("first", &peer.url())).await;
    app.database.postpone_retries().await;
    let id = app.send(request).await;
    peer.request().await;
    app.wait_for(&id, Status::RequiredResend).await;
    (app, peer, id)
}

#[tokio::test]
async fn an_arrival_after_a_server_error_ends_the_sending() {
    let error_in_200 = response(200, "content-type: application/json\r\n", r#"{"error":{"message":"internal"}}"#);
    for (error, kind) in [
        (response(500, "", ""), DeliveryEventKind::Delivered),
        (response(408, "", ""), DeliveryEventKind::Complained),
        (error_in_200, DeliveryEventKind::Unsubscribed),
    ] {
        let (app, mut peer, id) = waiting_after(error, email_to(ADA)).await;
        record(&app.database, vec![event(id.parse().unwrap(), "first", kind, ADA)]).await;

        let status = app.status(&id).await;
        let mut entries = history(&status);
        entries.retain(|entry| !entry.contains("REPORTED"));
        assert_eq!(entries, ["1 ATTEMPT first UNAVAILABLE", "1 LATE_OUTCOME first ACCEPTED"], "{kind:?}");
        assert_eq!(status.status(), Status::SuccessSent);
        assert!(peer.is_quiet());
        app.finish().await;
    }
}

#[tokio::test]
async fn a_retry_after_a_500_leaves_out_the_recipient_who_has_the_email() {
    let (app, mut peer, id) = waiting_after(response(500, "", ""), to_two()).await;
    report_delivery(&app, &id, "first").await;
    app.database.end_retry_delays().await;

    app.wait_for(&id, Status::SuccessSent).await;
    let retry = peer.request().await.json()["recipients"].to_string();
    assert!(retry.contains(BOB) && !retry.contains(ADA), "{retry}");
    app.finish().await;
}

#[tokio::test]
async fn other_events_and_other_errors_do_not_end_the_sending() {
    for (status, provider, kind) in [
        (500, "first", DeliveryEventKind::Bounced),
        (500, "other", DeliveryEventKind::Delivered),
        (503, "first", DeliveryEventKind::Delivered),
    ] {
        let (app, _peer, id) = waiting_after(response(status, "", ""), email_to(ADA)).await;
        // The recorder keeps back a bounce or a delay after a refusal. An earlier version may have stored it.
        record(&app.database, vec![event(id.parse().unwrap(), "other", kind, ADA)]).await;
        app.database.execute(&format!("update delivery_event set provider = '{provider}'")).await;
        assert_eq!(app.database.count("delivery_event").await, 1);
        app.database.end_retry_delays().await;

        let entries = history(&app.wait_for(&id, Status::SuccessSent).await);
        let was_retried = entries.iter().any(|entry| entry.ends_with("ATTEMPT first ACCEPTED"));
        assert!(was_retried, "{status}, then {kind:?} from {provider}: {entries:?}");
        app.finish().await;
    }
}
