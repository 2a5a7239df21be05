//! Postmark: the settings of an account, its responses and the format of its events.

use base64::{Engine, prelude::BASE64_STANDARD};
use postrider_config::ApiService;
use serde_json::{Value, json};

use super::{JSON, Way, api, subject::Subject};
use crate::{
    events::{
        EventFormat, accepted,
        bodies::{Fact, Report, merge, rfc3339},
        parsed,
        signing::{PASSWORD, Post},
    },
    http_peer::response,
};

pub const SUBJECT: Subject = Subject {
    kind: "postmark",
    settings: |way: &Way| api(ApiService::Postmark { message_stream: Some("outbound".to_owned()) }, way),
    accept: || response(200, JSON, r#"{"To":"x","MessageID":"id-1","ErrorCode":0,"Message":"OK"}"#),
    accept_status: 200,
    refuse: || response(422, JSON, &refusal(300, "Provide either email TextBody or HtmlBody or both.")),
    bad_credentials: || response(401, JSON, &refusal(10, "The Server Token you provided is not valid.")),
    throttle_body: r#"{"ErrorCode":429,"Message":"rate limit exceeded"}"#,
};

pub fn refusal(code: u64, message: &str) -> String {
    json!({"ErrorCode": code, "Message": message}).to_string()
}

pub const EVENTS: EventFormat = EventFormat {
    settings: |setup, _| setup.set("providers.mail.events.secret", PASSWORD),
    acceptance: |id| accepted(&json!({"ErrorCode": 0, "Message": "OK", "MessageID": id})),
    custom_fields: |body| parsed(body)["Metadata"].clone(),
    event,
    post: |signing| {
        let pair = BASE64_STANDARD.encode(format!("postmark:{}", signing.password));
        Post::new(signing.first()).with("authorization", format!("Basic {pair}"))
    },
    has_batches: false,
};

fn event(report: &Report<'_>) -> Value {
    let event = json!({
        "RecordType": report.word(["Delivery", "Bounce", "Bounce", "SpamComplaint", "Open"]), "MessageID": "first",
        "MessageStream": "outbound", "Metadata": report.sent.custom, "Details": format!("smtp;{}", report.reply),
    });
    let details = match report.fact {
        Fact::Delivered => json!({"Recipient": report.recipient, "DeliveredAt": rfc3339(report.at)}),
        Fact::Opened => json!({"Recipient": report.recipient, "ReceivedAt": rfc3339(report.at)}),
        _ => json!({
            "ID": report.id, "Type": report.word(["", "Transient", "HardBounce", "SpamComplaint", ""]),
            "Email": report.recipient, "BouncedAt": rfc3339(report.at).replace('Z', ".9070259Z"),
        }),
    };
    merge(event, &details)
}
