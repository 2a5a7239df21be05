//! Chooses round values for the axes, and writes numbers and times.

use std::time::Duration;

use time::OffsetDateTime;

use crate::server::console::format::{decimal, milliseconds};

/// The maximum number of gaps between the labels of an axis. More labels would not fit on a phone.
const MAX_GAPS: u32 = 4;

/// The vertical axis, with ticks at equal distances.
#[derive(Clone, Copy)]
pub(super) enum ValueAxis {
    /// A linear axis that starts at zero.
    Linear { step: f64, gaps: i32 },
    /// An axis of milliseconds that starts at 10^`min_exponent` and grows tenfold with each tick. On a linear axis, a
    /// single timeout would flatten all normal durations.
    Logarithmic { min_exponent: i32, gaps: i32 },
}

impl ValueAxis {
    /// An axis whose step is 1, 2 or 5 times a power of ten. The step is a fraction only if all values are below 1.
    pub(super) fn linear(values: impl Iterator<Item = f64>) -> Self {
        let max = values.filter(|value| *value > 0.0).reduce(f64::max).unwrap_or(1.0);
        let min_step = (max / f64::from(MAX_GAPS)).max(if max < 1.0 { 0.01 } else { 1.0 });
        let power = 10f64.powi(min_step.log10().floor() as i32);
        let step = power * [1.0, 2.0, 5.0].into_iter().find(|factor| factor * power >= min_step).unwrap_or(10.0);
        Self::Linear { step, gaps: (max / step).ceil() as i32 }
    }

    pub(super) fn logarithmic(values: impl Iterator<Item = f64> + Clone) -> Self {
        let min_exponent = values.clone().reduce(f64::min).unwrap_or(1.0).log10().floor() as i32;
        let max_exponent = values.fold(0.0, f64::max).log10().ceil() as i32;
        Self::Logarithmic { min_exponent, gaps: max_exponent.max(min_exponent + 1) - min_exponent }
    }

    /// The height of a value, from 0 to 1.
    pub(super) fn height(self, value: f64) -> f64 {
        match self {
            Self::Linear { step, gaps } => value / step / f64::from(gaps),
            Self::Logarithmic { min_exponent, gaps } => (value.log10() - f64::from(min_exponent)) / f64::from(gaps),
        }
    }

    /// The height and label of each tick.
    pub(super) fn ticks(self) -> impl Iterator<Item = (f64, String)> {
        let (Self::Linear { gaps, .. } | Self::Logarithmic { gaps, .. }) = self;
        (0..=gaps).map(move |index| (f64::from(index) / f64::from(gaps), self.tick_label(index)))
    }

    fn tick_label(self, index: i32) -> String {
        match self {
            Self::Linear { step, .. } => abbreviated(step * f64::from(index)),
            Self::Logarithmic { min_exponent, .. } => milliseconds(10f64.powi(min_exponent + index)),
        }
    }
}

/// The horizontal axis. Time is divided into intervals of length `step`, and each interval is one point.
/// `assets/times.js` rewrites the labels in the browser's time zone.
#[derive(Clone, Copy)]
pub(super) struct TimeAxis {
    pub(super) start: OffsetDateTime,
    pub(super) step: Duration,
    /// The index of the current interval.
    pub(super) last: usize,
    /// The fraction of the current interval that has passed, from 0 to 1.
    pub(super) elapsed: f64,
}

/// The time unit of a rate chart: per minute or per hour.
pub(super) struct RateUnit {
    /// How many minutes or hours one interval lasts. Dividing an interval's count by this gives the rate.
    pub(super) per_interval: f64,
    pub(super) caption: &'static str,
    pub(super) symbol: &'static str,
}

impl TimeAxis {
    pub(super) fn new(start: OffsetDateTime, step: Duration, last: usize, now: OffsetDateTime) -> Self {
        Self { start, step, last, elapsed: (now - start - step * last as u32) / step }
    }

    /// The label for the start of an interval, in UTC: `09:05`, or `Mon 09:00` on an axis of several days.
    pub(super) fn label(self, index: usize) -> String {
        let time = self.time(index).to_utc();
        let day = if self.spans_days() { format!("{} ", self.weekday(index)) } else { String::new() };
        format!("{day}{:02}:{:02}", time.hour(), time.minute())
    }

    /// The intervals that begin at a round time, with their labels.
    pub(super) fn ticks(self) -> impl Iterator<Item = (usize, String)> {
        let minutes = self.tick_minutes();
        let round = (0..=self.last).filter(move |index| self.time(*index).unix_timestamp() % (minutes * 60) == 0);
        round.map(move |index| (index, if self.spans_days() { self.weekday(index) } else { self.label(index) }))
    }

    /// The distance between two ticks.
    pub(super) fn tick_minutes(self) -> i64 {
        let min_step = (self.time(self.last) - self.start).whole_minutes() / i64::from(MAX_GAPS);
        [15, 30, 60, 120, 180, 360].into_iter().find(|minutes| *minutes >= min_step).unwrap_or(24 * 60)
    }

    pub(super) fn rate_unit(self) -> RateUnit {
        let (seconds, caption, symbol) =
            if self.spans_days() { (3600.0, "per hour", "h") } else { (60.0, "per minute", "min") };
        RateUnit { per_interval: self.step.as_secs_f64() / seconds, caption, symbol }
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
