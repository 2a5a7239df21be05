//! Reads facts that were recorded at a message's intake, such as its idempotency key, priority and size.

use std::collections::HashMap;

use postrider_email::message::{MessageId, Priority};
use postrider_primitives::boxed;

use crate::{Outbox, StoreError, day::id_spans, error::read_priority, outbox::content::ContentKind};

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
    /// SQL statement for those of a month.
    #[boxed]
    pub async fn content_sizes(&self, ids: &[MessageId]) -> Result<Vec<usize>, StoreError> {
        let mut sizes = HashMap::new();
        for span in id_spans(ids.iter().map(|id| id.as_uuid())) {
            let statement = || {
                sqlx::query!(
                    r#"
                    select wanted.id as "id!", stored.size_bytes as "size_bytes!"
                    from unnest($1::uuid[]) as wanted (id)
                    cross join lateral (
                        select size_bytes
                        from message
                        where message.id = wanted.id
                            and message.id between $2 and $3
                        limit 1
                    ) as stored
                    "#,
                    &span.items,
                    span.range.min(),
                    span.range.max()
                )
            };
            let rows = self.database.general_pool.fetch_all_with_retries("query", statement).await?;
            sizes.extend(rows.into_iter().map(|row| (row.id, usize::try_from(row.size_bytes).unwrap_or(0))));
        }
        Ok(ids.iter().map(|id| sizes.get(&id.as_uuid()).copied().unwrap_or(0)).collect())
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
