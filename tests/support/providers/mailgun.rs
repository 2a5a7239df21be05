//! Mailgun: the settings of an account, its responses and the format of its events.

use postrider_config::ApiService;
use serde_json::{Value, json};

use super::{JSON, Way, api, subject::Subject};
use crate::{
    events::{
        EventFormat, accepted,
        bodies::{Fact, Report, merge},
        signing::{PASSWORD, Post, Signing, mac, unique},
    },
    http_peer::response,
};

pub const SUBJECT: Subject = Subject {
    kind: "mailgun",
    settings: |way: &Way| api(ApiService::mailgun(), way),
    accept: || response(200, JSON, r#"{"id":"id-1","message":"Queued. Thank you."}"#),
    accept_status: 200,
    refuse: || response(400, JSON, &refusal("from parameter is not a valid address")),
    bad_credentials: || response(401, "content-type: text/plain\r\n", "Forbidden"),
    throttle_body: r#"{"message":"Too many requests"}"#,
};

pub fn refusal(message: &str) -> String {
    json!({"message": message}).to_string()
}

pub const EVENTS: EventFormat = EventFormat {
    settings: |setup, _| setup.set("providers.mail.events.secret", PASSWORD),
    acceptance: |id| accepted(&json!({"id": format!("<{id}@mail.example>"), "message": "Queued. Thank you."})),
    custom_fields,
    event,
    post,
    has_batches: false,
};

fn event(report: &Report<'_>) -> Value {
    let event = json!({
        "event": report.word(["delivered", "failed", "failed", "complained", "opened"]), "id": report.id.to_string(),
        "timestamp": report.at as f64 + 0.25, "recipient": report.recipient, "user-variables": report.sent.custom,
        "message": {"headers": {"message-id": "first@mail.example", "to": report.sent.to.join(", ")}, "size": 812},
        "delivery-status": {
            "code": report.reply.get(..3).map(|code| code.parse::<u16>().unwrap()),
            "message": report.reply.get(4..), "description": "", "attempt-no": 1,
        },
    });
    match report.fact {
        Fact::Delayed => merge(event, &json!({"severity": "temporary", "reason": "generic"})),
        Fact::HardBounce(_) => merge(event, &json!({"severity": "permanent", "reason": "bounce"})),
        _ => event,
    }
}

fn custom_fields(form: &str) -> Value {
    let (name, rest) = form.split_once("name=\"v:").unwrap().1.split_once('"').unwrap();
    json!({name: rest.split_once("\r\n\r\n").unwrap().1.lines().next()})
}

fn post(signing: &Signing<'_>) -> Post {
    let (at, token) = (signing.at, unique());
    let signature = hex::encode(mac(signing.password, &format!("{at}{token}")));
    let signature = json!({"timestamp": at.to_string(), "token": token, "signature": signature});
    Post::new(json!({"signature": signature, "event-data": signing.events[0]}))
}
