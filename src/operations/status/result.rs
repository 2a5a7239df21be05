//! Decides whether an email has arrived, from the fates of the message and of its copies. It reads nothing.

use postrider_email::{
    delivery::{Doubt, EmailResult, Reach, RecipientState, Status},
    message::{EmailAddress, MessageId, RecipientIndex},
};
use postrider_store::MessageStatus;

use super::{Fate, NotArrivedReason, OwnFates, reason::lost_reply_reason};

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
    /// The kind of that reason. It is set exactly if the email has not arrived.
    pub not_arrived_reason: Option<NotArrivedReason>,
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
    /// Whether somebody has canceled it for that person, and wants no other try.
    pub is_closed: bool,
    pub departure: Option<Box<super::Departure>>,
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
    /// Whether its message is finished, and pending only for an automatic copy that is still to be made.
    pub fn awaits_copy(&self, message: &MessageStatus) -> bool {
        let awaits_copy = |one: &RecipientEmailResult| one.result == EmailResult::Pending && one.copy.is_none();
        message.status.is_finished() && self.recipients.iter().any(awaits_copy)
    }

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
        Self { result, reason, not_arrived_reason: None, copy: None }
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
pub(super) fn decide(
    message: &MessageStatus,
    own: &OwnFates<'_>,
    copies_for: impl Fn(RecipientIndex) -> Vec<LaterCopy>,
) -> MessageResult {
    let own = results_of(message, own).into_iter().zip(&message.recipients).zip(indexes());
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
pub(crate) fn own_results(message: &MessageStatus) -> Vec<(Fate, RecipientEmailResult)> {
    results_of(message, &OwnFates::of(message))
}

fn results_of(message: &MessageStatus, own: &OwnFates<'_>) -> Vec<(Fate, RecipientEmailResult)> {
    let history = message.history();
    let mut results = Vec::new();
    for ((fate, recipient), index) in own.fates.iter().zip(&own.recipients).zip(indexes()) {
        let (result, reason) = match (result_of(fate.fate), history.reach(index)) {
            _ if history.is_key_reused() => (EmailResult::Unknown, KEY_REUSED),
            _ if fate.fate == Fate::Complained => (EmailResult::Delivered, "it was marked as spam"),
            (_, Reach::Delivered) => (EmailResult::Delivered, ""),
            // A bounce can precede the end of its attempt, and another attempt may follow.
            (EmailResult::NotArrived | EmailResult::Pending, _)
                if recipient.state == RecipientState::Open && message.status.is_queued() =>
            {
                (EmailResult::Pending, fate.reason)
            }
            // A report shows that a provider has it, although the message was canceled or has expired.
            (EmailResult::NotArrived | EmailResult::Unknown, Reach::Accepted) => (EmailResult::Sent, ""),
            (_, Reach::No) if fate.fate == Fate::Delayed => (EmailResult::NotArrived, "the provider did not take it"),
            // This status has its own reason, such as an answer that was not understood.
            (EmailResult::Unknown, _) => (EmailResult::Unknown, fate.reason),
            (_, Reach::Maybe(doubt)) => (EmailResult::Unknown, doubt_reason(message, doubt, fate.fate)),
            (result, _) => (result, fate.reason),
        };
        let not_arrived_reason = (result == EmailResult::NotArrived).then_some(fate.reason_kind);
        results.push((fate.fate, RecipientEmailResult { result, reason, not_arrived_reason, copy: None }));
    }
    results
}

fn doubt_reason(message: &MessageStatus, doubt: Doubt, fate: Fate) -> &'static str {
    match (doubt, fate) {
        (Doubt::LostReply, _) => lost_reply_reason(message, fate).text,
        (Doubt::ServerError, Fate::Canceled) => "it was canceled after a server error, so it may have been sent",
        (Doubt::ServerError, Fate::Bounced) => {
            "it bounced, but another attempt may have sent it despite a server error"
        }
        (Doubt::ServerError, _) => "a provider answered with a server error, so it may have been sent",
        (Doubt::UnclearBounce, _) => "a bounce was reported, which may be about an attempt that was refused",
        (Doubt::Disputed, _) => "it was reported both as delivered and as bounced",
        (Doubt::UnnamedBounce, _) => "it bounced for a recipient whom the provider did not name",
    }
}

/// The best result; of equal ones, the latest.
fn best(own: RecipientEmailResult, own_address: &EmailAddress, mut copies: Vec<LaterCopy>) -> RecipientEmailResult {
    if copies.is_empty() {
        return own;
    }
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
    if message.history().is_key_reused() {
        return RecipientEmailResult::new(EmailResult::Unknown, KEY_REUSED);
    }
    RecipientEmailResult::new(result_of(Fate::of_message(message)), "")
}

fn indexes() -> impl Iterator<Item = RecipientIndex> {
    (0..=u16::MAX).map(RecipientIndex)
}

#[cfg(test)]
mod tests;
