//! The limits and features of a provider, and the check whether it can send a given email.

use std::{collections::HashSet, time::Duration};

use crate::message::{ConversionError, Email, EmailHeader, Mailbox, RecipientIndex, Requirement, mime};

mod size;

/// The limits and features of a provider. `None` in a `max_` field means no limit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Capabilities {
    /// The largest message, in bytes as the adapter encodes it.
    pub max_bytes: Option<u64>,
    /// How the adapter encodes a message.
    pub encoding: Encoding,
    /// The most recipients of one message.
    pub max_recipients: Option<usize>,
    /// Whether the envelope is separate from the headers, so that the email can be sent to any subset of its
    /// recipients. Otherwise the headers name only the recipients that are offered to the provider.
    pub separate_envelope: bool,
    /// Whether it supports images inside the HTML.
    pub inline_images: bool,
    /// Whether it accepts empty attachments, which only MIME emails have.
    pub empty_files: bool,
    /// Which attachments it accepts.
    pub attachments: AttachmentNames,
    /// The longest display name, in characters.
    pub max_name: Option<usize>,
    /// The most `reply_to` addresses.
    pub max_reply_to: Option<usize>,
    /// The longest header, in characters: a custom header, or one that lists recipients.
    pub max_header: Option<usize>,
    /// Whether custom headers may have non-ASCII values. Most adapters encode them (RFC 2047).
    pub non_ascii_headers: bool,
    /// Which headers may occur more than once.
    pub repeated_headers: RepeatedHeaders,
    /// Whether a message may have no recipient in To.
    pub without_to: bool,
    /// Whether a message may have no subject.
    pub without_subject: bool,
    /// Whether it supports non-ASCII local parts (RFC 6531).
    pub smtputf8: bool,
    /// The highest requirement (7-bit, 8-bit body, UTF-8 headers) of an original MIME email that the provider accepts;
    /// `None` if it accepts no originals. An original that requires more is repaired or converted. Originals need a
    /// separate envelope, since their headers may name anybody.
    pub originals: Option<Requirement>,
    /// How long it remembers an idempotency key; `None` if it has none.
    pub idempotency: Option<Duration>,
}

/// The encoding in which a message is measured against the provider's size limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Encoding {
    /// Fields in JSON, with attachments in base64.
    Json,
    /// The rendered MIME message.
    Mime,
}

/// Which headers may occur more than once in a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RepeatedHeaders {
    /// Every header may occur more than once.
    Any,
    /// No header may occur more than once.
    None,
    /// Every header may occur more than once, except those with these lowercase names.
    AllBut(&'static [&'static str]),
}

/// Which attachments a provider accepts, by file extension (lowercase, without the dot).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AttachmentNames {
    /// Every extension is accepted.
    Any,
    /// Only these extensions.
    Only(&'static [&'static str]),
    /// Any except these extensions.
    AllBut(&'static [&'static str]),
}

/// What happened to the recipients that are not offered to the provider in this attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OtherRecipients {
    /// There are none, or each was rejected. Nobody else has the email, so its headers may name only the recipients
    /// offered.
    Refused,
    /// Some have the email or may still get it, so its headers must name all recipients.
    Reached,
}

/// Why a provider cannot carry an email.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MissingCapability {
    /// The message is too large.
    #[error("message is larger than the {0} bytes that it takes")]
    Size(u64),
    /// It has too many recipients.
    #[error("more recipients than the {0} that it takes")]
    Recipients(usize),
    /// The provider has no separate envelope, and a recipient who is not offered has the email or may get it.
    #[error("cannot be offered some of the recipients only")]
    PartialRecipients,
    /// It has images inside the HTML.
    #[error("does not show images inside the HTML")]
    InlineImages,
    /// An address has a non-ASCII local part.
    #[error("does not carry non-ASCII addresses")]
    Smtputf8,
    /// The provider refuses the extension of an attachment.
    #[error("does not take attachments of that type")]
    Attachment,
    /// A display name is too long.
    #[error("does not take display names of more than {0} characters")]
    Name(usize),
    /// There are too many `reply_to` addresses.
    #[error("does not take more than {0} reply_to")]
    ReplyTo(usize),
    /// A header is too long.
    #[error("does not take headers of more than {0} characters")]
    Header(usize),
    /// A custom header has a non-ASCII value.
    #[error("does not carry non-ASCII headers")]
    NonAsciiHeader,
    /// Two headers have the same name.
    #[error("does not carry two headers with the same name")]
    RepeatedHeader,
    /// There is no recipient in To.
    #[error("does not carry a message without a recipient in To")]
    NoTo,
    /// There is no subject.
    #[error("does not carry a message without a subject")]
    NoSubject,
    /// The provider needs the converted form of a MIME email, and there is none.
    #[error("does not take the original, which cannot be converted: {0}")]
    Conversion(ConversionError),
}

impl From<ConversionError> for MissingCapability {
    fn from(error: ConversionError) -> Self {
        Self::Conversion(error)
    }
}

impl Capabilities {
    /// Capabilities without any limit, and without support for original MIME emails or idempotency keys.
    pub fn unlimited() -> Self {
        Self {
            max_bytes: None,
            encoding: Encoding::Json,
            max_recipients: None,
            separate_envelope: true,
            inline_images: true,
            empty_files: true,
            attachments: AttachmentNames::Any,
            max_name: None,
            max_reply_to: None,
            max_header: None,
            non_ascii_headers: true,
            repeated_headers: RepeatedHeaders::Any,
            without_to: true,
            without_subject: true,
            smtputf8: true,
            originals: None,
            idempotency: None,
        }
    }

    /// Returns the first capability that the provider lacks to send the email to the offered recipients. The email must
    /// already be in the form that the provider gets.
    pub fn missing(
        &self,
        email: &Email,
        offered: &[RecipientIndex],
        others: OtherRecipients,
    ) -> Option<MissingCapability> {
        use MissingCapability as Missing;
        let is_partial = others == OtherRecipients::Reached
            && offered.len() < email.recipient_count()
            && !self.sends_separately(email, offered);
        let has_images = || email.attachments.iter().any(|attachment| attachment.content_id.is_some());
        let refuses_a_file = || email.attachments.iter().any(|file| !self.attachments.take(&file.filename));
        let too_large = self.max_bytes.filter(|limit| size::exceeds(self, email, offered, *limit));
        let too_many = self.max_recipients.filter(|limit| offered.len() > *limit);
        too_large
            .map(Missing::Size)
            .or(too_many.map(Missing::Recipients))
            .or_else(|| (!self.separate_envelope && is_partial).then_some(Missing::PartialRecipients))
            .or_else(|| (!self.inline_images && has_images()).then_some(Missing::InlineImages))
            .or_else(|| (!self.smtputf8 && self.names_non_ascii(email, offered)).then_some(Missing::Smtputf8))
            .or_else(|| (!self.without_to && !self.names_anybody_in_to(email, offered)).then_some(Missing::NoTo))
            .or_else(|| (!self.without_subject && email.subject.trim().is_empty()).then_some(Missing::NoSubject))
            .or_else(|| refuses_a_file().then_some(Missing::Attachment))
            .or_else(|| self.missing_for_headers(email, offered))
    }

    fn missing_for_headers(&self, email: &Email, offered: &[RecipientIndex]) -> Option<MissingCapability> {
        use MissingCapability as Missing;
        let is_long = |limit: &usize| self.named(email, offered).any(|mailbox| is_named_longer(mailbox, *limit));
        let is_encoded = || email.headers.iter().any(|header| is_encoded(&header.value));
        let refuses_repeated = || {
            self.repeated_headers != RepeatedHeaders::Any
                && repeated_headers(email).any(|name| !self.repeated_headers.carries(&name))
        };
        self.max_name
            .filter(is_long)
            .map(Missing::Name)
            .or_else(|| self.max_reply_to.filter(|limit| count_reply_to(email) > *limit).map(Missing::ReplyTo))
            .or_else(|| {
                self.max_header.filter(|limit| self.longest_header(email, offered) > *limit).map(Missing::Header)
            })
            .or_else(|| (!self.non_ascii_headers && is_encoded()).then_some(Missing::NonAsciiHeader))
            .or_else(|| refuses_repeated().then_some(Missing::RepeatedHeader))
    }

    /// The approximate length of the longest header, in characters.
    fn longest_header(&self, email: &Email, offered: &[RecipientIndex]) -> usize {
        let is_named =
            |index: usize| self.separate_envelope || offered.iter().any(|recipient| usize::from(recipient.0) == index);
        let list = |first: usize, list: &[Mailbox]| -> usize {
            let named = list.iter().enumerate().filter(|(index, _)| is_named(first + index));
            list_length(named.map(|(_, mailbox)| mailbox))
        };
        let lists = [list(0, &email.to), list(email.to.len(), &email.cc)];
        let own = email.headers.iter().map(header_length);
        own.chain(lists).max().unwrap_or_default()
    }

    fn names_anybody_in_to(&self, email: &Email, offered: &[RecipientIndex]) -> bool {
        let end = self.to_field_end(email, offered);
        if self.separate_envelope { end > 0 } else { offered.iter().any(|recipient| usize::from(recipient.0) < end) }
    }

    /// Returns the index below which offered recipients go into To. If all To recipients were rejected and the provider
    /// requires one, the Cc recipients move to To, or else a single Bcc recipient. Several Bcc recipients never move,
    /// since they must not see each other.
    pub(super) fn to_field_end(&self, email: &Email, offered: &[RecipientIndex]) -> usize {
        let keeps_to = offered.iter().any(|recipient| usize::from(recipient.0) < email.to.len());
        match offered {
            _ if self.sends_separately(email, offered) => email.recipient_count(),
            _ if keeps_to || self.without_to || self.separate_envelope || email.to.is_empty() => email.to.len(),
            [_] => email.recipient_count(),
            _ => email.to.len() + email.cc.len(),
        }
    }

    /// Whether each offered recipient gets a separate request that names it in To. This happens if the provider
    /// requires To, and the headers of a MIME email name none of the offered recipients.
    pub(super) fn sends_separately(&self, email: &Email, offered: &[RecipientIndex]) -> bool {
        let is_blind = |recipient: &RecipientIndex| usize::from(recipient.0) >= email.to.len() + email.cc.len();
        !self.without_to && email.converted().is_some() && offered.iter().all(is_blind)
    }

    /// Whether an address in the headers or an offered recipient needs RFC 6531.
    fn names_non_ascii(&self, email: &Email, offered: &[RecipientIndex]) -> bool {
        self.named(email, offered).any(|mailbox| !mailbox.address.is_ascii())
    }

    /// The mailboxes of the headers, and the offered recipients.
    fn named<'a>(&self, email: &'a Email, offered: &[RecipientIndex]) -> impl Iterator<Item = &'a Mailbox> {
        let separate_envelope = self.separate_envelope;
        let whole = email.to.iter().chain(&email.cc).filter(move |_| separate_envelope);
        let envelope = offered.iter().filter_map(|&recipient| email.recipient(recipient));
        whole.chain(envelope).chain(&email.reply_to).chain([&email.from])
    }
}

impl MissingCapability {
    /// The path in the API of the field that needs the capability.
    pub fn field(self, email: &Email) -> String {
        match self {
            MissingCapability::Size(_) | MissingCapability::PartialRecipients | MissingCapability::Conversion(_) => {
                "email".to_owned()
            }
            MissingCapability::Recipients(_) | MissingCapability::NoTo => "email.to".to_owned(),
            MissingCapability::InlineImages => {
                let index = email.attachments.iter().position(|attachment| attachment.content_id.is_some());
                format!("email.attachments[{}].content_id", index.unwrap_or_default())
            }
            MissingCapability::Smtputf8 => mailbox_field(email, "address", |mailbox| !mailbox.address.is_ascii()),
            MissingCapability::Name(limit) => mailbox_field(email, "name", |mailbox| is_named_longer(mailbox, limit)),
            MissingCapability::ReplyTo(_) => "email.reply_to".to_owned(),
            MissingCapability::Attachment => "email.attachments".to_owned(),
            MissingCapability::Header(limit) if email.headers.iter().all(|header| header.value.len() < limit) => {
                "email.to".to_owned()
            }
            MissingCapability::Header(_) | MissingCapability::NonAsciiHeader | MissingCapability::RepeatedHeader => {
                "email.headers".to_owned()
            }
            MissingCapability::NoSubject => "email.subject".to_owned(),
        }
    }
}

impl AttachmentNames {
    pub(super) fn take(self, filename: &str) -> bool {
        let extension = filename.rsplit_once('.').map(|(_, extension)| extension.trim().to_ascii_lowercase());
        let among = |list: &[&str]| extension.as_deref().is_some_and(|extension| list.contains(&extension));
        match self {
            Self::Any => true,
            Self::Only(list) => among(list),
            Self::AllBut(list) => !among(list),
        }
    }
}

impl RepeatedHeaders {
    /// Whether the header may occur more than once. `name` must be in lowercase.
    pub(super) fn carries(self, name: &str) -> bool {
        match self {
            Self::Any => true,
            Self::None => false,
            Self::AllBut(names) => !names.contains(&name),
        }
    }
}

/// The header names that occur more than once, in lowercase.
fn repeated_headers(email: &Email) -> impl Iterator<Item = String> {
    let mut seen = HashSet::new();
    let names = email.headers.iter().map(|header| header.name.to_ascii_lowercase());
    names.filter(move |name| !seen.insert(name.clone()))
}

/// Whether a header needs encoded words (RFC 2047) for the value, or the value already has some.
pub(super) fn is_encoded(value: &str) -> bool {
    !value.is_ascii() || value.contains("=?")
}

/// The number of distinct `reply_to` addresses.
fn count_reply_to(email: &Email) -> usize {
    let addresses = email.reply_to.iter().map(|mailbox| mailbox.address.key());
    addresses.collect::<HashSet<String>>().len()
}

fn is_named_longer(mailbox: &Mailbox, limit: usize) -> bool {
    mailbox.name.as_ref().is_some_and(|name| name.chars().count() > limit)
}

/// The approximate length of a custom header.
pub(super) fn header_length(header: &EmailHeader) -> usize {
    header.name.len() + ": ".len() + header.value.len()
}

/// The approximate length of a header that lists these mailboxes.
pub(super) fn list_length<'a>(list: impl IntoIterator<Item = &'a Mailbox>) -> usize {
    list.into_iter().map(|mailbox| written_length(mailbox) + ", ".len()).sum()
}

/// The length of a mailbox in a header: `"name" <address>`.
fn written_length(mailbox: &Mailbox) -> usize {
    let name = mailbox.name.as_deref().map_or(0, |name| mime::in_ascii(name).len() + "\"\" <>".len());
    name + mailbox.address.as_str().len()
}

/// The path of `part` in the first mailbox that matches.
fn mailbox_field(email: &Email, part: &str, is_at_fault: impl Fn(&Mailbox) -> bool) -> String {
    if is_at_fault(&email.from) {
        return format!("email.from.{part}");
    }
    let lists = [("to", &email.to), ("cc", &email.cc), ("bcc", &email.bcc), ("reply_to", &email.reply_to)];
    let found = lists.iter().find_map(|(name, list)| {
        let index = list.iter().position(&is_at_fault)?;
        Some(format!("email.{name}[{index}].{part}"))
    });
    found.unwrap_or_else(|| "email".to_owned())
}

#[cfg(test)]
mod tests;
