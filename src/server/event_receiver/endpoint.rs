//! `POST /events/PROVIDER`: the provider's adapter parses the request, and the response is sent once its events are
//! committed.

use std::{collections::HashMap, ops::RangeInclusive, sync::Arc, time::Duration};

use axum::body::Body;
use http::{
    HeaderValue, Method, Request, Response, StatusCode,
    header::{ALLOW, CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE},
};
use parking_lot::Mutex;
use postrider_config::{Changes, ProviderKind, Reloadable, Settings};
use postrider_email::delivery::{DeliveryEventKind, IncomingEvent, ProviderName};
use postrider_monitoring::telemetry;
use postrider_net::UnauthenticatedConnection;
use postrider_provider::{
    events::{EventBatch, EventRefusal, EventRequest, EventSource},
    registry::{self, BuildError},
};
use postrider_store::{EventLog, EventRecorder, Notifier, StoreError};
use serde_json::{Value, json};
use time::OffsetDateTime;
use tokio::time::{Instant, timeout};

use super::body::BodyBudget;

/// The shortest time between two warnings about one provider and result. Without this limit, anyone who can reach the
/// port could flood the log.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// A word of a refused post may be an ID if its length is in this range. A shorter one could be guessed.
const ID_BYTES: RangeInclusive<usize> = 16..=200;
const MAX_IDS: usize = 200;

/// How long the answer to a refused post waits for the lookup of its IDs.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

/// The values of the `result` label in metrics and logs.
const RESULT_LABELS: [&str; 7] =
    ["accepted", "ignored", "unreadable", "unauthenticated", "malformed", "too_large", "unavailable"];

/// The endpoints of all providers that have settings for events.
pub struct EventEndpoints {
    sources: Reloadable<EventSources>,
    event_log: EventLog,
    recorder: EventRecorder,
    notifier: Notifier,
    bodies: BodyBudget,
    /// Held while the IDs of a refused post are looked up, so that strangers occupy one database connection at most.
    lookup: tokio::sync::Mutex<()>,
    /// The longest time from the headers of a request to its answer.
    pub(super) timeout: Duration,
    /// The connection limit. When it is reached, the oldest unauthenticated connection is evicted.
    pub(super) max_connections: usize,
}

/// The adapters of all providers that have settings for events.
#[derive(Default)]
pub struct EventSources(HashMap<String, Arc<ProviderEndpoint>>);

struct ProviderEndpoint {
    name: ProviderName,
    source: Box<dyn EventSource>,
    /// The other providers at the same vendor. If one has the same account, its events may come here too.
    same_vendor: Vec<ProviderName>,
    quota_cooldown: Duration,
    /// When each result was last logged.
    warned_at: Mutex<HashMap<&'static str, Instant>>,
}

impl EventSources {
    /// Builds the adapters for these settings, and reuses those of unchanged providers. Opens no connection.
    pub fn reloaded(&self, settings: &Settings, changes: &Changes) -> Result<Self, BuildError> {
        let mut providers = HashMap::new();
        for (name, provider) in &settings.providers {
            let same_vendor = providers_at_same_vendor(settings, name, &provider.kind);
            if let Some(endpoint) = self.0.get(name)
                && endpoint.same_vendor == same_vendor
                && !changes.affect_table(&format!("providers.{name}"))
            {
                providers.insert(name.clone(), endpoint.clone());
            } else if let Some(source) = registry::build_event_source(name, provider)? {
                let quota_cooldown = provider.account_cooldown();
                let endpoint = ProviderEndpoint {
                    name: ProviderName::new(name),
                    source,
                    same_vendor,
                    quota_cooldown,
                    warned_at: Mutex::default(),
                };
                providers.insert(name.clone(), Arc::new(endpoint));
            }
        }
        Ok(Self(providers))
    }

    /// Starts the counters of each provider at zero. Otherwise a counter would first appear with the value 1, and an
    /// alert on its increase would miss the first request.
    pub fn with_metrics(self) -> Self {
        for name in self.0.keys() {
            for result in RESULT_LABELS {
                telemetry::count_event_requests(name, result, 0);
            }
        }
        self
    }
}

impl EventEndpoints {
    pub fn new(
        settings: &Settings,
        sources: Reloadable<EventSources>,
        event_log: EventLog,
        notifier: Notifier,
    ) -> Self {
        Self {
            sources,
            recorder: EventRecorder::new(event_log.clone(), &settings.suppression),
            event_log,
            notifier,
            bodies: BodyBudget::new(settings.budgets().event_bytes),
            lookup: tokio::sync::Mutex::default(),
            timeout: settings.server.call_timeout,
            max_connections: settings.connection_limits().events,
        }
    }

    pub(crate) async fn answer(&self, request: Request<Body>, peer: &UnauthenticatedConnection) -> Response<String> {
        let name = request.uri().path().trim_end_matches('/').strip_prefix("/events/");
        let sources = self.sources.get();
        let Some(provider) = name.and_then(|name| sources.0.get(name)) else {
            let error = "path: expected /events/NAME, for a provider with [providers.NAME.events] in the settings";
            return response(StatusCode::NOT_FOUND, &json!({"error": error}));
        };
        if matches!(*request.method(), Method::GET | Method::HEAD) && provider.source.answers_url_tests() {
            return response(StatusCode::OK, &json!({}));
        }
        if request.method() != Method::POST {
            return response(StatusCode::METHOD_NOT_ALLOWED, &json!({"error": "method: expected POST"}));
        }
        match timeout(self.timeout, self.receive(provider, request, peer)).await {
            Ok(Ok(response)) => response,
            Ok(Err(refusal)) => provider.refuse(&refusal),
            Err(_) => provider.refuse(&EventRefusal::Unavailable("the request was not received and stored in time")),
        }
    }

    async fn receive(
        &self,
        provider: &ProviderEndpoint,
        request: Request<Body>,
        peer: &UnauthenticatedConnection,
    ) -> Result<Response<String>, EventRefusal> {
        let (parts, body) = request.into_parts();
        // The body is kept until the commit, so that the memory budget for bodies also limits the events that wait for
        // the database.
        let body = self.bodies.read(body).await?;
        let received_at = OffsetDateTime::now_utc();
        let request =
            EventRequest { provider: &provider.name, headers: &parts.headers, body: &body.bytes, received_at };
        let mut batch = match provider.source.read(&request).await {
            Ok(batch) => batch,
            Err(refusal) => {
                // An adapter reads the body only after it has authenticated the request.
                let is_authenticated =
                    matches!(refusal, EventRefusal::Malformed(_) | EventRefusal::MappingFailed { .. });
                if is_authenticated || self.is_from_provider(&request).await {
                    self.event_log.record_refused_post(&provider.name);
                }
                return Err(refusal);
            }
        };
        // The adapter has accepted the request, so the connection is no longer evicted at the connection limit.
        peer.mark_authenticated();
        let accepted = self.record(provider, &mut batch).await.map_err(|error| {
            provider.warn("unavailable", &error.to_string());
            self.event_log.record_refused_post(&provider.name);
            EventRefusal::Unavailable("the events cannot be stored at the moment")
        })?;
        Ok(provider.acknowledge(accepted, &batch))
    }

    /// Whether a post that is not authenticated names an email whose event is awaited. A stranger knows no such ID, and
    /// must not be able to make a provider that holds emails look like one whose events are refused.
    async fn is_from_provider(&self, request: &EventRequest<'_>) -> bool {
        let words = request.body.split(|byte| !byte.is_ascii_alphanumeric() && *byte != b'-');
        let ids = words.filter(|word| ID_BYTES.contains(&word.len())).take(MAX_IDS);
        let ids: Vec<String> = ids.map(|id| String::from_utf8_lossy(id).into_owned()).collect();
        let lookup = async {
            let _only_one = self.lookup.lock().await;
            self.event_log.names_unreported(request.provider.as_str(), &ids).await
        };
        !ids.is_empty() && matches!(timeout(LOOKUP_TIMEOUT, Box::pin(lookup)).await, Ok(Ok(true)))
    }

    /// Takes the events out of the batch and records them. Returns their number, including duplicates. The `unverified`
    /// events were parsed from an email that anyone could have written, and are all about one message. They are
    /// recorded only if they pass `verify_recipient`.
    async fn record(&self, provider: &ProviderEndpoint, batch: &mut EventBatch) -> Result<usize, StoreError> {
        let mut events = std::mem::take(&mut batch.events);
        if let Some(id) = batch.unverified.first().and_then(|incoming| incoming.message_id) {
            let recipients = self.event_log.recipient_addresses(id).await?;
            for incoming in batch.unverified.drain(..) {
                match verify_recipient(incoming, &recipients) {
                    Some(incoming) => events.push(incoming),
                    None => batch.ignored += 1,
                }
            }
        }
        let count = events.len();
        if count > 0 {
            self.recorder.record(events, &provider.same_vendor).await?;
        }
        if let Some(at) = batch.quota_used_up_at
            && self.event_log.start_quota_cooldown(&provider.name, at, provider.quota_cooldown).await?
        {
            self.notifier.provider_modes_changed();
        }
        if let Some(at) = batch.reactivated_at {
            self.event_log.record_reactivation(&provider.name, at).await?;
        }
        Ok(count + usize::from(batch.reactivated_at.is_some()))
    }
}

/// Only the kind of an email API names a vendor. The IDs of two relays or gateways can be equal by chance.
fn providers_at_same_vendor(settings: &Settings, name: &str, kind: &ProviderKind) -> Vec<ProviderName> {
    if !matches!(kind, ProviderKind::Api(_)) {
        return Vec::new();
    }
    let others = settings.providers.iter().filter(|(other, it)| *other != name && it.kind.as_str() == kind.as_str());
    others.map(|(other, _)| ProviderName::new(other)).collect()
}

/// Verifies an event that was parsed from an email, such as a bounce. `recipients` are the addresses of the event's
/// message, and empty if that message is not stored. The event is kept if the message is stored and the event names one
/// of its recipients, or no recipient at all. A complaint with an unknown address is kept without the address.
fn verify_recipient(mut incoming: IncomingEvent, recipients: &[String]) -> Option<IncomingEvent> {
    if incoming.event.recipient.is_some() && incoming.event.find_recipient(recipients).is_some() {
        return Some(incoming);
    }
    // Mailbox providers redact the address in a complaint (RFC 6590).
    let names_nobody =
        incoming.event.recipient.take().is_none() || incoming.event.kind == DeliveryEventKind::Complained;
    (names_nobody && !recipients.is_empty()).then_some(incoming)
}

impl ProviderEndpoint {
    /// Builds the response to a recorded batch. The status is 200 even if some events were unreadable, since a retry
    /// would bring the same events.
    fn acknowledge(&self, accepted: usize, batch: &EventBatch) -> Response<String> {
        let EventBatch { ignored, unreadable, errors, .. } = batch;
        let result = if *unreadable > 0 {
            self.warn("unreadable", "some events could not be read; the response says why");
            "unreadable"
        } else if accepted > 0 {
            "accepted"
        } else {
            "ignored"
        };
        telemetry::count_event_requests(self.name.as_str(), result, 1);
        let answer = json!({"accepted": accepted, "ignored": ignored, "unreadable": unreadable, "errors": errors});
        response(StatusCode::OK, &answer)
    }

    fn refuse(&self, refusal: &EventRefusal) -> Response<String> {
        let (status, result) = match refusal {
            EventRefusal::Unauthenticated(_) => (StatusCode::UNAUTHORIZED, "unauthenticated"),
            EventRefusal::Malformed(_) => (StatusCode::BAD_REQUEST, "malformed"),
            EventRefusal::TooLarge(_) => (StatusCode::PAYLOAD_TOO_LARGE, "too_large"),
            EventRefusal::Unavailable(_) | EventRefusal::MappingFailed { .. } => {
                (self.source.retry_status(), "unavailable")
            }
        };
        let reason = refusal.to_string();
        telemetry::count_event_requests(self.name.as_str(), result, 1);
        self.warn(result, &reason);
        match refusal {
            EventRefusal::MappingFailed { detail, .. } => response(status, &json!({"error": reason, "detail": detail})),
            _ => response(status, &json!({"error": reason})),
        }
    }

    fn warn(&self, result: &'static str, reason: &str) {
        let mut warned_at = self.warned_at.lock();
        if warned_at.get(result).is_none_or(|at| at.elapsed() >= WARNING_INTERVAL) {
            warned_at.insert(result, Instant::now());
            tracing::warn!(
                provider = %self.name, result, reason,
                "delivery events were not recorded"
            );
        }
    }
}

fn response(status: StatusCode, body: &Value) -> Response<String> {
    let extra_header = match status {
        // Some clients send the password of a URL only after this challenge.
        StatusCode::UNAUTHORIZED => Some((WWW_AUTHENTICATE, "Basic realm=\"events\"")),
        StatusCode::METHOD_NOT_ALLOWED => Some((ALLOW, "POST")),
        StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE => Some((RETRY_AFTER, "30")),
        _ => None,
    };
    let headers = [(CONTENT_TYPE, "application/json")].into_iter().chain(extra_header);
    let mut response = Response::new(format!("{body}\n"));
    *response.status_mut() = status;
    response.headers_mut().extend(headers.map(|(name, value)| (name, HeaderValue::from_static(value))));
    response
}
