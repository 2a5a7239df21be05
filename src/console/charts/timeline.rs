//! Draws the emails of a report at the times when they were due: by which provider they left, and how many were late.

use std::{collections::BTreeMap, time::Duration};

use maud::Html;
use postrider_operations::report::CountedEmail;
use time::OffsetDateTime;

use super::{Chart, Series, TimeAxis, by_provider, empty_chart};

/// The lengths of a bar in minutes. The chart takes the shortest that needs at most [`MAX_BARS`], or else the last.
const STEPS: [i64; 5] = [1, 5, 20, 60, 24 * 60];
const MAX_BARS: i64 = 170;

/// A shorter chart might have no round time to label.
const MIN_MINUTES: i64 = 30;

/// Numbers of emails, by the minutes since 1970.
type Minutes = BTreeMap<i64, u64>;

#[derive(Default)]
pub(crate) struct Timeline {
    by_provider: BTreeMap<String, Minutes>,
    late: Minutes,
}

impl Timeline {
    pub(crate) fn add(&mut self, email: &CountedEmail) {
        let minute = email.due_since.unix_timestamp().div_euclid(60);
        if let Some(provider) = &email.provider {
            *self.by_provider.entry(provider.to_string()).or_default().entry(minute).or_default() += 1;
        }
        if email.is_late {
            *self.late.entry(minute).or_default() += 1;
        }
    }

    /// Nothing if no email has left or is late.
    pub(crate) fn render(&self, order: &[&str]) -> Html {
        let minutes = self.by_provider.values().chain([&self.late]).flat_map(Minutes::keys);
        let (Some(&first), Some(&last)) = (minutes.clone().min(), minutes.max()) else { return Html::default() };
        let step = STEPS.into_iter().find(|step| last - first <= step * MAX_BARS).unwrap_or(STEPS[STEPS.len() - 1]);
        let start = first.min(last - MIN_MINUTES).div_euclid(step) * step;
        // An axis ends with the current interval, so an empty one stands for that.
        let bars = ((last - start) / step) as usize + 2;
        let to_bars = |minutes: &Minutes| {
            let mut values = vec![0; bars];
            minutes.iter().for_each(|(minute, count)| values[((minute - start) / step) as usize] += count);
            values
        };
        let time = TimeAxis {
            start: OffsetDateTime::UNIX_EPOCH + time::Duration::minutes(start),
            step: Duration::from_mins(step.unsigned_abs()),
            last: bars - 1,
        };
        let providers =
            BTreeMap::from_iter(self.by_provider.iter().map(|(name, minutes)| (name.clone(), to_bars(minutes))));
        let above = by_provider(&providers, order, |count| *count);
        let below = vec![Series::new("Late", "series-bad", to_bars(&self.late))];
        let caption = format!("{} per bar, from the first email to the last", crate::format::duration(time.step));
        Chart { caption, above, below, ..empty_chart("Emails by provider, when they were due", time) }.render()
    }
}
