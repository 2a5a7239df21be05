//! Retries and cancels many messages, a batch at a time.
//!
//! A call that ends early has handled some of the messages, and can be retried. No address is logged.

use postrider_email::{
    delivery::{self, Unchanged},
    filter::Scheduled,
    message::{ClientId, MessageId},
};
use postrider_primitives::{boxed, plural::counted};
use postrider_store::{Actor, AuditAction, Change, Filter, Mode, RetryOptions};
use uuid::Uuid;

use super::{Error, Operator, Selection, audit::counts, selection::SelectedMessages};

/// A request to retry, cancel, confirm or release.
pub struct BulkRequest {
    pub selection: Selection,
    pub dry_run: bool,
    /// Whether a retry or a release includes messages that may have arrived.
    pub include_outcome_unknown: bool,
    /// Whether the IDs are a page of a list. Even a single one is then not an operator's choice of that message.
    pub is_from_list: bool,
    /// The messages that a dry run has counted, and that the operator has confirmed. The action then takes these, whether
    /// they still match or not, and no others.
    pub previewed: Option<Vec<MessageId>>,
}

/// How many messages a request has changed, or would change.
#[derive(Clone, Default)]
pub struct BulkCounts {
    pub messages: u64,
    /// How many of the messages may have been sent. Only canceling sets it.
    pub may_have_been_sent: u64,
    /// How many further messages a retry or a release has skipped, because they may have arrived.
    pub skipped: u64,
    /// How many further messages a release has failed, because they are sensitive and their longest wait is over.
    pub too_old: u64,
    /// How many messages a filter by subject has left out, because it could not compare them.
    pub uncompared_subjects: u64,
    /// The messages that it has changed or would change.
    pub changed: Vec<MessageId>,
}

impl BulkCounts {
    /// Notes a message for the preview.
    pub(super) fn note_changed(&mut self, id: Uuid) {
        self.changed.extend(MessageId::from_uuid(id).ok());
    }

    pub(super) fn add(&mut self, id: Uuid) {
        self.messages += 1;
        self.note_changed(id);
    }
}

/// A message that the request names by ID, and that the action skips.
pub struct SkippedMessage {
    pub id: MessageId,
    /// `None` if there is no such message.
    pub status: Option<delivery::Status>,
    pub reason: &'static str,
}

impl BulkRequest {
    pub fn new(selection: Selection) -> Self {
        Self { selection, dry_run: false, include_outcome_unknown: false, is_from_list: false, previewed: None }
    }

    pub fn is_preview_of_ids(&self) -> bool {
        self.dry_run && matches!(self.selection, Selection::Ids(_))
    }

    pub(super) fn mode(&self) -> Mode {
        if self.dry_run { Mode::DryRun } else { Mode::Write }
    }
}

impl Operator {
    /// Retries messages. A dry run only counts them.
    #[boxed]
    pub async fn retry(&self, actor: &Actor, request: BulkRequest) -> Result<BulkCounts, Error> {
        let retry = self.retry_options(&request);
        let (selected, mut target) = self.select(request, delivery::Status::is_failed).await?;
        if retry.mode == Mode::DryRun {
            return self.retry_selected(selected, retry).await;
        }
        if retry.include_outcome_unknown {
            target.description += ", including unknown outcomes";
        }
        let entry = self.begin_audit(actor, AuditAction::RetryMessages, target).await?;
        let retried = self.retry_selected(selected, retry).await;
        entry.close(retried, |counts| format!("{} retried", counts.messages)).await
    }

    fn retry_options(&self, request: &BulkRequest) -> RetryOptions {
        let BulkRequest { ref selection, include_outcome_unknown, is_from_list, .. } = *request;
        let include_too_old = !is_from_list && matches!(selection, Selection::Ids(ids) if ids.len() == 1);
        RetryOptions { include_outcome_unknown, include_too_old, longest_wait: self.longest_wait, mode: request.mode() }
    }

    /// The messages that a request names by ID and that cannot be retried, each with the cause.
    #[boxed]
    pub async fn not_retryable(&self, request: &BulkRequest) -> Result<Vec<SkippedMessage>, Error> {
        let Selection::Ids(ids) = &request.selection else { return Ok(Vec::new()) };
        let own_ids = self.without_aliases(ids).await?;
        let dry_run = RetryOptions { mode: Mode::DryRun, ..self.retry_options(request) };
        let changes = self.store.outbox.retry(&own_ids, dry_run).await?;
        Ok(skipped_messages(ids, &own_ids, &changes, why_not_retried))
    }

    async fn retry_selected(&self, mut selected: SelectedMessages, retry: RetryOptions) -> Result<BulkCounts, Error> {
        let RetryOptions { include_outcome_unknown, mode, .. } = retry;
        let mut total = BulkCounts::default();
        while let Some(ids) = self.next_batch(&mut selected, &mut total).await? {
            for change in self.store.outbox.retry(&ids, retry).await? {
                if change.is_applied() {
                    total.add(change.id);
                }
                total.skipped += u64::from(change.skipped_for() == Some(Unchanged::MayHaveArrived));
                if let Some(lane) = change.lane.filter(|_| change.is_applied() && mode == Mode::Write) {
                    // Tell the dispatchers that the lane has due messages.
                    self.notifier.accepted(lane, change.now);
                }
            }
        }
        if mode == Mode::Write {
            tracing::info!(count = total.messages, include_outcome_unknown, "messages are tried again");
        }
        Ok(total)
    }

    /// Cancels messages. A dry run only counts them.
    #[boxed]
    pub async fn cancel(&self, actor: &Actor, request: BulkRequest) -> Result<BulkCounts, Error> {
        let mode = request.mode();
        let mut awaiting = SelectedMessages::Nothing;
        if let (Selection::Filter(filter), None) = (&request.selection, &request.previewed) {
            self.refuse_unclear_schedule(filter).await?;
            // These come first. Otherwise a copy could be made after the waiting ones were canceled.
            if let Some(filter) = filter.awaiting_copy() {
                awaiting = SelectedMessages::matching(filter, |status| status == delivery::Status::SuccessSent);
            }
        }
        let (unfinished, target) = self.select(request, |status| !status.is_finished()).await?;
        if mode == Mode::DryRun {
            return self.cancel_selected([awaiting, unfinished], None, mode).await;
        }
        let entry = self.begin_audit(actor, AuditAction::CancelMessages, target).await?;
        let canceled = self.cancel_selected([awaiting, unfinished], None, mode).await;
        if let Ok(total) = &canceled {
            tracing::info!(count = total.messages, "messages were canceled");
        }
        entry.close(canceled, describe_canceled).await
    }

    /// Cancels messages of one client as that application does. Those of others do not count.
    #[boxed]
    pub async fn cancel_own(
        &self,
        actor: &Actor,
        client: &ClientId,
        mut request: BulkRequest,
    ) -> Result<BulkCounts, Error> {
        let mode = request.mode();
        let mut finished = SelectedMessages::Nothing;
        if let Selection::Filter(filter) = &mut request.selection {
            filter.client = Some(client.clone());
            self.refuse_unclear_schedule(filter).await?;
            // Who clears a backlog does not mean last week's bounced invoices, which support may still send again.
            if filter.names_occasion() {
                finished = SelectedMessages::matching(Filter::clone(filter), delivery::Status::is_finished);
            }
        }
        let (unfinished, target) = self.select(request, |status| !status.is_finished()).await?;
        if mode == Mode::DryRun {
            return self.cancel_selected([unfinished], Some(client), mode).await;
        }
        let entry = self.begin_audit(actor, AuditAction::CancelMessages, target).await?;
        // The finished ones come last, since they take longer to find, and none of them is about to leave.
        let canceled = self.cancel_selected([unfinished, finished], Some(client), mode).await;
        entry.close(canceled, describe_canceled).await
    }

    async fn refuse_unclear_schedule(&self, filter: &Filter) -> Result<(), Error> {
        if filter.is_unclear_about_scheduled()
            && let scheduled @ 1.. = self.count_scheduled(filter).await?
        {
            let cause = format!(
                "is needed, since the filter also selects {} scheduled for later; nothing was canceled; say whether \
                 scheduled messages are left out (--scheduled excluded) or canceled too (--scheduled included)",
                counted(scheduled, "message that is", "messages that are")
            );
            return Err(Error::invalid("selection.filter.scheduled", cause));
        }
        Ok(())
    }

    /// How many messages wait for their `send_at`, and meet the other conditions of a filter.
    #[boxed]
    pub async fn count_scheduled(&self, filter: &Filter) -> Result<u64, Error> {
        let scheduled = Filter { scheduled: Some(Scheduled::Only), ..filter.clone() };
        // Such a message has no copy, so even a filter by result can name its status.
        let statuses = scheduled.statuses_among(|status| status == delivery::Status::NotYetSent);
        if statuses.is_empty() {
            return Ok(0);
        }
        let selected = SelectedMessages::matching(Filter { statuses, ..scheduled }, delivery::Status::is_queued);
        Ok(self.cancel_selected([selected], None, Mode::DryRun).await?.messages)
    }

    /// Cancels them as their `owner` does, or else as an operator.
    async fn cancel_selected<const N: usize>(
        &self,
        selections: [SelectedMessages; N],
        owner: Option<&ClientId>,
        mode: Mode,
    ) -> Result<BulkCounts, Error> {
        let mut total = BulkCounts::default();
        for mut selected in selections {
            while let Some(ids) = self.next_batch(&mut selected, &mut total).await? {
                let canceled = match owner {
                    Some(client) => self.store.outbox.cancel_own(&ids, client, mode).await?,
                    None => self.store.outbox.cancel_many(&ids, mode).await?,
                };
                for (id, may_have_been_sent) in canceled {
                    total.add(id);
                    total.may_have_been_sent += u64::from(may_have_been_sent);
                }
            }
        }
        Ok(total)
    }
}

/// Names those of the `given` IDs that an action has skipped. `own_ids` are the same IDs without aliases.
pub(super) fn skipped_messages(
    given: &[MessageId],
    own_ids: &[MessageId],
    changes: &[Change],
    explain: fn(&Change, Unchanged) -> &'static str,
) -> Vec<SkippedMessage> {
    let skipped = given.iter().zip(own_ids).filter_map(|(&id, own_id)| {
        let Some(change) = changes.iter().find(|change| change.id == own_id.as_uuid()) else {
            return Some(SkippedMessage { id, status: None, reason: "there is no such message" });
        };
        Some(SkippedMessage {
            id,
            status: Some(change.message.row.status),
            reason: explain(change, change.skipped_for()?),
        })
    });
    skipped.collect()
}

fn why_not_retried(change: &Change, cause: Unchanged) -> &'static str {
    use delivery::Status::{Canceled, Expired, RequiredResend, SuccessSent};
    let history = change.message.history();
    match (cause, change.message.row.status) {
        (_, SuccessSent) if !history.recipients().all(|recipient| history.is_accepted(recipient)) => {
            "it was partly sent, and is finished; unless it is sensitive, send it again to the others \
             (postrider resend ID --to ADDRESS)"
        }
        (_, SuccessSent) => "it was sent",
        (_, Canceled) => "it was canceled",
        (_, Expired) => "it has expired",
        _ if change.message.row.is_held() => {
            "it has not failed, and is held because the database was restored (postrider release)"
        }
        (_, RequiredResend) => {
            "it has not failed, and is still to be sent; after a repair of the provider of its last attempt, \
             end its backoff (postrider providers set NAME on, 3 minutes or more after that attempt)"
        }
        (Unchanged::MayHaveArrived, _) => {
            "it may have been sent; set include_outcome_unknown (--include-outcome-unknown) to risk a duplicate"
        }
        (Unchanged::TooOld, _) => "it is sensitive, and has waited too long; retry it alone to send it all the same",
        (Unchanged::Canceled, _) => "it was canceled, or its content is gone",
        (Unchanged::Replaced, _) => "a later copy replaces it",
        (Unchanged::Expired, _) => "its expire_at has passed",
        _ => "it has not failed, and is still to be sent",
    }
}

fn describe_canceled(total: &BulkCounts) -> String {
    counts(&[(total.messages, "canceled"), (total.may_have_been_sent, "may have been sent")])
}
