//! Reads the status of stored messages, and lists, cancels, retries and erases them.

pub(super) mod acceptance;
pub(super) mod backlog;
mod cancel;
mod confirm;
pub(super) mod erase;
pub(super) mod history;
pub(super) mod list;
pub(super) mod page_token_key;
pub(super) mod polls;
pub(super) mod requeue;
pub(super) mod retry;
pub(super) mod short_histories;
pub(super) mod waiting_senders;

use std::{collections::HashMap, sync::Arc};

use postrider_email::{
    delivery::{ProviderName, Status},
    message::{ClientId, EmailAddress, MessageId},
};
use postrider_primitives::boxed;
use time::OffsetDateTime;
use uuid::Uuid;

use self::history::{CONDENSED_HISTORY_ENDS, EntryRow, HISTORY_ENDS, older_entries};
use super::{Metadata, Outbox, dispatch::history::skips_from_json};
use crate::{
    ContentFault, MessageStatus, StoreError,
    cluster::HEARTBEAT_TIMEOUT,
    database::Runner,
    day::{IdRange, Span, spans},
    error::{interval, read_id, read_priority, unreadable},
    events::read_reports,
    outbox::restored::RESTORED,
};

/// An opaque version of a message's status. It changes whenever the message does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StatusVersion(Arc<str>);

/// A message whose status is wanted.
struct StatusRequest {
    id: MessageId,
    /// Only a message of this client is found.
    client: Option<ClientId>,
    /// The message is left out if it still has this version.
    known_version: Option<StatusVersion>,
}

/// A message that has more entries than the status statement returns.
struct LongHistory {
    /// The index of its request.
    index: usize,
    id: Uuid,
    /// The ordinal of the newest entry that is missing.
    max_ordinal: i64,
}

/// A message with one entry of its history. The message's own columns are the same in each row.
struct StatusRow {
    /// Which request the row answers, counted from 1.
    request_number: i64,
    id: Uuid,
    version: String,
    client: String,
    status: Option<String>,
    accepted_at: OffsetDateTime,
    due_at: Option<OffsetDateTime>,
    finished_at: Option<OffsetDateTime>,
    rounds: Option<i32>,
    chain: String,
    priority: Option<String>,
    is_paused: bool,
    is_scheduled: bool,
    lacks_dispatcher: bool,
    /// The stored block reason or content fault.
    obstacle: Option<String>,
    provider: Option<String>,
    correlation_id: String,
    document_type: Option<String>,
    /// `None` for a single recipient, and if an older version has removed the content.
    to_count: Option<i16>,
    /// Set only in the first row of each message.
    recipients: Option<Vec<String>>,
    /// Set only in the first row of each message.
    tags: Option<Vec<String>>,
    /// Set only in the first row of each message.
    metadata: Option<Vec<u8>>,
    /// Set only in the first row of each message.
    copy_of: Option<Uuid>,
    /// Set only in the first row of each message. An element is `None` if its copy was not stored, or is gone.
    copies: Option<Vec<Option<Uuid>>>,
    ordinal: Option<i64>,
    kind: Option<String>,
    at: Option<OffsetDateTime>,
    round: Option<i32>,
    event_provider: Option<String>,
    class: Option<String>,
    scope: Option<String>,
    code: Option<String>,
    detail: Option<String>,
    provider_message_id: Option<String>,
    duration_us: Option<i64>,
    offered: Option<Vec<i16>>,
    verdicts: Option<serde_json::Value>,
    event_skipped: Option<serde_json::Value>,
    cancel_cause: Option<String>,
    /// The position of the message's last delivery event. Positions number the events in commit order.
    last_position: Option<i64>,
    skipped: Option<serde_json::Value>,
    /// The provider that may already have the message, if the policy HOLD forbids resending it.
    bound_to: Option<String>,
    has_hold: bool,
    forbids_retry: bool,
}

impl Outbox {
    /// Returns the status and history of messages in the order of `ids`. Leaves out unknown messages, and those of
    /// other clients if `client` is given. Runs one SQL statement for those of a month, which gives them one snapshot.
    /// Runs another if a history is long, and another if there are delivery events.
    #[boxed]
    pub async fn status(&self, ids: &[MessageId], client: Option<&ClientId>) -> Result<Vec<MessageStatus>, StoreError> {
        let snapshots = self.statuses(ids, client).await?;
        snapshots.into_iter().map(|snapshot| snapshot.status).collect()
    }

    /// Like `status`, but with a separate error for each message that cannot be read.
    #[boxed]
    pub async fn statuses(
        &self,
        ids: &[MessageId],
        client: Option<&ClientId>,
    ) -> Result<Vec<StatusSnapshot>, StoreError> {
        let requests = ids.iter().map(|id| StatusRequest { id: *id, client: client.cloned(), known_version: None });
        self.load(requests.collect(), HISTORY_ENDS).await
    }

    /// Like `statuses`, with no more of each history than its result and its way depend on.
    #[boxed]
    pub async fn condensed_statuses(&self, ids: &[MessageId]) -> Result<Vec<StatusSnapshot>, StoreError> {
        let requests = ids.iter().map(|id| StatusRequest { id: *id, client: None, known_version: None });
        self.load(requests.collect(), CONDENSED_HISTORY_ENDS).await
    }

    /// `ends` is the number of entries at each end of a history that are all read.
    async fn load(&self, requests: Vec<StatusRequest>, ends: u8) -> Result<Vec<StatusSnapshot>, StoreError> {
        if requests.is_empty() {
            return Ok(Vec::new());
        }
        let pool = &self.database.general_pool;
        let rows = pool.with_retries("query", || status_rows_up_to(pool, &requests, ends.into())).await?;
        Ok(self.snapshots(rows, requests.len(), ends).await?.into_iter().flatten().collect())
    }

    /// Returns an element for each request, which is `None` if it has no rows.
    async fn snapshots(
        &self,
        rows: Vec<StatusRow>,
        requests: usize,
        ends: u8,
    ) -> Result<Vec<Option<StatusSnapshot>>, StoreError> {
        let last_position = rows.iter().filter_map(|row| row.last_position).max();
        let mut snapshots: Vec<Option<StatusSnapshot>> = (0..requests).map(|_| None).collect();
        let mut long_histories = Vec::new();
        let mut entry_counts = vec![0; requests];
        for mut row in rows {
            let index = usize::try_from(row.request_number - 1).map_err(unreadable)?;
            let entry = row.take_entry();
            entry_counts[index] += 1;
            // The status statement reads one entry more than is needed, to show where the older part ends.
            if let Some(max_ordinal) = row.ordinal.filter(|_| entry_counts[index] > ends) {
                long_histories.push(LongHistory { index, id: row.id, max_ordinal });
                continue;
            }
            let snapshot = match &mut snapshots[index] {
                Some(snapshot) => snapshot,
                empty => empty.insert(row.into_snapshot()?),
            };
            if let Some(entry) = entry {
                snapshot.add_entry(entry);
            }
        }
        for span in spans(long_histories, |history| history.id) {
            Box::pin(self.add_older_entries(&mut snapshots, &span, ends)).await?;
        }
        // Both statements return the newest entry first.
        for status in snapshots.iter_mut().flatten().flat_map(|snapshot| &mut snapshot.status) {
            status.events.reverse();
        }
        if let Some(last_position) = last_position {
            self.add_delivery_events(&mut snapshots, last_position).await?;
        }
        Ok(snapshots)
    }

    /// Adds the older part of long histories. It fits the snapshot, because a history grows only at its end.
    async fn add_older_entries(
        &self,
        snapshots: &mut [Option<StatusSnapshot>],
        Span { items: histories, range }: &Span<LongHistory>,
        ends: u8,
    ) -> Result<(), StoreError> {
        let pool = &self.database.general_pool;
        let requests: Vec<(Uuid, i64)> = histories.iter().map(|history| (history.id, history.max_ordinal)).collect();
        let mut rows =
            pool.with_retries("query", || older_entries(pool, &requests, *range, ends)).await?.into_iter().peekable();
        for (history, request_number) in histories.iter().zip(1..) {
            let snapshot = &mut snapshots[history.index];
            let is_own = |row: &EntryRow| row.request_number == request_number;
            // Retention has removed the message since it was read. Half of its history would give a wrong result.
            if !rows.peek().is_some_and(is_own) {
                *snapshot = None;
            }
            while let Some((row, snapshot)) = rows.next_if(is_own).zip(snapshot.as_mut()) {
                snapshot.add_entry(row);
            }
        }
        Ok(())
    }

    /// Adds the delivery events up to `last_position`. Later ones were committed after the messages were read.
    async fn add_delivery_events(
        &self,
        snapshots: &mut [Option<StatusSnapshot>],
        last_position: i64,
    ) -> Result<(), StoreError> {
        let mut by_id: HashMap<Uuid, Vec<&mut StatusSnapshot>> = HashMap::new();
        for snapshot in snapshots.iter_mut().flatten() {
            by_id.entry(snapshot.id.as_uuid()).or_default().push(snapshot);
        }
        let ids: Vec<Uuid> = by_id.keys().copied().collect();
        let pool = &self.database.general_pool;
        for (id, events) in pool.with_retries("query", || read_reports(pool, &ids, last_position)).await? {
            for snapshot in by_id.get_mut(&id).into_iter().flatten() {
                snapshot.add(events.iter().cloned().collect(), |status, events| status.delivery_events = events);
            }
        }
        Ok(())
    }
}

async fn status_rows(pool: &Runner, requests: &[StatusRequest]) -> sqlx::Result<Vec<StatusRow>> {
    status_rows_up_to(pool, requests, HISTORY_ENDS.into()).await
}

/// Reads the newest `max_entries` of each history, and one more if it is longer.
async fn status_rows_up_to(
    pool: &Runner,
    requests: &[StatusRequest],
    max_entries: usize,
) -> sqlx::Result<Vec<StatusRow>> {
    let numbered = Vec::from_iter((1..).zip(requests));
    let mut rows = Vec::new();
    for span in spans(numbered, |(_, request)| request.id.as_uuid()) {
        let (numbers, requests): (Vec<i64>, Vec<&StatusRequest>) = span.items.into_iter().unzip();
        for mut row in status_rows_of_span(pool, &requests, span.range, max_entries).await? {
            row.request_number = numbers[row.request_number.unsigned_abs() as usize - 1];
            rows.push(row);
        }
    }
    rows.sort_by_key(|row| row.request_number);
    Ok(rows)
}

async fn status_rows_of_span(
    pool: &Runner,
    requests: &[&StatusRequest],
    range: IdRange,
    max_entries: usize,
) -> sqlx::Result<Vec<StatusRow>> {
    let ids: Vec<Uuid> = requests.iter().map(|request| request.id.as_uuid()).collect();
    let clients: Vec<Option<&str>> =
        requests.iter().map(|request| request.client.as_ref().map(ClientId::as_str)).collect();
    let known_versions: Vec<Option<&str>> =
        requests.iter().map(|request| request.known_version.as_ref().map(|version| &*version.0)).collect();
    sqlx::query_file_as!(
        StatusRow,
        "outbox/manage/status.sql",
        &ids,
        &clients as _,
        range.min(),
        range.max(),
        &known_versions as _,
        interval(HEARTBEAT_TIMEOUT),
        i64::try_from(max_entries + 1).unwrap_or(i64::MAX)
    )
    .fetch_all(pool)
    .await
}

/// The status of a message at the time when it was read.
#[derive(Debug)]
pub struct StatusSnapshot {
    pub id: MessageId,
    /// The version of the status. Pass it to [`Outbox::changes`] to get only later changes.
    pub version: StatusVersion,
    /// Its status, or why that cannot be read.
    pub status: Result<MessageStatus, StoreError>,
}

impl StatusSnapshot {
    fn add_entry(&mut self, row: EntryRow) {
        let recipient_count = self.status.as_ref().map_or(0, |status| status.recipients.len());
        self.add(row.into_entry(recipient_count), |status, entry| status.events.push(entry));
    }

    /// Adds an event to the status. An unreadable event turns the whole status into an error.
    fn add<T>(&mut self, event: Result<T, StoreError>, add: impl FnOnce(&mut MessageStatus, T)) {
        match (&mut self.status, event) {
            (Ok(status), Ok(event)) => add(status, event),
            (Ok(_), Err(error)) => self.status = Err(error),
            (Err(_), _) => {}
        }
    }
}

impl StatusRow {
    fn into_snapshot(self) -> Result<StatusSnapshot, StoreError> {
        let id = read_id(self.id)?;
        let version = StatusVersion(self.version.as_str().into());
        Ok(StatusSnapshot { id, version, status: self.into_status(id) })
    }

    fn into_status(self, id: MessageId) -> Result<MessageStatus, StoreError> {
        let status = self.status.ok_or_else(|| unreadable("the message has no row in pending and no final status"))?;
        let has_removed_copy = self.copies.iter().flatten().any(Option::is_none);
        let copy_ids = self.copies.into_iter().flatten().flatten();
        let mut copies = copy_ids.map(read_id).collect::<Result<Vec<_>, _>>()?;
        copies.sort_unstable();
        let status = Status::parse(&status).ok_or_else(|| unreadable(format_args!("unknown status {status}")))?;

        Ok(MessageStatus {
            id,
            client: ClientId::new(&self.client),
            status,
            accepted_at: self.accepted_at,
            due_at: self.due_at,
            finished_at: self.finished_at,
            rounds: u32::try_from(self.rounds.unwrap_or(0)).unwrap_or(0),
            chain: self.chain,
            priority: self.priority.as_deref().map(read_priority).transpose()?,
            is_paused: self.is_paused,
            is_scheduled: self.is_scheduled,
            lacks_dispatcher: self.lacks_dispatcher,
            is_restored: self.obstacle.as_deref() == Some(RESTORED) && !status.is_failed(),
            content_fault: self.obstacle.as_deref().and_then(ContentFault::parse),
            skipped: skips_from_json(self.skipped)?,
            has_hold: self.has_hold,
            bound_to: self.bound_to.as_deref().map(ProviderName::new),
            forbids_retry: self.forbids_retry,
            provider: self.provider.as_deref().map(ProviderName::new),
            correlation_id: self.correlation_id,
            document_type: self.document_type,
            tags: self.tags.unwrap_or_default(),
            metadata: self.metadata.map(Metadata::decode).unwrap_or_default(),
            recipients: self.recipients.iter().flatten().map(|text| read_address(text)).collect::<Result<_, _>>()?,
            // The first recipient is a main one in any case.
            to_count: self.to_count.map_or(1, |count| count.unsigned_abs().into()),
            copy_of: self.copy_of.map(read_id).transpose()?,
            copies,
            has_removed_copy,
            events: Vec::new(),
            delivery_events: Vec::new(),
        })
    }

    /// Moves the entry of the history out of the row; `None` for a message that has none yet.
    fn take_entry(&mut self) -> Option<EntryRow> {
        Some(EntryRow {
            request_number: self.request_number,
            kind: self.kind.take()?,
            at: self.at?,
            round: self.round,
            provider: self.event_provider.take(),
            class: self.class.take(),
            scope: self.scope.take(),
            code: self.code.take(),
            detail: self.detail.take(),
            provider_message_id: self.provider_message_id.take(),
            duration_us: self.duration_us,
            offered: self.offered.take(),
            verdicts: self.verdicts.take(),
            skipped: self.event_skipped.take(),
            cancel_cause: self.cancel_cause.take(),
        })
    }
}

fn read_address(text: &str) -> Result<EmailAddress, StoreError> {
    EmailAddress::parse(text).map_err(|error| unreadable(format!("an address {error}")))
}
