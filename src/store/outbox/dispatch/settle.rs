//! Stores the results of rounds under their leases. An outcome that arrives after its lease was lost never overwrites
//! newer state.

use std::{collections::HashSet, time::SystemTime};

use postrider_email::delivery::{Event, HistoryEntry, HistoryKind, Next, OutcomeClass, Status};
use postrider_monitoring::telemetry::{self, MessageTrace};
use postrider_primitives::boxed;
use sqlx::types::Json;
use uuid::Uuid;

use super::{
    records::EntryRecord,
    refused_text::{TextFallback, retry_if_refused},
};
use crate::{Change, Extent, Lease, Mode, Outbox, SettleResult, Settlement, StoreError, day::spans, outbox::change};

impl Outbox {
    /// Stores the results of rounds, and returns a result for each, in input order.
    ///
    /// Takes one statement for messages that were sent at the first try, and one transaction for the others. A retry
    /// after a lost reply writes nothing twice. Unknown outcomes are then compared with the delivery events.
    ///
    /// If there is only one settlement and Postgres rejects its values, the write is retried with the provider's reply
    /// text reduced to ASCII, and then without that text.
    #[boxed]
    pub async fn settle(&self, settlements: &[Settlement]) -> Result<Vec<SettleResult>, StoreError> {
        let settled = self.try_settle(settlements).await;
        let [only] = settlements else { return settled };
        let retry = |fallback: TextFallback| async move { self.try_settle(&[fallback.reduce_settlement(only)]).await };
        retry_if_refused(only.lease, settled, retry).await
    }

    async fn try_settle(&self, settlements: &[Settlement]) -> Result<Vec<SettleResult>, StoreError> {
        let mut results = Vec::with_capacity(settlements.len());
        for span in spans(settlements.iter().enumerate(), |(_, settlement)| settlement.lease.id.as_uuid()) {
            let (indexes, of_month): (Vec<usize>, Vec<&Settlement>) = span.items.into_iter().unzip();
            results.extend(indexes.into_iter().zip(self.settle_month(&of_month).await?));
        }
        results.sort_unstable_by_key(|(index, _)| *index);
        Ok(results.into_iter().map(|(_, result)| result).collect())
    }

    async fn settle_month(&self, settlements: &[&Settlement]) -> Result<Vec<SettleResult>, StoreError> {
        let sent = self.settle_sent(settlements).await?;
        self.statistics.record_status_changes(sent.len());
        let is_sent = |settlement: &Settlement| sent.contains(&lease_key(settlement.lease));
        let others = Vec::from_iter(settlements.iter().copied().filter(|settlement| !is_sent(settlement)));
        let mut results = Vec::new();
        if !others.is_empty() {
            results = self.database.general_pool.with_retries("settle", || self.end_rounds(&others)).await?;
            let unknown = others.iter().filter(|settlement| may_leave_outcome_unknown(settlement));
            self.try_settle_reported(&Vec::from_iter(unknown.map(|settlement| settlement.lease.id.as_uuid()))).await;
        }
        let mut results = results.into_iter();
        let result = |settlement| if is_sent(settlement) { Some(SettleResult::Done) } else { results.next() };
        Ok(settlements.iter().copied().filter_map(result).collect())
    }

    /// Settles messages that were sent at the first try, and returns their leases. Usually these are nearly all, and
    /// the statement for them is cheap.
    async fn settle_sent(&self, settlements: &[&Settlement]) -> Result<HashSet<(Uuid, i64)>, StoreError> {
        let mut sent: Vec<&Settlement> =
            settlements.iter().copied().filter(|s| is_accepted_at_first_provider(s)).collect();
        // The statement locks the rows in this order.
        sent.sort_unstable_by_key(|settlement| lease_key(settlement.lease));
        sent.dedup_by_key(|settlement| settlement.lease);
        if sent.is_empty() {
            return Ok(HashSet::new());
        }
        let entries = column(&sent, |one| HistoryEntry::of_attempt(HistoryKind::Attempt, one.round, &one.attempts[0]));
        let attempts = column(&entries, EntryRecord::new);
        let statement = || {
            sqlx::query_file!(
                "outbox/dispatch/settle_sent.sql",
                &column(&sent, |settlement| settlement.lease.id.as_uuid()),
                &column(&sent, |settlement| settlement.lease.token),
                &column(&attempts, |attempt| attempt.round) as _,
                &column(&attempts, |attempt| attempt.provider) as _,
                &column(&entries, |entry| entry.at),
                &column(&attempts, |attempt| attempt.duration_us) as _,
                &column(&attempts, |attempt| attempt.scope) as _,
                &column(&attempts, |attempt| attempt.code.as_deref()) as _,
                &column(&attempts, |attempt| attempt.detail.as_deref()) as _,
                &column(&attempts, |attempt| attempt.provider_message_id.as_deref()) as _,
                &column(&attempts, |attempt| attempt.offered.as_deref().map(join_numbers)) as _,
                &column(&attempts, |attempt| attempt.verdicts.as_ref().map(Json)) as _,
                &column(&attempts, |attempt| attempt.skipped.as_ref().map(Json)) as _
            )
        };
        let sent = self.database.hot_path_pool.fetch_all_with_retries("settle", statement).await?;
        Ok(sent.into_iter().map(|row| (row.id, row.token)).collect())
    }

    /// Stores the other rounds, whether or not their leases are still held. Several may be of one message.
    async fn end_rounds(&self, settlements: &[&Settlement]) -> sqlx::Result<Vec<SettleResult>> {
        let ids = change::distinct(&column(settlements, |settlement| settlement.lease.id.as_uuid()));
        let attempts = settlements.iter().flat_map(|settlement| &settlement.attempts);
        let extent = attempts.map(|attempt| attempt.started_at).min().map_or(Extent::History, Extent::AllSince);
        let (tx, mut changes) = change::begin(&self.database, &ids, Mode::Write, extent).await?;

        let mut results = Vec::with_capacity(settlements.len());
        let mut ended = Vec::new();
        for settlement in settlements {
            let Some(index) = change::position(&changes, settlement.lease.id.as_uuid()) else {
                results.push(SettleResult::Gone);
                continue;
            };
            let change = &mut changes[index];
            let is_held = change.message.row.token == Some(settlement.lease.token);
            change.apply(Event::RoundEnded(settlement));
            results.push(if change.skipped_for().is_some() { SettleResult::Late } else { SettleResult::Done });
            if is_held && !change.message.row.status.is_queued() {
                ended.push((index, *settlement));
            }
        }

        self.commit(tx, &mut changes, Mode::Write).await?;
        ended.into_iter().for_each(|(index, settlement)| trace_end(&changes[index], settlement));
        Ok(results)
    }
}

/// The trace of a message gets a span for its end, unless its round shows it as sent.
fn trace_end(change: &Change, settlement: &Settlement) {
    if telemetry::is_exported()
        && settlement.next != Next::Finished(Status::SuccessSent)
        && let Some(trace) = MessageTrace::stored(settlement.lease.id, &change.trace)
    {
        trace.write_end(change.message.row.status, SystemTime::now());
    }
}

/// Collects one value from each row into an array parameter for a statement.
fn column<'a, Row, T>(rows: &'a [Row], value: impl Fn(&'a Row) -> T) -> Vec<T> {
    rows.iter().map(value).collect()
}

/// Joins numbers with commas, because Postgres has no arrays of arrays of different lengths.
fn join_numbers(numbers: &[u16]) -> String {
    column(numbers, u16::to_string).join(",")
}

fn lease_key(lease: Lease) -> (Uuid, i64) {
    (lease.id.as_uuid(), lease.token)
}

/// Whether the first provider that was tried accepted the message for all its recipients.
fn is_accepted_at_first_provider(settlement: &Settlement) -> bool {
    let [attempt] = &settlement.attempts[..] else { return false };
    settlement.next == Next::Finished(Status::SuccessSent)
        && !attempt.outcome.verdicts.is_empty()
        && attempt.outcome.verdicts.iter().all(|(_, verdict)| verdict.class == OutcomeClass::Accepted)
}

/// Whether the round had an unknown outcome, or has failed a message that may have had one before.
fn may_leave_outcome_unknown(settlement: &Settlement) -> bool {
    settlement.unknown_since.is_some()
        || matches!(
            settlement.next,
            Next::Failed { status: Status::FailedOutcomeUnknown | Status::FailedRetriesExhausted, .. }
        )
}
