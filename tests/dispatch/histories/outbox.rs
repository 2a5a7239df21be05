//! What the database holds about one email: its row, its history and the deliveries that providers have reported.
//! [`Row`] has the rules for the row. This adds those of the statements that read the history.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use postrider_chain::Chain;
use postrider_email::{
    delivery::{
        Attempt, DeliveryEvent, DeliveryEventKind, DeliveryState, EmailResult, OutcomeClass, OutcomeScope,
        ProviderName, RecordedEvent, RetryPolicy, Status, SuppressedRecipients, Verdict,
    },
    message::{Message, RecipientIndex, UnknownOutcome},
};
use postrider_operations::status::{Copies, confirmable_recipients};
use postrider_store::{
    AttemptStart, ClaimedMessage, EarlierAttempts, HistoryEntry, HistoryKind, LaneId, Lease, MessageStatus,
    PartialReports, Settlement,
};
use postrider_test_support::outbox_row::{Claim, Row};
use time::OffsetDateTime;

#[derive(Clone)]
pub struct Stored {
    pub message: Arc<Message>,
    pub row: Row,
    pub suppressed: SuppressedRecipients,
    /// While it is held after a restore, the earliest due time after its release.
    due_before_restore: Option<OffsetDateTime>,
    events: Vec<HistoryEntry>,
    reports: Vec<RecordedEvent>,
    /// The providers that have lost a reply, and those that have answered with an HTTP error.
    lost: BTreeSet<ProviderName>,
    erred: BTreeSet<ProviderName>,
}

impl Stored {
    pub fn new(message: Message, retry: &RetryPolicy) -> Self {
        let now = message.accepted_at;
        let state = DeliveryState::new(message.expire_at, now + retry.longest_wait, message.unknown_outcome);
        let row = Row::new(state, message.email.recipients().map(|(index, _)| index).collect(), now);
        let suppressed = SuppressedRecipients::default();
        let (events, reports, lost, erred) = Default::default();
        Self { message: Arc::new(message), row, suppressed, due_before_restore: None, events, reports, lost, erred }
    }

    /// `None` if the message ends instead.
    pub fn claim(&mut self, chain: &Chain, retry: &RetryPolicy, now: OffsetDateTime) -> Option<ClaimedMessage> {
        if let Some(begun_at) = self.row.begun_at {
            let lost = Verdict::new(OutcomeClass::OutcomeUnknown, OutcomeScope::Connection, "", "");
            let verdicts = self.row.open.iter().map(|recipient| (*recipient, lost.clone())).collect();
            self.record(HistoryKind::Reclaim, self.row.provider.clone(), verdicts, begun_at);
        }
        let first = chain.provider_names().next().unwrap();
        let claim = Claim { first, idempotent: &chain.idempotent_providers(), max_rounds: retry.max_rounds };
        self.row.claim(&claim, now).ok()?;
        Some(ClaimedMessage {
            lease: Lease { id: self.message.id, token: 0 },
            leased_until: now,
            lane: LaneId::new(0),
            chain: chain.name().to_owned(),
            provider: self.row.provider.clone().unwrap(),
            is_start_recorded: self.row.begun_at.is_some(),
            open: Some(self.row.open.clone()),
            state: self.row.state.clone(),
            size_bytes: 0,
            wait: None,
        })
    }

    /// Returns whether the round may go on. If a report has closed a recipient, it ends.
    pub fn start_attempt(&mut self, start: &AttemptStart<'_>, now: OffsetDateTime) -> bool {
        let is_stored = self.row.status == Status::InProcess && self.row.start_attempt(start, now);
        if is_stored {
            self.record_attempts(HistoryKind::Attempt, start.finished);
        }
        is_stored
    }

    pub fn settle(&mut self, settlement: &Settlement, now: OffsetDateTime) {
        if self.row.status != Status::InProcess {
            return self.record_attempts(HistoryKind::LateOutcome, &settlement.attempts);
        }
        let is_closed = |last: &Attempt| last.outcome.verdicts.iter().all(|(_, verdict)| verdict.class.is_final());
        self.row.settle(settlement, settlement.attempts.last().is_some_and(is_closed), now);
        self.record_attempts(HistoryKind::Attempt, &settlement.attempts);
        self.settle_reported(PartialReports::Ignore, now);
    }

    /// It has no effect if a report has ended the message.
    pub fn release(&mut self, now: OffsetDateTime) {
        if self.row.status == Status::InProcess {
            self.row.release(now);
        }
    }

    /// `retry.sql`, for an operator who accepts a duplicate. Returns whether the message was retried.
    pub fn retry(&mut self, retry: &RetryPolicy, now: OffsetDateTime) -> bool {
        let Row { status, state, .. } = &mut self.row;
        if !status.is_failed() || state.cancel_requested || state.expire_at.is_some_and(|at| at <= now) {
            return false;
        }
        if *status == Status::FailedOutcomeUnknown {
            state.unknown_outcome = UnknownOutcome::Resend;
        }
        (state.rounds, state.give_up_at) = (0, now + retry.longest_wait);
        (state.possible_copies, state.skipped) = Default::default();
        state.try_first = state.unknown_provider.clone();
        self.row.crashes = 0;
        if self.row.open.is_empty() {
            self.row.open = self.message.email.recipients().map(|(index, _)| index).collect();
        }
        self.row.release(now);
        self.due_before_restore = None;
        self.record(HistoryKind::Retried, None, Vec::new(), now);
        true
    }

    pub fn is_held(&self) -> bool {
        self.due_before_restore.is_some() && self.row.status.is_queued()
    }

    /// `hold.sql` and `record_restore`.
    pub fn hold(&mut self, now: OffsetDateTime) {
        let row = &mut self.row;
        if !row.status.is_queued() || row.state.cancel_requested {
            return;
        }
        self.due_before_restore = row.due_at.filter(|_| row.block_reason.is_none() && row.status != Status::InProcess);
        self.due_before_restore.get_or_insert(now);
        row.state.unknown_since.get_or_insert(now);
        if row.begun_at.is_some() {
            row.state.try_first = row.provider.clone();
        }
        row.release(now);
        (row.due_at, row.block_reason) = (row.state.expire_at, None);
        let restored = Verdict::new(OutcomeClass::OutcomeUnknown, OutcomeScope::Connection, "restored", "");
        let verdicts = row.open.iter().map(|recipient| (*recipient, restored.clone())).collect();
        self.record(HistoryKind::Reclaim, None, verdicts, now);
    }

    /// `Outbox::release_held`. Returns whether the message was released.
    pub fn release_held(&mut self, includes_unknown: bool, now: OffsetDateTime) -> bool {
        self.settle_reported(PartialReports::Ignore, now);
        let has_hold = self.row.state.unknown_outcome == UnknownOutcome::Hold;
        if !self.is_held() || (has_hold && !includes_unknown) {
            return false;
        }
        let due_at = self.due_before_restore.take().unwrap().max(now);
        self.row.due_at = Some(due_at.min(self.row.state.expire_at.unwrap_or(due_at)));
        let restored_at = self.events.iter().rfind(|entry| entry.is_restore()).map(|entry| entry.at);
        self.row.state.unknown_since.take_if(|since| Some(*since) == restored_at);
        true
    }

    /// `cancel.sql` for an operator, and a message that nobody is sending.
    pub fn cancel_as_operator(&mut self, now: OffsetDateTime) {
        self.row.status = if self.row.state.accepted_before { Status::SuccessSent } else { Status::Canceled };
        self.row.due_at = None;
        self.record(HistoryKind::Canceled, None, Vec::new(), now);
    }

    /// `Operator::confirm`.
    pub fn confirm(&mut self, now: OffsetDateTime) {
        let recipients = confirmable_recipients(&self.status());
        let confirmed = Verdict::new(OutcomeClass::Accepted, OutcomeScope::Recipient, "confirmed", "");
        let verdicts = recipients.iter().map(|recipient| (*recipient, confirmed.clone())).collect();
        self.record(HistoryKind::LateOutcome, None, verdicts, now);
        self.row.accept_late(&recipients);
    }

    /// `earlier_attempts.sql`.
    pub fn earlier_attempts(&self) -> EarlierAttempts {
        EarlierAttempts {
            account: self.row.account.clone(),
            lost_replies: self.lost.difference(&self.erred).cloned().collect(),
        }
    }

    pub fn report_delivery(&mut self, provider: &ProviderName, recipient: RecipientIndex, now: OffsetDateTime) {
        let event = DeliveryEvent {
            kind: DeliveryEventKind::Delivered,
            bounce: None,
            cause: None,
            at: now,
            recipient: None,
            provider: provider.clone(),
            code: String::new(),
            detail: String::new(),
        };
        let recipient_index = Some(recipient);
        self.reports.push(RecordedEvent { event, recipient_index, received_at: now, is_about_other_address: false });
    }

    /// `Outbox::settle_reported`.
    pub fn settle_reported(&mut self, partial: PartialReports, now: OffsetDateTime) -> bool {
        let reported = Vec::from_iter(self.row.open.iter().filter_map(|one| Some((*one, self.reported_at(*one)?))));
        let is_untried = self.row.attempts == 0 && self.row.begun_at.is_none();
        let is_complete = self.row.status.is_failed() || is_untried || reported.len() == self.row.open.len();
        if reported.is_empty() || self.row.status.is_finished() || !(is_complete || partial == PartialReports::Settle) {
            return false;
        }
        let before = self.row.open.len();
        for (recipient, provider) in reported {
            let accepted = Verdict::new(OutcomeClass::Accepted, OutcomeScope::Recipient, "reported", "");
            self.record(HistoryKind::LateOutcome, Some(provider), vec![(recipient, accepted)], now);
            self.row.accept_late(&[recipient]);
        }
        self.row.open.len() < before
    }

    /// `Outbox::is_reported`.
    pub fn is_reported(&self, open: &[RecipientIndex]) -> bool {
        open.iter().all(|recipient| self.reports.iter().any(|report| report.recipient_index == Some(*recipient)))
    }

    /// `reported.sql`: the provider of the attempt that a delivery to this recipient settles.
    fn reported_at(&self, recipient: RecipientIndex) -> Option<ProviderName> {
        let settles = |report: &RecordedEvent, entry: &HistoryEntry| {
            let is_same_provider = entry.provider.as_ref() == Some(&report.event.provider);
            let is_about_current = self.row.provider.as_ref() == Some(&report.event.provider)
                && self.row.begun_at.is_some_and(|begun_at| begun_at <= report.received_at);
            entry.verdicts.iter().filter(|(index, _)| *index == recipient).any(|(_, verdict)| {
                let is_unknown = verdict.class == OutcomeClass::OutcomeUnknown;
                if is_same_provider { is_unknown || verdict.is_server_error() } else { is_unknown && !is_about_current }
            })
        };
        let mut reports = self.reports.iter().filter(|report| report.recipient_index == Some(recipient));
        reports.find_map(|report| {
            let entry = self.events.iter().find(|entry| settles(report, entry))?;
            Some(entry.provider.as_ref().unwrap_or(&report.event.provider).clone())
        })
    }

    fn record_attempts(&mut self, kind: HistoryKind, attempts: &[Attempt]) {
        for Attempt { provider, outcome, started_at, .. } in attempts.iter().cloned() {
            self.record(kind, provider, outcome.verdicts, started_at);
        }
    }

    fn record(
        &mut self,
        kind: HistoryKind,
        provider: Option<ProviderName>,
        verdicts: Vec<(RecipientIndex, Verdict)>,
        at: OffsetDateTime,
    ) {
        let open = verdicts.iter().find(|(_, verdict)| !verdict.class.is_final());
        let overall = open.or(verdicts.first()).map(|(_, verdict)| verdict.clone());
        if let Some((provider, verdict)) = provider.as_ref().zip(overall.as_ref()) {
            self.lost.extend((verdict.class == OutcomeClass::OutcomeUnknown).then(|| provider.clone()));
            self.erred.extend(verdict.code.starts_with('5').then(|| provider.clone()));
        }
        self.events.push(HistoryEntry {
            kind,
            at,
            duration: Some(Duration::ZERO),
            round: Some(self.row.state.rounds + 1),
            provider,
            class: overall.as_ref().map(|verdict| verdict.class),
            scope: overall.as_ref().map(|verdict| verdict.scope),
            code: overall.map(|verdict| verdict.code),
            detail: None,
            provider_message_id: None,
            verdicts,
            skipped: Vec::new(),
        });
    }

    /// What `GetStatus` says about each recipient.
    pub fn results(&self) -> Vec<EmailResult> {
        Copies::default().result(&self.status()).recipients.into_iter().map(|recipient| recipient.result).collect()
    }

    fn status(&self) -> MessageStatus {
        let Message { id, client, accepted_at, email, .. } = &*self.message;
        MessageStatus {
            id: *id,
            client: client.clone(),
            status: self.row.status,
            accepted_at: *accepted_at,
            due_at: self.row.due_at,
            finished_at: None,
            rounds: self.row.state.rounds,
            chain: String::new(),
            priority: None,
            is_paused: false,
            lacks_dispatcher: false,
            is_restored: self.is_held(),
            content_fault: None,
            skipped: self.row.state.skipped.clone(),
            bound_to: None,
            forbids_retry: false,
            provider: self.row.provider.clone(),
            correlation_id: String::new(),
            document_type: None,
            tags: Vec::new(),
            metadata: Default::default(),
            recipients: email.recipients().map(|(_, mailbox)| mailbox.address.clone()).collect(),
            to_count: email.recipients().count(),
            copy_of: None,
            copies: Vec::new(),
            has_removed_copy: false,
            events: self.events.clone(),
            delivery_events: self.reports.clone(),
        }
    }
}
