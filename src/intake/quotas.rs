//! Enforces each client's daily quota of messages.
//!
//! The quota applies to all processes together: the database holds the count. Each process reserves a number of
//! messages in advance, counts them down in memory, and returns those that it does not use.
//!
//! Messages for later days have a second count with the same limit. So a client that schedules a term's reminders can
//! still send today's password resets, and a loop that schedules emails is stopped too.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures_util::future::join_all;
use postrider_config as config;
use postrider_email::message::{ClientId, Message};
use postrider_store::{Outbox, QuotaKey, QuotaReservation, StoreError};
use time::OffsetDateTime;
use tokio::{
    sync::{Mutex, OwnedMutexGuard},
    time::{Instant, sleep, timeout},
};

use super::Error;

/// A reservation that is unused for this long is returned, so that other processes can use it.
const IDLE_TIMEOUT: Duration = Duration::from_secs(15);

/// How long a quota counts as used up before the outbox is read again. Another process may have returned a reservation
/// by then.
const USED_UP_RECHECK_INTERVAL: Duration = Duration::from_secs(5);

/// How long a shutdown waits for all reservations to be returned.
const FINAL_RELEASE_TIMEOUT: Duration = Duration::from_secs(2);

/// The quotas of all clients that have one. Clones share them.
#[derive(Clone, Debug)]
pub(super) struct Quotas(Arc<BTreeMap<QuotaKey, Quota>>);

#[derive(Debug)]
struct Quota {
    per_day: u64,
    /// The lock is held while more quota is reserved, so that other messages wait for the same result.
    reserved: Arc<Mutex<ReservedQuota>>,
}

/// The part of a client's quota that this process has reserved.
#[derive(Debug)]
struct ReservedQuota {
    /// The reservation, with the number of messages that are left in it. `None` means that more must be reserved. A
    /// reservation of zero messages means that the quota of that day is used up.
    reservation: Option<QuotaReservation>,
    /// The daily quota at the time of the reservation. A reload may have changed it since.
    per_day: u64,
    /// When the reservation was last made or used.
    used_at: Instant,
    /// Whether a task is running that will return the reservation once it is idle.
    has_release_task: bool,
}

impl ReservedQuota {
    /// Whether a message can be counted or refused without asking the database.
    fn is_usable(&self, today: time::Date) -> bool {
        let Some(reservation) = self.reservation else { return false };
        reservation.day == today && (reservation.messages > 0 || self.used_at.elapsed() < USED_UP_RECHECK_INTERVAL)
    }

    /// Starts a task that returns the reservation once it is idle, unless one is running.
    fn spawn_release_task(&mut self, shared: &Arc<Mutex<ReservedQuota>>, key: &QuotaKey, outbox: &Outbox) {
        if !self.has_release_task {
            self.has_release_task = true;
            tokio::spawn(release_when_unused(shared.clone(), key.clone(), outbox.clone()));
        }
    }

    /// Gives the reservation back to the outbox. If that fails, the client loses it for that day.
    async fn release(&mut self, key: &QuotaKey, outbox: &Outbox) {
        let Some(reservation) = self.reservation.take().filter(|reservation| reservation.messages > 0) else { return };
        if let Err(error) = outbox.release_quota(key, reservation).await {
            tracing::warn!(
                client = key.client.as_str(),
                messages = reservation.messages,
                %error,
                "unused quota could not be returned; the client loses it for today"
            );
        }
    }
}

impl Quota {
    /// Reserves more of the quota in the database. This finishes even if the caller disconnects.
    async fn reserve_more(
        &self,
        key: &QuotaKey,
        outbox: &Outbox,
        mut reserved: OwnedMutexGuard<ReservedQuota>,
    ) -> Result<OwnedMutexGuard<ReservedQuota>, Error> {
        let key = key.clone();
        let outbox = outbox.clone();
        let per_day = self.per_day;
        let shared = self.reserved.clone();

        let task = tokio::spawn(async move {
            if reserved.per_day != per_day {
                reserved.per_day = per_day;
                reserved.release(&key, &outbox).await;
            }
            reserved.reservation = Some(outbox.reserve_quota(&key, per_day).await?);
            reserved.used_at = Instant::now();
            reserved.spawn_release_task(&shared, &key, &outbox);
            Ok::<_, StoreError>(reserved)
        });
        Ok(task.await.map_err(|_| Error::Panicked)??)
    }
}

async fn release_when_unused(shared: Arc<Mutex<ReservedQuota>>, key: QuotaKey, outbox: Outbox) {
    let mut delay = IDLE_TIMEOUT;
    loop {
        sleep(delay).await;
        let mut reserved = shared.lock().await;
        delay = IDLE_TIMEOUT.saturating_sub(reserved.used_at.elapsed());
        if delay.is_zero() {
            reserved.release(&key, &outbox).await;
            reserved.has_release_task = false;
            return;
        }
    }
}

impl Quotas {
    pub(super) fn new(clients: &BTreeMap<String, config::Client>) -> Self {
        let mut quotas = BTreeMap::new();
        for (name, client) in clients {
            let Some(per_day) = client.messages_per_day else { continue };
            for is_for_later_days in [false, true] {
                let key = QuotaKey { client: ClientId::new(name), is_for_later_days };
                let reserved =
                    ReservedQuota { reservation: None, per_day, used_at: Instant::now(), has_release_task: false };
                quotas.insert(key, Quota { per_day, reserved: Arc::new(Mutex::new(reserved)) });
            }
        }
        Self(Arc::new(quotas))
    }

    /// Returns these quotas with the reservations of `earlier`, so that a reload keeps them.
    pub(super) fn with_reservations_of(&self, earlier: &Self) -> Self {
        let mut quotas = BTreeMap::new();
        for (key, quota) in self.0.iter() {
            let reserved = earlier.0.get(key).unwrap_or(quota).reserved.clone();
            quotas.insert(key.clone(), Quota { per_day: quota.per_day, reserved });
        }
        Self(Arc::new(quotas))
    }

    /// Counts a message. Fails if the client's quota for today is used up.
    pub(super) async fn count(&self, key: &QuotaKey, outbox: &Outbox) -> Result<(), Error> {
        let Some(quota) = self.0.get(key) else { return Ok(()) };
        let now = outbox.clock().now();
        let mut reserved = quota.reserved.clone().lock_owned().await;
        if !reserved.is_usable(now.date()) || reserved.per_day != quota.per_day {
            reserved = quota.reserve_more(key, outbox, reserved).await?;
        }

        let Some(reservation) = reserved.reservation.filter(|reservation| reservation.messages > 0) else {
            return Err(Error::QuotaUsedUp { messages_per_day: quota.per_day, retry_after: until_tomorrow(now) });
        };
        let remaining = reservation.messages - 1;
        reserved.reservation =
            if remaining > 0 { Some(QuotaReservation { messages: remaining, ..reservation }) } else { None };
        reserved.used_at = Instant::now();
        Ok(())
    }

    /// Undoes [`count`](Self::count) for a message that was not stored.
    pub(super) async fn refund(&self, key: &QuotaKey, outbox: &Outbox) {
        let Some(quota) = self.0.get(key) else { return };
        let today = outbox.clock().now().date();
        let mut reserved = quota.reserved.lock().await;
        let messages = reserved
            .reservation
            .filter(|reservation| reservation.day == today)
            .map_or(0, |reservation| reservation.messages);
        reserved.reservation = Some(QuotaReservation { day: today, messages: messages + 1 });
        reserved.spawn_release_task(&quota.reserved, key, outbox);
    }

    /// Gives all reservations back to the outbox when the process stops.
    pub(super) async fn release(&self, outbox: &Outbox) {
        let releases = self.0.iter().map(|(key, quota)| async move {
            quota.reserved.lock().await.release(key, outbox).await;
        });
        if timeout(FINAL_RELEASE_TIMEOUT, join_all(releases)).await.is_err() {
            tracing::warn!("unused quota could not be returned in time; the clients lose it for today");
        }
    }
}

/// The count that a message belongs to. Days are those of UTC.
pub(super) fn quota_key(message: &Message) -> QuotaKey {
    let is_for_later_days = message.first_due_at().to_utc().date() > message.accepted_at.to_utc().date();
    QuotaKey { client: message.client.clone(), is_for_later_days }
}

/// The time until the quota is reset, at midnight UTC.
fn until_tomorrow(now: OffsetDateTime) -> Duration {
    let since_midnight = now.time() - time::Time::MIDNIGHT;
    (time::Duration::DAY - since_midnight).try_into().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use postrider_email::message::{Email, EmailAddress, Mailbox};

    use super::*;

    const CLIENTS: [&str; 3] = ["billing", "orders", "shop"];

    /// An outbox whose database never answers, and quotas that each have a reservation of one message.
    async fn with_unused_quotas() -> (TcpListener, Outbox, Quotas) {
        let silent = TcpListener::bind("127.0.0.1:0").unwrap();
        let outbox = postrider_store::Store::unconnected(&format!(
            "postgres://postrider@{}/postrider",
            silent.local_addr().unwrap()
        ))
        .outbox;
        let client = config::Client { messages_per_day: Some(5), ..config::Client::default() };
        let quotas = Quotas::new(&CLIENTS.map(|name| (name.to_owned(), client.clone())).into());
        for key in quotas.0.keys() {
            quotas.refund(key, &outbox).await;
        }
        (silent, outbox, quotas)
    }

    #[tokio::test(start_paused = true)]
    async fn a_stop_waits_only_once_for_an_unavailable_database() {
        let (_silent, outbox, quotas) = with_unused_quotas().await;
        let started = Instant::now();
        quotas.release(&outbox).await;
        assert!(started.elapsed() < FINAL_RELEASE_TIMEOUT * 2, "{:?}", started.elapsed());
    }

    #[tokio::test(start_paused = true)]
    async fn refunded_quota_is_returned_for_other_processes() {
        let (_silent, _outbox, quotas) = with_unused_quotas().await;
        sleep(IDLE_TIMEOUT * 2).await;
        for (key, quota) in quotas.0.iter() {
            assert_eq!(quota.reserved.lock().await.reservation, None, "{key:?}");
        }
    }

    #[test]
    fn only_a_message_for_a_later_day_has_the_second_count() {
        let mailbox = || Mailbox { name: None, address: EmailAddress::parse("ada@example.org").unwrap() };
        let at = |hours: u64| OffsetDateTime::UNIX_EPOCH + Duration::from_hours(hours);
        // The message is accepted at noon of the second day.
        for (send_at, expected) in [(None, false), (Some(1), false), (Some(47), false), (Some(48), true)] {
            let message = Message::new(ClientId::new("shop"), at(36), Email::new(mailbox(), vec![mailbox()]));
            let message = Message { scheduled_for: send_at.map(at), ..message };
            assert_eq!(quota_key(&message).is_for_later_days, expected, "{send_at:?}");
        }
    }
}
