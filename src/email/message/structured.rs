//! Normalizes structured headers, whose values are parsed by programs: message ids, URLs, and addresses with a display
//! name.
//!
//! Encoded words (RFC 2047) are not allowed in an id or a URL, so these are written unencoded, in a normalized form.

use std::borrow::Cow;

use url::Url;

/// The longest id or URL in a structured header, in bytes: with the header's name it fits into a line of 998
/// characters.
pub(crate) const MAX_TOKEN_BYTES: usize = 960;

/// The syntax of a header's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HeaderKind {
    /// Unstructured text.
    Text,
    /// Message ids (RFC 5322, section 3.6.4).
    Ids,
    /// URLs in angle brackets, and keywords (RFC 2369, RFC 8058).
    Urls,
    /// A display name, which may be non-ASCII, followed by an identifier or an address in angle brackets (RFC 2919, RFC
    /// 8098).
    Named,
}

/// A part of a structured header that cannot be written in ASCII.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("has letters other than ASCII, which this header cannot carry")]
pub(crate) struct NotAscii;

impl HeaderKind {
    /// The kind of the header with that name, in upper or lower case.
    pub fn for_name(name: &str) -> Self {
        match name.to_ascii_lowercase().as_str() {
            "in-reply-to" | "references" | "original-message-id" | "supersedes" => Self::Ids,
            "list-unsubscribe"
            | "list-unsubscribe-post"
            | "list-subscribe"
            | "list-help"
            | "list-post"
            | "list-owner"
            | "list-archive" => Self::Urls,
            "list-id" | "sender" | "disposition-notification-to" | "return-receipt-to" | "x-confirm-reading-to" => {
                Self::Named
            }
            _ => Self::Text,
        }
    }

    /// Normalizes an unfolded header value: its parts are separated by one space, angle brackets contain no spaces, URLs
    /// are converted to ASCII, and comments in other letters are dropped. Unstructured text is not changed.
    pub(crate) fn normalize(self, value: &str) -> Result<Cow<'_, str>, NotAscii> {
        match self {
            Self::Text => Ok(Cow::Borrowed(value)),
            Self::Named => Ok(Cow::Owned(collapse_whitespace(value, ""))),
            Self::Ids => {
                let ids = Some(without_non_ascii_comments(value)).filter(|ids| ids.is_ascii()).ok_or(NotAscii)?;
                Ok(Cow::Owned(add_brackets(collapse_whitespace(&ids, ""), " ", |id| id.contains('@'))))
            }
            Self::Urls => {
                let urls = collapse_whitespace(&without_non_ascii_comments(value), "%20");
                urls_in_ascii(&add_brackets(urls, ", ", is_url)).map(Cow::Owned)
            }
        }
    }
}

/// Splits a value that ends in angle brackets into the display name and the part in brackets.
pub(crate) fn split_name(value: &str) -> Option<(&str, &str)> {
    let start = value.rfind('<').filter(|_| value.ends_with('>'))?;
    let (name, identifier) = value.split_at(start);
    let name = name.trim_end();
    let name = name.strip_circumfix('"', '"').unwrap_or(name);
    (!name.contains(['<', '>', '"'])).then_some((name, identifier))
}

/// Joins the lines of a folded value. Each continuation line begins with a space or a tab (RFC 5322, section 2.2.3).
/// Inside angle brackets that white space is dropped, because it is not part of the URL (RFC 2369, section 2).
pub(crate) fn unfold(value: &str) -> String {
    let value = value.replace("\r\n", "\n").replace('\t', " ");
    let (mut joined, mut is_in_brackets) = (String::with_capacity(value.len()), false);
    for line in value.split("\n ") {
        if is_in_brackets {
            joined.push_str(line.trim_start());
        } else {
            if !joined.is_empty() {
                joined.push(' ');
            }
            joined.push_str(line);
        }
        if let Some(at) = line.rfind(['<', '>']) {
            is_in_brackets = line[at..].starts_with('<');
        }
    }
    joined
}

/// Drops each comment (RFC 5322, section 3.2.2) that is not ASCII, but no part of a URL.
fn without_non_ascii_comments(value: &str) -> String {
    let mut kept = String::with_capacity(value.len());
    let mut is_in_brackets = false;
    let mut depth = 0_usize;
    let mut start = 0;
    let mut characters = value.chars();
    while let Some(c) = characters.next() {
        let may_begin_comment = !is_in_brackets && (kept.is_empty() || kept.ends_with([' ', '>', ',', ')']));
        kept.push(c);
        match c {
            '\\' if depth > 0 => kept.extend(characters.next()),
            '(' if depth > 0 => depth += 1,
            '(' if may_begin_comment => (depth, start) = (1, kept.len() - 1),
            ')' if depth > 0 => {
                depth -= 1;
                if depth == 0 && !kept[start..].is_ascii() {
                    kept.truncate(kept[..start].trim_end().len());
                }
            }
            '<' | '>' if depth == 0 => is_in_brackets = c == '<',
            _ => {}
        }
    }
    // A value must not become empty.
    if kept.trim().is_empty() { value.to_owned() } else { kept }
}

/// Replaces each run of white space with one space, or with `escape` inside angle brackets. If the brackets are
/// unbalanced, nothing counts as inside them.
fn collapse_whitespace(value: &str, escape: &str) -> String {
    let is_balanced = value.matches('<').count() == value.matches('>').count();
    let mut out = String::with_capacity(value.len());
    let mut is_in_brackets = false;
    let mut needs_space = false;
    for c in value.chars() {
        if c.is_whitespace() {
            needs_space = true;
            continue;
        }
        needs_space |= c == '<' && out.ends_with(['>', ',']);
        if needs_space && !out.is_empty() {
            let is_at_bracket = c == '>' || out.ends_with('<');
            if !is_in_brackets {
                out.push(' ');
            } else if !is_at_bracket {
                out.push_str(escape);
            }
        }
        needs_space = false;
        is_in_brackets = if c == '<' { is_balanced } else { is_in_brackets && c != '>' };
        out.push(c);
    }
    out
}

/// Puts each part of the value in angle brackets, if the value has no brackets, comments or quotes and every part
/// passes `is_part`.
fn add_brackets(value: String, separator: &str, is_part: impl Fn(&str) -> bool) -> String {
    let parts: Vec<&str> = value.split([' ', ',']).filter(|part| !part.is_empty()).collect();
    if value.contains(['<', '>', '(', '"']) || !parts.iter().all(|part| is_part(part)) {
        return value;
    }
    parts.iter().map(|part| format!("<{part}>")).collect::<Vec<_>>().join(separator)
}

fn is_url(text: &str) -> bool {
    ["https://", "http://", "mailto:"].iter().any(|scheme| text.starts_with(scheme))
}

/// Converts each URL to ASCII: the host is encoded with Punycode, and the rest is percent-encoded.
fn urls_in_ascii(value: &str) -> Result<String, NotAscii> {
    let parts = value.split_inclusive('>').map(|part| match part.split_once('<') {
        _ if part.is_ascii() => Ok(part.to_owned()),
        Some((before, url)) if before.is_ascii() => {
            let url = Url::parse(url.trim_end_matches('>')).map_err(|_| NotAscii)?;
            Ok(format!("{before}<{url}>"))
        }
        _ => Err(NotAscii),
    });
    parts.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn structured_values_are_normalized() {
        for (name, input, expected) in [
            ("References", " <1@a>  <2@a>\t<3@a> ", Ok("<1@a> <2@a> <3@a>")),
            ("references", "<1@a><2@a>", Ok("<1@a> <2@a>")),
            ("In-Reply-To", "<2@example.com> ", Ok("<2@example.com>")),
            ("In-Reply-To", "<почта@a>", Err(NotAscii)),
            (
                "List-Unsubscribe",
                "<https://a.example/u>,<mailto:u@a.example>",
                Ok("<https://a.example/u>, <mailto:u@a.example>"),
            ),
            (
                "List-Unsubscribe",
                "<https://a.example/\r\n u>,\r\n <mailto:u@a.example>",
                Ok("<https://a.example/u>, <mailto:u@a.example>"),
            ),
            (
                "List-Unsubscribe",
                "< https://a.example/a b >, <mailto:u@a.example?subject=unsubscribe me>",
                Ok("<https://a.example/a%20b>, <mailto:u@a.example?subject=unsubscribe%20me>"),
            ),
            ("List-Unsubscribe", "<https://käse.example/ü?a=1>", Ok("<https://xn--kse-qla.example/%C3%BC?a=1>")),
            ("List-Unsubscribe", "käse", Err(NotAscii)),
            ("List-Unsubscribe", "<https://a.example/u> (Отписаться)", Ok("<https://a.example/u>")),
            (
                "List-Help",
                "(Hilfe (für <Sie>)) <https://a.example/(ü)> (Web), <mailto:u@a.example>(почта)",
                Ok("<https://a.example/(%C3%BC)> (Web), <mailto:u@a.example>"),
            ),
            ("List-Unsubscribe", "https://a.example/(ü)", Err(NotAscii)),
            ("List-Unsubscribe", "<https://a.example/u> (да\\) нет)", Ok("<https://a.example/u>")),
            ("List-Unsubscribe", "(Отписаться)", Err(NotAscii)),
            ("In-Reply-To", "<1@a> (Jürgen's message)", Ok("<1@a>")),
            ("List-Unsubscribe", "https://a.example/u", Ok("<https://a.example/u>")),
            (
                "List-Unsubscribe",
                "mailto:u@a.example,https://käse.example",
                Ok("<mailto:u@a.example>, <https://xn--kse-qla.example/>"),
            ),
            ("References", "1@a 2@a", Ok("<1@a> <2@a>")),
            ("In-Reply-To", "Your message of Monday", Ok("Your message of Monday")),
            ("List-Unsubscribe-Post", "List-Unsubscribe=One-Click ", Ok("List-Unsubscribe=One-Click")),
            ("List-Post", "NO  (closed <list)", Ok("NO (closed <list)")),
            ("List-Id", "Käse  und Wein <wein.a.example>", Ok("Käse und Wein <wein.a.example>")),
            ("X-Note", "a  b ", Ok("a  b ")),
        ] {
            assert_eq!(
                HeaderKind::for_name(name).normalize(&unfold(input)).as_deref(),
                expected.as_deref(),
                "{name}: {input}"
            );
        }
    }

    #[test]
    fn a_display_name_is_split_from_the_identifier() {
        for (value, expected) in [
            ("Café <a.example>", Some(("Café", "<a.example>"))),
            ("\"Café, Köln\" <a.example>", Some(("Café, Köln", "<a.example>"))),
            ("<a.example>", Some(("", "<a.example>"))),
            ("a.example", None),
            ("A <a@b>, B <b@c>", None),
        ] {
            assert_eq!(split_name(value), expected, "{value}");
        }
    }
}
