//! The values of a filter's conditions, and how they are read from text. An error completes a sentence about the text.

use std::time::Duration;

use postrider_config::is_client_name;
use postrider_primitives::{duration, letter_case::fold, named_enum, rfc3339};
use time::{OffsetDateTime, UtcOffset};

use super::Zone;
use crate::{
    delivery::{DeliveryEventKind, EmailResult, ProviderName, Status},
    message::{ClientId, EmailAddress},
};

/// The word for the three failed statuses.
pub const FAILED: &str = "FAILED";

/// The word for the three statuses of messages that are still to be sent.
pub const QUEUED: &str = "QUEUED";

/// The values of the condition `canceled`.
pub const EXCLUDED: &str = "EXCLUDED";
pub const ONLY: &str = "ONLY";

/// The maximum length of a term in bytes. No searchable value of a message is longer.
const MAX_TERM_BYTES: usize = 1_000;

named_enum! {
    /// A condition on messages that wait for their `send_at`.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Scheduled {
        /// They match, as without the condition. It lets a cancellation of old messages include them.
        Included = "INCLUDED",
        Excluded = "EXCLUDED",
        Only = "ONLY",
    }
}

named_enum! {
    /// A condition on what providers have reported.
    ///
    /// To match a kind of event, the filter looks at the recipients that meet its other conditions. For a
    /// [lasting](DeliveryEventKind::is_lasting) kind, a [carrier](crate::delivery::Carrier) of one of them must have such
    /// a report. For any other, it takes the latest event of each. The worst of these events must be of that kind.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum DeliveryFilter {
        /// See [`DeliveryEventKind::Delivered`].
        Delivered = "DELIVERED",
        /// See [`DeliveryEventKind::Delayed`].
        Delayed = "DELAYED",
        /// See [`DeliveryEventKind::Bounced`].
        Bounced = "BOUNCED",
        /// See [`DeliveryEventKind::Complained`].
        Complained = "COMPLAINED",
        /// See [`DeliveryEventKind::Unsubscribed`].
        Unsubscribed = "UNSUBSCRIBED",
        /// A provider has accepted a recipient, and there is no event that is, or could be, about that recipient.
        None = "NONE",
        /// The latest event of a recipient is a bounce for which the provider is at fault, and not the address. Such an
        /// event has an [`EventCause`](crate::delivery::EventCause).
        Blocked = "BLOCKED",
        /// No provider has accepted a recipient, and none will unless an operator acts.
        Unsent = "UNSENT",
        /// The result of a recipient is NOT_ARRIVED.
        NotArrived = "NOT_ARRIVED",
        /// The message is sent, and the latest event of every recipient is a delivery. If the query names a recipient,
        /// only that one counts.
        Arrived = "ARRIVED",
    }
}

impl DeliveryFilter {
    /// The kind of event that it names, if it names one.
    pub fn kind(self) -> Option<DeliveryEventKind> {
        DeliveryEventKind::parse(self.as_str())
    }
}

/// A condition on the provider that was tried last.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LastProvider {
    /// The last attempt, if there is one, called no provider.
    NotCalled,
    /// The last attempt called this provider.
    Named(ProviderName),
}

impl LastProvider {
    pub fn named(name: &str) -> Self {
        Self::Named(ProviderName::new(name))
    }

    pub(super) fn parse(text: &str) -> Self {
        if text == Self::NotCalled.label() { Self::NotCalled } else { Self::named(text) }
    }

    /// Its value in a filter. No provider can be named `(none)`.
    pub fn label(&self) -> &str {
        match self {
            Self::NotCalled => "(none)",
            Self::Named(name) => name.as_str(),
        }
    }
}

/// The value whose word this is, in any letter case, and with `-` or `_`.
pub fn choose<T: Copy>(text: &str, values: &[T], word: impl Fn(T) -> &'static str) -> Result<T, String> {
    let text = text.replace('-', "_");
    let found = values.iter().copied().find(|&value| word(value).eq_ignore_ascii_case(&text));
    found.ok_or_else(|| format!("is not one of {}", Vec::from_iter(values.iter().copied().map(word)).join(", ")))
}

/// Reads statuses that are separated by commas. A word may also name a group, or be the one that lists show.
pub fn parse_statuses(list: &str) -> Result<Vec<Status>, String> {
    let mut words = Vec::new();
    for text in list.split(',').map(str::trim) {
        words.push(match text.to_ascii_uppercase().replace('-', "_").as_str() {
            "PENDING" => QUEUED,
            "SENT" => Status::SuccessSent.as_str(),
            "WAITING_TO_RETRY" => Status::RequiredResend.as_str(),
            "REJECTED" => Status::FailedNotRetryable.as_str(),
            _ => choose(text, &status_words(), |word| word)?,
        });
    }
    let is_named = |status: &Status| {
        words.contains(&status.as_str())
            || (status.is_failed() && words.contains(&FAILED))
            || (status.is_queued() && words.contains(&QUEUED))
    };
    Ok(Status::ALL.into_iter().filter(is_named).collect())
}

pub(super) fn status_words() -> Vec<&'static str> {
    [FAILED, QUEUED].into_iter().chain(Status::ALL.map(Status::as_str)).collect()
}

pub(super) fn write_statuses(statuses: &[Status]) -> Option<String> {
    let group = [FAILED, QUEUED].into_iter().find(|word| parse_statuses(word).is_ok_and(|group| group == statuses));
    let words = Vec::from_iter(statuses.iter().map(|status| status.as_str()));
    (!words.is_empty()).then(|| group.map_or_else(|| words.join(","), str::to_owned))
}

/// Reads results that are separated by commas.
pub fn parse_results(list: &str) -> Result<Vec<EmailResult>, String> {
    list.split(',').map(|text| choose(text.trim(), &EmailResult::ALL, EmailResult::as_str)).collect()
}

pub(super) fn write_results(results: &[EmailResult]) -> Option<String> {
    (!results.is_empty()).then(|| Vec::from_iter(results.iter().map(|result| result.as_str())).join(","))
}

pub(super) fn canceled_word(is_wanted: bool) -> &'static str {
    if is_wanted { ONLY } else { EXCLUDED }
}

/// Reads a time before `now`, such as `1h`, or RFC 3339. The offset, the seconds and the time of day may be left out.
/// The result is in UTC.
pub fn parse_time(text: &str, now: OffsetDateTime) -> Result<OffsetDateTime, String> {
    parse_time_in(text, now, &Zone::default())
}

/// Like [`parse_time`], but a time without an offset is in this zone.
pub fn parse_time_in(text: &str, now: OffsetDateTime, zone: &Zone) -> Result<OffsetDateTime, String> {
    let time = match parse_duration(text) {
        Ok(age) => age.try_into().ok().and_then(|age| now.checked_sub(age)),
        Err(_) => parse_absolute_time(&text.to_ascii_uppercase(), zone),
    };
    let time = time.and_then(|time| time.checked_to_offset(UtcOffset::UTC)).filter(|time| time.year() >= 1);
    time.ok_or_else(|| "is not a time like 1h, 7d, 2026-12-24 or 2026-12-24T18:00:00Z".to_owned())
}

pub fn parse_duration(text: &str) -> Result<Duration, String> {
    // A unit is required, because a bare "0" could mean anything here.
    let duration = duration::parse(text).filter(|_| text.ends_with(char::is_alphabetic));
    duration.ok_or_else(|| "is not a duration like 10s or 5m".to_owned())
}

fn parse_absolute_time(text: &str, zone: &Zone) -> Option<OffsetDateTime> {
    let (date, rest) = text.split_once(['T', ' ']).unwrap_or((text, "00:00"));
    let (clock, offset) =
        rest.split_at(rest.find(|c: char| !c.is_ascii_digit() && !":.".contains(c)).unwrap_or(rest.len()));
    let seconds = if clock.len() == "00:00".len() { ":00" } else { "" };
    let offset = offset.trim_start();
    let offset_start = match offset.chars().next() {
        None => "Z",
        // A `+` that is typed into a browser's address bar arrives as a space.
        Some('0'..='9') => "+",
        Some(_) => "",
    };
    let time = rfc3339::parse(&format!("{date}T{clock}{seconds}{offset_start}{offset}"))?;
    Some(if offset.is_empty() { zone.instant(time) } else { time })
}

pub fn parse_client(name: &str) -> Result<ClientId, String> {
    is_client_name(name).then(|| ClientId::new(name)).ok_or_else(|| "is not the name of a client".to_owned())
}

pub(super) fn address(text: &str) -> Result<String, String> {
    EmailAddress::parse(text).map(|address| address.as_str().to_owned()).map_err(|error| error.to_string())
}

/// Normalizes a domain in the same way as the domain of an email address, by parsing a dummy address.
pub fn parse_domain(text: &str) -> Result<String, String> {
    let address = EmailAddress::parse(&format!("a@{}", text.trim_start_matches('@')));
    address.map(|address| address.domain().to_owned()).map_err(|_| "is not a domain name".to_owned())
}

/// Only for an address does the result contain an `@`.
pub(super) fn address_or_domain(text: &str) -> Result<String, String> {
    let read = if text.trim_start_matches('@').contains('@') { address(text) } else { parse_domain(text) };
    read.map_err(|_| "is neither an address such as billing@example.com nor a domain such as example.com".to_owned())
}

pub(super) fn term(text: &str) -> Result<&str, String> {
    if text.len() > MAX_TERM_BYTES || text.contains('\0') {
        return Err("is too long, or contains a null character".to_owned());
    }
    Ok(text)
}

pub(super) fn subject(text: &str) -> Result<&str, String> {
    // Every subject contains an empty text.
    if fold(term(text)?).trim().is_empty() {
        return Err("has nothing but spaces".to_owned());
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use time::macros::datetime;

    use super::*;

    #[test]
    fn times_are_read_as_browsers_and_people_write_them() {
        let read = |text| parse_time(text, datetime!(2026-12-24 01:30 UTC));
        for text in [
            "2026-12-24",
            "2026-12-24T00:00",
            "2026-12-24 00:00:00",
            "2026-12-24t00:00:00.000z",
            "2026-12-24T01:00:00+01:00",
            "2026-12-24T01:00 01:00",
            "2026-12-24 01:00:00 +0100",
            "2026-12-24 01:00:00+01",
            "2026-12-24 00:00:00 UTC",
            "2026-12-23T19:00-05:00",
            "90m",
            "1h 30m",
        ] {
            assert_eq!(read(text), Ok(datetime!(2026-12-24 00:00 UTC)), "{text}");
        }
        for text in ["", "0", "yesterday", "24.12.2026", "2026-02-30", "9999-12-31T23:00-05:00", "3000y", "99999999y"] {
            assert!(read(text).is_err(), "{text}");
        }
    }

    #[test]
    fn only_a_time_without_an_offset_is_in_the_zone() {
        let berlin = Zone::parse("europe/berlin").unwrap();
        assert_eq!(berlin.name(), "Europe/Berlin");
        assert!(Zone::parse("Berlin").is_err());
        for (text, expected) in [
            ("2026-12-24 14:30", datetime!(2026-12-24 13:30 UTC)),
            ("2026-07-01", datetime!(2026-06-30 22:00 UTC)),
            ("2026-12-24T14:30Z", datetime!(2026-12-24 14:30 UTC)),
            ("1h", datetime!(2026-12-24 00:30 UTC)),
            // The clocks show the first of these twice, and skip the second.
            ("2026-10-25 02:30", datetime!(2026-10-25 00:30 UTC)),
            ("2026-03-29 02:30", datetime!(2026-03-29 01:30 UTC)),
        ] {
            assert_eq!(parse_time_in(text, datetime!(2026-12-24 01:30 UTC), &berlin), Ok(expected), "{text}");
        }
    }

    #[test]
    fn statuses_are_named_singly_or_as_groups() {
        assert_eq!(parse_statuses("failed").unwrap(), Status::ALL[3..6]);
        assert_eq!(parse_statuses("QUEUED").unwrap(), Status::ALL[..3]);
        assert_eq!(parse_statuses("pending").unwrap(), Status::ALL[..3]);
        assert_eq!(parse_statuses("canceled, expired,sent").unwrap(), Status::ALL[6..]);
        assert_eq!(parse_statuses("waiting-to-retry,rejected").unwrap(), Status::ALL[2..4]);
        assert!(parse_statuses(",").is_err() && parse_statuses("bounced").is_err());
    }
}
