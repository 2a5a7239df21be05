//! Remembers the envelope and the headers of an email, so that its refusal can say which email it was.

use mail_parser::MessageParser;
use memchr::memmem;
use postrider_email::{eml, message::SubjectPrivacy, policy::own_headers};
use postrider_intake::EmailSummary;
use postrider_net::smtp::{Path, Syntax};

/// How many bytes at the start of an email are kept to read its headers from.
const MAX_HEAD_BYTES: usize = 16 * 1024;

/// What is known of an email so far. It outlasts the email's data, which is freed when a limit is exceeded.
#[derive(Default)]
pub(super) struct Outline {
    envelope: EmailSummary,
    head: Vec<u8>,
}

impl Outline {
    /// Begins an email with the arguments of MAIL.
    pub(super) fn new(arguments: &str) -> Self {
        Self {
            envelope: EmailSummary { sender: address(arguments, "FROM"), ..EmailSummary::default() },
            head: Vec::new(),
        }
    }

    /// Adds the recipient in the arguments of a RCPT that was accepted.
    pub(super) fn add_recipient(&mut self, arguments: &str) {
        if self.envelope.recipients.len() < EmailSummary::MAX_ADDRESSES {
            self.envelope.recipients.push(address(arguments, "TO"));
        }
    }

    pub(super) fn add_data(&mut self, piece: &[u8]) {
        let room = MAX_HEAD_BYTES - self.head.len();
        self.head.extend_from_slice(&piece[..piece.len().min(room)]);
    }

    /// Combines the envelope with the headers, as far as they can be read. The body is not parsed.
    pub(super) fn summary(&self) -> EmailSummary {
        // Without carriage returns, every kind of line end is a line feed.
        let mut head: Vec<u8> = self.head.iter().copied().filter(|byte| *byte != b'\r').collect();
        head.truncate(memmem::find(&head, b"\n\n").unwrap_or(head.len()));
        head.extend_from_slice(b"\n\n");
        let Some(email) = MessageParser::new().parse_headers(&head) else { return self.envelope.clone() };

        let raw = |name: &'static str| str::from_utf8(email.headers().get(name)?.raw_value()).ok();
        let header = |name| raw(name).map(|value| EmailSummary::name(value.trim()));
        let headers = [email.from(), email.reply_to(), email.to(), email.cc(), email.bcc()];
        let named =
            headers.into_iter().flatten().flat_map(|list| list.mailboxes()).filter_map(|mailbox| mailbox.address());
        let from = email.from().and_then(|list| list.first()).and_then(|mailbox| mailbox.address());
        // The parser's own decoding is left for bytes that are not UTF-8.
        let subject = raw("Subject").map(eml::decode_words);
        let envelope_sender = self.envelope.sender.as_str();
        EmailSummary {
            sender: EmailSummary::name(from.unwrap_or(envelope_sender)),
            recipients: self.envelope.recipients.clone(),
            other_addresses: EmailSummary::addresses([envelope_sender].into_iter().chain(named)),
            subject: EmailSummary::text(subject.as_deref().or(email.subject()).unwrap_or_default().trim()),
            message_id_header: EmailSummary::name(email.message_id().unwrap_or_default()),
            idempotency_key: header(own_headers::IDEMPOTENCY_KEY)
                .or_else(|| header(own_headers::RESEND_KEY))
                .unwrap_or_default(),
            correlation_id: header(own_headers::CORRELATION_ID).unwrap_or_default(),
            phrase: None,
            privacy: SubjectPrivacy::of_request(eml::has_sensitive_mark(&self.head)),
        }
    }
}

/// Returns the address in the arguments of MAIL or RCPT, or all of them if they are malformed.
pub(super) fn address(arguments: &str, keyword: &str) -> String {
    EmailSummary::name(Path::parse(arguments, keyword, Syntax::Lenient).map_or(arguments, |path| path.address))
}
