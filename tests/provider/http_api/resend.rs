//! The adapter for Resend: its requests, and the outcomes of responses.

use base64::{Engine, prelude::BASE64_STANDARD};
use postrider_test_support::{
    providers::{
        JSON, Way,
        resend::{SUBJECT, refusal},
    },
    specimen::attachment,
};
use serde_json::json;

use super::{
    Behaviour, HttpPeer, all_recipients, build, carried_by_all, send_request, sent, take, to_one,
    verdicts::{assert_verdicts, assert_verdicts_for, assert_verdicts_under_hold},
};

#[tokio::test]
async fn an_email_is_sent_as_the_api_documents_it() {
    let mut message = carried_by_all();
    message.email.attachments.push(attachment("logo", "image/png", Some("logo"), b"\x89PNG".to_vec()));
    let invitation = "text/calendar; method=REQUEST";
    message.email.attachments.push(attachment("a.ics", invitation, None, b"BEGIN:VCALENDAR".to_vec()));
    message.email.tags = ["счёт", "eu"].map(str::to_owned).to_vec();
    let (request, outcome) = sent(&SUBJECT, message.clone()).await;
    assert_eq!(outcome.provider_message_id.as_deref(), Some("id-1"));
    assert_eq!(request.line, "POST /emails HTTP/1.1");
    assert_eq!(request.header("authorization"), Some("Bearer k3y"));
    let (mut json, id) = (request.json(), message.id.to_string());
    assert_eq!(request.header("idempotency-key"), Some(id.as_str()));

    let files = take(&mut json, "attachments");
    assert_eq!(
        json,
        json!({
            "from": "\"Магазин \\\"Ёж\\\"\" <billing@shop.example>",
            "to": ["\"Анна Петрова\" <anna@example.com>", "boris@example.com"],
            "cc": ["vera@example.com"],
            "bcc": ["archive@shop.example"],
            "reply_to": ["help@shop.example"],
            "subject": "Счёт № 4711",
            "text": "Во вложении.\r\n.\r\n",
            "html": "<p>Во вложении</p><img src=\"cid:logo\">",
            "headers": {"X-Campaign": "one"},
            "tags": [
                {"name": "postrider_id", "value": id},
                {"name": "tag", "value": "____"},
                {"name": "tag_2", "value": "eu"},
                {"name": "postrider_copies", "value": "true"},
            ],
        })
    );
    let content = BASE64_STANDARD.decode(files[0]["content"].as_str().unwrap()).unwrap();
    assert!(content == message.email.attachments[0].content, "the file arrived changed");
    // The type is sent only if the name does not imply it: Resend drops a file whose type contradicts its name.
    assert_eq!((&files[0]["content_type"], &files[1]["content_type"]), (&json!(null), &json!("image/png")));
    assert_eq!(files[2]["content_type"], invitation);
    assert_eq!((&files[0]["filename"], &files[1]["content_id"]), (&json!("Счёт.pdf"), &json!("logo")));
}

#[tokio::test]
async fn empty_fields_are_left_out_so_that_resend_makes_the_text() {
    let mut message = to_one();
    message.email.reply_to.clear();
    message.email.headers.clear();
    message.email.text = None;
    let json = sent(&SUBJECT, message).await.0.json();
    let fields: Vec<&String> = json.as_object().unwrap().keys().collect();
    assert_eq!(fields, ["from", "html", "subject", "tags", "to"]);
}

#[tokio::test]
async fn a_retry_is_the_same_request_with_the_same_key() {
    let mut peer = HttpPeer::start(&[Behaviour::Answer((SUBJECT.accept)())]).await;
    let account = build(&(SUBJECT.settings)(&Way::to(&peer.base())));
    let message = carried_by_all();
    for _ in 0..2 {
        account.send(send_request(message.clone(), &all_recipients(&message))).await;
    }
    let (first, second) = (peer.request().await, peer.request().await);
    assert_eq!(first.header("idempotency-key"), second.header("idempotency-key"));
    assert!(first.body == second.body, "another body under the same key would be refused");
}

/// Errors by status, name and message, and what each means where the outcome has `status name` as its code.
const ERRORS: [(u16, &str, &str, &str); 26] = [
    (401, "missing_api_key", "Missing", "MISCONFIGURED ACCOUNT * / misconfigured"),
    (401, "restricted_api_key", "This API key may only send emails.", "MISCONFIGURED ACCOUNT * / misconfigured"),
    (403, "suspended_api_key", "no", "MISCONFIGURED ACCOUNT * / misconfigured"),
    (403, "invalid_permission", "no", "MISCONFIGURED ACCOUNT * / misconfigured"),
    (403, "invalid_api_key", "Invalid", "MISCONFIGURED ACCOUNT * / misconfigured"),
    (400, "validation_error", "API key is invalid", "MISCONFIGURED ACCOUNT * / misconfigured"),
    (403, "validation_error", "You can only send to your own address.", "MISCONFIGURED ACCOUNT * / Refusing"),
    (403, "validation_error", FOR_TRIALS, "MISCONFIGURED SENDER_DOMAIN * / misconfigured for domain"),
    (403, "validation_error", NOT_VERIFIED, "MISCONFIGURED SENDER_DOMAIN * / misconfigured for domain"),
    (422, "invalid_from_address", "Invalid `from`.", "MISCONFIGURED SENDER_DOMAIN * / misconfigured for domain"),
    (429, "daily_quota_exceeded", "no", "QUOTA_USED_UP ACCOUNT * / cooldown"),
    (429, "monthly_quota_exceeded", "no", "QUOTA_USED_UP ACCOUNT * / cooldown"),
    (400, "validation_error", "You have reached your monthly quota.", "QUOTA_USED_UP ACCOUNT * / cooldown"),
    (400, "validation_error", "Your account is suspended.", "MISCONFIGURED ACCOUNT * / misconfigured"),
    (422, "validation_error", "Invalid `to` field.", "RECIPIENT_REJECTED RECIPIENT * / healthy"),
    (400, "validation_error", "Invalid `to` field.", "RECIPIENT_REJECTED RECIPIENT * / healthy"),
    (422, "validation_error", "The `to` field has a maximum of 50.", "UNFIT_HERE MESSAGE_AT_PROVIDER * / healthy"),
    (422, "invalid_attachment", "no", "UNFIT_HERE MESSAGE_AT_PROVIDER * / healthy"),
    (451, "security_error", "no", "UNFIT_HERE MESSAGE_AT_PROVIDER * / healthy"),
    (400, "validation_error", "Invalid subject", "UNFIT_HERE MESSAGE_AT_PROVIDER * / healthy"),
    (422, "invalid_parameter", "no", "UNFIT_HERE MESSAGE_AT_PROVIDER * / healthy"),
    (404, "not_found", "no", "MISCONFIGURED PROVIDER * / misconfigured"),
    (405, "method_not_allowed", "no", "MISCONFIGURED PROVIDER * / misconfigured"),
    (409, "concurrent_idempotent_requests", "in progress", "OUTCOME_UNKNOWN WIRE * / healthy"),
    (409, "invalid_idempotent_request", "another payload", "OUTCOME_UNKNOWN WIRE * / healthy"),
    (500, "application_error", "no", "UNAVAILABLE PROVIDER * / failing"),
];

const FOR_TRIALS: &str = "You can only send testing emails to your own email address (owner@shop.example).";
const NOT_VERIFIED: &str = "The shop.example domain is not verified. Please, add and verify your domain";

#[tokio::test]
async fn each_error_has_its_outcome() {
    let told = ERRORS.map(|(status, name, message, expected)| {
        (status, refusal(status, name, message), expected.replace('*', &format!("{status} {name}")))
    });
    let rows: Vec<_> = told.iter().map(|(status, body, expected)| (*status, JSON, &**body, &**expected)).collect();
    assert_verdicts(&SUBJECT, &rows).await;
}

#[tokio::test]
async fn each_undocumented_response_has_its_outcome() {
    let (in_words, throttled) = (refusal(422, "some_error", "in words"), SUBJECT.throttle_body);
    let with_retry_after = format!("{JSON}retry-after: 2\r\n");
    let other_domain = r#"{"statusCode":403,"message":"This API key is not authorized to send emails from a.example"}"#;
    let rows = [
        (200, JSON, r#"{"id":"a"}"#, "ACCEPTED RECIPIENT 200 / healthy"),
        (403, JSON, other_domain, "MISCONFIGURED SENDER_DOMAIN 403 / misconfigured for domain"),
        (200, JSON, &*in_words, "UNAVAILABLE PROVIDER 200 some_error / failing"),
        (200, JSON, throttled, "THROTTLED PROVIDER 200 rate_limit_exceeded / cooldown"),
        (429, &*with_retry_after, throttled, "THROTTLED PROVIDER 429 rate_limit_exceeded / cooldown 2s"),
        (413, "", "", "UNFIT_HERE MESSAGE_AT_PROVIDER 413 / healthy"),
        (422, "", "what", "UNFIT_HERE MESSAGE_AT_PROVIDER 422 / healthy"),
        (409, "", "", "OUTCOME_UNKNOWN WIRE 409 / failing"),
    ];
    assert_verdicts(&SUBJECT, &rows).await;
    let failed = refusal(500, "application_error", "no");
    let rows = [
        (500, JSON, &*failed, "OUTCOME_UNKNOWN WIRE 500 application_error / failing"),
        (200, JSON, &*in_words, "OUTCOME_UNKNOWN WIRE 200 some_error / failing"),
    ];
    assert_verdicts_under_hold(&SUBJECT, &rows).await;
}

#[tokio::test]
async fn a_refused_recipient_is_identified_by_its_address() {
    let named = "Invalid `to` field. The email address boris@example.com is not valid.";
    let validation = |message| refusal(422, "validation_error", message);
    assert_verdicts_for(
        &SUBJECT,
        &carried_by_all(),
        &[
            (422, JSON, &validation(named), "UNFIT_HERE RECIPIENT_REJECTED UNFIT_HERE UNFIT_HERE / healthy"),
            (422, JSON, &validation("Invalid `to` field."), "UNFIT_HERE UNFIT_HERE UNFIT_HERE UNFIT_HERE / healthy"),
            (
                422,
                JSON,
                &validation("Invalid `cc` field."),
                "UNFIT_HERE UNFIT_HERE RECIPIENT_REJECTED UNFIT_HERE / healthy",
            ),
        ],
    )
    .await;
}
