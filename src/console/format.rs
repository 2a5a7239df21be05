//! How the pages write numbers, times, statuses and the other words of the API.

use std::time::Duration;

use maud::{Markup, html};
use time::{OffsetDateTime, UtcOffset, format_description::well_known::Rfc3339, macros::format_description};

use super::parameters::link;
use crate::delivery::{DeliveryEventKind, Status};

/// How serious a state is. It decides the color; the text beside it always says the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Severity {
    Bad,
    Warning,
    Neutral,
    Good,
}

impl Severity {
    pub fn of(status: Status) -> Self {
        match status {
            Status::SuccessSent => Self::Good,
            Status::RequiredResend | Status::Expired => Self::Warning,
            status if status.is_failed() => Self::Bad,
            _ => Self::Neutral,
        }
    }

    pub fn of_delivery(kind: DeliveryEventKind) -> Self {
        match kind {
            DeliveryEventKind::Delivered => Self::Good,
            DeliveryEventKind::Bounced | DeliveryEventKind::Complained => Self::Bad,
            DeliveryEventKind::Delayed | DeliveryEventKind::Unsubscribed => Self::Warning,
        }
    }

    /// The severity of a message. What a provider has reported counts once the message is sent.
    pub fn of_state(status: Status, delivery: Option<DeliveryEventKind>) -> Self {
        delivery.filter(|_| status == Status::SuccessSent).map_or(Self::of(status), Self::of_delivery)
    }

    /// Its class in the style sheet.
    pub fn class(self) -> &'static str {
        match self {
            Self::Bad => "bad",
            Self::Warning => "warning",
            Self::Neutral => "neutral",
            Self::Good => "good",
        }
    }

    pub fn badge(self, text: &str) -> Markup {
        html! { span.badge.(self.class()) { (text) } }
    }
}

/// The badge of a message: for a sent one what its provider has reported last, else its status. A status of `None` is
/// one that only a later version knows.
pub(super) fn state(status: Option<Status>, delivery: Option<DeliveryEventKind>) -> Markup {
    let Some(status) = status else { return Severity::Neutral.badge("Unknown") };
    let word = delivery.filter(|_| status == Status::SuccessSent).map_or(status.as_str(), DeliveryEventKind::as_str);
    Severity::of_state(status, delivery).badge(&label(word))
}

/// A word of the API for people, or several with commas between them: `NOT_YET_SENT` becomes "Not yet sent".
pub(super) fn label(words: &str) -> String {
    let plain = |word: &str| match Status::parse(&word.to_ascii_uppercase()) {
        Some(Status::SuccessSent) => "sent".to_owned(),
        Some(Status::RequiredResend) => "waiting to retry".to_owned(),
        Some(Status::FailedNotRetryable) => "rejected".to_owned(),
        None if word.eq_ignore_ascii_case("IP") => "IP address".to_owned(),
        _ => word.to_lowercase().replace("failed_", "failed: ").replace('_', " "),
    };
    capitalized(&words.split(',').map(plain).collect::<Vec<_>>().join(", "))
}

pub(super) fn capitalized(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map(|first| first.to_uppercase().chain(letters).collect()).unwrap_or_default()
}

/// "1,234,567".
pub(super) fn number(number: u64) -> String {
    if number < 1_000 { number.to_string() } else { format!("{},{:03}", self::number(number / 1_000), number % 1_000) }
}

/// `0.05`, `2.5`, `12,345`.
pub(super) fn decimal(value: f64) -> String {
    if value < 10.0 {
        let scale = if value < 1.0 { 100.0 } else { 10.0 };
        return ((value * scale).round() / scale).to_string();
    }
    number(value.round() as u64)
}

/// `85 ms`, `1.2 s`.
pub(super) fn milliseconds(value: f64) -> String {
    if value.round() < 1e3 { format!("{} ms", decimal(value)) } else { format!("{} s", decimal(value / 1e3)) }
}

/// "1 message", "2 messages".
pub(super) fn count(count: u64, noun: &str) -> String {
    format!("{} {noun}{}", number(count), if count == 1 { "" } else { "s" })
}

/// A duration in its largest units.
pub(super) fn duration(duration: Duration) -> String {
    match duration.as_secs() {
        ..10 => milliseconds(duration.as_secs_f64() * 1e3),
        seconds @ ..60 => format!("{seconds} s"),
        seconds @ ..3_600 => format!("{} min", seconds / 60),
        seconds @ ..172_800 => format!("{} h {} min", seconds / 3_600, seconds / 60 % 60),
        seconds => format!("{} days", seconds / 86_400),
    }
}

/// The time between two moments, at least a second.
pub(super) fn age(time: OffsetDateTime, now: OffsetDateTime) -> String {
    duration(Duration::from_secs((now - time).whole_seconds().unsigned_abs().max(1)))
}

/// Date and time, to the second. The script shows it in the browser's zone.
pub(super) fn time(time: OffsetDateTime) -> Markup {
    html! { time datetime=[time.truncate_to_millisecond().format(&Rfc3339).ok()] { (time_text(time)) } }
}

/// The name of the zone that the page shows times in.
pub(super) fn zone() -> Markup {
    html! { span data-zone { "UTC" } }
}

fn time_text(time: OffsetDateTime) -> String {
    let time = time.checked_to_offset(UtcOffset::UTC).unwrap_or(time);
    time.format(format_description!("[year]-[month]-[day] [hour]:[minute]:[second]")).unwrap_or_default()
}

/// A text of the API, with its RFC 3339 times written like all others.
pub(super) fn plain_times(text: &str) -> String {
    let separators = [' ', ',', ';'];
    let rewrite = |part: &str| {
        let word = part.trim_end_matches(separators).trim_end_matches('.');
        OffsetDateTime::parse(word, &Rfc3339)
            .map_or_else(|_| part.to_owned(), |time| part.replace(word, &time_text(time)))
    };
    text.split_inclusive(separators).map(rewrite).collect()
}

/// A text of the API, with its RFC 3339 times shown like all others.
pub(super) fn with_times(text: &str) -> Markup {
    let separators = [' ', ',', ';'];
    html! {
        @for part in text.split_inclusive(separators) {
            @let word = part.trim_end_matches(separators).trim_end_matches('.');
            @if let Ok(at) = OffsetDateTime::parse(word, &Rfc3339) { (time(at)) (&part[word.len()..]) } @else { (part) }
        }
    }
}

/// Date and time, and how far that is from now.
pub(super) fn time_and_age(at: OffsetDateTime, now: OffsetDateTime) -> Markup {
    // `now` is when the request began, so something that has happened since can be a little later.
    let is_ahead = at > now + time::Duration::SECOND;
    let age = age(at, now);
    html! { (time(at)) " " span.age { @if is_ahead { "(in " (age) ")" } @else { "(" (age) " ago)" } } }
}

/// A link to a message. It shows the end of the ID, since IDs of the same minute begin alike.
pub(super) fn message_link(id: &str) -> Markup {
    let end = id.rsplit('-').next().unwrap_or_default();
    html! { a href=(link("message", &[("id", id)])) title=(id) { code { "…" (end) } } }
}

/// An entry of a description list; nothing if the value is empty.
pub(super) fn dl_item(name: &str, value: &str) -> Markup {
    html! { @if !value.is_empty() { dt { (name) } dd { (value) } } }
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
    fn times_in_a_text_are_rewritten() {
        let text = with_times("<open> until 2026-12-01T12:00:01Z; round 2 at 2026-12-01T14:00:00+01:00.");
        let first = r#"<time datetime="2026-12-01T12:00:01Z">2026-12-01 12:00:01</time>"#;
        let second = r#"<time datetime="2026-12-01T14:00:00+01:00">2026-12-01 13:00:00</time>"#;
        assert_eq!(text.into_string(), format!("&lt;open&gt; until {first}; round 2 at {second}."));
    }

    #[test]
    fn labels_are_plain_words() {
        let labels = ["NOT_YET_SENT", "FAILED_OUTCOME_UNKNOWN", "REQUIRED_RESEND,success_sent", ""].map(label);
        assert_eq!(labels, ["Not yet sent", "Failed: outcome unknown", "Waiting to retry, sent", ""]);
    }

    #[test]
    fn a_report_replaces_only_the_status_of_a_sent_message() {
        let bounced = Some(DeliveryEventKind::Bounced);
        for (status, delivery, severity, text) in [
            (Some(Status::SuccessSent), None, Severity::Good, "Sent"),
            (Some(Status::SuccessSent), bounced, Severity::Bad, "Bounced"),
            (Some(Status::RequiredResend), bounced, Severity::Warning, "Waiting to retry"),
            (Some(Status::FailedNotRetryable), None, Severity::Bad, "Rejected"),
            (None, bounced, Severity::Neutral, "Unknown"),
        ] {
            assert_eq!(state(status, delivery).into_string(), severity.badge(text).into_string());
        }
    }
}
