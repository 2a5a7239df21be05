//! Stores aliases: ids that were given to callers for requests that turned out to be duplicates of an earlier message.

use std::collections::{HashMap, HashSet};

use postrider_email::message::MessageId;
use postrider_primitives::boxed;
use uuid::Uuid;

use super::Outbox;
use crate::{StoreError, day::id_spans, error::read_id};

impl Outbox {
    /// Returns the given ids that belong to a message or are an alias. Runs one SQL statement for those of a month.
    #[boxed]
    pub async fn known_ids(&self, ids: &[MessageId]) -> Result<HashSet<MessageId>, StoreError> {
        let mut known = Vec::new();
        for span in id_spans(ids.iter().map(|id| id.as_uuid())) {
            let statement = || {
                sqlx::query_scalar!(
                    r#"
                select wanted.id as "id!"
                from unnest($1::uuid[]) as wanted (id)
                cross join lateral (
                    select
                    from message
                    where message.id = wanted.id
                        and message.id >= $2
                        and message.id <= $3
                    union all
                    select
                    from message_alias
                    where message_alias.id = wanted.id
                    limit 1
                ) as found
                "#,
                    &span.items,
                    span.range.min(),
                    span.range.max()
                )
                .fetch_all(&self.database.general_pool)
            };
            known.extend(self.database.general_pool.with_retries("query", statement).await?);
        }
        known.into_iter().map(read_id).collect()
    }

    /// Stores pairs of an alias and the id of its message. Runs at most one SQL statement, which is idempotent.
    #[boxed]
    pub async fn store_aliases(&self, aliases: &[(MessageId, MessageId)]) -> Result<(), StoreError> {
        if aliases.is_empty() {
            return Ok(());
        }
        let (ids, originals): (Vec<Uuid>, Vec<Uuid>) =
            aliases.iter().map(|(id, original)| (id.as_uuid(), original.as_uuid())).unzip();
        let statement = || {
            sqlx::query!(
                r#"
                insert into message_alias (id, message_id)
                select id, message_id
                from unnest($1::uuid[], $2::uuid[]) as alias (id, message_id)
                order by id
                on conflict do nothing
                "#,
                &ids,
                &originals
            )
        };
        self.database.general_pool.execute_with_retries("accept", statement).await?;
        Ok(())
    }

    /// Maps each given id that is an alias to the id of its message. Runs at most one SQL statement.
    #[boxed]
    pub async fn originals_of(&self, ids: &[MessageId]) -> Result<HashMap<MessageId, MessageId>, StoreError> {
        if ids.is_empty() {
            return Ok(HashMap::new());
        }
        let uuids: Vec<Uuid> = ids.iter().map(|id| id.as_uuid()).collect();
        let statement = || sqlx::query!("select id, message_id from message_alias where id = any ($1)", &uuids);
        let rows = self.database.general_pool.fetch_all_with_retries("query", statement).await?;
        rows.into_iter().map(|row| Ok((read_id(row.id)?, read_id(row.message_id)?))).collect()
    }

    /// If `id` is an alias, returns the id of the message that it refers to. Runs one SQL statement.
    #[boxed]
    pub async fn resolve_alias(&self, id: MessageId) -> Result<Option<MessageId>, StoreError> {
        Ok(self.originals_of(&[id]).await?.remove(&id))
    }
}
