//! Says which recipients of a message got nothing. Its status does not tell: one accepted recipient makes it sent.

use postrider_email::{
    delivery::{self, CancelCause, RecipientState, Status},
    message::{EmailAddress, RecipientIndex},
};
use postrider_store::{CopyLinks, HistoryEntry, HistoryKind, MessageStatus};

use super::{EmailResult, MessageResult, Recipient, recipients, result::own_results};

/// Whether Postrider has stopped trying, and no provider has accepted the recipient. It may have the email all the same,
/// so whoever sends it again also asks [`History::may_have`](delivery::History::may_have).
pub fn is_unsent(message: &MessageStatus, recipient: &Recipient<'_>) -> bool {
    recipient.state != RecipientState::Accepted
        && !message.status.is_queued()
        && message.status != Status::FailedOutcomeUnknown
}

/// The recipients whom the message itself has reached, or may have. Its copies do not count.
pub fn possibly_reached(message: &MessageStatus) -> Vec<RecipientIndex> {
    let all = (0..).map(RecipientIndex).zip(own_results(message));
    all.filter(|(_, (_, own))| matches!(own.result, EmailResult::Unknown | EmailResult::Sent | EmailResult::Delivered))
        .map(|(index, _)| index)
        .collect()
}

/// Whether the message has failed, but a retry could only make duplicates: each recipient whom no provider has accepted
/// has got the email all the same, or has a copy on its way.
pub fn is_resolved_failure(message: &MessageStatus, result: &MessageResult) -> bool {
    if !message.status.is_failed() {
        return false;
    }
    let is_served = |index: &RecipientIndex| {
        let overall = result.recipients.get(usize::from(index.0)).map(|recipient| recipient.result);
        matches!(overall, Some(EmailResult::Pending | EmailResult::Sent | EmailResult::Delivered))
    };
    let unaccepted = unaccepted_indexes(message);
    !unaccepted.is_empty() && unaccepted.iter().all(is_served)
}

/// The recipients for whom an operator can confirm that the email was sent: those who may have got it, although no
/// provider has accepted them. There are none while it is being sent or awaits its retry.
pub fn confirmable_recipients(message: &MessageStatus) -> Vec<RecipientIndex> {
    delivery::confirmable(message.status, message.is_restored, message.history()).unwrap_or_default()
}

pub(crate) fn unaccepted_indexes(message: &MessageStatus) -> Vec<RecipientIndex> {
    let all = (0..).map(RecipientIndex).zip(recipients(message));
    all.filter(|(_, recipient)| recipient.state != RecipientState::Accepted).map(|(index, _)| index).collect()
}

/// If a provider has accepted some recipients, those that are [unsent](is_unsent). The message is then partly sent.
pub fn unsent_recipients(message: &MessageStatus) -> Vec<&EmailAddress> {
    if message.recipients.len() < 2 {
        return Vec::new();
    }
    let all = recipients(message);
    let has_accepted = all.iter().any(|recipient| recipient.state == RecipientState::Accepted);
    all.iter()
        .filter(|recipient| has_accepted && is_unsent(message, recipient))
        .map(|recipient| recipient.address)
        .collect()
}

pub(crate) fn is_partly_sent(message: &MessageStatus) -> bool {
    !unsent_recipients(message).is_empty()
}

/// Whether the message was canceled, for all recipients or for those that were still open.
pub fn was_canceled(message: &MessageStatus) -> bool {
    message.events.iter().any(HistoryEntry::is_cancellation)
}

/// Whether it had failed, and was canceled because a copy takes its place.
pub(crate) fn was_canceled_for_copy(message: &MessageStatus) -> bool {
    let mut entries = message.events.iter().rev().skip_while(|entry| !entry.is_cancellation());
    let Some(canceled) = entries.next() else { return false };
    if let Some(cause) = canceled.cancel_cause {
        return cause == CancelCause::Replaced;
    }
    // An entry from before 0.18.0 has no cause. A copy that was made just before it was that cause.
    let since = entries.next().map_or(message.accepted_at, |entry| entry.at).truncate_to_millisecond();
    message.copies.iter().any(|copy| (since..=canceled.at).contains(&copy.time()))
}

/// Whether a canceled message has given way to a copy for this recipient, even if that copy was canceled in turn.
pub(crate) fn was_replaced(message: &MessageStatus, recipient: RecipientIndex, links: &CopyLinks) -> bool {
    links.is_sent_again(message.id, recipient)
        || (was_canceled_for_copy(message) && !links.other_tries(message.id, recipient).later.is_empty())
}

/// Whether its `expire_at` has ended the message, for all recipients or for those that were still open.
pub fn has_expired(message: &MessageStatus) -> bool {
    message.events.iter().any(|entry| entry.kind == HistoryKind::Expired)
}

/// The recipients that a retry goes to: the open ones, or else the rejected ones.
pub(crate) fn retried_recipients(message: &MessageStatus) -> Vec<(RecipientIndex, Recipient<'_>)> {
    let all = recipients(message);
    let has_open = all.iter().any(|recipient| recipient.state == RecipientState::Open);
    let retried = if has_open { RecipientState::Open } else { RecipientState::Rejected };
    (0..).map(RecipientIndex).zip(all).filter(|(_, recipient)| recipient.state == retried).collect()
}
