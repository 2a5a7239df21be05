//! `postrider resend`: its options, and the copy of one message.

use std::time::Duration;

use clap::Args;
use serde_json::{Value, json};

use super::{
    CommandError, ExitStatus,
    confirmation::{self, Confirmation},
    connection::{ConnectionOptions, OperatorClient},
    filter::{FilterArgs, not_blank},
    output::{self, Format},
    resend_matching::ResendMatching,
    status::{or_null, strip, time},
    suppressions::entry_json,
};
use crate::proto::v1::{MessageFilter, ResendMessageRequest, ResendMessageResponse, ResendMessagesRequest};

/// The maximum number of attempts while the service is unavailable.
const TRIES: u32 = 3;

const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Send a copy of one message, or of all that match.
///
/// A copy is a separate message of the same client. With an ID: if the first message has failed and the copy takes its
/// place, the first is canceled. On a terminal, it asks first if only some of the recipients were not reached.
///
/// With filters, a copy goes to the matching recipients that a provider has accepted and has not last reported as
/// delivered. None of them gets a second one, so the command can be interrupted and run again. On a terminal, it counts
/// and asks first.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider resend 01a231ab-bfb8-7e39-84bf-7aabb408eade --dry-run
  postrider resend 01a231ab-bfb8-7e39-84bf-7aabb408eade --to ada@example.org
  postrider resend --provider primary --delivery none --since 3h --dry-run")]
pub(super) struct Resend {
    /// The message ID.
    message_id: Option<String>,
    /// Send it to this address alone.
    ///
    /// Nobody in To, Cc or Bcc gets a copy. Unless it is a recipient of the message, this needs the scope operate.
    #[arg(long, value_name = "ADDRESS", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    to: Option<String>,
    /// Send through any provider but this one.
    ///
    /// With filters, the default is the provider that has accepted the first message, if the chain has another. With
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
        match (&self.message_id, filter != MessageFilter::default()) {
            (Some(id), false) => self.resend_one(id).await,
            (None, true) => self.resend_matching(filter).await,
            (Some(_), true) => Err(CommandError::usage("use either a message ID or filter options, not both")),
            (None, false) => Err(CommandError::usage("select messages by a MESSAGE_ID or by filter options")),
        }
    }

    async fn resend_matching(&self, filter: MessageFilter) -> Result<ExitStatus, CommandError> {
        if self.to.is_some() || self.remove_suppression || self.idempotency_key.is_some() {
            return Err(CommandError::usage("--to, --remove-suppression and --idempotency-key need a message ID"));
        }
        self.filter.check_client(&self.service)?;
        let request = ResendMessagesRequest {
            filter: Some(filter),
            not_through: self.not_through.clone().unwrap_or_default(),
            dry_run: self.dry_run,
            ..Default::default()
        };
        let needs_confirmation = !self.dry_run && self.confirmation.is_needed();
        Box::pin(ResendMatching { request, needs_confirmation, format: &self.format, service: &self.service }.run())
            .await
    }

    async fn resend_one(&self, id: &str) -> Result<ExitStatus, CommandError> {
        let mut client = self.service.connect_as_operator().await?;
        let request = ResendMessageRequest {
            message_id: id.to_owned(),
            to: self.to.clone().unwrap_or_default(),
            idempotency_key: self.idempotency_key.clone().unwrap_or_else(|| format!("{:032x}", rand::random::<u128>())),
            remove_suppression: self.remove_suppression,
            dry_run: self.dry_run,
            not_through: self.not_through.clone().unwrap_or_default(),
        };
        if !self.dry_run && self.to.is_none() && self.confirmation.is_needed() {
            let planned = self.call(&mut client, &ResendMessageRequest { dry_run: true, ..request.clone() }).await?;
            self.ask_if_partly_reached(&planned)?;
        }
        let answer = self.call(&mut client, &request).await?;
        self.format.print_line(&self.json(&answer), &self.text(id, &answer))?;
        answer.warnings.iter().try_for_each(|warning| output::print_note(warning))?;
        match self.dry_run && self.is_stopped(&answer) {
            true => Err(CommandError::Refused(format!("the copy would be refused\n  {}", output::IF_SUPPRESSED))),
            false => Ok(ExitStatus::Done),
        }
    }

    /// Calls `ResendMessage`, and retries if the service is unavailable. Every attempt has the same idempotency key, so
    /// at most one copy is sent.
    async fn call(
        &self,
        client: &mut OperatorClient,
        request: &ResendMessageRequest,
    ) -> Result<ResendMessageResponse, CommandError> {
        let mut tries = 0;
        loop {
            tries += 1;
            let status = match client.resend_message(self.service.request(request.clone())).await {
                Ok(answer) => return Ok(answer.into_inner()),
                Err(status) => status,
            };
            match CommandError::from_status(&status) {
                failure if request.dry_run || super::send::stores_nothing(&status) => return Err(failure),
                CommandError::Unavailable(_) if tries < TRIES => tokio::time::sleep(RETRY_DELAY).await,
                CommandError::Unavailable(text) => {
                    let key = &request.idempotency_key;
                    let advice = format!("the copy may have been accepted: retry with --idempotency-key {key}");
                    return Err(CommandError::Unavailable(format!("{text}\n  {advice}")));
                }
                failure => return Err(failure),
            }
        }
    }

    /// Asks for confirmation if only some recipients were not reached. The user may not realize that the others get the
    /// copy too.
    fn ask_if_partly_reached(&self, planned: &ResendMessageResponse) -> Result<(), CommandError> {
        let (missed, all) = (planned.not_reached.len(), planned.recipients.len());
        if missed == 0 || missed == all || planned.deduplicated || self.is_stopped(planned) {
            return Ok(());
        }
        let details = format!("Not reached: {}\n--to ADDRESS sends to one alone.\n", planned.not_reached.join(", "));
        confirmation::ask(&details, &format!("Send it again to all {all} recipients?"))
    }

    /// Whether the dry run found a suppression that would block the copy.
    fn is_stopped(&self, planned: &ResendMessageResponse) -> bool {
        !planned.suppressions.is_empty() && !self.remove_suppression
    }

    fn json(&self, answer: &ResendMessageResponse) -> Value {
        json!({
            "message_id": or_null(answer.message_id.clone()),
            "deduplicated": answer.deduplicated,
            "recipients": answer.recipients,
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
        let mut fact = |name: &str, value: &str| text.push_str(&format!("  {name:<13} {value}\n"));
        answer.recipients.iter().for_each(|address| fact("to", address));
        answer.not_reached.iter().filter(|_| self.dry_run).for_each(|address| fact("not reached", address));
        for entry in &answer.suppressions {
            let reason = strip(entry.reason().as_str_name(), "SUPPRESSION_REASON_");
            let name = if self.dry_run { "suppressed" } else { "unsuppressed" };
            fact(name, &format!("{}  {reason} since {}", entry.address, time(entry.created_at)));
        }
        if answer.first_canceled {
            fact("first message", if self.dry_run { "would be canceled" } else { "canceled" });
        }
        text
    }
}
