//! Compares rendered messages with the files in `tests/golden`, and parses them with an independent parser.
//!
//! After an intended change of the bytes, rewrite the golden files and review the difference:
//! `POSTRIDER_REWRITE_GOLDEN=1 cargo test -p postrider-email message::mime && git diff tests/golden`. During a rolling
//! upgrade, a message that is sent again can then have different bytes.

use std::{collections::BTreeMap, path::Path};

use bytes::Bytes;
use mail_parser::{AddressList, HeaderForm, MessageParser};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use time::macros::datetime;

use super::{MimeError, message_id_header, render};
use crate::message::{Attachment, ClientId, Email, EmailAddress, EmailHeader, Mailbox, Message};

fn mailbox(address: &str, name: &str) -> Mailbox {
    let address = EmailAddress::parse(address).expect("the tests' addresses are valid");
    Mailbox { address, name: Some(name.to_owned()).filter(|n| !n.is_empty()) }
}

fn plain(text: &str) -> Email {
    Email {
        subject: "Your order".to_owned(),
        text: Some(text.to_owned()),
        tags: vec!["secret-tag".to_owned()],
        metadata: BTreeMap::from([("secret-key".to_owned(), "secret-value".to_owned())]),
        document_type: Some("INVOICE".to_owned()),
        ..Email::new(mailbox("billing@shop.example", ""), vec![mailbox("ann@example.com", "")])
    }
}

fn file(filename: &str, content_type: &str, content: impl Into<Bytes>, id: Option<&str>) -> Attachment {
    let (filename, content_type) = (filename.to_owned(), content_type.to_owned());
    Attachment { filename, content_type, content: content.into(), content_id: id.map(str::to_owned) }
}

fn header(name: &str, value: &str) -> EmailHeader {
    EmailHeader { name: name.to_owned(), value: value.to_owned() }
}

fn message(email: Email) -> Message {
    Message {
        id: "019acf3e-1c5b-7a2b-8c3d-0123456789ab".parse().expect("is a UUIDv7"),
        correlation_id: "order-4711".to_owned(),
        ..Message::new(ClientId::new("shop"), datetime!(2026-12-01 13:38:29.5 +02:00), email)
    }
}

fn everything() -> Email {
    Email {
        from: mailbox("rechnung@münchen.example", "Müller & Söhne"),
        to: vec![mailbox("ivan@example.com", "Иван Петров"), mailbox("ann@example.com", "Smith, \"Ann\" (Sales)")],
        cc: vec![mailbox("bob@example.com", "Bob Long Name"), mailbox("eve@example.com", "")],
        bcc: vec![mailbox("hidden@secret.example", "Hidden")],
        reply_to: vec![mailbox("help@shop.example", "Help"), mailbox("office@shop.example", "")],
        subject: "Счёт № 7 от магазина «Книги и всё остальное» за декабрь две тысячи двадцать шестого года".to_owned(),
        text: Some("Guten Tag, Herr Müller,\nanbei die Rechnung. \n.\n..\nFrom here on: 2 = 2\n".to_owned()),
        html: Some("<p>Здравствуйте!</p><img src=\"cid:logo@shop\">".to_owned()),
        attachments: vec![
            file("logo.png", "image/png", &b"\x89PNG\r\n\x1a\n not really"[..], Some("logo@shop")),
            file("счёт-фактура за декабрь 2026 года.pdf", "application/pdf", &b"%PDF-1.7\n.\r\n%\xe2\xe3\n"[..], None),
            file("rows \"1\".csv", "text/csv; charset=utf-8; header=present", &b"a;b\n1;2\n"[..], None),
        ],
        headers: vec![
            header(
                "List-Unsubscribe",
                "<mailto:unsubscribe@shop.example>, <https://shop.example/unsubscribe?list=7&who=abcdefghijklmnopqrstuvwxyz0123456789abcdefghijklmnopqrstuvwxyz>",
            ),
            header("List-Unsubscribe-Post", "List-Unsubscribe=One-Click"),
            header("X-Note", "Привет, мир"),
        ],
        ..plain("")
    }
}

fn html_and_bcc_only() -> Email {
    let to = Vec::new();
    Email {
        to,
        bcc: vec![mailbox("hidden@secret.example", "")],
        html: Some("<p>Hi</p>".into()),
        text: None,
        ..plain("")
    }
}

#[test]
fn rendered_messages_equal_the_golden_files() {
    let long_subject = "A subject of many words, all of them ASCII, ".repeat(22).trim_end().to_owned();
    let image = file("logo.gif", "image/gif", &b"GIF89a"[..], Some("logo"));
    let table = [
        ("plain", plain("Hello Ann,\r\nyour order is on its way.\r\n")),
        ("everything", everything()),
        ("html_and_bcc_only", html_and_bcc_only()),
        ("long_subject", Email { subject: long_subject, ..plain("…") }),
        ("smtputf8", Email { to: vec![mailbox("иван@почта.рф", "Иван")], ..plain("Привет") }),
        (
            "inline_image",
            Email { html: Some("<img src=\"cid:logo\">".into()), text: None, attachments: vec![image], ..plain("") },
        ),
    ];
    for (name, email) in table {
        let bytes = render(&message(email)).expect("can be rendered");
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../tests/golden/{name}.eml"));
        if std::env::var_os("POSTRIDER_REWRITE_GOLDEN").is_some() {
            std::fs::write(&path, &bytes).expect("the golden file can be written");
        }
        let golden = std::fs::read(&path).unwrap_or_else(|e| panic!("{}: {e}", path.display()));
        assert_eq!(String::from_utf8_lossy(&bytes), String::from_utf8_lossy(&golden), "{name}");
        assert_eq!(bytes, golden, "{name}");
    }
}

#[test]
fn a_message_renders_to_the_same_bytes_each_time() {
    let message = message(everything());
    assert_eq!(render(&message), render(&message.clone()));
}

#[test]
fn bcc_tags_and_metadata_are_not_in_the_message() {
    let bytes = render(&message(everything())).expect("can be rendered");
    let text = String::from_utf8(bytes).expect("is ASCII");
    for secret in ["hidden", "Hidden", "Bcc", "secret", "order-4711", "INVOICE"] {
        assert!(!text.contains(secret), "{secret} is in the message");
    }
}

#[test]
fn an_independent_parser_reads_what_was_sent() {
    let awkward = Email {
        subject: "  =?utf-8?Q?not_a_word?=  two  spaces and\u{a0}more ".to_owned(),
        headers: vec![
            header("X-Spaces", " leading and trailing "),
            header("X-Long", &"x".repeat(2_000)),
            header("X-Tag", "first"),
            header("X-Tag", "second"),
            header(&format!("X-{}", "n".repeat(74)), &"Ünïcödé ".repeat(30)),
        ],
        attachments: vec![
            file("=?utf-8?Q?x?=.txt", "text/plain", &b"text"[..], None),
            file(&"я".repeat(127), "application/octet-stream", &b".\r\n.\n\r"[..], Some("shown-by-nothing")),
            file("a;b=c%20'd'.bin", "application/x-a; name=\"other\"; p=\"a;b \\\" c\"", vec![0; 1_000], None),
        ],
        ..plain("no line end, and a \0 and \r alone")
    };
    for email in [plain("Hello\n"), everything(), html_and_bcc_only(), awkward] {
        let message = message(email);
        assert_reads_back(&message);
    }
}

#[test]
fn a_control_character_in_a_header_is_refused() {
    let table: [(Email, MimeError); 7] = [
        (Email { subject: "a\r\nBcc: b@c.example".into(), ..plain("") }, MimeError::Control("the subject")),
        (Email { from: mailbox("a@b.example", "a\nb"), ..plain("") }, MimeError::Control("a display name")),
        (Email { headers: vec![header("X-A", "a\rb")], ..plain("") }, MimeError::Control("the value of a header")),
        (Email { headers: vec![header("X-A: b\r\nX-C", "d")], ..plain("") }, MimeError::HeaderName),
        (
            Email { attachments: vec![file("a\n", "a/b", "c", None)], ..plain("") },
            MimeError::Control("the name of an attachment"),
        ),
        (Email { attachments: vec![file("a", "a/b\r\n", "c", None)], ..plain("") }, MimeError::ContentType),
        (Email { attachments: vec![file("a", "message/partial", "c", None)], ..plain("") }, MimeError::ContentType),
    ];
    for (email, expected) in table {
        assert_eq!(render(&message(email)), Err(expected));
    }
}

/// Pieces for random content that have caused problems in emails before.
const PIECES: [&str; 20] = [
    ".",
    "\r\n.\r\n",
    "\n.\n",
    "\r",
    "\n",
    "\r\n",
    "\0",
    " ",
    "\t",
    "=",
    "From ",
    "--=_",
    "é",
    "я",
    "𝒳",
    "aaaaaaaaaaaaaaaaaa",
    "=?",
    "?=",
    "QUIT\r\n",
    "a",
];

fn random_text(rng: &mut StdRng, pieces: usize) -> String {
    (0..rng.random_range(0..=pieces)).map(|_| PIECES[rng.random_range(0..PIECES.len())]).collect()
}

fn random_line(rng: &mut StdRng, pieces: usize) -> String {
    random_text(rng, pieces).replace(|c: char| c.is_control(), "")
}

fn random_email(rng: &mut StdRng) -> Email {
    let files = (0..rng.random_range(0..3)).map(|n| {
        let mut content = vec![0; rng.random_range(0..300)];
        rng.fill(&mut content[..]);
        content.extend_from_slice(random_text(rng, 30).as_bytes());
        let id = rng.random_range(0..2).eq(&0).then(|| format!("id{n}"));
        file(&format!("n{}", random_line(rng, 60)), "application/octet-stream", content, id.as_deref())
    });
    let attachments = files.collect();
    let long = "x".repeat(rng.random_range(0..1_200));
    Email {
        from: mailbox("billing@shop.example", &random_line(rng, 20)),
        to: (0..rng.random_range(0..4)).map(|n| mailbox(&format!("to{n}@example.com"), &random_line(rng, 9))).collect(),
        subject: format!("{}{long}{}", random_line(rng, 40), random_line(rng, 40)),
        text: Some(random_text(rng, 200)),
        html: rng.random_range(0..2).eq(&0).then(|| random_text(rng, 200) + &long),
        headers: vec![header("X-Random", &format!("{long}{}", random_line(rng, 40)))],
        attachments,
        ..plain("")
    }
}

#[test]
fn random_content_cannot_break_the_message() {
    let mut rng = StdRng::seed_from_u64(7);
    for _ in 0..500 {
        let message = message(random_email(&mut rng));
        assert_reads_back(&message);
    }
}

/// Renders the message and checks its characters and lines. Then parses it with `mail-parser`, and compares the result
/// with the message.
fn assert_reads_back(message: &Message) {
    let email = &message.email;
    let bytes = render(message).expect("can be rendered");
    assert!(bytes.is_ascii(), "there is a non-ASCII byte");
    assert!(bytes.ends_with(b"\r\n"));
    let text = String::from_utf8(bytes).expect("is ASCII");
    for line in text.strip_suffix("\r\n").expect("ends with a line end").split("\r\n") {
        assert!(!line.contains(['\r', '\n', '\0']), "a bare CR, LF or NUL: {line:?}");
        assert!(line.len() <= 998 && !line.starts_with('.') && !line.starts_with("From "), "{line:?}");
    }

    let parsed = MessageParser::default().parse(text.as_bytes()).expect("is a message");
    assert_eq!(parsed.message_id().map(|id| format!("<{id}>")), Some(message_id_header(message)));
    assert_eq!(parsed.date().map(|date| date.to_timestamp()), Some(message.accepted_at.unix_timestamp()));
    assert_eq!(parsed.subject().unwrap_or_default(), as_parsed(&text, "Subject", &email.subject));
    assert_eq!(addresses(parsed.from()), expected(std::slice::from_ref(&email.from)));
    assert_eq!(addresses(parsed.to()), expected(&email.to));
    assert_eq!(addresses(parsed.cc()), expected(&email.cc));
    assert_eq!(addresses(parsed.reply_to()), expected(&email.reply_to));
    assert!(parsed.bcc().is_none());
    assert_headers(&text, &parsed, &email.headers);
    assert_parts(&parsed, email);
}

/// What a parser reads of a header's value. It drops the spaces around a value that is written unchanged.
fn as_parsed<'a>(mime: &str, name: &str, value: &'a str) -> &'a str {
    if mime.contains(&format!("\r\n{name}: {value}\r\n")) { value.trim_matches(' ') } else { value }
}

fn addresses(header: Option<AddressList<'_>>) -> Vec<(Option<String>, String)> {
    let each = header.into_iter().flat_map(|list| list.mailboxes());
    each.filter_map(|a| Some((a.name().map(str::to_owned), a.address()?.to_owned()))).collect()
}

fn expected(mailboxes: &[Mailbox]) -> Vec<(Option<String>, String)> {
    mailboxes.iter().map(|m| (m.name.clone(), m.address.as_str().to_owned())).collect()
}

fn assert_headers(mime: &str, parsed: &mail_parser::Message<'_>, headers: &[EmailHeader]) {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for header in headers {
        let index = counts.entry(&header.name).or_default();
        let found = parsed.headers().all(header.name.as_str()).nth(*index).expect("the header is there");
        let found = found.parse_as(HeaderForm::Text);
        assert_eq!(
            found.value().as_text().unwrap_or_default(),
            as_parsed(mime, &header.name, &header.value),
            "{}",
            header.name
        );
        *index += 1;
    }
}

fn assert_parts(parsed: &mail_parser::Message<'_>, email: &Email) {
    let normal = |text: &str| text.replace("\r\n", "\n").replace('\r', "\n").replace('\n', "\r\n");
    let (files, bodies): (Vec<_>, Vec<_>) =
        parsed.parts().filter(|p| !p.is_multipart()).partition(|p| p.content_disposition().is_some());
    // A body that is the whole message gets a final line end, because SMTP data ends with one.
    let alone = |text: String| if parsed.parts().len() == 1 { text.trim_end_matches("\r\n").to_owned() } else { text };
    let found = bodies.iter().map(|p| alone(p.text().unwrap_or_default().into_owned()));
    let sent = [&email.text, &email.html].into_iter().flatten().map(|t| alone(normal(t)));
    assert_eq!(found.collect::<Vec<_>>(), sent.collect::<Vec<_>>());

    let is_inline_image = |a: &&Attachment| email.html.is_some() && a.content_id.is_some();
    let order: Vec<_> = email
        .attachments
        .iter()
        .filter(is_inline_image)
        .chain(email.attachments.iter().filter(|a| !is_inline_image(a)))
        .collect();
    assert_eq!(files.len(), order.len());
    for (file, sent) in files.into_iter().zip(order) {
        assert!(*file.decoded() == *sent.content, "the bytes of {:?} differ", sent.filename);
        assert_eq!(file.attachment_name(), Some(sent.filename.as_str()));
        assert_eq!(file.content_id(), sent.content_id.as_deref());
        let read_type = file.content_type().expect("has a type");
        let essence = format!("{}/{}", read_type.ctype(), read_type.subtype().unwrap_or_default());
        assert!(sent.content_type.starts_with(&essence));
        assert_eq!(read_type.attribute("name"), Some(sent.filename.as_str()));
        let inline = file.content_disposition().is_some_and(|d| d.is_inline());
        assert_eq!(inline, is_inline_image(&sent));
        assert!(!file.is_message());
    }
}

/// Renders an email, and checks that it reads back.
fn checked_mime(email: Email) -> String {
    let message = message(email);
    assert_reads_back(&message);
    String::from_utf8(render(&message).expect("can be rendered")).expect("is ASCII")
}

#[test]
fn a_subject_in_ascii_that_fits_a_line_is_not_encoded() {
    let with_subject = |subject: &str| checked_mime(Email { subject: subject.to_owned(), ..plain("Hi") });
    let url = format!("https://shop.example/orders?id={}", "7".repeat(100));
    let longest = "x".repeat(998 - "Subject: ".len());
    for subject in ["Hello  Ada", "Welcome, ", " Hello", &format!("See {url} today"), &"a  b".repeat(50), &longest] {
        let unfolded = with_subject(subject).replace("\r\n ", " ");
        assert!(unfolded.contains(&format!("\r\nSubject: {subject}\r\n")), "{unfolded}");
    }
    for subject in ["Grüße", "=?utf-8?q?a?=", &"a  b".repeat(249), &format!("{longest}x")] {
        assert!(with_subject(subject).contains("\r\nSubject: =?utf-8?b?"), "{subject}");
    }
    assert_eq!(rendered("X-Note", "Hello  Ada"), "Hello  Ada");
}

#[test]
fn a_display_name_in_ascii_that_fits_a_line_is_not_encoded() {
    let with_name = |name: &str| checked_mime(Email { from: mailbox("billing@shop.example", name), ..plain("Hi") });
    let long = "Example Insurance Services, Inc. (Department of Claims and Customer Care)";
    assert!(with_name(long).starts_with(&format!("From: \"{long}\"\r\n <billing@shop.example>\r\n")));
    for name in ["Müller", "=?utf-8?q?a?=", &"\"".repeat(500)] {
        assert!(with_name(name).starts_with("From: =?utf-8?b?"), "{name}");
    }
}

#[test]
fn a_long_list_of_recipients_keeps_to_the_line_limit() {
    let to = (0..1_000).map(|n| mailbox(&format!("customer{n}@example.com"), if n % 3 == 0 { "Dr. Ann" } else { "" }));
    assert_reads_back(&message(Email { to: to.collect(), ..plain("Hi") }));
}

#[test]
fn a_file_name_that_fits_a_line_is_not_split_and_one_like_an_encoded_word_is_escaped() {
    let name = |filename: &str| {
        let email = Email { attachments: vec![file(filename, "a/b", "c", None)], ..plain("Hi") };
        let text = String::from_utf8(render(&message(email)).expect("can be rendered")).expect("is ASCII");
        let (_, disposition) = text.split_once("Content-Disposition: ").expect("has a disposition");
        disposition.split_once("\r\n\r\n").expect("has an end").0.to_owned()
    };
    let long = format!("{}.pdf", "invoice ".repeat(7));
    assert_eq!(name(&long), format!("attachment;\r\n filename=\"{long}\""));
    assert_eq!(name("=?x"), "attachment;\r\n filename*=utf-8''%3D%3F%78");
    assert_eq!(name("a\"b\\"), "attachment;\r\n filename*=utf-8''%61%22%62%5C");
    assert_eq!(name("счёт.pdf"), "attachment;\r\n filename*0*=utf-8''%D1%81%D1%87%D1%91%D1%82.pdf");
}

#[test]
fn the_file_name_in_content_type_does_not_need_rfc_2231() {
    let long = format!("{}.pdf", "invoice ".repeat(20));
    for (filename, expected) in [
        ("Rechnung März.pdf", "=?utf-8?b?UmVjaG51bmcgTcOkcnoucGRm?="),
        ("a\"b", "=?utf-8?b?YSJi?="),
        ("Rechnung Mai.pdf", "Rechnung Mai.pdf"),
        (&long, &long),
    ] {
        let mime = checked_mime(Email { attachments: vec![file(filename, "a/b", "c", None)], ..plain("Hi") });
        assert!(mime.contains(&format!("Content-Type: a/b;\r\n name=\"{expected}\"\r\n")), "{mime}");
    }
}

#[test]
fn header_values_for_providers_are_ascii_on_one_line() {
    for text in ["plain", "=?not a word", "zwei €", &"Привет, мир! ".repeat(40)] {
        let value = super::header_value(&header("X-A", text));
        assert!(value.is_ascii() && !value.contains(['\r', '\n']), "{value}");
        let folded = value.replace("?= =?", "?=\r\n =?");
        let bytes = format!("X-A: {folded}\r\n\r\n");
        let parsed = MessageParser::default().parse(bytes.as_bytes()).expect("is a message");
        let found = parsed.headers().get("X-A").expect("the header is there").parse_as(HeaderForm::Text);
        assert_eq!(found.value().as_text().map(str::trim_end), Some(text.trim_end()));
    }
}

/// The lines of a caller's header, as rendered.
fn rendered(name: &str, value: &str) -> String {
    let email = Email { headers: vec![header(name, value)], ..plain("Hi") };
    let text = String::from_utf8(render(&message(email)).expect("can be rendered")).expect("is ASCII");
    let (_, lines) = text.split_once(&format!("\r\n{name}: ")).expect("has the header");
    lines.split_once("\r\nMIME-Version").expect("has an end").0.to_owned()
}

#[test]
fn structured_headers_are_not_encoded() {
    let url = format!("<https://shop.example/u?x=?&t={}>", "a".repeat(870));
    let ids: Vec<String> = (0..70).map(|n| format!("<CAJ{n:04}-{}@mail.example.com>", "z".repeat(50))).collect();
    let references = ids.join("  ");
    for (name, value, expected) in [
        (
            "List-Unsubscribe",
            "<https://shop.example/u>,  <mailto:u@shop.example>",
            "<https://shop.example/u>, <mailto:u@shop.example>",
        ),
        (
            "List-Unsubscribe",
            &format!("<mailto:u@shop.example>, {url}"),
            &format!("<mailto:u@shop.example>,\r\n {url}"),
        ),
        ("List-Unsubscribe-Post", "List-Unsubscribe=One-Click ", "List-Unsubscribe=One-Click"),
        ("In-Reply-To", " <2@shop.example>", "<2@shop.example>"),
        ("References", &references, &ids.join("\r\n ")),
        ("List-Id", "Käse und Wein <wein.shop.example>", "=?utf-8?b?S8Okc2UgdW5kIFdlaW4=?= <wein.shop.example>"),
        ("List-Id", "Wine <wine.shop.example>", "Wine <wine.shop.example>"),
    ] {
        assert_eq!(rendered(name, value), expected, "{name}: {value}");
        let on_one_line = super::header_value(&header(name, value));
        assert_eq!(on_one_line, expected.replace("\r\n", ""), "{name}: {value}");
    }
}

#[test]
fn a_forwarded_email_is_not_encoded_if_possible() {
    let rendered = |content: &str| {
        let forwarded = file("a.eml", "message/rfc822", content.to_owned(), None);
        let message = message(Email { attachments: vec![forwarded], ..plain("Hi") });
        String::from_utf8(render(&message).expect("can be rendered")).expect("is ASCII")
    };
    let text = rendered("Subject: one\nFrom: a@b.example\n\nHello\n");
    let parsed = MessageParser::default().parse(text.as_bytes()).expect("is a message");
    let inside = parsed.attachments().next().and_then(|part| part.nested()).expect("is a message inside");
    assert_eq!(inside.subject(), Some("one"));
    assert!(text.contains("\r\n\r\nSubject: one\r\nFrom: a@b.example\r\n\r\nHello\r\n\r\n--"), "{text}");

    let seed = message(plain("")).id.as_uuid().simple().to_string();
    for content in ["Subject: Grüße\n\na", "Subject: a\n\n.\nMAIL FROM:<a@b.example>", &"a".repeat(999), &seed] {
        let text = rendered(content);
        assert!(text.contains("Content-Type: application/octet-stream;\r\n name=\"a.eml\""), "{text}");
        let parsed = MessageParser::default().parse(text.as_bytes()).expect("is a message");
        assert_eq!(parsed.attachments().next().map(|part| part.decoded()), Some(content.as_bytes().into()));
    }
}

#[test]
fn clones_of_a_cache_share_one_rendering() {
    let from = Mailbox { name: None, address: EmailAddress::parse("shop@example.com").expect("an address") };
    let message = Message::new(ClientId::new("shop"), time::OffsetDateTime::UNIX_EPOCH, Email::new(from, Vec::new()));
    let cache = super::MimeCache::default();
    let [first, second] = [cache.clone(), cache].map(|cache| cache.get_or_render(&message).expect("MIME"));
    assert_eq!(first, render(&message).expect("MIME"));
    assert_eq!(first.as_ptr(), second.as_ptr());
}
