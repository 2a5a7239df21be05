//! `postrider suppressions import`.

use std::{collections::BTreeMap, path::PathBuf};

use clap::{Args, ValueEnum};
use postrider_email::{delivery::SuppressionEntry, message::ClientId};
use postrider_operations::suppression_csv::{CsvParts, DateOrder, Import, ImportOptions, import_id};
use postrider_primitives::plural::counted;
use postrider_proto::v1;
use serde_json::json;
use time::OffsetDateTime;

use super::{
    client_cell,
    filter::{ReasonArg, client_name},
};
use crate::{
    CommandError,
    confirmation::{self, Confirmation},
    connection::ConnectionOptions,
    input_files::read_file,
    output::{self, Format, table},
};

#[derive(Debug, Args)]
pub(super) struct ImportFile {
    /// The file ("-" for standard input).
    file: PathBuf,
    /// Suppress the addresses for this client only.
    #[arg(long, value_name = "NAME", value_parser = client_name)]
    pub(super) for_client: Option<String>,
    /// Take only the rows with this value.
    ///
    /// Repeat it to allow several values of a column, or to require values in several columns.
    #[arg(long = "where", value_name = "COLUMN=VALUE")]
    conditions: Vec<String>,
    /// Take every row, or every one that --where chooses, whatever it says.
    #[arg(long, requires = "reason")]
    all_rows: bool,
    /// The reason of the rows that have none which Postrider knows.
    #[arg(long, value_enum, ignore_case = true)]
    reason: Option<ReasonArg>,
    /// How to read dates such as 01/02/2026.
    #[arg(long, value_enum, value_name = "ORDER")]
    date_order: Option<DateOrderArg>,
    /// Import the other rows if some are invalid.
    #[arg(long)]
    skip_invalid: bool,
    /// Only check the file and count its rows.
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    confirmation: Confirmation,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum DateOrderArg {
    DayFirst,
    MonthFirst,
}

/// The entries of a file, split into CSV parts that each fit into one call, and counted by client and reason.
#[derive(Default)]
struct Entries {
    parts: CsvParts,
    counts: BTreeMap<(String, &'static str), u64>,
}

impl Extend<SuppressionEntry> for Entries {
    fn extend<I: IntoIterator<Item = SuppressionEntry>>(&mut self, entries: I) {
        self.parts.extend(entries.into_iter().inspect(|entry| {
            let client = entry.client.as_ref().map_or("", ClientId::as_str);
            *self.counts.entry((client.to_owned(), entry.reason.as_str())).or_default() += 1;
        }));
    }
}

impl ImportFile {
    /// Validates the whole file locally, then sends its entries in batches, since the file may be too large for one
    /// call.
    pub(super) async fn run(&self, service: &ConnectionOptions, format: &Format) -> Result<(), CommandError> {
        let (Import { format: file_format, entries, found, skipped, invalid, .. }, import_id) = self.read()?;
        let mut added = 0;
        if !self.dry_run {
            let mut client = service.connect_as_operator().await?;
            if found > 0 && self.confirmation.is_needed() {
                let question = format!("Suppress {}?", counted(found, "address", "addresses"));
                confirmation::ask(service, &counts_table(&entries.counts), &question)?;
            }
            for csv in entries.parts.into_files() {
                let (csv, import_id) = (csv.into(), import_id.clone());
                let request = service.request(v1::ImportSuppressionsRequest { csv, import_id, ..Default::default() });
                output::show_progress(&format!("{added} of {found} added"));
                let answer = client.import_suppressions(request).await;
                output::clear_progress();
                added += answer?.into_inner().added;
            }
        }
        let json =
            json!({ "found": found, "added": added, "skipped": skipped, "invalid": invalid, "format": file_format });
        format.print_line(&json, &format!("{found} found, {added} added, {skipped} skipped, {invalid} invalid\n"))?;
        if added > 0 {
            // The undo command must name the client, since the same file may have been imported for other clients too.
            let client_option =
                self.for_client.as_ref().map(|name| format!(" --for-client={name}")).unwrap_or_default();
            output::print_note(&format!(
                "to undo it: postrider suppressions remove --import-id {import_id}{client_option}"
            ))?;
        }
        Ok(())
    }

    /// Parses the file, and prints the detected format and any errors in its rows. Also returns the import ID: a hash
    /// of the file, which is stored with each added entry so that the import can be undone.
    fn read(&self) -> Result<(Import<Entries>, String), CommandError> {
        let options = ImportOptions {
            client: self.for_client.as_deref().map(ClientId::new),
            reason: self.reason.map(|argument| argument.reason().0),
            date_order: self.date_order.map(|argument| match argument {
                DateOrderArg::DayFirst => DateOrder::DayFirst,
                DateOrderArg::MonthFirst => DateOrder::MonthFirst,
            }),
            chosen: (self.all_rows || !self.conditions.is_empty()).then(|| self.conditions.clone()),
            all_rows: self.all_rows,
        };
        let name = self.file.display();
        let bytes = read_file(&self.file)?;
        let import = Import::<Entries>::read(&bytes, &options, OffsetDateTime::now_utc())
            .map_err(|cause| CommandError::Usage(format!("{name}: {cause}")))?;
        output::print_note(&format!("{name}: read as {}", import.format))?;
        for error in &import.row_errors {
            output::print_note(&format!("{name}: {error}"))?;
        }
        if import.invalid > 0 && !self.skip_invalid {
            let advice = "nothing was imported; correct them, or use --skip-invalid";
            return Err(CommandError::Usage(format!("invalid rows: {}\n  {advice}", import.invalid)));
        }
        if let Some(for_client) = &self.for_client
            && import.entries.counts.keys().any(|(client, _)| client != for_client)
        {
            return Err(CommandError::Usage(format!(
                "{name}: has entries of other clients than --for-client {for_client}"
            )));
        }
        if import.skipped > 0 && !self.all_rows {
            let unchosen = if self.conditions.is_empty() { "" } else { "rows that are not chosen, " };
            let cause = format!(
                "{unchosen}soft bounces, blocks, unsubscribes from only some emails, or replies that do not say that the \
                 address is unknown"
            );
            output::print_note(&format!("{name}: {} skipped: {cause}", counted(import.skipped, "row", "rows")))?;
        }
        Ok((import, import_id(&bytes, options.chosen.as_deref())))
    }
}

/// The number of entries for each client and reason.
pub(super) fn counts_table(counts: &BTreeMap<(String, &'static str), u64>) -> String {
    let mut rows = Vec::new();
    for ((client, reason), count) in counts {
        rows.push([client_cell(client).to_owned(), (*reason).to_owned(), count.to_string()]);
    }
    table(["CLIENT", "REASON", "ENTRIES"], rows)
}
