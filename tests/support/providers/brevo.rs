//! Brevo: the settings of an account, its responses and the format of its events.

use postrider_config::ApiService;
use serde_json::{Value, json};

use super::{JSON, Way, api, subject::Subject};
use crate::{
    events::{
        EventFormat, accepted,
        bodies::Report,
        parsed,
        signing::{PASSWORD, Post},
    },
    http_peer::response,
};

pub const SUBJECT: Subject = Subject {
    kind: "brevo",
    settings: |way: &Way| api(ApiService::Brevo, way),
    accept: || response(201, JSON, r#"{"messageId":"id-1"}"#),
    accept_status: 201,
    refuse: || response(400, JSON, &refusal("missing_parameter", "subject is missing")),
    bad_credentials: || response(401, JSON, &refusal("unauthorized", "Key not found")),
    throttle_body: r#"{"code":"too_many_requests","message":"slow down"}"#,
};

pub fn refusal(code: &str, message: &str) -> String {
    json!({"code": code, "message": message}).to_string()
}

pub const EVENTS: EventFormat = EventFormat {
    settings: |setup, _| setup.set("providers.mail.events.secret", PASSWORD),
    acceptance: |id| accepted(&json!({"messageId": format!("<{id}@mail.example>")})),
    custom_fields: |body| parsed(body)["headers"]["X-Mailin-custom"].clone(),
    event,
    post: |signing| {
        Post::new(if signing.events.len() == 1 { signing.first() } else { signing.all() })
            .with("authorization", format!("Bearer {}", signing.password))
    },
    has_batches: true,
};

fn event(report: &Report<'_>) -> Value {
    json!({
        "event": report.word(["delivered", "deferred", "hard_bounce", "spam", "opened"]), "id": 26224,
        "email": report.recipient, "message-id": "<first@mail.example>", "X-Mailin-custom": report.sent.custom,
        "ts": report.at, "ts_event": report.at, "ts_epoch": report.at * 1000, "reason": report.reply,
    })
}
