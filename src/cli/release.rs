//! `postrider release`.

use clap::Args;
use postrider_email::delivery::Status;
use postrider_primitives::plural::counted;
use postrider_proto::v1::{MessageSelection, ReleaseRestoredMessagesRequest, ReleaseRestoredMessagesResponse};
use serde_json::json;

use super::{
    CommandError, ExitStatus,
    bulk::{BulkOptions, Wording},
    connection::OperatorClient,
    output,
    selection::{Changed, SelectedMessages},
};

/// Send the emails that are held because the database was restored.
///
/// They may have been sent or canceled since the backup, so first confirm or cancel those. Without IDs or filters, it
/// releases all. Emails with HOLD stay held, and sensitive emails that have waited too long fail.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider release --dry-run
  postrider release --of-client shop
  postrider release --include-outcome-unknown")]
pub(super) struct Release {
    /// Message IDs.
    #[arg(value_name = "MESSAGE_ID")]
    message_ids: Vec<String>,
    /// Every held message, as without a selection.
    #[arg(long)]
    all: bool,
    /// Include those with HOLD, which may then arrive twice.
    #[arg(long)]
    include_outcome_unknown: bool,
    #[command(flatten)]
    options: BulkOptions,
}

impl Release {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        let service = &self.options.service;
        let all = self.all || self.message_ids.is_empty();
        let mut selected = SelectedMessages::read(&self.options, &self.message_ids, all, Status::is_queued)?;
        if let Some(filter) = selected.filter() {
            filter.held = true;
        }
        let mut client = self.options.filter.connect(service).await?;
        let preview = async |client: &mut OperatorClient, selection| {
            let answer = self.call(client, selection, true).await?;
            Ok(Changed { count: answer.count.unsigned_abs(), ids: answer.message_ids })
        };
        let mut still_held = 0;
        let mut too_old = 0;
        let release = async |client: &mut OperatorClient, selection, dry_run| {
            let answer = self.call(client, selection, dry_run).await?;
            still_held += answer.still_held;
            too_old += answer.too_old;
            Ok(Changed { count: answer.count.unsigned_abs(), ids: answer.message_ids })
        };
        let wording = Wording { verb: "Release", describe: |count| format!("{count} released") };
        let count = self.options.apply(selected, &mut client, wording, preview, release).await?;
        self.print(count, still_held, too_old)?;
        Ok(ExitStatus::Done)
    }

    async fn call(
        &self,
        client: &mut OperatorClient,
        selection: MessageSelection,
        dry_run: bool,
    ) -> Result<ReleaseRestoredMessagesResponse, CommandError> {
        let include_outcome_unknown = self.include_outcome_unknown;
        let request = ReleaseRestoredMessagesRequest { selection: Some(selection), dry_run, include_outcome_unknown };
        Ok(client.release_restored_messages(self.options.service.request(request)).await?.into_inner())
    }

    fn print(&self, count: u64, still_held: u64, too_old: u64) -> Result<(), CommandError> {
        let dry_run = self.options.dry_run;
        let json = json!({ "count": count, "still_held": still_held, "too_old": too_old, "dry_run": dry_run });
        let result = if dry_run { "would be released" } else { "released" };
        self.options.format.print_line(&json, &format!("{count} {result}\n"))?;
        if still_held > 0 {
            let emails = counted(still_held, "email with HOLD stays", "emails with HOLD stay");
            output::print_note(&format!(
                "{emails} held; confirm or cancel those that were sent, then add --include-outcome-unknown"
            ))?;
        }
        if too_old > 0 {
            let emails = counted(too_old, "sensitive email fails", "sensitive emails fail");
            output::print_note(&format!("{emails} instead, since retry.longest_wait is over"))?;
        }
        Ok(())
    }
}
