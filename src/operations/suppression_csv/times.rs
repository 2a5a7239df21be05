//! Reads the times in an imported file: as providers write them, and as spreadsheets of any country rewrite them.

use time::{Date, Duration, Month, OffsetDateTime, Time, UtcOffset, format_description::well_known::Rfc3339};

/// How to read a date such as 01/02/2026.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DateOrder {
    /// The day comes first: 01/02/2026 is 1 February.
    DayFirst,
    /// The month comes first: 01/02/2026 is January 2.
    MonthFirst,
}

/// The names of each month in English, German, French, Spanish, Italian, Portuguese and Dutch.
const MONTH_NAMES: [&str; 12] = [
    "january januar jänner janvier enero gennaio janeiro januari",
    "february februar février febrero febbraio fevereiro februari",
    "march märz mrz mars marzo março maart mrt",
    "april avril abril aprile",
    "may mai mayo maggio maio mei",
    "june juni juin junio giugno junho",
    "july juli juillet julio luglio julho",
    "august août agosto augustus",
    "september septembre septiembre settembre setembro",
    "october oktober octobre octubre ottobre outubro",
    "november novembre noviembre novembro",
    "december dezember décembre diciembre dicembre dezembro",
];

/// Words in a date that are ignored.
const FILLER_WORDS: [&str; 14] = ["st", "nd", "rd", "th", "of", "at", "t", "um", "er", "à", "de", "del", "alle", "om"];

/// 1 January 1970 as spreadsheets store it: in days since 1900.
const EPOCH_AS_SERIAL: f64 = 25_569.0;

/// Parses a time; without a zone it is UTC. `order` may be expensive, so it is called only if the text is neither an
/// integer timestamp nor RFC 3339.
pub(super) fn parse_time(
    text: &str,
    order: impl FnOnce() -> Option<DateOrder>,
) -> Result<OffsetDateTime, &'static str> {
    let is_number = text.bytes().all(|byte| byte.is_ascii_digit());
    let exact = if is_number { parse_timestamp(text) } else { OffsetDateTime::parse(text, &Rfc3339).ok() };
    if let Some(time) = exact.filter(is_plausible) {
        return Ok(time);
    }
    let order = order();
    let day_first = parse_in_order(text, order.unwrap_or(DateOrder::DayFirst));
    let month_first = parse_in_order(text, order.unwrap_or(DateOrder::MonthFirst));
    match (day_first, month_first) {
        (Some(one), Some(other)) if one != other => {
            Err("the date may begin with the day or the month; set date_order (--date-order)")
        }
        (one, other) => one.or(other).ok_or("expected a time such as 2026-03-14 09:30:00"),
    }
}

/// Returns the order of day and month if the date is valid in only one order, such as 13/01/2026.
pub(super) fn order_of(text: &str) -> Option<DateOrder> {
    match (parse_in_order(text, DateOrder::DayFirst), parse_in_order(text, DateOrder::MonthFirst)) {
        (Some(_), None) => Some(DateOrder::DayFirst),
        (None, Some(_)) => Some(DateOrder::MonthFirst),
        _ => None,
    }
}

fn parse_in_order(text: &str, order: DateOrder) -> Option<OffsetDateTime> {
    let time = match OffsetDateTime::parse(text, &Rfc3339) {
        Ok(time) => Some(time),
        // Try numbers before dates, since a number such as 1.7E+09 has three groups of digits, like a date.
        Err(_) if parse_decimal(text).is_some() => parse_timestamp(text),
        Err(_) => parse_date_time(&text.to_lowercase(), order),
    };
    time.filter(is_plausible)
}

fn is_plausible(time: &OffsetDateTime) -> bool {
    (1970..9999).contains(&time.year())
}

/// Parses a number with the decimal and thousands separators of any country.
fn parse_decimal(text: &str) -> Option<f64> {
    if let Ok(number) = text.parse() {
        return Some(number);
    }
    let groups: Vec<&str> = text.split([',', '.', '\'', '’', ' ', '\u{a0}', '\u{202f}']).collect();
    // Among the numbers that are times, only Unix times are long enough to have four groups of digits. In a number
    // with fewer groups, a comma is the decimal mark.
    let has_thousands = groups.len() > 3 && groups[1..].iter().all(|group| group.len() == 3);
    let normalized = if has_thousands { groups.concat() } else { text.replace(',', ".") };
    normalized.parse().ok()
}

/// Parses seconds or milliseconds since 1970, or a spreadsheet's days since 1900. The magnitude tells which.
fn parse_timestamp(text: &str) -> Option<OffsetDateTime> {
    let number = parse_decimal(text)?;
    let seconds = match number {
        EPOCH_AS_SERIAL..1e5 => (number - EPOCH_AS_SERIAL) * 86_400.0,
        1e8..1e11 => number,
        1e11..1e14 => number / 1000.0,
        _ => return None,
    };
    OffsetDateTime::UNIX_EPOCH.checked_add(Duration::seconds_f64(seconds.round()))
}

/// Parses a lowercase date, with an optional time of day and zone.
fn parse_date_time(text: &str, order: DateOrder) -> Option<OffsetDateTime> {
    let Some((date_text, clock, suffix)) = split_at_clock(text) else {
        return Some(parse_date(text, order)?.midnight().assume_utc());
    };
    let (hour, minute, second) = match parse_numbers(clock.split('.').next()?)?[..] {
        [hour, minute] => (hour, minute, 0),
        [hour, minute, second] => (hour, minute, second),
        _ => return None,
    };
    let (hour, zone) = match suffix.trim().split_at_checked(2) {
        Some(("am", zone)) => (hour % 12, zone),
        Some(("pm", zone)) => (hour % 12 + 12, zone),
        _ => (hour, suffix),
    };
    let date = parse_date(date_text, order)?;
    let time = Time::from_hms(hour, minute, second).ok()?;
    Some(date.with_time(time).assume_offset(parse_offset(zone)?))
}

/// Splits "14.03.2026 9:30 pm utc" into "14.03.2026 ", "9:30" and " pm utc". Returns `None` if there is no time of day.
fn split_at_clock(text: &str) -> Option<(&str, &str, &str)> {
    let (before_colon, _) = text.split_once(':')?;
    let clock_start = before_colon.trim_end_matches(|c: char| c.is_ascii_digit()).len();
    let (date_text, rest) = text.split_at(clock_start);
    let clock_length = rest.find(|c| !matches!(c, '0'..='9' | ':' | '.')).unwrap_or(rest.len());
    let (clock, suffix) = rest.split_at(clock_length);
    Some((date_text, clock, suffix))
}

fn parse_date(text: &str, order: DateOrder) -> Option<Date> {
    let words: Vec<&str> = text.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty()).collect();
    let (year, month, day): (u16, u16, u16) = match parse_numbers(text)?[..] {
        // "2026 march 14", "14 march 2026" or "march 14, 2026".
        [year @ 1000..=9999, day] | [day, year] => (year, named_month(text, &words)?, day),
        // A month's name goes with exactly two numbers.
        _ if words.iter().any(|word| month_of(word).is_some()) => return None,
        // "2026-03-14".
        [year @ 1000..=9999, month, day] => (year, month, day),
        // "14/03/2026". A date with dots always begins with the day: "14.03.2026".
        [day, month, year] if order == DateOrder::DayFirst || text.contains('.') => (year, month, day),
        // "03/14/2026".
        [month, day, year] => (year, month, day),
        _ => return None,
    };
    let year = if year < 100 { year + 2000 } else { year };
    let month = Month::try_from(u8::try_from(month).ok()?).ok()?;
    let day = u8::try_from(day).ok()?;
    Date::from_calendar_date(year.into(), month, day).ok()
}

/// Returns the month that is named among the words of a date.
///
/// The month may follow a day of the week. That first word is ignored even if it looks like a month: "mar." is also
/// Tuesday in French. Any other extra word gives `None`, because that word may be the real month in an unknown
/// language.
fn named_month(text: &str, words: &[&str]) -> Option<u16> {
    let words: Vec<&str> = words.iter().copied().filter(|word| !FILLER_WORDS.contains(word)).collect();
    match words[..] {
        [month] => month_of(month),
        // Portuguese weekdays have two words, as in "segunda-feira".
        [weekday, month] | [weekday, "feira", month] if text.trim_start().starts_with(weekday) => month_of(month),
        _ => None,
    }
}

/// The month whose name begins with this word, if there is only one.
fn month_of(word: &str) -> Option<u16> {
    if word.chars().count() < 3 {
        return None;
    }
    let mut months = (1..).zip(MONTH_NAMES).filter(|(_, names)| names.split(' ').any(|name| name.starts_with(word)));
    let (month, _) = months.next()?;
    months.next().is_none().then_some(month)
}

/// Reads "utc", "+0100", "-05:00", "(utc+01:00)" and the like.
fn parse_offset(zone: &str) -> Option<UtcOffset> {
    let zone = zone.replace("utc", "").replace("gmt", "").replace(['z', ':', '(', ')'], "");
    let Some(zone) = zone.split_whitespace().next() else { return Some(UtcOffset::UTC) };
    let number: i16 = zone.parse().ok()?;
    let (hours, minutes) = if zone.len() > 3 { (number / 100, number % 100) } else { (number, 0) };
    UtcOffset::from_hms(hours.try_into().ok()?, minutes.try_into().ok()?, 0).ok()
}

fn parse_numbers<T: std::str::FromStr>(text: &str) -> Option<Vec<T>> {
    text.split(|c: char| !c.is_ascii_digit()).filter(|part| !part.is_empty()).map(|part| part.parse().ok()).collect()
}
