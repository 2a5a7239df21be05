//! The events for suppressed recipients and unknown outcomes of a webhook in Resend's format.

use postrider_devtools::sandbox::smtp::{SmtpOptions, SmtpServer};
use postrider_proto::v1::{
    AddSuppressionRequest, ResendMessageRequest, Status, operator_service_client::OperatorServiceClient,
};
use postrider_test_support::{
    caller::held,
    http_peer::HttpPeer,
    json_caller::{JsonAnswer, client_builder},
    postgres::Database,
    process::Process,
    setup::Setup,
    smtp_client::SmtpClient,
};
use serde_json::{Value, json};

use super::{
    suppression::email,
    webhooks::{answer, queued, with_webhook},
};

const GONE: &str = "gone@example.net";

async fn start(database: &Database, setup: Setup, endpoint: &HttpPeer) -> (Process, SmtpServer) {
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let setup = with_webhook(setup.submission().smtp("relay", relay.address()), "events", endpoint);
    let process = Process::start(database, &setup.set("events.webhook.format", "resend")).await;
    let request = AddSuppressionRequest { address: GONE.into(), ..Default::default() };
    OperatorServiceClient::new(process.channel()).add_suppression(request).await.unwrap();
    (process, relay)
}

async fn next(endpoint: &mut HttpPeer) -> (String, Value) {
    let request = endpoint.request().await;
    (request.header("svix-id").unwrap().to_owned(), request.json())
}

#[tokio::test]
async fn a_handler_of_bounces_hears_of_suppressed_recipients_and_of_no_other_status() {
    let (database, mut endpoint) = (Database::new().await, HttpPeer::start(&[answer(200, "")]).await);
    let (process, _relay) =
        start(&database, Setup::new().set("events.webhook.kinds", vec!["BOUNCED"]), &endpoint).await;
    let ordinary = process.send(email("anna@example.net", &[], &[])).await;
    process.wait_for(&ordinary, Status::SuccessSent).await;

    for request in [email("anna@example.net", &[GONE], &[]), email(GONE, &[], &[])] {
        let id = process.send(request).await;
        let (_, Value::Object(event)) = next(&mut endpoint).await else { panic!("an object") };
        let data = &event["data"];
        assert_eq!((&event["type"], &data["email_id"]), (&json!("email.suppressed"), &json!(id)));
        assert_eq!((&data["to"], &data["message_id"]), (&json!([GONE]), &json!(format!("<{id}@shop.example>"))));
        let expected = json!({
            "type": "OnAccountSuppressionList", "reason": "previous_bounce", "diagnosticCode": [],
            "message": "Postrider has suppressed sending: the address is on the suppression list (MANUAL)",
        });
        assert_eq!(data["suppressed"], expected);
    }
    queued(&database, 0, "true").await;
    assert!(endpoint.is_quiet());
    process.finish().await;
}

#[tokio::test]
async fn a_listed_status_is_posted_too_and_both_keep_their_ids_in_a_retry() {
    let answers = [answer(200, ""), answer(500, ""), answer(200, ""), answer(200, "")];
    let (database, mut endpoint) = (Database::new().await, HttpPeer::start(&answers).await);
    let (process, _relay) =
        start(&database, Setup::new().set("events.webhook.kinds", ["SENT", "FAILED"]), &endpoint).await;
    let data = "From: shop@example.com\r\nMessage-ID: <7@shop>\r\n\r\nHello.";
    let mut client = SmtpClient::connect(process.submission_address().await).await;
    client.send("shop@example.com", &["anna@example.net", GONE], data).await;
    drop(client);

    let (sent, suppressed) = (next(&mut endpoint).await, next(&mut endpoint).await);
    assert_eq!((&sent.1["type"], &sent.1["data"]["to"]), (&json!("email.sent"), &json!(["anna@example.net"])));
    assert_eq!(
        (&suppressed.1["type"], &suppressed.1["data"]["message_id"]),
        (&json!("email.suppressed"), &json!("<7@shop>"))
    );
    assert_ne!(sent.0, suppressed.0);
    assert_eq!((next(&mut endpoint).await, next(&mut endpoint).await), (sent, suppressed));
    process.finish().await;
}

#[tokio::test]
async fn an_email_that_may_have_arrived_is_neither_shown_nor_posted_as_failed() {
    let (database, mut endpoint) = (Database::new().await, HttpPeer::start(&[answer(200, "")]).await);
    let gateway = HttpPeer::start(&[answer(504, "")]).await;
    let setup = with_webhook(Setup::new().http("gateway", &gateway.url()), "events", &endpoint);
    let setup = setup.set("events.webhook.format", "resend").set("events.webhook.kinds", ["FAILED"]);
    let process = Process::start(&database, &setup.set("providers.gateway.idempotency", "0s")).await;
    let id = process.send(held(email("anna@example.net", &[], &[]))).await;
    process.wait_for(&id, Status::FailedOutcomeUnknown).await;

    let shown = JsonAnswer::to(client_builder().build().unwrap().get(format!("{}/emails/{id}", process.url()))).await;
    let (_, posted) = next(&mut endpoint).await;
    assert_eq!([&shown.ok()["last_event"], &posted["type"]], ["delivery_delayed", "email.delivery_delayed"]);
    process.finish().await;
}

#[tokio::test]
async fn an_extra_copy_is_not_posted_and_a_copy_of_a_copy_has_the_id_that_the_application_knows() {
    let (database, mut endpoint) = (Database::new().await, HttpPeer::start(&[answer(200, "")]).await);
    let (process, _relay) = start(&database, Setup::new().set("events.webhook.kinds", ["SENT"]), &endpoint).await;
    let id = process.send(email("anna@example.net", &[], &[])).await;
    let resend = async |first: &str, to: &str| {
        process.wait_for(first, Status::SuccessSent).await;
        let request = ResendMessageRequest {
            message_id: first.into(),
            to: to.into(),
            extra: !to.is_empty(),
            ..Default::default()
        };
        OperatorServiceClient::new(process.channel()).resend_message(request).await.unwrap().into_inner().message_id
    };
    let of_extra = resend(&resend(&id, "accountant@example.net").await, "").await;
    process.wait_for(&of_extra, Status::SuccessSent).await;
    resend(&resend(&id, "").await, "").await;

    for _ in 0..3 {
        let (_, event) = next(&mut endpoint).await;
        assert_eq!((&event["data"]["email_id"], &event["data"]["to"]), (&json!(id), &json!(["anna@example.net"])));
    }
    queued(&database, 0, "true").await;
    assert!(endpoint.is_quiet());
    process.finish().await;
}
