//! Gives percentiles of any number of delays in little memory, by counting them in buckets.

use std::{collections::BTreeMap, time::Duration};

/// Each bucket begins this much later than the one before. Its middle is then within 1 % of each of its delays.
const GROWTH: f64 = 1.02;

/// The number of delays in each bucket that has any. The first bucket begins at a microsecond.
#[derive(Default)]
pub struct Delays(BTreeMap<u16, u64>);

impl Delays {
    pub(super) fn add(&mut self, delay: Duration) {
        let microseconds = (delay.as_secs_f64() * 1e6).max(1.0);
        *self.0.entry(microseconds.log(GROWTH) as u16).or_default() += 1;
    }

    /// The delay that `percent` percent of them do not exceed; `None` if there are none.
    pub fn percentile(&self, percent: u64) -> Option<Duration> {
        let rank = (self.0.values().sum::<u64>() * percent).div_ceil(100);
        let mut counted = 0;
        let (bucket, _) = self.0.iter().find(|(_, count)| {
            counted += **count;
            counted >= rank
        })?;
        Some(Duration::from_secs_f64(GROWTH.powf(f64::from(*bucket) + 0.5) / 1e6))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_are_off_by_at_most_one_percent() {
        assert_eq!(Delays::default().percentile(50), None);
        for unit in [Duration::from_micros(7), Duration::from_millis(13), Duration::from_hours(9)] {
            let mut delays = Delays::default();
            (1..=1_000).for_each(|times| delays.add(unit * times));
            for percent in 1..=100 {
                let ratio = delays.percentile(percent.into()).unwrap().div_duration_f64(unit * percent * 10);
                assert!((0.99..=1.01).contains(&ratio), "{unit:?}, {percent}: {ratio}");
            }
        }
    }
}
