//! Removes addresses from the providers' own suppression lists, the lists of addresses that they refuse to send to.

use std::sync::Arc;

use futures_util::future::join_all;
use postrider_email::{delivery::ProviderName, message::EmailAddress};

use super::{Provider, Removal};

/// The suppression lists of all configured providers.
#[derive(Clone, Default)]
pub struct ProviderLists(pub Vec<Arc<dyn Provider>>);

impl ProviderLists {
    /// Removes an address from the lists of all providers concurrently. Providers without a list are left out of the
    /// result. `sender_domain` is for providers that keep a separate list for each sending domain.
    pub async fn remove(&self, address: &EmailAddress, sender_domain: Option<&str>) -> Vec<(ProviderName, Removal)> {
        let mut removals = Vec::new();
        for provider in &self.0 {
            if let Some(removal) = provider.unsuppress(address, sender_domain) {
                removals.push(async { (provider.name().clone(), removal.await) });
            }
        }
        join_all(removals).await
    }
}
