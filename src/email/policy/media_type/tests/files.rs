//! Tests of whole emails with one file: whether it is sent, and under which name and type.

use base64::{Engine as _, prelude::BASE64_STANDARD};
use bytes::Bytes;
use mail_parser::{Message, MessageParser};
use postrider_config as config;
use time::OffsetDateTime;

use super::zip;
use crate::{
    eml::read_mime,
    message::{self, ClientId, EmailAddress, MessageId, mime},
    policy::{Draft, DraftAttachment, MimeRequest, Policy, Violations, tests::draft},
};

const PDF: &[u8] = b"%PDF-1.7\n";
const IS_EMPTY: &str = "is empty or missing; only a text file";

fn attaching(name: &str, content: &[u8]) -> Draft {
    let content = Bytes::copy_from_slice(content);
    Draft { attachments: vec![DraftAttachment { filename: name.into(), content, ..Default::default() }], ..draft() }
}

/// The email as a mail client reads it, or why it is refused.
fn by_fields(settings: &config::Policy, draft: Draft) -> Result<Message<'static>, String> {
    let email = Policy::new(settings).admit(draft).map_err(describe)?;
    let rendered =
        mime::render(&message::Message::new(ClientId::new("shop"), OffsetDateTime::now_utc(), email)).unwrap();
    Ok(MessageParser::new().parse(&rendered[..]).unwrap().into_owned())
}

fn with_file(name: &str, content: &[u8]) -> Result<Message<'static>, String> {
    by_fields(&config::Policy::default(), attaching(name, content))
}

/// Checks a MIME email with a text and this part.
fn by_smtp(headers: &str, content: &[u8]) -> Result<(), String> {
    let data = format!(
        "From: shop@example.com\r\nMIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n\
         --b\r\n\r\nEnclosed.\r\n--b\r\n{headers}\r\nContent-Transfer-Encoding: base64\r\n\r\n{}\r\n--b--\r\n",
        BASE64_STANDARD.encode(content)
    );
    let recipients = vec![EmailAddress::parse("ada@example.org").unwrap()];
    let request = MimeRequest { mail_from: "shop@example.com".to_owned(), recipients, data: data.into_bytes() };
    let policy = Policy::new(&config::Policy::default());
    let now = OffsetDateTime::now_utc();
    let read = read_mime(&request, MessageId::new_at(now), now, &policy).map_err(describe)?;
    policy.check_mime(&read, now).map_err(describe)
}

fn describe(violations: Violations) -> String {
    Vec::from_iter(violations.listed().iter().map(|violation| violation.description.as_str())).join("; ")
}

/// An archive in which each file has this content.
fn archive_of(names: &[&str], content: &[u8]) -> Vec<u8> {
    let content = str::from_utf8(content).unwrap();
    zip(&Vec::from_iter(names.iter().map(|name| (*name, content))))
}

fn file_name(sent: Result<Message<'_>, String>) -> String {
    sent.unwrap().attachments().next().unwrap().attachment_name().unwrap().to_owned()
}

fn file_type(sent: Result<Message<'_>, String>) -> String {
    sent.unwrap().attachments().next().unwrap().content_type().unwrap().subtype().unwrap().to_owned()
}

#[track_caller]
fn assert_refused<T>(result: Result<T, String>, cause: &str) {
    let error = result.map(drop).expect_err(cause);
    assert!(error.contains(cause), "{error}");
}

#[test]
fn an_empty_logo_or_output_of_a_job_does_not_stop_its_email() {
    for part in [
        "image/png; name=logo.png\r\nContent-ID: <logo>",
        "image/png\r\nContent-Disposition: inline; filename=logo.png",
        "application/octet-stream; name=logo.png\r\nContent-ID: <logo>",
        "application/octet-stream; name=stderr",
        "inode/x-empty; name=job.err",
        "application/json; name=export.json",
    ] {
        by_smtp(&format!("Content-Type: {part}"), b"").expect(part);
    }
    for part in [
        "image/png; name=ticket.png",
        "application/octet-stream; name=scan.jpeg",
        "application/pdf; name=invoice.pdf\r\nContent-Disposition: inline\r\nContent-ID: <invoice>",
    ] {
        assert_refused(by_smtp(&format!("Content-Type: {part}"), b""), IS_EMPTY);
    }
    for name in ["stderr", "export.json"] {
        assert_eq!(file_name(with_file(name, b"")), name);
    }
    let logo = DraftAttachment { filename: "logo.png".into(), content_id: "logo".into(), ..Default::default() };
    let email = Draft { html: "<img src=\"cid:logo\">".into(), attachments: vec![logo], ..draft() };
    by_fields(&config::Policy::default(), email).unwrap();
}

#[test]
fn a_title_with_a_colon_is_no_program() {
    let title = "Vue.js: Course certificate.pdf";
    assert_eq!(file_name(with_file(title, PDF)), "Vue.js_ Course certificate.pdf");
    with_file("all.zip", &archive_of(&[title], PDF)).unwrap();
    by_smtp(&format!("Content-Type: application/pdf; name=\"{title}\""), PDF).unwrap();
    for name in ["a.js::$DATA", "a.js: ", "Course: a.js"] {
        assert_refused(with_file("all.zip", &archive_of(&[name], PDF)), "a file \".js\"");
        let submitted = by_smtp(&format!("Content-Type: application/pdf; name=\"{name}\""), PDF);
        assert_refused(submitted, "ends in \".js\"");
    }
}

#[test]
fn a_file_gets_a_name_that_its_recipient_can_open() {
    let (long, shortened) = ("я".repeat(150) + ".pdf", "я".repeat(125) + ".pdf");
    for (name, content, expected) in [
        ("./invoices/7.pdf", PDF, "invoices_7.pdf"),
        ("..\\..\\7.pdf", PDF, "7.pdf"),
        ("", PDF, "attachment.pdf"),
        (".pdf", PDF, "attachment.pdf"),
        ("", b"Hello", "attachment.txt"),
        (".env", b"A=1", ".env"),
        (&long, PDF, &shortened),
    ] {
        assert_eq!(file_name(with_file(name, content)), expected);
    }
    assert_refused(with_file(&("n".repeat(300) + ".exe"), PDF), "ends in \".exe\"");
}

#[test]
fn a_program_is_found_in_an_unusual_archive() {
    // bsdtar fills the last block of 10,240 bytes with zeros when it writes to a pipe.
    let from_pipe = |mut archive: Vec<u8>| {
        archive.resize(10_240, 0);
        archive
    };
    let program = archive_of(&["a.pdf", "setup.exe"], PDF);
    let twice = archive_of(&["a.pdf", "a.pdf", "setup.exe"], PDF);
    for archive in [from_pipe(program.clone()), [&program[..], b"\r\n"].concat(), twice] {
        assert_refused(with_file("all.zip", &archive), "a file \".exe\"");
    }
    let macros = from_pipe(archive_of(&["[Content_Types].xml", "word/vbaProject.bin"], PDF));
    assert_refused(with_file("letter.docx", &macros), "can run code");
    with_file("all.zip", &from_pipe(archive_of(&["a.pdf"], PDF))).unwrap();
}

fn workbook(other_part: &str) -> Vec<u8> {
    let types = r#"<Types><Default Extension="bin" ContentType="application/vnd.ms-excel.sheet.binary.macroEnabled.main"/></Types>"#;
    archive_of(&["[Content_Types].xml", "xl/workbook.bin", other_part], types.as_bytes())
}

/// It has a script element and frames even without macros.
fn flat_document(libraries: &str) -> Vec<u8> {
    let xml = format!(
        r#"<?xml version="1.0" encoding="UTF-8"?>
        <office:document xmlns:office="urn:oasis:names:tc:opendocument:xmlns:office:1.0"
          xmlns:xhtml="http://www.w3.org/1999/xhtml" office:mimetype="application/vnd.oasis.opendocument.text">
        <office:scripts><office:script script:language="ooo:Basic"><ooo:libraries>{libraries}</ooo:libraries>
        </office:script></office:scripts><office:body><draw:frame/></office:body></office:document>"#
    );
    xml.into_bytes()
}

#[test]
fn a_format_that_can_have_macros_is_sent_without_them() {
    let sent = with_file("sales.xlsb", &workbook("xl/styles.bin"));
    assert_eq!(file_type(sent), "vnd.ms-excel.sheet.binary.macroenabled.12");
    let sent = with_file("letter.fodt", &flat_document(""));
    assert_eq!(file_type(sent), "vnd.oasis.opendocument.text-flat-xml");
    for (name, content) in [
        ("sales.xlsb", workbook("xl/vbaProject.bin")),
        ("sales.xlsb", workbook("xl/macrosheets/sheet1.bin")),
        ("letter.fodt", flat_document("<ooo:module><ooo:source-code>Sub Main</ooo:source-code></ooo:module>")),
    ] {
        assert_refused(with_file(name, &content), "can run code");
    }
}

#[test]
fn a_list_that_names_a_type_with_macros_allows_its_files_without_them() {
    let types = ["application/vnd.ms-excel.sheet.macroenabled.12", "application/x-opendocument-macros", "text/xml"];
    let settings = config::Policy { attachment_types: Some(types.map(str::to_owned).into()), ..Default::default() };
    by_fields(&settings, attaching("sales.xlsb", &workbook("xl/styles.bin"))).unwrap();
    by_fields(&settings, attaching("letter.fodt", &flat_document(""))).unwrap();
}
