//! Replaces the sender of an email, for a provider that sends only under one address (`providers.NAME.from`).

use super::{
    conversion::signed_or_encrypted_error,
    fields::{HeaderSection, NonHeaderLine},
    requirement::requirement,
    structure::Reader,
};
use crate::message::{ConversionError, Email, EmailAddress, Message, Origin, Original, Requirement, mime};

/// Whether From or the envelope has an address other than `sender`.
pub fn has_other_sender(email: &Email, sender: &EmailAddress) -> bool {
    [&email.from.address, email.envelope_sender()].iter().any(|address| address.key() != sender.key())
}

/// Whether the client has signed the original with DKIM. Such a signature always covers From (RFC 6376, section 5.4).
pub fn has_dkim_signature(original: &Original) -> bool {
    let section = HeaderSection::read(&original.mime, NonHeaderLine::BeginsBody);
    section.is_some_and(|section| section.first("DKIM-Signature").is_some())
}

/// Returns the email with `sender` in From and in the envelope. The display name and the Message-ID stay. An empty
/// Reply-To gets the original From.
///
/// Fails if From must change in an S/MIME or PGP email, since mail clients compare it with the signer's address.
pub fn with_sender(message: &Message, sender: &EmailAddress) -> Result<Email, ConversionError> {
    let mut email = message.email.clone();
    let replaces_from = email.from.address.key() != sender.key();
    let adds_reply_to = replaces_from && email.reply_to.is_empty();
    if adds_reply_to {
        email.reply_to.push(email.from.clone());
    }
    email.from.address = sender.clone();
    email.headers.retain(|header| !(replaces_from && header.is_sender()));

    email.origin = match message.email.original() {
        Some(original) if replaces_from => Origin::Mime(Box::new(rewrite(original, &email, adds_reply_to)?)),
        Some(original) => Origin::Mime(Box::new(Original { mail_from: None, ..original.clone() })),
        // A Message-ID is made from the domain of From, and must be the same at every provider.
        None => Origin::with_message_id(mime::message_id_header(message)),
    };
    Ok(email)
}

/// Writes the email's From into the original, and its Reply-To if that was added. A Sender header is removed, because a
/// mailbox may not send for that address either.
fn rewrite(original: &Original, email: &Email, adds_reply_to: bool) -> Result<Original, ConversionError> {
    let parts = Reader::new().read(&original.mime).map_err(|_| ConversionError::Unreadable)?;
    // An encrypted part may hide a signature.
    if signed_or_encrypted_error(&parts).is_some() {
        return Err(ConversionError::SignedSender);
    }

    let section = HeaderSection::read(&original.mime, NonHeaderLine::BeginsBody).ok_or(ConversionError::Unreadable)?;
    let header = |name, mailboxes| mime::address_header(name, mailboxes).map_err(|_| ConversionError::Unreadable);
    let mut headers = Vec::new();
    for field in &section.fields {
        // Intake leaves exactly one From.
        if field.is("From") {
            headers.extend(header("From", std::slice::from_ref(&email.from))?.bytes());
        } else if !(field.is("Sender") || (adds_reply_to && field.is("Reply-To"))) {
            headers.extend_from_slice(field.bytes);
        }
    }
    if adds_reply_to {
        headers.extend(header("Reply-To", &email.reply_to)?.bytes());
    }

    let mime = [&headers, section.rest].concat();
    // The bytes alone do not show every reason for a conversion, such as an entry in To that is not an address.
    let needs_conversion = original.requirement == Requirement::Conversion;
    let requirement = if needs_conversion { Requirement::Conversion } else { requirement(&mime, headers.len()) };
    Ok(Original { mime: mime.into(), requirement, mail_from: None, ..original.clone() })
}
