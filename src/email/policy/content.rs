//! Checks the subject, the bodies, the caller's headers, tags, metadata and the document type (the caller's name for
//! the kind of document, such as `INVOICE`). The total size is checked in [`super::Policy::admit`].

use std::{
    borrow::Cow,
    collections::{BTreeMap, HashSet},
};

use super::request::{DraftHeader, Violations, check_line, is_control};
use crate::email::message::{EmailHeader, HeaderKind, MAX_TOKEN_BYTES, unfold};

/// The longest subject in characters.
pub(crate) const MAX_SUBJECT_CHARS: usize = 998;

pub(super) fn check_subject(subject: &str, violations: &mut Violations) {
    check_line("email.subject", subject, MAX_SUBJECT_CHARS, violations);
}

pub(super) fn check_bodies(text: Option<&str>, html: Option<&str>, violations: &mut Violations) {
    if text.is_none() && html.is_none() {
        violations.add("email.text", "is empty, and so is email.html; at least one of them is required");
    }
}

pub(crate) const MAX_HEADERS: usize = 50;

/// The longest header name: it must fit on one line with its colon.
const MAX_HEADER_NAME_BYTES: usize = 76;

/// The longest value of a text header, in characters. Structured headers, such as lists of message ids or URLs, are
/// limited only by `MAX_HEADER_BYTES`.
const MAX_HEADER_VALUE_CHARS: usize = 2_000;

/// The maximum size of all names and values, in bytes: mail servers refuse messages with more than about 100 KB of
/// headers.
pub(crate) const MAX_HEADER_BYTES: usize = 32 * 1024;

/// Headers that Postrider writes, that describe how a message was transported, or that change its recipients.
const RESERVED_HEADERS: [&str; 24] = [
    "from",
    "to",
    "cc",
    "bcc",
    "sender",
    "subject",
    "date",
    "message-id",
    "reply-to",
    "mime-version",
    "received",
    "received-spf",
    "return-path",
    "delivered-to",
    "envelope-to",
    "x-envelope-to",
    "x-original-to",
    "apparently-to",
    "errors-to",
    "authentication-results",
    "dkim-signature",
    "domainkey-signature",
    "bimi-indicator",
    "bimi-location",
];

/// Name prefixes of further reserved headers.
const RESERVED_PREFIXES: [&str; 5] = ["content-", "resent-", "arc-", "x-arc-", "x-postrider-"];

/// Headers that providers treat as instructions, with which a caller could add recipients or change account settings.
const INSTRUCTION_HEADERS: [&str; 5] =
    ["x-smtpapi", "x-msys-api", "x-mandrill-mailclass", "sender.ip", "idempotencykey"];

/// Name prefixes of further headers that providers treat as instructions.
const INSTRUCTION_PREFIXES: [&str; 9] =
    ["x-mailgun-", "x-ses-", "x-pm-", "x-mc-", "x-mj-", "x-sib-", "x-mailin-", "x-sg-", "resend-"];

/// Whether the header of this name is an instruction to a provider.
pub(crate) fn is_provider_instruction(name: &str) -> bool {
    is_listed(name, &INSTRUCTION_HEADERS, &INSTRUCTION_PREFIXES)
}

fn is_listed(name: &str, names: &[&str], prefixes: &[&str]) -> bool {
    names.iter().any(|entry| entry.eq_ignore_ascii_case(name)) || prefixes.iter().any(|prefix| has_prefix(name, prefix))
}

fn has_prefix(name: &str, prefix: &str) -> bool {
    name.get(..prefix.len()).is_some_and(|start| start.eq_ignore_ascii_case(prefix))
}

/// Whether a caller may set a header of this name.
pub(crate) fn is_custom_header(name: &str) -> bool {
    let mut violations = Violations::default();
    check_name("", name, &mut violations);
    violations.is_empty()
}

/// A custom header as it is sent; `None` if its value is invalid.
pub(crate) fn accepted_header(name: &str, value: &str) -> Option<EmailHeader> {
    let mut violations = Violations::default();
    let value = parse_value("", name, value, &mut violations);
    violations.is_empty().then(|| EmailHeader { name: name.to_owned(), value })
}

pub(super) fn parse(drafts: Vec<DraftHeader>, violations: &mut Violations) -> Vec<EmailHeader> {
    if drafts.len() > MAX_HEADERS {
        violations.add("email.headers", format!("has {} headers; the limit is {MAX_HEADERS}", drafts.len()));
        return Vec::new();
    }
    let total: usize = drafts.iter().map(|header| header.name.len() + header.value.len()).sum();
    if total > MAX_HEADER_BYTES {
        violations.add("email.headers", format!("has {total} bytes in all; the limit is {MAX_HEADER_BYTES}"));
    }
    let headers = drafts.into_iter().enumerate().map(|(index, DraftHeader { name, value })| {
        check_name(&format!("email.headers[{index}].name"), &name, violations);
        let value = parse_value(&format!("email.headers[{index}].value"), &name, &value, violations);
        EmailHeader { name, value }
    });
    headers.collect()
}

/// Validates a header value, and returns it trimmed. Values of structured headers are normalized.
fn parse_value(field: &str, name: &str, value: &str, violations: &mut Violations) -> String {
    let kind = HeaderKind::for_name(name);
    let max_chars = if kind == HeaderKind::Text { MAX_HEADER_VALUE_CHARS } else { MAX_HEADER_BYTES };
    // A character has at most four bytes, so a value this long exceeds the limit in any case. Return early, because
    // each step below would copy it.
    if value.len() > 4 * MAX_HEADER_BYTES {
        check_line(field, value, max_chars, violations);
        return String::new();
    }
    let value = if kind == HeaderKind::Text { value.to_owned() } else { unfold(value.trim()) };
    let value = value.trim_matches(' ');
    if value.is_empty() {
        violations.add(field, "is empty");
    }
    check_line(field, value, max_chars, violations);
    let normalized = kind.normalize(value).unwrap_or_else(|error| {
        violations.add(field, error.to_string());
        Cow::Borrowed(value)
    });
    let longest = normalized.split(' ').map(str::len).max().unwrap_or_default();
    if kind != HeaderKind::Text && longest > MAX_TOKEN_BYTES {
        violations.add(field, format!("has an id or a URL of {longest} bytes; the limit is {MAX_TOKEN_BYTES}"));
    }
    normalized.into_owned()
}

fn check_name(field: &str, name: &str, violations: &mut Violations) {
    if name.is_empty() {
        violations.add(field, "is empty");
    } else if name.len() > MAX_HEADER_NAME_BYTES {
        violations.add(field, format!("has {} bytes; the limit is {MAX_HEADER_NAME_BYTES}", name.len()));
    } else if !name.bytes().all(|b| b.is_ascii_graphic() && b != b':') {
        // RFC 5322, section 3.6.8: ftext.
        violations.add(field, "has a character other than printable ASCII, or a space or a colon");
    } else if is_listed(name, &RESERVED_HEADERS, &RESERVED_PREFIXES) || is_provider_instruction(name) {
        violations.add(field, "is reserved for Postrider or a provider; a caller cannot set it");
    }
}

pub(super) const MAX_TAGS: usize = 10;
const MAX_TAG_CHARS: usize = 64;
pub(super) const MAX_METADATA: usize = 50;
const MAX_METADATA_KEY_CHARS: usize = 64;
const MAX_METADATA_VALUE_CHARS: usize = 500;
const MAX_DOCUMENT_TYPE_BYTES: usize = 64;

pub(super) fn check_tags(tags: &[String], violations: &mut Violations) {
    if tags.len() > MAX_TAGS {
        violations.add("email.tags", format!("has {} tags; the limit is {MAX_TAGS}", tags.len()));
        return;
    }
    for (index, tag) in tags.iter().enumerate() {
        let field = format!("email.tags[{index}]");
        if tag.is_empty() {
            violations.add(&field, "is empty");
        }
        check_line(&field, tag, MAX_TAG_CHARS, violations);
    }
}

pub(super) fn check_metadata(metadata: &BTreeMap<String, String>, violations: &mut Violations) {
    if metadata.len() > MAX_METADATA {
        violations.add("email.metadata", format!("has {} keys; the limit is {MAX_METADATA}", metadata.len()));
        return;
    }
    for (key, value) in metadata {
        check_metadata_entry(key, value, violations);
    }
}

/// Whether an email may have this key and value in its metadata.
pub(crate) fn is_metadata_entry(key: &str, value: &str) -> bool {
    let mut violations = Violations::default();
    check_metadata_entry(key, value, &mut violations);
    violations.is_empty()
}

fn check_metadata_entry(key: &str, value: &str, violations: &mut Violations) {
    let chars = key.chars().count();
    if chars == 0 || chars > MAX_METADATA_KEY_CHARS || key.chars().any(is_control) {
        let limits = format!("1 to {MAX_METADATA_KEY_CHARS} characters without control characters");
        violations.add("email.metadata", format!("has a key that is not {limits}"));
    }
    check_line(&metadata_path(key), value, MAX_METADATA_VALUE_CHARS, violations);
}

/// The field path of a metadata value, for a violation. The key is the caller's text, so it is included only if it is
/// short and plain.
fn metadata_path(key: &str) -> String {
    let plain =
        key.len() <= MAX_METADATA_KEY_CHARS && key.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c));
    if plain { format!("email.metadata[\"{key}\"]") } else { "email.metadata".to_owned() }
}

/// Checks the document type. `allowed` has the types that the settings allow; if it is empty, any type or none is
/// allowed.
pub(super) fn check_document_type(document_type: &str, allowed: &HashSet<String>, violations: &mut Violations) {
    let field = "email.document_type";
    let has_valid_characters = document_type.bytes().all(|b| b.is_ascii_uppercase() || b.is_ascii_digit() || b == b'_');
    if document_type.len() > MAX_DOCUMENT_TYPE_BYTES || !has_valid_characters {
        violations.add(field, format!("must be at most {MAX_DOCUMENT_TYPE_BYTES} of A-Z, 0-9 and \"_\""));
    } else if !allowed.is_empty() && !allowed.contains(document_type) {
        let fault = if document_type.is_empty() { "is required" } else { "is not one that the settings allow" };
        violations.add(field, format!("{fault}; there are {} document types in policy.document_types", allowed.len()));
    }
}
