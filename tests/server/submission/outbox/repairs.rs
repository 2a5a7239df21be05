//! Emails with the mistakes of real programs arrive at a relay as a mail client shows them.

use std::borrow::Cow;

use base64::{Engine as _, prelude::BASE64_STANDARD};
use mail_parser::{AddressList, Message, MessageParser};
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

fn mailboxes(list: Option<AddressList<'_>>) -> Vec<String> {
    let mailboxes = list.into_iter().flat_map(|list| list.mailboxes());
    mailboxes.map(|it| format!("{}|{}", it.name().unwrap_or_default(), it.address().unwrap_or_default())).collect()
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
#[ignore = "slow"]
async fn mistakes_in_the_structure_are_repaired_and_hide_no_program() {
    let system = System::start(|setup| setup).await;
    let without_boundary = "Content-Type: multipart/alternative; charset=";
    let encoded = |name: &str| format!("{PDF}\r\nContent-Transfer-Encoding: {name}");
    let quoted = parts(&encoded("quoted-printable"), "%PDF=2D1.4");
    let plain = parts(PDF, "%PDF-1.4");
    for (headers, body) in [
        (format!("{MIXED}\r\n{without_boundary}"), plain.clone()),
        (format!("{without_boundary}\r\n{MIXED}"), plain.clone()),
        (format!("Content-Type: text/plain\r\n{MIXED}"), plain.clone()),
        (format!("{MIXED}\r\nContent-Transfer-Encoding: quoted-printable"), quoted),
        (format!("{MIXED}\r\nContent-Transfer-Encoding: base64"), plain.clone()),
        (MIXED.replace("a b", "a\r\n b"), plain.clone()),
        (MIXED.replace("=\"a b\"", "*=us-ascii''a%20b"), plain.clone()),
        (MIXED.replace("=\"a b\"", "*0=a; boundary*1=\" b\""), plain.clone()),
        (MIXED.replace(';', "\r\n"), plain.clone()),
        (format!("{MIXED}; name=parts"), plain.clone()),
        (MIXED.to_owned(), format!("Content-Type: text/plain\r\n\r\n{plain}")),
        (MIXED.to_owned(), parts(&format!("{PDF}\r\nContent-Type: application/octet-stream"), "%PDF-1.4")),
        (MIXED.to_owned(), parts(&encoded("quoted-printable;"), "%PDF=2D1.4")),
        (MIXED.to_owned(), parts(&encoded("Quoted Printable"), "%PDF=2D1.4")),
        (MIXED.to_owned(), parts(&encoded("base64 (a file)"), "JVBERi0xLjQ=")),
        (MIXED.to_owned(), parts(&encoded("base64"), "JVBERi0xLjQ=\r\n\r\nfooter added")),
        (MIXED.to_owned(), parts(&encoded("x-uuencode"), "begin 644 a\r\n()5!$1BTQ+C0\r\n`\r\nend")),
    ] {
        let data = format!("{HEADERS}{headers}\r\n\r\n{body}");
        let email = system.relayed(&data).await;
        assert_eq!((text(&email).as_str(), files(&email)), ("Hello", vec![("a.pdf", b"%PDF-1.4".into())]), "{data}");

        let reply = system.client().await.try_send(FROM, &[ADA], data.replace("a.pdf", "a.exe")).await;
        assert!(reply.starts_with("554 ") && reply.contains("may be run as a program"), "{reply}");
    }
    let email = system
        .relayed(format!(
            "{HEADERS}{MIXED}\r\nContent-Transfer-Encoding: base64\r\n\r\n{}",
            BASE64_STANDARD.encode(plain)
        ))
        .await;
    assert_eq!(files(&email), [("a.pdf", b"%PDF-1.4".into())]);
    system.app.finish().await;
}

#[tokio::test]
async fn an_address_in_the_name_of_the_sender_stays_a_name() {
    let system = System::start(|setup| setup).await;
    let email = system.relayed("From: ada@example.org via Tracker <shop@example.com>\r\n\r\nHello").await;
    assert_eq!(mailboxes(email.from()), ["ada@example.org via Tracker|shop@example.com"]);
    system.app.finish().await;
}

#[tokio::test]
async fn names_and_addresses_in_one_encoded_word_or_without_quotes_are_kept() {
    let system = System::start(|setup| setup).await;
    let word = |text: &str| format!("=?utf-8?b?{}?=", BASE64_STANDARD.encode(text));
    let (from, reply_to) = (word("Bücher <books@example.com>"), word("Jürgen Groß <bob@example.org>, cy@example.org"));
    let data = format!("From: {from}\r\nReply-To: {reply_to}\r\nTo: Lovelace, Ada <{ADA}>\r\n\r\nHello");
    let email = system.relayed(data).await;
    assert_eq!(mailboxes(email.from()), ["Bücher|books@example.com"]);
    assert_eq!(mailboxes(email.reply_to()), ["Jürgen Groß|bob@example.org", "|cy@example.org"]);
    assert_eq!(mailboxes(email.to()), ["Lovelace, Ada|ada@example.org"]);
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
async fn a_first_paragraph_that_quotes_a_header_arrives_as_text() {
    let system = System::start(|setup| setup).await;
    for body in [
        "The upload failed\nContent-Type: application/json\n\nPlease try again.",
        "The server answered:\nContent-Type: text/html\n\n<p>Not found</p>",
        "Hello Ada\nthe header\nContent-Type: text/csv\nis missing.",
        "Your upload failed with\nContent-Type: text/html\n\nBye <ada>",
        "Your upload failed with\nContent-Type: text/plain\n\nBye",
        "Your upload failed with\nContent-Type: multipart/form-data\n\nBye",
        "Hello Ada\nMIME-Version: 1.0\nis missing.",
    ] {
        assert_eq!(text(&system.relayed(format!("{HEADERS}{body}")).await), body);
    }
    let email = system.relayed(format!("{HEADERS}Hello\nBcc: eve@example.org\nand goodbye")).await;
    assert_eq!((email.subject(), text(&email).as_str()), (Some("Order"), "Hello\nand goodbye"));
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
async fn data_files_in_plain_text_pass_under_their_own_types() {
    let system = System::start(|setup| setup.set("policy.attachment_types", serde_json::json!(["text/plain"]))).await;
    for (essence, name, content) in [
        ("application/sql", "a.sql", "select 1;"),
        ("application/x-pem-file", "a.pem", "-----BEGIN CERTIFICATE-----"),
        ("application/x-x509-ca-cert", "a.crt", "-----BEGIN CERTIFICATE-----"),
        ("application/EDIFACT", "a.edi", "UNA:+.? '"),
        ("application/edi-x12", "a.edi", "ISA*00*"),
        ("x-application/zpl", "a.zpl", "^XA^XZ"),
    ] {
        let data = |content| {
            format!("{HEADERS}{MIXED}\r\n\r\n{}", parts(&format!("Content-Type: {essence}; name={name}"), content))
        };
        assert_eq!(files(&system.relayed(data(content)).await), [(name, content.as_bytes().into())]);
        for other in ["#!/bin/sh", "\x01\x02"] {
            assert!(system.client().await.try_send(FROM, &[ADA], data(other)).await.starts_with("554 "), "{essence}");
        }
    }
    system.app.finish().await;
}

#[tokio::test]
async fn a_bcc_that_goes_on_without_indentation_does_not_become_text() {
    let system = System::start(|setup| setup).await;
    for (rest, expected) in [
        ("Bcc: cy@example.org,\neve@example.org\n\nHello", "Hello"),
        ("Bcc: cy@example.org\nbob@example.org,\nL., Eve <eve@example.org>\nX-Mailer: PHP\n\nHello", "Hello"),
        ("Bcc:\neve@example.org\nHello", "Hello"),
        ("Hello\nBcc: cy@example.org,\neve@example.org\nand goodbye", "Hello\nand goodbye"),
        ("Bcc: eve@example.org\nWrite to <help@example.com>", "Write to <help@example.com>"),
        ("Bcc: eve@example.org,\nHello ada@example.org,\nwelcome", "Hello ada@example.org,\nwelcome"),
    ] {
        let email = system.relayed(format!("{HEADERS}{rest}")).await;
        assert_eq!((email.subject(), text(&email).as_str()), (Some("Order"), expected));
        assert!(!String::from_utf8_lossy(email.raw()).contains("eve@"), "{rest}");
    }
    system.app.finish().await;
}

#[tokio::test]
async fn a_text_with_two_encodings_is_read_in_the_first() {
    let system = System::start(|setup| setup).await;
    for (first, second, expected) in [("7bit", "base64", "aGVsbG8="), ("base64", "7bit", "hello")] {
        let encodings = format!("Content-Transfer-Encoding: {first}\r\nContent-Transfer-Encoding: {second}");
        let email = system.relayed(format!("{HEADERS}Content-Type: text/plain\r\n{encodings}\r\n\r\naGVsbG8=")).await;
        assert_eq!(text(&email), expected);
    }
    system.app.finish().await;
}

#[tokio::test]
async fn a_name_with_an_unclosed_comment_or_quotation_is_kept() {
    let system = System::start(|setup| setup).await;
    let email = system.relayed("From: Shop (EU <shop@example.com>\nReply-To: \"Help <help@example.com>\n\nHello").await;
    assert_eq!(mailboxes(email.from()), ["Shop (EU|shop@example.com"]);
    assert_eq!(mailboxes(email.reply_to()), ["Help|help@example.com"]);
    system.app.finish().await;
}
