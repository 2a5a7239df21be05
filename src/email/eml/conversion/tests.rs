//! Tests of the content of a converted email, and of which emails cannot be converted.

use postrider_config as config;

use super::*;
use crate::eml::{
    mime_email::tests::{checked, request},
    structure::tests::{encoded, multipart, pgp_encrypted, report, signed, smime},
};

const TEXT: &str = "Content-Type: text/plain\n\nHello";
const HTML: &str = "Content-Type: text/html\n\n<p>Hi</p>";

fn mime_email_to(recipients: &[&str], data: impl AsRef<[u8]>) -> Email {
    let types = ["application/pgp-encrypted", "application/pkcs7-mime", "application/octet-stream", "text/html"];
    let settings = config::Policy { extra_attachment_types: types.map(str::to_owned).into(), ..Default::default() };
    checked(&settings, &request(recipients, data)).expect("it is accepted").email
}

fn mime_email(data: impl AsRef<[u8]>) -> Email {
    mime_email_to(&["ada@example.com"], data)
}

fn converted(data: impl AsRef<[u8]>) -> Email {
    convert(&mime_email(data)).expect("it can be converted")
}

fn conversion_of(email: &Email) -> &Converted {
    let Origin::Converted(converted) = &email.origin else { panic!("it is not converted") };
    converted
}

/// Returns the text, the HTML, and a list of the attachments with their media types and Content-IDs.
fn content(email: &Email) -> [String; 3] {
    let files = email.attachments.iter().map(|file| {
        let id = file.content_id.as_ref().map(|id| format!(" <{id}>")).unwrap_or_default();
        format!("{} ({}){id}", file.filename, file.content_type)
    });
    let [text, html] = [&email.text, &email.html].map(|body| body.clone().unwrap_or_default());
    [text, html, files.collect::<Vec<_>>().join(", ")]
}

#[test]
fn a_long_file_name_from_javamail_arrives_decoded() {
    let pdf = "Content-Type: application/pdf\nContent-Disposition: attachment;\n \
               filename*0=\"=?UTF-8?B?0KHRh9GR0YIg0L3QsCDQvtC/0LvQsNGC0YMg4oSWIDE3LnBkZg\";\n \
               filename*1=\"==?=\"\n\n%PDF-1.4";
    assert_eq!(content(&converted(pdf))[2], "Счёт на оплату № 17.pdf (application/pdf)");
}

#[test]
fn raw_bytes_in_any_header_have_the_charset_of_the_body() {
    let name: &[u8] = b"Shop \xa4";
    let template = "From: NAME <a@shop.example>\nTo: NAME <ada@example.com>\nReply-To: NAME, PL <b@shop.example>\n\
                    Subject: NAME\nX-Town: NAME\nContent-Type: multipart/mixed; boundary=b\n\n\
                    --b\nContent-Type: text/plain; charset=iso-8859-15\n\nHello\n\
                    --b\nContent-Type: text/csv; name=\"NAME.csv\"\n\na;b\n--b--\n";
    let email = converted(Vec::from_iter(template.split("NAME").map(str::as_bytes)).join(name));
    let names = [&email.from, &email.to[0], &email.reply_to[0]].map(|mailbox| mailbox.name.clone().unwrap());
    assert_eq!(names, ["Shop €", "Shop €", "Shop €, PL"]);
    assert_eq!(
        [&email.subject, &email.headers[0].value, &email.attachments[0].filename],
        ["Shop €", "Shop €", "Shop €.csv"]
    );
}

#[test]
fn a_text_without_a_label_is_read_as_in_the_country_of_its_sender() {
    for (domain, bytes, expected) in [
        ("com", &b"We have charged \xa349.99"[..], "We have charged £49.99"),
        ("com", b"\xa3125", "£125"),
        ("com", b"\xa5500", "¥500"),
        ("org", b"se\xf1or", "señor"),
        ("example", b"21\xb0C", "21°C"),
        ("ai", b"We have charged \xa349.99", "We have charged £49.99"),
        ("eu", b"We have charged \xa349.99", "We have charged £49.99"),
        ("co.uk", b"We have charged \xa349.99", "We have charged £49.99"),
        ("pl", b"Dzi\xeakujemy za zam\xf3wienie, wysy\xb3ka jutro", "Dziękujemy za zamówienie, wysyłka jutro"),
        ("ru", b"\xd1\xf7\xe5\xf2", "Счет"),
        ("com", b"\xc2\xe0\xf8 \xe7\xe0\xea\xe0\xe7 \xee\xf2\xef\xf0\xe0\xe2\xeb\xe5\xed", "Ваш заказ отправлен"),
    ] {
        let email = converted([format!("From: a@shop.{domain}\nSubject: ").as_bytes(), bytes, b"\n\n", bytes].concat());
        assert_eq!([email.subject.as_str(), email.text.as_deref().unwrap().trim_end()], [expected; 2], "{domain}");
    }
}

#[test]
fn every_part_arrives() {
    let gif = encoded("Content-Type: image/gif\nContent-ID: <logo@a>", b"GIF89a\x01\0\x01\0\0\0\0");
    let page = "Content-Type: text/html\n\n<img src=\"cid:logo@a\">";
    let amp = "Content-Type: text/x-amp-html\n\n<html amp4email>";
    let invitation = "Content-Type: text/calendar; method=REQUEST\n\nBEGIN:VCALENDAR";
    let pdf = "Content-Type: application/octet-stream\nContent-Disposition: attachment;\n \
               filename*=utf-8''M%C3%A4rz.pdf\n\n%PDF-1.4";
    let both = multipart("alternative", &[TEXT, HTML]);
    let forwarded = format!("Content-Type: message/rfc822\n\n{}", signed(TEXT, "pgp"));
    let one_line = format!("<p>{}</p>", "a".repeat(5_000));
    for (data, expected) in [
        ("Disk full".to_owned(), ["Disk full\n", "", ""]),
        ("\x1b[31mfull\x1b(B\x1b[m".to_owned(), ["\x1b[31mfull\x1b(B\x1b[m\n", "", ""]),
        ("Subject: a".to_owned(), ["\n", "", ""]),
        (format!("Content-Type: text/html\n\n{one_line}"), ["", &format!("{one_line}\n"), ""]),
        (encoded("Content-Type: text/plain; charset=iso-8859-1", b"K\xf6ln"), ["Köln", "", ""]),
        ("Content-Transfer-Encoding: quoted-printable\n\nK=C3=\n=B6ln = a=".to_owned(), ["Köln = a", "", ""]),
        (multipart("alternative", &[TEXT, amp, HTML]), ["Hello", "<p>Hi</p>", ""]),
        (multipart("mixed", &[&both, "\nList"]), ["Hello\nList", "<p>Hi</p>\n<div>List</div>", ""]),
        (multipart("mixed", &["\nA --mixed bag"]), ["A --mixed bag", "", ""]),
        (multipart("mixed", &[TEXT, pdf]).replace("--mixed--\n", ""), ["Hello", "", "März.pdf (application/pdf)"]),
        (pdf.to_owned(), ["\n", "", "März.pdf (application/pdf)"]),
        (
            multipart("alternative", &[TEXT, &multipart("related", &[&gif, page])]),
            ["Hello", "<img src=\"cid:logo@a\">", "image.gif (image/gif) <logo@a>"],
        ),
        (multipart("alternative", &[TEXT, invitation]), ["Hello", "", "invite.ics (text/calendar; method=REQUEST)"]),
        (multipart("mixed", &[TEXT, &forwarded]), ["Hello", "", "forwarded.eml (message/rfc822)"]),
        (multipart("digest", &[TEXT, "\nSubject: a\n\nb"]), ["Hello", "", "forwarded.eml (message/rfc822)"]),
        // Only special settings allow an HTML attachment at intake. The conversion keeps it without reading the
        // settings.
        (
            multipart("mixed", &[TEXT, "Content-Type: text/html; name=a.html\n\n<html>"]),
            ["Hello", "", "a.html (text/html)"],
        ),
    ] {
        assert_eq!(content(&converted(&data)), expected, "{data}");
    }
}

#[test]
fn an_alternative_with_a_name_stays_the_body_unless_it_is_meant_as_a_file() {
    let text = "Content-Type: text/plain; name=a.txt\n\nNamed";
    let html = "Content-Type: text/html; name=a.html\n\n<p>Named</p>";
    let inline = "Content-Type: text/html\nContent-Disposition: inline; filename=a.html\n\n<p>Named</p>";
    let attached = inline.replace("inline", "attachment");
    for (parts, expected) in [
        (&[TEXT, html][..], ["Hello", "<p>Named</p>", ""]),
        (&[text, inline], ["Named", "<p>Named</p>", ""]),
        (&[text, HTML], ["Named", "<p>Hi</p>", ""]),
        (&[TEXT, &multipart("related", &[html])], ["Hello", "<p>Named</p>", ""]),
        (&[TEXT, &attached], ["Hello", "", "a.html (text/html)"]),
        (&[TEXT, HTML, html], ["Hello", "<p>Hi</p>", "a.html (text/html)"]),
        (&[HTML, text], ["", "<p>Hi</p>", "a.txt (text/plain)"]),
        (&[&multipart("mixed", &[TEXT, inline])], ["Hello", "", "a.html (text/html)"]),
    ] {
        assert_eq!(content(&converted(multipart("alternative", parts))), expected, "{parts:?}");
    }
    assert_eq!(content(&converted(multipart("related", &[html]))), ["", "<p>Named</p>", ""]);
}

#[test]
fn a_file_keeps_its_bytes() {
    let bytes: Vec<u8> = (0..=255).collect();
    for (part, expected) in [
        (encoded("Content-Type: application/octet-stream", &bytes), &bytes[..]),
        (encoded("Content-Type: text/csv; charset=iso-8859-1", b"K\xf6ln\n"), b"K\xf6ln\n"),
        ("Content-Type: text/csv\nContent-Transfer-Encoding: quoted-printable\n\na=F6\nb=\nc".into(), b"a\xf6\r\nbc"),
        ("Content-Type: message/rfc822\n\nSubject: a\n\nb".into(), b"Subject: a\r\n\r\nb"),
    ] {
        assert_eq!(converted(multipart("mixed", &[TEXT, &part])).attachments[0].content, expected, "{part}");
    }
}

#[test]
fn mailboxes_and_labels_are_those_of_the_mime_email() {
    let original = mime_email_to(
        &["cy@example.com", "bob@example.com", "ada@example.com"],
        "From: Shop <a@shop.example>\nTo: eve@example.com, Ada <ada@example.com>, root\nCc: bob@example.com\n\
         Bcc: dan@example.com\nReply-To: help@shop.example\nSubject: Hi\nX-Postrider-Tags: a, b\n\
         X-Postrider-Document-Type: INVOICE\n\nHello",
    );
    let email = convert(&original).expect("it can be converted");
    let recipients: Vec<_> = email.recipients().map(|(_, mailbox)| mailbox.address.local()).collect();
    assert_eq!((recipients, email.tags.len()), (vec!["ada", "bob", "cy"], 2));
    assert_eq!(conversion_of(&email).mail_from.as_ref().map(|address| address.local()), Some("bounce"));
    assert_eq!(Email { text: None, origin: original.origin.clone(), ..email }, original);
}

#[test]
fn headers_that_a_caller_may_set_are_kept() {
    let email = converted(
        b"Received: from a\nDKIM-Signature: v=1\nSender: b@shop.example\nResent-To: eve@example.com\n\
          MIME-Version: 1.0\nContent-Language: de\nX-Empty:\nIn-Reply-To: <\xf6@a>\nX-SMTPAPI: {}\n\
          X-Order: 1\nX-Order: K\xf6ln,\n\t=?utf-8?Q?K=C3=B6ln?=\nReferences: <1@a>\n <2@a>\n\
          List-Unsubscribe: =?utf-8?q?=3Chttps=3A//a=2Eexample/?=\n =?utf-8?q?u=3E?=\n\
          List-Help: <https://a.example/\n help>\n\nHello",
    );
    let found: Vec<_> = email.headers.iter().map(|header| format!("{}: {}", header.name, header.value)).collect();
    let expected = [
        "X-Order: 1",
        "X-Order: Köln, Köln",
        "References: <1@a> <2@a>",
        "List-Unsubscribe: <https://a.example/u>",
        "List-Help: <https://a.example/help>",
    ];
    assert_eq!(found, expected);
}

#[test]
fn a_valid_message_id_and_date_are_kept() {
    let date = "Mon, 5 Jan 2026 10:00:00 +0100 (CET)";
    for (id, written, expected) in [
        ("<1@host>", date, [Some("<1@host>"), Some(date)]),
        ("\n <1@host> (a)", "5 Jan 2026\n 10:00:00 GMT", [Some("<1@host>"), Some("5 Jan 2026 10:00:00 GMT")]),
        ("1@host", "soon", [Some("<1@host>"), None]),
        ("<1 2@host>", "yesterday", [None, None]),
        ("<ö@host>", "=?utf-8?Q?5_Jan_2026_10:00:00_GMT=0D=0ABcc:_a?=", [None, None]),
    ] {
        let email = converted(format!("Message-ID: {id}\nDate: {written}\n\nHello"));
        assert_eq!(
            [conversion_of(&email).message_id.as_deref(), conversion_of(&email).date.as_deref()],
            expected,
            "{id}"
        );
    }
    let added = converted("Hello");
    assert!(conversion_of(&added).message_id.as_ref().is_some_and(|id| id.ends_with("@shop.example>")));
    assert_eq!(conversion_of(&added).date.as_deref(), Some("Tue, 01 Dec 2026 12:00:00 +0000"));
}

#[test]
fn what_cannot_be_converted_has_a_reason_and_a_preview() {
    for (data, reason, text) in [
        (signed(TEXT, "pgp"), "a part is signed", "Hello"),
        (multipart("mixed", &[&signed(TEXT, "pkcs7")]), "a part is signed", "Hello"),
        (smime("signed-data"), "a part is signed", ""),
        (smime("enveloped-data"), "a part is encrypted", ""),
        (pgp_encrypted(), "a part is encrypted", ""),
    ] {
        let email = mime_email(&data);
        assert_eq!(convert(&email).expect_err(reason).to_string(), reason, "{data}");
        let shown = preview(&email);
        assert!(matches!(shown.origin, Origin::Converted(_)), "{data}");
        assert_eq!(shown.text.unwrap_or_default(), text, "{data}");
    }
}

#[test]
fn what_a_mail_client_can_show_is_repaired() {
    let text = |charset: &str, bytes: &[u8]| encoded(&format!("Content-Type: text/plain{charset}"), bytes);
    let file = |headers: &str| multipart("mixed", &[TEXT, &format!("Content-Type: text/csv{headers}")]);
    let with_footer = multipart("mixed", &[HTML, "\nFooter"]);
    let (long_name, cut_name) = (format!("a.{}.csv", "a".repeat(300)), format!("a_{}.csv (text/csv)", "a".repeat(249)));
    let ampersands = format!("\n{}", "&".repeat(220_000));
    for (data, expected, repair) in [
        (text("; charset=utf-8", b"Gr\xc3\xbcn \xfc"), ["Grün \u{fffd}", "", ""], None),
        (text("; charset=utf-8", b"5 \xe2\x82\r\n"), ["5 \u{fffd}\n", "", ""], None),
        (text("; charset=us-ascii", b"Caf\xe9"), ["Café", "", ""], Some(Repair::Charset)),
        (format!("Subject: =?utf-8?Q?K=C3?=\n{TEXT}"), ["Hello\n", "", ""], None),
        (format!("From: =?utf-8?Q?K=C3?= <a@shop.example>\n{TEXT}"), ["Hello\n", "", ""], None),
        ("Content-Type: multipart/alternative\n\nHello".to_owned(), ["Hello\n", "", ""], None),
        (multipart("alternative", &["Content-Type: text/plain\nHello", HTML]), ["Hello", "<p>Hi</p>", ""], None),
        ("Subject: Disk\nfull\nContent-Type: text/html\n\n<p>Hi".to_owned(), ["", "<p>Hi\n", ""], None),
        (text("; charset=x-klingon", b"a"), ["a", "", ""], None),
        (encoded("Content-Type: text/html", b"<p>K\xf6ln"), ["", "<p>Köln", ""], Some(Repair::Charset)),
        (text("", b"Hello\n") + "\n-- \nList", ["Hello\n-- \nList\n", "", ""], None),
        ("Content-Type: multipart/mixed; boundary=b\n\nHello".to_owned(), ["Hello\n", "", ""], None),
        (format!("Content-Type: text/html\n{TEXT}"), ["", "Hello\n", ""], Some(Repair::RepeatedHeader)),
        (multipart("alternative", &["Content-Type: text/enriched\n\na"]), ["a", "", ""], None),
        (
            multipart("alternative", &["\nFirst", "Content-Type: text/html\n\nFirst", TEXT, HTML]),
            ["Hello", "<p>Hi</p>", ""],
            Some(Repair::Alternatives),
        ),
        (multipart("alternative", &[TEXT, &with_footer]), ["Hello\nFooter", "<p>Hi</p>", ""], None),
        (file("; name=a.csv\n"), ["Hello", "", "a.csv (text/csv)"], None),
        (file(&format!("; name={long_name}\n\na")), ["Hello", "", &cut_name], Some(Repair::FileRenamed)),
        (
            multipart("mixed", &[HTML, &ampersands]),
            ["", "<p>Hi</p>", "text.txt (text/plain; charset=utf-8)"],
            Some(Repair::TextAttached),
        ),
        (
            report("Content-Type: text/rfc822-headers\n\nSubject: a"),
            ["Hello", "", "delivery-status.txt (text/plain), headers.txt (text/plain)"],
            Some(Repair::Report),
        ),
        (format!("Subject: {}\n{TEXT}", "a".repeat(999)), ["Hello\n", "", ""], Some(Repair::SubjectCut)),
        (format!("X-A: {}\n{TEXT}", "a".repeat(2_001)), ["Hello\n", "", ""], Some(Repair::HeaderLeftOut)),
        (format!("X-A:\nReceived: by a\n{TEXT}"), ["Hello\n", "", ""], None),
    ] {
        let email = converted(&data);
        assert_eq!(content(&email), expected, "{data}");
        assert_eq!(conversion_of(&email).repairs, Repairs::from_iter(repair), "{data}");
    }
}

#[test]
fn extensions_are_the_first_headers_to_be_left_out() {
    let email = converted("X-A: b\n".repeat(60) + "Auto-Submitted: auto-generated\n" + TEXT);
    assert_eq!((email.headers.len(), email.headers[49].name.as_str()), (50, "Auto-Submitted"));
    assert_eq!(conversion_of(&email).repairs, [Repair::HeaderLeftOut].into());
}

#[test]
fn a_report_loses_only_the_returned_parts_that_the_policy_refuses() {
    const PROGRAM: &str = "Content-Type: application/pdf\nContent-Transfer-Encoding: base64\n\nTVqQAAMAAAAEAAAA";
    let with_program = multipart("mixed", &["\nYour file", PROGRAM]);
    let ambiguous = format!("Content-Transfer-Encoding: 7bit\n{PROGRAM}");
    for (returned, remains) in [(&*with_program, "Your file"), (PROGRAM, "Subject: Order"), (&*ambiguous, "failed")] {
        let email = mime_email(report(&format!("Content-Type: message/rfc822\n\nSubject: Order\n{returned}")));
        let original = email.original().expect("an original");
        let mime = String::from_utf8_lossy(&original.mime);
        assert!(mime.contains(remains) && mime.contains("was left out") && !mime.contains("TVqQ"), "{mime}");
        assert!(mime.ends_with("\r\n--report--\r\n"), "{mime}");
        assert_eq!(crate::eml::repairs_at_intake(original), [Repair::ReturnedPart].into());
    }
}

/// If the work were quadratic, each of these emails would take minutes, or all memory.
#[test]
#[ignore = "slow"]
fn html_that_repeats_a_pattern_is_converted_in_linear_time() {
    let image = encoded("Content-Type: image/gif\nContent-Location: a.gif", b"GIF89a\x01\0\x01\0\0\0\0");
    let link = format!("<a href=\"a:{}\">", "a".repeat(100_000));
    let spaces = format!("<p>{}", " ".repeat(100_000));
    for (start, pattern) in [
        ("", "cid:"),
        ("", "src="),
        ("", "url("),
        ("", "src=a.gif "),
        ("", "<style>"),
        ("<a='", ">'<a='"),
        (&link, "a</a>"),
        (&spaces, "<div>"),
    ] {
        let html = format!("Content-Type: text/html\n\n{start}{}", pattern.repeat(50_000));
        let email = converted(multipart("mixed", &[TEXT, &html, &image]));
        assert!(email.content_bytes() < 4 * html.len() as u64, "{pattern}");
    }
}
