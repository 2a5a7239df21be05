//! The types of a message and its email, and their rendering as MIME. The values are parsed once, when the message is
//! accepted.
//!
//! Whether a message may be sent is decided in [`crate::policy`].
//!
//! When you add a field to the email, also change `proto/` (API and stored content), `email/policy/request.rs`,
//! `intake/fingerprint.rs`, `store/outbox/content/`, `email/message/mime/`, and the adapters that send JSON.

mod address;
mod attachment;
mod clock;
pub mod header_section;
pub mod html_tokens;
pub(crate) mod html_urls;
mod id;
mod marks;
pub mod mime;
mod origin;
pub(crate) mod parser;
mod repair;
mod structured;
mod subject;

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    sync::Arc,
};

use bytes::Bytes;
pub use postrider_config::UnknownOutcome;
use postrider_primitives::named_enum;
use time::OffsetDateTime;

pub use address::{AddressError, ERASED_ADDRESS, EmailAddress, Mailbox, address_key, may_hold_address, quoted};
pub use attachment::{Attachment, EMAIL_TYPE, MediaType, default_name, safe_filename, split_extension};
pub(crate) use attachment::{
    FALLBACK_NAME, MAX_FILENAME_BYTES, bare_content_id, file_name, is_content_id, is_direction_bracket,
    is_direction_mark, opens_as_email, valid_name,
};
pub use clock::{Clock, MIN_CLOCK_STEP};
pub use id::MessageId;
pub use marks::{BlanketMark, Urgency};
pub use origin::{ConversionError, Converted, Origin, Original, Requirement};
pub use repair::{Repair, Repairs};
pub(crate) use repair::{is_control, is_invalid_pdf, on_one_line, removed_headers};
pub use structured::HeaderKind;
pub(crate) use structured::{MAX_TOKEN_BYTES, split_name, unfold};
pub use subject::{SubjectPrivacy, is_hidden_subject};

/// A message as it was accepted. It never changes.
#[derive(Clone)]
pub struct Message {
    /// The id that the caller gets back. Its date decides in which table partition the message is stored.
    pub id: MessageId,
    /// The client that sent it.
    pub client: ClientId,
    /// When it was accepted, by the database's clock.
    pub accepted_at: OffsetDateTime,
    /// The caller's id for the work that this message belongs to.
    pub correlation_id: String,
    /// The trace context of the call that created it.
    pub trace: TraceContext,
    /// The priority, which decides its share of the sending capacity.
    pub priority: Priority,
    /// What to do when it is unknown whether the message was sent.
    pub unknown_outcome: UnknownOutcome,
    /// Whether it is also sent to recipients on the suppression list.
    pub ignores_suppression: bool,
    /// Whether the caller or a setting marked it as sensitive. Only providers then see the body, which is deleted when
    /// the message is finished.
    pub sensitive: bool,
    /// The name of the client's setting that made it sensitive, if one did.
    pub marked_by: Option<String>,
    /// Set if nothing but the client's setting `sensitive` marks it.
    pub blanket_mark: Option<BlanketMark>,
    /// The phrase of `sensitive_subjects` that its subject has. It is shown in place of the subject.
    pub phrase: Option<String>,
    /// The names of the caller's headers that turn a provider's tracking off.
    pub tracking_opt_outs: BTreeSet<String>,
    /// The caller's `send_at`, which may be in the past. It is `None` if the caller set none, and also if an older
    /// version of Postrider accepted the message.
    pub scheduled_for: Option<OffsetDateTime>,
    /// The time after which it must not be sent. It is `None` if the caller set no expiry, and also if an older version
    /// of Postrider accepted the message.
    pub expire_at: Option<OffsetDateTime>,
    /// For a copy of another message: the name of the provider through which it must not be sent.
    pub not_through: Option<String>,
    /// The sender, the recipients and the content.
    pub email: Email,
}

impl Message {
    /// A message of normal priority, without a trace or a correlation id.
    pub fn new(client: ClientId, accepted_at: OffsetDateTime, email: Email) -> Self {
        Self {
            id: MessageId::new_at(accepted_at),
            client,
            accepted_at,
            correlation_id: String::new(),
            trace: TraceContext::default(),
            priority: Priority::Normal,
            unknown_outcome: UnknownOutcome::Resend,
            ignores_suppression: false,
            sensitive: false,
            marked_by: None,
            blanket_mark: None,
            phrase: None,
            tracking_opt_outs: BTreeSet::new(),
            scheduled_for: None,
            expire_at: None,
            not_through: None,
            email,
        }
    }

    /// The later of its acceptance and its scheduled time. The email is dated and signed with this time: it is the same
    /// for all attempts, and spam filters penalize a date that is hours before the arrival.
    pub fn first_due_at(&self) -> OffsetDateTime {
        self.scheduled_for.map_or(self.accepted_at, |at| at.max(self.accepted_at))
    }

    /// The sentence that tells an operator which setting made it sensitive.
    pub fn marking_note(&self) -> Option<String> {
        Some(format!("The setting clients.{}.{} made it sensitive.", self.client, self.marked_by.as_ref()?))
    }

    /// Whether providers are told not to track its clicks and opens.
    pub fn is_untracked(&self) -> bool {
        self.sensitive || !self.tracking_opt_outs.is_empty()
    }
}

impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Message").field("id", &self.id).field("client", &self.client).finish_non_exhaustive()
    }
}

/// The name of a client, which is a service that calls the API.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ClientId(Arc<str>);

impl ClientId {
    /// Wraps a client's name. The caller must have validated it.
    pub fn new(name: &str) -> Self {
        Self(name.into())
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for ClientId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

named_enum! {
    /// How large a share of the sending capacity a message gets. The most urgent comes first.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
    pub enum Priority {
        /// A person is waiting for it.
        High = "HIGH",
        #[default]
        Normal = "NORMAL",
        /// Mass mailings.
        Bulk = "BULK",
    }
}

/// The W3C trace context of the call that created a message. It is stored with the message, so that attempts days
/// later belong to the caller's trace. Both parts are empty if there was none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TraceContext {
    pub traceparent: String,
    pub tracestate: String,
}

/// The email to send. Its fields were checked by [`crate::policy`].
#[derive(Clone, PartialEq, Eq)]
pub struct Email {
    pub from: Mailbox,
    pub to: Vec<Mailbox>,
    pub cc: Vec<Mailbox>,
    /// Recipients that appear in no header.
    pub bcc: Vec<Mailbox>,
    pub reply_to: Vec<Mailbox>,
    /// The subject, without encoding. It may be empty.
    pub subject: String,
    pub text: Option<String>,
    pub html: Option<String>,
    /// Files, and images shown in the HTML body.
    pub attachments: Vec<Attachment>,
    /// The caller's own headers, in order.
    pub headers: Vec<EmailHeader>,
    /// The caller's labels, by which messages can be searched.
    pub tags: Vec<String>,
    /// The caller's own keys and values. They appear in no header.
    pub metadata: BTreeMap<String, String>,
    /// The caller's name for the kind of document it carries.
    pub document_type: Option<String>,
    /// How the email arrived. The content of a MIME email is in its original, not in the fields above.
    pub origin: Origin,
    /// What was repaired when the email was accepted, in the words of its history. They quote only names of headers.
    pub repairs: Vec<String>,
    /// Whether an attachment is called a PDF, but is none. It is sent as it is, and the history warns of it.
    pub has_invalid_pdf: bool,
}

impl Email {
    /// An email from this sender to these recipients, without content.
    pub fn new(from: Mailbox, to: Vec<Mailbox>) -> Self {
        Self {
            from,
            to,
            cc: Vec::new(),
            bcc: Vec::new(),
            reply_to: Vec::new(),
            subject: String::new(),
            text: None,
            html: None,
            attachments: Vec::new(),
            headers: Vec::new(),
            tags: Vec::new(),
            metadata: BTreeMap::new(),
            document_type: None,
            origin: Origin::Fields,
            repairs: Vec::new(),
            has_invalid_pdf: false,
        }
    }

    /// Keeps only the fields of a sensitive email that may be shown: its mailboxes, subject, tags and document type.
    /// The original of a MIME email is replaced by an empty line.
    pub fn without_body(self) -> Self {
        let Self { from, to, cc, bcc, reply_to, subject, tags, document_type, mut origin, .. } = self;
        if let Origin::Mime(original) = &mut origin {
            original.mime = Bytes::from_static(b"\r\n");
            original.filenames.clear();
        }
        Self { cc, bcc, reply_to, subject, tags, document_type, origin, ..Self::new(from, to) }
    }

    /// Every recipient with its index, in the order to, cc, bcc.
    pub fn recipients(&self) -> impl Iterator<Item = (RecipientIndex, &Mailbox)> {
        self.to
            .iter()
            .chain(&self.cc)
            .chain(&self.bcc)
            .enumerate()
            .map(|(index, mailbox)| (RecipientIndex(u16::try_from(index).unwrap_or(u16::MAX)), mailbox))
    }

    pub fn recipient_count(&self) -> usize {
        self.to.len() + self.cc.len() + self.bcc.len()
    }

    /// Whether the email is meant for this recipient, who does not just get a copy: it is in To, or nobody is.
    pub fn is_main_recipient(&self, index: RecipientIndex) -> bool {
        index.is_main(self.to.len())
    }

    /// The size of the bodies and attachments, or of the original, in bytes. This is nearly all the memory that the
    /// email uses.
    pub fn content_bytes(&self) -> u64 {
        let texts = [&self.text, &self.html].into_iter().flatten().map(String::len);
        let attachments = self.attachments.iter().map(|attachment| attachment.content.len());
        let sizes = texts.chain(attachments).chain(self.original().map(|original| original.mime.len()));
        sizes.map(|bytes| u64::try_from(bytes).unwrap_or(u64::MAX)).fold(0, u64::saturating_add)
    }

    pub fn recipient(&self, index: RecipientIndex) -> Option<&Mailbox> {
        self.to.iter().chain(&self.cc).chain(&self.bcc).nth(usize::from(index.0))
    }
}

impl fmt::Debug for Email {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Email")
            .field("recipients", &self.recipient_count())
            .field("attachments", &self.attachments)
            .finish_non_exhaustive()
    }
}

/// A custom header that the caller sets, in addition to the headers that Postrider writes itself.
#[derive(Clone, PartialEq, Eq)]
pub struct EmailHeader {
    /// The field name, without the colon.
    pub name: String,
    /// The field value, without encoding.
    pub value: String,
}

impl EmailHeader {
    pub fn is_sender(&self) -> bool {
        self.name.eq_ignore_ascii_case("Sender")
    }
}

impl fmt::Debug for EmailHeader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Header").field("name", &self.name).finish_non_exhaustive()
    }
}

/// A recipient's position in to, cc and bcc together, from 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct RecipientIndex(pub u16);

impl RecipientIndex {
    /// Like [`Email::is_main_recipient`], for an email with this many recipients in To.
    pub fn is_main(self, to_count: usize) -> bool {
        to_count == 0 || usize::from(self.0) < to_count
    }
}
