//! Lists and searches messages, with limited work for each page.
//!
//! A list goes through the days, newest first, one window at a time. A window is a batch of message ids: `window.rs`
//! chooses the ids, `summaries.rs` keeps the candidates, and the caller's [`Selector`] keeps those that match.
//!
//! A search does that twice: first for its exact matches, which an index finds (a whole address or an ID, for example),
//! then for its other matches, which need a scan (a word of the subject, for example). A page that is full and has
//! partial matches spends the rest of its work on looking ahead for matches of whole words, which take their places.
//! Listing all of those first would show a part of a word only after a scan of the whole outbox.
//!
//! Each day is one partition of the table `message`. A day that an older version created lacks the indexes for
//! searches until maintenance has built them, and is scanned meanwhile.

mod cursor;
mod days;
mod filter;
mod folding;
mod matching;
mod page;
mod search;
mod summaries;
pub(crate) mod texts;
mod window;

use std::{collections::BTreeSet, ops::ControlFlow};

use uuid::Uuid;

pub use self::{
    cursor::{PageCursor, Phase},
    page::{Listed, Page},
    search::SearchText,
    summaries::{Subjects, Summary},
};
pub(crate) use self::{filter::sender_pattern, summaries::comparable};
use self::{
    matching::SearchMatch,
    page::{MAX_PAGE_WORK, PageBuilder},
    summaries::Criteria,
    window::{Bounds, Lookup, MAX_WINDOW_WORK},
};
use crate::{Outbox, StoreError};
pub use postrider_email::filter::{DeliveryFilter, Filter, LastProvider};

/// A [`Selector`] gets at most so many candidates at a time, since it holds their histories in memory.
const MAX_CANDIDATES: usize = 250;

/// One lookup in a day's indexes counts as much work as examining this many messages.
const LOOKUP_WORK: usize = 50;

/// Selects the messages to list. A message must match every condition that is set.
#[derive(Clone, Default)]
pub struct ListQuery {
    /// The conditions, which are the same as for bulk actions.
    pub filter: Filter,
    /// A text to search for.
    pub search: Option<SearchText>,
}

/// Decides which candidates of a list match the conditions that [need a history](Filter::needs_history).
pub trait Selector: Sync {
    type Row: Listed + Send;

    /// Returns a row for each candidate that matches, in the same order.
    fn select(&self, candidates: Vec<Summary>) -> impl Future<Output = Result<Vec<Self::Row>, StoreError>> + Send;
}

impl Outbox {
    /// Returns up to `limit` matching messages, starting at the cursor.
    ///
    /// Runs one SQL statement to find the days with such messages, then up to two transactions for each window.
    /// Messages that arrive meanwhile are newer, so they do not shift the pages.
    pub async fn list<S: Selector>(
        &self,
        query: &ListQuery,
        subjects: Subjects,
        selector: &S,
        from: Option<PageCursor>,
        limit: usize,
    ) -> Result<Page<S::Row>, StoreError> {
        let mut page = PageBuilder::new(limit, from.and_then(|from| from.whole_below));
        let exact = self.exact_lookup(query).await?;
        let filter_lookup = Lookup::for_filter(&query.filter);
        let has_lookup = query.search.is_some() || filter_lookup.is_some();
        let without_indexes = if has_lookup { self.days_without_indexes().await? } else { BTreeSet::new() };
        let days = self.days_with_messages(&query.filter, has_lookup).await?;
        let from = from.unwrap_or(PageCursor::new(Phase::Exact, Uuid::max()));
        let whole_below = from.whole_below.unwrap_or(Uuid::max());

        let mut phases = Vec::new();
        if query.search.is_some() && from.phase == Phase::Exact {
            phases.push((Phase::Exact, Some(&exact)));
        }
        // A search by message ID skips the subject scan.
        let searched_id = exact.ids.first();
        if searched_id.is_none() {
            phases.push((Phase::Remaining, filter_lookup.as_ref()));
        }

        let (min_id, below) = filter::id_range(&query.filter);
        for (phase, lookup) in phases {
            let criteria = Criteria { query, phase, exact: &exact, subjects, whole_below, wants_partial: true };
            let below = if phase == from.phase { below.min(from.below) } else { below };
            for group in &days {
                // An index is that of one day. Several sparse days are scanned faster than each is looked up.
                let is_sparse = group.items.len() > 1;
                let lookup = lookup.filter(|_| !is_sparse && !without_indexes.contains(&group.range.first_day()));
                let (first, next) = match (searched_id, lookup) {
                    // Without an index, a search by message ID does not scan. It reads only that message if it is from
                    // these days, and otherwise skips them.
                    (Some(id), None) if group.range.contains(*id) => (*id, Uuid::from_u128(id.as_u128() + 1)),
                    (Some(_), None) => continue,
                    _ => (group.range.min(), group.range.below()),
                };
                let in_period =
                    Bounds { min_id: min_id.max(first), below: below.min(next), size: limit + 1, is_sparse };
                let mut ranges = vec![in_period];
                if query.filter.includes_sent_later()
                    || query.filter.includes_due
                    || filter::scheduled_since(&query.filter).is_some()
                {
                    ranges.push(Bounds { min_id: first, below: in_period.below.min(min_id), ..in_period });
                }
                for bounds in ranges {
                    if let ControlFlow::Break(next) =
                        self.fill_page(&mut page, selector, criteria, lookup, bounds).await?
                    {
                        return Ok(page.finish(Some(next)));
                    }
                }
            }
        }

        let mut page = page.finish(None);
        if query.search.is_some()
            && page.next.is_none()
            && let Some(oldest_day) = days.last().map(|group| group.range.first_day())
        {
            let start = oldest_day.start();
            page.searched_since = Some(query.filter.accepted_after.map_or(start, |after| after.max(start)));
        }
        Ok(page)
    }

    /// Adds the matches within the bounds to the page. Breaks with where to continue if the page ends.
    async fn fill_page<S: Selector>(
        &self,
        page: &mut PageBuilder<S::Row>,
        selector: &S,
        mut criteria: Criteria<'_>,
        mut lookup: Option<&Lookup>,
        mut bounds: Bounds,
    ) -> Result<ControlFlow<PageCursor>, StoreError> {
        loop {
            if page.left_out.is_some() {
                criteria.wants_partial = false;
                bounds.below = bounds.below.min(criteria.whole_below);
            }
            if bounds.min_id >= bounds.below {
                return Ok(ControlFlow::Continue(()));
            }
            if page.is_budget_used_up() {
                return Ok(ControlFlow::Break(PageCursor::new(criteria.phase, bounds.below)));
            }
            bounds.size = bounds.size.min(MAX_WINDOW_WORK).min(MAX_PAGE_WORK - page.work);
            let found = match lookup {
                Some(lookup) => self.find_by_index(lookup, bounds).await?,
                None => None,
            };
            let window = match found {
                Some(window) => window,
                None => {
                    // There is no usable index result, so this window and the rest of the day are scanned.
                    lookup = None;
                    self.scan(&criteria.query.filter, bounds).await?
                }
            };

            // The more candidates have missed, the more are read ahead.
            let wanted = (page.missing() + page.misses).min(MAX_CANDIDATES);
            let (candidates, window) = self.examine(criteria, window, wanted).await?;
            // After the last wanted candidate, the window may have further ones.
            let last_wanted = candidates.get(wanted - 1).map(|message| message.id.as_uuid());
            let examined = window.ids.partition_point(|id| last_wanted.is_none_or(|last| *id >= last));
            page.work += examined + window.read_work + if lookup.is_some() { LOOKUP_WORK } else { 0 };
            let count = candidates.len();
            let matches = selector.select(candidates).await?;
            page.misses += count - matches.len();

            let last_examined = window.ids.last().copied().filter(|_| !window.is_last);
            let added = matches.into_iter().try_for_each(|message| page.add(criteria.phase, message));
            match last_wanted.or(last_examined) {
                Some(last) if added.is_continue() => bounds.below = last,
                _ => return Ok(added),
            }
            // The first window is just large enough if every message matches. Later windows grow.
            if last_wanted.is_none() {
                bounds.size = bounds.size.saturating_mul(4);
            }
        }
    }

    /// Builds the index lookup for the exact matches of the search. It has an id only if the text names a known
    /// message. Runs no statement unless the text is an ID.
    async fn exact_lookup(&self, query: &ListQuery) -> Result<Lookup, StoreError> {
        let Some(search) = &query.search else { return Ok(Lookup::default()) };
        let mut lookup = search.lookup();
        // In a list of one client, the ID of another's message is a text like any other.
        let client = query.filter.client.as_ref();
        if let Some(id) = search.message_id()
            && !self.known_ids(&[id]).await?.is_empty()
            && (client.is_none() || self.poll(id, client).await?.is_some())
        {
            lookup.ids.push(self.resolve_alias(id).await?.unwrap_or(id).as_uuid());
        }
        Ok(lookup)
    }
}
