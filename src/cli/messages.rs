//! `postrider list`.

use clap::Args;
use serde_json::{Value, json};

use super::{
    CommandError, ExitStatus,
    connection::ConnectionOptions,
    filter::FilterArgs,
    output::{self, Format, cell, table},
    status::{or_null, strip, time, word},
};
use crate::proto::v1::{ListMessagesRequest, MessageSummary};

/// The most messages per page.
const PAGE: usize = 1_000;

/// List messages of every client, newest first.
///
/// JSON output has one object per line.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider list --status failed
  postrider list --recipient ada@example.org --since 2026-12-24T18:00:00Z")]
pub(super) struct List {
    /// Maximum number of messages.
    #[arg(long, default_value_t = 50, value_name = "COUNT")]
    limit: usize,
    #[command(flatten)]
    format: Format,
    #[command(flatten)]
    filter: FilterArgs,
    #[command(flatten)]
    service: ConnectionOptions,
}

impl List {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        self.filter.check_client(&self.service)?;
        let filter = self.filter.read()?;
        let mut client = self.service.connect_as_operator().await?;
        let (mut messages, mut page_token) = (Vec::new(), String::new());
        // A page may be short or empty although others follow.
        while messages.len() < self.limit {
            let page_size = i32::try_from((self.limit - messages.len()).min(PAGE)).unwrap_or(i32::MAX);
            let request = ListMessagesRequest { filter: Some(filter.clone()), page_size, page_token };
            let page = client.list_messages(self.service.request(request)).await?.into_inner();
            messages.extend(page.messages);
            page_token = page.next_page_token;
            if page_token.is_empty() {
                break;
            }
        }
        match self.format.is_json() {
            true => output::print_result(
                &messages.iter().map(|message| format!("{}\n", summary_json(message))).collect::<String>(),
            )?,
            false => output::print_for_people(&summaries_table(&messages))?,
        }
        if !page_token.is_empty() {
            output::print_note(&format!("there may be more: --limit {} is reached", self.limit))?;
        }
        Ok(ExitStatus::Done)
    }
}

fn summary_json(message: &MessageSummary) -> Value {
    json!({
        "message_id": message.message_id,
        "client": message.client,
        "status": word(message.status),
        "accepted_at": or_null(time(message.accepted_at)),
        "next_attempt_at": or_null(time(message.next_attempt_at)),
        "finished_at": or_null(time(message.finished_at)),
        "attempts": message.attempts,
        "rounds": message.rounds,
        "last_provider": or_null(message.last_provider.clone()),
        "last_outcome": Some(outcome(message)).filter(|outcome| *outcome != "-"),
        "last_code": or_null(message.last_code.clone()),
        "correlation_id": or_null(message.correlation_id.clone()),
        "document_type": or_null(message.document_type.clone()),
    })
}

fn outcome(message: &MessageSummary) -> &'static str {
    strip(message.last_outcome().as_str_name(), "OUTCOME_CLASS_")
}

fn summaries_table(messages: &[MessageSummary]) -> String {
    let row = |message: &MessageSummary| {
        [
            message.message_id.clone(),
            word(message.status).to_owned(),
            time(message.accepted_at),
            message.client.clone(),
            message.attempts.to_string(),
            cell(&message.last_provider),
            outcome(message).to_owned(),
            cell(&message.last_code),
        ]
    };
    let heads = ["MESSAGE", "STATUS", "ACCEPTED", "CLIENT", "ATTEMPTS", "PROVIDER", "OUTCOME", "CODE"];
    table(heads, messages.iter().map(row))
}
