//! Builds the attachments and the inline images of an email, with their names and media types.

use std::collections::HashSet;

use bytes::Bytes;
use mail_parser::{Message, MessagePart, MessagePartId, MimeHeaders as _, PartType};

use super::{Source, declared_charset, decoded_content, images, on_one_line};
use crate::{message::MediaType, policy::DraftAttachment};

/// Alternative text formats that only some programs show.
pub(super) const OTHER_FORMS: [&str; 4] = ["text/enriched", "text/richtext", "text/watch-html", "text/x-amp-html"];

/// The default name of a file that has no name and no well-known type.
pub(super) const NO_NAME: &str = "attachment";

/// The files of an email. The HTML is changed to refer to each inline image by its Content-ID.
pub(super) fn read(source: &Source, message: &Message<'_>, html: &mut String) -> Vec<DraftAttachment> {
    if message.attachments.is_empty() {
        return Vec::new();
    }
    let located = images::refer_by_id(html, message);
    let shown = images::shown_ids(html);
    let left_out = parts_left_out(message);
    let files = message.attachments.iter().filter(|id| !left_out.contains(*id));
    let attachments = files.filter_map(|id| {
        let file = attachment(source, message, message.part(*id)?, &shown);
        Some(DraftAttachment { content_id: located.get(id).cloned().unwrap_or(file.content_id), ..file })
    });
    let mut attachments: Vec<DraftAttachment> = attachments.collect();
    remove_copies(&mut attachments);
    attachments
}

/// Parts that are neither shown nor attached: alternative text formats, and signatures, which are invalid for the new
/// email.
fn parts_left_out(message: &Message<'_>) -> HashSet<MessagePartId> {
    let essence = |part: &MessagePart<'_>| {
        let declared = part.content_type()?;
        Some(format!("{}/{}", declared.ctype(), declared.subtype()?).to_ascii_lowercase())
    };
    let is_other_form = |id: &MessagePartId| {
        let essence = message.part(*id).and_then(essence);
        essence.is_some_and(|essence| OTHER_FORMS.contains(&essence.as_str()))
    };
    let mut left_out = HashSet::new();
    for part in &message.parts {
        match (&part.body, essence(part).as_deref()) {
            (PartType::Multipart(inside), Some("multipart/signed")) => left_out.extend(inside.iter().skip(1)),
            (PartType::Multipart(inside), Some("multipart/alternative")) => {
                left_out.extend(inside.iter().filter(|id| is_other_form(id)));
            }
            _ => {}
        }
    }
    left_out
}

fn attachment(source: &Source, message: &Message<'_>, part: &MessagePart<'_>, shown: &[String]) -> DraftAttachment {
    // Some programs give every attachment a Content-ID. Only those that the HTML refers to are inline.
    let ends = |rest: &str| rest.is_empty() || rest.starts_with(')');
    let is_shown = |id: &&str| shown.iter().any(|shown| shown.strip_prefix(*id).is_some_and(ends));
    let id = part.content_id().filter(is_shown);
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
fn remove_copies(attachments: &mut Vec<DraftAttachment>) {
    let mut images = HashSet::new();
    attachments
        .retain(|file| file.content_id.is_empty() || images.insert((file.content_id.clone(), file.content.clone())));
    let mut invitations = HashSet::new();
    attachments.retain(|file| {
        let is_invitation = file.content.trim_ascii_start().starts_with(b"BEGIN:VCALENDAR");
        // The copies may differ in their line ends.
        let lines = || file.content.iter().copied().filter(|byte| !b"\r\n".contains(byte)).collect::<Vec<_>>();
        !is_invitation || invitations.insert(lines())
    });
}

/// The file name without folders, control characters and slashes.
pub(super) fn file_name(given: &str) -> String {
    let is_path = given.starts_with(['/', '\\']) || given.get(1..3) == Some(":\\");
    let name = if is_path { given.rsplit(['/', '\\']).next().unwrap_or_default() } else { given };
    on_one_line(name).replace(['/', '\\'], "_")
}

/// A default file name, with an extension by which the recipient can open it.
fn default_name(content_type: &str) -> String {
    match content_type.split(';').next().unwrap_or_default() {
        "text/calendar" => "invite.ics".to_owned(),
        "text/vcard" => "contact.vcf".to_owned(),
        "message/rfc822" => "forwarded.eml".to_owned(),
        "application/pdf" => "attachment.pdf".to_owned(),
        "image/jpeg" => "image.jpg".to_owned(),
        image @ ("image/png" | "image/gif" | "image/webp") => image.replace('/', "."),
        _ => NO_NAME.to_owned(),
    }
}

/// The media type with its parameters, except for the file name and the boundary.
fn content_type(source: &Source, part: &MessagePart<'_>) -> String {
    let Some(declared) = part.content_type() else { return String::new() };
    let essence = [Some(declared.ctype()), declared.subtype()].into_iter().flatten().collect::<Vec<_>>().join("/");
    let charset = declared_charset(source, part);
    let given = declared.attributes().unwrap_or_default().iter().filter_map(|attribute| {
        let value: &str = &attribute.value;
        match &*attribute.name {
            "name" | "name-language" | "filename" | "boundary" => None,
            "charset" => Some(("charset", charset?)),
            name => value.bytes().all(|byte| (b' '..=b'~').contains(&byte)).then_some((name, value)),
        }
    });
    let content_type = MediaType::new(&essence.to_ascii_lowercase(), given).to_string();
    // Omit an invalid type: the service then detects it from the content.
    if MediaType::parse(&content_type).is_ok() { content_type } else { String::new() }
}
