//! Generates messages that are spread over the last 24 hours, and posts delivery events about them at a steady rate.
//!
//! A *phase* is one timed part of a scenario, such as accepting a batch of emails. Its request bodies are built
//! beforehand, so that building them is not measured.

use std::{cell::Cell, ops::Range, time::Duration};

use bytes::Bytes;
use postrider_primitives::rfc3339;
use time::OffsetDateTime;
use tokio::{
    task::JoinSet,
    time::{Instant, sleep_until},
};
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use super::{BenchError, database::Schema, figures::rate, testbed::Testbed};
use crate::sandbox::events::EventEndpoint;

const EVENTS_PER_BODY: u32 = 500;

/// The most concurrent requests. If the service answers too slowly, the load falls behind its rate.
const MAX_REQUESTS: usize = 16;

/// The fraction of events that refer to the newest 1 % of the messages. The other events refer to any message.
const RECENT_SHARE: f64 = 0.9;

/// The prepared request bodies last for this many phases of the usual duration (`Scale::event_phase`). Some phases take
/// longer than that, because they run until their work is done.
const PREPARED_PHASES: u32 = 3;

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// Messages that are evenly spread over the last 24 hours. The id and the recipient of each are computed from its
/// number.
pub(super) struct StoredMessages {
    count: u64,
    first_ms: u64,
    step_ms: u64,
}

impl StoredMessages {
    /// Inserts `Scale::stored_messages` delivered messages.
    pub(super) async fn generate(testbed: &Testbed<'_>, schema: &Schema) -> Result<Self, BenchError> {
        let first = schema.outbox.clock().now() - time::Duration::DAY;
        schema.outbox.create_partitions_of(first.date()).await?;
        let count = testbed.scale.stored_messages;
        let first_ms = first.unix_timestamp().unsigned_abs() * 1000;
        let step_ms = DAY_MS / count;
        let next = Cell::new(0);
        let add = async |n| schema.add_delivered(first_ms, step_ms, next.replace(next.get() + n), n).await;
        testbed.generate(count, add).await?;
        testbed.begin_step("vacuum");
        schema.vacuum_delivered().await?;
        Ok(Self { count, first_ms, step_ms })
    }

    /// The numbers of the newest 1 % of the messages.
    fn recent(&self) -> Range<u64> {
        self.count - self.count.div_ceil(100)..self.count
    }

    /// Builds a request body of random events. Each has a unique ID, so none is deduplicated.
    fn random_body(&self) -> Bytes {
        let now = rfc3339::exact(OffsetDateTime::now_utc()).unwrap_or_default();
        let events: Vec<String> = (0..EVENTS_PER_BODY).map(|_| self.random_event(&now)).collect();
        format!(r#"{{"events":[{}]}}"#, events.join(",")).into()
    }

    fn random_event(&self, at: &str) -> String {
        let number = rand::random_range(if rand::random_bool(RECENT_SHARE) { self.recent() } else { 0..self.count });
        let time = u128::from(self.first_ms + number * self.step_ms);
        // The same UUIDv7 as in `fill_delivered.sql`: 48 bits of time, then only the version and variant bits.
        let message = Uuid::from_u128((time << 80) | 0x7000_8000_0000_0000_0000);
        let fields = match rand::random_range(0..100) {
            0 => r#""kind":"BOUNCED","permanent":true,"bounce_reason":"NO_SUCH_ADDRESS","code":"550 5.1.1""#,
            1..=2 => r#""kind":"DELAYED","code":"451 4.7.1","detail":"greylisted, try again later""#,
            _ => r#""kind":"DELIVERED","code":"250 2.0.0","detail":"queued for delivery""#,
        };
        let id = rand::random::<u128>();
        let recipient = format!("c{number}@mail.example");
        format!(r#"{{"id":"{id:x}","message_id":"{message}","recipient":"{recipient}","occurred_at":"{at}",{fields}}}"#)
    }
}

/// Posts signed events to a service at a steady rate.
pub(super) struct EventLoad {
    endpoint: EventEndpoint,
    schema: Schema,
    messages: StoredMessages,
    /// The time from one request to the next.
    interval: Duration,
    /// How many bodies are prepared before a phase.
    prepared: usize,
    bodies: Vec<Bytes>,
}

/// The count and rate of the events that were stored, and matched to their messages, during a phase.
pub(super) struct StoredEvents {
    pub(super) count: u64,
    pub(super) per_second: f64,
}

impl EventLoad {
    pub(super) fn new(
        testbed: &Testbed<'_>,
        schema: Schema,
        messages: StoredMessages,
        endpoint: EventEndpoint,
    ) -> Self {
        let interval = Duration::from_secs_f64(f64::from(EVENTS_PER_BODY) / testbed.scale.event_rate);
        let prepared = (testbed.scale.event_phase * PREPARED_PHASES).div_duration_f64(interval).ceil() as usize;
        Self { endpoint, schema, messages, interval, prepared, bodies: Vec::new() }
    }

    /// Posts events while `work` runs, and returns its result. Fails if an acknowledged event was not stored.
    pub(super) async fn during<T>(
        &mut self,
        work: impl Future<Output = Result<T, BenchError>>,
    ) -> Result<(T, StoredEvents), BenchError> {
        self.bodies.resize_with(self.prepared, || self.messages.random_body());
        let position = self.schema.last_event_position().await?;
        let started_at = Instant::now();
        let done = CancellationToken::new();
        let work = async { work.await.inspect(|_| done.cancel()) };
        let (result, requests) = tokio::try_join!(work, self.post_until(&done))?;
        // The last request counts for a whole interval, so that the result never exceeds the configured rate.
        let time = started_at.elapsed().max(self.interval * requests);
        let posted = u64::from(requests * EVENTS_PER_BODY);
        let count = self.schema.count_events_after(position).await?;
        if count != posted {
            return Err(BenchError::Other(format!("{posted} events were acknowledged, {count} are stored")));
        }
        Ok((result, StoredEvents { count, per_second: rate(count, time) }))
    }

    /// Posts requests until `done` is canceled, and at least one. Waits for all responses, and returns the number of
    /// requests.
    async fn post_until(&mut self, done: &CancellationToken) -> Result<u32, BenchError> {
        let started_at = Instant::now();
        let mut running = JoinSet::new();
        let mut requests = 0;
        loop {
            let body = self.bodies.pop().unwrap_or_else(|| self.messages.random_body());
            let endpoint = self.endpoint.clone();
            running.spawn(async move { endpoint.post(body).await });
            requests += 1;
            if running.len() >= MAX_REQUESTS
                && let Some(result) = running.join_next().await
            {
                result??;
            }
            if done.run_until_cancelled(sleep_until(started_at + self.interval * requests)).await.is_none() {
                break;
            }
        }
        while let Some(result) = running.join_next().await {
            result??;
        }
        Ok(requests)
    }
}
