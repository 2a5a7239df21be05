//! Notifications between processes over Postgres NOTIFY: messages accepted in a lane, processes that start or stop,
//! changes of provider states, and requests to test a provider.
//!
//! Correctness does not depend on them: dispatchers also poll, and so find the work that a lost notification announced.

use postrider_primitives::boxed;
use time::{Duration, OffsetDateTime};

use super::{Cluster, notifier::PeerMessage};
use crate::{LaneId, Notifier, PeerEvents, StoreError, database::ListenConnection};

/// If more lanes than this have due messages, receivers are asked to scan all lanes. A payload has 8000 bytes at most
/// (PostgreSQL documentation, NOTIFY), and a lane takes 25.
const MAX_LANES: usize = 200;

/// Asks receivers to scan all lanes.
const RESCAN: &str = "*";

/// These three ask receivers to read again which processes are running, to read the provider states, and to look for
/// requests to test a provider. Do not change the values: different releases exchange them.
const MEMBERSHIP: &str = "company";
const PROVIDERS: &str = "providers";
const TEST_REQUEST: &str = "test";

impl Cluster {
    /// Sends the pending notifications of this process, if there are any. This is a separate statement, because NOTIFY
    /// in the transaction that accepts messages would serialize all commits.
    #[boxed]
    pub async fn notify_peers(&self, notifier: &Notifier) -> Result<(), StoreError> {
        let Some(payload) = encode(&notifier.take_for_others()) else { return Ok(()) };
        // This is not retried after a lost reply, because the notification would come too late.
        sqlx::query!("select pg_notify($1, $2)", &*self.database.schema, payload)
            .fetch_one(&self.database.hot_path_pool)
            .await?;
        Ok(())
    }

    /// Starts to listen to other processes; `None` behind a pooler in transaction mode.
    #[boxed]
    pub async fn listener(&self) -> Result<Option<PeerListener>, StoreError> {
        if !self.database.general_pool.keeps_sessions() {
            return Ok(None);
        }
        Ok(Some(PeerListener(self.database.general_pool.listen(&self.database.schema).await?)))
    }
}

/// A connection that receives notifications.
pub struct PeerListener(ListenConnection);

impl PeerListener {
    /// Passes notifications on to `notifier` until the connection is lost.
    #[boxed]
    pub async fn forward_to(mut self, notifier: &Notifier) -> Result<(), StoreError> {
        let _listening = notifier.listening();
        // Catch up on the notifications that were missed before listening began.
        notifier.rescan();
        notifier.receive_test_request();
        notifier.receive(PeerEvents { membership: true, ..PeerEvents::default() });
        while let Some(notification) = self.0.next().await? {
            decode(notification.payload(), notifier);
        }
        Ok(())
    }
}

/// A lane that has been due for longer than this is reported with its due time, so that receivers scan the lane from
/// that time on.
const LATE_AFTER: Duration = Duration::milliseconds(500);

/// Encodes a notification as entries separated by commas. `7` means that a message is due now in lane 7.
/// `7@1764590400000` adds the due time in milliseconds since 1970, if that is in the future or long ago.
fn encode(for_others: &PeerMessage) -> Option<String> {
    let mut entries = Vec::new();
    if for_others.events.membership {
        entries.push(MEMBERSHIP.to_owned());
    }
    if for_others.events.providers {
        entries.push(PROVIDERS.to_owned());
    }
    if for_others.test_request {
        entries.push(TEST_REQUEST.to_owned());
    }

    if for_others.rescan || for_others.lanes.len() > MAX_LANES {
        entries.push(RESCAN.to_owned());
    } else {
        let now = OffsetDateTime::now_utc();
        entries.extend(for_others.lanes.iter().map(|(lane, due_at)| encode_lane(*lane, *due_at, now)));
    }

    if entries.is_empty() {
        return None;
    }
    Some(entries.join(","))
}

fn encode_lane(lane: LaneId, due_at: OffsetDateTime, now: OffsetDateTime) -> String {
    if due_at <= now && now - due_at < LATE_AFTER {
        return lane.to_string();
    }
    format!("{lane}@{}", due_at.unix_timestamp_nanos() / 1_000_000)
}

/// Applies a payload to `notifier`. An unknown entry, which a newer version may send, triggers a scan of all lanes.
fn decode(payload: &str, notifier: &Notifier) {
    for entry in payload.split(',') {
        match (entry, decode_lane(entry)) {
            (MEMBERSHIP, _) => notifier.receive(PeerEvents { membership: true, ..PeerEvents::default() }),
            (PROVIDERS, _) => notifier.receive(PeerEvents { providers: true, ..PeerEvents::default() }),
            (TEST_REQUEST, _) => notifier.receive_test_request(),
            (_, Some((lane, due_at))) => notifier.receive_due(lane, due_at),
            (_, None) => notifier.rescan(),
        }
    }
}

fn decode_lane(entry: &str) -> Option<(LaneId, OffsetDateTime)> {
    let (lane, due_at) = match entry.split_once('@') {
        Some((lane, ms)) => (lane, OffsetDateTime::UNIX_EPOCH.checked_add(Duration::milliseconds(ms.parse().ok()?))?),
        // `Notifier::add_due` reads `UNIX_EPOCH` as "due now".
        None => (entry, OffsetDateTime::UNIX_EPOCH),
    };
    Some((LaneId::new(lane.parse().ok()?), due_at))
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;
    use postrider_email::message::Clock;

    use super::*;
    use crate::DueWork;

    fn sent_and_received(accepted: &[(i32, OffsetDateTime)]) -> (Option<String>, DueWork) {
        let (here, there) = (Notifier::new(Clock::default()), Notifier::new(Clock::default()));
        for (lane, due_at) in accepted {
            here.accepted(LaneId::new(*lane), *due_at);
        }
        let payload = encode(&here.take_for_others());
        if let Some(payload) = &payload {
            decode(payload, &there);
        }
        (payload, there.take())
    }

    #[test]
    fn other_processes_learn_which_lanes_have_due_messages() {
        let now = OffsetDateTime::now_utc();
        let later = (now + Duration::hours(1)).truncate_to_millisecond();
        let (payload, due_work) =
            sent_and_received(&[(7, now), (8, later), (7, now), (9, later), (9, later + Duration::HOUR)]);
        let ms = later.unix_timestamp_nanos() / 1_000_000;
        assert_eq!(payload, Some(format!("7,8@{ms},9@{ms}")));
        assert_eq!(due_work.now.into_keys().collect::<Vec<_>>(), [LaneId::new(7)]);
        assert_eq!(due_work.later, [(later, LaneId::new(8)), (later, LaneId::new(9))].into());
        assert!(!due_work.rescan);
        assert_eq!(sent_and_received(&[]), (None, DueWork::default()));
    }

    #[tokio::test]
    async fn changes_of_processes_and_providers_are_sent_along_with_lanes() {
        let (here, there) = (Notifier::new(Clock::default()), Notifier::new(Clock::default()));
        here.accepted(LaneId::new(7), OffsetDateTime::now_utc());
        here.membership_changed();
        here.provider_modes_changed();
        let payload = encode(&here.take_for_others()).unwrap_or_default();
        assert_eq!(payload, "company,providers,7");
        decode(&payload, &there);
        let due_work = there.take();
        assert!(!due_work.rescan && due_work.now.len() == 1);
        assert_eq!(there.received().await, PeerEvents { membership: true, providers: true });
        assert_eq!(
            here.received().await,
            PeerEvents { membership: false, providers: true },
            "a changed mode also applies to this process"
        );
    }

    #[test]
    fn a_request_to_test_a_provider_wakes_other_processes() {
        let (here, there) = (Notifier::new(Clock::default()), Notifier::new(Clock::default()));
        assert!(there.next_test_request().now_or_never().is_none());
        here.provider_test_requested();
        decode(&encode(&here.take_for_others()).unwrap(), &there);
        assert!(there.next_test_request().now_or_never().is_some() && !there.take().rescan);
    }

    #[test]
    fn too_many_lanes_or_an_unknown_entry_lead_to_a_scan_of_all_lanes() {
        let now = OffsetDateTime::now_utc();
        let many: Vec<_> = (0..=200).map(|lane| (lane, now)).collect();
        let (payload, due_work) = sent_and_received(&many);
        assert_eq!(payload.as_deref(), Some("*"));
        assert!(due_work.rescan && due_work.now.is_empty());
        let longest: Vec<_> = (0..200).map(|n| (i32::MAX - n, now + Duration::HOUR)).collect();
        assert!(sent_and_received(&longest).0.is_some_and(|payload| payload.len() < 8000));
        for strange in ["", "x", "7@", "7@x", "!7", "99999999999", "7@99999999999999999"] {
            let notifier = Notifier::new(Clock::default());
            decode(strange, &notifier);
            assert!(notifier.take().rescan, "{strange}");
        }
    }

    #[test]
    fn a_handover_wakes_the_other_processes_and_not_its_sender() {
        let (sender, other) = (Notifier::default(), Notifier::default());
        sender.hand_over(LaneId::new(7), OffsetDateTime::now_utc() + Duration::HOUR);
        let payload = encode(&sender.take_for_others()).expect("a notification");
        for (notifier, due_times) in [(sender, 0), (other, 1)] {
            decode(&payload, &notifier);
            assert_eq!(notifier.take().later.len(), due_times);
        }
    }
}
