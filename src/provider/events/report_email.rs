//! Splits a bounce or a complaint into its human-readable text, its machine-readable parts (RFC 6522), and the
//! headers of the returned message.
//!
//! Anyone can send such an email, and it may be cut off. So it is not parsed as a whole: the returned message is read
//! only to the end of its headers, and nesting is followed only to a fixed depth.

use mail_parser::{Charset, ContentType, Encoding, HeaderForm, html_to_text};

/// The media type of a request whose body is such an email.
pub(crate) const EMAIL_TYPE: &str = "message/rfc822";

/// How many bytes of an email are read. Cutting off the rest does no harm, because the report comes before the returned
/// message.
pub(super) const MAX_EMAIL_BYTES: usize = 512 * 1024;

/// The maximum number of recipients that are read from a report.
pub(super) const MAX_RECIPIENTS: usize = 1000;

/// The limit on nested multiparts. Gmail nests its text three deep, and some gateways wrap the report once more.
const MAX_NESTING: usize = 4;
const MAX_PARTS: usize = 10;
const MAX_FIELDS: usize = 500;

/// The fields that occur once for each recipient in a delivery status notification.
const RECIPIENT_FIELDS: [&str; 5] = ["original-recipient", "final-recipient", "action", "status", "diagnostic-code"];

/// The headers that the returned message may begin with, if it is inline in the text.
const FIRST_HEADERS: [&str; 7] = [
    "received:",
    "return-path:",
    "dkim-signature:",
    "x-postrider-id:",
    "message-id:",
    "mime-version:",
    "content-type: message/",
];

/// Phrases in the line that introduces the returned message.
const RETURNED_MESSAGE_HEADINGS: [&str; 12] = [
    "copy of the",
    "copy of your",
    "original message",
    "original mail",
    "returned message",
    "returned mail",
    "unsent message",
    "forwarded message",
    "message header",
    "message text",
    "headers of",
    "header of",
];

#[derive(Default)]
pub(crate) struct ReportEmail {
    pub(crate) headers: Fields,
    /// The human-readable text, without the returned message.
    pub(super) text: String,
    /// The groups of fields of a delivery status notification (RFC 3464, section 2.1).
    pub(super) delivery_status: Vec<Fields>,
    /// The fields of a feedback report (RFC 5965, section 3).
    pub(crate) feedback: Fields,
    /// The headers of the email that the report is about.
    pub(crate) returned: Fields,
}

/// A group of unfolded header fields.
#[derive(Default)]
pub(crate) struct Fields(Vec<(String, String)>);

impl ReportEmail {
    pub(crate) fn parse(email: &[u8]) -> Self {
        let text = with_line_feeds(&email[..email.len().min(MAX_EMAIL_BYTES)]);
        let mut report = Self { headers: Fields::parse(&text), ..Self::default() };
        report.read_part(text.trim_start(), 0);
        report
    }

    fn read_part(&mut self, part: &str, depth: usize) -> Option<()> {
        let (header_section, body) =
            part.strip_prefix('\n').map(|body| ("", body)).or_else(|| part.split_once("\n\n"))?;
        let headers = Fields::parse(header_section);
        let header = HeaderForm::ContentType.parse(headers.get("content-type").unwrap_or("text/plain").as_bytes());
        let media_type = &header.value().as_content_type()?;
        let text = || decode(&headers, media_type, body);
        match (media_type.ctype(), media_type.subtype().unwrap_or_default()) {
            ("multipart", _) if depth < MAX_NESTING => self.read_multipart(part, body, media_type, depth),
            // The "global" types are those of RFC 6533, for addresses that are not ASCII.
            ("message", "delivery-status" | "global-delivery-status") => {
                self.delivery_status = Fields::groups(&text()?)
            }
            ("message", "feedback-report") => self.feedback = Fields::parse(&text()?),
            ("message", "rfc822" | "global" | "global-headers" | "partial") | (_, "rfc822-headers") => {
                self.read_returned(&text()?, depth);
            }
            // Some servers return the message as a part without a type.
            _ if depth > 0 && headers.get("received").is_some() => self.returned = headers,
            ("text", "html") if self.lacks_text() => self.read_text(&html_to_text(&text()?)),
            ("text", _) if self.lacks_text() => self.read_text(&text()?),
            _ => {}
        }
        Some(())
    }

    fn read_multipart(&mut self, whole: &str, body: &str, media_type: &ContentType<'_>, depth: usize) {
        let delimiter = media_type.attribute("boundary").map(|boundary| format!("\n--{boundary}"));
        match delimiter.filter(|delimiter| whole.contains(delimiter)) {
            Some(delimiter) => {
                let parts = whole.split(&delimiter).skip(1).take_while(|rest| !rest.starts_with("--"));
                for (_, part) in parts.take(MAX_PARTS).filter_map(|rest| rest.split_once('\n')) {
                    self.read_part(part, depth + 1);
                }
            }
            None if self.lacks_text() => self.read_text(body),
            None => {}
        }
    }

    /// Reads the headers of the returned message. If it is itself a report, which some gateways forward as an
    /// attachment, reads it as the report.
    fn read_returned(&mut self, message: &str, depth: usize) {
        let headers = Fields::parse(message);
        if self.delivery_status.is_empty() && depth < MAX_NESTING && headers.is_delivery_report() {
            self.text.clear();
            self.read_part(message.trim_start(), depth + 1);
        } else {
            self.returned = headers;
        }
    }

    /// Whether the human-readable text is still to come. Text after the returned message belongs to that message.
    fn lacks_text(&self) -> bool {
        self.text.trim().is_empty() && self.returned.0.is_empty()
    }

    /// Splits a text into the bounce's explanation and the returned message that follows it. The returned message may
    /// contain any words, so it must not be read as part of the explanation.
    fn read_text(&mut self, text: &str) {
        let length = text.split_inclusive('\n').take_while(|line| !begins_returned_message(line)).map(str::len).sum();
        let (explanation, returned_message) = text.split_at(length);
        self.text = explanation.to_owned();
        self.returned =
            Fields::from_lines(returned_message.lines().skip_while(|line| parse_field(line).is_none()), MAX_FIELDS);
    }
}

impl Fields {
    /// Reads the fields before the first empty line.
    fn parse(text: &str) -> Self {
        Self::from_lines(text.trim_start().lines().take_while(|line| !line.is_empty()), MAX_FIELDS)
    }

    /// Parses at most `limit` fields. A line that starts no field continues the previous one, even if it is not
    /// indented.
    fn from_lines<'a>(lines: impl Iterator<Item = &'a str>, limit: usize) -> Self {
        let mut fields: Vec<(String, String)> = Vec::new();
        // Mail servers put "From SENDER DATE" before an email that they pipe to a program.
        for line in lines.filter(|line| !line.starts_with("From ")) {
            match (parse_field(line), fields.len()) {
                (Some(_), count) if count == limit => break,
                (Some((name, value)), _) => fields.push((name.to_ascii_lowercase(), value.to_owned())),
                (None, 0) => {}
                (None, count) => fields[count - 1].1.extend([" ", line.trim()]),
            }
        }
        Self(fields)
    }

    /// Splits a delivery status notification into its groups of fields: one for the message, then one for each
    /// recipient. Some servers write no empty line between them.
    pub(super) fn groups(text: &str) -> Vec<Self> {
        let paragraphs =
            text.split("\n\n").map(|paragraph| Self::from_lines(paragraph.trim_start().lines(), usize::MAX));
        paragraphs.flat_map(Self::split_at_repetitions).take(1 + MAX_RECIPIENTS).collect()
    }

    fn split_at_repetitions(self) -> Vec<Self> {
        let mut groups = Vec::new();
        let mut group: Vec<(String, String)> = Vec::new();
        for (name, value) in self.0.into_iter().filter(|(name, _)| is_status_field(name)) {
            if RECIPIENT_FIELDS.contains(&name.as_str()) && group.iter().any(|(field_name, _)| *field_name == name) {
                // A repeated recipient field starts the next recipient's group. If it is Final-Recipient, an
                // Original-Recipient directly before it may belong to that next group too.
                let last_two = group.last_chunk().map(|[(before, _), (last, _)]| (before.as_str(), last.as_str()));
                let belongs_to_next = name == "final-recipient"
                    && last_two.is_some_and(|(before, last)| last == "original-recipient" && before != name);
                let next = group.split_off(group.len() - usize::from(belongs_to_next));
                groups.push(Self(std::mem::replace(&mut group, next)));
            }
            if group.iter().all(|(field_name, _)| *field_name != name) {
                group.push((name, value));
            }
        }
        if !group.is_empty() {
            groups.push(Self(group));
        }
        groups
    }

    /// Whether these are the headers of a delivery status notification.
    pub(super) fn is_delivery_report(&self) -> bool {
        let media_type = self.get("content-type").unwrap_or_default().to_ascii_lowercase();
        media_type.starts_with("multipart/report") && media_type.contains("delivery-status")
    }

    /// The values of the fields with this lowercase name.
    pub(crate) fn all(&self, name: &'static str) -> impl Iterator<Item = &str> {
        self.0.iter().filter(move |(field_name, _)| field_name == name).map(|(_, value)| value.trim())
    }

    pub(crate) fn get(&self, name: &'static str) -> Option<&str> {
        self.all(name).next()
    }

    /// A value without the type before it, such as "rfc822;" or "smtp;".
    pub(super) fn without_type(&self, name: &'static str) -> Option<&str> {
        let value = self.get(name)?;
        let typed = value.split_once(';').filter(|(r#type, _)| !r#type.trim().contains(' '));
        Some(typed.map_or(value, |(_, rest)| rest.trim()))
    }

    /// The first word of a value in lowercase, without the comment that may follow.
    pub(super) fn keyword(&self, name: &'static str) -> Option<String> {
        self.get(name)?.split([' ', '(']).next().map(str::to_ascii_lowercase)
    }
}

fn is_status_field(name: &str) -> bool {
    RECIPIENT_FIELDS.contains(&name) || matches!(name, "last-attempt-date" | "x-supplementary-info")
}

/// The name and the value, if the line begins a field.
fn parse_field(line: &str) -> Option<(&str, &str)> {
    let (name, value) = line.split_once(':')?;
    let name = name.trim_end();
    let is_name = name.starts_with(|c: char| c.is_ascii_alphabetic())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
    is_name.then_some((name, value))
}

fn begins_returned_message(line: &str) -> bool {
    let line = line.trim_end().to_ascii_lowercase();
    let is_heading = line.trim_start().starts_with(['-', '=', '|'])
        || line.ends_with(':')
        || ["follow", "below"].iter().any(|word| line.contains(word));
    // A line with "not" is no such heading: "The following addresses did not receive a copy of your message:"
    let names_returned_message =
        RETURNED_MESSAGE_HEADINGS.iter().any(|name| line.contains(name)) && !line.contains(" not ");
    (is_heading && names_returned_message) || FIRST_HEADERS.iter().any(|name| line.starts_with(name))
}

fn decode(headers: &Fields, media_type: &ContentType<'_>, body: &str) -> Option<String> {
    let encoding = match headers.keyword("content-transfer-encoding").as_deref() {
        Some("base64") => Encoding::Base64,
        Some("quoted-printable") => Encoding::QuotedPrintable,
        // `parse` has already read the whole email as UTF-8 and replaced invalid bytes, so the part's own charset
        // cannot be applied any more.
        _ if !body.is_ascii() => return Some(body.to_owned()),
        _ => Encoding::None,
    };
    let (bytes, is_malformed) = encoding.decode_checked(body.as_bytes());
    let charset = media_type.attribute("charset").and_then(|name| Charset::from_label(name.as_bytes()));
    (!is_malformed).then(|| with_line_feeds(charset.unwrap_or_default().decode(&bytes).as_bytes()))
}

fn with_line_feeds(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).replace("\r\n", "\n")
}
