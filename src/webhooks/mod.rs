//! Posts the events of clients to their endpoints, as Standard Webhooks (<https://www.standardwebhooks.com>).
//!
//! One poller adds the events of all clients to the queue in Postgres. Each client has a worker with connections of its
//! own, so an endpoint that fails delays no other. Any number of processes may do this at once: an event is posted
//! under a lease, at least once.

mod backoff;
mod endpoint;
mod payload;
mod worker;

use std::{iter::zip, time::Duration};

use futures_util::future::join_all;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::{
    config::{self, Settings},
    message::ClientId,
    store::{StoreError, WebhookQueue},
    telemetry::{self, WebhookGauges},
};
use endpoint::Endpoint;
use worker::Worker;

/// How often the poller looks for events and due retries.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The pause after a statement has failed.
const DATABASE_PAUSE: Duration = Duration::from_secs(2);

/// Why a webhook cannot be built from its settings.
#[derive(Debug, thiserror::Error)]
#[error("webhook of client {client}: {reason}")]
pub struct WebhookSettingsError {
    client: String,
    reason: String,
}

/// The webhooks that this process posts.
pub struct Webhooks {
    queue: WebhookQueue,
    workers: Vec<Worker>,
    gauges: WebhookGauges,
    maintenance_interval: Duration,
    drain_limit: Duration,
}

impl Webhooks {
    /// Builds the webhooks of the settings; `None` if there are none. `events.webhook` belongs to `default_client`.
    ///
    /// A webhook that has never run gets the events that are stored after this call or, if the database is
    /// unavailable, after its first poll.
    pub async fn open(
        settings: &Settings,
        default_client: &str,
        queue: &WebhookQueue,
    ) -> Result<Option<Self>, WebhookSettingsError> {
        let worker = |(client, webhook): (&str, &config::Webhook)| match Endpoint::new(webhook, queue.clock().clone()) {
            Ok(endpoint) => Ok(Worker::new(ClientId::new(client), webhook.clone(), endpoint, queue.clone())),
            Err(reason) => Err(WebhookSettingsError { client: client.to_owned(), reason }),
        };
        let workers = (settings.clients.iter().map(|(name, client)| (name.as_str(), &client.webhook)))
            .chain([(default_client, &settings.events.webhook)])
            .filter(|(_, webhook)| webhook.url.is_some())
            .map(worker)
            .collect::<Result<Vec<_>, _>>()?;
        if workers.is_empty() {
            return Ok(None);
        }
        let webhooks = Self {
            queue: queue.clone(),
            workers,
            gauges: WebhookGauges::exported(),
            maintenance_interval: settings.retention.interval,
            drain_limit: settings.dispatch.drain_limit,
        };
        if let Err(error) = webhooks.poll().await {
            log_failure(&error);
        }
        Ok(Some(webhooks))
    }

    /// Posts until `stop`. Requests under way then have `dispatch.drain_limit` to finish.
    pub async fn run(self, stop: CancellationToken) {
        let until_overdue = async {
            let polling = repeat(POLL_INTERVAL, || self.poll());
            let maintaining = repeat(self.maintenance_interval, || self.maintain());
            stop.run_until_cancelled(async { tokio::join!(polling, maintaining) }).await;
            sleep(self.drain_limit).await;
        };
        tokio::select! {
            _ = join_all(self.workers.iter().map(|worker| worker.run(&stop))) => {}
            () = Box::pin(until_overdue) => tracing::warn!("webhooks under way were cut off; they will be posted again"),
        }
    }

    fn clients(&self) -> Vec<ClientId> {
        self.workers.iter().map(|worker| worker.client.clone()).collect()
    }

    /// Adds events to the queue, and wakes the workers that have something to post. One statement while all are idle.
    async fn poll(&self) -> Result<(), StoreError> {
        let webhooks: Vec<_> = self.workers.iter().map(|worker| (&worker.client, &*worker.settings.kinds)).collect();
        for (worker, work) in zip(&self.workers, self.queue.webhook_work(&webhooks).await?) {
            if work.to_enqueue {
                self.queue.enqueue_webhooks(&worker.client, &worker.settings.kinds).await?;
            }
            if work.to_enqueue || work.to_claim {
                worker.due.notify_one();
            }
        }
        Ok(())
    }

    async fn maintain(&self) -> Result<(), StoreError> {
        if telemetry::has_readers() {
            self.gauges.set(self.queue.webhook_backlogs(&self.clients()).await?);
        }
        let webhooks = self.queue.remove_orphaned_webhooks().await?;
        if webhooks > 0 {
            tracing::warn!(webhooks, "webhooks that were never accepted were removed with their events");
        }
        Ok(())
    }
}

/// Runs a job again and again, with a pause in between.
async fn repeat<Job: Future<Output = Result<(), StoreError>>>(pause: Duration, job: impl Fn() -> Job) {
    loop {
        if let Err(error) = job().await {
            log_failure(&error);
            sleep(DATABASE_PAUSE).await;
        }
        sleep(pause).await;
    }
}

fn log_failure(error: &StoreError) {
    match error {
        // The process logs an outage once, elsewhere.
        StoreError::Unavailable(_) => tracing::debug!(%error, "webhooks wait for the database"),
        _ => tracing::warn!(%error, "a statement for webhooks failed; it is tried again"),
    }
}
