//! Puts a lock and the clocks around a provider's [`ProviderHealth`], and carries out the effects of its events.
//!
//! A change is logged, *published* to the `ProviderRegistry` for readers in this process, and *shared* with other
//! processes through the database.

use std::{sync::Arc, time::Duration};

use parking_lot::Mutex;
use postrider_config as config;
use postrider_email::{
    delivery::{Attempt, HealthCause, ProviderName},
    message::{Clock, Message},
};
use postrider_shared_health::{ProviderMode, Rank, registry::ProviderRegistry};
use tokio::{
    sync::{Notify, futures::Notified},
    time::Instant,
};

use super::health_log::HealthLog;
use crate::{
    call_context::CallContext,
    clock_pair::ClockPair,
    health::{HealthView, ProviderHealth, StartedCall, Unavailable},
};

/// Tracks the health of one provider. Clones share the state.
#[derive(Clone)]
pub(crate) struct HealthTracker(Arc<TrackerInner>);

/// The handles and values that all trackers of a process share.
#[derive(Clone)]
pub(crate) struct TrackerContext {
    pub(crate) registry: ProviderRegistry,
    /// The clock that tells the database's time.
    pub(crate) clock: Clock,
    /// Notified when there are health changes to share.
    pub(crate) changed: Arc<Notify>,
    /// A random number from 0 to 1, chosen at startup. It determines the jitter that this process adds to cooldowns.
    pub(crate) random: f64,
}

/// The right to make one call. Dropping it without an attempt does not affect the provider's health.
pub(super) struct HealthPermit {
    tracker: HealthTracker,
    /// `None` once the call has ended.
    call: Option<StartedCall>,
}

struct TrackerInner {
    provider: ProviderName,
    context: TrackerContext,
    changes: Notify,
    state: Mutex<TrackerState>,
}

struct TrackerState {
    health: ProviderHealth,
    log: HealthLog,
    /// A reload has removed or replaced the provider, so changes are neither published nor logged.
    is_retired: bool,
}

impl HealthTracker {
    pub(super) fn new(
        provider: ProviderName,
        settings: Arc<config::Provider>,
        mode: ProviderMode,
        context: TrackerContext,
    ) -> Self {
        let health = ProviderHealth::new(settings, mode, context.random, Instant::now());
        Self::start(provider, health, HealthLog::default(), context)
    }

    /// Creates the tracker for the same provider with reloaded settings.
    pub(super) fn successor(&self, settings: Arc<config::Provider>) -> Self {
        let state = self.0.state.lock();
        let health = state.health.successor(settings, ClockPair::now(&self.0.context.clock));
        Self::start(self.0.provider.clone(), health, state.log.successor(), self.0.context.clone())
    }

    fn start(provider: ProviderName, health: ProviderHealth, log: HealthLog, context: TrackerContext) -> Self {
        let state = Mutex::new(TrackerState { health, log, is_retired: false });
        let tracker = Self(Arc::new(TrackerInner { provider, context, changes: Notify::new(), state }));
        // A health begins with effects, which publish it.
        tracker.apply(|_, _| ());
        tracker
    }

    /// Stops publishing and logging changes, because a reload has removed or replaced the provider.
    pub(super) fn retire(&self) {
        self.0.state.lock().is_retired = true;
    }

    pub(crate) fn view(&self, call: CallContext<'_>) -> HealthView {
        let now = ClockPair::now(&self.0.context.clock);
        self.read(|health| health.view(call, now))
    }

    /// The rank of [`Self::view`] alone.
    pub(crate) fn rank(&self, call: CallContext<'_>) -> Rank {
        let now = ClockPair::now(&self.0.context.clock);
        self.read(|health| health.rank(call, now))
    }

    pub(crate) fn read<T>(&self, read: impl FnOnce(&ProviderHealth) -> T) -> T {
        read(&self.0.state.lock().health)
    }

    /// Applies one event under one hold of the lock. It also publishes under it, so that the registry gets changes in
    /// order.
    pub(crate) fn apply<T>(&self, event: impl FnOnce(&mut ProviderHealth, ClockPair) -> T) -> T {
        let TrackerInner { provider, context, changes, state } = &*self.0;
        let mut state = state.lock();
        let now = ClockPair::now(&context.clock);
        let result = event(&mut state.health, now);
        let effects = state.health.take_effects();
        if effects.has_succeeded {
            state.log.record_success(now.instant);
        }
        let TrackerState { health, log, is_retired } = &mut *state;
        let transition = effects.summary.and_then(|summary| log.advance(summary, health));
        let is_retired = *is_retired;
        if !is_retired && (effects.must_publish || transition.is_some()) {
            context.registry.set(provider, health.published(now));
        }
        drop(state);

        if effects.has_changes_to_share {
            context.changed.notify_one();
        }
        if effects.is_failing || transition.is_some() {
            changes.notify_waiters();
        }
        if let Some(transition) = transition.filter(|_| !is_retired) {
            transition.log(provider, now.instant);
        }
        if let Some((domain, cause)) = effects.refused_domain {
            let cause = cause.as_ref().map(HealthCause::as_str);
            let provider = provider.as_str();
            tracing::error!(provider, domain, cause, "provider left out for a sender domain: misconfigured");
        }
        result
    }

    /// Admits a call. See [`ProviderHealth::on_call_start`].
    pub(super) fn start_call(&self, call: CallContext<'_>) -> Result<HealthPermit, Unavailable> {
        let started = self.apply(|health, now| health.on_call_start(call, now))?;
        Ok(HealthPermit { tracker: self.clone(), call: Some(started) })
    }

    /// Completes at the next change, even if it is polled only later. Calls that wait for a rate or concurrency limit
    /// use it to stop waiting if the provider becomes unavailable. They are woken in a fixed order, which a `watch`
    /// channel would shuffle, so that a generated history runs the same way each time.
    pub(super) fn next_change(&self) -> Notified<'_> {
        self.0.changes.notified()
    }

    /// Records that a message was sent through another provider. Returns whether it is the first one of this outage.
    pub(crate) fn record_failover(&self) -> bool {
        self.0.state.lock().log.record_failover(Instant::now())
    }
}

impl HealthPermit {
    pub(super) fn slow_after(&self) -> Duration {
        self.tracker.read(ProviderHealth::slow_after)
    }

    pub(super) fn report_slow(&mut self) {
        if let Some(call) = &mut self.call {
            self.tracker.apply(|health, now| health.on_slow_call(call, now));
        }
    }

    /// See [`ProviderHealth::on_call_end`].
    pub(super) fn finish(mut self, message: &Message, attempt: Attempt, upload_time: Duration) -> Attempt {
        let call = self.call.take().expect("only this method and `drop` take the call");
        self.tracker.apply(|health, now| health.on_call_end(call, message, attempt, upload_time, now))
    }
}

impl Drop for HealthPermit {
    fn drop(&mut self) {
        if let Some(call) = self.call.take() {
            self.tracker.apply(|health, now| health.on_dropped_call(call, now.instant));
        }
    }
}
