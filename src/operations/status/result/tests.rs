//! The rules of the result, as tables. `summary::tests::message` explains the words for recipients.

use postrider_email::delivery::{Bounce, BounceReason, ProviderName, Status, Status::*};
use postrider_intake::RefusalCode;
use postrider_store::{HistoryEntry, HistoryKind};

use super::{EmailResult::*, *};
use crate::status::{Headline, recipient_fates, summary::tests::message};

fn decide(message: &MessageStatus, copies_for: impl Fn(RecipientIndex) -> Vec<LaterCopy>) -> MessageResult {
    super::decide(message, &OwnFates::of(message), copies_for)
}

fn result_of(message: &MessageStatus) -> EmailResult {
    decide(message, |_| Vec::new()).result
}

#[test]
fn the_recipients_in_to_decide() {
    let rows: [(Status, &str, usize, EmailResult); 21] = [
        (NotYetSent, "untried", 1, Pending),
        (InProcess, "untried", 1, Pending),
        (RequiredResend, "deferred", 1, Pending),
        (RequiredResend, "unknown", 1, Pending),
        (SuccessSent, "sent", 1, Sent),
        (SuccessSent, "DELAYED", 1, Sent),
        (SuccessSent, "COMPLAINED", 1, Delivered),
        (SuccessSent, "UNSUBSCRIBED", 1, Delivered),
        (FailedNotRetryable, "refused", 1, NotArrived),
        (FailedRetriesExhausted, "deferred", 1, NotArrived),
        (Expired, "untried", 1, NotArrived),
        (Canceled, "untried", 1, NotArrived),
        (FailedOutcomeUnknown, "unknown", 1, Unknown),
        (SuccessSent, "BOUNCED DELIVERED", 1, NotArrived),
        (SuccessSent, "suppressed DELIVERED", 1, NotArrived),
        (SuccessSent, "DELIVERED BOUNCED", 1, Delivered),
        (SuccessSent, "sent DELIVERED", 1, Sent),
        (RequiredResend, "DELIVERED deferred", 1, Delivered),
        (SuccessSent, "DELIVERED sent BOUNCED", 2, Sent),
        (RequiredResend, "BOUNCED deferred", 2, Pending),
        (SuccessSent, "DELIVERED BOUNCED", 0, NotArrived),
    ];
    for (status, words, to_count, expected) in rows {
        let message = MessageStatus { to_count, ..message(status, words) };
        assert_eq!(result_of(&message), expected, "{status:?}, {words}, {to_count} in To");
    }
}

#[test]
fn a_cancellation_is_named_although_the_outcome_stays_unknown() {
    let mut message = message(FailedOutcomeUnknown, "unknown");
    let attempt = message.events[0].clone();
    message.events.push(HistoryEntry { kind: HistoryKind::Canceled, class: None, verdicts: Vec::new(), ..attempt });
    let result = decide(&message, |_| Vec::new());
    assert_eq!(
        (result.result, result.reason),
        (Unknown, "it was canceled after a lost reply, so it may have been sent")
    );
}

#[test]
fn the_one_reason_says_what_has_ended_or_holds_the_email() {
    for (status, word, expected) in [
        (Canceled, "unavailable", "NOT_ARRIVED: it was canceled after a failed attempt"),
        (Canceled, "untried", "NOT_ARRIVED: it was canceled before it was sent"),
        (Canceled, "rejected", "NOT_ARRIVED: it was canceled after the address was rejected"),
        (Canceled, "unknown", "UNKNOWN: it was canceled after a lost reply, so it may have been sent"),
        (FailedRetriesExhausted, "unavailable", "NOT_ARRIVED: the provider was unavailable"),
        (RequiredResend, "misconfigured", "PENDING: the provider refused the account or the sender"),
        (RequiredResend, "declined", "PENDING: one provider declined it"),
        (FailedNotRetryable, "declined", "NOT_ARRIVED: no provider would take it"),
        (RequiredResend, "deferred BOUNCED", "PENDING: the provider deferred it"),
        (SuccessSent, "rejected BOUNCED", "NOT_ARRIVED: the address was rejected"),
        (SuccessSent, "full BOUNCED", "NOT_ARRIVED: the mailbox is full"),
        (SuccessSent, "DELAYED", "SENT: the provider keeps trying"),
        (SuccessSent, "COMPLAINED", "DELIVERED: it was marked as spam"),
    ] {
        let message = message(status, word);
        let result = decide(&message, |_| Vec::new());
        assert_eq!(Headline::of(&message, &result).to_string(), format!("{expected} (recipient ada@example.org)"));
    }
}

#[test]
fn an_email_that_ends_after_a_server_error_is_unknown_unless_its_address_is_rejected() {
    let mut rows = vec![(FailedNotRetryable, "500 refused", Unknown), (FailedNotRetryable, "500 rejected", NotArrived)];
    for status in [Canceled, Expired, FailedRetriesExhausted] {
        rows.extend([(status, "500", Unknown), (status, "500 unavailable", Unknown)]);
        rows.extend(["unavailable", "451", "deferred"].map(|attempts| (status, attempts, NotArrived)));
    }
    for (status, attempts, expected) in rows {
        let events = attempts.split(' ').flat_map(|word| message(status, word).events).collect();
        let mut ended = MessageStatus { events, ..message(status, "untried") };
        let decided = decide(&ended, |_| Vec::new());
        let names_doubt = decided.reason.contains("server error, so it may have been sent");
        assert_eq!((decided.result, names_doubt), (expected, expected == Unknown), "{status:?} after {attempts}");
        let of_fate = recipient_fates(&ended)[0].reason;
        let denies_doubt = of_fate.contains("before it was sent") || of_fate.contains("before it could be sent");
        assert!(!(names_doubt && denies_doubt), "{status:?} after {attempts}: {of_fate}");

        ended.delivery_events = message(SuccessSent, "DELIVERED").delivery_events;
        assert_eq!(result_of(&ended), Delivered, "{status:?} after {attempts}");
    }
}

/// Reads copies such as `ada:SENT bob!:NOT_ARRIVED`. The mark `!` says that the copy corrects the address.
fn copies(words: &str) -> Vec<LaterCopy> {
    let copies = words.split(' ').map(|word| {
        let (name, result) = word.split_once(':').expect("a colon");
        let address = EmailAddress::parse(&format!("{}@example.org", name.trim_end_matches('!'))).expect("an address");
        let copy = Some(DecidingCopy {
            id: MessageId::new_at(time::OffsetDateTime::now_utc()),
            status: Status::SuccessSent,
            recipient: RecipientIndex(0),
            address,
            fate: Fate::Sent,
            is_closed: false,
            departure: None,
        });
        let result = RecipientEmailResult {
            result: EmailResult::parse(result).expect("a result"),
            reason: "",
            not_arrived_reason: None,
            copy,
        };
        LaterCopy { result, corrects_address: name.ends_with('!') }
    });
    copies.collect()
}

#[test]
fn the_best_copy_decides_unless_its_address_was_corrected() {
    for (own, later, expected, deciding) in [
        ("BOUNCED", "ada:DELIVERED ada:NOT_ARRIVED", Delivered, Some("ada")),
        ("DELIVERED", "ada:PENDING", Delivered, None),
        ("sent", "ada:PENDING", Pending, Some("ada")),
        ("sent", "ada:UNKNOWN", Sent, None),
        ("BOUNCED", "ada:UNKNOWN ada:NOT_ARRIVED", Unknown, Some("ada")),
        ("BOUNCED", "bob!:DELIVERED ada:NOT_ARRIVED", Delivered, Some("bob")),
        ("DELIVERED", "bob!:NOT_ARRIVED", NotArrived, Some("bob")),
        ("BOUNCED", "bob!:DELIVERED cy!:SENT", Sent, Some("cy")),
        ("BOUNCED", "bob!:DELIVERED bob!:NOT_ARRIVED", Delivered, Some("bob")),
        ("BOUNCED", "bob!:NOT_ARRIVED ada:DELIVERED", Delivered, Some("ada")),
    ] {
        let decided = decide(&message(SuccessSent, own), |_| copies(later));
        let name = decided.recipients[0].copy_address().and_then(|address| address.as_str().split('@').next());
        assert_eq!((decided.result, name), (expected, deciding), "{own}, then {later}");
    }
}

#[test]
fn the_copy_for_an_archive_is_not_said_to_decide_against_the_customer() {
    let message = MessageStatus { to_count: 1, ..message(SuccessSent, "BOUNCED BOUNCED") };
    let decided = decide(&message, |index| if index.0 == 1 { copies("bob:DELIVERED") } else { Vec::new() });
    assert_eq!((decided.result, decided.deciding_copies().count()), (NotArrived, 0));
}

#[test]
fn a_refusal_after_a_lost_reply_is_unknown_until_that_provider_tells() {
    let after_lost_reply = |status, word, kind, provider| {
        let mut lost = message(RequiredResend, "unknown").events.remove(0);
        lost.kind = kind;
        lost.provider = Some(ProviderName::new(provider));
        let mut message = message(status, word);
        message.events.insert(0, lost);
        for recorded in &mut message.delivery_events {
            recorded.event.bounce = Some(Bounce { permanent: true, reason: BounceReason::Blocked });
        }
        message
    };
    for (status, word, provider, expected) in [
        (FailedNotRetryable, "rejected", "relay", Unknown),
        (FailedRetriesExhausted, "deferred", "relay", Unknown),
        (SuccessSent, "BOUNCED", "other", Unknown),
        (SuccessSent, "BOUNCED", "relay", Unknown),
        (SuccessSent, "sent", "other", Sent),
    ] {
        let message = after_lost_reply(status, word, HistoryKind::Attempt, provider);
        assert_eq!(result_of(&message), expected, "{word} after a lost reply of {provider}");
    }

    let mut reclaimed = after_lost_reply(FailedNotRetryable, "rejected", HistoryKind::Reclaim, "relay");
    assert_eq!(result_of(&reclaimed), Unknown);
    reclaimed.events.push(HistoryEntry { kind: HistoryKind::LateOutcome, ..reclaimed.events[1].clone() });
    assert_eq!(result_of(&reclaimed), NotArrived);

    // Both providers may have taken it, so both must report a bounce.
    let mut doubled = after_lost_reply(SuccessSent, "BOUNCED", HistoryKind::Attempt, "other");
    let at_relay = doubled.delivery_events[0].clone();
    doubled.delivery_events[0].event.provider = ProviderName::new("other");
    assert_eq!(result_of(&doubled), Sent);
    doubled.delivery_events.push(at_relay);
    assert_eq!(result_of(&doubled), NotArrived);

    let mut accepted_late = after_lost_reply(SuccessSent, "BOUNCED", HistoryKind::Reclaim, "other");
    let provider = accepted_late.events[0].provider.clone();
    let late = HistoryEntry { kind: HistoryKind::LateOutcome, provider, ..accepted_late.events[1].clone() };
    accepted_late.events.push(late);
    assert_eq!(result_of(&accepted_late), Sent);
}

#[test]
fn a_bounce_resolves_the_only_attempt_unless_another_is_to_come() {
    let mut retried = message(RequiredResend, "unknown");
    retried.delivery_events = message(SuccessSent, "BOUNCED").delivery_events;
    assert_eq!(result_of(&retried), Pending);
    assert_eq!(result_of(&MessageStatus { status: FailedOutcomeUnknown, ..retried }), NotArrived);
}

#[test]
fn a_bounce_that_names_nobody_makes_only_sent_unknown() {
    let mut message = message(SuccessSent, "BOUNCED sent DELIVERED");
    message.delivery_events[0].recipient_index = None;
    let results: Vec<_> =
        decide(&message, |_| Vec::new()).recipients.iter().map(|recipient| recipient.result).collect();
    assert_eq!(results, [Unknown, Unknown, Delivered]);
}

#[test]
fn a_refused_request_by_sql_has_not_arrived_unless_its_key_was_reused() {
    for (code, expected) in [(RefusalCode::Invalid, NotArrived), (RefusalCode::KeyReused, Unknown)] {
        let mut message = message(FailedNotRetryable, "refused");
        message.events[0].provider = None;
        message.events[0].code = Some(code.as_str().to_owned());
        assert_eq!(result_of(&message), expected);
        message.recipients.clear();
        assert_eq!(result_of(&message), expected);
    }
}
