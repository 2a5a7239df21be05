//! Finds and removes the suppression entries that would block a retry or a copy.

use postrider_email::{
    delivery::SuppressionEntry,
    message::{ClientId, EmailAddress},
};
use postrider_primitives::boxed;
use postrider_store::{Actor, MessageStatus, SuppressionCursor, SuppressionFilter};

use super::{AddressRemoval, EntryRemoval, Error, MAX_PAGE_SIZE, Operator, suppressions::RemovedAddress};
use crate::status::{self, Recipient};

/// The recipients of a retry that are suppressed for the message's client.
#[derive(Default)]
pub struct SuppressedOnRetry {
    /// Each address with its suppression entries: the client's own entry, the entry for all clients, or both.
    pub recipients: Vec<(EmailAddress, Vec<SuppressionEntry>)>,
    /// Whether the retry also has recipients that are not suppressed.
    pub has_others: bool,
}

impl Operator {
    /// Finds the suppressed recipients that a retry would skip. The result is empty unless the message has failed.
    #[boxed]
    pub async fn suppressed_on_retry(&self, message: &MessageStatus) -> Result<SuppressedOnRetry, Error> {
        let all = status::recipients(message);
        let addresses: Vec<EmailAddress> =
            status::retried_recipients(message).iter().map(|(_, recipient)| recipient.address.clone()).collect();
        if !message.status.is_failed() || addresses.is_empty() {
            return Ok(SuppressedOnRetry::default());
        }

        let entries = self.find_suppressions(&message.client, &addresses).await?;
        if entries.is_empty() {
            return Ok(SuppressedOnRetry::default());
        }
        // A message can opt out of the suppression list, and finding that out requires reading its content. If an
        // earlier round has skipped a recipient as suppressed, the message has clearly not opted out, so the read is
        // skipped.
        let was_suppressed = all.iter().any(Recipient::is_suppressed);
        if !was_suppressed && self.store.outbox.ignores_suppression(message.id).await? {
            return Ok(SuppressedOnRetry::default());
        }

        let mut recipients = Vec::new();
        for address in &addresses {
            let key = address.key();
            let address_entries: Vec<_> = entries.iter().filter(|entry| entry.address == key).cloned().collect();
            if !address_entries.is_empty() {
                recipients.push((address.clone(), address_entries));
            }
        }
        Ok(SuppressedOnRetry { has_others: recipients.len() < addresses.len(), recipients })
    }

    /// Returns the suppression entries that block this client's emails to these addresses.
    #[boxed]
    pub async fn find_suppressions(
        &self,
        client: &ClientId,
        addresses: &[EmailAddress],
    ) -> Result<Vec<SuppressionEntry>, Error> {
        let addresses = Some(addresses.iter().map(EmailAddress::key).collect());
        let filter = SuppressionFilter { addresses, client: Some(client.clone()), ..SuppressionFilter::default() };
        Ok(self.store.suppressions.list(&filter, &SuppressionCursor::default(), MAX_PAGE_SIZE).await?)
    }

    /// Lets a client send to an address again, by removing the client's own entry and the entry for all clients. If
    /// other clients have entries, those entries stay, and the address also stays on the providers' lists. With
    /// `local_only`, the providers' own suppression lists are never changed.
    #[boxed]
    pub async fn unsuppress_for_client(
        &self,
        actor: &Actor,
        client: &ClientId,
        address: &EmailAddress,
        local_only: bool,
    ) -> Result<RemovedAddress, Error> {
        let address_filter = SuppressionFilter { address: Some(address.clone()), ..Default::default() };
        let entries =
            self.store.suppressions.list(&address_filter, &SuppressionCursor::default(), MAX_PAGE_SIZE).await?;
        let (applicable, others): (Vec<_>, Vec<_>) =
            entries.into_iter().partition(|entry| entry.client.as_ref().is_none_or(|owner| owner == client));
        if others.is_empty() {
            let request = AddressRemoval {
                address: address.clone(),
                client: None,
                only_for_all_clients: false,
                local_only,
                lists: Default::default(),
            };
            return self.unsuppress_address(actor, request).await;
        }
        let mut count = 0;
        for SuppressionEntry { client: owner, .. } in applicable {
            let only_for_all_clients = owner.is_none();
            let filter = SuppressionFilter { client: owner, ..address_filter.clone() };
            let request = EntryRemoval { filter, only_for_all_clients, dry_run: false };
            let first_page_token = "";
            let (removed, _page) = self.remove_matching_entries(actor, request, first_page_token).await?;
            count += removed;
        }
        Ok(RemovedAddress { count, has_other_entries: true, providers: Vec::new() })
    }
}
