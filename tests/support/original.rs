//! An email as a client submits it by SMTP, in a variant for each requirement, and the message that is made of it.

use base64::{Engine as _, prelude::BASE64_STANDARD};
use mail_parser::MessageParser;
use postrider_email::message::{ClientId, Email, EmailAddress, Message, Origin, Original, Requirement};
use time::OffsetDateTime;

use super::specimen::mailbox;

pub const REQUIREMENTS: [Requirement; 4] =
    [Requirement::SevenBit, Requirement::EightBitBody, Requirement::Utf8Headers, Requirement::Conversion];

/// The recipients of the envelope: one in To, one in Cc, and one in no header.
pub const ENVELOPE: [&str; 3] = ["anna@example.com", "vera@example.com", "archive@shop.example"];

/// An address in To that is not in the envelope.
pub const STRANGER: &str = "stranger@example.com";

pub const MAIL_FROM: &str = "returns@mail.shop.example";
pub const MESSAGE_ID: &str = "<client-1@app.shop.example>";
pub const DATE: &str = "Tue, 1 Dec 2026 12:38:29 +0100";
pub const PDF: &[u8] = b"%PDF-1.7\n\0\xff\n.\r\n";

pub fn subject(requirement: Requirement) -> &'static str {
    if requirement == Requirement::Utf8Headers { "Rechnung für März" } else { "Invoice" }
}

pub fn text(requirement: Requirement) -> &'static str {
    if requirement == Requirement::EightBitBody { "Grüße\r\n.\r\n..end" } else { "Regards\r\n.\r\n..end" }
}

pub fn html(requirement: Requirement) -> String {
    format!("<p>{}</p>", "word ".repeat(if requirement == Requirement::Conversion { 300 } else { 3 }))
}

/// The email with a text, HTML and a file. Conversion would leave out its header Received.
pub fn mime(requirement: Requirement) -> String {
    let (subject, text, html, pdf) =
        (subject(requirement), text(requirement), html(requirement), BASE64_STANDARD.encode(PDF));
    format!(
        "Received: by app.shop.example\r\nMessage-ID: {MESSAGE_ID}\r\nDate: {DATE}\r\nSubject: {subject}\r\n\
         From: Shop <billing@shop.example>\r\nTo: anna@example.com,\r\n\t{STRANGER}\r\nCc: vera@example.com\r\n\
         X-Order: order-4711\r\nMIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=outer\r\n\r\n\
         --outer\r\nContent-Type: multipart/alternative; boundary=inner\r\n\r\n\
         --inner\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: 8bit\r\n\r\n{text}\r\n\
         --inner\r\nContent-Type: text/html; charset=utf-8\r\n\r\n{html}\r\n--inner--\r\n\
         --outer\r\nContent-Type: application/pdf\r\nContent-Disposition: attachment; filename=invoice.pdf\r\n\
         Content-Transfer-Encoding: base64\r\n\r\n{pdf}\r\n--outer--\r\n"
    )
}

/// An email that cannot be converted, because it is signed.
pub fn signed(requirement: Requirement) -> String {
    let (subject, text, html) = (subject(requirement), text(requirement), html(requirement));
    format!(
        "From: billing@shop.example\r\nTo: anna@example.com\r\nSubject: {subject}\r\nMIME-Version: 1.0\r\n\
         Content-Type: multipart/signed; protocol=\"application/pgp-signature\"; boundary=b\r\n\r\n\
         --b\r\nContent-Type: text/plain; charset=utf-8\r\n\r\n{text}\r\n{html}\r\n\
         --b\r\nContent-Type: application/pgp-signature\r\n\r\n\
         -----BEGIN PGP SIGNATURE-----\r\n\r\nAAAA\r\n-----END PGP SIGNATURE-----\r\n--b--\r\n"
    )
}

/// The message of [`mime`].
pub fn message(requirement: Requirement) -> Message {
    message_of(mime(requirement).as_bytes(), requirement)
}

/// A message with that original, for the recipients of [`ENVELOPE`].
pub fn message_of(mime: &[u8], requirement: Requirement) -> Message {
    let [to, cc, bcc] = ENVELOPE.map(|address| vec![mailbox(None, address)]);
    let fields = Email::new(mailbox(Some("Shop"), "billing@shop.example"), to);
    let email = Email { cc, bcc, subject: subject(requirement).to_owned(), ..fields };
    let mut message = Message::new(ClientId::new("shop"), OffsetDateTime::now_utc(), email);
    message.email.origin = Origin::Mime(Box::new(Original {
        mime: [format!("X-Postrider-Id: {}\r\n", message.id).as_bytes(), mime].concat().into(),
        requirement,
        mail_from: EmailAddress::parse(MAIL_FROM).ok(),
        other_addresses: vec![EmailAddress::parse(STRANGER).unwrap()],
        filenames: Vec::new(),
    }));
    message
}

/// The original of a message, to change it.
pub fn of(message: &mut Message) -> &mut Original {
    let Origin::Mime(original) = &mut message.email.origin else { panic!("it is not a MIME email") };
    original
}

/// Checks MIME that was written from the converted form of [`mime`], for the message with that ID.
#[track_caller]
pub fn assert_converted(written: &[u8], id: &str, requirement: Requirement) {
    let whole = std::str::from_utf8(written).unwrap();
    assert!(whole.is_ascii() && !whole.contains(STRANGER) && !whole.contains("Received:"), "{whole}");
    assert_same_content(written, id, requirement);
}

/// Checks MIME that is the original of [`mime`], except for a part that was encoded again.
#[track_caller]
pub fn assert_part_encoded(written: &[u8], id: &str, requirement: Requirement) {
    let (whole, original) = (std::str::from_utf8(written).unwrap(), mime(requirement));
    let (headers, _) = original.split_once("--inner").unwrap();
    assert!(whole.is_ascii() && whole.contains(headers) && whole.lines().all(|line| line.len() <= 998), "{whole}");
    assert_same_content(written, id, requirement);
}

#[track_caller]
fn assert_same_content(written: &[u8], id: &str, requirement: Requirement) {
    let email = MessageParser::default().parse(written).unwrap();
    let headers = ["X-Postrider-Id", "Message-ID", "Date", "X-Order"]
        .map(|name| str::from_utf8(email.headers().get(name)?.raw_value().trim_ascii()).ok());
    assert_eq!(headers, [id, MESSAGE_ID, DATE, "order-4711"].map(Some));
    assert_eq!(email.subject(), Some(subject(requirement)));
    assert_eq!(email.body_text(0).unwrap().lines().collect::<Vec<_>>(), text(requirement).lines().collect::<Vec<_>>());
    assert_eq!(email.body_html(0).unwrap().trim_end(), html(requirement));
    let files: Vec<_> = email.attachments().map(|file| (file.attachment_name(), file.decoded())).collect();
    assert_eq!(files, [(Some("invoice.pdf"), PDF.into())]);
}

/// Checks that MIME is the original of a message with [`Requirement::Utf8Headers`], except for an encoded subject.
#[track_caller]
pub fn assert_subject_encoded(written: &[u8], message: &Message) {
    let original = std::str::from_utf8(&message.email.original().unwrap().mime).unwrap();
    let subject = subject(Requirement::Utf8Headers);
    let encoded = format!("=?utf-8?b?{}?=", BASE64_STANDARD.encode(subject));
    assert_eq!(String::from_utf8_lossy(written), original.replace(subject, &encoded));
}
