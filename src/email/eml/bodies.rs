//! Builds the text body and the HTML body of an email, which may have several text and HTML parts, with attachments
//! between them.

use std::borrow::Cow;

use super::{charset, content_headers::ContentHeaders, flowed, html_text::to_text};

/// A decoded body.
pub(super) enum Body {
    Text(String),
    Html(String),
}

impl Body {
    pub(super) fn is_html(&self) -> bool {
        matches!(self, Self::Html(_))
    }

    pub(super) fn as_str(&self) -> &str {
        let (Self::Text(text) | Self::Html(text)) = self;
        text
    }

    /// Converts the line ends to LF, and joins each `format=flowed` paragraph into one line. Returns `None` for a blank
    /// body, which some programs put around files.
    pub(super) fn normalized(mut self, headers: &ContentHeaders) -> Option<Self> {
        let (Self::Text(text) | Self::Html(text)) = &mut self;
        // An .eml file must result in the same send request, whichever line ends it was saved with.
        *text = text.replace("\r\n", "\n");
        if headers.has_parameter("format", "flowed") {
            *text = flowed::unwrap(text, headers.has_parameter("delsp", "yes"));
        }
        let is_blank = text.trim().is_empty();
        (!is_blank).then_some(self)
    }
}

/// The charset that the headers of a body declare, or else its HTML.
pub(super) fn charset_of(headers: &ContentHeaders, content: &[u8]) -> Option<String> {
    match headers.parameter("charset") {
        Some(declared) => Some(declared.to_owned()),
        None if headers.essence.ends_with("html") => charset::from_meta_tag(content),
        None => None,
    }
}

/// Joins the bodies into one plain text, converting each HTML body to text. It is empty if the sender wrote no text.
pub(super) fn as_text(bodies: &[&Body]) -> String {
    if bodies.iter().all(|body| body.is_html()) {
        return String::new();
    }
    let texts = bodies.iter().map(|body| match body {
        Body::Text(text) => Cow::Borrowed(text.as_str()),
        Body::Html(html) => Cow::Owned(to_text(html)),
    });
    texts.collect::<Vec<_>>().join("\n")
}

/// Joins the bodies into one HTML body, converting each plain text to HTML. It is empty if the sender wrote no HTML.
pub(super) fn as_html(bodies: &[&Body]) -> String {
    if !bodies.iter().any(|body| body.is_html()) {
        return String::new();
    }
    let pages = bodies.iter().map(|body| match body {
        Body::Text(text) => Cow::Owned(to_html(text)),
        Body::Html(html) => Cow::Borrowed(html.as_str()),
    });
    pages.collect::<Vec<_>>().join("\n")
}

/// An upper bound on the length of a text after [`as_html`] has escaped it, in bytes.
pub(super) fn escaped_length(text: &str) -> usize {
    // Each of these characters becomes at most five bytes, such as `&amp;`.
    text.len() + 4 * text.bytes().filter(|byte| matches!(byte, b'&' | b'<' | b'>' | b'\n')).count()
}

fn to_html(text: &str) -> String {
    let escaped = text.trim_end().replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    format!("<div>{}</div>", escaped.replace('\n', "<br>\n"))
}
