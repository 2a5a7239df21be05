//! The adapter with the faults of smtp-sink: the same cases as with the scripted server, from a third-party server.

use postrider_config::SmtpProvider as Settings;
use postrider_email::delivery::{
    OutcomeClass::{self, *},
    ProviderSignal,
};
use postrider_test_support::smtp_sink::SmtpSink;

use super::{message, message_to, send, settings, verdict, with_short_timeouts};

const FAILING: ProviderSignal = ProviderSignal::Failing { retry_after: None };
const COOLDOWN: ProviderSignal = ProviderSignal::Cooldown { retry_after: None };

#[tokio::test]
#[ignore = "needs postfix"]
async fn its_faults_have_the_right_outcomes() {
    let table: [(&[&str], OutcomeClass, &str, ProviderSignal); 15] = [
        (&[], Accepted, "250 2.0.0", ProviderSignal::Healthy),
        (&["-p"], Accepted, "250 2.0.0", ProviderSignal::Healthy),
        (&["-q", "CONNECT"], Unavailable, "eof", FAILING),
        (&["-f", "CONNECT", "-B", "554 5.7.1 blocked"], Misconfigured, "554 5.7.1", ProviderSignal::Misconfigured),
        (&["-q", "EHLO"], Unavailable, "eof", FAILING),
        (&["-q", "MAIL"], Unavailable, "eof", FAILING),
        (
            &["-f", "MAIL", "-B", "550 5.1.8 no"],
            Misconfigured,
            "550 5.1.8",
            ProviderSignal::MisconfiguredForSenderDomain,
        ),
        (&["-q", "RCPT"], Unavailable, "eof", FAILING),
        (&["-f", "RCPT", "-B", "550 5.1.1 no"], RecipientRejected, "550 5.1.1", ProviderSignal::Healthy),
        (&["-r", "RCPT", "-b", "450 4.2.0 later"], Deferred, "450 4.2.0", ProviderSignal::Deferring),
        (&["-q", "DATA"], Unavailable, "eof", FAILING),
        (&["-r", "."], Unavailable, "450 4.3.0", FAILING),
        (&["-r", ".", "-b", "450 4.7.1 later"], Deferred, "450 4.7.1", ProviderSignal::Deferring),
        (&["-f", ".", "-B", "554 5.6.0 no"], MessageRejected, "554 5.6.0", ProviderSignal::Healthy),
        (&["-q", "."], OutcomeUnknown, "eof", FAILING),
    ];
    for (options, class, code, health) in table {
        let sink = SmtpSink::start(options).await;
        let outcome = send(&settings(sink.address), message()).await;
        assert_eq!((verdict(&outcome), outcome.signal), ((class, code.to_owned()), health), "{options:?}");
    }
}

#[tokio::test]
#[ignore = "needs postfix"]
async fn its_421_is_a_cooldown_before_the_content_and_definite_after_it() {
    for (stage, class, health) in [
        ("CONNECT", Unavailable, FAILING),
        ("MAIL", Throttled, COOLDOWN),
        ("RCPT", Throttled, COOLDOWN),
        ("DATA", Throttled, COOLDOWN),
        (".", Deferred, ProviderSignal::Deferring),
    ] {
        let sink = SmtpSink::start(&["-Q", stage]).await;
        let outcome = send(&settings(sink.address), message()).await;
        let (found, code) = verdict(&outcome);
        assert!(code.starts_with("421"), "{stage}: {code}");
        assert_eq!((found, outcome.signal), (class, health), "{stage}: {code}");
    }
}

#[tokio::test]
#[ignore = "needs postfix"]
async fn a_timeout_is_definite_before_the_final_dot_and_unknown_after_it() {
    for (delay, class) in [("MAIL:30", Unavailable), ("DATA:30", Unavailable), (".:30", OutcomeUnknown)] {
        // With pipelining it would answer the other commands meanwhile, out of order.
        let sink = SmtpSink::start(&["-p", "-W", delay]).await;
        let outcome = send(&with_short_timeouts(sink.address), message()).await;
        assert_eq!((verdict(&outcome), outcome.signal), ((class, "timeout".to_owned()), FAILING), "{delay}");
    }
}

#[tokio::test]
#[ignore = "needs postfix"]
async fn a_server_that_disconnects_within_the_content_has_not_taken_it() {
    let large = "x".repeat(78) + "\r\n";
    let large = large.repeat(200_000);
    let sink = SmtpSink::start(&["-A", "0"]).await;
    let settings = Settings { data_timeout: with_short_timeouts(sink.address).data_timeout, ..settings(sink.address) };
    let outcome = send(&settings, message_to(&["one"], &large)).await;
    let (class, code) = verdict(&outcome);
    assert!(matches!(class, Declined | Unavailable), "{class:?} {code}");
}
