//! Lists who gets a copy when the emails that did not arrive are sent again, who is skipped, and what can be done for
//! those.
//!
//! An email can have several faults: one that was canceled may also be sensitive. So the step comes from a dry run of
//! a single resend, and not only from the reason for the skip.

use std::time::Duration;

use postrider_email::{
    delivery::{BounceReason, DeliveryEvent, Status, SuppressionReason},
    message::{EmailAddress, MessageId, RecipientIndex},
};
use postrider_store::{DeliveryFilter, Filter, ListQuery, MessageStatus, Summary};

use super::{
    BulkResendPage, BulkResendRequest, InPlaceOf, ResendPlan, ResendRequest, ResendResult,
    exclusive::{Candidate, SentCopy, may_have_been_sent},
    skip::ResendSkip,
};
use crate::{
    list::{Detail, ListRow},
    operator::{Error, Operator, ResendRefusal},
    status,
};

/// The maximum length of each of the two lists.
pub const MAX_LISTED_RECIPIENTS: usize = 100;

/// How long a resend looks for later emails, of which it only warns.
pub(super) const LATER_EMAILS_TIMEOUT: Duration = Duration::from_secs(8);

pub(super) const LATER_EMAILS_UNKNOWN: &str =
    "not all recipients could be checked for a later email with the same subject";

/// A recipient that gets a copy of the message `id`.
pub struct ResentRecipient {
    pub id: MessageId,
    pub address: EmailAddress,
    /// In a dry run, the subject as lists show it.
    pub subject: String,
    /// The provider that the copy avoids.
    pub not_through: Option<String>,
    /// In a dry run, a later email with the same subject that was delivered to the recipient.
    pub later_email: Option<MessageId>,
}

/// A recipient that gets no copy of the message `id`, which is the latest try for that person.
pub struct SkippedRecipient {
    pub id: MessageId,
    pub address: EmailAddress,
    /// A sentence without its full stop.
    pub reason: String,
    pub step: ResendStep,
    /// See [`ResentRecipient::later_email`].
    pub later_email: Option<MessageId>,
}

/// What an operator can do for a skipped recipient.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResendStep {
    /// Send this one message again, to the recipient or to a corrected address.
    Resend,
    UnsuppressAndResend,
    Retry,
    UnsuppressAndRetry,
    /// Cancel the failed message, if its copy takes its place.
    Cancel,
    /// Run the bulk resend again once the reason is gone.
    ResendLater,
    /// Only the application can send another email.
    AskApplication,
    /// The email has arrived or is not wanted, as its history shows.
    ReadHistory,
}

impl Operator {
    /// Adds the recipients of a candidate to the lists of the page, as far as those have room.
    pub(super) async fn list_recipients(
        &self,
        row: &ListRow,
        candidate: &Candidate<'_>,
        result: &Result<SentCopy, ResendSkip>,
        request: &BulkResendRequest,
        page: &mut BulkResendPage,
    ) {
        let first = candidate.first;
        // Another resend has just sent it a copy.
        if matches!(result, Err(ResendSkip::AlreadySent)) && !first.status.is_failed() {
            return;
        }
        for (index, recipient) in candidate.requested_recipients() {
            let address = recipient.address.clone();
            let skip = match result {
                Ok(copy) if copy.recipients.contains(&index) => {
                    page.resent.push(ResentRecipient {
                        id: row.summary.id,
                        address,
                        subject: row.summary.subject.clone().unwrap_or_default(),
                        not_through: copy.not_through.clone(),
                        later_email: None,
                    });
                    continue;
                }
                _ if candidate.skips.contains_key(&index) => &candidate.skips[&index],
                _ if recipient.delivery.is_some_and(DeliveryEvent::is_dropped_for_complaint) => &ResendSkip::Complained,
                // Every other reason applies to the whole message.
                Ok(_) => &ResendSkip::Suppressed,
                Err(skip) => skip,
            };
            if request.filter.is_not_arrived() && !request.omits_skipped && page.skipped.len() < MAX_LISTED_RECIPIENTS {
                // Copies may be stored already, so an error must not fail the call.
                let advice = Box::pin(self.advise(first, index, &address, skip)).await;
                let (reason, step) = advice.unwrap_or_else(|_| (reason(skip), ResendStep::ResendLater));
                page.skipped.push(SkippedRecipient { id: first.id, address, reason, step, later_email: None });
            }
        }
        page.resent.truncate(if request.omits_resent { 0 } else { MAX_LISTED_RECIPIENTS });
    }

    /// Sets `later_email` for the listed recipients. The application may have sent the email again by itself.
    pub(super) async fn find_later_emails(&self, page: &mut BulkResendPage) -> Result<(), Error> {
        let resent = page.resent.iter_mut().map(|to| (to.id, &to.address, &mut to.later_email));
        let skipped = page.skipped.iter_mut().map(|to| (to.id, &to.address, &mut to.later_email));
        let listed = Vec::from_iter(resent.chain(skipped));
        let messages = self.store.outbox.summaries(&Vec::from_iter(listed.iter().map(|(id, ..)| *id))).await?;
        for (id, address, later_email) in listed {
            let Some(first) = messages.get(&id) else { continue };
            *later_email = self.later_emails(first, address).await?.first().copied();
        }
        Ok(())
    }

    /// Sets `later_emails` for a single resend, and warns of those that the recipients of the copy have got.
    pub(super) async fn warn_of_later_emails(&self, first: &MessageStatus, resent: &mut ResendResult) {
        let search = Box::pin(self.later_emails_of_recipients(first));
        let Ok(Ok(found)) = tokio::time::timeout(LATER_EMAILS_TIMEOUT, search).await else {
            resent.plan.warnings.push(LATER_EMAILS_UNKNOWN.to_owned());
            return;
        };
        for (address, id) in found.iter().filter(|(address, _)| resent.plan.counts_for.contains(address)) {
            let address = address.as_str();
            resent.plan.warnings.push(format!("a later email with this subject was delivered to {address}: {id}"));
        }
        resent.later_emails = found;
    }

    /// Leaves out the copies of the message, which have a warning of their own.
    async fn later_emails_of_recipients(&self, first: &MessageStatus) -> Result<Vec<(EmailAddress, MessageId)>, Error> {
        let mut found = Vec::new();
        let Some(summary) = self.store.outbox.summaries(&[first.id]).await?.remove(&first.id) else { return Ok(found) };
        for address in &first.recipients {
            let later = self.later_emails(&summary, address).await?.into_iter().find(|id| !first.copies.contains(id));
            found.extend(later.map(|id| (address.clone(), id)));
        }
        Ok(found)
    }

    /// The later emails with the same subject that were delivered to the address, newest first. Last week's lesson is
    /// not later, even if it was scheduled after this week's.
    async fn later_emails(&self, first: &Summary, address: &EmailAddress) -> Result<Vec<MessageId>, Error> {
        if first.subject.is_none() {
            return Ok(Vec::new());
        }
        let filter = Filter {
            statuses: vec![Status::SuccessSent],
            recipient: Some(address.as_str().to_owned()),
            subject: first.subject.clone(),
            accepted_after: Some(first.accepted_at),
            delivery: Some(DeliveryFilter::Arrived),
            ..Filter::default()
        };
        let query = ListQuery { filter, search: None };
        let found = self.list_messages(&query, Detail::Summaries, None, Some(MAX_LISTED_RECIPIENTS)).await?;
        let later = found
            .messages
            .iter()
            .map(|row| &row.summary)
            .filter(|later| later.id != first.id && later.subject == first.subject)
            .filter(|later| later.due_since >= first.due_since);
        Ok(later.map(|later| later.id).collect())
    }

    /// Returns the reason and the step for a skipped recipient.
    async fn advise(
        &self,
        first: &MessageStatus,
        index: RecipientIndex,
        address: &EmailAddress,
        skip: &ResendSkip,
    ) -> Result<(String, ResendStep), Error> {
        match skip {
            ResendSkip::AlreadySent => return Ok((reason(skip), ResendStep::Cancel)),
            ResendSkip::Unreadable => return Ok((reason(skip), ResendStep::AskApplication)),
            ResendSkip::Delivered | ResendSkip::CanceledByApplication => {
                return Ok((reason(skip), ResendStep::ReadHistory));
            }
            _ => {}
        }
        let entries = self.find_suppressions(&first.client, std::slice::from_ref(address)).await?;
        let (mut reason, step) = self.choose_step(first, index, address, skip, !entries.is_empty()).await?;
        // The step may remove the entry, so the operator must know what it is.
        if entries.iter().any(|entry| entry.reason == SuppressionReason::Complaint) {
            reason += "; the recipient has marked an email as spam (a complaint)";
        }
        Ok((reason, step))
    }

    async fn choose_step(
        &self,
        first: &MessageStatus,
        index: RecipientIndex,
        address: &EmailAddress,
        skip: &ResendSkip,
        is_suppressed: bool,
    ) -> Result<(String, ResendStep), Error> {
        let can_retry = is_reached_by_retry(first, index);
        let retry = if is_suppressed { ResendStep::UnsuppressAndRetry } else { ResendStep::Retry };
        if let Some(refusal) = self.single_refusal(first, address).await? {
            let step = match refusal {
                ResendRefusal::Sensitive if can_retry => return Ok((reason(&ResendSkip::Sensitive), retry)),
                ResendRefusal::Sensitive | ResendRefusal::ContentGone => ResendStep::AskApplication,
                _ => ResendStep::ResendLater,
            };
            return Ok((refusal.to_string(), step));
        }
        let step = match skip {
            ResendSkip::Refused(_) => ResendStep::ResendLater,
            ResendSkip::NeedsRetry | ResendSkip::MaybeSent if can_retry => retry,
            _ if is_suppressed => ResendStep::UnsuppressAndResend,
            _ => ResendStep::Resend,
        };
        if *skip != ResendSkip::MaybeSent && may_have_been_sent(first, &[index]) {
            return Ok((format!("{}; {}", reason(skip), reason(&ResendSkip::MaybeSent)), step));
        }
        Ok((reason(skip), step))
    }

    /// Why a single resend to this recipient would be refused, apart from the suppression list.
    async fn single_refusal(&self, first: &MessageStatus, to: &EmailAddress) -> Result<Option<ResendRefusal>, Error> {
        let request = ResendRequest {
            id: first.id,
            to: Some(to.clone()),
            in_place_of: InPlaceOf::Unstated,
            not_through: None,
            idempotency_key: String::new(),
            remove_suppression: false,
            dry_run: true,
            may_operate: true,
        };
        let _memory = self.reserve_content(&[first.id]).await?;
        match self.prepare_copy(first, &request, &ResendPlan::new(first, Some(to))).await {
            Ok(_) => Ok(None),
            Err(Error::Resend(refusal)) => Ok(Some(refusal)),
            Err(error) => Err(error),
        }
    }
}

/// Whether the email has bounced for a reason that no other provider can avoid.
pub(super) fn is_about_mailbox(event: &DeliveryEvent) -> bool {
    event.bounce.is_some_and(|bounce| matches!(bounce.reason, BounceReason::NoSuchAddress | BounceReason::MailboxFull))
}

/// Whether a plain retry is possible, goes to this recipient, and duplicates no copy.
fn is_reached_by_retry(first: &MessageStatus, index: RecipientIndex) -> bool {
    matches!(first.status, Status::FailedNotRetryable | Status::FailedRetriesExhausted)
        && !first.forbids_retry
        && first.copies.is_empty()
        && status::retried_recipients(first).iter().any(|(retried, _)| *retried == index)
}

/// The reason alone. The text of a [`ResendSkip`] may include advice, which the step replaces.
fn reason(skip: &ResendSkip) -> String {
    let text = match skip {
        ResendSkip::AlreadySent => "it has a copy, but is still listed as failed",
        ResendSkip::Canceled => "it was canceled",
        ResendSkip::Expired => "it has expired, and may be out of date",
        ResendSkip::NeedsRetry => "it has failed, and only some of its recipients can get a copy",
        ResendSkip::MaybeSent => "it may have been sent, and would then arrive twice",
        other => return other.to_string(),
    };
    text.to_owned()
}
