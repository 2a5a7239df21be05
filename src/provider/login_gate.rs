//! Keeps an adapter from retrying a login that its server has refused. Many relays ban an IP address after a few failed
//! logins.
//!
//! A refused login closes the gate. Emails then fail without a connection, and only a check logs in. If that login is
//! accepted, the gate opens. `operations/checks` decides for all processes when such a check is due.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::{
    sync::{Mutex as AsyncMutex, MutexGuard},
    time::Instant,
};

/// For this long after an accepted login, other logins may run concurrently. After that the password may have expired,
/// and concurrent logins would all be refused, which risks a ban. So one login runs first, and the others wait for its
/// result.
const CONCURRENT_LOGIN_WINDOW: Duration = Duration::from_secs(10);

/// Tracks the results of an adapter's logins, and decides whether it may log in.
#[derive(Default)]
pub struct LoginGate {
    state: Mutex<GateState>,
    /// Held by the one login that runs while the others wait for its result (see [`CONCURRENT_LOGIN_WINDOW`]).
    turn: AsyncMutex<()>,
}

#[derive(Default)]
struct GateState {
    /// Why the gate is closed; `None` while it is open.
    closed_reason: Option<String>,
    accepted_at: Option<Instant>,
    /// How many refused logins the other Postrider processes have not been told about yet.
    unshared_refusals: u16,
}

/// One login, from before its connection to its result.
pub(super) struct LoginAttempt<'a> {
    gate: &'a LoginGate,
    /// Whether this is a check that retries the login although the gate is closed.
    is_retry: bool,
    turn: Option<MutexGuard<'a, ()>>,
}

impl LoginGate {
    /// Whether the gate is closed, so that only a check may log in.
    pub fn is_closed(&self) -> bool {
        self.state.lock().closed_reason.is_some()
    }

    /// Closes the gate because the server refused the logins of other processes.
    pub fn close(&self) {
        self.state.lock().closed_reason.get_or_insert_with(|| "the logins of other processes were refused".to_owned());
    }

    /// When a login was last accepted.
    pub fn accepted_at(&self) -> Option<Instant> {
        self.state.lock().accepted_at
    }

    /// Whether there are refusals that other processes do not know of yet.
    pub fn has_unshared(&self) -> bool {
        self.state.lock().unshared_refusals > 0
    }

    /// Returns the number of refusals that other processes do not know of yet, and resets it.
    pub fn take_unshared(&self) -> u16 {
        std::mem::take(&mut self.state.lock().unshared_refusals)
    }

    /// Adds back refusals from `take_unshared` that could not be shared.
    pub fn restore_unshared(&self, count: u16) {
        let mut state = self.state.lock();
        state.unshared_refusals = state.unshared_refusals.saturating_add(count);
    }

    pub(super) fn attempt_for_email(&self) -> LoginAttempt<'_> {
        LoginAttempt { gate: self, is_retry: false, turn: None }
    }

    pub(super) fn attempt_for_check(&self) -> LoginAttempt<'_> {
        LoginAttempt { gate: self, is_retry: self.is_closed(), turn: None }
    }

    fn has_recent_login(&self) -> bool {
        let state = self.state.lock();
        state.closed_reason.is_none() && state.accepted_at.is_some_and(|at| at.elapsed() < CONCURRENT_LOGIN_WINDOW)
    }
}

impl LoginAttempt<'_> {
    /// Why this attempt must not log in; `None` if it may.
    pub(super) fn denial_reason(&self) -> Option<String> {
        if self.is_retry { None } else { self.gate.state.lock().closed_reason.clone() }
    }

    /// Waits for the result of the login that goes first, or becomes that login.
    pub(super) async fn wait_for_turn(&mut self) {
        let gate = self.gate;
        if self.turn.is_none() && !gate.has_recent_login() {
            let turn = gate.turn.lock().await;
            // The login that went first may have been accepted meanwhile.
            self.turn = if gate.has_recent_login() { None } else { Some(turn) };
        }
    }

    /// Lets the next login begin, although this one has no result yet.
    pub(super) fn pass_turn(&mut self) {
        self.turn = None;
    }

    pub(super) fn record_accepted(self) {
        let mut state = self.gate.state.lock();
        state.closed_reason = None;
        state.accepted_at = Some(Instant::now());
    }

    /// Closes the gate. `reply` must contain no secret.
    pub(super) fn record_refused(self, reply: &str) {
        let mut state = self.gate.state.lock();
        state.closed_reason = Some(format!("the last login was refused with {reply}"));
        state.unshared_refusals = state.unshared_refusals.saturating_add(1);
    }
}
