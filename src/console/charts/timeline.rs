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

/// The chart goes on for at least so long after the last email was due, so that it shows where a backlog was sent.
const MIN_AFTERMATH_MINUTES: i64 = 120;

/// Late emails that were due further apart are not taken for one outage.
const MAX_GAP_MINUTES: i64 = 15;

/// Numbers of emails, by the minutes since 1970.
type Minutes = BTreeMap<i64, u64>;

/// Late emails that were due close together.
struct LateRun {
    start: OffsetDateTime,
    end: OffsetDateTime,
    emails: u64,
}

#[derive(Default)]
pub(crate) struct Timeline {
    by_provider: BTreeMap<ProviderName, Minutes>,
    late: Minutes,
    /// The late ones without those to wrong addresses, which fail at any time.
    signs_of_outage: Minutes,
    /// The first and the last minute in which an email was due.
    due: Option<(i64, i64)>,
}

impl Timeline {
    pub(crate) fn add(&mut self, email: &CountedEmail) {
        for (_, carrier) in &email.messages {
            let minutes = self.by_provider.entry(carrier.provider.clone()).or_default();
            *minutes.entry(minute_of(carrier.at)).or_default() += 1;
        }
        let due = minute_of(email.due_since);
        self.due = Some(self.due.map_or((due, due), |(first, last)| (first.min(due), last.max(due))));
        if email.is_late {
            *self.late.entry(due).or_default() += 1;
        }
        if email.is_late && !email.has_wrong_address {
            *self.signs_of_outage.entry(due).or_default() += 1;
        }
    }

    /// Nothing if no email has left or is late. `link` gives the URL for a period, from its start and its end.
    pub(crate) fn render(
        &self,
        order: &[&str],
        zone: &Zone,
        link: impl Fn(OffsetDateTime, OffsetDateTime) -> String,
    ) -> Html {
        let all = self.by_provider.values().flat_map(|minutes| minutes.range(self.end()..));
        let taken_later: u64 = all.map(|(_, count)| count).sum();
        html! {
            (self.chart(order, zone, &link).unwrap_or_default())
            @if taken_later > 0 {
                p.muted { "Messages that were taken after the end of the chart: " (format::number(taken_later)) "." }
            }
            @if let Some(run) = self.largest_late_run() {
                p {
                    "Late emails: " (format::number(run.emails)) " of " (format::number(self.late.values().sum::<u64>()))
                    " were due "
                    a href=(link(run.start, run.end)) {
                        "between " (format::time(run.start)) " and " (format::time(run.end))
                    }
                    "."
                }
            }
        }
    }

    /// The first minute that is not drawn. A copy that was sent days later would otherwise squeeze the period.
    fn end(&self) -> i64 {
        self.due.map_or(i64::MAX, |(first, last)| last + (last - first).max(MIN_AFTERMATH_MINUTES))
    }

    /// Most likely, this is the outage. An email that has failed at another time does not move it.
    fn largest_late_run(&self) -> Option<LateRun> {
        let minutes = Vec::from_iter(&self.signs_of_outage);
        let runs = minutes.chunk_by(|(one, _), (next, _)| *next - *one <= MAX_GAP_MINUTES).filter_map(|run| {
            let (start, end) = (*run.first()?.0, run.last()?.0 + 1);
            let emails = self.late.range(start..end).map(|(_, count)| count).sum();
            Some(LateRun { start: time_of(start), end: time_of(end), emails })
        });
        runs.max_by_key(|run| run.emails)
    }

    fn chart(
        &self,
        order: &[&str],
        zone: &Zone,
        link: &impl Fn(OffsetDateTime, OffsetDateTime) -> String,
    ) -> Option<Html> {
        let minutes = self.by_provider.values().chain([&self.late]).flat_map(|all| all.range(..self.end()));
        let minutes = minutes.map(|(minute, _)| *minute);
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
            for (minute, count) in minutes.range(..self.end()) {
                values[((on_clock(*minute) - start) / step) as usize] += count;
            }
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
    fn neither_a_stray_failure_nor_a_later_copy_hides_an_outage() {
        let noon = minute_of(datetime!(2026-10-01 12:00 UTC));
        let timeline = Timeline {
            by_provider: [(ProviderName::new("primary"), [(noon + 53, 30), (noon + 3 * DAY_MINUTES, 1)].into())].into(),
            late: [(noon - 50, 1), (noon + 10, 10), (noon + 20, 10), (noon + 35, 10), (noon + 40, 2)].into(),
            signs_of_outage: [(noon - 50, 1), (noon + 10, 10), (noon + 20, 10), (noon + 35, 10)].into(),
            due: Some((noon - 50, noon + 90)),
        };
        let link = |start: OffsetDateTime, end: OffsetDateTime| format!("{}+{}", start.time(), (end - start));
        let markup = timeline.render(&[], &Zone::default(), link).into_string();
        for part in [r#"30 of 33 were due <a href="12:10:00.0+26m""#, "1 min per bar", "end of the chart: 1."] {
            assert!(markup.contains(part), "{part} is not in {markup}");
        }
    }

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
