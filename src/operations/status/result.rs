//! Decides whether an email has arrived, from the fates of the message and of its copies. It reads nothing.

use postrider_email::{
    delivery::{DeliveryEventKind, EmailResult, OutcomeClass, RecipientState, Status},
    message::{EmailAddress, MessageId, RecipientIndex},
};
use postrider_intake::RefusalCode;
use postrider_store::{HistoryEntry, HistoryKind, MessageStatus};

use super::{
    Fate,
    arrival::{Arrival, arrival},
    fate::lost_reply_reason,
    is_open_after_server_error, recipient_fates, recipients,
};

const KEY_REUSED: &str = "its idempotency key belongs to another email";

/// The result of an email, and that of each recipient in the order to, cc, bcc.
pub struct MessageResult {
    pub result: EmailResult,
    /// The reason of the recipient who decides.
    pub reason: &'static str,
    /// The index of that recipient, who is the first one with this result; `None` without recipients.
    pub deciding: Option<usize>,
    pub recipients: Vec<RecipientEmailResult>,
}

/// The result for one recipient, at whichever address.
#[derive(Clone)]
pub struct RecipientEmailResult {
    pub result: EmailResult,
    /// What has gone wrong, in a few words without personal data; empty if nothing has.
    pub reason: &'static str,
    /// `None` if the message itself decides, or a copy that is not stored.
    pub copy: Option<DecidingCopy>,
}

/// A copy, with its address and its fate for one recipient.
#[derive(Clone)]
pub struct DecidingCopy {
    pub id: MessageId,
    pub status: Status,
    /// The index of that person among its own recipients.
    pub recipient: RecipientIndex,
    pub address: EmailAddress,
    pub fate: Fate,
}

/// A copy that was sent for a recipient, or may yet be.
pub(super) struct LaterCopy {
    pub(super) result: RecipientEmailResult,
    /// Whether it goes to another address than the message that it is a copy of.
    pub(super) corrects_address: bool,
}

fn result_of(fate: Fate) -> EmailResult {
    match fate {
        Fate::NotYetSent | Fate::InProcess | Fate::WaitingToRetry => EmailResult::Pending,
        Fate::Sent | Fate::Delayed => EmailResult::Sent,
        Fate::Delivered | Fate::Complained | Fate::Unsubscribed => EmailResult::Delivered,
        Fate::Bounced | Fate::Rejected | Fate::RetriesExhausted | Fate::Expired | Fate::Canceled => {
            EmailResult::NotArrived
        }
        // No recipient is partly sent.
        Fate::OutcomeUnknown | Fate::PartlySent => EmailResult::Unknown,
    }
}

impl MessageResult {
    /// The copies that decide for the recipients who have the email's result.
    pub fn deciding_copies(&self) -> impl Iterator<Item = &DecidingCopy> {
        self.recipients
            .iter()
            .filter(|recipient| recipient.result == self.result)
            .filter_map(|recipient| recipient.copy.as_ref())
    }
}

impl RecipientEmailResult {
    fn new(result: EmailResult, reason: &'static str) -> Self {
        Self { result, reason, copy: None }
    }

    pub(crate) fn copy_address(&self) -> Option<&EmailAddress> {
        self.copy.as_ref().map(|copy| &copy.address)
    }
}

impl LaterCopy {
    pub(super) fn without_address(result: EmailResult, reason: &'static str) -> Self {
        Self { result: RecipientEmailResult::new(result, reason), corrects_address: false }
    }
}

/// `copies_for` returns the copies of a recipient, oldest first.
pub(super) fn decide(message: &MessageStatus, copies_for: impl Fn(RecipientIndex) -> Vec<LaterCopy>) -> MessageResult {
    let own = own_results(message).into_iter().zip(&message.recipients).zip(indexes());
    let recipients = Vec::from_iter(own.map(|(((_, own), address), index)| best(own, address, copies_for(index))));
    let deciding = deciding_recipient(message, &recipients, |_| true);
    let RecipientEmailResult { result, reason, .. } =
        deciding.map_or_else(|| without_recipients(message), |index| recipients[index].clone());
    MessageResult { result, reason, deciding, recipients }
}

/// The index of the one who decides for the selected recipients: the first who is pending, or else the first with the
/// worst result. A Cc or Bcc decides only if nobody in To is selected.
pub(crate) fn deciding_recipient(
    message: &MessageStatus,
    recipients: &[RecipientEmailResult],
    is_selected: impl Fn(usize) -> bool,
) -> Option<usize> {
    let selected = indexes().zip(recipients).filter(|(index, _)| is_selected(index.0.into()));
    let (main, further): (Vec<_>, Vec<_>) = selected.partition(|(index, _)| index.is_main(message.to_count));
    let counting = if main.is_empty() { further } else { main };
    let pending = counting.iter().find(|(_, recipient)| recipient.result == EmailResult::Pending);
    let deciding = pending.or_else(|| counting.iter().min_by_key(|(_, recipient)| recipient.result));
    deciding.map(|(index, _)| index.0.into())
}

/// The fate of each recipient, and the result that it would have without copies.
pub(super) fn own_results(message: &MessageStatus) -> Vec<(Fate, RecipientEmailResult)> {
    let is_key_reused = is_key_reused(message);
    let has_unnamed_bounce = has_unnamed_bounce(message);
    let mut results = Vec::new();
    for ((fate, recipient), index) in recipient_fates(message).into_iter().zip(recipients(message)).zip(indexes()) {
        let arrival = arrival(&message.delivery_events, index);
        let (result, reason) = match result_of(fate.fate) {
            _ if is_key_reused => (EmailResult::Unknown, KEY_REUSED),
            _ if fate.fate == Fate::Complained => (EmailResult::Delivered, "it was marked as spam"),
            _ if arrival == Some(Arrival::Delivered) => (EmailResult::Delivered, ""),
            // A bounce can precede the end of its attempt, and another attempt may follow.
            EmailResult::NotArrived if recipient.state == RecipientState::Open && message.status.is_queued() => {
                (EmailResult::Pending, fate.reason)
            }
            _ if arrival == Some(Arrival::Disputed) => {
                (EmailResult::Unknown, "it was reported both as delivered and as bounced")
            }
            EmailResult::NotArrived if has_unresolved_lost_reply(message, index) => {
                (EmailResult::Unknown, lost_reply_reason(message, fate.fate))
            }
            EmailResult::NotArrived if is_open_after_server_error(message, index) => {
                let reason = match fate.fate {
                    Fate::Canceled => "it was canceled after a server error, so it may have been sent",
                    _ => "a provider answered with a server error, so it may have been sent",
                };
                (EmailResult::Unknown, reason)
            }
            EmailResult::Sent if has_unnamed_bounce => {
                (EmailResult::Unknown, "it bounced for a recipient whom the provider did not name")
            }
            result => (result, fate.reason),
        };
        results.push((fate.fate, RecipientEmailResult::new(result, reason)));
    }
    results
}

/// The best result; of equal ones, the latest.
fn best(own: RecipientEmailResult, own_address: &EmailAddress, mut copies: Vec<LaterCopy>) -> RecipientEmailResult {
    copies.insert(0, LaterCopy { result: own.clone(), corrects_address: false });
    at_right_address(own_address, copies).into_iter().max_by_key(|recipient| recipient.result).unwrap_or(own)
}

/// The latest address that a copy has corrected the recipient's to.
pub(super) fn right_address<'a>(own_address: &'a EmailAddress, tries: &'a [LaterCopy]) -> &'a EmailAddress {
    let correction = tries.iter().rfind(|copy| copy.corrects_address);
    correction.and_then(|copy| copy.result.copy_address()).unwrap_or(own_address)
}

/// Leaves out what happened at other addresses before the latest correction.
pub(super) fn at_right_address(own_address: &EmailAddress, tries: Vec<LaterCopy>) -> Vec<RecipientEmailResult> {
    let correction = tries.iter().rposition(|copy| copy.corrects_address).unwrap_or(0);
    let right_address = right_address(own_address, &tries).key();
    let counting = tries.into_iter().map(|copy| copy.result).enumerate().filter(|(position, result)| {
        *position >= correction || result.copy_address().unwrap_or(own_address).key() == right_address
    });
    counting.map(|(_, result)| result).collect()
}

/// The result of a request by SQL that could not be read.
fn without_recipients(message: &MessageStatus) -> RecipientEmailResult {
    if is_key_reused(message) {
        return RecipientEmailResult::new(EmailResult::Unknown, KEY_REUSED);
    }
    RecipientEmailResult::new(result_of(Fate::of_message(message)), "")
}

/// Whether it is a request by SQL whose key belongs to another email, which may have arrived.
fn is_key_reused(message: &MessageStatus) -> bool {
    let code = message.events.first().filter(|entry| entry.provider.is_none()).and_then(|entry| entry.code.as_deref());
    code == Some(RefusalCode::KeyReused.as_str())
}

fn has_unnamed_bounce(message: &MessageStatus) -> bool {
    let mut unnamed = message.delivery_events.iter().filter(|recorded| recorded.recipient_index.is_none());
    message.recipients.len() > 1 && unnamed.any(|recorded| recorded.event.kind == DeliveryEventKind::Bounced)
}

/// Whether a reply was lost, and not every attempt that may have reached the recipient is known to have bounced.
pub(super) fn has_unresolved_lost_reply(message: &MessageStatus, recipient: RecipientIndex) -> bool {
    let is_lost = |entry: &HistoryEntry| class_for(entry, recipient) == Some(OutcomeClass::OutcomeUnknown);
    let may_be_taken = |entry: &&HistoryEntry| match class_for(entry, recipient) {
        Some(OutcomeClass::Accepted) => entry.kind == HistoryKind::Attempt,
        _ => is_lost(entry) && !has_late_refusal(message, entry, recipient),
    };
    let attempts: Vec<&HistoryEntry> = message.events.iter().filter(may_be_taken).collect();
    // A bounce does not say which of several attempts at its provider it is about.
    let is_resolved = |attempt: &HistoryEntry| {
        has_bounced_there(message, attempt, recipient)
            && attempts.iter().filter(|other| may_share_provider(attempt, other)).count() == 1
    };
    attempts.iter().any(|attempt| is_lost(attempt)) && !attempts.iter().all(|attempt| is_resolved(attempt))
}

/// The original of a restored database may have used any provider.
fn may_share_provider(one: &HistoryEntry, other: &HistoryEntry) -> bool {
    one.is_restore() || other.is_restore() || one.provider == other.provider
}

/// Whether the provider of the attempt has reported a bounce.
fn has_bounced_there(message: &MessageStatus, attempt: &HistoryEntry, recipient: RecipientIndex) -> bool {
    message.delivery_events.iter().any(|recorded| {
        recorded.recipient_index == Some(recipient)
            && recorded.event.kind == DeliveryEventKind::Bounced
            && (attempt.is_restore() || attempt.provider.as_ref() == Some(&recorded.event.provider))
    })
}

/// Whether a dispatcher that had lost its lease has stored after all that the provider did not take the email.
fn has_late_refusal(message: &MessageStatus, lost: &HistoryEntry, recipient: RecipientIndex) -> bool {
    let is_refusal = |class| !matches!(class, OutcomeClass::Accepted | OutcomeClass::OutcomeUnknown);
    let mut late = message.events.iter().filter(|entry| entry.kind == HistoryKind::LateOutcome);
    lost.kind == HistoryKind::Reclaim
        && late.any(|entry| {
            (entry.round, &entry.provider) == (lost.round, &lost.provider)
                && class_for(entry, recipient).is_some_and(is_refusal)
        })
}

/// The outcome of an entry for one recipient. An entry without verdicts is about all of them.
fn class_for(entry: &HistoryEntry, recipient: RecipientIndex) -> Option<OutcomeClass> {
    if entry.verdicts.is_empty() {
        return entry.class;
    }
    entry.verdicts.iter().find(|(index, _)| *index == recipient).map(|(_, verdict)| verdict.class)
}

fn indexes() -> impl Iterator<Item = RecipientIndex> {
    (0..=u16::MAX).map(RecipientIndex)
}

#[cfg(test)]
mod tests;
