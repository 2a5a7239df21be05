//! Finds the senders whose emails wait, although a round has tried to send them.

use std::{cmp::Reverse, collections::BTreeMap, time::Duration};

use postrider_email::message::EmailAddress;
use uuid::Uuid;

use crate::{
    Outbox, StoreError,
    day::{Day, IdRange},
    error::interval,
    outbox::envelopes,
};

/// A sender has waited long once this many of its emails have waited for this long.
const MIN_EMAILS: usize = 5;
const MIN_WAIT: Duration = Duration::from_mins(5);

const MAX_SENDERS: usize = 50;

/// A sender whose emails wait in a chain, since no round could send them. Paused and deferred emails do not count.
#[derive(Debug)]
pub struct WaitingSender {
    pub chain: String,
    /// In lowercase.
    pub address: EmailAddress,
    /// How many of its emails wait, among the 10,000 oldest.
    pub emails: u64,
    /// Whether five of its emails or more have waited for 5 minutes. `BULK` emails do not count.
    pub has_waited_long: bool,
    /// Whether a provider has accepted an email from the sender's domain: one of the last 1,000 before the wait, or one
    /// of the latest 1,000. It is looked up only for a sender that has waited long.
    pub is_domain_accepted: bool,
}

/// The emails of one sender in one chain.
#[derive(Default)]
struct Waiting {
    ids: Vec<Uuid>,
    long: usize,
}

impl Outbox {
    /// Those that have waited long come first, and then those with most emails.
    pub(super) async fn waiting_senders(&self) -> Result<Vec<WaitingSender>, StoreError> {
        let pool = &self.database.slow_query_pool;
        let longest_wait = interval(self.longest_wait.unwrap_or_default());
        let statement = || sqlx::query_file!("outbox/manage/waiting_senders.sql", interval(MIN_WAIT), longest_wait);
        let rows = pool.fetch_all_with_retries("waiting_senders", statement).await?;
        let envelopes = envelopes::read(pool, "waiting_senders", rows.iter().map(|row| row.id).collect()).await?;

        let mut by_sender = BTreeMap::<(String, String), Waiting>::new();
        for row in rows {
            let Some(envelope) = envelopes.get(&row.id) else { continue };
            let waiting = by_sender.entry((row.chain, envelope.sender.to_lowercase())).or_default();
            waiting.ids.push(row.id);
            waiting.long += usize::from(row.has_waited_long);
        }
        let mut by_sender = Vec::from_iter(by_sender);
        by_sender.sort_by_key(|(_, waiting)| Reverse((waiting.long >= MIN_EMAILS, waiting.ids.len())));

        let mut senders = Vec::new();
        for ((chain, address), Waiting { ids, long }) in by_sender.into_iter().take(MAX_SENDERS) {
            let (Ok(address), Some(oldest)) = (EmailAddress::parse(&address), ids.iter().min()) else { continue };
            let has_waited_long = long >= MIN_EMAILS;
            let is_domain_accepted = has_waited_long && self.is_domain_accepted(address.domain(), *oldest).await?;
            senders.push(WaitingSender {
                chain,
                address,
                emails: ids.len() as u64,
                has_waited_long,
                is_domain_accepted,
            });
        }
        Ok(senders)
    }

    /// Senders have no index, so this reads the latest sent emails, and those just before the oldest that waits.
    async fn is_domain_accepted(&self, domain: &str, oldest: Uuid) -> Result<bool, StoreError> {
        let latest = IdRange::month_until(Day::from_time(self.database.clock.now()));
        for (range, below) in [(latest, latest.below()), (IdRange::month_until(Day::from_id(oldest)), oldest)] {
            let statement = || {
                sqlx::query!(
                    r#"
                    select exists (
                        select
                        from (
                            select message_id
                            from event
                            where status = 'SUCCESS_SENT'
                                and message_id >= $1
                                and message_id < $2
                            order by message_id desc
                            limit 1000
                        ) as sent
                        cross join lateral (
                            select sender
                            from message
                            where id = sent.message_id
                                and id >= $1
                                and id < $2
                            limit 1
                        ) as stored
                        where lower(split_part(stored.sender, '@', -1)) = $3
                    ) as "is_accepted!"
                    "#,
                    range.min(),
                    below,
                    domain
                )
            };
            if self.database.slow_query_pool.fetch_one_with_retries("waiting_senders", statement).await?.is_accepted {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
