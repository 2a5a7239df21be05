//! Builds the attachments and the inline images of an email, with their names and media types.

use std::collections::HashSet;

use bytes::Bytes;
use mail_parser::{Message, MessagePart, MessagePartId, MimeHeaders as _, PartType};

use super::{Source, declared_charset, decoded_content, images};
use crate::{
    message::{
        MediaType, default_name, file_name,
        html_urls::{is_shown, shown_ids},
    },
    policy::DraftAttachment,
};

/// Alternative text formats that only some programs show.
pub(super) const ALTERNATIVE_FORMATS: [&str; 4] =
    ["text/enriched", "text/richtext", "text/watch-html", "text/x-amp-html"];

/// Reads the attachments and inline images of an email. Rewrites `html` so that it refers to each inline image by its
/// Content-ID.
pub(super) fn read(source: &Source, message: &Message<'_>, html: &mut String) -> Vec<DraftAttachment> {
    if message.attachments.is_empty() {
        return Vec::new();
    }
    let rewritten_ids = images::refer_by_id(html, message);
    let shown_ids = shown_ids(html);
    let left_out = parts_left_out(message);

    let mut attachments = Vec::new();
    for id in message.attachments.iter().filter(|id| !left_out.contains(*id)) {
        let Some(part) = message.part(*id) else { continue };
        let mut file = attachment(source, message, part, &shown_ids);
        if let Some(content_id) = rewritten_ids.get(id) {
            file.content_id.clone_from(content_id);
        }
        attachments.push(file);
    }
    remove_duplicates(&mut attachments);
    attachments
}

/// Parts that are neither shown nor attached: alternative text formats, and signatures, which would be invalid in
/// the rebuilt email.
fn parts_left_out(message: &Message<'_>) -> HashSet<MessagePartId> {
    let mut left_out = HashSet::new();
    for part in &message.parts {
        match (&part.body, essence(part).as_deref()) {
            (PartType::Multipart(inside), Some("multipart/signed")) => left_out.extend(inside.iter().skip(1)),
            (PartType::Multipart(inside), Some("multipart/alternative")) => {
                left_out.extend(inside.iter().filter(|id| message.part(**id).is_some_and(is_alternative_format)));
            }
            _ => {}
        }
    }
    left_out
}

/// The essence of the part's media type: `type/subtype` in lower case, without parameters.
fn essence(part: &MessagePart<'_>) -> Option<String> {
    let declared = part.content_type()?;
    Some(format!("{}/{}", declared.ctype(), declared.subtype()?).to_ascii_lowercase())
}

fn is_alternative_format(part: &MessagePart<'_>) -> bool {
    essence(part).is_some_and(|essence| ALTERNATIVE_FORMATS.contains(&essence.as_str()))
}

fn attachment(source: &Source, message: &Message<'_>, part: &MessagePart<'_>, shown_ids: &[String]) -> DraftAttachment {
    // Some programs give every attachment a Content-ID. Only those that the HTML refers to are inline.
    let id = part.content_id().filter(|id| is_shown(id, shown_ids));
    let content_type = content_type(source, part);
    DraftAttachment {
        filename: part.attachment_name().map_or_else(|| default_name(&content_type), file_name),
        content_type,
        content: Bytes::from(decoded_content(message, part)),
        content_id: id.unwrap_or_default().to_owned(),
    }
}

/// Removes duplicates of inline images and of invitations, keeping the first. Calendar programs send an invitation
/// twice: as an alternative of the text, and as a file.
fn remove_duplicates(attachments: &mut Vec<DraftAttachment>) {
    let mut images = HashSet::new();
    attachments
        .retain(|file| file.content_id.is_empty() || images.insert((file.content_id.clone(), file.content.clone())));
    let mut invitations = HashSet::new();
    attachments.retain(|file| {
        if !file.content.trim_ascii_start().starts_with(b"BEGIN:VCALENDAR") {
            return true;
        }
        // The duplicates may differ in their line ends.
        let without_line_ends: Vec<u8> = file.content.iter().copied().filter(|byte| !b"\r\n".contains(byte)).collect();
        invitations.insert(without_line_ends)
    });
}

/// The media type with its parameters, except for the file name and the boundary.
fn content_type(source: &Source, part: &MessagePart<'_>) -> String {
    let Some(declared) = part.content_type() else { return String::new() };
    let essence = [Some(declared.ctype()), declared.subtype()].into_iter().flatten().collect::<Vec<_>>().join("/");
    let charset = declared_charset(source, part);
    let parameters = declared.attributes().unwrap_or_default().iter().filter_map(|attribute| {
        let value: &str = &attribute.value;
        match &*attribute.name {
            "name" | "name-language" | "filename" | "boundary" => None,
            "charset" => Some(("charset", charset?)),
            name => value.bytes().all(|byte| (b' '..=b'~').contains(&byte)).then_some((name, value)),
        }
    });
    let content_type = MediaType::new(&essence.to_ascii_lowercase(), parameters).to_string();
    // Omit an invalid type: the policy then detects it from the content.
    if MediaType::parse(&content_type).is_ok() { content_type } else { String::new() }
}
