//! Writes and removes the links between a message and its copies. `manage/status.sql` reads them.

use uuid::Uuid;

use super::Outbox;
use crate::{
    message::{ClientId, MessageId},
    store::{IdempotencyKey, StoreError, day::Day},
};

impl Outbox {
    /// Records that the client's message with this key, once it is stored, is a copy of `first`. One statement;
    /// repeating it changes nothing.
    pub(crate) async fn link_copy(
        &self,
        client: &ClientId,
        key: &IdempotencyKey,
        first: MessageId,
    ) -> Result<(), StoreError> {
        let statement = || {
            sqlx::query!(
                "
                insert into copy_link (client, idempotency_key, first_id)
                values ($1, $2, $3)
                on conflict do nothing
                ",
                client.as_str(),
                &key.key,
                first.as_uuid()
            )
            .execute(&self.database.general)
        };
        self.database.general.repeat("accept", statement).await.map(drop)
    }

    /// Removes, in batches, the links of a day's messages that are gone. Also those of days before `oldest`, the first
    /// day with partitions: an older version may have dropped them.
    pub(super) async fn trim_copy_links(&self, day: Day, oldest: Option<Day>, batch: u32) -> Result<(), StoreError> {
        let (from, to) = day.ids();
        let from = if oldest == Some(day) { Uuid::nil() } else { from };
        let statement = || {
            sqlx::query!(
                "
                delete from copy_link
                where first_id = any (array(
                    select link.first_id
                    from copy_link as link
                    where link.first_id >= $1
                        and link.first_id < $2
                        and not exists (
                            select
                            from message
                            where message.id = link.first_id
                                and message.id >= $1
                                and message.id < $2
                        )
                    limit $3
                ))
                ",
                from,
                to,
                i64::from(batch)
            )
            .execute(&self.database.slow)
        };
        while self.database.slow.repeat("remove", statement).await?.rows_affected() > 0 {}
        Ok(())
    }
}
