//! Repairs the headers of an original for a provider that takes MIME. Of the body, only the parts that the
//! provider cannot send are encoded again. Signed parts stay as they are, so S/MIME and PGP signatures stay valid.

use std::collections::HashSet;

use super::{
    addresses::{ADDRESS_LIST_HEADERS, entries},
    charset::Hints,
    fields::{Field, HeaderSection, NonHeaderLine},
    headers,
    part_repair::repair_parts,
    requirement::{MAX_LINE_BYTES, requirement},
    structure::Reader,
};
use crate::message::{Email, Mailbox, Original, Repair, Repairs, Requirement, mime, on_one_line};

/// The headers that allow no encoded words and cannot be dropped. Only a conversion can repair them.
const UNENCODABLE_HEADERS: [&str; 5] =
    ["Content-Type", "Content-Disposition", "Content-Transfer-Encoding", "Date", "Message-ID"];

/// Rewrites the headers of a MIME email's original so that a provider with the MIME support `supported` can send it.
/// Returns the rewritten original and the repairs made. `allows_duplicates` gets a header name in lowercase and says
/// whether the provider allows duplicates of it. Returns `None` if the email must be converted.
pub fn repair_headers(
    email: &Email,
    supported: Requirement,
    allows_duplicates: impl Fn(&str) -> bool,
) -> Option<(Original, Repairs)> {
    let original = email.original()?;
    // Requirements are ordered: a provider that supports one level also supports the lower levels.
    let is_supported = original.requirement <= supported;
    let encoded = if is_supported { None } else { repair_parts(&original.mime, None, supported) };
    let (mime, repairs) = encoded.unwrap_or_else(|| (original.mime.clone(), Repairs::new()));
    let section = HeaderSection::read(&mime, NonHeaderLine::BeginsBody)?;
    // `section.rest` is the body with the empty line before it. If the provider cannot send the body, repairing the
    // headers does not help.
    if !is_supported && requirement(section.rest, 0) > supported {
        return None;
    }
    let mut writer = HeaderWriter { email, hints: Hints::of(&original.mime), supported, headers: Vec::new(), repairs };
    writer.write_all(&section, allows_duplicates)?;
    let HeaderWriter { headers, repairs, .. } = writer;
    if repairs.is_empty() {
        return is_supported.then(|| (original.clone(), repairs));
    }
    let mime = [&headers, section.rest].concat();
    let requirement = requirement(&mime, headers.len());
    (requirement <= supported).then(|| (Original { mime: mime.into(), requirement, ..original.clone() }, repairs))
}

/// Returns all file names that the parts of the original declare. A part can declare several, and mail clients differ
/// in which one they use.
pub fn file_names(original: &Original) -> Vec<String> {
    let parts = Reader::new().read(&original.mime).unwrap_or_default();
    parts.into_iter().flat_map(|part| part.headers.filenames).collect()
}

/// Writes the repaired header section, and collects the repairs.
struct HeaderWriter<'a> {
    email: &'a Email,
    hints: Hints<'a>,
    supported: Requirement,
    headers: Vec<u8>,
    repairs: Repairs,
}

impl HeaderWriter<'_> {
    fn write_all(&mut self, section: &HeaderSection<'_>, allows_duplicates: impl Fn(&str) -> bool) -> Option<()> {
        let mut lists_to_rewrite = Vec::new();
        for name in ADDRESS_LIST_HEADERS {
            let has_refused_duplicate = section.all(name).count() > 1 && !allows_duplicates(&name.to_ascii_lowercase());
            if has_refused_duplicate || !self.supports_list(section, name) {
                lists_to_rewrite.push(name);
            }
        }
        let mut seen = HashSet::new();
        for field in &section.fields {
            let name = field.name.to_ascii_lowercase();
            let is_first = seen.insert(name.clone());
            match lists_to_rewrite.iter().find(|list| field.is(list)) {
                Some(list) if is_first => self.write_list(section, list)?,
                None if is_first || allows_duplicates(&name) => self.write(field)?,
                _ => _ = self.repairs.insert(Repair::RepeatedHeader),
            }
        }
        Some(())
    }

    fn supports(&self, header: &[u8]) -> bool {
        requirement(header, header.len()) <= self.supported
    }

    /// Whether the provider can send the address headers of this name without any repair other than folding.
    fn supports_list(&self, section: &HeaderSection<'_>, name: &str) -> bool {
        let names_recipients = matches!(name, "To" | "Cc");
        section.fields.iter().filter(|field| field.is(name)).all(|field| {
            let has_only_addresses = !names_recipients || entries(field.value).all(|entry| entry.address().is_some());
            has_only_addresses && self.supports(&folded(field.bytes))
        })
    }

    fn write(&mut self, field: &Field<'_>) -> Option<()> {
        if self.supports(field.bytes) {
            self.headers.extend_from_slice(field.bytes);
            return Some(());
        }
        let folded = folded(field.bytes);
        if self.supports(&folded) {
            self.headers.extend(folded);
            self.repairs.insert(Repair::FoldedHeader);
            return Some(());
        }
        if UNENCODABLE_HEADERS.iter().any(|name| field.is(name)) {
            return None;
        }
        let encoded = mime::custom_header(field.name, &on_one_line(&headers::text(field.value, &self.hints)));
        self.repairs.insert(if encoded.is_ok() { Repair::EncodedHeader } else { Repair::HeaderLeftOut });
        self.headers.extend(encoded.unwrap_or_default().bytes());
        Some(())
    }

    /// Merges all headers of this name into one, with only the addresses that the provider supports.
    fn write_list(&mut self, section: &HeaderSection<'_>, name: &str) -> Option<()> {
        let header_mailboxes = section.all(name).flat_map(entries);
        let header_mailboxes = header_mailboxes
            .filter_map(|entry| Some(Mailbox { address: entry.address()?, name: entry.name(&self.hints) }));
        // An entry that is not an address, such as `root`, was dropped above. It probably meant a recipient of the
        // envelope, so the envelope recipients in `email.to` are added to the To header.
        let envelope_mailboxes = self.email.to.iter().filter(|_| name == "To").cloned();
        let mut seen = HashSet::new();
        let mut mailboxes: Vec<Mailbox> = header_mailboxes
            .chain(envelope_mailboxes)
            .filter(|mailbox| mailbox.address.is_ascii() || self.supported == Requirement::Utf8Headers)
            .filter(|mailbox| seen.insert(mailbox.address.key()))
            .collect();
        if name == "From" {
            mailboxes = vec![self.email.from.clone()];
        }
        if name == "To" && mailboxes.is_empty() {
            self.headers.extend_from_slice(mime::UNDISCLOSED.as_bytes());
        }
        self.headers.extend(mime::address_header(name, &mailboxes).ok()?.bytes());
        self.repairs.insert(Repair::AddressHeader);
        Some(())
    }
}

fn is_blank(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t')
}

/// Folds a header: inserts a line end before a blank wherever a line would be too long (RFC 5322, section 2.2.3).
fn folded(header: &[u8]) -> Vec<u8> {
    let mut folded = Vec::with_capacity(header.len());
    for mut line in header.split_inclusive(|byte| *byte == b'\n') {
        while line.len() > MAX_LINE_BYTES + "\r\n".len()
            && let Some(end) = (1..=MAX_LINE_BYTES).rfind(|at| is_blank(line[*at]) && !is_blank(line[at - 1]))
        {
            folded.extend([&line[..end], b"\r\n"].concat());
            line = &line[end..];
        }
        folded.extend_from_slice(line);
    }
    folded
}

#[cfg(test)]
mod tests {
    use postrider_config as config;

    use super::*;
    use crate::eml::mime_email::tests::{checked, request};

    const FIRST_HEADERS: &str =
        "Date: Mon, 5 Jan 2026 10:00:00 +0100\r\nMessage-ID: <1@shop>\r\nFrom: a@shop.example\r\n";

    /// Repairs an email for a provider that accepts only ASCII and no duplicate headers. Returns the headers that
    /// follow `FIRST_HEADERS`, and the repairs.
    fn repaired(headers: &[u8], body: &str) -> Option<(String, Vec<Repair>)> {
        let data = [FIRST_HEADERS.as_bytes(), headers, b"\r\n\r\n", body.as_bytes()].concat();
        let draft = checked(&config::Policy::default(), &request(&["ada@example.com"], data)).expect("it is accepted");
        let (original, repairs) = repair_headers(&draft.email, Requirement::SevenBit, |_| false)?;
        let mime = str::from_utf8(&original.mime).expect("ASCII");
        let headers =
            mime.split_once(FIRST_HEADERS)?.1.strip_suffix(&format!("\r\n\r\n{body}\r\n")).expect("the same body");
        Some((headers.to_owned(), repairs.into_iter().collect()))
    }

    #[test]
    fn only_the_header_at_fault_changes() {
        let (long, folded) = (" label".repeat(200), format!("{}\r\n{}", " label".repeat(165), " label".repeat(35)));
        for (headers, expected, repair) in [
            (format!("Subject:{long}").as_bytes(), format!("Subject:{folded}").as_str(), Repair::FoldedHeader),
            ("Subject: Köln\r\nA:  b".as_bytes(), "Subject: =?utf-8?b?S8O2bG4=?=\r\nA:  b", Repair::EncodedHeader),
            (b"Subject: K\xf6ln", "Subject: =?utf-8?b?S8O2bG4=?=", Repair::EncodedHeader),
            (
                b"Subject: 5 \xa4\r\nContent-Type: text/plain; charset=latin9",
                "Subject: =?utf-8?b?NSDigqw=?=\r\nContent-Type: text/plain; charset=latin9",
                Repair::EncodedHeader,
            ),
            (b"DKIM-Signature: a\r\ndkim-signature: b", "DKIM-Signature: a", Repair::RepeatedHeader),
            (b"To: root", "To: ada@example.com", Repair::AddressHeader),
            (b"Cc: K\xf6ln <b@example.com>, root", "Cc: =?utf-8?b?S8O2bG4=?= <b@example.com>", Repair::AddressHeader),
        ] {
            assert_eq!(repaired(headers, "Hello"), Some((expected.to_owned(), vec![repair])));
        }
        assert_eq!(repaired(b"Subject: a", "Hello"), Some(("Subject: a".to_owned(), Vec::new())));
    }

    #[test]
    fn a_word_that_is_too_long_for_a_line_is_encoded() {
        let (headers, repairs) = repaired(format!("Subject: {}", "a".repeat(2_000)).as_bytes(), "b").expect("repaired");
        assert!(headers.lines().all(|line| line.len() <= 78), "{headers}");
        assert_eq!(repairs, [Repair::EncodedHeader]);
    }

    #[test]
    fn a_header_that_describes_the_body_needs_a_conversion() {
        assert_eq!(repaired("Content-Type: text/csv; name=Köln.csv".as_bytes(), "a;b"), None);
    }
}
