//! The claim loop: claims due messages, up to the free capacity, when it is notified or at scheduled times.

use std::{collections::BTreeMap, num::NonZeroUsize, sync::Arc, time::Duration};

use postrider_email::message::Priority;
use postrider_monitoring::telemetry;
use postrider_primitives::backoff::Backoff;
use postrider_store::{BackoffPosition, ClaimRequest, ClaimResult, DueWork, LaneId, StoreError, UnblockedLane};
use time::OffsetDateTime;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};
use tokio_util::sync::CancellationToken;

use super::{
    Dispatcher,
    block_reasons::{BlockReasonTracker, DEMOTION_BATCH_INTERVAL},
    capacity::{ChainCapacities, UnassignedSlot},
    content_wait::ContentWait,
    express::MAX_OVER_CAPACITY,
    lane_index::{ClaimPlan, SharedLaneIndex},
    leases::DatabaseOutage,
    poll_schedule::PollSchedule,
    sender::Sender,
};
use postrider_chain::{Chain, Chains};

/// After a claim that found nothing, a due time does not trigger another claim for this long.
const MIN_IDLE_DELAY: Duration = Duration::from_millis(5);

/// Replaces `MIN_IDLE_DELAY` while no lane can be scanned, because a dump has not loaded its restore marker yet.
const MARKER_DELAY: Duration = Duration::from_secs(1);

/// After a connection is lost, how long its running statement usually takes to end and release its locks.
const LOST_STATEMENT_DURATION: Duration = Duration::from_secs(1);

const MAX_RETRY_DELAY: Duration = Duration::from_secs(2);

pub(crate) struct ClaimLoop<'a> {
    dispatcher: &'a Dispatcher,
    /// The chains as they were when the current step (one iteration of the loop) began.
    chains: Arc<Chains>,
    /// The last [repair](Chain::repaired_at) after which this process has ended the waits of messages.
    repaired_at: Option<OffsetDateTime>,
    /// The chains that may have backoffs left to [end](Self::end_backoffs), and how far each was searched.
    backoff_searches: BTreeMap<String, BackoffPosition>,
    sender: Arc<Sender>,
    outage: DatabaseOutage,
    /// When this process may reclaim messages again after an outage. The delay lets other processes renew their leases
    /// first.
    reclaim_from: Option<Instant>,
    lane_index: SharedLaneIndex,
    block_reasons: BlockReasonTracker,
    content_wait: ContentWait,
    poll_schedule: PollSchedule,
    /// Whether the last claim left due messages behind.
    has_backlog: bool,
    /// Before this time, a due time alone does not trigger a claim.
    ignore_due_times_until: Instant,
}

enum LoopStep {
    FoundWork,
    /// There is nothing to do before that time, unless a notification arrives.
    IdleUntil(Instant),
}

impl<'a> ClaimLoop<'a> {
    pub(crate) fn new(
        dispatcher: &'a Dispatcher,
        sender: Arc<Sender>,
        outage: DatabaseOutage,
        lane_index: SharedLaneIndex,
        block_reasons: BlockReasonTracker,
    ) -> Self {
        Self {
            dispatcher,
            chains: Arc::default(),
            repaired_at: None,
            backoff_searches: BTreeMap::new(),
            content_wait: ContentWait::new(dispatcher.outbox.clone(), sender.settler.blocked_by_store.clone()),
            sender,
            outage,
            reclaim_from: None,
            lane_index,
            block_reasons,
            poll_schedule: PollSchedule::new(&dispatcher.settings),
            has_backlog: false,
            ignore_due_times_until: Instant::now(),
        }
    }

    pub(crate) async fn run(mut self, stop: &CancellationToken) {
        let mut backoff = Backoff::new(self.dispatcher.settings.poll_shortest, MAX_RETRY_DELAY);
        while !stop.is_cancelled() {
            // Never cancel a step halfway: its messages would stay leased until the lease expires.
            let step = self.step().await;
            self.publish_fault(&step);
            match step {
                Ok(LoopStep::FoundWork) => backoff.reset(),
                Ok(LoopStep::IdleUntil(until)) => {
                    backoff.reset();
                    self.wait(until, stop).await;
                }
                Err(error) => {
                    self.outage.report(&error);
                    tokio::select! {
                        () = sleep(backoff.next_delay()) => {}
                        () = stop.cancelled() => {}
                    }
                }
            }
        }
    }

    async fn step(&mut self) -> Result<LoopStep, StoreError> {
        self.refresh_chains().await;
        self.recover_after_outage().await?;
        // A claim is unconfirmed if the database's reply to it was lost. It may have leased messages that nobody is
        // sending. Release them, and scan the lanes to find them again.
        if self.dispatcher.outbox.release_unconfirmed().await? > 0 {
            self.poll_schedule.scan_within(Duration::ZERO);
        }

        self.read_notifications();
        // Check the chains again, because one of the notifications just read may have announced a reload.
        self.refresh_chains().await;
        if self.last_repair() > self.repaired_at {
            self.end_waits_after_repair().await;
        }
        if self.poll_schedule.scan_at <= Instant::now() {
            self.scan_lanes().await?;
        }

        self.unblock_messages().await?;
        let unblocked = self.content_wait.unblock().await?;
        self.record_unblocked(unblocked);

        if !self.dispatcher.notifier.is_listening() && self.poll_schedule.poll_at <= Instant::now() {
            self.lane_index.lock().mark_all_maybe_due();
            self.poll_schedule.record_poll();
        }

        let capacities = self.capacities();
        if self.poll_schedule.end_overdue_at <= Instant::now() && self.may_reclaim() {
            self.end_overdue_in_unclaimable_lanes(&capacities).await?;
        }
        let has_claimed = self.claim(capacities).await?;
        let has_searched = self.end_backoffs().await;
        if has_claimed || has_searched {
            return Ok(LoopStep::FoundWork);
        }

        let capacities = self.capacities();
        self.query_next_due(&capacities).await?;
        Ok(LoopStep::IdleUntil(self.next_step_at(&capacities)))
    }

    /// Takes the current chains, and divides send slots and memory among them if they were replaced.
    async fn refresh_chains(&mut self) {
        let chains = self.dispatcher.chains.get();
        if Arc::ptr_eq(&chains, &self.chains) {
            return;
        }
        // A fast provider gets prefetched messages, which are claimed ahead to keep it busy. Limit them to each chain's
        // share of the send slots. If the provider stops answering, they then cannot hold the slots of other chains.
        // `MAX_OVER_CAPACITY` slots are set aside for the express path.
        let slots = self.dispatcher.settings.concurrency.saturating_sub(MAX_OVER_CAPACITY);
        for chain in chains.values() {
            chain.forbid_prefetch();
        }
        for chain in chains.values() {
            chain.allow_prefetch(slots / chains.len());
        }

        self.sender.content_memory.set_chains(chains.keys().cloned().collect());
        self.poll_schedule.scan_within(Duration::ZERO);
        let is_reload = !self.chains.is_empty();
        self.chains = chains;
        if is_reload {
            self.end_waits_after_repair().await;
        } else {
            // An operator may have set a provider to `on` shortly before this process started.
            self.begin_backoff_searches();
        }
    }

    fn last_repair(&self) -> Option<OffsetDateTime> {
        self.chains.values().filter_map(Chain::repaired_at).max()
    }

    /// Lets the messages try again that a [repair](Chain::repaired_at) may send. If this fails, each still
    /// ends its own wait.
    async fn end_waits_after_repair(&mut self) {
        self.repaired_at = self.last_repair();
        self.begin_backoff_searches();
        self.poll_schedule.scan_within(Duration::ZERO);
        let reasons = self.block_reasons.with_providers_left_out();
        if let Err(error) = self.dispatcher.outbox.end_waits_after_repair(&reasons).await {
            tracing::warn!(%error, "waiting messages could not be made due after a reload or repair; they keep their times");
        }
    }

    fn begin_backoff_searches(&mut self) {
        self.backoff_searches = self.chains.keys().map(|chain| (chain.clone(), BackoffPosition::default())).collect();
    }

    /// Ends the backoff of messages whose provider an operator has set to `on`. Returns whether it has searched for any.
    ///
    /// They get only the capacity that no due message needs. If a thousand emails to dead domains became due together,
    /// an invoice that arrives next would wait behind all of them.
    async fn end_backoffs(&mut self) -> bool {
        let mut has_searched = false;
        for (chain, position) in self.backoff_searches.clone() {
            let Some(limit) = self.spare_capacity(&chain) else { continue };
            has_searched = true;
            self.backoff_searches.remove(&chain);
            match self.dispatcher.outbox.end_backoffs(&chain, position, limit).await {
                Ok(ended) => {
                    for lane in ended.lanes {
                        self.record_due(lane, ended.due_at);
                    }
                    self.backoff_searches.extend(ended.next.map(|next| (chain, next)));
                }
                Err(error) => {
                    tracing::warn!(%error, chain, "backoffs could not be ended; the messages keep their times")
                }
            }
        }
        has_searched
    }

    /// How many messages could be claimed for a chain; `None` if it is full, or has messages that are due.
    fn spare_capacity(&self, chain: &str) -> Option<NonZeroUsize> {
        let mut open = self.capacities().open;
        open.retain(|name, _| name == chain);
        if self.lane_index.lock().is_waiting(&open, self.now()) {
            return None;
        }
        let free = open.get(chain)?.free.min(self.sender.slots.free());
        NonZeroUsize::new(free.min(self.dispatcher.settings.claim_size))
    }

    /// After an outage, first renews the leases that expired meanwhile, before other processes reclaim them. It claims
    /// nothing until all outcomes are written, since further ones might not be written either. This process then reclaims
    /// nothing for one lease duration, so that other processes can recover too.
    async fn recover_after_outage(&mut self) -> Result<(), StoreError> {
        if !self.outage.take() {
            return Ok(());
        }

        self.reclaim_from = Some(Instant::now() + self.dispatcher.settings.lease);
        self.sender.leases.renew_all().await?;
        // Notifications may have been lost meanwhile. The scan also shows whether the database is back.
        self.poll_schedule.scan_within(Duration::ZERO);
        if self.sender.settler.has_written_all() {
            return Ok(());
        }
        Err(StoreError::Unavailable("outcomes from before the outage are not written yet".into()))
    }

    /// Whether messages with expired leases may be reclaimed. They may not shortly after an outage.
    fn may_reclaim(&self) -> bool {
        self.reclaim_from.is_none_or(|until| until <= Instant::now())
    }

    fn read_notifications(&mut self) {
        let DueWork { now: due, later, rescan } = self.dispatcher.notifier.take();
        let now = self.now();
        let mut are_lanes_known = !rescan;
        let mut lane_index = self.lane_index.lock();
        for (lane, due_at) in due {
            are_lanes_known &= lane_index.add_due(lane, due_at.min(now), now);
        }
        for (due_at, lane) in later {
            are_lanes_known &= lane_index.add_due(lane, due_at, now);
        }
        drop(lane_index);
        if !are_lanes_known {
            self.poll_schedule.scan_soon();
        }
    }

    fn process_count(&self) -> usize {
        self.dispatcher.notifier.others() + 1
    }

    fn now(&self) -> OffsetDateTime {
        self.dispatcher.outbox.clock().now()
    }

    fn capacities(&self) -> ChainCapacities {
        let mut capacities = ChainCapacities::new(&self.chains);
        // The messages of the lowest priority may get no memory. If only they were probes, the others would wait too.
        if self.sender.content_memory.is_exhausted() {
            capacities.open.values_mut().for_each(|chain| chain.probes = 0);
        }
        capacities
    }

    /// Claims once if messages may be due and there is capacity. Returns whether it found any.
    async fn claim(&mut self, capacities: ChainCapacities) -> Result<bool, StoreError> {
        if !self.lane_index.lock().is_waiting(&capacities.open, self.now()) {
            self.has_backlog = false;
            return Ok(false);
        }

        let capacities = self.wait_for_batch(capacities).await.with_room_for_high(&self.chains);
        let wanted = self.sender.slots.free().min(self.dispatcher.settings.claim_size).min(capacities.free());
        let slots = self.sender.slots.take(wanted);
        if slots.is_empty() {
            return Ok(false);
        }

        let max_bulk = self.sender.slots.max_bulk();
        let plan = self.lane_index.lock().plan(slots.len(), max_bulk, &capacities.open, self.now());
        if plan.lanes.is_empty() {
            return Ok(false);
        }

        let sent_at = self.now();
        let claims = self.dispatcher.outbox.claim(&self.claim_request(&plan)).await?;
        telemetry::count_claim(claims.messages.len());
        self.correct_clock(sent_at, claims.at);
        self.lane_index.lock().apply_claim(&plan, &claims);
        self.has_backlog = claims.has_remaining();
        if claims.was_retried {
            self.poll_schedule.scan_within(LOST_STATEMENT_DURATION);
        }

        let found = claims.lanes.iter().any(|lane| lane.found > 0);
        if found {
            self.poll_schedule.reset_poll_delay();
        } else if claims.lanes.is_empty() {
            self.ignore_due_times_until = Instant::now() + MARKER_DELAY;
        } else {
            self.ignore_due_times_until = Instant::now() + MIN_IDLE_DELAY;
        }
        self.spawn_sends(claims, slots);
        Ok(found)
    }

    fn claim_request(&self, plan: &ClaimPlan) -> ClaimRequest {
        let Dispatcher { settings, retry, .. } = self.dispatcher;
        ClaimRequest {
            lanes: plan.lanes.clone(),
            limit: plan.messages,
            lease: settings.lease,
            max_rounds: retry.max_rounds,
            idempotent: self.chains.values().flat_map(|chain| chain.idempotent_providers()).collect(),
            may_reclaim: self.may_reclaim(),
            own_tokens: self.sender.leases.tokens(),
        }
    }

    /// Publishes when claiming starts to fail, and when it works again.
    fn publish_fault(&self, step: &Result<LoopStep, StoreError>) {
        self.dispatcher.fault.send_if_modified(|fault| {
            let was_working = fault.is_none();
            *fault = step.as_ref().err().cloned();
            fault.is_none() != was_working
        });
    }

    fn spawn_sends(&self, claimed: ClaimResult, slots: Vec<UnassignedSlot>) {
        let priorities = self.lane_index.lock().priorities(claimed.messages.iter().map(|message| message.lane));
        let mut jobs = Vec::with_capacity(claimed.messages.len());
        for (message, slot) in claimed.messages.into_iter().zip(slots) {
            let priority = priorities.get(&message.lane).copied().unwrap_or(Priority::Normal);
            let slot = self.sender.slots.assign_claimed(slot, priority);
            jobs.push((self.sender.job(message, slot), priority));
        }
        if !jobs.is_empty() {
            self.sender.tasks.spawn(self.sender.clone().send_all(jobs));
        }
    }
}

/// A warning is logged if the local clock and the database's clock differ by more than this.
const CLOCK_TOLERANCE: Duration = Duration::from_millis(500);

impl ClaimLoop<'_> {
    /// Reads the earliest due time of every lane.
    async fn scan_lanes(&mut self) -> Result<(), StoreError> {
        let started_at = Instant::now();
        let now = self.now();
        let lanes = self.dispatcher.outbox.list_lanes().await?;
        // Blocked messages have a due time too, so if no lane has one, no message is blocked.
        if lanes.iter().any(|lane| lane.earliest.is_some()) {
            // No claim would notice a restore while all messages are scheduled, or wait for a provider.
            self.dispatcher.outbox.hold_if_restored().await?;
            self.block_reasons.add_known(self.dispatcher.outbox.block_reasons().await?);
            self.content_wait.record_scan();
        }
        self.poll_schedule.record_scan(started_at.elapsed(), self.process_count());
        self.lane_index.lock().refresh(lanes, now);
        Ok(())
    }

    /// Unblocks messages whose block reason has cleared, as many as there is capacity for. They become due and are
    /// claimed like any others.
    async fn unblock_messages(&mut self) -> Result<(), StoreError> {
        let max = self.dispatcher.settings.claim_size.min(self.sender.slots.free());
        if max == 0 || self.block_reasons.is_empty() {
            return Ok(());
        }
        for unblocked in self.block_reasons.take_unblocked(&self.chains, self.dispatcher.trials.policy(), max) {
            let lanes = self.dispatcher.outbox.unblock(&unblocked.block_reason, unblocked.count).await?;
            let unblocked_count: usize = lanes.iter().map(|lane| lane.count).sum();
            if unblocked_count < unblocked.count {
                self.block_reasons.forget(&unblocked);
            }
            self.record_unblocked(lanes);
        }
        Ok(())
    }

    fn record_unblocked(&mut self, lanes: Vec<UnblockedLane>) {
        for UnblockedLane { lane, due_at, .. } in lanes {
            self.record_due(lane, due_at);
        }
    }

    fn record_due(&mut self, lane: LaneId, due_at: OffsetDateTime) {
        if !self.lane_index.lock().add_due(lane, due_at, self.now()) {
            self.poll_schedule.scan_soon();
        }
    }

    /// Ends the overdue messages in lanes that cannot be claimed from, because they are paused or lack capacity. In
    /// other lanes, the claim ends them. A message is overdue if it has expired, was canceled, or was tried and has
    /// reached its maximum waiting time.
    async fn end_overdue_in_unclaimable_lanes(&mut self, capacities: &ChainCapacities) -> Result<(), StoreError> {
        // Without free capacity nothing is claimed, so all lanes count as unclaimable.
        let no_chains = BTreeMap::new();
        let is_full = self.sender.slots.free() == 0 || capacities.free() == 0;
        let open = if is_full { &no_chains } else { &capacities.open };
        let unclaimable = self.lane_index.lock().unclaimable_lanes(&*self.chains, open, self.now());
        let started_at = Instant::now();
        if !unclaimable.is_empty() {
            self.dispatcher.outbox.end_overdue(&unclaimable, &self.sender.leases.tokens()).await?;
        }
        self.poll_schedule.record_overdue_search(started_at.elapsed(), self.process_count());
        Ok(())
    }

    /// Queries the next due time of the lanes for which it is unknown.
    async fn query_next_due(&mut self, capacities: &ChainCapacities) -> Result<(), StoreError> {
        let unknown = self.lane_index.lock().lanes_to_query(&capacities.open, self.now());
        if !unknown.is_empty() {
            let answer = self.dispatcher.outbox.next_due(&unknown).await?;
            self.lane_index.lock().record_next_due(&unknown, answer);
        }
        Ok(())
    }

    /// Corrects the clock by the database's time `at`, returned by a statement that was sent at `sent_at`. With a
    /// clock that is ahead, messages would seem due too early and be claimed in vain.
    fn correct_clock(&mut self, sent_at: OffsetDateTime, at: OffsetDateTime) {
        let ahead = self.dispatcher.outbox.clock().correct_from_query(at, sent_at..=self.now());
        if ahead.unsigned_abs() > CLOCK_TOLERANCE {
            let ahead_ms = i64::try_from(ahead.whole_milliseconds()).unwrap_or_default();
            tracing::warn!(ahead_ms, "the local clock differed from the database's and was corrected");
        }
        if ahead.is_positive() {
            // Messages that were accepted while the clock was ahead have due times up to `ahead` in the future. The
            // claim did not see them, so schedule a scan of the lanes.
            self.poll_schedule.scan_within(ahead.unsigned_abs());
        }
    }
}

/// With a backlog, a claim waits up to this long until there is capacity for a quarter of the claim size. Otherwise
/// each finished message would trigger a claim of its own.
const BATCH_WAIT: Duration = Duration::from_millis(5);

/// Replaces `BATCH_WAIT` if messages are prefetched (claimed ahead). Those messages keep their provider busy, so a
/// claim can wait longer. The claim then also waits for more capacity: a quarter of the claim size, plus half the
/// number of prefetched messages.
const PREFETCH_BATCH_WAIT: Duration = Duration::from_millis(20);

/// The maximum time between checks of an unavailable chain or of blocked messages.
const MAX_CHECK_DELAY: Duration = Duration::from_secs(1);

impl ClaimLoop<'_> {
    /// With a backlog, waits briefly for more capacity, so that the next claim is larger.
    async fn wait_for_batch(&self, mut capacities: ChainCapacities) -> ChainCapacities {
        if !self.has_backlog {
            return capacities;
        }
        let settings = &self.dispatcher.settings;
        let prefetch = self.chains.values().map(Chain::prefetch).max().unwrap_or(0);
        let max_wait = if prefetch > 0 { PREFETCH_BATCH_WAIT } else { BATCH_WAIT };
        let until = Instant::now() + max_wait;
        loop {
            let free = self.sender.slots.free().min(capacities.free());
            let quarter_claim = settings.claim_size.min(capacities.total_when_idle()) / 4;
            let half_prefetch = settings.claim_size.min(prefetch) / 2;
            let wanted = quarter_claim + half_prefetch;
            if free == 0 || free >= wanted || timeout_at(until, self.sender.slots.freed()).await.is_err() {
                return capacities;
            }
            capacities = self.capacities();
        }
    }

    /// When the next step is due if no notification arrives.
    fn next_step_at(&self, capacities: &ChainCapacities) -> Instant {
        let now = Instant::now();
        let mut next = self.poll_schedule.scan_at;
        if !self.dispatcher.notifier.is_listening() {
            next = next.min(self.poll_schedule.poll_at);
        }
        if let Some(until) = capacities.check_at {
            let check_at = until.clamp(now + BATCH_WAIT, now + MAX_CHECK_DELAY);
            let end_overdue_at = self.poll_schedule.end_overdue_at.max(now + BATCH_WAIT);
            next = next.min(check_at).min(end_overdue_at);
        }
        if self.block_reasons.has_demotion_waits() {
            next = next.min(now + DEMOTION_BATCH_INTERVAL);
        } else if !self.block_reasons.is_empty() {
            next = next.min(now + MAX_CHECK_DELAY);
        }
        if let Some(unblock_at) = self.content_wait.next_at() {
            next = next.min(unblock_at);
        }
        if let Some(check_at) = self.dispatcher.outbox.next_unconfirmed_lookup() {
            next = next.min(check_at);
        }
        if let Some(due_at) = self.lane_index.lock().next_due(self.now()) {
            // Add a millisecond, the precision of the clocks, so that the message really is due by then.
            let until_due = Duration::try_from(due_at - self.now()).unwrap_or_default() + Duration::from_millis(1);
            next = next.min((now + until_due).max(self.ignore_due_times_until));
        }
        next
    }

    /// Sleeps until `until` or until a notification arrives. If messages are waiting, it also wakes when capacity
    /// becomes free.
    async fn wait(&self, until: Instant, stop: &CancellationToken) {
        // Includes unavailable chains: a provider that is being probed has capacity as soon as the probe succeeds.
        let waits_for_slot = self.lane_index.lock().is_waiting(&*self.chains, self.now());
        // If the last claim found nothing although messages seemed due, try again after a moment.
        let found_nothing = waits_for_slot && self.ignore_due_times_until > Instant::now();
        let until = if found_nothing { until.min(self.ignore_due_times_until) } else { until };
        tokio::select! {
            () = self.dispatcher.notifier.next_event() => {}
            () = self.sender.slots.freed(), if waits_for_slot || !self.backoff_searches.is_empty() => {}
            () = self.outage.reported() => {}
            () = sleep_until(until) => {}
            () = stop.cancelled() => {}
        }
    }
}
