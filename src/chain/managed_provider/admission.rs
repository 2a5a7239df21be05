//! Admission to one provider: gives the permits for one call, or says why and until when the provider is unavailable.
//!
//! A *slot* is the right to make one concurrent call. The provider's slots are divided among the processes.
//!
//! If the provider is unavailable, the message goes to the next provider without waiting. At our own concurrency and
//! rate limits, the message waits until a deadline, because these limits do not mean that the provider is unhealthy,
//! and operators do not expect them to cause failover. A brief throttle by the provider counts as such a limit.

use std::{collections::HashMap, pin::pin, sync::Arc, time::Duration};

use futures_util::FutureExt as _;
use parking_lot::Mutex;
use postrider_config as config;
use postrider_email::{
    delivery::ProviderName,
    message::{ClientId, Priority, Urgency},
};
use postrider_shared_health::{LimitShare, ProviderFacts, Rank, UnavailableReason, open_calls::OpenCall};
use tokio::{
    sync::Semaphore,
    time::{Instant, sleep_until},
};

use super::{
    concurrency_limit::{ConcurrencyLimit, ConcurrencyPermit},
    health_tracker::{HealthPermit, HealthTracker, TrackerContext},
    line::Line,
    prefetch::Prefetch,
    rate_limit::RateLimit,
    upload_limit::{UploadLimit, is_large},
};
use crate::{call_context::CallContext, health::Unavailable, plan_limits::PlanLimiter, reservations::Counter};

/// With a rate limit, this process claims only as many messages as it can send in this time. Other processes may send
/// the rest.
const CLAIM_AHEAD: Duration = Duration::from_secs(2);

/// The permits for one call. Dropping them unused does not affect the provider's health.
pub(crate) struct Permits {
    pub(super) health: HealthPermit,
    pub(super) concurrency: ConcurrencyPermit,
    pub(super) open_call: OpenCall,
}

pub(crate) struct Admission {
    provider: ProviderName,
    pub(super) context: TrackerContext,
    pub(super) health: HealthTracker,
    rate: RateLimit,
    pub(crate) plan: PlanLimiter,
    /// The calls that wait for their turn after a throttle.
    line: Line,
    /// The calls in progress that have become slow.
    pub(super) slow_calls: Counter,
    pub(super) uploads: UploadLimit,
    pub(crate) concurrency: ConcurrencyLimit,
    /// The limits of the account, for all processes together.
    account_concurrency: usize,
    account_rate: Option<f64>,
    /// Messages that were claimed for the provider and not offered yet.
    pub(crate) reservations: Counter,
    /// Calls that wait for a slot.
    waiting: Counter,
    /// Awaited emails that have found the capacity used up, and wait all the same.
    pub(crate) beyond_capacity: Counter,
    /// Messages that a demotion has diverted to this provider, and that wait for a slot or are in flight.
    pub(crate) diverted: Counter,
    lane_queues: Mutex<LaneQueues>,
    prefetch: Mutex<Prefetch>,
}

/// One single-permit semaphore for each client, priority, urgency and `is_large`. Only its holder may wait for a slot.
type LaneQueues = HashMap<(Option<ClientId>, Priority, Urgency, bool), Arc<Semaphore>>;

impl Admission {
    pub(super) fn new(
        provider: &ProviderName,
        health: HealthTracker,
        settings: &config::Provider,
        context: &TrackerContext,
    ) -> Self {
        let concurrency = settings.concurrency.max(1);
        Self {
            provider: provider.clone(),
            context: context.clone(),
            health,
            rate: RateLimit::new(settings.rate_per_second),
            plan: PlanLimiter::new(provider, settings, &context.registry, &context.clock),
            line: Line::default(),
            slow_calls: Counter::default(),
            uploads: UploadLimit::default(),
            concurrency: ConcurrencyLimit::new(provider.clone(), concurrency),
            account_concurrency: concurrency,
            account_rate: settings.rate_per_second,
            reservations: Counter::default(),
            waiting: Counter::default(),
            beyond_capacity: Counter::default(),
            diverted: Counter::default(),
            lane_queues: Mutex::default(),
            prefetch: Mutex::new(Prefetch::new()),
        }
    }

    /// Creates the admission for the same provider with reloaded settings. It shares slots and rate limit with this
    /// one, so the calls of both together stay within the limits.
    pub(super) fn successor(&self, health: HealthTracker, settings: &config::Provider) -> Self {
        self.concurrency.set_configured(settings.concurrency.max(1));
        let next = Self {
            rate: self.rate.successor(settings.rate_per_second),
            uploads: self.uploads.clone(),
            concurrency: self.concurrency.clone(),
            reservations: self.reservations.clone(),
            waiting: self.waiting.clone(),
            beyond_capacity: self.beyond_capacity.clone(),
            diverted: self.diverted.clone(),
            ..Self::new(&self.provider, health, settings, &self.context)
        };
        next.set_share(self.concurrency.share());
        next
    }

    /// Applies this process's share of the account limits. If the share has no slot, the process claims nothing more
    /// for this provider, and sends the messages that it has already claimed one at a time.
    pub(crate) fn set_share(&self, share: LimitShare) {
        self.concurrency.set_share(share);
        if let Some(rate) = self.account_rate {
            let slots = self.account_concurrency;
            self.rate.set_rate(share.rate(rate, slots), share.phase(slots), &self.context.clock);
        }
    }

    /// Whether the provider has refused connections, or throttles below our rate limit without saying for how long.
    pub(crate) fn is_limited_by_provider(&self) -> bool {
        self.concurrency.is_lowered() || self.is_limited_by_search()
    }

    /// Whether the search for the provider's rate holds calls back more than `rate_per_second` does.
    fn is_limited_by_search(&self) -> bool {
        if !self.health.read(|health| health.throttle().is_searching(Instant::now())) {
            return false;
        }
        let minute = Duration::from_mins(1);
        let Some(allowed) = self.rate.calls_within(minute) else { return true };
        self.paced_calls_within(minute).is_some_and(|paced| paced < allowed)
    }

    fn paced_calls_within(&self, time: Duration) -> Option<usize> {
        self.health.read(|health| health.throttle().calls_within(time, Instant::now()))
    }

    /// How many messages to claim for the provider: twice its concurrency plus the prefetch, but no more than the rate
    /// allows in [`CLAIM_AHEAD`].
    pub(crate) fn capacity(&self) -> usize {
        let wanted = self.concurrency.local_slots() * 2 + self.prefetch();
        let paced = self.paced_calls_within(CLAIM_AHEAD);
        match self.rate.calls_within(CLAIM_AHEAD).into_iter().chain(paced).min() {
            Some(calls) => wanted.min(calls.max(1)),
            None => wanted,
        }
    }

    /// Which of our own limits determines [`Self::capacity`].
    pub(crate) fn tighter_limit(&self) -> UnavailableReason {
        let is_rate = self.capacity() < self.concurrency.local_slots() * 2;
        if is_rate { UnavailableReason::RateLimit } else { UnavailableReason::ConcurrencyLimit }
    }

    /// Whether `rate_per_second` is set. A call waits for the rate in its slot, so any wait may be due to the rate.
    pub(crate) fn has_rate_limit(&self) -> bool {
        self.account_rate.is_some()
    }

    /// How many extra messages to claim because the provider answers fast.
    pub(crate) fn prefetch(&self) -> usize {
        let concurrency = self.concurrency.local_slots();
        self.prefetch.lock().extra_messages(concurrency)
    }

    /// Allows prefetch: claiming extra messages while the provider answers fast, up to `limit` claimed messages in
    /// total.
    pub(crate) fn allow_prefetch(&self, limit: usize) {
        self.prefetch.lock().limit_to(limit);
    }

    pub(crate) fn forbid_prefetch(&self) {
        *self.prefetch.lock() = Prefetch::new();
    }

    /// Whether this process has any slots. With fewer slots than processes, some have none.
    pub(crate) fn has_slots(&self) -> bool {
        self.concurrency.local_slots() > 0
    }

    /// Whether slow calls hold all its slots. They can outlast the fault that caused them by minutes.
    pub(crate) fn is_stuck(&self) -> bool {
        let slow_calls = self.slow_calls.get();
        slow_calls > 0 && slow_calls >= self.concurrency.local_slots()
    }

    /// How many messages the provider has: in flight, waiting for a slot, or claimed and not offered yet. Those beyond
    /// its capacity are left out, so that the other lanes are still claimed for.
    pub(crate) fn load(&self) -> usize {
        let all = self.concurrency.in_flight() + self.waiting.get() + self.reservations.get();
        all.saturating_sub(self.beyond_capacity.get())
    }

    /// Whether the provider's health and its plan limits would admit a call.
    pub(crate) fn admits(&self, call: CallContext<'_>) -> Result<(), Unavailable> {
        let now = Instant::now();
        let facts = self.health.read(|health| health.facts(call, now));
        ProviderFacts { by_plan_limit: self.plan.fits(call).err(), ..facts }.unavailable(now).map_or(Ok(()), Err)
    }

    /// Admits a call. Waits until the deadline for our own limits, and for nothing else.
    ///
    /// The health permit says that the circuit breaker and the cooldowns allow the call. It is taken last, so that it
    /// is up to date however long the call waited for the limits. During that wait, each change of the provider's
    /// health is examined too.
    pub(crate) async fn admit(&self, call: CallContext<'_>, deadline: Instant) -> Result<Permits, Unavailable> {
        let _beyond = (call.is_awaited() && self.load() >= self.capacity()).then(|| self.beyond_capacity.add_one());
        let waiting = self.waiting.add_one();
        // Statuses and traces say by this entry what the call waits for.
        let open_call = self.context.registry.calls.open(call.message, &self.provider);
        let slot = open_call.wait(UnavailableReason::ConcurrencyLimit, self.acquire_slot(call));
        let concurrency = self.wait_for(slot, UnavailableReason::ConcurrencyLimit, call, deadline).await?;
        drop(waiting);
        let turn = open_call.wait(UnavailableReason::Throttled, self.acquire_turn(call));
        self.wait_for(turn, UnavailableReason::RateLimit, call, deadline).await?;
        let turn = open_call.wait(UnavailableReason::RateLimit, self.rate.acquire(call.is_awaited()));
        self.wait_for(turn, UnavailableReason::RateLimit, call, deadline).await?;
        let health = self.health.start_call(call)?;
        self.prefetch.lock().count_call();
        Ok(Permits { health, concurrency, open_call })
    }

    /// Waits until the pace after a throttle lets one call start.
    async fn acquire_turn(&self, call: CallContext<'_>) {
        if self.health.apply(|health, now| health.on_turn_request(!call.was_tried, now.instant)).is_ok() {
            return;
        }
        let _head = self.line.reach_head(call.is_awaited()).await;
        while let Err(turn_at) = self.health.apply(|health, now| health.on_turn_request(false, now.instant)) {
            sleep_until(turn_at).await;
        }
    }

    /// Waits for a slot. Only one call of each lane is in the queue for slots, so lanes take turns: a single message
    /// does not wait behind all the messages that were claimed from another client's backlog.
    async fn acquire_slot(&self, call: CallContext<'_>) -> ConcurrencyPermit {
        if !is_large(call)
            && let Some(slot) = self.concurrency.acquire().now_or_never()
        {
            return slot;
        }
        let queue = self.lane_queue(call);
        let _first_of_lane = queue.acquire().await;
        // This comes first, so that large emails that wait leave the slots to small ones.
        let upload = if is_large(call) { Some(self.uploads.acquire().await) } else { None };
        let mut slot = self.concurrency.acquire().await;
        slot.upload = upload.map(|permit| Arc::new(Mutex::new(Some(permit))));
        slot
    }

    fn lane_queue(&self, call: CallContext<'_>) -> Arc<Semaphore> {
        let mut queues = self.lane_queues.lock();
        // Remove the queues in which no call waits: only the map still refers to them.
        queues.retain(|_, queue| Arc::strong_count(queue) > 1);
        let lane = (call.client.cloned(), call.priority, call.urgency, is_large(call));
        queues.entry(lane).or_insert_with(|| Arc::new(Semaphore::new(1))).clone()
    }

    /// Waits for one of our own limits. Fails at the deadline, or as soon as the provider becomes unavailable.
    async fn wait_for<T>(
        &self,
        limit: impl Future<Output = T>,
        reason: UnavailableReason,
        call: CallContext<'_>,
        deadline: Instant,
    ) -> Result<T, Unavailable> {
        let mut limit = pin!(limit);
        loop {
            let change = self.health.next_change();
            self.admits(call)?;
            if call.has_alternative && self.health.rank(call) == Rank::Failing {
                return Err(Unavailable::recheck_at(Instant::now(), reason));
            }
            tokio::select! {
                biased;
                // First, because a call that hangs both changes the health and frees a spare slot.
                () = change => {}
                permit = &mut limit => return Ok(permit),
                () = sleep_until(deadline) => return Err(Unavailable::recheck_at(Instant::now(), reason)),
            }
        }
    }
}

#[cfg(test)]
mod tests;
