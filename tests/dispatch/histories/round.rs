//! One round of a claimed email. [`RoundRules`] decides, as in the program, and this reads and writes for it.

use std::{
    future::pending,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
};

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use postrider_chain::{AttemptLog, DemotionPolicy, Proceed, SharedCounts};
use postrider_config::Dispatch;
use postrider_dispatch::{Recorded, RoundRules, RoundSetup};
use postrider_email::{
    delivery::{Attempt, Event, Next, ProviderName, Round},
    message::RecipientIndex,
};
use postrider_shared_health::{DemotionScope, LimitCharge, LimitCount, LimitUsage};
use postrider_store::{AttemptStart, EarlierAttempts, Settlement};
use time::OffsetDateTime;
use tokio::time::{Instant, sleep};
use tower::ServiceExt;

use super::{outbox::Stored, records::Records, world::STATEMENT};

/// An email of a run.
pub struct Slot {
    pub stored: Mutex<Stored>,
    /// How many steps its rounds take before the process crashes. A step is the point before and after a write.
    pub steps_to_crash: Mutex<Option<u8>>,
}

/// What a round leaves to be written.
pub enum Ending {
    Release,
    Settlement(Box<Settlement>),
    Round(Box<Round>),
}

pub struct RoundLog {
    pub rules: RoundRules,
    pub records: Arc<Records>,
    pub slot: Arc<Slot>,
    /// How many attempts are in the history.
    pub recorded: AtomicUsize,
}

impl RoundLog {
    pub async fn run(self: Arc<Self>, demotion_policy: DemotionPolicy, reservation: impl Send) -> Ending {
        let (rules, started_at) = (&self.rules, Instant::now());
        sleep(STATEMENT).await;
        let now = self.records.clock.now();
        if rules
            .reports_to_settle(now)
            .is_some_and(|partial| self.slot.stored.lock().apply(Event::Reported(partial), now))
        {
            return Ending::Release;
        }
        let earlier = rules.needs_earlier_attempts().then(|| self.slot.stored.lock().earlier_attempts());
        let round_timeout = Dispatch::default().attempt_timeout;
        let (attempt_log, shared_counts) = (self.clone(), self.clone());
        let setup =
            RoundSetup { may_hand_over: false, demotion_policy, started_at, round_timeout, attempt_log, shared_counts };
        let offer = match rules.offer(earlier.unwrap_or_else(EarlierAttempts::default), setup, now) {
            Ok(offer) => offer,
            Err(failure) => return Ending::Settlement(failure),
        };
        drop(reservation);
        let round =
            if offer.open.is_empty() { Round::default() } else { rules.chain.clone().oneshot(offer).await.unwrap() };
        self.step().await;
        let is_reported = rules.to_confirm(&round).is_some_and(|open| self.slot.stored.lock().state.is_reported(&open));
        Ending::Round(Box::new(Round { is_reported, ..round }))
    }

    pub fn recorded(&self) -> Recorded {
        let cancel_requested = self.slot.stored.lock().row().cancel_requested;
        Recorded { attempts: self.recorded.load(Relaxed), cancel_requested }
    }

    async fn step(&self) {
        let steps = *self.slot.steps_to_crash.lock();
        *self.slot.steps_to_crash.lock() = steps.and_then(|steps| steps.checked_sub(1));
        if steps == Some(0) {
            self.records.crash.notify_one();
            pending().await
        }
    }

    /// Like `Outbox::record_attempt_start`, this ends a round that a report has overtaken.
    fn record_start(&self, finished: &[Attempt], open: &[RecipientIndex], next: &ProviderName) -> bool {
        let Some((unwritten, copies)) = self.rules.to_record(finished, next, self.recorded()) else { return true };
        let (number, now) = (self.rules.round_number(), self.records.clock.now());
        let start = AttemptStart {
            account_hash: self.rules.chain.account_hash(next),
            possible_copies: Some(&copies),
            ..AttemptStart::new(number, &unwritten, open, next)
        };
        self.recorded.fetch_add(unwritten.len(), Relaxed);
        let mut stored = self.slot.stored.lock();
        if stored.start_attempt(&start, now) {
            return true;
        }
        let round = Round { attempts: unwritten, ..Round::default() };
        let settlement = Settlement::new(self.rules.claimed.lease, number, round, Next::resume(open, next, now));
        stored.settle(&Settlement { round_spent: false, possible_copies: copies, ..settlement }, now);
        false
    }
}

impl AttemptLog for RoundLog {
    fn before_attempt<'a>(
        &'a self,
        finished: &'a [Attempt],
        open: &'a [RecipientIndex],
        next: &'a ProviderName,
    ) -> BoxFuture<'a, Proceed> {
        Box::pin(async move {
            self.step().await;
            if self.rules.has_ended(self.recorded(), self.records.clock.now())
                || !self.record_start(finished, open, next)
            {
                return Proceed::Stop;
            }
            self.step().await;
            Proceed::Continue
        })
    }

    fn after_attempt(&self, finished: &[Attempt]) {
        self.records.record_attempt(self.rules.message.id, finished.last().unwrap());
        self.records.record_sender_answer(&self.rules.message, finished.last().unwrap());
    }
}

impl SharedCounts for RoundLog {
    fn claim_trial<'a>(&'a self, provider: &'a ProviderName, _: &'a DemotionScope) -> BoxFuture<'a, bool> {
        Box::pin(async move { self.records.claim_trial(self.rules.message.id, provider) })
    }

    fn charge_limits<'a>(
        &'a self,
        provider: &'a ProviderName,
        charge: LimitCharge,
    ) -> BoxFuture<'a, Option<LimitCount>> {
        Box::pin(async move { Some(self.records.charge_limits(provider, charge)) })
    }

    fn refund_limits<'a>(
        &'a self,
        provider: &'a ProviderName,
        unsent: LimitCharge,
        granted_at: OffsetDateTime,
    ) -> BoxFuture<'a, Option<Vec<LimitUsage>>> {
        Box::pin(async move { Some(self.records.refund_limits(provider, unsent, granted_at)) })
    }
}
