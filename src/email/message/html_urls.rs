//! Finds and replaces the URLs in HTML.

use std::ops::Range;

use html5gum::Token;
use percent_encoding::percent_decode_str;

use super::html_tokens::tokenize;

/// The maximum number of image references that are read, since each is compared with all parts. An image that is first
/// referenced after this limit becomes an ordinary attachment.
pub(crate) const MAX_REFERENCES: usize = 10_000;

/// The maximum number of bytes of a `cid:` URL that are read. The longest Content-ID fits, even fully percent-encoded.
const MAX_REFERENCE_BYTES: usize = 512;

/// The texts that precede the URL of an image.
const IMAGE_MARKERS: [&str; 3] = ["src", "background", "url("];

/// The ways in which HTML writes the colon of a URL.
const COLONS: [&str; 4] = [":", "&#58;", "&#x3a;", "&colon;"];

/// What follows each `cid:` in HTML: as written, and after each step of decoding. [`is_shown`] finds a Content-ID in it.
/// The HTML is read once, and is not copied.
pub(crate) fn shown_ids(html: &str) -> Vec<String> {
    let references = memchr::memchr2_iter(b':', b'&', html.as_bytes()).filter_map(|at| reference_after(html, at));
    let mut ids = Vec::new();
    for written in references.take(MAX_REFERENCES) {
        let url = decoded_url(written);
        ids.extend([percent_decode_str(&url).decode_utf8_lossy().into_owned(), url, written.to_owned()]);
    }
    ids.dedup();
    ids
}

/// The rest of a `cid:` URL, if its colon is at the offset `at`.
fn reference_after(html: &str, at: usize) -> Option<&str> {
    if !has_text_at(html, at.checked_sub(3)?, "cid") {
        return None;
    }
    let colon = COLONS.into_iter().find(|colon| has_text_at(html, at, colon))?;
    let rest = &html[at + colon.len()..];
    let rest = rest[..rest.floor_char_boundary(MAX_REFERENCE_BYTES)].trim_start();
    rest.split(|c: char| c.is_whitespace() || "\"<>".contains(c)).next()
}

fn has_text_at(html: &str, at: usize, text: &str) -> bool {
    html.get(at..at + text.len()).is_some_and(|found| found.eq_ignore_ascii_case(text))
}

/// Whether the HTML refers to this Content-ID. An entry of `shown_ids` can go on after the ID, as in `url(cid:logo)`,
/// since an ID may itself contain the characters that end it there.
pub(crate) fn is_shown(content_id: &str, shown_ids: &[String]) -> bool {
    let mut suffixes = shown_ids.iter().filter_map(|shown| shown.strip_prefix(content_id));
    suffixes.any(|suffix| suffix.is_empty() || suffix.starts_with([')', '\'', '"', ',', '/', '#', '?']))
}

/// Replaces the URL of each image by a `cid:` URL, if `content_id` returns an ID for it.
pub(crate) fn refer_to_ids(html: &mut String, mut content_id: impl FnMut(&str) -> Option<String>) {
    let (mut rewritten, mut copied) = (String::with_capacity(html.len()), 0);
    for range in image_urls(html).into_iter().take(MAX_REFERENCES) {
        let Some(id) = content_id(&decoded_url(&html[range.clone()])) else { continue };
        rewritten.extend([&html[copied..range.start], "cid:", id.as_str()]);
        copied = range.end;
    }
    *html = rewritten + &html[copied..];
}

/// The byte ranges of the URLs of images, in attributes and in CSS. The ranges do not overlap.
fn image_urls(html: &str) -> Vec<Range<usize>> {
    // ASCII lowercasing keeps all byte offsets valid for `html`.
    let lower = html.to_ascii_lowercase();
    let mut markers: Vec<(usize, &str)> =
        IMAGE_MARKERS.iter().flat_map(|marker| lower.match_indices(*marker)).collect();
    markers.sort_unstable();

    let mut ranges = Vec::new();
    let mut previous_end = 0;
    for (at, marker) in markers {
        if at >= previous_end
            && let Some(range) = url_after(html, at, marker)
        {
            previous_end = range.end;
            ranges.push(range);
        }
    }
    ranges
}

/// The byte range of the URL that follows the attribute name or `url(` at the offset `at`.
fn url_after(html: &str, at: usize, marker: &str) -> Option<Range<usize>> {
    let is_css = marker == "url(";
    let mut rest = html[at + marker.len()..].trim_start();
    if !is_css {
        rest = rest.strip_prefix('=')?.trim_start();
    }

    let quote = ["\"", "'", "&quot;", "&#34;", "&apos;", "&#39;"].into_iter().find(|quote| rest.starts_with(quote));
    let url = &rest[quote.map_or(0, str::len)..];
    let length = match quote {
        Some(quote) => url.find(quote)?,
        None => url.find(|c: char| c.is_whitespace() || c == '>' || (is_css && c == ')')).unwrap_or(url.len()),
    };
    let start = html.len() - url.len();
    Some(start..start + length)
}

/// Decodes all character references in a URL, as a browser does in an attribute.
fn decoded_url(url: &str) -> String {
    if !url.contains('&') {
        return url.to_owned();
    }
    let element = format!("<a href=\"{}\">", url.replace('"', "&quot;"));
    let Some(Ok(Token::StartTag(tag))) = tokenize(&element).next() else { return url.to_owned() };
    tag.attributes.values().map(|value| String::from_utf8_lossy(value)).collect()
}
