//! Reads facts that were recorded at a message's intake, such as its idempotency key, priority and size.

use postrider_email::message::{MessageId, Priority};
use postrider_primitives::boxed;
use uuid::Uuid;

use crate::{Outbox, StoreError, day::id_range, error::read_priority, outbox::content::ContentKind};

/// The facts of a message's intake, which are kept even if its content is removed. No `Debug`, since the key may
/// contain an address.
pub struct Acceptance {
    pub idempotency_key: Option<String>,
    pub priority: Priority,
    /// Whether it was submitted by SMTP.
    pub is_submitted: bool,
}

impl Outbox {
    /// Returns each message's content size in bytes before packing, in input order; 0 for an unknown message. Runs one
    /// SQL statement.
    #[boxed]
    pub async fn content_sizes(&self, ids: &[MessageId]) -> Result<Vec<usize>, StoreError> {
        let uuids: Vec<Uuid> = ids.iter().map(|id| id.as_uuid()).collect();
        let (min_id, max_id) = id_range(&uuids);
        let statement = || {
            sqlx::query_scalar!(
                r#"
                select (
                    select size_bytes
                    from message
                    where message.id = wanted.id
                        and message.id >= $2
                        and message.id <= $3
                ) as "size_bytes?"
                from unnest($1::uuid[]) with ordinality as wanted (id, index)
                order by wanted.index
                "#,
                &uuids,
                min_id,
                max_id
            )
            .fetch_all(&self.database.general_pool)
        };
        let sizes = self.database.general_pool.with_retries("query", statement).await?;
        Ok(sizes.into_iter().map(|size| size.and_then(|bytes| usize::try_from(bytes).ok()).unwrap_or(0)).collect())
    }

    /// Reads how a message was accepted; `None` if there is no such message. Runs one SQL statement.
    #[boxed]
    pub async fn acceptance(&self, id: MessageId) -> Result<Option<Acceptance>, StoreError> {
        let statement = || {
            sqlx::query!(
                r#"
                select idempotency_key, priority::text as "priority!", content_version
                from message
                where id = $1
                "#,
                id.as_uuid()
            )
            .fetch_optional(&self.database.general_pool)
        };
        let Some(row) = self.database.general_pool.with_retries("query", statement).await? else { return Ok(None) };
        Ok(Some(Acceptance {
            idempotency_key: row.idempotency_key,
            priority: read_priority(&row.priority)?,
            is_submitted: ContentKind::from_version(row.content_version) == ContentKind::Mime,
        }))
    }
}
