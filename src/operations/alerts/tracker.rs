//! Sends the notices that are due according to a [`Ledger`], and records the result of each send in it. The ledger is
//! the record of which problems were seen, and which were reported on each channel (email or chat webhook).
//!
//! Each send runs in its own task, so a channel that hangs delays neither the other channel nor the next poll.

use std::{collections::BTreeSet, future::pending, time::Duration};

use postrider_email::message::Clock;
use postrider_monitoring::problem::{ProblemCode, Situation};
use tokio::{task::JoinSet, time::timeout};

use super::{
    ledger::{Ledger, Observation},
    timing::Timing,
};
use crate::{
    notice::{Channel, Notice, NoticeSender},
    operator::Operator,
};

type DueNotices = Vec<(Channel, Notice)>;

/// A ledger, and the tasks that are sending its notices. Dropping the tracker aborts the tasks.
#[derive(Default)]
pub(super) struct Tracker {
    pub(super) ledger: Ledger,
    pub(super) clock: Clock,
    /// Reads the whole list of problems for the headline of a notice. `None` until the database is connected.
    pub(super) operator: Option<Operator>,
    sends: JoinSet<(Channel, Notice, Result<(), String>)>,
    busy_channels: BTreeSet<Channel>,
}

impl Tracker {
    /// Records the result of a poll. Returns the notices that are due, skipping channels that have a send in progress.
    pub(super) fn observe(&mut self, poll: &Observation, channels: &[Channel], timing: Timing) -> DueNotices {
        let now = self.clock.now();
        self.ledger.observe(poll, channels, timing, now);
        let free = channels.iter().filter(|channel| !self.busy_channels.contains(channel));
        free.filter_map(|&channel| Some((channel, self.ledger.due_notice(channel, &poll.problems, now)?))).collect()
    }

    /// Starts to send these notices.
    pub(super) fn send(&mut self, sender: &NoticeSender, notices: DueNotices) {
        for (channel, mut notice) in notices {
            let (sender, operator) = (sender.clone(), self.operator.clone());
            self.busy_channels.insert(channel);
            self.sends.spawn(async move {
                notice.situation = Box::pin(situation(&notice, operator)).await;
                let result = Box::pin(sender.send_by(channel, &notice)).await;
                (channel, notice, result)
            });
        }
    }

    /// Waits until a send ends, and records its result. Never completes if no send is in progress. Cancel-safe.
    pub(super) async fn record_next(&mut self, timing: Timing) {
        let Some(joined) = self.sends.join_next().await else { return pending().await };
        let (channel, notice, result) = match joined {
            Ok(ended) => ended,
            Err(error) => {
                tracing::error!(%error, "the task that sends a notice has failed");
                self.sends = JoinSet::new();
                self.busy_channels.clear();
                return;
            }
        };
        self.busy_channels.remove(&channel);
        match result {
            Ok(()) => {
                let (begun, lasting, ended) = (notice.begun.len(), notice.lasting.len(), notice.ended.len());
                tracing::info!(channel = channel.as_str(), begun, lasting, ended, "a notice was sent");
                self.ledger.record_sent(channel, &notice, self.clock.now());
            }
            Err(error) => {
                tracing::warn!(channel = channel.as_str(), %error, "a notice could not be sent; it is tried again");
                self.ledger.record_failure(channel, timing, self.clock.now());
            }
        }
    }

    pub(super) fn is_sending(&self) -> bool {
        !self.sends.is_empty()
    }

    /// Waits for the sends under way, at most for `limit`, and records their results.
    pub(super) async fn finish(&mut self, timing: Timing, limit: Duration) {
        let record_all = async {
            while self.is_sending() {
                self.record_next(timing).await;
            }
        };
        if timeout(limit, record_all).await.is_err() {
            tracing::warn!("the process stops while a notice is being sent");
        }
    }
}

/// Judges from the whole list whether email is going out. A notice about the database does not wait for that list.
async fn situation(notice: &Notice, operator: Option<Operator>) -> Situation {
    let ongoing = [notice.begun.as_slice(), notice.lasting.as_slice()].concat();
    let is_database_down = ongoing.iter().any(|problem| problem.code == ProblemCode::DatabaseUnavailable);
    match operator {
        Some(operator) if !is_database_down => operator.findings().await.situation,
        _ => Situation::new(&ongoing, Vec::new()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_stop_waits_for_a_slow_send_until_the_limit() {
        let mut tracker = Tracker::default();
        for (channel, seconds) in [(Channel::Email, 20), (Channel::Webhook, 40)] {
            tracker.busy_channels.insert(channel);
            tracker.sends.spawn(async move {
                tokio::time::sleep(Duration::from_secs(seconds)).await;
                (channel, Notice::default(), Ok(()))
            });
        }
        tracker.finish(Timing { confirm_after: Duration::from_mins(5) }, Duration::from_secs(30)).await;
        assert_eq!(tracker.busy_channels, BTreeSet::from([Channel::Webhook]));
    }
}
