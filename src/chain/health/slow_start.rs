//! Slow start: after a cooldown a provider gets one call at a time, then more with each success.
//!
//! Hundreds of messages may have waited for the end of a cooldown. Sending them all concurrently would cause the next
//! cooldown.

/// Slow start is over when this many concurrent calls are allowed.
const FINAL_CONCURRENCY: u32 = 32;

#[derive(Debug)]
pub(super) struct SlowStart {
    /// Identifies this slow start, so that calls from an earlier one do not count.
    id: u64,
    allowed_concurrency: u32,
    in_flight: u32,
    /// Whether a successful check of a misconfigured account began this slow start, rather than a cooldown.
    pub(super) follows_account_check: bool,
}

impl SlowStart {
    pub(super) fn new(id: u64, follows_account_check: bool) -> Self {
        Self { id, allowed_concurrency: 1, in_flight: 0, follows_account_check }
    }

    /// How many more calls may start.
    pub(super) fn capacity(&self) -> u32 {
        self.allowed_concurrency.saturating_sub(self.in_flight)
    }

    /// Whether no call has succeeded yet.
    pub(super) fn is_at_first_call(&self) -> bool {
        self.allowed_concurrency == 1
    }

    pub(super) fn is_complete(&self) -> bool {
        self.allowed_concurrency >= FINAL_CONCURRENCY
    }

    /// Counts a call as started, and returns the ID to pass to [`SlowStart::finish_call`].
    pub(super) fn start_call(&mut self) -> u64 {
        self.in_flight += 1;
        self.id
    }

    /// Ends a call. A success doubles the number of concurrent calls that are allowed.
    pub(super) fn finish_call(&mut self, id: u64, succeeded: bool) {
        if id != self.id {
            return;
        }
        self.in_flight = self.in_flight.saturating_sub(1);
        if succeeded {
            self.allowed_concurrency = self.allowed_concurrency.saturating_mul(2);
        }
    }
}
