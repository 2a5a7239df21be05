//! The Report page: a chart of a period, and a table whose counts lead to their lists.

use std::time::{Duration, Instant};

use http::StatusCode;
use maud::{Html, html};
use postrider_email::{
    delivery::EmailResult,
    filter::{Condition, Filter, Grouping, Property, parse_time},
};
use postrider_monitoring::wording;
use postrider_operations::report::{Count, Figures, Report, ReportRequest};

use super::filter;
use crate::{
    charts::{self, Timeline},
    error::PageError,
    format,
    forms::Fields,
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

/// Counting ends after this time, which is before the timeout of a page.
const TIME_LIMIT: Duration = Duration::from_secs(20);

const COUNTS: [(&str, Count); 9] = [
    ("Emails", Count::Emails),
    ("Delivered", Count::Result(EmailResult::Delivered)),
    ("Sent", Count::Result(EmailResult::Sent)),
    ("Pending", Count::Result(EmailResult::Pending)),
    ("Not arrived", Count::Result(EmailResult::NotArrived)),
    ("Unknown", Count::Result(EmailResult::Unknown)),
    ("Canceled", Count::Canceled),
    ("Bounced", Count::Bounced),
    ("Complained", Count::Complained),
];

/// The figures that no list shows.
const MEASURES: [(&str, Measure); 6] = [
    ("Delivery rate", |figures| figures.delivery_rate().map(wording::share)),
    ("By backup", |figures| Some(format::number(figures.by_backup))),
    ("Median", |figures| figures.delays.percentile(50).map(wording::delay)),
    ("P99", |figures| figures.delays.percentile(99).map(wording::delay)),
    ("Late", |figures| Some(format::number(figures.late))),
    ("In time", |figures| figures.share_in_time().map(wording::share)),
];

type Measure = fn(&Figures) -> Option<String>;

pub(crate) async fn show(context: &PageContext) -> Result<PageReply, PageError> {
    let mut values = context.parameters().clone();
    if !values.has("due_after") {
        values = values.with("due_after", PERIODS[1].0);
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
                    @let is_current = values.get("due_after") == value && !values.has("due_before");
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
    // A duration is written like the start of a period.
    let read_within = |text: &str| {
        let start = parse_time(text, context.now).ok().filter(|_| !text.contains('-'));
        let within = start.and_then(|start| Duration::try_from(context.now - start).ok());
        within.ok_or_else(|| PageError::invalid("within", "is not a duration like 10s or 5m"))
    };
    Ok(ReportRequest { filter, by, within: values.all("within").next().map(read_within).transpose()? })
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
    Ok(html! {
        (timeline.render(&charts::provider_order(&context.settings)))
        div.card.wide tabindex="0" role="region" aria-label="Figures" { (table(&report)) }
        p.muted {
            "An email is in time if a provider has accepted it within " (wording::delay(report.within)) " of being due. "
            "One that has failed, has expired or is overdue is late. Days and hours are in UTC."
            @for note in report.notes() { " " (format::capitalized(&note)) "." }
        }
    })
}

fn form(context: &PageContext, fields: &Fields<'_>) -> Html {
    let is_shown = |name: &str| CONDITION_FIELDS.contains(&name) || OWN_FIELDS.iter().any(|(own, _)| *own == name);
    let others = Vec::from_iter(fields.values.pairs().filter(|(name, _)| !is_shown(name)));
    html! {
        details.card.filters open[fields.invalid.is_some()] {
            summary {
                "Groups and filters"
                @for (name, value) in fields.values.pairs().filter(|(name, _)| *name != "due_after" || fields.values.has("due_before")) {
                    @let label = filter::labels().chain(OWN_FIELDS).find(|(known, _)| *known == name);
                    " " span.chip { (label.map_or(name, |(_, label)| label)) ": " (value) }
                }
            }
            form.stack action="report" {
                @for (name, value) in others { input type="hidden" name=(name) value=(value); }
                div.fields {
                    @for (name, label) in &OWN_FIELDS[..2] { (grouping_field(fields.values, name, label)) }
                    @for (name, label) in &OWN_FIELDS[2..] { (fields.text(name, label)) }
                    @for condition in CONDITION_FIELDS.into_iter().filter_map(Condition::named) {
                        (filter::field(fields, condition, context.now.truncate_to_second()))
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
                    @for (name, _) in COUNTS { th.number { (name) } }
                    @for (name, _) in MEASURES { th.number { (name) } }
                }
            }
            tbody {
                @for (groups, figures) in &report.rows {
                    @let values = Vec::from_iter(groups.iter().map(|value| if value.is_empty() { "(none)" } else { value }));
                    (row(&values.join(" / "), figures, Some(&report.filter_of(groups))))
                }
                @if report.rest.emails > 0 { (row("All other groups", &report.rest, None)) }
                (row("Total", &report.total, Some(&report.filter_of(&[]))))
            }
        }
    }
}

/// `filter` selects the emails of the row, if one does.
fn row(label: &str, figures: &Figures, filter: Option<&Filter>) -> Html {
    html! {
        tr {
            td { bdi { (label) } }
            @for (_, count) in COUNTS {
                @let number = figures.get(count);
                td.number {
                    @match filter.filter(|_| number > 0).and_then(|filter| count.narrow(filter)) {
                        Some(filter) => a href=(filter::write(&filter).link("messages")) { (format::number(number)) },
                        None => (format::number(number)),
                    }
                }
            }
            @for (_, measure) in MEASURES {
                td.number { (measure(figures).as_deref().unwrap_or("–")) }
            }
        }
    }
}
