//! Claims the due webhooks of one client, posts them, and writes the outcomes back.

use std::{sync::Arc, time::Duration};

use postrider_config::{self as config, EventFormat};
use postrider_email::{
    delivery::{EmailResult, StatusEventKind},
    message::{ClientId, MessageId},
};
use postrider_monitoring::telemetry;
use postrider_store::{
    ClaimedWebhook, ClientEvent, EventBody, Outbox, StoreError, WebhookLease, WebhookOutcome, WebhookQueue,
    WebhookSelection,
};
use serde_json::Value;
use tokio::{
    sync::Notify,
    task::JoinSet,
    time::{Instant, sleep},
};
use tokio_util::sync::CancellationToken;

use super::{
    DATABASE_RETRY_DELAY,
    backoff::{Throttle, retry_delay},
    endpoint::{PostFailure, PostFailureKind, WebhookEndpoint},
    log_failure, payload, resend_payload,
};
use crate::status::Copies;

/// A lease lasts for the request timeout plus this margin. Leases are not renewed.
const LEASE_MARGIN: Duration = Duration::from_secs(30);

/// Posts the webhooks of one client.
pub(super) struct Worker {
    pub(super) client: ClientId,
    /// The kinds of events that are queued.
    pub(super) kinds: Vec<String>,
    settings: config::Webhook,
    /// The poller notifies this when the client has webhooks to post.
    pub(super) due: Notify,
    endpoint: Arc<WebhookEndpoint>,
    queue: WebhookQueue,
    outbox: Outbox,
}

/// A finished request and its result.
struct PostAttempt {
    lease: WebhookLease,
    number: u32,
    /// `None` if the event had nothing to post.
    result: Option<Result<(), PostFailure>>,
}

impl Worker {
    pub(super) fn new(
        client: ClientId,
        settings: config::Webhook,
        endpoint: WebhookEndpoint,
        queue: WebhookQueue,
        outbox: Outbox,
    ) -> Self {
        let kinds = settings.queued_kinds();
        Self { client, kinds, settings, due: Notify::new(), endpoint: Arc::new(endpoint), queue, outbox }
    }

    /// Runs until `stop` is canceled, and then until the requests in flight are settled.
    pub(super) async fn run(&self, stop: &CancellationToken) {
        // The counters begin at zero, so that the first failure shows as an increase.
        telemetry::count_webhook_attempts(self.client.as_str(), 0, 0);
        let mut requests = JoinSet::new();
        let mut throttle = Throttle::new(&self.settings, Instant::now());
        let mut may_have_due = false;
        while !(stop.is_cancelled() && requests.is_empty()) {
            let first = tokio::select! {
                Some(finished) = requests.join_next() => Some(finished),
                () = self.due.notified() => { may_have_due = true; None }
                () = stop.cancelled(), if requests.is_empty() => None,
            };
            // A request that has panicked has no outcome. It is retried when its lease expires.
            let finished = first.into_iter().chain(std::iter::from_fn(|| requests.try_join_next())).flatten();
            let outcomes: Vec<_> = finished.map(|attempt| self.outcome(attempt, &mut throttle)).collect();

            // Nothing more is claimed until the outcomes are stored.
            while let Err(error) = self.settle(&outcomes, &throttle).await {
                log_failure(&error);
                sleep(DATABASE_RETRY_DELAY).await;
            }
            if may_have_due && !stop.is_cancelled() {
                may_have_due = self.start_requests(&throttle, &mut requests).await;
            }
        }
    }

    /// Returns whether it may have left due webhooks behind. If not, the poller says when there are more.
    async fn start_requests(&self, throttle: &Throttle, requests: &mut JoinSet<PostAttempt>) -> bool {
        let now = Instant::now();
        let free_for_any = throttle.limit(now).saturating_sub(requests.len());
        let free_for_first_attempts = throttle.limit_of_first_attempts(now).saturating_sub(requests.len());
        let (selection, limit) = match (free_for_any, free_for_first_attempts) {
            (0, 0) => return true,
            (0, limit) => (WebhookSelection::FirstAttempts, limit),
            (limit, _) => (WebhookSelection::Due, limit),
        };

        let lease = self.settings.timeout + LEASE_MARGIN;
        let claimed = self.queue.claim_webhooks(&self.client, selection, limit, lease).await;
        let claimed = claimed.inspect_err(log_failure).unwrap_or_default();
        let is_limit_reached = claimed.len() == limit;
        for ClaimedWebhook { event, attempt, lease } in claimed {
            // After an error, the webhook is retried when its lease expires.
            let Ok(bodies) = self.bodies(&event).await.inspect_err(log_failure) else { continue };
            let endpoint = self.endpoint.clone();
            // Several requests can outlast the lease. That only causes duplicates: a late success still counts.
            requests.spawn(async move {
                let mut result = None;
                for (id, body) in bodies {
                    if result.insert(endpoint.post(&id, body.to_string()).await).is_err() {
                        break;
                    }
                }
                PostAttempt { lease, number: attempt, result }
            });
        }
        is_limit_reached
    }

    /// The requests for an event, each with its ID. Resend's format needs the email. The worker reads one at a time,
    /// since an email can be large.
    async fn bodies(&self, event: &ClientEvent) -> Result<Vec<(String, Value)>, StoreError> {
        if self.settings.format == EventFormat::Postrider {
            return Ok(vec![(event.id.to_string(), payload::payload(event))]);
        }
        let parts = resend_payload::parts(event, &self.settings);
        if parts.is_empty() {
            return Ok(Vec::new());
        }
        let ids = Vec::from_iter(MessageId::from_uuid(event.id.message_id));
        // An application knows only the ID of the email that it has sent, and not that of a copy.
        let mut email_id = event.copy_of.unwrap_or(event.id.message_id);
        if let Some(copy) = ids.first().filter(|_| event.copy_of.is_some()) {
            let links = self.outbox.copy_links(&ids).await?;
            if links.is_extra(*copy) {
                return Ok(Vec::new());
            }
            email_id = links.original_of(*copy).map_or(email_id, MessageId::as_uuid);
        }
        let mut contents = self.outbox.contents(&ids).await?;
        let message = match contents.pop() {
            Some((_, Err(error @ StoreError::ContentStoreUnavailable(_)))) => return Err(error),
            other => other.and_then(|(_, message)| message.ok()),
        };
        let has_ended_unsent = matches!(&event.event, EventBody::Status(ended) if ended.kind != StatusEventKind::Sent);
        let result = if has_ended_unsent { self.result(&ids).await? } else { None };
        let payload = |part| resend_payload::payload(event, email_id, part, message.as_ref(), result);
        Ok(parts.into_iter().map(|(id, part)| (id, payload(part))).collect())
    }

    async fn result(&self, ids: &[MessageId]) -> Result<Option<EmailResult>, StoreError> {
        let snapshot = self.outbox.statuses(ids, None).await?.pop();
        let Some(message) = snapshot.and_then(|snapshot| snapshot.status.ok()) else { return Ok(None) };
        Ok(Some(Copies::read(&self.outbox, &[&message]).await?.result(&message).result))
    }

    /// Counts an attempt, updates the throttle, and decides when to retry.
    fn outcome(&self, attempt: PostAttempt, throttle: &mut Throttle) -> WebhookOutcome {
        let PostAttempt { lease, number, result } = attempt;
        let Some(result) = result else { return WebhookOutcome { lease, error: None, retry_delay: None } };
        let client = self.client.as_str();
        let was_failing = throttle.is_failing();
        let was_refusing = throttle.is_refusing();

        telemetry::count_webhook_attempts(client, result.is_ok().into(), result.is_err().into());
        match &result {
            Ok(()) => throttle.record_success(),
            Err(failure) => throttle.record_failure(failure.kind, failure.retry_after, Instant::now()),
        }
        if was_failing && !throttle.is_failing() {
            tracing::info!(client, "webhook endpoint works again");
        }

        let Err(PostFailure { error, retry_after, kind }) = result else {
            return WebhookOutcome { lease, error: None, retry_delay: None };
        };
        if throttle.is_failing() && !was_failing {
            tracing::warn!(client, error, "webhook endpoint fails");
        }
        if throttle.is_refusing() && !was_refusing {
            tracing::warn!(client, error, "webhook endpoint refuses several events in a row");
        }

        let delay = retry_delay(&self.settings, number, rand::random()).max(retry_after);
        let retry_delay = if kind == PostFailureKind::Gone { None } else { Some(delay) };
        WebhookOutcome { lease, error: Some(error), retry_delay }
    }

    async fn settle(&self, outcomes: &[WebhookOutcome], throttle: &Throttle) -> Result<(), StoreError> {
        if outcomes.is_empty() {
            return Ok(());
        }
        self.queue.settle_webhooks(&self.client, outcomes, self.settings.retry_for).await?;
        // A failing endpoint is throttled, so a webhook may stay queued for longer than `retry_for` without getting the
        // attempt after which it would be given up. Give up those webhooks here.
        if throttle.is_failing() {
            self.queue.give_up_webhooks(&self.client, self.settings.retry_for).await?;
        }
        Ok(())
    }
}
