//! `postrider suppressions`: shows and changes the suppression list.

mod filter;
mod import;
mod provider_lists;
mod remove;

use clap::{Args, Subcommand};
use postrider_proto::v1;
use serde_json::{Value, json};

use self::filter::{EntryFilter, ReasonArg, client_name, reason_number};
use super::{
    CommandError, ExitStatus,
    connection::ConnectionOptions,
    filter::not_blank,
    output::{self, Format, cell, table},
    values::{enum_name, or_null, time_text},
};

const DEFAULT_LIMIT: usize = 50;

/// Show and change the list of addresses that get no email.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider suppressions list --domain example.org
  postrider suppressions add ada@example.org --note 'asked by phone'
  postrider suppressions remove ada@example.org
  postrider suppressions import bounces.csv --dry-run
  postrider suppressions remove --imported-from bounces.csv
  postrider suppressions export > suppressions.csv")]
pub(super) struct Suppressions {
    #[command(subcommand)]
    action: Option<Action>,
    #[command(flatten)]
    format: Format,
    #[command(flatten)]
    service: ConnectionOptions,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// List entries, sorted by address. This is the default.
    ///
    /// JSON output has one object per line.
    List {
        #[command(flatten)]
        selection: Selection,
        /// Maximum number of entries.
        #[arg(long, default_value_t = DEFAULT_LIMIT, value_name = "COUNT")]
        limit: usize,
    },
    /// Suppress an address.
    Add(AddArgs),
    /// Remove an address, or all entries that match.
    ///
    /// An address is also removed from the lists of the providers. Filters and --file change only Postrider's list,
    /// unless you add --at-providers. With --for-client, entries for all clients stay.
    #[command(override_usage = "\
postrider suppressions remove [OPTIONS] <ADDRESS>
       postrider suppressions remove [OPTIONS] <FILTERS or --file FILE>")]
    Remove(remove::Remove),
    /// Add the addresses of a CSV file.
    ///
    /// It reads the exports of Postrider, SendGrid, Mailgun, Postmark, Amazon SES, Brevo and Resend, and lists of
    /// addresses. It prints the command that undoes it.
    Import(import::ImportFile),
    /// Write entries as CSV.
    Export(Selection),
}

#[derive(Debug, Args)]
struct Selection {
    /// Only this address.
    #[arg(value_name = "ADDRESS", value_parser = not_blank)]
    recipient: Option<String>,
    #[command(flatten)]
    filter: EntryFilter,
}

#[derive(Debug, Args)]
struct AddArgs {
    /// The email address.
    #[arg(value_name = "ADDRESS")]
    recipient: String,
    /// Suppress it for this client only.
    #[arg(long, value_name = "NAME", value_parser = client_name)]
    for_client: Option<String>,
    /// The reason; default: manual.
    #[arg(long, value_enum, ignore_case = true)]
    reason: Option<ReasonArg>,
    /// A note for other operators.
    #[arg(long, value_name = "TEXT")]
    note: Option<String>,
}

impl Suppressions {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        let for_client = self.action.as_ref().and_then(|action| match action {
            Action::List { selection, .. } | Action::Export(selection) => selection.filter.for_client.as_ref(),
            Action::Add(arguments) => arguments.for_client.as_ref(),
            Action::Remove(remove) => remove.filter.for_client.as_ref(),
            Action::Import(import) => import.for_client.as_ref(),
        });
        if for_client.is_none() {
            self.service.refuse_client_option("use --for-client")?;
        }
        match &self.action {
            None => self.list(v1::SuppressionFilter::default(), DEFAULT_LIMIT).await,
            Some(Action::List { selection, limit }) => self.list(selection.read()?, *limit).await,
            Some(Action::Add(arguments)) => self.add(arguments).await,
            Some(Action::Remove(remove)) => remove.run(&self.service, &self.format).await,
            Some(Action::Import(import)) => import.run(&self.service, &self.format).await,
            Some(Action::Export(selection)) => self.export(selection.read()?).await,
        }?;
        Ok(ExitStatus::Done)
    }

    async fn list(&self, filter: v1::SuppressionFilter, limit: usize) -> Result<(), CommandError> {
        let mut client = self.service.connect_as_operator().await?;
        let mut entries = Vec::new();
        let mut page_token = String::new();
        while entries.len() < limit {
            let page_size = i32::try_from(limit - entries.len()).unwrap_or(i32::MAX);
            let request = v1::ListSuppressionsRequest { filter: Some(filter.clone()), page_size, page_token };
            let page = client.list_suppressions(self.service.request(request)).await?.into_inner();
            entries.extend(page.suppressions);
            page_token = page.next_page_token;
            if page_token.is_empty() {
                break;
            }
        }
        let headers = ["ADDRESS", "CLIENT", "REASON", "SINCE", "PROVIDER", "CODE", "DETAIL"];
        let text = if self.format.is_json() {
            entries.iter().map(|entry| format!("{}\n", entry_json(entry))).collect()
        } else {
            table(headers, entries.iter().map(entry_row))
        };
        output::print_result(&text)?;
        if !page_token.is_empty() {
            output::print_note(&format!("there are more: --limit {limit} is reached"))?;
        }
        Ok(())
    }

    async fn add(&self, arguments: &AddArgs) -> Result<(), CommandError> {
        let request = v1::AddSuppressionRequest {
            address: arguments.recipient.clone(),
            client: arguments.for_client.clone().unwrap_or_default(),
            reason: reason_number(arguments.reason),
            detail: arguments.note.clone().unwrap_or_default(),
        };
        let mut client = self.service.connect_as_operator().await?;
        let added = client.add_suppression(self.service.request(request)).await?.into_inner().added;
        self.format.print_line(&json!({ "added": added }), if added { "added\n" } else { "already on the list\n" })
    }

    async fn export(&self, filter: v1::SuppressionFilter) -> Result<(), CommandError> {
        if self.format.is_json() {
            return Err(CommandError::usage("export writes CSV; for JSON use `suppressions list`"));
        }
        let mut client = self.service.connect_as_operator().await?;
        let mut page_token = String::new();
        loop {
            let request = v1::ExportSuppressionsRequest { filter: Some(filter.clone()), page_token };
            let page = client.export_suppressions(self.service.request(request)).await?.into_inner();
            output::print_file(&page.csv)?;
            page_token = page.next_page_token;
            if page_token.is_empty() {
                return Ok(());
            }
        }
    }
}

impl Selection {
    fn read(&self) -> Result<v1::SuppressionFilter, CommandError> {
        Ok(v1::SuppressionFilter { address: self.recipient.clone().unwrap_or_default(), ..self.filter.read()? })
    }
}

/// The client of an entry, for a table. An entry without a client applies to all clients.
fn client_cell(client: &str) -> &str {
    if client.is_empty() { "(all)" } else { client }
}

fn reason_name(entry: &v1::Suppression) -> &'static str {
    enum_name(entry.reason().as_str_name(), "SUPPRESSION_REASON_")
}

fn entry_row(entry: &v1::Suppression) -> [String; 7] {
    let client = client_cell(&entry.client);
    let since = time_text(entry.created_at);
    [entry.address.as_str(), client, reason_name(entry), &since, &entry.provider, &entry.code, &entry.detail].map(cell)
}

pub(super) fn entry_json(entry: &v1::Suppression) -> Value {
    json!({
        "address": entry.address,
        "client": or_null(entry.client.clone()),
        "reason": reason_name(entry),
        "created_at": time_text(entry.created_at),
        "provider": or_null(entry.provider.clone()),
        "message_id": or_null(entry.message_id.clone()),
        "code": or_null(entry.code.clone()),
        "detail": or_null(entry.detail.clone()),
    })
}
