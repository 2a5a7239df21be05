//! Decides when a failed webhook is retried, and how many requests an endpoint gets while it fails.

use std::time::Duration;

use postrider_config as config;
use postrider_primitives::backoff::doubled;
use tokio::time::Instant;

use super::endpoint::PostFailureKind;

/// After this many failures in a row, an endpoint counts as failing.
const FAILURE_THRESHOLD: u32 = 5;

/// The longest backoff between two probes of a failing endpoint.
const MAX_PROBE_DELAY: Duration = Duration::from_secs(60);

/// Returns the backoff for an event that has had `attempts` attempts. `random`, from 0 to 1, selects a jitter of up to
/// 10% in either direction. The backoff starts at `settings.pause`, and doubles up to `settings.ceiling`.
pub(super) fn retry_delay(settings: &config::Webhook, attempts: u32, random: f64) -> Duration {
    doubled(settings.pause, attempts.saturating_sub(1)).min(settings.ceiling).mul_f64(0.9 + 0.2 * random)
}

/// Limits this process's requests to one endpoint. A failing endpoint gets one request (a probe) at a time, with
/// exponential backoff.
///
/// If the failures may be specific to single events, this limit applies only to retries. If they show an outage, it
/// applies to first attempts too.
pub(super) struct Throttle {
    concurrency: usize,
    first_delay: Duration,
    max_delay: Duration,
    /// Failures in a row.
    failures: u32,
    /// How many of the latest failures in a row show an outage: the endpoint accepts no events at all.
    outages: u32,
    /// How many events the endpoint has refused since the last success. A refusal, such as HTTP 400, shows that the
    /// endpoint is up, so it does not count in `failures`.
    refusals: u32,
    /// How many times the backoff between probes was started. Each time doubles the next delay.
    backoff_doublings: u32,
    next_probe_at: Instant,
    /// The end of the cooldown that the endpoint asked for with `Retry-After`.
    cooldown_until: Instant,
}

impl Throttle {
    pub(super) fn new(settings: &config::Webhook, now: Instant) -> Self {
        Self {
            concurrency: settings.concurrency,
            first_delay: settings.pause,
            max_delay: settings.ceiling.min(MAX_PROBE_DELAY),
            failures: 0,
            outages: 0,
            refusals: 0,
            backoff_doublings: 0,
            next_probe_at: now,
            cooldown_until: now,
        }
    }

    pub(super) fn is_failing(&self) -> bool {
        self.failures >= FAILURE_THRESHOLD
    }

    /// How many requests may be in flight.
    pub(super) fn limit(&self, now: Instant) -> usize {
        if now < self.cooldown_until {
            0
        } else if self.is_failing() {
            usize::from(now >= self.next_probe_at)
        } else {
            self.concurrency
        }
    }

    /// How many requests may be in flight if they are first attempts. First attempts are limited only by an outage or a
    /// cooldown.
    pub(super) fn limit_of_first_attempts(&self, now: Instant) -> usize {
        if now >= self.cooldown_until && self.outages < FAILURE_THRESHOLD { self.concurrency } else { self.limit(now) }
    }

    /// Whether the endpoint has refused several events without accepting one, as it does with a wrong secret.
    pub(super) fn is_refusing(&self) -> bool {
        self.refusals >= FAILURE_THRESHOLD
    }

    pub(super) fn record_success(&mut self) {
        self.reset_failures();
        self.refusals = 0;
    }

    fn reset_failures(&mut self) {
        self.failures = 0;
        self.outages = 0;
        self.backoff_doublings = 0;
    }

    pub(super) fn record_failure(&mut self, kind: PostFailureKind, retry_after: Duration, now: Instant) {
        self.cooldown_until = self.cooldown_until.max(now + retry_after);
        match kind {
            PostFailureKind::Refused => {
                self.reset_failures();
                self.refusals = self.refusals.saturating_add(1);
                return;
            }
            PostFailureKind::Ambiguous => self.outages = 0,
            PostFailureKind::Unavailable | PostFailureKind::Gone => self.outages = self.outages.saturating_add(1),
        }

        self.failures = self.failures.saturating_add(1);
        // Failures of requests that were already in flight when the backoff began do not extend it.
        if self.is_failing() && now >= self.next_probe_at {
            self.next_probe_at = now + doubled(self.first_delay, self.backoff_doublings).min(self.max_delay);
            self.backoff_doublings = self.backoff_doublings.saturating_add(1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn delays_double_up_to_the_ceiling() {
        let delay = |attempts, random| retry_delay(&config::Webhook::default(), attempts, random).as_secs_f64().round();
        assert_eq!([1, 2, 3, 11, u32::MAX].map(|attempts| delay(attempts, 0.5)), [5.0, 10.0, 20.0, 3600.0, 3600.0]);
        assert_eq!([delay(2, 0.0), delay(2, 1.0)], [9.0, 11.0]);
    }

    #[test]
    fn a_failing_endpoint_gets_single_probes_until_one_succeeds() {
        let mut now = Instant::now();
        let mut throttle = Throttle::new(&config::Webhook::default(), now);
        for failures in 1..=16 {
            throttle.record_failure(PostFailureKind::Unavailable, Duration::ZERO, now);
            assert_eq!(
                [throttle.limit(now), throttle.limit_of_first_attempts(now)],
                [if failures < 5 { 16 } else { 0 }; 2]
            );
        }
        for seconds in [5, 10, 20, 40, 60, 60] {
            now += seconds * SECOND;
            assert_eq!([throttle.limit(now - SECOND), throttle.limit(now)], [0, 1], "{seconds}");
            throttle.record_failure(PostFailureKind::Unavailable, Duration::ZERO, now);
        }
        throttle.record_success();
        assert_eq!(throttle.limit(now), 16);
    }

    #[test]
    fn a_late_success_does_not_end_the_wait_that_the_endpoint_asked_for() {
        let now = Instant::now();
        let mut throttle = Throttle::new(&config::Webhook::default(), now);
        throttle.record_failure(PostFailureKind::Refused, 90 * SECOND, now);
        throttle.record_success();
        assert_eq!([89, 90].map(|seconds| throttle.limit(now + seconds * SECOND)), [0, 16]);
        assert_eq!([89, 90].map(|seconds| throttle.limit_of_first_attempts(now + seconds * SECOND)), [0, 16]);
    }

    #[test]
    fn failures_that_may_be_about_single_events_delay_no_first_attempt() {
        let now = Instant::now();
        for (kind, limits) in [
            (PostFailureKind::Refused, [16, 16]),
            (PostFailureKind::Ambiguous, [0, 16]),
            (PostFailureKind::Gone, [0, 0]),
        ] {
            let mut throttle = Throttle::new(&config::Webhook::default(), now);
            (0..20).for_each(|_| throttle.record_failure(kind, Duration::ZERO, now));
            assert_eq!([throttle.limit(now), throttle.limit_of_first_attempts(now)], limits, "{kind:?}");
            assert_eq!(throttle.is_refusing(), kind == PostFailureKind::Refused);
        }
    }
}
