//! Conversations that end early at each stage, by a timeout, a close, a reset or a 421 reply, and their outcomes.

use std::time::Duration;

use postrider_config::SmtpProvider as Settings;
use postrider_email::delivery::{OutcomeClass, ProviderSignal};
use postrider_provider::Provider;
use postrider_test_support::clock::TestClock;
use tokio::time::Instant;

use super::{
    message, message_to, send, settings,
    smtp_peer::{Action, Script, SmtpPeer, say},
    verdict, with_short_timeouts,
};

const FAILING: ProviderSignal = ProviderSignal::Failing { retry_after: None };
const BEFORE_THE_DOT: [&str; 5] = ["banner", "EHLO", "MAIL", "RCPT", "DATA"];

async fn ends(
    script: Script,
    settings: fn(std::net::SocketAddr) -> Settings,
) -> (OutcomeClass, String, ProviderSignal, usize) {
    let peer = SmtpPeer::start([script]).await;
    let outcome = send(&settings(peer.address), message()).await;
    let (class, code) = verdict(&outcome);
    (class, code, outcome.signal, peer.seen().stored.len())
}

#[tokio::test]
async fn a_timeout_before_the_final_dot_is_unavailable_and_after_it_unknown() {
    let _clock = TestClock::without_stalls();
    for moment in BEFORE_THE_DOT {
        let end = ends(Script::default().on(moment, Action::Silence), with_short_timeouts).await;
        assert_eq!(end, (OutcomeClass::Unavailable, "timeout".to_owned(), FAILING, 0), "{moment}");
    }
    let end = ends(Script::default().on(".", Action::Silence), with_short_timeouts).await;
    assert_eq!(end, (OutcomeClass::OutcomeUnknown, "timeout".to_owned(), FAILING, 0));
}

#[tokio::test]
async fn a_connection_closed_before_the_final_dot_is_unavailable_and_after_it_unknown() {
    for moment in BEFORE_THE_DOT {
        let end = ends(Script::default().on(moment, Action::Close), settings).await;
        assert_eq!(end, (OutcomeClass::Unavailable, "eof".to_owned(), FAILING, 0), "{moment}");
    }
    let end = ends(Script::default().on(".", Action::Close), settings).await;
    assert_eq!(end, (OutcomeClass::OutcomeUnknown, "eof".to_owned(), FAILING, 0));
    let end = ends(Script::default().on(".", Action::StoreAndClose), settings).await;
    assert_eq!(end, (OutcomeClass::OutcomeUnknown, "eof".to_owned(), FAILING, 1));
}

#[tokio::test]
async fn a_connection_reset_before_the_final_dot_is_unavailable_and_after_it_unknown() {
    for moment in BEFORE_THE_DOT {
        let end = ends(Script::default().resetting().on(moment, Action::Close), settings).await;
        assert_eq!(end, (OutcomeClass::Unavailable, "reset".to_owned(), FAILING, 0), "{moment}");
    }
    let end = ends(Script::default().resetting().on(".", Action::Close), settings).await;
    assert_eq!(end, (OutcomeClass::OutcomeUnknown, "reset".to_owned(), FAILING, 0));
}

#[tokio::test]
#[ignore = "slow"]
async fn an_email_whose_connection_is_lost_within_the_content_is_definitely_not_sent() {
    let large = "x".repeat(78) + "\r\n";
    let large = large.repeat(200_000);
    let table = [
        (Script::default().resetting().on("body", Action::Close), "reset", OutcomeClass::Unavailable),
        (
            Script::default().on("body", Action::SayAndClose("421 4.3.2 going down".to_owned())),
            "421 4.3.2",
            OutcomeClass::Unavailable,
        ),
        (
            Script::default().on("body", Action::SayAndClose("552 5.3.4 too big".to_owned())),
            "552 5.3.4",
            OutcomeClass::Declined,
        ),
    ];
    for (script, code, class) in table {
        let peer = SmtpPeer::start([script]).await;
        let outcome = send(&settings(peer.address), message_to(&["one"], &large)).await;
        assert_eq!(verdict(&outcome), (class, code.to_owned()));
    }
    let peer = SmtpPeer::start([Script::default().on("body", Action::Stall)]).await;
    let outcome = send(&with_short_timeouts(peer.address), message_to(&["one"], &large)).await;
    assert_eq!(verdict(&outcome), (OutcomeClass::Unavailable, "timeout".to_owned()));
}

#[tokio::test]
async fn a_421_right_after_the_354_reply_means_that_nothing_was_sent() {
    let script = Script::default().on("DATA", say("354 go ahead\r\n421 4.3.2 going down"));
    assert_eq!(ends(script, settings).await, (OutcomeClass::Unavailable, "421 4.3.2".to_owned(), FAILING, 0));
}

#[tokio::test]
async fn a_421_at_each_stage_drops_the_connection() {
    let table = [
        ("banner", OutcomeClass::Unavailable, FAILING),
        ("EHLO", OutcomeClass::Unavailable, FAILING),
        ("MAIL", OutcomeClass::Throttled, ProviderSignal::Cooldown { retry_after: None }),
        ("RCPT", OutcomeClass::Throttled, ProviderSignal::Cooldown { retry_after: None }),
        ("DATA", OutcomeClass::Throttled, ProviderSignal::Cooldown { retry_after: None }),
        (".", OutcomeClass::Deferred, ProviderSignal::Deferring),
    ];
    for (moment, class, health) in table {
        let peer = SmtpPeer::start([Script::default().on(moment, say("421 no more"))]).await;
        let relay = super::provider(&settings(peer.address));
        let outcome = relay.send(message()).await;
        assert_eq!((verdict(&outcome), outcome.signal), ((class, "421".to_owned()), health), "{moment}");
        assert_eq!(verdict(&relay.send(message()).await).0, OutcomeClass::Accepted, "{moment}");
        assert_eq!(peer.seen().commands.len(), 2, "{moment}");
    }
}

#[tokio::test]
async fn a_broken_relay_is_unavailable_and_does_not_delay_emails() {
    for moment in ["MAIL", "RCPT", "DATA", "."] {
        let end = ends(Script::default().on(moment, say("451 4.3.0 temporary system problem")), settings).await;
        assert_eq!(end, (OutcomeClass::Unavailable, "451 4.3.0".to_owned(), FAILING, 0), "{moment}");
    }
}

#[tokio::test]
async fn a_refused_connection_and_a_name_without_address_are_unavailable() {
    // Bound without listening: no other process can get the port, and connections are refused.
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let nobody = settings(socket.local_addr().unwrap());
    let (class, code) = verdict(&send(&nobody, message()).await);
    assert!((class, code.as_str()) == (OutcomeClass::Unavailable, "connect"), "{class:?} {code}");

    let nowhere = Settings { host: "nowhere.invalid".to_owned(), ..nobody };
    assert_eq!(verdict(&send(&nowhere, message()).await), (OutcomeClass::Unavailable, "connect".to_owned()));
}

#[tokio::test]
async fn a_blocked_address_is_misconfigured() {
    let end = ends(Script::default().on("banner", say("554 your address is blocked")), settings).await;
    assert_eq!(end, (OutcomeClass::Misconfigured, "554".to_owned(), ProviderSignal::Misconfigured, 0));
}

#[tokio::test]
async fn the_deadline_can_end_a_stage_before_its_timeout() {
    let _clock = TestClock::without_stalls();
    for (moment, class) in [("MAIL", OutcomeClass::Unavailable), (".", OutcomeClass::OutcomeUnknown)] {
        let peer = SmtpPeer::start([Script::default().on(moment, Action::Silence)]).await;
        let mut request = message();
        request.deadline = Instant::now() + Duration::from_millis(300);
        let outcome = send(&settings(peer.address), request).await;
        assert_eq!(verdict(&outcome), (class, "timeout".to_owned()), "{moment}");
    }
}

#[tokio::test]
async fn after_the_deadline_the_server_is_not_called_and_not_blamed() {
    let peer = SmtpPeer::start([]).await;
    let mut request = message();
    request.deadline = Instant::now();
    let outcome = send(&settings(peer.address), request).await;
    assert_eq!((verdict(&outcome).0, outcome.signal), (OutcomeClass::Unavailable, ProviderSignal::Neutral));
    assert_eq!(peer.seen().commands.len(), 0);
}

#[tokio::test]
async fn unusual_replies_are_read_if_possible() {
    let long = format!("250 {}", "x".repeat(3_000));
    let accepted = ["250", "250-2.0.0 first\r\n250 2.0.0 queued as ABC123", &long, "250-gr\u{fc}n\r\n250 gr\u{fc}n"];
    for reply in accepted {
        let peer = SmtpPeer::start([Script::default().on(".", Action::StoreAndSay(reply.to_owned()))]).await;
        let outcome = send(&settings(peer.address), message()).await;
        assert_eq!(verdict(&outcome).0, OutcomeClass::Accepted, "{reply}");
    }
    for reply in ["OK", "354 go on", "250-a\r\n550 b"] {
        let end = ends(Script::default().on(".", say(reply)), settings).await;
        assert_eq!(end, (OutcomeClass::OutcomeUnknown, "garbled".to_owned(), FAILING, 0), "{reply}");
    }
}

#[tokio::test]
async fn an_endless_reply_is_cut_off() {
    let endless = "x".repeat(10_000_000);
    for (moment, class) in [
        ("banner", OutcomeClass::Unavailable),
        ("MAIL", OutcomeClass::Unavailable),
        (".", OutcomeClass::OutcomeUnknown),
    ] {
        let end = ends(Script::default().on(moment, Action::Say(format!("250 {endless}"))), settings).await;
        assert_eq!(end, (class, "garbled".to_owned(), FAILING, 0), "{moment}");
    }
}

#[tokio::test]
async fn a_slow_reply_ends_at_the_timeout_of_its_stage() {
    let _clock = TestClock::without_stalls();
    for (moment, class) in [
        ("banner", OutcomeClass::Unavailable),
        ("MAIL", OutcomeClass::Unavailable),
        (".", OutcomeClass::OutcomeUnknown),
    ] {
        let end = ends(Script::default().on(moment, Action::Trickle), with_short_timeouts).await;
        assert_eq!(end, (class, "timeout".to_owned(), FAILING, 0), "{moment}");
    }
}

#[tokio::test]
async fn unexpected_replies_end_the_conversation_before_the_content() {
    for (moment, replies) in [("RCPT", "250 OK\r\n250 OK"), ("DATA", "250 OK"), ("DATA", "354 go\r\n250 OK")] {
        let end = ends(Script::default().on(moment, say(replies)), settings).await;
        assert_eq!(end, (OutcomeClass::Unavailable, "garbled".to_owned(), FAILING, 0), "{moment}: {replies}");
    }
}
