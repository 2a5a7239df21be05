//! What the statements of the outbox do to one message: accept, claim, renew, release, cancel.
//!
//! The program's own [`StoredMessage::apply`] and the [`hot_path`] say what becomes of the row. This keeps it, with the
//! holder of the lease and the history, in values that are cheap enough to explore every state.
//! [`super::interleavings`] checks that the SQL agrees.

use std::time::Duration;

use postrider_email::delivery::{
    self, Canceler, Event, HistoryKind, LastAttempt, OutcomeClass, ProviderName, Reclaim, Status, StoredMessage,
};
use postrider_test_support::hot_path;

use super::values::{Broken, LEASE, Provider, Recipients, Setup, Tick, Try, at, tick};

/// The token of any lease in an expanded row. The model itself knows who holds it.
pub const TOKEN: i64 = 0;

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
        let row = hot_path::accept(&setup.untried(), setup.recipients.into(), at(now));
        let mut record = Self::default();
        record.store(setup, &row, None);
        record
    }

    /// Accepts a message that its own process sends immediately: an insert under a lease is a claim.
    pub fn accept_leased(setup: &Setup, now: Tick, token: Token, first: Provider) -> (Self, Claimed) {
        let mut record = Self::accept(setup, now);
        let (ClaimReply::Claimed(claimed), _) = record.claim(setup, now, token, first) else { panic!("it is due") };
        (record, claimed)
    }

    /// Claims the message if it is due, or finishes it if it must end. Also returns whose unfinished attempts a
    /// reclaim accounted for.
    pub fn claim(&mut self, setup: &Setup, now: Tick, token: Token, first: Provider) -> (ClaimReply, Option<Token>) {
        let Some(taken) = self.row.filter(|row| row.due_at.is_some_and(|due_at| due_at <= now)) else {
            return (ClaimReply::Nothing, None);
        };
        let is_recorded = taken.status == Status::InProcess && !setup.is_broken(Broken::ReclaimWithoutEvent);
        if is_recorded {
            self.record_reclaim(&taken);
        }
        let accounted = taken.token.filter(|_| is_recorded && taken.begun_at.is_some());

        let keyed = if setup.is_broken(Broken::HoldSentAgain) { &Provider::ALL } else { setup.keyed };
        let idempotent = Vec::from_iter(keyed.iter().map(|provider| provider.name()));
        let claim = Reclaim {
            token: TOKEN,
            lease: Duration::ZERO,
            first_provider: &first.name(),
            idempotent: &idempotent,
            max_rounds: setup.max_rounds.map(u32::from),
            second_wait: None,
        };
        let mut row = taken.expand(setup);
        if hot_path::claim(&mut row, claim, at(now)) {
            self.store(setup, &row, Some((token, now + LEASE)));
            return (ClaimReply::Claimed(self.row.expect("it was claimed").claimed()), accounted);
        }
        let ended_by = row.entries.last().map(|entry| entry.kind).filter(|kind| *kind != HistoryKind::Reclaim);
        ended_by.into_iter().for_each(|kind| self.tell(kind));
        if ended_by == Some(HistoryKind::Expired) && setup.is_broken(Broken::UnknownIsForgottenOnExpiry) {
            row.row.status = Status::Expired;
        }
        self.store(setup, &row, None);
        (ClaimReply::Ended, accounted)
    }

    pub fn renew(&mut self, now: Tick, token: Token) -> Option<bool> {
        let row = self.held(token)?;
        row.due_at = Some(now + LEASE);
        Some(row.cancel_requested)
    }

    /// Releases the message unsent. Returns whether the lease was valid.
    pub fn release(&mut self, setup: &Setup, now: Tick, token: Token) -> bool {
        let Some(mut row) = self.held(token).map(|row| row.expand(setup)) else { return false };
        row.apply(Event::PutBack { token: TOKEN, delay: Duration::ZERO, reason: None }, at(now)).expect("it is held");
        self.store(setup, &row, None);
        true
    }

    /// Cancels the message: a waiting one ends, and a dispatcher learns of it at the next opportunity. Returns the
    /// status.
    pub fn cancel(&mut self, setup: &Setup, now: Tick) -> Option<Status> {
        if let Some(before) = self.row {
            let mut row = before.expand(setup);
            // A concurrent action may just have ended it with an unknown outcome. The cancellation is stored then too.
            let applied = row.apply(Event::Canceled(Canceler::Application), at(now));
            assert!(matches!(applied, Ok(()) | Err(delivery::Unchanged::MayHaveArrived)), "{applied:?}");
            row.entries.iter().filter(|entry| entry.is_cancellation()).for_each(|entry| self.tell(entry.kind));
            self.store(setup, &row, before.lease());
        }
        self.status()
    }

    pub fn held(&mut self, token: Token) -> Option<&mut Row> {
        self.row.as_mut().filter(|row| row.token == Some(token))
    }

    /// Stores a row with the holder and the end of its lease, or removes a finished one.
    pub fn store(&mut self, setup: &Setup, message: &StoredMessage, lease: Option<(Token, Tick)>) {
        let row = &message.row;
        if row.status.is_finished() {
            self.row = None;
            self.finished = (!setup.is_broken(Broken::FinishedWithoutAWord)).then_some(row.status);
            return;
        }
        let provider = |name: &Option<ProviderName>| Provider::named(name.as_ref()?.as_str());
        self.row = Some(Row {
            status: row.status,
            due_at: lease.map(|(_, end)| end).or(row.due_at.map(tick)),
            token: lease.map(|(token, _)| token),
            begun_at: row.begun_at.map(tick),
            unknown_since: row.unknown_since.map(tick),
            rounds: u8::try_from(row.rounds).expect("few rounds"),
            attempts: u8::try_from(row.attempts).expect("few attempts"),
            last: row.last_attempt.as_ref().and_then(|last| Some((provider(&last.provider)?, last.class))),
            provider: provider(&row.provider),
            try_first: row.ask_first,
            accepted_before: row.accepted_before,
            cancel_requested: row.cancel_requested,
            open: Recipients::of(&message.open()),
        });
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

    /// Records the end of a lease. An attempt that was started under it has an unknown outcome.
    pub fn record_reclaim(&mut self, row: &Row) {
        self.reported_unknown |= row.begun_at.is_some();
        self.history.push(Line {
            kind: HistoryKind::Reclaim,
            provider: row.provider,
            class: row.begun_at.map(|_| OutcomeClass::OutcomeUnknown),
            round: row.begun_at.map(|_| row.rounds + 1),
        });
    }
}

impl Row {
    /// The row in the program's own types.
    pub fn expand(&self, setup: &Setup) -> StoredMessage {
        let mut message = hot_path::accept(&setup.untried(), setup.recipients.into(), at(0));
        let last_attempt = self.last.map(|(provider, class)| LastAttempt {
            at: at(0),
            provider: Some(provider.name()),
            class,
            code: None,
            provider_message_id: None,
        });
        message.row = delivery::Row {
            status: self.status,
            due_at: self.due_at.map(at),
            token: self.token.map(|_| TOKEN),
            begun_at: self.begun_at.map(at),
            open_recipients: Some(self.open.indices()),
            accepted_before: self.accepted_before,
            unknown_since: self.unknown_since.map(at),
            provider: self.provider.map(Provider::name),
            ask_first: self.try_first,
            cancel_requested: self.cancel_requested,
            rounds: self.rounds.into(),
            attempts: self.attempts.into(),
            last_attempt,
            ..message.row
        };
        message
    }

    /// The holder and the end of its lease.
    pub fn lease(&self) -> Option<(Token, Tick)> {
        self.token.zip(self.due_at)
    }

    pub fn is_cancelable(&self, setup: &Setup) -> bool {
        !self.cancel_requested && self.expand(setup).apply(Event::Canceled(Canceler::Application), at(0)).is_ok()
    }

    /// Whether it must not wait any longer.
    pub fn is_to_end(&self, setup: &Setup, now: Tick) -> bool {
        self.cancel_requested || setup.is_expired(now) || setup.give_up_at <= now
    }

    fn unknown_at(&self) -> Option<Provider> {
        self.last.filter(|(_, class)| *class == OutcomeClass::OutcomeUnknown).map(|(provider, _)| provider)
    }

    fn claimed(&self) -> Claimed {
        Claimed {
            provider: self.provider.expect("a claim names one"),
            try_first: self.try_first,
            is_start_recorded: self.begun_at.is_some(),
            untried: self.attempts == 0,
            rounds: self.rounds,
            open: self.open,
            accepted_before: self.accepted_before,
            unknown_since: self.unknown_since,
            unknown_at: self.unknown_at(),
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
