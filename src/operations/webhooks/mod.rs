//! Posts the events of clients to their endpoints, as Standard Webhooks (<https://www.standardwebhooks.com>).
//!
//! One poller adds the events of all clients to the queue in Postgres. Each client has a worker with its own
//! connections, so a failing endpoint does not delay other clients. Any number of processes may do this concurrently:
//! each event is posted under a lease, at least once.

mod backoff;
mod endpoint;
mod explanation;
mod payload;
mod resend_payload;
mod worker;

use std::{iter::zip, sync::Arc, time::Duration};

use futures_util::{StreamExt as _, stream::FuturesUnordered};
use postrider_config::{Changes, Reloadable, Settings};
use postrider_email::message::ClientId;
use postrider_monitoring::telemetry::{self, WebhookGauges};
use postrider_primitives::boxed;
use postrider_store::{Outbox, StoreError, WebhookQueue};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use endpoint::WebhookEndpoint;
pub(crate) use endpoint::post_once;
use worker::Worker;

/// The shortest time between two polls for events and due retries. While other processes run, it is the only one.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The longest time between two polls of a process that runs alone. Its own changes wake it sooner.
const IDLE_POLL_INTERVAL: Duration = Duration::from_secs(5);

/// The delay after a database statement has failed.
const DATABASE_RETRY_DELAY: Duration = Duration::from_secs(2);

/// Why a webhook cannot be built from its settings.
#[derive(Debug, thiserror::Error)]
#[error("webhook of client {client}: {reason}")]
pub struct WebhookSettingsError {
    client: String,
    reason: String,
}

/// The webhooks that this process posts. Clones share them.
#[derive(Clone)]
pub struct Webhooks {
    queue: WebhookQueue,
    outbox: Outbox,
    workers: Reloadable<WebhookWorkers>,
    maintenance_interval: Duration,
    drain_limit: Duration,
}

/// A worker for each client that has a webhook.
#[derive(Default)]
pub struct WebhookWorkers(Vec<Arc<Worker>>);

impl WebhookWorkers {
    fn has(&self, worker: &Arc<Worker>) -> bool {
        self.0.iter().any(|existing| Arc::ptr_eq(existing, worker))
    }

    fn clients(&self) -> Vec<ClientId> {
        self.0.iter().map(|worker| worker.client.clone()).collect()
    }
}

impl Webhooks {
    /// Starts without any webhook.
    pub fn new(settings: &Settings, queue: &WebhookQueue, outbox: &Outbox) -> Self {
        Self {
            queue: queue.clone(),
            outbox: outbox.clone(),
            workers: Reloadable::default(),
            maintenance_interval: settings.retention.interval,
            drain_limit: settings.dispatch.drain_limit,
        }
    }

    /// Builds the workers for these settings. `changes` says which settings differ from those in use; a webhook whose
    /// settings are unchanged keeps its worker. The webhook in the setting `events.webhook` belongs to
    /// `default_client`.
    pub fn build(
        &self,
        settings: &Settings,
        changes: &Changes,
        default_client: &str,
    ) -> Result<WebhookWorkers, WebhookSettingsError> {
        let mut webhooks = Vec::new();
        for (name, client) in &settings.clients {
            webhooks.push((name.as_str(), format!("clients.{name}.webhook"), &client.webhook));
        }
        webhooks.push((default_client, "events.webhook".to_owned(), &settings.events.webhook));
        webhooks.retain(|(.., webhook)| webhook.url.is_some());

        let in_use = self.workers.get();
        let mut workers = Vec::new();
        for (client, path, webhook) in webhooks {
            if let Some(existing) = in_use.0.iter().find(|worker| worker.client.as_str() == client)
                && !changes.affect_table(&path)
            {
                workers.push(existing.clone());
                continue;
            }
            let endpoint = WebhookEndpoint::new(webhook, self.queue.clock().clone());
            let endpoint = endpoint.map_err(|reason| WebhookSettingsError { client: client.to_owned(), reason })?;
            let (queue, outbox) = (self.queue.clone(), self.outbox.clone());
            workers.push(Arc::new(Worker::new(ClientId::new(client), webhook.clone(), endpoint, queue, outbox)));
        }
        Ok(WebhookWorkers(workers))
    }

    /// Polls once for the webhooks in `workers` that are not running yet, which registers them in the database.
    ///
    /// A webhook that has never run gets only the events that are stored after this call. If the database is
    /// unavailable, it gets the events that are stored after its first successful poll.
    #[boxed]
    pub async fn open(&self, workers: &WebhookWorkers) {
        let in_use = self.workers.get();
        let added = WebhookWorkers(workers.0.iter().filter(|worker| !in_use.has(worker)).cloned().collect());
        if let Err(error) = self.poll(Arc::new(added)).await {
            log_failure(&error);
        }
    }

    /// Switches to these workers. Replaced workers first finish their requests in flight.
    pub fn replace(&self, workers: WebhookWorkers) {
        let in_use = self.workers.get();
        if workers.0.len() != in_use.0.len() || !workers.0.iter().all(|worker| in_use.has(worker)) {
            self.workers.set(workers);
        }
    }

    /// Posts webhooks until `stop` is canceled. Requests in flight then have `dispatch.drain_limit` to finish.
    #[boxed]
    pub async fn run(self, stop: CancellationToken) {
        let gauges = WebhookGauges::exported();
        let until_cutoff = async {
            let polling = self.poll_when_needed();
            stop.run_until_cancelled(async { tokio::join!(polling, self.maintain_regularly(&gauges)) }).await;
            sleep(self.drain_limit).await;
        };
        tokio::select! {
            biased;
            () = self.run_workers(&stop) => {}
            () = Box::pin(until_cutoff) => tracing::warn!("webhooks under way were cut off; they will be posted again"),
        }
    }

    /// Runs each worker until it is replaced or `stop` is canceled, and then until its requests are settled.
    async fn run_workers(&self, stop: &CancellationToken) {
        let mut running = FuturesUnordered::new();
        let mut stops: Vec<(Arc<Worker>, CancellationToken)> = Vec::new();
        while !stop.is_cancelled() {
            let workers = self.workers.get();
            for (_, worker_stop) in stops.extract_if(.., |(worker, _)| !workers.has(worker)) {
                worker_stop.cancel();
            }
            for worker in &workers.0 {
                if !stops.iter().any(|(started, _)| Arc::ptr_eq(started, worker)) {
                    let worker = worker.clone();
                    let worker_stop = stop.child_token();
                    stops.push((worker.clone(), worker_stop.clone()));
                    running.push(async move { worker.run(&worker_stop).await });
                }
            }
            tokio::select! {
                Some(()) = running.next() => {}
                _ = self.workers.replaced(&workers) => {}
                () = stop.cancelled() => {}
            }
        }
        while running.next().await.is_some() {}
    }

    async fn poll_when_needed(&self) {
        let activity = &self.queue.database().activity;
        let mut changes = activity.changes();
        loop {
            changes.mark_unchanged();
            let Ok(next_due_in) = self.poll(self.workers.get()).await.inspect_err(log_failure) else {
                sleep(DATABASE_RETRY_DELAY).await;
                continue;
            };
            sleep(POLL_INTERVAL).await;
            if activity.is_alone() {
                drop(timeout(next_due_in.saturating_sub(POLL_INTERVAL), changes.changed()).await);
            }
        }
    }

    /// Adds events to the queue, and wakes the workers that have something to post. Returns how long the next poll can
    /// wait if nothing changes. If no webhook has pending work, this runs only one SQL statement.
    async fn poll(&self, workers: Arc<WebhookWorkers>) -> Result<Duration, StoreError> {
        let mut wait = IDLE_POLL_INTERVAL;
        if workers.0.is_empty() {
            return Ok(wait);
        }
        let webhooks: Vec<_> = workers.0.iter().map(|worker| (&worker.client, &*worker.kinds)).collect();
        for (worker, work) in zip(&workers.0, self.queue.webhook_work(&webhooks).await?) {
            if work.to_enqueue {
                self.queue.enqueue_webhooks(&worker.client, &worker.kinds).await?;
            }
            if work.to_enqueue || work.to_claim {
                worker.due.notify_one();
            }
            // One statement may not have queued all events.
            wait = if work.to_enqueue { Duration::ZERO } else { wait.min(work.next_due_in.unwrap_or(wait)) };
        }
        Ok(wait)
    }

    /// Updates the gauges, and removes queued webhooks whose events are gone. Does this periodically, and also after
    /// each reload, so that the gauges match the configured webhooks.
    async fn maintain_regularly(&self, gauges: &WebhookGauges) {
        loop {
            let workers = self.workers.get();
            tokio::select! {
                () = run_periodically(self.maintenance_interval, || self.maintain(&workers, gauges)) => {}
                _ = self.workers.replaced(&workers) => {}
            }
        }
    }

    async fn maintain(&self, workers: &WebhookWorkers, gauges: &WebhookGauges) -> Result<(), StoreError> {
        if workers.0.is_empty() {
            gauges.set(Vec::new());
            return Ok(());
        }
        if telemetry::has_metric_readers() {
            gauges.set(self.queue.webhook_backlogs(&workers.clients()).await?);
        }
        let webhooks = self.queue.remove_orphaned_webhooks().await?;
        if webhooks > 0 {
            tracing::warn!(webhooks, "webhooks that were never accepted were removed with their events");
        }
        Ok(())
    }
}

/// Runs a job forever, and sleeps for `interval` between runs.
async fn run_periodically<Job: Future<Output = Result<(), StoreError>>>(interval: Duration, job: impl Fn() -> Job) {
    loop {
        if let Err(error) = job().await {
            log_failure(&error);
            sleep(DATABASE_RETRY_DELAY).await;
        }
        sleep(interval).await;
    }
}

fn log_failure(error: &StoreError) {
    match error {
        // A database outage is already logged once by another part of the process.
        StoreError::Unavailable(_) => tracing::debug!(%error, "webhooks wait for the database"),
        _ => tracing::warn!(%error, "a statement for webhooks failed; it is tried again"),
    }
}
