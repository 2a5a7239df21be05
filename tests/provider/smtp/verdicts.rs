//! The meaning of each reply and each disconnect, stage by stage: for the recipients and, separately, for the provider.
//!
//! Every row is tested with a server that supports pipelining and with one that does not. Both must have the same
//! outcome.

use postrider_config::SmtpProvider as Settings;
use postrider_email::delivery::{
    Outcome,
    OutcomeClass::{self, *},
    OutcomeScope::{self, *},
    ProviderSignal,
};
use postrider_provider::Provider;
use postrider_test_support::clock::TestClock;

use super::{
    message, message_to, provider, settings,
    smtp_peer::{Action, Script, SmtpPeer, say},
    with_short_timeouts,
};

const HEALTHY: ProviderSignal = ProviderSignal::Healthy;
const FAILING: ProviderSignal = ProviderSignal::Failing { retry_after: None };
const COOLDOWN: ProviderSignal = ProviderSignal::Cooldown { retry_after: None };

/// What a reply means: for the recipients, and for the provider.
type Classification = (OutcomeClass, OutcomeScope, ProviderSignal);

const DOWN: Classification = (Unavailable, OutcomeScope::Provider, FAILING);
const OUR_ACCOUNT: Classification = (Misconfigured, Account, ProviderSignal::Misconfigured);
const UNCLEAR: Classification = (Misconfigured, Account, ProviderSignal::Refusing);
const OUR_DOMAIN: Classification = (Misconfigured, SenderDomain, ProviderSignal::MisconfiguredForSenderDomain);
const DECLINED: Classification = (Declined, MessageAtProvider, HEALTHY);
const BUSY: Classification = (Throttled, OutcomeScope::Provider, COOLDOWN);
const QUOTA: Classification = (QuotaUsedUp, Account, COOLDOWN);
const RECIPIENT_DECLINED: Classification = (Declined, RecipientAtProvider, HEALTHY);
const CONNECTION_LIMIT: Classification =
    (Throttled, OutcomeScope::Provider, ProviderSignal::ConnectionLimit { others: 0 });
const LATER: Classification = (Deferred, RecipientAtProvider, HEALTHY);
const PUT_OFF: Classification = (Deferred, RecipientAtProvider, ProviderSignal::Deferring);
const REJECTED: Classification = (RecipientRejected, Recipient, HEALTHY);
const REFUSED: Classification = (MessageRejected, OutcomeScope::Message, HEALTHY);

/// A reply at a stage, and what it means.
type Row = (&'static str, &'static str, Classification);

const BEFORE_A_MESSAGE: [Row; 16] = [
    ("banner", "421 4.3.2 not now", DOWN),
    ("banner", "450 not now", DOWN),
    ("banner", "421 Too many concurrent SMTP connections; please try again later.", CONNECTION_LIMIT),
    ("AUTH", "451 Authentication failed: Maximum credits exceeded", QUOTA),
    ("banner", "554 5.7.1 your address is blocked", OUR_ACCOUNT),
    ("EHLO", "421 not now", DOWN),
    ("EHLO", "451 local error", DOWN),
    ("EHLO", "550 5.7.1 bad name", OUR_ACCOUNT),
    ("AUTH", "535 5.7.8 wrong", OUR_ACCOUNT),
    ("AUTH", "534 5.7.9 too weak", OUR_ACCOUNT),
    ("AUTH", "530 5.7.0 TLS first", OUR_ACCOUNT),
    ("AUTH", "538 5.7.11 encryption is required", OUR_ACCOUNT),
    ("AUTH", "504 5.5.4 no such mechanism", OUR_ACCOUNT),
    ("AUTH", "454 4.7.0 later", DOWN),
    ("AUTH", "421 4.7.0 later", DOWN),
    ("AUTH", "432 4.7.12 a new password is needed", DOWN),
];

const AT_MAIL: [Row; 23] = [
    ("MAIL", "550 5.1.7 bad sender", OUR_DOMAIN),
    ("MAIL", "553 5.1.8 no such domain", OUR_DOMAIN),
    ("MAIL", "550 5.7.1 not owner", OUR_DOMAIN),
    ("MAIL", "553 5.7.1 not owner", OUR_DOMAIN),
    ("MAIL", "550 sender rejected", OUR_DOMAIN),
    ("MAIL", "550 5.7.60 SMTP; Client does not have permissions to send as this sender", OUR_DOMAIN),
    ("MAIL", "450 4.7.1 Error: too much mail from 192.0.2.10", BUSY),
    ("MAIL", "450 4.7.1 come back later", PUT_OFF),
    ("MAIL", "550 no", DECLINED),
    ("MAIL", "552 5.3.4 too large", DECLINED),
    ("MAIL", "555 5.5.4 parameters", DECLINED),
    ("MAIL", "530 5.7.0 authentication required", OUR_ACCOUNT),
    ("MAIL", "503 5.5.1 out of order", DOWN),
    ("MAIL", "421 too many", BUSY),
    ("MAIL", "454 Throttling failure: Maximum sending rate exceeded.", BUSY),
    ("MAIL", "454 Throttling failure: Daily message quota exceeded.", QUOTA),
    ("MAIL", "450 not now", DOWN),
    ("MAIL", "451 4.3.0 queue error", DOWN),
    ("MAIL", "451 4.4.1 no answer", DOWN),
    ("MAIL", "421 4.3.2 going down", DOWN),
    ("MAIL", "450 4.7.1 greylisted", LATER),
    ("MAIL", "450 4.2.0 greylisted", LATER),
    ("MAIL", "452 4.3.1 no space", DOWN),
];

const AT_RCPT: [Row; 29] = [
    ("RCPT", "550 user unknown", REJECTED),
    ("RCPT", "550 5.1.1 user unknown", REJECTED),
    ("RCPT", "550 5.1.2 no such domain", REJECTED),
    ("RCPT", "501 5.1.3 bad address", REJECTED),
    ("RCPT", "550 5.1.6 moved", REJECTED),
    ("RCPT", "556 5.1.10 null MX", REJECTED),
    ("RCPT", "550 5.2.1 disabled", REJECTED),
    ("RCPT", "552 5.2.2 full", REJECTED),
    ("RCPT", "554 5.7.1 policy", RECIPIENT_DECLINED),
    ("RCPT", "550 5.7.501 Service unavailable. Spam abuse detected from IP range", OUR_ACCOUNT),
    ("RCPT", "550 5.7.705 Access denied, tenant has exceeded threshold", OUR_ACCOUNT),
    ("RCPT", "451 4.7.500 Server busy. Please try again later from [192.0.2.1]", BUSY),
    ("RCPT", "452 4.2.2 full", LATER),
    ("RCPT", "450 4.2.0 greylisted", LATER),
    ("RCPT", "451 4.7.1 greylisted", LATER),
    ("RCPT", "450 4.1.1 not verified yet", LATER),
    ("RCPT", "450 later", PUT_OFF),
    ("RCPT", "452 4.5.3 too many recipients", LATER),
    ("RCPT", "451 4.3.0 queue error", DOWN),
    ("RCPT", "451 4.4.3 name server", DOWN),
    ("RCPT", "554 5.7.1 Relay access denied", UNCLEAR),
    ("RCPT", "454 4.7.1 Relay access denied", UNCLEAR),
    ("RCPT", "550 relay not permitted", UNCLEAR),
    ("RCPT", "553 5.7.1 Sender address rejected: not owned by user", OUR_DOMAIN),
    ("RCPT", "421 too many", BUSY),
    ("RCPT", "454 Throttling failure: Maximum sending rate exceeded.", BUSY),
    ("RCPT", "454 Daily message quota exceeded", QUOTA),
    ("RCPT", "550 5.4.5 Daily sending limit exceeded", QUOTA),
    ("RCPT", "503 5.5.1 out of order", DOWN),
];

const AT_THE_CONTENT: [Row; 34] = [
    ("DATA", "450 later", PUT_OFF),
    ("DATA", "451 4.3.0 queue error", DOWN),
    ("DATA", "421 too many", BUSY),
    ("DATA", "554 5.7.0 limit exceeded", QUOTA),
    ("DATA", "554 no", DECLINED),
    (".", "450 later", PUT_OFF),
    (".", "421 later", PUT_OFF),
    (".", "451 4.7.1 later", PUT_OFF),
    (".", "451 Temporary service failure", DOWN),
    (".", "432 4.3.2 Concurrent connections limit exceeded", CONNECTION_LIMIT),
    (".", "451 You've exceeded your messaging limits", QUOTA),
    (".", "554 Message rejected: Email address is not verified", OUR_DOMAIN),
    (
        ".",
        "554 Message rejected: Email address is not verified. The following identities failed the check in region \
         EU-WEST-1: one@there.example",
        UNCLEAR,
    ),
    (".", "554 Email address is not verified. The following identities failed the check: root@host.example", DECLINED),
    (".", "554 User is not authorized to perform it on `arn:aws:ses:eu-west-1:1:identity/sender.example'", OUR_DOMAIN),
    (".", "554 5.2.252 SendAsDenied; not allowed to send as shop@example.com", OUR_DOMAIN),
    (".", "554 Sending paused for this account", OUR_ACCOUNT),
    (".", "452 4.2.2 full", LATER),
    (".", "451 4.3.0 queue error", DOWN),
    (".", "421 4.4.2 timeout", DOWN),
    (".", "454 Throttling failure: Maximum sending rate exceeded.", BUSY),
    (".", "550 5.6.0 bad MIME", REFUSED),
    (".", "554 5.6.2 conversion", REFUSED),
    (".", "554 transaction failed", DECLINED),
    (".", "550 no", DECLINED),
    (".", "552 too large", DECLINED),
    (".", "554 5.3.4 too large", DECLINED),
    (".", "554 5.2.3 too large for the mailbox", DECLINED),
    (".", "554 5.7.1 spam", DECLINED),
    (".", "550 5.7.26 unauthenticated", OUR_DOMAIN),
    (".", "550 5.7.23 SPF", OUR_DOMAIN),
    (".", "554 5.7.0 limit exceeded", QUOTA),
    (".", "530 5.7.0 authentication required", OUR_ACCOUNT),
    (".", "503 5.5.1 no valid recipients", DOWN),
];

/// Sends to a server of each sort that follows the script. Returns the outcome, which must be the same.
async fn outcome(script: Script, settings: impl Fn(std::net::SocketAddr) -> Settings, locals: &[&str]) -> Outcome {
    let mut outcomes = Vec::new();
    for script in [script.clone(), script.pipelining()] {
        let peer = SmtpPeer::start([script]).await;
        outcomes.push(provider(&settings(peer.address)).send(message_to(locals, "Hello\r\n")).await);
    }
    assert_eq!(outcomes[0], outcomes[1], "the outcome differs with pipelining");
    outcomes.remove(0)
}

/// Class and scope of each recipient, in their order.
fn meanings(outcome: &Outcome) -> Vec<(OutcomeClass, OutcomeScope)> {
    let mut verdicts: Vec<_> = outcome.verdicts.iter().collect();
    verdicts.sort_by_key(|(recipient, _)| *recipient);
    verdicts.into_iter().map(|(_, verdict)| (verdict.class, verdict.scope)).collect()
}

fn login_where_it_is_about_that(moment: &'static str) -> impl Fn(std::net::SocketAddr) -> Settings {
    move |address| Settings { username: (moment == "AUTH").then(|| "user".to_owned()), ..settings(address) }
}

/// The code as the reply has it: three digits, and the enhanced code where it begins the text.
fn code(reply: &str) -> String {
    let (digits, text) = reply.split_once(' ').unwrap_or((reply, ""));
    let word = text.split(' ').next().unwrap_or_default();
    let is_enhanced = word.split('.').count() == 3 && word.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    if is_enhanced { format!("{digits} {word}") } else { digits.to_owned() }
}

async fn check(rows: &[Row]) {
    for &(moment, reply, (class, scope, health)) in rows {
        let script = Script::default().on(moment, say(reply));
        let outcome = outcome(script, login_where_it_is_about_that(moment), &["one"]).await;
        assert_eq!(meanings(&outcome), [(class, scope)], "{moment}: {reply}");
        assert_eq!(outcome.signal, health, "{moment}: {reply}");
        assert_eq!(outcome.verdicts[0].1.code, code(reply), "{moment}: {reply}");
    }
}

#[tokio::test]
async fn a_refusal_before_a_message_is_about_the_server_or_our_account() {
    check(&BEFORE_A_MESSAGE).await;
}

#[tokio::test]
async fn a_refusal_of_mail_is_about_the_sender_the_message_or_the_server() {
    check(&AT_MAIL).await;
}

#[tokio::test]
async fn a_refusal_of_the_only_recipient_may_be_about_the_server() {
    check(&AT_RCPT).await;
}

#[tokio::test]
async fn a_refusal_of_the_content_is_about_the_message_here_or_everywhere() {
    check(&AT_THE_CONTENT).await;
}

#[tokio::test]
async fn a_refusal_before_or_after_the_recipients_is_the_same_for_each() {
    let rows = BEFORE_A_MESSAGE.iter().chain(&AT_MAIL).chain(&AT_THE_CONTENT);
    for &(moment, reply, (class, scope, health)) in rows {
        let script = Script::default().on(moment, say(reply));
        let outcome = outcome(script, login_where_it_is_about_that(moment), &["one", "two", "three"]).await;
        assert_eq!(meanings(&outcome), [(class, scope); 3], "{moment}: {reply}");
        assert_eq!(outcome.signal, health, "{moment}: {reply}");
    }
}

#[tokio::test]
async fn a_refused_recipient_of_three_is_refused_alone_and_does_not_count_against_the_server() {
    let taken = (Accepted, Recipient);
    // What ends the conversation, or asks for another envelope, is not about one recipient.
    let is_about_one = |reply: &str| !reply.starts_with("421") && !reply.contains("4.5.3");
    for &(_, reply, (class, scope, health)) in AT_RCPT.iter().filter(|(_, reply, ..)| is_about_one(reply)) {
        let script = Script::default().on("RCPT TO:<two", say(reply));
        let outcome = outcome(script, settings, &["one", "two", "three"]).await;
        assert_eq!(meanings(&outcome), [taken, (class, scope), taken], "{reply}");
        let expected = if health == COOLDOWN { COOLDOWN } else { HEALTHY };
        assert_eq!(outcome.signal, expected, "{reply}");
        assert_eq!(outcome.provider_message_id.as_deref(), Some("PEER1234"), "{reply}");
    }
}

#[tokio::test]
async fn a_421_at_a_recipient_is_for_all_recipients_not_refused_before() {
    let refused = say("554 5.7.1 Relay access denied");
    let script = Script::default().on("RCPT TO:<one", refused).on("RCPT TO:<three", say("421 too many"));
    let outcome = outcome(script, settings, &["one", "two", "three", "four"]).await;
    let busy = (Throttled, OutcomeScope::Provider);
    assert_eq!(meanings(&outcome), [(Misconfigured, OutcomeScope::Account), busy, busy, busy]);
    assert_eq!(outcome.signal, COOLDOWN);
}

#[tokio::test]
async fn a_disconnect_is_definite_before_the_final_dot_and_unknown_after_it() {
    let _clock = TestClock::without_stalls();
    for moment in ["banner", "EHLO", "AUTH", "MAIL", "RCPT", "DATA", "."] {
        for (act, code) in [(Action::Close, "eof"), (Action::Silence, "timeout"), (say("nonsense"), "garbled")] {
            let relay_settings = |address| Settings {
                username: (moment == "AUTH").then(|| "user".to_owned()),
                ..if code == "timeout" { with_short_timeouts(address) } else { settings(address) }
            };
            let outcome = outcome(Script::default().on(moment, act), relay_settings, &["one", "two"]).await;
            let expected =
                if moment == "." { (OutcomeUnknown, Connection) } else { (Unavailable, OutcomeScope::Provider) };
            assert_eq!(meanings(&outcome), [expected; 2], "{moment}: {code}");
            assert_eq!((outcome.verdicts[0].1.code.as_str(), outcome.signal), (code, FAILING), "{moment}");
        }
    }
}

#[tokio::test]
async fn an_accepted_message_stays_accepted_whatever_happens_at_quit() {
    for act in [Action::Close, Action::Silence, say("421 no"), say("nonsense")] {
        let peer = SmtpPeer::start([Script::default().on("QUIT", act)]).await;
        let once = Settings { messages_per_connection: Some(1), ..settings(peer.address) };
        let outcome = provider(&once).send(message()).await;
        assert_eq!((meanings(&outcome), outcome.signal), (vec![(Accepted, Recipient)], HEALTHY));
        peer.wait(|seen| seen.commands[0].last().is_some_and(|command| command == "QUIT")).await;
    }
}
