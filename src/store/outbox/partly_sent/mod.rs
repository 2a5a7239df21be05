//! Records the sent messages of which some recipients were refused or suppressed. Without the other
//! recipients they would have failed, so the backlog counts them too.

use std::time::Duration;

use postrider_email::delivery::{HistoryEntry, OutcomeClass, ProviderName, RecipientState, Status};
use serde::Serialize;
use time::OffsetDateTime;

use super::dispatch::history::stored_provider;
use crate::{Change, Outbox, StoreError, error::interval};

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

/// A row of `partly_sent`: the recipients of a message that have one outcome.
#[derive(Serialize)]
pub(super) struct RefusedRecipients<'a> {
    class: &'static str,
    provider: &'a str,
    recipients: Vec<u16>,
}

/// The rows for a message that this change has finished as sent. Whoever has canceled it wants nothing more of it.
pub(super) fn refused_recipients(change: &Change) -> Vec<RefusedRecipients<'_>> {
    let status = change.message.row.status;
    let is_canceled = change.added_entries().iter().any(HistoryEntry::is_cancellation);
    let mut rows: Vec<RefusedRecipients<'_>> = Vec::new();
    if status != Status::SuccessSent || status == change.before.status || is_canceled {
        return rows;
    }
    let history = change.message.history();
    for (recipient, outcome) in history.recipients().zip(history.outcomes(status)) {
        let Some(verdict) = outcome.verdict.filter(|_| outcome.state == RecipientState::Rejected) else { continue };
        let class = verdict.class.as_str();
        let provider = stored_provider(outcome.provider);
        match rows.iter_mut().find(|row| row.class == class) {
            Some(row) => {
                row.provider = row.provider.max(provider);
                row.recipients.push(recipient.0);
            }
            None => rows.push(RefusedRecipients { class, provider, recipients: vec![recipient.0] }),
        }
    }
    rows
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
