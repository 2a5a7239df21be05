//! Settles unknown outcomes by an operator's word that the email was sent. That is a late outcome, like a delivery
//! event.
//!
//! It names no provider. Otherwise the provider would seem to have accepted emails and never reported on them, which
//! can demote it.

use std::time::Duration;

use postrider_email::{
    delivery::{Attempt, Next, Outcome, OutcomeClass, OutcomeScope, ProviderSignal, Round, Status, Verdict},
    message::{MessageId, RecipientIndex},
};
use postrider_primitives::boxed;
use time::OffsetDateTime;
use uuid::Uuid;

use super::settle::{lock_messages, write_late};
use crate::{Lease, Outbox, Settlement, StoreError, day::Day};

/// The recipients of a message whom an operator knows to have been sent the email.
pub struct Confirmation {
    pub id: MessageId,
    pub recipients: Vec<RecipientIndex>,
}

impl Outbox {
    /// Stores the confirmations of distinct messages with this text, and returns how many it has stored. It leaves out a
    /// message that is to be sent again, unless that is held. Runs one transaction.
    #[boxed]
    pub async fn confirm(&self, confirmations: &[Confirmation], detail: &str) -> Result<u64, StoreError> {
        if confirmations.is_empty() {
            return Ok(0);
        }
        let verdict = Verdict::new(OutcomeClass::Accepted, OutcomeScope::Recipient, "confirmed", detail);
        let now = self.database.clock.now();
        let settlements = Vec::from_iter(confirmations.iter().map(|one| one.settlement(&verdict, now)));
        let ids: Vec<Uuid> = confirmations.iter().map(|one| one.id.as_uuid()).collect();
        let transaction = || async {
            let mut tx = self.begin_with_content_locks(ids.iter().map(|id| Day::from_id(*id))).await?;
            lock_messages(&mut tx, &ids).await?;
            // Somebody may have retried or released a message since the caller has read it.
            let queued = sqlx::query_scalar!(
                r#"
                with locked as materialized (
                    select id, failed_at is null and not is_held(pending) as is_queued
                    from pending
                    where id = any ($1)
                    order by id
                    for update
                )
                select id as "id!"
                from locked
                where is_queued
                "#,
                &ids
            )
            .fetch_all(&mut tx)
            .await?;
            let late = Vec::from_iter(settlements.iter().filter(|one| !queued.contains(&one.lease.id.as_uuid())));
            let stored = write_late(&mut tx, &late).await?;
            tx.commit().await?;
            Ok(stored.len())
        };
        let count = self.database.slow_query_pool.with_retries("settle", transaction).await?;
        self.statistics.record_status_changes(count);
        Ok(count as u64)
    }
}

impl Confirmation {
    fn settlement(&self, verdict: &Verdict, now: OffsetDateTime) -> Settlement {
        let attempt = Attempt {
            provider: None,
            started_at: now,
            duration: Duration::ZERO,
            recognizes_key_for: None,
            outcome: Outcome::uniform(&self.recipients, verdict, ProviderSignal::Neutral),
            skipped: Vec::new(),
        };
        let round = Round { attempts: vec![attempt], ..Round::default() };
        Settlement::new(Lease { id: self.id, token: 0 }, 0, round, Next::Finished(Status::SuccessSent))
    }
}
