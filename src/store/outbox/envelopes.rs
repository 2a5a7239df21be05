//! Reads the senders and the recipients of messages, for statements that cannot bound their IDs themselves.

use std::collections::HashMap;

use uuid::Uuid;

use crate::{StoreError, database::Runner, day::id_spans};

/// No `Debug`, since it has addresses.
pub(crate) struct Envelope {
    id: Uuid,
    pub sender: String,
    pub recipients: Vec<String>,
}

/// The envelopes of those of these messages that are stored. Runs one SQL statement for those of a month.
pub(crate) async fn read(
    pool: &Runner,
    operation: &'static str,
    ids: Vec<Uuid>,
) -> Result<HashMap<Uuid, Envelope>, StoreError> {
    let mut envelopes = HashMap::new();
    for span in id_spans(ids) {
        let statement = || {
            sqlx::query_as!(
                Envelope,
                r#"
                select wanted.id as "id!", stored.sender as "sender!", stored.recipients as "recipients!"
                from unnest($1::uuid[]) as wanted (id)
                cross join lateral (
                    select sender, recipients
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
        let rows = pool.fetch_all_with_retries(operation, statement).await?;
        envelopes.extend(rows.into_iter().map(|envelope| (envelope.id, envelope)));
    }
    Ok(envelopes)
}
