//! Logs how many messages have exceeded `retry.longest_wait`. After an outage there can be thousands, so they are
//! counted for a few seconds and logged together.

use std::{sync::Arc, time::Duration};

use parking_lot::Mutex;

const LOG_DELAY: Duration = Duration::from_secs(5);

/// The counts of overdue messages that are not logged yet. Clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct OverdueLog(Arc<Mutex<Counts>>);

#[derive(Debug, Default)]
struct Counts {
    /// Messages that were never tried, and get a first try instead of being given up.
    never_tried: usize,
    given_up: usize,
}

impl OverdueLog {
    pub(crate) fn record(&self, never_tried: usize, given_up: usize) {
        if never_tried + given_up == 0 {
            return;
        }
        let mut counts = self.0.lock();
        let is_first = counts.never_tried + counts.given_up == 0;
        counts.never_tried += never_tried;
        counts.given_up += given_up;
        drop(counts);
        if is_first {
            let overdue = self.clone();
            tokio::spawn(async move {
                tokio::time::sleep(LOG_DELAY).await;
                overdue.log_counts();
            });
        }
    }

    pub(crate) fn log_counts(&self) {
        let Counts { never_tried, given_up } = std::mem::take(&mut *self.0.lock());
        if never_tried > 0 {
            tracing::warn!(
                messages = never_tried,
                "messages that were never tried have waited longer than retry.longest_wait; they get a try now"
            );
        }
        if given_up > 0 {
            tracing::warn!(messages = given_up, "messages were given up after retry.longest_wait");
        }
    }
}
