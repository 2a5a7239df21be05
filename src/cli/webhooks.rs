//! `postrider webhooks`: lists and retries the webhooks that have failed.

use clap::{Args, Subcommand};
use postrider_primitives::plural::counted;
use postrider_proto::v1::{FailedWebhook, ListFailedWebhooksRequest, RetryWebhooksRequest};
use serde_json::{Value, json};

use super::{
    CommandError, ExitStatus,
    confirmation::{self, Confirmation},
    connection::ConnectionOptions,
    filter::not_blank,
    output::{self, Format},
    values::{or_null, time_text},
};

/// List the webhooks that have failed, or retry them.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider webhooks
  postrider webhooks --of-client billing --limit 500
  postrider webhooks retry billing")]
pub(super) struct Webhooks {
    #[command(flatten)]
    list: ListOptions,
    #[command(flatten)]
    format: Format,
    #[command(flatten)]
    service: ConnectionOptions,
    #[command(subcommand)]
    action: Option<WebhooksAction>,
}

#[derive(Debug, Args)]
struct ListOptions {
    /// List only those of this client.
    #[arg(long, value_name = "NAME", value_parser = not_blank)]
    of_client: Option<String>,
    /// List at most this many; default: 50.
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(i32).range(1..=1_000_000))]
    limit: Option<i32>,
}

#[derive(Debug, Subcommand)]
enum WebhooksAction {
    /// List the webhooks that have failed. This is the default.
    List(ListOptions),
    /// Post the failed webhooks of a client again.
    Retry {
        /// The client.
        #[arg(value_parser = not_blank)]
        of_client: String,
        /// Only this event.
        #[arg(value_parser = not_blank)]
        event_id: Option<String>,
        #[command(flatten)]
        confirmation: Confirmation,
    },
}

impl Webhooks {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        match &self.action {
            None => self.list(&self.list).await?,
            Some(WebhooksAction::List(options)) => self.list(options).await?,
            Some(WebhooksAction::Retry { of_client, event_id, confirmation }) => {
                self.retry(of_client, event_id.as_deref(), confirmation).await?;
            }
        }
        Ok(ExitStatus::Done)
    }

    /// Options may stand before the word `list`, or after it as `options`.
    async fn list(&self, options: &ListOptions) -> Result<(), CommandError> {
        let client = options.of_client.as_deref().or(self.list.of_client.as_deref());
        if client.is_none() {
            self.service.refuse_client_option("use --of-client")?;
        }
        let limit = options.limit.or(self.list.limit).unwrap_or(50);
        let (failed, has_more) = self.failed_webhooks(client.unwrap_or_default(), limit).await?;
        let table = output::table(["CLIENT", "EVENT", "ATTEMPTS", "NEXT ATTEMPT", "ERROR"], failed.iter().map(row));
        self.format.print(&json!({ "webhooks": failed.iter().map(to_json).collect::<Value>() }), &table)?;
        if has_more {
            output::print_note("there are more; raise --limit to see them")?;
        }
        Ok(())
    }

    /// Up to `limit` failed webhooks, and whether there are more.
    async fn failed_webhooks(&self, client: &str, limit: i32) -> Result<(Vec<FailedWebhook>, bool), CommandError> {
        let mut operator = self.service.connect_as_operator().await?;
        let mut request = ListFailedWebhooksRequest { client: client.into(), page_size: limit, ..Default::default() };
        let mut failed = Vec::new();
        loop {
            let page = operator.list_failed_webhooks(self.service.request(request.clone())).await?.into_inner();
            request.page_size -= i32::try_from(page.webhooks.len()).unwrap_or(request.page_size);
            request.page_token = page.next_page_token;
            failed.extend(page.webhooks);
            if request.page_token.is_empty() || request.page_size <= 0 {
                return Ok((failed, !request.page_token.is_empty()));
            }
        }
    }

    async fn retry(&self, client: &str, event: Option<&str>, confirmation: &Confirmation) -> Result<(), CommandError> {
        if self.list.limit.is_some() || self.list.of_client.as_ref().is_some_and(|other| other != client) {
            return Err(CommandError::usage("--of-client and --limit apply to the list, not to retry"));
        }
        if event.is_none() && confirmation.is_needed() {
            let (failed, _) = self.failed_webhooks(client, i32::MAX).await?;
            let count = failed.len() as u64;
            if count > 0 {
                let question = format!("Post {} of client {client} again?", counted(count, "event", "events"));
                confirmation::ask(&self.service, "", &question)?;
            }
        }
        let request = RetryWebhooksRequest { client: client.into(), event_id: event.unwrap_or_default().into() };

        let mut operator = self.service.connect_as_operator().await?;
        let count = operator.retry_webhooks(self.service.request(request)).await?.into_inner().count;
        self.format.print_line(&json!({ "count": count }), &format!("{count} queued again\n"))?;
        if count == 0
            && let Some(event) = event
        {
            let text = format!("{event}: client {client} has no failed webhook of this event, or it is being posted");
            return Err(CommandError::NotFound(text));
        }
        Ok(())
    }
}

fn row(failed: &FailedWebhook) -> [String; 5] {
    let next = if failed.next_attempt_at.is_some() { time_text(failed.next_attempt_at) } else { "given up".to_owned() };
    [failed.client.clone(), failed.event_id.clone(), failed.attempts.to_string(), next, failed.last_error.clone()]
}

fn to_json(failed: &FailedWebhook) -> Value {
    json!({
        "client": failed.client,
        "event_id": failed.event_id,
        "message_id": failed.message_id,
        "attempts": failed.attempts,
        "last_attempt_at": or_null(time_text(failed.last_attempt_at)),
        "last_error": failed.last_error,
        "next_attempt_at": or_null(time_text(failed.next_attempt_at)),
    })
}
