//! Parses, renders and describes the search and filter parameters of the message list.

use maud::{Html, html};
pub(crate) use postrider_email::filter::{FAILED, ONLY, QUEUED};
use postrider_email::{
    filter::{CONDITIONS, Condition, EXCLUDED, Privacy, ValueKind, parse_time},
    message::may_hold_address,
};
use postrider_monitoring::wording::{self, SubjectCounts};
use postrider_primitives::rfc3339;
use postrider_store::{Filter, Lane, ListQuery, SearchText};
use time::OffsetDateTime;

use super::lanes;
use crate::{
    error::PageError,
    format,
    forms::Fields,
    parameters::{Parameters, link},
    request::PageContext,
    session::Access,
};

/// The fields that the form shows first. The others are folded away.
const USUAL_FIELDS: [&str; 7] =
    ["result", "status", "subject", "recipient", "client", "accepted_after", "accepted_before"];

/// The periods that one click selects, and how many days before today they begin.
const PERIODS: [(&str, i64); 2] = [("Today", 0), ("Last 7 days", 6)];

/// The parameters of the tab "Not arrived".
pub(crate) const NOT_ARRIVED: &[(&str, &str)] = &[("result", "NOT_ARRIVED"), ("canceled", EXCLUDED)];

/// The parameters of the tab "Unknown".
pub(crate) const UNKNOWN: &[(&str, &str)] = &[("result", "UNKNOWN")];

/// The field that opens a message by ID, for users who have no search box.
const ID_FIELD: (&str, &str) = ("id", "Message ID");

/// The name and label of each field, for errors.
pub(crate) fn labels() -> impl Iterator<Item = (&'static str, &'static str)> {
    CONDITIONS.iter().map(|condition| (condition.name, condition.label)).chain([("search", "Search"), ID_FIELD])
}

/// Parses the filter and the search text of a list.
pub(crate) async fn read_query(context: &PageContext, parameters: &Parameters) -> Result<ListQuery, PageError> {
    let filter = read(context, parameters, context.now).await?;
    let search = parameters.all("search").next().map(SearchText::read).transpose();
    let search = search.map_err(|cause| PageError::invalid("search", cause))?;
    Ok(ListQuery { filter, search })
}

/// Parses the filter of a bulk action. A search is refused, because ignoring it would select too many messages.
/// A time such as `1h` is counted back from `counted_at`, so that the action selects what was confirmed.
pub(crate) async fn read_for_action(
    context: &PageContext,
    parameters: &Parameters,
    counted_at: OffsetDateTime,
) -> Result<Filter, PageError> {
    let filter = if parameters.has("search") {
        Err(PageError::invalid("search", "cannot be used for an action. Select messages in the list"))
    } else {
        read(context, parameters, counted_at).await
    };
    filter.map_err(|error| match error {
        PageError::Invalid(field) => field.labeled(labels()).into(),
        other => other,
    })
}

/// Refuses parameters that need a higher access level. Also refuses unknown parameters, since ignoring a misspelled
/// filter would select too many messages.
fn check_names(context: &PageContext, parameters: &Parameters) -> Result<(), PageError> {
    for (name, value) in parameters.pairs().filter(|(name, _)| *name != "lane") {
        let privacy = match Condition::named(name) {
            Some(condition) => condition.privacy,
            None if name == "search" => Privacy::Personal,
            None => {
                let names = Vec::from_iter(CONDITIONS.iter().map(|condition| condition.name)).join(", ");
                return Err(PageError::invalid(name, format!("is not a filter. The filters are search, {names}")));
            }
        };
        context.require(access_for(privacy, value))?;
        if !["result", "status"].contains(&name) && parameters.all(name).count() > 1 {
            return Err(PageError::invalid(name, "is given more than once"));
        }
    }
    Ok(())
}

/// The access needed to filter by this value. A search for an address shows whether that address got email, whichever
/// field it is in.
fn access_for(privacy: Privacy, value: &str) -> Access {
    if privacy == Privacy::Personal || may_hold_address(value) { Access::Inspect } else { Access::Monitor }
}

async fn read(context: &PageContext, parameters: &Parameters, now: OffsetDateTime) -> Result<Filter, PageError> {
    check_names(context, parameters)?;
    let mut filter = Filter { lane: lane(context, parameters).await?, ..Filter::default() };
    for (condition, value) in given(parameters) {
        (condition.read)(&mut filter, &value, now).map_err(|cause| PageError::invalid(condition.name, cause))?;
    }
    filter.includes_due = filter.accepted_after.is_some();
    Ok(filter)
}

/// The conditions among the parameters, with their values.
fn given(parameters: &Parameters) -> impl Iterator<Item = (&'static Condition, String)> {
    let conditions = CONDITIONS.iter().filter(|condition| parameters.has(condition.name));
    conditions.map(|condition| (condition, Vec::from_iter(parameters.all(condition.name)).join(",")))
}

/// Whether this user may list the messages of a filter.
pub(crate) fn is_allowed(context: &PageContext, filter: &Filter) -> bool {
    filter.conditions().all(|(condition, value)| context.may(access_for(condition.privacy, &value)))
}

/// The parameters that select the messages of a filter.
pub(crate) fn write(filter: &Filter) -> Parameters {
    let parameters = filter.conditions().fold(Parameters::default(), |parameters, (condition, value)| {
        let is_time = matches!(condition.kind, ValueKind::Time);
        parameters.with(condition.name, if is_time { value.trim_end_matches('Z') } else { &value })
    });
    parameters.with("lane", &filter.lane.as_ref().map(|lane| lane.id.to_string()).unwrap_or_default())
}

/// The lane whose ID is in the parameter `lane`. The form has no field for this parameter; only links set it.
async fn lane(context: &PageContext, parameters: &Parameters) -> Result<Option<Lane>, PageError> {
    if !parameters.has("lane") {
        return Ok(None);
    }
    let lane = lanes::list(context).await?.into_iter().find(|lane| parameters.all("lane").eq([lane.id.to_string()]));
    lane.map(Some).ok_or_else(|| PageError::invalid("lane", "is not the number of one lane"))
}

/// The time in a parameter, in UTC.
pub(crate) fn time(
    parameters: &Parameters,
    name: &str,
    now: OffsetDateTime,
) -> Result<Option<OffsetDateTime>, PageError> {
    let time = parameters.all(name).next().map(|text| parse_time(text, now));
    time.transpose().map_err(|cause| PageError::invalid(name, cause))
}

/// Formats a time for a parameter.
pub(crate) fn write_time(time: OffsetDateTime) -> String {
    rfc3339::milliseconds(time).unwrap_or_default().replace('Z', "")
}

/// The collapsible filter form, whose summary shows the filters that are set. It keeps the search text in a hidden
/// field, since the search box is part of the layout.
pub(crate) fn form(context: &PageContext, fields: &Fields<'_>) -> Html {
    let hidden = fields.values.pairs().filter(|(name, _)| ["search", "lane"].contains(name));
    let cleared = link("messages", &[("search", fields.values.get("search"))]);
    let allowed = CONDITIONS.iter().filter(|condition| context.may(access_for(condition.privacy, "")));
    let (usual, others): (Vec<_>, Vec<_>) = allowed.partition(|condition| USUAL_FIELDS.contains(&condition.name));
    // A tab shows its own conditions.
    let is_other_set = |name| fields.values.has(name) && !NOT_ARRIVED.contains(&(name, fields.values.get(name)));
    let any_time = fields.values.without(&["accepted_after", "accepted_before", "page", "id"]);
    html! {
        details.card.filters open[fields.invalid.is_some_and(|invalid| invalid.name != "search")] {
            summary {
                "Filters"
                @for (condition, value) in given(fields.values) {
                    " " span.chip { (condition.label) ": " (value_text(condition, &value, context.now)) }
                }
            }
            form.stack action="messages" {
                @for (name, value) in hidden { input type="hidden" name=(name) value=(value); }
                div.buttons {
                    @for (name, days) in PERIODS {
                        @let start = (context.now.to_utc().date() - time::Duration::days(days)).to_string();
                        a.button data-days-back=(days) href=(any_time.clone().with("accepted_after", &start).link("messages")) { (name) }
                    }
                }
                div.fields {
                    @for condition in usual { (field(fields, condition, context.now)) }
                    @if !context.may(Access::Inspect) { (fields.text(ID_FIELD.0, ID_FIELD.1)) }
                }
                p.muted { "A period also selects the scheduled emails that have become due in it." }
                details open[others.iter().any(|condition| is_other_set(condition.name))] {
                    summary { "More filters" }
                    div.fields { @for condition in &others { (field(fields, condition, context.now)) } }
                }
                div.buttons { button.primary { "Filter" } a.button href=(cleared) { "Clear" } }
            }
        }
    }
}

pub(super) fn field(
    fields: &Fields<'_>,
    &Condition { name, label, kind, .. }: &Condition,
    now: OffsetDateTime,
) -> Html {
    match kind {
        ValueKind::Choice(words) => fields.select(name, label, &words()),
        ValueKind::Flag => fields.select(name, label, &[ONLY]),
        ValueKind::Time => time_field(fields, name, label, now),
        ValueKind::Text => fields.text(name, label),
    }
}

/// A field for a date or a time in UTC. If its value is valid, `assets/times.js` gives it pickers in the browser's zone.
fn time_field(fields: &Fields<'_>, name: &str, label: &str, now: OffsetDateTime) -> Html {
    let label = format!("{label} (UTC)");
    match time(fields.values, name, now) {
        Ok(time) => {
            html! { div.time-field { (fields.input(name, &label, &time.map(write_time).unwrap_or_default())) } }
        }
        Err(_) => fields.text(name, &label),
    }
}

/// The value of a condition as the form shows it.
pub(super) fn value_text(condition: &Condition, value: &str, now: OffsetDateTime) -> Html {
    html! {
        @match (condition.kind, parse_time(value, now)) {
            (ValueKind::Choice(_) | ValueKind::Flag, _) => (format::label(value)),
            (ValueKind::Time, Ok(time)) => (format::time(time)),
            _ => (value),
        }
    }
}

/// Renders a validated filter as an HTML description list.
pub(crate) fn describe(parameters: &Parameters, lane: Option<&Lane>, now: OffsetDateTime) -> Html {
    html! {
        dl {
            (format::dl_item("Lane", &format::capitalized(&lane.map(Lane::to_string).unwrap_or_default())))
            @for (condition, value) in given(parameters) {
                dt { (condition.label) } dd { (value_text(condition, &value, now)) }
            }
            @if !parameters.has("client") && lane.is_none() { (format::dl_item("Client", "All clients")) }
        }
    }
}

/// Says how many messages a filter by subject could not compare, if any.
pub(crate) fn uncompared_notice(count: u64) -> Html {
    html! { @if let Some(text) = wording::uncompared_subjects(count) { p.notice.warning { (format::capitalized(&text)) "." } } }
}

/// `counted` is the heading of the counts.
pub(crate) fn subjects_table(counted: &str, counts: &SubjectCounts) -> Html {
    let rows = counts.rows();
    html! {
        @if !rows.is_empty() {
            table #subjects .rows {
                thead { tr { th.number { (counted) } th { "Subject" } } }
                tbody {
                    @for [count, subject] in rows {
                        tr { td.number data-label=(counted) { (count) } td data-label="Subject" { bdi { (subject) } } }
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_with_an_escaped_address_needs_inspect() {
        assert!(matches!(access_for(Privacy::Public, "ada%40example.com"), Access::Inspect));
        assert!(matches!(access_for(Privacy::Public, "order-40"), Access::Monitor));
    }
}
