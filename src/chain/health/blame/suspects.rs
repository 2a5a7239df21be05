//! Remembers the messages that have failed at a provider. One is *singled out* when the provider then accepts another.

use std::collections::{BTreeMap, VecDeque};

use postrider_email::message::MessageId;
use tokio::time::Instant;

use super::MAX_REMEMBERED;

/// If more messages than this fail in a row, that was an outage. It singles out only those with an unclear refusal.
const MAX_SUSPECTS: usize = 8;

#[derive(Default)]
pub(super) struct Suspects {
    /// The messages that have failed since the provider last accepted one, in the order of their last failures.
    undecided: VecDeque<Failure>,
    times_singled_out: BTreeMap<MessageId, usize>,
}

pub(super) struct Failure {
    pub(super) message: MessageId,
    pub(super) at: Instant,
    pub(super) is_unclear: bool,
}

impl Suspects {
    /// Returns whether this is the message's first failure since the provider accepted one.
    pub(super) fn add(&mut self, failure: Failure) -> bool {
        let earlier = self.undecided.iter().position(|earlier| earlier.message == failure.message);
        let is_first = earlier.and_then(|index| self.undecided.remove(index)).is_none();
        self.undecided.push_back(failure);
        if self.undecided.len() > MAX_REMEMBERED {
            self.undecided.pop_front();
        }
        is_first
    }

    /// Singles out the messages that failed before this accepted call began.
    pub(super) fn single_out(&mut self, started_at: Instant) {
        let was_outage = self.undecided.len() > MAX_SUSPECTS;
        while let Some(failure) = self.undecided.pop_front_if(|failure| failure.at <= started_at) {
            if failure.is_unclear || !was_outage {
                *self.times_singled_out.entry(failure.message).or_default() += 1;
            }
        }
        while self.times_singled_out.len() > MAX_REMEMBERED {
            self.times_singled_out.pop_first();
        }
    }

    pub(super) fn forget_undecided(&mut self) {
        self.undecided.clear();
    }

    pub(super) fn times_singled_out(&self, message: MessageId) -> usize {
        self.times_singled_out.get(&message).copied().unwrap_or_default()
    }

    /// How many different messages have failed since the provider last accepted one.
    pub(super) fn failed_in_a_row(&self) -> usize {
        self.undecided.len()
    }

    /// Whether one of those messages was never singled out.
    pub(super) fn has_fresh_failure(&self) -> bool {
        self.undecided.iter().any(|failure| self.times_singled_out(failure.message) == 0)
    }

    /// When the message failed, if it is among the last that did and no other was accepted since.
    pub(super) fn failed_lately(&self, message: MessageId) -> Option<Instant> {
        let mut latest = self.undecided.iter().rev().take(MAX_SUSPECTS);
        latest.find(|failure| failure.message == message).map(|failure| failure.at)
    }
}
