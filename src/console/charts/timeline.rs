//! Draws the emails of a report: when each provider took them, and when the late ones were due.

use std::{collections::BTreeMap, time::Duration};

use maud::{Html, html};
use postrider_email::{delivery::ProviderName, filter::Zone};
use postrider_operations::report::CountedEmail;
use time::OffsetDateTime;

use super::{Chart, Series, TimeAxis, by_provider, empty_chart};
use crate::format;

const DAY_MINUTES: i64 = 24 * 60;

/// The lengths of a bar in minutes. The chart takes the shortest that needs at most [`MAX_BARS`], or else days.
const STEPS: [i64; 4] = [1, 5, 20, 60];
const MAX_BARS: i64 = 170;

/// A shorter chart might have no round time to label.
const MIN_MINUTES: i64 = 30;

/// Numbers of emails, by the minutes since 1970.
type Minutes = BTreeMap<i64, u64>;

#[derive(Default)]
pub(crate) struct Timeline {
    by_provider: BTreeMap<ProviderName, Minutes>,
    late: Minutes,
}

impl Timeline {
    pub(crate) fn add(&mut self, email: &CountedEmail) {
        for (_, carrier) in &email.messages {
            let minutes = self.by_provider.entry(carrier.provider.clone()).or_default();
            *minutes.entry(minute_of(carrier.at)).or_default() += 1;
        }
        if email.is_late {
            *self.late.entry(minute_of(email.due_since)).or_default() += 1;
        }
    }

    /// Nothing if no email has left or is late. `link` gives the URL for a period, from its start and its end.
    pub(crate) fn render(
        &self,
        order: &[&str],
        zone: &Zone,
        link: impl Fn(OffsetDateTime, OffsetDateTime) -> String,
    ) -> Html {
        html! {
            (self.chart(order, zone, &link).unwrap_or_default())
            @if let Some((first, last)) = self.late.keys().next().zip(self.late.keys().next_back()) {
                @let start = time_of(*first);
                @let end = time_of(*last + 1);
                p {
                    "The late emails were due "
                    a href=(link(start, end)) { "between " (format::time(start)) " and " (format::time(end)) } "."
                }
            }
        }
    }

    fn chart(
        &self,
        order: &[&str],
        zone: &Zone,
        link: &impl Fn(OffsetDateTime, OffsetDateTime) -> String,
    ) -> Option<Html> {
        let minutes = self.by_provider.values().chain([&self.late]).flat_map(Minutes::keys).copied();
        let span = minutes.clone().max()? - minutes.clone().min()?;
        let step = STEPS.into_iter().find(|step| span <= step * MAX_BARS).unwrap_or(DAY_MINUTES);
        // Days begin at the zone's midnight, so their axis goes by its clocks. The script converts the labels of any other.
        let utc = Zone::default();
        let zone = if step == DAY_MINUTES { zone } else { &utc };
        let on_clock = |minute: i64| minute + i64::from(zone.local(time_of(minute)).offset().whole_minutes());

        let last = minutes.clone().map(on_clock).max()?;
        let start = minutes.map(on_clock).min()?.min(last - MIN_MINUTES).div_euclid(step) * step;
        // An axis ends with the current interval, so an empty one stands for that.
        let bars = ((last - start) / step) as usize + 2;
        let to_bars = |minutes: &Minutes| {
            let mut values = vec![0; bars];
            minutes.iter().for_each(|(minute, count)| values[((on_clock(*minute) - start) / step) as usize] += count);
            values
        };
        let edge = |index: usize| zone.instant(time_of(start + step * index as i64));
        let time = TimeAxis { start: time_of(start), step: Duration::from_mins(step.unsigned_abs()), last: bars - 1 };
        let providers =
            BTreeMap::from_iter(self.by_provider.iter().map(|(name, minutes)| (name.to_string(), to_bars(minutes))));
        let chart = Chart {
            caption: format!("{} per bar; select one to see its time", format::duration(time.step)),
            zone: zone.name(),
            links: (0..bars).map(|index| link(edge(index), edge(index + 1))).collect(),
            above: by_provider(&providers, order, |count| *count),
            below: vec![Series::new("Late", "series-bad", to_bars(&self.late))],
            ..empty_chart("Emails by provider when it took them, and late ones when they were due", time)
        };
        Some(chart.render())
    }
}

fn minute_of(time: OffsetDateTime) -> i64 {
    time.unix_timestamp().div_euclid(60)
}

fn time_of(minute: i64) -> OffsetDateTime {
    OffsetDateTime::UNIX_EPOCH + time::Duration::minutes(minute)
}

#[cfg(test)]
mod tests {
    use time::macros::datetime;

    use super::*;

    #[test]
    fn the_bar_of_a_day_follows_the_zone_and_leads_to_that_day() {
        // The last two are the first and the last minute of the day on which the clocks went back.
        let times = [datetime!(2026-10-01 12:00 UTC), datetime!(2026-10-24 22:00 UTC), datetime!(2026-10-25 22:59 UTC)];
        let timeline = Timeline { late: times.map(|time| (minute_of(time), 1)).into(), ..Timeline::default() };
        let zone = Zone::parse("Europe/Berlin").unwrap();
        let link = |start: OffsetDateTime, end: OffsetDateTime| {
            format!("{}+{}h", Zone::default().write(start), (end - start).whole_hours())
        };
        let markup = timeline.render(&[], &zone, link).into_string();
        for part in ["<title>Oct 25\nLate: 2</title>", r#"href="2026-10-24 22:00:00+25h""#, "times in Europe/Berlin"] {
            assert!(markup.contains(part), "{part} is not in {markup}");
        }
    }
}
