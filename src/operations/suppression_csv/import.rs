//! Turns the rows of a CSV file into entries of the suppression list.

use std::{borrow::Cow, cell::OnceCell, fmt::Display};

use postrider_config::is_client_name;
use postrider_email::{
    delivery::{BounceReason, ProviderName, SuppressionEntry, SuppressionReason, Verdict, one_line},
    message::{ClientId, EmailAddress},
};
use postrider_primitives::sha256;
use time::OffsetDateTime;

use super::{
    columns::{Column, RowAction},
    formats::{ExportFormat, FileKind, advice},
    replies::{ReplyCache, ReplyClass},
    table::{CsvTable, Row},
    times::{self, DateOrder},
};
use crate::formulas::unescape_inside;

/// How many invalid rows are described.
const MAX_LISTED_ERRORS: usize = 20;

/// The maximum length of a code, and of a provider's name, in characters.
const MAX_NAME_CHARS: usize = 100;

/// The words for a contact who still gets emails.
const ACTIVE_WORDS: [&str; 2] = ["active", "subscribed"];

/// The defaults for values that are missing from the file.
#[derive(Clone, Debug, Default)]
pub struct ImportOptions {
    /// The client of the entries; `None` for all clients.
    pub client: Option<ClientId>,
    /// The reason of rows that have no known one.
    pub reason: Option<SuppressionReason>,
    /// How to read dates; `None` to infer it from the file.
    pub date_order: Option<DateOrder>,
}

/// The result of reading a file. `Entries` is the collection that receives its entries.
#[derive(Debug, Default)]
pub struct Import<Entries = Vec<SuppressionEntry>> {
    /// The format that was recognized, such as "Mailgun's bounces".
    pub format: &'static str,
    /// The addresses to suppress.
    pub entries: Entries,
    /// The number of entries.
    pub found: u64,
    /// The number of rows that give no reason to suppress their address, such as soft bounces.
    pub skipped: u64,
    /// How many rows cannot be read.
    pub invalid: u64,
    /// The line, column and cause of the first invalid rows. The texts do not quote the file.
    pub row_errors: Vec<String>,
}

impl<Entries: Default + Extend<SuppressionEntry>> Import<Entries> {
    /// Reads a file. Rows without a time get `now`. Fails if it is not a table of addresses; the error completes the
    /// sentence "the file …".
    pub fn read(bytes: &[u8], options: ImportOptions, now: OffsetDateTime) -> Result<Self, String> {
        let table = CsvTable::read(bytes)?;
        let format = ExportFormat::detect(&table);
        let mut reader = RowReader::new(&table, format.kind, options, now);
        let mut import = Self { format: format.name, ..Self::default() };
        for row in table.rows() {
            match reader.entry(&row) {
                Ok(Some(entry)) => {
                    import.found += 1;
                    import.entries.extend([entry]);
                }
                Ok(None) => import.skipped += 1,
                Err(error) if row.is_unclosed => return Err(format!("cannot be read: {error}")),
                Err(error) => {
                    import.invalid += 1;
                    if import.row_errors.len() < MAX_LISTED_ERRORS {
                        import.row_errors.push(error);
                    }
                }
            }
        }
        Ok(import)
    }
}

/// The id of an import, which its entries keep so that it can be undone: the first half of the file's SHA-256, in hex.
pub fn import_id(file: &[u8]) -> String {
    hex::encode(&sha256::hash(file)[..16])
}

/// Selects the entries of the suppression list that one row of a file refers to.
#[derive(Clone, PartialEq, Eq)]
pub struct NamedEntry {
    /// Their address, as [`EmailAddress::key`] returns it.
    pub address: String,
    /// In an export of Postrider, a row selects one entry, and this is that entry's client. It is empty if the entry
    /// applies to all clients. For any other file it is `None`, which selects every entry of the address.
    pub client: Option<String>,
}

/// Reads the addresses of a file, whatever else it says about them. The error completes the sentence "the file …".
pub fn named_entries(bytes: &[u8]) -> Result<Vec<NamedEntry>, String> {
    let table = CsvTable::read(bytes)?;
    let kind = ExportFormat::detect(&table).kind;
    let reader = RowReader::new(&table, kind, ImportOptions::default(), OffsetDateTime::UNIX_EPOCH);
    let entries: Result<Vec<NamedEntry>, String> = table.rows().map(|row| reader.named_entry(&row)).collect();
    entries.map_err(|error| format!("cannot be read: {error}"))
}

fn infer_date_order(table: &CsvTable) -> Option<DateOrder> {
    table.rows().find_map(|row| {
        let time = table.cell(&row, Column::CreatedAt);
        // Brevo's log, which is recognized by its column "sttext", writes the day first: 01-02-2026 is 1 February.
        let is_brevo_date = table.columns.has(&["sttext"]) && time.contains('-');
        times::order_of(time).or(is_brevo_date.then_some(DateOrder::DayFirst))
    })
}

struct RowReader<'a> {
    table: &'a CsvTable,
    kind: FileKind,
    options: ImportOptions,
    now: OffsetDateTime,
    /// Whether the file has only the columns of a simple suppression list: an address, and optionally a reason with a
    /// time and a detail.
    has_plain_columns: bool,
    /// A hint on the `--reason` to use, which is appended to errors about a missing reason. It may be empty.
    advice: String,
    /// The date order. It is found lazily, because that may take a pass through the file.
    date_order: OnceCell<Option<DateOrder>>,
    /// Whether any row has a reason. This is also found lazily.
    has_reasons: OnceCell<bool>,
    replies: ReplyCache,
}

impl<'a> RowReader<'a> {
    fn new(table: &'a CsvTable, kind: FileKind, options: ImportOptions, now: OffsetDateTime) -> Self {
        let has_plain_columns = table.columns.are_plain();
        let advice = advice(table);
        Self {
            table,
            kind,
            options,
            now,
            has_plain_columns,
            advice,
            date_order: OnceCell::new(),
            has_reasons: OnceCell::new(),
            replies: ReplyCache::default(),
        }
    }

    /// The entry for a row; `None` if the row is skipped.
    fn entry(&mut self, row: &Row) -> Result<Option<SuppressionEntry>, String> {
        let address = self.address(row)?;
        let RowAction::Suppress(reason) = self.action(row)? else { return Ok(None) };
        if self.is_partial_unsubscribe(row, reason) {
            return Ok(None);
        }
        let created_at = self.parse(row, Column::CreatedAt, |text| times::parse_time(text, || self.date_order()))?;
        let mut entry = SuppressionEntry {
            client: self.options.client.clone(),
            code: self.one_line_text(self.table.cell(row, Column::Code), MAX_NAME_CHARS),
            detail: self.one_line_text(self.detail(row), Verdict::DETAIL_LIMIT),
            ..SuppressionEntry::new(&address, reason, created_at.unwrap_or(self.now))
        };
        // In other providers' files, columns with these names mean something else.
        if self.kind == FileKind::Postrider {
            let provider = self.one_line_text(self.table.cell(row, Column::Provider), MAX_NAME_CHARS);
            entry.provider = if provider.is_empty() { None } else { Some(ProviderName::new(&provider)) };
            entry.client = self.parse(row, Column::Client, parse_client)?.or(entry.client);
            entry.message_id = self.parse(row, Column::MessageId, str::parse)?;
        }
        Ok(Some(entry))
    }

    /// Whether the person has left only one of Mailgun's tags, SendGrid's groups or Postmark's streams.
    fn is_partial_unsubscribe(&self, row: &Row, reason: SuppressionReason) -> bool {
        if reason == SuppressionReason::Unsubscribe {
            let tags = self.table.cell(row, Column::Tags);
            // In a log or a list of contacts, the tags are those of the email or the person.
            let is_from_mailgun = self.table.columns.has(&["address"]) && !self.table.columns.has(&["email"]);
            let is_for_some_tags = is_from_mailgun && !tags.is_empty() && !tags.contains('*');
            return is_for_some_tags || !self.table.cell(row, Column::Group).is_empty();
        }
        // Postmark lists an unsubscribe as a manual suppression by the recipient.
        reason == SuppressionReason::Manual && self.table.cell(row, Column::Origin).eq_ignore_ascii_case("recipient")
    }

    fn named_entry(&self, row: &Row) -> Result<NamedEntry, String> {
        let address = self.address(row)?.key();
        if self.kind != FileKind::Postrider {
            return Ok(NamedEntry { address, client: None });
        }
        let name = self.parse(row, Column::Client, parse_client)?.map(|id| id.to_string()).unwrap_or_default();
        Ok(NamedEntry { address, client: Some(name) })
    }

    fn date_order(&self) -> Option<DateOrder> {
        *self.date_order.get_or_init(|| self.options.date_order.or_else(|| infer_date_order(self.table)))
    }

    fn address(&self, row: &Row) -> Result<EmailAddress, String> {
        self.validate_shape(row)?;
        let address = self.parse(row, Column::Address, |text| parse_address(&self.unescaped(text)))?;
        address.ok_or_else(|| self.cell_error(row, Column::Address, "the address is empty"))
    }

    fn one_line_text(&self, cell: &str, limit: usize) -> String {
        one_line(&self.unescaped(cell), limit)
    }

    fn unescaped<'c>(&self, cell: &'c str) -> Cow<'c, str> {
        if self.kind == FileKind::Postrider { unescape_inside(cell) } else { cell.into() }
    }

    fn validate_shape(&self, row: &Row) -> Result<(), String> {
        let (line, columns) = (row.line, self.table.columns.len());
        if row.is_unclosed {
            return Err(format!("line {line}: a quotation mark is not closed"));
        }
        let mut others = row.cells().skip(columns).chain([self.table.cell(row, Column::Reason)]);
        if others.any(|cell| cell.contains('@') && EmailAddress::parse(cell).is_ok()) {
            return Err(format!("line {line}: the row has several addresses; put each on a line of its own"));
        }
        if row.cells().skip(columns).any(|cell| !cell.is_empty()) {
            return Err(format!("line {line}, column {}: the row has more cells than the header", columns + 1));
        }
        Ok(())
    }

    fn action(&mut self, row: &Row) -> Result<RowAction, String> {
        const BOUNCE: RowAction = RowAction::Suppress(SuppressionReason::Bounce);
        let action = match self.stated_action(row) {
            Some(action) => action,
            None if matches!(self.kind, FileKind::Bounces | FileKind::BouncesOrBlocks) => {
                return Ok(self.bounce_action(row));
            }
            None if self.is_active_contact(row) => RowAction::Skip,
            None => RowAction::Suppress(self.assumed_reason(row)?),
        };
        // Providers list full mailboxes and blocks as hard bounces too. Skip a bounce whose reply names such a cause,
        // because the address may work.
        let has_another_cause = action == BOUNCE
            && self.kind != FileKind::Postrider
            && self.classify_reply(row).contradicts_unknown_address;
        Ok(if has_another_cause { RowAction::Skip } else { action })
    }

    /// Whether the file may be a list of all contacts, and this one still gets emails. In a provider's export, the word is
    /// only a tag or a note.
    fn is_active_contact(&self, row: &Row) -> bool {
        self.kind == FileKind::Other
            && row.cells().any(|cell| ACTIVE_WORDS.iter().any(|word| cell.eq_ignore_ascii_case(word)))
    }

    /// The action that the row states with a known word, if it has one.
    fn stated_action(&self, row: &Row) -> Option<RowAction> {
        let word = self.table.cell(row, Column::Reason);
        let code = self.table.cell(row, Column::Code);
        // SendGrid's column "reason" has the text of the receiving server, where "spam" is not a complaint.
        if self.kind == FileKind::BouncesOrBlocks && code.starts_with(['4', '5']) {
            return None;
        }
        let action = RowAction::parse(word).or_else(|| RowAction::parse(code))?;
        // In a list of customers, "manual" means that the customer was entered by hand. So in an unrecognized file, it
        // counts only if the column has "reason" in its name.
        let is_uncertain = self.kind == FileKind::Other && action == RowAction::Suppress(SuppressionReason::Manual);
        (!is_uncertain || self.table.columns.has_explicit_reason_column()).then_some(action)
    }

    /// The reason of a row that states none.
    fn assumed_reason(&self, row: &Row) -> Result<SuppressionReason, String> {
        let is_empty = self.table.cell(row, Column::Reason).is_empty();
        let reason_elsewhere = || row.cells().position(|cell| RowAction::parse(cell).is_some());
        let (column, cause) = match (self.kind, self.options.reason) {
            (FileKind::Log, _) => (Column::Reason, "unknown event; export the log in English"),
            (_, Some(reason)) | (FileKind::AllOf(reason), None) => return Ok(reason),
            _ if !is_empty => (Column::Reason, "unknown reason; set reason (--reason) for such rows"),
            // The file may be a list of all contacts, which must not all be suppressed.
            (FileKind::Other | FileKind::Reasons, None) if !self.has_plain_columns => {
                if let Some(index) = reason_elsewhere() {
                    let cause = "if this column has the reasons, name it reason; otherwise set reason (--reason)";
                    return Err(format!("line {}, column {}: {cause}", row.line, index + 1));
                }
                (Column::Address, "the file has no reasons; set reason (--reason) to suppress all rows")
            }
            // The file may be a list of all contacts, in which only the suppressed contacts have a reason.
            _ if self.has_reasons() => {
                (Column::Reason, "the reason is empty, unlike that of other rows; set reason (--reason) for such rows")
            }
            _ => return Ok(SuppressionReason::Manual),
        };
        Err(self.cell_error(row, column, format_args!("{cause}{}", self.advice)))
    }

    fn has_reasons(&self) -> bool {
        *self.has_reasons.get_or_init(|| self.table.rows().any(|row| !self.table.cell(&row, Column::Reason).is_empty()))
    }

    /// Classifies a bounce by the reply of the receiving server.
    fn bounce_action(&mut self, row: &Row) -> RowAction {
        let ReplyClass { bounce, contradicts_unknown_address } = self.classify_reply(row);
        let reason = match bounce.reason {
            _ if !bounce.permanent => None,
            BounceReason::NoSuchAddress => Some(SuppressionReason::Bounce),
            BounceReason::Other if self.kind == FileKind::Bounces => Some(SuppressionReason::Bounce),
            BounceReason::Other => self.options.reason,
            BounceReason::MailboxFull | BounceReason::Blocked | BounceReason::Content => None,
        };
        match reason {
            None => RowAction::Skip,
            Some(SuppressionReason::Bounce) if contradicts_unknown_address => RowAction::Skip,
            Some(reason) => RowAction::Suppress(reason),
        }
    }

    fn classify_reply(&mut self, row: &Row) -> ReplyClass {
        let (code, reply) = (self.table.cell(row, Column::Code), self.detail(row));
        self.replies.classify(code, reply, bare_address(self.table.cell(row, Column::Address)))
    }

    /// Returns the row's detail column. If that is empty, returns the reason column if it holds free text.
    fn detail<'r>(&self, row: &'r Row) -> &'r str {
        match (self.table.cell(row, Column::Detail), self.table.cell(row, Column::Reason)) {
            ("", text) if self.kind == FileKind::BouncesOrBlocks || RowAction::parse(text).is_none() => text,
            (detail, _) => detail,
        }
    }

    /// Parses a cell; `None` if it is empty.
    fn parse<T, E: Display>(
        &self,
        row: &Row,
        column: Column,
        parse: impl FnOnce(&str) -> Result<T, E>,
    ) -> Result<Option<T>, String> {
        match self.table.cell(row, column) {
            "" => Ok(None),
            text => parse(text).map(Some).map_err(|cause| self.cell_error(row, column, cause)),
        }
    }

    fn cell_error(&self, row: &Row, column: Column, cause: impl Display) -> String {
        format!("line {}, column {}: {cause}", row.line, self.table.columns.index(column).unwrap_or_default() + 1)
    }
}

fn parse_address(text: &str) -> Result<EmailAddress, String> {
    EmailAddress::parse(bare_address(text)).map_err(|error| format!("the address {error}"))
}

/// The address in `address`, `Name <address>` or `mailto:address`.
fn bare_address(text: &str) -> &str {
    let bracketed = text.strip_suffix('>').and_then(|text| text.rsplit_once('<')).map(|(_, address)| address);
    bracketed.or(text.strip_prefix("mailto:")).unwrap_or(text)
}

fn parse_client(name: &str) -> Result<ClientId, &'static str> {
    if is_client_name(name) { Ok(ClientId::new(name)) } else { Err("expected the name of a client") }
}
