//! Limits how many messages per second this process sends to one provider.

use std::{num::NonZeroU32, sync::Arc, time::Duration};

use governor::{
    RateLimiter,
    clock::Clock,
    middleware::NoOpMiddleware,
    state::{InMemoryState, NotKeyed},
};
use postrider_email::message::Clock as DatabaseClock;
use tokio::{
    sync::watch,
    time::{Instant, sleep},
};

use super::{line::Line, rate_turns::RateTurns};

/// Below this rate of a process, one call of each process is more than the burst that all may make together.
const TURNS_BELOW_PER_SECOND: f64 = 10.0;

/// A rate limit, or none.
pub(super) struct RateLimit(Option<Arc<SharedLimiter>>);

struct SharedLimiter {
    /// The current limiter. Replacing it wakes the waiting call, which then uses the changed rate.
    limiter: watch::Sender<Arc<Limiter>>,
    line: Line,
}

struct Limiter {
    governor: RateLimiter<NotKeyed, InMemoryState, RuntimeClock, NoOpMiddleware<Duration>>,
    clock: RuntimeClock,
    per_second: f64,
    phase: Option<f64>,
    /// Takes the place of `governor` if several processes share a low rate.
    turns: Option<RateTurns>,
}

impl RateLimit {
    /// Allows this many calls per second, in bursts of at most a tenth of that; `None` means no limit.
    ///
    /// A burst of a whole second's calls would double the rate in the first second.
    pub(super) fn new(per_second: Option<f64>) -> Self {
        let Some(rate) = per_second else { return Self(None) };
        let limiter = watch::Sender::new(Arc::new(Limiter::new(rate)));
        Self(Some(Arc::new(SharedLimiter { limiter, line: Line::default() })))
    }

    /// The limit for reloaded settings. If the old and the reloaded settings both have a rate, they share one limiter.
    /// It keeps the old rate until the caller calls `set_rate`.
    pub(super) fn successor(&self, per_second: Option<f64>) -> Self {
        match (&self.0, per_second) {
            (Some(shared), Some(_)) => Self(Some(shared.clone())),
            _ => Self::new(per_second),
        }
    }

    /// Changes the rate, if there is a limit. Waiting calls use the changed rate immediately. No burst is allowed right
    /// after the change, because the previous rate has already allowed one.
    ///
    /// If other processes share the limit, `phase` places the [turns](RateTurns) of this one among theirs.
    pub(super) fn set_rate(&self, per_second: f64, phase: Option<f64>, clock: &DatabaseClock) {
        let phase = phase.filter(|_| per_second < TURNS_BELOW_PER_SECOND);
        let Some(shared) = &self.0 else { return };
        shared.limiter.send_if_modified(|limiter| {
            let has_changed = limiter.per_second != per_second || limiter.phase != phase;
            if has_changed {
                let turns = phase.map(|phase| RateTurns::new(per_second, phase, clock.clone()));
                *limiter = Arc::new(Limiter { phase, turns, ..Limiter::new(per_second).without_burst() });
            }
            has_changed
        });
    }

    /// How many calls may start in this time; `None` if there is no limit.
    pub(super) fn calls_within(&self, time: Duration) -> Option<usize> {
        let shared = self.0.as_ref()?;
        let calls = shared.limiter.borrow().per_second * time.as_secs_f64();
        Some(calls.ceil() as usize)
    }

    /// Waits until one call may start. The call counts against the rate even if it is then not made.
    pub(super) async fn acquire(&self, is_awaited: bool) {
        let Some(shared) = &self.0 else { return };
        let _head = shared.line.reach_head(is_awaited).await;
        let mut limiters = shared.limiter.subscribe();
        loop {
            let limiter = limiters.borrow_and_update().clone();
            tokio::select! {
                () = limiter.acquire() => return,
                // Cannot fail: `self` holds the sender.
                _ = limiters.changed() => {}
            }
        }
    }
}

impl Limiter {
    fn new(per_second: f64) -> Self {
        let burst = NonZeroU32::new((per_second / 10.0) as u32).unwrap_or(NonZeroU32::MIN);
        // At an extremely low rate, the time between two calls is too long for a `Duration`, so it is capped.
        let period = Duration::try_from_secs_f64(1.0 / per_second).unwrap_or(Duration::MAX);
        let quota = governor::Quota::with_period(period.max(Duration::from_nanos(1)));
        let quota = quota.unwrap_or(governor::Quota::per_second(NonZeroU32::MIN)).allow_burst(burst);
        let clock = RuntimeClock { started: Instant::now() };
        Self {
            governor: RateLimiter::direct_with_clock(quota, clock.clone()),
            clock,
            per_second,
            phase: None,
            turns: None,
        }
    }

    async fn acquire(&self) {
        if let Some(turns) = &self.turns {
            return turns.acquire().await;
        }
        while let Err(not_until) = self.governor.check() {
            sleep(not_until.wait_time_from(self.clock.now())).await;
        }
    }

    /// Uses up the initial burst, so that the first call has to wait for its turn.
    fn without_burst(self) -> Self {
        while self.governor.check().is_ok() {}
        self
    }
}

/// The clock of Tokio, which tests can pause.
#[derive(Clone)]
struct RuntimeClock {
    started: Instant,
}

impl Clock for RuntimeClock {
    type Instant = Duration;

    fn now(&self) -> Duration {
        self.started.elapsed()
    }
}

#[cfg(test)]
mod tests {
    use futures_util::{FutureExt, poll};
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn no_second_has_more_calls_than_the_rate_and_a_tenth() {
        let limit = RateLimit::new(Some(20.0));
        let started_at = Instant::now();
        let mut starts = Vec::new();
        for _ in 0..60 {
            limit.acquire(false).await;
            starts.push(started_at.elapsed());
        }
        let within =
            |from: Duration| starts.iter().filter(|&&t| t >= from && t < from + Duration::from_secs(1)).count();
        for &start in &starts {
            assert!(within(start) <= 22, "{} from {start:?}", within(start));
        }
        assert!(started_at.elapsed() < Duration::from_secs(3), "slower than the rate: {:?}", started_at.elapsed());
    }

    #[tokio::test(start_paused = true)]
    async fn a_limit_and_its_successor_share_one_rate() {
        let limit = RateLimit::new(Some(1.0));
        limit.acquire(false).await;
        assert!(limit.successor(Some(1.0)).acquire(false).now_or_never().is_none());
        assert!(limit.successor(None).acquire(false).now_or_never().is_some());
        assert_eq!(RateLimit::new(None).successor(Some(3.0)).calls_within(Duration::from_secs(1)), Some(3));
    }

    #[tokio::test(start_paused = true)]
    async fn without_a_limit_no_call_waits() {
        for limit in [RateLimit::new(None), RateLimit::new(Some(1.0)).successor(None)] {
            let started_at = Instant::now();
            for _ in 0..1000 {
                limit.acquire(false).await;
            }
            limit.set_rate(0.5, None, &DatabaseClock::default());
            limit.acquire(false).await;
            assert_eq!(started_at.elapsed(), Duration::ZERO);
            assert_eq!(limit.calls_within(Duration::from_secs(1)), None);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn rates_below_one_per_second_are_enforced() {
        let limit = RateLimit::new(Some(1.0));
        limit.set_rate(0.25, None, &DatabaseClock::default());
        let started_at = Instant::now();
        for _ in 0..5 {
            limit.acquire(false).await;
        }
        assert_eq!(started_at.elapsed().as_millis() / 100, 200);
        assert_eq!(limit.calls_within(Duration::from_secs(2)), Some(1));
    }

    #[tokio::test(start_paused = true)]
    async fn a_single_call_waits_for_no_turn_and_the_next_one_does() {
        let limit = RateLimit::new(Some(0.25));
        limit.set_rate(0.125, Some(0.5), &DatabaseClock::default());
        for _ in 0..2 {
            // A little more than a cycle.
            advance(Duration::from_millis(8500)).await;
            assert!(limit.acquire(false).now_or_never().is_some());
            assert!(limit.acquire(false).now_or_never().is_none());
        }
    }

    #[tokio::test(start_paused = true)]
    async fn waiting_calls_use_the_new_rate_and_a_change_allows_no_burst() {
        let limit = RateLimit::new(Some(1.0));
        limit.set_rate(0.01, None, &DatabaseClock::default());
        let mut waiting = Box::pin(limit.acquire(false));
        assert!(poll!(&mut waiting).is_pending());
        limit.set_rate(50.0, None, &DatabaseClock::default());
        assert!(poll!(&mut waiting).is_pending());
        advance(Duration::from_millis(25)).await;
        waiting.now_or_never().expect("the new rate admits it");
        for _ in 0..100 {
            limit.set_rate(49.0, None, &DatabaseClock::default());
            limit.set_rate(50.0, None, &DatabaseClock::default());
            assert!(limit.acquire(false).now_or_never().is_none());
        }
    }
}
