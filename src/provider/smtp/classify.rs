//! Classifies the failure of an SMTP session into a verdict for the recipients and a signal about the provider.
//!
//! [`super::refusal_reason`] finds the reason of a reply; this module combines it with the stage. A server may report a
//! problem with our account, sender, IP address, rate or quota in reply to any command, and another provider may then
//! accept the message. So a message or a recipient counts as rejected only if the reply blames that message or
//! recipient.

use std::time::{Duration, SystemTime};

use postrider_email::delivery::{HealthCause, Outcome, OutcomeClass, OutcomeScope, ProviderSignal, Verdict};

use super::{
    failure::{Cause, ConnectionLoss, LocalRefusal, SmtpFailure, Stage},
    refusal_reason::{OWN_MAILBOX_FULL, RefusalReason, normalized_text},
    reply::{ADDRESS_SUBJECT, Reply},
};
use crate::{
    mailgun::limits::{has_too_many_recipients, throttle_delay},
    ses::identity::RefusedIdentity,
    wording::{Blame, receiver_reply, with_address_parts, without_quotes},
};

/// The cooldown at a limit on the rate of connections. Debian's Sendmail allows 10 in 10 minutes and counts refused
/// ones too, so retries and checks together must stay below that.
const CONNECTION_RATE_COOLDOWN: Duration = Duration::from_mins(2);

/// The meaning of a reply or a failure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ClassifiedReply {
    /// The verdict for the recipients that the reply is about.
    pub(super) verdict: Verdict,
    /// What the reply says about the provider's health.
    pub(super) signal: ProviderSignal,
    /// Why the provider does not work, if known.
    pub(super) cause: Option<HealthCause>,
}

impl ClassifiedReply {
    fn new((class, scope, signal): SmtpClassification, code: &str, detail: &str) -> Self {
        Self { verdict: Verdict::new(class, scope, code, detail), signal, cause: None }
    }

    /// Reclassifies the reply as Amazon SES's refusal of this identity (an address or a domain that must be verified at
    /// SES).
    pub(super) fn for_identity(self, identity: RefusedIdentity) -> Self {
        let ((class, scope, signal), cause) = match identity {
            RefusedIdentity::Sender => (SENDER_DOMAIN_MISCONFIGURED, Some(HealthCause::SENDER_NOT_VERIFIED)),
            RefusedIdentity::UnverifiedRecipient => (AMBIGUOUS_REFUSAL, Some(HealthCause::ACCOUNT_IN_SANDBOX)),
            RefusedIdentity::Other => (DECLINED, None),
        };
        Self {
            verdict: Verdict { class, scope, is_unconfirmed: false, claims_invalid: false, ..self.verdict },
            signal,
            cause,
        }
    }
}

type SmtpClassification = (OutcomeClass, OutcomeScope, ProviderSignal);

const FAILING: ProviderSignal = ProviderSignal::Failing { retry_after: None };
const COOLDOWN: ProviderSignal = ProviderSignal::Cooldown { retry_after: None };

const RECIPIENT_REJECTED: SmtpClassification =
    (OutcomeClass::RecipientRejected, OutcomeScope::Recipient, ProviderSignal::Healthy);
const MESSAGE_REJECTED: SmtpClassification =
    (OutcomeClass::MessageRejected, OutcomeScope::Message, ProviderSignal::Healthy);
const DECLINED: SmtpClassification = (OutcomeClass::Declined, OutcomeScope::MessageAtProvider, ProviderSignal::Healthy);
const RECIPIENT_DECLINED: SmtpClassification =
    (OutcomeClass::Declined, OutcomeScope::RecipientAtProvider, ProviderSignal::Healthy);
/// Deferred because of the recipient, or for a known transient reason such as greylisting.
const DEFERRED: SmtpClassification =
    (OutcomeClass::Deferred, OutcomeScope::RecipientAtProvider, ProviderSignal::Healthy);
/// Deferred for an unknown reason.
const DEFERRED_UNEXPLAINED: SmtpClassification =
    (OutcomeClass::Deferred, OutcomeScope::RecipientAtProvider, ProviderSignal::Deferring);
const UNAVAILABLE: SmtpClassification = (OutcomeClass::Unavailable, OutcomeScope::Provider, FAILING);
/// `others` is the number of our other connections. The 0 is a placeholder: only [`connection_limit_reached`] sets the
/// real number.
const CONNECTION_LIMIT: SmtpClassification =
    (OutcomeClass::Throttled, OutcomeScope::Provider, ProviderSignal::ConnectionLimit { others: 0 });
const THROTTLED: SmtpClassification = (OutcomeClass::Throttled, OutcomeScope::Provider, COOLDOWN);
const QUOTA_USED_UP: SmtpClassification = (OutcomeClass::QuotaUsedUp, OutcomeScope::Account, COOLDOWN);
const ACCOUNT_MISCONFIGURED: SmtpClassification =
    (OutcomeClass::Misconfigured, OutcomeScope::Account, ProviderSignal::Misconfigured);
/// Refused because of our account or because of the message: the reply does not say which.
const AMBIGUOUS_REFUSAL: SmtpClassification =
    (OutcomeClass::Misconfigured, OutcomeScope::Account, ProviderSignal::Refusing);
const SENDER_DOMAIN_MISCONFIGURED: SmtpClassification =
    (OutcomeClass::Misconfigured, OutcomeScope::SenderDomain, ProviderSignal::MisconfiguredForSenderDomain);
const OUTCOME_UNKNOWN: SmtpClassification = (OutcomeClass::OutcomeUnknown, OutcomeScope::Connection, FAILING);

/// The meaning of a positive reply to the final dot.
pub(super) fn classify_acceptance(reply: &Reply) -> ClassifiedReply {
    let classification = (OutcomeClass::Accepted, OutcomeScope::Recipient, ProviderSignal::Healthy);
    ClassifiedReply::new(classification, &reply.code_text(), &reply.text())
}

pub(super) fn classify(failure: &SmtpFailure) -> ClassifiedReply {
    match &failure.cause {
        Cause::Reply(reply) => classify_reply(failure.stage, reply),
        Cause::Lost(loss) => {
            let (code, detail) = loss.describe(failure.stage);
            ClassifiedReply::new(classify_loss(failure.stage, *loss), code, &detail)
        }
        Cause::Local(refusal) => classify_local_refusal(refusal),
    }
}

/// Classifies a failure whose reply may quote the email. The recipients' `addresses` are not read at all. Parts of
/// addresses and the email's other `lines` may be the server's own words too. If the reply blames the provider only
/// with them, it applies to this message alone.
pub(super) fn classify_with_quotes(
    failure: &SmtpFailure,
    addresses: &[&str],
    lines: &[&str],
    sender: &str,
) -> ClassifiedReply {
    let as_written = classify(failure);
    let Cause::Reply(reply) = &failure.cause else { return as_written };
    let read_without = |quotes: &[&str]| {
        let lines = vec![without_quotes(&reply.text(), quotes, sender)];
        classify_reply(failure.stage, &Reply { lines, ..*reply })
    };

    let mut classified = read_without(addresses);
    classified.verdict.detail = as_written.verdict.detail;
    let blame = Blame::from(classified.signal);
    if blame > Blame::None && Blame::from(read_without(&with_address_parts(lines)).signal) < blame {
        let verdict = Verdict { scope: OutcomeScope::MessageAtProvider, is_unconfirmed: false, ..classified.verdict };
        return ClassifiedReply { verdict, signal: ProviderSignal::Neutral, cause: None };
    }
    classified
}

fn classify_reply(stage: Stage, reply: &Reply) -> ClassifiedReply {
    let reason = find_reason(stage, reply);
    let classification = if stage >= Stage::Rcpt && repeats_receiver(reply) {
        classify_receiver_reply(stage, reply, reason)
    } else {
        classify_by_reason(stage, reply, reason)
    };
    let mut general = ClassifiedReply::new(classification, &reply.code_text(), &reply.text());
    general.verdict.follows_login = stage >= Stage::Mail;
    general.verdict.is_throttle_at_rcpt = stage == Stage::Rcpt && general.verdict.class == OutcomeClass::Throttled;
    general.verdict.is_unclear_after_content =
        stage == Stage::FinalDot && [DEFERRED_UNEXPLAINED, UNAVAILABLE].contains(&classification);
    // A relay that asks the receiver during the session may pass its refusal on as its own.
    let may_be_passed_on = matches!(stage, Stage::Rcpt | Stage::FinalDot);
    general.verdict.is_unconfirmed = may_be_passed_on && Blame::from(general.signal) == Blame::Certain;
    // The enhanced code x.7.1 means "delivery not authorized, message refused".
    let is_spam =
        classification == DECLINED && (reason == Some(RefusalReason::Content) || reply.enhanced == Some((7, 1)));
    let is_unexplained = classification == DECLINED && reason.is_none() && !is_spam && !repeats_receiver(reply);
    general.verdict.claims_invalid =
        classification == MESSAGE_REJECTED || is_unexplained || may_deny_relaying(stage, reply);
    // This code needs no text to say why (RFC 4954, section 6).
    let cause_by_code = (stage == Stage::Auth && reply.code == 535).then_some(HealthCause::CREDENTIALS_REFUSED);
    ClassifiedReply {
        verdict: if is_spam { general.verdict.about_content() } else { general.verdict },
        cause: reason.map(RefusalReason::cause).or(cause_by_code),
        ..general
    }
}

/// The reason of a reply. Once the server knows a recipient, no phrase about us overrides a recipient's status code.
fn find_reason(stage: Stage, reply: &Reply) -> Option<RefusalReason> {
    let reason = RefusalReason::find(reply)?;
    // The only address that the server knows at MAIL is the sender's.
    if stage == Stage::Mail && reason == RefusalReason::Recipient {
        return (!reply.is_temporary()).then_some(RefusalReason::Sender);
    }
    let has_recipient_code =
        matches!(reply.enhanced, Some((1, 1..=6 | 10..=89) | (2, 1..=4 | 121..=122) | (7, 124 | 133..=136)));
    let stands = match reason {
        RefusalReason::Greylisting | RefusalReason::Size | RefusalReason::Rate | OWN_MAILBOX_FULL => true,
        RefusalReason::Content => stage != Stage::Rcpt,
        // Google's relay and Exchange Online report our quota with the codes of a mailbox.
        RefusalReason::Quota => {
            reply.code_text() == "450 4.2.1" || normalized_text(reply).contains("exception:submissionquota")
        }
        _ => false,
    };
    Some(if stands || stage < Stage::Rcpt || !has_recipient_code { reason } else { RefusalReason::Recipient })
}

/// Whether the relay repeats what a recipient's server has said. Postfix and Exim may also have asked the server of our
/// sender, and then begin by saying so.
fn repeats_receiver(reply: &Reply) -> bool {
    let text = normalized_text(reply);
    let opening = text.trim_start_matches([':', ' ']);
    let is_about_sender =
        opening.starts_with("sender address rejected") || opening.starts_with("verification failed for");
    !is_about_sender && receiver_reply(&reply.text()).is_some()
}

/// Classifies a receiver's reply, which speaks only for its recipient, whatever it says about us.
fn classify_receiver_reply(stage: Stage, reply: &Reply, reason: Option<RefusalReason>) -> SmtpClassification {
    match (reason, stage) {
        _ if reply.is_temporary() => DEFERRED,
        (Some(RefusalReason::Recipient), Stage::Rcpt | Stage::FinalDot) => RECIPIENT_REJECTED,
        (_, Stage::Rcpt) => RECIPIENT_DECLINED,
        _ => DECLINED,
    }
}

/// Whether the failure may mean that we exceeded the server's connection limit. Many servers do not say so: they refuse
/// or close the connection, or give a generic reason such as "try again later".
pub(super) fn may_be_connection_limit(failure: &SmtpFailure) -> bool {
    match &failure.cause {
        Cause::Reply(reply) => match classify(failure).signal {
            ProviderSignal::ConnectionLimit { .. } | ProviderSignal::Failing { .. } => true,
            ProviderSignal::Misconfigured => {
                failure.stage <= Stage::Hello
                    && matches!(RefusalReason::find(reply), None | Some(RefusalReason::Outage))
            }
            _ => false,
        },
        Cause::Lost(loss) => matches!(loss, ConnectionLoss::Connect(_) | ConnectionLoss::Eof | ConnectionLoss::Reset),
        // A server at its limit may send a clear-text refusal instead of the TLS handshake.
        Cause::Local(refusal) => {
            matches!(refusal, LocalRefusal::NoTls | LocalRefusal::UnacceptableTls { cause: None, .. })
        }
    }
}

/// Classifies a connection that was refused because of the server's connection limit. `others` is the number of our
/// other connections to it.
pub(super) fn connection_limit_reached(failure: &SmtpFailure, others: usize) -> ClassifiedReply {
    let verdict =
        Verdict { class: OutcomeClass::Throttled, scope: OutcomeScope::Provider, ..classify(failure).verdict };
    ClassifiedReply {
        verdict,
        signal: ProviderSignal::ConnectionLimit { others },
        cause: Some(RefusalReason::Connections.cause()),
    }
}

/// Classifies a connection that was refused because we have opened too many lately; `None` for any other failure.
pub(super) fn connection_rate_exceeded(failure: &SmtpFailure) -> Option<ClassifiedReply> {
    let Cause::Reply(reply) = &failure.cause else { return None };
    normalized_text(reply).contains("connection rate").then(|| ClassifiedReply {
        signal: ProviderSignal::Cooldown { retry_after: Some(CONNECTION_RATE_COOLDOWN) },
        cause: Some(HealthCause::CONNECTING_TOO_OFTEN),
        ..classify(failure)
    })
}

/// Whether a refused RCPT only means that the envelope is full (RFC 5321, sections 4.5.3.1.8 and 4.5.3.1.10).
pub(super) fn is_envelope_full(reply: &Reply) -> bool {
    // Debian's Exim refuses a good recipient like this after many unknown ones in the same envelope.
    if normalized_text(reply).contains("rejected for too many bad recipients") {
        return true;
    }
    // Haraka says 450, OpenSMTPD 451 and Stalwart 455.
    if !matches!(reply.code, 450..=455 | 552) {
        return false;
    }
    // The enhanced code x.5.3 means "too many recipients".
    if reply.enhanced == Some((5, 3)) {
        return true;
    }
    normalized_text(reply).contains("too many recipient")
        && !matches!(RefusalReason::find(reply), Some(RefusalReason::Quota | RefusalReason::Rate))
}

/// The priority of a signal. If several envelopes or recipients give different signals, the highest wins.
pub(super) fn signal_priority(signal: ProviderSignal) -> u8 {
    match signal {
        ProviderSignal::Neutral => 0,
        ProviderSignal::Healthy => 1,
        ProviderSignal::Deferring => 2,
        ProviderSignal::Refusing => 3,
        ProviderSignal::ConnectionLimit { .. } => 4,
        ProviderSignal::Cooldown { .. } => 5,
        ProviderSignal::MisconfiguredForSenderDomain => 6,
        ProviderSignal::Misconfigured => 7,
        ProviderSignal::Failing { .. } => 8,
    }
}

/// Classifies a lost connection. Once the final dot may have been sent, the outcome is unknown. Before that, the server
/// does not have the message.
fn classify_loss(stage: Stage, loss: ConnectionLoss) -> SmtpClassification {
    match (stage, loss) {
        (Stage::FinalDot, _) => OUTCOME_UNKNOWN,
        (_, ConnectionLoss::ClientCertificate) => ACCOUNT_MISCONFIGURED,
        _ => UNAVAILABLE,
    }
}

fn classify_local_refusal(refusal: &LocalRefusal) -> ClassifiedReply {
    // These own the formatted texts that `detail` borrows.
    let (unconvertible, blocked);
    let (classification, code, detail) = match refusal {
        LocalRefusal::NoStartTls => {
            (ACCOUNT_MISCONFIGURED, "tls", "the server does not offer STARTTLS, which is required")
        }
        LocalRefusal::NoTls => (ACCOUNT_MISCONFIGURED, "tls", "the server answered the TLS handshake with clear text"),
        LocalRefusal::UnacceptableTls { detail, .. } => (ACCOUNT_MISCONFIGURED, "tls", detail.as_str()),
        LocalRefusal::PlaintextAfterStartTls => {
            (ACCOUNT_MISCONFIGURED, "tls", "the server sent clear text after its reply to STARTTLS")
        }
        LocalRefusal::NoMechanism => {
            (ACCOUNT_MISCONFIGURED, "auth", "the server offers no authentication mechanism that may be used")
        }
        LocalRefusal::CredentialsInClearText => {
            (ACCOUNT_MISCONFIGURED, "auth", "credentials are not sent in clear text to another machine")
        }
        LocalRefusal::LoginBlocked(reason) => {
            blocked = format!("not tried, to avoid a ban: {reason}");
            (ACCOUNT_MISCONFIGURED, "auth", blocked.as_str())
        }
        LocalRefusal::NoToken(reason) => {
            let verdict = reason.verdict();
            ((verdict.class, verdict.scope, reason.signal), "token", reason.cause.as_str())
        }
        LocalRefusal::Proxy(failure) => {
            return ClassifiedReply {
                verdict: failure.verdict(),
                signal: failure.signal(),
                cause: Some(failure.cause()),
            };
        }
        LocalRefusal::TooLarge => (DECLINED, "size", "the message is larger than the server accepts"),
        LocalRefusal::NeedsSmtpUtf8 => {
            (DECLINED, "smtputf8", "a non-ASCII address needs SMTPUTF8, which the server does not offer")
        }
        LocalRefusal::Conversion(error) => {
            unconvertible = format!("the server does not take the original, which cannot be converted: {error}");
            (neutral(DECLINED), "capability", unconvertible.as_str())
        }
        LocalRefusal::UnsafeAddress => (RECIPIENT_DECLINED, "address", "the address cannot be written in a command"),
        LocalRefusal::UnsafeContent => (neutral(DECLINED), "content", "the message cannot be encoded safely"),
        LocalRefusal::DeadlinePassed => (neutral(UNAVAILABLE), "timeout", "the deadline had passed before the attempt"),
    };
    let cause = match refusal {
        LocalRefusal::UnacceptableTls { cause, .. } => cause.clone(),
        LocalRefusal::NoTls => Some(HealthCause::NO_TLS),
        LocalRefusal::NoStartTls => Some(HealthCause::NO_STARTTLS),
        LocalRefusal::LoginBlocked(_) => Some(HealthCause::CREDENTIALS_REFUSED),
        LocalRefusal::NoToken(reason) => Some(reason.cause.clone()),
        _ => None,
    };
    ClassifiedReply { cause, ..ClassifiedReply::new(classification, code, detail) }
}

/// Declines the throttled recipients of an envelope if they exceed the rate limit by themselves. As a throttle, each of
/// their attempts would renew the cooldown for all other emails.
pub(super) fn decline_over_limit(mut outcome: Outcome) -> Outcome {
    let recipients = outcome.verdicts.iter().filter(|(_, verdict)| verdict.class == OutcomeClass::Throttled).count();
    for (_, verdict) in &mut outcome.verdicts {
        if verdict.class == OutcomeClass::Throttled && has_too_many_recipients(&verdict.detail, recipients) {
            (verdict.class, verdict.scope, outcome.signal) = DECLINED;
            outcome.cause = None;
        }
    }
    outcome
}

/// The same class and scope, without an effect on the provider's health.
fn neutral((class, scope, _): SmtpClassification) -> SmtpClassification {
    (class, scope, ProviderSignal::Neutral)
}

/// A throttle whose cooldown ends at the date in the reply, if it has one.
fn throttled_until_date(reply: &Reply) -> SmtpClassification {
    let (class, scope, _) = THROTTLED;
    (class, scope, ProviderSignal::Cooldown { retry_after: throttle_delay(&reply.text(), SystemTime::now()) })
}

fn classify_by_reason(stage: Stage, reply: &Reply, reason: Option<RefusalReason>) -> SmtpClassification {
    match (reason, stage) {
        // The envelope is full, so the recipient is sent in a further SMTP transaction.
        _ if stage == Stage::Rcpt && is_envelope_full(reply) => DEFERRED,
        (Some(RefusalReason::Connections), _) => CONNECTION_LIMIT,
        (Some(RefusalReason::Rate), _) => throttled_until_date(reply),
        (Some(RefusalReason::Quota), _) => QUOTA_USED_UP,
        (_, Stage::Connect | Stage::Banner | Stage::Hello | Stage::Tls | Stage::Auth) => {
            if reply.is_temporary() {
                UNAVAILABLE
            } else {
                ACCOUNT_MISCONFIGURED
            }
        }
        (Some(RefusalReason::Sender), _) => SENDER_DOMAIN_MISCONFIGURED,
        (Some(RefusalReason::Account(_)), _) => ACCOUNT_MISCONFIGURED,
        (Some(RefusalReason::Access(_)), _) => AMBIGUOUS_REFUSAL,
        (Some(RefusalReason::UnspecifiedAccount), Stage::Mail | Stage::Data | Stage::Body | Stage::FinalDot) => {
            ACCOUNT_MISCONFIGURED
        }
        (Some(RefusalReason::Size), _) => DECLINED,
        _ if reply.is_temporary() => classify_temporary(stage, reply, reason),
        _ => classify_permanent(stage, reply, reason),
    }
}

/// Classifies a temporary (4xx) refusal of MAIL or a later command that is not about our account or sender.
fn classify_temporary(stage: Stage, reply: &Reply, reason: Option<RefusalReason>) -> SmtpClassification {
    match reason {
        Some(RefusalReason::Greylisting | RefusalReason::Recipient | RefusalReason::UnspecifiedAccount) => DEFERRED,
        Some(RefusalReason::OurIpAddress | RefusalReason::BlockList) => THROTTLED,
        // The server has an internal error. The message should go to the next provider instead of waiting for this one.
        Some(RefusalReason::Outage) => UNAVAILABLE,
        _ if reply.code == 421 && matches!(stage, Stage::Mail | Stage::Rcpt | Stage::Data) => THROTTLED,
        _ if stage == Stage::Mail && reply.enhanced.is_none() => UNAVAILABLE,
        _ => DEFERRED_UNEXPLAINED,
    }
}

/// Classifies a permanent (5xx) refusal of MAIL or a later command that is not about our account or sender.
fn classify_permanent(stage: Stage, reply: &Reply, reason: Option<RefusalReason>) -> SmtpClassification {
    match (reason, stage) {
        // The server has seen the content, so the block list may have matched a link in the email rather than our IP
        // address.
        (Some(RefusalReason::BlockList), Stage::Body | Stage::FinalDot) => DECLINED,
        (Some(RefusalReason::OurIpAddress | RefusalReason::BlockList), _) => AMBIGUOUS_REFUSAL,
        // The server has not seen the content yet, so it must regard us, this sender or this recipient as a source of
        // spam.
        (Some(RefusalReason::Content), Stage::Mail | Stage::Rcpt) => AMBIGUOUS_REFUSAL,
        // These codes mean that authentication is required or has failed (RFC 4954, section 6).
        _ if matches!(reply.code, 530 | 534 | 535 | 538) => ACCOUNT_MISCONFIGURED,
        // 503 means "bad sequence of commands". Another connection would get the same reply, so the server is at fault.
        _ if reply.code == 503 => UNAVAILABLE,
        // Despite its 5xx code, a refusal that says "try again" is transient, so it is not about the recipient or the
        // content.
        (None, _) if normalized_text(reply).contains("try again") => AMBIGUOUS_REFUSAL,
        (_, Stage::Mail) => classify_refused_mail(reply),
        _ if may_deny_relaying(stage, reply) => RECIPIENT_DECLINED,
        (Some(RefusalReason::Recipient | RefusalReason::UnspecifiedAccount), Stage::Rcpt | Stage::FinalDot) => {
            RECIPIENT_REJECTED
        }
        (_, Stage::Rcpt) => RECIPIENT_DECLINED,
        (Some(RefusalReason::Malformed), Stage::Body | Stage::FinalDot) => MESSAGE_REJECTED,
        _ => DECLINED,
    }
}

/// Classifies a permanent refusal of MAIL. A reply that blames an address can only mean the sender's.
fn classify_refused_mail(reply: &Reply) -> SmtpClassification {
    const SENDER_WORDS: [&str; 3] = ["sender", "mail from", "originator"];
    let text = normalized_text(reply);
    let is_policy = matches!(reply.code, 550 | 553) && reply.enhanced == Some((7, 1));
    let is_about_address = reply.has_subject(ADDRESS_SUBJECT) || reply.code == 553;
    if is_policy || is_about_address || SENDER_WORDS.iter().any(|word| text.contains(word)) {
        SENDER_DOMAIN_MISCONFIGURED
    } else {
        DECLINED
    }
}

/// Whether this is OpenSMTPD's reply both to an unknown user and to a client for which it does not relay. It is handled
/// like an email that is called invalid: several in a row blame the relay, but cannot stop the only one.
fn may_deny_relaying(stage: Stage, reply: &Reply) -> bool {
    stage == Stage::Rcpt && reply.code_text() == "550" && normalized_text(reply) == "invalid recipient:"
}

#[cfg(test)]
mod tests;
