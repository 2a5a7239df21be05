//! Schedules scans and polls of the lanes. A scan reads the earliest due time of each lane. A poll tries to claim from
//! all lanes although no notification has arrived.

use std::time::Duration;

use postrider_config as config;
use tokio::time::Instant;

/// The minimum delay after a scan, as a multiple of the time that the scan took. The database thus spends at most one
/// percent of its time on scans. The same holds for a second periodic job, the search for overdue messages. It gives a
/// final status to messages that are expired, canceled, or past their maximum waiting time.
const DELAY_FACTOR: u32 = 100;

/// The upper limit of the delay that `DELAY_FACTOR` gives, since a statement may have been slow only because it waited
/// for a connection.
const MAX_LOAD_DELAY: Duration = Duration::from_secs(30);

/// Replaces `DELAY_FACTOR` for a scan that is requested with `scan_soon`.
const REQUESTED_SCAN_DELAY_FACTOR: u32 = 2;

/// How often overdue messages are ended in lanes that cannot be claimed from, such as paused lanes.
const OVERDUE_SEARCH_INTERVAL: Duration = Duration::from_secs(1);

const MIN_SCAN_DELAY: Duration = Duration::from_millis(10);

pub(crate) struct PollSchedule {
    poll_shortest: Duration,
    poll_longest: Duration,
    /// When all lanes are scanned from their beginning.
    pub(crate) scan_at: Instant,
    /// The earliest time for a scan that is requested with `scan_soon`.
    earliest_scan_at: Instant,
    /// When all lanes are claimed from, in case a notification is missing.
    pub(crate) poll_at: Instant,
    poll_delay: Duration,
    /// When to end the overdue messages in lanes that cannot be claimed from.
    pub(crate) end_overdue_at: Instant,
}

impl PollSchedule {
    pub(crate) fn new(settings: &config::Dispatch) -> Self {
        let now = Instant::now();
        Self {
            poll_shortest: settings.poll_shortest,
            poll_longest: settings.poll_longest,
            scan_at: now,
            earliest_scan_at: now,
            poll_at: now + settings.poll_shortest,
            poll_delay: settings.poll_shortest,
            end_overdue_at: now,
        }
    }

    /// Schedules the next scan. `elapsed` is the duration of the scan that has just ended. The delay grows with the
    /// number of processes and has jitter, so that all processes together scan about as often as a single process
    /// would. That is enough, because any process can claim what a scan finds.
    pub(crate) fn record_scan(&mut self, elapsed: Duration, processes: usize) {
        let now = Instant::now();
        let processes = u32::try_from(processes).unwrap_or(u32::MAX);
        let load_delay = elapsed.saturating_mul(DELAY_FACTOR).min(MAX_LOAD_DELAY);
        let delay = self.poll_longest.max(load_delay).saturating_mul(processes);
        self.scan_at = now + delay.mul_f64(rand::random_range(1.0..1.5));
        self.earliest_scan_at = now + MIN_SCAN_DELAY.max(elapsed * REQUESTED_SCAN_DELAY_FACTOR);
        self.poll_at = now + self.poll_delay;
    }

    /// Schedules a scan as soon as the minimum delay allows.
    pub(crate) fn scan_soon(&mut self) {
        self.scan_at = self.scan_at.min(self.earliest_scan_at);
    }

    /// Schedules a scan after `delay` at the latest, regardless of the minimum delay.
    pub(crate) fn scan_within(&mut self, delay: Duration) {
        self.scan_at = self.scan_at.min(Instant::now() + delay);
    }

    /// Schedules the next poll. The delay doubles until a claim finds something.
    pub(crate) fn record_poll(&mut self) {
        self.poll_delay = (self.poll_delay * 2).min(self.poll_longest);
        self.poll_at = Instant::now() + self.poll_delay;
    }

    /// Call this when a claim has found messages, since more may follow.
    pub(crate) fn reset_poll_delay(&mut self) {
        self.poll_delay = self.poll_shortest;
        self.poll_at = Instant::now() + self.poll_delay;
    }

    /// Schedules the next search for overdue messages. `elapsed` is the duration of the last search.
    pub(crate) fn record_overdue_search(&mut self, elapsed: Duration, processes: usize) {
        let processes = u32::try_from(processes).unwrap_or(u32::MAX);
        let delay = OVERDUE_SEARCH_INTERVAL.max(elapsed.saturating_mul(DELAY_FACTOR).min(MAX_LOAD_DELAY));
        self.end_overdue_at = Instant::now() + delay.saturating_mul(processes);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn poll_schedule() -> PollSchedule {
        PollSchedule::new(&config::Dispatch { poll_longest: Duration::from_secs(5), ..config::Dispatch::default() })
    }

    fn seconds_until(time: Instant) -> f64 {
        (time - Instant::now()).as_secs_f64()
    }

    #[tokio::test(start_paused = true)]
    async fn scans_take_one_percent_of_the_time_and_are_shared_by_the_processes() {
        let mut poll_schedule = poll_schedule();
        for (took_ms, processes, expected) in
            [(1, 1, 5.0), (200, 1, 20.0), (1, 4, 20.0), (200, 4, 80.0), (3000, 1, 30.0)]
        {
            poll_schedule.record_scan(Duration::from_millis(took_ms), processes);
            let delay = seconds_until(poll_schedule.scan_at);
            assert!((expected..1.5 * expected).contains(&delay), "{took_ms} {processes}: {delay}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_requested_scan_comes_earlier_but_after_a_minimum_delay() {
        let mut poll_schedule = poll_schedule();
        poll_schedule.record_scan(Duration::from_millis(50), 1);
        for _ in 0..2 {
            poll_schedule.scan_soon();
            assert_eq!(seconds_until(poll_schedule.scan_at), 0.1);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_search_for_overdue_messages_delays_the_next_by_a_limited_time() {
        let mut poll_schedule = poll_schedule();
        for (took_ms, expected) in [(1, 1.0), (200, 20.0), (5000, 30.0)] {
            poll_schedule.record_overdue_search(Duration::from_millis(took_ms), 1);
            assert_eq!(seconds_until(poll_schedule.end_overdue_at), expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn polls_become_less_frequent_until_something_is_found() {
        let mut poll_schedule = poll_schedule();
        let mut delays = Vec::new();
        for _ in 0..9 {
            delays.push((seconds_until(poll_schedule.poll_at) * 1000.0).round() as u64);
            poll_schedule.record_poll();
        }
        assert_eq!(delays, [50, 100, 200, 400, 800, 1600, 3200, 5000, 5000]);
        poll_schedule.reset_poll_delay();
        assert_eq!(seconds_until(poll_schedule.poll_at), 0.05);
    }
}
