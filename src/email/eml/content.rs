//! Builds the text, the HTML and the files of an email from its parts.

use std::collections::{BTreeSet, HashSet};

use super::{
    attachments,
    bodies::{self, Body},
    charset::{self, Hints},
    content_headers::is_body_type,
    structure::Part,
};
use crate::{
    message::{Repair, Repairs},
    policy::{DraftAttachment, PartRole},
};

/// The maximum number of bytes that plain text parts may add to the HTML. Escaping makes a text up to five times as
/// large.
const MAX_ESCAPED_BYTES: usize = 1024 * 1024;

/// The bodies and attachments of an email, as a mail client shows them.
pub(super) struct DecodedContent {
    pub(super) text: String,
    pub(super) html: String,
    pub(super) files: Vec<DraftAttachment>,
}

/// A body, with the index of its part.
type IndexedBody = (usize, Body);

/// Reads the parts as a mail client shows them. Returns `None` if a file cannot be decoded.
pub(super) fn read(parts: &[Part], hints: &Hints<'_>, repairs: &mut Repairs) -> Option<DecodedContent> {
    let mut bodies = read_bodies(parts, |part| !part.is_alternative_format(), hints, repairs)?;
    if bodies.is_empty() {
        bodies = read_bodies(parts, Part::is_alternative_format, hints, repairs)?;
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
            html_parts.push(*index);
        }
    }
    let text = bodies::as_text(&text_bodies);
    let mut html = bodies::as_html(&html_bodies);
    drop(bodies);

    let mut files = attachments::read(parts, &html_parts, &mut html)?;
    files.extend(attached_texts);
    Some(DecodedContent { text, html, files })
}

/// Makes a body of each version of the text that has a file name, but is not marked as an attachment. Some programs
/// also put real attachments among the alternatives, so it stays a file beside a body of its type, or after the HTML.
pub(super) fn show_named_alternatives(parts: &mut [Part]) {
    for index in 0..parts.len() {
        let Part { headers, role, alternative, is_version, .. } = &parts[index];
        if !is_version || *role != Some(PartRole::File) || headers.is_attachment || !is_body_type(&headers.essence) {
            continue;
        }
        let is_body = |other: &&Part| other.role == Some(PartRole::Body) && other.alternative == *alternative;
        let has_rival = parts.iter().filter(is_body).any(|body| body.headers.essence == headers.essence);
        let follows_html = parts[..index].iter().filter(is_body).any(|body| body.headers.essence == "text/html");
        if !has_rival && !follows_html {
            parts[index].role = Some(PartRole::Body);
        }
    }
}

/// Decodes the body parts that pass `is_wanted`, and drops the blank ones.
fn read_bodies(
    parts: &[Part],
    is_wanted: impl Fn(&Part) -> bool,
    hints: &Hints<'_>,
    repairs: &mut Repairs,
) -> Option<Vec<IndexedBody>> {
    let mut bodies = Vec::new();
    for (index, part) in parts.iter().enumerate() {
        if part.role != Some(PartRole::Body) || !is_wanted(part) {
            continue;
        }
        let content = part.content().ok()?;
        let charset = bodies::charset_of(&part.headers, &content).unwrap_or_default();
        let text = charset::declared(&content, &charset).unwrap_or_else(|| {
            let text = hints.detect(&content);
            repairs.extend((text.as_bytes() != &content[..]).then_some(Repair::Charset));
            text.into_owned()
        });
        drop(content);
        let body = if part.headers.essence.ends_with("html") { Body::Html(text) } else { Body::Text(text) };
        bodies.extend(body.normalized(&part.headers).map(|body| (index, body)));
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
