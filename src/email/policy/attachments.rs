//! Checks attachments: their names, and whether their media type is allowed. An `essence` is a media type
//! without its parameters.

use bytes::Bytes;

use super::{
    media_type::{
        AllowedTypes, DOMAIN_EXTENSIONS, MediaTypeCheck, OCTET_STREAM, ProgramExtension, check, check_exempt,
        is_executable, is_image, is_program_name, may_be_empty, parameters::detect_parameters, refused_extension,
    },
    non_empty,
    request::{DraftAttachment, DraftPart, PartRole, Violations, check_bytes},
};
use crate::message::{Attachment, EMAIL_TYPE, MAX_FILENAME_BYTES, MediaType, is_direction_bracket, is_direction_mark};

const IS_EMPTY: &str = "is empty or missing; only a text file, such as a CSV export, or an inline image may be empty";
const CHANGES_DIRECTION: &str = "has a character that changes the direction of text";

/// The media types that a client may attach.
#[derive(Clone, Debug)]
pub(super) struct AttachmentRules {
    pub(super) allowed: AllowedTypes,
    /// The name of the setting that allows more types for this client, for error messages.
    pub(super) setting: String,
}

impl AttachmentRules {
    fn advice(&self, media_type: &str) -> String {
        format!("to allow it, add {media_type} to {}", self.setting)
    }
}

/// Validates the attachments, and returns them as they will be sent. Without `rules`, media types are not checked, and
/// the result is empty.
pub(super) fn parse(
    drafts: Vec<DraftAttachment>,
    max: usize,
    rules: Option<&AttachmentRules>,
    violations: &mut Violations,
) -> Vec<Attachment> {
    if drafts.len() > max {
        violations.add("email.attachments", format!("has {} attachments; the limit is {max}", drafts.len()));
        return Vec::new();
    }
    let mut attachments = Vec::with_capacity(drafts.len());
    for (index, mut draft) in drafts.into_iter().enumerate() {
        let field = format!("email.attachments[{index}]");
        check_filename(&format!("{field}.filename"), &draft.filename, violations);
        let declared = check_content_type(&format!("{field}.content_type"), &draft.content_type, violations);
        let Some(rules) = rules else { continue };
        let mut checked = check(&draft.content, &draft.filename, declared.as_ref(), &rules.allowed);
        let essence = declared.as_ref().map_or("", MediaType::essence);
        let is_inline_image = !draft.content_id.is_empty() && is_image(&draft.filename, essence);
        // An attachment without any field has got this name as a repair. Its caller has lost the data.
        let is_blank = draft.content.is_empty() && essence.is_empty() && draft.filename == "attachment";
        if is_blank || (!is_inline_image && lacks_data(&draft.content, &draft.filename, essence)) {
            violations.add(format!("{field}.content"), IS_EMPTY);
            continue;
        }
        if draft.content.is_empty() {
            // Most providers refuse an empty file. Only its name and its declared type can be checked.
            draft.content = Bytes::from_static(b"\n");
            checked.content_allowed = true;
        }
        report(|name| format!("{field}.{name}"), &checked, rules, violations);
        attachments.push(Attachment {
            content_type: content_type(&draft, declared.as_ref(), &checked),
            filename: draft.filename,
            content: draft.content,
            content_id: non_empty(draft.content_id),
        });
    }
    attachments
}

/// Whether a file has no content although its format needs some. Libraries write a line end for an empty string.
fn lacks_data(content: &[u8], filename: &str, declared: &str) -> bool {
    matches!(content, b"" | b"\n" | b"\r\n") && !may_be_empty(filename, declared)
}

/// Checks a part of a MIME email.
pub(super) fn check_part(part: &DraftPart, rules: &AttachmentRules, violations: &mut Violations) {
    let DraftPart { label, role, content, .. } = part;
    // A `message/external-body` part has no content, but is still checked: a mail client fetches the file that it
    // names.
    let needs_content = !part.is_forwarded && part.content_type != "message/external-body";
    let is_file = needs_content && *role == PartRole::File && !part.content_type.starts_with("multipart/");
    let filename = part.filenames.first().map_or("", String::as_str);
    let is_inline_image = part.is_inline && is_image(filename, &part.content_type);
    if is_file && !is_inline_image && lacks_data(content, filename, &part.content_type) {
        return violations.add(label, IS_EMPTY);
    }
    if *role == PartRole::Body || (needs_content && content.is_empty()) {
        return;
    }
    if !rules.allowed.is_all() {
        check_type_of_part(part, rules, violations);
    }
    if part.filenames.iter().any(|name| may_disguise_extension(name)) {
        violations.add(format!("the file name of {label}"), CHANGES_DIRECTION);
    }
}

fn check_type_of_part(part: &DraftPart, rules: &AttachmentRules, violations: &mut Violations) {
    let DraftPart { label, role, content, .. } = part;
    let allowed = &rules.allowed;
    if let PartRole::Encrypted(essence) = role
        && !allowed.allows_by_name(essence)
    {
        return violations.add(label, format!("cannot be checked; {}", rules.advice(essence)));
    }
    let field = |name: &str| match name {
        "filename" => format!("the file name of {label}"),
        "content_type" => format!("the Content-Type of {label}"),
        _ => label.clone(),
    };
    let filename = part.filenames.first().map_or("", String::as_str);
    // Signatures, reports, encrypted content and the parts of a forwarded email are not ordinary attachments. They pass
    // as plain text or unrecognized data even if the settings do not list their type.
    let is_exempt = *role != PartRole::File || part.is_forwarded;
    let declared = if is_exempt {
        MediaType::parse(&part.content_type).ok()
    } else {
        check_content_type(&field("content_type"), &part.content_type, violations)
    };
    let mut checked = if is_exempt {
        check_exempt(content, filename, declared.as_ref(), allowed)
    } else {
        check(content, filename, declared.as_ref(), allowed)
    };
    let mut names = part.filenames.iter().flat_map(|name| pieces(name));
    checked.refused_extension = names.find_map(|name| refused_extension(&name, content, allowed));
    report(field, &checked, rules, violations);
}

/// The Content-Type to send: the declared type under its standard name, or the detected type if none was declared.
/// Missing parameters, such as the charset, are derived from the file's content.
fn content_type(draft: &DraftAttachment, declared: Option<&MediaType>, checked: &MediaTypeCheck<'_>) -> String {
    let essence = checked.declared.unwrap_or(checked.detected);
    let mut missing = detect_parameters(essence, &draft.content);
    if let Some(declared) = declared {
        missing.retain(|(name, _)| declared.parameters().all(|(declared_name, _)| declared_name != *name));
    }
    let declared_parameters = declared.into_iter().flat_map(MediaType::parameters);
    let parameters = declared_parameters.chain(missing.iter().map(|(name, value)| (*name, value.as_str())));
    let complete = MediaType::new(essence, parameters).to_string();
    // If the parameters make it too long, it is sent without them.
    if MediaType::parse(&complete).is_ok() { complete } else { essence.to_owned() }
}

/// Adds a violation for each fault in `checked`. `field` maps `content`, `filename` and `content_type` to the
/// field name in the violation.
fn report(
    field: impl Fn(&str) -> String,
    checked: &MediaTypeCheck<'_>,
    rules: &AttachmentRules,
    violations: &mut Violations,
) {
    let MediaTypeCheck { detected, declared, needed, .. } = checked;
    if !checked.content_allowed {
        let danger = if is_executable(detected) && *detected != OCTET_STREAM { " (can run code)" } else { "" };
        let declared = declared.filter(|declared| declared != detected);
        let declared = declared.map(|declared| format!(" and declared {declared}")).unwrap_or_default();
        let description = format!("is detected as {detected}{danger}{declared}; {}", rules.advice(needed));
        violations.add(field("content"), description);
    }
    if let Some(refused_part) = &checked.refused_part {
        let setting = &rules.setting;
        let container = if checked.is_email { "an email" } else { "an archive" };
        let description =
            format!("is {container} that contains {refused_part}, which may not be attached; see {setting}");
        violations.add(field("content"), description);
    }
    if let Some(ProgramExtension { extension, media_type }) = checked.refused_extension {
        // `.com` and `.app` are also top-level domains, so the name may merely end in a domain name.
        let is_domain = DOMAIN_EXTENSIONS.contains(&extension);
        let advice = if is_domain { "if it is none, rename it".to_owned() } else { rules.advice(media_type) };
        let description = format!("ends in \".{extension}\" and may be run as a program; {advice}");
        violations.add(field("filename"), description);
    }
    // If the declared type equals the detected type, the violation for the content above already covers it.
    let is_reported = !checked.content_allowed && *declared == Some(*detected);
    if let Some(declared) = *declared
        && !checked.declared_allowed
        && !is_reported
    {
        // No setting lets a file pass as an email if it is not one.
        let is_mislabeled = declared == EMAIL_TYPE && *needed != EMAIL_TYPE;
        let advice = if is_mislabeled { "declare that type".to_owned() } else { rules.advice(declared) };
        violations
            .add(field("content_type"), format!("is {declared}, but the file is detected as {detected}; {advice}"));
    }
    if checked.names_program {
        violations.add(field("content_type"), "has a name parameter that lets the file run as a program");
    }
}

/// The pieces of a file name that are checked, without direction marks. Mail clients cut a name at a control character,
/// or replace that character.
fn pieces(name: &str) -> impl Iterator<Item = String> {
    let name = name.trim_end_matches(|c| matches!(c, '/' | '\\') || is_direction_mark(c));
    name.split(char::is_control).map(|piece| piece.replace(is_direction_mark, ""))
}

/// Two controls reverse the following letters: "…fdp.exe" is displayed as "…exe.pdf". Direction marks only move whole
/// words, and real documents have them. They are refused in a program's name, and if they bracket the extension.
fn may_disguise_extension(name: &str) -> bool {
    let extension = name.rsplit('.').next().unwrap_or_default();
    name.contains(['\u{202d}', '\u{202e}'])
        || extension.contains(is_direction_bracket)
        || (name.contains(is_direction_mark) && pieces(name).any(|piece| is_program_name(&piece)))
}

fn check_filename(field: &str, name: &str, violations: &mut Violations) {
    check_bytes(field, name, MAX_FILENAME_BYTES, violations);
    if may_disguise_extension(name) {
        violations.add(field, CHANGES_DIRECTION);
    }
}

/// The declared type, if there is one and it is valid.
fn check_content_type(field: &str, declared: &str, violations: &mut Violations) -> Option<MediaType> {
    if declared.is_empty() {
        return None;
    }
    parse_content_type(declared).map_err(|description| violations.add(field, description)).ok()
}

/// Parses the declared type of a file. The error is the description of a violation.
pub(super) fn parse_content_type(declared: &str) -> Result<MediaType, String> {
    let media = MediaType::parse(declared).map_err(|error| error.to_string())?;
    // These types build the structure of an email (RFC 2046, section 5), so a file cannot have them. The exception is
    // `message/rfc822`, a forwarded email.
    if matches!(media.kind(), "message" | "multipart") && media.essence() != EMAIL_TYPE {
        return Err(format!("is {}, which cannot be attached; a forwarded email is {EMAIL_TYPE}", media.essence()));
    }
    Ok(media)
}
