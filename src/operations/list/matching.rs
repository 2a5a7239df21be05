//! Applies a filter's conditions on recipients to one message. It reads nothing.

use postrider_email::{
    delivery::{Carrier, DeliveryEvent, DeliveryEventKind, EmailResult, RecipientState, Status},
    message::{EmailAddress, MessageId, RecipientIndex},
};
use postrider_store::{DeliveryFilter, Filter, LastProvider, MessageStatus};

use crate::status::{Copies, MessageResult, Recipient, is_unsent, was_canceled, was_replaced};

/// The kinds of events, worst first.
const WORST_FIRST: [DeliveryEventKind; 5] = [
    DeliveryEventKind::Bounced,
    DeliveryEventKind::Complained,
    DeliveryEventKind::Delayed,
    DeliveryEventKind::Unsubscribed,
    DeliveryEventKind::Delivered,
];

/// A message, and the conditions that it is compared with.
pub(super) struct Comparison<'a> {
    message: &'a MessageStatus,
    recipients: Vec<Recipient<'a>>,
    result: &'a MessageResult,
    copies: &'a Copies,
    filter: &'a Filter,
    /// The recipient whose whole address the query has. The others are then ignored.
    named: Option<usize>,
}

impl<'a> Comparison<'a> {
    pub(super) fn new(
        message: &'a MessageStatus,
        recipients: Vec<Recipient<'a>>,
        result: &'a MessageResult,
        copies: &'a Copies,
        filter: &'a Filter,
        named: Option<usize>,
    ) -> Self {
        Self { message, recipients, result, copies, filter, named }
    }

    /// The recipients that meet all conditions, in the order to, cc, bcc.
    pub(super) fn matching(&self) -> Vec<usize> {
        let results = &self.filter.results;
        let has_result = |index: usize| results.is_empty() || results.contains(&self.result.recipients[index].result);
        self.indexes()
            .filter(|&index| {
                self.is_considered(index) && self.has_delivery(index) && self.has_carrier(index) && has_result(index)
            })
            .collect()
    }

    /// Whether the recipient meets the conditions on addresses.
    pub(super) fn is_addressed(&self, index: usize) -> bool {
        self.is_wanted(self.recipients[index].address)
    }

    /// Whether the message as a whole meets the condition `delivery`. Some recipient must match as well.
    pub(super) fn has_overall_delivery(&self) -> bool {
        if self.filter.delivery.is_none() || self.filter.lasting_event().is_some() {
            return true;
        }
        let (event, is_partly_reported) = self.worst_event();
        let kind = event.map(|event| event.kind);
        match self.filter.delivery {
            Some(DeliveryFilter::Arrived) => {
                self.message.status == Status::SuccessSent
                    && kind == Some(DeliveryEventKind::Delivered)
                    && !is_partly_reported
            }
            delivery => delivery.and_then(DeliveryFilter::kind).is_none_or(|wanted| kind == Some(wanted)),
        }
    }

    /// The event that a list shows, and whether some recipients have none. A list of bounces or complaints shows one of
    /// those, even if a later event has followed it.
    pub(super) fn shown_event(&self, matching: &[usize]) -> (Option<&'a DeliveryEvent>, bool) {
        let (worst, is_partly_reported) = self.worst_event();
        let Some(kind) = self.filter.lasting_event().filter(|kind| worst.is_none_or(|event| event.kind != *kind))
        else {
            return (worst, is_partly_reported);
        };
        let wanted = self.message.delivery_events.iter().rfind(|recorded| {
            recorded.event.kind == kind
                && recorded.recipient_index.is_none_or(|index| matching.contains(&usize::from(index.0)))
        });
        (wanted.map(|recorded| &recorded.event).or(worst), is_partly_reported)
    }

    /// The providers that have taken copies for this recipient, if the filter counts those.
    pub(super) fn carriers_of_copies(&self, recipient: RecipientIndex) -> Vec<(MessageId, Carrier)> {
        if !self.filter.includes_carriers_of_copies() {
            return Vec::new();
        }
        self.copies.later_carriers(self.message.id, recipient, |address| self.is_wanted(address))
    }

    /// The worst among the latest events of the recipients that count, and whether some of those have no event.
    fn worst_event(&self) -> (Option<&'a DeliveryEvent>, bool) {
        let counts = |&index: &usize| match self.filter.delivery {
            // An email has arrived only if its recipients at other domains have it too.
            Some(DeliveryFilter::Arrived) => self.is_named(index),
            Some(delivery) if delivery.kind().is_none() => self.is_considered(index) && self.has_delivery(index),
            _ => self.is_considered(index),
        };
        let events = Vec::from_iter(self.indexes().filter(counts).map(|index| self.recipients[index].delivery));
        let worst = events.iter().flatten().min_by_key(|event| WORST_FIRST.iter().position(|kind| *kind == event.kind));
        (worst.copied(), worst.is_some() && events.iter().any(Option::is_none))
    }

    /// Whether an address meets the conditions on addresses.
    pub(super) fn is_wanted(&self, address: &EmailAddress) -> bool {
        self.named.is_none_or(|named| self.recipients[named].address.key() == address.key())
            && self.filter.recipient_domain.as_deref().is_none_or(|wanted| wanted == address.domain())
    }

    /// Whether somebody has canceled the email for this recipient on purpose, or the copy that decides.
    pub(super) fn is_canceled_for(&self, index: usize) -> bool {
        if let Some(overall) = self.result.recipients.get(index) {
            let is_unwanted =
                overall.result == EmailResult::NotArrived && self.message.history().is_canceled_by_application();
            if is_unwanted || overall.copy.as_ref().is_some_and(|copy| copy.is_closed) {
                return true;
            }
        }
        let is_left_out = self.recipients.get(index).is_some_and(|recipient| is_unsent(self.message, recipient));
        let is_canceled = self.message.status == Status::Canceled || (is_left_out && was_canceled(self.message));
        is_canceled
            && !u16::try_from(index)
                .is_ok_and(|index| was_replaced(self.message, RecipientIndex(index), self.copies.links()))
    }

    fn indexes(&self) -> impl Iterator<Item = usize> + use<> {
        0..self.recipients.len()
    }

    fn is_named(&self, index: usize) -> bool {
        self.named.is_none_or(|named| self.recipients[named].address.key() == self.recipients[index].address.key())
    }

    /// Whether the recipient meets the conditions other than `delivery`, `carried_by` and `results`.
    fn is_considered(&self, index: usize) -> bool {
        let recipient = &self.recipients[index];
        let filter = self.filter;
        let outcome = filter.last_outcome.filter(|_| filter.selects_unsent());
        self.is_addressed(index)
            && has_provider(recipient, filter)
            && (filter.cause.is_none() || recipient.delivery.and_then(|event| event.cause) == filter.cause)
            && (outcome.is_none() || recipient.verdict.map(|verdict| verdict.class) == outcome)
    }

    /// Whether one provider meets `carried_by`, and has the bounce or the complaint that `delivery` asks for.
    fn has_carrier(&self, index: usize) -> bool {
        let kind = self.filter.lasting_event();
        let provider = self.filter.carried_by.as_ref();
        if kind.is_none() && provider.is_none() {
            return true;
        }
        let Ok(recipient) = u16::try_from(index).map(RecipientIndex) else { return false };
        let of_copies = self.carriers_of_copies(recipient).into_iter().map(|(_, carrier)| carrier);
        self.message.history().carriers(recipient).into_iter().chain(of_copies).any(|carrier| {
            provider.is_none_or(|name| *name == carrier.provider) && kind.is_none_or(|kind| carrier.has(kind))
        })
    }

    /// Leaves bounces and complaints to [`Self::has_carrier`].
    fn has_delivery(&self, index: usize) -> bool {
        let Some(wanted) = self.filter.delivery.filter(|_| self.filter.lasting_event().is_none()) else { return true };
        let recipient = &self.recipients[index];
        match (wanted, recipient.delivery) {
            (DeliveryFilter::NotArrived, _) => self.result.recipients[index].result == EmailResult::NotArrived,
            (DeliveryFilter::Unsent, _) => is_unsent(self.message, recipient) && !self.is_replaced(index),
            (DeliveryFilter::None, None) => {
                // An event that names no recipient may be about this one.
                let events = &self.message.delivery_events;
                recipient.state == RecipientState::Accepted
                    && !recipient.is_confirmed
                    && events.iter().all(|event| event.recipient_index.is_some())
            }
            (DeliveryFilter::Arrived, Some(event)) => event.kind == DeliveryEventKind::Delivered,
            (DeliveryFilter::Blocked, Some(event)) => event.kind == DeliveryEventKind::Bounced && event.cause.is_some(),
            (_, Some(event)) => wanted.kind() == Some(event.kind),
            (_, None) => false,
        }
    }

    /// Whether a copy takes the place of the message for this unsent recipient. A failed original that a resend could
    /// not cancel is not replaced yet, so that the next resend finds it and does that.
    fn is_replaced(&self, index: usize) -> bool {
        let message = self.message;
        let has_copy = |index: usize| {
            u16::try_from(index).is_ok_and(|index| self.copies.links().is_sent_again(message.id, RecipientIndex(index)))
        };
        let mut unsent = self.indexes().filter(|&index| is_unsent(message, &self.recipients[index]));
        let awaits_cancellation = message.status.is_failed() && message.copy_of.is_none() && unsent.all(has_copy);
        has_copy(index) && !awaits_cancellation
    }
}

/// Whether the recipient has the provider that the filter asks for. The recipient's provider is that of its latest
/// delivery event or, without an event, that of its verdict.
fn has_provider(recipient: &Recipient<'_>, filter: &Filter) -> bool {
    let provider = recipient.delivery.map(|event| &event.provider).or(recipient.provider);
    match filter.recipient_provider() {
        None => true,
        Some(LastProvider::Named(name)) => provider == Some(name),
        Some(LastProvider::NotCalled) => provider.is_none(),
    }
}
