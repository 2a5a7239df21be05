//! Finds messages by the id that a provider gave them, for events that lack our id. That id also shows which of two
//! providers with one account has sent the email.
//! `outbox/indexes.rs` has the index for that.

use std::{collections::HashMap, iter, time::Duration};

use postrider_email::{
    delivery::{IncomingEvent, ProviderName},
    message::MessageId,
};
use postrider_primitives::boxed;
use uuid::Uuid;

use super::EventLog;
use crate::{
    StoreError,
    database::BY_INDEX,
    day::{IdRange, id_spans},
    outbox::tally,
};

/// An event younger than this may have arrived before the outcome of its attempt was stored, and with it the provider's
/// id. If the message of such an event is not found, it is looked up a second time.
const RECENT_EVENT_AGE: Duration = Duration::from_secs(10);

/// How long to wait before the message of a recent event is looked up a second time.
const SECOND_LOOKUP_DELAY: Duration = Duration::from_secs(1);

impl EventLog {
    /// Fills in our message id for events that lack it, if their message is found. An event goes to one of `others` if
    /// that provider got its id. Runs no statement if all events have our id, and there are no others.
    pub(super) async fn match_provider_ids(
        &self,
        events: &mut [IncomingEvent],
        others: &[ProviderName],
    ) -> Result<(), StoreError> {
        let mut open = Vec::from_iter(events);
        open.retain(|incoming| {
            provider_id(incoming).is_some() && (incoming.message_id.is_none() || !others.is_empty())
        });
        // Most events are about recent messages, and a lookup in all days opens the partition of each.
        let now = self.database.clock.now();
        let recent_ids = IdRange::sent_promptly_since(now, now);
        self.look_up_provider_ids(&mut open, others, recent_ids).await?;
        let recent_since = now - RECENT_EVENT_AGE;
        if open.iter().any(|incoming| incoming.event.at > recent_since) {
            tokio::time::sleep(SECOND_LOOKUP_DELAY).await;
            self.look_up_provider_ids(&mut open, others, recent_ids).await?;
        }
        for range in self.older_ranges(&open, recent_ids.min()).await? {
            self.look_up_provider_ids(&mut open, others, range).await?;
        }
        Ok(())
    }

    /// Where the messages of these events can be, below an ID.
    async fn older_ranges(&self, events: &[&mut IncomingEvent], below: Uuid) -> Result<Vec<IdRange>, StoreError> {
        let named: Option<Vec<MessageId>> = events.iter().map(|incoming| incoming.message_id).collect();
        if let Some(named) = named {
            let older = id_spans(named.into_iter().map(MessageId::as_uuid).filter(|id| *id < below));
            return Ok(older.into_iter().map(|span| span.range).collect());
        }
        let pool = &self.database.general_pool;
        pool.with_retries("record_events", || tally::tried_below(pool, below)).await
    }

    /// Whether one of the words is our ID, or the provider's, of a recent email whose event is still awaited from it.
    #[boxed]
    pub async fn names_unreported(&self, provider: &str, words: &[String]) -> Result<bool, StoreError> {
        let ids: Vec<Uuid> = words.iter().filter_map(|word| word.parse().ok()).collect();
        let now = self.database.clock.now();
        let pool = &self.database.general_pool;
        let database = pool.with_settings(BY_INDEX);
        for days in tally::sent_since(pool, now - time::Duration::DAY, now).await? {
            let (min, max) = (days.range.min(), days.range.max());
            let statement = sqlx::query_file_scalar!("events/names_unreported.sql", provider, &ids, words, min, max);
            if statement.fetch_one(&database).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Records the deliveries among events that match no message, so that their provider is not taken for silent.
    pub(super) async fn record_unmatched_deliveries(&self, mut events: Vec<&IncomingEvent>) -> sqlx::Result<()> {
        events.retain(|incoming| incoming.event.kind.shows_delivery());
        if events.is_empty() {
            return Ok(());
        }
        let providers = Vec::from_iter(events.iter().map(|incoming| incoming.event.provider.as_str()));
        let ids = Vec::from_iter(events.iter().map(|incoming| incoming.message_id.map(MessageId::as_uuid)));
        let provider_ids = Vec::from_iter(
            events.iter().map(|incoming| provider_id(incoming).filter(|_| incoming.message_id.is_none())),
        );
        let statement = sqlx::query_file!("events/unmatched.sql", &providers as _, &ids as _, &provider_ids as _);
        statement.execute(&self.database.general_pool).await.map(drop)
    }

    /// Completes the events whose message is in this range, and takes them out of `open`.
    async fn look_up_provider_ids(
        &self,
        open: &mut Vec<&mut IncomingEvent>,
        others: &[ProviderName],
        range: IdRange,
    ) -> Result<(), StoreError> {
        let wanted: Vec<&str> = open.iter().filter_map(|incoming| provider_id(incoming)).collect();
        if wanted.is_empty() {
            return Ok(());
        }
        let database = self.database.general_pool.with_settings(BY_INDEX);
        // The `having` clause leaves out an id that a provider gave to several messages, since it identifies none of
        // them.
        let statement = || {
            sqlx::query!(
                r#"
                select
                    provider as "provider!", provider_message_id as "provider_message_id!",
                    min(message_id::text)::uuid as "message_id!"
                from event
                where provider_message_id is not null
                    and provider is not null
                    and message_id >= $2
                    and message_id <= $3
                    and left(provider_message_id, 200) collate "C"
                        = any (array(select left(id, 200) from unnest($1::text[]) as id))
                group by provider, provider_message_id
                having count(distinct message_id) = 1
                "#,
                &wanted as _,
                range.min(),
                range.max()
            )
        };
        let rows = database.fetch_all_with_retries("record_events", statement).await?;
        let found: HashMap<(&str, &str), _> =
            rows.iter().map(|row| ((&*row.provider, &*row.provider_message_id), row.message_id)).collect();
        open.retain_mut(|incoming| {
            let sender = iter::once(&incoming.event.provider).chain(others).find_map(|provider| {
                let id = MessageId::from_uuid(*found.get(&(provider.as_str(), provider_id(incoming)?))?).ok()?;
                incoming.message_id.is_none_or(|named| named == id).then(|| (provider.clone(), id))
            });
            let Some((provider, id)) = sender else { return true };
            incoming.event.provider = provider;
            incoming.message_id = Some(id);
            false
        });
        Ok(())
    }
}

/// The provider's message id. One that contains a NUL is skipped, because Postgres cannot store it and so no message
/// has it.
fn provider_id(incoming: &IncomingEvent) -> Option<&str> {
    incoming.provider_message_id.as_deref().filter(|id| !id.is_empty() && !id.contains('\0'))
}
