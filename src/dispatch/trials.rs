//! Lets a client's message become the trial that tests whether a demoted provider delivers again.

use postrider_config::{Reloadable, Settings};
use postrider_email::{delivery::ProviderName, message::MessageId};
use postrider_shared_health::DemotionScope;
use postrider_store::Cluster;

use postrider_chain::DemotionPolicy;

/// Decides for all processes which message is a trial.
#[derive(Clone)]
pub struct Trials {
    /// Where the demotions are stored.
    pub cluster: Cluster,
    /// The settings, which give the [`DemotionPolicy`].
    pub settings: Reloadable<Settings>,
}

impl Trials {
    /// What the current settings say about demotions.
    pub(crate) fn policy(&self) -> DemotionPolicy {
        let settings = self.settings.get();
        DemotionPolicy {
            slow_after: settings.events.slow_after,
            has_test_emails: settings.checks.to.is_some(),
            send_slots: settings.dispatch.concurrency,
        }
    }

    /// Tries to make this message the trial, and returns whether it is.
    pub(crate) async fn claim(&self, provider: &ProviderName, scope: &DemotionScope, message_id: MessageId) -> bool {
        self.cluster.claim_trial(provider, scope, message_id).await.unwrap_or_else(|error| {
            tracing::debug!(provider = provider.as_str(), %error, "a trial was not claimed; a later message tries again");
            false
        })
    }
}
