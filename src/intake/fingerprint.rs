//! Fingerprints of requests. They are stored with idempotency keys, and tell whether two requests with the same key are
//! equal.
//!
//! The hash covers a list of fields, each with its length, its bytes and its number in the protobuf contract. Unset
//! fields are left out: when the contract grows, a request that does not use the new field keeps its fingerprint, and
//! an older and a newer release of Postrider agree on it. Any other change to this format needs another [`VERSION`].
//!
//! These fields are not hashed: `idempotency_key` (stored beside the fingerprint), `validate_only` (nothing is stored),
//! and `correlation_id` (a retry may come from another part of the caller's work). Times are hashed as given, even if
//! they have passed.
//!
//! The fields of a MIME email are numbered from 100 and those of a copy from 200, so neither can have the fingerprint
//! of an API request.
//!
//! A request has a second, redacted fingerprint. It covers only the fields that stay stored after the body of a
//! sensitive email is removed, and then replaces the full fingerprint. Neither depends on the settings that mark emails
//! as sensitive, since those may change between a request and its retry.

use postrider_email::{
    message::{Email, EmailAddress, MessageId, Priority, UnknownOutcome},
    policy::{Draft, EmailRequest, MimeDraft, PartRole},
};
use postrider_primitives::sha256;
use time::OffsetDateTime;

/// The version of the format, which is the first byte of a fingerprint.
const VERSION: u8 = 1;

/// Returns [`VERSION`], followed by the SHA-256 hash of the request.
pub(super) fn fingerprint(request: &EmailRequest) -> Vec<u8> {
    hash_request(request, request.email.as_ref())
}

/// The [`fingerprint`] of a request without its body; `None` if it has no email.
pub(super) fn redacted_fingerprint(request: &EmailRequest) -> Option<Vec<u8>> {
    let email = request.email.as_ref()?;
    let visible = Draft {
        from: email.from.clone(),
        to: email.to.clone(),
        cc: email.cc.clone(),
        bcc: email.bcc.clone(),
        subject: email.subject.clone(),
        tags: email.tags.clone(),
        document_type: email.document_type.clone(),
        ..Draft::default()
    };
    Some(hash_request(request, Some(&visible)))
}

fn hash_request(request: &EmailRequest, email: Option<&Draft>) -> Vec<u8> {
    let EmailRequest {
        idempotency_key: _,
        email: _,
        send_at,
        expire_at,
        priority,
        unknown_outcome,
        correlation_id: _,
        validate_only: _,
        ignore_suppression,
        sensitive,
        trace: _,
        unreadable: _,
        send_after: _,
        derives_text: _,
        is_from_send_email: _,
        is_from_resend_api: _,
        is_key_by_position: _,
        tracking_opt_outs: _,
    } = request;

    let mut hasher = FieldHasher::default();
    if let Some(email) = email {
        hasher.nested(2, |hasher| hash_email(hasher, email));
    }
    hasher.time(3, *send_at);
    hasher.time(4, *expire_at);
    // Default values are not hashed. Other values are hashed as their numbers in the protobuf enums.
    match priority {
        Some(Priority::High) => hasher.bytes(5, &1_i32.to_be_bytes()),
        None | Some(Priority::Normal) => {}
        Some(Priority::Bulk) => hasher.bytes(5, &3_i32.to_be_bytes()),
    }
    match unknown_outcome {
        None | Some(UnknownOutcome::Resend) => {}
        Some(UnknownOutcome::Hold) => hasher.bytes(6, &2_i32.to_be_bytes()),
    }
    if *ignore_suppression {
        hasher.bytes(9, &[1]);
    }
    if *sensitive {
        hasher.bytes(10, &[1]);
    }
    hasher.finish()
}

/// The fingerprint of a MIME email with an idempotency key. Mail libraries generate different boundaries, dates, IDs
/// and signatures on each retry, so it covers only the sender, the recipients, the subject, the decoded parts, and
/// whether the email is sensitive.
pub(super) fn parts_fingerprint(draft: &MimeDraft) -> Vec<u8> {
    let mut hasher = hash_addresses(&draft.email);
    hasher.bytes(102, draft.email.subject.as_bytes());
    // The files inside a forwarded email (`is_forwarded`) are skipped, because the forwarded email is hashed as a
    // whole.
    for part in draft.parts.iter().filter(|part| !part.is_forwarded && part.role != PartRole::Signature) {
        hasher.nested(103, |hasher| {
            hasher.bytes(1, part.filenames.first().map(String::as_bytes).unwrap_or_default());
            hasher.bytes(2, part.content_type.as_bytes());
            hasher.bytes(3, &part.content);
        });
    }
    if draft.request.sensitive {
        hasher.bytes(105, &[1]);
    }
    hasher.finish()
}

/// [`parts_fingerprint`] of an email without its parts.
pub(super) fn redacted_parts_fingerprint(draft: &MimeDraft) -> Vec<u8> {
    let mut hasher = hash_addresses(&draft.email);
    hasher.bytes(102, draft.email.subject.as_bytes());
    hasher.bytes(105, &[u8::from(draft.request.sensitive)]);
    hasher.finish()
}

/// The fingerprint of a MIME email without an idempotency key. It covers the raw data, the recipients and the sender,
/// which may come from `MAIL FROM`.
pub(super) fn data_fingerprint(email: &Email, data: &[u8]) -> Vec<u8> {
    let mut hasher = hash_addresses(email);
    hasher.bytes(104, data);
    hasher.finish()
}

/// The fingerprint of a copy. It covers only `to`, the address that replaces the recipients. If `to` is `None`, the
/// word "all" is hashed.
pub(super) fn copy_fingerprint(to: Option<&EmailAddress>) -> Vec<u8> {
    let mut hasher = FieldHasher::default();
    hasher.bytes(200, to.map_or("all".to_owned(), EmailAddress::key).as_bytes());
    hasher.finish()
}

/// Hashes the id of the first message and the idempotency key of the request for a copy. The copy's own idempotency key
/// is derived from this hash.
pub(super) fn hash_copy_key(first: MessageId, key: &str) -> Vec<u8> {
    let mut hasher = FieldHasher::default();
    hasher.bytes(201, first.as_uuid().as_bytes());
    hasher.bytes(202, key.as_bytes());
    hasher.finish()
}

fn hash_addresses(email: &Email) -> FieldHasher {
    let mut hasher = FieldHasher::default();
    hasher.bytes(100, email.from.address.as_str().as_bytes());
    let mut recipients: Vec<String> = email.recipients().map(|(_, mailbox)| mailbox.address.key()).collect();
    recipients.sort_unstable();
    for address in &recipients {
        hasher.bytes(101, address.as_bytes());
    }
    hasher
}

fn hash_email(hasher: &mut FieldHasher, email: &Draft) {
    let Draft { from, to, cc, bcc, reply_to, subject, text, html, attachments, headers, tags, metadata, document_type } =
        email;
    for (number, mailboxes) in [(1, from.as_slice()), (2, to), (3, cc), (4, bcc), (5, reply_to)] {
        for mailbox in mailboxes {
            hasher.pair(number, &mailbox.address, &mailbox.name);
        }
    }
    hasher.bytes(6, subject.as_bytes());
    hasher.bytes(7, text.as_bytes());
    hasher.bytes(8, html.as_bytes());
    for attachment in attachments {
        hasher.nested(9, |hasher| {
            hasher.bytes(1, attachment.filename.as_bytes());
            hasher.bytes(2, attachment.content_type.as_bytes());
            hasher.bytes(3, &attachment.content);
            hasher.bytes(4, attachment.content_id.as_bytes());
        });
    }
    for header in headers {
        hasher.pair(10, &header.name, &header.value);
    }
    for tag in tags {
        hasher.nested(11, |hasher| hasher.bytes(1, tag.as_bytes()));
    }
    for (key, value) in metadata {
        hasher.pair(12, key, value);
    }
    hasher.bytes(13, document_type.as_bytes());
}

/// Hashes numbered fields. A nested field ends with the marker `END`, which is not the number of any field. So moving a
/// field into or out of a nested field changes the hash.
#[derive(Default)]
struct FieldHasher {
    hash: sha256::Hasher,
}

impl FieldHasher {
    const END: u32 = 0;

    /// Adds a field, unless it is empty.
    fn bytes(&mut self, number: u32, bytes: &[u8]) {
        if bytes.is_empty() {
            return;
        }
        self.hash.update(number.to_be_bytes());
        self.hash.update((bytes.len() as u64).to_be_bytes());
        self.hash.update(bytes);
    }

    fn time(&mut self, number: u32, time: Option<OffsetDateTime>) {
        if let Some(time) = time {
            let seconds = time.unix_timestamp().to_be_bytes();
            let nanoseconds = time.nanosecond().to_be_bytes();
            self.bytes(number, &[&seconds[..], &nanoseconds[..]].concat());
        }
    }

    fn finish(self) -> Vec<u8> {
        [&[VERSION][..], self.hash.finish().as_slice()].concat()
    }

    /// Adds a field that has fields itself.
    fn nested(&mut self, number: u32, write: impl FnOnce(&mut Self)) {
        self.hash.update(number.to_be_bytes());
        write(self);
        self.hash.update(Self::END.to_be_bytes());
    }

    /// Writes a nested field whose fields 1 and 2 are texts.
    fn pair(&mut self, number: u32, first: &str, second: &str) {
        self.nested(number, |hasher| {
            hasher.bytes(1, first.as_bytes());
            hasher.bytes(2, second.as_bytes());
        });
    }
}

#[cfg(test)]
mod tests {
    use postrider_email::policy::{DraftAttachment, DraftHeader, DraftMailbox};
    use time::{Duration, macros::datetime};

    use super::*;

    fn mailbox(address: &str, name: &str) -> DraftMailbox {
        DraftMailbox { address: address.into(), name: name.into() }
    }

    fn request() -> EmailRequest {
        EmailRequest {
            idempotency_key: "invoice-4711".into(),
            email: Some(Draft {
                from: Some(mailbox("billing@example.com", "Billing")),
                to: vec![mailbox("ada@example.com", "Ada"), mailbox("bob@example.com", "")],
                cc: vec![mailbox("cc@example.com", "")],
                subject: "Invoice 4711".into(),
                text: "Enclosed.".into(),
                attachments: vec![DraftAttachment {
                    filename: "invoice.pdf".into(),
                    content_type: "application/pdf".into(),
                    content: b"%PDF-1.7".to_vec().into(),
                    content_id: String::new(),
                }],
                headers: vec![DraftHeader { name: "X-A".into(), value: "1".into() }],
                tags: vec!["invoice".into(), "june".into()],
                metadata: std::collections::BTreeMap::from_iter(
                    (0..50).map(|i| (format!("key-{i}"), format!("value-{i}"))),
                ),
                document_type: "INVOICE".into(),
                ..Default::default()
            }),
            send_at: Some(datetime!(2027-01-15 08:00:00.000_000_005 UTC)),
            priority: Some(Priority::High),
            unknown_outcome: Some(UnknownOutcome::Hold),
            correlation_id: "c-1".into(),
            ..Default::default()
        }
    }

    fn changed(change: impl FnOnce(&mut EmailRequest)) -> Vec<u8> {
        let mut request = request();
        change(&mut request);
        fingerprint(&request)
    }

    fn changed_email(change: impl FnOnce(&mut Draft)) -> Vec<u8> {
        changed(|request| change(request.email.as_mut().expect("an email")))
    }

    #[test]
    fn the_format_is_that_of_stored_fingerprints() {
        let hex = |bytes: &[u8]| bytes.iter().map(|b| format!("{b:02x}")).collect::<String>();
        // If this fails, idempotency keys used before the change are refused after it: raise VERSION and keep the old
        // format too.
        assert_eq!(hex(&fingerprint(&request())), "01e6f5e1663332b56f8dd7d278fd36cd6095d7f6c0261f430543d02e646492b93f");
        assert_eq!(
            hex(&fingerprint(&EmailRequest::default())),
            "01e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
            "nothing set: the hash of nothing"
        );
        let bulk = EmailRequest { priority: Some(Priority::Bulk), ..Default::default() };
        assert_eq!(hex(&fingerprint(&bulk)), "013fc7c29b72d63c48dcabff91083dd964cea15fc306638bdb700a993d3c188b2d");
        let before_1970 = Some(OffsetDateTime::UNIX_EPOCH - Duration::nanoseconds(1));
        let before_1970 = EmailRequest { send_at: before_1970, ..Default::default() };
        assert_eq!(
            hex(&fingerprint(&before_1970)),
            "015f48abbee12af5e513b6d61b28c799c448e176b6ec9e5e3f516c25a0ba9679da"
        );
    }

    #[test]
    fn fields_that_do_not_change_the_email_are_ignored() {
        let same = fingerprint(&request());
        assert_eq!(changed(|r| r.correlation_id = "another".into()), same);
        assert_eq!(changed(|r| r.validate_only = true), same);
        assert_eq!(changed(|r| r.idempotency_key = "another".into()), same);
    }

    #[test]
    fn a_redacted_fingerprint_depends_on_no_part_of_the_body() {
        let redacted_after = |change: fn(&mut Draft)| {
            let mut request = EmailRequest { sensitive: true, ..request() };
            change(request.email.as_mut().expect("an email"));
            redacted_fingerprint(&request).expect("it is sensitive")
        };
        let other_body = redacted_after(|email| {
            (email.text, email.html) = ("123456".into(), "123456".into());
            (email.attachments, email.headers, email.metadata) = Default::default();
        });
        assert_eq!(other_body, redacted_after(|_| {}));
        assert_ne!(redacted_after(|email| email.to.truncate(1)), other_body);
        assert_ne!(redacted_after(|email| email.subject.push('!')), other_body);
        assert_ne!(
            redacted_fingerprint(&request()),
            redacted_fingerprint(&EmailRequest { sensitive: true, ..request() })
        );
    }

    #[test]
    fn every_difference_changes_the_fingerprint() {
        let variants = [
            fingerprint(&request()),
            changed(|r| r.email = None),
            changed(|r| r.send_at = None),
            changed(|r| r.send_at = r.send_at.map(|at| at + Duration::NANOSECOND)),
            changed(|r| r.expire_at = r.send_at.take()),
            changed(|r| r.priority = Some(Priority::Bulk)),
            changed(|r| r.priority = Some(Priority::Normal)),
            changed(|r| r.unknown_outcome = Some(UnknownOutcome::Resend)),
            changed(|r| r.sensitive = true),
            changed_email(|e| e.from = None),
            changed_email(|e| e.from = e.to.pop()),
            changed_email(|e| e.to.swap(0, 1)),
            changed_email(|e| e.bcc = std::mem::take(&mut e.cc)),
            changed_email(|e| e.reply_to = std::mem::take(&mut e.cc)),
            changed_email(|e| e.to[1] = mailbox("bob@example.co", "m")),
            changed_email(|e| e.to[1].name = "Bob".into()),
            changed_email(|e| e.subject.push('1')),
            changed_email(|e| e.html = std::mem::take(&mut e.text)),
            changed_email(|e| e.attachments[0].content = b"%PDF-1.8".to_vec().into()),
            changed_email(|e| e.attachments[0].content_id = "logo".into()),
            changed_email(|e| e.attachments[0].filename = "other.pdf".into()),
            changed_email(|e| e.attachments[0].content_type.clear()),
            changed_email(|e| e.attachments.push(DraftAttachment::default())),
            changed_email(|e| e.headers[0].value = "2".into()),
            changed_email(|e| e.headers[0].name = "X-B".into()),
            changed_email(|e| e.tags = vec!["invoicejune".into()]),
            changed_email(|e| e.tags.reverse()),
            changed_email(|e| drop(e.metadata.remove("key-7"))),
            changed_email(|e| drop(e.metadata.insert("key-7".into(), "value-8".into()))),
            changed_email(|e| e.document_type.clear()),
        ];
        for (i, one) in variants.iter().enumerate() {
            assert_eq!((one.len(), one[0]), (33, VERSION));
            for (j, other) in variants.iter().enumerate().skip(i + 1) {
                assert_ne!(one, other, "variants {i} and {j}");
            }
        }
    }
}
