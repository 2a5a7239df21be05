//! Calculates the prefetch: the number of extra messages to claim for a provider that answers fast.
//!
//! Usually the number of claimed messages is twice the provider's concurrency. A relay on the same network sends that
//! many messages faster than the next ones can be claimed. Without prefetching, the relay would be idle between claims,
//! and each claim would be small.

use std::time::Duration;

use tokio::time::Instant;

/// Calls are counted in windows of this length. Enough messages are claimed to keep the provider busy for one window.
const WINDOW: Duration = Duration::from_millis(50);

pub(super) struct Prefetch {
    /// Prefetching raises the number of claimed messages to at most this. `None` turns prefetching off.
    limit: Option<usize>,
    window_started_at: Instant,
    /// Calls begun in the current window, and in the one before.
    calls: usize,
    calls_before: usize,
}

impl Prefetch {
    pub(super) fn new() -> Self {
        Self { limit: None, window_started_at: Instant::now(), calls: 0, calls_before: 0 }
    }

    /// Sets the maximum to which prefetching may raise the number of claimed messages. If several chains use the
    /// provider, the lowest one applies.
    pub(super) fn limit_to(&mut self, limit: usize) {
        self.limit = Some(self.limit.map_or(limit, |earlier| earlier.min(limit)));
    }

    pub(super) fn count_call(&mut self) {
        self.advance_window();
        self.calls += 1;
    }

    /// How many messages to claim beyond twice the concurrency. The total is at most four times the concurrency.
    pub(super) fn extra_messages(&mut self, concurrency: usize) -> usize {
        self.advance_window();
        // One message for each concurrent call, plus as many as the provider recently took in one window.
        let wanted = concurrency + self.calls.max(self.calls_before);
        let total = wanted.min(4 * concurrency).min(self.limit.unwrap_or(0));
        total.saturating_sub(2 * concurrency)
    }

    /// Starts the next window if the current one is over.
    fn advance_window(&mut self) {
        let age = self.window_started_at.elapsed();
        if age >= WINDOW {
            self.calls_before = if age < 2 * WINDOW { self.calls } else { 0 };
            self.calls = 0;
            self.window_started_at += age;
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn extra_messages_follow_recent_calls_within_the_limits() {
        for (limit, calls, extra) in [(100, 10, 0), (100, 15, 5), (100, 500, 20), (25, 500, 5), (0, 500, 0)] {
            let mut prefetch = Prefetch::new();
            prefetch.limit_to(limit);
            prefetch.limit_to(1000);
            (0..calls).for_each(|_| prefetch.count_call());
            for expected in [extra, extra, 0] {
                assert_eq!(prefetch.extra_messages(10), expected, "limit {limit}, {calls} calls");
                advance(WINDOW).await;
            }
        }
    }
}
