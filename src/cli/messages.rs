//! `postrider list` and `postrider show`.

use clap::Args;
use serde_json::{Value, json};

use super::{
    CommandError, ExitStatus,
    connection::ConnectionOptions,
    filter::FilterArgs,
    input_files,
    output::{self, Format, cell, table},
    status::{self, or_null, strip, time, word},
};
use crate::proto::v1::{Email, GetMessageRequest, GetMessageResponse, ListMessagesRequest, Mailbox, MessageSummary};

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

/// Show one message of any client, with its content.
///
/// It also shows the status and the history. The object `request` of the JSON output can be sent again with `send
/// --request`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider show 01a231ab-bfb8-7e39-84bf-7aabb408eade
  postrider show 01a231ab-bfb8-7e39-84bf-7aabb408eade --eml > invoice.eml")]
pub(super) struct Show {
    /// The message ID.
    message_id: String,
    /// Write the email as the bytes that were, or would be, sent.
    ///
    /// Of an email that came by SMTP, this is the original. On a terminal, it is shown as text.
    #[arg(long, conflicts_with_all = ["json", "output"])]
    eml: bool,
    #[command(flatten)]
    format: Format,
    #[command(flatten)]
    service: ConnectionOptions,
}

impl Show {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        let mut client = self.service.connect_as_operator().await?;
        let request = self.service.request(GetMessageRequest { message_id: self.message_id.clone() });
        let message = client.get_message(request).await?.into_inner();
        match self.eml {
            true if message.request.is_none() => return Err(CommandError::NotFound(ERASED.to_owned())),
            true => output::print_file(&message.mime)?,
            false => self.format.print(&message_json(&message), &message_text(&message))?,
        }
        Ok(ExitStatus::Done)
    }
}

/// Shown if there is no content.
const ERASED: &str = "the content of the message was erased, or its request was invalid";

fn message_json(message: &GetMessageResponse) -> Value {
    json!({
        "client": message.client,
        "status": message.status.as_ref().map(status::to_json),
        "request": message.request.as_ref().map(input_files::to_json),
    })
}

fn message_text(message: &GetMessageResponse) -> String {
    let mut shown = message.status.as_ref().map(status::for_people).unwrap_or_default();
    shown.push_str(&format!("  client        {}\n", message.client));
    match message.request.as_ref().and_then(|request| request.email.as_ref()) {
        Some(email) => {
            shown.push_str("  email\n");
            shown.extend(facts(email).into_iter().map(|(name, value)| format!("    {name:<11} {value}\n")));
        }
        None => shown.push_str(&format!("  email         {ERASED}\n")),
    }
    shown
}

/// The fields of an email, one per line.
fn facts(email: &Email) -> Vec<(&'static str, String)> {
    let lists = [("to", &email.to), ("cc", &email.cc), ("bcc", &email.bcc), ("reply to", &email.reply_to)];
    let mut facts = vec![("from", email.from.as_ref().map(mailbox).unwrap_or_default())];
    facts.extend(lists.into_iter().flat_map(|(name, list)| list.iter().map(move |each| (name, mailbox(each)))));
    facts.push(("subject", email.subject.clone()));
    facts.extend(email.headers.iter().map(|header| ("header", format!("{}: {}", header.name, header.value))));
    let bodies = [("text", &email.text), ("html", &email.html)];
    facts.extend(bodies.into_iter().filter(|(_, body)| !body.is_empty()).map(|(name, body)| (name, bytes(body.len()))));
    facts.extend(email.attachments.iter().map(|attachment| {
        let size = bytes(attachment.content.len());
        ("attachment", format!("{}  {}  {size}", attachment.filename, attachment.content_type))
    }));
    facts.extend(email.tags.iter().map(|tag| ("tag", tag.clone())));
    facts
}

fn mailbox(mailbox: &Mailbox) -> String {
    match mailbox.name.as_str() {
        "" => mailbox.address.clone(),
        name => format!("{name} <{}>", mailbox.address),
    }
}

fn bytes(count: usize) -> String {
    format!("{count} bytes")
}
