//! Sends the messages that match a filter again, a page at a time.
//!
//! The copies have the priority `BULK`, so that they do not wait in the lanes of new emails. Retrying a call is safe,
//! even with another filter: a recipient gets another copy only if none of the earlier ones has arrived (see `tries.rs`).

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use postrider_config::Settings;
use postrider_email::{
    delivery::{self, DeliveryEventKind, EmailResult, ProviderName, Status},
    message::{MessageId, Priority},
};
use postrider_monitoring::wording;
use postrider_primitives::boxed;
use postrider_shared_health::{ProviderMode, ProviderStatus};
use postrider_store::{Actor, AuditAction, DeliveryFilter, Filter, ListQuery, MessageStatus, Page, PageCursor};

use super::{
    MAX_LISTED_RECIPIENTS, ResendStep, ResentRecipient, SkippedRecipient,
    exclusive::{Avoid, Candidate, ResendOptions, SentCopy},
    not_through_suffix,
    report::{LATER_EMAILS_TIMEOUT, LATER_EMAILS_UNKNOWN, is_about_mailbox},
    skip::{Eligible, ResendSkip},
    tries,
};
use crate::{
    list::{self, Detail, ListRow},
    operator::{
        Error, MAX_PAGE_SIZE, Operator,
        audit::{counts, target},
    },
    status,
};

/// A page is handled in groups, and each group is stored in one commit. These are the limits for a group: the number of
/// copies, and their content in bytes. A larger message is committed alone.
const MAX_GROUP_MESSAGES: usize = 100;
const MAX_GROUP_BYTES: usize = 2 << 20;

/// After this time, a page ends as soon as its current group is done.
const PAGE_TIME_LIMIT: Duration = Duration::from_secs(2);

const MAX_WARNINGS: usize = 10;

const MAY_ARRIVE_TWICE: &str =
    "the provider may still deliver emails that are delayed or have no event, and they then arrive twice";
const BOUNCED_WITHOUT_CAUSE: &str =
    "some emails have bounced for a reason that is not the provider's fault, so their copies may bounce too";
const SAME_PROVIDER: &str = "some copies may go through the provider that had the email and fail in the same way; to \
                             avoid a provider, name it in --not-through or under \"Do not send through\"";
const NO_PROVIDER_ON: &str =
    "some copies may have to wait, because every provider that they can use is off or draining";
const HAS_LATER_EMAIL: &str = "some recipients have since got another email with the same subject";
const WERE_CANCELED: &str = "some of these emails had been canceled";
const NOT_YET_CANCELED: &str = "some failed emails already have a copy, so a retry would send them twice; `postrider \
                                resend` with this filter and --yes cancels them";
const COPIES_LEFT_OUT: &str =
    "messages that are copies are left out; use --result not-arrived, or send such a message again by its ID";

/// A request to send the messages that match a filter again.
#[derive(Clone)]
pub struct BulkResendRequest {
    /// Selects the messages, and also which of their recipients get a copy.
    pub filter: Filter,
    /// The provider to avoid. With `None`, each copy avoids the provider that sent its first message, if the chain
    /// has another provider. With the filter NOT_ARRIVED, it does so only if that provider may be at fault.
    pub not_through: Option<ProviderName>,
    pub dry_run: bool,
    /// Where to start: the `next` of the previous page.
    pub from: Option<PageCursor>,
    /// The maximum number of copies that this call sends.
    pub limit: Option<u64>,
    /// The messages that a dry run has counted, and that the operator has confirmed. No other gets a copy.
    pub previewed: Option<BTreeSet<MessageId>>,
    /// Whether to leave [`BulkResendPage::resent`] empty. Each entry costs a search, and a caller shows only the first.
    pub omits_resent: bool,
    /// The same for [`BulkResendPage::skipped`].
    pub omits_skipped: bool,
}

/// The result of resending one page of messages.
#[derive(Default)]
pub struct BulkResendPage {
    pub counts: ResendCounts,
    /// In a dry run, the messages that would get a copy.
    pub ids: Vec<MessageId>,
    /// In a dry run, the subject of each of those, as lists show it.
    pub subjects: Vec<String>,
    /// In a dry run, and for the filter NOT_ARRIVED, the first recipients that get a copy.
    pub resent: Vec<ResentRecipient>,
    /// For the filter NOT_ARRIVED, the first recipients that get none.
    pub skipped: Vec<SkippedRecipient>,
    /// Sentences without a final full stop. The same warning can appear on several pages.
    pub warnings: Vec<String>,
    /// Where to continue; `None` at the end.
    pub next: Option<PageCursor>,
}

/// How many messages got a copy, or would get one, and why the others were skipped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ResendCounts {
    pub sent: u64,
    /// Messages with a copy that has arrived, may have, or is on its way.
    pub already_sent: u64,
    pub delivered: u64,
    pub expired: u64,
    /// Sensitive emails get no copy: only their application can send another one.
    pub sensitive: u64,
    /// Messages skipped for other reasons, which the warnings or the skipped recipients name.
    pub other: u64,
}

impl Operator {
    /// Sends copies of a page of the messages that match, newest first. A page can be empty although others follow.
    #[boxed]
    pub async fn resend_matching(&self, actor: &Actor, request: BulkResendRequest) -> Result<BulkResendPage, Error> {
        self.check_not_through(request.not_through.as_ref()).await?;
        if request.dry_run {
            return Box::pin(self.resend_page(&request)).await;
        }
        let (operator, actor) = (self.clone(), actor.clone());
        // The work runs in a separate task, so that the audit log gets the result even if the caller is interrupted.
        let task = tokio::spawn(async move { Box::pin(operator.resend_page_with_audit(&actor, &request)).await });
        task.await.map_err(|_| Error::panicked())?
    }

    async fn resend_page_with_audit(
        &self,
        actor: &Actor,
        request: &BulkResendRequest,
    ) -> Result<BulkResendPage, Error> {
        let mut target = target::messages(&request.filter);
        target.description += &not_through_suffix(request.not_through.as_ref());
        let entry = self.begin_audit(actor, AuditAction::ResendMessages, target).await?;
        let page = self.resend_page(request).await;
        if let Ok(result) = &page {
            let count = result.counts.sent;
            // A later page that sent nothing gets no audit entry.
            if count == 0 && request.from.is_some() {
                entry.discard().await;
                return page;
            }
            tracing::info!(count, "an operator sent messages again");
        }
        entry.close(page, |page| counts(&[(page.counts.sent, "sent again"), (page.counts.skipped(), "skipped")])).await
    }

    async fn resend_page(&self, request: &BulkResendRequest) -> Result<BulkResendPage, Error> {
        let query = ListQuery { filter: request.filter.clone(), search: None };
        let detail = if request.dry_run { Detail::Results } else { Detail::Ids };
        let listed = self.list_for_resend(&query, detail, request).await?;
        let ids = Vec::from_iter(listed.messages.iter().map(|row| row.summary.id));
        let sizes = self.store.outbox.content_sizes(&ids).await?;
        let mut page = BulkResendPage { next: listed.next, ..BulkResendPage::default() };
        page.warnings.extend(wording::uncompared_subjects(listed.uncompared_subjects));
        let mut rows = listed.messages.into_iter();
        let started_at = Instant::now();
        let mut handled = 0;
        while handled < ids.len() {
            let remaining = request.limit.map_or(u64::MAX, |limit| limit.saturating_sub(page.counts.sent));
            if remaining == 0 || (handled > 0 && started_at.elapsed() > PAGE_TIME_LIMIT) {
                page.next = ids[..handled].last().map(|id| PageCursor::from(*id));
                break;
            }
            let end = handled + group_length(&sizes[handled..], remaining);
            let mut group = Vec::from_iter(rows.by_ref().take(end - handled));
            if !request.dry_run {
                // The page was listed up to seconds ago, and an email may have been delivered or retried since.
                let summaries = group.into_iter().map(|row| row.summary).collect();
                group = list::select(&self.store.outbox, &query, Detail::Results, summaries).await?;
            }
            self.resend_group(&group, request, &mut page).await?;
            handled = end;
        }
        if request.dry_run {
            let search = tokio::time::timeout(LATER_EMAILS_TIMEOUT, Box::pin(self.find_later_emails(&mut page))).await;
            if !matches!(search, Ok(Ok(()))) {
                page.warn(LATER_EMAILS_UNKNOWN);
            }
            if page.resent.iter().any(|recipient| recipient.later_email.is_some()) {
                page.warn(HAS_LATER_EMAIL);
            }
        }
        Ok(page)
    }

    /// The next page of the list. After a preview, it goes only through the part that has the previewed messages.
    async fn list_for_resend(
        &self,
        query: &ListQuery,
        detail: Detail,
        request: &BulkResendRequest,
    ) -> Result<Page<ListRow>, Error> {
        let newest = request.previewed.as_ref().and_then(BTreeSet::last);
        let from = request.from.or(newest.map(|id| PageCursor::at(*id)));
        let mut listed = list::page(&self.store.outbox, query, detail, from, MAX_PAGE_SIZE).await?;
        if let Some(previewed) = &request.previewed {
            listed.messages.retain(|row| previewed.contains(&row.summary.id));
            listed.next.take_if(|next| previewed.first().is_none_or(|oldest| next.is_past(*oldest)));
        }
        Ok(listed)
    }

    async fn resend_group(
        &self,
        rows: &[ListRow],
        request: &BulkResendRequest,
        page: &mut BulkResendPage,
    ) -> Result<(), Error> {
        let mut listed = Vec::new();
        for row in rows {
            if row.copy_of().is_some() && !request.filter.is_by_result() {
                page.warn(COPIES_LEFT_OUT);
            } else {
                listed.push(row);
            }
        }
        let copies = tries::read_latest(&self.store.outbox, &listed).await?;
        let (mut lengths, mut candidates) = (Vec::new(), Vec::new());
        for row in &listed {
            let of_row = tries::candidates(row, &copies, &request.filter);
            lengths.push(of_row.len());
            candidates.extend(of_row);
        }
        if request.filter.delivery == Some(DeliveryFilter::None) || request.filter.results.contains(&EmailResult::Sent)
        {
            let reporting = self.reporting_providers().await?.deliveries;
            candidates.iter_mut().for_each(|candidate| candidate.skip_without_events(&reporting));
        }
        let options = ResendOptions {
            eligible: eligible(&request.filter),
            avoid: match &request.not_through {
                Some(provider) => Avoid::Provider(provider),
                None if request.filter.is_not_arrived() => Avoid::FirstIfAtFault,
                None => Avoid::FirstIfPossible,
            },
            priority: Some(Priority::Bulk),
            dry_run: request.dry_run,
        };
        let settings = self.settings();
        let providers = self.store.cluster.provider_states().await?;

        let results = Box::pin(self.send_copies(&candidates, options)).await?;
        let uncopied = candidates.iter().zip(&results).filter(|(_, result)| result.is_err());
        let failed =
            Vec::from_iter(uncopied.map(|(candidate, _)| candidate.first).filter(|first| first.status.is_failed()));
        let mut handled = candidates.iter().zip(results);
        for (row, length) in listed.into_iter().zip(lengths) {
            let mut skips = Vec::new();
            for (candidate, result) in handled.by_ref().take(length) {
                if request.dry_run || request.filter.is_not_arrived() {
                    self.list_recipients(row, candidate, &result, request, page).await;
                }
                match result {
                    Ok(copy) => {
                        let sent = Candidate::new(candidate.first, copy.recipients.clone());
                        page.warn_of(&sent, row.summary.id);
                        if let Some(warning) = provider_warning(&sent, &copy, &settings, &providers) {
                            page.warn(warning);
                        }
                    }
                    Err(skip) => skips.push(skip),
                }
            }
            // An email counts once, even if its recipients get copies of several tries.
            if skips.len() < length {
                page.counts.sent += 1;
                page.ids.extend(request.dry_run.then_some(row.summary.id));
                page.subjects.extend(request.dry_run.then(|| row.summary.subject.clone().unwrap_or_default()));
            } else if let Some(skip) = skips.first().filter(|_| request.filter.is_not_arrived()) {
                page.counts.add_skipped(skip);
            } else {
                page.add_skipped(skips.first().unwrap_or(&ResendSkip::Unreadable));
            }
        }
        if options.eligible != Eligible::Accepted {
            Box::pin(self.cancel_failed(&failed, request, page)).await?;
        }
        Ok(())
    }

    /// Cancels the failed messages whose place earlier copies have taken.
    async fn cancel_failed(
        &self,
        messages: &[&MessageStatus],
        request: &BulkResendRequest,
        page: &mut BulkResendPage,
    ) -> Result<(), Error> {
        let ids: Vec<MessageId> = messages.iter().map(|first| first.id).collect();
        let links = self.store.outbox.copy_links(&ids).await?;
        let gives_way = |first: &&&MessageStatus| {
            delivery::gives_way(first.status, first.history(), &links.copied(first.id, first.history()))
        };
        let replaced = Vec::from_iter(messages.iter().filter(gives_way).map(|first| first.id));
        if replaced.is_empty() {
            return Ok(());
        }
        if request.dry_run {
            page.warn(NOT_YET_CANCELED);
            return Ok(());
        }
        page.skipped.retain(|skipped| !replaced.contains(&skipped.id) || skipped.step != ResendStep::Cancel);
        Ok(self.store.outbox.cancel_replaced(&replaced).await?)
    }
}

impl BulkResendPage {
    /// Adds the result of the page that follows.
    pub fn append(&mut self, later: Self) {
        let ResendCounts { sent, already_sent, delivered, expired, sensitive, other } = later.counts;
        self.counts.sent += sent;
        self.counts.already_sent += already_sent;
        self.counts.delivered += delivered;
        self.counts.expired += expired;
        self.counts.sensitive += sensitive;
        self.counts.other += other;
        for warning in &later.warnings {
            self.warn(warning);
        }
        self.ids.extend(later.ids);
        self.subjects.extend(later.subjects);
        self.resent.extend(later.resent);
        self.resent.truncate(MAX_LISTED_RECIPIENTS);
        self.skipped.extend(later.skipped);
        self.skipped.truncate(MAX_LISTED_RECIPIENTS);
        self.next = later.next;
    }

    /// Adds the warnings about a copy for the email `listed`.
    fn warn_of(&mut self, sent: &Candidate<'_>, listed: MessageId) {
        if sent.first.id == listed && status::was_canceled(sent.first) && sent.first.copies.is_empty() {
            self.warn(WERE_CANCELED);
        }
        for recipient in sent.accepted_recipients() {
            match recipient.delivery.filter(|event| event.kind == DeliveryEventKind::Bounced) {
                None => self.warn(MAY_ARRIVE_TWICE),
                Some(bounce) if bounce.cause.is_none() => self.warn(BOUNCED_WITHOUT_CAUSE),
                Some(_) => {}
            }
        }
    }

    fn add_skipped(&mut self, skip: &ResendSkip) {
        let other_before = self.counts.other;
        self.counts.add_skipped(skip);
        // The count of other reasons does not say which they are.
        if self.counts.other > other_before {
            self.warn(&format!("an email is skipped because {skip}"));
        }
    }

    /// Adds a warning unless it is already there, or the page has `MAX_WARNINGS` warnings. The warnings that an email
    /// may arrive twice, may use the same provider, or may have to wait are added even beyond that limit.
    fn warn(&mut self, warning: &str) {
        let has_room =
            self.warnings.len() < MAX_WARNINGS || [MAY_ARRIVE_TWICE, SAME_PROVIDER, NO_PROVIDER_ON].contains(&warning);
        if has_room && !self.warnings.iter().any(|existing| existing == warning) {
            self.warnings.push(warning.to_owned());
        }
    }
}

impl ResendCounts {
    fn add_skipped(&mut self, skip: &ResendSkip) {
        match skip {
            ResendSkip::AlreadySent => self.already_sent += 1,
            ResendSkip::Delivered => self.delivered += 1,
            ResendSkip::Expired => self.expired += 1,
            ResendSkip::Sensitive => self.sensitive += 1,
            ResendSkip::NotAccepted
            | ResendSkip::Canceled
            | ResendSkip::CanceledByApplication
            | ResendSkip::NeedsRetry
            | ResendSkip::MaybeSent
            | ResendSkip::MayHaveArrived(_)
            | ResendSkip::NoEvents(_)
            | ResendSkip::Pending
            | ResendSkip::Suppressed
            | ResendSkip::Complained
            | ResendSkip::Changed
            | ResendSkip::Unreadable
            | ResendSkip::Refused(_) => self.other += 1,
        }
    }

    /// How many messages got no copy.
    pub(crate) fn skipped(&self) -> u64 {
        self.already_sent + self.delivered + self.expired + self.sensitive + self.other
    }
}

/// Unsent recipients get a copy only if the filter asks for them, and canceled ones only if it also names that status.
fn eligible(filter: &Filter) -> Eligible {
    if !filter.selects_unsent() {
        return Eligible::Accepted;
    }
    if filter.statuses.contains(&Status::Canceled) { Eligible::UnsentOrCanceled } else { Eligible::Unsent }
}

/// Warns if the copy may go through the same provider again, or if all its providers are off or draining. A process
/// that lacks the chain in its settings cannot tell which providers the copy can use.
fn provider_warning(
    sent: &Candidate<'_>,
    copy: &SentCopy,
    settings: &Settings,
    providers: &[ProviderStatus],
) -> Option<&'static str> {
    let chain = settings.chains.get(&copy.chain);
    let is_excluded = |name: &str| copy.not_through.as_deref() == Some(name);
    let is_in_chain = |name: &str| chain.is_none_or(|chain| chain.providers().any(|other| other == name));
    let recipients = sent.accepted_recipients();
    let avoidable = recipients.iter().filter(|recipient| !recipient.delivery.is_some_and(is_about_mailbox));
    let mut sent_by = avoidable.filter_map(|recipient| status::sending_provider(sent.first, recipient));
    if sent_by.any(|provider| !is_excluded(provider.as_str()) && is_in_chain(provider.as_str())) {
        return Some(SAME_PROVIDER);
    }

    let chain = chain?;
    let must_wait = chain.providers().all(|name| is_excluded(name) || is_off_or_draining(providers, name));
    must_wait.then_some(NO_PROVIDER_ON)
}

fn is_off_or_draining(providers: &[ProviderStatus], name: &str) -> bool {
    providers.iter().any(|state| state.provider.as_str() == name && state.mode != ProviderMode::On)
}

/// How many of the messages with these sizes go into the next group: at most `max`, but at least one.
fn group_length(sizes: &[usize], max: u64) -> usize {
    let max = usize::try_from(max).unwrap_or(usize::MAX).min(MAX_GROUP_MESSAGES);
    let mut bytes = 0;
    let fitting = sizes.iter().take(max).take_while(|size| {
        bytes += **size;
        bytes <= MAX_GROUP_BYTES
    });
    fitting.count().max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_is_limited_by_count_and_bytes_and_is_never_empty() {
        let half = MAX_GROUP_BYTES / 2;
        for (sizes, max, expected) in [
            (&[1; 300][..], u64::MAX, MAX_GROUP_MESSAGES),
            (&[1; 300][..], 7, 7),
            (&[half, half, 1][..], u64::MAX, 2),
            (&[MAX_GROUP_BYTES + 1, 1][..], u64::MAX, 1),
            (&[1, MAX_GROUP_BYTES][..], u64::MAX, 1),
        ] {
            assert_eq!(group_length(sizes, max), expected, "{sizes:?}");
        }
    }
}
