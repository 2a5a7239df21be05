//! The mapping for Mandrill: its requests, and the outcomes of responses.

use postrider_test_support::providers::{
    JSON,
    mappings::mandrill::{SUBJECT, failure, results},
};
use serde_json::json;

use super::assert_checks;
use crate::http_api::{
    carried_by_all, sent, to_one,
    verdicts::{assert_verdicts, assert_verdicts_for, assert_verdicts_under_hold},
};

#[tokio::test]
async fn the_key_is_only_in_the_body_and_tags_that_mandrill_refuses_are_left_out() {
    let mut message = to_one();
    message.email.tags = vec!["_internal".to_owned(), "a".repeat(51), "invoice".to_owned()];
    let (request, outcome) = sent(&SUBJECT, message).await;
    assert_eq!(outcome.provider_message_id.as_deref(), Some("id-1"));
    assert_eq!(request.line, "POST /api/1.0/messages/send.json HTTP/1.1");
    assert_eq!((request.header("authorization"), &request.json()["key"]), (None, &json!("k3y")));
    assert_eq!(request.json()["message"]["tags"], json!(["invoice"]));
}

#[tokio::test]
#[ignore = "slow"]
async fn a_200_can_be_a_refusal() {
    let rows = [
        ("queued", "ACCEPTED RECIPIENT 200 / healthy"),
        ("invalid", "RECIPIENT_REJECTED RECIPIENT invalid / healthy"),
        ("hard-bounce", "RECIPIENT_REJECTED RECIPIENT hard-bounce / healthy"),
        ("spam", "RECIPIENT_REJECTED RECIPIENT spam / healthy"),
        ("soft-bounce", "UNFIT_HERE MESSAGE_AT_PROVIDER 200 soft-bounce / healthy"),
        ("recipient-domain-mismatch", "MISCONFIGURED ACCOUNT 200 recipient-domain-mismatch / misconfigured"),
        ("unsigned", "MISCONFIGURED SENDER_DOMAIN 200 unsigned / misconfigured for domain"),
    ];
    for (word, expected) in rows {
        assert_verdicts(&SUBJECT, &[(200, JSON, &results(&[word]), expected)]).await;
    }
    assert_verdicts(&SUBJECT, &[(200, JSON, "[]", "OUTCOME_UNKNOWN WIRE 200 / failing")]).await;

    for (word, expected) in [
        ("soft-bounce", "RECIPIENT_REJECTED ACCEPTED UNFIT_HERE ACCEPTED / healthy"),
        ("recipient-domain-mismatch", "RECIPIENT_REJECTED ACCEPTED MISCONFIGURED ACCEPTED / misconfigured"),
    ] {
        let mixed = results(&["hard-bounce", "sent", word, "queued"]);
        assert_verdicts_for(&SUBJECT, &carried_by_all(), &[(200, JSON, &mixed, expected)]).await;
    }
}

#[tokio::test]
async fn the_name_of_an_error_says_whether_a_500_is_certain() {
    let error = |name| failure(name, "in words");
    let rows = [
        (500, JSON, &*error("Invalid_Key"), "MISCONFIGURED ACCOUNT 500 Invalid_Key / misconfigured"),
        (500, JSON, &*error("PaymentRequired"), "QUOTA_USED_UP ACCOUNT 500 PaymentRequired / cooldown"),
        (500, JSON, &*error("ValidationError"), "UNFIT_HERE MESSAGE_AT_PROVIDER 500 ValidationError / healthy"),
        (500, JSON, &*error("GeneralError"), "OUTCOME_UNKNOWN WIRE 500 GeneralError / failing"),
    ];
    assert_verdicts_under_hold(&SUBJECT, &rows).await;
}

#[tokio::test]
async fn the_check_is_an_email_without_recipients() {
    let answers = [
        (200, "[]", "passed / healthy"),
        (500, &*failure("ValidationError", "Validation error"), "inconclusive / neutral"),
        (500, &*failure("Invalid_Key", "Invalid API key"), "failed / Refusing"),
        (401, &*failure("Invalid_Key", "Invalid API key"), "failed / misconfigured"),
    ];
    let request = assert_checks(&SUBJECT, &answers).await;
    assert_eq!(request.line, "POST /api/1.0/messages/send.json HTTP/1.1");
    assert_eq!(request.json(), json!({"key": "k3y", "message": {"to": []}}));
}

#[tokio::test]
async fn a_queued_email_is_accepted_unless_the_account_sends_nothing() {
    for (reason, expected) in [
        ("attachments", "ACCEPTED RECIPIENT 200 / healthy"),
        ("multiple-recipients", "ACCEPTED RECIPIENT 200 / healthy"),
        ("hourly-quota-exhausted", "ACCEPTED RECIPIENT 200 / healthy"),
        ("sending-backlogged", "ACCEPTED RECIPIENT 200 / healthy"),
        ("monthly-limit-reached", "QUOTA_USED_UP ACCOUNT 200 monthly-limit-reached / cooldown"),
        ("sending-paused", "MISCONFIGURED ACCOUNT 200 sending-paused / misconfigured"),
    ] {
        let body = json!([{"email": "anna@example.com", "status": "queued", "queued_reason": reason, "_id": "id-1"}]);
        assert_verdicts(&SUBJECT, &[(200, JSON, &body.to_string(), expected)]).await;
    }
}
