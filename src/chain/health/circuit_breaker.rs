//! The circuit breaker of one provider. It has no lock and no clock: callers pass the time, and report how each call
//! ended. It is a part of [`ProviderHealth`](super::ProviderHealth).
//!
//! ```text
//!         failure ratio of the window reached,
//!         or too many failures in a row
//!   closed ────────────────────────────────────▶ open ◀──────┐
//!      ▲                                          │          │ a probe failed:
//!      │ all probes succeeded                     │ its time │ open twice as long
//!      │                                          ▼ passed   │
//!      └────────────────────────────────────── half-open ────┘
//! ```
//!
//! A *probe* is one of the few calls that a half-open circuit admits, to test the provider. Which responses are
//! failures is decided in `provider/http_api/classify.rs` and `provider/smtp/classify.rs`.

use std::{collections::BTreeMap, time::Duration};

use postrider_config as config;
use postrider_email::delivery::ProviderSignal;
use postrider_primitives::backoff::doubled;
use postrider_shared_health::{CircuitState, OpenCircuit, UnavailableReason};
use tokio::time::Instant;

use super::cooldown::{Unavailable, being_probed, usable_retry_after};

#[derive(Debug)]
pub(super) struct CircuitBreaker {
    settings: config::Breaker,
    state: State,
    generation: Generation,
    /// How often the circuit has reopened since it was last closed.
    reopened: u32,
    /// When the circuit opened after it was last closed; `None` while it is closed.
    down_since: Option<Instant>,
}

#[derive(Debug)]
enum State {
    Closed {
        window: CallWindow,
        consecutive_failures: u32,
    },
    Open {
        until: Instant,
    },
    /// `since` is when the open time ended, even if the first call came later.
    HalfOpen {
        since: Instant,
        in_flight: u32,
        succeeded: u32,
    },
}

/// A counter that grows with each change of state. The result of a call counts only if the generation has not changed
/// since the call was admitted: a success from before the circuit opened must not close it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Generation(u64);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct BreakerCall {
    generation: Generation,
    started_at: Instant,
}

/// How a call ended, as far as the breaker is concerned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CallResult {
    /// The provider worked, and was fast enough.
    Success,
    Failure {
        /// How long the provider asked us to wait.
        retry_after: Option<Duration>,
    },
    /// Does not affect the circuit: the call was canceled, or ended for a reason unrelated to the provider's health.
    Neutral,
}

impl CallResult {
    /// What an outcome means for the circuit breaker. Limits of our account and a wrong configuration are not failures
    /// of the provider.
    pub(super) fn from_signal(signal: ProviderSignal) -> Self {
        match signal {
            ProviderSignal::Healthy => Self::Success,
            ProviderSignal::Failing { retry_after } => Self::Failure { retry_after: usable_retry_after(retry_after) },
            ProviderSignal::Deferring => Self::Failure { retry_after: None },
            ProviderSignal::Refusing
            | ProviderSignal::ConnectionLimit { .. }
            | ProviderSignal::Cooldown { .. }
            | ProviderSignal::Misconfigured
            | ProviderSignal::MisconfiguredForSenderDomain
            | ProviderSignal::Neutral => Self::Neutral,
        }
    }
}

impl CircuitBreaker {
    pub(super) fn new(settings: config::Breaker, now: Instant) -> Self {
        let state = closed_state(&settings, now);
        Self { settings, state, generation: Generation(0), reopened: 0, down_since: None }
    }

    /// Changes with each change of state.
    pub(super) fn generation(&self) -> Generation {
        self.generation
    }

    /// An open circuit whose time has passed is half-open, even if no call was made since.
    pub(super) fn circuit_state(&self, now: Instant) -> CircuitState {
        match self.state {
            State::Closed { .. } => CircuitState::Closed,
            State::Open { until } if until > now => CircuitState::Open,
            State::Open { .. } | State::HalfOpen { .. } => CircuitState::HalfOpen,
        }
    }

    pub(super) fn down_since(&self) -> Option<Instant> {
        self.down_since
    }

    pub(super) fn check(&self, now: Instant) -> Result<(), Unavailable> {
        match self.state {
            State::Open { until } if until > now => Err(Unavailable::ends_at(until, UnavailableReason::CircuitOpen)),
            _ if self.probes_left() == Some(0) => Err(being_probed(now)),
            _ => Ok(()),
        }
    }

    /// How many more probes may start; `None` if the circuit is closed.
    pub(super) fn probes_left(&self) -> Option<u32> {
        match self.state {
            State::Closed { .. } => None,
            State::Open { .. } => Some(self.probes()),
            State::HalfOpen { in_flight, succeeded, .. } => Some(self.probes().saturating_sub(in_flight + succeeded)),
        }
    }

    /// Admits a call. Report its end with [`CircuitBreaker::finish_call`], or a probe would stay in progress.
    pub(super) fn start_call(&mut self, now: Instant) -> Result<BreakerCall, Unavailable> {
        self.check(now)?;
        if let State::Open { until } = self.state {
            self.enter(State::HalfOpen { since: until, in_flight: 0, succeeded: 0 });
        }
        if let State::HalfOpen { in_flight, .. } = &mut self.state {
            *in_flight += 1;
        }
        Ok(BreakerCall { generation: self.generation, started_at: now })
    }

    /// Records how a call ended.
    pub(super) fn finish_call(&mut self, call: BreakerCall, result: CallResult, now: Instant) {
        if call.generation != self.generation {
            return;
        }

        let probes = self.probes();
        match &mut self.state {
            State::Closed { window, consecutive_failures } => match result {
                CallResult::Neutral => {}
                CallResult::Success => {
                    window.add(false, now);
                    *consecutive_failures = 0;
                }
                CallResult::Failure { retry_after } => {
                    window.add(true, now);
                    *consecutive_failures = consecutive_failures.saturating_add(1);
                    if *consecutive_failures >= self.settings.consecutive_failures
                        || exceeds_failure_ratio(window.totals(now), &self.settings)
                    {
                        self.open(retry_after, now, now);
                    }
                }
            },
            State::HalfOpen { in_flight, succeeded, .. } => {
                *in_flight = in_flight.saturating_sub(1);
                match result {
                    CallResult::Neutral => {}
                    CallResult::Failure { retry_after } => self.reopen(retry_after, call, now),
                    CallResult::Success => {
                        *succeeded += 1;
                        if *succeeded >= probes {
                            self.close(now);
                        }
                    }
                }
            }
            State::Open { .. } => {}
        }
    }

    pub(super) fn close_if_open(&mut self, now: Instant) {
        if self.down_since.is_some() {
            self.close(now);
        }
    }

    /// The state of the circuit to share with other processes; `None` if the circuit is closed.
    pub(super) fn snapshot(&self) -> Option<OpenCircuit<Instant>> {
        match self.state {
            State::Closed { .. } => None,
            State::Open { until } | State::HalfOpen { since: until, .. } => {
                Some(OpenCircuit { until, reopened: self.reopened })
            }
        }
    }

    /// Merges the circuit state that another process shared (`None` if its circuit is closed). The state is ignored if
    /// our own calls contradict it, because the problem may be that process's network.
    pub(super) fn merge(&mut self, remote: Option<OpenCircuit<Instant>>, now: Instant) {
        match (&mut self.state, remote) {
            // Our own recent calls succeed, so the circuit stays closed.
            (State::Closed { window, consecutive_failures: 0, .. }, Some(_)) if has_successes(window.totals(now)) => {}
            // One of our probes has succeeded, so the probing continues.
            (State::HalfOpen { succeeded: 1.., .. }, _) => {}
            // The other process's open time is over too.
            (State::HalfOpen { .. }, Some(remote)) if remote.until <= now => {}
            (State::Closed { .. } | State::HalfOpen { .. }, Some(remote)) => {
                self.reopened = remote.reopened;
                self.down_since.get_or_insert(now);
                self.enter(State::Open { until: remote.until });
            }
            (State::Open { until }, Some(remote)) => {
                *until = remote.until.max(*until);
                self.reopened = self.reopened.max(remote.reopened);
            }
            // Another process closed the circuit. End the open time now, so that our own probes decide whether to close
            // it here.
            (State::Open { until }, None) => *until = now.min(*until),
            (State::Closed { .. } | State::HalfOpen { .. }, None) => {}
        }
    }

    /// Opens the circuit. The provider's Retry-After replaces the backoff, even if it is shorter. Combining the two
    /// could keep the circuit open far longer than the provider asked for.
    fn open(&mut self, retry_after: Option<Duration>, backoff_from: Instant, now: Instant) {
        let until = retry_after.map_or(backoff_from + self.backoff(), |delay| now + delay);
        self.down_since.get_or_insert(now);
        self.enter(State::Open { until: until.max(now) });
    }

    /// The time that a probe has hung counts as open time. A recovery would otherwise be found late.
    fn reopen(&mut self, retry_after: Option<Duration>, probe: BreakerCall, now: Instant) {
        self.reopened = self.reopened.saturating_add(1);
        self.open(retry_after, probe.started_at, now);
    }

    fn close(&mut self, now: Instant) {
        self.reopened = 0;
        self.down_since = None;
        self.enter(closed_state(&self.settings, now));
    }

    fn enter(&mut self, state: State) {
        self.generation.0 += 1;
        self.state = state;
    }

    fn backoff(&self) -> Duration {
        let config::Breaker { open_for, open_longest, .. } = self.settings;
        doubled(open_for, self.reopened).min(open_longest.unwrap_or(open_for.max(config::PROBE_INTERVAL)))
    }

    /// The number of probes that must succeed. It is at least one, or an open circuit would never close.
    fn probes(&self) -> u32 {
        self.settings.probes.max(1)
    }
}

fn closed_state(settings: &config::Breaker, now: Instant) -> State {
    State::Closed { window: CallWindow::new(settings.window, now), consecutive_failures: 0 }
}

fn has_successes((calls, failures): (u32, u32)) -> bool {
    calls > failures
}

fn exceeds_failure_ratio((calls, failures): (u32, u32), settings: &config::Breaker) -> bool {
    calls >= settings.min_calls && f64::from(failures) >= settings.failure_ratio * f64::from(calls)
}

/// The number of equal time slices in the window. Calls are counted per slice, so that memory use does not depend on
/// the number of calls.
const SLICES: u64 = 10;

/// Counts calls and failures in a sliding window.
#[derive(Debug)]
struct CallWindow {
    started_at: Instant,
    slice_duration: Duration,
    /// The calls and the failures of each slice, by its index.
    slices: BTreeMap<u64, (u32, u32)>,
}

impl CallWindow {
    fn new(length: Duration, now: Instant) -> Self {
        let slice_duration = (length / u32::try_from(SLICES).unwrap_or(1)).max(Duration::from_millis(1));
        Self { started_at: now, slice_duration, slices: BTreeMap::new() }
    }

    fn add(&mut self, failed: bool, now: Instant) {
        let current = self.slice_index(now);
        let (calls, failures) = self.slices.entry(current).or_default();
        *calls = calls.saturating_add(1);
        *failures = failures.saturating_add(u32::from(failed));
        self.slices.retain(|index, _| index + SLICES > current);
    }

    /// The number of calls in the window, and how many of them failed.
    fn totals(&self, now: Instant) -> (u32, u32) {
        let first = self.slice_index(now).saturating_sub(SLICES - 1);
        let mut total_calls = 0;
        let mut total_failures = 0;
        for (_, (calls, failures)) in self.slices.range(first..) {
            total_calls += calls;
            total_failures += failures;
        }
        (total_calls, total_failures)
    }

    fn slice_index(&self, now: Instant) -> u64 {
        let index = now.saturating_duration_since(self.started_at).as_millis() / self.slice_duration.as_millis();
        u64::try_from(index).unwrap_or(u64::MAX - SLICES)
    }
}

#[cfg(test)]
mod tests;
