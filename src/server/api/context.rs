//! The shared state of the gRPC services, and readers for a call's client, correlation ID and message IDs.
//!
//! This module does not authenticate. If the settings define clients, [`super::layers`] has already set `x-client-id`
//! to the name of the authenticated client. Otherwise callers set that header themselves.

use http::HeaderMap;
use postrider_config::{DEFAULT_CLIENT, is_client_name};
use postrider_email::{
    message::{ClientId, MessageId, TraceContext},
    policy::request::{MAX_IDEMPOTENCY_KEY_BYTES, is_correlation_id, is_idempotency_key},
};
use postrider_intake::{Caller, Intake};
use postrider_monitoring::telemetry;
use postrider_net::{AnswerMemory, MemoryBudget};
use postrider_operations::{
    operator::Operator,
    status::{MessageResult, StatusLookup},
};
use postrider_proto::v1 as pb;
use postrider_store::{MessageStatus, Store};
use time::OffsetDateTime;
use tonic::{Request, Response, Status};

use super::errors::{self, IntoStatus as _, OrStatus as _};
use crate::contract::to_proto;

/// The metadata key for the name of the client.
pub const CLIENT_ID: &str = "x-client-id";

const CORRELATION_ID_HEADERS: [&str; 2] = ["x-correlation-id", "x-request-id"];

pub(super) type Reply<T> = Result<Response<T>, Status>;

/// A smaller answer fits into a few packets anyway, and starting a compressor costs more than sending it.
const MIN_COMPRESSED_BYTES: usize = 4096;

/// Builds a response that is compressed only if it is large.
pub(super) fn reply<T: prost::Message>(answer: T) -> Response<T> {
    let is_small = answer.encoded_len() < MIN_COMPRESSED_BYTES;
    let mut response = Response::new(answer);
    if is_small {
        response.disable_compression();
    }
    response
}

/// Builds a response whose memory stays reserved until it is sent.
pub(super) fn with_memory<T: prost::Message>(answer: T, memory: Option<AnswerMemory>) -> Response<T> {
    let mut response = reply(answer);
    if let Some(memory) = memory {
        response.extensions_mut().insert(memory);
    }
    response
}

/// Splits a request into the calling client and the protobuf message.
pub(super) fn split_client<T>(request: Request<T>) -> Result<(ClientId, T), Status> {
    Ok((client_id(request.metadata().as_ref())?, request.into_inner()))
}

/// Reads the calling client from `x-client-id`. An invalid name is refused, not replaced by the default: messages must
/// not be stored under a different client than the caller expects.
pub(super) fn client_id(headers: &HeaderMap) -> Result<ClientId, Status> {
    let mut names = headers.get_all(CLIENT_ID).iter();
    match (names.next(), names.next()) {
        (None, _) => Ok(ClientId::new(DEFAULT_CLIENT)),
        (Some(_), Some(_)) => Err(errors::invalid_field(CLIENT_ID, "is given more than once")),
        (Some(name), None) => match name.to_str() {
            Ok(name) if is_client_name(name) => Ok(ClientId::new(name)),
            _ => Err(errors::invalid_field(
                CLIENT_ID,
                "is not 1 to 64 characters of A-Z, a-z, 0-9, \".\", \"_\" and \"-\"",
            )),
        },
    }
}

/// Reads the client, the correlation ID and the trace context of a call.
pub(super) fn caller(headers: &HeaderMap) -> Result<Caller, Status> {
    let client = client_id(headers)?;
    let trace = telemetry::context_for_new_message(headers);
    Ok(Caller { client, correlation_id: correlation_id(headers, &trace), trace })
}

/// Returns the correlation ID from the call's metadata, or the trace ID if there is none. An invalid value is ignored:
/// a proxy may have added it, which is no reason to refuse an email.
pub(super) fn correlation_id(headers: &HeaderMap, trace: &TraceContext) -> Option<String> {
    for name in CORRELATION_ID_HEADERS {
        if let Some(value) = headers.get(name)
            && let Ok(text) = value.to_str()
            && is_correlation_id(text.trim())
        {
            return Some(text.trim().to_owned());
        }
    }
    telemetry::trace_id(trace).map(str::to_owned)
}

/// Reads the ID of the one message that a call is about, and records it in the call's span.
pub(super) fn read_id(text: &str) -> Result<MessageId, Status> {
    let id = parse_id(text)?;
    record_id(id);
    Ok(id)
}

fn record_id(id: MessageId) {
    tracing::Span::current().record("messaging.message.id", tracing::field::display(id));
}

pub(super) fn parse_id(text: &str) -> Result<MessageId, Status> {
    text.parse::<MessageId>().map_err(|error| errors::invalid_field("message_id", format!("is {error}")))
}

/// The maximum number of requests in a batch, and of message IDs or statuses in one request.
pub(super) const MAX_ENTRIES: usize = 1_000;

/// Refuses an empty list, and one that is too long.
pub(super) fn check_count(field: &str, count: usize) -> Result<(), Status> {
    match count {
        0 => Err(errors::invalid_field(field, "is empty")),
        1..=MAX_ENTRIES => Ok(()),
        _ => Err(errors::invalid_field(field, format!("has {count} entries; the limit is {MAX_ENTRIES}"))),
    }
}

/// The state that all gRPC services share.
#[derive(Clone)]
pub struct ApiContext {
    pub store: Store,
    pub intake: Intake,
    pub statuses: StatusLookup,
    pub operator: Operator,
    /// How many `WatchStatus` calls may be open concurrently. The same limit applies separately to `StreamEvents`
    /// calls.
    pub max_watchers: usize,
    /// The memory budget that all requests and responses share.
    pub memory: MemoryBudget,
}

impl ApiContext {
    /// Builds the response to a read-only call. A large response counts against the memory budget until it is sent, and
    /// is refused if it does not fit.
    pub(super) fn reply_within_budget<T: prost::Message>(&self, answer: T) -> Reply<T> {
        // The response is in memory twice: as a struct, and encoded.
        let memory = self.memory.reserve_answer(2 * answer.encoded_len()).map_err(|_| errors::memory_full())?;
        Ok(with_memory(answer, memory))
    }

    /// Like [`read_id`], for a request that names its message either by ID or by an idempotency key of the client.
    pub(super) async fn resolve_id(&self, client: &ClientId, message_id: &str, key: &str) -> Result<MessageId, Status> {
        match (message_id, key) {
            ("", "") => Err(errors::invalid_field("message_id", "is missing; set it or idempotency_key")),
            (_, "") => read_id(message_id),
            ("", _) => Box::pin(self.find_id_by_key(client, key)).await,
            _ => Err(errors::invalid_field("idempotency_key", "is set together with message_id; set only one of them")),
        }
    }

    async fn find_id_by_key(&self, client: &ClientId, key: &str) -> Result<MessageId, Status> {
        if !is_idempotency_key(key) {
            let description = format!("is not up to {MAX_IDEMPOTENCY_KEY_BYTES} bytes without control characters");
            return Err(errors::invalid_field("idempotency_key", description));
        }
        let id = self.store.outbox.find_id_by_key(client, key).await.or_status()?.ok_or_else(errors::key_not_found)?;
        record_id(id);
        Ok(id)
    }

    /// Builds the status response for `requested_id`. If that ID belongs to a duplicate request, `message` is the
    /// message that it duplicates, and `duplicate_of` names it.
    pub(super) fn status_response(
        &self,
        requested_id: MessageId,
        message: MessageStatus,
        result: MessageResult,
        now: OffsetDateTime,
    ) -> pb::GetStatusResponse {
        let waiting_for = self.statuses.waiting_for(&message, &result, now);
        let duplicate_of = if requested_id == message.id { String::new() } else { message.id.to_string() };
        let response = to_proto::message_status(MessageStatus { id: requested_id, ..message }, result, waiting_for);
        pb::GetStatusResponse { duplicate_of, ..response }
    }

    /// The error for a message that this client does not have. If the client uses the SQL function and the ID is
    /// recent, the error says that Postrider may not have read the request yet.
    pub(super) fn not_found(&self, client: &ClientId, id: MessageId) -> Status {
        if self.intake.may_still_arrive(client, id) {
            errors::message_not_yet_read(id)
        } else {
            self.statuses.not_found(id, "this client").into_status()
        }
    }
}

#[cfg(test)]
mod tests {
    use http::{HeaderName, HeaderValue};
    use tonic_types::StatusExt as _;

    use super::*;

    fn headers(pairs: &[(&'static str, &str)]) -> HeaderMap {
        let mut headers = HeaderMap::new();
        for (name, value) in pairs {
            headers.append(HeaderName::from_static(name), HeaderValue::from_bytes(value.as_bytes()).expect("a value"));
        }
        headers
    }

    #[test]
    fn valid_client_names_are_accepted() {
        let longest = "a".repeat(64);
        for (name, expected) in [("orders", "orders"), ("Team-1_x.y", "Team-1_x.y"), (&longest, &longest)] {
            assert_eq!(client_id(&headers(&[(CLIENT_ID, name)])).expect("a client").as_str(), expected);
        }
        assert_eq!(client_id(&HeaderMap::new()).expect("a client").as_str(), "default");
    }

    #[test]
    fn invalid_client_names_are_refused() {
        let too_long = "a".repeat(65);
        let cases: [&[(&str, &str)]; 6] = [
            &[(CLIENT_ID, "")],
            &[(CLIENT_ID, "two words")],
            &[(CLIENT_ID, "café")],
            &[(CLIENT_ID, "a/b")],
            &[(CLIENT_ID, &too_long)],
            &[(CLIENT_ID, "one"), (CLIENT_ID, "two")],
        ];
        for case in cases {
            let status = client_id(&headers(case)).expect_err("refused");
            let details = status.get_error_details();
            assert_eq!(details.bad_request().expect("BadRequest").field_violations[0].field, "x-client-id", "{case:?}");
        }
    }

    #[test]
    fn the_correlation_id_is_the_first_valid_one() {
        let trace = TraceContext {
            traceparent: "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01".into(),
            tracestate: String::new(),
        };
        let too_long = "x".repeat(129);
        type Case<'a> = (&'a [(&'static str, &'a str)], &'a TraceContext, Option<&'a str>);
        let cases: [Case<'_>; 8] = [
            (&[("x-correlation-id", "c-1"), ("x-request-id", "r-1")], &trace, Some("c-1")),
            (&[("x-request-id", "r-1")], &trace, Some("r-1")),
            (&[("x-correlation-id", "é"), ("x-request-id", "r-1")], &trace, Some("r-1")),
            (&[("x-correlation-id", &too_long)], &trace, Some("4bf92f3577b34da6a3ce929d0e0e4736")),
            (&[("x-correlation-id", "a\tb")], &trace, Some("4bf92f3577b34da6a3ce929d0e0e4736")),
            (&[("x-correlation-id", "  ")], &trace, Some("4bf92f3577b34da6a3ce929d0e0e4736")),
            (&[], &trace, Some("4bf92f3577b34da6a3ce929d0e0e4736")),
            (&[], &TraceContext::default(), None),
        ];
        for (metadata, trace, expected) in cases {
            assert_eq!(correlation_id(&headers(metadata), trace).as_deref(), expected, "{metadata:?}");
        }
    }
}
