//! Retries failed messages. It reads their copies under the same lock, so that nobody gets both a retry and a copy.

use std::time::Duration;

use postrider_email::{
    delivery::{Event, Retry},
    message::{MessageId, RecipientIndex},
};
use postrider_primitives::boxed;
use uuid::Uuid;

use crate::{
    Change, Extent, Mode, Outbox, RecipientCopy, StoreError,
    outbox::{change, copy_links},
};

/// How to retry failed messages.
#[derive(Clone, Copy, Debug)]
pub struct RetryOptions {
    /// Whether to include messages of unknown outcome, which may then arrive twice.
    pub include_outcome_unknown: bool,
    /// Whether to include a sensitive email whose longest wait is over. Only a retry by its ID does.
    pub include_too_old: bool,
    /// The maximum total wait of the messages, counted from this retry.
    pub longest_wait: Duration,
    pub mode: Mode,
}

impl Outbox {
    /// Retries these messages, lowest ID first, and returns those that it has looked at. Runs one transaction for every
    /// few hundred. After a lost reply, the messages of the first try count as skipped.
    #[boxed]
    pub async fn retry(&self, ids: &[MessageId], options: RetryOptions) -> Result<Vec<Change>, StoreError> {
        let mut all = Vec::new();
        for ids in &change::batches(&change::uuids(ids)) {
            all.extend(self.database.general_pool.with_retries("retry", || self.try_retry(ids, options)).await?);
        }
        Ok(all)
    }

    async fn try_retry(&self, ids: &[Uuid], options: RetryOptions) -> sqlx::Result<Vec<Change>> {
        let (mut tx, mut changes) = change::begin(&self.database, ids, options.mode, Extent::History).await?;
        let links = copy_links::read(&mut tx, &copy_links::failed_among(&changes)).await?;
        let relatives = change::read(&mut tx, &change::uuids(&links.relatives()), Extent::History).await?;
        for change in &mut changes {
            let Ok(id) = MessageId::from_uuid(change.id) else { continue };
            let copied = links.copied(id, change.message.history());
            let is_served =
                |one: &RecipientIndex| links.copies_for(id, *one).iter().any(|copy| stands(copy, &relatives));
            change.apply(Event::Retried(Retry {
                includes_unknown: options.include_outcome_unknown,
                includes_too_old: options.include_too_old,
                longest_wait: options.longest_wait,
                is_copy: links.original_of(id).is_some(),
                served: &Vec::from_iter(copied.iter().copied().filter(is_served)),
                copied: &copied,
            }));
        }
        self.commit(tx, &mut changes, options.mode).await.map(|()| changes)
    }
}

/// Whether a copy has reached its recipient, may have, or is on its way. Nobody knows about one that is removed.
fn stands(link: &RecipientCopy, relatives: &[Change]) -> bool {
    let copy = link.copy.and_then(|(id, recipient)| Some((&change::find(relatives, id)?.message, recipient)));
    copy.is_none_or(|(copy, recipient)| {
        copy.history().may_have(recipient) || (copy.row.status.is_queued() && copy.open().contains(&recipient))
    })
}
