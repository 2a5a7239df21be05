use super::*;
use crate::message::file_name;

fn email(lines: &str) -> Draft {
    read_bytes(lines.replace('\n', "\r\n").into_bytes()).expect("an email")
}

fn read_bytes(bytes: Vec<u8>) -> Result<Draft, String> {
    read(bytes).map(|file| file.draft).map_err(|error| error.to_string())
}

#[test]
fn bodies_around_an_image_are_joined() {
    let email = email(
        "From: a@b.example\nContent-Type: multipart/mixed; boundary=x\n\n\
         --x\nContent-Type: text/plain\n\nBefore.\n\
         --x\nContent-Type: image/png\nContent-Disposition: inline\n\npng\n\
         --x\nContent-Type: text/plain\n\nAfter.\n--x--\n",
    );
    assert_eq!((email.text.as_str(), email.html.as_str()), ("Before.\nAfter.", ""));
    assert_eq!(email.attachments.len(), 1);
}

#[test]
fn each_body_is_in_the_text_and_in_the_html() {
    let part = |kind: &str, body: &str| format!("--x\nContent-Type: {kind}\n\n{body}\n");
    let pdf = part("application/pdf; name=a.pdf", "%PDF-1.4");
    let alternatives = "--y\nContent-Type: text/plain\n\nPlain\n--y\nContent-Type: text/html\n\n<p>Html</p>\n--y--";
    for (parts, text, html) in [
        (
            [part("text/plain", "Pay 4 < 5."), pdf.clone(), part("text/html", "<html><br>Regards</html>")],
            "Pay 4 < 5.\nRegards",
            "<div>Pay 4 &lt; 5.</div>\n<html><br>Regards</html>",
        ),
        (
            [part("text/html", "<p>Closed.</p>"), pdf.clone(), part("text/plain", "___\nList")],
            "Closed.\n___\nList",
            "<p>Closed.</p>\n<div>___<br>\nList</div>",
        ),
        (
            [part("multipart/alternative; boundary=y", alternatives), pdf.clone(), part("text/plain", "List")],
            "Plain\nList",
            "<p>Html</p>\n<div>List</div>",
        ),
        ([part("text/html", "<p>Closed.</p>"), pdf, part("text/plain", " ")], "", "<p>Closed.</p>"),
    ] {
        let email = email(&format!(
            "From: a@b.example\nContent-Type: multipart/mixed; boundary=x\n\n{}--x--\n",
            parts.concat()
        ));
        assert_eq!((email.text.as_str(), email.html.as_str()), (text, html));
        assert_eq!(email.attachments.len(), 1);
    }
}

#[test]
fn a_missing_kind_of_body_is_not_made_from_the_other() {
    let html = email("From: a@b.example\nContent-Type: text/html\n\n<p>Hello</p>\n");
    assert_eq!((html.text.as_str(), html.html.trim()), ("", "<p>Hello</p>"));
    let text = email("From: a@b.example\n\nHello\n");
    assert_eq!((text.text.trim(), text.html.as_str()), ("Hello", ""));
}

#[test]
fn only_images_that_the_html_refers_to_are_inline() {
    let email = email(
        "From: a@b.example\nContent-Type: multipart/mixed; boundary=x\n\n\
         --x\nContent-Type: text/html\n\n<img src=\"cid:logo@b\">\n\
         --x\nContent-Type: image/png; name=logo.png\nContent-ID: <logo@b>\n\npng\n\
         --x\nContent-Type: application/pdf; name=a.pdf\nContent-ID: <other@b>\n\n%PDF-\n--x--\n",
    );
    let found: Vec<_> = email.attachments.iter().map(|a| (a.filename.as_str(), a.content_id.as_str())).collect();
    assert_eq!(found, [("logo.png", "logo@b"), ("a.pdf", "")]);
}

#[test]
fn an_attached_text_keeps_its_bytes_and_its_charset() {
    for (encoding, body) in [("quoted-printable", "=CF=F0=E8=\n=E2=E5=F2"), ("base64", "z/Do\n4uXy")] {
        let email = email(&format!(
            "From: a@b.example\nContent-Type: multipart/mixed; boundary=x\n\n\
             --x\nContent-Type: text/plain\n\nSee there.\n\
             --x\nContent-Type: text/plain; charset=windows-1251\nContent-Transfer-Encoding: {encoding}\n\
             Content-Disposition: attachment; filename=a.txt\n\n{body}\n--x--\n"
        ));
        let attachment = &email.attachments[0];
        assert_eq!(attachment.content.as_ref(), b"\xcf\xf0\xe8\xe2\xe5\xf2", "{encoding}");
        assert_eq!(attachment.content_type, "text/plain; charset=windows-1251");
    }
}

#[test]
fn a_text_is_decoded_by_its_encoding_and_charset() {
    for (charset, encoding, body, expected) in [
        ("iso-8859-1", "quoted-printable", "<p class=\"x\">Gr=FC=DFe</p>", "<p class=\"x\">Grüße</p>"),
        ("windows-1252", "quoted-printable", "Gr=FC=DFe, Summe = 5 Euro", "Grüße, Summe = 5 Euro"),
        ("iso-8859-1", "quoted-printable", "Gr=FC=DFe\n==========\nEnde", "Grüße\n==========\nEnde"),
        ("utf-8", "quoted-printable", "Gr=C3=BC=\n=C3=9Fe a=1\n", "Grüße a=1\n"),
        ("iso-8859-1", "base64", "R3L832U=\n", "Grüße"),
    ] {
        for kind in ["plain", "html"] {
            let email = email(&format!(
                "From: a@b.example\nContent-Type: text/{kind}; charset={charset}\n\
                 Content-Transfer-Encoding: {encoding}\n\n{body}"
            ));
            let text = if kind == "html" { &email.html } else { &email.text };
            assert_eq!((text.as_str(), email.attachments.len()), (expected, 0), "{body}");
        }
    }
    for named in ["text; charset=us-ascii", "plain/text", "Text/Plain;;charset=utf-8;"] {
        assert_eq!(email(&format!("From: a@b.example\nContent-Type: {named}\n\nHello")).text, "Hello", "{named}");
    }
}

#[test]
fn a_text_that_would_be_lost_or_changed_is_refused() {
    for (email, expected) in [
        (
            "Content-Transfer-Encoding: base64\n\nR3L832U=\n\n_______\nList footer\n",
            "a part with the encoding base64 contains other text",
        ),
        (
            "Content-Type: multipart/mixed; boundary=x\n\n--x\nContent-Type: multipart/mixed; boundary=x\n\n\
             --x\n\nOne\n--x--\n--x\nContent-Type: text/plain\n\nTwo\n--x--\n",
            "email has a part before its first boundary or after its last one",
        ),
        ("Subject: Hi\nHello there\n", "\"Hello there\" is not a header; there must be an empty line before the text"),
        (
            "\nFor Ada\n\nFrom - Mon Jan 05 10:01:00 2026\nFrom: a@b.example\n\nFor Bob\n",
            "is a mailbox file with several emails; save each one as a file of its own",
        ),
        (
            "\nFor Ada\n\nFrom \nStatus: RO\nFrom: a@b.example\n\nFor Bob\n",
            "is a mailbox file with several emails; save each one as a file of its own",
        ),
    ] {
        let email = format!("From - Mon Jan 05 10:00:00 2026\nFrom: a@b.example\n{email}");
        assert_eq!(read_bytes(email.into_bytes()).expect_err("refused"), expected);
    }
}

#[test]
fn recipients_of_repeated_headers_are_all_read() {
    let addresses = |list: &[DraftMailbox]| list.iter().map(|m| m.address.clone()).collect::<Vec<_>>();
    let email = email("From: a@b.example\nTo: c@b.example\nCc: d@b.example\nTo: e@b.example\nCC: f@b.example\n\nHello");
    assert_eq!(addresses(&email.to), ["c@b.example", "e@b.example"]);
    assert_eq!(addresses(&email.cc), ["d@b.example", "f@b.example"]);
}

#[test]
fn an_outer_delimiter_closes_inner_parts() {
    let part = |kind: &str, inside: &str| {
        email(&format!(
            "From: a@b.example\nContent-Type: multipart/mixed; boundary=x\n\n--x\n{kind}\n\
             Content-Type: multipart/alternative; boundary=y\n\n--y\n\n{inside}\n\
             --x\nContent-Type: text/csv; name=two.csv\n\na;b\n--x--\n"
        ))
    };
    let names = |email: &Draft| email.attachments.iter().map(|a| a.filename.clone()).collect::<Vec<_>>();
    let inner = part("MIME-Version: 1.0", "Text\n--y\nContent-Type: text/html\n\n<p>Html");
    assert_eq!((inner.text.as_str(), inner.html.as_str()), ("Text", "<p>Html"));
    assert_eq!(names(&inner), ["two.csv"]);
    let forwarded = part("Content-Type: message/rfc822; name=one.eml\n\nSubject: one", "cut off");
    assert_eq!(names(&forwarded), ["one.eml", "two.csv"]);
    assert_eq!(forwarded.attachments[1].content.as_ref(), b"a;b");
}

#[test]
fn a_subject_and_a_name_have_the_spaces_that_were_written() {
    for (raw, expected) in [
        ("[=?utf-8?Q?K=C3=B6ln?=] =?utf-8?Q?Gr=C3=BC=C3=9Fe?=", "[Köln] Grüße"),
        ("Re=?utf-8?Q?K=C3=B6ln?=\n x", "ReKöln x"),
    ] {
        let email = email(&format!("From: {raw} <a@b.example>\nSubject: {raw}\n\nHello"));
        assert_eq!(email.subject, expected);
        assert_eq!(email.from.map(|from| from.name).as_deref(), Some(expected));
    }
    assert_eq!(email("From: a@b.example\nSubject:\n =?utf-8?Q?Gr=C3=BC=C3=9Fe?=\n\nHello").subject, "Grüße");
}

#[test]
fn a_file_has_the_name_that_was_written_without_its_path() {
    for (raw, name) in [
        ("C:\\Dokumente\\a.csv", "a.csv"),
        ("\\\\server\\new\\a.csv", "a.csv"),
        ("[=?utf-8?Q?K=C3=B6ln?=]-a.csv", "[Köln]-a.csv"),
    ] {
        let email = email(&format!(
            "From: a@b.example\nContent-Type: text/csv\n\
             Content-Disposition: attachment; filename=\"{raw}\"\n\na;b"
        ));
        assert_eq!(email.attachments[0].filename, name, "{raw}");
    }
}

#[test]
fn headers_for_the_receiver_are_preserved_decoded_and_on_one_line() {
    let email = email(
        "From: a@b.example\nReceived: from x\nX-Spam: no\nReferences: <1@b>\n <2@b>\n\
         List-Id: =?utf-8?q?Caf=C3=A9?= <list.b.example>\n\nHello\n",
    );
    let found: Vec<_> = email.headers.iter().map(|h| (h.name.as_str(), h.value.as_str())).collect();
    assert_eq!(found, [("References", "<1@b> <2@b>"), ("List-Id", "Café <list.b.example>")]);
}

#[test]
fn an_image_is_inline_however_the_html_writes_its_id() {
    for (url, id) in [
        ("cid:logo%40b.example", "logo@b.example"),
        ("CID:logo@b.example", "logo@b.example"),
        ("Cid:logo&#64;b.example", "logo@b.example"),
        ("cid:logo%40b.example", "logo%40b.example"),
        ("cid:logo(1)@b.example", "logo(1)@b.example"),
        ("a style=background:url(cid:logo@b.example)", "logo@b.example"),
    ] {
        let email = email(&format!(
            "From: a@b.example\nContent-Type: multipart/related; boundary=x\n\n\
             --x\nContent-Type: text/html\n\n<img src={url}>\n\
             --x\nContent-Type: image/png; name=logo.png\nContent-ID: <{id}>\n\npng\n--x--\n"
        ));
        assert_eq!(email.attachments[0].content_id, id, "{url}");
    }
}

#[test]
fn an_image_that_the_html_refers_to_by_its_location_is_inline() {
    let email = email(
        "From: a@b.example\nContent-Type: multipart/related; boundary=x\n\n\
         --x\nContent-Type: text/html\n\n<img src=\"http://a.example/files/a.png\">\n\
         --x\nContent-Type: image/png; name=a.png\nContent-Location: http://a.example/\n files/a.png\n\npng\n\
         --x\nContent-Type: image/png; name=b.png\nContent-Location: b.png\n\npng\n--x--\n",
    );
    assert_eq!(email.html, "<img src=\"cid:part2@postrider\">");
    let found: Vec<_> = email.attachments.iter().map(|a| (a.filename.as_str(), a.content_id.as_str())).collect();
    assert_eq!(found, [("a.png", "part2@postrider"), ("b.png", "")]);
}

#[test]
fn an_image_is_inline_whatever_its_id_and_its_place() {
    let image = |id: &str| format!("--x\nContent-Type: image/png; name=a.png\nContent-ID: <{id}>\n\npng\n");
    let html = |url: &str| format!("--x\nContent-Type: text/html\nContent-ID: <root@x>\n\n<img src=\"{url}\">\n");
    for (parts, id) in [
        (html("cid:my%20logo.png") + &image("my logo.png"), "part2@postrider"),
        (html("cid:l%C3%B6go") + &image("lögo"), "part2@postrider"),
        (html("cid:lögo") + &image("=?utf-8?Q?l=C3=B6go?="), "part2@postrider"),
        (image("l@x") + &html("cid:l@x"), "l@x"),
    ] {
        let email = email(&format!(
            "From: a@b.example\nContent-Type: Multipart/Related; boundary=x; start=\"<root@x>\"\n\n{parts}--x--\n"
        ));
        assert_eq!((email.text.as_str(), email.html), ("", format!("<img src=\"cid:{id}\">")), "{parts}");
        let ids: Vec<_> = email.attachments.iter().map(|file| file.content_id.as_str()).collect();
        assert_eq!(ids, [id], "{parts}");
    }
}

#[test]
fn an_unusual_header_does_not_stop_an_email() {
    let blank = email("From: a@b.example\nSubject: Hello\tWorld\n \nContent-Type: text/html\n\n<p>Hello</p>");
    assert_eq!((blank.subject.as_str(), blank.html.as_str()), ("Hello World", "<p>Hello</p>"));
    let blank_before_text = email("From: a@b.example\n \nNote: Hello\n");
    assert_eq!(blank_before_text.text, "Note: Hello\n");
    let unregistered = email("From: a@b.example\n \n \nThread-Topic: Hi\nContent-Type: text/html\n\n<p>Hello</p>");
    assert_eq!(unregistered.html, "<p>Hello</p>");
    let quoted = email("From: a@b.example\nSubject: FW\n \nFrom: Bob <b@b.example>\nSubject: order\n\nHello\n");
    assert_eq!((quoted.subject.as_str(), quoted.from.expect("a sender").name.as_str()), ("FW", ""));
    assert_eq!(quoted.text, "From: Bob <b@b.example>\nSubject: order\n\nHello\n");
    let forwarded = email(
        "From: a@b.example\nContent-Type: multipart/mixed; boundary=x\n\n--x\n\nSee there.\n\
         --x\nContent-Type: message/rfc822\n\nReceived: from a\n(using TLS) id x\nSubject: x\n\nhi\n--x--\n",
    );
    assert_eq!(forwarded.text, "See there.");
    let content = &forwarded.attachments[0].content;
    assert_eq!(content.as_ref(), b"Received: from a\r\n(using TLS) id x\r\nSubject: x\r\n\r\nhi");
}

#[test]
fn a_header_without_encoding_is_in_the_charset_of_the_text() {
    let russian = b"Subject: \xcf\xf0\xe8\r\nContent-Type: text/plain; charset=\"windows-1251\"\r\n\r\n\xcf\xf0\xe8";
    let russian = read_bytes(russian.to_vec()).expect("an email");
    assert_eq!((russian.subject.as_str(), russian.text.as_str()), ("При", "При"));
    let with_euro =
        b"From: Shop \xa4 <a@b.example>\r\nSubject: Shop \xa4\r\nContent-Type: text/plain; charset=latin9\r\n\r\na";
    let with_euro = read_bytes(with_euro.to_vec()).expect("an email");
    assert_eq!([with_euro.subject, with_euro.from.unwrap().name], ["Shop €"; 2]);
    let file = read_bytes(b"Content-Type: application/pdf; name=\"\xdcbersicht.pdf\"\r\n\r\n%PDF-1.4".to_vec());
    assert_eq!(file.expect("an email").attachments[0].filename, "Übersicht.pdf");
}

#[test]
fn old_japanese_emails_name_no_charset() {
    let email = read_bytes(
        b"From: \x1b$B@A5a=q\x1b(B <a@b.example>\r\nSubject: Re: \x1b$B@A5a=q\x1b(B\r\n \x1b$B@A5a=q\x1b(B\r\n\
          Content-Type: text/plain; name=\"\x1b$B@A5a=q\x1b(B.txt\"\r\n\r\n\x1b$B@A5a=q\x1b(B"
            .to_vec(),
    );
    let email = email.expect("an email");
    assert_eq!(email.from.map(|from| from.name).as_deref(), Some("請求書"));
    assert_eq!((email.subject.as_str(), email.text.as_str()), ("Re: 請求書 請求書", "請求書"));
}

#[test]
fn an_invitation_is_attached_once_with_its_method_and_a_name() {
    let email = email(
        "From: a@b.example\nContent-Type: multipart/alternative; boundary=x\n\n\
         --x\nContent-Type: text/plain\n\nCome.\n\
         --x\nContent-Type: text/calendar; charset=\"utf-8\"; method=REQUEST; name=x.ics\n\nBEGIN:VCALENDAR\n\
         --x\nContent-Type: application/ics; name=y.ics\nContent-Transfer-Encoding: base64\n\n\
         QkVHSU46VkNBTEVOREFSDQo=\n\
         --x\nContent-Type: TEXT/Calendar; Method=CANCEL; x=\"a b\"\n\nBEGIN:VCALENDAR\nEND\n--x--\n",
    );
    let found: Vec<_> = email.attachments.iter().map(|a| (a.filename.as_str(), a.content_type.as_str())).collect();
    let expected = [
        ("x.ics", "text/calendar; charset=utf-8; method=REQUEST"),
        ("invite.ics", "text/calendar; method=CANCEL; x=\"a b\""),
    ];
    assert_eq!(found, expected);
}

#[test]
fn a_forwarded_email_is_attached_as_it_was() {
    let forwarded = "Subject: one\r\nContent-Type: multipart/mixed; boundary=y\r\n\r\n--y\r\n\r\nHello\r\n--y--";
    let email = email(&format!(
        "From: a@b.example\nContent-Type: multipart/mixed; boundary=x\n\n--x\n\nSee there.\n\
         --x\nContent-Type: message/rfc822\n\n{}\n--x--\n",
        forwarded.replace("\r\n", "\n")
    ));
    assert_eq!(email.text, "See there.");
    let file = &email.attachments[0];
    assert_eq!((file.filename.as_str(), file.content_type.as_str()), ("forwarded.eml", "message/rfc822"));
    assert_eq!(String::from_utf8_lossy(&file.content).trim_end(), forwarded);
}

#[test]
fn a_file_name_is_a_name_without_folders_on_one_line() {
    for (raw, expected) in [
        ("C:\\Users\\ada\\a.pdf", "a.pdf"),
        ("/home/ada/a.pdf", "a.pdf"),
        ("Offer 3/2026.pdf", "Offer 3_2026.pdf"),
        ("A long\tname.pdf", "A long name.pdf"),
        ("a:b.pdf", "a_b.pdf"),
    ] {
        assert_eq!(file_name(raw), expected);
    }
}

#[test]
fn signatures_and_alternative_formats_are_left_out() {
    let signed = email(
        "From: a@b.example\nContent-Type: multipart/signed; boundary=x\n\n\
         --x\nContent-Type: multipart/alternative; boundary=y\n\n\
         --y\nContent-Type: text/plain\n\nHello\n--y\nContent-Type: text/x-amp-html\n\n<html amp4email>\n--y--\n\
         --x\nContent-Type: application/pgp-signature; name=signature.asc\n\n-----BEGIN\n--x--\n",
    );
    assert_eq!((signed.text.as_str(), signed.attachments.len()), ("Hello", 0));
    let scan = email("From: a@b.example\nContent-Type: application/pdf; name=scan.pdf\n\n%PDF-1.4\n");
    assert_eq!((scan.text.as_str(), scan.attachments[0].filename.as_str()), ("\n", "scan.pdf"));
}

#[test]
fn a_page_is_read_in_the_charset_that_it_names_itself() {
    let page = b"From: a@b.example\r\nContent-Type: text/html\r\n\r\n<meta charset='iso-8859-1'>K\xf6ln";
    assert_eq!(read_bytes(page.to_vec()).expect("an email").html, "<meta charset='iso-8859-1'>Köln");
}

#[test]
fn an_unsupported_encoding_is_refused() {
    const UNSUPPORTED_ENCODING: &str = "has a Content-Transfer-Encoding that cannot be decoded";
    let encoded = b"From: a@b.example\r\nContent-Transfer-Encoding: x-uuencode\r\n\r\nbegin 644 a.txt".to_vec();
    assert_eq!(read_bytes(encoded).expect_err("uu"), format!("email {UNSUPPORTED_ENCODING}"));
    for encoding in ["base64 (standard)", "base64;", "\"base64\"", "(x) quoted-printable"] {
        let encoded = format!("From: a@b.example\r\nContent-Transfer-Encoding: {encoding}\r\n\r\nSGVsbG8=\r\n");
        let read = read_bytes(encoded.into_bytes());
        assert!(read.is_err_and(|error| error.contains(UNSUPPORTED_ENCODING)), "{encoding}");
    }
}

/// An email with these bytes as subject and text, in this charset.
fn in_charset(charset: &str, word: &[u8]) -> Vec<u8> {
    use base64::{Engine as _, prelude::BASE64_STANDARD};
    let head = format!(
        "From: a@b.example\r\nSubject: =?{charset}?B?{}?=\r\nContent-Type: text/plain; charset={charset}\r\n\r\n",
        BASE64_STANDARD.encode(word)
    );
    [head.as_bytes(), word].concat()
}

#[test]
fn each_charset_is_read_by_its_name() {
    for (charset, word, expected) in [
        ("shift_jis", &b"\x90\xbf\x8b\x81\x8f\x91"[..], "請求書"),
        ("iso-2022-jp", b"\x1b$B@A5a=q\x1b(B", "請求書"),
        ("cp50220", b"\x1b$B@A5a=q\x1b(B", "請求書"),
        ("cp50221", b"\x1b$B@A5a=q\x1b(B", "請求書"),
        ("ISO-2022-JP-MS", b"\x1b$B-!\x1b(B", "①"),
        ("euc-jp", b"\xc0\xc1\xb5\xe1\xbd\xf1", "請求書"),
        ("eucJP-ms", b"\xc0\xc1\xb5\xe1\xbd\xf1", "請求書"),
        ("cp51932", b"\xad\xa1", "①"),
        ("latin9", b"\xa4", "€"),
        ("gb2312", b"\xc4\xe3\xba\xc3", "你好"),
        ("big5", b"\xa7A\xa6n", "你好"),
        ("euc-kr", b"\xbe\xc8\xb3\xe7", "안녕"),
        ("windows-1251", b"\xcf\xf0\xe8\xe2\xe5\xf2", "Привет"),
        ("utf-8", "Grüße".as_bytes(), "Grüße"),
        ("us-ascii", "Grüße".as_bytes(), "Grüße"),
    ] {
        let email = read_bytes(in_charset(charset, word)).expect(charset);
        assert_eq!(email.text, expected, "{charset}");
        if charset != "us-ascii" {
            assert_eq!(email.subject, expected, "{charset}");
        }
    }
}

#[test]
fn only_a_broken_character_is_replaced() {
    for (charset, word, expected) in [
        ("utf-8", &b"Gr\xc3\xbc\xc3 5 \xe2\x82\xac"[..], "Grü\u{fffd} 5 €"),
        ("utf-8", b"K\xf6ln", "K\u{fffd}ln"),
        ("shift_jis", b"\x90\xbf\x8b\x81\x8f", "請求\u{fffd}"),
        ("euc-kr", b"\xbe\xc8\xb3\xe7\xbe", "안녕\u{fffd}"),
        ("iso-2022-jp", b"\x1b$B@A5a=\x1b(B", "請求\u{fffd}"),
    ] {
        let email = read_bytes(in_charset(charset, word)).expect(charset);
        assert_eq!([email.subject, email.text], [expected; 2], "{charset}");
    }
}

#[test]
fn a_label_that_is_unknown_or_ascii_counts_as_none() {
    for (charset, word) in
        [("x-klingon", "Grüße".as_bytes()), ("iso-2022-kr", b"Gr\xfc\xdfe"), ("us-ascii", b"Gr\xfc\xdfe")]
    {
        let email = read_bytes(in_charset(charset, word)).expect(charset);
        assert_eq!([email.subject, email.text], ["Grüße"; 2], "{charset}");
    }
    let unnamed = read_bytes(b"From: a@b.example\r\nSubject: Gr\xfc\xdfe\r\n\r\nGr\xfc\xdfe".to_vec()).unwrap();
    assert_eq!([unnamed.subject, unnamed.text], ["Grüße"; 2]);
}

#[test]
fn an_email_is_the_same_however_the_file_was_saved() {
    let text = "From: a@b.example\nSubject: Grüße\nContent-Type: text/plain; charset=iso-8859-1\n\nKöln\nBonn\n";
    let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for saved in [
        [b"\xef\xbb\xbf", text.as_bytes()].concat(),
        [b"\xff\xfe", &utf16[..]].concat(),
        [b"\xef\xbb\xbf", text.replace('\n', "\r").as_bytes()].concat(),
        [b"\xef\xbb\xbfFrom - Mon Jan 05 10:00:00 2026\r\n", text.replace('\n', "\r\n").as_bytes()].concat(),
        [b"\xef\xbb\xbf\n\n", text.as_bytes()].concat(),
    ] {
        let email = read_bytes(saved.clone()).expect("an email");
        let from = email.from.map(|from| from.address);
        assert_eq!(from.as_deref(), Some("a@b.example"), "{}", saved.escape_ascii());
        assert_eq!((email.subject.as_str(), email.text.replace('\r', "").trim()), ("Grüße", "Köln\nBonn"));
    }
    let text = "From: a@b.example\n\nHello\n";
    let apple = |length: usize| format!("{length}    \n{text}<?xml version=\"1.0\"?>\n<plist/>\n").into_bytes();
    assert_eq!(read_bytes(apple(text.len())).expect("an email").text, "Hello\n");
    assert!(read_bytes(apple(text.len() - 2)).expect_err("changed").contains(".emlx"));
    let outlook = read_bytes(b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1".to_vec()).expect_err("no email");
    assert!(outlook.contains(".msg"), "{outlook}");
    assert_eq!(read_bytes(b"\r\n".to_vec()).expect_err("no email"), "is empty");
}

#[test]
fn a_boundary_within_a_line_is_text() {
    let email = email(
        "From: a@b.example\nContent-Type: multipart/mixed; boundary=b1\n\n\
         --b1\nContent-Type: text/plain\n\nUse the option --b1 to pay\n--b1--\n",
    );
    assert_eq!((email.text.as_str(), email.attachments.len()), ("Use the option --b1 to pay", 0));
}

#[test]
fn only_the_last_of_two_html_alternatives_is_kept() {
    let email = email(
        "From: a@b.example\nContent-Type: multipart/alternative; boundary=x\n\n\
         --x\nContent-Type: text/html\n\n<p>Plain</p>\n--x\nContent-Type: text/html\n\n<p>Rich</p>\n--x--\n",
    );
    assert_eq!(email.html, "<p>Rich</p>");
}

#[test]
fn an_unencoded_file_keeps_its_bytes_and_gets_no_type() {
    let file = "From: a@b.example\nContent-Type: multipart/mixed; boundary=x\n\n--x\n\nSee there.\n\
                --x\nContent-Type: application/pdf\n\n%PDF-1.4\n\r\0\r\n1\n\
                --x\nContent-Disposition: attachment; filename=b.pdf\nContent-Transfer-Encoding: base64\n\nJVBERi0=\n--x--\n";
    let files = read_bytes(file.into()).expect("an email").attachments;
    assert_eq!((files[0].content.as_ref(), files[1].content_type.as_str()), (&b"%PDF-1.4\n\r\0\r\n1"[..], ""));
}

#[test]
fn a_file_is_read_although_mail_clients_could_differ_about_it() {
    for (kind, rest, text, files) in [
        ("mixed", "\nAfter --x\nContent-Type: is next\n--x--", "After --x\nContent-Type: is next", 0),
        ("mixed", "\nHello\n--x--\nContent-Type: application/pdf; name=a.pdf", "Hello", 0),
        ("mixed", "\nHello\n--x\nContent-Type: text/csv; name=a.csv\n--x--", "Hello", 1),
        ("mixed", "Content-Type: text/plain\n \nNote: Hello\n\nBye\n--x--", "Note: Hello\n\nBye", 0),
        ("mixed", "Content-Disposition: inline; filename=msg.txt\n\nHello\n--x--", "Hello", 0),
        ("mixed", "Content-Disposition: inline; filename=msg.txt\n\nHello\n--x\n\nList\n--x--", "Hello\nList", 0),
        ("mixed", "Content-Disposition: attachment; filename=msg.txt\n\nHello\n--x--", "\n", 1),
        ("signed", "\nHello\n--x\nContent-Type: application/octet-stream\n\nsignature\n--x--", "Hello", 0),
    ] {
        let email = email(&format!("From: a@b.example\nContent-Type: multipart/{kind}; boundary=x\n\n--x\n{rest}\n"));
        assert_eq!((email.text.as_str(), email.attachments.len()), (text, files), "{rest}");
    }
}

#[test]
fn an_address_after_a_missing_comma_is_not_dropped() {
    for (list, address) in
        [("A <a@b.example> B <c@b.example>", "a@b.example B<c@b.example>"), ("<a@b.example> A", "a@b.example")]
    {
        assert_eq!(email(&format!("To: {list}\n\nHello")).to[0].address, address);
    }
}

#[test]
fn a_name_arrives_whole() {
    for (written, expected) in [
        ("Example, Inc.", "Example, Inc."),
        ("=?utf-8?Q?M=C3=BCller,_Hans?=", "Müller, Hans"),
        ("=?utf-8?Q?B=C3=BCro:_M=C3=BCller;_Hans_(EU)?=", "Büro: Müller; Hans (EU)"),
        ("Shop (EU", "Shop (EU"),
    ] {
        for header in ["From", "To", "Cc", "Bcc", "Reply-To"] {
            let Draft { from, to, cc, bcc, reply_to, .. } = email(&format!("{header}: {written} <a@b.example>\n\nHi"));
            let mailboxes = from.into_iter().chain(to).chain(cc).chain(bcc).chain(reply_to);
            let found = Vec::from_iter(mailboxes.map(|mailbox| format!("{}|{}", mailbox.name, mailbox.address)));
            assert_eq!(found, [format!("{expected}|a@b.example")], "{header}");
        }
    }
    assert_eq!(email("From: Shop: Billing <a@b.example>\n\nHi").from.expect("a sender").name, "Shop: Billing");
}

#[test]
fn a_text_that_may_be_a_mistyped_recipient_is_named() {
    for (list, unused) in [
        ("ada@example.org, bob.example.org", Some("bob.example.org")),
        ("bob.example.org, Ada <ada@example.org>", Some("bob.example.org")),
        ("Ada <ada@example.org> bob.example.org", Some("bob.example.org")),
        ("Bob <>, ada@example.org", Some("Bob")),
        ("bob@example.org Ada <ada@example.org>", Some("bob@example.org")),
        ("ada@example.org <ada@example.org>,", None),
        ("=?utf-8?Q?L.,_Ada?= <ada@example.org>", None),
        ("=?utf-8?Q?Ada_=3Cada=40example.org=3E?=", None),
        ("undisclosed-recipients:;, ada@example.org", None),
    ] {
        let EmlFile { draft, warnings, .. } = read(format!("Cc: {list}\n\nHello").into()).expect("an email");
        let expected = unused.map(|text| format!("{text:?} in Cc is not read as an address"));
        assert_eq!(warnings, expected.as_slice(), "{list}");
        assert_eq!(Vec::from_iter(draft.cc.iter().map(|mailbox| &mailbox.address)), ["ada@example.org"], "{list}");
    }
}

#[test]
fn a_misplaced_boundary_is_refused() {
    const PDF: &str = "Content-Type: application/pdf; name=a.pdf\nContent-Transfer-Encoding: base64\n\nJVBERi0=";
    let in_line = "part 1 contains a boundary that is not on a line of its own";
    let outside = "email has a part before its first boundary or after its last one";
    let table = [
        (format!("--x\n\nHello--x\n{PDF}\n--x--"), in_line),
        (format!("--x\n\nHello\n--x{PDF}\n--x--"), in_line),
        ("--x\nContent-Type: text/csv\n\na;b--x--".to_owned(), in_line),
        (format!("--x\nContent-Type: application/pdf; name=b.pdf\n\n%PDF-1.7\n%%EOF--x\n{PDF}\n--x--"), in_line),
        (format!("--x\n\nHello\n--x--\n{PDF}"), outside),
        ("--x\n\nHello\n--x--\nContent-Type: text/html\n\n<p>Hello".to_owned(), outside),
        ("--x\n\nHello\n--x--\n--x\n\nBye\n--x--".to_owned(), outside),
        (format!("{PDF}\n--x\n\nHello\n--x--"), outside),
        (
            format!("--x\nContent-Type: multipart/mixed; boundary=y\n\n--y\n\nHello\n--y--\n{PDF}\n--x--"),
            "part 1 has a part before its first boundary or after its last one",
        ),
    ];
    let errors = table.iter().map(|(body, _)| {
        read_bytes(format!("Content-Type: multipart/mixed; boundary=x\n\n{body}\n").into()).err().unwrap_or_default()
    });
    assert_eq!(Vec::from_iter(errors), table.each_ref().map(|(_, error)| *error));
}

#[test]
fn a_file_is_read_if_no_part_is_hidden_by_what_looks_like_one() {
    let forwarded = "Content-Type: message/rfc822\n\nContent-Type: multipart/mixed; boundary=x1\n\n\
                     --x1\nContent-Type: text/plain\n\nHi\n--x1--";
    for (body, files) in [
        ("Content-Transfer-Encoding: 7bit\n\nThis is MIME.\n--x\n\nHello\n--x--\n--x--\nFooter".to_owned(), 0),
        (format!("--x\n\nHello\n--x\n{forwarded}\n--x--"), 1),
    ] {
        let mime = format!("Content-Type: multipart/mixed; boundary=x\n\n{body}\n");
        let email = email(&mime);
        assert_eq!((email.text.as_str(), email.attachments.len()), ("Hello", files), "{body}");
        assert_eq!(read_delivered(mime.as_bytes()).expect("it is shown").text, "Hello", "{body}");
    }
}

#[test]
fn an_alternative_with_a_name_stays_the_body() {
    for text_name in ["", "; name=body.txt"] {
        let email = email(&format!(
            "Content-Type: multipart/alternative; boundary=x\n\n--x\nContent-Type: text/plain{text_name}\n\nHello\n\
             --x\nContent-Type: text/html; name=body.html\n\n<p>Hi</p>\n--x--\n"
        ));
        assert_eq!((email.text.as_str(), email.html.as_str(), email.attachments.len()), ("Hello", "<p>Hi</p>", 0));
    }
}
