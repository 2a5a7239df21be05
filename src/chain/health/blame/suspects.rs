//! Remembers the messages that have failed at a provider. One is *singled out* when the provider then accepts another.

use std::collections::{HashMap, VecDeque};

use postrider_email::message::MessageId;
use tokio::time::Instant;

use super::MAX_REMEMBERED;

/// If more messages than this fail in a row, that was an outage. It singles out only those with an unclear refusal.
const MAX_SUSPECTS: usize = 8;

#[derive(Default)]
pub(in crate::health) struct Suspects {
    /// The messages that have failed since the provider last accepted one, in the order of their last failures.
    undecided: VecDeque<Failure>,
    singled_out: HashMap<MessageId, SingledOut>,
}

struct SingledOut {
    times: usize,
    last_at: Instant,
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
                let times = self.times_singled_out(failure.message) + 1;
                self.singled_out.insert(failure.message, SingledOut { times, last_at: failure.at });
            }
        }
        while self.singled_out.len() > MAX_REMEMBERED
            && let Some((&message, _)) = self.singled_out.iter().min_by_key(|(message, one)| (one.last_at, **message))
        {
            self.singled_out.remove(&message);
        }
    }

    pub(super) fn forget_undecided(&mut self) {
        self.undecided.clear();
    }

    pub(super) fn times_singled_out(&self, message: MessageId) -> usize {
        self.singled_out.get(&message).map_or(0, |one| one.times)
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
    pub(in crate::health) fn failed_lately(&self, message: MessageId) -> Option<Instant> {
        let mut latest = self.undecided.iter().rev().take(MAX_SUSPECTS);
        latest.find(|failure| failure.message == message).map(|failure| failure.at)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::test_support::message;

    #[test]
    fn a_message_that_is_older_than_all_remembered_ones_is_singled_out_too() {
        let mut ids = Vec::from_iter((0..=MAX_REMEMBERED).map(|_| message(1).id));
        ids.sort_unstable_by(|one, other| other.cmp(one));
        let (mut suspects, mut at) = (Suspects::default(), Instant::now());
        for &message in &ids {
            at += Duration::from_secs(1);
            suspects.add(Failure { message, at, is_unclear: false });
            suspects.single_out(at);
        }
        assert_eq!([ids[0], ids[MAX_REMEMBERED]].map(|id| suspects.times_singled_out(id)), [0, 1]);
    }
}
