//! Emails of about 5 KB that all differ and compress well, in the form of each way in.

use base64::{Engine as _, prelude::BASE64_STANDARD};
use mail_parser::MessageParser;
use postrider_proto::v1::{Attachment, Mailbox, SendEmailRequest};
use serde_json::{Value, json};

use super::caller::email_to;

/// A word that is only in the text and in the attachment.
pub const BODY_WORD: &str = "Confidential";

pub const SENDER: &str = "billing@shop.example";

/// The invoice with that number.
#[derive(Clone, Copy, Debug)]
pub struct Invoice(pub usize);

impl Invoice {
    pub fn recipient(self) -> String {
        format!("reader-{}@example.net", self.0)
    }

    pub fn reply_to(self) -> String {
        format!("clerk-{}@shop.example", self.0)
    }

    /// An address that only the headers of [`Invoice::mime`] have.
    pub fn copied(self) -> String {
        format!("copied-{}@example.org", self.0)
    }

    pub fn subject(self) -> String {
        format!("Invoice R{}X", self.0)
    }

    pub fn text(self) -> String {
        let lines: Vec<_> = (0..70).map(|line| format!("{BODY_WORD} position {line} of invoice {}", self.0)).collect();
        lines.join("\r\n")
    }

    pub fn pdf(self) -> Vec<u8> {
        format!("%PDF-1.7\n{}", format!("({BODY_WORD} invoice {}) Tj\n", self.0).repeat(70)).into_bytes()
    }

    /// A request with a key of its own.
    pub fn request(self) -> SendEmailRequest {
        self.request_to(&self.recipient())
    }

    /// The same for another recipient.
    pub fn request_to(self, address: &str) -> SendEmailRequest {
        let mut request = email_to(address);
        let email = request.email.as_mut().unwrap();
        (email.subject, email.text) = (self.subject(), self.text());
        email.reply_to = vec![Mailbox { address: self.reply_to(), name: String::new() }];
        email.attachments = vec![pdf_attachment(self.pdf())];
        request
    }

    /// The argument of the SQL function.
    pub fn json(self) -> Value {
        let content = BASE64_STANDARD.encode(self.pdf());
        json!({"email": {
            "from": {"address": SENDER},
            "to": [{"address": self.recipient()}],
            "subject": self.subject(),
            "text": self.text(),
            "attachments": [{"filename": "invoice.pdf", "contentType": "application/pdf", "content": content}],
        }})
    }

    /// The email as a client submits it by SMTP.
    pub fn mime(self) -> String {
        let lines: Vec<_> = self.pdf().chunks(57).map(|line| BASE64_STANDARD.encode(line)).collect();
        let (to, cc, subject, text) = (self.recipient(), self.copied(), self.subject(), self.text());
        format!(
            "From: {SENDER}\r\nTo: {to}\r\nCc: {cc}\r\nSubject: {subject}\r\nMessage-ID: <{number}@shop.example>\r\n\
             Date: Tue, 1 Dec 2026 10:00:00 +0000\r\nMIME-Version: 1.0\r\n\
             Content-Type: multipart/mixed; boundary=b\r\n\r\n\
             --b\r\nContent-Type: text/plain\r\n\r\n{text}\r\n\
             --b\r\nContent-Type: application/pdf\r\nContent-Disposition: attachment; filename=invoice.pdf\r\n\
             Content-Transfer-Encoding: base64\r\n\r\n{pdf}\r\n--b--\r\n",
            number = self.0,
            pdf = lines.join("\r\n"),
        )
    }

    /// Checks that the MIME has its subject, text and attachment.
    #[track_caller]
    pub fn assert_whole(self, mime: &[u8]) {
        let email = MessageParser::default().parse(mime).expect("an email");
        assert_eq!(email.subject(), Some(self.subject().as_str()));
        assert!(email.body_text(0).expect("a text").lines().eq(self.text().lines()), "the text of {self:?} differs");
        let files: Vec<_> = email.attachments().map(|file| (file.attachment_name(), file.decoded())).collect();
        assert!(files == [(Some("invoice.pdf"), self.pdf().into())], "the attachment of {self:?} differs");
    }
}

pub fn pdf_attachment(content: Vec<u8>) -> Attachment {
    let (filename, content_type) = ("invoice.pdf".into(), "application/pdf".into());
    Attachment { filename, content_type, content: content.into(), ..Default::default() }
}
