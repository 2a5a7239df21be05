//! Pipelining: which commands are sent together, and which command each reply belongs to.

use postrider_email::delivery::{OutcomeClass, ProviderSignal};
use postrider_provider::{Provider, smtp::SmtpProvider};
use postrider_test_support::clock::TestClock;

use super::{
    classes, message, message_to, provider, settings,
    smtp_peer::{Action, Script, SmtpPeer, say},
    verdict, with_short_timeouts,
};

fn script() -> Script {
    Script::default().pipelining()
}

async fn start(script: Script) -> (SmtpPeer, SmtpProvider) {
    let peer = SmtpPeer::start([script]).await;
    let relay = provider(&settings(peer.address));
    (peer, relay)
}

fn verbs(peer: &SmtpPeer, connection: usize) -> Vec<String> {
    let seen = peer.seen();
    seen.commands[connection].iter().map(|command| command.split([' ', ':']).next().unwrap().to_owned()).collect()
}

#[tokio::test]
async fn commands_are_pipelined_only_if_the_server_offers_it() {
    for (script, groups) in [(script(), true), (Script::default(), false)] {
        let (peer, relay) = start(script).await;
        let outcome = relay.send(message_to(&["one", "two", "three"], "Hello\r\n")).await;
        assert_eq!(classes(&outcome), [OutcomeClass::Accepted; 3]);
        assert_eq!(peer.seen().groups, groups);
        assert_eq!(verbs(&peer, 0), ["EHLO", "MAIL", "RCPT", "RCPT", "RCPT", "DATA", "."]);
    }
}

#[tokio::test]
async fn the_content_is_sent_only_after_the_354_reply() {
    // A server that refuses DATA would read pipelined content as commands.
    let (peer, relay) = start(script().on("DATA", say("450 later"))).await;
    assert_eq!(verdict(&relay.send(message()).await), (OutcomeClass::Deferred, "450".to_owned()));
    assert_eq!(verdict(&relay.send(message()).await).0, OutcomeClass::Accepted);
    assert_eq!(verbs(&peer, 0), ["EHLO", "MAIL", "RCPT", "DATA", "RSET", "MAIL", "RCPT", "DATA", "."]);
}

#[tokio::test]
async fn a_refused_recipient_does_not_affect_the_others() {
    let script = script().on("RCPT TO:<one", say("550 5.1.1 no")).on("RCPT TO:<three", say("450 4.2.0 later"));
    let (peer, relay) = start(script).await;
    let outcome = relay.send(message_to(&["one", "two", "three", "four"], "Hello\r\n")).await;
    assert_eq!(
        classes(&outcome),
        [OutcomeClass::RecipientRejected, OutcomeClass::Accepted, OutcomeClass::Deferred, OutcomeClass::Accepted]
    );
    assert_eq!(peer.seen().stored.len(), 1);
}

#[tokio::test]
async fn after_a_refused_mail_command_all_replies_are_read_and_the_connection_is_reused() {
    let script = script()
        .on("MAIL", say("550 5.7.1 not owner"))
        .on("RCPT", say("503 5.5.1 MAIL first"))
        .on("RCPT", say("503 5.5.1 MAIL first"))
        .on("DATA", say("503 5.5.1 MAIL first"));
    let (peer, relay) = start(script).await;
    let outcome = relay.send(message_to(&["one", "two"], "Hello\r\n")).await;
    assert_eq!(classes(&outcome), [OutcomeClass::Misconfigured; 2]);
    assert_eq!(outcome.signal, ProviderSignal::MisconfiguredForSenderDomain);
    assert_eq!(verdict(&relay.send(message()).await).0, OutcomeClass::Accepted);
    assert_eq!(peer.seen().commands.len(), 1);
}

#[tokio::test]
async fn a_server_that_is_in_another_transaction_gets_no_content() {
    let (peer, relay) = start(script().on("MAIL", say("503 5.5.1 nested MAIL"))).await;
    assert_eq!(verdict(&relay.send(message()).await), (OutcomeClass::Unavailable, "503 5.5.1".to_owned()));
    peer.wait(|seen| seen.ended == [0]).await;
    assert!(peer.seen().stored.is_empty());
    assert_eq!(verbs(&peer, 0), ["EHLO", "MAIL", "RCPT", "DATA"]);
}

#[tokio::test]
async fn without_a_recipient_data_is_refused_and_the_connection_is_reused() {
    let script = script().on("RCPT", say("550 5.1.1 no")).on("DATA", say("554 5.5.1 no valid recipients"));
    let (peer, relay) = start(script).await;
    assert_eq!(verdict(&relay.send(message()).await), (OutcomeClass::RecipientRejected, "550 5.1.1".to_owned()));
    assert_eq!(verdict(&relay.send(message()).await).0, OutcomeClass::Accepted);
    assert_eq!((peer.seen().commands.len(), peer.seen().stored.len()), (1, 1));
}

#[tokio::test]
async fn a_server_that_accepts_data_without_a_recipient_gets_empty_content() {
    let script = script().on("RCPT", say("550 5.1.1 no")).on(".", say("554 5.5.1 no valid recipients"));
    let (peer, relay) = start(script).await;
    assert_eq!(verdict(&relay.send(message()).await), (OutcomeClass::RecipientRejected, "550 5.1.1".to_owned()));
    assert!(peer.seen().stored.is_empty());
    assert_eq!(verdict(&relay.send(message()).await).0, OutcomeClass::Accepted);
    let seen = peer.seen();
    assert_eq!((seen.commands.len(), seen.stored.len()), (1, 1));
    assert!(seen.stored[0].starts_with(b"From: "));
}

#[tokio::test]
async fn an_outcome_does_not_wait_for_replies_that_do_not_change_it() {
    let (peer, relay) = start(script().on("RCPT", say("550 5.1.1 no")).on("DATA", Action::Close)).await;
    assert_eq!(verdict(&relay.send(message()).await), (OutcomeClass::RecipientRejected, "550 5.1.1".to_owned()));
    assert_eq!(verdict(&relay.send(message()).await).0, OutcomeClass::Accepted);
    assert_eq!(peer.seen().commands.len(), 2);
}

#[tokio::test]
async fn a_full_envelope_is_split() {
    let script = script()
        .on("RCPT TO:<three", say("452 4.5.3 too many recipients"))
        .on("RCPT TO:<four", say("452 4.5.3 too many recipients"));
    let (peer, relay) = start(script).await;
    let outcome = relay.send(message_to(&["one", "two", "three", "four"], "Hello\r\n")).await;
    assert_eq!(classes(&outcome), [OutcomeClass::Accepted; 4]);
    let seen = peer.seen();
    assert_eq!((seen.commands.len(), seen.stored.len()), (1, 2));
    assert_eq!(seen.stored[0], seen.stored[1]);

    let locals: Vec<String> = (0..250).map(|n| format!("to{n}")).collect();
    let locals: Vec<&str> = locals.iter().map(String::as_str).collect();
    let (peer, relay) = start(Script::default().pipelining()).await;
    assert_eq!(classes(&relay.send(message_to(&locals, "Hello\r\n")).await), [OutcomeClass::Accepted; 250]);
    assert_eq!(peer.seen().stored.len(), 3);
}

#[tokio::test]
async fn a_server_that_takes_no_recipient_defers_and_is_not_asked_for_ever() {
    let full = || say("452 4.5.3 too many recipients");
    for script in [script(), Script::default()] {
        let (peer, relay) = start(script.on("RCPT", full()).on("RCPT", full())).await;
        let outcome = relay.send(message_to(&["one", "two"], "Hello\r\n")).await;
        assert_eq!(classes(&outcome), [OutcomeClass::Deferred; 2]);
        assert!(peer.seen().stored.iter().all(Vec::is_empty));
    }
}

#[tokio::test]
async fn a_reused_connection_that_ends_at_mail_is_replaced_and_no_message_is_sent_twice() {
    for stale in [Action::Close, Action::SayAndClose("421 idle".to_owned()), say("503 5.5.1 out of order")] {
        let (peer, relay) = start(script().on("MAIL", Action::Usual).on("MAIL", stale)).await;
        for _ in 0..2 {
            assert_eq!(verdict(&relay.send(message()).await).0, OutcomeClass::Accepted);
        }
        assert_eq!((peer.seen().commands.len(), peer.seen().stored.len()), (2, 2));
    }
}

#[tokio::test]
async fn an_extra_reply_is_not_taken_for_that_to_the_next_command() {
    for (moment, replies) in [("MAIL", "250 OK\r\n250 OK"), ("RCPT TO:<one", "250 OK\r\n250 OK")] {
        let (peer, relay) = start(script().on(moment, say(replies)).on("RCPT TO:<two", say("550 5.1.1 no"))).await;
        let outcome = relay.send(message_to(&["one", "two"], "Hello\r\n")).await;
        // It cannot be known which recipient was refused, so none gets the content.
        assert!(!classes(&outcome).contains(&OutcomeClass::Accepted), "{moment}: {:?}", classes(&outcome));
        assert!(peer.seen().stored.is_empty(), "{moment}");
        assert_eq!(verdict(&relay.send(message()).await).0, OutcomeClass::Accepted, "{moment}");
        assert_eq!(peer.seen().commands.len(), 2, "{moment}");
    }
}

#[tokio::test]
async fn if_a_reply_is_missing_no_recipient_is_taken_for_refused() {
    let _clock = TestClock::without_stalls();
    let no = || say("550 5.1.1 no");
    let no_recipients = || say("503 5.5.1 no valid recipients");
    let table = [
        // The refusal of the second comes where that of the first is expected, and all the others move up.
        script().on("RCPT TO:<one", Action::Swallow).on("RCPT TO:<two", no()).on("DATA", no_recipients()),
        script().on("RCPT TO:<one", Action::Swallow).on("RCPT TO:<two", no()).on("DATA", say("451 4.3.0 later")),
        script().on("RCPT TO:<one", no()).on("RCPT TO:<two", Action::Swallow).on("DATA", say("451 4.3.0 later")),
        script().on("RCPT TO:<one", no()).on("RCPT TO:<two", no()).on("DATA", Action::Swallow),
        script().on("MAIL", Action::Swallow).on("RCPT TO:<one", no()).on("DATA", say("451 4.3.0 later")),
        script().on("MAIL", Action::Swallow).on("RCPT TO:<two", no()).on("DATA", say("451 4.3.0 later")),
    ];
    for (index, script) in table.into_iter().enumerate() {
        let peer = SmtpPeer::start([script]).await;
        let relay = provider(&with_short_timeouts(peer.address));
        let outcome = relay.send(message_to(&["one", "two"], "Hello\r\n")).await;
        assert_eq!(classes(&outcome), [OutcomeClass::Unavailable; 2], "case {index}");
        assert_eq!(outcome.signal, ProviderSignal::Failing { retry_after: None }, "case {index}");
        assert!(peer.seen().stored.is_empty(), "case {index}");
        assert_eq!(verdict(&relay.send(message()).await).0, OutcomeClass::Accepted, "case {index}");
    }
}

#[tokio::test]
async fn refusals_before_the_connection_ended_are_final() {
    for end in [Action::Close, Action::SayAndClose("421 4.3.2 going down".to_owned())] {
        for script in [script(), script().resetting()] {
            let script = script.on("RCPT TO:<one", say("550 5.1.1 no")).on("RCPT TO:<two", end.clone());
            let (_peer, relay) = start(script).await;
            let outcome = relay.send(message_to(&["one", "two"], "Hello\r\n")).await;
            assert_eq!(classes(&outcome), [OutcomeClass::RecipientRejected, OutcomeClass::Unavailable]);
        }
    }
}

#[tokio::test]
async fn a_canceled_send_never_leaves_its_connection_to_the_next_message() {
    for moment in ["MAIL", "RCPT", "DATA", "."] {
        let first = script().on(moment, Action::Silence);
        let second = script().on(".", say("554 5.6.0 not this one"));
        let peer = SmtpPeer::start([first, second]).await;
        let relay = provider(&settings(peer.address));
        let under_way = |seen: &super::smtp_peer::ServerLog| {
            seen.commands.first().is_some_and(|c| c.iter().any(|command| command.starts_with(moment)))
        };
        tokio::select! {
            outcome = relay.send(message()) => panic!("{moment}: the send ended: {outcome:?}"),
            () = peer.wait(under_way) => {}
        }
        peer.wait(|seen| seen.ended == [0]).await;
        assert!(!peer.seen().commands[0].contains(&"QUIT".to_owned()), "{moment}");
        assert_eq!(
            verdict(&relay.send(message()).await),
            (OutcomeClass::MessageRejected, "554 5.6.0".to_owned()),
            "{moment}"
        );
        assert_eq!(verdict(&relay.send(message()).await).0, OutcomeClass::Accepted, "{moment}");
        assert_eq!(peer.seen().commands.len(), 2, "{moment}");
    }
}

#[tokio::test]
async fn a_server_that_does_not_respond_gets_no_quit() {
    let _clock = TestClock::without_stalls();
    for moment in ["MAIL", "RCPT", "DATA", "."] {
        let peer = SmtpPeer::start([script().on(moment, Action::Silence)]).await;
        let relay = provider(&with_short_timeouts(peer.address));
        assert_ne!(verdict(&relay.send(message()).await).0, OutcomeClass::Accepted, "{moment}");
        peer.wait(|seen| seen.ended == [0]).await;
        assert!(!peer.seen().commands[0].contains(&"QUIT".to_owned()), "{moment}");
    }
}
