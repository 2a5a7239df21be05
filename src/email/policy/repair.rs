//! Repairs the fields of an email before they are checked, as `email/eml` does for an email that came by SMTP.
//!
//! These values often come from users' data, so a refusal would first show in production. The checks still run on the
//! result: a repair cannot let a line end into a header.

use std::collections::HashSet;

use super::{Draft, DraftAttachment, DraftHeader, attachments, headers};
use crate::email::message::{
    Repair, Repairs, default_name, file_name, is_content_id, is_control, on_one_line, removed_headers,
};

/// Stands for half of a character in JSON until the repair. Unicode reserves it for such use within a program.
pub(crate) const BROKEN_CHARACTER: char = '\u{ffff}';

/// A longer line is past every limit, and is refused without being copied.
const MAX_LINE_BYTES: usize = 4 * headers::MAX_HEADER_BYTES;

/// Repairs the email, and returns the texts for its history.
pub(super) fn repair(draft: &mut Draft) -> Vec<String> {
    let mut repairs = Repairs::new();
    let Draft { from, to, cc, bcc, reply_to, subject, text, html, attachments, headers, tags, metadata, .. } = draft;

    let names = [to, cc, bcc, reply_to].into_iter().flatten().chain(from).map(|mailbox| &mut mailbox.name);
    for line in names.chain([subject]).chain(tags.iter_mut()).chain(metadata.values_mut()) {
        repair_line(line, &mut repairs);
    }
    if tags.iter().any(String::is_empty) {
        tags.retain(|tag| !tag.is_empty());
        repairs.insert(Repair::TagLeftOut);
    }

    repair_characters(text, &mut repairs);
    repair_characters(html, &mut repairs);
    if text.is_empty() && html.is_empty() && !attachments.is_empty() {
        text.push('\n');
        repairs.insert(Repair::TextAdded);
    }

    let mut content_ids = HashSet::new();
    for file in attachments {
        repair_file(file, &mut content_ids, &mut repairs);
    }
    let removed = repair_headers(headers, &mut repairs);

    let texts = repairs.into_iter().map(|repair| repair.as_str().to_owned());
    texts.chain(removed_headers(removed.iter().map(|header| header.name.as_str()))).collect()
}

fn repair_line(line: &mut String, repairs: &mut Repairs) {
    if line.len() > MAX_LINE_BYTES {
        return;
    }
    repair_characters(line, repairs);
    if line.contains(is_control) {
        on_one_line(&line.replace("\r\n", "\n")).trim().clone_into(line);
        repairs.insert(Repair::ControlCharacter);
    }
}

fn repair_characters(text: &mut String, repairs: &mut Repairs) {
    if text.contains(BROKEN_CHARACTER) {
        *text = text.replace(BROKEN_CHARACTER, "\u{fffd}");
        repairs.insert(Repair::BrokenCharacter);
    }
}

/// Whether this is one of the invisible marks that translation libraries and address books put around a name or number.
/// The two that reverse the following letters are not among them: they can disguise an extension, and are refused.
fn is_direction_mark(c: char) -> bool {
    attachments::is_bidi_control(c) && !matches!(c, '\u{202d}' | '\u{202e}')
}

/// `content_ids` has those of the files before this one. An empty file is repaired after its type is checked.
fn repair_file(file: &mut DraftAttachment, content_ids: &mut HashSet<String>, repairs: &mut Repairs) {
    if !file.content_type.is_empty() && attachments::parse_content_type(&file.content_type).is_err() {
        file.content_type.clear();
        repairs.insert(Repair::FileType);
    }
    if file.content.is_empty() {
        repairs.insert(Repair::EmptyFile);
    }

    repair_line(&mut file.filename, repairs);
    if file.filename.len() <= MAX_LINE_BYTES {
        let mut name = file_name(&file.filename.replace(is_direction_mark, ""));
        if matches!(name.as_str(), "" | "." | "..") {
            name = default_name(&file.content_type);
        }
        if name != file.filename {
            file.filename = name;
            repairs.insert(Repair::FileRenamed);
        }
    }

    // HTML refers to the ID without the angle brackets of the header.
    let id = file.content_id.trim();
    let id = id.strip_prefix('<').and_then(|id| id.strip_suffix('>')).unwrap_or(id);
    if id.is_empty() || (is_content_id(id) && content_ids.insert(id.to_owned())) {
        file.content_id = id.to_owned();
    } else {
        file.content_id.clear();
        repairs.insert(Repair::ImageAttached);
    }
}

/// Returns the headers that it has removed. A list that is too long stays as it is, and is refused.
fn repair_headers(list: &mut Vec<DraftHeader>, repairs: &mut Repairs) -> Vec<DraftHeader> {
    if list.len() > headers::MAX_HEADERS {
        return Vec::new();
    }
    for header in list.iter_mut().filter(|header| header.value.len() <= MAX_LINE_BYTES) {
        header.value = headers::unfolded(&header.name, &header.value);
        repair_line(&mut header.value, repairs);
    }
    list.extract_if(.., |header| headers::is_left_out(&header.name, &header.value)).collect()
}
