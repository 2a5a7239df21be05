use postrider_email::message::{
    Attachment, EMAIL_TYPE, Email, EmailAddress, EmailHeader, Mailbox, Origin, Original, Requirement,
};
use prost::Message as _;

use super::{encoding::into_email, *};

fn encode(email: &Email) -> Vec<u8> {
    encoding::encode(email, stored::Content::default()).bytes
}

async fn read(content: &RowContent, reader: Reader) -> Result<Message, StoreError> {
    let row = ContentRow {
        id: Uuid::nil(),
        client: "shop".into(),
        accepted_at: OffsetDateTime::UNIX_EPOCH,
        priority: "NORMAL".into(),
        unknown_outcome: "RESEND".into(),
        document_type: Some("INVOICE".into()),
        correlation_id: String::new(),
        traceparent: String::new(),
        tracestate: String::new(),
        size_bytes: content.size_bytes.try_into().unwrap(),
        content_version: content.version,
        content: content.bytes.clone(),
        suppression_reasons: Vec::new(),
    };
    Ok(row.parse(reader)?.load_body(MessageId::new_at(OffsetDateTime::UNIX_EPOCH), None).await?.0)
}

/// An email that compresses well, as fields and as MIME, each with its packed content.
fn packed_emails() -> [(Email, RowContent); 2] {
    let text = "Ihre Bestellung ist unterwegs. ".repeat(200);
    let (requirement, other_addresses) = (Requirement::SevenBit, vec![mailbox(None, "other@example.org").address]);
    let original = Original {
        mime: text.clone().into(),
        requirement,
        mail_from: None,
        other_addresses,
        filenames: vec!["a.pdf".into()],
    };
    let mime_email = Email { origin: Origin::Mime(original.into()), ..email().without_body() };
    [Email { html: Some(text), ..email() }, mime_email].map(|email| {
        let content = encoding::encode(&email, stored::Content::default()).compressed();
        (email, content)
    })
}

fn mailbox(name: Option<&str>, address: &str) -> Mailbox {
    Mailbox { name: name.map(str::to_owned), address: EmailAddress::parse(address).unwrap() }
}

fn decode(bytes: Bytes, document_type: Option<String>) -> Result<Email, StoreError> {
    into_email(parse(bytes)?, document_type)
}

fn email() -> Email {
    Email {
        from: mailbox(Some("Счета"), "billing@example.com"),
        to: vec![mailbox(None, "a@example.org"), mailbox(Some("B"), "b@example.org")],
        cc: vec![mailbox(None, "c@example.org")],
        bcc: vec![mailbox(None, "d@bücher.example")],
        reply_to: vec![mailbox(None, "reply@example.com")],
        subject: "Счёт № 7".into(),
        text: Some(String::new()),
        html: None,
        attachments: vec![Attachment {
            filename: "счёт.pdf".into(),
            content_type: "application/pdf".into(),
            content: Bytes::from_static(b"%PDF-1.7\n\0\xff"),
            content_id: None,
        }],
        headers: vec![EmailHeader { name: "X-A".into(), value: "1".into() }],
        tags: vec!["invoice".into()],
        metadata: [("order".to_owned(), "7".to_owned())].into(),
        document_type: Some("INVOICE".into()),
        origin: Default::default(),
        repairs: Vec::new(),
        has_invalid_pdf: false,
    }
}

#[test]
fn an_email_is_read_back_as_it_was_written() {
    let bytes = Bytes::from(encode(&email()));
    assert!(decode(bytes, Some("INVOICE".into())).unwrap() == email());
}

#[test]
fn a_mime_email_is_read_back_and_says_where_its_original_begins() {
    use Requirement::{Conversion, EightBitBody, SevenBit, Utf8Headers};
    for requirement in [SevenBit, EightBitBody, Utf8Headers, Conversion] {
        let original = Original {
            mime: Bytes::from_static(b"Subject: a\r\n\r\n\xff\r\n"),
            requirement,
            mail_from: Some(mailbox(None, "bounces@example.com").address),
            other_addresses: vec![mailbox(None, "other@example.org").address; 20],
            filenames: vec!["счёт.pdf".into()],
        };
        let (origin, attachments, headers) = (Origin::Mime(original.clone().into()), Vec::new(), Vec::new());
        let mime_email = Email { text: None, attachments, headers, origin, ..email() };
        let bytes = Bytes::from(encode(&mime_email));
        assert!(decode(bytes.clone(), Some("INVOICE".into())).unwrap() == mime_email);

        assert_eq!(parse(bytes.clone()).unwrap().head_length, bytes[2..6]);
        let rest = bytes.slice(u32::from_be_bytes(bytes[2..6].try_into().unwrap()) as usize..);
        assert_eq!(parse(rest).unwrap().original, original.mime);
    }
}

#[test]
fn a_forwarded_email_is_read_in_both_stored_forms() {
    let content = Bytes::from_static(b"Subject: a\r\n\r\nb");
    let mut forwarding = email();
    forwarding.attachments[0] =
        Attachment { filename: "a.eml".into(), content_type: EMAIL_TYPE.into(), content, content_id: None };
    let bytes = encode(&forwarding);
    let mut marked = stored::Content::decode(&bytes[..]).unwrap();
    marked.attachments[0].content_type = "application/octet-stream".into();
    marked.attachments[0].is_email = true;
    for bytes in [bytes, marked.encode_to_vec()] {
        assert!(decode(Bytes::from(bytes), Some("INVOICE".into())).unwrap() == forwarding);
    }
}

#[tokio::test]
async fn packed_content_is_read_back_and_has_its_addresses_and_subject_in_its_head() {
    for ((email, content), version) in packed_emails().into_iter().zip([3, 4]) {
        assert_eq!(content.version, version);
        assert!(content.bytes.len() < content.size_bytes / 10);
        assert!(read(&content, Reader::Provider).await.unwrap().email == email);

        let head_length = u32::from_be_bytes(content.bytes[2..6].try_into().unwrap()) as usize;
        let head = parse(Bytes::copy_from_slice(&content.bytes[..head_length])).unwrap();
        let shown = encoding::into_email_without_body(head, ContentKind::from_version(version), Some("INVOICE".into()));
        assert!(shown.unwrap() == email.without_body());
    }
}

#[tokio::test]
async fn content_under_a_wrong_version_or_size_is_not_sent() {
    for (email, mut content) in packed_emails() {
        let (version, size_bytes) = (content.version, content.size_bytes);
        for wrong in [(1, size_bytes), (2, size_bytes), (version, 100)] {
            (content.version, content.size_bytes) = wrong;
            assert!(matches!(read(&content, Reader::Provider).await, Err(StoreError::Unreadable(_))));
        }
        (content.version, content.bytes) = (version, encode(&email));
        assert!(matches!(read(&content, Reader::Provider).await, Err(StoreError::Unreadable(_))));
    }
}

#[tokio::test]
async fn an_email_without_its_body_is_shown_and_never_sent() {
    for ((email, mut content), plain_version) in packed_emails().into_iter().zip([1, 2]) {
        let from_plain = remove_body(plain_version, encode(&email));
        (content.version, content.bytes) = remove_body(content.version, content.bytes);
        assert!(from_plain == (plain_version, content.bytes.clone()) && content.version == plain_version);
        let shown = read(&content, Reader::Person).await.unwrap();
        assert!(shown.sensitive && shown.email == email.without_body());
        assert!(matches!(read(&content, Reader::Provider).await, Err(StoreError::Erased)));
    }
    assert!(remove_body(NEWEST_VERSION + 1, encode(&email())).1.is_empty());
}

#[test]
fn damaged_content_is_reported_as_unreadable() {
    let whole = encode(&email());
    let cut_off = Bytes::copy_from_slice(&whole[..whole.len() - 1]);
    assert!(matches!(decode(cut_off, None), Err(StoreError::Unreadable(_))));
    assert!(matches!(decode(Bytes::new(), None), Err(StoreError::Unreadable(_))), "empty content has no sender");
}
