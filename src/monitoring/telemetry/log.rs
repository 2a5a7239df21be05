//! The format of log lines, for people or as JSON, and filters for what libraries log.
//!
//! Each line carries the context of its span: the trace ID, correlation ID, message ID, client and provider.

use std::{
    fmt::{self, Write as _},
    time::{Duration, Instant},
};

use opentelemetry::trace::TraceContextExt;
use parking_lot::Mutex;
use postrider_config::LogFormat;
use serde_json::Value;
use time::{OffsetDateTime, format_description::BorrowedFormatItem, macros::format_description};
use tracing::{
    Event, Level, Metadata, Subscriber, dispatcher,
    field::{Field, Visit},
    level_filters::LevelFilter,
    subscriber::Interest,
};
use tracing_opentelemetry::get_otel_context;
use tracing_subscriber::{
    field::RecordFields,
    filter::Targets,
    fmt::{FmtContext, FormatEvent, FormatFields, FormattedFields, format::Writer},
    layer::{Context, Filter},
    registry::LookupSpan,
};

use super::{export_settings::PROTOCOL_HINT, printable::printable};

/// The fields of a span that log lines carry, each with its name in the log.
const CONTEXT_FIELDS: [(&str, &str); 6] = [
    ("trace_id", "trace_id"),
    ("postrider.correlation_id", "correlation_id"),
    ("messaging.message.id", "message_id"),
    ("postrider.client", "client"),
    ("postrider.provider", "provider"),
    ("rpc.method", "method"),
];

/// Enough room for the fields of most spans.
const USUAL_FIELD_BYTES: usize = 256;

/// Stores the [`CONTEXT_FIELDS`] of a span for its log lines, as one `name=value` per line with the value in JSON.
pub(super) struct SpanFields;

impl<'a> FormatFields<'a> for SpanFields {
    fn format_fields<R: RecordFields>(&self, mut writer: Writer<'a>, fields: R) -> fmt::Result {
        let mut lines = String::with_capacity(USUAL_FIELD_BYTES);
        fields.record(&mut FieldWriter(&mut lines));
        writer.write_str(&lines)
    }

    fn add_fields(&self, span: &'a mut FormattedFields<Self>, fields: &tracing::span::Record<'_>) -> fmt::Result {
        fields.record(&mut FieldWriter(&mut span.fields));
        Ok(())
    }
}

struct FieldWriter<'a>(&'a mut String);

impl Visit for FieldWriter<'_> {
    fn record_str(&mut self, field: &Field, value: &str) {
        let Some(&(_, name)) = CONTEXT_FIELDS.iter().find(|(known, _)| *known == field.name()) else { return };
        // Take a fast path: most values need no escaping, and most spans never get a log line.
        let is_plain = value.bytes().all(|byte| byte >= b' ' && byte != b'"' && byte != b'\\');
        if is_plain {
            self.0.extend([name, "=\"", value, "\"\n"]);
        } else {
            self.0.push_str(&format!("{name}={}\n", Value::from(value)));
        }
    }

    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        if CONTEXT_FIELDS.iter().any(|(known, _)| *known == field.name()) {
            self.record_str(field, &format!("{value:?}"));
        }
    }
}

/// The fields of a log line, in their order.
type Fields = Vec<(&'static str, Value)>;

/// Writes an event as a log line.
pub(super) struct LogFormatter(pub(super) LogFormat);

impl<S> FormatEvent<S, SpanFields> for LogFormatter
where
    S: Subscriber + for<'a> LookupSpan<'a>,
{
    fn format_event(&self, ctx: &FmtContext<'_, S, SpanFields>, writer: Writer<'_>, event: &Event<'_>) -> fmt::Result {
        let mut event_fields = EventFields::default();
        event.record(&mut event_fields);
        let EventFields { message, log_target, mut fields } = event_fields;
        add_span_fields(&mut fields, ctx, self.0);
        if let Some(hint) = exporter_hint(event.metadata(), &fields) {
            fields.push(("hint", hint.into()));
        }
        let level = event.metadata().level();
        // Filters name a crate in the same way: see `read_log_filter`.
        let target =
            log_target.as_deref().unwrap_or(event.metadata().target()).replacen("postrider_", "postrider::", 1);
        match self.0 {
            LogFormat::Human => write_human(writer, level, &target, &message, &fields),
            LogFormat::Json => write_json(writer, level, &target, &message, &fields),
        }
    }
}

/// Adds the fields of the spans around the event, except fields that the event already has. The innermost span takes
/// precedence.
fn add_span_fields<S>(fields: &mut Fields, ctx: &FmtContext<'_, S, SpanFields>, format: LogFormat)
where
    S: Subscriber + for<'a> LookupSpan<'a>,
{
    for span in ctx.event_scope().into_iter().flatten() {
        let extensions = span.extensions();
        let Some(span_fields) = extensions.get::<FormattedFields<SpanFields>>() else { continue };
        for (name, value) in span_fields.fields.lines().filter_map(|line| line.split_once('=')) {
            if let Some(&(_, name)) = CONTEXT_FIELDS.iter().find(|(_, known)| *known == name)
                && !has_field(fields, name)
            {
                fields.push((name, serde_json::from_str(value).unwrap_or_default()));
            }
        }
    }
    // If spans are exported, their IDs are not fields: they are in the span's OpenTelemetry context.
    if let Some(span) = ctx.lookup_current()
        && let Some(context) = dispatcher::get_default(|dispatch| get_otel_context(&span.id(), dispatch))
        && context.span().span_context().is_valid()
    {
        if !has_field(fields, "trace_id") {
            fields.push(("trace_id", context.span().span_context().trace_id().to_string().into()));
        }
        if format == LogFormat::Json {
            fields.push(("span_id", context.span().span_context().span_id().to_string().into()));
        }
    }
}

fn has_field(fields: &Fields, name: &str) -> bool {
    fields.iter().any(|(known, _)| *known == name)
}

/// Writes a line for people to read, such as `2026-12-01T13:01:47.473120Z WARN
/// postrider::chain::managed_provider::health_log: circuit opened provider=primary for_ms=5000`.
fn write_human(mut writer: Writer<'_>, level: &Level, target: &str, message: &str, fields: &Fields) -> fmt::Result {
    let (colour, end) = if writer.has_ansi_escapes() { (ansi_colour(*level), "\x1b[0m") } else { ("", "") };
    let mut line = format!("{target}: {message}");
    for (name, value) in fields {
        match value.as_str().filter(|text| is_one_word(text)) {
            Some(word) => write!(line, " {name}={word}")?,
            None => write!(line, " {name}={value}")?,
        }
    }
    writeln!(writer, "{} {colour}{level:>5}{end} {}", now(), printable(&line))
}

fn ansi_colour(level: Level) -> &'static str {
    match level {
        Level::ERROR => "\x1b[31m",
        Level::WARN => "\x1b[33m",
        Level::INFO => "\x1b[32m",
        _ => "\x1b[34m",
    }
}

/// Writes a line as one flat JSON object.
fn write_json(mut writer: Writer<'_>, level: &Level, target: &str, message: &str, fields: &Fields) -> fmt::Result {
    let target = Value::from(target);
    let message = Value::from(message);
    let mut line = format!(r#"{{"timestamp":"{}","level":"{level}","message":{message},"target":{target}"#, now());
    for (name, value) in fields {
        write!(line, ",{}:{value}", Value::from(*name))?;
    }
    writeln!(writer, "{}}}", printable(&line))
}

fn now() -> String {
    const TIME: &[BorrowedFormatItem<'_>] =
        format_description!("[year]-[month]-[day]T[hour]:[minute]:[second].[subsecond digits:6]Z");
    OffsetDateTime::now_utc().format(TIME).unwrap_or_default()
}

/// Whether a value needs no quotes: nothing in it looks like another field or another line.
fn is_one_word(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| !c.is_whitespace() && !c.is_control() && c != '"' && c != '=')
}

/// The message and the fields of an event.
#[derive(Default)]
struct EventFields {
    message: String,
    /// The real target of an event that a library logged through the `log` crate.
    log_target: Option<String>,
    fields: Fields,
}

impl EventFields {
    fn add(&mut self, field: &Field, value: impl Into<Value>) {
        match (field.name(), value.into()) {
            ("message", Value::String(text)) => self.message = text,
            ("log.target", Value::String(text)) => self.log_target = Some(text),
            (name, _) if name.starts_with("log.") => {}
            // sqlx logs the full SQL text in this field. Drop it: its first words are in the field `summary`.
            ("db.statement", _) => {}
            (name, value) => self.fields.push((name, value)),
        }
    }
}

impl Visit for EventFields {
    fn record_f64(&mut self, field: &Field, value: f64) {
        self.add(field, value);
    }

    fn record_i64(&mut self, field: &Field, value: i64) {
        self.add(field, value);
    }

    fn record_u64(&mut self, field: &Field, value: u64) {
        self.add(field, value);
    }

    fn record_bool(&mut self, field: &Field, value: bool) {
        self.add(field, value);
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.add(field, value);
    }

    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        self.add(field, format!("{value:?}"));
    }
}

/// How often the exporter's own warnings are logged. An unreachable collector causes one every few seconds.
const EXPORTER_WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// Selects only Postrider's own spans for export. Spans of the exporter's connection would cause more spans with each
/// export, and spans of libraries may contain private data that Postrider's spans leave out.
pub(super) fn exported_spans_filter() -> Targets {
    Targets::new().with_target("postrider", Level::INFO)
}

/// Drops the line that the `object_store` crate logs for each retry. Postrider itself logs a request to the content
/// store that has failed.
pub(super) fn store_retries_filter() -> Targets {
    Targets::new().with_default(Level::TRACE).with_target("object_store", Level::WARN)
}

/// Limits the OpenTelemetry exporter's own log lines to one warning or error per interval, and drops its lines of lower
/// levels. It also drops the warning that an export failed, since the error that follows names the cause.
#[derive(Default)]
pub(super) struct RateLimitFilter {
    last: Mutex<Option<Instant>>,
    are_spans_exported: bool,
}

impl RateLimitFilter {
    pub(super) fn new(are_spans_exported: bool) -> Self {
        Self { are_spans_exported, ..Self::default() }
    }

    fn try_take_permit(&self, now: Instant) -> bool {
        let mut last = self.last.lock();
        let due = last.is_none_or(|last| now.duration_since(last) >= EXPORTER_WARNING_INTERVAL);
        if due {
            *last = Some(now);
        }
        due
    }
}

fn is_from_exporter(metadata: &Metadata<'_>) -> bool {
    metadata.target().starts_with("opentelemetry")
}

/// The setting that may end an error of the exporter, which gives the collector's answer only as text.
fn exporter_hint(metadata: &Metadata<'_>, fields: &Fields) -> Option<&'static str> {
    if !is_from_exporter(metadata) {
        return None;
    }
    let mut texts = fields.iter().filter_map(|(_, value)| value.as_str());
    let is_unsupported = texts.any(|text| text.contains("code: Unimplemented") || text.contains("code: 404"));
    if is_unsupported && metadata.name() == "PeriodicReader.ExportError" {
        return Some("if the collector takes only traces, set OTEL_METRICS_EXPORTER=none");
    }
    std::env::var_os("OTEL_EXPORTER_OTLP_PROTOCOL").is_none().then_some(PROTOCOL_HINT)
}

fn is_warning(metadata: &Metadata<'_>) -> bool {
    *metadata.level() <= Level::WARN && !metadata.name().starts_with("Export.Failed")
}

/// While spans are exported, `callsite_enabled` never answers `always`. At the level `debug`, sqlx asks whether a
/// statement is logged and then logs nothing. tracing-subscriber keeps that "no", and would apply it to the next line or
/// span that is not checked again.
impl<S> Filter<S> for RateLimitFilter {
    fn callsite_enabled(&self, metadata: &'static Metadata<'static>) -> Interest {
        if !is_from_exporter(metadata) && !self.are_spans_exported {
            return Interest::always();
        }
        if !is_from_exporter(metadata) || is_warning(metadata) { Interest::sometimes() } else { Interest::never() }
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        Some(LevelFilter::TRACE)
    }

    fn enabled(&self, metadata: &Metadata<'_>, _: &Context<'_, S>) -> bool {
        !is_from_exporter(metadata) || is_warning(metadata)
    }

    fn event_enabled(&self, event: &Event<'_>, _: &Context<'_, S>) -> bool {
        !is_from_exporter(event.metadata()) || self.try_take_permit(Instant::now())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_cannot_look_like_other_fields_or_lines() {
        let mut line = String::new();
        let fields = vec![("a", "word".into()), ("b", "x\ny=1".into()), ("c", 7.into()), ("d", "".into())];
        write_human(Writer::new(&mut line), &Level::WARN, "postrider", "it is so", &fields).unwrap();
        assert!(line.ends_with("Z  WARN postrider: it is so a=word b=\"x\\ny=1\" c=7 d=\"\"\n"), "{line}");

        let mut line = String::new();
        write_json(Writer::new(&mut line), &Level::INFO, "postrider", "\"so\"", &fields).unwrap();
        let read: Value = serde_json::from_str(&line).unwrap();
        assert_eq!((read["message"].as_str(), read["b"].as_str()), (Some("\"so\""), Some("x\ny=1")));
        assert!(line.starts_with("{\"timestamp\":\"2") && line.ends_with("}\n"), "{line}");
    }

    #[test]
    fn lines_contain_no_terminal_control_characters() {
        let (message, fields) = ("a\u{9b}31m", vec![("b", "c\u{202e}d".into()), ("e", "\u{7f} f".into())]);
        let mut line = String::new();
        write_human(Writer::new(&mut line), &Level::WARN, "postrider", message, &fields).unwrap();
        let shown = "Z  WARN postrider: a\\u009b31m b=c\\u202ed e=\"\\u007f f\"\n";
        assert!(line.ends_with(shown), "{line:?}");

        let mut line = String::new();
        write_json(Writer::new(&mut line), &Level::WARN, "postrider", message, &fields).unwrap();
        assert!(!line.contains(['\u{7f}', '\u{9b}', '\u{202e}']), "{line:?}");
        let read: Value = serde_json::from_str(&line).unwrap();
        assert_eq!((&read["message"], &read["b"], &read["e"]), (&message.into(), &fields[0].1, &fields[1].1));
    }

    #[test]
    fn the_exporters_warnings_are_let_through_once_per_interval() {
        let (filter, start) = (RateLimitFilter::default(), Instant::now());
        assert!(filter.try_take_permit(start));
        assert!(!filter.try_take_permit(start + EXPORTER_WARNING_INTERVAL / 2));
        assert!(filter.try_take_permit(start + EXPORTER_WARNING_INTERVAL));
        assert!(!filter.try_take_permit(start + EXPORTER_WARNING_INTERVAL));
    }
}
