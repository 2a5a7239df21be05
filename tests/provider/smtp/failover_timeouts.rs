//! How long an attempt waits for a silent server, with default timeouts, while another provider could take the email.

use std::time::Duration;

use postrider_config::SmtpProvider as Settings;
use postrider_email::delivery::{Outcome, OutcomeClass, ProviderSignal};
use postrider_provider::{FailoverTimeouts, Provider, SendRequest, smtp::SmtpProvider};
use postrider_test_support::clock::skip_time;
use tokio::time::{Instant, timeout};

use super::{
    classes, message, message_to, provider, settings,
    smtp_peer::{Action, Script, ServerLog, SmtpPeer},
    verdict,
};

const BEFORE_CONTENT: Duration = Duration::from_secs(30);
const AFTER_CONTENT: Duration = Duration::from_secs(60);

/// Less than any timeout of RFC 5321.
const GIVES_UP_WITHIN: Duration = Duration::from_secs(100);

fn adapter(relay: &SmtpPeer) -> SmtpProvider {
    let username = Some("user".to_owned());
    provider(&Settings { command_timeout: None, data_timeout: None, username, ..settings(relay.address) })
}

/// A relay that greets only its first connection. Otherwise a second one could send the email before the failover
/// timeout ends.
async fn silent_after(first: Script) -> SmtpPeer {
    let silent = Script::default().on("banner", Action::Silence);
    SmtpPeer::start([first].into_iter().chain(vec![silent; 10])).await
}

fn with_failover_timeouts(request: SendRequest) -> SendRequest {
    let failover_timeouts =
        FailoverTimeouts { before_content: Some(BEFORE_CONTENT), after_content: Some(AFTER_CONTENT) };
    SendRequest { failover_timeouts, deadline: Instant::now() + Duration::from_hours(1), ..request }
}

fn count(seen: &ServerLog, command: &str) -> usize {
    seen.commands.iter().flatten().filter(|line| line.starts_with(command)).count()
}

/// Sends an email, and lets `time` pass once the server has seen something.
async fn send_and_skip(
    adapter: &SmtpProvider,
    relay: &SmtpPeer,
    has_seen: impl Fn(&ServerLog) -> bool,
    time: Duration,
) -> Outcome {
    let skip = async {
        relay.wait(has_seen).await;
        skip_time(time).await;
    };
    let (outcome, ()) = tokio::join!(timeout(GIVES_UP_WITHIN, adapter.send(with_failover_timeouts(message()))), skip);
    outcome.expect("the failover timeout ends the attempt")
}

fn assert_not_sent(outcome: &Outcome, moment: &str) {
    assert_eq!(verdict(outcome), (OutcomeClass::Unavailable, "timeout".to_owned()), "{moment}");
    assert_eq!(outcome.signal, ProviderSignal::Failing { retry_after: None }, "{moment}");
}

#[tokio::test]
async fn silence_before_the_content_means_not_sent() {
    for moment in ["banner", "EHLO", "AUTH", "MAIL", "RCPT", "DATA"] {
        let relay = silent_after(Script::default().on(moment, Action::Silence)).await;
        let has_seen =
            |seen: &ServerLog| if moment == "banner" { !seen.commands.is_empty() } else { count(seen, moment) > 0 };
        assert_not_sent(&send_and_skip(&adapter(&relay), &relay, has_seen, BEFORE_CONTENT).await, moment);
    }
}

#[tokio::test]
async fn silence_on_a_pooled_connection_means_not_sent() {
    let relay = silent_after(Script::default().on("MAIL", Action::Usual).on("MAIL", Action::Silence)).await;
    let adapter = adapter(&relay);
    assert_eq!(classes(&adapter.send(message()).await), [OutcomeClass::Accepted]);
    let outcome = send_and_skip(&adapter, &relay, |seen| count(seen, "MAIL") == 2, BEFORE_CONTENT).await;
    assert_not_sent(&outcome, "the second MAIL");
}

#[tokio::test]
async fn a_server_that_stops_reading_the_content_has_not_sent_it() {
    let relay = SmtpPeer::start([Script::default().on("body", Action::Stall)]).await;
    let mut request = with_failover_timeouts(message_to(&["one"], &"A line of the text.\r\n".repeat(600_000)));
    request.failover_timeouts.before_content = Some(Duration::from_millis(500));
    assert_not_sent(&timeout(GIVES_UP_WITHIN, adapter(&relay).send(request)).await.unwrap(), "the content");
}

#[tokio::test]
async fn silence_after_the_final_dot_leaves_the_outcome_unknown() {
    let relay = SmtpPeer::start([Script::default().on(".", Action::Silence)]).await;
    let outcome = send_and_skip(&adapter(&relay), &relay, |seen| count(seen, ".") > 0, AFTER_CONTENT).await;
    assert_eq!(verdict(&outcome), (OutcomeClass::OutcomeUnknown, "timeout".to_owned()));
}

#[tokio::test]
async fn broken_pipelining_is_detected_when_the_failover_timeout_ends() {
    let relay = SmtpPeer::start([(); 2].map(|()| Script::default().dropping_groups())).await;
    let adapter = adapter(&relay);
    // The reply to MAIL may be read only after the skip, and RCPT then gets a short wait of its own.
    assert_not_sent(&send_and_skip(&adapter, &relay, |seen| seen.groups, BEFORE_CONTENT).await, "RCPT");
    assert_eq!(classes(&adapter.send(with_failover_timeouts(message())).await), [OutcomeClass::Accepted]);
}

#[tokio::test]
async fn a_process_that_was_frozen_reads_the_reply_to_the_final_dot() {
    let relay = SmtpPeer::start([Script::default().taking(|_| skip_time(2 * AFTER_CONTENT))]).await;
    assert_eq!(classes(&adapter(&relay).send(with_failover_timeouts(message())).await), [OutcomeClass::Accepted]);
}
