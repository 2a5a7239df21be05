//! Says which recipients of a message got nothing. Its status does not tell: one accepted recipient makes it sent.

use postrider_email::{
    delivery::{OutcomeClass, RecipientState, Status},
    message::{EmailAddress, RecipientIndex},
};
use postrider_store::{CopyLinks, HistoryKind, MessageStatus};

use super::{
    EmailResult, MessageResult, Recipient, recipients,
    result::{has_unresolved_lost_reply, own_results},
};

/// Whether the recipient gets nothing unless an operator acts.
pub fn is_unsent(message: &MessageStatus, recipient: &Recipient<'_>) -> bool {
    recipient.state != RecipientState::Accepted
        && !message.status.is_queued()
        && message.status != Status::FailedOutcomeUnknown
}

/// Whether the recipient may have got the email, because a provider has answered with a server error, and none has
/// accepted or rejected the recipient since. A backup that rejects the content says nothing about that, nor does the
/// suppression list.
pub(crate) fn is_open_after_server_error(message: &MessageStatus, recipient: RecipientIndex) -> bool {
    let all = message.events.iter().flat_map(|entry| &entry.verdicts);
    let has_server_error = all.filter(|(index, _)| *index == recipient).any(|(_, verdict)| verdict.is_server_error());
    let latest = || recipients(message).get(usize::from(recipient.0)).and_then(|one| one.provider.and(one.verdict));
    let is_settled = |class| matches!(class, OutcomeClass::Accepted | OutcomeClass::RecipientRejected);
    has_server_error && !latest().is_some_and(|verdict| is_settled(verdict.class))
}

/// The recipients whom the message itself has reached, or may have. Its copies do not count.
pub fn possibly_reached(message: &MessageStatus) -> Vec<RecipientIndex> {
    let all = (0..).map(RecipientIndex).zip(own_results(message));
    all.filter(|(_, (_, own))| matches!(own.result, EmailResult::Unknown | EmailResult::Sent | EmailResult::Delivered))
        .map(|(index, _)| index)
        .collect()
}

/// Whether the message may have reached a recipient although no provider has accepted it for that one.
pub(super) fn has_unconfirmed_recipient(message: &MessageStatus) -> bool {
    let unaccepted = unaccepted_indexes(message);
    possibly_reached(message).iter().any(|index| unaccepted.contains(index))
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
    if message.status.is_queued() && !message.is_restored {
        return Vec::new();
    }
    let mut indexes = unaccepted_indexes(message);
    indexes.retain(|index| has_unresolved_lost_reply(message, *index) || is_open_after_server_error(message, *index));
    indexes
}

pub(crate) fn unaccepted_indexes(message: &MessageStatus) -> Vec<RecipientIndex> {
    let all = (0..).map(RecipientIndex).zip(recipients(message));
    all.filter(|(_, recipient)| recipient.state != RecipientState::Accepted).map(|(index, _)| index).collect()
}

/// If a provider has accepted some recipients, those that are [unsent](is_unsent). The message is then partly sent.
pub fn unsent_recipients(message: &MessageStatus) -> Vec<&EmailAddress> {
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
    message.events.iter().any(|entry| entry.kind == HistoryKind::Canceled)
}

/// Whether a copy was made between its last attempt and its cancellation. It had failed then, since a queued message
/// gets no copy.
pub(crate) fn was_canceled_after_copy(message: &MessageStatus) -> bool {
    let mut entries = message.events.iter().rev().skip_while(|entry| entry.kind != HistoryKind::Canceled);
    let Some(canceled) = entries.next() else { return false };
    let since = entries.next().map_or(message.accepted_at, |entry| entry.at).truncate_to_millisecond();
    message.copies.iter().any(|copy| (since..=canceled.at).contains(&copy.time()))
}

/// Whether a canceled message has given way to a copy for this recipient, even if that copy was canceled in turn.
pub(crate) fn was_replaced(message: &MessageStatus, recipient: RecipientIndex, links: &CopyLinks) -> bool {
    links.is_sent_again(message.id, recipient)
        || (was_canceled_after_copy(message) && !links.other_tries(message.id, recipient).later.is_empty())
}

/// Whether its `expire_at` has ended the message, for all recipients or for those that were still open.
pub fn has_expired(message: &MessageStatus) -> bool {
    message.events.iter().any(|entry| entry.kind == HistoryKind::Expired)
}

/// The recipients that a retry goes to, as in `retry.sql`: the open ones, or else the rejected ones.
pub(crate) fn retried_recipients(message: &MessageStatus) -> Vec<(RecipientIndex, Recipient<'_>)> {
    let all = recipients(message);
    let has_open = all.iter().any(|recipient| recipient.state == RecipientState::Open);
    let retried = if has_open { RecipientState::Open } else { RecipientState::Rejected };
    (0..).map(RecipientIndex).zip(all).filter(|(_, recipient)| recipient.state == retried).collect()
}
