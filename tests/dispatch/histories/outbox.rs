//! What the database holds about one email. The program's own [`StoredMessage::apply`] makes each change, except those of
//! the [`hot_path`].

use std::{sync::Arc, time::Duration};

use postrider_chain::Chain;
use postrider_email::{
    delivery::{
        BlockReason, DeliveryEvent, DeliveryEventKind, DeliveryState, EmailResult, Event, PartialReports, ProviderName,
        Reclaim, RecordedEvent, Retry, RetryPolicy, Row, StoredMessage, SuppressedRecipients, WaitReason,
    },
    message::{Message, RecipientIndex},
};
use postrider_operations::status::Copies;
use postrider_store::{AttemptStart, ClaimedMessage, EarlierAttempts, LaneId, Lease, MessageStatus, Settlement};
use postrider_test_support::hot_path;
use time::OffsetDateTime;

/// The one process never has two rounds of a message.
const TOKEN: i64 = 0;

#[derive(Clone)]
pub struct Stored {
    pub message: Arc<Message>,
    /// A lease has no end in it until its process crashes.
    pub state: StoredMessage,
    pub suppressed: SuppressedRecipients,
    account: Option<Vec<u8>>,
}

impl Stored {
    pub fn new(message: Message, retry: &RetryPolicy) -> Self {
        let now = message.accepted_at;
        let untried = DeliveryState::new(message.expire_at, now + retry.longest_wait, message.unknown_outcome);
        let state = hot_path::accept(&untried, message.email.recipients().count(), now);
        Self { message: Arc::new(message), state, suppressed: SuppressedRecipients::default(), account: None }
    }

    pub fn row(&self) -> &Row {
        &self.state.row
    }

    pub fn block_reason(&self) -> Option<&BlockReason> {
        match &self.row().wait_reason {
            Some(WaitReason::Blocked(reason)) if self.row().status.is_queued() && self.row().token.is_none() => {
                Some(reason)
            }
            _ => None,
        }
    }

    /// Returns whether the event has applied.
    pub fn apply(&mut self, event: Event<'_>, now: OffsetDateTime) -> bool {
        self.state.apply(event, now).is_ok()
    }

    /// `None` if the message ends instead.
    pub fn claim(&mut self, chain: &Chain, retry: &RetryPolicy, now: OffsetDateTime) -> Option<ClaimedMessage> {
        let claim = Reclaim {
            token: TOKEN,
            lease: Duration::ZERO,
            first_provider: chain.provider_names().next().unwrap(),
            idempotent: &chain.idempotent_providers(),
            max_rounds: retry.max_rounds,
            second_wait: None,
        };
        if !hot_path::claim(&mut self.state, claim, now) {
            return None;
        }
        self.state.row.due_at = None;
        Some(ClaimedMessage {
            lease: Lease { id: self.message.id, token: TOKEN },
            leased_until: now,
            lane: LaneId::new(0),
            chain: chain.name().to_owned(),
            provider: self.row().provider.clone().unwrap(),
            is_start_recorded: self.row().begun_at.is_some(),
            open: Some(self.state.open()),
            state: self.row().delivery_state(),
            size_bytes: 0,
            wait: None,
        })
    }

    /// Returns whether the round may go on. If a report has closed a recipient, it ends.
    pub fn start_attempt(&mut self, start: &AttemptStart<'_>, now: OffsetDateTime) -> bool {
        let is_stored = self.row().token.is_some() && hot_path::start_attempt(&mut self.state, start, now);
        if is_stored {
            self.account = start.account_hash.map(<[u8]>::to_vec);
        }
        is_stored
    }

    /// Like `Outbox::settle`, this looks at the reports afterwards.
    pub fn settle(&mut self, settlement: &Settlement, now: OffsetDateTime) {
        self.apply(Event::RoundEnded(settlement), now);
        self.apply(Event::Reported(PartialReports::Ignore), now);
    }

    pub fn put_back(&mut self, now: OffsetDateTime) {
        self.apply(Event::PutBack { token: TOKEN, delay: Duration::ZERO, reason: None }, now);
    }

    /// The retry of an operator who accepts a duplicate.
    pub fn retry(&mut self, policy: &RetryPolicy, now: OffsetDateTime) -> bool {
        let retry = Retry {
            includes_unknown: true,
            includes_too_old: true,
            longest_wait: policy.longest_wait,
            is_copy: false,
            copied: &[],
            served: &[],
        };
        self.apply(Event::Retried(retry), now)
    }

    pub fn earlier_attempts(&self) -> EarlierAttempts {
        EarlierAttempts { account: self.account.clone(), lost_replies: self.state.history().silent_providers() }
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
        self.state.reports.push(RecordedEvent {
            event,
            recipient_index,
            received_at: now,
            is_about_other_address: false,
        });
        self.apply(Event::Reported(PartialReports::Ignore), now);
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
            status: self.row().status,
            accepted_at: *accepted_at,
            due_at: self.row().due_at,
            finished_at: None,
            rounds: self.row().rounds,
            chain: String::new(),
            priority: None,
            is_paused: false,
            is_scheduled: false,
            lacks_dispatcher: false,
            is_restored: self.row().is_held(),
            content_fault: None,
            skipped: self.row().skipped.clone(),
            bound_to: None,
            has_hold: false,
            forbids_retry: false,
            provider: self.row().provider.clone(),
            correlation_id: String::new(),
            document_type: None,
            tags: Vec::new(),
            metadata: Default::default(),
            recipients: email.recipients().map(|(_, mailbox)| mailbox.address.clone()).collect(),
            to_count: email.recipients().count(),
            copy_of: None,
            copies: Vec::new(),
            has_removed_copy: false,
            events: self.state.entries.clone(),
            delivery_events: self.state.reports.clone(),
        }
    }
}
