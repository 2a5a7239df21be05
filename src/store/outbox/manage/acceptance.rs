//! Reads how a message was accepted. Unlike the content, this is kept as long as the message.

use crate::{
    message::{MessageId, Priority},
    store::{Outbox, StoreError, error::read_priority, outbox::content::Kind},
};

/// How a message was accepted. No `Debug`, since the key may contain an address.
pub(crate) struct Acceptance {
    pub idempotency_key: Option<String>,
    pub priority: Priority,
    /// Whether it was submitted by SMTP.
    pub is_submitted: bool,
}

impl Outbox {
    /// The bytes of a message's content before it was packed; 0 if there is no such message. One statement.
    pub(crate) async fn content_size(&self, id: MessageId) -> Result<usize, StoreError> {
        let statement = || {
            sqlx::query_scalar!(r#"select size_bytes as "size_bytes!" from message where id = $1"#, id.as_uuid())
                .fetch_optional(&self.database.general)
        };
        let size_bytes = self.database.general.repeat("query", statement).await?;
        Ok(size_bytes.and_then(|bytes| usize::try_from(bytes).ok()).unwrap_or(0))
    }

    /// `None` if there is no such message. One statement.
    pub(crate) async fn acceptance(&self, id: MessageId) -> Result<Option<Acceptance>, StoreError> {
        let statement = || {
            sqlx::query!(
                r#"
                select idempotency_key, priority::text as "priority!", content_version
                from message
                where id = $1
                "#,
                id.as_uuid()
            )
            .fetch_optional(&self.database.general)
        };
        let Some(row) = self.database.general.repeat("query", statement).await? else { return Ok(None) };
        Ok(Some(Acceptance {
            idempotency_key: row.idempotency_key,
            priority: read_priority(&row.priority)?,
            is_submitted: Kind::of_version(row.content_version) == Kind::Submitted,
        }))
    }
}
