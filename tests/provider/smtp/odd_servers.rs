//! Working servers with unusual behaviour: emails are sent through them all the same.

use postrider_email::delivery::OutcomeClass;
use postrider_provider::Provider;
use postrider_test_support::clock::TestClock;

use super::{
    message, message_to, provider, send, settings,
    smtp_peer::{Script, SmtpPeer, say},
    verdict, with_short_timeouts,
};

#[tokio::test]
async fn a_server_that_drops_pipelined_commands_gets_single_ones_from_then_on() {
    let _clock = TestClock::without_stalls();
    let dropping = || Script::default().dropping_groups();
    let peer = SmtpPeer::start([dropping(), dropping()]).await;
    let relay = provider(&with_short_timeouts(peer.address));
    assert_eq!(verdict(&relay.send(message()).await), (OutcomeClass::Unavailable, "timeout".to_owned()));
    assert_eq!(verdict(&relay.send(message()).await).0, OutcomeClass::Accepted);
    assert_eq!(verdict(&relay.send(message()).await).0, OutcomeClass::Accepted);
    assert_eq!((peer.seen().commands.len(), peer.seen().stored.len()), (2, 2));
}

#[tokio::test]
async fn a_server_that_does_not_know_ehlo_gets_helo() {
    for refusal in ["500 what?", "502 5.5.1 not implemented"] {
        let peer = SmtpPeer::start([Script::default().on("EHLO", say(refusal))]).await;
        assert_eq!(verdict(&send(&settings(peer.address), message()).await).0, OutcomeClass::Accepted, "{refusal}");
        assert_eq!(peer.seen().commands[0][..2], ["EHLO client.example", "HELO client.example"]);
    }
}

#[tokio::test]
async fn long_and_unusual_texts_of_replies_do_not_change_their_meaning() {
    let long = "\u{fc}".repeat(3_000);
    let hello = "250-peer \u{e9}\r\n250-CHUNKING\r\n250-SIZE 0\r\n250-X-\u{ff} =\r\n250-\r\n250 ENHANCEDSTATUSCODES";
    let accepted = format!("250-2.0.0 {long}\r\n250-\r\n250 2.0.0");
    let script = Script::default()
        .on("banner", say("220-no\r\n220-spam \u{df}\r\n220"))
        .on("EHLO", say(hello))
        .on("MAIL", say("250"))
        .on("RCPT", say("251 2.1.5 will forward"))
        .on("DATA", say("354-go\r\n354 on"));
    let peer = SmtpPeer::start([script.on(".", super::smtp_peer::Action::StoreAndSay(accepted))]).await;
    let outcome = send(&settings(peer.address), message_to(&["one"], "Hello\r\n")).await;
    assert_eq!(verdict(&outcome), (OutcomeClass::Accepted, "250 2.0.0".to_owned()));
    assert_eq!(peer.seen().stored.len(), 1);
}
