//! The mapping for SMTP2GO: its requests, and the outcomes of responses.

use postrider_test_support::providers::{JSON, mappings::settings, subject::Subject};
use serde_json::json;

use super::{assert_checks, with_every_field};
use crate::http_api::{
    response, sent,
    verdicts::{assert_verdicts, assert_verdicts_for},
};

pub const SUBJECT: Subject = Subject {
    kind: "smtp2go",
    settings: |way| settings("smtp2go", way),
    accept: || response(200, JSON, &result(4, &[])),
    accept_status: 200,
    refuse: || response(400, JSON, &failure("NON_VALIDATING_IN_PAYLOAD")),
    bad_credentials: || response(401, JSON, &failure("API_EXCEPTION")),
    throttle_body: "",
};

fn result(succeeded: usize, failures: &[&str]) -> String {
    json!({"data": {"succeeded": succeeded, "failed": failures.len(), "failures": failures, "email_id": "id-1"}})
        .to_string()
}

fn failure(code: &str) -> String {
    json!({"data": {"error_code": format!("E_ApiResponseCodes.{code}"), "error": "in words"}}).to_string()
}

#[tokio::test]
async fn the_request_has_every_field() {
    let message = with_every_field();
    let (request, outcome) = sent(&SUBJECT, message.clone()).await;
    assert_eq!(outcome.provider_message_id.as_deref(), Some("id-1"));
    assert_eq!(request.line, "POST /v3/email/send HTTP/1.1");
    assert_eq!((request.header("x-smtp2go-api-key"), request.header("authorization")), (Some("k3y"), None));
    let expected = json!({
        "sender": r#""Магазин \"Ёж\"" <billing@shop.example>"#,
        "to": ["\"Анна Петрова\" <anna@example.com>", "boris@example.com"],
        "cc": ["vera@example.com"], "bcc": ["archive@shop.example"],
        "subject": "Invoice", "text_body": "Hi", "html_body": "<p>Hi", "fastaccept": false,
        "attachments": [{"filename": "a.pdf", "mimetype": "application/pdf", "fileblob": "UERG"}],
        "inlines": [{"filename": "logo", "mimetype": "image/png", "fileblob": "UE5H"}],
        "custom_headers": [
            {"header": "X-Campaign", "value": "one"},
            {"header": "Reply-To", "value": "help@shop.example"},
            {"header": "X-Postrider-Id", "value": message.id.to_string()},
        ],
    });
    assert_eq!(request.json(), expected);
}

#[tokio::test]
#[ignore = "slow"]
async fn a_200_can_be_a_refusal() {
    let sender = result(0, &["From header sender domain not verified (shop.example)"]);
    let denied = failure("ENDPOINT_PERMISSION_DENIED");
    let rows = [
        (200, JSON, &*sender, "MISCONFIGURED SENDER_DOMAIN 200 / misconfigured for domain"),
        (200, JSON, &*result(0, &["in words"]), "UNFIT_HERE MESSAGE_AT_PROVIDER 200 / healthy"),
        (200, JSON, r#"{"data":{}}"#, "OUTCOME_UNKNOWN WIRE 200 / failing"),
        (400, JSON, &*denied, "MISCONFIGURED ACCOUNT 400 ENDPOINT_PERMISSION_DENIED / misconfigured"),
    ];
    assert_verdicts(&SUBJECT, &rows).await;
    let unknown = "OUTCOME_UNKNOWN ".repeat(4) + "/ failing";
    let rows = [
        (200, JSON, &*result(3, &["<Boris@example.com>: no"]), "ACCEPTED UNFIT_HERE ACCEPTED ACCEPTED / healthy"),
        (200, JSON, &*result(3, &["in words"]), &*unknown),
    ];
    assert_verdicts_for(&SUBJECT, &with_every_field(), &rows).await;
}

#[tokio::test]
async fn the_check_is_an_empty_email() {
    let about_key = |code: &str, text: &str| failure(code).replace("in words", text);
    let unknown = about_key("API_EXCEPTION", "An API User matching the passed 'api_key' was not found");
    let malformed = about_key("INVALID_IN_PAYLOAD", "The 'api_key' parameter was not found in the request payload");
    let answers = [
        (400, &*unknown, "failed / Refusing"),
        (403, &*malformed, "failed / Refusing"),
        (400, &*failure("API_EXCEPTION"), "inconclusive / neutral"),
        (400, &*failure("NON_VALIDATING_IN_PAYLOAD"), "inconclusive / neutral"),
        (401, &*failure("API_EXCEPTION"), "failed / misconfigured"),
    ];
    assert_eq!(assert_checks(&SUBJECT, &answers).await.json(), json!({}));
}

#[tokio::test]
async fn a_malformed_key_in_the_list_of_failures_is_about_the_account() {
    let malformed = result(0, &["The API Key passed was not in the correct format, Please check the key is correct"]);
    let other = result(0, &["in words"]);
    let rows = [
        (400, JSON, &*malformed, "MISCONFIGURED ACCOUNT 400 / misconfigured"),
        (400, JSON, &*other, "UNFIT_HERE MESSAGE_AT_PROVIDER 400 / healthy"),
    ];
    assert_verdicts(&SUBJECT, &rows).await;
    assert_checks(&SUBJECT, &[(400, &*malformed, "failed / Refusing"), (400, &*other, "inconclusive / neutral")]).await;
}
