//! Tests that the original of an email with the mistakes of a real program reads as its sender meant it.

use std::borrow::Cow;

use base64::{Engine as _, prelude::BASE64_STANDARD};
use mail_parser::{AddressList, Message, MessageParser};
use postrider_config as config;

use super::tests::{checked, original, refusal, request};
use crate::{message::Requirement, policy::MimeRequest};

const ADA: &str = "ada@example.org";
const HEADERS: &str = "From: shop@example.com\r\nTo: ada@example.org\r\nSubject: Order\r\n";
const MIXED: &str = "Content-Type: multipart/mixed; boundary=\"a b\"";
const PDF: &str = "Content-Type: application/pdf; name=a.pdf";

/// An email to Ada. Its data ends with a line end, as in SMTP.
fn submitted(data: impl AsRef<[u8]>) -> MimeRequest {
    let data = data.as_ref();
    let line_end = if data.ends_with(b"\r\n") { "" } else { "\r\n" };
    request(&[ADA], [data, line_end.as_bytes()].concat())
}

/// The email as a mail client reads it behind a relay, which gets the original unchanged.
fn shown_under(settings: &config::Policy, data: impl AsRef<[u8]>) -> Message<'static> {
    let draft = checked(settings, &submitted(data)).expect("it is accepted");
    let original = original(&draft.email);
    assert!(original.requirement < Requirement::Conversion);
    MessageParser::default().parse(&original.mime[..]).unwrap().into_owned()
}

fn shown(data: impl AsRef<[u8]>) -> Message<'static> {
    shown_under(&config::Policy::default(), data)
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

#[test]
fn mistakes_in_the_structure_are_repaired_and_hide_no_program() {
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
        let email = shown(&data);
        assert_eq!((text(&email).as_str(), files(&email)), ("Hello", vec![("a.pdf", b"%PDF-1.4".into())]), "{data}");

        let violations = refusal(&config::Policy::default(), &submitted(data.replace("a.pdf", "a.exe")));
        assert!(violations.contains("may be run as a program"), "{violations}");
    }
    let email = shown(format!(
        "{HEADERS}{MIXED}\r\nContent-Transfer-Encoding: base64\r\n\r\n{}",
        BASE64_STANDARD.encode(plain)
    ));
    assert_eq!(files(&email), [("a.pdf", b"%PDF-1.4".into())]);
}

#[test]
fn names_and_addresses_in_one_encoded_word_or_without_quotes_are_kept() {
    let word = |text: &str| format!("=?utf-8?b?{}?=", BASE64_STANDARD.encode(text));
    let (from, reply_to) = (word("Bücher <books@example.com>"), word("Jürgen Groß <bob@example.org>, cy@example.org"));
    let data = format!("From: {from}\r\nReply-To: {reply_to}\r\nTo: Lovelace, Ada <{ADA}>\r\n\r\nHello");
    let email = shown(data);
    assert_eq!(mailboxes(email.from()), ["Bücher|books@example.com"]);
    assert_eq!(mailboxes(email.reply_to()), ["Jürgen Groß|bob@example.org", "|cy@example.org"]);
    assert_eq!(mailboxes(email.to()), ["Lovelace, Ada|ada@example.org"]);
}

#[test]
fn a_name_with_an_unclosed_comment_or_quotation_is_kept() {
    let email = shown("From: Shop (EU <shop@example.com>\nReply-To: \"Help <help@example.com>\n\nHello");
    assert_eq!(mailboxes(email.from()), ["Shop (EU|shop@example.com"]);
    assert_eq!(mailboxes(email.reply_to()), ["Help|help@example.com"]);
}

#[test]
fn a_first_paragraph_that_quotes_a_header_arrives_as_text() {
    for body in [
        "The upload failed\nContent-Type: application/json\n\nPlease try again.",
        "The server answered:\nContent-Type: text/html\n\n<p>Not found</p>",
        "Hello Ada\nthe header\nContent-Type: text/csv\nis missing.",
        "Your upload failed with\nContent-Type: text/html\n\nBye <ada>",
        "Your upload failed with\nContent-Type: text/plain\n\nBye",
        "Your upload failed with\nContent-Type: multipart/form-data\n\nBye",
        "Hello Ada\nMIME-Version: 1.0\nis missing.",
    ] {
        assert_eq!(text(&shown(format!("{HEADERS}{body}"))), body);
    }
    let email = shown(format!("{HEADERS}Hello\nBcc: eve@example.org\nand goodbye"));
    assert_eq!((email.subject(), text(&email).as_str()), (Some("Order"), "Hello\nand goodbye"));
}

#[test]
fn a_bcc_that_goes_on_without_indentation_does_not_become_text() {
    for (rest, expected) in [
        ("Bcc: cy@example.org,\neve@example.org\n\nHello", "Hello"),
        ("Bcc: cy@example.org\nbob@example.org,\nL., Eve <eve@example.org>\nX-Mailer: PHP\n\nHello", "Hello"),
        ("Bcc:\neve@example.org\nHello", "Hello"),
        ("Hello\nBcc: cy@example.org,\neve@example.org\nand goodbye", "Hello\nand goodbye"),
        ("Bcc: eve@example.org\nWrite to <help@example.com>", "Write to <help@example.com>"),
        ("Bcc: eve@example.org,\nHello ada@example.org,\nwelcome", "Hello ada@example.org,\nwelcome"),
    ] {
        let email = shown(format!("{HEADERS}{rest}"));
        assert_eq!((email.subject(), text(&email).as_str()), (Some("Order"), expected));
        assert!(!String::from_utf8_lossy(email.raw()).contains("eve@"), "{rest}");
    }
}

#[test]
fn a_text_with_two_encodings_is_read_in_the_first() {
    for (first, second, expected) in [("7bit", "base64", "aGVsbG8="), ("base64", "7bit", "hello")] {
        let encodings = format!("Content-Transfer-Encoding: {first}\r\nContent-Transfer-Encoding: {second}");
        let email = shown(format!("{HEADERS}Content-Type: text/plain\r\n{encodings}\r\n\r\naGVsbG8="));
        assert_eq!(text(&email), expected);
    }
}

#[test]
fn data_files_in_plain_text_pass_under_their_own_types() {
    let settings = config::Policy { attachment_types: Some(vec!["text/plain".to_owned()]), ..Default::default() };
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
        assert_eq!(files(&shown_under(&settings, data(content))), [(name, content.as_bytes().into())]);
        for other in ["#!/bin/sh", "\x01\x02"] {
            assert!(!refusal(&settings, &submitted(data(other))).is_empty(), "{essence}");
        }
    }
}
