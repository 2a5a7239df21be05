//! What the readiness of a process depends on. `app/readiness.rs` checks it; gRPC health, `/readyz` and the console
//! show it.

use std::{fmt, sync::Arc};

use parking_lot::Mutex;
use time::OffsetDateTime;

/// Whether the database can store, claim and update messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DatabaseState {
    /// It can store, claim and update messages.
    Healthy,
    /// It cannot be reached, or does not answer in time.
    Unreachable,
    /// It has reached its limit of connections.
    OutOfConnections,
    /// It is read-only, for instance because it is a standby.
    ReadOnly,
    /// Its disk is full.
    DiskFull,
    /// It refuses for another reason, such as a missing privilege. The log has the error.
    Refuses,
}

impl DatabaseState {
    /// One fault for each distinct value of [`as_str`](Self::as_str). `OutOfConnections` shares that of `Unreachable`.
    pub(crate) const FAULTS: [Self; 4] = [Self::Unreachable, Self::ReadOnly, Self::DiskFull, Self::Refuses];

    /// The word used in logs and metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Healthy => "WELL",
            Self::Unreachable | Self::OutOfConnections => "AWAY",
            Self::ReadOnly => "READ_ONLY",
            Self::DiskFull => "DISK_FULL",
            Self::Refuses => "REFUSES",
        }
    }

    /// Whether it can at least answer queries, such as for the status of a message.
    pub fn answers(self) -> bool {
        matches!(self, Self::Healthy | Self::ReadOnly | Self::DiskFull)
    }
}

impl fmt::Display for DatabaseState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Healthy => "the database works",
            Self::Unreachable => "the database does not answer",
            Self::OutOfConnections => "the database has no free connections",
            Self::ReadOnly => "the database is read-only",
            Self::DiskFull => "the database's disk is full",
            Self::Refuses => "the database refuses to store an email",
        })
    }
}

/// What the readiness of a process depends on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Readiness {
    /// Whether the database can store, claim and update messages.
    pub database: DatabaseState,
    /// There is a partition for messages that are accepted now.
    pub has_partition: bool,
    /// There are partitions for the coming days.
    pub has_partitions_ahead: bool,
    /// Every chain has an available provider.
    pub providers: bool,
    /// The most serious problem of a source of the SQL intake.
    pub sql_intake: Option<&'static str>,
    /// The content store works, or there is none.
    pub content_store: bool,
}

impl Readiness {
    /// Describes all problems in words, beginning with the database's.
    pub fn problems(self) -> Vec<String> {
        let Self { database, has_partition, has_partitions_ahead, providers, sql_intake, content_store } = self;
        let mut problems = Vec::new();
        if database != DatabaseState::Healthy {
            problems.push(database.to_string());
        }
        if !has_partition {
            problems.push("there is no table for today, so no email is accepted: run `postrider migrate`".to_owned());
        } else if !has_partitions_ahead {
            problems.push("tables for the coming days are missing".to_owned());
        }
        if !providers {
            problems.push("a chain has no available provider: its messages wait".to_owned());
        }
        if !content_store {
            problems.push("the content store fails its check: messages whose bodies it has may wait".to_owned());
        }
        if let Some(problem) = sql_intake {
            problems.push(format!("SQL intake: {problem}"));
        }
        problems
    }
}

/// What a running process knows about itself without asking the database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProcessState {
    /// The result of the latest readiness check.
    pub readiness: Readiness,
    /// Since when the database has been in its present state.
    pub database_since: OffsetDateTime,
}

/// The latest state of the process. Clones share it.
#[derive(Clone, Default)]
pub struct SharedProcessState(Arc<Mutex<Option<ProcessState>>>);

impl SharedProcessState {
    /// The state, once the process has started.
    pub fn get(&self) -> Option<ProcessState> {
        *self.0.lock()
    }

    /// Records the present readiness.
    pub fn set(&self, readiness: Readiness) {
        let mut state = self.0.lock();
        let unchanged = state.filter(|before| before.readiness.database == readiness.database);
        let database_since = unchanged.map_or_else(OffsetDateTime::now_utc, |before| before.database_since);
        *state = Some(ProcessState { readiness, database_since });
    }
}
