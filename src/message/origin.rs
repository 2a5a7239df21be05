//! How an email came in: as fields, or as MIME that a client has submitted by SMTP.

use bytes::Bytes;

use super::{Email, EmailAddress, Repairs};

/// How an email came in, which decides where its content is.
#[derive(Clone, Default, PartialEq, Eq)]
pub enum Origin {
    /// As fields.
    #[default]
    Fields,
    /// As MIME. The email has no bodies, attachments or headers of its own: they are in the original.
    Submitted(Box<Original>),
    /// As MIME, from which the fields were read for a provider that cannot carry the original. It is never stored.
    Converted(Box<Converted>),
}

impl Email {
    /// Its original, if it was submitted as MIME and is not converted.
    pub fn original(&self) -> Option<&Original> {
        match &self.origin {
            Origin::Submitted(original) => Some(original),
            Origin::Fields | Origin::Converted(_) => None,
        }
    }

    /// What it keeps of its original, if it is converted.
    pub fn converted(&self) -> Option<&Converted> {
        match &self.origin {
            Origin::Converted(converted) => Some(converted),
            Origin::Fields | Origin::Submitted(_) => None,
        }
    }

    /// The address for bounces: that of `MAIL FROM` if its domain is the sender's or below it, else the sender's. The
    /// policy checks only the sender, and a client must not direct bounces to any other domain.
    pub fn envelope_sender(&self) -> &EmailAddress {
        let mail_from = match &self.origin {
            Origin::Fields => None,
            Origin::Submitted(original) => original.mail_from.as_ref(),
            Origin::Converted(converted) => converted.mail_from.as_ref(),
        };
        let is_of_sender = |address: &&EmailAddress| {
            let below = address.domain().strip_suffix(self.from.address.domain());
            below.is_some_and(|labels| labels.is_empty() || labels.ends_with('.'))
        };
        // Otherwise the email would need SMTPUTF8 in either form.
        mail_from.filter(|address| address.is_ascii()).filter(is_of_sender).unwrap_or(&self.from.address)
    }
}

/// An email as a client has submitted it, after the repairs.
#[derive(Clone, PartialEq, Eq)]
pub struct Original {
    /// Headers and body. Each line ends in CRLF, and may begin with a dot.
    pub mime: Bytes,
    /// What a provider must support to carry it.
    pub requirement: Requirement,
    /// The address of `MAIL FROM`, if it is a valid one.
    pub mail_from: Option<EmailAddress>,
    /// The addresses in its headers that are in no mailbox of the email. Erasure searches them too.
    /// The policy refuses an email with more than [`MAX_OTHER_ADDRESSES`](crate::policy::MAX_OTHER_ADDRESSES).
    pub other_addresses: Vec<EmailAddress>,
}

/// What a provider must support to carry an original. Each includes those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Requirement {
    /// Nothing: it is ASCII.
    SevenBit,
    /// Other bytes than ASCII in the body (RFC 6152).
    EightBitBody,
    /// UTF-8 in the headers (RFC 6532).
    Utf8Headers,
    /// No provider carries it as it is: it has a line of over 998 bytes, a NUL, a header that is not UTF-8, or something
    /// in To or Cc that is no address.
    Conversion,
}

/// What a converted email keeps of its original, besides its fields.
#[derive(Clone, PartialEq, Eq)]
pub struct Converted {
    /// The value of the header Message-ID, in printable ASCII with its angle brackets, if it is valid.
    pub message_id: Option<String>,
    /// The value of the header Date, in printable ASCII, if it is valid.
    pub date: Option<String>,
    /// The address of `MAIL FROM`, if it is a valid one.
    pub mail_from: Option<EmailAddress>,
    /// What the conversion has repaired.
    pub repairs: Repairs,
}

/// Why an original cannot be converted to fields. The text has no content of the email.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ConversionError {
    /// A conversion would break a signature.
    #[error("a part is signed")]
    Signed,
    /// The content cannot be read.
    #[error("a part is encrypted")]
    Encrypted,
    /// Its parts cannot be read, although they could when it was accepted.
    #[error("its parts cannot be read")]
    Unreadable,
}
