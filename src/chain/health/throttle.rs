//! Paces the calls to a provider that throttles us, as our own rate limit does.
//!
//! A *brief* throttle has a Retry-After of a second or two, or none. It only says that a burst was too fast, so it
//! starts no cooldown. Calls then start at intervals that shrink with each success. Without a Retry-After the
//! provider's rate has to be searched for: the interval also grows with each throttle, and so stays near the provider's
//! own.
//!
//! A relay may throttle at any stage of a session. After RCPT, its words may be those of one recipient's server, which
//! no pace satisfies. So such a search is *tentative*, and holds back only the throttled emails, until one of them is
//! accepted after all.

use std::time::Duration;

use postrider_config::{self as config, WhenBusy};
use postrider_email::delivery::{Outcome, OutcomeClass, ProviderSignal};
use tokio::time::Instant;

use super::cooldown::usable_retry_after;

/// The longest Retry-After of a brief throttle, and the longest interval.
const MAX_DELAY: Duration = Duration::from_secs(2);

/// Throttling that lasts this long without a success is not brief, whatever delay the provider names.
const MAX_WITHOUT_SUCCESS: Duration = Duration::from_secs(5);

/// After a Retry-After: the first interval between two calls, and the factor by which each success shrinks it.
const FIRST_INTERVAL: Duration = Duration::from_millis(250);
const INTERVAL_FACTOR: f64 = 0.8;

/// Without a Retry-After: the first interval, the factor by which each success shrinks it, and the factor by which each
/// throttle stretches it.
const FIRST_SEARCH_INTERVAL: Duration = Duration::from_millis(100);
const SEARCH_SUCCESS_FACTOR: f64 = 0.95;
const SEARCH_THROTTLE_FACTOR: f64 = 1.4;

/// The pause before a search begins.
const SEARCH_DELAY: Duration = Duration::from_millis(500);

/// A search ends this long after its last throttle.
const SEARCH_DURATION: Duration = Duration::from_secs(30);

/// A shorter interval counts as none.
const MIN_INTERVAL: Duration = Duration::from_micros(100);

/// How late a timer may fire. The next call makes up for that.
const TIMER_RESOLUTION: Duration = Duration::from_millis(2);

pub(crate) struct Throttle {
    waits_for_retry_after: bool,
    next_call_at: Instant,
    interval: Option<Duration>,
    /// When the first throttle since the last success came.
    throttled_since: Option<Instant>,
    /// During a search, when a throttle last changed the interval.
    stretched_at: Option<Instant>,
    /// The longest interval after the current series of throttles. A provider that counts by whole seconds throttles
    /// until the next one, however slow the calls are, so a series says little about its rate.
    resume_interval: Option<Duration>,
    is_tentative: bool,
}

impl Throttle {
    pub(super) fn new(settings: &config::Provider, now: Instant) -> Self {
        Self {
            waits_for_retry_after: settings.when_busy == WhenBusy::Wait,
            next_call_at: now,
            interval: None,
            throttled_since: None,
            stretched_at: None,
            resume_interval: None,
            is_tentative: false,
        }
    }

    /// Whether the outcome is a brief throttle.
    pub(crate) fn is_brief(&self, outcome: &Outcome, now: Instant) -> bool {
        let ProviderSignal::Cooldown { retry_after } = outcome.signal else { return false };
        let is_short =
            usable_retry_after(retry_after).is_none_or(|delay| self.waits_for_retry_after && delay <= MAX_DELAY);
        let has_lasted = self.throttled_since.is_some_and(|since| now - since >= MAX_WITHOUT_SUCCESS);
        outcome.has_class(OutcomeClass::Throttled) && is_short && !has_lasted
    }

    /// How many calls may start in this time; `None` if they are not paced.
    pub(crate) fn calls_within(&self, time: Duration, now: Instant) -> Option<usize> {
        let interval = self.interval.filter(|_| !self.is_tentative && !self.is_search_over(now))?;
        Some(time.div_duration_f64(interval).ceil() as usize)
    }

    /// Whether the provider's rate is being searched for.
    pub(crate) fn is_searching(&self, now: Instant) -> bool {
        self.stretched_at.is_some() && !self.is_tentative && !self.is_search_over(now)
    }

    /// A throttled email was accepted after all, by this provider or another. A tentative search then begins afresh for
    /// all calls, since the calls that it did not pace have stretched it.
    pub(super) fn confirm(&mut self, now: Instant) {
        self.end_search_if_over(now);
        if std::mem::take(&mut self.is_tentative) {
            self.next_call_at = now;
            self.begin_search(now);
        }
    }

    /// Records how a call ended. Returns whether it was a brief throttle.
    pub(super) fn record(&mut self, outcome: &Outcome, started_at: Instant, now: Instant) -> bool {
        let is_brief = self.is_brief(outcome, now);
        self.end_search_if_over(now);
        match outcome.signal {
            ProviderSignal::Cooldown { retry_after } if is_brief => {
                self.throttled_since.get_or_insert(now);
                self.is_tentative = outcome.is_unconfirmed_refusal() && (self.is_tentative || self.interval.is_none());
                match usable_retry_after(retry_after) {
                    Some(delay) => self.restart(now + delay, FIRST_INTERVAL),
                    None => self.stretch(started_at, now),
                }
            }
            // Slow start takes over after the cooldown.
            ProviderSignal::Cooldown { .. } if self.stretched_at.is_some() => self.end_search(),
            ProviderSignal::Healthy => {
                let factor = self.success_factor();
                let is_after_series = self.stretched_at.is_some_and(|at| at <= started_at);
                let max = self.resume_interval.take_if(|_| is_after_series).unwrap_or(MAX_DELAY);
                let shorter = self.interval.map(|interval| interval.mul_f64(factor).min(max));
                self.interval = shorter.filter(|interval| *interval >= MIN_INTERVAL);
                self.throttled_since = None;
            }
            _ => {}
        }
        is_brief
    }

    /// Counts a call as started, or returns when to try again. A tentative search lets a call pass if it `may_pass`.
    pub(super) fn take_turn(&mut self, may_pass: bool, now: Instant) -> Result<(), Instant> {
        self.end_search_if_over(now);
        if may_pass && self.is_tentative {
            return Ok(());
        }
        if now < self.next_call_at {
            return Err(self.next_call_at);
        }
        let is_on_time = now <= self.next_call_at + TIMER_RESOLUTION;
        self.next_call_at = if is_on_time { self.next_call_at } else { now } + self.interval.unwrap_or_default();
        Ok(())
    }

    fn is_search_over(&self, now: Instant) -> bool {
        self.stretched_at.is_some_and(|at| now - at >= SEARCH_DURATION)
    }

    fn end_search_if_over(&mut self, now: Instant) {
        if self.is_search_over(now) {
            self.end_search();
        }
    }

    fn restart(&mut self, at: Instant, interval: Duration) {
        self.next_call_at = self.next_call_at.max(at);
        self.interval = Some(interval);
    }

    /// In a search, a success adds at most one call a second to the rate, so that a high rate is not overshot by far.
    fn success_factor(&self) -> f64 {
        match self.stretched_at.and(self.interval) {
            Some(interval) => SEARCH_SUCCESS_FACTOR.max(1.0 - interval.as_secs_f64()),
            None => INTERVAL_FACTOR,
        }
    }

    /// Slows down after a throttled call, unless that call began before the last such change.
    fn stretch(&mut self, call_started_at: Instant, now: Instant) {
        match self.stretched_at.zip(self.interval) {
            Some((stretched_at, _)) if call_started_at < stretched_at => return,
            Some((_, interval)) => {
                self.resume_interval.get_or_insert(2 * interval);
                self.interval = Some(interval.mul_f64(SEARCH_THROTTLE_FACTOR).min(MAX_DELAY));
            }
            None => self.begin_search(now),
        }
        self.stretched_at = Some(now);
    }

    fn begin_search(&mut self, now: Instant) {
        self.restart(now + SEARCH_DELAY, FIRST_SEARCH_INTERVAL);
        self.resume_interval = Some(FIRST_SEARCH_INTERVAL);
        self.stretched_at = Some(now);
    }

    fn end_search(&mut self) {
        (self.interval, self.stretched_at, self.resume_interval) = (None, None, None);
        self.is_tentative = false;
    }
}
