//! `postrider list`.

use std::{
    ops::ControlFlow,
    time::{Duration, Instant, SystemTime},
};

use clap::{Args, ValueEnum};
use postrider_monitoring::wording::{HIDDEN_SUBJECTS, SEARCHED_FIELDS, list_horizon, sent_again};
use postrider_proto::v1::{ExportMessagesRequest, ListMessagesRequest, MessageFilter, MessageSummary, RecipientFate};
use serde_json::{Value, json};

use super::{
    CommandError, ExitStatus,
    connection::{ConnectionOptions, OperatorClient},
    duration, export,
    filter::{FilterArgs, not_blank, note_uncompared, print_hint},
    output::{self, Format, FormatArg, SUBJECT_WIDTH, cell, one_line, recipients_cell},
    refused_emails::RefusedList,
    status_output::{delivery_json, result_name, unfinished_status},
    table::Table,
    values::{or_null, specified_name, status_name, time_cell, time_text},
};

const MAX_PAGE_SIZE: usize = 1_000;

/// The columns of the list.
const HEADERS: [&str; 11] =
    ["MESSAGE", "RESULT", "STATUS", "ACCEPTED", "CLIENT", "ATTEMPTS", "PROVIDER", "TO", "SUBJECT", "WHY", "DETAIL"];

/// The order in which the columns get room on a terminal.
const BY_IMPORTANCE: [&str; 11] =
    ["MESSAGE", "RESULT", "TO", "SUBJECT", "WHY", "ACCEPTED", "STATUS", "PROVIDER", "DETAIL", "CLIENT", "ATTEMPTS"];

const DEFAULT_LIMIT: usize = 50;

/// For this long, a search holds back its partial matches, so that better ones on later pages are printed first.
/// It is the default of `--search-time`.
const RANKING_TIME: Duration = Duration::from_secs(5);

/// The maximum width of a provider's reply in the table, in characters.
const REPLY_WIDTH: usize = 120;

/// List or search the messages of every client, newest first.
///
/// A key with only the scope list gets the messages of its own client, as text or JSON.
///
/// Messages are printed as they are found. JSON output has one object per line. The table leaves out the columns that
/// do not fit the terminal, or the variable COLUMNS. To see them all, pipe it: postrider list | less -S
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider list --status failed
  postrider list --subject invoice --since 7d --output csv > invoices.csv
  postrider list --search ada@example.org
  postrider list --refused --of-client shop --since 1d
  postrider list --search 'Ada invoice 4711' --since 2026-12-24
  postrider list --delivery not-arrived --subject invoice
  postrider list --delivery bounced --since 1h
  postrider list --delivery blocked --recipient-domain outlook.com")]
pub(super) struct List {
    /// Words of the subject, recipients, keys, metadata or file names.
    ///
    /// Letter case and accents do not matter. Messages with that whole address, key or ID come first, then those with
    /// whole words.
    #[arg(long, value_name = "TEXT", value_parser = not_blank)]
    search: Option<String>,
    /// How long to look for partial matches of --search.
    #[arg(long, default_value = "5s", value_name = "DURATION", value_parser = duration::parser(0..=u64::MAX))]
    search_time: Duration,
    /// List the emails that were refused, instead of messages.
    #[arg(long)]
    refused: bool,
    /// Maximum number of messages [default: 50]. CSV always has all of them.
    #[arg(long, value_name = "COUNT")]
    limit: Option<usize>,
    /// Output format. CSV has one row for each recipient, for a spreadsheet.
    #[arg(long, short, value_enum, default_value_t, value_name = "FORMAT")]
    output: ListFormat,
    #[command(flatten)]
    filter: FilterArgs,
    #[command(flatten)]
    service: ConnectionOptions,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(super) enum ListFormat {
    #[default]
    Text,
    Json,
    Csv,
}

impl List {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        let request = self.first_request()?;
        let mut client = self.filter.connect(&self.service).await?;
        let refused =
            RefusedList { service: &self.service, filter: self.filter.read()?, search: request.search.clone() };
        let is_csv = self.output == ListFormat::Csv;
        if self.refused && !is_csv {
            return refused.print(&mut client, &self.format(), self.limit()).await;
        }
        let status = if is_csv {
            self.export(&mut client, request.search).await?
        } else {
            self.list(&mut client, request).await?
        };
        if !self.refused {
            refused.note_match(&mut client).await?;
        }
        Ok(status)
    }

    fn limit(&self) -> usize {
        self.limit.unwrap_or(DEFAULT_LIMIT)
    }

    fn format(&self) -> Format {
        Format { output: if self.output == ListFormat::Json { FormatArg::Json } else { FormatArg::Text } }
    }

    async fn export(&self, client: &mut OperatorClient, search: String) -> Result<ExitStatus, CommandError> {
        if self.limit.is_some() {
            return Err(CommandError::usage(
                "--output csv exports the whole list: use a filter such as --since instead of --limit",
            ));
        }
        let filter = Some(self.filter.read()?);
        let request = ExportMessagesRequest { filter, search, refused: self.refused, page_token: String::new() };
        export::print(&self.service, client, request).await
    }

    async fn list(
        &self,
        client: &mut OperatorClient,
        mut request: ListMessagesRequest,
    ) -> Result<ExitStatus, CommandError> {
        let mut table = Table::fitted(HEADERS, BY_IMPORTANCE).with_second_line(&["ACCEPTED", "TO", "SUBJECT"]);
        let mut remaining = self.limit();
        let mut shows_progress = false;
        let mut uncompared = 0;
        let mut found: Vec<MessageSummary> = Vec::new();
        let started_at = Instant::now();

        // A page may be short or empty although others follow.
        while remaining > 0 {
            request.page_size = i32::try_from(remaining.min(MAX_PAGE_SIZE)).unwrap_or(i32::MAX);
            let page = client.list_messages(self.service.request(request.clone())).await;
            if shows_progress {
                output::clear_progress();
            }
            let page = page?.into_inner();
            print_hint(&page)?;
            uncompared += page.uncompared_subjects;
            remaining = remaining.saturating_sub(page.messages.len());
            request.page_token = page.next_page_token;
            let is_last = request.page_token.is_empty();
            found.extend(page.messages);
            let may_find_better = !is_last && remaining > 0 && found.iter().any(|message| message.partial_match);
            if may_find_better && started_at.elapsed() < RANKING_TIME.min(self.search_time) {
                continue;
            }
            found.sort_by_key(|message| message.partial_match);

            // Do not print an empty page unless it is the last. The header row must wait for the first messages,
            // because they determine the column widths.
            let is_pipe_closed = (is_last || !found.is_empty()) && self.print(&mut table, &found)?.is_break();
            found.clear();
            let has_found_nothing = remaining == self.limit();
            if is_last && has_found_nothing {
                self.note_empty_search(page.searched_since)?;
            }
            if is_last && let Some(kept) = page.retention.filter(|_| is_filtered(&request)) {
                output::print_note(&list_horizon(kept.try_into().unwrap_or_default()))?;
            }
            if is_last || remaining == 0 {
                note_uncompared(uncompared)?;
            }
            if is_last || is_pipe_closed {
                return Ok(ExitStatus::Done);
            }

            shows_progress = remaining > 0 && page.searched_back_to.is_some();
            if shows_progress && self.search.is_some() && started_at.elapsed() > self.search_time {
                if has_found_nothing {
                    self.note_empty_search(None)?;
                }
                let back_to = time_text(page.searched_back_to);
                let advice = "older partial matches need a longer --search-time, or --before";
                output::print_note(&format!("searched back to {back_to}: {advice}"))?;
                return Ok(ExitStatus::Done);
            }
            if shows_progress {
                output::show_progress(&format!(
                    "searching … to go on later: --before {}",
                    resume_time(page.searched_back_to)
                ));
            }
        }
        output::print_note(&format!("there may be more: --limit {} is reached", self.limit()))?;
        Ok(ExitStatus::Done)
    }

    /// After a search with no results, tells the user which fields were searched and how far back.
    fn note_empty_search(&self, since: Option<prost_types::Timestamp>) -> Result<(), CommandError> {
        let Some(text) = &self.search else { return Ok(()) };
        output::print_note(&format!("found nothing for \"{text}\" in {SEARCHED_FIELDS}"))?;
        output::print_note(HIDDEN_SUBJECTS)?;
        if since.is_some() {
            output::print_note(&format!("searched the stored messages back to {}", time_text(since)))?;
        }
        Ok(())
    }

    fn first_request(&self) -> Result<ListMessagesRequest, CommandError> {
        self.filter.check_mistakes(&self.service)?;
        Ok(ListMessagesRequest {
            filter: Some(self.filter.read()?),
            search: self.search.clone().unwrap_or_default(),
            with_fates: true,
            ..Default::default()
        })
    }

    fn print(&self, table: &mut Table<'_, 11>, messages: &[MessageSummary]) -> Result<ControlFlow<()>, CommandError> {
        if self.format().is_json() {
            let lines: String = messages.iter().map(|message| format!("{}\n", summary_json(message))).collect();
            return output::print_part(&lines);
        }
        output::print_part_colored(&table.format_rows(messages.iter().map(summary_row)))
    }
}

fn is_filtered(request: &ListMessagesRequest) -> bool {
    let has_filter = request.filter.as_ref().is_some_and(|filter| *filter != MessageFilter::default());
    has_filter || !request.search.is_empty()
}

/// The value of `--before` with which a list goes on. It is a millisecond late, because other messages of that
/// millisecond may not have been examined.
fn resume_time(searched_back_to: Option<prost_types::Timestamp>) -> String {
    let time = searched_back_to.and_then(|time| SystemTime::try_from(time).ok());
    time_text(time.map(|time| (time + Duration::from_millis(1)).into()))
}

fn summary_json(message: &MessageSummary) -> Value {
    let matched_recipient = message.matched_recipient.as_ref();
    json!({
        "message_id": message.message_id,
        "client": message.client,
        "status": status_name(message.status),
        "result": or_null(result_name(message.result()).to_owned()),
        "reason": or_null(message.reason.clone()),
        "deciding_recipient": message.deciding_recipient,
        "copy_of": or_null(message.copy_of.clone()),
        "accepted_at": or_null(time_text(message.accepted_at)),
        "next_attempt_at": or_null(time_text(message.next_attempt_at)),
        "finished_at": or_null(time_text(message.finished_at)),
        "attempts": message.attempts,
        "rounds": message.rounds,
        "last_provider": or_null(message.last_provider.clone()),
        "last_outcome": specified_name(message.last_outcome().as_str_name(), "OUTCOME_CLASS_"),
        "last_code": or_null(message.last_code.clone()),
        "correlation_id": or_null(message.correlation_id.clone()),
        "document_type": or_null(message.document_type.clone()),
        "recipients": message.recipients,
        "subject": or_null(message.subject.clone()),
        "delivery": specified_name(message.delivery().as_str_name(), "DELIVERY_EVENT_KIND_"),
        "delivery_event": message.delivery_event.as_ref().map(delivery_json),
        "has_copy": message.has_copy,
        "copy_count": message.copy_count,
        "last_copy_id": or_null(message.last_copy_id.clone()),
        "last_copy_fate": or_null(message.last_copy_fate.clone()),
        "unsent_recipients": message.unsent_recipients,
        "partly_reported": message.partly_reported,
        "partial_match": message.partial_match,
        "matched_recipient": matched_recipient.map(|to| json!({"address": to.address, "name": to.name})),
        "matched_value": or_null(message.matched_value.clone()),
        "sender": or_null(message.sender.clone()),
        "idempotency_key": or_null(message.idempotency_key.clone()),
        "tags": message.tags,
        "fate": or_null(message.fate.clone()),
        "recipient_fates": Vec::from_iter(message.recipients.iter().zip(&message.recipient_fates).map(recipient_json)),
    })
}

fn recipient_json((address, recipient): (&String, &RecipientFate)) -> Value {
    json!({
        "address": address,
        "role": or_null(recipient.role.clone()),
        "result": or_null(result_name(recipient.result()).to_owned()),
        "fate": recipient.fate,
        "reason": or_null(recipient.reason.clone()),
        "provider": or_null(recipient.provider.clone()),
        "sent_again": recipient.sent_again,
    })
}

fn summary_row(message: &MessageSummary) -> [String; 11] {
    // A damaged message has neither a result nor a status.
    let result = if message.result == 0 { status_name(message.status) } else { result_name(message.result()) };
    let index = message.deciding_recipient as usize;
    let shown = message.recipient_fates.get(index);
    // The cell names only the first recipient.
    let mut recipients = message.recipients.clone();
    recipients.rotate_left(index.min(message.recipients.len()));
    [
        message.message_id.clone(),
        if message.copy_of.is_empty() { result.to_owned() } else { format!("{result} (copy)") },
        cell(unfinished_status(message.result(), message.status())),
        time_cell(message.accepted_at),
        message.client.clone(),
        message.attempts.to_string(),
        cell(shown.map_or(&message.last_provider, |shown| &shown.provider)),
        recipients_cell(&recipients),
        one_line(&cell(&message.subject), SUBJECT_WIDTH),
        cell(&message.reason),
        detail_cell(message),
    ]
}

/// The DETAIL column: what matched a search, whether it was resent, and the reply behind the reason.
fn detail_cell(message: &MessageSummary) -> String {
    let mut parts = Vec::new();
    if let Some(recipient) = &message.matched_recipient {
        parts.push(format!("{} <{}>", one_line(&recipient.name, SUBJECT_WIDTH), recipient.address));
    }
    parts.push(one_line(&message.matched_value, REPLY_WIDTH));
    if message.copy_count > 0 {
        parts.push(sent_again(message.copy_count.into()));
        if !message.last_copy_fate.is_empty() {
            parts.push(format!("last copy: {}", message.last_copy_fate));
        }
    } else if message.shown_recipient == message.deciding_recipient && !message.reason.is_empty() {
        parts.push(one_line(&message.shown_reply, REPLY_WIDTH));
    }
    parts.retain(|part| !part.is_empty());
    parts.join("; ")
}
