//! A dispatcher with one claimed message: its round through two providers, and what it writes back.
//!
//! What happens after a round is decided by `postrider_email::delivery::next`. How the outbox handles a write-back is
//! in [`super::record`] and [`super::write_back`].

use postrider_email::delivery::{DeliveryState, OutcomeClass, Status};

use super::{
    record::Claimed,
    values::{Answer, Answers, Broken, Decision, Provider, Recipients, Setup, Tick, Try, at, decide},
    write_back::{Held, Outcome, Step, unknown_since},
};

/// A message that a dispatcher has claimed.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Sender {
    pub claimed: Claimed,
    pub tries: Vec<Try>,
    /// How many of these attempts it knows to be recorded.
    pub written: usize,
    pub skipped: Vec<Provider>,
    /// The recipients that the next provider is offered.
    pub offered: Recipients,
    /// The provider whose attempt the row shows as started, as far as this dispatcher knows.
    pub recorded_provider: Option<Provider>,
    pub cancel_requested: bool,
    pub stage: Stage,
    /// Whether a reclaim in the history accounts for the attempt that it started.
    pub is_accounted_for: bool,
}

/// The progress of its round.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Stage {
    /// It offers the message to one provider after another.
    Offering,
    /// The round has ended. An untried message is released if the round was stopped from outside.
    Over { was_stopped: bool },
    /// The next state of the message is decided, and not known to be written.
    Settling(Decision),
}

/// An operation of a dispatcher.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    /// Skips the next provider, which is not ready.
    Skip,
    /// Records the start of an attempt with the next provider. If the response is lost, the round ends.
    HandOver { is_answered: bool },
    /// Asks the next provider, which gives these answers.
    Ask(Answers),
    /// Ends the round, since the message was canceled or has expired.
    CallOff,
    /// Ends the round, since the process stops or the content cannot be read.
    Stop,
    /// Decides what happens after the round.
    Decide,
    /// Writes the decision back, and retries if the response is lost.
    Settle { is_answered: bool },
    /// Releases the message.
    Release,
    /// Renews the lease.
    Renew,
    /// Ends without any further operation.
    Crash,
}

impl Sender {
    pub fn new(setup: &Setup, claimed: Claimed) -> Self {
        let mut sender = Self {
            claimed,
            tries: Vec::new(),
            written: 0,
            skipped: Vec::new(),
            offered: claimed.open,
            recorded_provider: claimed.is_start_recorded.then_some(claimed.provider),
            cancel_requested: false,
            stage: Stage::Offering,
            is_accounted_for: false,
        };
        // No key ends in the model's time.
        let may_send = sender.state(setup).time_to_send(setup.key_window(claimed.provider), at(0)).is_some();
        if !may_send && !setup.is_broken(Broken::HoldSentAgain) {
            let decision = Decision::Person { status: Status::FailedOutcomeUnknown, open: claimed.open };
            sender.stage = Stage::Settling(decision);
        }
        sender
    }

    /// The operations that are possible next.
    pub fn operations(&self, setup: &Setup, now: Tick) -> Vec<Operation> {
        match self.stage {
            Stage::Offering => self.offers(setup, now),
            Stage::Over { was_stopped: true } if self.tries.is_empty() => vec![Operation::Release],
            Stage::Over { .. } => vec![Operation::Decide],
            Stage::Settling(_) => {
                vec![Operation::Settle { is_answered: true }, Operation::Settle { is_answered: false }]
            }
        }
    }

    fn offers(&self, setup: &Setup, now: Tick) -> Vec<Operation> {
        let Some(next) = self.next_provider(setup) else { return Vec::new() };
        let mut operations = vec![Operation::Skip];
        // After an attempt this is the same as skipping the remaining providers.
        if self.tries.is_empty() {
            operations.push(Operation::Stop);
        }
        if self.cancel_requested || setup.is_expired(now) {
            operations.push(Operation::CallOff);
        } else if self.must_write(next) {
            operations.extend([Operation::HandOver { is_answered: true }, Operation::HandOver { is_answered: false }]);
        } else {
            operations.extend(answers(setup.answers, self.offered).into_iter().map(Operation::Ask));
        }
        operations
    }

    pub fn must_write(&self, next: Provider) -> bool {
        self.written < self.tries.len() || self.recorded_provider != Some(next)
    }

    /// The provider to ask first, then the others in the order of the chain, then those that were asked again without a
    /// known outcome; each once.
    pub fn next_provider(&self, setup: &Setup) -> Option<Provider> {
        let first = self.claimed.try_first.then_some(self.claimed.provider);
        let others = Provider::ALL.into_iter().filter(|_| !self.state(setup).is_bound());
        let try_last = self.claimed.unknown_at;
        let (last, others): (Vec<_>, Vec<_>) = others.partition(|one| try_last == Some(*one));
        let is_new = |one: &Provider| !self.skipped.contains(one) && self.tries.iter().all(|t| t.provider != *one);
        first.into_iter().chain(others).chain(last).find(is_new).filter(|_| !self.offered.is_empty())
    }

    /// The state of the message when it was claimed, and what the dispatcher has learned since.
    fn state(&self, setup: &Setup) -> DeliveryState {
        DeliveryState {
            rounds: self.claimed.rounds.into(),
            accepted_before: self.claimed.accepted_before,
            unknown_since: self.claimed.unknown_since.map(at),
            unknown_provider: self.claimed.unknown_at.map(Provider::name),
            untried: self.claimed.untried,
            cancel_requested: self.cancel_requested,
            ..setup.untried()
        }
    }

    /// The recipients that are not finished.
    fn open(&self) -> Recipients {
        let finished =
            self.tries.iter().map(|one| one.left(OutcomeClass::is_final)).fold(Recipients::NONE, Recipients::or);
        self.claimed.open.without(finished)
    }

    /// The statement that records the start of an attempt with the next provider.
    pub fn hand_over(&mut self, to: Provider) -> Step<'_> {
        let open = self.open();
        Step { round: self.claimed.rounds + 1, tries: &mut self.tries[self.written..], open, to }
    }

    /// Handles the result of that statement. `None`: the response was lost.
    pub fn hear_of_hand_over(&mut self, held: Option<Held>, to: Provider) {
        match held {
            Some(Held::Held { cancel_requested }) => {
                self.written = self.tries.len();
                self.recorded_provider = Some(to);
                self.cancel_requested |= cancel_requested;
            }
            Some(Held::Lost) | None => self.stage = Stage::Over { was_stopped: true },
        }
    }

    pub fn skip(&mut self, setup: &Setup) {
        self.skipped.extend(self.next_provider(setup));
        self.end_if_nobody_is_left(setup);
    }

    /// Asks the next provider, and returns the attempt.
    pub fn ask(&mut self, setup: &Setup, now: Tick, answers: Answers) -> Try {
        let provider = self.next_provider(setup).expect("only where there is one");
        let asked = Try { provider, started_at: now, answers, is_recorded: false };
        self.tries.push(asked);
        // No other provider may get what this one may have, and the row can name only one.
        let may_have_it = asked.has_class(OutcomeClass::OutcomeUnknown);
        let ends = may_have_it || asked.has_class(OutcomeClass::MessageRejected);
        self.offered = if ends { Recipients::NONE } else { asked.left(|class| !class.is_final()) };
        self.end_if_nobody_is_left(setup);
        asked
    }

    fn end_if_nobody_is_left(&mut self, setup: &Setup) {
        if self.next_provider(setup).is_none() {
            self.stage = Stage::Over { was_stopped: false };
        }
    }

    pub fn decide(&mut self, setup: &Setup, now: Tick) {
        // A provider that should have been asked and was not counts as skipped.
        let next = self.next_provider(setup);
        let skipped: Vec<Provider> = self.skipped.iter().copied().chain(next).collect();
        self.stage = Stage::Settling(decide(setup, &self.state(setup), self.claimed.open, &self.tries, &skipped, now));
    }

    /// The statement that writes the decision back.
    pub fn outcome(&mut self, decision: Decision) -> Outcome<'_> {
        Outcome {
            round: self.claimed.rounds + 1,
            accepted: self.tries.iter().any(|one| !one.accepted().is_empty()),
            unknown_since: unknown_since(&self.tries),
            tries: &mut self.tries[self.written..],
            decision,
        }
    }

    pub fn hear_of_renewal(&mut self, held: Option<bool>) {
        match held {
            Some(cancel_requested) => self.cancel_requested |= cancel_requested,
            None if self.stage == Stage::Offering => self.stage = Stage::Over { was_stopped: true },
            None => {}
        }
    }
}

/// Every combination of answers for the offered recipients.
fn answers(choice: &[Answer], offered: Recipients) -> Vec<Answers> {
    let of = |recipient| -> Vec<Option<Answer>> {
        if offered.contains(recipient) { choice.iter().copied().map(Some).collect() } else { vec![None] }
    };
    of(0).into_iter().flat_map(|first| of(1).into_iter().map(move |second| [first, second])).collect()
}
