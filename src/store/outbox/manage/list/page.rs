//! Fills a page of a list, and keeps count of the work spent on it.

use std::{
    ops::ControlFlow,
    time::{Duration, Instant},
};

use time::OffsetDateTime;
use uuid::Uuid;

use super::{PageCursor, Phase, SearchMatch, Summary, window::MAX_WINDOW_WORK};

/// The maximum number of messages that are examined for one page. If few of them match, the page is short.
pub(super) const MAX_PAGE_WORK: usize = 20_000;

/// A page starts no further window after this time, provided that it has done as much work as examining
/// `MAX_WINDOW_WORK` messages. That minimum lets one call search a small outbox completely, even on a busy machine.
const PAGE_TIME_LIMIT: Duration = Duration::from_millis(300);

/// A page ends after so many bytes of addresses, subjects and replies, well below the 4 MiB that gRPC clients accept.
const MAX_PAGE_BYTES: usize = 1 << 20;

/// A message on a page.
pub trait Listed {
    fn summary(&self) -> &Summary;

    /// The bytes of the addresses and replies that it shows besides its summary.
    fn added_bytes(&self) -> usize;
}

/// A part of a list.
pub struct Page<T> {
    /// The matches, newest first, with the exact matches of a search in front and its partial ones at the end. There
    /// may be fewer than requested, or none, even if more follow.
    pub messages: Vec<T>,
    /// Where to continue; `None` at the end.
    pub next: Option<PageCursor>,
    /// All newer matches are on this page or an earlier one. `None` at the end, and while exact matches are listed.
    pub searched_back_to: Option<OffsetDateTime>,
    /// How far back a search went; set only on its last page. This is the start of the oldest day that has messages in
    /// the filter's statuses, or the filter's `accepted_after` if that is later. `None` if there is no such day.
    pub searched_since: Option<OffsetDateTime>,
    /// Whether it begins with exact matches of a search.
    pub has_exact_matches: bool,
    /// How many messages in its part of the list match but for a subject that is hidden or masked.
    pub uncompared_subjects: u64,
}

/// A page that is being filled, and the work spent on it.
pub(super) struct PageBuilder<T> {
    messages: Vec<T>,
    /// The position after the last of them.
    end: Option<PageCursor>,
    /// The newest partial match that has found no room. The next page begins with it.
    pub(super) left_out: Option<Uuid>,
    /// How far earlier pages have looked ahead.
    whole_below: Option<Uuid>,
    has_exact_matches: bool,
    /// The position after each message whose subject could not be compared.
    uncompared: Vec<PageCursor>,
    limit: usize,
    bytes: usize,
    /// The work done so far. The unit is examining one message with small content, as for [`MAX_WINDOW_WORK`].
    pub(super) work: usize,
    /// How many candidates have turned out not to match.
    pub(super) misses: usize,
    started_at: Instant,
}

impl<T: Listed> PageBuilder<T> {
    pub(super) fn new(limit: usize, whole_below: Option<Uuid>) -> Self {
        Self {
            messages: Vec::new(),
            end: None,
            left_out: None,
            whole_below,
            has_exact_matches: false,
            uncompared: Vec::new(),
            limit: limit.max(1),
            bytes: 0,
            work: 0,
            misses: 0,
            started_at: Instant::now(),
        }
    }

    /// How many matches it takes to fill the page, and to learn whether there is a next one.
    pub(super) fn missing(&self) -> usize {
        self.limit + 1 - self.messages.iter().filter(|listed| !listed.summary().matched.is_partial).count()
    }

    /// Adds a message, or breaks with where to continue if the page is full. A whole match displaces a partial one.
    pub(super) fn add(&mut self, phase: Phase, row: T) -> ControlFlow<PageCursor> {
        let message = row.summary();
        if message.is_uncompared {
            self.uncompared.push(PageCursor::new(phase, message.id.as_uuid()));
            self.misses += 1;
            return ControlFlow::Continue(());
        }
        let is_full = self.messages.len() == self.limit || self.bytes > MAX_PAGE_BYTES;
        if is_full && let Some(end) = self.end {
            let last_partial = self.messages.iter().rposition(|listed| listed.summary().matched.is_partial);
            let Some(index) = last_partial.filter(|_| self.bytes <= MAX_PAGE_BYTES) else {
                return ControlFlow::Break(end);
            };
            if message.matched.is_partial {
                self.left_out.get_or_insert(message.id.as_uuid());
                return ControlFlow::Continue(());
            }
            self.left_out = Some(self.messages.remove(index).summary().id.as_uuid());
        }
        let SearchMatch { address, name, value, .. } = &message.matched;
        let texts = [&message.subject, address, name, value].into_iter().flatten().chain(&message.tags);
        self.bytes += texts.chain(&message.recipients).map(String::len).sum::<usize>() + row.added_bytes();
        self.end = Some(PageCursor::new(phase, message.id.as_uuid()));
        self.has_exact_matches |= phase == Phase::Exact;
        self.messages.push(row);
        ControlFlow::Continue(())
    }

    /// `stopped_at` is `None` if the page has looked as far as the end of the list.
    pub(super) fn finish(self, stopped_at: Option<PageCursor>) -> Page<T> {
        let Self { mut messages, has_exact_matches, left_out, whole_below, mut uncompared, .. } = self;
        let next = match left_out {
            Some(id) => {
                let reached = stopped_at.map_or(Uuid::nil(), |cursor| cursor.below);
                let whole_below = Some(whole_below.map_or(reached, |earlier| earlier.min(reached)));
                Some(PageCursor { phase: Phase::Remaining, below: Uuid::from_u128(id.as_u128() + 1), whole_below })
            }
            None => stopped_at.map(|cursor| PageCursor { whole_below, ..cursor }),
        };
        messages.sort_by_key(|listed| listed.summary().matched.is_partial);
        // The next page examines those again that follow its position.
        uncompared.retain(|one| next.is_none_or(|next| one.phase != next.phase || one.below >= next.below));
        Page {
            uncompared_subjects: uncompared.len() as u64,
            messages,
            next,
            searched_back_to: next.and_then(PageCursor::time),
            searched_since: None,
            has_exact_matches,
        }
    }

    /// Whether the page may not examine any more messages.
    pub(super) fn is_budget_used_up(&self) -> bool {
        self.work >= MAX_PAGE_WORK || (self.work >= MAX_WINDOW_WORK && self.started_at.elapsed() > PAGE_TIME_LIMIT)
    }
}
