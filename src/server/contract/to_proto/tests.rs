//! Tests of the conversion from domain types to protobuf.

use std::{collections::BTreeSet, time::Duration};

use postrider_email::{
    delivery::{HealthCause, SkipEnd, SkipReason, Verdict},
    message::{ClientId, EmailAddress, MessageId, RecipientIndex},
};
use time::macros::datetime;

use super::*;

const ACCEPTED: OffsetDateTime = datetime!(2026-12-01 12:00:00.25 UTC);

fn message(status: Status, events: Vec<HistoryEntry>) -> MessageStatus {
    let recipients = ["ada@example.com", "bob@example.com"];
    MessageStatus {
        delivery_events: Vec::new(),
        id: MessageId::new_at(ACCEPTED),
        client: ClientId::new("orders"),
        status,
        accepted_at: ACCEPTED,
        due_at: Some(ACCEPTED + Duration::from_secs(60)),
        finished_at: None,
        rounds: 2,
        chain: "default".into(),
        priority: None,
        is_paused: false,
        is_scheduled: false,
        lacks_dispatcher: false,
        is_restored: false,
        content_fault: None,
        skipped: vec![skip("backup", SkipEnd::Never)],
        bound_to: None,
        has_hold: false,
        forbids_retry: false,
        provider: None,
        correlation_id: "c-1".into(),
        document_type: Some("INVOICE".into()),
        recipients: recipients.map(|address| EmailAddress::parse(address).expect("an address")).to_vec(),
        tags: Vec::new(),
        metadata: postrider_store::Metadata::default(),
        copy_of: None,
        copies: Vec::new(),
        has_removed_copy: false,
        to_count: 1,
        events,
    }
}

fn status_without_copies(message: MessageStatus, waiting_for: Option<String>) -> pb::GetStatusResponse {
    let result = postrider_operations::status::Copies::default().result(&message);
    message_status(message, result, waiting_for)
}

fn stored_event(kind: HistoryKind, provider: &str, verdicts: &[(u16, OutcomeClass)]) -> HistoryEntry {
    let verdict = |class| Verdict::new(class, OutcomeScope::Recipient, format!("{class:?}"), "said so");
    HistoryEntry {
        cancel_cause: None,
        kind,
        at: ACCEPTED,
        duration: Some(Duration::from_millis(1_500)),
        round: Some(1),
        provider: Some(ProviderName::new(provider)),
        class: verdicts.first().map(|(_, class)| *class),
        scope: Some(OutcomeScope::Recipient),
        code: Some("250".into()),
        detail: Some("said so".into()),
        provider_message_id: Some("p-1".into()),
        verdicts: verdicts.iter().map(|&(index, class)| (RecipientIndex(index), verdict(class))).collect(),
        skipped: vec![skip("first", SkipEnd::At(ACCEPTED))],
    }
}

fn skip(provider: &str, until: SkipEnd) -> Skip {
    Skip {
        provider: ProviderName::new(provider),
        reason: SkipReason::parse("why"),
        until,
        cause: Some(HealthCause::SLOW),
    }
}

#[test]
fn a_status_response_has_every_field() {
    let events = vec![stored_event(
        HistoryKind::Attempt,
        "primary",
        &[(0, OutcomeClass::Accepted), (1, OutcomeClass::Deferred)],
    )];
    let response = status_without_copies(message(Status::RequiredResend, events), Some("round 3 at …".into()));
    let at = |seconds, nanos| Some(Timestamp { seconds, nanos });
    let accepted = ACCEPTED.unix_timestamp();
    assert_eq!(response.status(), pb::Status::RequiredResend);
    assert_eq!(response.accepted_at, at(accepted, 250_000_000));
    assert_eq!(response.next_attempt_at, at(accepted + 60, 250_000_000));
    assert_eq!((response.finished_at, response.rounds), (None, 2));
    assert_eq!((response.waiting_for.as_str(), response.correlation_id.as_str()), ("round 3 at …", "c-1"));
    assert_eq!((response.document_type.as_str(), response.chain.as_str()), ("INVOICE", "default"));
    let skipped = |provider: &str, until| pb::SkippedProvider {
        provider: provider.into(),
        reason: "why".into(),
        until,
        cause: "slow answers".into(),
    };
    assert_eq!(response.skipped, [skipped("backup", None)]);
    let expected = pb::Event {
        delivery: None,
        kind: pb::EventKind::Attempt.into(),
        started_at: at(accepted, 250_000_000),
        duration: Some(prost_types::Duration { seconds: 1, nanos: 500_000_000 }),
        round: 1,
        provider: "primary".into(),
        outcome: pb::OutcomeClass::Accepted.into(),
        scope: pb::OutcomeScope::Recipient.into(),
        code: "250".into(),
        detail: "said so".into(),
        provider_message_id: "p-1".into(),
        skipped: vec![skipped("first", at(accepted, 250_000_000))],
    };
    assert_eq!(response.events, [expected]);
    let bob = pb::RecipientStatus {
        delivery: None,
        address: "bob@example.com".into(),
        state: pb::RecipientState::Open.into(),
        outcome: pb::OutcomeClass::Deferred.into(),
        provider: "primary".into(),
        code: "Deferred".into(),
        detail: "said so".into(),
        result: pb::EmailResult::Pending.into(),
        deciding_copy: None,
        not_arrived_reason: pb::NotArrivedReason::Unspecified.into(),
        reason: "the provider deferred it".into(),
    };
    assert_eq!(response.result(), pb::EmailResult::Sent);
    assert_eq!(response.recipients[1], bob);
    assert_eq!(response.recipients[0].state(), pb::RecipientState::Accepted);
}

#[test]
fn only_pending_messages_have_a_next_attempt() {
    for status in Status::ALL {
        let response = status_without_copies(message(status, Vec::new()), None);
        let waits = matches!(status, Status::NotYetSent | Status::InProcess | Status::RequiredResend);
        assert_eq!(response.next_attempt_at.is_some(), waits, "{status}");
    }
}

#[test]
fn enum_names_are_the_same_in_the_contract_and_the_domain() {
    for value in Status::ALL {
        assert_eq!(status(value).as_str_name(), format!("STATUS_{}", value.as_str()));
    }
    for value in OutcomeClass::ALL {
        assert_eq!(class(value).as_str_name(), format!("OUTCOME_CLASS_{}", value.as_str()));
    }
    for value in OutcomeScope::ALL {
        assert_eq!(scope(value).as_str_name(), format!("OUTCOME_SCOPE_{}", value.as_str()));
    }
}

#[test]
fn every_kind_of_event_has_its_own_value() {
    use HistoryKind::{Attempt, Canceled, Expired, GaveUp, LateOutcome, Reclaim, Reported, Retried};
    let all = [Attempt, Reclaim, Canceled, Expired, Retried, LateOutcome, GaveUp, Reported];
    let values: BTreeSet<i32> = all.into_iter().map(|value| kind(value).into()).collect();
    assert_eq!(values, (1..=8).collect());
}

/// The state and outcome of the first recipient after these verdicts.
fn first_recipient(history: &[(HistoryKind, OutcomeClass)]) -> (pb::RecipientState, pb::OutcomeClass) {
    let events =
        history.iter().map(|&(kind, class)| stored_event(kind, "primary", &[(0, class), (7, class)])).collect();
    let response = status_without_copies(message(Status::RequiredResend, events), None);
    assert_eq!(response.recipients.len(), 2, "a verdict for nobody adds no recipient");
    (response.recipients[0].state(), response.recipients[0].outcome())
}

#[test]
fn a_recipients_state_follows_from_the_history() {
    use HistoryKind::{Attempt, LateOutcome, Reclaim};
    use OutcomeClass::{Accepted, Deferred, MessageRejected, OutcomeUnknown, RecipientRejected, Unavailable};
    use pb::{OutcomeClass as Class, RecipientState as State};
    type Case<'a> = (&'a [(HistoryKind, OutcomeClass)], State, Class);
    let cases: [Case<'_>; 9] = [
        (&[], State::Open, Class::Unspecified),
        (&[(Attempt, Accepted)], State::Accepted, Class::Accepted),
        (&[(Attempt, RecipientRejected)], State::Rejected, Class::RecipientRejected),
        (&[(Attempt, MessageRejected)], State::Rejected, Class::MessageRejected),
        (&[(Attempt, Unavailable), (Attempt, Deferred)], State::Open, Class::Deferred),
        (&[(Attempt, RecipientRejected), (Attempt, Accepted)], State::Accepted, Class::Accepted),
        (&[(Reclaim, OutcomeUnknown), (LateOutcome, Accepted)], State::Accepted, Class::Accepted),
        (&[(Attempt, Deferred), (LateOutcome, RecipientRejected)], State::Open, Class::Deferred),
        (&[(Attempt, Accepted), (LateOutcome, Unavailable)], State::Accepted, Class::Accepted),
    ];
    for (history, state, class) in cases {
        assert_eq!(first_recipient(history), (state, class), "{history:?}");
    }
}
