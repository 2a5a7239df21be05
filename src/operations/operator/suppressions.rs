//! Lists, exports, adds, imports and removes entries of the suppression list.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use bytes::Bytes;
use postrider_email::{
    delivery::{ProviderName, SuppressionEntry, SuppressionReason, Verdict},
    message::{ClientId, EmailAddress},
    policy::Violations,
};
use postrider_primitives::{boxed, plural::counted};
use postrider_provider::{ListSelection, Removal};
use postrider_store::{Actor, AuditAction, SuppressionCursor, SuppressionFilter};

use super::{
    Error, ListPage, MAX_PAGE_SIZE, Operator,
    audit::{counts, target},
    input, page_limit,
};
use crate::suppression_csv::{CSV_HEADER, Import, ImportOptions, csv_rows, import_id};

/// The maximum size of a CSV file in one call. It limits the memory that the parsed entries take.
const MAX_FILE_BYTES: usize = 4 * 1024 * 1024;

/// A request to remove one address.
pub struct AddressRemoval {
    pub address: EmailAddress,
    /// If set, only this client's entry is removed.
    pub client: Option<ClientId>,
    /// Without a client: whether to remove only the entry for all clients, and not every entry of the address.
    pub only_for_all_clients: bool,
    /// Whether to leave the providers' own suppression lists unchanged.
    pub local_only: bool,
    /// Which of those lists to change otherwise.
    pub lists: ListSelection,
}

/// The result of removing an address from the suppression list.
pub struct RemovedAddress {
    pub count: u64,
    /// Whether the address is still on the list, for other clients.
    pub has_other_entries: bool,
    pub providers: Vec<(ProviderName, Removal)>,
}

/// A request to remove the entries that match a filter.
pub struct EntryRemoval {
    /// With a client, only the entries of that client match.
    pub filter: SuppressionFilter,
    /// Whether to remove only the entries that apply to all clients, and keep those of single clients.
    pub only_for_all_clients: bool,
    pub dry_run: bool,
}

/// A request to add the addresses of a CSV file.
pub struct ImportRequest {
    pub csv: Bytes,
    pub options: ImportOptions,
    /// The ID that the added entries are tagged with. If it is empty, it is derived from the file.
    pub import_id: String,
    pub skip_invalid: bool,
    pub dry_run: bool,
}

/// The result of an import: the parsed file, and how many addresses were added.
pub struct ImportResult {
    pub file: Import,
    /// How many addresses were not on the list before.
    pub added: u64,
    pub import_id: String,
}

impl Operator {
    /// Returns a page of the entries that match. An empty token requests the first page.
    #[boxed]
    pub async fn list_suppressions(
        &self,
        filter: &SuppressionFilter,
        token: &str,
        page_size: Option<usize>,
    ) -> Result<ListPage<SuppressionEntry>, Error> {
        let limit = page_limit(page_size);
        let entries = self.store.suppressions.list(filter, &read_token(token)?, limit + 1).await?;
        Ok(ListPage::new(entries, limit, write_token))
    }

    /// Returns a page as CSV, and the token for the next page. The first page has the header, and is recorded in the
    /// audit log.
    #[boxed]
    pub async fn export_suppressions(
        &self,
        actor: &Actor,
        filter: &SuppressionFilter,
        token: &str,
    ) -> Result<(Vec<u8>, Option<String>), Error> {
        let page = self.list_suppressions(filter, token, Some(MAX_PAGE_SIZE)).await?;
        if token.is_empty() {
            self.record_export(actor, AuditAction::ExportSuppressions, target::suppressions(filter)).await;
        }
        let header = if token.is_empty() { CSV_HEADER } else { "" };
        Ok(([header.as_bytes(), &csv_rows(&page.entries)].concat(), page.next_token))
    }

    /// Suppresses an address for one client, or for all. Returns `false` if it was on the list before.
    #[boxed]
    pub async fn add_suppression(
        &self,
        actor: &Actor,
        address: &EmailAddress,
        client: Option<ClientId>,
        reason: SuppressionReason,
        detail: String,
    ) -> Result<bool, Error> {
        if input::has_wildcard(address) {
            return Err(Error::invalid("address", input::WILDCARD));
        }
        if detail.chars().count() > Verdict::DETAIL_LIMIT || detail.contains(char::is_control) {
            let cause = format!("is not one line of at most {} characters", Verdict::DETAIL_LIMIT);
            return Err(Error::invalid("detail", cause));
        }
        let mut target = target::suppression(address, client.as_ref());
        target.description += &format!(", reason {}", reason.as_str());
        let audit = self.begin_audit(actor, AuditAction::AddSuppression, target).await?;
        let entry = SuppressionEntry {
            client,
            detail,
            ..SuppressionEntry::new(address, reason, self.store.outbox.clock().now())
        };
        let added = self.store.suppressions.suppress(&[entry]).await.map(|count| count > 0);
        let added = audit.close(added, |&added| if added { "added" } else { "already listed" }.to_owned()).await?;
        tracing::info!(added, reason = reason.as_str(), "an operator suppressed an address");
        Ok(added)
    }

    /// Removes an address from Postrider's suppression list. If it has no entry left, also removes it from the
    /// providers' own lists.
    #[boxed]
    pub async fn unsuppress_address(&self, actor: &Actor, request: AddressRemoval) -> Result<RemovedAddress, Error> {
        let AddressRemoval { address, client, only_for_all_clients, local_only, lists } = request;
        let mut target = target::suppression(&address, client.as_ref());
        if only_for_all_clients && client.is_none() {
            target.description += ", only that entry";
        }
        if local_only {
            target.description += ", not at providers";
        } else if let Some(reason) = lists.reason {
            target.description += &format!(", at providers only reason {}", reason.as_str());
        }
        let audit = self.begin_audit(actor, AuditAction::RemoveSuppression, target).await?;
        let remove = async {
            // The entry for all clients has an empty owner.
            let owner = client.as_ref().map(ClientId::as_str).or(only_for_all_clients.then_some(""));
            let removed = self.store.suppressions.unsuppress(&address, owner).await?;
            tracing::info!(removed, "an operator removed an address from the suppression list");
            // The providers' lists apply to all clients, so they keep an address that still has an entry here.
            let filter = SuppressionFilter { address: Some(address.clone()), ..Default::default() };
            let remaining = self.store.suppressions.list(&filter, &SuppressionCursor::default(), 1).await?;
            let has_other_entries = !remaining.is_empty();
            let providers = if local_only || has_other_entries {
                Vec::new()
            } else {
                self.provider_lists.get().remove(&address, &lists).await
            };
            Ok::<_, Error>(RemovedAddress { count: removed, has_other_entries, providers })
        };
        audit.close(remove.await, RemovedAddress::describe).await
    }

    /// Removes a page of the entries that match. Returns how many were removed, and the page.
    #[boxed]
    pub async fn remove_matching_entries(
        &self,
        actor: &Actor,
        request: EntryRemoval,
        token: &str,
    ) -> Result<(u64, ListPage<SuppressionEntry>), Error> {
        let EntryRemoval { mut filter, only_for_all_clients, dry_run } = request;
        // Refuse to empty the whole list. A list of addresses in the request is a part of `filter` too.
        if filter == SuppressionFilter::default() {
            return Err(Error::invalid("filter", "is empty, and so are the addresses"));
        }
        // With a client, remove only its own entries. An entry for all clients also protects clients that the request
        // does not name.
        filter.owner = match filter.client.take() {
            Some(_) if only_for_all_clients => {
                return Err(Error::invalid("only_for_all_clients", "contradicts filter.client"));
            }
            Some(client) => Some(client.to_string()),
            // An empty owner selects the entries for all clients.
            None if only_for_all_clients => Some(String::new()),
            None => None,
        };

        let page = self.list_suppressions(&filter, token, Some(MAX_PAGE_SIZE)).await?;
        if dry_run {
            return Ok((page.entries.len() as u64, page));
        }
        let audit = self.begin_audit(actor, AuditAction::RemoveSuppression, target::suppressions(&filter)).await?;
        let result = self.store.suppressions.remove_entries(&page.entries, &filter).await;
        let removed = audit.close(result, |count| format!("{count} removed")).await?;
        let SuppressionFilter { import_id, owner, .. } = filter.clone();
        let is_whole_import = filter == SuppressionFilter { import_id, owner, ..SuppressionFilter::default() };
        if let Some(id) = filter.import_id.as_deref().filter(|_| is_whole_import && page.next_token.is_none()) {
            self.store.suppressions.forget_second_additions(id, filter.owner.as_deref()).await?;
        }
        tracing::info!(removed, "an operator removed entries from the suppression list");
        Ok((removed, page))
    }

    /// Adds the addresses of a file. If any row is invalid, nothing is added, unless `skip_invalid` is set.
    #[boxed]
    pub async fn import_suppressions(&self, actor: &Actor, request: ImportRequest) -> Result<ImportResult, Error> {
        let (csv, options) = (request.csv, request.options);
        let now = self.store.outbox.clock().now();
        if csv.len() > MAX_FILE_BYTES {
            let cause =
                format!("is larger than {MAX_FILE_BYTES} bytes; divide it, or use `postrider suppressions import`");
            return Err(Error::invalid("csv", cause));
        }
        let chosen = options.chosen.as_deref();
        let import_id = input::import_id("import_id", &request.import_id)?.unwrap_or_else(|| import_id(&csv, chosen));
        let for_client = options.client.as_ref().map(|client| format!(", for client {client}")).unwrap_or_default();

        let read = tokio::task::spawn_blocking(move || <Import>::read(&csv, &options, now)).await;
        let file = read.map_err(|_| Error::panicked())?.map_err(|cause| Error::invalid("csv", cause))?;
        let (entries, skipped, invalid) = (&file.entries, file.skipped, file.invalid);
        if invalid > 0 && !request.skip_invalid {
            let mut violations = Violations::default();
            for error in file.row_errors {
                violations.add("csv", error);
            }
            return Err(Error::Invalid(violations));
        }

        let mut added = 0;
        if !request.dry_run {
            let addresses = counted(entries.len() as u64, "address", "addresses");
            let target = target::described(format!("a file with {addresses}{for_client}"));
            let audit = self.begin_audit(actor, AuditAction::ImportSuppressions, target).await?;
            let describe = |&added: &u64| counts(&[(added, "added"), (skipped, "skipped"), (invalid, "invalid")]);
            added = audit.close(self.add_all(entries, &import_id).await, describe).await?;
            tracing::info!(added, skipped, invalid, "an operator imported suppressions");
        }
        Ok(ImportResult { file, added, import_id })
    }

    /// Adds the entries in batches. Returns how many of them were not on the list before.
    async fn add_all(&self, entries: &[SuppressionEntry], import_id: &str) -> Result<u64, Error> {
        let mut added = 0;
        for part in entries.chunks(MAX_PAGE_SIZE) {
            added += self.store.suppressions.import_entries(part, import_id).await?;
        }
        Ok(added)
    }
}

impl RemovedAddress {
    /// The providers that may still have the address, each with the cause.
    pub fn failures(&self) -> impl Iterator<Item = (&ProviderName, &str)> {
        self.providers.iter().filter_map(|(provider, removal)| match removal {
            Removal::Failed(cause) => Some((provider, cause.as_str())),
            Removal::Removed | Removal::NotListed => None,
        })
    }

    /// The result for the audit log. The providers' error texts are left out, since they may quote the address.
    fn describe(&self) -> String {
        let at_providers = self.providers.iter().filter_map(|(provider, removal)| match removal {
            Removal::Removed => Some(format!(", removed at {provider}")),
            Removal::Failed(_) => Some(format!(", failed at {provider}")),
            Removal::NotListed => None,
        });
        format!("{} removed{}", self.count, at_providers.collect::<String>())
    }
}

fn write_token(last: &SuppressionEntry) -> String {
    let client = last.client.as_ref().map_or("", ClientId::as_str);
    URL_SAFE_NO_PAD.encode(format!("{client}/{}", last.address))
}

fn read_token(token: &str) -> Result<SuppressionCursor, Error> {
    if token.is_empty() {
        return Ok(SuppressionCursor::default());
    }
    decode_token(token).ok_or_else(|| Error::invalid("page_token", "is not a token from an earlier answer"))
}

fn decode_token(token: &str) -> Option<SuppressionCursor> {
    let bytes = URL_SAFE_NO_PAD.decode(token).ok()?;
    let text = String::from_utf8(bytes).ok()?;
    if text.contains('\0') {
        return None;
    }
    let (client, address) = text.split_once('/')?;
    Some(SuppressionCursor { address: address.to_owned(), client: client.to_owned() })
}
