//! The answers of `grpc.health.v1`: for the process, for its services, and for conditions that need attention.

use std::fmt;

use tonic::server::NamedService as _;
use tonic_health::{
    ServingStatus,
    pb::health_server::HealthServer,
    server::{HealthReporter, HealthService},
};

use super::{email_service::EmailApi, operator_service::OperatorApi};
use crate::proto::v1::{email_service_server::EmailServiceServer, operator_service_server::OperatorServiceServer};

/// The names that can be asked about. The empty one stands for the process.
const PROCESS: &str = "";
const EMAIL: &str = EmailServiceServer::<EmailApi>::NAME;
const OPERATOR: &str = OperatorServiceServer::<OperatorApi>::NAME;
/// Not a service but a warning: NOT_SERVING while everything works, but partitions for the coming days are missing.
const DAYS_AHEAD: &str = "postrider.outbox.days_ahead";

/// Another warning: NOT_SERVING while a chain has no available provider, so that accepted messages only wait.
const PROVIDERS: &str = "postrider.providers";

/// Another warning: NOT_SERVING while a source of the SQL intake has a problem.
const SQL_INTAKE: &str = "postrider.sql_intake";

/// Whether the database can store, claim and update messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DatabaseState {
    /// It can.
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
    /// All faults, one for each word of [`as_str`](Self::as_str).
    pub const FAULTS: [Self; 4] = [Self::Unreachable, Self::ReadOnly, Self::DiskFull, Self::Refuses];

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
    /// The state of the database.
    pub database: DatabaseState,
    /// There is a partition for messages that are accepted now.
    pub has_partition: bool,
    /// There are partitions for the coming days.
    pub has_partitions_ahead: bool,
    /// Every chain has an available provider.
    pub providers: bool,
    /// The most serious problem of a source of the SQL intake.
    pub sql_intake: Option<&'static str>,
}

impl Readiness {
    /// All problems in words, that of the database first.
    pub fn problems(self) -> Vec<String> {
        let Self { database, has_partition, has_partitions_ahead, providers, sql_intake } = self;
        let reasons = [
            (database == DatabaseState::Healthy, database.to_string()),
            (has_partition, "there is no table for today, so no email is accepted: run `postrider migrate`".to_owned()),
            (has_partitions_ahead || !has_partition, "tables for the coming days are missing".to_owned()),
            (providers, "a chain has no available provider: its messages wait".to_owned()),
            (sql_intake.is_none(), format!("SQL intake: {}", sql_intake.unwrap_or_default())),
        ];
        reasons.into_iter().filter(|(is_well, _)| !is_well).map(|(_, reason)| reason).collect()
    }
}

/// Sets the answers of `grpc.health.v1`. Clones share them.
#[derive(Clone, Debug)]
pub struct GrpcHealth {
    reporter: HealthReporter,
    answers_calls: bool,
}

impl GrpcHealth {
    /// A process that serves only health checks has `answers_calls` false.
    pub(super) fn new(answers_calls: bool) -> Self {
        Self { reporter: HealthReporter::default(), answers_calls }
    }

    /// Sets every answer to SERVING.
    pub async fn set_serving(&self) {
        self.set_all(DatabaseState::Healthy, true).await;
    }

    /// Sets every answer to NOT_SERVING, so that clients use another process.
    pub async fn set_not_serving(&self) {
        self.set_all(DatabaseState::Unreachable, false).await;
    }

    async fn set_all(&self, database: DatabaseState, works: bool) {
        let sql_intake = (!works).then_some("no source is read");
        self.set(Readiness {
            database,
            has_partition: works,
            has_partitions_ahead: works,
            providers: works,
            sql_intake,
        })
        .await;
    }

    /// Sets each answer to SERVING if what it depends on works.
    pub async fn set(&self, readiness: Readiness) {
        let Readiness { database, has_partition, has_partitions_ahead, providers, sql_intake } = readiness;
        for name in self.names() {
            let is_serving = match name {
                EMAIL => database == DatabaseState::Healthy && has_partition,
                DAYS_AHEAD => has_partitions_ahead,
                PROVIDERS => providers,
                SQL_INTAKE => sql_intake.is_none(),
                // Most of its calls only read, and operators need them to find the cause.
                OPERATOR => database.answers(),
                _ => database == DatabaseState::Healthy,
            };
            let status = if is_serving { ServingStatus::Serving } else { ServingStatus::NotServing };
            self.reporter.set_service_status(name, status).await;
        }
    }

    /// Ends all health watches. They have no end of their own, and would keep the server from stopping.
    pub(super) async fn end_watches(&self) {
        let mut reporter = self.reporter.clone();
        for name in self.names() {
            reporter.clear_service_status(name).await;
        }
    }

    pub(super) fn service(&self) -> HealthServer<HealthService> {
        HealthServer::new(HealthService::from_health_reporter(self.reporter.clone()))
    }

    fn names(&self) -> impl Iterator<Item = &'static str> + use<> {
        let answers_calls = self.answers_calls;
        [PROCESS, DAYS_AHEAD, PROVIDERS, EMAIL, OPERATOR, SQL_INTAKE].into_iter().take(if answers_calls {
            6
        } else {
            3
        })
    }
}
