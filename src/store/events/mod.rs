//! Stores, reads and removes delivery events and status events.
//!
//! A delivery event is a provider's report about an email, such as a bounce. A status event says that a message has
//! ended. Each event has a position: a number that increases in commit order, and that readers use as a cursor.

mod account;
pub(super) mod blocked;
pub(super) mod bounces;
pub(super) mod client_event;
pub(super) mod demotion_check;
mod newest_position;
mod provider_ids;
pub(super) mod record;
pub(super) mod remove;
mod status;
pub(super) mod stream;
pub(super) mod undelivered;
pub(super) mod unreported;
mod withheld;

use std::{collections::HashMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use postrider_email::{
    delivery::{Bounce, BounceReason, DeliveryEvent, DeliveryEventKind, EventCause, ProviderName, RecordedEvent},
    message::{EmailAddress, MessageId, RecipientIndex},
};
use postrider_primitives::boxed;
use sqlx::PgExecutor;
use time::OffsetDateTime;
use uuid::Uuid;

use super::{Database, StatisticsStore, StoreError, error::unreadable, read_position::ReadPosition};

/// The columns of `delivery_event` that make up the event.
pub(crate) struct EventRow {
    pub(crate) kind: String,
    pub(crate) bounce_reason: Option<String>,
    pub(crate) permanent: Option<bool>,
    pub(crate) cause: Option<String>,
    pub(crate) occurred_at: OffsetDateTime,
    pub(crate) recipient: Option<String>,
    pub(crate) provider: String,
    pub(crate) code: String,
    pub(crate) detail: String,
}

impl EventRow {
    pub(crate) fn into_event(self) -> Result<DeliveryEvent, StoreError> {
        let kind = DeliveryEventKind::parse(&self.kind);
        let bounce = self.bounce_reason.map(|reason| Bounce {
            permanent: self.permanent == Some(true),
            // A later version may know more reasons.
            reason: BounceReason::parse(&reason).unwrap_or(BounceReason::Other),
        });
        Ok(DeliveryEvent {
            kind: kind.ok_or_else(|| unreadable(format_args!("unknown delivery event {}", self.kind)))?,
            bounce,
            cause: self.cause.as_deref().and_then(EventCause::parse),
            at: self.occurred_at,
            recipient: self.recipient.as_deref().map(EmailAddress::parse).transpose().map_err(unreadable)?,
            provider: ProviderName::new(&self.provider),
            code: self.code,
            detail: self.detail,
        })
    }
}

/// The delivery events that providers have reported, and the status events of messages.
#[derive(Clone)]
pub struct EventLog {
    pub(super) database: Arc<Database>,
    pub(super) statistics: StatisticsStore,
    /// How long a client's subscription to status events lasts after a stream or webhook last used it. Status events
    /// are stored only for clients with a subscription.
    pub(super) subscription_length: Duration,
    /// Up to when this process has published the staged status events.
    pub(super) staged_position: Arc<Mutex<Option<ReadPosition>>>,
}

impl EventLog {
    /// Notes that one of the provider's own posts has just been refused. Runs no SQL statement.
    pub fn record_refused_post(&self, provider: &ProviderName) {
        self.statistics.record_refused_post(provider);
    }

    /// Returns the recipient addresses of a message or a test email. The list is empty if the id is unknown.
    #[boxed]
    pub async fn recipient_addresses(&self, id: MessageId) -> Result<Vec<String>, StoreError> {
        let statement = || {
            sqlx::query_scalar!(
                r#"
                select recipients as "recipients!" from message where id = $1
                union all
                select array[recipient] from test_email where id = $1
                "#,
                id.as_uuid()
            )
            .fetch_optional(&self.database.general_pool)
        };
        Ok(self.database.general_pool.with_retries("query", statement).await?.unwrap_or_default())
    }
}

/// Returns the delivery events of these messages up to a position, in order of arrival. Runs at most one SQL statement.
pub(crate) async fn read_reports(
    database: impl PgExecutor<'_>,
    ids: &[Uuid],
    last_position: i64,
) -> sqlx::Result<HashMap<Uuid, Vec<Result<RecordedEvent, StoreError>>>> {
    let mut reports: HashMap<Uuid, Vec<_>> = HashMap::new();
    if ids.is_empty() {
        return Ok(reports);
    }
    let statement = sqlx::query!(
        r#"
        select
            message_id, recipient_index, received_at,
            kind::text as "kind!",
            is_about_other_address is true as "is_about_other_address!",
            bounce_reason::text, permanent, cause, occurred_at, recipient, provider, code, detail
        from delivery_event
        where message_id = any ($1)
            and position <= $2
        order by position
        "#,
        ids,
        last_position
    );
    for row in statement.fetch_all(database).await? {
        let stored = EventRow {
            kind: row.kind,
            bounce_reason: row.bounce_reason,
            permanent: row.permanent,
            cause: row.cause,
            occurred_at: row.occurred_at,
            recipient: row.recipient,
            provider: row.provider,
            code: row.code,
            detail: row.detail,
        };
        let recipient_index = row.recipient_index.and_then(|index| index.try_into().ok()).map(RecipientIndex);
        let recorded = stored.into_event().map(|event| RecordedEvent {
            event,
            recipient_index,
            received_at: row.received_at,
            is_about_other_address: row.is_about_other_address,
        });
        reports.entry(row.message_id).or_default().push(recorded);
    }
    Ok(reports)
}
