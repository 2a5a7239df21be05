//! Builds the target of an audit entry: the messages or suppressions that an operator's call applies to. Personal data
//! is kept out of the description, and goes into separate fields.

use std::fmt::Display;

use postrider_email::{
    filter::Privacy,
    message::{ClientId, EmailAddress, MessageId, may_hold_address},
};
use postrider_primitives::{plural::counted, rfc3339};
use postrider_store::{AuditTarget, Filter, ListQuery, SuppressionFilter};
use time::OffsetDateTime;

/// A target without personal data.
pub(in crate::operator) fn described(description: impl Into<String>) -> AuditTarget {
    AuditTarget { description: description.into(), ..AuditTarget::default() }
}

pub(in crate::operator) fn ids(ids: &[MessageId]) -> AuditTarget {
    AuditTarget { messages: ids.to_vec(), ..described(counted(ids.len() as u64, "message", "messages")) }
}

/// Describes the messages that match a filter.
pub(in crate::operator) fn messages(filter: &Filter) -> AuditTarget {
    message_conditions(filter).into_target("messages")
}

/// Describes a list. `noun` says what it lists.
pub(in crate::operator) fn list(query: &ListQuery, noun: &str) -> AuditTarget {
    message_conditions(&query.filter)
        .private("search", query.search.as_ref().map(|search| search.as_str()))
        .into_target(noun)
}

fn message_conditions(filter: &Filter) -> Conditions {
    let lane = filter.lane.as_ref().map(|lane| format!("{}/{}/{}", lane.chain, lane.priority.as_str(), lane.client));
    let statuses = Vec::from_iter(filter.statuses.iter().map(|status| status.as_str())).join(" or ");
    filter.conditions().fold(Conditions::default().public("lane", lane), |conditions, (condition, value)| {
        let name = condition.audit_name;
        match (condition.name, condition.privacy) {
            ("status", _) => conditions.public(name, Some(&statuses)),
            ("accepted_after", _) if filter.includes_due => conditions.free_text("accepted or due since", Some(&value)),
            ("canceled" | "held", _) => conditions.public(name, Some(value.to_lowercase())),
            ("recipient", _) => conditions.address(name, EmailAddress::parse(&value).ok()),
            (_, Privacy::Public) => conditions.free_text(name, Some(&value)),
            (_, Privacy::Indirect | Privacy::Personal) => conditions.private(name, Some(&value)),
        }
    })
}

/// Describes the entries of the suppression list that match a filter.
pub(in crate::operator) fn suppressions(filter: &SuppressionFilter) -> AuditTarget {
    // All fields are named, so that the compiler reports one that is missing here.
    let SuppressionFilter {
        address,
        domain,
        client,
        reason,
        since,
        before,
        added_since,
        added_before,
        import_id,
        addresses,
        owner,
    } = filter;
    Conditions::default()
        .address("address", address.clone())
        .public("named addresses", addresses.as_ref().map(Vec::len))
        .private("domain", domain.as_deref())
        .public("client", client.as_ref())
        .public("only for", owner.as_deref().map(|name| if name.is_empty() { "all clients" } else { name }))
        .public("reason", reason.map(|reason| reason.as_str()))
        .time("created since", *since)
        .time("created before", *before)
        .time("added since", *added_since)
        .time("added before", *added_before)
        .private("import", import_id.as_deref())
        .into_target("suppressions")
}

/// Describes one address on the suppression list.
pub(in crate::operator) fn suppression(address: &EmailAddress, client: Option<&ClientId>) -> AuditTarget {
    let clients = client.map_or("all clients".to_owned(), |client| format!("client {client}"));
    AuditTarget { address: Some(address.clone()), ..described(format!("an address, for {clients}")) }
}

/// Builds the description of a filter. Each method does nothing for a condition that is not set.
#[derive(Default)]
struct Conditions {
    parts: Vec<String>,
    address: Option<EmailAddress>,
    /// The values of the conditions that may contain personal data. The description leaves them out.
    private_values: Vec<String>,
}

impl Conditions {
    fn public(mut self, name: &str, value: Option<impl Display>) -> Self {
        if let Some(value) = value {
            self.parts.push(format!("{name} {value}"));
        }
        self
    }

    fn private(mut self, name: &str, value: Option<&str>) -> Self {
        if let Some(value) = value {
            self.private_values.push(format!("{name} {value}"));
            self.parts.push(format!("one {name}"));
        }
        self
    }

    /// Adds a caller-supplied value, which is treated as private if it may contain an address.
    fn free_text(self, name: &str, value: Option<&str>) -> Self {
        if value.is_some_and(may_hold_address) { self.private(name, value) } else { self.public(name, value) }
    }

    fn address(mut self, name: &str, address: Option<EmailAddress>) -> Self {
        if address.is_some() {
            self.parts.push(format!("one {name}"));
        }
        Self { address, ..self }
    }

    fn time(self, name: &str, time: Option<OffsetDateTime>) -> Self {
        self.public(name, time.and_then(|time| rfc3339::exact(time).ok()))
    }

    fn into_target(self, noun: &str) -> AuditTarget {
        let description =
            if self.parts.is_empty() { format!("all {noun}") } else { format!("{noun}: {}", self.parts.join(", ")) };
        // `terms` holds the filter's private values, which are stored apart from the description.
        let terms = (!self.private_values.is_empty()).then(|| self.private_values.join(", "));
        AuditTarget { description, address: self.address, terms, messages: Vec::new() }
    }
}

#[cfg(test)]
mod tests {
    use postrider_email::delivery::Status;
    use time::macros::datetime;

    use super::*;

    #[test]
    fn a_filter_is_described_as_in_stored_entries() {
        let target = messages(&Filter {
            statuses: Filter::default().statuses_among(Status::is_queued),
            recipient_domain: Some("example.org".to_owned()),
            is_canceled: Some(false),
            accepted_before: Some(datetime!(2026-12-24 10:00:00.123456 UTC)),
            ..Filter::default()
        });
        let expected = "messages: status NOT_YET_SENT or IN_PROCESS or REQUIRED_RESEND, one recipient domain, \
                        canceled excluded, accepted before 2026-12-24T10:00:00.123456Z";
        assert_eq!(
            (target.description.as_str(), target.terms.as_deref()),
            (expected, Some("recipient domain example.org"))
        );
    }

    #[test]
    fn free_text_with_an_escaped_address_stays_out_of_the_description() {
        for value in ["ada@example.com", "ada%40example.com", "ada&#64;example.com"] {
            let target = Conditions::default().free_text("document type", Some(value)).into_target("messages");
            assert_eq!(target.description, "messages: one document type");
            assert_eq!(target.terms, Some(format!("document type {value}")));
        }
    }
}
