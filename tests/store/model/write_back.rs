//! What the start of an attempt, a settle and a late outcome do to one message.
//!
//! Like [`super::record`], this adds the check of the lease and the history to what the program makes of the row.

use postrider_email::{
    delivery::{Attempt, Event, OutcomeClass},
    message::MessageId,
};
use postrider_store::{AttemptStart, HistoryKind, Lease, Settlement};
use postrider_test_support::hot_path;

use super::{
    record::{Record, Row, TOKEN, Token},
    values::{Broken, Decision, Provider, Recipients, Setup, Tick, Try, at},
};

/// Whether the lease is valid when an attempt starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Held {
    Held { cancel_requested: bool },
    Lost,
}

/// The result of a settlement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum WriteBack {
    Done,
    Late,
}

/// What a dispatcher writes back, with the attempts that are not recorded yet.
#[derive(Debug)]
pub struct Outcome<'a> {
    pub round: u8,
    pub tries: &'a mut [Try],
    /// Whether any attempt of the round left a recipient accepted.
    pub accepted: bool,
    /// When the first attempt of unknown outcome of the round began.
    pub unknown_since: Option<Tick>,
    pub decision: Decision,
}

impl Outcome<'_> {
    fn counts_as_round(&self) -> bool {
        match self.decision {
            Decision::Again { round_spent, .. } => round_spent,
            _ => counts_as_round(self.tries),
        }
    }

    /// The settlement with these attempts. Its times are those of the model.
    pub fn settlement(&self, lease: Lease, attempts: Vec<Attempt>) -> Settlement {
        Settlement {
            lease,
            round: self.round.into(),
            attempts,
            skipped: Vec::new(),
            deferred_by: None,
            possible_copies: Default::default(),
            round_spent: self.counts_as_round(),
            accepted: self.accepted,
            unknown_since: self.unknown_since.map(at),
            next: self.decision.next(),
        }
    }
}

fn counts_as_round(tries: &[Try]) -> bool {
    tries.iter().any(|one| !one.left(OutcomeClass::counts_as_round).is_empty())
}

fn accepted(tries: &[Try]) -> Recipients {
    tries.iter().fold(Recipients::NONE, |all, one| all.or(one.accepted()))
}

/// When the first of these attempts with an unknown outcome began.
pub fn unknown_since(tries: &[Try]) -> Option<Tick> {
    tries.iter().filter(|one| one.has_class(OutcomeClass::OutcomeUnknown)).map(|one| one.started_at).min()
}

/// The start of an attempt with the next provider, with the attempts of the round that are not recorded yet.
#[derive(Debug)]
pub struct Step<'a> {
    pub round: u8,
    pub tries: &'a mut [Try],
    pub open: Recipients,
    pub to: Provider,
}

impl Record {
    pub fn hand_over(&mut self, setup: &Setup, now: Tick, token: Token, step: Step<'_>) -> Held {
        let is_fenced = !setup.is_broken(Broken::HandOverWithoutFence);
        let Some(before) = self.row.filter(|row| row.token == Some(token) || !is_fenced && row.token.is_some()) else {
            return Held::Lost;
        };
        let mut row = before.expand(setup);
        let (finished, open, to) = (unrecorded(setup, &before, step.tries), step.open.indices(), step.to.name());
        if !hot_path::start_attempt(&mut row, &AttemptStart::new(step.round.into(), &finished, &open, &to), at(now)) {
            self.cut_short(setup, now, token, step);
            return Held::Lost;
        }
        self.record_tries(&before, step.tries, step.round);
        if setup.hold && setup.is_broken(Broken::HoldBegunWithoutRecord) {
            row.row.begun_at = None;
        }
        self.store(setup, &row, before.lease());
        Held::Held { cancel_requested: before.cancel_requested }
    }

    /// A recipient was accepted late, so the round ends here. The other recipients are due immediately, with the
    /// provider that was about to be asked.
    fn cut_short(&mut self, setup: &Setup, now: Tick, token: Token, step: Step<'_>) {
        let decision = Decision::Again {
            due_at: now,
            open: step.open,
            // The round goes on.
            round_spent: false,
            try_first: Some(step.to),
        };
        let (accepted, unknown_since) = (!accepted(step.tries).is_empty(), unknown_since(step.tries));
        let outcome = Outcome { round: step.round, tries: step.tries, accepted, unknown_since, decision };
        self.settle(setup, now, token, outcome);
    }

    pub fn settle(&mut self, setup: &Setup, now: Tick, token: Token, outcome: Outcome<'_>) -> WriteBack {
        let is_fenced = !setup.is_broken(Broken::SettleWithoutFence);
        match self.row.filter(|row| row.token == Some(token) || !is_fenced) {
            Some(row) => {
                self.settle_held(setup, now, row, outcome);
                WriteBack::Done
            }
            None => self.settle_late(setup, outcome),
        }
    }

    fn settle_held(&mut self, setup: &Setup, now: Tick, before: Row, outcome: Outcome<'_>) {
        let mut row = before.expand(setup);
        if setup.is_broken(Broken::SettleOpensWhatWasAccepted) {
            row.row.open_recipients = None;
        }
        // A model without the fence takes any row for its own.
        row.row.token = Some(TOKEN);
        let lease = Lease { id: MessageId::new_at(at(0)), token: TOKEN };
        let settlement = outcome.settlement(lease, unrecorded(setup, &before, outcome.tries));
        row.apply(Event::RoundEnded(&settlement), at(now)).expect("it is held");
        self.record_tries(&before, outcome.tries, outcome.round);
        row.entries.iter().filter(|entry| entry.kind != HistoryKind::Attempt).for_each(|entry| self.tell(entry.kind));
        if row.row.due_at.is_some() && setup.is_broken(Broken::FailureWithoutDueTime) && row.row.rounds > 0 {
            row.row.due_at = Some(at(Tick::MAX));
        }
        self.store(setup, &row, None);
    }

    /// Adds late attempts to the history. Recipients that were accepted are not sent to again.
    fn settle_late(&mut self, setup: &Setup, outcome: Outcome<'_>) -> WriteBack {
        if setup.is_broken(Broken::LateOutcomeForgotten) {
            return WriteBack::Late;
        }
        let (is_empty, accepted) = (outcome.tries.is_empty(), accepted(outcome.tries));
        let news = outcome.tries.iter().filter(|one| !one.is_recorded).count();
        if news > 0 {
            self.record_holder_attempt(accepted);
        }
        for one in outcome.tries.iter_mut().filter(|one| !one.is_recorded) {
            self.record_attempt(HistoryKind::LateOutcome, one, outcome.round);
        }
        if setup.is_broken(Broken::LateFailureCounts)
            && news > 0
            && accepted.is_empty()
            && let Some(row) = &mut self.row
        {
            row.rounds += 1;
        }
        let is_accepted = news > 0 && !accepted.is_empty() && !setup.is_broken(Broken::LateAcceptanceIgnored);
        if let Some(before) = self.row.filter(|_| is_accepted) {
            let mut row = before.expand(setup);
            let attempts = outcome.tries.iter().map(|one| one.attempt(setup, at(one.started_at))).collect();
            let lost = Lease { id: MessageId::new_at(at(0)), token: !TOKEN };
            row.apply(Event::RoundEnded(&outcome.settlement(lost, attempts)), at(0)).expect_err("its lease is lost");
            self.store(setup, &row, before.lease());
        }
        if news == 0 && !is_empty { WriteBack::Done } else { WriteBack::Late }
    }

    /// The holder of a message that a late outcome ends has started an attempt that may never be reported.
    fn record_holder_attempt(&mut self, accepted: Recipients) {
        if let Some(row) = self.row.filter(|row| row.token.is_some() && row.open.without(accepted).is_empty()) {
            self.record_reclaim(&row);
        }
    }

    /// Adds the attempts to the history that it does not have.
    fn record_tries(&mut self, row: &Row, tries: &mut [Try], round: u8) {
        for one in tries.iter_mut().filter(|one| is_unrecorded(row, one)) {
            self.record_attempt(HistoryKind::Attempt, one, round);
        }
    }
}

/// An untried message has no recorded attempts, so there is nothing to look up.
fn is_unrecorded(row: &Row, one: &Try) -> bool {
    row.attempts == 0 || !one.is_recorded
}

fn unrecorded(setup: &Setup, row: &Row, tries: &[Try]) -> Vec<Attempt> {
    tries.iter().filter(|one| is_unrecorded(row, one)).map(|one| one.attempt(setup, at(one.started_at))).collect()
}
