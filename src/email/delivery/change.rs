//! Decides what becomes of a stored message when something happens to it. To change a status, change this file.
//!
//! [`StoredMessage::apply`] is a pure function of the message, an [`Event`] and the time. It changes the row, and adds
//! entries to the history. The store reads the message under a lock, calls it, and writes the difference with one
//! statement that has no rule of its own.
//!
//! It asks [`History::reach`](super::History::reach) whether a recipient has the email. When and where the next round
//! goes is decided in [`transition`](super::transition), and arrives here as a [`Settlement`].
//!
//! The row keeps two conclusions from a lost reply: `unknown_since`, and the status `FAILED_OUTCOME_UNKNOWN`. They stay
//! even if the reply turns up late and is a refusal, so they can only make a message wait for an operator.
//!
//! An ordinary email does not pass here. Accepting, claiming, renewing, recording an attempt and settling a success at
//! the first try are statements of their own.

use std::time::Duration;

use time::{OffsetDateTime, macros::datetime};

use super::{
    CancelCause, EndReason, History, HistoryEntry, HistoryKind, LastAttempt, Next, OutcomeClass, OutcomeScope,
    ProviderName, ReclaimFacts, Settlement, Status, StoredMessage, Verdict, WaitReason,
    attribution::{Reply, StoredAttempt},
    reach::{Proof, RecipientHistory},
    reclaim,
};
use crate::message::{RecipientIndex, UnknownOutcome};

/// The due time of a held message without `expire_at`. Only a failed message can have none.
pub const NEVER_DUE: OffsetDateTime = datetime!(3000-01-01 0:00 UTC);

/// What can happen to a message.
#[derive(Clone, Copy)]
pub enum Event<'a> {
    /// A dispatcher has finished a round. If it has lost its lease meanwhile, its attempts are late outcomes.
    RoundEnded(&'a Settlement),
    /// A dispatcher gives the message back unsent. It is due again after the delay.
    PutBack {
        token: i64,
        delay: Duration,
        reason: Option<&'a str>,
    },
    /// A dispatcher cannot read the row that it has claimed.
    Unreadable {
        token: i64,
    },
    /// A claim has found that the lease has expired, the time is over, or the message was canceled.
    Reclaimed(Reclaim<'a>),
    /// Providers have reported on it.
    Reported(PartialReports),
    /// A report waits for the outcome of the attempt in progress.
    ReportWithheld,
    /// An operator says in this text that it was sent.
    Confirmed(&'a str),
    Canceled(Canceler),
    /// An operator has canceled it while `policy.resend_blocked` was about to send a copy.
    AutomaticCopyCanceled,
    /// Copies take its place for these recipients.
    Copied(&'a [RecipientIndex]),
    /// It is a copy, and these recipients have got the first email meanwhile.
    FirstArrived(&'a [RecipientIndex]),
    Retried(Retry<'a>),
    /// It was found in a restored database, whose original may have sent it since the backup.
    Restored,
    /// An operator lets it go on after a restore. `longest_wait` is for a row that does not store its own.
    Released {
        includes_unknown: bool,
        longest_wait: Duration,
    },
}

/// Who cancels a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Canceler {
    Application,
    Operator,
}

/// What to do if reports show only some of the open recipients of a message that is still to be sent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum PartialReports {
    Settle,
    /// Change nothing. A retry for fewer recipients is a different request, which the provider would not deduplicate.
    Ignore,
}

/// What a claim knows besides the message.
#[derive(Clone, Copy)]
pub struct Reclaim<'a> {
    /// The token and the length of the next lease.
    pub token: i64,
    pub lease: Duration,
    /// The first provider of the chain.
    pub first_provider: &'a ProviderName,
    /// The providers that recognize an idempotency key.
    pub idempotent: &'a [ProviderName],
    pub max_rounds: Option<u32>,
    /// For how long it may wait again if it is overdue and none of its rounds has counted.
    pub second_wait: Option<Duration>,
}

/// An operator's retry, and the copies of the message.
#[derive(Clone, Copy)]
pub struct Retry<'a> {
    /// Whether the operator accepts a duplicate.
    pub includes_unknown: bool,
    /// Whether to send a sign-in code or a reset whose longest wait is over.
    pub includes_too_old: bool,
    pub longest_wait: Duration,
    pub is_copy: bool,
    /// The recipients for whom a copy takes the place of the message.
    pub copied: &'a [RecipientIndex],
    /// Those of them whose copy has arrived, may have, or is on its way.
    pub served: &'a [RecipientIndex],
}

/// Why an event does not apply to a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unchanged {
    Finished,
    /// It is being sent, or waits for that.
    Queued,
    LeaseLost,
    /// It was canceled or erased before.
    Canceled,
    Expired,
    /// A later copy takes its place.
    Replaced,
    TooOld,
    /// Somebody may have it, so an operator must accept a duplicate first.
    MayHaveArrived,
    /// Nobody is in doubt: each recipient is accepted, or cannot have it.
    NoDoubt,
    /// A provider has reported on it, which has ended the doubt.
    Reported,
    NotHeld,
    /// The event has nothing to tell about this message.
    NothingNew,
}

impl StoredMessage {
    /// Changes the message as the event demands. Fails if the event does not apply.
    ///
    /// The message may have changed even then, so the caller always writes the difference. A round whose lease is lost
    /// adds late outcomes. A reclaim, a confirmation and a release first apply the reports. An application's cancellation
    /// is recorded even if it comes too late.
    pub fn apply(&mut self, event: Event<'_>, now: OffsetDateTime) -> Result<(), Unchanged> {
        match event {
            Event::RoundEnded(settlement) => self.end_round(settlement, now),
            Event::PutBack { token, delay, reason } => self.put_back(token, delay, reason, now),
            Event::Unreadable { token } => self.fail_unreadable(token, now),
            Event::Reclaimed(claim) => self.reclaim(claim, now),
            Event::Reported(partial) => self.settle_reports(partial, now),
            Event::ReportWithheld => self.list_open_recipients(),
            Event::Confirmed(text) => self.confirm(text, now),
            Event::Canceled(Canceler::Application) => self.cancel_as_application(now),
            Event::Canceled(Canceler::Operator) => self.cancel_as_operator(now),
            Event::AutomaticCopyCanceled => self.cancel_automatic_copy(now),
            Event::Copied(recipients) => self.give_way(recipients, now),
            Event::FirstArrived(recipients) => self.spare(recipients, now),
            Event::Retried(retry) => self.retry(retry, now),
            Event::Restored => self.hold(now),
            Event::Released { includes_unknown, longest_wait } => self.release(includes_unknown, longest_wait, now),
        }
    }

    /// A cancellation ends all further attempts. It never makes an email count as unsent that somebody may have: the
    /// history keeps a lost reply, so the result stays `UNKNOWN`. A later report changes that result. A confirmation also
    /// changes the status, to `SUCCESS_SENT`.
    ///
    /// | the message | canceled by its application | by an operator |
    /// | --- | --- | --- |
    /// | waits or has failed | `CANCELED` | `CANCELED` |
    /// | the same, and a recipient was accepted | `SUCCESS_SENT` | `SUCCESS_SENT` |
    /// | the same, and a reply was lost | `FAILED_OUTCOME_UNKNOWN`, and no retry is possible | as without the loss |
    /// | has the status `FAILED_OUTCOME_UNKNOWN` | that status, and no retry is possible | as without the loss |
    /// | is being sent | the running attempt is the last; if it leaves a recipient open, the first column applies | the same |
    /// | is finished | its status stays | no change |
    ///
    /// The application's cancellation is always on record, since it also rules out copies.
    fn cancel_as_application(&mut self, now: OffsetDateTime) -> Result<(), Unchanged> {
        let status = self.row.status;
        if status.is_finished() {
            self.rule_out_further_tries(now);
            return Err(Unchanged::Finished);
        }
        self.row.cancel_requested = true;
        match status {
            Status::InProcess | Status::FailedOutcomeUnknown => self.rule_out_further_tries(now),
            _ if self.row.unknown_since.is_some() => {
                self.end_canceled(Status::FailedOutcomeUnknown, CancelCause::Application, now);
            }
            _ => self.finish_canceled(CancelCause::Application, now),
        }
        if status == Status::FailedOutcomeUnknown { Err(Unchanged::MayHaveArrived) } else { Ok(()) }
    }

    fn cancel_as_operator(&mut self, now: OffsetDateTime) -> Result<(), Unchanged> {
        match self.row.status {
            status if status.is_finished() => return Err(Unchanged::Finished),
            Status::InProcess => {}
            status if status.is_failed() => self.finish_canceled(CancelCause::Closed, now),
            _ => self.finish_canceled(self.cause_while_queued(), now),
        }
        self.row.cancel_requested = true;
        Ok(())
    }

    fn rule_out_further_tries(&mut self, now: OffsetDateTime) {
        if !self.history().is_canceled_by_application() {
            let detail = Some("by its application, which wants no further try".to_owned());
            self.add(HistoryEntry { detail, ..canceled(CancelCause::ApplicationTooLate, now) });
        }
    }

    /// A failed message is canceled once each recipient is accepted or has a copy, so that no retry sends it too.
    fn give_way(&mut self, copied: &[RecipientIndex], now: OffsetDateTime) -> Result<(), Unchanged> {
        if !gives_way(self.row.status, self.history(), copied) {
            return Err(Unchanged::NothingNew);
        }
        self.finish_canceled(CancelCause::Replaced, now);
        Ok(())
    }

    /// A copy leaves out those who have the first email, and is canceled if that is everybody.
    fn spare(&mut self, reached: &[RecipientIndex], now: OffsetDateTime) -> Result<(), Unchanged> {
        let mut open = self.open_or_all();
        open.retain(|recipient| !reached.contains(recipient));
        // A provider deduplicates a retry only if it has the same recipients.
        let is_bound_to_recipients = self.row.unknown_since.is_some() && self.row.attempts > 0;
        match self.row.status {
            status if status.is_finished() => return Err(Unchanged::Finished),
            Status::InProcess if open.is_empty() => self.row.cancel_requested = true,
            _ if open.is_empty() => self.finish_canceled(self.cause_while_queued(), now),
            status if status == Status::InProcess || is_bound_to_recipients => return Err(Unchanged::NothingNew),
            _ => self.row.open_recipients = Some(open),
        }
        Ok(())
    }

    /// The message keeps its status. The job that makes the copy finds the entry.
    fn cancel_automatic_copy(&mut self, now: OffsetDateTime) -> Result<(), Unchanged> {
        if self.entries.iter().any(|entry| entry.cancel_cause == Some(CancelCause::AutomaticCopy)) {
            return Err(Unchanged::Canceled);
        }
        let detail = Some("only its automatic copy".to_owned());
        self.add(HistoryEntry { detail, ..canceled(CancelCause::AutomaticCopy, now) });
        Ok(())
    }

    fn finish_canceled(&mut self, cause: CancelCause, now: OffsetDateTime) {
        let status = if self.row.accepted_before { Status::SuccessSent } else { Status::Canceled };
        self.end_canceled(status, cause, now);
    }

    fn end_canceled(&mut self, status: Status, cause: CancelCause, now: OffsetDateTime) {
        self.row.end_as(status, now);
        self.add(canceled(cause, now));
    }

    fn cause_while_queued(&self) -> CancelCause {
        let history = self.history();
        if history.recipients().any(|one| history.may_have(one)) { CancelCause::Closed } else { CancelCause::Withdrawn }
    }

    /// Stores a round under its lease. A late outcome, which the dispatcher did not know of, may have closed recipients.
    fn end_round(&mut self, settlement: &Settlement, now: OffsetDateTime) -> Result<(), Unchanged> {
        if self.row.token != Some(settlement.lease.token) {
            let late = self.unrecorded(HistoryKind::LateOutcome, settlement);
            // It was stored, and only the database's reply was lost.
            if late.is_empty() && !settlement.attempts.is_empty() {
                return Ok(());
            }
            self.add_late(late, now);
            return Err(Unchanged::LeaseLost);
        }

        let (status, left_open) = match &settlement.next {
            Next::Finished(status) => (*status, &[][..]),
            Next::Failed { status, open } | Next::Retry { status, open, .. } => (*status, &open[..]),
        };
        let is_open = |one: &&RecipientIndex| self.row.open_recipients.as_ref().is_none_or(|open| open.contains(one));
        let open = Vec::from_iter(left_open.iter().filter(is_open).copied());
        let is_all_rejected = status == Status::FailedNotRetryable && settlement.closes_all_recipients();
        let is_sent_late =
            self.row.accepted_before && if left_open.is_empty() { is_all_rejected } else { open.is_empty() };
        let has_attempt = self.record_round(settlement, open, now);

        let row = &mut self.row;
        // After a round without an attempt, the message keeps the provider that it waits for.
        let kept = row.provider.clone().filter(|_| row.ask_first && !has_attempt);
        if let Next::Retry { due_at, try_first, block_reason, .. } = &settlement.next
            && !is_sent_late
        {
            row.provider = try_first.clone().or(kept);
            row.ask_first = row.provider.is_some();
            row.deferred_by.clone_from(&settlement.deferred_by);
            row.wait_reason = block_reason.clone().map(WaitReason::Blocked);
            // A message that was canceled meanwhile is due immediately, so that the next claim ends it.
            row.wait_until(if row.cancel_requested { now.min(*due_at) } else { *due_at });
            return Ok(());
        }

        let status = if is_sent_late { Status::SuccessSent } else { status };
        if status != Status::FailedOutcomeUnknown {
            row.provider = kept;
        }
        let is_ended_by_attempt = has_attempt && (is_sent_late || settlement.closes_all_recipients());
        let reason = match status {
            Status::SuccessSent if is_ended_by_attempt => None,
            // A sent message with open recipients was ended by a cancellation.
            Status::SuccessSent | Status::Canceled => Some(EndReason::Canceled),
            Status::Expired => Some(EndReason::Expired),
            Status::FailedOutcomeUnknown if row.cancel_requested => Some(EndReason::Canceled),
            Status::FailedNotRetryable => None,
            _ if row.has_expired(now) => Some(EndReason::Expired),
            _ => (row.give_up_at <= now).then_some(EndReason::GaveUp),
        };
        self.end(status, reason.unwrap_or(EndReason::NoRoundLeft), now);
        Ok(())
    }

    /// Adds what a round has done to the row and the history. Returns whether the history lacked one of its attempts.
    fn record_round(&mut self, settlement: &Settlement, open: Vec<RecipientIndex>, now: OffsetDateTime) -> bool {
        let attempts = self.unrecorded(HistoryKind::Attempt, settlement);
        let has_attempt = !attempts.is_empty();
        for attempt in attempts {
            self.row.count_attempt(&attempt);
            self.add(attempt);
        }
        let row = &mut self.row;
        row.open_recipients = Some(open);
        row.accepted_before |= settlement.accepted;
        row.unknown_since = row.unknown_since.or(settlement.unknown_since);
        if !settlement.possible_copies.0.is_empty() {
            row.possible_copies.clone_from(&settlement.possible_copies);
        }
        row.rounds += u32::from(settlement.round_spent);
        row.skipped.clone_from(&settlement.skipped);
        row.deferred_by = None;
        row.wait_reason = None;
        row.postponed_until = None;
        row.not_before = Some(now);
        has_attempt
    }

    /// Ends a message in the queue, with an entry that says why, unless its last attempt does.
    fn end(&mut self, status: Status, reason: EndReason, now: OffsetDateTime) {
        let entry = match reason {
            EndReason::Canceled => Some(canceled(self.cause_while_queued(), now)),
            EndReason::Expired => Some(HistoryEntry::new(HistoryKind::Expired, now)),
            EndReason::GaveUp => Some(HistoryEntry::new(HistoryKind::GaveUp, now)),
            EndReason::NoRoundLeft => None,
        };
        self.row.end_as(status, now);
        self.entries.extend(entry.map(|entry| HistoryEntry { skipped: self.row.skipped.clone(), ..entry }));
    }

    fn put_back(
        &mut self,
        token: i64,
        delay: Duration,
        reason: Option<&str>,
        now: OffsetDateTime,
    ) -> Result<(), Unchanged> {
        let row = &mut self.row;
        if row.token != Some(token) {
            return Err(Unchanged::LeaseLost);
        }
        let due_at = row.until_expiry(now + delay).min(row.give_up_at);
        row.wait_until(if row.cancel_requested { now } else { due_at });
        row.postponed_until = (!delay.is_zero()).then(|| now + delay);
        row.wait_reason = reason.map(|reason| WaitReason::Stored(reason.to_owned()));
        row.not_before = Some(now);
        Ok(())
    }

    fn fail_unreadable(&mut self, token: i64, now: OffsetDateTime) -> Result<(), Unchanged> {
        if self.row.token != Some(token) {
            return Err(Unchanged::LeaseLost);
        }
        self.row.end_as(Status::FailedNotRetryable, now);
        self.row.provider = None;
        Ok(())
    }

    /// Gives the message a lease, or ends it. An attempt that the last lease has left behind counts as a lost reply.
    fn reclaim(&mut self, claim: Reclaim<'_>, now: OffsetDateTime) -> Result<(), Unchanged> {
        // What the reports leave open is found again by the next claim.
        if self.settle_reports(PartialReports::Ignore, now).is_ok() {
            return Err(Unchanged::Reported);
        }
        let facts = ReclaimFacts {
            interrupted_at: self.row.begun_at,
            provider: self.row.provider.clone(),
            recognizes_key: self.row.provider.as_ref().is_some_and(|provider| claim.idempotent.contains(provider)),
            may_wait_again: claim.second_wait.is_some(),
            crashes: self.row.crashes,
            max_rounds: claim.max_rounds,
        };
        let decision = reclaim(&self.row.delivery_state(), &facts, now);
        self.record_lost_lease(now);

        let row = &mut self.row;
        row.ask_first |= row.begun_at.take().is_some();
        row.rounds = decision.rounds;
        row.crashes = decision.crashes;
        row.unknown_since = decision.unknown_since;
        row.possible_copies = decision.possible_copies;
        row.not_before = Some(now);
        if let Some(wait) = claim.second_wait.filter(|_| decision.waits_again) {
            row.give_up_at = now + wait;
            row.longest_wait = Some(wait);
            row.waits_again = true;
        }
        let Some((reason, status)) = decision.end else {
            row.status = Status::InProcess;
            row.token = Some(claim.token);
            row.due_at = Some(now + claim.lease);
            row.provider = row.provider.take().filter(|_| row.ask_first).or(Some(claim.first_provider.clone()));
            return Ok(());
        };
        let may_have_it = row.provider.take().or_else(|| row.last_attempt.as_ref()?.provider.clone());
        row.provider = may_have_it.filter(|_| status == Status::FailedOutcomeUnknown);
        self.end(status, reason, now);
        // Once it has failed, reports also settle single recipients.
        self.settle_reports(PartialReports::Ignore, now).or(Ok(()))
    }

    /// Adds an entry for a lease that has ended without its outcome, if the message has a lease.
    fn record_lost_lease(&mut self, now: OffsetDateTime) {
        if self.row.status != Status::InProcess {
            return;
        }
        let unused =
            HistoryEntry { provider: self.row.provider.clone(), ..HistoryEntry::new(HistoryKind::Reclaim, now) };
        let entry = self.interrupted_attempt().unwrap_or(unused);
        self.row.count_attempt(&entry);
        self.row.rounds += u32::from(entry.class.is_some());
        self.add(entry);
    }

    /// The attempt in progress, as it is recorded if its outcome never arrives.
    fn interrupted_attempt(&self) -> Option<HistoryEntry> {
        let lost = Verdict::new(OutcomeClass::OutcomeUnknown, OutcomeScope::Connection, "takeover", "");
        let entry = HistoryEntry::with_verdict(HistoryKind::Reclaim, self.row.begun_at?, &self.open(), &lost);
        let provider = self.row.provider.clone();
        Some(HistoryEntry { provider, round: Some(self.row.rounds + 1), detail: None, ..entry })
    }

    /// Whether reports show that a provider has the email for all these recipients, if the reply to the attempt in
    /// progress is lost.
    pub fn is_reported(&self, recipients: &[RecipientIndex]) -> bool {
        let current = self.interrupted_attempt();
        recipients.iter().all(|one| self.proof(*one, current.as_ref(), Reply::Lost).is_some())
    }

    /// `current` is the attempt in progress, and `reply` what is known of its reply.
    fn proof<'a>(&'a self, to: RecipientIndex, current: Option<&'a HistoryEntry>, reply: Reply) -> Option<Proof<'a>> {
        RecipientHistory::new(self.history(), to, current.map(|entry| StoredAttempt { entry, reply })).proof()
    }

    /// A row that lists its open recipients is not settled as an ordinary email. So the end of its round passes here,
    /// where the store looks at the withheld report again.
    fn list_open_recipients(&mut self) -> Result<(), Unchanged> {
        self.row.open_recipients = Some(self.open());
        Ok(())
    }

    /// A report which shows that a provider has the email is a late acceptance by that provider.
    fn settle_reports(&mut self, partial: PartialReports, now: OffsetDateTime) -> Result<(), Unchanged> {
        if self.row.status.is_finished() || self.reports.is_empty() {
            return Err(Unchanged::NothingNew);
        }
        let current = self.interrupted_attempt();
        // While its lease lasts, the outcome of an attempt may still come.
        let reply = if self.row.has_lease_expired(now) { Reply::Lost } else { Reply::Awaited };
        let open = self.open();
        let proof = |one: &RecipientIndex| Some((*one, self.proof(*one, current.as_ref(), reply)?));
        let mut proven = Vec::from_iter(open.iter().filter_map(proof));
        let has_no_retry = self.row.status.is_failed() || (self.row.attempts == 0 && self.row.begun_at.is_none());
        let may_settle = proven.len() == open.len() || has_no_retry || partial == PartialReports::Settle;
        if proven.is_empty() || !may_settle {
            return Err(Unchanged::NothingNew);
        }

        let detail = "a delivery event shows that the provider has the email";
        let verdict = Verdict::new(OutcomeClass::Accepted, OutcomeScope::Recipient, HistoryEntry::REPORTED, detail);
        let round = proven.iter().map(|(_, proof)| proof.attempt.round.unwrap_or(0)).max();
        proven.sort_by_key(|(_, proof)| proof.provider());
        let by_provider =
            proven.chunk_by(|(_, one), (_, other)| one.provider() == other.provider()).filter_map(|proven| {
                let (_, last) = proven.iter().max_by_key(|(_, proof)| proof.report.received_at)?;
                let recipients = Vec::from_iter(proven.iter().map(|(recipient, _)| *recipient));
                let at = last.report.received_at;
                let entry = HistoryEntry::with_verdict(HistoryKind::LateOutcome, at, &recipients, &verdict);
                Some(HistoryEntry {
                    provider: Some(last.provider().clone()),
                    round,
                    duration: Some(Duration::ZERO),
                    ..entry
                })
            });
        self.add_late(by_provider.collect(), now);
        Ok(())
    }

    /// A confirmation is a late acceptance for the recipients who may have the email.
    fn confirm(&mut self, text: &str, now: OffsetDateTime) -> Result<(), Unchanged> {
        let is_reported = self.settle_reports(PartialReports::Ignore, now).is_ok();
        let recipients = confirmable(self.row.status, self.row.is_held(), self.history())
            .map_err(|cause| if is_reported { Unchanged::Reported } else { cause })?;
        let verdict = Verdict::new(OutcomeClass::Accepted, OutcomeScope::Recipient, "confirmed", text);
        let entry = HistoryEntry::with_verdict(HistoryKind::LateOutcome, now, &recipients, &verdict);
        self.add_late(vec![HistoryEntry { round: Some(0), duration: Some(Duration::ZERO), ..entry }], now);
        Ok(())
    }

    /// Adds outcomes that have arrived without the lease. They overwrite nothing, but close the recipients that they
    /// accept. A message without open recipients is then sent. So is one that was canceled or has expired, as it would
    /// have been if the acceptance had been known then.
    fn add_late(&mut self, late: Vec<HistoryEntry>, now: OffsetDateTime) {
        let is_accepted =
            |one: &RecipientIndex| late.iter().any(|it| it.class_for(*one) == Some(OutcomeClass::Accepted));
        let accepted = Vec::from_iter(self.history().recipients().filter(is_accepted));
        let mut open = self.open();
        open.retain(|recipient| !accepted.contains(recipient));
        let is_news = !accepted.is_empty() && self.row.status != Status::SuccessSent;
        let is_sent = is_news && (open.is_empty() || self.row.status.is_finished());
        if is_sent {
            // The outcome of a process that is still sending it may never arrive.
            self.record_lost_lease(now);
            self.row.end_as(Status::SuccessSent, now);
        }
        if is_news {
            self.row.open_recipients = Some(open);
            self.row.accepted_before = true;
        }
        late.into_iter().for_each(|entry| self.add(entry));
        if is_sent {
            self.row.last_attempt = self.entries.last().and_then(|last| self.shown_as_last_attempt(last));
        }
    }

    /// Lists show a confirmation with the provider and the time of the attempt that it stands for.
    fn shown_as_last_attempt(&self, entry: &HistoryEntry) -> Option<LastAttempt> {
        let last = LastAttempt::of(entry)?;
        let confirmed = entry.verdicts.first().filter(|_| entry.is_confirmation());
        let Some(handover) = confirmed.and_then(|(recipient, _)| self.history().handover(*recipient)) else {
            return Some(last);
        };
        Some(LastAttempt { at: handover.at, provider: handover.provider.cloned(), ..last })
    }

    /// Puts a failed message back into the queue, with fresh counts. After a lost reply it goes first to the provider
    /// that may have it, which may deduplicate it by its key.
    fn retry(&mut self, retry: Retry<'_>, now: OffsetDateTime) -> Result<(), Unchanged> {
        match self.row.status {
            status if status.is_finished() => return Err(Unchanged::Finished),
            status if status.is_queued() => return Err(Unchanged::Queued),
            _ if self.row.cancel_requested => return Err(Unchanged::Canceled),
            _ if self.row.has_expired(now) => return Err(Unchanged::Expired),
            _ => {}
        }
        let recipients = self.recipients_to_retry(&retry);
        let is_unknown = self.row.status == Status::FailedOutcomeUnknown;
        let history = self.history();
        let may_have = |one: &RecipientIndex| history.may_have(*one) || retry.served.contains(one);
        let retried = recipients.clone().unwrap_or_else(|_| self.open_or_all());
        if !retry.includes_unknown && (is_unknown || history.is_key_reused() || retried.iter().any(may_have)) {
            return Err(Unchanged::MayHaveArrived);
        }
        let recipients = recipients?;
        if self.is_too_old(now) && !retry.includes_too_old {
            return Err(Unchanged::TooOld);
        }

        let row = &mut self.row;
        // A request that the SQL intake has refused keeps its `send_at`.
        let due_at = row.not_before.map_or(now, |at| at.max(now));
        row.provider = row.lost_at().cloned();
        row.ask_first = row.provider.is_some();
        row.wait_until(due_at);
        row.open_recipients = (recipients.len() < self.recipient_count).then_some(recipients);
        row.give_up_at = due_at + retry.longest_wait;
        row.longest_wait = Some(retry.longest_wait);
        row.waits_again = false;
        row.rounds = 0;
        row.crashes = 0;
        row.possible_copies.0.clear();
        row.skipped.clear();
        row.deferred_by = None;
        row.wait_reason = None;
        // The operator accepts a duplicate.
        if is_unknown {
            row.unknown_outcome = UnknownOutcome::Resend;
        }
        self.add(HistoryEntry::new(HistoryKind::Retried, now));
        Ok(())
    }

    /// The open recipients, or else the rejected ones, without those who have a copy. If all have one, an original goes
    /// to them all the same, and a copy is not retried.
    fn recipients_to_retry(&self, retry: &Retry<'_>) -> Result<Vec<RecipientIndex>, Unchanged> {
        let open = self.open_or_all();
        // A provider deduplicates a retry only if it has the same recipients.
        if retry.copied.is_empty() || self.row.unknown_since.is_some() {
            return Ok(open);
        }
        let left = without_copy(self.history(), retry.copied);
        let open_and_left = Vec::from_iter(left.iter().copied().filter(|one| open.contains(one)));
        match [open_and_left, left].into_iter().find(|recipients| !recipients.is_empty()) {
            Some(recipients) => Ok(recipients),
            None if retry.is_copy => Err(Unchanged::Replaced),
            None => Ok(open),
        }
    }

    /// Holds a queued message until an operator releases it. Unless its `send_at` is still ahead, it gets an entry like
    /// that of a lost reply, so the same rules apply to it.
    fn hold(&mut self, now: OffsetDateTime) -> Result<(), Unchanged> {
        let row = &mut self.row;
        if !row.status.is_queued() || row.cancel_requested {
            return Err(Unchanged::NothingNew);
        }
        if !row.is_held() {
            // A schedule and a backoff still apply after the release. The next round finds a block reason again.
            let keeps_time = row.wait_reason.is_none() && row.status != Status::InProcess;
            row.due_before_restore = row.due_at.filter(|_| keeps_time).or(Some(now));
            row.wait_reason = Some(WaitReason::Restored);
        }
        // The SQL function `is_scheduled` says this of a stored row. This row is not stored yet.
        let is_ahead = row.due_before_restore.is_some_and(|due_at| now < due_at);
        let is_scheduled = row.status == Status::NotYetSent && row.skipped.is_empty() && is_ahead;
        row.ask_first |= row.begun_at.is_some();
        row.wait_until(row.until_expiry(NEVER_DUE));
        if !is_scheduled {
            row.unknown_since.get_or_insert(now);
            let detail = "the original database may have sent it since the backup";
            let verdict = Verdict::new(OutcomeClass::OutcomeUnknown, OutcomeScope::Connection, "restored", detail);
            let entry = HistoryEntry::with_verdict(HistoryKind::Reclaim, now, &self.open(), &verdict);
            self.add(HistoryEntry { round: Some(self.row.rounds), ..entry });
        }
        Ok(())
    }

    /// Lets a held message go on as it would have without the restore. Its longest wait begins again, since that may
    /// have ended while the backup was stored. That of a sign-in code or a reset does not, so the next claim may fail it.
    fn release(
        &mut self,
        includes_unknown: bool,
        longest_wait: Duration,
        now: OffsetDateTime,
    ) -> Result<(), Unchanged> {
        // A report that came before the hold found no doubt to end.
        let is_reported = self.settle_reports(PartialReports::Ignore, now).is_ok();
        if !self.row.is_held() {
            return Err(if is_reported { Unchanged::Reported } else { Unchanged::NotHeld });
        }
        let is_too_old = self.is_too_old(now);
        let may_have_it = self.open().into_iter().any(|one| self.history().may_have(one));
        if self.row.unknown_outcome == UnknownOutcome::Hold && may_have_it && !includes_unknown && !is_too_old {
            return Err(Unchanged::MayHaveArrived);
        }

        let row = &mut self.row;
        let due_at = row.due_before_restore.map_or(now, |at| at.max(now));
        row.due_at = Some(row.until_expiry(due_at));
        row.wait_reason = None;
        if due_at == now {
            row.not_before = Some(now);
        }
        if !self.is_sensitive {
            row.give_up_at = row.give_up_at.max(now + row.longest_wait.unwrap_or(longest_wait));
        }
        // The operator accepts that the original may have sent it. A reply that was really lost still binds it.
        let is_restore = |since: &mut _| self.entries.iter().any(|entry| entry.is_restore() && entry.at == *since);
        row.unknown_since.take_if(|since| !is_too_old && is_restore(since));
        Ok(())
    }

    /// If no recipient is open, all were rejected, and an operator may want all of them tried again.
    fn open_or_all(&self) -> Vec<RecipientIndex> {
        let open = self.open();
        if open.is_empty() { self.history().recipients().collect() } else { open }
    }

    /// The attempts of a round that the history lacks.
    fn unrecorded(&self, kind: HistoryKind, settlement: &Settlement) -> Vec<HistoryEntry> {
        let entries =
            settlement.attempts.iter().map(|attempt| HistoryEntry::of_attempt(kind, settlement.round, attempt));
        entries.filter(|entry| !self.entries.iter().any(|stored| stored.is_same_attempt(entry))).collect()
    }

    fn add(&mut self, mut entry: HistoryEntry) {
        if self.is_erased {
            entry.erase();
        }
        self.entries.push(entry);
    }
}

/// The recipients for whom an operator can confirm that the email was sent.
pub fn confirmable(status: Status, is_held: bool, history: History<'_>) -> Result<Vec<RecipientIndex>, Unchanged> {
    if status.is_queued() && !is_held {
        return Err(Unchanged::Queued);
    }
    let recipients = history.unconfirmed();
    if recipients.is_empty() { Err(Unchanged::NoDoubt) } else { Ok(recipients) }
}

/// Whether the message has failed, and copies for these recipients take its place.
pub fn gives_way(status: Status, history: History<'_>, copied: &[RecipientIndex]) -> bool {
    status.is_failed() && !copied.is_empty() && without_copy(history, copied).is_empty()
}

fn without_copy(history: History<'_>, copied: &[RecipientIndex]) -> Vec<RecipientIndex> {
    history.recipients().filter(|one| !history.is_accepted(*one) && !copied.contains(one)).collect()
}

fn canceled(cause: CancelCause, now: OffsetDateTime) -> HistoryEntry {
    HistoryEntry { cancel_cause: Some(cause), ..HistoryEntry::new(HistoryKind::Canceled, now) }
}

#[cfg(test)]
mod tests;
