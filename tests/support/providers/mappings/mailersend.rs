//! MailerSend: the settings of an account and its responses.

use serde_json::json;

use super::settings;
use crate::{
    http_peer::response,
    providers::{JSON, subject::Subject},
};

pub const SUBJECT: Subject = Subject {
    kind: "mailersend",
    settings: |way| settings("mailersend", way),
    // The empty body has the type of a web page.
    accept: || response(202, "content-type: text/html; charset=UTF-8\r\nX-Message-Id: id-1\r\n", ""),
    accept_status: 202,
    refuse: || response(422, JSON, &refusal("subject", "The subject field is required.")),
    bad_credentials: || response(401, JSON, UNAUTHENTICATED),
    throttle_body: r#"{"message":"Too Many Attempts."}"#,
};

pub const UNAUTHENTICATED: &str = r#"{"message":"Unauthenticated."}"#;

pub fn refusal(field: &str, text: &str) -> String {
    json!({"message": "The given data was invalid.", "errors": {field: [text]}}).to_string()
}
