//! Reads each recipient's result for status events, which tell a client that a message has ended. The results come from
//! the message's history up to the event.

use std::collections::HashMap;

use postrider_email::delivery::{History, RecipientResult, Status, recipient_results};
use time::OffsetDateTime;
use uuid::Uuid;

use crate::{
    ClientEvent, EventBody, EventLog, StoreError,
    day::{Span, spans},
    outbox::EntryRow,
};

/// One attempt in the history of a status event's message.
struct AttemptRow {
    /// The ordinal (sequence number) of the status event. An event id has it in the field `fingerprint`.
    ordinal: i64,
    /// The message's addresses. Only the first row of each status event has them.
    recipients: Option<Vec<String>>,
    kind: Option<String>,
    at: Option<OffsetDateTime>,
    round: Option<i32>,
    provider: Option<String>,
    class: Option<String>,
    scope: Option<String>,
    code: Option<String>,
    detail: Option<String>,
    /// The indexes of the recipients that were offered to the provider.
    offered: Option<Vec<i16>>,
    verdicts: Option<serde_json::Value>,
}

impl EventLog {
    /// Fills in the recipients of the status events among `events`. Runs one SQL statement for those of a month.
    pub(crate) async fn add_recipients(&self, events: &mut [ClientEvent]) -> Result<(), StoreError> {
        let status_events = events.iter().filter(|stored| matches!(stored.event, EventBody::Status(_)));
        let ended = Vec::from_iter(status_events.map(|event| (event.id.message_id, event.id.fingerprint)));
        let mut rows = Vec::new();
        for Span { items, range } in spans(ended, |(id, _)| *id) {
            let (ids, ordinals): (Vec<Uuid>, Vec<i64>) = items.into_iter().unzip();
            let statement = || {
                sqlx::query_file_as!(
                    AttemptRow,
                    "events/status/histories.sql",
                    &ids,
                    &ordinals,
                    range.min(),
                    range.max()
                )
            };
            rows.extend(self.database.general_pool.fetch_all_with_retries("event_recipients", statement).await?);
        }
        let histories: HashMap<i64, &[AttemptRow]> =
            rows.chunk_by(|one, next| one.ordinal == next.ordinal).map(|rows| (rows[0].ordinal, rows)).collect();
        for ClientEvent { id, event, .. } in events {
            let (EventBody::Status(event), Some(history)) = (event, histories.get(&id.fingerprint)) else { continue };
            match read_results(history, event.status) {
                Ok(results) => event.recipients = results,
                // Only log it: returning the error would hold back all later events of the client.
                Err(error) => tracing::warn!(message_id = %id.message_id, %error, "status event has no recipients"),
            }
        }
        Ok(())
    }
}

impl AttemptRow {
    /// `None` in the row of a message without attempts.
    fn entry(&self) -> Option<EntryRow> {
        Some(EntryRow {
            request_number: self.ordinal,
            kind: self.kind.clone()?,
            at: self.at?,
            round: self.round,
            provider: self.provider.clone(),
            class: self.class.clone(),
            scope: self.scope.clone(),
            code: self.code.clone(),
            detail: self.detail.clone(),
            provider_message_id: None,
            duration_us: None,
            offered: self.offered.clone(),
            verdicts: self.verdicts.clone(),
            skipped: None,
            cancel_cause: None,
        })
    }
}

fn read_results(rows: &[AttemptRow], status: Status) -> Result<Vec<RecipientResult>, StoreError> {
    let addresses = rows.first().and_then(|row| row.recipients.clone()).unwrap_or_default();
    let recipient_count = addresses.len();
    let entries = rows.iter().filter_map(AttemptRow::entry).map(|row| row.into_entry(recipient_count));
    let entries = entries.collect::<Result<Vec<_>, _>>()?;
    Ok(recipient_results(addresses, status, History { entries: &entries, reports: &[], recipient_count }))
}
