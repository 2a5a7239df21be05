//! Formats single values of the API for all commands: the names of enums, times, and texts that may be empty.

use postrider_primitives::rfc3339;
use postrider_proto::v1;
use serde_json::Value;
use time::OffsetDateTime;

/// The name of a status without its prefix.
pub(super) fn status_name(status: i32) -> &'static str {
    enum_name(v1::Status::try_from(status).unwrap_or_default().as_str_name(), "STATUS_")
}

/// An enum name without its prefix; a dash if it is unspecified.
pub(super) fn enum_name(name: &'static str, prefix: &str) -> &'static str {
    specified_name(name, prefix).unwrap_or("-")
}

/// An enum name without its prefix; `None` if it is unspecified.
pub(super) fn specified_name(name: &'static str, prefix: &str) -> Option<&'static str> {
    name.strip_prefix(prefix).filter(|name| *name != "UNSPECIFIED")
}

/// A time as RFC 3339, to the millisecond; empty if there is none.
pub(super) fn time_text(timestamp: Option<prost_types::Timestamp>) -> String {
    let Some(time) = timestamp.and_then(to_date_time) else { return String::new() };
    rfc3339::milliseconds(time).unwrap_or_default()
}

pub(super) fn to_date_time(timestamp: prost_types::Timestamp) -> Option<OffsetDateTime> {
    let time = OffsetDateTime::from_unix_timestamp(timestamp.seconds).ok()?;
    time.replace_nanosecond(timestamp.nanos.try_into().ok()?).ok()
}

/// Like `time_text`, but always with three decimals, so that the times in a column have the same width.
pub(super) fn time_cell(timestamp: Option<prost_types::Timestamp>) -> String {
    let text = time_text(timestamp);
    let Some(text) = text.strip_suffix('Z') else { return String::new() };
    let (seconds, fraction) = text.split_once('.').unwrap_or((text, ""));
    format!("{seconds}.{fraction:0<3}Z")
}

/// A text as JSON; null if it is empty.
pub(super) fn or_null(text: String) -> Value {
    if text.is_empty() { Value::Null } else { Value::String(text) }
}

/// A time without the fraction of its second.
pub(super) fn time_to_second(at: Option<prost_types::Timestamp>) -> String {
    time_text(at.map(|at| prost_types::Timestamp { nanos: 0, ..at }))
}
