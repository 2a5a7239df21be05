//! Reads the body of a gateway's response (`deploy/gateway/openapi.yaml`).
//!
//! That OpenAPI file is called the contract here. Common error formats that it does not define are understood too. A
//! field of an unexpected type counts as missing.

use postrider_email::delivery::OutcomeClass;
use postrider_net::outbound::response::{MAX_BODY_BYTES, json_object};
use serde_json::Value;

use crate::http_api::fields::{plain_code, provider_id};

#[derive(Debug, Default, PartialEq)]
pub(super) struct GatewayResponse {
    /// The gateway's id of the message.
    pub(super) id: Option<String>,
    /// The error that applies to the whole message.
    pub(super) refusal: Option<GatewayError>,
    /// The results for individual recipients.
    pub(super) recipients: Vec<RecipientResult>,
}

#[derive(Debug, Default, PartialEq)]
pub(super) struct GatewayError {
    pub(super) class: Option<OutcomeClass>,
    /// Whether only the sender's domain is affected.
    pub(super) about_sender_domain: bool,
    pub(super) code: Option<String>,
    pub(super) detail: String,
    /// Whether the error has the format of the contract: an `error` object whose `code` or `detail` is a string.
    pub(super) follows_contract: bool,
}

#[derive(Debug, PartialEq)]
pub(super) struct RecipientResult {
    /// The recipient's position in To, Cc and Bcc together, from 0.
    pub(super) index: Option<u64>,
    pub(super) address: Option<String>,
    pub(super) class: OutcomeClass,
    pub(super) code: Option<String>,
    pub(super) detail: String,
}

impl GatewayResponse {
    /// Reads a body; `None` if it is not a JSON object.
    pub(super) fn read(body: &[u8]) -> Option<Self> {
        let json = json_object(body)?;
        let recipients = json["recipients"].as_array().into_iter().flatten().filter_map(recipient_result).collect();
        Some(Self { id: provider_id(&json["id"]), refusal: find_refusal(&json), recipients })
    }

    /// Whether it has an error as the contract describes it, which no proxy would write.
    pub(super) fn has_error_of_contract(&self) -> bool {
        self.refusal.as_ref().is_some_and(|error| error.follows_contract || error.class.is_some())
    }
}

/// Whether the body of an acceptance is JSON that the contract does not describe: a list, `false`, an object with
/// another `status` than `accepted` or with `"ok": false`, or one that has values only in fields of its own. An empty
/// one says nothing, which is allowed.
pub(super) fn is_foreign_json(body: &[u8]) -> bool {
    let Some(json) = json_object(body) else {
        // An object that is too long to be read may be a refusal too.
        return body.trim_ascii() == b"false"
            || (body.len() >= MAX_BODY_BYTES && body.trim_ascii().starts_with(b"{"))
            || serde_json::from_slice::<Vec<Value>>(body).is_ok_and(|items| !items.is_empty());
    };
    match &json["status"] {
        _ if json["ok"] == false => true,
        Value::Null => {
            let fields = ["id", "recipients"];
            let mut names = json.as_object().into_iter().flat_map(serde_json::Map::keys);
            !fields.iter().any(|field| is_set(&json[field])) && names.any(|name| !fields.contains(&name.as_str()))
        }
        status => !status.as_str().is_some_and(|word| word.eq_ignore_ascii_case("accepted")),
    }
}

/// Finds an error in the response. The contract defines the fields `error` and `status`; some gateways write `errors`
/// or `success: false` instead.
fn find_refusal(json: &Value) -> Option<GatewayError> {
    let error = [&json["error"], &json["errors"]].into_iter().find(|value| is_set(value));
    let (is_error_status, status_class) = parse_status(json["status"].as_str().unwrap_or_default());
    if error.is_none() && !is_error_status && json["success"] != Value::Bool(false) {
        return None;
    }
    let error = match error {
        Some(Value::Array(errors)) => errors.first().unwrap_or(&Value::Null),
        Some(error) => error,
        None => &Value::Null,
    };
    Some(GatewayError {
        class: error["class"].as_str().and_then(parse_error_class).or(status_class),
        about_sender_domain: error["scope"] == "sender_domain",
        code: plain_code(&error["code"]),
        detail: error_text(error).or_else(|| error_text(json)).unwrap_or_default().to_owned(),
        follows_contract: json["error"]["code"].is_string() || json["error"]["detail"].is_string(),
    })
}

fn is_set(value: &Value) -> bool {
    match value {
        Value::Null | Value::Bool(false) => false,
        Value::Bool(true) => true,
        Value::Number(number) => number.as_f64() != Some(0.0),
        Value::String(text) => !text.is_empty(),
        Value::Array(items) => !items.is_empty(),
        Value::Object(fields) => !fields.is_empty(),
    }
}

/// Returns whether a `status` says that the message was not accepted, and the outcome class that it implies.
fn parse_status(word: &str) -> (bool, Option<OutcomeClass>) {
    match word.to_ascii_lowercase().as_str() {
        "rejected" => (true, Some(OutcomeClass::MessageRejected)),
        "deferred" => (true, Some(OutcomeClass::Deferred)),
        "error" | "failed" | "failure" => (true, None),
        _ => (false, None),
    }
}

/// The class in `error.class`. The class "accepted" is ignored, since it contradicts the error.
fn parse_error_class(word: &str) -> Option<OutcomeClass> {
    OutcomeClass::parse(&word.to_ascii_uppercase()).filter(|&class| class != OutcomeClass::Accepted)
}

fn error_text(value: &Value) -> Option<&str> {
    value.as_str().or_else(|| ["detail", "message", "title"].iter().find_map(|field| value[field].as_str()))
}

fn recipient_result(json: &Value) -> Option<RecipientResult> {
    if !json.is_object() {
        return None;
    }
    let status = json["status"].as_str().map(str::to_ascii_lowercase);
    let class = match status.as_deref() {
        Some("accepted") => OutcomeClass::Accepted,
        Some("rejected") => OutcomeClass::RecipientRejected,
        Some("deferred") => OutcomeClass::Deferred,
        // A status outside the contract: it is unknown whether the recipient was accepted.
        _ => OutcomeClass::OutcomeUnknown,
    };
    Some(RecipientResult {
        index: json["index"].as_u64(),
        address: json["address"].as_str().map(str::to_owned),
        class,
        code: plain_code(&json["code"]),
        detail: error_text(json).unwrap_or_default().to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal_of(body: &str) -> Option<(Option<OutcomeClass>, Option<String>, String)> {
        let refusal = GatewayResponse::read(body.as_bytes()).expect("a JSON object").refusal?;
        Some((refusal.class, refusal.code, refusal.detail))
    }

    #[test]
    fn only_a_json_object_is_read() {
        for body in ["", "OK", "[]", "\"accepted\"", "{", "null", "{\"id\":1} trailing"] {
            assert_eq!(GatewayResponse::read(body.as_bytes()), None, "{body}");
        }
    }

    #[test]
    fn an_id_is_text_or_a_number_without_control_characters_and_bounded() {
        let table = [
            (r#"{"id":" abc "}"#, Some("abc")),
            (r#"{"id":42}"#, Some("42")),
            (r#"{"id":"a\r\nb"}"#, Some("ab")),
            (r#"{"id":""}"#, None),
            (r#"{"id":{}}"#, None),
            (r#"{}"#, None),
        ];
        for (body, id) in table {
            assert_eq!(GatewayResponse::read(body.as_bytes()).unwrap().id.as_deref(), id, "{body}");
        }
        let long = format!(r#"{{"id":"{}"}}"#, "я".repeat(1000));
        assert_eq!(GatewayResponse::read(long.as_bytes()).unwrap().id.unwrap().chars().count(), 255);
    }

    #[test]
    fn common_forms_of_errors_are_understood() {
        let rejected = Some(OutcomeClass::MessageRejected);
        let quota = Some(OutcomeClass::QuotaUsedUp);
        let table = [
            (r#"{"status":"error"}"#, None, None, ""),
            (r#"{"status":"Failed","message":"why"}"#, None, None, "why"),
            (r#"{"status":"rejected","detail":"why"}"#, rejected, None, "why"),
            (r#"{"status":"deferred"}"#, Some(OutcomeClass::Deferred), None, ""),
            (r#"{"success":false}"#, None, None, ""),
            (r#"{"error":true}"#, None, None, ""),
            (r#"{"error":"why"}"#, None, None, "why"),
            (r#"{"errors":["why","more"]}"#, None, None, "why"),
            (r#"{"errors":[{"message":"why","code":7}]}"#, None, Some("7"), "why"),
            (r#"{"error":{"class":"quota_used_up","code":"Q-1","detail":"why"}}"#, quota, Some("Q-1"), "why"),
            (r#"{"error":{"class":"no_such_class"}}"#, None, None, ""),
            (r#"{"error":{"class":"accepted"}}"#, None, None, ""),
            (r#"{"error":{"code":"write to <anna@example.com>"}}"#, None, None, ""),
            (r#"{"status":500,"error":"Internal Server Error","path":"/"}"#, None, None, "Internal Server Error"),
        ];
        for (body, class, code, detail) in table {
            let expected = (class, code.map(str::to_owned), detail.to_owned());
            assert_eq!(refusal_of(body), Some(expected), "{body}");
        }
    }

    #[test]
    fn responses_without_an_error_are_no_refusal() {
        let bodies = [
            r#"{"id":"1"}"#,
            r#"{"status":"accepted"}"#,
            r#"{"status":"queued","error":null,"errors":[]}"#,
            r#"{"status":200,"error":false,"success":true}"#,
            r#"{"error":"","errors":{}}"#,
        ];
        for body in bodies {
            assert_eq!(refusal_of(body), None, "{body}");
        }
    }

    #[test]
    fn an_unknown_recipient_status_leaves_the_outcome_unknown() {
        let body = br#"{"recipients":[{"index":2,"status":"Rejected","code":"550 5.1.1","detail":"no such user"},
                        {"address":"a@example.com","status":"suppressed"},"nonsense"]}"#;
        let recipients = GatewayResponse::read(body).unwrap().recipients;
        assert_eq!(recipients.len(), 2);
        assert_eq!((recipients[0].index, recipients[0].class), (Some(2), OutcomeClass::RecipientRejected));
        assert_eq!((recipients[0].code.as_deref(), recipients[0].detail.as_str()), (Some("550 5.1.1"), "no such user"));
        assert_eq!(recipients[1].address.as_deref(), Some("a@example.com"));
        assert_eq!(recipients[1].class, OutcomeClass::OutcomeUnknown);
    }
}
