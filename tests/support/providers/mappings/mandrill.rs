//! Mandrill: the settings of an account, its responses and the format of its events.

use serde_json::{Value, json};

use super::settings;
use crate::{
    events::{
        EventFormat, accepted,
        bodies::{Fact, Report},
        parsed,
        signing::{PASSWORD, Post},
    },
    http_peer::response,
    providers::{JSON, subject::Subject},
};

pub const SUBJECT: Subject = Subject {
    kind: "mandrill",
    settings: |way| settings("mandrill", way),
    accept: || response(200, JSON, &results(&["sent"; 4])),
    accept_status: 200,
    refuse: || response(500, JSON, &failure("ValidationError", "Validation error")),
    bad_credentials: || response(401, JSON, &failure("Invalid_Key", "Invalid API key")),
    throttle_body: "",
};

/// The results for the first recipients of the test email. Each word is a status, or the reason of a rejection.
pub fn results(words: &[&str]) -> String {
    let addresses = ["anna@example.com", "boris@example.com", "vera@example.com", "archive@shop.example"];
    let result = |(word, address): (&&str, &str)| match *word {
        "sent" | "queued" | "invalid" => {
            json!({"email": address, "status": word, "_id": "id-1", "reject_reason": null})
        }
        reason => json!({"email": address, "status": "rejected", "_id": "id-2", "reject_reason": reason}),
    };
    words.iter().zip(addresses).map(result).collect::<Value>().to_string()
}

pub fn failure(name: &str, message: &str) -> String {
    json!({"status": "error", "code": -1, "name": name, "message": message}).to_string()
}

pub const EVENTS: EventFormat = EventFormat {
    settings: |setup, _| setup.set("providers.mail.events.secret", PASSWORD),
    acceptance: |id| accepted(&json!([{"email": "first@example.net", "status": "sent", "_id": id}])),
    custom_fields: |body| parsed(body)["message"]["metadata"].clone(),
    event,
    post: |signing| Post::form(&json!({"mandrill_events": signing.all()})).with_password(signing.password),
    has_batches: true,
};

fn event(report: &Report<'_>) -> Value {
    let mut message = json!({"_id": "first", "email": report.recipient, "metadata": report.sent.custom});
    match report.fact {
        Fact::HardBounce(reply) => message["diag"] = format!("smtp;{reply}").into(),
        _ => message["smtp_events"] = json!([{"ts": report.at, "diag": report.reply}]),
    }
    let word = report.word(["delivered", "deferral", "hard_bounce", "spam", "open"]);
    json!({"event": word, "_id": "first", "ts": report.at, "msg": message})
}
