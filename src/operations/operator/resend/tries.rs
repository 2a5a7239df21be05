//! Chooses what a bulk resend copies for an email in a list: for each recipient, the latest try.
//!
//! That try has the latest corrected address, and shows which provider has failed the recipient last.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use postrider_email::{
    delivery::{EmailResult, RecipientState},
    message::{MessageId, RecipientIndex},
};
use postrider_store::{Filter, MessageStatus, Outbox, StoreError};

use super::{exclusive::Candidate, skip::ResendSkip};
use crate::{
    list::{self, ListRow, ListedRecipient},
    status::{self, DecidingCopy},
};

/// Reads the copies that are the latest tries of these rows.
pub(super) async fn read_latest(
    outbox: &Outbox,
    rows: &[&ListRow],
) -> Result<HashMap<MessageId, MessageStatus>, StoreError> {
    let copies = rows.iter().flat_map(|row| &row.recipients).filter_map(copy_to_repeat);
    let ids = BTreeSet::from_iter(copies.map(|copy| copy.id));
    Ok(list::read_histories(outbox, &Vec::from_iter(ids)).await?.0)
}

/// The latest copy, if the recipient matches and none of its copies has arrived.
fn copy_to_repeat(listed: &ListedRecipient) -> Option<&DecidingCopy> {
    listed.tries.latest().filter(|_| listed.is_matching && listed.tries.standing().is_none())
}

/// The messages to copy for a row, each with the matching recipients whose latest try it is. Empty if the row cannot
/// be read.
pub(super) fn candidates<'a>(
    row: &'a ListRow,
    copies: &'a HashMap<MessageId, MessageStatus>,
    filter: &Filter,
) -> Vec<Candidate<'a>> {
    let Some(message) = &row.status else { return Vec::new() };
    let mut candidates = BTreeMap::new();
    for (own_index, listed) in (0..).map(RecipientIndex).zip(&row.recipients).filter(|(_, one)| one.is_matching) {
        let copy = copy_to_repeat(listed).and_then(|copy| Some((copies.get(&copy.id)?, copy.recipient)));
        let (first, index) = copy.unwrap_or((message, own_index));
        let candidate = candidates.entry(first.id).or_insert_with(|| Candidate {
            known: row.family.clone(),
            revisions: row.revisions.clone(),
            ..Candidate::new(first, Vec::new())
        });
        candidate.recipients.push(index);
        let skip = if row.is_canceled_by_application {
            Some(ResendSkip::CanceledByApplication)
        } else if listed.is_sent_again && copy.is_none() {
            Some(ResendSkip::AlreadySent)
        } else {
            skip_by_result(first, index, listed, filter)
        };
        candidate.skips.extend(skip.map(|skip| (index, skip)));
    }
    if candidates.is_empty() {
        // A request by SQL that could not be read has no recipients.
        return vec![Candidate::new(message, Vec::new())];
    }
    candidates.into_values().collect()
}

fn skip_by_result(
    first: &MessageStatus,
    index: RecipientIndex,
    listed: &ListedRecipient,
    filter: &Filter,
) -> Option<ResendSkip> {
    let is_accepted = status::recipients(first).get(usize::from(index.0))?.state == RecipientState::Accepted;
    match listed.result {
        EmailResult::Delivered if listed.is_sent_again => Some(ResendSkip::Delivered),
        EmailResult::Unknown if is_accepted && !filter.results.contains(&EmailResult::Unknown) => {
            Some(ResendSkip::MayHaveArrived(listed.reason))
        }
        // The list also has those whose bounce was about another attempt or another recipient.
        EmailResult::Sent if filter.lasting_event().is_some() => {
            Some(ResendSkip::MayHaveArrived("a provider has accepted it, and has reported no bounce for the recipient"))
        }
        _ if !is_accepted && first.status.is_queued() && filter.selects_unsent() => Some(ResendSkip::Pending),
        _ => None,
    }
}
