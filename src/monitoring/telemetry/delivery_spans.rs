//! What a trace says about a message besides its calls: its waits, the results of its rounds, the servers of its
//! attempts, and its end. Nothing here runs unless spans are exported.
//!
//! A wait's span is written when the wait is over. `tracing` cannot date a span back, so these spans go directly to
//! OpenTelemetry.
//!
//! A failed message gets a second `end` if it is then canceled. A message has no `end` if a late outcome or a delivery
//! event shows that it was sent, or if its row in the outbox cannot be read. A round that does not count toward
//! `retry.max_rounds` shares its number with the next one.
//!
//! A killed process loses the spans of its open rounds. The wait for its lease covers their time.

use std::{
    cell::RefCell,
    sync::OnceLock,
    time::{Duration, SystemTime},
};

use opentelemetry::{
    Context, KeyValue,
    trace::{self, Span as _, SpanBuilder, TraceContextExt},
};
use opentelemetry_sdk::trace::SdkTracer;
use postrider_email::{
    delivery::{Next, Status},
    message::{MessageId, TraceContext},
};
use postrider_primitives::rfc3339;
use tracing::Span;
use tracing_opentelemetry::OpenTelemetrySpanExt;

use super::traces::{is_exported, parse};

/// A shorter wait is a normal part of sending, and gets no span.
pub const MIN_WAIT: Duration = Duration::from_millis(250);

pub(super) static TRACER: OnceLock<SdkTracer> = OnceLock::new();

tokio::task_local! {
    /// The attributes of the current attempt's latest request.
    static SERVER: RefCell<Vec<KeyValue>>;
}

/// Writes spans into the trace of one message.
pub struct MessageTrace {
    id: MessageId,
    parent: Context,
}

impl MessageTrace {
    /// For children of the span that accepted the message; `None` if the stored context is invalid.
    pub fn stored(id: MessageId, context: &TraceContext) -> Option<Self> {
        Some(Self { id, parent: Context::new().with_remote_span_context(parse(context)?) })
    }

    /// For children of the current span; `None` if there is none, or spans are not exported.
    pub fn current(id: MessageId) -> Option<Self> {
        let parent = is_exported().then(|| Span::current().context())?;
        parent.has_active_span().then_some(Self { id, parent })
    }

    /// Writes the span of a wait that began at `start`, by the local clock.
    pub fn write_wait(&self, waiting_for: &str, start: SystemTime, duration: Duration) {
        let Some(tracer) = TRACER.get().filter(|_| duration >= MIN_WAIT) else { return };
        let builder = self.builder("wait", KeyValue::new("postrider.waiting_for", waiting_for.to_owned()));
        builder.with_start_time(start).start_with_context(tracer, &self.parent).end_with_timestamp(start + duration);
    }

    /// Writes the span of a final status that no attempt shows. It is an error if the message failed or expired.
    pub fn write_end(&self, status: Status, at: SystemTime) {
        let Some(tracer) = TRACER.get() else { return };
        let builder = self.builder("end", KeyValue::new("postrider.status", status.as_str()));
        let mut span = builder.with_start_time(at).start_with_context(tracer, &self.parent);
        if status.is_failed() || status == Status::Expired {
            span.set_attribute(KeyValue::new("error.type", status.as_str()));
            span.set_status(trace::Status::error(""));
        }
        span.end_with_timestamp(at);
    }

    fn builder(&self, name: &'static str, attribute: KeyValue) -> SpanBuilder {
        let id = KeyValue::new("messaging.message.id", self.id.to_string());
        SpanBuilder::from_name(name).with_attributes([id, attribute])
    }
}

/// Records the number and the result of the current round.
pub fn record_round_result(round: u32, next: &Next) {
    if !is_exported() {
        return;
    }
    let (Next::Finished(status) | Next::Failed { status, .. } | Next::Retry { status, .. }) = *next;
    let span = Span::current();
    span.set_attribute("postrider.round", i64::from(round));
    span.set_attribute("postrider.status", status.as_str());
    // A blocked message goes on as soon as a provider takes it, so its time is not known.
    if let Next::Retry { due_at, block_reason: None, .. } = next {
        span.set_attribute("postrider.next_attempt_at", rfc3339::exact(*due_at).unwrap_or_default());
    }
}

/// Runs an attempt, and adds the server of its last request to its span. An attempt can make several requests, and a
/// span must not have an attribute twice.
pub async fn with_server<T>(span: &Span, attempt: impl Future<Output = T>) -> T {
    if !is_exported() {
        return attempt.await;
    }
    let recorded = async {
        let outcome = attempt.await;
        for attribute in SERVER.with(RefCell::take) {
            span.set_attribute(attribute.key, attribute.value);
        }
        outcome
    };
    SERVER.scope(RefCell::default(), recorded).await
}

/// Records the server to which the current attempt sends a request. Outside an attempt it does nothing.
pub fn record_server(host: &str, port: u16) {
    if is_exported() {
        // A URL has an IPv6 address in brackets.
        let address = KeyValue::new("server.address", host.trim_matches(['[', ']']).to_owned());
        SERVER.try_with(|server| server.replace(vec![address, KeyValue::new("server.port", i64::from(port))])).ok();
    }
}

/// Records the response to the request of [`record_server`].
pub fn record_http_status(status: u16) {
    if is_exported() {
        let status = KeyValue::new("http.response.status_code", i64::from(status));
        SERVER.try_with(|server| server.borrow_mut().push(status)).ok();
    }
}
