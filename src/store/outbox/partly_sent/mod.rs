//! Records the sent messages of which some recipients were refused or suppressed. Without the other
//! recipients they would have failed, so the backlog counts them too.

use std::time::Duration;

use postrider_email::delivery::{OutcomeClass, ProviderName};
use time::OffsetDateTime;
use uuid::Uuid;

use crate::{Outbox, StoreError, database::Tx, day::id_range, error::interval};

/// How long such a message is counted. It is finished, so an operator cannot end its problem by canceling it.
pub(super) const MAX_AGE: Duration = Duration::from_hours(3 * 24);

/// The partly sent messages of a client whose unsent recipients have the same last outcome and provider.
#[derive(Clone, Debug)]
pub struct PartlySentGroup {
    pub client: String,
    /// `None` if no provider was called for these recipients.
    pub provider: Option<ProviderName>,
    pub outcome: OutcomeClass,
    pub count: u64,
    /// How many of these messages finished in the last hour.
    pub last_hour: u64,
    /// How many of these messages were accepted today or yesterday (UTC).
    pub since_yesterday: u64,
    /// When the oldest of them was accepted.
    pub accepted_since: OffsetDateTime,
    /// When the first of them finished.
    pub since: OffsetDateTime,
    /// When the last of them finished.
    pub latest: OffsetDateTime,
}

/// Records the partly sent ones among messages that this transaction has finished as sent. Runs at most one statement.
pub(super) async fn record(tx: &mut Tx, sent: &[Uuid]) -> sqlx::Result<()> {
    if sent.is_empty() {
        return Ok(());
    }
    let (min_id, max_id) = id_range(sent);
    sqlx::query_file!("outbox/partly_sent/record.sql", sent, min_id, max_id).execute(tx).await?;
    Ok(())
}

/// Deletes the records that are too old to be counted, in batches.
pub(super) async fn delete_old(outbox: &Outbox, batch: u32) -> Result<(), StoreError> {
    loop {
        let deleted = sqlx::query_file!("outbox/partly_sent/delete_old.sql", interval(MAX_AGE), i64::from(batch))
            .execute(&outbox.database.general_pool)
            .await?;
        if deleted.rows_affected() < u64::from(batch) {
            return Ok(());
        }
    }
}
