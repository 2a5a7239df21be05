//! Reads the lists of addresses in the headers of a MIME email (RFC 5322, section 3.4).
//!
//! `mail_parser` is not used here because it guesses at a malformed list. An original is sent unchanged, so here an
//! address counts only if every program would read it the same way.

use std::iter;

use super::{charset::Hints, fields::HeaderSection, headers};
use crate::{
    message::{AddressError, EmailAddress, Mailbox, mime, on_one_line},
    policy::{MAX_DISPLAY_NAME_CHARS, non_empty},
};

/// The maximum number of bytes of a display name that are decoded.
const MAX_NAME_BYTES: usize = 4 * 1024;

/// The headers that list mailboxes (RFC 5322, section 3.6).
pub(super) const ADDRESS_LIST_HEADERS: [&str; 9] =
    ["From", "Sender", "Reply-To", "To", "Cc", "Resent-From", "Resent-Sender", "Resent-To", "Resent-Cc"];

/// One entry of an address list: the text between two commas.
#[derive(Default)]
pub(super) struct Entry {
    /// The bytes outside angle brackets and comments, as written.
    outside: Vec<u8>,
    /// The bytes of `outside` without quotation marks and escaping backslashes.
    phrase: Vec<u8>,
    /// The bytes of `outside` without its quoted strings.
    unquoted: Vec<u8>,
    comment: Vec<u8>,
    /// The bytes inside the angle brackets, if there are any brackets.
    bracketed: Option<Vec<u8>>,
    /// Whether a quote, comment or bracket is not closed, or text follows the angle brackets.
    is_malformed: bool,
    /// The text that makes it malformed.
    stray: Vec<u8>,
    has_at: bool,
}

/// The entries of a list. The names of groups and empty entries are left out.
pub(super) fn entries(mut list: &[u8]) -> impl Iterator<Item = Entry> {
    let all = iter::from_fn(move || if list.is_empty() { None } else { Some(Entry::read(&mut list, b"")) });
    all.filter(|entry| !entry.is_empty())
}

/// Rewrites the address headers that [`repair_list`] changes. Returns all headers, or `None` if none is changed.
pub(super) fn repair_lists(section: &HeaderSection<'_>, hints: &Hints<'_>) -> Option<Vec<u8>> {
    let is_signed = section.first("DKIM-Signature").is_some();
    let (mut headers, mut is_changed) = (Vec::new(), false);
    for field in &section.fields {
        let name = ADDRESS_LIST_HEADERS.into_iter().find(|name| field.is(name));
        // A wrong name does less harm than a broken signature.
        let name = name.filter(|name| !(is_signed && is_readable(name, field.value)));
        let repaired =
            name.and_then(|name| Some([name.as_bytes(), b":", &repair_list(name, field.value, hints)?].concat()));
        is_changed |= repaired.is_some();
        headers.extend_from_slice(repaired.as_deref().unwrap_or(field.bytes));
    }
    is_changed.then_some(headers)
}

/// Rewrites the value of the header `name` if an address is inside an encoded word, a name lacks its quotes, or an
/// encoded name has punctuation that is not encoded.
pub(super) fn repair_list(name: &str, written: &[u8], hints: &Hints<'_>) -> Option<Vec<u8>> {
    let list = with_punctuation_encoded(written);
    let is_changed = list != written;
    if !is_changed && is_readable(name, written) {
        return None;
    }
    match lenient_mailboxes(&list, hints).and_then(|mailboxes| mime::address_header(name, &mailboxes).ok()) {
        Some(header) => Some(header[name.len() + ":".len()..].into()),
        None => is_changed.then_some(list),
    }
}

/// Reads the value of an address header. Returns `None` unless it has mailboxes, and nothing else.
pub fn read_mailboxes(value: &str) -> Option<Vec<Mailbox>> {
    lenient_mailboxes(&with_punctuation_encoded(value.as_bytes()), &Hints::default())
}

/// Like [`mailboxes`], but also reads a list that is encoded as a whole, or a mailbox with an unclosed name.
fn lenient_mailboxes(list: &[u8], hints: &Hints<'_>) -> Option<Vec<Mailbox>> {
    mailboxes(list, hints)
        .or_else(|| mailboxes(headers::text(list, hints).as_bytes(), hints))
        .or_else(|| Some(vec![mailbox_with_unclosed_name(list, hints)?]))
}

/// Whether the addresses in the value of the header `name` can be read without a repair.
fn is_readable(name: &str, list: &[u8]) -> bool {
    let mut are_addresses = entries(list).map(|entry| entry.address().is_some());
    // A From with an address has stricter rules, since it must name one sender.
    if name == "From" { are_addresses.any(|it| it) } else { are_addresses.all(|it| it) }
}

/// Encodes the characters that would split a list within a Q-encoded word, where some programs leave them as they are
/// (RFC 2047, section 5). Quoted strings and comments stay unchanged.
pub(super) fn with_punctuation_encoded(mut list: &[u8]) -> Vec<u8> {
    let mut encoded = Vec::with_capacity(list.len());
    while let Some(first) = list.first() {
        let word_length = q_word_length(list);
        let length = match first {
            b'"' | b'(' => enclosed_length(list).unwrap_or(list.len()),
            _ => word_length.unwrap_or(1),
        };
        let (token, rest) = list.split_at(length);
        for &byte in token {
            if word_length.is_some() && b",;:()<>".contains(&byte) {
                encoded.extend(format!("={byte:02X}").bytes());
            } else {
                encoded.push(byte);
            }
        }
        list = rest;
    }
    encoded
}

/// The length of the word `=?charset?Q?text?=` at the beginning, if there is one.
fn q_word_length(text: &[u8]) -> Option<usize> {
    let mut pieces = text.strip_prefix(b"=?")?.splitn(4, |byte| *byte == b'?');
    let is_charset = pieces.next()?.iter().all(|byte| byte.is_ascii_alphanumeric() || b"-_*".contains(byte));
    let is_q_encoded = pieces.next()?.eq_ignore_ascii_case(b"Q");
    let after = pieces.nth(1)?.strip_prefix(b"=")?;
    (is_charset && is_q_encoded).then(|| text.len() - after.len())
}

/// Reads a single mailbox whose name opens a comment or a quotation and does not close it: `Shop (EU <a@b.example>`.
fn mailbox_with_unclosed_name(value: &[u8], hints: &Hints<'_>) -> Option<Mailbox> {
    let (name, address) = value.split_at(memchr::memchr(b'<', value)?);
    if name.contains(&b'@') || !Entry::single(name).is_malformed || entries(address).count() > 1 {
        return None;
    }
    let phrase = name.iter().copied().filter(|byte| !b"\"\r\n".contains(byte)).collect();
    let entry = Entry { phrase, ..Entry::single(address) };
    Some(Mailbox { address: entry.address()?, name: entry.name(hints) })
}

/// Reads a list whose names may have commas. Returns `None` if it is empty, or has text that is in no mailbox.
fn mailboxes(list: &[u8], hints: &Hints<'_>) -> Option<Vec<Mailbox>> {
    let (mut mailboxes, mut name_start) = (Vec::new(), Vec::new());
    for mut entry in entries(list) {
        if !entry.has_at && !entry.is_bracketed() && !entry.is_malformed {
            name_start.extend([&entry.phrase[..], b","].concat());
            continue;
        }
        let has_name = entry.is_bracketed() && !entry.phrase.trim_ascii().is_empty();
        if !name_start.is_empty() && !has_name {
            return None;
        }
        entry.phrase.splice(..0, name_start.drain(..));
        mailboxes.push(Mailbox { address: entry.address()?, name: entry.name(hints) });
    }
    (name_start.is_empty() && !mailboxes.is_empty()).then_some(mailboxes)
}

impl Entry {
    fn is_empty(&self) -> bool {
        !self.is_malformed && self.bracketed.is_none() && self.outside.trim_ascii().is_empty()
    }

    /// Reads a header that names one mailbox, whose name may lack its quotation marks: `Shop, Inc. <a@b>`.
    fn single(mut value: &[u8]) -> Self {
        Self::read(&mut value, b",;:")
    }

    /// Recovers the part of its name that an unquoted comma or colon has cut off, if `list` is only this mailbox.
    pub(super) fn with_whole_name(self, list: &[u8]) -> Self {
        let whole = Self::single(list);
        if whole.address().is_some() && whole.address() == self.address() { whole } else { self }
    }

    pub(super) fn address(&self) -> Option<EmailAddress> {
        self.parsed()?.ok()
    }

    /// Its address, or why that is invalid; `None` if the entry is malformed.
    pub(super) fn parsed(&self) -> Option<Result<EmailAddress, AddressError>> {
        if self.is_malformed {
            return None;
        }
        Some(EmailAddress::parse(str::from_utf8(self.bracketed.as_ref().unwrap_or(&self.outside)).ok()?))
    }

    /// What stands in the place of its address. A second address after a missing comma makes it invalid.
    pub(super) fn written_address(&self) -> Vec<u8> {
        let address = self.bracketed.as_ref().unwrap_or(&self.outside);
        if self.stray.contains(&b'@') { [address, &b" "[..], &self.stray].concat() } else { address.clone() }
    }

    /// What it has besides comments and angle brackets.
    pub(super) fn text_outside_brackets(&self) -> Vec<u8> {
        [self.phrase.as_slice(), &self.stray].concat()
    }

    /// The text after its angle brackets, unless that belongs to its [`written_address`](Self::written_address).
    pub(super) fn trailing_text(&self) -> Option<&[u8]> {
        (!self.stray.is_empty() && !self.stray.contains(&b'@')).then_some(&self.stray)
    }

    pub(super) fn is_bracketed(&self) -> bool {
        self.bracketed.is_some()
    }

    /// Whether its display name has an unquoted character that must be quoted.
    pub(super) fn lacks_quotes(&self) -> bool {
        self.is_bracketed() && self.unquoted.iter().any(|byte| b",;:@[]\\>)".contains(byte))
    }

    /// Whether the entry contains an `@`, so that some program may find an address in it.
    pub(super) fn has_at(&self) -> bool {
        self.has_at
    }

    /// The addresses in the unquoted part of the display name. Some programs mistake the first of these for the entry's
    /// address.
    pub(super) fn addresses_in_name(&self) -> impl Iterator<Item = EmailAddress> {
        let words = self.unquoted.split(u8::is_ascii_whitespace).filter(|_| self.bracketed.is_some());
        words.filter_map(|word| EmailAddress::parse(str::from_utf8(word).ok()?).ok())
    }

    /// The entry's display name, or its comment if it has no name, cut to the length that the policy allows.
    pub(super) fn name(&self, hints: &Hints<'_>) -> Option<String> {
        let phrase = self.phrase.trim_ascii();
        let raw = if self.is_bracketed() && !phrase.is_empty() { phrase } else { self.comment.as_slice() };
        let decoded = on_one_line(&headers::text(raw.get(..MAX_NAME_BYTES).unwrap_or(raw), hints));
        non_empty(decoded.trim().chars().take(MAX_DISPLAY_NAME_CHARS).collect())
    }

    /// Reads the first entry and advances `list` past it. The bytes in `allowed_in_name` do not end a display name.
    fn read(list: &mut &[u8], allowed_in_name: &[u8]) -> Self {
        let (mut entry, mut is_in_brackets) = (Self::default(), false);
        while let Some(&byte) = list.first() {
            let is_closed = entry.bracketed.is_some() && !is_in_brackets;
            let length = match byte {
                b'"' | b'(' => enclosed_length(list),
                _ => Some(1),
            };
            // An unclosed quote or comment takes the rest of the list.
            let (token, after) = list.split_at(length.unwrap_or(list.len()));
            *list = after;
            match byte {
                _ if length.is_none() => entry.add_malformed(token),
                b'\r' | b'\n' => {}
                b'(' => entry.comment.extend(unescaped(token)),
                _ if entry.bracketed.is_none() && allowed_in_name.contains(&byte) => entry.add(token),
                b',' | b';' if !is_in_brackets => break,
                b':' if entry.bracketed.is_none() && !entry.has_at => entry = Self::default(),
                b'>' if is_in_brackets => is_in_brackets = false,
                b'<' if entry.bracketed.is_none() => (entry.bracketed, is_in_brackets) = (Some(Vec::new()), true),
                b' ' | b'\t' if is_closed => {}
                _ if is_closed => entry.add_malformed(token),
                _ => entry.add(token),
            }
        }
        entry.is_malformed |= is_in_brackets;
        entry
    }

    /// Adds a byte or a quoted string.
    fn add(&mut self, token: &[u8]) {
        self.has_at |= token == b"@";
        if let Some(bracketed) = &mut self.bracketed {
            return bracketed.extend_from_slice(token);
        }
        self.outside.extend_from_slice(token);
        if token.starts_with(b"\"") {
            self.phrase.extend(unescaped(token));
        } else {
            self.phrase.extend_from_slice(token);
            self.unquoted.extend_from_slice(token);
        }
    }

    fn add_malformed(&mut self, token: &[u8]) {
        self.has_at |= token.contains(&b'@');
        self.is_malformed = true;
        self.stray.extend_from_slice(token);
    }
}

/// The length of the quoted string or the comment at the beginning; `None` if it does not end.
fn enclosed_length(text: &[u8]) -> Option<usize> {
    let (is_comment, mut depth) = (text.starts_with(b"("), 1);
    let mut bytes = text.iter().enumerate().skip(1);
    while let Some((at, byte)) = bytes.next() {
        match byte {
            b'\\' => _ = bytes.next(),
            b'(' if is_comment => depth += 1,
            b')' if is_comment => depth -= 1,
            b'"' if !is_comment => depth -= 1,
            _ => {}
        }
        if depth == 0 {
            return Some(at + 1);
        }
    }
    None
}

/// The text of a quoted string or a comment.
fn unescaped(token: &[u8]) -> impl Iterator<Item = u8> {
    let mut bytes = token[1..token.len() - 1].iter().copied();
    iter::from_fn(move || bytes.next().and_then(|byte| if byte == b'\\' { bytes.next() } else { Some(byte) }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unambiguous_addresses_are_read() {
        for (list, expected) in [
            (" a@b.example\r\n", "=a@b.example"),
            (" Ada  L. <a@B.example>,\r\n c@b.example (Cy (2))\r\n", "Ada  L.=a@b.example|Cy (2)=c@b.example"),
            ("\"L., \\\"Ada\\\" <x@y.example>\" <a@b.example>", "L., \"Ada\" <x@y.example>=a@b.example"),
            ("=?utf-8?Q?K=C3?=\r\n =?utf-8?Q?=B6ln?= <a@b.example>", "Köln=a@b.example"),
            ("\"a, b\"@b.example, <\"c>d\"@b.example>", "=\"a, b\"@b.example|=\"c>d\"@b.example"),
            ("Team: a@b.example, c@b.example;, d@b.example", "=a@b.example|=c@b.example|=d@b.example"),
            ("undisclosed-recipients:;", ""),
            (" , (nobody) ,\r\n", ""),
            ("root (Cron Daemon)", "Cron Daemon=?"),
            ("L., Ada <a@b.example>", "=?|Ada=a@b.example"),
            ("<a@b.example><.c.example>", "=?"),
            ("<a@b.example> c@b.example", "=?"),
            ("a@b.example: c@b.example;", "=?"),
            ("=?utf-8?Q?a=40b.example?= (A)", "A=?"),
            ("\"A <a@b.example>", "=?"),
            ("A <a@b.example", "A=?"),
            ("a@b.example (", "=?"),
        ] {
            let read = entries(list.as_bytes()).map(|entry| {
                let address = entry.address().map_or("?".to_owned(), |address| address.as_str().to_owned());
                format!("{}={address}", entry.name(&Hints::default()).unwrap_or_default())
            });
            assert_eq!(read.collect::<Vec<_>>().join("|"), expected, "{list}");
        }
    }
}
