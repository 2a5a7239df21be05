//! Settles unknown outcomes by delivery events, which count as late outcomes.
//!
//! The event and the unknown outcome may be stored in any order, or concurrently. So whoever has committed one of them
//! looks for the other. The dispatcher looks once more before it sends such a message again.

use postrider_email::{
    delivery::{Event, PartialReports},
    message::{MessageId, RecipientIndex},
};
use postrider_primitives::boxed;
use uuid::Uuid;

use crate::{Change, EarlierAttempts, Mode, Outbox, StoreError};

impl Outbox {
    /// Settles the unknown outcomes of these messages as far as their events allow, and returns whether that has changed
    /// a message. Runs one SQL statement if none has an event.
    #[boxed]
    pub async fn settle_reported(&self, ids: &[Uuid], partial: PartialReports) -> Result<bool, StoreError> {
        let settle = |change: &mut Change| change.apply(Event::Reported(partial));
        // Most events have nothing to settle, and must not wait for the lock of their message.
        let mut found = self.change("recover", &self.with_reports(ids).await?, Mode::DryRun, settle).await?;
        found.retain(Change::is_applied);
        let ids = Vec::from_iter(found.iter().map(|change| change.id));
        let mut settled = self.change("settle", &ids, Mode::Write, settle).await?;
        settled.retain(Change::is_applied);
        for change in &settled {
            tracing::info!(message_id = %change.id, "a delivery event has settled an unknown outcome");
        }
        Ok(!settled.is_empty())
    }

    /// Like [`settle_reported`](Self::settle_reported), for callers whose own work must go on after an error. No
    /// duplicate follows from that, since the dispatcher looks again before it sends.
    pub(super) async fn try_settle_reported(&self, ids: &[Uuid]) {
        if let Err(error) = self.settle_reported(ids, PartialReports::Ignore).await {
            tracing::warn!(%error, messages = ids.len(), "unknown outcomes were not compared with delivery events");
        }
    }

    /// Whether events show that the provider has the email for all these recipients. The caller holds the lease, and
    /// its attempt has ended with an unknown outcome. Runs one SQL statement if there is no event.
    #[boxed]
    pub async fn is_reported(&self, id: MessageId, open: &[RecipientIndex]) -> Result<bool, StoreError> {
        let found = self.read_stored("recover", &self.with_reports(&[id.as_uuid()]).await?).await?;
        Ok(found.iter().any(|change| change.message.is_reported(open)))
    }

    /// Reads the record of a message's attempts. Runs one transaction.
    #[boxed]
    pub async fn earlier_attempts(&self, id: MessageId) -> Result<EarlierAttempts, StoreError> {
        let found = self.read_stored("recover", &[id.as_uuid()]).await?.pop();
        let earlier = |change: Change| EarlierAttempts {
            lost_replies: change.message.history().silent_providers(),
            account: change.account,
        };
        Ok(found.map(earlier).unwrap_or_default())
    }

    /// Those of these messages that are not finished, and have a delivery event.
    async fn with_reports(&self, ids: &[Uuid]) -> Result<Vec<Uuid>, StoreError> {
        if ids.is_empty() {
            return Ok(Vec::new());
        }
        let statement = || {
            sqlx::query_scalar!(
                r#"
                select id as "id!"
                from unnest($1::uuid[]) as wanted (id)
                where (select true from delivery_event where message_id = wanted.id limit 1)
                    and (select true from pending where pending.id = wanted.id)
                "#,
                ids
            )
            .fetch_all(&self.database.hot_path_pool)
        };
        self.database.hot_path_pool.with_retries("recover", statement).await
    }
}
