//! Exponential backoff: delays that double with each retry. Callers add their own jitter.

use std::time::Duration;

/// The delays of a retry loop.
pub struct Backoff {
    first: Duration,
    max: Duration,
    next: Duration,
}

impl Backoff {
    /// `max` limits every delay but the first.
    pub fn new(first: Duration, max: Duration) -> Self {
        Self { first, max, next: first }
    }

    /// Returns the delay before the next retry. Each call returns twice the previous delay, up to `max`.
    pub fn next_delay(&mut self) -> Duration {
        let delay = self.next;
        self.next = doubled(delay, 1).min(self.max);
        delay
    }

    /// Starts again with the first delay.
    pub fn reset(&mut self) {
        self.next = self.first;
    }
}

/// Doubles a delay `times` times, for callers that count their failures. It saturates instead of overflowing.
pub fn doubled(delay: Duration, times: u32) -> Duration {
    delay.saturating_mul(2_u32.saturating_pow(times))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn next_seconds<const N: usize>(backoff: &mut Backoff) -> [u64; N] {
        std::array::from_fn(|_| backoff.next_delay().as_secs())
    }

    #[test]
    fn delays_double_up_to_the_maximum_until_a_reset() {
        let mut backoff = Backoff::new(SECOND, 5 * SECOND);
        assert_eq!(next_seconds::<5>(&mut backoff), [1, 2, 4, 5, 5]);
        backoff.reset();
        assert_eq!(next_seconds::<2>(&mut backoff), [1, 2]);
    }

    #[test]
    fn the_first_delay_may_exceed_the_maximum() {
        assert_eq!(next_seconds::<2>(&mut Backoff::new(9 * SECOND, 2 * SECOND)), [9, 2]);
    }

    #[test]
    fn doubling_saturates() {
        assert_eq!([0, 3, u32::MAX].map(|times| doubled(SECOND, times)), [SECOND, 8 * SECOND, u32::MAX * SECOND]);
        assert_eq!(doubled(Duration::MAX, 1), Duration::MAX);
    }
}
