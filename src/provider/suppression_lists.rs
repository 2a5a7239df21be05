//! Removes addresses from the providers' own suppression lists, the lists of addresses that they refuse to send to.

use std::sync::Arc;

use futures_util::future::join_all;
use postrider_email::{
    delivery::{ProviderName, SuppressionReason},
    message::EmailAddress,
};

use super::{Provider, Removal};

/// Selects the lists from which an address is removed. The default is all of them.
#[derive(Clone, Debug, Default)]
pub struct ListSelection {
    /// For providers that keep separate lists for each sending domain.
    pub sender_domain: Option<String>,
    /// Selects only the lists for this reason.
    pub reason: Option<SuppressionReason>,
    /// The provider that reported the address for that reason.
    pub reported_by: Option<ProviderName>,
}

impl ListSelection {
    /// Whether a provider's list is selected. `holds` is the reason of its entries, or `None` if it mixes reasons.
    pub(crate) fn includes(&self, provider: &ProviderName, holds: Option<SuppressionReason>) -> bool {
        match (self.reason, holds) {
            (None, _) => true,
            (Some(reason), Some(holds)) => reason == holds,
            // Another provider may have the address because its owner unsubscribed or complained.
            (Some(_), None) => self.reported_by.as_ref() == Some(provider),
        }
    }
}

/// The suppression lists of all configured providers.
#[derive(Clone, Default)]
pub struct ProviderLists(pub Vec<Arc<dyn Provider>>);

impl ProviderLists {
    /// Removes an address from the selected lists of all providers concurrently. Providers without such a list are left
    /// out of the result.
    pub async fn remove(&self, address: &EmailAddress, lists: &ListSelection) -> Vec<(ProviderName, Removal)> {
        let mut removals = Vec::new();
        for provider in &self.0 {
            if let Some(removal) = provider.unsuppress(address, lists) {
                removals.push(async { (provider.name().clone(), removal.await) });
            }
        }
        join_all(removals).await
    }
}
