//! Reads the addresses, subject and IDs of a request, by which an operator finds it if it is refused.

use postrider_email::message::SubjectPrivacy;
use postrider_intake::EmailSummary;
use postrider_proto::v1 as pb;
use serde_json::Value;

use super::{from_proto, json_request, json_text};

/// The size up to which invalid JSON is read, without its long strings.
const MAX_JSON_BYTES: usize = 2 << 20;

/// How many requests of an invalid batch are read. No valid batch has more.
const MAX_REQUESTS: usize = 1_000;

/// Summarizes a request, valid or not.
pub fn of_request(request: &pb::SendEmailRequest, call_correlation_id: Option<&str>) -> EmailSummary {
    let correlation_id = match request.correlation_id.as_str() {
        "" => call_correlation_id.unwrap_or_default(),
        own => own,
    };
    let mut summary = EmailSummary {
        idempotency_key: EmailSummary::name(&request.idempotency_key),
        correlation_id: EmailSummary::name(correlation_id),
        privacy: SubjectPrivacy::of_request(from_proto::is_sensitive(request)),
        ..EmailSummary::default()
    };
    if let Some(email) = &request.email {
        summary.sender = EmailSummary::name(email.from.as_ref().map_or("", address));
        summary.recipients = EmailSummary::addresses(email.to.iter().chain(&email.cc).chain(&email.bcc).map(address));
        summary.other_addresses = EmailSummary::addresses(email.reply_to.iter().map(address));
        summary.subject = EmailSummary::text(&email.subject);
    }
    summary
}

/// Reads what it can of the JSON of a request or a batch that does not fit the contract. Returns nothing for a text that
/// is not JSON, or is too large. `default_key` is the idempotency key of a single request that has none.
pub fn lenient_requests(json: &[u8], default_key: &str) -> Vec<pb::SendEmailRequest> {
    let short = json_text::shortened(json);
    let json = short.as_deref().unwrap_or(json);
    if json.len() > MAX_JSON_BYTES || json_text::count_values(json) > json_request::MAX_VALUES {
        return Vec::new();
    }
    let Ok(call) = serde_json::from_slice::<Value>(json) else { return Vec::new() };
    match call["requests"].as_array() {
        Some(requests) => requests.iter().take(MAX_REQUESTS).map(|request| lenient_request(request, "")).collect(),
        None => vec![lenient_request(&call, default_key)],
    }
}

fn address(mailbox: &pb::Mailbox) -> &str {
    &mailbox.address
}

/// Reads the fields that a summary has. JSON may spell a field's name in two ways.
fn lenient_request(request: &Value, default_key: &str) -> pb::SendEmailRequest {
    let text = |names: [&str; 2]| names.into_iter().find_map(|name| request[name].as_str());
    let email = &request["email"];
    pb::SendEmailRequest {
        idempotency_key: text(["idempotencyKey", "idempotency_key"]).unwrap_or(default_key).to_owned(),
        correlation_id: text(["correlationId", "correlation_id"]).unwrap_or_default().to_owned(),
        validate_only: request["validateOnly"] == true || request["validate_only"] == true,
        // A mark of the wrong type, such as "true", counts too.
        sensitive: !matches!(request["sensitive"], Value::Null | Value::Bool(false)),
        email: Some(pb::Email {
            from: lenient_mailboxes(&email["from"]).pop(),
            to: lenient_mailboxes(&email["to"]),
            cc: lenient_mailboxes(&email["cc"]),
            bcc: lenient_mailboxes(&email["bcc"]),
            reply_to: lenient_mailboxes(email.get("replyTo").unwrap_or(&email["reply_to"])),
            subject: email["subject"].as_str().unwrap_or_default().to_owned(),
            headers: lenient_headers(&email["headers"]),
            ..Default::default()
        }),
        ..Default::default()
    }
}

/// Reads a list of headers. A common mistake is to write an object with their names as keys.
fn lenient_headers(headers: &Value) -> Vec<pb::Header> {
    let listed =
        headers.as_array().into_iter().flatten().filter_map(|one| Some((one["name"].as_str()?, &one["value"])));
    let keyed = headers.as_object().into_iter().flatten().map(|(name, value)| (name.as_str(), value));
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    listed.chain(keyed).map(|(name, value)| pb::Header { name: name.to_owned(), value: text(value) }).collect()
}

/// Reads one mailbox or a list of them. A common mistake is to write a bare address instead of an object.
fn lenient_mailboxes(value: &Value) -> Vec<pb::Mailbox> {
    let values = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
    let addresses = values.iter().filter_map(|value| value.as_str().or(value["address"].as_str()));
    addresses.map(|address| pb::Mailbox { address: address.to_owned(), name: String::new() }).collect()
}
