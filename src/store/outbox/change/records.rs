//! Converts rows and entries to and from the JSON of `read.sql` and `write.sql`. The fields have the names of columns.

use postrider_email::{
    delivery::{HistoryEntry, HistoryKind, LastAttempt, OutcomeClass, ProviderName, Row, Status, WaitReason},
    message::UnknownOutcome,
};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use time::OffsetDateTime;
use uuid::Uuid;

use super::Change;
use crate::{
    StoreError,
    error::unreadable,
    outbox::{
        dispatch::{
            block_reasons,
            history::{
                copies_from_json, parse_class, read_provider, recipient_indexes, replace_nul, skips_from_json,
                stored_copies, stored_provider, stored_skips,
            },
            records::{EntryRecord, Timestamp},
            waits::stored_wait,
        },
        partly_sent::{self, RefusedRecipients},
        restored::RESTORED,
    },
};

/// A row of `pending`.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct RowRecord {
    status: String,
    due_at: Option<Timestamp>,
    failed_at: Option<Timestamp>,
    token: Option<i64>,
    begun_at: Option<Timestamp>,
    open_recipients: Option<Vec<i16>>,
    accepted_before: bool,
    unknown_since: Option<Timestamp>,
    possible_copies: Option<Value>,
    provider: Option<String>,
    ask_first: bool,
    hold: bool,
    cancel_requested: bool,
    rounds: u32,
    attempts: u32,
    crashes: u32,
    last_attempt_at: Option<Timestamp>,
    last_provider: Option<String>,
    last_class: Option<String>,
    last_code: Option<String>,
    provider_message_id: Option<String>,
    skipped: Option<Value>,
    deferred_by: Option<String>,
    obstacle: Option<String>,
    not_before: Option<Timestamp>,
    postponed_until: Option<Timestamp>,
    due_before_restore: Option<Timestamp>,
    #[serde(skip_serializing)]
    expire_at: Option<Timestamp>,
    give_up_at: Option<Timestamp>,
    longest_wait_ms: Option<i64>,
    waits_again: bool,
}

/// What `write.sql` takes for one message.
#[derive(Serialize)]
pub(super) struct ChangeRecord<'a> {
    id: Uuid,
    client: &'a str,
    version: Option<&'a str>,
    old_status: &'static str,
    status: &'static str,
    next: Option<RowRecord>,
    entries: Vec<EventRecord<'a>>,
    refused: Vec<RefusedRecipients<'a>>,
}

/// A row of `event`.
#[derive(Serialize)]
struct EventRecord<'a> {
    at: Timestamp,
    kind: &'static str,
    cancel_cause: Option<&'static str>,
    #[serde(flatten)]
    entry: EntryRecord<'a>,
    #[serde(flatten)]
    end: Option<EndRecord<'a>>,
}

/// The further columns of the event that finishes a message.
#[derive(Serialize)]
struct EndRecord<'a> {
    status: &'static str,
    finished_at: Timestamp,
    rounds: u32,
    attempts: u32,
    last_attempt_at: Option<Timestamp>,
    last_class: Option<&'static str>,
    last_provider: Option<&'a str>,
    last_code: Option<String>,
    last_provider_message_id: Option<String>,
}

impl RowRecord {
    fn new(row: &Row) -> Self {
        let last = row.last_attempt.as_ref();
        let name = |provider: &Option<ProviderName>| provider.as_ref().map(ProviderName::to_string);
        Self {
            status: row.status.as_str().to_owned(),
            due_at: row.due_at.map(Timestamp),
            failed_at: row.failed_at.map(Timestamp),
            token: row.token,
            begun_at: row.begun_at.map(Timestamp),
            open_recipients: row
                .open_recipients
                .as_ref()
                .map(|open| open.iter().map(|one| one.0.cast_signed()).collect()),
            accepted_before: row.accepted_before,
            unknown_since: row.unknown_since.map(Timestamp),
            possible_copies: stored_copies(&row.possible_copies).and_then(|copies| serde_json::to_value(copies).ok()),
            provider: name(&row.provider),
            ask_first: row.ask_first,
            hold: row.unknown_outcome == UnknownOutcome::Hold,
            cancel_requested: row.cancel_requested,
            rounds: row.rounds,
            attempts: row.attempts,
            crashes: row.crashes,
            last_attempt_at: last.map(|last| Timestamp(last.at)),
            last_provider: last.map(|last| stored_provider(last.provider.as_ref()).to_owned()),
            last_class: last.map(|last| last.class.as_str().to_owned()),
            last_code: last.and_then(|last| last.code.as_deref()).map(replace_nul),
            provider_message_id: last.and_then(|last| last.provider_message_id.as_deref()).map(replace_nul),
            skipped: stored_skips(&row.skipped).and_then(|skipped| serde_json::to_value(skipped).ok()),
            deferred_by: name(&row.deferred_by),
            obstacle: row.wait_reason.as_ref().and_then(stored_wait_reason),
            not_before: row.not_before.map(Timestamp),
            postponed_until: row.postponed_until.map(Timestamp),
            due_before_restore: row.due_before_restore.map(Timestamp),
            expire_at: row.expire_at.map(Timestamp),
            give_up_at: Some(Timestamp(row.give_up_at)),
            longest_wait_ms: row.longest_wait.and_then(|wait| wait.as_millis().try_into().ok()),
            waits_again: row.waits_again,
        }
    }

    pub(super) fn into_row(self, now: OffsetDateTime) -> Result<Row, StoreError> {
        let time = |time: Option<Timestamp>| time.map(|time| time.0);
        // An outcome that only a later version knows may have sent the email.
        let last_class =
            self.last_class.as_deref().map(|name| parse_class(name).unwrap_or(OutcomeClass::OutcomeUnknown));
        Ok(Row {
            status: Status::parse(&self.status)
                .ok_or_else(|| unreadable(format_args!("unknown status {}", self.status)))?,
            due_at: time(self.due_at),
            failed_at: time(self.failed_at),
            token: self.token,
            begun_at: time(self.begun_at),
            open_recipients: self.open_recipients.as_deref().map(recipient_indexes),
            accepted_before: self.accepted_before,
            unknown_since: time(self.unknown_since),
            possible_copies: copies_from_json(self.possible_copies.as_ref()),
            provider: self.provider.as_deref().map(ProviderName::new),
            ask_first: self.ask_first,
            unknown_outcome: if self.hold { UnknownOutcome::Hold } else { UnknownOutcome::Resend },
            cancel_requested: self.cancel_requested,
            rounds: self.rounds,
            attempts: self.attempts,
            crashes: self.crashes,
            last_attempt: time(self.last_attempt_at).zip(last_class).map(|(at, class)| LastAttempt {
                at,
                provider: read_provider(self.last_provider.as_deref()),
                class,
                code: self.last_code,
                provider_message_id: self.provider_message_id,
            }),
            // Skips that cannot be read are no reason not to send the message.
            skipped: skips_from_json(self.skipped).unwrap_or_default(),
            deferred_by: self.deferred_by.as_deref().map(ProviderName::new),
            wait_reason: self
                .obstacle
                .map(|text| if text == RESTORED { WaitReason::Restored } else { WaitReason::Stored(text) }),
            not_before: time(self.not_before),
            postponed_until: time(self.postponed_until),
            due_before_restore: time(self.due_before_restore),
            expire_at: time(self.expire_at),
            give_up_at: time(self.give_up_at).unwrap_or(now),
            longest_wait: stored_wait(self.longest_wait_ms),
            waits_again: self.waits_again,
        })
    }
}

impl<'a> ChangeRecord<'a> {
    pub(super) fn new(change: &'a Change) -> Self {
        let row = &change.message.row;
        let added = change.message.entries.iter().enumerate().skip(change.stored_entries);
        let entries = added.map(|(index, entry)| EventRecord {
            at: Timestamp(entry.at),
            kind: entry.kind.as_str(),
            cancel_cause: entry.cancel_cause.map(|cause| cause.as_str()),
            entry: EntryRecord::new(entry),
            end: (change.final_entry == Some(index)).then(|| EndRecord::new(row, entry, change.now)),
        });
        Self {
            id: change.id,
            client: &change.client,
            version: change.version.as_deref(),
            old_status: change.before.status.as_str(),
            status: row.status.as_str(),
            next: (!row.status.is_finished()).then(|| RowRecord::new(row)),
            entries: entries.collect(),
            refused: partly_sent::refused_recipients(change),
        }
    }
}

impl<'a> EndRecord<'a> {
    fn new(row: &'a Row, entry: &HistoryEntry, now: OffsetDateTime) -> Self {
        // The event of an attempt has these values in its own columns.
        let last = row.last_attempt.as_ref().filter(|_| entry.kind != HistoryKind::Attempt);
        Self {
            status: row.status.as_str(),
            finished_at: Timestamp(now),
            rounds: row.rounds,
            attempts: row.attempts,
            last_attempt_at: last.map(|last| Timestamp(last.at)),
            last_class: last.map(|last| last.class.as_str()),
            last_provider: last.map(|last| stored_provider(last.provider.as_ref())),
            last_code: last.and_then(|last| last.code.as_deref()).map(replace_nul),
            last_provider_message_id: last.and_then(|last| last.provider_message_id.as_deref()).map(replace_nul),
        }
    }
}

/// The value of `pending.obstacle`.
pub(super) fn stored_wait_reason(reason: &WaitReason) -> Option<String> {
    match reason {
        WaitReason::Blocked(block_reason) => block_reasons::write(block_reason),
        WaitReason::Restored => Some(RESTORED.to_owned()),
        WaitReason::Stored(text) => Some(text.clone()),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// Postgres takes a missing field for null, and ignores an unknown one.
    #[test]
    fn the_statement_sets_exactly_the_columns_of_a_row() {
        let record = serde_json::to_value(RowRecord::default()).unwrap();
        let written = BTreeSet::from_iter(record.as_object().unwrap().keys().map(String::as_str));
        let (_, set) = include_str!("write.sql").split_once("set (").unwrap();
        let (set, _) = set.split_once(')').unwrap();
        assert_eq!(BTreeSet::from_iter(set.split(',').map(str::trim)), written);
    }
}
