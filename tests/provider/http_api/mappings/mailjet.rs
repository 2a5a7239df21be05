//! The mapping for Mailjet: its requests, and the outcomes of responses.

use base64::{Engine, prelude::BASE64_STANDARD};
use postrider_email::message::EmailHeader;
use postrider_test_support::{
    providers::{
        JSON,
        mappings::mailjet::{FIRST_ID, SUBJECT, refusal},
    },
    specimen::mailbox,
};
use serde_json::json;

use super::assert_checks;
use crate::http_api::{
    carried_by_all, sent, to_one,
    verdicts::{assert_verdicts, assert_verdicts_for},
};

#[tokio::test]
async fn empty_fields_and_reserved_headers_are_left_out_and_repeated_headers_are_joined() {
    let mut message = to_one();
    (message.email.text, message.email.tags, message.email.reply_to) = (None, Vec::new(), Vec::new());
    for (name, value) in [("X-Mailer", "Shop 1.0"), ("X-MJ-TemplateID", "7"), ("x-campaign", "two")] {
        message.email.headers.push(EmailHeader { name: name.to_owned(), value: value.to_owned() });
    }
    let (request, outcome) = sent(&SUBJECT, message.clone()).await;
    assert_eq!(outcome.provider_message_id, Some(FIRST_ID.to_string()));
    assert_eq!(request.line, "POST /v3.1/send HTTP/1.1");
    let expected = json!({
        "From": {"Email": "billing@shop.example", "Name": "Магазин \"Ёж\""},
        "To": [{"Email": "anna@example.com", "Name": "Анна Петрова"}],
        "Subject": "Счёт № 4711", "HTMLPart": message.email.html,
        "Headers": {"X-Campaign": "one, two"}, "CustomID": message.id.to_string(),
    });
    assert_eq!(request.json(), json!({"Messages": [expected]}));
}

#[tokio::test]
async fn each_response_has_its_outcome() {
    let blocked = r#"{"ErrorCode":"mj-0001","StatusCode":401,"ErrorMessage":"Your account is temporarily blocked."}"#;
    let sender = refusal("send-0008", "\"billing@shop.example\" is not an authorized sender email address.", "From");
    let invalid = |field| refusal("mj-0013", "It is an invalid email address.", field);
    let rows = [
        (401, JSON, blocked, "MISCONFIGURED ACCOUNT 401 / misconfigured"),
        (403, JSON, &sender, "MISCONFIGURED SENDER_DOMAIN 403 send-0008 / misconfigured for domain"),
        (200, JSON, &sender, "MISCONFIGURED SENDER_DOMAIN 200 send-0008 / misconfigured for domain"),
        (400, JSON, &invalid("To[0].Email"), "RECIPIENT_REJECTED RECIPIENT mj-0013 / healthy"),
        (400, JSON, &invalid("ReplyTo.Email"), "UNFIT_HERE MESSAGE_AT_PROVIDER 400 mj-0013 / healthy"),
        (200, JSON, r#"{"Messages":[]}"#, "OUTCOME_UNKNOWN WIRE 200 / failing"),
    ];
    assert_verdicts(&SUBJECT, &rows).await;

    let third = "UNFIT_HERE UNFIT_HERE RECIPIENT_REJECTED UNFIT_HERE / healthy";
    assert_verdicts_for(&SUBJECT, &carried_by_all(), &[(400, JSON, &invalid("Cc[0].Email"), third)]).await;

    let mut international = to_one();
    international.email.to[0] = mailbox(None, "jörg@example.com");
    let unfit = "UNFIT_HERE MESSAGE_AT_PROVIDER 400 mj-0013 / healthy";
    assert_verdicts_for(&SUBJECT, &international, &[(400, JSON, &invalid("To[0].Email"), unfit)]).await;
}

#[tokio::test]
async fn the_check_asks_for_a_validated_sender() {
    let answers = [
        (200, r#"{"Count":0,"Data":[],"Total":0}"#, "failed / misconfigured"),
        (200, r#"{"Count":1,"Data":[{"Status":"Active"}],"Total":1}"#, "passed / healthy"),
        (401, "", "failed / misconfigured"),
    ];
    let request = assert_checks(&SUBJECT, &answers).await;
    assert_eq!(request.line, "GET /v3/REST/sender?Status=Active&Limit=100 HTTP/1.1");
    let login = format!("Basic {}", BASE64_STANDARD.encode("YOUR_API_KEY:k3y"));
    assert_eq!(request.header("authorization"), Some(login.as_str()));
}
