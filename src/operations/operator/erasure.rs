//! Erases the messages of a person, or a selection of messages, a page at a time.
//!
//! An application's own address is in the emails of all its customers, as their sender, Reply-To or archive. So the
//! erasure of a person first goes through the whole outbox, and counts the other people whose emails it would reach. So
//! does a filter that names no tag or correlation ID: a job with a missing value sends just that.
//!
//! A call that ends early has erased some of the messages, and can be retried. No address is logged.

use std::collections::BTreeSet;

use postrider_email::message::{ERASED_ADDRESS, EmailAddress, MessageId, address_key};
use postrider_primitives::{boxed, sha256};
use postrider_store::{Actor, AuditAction, AuditTarget, ErasureMode, Filter, ListQuery, PageCursor};

use super::{
    Error, MAX_PAGE_SIZE, Operator, Selection,
    audit::{counts, target},
};
use crate::list::Detail;

const MAX_OTHER_PEOPLE: usize = 10;

/// Stands for a person in a page token, which must hold no address.
pub type PersonHash = [u8; 8];

/// What to erase.
pub enum Erased {
    /// The messages that name this address.
    Person(EmailAddress),
    /// These messages and their copies, with every address in them.
    Selection(Selection),
}

/// A request for one page of an erasure.
pub struct EraseRequest {
    pub erased: Erased,
    pub mode: ErasureMode,
    /// Whether it may reach the emails of more than ten other people.
    pub allow_other_people: bool,
    /// The `next` of the previous page.
    pub from: Option<ErasePosition>,
    /// About how many messages to examine; `None` for all.
    pub page_size: Option<usize>,
}

/// Where an erasure continues.
pub enum ErasePosition {
    /// Nothing is erased yet. The earlier pages have found these other people.
    Counting(PageCursor, BTreeSet<PersonHash>),
    Erasing(PageCursor),
}

/// The result of one page of an erasure. In a dry run, the counts say how many messages would be erased.
#[derive(Default)]
pub struct ErasedPage {
    pub count: u64,
    /// How many of the erased messages have the address as their sender.
    pub as_sender: u64,
    /// Messages that were skipped because they are still to be sent.
    pub still_on_their_way: u64,
    /// How many refused emails were erased. One page has them all.
    pub refused_emails: u64,
    /// How many messages a filter by subject has left out, because it could not compare them.
    pub uncompared_subjects: u64,
    /// Where to continue; `None` at the end.
    pub next: Option<ErasePosition>,
}

impl Operator {
    /// Erases the content of messages. While it counts the other people, a page erases nothing.
    #[boxed]
    pub async fn erase(&self, actor: &Actor, mut request: EraseRequest) -> Result<ErasedPage, Error> {
        match &request.erased {
            Erased::Person(address) => refuse_wildcard(address)?,
            Erased::Selection(selection) => request.allow_other_people |= names_its_messages(selection),
        }
        let is_dry_run = request.mode == ErasureMode::DryRun;
        let (from, others) = match request.from.take() {
            None if request.allow_other_people && !is_dry_run => return self.erase_page(actor, &request, None).await,
            None => (None, BTreeSet::new()),
            Some(ErasePosition::Counting(from, others)) => (Some(from), others),
            Some(ErasePosition::Erasing(from)) if is_dry_run => (Some(from), BTreeSet::new()),
            Some(ErasePosition::Erasing(from)) => return self.erase_page(actor, &request, Some(from)).await,
        };
        let counted = self.count_page(&request, from, others).await?;
        if is_dry_run {
            return Ok(counted);
        }
        if counted.next.is_some() {
            return Ok(ErasedPage { next: counted.next, ..ErasedPage::default() });
        }
        self.erase_page(actor, &request, None).await
    }

    /// Counts what a page would erase. Fails if it brings the other people above the limit.
    async fn count_page(
        &self,
        request: &EraseRequest,
        from: Option<PageCursor>,
        mut others: BTreeSet<PersonHash>,
    ) -> Result<ErasedPage, Error> {
        let (page, next) = self.run_page(request, from, ErasureMode::DryRun, &mut others).await?;
        if others.len() > MAX_OTHER_PEOPLE {
            let at_least = if next.is_some() { "at least " } else { "" };
            let people = others.len();
            let (field, finding) = match request.erased {
                Erased::Person(_) => (
                    "address",
                    format!(
                        "is in emails to {at_least}{people} other people, and may be your own sender, Reply-To or archive"
                    ),
                ),
                Erased::Selection(_) => (
                    "selection.filter",
                    format!("names no tag or correlation ID, and selects emails to {at_least}{people} other people"),
                ),
            };
            let advice = "to erase all these emails, set allow_other_people (--allow-other-people)";
            return Err(Error::invalid(field, format!("{finding}; nothing was erased; {advice}")));
        }
        Ok(ErasedPage { next: next.map(|next| ErasePosition::Counting(next, others)), ..page })
    }

    /// Erases the page that begins at `from`, and records that in the audit log.
    async fn erase_page(
        &self,
        actor: &Actor,
        request: &EraseRequest,
        from: Option<PageCursor>,
    ) -> Result<ErasedPage, Error> {
        let mut target = match &request.erased {
            Erased::Person(_) => target::described("messages of one address"),
            Erased::Selection(Selection::Ids(ids)) => target::ids(&self.without_aliases(ids).await?),
            // The audit log must not keep the recipient whose emails are erased.
            Erased::Selection(Selection::Filter(filter)) => AuditTarget { address: None, ..target::messages(filter) },
        };
        if from.is_some() {
            target.description += ", continued";
        }
        let entry = self.begin_audit(actor, AuditAction::EraseMessages, target).await?;
        let erased = Box::pin(self.erase_unaudited(request, from)).await;
        if let Ok(ErasedPage { count, still_on_their_way, .. }) = erased {
            tracing::info!(count, still_on_their_way, "messages were erased");
        }
        // Keep no audit entry for a later page that found nothing. An erasure in a large outbox has thousands of pages,
        // and most of them find nothing.
        if from.is_some() && erased.as_ref().is_ok_and(|page| page.count + page.still_on_their_way == 0) {
            entry.discard().await;
            return erased;
        }
        entry.close(erased, ErasedPage::describe).await
    }

    pub(super) async fn without_aliases(&self, ids: &[MessageId]) -> Result<Vec<MessageId>, Error> {
        let originals = self.store.outbox.originals_of(ids).await?;
        Ok(ids.iter().map(|id| *originals.get(id).unwrap_or(id)).collect())
    }

    /// Returns the messages of one page that match a filter, and where the next page begins.
    async fn list_to_erase(
        &self,
        filter: &Filter,
        mut from: Option<PageCursor>,
        request: &EraseRequest,
        others: &mut BTreeSet<PersonHash>,
        uncompared_subjects: &mut u64,
    ) -> Result<(Vec<MessageId>, Option<PageCursor>), Error> {
        let query = ListQuery { filter: filter.clone(), search: None };
        let named = filter.recipient.as_deref().map(address_key);
        let mut ids = Vec::new();
        // A part of the list counts in full even if it finds nothing, so that a page ends soon in a large outbox.
        let mut remaining = request.page_size.unwrap_or(usize::MAX);
        loop {
            let size = remaining.min(MAX_PAGE_SIZE);
            let page = self.list_messages(&query, Detail::Ids, from, Some(size)).await?;
            *uncompared_subjects += page.uncompared_subjects;
            ids.extend(page.messages.iter().map(|row| row.summary.id));
            if !request.allow_other_people {
                let people = page.messages.iter().flat_map(|row| &row.summary.recipients);
                let keys = people.filter(|to| *to != ERASED_ADDRESS).map(|to| address_key(to));
                others.extend(keys.filter(|key| Some(key) != named.as_ref()).map(|key| person_hash(&key)));
            }
            from = page.next;
            remaining -= size;
            if from.is_none() || remaining == 0 || others.len() > MAX_OTHER_PEOPLE {
                return Ok((ids, from));
            }
        }
    }

    async fn erase_unaudited(&self, request: &EraseRequest, from: Option<PageCursor>) -> Result<ErasedPage, Error> {
        if let (Erased::Person(address), None) = (&request.erased, from) {
            self.store.suppressions.erase_suppression_details(address).await?;
            self.store.checks.erase_test_emails(address).await?;
            self.store.audit.erase_from_audit_log(address).await?;
        }
        let (page, next) = self.run_page(request, from, ErasureMode::Erase, &mut BTreeSet::new()).await?;
        Ok(ErasedPage { next: next.map(ErasePosition::Erasing), ..page })
    }

    /// Counts or erases the messages of a page, and returns where the next one begins. Adds the other people to `others`,
    /// unless the request allows any number.
    async fn run_page(
        &self,
        request: &EraseRequest,
        from: Option<PageCursor>,
        mode: ErasureMode,
        others: &mut BTreeSet<PersonHash>,
    ) -> Result<(ErasedPage, Option<PageCursor>), Error> {
        let mut page = ErasedPage::default();
        let (ids, next) = match &request.erased {
            Erased::Person(address) => return self.run_page_of_person(address, request, from, mode, others).await,
            Erased::Selection(Selection::Ids(ids)) => (self.without_aliases(ids).await?, None),
            Erased::Selection(Selection::Filter(filter)) => {
                self.list_to_erase(filter, from, request, others, &mut page.uncompared_subjects).await?
            }
        };
        let erased = self.store.outbox.erase_by_ids(&ids, mode).await?;
        Ok((ErasedPage { count: erased.count, still_on_their_way: erased.to_be_sent, ..page }, next))
    }

    async fn run_page_of_person(
        &self,
        address: &EmailAddress,
        request: &EraseRequest,
        mut from: Option<PageCursor>,
        mode: ErasureMode,
        others: &mut BTreeSet<PersonHash>,
    ) -> Result<(ErasedPage, Option<PageCursor>), Error> {
        let outbox = &self.store.outbox;
        let mut page = ErasedPage::default();
        if from.is_none() {
            page.refused_emails = outbox.refused_emails().erase(address, mode).await?;
        }
        let mut examined = 0;
        loop {
            let part = outbox.erase(address, from, mode).await?;
            page.count += part.count;
            page.as_sender += part.as_sender;
            page.still_on_their_way += part.to_be_sent;
            if !request.allow_other_people {
                others.extend(part.other_people.iter().map(|address| person_hash(address)));
            }
            examined += part.examined;
            from = part.next;
            if from.is_none() || request.page_size.is_some_and(|size| examined >= size) {
                return Ok((page, from));
            }
        }
    }
}

impl ErasedPage {
    fn describe(&self) -> String {
        counts(&[(self.count, "erased"), (self.still_on_their_way, "still to be sent")])
    }
}

/// Whether the selection is meant to reach all people in its messages, as that of a customer's tag is.
fn names_its_messages(selection: &Selection) -> bool {
    match selection {
        Selection::Ids(_) => true,
        Selection::Filter(filter) => filter.tag.is_some() || filter.correlation_id.is_some(),
    }
}

fn refuse_wildcard(address: &EmailAddress) -> Result<(), Error> {
    if super::input::has_wildcard(address) {
        return Err(Error::invalid("address", "must be the address of one person; * is not a wildcard"));
    }
    Ok(())
}

fn person_hash(address: &str) -> PersonHash {
    let hash = sha256::hash(address);
    std::array::from_fn(|index| hash[index])
}
