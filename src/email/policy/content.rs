//! Checks the subject, the bodies, tags, metadata and the document type (the caller's name for the kind of document,
//! such as `INVOICE`). The total size is checked in [`super::Policy::admit`].

use std::collections::{BTreeMap, HashSet};

use super::request::{Violations, check_line};
use crate::message::is_control;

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
        check_line(&format!("email.tags[{index}]"), tag, MAX_TAG_CHARS, violations);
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
pub fn is_metadata_entry(key: &str, value: &str) -> bool {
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
