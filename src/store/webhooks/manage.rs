//! Lists and retries failed webhooks, counts the queue, and removes the webhooks of removed events.
//!
//! A client has two event logs: delivery events, and status events, which say that a message has ended. In the queue
//! rows of status events, the column `client` holds the result of the SQL function `status_log(client)`.

use postrider_email::{
    delivery::{Status, StatusEventKind},
    message::ClientId,
};
use postrider_monitoring::telemetry::WebhookBacklog;
use postrider_primitives::boxed;
use time::OffsetDateTime;

use super::WebhookQueue;
use crate::{EventId, StoreError, outbox::envelopes};

/// A webhook that has failed, and was not accepted since.
#[derive(Clone, Debug)]
pub struct FailedWebhook {
    /// The client that the webhook is for.
    pub client: String,
    /// The position of its event: a number that increases in commit order.
    pub position: i64,
    /// The ID of its event.
    pub event_id: EventId,
    /// The kind of its event, such as `BOUNCED` or `SENT`.
    pub kind: String,
    /// The recipients that the event is about; none if they are not known.
    pub recipients: Vec<String>,
    /// The attempts since it was queued or retried by an operator.
    pub attempts: i32,
    /// When the last attempt ended.
    pub last_attempt_at: Option<OffsetDateTime>,
    /// Why it failed.
    pub last_error: String,
    /// When the next attempt is due; `None` if the webhook was given up.
    pub next_attempt_at: Option<OffsetDateTime>,
}

/// How many failed webhooks are counted at most. A dead endpoint can leave millions.
const MAX_COUNTED: i64 = 10_000;

/// How many webhooks have failed.
#[derive(Clone, Debug)]
pub struct FailedWebhookCount {
    /// The clients of the counted webhooks, sorted.
    pub clients: Vec<String>,
    pub count: u64,
    /// Whether the count has stopped at its limit.
    pub has_more: bool,
    /// How many of the counted webhooks get no further attempt.
    pub given_up: u64,
    /// When the oldest of the counted webhooks was queued.
    pub since: OffsetDateTime,
}

/// Selects one of a client's two event logs: delivery events or status events.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Log {
    Delivery,
    Status,
}

impl WebhookQueue {
    /// Counts the failed webhooks of one client or of all; `None` if there is none. Runs one SQL statement.
    #[boxed]
    pub async fn count_failed(&self, client: Option<&ClientId>) -> Result<Option<FailedWebhookCount>, StoreError> {
        let statement = || {
            sqlx::query!(
                r#"
                select
                    count(*) as "count!", count(*) - count(due_at) as "given_up!", min(queued_at) as "since?",
                    array_agg(distinct client order by client) as "clients?"
                from (
                    select due_at, queued_at, split_part(client, ' ', 1) as client
                    from webhook_queue
                    where last_error is not null
                        and ($1::text is null or client = any (array[$1, status_log($1)]))
                    limit $2
                ) as failed
                "#,
                client.map(ClientId::as_str),
                MAX_COUNTED
            )
        };
        let row = self.database.general_pool.fetch_one_with_retries("webhook_list", statement).await?;
        Ok(row.since.map(|since| FailedWebhookCount {
            clients: row.clients.unwrap_or_default(),
            count: row.count.unsigned_abs(),
            has_more: row.count == MAX_COUNTED,
            given_up: row.given_up.unsigned_abs(),
            since,
        }))
    }

    /// Lists up to `limit` failed webhooks of one client or of all, ordered by client and position, starting after
    /// `after`.
    #[boxed]
    pub async fn failed_webhooks(
        &self,
        client: Option<&ClientId>,
        after: (&str, i64),
        limit: usize,
    ) -> Result<Vec<FailedWebhook>, StoreError> {
        let statement = || {
            sqlx::query_file!(
                "webhooks/list.sql",
                client.map(ClientId::as_str),
                after.0,
                after.1,
                i64::try_from(limit).unwrap_or(i64::MAX)
            )
        };
        let rows = self.database.general_pool.fetch_all_with_retries("webhook_list", statement).await?;
        // A status event is about all recipients of its message.
        let ended = rows.iter().filter(|row| row.status.is_some()).map(|row| row.message_id);
        let envelopes = envelopes::read(&self.database.general_pool, "webhook_list", ended.collect()).await?;
        let all_recipients = |id| envelopes.get(&id).map(|envelope| envelope.recipients.clone());
        let failed = rows.into_iter().map(|row| FailedWebhook {
            client: row.client,
            position: row.position,
            event_id: EventId { message_id: row.message_id, fingerprint: row.fingerprint },
            kind: row.kind.or_else(|| status_kind(row.status.as_deref()?)).unwrap_or_default(),
            recipients: row
                .recipient
                .map(|one| vec![one])
                .or_else(|| row.status.and(all_recipients(row.message_id)))
                .unwrap_or_default(),
            attempts: row.attempts,
            last_attempt_at: row.last_attempt_at,
            last_error: row.last_error,
            next_attempt_at: row.due_at,
        });
        Ok(failed.collect())
    }

    /// Queues all failed webhooks of a client again, or only the webhook of `event`, and returns their number. Webhooks
    /// that are being posted are skipped. Runs two SQL statements, and one more for every 5,000 webhooks.
    #[boxed]
    pub async fn retry_webhooks(&self, client: &ClientId, event: Option<EventId>) -> Result<usize, StoreError> {
        Ok(self.retry(client, event, Log::Delivery).await? + self.retry(client, event, Log::Status).await?)
    }

    async fn retry(&self, client: &ClientId, event: Option<EventId>, log: Log) -> Result<usize, StoreError> {
        let (mut count, mut after) = (0, 0);
        loop {
            let statement = || {
                sqlx::query_file_scalar!(
                    "webhooks/retry.sql",
                    client.as_str(),
                    after,
                    event.map(|event| event.message_id),
                    event.map(|event| event.fingerprint),
                    log == Log::Status
                )
                .fetch_all(&self.database.general_pool)
            };
            let positions = self.database.general_pool.with_retries("webhook_retry", statement).await?;
            self.database.activity.record_change();
            count += positions.len();
            let Some(last) = positions.into_iter().max() else { return Ok(count) };
            after = last;
        }
    }

    /// Counts the queue of each of these clients. Runs one SQL statement.
    #[boxed]
    pub async fn webhook_backlogs(&self, clients: &[ClientId]) -> Result<Vec<WebhookBacklog>, StoreError> {
        let clients: Vec<&str> = clients.iter().map(ClientId::as_str).collect();
        let statement = || {
            sqlx::query!(
                r#"select
                    input.client as "client!",
                    count(due_at) as "waiting!",
                    count(position) - count(due_at) as "given_up!",
                    greatest(extract(epoch from now() - min(queued_at) filter (where due_at is not null)), 0)::bigint
                        as "oldest_seconds!"
                from unnest($1::text[]) as input (client)
                left join webhook_queue as queue
                    on queue.client = any(array[input.client, status_log(input.client)])
                group by input.client"#,
                &clients as _
            )
        };
        let rows = self.database.slow_query_pool.fetch_all_with_retries("webhook_count", statement).await?;
        let backlogs = rows.into_iter().map(|row| WebhookBacklog {
            client: row.client,
            waiting: row.waiting.unsigned_abs(),
            given_up: row.given_up.unsigned_abs(),
            oldest_seconds: row.oldest_seconds.unsigned_abs(),
        });
        Ok(backlogs.collect())
    }

    /// Removes the webhooks of all clients whose events were removed by retention, and returns their number. Runs one
    /// SQL statement.
    #[boxed]
    pub async fn remove_orphaned_webhooks(&self) -> Result<u64, StoreError> {
        let statement = || {
            sqlx::query!(
                "delete from webhook_queue as queue
                using delivery_event_removed as removed
                where queue.client = removed.client
                    and queue.position <= removed.position
                    and (
                        select true from delivery_event where client = removed.client and position = queue.position
                    ) is null"
            )
        };
        Ok(self.database.slow_query_pool.execute_with_retries("webhook_remove", statement).await?.rows_affected())
    }
}

fn status_kind(status: &str) -> Option<String> {
    Some(StatusEventKind::from_status(Status::parse(status)?)?.as_str().to_owned())
}
