//! Metrics of webhooks. The attribute `client` has only names from the settings, so its cardinality is low.

use std::sync::{Arc, LazyLock};

use opentelemetry::{KeyValue, metrics::Counter};
use parking_lot::Mutex;

use super::{counter, gauge_by};

/// The size of a client's webhook queue.
#[derive(Clone, Debug, Default)]
pub struct WebhookBacklog {
    pub client: String,
    /// The webhooks that are still to be posted.
    pub waiting: u64,
    pub given_up: u64,
    /// How long the oldest waiting webhook has been queued.
    pub oldest_seconds: u64,
}

/// The latest counts of the webhook queues.
#[derive(Clone, Default)]
pub struct WebhookGauges(Arc<Mutex<Vec<WebhookBacklog>>>);

impl WebhookGauges {
    /// Exports the gauges. They have no values until they are set.
    pub fn exported() -> Self {
        let gauges = Self::default();
        let export = |name, description, unit, value: fn(&WebhookBacklog) -> u64| {
            let backlogs = gauges.0.clone();
            let series =
                move |backlog: &WebhookBacklog| (value(backlog), [KeyValue::new("client", backlog.client.clone())]);
            gauge_by(name, description, unit, move || backlogs.lock().iter().map(series).collect::<Vec<_>>());
        };
        export("postrider.webhook.waiting", "Webhooks still to be posted.", "{webhook}", |backlog| backlog.waiting);
        export("postrider.webhook.given_up", "Webhooks that were given up.", "{webhook}", |backlog| backlog.given_up);
        export("postrider.webhook.oldest", "Age of the oldest waiting webhook.", "s", |backlog| backlog.oldest_seconds);
        gauges
    }

    pub fn set(&self, backlogs: Vec<WebhookBacklog>) {
        *self.0.lock() = backlogs;
    }
}

/// Counts attempts to post to a client's endpoint.
pub fn count_webhook_attempts(client: &str, accepted: u64, failed: u64) {
    static ATTEMPTS: LazyLock<Counter<u64>> =
        LazyLock::new(|| counter("postrider.webhook.attempts", "Attempts to post a webhook.", "{attempt}"));
    for (outcome, count) in [("ACCEPTED", accepted), ("FAILED", failed)] {
        ATTEMPTS.add(count, &[KeyValue::new("client", client.to_owned()), KeyValue::new("outcome", outcome)]);
    }
}
