use bytes::Bytes;
use postrider_email::message::{Attachment, EmailAddress, EmailHeader, Mailbox};

use super::{MissingCapability::*, *};

fn restricted() -> Capabilities {
    Capabilities {
        max_bytes: Some(3_000),
        max_recipients: Some(2),
        separate_envelope: false,
        encoding: Encoding::Json,
        inline_images: false,
        allows_empty_files: false,
        attachments: AttachmentNames::AllBut(&["exe"]),
        max_name_chars: Some(10),
        max_reply_to: Some(1),
        max_header_chars: Some(100),
        allows_non_ascii_headers: false,
        repeated_headers: RepeatedHeaders::None,
        allows_empty_to: false,
        allows_duplicate_recipients: false,
        allows_empty_subject: false,
        evaluates_templates: true,
        smtputf8: false,
        originals: None,
        idempotency: None,
        sender: None,
    }
}

fn mailbox(address: &str) -> Mailbox {
    Mailbox { name: None, address: EmailAddress::parse(address).expect("an address") }
}

fn non_ascii() -> Mailbox {
    mailbox("почта@example.net")
}

fn attachment(bytes: usize, content_id: Option<&str>) -> Attachment {
    Attachment {
        filename: "invoice.pdf".to_owned(),
        content_type: "application/pdf".to_owned(),
        content: Bytes::from(vec![0; bytes]),
        content_id: content_id.map(str::to_owned),
    }
}

/// A plain email to two recipients, after `change`.
fn email(change: impl FnOnce(&mut Email)) -> Email {
    let to = ["anna@example.net", "boris@example.net"].map(mailbox).to_vec();
    let mut email = Email {
        subject: "Your order".to_owned(),
        text: Some("It is on its way.".to_owned()),
        ..Email::new(mailbox("shop@example.org"), to)
    };
    change(&mut email);
    email
}

fn all(email: &Email) -> Vec<RecipientIndex> {
    email.recipients().map(|(recipient, _)| recipient).collect()
}

#[test]
fn missing_capabilities_are_found() {
    let program = Attachment { filename: "a.exe".to_owned(), ..attachment(10, None) };
    let header = |name: &str| EmailHeader { name: name.to_owned(), value: "1".to_owned() };
    let with_value = |value: &str| EmailHeader { name: "X-A".to_owned(), value: value.to_owned() };
    let table = [
        (email(|_| ()), None),
        (email(|e| e.attachments.push(attachment(200, None))), None),
        (email(|e| e.attachments.push(attachment(3_000, None))), Some(Size(3_000))),
        (email(|e| e.html = Some("x".repeat(3_001))), Some(Size(3_000))),
        (email(|e| e.cc.push(mailbox("third@example.net"))), Some(Recipients(2))),
        (email(|e| e.attachments.push(attachment(10, Some("logo")))), Some(InlineImages)),
        (email(|e| e.to[1] = non_ascii()), Some(Smtputf8)),
        (email(|e| e.from = non_ascii()), Some(Smtputf8)),
        (email(|e| e.reply_to.push(non_ascii())), Some(Smtputf8)),
        (email(|e| e.to[1] = mailbox("reader@почта.example")), None),
        (email(|e| e.attachments.push(program.clone())), Some(MissingCapability::Attachment)),
        (email(|e| e.headers = ["X-A", "x-a"].map(header).to_vec()), Some(RepeatedHeader)),
        (email(|e| e.headers = vec![with_value("ü")]), Some(NonAsciiHeader)),
        (email(|e| e.headers = vec![with_value("=?utf-8?q?=C3=BC?=")]), Some(NonAsciiHeader)),
        (email(|e| e.headers = vec![with_value(&"x".repeat(100))]), Some(Header(100))),
        (email(|e| e.to[1] = mailbox(&format!("{}@{}.example", "x".repeat(60), "y".repeat(30)))), Some(Header(100))),
        (email(|e| e.from.name = Some("Магазин-ёж".to_owned())), None),
        (email(|e| e.from.name = Some("Магазин-ёжи".to_owned())), Some(Name(10))),
        (email(|e| e.to[1].name = Some("eleven long".to_owned())), Some(Name(10))),
        (email(|e| e.reply_to = ["a@b.example", "A@b.example"].map(mailbox).to_vec()), None),
        (email(|e| e.reply_to = ["a@b.example", "c@b.example"].map(mailbox).to_vec()), Some(ReplyTo(1))),
        (email(|e| e.cc = std::mem::take(&mut e.to)), Some(NoTo)),
        (email(|e| e.bcc = std::mem::take(&mut e.to)), None),
        (email(|e| e.subject = " ".to_owned()), Some(NoSubject)),
    ];
    for (email, expected) in table {
        assert_eq!(restricted().missing(&email, &all(&email)), expected);
        assert_eq!(Capabilities::unlimited().missing(&email, &all(&email)), None);
    }
}

#[test]
fn the_field_that_needs_a_capability_is_named_by_its_path() {
    let table = [
        (email(|e| e.html = Some("x".repeat(3_001))), "email"),
        (email(|e| e.cc.push(mailbox("third@example.net"))), "email.to"),
        (email(|e| e.subject = "{{ a }}".to_owned()), "email.subject"),
        (
            email(|e| e.attachments.extend([attachment(10, None), attachment(10, Some("logo"))])),
            "email.attachments[1].content_id",
        ),
        (email(|e| e.to[1] = non_ascii()), "email.to[1].address"),
        (email(|e| e.from = non_ascii()), "email.from.address"),
        (email(|e| e.reply_to.push(non_ascii())), "email.reply_to[0].address"),
        (email(|e| e.to[1].name = Some("eleven long".to_owned())), "email.to[1].name"),
        (email(|e| e.reply_to = ["a@b.example", "c@b.example"].map(mailbox).to_vec()), "email.reply_to"),
        (email(|e| e.headers = vec![EmailHeader { name: "X-A".into(), value: "x".repeat(100) }]), "email.headers"),
        (email(|e| e.to[1] = mailbox(&format!("{}@{}.example", "x".repeat(60), "y".repeat(30)))), "email.to"),
    ];
    for (email, expected) in table {
        let missing = restricted().missing(&email, &all(&email)).expect(expected);
        assert_eq!(missing.field(&email), expected);
    }
}

#[test]
fn some_recipients_need_no_separate_envelope() {
    assert_eq!(restricted().missing(&email(|_| ()), &[RecipientIndex(1)]), None);
}

#[test]
fn without_a_separate_envelope_the_headers_name_the_offered_recipients() {
    let capabilities = Capabilities { smtputf8: false, allows_empty_to: false, ..Capabilities::unlimited() };
    let without_envelope = Capabilities { separate_envelope: false, ..capabilities.clone() };
    let email = email(|e| {
        e.to.truncate(1);
        e.to[0] = non_ascii();
        e.cc.push(mailbox("vera@example.net"));
    });
    let (to, cc) = ([RecipientIndex(0)], [RecipientIndex(1)]);
    assert_eq!(without_envelope.missing(&email, &to), Some(Smtputf8));
    assert_eq!(without_envelope.missing(&email, &cc), None, "Cc takes the place of To");
    assert_eq!(capabilities.missing(&email, &cc), Some(Smtputf8));
    assert_eq!(Capabilities { smtputf8: true, ..capabilities }.missing(&email, &cc), None);
}

#[test]
fn a_blind_copy_matters_only_while_it_is_offered() {
    let capabilities = Capabilities { smtputf8: false, ..Capabilities::unlimited() };
    let email = email(|e| e.bcc.push(non_ascii()));
    assert_eq!(capabilities.missing(&email, &[RecipientIndex(0), RecipientIndex(1)]), None);
    assert_eq!(capabilities.missing(&email, &[RecipientIndex(2)]), Some(Smtputf8));
}

#[test]
fn only_recipients_that_are_offered_are_counted() {
    let capabilities = Capabilities { max_recipients: Some(1), ..Capabilities::unlimited() };
    assert_eq!(capabilities.missing(&email(|_| ()), &[RecipientIndex(1)]), None);
}

#[test]
fn the_size_of_json_counts_escapes_and_base64() {
    let capabilities = Capabilities { max_bytes: Some(1_000_000), ..Capabilities::unlimited() };
    let text = |bytes: usize| email(|e| e.text = Some("x".repeat(bytes)));
    let file = |bytes: usize| email(|e| e.attachments.push(attachment(bytes, None)));
    for (email, expected) in [
        (text(990_000), None),
        (text(1_000_001), Some(Size(1_000_000))),
        (email(|e| e.text = Some("\"".repeat(500_001))), Some(Size(1_000_000))),
        (file(740_000), None),
        (file(750_001), Some(Size(1_000_000))),
    ] {
        assert_eq!(capabilities.missing(&email, &all(&email)), expected);
    }
}

#[test]
fn some_headers_may_be_repeated_and_others_not() {
    let twice = |name: &str| {
        let header = EmailHeader { name: name.to_owned(), value: "1".to_owned() };
        email(|e| e.headers = vec![header.clone(), header])
    };
    let capabilities =
        Capabilities { repeated_headers: RepeatedHeaders::AllBut(&["comments"]), ..Capabilities::unlimited() };
    for (email, expected) in [(twice("X-A"), None), (twice("Comments"), Some(RepeatedHeader))] {
        assert_eq!(capabilities.missing(&email, &all(&email)), expected);
    }
}

#[test]
fn an_attachment_is_allowed_by_the_last_extension_of_its_name() {
    let pdf: &[&str] = &["pdf"];
    for (name, only, all_but) in [
        ("a.pdf", true, false),
        ("A.PDF", true, false),
        ("a.pdf.exe", false, true),
        ("a", false, true),
        ("pdf", false, true),
        ("a.pdf ", true, false),
    ] {
        assert!(AttachmentNames::Any.allows(name));
        assert_eq!(AttachmentNames::Only(pdf).allows(name), only, "{name}");
        assert_eq!(AttachmentNames::AllBut(pdf).allows(name), all_but, "{name}");
    }
}
