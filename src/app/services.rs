//! Builds everything that belongs to one database: the store, the providers and chains, and the parts that use them.
//! A process does this once, in `App::start`.

use std::{sync::Arc, time::Duration};

use futures_util::{
    FutureExt as _,
    future::{BoxFuture, join},
};
use postrider_config::{Role, Settings};
use postrider_dispatch::{Dispatcher, ExpressPath, ExpressReceiver, Trials};
use postrider_email::delivery::RetryPolicy;
use postrider_intake::Intake;
use postrider_monitoring::{
    problem::ProblemSources,
    readiness::{DatabaseState, SharedProcessState},
    telemetry::{self, OutboxGauges},
};
use postrider_net::MemoryBudget;
use postrider_operations::{
    checks::{Checker, Schedule},
    notice::NoticeSender,
    operator::Operator,
    status::StatusLookup,
};
use postrider_primitives::backoff;
use postrider_server::{api::ApiContext, event_receiver::EventEndpoints};
use postrider_shared_health::registry::ProviderRegistry;
use postrider_sql_intake::Readers;
use postrider_store::{Notifier, PartitionStatus, Store, StoreError, content_store::ContentStore};
use secrecy::SecretString;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::{
    StartError,
    cluster::{ClusterMember, ProviderSync},
    faults::JobFailures,
    maintenance::Maintenance,
    problem_sources::{CleanupFailures, MissingPartitions, SweepFailures, UnexplainedCallFailures},
    providers,
    readiness::{self, DatabaseMonitor, ReadinessInputs},
    reloadable::ReloadableParts,
    undelivered::UndeliveredJob,
    with_background,
};

/// The delay doubles with each retry, so the start waits about 13 s in all for the database.
const FIRST_CONNECT_DELAY: Duration = Duration::from_millis(200);
const MAX_CONNECT_RETRIES: u32 = 6;

/// The services of a process: the store, the providers and the chains of its one database.
pub(super) struct Services<'a> {
    settings: &'a Settings,
    pub(super) store: Store,
    pub(super) registry: ProviderRegistry,
    pub(super) parts: ReloadableParts,
    /// Collects the problems that only this process can detect. Each part that can detect some registers here.
    pub(super) problems: ProblemSources,
    /// Wakes the dispatcher when the API accepts a message.
    pub(super) notifier: Notifier,
    /// The error that currently stops claims; `None` while claims succeed.
    claim_error: watch::Sender<Option<StoreError>>,
    /// Whether every chain has an available provider.
    chains_ready: watch::Sender<bool>,
    /// The most serious problem among the sources of the SQL intake.
    source_warning: watch::Sender<Option<&'static str>>,
    /// Whether the content store has passed its last check, or there is none.
    content_store_ready: watch::Sender<bool>,
    gauges: OutboxGauges,
}

/// Connects to the database, and retries for a while if it is not available yet.
pub(super) async fn connect(settings: &Settings) -> Result<Store, StartError> {
    let url: &SecretString = settings.database.url.as_ref().ok_or(StartError::NoDatabase)?;
    let mut retries = 0;
    loop {
        match Store::connect(&settings.database, url).await {
            Err(StoreError::Unavailable(reason)) if retries < MAX_CONNECT_RETRIES => {
                tracing::warn!(%reason, "the database is not available yet; trying again");
                tokio::time::sleep(backoff::doubled(FIRST_CONNECT_DELAY, retries)).await;
                retries += 1;
            }
            result => return Ok(result?),
        }
    }
}

impl<'a> Services<'a> {
    /// Connects to the database, whose tables must be up to date, and builds the parts that a reload replaces.
    pub(super) async fn open(settings: &'a Settings) -> Result<Self, StartError> {
        let content_store = ContentStore::new(&settings.content_store).map_err(StartError::ContentStore)?;
        let mut store = connect(settings).await?;
        let missing = store.database.missing_migrations().await?;
        if missing > 0 {
            return Err(StartError::NotMigrated(missing));
        }

        // Compact the tally before anything is written: its sums refer to Postgres transaction IDs. After a restore on
        // another server, those are IDs of the old server, and cannot be compared with those of the new one.
        if let Err(error) = store.outbox.compact_tally().await {
            tracing::warn!(%error, "the tally could not be folded; maintenance does it later");
        }

        store.outbox.hold_if_restored().await?;

        store.outbox =
            store.outbox.with_longest_wait(settings.retry.longest_wait).with_compression(settings.database.compression);
        if let Some(content_store) = content_store {
            store.outbox = store.outbox.with_content_store(content_store).await?;
        }
        store.set_subscription_length(settings.events.retention);
        store.database.observe_connections();

        let registry = ProviderRegistry::default();
        let notifier = Notifier::new(store.database.clock().clone());
        let parts = Box::pin(ReloadableParts::new(settings, &store, &registry, &notifier)).await?;
        let services = Self {
            settings,
            notifier,
            store,
            registry,
            parts,
            problems: ProblemSources::default(),
            claim_error: watch::Sender::new(None),
            chains_ready: watch::Sender::new(true),
            source_warning: watch::Sender::new(None),
            content_store_ready: watch::Sender::new(true),
            gauges: OutboxGauges::exported(),
        };
        if services.has(Role::Dispatch) {
            providers::observe_providers(services.registry.clone(), services.store.database.clock().clone());
        }
        Ok(services)
    }

    fn has(&self, role: Role) -> bool {
        self.settings.process.roles.has(role)
    }

    /// Builds the dispatcher, and its express path for messages that this process accepts. In a process that does not
    /// send, the returned future only watches whether each chain has an available provider.
    pub(super) fn sending(&self, stop: &CancellationToken) -> (Option<ExpressPath>, BoxFuture<'static, ()>) {
        let watching = readiness::watch_chains(
            self.parts.chains.clone(),
            self.registry.clone(),
            self.store.database.clock().clone(),
            self.chains_ready.clone(),
        );
        if !self.has(Role::Dispatch) {
            return (None, with_background(stop.clone().cancelled_owned(), watching).boxed());
        }
        self.problems.add(Arc::new(self.parts.providers.clone()));
        let settings = &self.settings.dispatch;
        let (express, receiver) =
            ExpressReceiver::new(settings, self.settings.budgets(), &self.parts.chains, &self.notifier, stop.clone());
        let dispatcher = Dispatcher {
            outbox: self.store.outbox.clone(),
            suppressions: self.store.suppressions.clone(),
            statistics: self.store.statistics.clone(),
            trials: Trials { cluster: self.store.cluster.clone(), settings: self.parts.settings.clone() },
            chains: self.parts.chains.clone(),
            registry: self.registry.clone(),
            policies: self.parts.policies.clone(),
            settings: settings.clone(),
            retry: RetryPolicy::from(&self.settings.retry),
            suppresses_refusals: self.settings.suppression.refusals.unwrap_or(self.settings.receives_events()),
            notifier: self.notifier.clone(),
            problems: self.problems.clone(),
            fault: self.claim_error.clone(),
        };
        let undelivered = UndeliveredJob {
            store: self.store.clone(),
            addresses: self.parts.providers.undelivered.clone(),
            settings: self.parts.settings.clone(),
            faults: JobFailures::default(),
        };
        let background = join(watching, undelivered.run().boxed());
        (Some(express), with_background(dispatcher.run(receiver, stop.clone()), background).boxed())
    }

    /// Checks the providers until `stop`, if this process sends.
    pub(super) async fn checks(&self, stop: &CancellationToken) -> BoxFuture<'static, ()> {
        let Some(checker) = self.checker() else { return async {}.boxed() };
        let schedule = Schedule::start(checker).await;
        stop.clone().run_until_cancelled_owned(schedule.run(self.notifier.clone())).map(drop).boxed()
    }

    fn checker(&self) -> Option<Checker> {
        if !self.has(Role::Dispatch) {
            return None;
        }
        let settings = self.parts.settings.clone();
        Some(Checker::new(settings, self.parts.providers.clone(), self.registry.clone(), self.store.clone()))
    }

    pub(super) fn notice_sender(&self) -> NoticeSender {
        let settings = self.parts.settings.clone();
        let providers = self.parts.providers.clone();
        NoticeSender::new(settings, providers, self.registry.clone(), self.store.clone(), self.notifier.clone())
    }

    /// Checks the content store, if there is one. Returns the part that checks it periodically.
    async fn watch_content_store(&self) -> BoxFuture<'static, ()> {
        let store = self.store.outbox.content_store().cloned();
        let observed = store.clone();
        telemetry::observe_content_store(move || observed.as_ref().map(|store| store.is_up()));

        let Some(store) = store else { return async {}.boxed() };
        let is_ready = self.content_store_ready.clone();
        store.check_and_report(&is_ready).await;
        self.problems.add(store.clone());
        async move { store.watch(is_ready).await }.boxed()
    }

    /// This process as a member of the cluster.
    pub(super) fn membership(&self) -> ClusterMember {
        let sends = self.has(Role::Dispatch);
        let knows_providers = sends || self.has(Role::Api);
        let providers = knows_providers.then(|| {
            ProviderSync::new(self.store.cluster.clone(), self.notifier.clone(), self.parts.providers.clone())
        });
        ClusterMember {
            cluster: self.store.cluster.clone(),
            outbox: self.store.outbox.clone(),
            notifier: self.notifier.clone(),
            member: self.parts.member.clone(),
            providers,
            sends,
            maintains: self.has(Role::Maintain),
            gauges: self.gauges.clone(),
            problems: self.problems.clone(),
            reported_problems: Default::default(),
        }
    }

    pub(super) fn maintenance(&self) -> Maintenance {
        let sweeps = Arc::new(SweepFailures::new(self.store.outbox.clone()));
        let cleanups = Arc::new(CleanupFailures::default());
        // Assume that no partition is missing, until maintenance has looked.
        let partitions = watch::Sender::new(PartitionStatus { is_ready_for_intake: true, ahead: u32::MAX });
        self.problems.add(sweeps.clone());
        self.problems.add(cleanups.clone());
        self.problems.add(Arc::new(MissingPartitions(partitions.subscribe())));
        Maintenance {
            outbox: self.store.outbox.clone(),
            event_log: self.store.events.clone(),
            audit: self.store.audit.clone(),
            retention: self.settings.retention.clone(),
            checks: self.store.checks.clone(),
            events: self.settings.events.clone(),
            settings: self.parts.settings.clone(),
            notifier: self.notifier.clone(),
            roles: self.settings.process.roles.clone(),
            gauges: self.gauges.clone(),
            partitions,
            partition_missing: Arc::default(),
            faults: JobFailures::default(),
            sweeps,
            cleanups,
        }
    }

    /// Checks the database and the content store. Returns the states from which the readiness of the process is
    /// computed, and the part that keeps them up to date.
    pub(super) async fn watch_stores(&self, maintenance: &Maintenance) -> (ReadinessInputs, BoxFuture<'static, ()>) {
        maintenance.check_partitions().await;
        let mut monitor = DatabaseMonitor {
            outbox: self.store.outbox.clone(),
            claim_error: self.has(Role::Dispatch).then(|| self.claim_error.subscribe()),
            claims_fail_since: None,
            database: watch::Sender::new(DatabaseState::Healthy),
            partition_missing: maintenance.partition_missing.clone(),
        };
        monitor.check().await;
        let watching_content = self.watch_content_store().await;
        let inputs = ReadinessInputs {
            database: monitor.database.subscribe(),
            partitions: maintenance.partitions.subscribe(),
            chains: self.chains_ready.subscribe(),
            sql_intake: self.source_warning.subscribe(),
            content_store: self.content_store_ready.subscribe(),
        };
        readiness::observe_database(inputs.clone());
        (inputs, join(monitor.run(), watching_content).map(drop).boxed())
    }

    /// Builds the intake. In a process without the API, it accepts only copies: messages that send a stored email
    /// again. It does nothing until it is used.
    pub(super) fn intake(&self, express: Option<ExpressPath>) -> Intake {
        let (outbox, rules) = (self.store.outbox.clone(), self.parts.rules.clone());
        let intake = Intake::new(self.settings, outbox, rules, express, self.notifier.clone());
        self.problems.add(Arc::new(intake.clone()));
        intake
    }

    /// Registers the problem source that reports when many calls to this intake fail.
    pub(super) fn watch_calls(&self, intake: &Intake, readiness: &ReadinessInputs) {
        let calls = intake.calls().clone();
        let content_store = self.store.outbox.content_store().cloned();
        self.problems.add(Arc::new(UnexplainedCallFailures { calls, readiness: readiness.clone(), content_store }));
    }

    /// Builds the endpoints to which providers post, if this process receives their events.
    pub(super) fn event_endpoints(&self) -> Option<Arc<EventEndpoints>> {
        (self.has(Role::Api) && self.settings.receives_events()).then(|| {
            let sources = self.parts.event_sources.clone();
            Arc::new(EventEndpoints::new(self.settings, sources, self.store.events.clone(), self.notifier.clone()))
        })
    }

    /// Reads the sources of the SQL intake until `stop`, if this process has the API.
    pub(super) fn sql_intake(
        &self,
        intake: &Intake,
        stop: &CancellationToken,
    ) -> Result<BoxFuture<'static, ()>, StartError> {
        if !self.has(Role::Api) {
            return Ok(stop.clone().cancelled_owned().boxed());
        }
        let positions = &self.store.intake_positions;
        let readers = Readers::new(self.settings, intake, positions, self.source_warning.clone(), stop.clone())?;
        self.problems.add(readers.problem_source());
        Ok(readers.run().boxed())
    }

    /// Builds the shared state of the gRPC services and the console. It is built even in a process without the API,
    /// because maintenance and alerts use its `Operator`, which carries out operator actions.
    pub(super) fn api_context(&self, intake: Intake, process: SharedProcessState) -> ApiContext {
        let settings = self.settings;
        let store = self.store.clone();
        let statuses = StatusLookup::new(store.outbox.clone(), self.registry.clone(), &settings.retention);
        let memory = MemoryBudget::new(settings.budgets());
        let operator = Operator::new(
            &self.parts.settings,
            store.clone(),
            statuses.clone(),
            intake.clone(),
            self.parts.provider_lists.clone(),
            self.notifier.clone(),
            memory.clone(),
        )
        .with_checker(self.checker())
        .with_notice_sender(self.notice_sender())
        .with_process_state(process);
        ApiContext { store, intake, statuses, operator, max_watchers: settings.server.max_watchers, memory }
    }
}
