//! Reads the events of a custom gateway. They are JSON as described in `deploy/gateway/openapi.yaml`, signed according
//! to the Standard Webhooks specification. With a mapping's `events`, they are any JSON or a form, and come with a
//! password. An SMTP relay can have such a mapping too.

use futures_util::future::BoxFuture;
use postrider_config::{HttpProvider, ProviderEvents};
use postrider_email::{
    delivery::{Bounce, BounceReason, DeliveryEventKind, EventCause},
    message::MessageId,
};
use postrider_net::outbound::SettingsError;
use postrider_primitives::{
    jq::{CallError, Function},
    sha256,
};
use secrecy::SecretString;
use serde::Deserialize;
use serde_json::{Value, value::RawValue};
use url::form_urlencoded;

use super::mapping::Mapping;
use crate::events::{
    EventBatch, EventRefusal, EventRequest, EventSource,
    authentication::{Passwords, StandardWebhooks},
    batch::{CauseSource, RawEvent, RawEventKind, has_permanent_code, parse_rfc3339},
};

pub(crate) fn source(gateway: &HttpProvider, settings: &ProviderEvents) -> Result<Box<dyn EventSource>, SettingsError> {
    Ok(match MappedEvents::new(gateway.mapping.as_ref(), gateway.token.as_ref(), settings)? {
        Some(mapped) => Box::new(mapped),
        None => Box::new(GatewayEvents(StandardWebhooks::new(settings)?)),
    })
}

struct GatewayEvents(StandardWebhooks);

impl EventSource for GatewayEvents {
    fn read<'a>(&'a self, request: &'a EventRequest<'a>) -> BoxFuture<'a, Result<EventBatch, EventRefusal>> {
        Box::pin(async move { self.0.verify(request).and_then(|_| read_json(request)) })
    }
}

/// Reads a vendor's webhook with the function `events` of a mapping.
pub(crate) struct MappedEvents {
    passwords: Passwords,
    mapping: Mapping,
    function: Function,
}

impl MappedEvents {
    /// Returns `None` if there is no mapping, or it has no `events`.
    pub(crate) fn new(
        source: Option<&SecretString>,
        token: Option<&SecretString>,
        settings: &ProviderEvents,
    ) -> Result<Option<Self>, SettingsError> {
        let mut mapping = Mapping::compile(source, token)?;
        let Some(function) = mapping.events.take() else { return Ok(None) };
        Ok(Some(Self { passwords: Passwords::new(settings), mapping, function }))
    }

    fn line_of(&self, request: &EventRequest<'_>, error: &CallError) -> Option<usize> {
        let locator = self.mapping.events_locator.as_ref()?;
        let body = parse_body(request).ok()?;
        error.line(&self.mapping.call(locator, body).err()?)
    }

    fn refusal(&self, request: &EventRequest<'_>, error: &CallError) -> EventRefusal {
        EventRefusal::MappingFailed {
            line: self.line_of(request, error).unwrap_or(self.function.line),
            reason: error.without_values(),
            detail: format!("{:.1000}", self.mapping.without_token(&error.to_string())),
        }
    }
}

impl EventSource for MappedEvents {
    fn answers_url_tests(&self) -> bool {
        true
    }

    fn read<'a>(&'a self, request: &'a EventRequest<'a>) -> BoxFuture<'a, Result<EventBatch, EventRefusal>> {
        Box::pin(async move {
            self.passwords.verify(request)?;
            // The provider posts the events again, so none is lost if the mapping is corrected in time.
            let results = self.mapping.call(&self.function, parse_body(request)?);
            let results = results.map_err(|error| self.refusal(request, &error))?;
            let events = results.into_iter().flat_map(|result| match result {
                Value::Array(events) => events,
                Value::Object(mut body) if body.contains_key("events") => match body.remove("events") {
                    Some(Value::Array(events)) => events,
                    other => Vec::from_iter(other),
                },
                event => vec![event],
            });
            Ok(read_events(request, events.map(|event| serde_json::from_value(with_id(event)))))
        })
    }
}

/// Parses JSON, or a form into an object of texts. Some senders, such as curl, label their JSON as a form.
fn parse_body(request: &EventRequest<'_>) -> Result<Value, EventRefusal> {
    let looks_like_json = matches!(request.body.trim_ascii_start().first(), Some(b'{' | b'[' | b'"'));
    if looks_like_json || !request.has_media_type("application/x-www-form-urlencoded") {
        return request.parse_json_expecting("JSON or a URL-encoded form");
    }
    Ok(form_urlencoded::parse(request.body).into_owned().collect())
}

/// Gives an event without an ID the hash of its fields, since many providers have no IDs for their events.
fn with_id(mut event: Value) -> Value {
    if event.is_object() && event["id"].is_null() {
        event["id"] = hex::encode(sha256::hash(event.to_string())).into();
    }
    event
}

/// Reads the body of a request that is already verified.
pub(crate) fn read_json(request: &EventRequest<'_>) -> Result<EventBatch, EventRefusal> {
    let body: Body<'_> = request.parse_json_expecting("a JSON object with the array \"events\"")?;
    Ok(read_events(request, body.events.iter().map(|item| serde_json::from_str(item.get()))))
}

fn read_events(
    request: &EventRequest<'_>,
    events: impl Iterator<Item = serde_json::Result<GatewayEvent>>,
) -> EventBatch {
    let mut batch = EventBatch::default();
    for (index, event) in events.enumerate() {
        let event = event.map_err(|_| "expected an object with distinct keys".to_owned());
        match event.and_then(GatewayEvent::convert) {
            Ok(event) => batch.add(request, index, event),
            Err(error) => batch.add_unreadable(index, &error),
        }
    }
    batch
}

#[derive(Deserialize)]
struct Body<'a> {
    #[serde(borrow)]
    events: Vec<&'a RawValue>,
}

/// An event as the gateway posts it. Each field is a `Value` whose type is checked separately, so that an error can
/// name the wrong field.
#[derive(Default, Deserialize)]
#[serde(default)]
struct GatewayEvent {
    id: Value,
    kind: Value,
    message_id: Value,
    provider_message_id: Value,
    occurred_at: Value,
    recipient: Value,
    code: Value,
    detail: Value,
    permanent: Value,
    bounce_reason: Value,
    cause: Value,
}

impl GatewayEvent {
    fn convert(self) -> Result<Option<RawEvent>, String> {
        let id = optional_text("id", self.id)?.ok_or("id: missing")?;
        let mut kind = optional_text("kind", self.kind)?.ok_or("kind: missing")?;
        kind.make_ascii_uppercase();
        let code = optional_text("code", self.code)?;
        let detail = optional_text("detail", self.detail)?;
        let kind = match DeliveryEventKind::parse(&kind) {
            Some(DeliveryEventKind::Delivered) => RawEventKind::Delivered,
            Some(DeliveryEventKind::Delayed) => RawEventKind::Delayed,
            Some(DeliveryEventKind::Bounced) => {
                let permanent_by_code =
                    has_permanent_code(code.as_deref().unwrap_or(""), detail.as_deref().unwrap_or(""));
                bounce_kind(&self.permanent, self.bounce_reason, permanent_by_code)?
            }
            Some(DeliveryEventKind::Complained) => RawEventKind::Complained,
            Some(DeliveryEventKind::Unsubscribed) => RawEventKind::Unsubscribed,
            None => return Ok(None),
        };
        let message_id = optional_text("message_id", self.message_id)?;
        if let Some(Err(error)) = message_id.as_deref().map(str::parse::<MessageId>) {
            return Err(format!("message_id: {error}"));
        }
        let cause = cause_source(kind, &self.cause);
        let provider_message_id = optional_text("provider_message_id", self.provider_message_id)?;
        let at = match optional_text("occurred_at", self.occurred_at)? {
            Some(at) => Some(parse_rfc3339(&at).ok_or("occurred_at: expected a time as in RFC 3339")?),
            None => None,
        };
        Ok(Some(RawEvent {
            kind,
            cause,
            deduplication_key: id,
            message_id,
            provider_message_id,
            at,
            recipient: optional_text("recipient", self.recipient)?,
            code,
            detail,
        }))
    }
}

/// Builds a bounce. If the gateway omits `permanent` or `bounce_reason`, it is derived from the reply.
fn bounce_kind(permanent: &Value, reason: Value, permanent_by_code: bool) -> Result<RawEventKind, String> {
    let permanent = match permanent {
        Value::Null => permanent_by_code,
        value => value.as_bool().ok_or("permanent: expected true or false")?,
    };
    let Some(name) = optional_text("bounce_reason", reason)? else {
        return Ok(RawEventKind::BounceWithHint(Bounce { permanent, reason: BounceReason::Other }));
    };
    match BounceReason::parse(&name.to_ascii_uppercase()) {
        Some(reason) => Ok(RawEventKind::BounceWithFinalReason(Bounce { permanent, reason })),
        None => {
            Err(format!("bounce_reason: expected one of {}", BounceReason::ALL.map(BounceReason::as_str).join(", ")))
        }
    }
}

/// Only a bounce or a delay has a cause. If the gateway states none, the reply is searched for one. That is wanted for
/// a block too, even if the gateway has given the bounce reason. An unknown value is no error, since a gateway may have
/// a field of this name for its own use.
fn cause_source(kind: RawEventKind, cause: &Value) -> CauseSource {
    match (kind, cause.as_str().and_then(|name| EventCause::parse(&name.to_ascii_uppercase()))) {
        (RawEventKind::Delivered | RawEventKind::Complained | RawEventKind::Unsubscribed, _) => CauseSource::Never,
        (_, Some(cause)) => CauseSource::Stated(cause),
        (RawEventKind::BounceWithFinalReason(Bounce { reason: BounceReason::Blocked, .. }), None) => CauseSource::Reply,
        (_, None) => CauseSource::for_kind(kind),
    }
}

fn optional_text(field: &str, value: Value) -> Result<Option<String>, String> {
    match value {
        Value::Null => Ok(None),
        Value::String(text) => Ok(Some(text).filter(|text| !text.is_empty())),
        Value::Number(number) => Ok(Some(number.to_string())),
        _ => Err(format!("{field}: expected a string")),
    }
}

#[cfg(test)]
mod tests;
