//! Builds the console's charts from statistics, and draws them as SVG. Their styles are in `assets/charts.css`.

mod axis;
mod chart;
#[cfg(test)]
mod tests;
mod timeline;

use std::collections::BTreeMap;

use maud::Html;
use postrider_config::Settings;
use postrider_store::{
    ClientActivity, ClientStatistics, DeliveryStatistics, RecentTotals, Statistics, UnfinishedCounts,
};

use super::format;
use axis::TimeAxis;
use chart::{Chart, Series};
pub(super) use timeline::Timeline;

/// The CSS classes for providers and clients. Red and amber are left for what went wrong.
const COLORS: [&str; 7] = ["color-0", "color-1", "color-2", "color-3", "color-4", "color-5", "color-6"];

/// The providers in the order of their chains. It gives a provider the same color and position in every chart.
pub(super) fn provider_order(settings: &Settings) -> Vec<&str> {
    let mut order = Vec::new();
    for name in settings.chains.values().flat_map(|chain| chain.providers()) {
        if !order.contains(&name) {
            order.push(name);
        }
    }
    order
}

/// Draws the emails of the last hours by the provider that took them. `clients` has the bounces; it is `None` if no
/// provider reports them.
pub(super) fn emails(statistics: &Statistics, clients: Option<&ClientStatistics>, order: &[&str]) -> Html {
    let time = TimeAxis::new(statistics.start, statistics.step, statistics.now);
    let above = by_provider(&statistics.providers, order, |counts| counts.sent);
    let failures = sums(time, statistics.providers.values(), |counts| counts.failures);
    let mut below = vec![Series::new("Failed attempts", "series-warning", failures)];
    if let Some(clients) = clients {
        // The clients were read later, so their period may begin one interval later.
        let offset = ((clients.start - time.start) / time.step) as usize;
        let bounces = sums(time, clients.clients.iter().map(|client| &client.intervals), |counts| counts.bounced);
        let bounces = std::iter::repeat_n(0, offset).chain(bounces).take(time.last + 1);
        below.push(Series::new("Bounced", "series-bad", bounces));
    }
    let sent = above.iter().map(|series| series.figure).sum();
    let totals = vec![("Accepted", statistics.accepted.iter().sum()), ("Sent", sent)];
    Chart { totals, above, below, ..empty_chart("Emails by provider", time) }.render()
}

/// Draws the last 7 days. For so long, only recipients and events are kept, and no attempts.
pub(super) fn week(statistics: &DeliveryStatistics, tracks_bounces: bool, order: &[&str]) -> Html {
    let time = TimeAxis::new(statistics.start, DeliveryStatistics::STEP, statistics.now);
    let above = by_provider(&statistics.hours, order, |counts| counts.sent);
    let bounces = Series::new("Bounced", "series-bad", sums(time, statistics.hours.values(), |counts| counts.bounced));
    Chart {
        caption: "per hour; failed attempts are shown for up to 24 hours".to_owned(),
        totals: vec![("Sent", above.iter().map(|series| series.figure).sum())],
        above,
        below: Vec::from_iter(tracks_bounces.then_some(bounces)),
        ..empty_chart("Recipients by provider", time)
    }
    .render()
}

/// Draws the daily totals.
pub(super) fn month(totals: &RecentTotals, order: &[&str]) -> Html {
    let time = TimeAxis { start: totals.days_start, step: axis::DAY, last: usize::from(RecentTotals::DAYS) - 1 };
    let sum = |count| sums(time, totals.days.values(), count);
    let mut below = vec![
        Series::new("Failed attempts", "series-warning", sum(|counts| counts.failed_attempts)),
        Series::new("Bounced", "series-bad", sum(|counts| counts.bounced)),
    ];
    below.retain(|series| series.figure > 0);
    Chart {
        caption: "per day (UTC)".to_owned(),
        totals: vec![("Taken over", sum(|counts| counts.taken_over).iter().sum())],
        above: by_provider(&totals.days, order, |counts| counts.sent),
        below,
        ..empty_chart("Recipients by provider", time)
    }
    .render()
}

/// Draws how many messages waited, which shows whether a backlog grows; nothing if none did.
pub(super) fn backlog(statistics: &Statistics) -> Html {
    let series = |name, class, count: fn(UnfinishedCounts) -> u64| {
        let values = Vec::from_iter(statistics.unfinished.iter().map(|counts| counts.map_or(0, count)));
        Series { name, class, figure: values.last().copied().unwrap_or(0), values }
    };
    let time = TimeAxis::new(statistics.start, statistics.step, statistics.now);
    let chart = Chart {
        caption: format!("{} per bar; the figures are current", format::duration(time.step)),
        above: vec![
            series("Not yet sent", "series-neutral", |counts| counts.waiting),
            series("Waiting to retry", "series-warning", |counts| counts.retrying),
        ],
        ..empty_chart("Waiting messages", time)
    };
    if chart.has_bars() { chart.render() } else { Html::default() }
}

/// Draws which provider failed, and when.
pub(super) fn failures(statistics: &Statistics, order: &[&str]) -> Html {
    let time = TimeAxis::new(statistics.start, statistics.step, statistics.now);
    let above = by_provider(&statistics.providers, order, |counts| counts.failures);
    Chart { above, empty_text: "No attempt failed in this period.", ..empty_chart("Failed attempts by provider", time) }
        .render()
}

/// Draws the accepted emails of these clients. Colors are assigned in name order, so a client keeps its color when it
/// overtakes another one in the number of emails.
pub(super) fn clients(statistics: &ClientStatistics, clients: &[ClientActivity]) -> Html {
    let mut senders: Vec<&ClientActivity> = clients.iter().filter(|activity| activity.total.accepted > 0).collect();
    senders.sort_by(|left, right| left.client.cmp(&right.client));
    let series = senders.into_iter().zip(COLORS.into_iter().cycle()).map(|(activity, color)| {
        Series::new(&activity.client, color, activity.intervals.iter().map(|counts| counts.accepted))
    });
    let time = TimeAxis::new(statistics.start, statistics.step, statistics.now);
    let empty_text = "No email was accepted in this period.";
    Chart { above: series.collect(), empty_text, ..empty_chart("Accepted by client", time) }.render()
}

/// Draws the emails of one client.
pub(super) fn client(statistics: &ClientStatistics, activity: &ClientActivity, tracks_bounces: bool) -> Html {
    let intervals = &activity.intervals;
    let above = vec![Series::new("Accepted", COLORS[0], intervals.iter().map(|counts| counts.accepted))];
    let mut below = vec![Series::new("Refused", "series-warning", intervals.iter().map(|counts| counts.refused))];
    if tracks_bounces {
        below.push(Series::new("Bounced", "series-bad", intervals.iter().map(|counts| counts.bounced)));
    }
    let time = TimeAxis::new(statistics.start, statistics.step, statistics.now);
    Chart { above, below, ..empty_chart("Emails", time) }.render()
}

fn empty_chart<'a>(title: &'static str, time: TimeAxis) -> Chart<'a> {
    Chart {
        title,
        caption: format!("{} per bar", format::duration(time.step)),
        empty_text: "No emails in this period.",
        time,
        zone: "UTC",
        links: Vec::new(),
        totals: Vec::new(),
        above: Vec::new(),
        below: Vec::new(),
    }
}

/// A series for each provider that has counts: first those of `order`, then the others by name.
fn by_provider<'a, T>(
    providers: &'a BTreeMap<String, Vec<T>>,
    order: &[&str],
    count: fn(&T) -> u64,
) -> Vec<Series<'a>> {
    let others = providers.keys().map(String::as_str).filter(|name| !order.contains(name));
    let colored = order.iter().copied().chain(others).zip(COLORS.into_iter().cycle());
    let all = colored.filter_map(|(name, color)| {
        let (name, intervals) = providers.get_key_value(name)?;
        Some(Series::new(name, color, intervals.iter().map(count)))
    });
    all.filter(|series| series.figure > 0).collect()
}

/// Adds up one count of several lists of intervals.
fn sums<'a, T: 'a>(time: TimeAxis, lists: impl Iterator<Item = &'a Vec<T>>, count: fn(&T) -> u64) -> Vec<u64> {
    let mut sums = vec![0; time.last + 1];
    for list in lists {
        for (sum, counts) in sums.iter_mut().zip(list) {
            *sum += count(counts);
        }
    }
    sums
}
