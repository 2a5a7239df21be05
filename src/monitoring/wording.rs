//! Formats numbers, durations and API enum values for people to read.

mod subjects;

use std::time::Duration;

use postrider_email::{
    delivery::{OutcomeClass, Status},
    filter::QUEUED,
};
use postrider_primitives::plural;
use time::OffsetDateTime;

pub use subjects::{SubjectCounts, uncompared_subjects};

/// The fields that a search covers, as told to the user when nothing is found.
pub const SEARCHED_FIELDS: &str = "subjects, senders, recipients, attachments' file names, \
    metadata, tags, document types, keys and IDs";

/// What else to tell the user when a search finds nothing.
pub const HIDDEN_SUBJECTS: &str =
    "subjects that are shown as (hidden), and words shown as ****, are hidden from a search too";

/// The name of this process's host.
pub fn host() -> String {
    hostname::get().unwrap_or_default().to_string_lossy().into_owned()
}

/// Turns an API enum value, or a comma-separated list of them, into a label: `NOT_YET_SENT` becomes "Not yet sent".
pub fn label(values: &str) -> String {
    let labels: Vec<String> = values.split(',').map(value_in_words).collect();
    capitalized(&labels.join(", "))
}

fn value_in_words(value: &str) -> String {
    match Status::parse(&value.to_ascii_uppercase()) {
        Some(Status::SuccessSent) => "sent".to_owned(),
        Some(Status::RequiredResend) => "waiting to retry".to_owned(),
        Some(Status::FailedNotRetryable) => "rejected".to_owned(),
        None if value.eq_ignore_ascii_case(OutcomeClass::Declined.as_str()) => "declined".to_owned(),
        None if value.eq_ignore_ascii_case(QUEUED) => "pending".to_owned(),
        None if value.eq_ignore_ascii_case("IP") => "IP address".to_owned(),
        _ => value.to_lowercase().replace("failed_", "failed: ").replace('_', " "),
    }
}

pub fn capitalized(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map(|first| first.to_uppercase().chain(letters).collect()).unwrap_or_default()
}

/// Introduces the API's field `waiting_for`, which names a thing or is a clause about a provider: "waiting for a free
/// dispatcher", "waiting because provider main is turned off".
pub fn waiting(reason: &str) -> String {
    let is_thing = ["a ", "the ", "its ", "round ", "manual action"].iter().any(|start| reason.starts_with(start));
    format!("waiting {} {reason}", if is_thing { "for" } else { "because" })
}

/// Formats a number with thousands separators: "1,234,567".
pub fn number(number: u64) -> String {
    if number < 1_000 { number.to_string() } else { format!("{},{:03}", self::number(number / 1_000), number % 1_000) }
}

/// Formats a number with fewer decimals the larger it is: `0.05`, `2.5`, `12,345`.
pub fn decimal(value: f64) -> String {
    if value < 10.0 {
        let scale = if value < 1.0 { 100.0 } else { 10.0 };
        return ((value * scale).round() / scale).to_string();
    }
    number(value.round() as u64)
}

/// Formats a share from 0 to 1 as a percentage. It is rounded down, so that 98.996 % does not seem to meet 99 %.
pub fn share(share: f64) -> String {
    format!("{}%", (share * 1e4 + 1e-9).floor() / 100.0)
}

/// Formats milliseconds as `85 ms` or `1.2 s`.
pub fn milliseconds(value: f64) -> String {
    if value.round() < 1e3 { format!("{} ms", decimal(value)) } else { format!("{} s", decimal(value / 1e3)) }
}

/// Formats a count with thousands separators and a regular noun: "1 message", "2,000 messages".
pub fn count(count: u64, noun: &str) -> String {
    format!("{} {noun}{}", number(count), plural::form(count, "", "s"))
}

/// Formats a measured delay. Below an hour it keeps its seconds, since whole minutes would be too coarse.
pub fn delay(delay: Duration) -> String {
    match delay.as_secs() {
        ..60 => milliseconds(delay.as_secs_f64() * 1e3),
        seconds @ ..3_600 if !seconds.is_multiple_of(60) => format!("{} min {} s", seconds / 60, seconds % 60),
        _ => duration(delay),
    }
}

/// Formats a duration in its largest units, such as "59 s", "1 h 2 min" or "3 days".
pub fn duration(duration: Duration) -> String {
    match duration.as_secs() {
        ..10 => milliseconds(duration.as_secs_f64() * 1e3),
        seconds @ ..60 => format!("{seconds} s"),
        seconds @ ..3_600 => format!("{} min", seconds / 60),
        seconds @ ..172_800 => format!("{} h {} min", seconds / 3_600, seconds / 60 % 60),
        seconds => format!("{} days", seconds / 86_400),
    }
}

/// Formats the time for which something is kept, in days if it is at least one.
pub fn retention(kept: Duration) -> String {
    match kept.as_secs() / 86_400 {
        0 => duration(kept),
        days => count(days, "day"),
    }
}

/// Says how many copies an email has, in lowercase.
pub fn sent_again(copies: u64) -> String {
    if copies == 1 { "sent again".to_owned() } else { format!("sent again {copies} times") }
}

/// Says how far back a list of messages goes, in lowercase and without a full stop.
pub fn list_horizon(kept: Duration) -> String {
    format!(
        "finished messages are kept for {} (retention.finished); for older ones, ask your provider",
        retention(kept)
    )
}

/// Formats the time between two moments as a [`duration`] of at least one second.
pub fn age(time: OffsetDateTime, now: OffsetDateTime) -> String {
    duration(Duration::from_secs((now - time).whole_seconds().unsigned_abs().max(1)))
}

/// Says how many recipients were taken over from another provider; `None` if there were none.
pub fn saved_by_failover(recipients: u64) -> Option<String> {
    let emails = count(recipients, "email");
    (recipients > 0).then(|| format!("Failover has saved {emails} in the last 7 days, counting each recipient."))
}

/// Returns a warning that lists the running versions of Postrider, or `None` unless there are several. `versions` has
/// each version with its number of processes.
///
/// Mixed versions are not reported as a problem, because operators would then get a notice during every rolling
/// upgrade.
pub fn mixed_versions<'a>(versions: impl IntoIterator<Item = (&'a str, u64)>) -> Option<String> {
    let versions: Vec<String> = versions
        .into_iter()
        .map(|(version, processes)| format!("{version} ({})", plural::counted(processes, "process", "processes")))
        .collect();
    if versions.len() < 2 {
        return None;
    }
    let list = versions.join(", ");
    Some(format!("Different versions are running: {list}. Finish the upgrade before you use what an older one lacks."))
}

/// Cuts a text after `max_chars` characters, and marks the cut with an ellipsis.
pub fn shorten(text: &str, max_chars: usize) -> String {
    match text.char_indices().nth(max_chars) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_have_groups_of_three_digits() {
        assert_eq!([0, 999, 1_000, 1_002_030].map(number), ["0", "999", "1,000", "1,002,030"]);
        assert_eq!([0, 1].map(|n| count(n, "message")), ["0 messages", "1 message"]);
    }

    #[test]
    fn durations_are_written_in_their_largest_units() {
        let texts = [12, 1_000, 1_500, 59_900, 60_000, 3_720_000, 259_200_000].map(Duration::from_millis).map(duration);
        assert_eq!(texts, ["12 ms", "1 s", "1.5 s", "59 s", "1 min", "1 h 2 min", "3 days"]);
    }

    #[test]
    fn long_delays_are_written_in_minutes_or_hours() {
        let texts = [32, 12_000, 60_000, 2_585_000, 3_720_000].map(Duration::from_millis).map(delay);
        assert_eq!(texts, ["32 ms", "12 s", "1 min", "43 min 5 s", "1 h 2 min"]);
    }

    #[test]
    fn a_message_waits_for_a_thing_or_because_of_a_state() {
        assert_eq!(waiting("a free dispatcher"), "waiting for a free dispatcher");
        assert_eq!(waiting("provider main is turned off"), "waiting because provider main is turned off");
        assert_eq!(waiting("quota of provider main is used up"), "waiting because quota of provider main is used up");
    }

    #[test]
    fn labels_are_plain_words() {
        let labels = ["NOT_YET_SENT", "FAILED_OUTCOME_UNKNOWN", "REQUIRED_RESEND,success_sent", ""].map(label);
        assert_eq!(labels, ["Not yet sent", "Failed: outcome unknown", "Waiting to retry, sent", ""]);
    }
}
