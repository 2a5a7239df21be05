//! Turns providers on and off, and pauses and resumes lanes.

use postrider_email::{
    delivery::ProviderName,
    message::{ClientId, Priority},
};
use postrider_primitives::boxed;
use postrider_shared_health::ProviderMode;
use postrider_store::{Actor, AuditAction, LaneMode};

use super::{Error, Operator, audit::target};
use crate::providers::ProviderSummary;

/// Names a lane, which need not exist yet.
pub struct LaneName {
    pub chain: String,
    pub priority: Priority,
    pub client: ClientId,
}

impl Operator {
    /// Sets a provider's mode in all processes: on, off, or drain (no new messages). `On` also clears the provider's
    /// recorded problems. The dispatchers then end the backoff of the messages that it was the last to try.
    #[boxed]
    pub async fn set_provider_mode(
        &self,
        actor: &Actor,
        provider: &str,
        mode: ProviderMode,
    ) -> Result<ProviderSummary, Error> {
        let name = ProviderName::new(provider);
        let states = self.store.cluster.provider_states().await?;
        let before = states.into_iter().find(|state| state.provider == name).ok_or_else(unknown_provider)?;
        let target = target::described(format!("provider {provider}: {}", mode.as_str()));
        let entry = self.begin_audit(actor, AuditAction::SetProviderMode, target).await?;
        let update = async {
            let state = self.store.cluster.set_provider_mode(&name, mode).await?.ok_or_else(unknown_provider)?;
            if mode == ProviderMode::On {
                self.store.checks.clear_failures(&name).await?;
            }
            tracing::info!(provider, mode = mode.as_str(), "a provider's mode was set");
            self.notifier.provider_modes_changed();
            Ok::<_, Error>(state)
        };
        let result = match (before.mode, mode) {
            (ProviderMode::On, ProviderMode::On) => "was on; recorded problems cleared".to_owned(),
            (before, mode) => format!("{}, was {}", mode.as_str(), before.as_str()),
        };
        let state = entry.close(update.await, |_| result).await?;
        ProviderSummary::read(&self.store, &self.settings(), &[state]).await?.pop().ok_or_else(unknown_provider)
    }

    /// Pauses or resumes a lane in all processes. Fails if the chain has no lane and is in no process's settings.
    #[boxed]
    pub async fn set_lane_mode(&self, actor: &Actor, lane: LaneName, mode: LaneMode) -> Result<(), Error> {
        let LaneName { chain, priority, client } = lane;
        let outbox = &self.store.outbox;
        if chain.contains('\0') || !outbox.knows_chain(&chain).await? {
            return Err(unknown_chain());
        }

        let paused = mode == LaneMode::Paused;
        let (verb, result) = if paused { ("pause", "paused") } else { ("resume", "resumed") };
        let description = format!("chain {chain}, priority {}, client {client}: {verb}", priority.as_str());
        let entry = self.begin_audit(actor, AuditAction::SetLaneMode, target::described(description)).await?;
        let update = async {
            if !outbox.set_lane_mode(&chain, priority, &client, mode).await? {
                return Err(unknown_chain());
            }
            tracing::info!(
                chain,
                priority = priority.as_str(),
                client = client.as_str(),
                paused,
                "a lane's mode was set"
            );
            self.notifier.lanes_changed();
            Ok(())
        };
        entry.close(update.await, |()| result.to_owned()).await
    }
}

fn unknown_provider() -> Error {
    Error::invalid("provider", "is not a provider of any process")
}

fn unknown_chain() -> Error {
    Error::invalid("chain", "is not the chain of any message or process")
}
