//! Cancels messages. `delivery/change.rs` says what that does to each.

use postrider_email::{
    delivery::{Canceler, Event, Status},
    message::{ClientId, MessageId},
};
use postrider_primitives::boxed;
use uuid::Uuid;

use crate::{
    Change, Extent, Mode, Outbox, StoreError,
    outbox::{change, copy_links},
};

impl Outbox {
    /// Cancels messages as their application does, and returns the status of each, in input order. Returns `None` for
    /// unknown messages, and for those of other clients if `client` is given.
    ///
    /// It also cancels their copies, and the copies of those. It is safe to retry.
    #[boxed]
    pub async fn cancel(
        &self,
        ids: &[MessageId],
        client: Option<&ClientId>,
    ) -> Result<Vec<Option<Status>>, StoreError> {
        let changes = self.cancel_as_application(ids, client, Mode::Write).await?;
        Ok(ids.iter().map(|id| Some(change::find(&changes, *id)?.message.row.status)).collect())
    }

    /// Like [`cancel`](Self::cancel), with the result of [`cancel_many`](Self::cancel_many).
    #[boxed]
    pub async fn cancel_own(
        &self,
        ids: &[MessageId],
        client: &ClientId,
        mode: Mode,
    ) -> Result<Vec<(Uuid, bool)>, StoreError> {
        Ok(canceled(&self.cancel_as_application(ids, Some(client), mode).await?).collect())
    }

    /// Returns only the client's messages.
    async fn cancel_as_application(
        &self,
        ids: &[MessageId],
        client: Option<&ClientId>,
        mode: Mode,
    ) -> Result<Vec<Change>, StoreError> {
        self.hold_before_change().await?;
        let is_own = |change: &Change| client.is_none_or(|client| client.as_str() == change.client);
        let cancel = |change: &mut Change| {
            if is_own(change) {
                change.apply(Event::Canceled(Canceler::Application));
            }
        };
        let mut changes = self.change("cancel", &change::uuids(ids), mode, cancel).await?;
        changes.retain(is_own);
        if mode == Mode::Write {
            self.trace_ends(&changes);
            self.cancel_copies(changes.iter().filter_map(|change| MessageId::from_uuid(change.id).ok()).collect())
                .await?;
        }
        Ok(changes)
    }

    /// A copy that was planned before a cancellation is not stored after it. So once a message is canceled, its copies
    /// can be read without a lock.
    async fn cancel_copies(&self, mut latest: Vec<MessageId>) -> Result<(), StoreError> {
        while !latest.is_empty() {
            let links = self.copy_links(&latest).await?;
            latest = latest.iter().flat_map(|first| links.direct_copies(*first)).collect();
            let cancel = |change: &mut Change| change.apply(Event::Canceled(Canceler::Application));
            self.trace_ends(&self.change("cancel", &change::uuids(&latest), Mode::Write, cancel).await?);
        }
        Ok(())
    }

    /// Cancels messages of any client as an operator does, and also their automatic copies that are still to be made.
    /// Returns the messages that it has changed, each with whether it may have been sent. A retry after a lost reply
    /// returns only those that the first try did not cancel.
    #[boxed]
    pub async fn cancel_many(&self, ids: &[MessageId], mode: Mode) -> Result<Vec<(Uuid, bool)>, StoreError> {
        self.hold_before_change().await?;
        let mut all = Vec::new();
        for ids in &change::batches(&change::uuids(ids)) {
            let changes = self.database.general_pool.with_retries("cancel", || self.try_cancel(ids, mode)).await?;
            if mode == Mode::Write {
                self.trace_ends(&changes);
            }
            all.extend(canceled(&changes));
        }
        Ok(all)
    }

    async fn try_cancel(&self, ids: &[Uuid], mode: Mode) -> sqlx::Result<Vec<Change>> {
        let (mut tx, mut changes) = change::begin(&self.database, ids, mode, Extent::History).await?;
        let reported = Vec::from_iter(changes.iter().filter(|one| !one.message.reports.is_empty()).map(|one| one.id));
        let mut awaiting = copy_links::awaiting(&mut tx, &reported).await?;
        // The job may have made its copy just before the lock. That copy is then canceled like any message.
        let links = copy_links::read(&mut tx, &Vec::from_iter(awaiting.iter().map(|(id, _)| *id))).await?;
        awaiting.retain(|(id, recipient)| !links.is_sent_again(*id, *recipient));
        for change in &mut changes {
            if awaiting.iter().any(|(id, _)| id.as_uuid() == change.id) {
                change.apply(Event::AutomaticCopyCanceled);
            }
            change.apply(Event::Canceled(Canceler::Operator));
        }
        self.commit(tx, &mut changes, mode).await.map(|()| changes)
    }
}

/// The messages that were canceled, each with whether it may have been sent.
fn canceled(changes: &[Change]) -> impl Iterator<Item = (Uuid, bool)> {
    // Of a finished message, only the automatic copy was canceled.
    let may_be_sent = |one: &Change| !one.before.status.is_finished() && one.message.may_have_been_sent();
    changes.iter().filter(|one| one.is_applied()).map(move |one| (one.id, may_be_sent(one)))
}
