//! Tests of which parts the policy gets to see, and which it accepts.

use base64::{Engine as _, prelude::BASE64_STANDARD};
use postrider_config as config;

use crate::{
    eml::mime_email::tests::{checked, refusal, request},
    policy::tests::with_listed_types,
};

const TEXT: &str = "Content-Type: text/plain\n\nHello";
const PDF: &str = "Content-Type: application/pdf; name=a.pdf\n\n%PDF-1.4";
const PROGRAM: &str = "Content-Type: application/pdf\nContent-Transfer-Encoding: base64\n\nTVqQAAMAAAAEAAAA";
const IS_PROGRAM: &str = "is detected as application/vnd.microsoft.portable-executable";

/// Builds a multipart of this subtype. The subtype also serves as the boundary.
pub(in crate::eml) fn multipart(subtype: &str, parts: &[&str]) -> String {
    let parts: String = parts.iter().map(|part| format!("--{subtype}\n{part}\n")).collect();
    format!("Content-Type: multipart/{subtype}; boundary=\"{subtype}\"\n\n{parts}--{subtype}--\n")
}

/// A part with these headers and this content, in base64.
pub(in crate::eml) fn encoded(headers: &str, content: impl AsRef<[u8]>) -> String {
    format!("{headers}\nContent-Transfer-Encoding: base64\n\n{}", BASE64_STANDARD.encode(content))
}

pub(in crate::eml) fn signed(text: &str, kind: &str) -> String {
    let content: &[u8] = if kind == "pgp" { b"-----BEGIN PGP SIGNATURE-----" } else { b"\x30\x82\x01\0\x06\x09" };
    multipart("signed", &[text, &encoded(&format!("Content-Type: application/{kind}-signature"), content)])
}

pub(in crate::eml) fn pgp_encrypted() -> String {
    let version = "Content-Type: application/pgp-encrypted\n\nVersion: 1";
    multipart("encrypted", &[version, "Content-Type: application/octet-stream\n\n-----BEGIN PGP MESSAGE-----"])
}

pub(in crate::eml) fn smime(kind: &str) -> String {
    encoded(&format!("Content-Type: application/pkcs7-mime; smime-type={kind}; name=smime.p7m"), b"\x30\x82\x01\0\x06")
}

pub(in crate::eml) fn report(returned: &str) -> String {
    multipart("report", &[TEXT, "Content-Type: message/delivery-status\n\nAction: failed", returned])
}

fn forwarded(email: &str) -> String {
    format!("Content-Type: message/rfc822\n\nSubject: a\n{email}")
}

/// Checks that the refusal of each email begins with the expected text. An empty text means that the email must be
/// accepted.
fn assert_refusals<const N: usize>(settings: &config::Policy, table: [(String, &str); N]) {
    for (email, expected) in table {
        let found = refusal(settings, &request(&["ada@example.com"], &email));
        assert!(found.starts_with(expected) && found.is_empty() == expected.is_empty(), "{email:.2000}\n=> {found}");
    }
}

fn after_text(part: &str) -> String {
    multipart("mixed", &[TEXT, part])
}

#[test]
fn some_parts_need_no_setting() {
    let amp = "Content-Type: text/x-amp-html\n\n<!doctype html><html amp4email>";
    assert_refusals(
        &config::Policy { attachment_types: Some(Vec::new()), ..Default::default() },
        [
            (multipart("alternative", &[TEXT, amp, "Content-Type: Text/HTML charset=utf-8\n\n<html>"]), ""),
            (after_text("Content-Disposition: inline\n\nRegards"), ""),
            (after_text("Content-Type: text/csv; name=a.csv\n"), ""),
            (signed(TEXT, "pgp"), ""),
            (signed(TEXT, "pkcs7"), ""),
            (signed(TEXT, "x-pkcs7"), ""),
            (report("Content-Type: text/rfc822-headers\n\nSubject: a"), ""),
            (report(&forwarded(TEXT)), ""),
            (report(&forwarded("Content-Type: multipart/alternative; boundary=b\n\n")), ""),
            (after_text(PDF), "part 2: is detected as application/pdf; to allow it"),
            (after_text(amp), "part 2: is detected as text/html"),
            (after_text(&forwarded(TEXT)), "part 2: is detected as text/plain and declared message/rfc822"),
            (signed(&after_text(PDF), "pgp"), "part 1.2: is detected as application/pdf"),
            (after_text("Content-Type: application/pgp-signature\n\na"), "part 2: is detected as text/plain"),
            (multipart("alternative", &[TEXT, "Content-Type: text/calendar\n\nBEGIN:VCALENDAR"]), "part 2: is"),
        ],
    );
}

#[test]
fn the_types_that_the_default_refuses_can_be_allowed() {
    let files: [(&str, &str, &[u8]); 3] = [
        ("application/zip", "a.zip", b"PK\x05\x06\0\0"),
        ("image/svg+xml", "a.svg", b"<svg/>"),
        ("text/html", "a.html", b"<!doctype html><html>"),
    ];
    let extra_attachment_types = files.iter().map(|(essence, ..)| (*essence).to_owned()).collect();
    let emails = files.map(|(essence, name, content)| {
        after_text(&encoded(&format!("Content-Type: {essence}; name={name}"), content))
    });
    assert_refusals(&with_listed_types(), emails.clone().map(|email| (email, "part 2: is detected as")));
    assert_refusals(&config::Policy { extra_attachment_types, ..with_listed_types() }, emails.map(|email| (email, "")));
}

#[test]
fn the_check_of_types_can_be_turned_off() {
    let settings = config::Policy { attachment_types: Some(vec!["*/*".to_owned()]), ..Default::default() };
    let parts = [
        PROGRAM.to_owned(),
        forwarded(&after_text(PROGRAM)),
        encoded("Content-Type: application/octet-stream; name=a.exe", b"\x01\x02"),
        encoded("Content-Type: message/rfc822", b"%PDF-1.4"),
    ];
    assert_refusals(&settings, parts.map(|part| (after_text(&part), "")));
}

#[test]
fn encrypted_content_needs_its_type() {
    let refused = "part 1: cannot be checked; to allow it, add application/";
    let table = |expected| [pgp_encrypted(), smime("enveloped-data"), smime("signed-data")].map(|it| (it, expected));
    let with_types = |types: &[&str]| config::Policy {
        extra_attachment_types: types.iter().map(|it| it.to_string()).collect(),
        ..with_listed_types()
    };
    assert_refusals(&with_types(&[]), table(refused));
    assert_refusals(&with_types(&["application/*"]), table(refused));
    assert_refusals(&with_types(&["*/*"]), table(""));
    assert_refusals(&with_types(&["application/pgp-encrypted", "application/pkcs7-mime"]), table(""));
}

#[test]
fn every_part_that_can_be_sent_is_checked() {
    let [first, second, inner, deep] = ["1", "2", "2.1", "1.2.2"].map(|number| format!("part {number}: {IS_PROGRAM}"));
    let as_type = |essence: &str| PROGRAM.replace("application/pdf", essence);
    let inside = "part 2: is an email that contains application/vnd.microsoft.portable-executable";
    let named_page = "Content-Type: text/html; name=a.html\n\nHello";
    let file = |headers: &str, content: &str| after_text(&format!("Content-Type: {headers}\n\n{content}"));
    assert_refusals(
        &with_listed_types(),
        [
            (after_text(PDF), ""),
            (after_text(&forwarded(&multipart("related", &[TEXT, PDF]))), ""),
            (file("message/rfc822", "From a Mon\nReceived: a\n(b)\nSubject: a\n\nb"), ""),
            (PROGRAM.to_owned(), &first),
            (multipart("alternative", &[TEXT, PROGRAM]), &second),
            (after_text(&multipart("related", &[PROGRAM])), &inner),
            (after_text(PROGRAM).replace("--mixed--\n", ""), &second),
            (after_text(PROGRAM).replace("--mixed\n", "--mixed \t\n"), &second),
            (multipart("signed", &[TEXT, &as_type("application/pkcs7-signature")]), &second),
            (multipart("report", &[TEXT, &as_type("message/delivery-status")]), &second),
            (signed(&multipart("report", &[TEXT, &forwarded(&after_text(PROGRAM))]), "pgp"), &deep),
            (after_text(&forwarded(&multipart("related", &[TEXT, PROGRAM]))), inside),
            (multipart("digest", &[TEXT, &format!("\n{PROGRAM}")]), inside),
            (after_text(&forwarded(named_page)), "the file name of part 2.1: ends in \".html\""),
            (after_text(&encoded("Content-Type: application/octet-stream; name=a.eml", named_page)), "the file name"),
            (after_text(&encoded("Content-Type: application/zip", b"PK\x05\x06\0\0")), "part 2: is detected as"),
            (file("application/xml", "<?xml version=\"1.0\"?><a/>"), ""),
            (file("application/json; name=a.json", "{}"), ""),
            (file("application/pdf; name=\"Invoice shop.example.com\"", "%PDF-1.4"), ""),
            (
                file("text/html\nContent-Disposition: other", "<!doctype html><html>"),
                "part 2: is detected as text/html",
            ),
            (file("message/partial; id=a; number=1", "a"), "the Content-Type of part 2: is message/partial"),
            (file("message/external-body", "a"), "the Content-Type of part 2: is message/external-body"),
        ],
    );
}

#[test]
fn an_archive_does_not_pass_as_a_text_and_a_reference_to_a_file_is_not_empty() {
    let zip = b"PK\x03\x04\x14\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x01\0\0\0a";
    let is_zip = "part 2: is detected as application/zip";
    assert_refusals(
        &with_listed_types(),
        [
            (multipart("alternative", &[TEXT, &encoded("Content-Type: text/x-amp-html", zip)]), is_zip),
            (after_text(&encoded("Content-Type: text/plain; name=a.txt", zip)), is_zip),
            (after_text(&encoded("Content-Type: text/csv; name=a.zip", zip)), is_zip),
            (after_text("Content-Type: message/external-body; access-type=URL\n"), "the Content-Type of part 2: "),
            (after_text(&PDF.replace("application/pdf", "application/octate-stream")), ""),
            ("Content-Type: multipart/mixed; boundary=b\n\nHello\n--b--\n".to_owned(), ""),
        ],
    );
}

#[test]
fn every_name_of_a_file_is_checked() {
    let program = "the file name of part 1: ends in \".bat\"";
    let ambiguous = "email: has a file name that can be read in several ways";
    let table = [
        ("Content-Type: text/plain; name=\"a.bat.txt\"", ""),
        ("Content-Disposition: attachment; filename*0=shop.com; filename*1=pany.txt", ""),
        ("Content-Type: text/plain; name=a.bat", program),
        ("Content-Type: text/plain; filename*0=a; filename*1=.bat", program),
        ("Content-Disposition: inline; name*0=a; name*1=.bat", program),
        ("Content-Type: text/plain name = a.bat", program),
        ("Content-Disposition: inline; filename=\"=?utf-8?Q?a=2Ebat?=\"", program),
        ("Content-Disposition: inline; filename=a.txt\nContent-Type: text/plain; name=a.bat", program),
        ("Content-Disposition: inline; filename=a.txt; filename=a.bat; filename=b.txt", program),
        ("Content-Disposition: inline; filename=\"a.bat\"; filename*=utf-8''a.txt", program),
        ("Content-Disposition: inline; filename=a.bat (b.txt)", program),
        ("Content-Disposition: inline; filename*1=at; filename*0*=utf-8''a%2Eb", program),
        ("Content-Disposition: inline; filename*=utf-8''a.bat%00.txt", program),
        ("Content-Disposition: inline; filename*0=\"=?utf-8?Q?a=2Eb\"; filename*1=\"at?=\"", program),
        ("Content-Disposition: inline; filename*0=\"=?utf-8?Q?a=2Et\"; filename*1=\"xt?=\"", ""),
        ("Content-Disposition: inline; filename*0*=utf-8''%3D%3Futf-8%3FQ%3Fa.b; filename*1*=at%3F%3D", program),
        ("Content-Disposition: inline; filename*0=a.bat; filename*2=.txt", ambiguous),
        ("Content-Disposition: inline; filename*0=a.bat; filename*0=a.txt", ambiguous),
        ("Content-Disposition: inline; filename=\"a\u{202e}b.txt\"", "the file name of part 1: has a character"),
    ];
    assert_refusals(&with_listed_types(), table.map(|(headers, it)| (format!("{headers}\n\nHello"), it)));
}

#[test]
fn parts_that_mail_clients_read_differently_are_repaired_or_refused() {
    let with_type = |declared: &str| after_text(PDF).replace("multipart/mixed; boundary=\"mixed\"", declared);
    let (no_boundary, outside) = ("email: is a multipart without exactly one", "email: has the headers of a part");
    let program = format!("part 2: {IS_PROGRAM}");
    let hidden = "part 1: contains the boundary";
    let quoted = |part: &str| format!("Content-Transfer-Encoding: quoted-printable\n{}", after_text(part));
    assert_refusals(
        &with_listed_types(),
        [
            (format!("Content-Type: text/plain\n{TEXT}"), ""),
            (format!("Content-Type: text/html; charset=UTF-8\n{TEXT}"), ""),
            (format!("Content-Type: Multipart/Mixed; charset=a; boundary=mixed\n{}", after_text(PDF)), ""),
            (format!("Content-Transfer-Encoding: 7bit\nContent-Transfer-Encoding: 8bit\n{TEXT}"), ""),
            (format!("Content-Type: multipart/mixed; boundary=a\n{}", after_text(PDF)), ""),
            (format!("Content-Type: multipart/mixed; boundary=a\n{}", after_text("\n--a")), "email: has two different"),
            (format!("Content-Type: text/plain; name=a.bat\n{TEXT}"), "the file name of part 1: ends in"),
            (format!("Content-Type: application/pdf\n{TEXT}"), ""),
            (after_text(PDF).replacen("\n\n", "\n\nThis is MIME.\n", 1) + "--mixed--\nFooter", ""),
            (multipart("mixed", &[&multipart("mixed.1", &[TEXT, TEXT]), PDF]), ""),
            (multipart("mixed.1", &[&multipart("mixed", &[TEXT, TEXT]), PDF]), ""),
            (after_text("\nA text about --mixed parts"), ""),
            (after_text("Note: a text\nwithout headers"), ""),
            (format!("Content-Type: text/plain\n{}", after_text(PROGRAM)), &program),
            (after_text(&format!("Content-Transfer-Encoding: 7bit\n{PROGRAM}")), "part 2: has two different"),
            (after_text(&format!("Content-Type : text/plain\n{PROGRAM}")), &program),
            (after_text(&format!("no header\n{PROGRAM}")), "part 2: has a line among its headers"),
            (after_text(&format!(" {PROGRAM}")), "part 2: has a line among its headers"),
            (after_text("Content-Type: text/html\n<p>Hello"), ""),
            (after_text(&format!("Content-Type: text/plain\nno header\n{PROGRAM}")), "part 2: has a line among its"),
            (after_text("Content-Type: text/plain;\nname=a.bat\n\ndir"), "part 2: has a line among its headers"),
            (after_text("Content-Type: application/pdf\n%PDF-1.4\n\nMZ"), "part 2: has a line among its headers"),
            (multipart("mixed", &["Content-Type: text/plain; name=a.exe", PDF]), "part 1: has a line among its"),
            (quoted(PDF), ""),
            (quoted(PROGRAM), &program),
            (quoted("\n=2D-mixed"), ""),
            (signed(&quoted("\n--mi=\nxed"), "pgp"), "part 1: is a multipart, which must not be encoded"),
            (with_type("multipart/mixed"), no_boundary),
            (with_type("multipart/mixed; boundary=a; boundary=mixed"), no_boundary),
            (with_type("multipart/mixed; boundary=mixed; boundary*=''a"), no_boundary),
            (with_type("multipart/mixed; boundary=mixed (a)"), ""),
            (with_type("multipart/mixed; boundary=\"=?utf-8?Q?mixed?=\""), ""),
            (with_type("multipart/mixed; boundary=mix"), "email: is a multipart in which its boundary does not"),
            (with_type("(a) multipart/mixed; boundary=mixed"), "email: has a Content-Type that is not"),
            (with_type("multipart/mixed; boundary=mixed; name=a.mht"), ""),
            (with_type("multipart/mixed; boundary=mixed\nContent-Transfer-Encoding: base64"), ""),
            (format!("{}--mixed\n{PROGRAM}", after_text(PDF)), outside),
            (multipart("mixed", &["Content-Type: text/html\n\nHello"]).replace("--mixed\n", "--other\n"), outside),
            (after_text(PDF).replacen("\n\n", &format!("\n\n--mixed.\n{PROGRAM}\n"), 1), outside),
            (multipart("mixed", &[&format!("{TEXT}\n--mixed.\n{PROGRAM}")]), hidden),
            (multipart("mixed", &[&format!("{TEXT}--mixed\n{PROGRAM}")]), hidden),
            (multipart("mixed", &[&multipart("mixed", &[TEXT]), PROGRAM]), "email: has the headers of a part"),
        ],
    );
}

#[test]
fn a_part_that_cannot_be_decoded_is_refused() {
    let part = |essence: &str, encoding: &str, content: &str| {
        after_text(&format!("Content-Type: {essence}\nContent-Transfer-Encoding: {encoding}\n\n{content}"))
    };
    let (damaged, unknown) = ("part 2: cannot be decoded", "part 2: has a Content-Transfer-Encoding that");
    assert_refusals(
        &with_listed_types(),
        [
            (part("text/html", "BASE64", "SGVs\nbG8=\nIQ=="), ""),
            (part("text/csv", "quoted-printable", "a = b=\n=3D="), ""),
            (part("text/plain", "8bits", "a"), ""),
            (part("text/plain", "binary", "a"), ""),
            (part("text/html", "base64", "<p>Hello</p>"), ""),
            (part("application/pdf", "base64", "%PDF-1.4"), damaged),
            (part("application/pdf", "base64", "JVBERi0xLjQ=\nIQ=="), damaged),
            (part("text/plain", "x-uuencode", "No such file"), unknown),
            (part("text/plain", "x-binhex", ":a:"), unknown),
            (part("text/plain", "base64 (a)", "SGVsbG8="), ""),
            (signed(&part("application/pdf", "binary", "%PDF-1.4\n"), "pgp"), "part 1.2: has the encoding binary"),
        ],
    );
}

#[test]
fn depth_and_number_of_parts_are_limited() {
    let nested = |depth| (0..depth).fold(TEXT.to_owned(), |inner, index| multipart(&format!("x{index}x"), &[&inner]));
    let quoted = "Content-Type: message/rfc822\nContent-Transfer-Encoding: quoted-printable\n\n";
    let [deep, forwards] = [30, 29].map(|depth| format!("part 1{}", ".1".repeat(depth)));
    assert_refusals(
        &config::Policy { max_attachments: 2, ..Default::default() },
        [
            (nested(30), ""),
            (nested(31), &format!("{deep}: is nested more than 30 deep")),
            ("Content-Type: message/rfc822\n\n".repeat(10_000), &forwards),
            (quoted.repeat(6) + &"a\n".repeat(1_000), "part 1.1.1.1.1: is one of too many encoded emails"),
            (multipart("mixed", &[TEXT; 1_999]), ""),
            (multipart("mixed", &vec![""; 100_000]), "part 2000: is past the limit of 2000 parts"),
            (multipart("mixed", &[TEXT, PDF, PDF]), ""),
            (multipart("mixed", &[PDF; 3]), "email: has 3 attachments; the limit is 2"),
        ],
    );
}

#[test]
fn the_size_is_that_of_the_decoded_parts() {
    let settings = config::Policy { max_message_bytes: 2_000, ..Default::default() };
    for (bytes, is_too_large) in [(1_000, false), (1_001, true)] {
        let parts = [("text/html", 1_000), ("text/csv", bytes)]
            .map(|(essence, bytes)| encoded(&format!("Content-Type: {essence}"), "a".repeat(bytes)));
        let answer = checked(&settings, &request(&["ada@example.com"], multipart("mixed", &[&parts[0], &parts[1]])));
        assert_eq!(answer.err().map(|violations| violations.is_too_large()), is_too_large.then_some(true));
    }
    let other = checked(&settings, &request(&["ada@example.com"], PROGRAM));
    assert!(other.is_err_and(|violations| !violations.is_too_large()));
}
