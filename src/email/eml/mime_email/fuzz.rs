//! Properties of the repairs, on generated emails.

use postrider_config as config;
use postrider_test_base::generated;
use proptest::{
    collection::vec,
    prelude::*,
    sample::{select, subsequence},
    test_runner::TestCaseResult,
};

use super::{
    tests::{COMPLETE, NOW, accepted, checked, format_list, original, request, to_ada},
    *,
};
use crate::{
    eml::{convert, fields::NonHeaderLine, preview, repair_headers},
    message::EMAIL_TYPE,
    policy::{DraftPart, PartRole},
};

const LINE_ENDS: [&str; 4] = ["\r\n", "\n", "\r", "\r\r\n"];

/// Headers, each with whether the repairs keep it.
const HEADERS: [(&str, bool); 10] = [
    ("Subject:  Grüße ", true),
    ("To: ada@example.com,\n\tb@example.com", true),
    ("DKIM-Signature: v=1;\n \n b=a", true),
    ("X-Bcc : a", true),
    ("Resent-To: c@example.com", true),
    ("Cc:", true),
    ("bcc: d@example.com,\n e@example.com", false),
    ("Return-Path : <>", false),
    ("X-Postrider-Id: 1", false),
    ("X-SES-A:\n b", false),
];

#[test]
fn repairs_change_nothing_else_in_generated_emails() {
    let line = vec(any::<u8>().prop_filter("not a line end", |byte| !b"\r\n".contains(byte)), 0..20);
    let values = (subsequence(&HEADERS[..], 0..8).prop_shuffle(), vec(line, 0..6), select(&LINE_ENDS[..]));
    generated::check(500, values, |(headers, lines, line_end)| {
        let write = |headers: &[(&str, bool)], line_end: &str| {
            let header_lines: String = headers.iter().map(|(header, _)| format!("{header}\n")).collect();
            let head = format!("{}{header_lines}\n", COMPLETE.replace('\r', "")).replace('\n', line_end);
            let body = lines.iter().flat_map(|line| [line, line_end.as_bytes()].concat());
            head.bytes().chain(body).collect::<Vec<u8>>()
        };
        let email = accepted(&to_ada(write(&headers, line_end))).email;
        let kept: Vec<_> = headers.iter().copied().filter(|(_, is_kept)| *is_kept).collect();
        let mime = &original(&email).mime;
        let after_id = mime.iter().position(|byte| *byte == b'\n').expect("a line") + 1;
        prop_assert_eq!(mime[after_id..].escape_ascii().to_string(), write(&kept, "\r\n").escape_ascii().to_string());
        Ok(())
    });
}

/// An email with every kind of part that can be converted.
const MIXED: &str = "From: =?utf-8?q?Ad=C3=A1?= <a@shop.example>\r\nTo: ada@example.com, \"B\" <bob@example.com>\r\n\
    Cc: cy@example.com (Cy)\r\nSubject: a\r\nReferences: <1@a>\r\nContent-Type: multipart/mixed; boundary=\"x\"\r\n\r\n\
    --x\r\nContent-Type: multipart/alternative; boundary=y\r\n\r\n\
    --y\r\nContent-Type: text/plain; charset=iso-8859-1\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\nGr=FC=\r\n\
    --y\r\nContent-Type: text/html\r\n\r\n<img src=\"cid:i\">\r\n--y--\r\n\
    --x\r\nContent-Type: image/gif\r\nContent-ID: <i>\r\nContent-Transfer-Encoding: base64\r\n\r\nR0lGODlhAQABAAAAAA==\r\n\
    --x\r\nContent-Type: message/rfc822\r\n\r\nSubject: a\r\nContent-Type: multipart/mixed; boundary=z\r\n\r\n\
    --z\r\n\r\nb\r\n--z--\r\n\
    --x\r\nContent-Type: application/pdf; name*0=a; name*1=\"b.pdf\"\r\n\r\n%PDF-1.4\r\n--x--\r\n";

/// Pieces of syntax that are inserted into `MIXED`.
const PIECES: [&[u8]; 38] = [
    b"\r\n",
    b"\n",
    b"\r",
    b"\n\n",
    b"\n ",
    b"=\r\n",
    b"--x",
    b"\n--x--\n",
    b"--y",
    b"\"",
    b"=?",
    b"?=",
    b"*0*=",
    b";",
    b",",
    b"<",
    b"(",
    b"\0",
    b"\xf6",
    b"\x1b$B",
    b"\nTo: eve@example.com\n",
    b"\nBcc: eve@example.com\n",
    b"--x\nContent-Type: application/x-bat; name=a.bat\n\n@echo off\n",
    b"; name=a.exe",
    b"\r\r\n",
    &[b'a'; 1_000],
    b"\nContent-Type: multipart/alternative; charset=\n",
    b"\nContent-Type: multipart/mixed; boundary*=''y\n",
    b"\nContent-Type: text/plain\n",
    b"\nContent-Disposition: attachment; filename=a.exe\n",
    b"\nContent-Transfer-Encoding: base64\n",
    b"\nContent-Transfer-Encoding: quoted printable\n",
    b"\nContent-Transfer-Encoding: binary\n",
    b"\n--x\nContent-Type: image/gif\nContent-Transfer-Encoding: uuencode\n\nbegin 644 a\n(35J0``,`````\nend\n",
    b"\n--x\nContent-Type: image/gif\nContent-Transfer-Encoding: base64;\n\nTVqQAAMAAAAEAAAA\n--x\n",
    b"\n=2D-x\nContent-Type=3A text/plain; name=3Da.bat\n\n@echo off\n",
    b"\nReply-To: =?utf-8?q?B=2C_C_=3Cb=40example.com=3E?=\n",
    b"\nCc: L., Dan <dan@example.com>\n",
];

#[test]
#[ignore = "slow"]
fn a_randomly_damaged_email_is_refused_or_converted_within_the_policy() {
    // Half of the edits are at the end of a line, where a header can be added.
    let line_ends: Vec<usize> = MIXED.match_indices('\r').map(|(at, _)| at).collect();
    let offsets = prop_oneof![0..MIXED.len(), select(line_ends)];
    let edits = vec((offsets, select(&[0, 0, 2, 2, 1, 7, 60][..]), select(&PIECES[..])), 0..4);
    let (settings, converted) = (config::Policy::default(), std::cell::Cell::new(0));
    generated::check(1_000, edits, |edits| {
        let mut data = MIXED.as_bytes().to_vec();
        for (at, removed, piece) in edits {
            data.splice(at.min(data.len())..(at + removed).min(data.len()), piece.iter().copied());
        }
        let request = request(&["dan@example.com", "cy@example.com", "ada@example.com"], &data);
        // Call `read`, because `read_mime` would catch a panic.
        let Ok(draft) = read(&request, MessageId::new_at(NOW), NOW, &Policy::new(&settings)) else { return Ok(()) };
        if Policy::new(&settings).check_mime(&draft, NOW).is_err() {
            return Ok(());
        }
        check_for_relay(&draft)?;
        let recipients = |email: &Email| [&email.to, &email.cc, &email.bcc].map(|list| format_list(list));
        prop_assert_eq!(draft.email.recipient_count(), 3);
        prop_assert!(matches!(preview(&draft.email).origin, Origin::Converted(_)), "nothing can be read");
        let email = convert(&draft.email).expect("it is not signed");
        converted.set(converted.get() + 1);
        prop_assert_eq!(recipients(&email), recipients(&draft.email));
        for file in &email.attachments {
            prop_assert!(draft.parts.iter().any(|part| part.content == file.content), "a file was not checked");
            prop_assert!(!is_program(&file.filename) || file.content.is_empty(), "{}", file.filename);
        }
        let message = crate::message::Message::new(crate::message::ClientId::new("shop"), NOW, email);
        let rendered = mime::render(&message).expect("it can be rendered");
        let head = HeaderSection::read(&rendered, NonHeaderLine::BeginsBody).expect("headers");
        let named = ["To", "Cc", "Bcc"].into_iter().flat_map(|name| head.all(name)).flat_map(entries);
        let mut named = named.filter_map(|entry| entry.address());
        prop_assert!(named.all(|address| request.recipients.contains(&address)), "it names somebody else");
        Ok(())
    });
    assert!(converted.get() > 300, "only {} were converted: the test covers too little", converted.get());
}

/// Checks what a relay without extensions gets, unless that is the converted form.
fn check_for_relay(draft: &MimeDraft) -> TestCaseResult {
    let Some((relayed, _)) = repair_headers(&draft.email, Requirement::SevenBit, |_| true) else { return Ok(()) };
    let mime = &relayed.mime;
    prop_assert!(mime.is_ascii() && !mime.contains(&0) && mime.ends_with(b"\r\n"));
    prop_assert!(matches!(with_crlf(mime), Cow::Borrowed(_)), "a line end is bare");
    prop_assert!(mime.split(|byte| *byte == b'\n').all(|line| line.len() < 1_000));

    // Another parser finds no Bcc and no program.
    if let Ok(Some(parsed)) = crate::message::parser::parse(mime) {
        prop_assert!(parsed.bcc().is_none());
        for file in parsed
            .root()
            .parts()
            .filter(|part| part.is_attachment() || !part.is_text())
            .filter(|file| !file.is_multipart() && file.decoded_len() > 0)
        {
            let name = file.attachment_name().unwrap_or_default();
            prop_assert!(!is_program(name) && !file.decoded().starts_with(b"MZ\x90\0"), "{name}");
        }
    }

    // It has the files that the policy has checked.
    let mut reader = Reader::new();
    let parts = reader.read(mime).and_then(|parts| reader.drafts(parts, Bodies::Encoded)).expect("it can be read");
    prop_assert_eq!(files(&parts), files(&draft.parts));
    Ok(())
}

fn is_program(name: &str) -> bool {
    name.ends_with(".exe") || name.ends_with(".bat")
}

/// The contents of the files. A forwarded email is left out, since its parts may be encoded again.
fn files(parts: &[DraftPart]) -> Vec<&Bytes> {
    let files = parts.iter().filter(|part| part.role == PartRole::File && part.content_type != EMAIL_TYPE);
    files.map(|part| &part.content).collect()
}

#[test]
fn a_file_without_an_encoding_keeps_every_byte() {
    let pieces = select(vec![&b"\r"[..], b"\n", b"\r\n", b"\0", b"\xff", b"a", b"--", b"."]);
    generated::check(300, (vec(vec(pieces, 0..12), 1..4), select(&LINE_ENDS[..2])), |(contents, line_end)| {
        let contents: Vec<Vec<u8>> = contents.iter().map(|it| [b"%PDF-1.4\n", &it.concat()[..]].concat()).collect();
        let lines = |text: &str| text.replace('\n', line_end).into_bytes();
        let mut data = lines("Bcc: eve@example.com\nContent-Type: multipart/mixed; boundary=x\n\n--x\n\nHello");
        for content in &contents {
            data.extend(lines("\n--x\nContent-Type: application/pdf\nContent-Transfer-Encoding: 8bit\n\n"));
            data.extend(content);
        }
        data.extend(lines("\n--x--\n"));
        let draft = accepted(&to_ada(data));
        prop_assert_eq!(files(&draft.parts), contents.iter().collect::<Vec<_>>());
        check_for_relay(&draft)
    });
}

/// Lines that may stand before the first empty line.
const FIRST_LINES: [&str; 9] = [
    "Bcc: eve@example.com",
    "Resent-Bcc: cy@example.com,\n eve@example.com",
    "From: a@shop.example",
    "Subject: a",
    "MIME-Version: 1.0",
    "Content-Type: text/html",
    "X-Postrider-Tags: a",
    "no header",
    "Hello Ada,",
];

#[test]
fn no_recipient_sees_a_bcc_before_the_first_empty_line() {
    generated::check(500, (vec(select(&FIRST_LINES[..]), 0..8), select(&LINE_ENDS[..])), |(lines, line_end)| {
        let data = format!("{}\n\nText\n", lines.join("\n")).replace('\n', line_end);
        // A line that is joined to From may make it invalid.
        let Ok(draft) = checked(&config::Policy::default(), &to_ada(data)) else { return Ok(()) };
        let mime = String::from_utf8_lossy(&original(&draft.email).mime);
        prop_assert!(!mime.contains("eve@") && mime.ends_with("\r\nText\r\n"), "{mime}");
        check_for_relay(&draft)
    });
}
