//! The faults that a source can have, and how they are reported in the log, the metrics, the health checks and the list
//! of problems.

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;
use postrider_intake as intake;
use postrider_monitoring::{
    problem::{Problem, ProblemCode, ProblemSource, ProblemSubject, Severity},
    telemetry::{self, SourceGauges},
};
use postrider_primitives::named_enum;
use postrider_store::StoreError;
use time::OffsetDateTime;
use tokio::sync::watch;

named_enum! {
    /// A kind of fault. The most serious come first. The names are used in logs and metrics.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub(crate) enum Reason {
        SlotLost = "SLOT_LOST",
        SlotAdvanced = "SLOT_ADVANCED",
        SlotStuck = "SLOT_STUCK",
        SlotTaken = "SLOT_TAKEN",
        SlotMissing = "SLOT_MISSING",
        NotInstalled = "NOT_INSTALLED",
        Unreadable = "UNREADABLE",
        NotAccepted = "NOT_ACCEPTED",
        SlotBehind = "SLOT_BEHIND",
        SlotUnused = "SLOT_UNUSED",
        Backlog = "BACKLOG",
    }
}

impl Reason {
    /// Describes the fault and its remedy, for the log and the health checks.
    fn describe(self) -> &'static str {
        match self {
            Self::SlotLost => "a replication slot is lost, and requests may be missing: run `postrider intake resume`",
            Self::SlotAdvanced => {
                "a replication slot was replaced or advanced by others, and requests may be missing: run `postrider \
                 intake resume`"
            }
            Self::SlotStuck => {
                "Postgres cannot decode the log of a source, and requests may be missing: run `postrider intake resume`"
            }
            Self::SlotTaken => "another program reads a replication slot and takes its requests: stop that program",
            Self::SlotMissing => "a replication slot does not exist: run `postrider intake resume`",
            Self::NotInstalled => "the function is not installed for this reader: run `postrider intake install`",
            Self::Unreadable => "a source cannot be read: its requests wait",
            Self::NotAccepted => "the outbox does not take the requests of a source: they wait",
            Self::SlotBehind => "a replication slot retains too much write-ahead log, which can fill the source's disk",
            Self::SlotUnused => "a source with the table reader has a replication slot, which fills its disk: drop it",
            Self::Backlog => "requests have waited too long in the table of a source",
        }
    }

    /// A fault is critical if requests are waiting or may be missing.
    fn severity(self) -> Severity {
        if matches!(self, Self::SlotBehind | Self::SlotUnused) { Severity::Warning } else { Severity::Critical }
    }

    /// What the fault means for the emails of the source.
    fn effect(self) -> &'static str {
        match self {
            Self::SlotLost | Self::SlotAdvanced | Self::SlotStuck | Self::SlotTaken | Self::SlotMissing => {
                "Some of its emails may be lost."
            }
            Self::NotInstalled => "Emails that the source has stored wait there, and it may refuse new ones.",
            Self::Unreadable | Self::NotAccepted | Self::Backlog => "Its emails wait there, and are not lost.",
            Self::SlotBehind | Self::SlotUnused => "No email is lost so far, but its disk can fill.",
        }
    }

    /// Builds the source's entry for the list of problems.
    fn to_problem(self, source: &str) -> Problem {
        let resume = format!(
            "Resume the source, and look for missing emails. `postrider intake resume {source}` resumes it, and \
             says since when they may be missing."
        );
        let install = format!("Install it. `postrider intake install {source}` does that.");
        let (fault, next_step) = match self {
            Self::SlotLost => ("has lost its replication slot", resume.as_str()),
            Self::SlotAdvanced => ("has a replication slot that others have replaced or advanced", resume.as_str()),
            Self::SlotStuck => ("has a log that Postgres cannot decode", resume.as_str()),
            Self::SlotTaken => ("has a replication slot that another program reads", "Stop that program."),
            Self::SlotMissing => ("has no replication slot", resume.as_str()),
            Self::NotInstalled => ("is not installed for its reader", install.as_str()),
            Self::Unreadable => (
                "cannot be read, so its emails wait",
                "Correct what the error names: its server, its URL, a grant or a damaged table.",
            ),
            Self::NotAccepted => ("has emails that the outbox does not take", "Check the database of Postrider."),
            Self::SlotBehind => {
                ("retains too much write-ahead log", "Watch its disk, and look for a long transaction.")
            }
            Self::SlotUnused => ("has an unused replication slot, which fills its disk", "Drop the slot."),
            Self::Backlog => (
                "has emails that have waited too long",
                "Look for a session that locks rows of its table, or add a process with the role api.",
            ),
        };
        let summary = format!("Source {source} of the SQL intake {fault}");
        Problem {
            subject: ProblemSubject { name: Some(source.to_owned()), ..ProblemSubject::default() },
            ..Problem::new(ProblemCode::SqlIntakeFailing, self.severity(), summary, next_step)
        }
    }

    pub(crate) fn with(self, detail: impl ToString) -> SourceFault {
        SourceFault { reason: self, detail: detail.to_string() }
    }
}

/// A fault of a source. The detail holds no part of a request.
#[derive(Clone, Debug)]
pub(crate) struct SourceFault {
    pub reason: Reason,
    pub detail: String,
}

impl From<sqlx::Error> for SourceFault {
    fn from(error: sqlx::Error) -> Self {
        let Some(refusal) = error.as_database_error() else { return Reason::Unreadable.with(error) };
        // The schema, a table or a column is undefined.
        let is_missing = matches!(refusal.code().as_deref(), Some("3F000" | "42P01" | "42703"));
        let reason = if is_missing { Reason::NotInstalled } else { Reason::Unreadable };
        reason.with(refusal.message())
    }
}

impl From<StoreError> for SourceFault {
    fn from(error: StoreError) -> Self {
        Reason::NotAccepted.with(error)
    }
}

impl From<intake::Error> for SourceFault {
    fn from(error: intake::Error) -> Self {
        Reason::NotAccepted.with(error)
    }
}

/// The loop that found a fault: the reader of the source's table, the reader of its write-ahead log, or the monitor
/// that checks it periodically. The same loop reports when the fault ends.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Reporter {
    Table,
    Log,
    Monitor,
}

/// The faults and measurements of all sources. Clones share them.
#[derive(Clone)]
pub(crate) struct SourceHealth {
    sources: Arc<Mutex<BTreeMap<String, SourceRecord>>>,
    /// Publishes the description of the most serious fault of any source.
    warning: watch::Sender<Option<&'static str>>,
}

#[derive(Default)]
struct SourceRecord {
    faults: BTreeMap<Reporter, Vec<SourceFault>>,
    /// When this source entered the list of problems; `None` while it is not listed.
    listed_since: Option<OffsetDateTime>,
    oldest_seconds: u64,
    retained_bytes: u64,
}

impl SourceHealth {
    /// Creates the shared state, and registers the gauges of the sources with telemetry.
    pub(crate) fn with_gauges(warning: watch::Sender<Option<&'static str>>) -> Self {
        let health = Self { sources: Arc::default(), warning };
        let sources = health.sources.clone();
        telemetry::observe_sources(move || sources.lock().iter().map(|(name, record)| record.gauges(name)).collect());
        health
    }

    /// Replaces the faults that `reporter` last reported for a source, and logs the faults that begin or end.
    pub(crate) fn report(&self, source: &str, reporter: Reporter, faults: &[SourceFault]) {
        let mut sources = self.sources.lock();
        let record = sources.entry(source.to_owned()).or_default();
        for SourceFault { reason, detail } in faults.iter().filter(|fault| !record.has(fault.reason)) {
            tracing::error!(source, reason = reason.as_str(), detail, "SQL intake: {}", reason.describe());
        }
        let before = record.faults.insert(reporter, faults.to_vec());
        for SourceFault { reason, .. } in before.into_iter().flatten().filter(|fault| !record.has(fault.reason)) {
            tracing::info!(source, reason = reason.as_str(), "SQL intake: a problem has ended");
        }
        let worst = sources.values().flat_map(SourceRecord::reasons).min().map(Reason::describe);
        self.warning.send_if_modified(|warning| std::mem::replace(warning, worst) != worst);
    }

    /// Sets the gauges of a source: the age of its oldest waiting request, and the size of the log that its slot
    /// retains.
    pub(crate) fn set_backlog(&self, source: &str, oldest_seconds: u64, retained_bytes: u64) {
        let mut sources = self.sources.lock();
        let record = sources.entry(source.to_owned()).or_default();
        record.oldest_seconds = oldest_seconds;
        record.retained_bytes = retained_bytes;
    }
}

impl ProblemSource for SourceHealth {
    fn problems(&self, now: OffsetDateTime) -> Vec<Problem> {
        self.sources.lock().iter_mut().filter_map(|(source, record)| record.worst_problem(source, now)).collect()
    }
}

impl SourceRecord {
    /// Returns the most serious fault, for the list of problems. The others usually follow from it.
    fn worst_problem(&mut self, source: &str, now: OffsetDateTime) -> Option<Problem> {
        let worst = self.faults.values().flatten().min_by_key(|fault| (fault.reason.severity(), fault.reason));
        self.listed_since = worst.map(|_| self.listed_since.unwrap_or(now));
        let SourceFault { reason, detail } = worst?;
        let detail = format!("{}: {detail}. {}", reason.as_str(), reason.effect());
        Some(Problem { detail, since: self.listed_since, ..reason.to_problem(source) })
    }

    fn reasons(&self) -> impl Iterator<Item = Reason> {
        self.faults.values().flatten().map(|fault| fault.reason)
    }

    fn has(&self, reason: Reason) -> bool {
        self.reasons().any(|reported| reported == reason)
    }

    fn gauges(&self, source: &str) -> SourceGauges {
        SourceGauges {
            source: source.to_owned(),
            problems: Reason::ALL.map(|reason| (reason.as_str(), self.has(reason))).to_vec(),
            oldest_seconds: self.oldest_seconds,
            retained_bytes: self.retained_bytes,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_source_is_listed_with_its_most_serious_problem_until_the_last_one_ends() {
        let health = SourceHealth { sources: Arc::default(), warning: watch::Sender::new(None) };
        let at = |second| OffsetDateTime::from_unix_timestamp(second).unwrap();
        let listed = |second| {
            let problems = health.problems(at(second)).into_iter();
            problems.map(|problem| (problem.severity, problem.detail, problem.since)).collect::<Vec<_>>()
        };
        health.report("other", Reporter::Monitor, &[]);
        health.report("shop", Reporter::Monitor, &[Reason::SlotBehind.with("9 bytes")]);
        let behind = "SLOT_BEHIND: 9 bytes. No email is lost so far, but its disk can fill.";
        assert_eq!(listed(1), [(Severity::Warning, behind.to_owned(), Some(at(1)))]);
        health.report("shop", Reporter::Table, &[Reason::Backlog.with("old")]);
        let backlog = "BACKLOG: old. Its emails wait there, and are not lost.";
        assert_eq!(listed(2), [(Severity::Critical, backlog.to_owned(), Some(at(1)))]);
        assert_eq!(health.problems(at(2))[0].key(), "SQL_INTAKE_FAILING name=shop");
        health.report("shop", Reporter::Table, &[]);
        health.report("shop", Reporter::Monitor, &[]);
        assert_eq!(listed(3), []);
    }
}
