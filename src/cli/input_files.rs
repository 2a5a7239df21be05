//! Reads the input files of commands. Also converts a `SendEmailRequest` from and to JSON, with the field names of the
//! API. The service validates the values.

use std::{
    io::Read as _,
    path::{Path, PathBuf},
};

use base64::{Engine, engine::general_purpose::STANDARD};
use bytes::Bytes;
use postrider_config as config;
use postrider_proto::v1;
use postrider_server::contract::json_request::{self, JsonError};
use prost_types::Timestamp;
use serde_json::{Value, json};

use super::{CommandError, values::enum_name};

/// Reads a file, or standard input for "-".
pub(super) fn read_file(path: &Path) -> Result<Vec<u8>, CommandError> {
    if path != Path::new("-") {
        return std::fs::read(path).map_err(|error| cannot_read(path, &error));
    }
    let mut bytes = Vec::new();
    std::io::stdin().read_to_end(&mut bytes).map_err(|error| cannot_read(path, &error))?;
    Ok(bytes)
}

fn cannot_read(path: &Path, error: &std::io::Error) -> CommandError {
    CommandError::Usage(format!("cannot read {}: {error}", path.display()))
}

pub(super) fn read(path: &Path) -> Result<v1::SendEmailRequest, CommandError> {
    let text = config::decode_text(&read_file(path)?).map_err(|error| error.to_string());
    let folder = path.parent().unwrap_or(Path::new("."));
    let request = text.and_then(|text| parse(&text, folder));
    request.map_err(|error| CommandError::Usage(format!("{}: {error}", path.display())))
}

fn parse(text: &str, folder: &Path) -> Result<v1::SendEmailRequest, String> {
    let first = text.split_whitespace().next().unwrap_or_default();
    if first.is_empty() {
        return Err("is empty".to_owned());
    }
    if !first.starts_with('{') {
        let beginning: String = first.chars().take(20).collect();
        return Err(format!("begins with {beginning:?}, not with \"{{\" as a request in JSON does"));
    }
    json_request::read(text.as_bytes(), Some(folder)).map_err(|error| match error {
        JsonError::Syntax(error) => explain_syntax_error(text, &error),
        other => other.to_string(),
    })
}

/// Describes a JSON syntax error. Names a typographic character, such as a curly quote, if that is the cause.
fn explain_syntax_error(text: &str, error: &serde_json::Error) -> String {
    let lines_before = text.split_inclusive('\n').take(error.line().saturating_sub(1));
    let position = lines_before.map(str::len).sum::<usize>() + error.column();
    config::find_typographic(text, position.saturating_sub(1)).unwrap_or_else(|| error.to_string())
}

/// The request as JSON that [`read`] accepts.
pub(super) fn to_json(request: &v1::SendEmailRequest) -> Value {
    let mut json = json!({
        "email": request.email.as_ref().map(email_json),
        "priority": enum_name(request.priority().as_str_name(), "PRIORITY_"),
        "unknown_outcome_policy": enum_name(request.unknown_outcome_policy().as_str_name(), "UNKNOWN_OUTCOME_POLICY_"),
        "correlation_id": request.correlation_id,
    });
    if request.ignore_suppression {
        json["ignore_suppression"] = true.into();
    }
    if request.sensitive {
        json["sensitive"] = true.into();
    }
    json
}

fn email_json(email: &v1::Email) -> Value {
    json!({
        "from": email.from.as_ref().map(mailbox_json),
        "to": mailboxes_json(&email.to),
        "cc": mailboxes_json(&email.cc),
        "bcc": mailboxes_json(&email.bcc),
        "reply_to": mailboxes_json(&email.reply_to),
        "subject": email.subject,
        "text": email.text,
        "html": email.html,
        "attachments": email.attachments.iter().map(attachment_json).collect::<Vec<_>>(),
        "headers": email.headers.iter().map(header_json).collect::<Vec<_>>(),
        "tags": email.tags,
        "metadata": email.metadata,
        "document_type": email.document_type,
    })
}

fn mailbox_json(mailbox: &v1::Mailbox) -> Value {
    json!({ "address": mailbox.address, "name": mailbox.name })
}

fn mailboxes_json(mailboxes: &[v1::Mailbox]) -> Value {
    mailboxes.iter().map(mailbox_json).collect()
}

fn attachment_json(attachment: &v1::Attachment) -> Value {
    json!({
        "filename": attachment.filename,
        "content_type": attachment.content_type,
        "content": STANDARD.encode(&attachment.content),
        "content_id": attachment.content_id,
    })
}

fn header_json(header: &v1::Header) -> Value {
    json!({ "name": header.name, "value": header.value })
}

/// Parses `address` or `Name <address>`. The service validates the address.
pub(super) fn parse_mailbox(text: &str) -> v1::Mailbox {
    match text.trim().strip_suffix('>').and_then(|rest| rest.rsplit_once('<')) {
        Some((name, address)) => v1::Mailbox { name: display_name(name.trim()), address: address.trim().to_owned() },
        None => v1::Mailbox { name: String::new(), address: text.trim().to_owned() },
    }
}

/// Removes the quotes and escapes if the whole name is a quoted string (RFC 5322, section 3.2.4).
fn display_name(text: &str) -> String {
    let Some(inside) = text.strip_circumfix('"', '"') else { return text.to_owned() };
    let mut name = String::with_capacity(inside.len());
    let mut chars = inside.chars();
    while let Some(c) = chars.next() {
        match c {
            '"' => return text.to_owned(),
            '\\' => name.extend(chars.next()),
            c => name.push(c),
        }
    }
    name
}

pub(super) fn read_attachment(path: &PathBuf, content_id: String) -> Result<v1::Attachment, CommandError> {
    let content = std::fs::read(path).map_err(|error| cannot_read(path, &error))?;
    let filename = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    Ok(v1::Attachment { filename, content_type: String::new(), content: Bytes::from(content), content_id })
}

/// Parses an RFC 3339 time. `option` names it in the error.
pub(super) fn parse_timestamp(option: &str, text: &str) -> Result<Timestamp, CommandError> {
    json_request::timestamp(option, text).map_err(|error| CommandError::Usage(error.to_string()))
}

#[cfg(test)]
mod tests {
    use std::collections::HashMap;

    use super::*;

    fn parse(text: &str) -> Result<v1::SendEmailRequest, String> {
        super::parse(text, Path::new("."))
    }

    #[test]
    fn a_request_that_is_shown_can_be_sent_again() {
        let mailbox = |address: &str| v1::Mailbox { address: address.into(), name: "A".into() };
        let request = v1::SendEmailRequest {
            email: Some(v1::Email {
                from: Some(mailbox("from@example.com")),
                to: vec![mailbox("to@example.com")],
                cc: vec![mailbox("cc@example.com")],
                bcc: vec![mailbox("bcc@example.com")],
                reply_to: vec![mailbox("reply@example.com")],
                subject: "Subject".into(),
                text: "Text".into(),
                html: "<p>".into(),
                attachments: vec![v1::Attachment {
                    filename: "a.bin".into(),
                    content_type: "application/octet-stream".into(),
                    content: Bytes::from_static(b"\0\xff"),
                    content_id: "logo".into(),
                }],
                headers: vec![v1::Header { name: "X-A".into(), value: "1".into() }],
                tags: vec!["one".into()],
                metadata: HashMap::from([("order".into(), "7".into())]),
                document_type: "INVOICE".into(),
            }),
            priority: v1::Priority::Bulk.into(),
            unknown_outcome_policy: v1::UnknownOutcomePolicy::Hold.into(),
            correlation_id: "order-7".into(),
            ..Default::default()
        };
        assert_eq!(parse(&to_json(&request).to_string()).unwrap(), request);
    }

    #[test]
    fn a_file_that_is_no_request_is_refused_with_a_reason() {
        let refusal = |text: &str| parse(text).err().unwrap_or_default();
        assert_eq!(refusal("```json\n{}"), "begins with \"```json\", not with \"{\" as a request in JSON does");
        assert!(refusal("{\"email\": {},}").starts_with("trailing comma at line 1"), "{}", refusal("{\"email\": {},}"));
        assert_eq!((refusal(" {}"), refusal("\n")), (String::new(), "is empty".to_owned()));
        for (text, expected) in [
            ("{“email”: {}}", "line 1, column 2 has U+201C \"“\": write a straight quotation mark (\") instead"),
            ("{\n\u{a0}\"email\": {}}", "line 2, column 1 has U+00A0"),
            ("{\"email\": {\"text\": \"a”,\n\"html\": \"b\"}}", "line 1, column 22 has U+201D"),
        ] {
            assert!(refusal(text).starts_with(expected), "{}", refusal(text));
        }
        for (email, expected) in [
            (r#"{"subject": 1}"#, "invalid type: integer `1`, expected a string at line 1"),
            (r#"{"to": "a@b.example"}"#, "invalid type: string \"a@b.example\", expected a list at line 1"),
            (
                r#"{"to": ["a"]}"#,
                "invalid type: string \"a\", expected an object with \"address\" and \"name\" at line 1",
            ),
        ] {
            let refusal = refusal(&format!("{{\"email\": {email}}}"));
            assert!(refusal.starts_with(expected), "{refusal}");
        }
    }

    #[test]
    fn a_request_can_be_written_as_protobuf_writes_it() {
        let text = r#"{"idempotencyKey": "k", "sendAt": "2026-12-24T18:00:00.500Z", "priority": "PRIORITY_HIGH",
            "expireAt": {"seconds": "1798221600"}, "unknownOutcomePolicy": 2, "validateOnly": true,
            "correlationId": "c", "email": {"replyTo": [{}], "documentType": "D",
            "attachments": [{"contentType": "a/b", "contentId": "i", "content": "_w"}]}}"#;
        let attachment = v1::Attachment {
            content_type: "a/b".into(),
            content_id: "i".into(),
            content: Bytes::from_static(b"\xff"),
            ..Default::default()
        };
        let expected = v1::SendEmailRequest {
            idempotency_key: "k".into(),
            send_at: Some(Timestamp { seconds: 1_798_135_200, nanos: 500_000_000 }),
            expire_at: Some(Timestamp { seconds: 1_798_221_600, nanos: 0 }),
            priority: v1::Priority::High.into(),
            unknown_outcome_policy: v1::UnknownOutcomePolicy::Hold.into(),
            validate_only: true,
            ignore_suppression: false,
            sensitive: false,
            correlation_id: "c".into(),
            email: Some(v1::Email {
                reply_to: vec![v1::Mailbox::default()],
                document_type: "D".into(),
                attachments: vec![attachment],
                ..Default::default()
            }),
        };
        assert_eq!(parse(text).unwrap(), expected);
    }

    #[test]
    fn null_means_that_a_field_is_not_set() {
        let text = r#"{"email": {"subject": null, "to": [{"address": "a@b.example", "name": null}], "cc": null}}"#;
        let request = parse(text).unwrap();
        let to = v1::Mailbox { address: "a@b.example".into(), name: String::new() };
        assert_eq!(request.email, Some(v1::Email { to: vec![to], ..Default::default() }));
        let error = parse(r#"{"idempotency_key": null, "email": {"documentTyp": "D"}}"#).err().unwrap_or_default();
        assert!(error.starts_with("unknown field `documentTyp`"), "{error}");
    }
}
