//! Stores an operator's word that messages were sent.

use postrider_email::{delivery::Event, message::MessageId};
use postrider_primitives::boxed;

use crate::{Change, Mode, Outbox, StoreError, outbox::change};

impl Outbox {
    /// Confirms messages with this text, and returns those that exist. Runs one transaction for every few hundred.
    #[boxed]
    pub async fn confirm(&self, ids: &[MessageId], text: &str, mode: Mode) -> Result<Vec<Change>, StoreError> {
        self.change("settle", &change::uuids(ids), mode, |change| change.apply(Event::Confirmed(text))).await
    }
}
