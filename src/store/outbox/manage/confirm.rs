//! Stores an operator's word that messages were sent.

use postrider_email::{delivery::Event, message::MessageId};
use postrider_primitives::boxed;
use uuid::Uuid;

use crate::{Change, Extent, Mode, Outbox, StoreError, outbox::change};

impl Outbox {
    /// Confirms messages with this text, and returns those that exist. Runs one transaction for every few hundred.
    #[boxed]
    pub async fn confirm(&self, ids: &[MessageId], text: &str, mode: Mode) -> Result<Vec<Change>, StoreError> {
        let mut all = Vec::new();
        for ids in &change::batches(&change::uuids(ids)) {
            all.extend(self.database.general_pool.with_retries("settle", || self.try_confirm(ids, text, mode)).await?);
        }
        Ok(all)
    }

    async fn try_confirm(&self, ids: &[Uuid], text: &str, mode: Mode) -> sqlx::Result<Vec<Change>> {
        let (mut tx, mut changes) = change::begin(&self.database, ids, mode, Extent::History).await?;
        changes.iter_mut().for_each(|change| change.apply(Event::Confirmed(text)));
        let confirmed = Vec::from_iter(changes.iter().filter(|change| change.is_applied() && mode == Mode::Write));
        let bounces = Box::pin(self.events.record_withheld(&mut tx, &confirmed)).await?;
        self.commit(tx, &changes, mode).await?;
        self.events.count_stored(bounces);
        Ok(changes)
    }
}
