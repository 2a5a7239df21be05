//! Says in which groups of a report an email is, and which filter lists such a group.

use postrider_email::{
    filter::{Filter, Group, Grouping, Property, Zone, parse_time},
    message::{ClientId, Priority},
};
use time::{Duration, OffsetDateTime};

use super::ListRow;

impl ListRow {
    /// The values of its groups. Only tags can give several. An email without a value has an empty one.
    pub(crate) fn groups(&self, by: &Grouping, zone: &Zone) -> Vec<String> {
        let summary = &self.summary;
        let domain = |address: &String| address.rsplit_once('@').map(|(_, domain)| domain.to_owned());
        let value = match by.property {
            Property::Tag => {
                let mut tags =
                    Vec::from_iter(summary.tags.iter().filter(|tag| tag.starts_with(&by.tag_prefix)).cloned());
                tags.sort_unstable();
                tags.dedup();
                return if tags.is_empty() { vec![String::new()] } else { tags };
            }
            Property::Client => Some(summary.client.to_string()),
            Property::DocumentType => summary.document_type.clone(),
            Property::SenderDomain => domain(&summary.sender),
            Property::RecipientDomain => summary.recipients.get(self.deciding).and_then(domain),
            Property::Provider => self.first_departure().and_then(|left| Some(left.provider?.to_string())),
            Property::Priority => Some(summary.priority.as_str().to_owned()),
            Property::Month | Property::Day | Property::Hour => Some(time_group(by.property, summary.due_since, zone)),
        };
        vec![value.unwrap_or_default()]
    }
}

/// Narrows a filter to one of the groups of its list. An ordinary condition is faster, and is used if it means the same.
pub(crate) fn narrow_to_group(filter: &mut Filter, by: &Grouping, value: &str, zone: &Zone) {
    // The console trims the value of an ordinary condition, since it may have been pasted.
    let is_trimmed = value.trim_matches(|c: char| c.is_whitespace() || c == '\u{feff}') == value;
    let text = Some(value.to_owned()).filter(|value| is_trimmed && !value.is_empty());
    match by.property {
        Property::Client => filter.client = Some(ClientId::new(value)),
        Property::Priority => filter.priority = Priority::parse(value),
        Property::Tag if text.is_some() && filter.tag.is_none() => filter.tag = text,
        Property::DocumentType if text.is_some() => filter.document_type = text,
        Property::SenderDomain if text.is_some() && filter.sender.is_none() => filter.sender = text,
        Property::Month | Property::Day | Property::Hour
            if let Some((start, end)) = period(by.property, value, zone) =>
        {
            filter.due_after = filter.due_after.max(Some(start));
            filter.due_before = Some(filter.due_before.map_or(end, |before| before.min(end)));
        }
        _ => filter.groups.push(Group { by: by.clone(), value: value.to_owned() }),
    }
}

/// The month, the day or the hour that the zone's clocks show at that time.
fn time_group(property: Property, time: OffsetDateTime, zone: &Zone) -> String {
    let local = zone.local(time);
    match property {
        Property::Month => format!("{}-{:02}", local.year(), u8::from(local.month())),
        Property::Day => local.date().to_string(),
        _ => format!("{} {:02}:00", local.date(), local.hour()),
    }
}

/// The start and the end of such a group. Both go by the zone's clocks, so a day can have 23 or 25 hours.
fn period(property: Property, value: &str, zone: &Zone) -> Option<(OffsetDateTime, OffsetDateTime)> {
    let first_day = if property == Property::Month { "-01" } else { "" };
    let clock = parse_time(&format!("{value}{first_day}"), OffsetDateTime::UNIX_EPOCH).ok()?;
    let length = match property {
        Property::Month => Duration::days(clock.month().length(clock.year()).into()),
        Property::Day => Duration::DAY,
        _ => Duration::HOUR,
    };
    Some((zone.instant(clock), zone.instant(clock.checked_add(length)?)))
}

#[cfg(test)]
mod tests {
    use Property::{Day, Hour, Month};

    use super::*;

    #[test]
    fn a_group_of_time_follows_the_clocks_of_its_zone() {
        // Each row has the group's start in UTC, and its length in hours.
        for (zone, property, value, start, hours) in [
            ("UTC", Day, "2026-10-25", "2026-10-25T00:00", 24),
            ("UTC", Month, "2028-02", "2028-02-01T00:00", 29 * 24),
            ("Asia/Kolkata", Hour, "2026-12-24 14:00", "2026-12-24T08:30", 1),
            ("Europe/Berlin", Hour, "2026-12-24 14:00", "2026-12-24T13:00", 1),
            ("Europe/Berlin", Hour, "2026-03-29 01:00", "2026-03-29T00:00", 1),
            ("Europe/Berlin", Hour, "2026-10-25 02:00", "2026-10-25T00:00", 2),
            ("Europe/Berlin", Day, "2026-03-29", "2026-03-28T23:00", 23),
            ("Europe/Berlin", Day, "2026-10-25", "2026-10-24T22:00", 25),
            ("Europe/Berlin", Month, "2026-10", "2026-09-30T22:00", 31 * 24 + 1),
            // This day has no midnight.
            ("America/Santiago", Day, "2024-09-08", "2024-09-08T04:00", 23),
        ] {
            let zone = Zone::parse(zone).unwrap();
            let start = parse_time(start, OffsetDateTime::UNIX_EPOCH).unwrap();
            let end = start + Duration::hours(hours);
            assert_eq!(period(property, value, &zone), Some((start, end)), "{value}");
            let times = [start - Duration::SECOND, start, end - Duration::SECOND, end];
            let are_in_it = times.map(|time| time_group(property, time, &zone) == value);
            assert_eq!(are_in_it, [false, true, true, false], "{value}");
        }
    }
}
