//! W3C trace contexts (<https://www.w3.org/TR/trace-context/>), and the spans of calls, rounds and attempts. The fields
//! of all spans are declared here and in `delivery_spans.rs`, so that no email content gets into a span.

use std::{
    str::FromStr,
    sync::atomic::{AtomicBool, Ordering},
};

use http::HeaderMap;
use opentelemetry::{
    Context, KeyValue,
    trace::{SpanContext, SpanId, TraceContextExt, TraceFlags, TraceId, TraceState},
};
use postrider_email::{
    delivery::{Outcome, OutcomeClass, ProviderName, Round, Skip},
    message::{ClientId, Message, TraceContext},
};
use postrider_primitives::rfc3339;
use tracing::{Span, field};
use tracing_opentelemetry::OpenTelemetrySpanExt;

/// The longest `tracestate` that is accepted. The W3C standard asks vendors to propagate at least this many characters.
const MAX_TRACESTATE_BYTES: usize = 512;

static IS_PROPAGATED: AtomicBool = AtomicBool::new(true);

static IS_EXPORTED: AtomicBool = AtomicBool::new(false);

/// Sets whether spans are exported, and whether trace headers are read and written.
pub(super) fn configure(is_exported: bool, is_propagated: bool) {
    IS_EXPORTED.store(is_exported, Ordering::Relaxed);
    IS_PROPAGATED.store(is_propagated, Ordering::Relaxed);
}

pub fn is_exported() -> bool {
    IS_EXPORTED.load(Ordering::Relaxed)
}

fn is_propagated() -> bool {
    IS_PROPAGATED.load(Ordering::Relaxed)
}

/// Returns the trace context to store with a message. If spans are exported, it is the context of the call's span,
/// which continues the caller's trace. Otherwise it is the caller's context if that is valid, or else a generated one,
/// so that every message can be found by a trace ID. Call it once per call, within the call's span.
pub fn context_for_new_message(headers: &HeaderMap) -> TraceContext {
    let call = Span::current();
    let context = match span_context(&call).or_else(|| caller_context(headers)) {
        Some(context) => to_stored_context(&context),
        None => generate_context(),
    };
    call.record("trace_id", trace_id_for_log(&context));
    context
}

/// Returns the context to store for a caller that gave this one without a call; `None` if it is invalid.
pub fn valid_context(context: &TraceContext) -> Option<TraceContext> {
    parse(context).filter(|_| is_propagated()).as_ref().map(to_stored_context)
}

/// Returns the trace ID to record as a span field, so that log lines show it. Returns `None` if spans are exported,
/// since the log formatter then reads the ID from the span's OpenTelemetry context.
fn trace_id_for_log(context: &TraceContext) -> Option<&str> {
    if is_exported() { None } else { trace_id(context) }
}

/// The trace id, 32 hexadecimal digits; `None` if the context is invalid.
pub fn trace_id(context: &TraceContext) -> Option<&str> {
    parse(context).and_then(|_| context.traceparent.get(3..35))
}

/// The context in the headers of a call.
fn caller_context(headers: &HeaderMap) -> Option<SpanContext> {
    if !is_propagated() {
        return None;
    }
    let mut parents = headers.get_all("traceparent").iter();
    let (Some(parent), None) = (parents.next(), parents.next()) else { return None };
    let states: Vec<&str> = headers.get_all("tracestate").iter().filter_map(|value| value.to_str().ok()).collect();
    parse(&TraceContext { traceparent: parent.to_str().ok()?.trim().to_owned(), tracestate: states.join(",") })
}

/// The context of a span, if spans are exported.
fn span_context(span: &Span) -> Option<SpanContext> {
    let context = span.context().span().span_context().clone();
    context.is_valid().then_some(context)
}

/// Parses a context. A `tracestate` that is invalid or too long is left out, as the standard says.
pub(super) fn parse(context: &TraceContext) -> Option<SpanContext> {
    let (trace, span, flags) = split_traceparent(&context.traceparent)?;
    let state = match context.tracestate.len() {
        1..=MAX_TRACESTATE_BYTES => TraceState::from_str(&context.tracestate).unwrap_or_default(),
        _ => TraceState::default(),
    };
    let context = SpanContext::new(
        TraceId::from_hex(trace).ok()?,
        SpanId::from_hex(span).ok()?,
        TraceFlags::new(u8::from_str_radix(flags, 16).ok()?) & TraceFlags::SAMPLED,
        true,
        state,
    );
    context.is_valid().then_some(context)
}

/// Splits a `traceparent` into trace ID, span ID and flags. Versions after 00 may have more fields.
fn split_traceparent(traceparent: &str) -> Option<(&str, &str, &str)> {
    let mut fields = traceparent.split('-');
    let (version, trace, span, flags) = (fields.next()?, fields.next()?, fields.next()?, fields.next()?);
    let is_well_formed = is_hex(version, 2) && is_hex(trace, 32) && is_hex(span, 16) && is_hex(flags, 2);
    let is_valid_version = version != "ff" && (version != "00" || fields.next().is_none());
    if is_well_formed && is_valid_version { Some((trace, span, flags)) } else { None }
}

/// Whether the text consists of exactly this many hexadecimal digits in lower case.
fn is_hex(text: &str, digits: usize) -> bool {
    text.len() == digits && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

/// The header `traceparent` for a context.
fn format_traceparent(context: &SpanContext) -> String {
    format!(
        "00-{}-{}-{:02x}",
        context.trace_id(),
        context.span_id(),
        (context.trace_flags() & TraceFlags::SAMPLED).to_u8()
    )
}

fn to_stored_context(context: &SpanContext) -> TraceContext {
    TraceContext { traceparent: format_traceparent(context), tracestate: context.trace_state().header() }
}

/// Generates a context that belongs to no span. It has the sampled flag, so that downstream services that honour
/// the flag record the trace.
fn generate_context() -> TraceContext {
    let (trace, span) = (rand::random::<u128>().max(1), rand::random::<u64>().max(1));
    TraceContext { traceparent: format!("00-{trace:032x}-{span:016x}-01"), tracestate: String::new() }
}

/// The span of a call to the server, a child of the caller's span. `system` is the protocol, and `method` the full
/// name, `package.Service/Method`.
///
/// The fields `messaging.message.id` and `postrider.correlation_id` are recorded during the call, and `rpc.status_code`
/// at its end. `otel.status_code` and `error.type` are recorded only for server errors.
pub fn server_span(system: &'static str, method: &str, headers: &HeaderMap) -> Span {
    let span = tracing::info_span!(
        "call",
        otel.name = method,
        otel.kind = "server",
        otel.status_code = field::Empty,
        rpc.system.name = system,
        rpc.method = method,
        rpc.status_code = field::Empty,
        error.type = field::Empty,
        messaging.message.id = field::Empty,
        postrider.correlation_id = field::Empty,
        trace_id = field::Empty,
    );
    if let Some(caller) = caller_context(headers) {
        span.record("trace_id", trace_id_for_log(&to_stored_context(&caller)));
        set_remote_parent(&span, caller);
    }
    span
}

/// The span of an email that is submitted by SMTP, from its final dot to the reply. It begins a trace.
///
/// Its empty fields are recorded later, as in a [`server_span`]. The field `code` gets the SMTP reply code.
pub fn submission_span(client: &ClientId) -> Span {
    tracing::info_span!(
        parent: None,
        "submission",
        otel.kind = "server",
        otel.status_code = field::Empty,
        error.type = field::Empty,
        network.protocol.name = "smtp",
        messaging.message.id = field::Empty,
        postrider.correlation_id = field::Empty,
        postrider.client = client.as_str(),
        code = field::Empty,
        trace_id = field::Empty,
    )
}

/// The span of one round, in which a message is offered to the providers of this chain. It is a child of the span that
/// accepted the message, and also links to it. That span's context is stored with the message, so rounds belong to the
/// caller's trace even days later and after a restart.
pub fn round_span(message: &Message, chain: &str) -> Span {
    let span = tracing::info_span!(
        parent: None,
        "dispatch",
        otel.kind = "consumer",
        otel.status_code = field::Empty,
        error.type = field::Empty,
        messaging.system.name = "postrider",
        messaging.operation.type = "process",
        messaging.operation.name = "dispatch",
        messaging.destination.name = chain,
        messaging.message.id = %message.id,
        postrider.correlation_id = message.correlation_id,
        postrider.client = message.client.as_str(),
        postrider.priority = message.priority.as_str(),
        trace_id = trace_id_for_log(&message.trace),
    );
    continue_trace(&span, message);
    span
}

/// The span of one attempt, a child of its round.
pub fn attempt_span(message: &Message, provider: &ProviderName) -> Span {
    let has_no_parent = Span::current().is_none();
    let span = tracing::info_span!(
        "attempt",
        otel.kind = "client",
        otel.status_code = field::Empty,
        error.type = field::Empty,
        messaging.message.id = %message.id,
        postrider.correlation_id = message.correlation_id,
        postrider.client = message.client.as_str(),
        postrider.provider = provider.as_str(),
        outcome = field::Empty,
        code = field::Empty,
        trace_id = trace_id_for_log(&message.trace),
    );
    if has_no_parent {
        continue_trace(&span, message);
    }
    span
}

/// Adds an event for each provider that was skipped, with the reason.
pub fn record_skips(span: &Span, skipped: &[Skip]) {
    for Skip { provider, reason, until, cause } in skipped {
        let mut attributes = vec![
            KeyValue::new("postrider.provider", provider.as_str().to_owned()),
            KeyValue::new("reason", reason.to_string()),
        ];
        if let Some(until) = until.time().and_then(|until| rfc3339::exact(until).ok()) {
            attributes.push(KeyValue::new("until", until));
        }
        attributes.extend(cause.as_ref().map(|cause| KeyValue::new("cause", cause.to_string())));
        span.add_event("provider skipped", attributes);
    }
}

/// Adds an event to the current attempt: the provider replied with this code. `stage` names the event: it is a step of
/// the SMTP dialogue, or `http.response`.
pub fn record_provider_reply(stage: &'static str, code: u16) {
    if is_exported() {
        Span::current().add_event(stage, vec![KeyValue::new("code", i64::from(code))]);
    }
}

/// Records how an attempt ended: its class and the provider's code. The provider's text is left out, since it may hold
/// addresses.
pub fn end_attempt(span: &Span, outcome: &Outcome) {
    let Some(verdict) = outcome.overall_verdict() else { return };
    span.record("outcome", verdict.class.as_str());
    span.record("code", verdict.code.as_str());
    mark_if_error(span, verdict.class);
}

/// Records how the current round ended. Only the class of the last attempt counts, so that a successful failover is not
/// an error. If no provider could be used, records why each provider was skipped.
pub fn end_round(round: &Round) {
    let span = Span::current();
    let Some(last_attempt) = round.attempts.last() else { return record_skips(&span, &round.skipped) };
    if let Some(verdict) = last_attempt.outcome.overall_verdict() {
        mark_if_error(&span, verdict.class);
    }
}

/// Marks a span as an error if the provider, or our account with it, failed. A refused or deferred recipient or message
/// is a normal answer: there is nothing to repair.
fn mark_if_error(span: &Span, class: OutcomeClass) {
    let is_error = match class {
        OutcomeClass::Unavailable
        | OutcomeClass::Throttled
        | OutcomeClass::QuotaUsedUp
        | OutcomeClass::Misconfigured
        | OutcomeClass::OutcomeUnknown => true,
        OutcomeClass::Accepted
        | OutcomeClass::RecipientRejected
        | OutcomeClass::MessageRejected
        | OutcomeClass::Declined
        | OutcomeClass::Deferred => false,
    };
    if is_error {
        span.record("otel.status_code", "ERROR");
        span.record("error.type", class.as_str());
    }
}

/// Returns the `traceparent` header to send with an attempt. It names the attempt's span if spans are exported, and
/// otherwise the message's stored context. It is empty if trace headers are turned off or there is no context.
pub fn traceparent(span: &Span, message: &Message) -> String {
    if !is_propagated() {
        return String::new();
    }
    match span_context(span) {
        Some(context) => format_traceparent(&context),
        None => message.trace.traceparent.clone(),
    }
}

/// Makes a span part of the trace in which the message was accepted.
fn continue_trace(span: &Span, message: &Message) {
    if let Some(parent) = parse(&message.trace) {
        span.add_link(parent.clone());
        set_remote_parent(span, parent);
    }
}

/// Sets the parent to a span that belongs to another process or has already ended.
fn set_remote_parent(span: &Span, parent: SpanContext) {
    // The error is ignored: this fails only if spans are not exported, and then no parent is needed.
    span.set_parent(Context::new().with_remote_span_context(parent)).ok();
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use http::{HeaderName, HeaderValue};

    use super::*;

    const PARENT: &str = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

    fn headers(pairs: &[(&'static str, &str)]) -> HeaderMap {
        let mut headers = HeaderMap::new();
        for &(name, value) in pairs {
            headers.append(HeaderName::from_static(name), HeaderValue::from_str(value).unwrap());
        }
        headers
    }

    #[test]
    fn a_callers_context_is_kept_as_it_came() {
        let context =
            context_for_new_message(&headers(&[("traceparent", PARENT), ("tracestate", "a=1"), ("tracestate", "b=2")]));
        assert_eq!(context, TraceContext { traceparent: PARENT.into(), tracestate: "a=1,b=2".into() });
        assert_eq!(trace_id(&context), Some("0af7651916cd43dd8448eb211c80319c"));
    }

    #[test]
    fn unknown_fields_of_later_versions_are_ignored() {
        let context = context_for_new_message(&headers(&[("traceparent", &format!("cc{}-more", &PARENT[2..]))]));
        assert_eq!(context.traceparent, PARENT);
    }

    #[test]
    fn a_context_that_is_not_valid_is_replaced_by_a_new_one() {
        for parent in [
            "",
            "nonsense",
            "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331",
            "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01-more",
            "ff-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
            "00-0AF7651916CD43DD8448EB211C80319C-b7ad6b7169203331-01",
            "00-00000000000000000000000000000000-b7ad6b7169203331-01",
            "00-0af7651916cd43dd8448eb211c80319c-0000000000000000-01",
            "00-+af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
            "00-f7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
        ] {
            let context = context_for_new_message(&headers(&[("traceparent", parent), ("tracestate", "a=1")]));
            let id = trace_id(&context).unwrap_or_else(|| panic!("{parent:?} gave {context:?}"));
            assert_ne!(id, "0af7651916cd43dd8448eb211c80319c", "{parent:?}");
            assert_eq!(context.tracestate, "", "{parent:?}");
        }
    }

    #[test]
    fn two_traceparent_headers_are_ignored() {
        let context = context_for_new_message(&headers(&[("traceparent", PARENT), ("traceparent", PARENT)]));
        assert_ne!(trace_id(&context), Some("0af7651916cd43dd8448eb211c80319c"));
    }

    #[test]
    fn a_tracestate_that_is_not_valid_or_too_long_is_left_out() {
        for state in ["no equals sign".to_owned(), format!("a={}", "x".repeat(600))] {
            let context = context_for_new_message(&headers(&[("traceparent", PARENT), ("tracestate", &state)]));
            assert_eq!(context, TraceContext { traceparent: PARENT.into(), tracestate: String::new() });
        }
    }

    #[test]
    fn a_call_without_a_context_gets_a_trace_of_its_own() {
        let (a, b) = (context_for_new_message(&HeaderMap::new()), context_for_new_message(&HeaderMap::new()));
        assert!(trace_id(&a).is_some());
        assert_ne!(trace_id(&a), trace_id(&b));
        assert_eq!(trace_id(&TraceContext::default()), None);
    }
}
