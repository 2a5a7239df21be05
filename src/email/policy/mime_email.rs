//! Checks a MIME email. Its violations name the header or the part at fault.

use time::OffsetDateTime;

use super::{
    AllowedTypes, DraftAttachment, EmailRequest, Policy, Violation, Violations, attachments, content,
    mailboxes::{RECIPIENT_NOT_ALLOWED, SENDER_NOT_ALLOWED},
    request::{DraftPart, PartRole},
};
use crate::message::{Email, EmailAddress};

/// The maximum number of addresses that the headers of a MIME email may name besides From, Reply-To and the recipients.
/// They are stored, so that a request to erase a person's data also finds the emails that only mention the address.
pub(crate) const MAX_OTHER_ADDRESSES: usize = 1_000;

/// The `X-Postrider-` headers, with which an SMTP client sets the options that are request fields in the API.
pub mod own_headers {
    pub(crate) const PREFIX: &str = "X-Postrider-";
    /// The header with the message's ID. Postrider writes it, and drops one that a client has set.
    pub(crate) const ID: &str = "X-Postrider-Id";
    pub const IDEMPOTENCY_KEY: &str = "X-Postrider-Idempotency-Key";
    /// The header with the idempotency key at Resend's SMTP relay (<https://resend.com/docs/send-with-smtp>).
    pub const RESEND_KEY: &str = "Resend-Idempotency-Key";
    pub(crate) const PRIORITY: &str = "X-Postrider-Priority";
    pub(crate) const TAGS: &str = "X-Postrider-Tags";
    pub(crate) const METADATA: &str = "X-Postrider-Metadata";
    pub const CORRELATION_ID: &str = "X-Postrider-Correlation-Id";
    pub(crate) const DOCUMENT_TYPE: &str = "X-Postrider-Document-Type";
    pub const SENSITIVE: &str = "X-Postrider-Sensitive";
    /// The headers that a client may set.
    pub(crate) const ALL: [&str; 7] =
        [IDEMPOTENCY_KEY, PRIORITY, TAGS, METADATA, CORRELATION_ID, DOCUMENT_TYPE, SENSITIVE];

    /// Whether this value of [`SENSITIVE`] is a mark. Any but `false` is, since overlooking one would show a secret to
    /// operators.
    pub fn is_sensitive_mark(value: &[u8]) -> bool {
        !postrider_primitives::letter_case::starts_with_ignore_case(value.trim_ascii_start(), "false")
    }
}

/// An email as a client has submitted it by SMTP.
pub struct MimeRequest {
    /// The path of `MAIL FROM` without its brackets. It may be empty or invalid.
    pub mail_from: String,
    /// The envelope recipients in their order. The list may have duplicates.
    pub recipients: Vec<EmailAddress>,
    /// The content of `DATA` with the dot-stuffing removed, and otherwise unchanged.
    pub data: Vec<u8>,
}

/// A MIME email that has been repaired and parsed, but not yet checked against the policy.
pub struct MimeDraft {
    /// The email to store, with its original.
    pub email: Email,
    /// The options from its `X-Postrider-` headers. The `email` of this request is `None`.
    pub request: EmailRequest,
    /// The headers besides From that name a sender, each with its domain; `None` if the address is invalid.
    pub(crate) senders: Vec<(&'static str, Option<String>)>,
    /// The email's MIME parts, without the `multipart/*` containers.
    pub parts: Vec<DraftPart>,
    /// Whether the client wrote both Message-ID and Date. Only then can an idempotency key be derived for an email that
    /// has none.
    pub has_id_and_date: bool,
    /// Whether the idempotency key is that of Resend's header.
    pub has_resend_key: bool,
    /// The instructions to providers that the email cannot do without. It is refused for them, unless it is a duplicate.
    pub(crate) essential_instructions: Vec<Violation>,
}

impl Policy {
    /// Checks a MIME email, and returns all violations; `now` is the database's time.
    pub fn check_mime(&self, draft: &MimeDraft, now: OffsetDateTime) -> Result<(), Violations> {
        let mut violations = draft.request.unreadable.clone();
        for Violation { field, description } in &draft.essential_instructions {
            violations.add(field, description);
        }
        self.check_addresses(draft, &mut violations);
        self.check_parts(&draft.parts, &mut violations);

        let mut field_violations = Violations::default();
        draft.request.check(now, &mut field_violations);
        content::check_tags(&draft.email.tags, &mut field_violations);
        content::check_metadata(&draft.email.metadata, &mut field_violations);
        let document_type = draft.email.document_type.as_deref().unwrap_or_default();
        content::check_document_type(document_type, &self.document_types, &mut field_violations);
        for violation in field_violations.listed() {
            violations.add(header_for_field(&violation.field), &violation.description);
        }
        if violations.is_empty() { Ok(()) } else { Err(violations) }
    }

    /// Whether a part of a MIME email may be sent.
    pub(crate) fn allows_part(&self, part: &DraftPart) -> bool {
        let mut violations = Violations::default();
        attachments::check_part(part, &self.attachment_types, &mut violations);
        violations.is_empty()
    }

    fn check_addresses(&self, MimeDraft { email, senders, .. }: &MimeDraft, violations: &mut Violations) {
        if !self.senders.matches(email.from.address.domain()) {
            violations.add("From", SENDER_NOT_ALLOWED);
        }
        // An invalid address is checked as an empty domain, which passes only if `policy.sender_domains` is empty.
        let refused = senders.iter().find(|(_, domain)| !self.senders.matches(domain.as_deref().unwrap_or_default()));
        if let Some((header, _)) = refused {
            violations.add(*header, SENDER_NOT_ALLOWED);
        }
        match (email.recipient_count(), self.max_recipients) {
            (0, _) => violations.add("RCPT TO", "is missing; at least one recipient is required"),
            (count, max) if count > max => {
                violations.add("RCPT TO", format!("names {count} recipients; the limit is {max}"));
            }
            _ if email.recipients().all(|(_, mailbox)| self.allows_recipient(&mailbox.address)) => {}
            _ => violations.add("RCPT TO", RECIPIENT_NOT_ALLOWED),
        }
        if email.original().is_some_and(|original| original.other_addresses.len() > MAX_OTHER_ADDRESSES) {
            let description = format!("names more than {MAX_OTHER_ADDRESSES} addresses in headers besides recipients");
            violations.add("email", description);
        }
    }

    fn check_parts(&self, parts: &[DraftPart], violations: &mut Violations) {
        // The parts inside a forwarded email count as part of that email.
        let outer_parts = parts.iter().filter(|part| !part.is_forwarded);
        if !self.check_size(outer_parts.clone().map(|part| part.content.len()).sum(), violations) {
            return;
        }
        let count = outer_parts.filter(|part| part.role == PartRole::File).count();
        let max = self.max_attachments;
        if count > max {
            return violations.add("email", format!("has {count} attachments; the limit is {max}"));
        }
        // The SMTP reply has one line, so the first part at fault is enough.
        let before = violations.count();
        for part in parts {
            attachments::check_part(part, &self.attachment_types, violations);
            if violations.count() > before {
                return;
            }
        }
    }
}

/// Returns the Content-Type to send for an attachment of a converted email, without applying the allowed types of the
/// settings. Returns `None` if the file is empty.
pub(crate) fn detect_content_type(file: DraftAttachment) -> Option<String> {
    if file.content.is_empty() {
        return None;
    }
    let all = attachments::AttachmentRules { allowed: AllowedTypes::all(), setting: String::new() };
    attachments::parse(vec![file], 1, Some(&all), &mut Violations::default()).pop().map(|file| file.content_type)
}

/// The header that corresponds to a field of the API. Apart from the fields named here, only the tags can be invalid.
fn header_for_field(field: &str) -> &'static str {
    match field {
        "idempotency_key" => own_headers::IDEMPOTENCY_KEY,
        "correlation_id" => own_headers::CORRELATION_ID,
        "email.document_type" => own_headers::DOCUMENT_TYPE,
        _ if field.starts_with("email.metadata") => own_headers::METADATA,
        _ => own_headers::TAGS,
    }
}
