//! The suppression lists that providers keep themselves.

use std::sync::Arc;

use futures_util::future::join_all;

use super::{Provider, Removal};
use crate::{delivery::ProviderName, message::EmailAddress};

/// The suppression lists of all configured providers.
#[derive(Clone, Default)]
pub struct ProviderLists(pub Vec<Arc<dyn Provider>>);

impl ProviderLists {
    /// Removes an address at all providers concurrently. Providers without a list have no result.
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
