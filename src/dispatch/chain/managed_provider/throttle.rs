//! Makes messages wait while a provider throttles us for a second or two, as our own rate limit does.
//!
//! Such a *brief* throttle only says that a burst was too fast, so it starts no cooldown and moves no traffic. After
//! the delay, calls start at intervals that shrink with each success.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, sleep_until};

use super::cooldown::usable_retry_after;
use crate::{
    config::WhenBusy,
    email::delivery::{Outcome, OutcomeClass, ProviderSignal},
};

/// The longest Retry-After of a brief throttle.
const MAX_DELAY: Duration = Duration::from_secs(2);

/// Throttling that lasts this long without a success is not brief, whatever delay the provider names.
const MAX_WITHOUT_SUCCESS: Duration = Duration::from_secs(5);

/// The first interval between two calls after a throttle, and the factor by which each success shrinks it.
const FIRST_INTERVAL: Duration = Duration::from_millis(250);
const INTERVAL_FACTOR: f64 = 0.8;

/// A shorter interval counts as none.
const MIN_INTERVAL: Duration = Duration::from_millis(2);

pub(in crate::dispatch::chain) struct Throttle {
    when_busy: WhenBusy,
    pace: Mutex<Pace>,
    /// Held by the first waiting call, so that calls start in order.
    head_of_line: tokio::sync::Mutex<()>,
}

struct Pace {
    next_call_at: Instant,
    interval: Option<Duration>,
    /// When the first throttle since the last success came.
    throttled_since: Option<Instant>,
}

impl Throttle {
    pub(super) fn new(when_busy: WhenBusy) -> Self {
        let pace = Pace { next_call_at: Instant::now(), interval: None, throttled_since: None };
        Self { when_busy, pace: Mutex::new(pace), head_of_line: tokio::sync::Mutex::new(()) }
    }

    /// The delay of an outcome that is a brief throttle. With `when_busy = "next"`, no throttle is waited for.
    pub(in crate::dispatch::chain) fn brief_delay(&self, outcome: &Outcome) -> Option<Duration> {
        let ProviderSignal::Cooldown { retry_after } = outcome.signal else { return None };
        let is_throttle = outcome.verdicts.iter().any(|(_, verdict)| verdict.class == OutcomeClass::Throttled);
        let has_lasted = self.pace.lock().throttled_since.is_some_and(|since| since.elapsed() >= MAX_WITHOUT_SUCCESS);
        let is_waited_for = is_throttle && !has_lasted && self.when_busy == WhenBusy::Wait;
        usable_retry_after(retry_after).filter(|delay| is_waited_for && *delay <= MAX_DELAY)
    }

    /// Records how a call ended. Returns whether it was a brief throttle.
    pub(super) fn record(&self, outcome: &Outcome) -> bool {
        let delay = self.brief_delay(outcome);
        let mut pace = self.pace.lock();
        if let Some(delay) = delay {
            pace.next_call_at = pace.next_call_at.max(Instant::now() + delay);
            pace.interval = Some(FIRST_INTERVAL);
            pace.throttled_since.get_or_insert_with(Instant::now);
        } else if outcome.signal == ProviderSignal::Healthy {
            let shorter = pace.interval.map(|interval| interval.mul_f64(INTERVAL_FACTOR));
            pace.interval = shorter.filter(|interval| *interval >= MIN_INTERVAL);
            pace.throttled_since = None;
        }
        delay.is_some()
    }

    /// How many calls may start in this time; `None` if they are not paced.
    pub(super) fn calls_within(&self, time: Duration) -> Option<usize> {
        let interval = self.pace.lock().interval?;
        Some(time.div_duration_f64(interval).ceil() as usize)
    }

    /// Waits until one call may start.
    pub(super) async fn acquire(&self) {
        if self.try_start().is_ok() {
            return;
        }
        let _first = self.head_of_line.lock().await;
        while let Err(next_call_at) = self.try_start() {
            sleep_until(next_call_at).await;
        }
    }

    /// Counts a call as started, or returns when to try again.
    fn try_start(&self) -> Result<(), Instant> {
        let mut pace = self.pace.lock();
        let now = Instant::now();
        if now < pace.next_call_at {
            return Err(pace.next_call_at);
        }
        pace.next_call_at = now + pace.interval.unwrap_or_default();
        Ok(())
    }
}
