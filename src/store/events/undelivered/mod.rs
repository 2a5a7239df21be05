//! Reads which addresses a provider has not delivered to, into the [`UndeliveredAddresses`] of this process.
//!
//! It writes nothing. One cursor follows the delivery events, and another the sent messages whose event is due. So the
//! work of a run depends on the traffic since the last one, up to a limit. The runs stop while no process has traffic.
//!
//! Above 4,000 emails or events a second, or 400 silent emails a second, some addresses are missed.

use std::{collections::BTreeMap, time::Duration};

use postrider_config::Settings;
use postrider_email::{
    delivery::{DeliveryEventKind, EventCause, is_mailbox_deferral},
    message::ERASED_ADDRESS,
};
use postrider_primitives::boxed;
use postrider_shared_health::{
    demotion::{DeliveryHistory, domain_of},
    undelivered::{REMEMBERED_FOR, UndeliveredAddresses, UndeliveredEmail},
};
use time::OffsetDateTime;

use super::EventLog;
use crate::{
    StoreError,
    database::BY_INDEX,
    day::IdRange,
    outbox::{envelopes, tally},
};

/// How many events a run reads, and how many sent messages. If there are more, it reads the newest.
const MAX_ROWS: i64 = 20_000;

/// How many recipients without an event a run reads. A provider that leaves more of them is soon demoted.
const MAX_SILENT: i64 = 2_000;

/// The delivery history of each provider, by name.
type Histories = BTreeMap<String, DeliveryHistory>;

/// Keeps the undelivered addresses of one process up to date.
pub struct UndeliveredReader {
    events: EventLog,
    addresses: UndeliveredAddresses,
    /// Delivery events up to this position have been read.
    position: i64,
    /// Messages that were sent up to this time have been examined.
    sent_until: OffsetDateTime,
}

impl UndeliveredReader {
    /// An email counts as undelivered after this long without an event.
    pub const SILENT_AFTER: Duration = Duration::from_secs(45);

    /// The first run reads what has happened before the process started.
    pub fn new(events: EventLog, addresses: UndeliveredAddresses) -> Self {
        let since = events.database.clock.now() - REMEMBERED_FOR;
        // Each heartbeat advances the positions to the microseconds since 1970.
        Self { events, addresses, position: since.unix_timestamp() * 1_000_000, sent_until: since }
    }

    /// Runs four SQL statements at most, and one more for each month from which reminders were sent.
    #[boxed]
    pub async fn run_once(&mut self, settings: &Settings) -> Result<(), StoreError> {
        let histories = self.events.delivery_histories().await?;
        let database = self.events.database.clone();
        let now = database.clock.now();
        let sent_until = now - Self::SILENT_AFTER;
        // Events come first. A delivery that arrives between the two reads then removes its address in the next run.
        self.position = database.general_pool.with_retries("undelivered", || self.read_reports()).await?;
        let read_silent = || self.read_silent(&histories, settings, sent_until);
        database.general_pool.with_retries("undelivered", read_silent).await?;
        self.sent_until = sent_until;
        self.addresses.trim(now);
        Ok(())
    }

    /// Applies the events since the last run, and returns the position of the newest.
    async fn read_reports(&self) -> sqlx::Result<i64> {
        let now = self.events.database.clock.now();
        let recent = IdRange::sent_promptly_since(now - REMEMBERED_FOR, now);
        let database = self.events.database.general_pool.with_settings(BY_INDEX);
        let statement = sqlx::query_file!(
            "events/undelivered/reports.sql",
            self.position,
            MAX_ROWS,
            ERASED_ADDRESS,
            recent.min(),
            recent.max()
        );
        let rows = statement.fetch_all(&database).await?;

        for row in &rows {
            let Some(address) = &row.recipient else { continue };
            let cause = row.cause.as_deref().and_then(EventCause::parse);
            match DeliveryEventKind::parse(&row.kind) {
                _ if cause.is_some() => {
                    let email = UndeliveredEmail { message_id: row.message_id, at: row.received_at, cause };
                    self.addresses.insert(&row.provider, address, email);
                }
                Some(DeliveryEventKind::Delivered) => self.addresses.remove_if(&row.provider, address, |_| true),
                // The email would have bounced with any provider.
                Some(DeliveryEventKind::Bounced) => {
                    let is_explained =
                        |email: &UndeliveredEmail| email.message_id == row.message_id && email.cause.is_none();
                    self.addresses.remove_if(&row.provider, address, is_explained);
                }
                _ => {}
            }
        }
        Ok(rows.last().map_or(self.position, |row| row.position))
    }

    /// Adds the messages whose event has become overdue since the last run, where deliveries are watched.
    async fn read_silent(&self, histories: &Histories, settings: &Settings, until: OffsetDateTime) -> sqlx::Result<()> {
        let watched = histories.iter().filter(|(_, history)| history.is_watched());
        let watched: Vec<String> = watched.map(|(provider, _)| provider.clone()).collect();
        if watched.is_empty() {
            return Ok(());
        }
        let since = self.sent_until.max(until - REMEMBERED_FOR);
        let now = self.events.database.clock.now();
        let recent = IdRange::sent_promptly_since(since, now);
        let database = self.events.database.general_pool.with_settings(BY_INDEX);
        let mut rows = Vec::new();
        for days in tally::sent_since(&database, since, now).await? {
            let statement = sqlx::query_file!(
                "events/undelivered/silent.sql",
                &watched,
                since,
                until,
                MAX_ROWS,
                MAX_SILENT,
                ERASED_ADDRESS,
                days.range.min(),
                days.range.max(),
                recent.min(),
                recent.max()
            );
            rows.extend(statement.fetch_all(&database).await?);
        }

        for row in rows {
            let Some(provider) = settings.providers.get(&row.provider) else { continue };
            let sender_domain = provider.sender_domain().unwrap_or_else(|| domain_of(&row.sender));
            let is_watched = provider.reports_deliveries()
                && histories.get(&row.provider).is_some_and(|history| history.watches_at(&sender_domain, row.sent_at));
            let deferral = row.deferral_code.zip(row.deferral_detail);
            if is_watched && !deferral.is_some_and(|(code, detail)| is_mailbox_deferral(&code, &detail)) {
                let email = UndeliveredEmail { message_id: row.message_id, at: row.sent_at, cause: None };
                self.addresses.insert(&row.provider, &row.recipient, email);
            }
        }
        Ok(())
    }
}

impl EventLog {
    /// Removes the entries that are old, or whose messages were erased. Runs SQL statements only if any is left.
    #[boxed]
    pub async fn clean_up_undelivered(&self, addresses: &UndeliveredAddresses) -> Result<(), StoreError> {
        addresses.trim(self.database.clock.now());
        let mut erased = addresses.message_ids();
        let stored = envelopes::read(&self.database.slow_query_pool, "undelivered", erased.clone()).await?;
        erased.retain(|id| stored.get(id).is_none_or(|one| one.recipients.iter().any(|to| to == ERASED_ADDRESS)));
        addresses.remove_messages(&erased.into_iter().collect());
        Ok(())
    }
}
