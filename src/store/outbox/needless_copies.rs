//! Keeps a copy from the recipients who have received the first email since the copy was made.

use postrider_email::{
    delivery::{Event, Reach},
    message::{MessageId, RecipientIndex, address_key},
};
use uuid::Uuid;

use super::change;
use crate::{Change, Mode, Outbox, StoreError};

/// An unfinished copy, and a message that it descends from.
struct UnfinishedCopy {
    first_id: Uuid,
    id: Uuid,
    is_exclusive: bool,
}

impl Outbox {
    /// Does that for the copies of these distinct messages. Runs one SQL statement if none of them is unfinished.
    pub(crate) async fn cancel_needless_copies(&self, first_ids: &[Uuid]) -> Result<(), StoreError> {
        if first_ids.is_empty() {
            return Ok(());
        }
        let statement = || sqlx::query_file_as!(UnfinishedCopy, "outbox/needless_copies.sql", first_ids);
        let mut copies = self.database.general_pool.fetch_all_with_retries("cancel", statement).await?;
        let first_ids = Vec::from_iter(copies.iter().map(|copy| copy.first_id));
        let mut firsts = self.read_stored("cancel", &first_ids).await?;
        firsts.retain(|first| first.message.reports.iter().any(|report| report.event.kind.shows_delivery()));
        copies.retain(|copy| change::position(&firsts, copy.first_id).is_some());

        let spare = |change: &mut Change| {
            let links = Vec::from_iter(copies.iter().filter(|copy| copy.id == change.id));
            let has_first = |address: &String| links.iter().any(|copy| copy.is_needless(address, &firsts));
            let indexed = (0..).map(RecipientIndex).zip(&change.addresses);
            let reached = Vec::from_iter(indexed.filter(|(_, address)| has_first(address)).map(|(index, _)| index));
            if !reached.is_empty() {
                change.apply(Event::FirstArrived(&reached));
            }
        };
        let changes =
            self.change("cancel", &Vec::from_iter(copies.iter().map(|copy| copy.id)), Mode::Write, spare).await?;
        self.trace_ends(&changes);
        let count = changes.iter().filter(|change| change.is_applied()).count();
        if count > 0 {
            tracing::info!(count, "copies were kept from recipients whose first emails have arrived");
        }
        Ok(())
    }
}

impl UnfinishedCopy {
    /// A bulk or automatic resend makes a copy only for an email that has not arrived. Any other copy is sent on purpose
    /// if the delivery was known when it was made.
    fn is_needless(&self, address: &str, firsts: &[Change]) -> bool {
        let Some(first) = change::position(firsts, self.first_id).map(|index| &firsts[index]) else { return false };
        let history = first.message.history();
        let mut indexed = history.recipients().zip(&first.addresses);
        let Some((recipient, _)) = indexed.find(|(_, own)| address_key(own) == address_key(address)) else {
            return false;
        };
        let was_known = history.reports.iter().any(|report| {
            report.recipient_index == Some(recipient)
                && report.event.kind.shows_delivery()
                && MessageId::from_uuid(self.id)
                    .is_ok_and(|copy| report.received_at.truncate_to_millisecond() <= copy.time())
        });
        history.reach(recipient) == Reach::Delivered && (self.is_exclusive || !was_known)
    }
}
