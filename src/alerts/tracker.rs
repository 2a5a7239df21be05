//! Sends the notices that a ledger finds due, and records their results in it.
//!
//! Each send is a task, so a channel that hangs delays neither the other one nor the next look.

use std::{collections::BTreeSet, future::pending, time::Duration};

use tokio::{task::JoinSet, time::timeout};

use super::{ledger::Ledger, timing::Timing};
use crate::{
    message::Clock,
    notice::{Channel, Notice, NoticeSender},
    problem::Problem,
};

/// How long sends under way may delay the end of the process.
const STOP_LIMIT: Duration = Duration::from_secs(2);

/// A ledger, and the sends that are under way for it. Dropping it aborts them.
pub(super) struct Tracker {
    pub(super) ledger: Ledger,
    pub(super) clock: Clock,
    sends: JoinSet<(Channel, Notice, Result<(), String>)>,
    busy: BTreeSet<Channel>,
}

impl Tracker {
    pub(super) fn new(clock: Clock) -> Self {
        Self { ledger: Ledger::default(), clock, sends: JoinSet::new(), busy: BTreeSet::new() }
    }

    /// The notices that are due in the channels without a send under way.
    pub(super) fn due(&self, sender: &NoticeSender, problems: &[Problem]) -> Vec<(Channel, Notice)> {
        let idle = sender.channels().into_iter().filter(|channel| !self.busy.contains(channel));
        idle.filter_map(|channel| Some((channel, self.ledger.due(channel, problems, self.clock.now())?))).collect()
    }

    /// Starts to send these notices.
    pub(super) fn send(&mut self, sender: &NoticeSender, notices: Vec<(Channel, Notice)>) {
        for (channel, notice) in notices {
            let sender = sender.clone();
            self.busy.insert(channel);
            self.sends.spawn(async move {
                let result = Box::pin(sender.send_by(channel, &notice)).await;
                (channel, notice, result)
            });
        }
    }

    /// Waits until a send ends, and records its result. Waits for ever if none is under way. Safe to cancel.
    pub(super) async fn record_next(&mut self, timing: Timing) {
        let Some(joined) = self.sends.join_next().await else { return pending().await };
        let (channel, notice, result) = match joined {
            Ok(ended) => ended,
            Err(error) => {
                tracing::error!(%error, "the task that sends a notice has failed");
                self.sends = JoinSet::new();
                self.busy.clear();
                return;
            }
        };
        self.busy.remove(&channel);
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

    /// Gives the sends under way a short time to end.
    pub(super) async fn finish(&mut self, timing: Timing) {
        let all = async {
            while !self.sends.is_empty() {
                self.record_next(timing).await;
            }
        };
        if timeout(STOP_LIMIT, all).await.is_err() {
            tracing::warn!("the process stops while a notice is being sent");
        }
    }
}
