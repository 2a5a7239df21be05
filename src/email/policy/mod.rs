//! Checks what may be sent, before a message is stored.
//!
//! [`Policies`] has the policy of each client. [`Policy::check`] takes an [`EmailRequest`] as the caller wrote it, and
//! returns the parsed [`Email`] or every violation found. [`Policy::check_mime`] checks an email submitted by SMTP.

mod attachments;
mod content;
mod encoded_file;
#[cfg(test)]
mod fuzz;
mod headers;
mod mailboxes;
mod media_type;
mod mime_email;
mod repair;
pub mod request;
mod sensitive;
#[cfg(test)]
pub(crate) mod tests;
pub mod tracking;

use std::{
    collections::{BTreeMap, HashSet},
    sync::Arc,
};

use postrider_config as config;
use time::OffsetDateTime;

use self::{
    attachments::AttachmentRules, mailboxes::RecipientAllowlist, media_type::AllowedTypes, sensitive::SensitiveRule,
};
pub(crate) use self::{
    content::MAX_SUBJECT_CHARS,
    headers::{
        MAX_HEADER_BYTES, MAX_HEADERS, accepted_header, essential_instruction, is_custom_header,
        is_provider_instruction,
    },
    mailboxes::{MAX_DISPLAY_NAME_CHARS, MAX_REPLY_TO},
    mime_email::{MAX_OTHER_ADDRESSES, detect_content_type},
};
pub use self::{
    content::is_metadata_entry,
    encoded_file::decode_base64,
    headers::{is_refused_header, refusal_of_header},
    mailboxes::DomainPatterns,
    mime_email::{MimeDraft, MimeRequest, own_headers},
    repair::BROKEN_CHARACTER,
    request::{
        Draft, DraftAttachment, DraftHeader, DraftMailbox, DraftPart, EmailRequest, PartRole, Violation, Violations,
    },
};
use crate::message::{ClientId, Email, EmailAddress, Origin, is_invalid_pdf};

/// The setting that allows more types of attachments.
const EXTRA_TYPES_SETTING: &str = "policy.extra_attachment_types";

/// The policy of each client. Clones share their data.
#[derive(Clone, Debug)]
pub struct Policies {
    general: Arc<Policy>,
    by_client: Arc<BTreeMap<String, Arc<Policy>>>,
}

impl Policies {
    /// Builds the general policy, and one for each client with settings of its own.
    pub fn new(settings: &config::Settings) -> Self {
        let by_client = settings.clients.iter().map(|(name, client)| {
            let mut policy = Policy::new(&client.policy.applied_to(&settings.policy));
            policy.sensitive = SensitiveRule::new(client);
            // A violation names the setting that would allow the type. For a client with its own list of types, that is
            // the client's setting.
            if client.policy.attachment_types.is_some() || client.policy.extra_attachment_types.is_some() {
                policy.attachment_types.setting = format!("clients.{name}.{EXTRA_TYPES_SETTING}");
            }
            (name.clone(), Arc::new(policy))
        });
        Self { general: Arc::new(Policy::new(&settings.policy)), by_client: Arc::new(by_client.collect()) }
    }

    /// The general policy, which applies to clients that are not in the settings.
    pub fn general(&self) -> &Arc<Policy> {
        &self.general
    }

    /// The policy of a client.
    pub fn for_client(&self, client: &ClientId) -> &Arc<Policy> {
        self.by_client.get(client.as_str()).unwrap_or(&self.general)
    }
}

/// What may be sent, according to the settings.
#[derive(Clone, Debug)]
pub struct Policy {
    max_recipients: usize,
    max_message_bytes: usize,
    max_attachments: usize,
    emails_per_recipient_per_hour: u32,
    senders: DomainPatterns,
    recipients: RecipientAllowlist,
    document_types: HashSet<String>,
    attachment_types: AttachmentRules,
    pub sensitive: SensitiveRule,
    /// For the requests that name none.
    pub unknown_outcome: config::UnknownOutcome,
}

/// The maximum number of entries in each list of an email.
#[derive(Clone, Copy, Debug)]
pub struct ListLimits {
    /// The limit for `to`, `cc` and `bcc` together.
    pub recipients: usize,
    /// The limit for Reply-To addresses, which is fixed.
    pub reply_to: usize,
    /// The limit for attachments, including inline images (`policy.max_attachments`).
    pub attachments: usize,
    /// The limit for the caller's own headers, which is fixed.
    pub headers: usize,
    /// The limit for tags, which is fixed.
    pub tags: usize,
    /// The limit for metadata keys, which is fixed.
    pub metadata: usize,
}

impl Policy {
    pub fn new(settings: &config::Policy) -> Self {
        let allowed = AllowedTypes::from_settings(settings);
        Self {
            max_recipients: settings.max_recipients,
            max_message_bytes: settings.max_message_bytes,
            max_attachments: settings.max_attachments,
            emails_per_recipient_per_hour: settings.emails_per_recipient_per_hour,
            senders: DomainPatterns::new(&settings.sender_domains),
            recipients: RecipientAllowlist::new(&settings.recipients),
            document_types: settings.document_types.iter().cloned().collect(),
            attachment_types: AttachmentRules { allowed, setting: EXTRA_TYPES_SETTING.to_owned() },
            sensitive: SensitiveRule::default(),
            unknown_outcome: settings.unknown_outcome_policy,
        }
    }

    /// The maximum size of bodies and attachments together, in bytes before encoding.
    pub fn max_message_bytes(&self) -> usize {
        self.max_message_bytes
    }

    /// How many emails one client may send to one address in an hour; 0 if there is no limit.
    pub fn emails_per_recipient_per_hour(&self) -> u32 {
        self.emails_per_recipient_per_hour
    }

    pub fn list_limits(&self) -> ListLimits {
        ListLimits {
            recipients: self.max_recipients,
            reply_to: mailboxes::MAX_REPLY_TO,
            attachments: self.max_attachments,
            headers: MAX_HEADERS,
            tags: content::MAX_TAGS,
            metadata: content::MAX_METADATA,
        }
    }

    /// Whether `policy.recipients` allows this recipient.
    pub fn allows_recipient(&self, address: &EmailAddress) -> bool {
        self.recipients.allows(address)
    }

    /// Whether `policy.recipients` has entries.
    pub fn limits_recipients(&self) -> bool {
        !self.recipients.is_empty()
    }

    /// Checks a request, and parses its email. Returns all violations, those of the email first; `now` is the
    /// database's time.
    pub fn check(&self, request: &mut EmailRequest, now: OffsetDateTime) -> Result<Email, Violations> {
        for header in request.email.iter().flat_map(|draft| &draft.headers) {
            request.tracking_opt_outs.extend(tracking::opt_out(&header.name, || header.value.clone()));
        }
        let (email, mut violations) = match request.email.take().map(|draft| self.admit(draft)) {
            Some(Ok(email)) => (Some(email), Violations::default()),
            Some(Err(violations)) => (None, violations),
            None => (None, Violations::one("email", "is required")),
        };
        request.check(now, &mut violations);
        violations.append(std::mem::take(&mut request.unreadable));
        email.filter(|_| violations.is_empty()).ok_or(violations)
    }

    /// Repairs, parses and checks an email. Returns all violations in the order of the fields, each with its path in the
    /// API (`email.to[2].address`). No description contains content of the email.
    ///
    /// Reads every attachment to detect its type, on the caller's thread: this takes milliseconds per megabyte.
    pub fn admit(&self, mut draft: Draft) -> Result<Email, Violations> {
        let repairs = repair::repair(&mut draft, self.max_attachments, self.max_message_bytes);
        let mut violations = Violations::default();
        let (text, html) = (non_empty(draft.text), non_empty(draft.html));
        let attachment_bytes: usize = draft.attachments.iter().map(|a| a.content.len()).sum();
        let bytes = attachment_bytes + text.as_ref().map_or(0, String::len) + html.as_ref().map_or(0, String::len);

        let from = mailboxes::sender(draft.from, &self.senders, &mut violations);
        let recipients = [("to", draft.to), ("cc", draft.cc), ("bcc", draft.bcc)];
        let [to, cc, bcc] = mailboxes::recipients(recipients, self.max_recipients, &self.recipients, &mut violations);
        let reply_to = mailboxes::reply_to(draft.reply_to, &mut violations);
        content::check_subject(&draft.subject, &mut violations);
        content::check_bodies(text.as_deref(), html.as_deref(), &mut violations);
        // If the message is too large, its attachments' types are not checked.
        let type_rules = self.check_size(bytes, &mut violations).then_some(&self.attachment_types);
        let attachments = attachments::parse(draft.attachments, self.max_attachments, type_rules, &mut violations);
        let mut headers = headers::parse(draft.headers, &mut violations);
        mailboxes::sender_header(&mut headers, &self.senders, &mut violations);
        content::check_tags(&draft.tags, &mut violations);
        content::check_metadata(&draft.metadata, &mut violations);
        content::check_document_type(&draft.document_type, &self.document_types, &mut violations);

        let Some(from) = from.filter(|_| violations.is_empty()) else {
            return Err(violations);
        };
        let has_invalid_pdf =
            attachments.iter().any(|file| is_invalid_pdf(&file.filename, &file.content_type, &file.content));
        let document_type = non_empty(draft.document_type);
        let (subject, tags, metadata) = (draft.subject, draft.tags, draft.metadata);
        Ok(Email {
            from,
            to,
            cc,
            bcc,
            reply_to,
            subject,
            text,
            html,
            attachments,
            headers,
            tags,
            metadata,
            document_type,
            origin: Origin::Fields,
            repairs,
            has_invalid_pdf,
        })
    }

    /// Returns whether bodies and attachments of this size are within the limit.
    fn check_size(&self, bytes: usize, violations: &mut Violations) -> bool {
        let limit = self.max_message_bytes;
        if bytes > limit {
            violations.add_too_large(format!("has {bytes} bytes in bodies and attachments; the limit is {limit}"));
        }
        bytes <= limit
    }
}

/// Returns `None` for an empty string, which is how the API marks a field as not set.
pub fn non_empty(text: String) -> Option<String> {
    if text.is_empty() { None } else { Some(text) }
}
