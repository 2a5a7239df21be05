//! The sources of problems that depend on several parts of a process.

use std::sync::Arc;

use parking_lot::Mutex;
use time::OffsetDateTime;

use super::{faults::concerns_all_statements, readiness::ReadinessInputs};
use crate::{
    content_store::ContentStore,
    intake::CallResults,
    problem::{Problem, ProblemCode, ProblemSource, Severity},
    readiness::DatabaseState,
    store::{Outbox, StoreError},
};

/// A sweep is retried at the next run, so one failure is no problem.
const MIN_MISSED_SWEEPS: u32 = 2;

/// Reports failing calls, except those that a problem of the database or the content store explains.
pub(super) struct UnexplainedCalls {
    pub(super) calls: CallResults,
    pub(super) readiness: ReadinessInputs,
    pub(super) content_store: Option<Arc<ContentStore>>,
}

impl ProblemSource for UnexplainedCalls {
    fn problems(&self, now: OffsetDateTime) -> Vec<Problem> {
        let is_explained = *self.readiness.database.borrow() != DatabaseState::Healthy
            || !self.readiness.partitions.borrow().is_enough
            || self.content_store.as_ref().is_some_and(|store| store.refuses_emails());
        if is_explained {
            self.calls.clear();
        }
        self.calls.problems(now)
    }
}

/// Reports that the runs of retention in this process do not sweep the content store.
pub(super) struct Sweeps {
    outbox: Outbox,
    missed: Mutex<Option<MissedSweeps>>,
}

/// The runs since the last sweep.
struct MissedSweeps {
    count: u32,
    since: OffsetDateTime,
    last_cause: String,
}

impl Sweeps {
    pub(super) fn new(outbox: Outbox) -> Self {
        Self { outbox, missed: Mutex::default() }
    }

    pub(super) fn note_swept(&self) {
        *self.missed.lock() = None;
    }

    /// A database or a store that is down has a problem of its own, and does not count.
    pub(super) fn note_failed(&self, error: &StoreError) {
        if !concerns_all_statements(error) && self.is_store_up() {
            self.note_missed(error.to_string());
        }
    }

    pub(super) fn note_missed(&self, last_cause: String) {
        let mut missed = self.missed.lock();
        let (count, since) = missed.take().map_or((0, self.outbox.clock().now()), |old| (old.count, old.since));
        *missed = Some(MissedSweeps { count: count.saturating_add(1), since, last_cause });
    }

    fn is_store_up(&self) -> bool {
        self.outbox.content_store().is_some_and(|store| store.is_up())
    }
}

impl ProblemSource for Sweeps {
    fn problems(&self, _: OffsetDateTime) -> Vec<Problem> {
        let missed = self.missed.lock();
        let Some(missed) = missed.as_ref().filter(|missed| missed.count >= MIN_MISSED_SWEEPS) else {
            return Vec::new();
        };
        let summary = "The content store is not swept, so it keeps bodies that are not needed";
        let next_step = "Remove the cause. The next run of retention then sweeps the store.";
        vec![Problem {
            since: Some(missed.since),
            detail: format!("The cause: {}.", missed.last_cause),
            ..Problem::new(ProblemCode::ContentStoreNotSwept, Severity::Warning, summary, next_step)
        }]
    }
}
