//! Tests of what is accepted and refused, with the messages that callers read.

use std::collections::BTreeMap;

use base64::{Engine as _, prelude::BASE64_STANDARD};
use bytes::Bytes;
use postrider_config as config;
use rand::{RngExt, SeedableRng, rngs::StdRng};

use super::{Draft, DraftAttachment, DraftHeader, DraftMailbox, Policy, Violation, headers::NOT_FOLLOWED};
use crate::message::{ClientId, Email, Mailbox, Message, mime};

fn mailbox(address: &str) -> DraftMailbox {
    DraftMailbox { address: address.to_owned(), name: String::new() }
}

fn named(name: &str) -> DraftMailbox {
    DraftMailbox { address: "ann@example.com".to_owned(), name: name.to_owned() }
}

fn header(name: &str, value: &str) -> DraftHeader {
    DraftHeader { name: name.to_owned(), value: value.to_owned() }
}

fn file(filename: &str, content: &'static [u8]) -> DraftAttachment {
    DraftAttachment { filename: filename.to_owned(), content: Bytes::from_static(content), ..Default::default() }
}

fn image(content_id: &str) -> DraftAttachment {
    let content_id = content_id.to_owned();
    DraftAttachment { content_id, ..file("a.gif", b"GIF89a\x01\0\x01\0\0\0\0") }
}

pub(crate) fn draft() -> Draft {
    Draft {
        from: Some(mailbox("shop@shop.example")),
        to: vec![mailbox("ann@example.com")],
        text: "Hello".to_owned(),
        ..Default::default()
    }
}

/// The default settings with the list of attachment types that the manual shows.
pub(crate) fn with_listed_types() -> config::Policy {
    let (_, list) = include_str!("../../../docs/configuration.md").split_once("\nattachment_types = [").unwrap();
    let types = list.split_once(']').unwrap().0.split('"').skip(1).step_by(2).map(str::to_owned).collect();
    config::Policy { attachment_types: Some(types), ..Default::default() }
}

fn violations_under(settings: &config::Policy, draft: Draft) -> Vec<String> {
    let violations = Policy::new(settings).admit(draft).err().unwrap_or_default();
    violations.listed().iter().map(|Violation { field, description }| format!("{field} {description}")).collect()
}

fn violations_of(draft: Draft) -> Vec<String> {
    violations_under(&with_listed_types(), draft)
}

#[test]
fn an_address_inside_another_is_not_allowed_by_its_domain() {
    let recipients = ["example.com", "*.example.com", "odd%one@example.com"].map(str::to_owned).into();
    let settings = config::Policy { recipients, ..with_listed_types() };
    let refused = |address| !violations_under(&settings, Draft { to: vec![mailbox(address)], ..draft() }).is_empty();
    for address in
        ["ada%shop.example@example.com", "\"ada@shop.example\"@example.com", "shop.example!ada@mail.example.com"]
    {
        assert!(refused(address), "{address}");
    }
    for address in ["ada@example.com", "ada+shop.example@mail.example.com", "odd%one@example.com"] {
        assert!(!refused(address), "{address}");
    }
}

#[test]
fn a_valid_email_is_accepted_unchanged() {
    let input = Draft {
        from: Some(DraftMailbox { address: "Rechnung@MÜNCHEN.example".into(), name: "Müller & Söhne".into() }),
        to: vec![named("Иван"), mailbox("bob@example.com")],
        cc: vec![mailbox("cc@example.com")],
        bcc: vec![mailbox("bcc@example.com")],
        reply_to: vec![mailbox("ann@example.com"), mailbox("ann@example.com")],
        subject: "я".repeat(998),
        html: "<img src='cid:logo(1)@shop'>".into(),
        attachments: vec![file("счёт.pdf", b"%PDF-1.7\n"), image("logo(1)@shop"), file("rows.csv", b"a;b")],
        headers: vec![header("List-Unsubscribe", "<https://shop.example/u>"), header("X-Note", "привет")],
        tags: vec!["t".repeat(64); 10],
        metadata: (0..50).map(|n| (format!("{n:064}"), "v".repeat(500))).collect(),
        document_type: "INVOICE_2".into(),
        ..draft()
    };
    let email = Policy::new(&with_listed_types()).admit(input).expect("valid");
    assert_eq!(email.from.address.as_str(), "Rechnung@xn--mnchen-3ya.example");
    assert_eq!(email.from.name.as_deref(), Some("Müller & Söhne"));
    assert_eq!(email.recipient_count(), 4);
    assert_eq!(email.to[1].name, None);
    assert_eq!((email.text.as_deref(), email.html.as_deref()), (Some("Hello"), Some("<img src='cid:logo(1)@shop'>")));
    let types: Vec<_> = email.attachments.iter().map(|a| a.content_type.as_str()).collect();
    assert_eq!(types, ["application/pdf", "image/gif", "text/csv"]);
    let ids: Vec<_> = email.attachments.iter().map(|a| a.content_id.as_deref()).collect();
    assert_eq!(ids, [None, Some("logo(1)@shop"), None]);
    assert_eq!(email.headers.iter().map(|h| h.name.as_str()).collect::<Vec<_>>(), ["List-Unsubscribe", "X-Note"]);
    assert_eq!((email.tags.len(), email.metadata.len()), (10, 50));
    assert_eq!(email.document_type.as_deref(), Some("INVOICE_2"));
}

#[test]
fn senders_and_recipients_are_refused_with_the_reason() {
    let from = |mailbox| Draft { from: Some(mailbox), ..draft() };
    let to = |mailbox| Draft { to: vec![mailbox], ..draft() };
    let many = Draft { bcc: (0..100).map(|n| mailbox(&format!("u{n}@b.example"))).collect(), ..draft() };
    let table = [
        (Draft { from: None, ..draft() }, "email.from is required"),
        (from(mailbox("")), "email.from.address is empty"),
        (from(mailbox("shop")), "email.from.address has no \"@\""),
        (
            Draft { to: vec![], ..draft() },
            "email.to is empty, and so are email.cc and email.bcc; at least one recipient is required",
        ),
        (
            Draft { cc: vec![mailbox("a@b.example"), mailbox("a@[1.2.3.4]")], ..draft() },
            "email.cc[1].address has an IP address for a domain, which is not accepted",
        ),
        (
            Draft { bcc: vec![mailbox("a@b c")], ..draft() },
            "email.bcc[0].address has white space or an invisible character in it",
        ),
        (Draft { reply_to: vec![mailbox("a")], ..draft() }, "email.reply_to[0].address has no \"@\""),
        (
            Draft { reply_to: vec![mailbox("a@b.example"); 26], ..draft() },
            "email.reply_to names 26 mailboxes; the limit is 25",
        ),
        (many, "email.to names 101 recipients together with email.cc and email.bcc; the limit is 100"),
        (to(named(&"n".repeat(257))), "email.to[0].name has 257 characters; the limit is 256"),
    ];
    for (draft, expected) in table {
        assert_eq!(violations_of(draft), [expected]);
    }
}

#[test]
fn a_duplicate_recipient_gets_the_email_once() {
    let input = Draft {
        to: vec![named("Ann"), mailbox("bob@example.com ")],
        cc: vec![mailbox("ANN@example.com"), mailbox("cc@example.com")],
        bcc: vec![mailbox("cc@example.com"), mailbox("bob@example.com")],
        ..draft()
    };
    let email = Policy::new(&with_listed_types()).admit(input).expect("valid");
    let addresses = |list: &[Mailbox]| list.iter().map(|m| m.address.as_str().to_owned()).collect::<Vec<_>>();
    assert_eq!(addresses(&email.to), ["ann@example.com", "bob@example.com"]);
    assert_eq!((addresses(&email.cc), addresses(&email.bcc)), (vec!["cc@example.com".to_owned()], vec![]));
    assert_eq!(email.to[0].name.as_deref(), Some("Ann"));
}

#[test]
fn subjects_and_bodies_are_refused_with_the_reason() {
    for (subject, text, expected) in [
        ("s".repeat(10_000), "Hello", "email.subject has 10000 characters; the limit is 998"),
        (String::new(), "", "email.text is empty, and so is email.html; at least one of them is required"),
    ] {
        assert_eq!(violations_of(Draft { subject, text: text.into(), ..draft() }), [expected]);
    }
}

#[test]
fn headers_are_refused_with_the_reason() {
    for (headers, expected) in [
        (vec![header("", "v")], "[0].name is empty"),
        (vec![header(&"n".repeat(77), "v")], "[0].name has 77 bytes; the limit is 76"),
        (
            vec![header("X-A", "v"), header("X B", "v")],
            "[1].name has a character other than printable ASCII, or a space or a colon",
        ),
        (vec![header("X-A", &"v".repeat(2_001))], "[0].value has 2001 characters; the limit is 2000"),
        (vec![header("X-A", "v"); 51], " has 51 headers; the limit is 50"),
        (vec![header("X-A", &"v".repeat(1_000)); 33], " has 33099 bytes in all; the limit is 32768"),
    ] {
        assert_eq!(violations_of(Draft { headers, ..draft() }), [format!("email.headers{expected}")]);
    }
}

#[test]
fn structured_headers_are_normalized() {
    let ids: Vec<String> = (0..70).map(|n| format!("<CAJ{n:04}{}@mail.example.com>", "z".repeat(45))).collect();
    let url = format!("<https://shop.example/{}>", "u".repeat(930));
    let input = [
        ("References", ids.join("\r\n ")),
        ("In-Reply-To", "<2@example.com> ".to_owned()),
        ("List-Unsubscribe", format!("{url},  <mailto:u@shop.example>")),
        ("X-Campaign", " one  two ".to_owned()),
    ];
    let headers = input.iter().map(|(name, value)| header(name, value)).collect();
    let email = Policy::new(&with_listed_types()).admit(Draft { headers, ..draft() }).expect("valid");
    let values: Vec<_> = email.headers.iter().map(|header| header.value.as_str()).collect();
    let unsubscribe = format!("{url}, <mailto:u@shop.example>");
    assert_eq!(values, [ids.join(" ").as_str(), "<2@example.com>", &unsubscribe, "one  two"]);

    let long = header("List-Unsubscribe", &format!("<{}>", "u".repeat(959)));
    let expected = "email.headers[0].value has an id or a URL of 961 bytes; the limit is 960";
    assert_eq!(violations_of(Draft { headers: vec![long], ..draft() }), [expected]);
}

#[test]
fn a_header_is_refused_or_left_out_by_name_or_sent() {
    let with = |name: &str, value: &str| Draft { headers: vec![header(name, value)], ..draft() };
    for (name, advice) in [
        ("From", "use the field from"),
        ("To", "use the field to"),
        ("CC", "use the field cc"),
        ("bcc", "use the field bcc"),
        ("Subject", "use the field subject"),
        ("Apparently-To", "use the field to"),
        ("Resent-To", "leave it out"),
        ("Resent-Bcc", "leave it out"),
        ("Resent-Date", "leave it out"),
        ("X-Postrider-Sensitive", "use the field sensitive"),
        ("X-Postrider-Idempotency-Key", "use the field idempotency_key"),
        ("X-Postrider-Id", "leave it out"),
    ] {
        let expected = format!("email.headers[0].name is {name}, which a caller cannot set; {advice}");
        assert_eq!(violations_of(with(name, "v")), [expected]);
    }
    for (name, value, option) in [("X-SMTPAPI", r#"{"to": ["a"]}"#, " (to)"), ("X-Mailgun-Drop-Message", "yes", "")] {
        assert_eq!(violations_of(with(name, value)), [format!("email.headers[0].name {NOT_FOLLOWED}{option}")]);
    }
    let reserved = "Date Message-ID message-id MIME-Version Content-Type Content-Transfer-Encoding Received Return-Path \
                    DKIM-Signature ARC-Seal Delivered-To X-SMTPAPI X-SES-CONFIGURATION-SET X-PM-Message-Stream";
    let invalid = [("X-A", ""), ("In-Reply-To", "  "), ("References", "<почта@a.example>")];
    for (name, value) in reserved.split(' ').map(|name| (name, "v")).chain(invalid) {
        let email = repaired(with(name, value), &format!("removed {name}"));
        assert_eq!(email.headers, [], "{name}");
    }
    let free = "List-Unsubscribe List-Unsubscribe-Post In-Reply-To References Auto-Submitted X-Entity-Ref-ID Feedback-ID \
                Precedence Importance X-Priority Organization Tolerated From-Shop";
    for name in free.split_whitespace() {
        assert_eq!(repaired(with(name, "v"), "").headers.len(), 1, "{name}");
    }
}

#[test]
fn a_header_reply_to_becomes_the_field_unless_that_is_set() {
    let with = |value: &str| Draft { headers: vec![header("reply-TO", value)], ..draft() };
    let replies_to = |email: Email| {
        assert_eq!(email.headers, []);
        let text = |it: Mailbox| format!("{}={}", it.name.unwrap_or_default(), it.address.as_str());
        Vec::from_iter(email.reply_to.into_iter().map(text)).join("|")
    };
    for (value, expected) in [
        ("a@b.example", "=a@b.example"),
        ("Help <a@b.example>, c@b.example, A@b.example", "Help=a@b.example|=c@b.example"),
        ("\"Shop, Inc.\" <a@b.example>", "Shop, Inc.=a@b.example"),
        ("Shop, Inc. <a@b.example>", "Shop, Inc.=a@b.example"),
        ("=?utf-8?q?M=C3=BCller?= <a@b.example>, Jörg <c@b.example>", "Müller=a@b.example|Jörg=c@b.example"),
        ("=?utf-8?q?A=0D=0AB?= <a@b.example>", "A  B=a@b.example"),
    ] {
        assert_eq!(replies_to(repaired(with(value), "")), expected);
    }
    assert_eq!(replies_to(repaired(with(" "), "removed reply-TO")), "");

    let too_long = format!("{} <a@b.example>", "n".repeat(2_000));
    for value in ["help", "a@b.example, help", "a@b.example\r\nBcc: c@b.example", &too_long] {
        let expected =
            "email.headers[0].value is a Reply-To that is not a list of valid addresses, in at most 2000 characters";
        assert_eq!(violations_of(with(value)), [expected]);
        let both = Draft { reply_to: vec![mailbox("field@b.example")], ..with(value) };
        let email = Policy::new(&config::Policy::default()).admit(both).expect("the field wins");
        assert_eq!(email.repairs.last().unwrap(), "removed reply-TO");
        assert_eq!(replies_to(email), "=field@b.example");
    }
}

/// Accepts the email with these repairs.
#[track_caller]
fn repaired(draft: Draft, repairs: &str) -> Email {
    let email = Policy::new(&config::Policy::default()).admit(draft).expect("it is accepted");
    assert_eq!(email.repairs.join("; "), repairs);
    email
}

#[test]
fn texts_from_the_data_of_users_are_repaired() {
    let input = Draft {
        to: vec![named("Ann\tLee")],
        subject: "Invoice\r\nBcc: b@c.example\n".into(),
        text: "Cut \u{ffff}".into(),
        headers: vec![header("X-A", "a\nb")],
        tags: vec!["a\0b".into(), String::new()],
        metadata: BTreeMap::from([("note".into(), "a\u{2028}b".into())]),
        ..draft()
    };
    let email =
        repaired(input, "control characters replaced by spaces; half of a character replaced; empty tag left out");
    assert_eq!((email.to[0].name.as_deref(), email.subject.as_str()), (Some("Ann Lee"), "Invoice Bcc: b@c.example"));
    assert_eq!(email.text.as_deref(), Some("Cut \u{fffd}"));
    assert_eq!([&email.headers[0].value, &email.tags.concat(), &email.metadata["note"]], ["a b"; 3]);
}

#[test]
fn nul_characters_are_left_out_of_the_bodies() {
    let input = Draft { text: "\0Hello\0".into(), html: "<div>\u{200c}\0\0</div><p>Hello".into(), ..draft() };
    let email = repaired(input, "NUL characters left out");
    assert_eq!((email.text.as_deref(), email.html.as_deref()), (Some("Hello"), Some("<div>\u{200c}</div><p>Hello")));
}

fn with_file(filename: &str, declared: &str, content: impl Into<Bytes>) -> Draft {
    let file = DraftAttachment { content_type: declared.into(), content: content.into(), ..file(filename, b"") };
    Draft { attachments: vec![file], ..draft() }
}

#[test]
fn a_file_that_was_given_as_base64_is_decoded_and_checked() {
    let (pdf, jpeg) = (&b"%PDF-1.7\n\xfb\xff"[..], &b"\xff\xd8\xff\xe0\0\x10JFIF\0"[..]);
    let calendar = &b"BEGIN:VCALENDAR\r\nEND:VCALENDAR\r\n"[..];
    for (filename, declared, content, expected) in [
        ("invoice.pdf", "application/pdf", pdf, "application/pdf"),
        ("Invoice.PDF", "", pdf, "application/pdf"),
        ("invoice.pdf", "application/octet-stream", pdf, "application/pdf"),
        ("photo", "image/jpg", jpeg, "image/jpeg"),
        ("photo.jpeg", "", jpeg, "image/jpeg"),
        ("invite.ics", "", calendar, "text/calendar"),
    ] {
        let base64 = BASE64_STANDARD.encode(content);
        let in_lines = format!("{}\r\n{}\r\n", &base64[..8], &base64[8..]);
        let for_urls = base64.replace('+', "-").replace('/', "_").replace('=', "");
        for given in [format!("data:{expected};base64,{base64}"), in_lines, for_urls, base64] {
            let file = repaired(with_file(filename, declared, given), "file decoded from base64").attachments.remove(0);
            assert_eq!((&*file.content, file.content_type.as_str()), (content, expected), "{filename}");
        }
    }

    let only_text = config::Policy { attachment_types: Some(vec!["text/plain".into()]), ..Default::default() };
    let refused = violations_under(&only_text, with_file("invoice.pdf", "", BASE64_STANDARD.encode(pdf)));
    assert!(refused.concat().contains("is detected as application/pdf"), "{refused:?}");
}

#[test]
fn base64_stays_unless_it_hides_the_stated_type() {
    let pdf = BASE64_STANDARD.encode("%PDF-1.7\n");
    for (filename, declared, content, is_invalid_pdf) in [
        ("invoice.txt", "", pdf.clone(), false),
        ("invoice.pdf.b64", "", pdf.clone(), false),
        ("invoice.pdf", "text/plain", pdf.clone(), true),
        ("logo.png", "image/png", pdf.clone(), false),
        ("invoice.pdf", "", format!("{pdf}!"), true),
        ("invoice.pdf", "", format!("%PDF-1.7 data:application/pdf;base64,{pdf}"), false),
        ("invoice.pdf", "", BASE64_STANDARD.encode(b"MZ\x90\0\x03\0\0\0"), true),
        ("rows.csv", "text/csv", BASE64_STANDARD.encode("a;b\n"), false),
    ] {
        let email = repaired(with_file(filename, declared, content.clone()), "");
        assert_eq!(email.has_invalid_pdf, is_invalid_pdf, "{filename}");
        assert_eq!(email.attachments[0].content, content, "{filename}");
    }
}

#[test]
fn files_from_the_data_of_users_are_repaired() {
    let one = |file, repairs| repaired(Draft { attachments: vec![file], ..draft() }, repairs).attachments.remove(0);
    let names = [("2026/0007.pdf", "2026_0007.pdf"), ("C:\\tmp\\a.pdf", "a.pdf"), ("..", "attachment.pdf")];
    for (name, expected) in names {
        assert_eq!(one(file(name, b"%PDF-1.7"), "file renamed").filename, expected);
    }
    assert_eq!(one(file("rows.csv", b""), "line end added to an empty file").content, "\n");
    for declared in ["pdf", "multipart/mixed"] {
        let typed = DraftAttachment { content_type: declared.into(), ..file("a.pdf", b"%PDF-1.7") };
        assert_eq!(one(typed, "file type detected from the content").content_type, "application/pdf");
    }
    assert_eq!(one(image("a b"), "inline image attached").content_id, None);
    let twice = Draft { html: "<img src=cid:a>".into(), attachments: vec![image("<a>"), image("a")], ..draft() };
    let twice = repaired(twice, "inline image attached");
    assert_eq!(twice.attachments.iter().map(|file| file.content_id.as_deref()).collect::<Vec<_>>(), [Some("a"), None]);
    let only_a_file = Draft { text: String::new(), attachments: vec![file("a.pdf", b"%PDF-1.7")], ..draft() };
    assert_eq!(repaired(only_a_file, "empty text added").text.as_deref(), Some("\n"));

    // The repaired name is the one that is checked.
    for name in ["a.exe\n", "/tmp/a.exe", "a.\texe"] {
        for content in [&b""[..], b"x"] {
            assert_eq!(violations_of(Draft { attachments: vec![file(name, content)], ..draft() }).len(), 1, "{name}");
        }
    }
}

#[test]
fn a_pdf_that_is_none_is_accepted_with_a_warning() {
    for content in [&b"<html><h1>502 Bad Gateway</h1></html>"[..], b"{\"error\": \"timeout\"}", b"[object Promise]"] {
        let declared = DraftAttachment { content_type: "application/pdf".into(), ..file("invoice", content) };
        for pdf in [file("Invoice.PDF", content), declared] {
            let email = repaired(Draft { attachments: vec![pdf], ..draft() }, "");
            assert!(email.has_invalid_pdf);
            assert_eq!(email.attachments[0].content, content);
        }
        assert!(
            !repaired(Draft { attachments: vec![file("invoice.pdf.txt", content)], ..draft() }, "").has_invalid_pdf
        );
    }
    let with_notice = file("invoice.pdf", b"Notice: undefined index\n%PDF-1.7");
    assert!(!repaired(Draft { attachments: vec![with_notice], ..draft() }, "").has_invalid_pdf);
}

#[test]
fn a_content_id_that_nothing_uses_is_removed() {
    for html in ["", "<p>invoice</p>", "<img src=\"cid:invoice2\">"] {
        let pdf = DraftAttachment { content_id: "invoice".into(), ..file("invoice.pdf", b"%PDF-1.7") };
        let input = Draft { html: html.into(), attachments: vec![pdf, image("logo")], ..draft() };
        let email = repaired(input, "unused content ID removed");
        assert!(email.attachments.iter().all(|file| file.content_id.is_none()), "{html}");
    }
}

#[test]
fn an_invalid_content_id_is_replaced_with_or_without_a_space_before_it() {
    for html in ["<img src='cid:my logo'>", "<img src='cid: my logo'>"] {
        let input = Draft { html: html.into(), attachments: vec![image("my logo")], ..draft() };
        let email = repaired(input, "content ID replaced");
        assert_eq!(email.html.as_deref(), Some("<img src='cid:image0@postrider'>"));
    }
}

#[test]
fn html_beyond_the_size_limit_is_not_searched_for_content_ids() {
    let html = "<img src='cid:a b'>";
    for (max_bytes, expected) in [(html.len(), ["image0@postrider", ""]), (html.len() - 1, ["", "logo"])] {
        let mut input = Draft { html: html.into(), attachments: vec![image("a b"), image("logo")], ..draft() };
        super::repair::repair(&mut input, 2, max_bytes);
        assert_eq!(Vec::from_iter(input.attachments.iter().map(|file| &file.content_id)), expected);
    }
}

#[test]
fn a_content_id_stays_if_the_html_or_a_calendar_uses_it() {
    for (id, html) in [
        ("logo", "<img src='CID:Logo'>"),
        ("logo", "<img src=cid:logo alt=x>"),
        ("logo", "<img src=cid:logo/>"),
        ("logo", "<img srcset=\"cid:logo, cid:large 2x\">"),
        ("logo", "ü: <img src=\"cid: logo\">"),
        ("logo", "<p style=\"background: url(&quot;cid:logo&quot;)\">"),
        ("logo", "<p style=\"background: url(cid:logo);\">"),
        ("logo", "<a href=\"cid:logo#page=2\">"),
        ("logo", "<img src=\"cid&#58;logo\">"),
        ("logo", "<img src=\"cid&#x3A;logo\">"),
        ("logo", "<img src=\"cid&colon;logo\">"),
        ("a@b", "<img src=\"cid:a%40b\">"),
        ("a+b=", "<img src=\"cid:a&#x2B;b&#61;\">"),
        ("o'neil.gif", "<img src=\"cid:o'neil.gif\">"),
    ] {
        let email = repaired(Draft { html: html.into(), attachments: vec![image(id)], ..draft() }, "");
        assert_eq!(email.attachments[0].content_id.as_deref(), Some(id), "{html}");
    }

    let calendar = file("a.ics", b"BEGIN:VCALENDAR\r\nATTACH;FMTTYPE=image/gif:CID:ma\r\n p@shop\r\nEND:VCALENDAR\r\n");
    let email = repaired(Draft { html: "<p>".into(), attachments: vec![image("map@shop"), calendar], ..draft() }, "");
    assert_eq!(email.attachments[0].content_id.as_deref(), Some("map@shop"));

    // Without its ID, it would be refused.
    let empty = DraftAttachment { content: Bytes::new(), ..image("logo") };
    repaired(Draft { html: "<p>".into(), attachments: vec![empty], ..draft() }, "line end added to an empty file");
}

#[test]
fn tags_metadata_and_document_types_are_refused_with_the_reason() {
    let one = |key: &str, value: &str| Draft { metadata: BTreeMap::from([(key.into(), value.into())]), ..draft() };
    let typed = |document_type: &str| Draft { document_type: document_type.into(), ..draft() };
    let bad_key = "email.metadata has a key that is not 1 to 64 characters without control characters";
    let bad_type = "email.document_type must be at most 64 of A-Z, 0-9 and \"_\"";
    let metadata = (0..51).map(|n| (n.to_string(), String::new())).collect();
    let table = [
        (Draft { tags: vec!["t".into(); 11], ..draft() }, "email.tags has 11 tags; the limit is 10"),
        (Draft { tags: vec!["t".repeat(65)], ..draft() }, "email.tags[0] has 65 characters; the limit is 64"),
        (Draft { metadata, ..draft() }, "email.metadata has 51 keys; the limit is 50"),
        (one("", "v"), bad_key),
        (one(&"k".repeat(65), "v"), bad_key),
        (one("a\nb", "v"), bad_key),
        (one("order", &"v".repeat(501)), "email.metadata[\"order\"] has 501 characters; the limit is 500"),
        (typed("invoice"), bad_type),
        (typed("INVOICE-2"), bad_type),
        (typed(&"I".repeat(65)), bad_type),
    ];
    for (draft, expected) in table {
        assert_eq!(violations_of(draft), [expected]);
    }
}

#[test]
fn only_listed_document_types_are_accepted() {
    let listed = config::Policy { document_types: vec!["INVOICE".into(), "REMINDER".into()], ..with_listed_types() };
    let typed = |document_type: &str| Draft { document_type: document_type.into(), ..draft() };
    assert_eq!(violations_under(&listed, typed("REMINDER")), [""; 0]);
    let table = [
        ("", "email.document_type is required; there are 2 document types in policy.document_types"),
        (
            "CONTRACT",
            "email.document_type is not one that the settings allow; there are 2 document types in policy.document_types",
        ),
    ];
    for (input, expected) in table {
        assert_eq!(violations_under(&listed, typed(input)), [expected]);
        assert_eq!(violations_under(&with_listed_types(), typed(input)), [""; 0]);
    }
}

#[test]
fn attachments_are_refused_with_the_reason() {
    let typed = |content_type: &str| DraftAttachment { content_type: content_type.into(), ..file("a.txt", b"x") };
    let executable = b"MZ\x90\0\x03\0\0\0\x04\0\0\0\xff\xff\0\0";
    let not_allowed =
        |what: &str, add: &str| format!("{what}; to allow it, add {add} to policy.extra_attachment_types");
    let program = "application/vnd.microsoft.portable-executable";
    let table = [
        (vec![file("a.txt", b"x"); 51], " has 51 attachments; the limit is 50"),
        (vec![file(&"n".repeat(200_000), b"x")], "[0].filename has 200000 bytes; the limit is 255"),
        (vec![file("a\u{202e}txt.pdf", b"x")], "[0].filename has a character that changes the direction of text"),
        (
            vec![typed("application/x-unknown")],
            &not_allowed(
                "[0].content_type is application/x-unknown, but the file is detected as text/plain",
                "application/x-unknown",
            ),
        ),
        (
            vec![file("logo", b"<svg/>")],
            &not_allowed("[0].content is detected as image/svg+xml (can run code)", "image/svg+xml"),
        ),
        (
            vec![file("a.p7m", b"\x30\x82\x01\0\x06")],
            &not_allowed("[0].content is detected as application/octet-stream", "application/pkcs7-mime"),
        ),
        (
            vec![DraftAttachment { content_type: "message/rfc822".into(), ..file("a.eml", b"%PDF-1.7") }],
            "[0].content_type is message/rfc822, but the file is detected as application/pdf; declare that type",
        ),
        (
            vec![typed("text/html")],
            &not_allowed("[0].content_type is text/html, but the file is detected as text/plain", "text/html"),
        ),
        (
            vec![file("invoice.pdf", executable)],
            &not_allowed(&format!("[0].content is detected as {program} (can run code)"), program),
        ),
        (
            vec![file("invoice.pdf.exe", b"x")],
            &not_allowed("[0].filename ends in \".exe\" and may be run as a program", program),
        ),
    ];
    for (attachments, expected) in table {
        assert_eq!(violations_of(Draft { attachments, ..draft() }), [format!("email.attachments{expected}")]);
    }
}

#[test]
fn a_file_is_sent_with_its_type_and_parameters() {
    let calendar = "BEGIN:VCALENDAR\r\nMETHOD:REQUEST\r\nSUMMARY:Café\r\nEND:VCALENDAR\r\n".as_bytes();
    let table: [(&str, &str, &'static [u8], &str); 12] = [
        ("a.ics", "", calendar, "text/calendar; method=REQUEST; charset=utf-8"),
        ("a.ics", "text/calendar; method=PUBLISH", calendar, "text/calendar; method=PUBLISH; charset=utf-8"),
        ("a.ics", "application/ics; x=1", calendar, "text/calendar; x=1; method=REQUEST; charset=utf-8"),
        ("a.csv", "application/vnd.ms-excel", b"a;b", "text/csv"),
        ("a.ics", "application/octet-stream", calendar, "text/calendar; method=REQUEST; charset=utf-8"),
        ("a.csv", "text/csv;Header=present", b"a;b", "text/csv; header=present"),
        ("a.txt", "text/plain; charset=", b"a", "text/plain"),
        ("a.pdf", "application/*", b"%PDF-1.7", "application/pdf"),
        ("a.txt", "", b"K\xf6ln", "text/plain"),
        ("a.pdf", "application/octet-stream", b"%PDF-1.7", "application/pdf"),
        ("a.pdf", "application/force-download", b"%PDF-1.7", "application/pdf"),
        ("a.eml", "", b"Subject: a\r\n\r\nb", "message/rfc822"),
    ];
    for (filename, declared, content, expected) in table {
        let attachment = DraftAttachment { content_type: declared.into(), ..file(filename, content) };
        let email = Policy::new(&with_listed_types()).admit(Draft { attachments: vec![attachment], ..draft() });
        assert_eq!(email.expect(filename).attachments[0].content_type, expected, "{filename} {declared}");
    }
}

#[test]
fn a_message_that_is_too_large_is_refused() {
    let small = config::Policy { max_message_bytes: 10, ..with_listed_types() };
    let draft_with = |text: &str, html: &str, content| {
        let attachments = vec![file("a.txt", content)];
        Draft { text: text.into(), html: html.into(), attachments, ..draft() }
    };
    assert_eq!(violations_under(&small, draft_with("12345", "123", b"12")), [""; 0]);
    let expected = "email has 11 bytes in bodies and attachments; the limit is 10";
    assert_eq!(violations_under(&small, draft_with("12345", "123", b"123")), [expected]);
}

#[test]
fn all_violations_are_listed_in_the_order_of_the_fields() {
    let wrong = Draft {
        from: None,
        to: vec![mailbox("a")],
        subject: "s".repeat(999),
        attachments: vec![file("a\u{202e}", b"<svg/>")],
        headers: vec![header("To", "\n")],
        document_type: "x".into(),
        ..Default::default()
    };
    let found = Policy::new(&with_listed_types()).admit(wrong).expect_err("is wrong");
    let fields: Vec<_> = found.listed().iter().map(|v| v.field.as_str()).collect();
    let expected = [
        "email.from",
        "email.to[0].address",
        "email.subject",
        "email.attachments[0].filename",
        "email.attachments[0].content",
        "email.headers[0].name",
        "email.headers[0].value",
        "email.document_type",
    ];
    assert_eq!(fields, expected);
}

#[test]
fn a_long_list_of_violations_is_truncated_with_a_count() {
    let many = config::Policy { max_recipients: 1_500, ..with_listed_types() };
    let to = (0..1_500).map(|_| mailbox("nobody")).collect();
    let found = Policy::new(&many).admit(Draft { to, ..draft() }).expect_err("is wrong");
    assert_eq!(found.count(), 1_500);
    assert!((50..200).contains(&found.listed().len()), "{} are listed", found.listed().len());
}

#[test]
fn no_violation_quotes_the_email() {
    let secret = &*"s3cret\n".repeat(400);
    let wrong = Draft {
        from: Some(DraftMailbox { address: secret.into(), name: secret.into() }),
        to: vec![DraftMailbox { address: secret.into(), name: secret.into() }],
        subject: secret.into(),
        attachments: vec![DraftAttachment {
            filename: secret.repeat(50),
            content_type: secret.into(),
            content: Bytes::from_static(b"#!/s3cret"),
            content_id: secret.into(),
        }],
        headers: vec![header(secret, secret)],
        tags: vec![secret.into()],
        metadata: BTreeMap::from([(secret.into(), secret.into())]),
        document_type: secret.into(),
        ..draft()
    };
    let found = violations_of(wrong);
    assert!(found.len() >= 12 && !found.concat().contains("s3cret"), "{found:?}");
    assert!(!format!("{:?}", draft()).contains("ann"));
}

/// Random text of ordinary and of problematic characters.
fn random_text(rng: &mut StdRng) -> String {
    const PIECES: [&str; 24] = [
        "a",
        "@",
        ".",
        "example.com",
        "\"",
        "\\",
        " ",
        "\r\n",
        "\0",
        "\u{202e}",
        "я",
        "𝒳",
        "e\u{301}",
        "xn--",
        "-",
        "[",
        "/",
        ";",
        "=",
        "exe",
        "text",
        "<",
        ":",
        "\u{200d}",
    ];
    (0..rng.random_range(0..8)).map(|_| PIECES[rng.random_range(0..PIECES.len())]).collect()
}

/// Random bytes; half of them begin like a known file format.
fn random_content(rng: &mut StdRng) -> Bytes {
    const STARTS: [&[u8]; 10] = [
        b"",
        b"PK\x03\x04",
        b"PK\x05\x06",
        b"PK\x05\x06\0\0\0\0\x01\0\x01\0\0\0\0\0\0\0\0\0\0\0",
        b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1",
        b"\xff\xfe",
        b"<",
        b"%PDF-",
        b"RIFF",
        b"\x7fELF",
    ];
    let mut content = STARTS[rng.random_range(0..STARTS.len())].to_vec();
    let mut rest = vec![0; rng.random_range(0..64)];
    rng.fill(&mut rest[..]);
    content.extend(rest);
    content.extend(STARTS[rng.random_range(0..STARTS.len())]);
    content.into()
}

fn random_draft(rng: &mut StdRng) -> Draft {
    let mailboxes = |rng: &mut StdRng| -> Vec<DraftMailbox> {
        let one = |rng: &mut StdRng| DraftMailbox { address: random_text(rng), name: random_text(rng) };
        let mut list: Vec<_> = (0..rng.random_range(0..2)).map(|_| one(rng)).collect();
        list.extend((0..rng.random_range(0..2)).map(|n| mailbox(&format!("a{n}@example.com"))));
        list
    };
    let file = |rng: &mut StdRng| DraftAttachment {
        filename: random_text(rng),
        content_type: if rng.random_range(0..2) == 0 { String::new() } else { random_text(rng) },
        content: random_content(rng),
        content_id: if rng.random_range(0..2) == 0 { String::new() } else { random_text(rng) },
    };
    let header = |rng: &mut StdRng| DraftHeader { name: random_text(rng), value: random_text(rng) };
    Draft {
        from: Some(mailboxes(rng).pop().unwrap_or_else(|| mailbox("shop@shop.example"))),
        to: mailboxes(rng),
        cc: mailboxes(rng),
        subject: random_text(rng),
        text: random_text(rng),
        html: random_text(rng),
        attachments: (0..rng.random_range(0..2)).map(|_| file(rng)).collect(),
        headers: (0..rng.random_range(0..2)).map(|_| header(rng)).collect(),
        document_type: String::new(),
        ..Default::default()
    }
}

#[test]
fn every_accepted_email_has_a_mime_form() {
    let mut rng = StdRng::seed_from_u64(11);
    let everything = vec!["*/*".to_owned()];
    let policies =
        [config::Policy::default(), config::Policy { attachment_types: Some(everything), ..Default::default() }]
            .map(|s| Policy::new(&s));
    let mut admitted = 0;
    for round in 0..20_000 {
        let Ok(email) = policies[round % 2].admit(random_draft(&mut rng)) else { continue };
        admitted += 1;
        let accepted_at = time::macros::datetime!(2026-12-01 12:00 UTC);
        mime::render(&Message::new(ClientId::new("c"), accepted_at, email)).expect("what is admitted can be rendered");
    }
    assert!(admitted > 200, "only {admitted} of 20,000 were valid");
}
