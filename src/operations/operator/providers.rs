//! Shows operators the state of the providers, and the queues that wait for them.

use std::time::Duration;

use postrider_email::message::{EmailAddress, MessageId};
use postrider_monitoring::readiness::DatabaseState;
use postrider_primitives::boxed;
use postrider_shared_health::ChainCondition;
use postrider_store::{Backlog, Dispatchers};
use tokio::time::timeout;

use super::{Error, Operator};
use crate::{
    providers::{BackupCoverage, ProviderSummary, chain_conditions, in_chain_order},
    queues::{Queue, QueueFacts},
};

/// A queue is shown once it takes this long.
const LONG_QUEUE: Duration = Duration::from_mins(2);

const QUEUES_TIMEOUT: Duration = Duration::from_secs(3);

impl Operator {
    /// The providers of all processes, by name.
    #[boxed]
    pub async fn providers(&self) -> Result<Vec<ProviderSummary>, Error> {
        Ok(ProviderSummary::read_all(&self.store, &self.settings()).await?)
    }

    #[boxed]
    pub async fn providers_in_chain_order(&self) -> Result<Vec<ProviderSummary>, Error> {
        Ok(in_chain_order(self.providers().await?, &self.settings()))
    }

    /// The sender of the latest failed attempt whom the provider still refuses. A test email from that address ends this.
    #[boxed]
    pub async fn refused_sender(&self, name: &str) -> Result<Option<EmailAddress>, Error> {
        let providers = self.providers().await?;
        let Some(provider) = providers.iter().find(|provider| provider.name == name) else { return Ok(None) };
        let attempts = self.store.checks.failed_attempts(name).await?;
        let ids = Vec::from_iter(attempts.iter().filter_map(|attempt| MessageId::from_uuid(attempt.message_id).ok()));
        let summaries = self.store.outbox.summaries(&ids).await?;
        let mut senders = ids.iter().filter_map(|id| EmailAddress::parse(&summaries.get(id)?.sender).ok());
        Ok(senders.find(|sender| provider.refuses(sender)))
    }

    /// Returns, for each chain in the settings, which of its providers are working, failing, untested or off. If this
    /// process has no chains, it uses the chains that the dispatchers have stored.
    pub fn chains(&self, providers: &[ProviderSummary]) -> Vec<ChainCondition> {
        chain_conditions(&self.settings(), providers)
    }

    /// The coverage of each chain that has a backup and has sent an email. Runs at most one SQL statement.
    #[boxed]
    pub async fn backup_coverage(&self, providers: &[ProviderSummary]) -> Result<Vec<BackupCoverage>, Error> {
        Ok(BackupCoverage::read_all(&self.store, &self.settings(), providers).await?)
    }

    /// The queues that will take some minutes. Runs no statement unless several messages wait. Returns none if the
    /// database is slow, so that an operator can still see and pause the lanes.
    #[boxed]
    pub async fn long_queues(&self, backlog: &Backlog) -> Vec<Queue> {
        if backlog.waiting() < 2 {
            return Vec::new();
        }
        timeout(QUEUES_TIMEOUT, self.read_long_queues(backlog)).await.ok().and_then(Result::ok).unwrap_or_default()
    }

    /// Whether this process cannot use its database. No email is known to leave then.
    fn has_database_fault(&self) -> bool {
        self.process.get().is_some_and(|process| process.readiness.database != DatabaseState::Healthy)
    }

    async fn read_long_queues(&self, backlog: &Backlog) -> Result<Vec<Queue>, Error> {
        if self.has_database_fault() || matches!(self.store.cluster.dispatchers().await?, Dispatchers::Stopped { .. }) {
            return Ok(Vec::new());
        }
        let facts = QueueFacts {
            settings: &self.settings(),
            providers: &self.providers_in_chain_order().await?,
            lanes: &self.store.outbox.list_lanes().await?,
            backlog,
            last_hour: &self.store.statistics.read(1).await?,
            now: self.store.outbox.clock().now(),
        };
        Ok(facts.queues().into_iter().filter(|queue| queue.waiting > 1 && queue.remaining() >= LONG_QUEUE).collect())
    }
}
