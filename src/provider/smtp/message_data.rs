//! Prepares a message for SMTP, and checks that no part of it can end a command or the content early.

use std::sync::Arc;

use bytes::{Buf, Bytes};
use lettre::Address;
use mail_parser::MessageParser;
use memchr::memmem;
use postrider_email::{
    message::{Email, EmailAddress, Message, RecipientIndex, Repairs, Requirement},
    policy::tracking,
};

use super::{
    classify::{ClassifiedReply, classify_with_quotes},
    dkim::Keys,
    failure::{LocalRefusal, SmtpFailure},
};
use crate::{SendRequest, http_api::fields, ses::identity::RefusedIdentity, wording::without_quotes};

/// The characters that end an address in MAIL or RCPT, unless they are quoted.
const PATH_DELIMITERS: [char; 3] = [' ', '<', '>'];

pub(super) struct MessageData {
    /// The sender's address for MAIL.
    pub(super) from: Address,
    /// The size of the content in bytes, as SIZE counts it (RFC 1870, section 5): before dot-stuffing.
    pub(super) size: usize,
    /// Whether the content has non-ASCII bytes.
    pub(super) has_eight_bit: bool,
    /// The DKIM-Signature headers, and those for the relay. The latter are not signed, since it may remove them.
    added_headers: String,
    /// The dot-stuffed content. All lines end with CRLF.
    content: Bytes,
    /// Whether the sender or the headers need SMTPUTF8, regardless of the recipients' addresses.
    pub(super) needs_smtputf8: bool,
    /// The repairs of a MIME email.
    pub(super) repairs: Repairs,
    message: Arc<Message>,
}

impl MessageData {
    /// Renders the message or takes its original, and signs it with the keys for its sender. `headers` are the lines
    /// from the settings of the relay at `host`.
    pub(super) fn new(
        request: &SendRequest,
        keys: &Keys,
        host: &str,
        headers: &[String],
    ) -> Result<Self, LocalRefusal> {
        let message = &request.message;
        let content = request.mime.get_or_render(message).map_err(|_| LocalRefusal::UnsafeContent)?;
        // Sign with a fixed time, so that each attempt sends the same bytes.
        let signatures = keys.sign(&message.email.from.address, message.first_due_at(), &content);
        let mut added_headers = signatures.map_err(|_| LocalRefusal::UnsafeContent)?;
        if message.is_untracked() {
            added_headers += &tracking::headers_for_relay(host, &message.tracking_opt_outs);
            headers.iter().for_each(|line| tracking::add_untracked(&mut added_headers, line));
        } else {
            added_headers.extend(headers.iter().flat_map(|line| [line, "\r\n"]));
        }
        Self::from_parts(message.clone(), added_headers, content)
    }

    fn from_parts(message: Arc<Message>, added_headers: String, content: Bytes) -> Result<Self, LocalRefusal> {
        if has_bare_line_end(added_headers.as_bytes()) || has_bare_line_end(&content) {
            return Err(LocalRefusal::UnsafeContent);
        }
        let from = message.email.envelope_sender();
        let has_eight_bit = !added_headers.is_ascii() || !content.is_ascii();
        // Only an original can have 8-bit bytes in its body: the bodies of other emails are encoded.
        let is_eight_bit_only_in_body =
            message.email.original().is_some_and(|original| original.requirement == Requirement::EightBitBody);
        let needs_smtputf8 = !from.is_ascii() || (has_eight_bit && !is_eight_bit_only_in_body);
        let from = command_address(from).ok_or(LocalRefusal::UnsafeContent)?;
        let size = added_headers.len() + content.len();
        let content = dot_stuff(content);
        let repairs = Repairs::new();
        Ok(Self { from, size, has_eight_bit, added_headers, content, needs_smtputf8, repairs, message })
    }

    /// The email in the form that is sent.
    pub(super) fn email(&self) -> &Email {
        &self.message.email
    }

    /// The value of the header Message-ID, without its angle brackets.
    pub(super) fn internet_message_id(&self) -> Option<String> {
        MessageParser::new().parse_headers(&self.content[..])?.message_id().map(str::to_owned)
    }

    /// Returns the bytes to send after DATA: the added headers, the content and the final dot. The parts are not copied
    /// into one buffer.
    pub(super) fn wire_form(&self) -> impl Buf {
        let is_line_ended = self.content.is_empty() || self.content.ends_with(b"\r\n");
        let end = if is_line_ended { ".\r\n" } else { "\r\n.\r\n" };
        self.added_headers.as_bytes().chain(&self.content[..]).chain(end.as_bytes())
    }

    /// The recipient's address for RCPT; `None` if it cannot be written in a command.
    pub(super) fn recipient(&self, index: RecipientIndex) -> Option<Address> {
        command_address(&self.message.email.recipient(index)?.address)
    }

    /// Whose identity Amazon SES refuses, if the refusal names one.
    pub(super) fn refused_identity(&self, refusal: &str) -> Option<RefusedIdentity> {
        let email = &self.message.email;
        let recipients: Vec<&str> = email.recipients().map(|(_, mailbox)| mailbox.address.as_str()).collect();
        let senders = [email.from.address.as_str(), self.from.as_ref()];
        let find = |refusal: &str| RefusedIdentity::find(refusal, &senders, recipients.iter().copied());
        match find(refusal)? {
            // A recipient's address may have our domain as one of its words.
            RefusedIdentity::Sender => {
                Some(find(&without_quotes(refusal, &recipients, senders[0])).unwrap_or(RefusedIdentity::Other))
            }
            identity => Some(identity),
        }
    }

    /// Classifies a failure at RCPT or later, which may quote any recipient or header.
    pub(super) fn classify(&self, failure: &SmtpFailure) -> ClassifiedReply {
        let email = &self.message.email;
        let addresses: Vec<&str> = email.recipients().map(|(_, mailbox)| mailbox.address.as_str()).collect();
        let lines: Vec<&str> = fields::lines(email).collect();
        classify_with_quotes(failure, &addresses, &lines, email.from.address.as_str())
    }

    /// Classifies the refusal of one RCPT, which may quote that recipient.
    pub(super) fn classify_rcpt(&self, failure: &SmtpFailure, index: RecipientIndex) -> ClassifiedReply {
        let email = &self.message.email;
        let recipient = email.recipient(index).map(|mailbox| &mailbox.address);
        let address = recipient.map(EmailAddress::as_str);
        let mut classified =
            classify_with_quotes(failure, address.as_slice(), address.as_slice(), email.from.address.as_str());
        // A relay knows the users of the sender's own domain, where a stranger can make up any number of them.
        classified.verdict.claims_invalid &= recipient.is_none_or(|to| to.domain() != email.from.address.domain());
        classified
    }

    /// Whether any of the recipients has a non-ASCII address.
    pub(super) fn has_non_ascii(&self, recipients: &[RecipientIndex]) -> bool {
        recipients
            .iter()
            .any(|&index| self.message.email.recipient(index).is_some_and(|mailbox| !mailbox.address.is_ascii()))
    }
}

/// Dot-stuffs the content (RFC 5321, section 4.5.2). Only CRLF ends a line here: see [`has_bare_line_end`].
fn dot_stuff(content: Bytes) -> Bytes {
    if !content.starts_with(b".") && memmem::find(&content, b"\n.").is_none() {
        return content;
    }
    let mut stuffed = Vec::with_capacity(content.len() + content.len() / 64 + 16);
    if content.starts_with(b".") {
        stuffed.push(b'.');
    }
    let mut from = 0;
    for line_end in memmem::find_iter(&content, b"\r\n.") {
        stuffed.extend_from_slice(&content[from..line_end + 2]);
        stuffed.push(b'.');
        from = line_end + 2;
    }
    stuffed.extend_from_slice(&content[from..]);
    stuffed.into()
}

/// Converts an address for MAIL or RCPT; `None` if one of its characters could end the address or the command line. The
/// address was already validated when it was parsed. We check again because an injected command would also affect other
/// messages on the connection.
pub(super) fn command_address(address: &EmailAddress) -> Option<Address> {
    let (local, domain) = (address.local(), address.domain());
    let is_quoted = local.len() >= 2 && local.starts_with('"') && local.ends_with('"');
    let is_local_safe = !local.contains(char::is_control) && (is_quoted || !local.contains(PATH_DELIMITERS));
    let is_domain_safe = !domain.contains(char::is_control) && !domain.contains(PATH_DELIMITERS);
    if local.is_empty() || !is_local_safe || !is_domain_safe {
        return None;
    }
    Some(Address::new_dangerous(local, domain))
}

/// Whether there is a CR or LF that is not part of a CRLF. Servers disagree on whether it ends a line, so text that one
/// server treats as content may be a second message to the next server (SMTP smuggling).
fn has_bare_line_end(content: &[u8]) -> bool {
    let pairs = content.iter().zip(content.get(1..).unwrap_or_default());
    // Unlike `any`, `fold` does not stop early, so the compiler can use vector instructions.
    let has_unpaired = pairs.fold(false, |found, (&first, &second)| found | ((first == b'\r') != (second == b'\n')));
    has_unpaired || content.starts_with(b"\n") || content.ends_with(b"\r")
}

#[cfg(test)]
mod tests {
    use postrider_email::message::{ClientId, Mailbox};
    use time::OffsetDateTime;

    use super::*;

    fn data_of(content: &[u8]) -> Result<MessageData, LocalRefusal> {
        let mailbox = |address| Mailbox { name: None, address: EmailAddress::parse(address).expect("an address") };
        let email = Email::new(mailbox("from@sender.example"), vec![mailbox("to@there.example")]);
        let message = Message::new(ClientId::new("default"), OffsetDateTime::UNIX_EPOCH, email);
        MessageData::from_parts(Arc::new(message), String::new(), Bytes::copy_from_slice(content))
    }

    #[test]
    fn content_with_bare_line_ends_is_never_sent() {
        for end in [&b"\n.\r\n"[..], b"\r\n.\n", b"\r.\r", b"\n.\n", b"\r\n.\r"] {
            let content = [b"Subject: a\r\n\r\nb", end, b"MAIL FROM:<evil@there.example>\r\n"].concat();
            assert_eq!(data_of(&content).err(), Some(LocalRefusal::UnsafeContent), "{end:?}");
        }
        assert!(data_of(b"Subject: a\r\n\r\n.\r\n").is_ok());
    }

    #[test]
    fn dots_that_begin_a_line_are_doubled_and_the_final_dot_follows() {
        let table: [(&[u8], &[u8]); 8] = [
            (b"", b".\r\n"),
            (b"a\r\n", b"a\r\n.\r\n"),
            (b"a", b"a\r\n.\r\n"),
            (b".", b"..\r\n.\r\n"),
            (b".\r\n.\r\n", b"..\r\n..\r\n.\r\n"),
            (b"a\r\n.b\r\nc.\r\n", b"a\r\n..b\r\nc.\r\n.\r\n"),
            (b"a\r\n..\r\n", b"a\r\n...\r\n.\r\n"),
            (b"\r\n\r\n.", b"\r\n\r\n..\r\n.\r\n"),
        ];
        for (content, expected) in table {
            let data = data_of(content).expect("safe content");
            let mut sent = data.wire_form();
            assert_eq!(sent.copy_to_bytes(sent.remaining()), expected, "{:?}", String::from_utf8_lossy(content));
        }
    }

    #[test]
    fn only_crlf_ends_a_line() {
        let table: [(&[u8], bool); 9] = [
            (b"", false),
            (b"a\r\nb\r\n", false),
            (b"\r\n\r\n", false),
            (b"a\nb", true),
            (b"a\rb", true),
            (b"a\r\r\n", true),
            (b"\n", true),
            (b"a\r", true),
            (b"a\r\n\n.\r\n", true),
        ];
        for (content, expected) in table {
            assert_eq!(has_bare_line_end(content), expected, "{content:?}");
        }
    }
}
