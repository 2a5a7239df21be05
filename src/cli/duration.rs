//! Parses the options that take a duration: a number of seconds, or a value with a unit, such as `2m`.

use std::{ops::RangeInclusive, time::Duration};

use clap::builder::TypedValueParser;

/// The longest wait, in seconds. Adding it to the current time cannot overflow.
pub(super) const MAX_WAIT_SECONDS: u64 = 86_400;

/// A parser for a duration within this range of seconds.
pub(super) fn parser(seconds: RangeInclusive<u64>) -> impl TypedValueParser<Value = Duration> {
    move |text: &str| parse(text, &seconds)
}

fn parse(text: &str, seconds: &RangeInclusive<u64>) -> Result<Duration, String> {
    let duration = text.parse().map(Duration::from_secs).ok().or_else(|| postrider_primitives::duration::parse(text));
    let duration = duration.ok_or("expected seconds, or a duration such as 30s or 2m")?;
    if duration < Duration::from_secs(*seconds.start()) || duration > Duration::from_secs(*seconds.end()) {
        return Err(format!("{text} is not in {seconds:?} seconds"));
    }
    Ok(duration)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duration_is_in_seconds_unless_it_has_a_unit() {
        for (text, milliseconds) in
            [("1", 1_000), ("30s", 30_000), ("1500ms", 1_500), ("1m 30s", 90_000), ("120", 120_000)]
        {
            assert_eq!(parse(text, &(1..=120)), Ok(Duration::from_millis(milliseconds)), "{text}");
        }
        for text in ["0", "999ms", "121", "2m 1ms", "-1", "soon", ""] {
            assert!(parse(text, &(1..=120)).is_err(), "{text}");
        }
    }
}
