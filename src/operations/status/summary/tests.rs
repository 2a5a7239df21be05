//! Tests of the summary sentence for each path that a message can take.

use postrider_email::{
    delivery::{Bounce, BounceReason, OutcomeClass, OutcomeScope, ProviderName, RecordedEvent, SUPPRESSED, Verdict},
    message::{EmailAddress, RecipientIndex},
};
use postrider_shared_health::registry::ProviderRegistry;
use postrider_store::{HistoryEntry, HistoryKind};
use time::macros::datetime;

use super::*;
use crate::status::{
    Copies,
    pending_reason::{pending_reason, tests::message as untried},
};

const NOW: time::OffsetDateTime = datetime!(2026-12-01 12:00:00.5 UTC);

/// Builds a message with one recipient for each word. A lowercase word selects the outcome of the attempt (see
/// `attempt`), and an uppercase word is the kind of a delivery event.
pub(in crate::status) fn message(status: Status, words: &str) -> MessageStatus {
    let mut message = untried(status, NOW + time::Duration::MINUTE, None);
    message.recipients.clear();
    for ((word, name), index) in words.split(' ').zip(["ada", "bob", "cy"]).zip(0..) {
        message.recipients.push(EmailAddress::parse(&format!("{name}@example.org")).expect("an address"));
        message.events.extend(attempt(word, RecipientIndex(index)));
        message.delivery_events.extend(DeliveryEventKind::parse(word).map(|kind| report(kind, RecipientIndex(index))));
    }
    message
}

fn attempt(word: &str, recipient: RecipientIndex) -> Option<HistoryEntry> {
    let (class, code, detail) = match word {
        "untried" => return None,
        "suppressed" => (OutcomeClass::RecipientRejected, SUPPRESSED, "it is on the list"),
        "rejected" => (OutcomeClass::RecipientRejected, "550", "no such user"),
        "full" => (OutcomeClass::RecipientRejected, "552", "5.2.2 Mailbox full"),
        "refused" => (OutcomeClass::MessageRejected, "554", "554 looks like spam"),
        "deferred" => (OutcomeClass::Deferred, "451", "try later"),
        "unavailable" => (OutcomeClass::Unavailable, "503", ""),
        "500" => (OutcomeClass::Unavailable, "500", ""),
        "451" => (OutcomeClass::Unavailable, "451", "queue file write error"),
        "misconfigured" => (OutcomeClass::Misconfigured, "403", "sender not verified"),
        "declined" => (OutcomeClass::Declined, "552", "too large"),
        "unknown" => (OutcomeClass::OutcomeUnknown, "timeout", ""),
        _ => (OutcomeClass::Accepted, "250", "queued"),
    };
    Some(HistoryEntry {
        cancel_cause: None,
        kind: HistoryKind::Attempt,
        at: NOW,
        duration: None,
        round: Some(1),
        provider: (word != "suppressed").then(|| ProviderName::new("relay")),
        class: Some(class),
        scope: Some(OutcomeScope::Recipient),
        code: Some(code.into()),
        detail: Some(detail.into()),
        provider_message_id: None,
        verdicts: vec![(recipient, Verdict::new(class, OutcomeScope::Recipient, code, detail))],
        skipped: Vec::new(),
    })
}

fn report(kind: DeliveryEventKind, recipient: RecipientIndex) -> RecordedEvent {
    let bounce = Bounce { permanent: true, reason: BounceReason::NoSuchAddress };
    let event = DeliveryEvent {
        kind,
        bounce: (kind == DeliveryEventKind::Bounced).then_some(bounce),
        cause: None,
        at: NOW,
        recipient: None,
        provider: ProviderName::new("relay"),
        code: "5.1.1".into(),
        detail: "says ada@example.org".into(),
    };
    RecordedEvent { event, recipient_index: Some(recipient), received_at: NOW, is_about_other_address: false }
}

fn sentence(message: &MessageStatus, disclosure: Disclosure) -> String {
    let waiting_for = pending_reason(message, &ProviderRegistry::default(), NOW).unwrap_or_default();
    summary(message, &Copies::default().result(message), &waiting_for, disclosure)
}

#[test]
fn the_sentence_says_what_became_of_a_message_and_has_nothing_personal_for_a_monitor() {
    use Status::*;
    for (status, words, expected) in [
        (
            SuccessSent,
            "sent",
            "Sent to ada@example.org through provider relay; no delivery or bounce has been reported.",
        ),
        (SuccessSent, "DELIVERED", "Delivered to ada@example.org at 2026-12-01T12:00:00Z."),
        (
            SuccessSent,
            "DELAYED",
            "Not delivered to ada@example.org yet: provider relay keeps trying (5.1.1 says ada@example.org).",
        ),
        (
            SuccessSent,
            "BOUNCED",
            "Not delivered to ada@example.org: it bounced because the address does not exist \
             (5.1.1 says ada@example.org).",
        ),
        (SuccessSent, "COMPLAINED", "Delivered to ada@example.org, who marked it as spam."),
        (SuccessSent, "DELIVERED DELIVERED", "Results for 2 recipients: 2 delivered."),
        (
            SuccessSent,
            "suppressed BOUNCED sent",
            "Results for 3 recipients: 1 sent without a report, 1 bounced (bob@example.org), \
             1 suppressed (ada@example.org).",
        ),
        (NotYetSent, "untried untried", "Not sent yet: waiting for its scheduled time, 2026-12-01T12:01:01Z."),
        (InProcess, "untried", "Being sent: waiting for the dispatcher that claimed it."),
        (
            RequiredResend,
            "DELIVERED deferred",
            "The last attempt failed (451 try later); waiting for round 2 at 2026-12-01T12:01:01Z; \
             results for 2 recipients: 1 delivered, 1 not sent (bob@example.org).",
        ),
        (FailedNotRetryable, "suppressed", "Needs manual action: the address was suppressed."),
        (FailedNotRetryable, "suppressed suppressed", "Needs manual action: all addresses were suppressed."),
        (
            FailedNotRetryable,
            "rejected",
            "Needs manual action: provider relay rejected the recipient (550 no such user).",
        ),
        (
            FailedNotRetryable,
            "refused",
            "Needs manual action: provider relay rejected the email (554 looks like spam).",
        ),
        (
            FailedRetriesExhausted,
            "deferred",
            "Needs manual action: the retries or the time to wait are used up (451 try later).",
        ),
        (
            FailedOutcomeUnknown,
            "unknown",
            "Needs manual action: it may have been sent, and must not be sent twice (timeout).",
        ),
        (Canceled, "rejected", "Canceled before it was sent."),
        (Canceled, "unknown", "Canceled, but it may have been sent."),
        (Expired, "unknown", "Expired, but it may have been sent."),
        (
            SuccessSent,
            "sent unknown",
            "Results for 2 recipients: 1 sent without a report, 1 possibly sent (bob@example.org).",
        ),
        (Canceled, "500", "Canceled after a server error, so it may have been sent."),
        (Expired, "500", "Expired after a server error, so it may have been sent."),
        (Expired, "untried", "Expired before it could be sent."),
    ] {
        let message = message(status, words);
        assert_eq!(sentence(&message, Disclosure::Full), expected);
        let anonymous = sentence(&message, Disclosure::Anonymous);
        assert!(!anonymous.contains(['@', '(']) && anonymous[..7] == expected[..7], "{anonymous}");
    }
}

#[test]
fn a_bounce_for_an_unknown_recipient_is_named() {
    let mut message = message(Status::SuccessSent, "BOUNCED sent");
    message.delivery_events[0].recipient_index = None;
    let expected = "Results for 2 recipients: 2 sent without a report; a bounce was reported for an unknown recipient.";
    assert_eq!(sentence(&message, Disclosure::Full), expected);
}

#[test]
fn a_long_reply_is_shortened() {
    assert_eq!(Disclosure::Full.reply("", &"ü".repeat(201)), format!(" ({}…)", "ü".repeat(200)));
}
