//! Finds the message that owns an idempotency key, and decides whether a request is a duplicate of it.

use std::collections::{HashMap, HashSet};

use postrider_email::{
    delivery::Status,
    message::{ClientId, MessageId},
};
use postrider_primitives::boxed;
use time::OffsetDateTime;
use uuid::Uuid;

use super::{
    Outbox,
    dispatch::{AcceptResult, IdempotencyKey},
};
use crate::{NewMessage, StoreError, day::id_spans, error::unreadable};

/// Which final statuses a lookup of keys reads. They are in the tables of their days, which may be locked.
#[derive(Clone, Copy, PartialEq, Eq)]
enum FinalStatuses {
    All,
    /// Only those that decide whether a key with a lifetime has expired.
    ForExpiry,
}

impl Outbox {
    /// The results for messages whose keys were used before, in their order; `None` if the key is free again, because
    /// it has expired or its message has been removed. Expired keys are deleted.
    #[boxed]
    pub async fn resolve_duplicates(&self, messages: &[&NewMessage]) -> Result<Vec<Option<AcceptResult>>, StoreError> {
        let owners = self.key_owners(messages.iter().filter_map(|new| client_and_key(new))).await?;
        let (mut results, mut expired) = (Vec::new(), Vec::new());
        for new in messages {
            let owner = client_and_key(new).and_then(|key| owners.get(&key));
            let (Some(owner), Some(key)) = (owner, &new.idempotency) else {
                results.push(None);
                continue;
            };

            if owner.id == new.message.id {
                // This same call stored the message, and was retried because the reply was lost.
                results.push(Some(AcceptResult::New));
            } else if owner.gives_way_to(key, self.database.clock().now()) {
                expired.push(owner.id.as_uuid());
                results.push(None);
            } else {
                results.push(Some(owner.result_for(key)));
            }
        }
        if !expired.is_empty() {
            self.delete_keys_of(&expired).await?;
        }
        Ok(results)
    }

    /// Looks up idempotency keys and returns a result for each, in input order; `None` if a key is unused or has
    /// expired. Changes nothing.
    #[boxed]
    pub async fn find_by_key(
        &self,
        client: &ClientId,
        keys: &[&IdempotencyKey],
    ) -> Result<Vec<Option<AcceptResult>>, StoreError> {
        let client = client.as_str();
        let distinct: HashSet<&str> = keys.iter().map(|key| key.key.as_str()).collect();
        let owners = self.key_owners(distinct.into_iter().map(|key| (client, key))).await?;
        let now = self.database.clock().now();

        let mut results = Vec::with_capacity(keys.len());
        for key in keys {
            let owner = owners.get(&(client, key.key.as_str())).filter(|owner| !owner.gives_way_to(key, now));
            results.push(owner.map(|owner| owner.result_for(key)));
        }
        Ok(results)
    }

    /// The message that owns this idempotency key of the client; `None` if the key is unused or has expired. Changes
    /// nothing.
    #[boxed]
    pub async fn find_id_by_key(&self, client: &ClientId, key: &str) -> Result<Option<MessageId>, StoreError> {
        let wanted = (client.as_str(), key);
        let owner = self.read_key_owners([wanted].into_iter(), FinalStatuses::ForExpiry).await?.remove(&wanted);
        Ok(owner.filter(|owner| !owner.is_key_expired).map(|owner| owner.id))
    }

    /// A synchronous standby has each message that this returns.
    async fn key_owners<'a>(
        &self,
        keys: impl Iterator<Item = (&'a str, &'a str)>,
    ) -> Result<HashMap<(&'a str, &'a str), KeyOwner>, StoreError> {
        let owners = self.read_key_owners(keys, FinalStatuses::All).await?;
        if !owners.is_empty() {
            self.wait_for_standby().await?;
        }
        Ok(owners)
    }

    async fn read_key_owners<'a>(
        &self,
        keys: impl Iterator<Item = (&'a str, &'a str)>,
        wanted: FinalStatuses,
    ) -> Result<HashMap<(&'a str, &'a str), KeyOwner>, StoreError> {
        let keys: Vec<(&str, &str)> = keys.collect();
        let (clients, names): (Vec<&str>, Vec<&str>) = keys.iter().copied().unzip();
        let statement = || async {
            sqlx::query_file!("outbox/accept_keys.sql", &clients as _, &names as _)
                .fetch_all(&self.database.general_pool)
                .await
        };
        let rows = self.database.general_pool.with_retries("accept", statement).await?;
        let with_status = rows.iter().filter(|row| wanted == FinalStatuses::All || row.is_past_expiry == Some(false));
        let finished: Vec<Uuid> = with_status.filter(|row| row.status.is_none()).map(|row| row.message_id).collect();
        let final_statuses = self.final_statuses(&finished).await?;
        let mut owners = HashMap::new();
        for row in rows {
            let id = MessageId::from_uuid(row.message_id).map_err(unreadable)?;
            let status =
                row.status.as_ref().or(final_statuses.get(&row.message_id)).and_then(|name| Status::parse(name));
            // A key with a lifetime also expires when its message ends unsent. Other keys never expire.
            let is_key_expired = row.is_past_expiry.is_some_and(|is_past| is_past || has_ended_unsent(status));
            let index = usize::try_from(row.position - 1).unwrap_or(usize::MAX);
            if let Some(key) = keys.get(index) {
                let owner =
                    KeyOwner { id, fingerprint: row.fingerprint, body_byte: row.body_byte, status, is_key_expired };
                owners.insert(*key, owner);
            }
        }
        Ok(owners)
    }

    /// This is a statement of its own, so that it opens only the partitions of these messages.
    async fn final_statuses(&self, ids: &[Uuid]) -> Result<HashMap<Uuid, String>, StoreError> {
        let mut statuses = HashMap::new();
        for span in id_spans(ids.iter().copied()) {
            let statement = || {
                sqlx::query!(
                    r#"
                select wanted.id as "id!", final.status::text as "status!"
                from unnest($1::uuid[]) as wanted (id)
                cross join lateral (
                    select status
                    from event
                    where event.message_id = wanted.id
                        and event.message_id >= $2
                        and event.message_id <= $3
                        and event.status is not null
                    limit 1
                ) as final
                "#,
                    &span.items,
                    span.range.min(),
                    span.range.max()
                )
                .fetch_all(&self.database.general_pool)
            };
            let rows = self.database.general_pool.with_retries("accept", statement).await?;
            statuses.extend(rows.into_iter().map(|row| (row.id, row.status)));
        }
        Ok(statuses)
    }

    /// Deletes the idempotency keys of these messages. A key that another message has taken meanwhile is kept.
    async fn delete_keys_of(&self, ids: &[Uuid]) -> Result<(), StoreError> {
        let database = &self.database.general_pool;
        let statement =
            || sqlx::query!("delete from idempotency where message_id = any ($1::uuid[])", ids).execute(database);
        database.with_retries("accept", statement).await?;
        Ok(())
    }
}

struct KeyOwner {
    id: MessageId,
    /// A hash of the request that created the message.
    fingerprint: Vec<u8>,
    /// What is left of the hash that covered a removed body: its first byte, which follows the version.
    body_byte: Option<i16>,
    status: Option<Status>,
    is_key_expired: bool,
}

impl KeyOwner {
    /// Whether a request may use this message's key for another email.
    fn gives_way_to(&self, key: &IdempotencyKey, now: OffsetDateTime) -> bool {
        self.is_key_expired || key.max_owner_age.is_some_and(|age| self.id.time() + age <= now)
    }

    /// Decides whether a request with this message's key is a duplicate or reuses the key.
    fn result_for(&self, key: &IdempotencyKey) -> AcceptResult {
        // When the body of a sensitive email is removed, its stored fingerprint is replaced with the redacted one,
        // which leaves out the body. If an older release accepted the email, there is no redacted fingerprint, and the
        // stored one is emptied instead. An empty fingerprint matches any sensitive request.
        let is_same_without_body = key.redacted_fingerprint.as_ref() == Some(&self.fingerprint)
            || (key.is_marked_by_caller && self.fingerprint.is_empty());
        let has_other_body =
            self.body_byte.zip(key.fingerprint.get(1)).is_some_and(|(kept, own)| kept != i16::from(*own));
        let may_be_same = is_same_without_body && !has_other_body;
        if key.fingerprint == self.fingerprint || (may_be_same && !key.needs_body) {
            AcceptResult::Duplicate { id: self.id, status: self.status }
        } else if may_be_same {
            AcceptResult::BodyRemoved { id: self.id }
        } else {
            AcceptResult::KeyReused { id: self.id }
        }
    }
}

fn has_ended_unsent(status: Option<Status>) -> bool {
    status.is_some_and(|status| !status.is_queued() && status != Status::SuccessSent)
}

fn client_and_key(new: &NewMessage) -> Option<(&str, &str)> {
    new.idempotency.as_ref().map(|key| (new.message.client.as_str(), key.key.as_str()))
}
