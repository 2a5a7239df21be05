//! Decides which messages a filter selects. Lists, counts, exports and bulk actions all ask here, so they agree.
//!
//! The store checks the conditions on the request, and narrows the candidates. `status` decides their results, and
//! `matching.rs` applies the conditions on what has become of the recipients. `wait.rs` says whether an email is late.

mod groups;
mod matching;
mod row;
mod wait;

use std::{
    collections::HashMap,
    time::{Duration, Instant},
};

use postrider_email::message::MessageId;
use postrider_primitives::boxed;
use postrider_store::{ListQuery, MessageStatus, Outbox, Page, PageCursor, Selector, StoreError, Subjects, Summary};

pub use self::row::{ListRow, ListedRecipient};
pub(crate) use self::{groups::narrow_to_group, row::named_address};
use crate::status::Copies;

/// How many messages a page for a caller has at most if it has results, since each row holds a history.
pub const MAX_ROWS: usize = 100;

/// A count, a report or an export reads so many messages at a time. A page looks one further, which fills its last window.
pub const LONG_PAGE_SIZE: usize = 999;

/// What the rows of a list must have. Their histories are read only as far as this or the filter needs them.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Detail {
    /// No subjects. They have results only if the filter needs them.
    Ids,
    /// Their summaries, their latest delivery events and their unsent recipients.
    Summaries,
    /// Also their results.
    Results,
}

/// How many messages a list has.
#[derive(Clone, Copy)]
pub struct ListCount {
    pub messages: u64,
    /// Where the count has stopped; `None` if it is complete.
    pub rest: Option<PageCursor>,
}

struct RowSelector<'a> {
    outbox: &'a Outbox,
    query: &'a ListQuery,
    detail: Detail,
}

/// Returns up to `limit` matching messages, starting at the cursor. A short page is not necessarily the last one.
#[boxed]
pub async fn page(
    outbox: &Outbox,
    query: &ListQuery,
    detail: Detail,
    from: Option<PageCursor>,
    limit: usize,
) -> Result<Page<ListRow>, StoreError> {
    let subjects = if detail == Detail::Ids && query.search.is_none() { Subjects::Skip } else { Subjects::Read };
    outbox.list(query, subjects, &RowSelector { outbox, query, detail }, from, limit).await
}

/// Counts the messages of a list. It reads at least one page, and starts no further one after `time_limit`.
#[boxed]
pub async fn count(outbox: &Outbox, query: &ListQuery, time_limit: Duration) -> Result<ListCount, StoreError> {
    let started_at = Instant::now();
    let mut count = ListCount { messages: 0, rest: None };
    loop {
        let found = page(outbox, query, Detail::Ids, count.rest, LONG_PAGE_SIZE).await?;
        count = ListCount { messages: count.messages + found.messages.len() as u64, rest: found.next };
        if count.rest.is_none() || started_at.elapsed() >= time_limit {
            return Ok(count);
        }
    }
}

/// Reads what the results of these messages depend on. Leaves out those that are gone or cannot be read.
pub(crate) async fn read_histories(
    outbox: &Outbox,
    ids: &[MessageId],
) -> Result<(HashMap<MessageId, MessageStatus>, Copies), StoreError> {
    let snapshots = outbox.condensed_statuses(ids).await?.into_iter();
    let found = HashMap::from_iter(snapshots.filter_map(|snapshot| Some((snapshot.id, snapshot.status.ok()?))));
    let copies = Box::pin(Copies::read(outbox, &Vec::from_iter(found.values()))).await?;
    Ok((found, copies))
}

/// Makes rows of the messages that match. The number of SQL statements depends only on how many months they span.
pub(crate) async fn select(
    outbox: &Outbox,
    query: &ListQuery,
    detail: Detail,
    candidates: Vec<Summary>,
) -> Result<Vec<ListRow>, StoreError> {
    let is_judged = query.filter.needs_history();
    let needs_history = |summary: &&Summary| match detail {
        Detail::Ids => is_judged,
        Detail::Summaries => is_judged || summary.has_recipient_details,
        Detail::Results => true,
    };
    let ids = Vec::from_iter(candidates.iter().filter(needs_history).map(|summary| summary.id));
    let (mut histories, copies) = read_histories(outbox, &ids).await?;
    let now = outbox.clock().now();
    let rows = candidates.into_iter().filter_map(|summary| match histories.remove(&summary.id) {
        Some(status) => ListRow::if_matching(summary, status, query, &copies)
            .filter(|row| row.matches_departure(&query.filter, now)),
        None => (!is_judged).then(|| ListRow::without_history(summary)),
    });
    Ok(rows.collect())
}

impl Selector for RowSelector<'_> {
    type Row = ListRow;

    async fn select(&self, candidates: Vec<Summary>) -> Result<Vec<ListRow>, StoreError> {
        Box::pin(select(self.outbox, self.query, self.detail, candidates)).await
    }
}
