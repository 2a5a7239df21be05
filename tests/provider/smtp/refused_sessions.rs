//! A session that a server has refused or used up gives way to another, but a server that throttles gets no more logins.

use std::sync::atomic::{AtomicUsize, Ordering};

use postrider_config::SmtpProvider as Settings;
use postrider_email::delivery::{OutcomeClass, ProviderSignal};
use postrider_provider::{Provider, smtp::SmtpProvider};

use super::{
    classes, message, message_from_to, message_to, provider, send, settings,
    smtp_peer::{Action, Script, SmtpPeer, say},
};

const UNKNOWN: &str = "550 5.1.1 User unknown";
const TOO_MANY_ERRORS: &str = "421 4.7.0 Error: too many errors";

async fn assert_accepted(relay: &SmtpProvider, count: usize) {
    for _ in 0..count {
        let outcome = relay.send(message()).await;
        assert_eq!((classes(&outcome), outcome.signal), (vec![OutcomeClass::Accepted], ProviderSignal::Healthy));
    }
}

/// A session that refuses this command always, once it has accepted it so often.
fn limited_to(limit: usize, command: &'static str, refusal: &'static str) -> Script {
    let count = AtomicUsize::new(0);
    Script::default().answering(move |line| {
        (line.starts_with(command) && count.fetch_add(1, Ordering::Relaxed) >= limit).then(|| refusal.to_owned())
    })
}

#[tokio::test]
async fn a_used_up_session_is_replaced_within_the_attempt() {
    for (command, refusal) in [
        // OpenSMTPD, IONOS and Stalwart.
        ("MAIL", "452 4.5.3 Too many recipients: Too many messages sent"),
        ("MAIL", "451 Mails per session limit exceeded"),
        ("DATA", "452 4.4.5 Maximum number of messages per session exceeded."),
    ] {
        let peer = SmtpPeer::start((0..3).map(|_| limited_to(2, command, refusal))).await;
        assert_accepted(&provider(&settings(peer.address)), 6).await;
        let seen = peer.seen();
        assert_eq!((seen.commands.len(), seen.stored.len()), (3, 6), "{refusal}");
    }
}

#[tokio::test]
async fn a_used_session_that_is_refused_after_the_content_is_closed() {
    let script = Script::default().on(".", Action::Usual).on(".", say("451 Mails per session limit exceeded"));
    let peer = SmtpPeer::start([script]).await;
    let relay = provider(&settings(peer.address));
    assert_accepted(&relay, 1).await;
    assert_ne!(classes(&relay.send(message()).await), [OutcomeClass::Accepted]);
    assert_accepted(&relay, 1).await;
    assert_eq!(peer.seen().commands.len(), 2);
}

#[tokio::test]
async fn a_session_that_is_refused_for_the_account_or_with_an_error_is_closed() {
    for refusal in ["554 5.7.1 Relay access denied", "454 4.7.1 Relay access denied", "451 4.3.0 Local error"] {
        let peer = SmtpPeer::start([limited_to(0, "RCPT", refusal)]).await;
        let relay = provider(&settings(peer.address));
        assert_ne!(classes(&relay.send(message()).await), [OutcomeClass::Accepted]);
        assert_eq!(peer.seen().commands.len(), 1, "{refusal}");
        peer.wait(|seen| seen.ended == [0]).await;
        assert_accepted(&relay, 1).await;
    }
}

#[tokio::test]
async fn a_server_that_throttles_gets_no_storm_of_logins() {
    const THROTTLED: &str = "454 Throttling failure: Maximum sending rate exceeded.";
    let later = (0..20).map(|_| limited_to(0, "MAIL", THROTTLED));
    let peer = SmtpPeer::start([limited_to(1, "MAIL", THROTTLED)].into_iter().chain(later)).await;
    let relay = provider(&settings(peer.address));
    assert_accepted(&relay, 1).await;
    for _ in 0..10 {
        assert_eq!(classes(&relay.send(message()).await), [OutcomeClass::Throttled]);
    }
    assert!(peer.seen().commands.len() <= 2, "{:?}", peer.seen().commands);

    // 421 closes the connection, so each attempt has to open one.
    let later = (0..30).map(|_| limited_to(0, "RCPT", "421 4.7.0 Try again later"));
    let peer = SmtpPeer::start([limited_to(1, "RCPT", "421 4.7.0 Try again later")].into_iter().chain(later)).await;
    let relay = provider(&settings(peer.address));
    assert_accepted(&relay, 1).await;
    for _ in 0..10 {
        assert_eq!(classes(&relay.send(message()).await), [OutcomeClass::Throttled]);
    }
    assert!(peer.seen().commands.len() <= 11);
}

#[tokio::test]
async fn a_rate_for_each_second_costs_no_login() {
    let count = AtomicUsize::new(0);
    let every_third = Script::default().answering(move |line| {
        let is_refused = line.starts_with("MAIL") && count.fetch_add(1, Ordering::Relaxed) % 3 == 2;
        is_refused.then(|| "454 Throttling failure: Maximum sending rate exceeded.".to_owned())
    });
    let peer = SmtpPeer::start([every_third]).await;
    let relay = provider(&settings(peer.address));
    for _ in 0..12 {
        relay.send(message()).await;
    }
    assert_eq!((peer.seen().commands.len(), peer.seen().stored.len()), (1, 8));
}

#[tokio::test]
async fn a_deferred_recipient_does_not_hide_that_a_session_is_used_up() {
    let script = limited_to(2, "MAIL", "451 Mails per session limit exceeded").on("RCPT", say("451 Later"));
    let peer = SmtpPeer::start([script]).await;
    let relay = provider(&settings(peer.address));
    assert_eq!(classes(&relay.send(message()).await), [OutcomeClass::Deferred]);
    assert_accepted(&relay, 3).await;
}

#[tokio::test]
async fn another_refusal_of_a_fresh_session_does_not_hide_that_a_session_is_used_up() {
    let failing = Script::default().on("RCPT", say("451 4.3.0 Temporary lookup failure"));
    let peer = SmtpPeer::start([failing, limited_to(2, "MAIL", "451 Mails per session limit exceeded")]).await;
    let relay = provider(&settings(peer.address));
    assert_ne!(classes(&relay.send(message()).await), [OutcomeClass::Accepted]);
    assert_accepted(&relay, 3).await;
}

#[tokio::test]
async fn a_reply_that_may_deny_relaying_blames_the_relay_only_for_another_domain() {
    for (recipient, may_blame_relay) in [("ada@there.example", true), ("nobody@sender.example", false)] {
        let script = Script::default().on("RCPT", say(&format!("550 Invalid recipient: <{recipient}>")));
        let peer = SmtpPeer::start([script]).await;
        let outcome = send(&settings(peer.address), message_from_to("from@sender.example", &[recipient])).await;
        let verdict = &outcome.verdicts[0].1;
        assert_eq!((verdict.class, verdict.claims_invalid), (OutcomeClass::Declined, may_blame_relay));
    }
}

#[tokio::test]
async fn errors_of_earlier_emails_do_not_count_as_throttling() {
    // As chasquid does, the server says this in place of its reply.
    let first = Script::default().on("RCPT", say(UNKNOWN)).on("RCPT", say("421 4.5.0 Too many errors, bye"));
    let peer = SmtpPeer::start([first, Script::default().on("RCPT", say(UNKNOWN))]).await;
    let relay = provider(&settings(peer.address));
    for _ in 0..2 {
        let outcome = relay.send(message()).await;
        assert_eq!(
            (classes(&outcome), outcome.signal),
            (vec![OutcomeClass::RecipientRejected], ProviderSignal::Healthy)
        );
    }
}

#[tokio::test]
async fn a_session_is_closed_before_its_errors_slow_it_down() {
    let peer = SmtpPeer::start([limited_to(0, "RCPT", UNKNOWN)]).await;
    let relay = provider(&settings(peer.address));
    for _ in 0..3 {
        assert_eq!(classes(&relay.send(message()).await), [OutcomeClass::RecipientRejected]);
    }
    assert_accepted(&relay, 1).await;
}

#[tokio::test]
async fn the_recipients_after_too_many_unknown_ones_get_another_session() {
    for (moment, pipelining) in [("RCPT TO:<three", false), ("RCPT TO:<three", true), ("DATA", true)] {
        let script = Script::default().on("RCPT TO:<two", say(UNKNOWN));
        let script = script.on(moment, Action::SayAndClose(TOO_MANY_ERRORS.to_owned()));
        let peer = SmtpPeer::start([if pipelining { script.pipelining() } else { script }]).await;
        let outcome = send(&settings(peer.address), message_to(&["one", "two", "three"], "Hello\r\n")).await;
        let expected = vec![OutcomeClass::Accepted, OutcomeClass::RecipientRejected, OutcomeClass::Accepted];
        assert_eq!((classes(&outcome), outcome.signal), (expected, ProviderSignal::Healthy), "{moment}");
        assert_eq!(peer.seen().stored.len(), 1);
    }
}

#[tokio::test]
async fn exim_gets_ten_emails_on_a_connection_unless_the_number_is_set() {
    let by_greeting = Script::default().on("banner", say("220 relay ESMTP Exim 4.96 Thu, 31 Dec 2026 09:00:00 +0000"));
    let by_reply = Script::default().on(".", Action::StoreAndSay("250 OK id=1tHabc-0000kL-2D".to_owned()));
    for (script, is_set, connections) in
        [(by_greeting.clone(), false, 2), (by_reply, false, 2), (by_greeting, true, 1), (Script::default(), false, 1)]
    {
        let peer = SmtpPeer::start([script]).await;
        let set = settings(peer.address);
        let unset = Settings { messages_per_connection: None, ..set.clone() };
        let relay = provider(if is_set { &set } else { &unset });
        assert_accepted(&relay, 10).await;
        assert_eq!(peer.seen().commands.len(), 1);
        assert_accepted(&relay, 1).await;
        assert_eq!(peer.seen().commands.len(), connections);
    }
}

#[tokio::test]
async fn a_limit_for_each_minute_is_throttling_and_a_longer_one_is_a_quota() {
    use OutcomeClass::{QuotaUsedUp, Throttled};
    for (reply, expected) in [
        // Exchange Server.
        ("421 4.4.2 Message submission rate for this client has exceeded the configured limit", Throttled),
        ("421 You have exceeded the limit of 5 messages per minute", Throttled),
        ("421 Message submission rate has exceeded the limit of 500 per day", QuotaUsedUp),
        ("554 5.2.0 STOREDRV.Submission.Exception:SubmissionQuotaExceededException", QuotaUsedUp),
        ("554 5.7.0 limit exceeded", QuotaUsedUp),
    ] {
        let peer = SmtpPeer::start([limited_to(0, "MAIL", reply)]).await;
        assert_eq!(classes(&send(&settings(peer.address), message()).await), [expected], "{reply}");
    }
}
