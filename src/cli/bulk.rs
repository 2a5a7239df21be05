//! `postrider cancel`, and what the commands that change many messages share.

use std::{collections::BTreeSet, slice};

use clap::{Args, builder::NonEmptyStringValueParser};
use postrider_primitives::plural::counted;
use postrider_proto::v1::{self, CancelEmailRequest, CancelEmailResponse, CancelMessagesRequest, GetStatusRequest};
use serde_json::json;
use tonic::{Code, Response, Status};

use super::{
    CommandError, ExitStatus, any_client,
    confirmation::Confirmation,
    connection::{ConnectionOptions, EmailClient, OperatorClient},
    filter::{FilterArgs, note_uncompared},
    output::{self, Format},
    selection::{BATCH_SIZE, Changed, Selected, SelectedMessages, ShownMessages, id_selection},
    status::{get_status_by_key, key_error},
    status_output,
    values::status_name,
};

/// The options that the commands share which change many messages.
#[derive(Debug, Args)]
pub(super) struct BulkOptions {
    /// Only count the messages.
    #[arg(long)]
    pub(super) dry_run: bool,
    #[command(flatten)]
    confirmation: Confirmation,
    #[command(flatten)]
    pub(super) format: Format,
    #[command(flatten)]
    pub(super) filter: FilterArgs,
    #[command(flatten)]
    pub(super) service: ConnectionOptions,
}

impl BulkOptions {
    /// Passes each batch of the selected messages to `call`, with whether it is a dry run, and returns the total of its
    /// counts. On a terminal, it first shows what `dry_run` finds, and asks. In a dry run for people, it shows the
    /// messages that a filter would change, on standard error.
    pub(super) async fn apply(
        &self,
        mut selected: SelectedMessages,
        client: &mut OperatorClient,
        Wording { verb, describe }: Wording,
        dry_run: impl AsyncFn(&mut OperatorClient, v1::MessageSelection) -> Result<Changed, CommandError>,
        mut call: impl AsyncFnMut(&mut OperatorClient, v1::MessageSelection, bool) -> Result<Changed, CommandError>,
    ) -> Result<u64, CommandError> {
        let mut preview = None;
        if self.needs_confirmation() {
            preview = selected.confirm(verb, &self.service, client, &dry_run).await?;
        }
        let mut shown = ShownMessages::default();
        let batches = run_batches(self.dry_run, describe, async || {
            let Some(batch) = selected.next_batch(&self.service, client).await? else { return Ok(None) };
            let changed = call(client, Selected::selection(&batch), self.dry_run).await?;
            changed.add_to(batch, &mut shown);
            Ok(Some(changed.count))
        });
        let count = batches.await?;
        for batch in selected.skipped.chunks(BATCH_SIZE) {
            call(client, Selected::selection(batch), true).await?;
        }
        if self.dry_run && !self.format.is_json() {
            output::prompt(&shown.tables())?;
        }
        note_uncompared(selected.uncompared_subjects)?;
        if let Some(preview) = preview {
            preview.note_left_out(&self.service, client, &dry_run).await?;
        }
        Ok(count)
    }

    pub(super) fn needs_confirmation(&self) -> bool {
        !self.dry_run && self.confirmation.is_needed()
    }
}

/// The words of an action.
pub(super) struct Wording {
    /// It starts the question, as in "Cancel 3 messages?".
    pub verb: &'static str,
    /// As for [`run_batches`].
    pub describe: fn(u64) -> String,
}

/// Cancel messages.
///
/// Waiting messages are canceled. A message that is being sent may still arrive, but no further attempt starts. With
/// IDs, the status of each message is printed; JSON output has one object per line. With filters, the matching messages
/// of every client are canceled, and their number is printed. On a terminal, it shows their subjects and asks first.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider cancel 01a231ab-bfb8-7e39-84bf-7aabb408eade
  postrider cancel --idempotency-key invoice-4711
  postrider cancel --subject 'Payment reminder' --scheduled excluded --dry-run
  postrider cancel --tag newsletter")]
pub(super) struct Cancel {
    /// Message IDs, as printed by `send`.
    #[arg(value_name = "MESSAGE_ID")]
    message_ids: Vec<String>,
    /// The idempotency key of the message, in place of its ID.
    ///
    /// This cancels it as its application does: that is final, and ends its copies too.
    #[arg(long, value_name = "KEY", value_parser = NonEmptyStringValueParser::new())]
    #[arg(conflicts_with_all = ["message_ids", "all"])]
    idempotency_key: Option<String>,
    /// Every unfinished message. Add --scheduled if some are.
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    options: BulkOptions,
}

impl Cancel {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        // A key stands for an ID, so it excludes filters too.
        let named = self.idempotency_key.as_ref().map_or(self.message_ids.as_slice(), slice::from_ref);
        let selected = SelectedMessages::read(&self.options, named, self.all, |status| !status.is_finished())?;
        if let Some(key) = &self.idempotency_key {
            return Box::pin(self.cancel_by_key(key)).await;
        }
        if self.message_ids.is_empty() || self.options.dry_run {
            self.cancel_all(selected).await
        } else {
            self.cancel_each(&self.message_ids).await
        }
    }

    /// A key is unique only within its client, so this finds only the caller's own message.
    async fn cancel_by_key(&self, key: &str) -> Result<ExitStatus, CommandError> {
        let service = &self.options.service;
        let mut client = service.connect().await?;
        if self.options.dry_run {
            let id = get_status_by_key(service, &mut client, key).await?.message_id;
            return self.cancel_all(SelectedMessages::ids(&[id])).await;
        }
        let mut operator = service.connect_as_operator().await?;
        let request = service.request(CancelEmailRequest { idempotency_key: key.to_owned(), ..Default::default() });
        let mut response = client.cancel_email(request).await.map_err(|status| key_error(&status))?.into_inner();
        let id = response.message_id.clone();
        // Only an operator ends a message that may have been sent.
        if response.status() == v1::Status::FailedOutcomeUnknown {
            response = self.cancel_one(&id, &mut client, &mut operator).await?;
        }
        self.report(&id, &response, &mut client, &mut operator).await
    }

    async fn cancel_each(&self, message_ids: &[String]) -> Result<ExitStatus, CommandError> {
        let mut client = self.options.service.connect().await?;
        let mut operator = self.options.service.connect_as_operator().await?;
        let mut worst = ExitStatus::Done;
        let mut first_failure = None;
        for id in message_ids {
            match self.cancel_one(id, &mut client, &mut operator).await {
                Ok(response) => worst = worst.max(self.report(id, &response, &mut client, &mut operator).await?),
                Err(status) => {
                    // Continue with the other messages. The first failure is returned at the end.
                    let failure = CommandError::from_status(&status).with_prefix(id);
                    if first_failure.is_none() {
                        first_failure = Some(failure);
                    } else {
                        output::print_note(&failure.to_string())?;
                    }
                }
            }
        }
        first_failure.map_or(Ok(worst), Err)
    }

    /// Cancels one message as an operator, or else as its application. That order keeps an operator whose key also sends
    /// from making a final cancellation, which would end the email's copies too.
    async fn cancel_one(
        &self,
        id: &str,
        client: &mut EmailClient,
        operator: &mut OperatorClient,
    ) -> Result<CancelEmailResponse, Status> {
        match self.cancel_as_operator(id, client, operator).await {
            Err(refusal) if refusal.code() == Code::PermissionDenied => {
                let request = CancelEmailRequest { message_id: id.to_owned(), ..Default::default() };
                client.cancel_email(self.options.service.request(request)).await.map(Response::into_inner)
            }
            answer => answer,
        }
    }

    async fn cancel_as_operator(
        &self,
        id: &str,
        client: &mut EmailClient,
        operator: &mut OperatorClient,
    ) -> Result<CancelEmailResponse, Status> {
        let request = CancelMessagesRequest { selection: Some(id_selection(vec![id.to_owned()])), dry_run: false };
        let count = operator.cancel_messages(self.options.service.request(request)).await?.into_inner().count;
        // `CancelMessages` returns only a count, so read the message's status separately.
        let message = Box::pin(self.read_status(id, client, operator)).await?;
        let was_sent = message.recipients.iter().all(|one| one.state() == v1::RecipientState::Accepted);
        if count > 0 && was_sent && !message.recipients.is_empty() {
            output::print_note(&format!("{id}: its automatic copy was canceled")).ok();
        }
        let results = message.recipients.iter().map(v1::RecipientStatus::result).chain([message.result()]);
        Ok(CancelEmailResponse {
            status: message.status,
            may_have_been_sent: postrider_proto::may_have_been_sent(message.status(), results),
            result: message.result,
            message_id: id.to_owned(),
        })
    }

    /// Prints what became of one message, and returns its exit code.
    async fn report(
        &self,
        id: &str,
        response: &CancelEmailResponse,
        client: &mut EmailClient,
        operator: &mut OperatorClient,
    ) -> Result<ExitStatus, CommandError> {
        let mut unsent = Some(Vec::new());
        if response.status() == v1::Status::SuccessSent {
            let message = Box::pin(self.status(id, client, operator)).await;
            unsent = message.map(|message| message.unsent_recipients);
        }
        self.print(id, response, unsent.as_deref())?;
        if response.result() == v1::EmailResult::Pending {
            let recipients = Box::pin(self.status(id, client, operator)).await.unwrap_or_default().recipients;
            let waiting = recipients.into_iter().filter(|recipient| recipient.result() == v1::EmailResult::Pending);
            for copy in BTreeSet::from_iter(waiting.filter_map(|one| Some(one.deciding_copy?.message_id))) {
                output::print_note(&format!("its copy is still on its way; to stop it: postrider cancel {copy}"))?;
            }
        }
        if status_output::exit_status(response.status()) == ExitStatus::NotSent
            && response.result() == v1::EmailResult::Unknown
        {
            // The exit code is about the message itself, so a copy with an unknown result does not count.
            let message = Box::pin(self.status(id, client, operator)).await;
            if message.is_none_or(|message| may_have_arrived_itself(&message)) {
                return Ok(ExitStatus::Failed);
            }
        }
        Ok(exit_status(response.status()))
    }

    /// The status of a message; `None` if it cannot be read, as with a key that may only send.
    async fn status(
        &self,
        id: &str,
        client: &mut EmailClient,
        operator: &mut OperatorClient,
    ) -> Option<v1::GetStatusResponse> {
        self.read_status(id, client, operator).await.ok()
    }

    async fn read_status(
        &self,
        id: &str,
        client: &mut EmailClient,
        operator: &mut OperatorClient,
    ) -> Result<v1::GetStatusResponse, Status> {
        let service = &self.options.service;
        match client
            .get_status(service.request(GetStatusRequest { message_id: id.to_owned(), ..Default::default() }))
            .await
        {
            Ok(response) => Ok(response.into_inner()),
            Err(refusal) => any_client::status(service, operator, id, &refusal).await,
        }
    }

    fn print(&self, id: &str, response: &CancelEmailResponse, unsent: Option<&[String]>) -> Result<(), CommandError> {
        let status = status_name(response.status);
        let may_have_been_sent = response.may_have_been_sent;
        let remark = match response.status() {
            v1::Status::SuccessSent if unsent.is_none() => "  it was sent to at least one recipient",
            v1::Status::SuccessSent => "  it was sent",
            v1::Status::Canceled | v1::Status::Expired if may_have_been_sent => {
                "  it may still arrive or have arrived, as `postrider show` explains"
            }
            _ if may_have_been_sent => "  it may have been sent; no further attempt starts",
            _ => "",
        };
        let mut json = json!({ "message_id": id, "status": status, "may_have_been_sent": may_have_been_sent });
        if let Some(unsent @ [_, ..]) = unsent {
            json["unsent_recipients"] = json!(unsent);
            let text = format!("{id}  PARTLY_SENT  not sent to {}\n", unsent.join(", "));
            return self.options.format.print_line(&json, &text);
        }
        self.options.format.print_line(&json, &format!("{id}  {status}{remark}\n"))
    }

    /// The command cancels by IDs, a page at a time. So the service gets the filter first, and can refuse one that selects
    /// scheduled messages by mistake.
    async fn check_scheduled(
        &self,
        selected: &mut SelectedMessages,
        client: &mut OperatorClient,
    ) -> Result<(), CommandError> {
        let Some(filter) = selected.filter() else { return Ok(()) };
        let untried = v1::Status::NotYetSent.into();
        if filter.scheduled == 0 && (filter.statuses.is_empty() || filter.statuses.contains(&untried)) {
            let filter = v1::MessageFilter { statuses: vec![untried], ..v1::MessageFilter::clone(filter) };
            let selection = v1::MessageSelection { selection: Some(v1::message_selection::Selection::Filter(filter)) };
            let request = CancelMessagesRequest { selection: Some(selection), dry_run: true };
            client.cancel_messages(self.options.service.request(request)).await?;
        }
        Ok(())
    }

    async fn cancel_all(&self, mut selected: SelectedMessages) -> Result<ExitStatus, CommandError> {
        let mut client = self.options.filter.connect(&self.options.service).await?;
        if let Some(filter) = selected.filter() {
            filter.includes_due = false;
        }
        self.check_scheduled(&mut selected, &mut client).await?;
        let unfinished = selected.clone();
        let selected = selected.preceded_by_awaiting_copies(&self.options.filter.read_by_acceptance()?);
        let dry_run = async |client: &mut OperatorClient, selection| {
            let request = CancelMessagesRequest { selection: Some(selection), dry_run: true };
            let answer = client.cancel_messages(self.options.service.request(request)).await?.into_inner();
            Ok(Changed { count: answer.count, ids: answer.message_ids })
        };
        let mut may_have_been_sent = 0;
        let cancel = async |client: &mut OperatorClient, selection, dry_run| {
            let request = CancelMessagesRequest { selection: Some(selection), dry_run };
            let answer = client.cancel_messages(self.options.service.request(request)).await?.into_inner();
            may_have_been_sent += answer.may_have_been_sent;
            Ok(Changed { count: answer.count, ids: answer.message_ids })
        };
        let wording = Wording { verb: "Cancel", describe: canceled_text };
        let count = self.options.apply(selected, &mut client, wording, dry_run, cancel).await?;

        let summary = if self.options.dry_run { format!("{count} would be canceled") } else { canceled_text(count) };
        let remark = if may_have_been_sent == 0 {
            String::new()
        } else {
            format!("; {may_have_been_sent} of them may have been sent")
        };
        let json = json!({ "count": count, "may_have_been_sent": may_have_been_sent, "dry_run": self.options.dry_run });
        self.options.format.print_line(&json, &format!("{summary}{remark}\n"))?;
        if may_have_been_sent > 0 && !self.options.dry_run {
            output::print_note("`postrider list --result unknown` shows those")?;
        }
        Box::pin(unfinished.note_due_left_out(&self.options.service, &mut client)).await?;
        Ok(ExitStatus::Done)
    }
}

/// Calls `next_batch` until it returns `None`, and returns the total number of messages that the batches changed. If a
/// batch fails, prints how many messages were changed before the failure. `describe` turns that number into a sentence.
pub(super) async fn run_batches(
    is_dry_run: bool,
    describe: fn(u64) -> String,
    mut next_batch: impl AsyncFnMut() -> Result<Option<u64>, CommandError>,
) -> Result<u64, CommandError> {
    let mut count = 0;
    loop {
        let changed = next_batch().await;
        output::clear_progress();
        if changed.is_err() && count > 0 && !is_dry_run {
            output::print_note(&format!("{}; run the same command again for the others", describe(count)))?;
        }
        let Some(changed) = changed? else { return Ok(count) };
        count += changed;
        output::show_progress(&format!("{count} so far …"));
    }
}

fn canceled_text(count: u64) -> String {
    counted(count, "was canceled", "were canceled")
}

/// Whether a recipient may have got the message itself, and not only a copy.
fn may_have_arrived_itself(message: &v1::GetStatusResponse) -> bool {
    message.recipients.iter().any(|recipient| {
        matches!(recipient.result(), v1::EmailResult::Unknown | v1::EmailResult::Delivered)
            && recipient.deciding_copy.is_none()
    })
}

/// The exit code for one message. With several messages, the command exits with the highest code.
fn exit_status(status: v1::Status) -> ExitStatus {
    match status {
        v1::Status::Canceled | v1::Status::Expired => ExitStatus::Done,
        v1::Status::SuccessSent => ExitStatus::TooLate,
        status => status_output::exit_status(status),
    }
}
