//! Reclaims the messages whose lease has expired, that are past their deadline, or that were canceled. Each gets a
//! lease, or ends.
//!
//! A reclaim locks nothing, and writes a row only if it is still the one that it has read. A lock would last for 10 s if
//! its connection stopped answering.

use std::{
    collections::{HashMap, HashSet},
    time::Duration,
};

use postrider_email::{
    delivery::{Event, HistoryKind, ProviderName, Reclaim},
    message::MessageId,
};
use postrider_primitives::boxed;
use time::OffsetDateTime;
use uuid::Uuid;

use super::claim::{LaneColumns, new_tokens};
use crate::{
    Change, ClaimRequest, ClaimedMessage, Extent, LaneClaim, LaneId, Lease, Mode, Outbox, StoreError, error::read_id,
    outbox::change,
};

/// The maximum number of messages that one statement of [`Outbox::end_overdue`] ends.
const END_BATCH_SIZE: usize = 1000;

/// A message that needs a reclaim.
struct Found {
    id: Uuid,
    /// The 1-based position of its lane in the request.
    lane_ordinal: i64,
    version: String,
    may_wait_again: bool,
}

/// Which messages a reclaim takes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Scope {
    All,
    /// Only those that must be ended, also in paused lanes.
    Overdue,
}

impl Outbox {
    /// Ends overdue messages in lanes that nothing is claimed from, because they are paused or no provider of their
    /// chain is available. A message is overdue if it has expired, was canceled, or was tried and has reached its
    /// longest wait. Claims nothing, and returns how many messages it ended. See [`ClaimRequest::own_tokens`].
    #[boxed]
    pub async fn end_overdue(&self, lanes: &[LaneId], own_tokens: &[i64]) -> Result<u64, StoreError> {
        // Every message ends, so chains, providers and rounds do not matter.
        let lane =
            |&lane| LaneClaim { lane, chain: String::new(), provider: ProviderName::new(""), since: None, limit: 0 };
        let request = ClaimRequest {
            lanes: lanes.iter().map(lane).collect(),
            limit: END_BATCH_SIZE,
            lease: Duration::ZERO,
            max_rounds: None,
            idempotent: Vec::new(),
            may_reclaim: true,
            own_tokens: own_tokens.to_vec(),
        };
        let mut ended = 0;
        loop {
            let found = self.find_for_reclaim(&request, Scope::Overdue).await?;
            ended += self.reclaim_found(&found, &request).await?.len() as u64;
            if found.len() < END_BATCH_SIZE {
                return Ok(ended);
            }
        }
    }

    /// Ends messages that must not be sent any more, and claims the others that need a reclaim.
    pub(super) async fn reclaim(&self, request: &ClaimRequest) -> Result<Vec<ClaimedMessage>, StoreError> {
        let found = self.find_for_reclaim(request, Scope::All).await?;
        let changes = self.reclaim_found(&found, request).await?;
        let mut claimed = Vec::new();
        for one in &found {
            let Some(change) = change::position(&changes, one.id).map(|index| &changes[index]) else { continue };
            let Some(token) = change.message.row.token.filter(|_| change.is_applied()) else { continue };
            match read_id(change.id) {
                Ok(id) => claimed.push(claimed_message(id, token, change, one.lane(request))),
                Err(error) => self.fail_unreadable(change.id, token, &error).await,
            }
        }
        Ok(claimed)
    }

    async fn find_for_reclaim(&self, request: &ClaimRequest, scope: Scope) -> Result<Vec<Found>, StoreError> {
        if request.lanes.is_empty() || request.limit == 0 {
            return Ok(Vec::new());
        }
        let lanes = LaneColumns::new(&request.lanes);
        let statement = || {
            sqlx::query_file_as!(
                Found,
                "outbox/dispatch/reclaim.sql",
                &lanes.id,
                &lanes.since,
                i64::try_from(request.limit).unwrap_or(i64::MAX),
                scope == Scope::Overdue,
                request.may_reclaim,
                self.longest_wait.is_some(),
                &request.own_tokens
            )
        };
        self.database.general_pool.fetch_all_with_retries("recover", statement).await
    }

    /// Returns the messages that it has changed, in the order of their IDs.
    async fn reclaim_found(&self, found: &[Found], request: &ClaimRequest) -> Result<Vec<Change>, StoreError> {
        if found.is_empty() {
            return Ok(Vec::new());
        }
        let changes = self.database.general_pool.with_retries("recover", || self.try_reclaim(found, request)).await?;
        self.count_written(changes.iter());
        let has_second_wait = |change: &&Change| change.message.row.give_up_at > change.before.give_up_at;
        let is_given_up =
            |change: &&Change| change.added_entries().iter().any(|entry| entry.kind == HistoryKind::GaveUp);
        let claimed = changes.iter().filter(|change| change.message.row.token.is_some());
        self.overdue.record(claimed.filter(has_second_wait).count(), changes.iter().filter(is_given_up).count());
        self.trace_ends(&changes);
        Ok(changes)
    }

    async fn try_reclaim(&self, found: &[Found], request: &ClaimRequest) -> sqlx::Result<Vec<Change>> {
        let found: HashMap<Uuid, &Found> = found.iter().map(|one| (one.id, one)).collect();
        let ids = Vec::from_iter(found.keys().copied());
        let (tx, mut changes) = change::begin(&self.database, &ids, Mode::DryRun, Extent::History).await?;
        tx.commit().await?;
        changes.retain(|change| change.version.as_ref() == Some(&found[&change.id].version));
        // A report may have waited for the outcome that is overdue. If it settles the message, the write leaves that out.
        let withheld =
            Vec::from_iter(changes.iter().filter(|change| change.has_withheld_bounce).map(|change| change.id));
        for withheld in &change::batches(&withheld) {
            let (tx, mut locked) = change::begin(&self.database, withheld, Mode::Write, Extent::History).await?;
            self.commit(tx, &mut locked, Mode::Write).await?;
        }

        let tokens = new_tokens(changes.len());
        for (change, &token) in changes.iter_mut().zip(&tokens) {
            let found = found[&change.id];
            change.apply(Event::Reclaimed(Reclaim {
                token,
                lease: request.lease,
                first_provider: &found.lane(request).provider,
                idempotent: &request.idempotent,
                max_rounds: request.max_rounds,
                second_wait: self.longest_wait.filter(|_| found.may_wait_again),
            }));
        }
        let read_at: Option<OffsetDateTime> = changes.first().map(|change| change.now);
        let mut written = HashSet::new();
        for span in change::changed(&changes) {
            let of_span = change::write_span(&self.database.general_pool, &span).await;
            written.extend(of_span.inspect_err(|error| {
                let lanes = LaneColumns::new(&request.lanes).id;
                let sent_at = read_at.unwrap_or_else(|| self.database.clock.now());
                self.unconfirmed.record_if_reply_lost(error, lanes, tokens.clone(), sent_at, request.lease);
            })?);
        }
        changes.retain(|change| written.contains(&change.id));
        Ok(changes)
    }
}

impl Found {
    fn lane<'a>(&self, request: &'a ClaimRequest) -> &'a LaneClaim {
        &request.lanes[usize::try_from(self.lane_ordinal - 1).expect("ordinals begin at 1")]
    }
}

fn claimed_message(id: MessageId, token: i64, change: &Change, lane: &LaneClaim) -> ClaimedMessage {
    let row = &change.message.row;
    ClaimedMessage {
        lease: Lease { id, token },
        leased_until: row.due_at.unwrap_or(change.now),
        lane: lane.lane,
        chain: lane.chain.clone(),
        provider: row.provider.as_ref().unwrap_or(&lane.provider).clone(),
        // If the start were recorded for the whole batch, one message that keeps crashing its process would give all the
        // others an unknown outcome at each crash.
        is_start_recorded: false,
        open: row.open_recipients.clone(),
        state: row.delivery_state(),
        size_bytes: change.size_bytes,
        wait: change.wait().map(Box::new),
    }
}
