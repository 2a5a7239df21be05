//! `postrider confirm`.

use clap::Args;
use postrider_operations::operator::is_confirmed_by_filter;
use postrider_proto::v1::{ConfirmMessagesRequest, ConfirmMessagesResponse, MessageSelection};
use serde_json::json;

use super::{
    CommandError, ExitStatus,
    bulk::{BulkOptions, Wording},
    connection::OperatorClient,
    output,
    retry::skipped_json,
    selection::{Changed, SelectedMessages},
};

/// Record that messages with an unknown outcome were sent.
///
/// Use it when the provider's log or support shows that. The result becomes SENT, and a later bounce still counts. It
/// applies to the recipients who may have got the email, and not to a message that awaits its retry. If IDs are given
/// and none is confirmed, the exit code is not 0.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider confirm 01a231ab-bfb8-7e39-84bf-7aabb408eade --note 'ticket 4711'
  postrider confirm --status FAILED_OUTCOME_UNKNOWN --provider primary --dry-run")]
pub(super) struct Confirm {
    /// Message IDs.
    #[arg(value_name = "MESSAGE_ID")]
    message_ids: Vec<String>,
    /// Every message that can be confirmed.
    #[arg(long)]
    all: bool,
    /// How you know, such as the provider's ticket.
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    note: String,
    #[command(flatten)]
    options: BulkOptions,
}

impl Confirm {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        let BulkOptions { service, dry_run, format, .. } = &self.options;
        let selected = SelectedMessages::read(&self.options, &self.message_ids, self.all, is_confirmed_by_filter)?;
        let mut client = self.options.filter.connect(service).await?;
        let preview = async |client: &mut OperatorClient, selection| {
            let answer = self.call(client, selection, true).await?;
            Ok(Changed { count: answer.count, ids: answer.message_ids })
        };
        let mut skipped = Vec::new();
        let confirm = async |client: &mut OperatorClient, selection, dry_run| {
            let answer = self.call(client, selection, dry_run).await?;
            // A filter is applied by IDs too, and may match many messages that nobody has asked about.
            skipped.extend(answer.skipped.into_iter().filter(|_| !self.message_ids.is_empty()));
            Ok(Changed { count: answer.count, ids: answer.message_ids })
        };
        let wording = Wording { verb: "Confirm", describe: |count| format!("{count} confirmed") };
        let count = self.options.apply(selected, &mut client, wording, preview, confirm).await?;
        let result = if *dry_run { "would be confirmed" } else { "confirmed" };
        let mut json = json!({ "count": count, "dry_run": dry_run });
        if !skipped.is_empty() {
            json["skipped"] = skipped.iter().map(skipped_json).collect();
        }
        format.print_line(&json, &format!("{count} {result}\n"))?;
        for message in &skipped {
            output::print_note(&format!("{}: {}", message.message_id, message.reason))?;
        }
        if count == 0 && !self.message_ids.is_empty() {
            return Err(CommandError::other("no message was confirmed"));
        }
        Ok(ExitStatus::Done)
    }

    async fn call(
        &self,
        client: &mut OperatorClient,
        selection: MessageSelection,
        dry_run: bool,
    ) -> Result<ConfirmMessagesResponse, CommandError> {
        let request = ConfirmMessagesRequest { selection: Some(selection), dry_run, note: self.note.clone() };
        Ok(client.confirm_messages(self.options.service.request(request)).await?.into_inner())
    }
}
