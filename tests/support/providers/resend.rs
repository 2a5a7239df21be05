//! Resend: the settings of an account, its responses and the format of its events.

use postrider_config::ApiService;
use serde_json::{Value, json};

use super::{JSON, Way, api, subject::Subject};
use crate::{
    events::{
        EventFormat, accepted,
        bodies::{Fact, Report, rfc3339},
        parsed,
        signing::{SECRET, standard_webhook},
    },
    http_peer::response,
};

pub const SUBJECT: Subject = Subject {
    kind: "resend",
    settings: |way: &Way| api(ApiService::Resend, way),
    accept: || response(200, JSON, r#"{"id":"id-1"}"#),
    accept_status: 200,
    refuse: || response(422, JSON, &refusal(422, "missing_required_field", "Missing `subject` field.")),
    bad_credentials: || response(401, JSON, &refusal(401, "missing_api_key", "Missing API Key")),
    throttle_body: r#"{"statusCode":429,"name":"rate_limit_exceeded","message":"Too many requests."}"#,
};

pub fn refusal(status: u16, name: &str, message: &str) -> String {
    json!({"statusCode": status, "name": name, "message": message}).to_string()
}

pub const EVENTS: EventFormat = EventFormat {
    settings: |setup, _| setup.set("providers.mail.events.secret", SECRET),
    acceptance: |id| accepted(&json!({"id": id})),
    custom_fields: |body| {
        let body = parsed(body);
        let tags = body["tags"].as_array().unwrap().iter();
        tags.map(|tag| (tag["name"].as_str().unwrap(), tag["value"].clone())).collect()
    },
    event,
    post: |signing| standard_webhook("svix", signing.password, signing.at, signing.first()),
    has_batches: false,
};

fn event(report: &Report<'_>) -> Value {
    let mut data =
        json!({"email_id": "first", "to": [report.recipient], "subject": "Hello", "tags": report.sent.custom});
    if let Fact::HardBounce(reply) = report.fact {
        data["bounce"] = json!({
            "type": "Permanent", "subType": "General", "diagnosticCode": [format!("smtp; {reply}")],
            "message": "Remove this address. Hard bounces can harm your reputation as a sender.",
        });
    }
    let word = report.word(["delivered", "delivery_delayed", "bounced", "complained", "opened"]);
    json!({"type": format!("email.{word}"), "created_at": rfc3339(report.at), "data": data})
}
