//! The statements of an ordinary email, in memory: accepting, claiming and recording an attempt. All other changes are
//! [`StoredMessage::apply`] itself.
//!
//! The generated histories use these, and `tests/store/model` checks the SQL against them.

use postrider_email::{
    delivery::{
        self, DeliveryState, Event, HistoryEntry, HistoryKind, OutcomeClass, Reclaim, Row, Status, StoredMessage,
    },
    message::UnknownOutcome,
};
use postrider_store::AttemptStart;
use time::OffsetDateTime;

/// `accept.sql`.
pub fn accept(state: &DeliveryState, recipient_count: usize, now: OffsetDateTime) -> StoredMessage {
    let row = Row {
        due_at: Some(now.min(state.give_up_at).min(state.expire_at.unwrap_or(now))),
        expire_at: state.expire_at,
        unknown_outcome: state.unknown_outcome,
        ..Row::new(Status::NotYetSent, state.give_up_at)
    };
    StoredMessage::new(row, recipient_count)
}

/// `claim.sql`, or the reclaim that it asks for. Returns whether the message has got the lease.
pub fn claim(message: &mut StoredMessage, claim: Reclaim<'_>, now: OffsetDateTime) -> bool {
    let row = &mut message.row;
    if row.status == Status::InProcess || row.cancel_requested || row.give_up_at <= now || row.has_expired(now) {
        return message.apply(Event::Reclaimed(claim), now).is_ok() && message.row.status == Status::InProcess;
    }
    row.status = Status::InProcess;
    row.due_at = Some(now + claim.lease);
    row.token = Some(claim.token);
    row.begun_at = (row.unknown_outcome != UnknownOutcome::Hold).then_some(now);
    row.provider = row.provider.take().filter(|_| row.ask_first).or(Some(claim.first_provider.clone()));
    row.not_before = Some(now);
    true
}

/// `record_attempt.sql`. Returns false, and stores nothing, if a late outcome has closed one of the recipients.
pub fn start_attempt(message: &mut StoredMessage, start: &AttemptStart<'_>, now: OffsetDateTime) -> bool {
    let open = message.open();
    if !start.open.iter().all(|recipient| open.contains(recipient)) {
        return false;
    }
    let row = &mut message.row;
    for attempt in start.finished {
        let entry = HistoryEntry::of_attempt(HistoryKind::Attempt, start.round, attempt);
        row.count_attempt(&entry);
        message.entries.push(entry);
    }
    row.open_recipients = Some(start.open.to_vec());
    row.accepted_before |= start.finished.iter().any(|attempt| attempt.has_class(OutcomeClass::Accepted));
    row.unknown_since = row.unknown_since.or(delivery::unknown_since(start.finished));
    row.ask_first &= row.provider.as_ref() == Some(start.provider);
    if let Some(copies) = start.possible_copies.filter(|copies| !copies.0.is_empty()) {
        row.possible_copies = copies.clone();
    }
    row.begun_at = (!row.cancel_requested).then_some(now);
    if !row.cancel_requested {
        row.provider = Some(start.provider.clone());
    }
    true
}
