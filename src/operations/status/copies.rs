//! Reads what the result of a message depends on besides itself: its copies, and whether one is still to come.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use postrider_email::{
    delivery::{CancelCause, Carrier, DeliveryEvent, DeliveryEventKind, EmailResult},
    message::{ERASED_ADDRESS, EmailAddress, MessageId, RecipientIndex},
};
use postrider_store::{CopyLinks, MessageStatus, Outbox, StoreError};

use super::result::{
    DecidingCopy, LaterCopy, MessageResult, RecipientEmailResult, at_right_address, decide, own_results, right_address,
};
use super::{Departure, OwnFates};

/// The copies of some messages.
#[derive(Default)]
pub struct Copies {
    links: CopyLinks,
    /// For each relative that is kept and readable, what it says about each of its recipients.
    results: HashMap<MessageId, Vec<RecipientEmailResult>>,
    /// For each recipient of the same relatives, the providers that have taken the message.
    carriers: HashMap<(MessageId, RecipientIndex), Vec<Carrier>>,
    /// For the same relatives, the revision that those results come from.
    revisions: HashMap<MessageId, usize>,
    /// Those of them that their application has canceled.
    canceled: HashSet<MessageId>,
    /// The recipients to whom `policy.resend_blocked` may still send a copy.
    awaiting: HashSet<(MessageId, RecipientIndex)>,
}

/// The copies of a message for one of its recipients.
pub struct Tries {
    /// How many there are, including canceled ones.
    pub count: usize,
    /// The latest of them that is kept.
    pub last: Option<DecidingCopy>,
    /// The recipient's address, after the latest correction.
    pub address: EmailAddress,
    /// What those that count for the result say, oldest first.
    pub(crate) counting: Vec<RecipientEmailResult>,
}

impl Tries {
    /// The latest copy that has arrived, may have, or is on its way. The recipient then gets no other.
    pub(crate) fn standing(&self) -> Option<&RecipientEmailResult> {
        self.counting.iter().rfind(|copy| copy.result != EmailResult::NotArrived)
    }

    /// The latest copy that counts, among those to the right address.
    pub(crate) fn latest(&self) -> Option<&DecidingCopy> {
        let mut copies = self.counting.iter().filter_map(|one| one.copy.as_ref());
        copies.rfind(|copy| !is_other_address(&copy.address, &self.address))
    }
}

impl Copies {
    /// Runs no SQL statement unless a message has copies, is one, or has a blocked recipient.
    pub(crate) async fn read(outbox: &Outbox, messages: &[&MessageStatus]) -> Result<Self, StoreError> {
        let mut copies = Self::default();
        // The job stores a copy before it takes the recipient off its queue. So in this order, we see at least one.
        let blocked = ids_where(messages, may_get_automatic_copy);
        if !blocked.is_empty() {
            copies.awaiting = read_awaiting(outbox, &blocked).await?;
        }
        let linked = ids_where(messages, |message| has_family(message) || may_get_automatic_copy(message));
        if linked.is_empty() {
            return Ok(copies);
        }
        copies.links = outbox.copy_links(&linked).await?;

        let ids = copies.links.relatives();
        if ids.is_empty() {
            return Ok(copies);
        }
        for copy in outbox.condensed_statuses(&ids).await?.into_iter().filter_map(|snapshot| snapshot.status.ok()) {
            copies.results.insert(copy.id, results_of_copy(&copy));
            for recipient in copy.history().recipients() {
                copies.carriers.insert((copy.id, recipient), copy.history().carriers(recipient));
            }
            copies.canceled.extend(copy.history().is_canceled_by_application().then_some(copy.id));
            copies.revisions.insert(copy.id, copy.history().revision());
        }
        Ok(copies)
    }

    /// The result of one of the messages that these copies were read for.
    pub fn result(&self, message: &MessageStatus) -> MessageResult {
        self.result_with(message, &OwnFates::of(message))
    }

    /// The same, for a caller that needs the fates too.
    pub(crate) fn result_with(&self, message: &MessageStatus, own: &OwnFates<'_>) -> MessageResult {
        decide(message, own, |recipient| self.later_copies(message, recipient))
    }

    /// The revisions of the message and its relatives. A copy that is decided from them is stored only while they last.
    pub(crate) fn revisions(&self, message: &MessageStatus) -> BTreeMap<MessageId, usize> {
        let relatives = self.links.family(message.id).into_iter().chain(self.links.original_of(message.id));
        let relatives = relatives.filter_map(|id| Some((id, *self.revisions.get(&id)?)));
        relatives.chain([(message.id, message.history().revision())]).collect()
    }

    pub(crate) fn links(&self) -> &CopyLinks {
        &self.links
    }

    /// What has been tried for a recipient since the message itself.
    pub fn tries(&self, message: &MessageStatus, recipient: RecipientIndex) -> Tries {
        let own_address = &message.recipients[usize::from(recipient.0)];
        let copies = self.stored_copies(message, recipient);
        let later = self.links.other_tries(message.id, recipient).later;
        Tries {
            count: later.len().max(copies.len()),
            last: later.into_iter().rev().find_map(|copy| self.result_at(Some(copy))?.copy.clone()),
            address: right_address(own_address, &copies).clone(),
            counting: at_right_address(own_address, copies),
        }
    }

    /// The providers that have taken the later tries for a recipient at the wanted addresses, each with that copy.
    pub(crate) fn later_carriers(
        &self,
        message: MessageId,
        recipient: RecipientIndex,
        is_wanted: impl Fn(&EmailAddress) -> bool,
    ) -> Vec<(MessageId, Carrier)> {
        let mut found = Vec::new();
        for copy in self.links.other_tries(message, recipient).later {
            if self.result_at(Some(copy)).and_then(RecipientEmailResult::copy_address).is_some_and(&is_wanted) {
                found.extend(self.carriers.get(&copy).into_iter().flatten().map(|carrier| (copy.0, carrier.clone())));
            }
        }
        found
    }

    /// A copy in the family of the message that has reached this address, may have, or is on its way there. It may be an
    /// extra one, or count for somebody else.
    pub fn any_standing_at(&self, message: MessageId, address: &EmailAddress) -> Option<MessageId> {
        let others = self.links.family(message).into_iter().filter(|copy| *copy != message);
        let results = others.filter_map(|copy| self.results.get(&copy)).flatten();
        let standing = results.filter(|one| one.result != EmailResult::NotArrived).filter_map(|one| one.copy.as_ref());
        standing.filter(|copy| copy.address.key() == address.key()).map(|copy| copy.id).max()
    }

    /// Whether its application has canceled the message or its original. An operator may have sent a copy since, which
    /// does not allow more of them.
    pub fn is_canceled_by_application(&self, message: &MessageStatus) -> bool {
        message.history().is_canceled_by_application()
            || self.links.original_of(message.id).is_some_and(|original| self.canceled.contains(&original))
    }

    /// Whether this copy counts for nobody.
    pub fn is_extra(&self, copy: MessageId) -> bool {
        self.links.is_extra(copy)
    }

    /// The addresses at which kept messages have tried to reach this recipient before this copy.
    pub(crate) fn earlier_addresses(&self, copy: MessageId, recipient: RecipientIndex) -> Vec<&EmailAddress> {
        let earlier = self.links.other_tries(copy, recipient).earlier;
        earlier.into_iter().filter_map(|earlier| self.result_at(Some(earlier))?.copy_address()).collect()
    }

    /// The copy for this recipient that has reached an address, or may have, or is on its way there.
    pub(crate) fn standing_at(
        &self,
        message: &MessageStatus,
        recipient: RecipientIndex,
        address: &EmailAddress,
    ) -> Option<MessageId> {
        let standing = self.stored_copies(message, recipient).into_iter().map(|copy| copy.result);
        let mut standing = standing.filter(|one| one.result != EmailResult::NotArrived).filter_map(|one| one.copy);
        standing.rfind(|copy| copy.address.key() == address.key()).map(|copy| copy.id)
    }

    fn later_copies(&self, message: &MessageStatus, recipient: RecipientIndex) -> Vec<LaterCopy> {
        let mut copies = self.stored_copies(message, recipient);
        if self.awaiting.contains(&(message.id, recipient)) && blocking_bounce(message, recipient).is_ok() {
            copies.push(LaterCopy::without_address(EmailResult::Pending, "it was blocked, and may be sent again"));
        }
        copies
    }

    fn stored_copies(&self, message: &MessageStatus, recipient: RecipientIndex) -> Vec<LaterCopy> {
        let mut copies = Vec::new();
        for link in self.links.copies_for(message.id, recipient) {
            let Some(result) = self.result_at(link.copy) else {
                copies.push(LaterCopy::without_address(EmailResult::Unknown, "its copy is no longer kept"));
                continue;
            };
            let first_address = self.result_at(link.first).and_then(RecipientEmailResult::copy_address);
            let first_address = first_address.or(message.recipients.get(usize::from(recipient.0)));
            let corrects_address =
                result.copy_address().zip(first_address).is_some_and(|(to, first)| is_other_address(to, first));
            copies.push(LaterCopy { result: result.clone(), corrects_address });
        }
        copies
    }

    fn result_at(&self, recipient: Option<(MessageId, RecipientIndex)>) -> Option<&RecipientEmailResult> {
        let (id, index) = recipient?;
        self.results.get(&id)?.get(usize::from(index.0))
    }
}

/// The bounce for which a recipient may get an automatic copy. The error says why the history allows none.
pub(crate) fn blocking_bounce(
    message: &MessageStatus,
    recipient: RecipientIndex,
) -> Result<&DeliveryEvent, &'static str> {
    if message.events.iter().any(|entry| entry.cancel_cause == Some(CancelCause::AutomaticCopy)) {
        return Err("an operator has canceled its copy");
    }
    if message.history().is_canceled_by_application() {
        return Err("its application has canceled it");
    }
    let mut events = message.delivery_events.iter().filter(|recorded| recorded.recipient_index == Some(recipient));
    if events.any(|recorded| recorded.event.kind == DeliveryEventKind::Delivered) {
        return Err("it was reported as delivered");
    }
    message
        .history()
        .latest_report(recipient)
        .filter(|event| event.kind == DeliveryEventKind::Bounced && event.cause.is_some())
        .ok_or("another attempt has sent it, or a later event does not blame the provider")
}

/// The recipients that the job has yet to deal with, except those of sensitive emails, which get no copy.
async fn read_awaiting(outbox: &Outbox, ids: &[MessageId]) -> Result<HashSet<(MessageId, RecipientIndex)>, StoreError> {
    let mut awaiting = outbox.awaiting_copy(ids).await?;
    if !awaiting.is_empty() {
        let sensitive = outbox.sensitive_among(ids).await?;
        awaiting.retain(|(id, _)| !sensitive.contains(id));
    }
    Ok(HashSet::from_iter(awaiting))
}

/// An erased address may have been the same.
fn is_other_address(address: &EmailAddress, other: &EmailAddress) -> bool {
    address.key() != other.key() && address.as_str() != ERASED_ADDRESS && other.as_str() != ERASED_ADDRESS
}

fn results_of_copy(copy: &MessageStatus) -> Vec<RecipientEmailResult> {
    let mut causes = copy.events.iter().filter_map(|entry| entry.cancel_cause);
    let is_closed = causes.any(|cause| matches!(cause, CancelCause::Closed | CancelCause::Application));
    let all = own_results(copy).into_iter().zip(&copy.recipients).zip((0..).map(RecipientIndex));
    let results = all.map(|(((fate, result), address), recipient)| {
        let is_closed = is_closed && !copy.history().is_accepted(recipient);
        let departure = Departure::of(copy, recipient).map(Box::new);
        let id = copy.id;
        let status = copy.status;
        let address = address.clone();
        let copy = DecidingCopy { id, status, recipient, address, fate, is_closed, departure };
        RecipientEmailResult { copy: Some(copy), ..result }
    });
    results.collect()
}

fn ids_where(messages: &[&MessageStatus], is_wanted: impl Fn(&MessageStatus) -> bool) -> Vec<MessageId> {
    let wanted = messages.iter().filter(|message| is_wanted(message));
    // A message is there twice if it was also asked for by an alias.
    Vec::from_iter(BTreeSet::from_iter(wanted.map(|message| message.id)))
}

fn has_family(message: &MessageStatus) -> bool {
    message.copy_of.is_some() || !message.copies.is_empty() || message.has_removed_copy
}

/// Whether an original has bounced through the provider's fault. A copy gets no automatic copy.
fn may_get_automatic_copy(message: &MessageStatus) -> bool {
    let mut events = message.delivery_events.iter().map(|recorded| &recorded.event);
    message.copy_of.is_none() && events.any(|event| event.kind == DeliveryEventKind::Bounced && event.cause.is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_erased_address_is_not_taken_for_a_corrected_one() {
        let [ada, bob, erased] =
            ["ada@example.org", "bob@example.org", ERASED_ADDRESS].map(|text| EmailAddress::parse(text).unwrap());
        assert!(is_other_address(&bob, &ada));
        assert!(!is_other_address(&ada, &erased) && !is_other_address(&erased, &ada));
    }
}
