//! Repairs an email that a client has submitted by SMTP, and reads what the policy and the outbox need of it.
//!
//! The repairs change line ends, remove headers and add some on top. A body changes only in a report that returns
//! a refused part, so signatures stay valid.

use std::{
    borrow::Cow,
    collections::{HashMap, HashSet},
    panic::{AssertUnwindSafe, catch_unwind},
};

use bytes::Bytes;
use memchr::memmem;
use time::{OffsetDateTime, UtcOffset, format_description::well_known::Rfc2822};

use super::{
    addresses::{Entry, entries},
    fields::{Field, HeaderSection, with_crlf},
    head_end::{self, read_head},
    headers::Decoder,
    on_one_line, returned,
    structure::{Bodies, Part, Reader},
};
use crate::{
    message::{
        AddressError, Email, EmailAddress, Mailbox, MessageId, Origin, Original, Priority, Repair, Repairs,
        Requirement, header_section, mime, parser::Unreadable, quoted,
    },
    policy::{
        EmailRequest, MAX_OTHER_ADDRESSES, MAX_REPLY_TO, MAX_SUBJECT, MimeDraft, MimeRequest, Policy, Violation,
        Violations, is_provider_instruction, non_empty, own_headers,
    },
};

/// The longest line without its CRLF (RFC 5322, section 2.1.1).
pub(super) const MAX_LINE: usize = 998;

/// The maximum number of bytes of a subject that are decoded: enough for the longest allowed subject in encoded words.
pub(super) const MAX_SUBJECT_BYTES: usize = 20 * 1024;

/// The maximum size of the value of an `X-Postrider-` header, in bytes.
const MAX_OWN_BYTES: usize = 8 * 1024;

/// The headers besides From that name a sender.
const SENDERS: [&str; 3] = ["Sender", "Resent-From", "Resent-Sender"];

/// The header that records a repair in the original, for the history. It is written near the top.
pub(super) const REPAIRED: &str = "X-Repaired-By-Postrider";

/// The repairs that are recorded in that header.
const NOTED_REPAIRS: [Repair; 4] =
    [Repair::BrokenHeader, Repair::HeaderLeftOut, Repair::FromRewritten, Repair::ReturnedPart];

/// Repairs a MIME email, and reads it for the policy. `id` and `now` are written into its headers. The bodies are
/// decoded only for an idempotency key, or if the email is larger than the policy allows and their size matters.
///
/// Fails if the email does not have exactly one sender, or if its MIME structure is ambiguous. A panic of a decoder is
/// returned as a violation too.
pub fn read_mime(
    request: &MimeRequest,
    id: MessageId,
    now: OffsetDateTime,
    policy: &Policy,
) -> Result<MimeDraft, Violations> {
    catch_unwind(AssertUnwindSafe(|| read(request, id, now, policy)))
        .unwrap_or_else(|_| Err(violation("email", &format!("cannot be read: {}", Unreadable::Malformed))))
        .map_err(|Violation { field, description }| Violations::one(field, description))
}

/// The repairs that were made when the email was accepted, and that its history names.
pub fn repairs_at_intake(original: &Original) -> Repairs {
    let top = &original.mime[..original.mime.len().min(512)];
    let notes = memmem::find_iter(top, REPAIRED.as_bytes()).map(|at| &top[at..]);
    let named = |note: &[u8]| NOTED_REPAIRS.into_iter().find(|repair| note.starts_with(note_of(*repair).as_bytes()));
    notes.filter_map(named).collect()
}

fn read(request: &MimeRequest, id: MessageId, now: OffsetDateTime, policy: &Policy) -> Result<MimeDraft, Violation> {
    let data = with_crlf(&request.data);
    let head = read_head(&data)?;
    let (with_whole_head, head_repair) = head_end::repair(&head).unzip();
    let head = with_whole_head.as_deref().map_or(Ok(head), read_head)?;
    let decoder = Decoder::new(&data);
    let mail_from = EmailAddress::parse(&request.mail_from);
    let (from, is_from_kept) = sender(&head, &mail_from, &decoder)?;
    let mut email = Email::new(from, Vec::new());
    let mut own = read_own_headers(&head, &decoder, &mut email);
    own.sensitive |= head_end::has_sensitive_mark(&head.rest[..head.rest.len().min(head_end::MAX_CUT_OFF_BYTES)]);
    let has_only_addresses = read_recipients(&head, &request.recipients, &decoder, &mut email);
    email.reply_to = reply_to(&head, &decoder).take(MAX_REPLY_TO).collect();
    email.subject = subject(&head, &decoder).chars().take(MAX_SUBJECT).collect();

    let mut mime = repaired(&head, &email.from, is_from_kept, id, now);
    let from_repair = (!is_from_kept && head.first("From").is_some()).then_some(Repair::FromRewritten);
    for repair in head_repair.into_iter().chain(from_repair) {
        mime = noted(&mime, repair);
    }
    let (mut reader, parts) = read_parts(&mut mime, &decoder, policy)?;
    if matches!(data, Cow::Owned(_)) {
        parts.iter().try_for_each(Part::check_binary)?;
    }
    let needs_bodies = !own.idempotency_key.is_empty() || mime.len() > policy.max_message_bytes();
    let parts = reader.drafts(parts, if needs_bodies { Bodies::Decoded } else { Bodies::Encoded })?;

    let head_bytes = header_section::of(&mime).len();
    let requirement = if has_only_addresses { requirement(&mime, head_bytes) } else { Requirement::Conversion };
    let (mail_from, other_addresses) = (mail_from.ok(), other_addresses(&head, &email));
    email.origin = Origin::Mime(Box::new(Original { mime, requirement, mail_from, other_addresses }));
    let has_id_and_date = is_written(&head, "Message-ID") && is_written(&head, "Date");
    Ok(MimeDraft { email, request: own, senders: further_senders(&head), parts, has_id_and_date })
}

/// Reads the parts of the original, and returns them with the reader that has counted them. Parts that the policy
/// refuses are first removed from the returned email of a report.
fn read_parts<'a>(
    mime: &mut Bytes,
    decoder: &'a Decoder<'a>,
    policy: &Policy,
) -> Result<(Reader<'a>, Vec<Part>), Violation> {
    let mut reader = Reader::new(decoder);
    let mut parts = reader.read(mime)?;
    if let Some(allowed) = returned::without_refused_parts(mime, &parts, decoder, policy) {
        *mime = noted(&allowed, Repair::ReturnedPart);
        reader = Reader::new(decoder);
        parts = reader.read(mime)?;
    }
    Ok((reader, parts))
}

/// Inserts the header that records a repair after the first line of the original.
fn noted(mime: &[u8], repair: Repair) -> Bytes {
    let (first, rest) = mime.split_at(memchr::memchr(b'\n', mime).map_or(0, |end| end + 1));
    [first, note_of(repair).as_bytes(), rest].concat().into()
}

fn note_of(repair: Repair) -> String {
    format!("{REPAIRED}: {}\r\n", repair.as_str())
}

/// The sender, and whether the From header stays unchanged. If From has no valid address, that of `MAIL FROM` is used.
fn sender(
    head: &HeaderSection<'_>,
    mail_from: &Result<EmailAddress, AddressError>,
    decoder: &Decoder<'_>,
) -> Result<(Mailbox, bool), Violation> {
    let all = || head.all("From").flat_map(entries);
    let Some((entry, address)) = all().find_map(|entry| entry.address().map(|address| (entry, address))) else {
        let name = all().next().and_then(|entry| entry.name(decoder));
        let address = mail_from.clone().map_err(|error| no_sender(head, error))?;
        return Ok((Mailbox { name, address }, false));
    };
    if !head.all("From").all(|value| names_only(value, &address)) {
        return Err(violation("From", "names more than one sender"));
    }
    let whole = head.first("From").map(Entry::single).filter(|it| it.address().as_ref() == Some(&address));
    let entry = whole.unwrap_or(entry);
    Ok((Mailbox { name: entry.name(decoder), address }, head.all("From").count() == 1 && !entry.lacks_quotes()))
}

/// Whether an address list names this address and no other sender. Entries before it are allowed if they can be the
/// beginning of a display name that lacks its quotation marks.
fn names_only(list: &[u8], address: &EmailAddress) -> bool {
    let is_same = |other: EmailAddress| other.key() == address.key();
    let (mut all, mut has_name) = (entries(list), false);
    let Some(entry) = all.find(|entry| {
        let is_name = !entry.has_at() && !entry.is_bracketed();
        has_name |= is_name;
        !is_name
    }) else {
        return false;
    };
    let is_alone = all.next().is_none() && (entry.is_bracketed() || !has_name);
    is_alone && entry.address().is_some_and(is_same) && entry.addresses_in_name().all(is_same)
}

/// The violation for an email without a valid sender. `of_mail_from` is why the address of `MAIL FROM` is invalid.
fn no_sender(head: &HeaderSection<'_>, of_mail_from: AddressError) -> Violation {
    const NEEDS_DOT: &str = "an address whose domain needs a dot, as in example.com";
    let of_header = head.all("From").flat_map(entries).filter(Entry::has_at).find_map(|entry| entry.parsed()?.err());
    let description = match (of_header, of_mail_from) {
        (Some(AddressError::SingleLabel), _) => format!("has {NEEDS_DOT}, and MAIL FROM has no valid address either"),
        (Some(error), _) => format!("has an address that {error}, and MAIL FROM has no valid address either"),
        (None, AddressError::SingleLabel) => {
            format!("is missing or has no valid address, and MAIL FROM has {NEEDS_DOT}")
        }
        (None, _) => "is missing or has no valid address, and MAIL FROM has none either".to_owned(),
    };
    violation("From", &description)
}

/// The domains in Sender, Resent-From and Resent-Sender, each with its header; `None` for an invalid address.
fn further_senders(head: &HeaderSection<'_>) -> Vec<(&'static str, Option<String>)> {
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
fn read_own_headers(head: &HeaderSection<'_>, decoder: &Decoder<'_>, email: &mut Email) -> EmailRequest {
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
            own_headers::DOCUMENT_TYPE => email.document_type = non_empty(value),
            own_headers::TAGS => email.tags.extend(value.split(',').filter_map(|tag| non_empty(tag.trim().to_owned()))),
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

/// Puts each envelope recipient into `to`, `cc` or `bcc` of the email. Returns whether every entry of the To and Cc
/// headers is a valid address.
fn read_recipients(
    head: &HeaderSection<'_>,
    envelope: &[EmailAddress],
    decoder: &Decoder<'_>,
    email: &mut Email,
) -> bool {
    // In reverse, so that the first spelling of an address is kept.
    let mut left: HashMap<String, &EmailAddress> = envelope.iter().rev().map(|it| (it.key(), it)).collect();
    let (is_single, mut has_only_addresses) = (left.len() == 1, true);
    for (name, list) in [("To", &mut email.to), ("Cc", &mut email.cc)] {
        for entry in head.all(name).flat_map(entries) {
            let named = entry.address();
            has_only_addresses &= named.is_some();
            if let Some(address) = named.and_then(|named| left.remove(&named.key())) {
                list.push(Mailbox { name: entry.name(decoder), address: address.clone() });
            }
        }
    }
    let unnamed = envelope.iter().filter(|address| left.remove(&address.key()).is_some());
    let list = if is_single { &mut email.to } else { &mut email.bcc };
    list.extend(unnamed.map(|address| Mailbox { name: None, address: address.clone() }));
    has_only_addresses
}

/// The distinct mailboxes of Reply-To.
pub(super) fn reply_to(head: &HeaderSection<'_>, decoder: &Decoder<'_>) -> impl Iterator<Item = Mailbox> {
    let mut seen = HashSet::new();
    head.all("Reply-To").flat_map(entries).filter_map(move |entry| {
        let address = entry.address().filter(|address| seen.insert(address.key()))?;
        Some(Mailbox { name: entry.name(decoder), address })
    })
}

pub(super) fn subject(head: &HeaderSection<'_>, decoder: &Decoder<'_>) -> String {
    let value = head.first("Subject").unwrap_or_default();
    on_one_line(&decoder.text(value.get(..MAX_SUBJECT_BYTES).unwrap_or(value)))
}

/// The addresses that occur only in the headers of the original. It stops at one more than the policy allows, so that
/// the policy can refuse the email.
fn other_addresses(head: &HeaderSection<'_>, email: &Email) -> Vec<EmailAddress> {
    let has_addresses = |field: &&Field<'_>| {
        let name = field.name.to_ascii_lowercase();
        let has_ending = matches!(name.rsplit('-').next(), Some("to" | "cc" | "sender" | "from"));
        has_ending && !matches!(name.as_str(), "from" | "in-reply-to") && !is_removed(field)
    };
    let mailboxes = email.recipients().map(|(_, mailbox)| mailbox).chain(&email.reply_to).chain([&email.from]);
    let mut seen: HashSet<String> = mailboxes.map(|mailbox| mailbox.address.key()).collect();
    let named = head.fields.iter().filter(has_addresses).flat_map(|field| {
        entries(field.value).filter_map(|entry| entry.address()).chain(words_that_are_addresses(field.value))
    });
    named.filter(|address| seen.insert(address.key())).take(MAX_OTHER_ADDRESSES + 1).collect()
}

/// Finds addresses word by word, which also works in a malformed list and in display names.
fn words_that_are_addresses(value: &[u8]) -> impl Iterator<Item = EmailAddress> {
    let words = value.split(|byte| byte.is_ascii_whitespace() || b"<>,;:\"()".contains(byte));
    words.filter(|word| word.contains(&b'@')).filter_map(|word| EmailAddress::parse(str::from_utf8(word).ok()?).ok())
}

/// Whether the email has this header with a value.
fn is_written(head: &HeaderSection<'_>, name: &str) -> bool {
    head.all(name).any(|value| !value.trim_ascii().is_empty())
}

/// Whether a header would show hidden recipients, add recipients, or change the provider's account.
fn is_removed(field: &Field<'_>) -> bool {
    ["Bcc", "Resent-Bcc", "Return-Path"].iter().any(|name| field.is(name))
        || is_own(field)
        || is_provider_instruction(field.name)
}

/// Builds the original that is stored: adds the ID and any missing Date, Message-ID or From, and drops the removed
/// headers.
fn repaired(head: &HeaderSection<'_>, from: &Mailbox, is_from_kept: bool, id: MessageId, now: OffsetDateTime) -> Bytes {
    let mut added = format!("{}: {id}\r\n", own_headers::ID);
    if !is_written(head, "Date") {
        let date = now.to_offset(UtcOffset::UTC).format(&Rfc2822).expect("the present time has a year of four digits");
        added += &format!("Date: {date}\r\n");
    }
    if !is_written(head, "Message-ID") {
        added += &format!("Message-ID: <{id}@{}>\r\n", from.address.domain());
    }
    if !is_from_kept {
        added += &format!("From: {}\r\n", format_mailbox(from));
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
    mime.extend_from_slice(b"\r\n");
    mime.extend_from_slice(head.body());
    end_line(&mut mime);
    mime.into()
}

fn end_line(text: &mut Vec<u8>) {
    if !text.ends_with(b"\r\n") {
        text.extend_from_slice(b"\r\n");
    }
}

/// A mailbox as the value of a header.
pub(super) fn format_mailbox(mailbox: &Mailbox) -> String {
    let address = mailbox.address.as_str();
    match mailbox.name.as_deref() {
        None => address.to_owned(),
        Some(name) if name.is_ascii() => format!("{} <{address}>", quoted(name)),
        Some(name) => format!("{} <{address}>", mime::in_ascii(name)),
    }
}

/// What a provider must support to carry this text, which begins with `head_bytes` of headers.
pub(super) fn requirement(mime: &[u8], head_bytes: usize) -> Requirement {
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

/// Whether a line exceeds the limit. It jumps to the last line end within the limit each time, so most bytes are not
/// read.
fn has_long_line(mut text: &[u8]) -> bool {
    while let Some(longest) = text.get(..MAX_LINE + 2) {
        let Some(end) = memchr::memrchr(b'\n', longest) else { return true };
        text = &text[end + 1..];
    }
    false
}

fn violation(field: &str, description: &str) -> Violation {
    Violation { field: field.to_owned(), description: description.to_owned() }
}

#[cfg(test)]
pub(super) mod tests;
