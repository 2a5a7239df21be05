//! The API over an outbox on a real Postgres, on a free port. No dispatcher runs in it.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use postrider_chain::Chains;
use postrider_config::{Reloadable, Settings};
use postrider_intake::{Intake, IntakeRules};
use postrider_net::MemoryBudget;
use postrider_operations::{operator::Operator, status::StatusLookup};
use postrider_server::{
    api::{Api, ApiContext, GrpcHealth, ServeError},
    clients::ClientDirectory,
};
use postrider_shared_health::registry::ProviderRegistry;
use postrider_store::{Notifier, Store};
use sqlx::{Postgres, Transaction};
use tokio::{net::TcpListener, sync::oneshot, task::JoinHandle, time::sleep};
use tonic::transport::{Channel, Endpoint};

use super::postgres::Database;

/// A running service.
pub struct Service {
    pub address: SocketAddr,
    pub wake: Notifier,
    pub readiness: GrpcHealth,
    pub database: Arc<Database>,
    pub operator: Operator,
    stop: oneshot::Sender<()>,
    served: JoinHandle<Result<(), ServeError>>,
}

/// A service with the default settings.
pub async fn service() -> Service {
    service_with(|_| {}).await
}

/// A service with other settings.
pub async fn service_with(change: impl FnOnce(&mut Settings)) -> Service {
    let database = Database::new().await;
    let store = database.store.clone();
    start(Arc::new(database), store, change).await
}

/// A service whose database was reachable at the start, and is gone.
pub async fn service_without_database() -> Service {
    let database = Database::new().await;
    let store = database.another_process().await;
    store.close().await;
    start(Arc::new(database), store, |_| {}).await
}

async fn start(database: Arc<Database>, store: Store, change: impl FnOnce(&mut Settings)) -> Service {
    let mut settings = Settings::default();
    change(&mut settings);
    let wake = Notifier::new(store.database.clock().clone());
    let statuses = StatusLookup::new(store.outbox.clone(), ProviderRegistry::default(), &settings.retention);
    let rules = Reloadable::new(IntakeRules::new(&settings, Chains::new()));
    let clients = Reloadable::new(ClientDirectory::default().reloaded(&settings.clients));
    let intake = Intake::new(&settings, store.outbox.clone(), rules, None, wake.clone());
    let memory = MemoryBudget::new(settings.budgets());
    let operator = Operator::new(
        &Reloadable::new(settings.clone()),
        store.clone(),
        statuses.clone(),
        intake.clone(),
        Default::default(),
        wake.clone(),
        memory.clone(),
    );
    let api = Api::new(ApiContext {
        intake,
        operator: operator.clone(),
        store,
        statuses,
        max_watchers: settings.server.max_watchers,
        memory,
    });
    let readiness = api.readiness();
    readiness.set_serving().await;
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("an address");
    let (stop, stopped) = oneshot::channel::<()>();
    let served =
        tokio::spawn(async move { api.serve(listener, &settings, clients, async { drop(stopped.await) }).await });
    Service { address, wake, readiness, database, operator, stop, served }
}

impl Service {
    /// A second service on the same database, with other settings.
    pub async fn beside(&self, change: impl FnOnce(&mut Settings)) -> Service {
        start(self.database.clone(), self.database.another_process().await, change).await
    }

    /// A connection of its own.
    pub async fn channel(&self) -> Channel {
        let endpoint = Endpoint::from_shared(format!("http://{}", self.address)).expect("an address");
        endpoint.connect().await.expect("the service listens")
    }

    /// Blocks every commit until the returned transaction is dropped.
    pub async fn hold_commits(&self) -> Transaction<'static, Postgres> {
        let mut lock = self.database.sql.begin().await.expect("a transaction");
        sqlx::query("lock table pending in share mode").execute(&mut *lock).await.expect("the lock");
        lock
    }

    /// Waits until a commit is blocked.
    pub async fn commit_held(&self) {
        let held = "select exists (select from pg_locks join pg_database on pg_database.oid = pg_locks.database \
                    where datname = current_database() and not granted)";
        while !self.database.scalar::<bool>(held).await {
            sleep(Duration::from_millis(5)).await;
        }
    }

    /// Starts a shutdown, and returns the task that waits for its end.
    pub fn stop(self) -> JoinHandle<Result<(), ServeError>> {
        drop(self.stop);
        self.served
    }
}
