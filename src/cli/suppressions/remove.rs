//! `postrider suppressions remove`: removes an address, the addresses of a file, or the entries that match filters.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use clap::Args;
use postrider_operations::suppression_csv::{NamedEntry, import_id, named_entries};
use postrider_primitives::plural::counted;
use postrider_proto::v1::{self, RemoveSuppressionsRequest};
use serde_json::json;

use super::{
    filter::{EntryFilter, reason_number},
    import::counts_table,
    provider_lists, reason_name,
};
use crate::{
    CommandError,
    bulk::run_batches,
    confirmation::{self, Confirmation},
    connection::{ConnectionOptions, OperatorClient},
    filter::not_blank,
    input_files::read_file,
    output::{self, Format},
    values::{enum_name, or_null},
};

/// The maximum number of addresses per call.
const BATCH_SIZE: usize = 1_000;

/// The options that select many entries. So does `--reason`, unless `--reported-by` is given.
const BULK_OPTIONS: [&str; 8] =
    ["file", "domain", "since", "before", "added_since", "added_before", "imported_from", "import_id"];

/// The error if the options select no entries. `--for-client` alone is not enough, so that a forgotten address does not
/// remove all entries of a client.
const NOTHING_SELECTED: &str = "name what to remove: <ADDRESS>, --file or a filter; --for-client only narrows these\n  \
                                for all entries of a client, add --since 1970-01-01T00:00:00Z";

#[derive(Debug, Args)]
pub(super) struct Remove {
    /// The email address; not with --file or filters, except with --reported-by.
    #[arg(value_name = "ADDRESS", conflicts_with_all = BULK_OPTIONS, value_parser = not_blank)]
    recipient: Option<String>,
    /// Remove the addresses of this CSV file.
    ///
    /// If Postrider exported the file, exactly its entries are removed. To undo an import, use --imported-from.
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
    #[command(flatten)]
    pub(super) filter: EntryFilter,
    /// Do not change the lists of the providers.
    #[arg(long)]
    local_only: bool,
    /// With filters or --file, change the providers' lists too.
    ///
    /// This applies to the entries that a provider has reported, and to the lists for their reason. After an
    /// interruption, run the command again.
    #[arg(long, conflicts_with_all = ["local_only", "imported_from", "import_id"])]
    at_providers: bool,
    /// Retry an ADDRESS that --at-providers could not remove.
    ///
    /// Name the --reason of its entry, and the provider that reported it. Lists for other reasons stay unchanged.
    #[arg(long, value_name = "PROVIDER", value_parser = not_blank, requires_all = ["recipient", "reason"])]
    #[arg(conflicts_with_all = BULK_OPTIONS, conflicts_with_all = ["local_only", "for_client", "dry_run"])]
    reported_by: Option<String>,
    /// The sending domain at Mailgun, if the settings have none.
    #[arg(long, value_name = "DOMAIN")]
    sender_domain: Option<String>,
    /// Only count the entries.
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    confirmation: Confirmation,
}

/// The entries that were removed, or that a dry run would remove, summed over all calls.
#[derive(Default)]
struct RemovedEntries {
    removed: u64,
    counts: BTreeMap<(String, &'static str), u64>,
    entries: Vec<NamedEntry>,
    /// The entries that a provider has reported, and so may have on its own list, by address.
    reported: BTreeMap<String, Vec<v1::Suppression>>,
}

impl Remove {
    pub(super) async fn run(&self, service: &ConnectionOptions, format: &Format) -> Result<(), CommandError> {
        if self.recipient.is_some() && self.filter.reason.is_some() && self.reported_by.is_none() {
            return Err(CommandError::usage("<ADDRESS> cannot be used with --reason, unless --reported-by is given"));
        }
        match &self.recipient {
            Some(address) if !self.dry_run => self.remove_address(address, service, format).await,
            _ => self.remove_matching(service, format).await,
        }
    }

    async fn remove_address(
        &self,
        address: &str,
        service: &ConnectionOptions,
        format: &Format,
    ) -> Result<(), CommandError> {
        let request = v1::RemoveSuppressionRequest {
            address: address.to_owned(),
            client: self.filter.for_client.clone().unwrap_or_default(),
            local_only: self.local_only,
            sender_domain: self.sender_domain.clone().unwrap_or_default(),
            provider_list_reason: reason_number(self.filter.reason),
            reported_by: self.reported_by.clone().unwrap_or_default(),
        };
        let mut client = service.connect_as_operator().await?;
        // The call would also remove an entry that was added since, such as a complaint.
        if self.reported_by.is_some() && provider_lists::is_suppressed(address, service, &mut client).await? {
            return Err(CommandError::other("the address is on Postrider's list, so the providers keep it too"));
        }
        let answer = client.remove_suppression(service.request(request)).await?.into_inner();
        if let Some(name) = &self.reported_by
            && !answer.providers.iter().any(|removal| removal.provider == *name)
        {
            let warning = format!("--reported-by: no provider {name} keeps such a list");
            if answer.providers.is_empty() {
                return Err(CommandError::NotFound(warning));
            }
            output::print_note(&format!("{warning}; check the name, unless you have removed that provider"))?;
        }

        let mut text = format!("entries removed: {}\n", answer.removed);
        let mut providers = Vec::new();
        for removal in &answer.providers {
            let v1::ProviderRemoval { provider, detail, .. } = removal;
            let result = enum_name(removal.result().as_str_name(), "REMOVAL_RESULT_");
            text = text + format!("{provider}  {result}  {detail}").trim_end() + "\n";
            providers.push(json!({ "provider": provider, "result": result, "detail": or_null(detail.clone()) }));
        }
        format.print_line(&json!({ "removed": answer.removed, "providers": providers }), &text)?;
        if answer.providers.iter().any(|removal| removal.result() == v1::RemovalResult::Failed) {
            return Err(CommandError::other("a provider may still have the address on its own list"));
        }
        Ok(())
    }

    async fn remove_matching(&self, service: &ConnectionOptions, format: &Format) -> Result<(), CommandError> {
        let filter =
            v1::SuppressionFilter { address: self.recipient.clone().unwrap_or_default(), ..self.filter.read()? };
        let only_client = v1::SuppressionFilter { client: filter.client.clone(), ..Default::default() };
        if filter == only_client && self.file.is_none() {
            return Err(CommandError::usage(NOTHING_SELECTED));
        }

        let mut client = service.connect_as_operator().await?;
        if !filter.import_id.is_empty() && !is_imported(filter.import_id.clone(), service, &mut client).await? {
            return Err(self.filter.unknown_import_error());
        }
        let base = RemoveSuppressionsRequest { filter: Some(filter), dry_run: self.dry_run, ..Default::default() };
        let mut requests = match &self.file {
            Some(file) => requests_for(&base, read_entries(file, service, &mut client).await?, BATCH_SIZE),
            None => vec![base.clone()],
        };
        let at_providers = self.at_providers && !self.dry_run;
        let must_ask = !self.dry_run && self.confirmation.is_needed();
        if must_ask || at_providers {
            for request in &mut requests {
                request.dry_run = true;
            }
            let plan = call_all_pages(requests, None, service, &mut client).await?;
            if must_ask && plan.removed > 0 {
                let question = format!("Remove {}?", counted(plan.removed, "entry", "entries"));
                confirmation::ask(service, &counts_table(&plan.counts), &question)?;
            }
            // The entries wait for their turn at the providers, so that a run after an interruption still finds them.
            let batch_size = if at_providers { 1 } else { BATCH_SIZE };
            // Remove only the confirmed entries, not those that were added since the dry run.
            requests = requests_for(&base, plan.entries, batch_size);
        }

        let sender_domain = at_providers.then(|| self.sender_domain.clone().unwrap_or_default());
        let RemovedEntries { removed, counts, .. } =
            call_all_pages(requests, sender_domain.as_deref(), service, &mut client).await?;
        let text = if !self.dry_run {
            format!("entries removed: {removed}\n")
        } else if removed > 0 {
            format!("{}entries that would be removed: {removed}\n", counts_table(&counts))
        } else {
            "entries that would be removed: 0\n".to_owned()
        };
        format.print_line(&json!({ "removed": removed, "dry_run": self.dry_run }), &text)?;
        if removed == 0 || self.dry_run {
            return Ok(());
        }
        if !at_providers && !self.local_only {
            output::print_note("the lists of the providers are unchanged; `remove ADDRESS` removes an address there")?;
        }
        output::print_note("`postrider resend --delivery unsent --since TIME` sends the emails that they have missed")
    }
}

/// Reads the entries of a file. Rejects a file that was imported. Some of its addresses may have been on the list
/// before the import, and removing by file would remove those too.
async fn read_entries(
    file: &Path,
    service: &ConnectionOptions,
    client: &mut OperatorClient,
) -> Result<Vec<NamedEntry>, CommandError> {
    let name = file.display();
    let bytes = read_file(file)?;
    let entries = named_entries(&bytes).map_err(|cause| CommandError::Usage(format!("{name}: {cause}")))?;
    let id = import_id(&bytes, None);
    if is_imported(id.clone(), service, client).await? {
        return Err(CommandError::Usage(format!(
            "{name} was imported, and --file would also remove entries from before that\n  \
             to undo the import: postrider suppressions remove --import-id {id}"
        )));
    }
    Ok(entries)
}

/// Whether any entry of the list is from this import. An import is identified by a hash of its file.
async fn is_imported(
    import_id: String,
    service: &ConnectionOptions,
    client: &mut OperatorClient,
) -> Result<bool, CommandError> {
    let filter = Some(v1::SuppressionFilter { import_id, ..Default::default() });
    let request = RemoveSuppressionsRequest { filter, dry_run: true, ..Default::default() };
    Ok(client.remove_suppressions(service.request(request)).await?.into_inner().removed > 0)
}

/// Builds the requests that remove `entries`, in batches for each client. Each request keeps the filter of `base`, so
/// an entry is removed only if it matches that filter too.
fn requests_for(
    base: &RemoveSuppressionsRequest,
    entries: Vec<NamedEntry>,
    batch_size: usize,
) -> Vec<RemoveSuppressionsRequest> {
    let mut by_client = BTreeMap::<Option<String>, BTreeSet<String>>::new();
    for entry in entries {
        by_client.entry(entry.client).or_default().insert(entry.address);
    }
    let mut requests = Vec::new();
    for (client, addresses) in by_client {
        let mut request = base.clone();
        let filter = request.filter.get_or_insert_default();
        // An address can have one entry for each client, and one entry that applies to all clients. An empty client
        // name selects only the latter. `None` selects every entry of the address.
        match client {
            Some(client) if !filter.client.is_empty() && filter.client != client => continue,
            Some(client) if client.is_empty() => request.only_for_all_clients = true,
            Some(client) => filter.client = client,
            None => {}
        }
        for batch in Vec::from_iter(addresses).chunks(batch_size) {
            requests.push(RemoveSuppressionsRequest { addresses: batch.to_vec(), ..request.clone() });
        }
    }
    requests
}

/// Calls `RemoveSuppressions` for each request, page by page, and returns the totals. With a `sender_domain`, which may
/// be empty, it also removes the reported addresses of each page from the providers' lists.
async fn call_all_pages(
    mut requests: Vec<RemoveSuppressionsRequest>,
    sender_domain: Option<&str>,
    service: &ConnectionOptions,
    client: &mut OperatorClient,
) -> Result<RemovedEntries, CommandError> {
    let is_dry_run = requests.iter().all(|request| request.dry_run);
    let total = requests.len();
    let mut matched = RemovedEntries::default();
    let removed = run_batches(
        is_dry_run,
        |count| counted(count, "was removed", "were removed"),
        async || {
            let Some(request) = requests.pop() else { return Ok(None) };
            let page = client.remove_suppressions(service.request(request.clone())).await?.into_inner();
            if !page.next_page_token.is_empty() {
                requests.push(RemoveSuppressionsRequest { page_token: page.next_page_token, ..request });
            }
            for entry in page.suppressions {
                *matched.counts.entry((entry.client.clone(), reason_name(&entry))).or_default() += 1;
                if let Some(domain) = sender_domain {
                    let reported = matched.reported.entry(entry.address.clone()).or_default();
                    if !entry.provider.is_empty() {
                        reported.push(entry.clone());
                    }
                    let number = total - requests.len();
                    output::show_progress(&format!("at the providers, {number} of {total}: {} …", entry.address));
                    for report in reported.iter() {
                        Box::pin(provider_lists::remove_or_warn(report, domain, service, client)).await?;
                    }
                }
                matched.entries.push(NamedEntry { address: entry.address, client: Some(entry.client) });
            }
            Ok(Some(page.removed))
        },
    );
    let removed = removed.await?;
    Ok(RemovedEntries { removed, ..matched })
}
