//! Finds the entries of the suppression list that keep a retry or a copy from its recipients, and removes them.

use super::{AddressRemoval, EntryRemoval, Error, Operator, PAGE_LIMIT, suppressions::RemovedAddress};
use crate::{
    delivery::{RecipientState, SuppressionEntry},
    message::{ClientId, EmailAddress},
    status::{self, Recipient},
    store::{Actor, MessageStatus, SuppressionCursor, SuppressionFilter},
};

/// The recipients that a retry would be for, as far as they are suppressed for the message's client.
#[derive(Default)]
pub(crate) struct SuppressedOnRetry {
    /// Each with its entries: that of the client, that for all clients, or both.
    pub recipients: Vec<(EmailAddress, Vec<SuppressionEntry>)>,
    /// Whether the retry would be for other recipients too.
    pub has_others: bool,
}

impl Operator {
    /// Empty unless the message has failed.
    pub(crate) async fn suppressed_on_retry(&self, message: &MessageStatus) -> Result<SuppressedOnRetry, Error> {
        let all = status::recipients(message);
        // As in `retry.sql`: if no recipient is open, the rejected ones are tried again.
        let has_open = all.iter().any(|recipient| recipient.state == RecipientState::Open);
        let retried = if has_open { RecipientState::Open } else { RecipientState::Rejected };
        let addresses: Vec<EmailAddress> =
            all.iter().filter(|each| each.state == retried).map(|each| each.address.clone()).collect();
        if !message.status.is_failed() || addresses.is_empty() {
            return Ok(SuppressedOnRetry::default());
        }
        let entries = self.suppressions_of(&message.client, &addresses).await?;
        // A message with a suppressed recipient does not ignore the list, so its content need not be read.
        if entries.is_empty() || (!all.iter().any(Recipient::is_suppressed) && self.ignores_list(message).await?) {
            return Ok(SuppressedOnRetry::default());
        }
        let with_entries = addresses.iter().filter_map(|address| {
            let key = address.key();
            let own: Vec<_> = entries.iter().filter(|entry| entry.address == key).cloned().collect();
            (!own.is_empty()).then(|| (address.clone(), own))
        });
        let recipients: Vec<_> = with_entries.collect();
        Ok(SuppressedOnRetry { has_others: recipients.len() < addresses.len(), recipients })
    }

    /// The entries of the suppression list that keep this client's emails from these addresses.
    pub(crate) async fn suppressions_of(
        &self,
        client: &ClientId,
        addresses: &[EmailAddress],
    ) -> Result<Vec<SuppressionEntry>, Error> {
        let addresses = Some(addresses.iter().map(EmailAddress::key).collect());
        let filter = SuppressionFilter { addresses, client: Some(client.clone()), ..SuppressionFilter::default() };
        Ok(self.store.suppressions.list(&filter, &SuppressionCursor::default(), PAGE_LIMIT).await?)
    }

    /// Lets a client write to an address again: removes its own entry and that for all clients. The entries of other
    /// clients stay, and then the providers keep the address too.
    pub(crate) async fn remove_suppression_for(
        &self,
        actor: &Actor,
        client: &ClientId,
        address: &EmailAddress,
        local_only: bool,
    ) -> Result<RemovedAddress, Error> {
        let of_address = SuppressionFilter { address: Some(address.clone()), ..Default::default() };
        let entries = self.store.suppressions.list(&of_address, &SuppressionCursor::default(), PAGE_LIMIT).await?;
        let (applying, others): (Vec<_>, Vec<_>) =
            entries.into_iter().partition(|entry| entry.client.as_ref().is_none_or(|owner| owner == client));
        if others.is_empty() {
            let request = AddressRemoval { address: address.clone(), client: None, local_only, sender_domain: None };
            return self.remove_suppression(actor, request).await;
        }
        let mut count = 0;
        for SuppressionEntry { client, .. } in applying {
            let only_for_all_clients = client.is_none();
            let filter = SuppressionFilter { client, ..of_address.clone() };
            let request = EntryRemoval { filter, only_for_all_clients, dry_run: false };
            count += self.remove_suppressions(actor, request, "").await?.0;
        }
        Ok(RemovedAddress { count, has_other_entries: true, providers: Vec::new() })
    }

    async fn ignores_list(&self, message: &MessageStatus) -> Result<bool, Error> {
        Ok(self.store.outbox.ignores_suppression(message.id).await?)
    }
}
