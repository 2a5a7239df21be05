//! Builds the text, the HTML and the attachments of a converted email from the parts of its original.

use std::{
    borrow::Cow,
    collections::{BTreeSet, HashSet},
};

use bytes::Bytes;
use mail_parser::{Message, MessagePart, MimeHeaders as _, PartType};

use super::{
    Source, attachments,
    bodies::{self, Body},
    charset,
    structure::Part,
};
use crate::{
    message::{Attachment, EMAIL_TYPE, FALLBACK_NAME, Repair, Repairs, is_content_id, valid_name},
    policy::{self, DraftAttachment, PartRole, non_empty},
};

/// The maximum number of bytes that plain text parts may add to the HTML. Escaping makes a text up to five times as
/// large.
const MAX_ESCAPED_BYTES: usize = 1024 * 1024;

/// The bodies and attachments of an email, as a mail client shows them.
pub(super) struct DecodedContent {
    pub(super) text: Option<String>,
    pub(super) html: Option<String>,
    pub(super) attachments: Vec<Attachment>,
}

/// A body, with the index of its part.
type IndexedBody = (usize, Body);

/// Reads the parts as a mail client shows them. Returns `None` if a file cannot be decoded.
pub(super) fn read(parts: &[Part], repairs: &mut Repairs) -> Option<DecodedContent> {
    let mut bodies = read_bodies(parts, |part| !part.is_alternative_format(), repairs)?;
    if bodies.is_empty() {
        bodies = read_bodies(parts, Part::is_alternative_format, repairs)?;
    }
    if keep_last_alternatives(parts, &mut bodies) {
        repairs.insert(Repair::Alternatives);
    }

    // A text body without an HTML alternative goes into both the text and the HTML. So does an HTML body without a text
    // alternative. `forms` records which kinds of body each `multipart/alternative` has, as pairs of (index of the
    // multipart, whether the body is HTML).
    let forms: HashSet<(usize, bool)> =
        bodies.iter().filter_map(|(index, body)| Some((parts[*index].alternative?, body.is_html()))).collect();
    let lacks_alternative = |(index, body): &IndexedBody| {
        parts[*index].alternative.is_none_or(|multipart| !forms.contains(&(multipart, !body.is_html())))
    };
    let attached_texts = take_large_texts(&mut bodies, lacks_alternative);
    if !attached_texts.is_empty() {
        repairs.insert(Repair::TextAttached);
    }

    let (mut text_bodies, mut html_bodies, mut html_parts) = (Vec::new(), Vec::new(), Vec::new());
    for indexed in &bodies {
        let (index, body) = indexed;
        if !body.is_html() || lacks_alternative(indexed) {
            text_bodies.push(body);
        }
        if body.is_html() || lacks_alternative(indexed) {
            html_bodies.push(body);
            html_parts.extend(u32::try_from(*index).ok());
        }
    }
    let text = bodies::as_text(&text_bodies);
    let mut html = bodies::as_html(&html_bodies);
    drop(bodies);

    let files = read_files(parts, html_parts, &mut html)?;
    let mut content_ids = HashSet::new();
    let attachments = files.into_iter().chain(attached_texts).map(|file| attachment(file, &mut content_ids, repairs));
    Some(DecodedContent { attachments: attachments.collect(), text: non_empty(text), html: non_empty(html) })
}

/// Decodes the body parts that pass `is_wanted`, and drops the blank ones.
fn read_bodies(parts: &[Part], is_wanted: impl Fn(&Part) -> bool, repairs: &mut Repairs) -> Option<Vec<IndexedBody>> {
    let mut bodies = Vec::new();
    for (index, part) in parts.iter().enumerate() {
        if part.role != Some(PartRole::Body) || !is_wanted(part) {
            continue;
        }
        let (parsed, content) = (part.parsed(), part.content().ok()?);
        let is_html = part.headers.essence.ends_with("html");
        let declared = parsed.content_type().and_then(|declared| declared.attribute("charset"));
        let charset = match declared {
            Some(declared) => Some(declared.to_owned()),
            None if is_html => charset::from_meta_tag(&content),
            None => None,
        };
        let text = charset::decode(&content, charset.as_deref()).unwrap_or_else(|_| {
            repairs.insert(Repair::Charset);
            charset::decode_lossy(&content, charset.as_deref())
        });
        drop(content);
        let body = if is_html { Body::Html(text) } else { Body::Text(text) };
        bodies.extend(body.normalized(&parsed).map(|body| (index, body)));
    }
    Some(bodies)
}

/// In each `multipart/alternative`, keeps only the last alternative that has HTML and the last one that has none (RFC
/// 2046, section 5.1.4). An alternative may be a multipart with several bodies. Returns whether a body was removed.
fn keep_last_alternatives(parts: &[Part], bodies: &mut Vec<IndexedBody>) -> bool {
    let count = bodies.len();
    for (start, multipart) in parts.iter().enumerate() {
        if multipart.headers.essence != "multipart/alternative" {
            continue;
        }
        // For each part inside, the index of the alternative that it belongs to.
        let inside = parts.iter().enumerate().skip(start + 1).take_while(|(_, part)| part.depth > multipart.depth);
        let mut alternatives: Vec<usize> = Vec::new();
        for (index, part) in inside {
            let before = alternatives.last().filter(|_| part.depth > multipart.depth + 1);
            alternatives.push(before.copied().unwrap_or(index));
        }
        let alternative = |(index, _): &IndexedBody| alternatives.get(index.checked_sub(start + 1)?).copied();
        let with_html: BTreeSet<usize> =
            bodies.iter().filter(|(_, body)| body.is_html()).filter_map(alternative).collect();
        let last_text = bodies.iter().filter_map(alternative).rfind(|index| !with_html.contains(index));
        bodies.retain(|body| [None, last_text, with_html.last().copied()].contains(&alternative(body)));
    }
    bodies.len() < count
}

/// A plain text part without an HTML alternative is normally copied into the HTML body. If such parts would add more
/// than `MAX_ESCAPED_BYTES`, this removes them from `bodies` and returns them as attachments.
fn take_large_texts(
    bodies: &mut Vec<IndexedBody>,
    lacks_alternative: impl Fn(&IndexedBody) -> bool,
) -> Vec<DraftAttachment> {
    if !bodies.iter().any(|(_, body)| body.is_html()) {
        return Vec::new();
    }
    let is_escaped = |body: &IndexedBody| !body.1.is_html() && lacks_alternative(body);
    let texts = bodies.iter().filter(|body| is_escaped(body)).map(|(_, body)| body.as_str());
    if texts.map(bodies::escaped_length).sum::<usize>() <= MAX_ESCAPED_BYTES {
        return Vec::new();
    }
    bodies.extract_if(.., |body| is_escaped(body)).map(|(_, body)| text_attachment(body)).collect()
}

fn text_attachment(body: Body) -> DraftAttachment {
    let (Body::Text(text) | Body::Html(text)) = body;
    DraftAttachment {
        filename: "text.txt".to_owned(),
        content_type: "text/plain; charset=utf-8".to_owned(),
        content: text.into(),
        content_id: String::new(),
    }
}

/// Builds the attachments by passing the parts to `attachments::read`, which also handles .eml files. `html_parts` has
/// the indexes of the parts that the HTML was made of.
fn read_files(parts: &[Part], html_parts: Vec<u32>, html: &mut String) -> Option<Vec<DraftAttachment>> {
    let mut contents = Vec::with_capacity(parts.len());
    for part in parts {
        contents.push(if is_file(part) { part.content().ok()? } else { Bytes::new() });
    }
    let mut message = Message { html_body: html_parts, ..Message::default() };
    for ((part, content), id) in parts.iter().zip(&contents).zip(0..) {
        if is_file(part) {
            message.attachments.push(id);
        }
        message.parts.push(MessagePart { body: PartType::Binary(Cow::Borrowed(content)), ..part.parsed() });
    }
    Some(attachments::read(&Source { bytes: Vec::new(), is_utf8_throughout: false }, &message, html))
}

fn is_file(part: &Part) -> bool {
    part.role.is_some_and(|role| role != PartRole::Body)
}

/// Converts the file to an attachment, repairing its name, type and Content-ID into values that the API call
/// `SendEmail` would accept.
fn attachment(mut file: DraftAttachment, content_ids: &mut HashSet<String>, repairs: &mut Repairs) -> Attachment {
    let essence = file.content_type.split(';').next().unwrap_or_default();
    // The parts of a delivery or read report (`message/*`) are text, but their media types are not allowed for
    // attachments.
    let report_kind = match essence {
        EMAIL_TYPE => None,
        "text/rfc822-headers" => Some("headers"),
        _ => essence.strip_prefix("message/"),
    };
    if let Some(kind) = report_kind {
        if file.filename == FALLBACK_NAME {
            file.filename = format!("{kind}.txt");
        }
        file.content_type = "text/plain".to_owned();
    }
    let mut content_id = non_empty(file.content_id.clone());
    if content_id.take_if(|id| !is_content_id(id) || !content_ids.insert(id.clone())).is_some() {
        repairs.insert(Repair::ImageAttached);
    }
    let (name, content, declared) = (file.filename.clone(), file.content.clone(), non_empty(file.content_type.clone()));
    let content_type = policy::detect_content_type(file).or(declared);
    let content_type = content_type.unwrap_or_else(|| "application/octet-stream".to_owned());
    let filename = valid_name(&name, || content_type.clone());
    if filename != name {
        repairs.insert(Repair::FileRenamed);
    }
    Attachment { filename, content_type, content, content_id }
}
