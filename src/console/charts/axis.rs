//! Chooses round values for the axes, and writes numbers and times.

use std::time::Duration;

use time::OffsetDateTime;

use crate::format::decimal;

/// The maximum number of gaps between the labels of an axis. More labels would not fit on a phone.
const MAX_GAPS: u32 = 4;

pub(super) const DAY: Duration = Duration::from_hours(24);

/// The vertical axis. It has the same scale above and below the zero line.
#[derive(Clone, Copy)]
pub(super) struct ValueAxis {
    /// The distance between two ticks: 1, 2 or 5 times a power of ten.
    step: i64,
    pub(super) top: i64,
    /// Zero or negative.
    pub(super) bottom: i64,
}

impl ValueAxis {
    /// An axis for bars that reach this far above and below the zero line.
    pub(super) fn new(above: u64, below: u64) -> Self {
        let min_step = (above + below).div_ceil(MAX_GAPS.into()).max(1);
        let power = 10u64.pow(min_step.ilog10());
        let step = power * [1, 2, 5].into_iter().find(|factor| factor * power >= min_step).unwrap_or(10);
        let top = above.max(1).next_multiple_of(step);
        Self { step: step.cast_signed(), top: top.cast_signed(), bottom: -below.cast_signed() }
    }

    /// The distance of each tick from the top, from 0 to 1, and its label.
    pub(super) fn ticks(self) -> impl Iterator<Item = (f64, String)> {
        let values = (self.bottom / self.step..=self.top / self.step).map(move |index| index * self.step);
        values.map(move |value| {
            ((self.top - value) as f64 / (self.top - self.bottom) as f64, abbreviated(value.abs() as f64))
        })
    }
}

/// The horizontal axis. Time is divided into intervals of length `step`, and each interval has one bar.
/// `assets/times.js` rewrites the labels in the browser's time zone, unless they are dates.
#[derive(Clone, Copy)]
pub(super) struct TimeAxis {
    pub(super) start: OffsetDateTime,
    pub(super) step: Duration,
    /// The index of the current interval.
    pub(super) last: usize,
}

impl TimeAxis {
    /// An axis that ends with the interval of `now`.
    pub(super) fn new(start: OffsetDateTime, step: Duration, now: OffsetDateTime) -> Self {
        Self { start, step, last: ((now - start) / step) as usize }
    }

    /// The label for the start of an interval, in UTC: `09:05`, `Mon 09:00` on an axis of several days, or `Mar 1`.
    pub(super) fn label(self, index: usize) -> String {
        let time = self.time(index).to_utc();
        if self.has_dates() {
            return format!("{:.3} {}", time.month().to_string(), time.day());
        }
        let day = if self.spans_days() { format!("{} ", self.weekday(index)) } else { String::new() };
        format!("{day}{:02}:{:02}", time.hour(), time.minute())
    }

    /// The intervals that begin at a round time, with their labels.
    pub(super) fn ticks(self) -> impl Iterator<Item = (usize, String)> {
        let minutes = self.tick_minutes();
        let round = (0..=self.last).filter(move |index| self.time(*index).unix_timestamp() % (minutes * 60) == 0);
        round.map(move |index| {
            (index, if self.spans_days() && !self.has_dates() { self.weekday(index) } else { self.label(index) })
        })
    }

    /// The distance between two ticks.
    pub(super) fn tick_minutes(self) -> i64 {
        if self.has_dates() {
            return 7 * 24 * 60;
        }
        let min_step = (self.time(self.last) - self.start).whole_minutes() / i64::from(MAX_GAPS);
        [15, 30, 60, 120, 180, 360].into_iter().find(|minutes| *minutes >= min_step).unwrap_or(24 * 60)
    }

    /// Whether each interval is a day.
    pub(super) fn has_dates(self) -> bool {
        self.step == DAY
    }

    pub(super) fn spans_days(self) -> bool {
        self.time(self.last) - self.start > time::Duration::DAY
    }

    fn weekday(self, index: usize) -> String {
        self.time(index).to_utc().weekday().to_string().chars().take(3).collect()
    }

    fn time(self, index: usize) -> OffsetDateTime {
        self.start + self.step * index as u32
    }
}

fn abbreviated(value: f64) -> String {
    match value {
        1e6.. => format!("{}M", decimal(value / 1e6)),
        1e3.. => format!("{}k", decimal(value / 1e3)),
        _ => decimal(value),
    }
}
