//! `postrider resend`: defines the options, and resends a single message. `resend_matching.rs` resends by filter.

use std::time::Duration;

use clap::Args;
use postrider_proto::v1::{MessageFilter, ResendMessageRequest, ResendMessageResponse, ResendMessagesRequest};
use postrider_server::contract::from_proto::has_condition;
use serde_json::{Value, json};

use super::{
    CommandError, ExitStatus,
    confirmation::{self, Confirmation},
    connection::{ConnectionOptions, OperatorClient},
    filter::{FilterArgs, not_blank},
    output::{self, Format},
    resend_matching::ResendMatching,
    show::field_line,
    suppressions::entry_json,
    values::{enum_name, or_null, time_text},
};

/// The maximum number of calls to `ResendMessage` while the service is unavailable.
const MAX_ATTEMPTS: u32 = 3;

const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Send a copy of one message, or of all that match.
///
/// A copy is a separate message of the same client. With an ID: if the first message has failed and the copy takes its
/// place, the first is canceled. On a terminal, it asks first if only some of the recipients were not reached.
///
/// With filters, a copy goes to each matching recipient that a provider has accepted, unless its latest event is a
/// delivery. Nobody gets another copy unless the last has not arrived, so the command can be run again. On a
/// terminal, it counts and asks first.
///
/// With --result not-arrived or --delivery not-arrived, the copies go to the recipients with that result. It lists them,
/// and says what to do for those that it skips. --delivery unsent selects only the unsent ones.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider resend 01a231ab-bfb8-7e39-84bf-7aabb408eade --dry-run
  postrider resend 01a231ab-bfb8-7e39-84bf-7aabb408eade --to ada@example.org --in-place-of adda@example.org
  postrider resend --delivery not-arrived --subject invoice --since 1d
  postrider resend --provider primary --delivery none --since 3h --dry-run")]
pub(super) struct Resend {
    /// The message ID.
    message_id: Option<String>,
    /// Send it to this address alone.
    ///
    /// Nobody in To, Cc or Bcc gets a copy. Unless it is a recipient of the message, this needs the scope operate, and
    /// either --in-place-of or --extra.
    #[arg(long, value_name = "ADDRESS", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    to: Option<String>,
    /// The recipient whose address --to corrects.
    #[arg(long, value_name = "ADDRESS", requires = "to", value_parser = not_blank)]
    in_place_of: Option<String>,
    /// Let the copy count for nobody, such as one to yourself.
    #[arg(long, requires = "to", conflicts_with = "in_place_of")]
    extra: bool,
    /// Send through any provider but this one.
    ///
    /// With filters, the default is the provider that has sent the first message, if the chain has another. With
    /// --delivery not-arrived, that provider is avoided only if it was at fault. With
    /// the ID of a copy, it is the provider that this copy avoids.
    #[arg(long, value_name = "PROVIDER", value_parser = not_blank)]
    not_through: Option<String>,
    /// Take the recipients off the suppression list first.
    ///
    /// This needs the scope operate.
    #[arg(long)]
    remove_suppression: bool,
    /// Commands with the same key send one copy.
    #[arg(long, value_name = "KEY", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    idempotency_key: Option<String>,
    /// Only show what would happen.
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    confirmation: Confirmation,
    #[command(flatten)]
    format: Format,
    #[command(flatten)]
    filter: FilterArgs,
    #[command(flatten)]
    service: ConnectionOptions,
}

impl Resend {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        let filter = self.filter.read()?;
        match &self.message_id {
            Some(_) if filter != MessageFilter::default() => {
                Err(CommandError::usage("use either a message ID or filter options, not both"))
            }
            Some(id) => self.resend_one(id).await,
            None if has_condition(&filter) => self.resend_matching(filter).await,
            None => Err(CommandError::usage("select messages by a MESSAGE_ID or by filter options")),
        }
    }

    async fn resend_matching(&self, filter: MessageFilter) -> Result<ExitStatus, CommandError> {
        if self.to.is_some() || self.remove_suppression || self.idempotency_key.is_some() {
            return Err(CommandError::usage("--to, --remove-suppression and --idempotency-key need a message ID"));
        }
        self.filter.check_mistakes(&self.service)?;
        let request = ResendMessagesRequest {
            filter: Some(filter),
            not_through: self.not_through.clone().unwrap_or_default(),
            dry_run: self.dry_run,
            ..Default::default()
        };
        let needs_confirmation = !self.dry_run && self.confirmation.is_needed();
        let command = ResendMatching { request, needs_confirmation, format: &self.format, service: &self.service };
        Box::pin(command.run(self.filter.connect(&self.service).await?)).await
    }

    async fn resend_one(&self, id: &str) -> Result<ExitStatus, CommandError> {
        let mut client = self.service.connect_as_operator().await?;
        let request = ResendMessageRequest {
            message_id: id.to_owned(),
            in_place_of: self.in_place_of.clone().unwrap_or_default(),
            extra: self.extra,
            to: self.to.clone().unwrap_or_default(),
            idempotency_key: self.idempotency_key.clone().unwrap_or_else(|| format!("{:032x}", rand::random::<u128>())),
            remove_suppression: self.remove_suppression,
            dry_run: self.dry_run,
            not_through: self.not_through.clone().unwrap_or_default(),
        };
        if !self.dry_run && self.confirmation.is_needed() {
            let plan = self.call(&mut client, &ResendMessageRequest { dry_run: true, ..request.clone() }).await?;
            self.ask_if_in_doubt(&plan)?;
        }
        let answer = self.call(&mut client, &request).await?;
        self.format.print_line(&self.json(&answer), &self.text(id, &answer))?;
        for warning in &answer.warnings {
            output::print_note(warning)?;
        }
        if self.dry_run && self.is_suppressed(&answer) {
            return Err(CommandError::Refused(format!("the copy would be refused\n  {}", output::SUPPRESSED_ADVICE)));
        }
        Ok(ExitStatus::Done)
    }

    /// Calls `ResendMessage`, and retries if the service is unavailable. Every call has the same idempotency key, so at
    /// most one copy is sent.
    async fn call(
        &self,
        client: &mut OperatorClient,
        request: &ResendMessageRequest,
    ) -> Result<ResendMessageResponse, CommandError> {
        let mut attempts = 0;
        loop {
            attempts += 1;
            let status = match client.resend_message(self.service.request(request.clone())).await {
                Ok(answer) => return Ok(answer.into_inner()),
                Err(status) => status,
            };
            match CommandError::from_status(&status) {
                failure if request.dry_run || super::send::nothing_was_stored(&status) => return Err(failure),
                CommandError::Unavailable(_) if attempts < MAX_ATTEMPTS => tokio::time::sleep(RETRY_DELAY).await,
                CommandError::Unavailable(text) => {
                    let key = &request.idempotency_key;
                    let advice = format!("the copy may have been accepted: retry with --idempotency-key {key}");
                    return Err(CommandError::Unavailable(format!("{text}\n  {advice}")));
                }
                failure => return Err(failure),
            }
        }
    }

    /// Asks for confirmation if the dry run has a warning, or if the first message reached some recipients but not
    /// others. The user may not realize that the recipients who were reached get the copy too.
    fn ask_if_in_doubt(&self, plan: &ResendMessageResponse) -> Result<(), CommandError> {
        if plan.deduplicated || self.is_suppressed(plan) {
            return Ok(());
        }
        let warnings: String = plan.warnings.iter().map(|warning| format!("Note: {warning}.\n")).collect();
        let (missed, all) = (plan.not_reached.len(), plan.recipients.len());
        if self.to.is_none() && (1..all).contains(&missed) {
            let missed = format!("Not reached: {}\n--to ADDRESS sends to one alone.\n", plan.not_reached.join(", "));
            return confirmation::ask(
                &self.service,
                &(warnings + &missed),
                &format!("Send it again to all {all} recipients?"),
            );
        }
        if warnings.is_empty() { Ok(()) } else { confirmation::ask(&self.service, &warnings, "Send it again?") }
    }

    /// Whether the dry run found a suppression that would block the copy.
    fn is_suppressed(&self, plan: &ResendMessageResponse) -> bool {
        !plan.suppressions.is_empty() && !self.remove_suppression
    }

    fn json(&self, answer: &ResendMessageResponse) -> Value {
        json!({
            "message_id": or_null(answer.message_id.clone()),
            "deduplicated": answer.deduplicated,
            "recipients": answer.recipients,
            "counts_for": answer.counts_for,
            "not_reached": answer.not_reached,
            "suppressions": answer.suppressions.iter().map(entry_json).collect::<Vec<_>>(),
            "first_canceled": answer.first_canceled,
            "warnings": answer.warnings,
            "dry_run": self.dry_run,
        })
    }

    fn text(&self, first: &str, answer: &ResendMessageResponse) -> String {
        let mut text = match answer.message_id.as_str() {
            "" => format!("a copy of {first}, not sent\n"),
            id if answer.deduplicated => format!("{id}  copy of {first} (accepted before under this key)\n"),
            id => format!("{id}  copy of {first}\n"),
        };
        for address in &answer.recipients {
            text += &field_line("to", address);
        }
        if self.to.is_some() && answer.counts_for != answer.recipients {
            text += &field_line("counts for", answer.counts_for.first().map_or("nobody", String::as_str));
        }
        if self.dry_run {
            for address in &answer.not_reached {
                text += &field_line("not reached", address);
            }
        }
        for entry in &answer.suppressions {
            let reason = enum_name(entry.reason().as_str_name(), "SUPPRESSION_REASON_");
            let name = if self.dry_run { "suppressed" } else { "unsuppressed" };
            text += &field_line(name, &format!("{}  {reason} since {}", entry.address, time_text(entry.created_at)));
        }
        if answer.first_canceled {
            text += &field_line("first message", if self.dry_run { "would be canceled" } else { "canceled" });
        }
        text
    }
}
