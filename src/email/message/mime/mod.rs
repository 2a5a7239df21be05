//! Renders a message as MIME. The same message always gives the same bytes.
//!
//! The output is ASCII (except an address whose local part needs SMTPUTF8, RFC 6532), with CR and LF only in pairs, no
//! line of more than 998 characters, and no line that begins with a dot. Bodies and attachments are always encoded, so
//! that no content can end the SMTP data or smuggle a command into the session. A forwarded email, which must not be
//! encoded, is included unencoded only if it meets these rules already.
//!
//! Headers are encoded by `email-encoding`, which lettre uses too. The message builder of lettre is not used: it keeps
//! only the last of several headers with the same name, and puts any number of addresses on one line.

mod body;
mod headers;

use std::{
    fmt::Write,
    iter::once,
    sync::{Arc, OnceLock},
};

use bytes::Bytes;
use email_encoding::body::base64::encoded_len;
use time::{OffsetDateTime, UtcOffset, format_description::well_known::Rfc2822};

use super::{Attachment, EMAIL_TYPE, Email, EmailHeader, Mailbox, MediaType, Message, RecipientIndex};
pub(crate) use body::{to_base64, to_quoted_printable};
use body::{unencoded, write_base64, write_text};

/// The longest line of a message, without the line end (RFC 5322, section 2.1.1).
const MAX_LINE_BYTES: usize = 998;

/// The To header of an email whose headers name no recipient.
pub(crate) const UNDISCLOSED: &str = "To: undisclosed-recipients:;\r\n";

/// Why a message cannot be rendered. A message that passed [`crate::policy`] always can.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MimeError {
    #[error("{0} has a control character")]
    Control(&'static str),
    #[error("the name of a header has an invalid character")]
    HeaderName,
    /// An attachment's media type is invalid, or is a multipart or message type that does not allow base64.
    #[error("the content type of an attachment is invalid or cannot be attached")]
    ContentType,
    #[error("the time of the message does not fit into a Date header")]
    Date,
    /// An email that came in by SMTP cannot be rendered until its original is converted to fields.
    #[error("the email is not converted")]
    NotConverted,
}

/// The MIME form of one message, rendered when it is first needed. Clones share it.
#[derive(Clone, Default)]
pub struct MimeCache(Arc<OnceLock<Result<Bytes, MimeError>>>);

impl MimeCache {
    /// Returns the original of an email submitted by SMTP, and otherwise the result of [`render`]. Every call on one
    /// cache must pass the same message. Some calls may pass it with its original, and others in its converted form.
    pub fn get_or_render(&self, message: &Message) -> Result<Bytes, MimeError> {
        if let Some(original) = message.email.original() {
            return Ok(original.mime.clone());
        }
        self.0.get_or_init(|| render(message).map(Bytes::from)).clone()
    }
}

/// Renders the message as MIME (RFC 5322, RFC 2045 to 2047, RFC 2231), with CRLF line ends.
///
/// Every call gives the same bytes: Message-ID and boundaries are derived from the message's id, and Date is when it
/// was first due. A converted email keeps the client's Message-ID and Date, and has its id in X-Postrider-Id. Bcc
/// recipients, tags and metadata appear in no header.
pub fn render(message: &Message) -> Result<Vec<u8>, MimeError> {
    render_with_recipients(message, [&message.email.to, &message.email.cc, &[]])
}

/// Like [`render`], for a provider that takes the envelope from the headers: To, Cc and Bcc list only `recipients`.
pub fn render_for(message: &Message, recipients: &[RecipientIndex]) -> Result<Vec<u8>, MimeError> {
    let email = &message.email;
    // One flag for each recipient, in the order of the three lists.
    let mut is_offered = email.recipients().map(|(index, _)| recipients.contains(&index));
    let [to, cc, bcc] = [&email.to, &email.cc, &email.bcc]
        .map(|list| list.iter().filter(|_| is_offered.next() == Some(true)).cloned().collect::<Vec<_>>());
    render_with_recipients(message, [&to, &cc, &bcc])
}

fn render_with_recipients(message: &Message, [to, cc, bcc]: [&[Mailbox]; 3]) -> Result<Vec<u8>, MimeError> {
    let email = &message.email;
    if email.original().is_some() {
        return Err(MimeError::NotConverted);
    }
    let mut out = String::with_capacity(estimated_size(email));
    if email.converted().is_some() {
        out.push_str(&format!("X-Postrider-Id: {}\r\n", message.id));
    }
    headers::write_mailboxes(&mut out, "From", std::slice::from_ref(&email.from))?;
    if to.is_empty() && cc.is_empty() && bcc.is_empty() {
        // RFC 5322, section 3.6.3 does not require a To header, but many mail clients and spam filters expect it.
        out.push_str(UNDISCLOSED);
    }
    headers::write_mailboxes(&mut out, "To", to)?;
    headers::write_mailboxes(&mut out, "Cc", cc)?;
    headers::write_mailboxes(&mut out, "Bcc", bcc)?;
    headers::write_mailboxes(&mut out, "Reply-To", &email.reply_to)?;
    if !email.subject.is_empty() {
        headers::write_subject(&mut out, &email.subject)?;
    }
    out.push_str(&format!("Date: {}\r\nMessage-ID: {}\r\n", date_header(message)?, message_id_header(message)));
    for header in &email.headers {
        headers::write_custom(&mut out, &header.name, &header.value)?;
    }
    out.push_str("MIME-Version: 1.0\r\n");
    body_part(email, &message.id.as_uuid().simple().to_string())(&mut out)?;
    // SMTP data ends with a line end. If the body had none, one would be added later and break a signature.
    if !out.ends_with("\r\n") {
        out.push_str("\r\n");
    }
    Ok(out.into_bytes())
}

/// The value of the header Message-ID: the client's Message-ID for a converted email, else the message's id at the
/// sender's domain. It is the same whichever provider sends the message, so that a recipient's server can recognize
/// duplicates.
pub fn message_id_header(message: &Message) -> String {
    // Gateways rely on the form `<left@right>`, so a client's Message-ID of any other form is not used.
    if let Some(converted) = message.email.converted()
        && let Some(id) = &converted.message_id
        && id.matches('@').count() == 1
        && !id.starts_with("<@")
        && !id.ends_with("@>")
    {
        return id.clone();
    }
    format!("<{}@{}>", message.id, message.email.from.address.domain())
}

/// The time in the header Date, for providers that write the header themselves.
pub fn sent_at(message: &Message) -> OffsetDateTime {
    client_date(message).unwrap_or_else(|| message.first_due_at())
}

/// The time in the client's Date header, if the email is converted and the header is valid.
fn client_date(message: &Message) -> Option<OffsetDateTime> {
    let header = message.email.converted()?.date.as_deref()?;
    let date = mail_parser::DateTime::parse_rfc822(header).filter(mail_parser::DateTime::is_valid)?;
    OffsetDateTime::from_unix_timestamp(date.to_timestamp()).ok()
}

/// Estimates the size of the rendered email in bytes, without encoding anything.
fn estimated_size(email: &Email) -> usize {
    // Allow a quarter more for the encoding of texts, 1,000 bytes for the headers of each attachment, and 2,000
    // for those of the email.
    let texts = [&email.text, &email.html].into_iter().flatten().map(|text| text.len() + text.len() / 4);
    let attachments = email.attachments.iter().map(|attachment| encoded_len(attachment.content.len()) + 1_000);
    2_000 + texts.chain(attachments).sum::<usize>()
}

/// A text as a header value on one line: unchanged if it is ASCII, otherwise in encoded words (RFC 2047). For providers
/// that write the header themselves.
pub fn in_ascii(text: &str) -> String {
    headers::unfolded("", text)
}

/// The value of a caller's header on one line: unchanged if it is ASCII, otherwise with encoded words (RFC 2047) where
/// the header allows them. For providers that write the header themselves.
pub fn header_value(header: &EmailHeader) -> String {
    headers::unfolded(&header.name, &header.value)
}

/// A caller's header with its line ends, as [`render`] writes it.
pub(crate) fn custom_header(name: &str, value: &str) -> Result<String, MimeError> {
    let mut header = String::new();
    headers::write_custom(&mut header, name, value).map(|()| header)
}

/// A header of mailboxes with its line ends, as [`render`] writes it. It is empty if there are none.
pub(crate) fn address_header(name: &str, mailboxes: &[Mailbox]) -> Result<String, MimeError> {
    let mut header = String::new();
    headers::write_mailboxes(&mut header, name, mailboxes).map(|()| header)
}

fn date_header(message: &Message) -> Result<String, MimeError> {
    match message.email.converted().and_then(|converted| converted.date.clone()) {
        Some(from_client) => Ok(from_client),
        None => message.first_due_at().to_offset(UtcOffset::UTC).format(&Rfc2822).map_err(|_| MimeError::Date),
    }
}

/// A function that writes a MIME part (RFC 2046): it appends the part's headers, an empty line and its body, without a
/// final line end.
type Part<'a> = Box<dyn Fn(&mut String) -> Result<(), MimeError> + 'a>;

/// Builds the MIME tree of an email: `mixed(alternative(text, related(html, images)), files)`. A level with only one
/// part is left out. Boundaries are derived from `seed`, which must be unique to the message.
fn body_part<'a>(email: &'a Email, seed: &'a str) -> Part<'a> {
    // Without an HTML body, images are attached like other files.
    let (images, files): (Vec<&Attachment>, Vec<&Attachment>) =
        email.attachments.iter().partition(|attachment| email.html.is_some() && attachment.content_id.is_some());
    let images = images.into_iter().map(|image| file_part(image, "inline", seed));
    let files = files.into_iter().map(|attachment| file_part(attachment, "attachment", seed));

    let html =
        email.html.as_deref().map(|html| multipart("related", seed, once(text_part("html", html)).chain(images)));
    let plain = email.text.as_deref().or(if html.is_none() { Some("") } else { None });
    let body = multipart("alternative", seed, plain.map(|plain| text_part("plain", plain)).into_iter().chain(html));
    multipart("mixed", seed, once(body).chain(files))
}

/// Combines the parts into a multipart, unless there is only one.
fn multipart<'a>(kind: &'static str, seed: &'a str, parts: impl Iterator<Item = Part<'a>>) -> Part<'a> {
    let mut parts: Vec<_> = parts.collect();
    if parts.len() == 1 {
        return parts.remove(0);
    }
    Box::new(move |out| {
        // "=_" never occurs in quoted-printable or base64, so no body can contain a boundary (RFC 2045, section 6.7).
        let boundary = format!("=_{seed}_{kind}");
        headers::write(out, "Content-Type", |w| {
            write!(w, "multipart/{kind}")?;
            if kind == "related" {
                // RFC 2387, section 3.1: the type of the root part.
                headers::write_parameter(w, "type", "text/html")?;
            }
            headers::write_parameter(w, "boundary", &boundary)
        });
        for part in &parts {
            out.push_str(&format!("\r\n--{boundary}\r\n"));
            part(out)?;
        }
        out.push_str(&format!("\r\n--{boundary}--"));
        Ok(())
    })
}

fn text_part<'a>(subtype: &'static str, text: &'a str) -> Part<'a> {
    Box::new(move |out| {
        out.push_str(&format!("Content-Type: text/{subtype}; charset=utf-8\r\n"));
        write_text(text, out);
        Ok(())
    })
}

fn file_part<'a>(attachment: &'a Attachment, disposition: &'static str, seed: &'a str) -> Part<'a> {
    Box::new(move |out| {
        headers::refuse_control(&attachment.filename, "the name of an attachment")?;
        let media = MediaType::parse(&attachment.content_type).map_err(|_| MimeError::ContentType)?;
        let forwarded = if media.essence() == EMAIL_TYPE { unencoded(&attachment.content, seed) } else { None };
        write_content_type(attachment, &media, forwarded.is_some(), out)?;
        let encoding = if forwarded.is_some() { "7bit" } else { "base64" };
        out.push_str(&format!("Content-Transfer-Encoding: {encoding}\r\n"));
        headers::write(out, "Content-Disposition", |w| {
            w.write_str(disposition)?;
            headers::write_filename(w, &attachment.filename)
        });
        if let Some(id) = &attachment.content_id {
            if !id.bytes().all(|b| b.is_ascii_graphic()) {
                return Err(MimeError::Control("the content id of an attachment"));
            }
            out.push_str(&format!("Content-ID: <{id}>\r\n"));
        }
        out.push_str("\r\n");
        match forwarded {
            Some(text) => out.push_str(&text),
            None => write_base64(&attachment.content, out),
        }
        Ok(())
    })
}

/// Writes Content-Type, with the file name too: some mail clients look only there.
fn write_content_type(
    attachment: &Attachment,
    media: &MediaType,
    is_unencoded: bool,
    out: &mut String,
) -> Result<(), MimeError> {
    // Multiparts and messages must not be encoded (RFC 2046, section 5). A forwarded email that needs encoding is
    // attached as an ordinary file, which mail clients open by its name.
    let essence = match media.essence() {
        EMAIL_TYPE if !is_unencoded => "application/octet-stream",
        essence => essence,
    };
    if matches!(media.kind(), "multipart" | "message") && media.essence() != EMAIL_TYPE {
        return Err(MimeError::ContentType);
    }
    headers::write(out, "Content-Type", |w| {
        w.write_str(essence)?;
        for (name, value) in media.parameters() {
            if name != "name" && !name.contains('*') {
                headers::write_parameter(w, name, value)?;
            }
        }
        headers::write_legacy_filename(w, &attachment.filename)
    });
    Ok(())
}

#[cfg(test)]
mod tests;
