//! Limits the concurrent calls to a provider. The configured limit applies until the provider refuses a call because of
//! too many connections.
//!
//! Then the limit falls to the number of calls that the provider accepted. Later it grows in steps of one, two, four
//! and so on, as long as all slots are in use and the provider accepts the calls.
//!
//! A *slot* is the right to make one concurrent call. The limit applies to the whole account, and each process gets a
//! share of its slots.
//!
//! A call that hangs may be on a connection that is long gone, and cannot be given up once it has sent its content. So
//! such calls count for at most three quarters of the slots. *Spare* slots make up for the rest, until there are twice
//! as many calls as the limit.

use std::{sync::Arc, time::Duration};

use parking_lot::Mutex;
use postrider_email::delivery::ProviderName;
use postrider_shared_health::LimitShare;
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    time::Instant,
};

/// How long a lower limit is kept before more calls are tried.
const GROW_INTERVAL: Duration = Duration::from_secs(30);

/// How many concurrent calls a provider takes from all processes together.
#[derive(Debug)]
struct AccountLimit {
    /// The configured limit.
    configured: usize,
    lowered: Option<LoweredLimit>,
}

/// A limit below the configured one, learned from calls that the provider refused.
#[derive(Clone, Copy, Debug)]
struct LoweredLimit {
    max: usize,
    /// The number of slots that the next increase adds. It doubles with each increase.
    step: usize,
    /// When the limit last grew, or a call was last refused.
    changed_at: Instant,
}

impl AccountLimit {
    fn new(configured: usize) -> Self {
        Self { configured, lowered: None }
    }

    fn current(&self) -> usize {
        self.lowered.map_or(self.configured, |lowered| lowered.max)
    }

    /// Whether the limit is lower than configured.
    fn is_lowered(&self) -> bool {
        self.lowered.is_some()
    }

    /// Lowers the limit after a refused call. `other_calls` counts the other calls of this process, and `share` is its
    /// share of the account.
    ///
    /// The limit falls by the slots that this process could not use. If the process has other calls, the limit is also
    /// capped at their number times the number of processes. If there is only one process and it has no other call, the
    /// limit stays unchanged. Such a refusal shows that other users of the account hold all connections.
    ///
    /// Example: 2 processes share 32 slots, 16 each, and the provider takes 3 connections. One process has 2
    /// connections and is refused a third. It could not use 14 of its slots, so the limit falls to 32 - 14 = 18. The
    /// cap is 2 calls times 2 processes, so the limit becomes 4.
    fn shrink(&mut self, share: LimitShare, other_calls: usize, now: Instant) {
        if other_calls == 0 && share.processes() == 1 {
            return;
        }

        let unused_slots = share.slots(self.current()).saturating_sub(other_calls);
        let extrapolated = if other_calls > 0 { other_calls.saturating_mul(share.processes()) } else { usize::MAX };
        // Another process may have taken all connections. Keep one slot for each process, so that this process can try
        // again.
        let min = if other_calls > 0 { 1 } else { share.processes().min(self.configured) };
        let max = (self.current() - unused_slots).min(extrapolated).max(min);
        if max < self.configured {
            self.lowered = Some(LoweredLimit { max: max.min(self.current()), step: 1, changed_at: now });
        }
    }

    /// Raises the limit if it is time to. Call it when all slots are in use. Returns whether the limit changed.
    fn grow(&mut self, now: Instant) -> bool {
        let Some(lowered) = self.lowered else { return false };
        if now < lowered.changed_at + GROW_INTERVAL {
            return false;
        }

        let max = lowered.max.saturating_add(lowered.step);
        let step = lowered.step.saturating_mul(2);
        self.lowered = if max < self.configured { Some(LoweredLimit { max, step, changed_at: now }) } else { None };
        true
    }
}

/// The slots of one provider in this process: its share of the current limit. Clones share them.
#[derive(Clone)]
pub(crate) struct ConcurrencyLimit(Arc<LimitState>);

struct LimitState {
    provider: ProviderName,
    permits: Arc<Semaphore>,
    size: Mutex<Size>,
}

/// The numbers that determine how many permits the semaphore has.
struct Size {
    /// The limit for all processes together.
    limit: AccountLimit,
    share: LimitShare,
    /// The number of slots in this process.
    slots: usize,
    /// The number of slots that are still in use although the limit has fallen. They are removed when their calls end.
    excess: usize,
    /// The number of calls that hang.
    hanging: usize,
}

/// One slot, returned when it is dropped.
pub(super) struct ConcurrencyPermit {
    slots: ConcurrencyLimit,
    permit: Option<OwnedSemaphorePermit>,
    is_hanging: bool,
    /// The permit to upload a large email. The adapter takes it out when the upload ends.
    pub(super) upload: Option<Arc<Mutex<Option<OwnedSemaphorePermit>>>>,
}

impl ConcurrencyLimit {
    /// Starts with `configured` slots, but at least one, until a share is set.
    pub(super) fn new(provider: ProviderName, configured: usize) -> Self {
        let slots = clamp_slots(configured);
        let size = Size { limit: AccountLimit::new(slots), share: LimitShare::WHOLE, slots, excess: 0, hanging: 0 };
        let permits = Arc::new(Semaphore::new(slots));
        Self(Arc::new(LimitState { provider, permits, size: Mutex::new(size) }))
    }

    pub(super) async fn acquire(&self) -> ConcurrencyPermit {
        let permit = self.0.permits.clone().acquire_owned().await.expect("the semaphore is never closed");
        self.grow_if_due();
        ConcurrencyPermit { slots: self.clone(), permit: Some(permit), is_hanging: false, upload: None }
    }

    /// The calls that count against the limit.
    pub(super) fn in_flight(&self) -> usize {
        let size = self.0.size.lock();
        self.slots_in_use(&size).saturating_sub(size.spare_slots())
    }

    /// This process's share of the account's slots. Even if that is 0, the semaphore keeps one permit, so that messages
    /// that are claimed already can be sent.
    pub(super) fn local_slots(&self) -> usize {
        self.0.size.lock().local_slots()
    }

    pub(crate) fn share(&self) -> LimitShare {
        self.0.size.lock().share
    }

    /// Whether the provider takes fewer connections than the settings allow.
    pub(super) fn is_lowered(&self) -> bool {
        self.0.size.lock().limit.is_lowered()
    }

    /// Applies a new share. Calls in progress keep their slots; surplus slots are removed as calls end.
    pub(super) fn set_share(&self, share: LimitShare) {
        let mut size = self.0.size.lock();
        size.share = share;
        self.resize(&mut size);
    }

    /// Applies the limit of reloaded settings. As with `set_share`, calls in progress keep their slots.
    pub(super) fn set_configured(&self, configured: usize) {
        let mut size = self.0.size.lock();
        if size.limit.configured != clamp_slots(configured) {
            size.limit = AccountLimit::new(clamp_slots(configured));
            self.resize(&mut size);
        }
    }

    fn slots_in_use(&self, size: &Size) -> usize {
        (size.slots + size.excess).saturating_sub(self.0.permits.available_permits())
    }

    /// Raises a lowered limit if that is due and all slots are in use, to test whether the provider takes more calls
    /// again.
    fn grow_if_due(&self) {
        let mut size = self.0.size.lock();
        if size.limit.is_lowered() && self.slots_in_use(&size) >= size.slots && size.limit.grow(Instant::now()) {
            self.resize(&mut size);
            if !size.limit.is_lowered() {
                tracing::info!(
                    provider = self.0.provider.as_str(),
                    "provider takes the configured number of connections again"
                );
            }
        }
    }

    /// Adjusts the number of slots to the limit and the share.
    fn resize(&self, size: &mut Size) {
        let target = clamp_slots(size.local_slots() + size.spare_slots());
        if target > size.slots {
            // Cancel pending removals before adding permits.
            let added = target - size.slots;
            let from_excess = added.min(size.excess);
            size.excess -= from_excess;
            self.0.permits.add_permits(added - from_excess);
        } else {
            let removed = size.slots - target;
            let forgotten = self.0.permits.forget_permits(removed);
            size.excess += removed - forgotten;
        }
        size.slots = target;
    }
}

impl Size {
    fn local_slots(&self) -> usize {
        self.share.slots(self.limit.current())
    }

    fn spare_slots(&self) -> usize {
        let slots = self.local_slots();
        self.hanging.saturating_sub(slots - slots.div_ceil(4)).min(slots)
    }
}

impl ConcurrencyPermit {
    /// Counts the call as hanging until it ends. Call this once at most.
    pub(super) fn report_hanging(&mut self) {
        let mut size = self.slots.0.size.lock();
        self.is_hanging = true;
        self.upload = None;
        size.hanging += 1;
        self.slots.resize(&mut size);
    }

    /// Ends a call that the provider refused for too many connections, and lowers the limit. `connections` is the
    /// number of other connections that this process has. Returns whether this process has any other connection or
    /// call. If it has none, other users of the account hold all connections.
    pub(super) fn report_refusal(self, connections: usize) -> bool {
        let mut size = self.slots.0.size.lock();
        let other_calls = self.slots.slots_in_use(&size).saturating_sub(1).max(connections);
        let was_lowered = size.limit.is_lowered();
        let share = size.share;
        size.limit.shrink(share, other_calls, Instant::now());
        self.slots.resize(&mut size);
        if !was_lowered && size.limit.is_lowered() {
            tracing::warn!(provider = self.slots.0.provider.as_str(), "provider takes fewer connections than are set");
        }
        other_calls > 0
    }
}

impl Drop for ConcurrencyPermit {
    fn drop(&mut self) {
        let mut size = self.slots.0.size.lock();
        if self.is_hanging {
            size.hanging -= 1;
            self.slots.resize(&mut size);
        }
        if size.excess > 0
            && let Some(permit) = self.permit.take()
        {
            size.excess -= 1;
            permit.forget();
        }
        drop(self.permit.take());
    }
}

fn clamp_slots(size: usize) -> usize {
    size.clamp(1, Semaphore::MAX_PERMITS)
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt;

    /// Uses the whole limit at a provider that takes `provider_limit` concurrent calls. Returns how many it refused.
    fn saturate(limit: &mut AccountLimit, provider_limit: usize, now: Instant) -> usize {
        let mut refused = 0;
        while limit.current() > provider_limit {
            // Refused calls have ended, the others have not.
            limit.shrink(LimitShare::WHOLE, limit.current() - 1, now);
            refused += 1;
        }
        refused
    }

    #[tokio::test(start_paused = true)]
    async fn the_limit_follows_what_the_provider_takes() {
        let start = Instant::now();
        let mut limit = AccountLimit::new(32);
        assert_eq!((saturate(&mut limit, 3, start), limit.current()), (29, 3));
        let mut now = start;
        for _ in 0..10 {
            assert!(!limit.grow(now), "not immediately");
            now += GROW_INTERVAL;
            assert!(limit.grow(now));
            assert_eq!((saturate(&mut limit, 3, now), limit.current()), (1, 3), "one is tried, and refused");
        }
        let mut steps = Vec::new();
        while limit.is_lowered() {
            now += GROW_INTERVAL;
            limit.grow(now);
            steps.push(limit.current());
        }
        assert_eq!(steps, [4, 6, 10, 18, 32]);
    }

    #[tokio::test(start_paused = true)]
    async fn processes_that_share_an_account_find_its_total_limit() {
        let now = Instant::now();
        let mut limit = AccountLimit::new(32);
        let (first, second) = (LimitShare::new(0, 1), LimitShare::new(1, 1));
        // The first process got three connections, the second none.
        limit.shrink(first, 3, now);
        assert_eq!((first.slots(limit.current()), second.slots(limit.current())), (3, 3));
        limit.shrink(second, 0, now);
        assert_eq!((first.slots(limit.current()), second.slots(limit.current())), (2, 1));
    }

    #[tokio::test(start_paused = true)]
    async fn one_call_is_always_allowed_and_refusals_without_own_calls_change_nothing() {
        for (configured, share, max) in
            [(1, LimitShare::new(0, 1), 1), (5, LimitShare::new(0, 1), 2), (5, LimitShare::WHOLE, 5)]
        {
            let mut limit = AccountLimit::new(configured);
            (0..3).for_each(|_| limit.shrink(share, 0, Instant::now()));
            assert_eq!((limit.current(), limit.is_lowered()), (max, max < configured));
        }
    }

    fn slots(configured: usize) -> ConcurrencyLimit {
        ConcurrencyLimit::new(ProviderName::new("relay"), configured)
    }

    fn take(slots: &ConcurrencyLimit) -> Option<ConcurrencyPermit> {
        slots.acquire().now_or_never()
    }

    #[test]
    fn surplus_slots_are_removed_as_calls_end() {
        let slots = slots(4);
        let mut calls: Vec<ConcurrencyPermit> = (0..4).filter_map(|_| take(&slots)).collect();
        slots.set_share(LimitShare::new(0, 1));
        assert_eq!(slots.in_flight(), 4);
        for left in [3, 2] {
            calls.pop();
            assert!(take(&slots).is_none(), "{left} are under way");
            assert_eq!(slots.in_flight(), left);
        }
        calls.pop();
        assert!(take(&slots).is_some());
    }

    #[test]
    fn calls_that_hang_leave_a_quarter_of_the_slots_up_to_twice_the_limit() {
        let slots = slots(8);
        let mut calls = Vec::new();
        for expected in [8, 2, 2, 2, 2, 0] {
            let mut further: Vec<ConcurrencyPermit> = std::iter::from_fn(|| take(&slots)).collect();
            assert_eq!(further.len(), expected);
            further.iter_mut().for_each(ConcurrencyPermit::report_hanging);
            calls.extend(further);
        }
        calls.clear();
        calls.extend(std::iter::from_fn(|| take(&slots)));
        assert_eq!(calls.len(), 8);
    }

    #[test]
    fn added_slots_are_available_immediately() {
        let slots = slots(5);
        let calls: Vec<ConcurrencyPermit> = (0..4).filter_map(|_| take(&slots)).collect();
        slots.set_share(LimitShare::new(0, 4));
        slots.set_share(LimitShare::WHOLE);
        let fifth = take(&slots);
        assert!(fifth.is_some() && take(&slots).is_none());
        assert_eq!(slots.in_flight(), 5);
        drop((calls, fifth));
        let all: Vec<ConcurrencyPermit> = (0..9).filter_map(|_| take(&slots)).collect();
        assert_eq!(all.len(), 5);
    }

    #[test]
    fn free_slots_are_removed_immediately_and_one_always_remains() {
        let slots = slots(3);
        slots.set_share(LimitShare::new(3, 3));
        let one = take(&slots);
        assert!(one.is_some() && take(&slots).is_none());
    }

    #[tokio::test(start_paused = true)]
    async fn slots_follow_refusals_and_grow_again_when_all_are_in_use() {
        let slots = slots(8);
        let mut calls: Vec<ConcurrencyPermit> = (0..8).filter_map(|_| take(&slots)).collect();
        for _ in 0..5 {
            assert!(calls.pop().unwrap().report_refusal(0), "this process has other calls");
        }
        assert_eq!((slots.local_slots(), slots.in_flight(), take(&slots).is_some()), (3, 3, false));
        tokio::time::advance(std::time::Duration::from_secs(30)).await;
        calls.pop();
        calls.extend(take(&slots));
        assert_eq!((slots.local_slots(), slots.in_flight()), (4, 3));
        // Idle connections count too.
        calls.truncate(1);
        assert!(calls.pop().unwrap().report_refusal(3));
        assert_eq!(slots.local_slots(), 3);
    }
}
