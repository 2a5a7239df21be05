//! Tells the periodic jobs of a process whether anything has happened, so that an idle process can leave the database
//! alone.
//!
//! A process knows only its own work. So it counts as idle only while no other process runs, and its jobs still look
//! now and then: someone may have changed the tables by hand, or a process may have started since the last heartbeat.

use std::{
    mem,
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

use tokio::{sync::watch, time::Instant};

/// When this process has last changed messages or events.
#[derive(Default)]
pub struct Activity {
    changed_at: watch::Sender<Option<Instant>>,
    is_alone: AtomicBool,
    /// A number from the last heartbeat that changes when any process has sent an email or stored an event.
    traffic: watch::Sender<i64>,
}

impl Activity {
    /// Call it after the commit, so that a job that it wakes sees the change.
    pub(super) fn record_change(&self) {
        self.changed_at.send_replace(Some(Instant::now()));
    }

    pub(super) fn set_alone(&self, is_alone: bool) {
        self.is_alone.store(is_alone, Ordering::Relaxed);
    }

    pub(super) fn set_traffic(&self, traffic: i64) {
        self.traffic.send_if_modified(|known| mem::replace(known, traffic) != traffic);
    }

    /// The receiver is marked when a heartbeat finds that any process has sent an email or stored an event.
    pub fn traffic(&self) -> watch::Receiver<i64> {
        self.traffic.subscribe()
    }

    /// Whether the last heartbeat has found no other process.
    pub fn is_alone(&self) -> bool {
        self.is_alone.load(Ordering::Relaxed)
    }

    /// Whether no process has changed anything for this long, or since this one started.
    pub fn is_idle_for(&self, time: Duration) -> bool {
        self.is_alone() && self.changed_at.borrow().is_none_or(|at| at.elapsed() >= time)
    }

    /// The receiver is marked at each later change.
    pub fn changes(&self) -> watch::Receiver<Option<Instant>> {
        self.changed_at.subscribe()
    }
}
