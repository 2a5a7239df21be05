//! `postrider resend`.

use std::time::Duration;

use clap::Args;
use serde_json::{Value, json};

use super::{
    CommandError, ExitStatus,
    confirmation::{self, Confirmation},
    connection::{ConnectionOptions, OperatorClient},
    output::{self, Format},
    status::{or_null, strip, time},
    suppressions::entry_json,
};
use crate::proto::v1::{ResendMessageRequest, ResendMessageResponse};

/// How often a call is made while the service is unavailable.
const TRIES: u32 = 3;

const PAUSE: Duration = Duration::from_secs(1);

/// Send a copy of a message, to its recipients or to another address.
///
/// The copy is a separate message of the same client. If the first message has failed and the copy takes its place, the
/// first is canceled. On a terminal, it asks first if only some of the recipients were not reached.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider resend 01a231ab-bfb8-7e39-84bf-7aabb408eade --dry-run
  postrider resend 01a231ab-bfb8-7e39-84bf-7aabb408eade --to ada@example.org")]
pub(super) struct Resend {
    /// The message ID.
    message_id: String,
    /// Send it to this address alone.
    ///
    /// Nobody in To, Cc or Bcc gets a copy. Unless it is a recipient of the message, this needs the scope operate.
    #[arg(long, value_name = "ADDRESS", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    to: Option<String>,
    /// Take the recipients off the suppression list first.
    ///
    /// This needs the scope operate.
    #[arg(long)]
    remove_suppression: bool,
    /// Repeated commands with the same key send one copy.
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
    service: ConnectionOptions,
}

impl Resend {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        let mut client = self.service.connect_as_operator().await?;
        let request = ResendMessageRequest {
            message_id: self.message_id.clone(),
            to: self.to.clone().unwrap_or_default(),
            idempotency_key: self.idempotency_key.clone().unwrap_or_else(|| format!("{:032x}", rand::random::<u128>())),
            remove_suppression: self.remove_suppression,
            dry_run: self.dry_run,
        };
        if !self.dry_run && self.to.is_none() && self.confirmation.is_needed() {
            let planned = self.call(&mut client, &ResendMessageRequest { dry_run: true, ..request.clone() }).await?;
            self.ask_if_partly_reached(&planned)?;
        }
        let answer = self.call(&mut client, &request).await?;
        self.format.print_line(&self.json(&answer), &self.text(&answer))?;
        answer.warnings.iter().try_for_each(|warning| output::print_note(warning))?;
        match self.dry_run && self.is_stopped(&answer) {
            true => Err(CommandError::Refused(format!("the copy would be refused\n  {}", output::IF_SUPPRESSED))),
            false => Ok(ExitStatus::Done),
        }
    }

    /// Every try has the same key, so it sends one copy at most.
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
                CommandError::Unavailable(_) if tries < TRIES => tokio::time::sleep(PAUSE).await,
                CommandError::Unavailable(text) => {
                    let key = &request.idempotency_key;
                    let advice = format!("the copy may have been accepted: repeat it with --idempotency-key {key}");
                    return Err(CommandError::Unavailable(format!("{text}\n  {advice}")));
                }
                failure => return Err(failure),
            }
        }
    }

    /// Somebody who sends an email again for one recipient may not think of the others.
    fn ask_if_partly_reached(&self, planned: &ResendMessageResponse) -> Result<(), CommandError> {
        let (missed, all) = (planned.not_reached.len(), planned.recipients.len());
        if missed == 0 || missed == all || planned.deduplicated || self.is_stopped(planned) {
            return Ok(());
        }
        let details = format!("Not reached: {}\n--to ADDRESS sends to one alone.\n", planned.not_reached.join(", "));
        confirmation::ask(&details, &format!("Send it again to all {all} recipients?"))
    }

    /// Whether a dry run has found a suppression that stays.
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

    fn text(&self, answer: &ResendMessageResponse) -> String {
        let mut text = match answer.message_id.as_str() {
            "" => format!("a copy of {}, not sent\n", self.message_id),
            id if answer.deduplicated => {
                format!("{id}  copy of {} (accepted before under this key)\n", self.message_id)
            }
            id => format!("{id}  copy of {}\n", self.message_id),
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
