//! Finds and removes the suppression entries that would block a retry or a copy.

use super::{AddressRemoval, EntryRemoval, Error, Operator, PAGE_LIMIT, suppressions::RemovedAddress};
use crate::{
    delivery::{RecipientState, SuppressionEntry},
    message::{ClientId, EmailAddress},
    status::{self, Recipient},
    store::{Actor, MessageStatus, SuppressionCursor, SuppressionFilter},
};

/// The recipients of a retry that are suppressed for the message's client.
#[derive(Default)]
pub(crate) struct SuppressedOnRetry {
    /// Each address with its entries: the client's own, the one for all clients, or both.
    pub recipients: Vec<(EmailAddress, Vec<SuppressionEntry>)>,
    /// Whether the retry also has recipients that are not suppressed.
    pub has_others: bool,
}

impl Operator {
    /// Finds the suppressed recipients that a retry would skip. The result is empty unless the message has failed.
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
        // If a recipient was suppressed before, the message does not ignore the list. That saves reading its content.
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

    /// Returns the suppression entries that block this client's emails to these addresses.
    pub(crate) async fn suppressions_of(
        &self,
        client: &ClientId,
        addresses: &[EmailAddress],
    ) -> Result<Vec<SuppressionEntry>, Error> {
        let addresses = Some(addresses.iter().map(EmailAddress::key).collect());
        let filter = SuppressionFilter { addresses, client: Some(client.clone()), ..SuppressionFilter::default() };
        Ok(self.store.suppressions.list(&filter, &SuppressionCursor::default(), PAGE_LIMIT).await?)
    }

    /// Lets a client send to an address again, by removing the client's own entry and the one for all clients. If other
    /// clients have entries, those stay, and the address also stays on the providers' lists.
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
