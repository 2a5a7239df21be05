//! What the statements of the outbox do to one message, as pure functions: accept, claim, renew, release, cancel.
//!
//! They mirror the rules of the SQL, so that every state can be explored. [`super::interleavings`] checks that both
//! agree.

use postrider_email::delivery::{OutcomeClass, Status};
use postrider_store::HistoryKind;

use super::values::{Broken, LEASE, Provider, Recipients, Setup, Tick, Try};

/// The holder of a lease: the dispatcher of that number, or one that has crashed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Token {
    Of(usize),
    Dead,
}

/// The message's row in `pending`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Row {
    pub status: Status,
    pub due_at: Option<Tick>,
    pub token: Option<Token>,
    pub begun_at: Option<Tick>,
    pub unknown_since: Option<Tick>,
    pub rounds: u8,
    pub attempts: u8,
    pub last: Option<(Provider, OutcomeClass)>,
    pub provider: Option<Provider>,
    pub try_first: bool,
    pub accepted_before: bool,
    pub cancel_requested: bool,
    pub open: Recipients,
}

/// An event of the history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Line {
    pub kind: HistoryKind,
    pub provider: Option<Provider>,
    pub class: Option<OutcomeClass>,
    pub round: Option<u8>,
}

/// Everything that the database has of one message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Record {
    pub row: Option<Row>,
    pub finished: Option<Status>,
    pub history: Vec<Line>,
    /// The recipients that the history says were accepted.
    pub reported_accepted: Recipients,
    /// Whether the history holds an unknown outcome.
    pub reported_unknown: bool,
}

/// What a dispatcher knows of a message that it has claimed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Claimed {
    pub provider: Provider,
    pub try_first: bool,
    pub is_start_recorded: bool,
    pub untried: bool,
    pub rounds: u8,
    pub open: Recipients,
    pub accepted_before: bool,
    pub unknown_since: Option<Tick>,
    pub unknown_at: Option<Provider>,
}

/// The result of a claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ClaimReply {
    /// Nothing is due.
    Nothing,
    /// The due message was finished instead.
    Ended,
    /// The caller has the message.
    Claimed(Claimed),
}

impl Record {
    pub fn status(&self) -> Option<Status> {
        self.row.map(|row| row.status).or(self.finished)
    }

    pub fn accept(setup: &Setup, now: Tick) -> Self {
        let row = Row {
            status: Status::NotYetSent,
            due_at: Some(setup.until_the_end(now)),
            token: None,
            begun_at: None,
            unknown_since: None,
            rounds: 0,
            attempts: 0,
            last: None,
            provider: None,
            try_first: false,
            accepted_before: false,
            cancel_requested: false,
            open: Recipients::first(setup.recipients),
        };
        Self { row: Some(row), ..Self::default() }
    }

    /// Accepts a message that its own process sends immediately: an insert under a lease is a claim.
    pub fn accept_leased(setup: &Setup, now: Tick, token: Token, first: Provider) -> (Self, Claimed) {
        let mut record = Self::accept(setup, now);
        let row = record.row.as_mut().expect("it was accepted");
        row.status = Status::InProcess;
        row.due_at = Some(now + LEASE);
        row.token = Some(token);
        row.provider = Some(first);
        row.begun_at = (!setup.hold).then_some(now);
        let claimed = row.claimed(first);
        (record, claimed)
    }

    /// Claims the message if it is due, or finishes it if it must end. Also returns whose unfinished attempts a
    /// reclaim accounted for.
    pub fn claim(&mut self, setup: &Setup, now: Tick, token: Token, first: Provider) -> (ClaimReply, Option<Token>) {
        let Some(taken) = self.row.filter(|row| row.due_at.is_some_and(|due_at| due_at <= now)) else {
            return (ClaimReply::Nothing, None);
        };
        let mut row = taken;
        let accounts = row.cut_off();
        if taken.status == Status::InProcess && !setup.is_broken(Broken::ReclaimWithoutEvent) {
            self.record_reclaim(&row, accounts);
        }
        let accounted = taken.token.filter(|_| accounts && !setup.is_broken(Broken::ReclaimWithoutEvent));
        let reason = row.reason_to_end(setup, now, accounts);
        let Some(fate) = reason.map(|reason| row.fate(setup, reason)) else {
            row.lease(setup, now, token, first);
            self.row = Some(row);
            return (ClaimReply::Claimed(row.claimed(row.provider.unwrap_or(first))), accounted);
        };
        if let Some(kind) = reason.and_then(Reason::event) {
            self.tell(kind);
        }
        let may_have_it = row.provider.or(row.last.map(|(provider, _)| provider));
        row.provider = may_have_it.filter(|_| fate == Status::FailedOutcomeUnknown);
        self.end(setup, row, fate);
        (ClaimReply::Ended, accounted)
    }

    pub fn renew(&mut self, now: Tick, token: Token) -> Option<bool> {
        let row = self.held(token)?;
        row.due_at = Some(now + LEASE);
        Some(row.cancel_requested)
    }

    /// Releases the message unsent. Returns whether the lease was valid.
    pub fn release(&mut self, setup: &Setup, now: Tick, token: Token) -> bool {
        let Some(row) = self.held(token) else { return false };
        row.status = if row.attempts == 0 { Status::NotYetSent } else { Status::RequiredResend };
        row.due_at = Some(if row.cancel_requested { now } else { setup.until_the_end(now) });
        row.token = None;
        row.begun_at = None;
        row.provider = row.provider.filter(|_| row.try_first);
        true
    }

    /// Cancels the message: a waiting one ends, and a dispatcher learns of it at the next opportunity. Returns the
    /// status.
    pub fn cancel(&mut self, setup: &Setup) -> Option<Status> {
        if let Some(row) = &mut self.row
            && row.is_cancelable()
        {
            row.cancel_requested = true;
            let row = *row;
            if row.status != Status::InProcess {
                self.tell(HistoryKind::Canceled);
                self.end(setup, row, row.fate(setup, Reason::Canceled));
            }
        }
        self.status()
    }

    pub fn held(&mut self, token: Token) -> Option<&mut Row> {
        self.row.as_mut().filter(|row| row.token == Some(token))
    }

    /// Keeps the row for manual action, or removes it with a last event.
    pub fn end(&mut self, setup: &Setup, mut row: Row, fate: Status) {
        if fate.is_finished() {
            self.row = None;
            self.finished = (!setup.is_broken(Broken::FinishedWithoutAWord)).then_some(fate);
            return;
        }
        row.status = fate;
        row.due_at = None;
        row.token = None;
        row.begun_at = None;
        row.try_first = false;
        self.row = Some(row);
    }

    pub fn tell(&mut self, kind: HistoryKind) {
        self.history.push(Line { kind, provider: None, class: None, round: None });
    }

    /// Adds an attempt to the history.
    pub fn record_attempt(&mut self, kind: HistoryKind, one: &mut Try, round: u8) {
        one.is_recorded = true;
        self.reported_accepted = self.reported_accepted.or(one.accepted());
        self.reported_unknown |= one.has_class(OutcomeClass::OutcomeUnknown);
        let (provider, class) = (Some(one.provider), Some(one.headline()));
        self.history.push(Line { kind, provider, class, round: Some(round) });
    }

    pub fn record_reclaim(&mut self, row: &Row, accounts: bool) {
        self.reported_unknown |= accounts;
        self.history.push(Line {
            kind: HistoryKind::Reclaim,
            provider: row.provider,
            class: accounts.then_some(OutcomeClass::OutcomeUnknown),
            round: accounts.then_some(row.rounds),
        });
    }
}

/// Why a claim finishes a message instead of returning it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reason {
    Canceled,
    Expired,
    GaveUp,
    Held,
    Exhausted,
}

impl Reason {
    fn event(self) -> Option<HistoryKind> {
        match self {
            Reason::Canceled => Some(HistoryKind::Canceled),
            Reason::Expired => Some(HistoryKind::Expired),
            Reason::GaveUp => Some(HistoryKind::GaveUp),
            Reason::Held | Reason::Exhausted => None,
        }
    }
}

impl Row {
    /// Records an attempt that a dispatcher started and never reported, with an unknown outcome. Returns whether there
    /// was one.
    pub fn cut_off(&mut self) -> bool {
        let Some(begun_at) = self.begun_at else { return false };
        self.unknown_since = self.unknown_since.or(Some(begun_at));
        self.rounds += 1;
        self.attempts += 1;
        self.try_first = true;
        self.last = self.provider.map(|provider| (provider, OutcomeClass::OutcomeUnknown));
        true
    }

    /// Whether a cancellation changes anything.
    pub fn is_cancelable(&self) -> bool {
        match self.status {
            Status::InProcess => !self.cancel_requested,
            status => status != Status::FailedOutcomeUnknown,
        }
    }

    /// Whether it must not wait any longer.
    pub fn is_to_end(&self, setup: &Setup, now: Tick) -> bool {
        self.cancel_requested || setup.is_expired(now) || setup.give_up_at <= now
    }

    fn reason_to_end(&self, setup: &Setup, now: Tick, was_cut_off: bool) -> Option<Reason> {
        let may_be_told_apart = self.provider.is_some_and(|provider| setup.recognizes_key(provider));
        if self.cancel_requested {
            Some(Reason::Canceled)
        } else if setup.is_expired(now) {
            Some(Reason::Expired)
        } else if setup.give_up_at <= now {
            Some(Reason::GaveUp)
        } else if setup.hold && was_cut_off && !may_be_told_apart && !setup.is_broken(Broken::HoldSentAgain) {
            Some(Reason::Held)
        } else if was_cut_off && setup.max_rounds.is_some_and(|max| self.rounds >= max) {
            Some(Reason::Exhausted)
        } else {
            None
        }
    }

    fn fate(&self, setup: &Setup, reason: Reason) -> Status {
        let is_unknown = self.unknown_since.is_some() && !setup.is_broken(Broken::UnknownIsForgottenOnExpiry);
        match reason {
            Reason::Canceled | Reason::Expired if is_unknown => Status::FailedOutcomeUnknown,
            Reason::Canceled if self.accepted_before => Status::SuccessSent,
            Reason::Canceled => Status::Canceled,
            Reason::Expired if self.accepted_before => Status::FailedRetriesExhausted,
            Reason::Expired => Status::Expired,
            _ if setup.hold && self.unknown_since.is_some() => Status::FailedOutcomeUnknown,
            _ => Status::FailedRetriesExhausted,
        }
    }

    fn lease(&mut self, setup: &Setup, now: Tick, token: Token, first: Provider) {
        let was_held = self.status == Status::InProcess;
        self.status = Status::InProcess;
        self.due_at = Some(now + LEASE);
        self.token = Some(token);
        // After a reclaim the start is recorded before the first byte, as under HOLD.
        self.begun_at = (!setup.hold && !was_held).then_some(now);
        self.provider = if self.try_first { self.provider } else { Some(first) };
    }

    fn claimed(&self, provider: Provider) -> Claimed {
        Claimed {
            provider,
            try_first: self.try_first,
            is_start_recorded: self.begun_at.is_some(),
            untried: self.attempts == 0,
            rounds: self.rounds,
            open: self.open,
            accepted_before: self.accepted_before,
            unknown_since: self.unknown_since,
            unknown_at: self
                .last
                .filter(|(_, class)| *class == OutcomeClass::OutcomeUnknown)
                .map(|(provider, _)| provider),
        }
    }

    /// The check constraint by which Postgres would refuse the row, if any.
    pub fn refused_by(&self) -> Option<&'static str> {
        let is_tried = self.attempts > 0;
        let checks = [
            ("pending_is_not_finished", !self.status.is_finished()),
            ("pending_fails_to_a_person", self.due_at.is_none() == self.status.is_failed()),
            ("pending_in_process_under_a_lease", (self.status == Status::InProcess) == self.token.is_some()),
            ("pending_in_process_names_a_provider", self.status != Status::InProcess || self.provider.is_some()),
            ("pending_begun_in_process", self.begun_at.is_none() || self.status == Status::InProcess),
            (
                "pending_not_yet_sent_is_untried",
                self.status != Status::NotYetSent || (!is_tried && self.rounds == 0 && self.unknown_since.is_none()),
            ),
            ("pending_tried_is_not_untried", self.status != Status::RequiredResend || is_tried),
            ("pending_asks_somebody_first", !self.try_first || self.provider.is_some()),
            ("pending_has_open_recipients", self.due_at.is_none() || !self.open.is_empty()),
            ("pending_remembers_its_last_attempt", is_tried == self.last.is_some()),
        ];
        checks.into_iter().find(|(_, holds)| !holds).map(|(name, _)| name)
    }
}
