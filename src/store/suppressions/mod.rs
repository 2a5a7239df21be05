//! Reads and changes the suppression list.
//!
//! Before each round, the recipients are looked up in the list. That usually needs no SQL statement of its own: the
//! statement that stores a message for the express path, and the statement that reads a message's content, also look up
//! its recipients in the list.

pub(super) mod complaints;

use std::{sync::Arc, time::Duration};

use postrider_email::{
    delivery::{ProviderName, SuppressedRecipients, SuppressionEntry, SuppressionReason},
    message::{ClientId, EmailAddress, Message, MessageId},
};
use postrider_primitives::boxed;
use time::OffsetDateTime;
use uuid::Uuid;

use super::{Database, StoreError, address_pattern::AddressPattern, error::interval};
use crate::{database::BY_INDEX, day::IdRange};

/// Which entries to list. All conditions must hold.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct SuppressionFilter {
    /// Entries of this address.
    pub address: Option<EmailAddress>,
    /// Entries of addresses at this domain, in lowercase A-labels.
    pub domain: Option<String>,
    /// Entries that apply to this client: its own, and those for all clients.
    pub client: Option<ClientId>,
    /// Entries with this reason.
    pub reason: Option<SuppressionReason>,
    /// Entries created at this time or later.
    pub since: Option<OffsetDateTime>,
    /// Entries created before this time.
    pub before: Option<OffsetDateTime>,
    /// Entries that were added to the list at this time or later, regardless of the time that an imported file gave
    /// them.
    pub added_since: Option<OffsetDateTime>,
    /// Entries that came onto the list before this time.
    pub added_before: Option<OffsetDateTime>,
    /// Entries that this import added.
    pub import_id: Option<String>,
    /// Entries of one of these addresses, as [`EmailAddress::key`] returns them.
    pub addresses: Option<Vec<String>>,
    /// Entries for exactly this client; empty for those that apply to all clients.
    pub owner: Option<String>,
}

/// The key of the entry after which a page begins. The default is before the first entry.
#[derive(Clone, Default)]
pub struct SuppressionCursor {
    /// The address of that entry.
    pub address: String,
    /// The client of that entry; empty for an entry that applies to all clients.
    pub client: String,
}

/// The entries that the bounces of one domain have added in a short time.
pub struct BounceBurst {
    pub domain: String,
    pub count: i64,
    /// How many of the addresses are known to have had a delivery before. Not all are examined.
    pub delivered: i64,
    pub since: OffsetDateTime,
    pub before: OffsetDateTime,
}

struct EntryRow {
    address: String,
    client: String,
    reason: String,
    created_at: OffsetDateTime,
    provider: Option<String>,
    message_id: Option<Uuid>,
    code: String,
    detail: String,
}

/// Converts the result of the SQL function `suppression_reasons` for a message's stored recipients. That result is
/// unreliable if an address has a non-ASCII uppercase letter. In that case this returns `None`, and the caller must use
/// [`SuppressionList::suppressed`] instead.
pub fn read_suppressed(message: &Message, reasons: &[String]) -> Option<SuppressedRecipients> {
    if !message.email.recipients().all(|(_, mailbox)| has_ascii_case_only(&mailbox.address)) {
        return None;
    }
    Some(suppressed_recipients(message, reasons))
}

/// Whether lowercasing only the ASCII letters of an address gives its key: the fully lowercased form in which the list
/// stores it.
fn has_ascii_case_only(address: &EmailAddress) -> bool {
    address.is_ascii() || address.as_str().to_ascii_lowercase() == address.key()
}

/// Collects one text field of each entry into an array, for use as an SQL parameter.
fn column(entries: &[SuppressionEntry], text: fn(&SuppressionEntry) -> &str) -> Vec<&str> {
    entries.iter().map(text).collect()
}

fn suppressed_recipients(message: &Message, reasons: &[String]) -> SuppressedRecipients {
    let listed = message.email.recipients().zip(reasons).filter(|(_, reason)| !reason.is_empty());
    SuppressedRecipients(listed.map(|((index, _), reason)| (index, read_reason(reason))).collect())
}

/// An unknown reason from a newer version maps to `Manual`, so that the entry still suppresses.
fn read_reason(word: &str) -> SuppressionReason {
    SuppressionReason::parse(word).unwrap_or(SuppressionReason::Manual)
}

/// The addresses that get no email.
#[derive(Clone)]
pub struct SuppressionList {
    pub(super) database: Arc<Database>,
}

impl SuppressionList {
    /// Returns the recipients of a message that are suppressed for its client. Runs one SQL statement.
    #[boxed]
    pub async fn suppressed(&self, message: &Message) -> Result<SuppressedRecipients, StoreError> {
        let keys: Vec<String> = message.email.recipients().map(|(_, to)| to.address.key()).collect();
        let client = message.client.as_str();
        let statement = || {
            sqlx::query_scalar!(r#"select reason as "reason!" from suppression_reasons($1, $2)"#, client, &keys)
                .fetch_all(&self.database.hot_path_pool)
        };
        Ok(suppressed_recipients(message, &self.database.hot_path_pool.with_retries("suppression", statement).await?))
    }

    /// Adds entries, and returns how many were added. An existing entry for the same address and client keeps its
    /// reason, and may record that the address was added a second time. The address then stays suppressed if
    /// [`Self::remove_entries`] undoes only the first addition. Runs one SQL statement.
    #[boxed]
    pub async fn suppress(&self, entries: &[SuppressionEntry]) -> Result<u64, StoreError> {
        self.insert_entries(entries, None).await
    }

    /// Like `suppress`, but records `import_id` in the entries that it adds.
    #[boxed]
    pub async fn import_entries(&self, entries: &[SuppressionEntry], import_id: &str) -> Result<u64, StoreError> {
        self.insert_entries(entries, Some(import_id)).await
    }

    async fn insert_entries(&self, entries: &[SuppressionEntry], import_id: Option<&str>) -> Result<u64, StoreError> {
        let times: Vec<_> = entries.iter().map(|entry| entry.created_at).collect();
        let ids: Vec<_> = entries.iter().map(|entry| entry.message_id.map(|id| id.as_uuid())).collect();
        let statement = || {
            sqlx::query_file_scalar!(
                "suppressions/insert.sql",
                &column(entries, |entry| &entry.address) as _,
                &column(entries, |entry| entry.client.as_ref().map_or("", ClientId::as_str)) as _,
                &column(entries, |entry| entry.reason.as_str()) as _,
                &times,
                &column(entries, |entry| entry.provider.as_ref().map_or("", ProviderName::as_str)) as _,
                &ids as _,
                &column(entries, |entry| &entry.code) as _,
                &column(entries, |entry| &entry.detail) as _,
                import_id
            )
            .fetch_one(&self.database.general_pool)
        };
        Ok(self.database.general_pool.with_retries("suppression", statement).await?.unsigned_abs())
    }

    /// Removes an address's entry for one client, or all its entries if `client` is `None`. An empty one names
    /// the entry for all clients. Returns how many were removed. Runs one SQL statement.
    #[boxed]
    pub async fn unsuppress(&self, address: &EmailAddress, client: Option<&str>) -> Result<u64, StoreError> {
        let address = address.key();
        let statement = || {
            sqlx::query!(
                r#"
                delete from suppression
                where address = $1
                    and ($2::text is null or client = $2)
                "#,
                address,
                client
            )
        };
        Ok(self.database.general_pool.execute_with_retries("suppression", statement).await?.rows_affected())
    }

    /// Removes the entries that `filter` has found, unless their reason has changed since. Returns how many entries
    /// were removed or replaced. Runs one SQL statement.
    ///
    /// An entry may record that its address was added a second time. If the filter does not match that second addition,
    /// the second addition replaces the entry, and the address stays suppressed.
    #[boxed]
    pub async fn remove_entries(
        &self,
        entries: &[SuppressionEntry],
        filter: &SuppressionFilter,
    ) -> Result<u64, StoreError> {
        // The filter has two lower and two upper time bounds. The narrower bound of each pair applies.
        let since = filter.since.into_iter().chain(filter.added_since).max();
        let before = filter.before.into_iter().chain(filter.added_before).min();
        let database = self.database.general_pool.with_settings(BY_INDEX);
        let statement = || {
            sqlx::query_file_scalar!(
                "suppressions/remove.sql",
                &column(entries, |entry| &entry.address) as _,
                &column(entries, |entry| entry.client.as_ref().map_or("", ClientId::as_str)) as _,
                &column(entries, |entry| entry.reason.as_str()) as _,
                filter.reason.map(SuppressionReason::as_str),
                since,
                before,
                filter.import_id.as_deref()
            )
            .fetch_one(&database)
        };
        Ok(database.with_retries("suppression", statement).await?.unsigned_abs())
    }

    /// Forgets that an import has added addresses a second time, so that they do not outlast their first entries. `owner`
    /// is as in [`SuppressionFilter`]. Runs one SQL statement.
    #[boxed]
    pub async fn forget_second_additions(&self, import_id: &str, owner: Option<&str>) -> Result<(), StoreError> {
        let statement = || {
            sqlx::query!(
                "
                update suppression
                set second_reason = null, second_added_at = null, second_import_id = null
                where $1 in (second_import_id, left(second_import_id, 32))
                    and ($2::text is null or client = $2)
                ",
                import_id,
                owner
            )
        };
        self.database.slow_query_pool.execute_with_retries("suppression", statement).await.map(drop)
    }

    /// Clears the detail text and the message ID in the entries for an address, and in other entries whose text quotes
    /// the address. The entries stay, so that the address still gets no email. Runs one SQL statement.
    #[boxed]
    pub async fn erase_suppression_details(&self, address: &EmailAddress) -> Result<(), StoreError> {
        let pattern = AddressPattern::new(address.as_str());
        let statement = || {
            sqlx::query!(
                "
                update suppression
                set detail = '', message_id = null
                where address = $1
                    or (detail ~ $2 and detail ~ $3)
                ",
                address.key(),
                pattern.anywhere(),
                pattern.whole()
            )
        };
        self.database.slow_query_pool.execute_with_retries("erase", statement).await.map(drop)
    }

    /// Finds bursts of the last `max_age` in which a domain rejected at least `min_percent` of its recipients, and at
    /// least `min_delivered` addresses that had a delivery in the month before. Runs one SQL statement, and a second one
    /// after many bounces.
    #[boxed]
    pub async fn bounce_bursts(
        &self,
        max_age: Duration,
        min_delivered: u32,
        min_percent: u32,
    ) -> Result<Vec<BounceBurst>, StoreError> {
        let database = &self.database.slow_query_pool;
        let check = || {
            sqlx::query_file_scalar!("suppressions/may_have_burst.sql", interval(max_age), i64::from(min_delivered))
                .fetch_one(database)
        };
        if !database.with_retries("recent_bounces", check).await? {
            return Ok(Vec::new());
        }
        let now = self.database.clock.now();
        let month = IdRange::accepted_since(OffsetDateTime::UNIX_EPOCH, now);
        let statement = || {
            sqlx::query_file_as!(
                BounceBurst,
                "suppressions/bursts.sql",
                interval(max_age),
                i64::from(min_delivered),
                i64::from(min_percent),
                month.min(),
                month.max()
            )
        };
        self.database.slow_query_pool.fetch_all_with_retries("recent_bounces", statement).await
    }

    /// Up to `limit` entries, sorted by address and client. Runs one SQL statement.
    #[boxed]
    pub async fn list(
        &self,
        filter: &SuppressionFilter,
        after: &SuppressionCursor,
        limit: usize,
    ) -> Result<Vec<SuppressionEntry>, StoreError> {
        // Right after an import, Postgres expects few of its entries, and would read the whole list for each page.
        let database = self.database.slow_query_pool.with_settings(BY_INDEX);
        let statement = || {
            sqlx::query_as!(
                EntryRow,
                r#"
                select address, client, reason::text as "reason!", created_at, provider, message_id, code, detail
                from suppression
                where (address, client) > ($1, $2)
                    and ($3::text is null or address = $3)
                    and ($4::text is null or address like '%@' || $4)
                    and ($5::text is null or client = '' or client = $5)
                    and ($6::text is null or reason = $6::text::suppression_reason)
                    and ($7::timestamptz is null or created_at >= $7)
                    and ($9::timestamptz is null or created_at < $9)
                    and ($10::timestamptz is null or coalesce(added_at, created_at) >= $10)
                    and ($11::timestamptz is null or coalesce(added_at, created_at) < $11)
                    and ($12::text is null or $12 in (import_id, left(import_id, 32)))
                    and ($13::text[] is null or address = any ($13))
                    and ($14::text is null or client = $14)
                order by address, client
                limit $8
                "#,
                after.address,
                after.client,
                filter.address.as_ref().map(EmailAddress::key),
                filter.domain.as_deref(),
                filter.client.as_ref().map(ClientId::as_str),
                filter.reason.map(SuppressionReason::as_str),
                filter.since,
                i64::try_from(limit).unwrap_or(i64::MAX),
                filter.before,
                filter.added_since,
                filter.added_before,
                filter.import_id.as_deref(),
                filter.addresses.as_deref(),
                filter.owner.as_deref()
            )
        };
        let rows = database.fetch_all_with_retries("suppression", statement).await?;
        Ok(rows.into_iter().map(EntryRow::into_entry).collect())
    }
}

impl EntryRow {
    fn into_entry(self) -> SuppressionEntry {
        SuppressionEntry {
            address: self.address,
            client: if self.client.is_empty() { None } else { Some(ClientId::new(&self.client)) },
            reason: read_reason(&self.reason),
            created_at: self.created_at,
            provider: self.provider.as_deref().map(ProviderName::new),
            message_id: self.message_id.and_then(|id| MessageId::from_uuid(id).ok()),
            code: self.code,
            detail: self.detail,
        }
    }
}
