//! Claims due messages under a lease. One whose lease has expired, that is past its deadline or was canceled is left to
//! `reclaim.rs`.

use postrider_email::{
    delivery::{DeliveryState, Event, ProviderName},
    message::{MessageId, UnknownOutcome},
};
use postrider_monitoring::telemetry;
use postrider_primitives::boxed;
use time::OffsetDateTime;
use uuid::Uuid;

use super::{
    history::{copies_from_json, recipient_indexes, skips_from_json},
    waits::{Wait, stored_wait},
};
use crate::{
    Change, ClaimRequest, ClaimResult, ClaimedMessage, Extent, LaneClaim, LaneId, LaneResult, Lease, Mode, Outbox,
    Remaining, StoreError,
    error::{interval, unreadable},
};

/// A due message, mostly as in `pending`. If a claim finds no message, it returns one row that contains only `now`.
struct ClaimRow {
    now: OffsetDateTime,
    has_own_marker: bool,
    /// The 1-based position of the message's lane in the request.
    lane_ordinal: Option<i64>,
    /// The lease token; `None` if the message was not claimed.
    token: Option<i64>,
    id: Option<Uuid>,
    due_at: Option<OffsetDateTime>,
    rounds: Option<i32>,
    attempts: Option<i32>,
    open_recipients: Option<Vec<i16>>,
    accepted_before: Option<bool>,
    unknown_since: Option<OffsetDateTime>,
    /// The provider of the last attempt, if that attempt's outcome is unknown.
    unknown_provider: Option<String>,
    possible_copies: Option<serde_json::Value>,
    expire_at: Option<OffsetDateTime>,
    give_up_at: Option<OffsetDateTime>,
    longest_wait_ms: Option<i64>,
    hold: Option<bool>,
    ask_first: Option<bool>,
    is_start_recorded: Option<bool>,
    provider: Option<String>,
    size_bytes: Option<i64>,
    skipped: Option<serde_json::Value>,
    obstacle: Option<String>,
    /// When its wait began, unless that was at its acceptance.
    waiting_since: Option<OffsetDateTime>,
    needs_reclaim: bool,
}

/// The lanes of a request, as array parameters for a statement.
pub(super) struct LaneColumns<'a> {
    pub(super) id: Vec<i32>,
    pub(super) since: Vec<OffsetDateTime>,
    provider: Vec<&'a str>,
}

impl<'a> LaneColumns<'a> {
    pub(super) fn new(lanes: &'a [LaneClaim]) -> Self {
        Self {
            id: lanes.iter().map(|lane_claim| lane_claim.lane.as_i32()).collect(),
            since: lanes.iter().map(|lane_claim| lane_claim.since.unwrap_or(OffsetDateTime::UNIX_EPOCH)).collect(),
            provider: lanes.iter().map(|lane_claim| lane_claim.provider.as_str()).collect(),
        }
    }
}

impl Outbox {
    /// Claims and leases due messages, up to the limits of the request.
    ///
    /// Runs one SQL statement, and several more for lanes in which something has to be reclaimed. Lanes after the one with the
    /// last claimed message were not scanned and are not in the result.
    ///
    /// A database without its own marker has no lane scanned. If it is a restored copy, its messages are held.
    #[boxed]
    pub async fn claim(&self, request: &ClaimRequest) -> Result<ClaimResult, StoreError> {
        let started_at = self.database.clock.now();
        self.lane_waits.record_claim(request, started_at);
        let mut tries = 0;
        let statement = || {
            tries += 1;
            self.try_claim(request)
        };
        let mut rows = self.database.hot_path_pool.with_retries("claim", statement).await?;
        let first = rows.first().ok_or_else(|| unreadable("a claim returned no rows"))?;
        let at = first.now;
        if !first.has_own_marker {
            self.hold_if_restored().await?;
            return Ok(ClaimResult { messages: Vec::new(), lanes: Vec::new(), at, was_retried: tries > 1 });
        }
        rows.retain(|row| row.lane_index() < request.lanes.len());
        let lanes = lane_results(request, &rows);
        let to_reclaim = lanes_to_reclaim(request, &rows);
        let mut messages = self.read_claimed(rows, request).await;
        if !to_reclaim.is_empty() {
            // If the claim took more than half a lease, the database may have been suspended, so that no process could
            // renew its leases. Messages with expired leases are then left alone.
            let is_late = self.database.clock.now().max(at) - started_at > request.lease / 2;
            let request = ClaimRequest {
                lanes: to_reclaim,
                limit: request.limit.saturating_sub(messages.len()),
                may_reclaim: request.may_reclaim && !is_late,
                ..request.clone()
            };
            match self.reclaim(&request).await {
                Ok(reclaimed) => messages.extend(reclaimed),
                Err(error) if messages.is_empty() => return Err(error),
                // The claimed messages are committed, and have to be sent.
                Err(error) => tracing::warn!(%error, "reclaiming messages failed; will retry"),
            }
        }
        Ok(ClaimResult { messages, lanes, at, was_retried: tries > 1 })
    }

    async fn try_claim(&self, request: &ClaimRequest) -> sqlx::Result<Vec<ClaimRow>> {
        let lanes = LaneColumns::new(&request.lanes);
        let limits: Vec<i32> =
            request.lanes.iter().map(|lane_claim| i32::try_from(lane_claim.limit).unwrap_or(i32::MAX)).collect();
        let (tokens, sent_at) = (new_tokens(request.limit), self.database.clock.now());
        let rows = sqlx::query_file_as!(
            ClaimRow,
            "outbox/dispatch/claim.sql",
            &lanes.id,
            &lanes.since,
            &limits,
            &lanes.provider as _,
            i64::try_from(request.limit).unwrap_or(i64::MAX),
            interval(request.lease),
            &tokens,
            request.may_reclaim,
            &request.own_tokens
        )
        .fetch_all(&self.database.hot_path_pool)
        .await;
        rows.inspect_err(|error| self.unconfirmed.record_if_reply_lost(error, lanes.id, tokens, sent_at, request.lease))
    }

    /// Converts claimed rows to messages. The claim is already committed, so an unreadable row must not affect the
    /// others: it is marked as failed.
    async fn read_claimed(&self, rows: Vec<ClaimRow>, request: &ClaimRequest) -> Vec<ClaimedMessage> {
        let mut claimed = Vec::new();
        for row in rows {
            let (Some(id), Some(token)) = (row.id, row.token) else { continue };
            match row.into_claimed(id, token, request) {
                Ok(message) => claimed.push(message),
                Err(error) => self.fail_unreadable(id, token, &error).await,
            }
        }
        claimed
    }

    pub(super) async fn fail_unreadable(&self, id: Uuid, token: i64, error: &StoreError) {
        tracing::error!(message_id = %id, %error, "claimed message cannot be read; marking it as failed");
        let fail = |change: &mut Change| change.apply(Event::Unreadable { token });
        if let Err(error) = Box::pin(self.change_with("claim", &[id], Mode::Write, Extent::Row, fail)).await {
            tracing::error!(message_id = %id, %error, "unreadable message not marked as failed; it stays until its lease expires");
        }
    }
}

/// Generates the lease tokens for one try of a claim. If the reply to a try is lost, its tokens are used to find the
/// messages that it claimed. So each retry needs fresh tokens.
pub(super) fn new_tokens(count: usize) -> Vec<i64> {
    (0..count).map(|_| rand::random()).collect()
}

fn missing_column() -> StoreError {
    unreadable("a claimed message lacks a column")
}

fn count_or_zero(count: Option<i32>) -> u32 {
    u32::try_from(count.unwrap_or(0)).unwrap_or(0)
}

fn unknown_outcome(hold: bool) -> UnknownOutcome {
    if hold { UnknownOutcome::Hold } else { UnknownOutcome::Resend }
}

impl ClaimRow {
    /// Returns the index of the message's lane in the request, or `usize::MAX` if no message was found.
    fn lane_index(&self) -> usize {
        self.lane_ordinal.and_then(|index| usize::try_from(index - 1).ok()).unwrap_or(usize::MAX)
    }

    fn due_at(&self) -> OffsetDateTime {
        self.due_at.unwrap_or(self.now)
    }

    /// The wait that ends with this row; `None` if spans are not exported.
    fn wait(&self, lane: LaneId) -> Option<Wait> {
        let id = self.id.filter(|_| telemetry::is_exported())?;
        Some(Wait {
            id: MessageId::from_uuid(id).ok()?,
            lane,
            since: self.waiting_since,
            until: self.now,
            due_at: self.due_at,
            give_up_at: self.give_up_at?,
            longest_wait: stored_wait(self.longest_wait_ms),
            rounds: count_or_zero(self.rounds),
            has_lease_expired: false,
            obstacle: self.obstacle.clone(),
            skipped: skips_from_json(self.skipped.clone()).unwrap_or_default(),
        })
    }

    fn into_claimed(self, id: Uuid, token: i64, request: &ClaimRequest) -> Result<ClaimedMessage, StoreError> {
        let lane_claim = request.lanes.get(self.lane_index()).ok_or_else(missing_column)?;
        let wait = self.wait(lane_claim.lane).map(Box::new);
        // Skips that cannot be read are no reason not to send the message.
        let skipped = skips_from_json(self.skipped).unwrap_or_default();
        let provider = ProviderName::new(&self.provider.ok_or_else(missing_column)?);
        Ok(ClaimedMessage {
            lease: Lease { id: MessageId::from_uuid(id).map_err(unreadable)?, token },
            leased_until: self.now + request.lease,
            lane: lane_claim.lane,
            chain: lane_claim.chain.clone(),
            provider: provider.clone(),
            is_start_recorded: self.is_start_recorded.ok_or_else(missing_column)?,
            open: self.open_recipients.as_deref().map(recipient_indexes),
            state: DeliveryState {
                untried: self.attempts == Some(0),
                rounds: count_or_zero(self.rounds),
                accepted_before: self.accepted_before.ok_or_else(missing_column)?,
                unknown_since: self.unknown_since,
                unknown_provider: self.unknown_provider.as_deref().map(ProviderName::new),
                try_first: self.ask_first.ok_or_else(missing_column)?.then_some(provider),
                skipped,
                possible_copies: copies_from_json(self.possible_copies.as_ref()),
                expire_at: self.expire_at,
                give_up_at: self.give_up_at.ok_or_else(missing_column)?,
                longest_wait: stored_wait(self.longest_wait_ms),
                unknown_outcome: unknown_outcome(self.hold.ok_or_else(missing_column)?),
                // Canceled messages are not claimed.
                cancel_requested: false,
            },
            size_bytes: self.size_bytes.and_then(|size| u64::try_from(size).ok()).unwrap_or(0),
            wait,
        })
    }
}

/// Summarizes what was found in each lane. If the total limit was reached, the scan stopped at the last message: that
/// message's lane may have been scanned only in part, and later lanes were not scanned.
fn lane_results(request: &ClaimRequest, found: &[ClaimRow]) -> Vec<LaneResult> {
    if request.limit == 0 {
        return Vec::new();
    }
    let is_limit_reached = found.len() >= request.limit;
    let partly_scanned = if is_limit_reached { found.last().map(ClaimRow::lane_index) } else { None };
    let scanned = partly_scanned.map_or(request.lanes.len(), |last| last + 1);

    let mut lanes: Vec<LaneResult> = request.lanes[..scanned]
        .iter()
        .map(|lane_claim| LaneResult { lane: lane_claim.lane, found: 0, remaining: Remaining::Nothing })
        .collect();
    for row in found {
        let (lane, lane_claim) = (&mut lanes[row.lane_index()], &request.lanes[row.lane_index()]);
        lane.found += 1;
        if lane.found >= lane_claim.limit || partly_scanned == Some(row.lane_index()) {
            lane.remaining = Remaining::From(row.due_at());
        }
    }
    // The next scan of a lane begins at the first message that was not claimed.
    for row in found.iter().filter(|row| row.token.is_none()).rev() {
        lanes[row.lane_index()].remaining = Remaining::From(row.due_at());
    }
    lanes
}

/// Returns the lanes that have messages to reclaim. Each scan starts at the due time of the first such message.
fn lanes_to_reclaim(request: &ClaimRequest, found: &[ClaimRow]) -> Vec<LaneClaim> {
    let mut first: Vec<&ClaimRow> = found.iter().filter(|row| row.needs_reclaim).collect();
    first.dedup_by_key(|row| row.lane_index());
    first.iter().map(|row| LaneClaim { since: Some(row.due_at()), ..request.lanes[row.lane_index()].clone() }).collect()
}
