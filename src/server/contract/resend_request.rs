//! Reads an email in the JSON of Resend's API as a `SendEmailRequest`. The policy validates the values later.
//!
//! Reading goes on after a fault, so that a refused email is recorded with its addresses, and the other emails of a
//! batch are not affected. Values stay raw JSON until their type is known, because serde's errors quote whole strings.

use std::collections::{BTreeMap, HashMap};

use postrider_email::{
    eml::{self, passes},
    policy::{
        EmailRequest, Violations, decode_base64, is_refused_header, own_headers, refusal_of_header,
        request::truncate_with_ellipsis,
    },
};
use postrider_proto::v1 as pb;
use postrider_provider::MESSAGE_ID_FIELD;
use serde_json::value::RawValue;
use time::Duration;

use super::{
    json_request::{missing_zone, timestamp},
    json_text,
};

/// How much of the name of a field or a header an error quotes.
const QUOTED_NAME_BYTES: usize = 64;

/// A longer display name is not decoded. The policy refuses it.
const MAX_ENCODED_NAME_BYTES: usize = 4 * 1024;

/// Resend derives a missing media type from the file name. The policy detects it from the content, which does not tell
/// these types apart.
const TEXT_TYPES: [(&str, &str); 4] =
    [("csv", "text/csv"), ("ics", "text/calendar"), ("txt", "text/plain"), ("vcf", "text/vcard")];

/// The fields of an object, sorted by name. So a retry is the same request even if an SDK changes their order.
type Fields<'a> = BTreeMap<String, &'a RawValue>;

/// Estimates the number of JSON values, without the lists of bytes in attachments. Those take less memory decoded than
/// as text.
pub(crate) fn count_values(json: &[u8]) -> usize {
    let mut bytes = 0;
    for name in [r#""content""#, r#""data""#] {
        for at in memchr::memmem::find_iter(json, name) {
            let Some(value) = json[at + name.len()..].trim_ascii_start().strip_prefix(b":") else { continue };
            let Some(list) = value.trim_ascii_start().strip_prefix(b"[") else { continue };
            let numbers =
                list.iter().take_while(|byte| matches!(byte, b'0'..=b'9' | b',' | b' ' | b'\t' | b'\r' | b'\n'));
            bytes += numbers.filter(|byte| **byte == b',').count();
        }
    }
    json_text::count_values(json).saturating_sub(bytes)
}

/// Splits a JSON list into its entries. Returns `None` for any other value.
pub(crate) fn entries(value: &RawValue) -> Option<Vec<&RawValue>> {
    parse(value, '[')
}

/// Returns the request as far as it can be read, and what it has no fields for.
pub(crate) fn read(email: &RawValue) -> (pb::SendEmailRequest, Reader) {
    let mut reader = Reader::default();
    (reader.request(email), reader)
}

/// Reads values, and collects their faults and the options that Postrider's API lacks. A faulty value is read as empty.
#[derive(Default)]
pub(crate) struct Reader {
    violations: Violations,
    delay: Option<Duration>,
    derives_text: bool,
    is_sensitive: bool,
}

impl Reader {
    /// Adds what it has collected to the request that it has read.
    pub(crate) fn complete(self, request: &mut EmailRequest) {
        request.unreadable.append(self.violations.into_root_cause());
        request.send_after = self.delay;
        request.derives_text = self.derives_text;
    }

    fn request(&mut self, value: &RawValue) -> pb::SendEmailRequest {
        let mut email = pb::Email::default();
        let mut send_at = None;
        let fields: Fields<'_> = self.expect("request", parse(value, '{'), "an object");
        // An empty text tells Resend not to derive one.
        self.derives_text = fields.get("text").is_none_or(|text| text.get() == "null");
        for (name, value) in fields.into_iter().filter(|(_, value)| is_set(value)) {
            let field = name.as_str();
            match field {
                "from" => email.from = Some(self.mailbox(field, value)),
                "to" => email.to = self.mailboxes(field, value),
                "cc" => email.cc = self.mailboxes(field, value),
                "bcc" => email.bcc = self.mailboxes(field, value),
                "reply_to" | "replyTo" => email.reply_to = self.reply_to(field, value),
                "subject" => email.subject = self.string(field, value),
                "text" => email.text = self.string(field, value),
                "html" => email.html = self.string(field, value),
                "headers" => self.headers(value, &mut email),
                "attachments" => email.attachments = self.list(field, value, Self::attachment),
                "tags" => email.metadata = self.tags(value),
                "scheduled_at" | "scheduledAt" => send_at = self.time(field, value),
                "template" => self.violations.add(field, "is not supported; send html or text"),
                "topic_id" => self.violations.add(field, "is not supported; Postrider has no contacts or topics"),
                _ => self.unknown_field("request", name),
            }
        }
        self.count_pass(&mut email);
        pb::SendEmailRequest { email: Some(email), send_at, sensitive: self.is_sensitive, ..Default::default() }
    }

    /// A provider of the kind `resend` may lead back to Postrider. Its requests have our ID as a tag.
    fn count_pass(&mut self, email: &mut pb::Email) {
        let earlier = email.headers.extract_if(.., |header| header.name.eq_ignore_ascii_case(passes::HEADER)).last();
        match passes::count(
            earlier.map(|header| header.value).as_deref(),
            email.metadata.contains_key(MESSAGE_ID_FIELD),
        ) {
            Ok(None) => {}
            Ok(Some(count)) => email.headers.push(pb::Header { name: passes::HEADER.into(), value: count.to_string() }),
            Err(cause) => self.violations.add("request", cause),
        }
    }

    fn mailboxes(&mut self, field: &str, value: &RawValue) -> Vec<pb::Mailbox> {
        if value.get().starts_with('[') {
            return self.list(field, value, Self::mailbox);
        }
        vec![self.mailbox(field, value)]
    }

    /// Reads `address` or `Name <address>`.
    fn mailbox(&mut self, field: &str, value: &RawValue) -> pb::Mailbox {
        let text = self.string(field, value);
        let Some((name, address)) = text.trim_end().strip_suffix('>').and_then(|text| text.rsplit_once('<')) else {
            return pb::Mailbox { address: text, name: String::new() };
        };
        let name = display_name(name.trim()).unwrap_or_else(|| {
            self.violations.add(field, "has several mailboxes in one string; use a list");
            String::new()
        });
        pb::Mailbox { address: address.to_owned(), name }
    }

    /// A header Reply-To counts unless the request has that field, which is read later. It is not left to the policy,
    /// because stored fingerprints have it in the field.
    fn headers(&mut self, value: &RawValue, email: &mut pb::Email) {
        for (name, value) in self.object("headers", value) {
            let field = format!("headers[{name:?}]");
            if name.eq_ignore_ascii_case("reply-to") {
                email.reply_to = self.reply_to(&field, value);
            } else if name.eq_ignore_ascii_case(own_headers::SENSITIVE) {
                let mark = self.scalar(&field, value).trim().to_ascii_lowercase();
                self.expect::<bool>(&field, mark.parse().ok(), "true or false");
                self.is_sensitive |= own_headers::is_sensitive_mark(mark.as_bytes());
            } else if name.to_ascii_lowercase().starts_with("x-postrider-") {
                // The fields that take their place are not in Resend's API.
                self.violations.add("headers", format!("has {}, which this API does not support", quoted(name)));
            } else if is_refused_header(&name) {
                let refusal = refusal_of_header(&name);
                self.violations.add("headers", format!("has {}, {refusal}", quoted(name)));
            } else {
                email.headers.push(pb::Header { name, value: self.scalar(&field, value) });
            }
        }
    }

    /// Unlike a list of recipients, it may have several mailboxes in one string, as a header does.
    fn reply_to(&mut self, field: &str, value: &RawValue) -> Vec<pb::Mailbox> {
        if value.get().starts_with('[') {
            return self.list(field, value, Self::reply_to_string).concat();
        }
        self.reply_to_string(field, value)
    }

    fn reply_to_string(&mut self, field: &str, value: &RawValue) -> Vec<pb::Mailbox> {
        let listed = serde_json::from_str::<String>(value.get()).ok().and_then(|text| eml::read_mailboxes(&text));
        let Some(listed) = listed.filter(|listed| listed.len() > 1) else { return vec![self.mailbox(field, value)] };
        let mailboxes = listed.into_iter().map(|mailbox| pb::Mailbox {
            address: mailbox.address.as_str().to_owned(),
            name: mailbox.name.unwrap_or_default(),
        });
        mailboxes.collect()
    }

    fn attachment(&mut self, path: &str, value: &RawValue) -> pb::Attachment {
        let mut file = pb::Attachment::default();
        let mut fields: Fields<'_> = self.expect(path, parse(value, '{'), "an object");
        // JavaScript writes `{}` for a Promise or a Blob. That is lost data, and not an empty file.
        fields.retain(|name, value| is_set(value) || (name == "content" && value.get() == "{}"));
        for (name, value) in fields {
            let field = |name: &str| format!("{path}.{name}");
            match name.as_str() {
                // The SDK for Node.js allows `false` for a file without a name.
                "filename" if value.get() == "false" => {}
                "filename" => file.filename = self.string(&field(&name), value),
                "content_type" | "contentType" => file.content_type = self.string(&field(&name), value),
                "content_id" | "contentId" | "inline_content_id" | "inlineContentId" => {
                    file.content_id = self.string(&field(&name), value);
                }
                "content" => {
                    file.content = self.expect(&field(&name), content(value), "base64 or a list of bytes").into();
                }
                "path" => self.violations.add(field(&name), "is not supported; send the file as content"),
                _ => self.unknown_field(path, name),
            }
        }
        if file.content_type.is_empty()
            && let Some((_, extension)) = file.filename.rsplit_once('.')
            && let Some((_, media_type)) = TEXT_TYPES.iter().find(|(known, _)| extension.eq_ignore_ascii_case(known))
        {
            file.content_type = (*media_type).to_owned();
        }
        file
    }

    /// Resend's tags are pairs of a name and a value, as Postrider's metadata is.
    fn tags(&mut self, value: &RawValue) -> HashMap<String, String> {
        let mut metadata = HashMap::new();
        let is_single = value.get().starts_with('{');
        let tags = if is_single { vec![self.tag("tags", value)] } else { self.list("tags", value, Self::tag) };
        for (index, (name, value)) in tags.into_iter().enumerate() {
            if metadata.insert(name, value).is_some() {
                self.violations.add(format!("tags[{index}].name"), "is also the name of another tag");
            }
        }
        metadata
    }

    fn tag(&mut self, path: &str, value: &RawValue) -> (String, String) {
        let (mut tag_name, mut tag_value) = (String::new(), String::new());
        for (name, value) in self.object(path, value) {
            match name.as_str() {
                "name" => tag_name = self.string(&format!("{path}.name"), value),
                "value" => tag_value = self.scalar(&format!("{path}.value"), value),
                _ => self.unknown_field(path, name),
            }
        }
        (tag_name, tag_value)
    }

    fn time(&mut self, field: &str, value: &RawValue) -> Option<prost_types::Timestamp> {
        let text: String = parse(value, '"').unwrap_or_default();
        let time = timestamp(field, &text).ok();
        self.delay = delay(&text);
        if time.is_none() && self.delay.is_none() {
            let other_fault = "is not a time like 2026-12-24T18:00:00Z, or a delay like \"in 5 min\"";
            self.violations.add(field, missing_zone(&text).unwrap_or(other_fault));
        }
        time
    }

    fn object<'a>(&mut self, field: &str, value: &'a RawValue) -> Fields<'a> {
        let mut fields: Fields<'a> = self.expect(field, parse(value, '{'), "an object");
        fields.retain(|_, value| is_set(value));
        fields
    }

    fn list<T>(&mut self, field: &str, value: &RawValue, read: fn(&mut Self, &str, &RawValue) -> T) -> Vec<T> {
        let entries = self.expect(field, entries(value), "a list").into_iter().enumerate();
        entries.map(|(index, entry)| read(self, &format!("{field}[{index}]"), entry)).collect()
    }

    fn string(&mut self, field: &str, value: &RawValue) -> String {
        self.expect(field, parse(value, '"'), "a string")
    }

    /// Reads a string, or a number or a Boolean as it is written.
    fn scalar(&mut self, field: &str, value: &RawValue) -> String {
        if value.get().starts_with(['"', '[', '{']) { self.string(field, value) } else { value.get().to_owned() }
    }

    fn expect<T: Default>(&mut self, field: &str, value: Option<T>, expected: &str) -> T {
        if value.is_none() {
            self.violations.add(field, format!("is not {expected}"));
        }
        value.unwrap_or_default()
    }

    fn unknown_field(&mut self, object: &str, name: String) {
        self.violations.add(object, format!("has the unknown field {}", quoted(name)));
    }
}

/// SDKs send null or an empty value for a field that is not set.
fn is_set(value: &RawValue) -> bool {
    !matches!(value.get(), "null" | "\"\"" | "[]" | "{}")
}

/// Reads "in N units". Other times in words depend on a time zone or a language.
fn delay(text: &str) -> Option<Duration> {
    let (word, rest) = text.trim().split_at_checked("in ".len())?;
    let (count, unit) = rest.split_at(rest.find(|c: char| !c.is_ascii_digit())?);
    let unit = match unit.trim().to_ascii_lowercase().as_str() {
        "s" | "sec" | "secs" | "second" | "seconds" => Duration::SECOND,
        "m" | "min" | "mins" | "minute" | "minutes" => Duration::MINUTE,
        "h" | "hr" | "hrs" | "hour" | "hours" => Duration::HOUR,
        "d" | "day" | "days" => Duration::DAY,
        "week" | "weeks" => Duration::WEEK,
        _ => return None,
    };
    unit.checked_mul(count.parse().ok()?).filter(|_| word.eq_ignore_ascii_case("in "))
}

/// Parses a value if its first character shows that it has the expected type.
fn parse<'a, T: serde::Deserialize<'a>>(value: &'a RawValue, first: char) -> Option<T> {
    if !value.get().starts_with(first) {
        return None;
    }
    serde_json::from_str(value.get()).ok()
}

/// Reads base64, a list of bytes, or the JSON form of a `Buffer` in Node.js: `{"type": "Buffer", "data": [1, 2]}`.
/// Laravel sends a calendar as plain text.
fn content(value: &RawValue) -> Option<Vec<u8>> {
    if value.get().starts_with("\"BEGIN:") {
        return parse::<String>(value, '"').map(String::into_bytes);
    }
    if value.get().starts_with('"') {
        // Only a string with escapes needs a copy.
        if value.get().contains('\\') {
            return decode_base64(&parse::<String>(value, '"')?);
        }
        return decode_base64(value.get().trim_matches('"'));
    }
    let buffer = parse::<Fields<'_>>(value, '{');
    let list = buffer.and_then(|fields| fields.get("data").copied()).unwrap_or(value);
    if list.get().contains('"') { None } else { parse(list, '[') }
}

/// Reads a name that is quoted, encoded (RFC 2047) or plain. Returns `None` if it has another mailbox in it.
fn display_name(text: &str) -> Option<String> {
    if let Some(name) = unquoted(text) {
        return Some(name);
    }
    if text.contains('@') && text.contains([',', ';', '<']) {
        return None;
    }
    let is_encoded = text.starts_with("=?") && text.len() <= MAX_ENCODED_NAME_BYTES;
    Some(if is_encoded { eml::decode_words(text) } else { text.to_owned() })
}

/// The content of a quoted string (RFC 5322, section 3.2.4). Returns `None` if the text is not exactly one.
fn unquoted(text: &str) -> Option<String> {
    let mut chars = text.strip_circumfix('"', '"')?.chars();
    let mut content = String::new();
    while let Some(next) = chars.next() {
        match next {
            '"' => return None,
            '\\' => content.push(chars.next()?),
            _ => content.push(next),
        }
    }
    Some(content)
}

fn quoted(name: String) -> String {
    format!("{:?}", truncate_with_ellipsis(name, QUOTED_NAME_BYTES))
}
