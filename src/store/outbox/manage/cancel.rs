//! Cancels messages. `delivery/change.rs` says what that does to each.

use std::collections::HashSet;

use postrider_email::{
    delivery::{Canceler, Event, Status},
    message::{ClientId, MessageId},
};
use postrider_primitives::boxed;

use crate::{Change, Mode, Outbox, StoreError, outbox::change};

impl Outbox {
    /// Cancels messages as their application does, and returns the status of each, in input order. Returns `None` for
    /// unknown messages, and for those of other clients if `client` is given.
    ///
    /// Runs one SQL statement and one transaction. It is safe to retry.
    #[boxed]
    pub async fn cancel(
        &self,
        ids: &[MessageId],
        client: Option<&ClientId>,
    ) -> Result<Vec<Option<Status>>, StoreError> {
        self.hold_before_change().await?;
        let is_own = |change: &Change| client.is_none_or(|client| client.as_str() == change.client);
        let cancel = |change: &mut Change| {
            if is_own(change) {
                change.apply(Event::Canceled(Canceler::Application));
            }
        };
        let changes = self.change("cancel", &change::uuids(ids), Mode::Write, cancel).await?;
        self.trace_ends(&changes);
        let found = ids.iter().map(|id| change::find(&changes, *id).filter(|change| is_own(change)));
        Ok(found.map(|change| Some(change?.message.row.status)).collect())
    }

    /// Cancels messages of any client as an operator does, and also their automatic copies that are still to be made.
    /// Returns for each one that it changed whether it may have been sent. A retry after a lost reply returns only the
    /// messages that the first try did not cancel.
    #[boxed]
    pub async fn cancel_many(&self, ids: &[MessageId], mode: Mode) -> Result<Vec<bool>, StoreError> {
        self.hold_before_change().await?;
        let awaiting: HashSet<_> = self.awaiting_copy(ids).await?.into_iter().map(|(id, _)| id.as_uuid()).collect();
        let cancel = |change: &mut Change| {
            if awaiting.contains(&change.id) {
                change.apply(Event::AutomaticCopyCanceled);
            }
            change.apply(Event::Canceled(Canceler::Operator));
        };
        let changes = self.change("cancel", &change::uuids(ids), mode, cancel).await?;
        if mode == Mode::Write {
            self.trace_ends(&changes);
        }
        let canceled = changes.iter().filter(|change| change.is_applied());
        // Of a finished message, only the automatic copy was canceled.
        Ok(canceled.map(|change| !change.before.status.is_finished() && change.message.may_have_been_sent()).collect())
    }
}
