//! The messages that an action applies to, read a batch at a time.

use std::collections::BTreeSet;

use postrider_email::{delivery, message::MessageId};
use postrider_store::{AuditTarget, Filter, ListQuery, PageCursor};

use super::{BulkCounts, BulkRequest, Error, Operator, audit::target};
use crate::list::{self, Detail};

/// How many messages are handled in one batch.
const BATCH_SIZE: usize = 1_000;

/// The messages that a request applies to.
#[derive(Clone)]
pub enum Selection {
    Ids(Vec<MessageId>),
    Filter(Box<Filter>),
}

/// The messages that are still to be handled.
pub(super) enum SelectedMessages {
    Ids(Vec<MessageId>),
    Matching { filter: Box<Filter>, is_eligible: fn(delivery::Status) -> bool, from: Option<PageCursor> },
    Nothing,
}

impl Operator {
    /// Replaces each alias (a second ID for a message) with the message's own ID, and describes the selection for the
    /// audit log. A filter selects only messages with a status for which `is_eligible` holds. After a preview, its
    /// messages take the place of the selection.
    pub(super) async fn select(
        &self,
        request: BulkRequest,
        is_eligible: fn(delivery::Status) -> bool,
    ) -> Result<(SelectedMessages, AuditTarget), Error> {
        let (selected, target) = match request.selection {
            Selection::Ids(ids) => {
                let ids = Vec::from_iter(BTreeSet::from_iter(self.without_aliases(&ids).await?));
                let target = target::ids(&ids);
                (SelectedMessages::Ids(ids), target)
            }
            Selection::Filter(filter) => {
                let target = target::messages(&filter);
                (SelectedMessages::matching(*filter, is_eligible), target)
            }
        };
        Ok((request.previewed.map_or(selected, SelectedMessages::Ids), target))
    }

    /// Returns the next batch, or `None` when no messages are left. Adds the subjects that it could not compare to
    /// `total`.
    pub(super) async fn next_batch(
        &self,
        selected: &mut SelectedMessages,
        total: &mut BulkCounts,
    ) -> Result<Option<Vec<MessageId>>, Error> {
        match std::mem::replace(selected, SelectedMessages::Nothing) {
            SelectedMessages::Nothing => Ok(None),
            SelectedMessages::Ids(mut ids) => {
                if ids.len() > BATCH_SIZE {
                    *selected = SelectedMessages::Ids(ids.split_off(BATCH_SIZE));
                }
                Ok(Some(ids))
            }
            SelectedMessages::Matching { filter, is_eligible, from } => {
                let query = ListQuery { filter: *filter, search: None };
                let page = list::page(&self.store.outbox, &query, Detail::Ids, from, BATCH_SIZE).await?;
                total.uncompared_subjects += page.uncompared_subjects;
                if page.next.is_some() {
                    *selected =
                        SelectedMessages::Matching { filter: query.filter.into(), is_eligible, from: page.next };
                }
                Ok(Some(page.messages.iter().flat_map(|row| row.targets_among(is_eligible)).collect()))
            }
        }
    }
}

impl SelectedMessages {
    /// The messages that match a filter and have a status for which `is_eligible` holds.
    pub(super) fn matching(filter: Filter, is_eligible: fn(delivery::Status) -> bool) -> Self {
        let filter = filter.for_action(is_eligible);
        filter.map_or(Self::Nothing, |filter| Self::Matching { filter: filter.into(), is_eligible, from: None })
    }
}
