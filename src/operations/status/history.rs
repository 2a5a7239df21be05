//! The history and the recipients of a message, as callers and operators see them.

use postrider_email::{
    delivery::{DeliveryEvent, ProviderName, RecipientOutcome, RecipientState, RecordedEvent, SUPPRESSED, Verdict},
    message::EmailAddress,
};
use postrider_store::{HISTORY_ENDS, HistoryEntry, HistoryKind, MessageStatus};
use time::OffsetDateTime;

/// One item in the history of a message.
pub enum HistoryItem {
    /// An action of Postrider or an operator.
    Entry(HistoryEntry),
    /// A delivery event that a provider reported.
    Delivery(RecordedEvent),
}

/// A recipient with its state, latest verdict and latest delivery event.
pub struct Recipient<'a> {
    pub address: &'a EmailAddress,
    pub state: RecipientState,
    /// The verdict that determines `state`.
    pub verdict: Option<&'a Verdict>,
    /// The provider that gave the verdict or, after a confirmation, the only one that can have the email.
    pub provider: Option<&'a ProviderName>,
    /// Whether only an operator says that it was sent.
    pub is_confirmed: bool,
    /// The latest delivery event for this recipient, except those that would contradict its result.
    pub delivery: Option<&'a DeliveryEvent>,
}

impl HistoryItem {
    /// Its place in time. For a delivery event, that is when it arrived.
    pub fn time(&self) -> OffsetDateTime {
        match self {
            Self::Entry(entry) => entry.at,
            Self::Delivery(recorded) => recorded.received_at,
        }
    }
}

impl Recipient<'_> {
    /// Whether the recipient was skipped because it was on Postrider's suppression list.
    pub fn is_suppressed(&self) -> bool {
        self.provider.is_none() && self.verdict.is_some_and(|verdict| verdict.code == SUPPRESSED)
    }
}

/// The provider that has tried to deliver the email to a recipient. After a lost reply, that need not be the one which
/// has accepted it. But a provider can also report for another one that shares its account.
pub(crate) fn sending_provider<'a>(message: &MessageStatus, recipient: &Recipient<'a>) -> Option<&'a ProviderName> {
    let was_called = |provider: &&ProviderName| {
        message.events.iter().any(|entry| entry.class.is_some() && entry.provider.as_ref() == Some(provider))
    };
    let reported_by = recipient.delivery.map(|event| &event.provider);
    reported_by.filter(was_called).or(recipient.provider).or(reported_by)
}

/// Merges the two lists by time. Each keeps its own order. Failed attempts in the middle of a long history are left
/// out, since the thousands of a long outage would not fit into an answer.
pub fn history(entries: Vec<HistoryEntry>, delivery_events: Vec<RecordedEvent>) -> Vec<HistoryItem> {
    let mut delivery_events = delivery_events.into_iter().peekable();
    let mut history = Vec::new();
    let ends = usize::from(HISTORY_ENDS);
    let middle = ends..entries.len().saturating_sub(ends);
    for (index, entry) in entries.into_iter().enumerate() {
        let has_result = entry.verdicts.iter().any(|(_, verdict)| verdict.class.is_final());
        if middle.contains(&index) && entry.kind == HistoryKind::Attempt && !has_result {
            continue;
        }
        while let Some(earlier) = delivery_events.next_if(|recorded| recorded.received_at < entry.at) {
            history.push(HistoryItem::Delivery(earlier));
        }
        history.push(HistoryItem::Entry(entry));
    }
    history.extend(delivery_events.map(HistoryItem::Delivery));
    history
}

/// The recipients in the order to, cc, bcc.
pub fn recipients(message: &MessageStatus) -> Vec<Recipient<'_>> {
    let history = message.history();
    let all = message.recipients.iter().zip(history.outcomes(message.status)).zip(history.recipients());
    let recipients = all.map(|((address, outcome), index)| {
        let RecipientOutcome { state, verdict, provider, is_confirmed } = outcome;
        Recipient { address, state, verdict, provider, is_confirmed, delivery: history.latest_report(index) }
    });
    recipients.collect()
}
