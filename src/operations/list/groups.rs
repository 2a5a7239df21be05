//! Says in which groups of a report an email is, and which filter lists such a group.

use postrider_email::{
    filter::{Filter, Group, Grouping, Property, parse_time},
    message::{ClientId, Priority},
};
use time::{Duration, OffsetDateTime};

use super::ListRow;

impl ListRow {
    /// The values of its groups. Only tags can give several. An email without a value has an empty one.
    pub(crate) fn groups(&self, by: &Grouping) -> Vec<String> {
        let summary = &self.summary;
        let due = summary.due_since.to_utc();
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
            Property::Day => Some(due.date().to_string()),
            Property::Hour => Some(format!("{} {:02}:00", due.date(), due.hour())),
        };
        vec![value.unwrap_or_default()]
    }
}

/// Narrows a filter to one of the groups of its list. An ordinary condition is faster, and is used if it means the same.
pub(crate) fn narrow_to_group(filter: &mut Filter, by: &Grouping, value: &str) {
    let text = Some(value.to_owned()).filter(|value| !value.is_empty());
    match by.property {
        Property::Client => filter.client = Some(ClientId::new(value)),
        Property::Priority => filter.priority = Priority::parse(value),
        Property::Tag if text.is_some() && filter.tag.is_none() => filter.tag = text,
        Property::DocumentType if text.is_some() => filter.document_type = text,
        Property::SenderDomain if text.is_some() && filter.sender.is_none() => filter.sender = text,
        Property::Day | Property::Hour if let Ok(start) = parse_time(value, OffsetDateTime::UNIX_EPOCH) => {
            let end = start + if by.property == Property::Day { Duration::DAY } else { Duration::HOUR };
            filter.due_after = filter.due_after.max(Some(start));
            filter.due_before = Some(filter.due_before.map_or(end, |before| before.min(end)));
        }
        _ => filter.groups.push(Group { by: by.clone(), value: value.to_owned() }),
    }
}
