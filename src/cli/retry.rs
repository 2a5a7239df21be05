//! `postrider retry`.

use clap::Args;
use postrider_email::delivery;
use postrider_primitives::plural::counted;
use postrider_proto::v1::{MessageSelection, RetryMessagesRequest, RetryMessagesResponse, SkippedMessage, Status};
use serde_json::{Value, json};

use super::{
    CommandError, ExitStatus,
    bulk::{BulkOptions, Wording},
    connection::OperatorClient,
    output,
    selection::{Changed, SelectedMessages},
    status_output,
    values::status_name,
};

/// Retry failed messages.
///
/// These are the messages with a FAILED_ status. Their rounds are counted from zero again. The same message is sent to
/// the recipients that are not finished. Messages that may have arrived, were canceled or erased, or whose expire_at
/// has passed, are skipped. So is a sensitive email that has waited too long, unless its ID is the only one. For each ID
/// that is skipped, the cause is printed; if none is retried, the exit code is not 0.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider retry 01a231ab-bfb8-7e39-84bf-7aabb408eade
  postrider retry --provider primary --outcome MISCONFIGURED --dry-run")]
pub(super) struct Retry {
    /// Message IDs.
    #[arg(value_name = "MESSAGE_ID")]
    message_ids: Vec<String>,
    /// Every failed message.
    #[arg(long)]
    all: bool,
    /// Include those that may have arrived, and may then arrive twice.
    #[arg(long)]
    include_outcome_unknown: bool,
    #[command(flatten)]
    options: BulkOptions,
}

impl Retry {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        let selected = SelectedMessages::read(&self.options, &self.message_ids, self.all, delivery::Status::is_failed)?;
        let mut client = self.options.filter.connect(&self.options.service).await?;
        let preview = async |client: &mut OperatorClient, selection| {
            let answer = self.call(client, selection, true).await?;
            Ok(Changed { count: answer.count, ids: answer.message_ids })
        };
        let mut skipped: Vec<SkippedMessage> = Vec::new();
        let mut may_have_arrived = 0;
        let retry = async |client: &mut OperatorClient, selection, dry_run| {
            let answer = self.call(client, selection, dry_run).await?;
            skipped.extend(answer.skipped);
            may_have_arrived += answer.may_have_arrived;
            Ok(Changed { count: answer.count, ids: answer.message_ids })
        };
        let wording = Wording { verb: "Retry", describe: |count| format!("{count} will be retried") };
        let count = self.options.apply(selected, &mut client, wording, preview, retry).await?;
        self.print(count, &skipped)?;
        if may_have_arrived > 0 && self.message_ids.is_empty() {
            let messages = counted(may_have_arrived, "message", "messages");
            output::print_note(&format!(
                "skipped {messages} that may have arrived; add --include-outcome-unknown to risk duplicates"
            ))?;
        }
        self.exit_status(count, &skipped)
    }

    async fn call(
        &self,
        client: &mut OperatorClient,
        selection: MessageSelection,
        dry_run: bool,
    ) -> Result<RetryMessagesResponse, CommandError> {
        let include_outcome_unknown = self.include_outcome_unknown;
        // With `explain`, the response says why each message was skipped. That works only for a selection by IDs.
        let explain = !self.message_ids.is_empty();
        let from_list = self.message_ids.len() != 1;
        let request =
            RetryMessagesRequest { selection: Some(selection), dry_run, include_outcome_unknown, explain, from_list };
        Ok(client.retry_messages(self.options.service.request(request)).await?.into_inner())
    }

    fn print(&self, count: u64, skipped: &[SkippedMessage]) -> Result<(), CommandError> {
        let mut json = json!({ "count": count, "dry_run": self.options.dry_run });
        if !skipped.is_empty() {
            json["skipped"] = skipped.iter().map(skipped_json).collect();
        }
        let verb = if self.options.dry_run { "would be retried" } else { "will be retried" };
        self.options.format.print_line(&json, &format!("{count} {verb}\n"))?;
        skipped
            .iter()
            .try_for_each(|message| output::print_note(&format!("{}: {}", message.message_id, message.reason)))
    }

    /// Chooses the exit code. A filter that matches nothing is a success. With explicit IDs, every message must exist
    /// and at least one must be retried.
    fn exit_status(&self, count: u64, skipped: &[SkippedMessage]) -> Result<ExitStatus, CommandError> {
        // The service reports an ID that it does not know as a skipped message without a status.
        let unknown = skipped.iter().filter(|message| message.status() == Status::Unspecified).count();
        if unknown > 0 {
            return Err(CommandError::NotFound(format!("messages not found: {unknown}")));
        }
        if count > 0 || self.message_ids.is_empty() {
            return Ok(ExitStatus::Done);
        }
        skipped.iter().map(skipped_exit_status).max().ok_or_else(|| CommandError::other("no message was retried"))
    }
}

fn skipped_exit_status(skipped: &SkippedMessage) -> ExitStatus {
    match skipped.status() {
        Status::SuccessSent => ExitStatus::TooLate,
        status => status_output::exit_status(status),
    }
}

pub(super) fn skipped_json(skipped: &SkippedMessage) -> Value {
    let status = (skipped.status() != Status::Unspecified).then(|| status_name(skipped.status));
    json!({ "message_id": skipped.message_id, "status": status, "reason": skipped.reason })
}
