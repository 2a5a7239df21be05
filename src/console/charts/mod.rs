//! The charts, drawn as SVG. Their styles are in `assets/charts.css`.

mod axis;
mod chart;
#[cfg(test)]
mod tests;

use std::time::Duration;

use maud::{Markup, html};

use crate::console::format::{decimal, milliseconds};
use crate::store::{
    AttemptCounts, ClientActivity, ClientCounts, ClientStatistics, DeliveryCounts, DeliveryStatistics, ProviderTotals,
    Statistics, UnfinishedCounts,
};
use axis::TimeAxis;
use chart::{Chart, Quantity, Series, line_class};

const NO_ATTEMPTS: &str = "No provider was called in this period.";

/// Draws the emails and the backlog of the last hours.
pub(super) fn render_activity(statistics: &Statistics) -> Markup {
    html! { @for chart in activity_charts(statistics) { (chart.render()) } }
}

/// Draws the attempts of each provider in the last hours.
pub(super) fn render_providers(statistics: &Statistics) -> Markup {
    html! { @for chart in provider_charts(statistics) { (chart.render()) } }
}

/// Draws the accepted emails of these clients. Colors are assigned in name order, so they do not change with the
/// ranking.
pub(super) fn render_clients(statistics: &ClientStatistics, clients: &[ClientActivity]) -> Markup {
    let mut senders: Vec<&ClientActivity> = clients.iter().filter(|activity| activity.total.accepted > 0).collect();
    senders.sort_by(|left, right| left.client.cmp(&right.client));
    let series = senders.into_iter().enumerate().map(|(index, activity)| {
        counted(&activity.client, &line_class(index), activity.intervals.iter().map(|counts| counts.accepted))
    });
    let (time, if_empty) = (client_time_axis(statistics), "No email was accepted in this period.");
    Chart { title: "Accepted by client", quantity: Quantity::Rate, if_empty, time, series: series.collect() }.render()
}

/// Draws the emails of one client. Bounces and refusals get a second chart, since they would be invisible on the scale
/// of accepted emails.
pub(super) fn render_client(statistics: &ClientStatistics, activity: &ClientActivity, has_bounces: bool) -> Markup {
    let series = |name: &'static str, class: &str, count: fn(&ClientCounts) -> u64| {
        counted(name, class, activity.intervals.iter().map(count))
    };
    let accepted = vec![series("Accepted", "color-0", |counts| counts.accepted)];
    let mut failed = vec![series("Refused", "series-retrying dash-1", |counts| counts.refused)];
    failed.extend(has_bounces.then(|| series("Bounced", "series-failed", |counts| counts.bounced)));
    let time = client_time_axis(statistics);
    let charts = [("Accepted", accepted), (if has_bounces { "Refused and bounced" } else { "Refused" }, failed)].map(
        |(title, series)| Chart { title, quantity: Quantity::Rate, if_empty: "None in this period.", time, series },
    );
    html! { @for chart in charts { (chart.render()) } }
}

/// Draws the last 7 days. Bounces get a second chart, since they would be invisible on the scale of deliveries.
pub(super) fn render_deliveries(statistics: &DeliveryStatistics) -> Markup {
    let (start, step, last) = (statistics.start, DeliveryStatistics::STEP, statistics.hours.len().saturating_sub(1));
    let time = TimeAxis::new(start, step, last, statistics.now);
    let series = |name: &'static str, class: &str, count: fn(&DeliveryCounts) -> u64| {
        let mut series = counted(name, class, statistics.hours.iter().map(count));
        let uncounted = ((statistics.counted_since - start) / step) as usize;
        series.values.iter_mut().take(uncounted).for_each(|value| *value = None);
        series
    };
    let delivered = vec![series("Delivered", "series-sent", |hour| hour.delivered)];
    let failed = vec![
        series("Bounced", "series-failed", |hour| hour.bounced),
        series("Complained", "color-5 dash-1", |hour| hour.complained),
    ];
    let charts = [
        ("Deliveries", delivered, "No delivery was reported."),
        ("Bounces and complaints", failed, "No bounce and no complaint was reported."),
    ]
    .map(|(title, series, if_empty)| Chart { title, quantity: Quantity::Rate, if_empty, time, series });
    html! { div.charts { @for chart in charts { (chart.render()) } } }
}

fn activity_charts(statistics: &Statistics) -> [Chart<'_>; 2] {
    let time = time_axis(statistics);
    [
        ("Emails accepted and sent", Quantity::Rate, throughput(statistics), "No emails in this period."),
        ("Messages by status", Quantity::Level, statuses(statistics), "No backlog and no failed messages."),
    ]
    .map(|(title, quantity, series, if_empty)| Chart { title, quantity, if_empty, time, series })
}

fn provider_charts(statistics: &Statistics) -> [Chart<'_>; 4] {
    let time = time_axis(statistics);
    let providers = providers(statistics);
    let sent = providers.iter().map(|one| one.counts(|counts| counts.sent)).collect();
    let failures = providers.iter().map(|one| one.counts(|counts| counts.failures)).collect();
    let median = providers.iter().map(|one| one.latency(50, one.totals.median)).collect();
    let p95 = providers.iter().map(|one| one.latency(95, one.totals.p95)).collect();
    [
        ("Sent by provider", Quantity::Rate, sent, "Nothing was sent in this period."),
        ("Failed attempts by provider", Quantity::Rate, failures, "No attempt failed in this period."),
        ("Latency, median", Quantity::Latency, median, NO_ATTEMPTS),
        ("Latency, 95th percentile", Quantity::Latency, p95, NO_ATTEMPTS),
    ]
    .map(|(title, quantity, series, if_empty)| Chart { title, quantity, if_empty, time, series })
}

fn time_axis(statistics: &Statistics) -> TimeAxis {
    TimeAxis::new(statistics.start, statistics.step, statistics.accepted.len().saturating_sub(1), statistics.now)
}

fn client_time_axis(statistics: &ClientStatistics) -> TimeAxis {
    let intervals = statistics.clients.first().map_or(0, |activity| activity.intervals.len());
    TimeAxis::new(statistics.start, statistics.step, intervals.saturating_sub(1), statistics.now)
}

fn throughput(statistics: &Statistics) -> Vec<Series<'_>> {
    let sent = |index: usize| statistics.providers.values().filter_map(|all| all.get(index)).map(|one| one.sent).sum();
    vec![
        counted("Accepted", "series-accepted", statistics.accepted.iter().copied()),
        counted("Sent", "series-sent dash-1", (0..statistics.accepted.len()).map(sent)),
    ]
}

fn statuses(statistics: &Statistics) -> Vec<Series<'_>> {
    let series = |name, class: &str, count: fn(UnfinishedCounts) -> u64| {
        let values: Vec<_> = statistics.unfinished.iter().map(|all| all.map(|all| count(all) as f64)).collect();
        let summary = format!("{} now", decimal(values.last().copied().flatten().unwrap_or(0.0)));
        Series { name, class: class.to_owned(), values, summary }
    };
    vec![
        series("Not yet sent or in process", "series-waiting", |counts| counts.waiting),
        series("Waiting to retry", "series-retrying dash-1", |counts| counts.retrying),
        series("Failed", "series-failed dash-2", |counts| counts.failed),
    ]
}

fn counted<'a>(name: &'a str, class: &str, counts: impl Iterator<Item = u64>) -> Series<'a> {
    let values: Vec<_> = counts.map(|count| Some(count as f64)).collect();
    let summary = format!("{} in total", decimal(values.iter().flatten().sum()));
    Series { name, class: class.to_owned(), values, summary }
}

struct ProviderLines<'a> {
    name: &'a str,
    class: String,
    intervals: &'a [AttemptCounts],
    totals: ProviderTotals,
}

/// The providers that were called. Colors are assigned before filtering, so that they do not depend on the period.
fn providers(statistics: &Statistics) -> Vec<ProviderLines<'_>> {
    let all = statistics.providers.iter().enumerate().map(|(index, (name, intervals))| ProviderLines {
        name,
        class: line_class(index),
        intervals,
        totals: statistics.of_provider(name),
    });
    all.filter(|provider| provider.totals.attempts > 0).collect()
}

impl<'a> ProviderLines<'a> {
    fn counts(&self, count: fn(&AttemptCounts) -> u64) -> Series<'a> {
        counted(self.name, &self.class, self.intervals.iter().map(count))
    }

    fn latency(&self, percent: u64, overall: Option<Duration>) -> Series<'a> {
        let in_ms = |duration: Duration| duration.as_secs_f64() * 1e3;
        Series {
            name: self.name,
            class: self.class.clone(),
            values: self.intervals.iter().map(|counts| counts.percentile(percent).map(in_ms)).collect(),
            summary: format!("{} overall", milliseconds(in_ms(overall.unwrap_or_default()))),
        }
    }
}
