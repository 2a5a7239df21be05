//! Builds the console's charts from statistics, and draws them as SVG. Their styles are in `assets/charts.css`.

mod axis;
mod chart;
#[cfg(test)]
mod tests;

use std::time::Duration;

use maud::{Markup, html};

use crate::server::console::format::{decimal, milliseconds};
use crate::store::{
    AttemptCounts, ClientActivity, ClientStatistics, DeliveryCounts, DeliveryStatistics, ProviderTotals, Statistics,
    UnfinishedCounts,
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

/// Draws the accepted emails of these clients. Colors are assigned in name order, so a client keeps its color when it
/// overtakes another one in the number of emails.
pub(super) fn render_clients(statistics: &ClientStatistics, clients: &[ClientActivity]) -> Markup {
    let mut senders: Vec<&ClientActivity> = clients.iter().filter(|activity| activity.total.accepted > 0).collect();
    senders.sort_by(|left, right| left.client.cmp(&right.client));
    let series = senders.into_iter().enumerate().map(|(index, activity)| {
        count_series(&activity.client, &line_class(index), activity.intervals.iter().map(|counts| counts.accepted))
    });
    let time = client_time_axis(statistics);
    let empty_text = "No email was accepted in this period.";
    Chart { title: "Accepted by client", quantity: Quantity::Rate, empty_text, time, series: series.collect() }.render()
}

/// Draws the emails of one client. Bounces and refusals get a second chart, since they would be invisible on the scale
/// of accepted emails.
pub(super) fn render_client(statistics: &ClientStatistics, activity: &ClientActivity, tracks_bounces: bool) -> Markup {
    let intervals = &activity.intervals;
    let accepted = vec![count_series("Accepted", "color-0", intervals.iter().map(|counts| counts.accepted))];
    let mut failed =
        vec![count_series("Refused", "series-retrying dash-1", intervals.iter().map(|counts| counts.refused))];
    if tracks_bounces {
        failed.push(count_series("Bounced", "series-failed", intervals.iter().map(|counts| counts.bounced)));
    }

    let time = client_time_axis(statistics);
    let failed_title = if tracks_bounces { "Refused and bounced" } else { "Refused" };
    let charts = [("Accepted", accepted), (failed_title, failed)].map(|(title, series)| Chart {
        title,
        quantity: Quantity::Rate,
        empty_text: "None in this period.",
        time,
        series,
    });
    html! { @for chart in charts { (chart.render()) } }
}

/// Draws the delivery events of the last 7 days. Bounces get a second chart, since they would be invisible on the scale
/// of deliveries.
pub(super) fn render_deliveries(statistics: &DeliveryStatistics) -> Markup {
    let last = statistics.hours.len().saturating_sub(1);
    let time = TimeAxis::new(statistics.start, DeliveryStatistics::STEP, last, statistics.now);
    let delivered = vec![delivery_series(statistics, "Delivered", "series-sent", |hour| hour.delivered)];
    let failed = vec![
        delivery_series(statistics, "Bounced", "series-failed", |hour| hour.bounced),
        delivery_series(statistics, "Complained", "color-5 dash-1", |hour| hour.complained),
    ];
    let charts = [
        ("Deliveries", delivered, "No delivery was reported."),
        ("Bounces and complaints", failed, "No bounce and no complaint was reported."),
    ]
    .map(|(title, series, empty_text)| Chart { title, quantity: Quantity::Rate, empty_text, time, series });
    html! { div.charts { @for chart in charts { (chart.render()) } } }
}

/// Builds the line for one kind of delivery event. Hours before counting began are drawn as gaps, not as zeros.
fn delivery_series(
    statistics: &DeliveryStatistics,
    name: &'static str,
    class: &str,
    count: fn(&DeliveryCounts) -> u64,
) -> Series<'static> {
    let mut series = count_series(name, class, statistics.hours.iter().map(count));
    let uncounted_hours = ((statistics.counted_since - statistics.start) / DeliveryStatistics::STEP) as usize;
    for value in series.values.iter_mut().take(uncounted_hours) {
        *value = None;
    }
    series
}

fn activity_charts(statistics: &Statistics) -> [Chart<'_>; 2] {
    let time = time_axis(statistics);
    [
        ("Emails accepted and sent", Quantity::Rate, throughput(statistics), "No emails in this period."),
        ("Messages by status", Quantity::Level, statuses(statistics), "No backlog and no failed messages."),
    ]
    .map(|(title, quantity, series, empty_text)| Chart { title, quantity, empty_text, time, series })
}

fn provider_charts(statistics: &Statistics) -> [Chart<'_>; 4] {
    let time = time_axis(statistics);
    let providers = providers(statistics);
    let sent = providers.iter().map(|provider| provider.counts(|counts| counts.sent)).collect();
    let failures = providers.iter().map(|provider| provider.counts(|counts| counts.failures)).collect();
    let median = providers.iter().map(|provider| provider.latency(50, provider.totals.median)).collect();
    let p95 = providers.iter().map(|provider| provider.latency(95, provider.totals.p95)).collect();
    [
        ("Sent by provider", Quantity::Rate, sent, "Nothing was sent in this period."),
        ("Failed attempts by provider", Quantity::Rate, failures, "No attempt failed in this period."),
        ("Latency, median", Quantity::Latency, median, NO_ATTEMPTS),
        ("Latency, 95th percentile", Quantity::Latency, p95, NO_ATTEMPTS),
    ]
    .map(|(title, quantity, series, empty_text)| Chart { title, quantity, empty_text, time, series })
}

fn time_axis(statistics: &Statistics) -> TimeAxis {
    TimeAxis::new(statistics.start, statistics.step, statistics.accepted.len().saturating_sub(1), statistics.now)
}

fn client_time_axis(statistics: &ClientStatistics) -> TimeAxis {
    let intervals = statistics.clients.first().map_or(0, |activity| activity.intervals.len());
    TimeAxis::new(statistics.start, statistics.step, intervals.saturating_sub(1), statistics.now)
}

fn throughput(statistics: &Statistics) -> Vec<Series<'_>> {
    let sent = (0..statistics.accepted.len()).map(|index| sent_in_interval(statistics, index));
    vec![
        count_series("Accepted", "series-accepted", statistics.accepted.iter().copied()),
        count_series("Sent", "series-sent dash-1", sent),
    ]
}

fn sent_in_interval(statistics: &Statistics, index: usize) -> u64 {
    statistics.providers.values().filter_map(|intervals| intervals.get(index)).map(|counts| counts.sent).sum()
}

fn statuses(statistics: &Statistics) -> Vec<Series<'_>> {
    vec![
        status_series(statistics, "Not yet sent or in process", "series-waiting", |counts| counts.waiting),
        status_series(statistics, "Waiting to retry", "series-retrying dash-1", |counts| counts.retrying),
        status_series(statistics, "Failed", "series-failed dash-2", |counts| counts.failed),
    ]
}

fn status_series<'a>(
    statistics: &Statistics,
    name: &'a str,
    class: &str,
    count: fn(UnfinishedCounts) -> u64,
) -> Series<'a> {
    let values: Vec<_> = statistics.unfinished.iter().map(|sample| sample.map(|counts| count(counts) as f64)).collect();
    let latest = values.last().copied().flatten().unwrap_or(0.0);
    Series { name, class: class.to_owned(), values, summary: format!("{} now", decimal(latest)) }
}

fn count_series<'a>(name: &'a str, class: &str, counts: impl Iterator<Item = u64>) -> Series<'a> {
    let values: Vec<_> = counts.map(|count| Some(count as f64)).collect();
    let summary = format!("{} in total", decimal(values.iter().flatten().sum()));
    Series { name, class: class.to_owned(), values, summary }
}

/// The data from which a provider's line in each chart is built.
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
        totals: statistics.provider_totals(name),
    });
    all.filter(|provider| provider.totals.attempts > 0).collect()
}

impl<'a> ProviderLines<'a> {
    fn counts(&self, count: fn(&AttemptCounts) -> u64) -> Series<'a> {
        count_series(self.name, &self.class, self.intervals.iter().map(count))
    }

    fn latency(&self, percent: u64, overall: Option<Duration>) -> Series<'a> {
        Series {
            name: self.name,
            class: self.class.clone(),
            values: self.intervals.iter().map(|counts| counts.percentile(percent).map(to_milliseconds)).collect(),
            summary: format!("{} overall", milliseconds(to_milliseconds(overall.unwrap_or_default()))),
        }
    }
}

fn to_milliseconds(duration: Duration) -> f64 {
    duration.as_secs_f64() * 1e3
}
