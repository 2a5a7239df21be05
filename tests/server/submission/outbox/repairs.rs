//! Emails with the mistakes of real programs arrive at a relay as a mail client shows them. The tables of
//! such mistakes are in `src/email/eml/mime_email/mistakes.rs`.

use std::borrow::Cow;

use base64::{Engine as _, prelude::BASE64_STANDARD};
use mail_parser::{Message, MessageParser};
use postrider_proto::v1::Status;
use postrider_test_support::smtp_client::queued_id;

use super::System;

const FROM: &str = "shop@example.com";
const ADA: &str = "ada@example.org";
const HEADERS: &str = "From: shop@example.com\r\nTo: ada@example.org\r\nSubject: Order\r\n";
const MIXED: &str = "Content-Type: multipart/mixed; boundary=\"a b\"";
const PDF: &str = "Content-Type: application/pdf; name=a.pdf";

impl System {
    /// Submits an email to Ada, and returns what the relay gets.
    async fn relayed(&self, data: impl AsRef<[u8]>) -> Message<'static> {
        let id = self.client().await.send(FROM, &[ADA], data).await;
        self.app.wait_for(&id, Status::SuccessSent).await;
        let mail = self.relay.inbox().all().pop().unwrap();
        let bytes = mail.content.bytes().unwrap();
        assert!(bytes.split(|byte| *byte == b'\n').all(|line| line.len() < 1_000 && !line.contains(&0)));
        MessageParser::default().parse(bytes).unwrap().into_owned()
    }
}

/// The body of a multipart with a text and a file.
fn parts(file_headers: &str, content: &str) -> String {
    format!("--a b\r\n\r\nHello\r\n--a b\r\n{file_headers}\r\n\r\n{content}\r\n--a b--\r\n")
}

fn text(email: &Message<'_>) -> String {
    email.body_text(0).unwrap().trim_end().replace('\r', "")
}

fn files<'a>(email: &'a Message<'_>) -> Vec<(&'a str, Cow<'a, [u8]>)> {
    email.attachments().map(|file| (file.attachment_name().unwrap(), file.decoded())).collect()
}

#[tokio::test]
async fn doubled_line_ends_do_not_turn_headers_into_text() {
    let system = System::start(|setup| setup).await;
    let email = format!("{HEADERS}Bcc: eve@example.org\r\n\r\nHello\r\n\r\n.\r\nAda\r\n");
    for line_end in ["\r\r\n", "\r\r\r\n", "\r\n\r\n"] {
        let email = system.relayed(email.replace("\r\n", line_end)).await;
        assert_eq!((email.subject(), text(&email).as_str()), (Some("Order"), "Hello\n\n.\nAda"), "{line_end:?}");
        assert!(!String::from_utf8_lossy(email.raw()).contains("eve@"));
    }
    system.app.finish().await;
}

#[tokio::test]
async fn a_file_without_an_encoding_keeps_its_bytes() {
    let system = System::start(|setup| setup).await;
    for (encoding, pdf) in
        [("8bit", "%PDF-1.4\nä\r\r\n\0\n%%EOF\r"), ("binary", "%PDF-1.4\n"), ("7bit", "%PDF-1.4\n\n")]
    {
        let body = parts(&format!("{PDF}\r\nContent-Transfer-Encoding: {encoding}"), pdf);
        let email = system.relayed(format!("{HEADERS}{MIXED}\r\n\r\n{body}")).await;
        assert_eq!(files(&email), [("a.pdf", pdf.as_bytes().into())]);
    }

    // curl doubles a dot only after CRLF.
    let (mut client, pdf) = (system.client().await, "%PDF-1.4\n.a\n..b");
    client.begin(FROM, &[ADA]).await;
    client.write(format!("{HEADERS}{MIXED}\r\n\r\n{}.\r\n", parts(PDF, pdf))).await;
    let id = queued_id(&client.reply().await).unwrap();
    system.app.wait_for(&id, Status::SuccessSent).await;
    let mail = system.relay.inbox().all().pop().unwrap();
    let email = MessageParser::default().parse(mail.content.bytes().unwrap()).unwrap();
    assert_eq!(files(&email), [("a.pdf", pdf.as_bytes().into())]);
    drop(client);
    system.app.finish().await;
}

#[tokio::test]
async fn only_the_part_with_a_long_line_is_encoded_again() {
    let system = System::start(|setup| setup).await;
    let html = "<p class=\"a\">Köln</p>".repeat(100);
    let headers = format!("{HEADERS}Sender: list@example.com\r\nCc: bob@example.org\r\n");
    let file = format!("\r\n--a b\r\n{PDF}\r\n\r\n%PDF-1.4\r\n--a b--\r\n");
    for (encoding, content) in [("8bit", html.clone()), ("base64", BASE64_STANDARD.encode(&html))] {
        let part = format!("Content-Type: text/html\r\nContent-Transfer-Encoding: {encoding}\r\n\r\n{content}");
        let email = system.relayed(format!("{headers}{MIXED}\r\n\r\n--a b\r\n{part}{file}")).await;
        assert_eq!(email.body_html(0).unwrap(), html);
        let whole = String::from_utf8_lossy(email.raw());
        assert!(whole.contains(&headers) && whole.ends_with(&file), "{whole}");
    }
    system.app.finish().await;
}

#[tokio::test]
async fn an_address_in_the_name_of_the_sender_stays_a_name() {
    let system = System::start(|setup| setup).await;
    let email = system.relayed("From: ada@example.org via Tracker <shop@example.com>\r\n\r\nHello").await;
    let senders = Vec::from_iter(email.from().unwrap().mailboxes().map(|it| (it.name(), it.address())));
    assert_eq!(senders, [(Some("ada@example.org via Tracker"), Some(FROM))]);
    system.app.finish().await;
}
