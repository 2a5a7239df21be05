//! Reads and writes durations such as `500ms`, `1h 30m` and `7days`.

use std::time::Duration;

use jiff::{
    civil::{Date, date},
    fmt::friendly::{SpanParser, SpanPrinter},
};

use crate::plural;

const DAY_SECONDS: u64 = 24 * 60 * 60;

/// Months and years count from this day, which makes them long. So a retention of `6months` never ends early.
const FIRST_DAY: Date = date(2003, 7, 1);

/// Reads numbers with their units, largest unit first. Only `0` needs none.
pub fn parse(text: &str) -> Option<Duration> {
    if text == "0" {
        return Some(Duration::ZERO);
    }
    SpanParser::new().parse_span(text).ok()?.to_duration(FIRST_DAY).ok()?.try_into().ok()
}

/// Days are the largest unit, since the lengths of the others vary.
pub fn format(duration: Duration) -> String {
    let days = duration.as_secs() / DAY_SECONDS;
    let rest = duration - Duration::from_secs(days * DAY_SECONDS);
    let time = SpanPrinter::new().unsigned_duration_to_string(&rest);
    let unit = plural::form(days, "day", "days");
    match days {
        0 => time,
        _ if rest.is_zero() => format!("{days}{unit}"),
        _ => format!("{days}{unit} {time}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duration_is_written_as_it_is_read() {
        for (text, milliseconds) in [
            ("0s", 0),
            ("500ms", 500),
            ("1s 500ms", 1_500),
            ("1h 30m", 5_400_000),
            ("1day", 86_400_000),
            ("400days 1s", 34_560_001_000),
        ] {
            let duration = Duration::from_millis(milliseconds);
            assert_eq!((parse(text), format(duration).as_str()), (Some(duration), text));
        }
    }

    #[test]
    fn other_spellings_are_read() {
        for (text, seconds) in [
            ("0", 0),
            ("90s", 90),
            ("5 min", 300),
            ("1h30m", 5_400),
            ("1.5h", 5_400),
            ("7d", 7 * DAY_SECONDS),
            ("2weeks", 14 * DAY_SECONDS),
            ("6months", 184 * DAY_SECONDS),
            ("1year", 366 * DAY_SECONDS),
        ] {
            assert_eq!(parse(text), Some(Duration::from_secs(seconds)), "{text}");
        }
        for text in ["", "5", "-1s", "1h ago", "1M", "soon", "99999999999999999999s"] {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
