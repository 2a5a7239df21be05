//! Plans a claim: how many messages to take from which lane, shared fairly between priorities and clients. It uses
//! stride scheduling. Each lane has a counter, its `pass`, and the lane with the lowest `pass` gets the next message.
//! Each message increases the `pass` by the lane's stride, so a lane with a small stride gets a large share.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BinaryHeap},
};

use postrider_email::message::Priority;
use postrider_store::{Lane, LaneClaim, LaneId};
use time::OffsetDateTime;

use super::lane_index::{ClaimPlan, LaneClaimParams, LaneIndex};
use postrider_chain::ReadyChain;

/// The maximum number of lanes that a claim reads besides the planned ones, in case those have too few messages.
const MAX_FALLBACK_LANES: usize = 1000;

impl LaneIndex {
    /// Distributes `messages` among the waiting lanes (those in which messages may be due), up to the capacity of their
    /// chains, by stride scheduling: each priority gets a share by its weight, divided equally among its lanes. The
    /// shares also hold over many small claims. The `BULK` lanes together get at most `max_bulk`.
    ///
    /// Probes (messages that test whether an unavailable provider works again) are planned first, and use the messages
    /// with the lowest priority.
    ///
    /// The other waiting lanes follow as fallback lanes, with one message each. They are only read if the planned lanes
    /// have fewer messages than expected.
    pub(crate) fn plan(
        &mut self,
        messages: usize,
        max_bulk: usize,
        capacities: &BTreeMap<String, ReadyChain>,
        now: OffsetDateTime,
    ) -> ClaimPlan {
        let lanes = self.waiting_lanes(capacities, now);
        if max_bulk == 0 {
            self.advance_bulk_lanes(&lanes);
        }

        let strides = strides(&lanes);
        let by_id: BTreeMap<LaneId, &Lane> = lanes.iter().map(|lane| (lane.id, lane)).collect();
        let mut builder = PlanBuilder::new(messages, max_bulk, capacities);
        for id in self.probe_lanes(&lanes, capacities) {
            builder.add(by_id[&id]);
        }

        // The lane with the lowest pass gets the next message.
        let mut queue = BinaryHeap::with_capacity(lanes.len());
        for lane in &lanes {
            let probes = builder.count_of(lane.id) as u64;
            let pass = self.lanes[&lane.id].pass + strides[&lane.priority] * probes;
            queue.push(Reverse((pass, lane.id)));
        }
        while builder.has_more()
            && let Some(Reverse((pass, id))) = queue.pop()
        {
            let lane = by_id[&id];
            if builder.add(lane) {
                queue.push(Reverse((pass + strides[&lane.priority], id)));
            }
        }

        // If the planned lanes are empty, all messages of the claim may come from fallback lanes. So a `BULK` lane may
        // be a fallback lane only if the size of the whole claim is within `max_bulk`.
        let allows_bulk = builder.planned.max(1) <= max_bulk;
        let by_pass = queue.into_sorted_vec().into_iter().rev().map(|Reverse((_, id))| by_id[&id]);
        let fallback = by_pass.filter(|lane| builder.may_be_fallback(lane, allows_bulk)).take(MAX_FALLBACK_LANES);

        let mut plan = ClaimPlan { messages: builder.planned, ..ClaimPlan::default() };
        for lane in builder.order.iter().map(|id| by_id[id]).chain(fallback) {
            let entry = &self.lanes[&lane.id];
            // A lane's `position` is the due time that earlier claims have reached. The claim starts `look_back` before
            // it, to find messages that were committed late.
            let look_back = entry.look_back(now);
            // A message beyond the chain's capacity takes no claim from the other lanes, so it does not count as a turn.
            let stride = if capacities[&lane.chain].is_for_high_only { 0 } else { strides[&lane.priority] };
            plan.params.push(LaneClaimParams { stride, look_back });
            plan.lanes.push(LaneClaim {
                lane: lane.id,
                chain: lane.chain.clone(),
                provider: capacities[&lane.chain].provider.clone(),
                since: entry.position.map(|position| position - look_back.duration()),
                limit: builder.count_of(lane.id).max(1),
            });
        }
        plan
    }

    /// Decides whether the express path may send a message of this lane while the backlog of other lanes uses all of
    /// the chain's capacity. It may if the next claim would serve this lane first. The message then counts against the
    /// lane's share.
    pub(crate) fn take_turn(&mut self, id: LaneId) -> bool {
        let Some(entry) = self.lanes.get(&id) else { return false };
        let backlogged = self.lanes.values().filter(|other| other.has_backlog_in(&entry.lane.chain));
        let Some(lowest_pass) = backlogged.clone().map(|other| other.pass).min() else { return false };
        if entry.pass > lowest_pass {
            return false;
        }

        // Charge the same stride as the backlogged lanes of this priority, if there are any.
        let priority = entry.lane.priority;
        let stride = strides(backlogged.map(|other| &other.lane)).remove(&priority);
        let stride = stride.unwrap_or_else(|| base_stride(priority));
        self.lanes.entry(id).and_modify(|entry| entry.pass = lowest_pass + stride);
        true
    }

    /// While the `BULK` lanes get no messages because `max_bulk` is 0, raises their `pass` to the lowest `pass` of the
    /// other lanes. Otherwise they would later get more than their share.
    fn advance_bulk_lanes(&mut self, lanes: &[Lane]) {
        let others = lanes.iter().filter(|lane| lane.priority != Priority::Bulk);
        let Some(lowest) = others.map(|lane| self.lanes[&lane.id].pass).min() else { return };
        for lane in lanes.iter().filter(|lane| lane.priority == Priority::Bulk) {
            self.lanes.entry(lane.id).and_modify(|entry| entry.pass = entry.pass.max(lowest));
        }
    }

    /// Chooses a lane for each probe, among the waiting lanes with the lowest priority.
    fn probe_lanes(&self, lanes: &[Lane], capacities: &BTreeMap<String, ReadyChain>) -> Vec<LaneId> {
        let mut chosen = Vec::new();
        for (chain, capacity) in capacities.iter().filter(|(_, chain)| chain.probes > 0) {
            let chain_lanes = lanes.iter().filter(|lane| lane.chain == *chain);
            // `Priority` sorts the highest priority first.
            let Some(lowest) = chain_lanes.clone().map(|lane| lane.priority).max() else { continue };
            let mut candidates: Vec<LaneId> =
                chain_lanes.filter(|lane| lane.priority == lowest).map(|lane| lane.id).collect();
            candidates.sort_by_key(|id| (self.lanes[id].pass, *id));
            chosen.extend(candidates.into_iter().cycle().take(capacity.probes));
        }
        chosen
    }

    /// The waiting lanes whose chains have capacity. A lane that was idle starts with the `pass` of the others.
    fn waiting_lanes(&mut self, capacities: &BTreeMap<String, ReadyChain>, now: OffsetDateTime) -> Vec<Lane> {
        let still_waiting = self.lanes.values().filter(|entry| entry.was_waiting && entry.may_be_claimed(now));
        if let Some(lowest) = still_waiting.map(|entry| entry.pass).min() {
            self.pass = self.pass.max(lowest);
        }

        let mut lanes = Vec::new();
        for entry in self.lanes.values_mut() {
            let is_waiting = entry.may_be_claimed(now);
            if is_waiting && !entry.was_waiting {
                entry.pass = entry.pass.max(self.pass);
            }
            entry.was_waiting = is_waiting;
            let has_room = |chain: &ReadyChain| {
                chain.free > 0 && (!chain.is_for_high_only || entry.lane.priority == Priority::High)
            };
            if is_waiting && capacities.get(&entry.lane.chain).is_some_and(has_room) {
                lanes.push(entry.lane.clone());
            }
        }
        lanes
    }
}

/// The stride of each priority: its base stride, times the number of lanes that share its weight.
fn strides<'a>(lanes: impl IntoIterator<Item = &'a Lane>) -> BTreeMap<Priority, u64> {
    let mut strides = BTreeMap::new();
    for lane in lanes {
        *strides.entry(lane.priority).or_insert(0) += base_stride(lane.priority);
    }
    strides
}

/// The stride of a lane that is alone in its priority. It is inverse to the weight: HIGH 8, NORMAL 4, BULK 1.
fn base_stride(priority: Priority) -> u64 {
    match priority {
        Priority::High => 1,
        Priority::Normal => 2,
        Priority::Bulk => 8,
    }
}

pub(crate) struct PlanBuilder<'a> {
    /// The number of messages to distribute.
    messages: usize,
    pub(crate) planned: usize,
    /// How many more the `BULK` lanes may get.
    bulk_left: usize,
    remaining_capacity: BTreeMap<&'a str, usize>,
    shares: BTreeMap<LaneId, usize>,
    /// The lanes that got messages, ordered by when each got its first.
    pub(crate) order: Vec<LaneId>,
}

impl<'a> PlanBuilder<'a> {
    pub(crate) fn new(messages: usize, max_bulk: usize, capacities: &'a BTreeMap<String, ReadyChain>) -> Self {
        let remaining_capacity = capacities.iter().map(|(chain, capacity)| (chain.as_str(), capacity.free)).collect();
        Self {
            messages,
            planned: 0,
            bulk_left: max_bulk,
            remaining_capacity,
            shares: BTreeMap::new(),
            order: Vec::new(),
        }
    }

    pub(crate) fn has_more(&self) -> bool {
        self.planned < self.messages
    }

    /// Whether the lane's chain has capacity left.
    pub(crate) fn has_capacity(&self, lane: &Lane) -> bool {
        self.remaining_capacity.get(lane.chain.as_str()).is_some_and(|free| *free > 0)
    }

    /// Whether a lane that got no messages may be read if the planned lanes have too few.
    fn may_be_fallback(&self, lane: &Lane, allows_bulk: bool) -> bool {
        self.count_of(lane.id) == 0 && self.has_capacity(lane) && (allows_bulk || lane.priority != Priority::Bulk)
    }

    pub(crate) fn count_of(&self, lane: LaneId) -> usize {
        self.shares.get(&lane).copied().unwrap_or(0)
    }

    /// Adds a message to a lane. Returns false if all are distributed, or the lane's chain or priority gets no more.
    pub(crate) fn add(&mut self, lane: &Lane) -> bool {
        let Some(free) = self.remaining_capacity.get_mut(lane.chain.as_str()).filter(|free| **free > 0) else {
            return false;
        };
        if self.planned == self.messages {
            return false;
        }
        if lane.priority == Priority::Bulk {
            let Some(bulk_left) = self.bulk_left.checked_sub(1) else { return false };
            self.bulk_left = bulk_left;
        }
        *free -= 1;
        self.planned += 1;
        let share = self.shares.entry(lane.id).or_insert(0);
        if *share == 0 {
            self.order.push(lane.id);
        }
        *share += 1;
        true
    }
}
