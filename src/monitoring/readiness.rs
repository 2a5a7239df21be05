//! The conditions that decide whether a process is ready. `app/readiness.rs` checks them; gRPC health, `/readyz` and
//! the console show them.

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
    /// It answers, but statements time out because a table is locked.
    Locked,
    /// It is read-only, because it is a standby or its host has set it so at a full disk.
    ReadOnly,
    /// Its disk is full.
    DiskFull,
    /// It refuses our role or its password.
    LoginRefused,
    /// It refuses for another reason, such as a missing privilege. The log has the error.
    Refuses,
}

impl DatabaseState {
    /// The unhealthy states, one for each distinct value of [`as_str`](Self::as_str). `OutOfConnections` and `Locked`
    /// are left out, because they have the same value as `Unreachable`, and `LoginRefused` has that of `Refuses`.
    pub const FAULTS: [Self; 4] = [Self::Unreachable, Self::ReadOnly, Self::DiskFull, Self::Refuses];

    /// The word used in logs and metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Healthy => "WELL",
            Self::Unreachable | Self::OutOfConnections | Self::Locked => "AWAY",
            Self::ReadOnly => "READ_ONLY",
            Self::DiskFull => "DISK_FULL",
            Self::LoginRefused | Self::Refuses => "REFUSES",
        }
    }

    /// Whether it can at least answer queries, such as for the status of a message.
    pub fn answers_queries(self) -> bool {
        matches!(self, Self::Healthy | Self::ReadOnly | Self::DiskFull)
    }
}

impl fmt::Display for DatabaseState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Healthy => "the database works",
            Self::Unreachable => "the database does not answer",
            Self::OutOfConnections => "the database has no free connections",
            Self::Locked => "a table of the database is locked",
            Self::ReadOnly => "the database is read-only",
            Self::DiskFull => "the database's disk is full",
            Self::LoginRefused => "the database refuses our login",
            Self::Refuses => "the database refuses to store an email",
        })
    }
}

/// The results of one readiness check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Readiness {
    /// Whether the database can store, claim and update messages.
    pub database: DatabaseState,
    /// Whether the outbox has a table partition for the messages that are accepted today.
    pub has_partition: bool,
    /// Whether there are partitions for the coming days.
    pub has_partitions_ahead: bool,
    /// Whether every chain has an available provider.
    pub providers: bool,
    /// The most serious problem among the SQL intake's source databases, if there is any.
    pub sql_intake: Option<&'static str>,
    /// Whether the content store works; `true` if none is configured.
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

/// The state of a running process. It is kept in memory, so it can be read without the database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProcessState {
    /// The result of the latest readiness check.
    pub readiness: Readiness,
    /// When the database entered its present state.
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
