//! A message in a list, with its result and what has become of its recipients.

use std::{
    collections::{BTreeMap, BTreeSet},
    iter,
};

use postrider_email::{
    delivery::{Carrier, DeliveryEvent, Reach, Status},
    filter::Zone,
    message::{ERASED_ADDRESS, EmailAddress, MessageId, RecipientIndex, address_key},
};
use postrider_primitives::letter_case::fold;
use postrider_store::{ListQuery, Listed, MessageStatus, SearchText, Summary};

use super::matching::Comparison;
use crate::status::{
    Copies, DecidingCopy, Departure, Disclosure, EmailResult, Fate, Headline, MessageResult, OwnFates, RecipientFate,
    Tries, deciding_recipient, own_results, unsent_recipients,
};

/// A message in a list, as people see it.
pub struct ListRow {
    pub summary: Summary,
    /// With a condensed history. `None` if that was not needed, cannot be read, or was removed a moment ago. The row then
    /// has no `recipients`.
    pub status: Option<MessageStatus>,
    pub(crate) result: Option<MessageResult>,
    /// Whether the list has each try in a row of its own, and does not select by result.
    is_one_try: bool,
    /// The index of the one who decides for the recipients that the list selects.
    pub deciding: usize,
    /// In a list for one address, this is that recipient's fate. `None` for a status that only a later version knows.
    pub fate: Option<Fate>,
    /// In the order of the summary's recipients.
    pub recipients: Vec<ListedRecipient>,
    /// The index of the recipient that the list is about, if it is for one address.
    pub named: Option<usize>,
    /// The index of the recipient that explains `fate` best.
    pub shown: usize,
    /// If it is a copy, the message that its client has sent.
    pub(crate) original: Option<MessageId>,
    /// The copies of its original that were known when its result was decided.
    pub(crate) family: BTreeSet<MessageId>,
    /// The revisions of the message and its relatives at that time.
    pub(crate) revisions: BTreeMap<MessageId, usize>,
    /// Whether it was canceled on purpose for the recipient who decides.
    pub(crate) is_canceled: bool,
    /// Whether its application has canceled it or its original.
    pub(crate) is_canceled_by_application: bool,
    /// Whether the row stands for its copies too, as in a list by result.
    pub is_by_result: bool,
    /// The worst among the latest delivery events of the recipients that the list selects. In a list of bounces or
    /// complaints, it is one of those, unless only a copy has it.
    pub delivery: Option<DeliveryEvent>,
    /// Whether only some of those recipients have an event.
    pub is_partly_reported: bool,
}

pub struct ListedRecipient {
    pub result: EmailResult,
    /// The reason for the result; empty if nothing has gone wrong.
    pub reason: &'static str,
    /// Whether it meets the list's conditions on recipients.
    pub is_matching: bool,
    /// What has become of this message itself, whatever its copies did.
    pub own: RecipientFate,
    /// `TO`, `CC` or `BCC`; empty if the content is gone.
    pub role: &'static str,
    /// Whether a copy takes the place of the message for this recipient.
    pub is_sent_again: bool,
    pub tries: Tries,
    /// The copy whose result it has; `None` if that is the message's own.
    pub deciding_copy: Option<DecidingCopy>,
    /// The providers that have taken its copies, if the list counts those.
    carriers_of_copies: Vec<(MessageId, Carrier)>,
}

impl ListRow {
    /// `None` if the message does not meet the query's conditions on what has become of its recipients.
    pub(super) fn if_matching(
        summary: Summary,
        status: MessageStatus,
        query: &ListQuery,
        copies: &Copies,
    ) -> Option<Self> {
        let filter = &query.filter;
        if filter.counts_as_report() && copies.is_extra(status.id) {
            return None;
        }
        let own = OwnFates::of(&status);
        let result = copies.result_with(&status, &own);
        let OwnFates { recipients, fates } = own;
        let named = named_recipient(&status, query);
        let comparison = Comparison::new(&status, recipients, &result, copies, filter, named);
        let matching = comparison.matching();
        // A filter by result is about the email, so its other conditions must not change who decides that.
        let is_selected = |index: usize| {
            if filter.is_about_results() { comparison.is_addressed(index) } else { matching.contains(&index) }
        };
        let found = found_recipient(&summary, query).filter(|&index| index < status.recipients.len());
        let deciding = named
            .or(found.filter(|&index| is_selected(index)))
            .or_else(|| deciding_recipient(&status, &result.recipients, is_selected))
            .or(result.deciding)
            .unwrap_or(0);

        let shown_result = result.recipients.get(deciding).map_or(result.result, |recipient| recipient.result);
        // A request by SQL that could not be read has a result, but no recipients.
        let needs_recipient = !status.recipients.is_empty() || filter.is_about_events();
        let is_canceled = comparison.is_canceled_for(deciding);
        let is_match = (filter.results.is_empty() || filter.results.contains(&shown_result))
            && !(needs_recipient && matching.is_empty())
            && comparison.has_overall_delivery()
            && filter.is_canceled.is_none_or(|wanted| wanted == is_canceled);
        if filter.needs_history() && !is_match {
            return None;
        }
        if filter.is_by_result() && !query.search.as_ref().is_some_and(|search| search.is_id_of(status.id)) {
            // An earlier try has the row, unless the list is for an address that only later ones went to.
            let earlier = copies.earlier_addresses(status.id, RecipientIndex(u16::try_from(deciding).ok()?));
            if earlier.into_iter().any(|address| comparison.is_wanted(address)) {
                return None;
            }
        }

        let fate = named.map_or_else(|| Fate::of_recipients(&status, &fates), |index| fates[index].fate);
        let results = fates.into_iter().zip(&result.recipients).zip(0..);
        let recipients = Vec::from_iter(results.map(|((own, overall), index)| ListedRecipient {
            result: overall.result,
            reason: overall.reason,
            is_matching: matching.contains(&usize::from(index)),
            own,
            role: summary.request.roles.get(usize::from(index)).copied().unwrap_or_default(),
            is_sent_again: copies.links().is_sent_again(status.id, RecipientIndex(index)),
            tries: copies.tries(&status, RecipientIndex(index)),
            deciding_copy: overall.copy.clone(),
            carriers_of_copies: comparison.carriers_of_copies(RecipientIndex(index)),
        }));
        let (delivery, is_partly_reported) = comparison.shown_event(&matching);
        let row = Self {
            is_canceled,
            is_canceled_by_application: copies.is_canceled_by_application(&status),
            delivery: delivery.cloned(),
            is_partly_reported,
            result: Some(result),
            is_one_try: !filter.is_about_results() && !filter.is_by_result(),
            deciding,
            fate: Some(fate),
            named,
            shown: named.or_else(|| worst_fate(&recipients)).unwrap_or(0),
            original: copies.links().original_of(status.id),
            family: copies.links().family(status.id),
            revisions: copies.revisions(&status),
            is_by_result: filter.is_by_result(),
            summary,
            status: Some(status),
            recipients,
        };
        filter.groups.iter().all(|group| row.groups(&group.by, &Zone::default()).contains(&group.value)).then_some(row)
    }

    pub(super) fn without_history(summary: Summary) -> Self {
        Self {
            fate: summary.status.map(Fate::of_status),
            summary,
            status: None,
            result: None,
            is_one_try: false,
            deciding: 0,
            recipients: Vec::new(),
            named: None,
            shown: 0,
            original: None,
            family: BTreeSet::new(),
            revisions: BTreeMap::new(),
            is_canceled: false,
            is_canceled_by_application: false,
            is_by_result: false,
            delivery: None,
            is_partly_reported: false,
        }
    }

    /// What the row leads with; `None` without a `status`. A row shows its recipient, so the reason names an address
    /// only if a copy went to another one.
    pub fn headline(&self) -> Option<Headline<'_>> {
        let (status, result) = self.status.as_ref().zip(self.result.as_ref())?;
        let Some(overall) = result.recipients.get(self.deciding) else { return Some(Headline::of(status, result)) };
        let address = overall.copy_address().filter(|address| address.key() != status.recipients[self.deciding].key());
        Some(Headline { result: overall.result, reason: overall.reason, address: address.map(EmailAddress::as_str) })
    }

    /// What has become of this try itself, if the row is of one try and a later one decides the result. Otherwise one
    /// arrival would show in the row of each try. Its address is the corrected one, if there is one.
    pub fn headline_of_try(&self) -> Option<Headline<'_>> {
        self.recipients.get(self.deciding).filter(|_| self.is_one_try)?.deciding_copy.as_ref()?;
        let (_, own) = own_results(self.status.as_ref()?).into_iter().nth(self.deciding)?;
        Some(Headline { result: own.result, reason: own.reason, ..self.headline()? })
    }

    /// What follows the result. Even a good result names the address of a copy, or it would seem to be about the
    /// row's own.
    pub(crate) fn why(&self, disclosure: Disclosure) -> String {
        match self.headline().map(|headline| headline.disclosed(disclosure)) {
            Some(Headline { reason: "", address: Some(to), .. }) if to != ERASED_ADDRESS => {
                format!("address corrected to {to}")
            }
            headline => headline.map(|headline| headline.why()).unwrap_or_default(),
        }
    }

    /// The messages that an action on this row applies to, each with its status. In a list by result, those are the
    /// tries that decide for the matching recipients; for a pending one, all that wait.
    pub fn targets(&self) -> BTreeMap<MessageId, Status> {
        let own = self.summary.status.map(|status| (self.summary.id, status));
        if !self.is_by_result || self.recipients.is_empty() {
            return own.into_iter().collect();
        }
        let of_copy = |copy: &DecidingCopy| (copy.id, copy.status);
        let mut targets = BTreeMap::new();
        for recipient in self.recipients.iter().filter(|recipient| recipient.is_matching) {
            targets.extend(recipient.deciding_copy.as_ref().map(of_copy).or(own));
            if recipient.result == EmailResult::Pending {
                let copies = recipient.tries.counting.iter().filter_map(|one| one.copy.as_ref()).map(of_copy);
                targets.extend(copies.chain(own).filter(|(_, status)| status.is_queued()));
            }
        }
        targets
    }

    /// The targets whose status an action takes.
    pub fn targets_among(&self, is_eligible: impl Fn(Status) -> bool) -> Vec<MessageId> {
        self.targets().into_iter().filter(|(_, status)| is_eligible(*status)).map(|(id, _)| id).collect()
    }

    /// Whether the message is finished, and pending only for an automatic copy that is still to be made.
    pub fn awaits_copy(&self) -> bool {
        self.result.as_ref().zip(self.status.as_ref()).is_some_and(|(result, status)| result.awaits_copy(status))
    }

    /// How the email has left for this recipient. In a list by result, that is about the try that decides.
    pub(crate) fn departure(&self, index: usize) -> Option<Departure> {
        match self.recipients.get(index)?.deciding_copy.as_ref().filter(|_| self.is_by_result) {
            Some(copy) => copy.departure.as_deref().cloned(),
            None => Departure::of(self.status.as_ref()?, RecipientIndex(u16::try_from(index).ok()?)),
        }
    }

    /// How the email has first left for the recipient who decides, not counting a try that has missed them. So a copy of
    /// an email that has arrived changes nothing.
    pub(crate) fn first_departure(&self) -> Option<Departure> {
        let status = self.status.as_ref()?;
        let recipient = RecipientIndex(u16::try_from(self.deciding).ok()?);
        let is_own = self.recipients.get(self.deciding)?.deciding_copy.is_none()
            || matches!(status.history().reach(recipient), Reach::Delivered | Reach::Accepted);
        if is_own { Departure::of(status, recipient) } else { self.departure(self.deciding) }
    }

    /// The message and its copies, once for each provider that has taken them for the matching recipients. The
    /// recipient who decides says whether one is delivered, or else the first that it went to. A bounce or a complaint
    /// may be anybody's.
    pub(crate) fn carried_messages(&self) -> Vec<(MessageId, Carrier)> {
        let Some(status) = &self.status else { return Vec::new() };
        let mut messages: Vec<(MessageId, Carrier)> = Vec::new();
        let others = (0..self.recipients.len()).filter(|index| *index != self.deciding);
        for index in iter::once(self.deciding).chain(others) {
            let Some(listed) = self.recipients.get(index).filter(|listed| listed.is_matching) else { continue };
            let Ok(recipient) = u16::try_from(index).map(RecipientIndex) else { continue };
            let own = status.history().carriers(recipient).into_iter().map(|carrier| (status.id, carrier));
            for (id, carrier) in own.chain(listed.carriers_of_copies.iter().cloned()) {
                let known = messages.iter_mut().find(|(other, by)| *other == id && by.provider == carrier.provider);
                if let Some((_, known)) = known {
                    known.has_bounce |= carrier.has_bounce;
                    known.has_complaint |= carrier.has_complaint;
                } else {
                    messages.push((id, carrier));
                }
            }
        }
        messages
    }

    /// The copies for the recipient who decides.
    pub fn tries(&self) -> Option<&Tries> {
        self.recipients.get(self.deciding).map(|recipient| &recipient.tries).filter(|tries| tries.count > 0)
    }

    /// If it is a copy, the message that it is a copy of.
    pub fn copy_of(&self) -> Option<MessageId> {
        self.status.as_ref().and_then(|status| status.copy_of)
    }

    /// If it is partly sent, the recipients that got nothing. Otherwise empty.
    pub fn unsent_recipients(&self) -> Vec<&EmailAddress> {
        self.status.as_ref().map(unsent_recipients).unwrap_or_default()
    }
}

impl Listed for ListRow {
    fn summary(&self) -> &Summary {
        &self.summary
    }

    fn added_bytes(&self) -> usize {
        let unsent: usize = self.unsent_recipients().iter().map(|address| address.as_str().len()).sum();
        unsent + self.delivery.as_ref().map_or(0, |event| event.detail.len())
    }
}

/// The key of the whole address that is in the filter, or is the text of the search.
pub(crate) fn named_address(query: &ListQuery) -> Option<String> {
    let searched = query.search.as_ref().and_then(SearchText::address).map(|address| address.key());
    query.filter.recipient.as_deref().map(address_key).or(searched)
}

fn named_recipient(status: &MessageStatus, query: &ListQuery) -> Option<usize> {
    let wanted = named_address(query)?;
    status.recipients.iter().position(|address| address.key() == wanted)
}

/// The recipient by whose name or address a search has found the message. A search for "invoice" that the subject or a
/// key answers is not about the archive `invoices@shop.example`.
fn found_recipient(summary: &Summary, query: &ListQuery) -> Option<usize> {
    let address = summary.matched.address.as_ref()?;
    let texts = Vec::from_iter(summary.subject.iter().chain(&summary.matched.value).map(|text| fold(text)));
    let search = fold(query.search.as_ref()?.as_str());
    let mut words = search.split_whitespace().map(|word| word.trim_matches(|c: char| !c.is_alphanumeric()));
    if words.all(|word| texts.iter().any(|text| text.contains(word))) {
        return None;
    }
    summary.recipients.iter().position(|recipient| recipient == address)
}

/// The recipient who explains the fate of the message best.
fn worst_fate(recipients: &[ListedRecipient]) -> Option<usize> {
    (0..recipients.len()).min_by_key(|&index| {
        let ListedRecipient { own, is_matching, is_sent_again, .. } = &recipients[index];
        // An archive that has not reported yet must not take the place of the customer.
        let fate = own.fate.min(Fate::Sent);
        let is_fine = own.reason.is_empty();
        (!is_matching, is_fine, *is_sent_again && !is_fine, fate)
    })
}
