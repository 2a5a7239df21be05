//! Lets the processes take turns at a low rate limit.
//!
//! A backlog wakes all processes together. If each only kept its share of the rate, they would call in step: three that
//! share 2 calls a second would make three calls in one moment. So the database's time is divided into cycles, in which
//! each process has one turn.
//!
//! Only a call that has to wait anyway waits for the turn. A single email leaves immediately, even if it then meets the
//! call of another process.

use std::time::Duration;

use parking_lot::Mutex;
use postrider_email::message::Clock;
use tokio::time::{Instant, sleep_until};

/// Cycles are longer by this factor, since calls do not reach the provider as evenly as they start.
const MARGIN: f64 = 1.02;

/// The longest cycle, in seconds. It keeps an extremely low rate from overflowing a time.
const MAX_CYCLE_SECONDS: f64 = 1e9;

/// A turn may come early by this fraction of a cycle. Otherwise the slightest correction of the clock would skip one.
const TOLERANCE: f64 = 0.05;

/// The turns of this process.
pub(super) struct RateTurns {
    cycle: Duration,
    /// Where its turn lies in a cycle, from 0 to 1.
    phase: f64,
    clock: Clock,
    /// One cycle after the latest call.
    free_at: Mutex<Instant>,
}

impl RateTurns {
    /// `per_second` is this process's share of the rate. It counts as having just made a call.
    pub(super) fn new(per_second: f64, phase: f64, clock: Clock) -> Self {
        let cycle = Duration::from_secs_f64((MARGIN / per_second).min(MAX_CYCLE_SECONDS));
        Self { cycle, phase, clock, free_at: Mutex::new(Instant::now() + cycle) }
    }

    /// Waits until one call may start. Only one call may wait at a time.
    pub(super) async fn acquire(&self) {
        let mut start = Instant::now();
        let wait = self.free_at.lock().saturating_duration_since(start);
        if !wait.is_zero() {
            start += self.time_to_turn(wait.saturating_sub(self.cycle.mul_f64(TOLERANCE)));
            sleep_until(start).await;
        }
        *self.free_at.lock() = start + self.cycle;
    }

    /// The time until the first turn that is at least `min` away.
    fn time_to_turn(&self, min: Duration) -> Duration {
        let earliest = (self.clock.now() + min - time::OffsetDateTime::UNIX_EPOCH).as_seconds_f64();
        let cycles = earliest / self.cycle.as_secs_f64();
        min + self.cycle.mul_f64((self.phase - cycles).rem_euclid(1.0))
    }
}
