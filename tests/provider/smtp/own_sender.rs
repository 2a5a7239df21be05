//! The setting `from` at a relay.

use std::sync::Arc;

use postrider_config::{self as config, ProviderKind};
use postrider_email::{
    delivery::{OutcomeClass, StepResult},
    message::Requirement,
};
use postrider_provider::{Provider, registry};
use postrider_test_support::{checks::detail, dkim::Keys, original, specimen::send_request};

use super::{
    message, settings,
    signing::unstuffed,
    smtp_peer::{Script, SmtpPeer, say},
    verdict,
};

const OFFICE: &str = "office@mailbox.example";

fn relay(from: &str, settings: config::SmtpProvider) -> Arc<dyn Provider> {
    let settings = config::Provider { from: Some(from.into()), ..config::Provider::new(ProviderKind::Smtp(settings)) };
    registry::build("relay", &settings).unwrap()
}

/// Sends an original to a mailbox with that address, and returns what arrives after the line with its ID.
async fn through_mailbox(address: &str, mime: &str, requirement: Requirement) -> String {
    let peer = SmtpPeer::mailbox(address).await;
    let request = send_request(original::message_of(mime.as_bytes(), requirement), &[0]);
    assert_eq!(verdict(&relay(address, settings(peer.address)).send(request).await).0, OutcomeClass::Accepted);
    let content = String::from_utf8(unstuffed(&peer.seen().stored[0])).unwrap();
    content.split_once("\r\n").unwrap().1.to_owned()
}

#[tokio::test]
async fn only_the_sender_headers_of_an_original_change() {
    let mime = original::mime(Requirement::EightBitBody);
    let submitted = format!("Sender: app@shop.example\r\nReply-To:\r\n{mime}");
    let expected = mime.replace("billing@shop.example", OFFICE);
    let expected = expected.replacen("\r\n\r\n", "\r\nReply-To: Shop <billing@shop.example>\r\n\r\n", 1);
    let arrived = through_mailbox(OFFICE, &submitted, Requirement::EightBitBody).await;
    assert_eq!(arrived.replace("\"Shop\"", "Shop"), expected);
}

#[tokio::test]
async fn an_original_that_needs_repairs_gets_the_address_too() {
    for requirement in [Requirement::Utf8Headers, Requirement::Conversion] {
        let arrived = through_mailbox(OFFICE, &original::mime(requirement), requirement).await;
        let from = arrived.lines().find(|line| line.starts_with("From:")).unwrap();
        assert!(arrived.is_ascii() && from.contains(OFFICE), "{arrived}");
    }
}

#[tokio::test]
async fn a_signed_email_from_the_same_address_changes_only_its_envelope() {
    let mime = format!("DKIM-Signature: v=1\r\n{}", original::signed(Requirement::SevenBit));
    assert_eq!(through_mailbox("billing@shop.example", &mime, Requirement::SevenBit).await, mime);
}

#[tokio::test]
async fn a_signature_in_a_forwarded_email_is_no_obstacle() {
    let forwarded = original::signed(Requirement::SevenBit);
    let mime = format!(
        "From: billing@shop.example\r\nContent-Type: multipart/mixed; boundary=outer\r\n\r\n\
         --outer\r\nContent-Type: message/rfc822\r\n\r\n{forwarded}\r\n--outer--\r\n"
    );
    assert!(through_mailbox(OFFICE, &mime, Requirement::SevenBit).await.contains(&forwarded));
}

#[tokio::test]
#[ignore = "needs python"]
async fn the_dkim_key_of_the_address_signs() {
    let (keys, peer) = (Keys::new().await, SmtpPeer::start([]).await);
    let relay = relay("office@shop.example", config::SmtpProvider { dkim: keys.settings(), ..settings(peer.address) });
    assert_eq!(verdict(&relay.send(message()).await).0, OutcomeClass::Accepted);
    let signatures = keys.verify(&unstuffed(&peer.seen().stored[0])).await;
    assert_eq!(signatures, [("ed".to_owned(), true), ("rsa".to_owned(), true)]);
}

#[tokio::test]
async fn a_check_fails_only_if_the_relay_refuses_the_address_as_a_sender() {
    let mailbox = SmtpPeer::mailbox(OFFICE).await;
    let at_rcpt = |reply| SmtpPeer::start([Script::default().on("RCPT", say(reply))]);
    let postfix = at_rcpt("553 5.7.1 <office@mailbox.example>: Sender address rejected: not owned by user shop").await;
    let without_inbox = at_rcpt("550 5.1.1 User unknown").await;
    let table = [
        (&mailbox, OFFICE, StepResult::Passed),
        (&mailbox, "typo@mailbox.example", StepResult::Failed),
        (&postfix, OFFICE, StepResult::Failed),
        (&without_inbox, OFFICE, StepResult::Passed),
    ];
    for (peer, from, expected) in table {
        let login = (Some("shop".to_owned()), Some("secret".into()));
        let settings = config::SmtpProvider { username: login.0, password: login.1, ..settings(peer.address) };
        let check = relay(from, settings).check().await;
        assert_eq!(check.result(), expected, "{from}: {}", detail(&check));
        assert_eq!(detail(&check).starts_with("553"), expected == StepResult::Failed, "{}", detail(&check));
        assert!(!peer.seen().commands.concat().contains(&"DATA".to_owned()));
    }
}

#[tokio::test]
async fn the_header_sender_of_a_request_is_removed() {
    let peer = SmtpPeer::mailbox(OFFICE).await;
    let mut message = postrider_test_support::specimen::message();
    let (name, value) = ("Sender".into(), "app@shop.example".into());
    message.email.headers.push(postrider_email::message::EmailHeader { name, value });
    let outcome = relay(OFFICE, settings(peer.address)).send(send_request(message, &[0])).await;
    assert_eq!(verdict(&outcome).0, OutcomeClass::Accepted);
    assert!(!String::from_utf8_lossy(&peer.seen().stored[0]).contains("app@shop.example"));
}
