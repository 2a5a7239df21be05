//! DKIM signatures, verified with dkimpy.

use std::{collections::BTreeMap, path::Path, sync::Arc};

use bytes::Bytes;
use postrider_config::{Dkim, SmtpProvider as Settings, SmtpTls};
use postrider_email::{
    delivery::{OutcomeClass, ProviderName},
    message::{Attachment, EmailHeader, Mailbox, Requirement},
};
use postrider_provider::{Provider, SendRequest, smtp::SmtpProvider};
use postrider_test_support::{dkim::Keys, original, postfix::Postfix, specimen::send_request};

use super::{message_from_to, mime_email::relay_with, provider, settings, smtp_peer::SmtpPeer, verdict};

fn both_hold() -> Vec<(String, bool)> {
    vec![("ed".to_owned(), true), ("rsa".to_owned(), true)]
}

/// Messages that test canonicalization: spaces, empty lines, folds, dots, several fields of one name.
fn messages() -> Vec<SendRequest> {
    let plain = |text: &str| super::with_text(message_from_to("from@shop.example", &["a@example.com"]), text);
    let mut rich = plain("Two  spaces\tand a tab \r\n\r\n.\r\n..\r\nno end");
    let email = &mut Arc::make_mut(&mut rich.message).email;
    email.subject = format!("A long subject {}", "word ".repeat(60).trim_end());
    email.from = Mailbox { name: Some("Käthe Müller, \"Shop\"".to_owned()), ..email.from.clone() };
    email.html = Some("<p>Grüße</p>\r\n\r\n".to_owned());
    email.headers = ["X-One", "List-Unsubscribe", "X-One"]
        .into_iter()
        .map(|name| EmailHeader { name: name.to_owned(), value: "<https://shop.example/u?x=1>,  two".to_owned() })
        .collect();
    email.attachments.push(Attachment {
        filename: "a.bin".to_owned(),
        content_type: "application/octet-stream".to_owned(),
        content: Bytes::from(vec![b'.'; 200_000]),
        content_id: None,
    });
    vec![plain("Hello\r\n"), plain(""), plain("\r\n\r\n"), plain(" \r\n \r\n"), plain("Grüße  \t \r\n\r\n\r\n"), rich]
}

/// The content without dot-stuffing.
pub(super) fn unstuffed(stored: &[u8]) -> Vec<u8> {
    let mut content = Vec::new();
    for line in stored.split_inclusive(|byte| *byte == b'\n') {
        content.extend_from_slice(line.strip_prefix(b".").unwrap_or(line));
    }
    content
}

#[tokio::test]
#[ignore = "needs python"]
async fn both_kinds_of_signatures_are_valid_only_for_the_unchanged_message() {
    let keys = Keys::new().await;
    let peer = SmtpPeer::start([]).await;
    let relay = provider(&Settings { dkim: keys.settings(), ..settings(peer.address) });
    for request in messages() {
        assert_eq!(verdict(&relay.send(request).await).0, OutcomeClass::Accepted);
        let content = unstuffed(&peer.seen().stored.pop().unwrap());
        assert_eq!(keys.verify(&content).await, both_hold(), "{}", String::from_utf8_lossy(&content));

        let with_second_sender = [b"From: other@shop.example\r\n", content.as_slice()].concat();
        let with_more = [content.as_slice(), b"more\r\n"].concat();
        let text = String::from_utf8(content).unwrap();
        let with_another_time = text.replacen("Date: ", "Date: X", 1).into_bytes();
        for forged in [with_second_sender, with_more, with_another_time] {
            let found = keys.verify(&forged).await;
            assert!(found.iter().all(|(_, holds)| !holds), "{found:?}: {}", String::from_utf8_lossy(&forged));
        }
    }
}

#[tokio::test]
#[ignore = "needs python"]
async fn the_signature_covers_the_form_of_a_mime_email_that_is_sent() {
    let keys = Keys::new().await;
    let head = "subject:one\r\nTo:\r\n\tanna@example.com ,\r\n \r\n  b@example.com\r\nSUBJECT: two \t words \r\nCc:\r\n\
                References: <a@b>\r\nFrom: billing@shop.example\r\nReferences: <c@d>\r\n";
    let odd = [
        (head.as_bytes().to_vec(), Requirement::SevenBit),
        (format!("{head}\r\n").into_bytes(), Requirement::SevenBit),
        (format!("{head}\r\n\r\n.\r\n \ta\x0c \t\r\n \r\n\r\n\r\n").into_bytes(), Requirement::SevenBit),
        ([head.as_bytes(), b"\r\nGr\xfc\xdfe \xa0\r\n\r\n"].concat(), Requirement::EightBitBody),
    ];
    let odd = odd.map(|(mime, requirement)| ("8BITMIME SMTPUTF8", original::message_of(&mime, requirement)));
    let usual = original::REQUIREMENTS.map(|requirement| ("8BITMIME SMTPUTF8", original::message(requirement)));
    let encoded = ("", original::message(Requirement::EightBitBody));
    for (extensions, message) in odd.into_iter().chain(usual).chain([encoded]) {
        let peer = relay_with(extensions).await;
        let relay = provider(&Settings { dkim: keys.settings(), ..settings(peer.address) });
        assert_eq!(verdict(&relay.send(send_request(message, &[0])).await).0, OutcomeClass::Accepted);
        let content = unstuffed(&peer.seen().stored[0]);
        assert_eq!(keys.verify(&content).await, both_hold(), "{}", String::from_utf8_lossy(&content));
    }
}

#[tokio::test]
async fn each_attempt_sends_the_same_bytes() {
    let keys = Keys::new().await;
    let peer = SmtpPeer::start([]).await;
    let request = messages().pop().unwrap();
    for _ in 0..2 {
        let relay = provider(&Settings { dkim: keys.settings(), ..settings(peer.address) });
        assert_eq!(verdict(&relay.send(request.clone()).await).0, OutcomeClass::Accepted);
    }
    let seen = peer.seen();
    assert_eq!(seen.stored[0], seen.stored[1]);
}

#[tokio::test]
async fn messages_of_domains_without_a_key_are_not_signed() {
    let keys = Keys::new().await;
    let peer = SmtpPeer::start([]).await;
    let relay = provider(&Settings { dkim: keys.settings(), ..settings(peer.address) });
    assert_eq!(
        verdict(&relay.send(message_from_to("from@workshop.example", &["a@example.com"])).await).0,
        OutcomeClass::Accepted
    );
    assert!(peer.seen().stored[0].starts_with(b"From: "));
}

#[tokio::test]
#[ignore = "needs postfix, python and root"]
async fn signatures_are_valid_after_postfix_delivered_the_message() {
    let keys = Keys::new().await;
    let postfix = Postfix::start("");
    let address = ([127, 0, 0, 1], postfix.port).into();
    let relay = provider(&Settings {
        host: "localhost".to_owned(),
        tls: SmtpTls::Starttls,
        ca_file: Some(postfix.ca_file().into()),
        dkim: keys.settings(),
        ..settings(address)
    });
    let messages = messages();
    let count = messages.len();
    for request in messages {
        assert_eq!(verdict(&relay.send(request).await).0, OutcomeClass::Accepted);
    }
    for copy in postfix.delivered(count).await {
        // A mailbox has line ends of its own.
        let content = String::from_utf8(copy).unwrap().replace('\n', "\r\n");
        assert_eq!(keys.verify(content.as_bytes()).await, both_hold(), "{content}");
    }
}

#[test]
fn a_key_that_cannot_sign_is_reported_at_start() {
    let address = ([127, 0, 0, 1], 25).into();
    let with_key = |file: &Path| Settings {
        dkim: BTreeMap::from([("shop".to_owned(), Dkim { key_file: file.into(), ..Dkim::new("shop.example", "s") })]),
        ..settings(address)
    };
    for file in ["/nonexistent", "/dev/null"] {
        let error =
            SmtpProvider::new(ProviderName::new("relay"), &with_key(Path::new(file))).err().unwrap().to_string();
        assert!(error.starts_with(&format!("dkim.shop.key_file: {file}: ")), "{error}");
    }
}

#[tokio::test]
async fn the_time_of_a_signature_is_the_later_of_acceptance_and_send_at() {
    let keys = Keys::new().await;
    let peer = SmtpPeer::start([]).await;
    let relay = provider(&Settings { dkim: keys.settings(), ..settings(peer.address) });
    for (scheduled_days, expected_days) in [(7, 7), (-7, 0)] {
        let mut request = message_from_to("from@shop.example", &["a@example.com"]);
        let message = Arc::make_mut(&mut request.message);
        message.scheduled_for = Some(message.accepted_at + time::Duration::days(scheduled_days));
        let expected = message.accepted_at + time::Duration::days(expected_days);
        assert_eq!(verdict(&relay.send(request).await).0, OutcomeClass::Accepted);
        let content = String::from_utf8(unstuffed(&peer.seen().stored.pop().unwrap())).unwrap();
        assert_eq!(content.matches(&format!("t={};", expected.unix_timestamp())).count(), 2, "{content}");
    }
}
