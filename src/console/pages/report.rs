//! The Report page: a chart of a period, and a table whose counts lead to their lists.

use std::time::{Duration, Instant};

use http::StatusCode;
use maud::{Html, html};
use postrider_email::{
    delivery::EmailResult,
    filter::{Condition, Filter, Grouping, Property, Zone, parse_duration},
};
use postrider_monitoring::wording;
use postrider_operations::report::{Count, Figures, Report, ReportRequest};
use time::OffsetDateTime;

use super::filter;
use crate::{
    charts::{self, Timeline},
    error::PageError,
    format,
    forms::Fields,
    headers::Cookie,
    layout::{Page, PageReply},
    parameters::Parameters,
    request::PageContext,
};

/// The page's own parameters, with their labels. All others are the conditions of a list.
const OWN_FIELDS: [(&str, &str); 4] = [
    ("by", "Group by"),
    ("then_by", "Then by"),
    ("tag_prefix", "Tags that begin with"),
    ("within", "In time within (10s if empty)"),
];

/// The conditions that the form has. It keeps others that the URL has.
const CONDITION_FIELDS: [&str; 6] = ["due_after", "due_before", "client", "priority", "tag", "document_type"];

/// The periods that one click selects. The second is the default.
const PERIODS: [(&str, &str); 3] = [("3h", "3 hours"), ("24h", "24 hours"), ("7d", "7 days")];

/// The form's hidden field for a start such as `7d`. The field `due_after` would turn it into a fixed time.
const PERIOD_FIELD: &str = "period";

/// Counting ends after this time, which is before the timeout of a page.
const TIME_LIMIT: Duration = Duration::from_secs(20);

/// A phone shows only the first few, so those answer what operators ask after an incident.
const COLUMNS: [(&str, Column); 18] = [
    ("Emails", Column::Count(Count::Emails)),
    ("Late", Column::Count(Count::Late)),
    ("Bounce rate", Column::Measure(|figures| figures.bounce_rate.share().map(wording::share))),
    ("Complaint rate", Column::Measure(|figures| figures.complaint_rate.share().map(wording::share))),
    ("Delivery rate", Column::Measure(|figures| figures.delivery_rate.share().map(wording::share))),
    ("Messages", Column::Measure(|figures| Some(format::number(figures.messages)))),
    ("Delivered", Column::Count(Count::Result(EmailResult::Delivered))),
    ("Sent", Column::Count(Count::Result(EmailResult::Sent))),
    ("Pending", Column::Count(Count::Result(EmailResult::Pending))),
    ("Not arrived", Column::Count(Count::Result(EmailResult::NotArrived))),
    ("Unknown", Column::Count(Count::Result(EmailResult::Unknown))),
    ("Canceled", Column::Count(Count::Canceled)),
    ("Bounced", Column::Count(Count::Bounced)),
    ("Complained", Column::Count(Count::Complained)),
    ("By backup", Column::Count(Count::ByBackup)),
    ("In time", Column::Measure(|figures| figures.share_in_time().map(wording::share))),
    ("Median", Column::Measure(|figures| figures.delays.percentile(50).map(wording::delay))),
    ("P99", Column::Measure(|figures| figures.delays.percentile(99).map(wording::delay))),
];

#[derive(Clone, Copy)]
enum Column {
    Count(Count),
    /// A figure that no list shows.
    Measure(fn(&Figures) -> Option<String>),
}

pub(crate) async fn show(context: &PageContext) -> Result<PageReply, PageError> {
    let given = context.parameters();
    let mut values = given.without(&[PERIOD_FIELD]);
    if !values.has("due_after") {
        values = values.with("due_after", given.all(PERIOD_FIELD).next().unwrap_or(PERIODS[1].0));
    }
    let (status, invalid, results) = match results(context, &values).await {
        Ok(results) => (StatusCode::OK, None, results),
        Err(error) => {
            let field = error.into_field()?.labeled(filter::labels().chain(OWN_FIELDS));
            (StatusCode::BAD_REQUEST, Some(field), Html::default())
        }
    };
    let fields = Fields { values: &values, invalid: invalid.as_ref() };
    let any_time = values.without(&["due_after", "due_before"]);
    let body = html! {
        div.heading {
            h1 { "Report" }
            nav aria-label="Period" {
                @for (value, name) in PERIODS {
                    @let is_current = marked_period(&values) == Some(value);
                    a href=(any_time.clone().with("due_after", value).link("report"))
                        aria-current=[is_current.then_some("true")] { (name) }
                }
            }
        }
        (fields.error())
        (form(context, &fields))
        (results)
    };
    Ok(Page::new("Report", body).with_status(status).into())
}

/// The one of [`PERIODS`] that the report covers, if any.
fn marked_period(values: &Parameters) -> Option<&'static str> {
    let mut periods = PERIODS.into_iter().map(|(value, _)| value);
    periods.find(|value| values.get("due_after") == *value && !values.has("due_before"))
}

async fn read_request(context: &PageContext, values: &Parameters) -> Result<ReportRequest, PageError> {
    if values.has("search") {
        return Err(PageError::invalid("search", "cannot be used for a report"));
    }
    let filter = filter::read_query(context, &values.without(&OWN_FIELDS.map(|(name, _)| name))).await?.filter;
    let by = Grouping::parse_all(values.all("by").chain(values.all("then_by")));
    let mut by = by.map_err(|cause| PageError::invalid("by", cause))?;
    let prefix = values.get("tag_prefix");
    if prefix.contains(',') {
        return Err(PageError::invalid("tag_prefix", "has a comma"));
    }
    if !prefix.is_empty() && by.iter().all(|one| one.property != Property::Tag) {
        return Err(PageError::invalid("tag_prefix", "is only for a report that is grouped by tag"));
    }
    for grouping in by.iter_mut().filter(|one| one.property == Property::Tag && one.tag_prefix.is_empty()) {
        prefix.clone_into(&mut grouping.tag_prefix);
    }
    let within = values.all("within").next().map(parse_duration).transpose();
    let within = within.map_err(|cause| PageError::invalid("within", cause))?;
    let zone = Cookie::Zone.read(&context.input.headers).and_then(|name| Zone::parse(name).ok());
    Ok(ReportRequest { filter, by, within, zone: zone.unwrap_or_default() })
}

async fn results(context: &PageContext, values: &Parameters) -> Result<Html, PageError> {
    let started_at = Instant::now();
    let mut report = context.operator().begin_report(read_request(context, values).await?).await?;
    let mut timeline = Timeline::default();
    while !report.is_complete() {
        if started_at.elapsed() > TIME_LIMIT {
            return Ok(html! {
                p.notice.warning {
                    "This period has too many emails for a page. Choose a shorter one, or run " code { "postrider report" } "."
                }
            });
        }
        context.operator().continue_report(&mut report).await?.iter().for_each(|email| timeline.add(email));
    }
    let any_time = values.without(&["due_after", "due_before"]);
    let link = |start: OffsetDateTime, end: OffsetDateTime| {
        let since = any_time.clone().with("due_after", &filter::write_time(start));
        since.with("due_before", &filter::write_time(end)).link("report")
    };
    Ok(html! {
        @for warning in report.warnings() { p.notice.warning { (format::capitalized(&warning)) "." } }
        (timeline.render(&charts::provider_order(&context.settings), &report.zone, link))
        div.card.wide tabindex="0" role="region" aria-label="Figures" { (table(&report)) }
        p.muted {
            "An email is in time if a provider has accepted it within " (wording::delay(report.within)) " of being due. "
            "One that has failed, has expired or is overdue is late, unless its address is suppressed. "
            "The rates are shares of the messages that providers have taken, copies included. "
            "A bounce or a complaint stands with the provider that had it."
            @for note in report.notes() { " " (format::capitalized(&note)) "." }
        }
    })
}

/// The groups and conditions that are set. A period that is marked above needs no chip.
fn chips(values: &Parameters, now: OffsetDateTime) -> Html {
    let shown = values.pairs().filter(|(name, _)| *name != "due_after" || marked_period(values).is_none());
    html! {
        @for (name, value) in shown {
            @let label = filter::labels().chain(OWN_FIELDS).find(|(known, _)| *known == name);
            " "
            span.chip {
                (label.map_or(name, |(_, label)| label)) ": "
                @if let Some(condition) = Condition::named(name) {
                    (filter::value_text(condition, value, now))
                } @else {
                    (value)
                }
            }
        }
    }
}

fn form(context: &PageContext, given: &Fields<'_>) -> Html {
    let start = given.values.get("due_after");
    let values = if parse_duration(start).is_ok() {
        given.values.without(&["due_after"]).with(PERIOD_FIELD, start)
    } else {
        given.values.clone()
    };
    let fields = Fields { values: &values, invalid: given.invalid };
    let is_shown = |name: &str| CONDITION_FIELDS.contains(&name) || OWN_FIELDS.iter().any(|(own, _)| *own == name);
    let others = Vec::from_iter(values.pairs().filter(|(name, _)| !is_shown(name)));
    html! {
        details.card.filters open[fields.invalid.is_some()] {
            summary { "Groups and filters" (chips(given.values, context.now)) }
            form.stack action="report" {
                @for (name, value) in others { input type="hidden" name=(name) value=(value); }
                div.fields {
                    @for (name, label) in &OWN_FIELDS[..2] { (grouping_field(fields.values, name, label)) }
                    @for (name, label) in &OWN_FIELDS[2..] { (fields.text(name, label)) }
                    @for condition in CONDITION_FIELDS.into_iter().filter_map(Condition::named) {
                        (filter::field(&fields, condition, context.now.truncate_to_second()))
                    }
                }
                div.buttons { button.primary { "Show" } a.button href="report" { "Clear" } }
            }
        }
    }
}

fn grouping_field(values: &Parameters, name: &str, label: &str) -> Html {
    let chosen = values.get(name);
    let options = Property::ALL.map(|property| Grouping { property, tag_prefix: String::new() }.to_string());
    let other = Some(chosen).filter(|chosen| !chosen.is_empty() && !options.iter().any(|option| option == chosen));
    html! {
        div.field {
            label for=(name) { (label) }
            select id=(name) name=(name) {
                option value="" { "Nothing" }
                @for option in options.iter().map(String::as_str).chain(other) {
                    option value=(option) selected[option == chosen] { (format::capitalized(&option.replace('-', " "))) }
                }
            }
        }
    }
}

fn table(report: &Report) -> Html {
    let groupings = Vec::from_iter(report.by.iter().map(|by| format::label(by.property.as_str())));
    let heading = if groupings.is_empty() { "Group".to_owned() } else { groupings.join(" / ") };
    html! {
        table #report {
            thead {
                tr {
                    th { (heading) }
                    @for (name, _) in COLUMNS { th.number { (name) } }
                }
            }
            tbody {
                @for (groups, figures) in &report.rows {
                    @let values = Vec::from_iter(groups.iter().map(|value| if value.is_empty() { "(none)" } else { value }));
                    (row(&values.join(" / "), figures, |count| report.filter_of(groups, count)))
                }
                @if !report.rest.is_empty() { (row("All other groups", &report.rest, |_| None)) }
                (row("Total", &report.total, |count| report.filter_of(&[], count)))
            }
        }
    }
}

/// `filter_of` gives the filter that selects the emails of a count, if one does.
fn row(label: &str, figures: &Figures, filter_of: impl Fn(Count) -> Option<Filter>) -> Html {
    let cell = |column| match column {
        Column::Measure(measure) => html! { (measure(figures).as_deref().unwrap_or("–")) },
        Column::Count(count) => {
            let number = figures.get(count);
            match (number > 0).then_some(count).and_then(&filter_of) {
                Some(filter) => html! { a href=(filter::write(&filter).link("messages")) { (format::number(number)) } },
                None => html! { (format::number(number)) },
            }
        }
    };
    html! {
        tr {
            td { bdi { (label) } }
            @for (_, column) in COLUMNS { td.number { (cell(column)) } }
        }
    }
}
