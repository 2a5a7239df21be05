//! Reads the history of a message. One that probes a provider through an outage collects thousands of failed attempts,
//! so only these entries are read:
//!
//! - the first and the last [`HISTORY_ENDS`], or fewer for a list;
//! - each one that is not an attempt, or that has a final verdict;
//! - the first and the last of each set of similar attempts. Attempts are similar if they have the same provider, code
//!   and skipped providers, and the same class for each recipient.
//!
//! So a reader finds the first and the latest attempt or skip of each provider, and the latest verdict of each
//! recipient. It can tell whether an outcome occurred never, once or more often, but it cannot count attempts.
//! If a recipient has several bounces, they are counted against the attempts, so that history is read whole.
//!
//! `status.sql` reads the end of a history. The rest has a statement of its own, so that a poll of an ordinary message
//! does not pay for planning it.

use std::{collections::HashMap, time::Duration};

use postrider_email::delivery::CancelCause;
use sqlx::PgExecutor;
use time::OffsetDateTime;
use uuid::Uuid;

use crate::{
    HistoryEntry, HistoryKind, StoreError,
    database::{Runner, Tx},
    day::{IdRange, id_spans},
    error::unreadable,
    outbox::dispatch::history::{VerdictColumns, parse_class, parse_scope, read_provider, skips_from_json},
};

/// This many entries at each end of a history are always read and shown.
pub const HISTORY_ENDS: u8 = 100;

/// The same for a reader that shows no history. Most histories fit, and so need only one statement.
pub(super) const CONDENSED_HISTORY_ENDS: u8 = 3;

/// The planner expects a few entries for each message. It would sort them to group them, which is slower than hashing.
const BY_HASH: &str = "set local enable_seqscan = off; set local enable_sort = off;";

/// An entry of a history, as it is stored.
pub(crate) struct EntryRow {
    /// Which request the row answers, counted from 1.
    pub(crate) request_number: i64,
    pub(crate) kind: String,
    pub(crate) at: OffsetDateTime,
    pub(crate) round: Option<i32>,
    pub(crate) provider: Option<String>,
    pub(crate) class: Option<String>,
    pub(crate) scope: Option<String>,
    pub(crate) code: Option<String>,
    pub(crate) detail: Option<String>,
    pub(crate) provider_message_id: Option<String>,
    pub(crate) duration_us: Option<i64>,
    pub(crate) offered: Option<Vec<i16>>,
    pub(crate) verdicts: Option<serde_json::Value>,
    pub(crate) skipped: Option<serde_json::Value>,
    pub(crate) cancel_cause: Option<String>,
}

impl EntryRow {
    pub(crate) fn into_entry(self, recipient_count: usize) -> Result<HistoryEntry, StoreError> {
        let verdicts = VerdictColumns {
            class: self.class.as_deref(),
            scope: self.scope.as_deref(),
            code: self.code.as_deref(),
            detail: self.detail.as_deref(),
            offered: self.offered.as_deref(),
            verdicts: self.verdicts.as_ref(),
        };
        let kind = &self.kind;
        Ok(HistoryEntry {
            kind: HistoryKind::parse(kind).ok_or_else(|| unreadable(format_args!("unknown event {kind}")))?,
            at: self.at,
            duration: self.duration_us.map(|us| Duration::from_micros(u64::try_from(us).unwrap_or(0))),
            round: self.round.and_then(|round| u32::try_from(round).ok()),
            provider: read_provider(self.provider.as_deref()),
            class: self.class.as_deref().map(parse_class).transpose()?,
            scope: self.scope.as_deref().map(parse_scope).transpose()?,
            verdicts: verdicts.read(recipient_count)?,
            code: self.code,
            detail: self.detail,
            provider_message_id: self.provider_message_id,
            skipped: skips_from_json(self.skipped)?,
            // A later version may know more causes.
            cancel_cause: self.cancel_cause.map(|cause| CancelCause::parse(&cause).unwrap_or(CancelCause::Closed)),
        })
    }
}

/// Takes messages, each with the ordinal of an entry. Returns that entry and the needed ones before it, newest first.
pub(super) async fn older_entries(
    pool: &Runner,
    requests: &[(Uuid, i64)],
    range: IdRange,
    ends: u8,
) -> sqlx::Result<Vec<EntryRow>> {
    read_entries(&pool.with_settings(BY_HASH), requests, range, ends, None).await
}

/// The needed entries of these messages, oldest first, and all attempts that began at `all_since` or later.
pub(crate) async fn condensed_entries(
    tx: &mut Tx,
    ids: &[Uuid],
    all_since: Option<OffsetDateTime>,
) -> sqlx::Result<HashMap<Uuid, Vec<EntryRow>>> {
    let mut entries: HashMap<Uuid, Vec<EntryRow>> = HashMap::new();
    for span in id_spans(ids.iter().copied()) {
        let requests = Vec::from_iter(span.items.iter().map(|id| (*id, i64::MAX)));
        for row in read_entries(&mut *tx, &requests, span.range, 0, all_since).await?.into_iter().rev() {
            let index = usize::try_from(row.request_number - 1).expect("requests are counted from 1");
            entries.entry(span.items[index]).or_default().push(row);
        }
    }
    Ok(entries)
}

async fn read_entries(
    database: impl PgExecutor<'_>,
    requests: &[(Uuid, i64)],
    range: IdRange,
    ends: u8,
    all_since: Option<OffsetDateTime>,
) -> sqlx::Result<Vec<EntryRow>> {
    let (ids, max_ordinals): (Vec<Uuid>, Vec<i64>) = requests.iter().copied().unzip();
    let ends = i64::from(ends);
    sqlx::query_file_as!(
        EntryRow,
        "outbox/manage/older_history.sql",
        &ids,
        &max_ordinals,
        range.min(),
        range.max(),
        ends,
        all_since
    )
    .fetch_all(database)
    .await
}
