//! The lane index: tracks each lane's position (the due time up to which it was read), and whether more messages may be
//! due in it. A lane is *waiting* if messages may be due in it. A *scan* reads the earliest due time of every lane from
//! the outbox.
//!
//! It reads neither the clock nor the database. `claim_plan` decides which lanes are claimed from.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use parking_lot::{Mutex, MutexGuard};
use postrider_email::message::Priority;
use postrider_store::{ClaimResult, Lane, LaneClaim, LaneDue, LaneId, Remaining};
use time::OffsetDateTime;

/// How many future due times are kept for each lane. Later ones are queried again.
const MAX_LATER_TIMES: usize = 1000;

/// The lanes known to this process.
#[derive(Default)]
pub(crate) struct LaneIndex {
    pub(crate) lanes: BTreeMap<LaneId, LaneState>,
    /// The lowest [`LaneState::pass`] (virtual time in stride scheduling) of the waiting lanes. An idle lane resumes
    /// from here, so it gets no credit for its idle time.
    pub(crate) pass: u64,
}

/// A lane index shared with the express path. Clones share the same index.
#[derive(Clone)]
pub(crate) struct SharedLaneIndex(Arc<Mutex<LaneIndex>>);

impl SharedLaneIndex {
    pub(crate) fn new(lane_index: LaneIndex) -> Self {
        Self(Arc::new(Mutex::new(lane_index)))
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, LaneIndex> {
        self.0.lock()
    }
}

impl LaneIndex {
    /// Updates all lanes from a scan that began at `now`. A lane's position moves back if something is due before it,
    /// and is never later than `now`.
    pub(crate) fn refresh(&mut self, scanned_lanes: Vec<LaneDue>, now: OffsetDateTime) {
        for LaneDue { lane, earliest } in scanned_lanes {
            let entry = self.lanes.entry(lane.id).or_insert_with(|| LaneState::new(lane.clone()));
            entry.lane = lane;
            entry.scanned = earliest.map_or(NextDue::Nothing, NextDue::At);
            entry.position = earliest.map(|earliest| earliest.min(entry.position.unwrap_or(now)));
        }
    }

    /// Records that a message in a lane is due at that time. Returns false if the lane is not in the index.
    pub(crate) fn add_due(&mut self, lane: LaneId, due_at: OffsetDateTime, now: OffsetDateTime) -> bool {
        let Some(entry) = self.lanes.get_mut(&lane) else { return false };
        if due_at <= now {
            entry.may_have_due = true;
            entry.due_since.get_or_insert(now);
            // The message may have been committed long after it was due. Move the position back, so that the next claim
            // finds it.
            entry.position = entry.position.map(|position| position.min(due_at));
            return true;
        }
        entry.later.insert(due_at);
        if entry.later.len() > MAX_LATER_TIMES {
            entry.later.pop_last();
            entry.scanned = NextDue::Unknown;
        }
        true
    }

    /// Whether a message may take the express path: no other message of the lane is known to have been waiting for
    /// longer than `max_wait`. Returns false for a lane that is not in the index.
    pub(crate) fn allows_express(&self, lane: LaneId, now: OffsetDateTime, max_wait: Duration) -> bool {
        let Some(entry) = self.lanes.get(&lane) else { return false };
        if entry.lane.paused || entry.has_more {
            return false;
        }
        entry.waiting_since(now).is_none_or(|since| now - since < max_wait)
    }

    /// Whether the lane is known, and not paused.
    pub(crate) fn is_running(&self, lane: LaneId) -> bool {
        self.lanes.get(&lane).is_some_and(|entry| !entry.lane.paused)
    }

    pub(crate) fn priorities(&self, lanes: impl IntoIterator<Item = LaneId>) -> BTreeMap<LaneId, Priority> {
        lanes.into_iter().filter_map(|lane| Some((lane, self.lanes.get(&lane)?.lane.priority))).collect()
    }

    /// Records that messages may be due in any lane.
    pub(crate) fn mark_all_maybe_due(&mut self) {
        for entry in self.lanes.values_mut() {
            entry.may_have_due = true;
        }
    }

    /// Whether messages may be due in a lane of these chains.
    pub(crate) fn is_waiting<V>(&self, chains: &BTreeMap<String, V>, now: OffsetDateTime) -> bool {
        self.lanes.values().any(|entry| chains.contains_key(&entry.lane.chain) && entry.may_be_claimed(now))
    }

    pub(crate) fn next_due(&self, now: OffsetDateTime) -> Option<OffsetDateTime> {
        self.lanes.values().filter_map(|entry| entry.next_due()).filter(|due| *due > now).min()
    }

    /// The lanes of these chains whose next due time must be queried, each with the due time from which the query reads
    /// the lane.
    pub(crate) fn lanes_to_query<V>(
        &self,
        chains: &BTreeMap<String, V>,
        now: OffsetDateTime,
    ) -> Vec<(LaneId, OffsetDateTime)> {
        let mut lanes = Vec::new();
        for entry in self.lanes.values() {
            let is_active = chains.contains_key(&entry.lane.chain) && !entry.lane.paused;
            if is_active && entry.scanned == NextDue::Unknown && !entry.is_waiting(now) {
                lanes.push((entry.lane.id, entry.position.unwrap_or(OffsetDateTime::UNIX_EPOCH)));
            }
        }
        lanes
    }

    /// Stores the result of the query for the lanes from [`LaneIndex::lanes_to_query`].
    pub(crate) fn record_next_due(
        &mut self,
        queried: &[(LaneId, OffsetDateTime)],
        answer: Vec<(LaneId, OffsetDateTime)>,
    ) {
        for (lane, _) in queried {
            if let Some(entry) = self.lanes.get_mut(lane) {
                entry.scanned = NextDue::Nothing;
            }
        }
        for (lane, due_at) in answer {
            if let Some(entry) = self.lanes.get_mut(&lane) {
                entry.scanned = NextDue::At(due_at);
            }
        }
    }

    /// The lanes of these chains in which messages may be due, but which are not claimed from: paused, or without an
    /// available provider.
    pub(crate) fn unclaimable_lanes<V, W>(
        &self,
        chains: &BTreeMap<String, V>,
        capacities: &BTreeMap<String, W>,
        now: OffsetDateTime,
    ) -> Vec<LaneId> {
        let mut lanes = Vec::new();
        for entry in self.lanes.values() {
            let lane = &entry.lane;
            let is_unclaimable = lane.paused || !capacities.contains_key(&lane.chain);
            if chains.contains_key(&lane.chain) && is_unclaimable && entry.is_waiting(now) {
                lanes.push(lane.id);
            }
        }
        lanes
    }

    /// Applies the result of a claim. A lane that returned fewer messages than requested is marked as empty. The claim
    /// may have missed messages that were accepted while it ran, so the caller must report those with
    /// [`LaneIndex::add_due`] after this call.
    pub(crate) fn apply_claim(&mut self, plan: &ClaimPlan, claims: &ClaimResult) {
        for (result, params) in claims.lanes.iter().zip(&plan.params) {
            let Some(entry) = self.lanes.get_mut(&result.lane) else { continue };
            entry.pass += params.stride * result.found as u64;
            if params.look_back == LookBack::Long {
                entry.looked_back_at = Some(claims.at);
            }
            match result.remaining {
                Remaining::From(position) => {
                    entry.may_have_due = true;
                    entry.has_more = true;
                    entry.position = Some(position);
                }
                Remaining::Nothing => entry.record_nothing_left(claims.at, params.look_back),
            }
        }
    }
}

/// How far before its position a claim starts to read a lane, to find messages that were committed late.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LookBack {
    /// Covers the time that a commit may take, so it finds a message that was committed after others with a later due
    /// time.
    Long,
    /// Used for claims in quick succession. Messages that were claimed within the look-back leave dead rows in
    /// Postgres. Each claim reads those rows again until vacuum can remove them, so a short look-back is cheaper.
    Short,
}

impl LookBack {
    pub(crate) const fn duration(self) -> Duration {
        match self {
            LookBack::Long => Duration::from_secs(1),
            LookBack::Short => Duration::from_millis(100),
        }
    }
}

pub(crate) struct LaneState {
    pub(crate) lane: Lane,
    /// All messages due before this time were seen; `None`: read the lane from its beginning.
    pub(crate) position: Option<OffsetDateTime>,
    /// When it was last read with [`LookBack::Long`].
    looked_back_at: Option<OffsetDateTime>,
    /// Whether messages may be due, because some were accepted or left behind since a claim last emptied the lane.
    may_have_due: bool,
    /// When this process first learned of a due message that no claim has looked for yet.
    due_since: Option<OffsetDateTime>,
    /// Whether the last claim left messages behind.
    pub(crate) has_more: bool,
    /// Future due times reported to this process.
    later: BTreeSet<OffsetDateTime>,
    /// The next due time according to the outbox.
    scanned: NextDue,
    /// Stride scheduling: grows by the lane's stride with each message; the lane with the lowest value is next.
    pub(crate) pass: u64,
    /// Whether it was waiting at the last claim plan.
    pub(crate) was_waiting: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum NextDue {
    /// It must be queried.
    Unknown,
    At(OffsetDateTime),
    /// The lane has no due times besides those in `later`.
    Nothing,
}

impl LaneState {
    fn new(lane: Lane) -> Self {
        Self {
            lane,
            position: None,
            looked_back_at: None,
            may_have_due: false,
            due_since: None,
            has_more: false,
            later: BTreeSet::new(),
            scanned: NextDue::Nothing,
            pass: 0,
            was_waiting: false,
        }
    }

    fn is_waiting(&self, now: OffsetDateTime) -> bool {
        self.may_have_due || self.next_due().is_some_and(|due| due <= now)
    }

    /// When the longest-waiting known message began to wait; `None` if no message is known to be due.
    fn waiting_since(&self, now: OffsetDateTime) -> Option<OffsetDateTime> {
        let past_due = self.next_due().filter(|due| *due <= now);
        earlier(self.due_since, past_due)
    }

    pub(crate) fn may_be_claimed(&self, now: OffsetDateTime) -> bool {
        !self.lane.paused && self.is_waiting(now)
    }

    /// Whether the lane belongs to that chain, is not paused, and had more messages than the last claim took.
    pub(crate) fn has_backlog_in(&self, chain: &str) -> bool {
        self.has_more && !self.lane.paused && self.lane.chain == chain
    }

    fn next_due(&self) -> Option<OffsetDateTime> {
        let scanned = match self.scanned {
            NextDue::At(due) => Some(due),
            NextDue::Unknown | NextDue::Nothing => None,
        };
        earlier(self.later.first().copied(), scanned)
    }

    pub(crate) fn look_back(&self, now: OffsetDateTime) -> LookBack {
        match self.looked_back_at {
            Some(last) if now - last < LookBack::Short.duration() => LookBack::Short,
            _ => LookBack::Long,
        }
    }

    /// Records that the lane has no more messages due up to `at`, except messages committed late. After a short
    /// look-back, another claim is scheduled to find those.
    fn record_nothing_left(&mut self, at: OffsetDateTime, look_back: LookBack) {
        self.may_have_due = false;
        self.due_since = None;
        self.has_more = false;
        self.position = Some(at);
        // Keep only the times after `at`.
        self.later = self.later.split_off(&(at + Duration::from_nanos(1)));
        if look_back == LookBack::Short {
            self.later.insert(at + look_back.duration());
        }
        if matches!(self.scanned, NextDue::At(due) if due <= at) {
            self.scanned = NextDue::Unknown;
        }
    }
}

/// The earlier of the times that are known.
fn earlier(first: Option<OffsetDateTime>, second: Option<OffsetDateTime>) -> Option<OffsetDateTime> {
    first.into_iter().chain(second).min()
}

/// What a claim asks for.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct ClaimPlan {
    pub(crate) messages: usize,
    pub(crate) lanes: Vec<LaneClaim>,
    pub(crate) params: Vec<LaneClaimParams>,
}

/// The values that are needed to apply a claim's result to one lane. [`ClaimPlan::params`] has one entry for each of
/// [`ClaimPlan::lanes`], in the same order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LaneClaimParams {
    /// By how much each message increases the lane's `pass`.
    pub(crate) stride: u64,
    pub(crate) look_back: LookBack,
}

#[cfg(test)]
mod tests;
