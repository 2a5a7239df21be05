//! `GetStatus` and `CancelEmail` with an idempotency key in place of the message ID.

use postrider_proto::v1::{CancelEmailRequest, GetStatusRequest, SendEmailBatchRequest, Status};
use postrider_test_support::{
    json_caller::client_builder,
    service::{Service, service, service_without_database},
};
use serde_json::{Value, json};
use tonic::Code;

use super::{client, keyed, refused, request, with_metadata, wrong_fields};

fn status_of(key: &str) -> GetStatusRequest {
    GetStatusRequest { idempotency_key: key.to_owned(), ..Default::default() }
}

fn cancellation_of(key: &str) -> CancelEmailRequest {
    CancelEmailRequest { idempotency_key: key.to_owned(), ..Default::default() }
}

async fn send(service: &Service, key: &str) -> String {
    client(service).await.send_email(keyed(key)).await.expect("accepted").into_inner().message_id
}

async fn found_id(service: &Service, key: &str) -> String {
    client(service).await.get_status(status_of(key)).await.expect(key).into_inner().message_id
}

async fn assert_not_found(service: &Service, key: &str) {
    let mut client = client(service).await;
    let errors = [
        client.get_status(status_of(key)).await.expect_err(key),
        client.cancel_email(cancellation_of(key)).await.expect_err(key),
    ];
    for error in errors {
        refused(&error, Code::NotFound, "MESSAGE_NOT_FOUND");
        assert_eq!(error.message(), "this client has no message with this idempotency key");
    }
}

#[tokio::test]
async fn a_key_finds_and_cancels_its_message_and_no_other() {
    let service = service().await;
    let mut client = client(&service).await;
    let id = send(&service, "reminder-4711").await;
    send(&service, "reminder-4712").await;

    for _ in 0..2 {
        let canceled = client.cancel_email(cancellation_of("reminder-4711")).await.expect("found").into_inner();
        assert_eq!((&canceled.message_id, canceled.status()), (&id, Status::Canceled));
    }
    let by_key = client.get_status(status_of("reminder-4711")).await.expect("found").into_inner();
    let by_id = client.get_status(GetStatusRequest { message_id: id, ..Default::default() }).await.expect("found");
    assert_eq!(by_key, by_id.into_inner());
    let other = client.get_status(status_of("reminder-4712")).await.expect("found").into_inner();
    assert_eq!(other.status(), Status::NotYetSent);
}

#[tokio::test]
async fn a_client_finds_only_its_own_keys_and_a_miss_reserves_nothing() {
    let service = service().await;
    let mut client = client(&service).await;
    let orders = [("x-client-id", "orders")];
    let theirs = client.send_email(with_metadata(keyed("invoice"), &orders)).await.expect("accepted").into_inner();
    assert_not_found(&service, "invoice").await;

    let ours = send(&service, "invoice").await;
    assert_eq!(found_id(&service, "invoice").await, ours);
    assert_eq!(service.database.count("pending where status = 'NOT_YET_SENT'").await, 2);
    client.cancel_email(cancellation_of("invoice")).await.expect("found");
    let still = client.get_status(with_metadata(status_of("invoice"), &orders)).await.expect("found").into_inner();
    assert_eq!((still.status(), still.message_id), (Status::NotYetSent, theirs.message_id));
}

#[tokio::test]
async fn keys_from_the_header_of_a_batch_and_of_resends_api_are_found() {
    let service = service().await;
    let batch = SendEmailBatchRequest { requests: vec![request(), request()] };
    let batch = with_metadata(batch, &[("idempotency-key", "run-7")]);
    client(&service).await.send_email_batch(batch).await.expect("accepted");
    assert_ne!(found_id(&service, "run-7[0]").await, found_id(&service, "run-7[1]").await);
    assert_not_found(&service, "run-7").await;

    let http = client_builder().build().unwrap();
    let post = |path: &str, body: Value| http.post(format!("http://{}/{path}", service.address)).json(&body);
    let email = json!({"from": "shop@example.com", "to": "ada@example.org", "subject": "Hello", "text": "Hi"});
    let sent = post("emails", email).bearer_auth("any").header("idempotency-key", "welcome/7").send().await;
    let sent: Value = sent.unwrap().error_for_status().unwrap().json().await.unwrap();
    let found = post("postrider.v1.EmailService/GetStatus", json!({"idempotencyKey": "welcome/7"})).send().await;
    let found: Value = found.unwrap().error_for_status().unwrap().json().await.unwrap();
    assert_eq!(found["messageId"], sent["id"]);
}

/// Some keys that come by SMTP have a lifetime.
#[tokio::test]
async fn a_key_with_a_lifetime_is_found_for_as_long_as_it_deduplicates() {
    let service = service().await;
    let first = send(&service, "welcome").await;
    service.database.execute("update idempotency set expires_at = now() + interval '1 day'").await;
    assert_eq!(found_id(&service, "welcome").await, first);

    service.database.execute("update idempotency set expires_at = now()").await;
    assert_not_found(&service, "welcome").await;
    let second = send(&service, "welcome").await;
    assert_ne!(second, first);
    assert_eq!(found_id(&service, "welcome").await, second);

    // Such a key is also free again when its message ends unsent.
    service.database.execute("update idempotency set expires_at = now() + interval '1 day'").await;
    client(&service).await.cancel_email(cancellation_of("welcome")).await.expect("found");
    assert_not_found(&service, "welcome").await;
}

#[tokio::test]
async fn both_neither_and_a_malformed_key_are_invalid() {
    let service = service().await;
    let mut client = client(&service).await;
    let id = send(&service, "invoice").await;
    let too_long = "k".repeat(257);
    for (message_id, key, field) in [
        ("", "", "message_id"),
        (id.as_str(), "invoice", "idempotency_key"),
        ("", too_long.as_str(), "idempotency_key"),
        ("", "a\0b", "idempotency_key"),
    ] {
        let status = GetStatusRequest { message_id: message_id.to_owned(), ..status_of(key) };
        assert_eq!(wrong_fields(&client.get_status(status).await.expect_err(key)), [field]);
        let cancellation = CancelEmailRequest { message_id: message_id.to_owned(), ..cancellation_of(key) };
        assert_eq!(wrong_fields(&client.cancel_email(cancellation).await.expect_err(key)), [field]);
    }
    assert_eq!(service.database.count("pending where status = 'NOT_YET_SENT'").await, 1);
}

#[tokio::test]
async fn without_the_database_a_key_is_not_reported_as_unknown() {
    let service = service_without_database().await;
    let status = client(&service).await.get_status(status_of("invoice")).await.expect_err("no answer");
    refused(&status, Code::Unavailable, "DATABASE_UNAVAILABLE");
}
