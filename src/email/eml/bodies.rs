//! Builds the text body and the HTML body of an email, which may have several text and HTML parts, with attachments
//! between them.

use std::borrow::Cow;

use mail_parser::{Message, MessagePart, MessagePartId, MimeHeaders as _, decoders::html::html_to_text};

use super::{Source, charset, declared_charset, decoded_content, flowed};
use crate::message::html_urls;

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
    pub(super) fn normalized(mut self, part: &MessagePart<'_>) -> Option<Self> {
        let (Self::Text(text) | Self::Html(text)) = &mut self;
        // An .eml file must result in the same send request, whichever line ends it was saved with.
        *text = text.replace("\r\n", "\n");
        if has_parameter(part, "format", "flowed") {
            *text = flowed::unwrap(text, has_parameter(part, "delsp", "yes"));
        }
        let is_blank = text.trim().is_empty();
        (!is_blank).then_some(self)
    }
}

/// Whether the part's Content-Type has this parameter with this value.
fn has_parameter(part: &MessagePart<'_>, name: &str, value: &str) -> bool {
    let actual = part.content_type().and_then(|declared| declared.attribute(name));
    actual.is_some_and(|actual| actual.eq_ignore_ascii_case(value))
}

/// The text body of an .eml file.
pub(super) fn text(source: &Source, message: &Message<'_>) -> Result<String, String> {
    Ok(as_text(&read(source, message, &message.text_body)?.iter().collect::<Vec<_>>()))
}

/// The HTML body of an .eml file.
pub(super) fn html(source: &Source, message: &Message<'_>) -> Result<String, String> {
    Ok(as_html(&read(source, message, &message.html_body)?.iter().collect::<Vec<_>>()))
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

/// Decodes the bodies among these parts.
fn read(source: &Source, message: &Message<'_>, parts: &[MessagePartId]) -> Result<Vec<Body>, String> {
    let mut bodies = Vec::new();
    for part in parts.iter().filter_map(|id| message.part(*id)).filter(|part| part.is_text()) {
        let content = decoded_content(message, part);
        let charset = match declared_charset(source, part) {
            Some(declared) => Some(declared.to_owned()),
            None if part.is_text_html() => charset::from_meta_tag(&content),
            None => None,
        };
        let text = charset::decode(&content, charset.as_deref())?;
        let body = if part.is_text_html() { Body::Html(text) } else { Body::Text(text) };
        bodies.extend(body.normalized(part));
    }
    Ok(bodies)
}

fn to_html(text: &str) -> String {
    let escaped = text.trim_end().replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    format!("<div>{}</div>", escaped.replace('\n', "<br>\n"))
}

/// The block elements, which get lines of their own in the text.
const BLOCK_ELEMENTS: [&str; 12] = ["blockquote", "div", "h1", "h2", "h3", "h4", "li", "ol", "p", "table", "tr", "ul"];

/// The text that HTML shows, with the URL of each link after it.
pub fn to_text(html: &str) -> String {
    let mut text = String::new();
    let mut link = String::new();
    let mut rest = html;
    // If a search for a closing quote or an end tag fails, it is not repeated for later tags, because that would take
    // quadratic time.
    let mut has_open_quote = false;
    let mut hidden_elements = vec!["head", "style", "script"];

    while !rest.is_empty() {
        let (shown, markup) = rest.split_at(tag_start(rest));
        text.push_str(&unescaped(shown));

        let end = if !has_open_quote || markup.starts_with("<!--") { tag_end(markup) } else { None };
        has_open_quote |= end.is_none();
        let end = end.unwrap_or_else(|| markup.find('>').map_or(markup.len(), |at| at + 1));
        let (tag, after) = markup.split_at(end);
        let name = tag.trim_matches(['<', '>']).split_whitespace().next().unwrap_or_default();
        let name = name.trim_end_matches('/').to_ascii_lowercase();
        rest = after;
        if hidden_elements.contains(&name.as_str()) {
            match skip_content(after, &name) {
                Some(from_end_tag) => rest = from_end_tag,
                None => hidden_elements.retain(|element| *element != name),
            }
        }
        let is_block = BLOCK_ELEMENTS.contains(&name.trim_start_matches('/'));
        match &*name {
            "a" => {
                let url = html_urls::urls(tag, &["href"]).into_iter().next();
                link = url.map(|url| unescaped(&tag[url])).filter(|url| url.contains(':')).unwrap_or_default();
            }
            "/a" => {
                let link = std::mem::take(&mut link);
                if !text.ends_with(link.trim_start_matches("mailto:")) {
                    text.extend([" <", link.as_str(), ">"]);
                }
            }
            "td" | "th" => text.push(' '),
            "br" | "p" => text.push('\n'),
            _ if is_block => {
                text.truncate(text.trim_end_matches(' ').len());
                if !text.ends_with('\n') {
                    text.push('\n');
                }
            }
            _ => {}
        }
    }
    collapse_whitespace(&text)
}

/// The text with single spaces between its words, and at most one empty line in a row.
fn collapse_whitespace(text: &str) -> String {
    let mut output = String::with_capacity(text.len());
    for line in text.lines() {
        for (index, word) in line.split_whitespace().enumerate() {
            if index > 0 {
                output.push(' ');
            }
            output.push_str(word);
        }
        if !output.ends_with("\n\n") {
            output.push('\n');
        }
    }
    output.trim().to_owned()
}

/// The offset of the next tag or comment. A `<` that is not followed by a letter, `/`, `!` or `?` is ordinary text.
fn tag_start(html: &str) -> usize {
    for (at, _) in html.match_indices('<') {
        if html[at + 1..].starts_with(|next: char| next.is_ascii_alphabetic() || "/!?".contains(next)) {
            return at;
        }
    }
    html.len()
}

/// The offset just after the tag or comment with which `html` begins. A `>` in a quoted value does not end it. `None`
/// if a quote or the tag is never closed.
fn tag_end(html: &str) -> Option<usize> {
    if html.starts_with("<!--") {
        return Some(html.find("-->").map_or(html.len(), |at| at + 3));
    }
    let (mut quote, mut before) = (None, '<');
    for (at, c) in html.char_indices() {
        match quote {
            Some(end) if c == end => quote = None,
            Some(_) => {}
            None if c == '>' => return Some(at + 1),
            None if before == '=' && matches!(c, '"' | '\'') => quote = Some(c),
            None => {}
        }
        before = if c.is_whitespace() { before } else { c };
    }
    None
}

/// Skips the content of the element `name`: returns the HTML from its end tag on, or `None` if there is no end tag.
fn skip_content<'a>(html: &'a str, name: &str) -> Option<&'a str> {
    let tag = format!("</{name}");
    let found = html.as_bytes().windows(tag.len()).position(|word| word.eq_ignore_ascii_case(tag.as_bytes()));
    found.map(|at| &html[at..])
}

/// Decodes HTML character references. `html_to_text` also changes white space, so it is called word by word.
fn unescaped(text: &str) -> String {
    let mut words = String::with_capacity(text.len());
    for word in text.replace('<', "&lt;").split(char::is_whitespace) {
        words.extend([html_to_text(word).as_str(), " "]);
    }
    words.pop();
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn html_is_converted_to_the_text_that_it_shows() {
        for (html, expected) in [
            ("<html><head><title>x</title></head><body><br>Kind regards</body></html>", "Kind regards"),
            ("<p><b>Note:</b> a &lt; b &amp;\n c</p>\n<p>Bye</P>", "Note: a < b & c\n\nBye"),
            ("Hello<div>Ada</div>\n <div>Bob<br/></div><!-- <p>no</p> -->", "Hello\nAda\nBob"),
            ("<p>Orders < 50 EUR: we <3 you.</p>", "Orders < 50 EUR: we <3 you."),
            ("<a title=\"a > b\" href=\"https://a.example\">Pay</a>", "Pay <https://a.example>"),
            ("<p class=\"x>Hello</p>", "Hello"),
            ("<tr><td>Total</td><td>40&nbsp;EUR</td></tr><style type=x>p {}</style>", "Total 40 EUR"),
            ("<a class=x href=\"https://a.example/?b&amp;c\">Pay</a> now", "Pay <https://a.example/?b&c> now"),
            ("<a href='mailto:a@b.example'>a@b.example</a> <a name=x>here</a>", "a@b.example here"),
        ] {
            assert_eq!(to_text(html), expected, "{html}");
        }
    }
}
