//! Emails in other languages and scripts, as a request and by SMTP. Each test also has the nearest input that stays as it
//! is.

use base64::{Engine as _, prelude::BASE64_STANDARD};
use postrider_config as config;
use time::OffsetDateTime;

use crate::{
    eml,
    message::{Email, EmailAddress, MessageId},
    policy::{Draft, DraftAttachment, DraftHeader, DraftMailbox, MimeRequest, Policy, tests::with_listed_types},
};

const GIF: &[u8] = b"GIF89a\x01\0\x01\0\0\0\0";

fn by_request(change: impl FnOnce(&mut Draft)) -> Option<Email> {
    let mailbox = |address: &str| DraftMailbox { address: address.to_owned(), name: String::new() };
    let (from, to) = (Some(mailbox("shop@shop.example")), vec![mailbox("ada@example.com")]);
    let mut draft = Draft { from, to, text: "Hello".to_owned(), ..Draft::default() };
    change(&mut draft);
    Policy::new(&config::Policy::default()).admit(draft).ok()
}

fn by_smtp_under(settings: &config::Policy, data: &str) -> Option<Email> {
    let (policy, now) = (Policy::new(settings), OffsetDateTime::now_utc());
    let recipients = vec![EmailAddress::parse("ada@example.com").unwrap()];
    let request = MimeRequest { mail_from: "shop@shop.example".to_owned(), recipients, data: data.into() };
    let draft = eml::read_mime(&request, MessageId::new_at(now), now, &policy).ok()?;
    policy.check_mime(&draft, now).ok().map(|()| draft.email)
}

fn by_smtp(data: &str) -> Option<Email> {
    by_smtp_under(&config::Policy::default(), data)
}

fn converted(data: &str) -> Email {
    eml::convert(&by_smtp(data).expect("it is accepted")).expect("it is converted")
}

fn mixed(parts: &[&str]) -> String {
    let parts: String = parts.iter().map(|part| format!("--x\n{part}\n")).collect();
    format!("Content-Type: multipart/mixed; boundary=x\n\n{parts}--x--\n")
}

fn file_part(headers: &str, content: &[u8]) -> String {
    format!("{headers}\nContent-Transfer-Encoding: base64\n\n{}", BASE64_STANDARD.encode(content))
}

fn with_pdf(parameters: &str) -> String {
    mixed(&["\nHello", &file_part(&format!("Content-Type: application/pdf; {parameters}"), b"%PDF-1.4")])
}

#[test]
fn direction_marks_pass_before_the_extension_of_a_document() {
    let data = |name: &str| with_pdf(&format!("name=\"=?utf-8?B?{}?=\"", BASE64_STANDARD.encode(name)));
    let name = "\u{200e}\u{2068}فاتورة\u{2069}.pdf";
    let file = DraftAttachment { filename: name.to_owned(), content: "%PDF-1.4".into(), ..Default::default() };
    for email in [converted(&data(name)), by_request(|draft| draft.attachments.push(file)).unwrap()] {
        assert_eq!(email.attachments[0].filename, "فاتورة.pdf");
    }
    assert!(by_smtp_under(&with_listed_types(), &data("\u{202b}חשבונית 1.2\u{202c}.pdf")).is_some());
    assert_eq!(converted(&data("חשבון.pdf\u{200f}")).attachments[0].filename, "חשבון.pdf");
    for extension in ["doc", "xls"] {
        assert!(by_smtp(&data(&name.replace("pdf", extension))).is_some(), "{extension}");
    }

    let any_type = config::Policy { attachment_types: Some(vec!["*/*".to_owned()]), ..Default::default() };
    for refused in [
        "\u{2067}a.pdf\u{2069}.exe",
        "\u{2067}a.pdf\u{2069}.exe. ",
        "a.ex\u{2069}e.",
        "a.b\u{200e}at",
        "a.exe/\u{200e}",
        "a.exe\u{2069}\t.pdf",
        "a.\u{2068}pdf",
        "a.pdf\u{2069}",
        "\u{2068}a\u{2069}",
        "a\u{202e}b.pdf",
        "a\u{202d}b.pdf",
    ] {
        for settings in [&any_type, &with_listed_types()] {
            assert!(by_smtp_under(settings, &data(refused)).is_none(), "{refused:?}");
        }
    }
}

#[test]
fn iso_2022_jp_may_have_one_escape_sequence_after_another() {
    let text = ["%Q", "%9", "%o", "!<", "%I"].map(|letter| format!("\x1b$B{letter}\x1b(B")).concat();
    let word = format!("=?iso-2022-jp?B?{}?=", BASE64_STANDARD.encode(&text));
    let body = format!("Content-Type: text/plain; charset=ISO-2022-JP\n\n{text}");
    let file = format!("Content-Type: application/pdf; name=\"{word}.pdf\"\n\n%PDF-1.4");
    let data = format!("From: {word} <shop@shop.example>\nSubject: {word}\n{}", mixed(&[&body, &file]));

    assert_eq!(by_smtp(&data).unwrap().subject, "パスワード");
    let email = converted(&data);
    assert_eq!((email.from.name.as_deref(), email.text.as_deref()), (Some("パスワード"), Some("パスワード")));
    assert_eq!(email.attachments[0].filename, "パスワード.pdf");
    assert_eq!(eml::read(data.into()).unwrap().draft.subject, "パスワード");

    assert_eq!(converted("Subject: =?iso-2022-jp?Q?=1B$B%=1B(B?=\n\nHello").subject, "\u{fffd}");
    assert_eq!(converted("\na\x1b(B\x1b[m b").text.as_deref(), Some("a\x1b(B\x1b[m b\n"));
}

#[test]
fn an_attached_p7m_file_is_no_encrypted_body() {
    let p7m =
        |name: &str| file_part(&format!("Content-Type: application/pkcs7-mime; name={name}"), b"\x30\x82\x01\0\x06");
    for (data, name) in [
        (mixed(&["\nHello", &p7m("invoice.xml.p7m")]), "invoice.xml.p7m"),
        (mixed(&[&p7m("invoice.xml.p7m")]), "invoice.xml.p7m"),
        (mixed(&["\nHello", &p7m("smime.p7m")]), "smime.p7m"),
    ] {
        assert_eq!(converted(&data).attachments[0].filename, name);
        assert!(by_smtp_under(&with_listed_types(), &data).is_none());
    }
    for data in [p7m("smime.p7m"), p7m("invoice.xml.p7m"), mixed(&[&p7m("smime.p7m"), "\nThe footer of a list"])] {
        let error = eml::convert(&by_smtp(&data).unwrap()).err().map(|error| error.to_string());
        assert_eq!(error.as_deref(), Some("a part is encrypted"), "{data}");
    }
}

#[test]
fn only_a_comment_in_another_script_is_dropped_from_a_header() {
    for (comment, kept) in [("(Отписаться)", ""), ("(Unsubscribe)", " (Unsubscribe)")] {
        let value = format!("<https://shop.example/u> {comment}");
        let header = DraftHeader { name: "List-Unsubscribe".to_owned(), value: value.clone() };
        let requested = by_request(|draft| draft.headers.push(header)).unwrap();
        for email in [requested, converted(&format!("List-Unsubscribe: {value}\n\nHello"))] {
            let values = Vec::from_iter(email.headers.iter().map(|header| header.value.clone()));
            assert_eq!(values, [format!("<https://shop.example/u>{kept}")]);
        }
    }
}

#[test]
fn an_image_is_shown_however_its_content_id_is_written() {
    for (id, url) in [
        ("cid:logo", "cid:logo"),
        ("< logo>", "cid:logo"),
        ("<CID:logo >", "cid:logo"),
        ("cid:my logo", "cid:my%20logo"),
        ("cid:logo", "cid:cid:logo"),
        ("cider", "cid:cider"),
    ] {
        let html = format!("<img src=\"{url}\">");
        let image = file_part(&format!("Content-Type: image/gif\nContent-ID: {id}"), GIF);
        let by_smtp = converted(&mixed(&[&format!("Content-Type: text/html\n\n{html}"), &image]));
        let (filename, content_id) = ("a.gif".to_owned(), id.to_owned());
        let file = DraftAttachment { filename, content: GIF.into(), content_id, ..Default::default() };
        let requested = by_request(|draft| (draft.html, draft.attachments) = (html, vec![file])).unwrap();
        for email in [requested, by_smtp] {
            let shown = email.attachments[0].content_id.as_ref().map(|id| format!("<img src=\"cid:{id}\">"));
            assert_eq!(email.html, shown, "{id}");
        }
    }
}

#[test]
fn a_file_name_that_is_folded_inside_its_quotes_is_unfolded() {
    for (parameters, name) in [
        ("name=\"Rechnung vom\n 3. Mai.pdf\"", "Rechnung vom 3. Mai.pdf"),
        ("name=\"=?utf-8?Q?M=C3=A4rz?= und\n April.pdf\"", "März und April.pdf"),
        ("name*0=\"Rechnung\n vom\";\n name*1=\" 3. Mai.pdf\"", "Rechnung vom 3. Mai.pdf"),
        ("name=\"=?utf-8?Q?M=C3=A4?=\n =?utf-8?Q?rz.pdf?=\"", "März.pdf"),
        ("name=\"a  b.pdf\"", "a  b.pdf"),
        ("charset=utf-8\n name=\"a.pdf\"", "a.pdf"),
    ] {
        assert_eq!(converted(&with_pdf(parameters)).attachments[0].filename, name, "{parameters}");
    }
}
