//! Keeps a message with an unknown outcome from being sent again, or from failing, if delivery events show that the
//! provider has it. A message that got a server error is not sent again either. The store settles such messages.
//! A provider's answer to a retry can show the same, if it follows a lost reply.

use postrider_email::{
    delivery::{ProviderName, Round},
    message::{MessageId, RecipientIndex, UnknownOutcome},
};
use postrider_store::{ClaimedMessage, PartialReports};

use super::sender::Sender;
use postrider_chain::Chain;

impl Sender {
    /// Returns whether the round may go on. If not, the message is settled, or released with fewer open recipients.
    /// Runs no SQL statement for a message that was never tried.
    pub(crate) async fn ensure_not_reported(&self, chain: &Chain, claimed: &ClaimedMessage) -> bool {
        if claimed.state.untried && claimed.state.unknown_since.is_none() {
            return true;
        }
        let is_same_provider = claimed.try_first || claimed.state.unknown_outcome == UnknownOutcome::Hold;
        let window = chain.idempotency_window(&claimed.provider);
        let key_expiry = claimed.state.unknown_since.zip(window).map(|(since, window)| since + window);
        let knows_key = key_expiry.is_some_and(|expiry| self.outbox.clock().now() < expiry);
        let partial = if is_same_provider && knows_key { PartialReports::Ignore } else { PartialReports::Settle };

        let id = claimed.lease.id;
        match self.outbox.settle_reported(&[id.as_uuid()], partial).await {
            Ok(false) => return true,
            Ok(true) => self.settler.release(claimed.lease, claimed.lane).await,
            Err(error) => {
                tracing::warn!(message_id = %id, %error, "delivery events not read; the message is released");
                self.release_after_error(claimed, &error).await;
            }
        }
        false
    }

    /// Reads [`Offer::lost_replies`](postrider_chain::Offer::lost_replies) from the history, if they can matter.
    /// Returns `None` after it has released the message.
    pub(crate) async fn lost_replies(&self, chain: &Chain, claimed: &ClaimedMessage) -> Option<Vec<ProviderName>> {
        if claimed.state.unknown_since.is_none() || chain.idempotent_providers().is_empty() {
            return Some(Vec::new());
        }
        let id = claimed.lease.id;
        match self.outbox.lost_replies(id).await {
            Ok(providers) => Some(providers),
            Err(error) => {
                tracing::warn!(message_id = %id, %error, "earlier attempts not read; the message is released");
                self.release_after_error(claimed, &error).await;
                None
            }
        }
    }

    /// Reads [`Round::is_reported`]. An error counts as no, since the store looks at the events again after it has
    /// stored a failure.
    pub(crate) async fn is_reported(&self, id: MessageId, round: &Round, offered: &[RecipientIndex]) -> bool {
        round.lost_at().is_some() && self.outbox.is_reported(id, &round.still_open(offered)).await.unwrap_or(false)
    }
}
