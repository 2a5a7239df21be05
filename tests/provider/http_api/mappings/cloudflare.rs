//! The mapping for Cloudflare: its requests, and the outcomes of responses.

use postrider_email::{delivery::OutcomeClass, message::EmailHeader};
use postrider_test_support::{
    providers::{JSON, Way, mappings::settings, subject::Subject},
    specimen::{attachment, mailbox},
};
use serde_json::json;

use super::{assert_checks, with_every_field};
use crate::http_api::{
    Behaviour, HttpPeer, all_recipients, build, response, send_request, sent, to_one,
    verdicts::{assert_verdicts, assert_verdicts_for},
};

pub const SUBJECT: Subject = Subject {
    kind: "cloudflare",
    settings: |way| settings("cloudflare", way),
    accept: || response(200, JSON, &result("queued")),
    accept_status: 200,
    refuse: || response(400, JSON, &failure(10001, "invalid_request_schema")),
    bad_credentials: || response(401, JSON, &failure(10101, "authentication.unauthorized")),
    throttle_body: "",
};

/// A success that has the first recipient in this list.
fn result(list: &str) -> String {
    let mut result = json!({"message_id": "id-1", "delivered": [], "queued": [], "permanent_bounces": []});
    result[list] = json!(["anna@example.com"]);
    json!({"success": true, "errors": [], "messages": [], "result": result}).to_string()
}

fn failure(code: u32, name: &str) -> String {
    let error = json!({"code": code, "message": format!("email.sending.error.{name}")});
    json!({"success": false, "errors": [error], "messages": [], "result": null}).to_string()
}

#[tokio::test]
async fn the_request_has_every_field_but_no_header_that_cloudflare_refuses() {
    let mut message = with_every_field();
    message.email.headers.push(EmailHeader { name: "User-Agent".to_owned(), value: "Shop".to_owned() });
    let (request, outcome) = sent(&SUBJECT, message).await;
    assert_eq!(outcome.provider_message_id.as_deref(), Some("id-1"));
    assert_eq!(request.line, "POST /client/v4/accounts/YOUR_ACCOUNT_ID/email/sending/send HTTP/1.1");
    assert_eq!(request.header("authorization"), Some("Bearer k3y"));
    let expected = json!({
        "from": {"address": "billing@shop.example", "name": "Магазин \"Ёж\""},
        "to": [{"address": "anna@example.com", "name": "Анна Петрова"}, "boris@example.com"],
        "cc": ["vera@example.com"], "bcc": ["archive@shop.example"], "reply_to": "help@shop.example",
        "subject": "Invoice", "text": "Hi", "html": "<p>Hi", "headers": {"X-Campaign": "one"},
        "attachments": [
            {"filename": "a.pdf", "type": "application/pdf", "disposition": "attachment", "content": "UERG"},
            {"filename": "b.png", "type": "image/png", "disposition": "inline", "content_id": "logo", "content": "UE5H"},
        ],
    });
    assert_eq!(request.json(), expected);
}

#[tokio::test]
async fn a_success_can_be_a_refusal() {
    let (bounced, disabled) = (result("permanent_bounces"), failure(10203, "email.sending_disabled"));
    let rows = [
        (200, JSON, &*result("delivered"), "ACCEPTED RECIPIENT 200 / healthy"),
        (200, JSON, &*bounced, "RECIPIENT_REJECTED RECIPIENT permanent_bounce / healthy"),
        (200, JSON, &*result("suppressed_recipients"), "RECIPIENT_REJECTED RECIPIENT suppressed / healthy"),
        (200, JSON, "{}", "OUTCOME_UNKNOWN WIRE 200 / failing"),
        (400, JSON, &*failure(10200, "email.too_big"), "UNFIT_HERE MESSAGE_AT_PROVIDER 400 10200 / healthy"),
        (403, JSON, &*disabled, "MISCONFIGURED SENDER_DOMAIN 403 10203 / misconfigured for domain"),
        (403, JSON, &*failure(10207, "email.account_suspended"), "MISCONFIGURED ACCOUNT 403 10207 / misconfigured"),
    ];
    assert_verdicts(&SUBJECT, &rows).await;
    let first = "RECIPIENT_REJECTED ACCEPTED ACCEPTED ACCEPTED / healthy";
    assert_verdicts_for(&SUBJECT, &with_every_field(), &[(200, JSON, &bounced, first)]).await;
}

#[tokio::test]
async fn a_suppressed_recipient_and_a_domain_that_is_not_ready_are_known_by_name() {
    let without_code = |name: &str| failure(0, name).replace(":0", ":null");
    let suppressed = failure(10205, "email.recipient_suppressed");
    let not_ready = without_code("email.sending_not_ready");
    let rows = [
        (400, JSON, &*suppressed, "RECIPIENT_REJECTED RECIPIENT 400 10205 / healthy"),
        (400, JSON, &*without_code("email.invalid"), "UNFIT_HERE MESSAGE_AT_PROVIDER 400 / healthy"),
        (409, JSON, &*not_ready, "MISCONFIGURED SENDER_DOMAIN 409 / misconfigured for domain"),
        (409, JSON, &*without_code("another_conflict"), "OUTCOME_UNKNOWN WIRE 409 / healthy"),
    ];
    assert_verdicts(&SUBJECT, &rows).await;
    // The answer does not say who is suppressed, and the others must still get the email.
    let for_the_next_provider = "UNFIT_HERE ".repeat(4) + "/ healthy";
    assert_verdicts_for(&SUBJECT, &with_every_field(), &[(400, JSON, &suppressed, &for_the_next_provider)]).await;
}

#[tokio::test]
async fn the_check_is_an_empty_email() {
    let refusal =
        |code: u32, text: &str| json!({"success": false, "errors": [{"code": code, "message": text}]}).to_string();
    let answers = [
        (400, &*refusal(6003, "Invalid request headers"), "failed / Refusing"),
        (400, &*refusal(9106, "Authentication failed (status: 400)"), "failed / Refusing"),
        (400, &*failure(10001, "invalid_request_schema"), "inconclusive / neutral"),
        (401, &*failure(10101, "authentication.unauthorized"), "failed / misconfigured"),
    ];
    assert_eq!(assert_checks(&SUBJECT, &answers).await.json(), json!({}));
}

#[tokio::test]
async fn an_email_beyond_the_limits_is_not_posted() {
    let peer = HttpPeer::start(&[Behaviour::Answer((SUBJECT.accept)())]).await;
    let account = build(&(SUBJECT.settings)(&Way::to(&peer.base())));
    for (file_bytes, recipients, expected) in [
        (3_500_000, 50, OutcomeClass::Accepted),
        (4_500_000, 1, OutcomeClass::Declined),
        (3, 51, OutcomeClass::Declined),
    ] {
        let mut message = to_one();
        message.email.attachments = vec![attachment("a.pdf", "application/pdf", None, vec![7; file_bytes])];
        message.email.to = (0..recipients).map(|index| mailbox(None, &format!("ada-{index}@example.com"))).collect();
        let indexes = all_recipients(&message);
        let outcome = account.send(send_request(message, &indexes)).await;
        assert_eq!(outcome.verdicts[0].1.class, expected, "{file_bytes} bytes, {recipients} recipients");
    }
}
