//! Repairs an email that a client has submitted by SMTP, and reads its addresses, subject and parts for the policy (the
//! rules for what a client may send) and the outbox.
//!
//! The repairs change line ends, remove or rewrite headers and add some on top. The body stays unchanged, so that
//! signatures stay valid. The exceptions are parts that could not be sent otherwise (see `part_repair.rs`), and the
//! parts of a returned email that the policy refuses (see `returned.rs`).

use std::{
    borrow::Cow,
    collections::{HashMap, HashSet},
    panic::{AssertUnwindSafe, catch_unwind},
};

use bytes::Bytes;
use memchr::memmem;
use time::{OffsetDateTime, UtcOffset, format_description::well_known::Rfc2822};

use super::{
    MALFORMED,
    addresses::{ADDRESS_LIST_HEADERS, Entry, entries, repair_lists},
    charset::Hints,
    fields::{Field, HeaderSection, with_crlf},
    header_end::{self, read_header_section},
    headers,
    part_repair::repair_parts,
    passes,
    requirement::requirement,
    returned,
    structure::{Bodies, Part, Reader},
};
use crate::{
    message::{
        AddressError, Email, EmailAddress, MAX_FILENAME_BYTES, Mailbox, MessageId, Origin, Original, Priority, Repair,
        Repairs, Requirement, header_section, is_invalid_pdf, mime, on_one_line, quoted, removed_headers,
    },
    policy::{
        DraftPart, EmailRequest, MAX_OTHER_ADDRESSES, MAX_REPLY_TO, MAX_SUBJECT_CHARS, MimeDraft, MimeRequest,
        PartRole, Policy, Violation, Violations, essential_instruction, is_provider_instruction, non_empty,
        own_headers, request::is_idempotency_key, tracking,
    },
};

/// The maximum number of bytes of a subject that are decoded: enough for the longest allowed subject in encoded words.
pub(super) const MAX_SUBJECT_BYTES: usize = 20 * 1024;

/// The maximum size of the value of an `X-Postrider-` header, in bytes.
const MAX_POSTRIDER_HEADER_BYTES: usize = 8 * 1024;

/// The headers besides From that name a sender.
const SENDER_HEADERS: [&str; 3] = ["Sender", "Resent-From", "Resent-Sender"];

/// The headers besides From that RFC 5322 allows only once (section 3.6).
const SINGLE_HEADERS: [&str; 9] =
    ["Date", "Sender", "Reply-To", "To", "Cc", "Message-ID", "In-Reply-To", "References", "Subject"];

/// The header that records a repair in the original, for the history. It is written near the top.
pub(super) const REPAIR_HEADER: &str = "X-Repaired-By-Postrider";

/// The repairs that are recorded in `REPAIR_HEADER`.
const RECORDED_REPAIRS: [Repair; 8] = [
    Repair::RepeatedHeader,
    Repair::BrokenHeader,
    Repair::HeaderLeftOut,
    Repair::FromRewritten,
    Repair::AddressHeader,
    Repair::Structure,
    Repair::EncodedPart,
    Repair::ReturnedPart,
];

/// Repairs a MIME email, and reads it for the policy. `id` and `now` are written into its headers.
///
/// The bodies are decoded in two cases only. One is an email with an idempotency key, because its fingerprint (the hash
/// that shows whether a later request is the same) covers the decoded bodies. The other is an email that exceeds the
/// policy's size limit while encoded, because its decoded size then decides.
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
        .unwrap_or_else(|_| Err(Violation::new("email", format!("cannot be read: {MALFORMED}"))))
        .map_err(|Violation { field, description }| Violations::one(field, description))
}

/// Reads the repairs that were made at intake from the `REPAIR_HEADER` lines, for the message's history. Those lines
/// are near the top, so only the first 512 bytes are searched.
pub fn repairs_at_intake(original: &Original) -> Repairs {
    let top = &original.mime[..original.mime.len().min(512)];
    let mut repairs = Repairs::new();
    for at in memmem::find_iter(top, REPAIR_HEADER.as_bytes()) {
        let header = &top[at..];
        repairs
            .extend(RECORDED_REPAIRS.into_iter().find(|repair| header.starts_with(repair_header(*repair).as_bytes())));
    }
    repairs
}

fn read(request: &MimeRequest, id: MessageId, now: OffsetDateTime, policy: &Policy) -> Result<MimeDraft, Violation> {
    let data = with_crlf(&request.data);
    // `data` is `Cow::Owned` only if line ends were repaired.
    let has_repaired_lines = matches!(data, Cow::Owned(_));
    let single_spaced = header_end::without_double_spacing(&data);
    let submitted = (has_repaired_lines && single_spaced.is_none()).then_some(request.data.as_slice());
    let data = single_spaced.map_or(data, Cow::Owned);
    let section = read_header_section(&data)?;
    let (repaired_data, section_repair) = header_end::repair(&section).unzip();
    let mut repairs = Repairs::from_iter(section_repair);
    let mut section = match &repaired_data {
        Some(email) => read_header_section(email)?,
        None => section,
    };
    let hints = Hints::of(repaired_data.as_deref().unwrap_or(&data));
    count_pass(&section).map_err(|cause| Violation::new("email", cause))?;
    repairs.extend(remove_equal_headers(&mut section));
    let repaired_headers = repair_lists(&section, &hints);
    if let Some(headers) = &repaired_headers {
        section.fields = read_header_section(headers)?.fields;
        repairs.insert(Repair::AddressHeader);
    }
    let mail_from = EmailAddress::parse(&request.mail_from);
    let (from, is_from_kept) = sender(&section, &mail_from, &hints)?;
    let mut email = Email::new(from, Vec::new());
    let mut options = read_postrider_headers(&section, &hints, &mut email);
    let (has_resend_key, essential_instructions) = read_instructions(&section, &hints, &mut options, &mut email);
    for field in &section.fields {
        options.tracking_opt_outs.extend(tracking::opt_out(field.name, || headers::text(field.value, &hints)));
    }
    // An empty line inside a header value moves the following headers into the body, so look for the header that marks
    // a sensitive email at the start of the body too.
    options.sensitive |=
        header_end::has_sensitive_mark(&section.rest[..section.rest.len().min(header_end::MAX_CUT_OFF_BYTES)]);
    let has_only_addresses = read_recipients(&section, &hints, &request.recipients, &mut email);
    email.reply_to = reply_to(&section, &hints).take(MAX_REPLY_TO).collect();
    email.subject = subject(&section, &hints).chars().take(MAX_SUBJECT_CHARS).collect();

    let mut mime = build_original(&section, &email.from, is_from_kept, id, now);
    if !is_from_kept && section.first("From").is_some() {
        repairs.insert(Repair::FromRewritten);
    }
    // What a provider supports is not known yet, so no part is encoded for that reason.
    if let Some((repaired, part_repairs)) = repair_parts(&mime, submitted, Requirement::Conversion) {
        mime = repaired;
        repairs.extend(part_repairs);
    }
    for repair in repairs {
        mime = with_repair_header(&mime, repair);
    }
    let (mut reader, parts) = read_parts(&mut mime, policy)?;
    // A binary part that could not be encoded, such as a signed one, is corrupted by the repair of line ends.
    if has_repaired_lines {
        parts.iter().try_for_each(Part::check_binary)?;
    }
    let needs_bodies = !options.idempotency_key.is_empty() || mime.len() > policy.max_message_bytes();
    let parts = reader.drafts(parts, if needs_bodies { Bodies::Decoded } else { Bodies::Encoded })?;
    email.has_invalid_pdf = parts.iter().any(is_invalid_pdf_part);

    let header_bytes = header_section::find(&mime).len();
    let requirement = if has_only_addresses { requirement(&mime, header_bytes) } else { Requirement::Conversion };
    let (mail_from, other_addresses) = (mail_from.ok(), other_addresses(&section, &email));
    let filenames = parts.iter().filter_map(|part| part.filenames.first());
    let filenames = filenames.map(|name| name[..name.floor_char_boundary(MAX_FILENAME_BYTES)].to_owned()).collect();
    email.origin = Origin::Mime(Box::new(Original { mime, requirement, mail_from, other_addresses, filenames }));
    let has_id_and_date = has_value(&section, "Message-ID") && has_value(&section, "Date");
    let senders = other_senders(&section);
    Ok(MimeDraft { email, request: options, senders, parts, has_id_and_date, has_resend_key, essential_instructions })
}

/// Removes the equal copies of a header that is allowed only once, since receivers refuse an email with them.
fn remove_equal_headers(section: &mut HeaderSection<'_>) -> Option<Repair> {
    let count = section.fields.len();
    let repeated = Vec::from_iter(SINGLE_HEADERS.into_iter().filter(|name| section.all(name).nth(1).is_some()));
    let mut seen = HashSet::new();
    section.fields.retain(|field| {
        let name = repeated.iter().copied().find(|name| field.is(name));
        name.is_none_or(|name| seen.insert((name, meaning(name, field.value))))
    });
    (section.fields.len() < count).then_some(Repair::RepeatedHeader)
}

/// What a header says, however it is written: its addresses, or else its words.
fn meaning(name: &str, value: &[u8]) -> Vec<Vec<u8>> {
    let addresses = || entries(value).map(|entry| Some(entry.address()?.key().into_bytes())).collect();
    let words = || value.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty()).map(<[u8]>::to_vec).collect();
    ADDRESS_LIST_HEADERS.contains(&name).then(addresses).flatten().unwrap_or_else(words)
}

fn count_pass(section: &HeaderSection<'_>) -> Result<Option<u8>, String> {
    let text = |name: &str| str::from_utf8(section.first(name)?.trim_ascii()).ok();
    let has_our_id = text(own_headers::ID).is_some_and(|id| id.parse::<MessageId>().is_ok());
    passes::count(text(passes::HEADER), has_our_id)
}

fn is_invalid_pdf_part(part: &DraftPart) -> bool {
    if part.role != PartRole::File || part.is_forwarded {
        return false;
    }
    is_invalid_pdf(part.filenames.first().map_or("", String::as_str), &part.content_type, &part.content)
}

/// Reads the parts of the original, and returns them with their reader, which keeps counting against the same limits
/// when it is used again. A report, such as a bounce, may enclose a returned email. If the policy refuses parts of the
/// returned email, they are first replaced by placeholders in `mime`.
fn read_parts(mime: &mut Bytes, policy: &Policy) -> Result<(Reader, Vec<Part>), Violation> {
    let mut reader = Reader::new();
    let mut parts = reader.read(mime)?;
    if let Some(allowed) = returned::without_refused_parts(mime, &parts, policy) {
        *mime = with_repair_header(&allowed, Repair::ReturnedPart);
        reader = Reader::new();
        parts = reader.read(mime)?;
    }
    Ok((reader, parts))
}

/// Inserts the header that records a repair after the first line of the original.
fn with_repair_header(mime: &[u8], repair: Repair) -> Bytes {
    let (first, rest) = mime.split_at(memchr::memchr(b'\n', mime).map_or(0, |end| end + 1));
    [first, repair_header(repair).as_bytes(), rest].concat().into()
}

fn repair_header(repair: Repair) -> String {
    format!("{REPAIR_HEADER}: {}\r\n", repair.as_str())
}

/// Returns the sender, and whether the From header can stay unchanged. If From has no valid address, the address of
/// `MAIL FROM` is used.
fn sender(
    section: &HeaderSection<'_>,
    mail_from: &Result<EmailAddress, AddressError>,
    hints: &Hints<'_>,
) -> Result<(Mailbox, bool), Violation> {
    let first_valid =
        section.all("From").flat_map(entries).find_map(|entry| entry.address().map(|address| (entry, address)));
    let Some((entry, address)) = first_valid else {
        let first_entry = section.all("From").flat_map(entries).next();
        let name = first_entry.and_then(|entry| entry.name(hints));
        let address = mail_from.clone().map_err(|error| no_sender(section, error))?;
        return Ok((Mailbox { name, address }, false));
    };
    if !section.all("From").all(|value| has_only_this_sender(value, &address)) {
        return Err(Violation::new("From", "names more than one sender"));
    }

    let entry = entry.with_whole_name(section.first("From").unwrap_or_default());
    let is_from_kept = section.all("From").count() == 1 && !entry.lacks_quotes();
    Ok((Mailbox { name: entry.name(hints), address }, is_from_kept))
}

/// Whether an address list names this address and no other sender. Entries before the address are allowed if they can
/// be the beginning of an unquoted display name, as in `Shop, Inc. <a@shop.example>`. An address in the name is no
/// sender, since the name gets quotes.
fn has_only_this_sender(list: &[u8], address: &EmailAddress) -> bool {
    let is_same = |other: EmailAddress| other.key() == address.key();
    let mut remaining = entries(list);
    let mut has_name = false;
    let entry = loop {
        match remaining.next() {
            Some(entry) if entry.has_at() || entry.is_bracketed() => break entry,
            Some(_) => has_name = true,
            None => return false,
        }
    };
    let is_alone = remaining.next().is_none() && (entry.is_bracketed() || !has_name);
    is_alone && entry.address().is_some_and(is_same)
}

/// The violation for an email without a valid sender. `mail_from_error` is why the address of `MAIL FROM` is invalid.
fn no_sender(section: &HeaderSection<'_>, mail_from_error: AddressError) -> Violation {
    const NEEDS_DOT: &str = "an address whose domain needs a dot, as in example.com";
    let header_error =
        section.all("From").flat_map(entries).filter(Entry::has_at).find_map(|entry| entry.parsed()?.err());
    let description = match (header_error, mail_from_error) {
        (Some(AddressError::SingleLabel), _) => format!("has {NEEDS_DOT}, and MAIL FROM has no valid address either"),
        (Some(error), _) => format!("has an address that {error}, and MAIL FROM has no valid address either"),
        (None, AddressError::SingleLabel) => {
            format!("is missing or has no valid address, and MAIL FROM has {NEEDS_DOT}")
        }
        (None, _) => "is missing or has no valid address, and MAIL FROM has none either".to_owned(),
    };
    Violation::new("From", description)
}

/// Returns a header name and a domain for each address in Sender, Resent-From and Resent-Sender. The domain is `None`
/// if the address is invalid.
fn other_senders(section: &HeaderSection<'_>) -> Vec<(&'static str, Option<String>)> {
    let mut senders = Vec::new();
    for name in SENDER_HEADERS {
        for entry in section.all(name).flat_map(entries) {
            match entry.address() {
                Some(address) => senders.push((name, Some(address.domain().to_owned()))),
                None if entry.has_at() => senders.push((name, None)),
                None => {}
            }
            for address in entry.addresses_in_name() {
                senders.push((name, Some(address.domain().to_owned())));
            }
        }
    }
    senders
}

/// Reads the `X-Postrider-` headers: tags, metadata and document type are set in `email`, and the other values are
/// returned as a request. An unknown header or an invalid value is added to the request's `unreadable` violations.
fn read_postrider_headers(section: &HeaderSection<'_>, hints: &Hints<'_>, email: &mut Email) -> EmailRequest {
    let (mut request, mut seen) = (EmailRequest::default(), HashMap::new());
    for field in section.fields.iter().filter(|field| is_postrider_header(field) && !field.is(own_headers::ID)) {
        let Some(name) = own_headers::ALL.into_iter().find(|name| field.is(name)) else {
            request.unreadable.add(field.name, "is not a header that Postrider knows");
            continue;
        };
        if field.value.len() > MAX_POSTRIDER_HEADER_BYTES {
            request.unreadable.add(name, format!("has more than {MAX_POSTRIDER_HEADER_BYTES} bytes"));
            continue;
        }
        let value = headers::text(field.value, hints);
        if name != own_headers::TAGS && seen.insert(name, value.clone()).is_some_and(|before| before != value) {
            request.unreadable.add(name, "is given twice, with different values");
        }
        match name {
            own_headers::IDEMPOTENCY_KEY => request.idempotency_key = value,
            own_headers::CORRELATION_ID => request.correlation_id = value,
            own_headers::DOCUMENT_TYPE => email.document_type = non_empty(value),
            own_headers::TAGS => email.tags.extend(value.split(',').filter_map(|tag| non_empty(tag.trim().to_owned()))),
            own_headers::METADATA => match serde_json::from_str(&value) {
                Ok(metadata) => email.metadata = metadata,
                Err(_) => request.unreadable.add(name, "must be a JSON object whose values are strings"),
            },
            own_headers::SENSITIVE => match value.to_ascii_lowercase().parse() {
                Ok(sensitive) => request.sensitive = sensitive,
                Err(_) => request.unreadable.add(name, "must be true or false"),
            },
            _ => match Priority::parse(&value.to_ascii_uppercase()) {
                Some(priority) => request.priority = Some(priority),
                None => request.unreadable.add(name, "must be HIGH, NORMAL or BULK"),
            },
        }
    }
    request
}

/// Reads the instructions to providers, which are removed and named in the history. Returns whether Resend's header has
/// become the idempotency key, and the instructions that the email cannot do without.
fn read_instructions(
    section: &HeaderSection<'_>,
    hints: &Hints<'_>,
    request: &mut EmailRequest,
    email: &mut Email,
) -> (bool, Vec<Violation>) {
    let (mut removed, mut essential, mut has_resend_key) = (Vec::new(), Vec::new(), false);
    for field in section.fields.iter().filter(|field| is_provider_instruction(field.name)) {
        let value = headers::text(field.value, hints);
        if field.is(own_headers::RESEND_KEY) && request.idempotency_key.is_empty() && is_idempotency_key(&value) {
            request.idempotency_key = value;
            has_resend_key = true;
        } else if let Some(description) = essential_instruction(field.name, &value) {
            essential.push(Violation::new(field.name, description));
        } else {
            removed.push(field.name);
        }
    }
    email.repairs.extend(removed_headers(removed.into_iter()));
    (has_resend_key, essential)
}

fn is_postrider_header(field: &Field<'_>) -> bool {
    field.name.get(..own_headers::PREFIX.len()).is_some_and(|start| start.eq_ignore_ascii_case(own_headers::PREFIX))
}

/// Puts each envelope recipient into `to`, `cc` or `bcc` of the email. Returns whether every entry of the To and Cc
/// headers is a valid address.
fn read_recipients(
    section: &HeaderSection<'_>,
    hints: &Hints<'_>,
    envelope: &[EmailAddress],
    email: &mut Email,
) -> bool {
    // In reverse, so that the first spelling of an address is kept.
    let mut unassigned: HashMap<String, &EmailAddress> =
        envelope.iter().rev().map(|address| (address.key(), address)).collect();
    let (is_single, mut has_only_addresses) = (unassigned.len() == 1, true);
    for (name, list) in [("To", &mut email.to), ("Cc", &mut email.cc)] {
        for entry in section.all(name).flat_map(entries) {
            let named = entry.address();
            has_only_addresses &= named.is_some();
            if let Some(address) = named.and_then(|named| unassigned.remove(&named.key())) {
                list.push(Mailbox { name: entry.name(hints), address: address.clone() });
            }
        }
    }
    let not_in_headers = envelope.iter().filter(|address| unassigned.remove(&address.key()).is_some());
    // Recipients that no header names are Bcc, unless the email has only one recipient.
    let list = if is_single { &mut email.to } else { &mut email.bcc };
    list.extend(not_in_headers.map(|address| Mailbox { name: None, address: address.clone() }));
    has_only_addresses
}

/// The distinct mailboxes of Reply-To.
pub(super) fn reply_to(section: &HeaderSection<'_>, hints: &Hints<'_>) -> impl Iterator<Item = Mailbox> {
    let mut seen = HashSet::new();
    section.all("Reply-To").flat_map(entries).filter_map(move |entry| {
        let address = entry.address().filter(|address| seen.insert(address.key()))?;
        Some(Mailbox { name: entry.name(hints), address })
    })
}

pub(super) fn subject(section: &HeaderSection<'_>, hints: &Hints<'_>) -> String {
    let value = section.first("Subject").unwrap_or_default();
    on_one_line(&headers::text(value.get(..MAX_SUBJECT_BYTES).unwrap_or(value), hints))
}

/// Returns the addresses in the headers that are not the sender, a recipient or a Reply-To mailbox. It stops after one
/// address more than the policy allows, so that the policy can refuse the email.
fn other_addresses(section: &HeaderSection<'_>, email: &Email) -> Vec<EmailAddress> {
    let mailboxes = email.recipients().map(|(_, mailbox)| mailbox).chain(&email.reply_to).chain([&email.from]);
    let mut seen: HashSet<String> = mailboxes.map(|mailbox| mailbox.address.key()).collect();
    let named = section.fields.iter().filter(|field| may_list_other_addresses(field)).flat_map(|field| {
        entries(field.value).filter_map(|entry| entry.address()).chain(words_that_are_addresses(field.value))
    });
    named.filter(|address| seen.insert(address.key())).take(MAX_OTHER_ADDRESSES + 1).collect()
}

/// Whether a header stays in the original and has a name that suggests addresses, as `X-Original-To` does. From is read
/// separately.
fn may_list_other_addresses(field: &Field<'_>) -> bool {
    let name = field.name.to_ascii_lowercase();
    let has_address_suffix = matches!(name.rsplit('-').next(), Some("to" | "cc" | "sender" | "from"));
    has_address_suffix && !matches!(name.as_str(), "from" | "in-reply-to") && !is_removed_header(field)
}

/// Finds addresses word by word, which also works in a malformed list and in display names.
fn words_that_are_addresses(value: &[u8]) -> impl Iterator<Item = EmailAddress> {
    let words = value.split(|byte| byte.is_ascii_whitespace() || b"<>,;:\"()".contains(byte));
    words.filter(|word| word.contains(&b'@')).filter_map(|word| EmailAddress::parse(str::from_utf8(word).ok()?).ok())
}

/// Whether the email has this header with a value.
fn has_value(section: &HeaderSection<'_>, name: &str) -> bool {
    section.all(name).any(|value| !value.trim_ascii().is_empty())
}

/// Whether a header is removed from the original: it would reveal Bcc recipients, set the return path, or is an
/// instruction to Postrider or to a provider.
fn is_removed_header(field: &Field<'_>) -> bool {
    ["Bcc", "Resent-Bcc", "Return-Path", passes::HEADER].iter().any(|name| field.is(name))
        || is_postrider_header(field)
        || is_provider_instruction(field.name)
}

/// Builds the original that is stored: adds the ID and any missing Date, Message-ID or From, and drops the removed
/// headers.
fn build_original(
    section: &HeaderSection<'_>,
    from: &Mailbox,
    is_from_kept: bool,
    id: MessageId,
    now: OffsetDateTime,
) -> Bytes {
    let mut added = format!("{}: {id}\r\n", own_headers::ID);
    if let Ok(Some(count)) = count_pass(section) {
        added += &format!("{}: {count}\r\n", passes::HEADER);
    }
    if !has_value(section, "Date") {
        let date = now.to_offset(UtcOffset::UTC).format(&Rfc2822).expect("the present time has a year of four digits");
        added += &format!("Date: {date}\r\n");
    }
    if !has_value(section, "Message-ID") {
        added += &format!("Message-ID: <{id}@{}>\r\n", from.address.domain());
    }
    if !is_from_kept {
        added += &format!("From: {}\r\n", format_mailbox(from));
    }

    let header_bytes: usize = section.fields.iter().map(|field| field.bytes.len()).sum();
    let mut mime = Vec::with_capacity(added.len() + header_bytes + section.rest.len() + 4);
    mime.extend_from_slice(added.as_bytes());
    for field in &section.fields {
        let is_empty_date_or_id = (field.is("Date") || field.is("Message-ID")) && field.value.trim_ascii().is_empty();
        let is_replaced = is_empty_date_or_id || (field.is("From") && !is_from_kept);
        if !is_replaced && !is_removed_header(field) {
            mime.extend_from_slice(field.bytes);
        }
    }
    end_line(&mut mime);
    mime.extend_from_slice(b"\r\n");
    mime.extend_from_slice(section.body());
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

#[cfg(test)]
mod fuzz;
#[cfg(test)]
mod mistakes;
#[cfg(test)]
pub(super) mod tests;
