//! MIME emails: their form by the server's extensions, and their envelope.

use postrider_email::{
    delivery::OutcomeClass,
    message::{
        EmailAddress, Message,
        Requirement::{Conversion, EightBitBody, SevenBit, Utf8Headers},
    },
};
use postrider_provider::Provider as _;
use postrider_test_support::{
    original::{self, MAIL_FROM},
    specimen::send_request,
};

use super::{
    classes, provider, send, settings,
    signing::unstuffed,
    smtp_peer::{Script, SmtpPeer, say},
};

/// A server that offers these extensions on its first connection.
pub(super) async fn relay_with(extensions: &str) -> SmtpPeer {
    let lines: String = extensions.split_whitespace().map(|extension| format!("250-{extension}\r\n")).collect();
    SmtpPeer::start([Script::default().on("EHLO", say(&format!("250-peer\r\n{lines}250 HELP")))]).await
}

/// Sends to the first and the last recipient. Returns the commands of the envelope, and the content.
async fn sent(extensions: &str, message: Message) -> (Vec<String>, Vec<u8>) {
    let peer = relay_with(extensions).await;
    let outcome = send(&settings(peer.address), send_request(message, &[0, 2])).await;
    assert_eq!(classes(&outcome), [OutcomeClass::Accepted; 2]);
    let seen = peer.seen();
    let envelope = seen.commands.concat().into_iter().skip(1).take_while(|command| command != "DATA");
    (envelope.collect(), unstuffed(&seen.stored[0]))
}

#[tokio::test]
async fn a_server_gets_the_original_if_it_offers_what_that_needs_and_is_asked_for_no_more() {
    const BOTH: &str = "8BITMIME SMTPUTF8";
    // The parameters of MAIL for the original; `None` for another form.
    for (extensions, requirement, parameters) in [
        ("", SevenBit, Some("")),
        ("", EightBitBody, None),
        ("", Utf8Headers, None),
        ("8BITMIME", SevenBit, Some("")),
        ("8BITMIME", EightBitBody, Some(" BODY=8BITMIME")),
        ("8BITMIME", Utf8Headers, None),
        ("SMTPUTF8", Utf8Headers, None),
        (BOTH, SevenBit, Some("")),
        (BOTH, EightBitBody, Some(" BODY=8BITMIME")),
        (BOTH, Utf8Headers, Some(" SMTPUTF8 BODY=8BITMIME")),
        (BOTH, Conversion, None),
    ] {
        let message = original::message(requirement);
        let (envelope, content) = sent(extensions, message.clone()).await;
        let mail = format!("MAIL FROM:<{MAIL_FROM}>{}", parameters.unwrap_or_default());
        let expected = [mail.as_str(), "RCPT TO:<anna@example.com>", "RCPT TO:<archive@shop.example>"];
        assert_eq!(envelope, expected, "{extensions} {requirement:?}");
        match parameters {
            Some(_) => assert_eq!(content, message.email.original().unwrap().mime, "{extensions} {requirement:?}"),
            None if requirement == Utf8Headers => original::assert_subject_encoded(&content, &message),
            None => original::assert_part_encoded(&content, &message.id.to_string(), requirement),
        }
    }
}

#[tokio::test]
async fn the_envelope_sender_is_the_clients_only_within_the_domain_of_the_sender() {
    const FROM: &str = "billing@shop.example";
    for (mail_from, expected) in [
        ("returns@SHOP.example", "returns@shop.example"),
        ("returns@a.b.shop.example", "returns@a.b.shop.example"),
        ("returns@workshop.example", FROM),
        ("returns@shop.example.org", FROM),
        ("", FROM),
    ] {
        for requirement in [SevenBit, Conversion] {
            let mut message = original::message(requirement);
            original::of(&mut message).mail_from = EmailAddress::parse(mail_from).ok();
            assert_eq!(sent("", message).await.0[0], format!("MAIL FROM:<{expected}>"));
        }
    }
}

#[tokio::test]
async fn a_signed_email_that_the_server_cannot_carry_is_unfit_and_leaves_the_connection_usable() {
    let peer = relay_with("").await;
    let relay = provider(&settings(peer.address));
    let signed = |requirement| original::message_of(original::signed(requirement).as_bytes(), requirement);
    for requirement in [EightBitBody, Conversion] {
        let (_, verdict) = relay.send(send_request(signed(requirement), &[0])).await.verdicts.remove(0);
        assert_eq!((verdict.class, verdict.code.as_str()), (OutcomeClass::Declined, "capability"));
        assert!(verdict.detail.ends_with("cannot be converted: a part is signed"), "{}", verdict.detail);
    }
    assert_eq!(classes(&relay.send(send_request(signed(SevenBit), &[0])).await), [OutcomeClass::Accepted]);
    let seen = peer.seen();
    assert_eq!((seen.commands.len(), seen.stored.len()), (1, 1));
}
