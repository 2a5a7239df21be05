//! The statuses of `grpc.health.v1`: for the process, for its services, and for conditions that need attention.

use postrider_monitoring::readiness::{DatabaseState, Readiness};
use postrider_primitives::boxed;
use postrider_proto::v1::{email_service_server::EmailServiceServer, operator_service_server::OperatorServiceServer};
use tonic::server::NamedService as _;
use tonic_health::{
    ServingStatus,
    pb::health_server::HealthServer,
    server::{HealthReporter, HealthService},
};

use super::{email_service::EmailApi, operator_service::OperatorApi};

/// The service names that a health check can ask for. The empty name stands for the whole process.
const PROCESS: &str = "";
const EMAIL: &str = EmailServiceServer::<EmailApi>::NAME;
const OPERATOR: &str = OperatorServiceServer::<OperatorApi>::NAME;
/// A name that only signals a warning. It is NOT_SERVING if the outbox's daily table partitions for the coming days are
/// missing, even though emails are still accepted.
const DAYS_AHEAD: &str = "postrider.outbox.days_ahead";

/// A name that is NOT_SERVING while a chain has no available provider, so that its messages have to wait.
const PROVIDERS: &str = "postrider.providers";

/// A name that is NOT_SERVING while a source of the SQL intake has a problem.
const SQL_INTAKE: &str = "postrider.sql_intake";

/// Sets the statuses that `grpc.health.v1` reports. Clones share them.
#[derive(Clone, Debug)]
pub struct GrpcHealth {
    reporter: HealthReporter,
    serves_api: bool,
}

impl GrpcHealth {
    /// `serves_api` is false in a process that serves only health checks.
    pub(super) fn new(serves_api: bool) -> Self {
        Self { reporter: HealthReporter::default(), serves_api }
    }

    /// Sets every status to SERVING.
    #[boxed]
    pub async fn set_serving(&self) {
        self.set_all(DatabaseState::Healthy, true).await;
    }

    /// Sets every status to NOT_SERVING, so that clients use another process.
    #[boxed]
    pub async fn set_not_serving(&self) {
        self.set_all(DatabaseState::Unreachable, false).await;
    }

    async fn set_all(&self, database: DatabaseState, works: bool) {
        let sql_intake = if works { None } else { Some("no source is read") };
        self.set(Readiness {
            database,
            has_partition: works,
            has_partitions_ahead: works,
            providers: works,
            sql_intake,
            content_store: works,
        })
        .await;
    }

    /// Sets each status to SERVING if what it depends on works, and to NOT_SERVING otherwise.
    #[boxed]
    pub async fn set(&self, readiness: Readiness) {
        let Readiness { database, has_partition, has_partitions_ahead, providers, sql_intake, .. } = readiness;
        for name in self.names() {
            let is_serving = match name {
                EMAIL => database == DatabaseState::Healthy && has_partition,
                DAYS_AHEAD => has_partitions_ahead,
                PROVIDERS => providers,
                SQL_INTAKE => sql_intake.is_none(),
                // Most operator calls only read, and operators need them to diagnose the database's fault.
                OPERATOR => database.answers_queries(),
                _ => database == DatabaseState::Healthy,
            };
            let status = if is_serving { ServingStatus::Serving } else { ServingStatus::NotServing };
            self.reporter.set_service_status(name, status).await;
        }
    }

    /// Ends all `Health.Watch` streams. They never end by themselves, and would keep the server from stopping.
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
        // A process that serves only health checks has the first three.
        let count = if self.serves_api { 6 } else { 3 };
        [PROCESS, DAYS_AHEAD, PROVIDERS, EMAIL, OPERATOR, SQL_INTAKE].into_iter().take(count)
    }
}
