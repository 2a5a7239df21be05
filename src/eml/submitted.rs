//! Repairs an email that a client has submitted by SMTP, and reads what the policy and the outbox need of it.
//!
//! The repairs change line ends, remove headers and add some on top. No other byte changes, so signatures stay valid.

use std::{
    borrow::Cow,
    collections::{HashMap, HashSet},
    panic::{AssertUnwindSafe, catch_unwind},
};

use bytes::Bytes;
use time::{OffsetDateTime, UtcOffset, format_description::well_known::Rfc2822};

use super::{
    addresses::{Entry, entries},
    fields::{self, Field, Head, OtherLine, with_crlf},
    headers::Decoder,
    on_one_line,
    structure::{Bodies, Part, Reader},
};
use crate::{
    message::{
        Email, EmailAddress, Mailbox, MessageId, Origin, Original, Priority, Requirement, mime, parser::Unreadable,
        quoted,
    },
    policy::{
        EmailRequest, MAX_OTHER_ADDRESSES, MAX_REPLY_TO, MAX_SUBJECT, MimeDraft, MimeRequest, Violation, Violations,
        filled, is_provider_instruction, own_headers,
    },
};

/// The longest line without its CRLF (RFC 5322, section 2.1.1).
const MAX_LINE: usize = 998;

/// The most bytes of a subject that are decoded: enough for the longest one in encoded words.
pub(super) const MAX_SUBJECT_BYTES: usize = 20 * 1024;

/// The most bytes of one of Postrider's own headers.
const MAX_OWN_BYTES: usize = 8 * 1024;

/// The headers besides From that say who sends.
const SENDERS: [&str; 3] = ["Sender", "Resent-From", "Resent-Sender"];

/// Repairs a submitted email, and reads it for the policy. `id` and `now` are written into its headers. The bodies are
/// decoded only for an idempotency key, or if the email has more than `max_bytes` and their size matters.
///
/// Fails if it has no single sender, or if its parts are unclear. A panic of a decoder is such a failure too.
pub fn read_submitted(
    request: &MimeRequest,
    id: MessageId,
    now: OffsetDateTime,
    max_bytes: usize,
) -> Result<MimeDraft, Violations> {
    catch_unwind(AssertUnwindSafe(|| read(request, id, now, max_bytes)))
        .unwrap_or_else(|_| Err(violation("email", &format!("cannot be read: {}", Unreadable::Malformed))))
        .map_err(|Violation { field, description }| Violations::one(field, description))
}

fn read(request: &MimeRequest, id: MessageId, now: OffsetDateTime, max_bytes: usize) -> Result<MimeDraft, Violation> {
    let data = with_crlf(&request.data);
    let head = read_head(&data)?;
    let decoder = Decoder::new(&data);
    let mail_from = EmailAddress::parse(&request.mail_from).ok();
    let (from, is_from_kept) = sender(&head, mail_from.as_ref(), &decoder)?;
    let mut email = Email::new(from, Vec::new());
    let own = read_own_headers(&head, &decoder, &mut email);
    let has_only_addresses = read_recipients(&head, &request.recipients, &decoder, &mut email);
    email.reply_to = reply_to(&head, &decoder);
    email.subject = subject(&head, &decoder).chars().take(MAX_SUBJECT).collect();

    let (mime, head_bytes) = repaired(&head, &email.from, is_from_kept, id, now);
    let mut reader = Reader::new(&decoder);
    let parts = reader.read(&mime)?;
    if matches!(data, Cow::Owned(_)) {
        parts.iter().try_for_each(Part::check_binary)?;
    }
    let needs_bodies = !own.idempotency_key.is_empty() || mime.len() > max_bytes;
    let parts = reader.drafts(parts, if needs_bodies { Bodies::Decoded } else { Bodies::Encoded })?;

    let requirement = if has_only_addresses { requirement(&mime, head_bytes) } else { Requirement::Conversion };
    let other_addresses = other_addresses(&head, &email);
    email.origin = Origin::Submitted(Box::new(Original { mime, requirement, mail_from, other_addresses }));
    let has_id_and_date = is_written(&head, "Message-ID") && is_written(&head, "Date");
    Ok(MimeDraft { email, request: own, senders: further_senders(&head), parts, has_id_and_date })
}

/// The headers of an email. One that was saved as a file may begin with a byte-order mark, or with the separator line
/// of a mailbox (RFC 4155). These are dropped, since all headers would be sent as text otherwise.
fn read_head(data: &[u8]) -> Result<Head<'_>, Violation> {
    let read = |text| Head::read(text, OtherLine::BeginsBody).ok_or_else(|| violation("email", fields::TOO_MANY));
    let data = data.strip_prefix("\u{feff}".as_bytes()).unwrap_or(data);
    let mut head = read(data)?;
    if head.fields.is_empty()
        && data.starts_with(b"From ")
        && let Some(end) = memchr::memchr(b'\n', data)
    {
        head = Some(read(&data[end + 1..])?).filter(|after| after.first("From").is_some()).unwrap_or(head);
    }
    let has_ended_early = head.fields.is_empty() || !head.rest.starts_with(b"\r\n");
    let mut paragraph = head.body().split(|byte| *byte == b'\n').take_while(|line| *line != b"\r");
    let is_bcc = |line: &[u8]| line.get(..4).is_some_and(|start| start.eq_ignore_ascii_case(b"Bcc:"));
    if has_ended_early && paragraph.any(is_bcc) {
        return Err(violation("Bcc", "follows a line that is not a header, so recipients would see it as text"));
    }
    Ok(head)
}

/// The sender, and whether the header From names it. Otherwise it has the address of `MAIL FROM`.
fn sender(
    head: &Head<'_>,
    mail_from: Option<&EmailAddress>,
    decoder: &Decoder<'_>,
) -> Result<(Mailbox, bool), Violation> {
    let all = || head.all("From").flat_map(entries);
    let Some((entry, address)) = all().find_map(|entry| entry.address().map(|address| (entry, address))) else {
        let missing = || violation("From", "is missing or has no valid address, and MAIL FROM has none either");
        let name = all().next().and_then(|entry| entry.name(decoder));
        return Ok((Mailbox { name, address: mail_from.cloned().ok_or_else(missing)? }, false));
    };
    let is_alone = head.all("From").count() == 1
        && all().filter(Entry::has_at).count() == 1
        && entry.addresses_in_name().all(|other| key(&other) == key(&address));
    match is_alone {
        true => {
            let whole = head.first("From").map(Entry::single).filter(|it| it.address().as_ref() == Some(&address));
            Ok((Mailbox { name: whole.unwrap_or(entry).name(decoder), address }, true))
        }
        false => Err(violation("From", "names more than one sender")),
    }
}

/// The domains that the other headers of senders name; `None` for an entry without a valid address.
fn further_senders(head: &Head<'_>) -> Vec<(&'static str, Option<String>)> {
    let of_header = |name: &'static str| {
        let addresses = head.all(name).flat_map(entries).flat_map(|entry| {
            let in_name = entry.addresses_in_name().map(Some);
            let own = Some(entry.address()).filter(|address| address.is_some() || entry.has_at());
            own.into_iter().chain(in_name).collect::<Vec<_>>()
        });
        addresses.map(move |address| (name, address.map(|address| address.domain().to_owned())))
    };
    SENDERS.into_iter().flat_map(of_header).collect()
}

/// Reads the `X-Postrider-` headers: tags and document type into the email, the others into a request.
fn read_own_headers(head: &Head<'_>, decoder: &Decoder<'_>, email: &mut Email) -> EmailRequest {
    let (mut request, mut seen) = (EmailRequest::default(), HashMap::new());
    for field in head.fields.iter().filter(|field| is_own(field) && !field.is(own_headers::ID)) {
        let Some(name) = own_headers::ALL.into_iter().find(|name| field.is(name)) else {
            request.unreadable.add(field.name, "is not a header that Postrider knows");
            continue;
        };
        if field.value.len() > MAX_OWN_BYTES {
            request.unreadable.add(name, format!("has more than {MAX_OWN_BYTES} bytes"));
            continue;
        }
        let value = decoder.text(field.value);
        if name != own_headers::TAGS && seen.insert(name, value.clone()).is_some_and(|before| before != value) {
            request.unreadable.add(name, "is given twice, with different values");
        }
        match name {
            own_headers::IDEMPOTENCY_KEY => request.idempotency_key = value,
            own_headers::CORRELATION_ID => request.correlation_id = value,
            own_headers::DOCUMENT_TYPE => email.document_type = filled(value),
            own_headers::TAGS => email.tags.extend(value.split(',').filter_map(|tag| filled(tag.trim().to_owned()))),
            own_headers::SENSITIVE => match value.to_ascii_lowercase().parse() {
                Ok(sensitive) => request.sensitive = sensitive,
                Err(_) => request.unreadable.add(name, "must be true or false"),
            },
            _ => match Priority::parse(&value.to_ascii_uppercase()) {
                Some(priority) => request.priority = priority,
                None => request.unreadable.add(name, "must be HIGH, NORMAL or BULK"),
            },
        }
    }
    request
}

fn is_own(field: &Field<'_>) -> bool {
    field.name.get(..own_headers::PREFIX.len()).is_some_and(|start| start.eq_ignore_ascii_case(own_headers::PREFIX))
}

/// Puts each recipient of the envelope into one list of the email. Returns whether To and Cc have only addresses.
fn read_recipients(head: &Head<'_>, envelope: &[EmailAddress], decoder: &Decoder<'_>, email: &mut Email) -> bool {
    // In reverse, so that the first spelling of an address is kept.
    let mut left: HashMap<String, &EmailAddress> = envelope.iter().rev().map(|it| (key(it), it)).collect();
    let (is_single, mut has_only_addresses) = (left.len() == 1, true);
    for (name, list) in [("To", &mut email.to), ("Cc", &mut email.cc)] {
        for entry in head.all(name).flat_map(entries) {
            let named = entry.address();
            has_only_addresses &= named.is_some();
            if let Some(address) = named.and_then(|named| left.remove(&key(&named))) {
                list.push(Mailbox { name: entry.name(decoder), address: address.clone() });
            }
        }
    }
    let unnamed = envelope.iter().filter(|address| left.remove(&key(address)).is_some());
    let list = if is_single { &mut email.to } else { &mut email.bcc };
    list.extend(unnamed.map(|address| Mailbox { name: None, address: address.clone() }));
    has_only_addresses
}

/// The mailboxes of Reply-To, up to one more than the policy allows.
fn reply_to(head: &Head<'_>, decoder: &Decoder<'_>) -> Vec<Mailbox> {
    let mut seen = HashSet::new();
    let mailboxes = head.all("Reply-To").flat_map(entries).filter_map(|entry| {
        let address = entry.address().filter(|address| seen.insert(key(address)))?;
        Some(Mailbox { name: entry.name(decoder), address })
    });
    mailboxes.take(MAX_REPLY_TO + 1).collect()
}

pub(super) fn subject(head: &Head<'_>, decoder: &Decoder<'_>) -> String {
    let value = head.first("Subject").unwrap_or_default();
    on_one_line(&decoder.text(value.get(..MAX_SUBJECT_BYTES).unwrap_or(value)))
}

/// The addresses that only the headers of the original name, up to one more than the policy allows.
fn other_addresses(head: &Head<'_>, email: &Email) -> Vec<EmailAddress> {
    let has_addresses = |field: &&Field<'_>| {
        let name = field.name.to_ascii_lowercase();
        let has_ending = matches!(name.rsplit('-').next(), Some("to" | "cc" | "sender" | "from"));
        has_ending && !matches!(name.as_str(), "from" | "in-reply-to") && !is_removed(field)
    };
    let mailboxes = email.recipients().map(|(_, mailbox)| mailbox).chain(&email.reply_to).chain([&email.from]);
    let mut seen: HashSet<String> = mailboxes.map(|mailbox| key(&mailbox.address)).collect();
    let named = head.fields.iter().filter(has_addresses).flat_map(|field| {
        entries(field.value).filter_map(|entry| entry.address()).chain(words_that_are_addresses(field.value))
    });
    named.filter(|address| seen.insert(key(address))).take(MAX_OTHER_ADDRESSES + 1).collect()
}

/// Finds the addresses of a malformed list too, and those in display names.
fn words_that_are_addresses(value: &[u8]) -> impl Iterator<Item = EmailAddress> {
    let words = value.split(|byte| byte.is_ascii_whitespace() || b"<>,;:\"()".contains(byte));
    words.filter(|word| word.contains(&b'@')).filter_map(|word| EmailAddress::parse(str::from_utf8(word).ok()?).ok())
}

/// Whether the email has this header with a value.
fn is_written(head: &Head<'_>, name: &str) -> bool {
    head.all(name).any(|value| !value.trim_ascii().is_empty())
}

/// Whether a header would show hidden recipients, add recipients, or change the provider's account.
fn is_removed(field: &Field<'_>) -> bool {
    ["Bcc", "Resent-Bcc", "Return-Path"].iter().any(|name| field.is(name))
        || is_own(field)
        || is_provider_instruction(field.name)
}

/// The original, and the length of its headers.
fn repaired(head: &Head<'_>, from: &Mailbox, is_from_kept: bool, id: MessageId, now: OffsetDateTime) -> (Bytes, usize) {
    let mut added = format!("{}: {id}\r\n", own_headers::ID);
    if !is_written(head, "Date") {
        let date = now.to_offset(UtcOffset::UTC).format(&Rfc2822).expect("the present time has a year of four digits");
        added += &format!("Date: {date}\r\n");
    }
    if !is_written(head, "Message-ID") {
        added += &format!("Message-ID: <{id}@{}>\r\n", from.address.domain());
    }
    if !is_from_kept {
        added += &format!("From: {}\r\n", written(from));
    }
    let is_replaced = |field: &Field<'_>| {
        (field.is("From") && !is_from_kept)
            || ((field.is("Date") || field.is("Message-ID")) && field.value.trim_ascii().is_empty())
    };
    let kept = head.fields.iter().filter(|field| !is_removed(field) && !is_replaced(field));
    let header_bytes: usize = head.fields.iter().map(|field| field.bytes.len()).sum();
    let mut mime = Vec::with_capacity(added.len() + header_bytes + head.rest.len() + 4);
    mime.extend_from_slice(added.as_bytes());
    kept.for_each(|field| mime.extend_from_slice(field.bytes));
    end_line(&mut mime);
    let head_bytes = mime.len();
    mime.extend_from_slice(b"\r\n");
    mime.extend_from_slice(head.body());
    end_line(&mut mime);
    (mime.into(), head_bytes)
}

fn end_line(text: &mut Vec<u8>) {
    if !text.ends_with(b"\r\n") {
        text.extend_from_slice(b"\r\n");
    }
}

/// A mailbox as the value of a header.
pub(super) fn written(mailbox: &Mailbox) -> String {
    let address = mailbox.address.as_str();
    match mailbox.name.as_deref() {
        None => address.to_owned(),
        Some(name) if name.is_ascii() => format!("{} <{address}>", quoted(name)),
        Some(name) => format!("{} <{address}>", mime::in_ascii(name)),
    }
}

fn requirement(mime: &[u8], head_bytes: usize) -> Requirement {
    let (head, body) = mime.split_at(head_bytes);
    if has_long_line(mime) || memchr::memchr(0, mime).is_some() || str::from_utf8(head).is_err() {
        Requirement::Conversion
    } else if !head.is_ascii() {
        Requirement::Utf8Headers
    } else if !body.is_ascii() {
        Requirement::EightBitBody
    } else {
        Requirement::SevenBit
    }
}

/// Goes from the beginning of a line to the last line end within the limit, so most bytes are not read.
fn has_long_line(mut text: &[u8]) -> bool {
    while let Some(longest) = text.get(..MAX_LINE + 2) {
        let Some(end) = memchr::memrchr(b'\n', longest) else { return true };
        text = &text[end + 1..];
    }
    false
}

/// What equal addresses have in common. RFC 5321 makes local parts case-sensitive, but real mailboxes are not.
fn key(address: &EmailAddress) -> String {
    address.key()
}

fn violation(field: &str, description: &str) -> Violation {
    Violation { field: field.to_owned(), description: description.to_owned() }
}

#[cfg(test)]
pub(super) mod tests;
