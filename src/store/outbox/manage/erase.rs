//! Erases messages: their content and addresses are removed, and the record of each message stays. The erasure of a
//! person removes only that person's address, and the erasure of given messages removes every address.

use std::collections::{BTreeMap, BTreeSet};

use postrider_email::message::{ERASED_ADDRESS, EmailAddress, MessageId, address_key};
use postrider_primitives::boxed;
use uuid::Uuid;

use crate::{
    Outbox, PageCursor, Phase, StoreError,
    address_pattern::AddressPattern,
    database::{BY_INDEX, InTurn, Tx, transaction},
    day::{Day, IdRange, Span, id_spans},
    outbox::{change, content, partitions::content_lock_key},
};

/// The maximum number of messages that one statement examines.
const MAX_EXAMINED: usize = 2_000;

/// The maximum number of messages that one transaction erases.
const MAX_ERASED_PER_TRANSACTION: usize = 500;

/// Planner settings that force index lookups, whatever Postgres estimates the size of a table to be.
const FORCE_INDEX_LOOKUPS: &str =
    "set local enable_seqscan = off; set local enable_hashjoin = off; set local enable_mergejoin = off;";

/// Whether messages are erased, or only counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErasureMode {
    /// Matching messages are erased.
    Erase,
    /// Matching messages are only counted.
    DryRun,
}

/// The result of an erasure in one part of the outbox.
#[derive(Default)]
pub struct ErasureResult {
    /// How many messages were examined.
    pub examined: usize,
    /// How many were, or would be, erased.
    pub count: u64,
    /// How many of the messages to erase have the address as their sender.
    pub as_sender: u64,
    /// How many other messages contain the address, but were left unchanged because they are still to be sent.
    pub to_be_sent: u64,
    /// The other recipients of the messages that contain the address, as the keys of their addresses.
    pub other_people: BTreeSet<String>,
    /// Where to continue; `None` at the end.
    pub next: Option<PageCursor>,
}

/// The regular expressions for what an erasure removes besides the content. No `Debug`, since they may hold an address.
struct ErasurePatterns {
    /// Matches the stored addresses that are replaced.
    address: String,
    /// Matches the idempotency keys, correlation IDs and providers' IDs that are removed.
    text: String,
}

impl ErasurePatterns {
    fn of_address(address: &EmailAddress) -> Self {
        let pattern = AddressPattern::new(address.as_str());
        Self { address: pattern.exact(), text: pattern.anywhere() }
    }

    fn every_address() -> Self {
        Self { address: ".*".to_owned(), text: "@".to_owned() }
    }
}

/// The messages that an erasure has found.
#[derive(Default)]
struct ErasureCandidates {
    examined: usize,
    /// The lowest id that was examined.
    last: Option<Uuid>,
    to_be_sent: u64,
    to_erase: Vec<Uuid>,
    other_people: BTreeSet<String>,
    /// The messages that have the address as their sender.
    from_address: BTreeSet<Uuid>,
    /// Messages of any day that share their content with one in `to_erase`, because one of the two is a copy of the
    /// other. Those that contain the address are left out, since the erasure finds them anyway.
    linked: BTreeSet<Uuid>,
}

/// A message that shares its content with `origin`.
struct Link {
    origin: Uuid,
    id: Uuid,
}

/// A message that has something left to erase.
struct Erasable {
    id: Uuid,
    has_address: bool,
    is_to_be_sent: bool,
}

async fn read_links(tx: &mut Tx, ids: &[Uuid]) -> sqlx::Result<Vec<Link>> {
    sqlx::query_file_as!(Link, "outbox/manage/erase_linked.sql", ids).fetch_all(tx).await
}

/// `pattern` is that of the address; `None` if every address is erased.
async fn erasable(tx: &mut Tx, ids: Vec<Uuid>, pattern: Option<&str>) -> sqlx::Result<BTreeMap<Uuid, Erasable>> {
    let mut found = BTreeMap::new();
    let mut spans = InTurn::new(id_spans(ids));
    while let Some(Span { items, range }) = spans.next(tx).await? {
        let statement = sqlx::query_file_as!(
            Erasable,
            "outbox/manage/erase_given.sql",
            &items,
            range.min(),
            range.max(),
            ERASED_ADDRESS,
            pattern
        );
        found.extend(statement.fetch_all(&mut *tx).await?.into_iter().map(|row| (row.id, row)));
    }
    Ok(found)
}

impl ErasureCandidates {
    /// Fills `linked`. A copy that is still to be sent cannot be erased yet. Its relatives in `to_erase` are then skipped
    /// too, so that a later erasure finds them all.
    async fn add_linked(&mut self, tx: &mut Tx, address: Option<&AddressPattern>) -> sqlx::Result<()> {
        if self.to_erase.is_empty() {
            return Ok(());
        }
        let links = read_links(tx, &self.to_erase).await?;
        let pattern = address.map(AddressPattern::exact);
        let found = erasable(tx, links.iter().map(|link| link.id).collect(), pattern.as_deref()).await?;
        let rows = Vec::from_iter(links.iter().filter_map(|link| Some((link.origin, found.get(&link.id)?))));
        let waiting = BTreeSet::from_iter(rows.iter().filter(|(_, row)| row.is_to_be_sent).map(|(origin, _)| *origin));
        let linked = rows.iter().filter(|(origin, row)| !row.has_address && !waiting.contains(origin));
        self.linked = linked.map(|(_, row)| row.id).collect();
        self.to_erase.retain(|id| !waiting.contains(id));
        self.to_be_sent += waiting.len() as u64;
        Ok(())
    }
}

impl Outbox {
    /// Erases the messages that contain an address as sender, recipient or Reply-To, ignoring case. Messages submitted
    /// by SMTP also match by their envelope sender and other headers. Messages that share their content through a
    /// resend are erased with them. One call handles a limited part of the outbox, starting at the newest message or at
    /// the cursor.
    ///
    /// An erased message remains as a record: the address, the content and the replies of providers are removed. The
    /// addresses of other people in it stay. A second call finds nothing more.
    ///
    /// Runs four SQL statements if no message in that part matches, and one more transaction for every few hundred
    /// matches. Each transaction is short, and waits only while retention empties the same day.
    #[boxed]
    pub async fn erase(
        &self,
        address: &EmailAddress,
        from: Option<PageCursor>,
        mode: ErasureMode,
    ) -> Result<ErasureResult, StoreError> {
        let below = from.map_or(Uuid::max(), |cursor| cursor.below);
        let Some(day) = self.day_below(below).await? else { return Ok(ErasureResult::default()) };
        let month = IdRange::month_until(day);
        let (min_id, below) = (month.min(), below.min(month.below()));
        let candidates = self
            .database
            .slow_query_pool
            .with_retries("erase", || self.find_candidates(address, min_id, below))
            .await?;

        let has_more = candidates.examined == MAX_EXAMINED;
        let end = if has_more { candidates.last.unwrap_or(min_id) } else { min_id };
        let erased = self.erase_candidates(candidates, &ErasurePatterns::of_address(address), mode).await?;
        if mode == ErasureMode::Erase {
            self.events.erase_events_without_message(address, end, below).await?;
        }
        Ok(ErasureResult { next: Some(PageCursor::new(Phase::Remaining, end)), ..erased })
    }

    /// Erases these messages, and those that share their content through a resend. It removes every address from them.
    /// Messages that do not exist, or have nothing left to erase, are not counted.
    ///
    /// Runs two transactions for every few hundred messages.
    #[boxed]
    pub async fn erase_by_ids(&self, ids: &[MessageId], mode: ErasureMode) -> Result<ErasureResult, StoreError> {
        let ids = Vec::from_iter(BTreeSet::from_iter(ids.iter().map(|id| id.as_uuid())));
        let mut candidates = ErasureCandidates::default();
        for ids in ids.chunks(MAX_ERASED_PER_TRANSACTION) {
            let found = self.database.slow_query_pool.with_retries("erase", || self.find_candidates_among(ids)).await?;
            candidates.to_be_sent += found.to_be_sent;
            candidates.to_erase.extend(found.to_erase);
            candidates.linked.extend(found.linked);
        }
        candidates.linked.retain(|id| ids.binary_search(id).is_err());
        self.erase_candidates(candidates, &ErasurePatterns::every_address(), mode).await
    }

    async fn erase_candidates(
        &self,
        candidates: ErasureCandidates,
        patterns: &ErasurePatterns,
        mode: ErasureMode,
    ) -> Result<ErasureResult, StoreError> {
        let mut erased = ErasureResult {
            examined: candidates.examined,
            count: 0,
            as_sender: candidates.to_erase.iter().filter(|id| candidates.from_address.contains(id)).count() as u64,
            to_be_sent: candidates.to_be_sent,
            other_people: candidates.other_people,
            next: None,
        };

        // Erase the linked messages first. They are found through the messages in `to_erase`, which lose the address
        // when they are erased. In the other order, an interrupted erasure could not find them again.
        let in_order = Vec::from_iter(candidates.linked.into_iter().chain(candidates.to_erase));
        let days = in_order.chunk_by(|one, other| Day::from_id(*one) == Day::from_id(*other));
        let batches = Vec::from_iter(days.flat_map(|ids| ids.chunks(MAX_ERASED_PER_TRANSACTION)));
        let planned = BTreeSet::from_iter(in_order.iter().copied());
        for ids in batches {
            let (count, to_be_sent) = match mode {
                ErasureMode::DryRun => (ids.len() as u64, 0),
                ErasureMode::Erase => {
                    let erase = || self.erase_messages(patterns, ids, &planned);
                    self.database.slow_query_pool.with_retries("erase", erase).await?
                }
            };
            erased.count += count;
            erased.to_be_sent += to_be_sent;
        }
        Ok(erased)
    }

    /// Returns the newest day that has ids below `id`.
    async fn day_below(&self, id: Uuid) -> Result<Option<Day>, StoreError> {
        let day_of_messages = self.attached_days().await?.into_iter().filter(|day| day.first_id() < id).max();
        Ok(day_of_messages.max(self.events.day_of_events_below(id).await?))
    }

    async fn find_candidates(
        &self,
        address: &EmailAddress,
        min_id: Uuid,
        below: Uuid,
    ) -> sqlx::Result<ErasureCandidates> {
        let pattern = AddressPattern::new(address.as_str());
        let mut tx = self.database.slow_query_pool.begin(BY_INDEX).await?;
        let rows = sqlx::query_file!(
            "outbox/manage/erase_candidates.sql",
            min_id,
            below,
            i64::try_from(MAX_EXAMINED).unwrap_or(i64::MAX),
            pattern.exact(),
            &pattern.like_patterns(),
            pattern.in_content(),
            content::MAX_MAILBOX_BYTES,
            content::MAX_OTHER_MAILBOXES
        )
        .fetch_all(&mut tx)
        .await?;
        let mut candidates = ErasureCandidates::default();
        for row in rows {
            candidates.examined = usize::try_from(row.examined).unwrap_or(0);
            candidates.last = row.last;
            let Some(id) = row.id else { continue };
            candidates.other_people.extend(row.recipients.iter().map(|recipient| address_key(recipient)));
            if row.is_sender {
                candidates.from_address.insert(id);
            }
            if row.is_to_be_sent {
                candidates.to_be_sent += 1;
            } else {
                candidates.to_erase.push(id);
            }
        }
        candidates.other_people.remove(&address.key());
        candidates.other_people.remove(ERASED_ADDRESS);
        candidates.add_linked(&mut tx, Some(&pattern)).await?;
        tx.commit().await?;
        Ok(candidates)
    }

    async fn find_candidates_among(&self, ids: &[Uuid]) -> sqlx::Result<ErasureCandidates> {
        let mut tx = self.database.slow_query_pool.begin(BY_INDEX).await?;
        let mut candidates = ErasureCandidates::default();
        for row in erasable(&mut tx, ids.to_vec(), None).await?.into_values() {
            if row.is_to_be_sent {
                candidates.to_be_sent += 1;
            } else {
                candidates.to_erase.push(row.id);
            }
        }
        candidates.add_linked(&mut tx, None).await?;
        tx.commit().await?;
        Ok(candidates)
    }

    /// Erases messages of one day. Returns how many it erased, and how many it skipped because they have been queued
    /// again since they were found, or have got a copy that is not among the `planned` messages.
    async fn erase_messages(
        &self,
        patterns: &ErasurePatterns,
        ids: &[Uuid],
        planned: &BTreeSet<Uuid>,
    ) -> sqlx::Result<(u64, u64)> {
        let day = Day::from_id(ids[0]);
        let range = IdRange::of_days(day, day);
        let mut tx = self.begin_with_content_locks([day]).await?;
        // A late outcome or a copy is either committed before this, or finds the message erased.
        change::lock(&mut tx, ids).await?;
        let mut links = read_links(&mut tx, ids).await?;
        links.retain(|link| link.id > link.origin && !planned.contains(&link.id));
        let unplanned = erasable(&mut tx, links.iter().map(|link| link.id).collect(), Some(&patterns.address)).await?;
        let copied =
            BTreeSet::from_iter(links.iter().filter(|link| unplanned.contains_key(&link.id)).map(|link| link.origin));
        let ids = Vec::from_iter(ids.iter().copied().filter(|id| !copied.contains(id)));
        sqlx::query!("select pg_advisory_xact_lock($1)", transaction::ERASE_EVENTS_LOCK).execute(&mut tx).await?;
        let row = sqlx::query_file!(
            "outbox/manage/erase.sql",
            &ids,
            range.min(),
            range.max(),
            &patterns.address,
            ERASED_ADDRESS,
            &patterns.text
        )
        .fetch_one(&mut tx)
        .await?;
        tx.commit().await?;
        Ok((u64::try_from(row.erased).unwrap_or(0), row.to_be_sent.unsigned_abs() + copied.len() as u64))
    }

    /// Begins a transaction for removing content from messages of these days. Waits while retention is emptying one of
    /// the days: retention saves the rows that it keeps and writes them back, which would restore the removed content.
    pub(crate) async fn begin_with_content_locks(&self, days: impl IntoIterator<Item = Day>) -> sqlx::Result<Tx> {
        let keys: Vec<i64> = days.into_iter().map(content_lock_key).collect();
        let mut tx = self.database.slow_query_pool.begin(FORCE_INDEX_LOOKUPS).await?;
        sqlx::query!("select pg_advisory_xact_lock_shared(key) from unnest($1::bigint[]) as key", &keys)
            .execute(&mut tx)
            .await?;
        Ok(tx)
    }
}
