//! Mailjet: the settings of an account, its responses and the format of its events.

use base64::{Engine, prelude::BASE64_STANDARD};
use serde_json::{Value, json};

use super::settings;
use crate::{
    events::{
        EventFormat, accepted,
        bodies::{Fact, Report, merge},
        parsed,
        signing::{PASSWORD, Post},
    },
    http_peer::response,
    providers::{JSON, subject::Subject},
};

pub const SUBJECT: Subject = Subject {
    kind: "mailjet",
    settings: |way| settings("mailjet", way),
    accept: || response(200, JSON, &success(FIRST_ID).to_string()),
    accept_status: 200,
    refuse: || response(400, JSON, &refusal("send-0011", "Header cannot be customized", "Headers[\"Date\"]")),
    bad_credentials: || response(401, JSON, WRONG_KEY),
    throttle_body: "",
};

/// An odd number above 2^53, which a floating-point number would change.
pub const FIRST_ID: u64 = 576_460_765_503_091_475;

const WRONG_KEY: &str =
    r#"{"ErrorCode":"mj-0015","StatusCode":401,"ErrorMessage":"API key authentication/authorization failure."}"#;

fn success(id: u64) -> Value {
    let to =
        json!({"Email": "anna@example.com", "MessageUUID": "c7b0201f-29ab-4f01-b42a-8d437201397d", "MessageID": id});
    json!({"Messages": [{"Status": "success", "CustomID": "", "To": [to], "Cc": [], "Bcc": []}]})
}

pub fn refusal(code: &str, message: &str, field: &str) -> String {
    let error = json!({"ErrorCode": code, "ErrorMessage": message, "ErrorRelatedTo": [field]});
    json!({"Messages": [{"Status": "error", "Errors": [error]}]}).to_string()
}

pub const EVENTS: EventFormat = EventFormat {
    settings: |setup, _| setup.set("providers.mail.events.secret", PASSWORD),
    acceptance: |id| accepted(&success(if id == "first" { FIRST_ID } else { FIRST_ID + 1 })),
    custom_fields: |body| parsed(body)["Messages"][0]["CustomID"].clone(),
    event,
    post: |signing| {
        let pair = BASE64_STANDARD.encode(format!("mailjet:{}", signing.password));
        let body = if signing.events.len() == 1 { signing.first() } else { signing.all() };
        Post::new(body).with("authorization", format!("Basic {pair}"))
    },
    has_batches: true,
};

fn event(report: &Report<'_>) -> Value {
    let event = json!({
        "event": report.word(["sent", "bounce", "bounce", "spam", "open"]), "time": report.at, "MessageID": FIRST_ID,
        "email": report.recipient, "CustomID": report.sent.custom.as_str().unwrap_or(""), "Payload": "",
    });
    let details = match report.fact {
        Fact::Delivered => json!({"smtp_reply": format!("sent ({})", report.reply)}),
        Fact::Delayed => json!({"hard_bounce": false, "error": "greylisted", "comment": report.reply}),
        Fact::HardBounce(reply) => json!({"hard_bounce": true, "error": "user unknown", "comment": reply}),
        Fact::Complained | Fact::Opened => Value::Null,
    };
    merge(event, &details)
}
