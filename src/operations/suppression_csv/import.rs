//! Turns the rows of a CSV file into entries of the suppression list.
//!
//! **A file is imported by itself only if Postrider knows each of its columns and words.** Of any other file, the
//! operator chooses the rows and gives their reason. Nothing but the address is then read from a row. In a file that
//! Postrider knows, conditions only choose the rows.

use std::{borrow::Cow, cell::OnceCell, fmt::Display};

use postrider_config::is_client_name;
use postrider_email::{
    delivery::{BounceReason, ProviderName, SuppressionEntry, SuppressionReason, Verdict, one_line},
    message::{ClientId, EmailAddress},
};
use postrider_primitives::sha256;
use time::OffsetDateTime;

use super::{
    choice::{Choice, describe_columns},
    formats::{FORMATS, Layout, POSTRIDER, Role, RowAction, TABLE},
    replies::{ReplyCache, ReplyClass},
    table::{CsvTable, Row, bare_address},
    times::{self, DateOrder},
};
use crate::{
    formulas::unescape_inside,
    operator::input::{WILDCARD, has_wildcard},
};

/// How many invalid rows are described.
const MAX_LISTED_ERRORS: usize = 20;

/// The maximum length of a code, and of a provider's name, in characters.
const MAX_NAME_CHARS: usize = 100;

const HOW_TO_CHOOSE: &str = "Choose the rows to suppress with --where COLUMN=VALUE, or take every row with --all-rows. \
    Also give their --reason";

const NOTHING_CHOSEN: &str = "has no chosen row that gives a reason to suppress its address. To take the chosen rows whatever \
    they say, add --all-rows and their --reason";

/// What the operator says about a file.
#[derive(Clone, Debug, Default)]
pub struct ImportOptions {
    /// The client of the entries; `None` for all clients.
    pub client: Option<ClientId>,
    /// The reason of a row that has none which Postrider reads.
    pub reason: Option<SuppressionReason>,
    /// How to read dates; `None` to infer it from the file.
    pub date_order: Option<DateOrder>,
    /// The conditions that choose the rows, each as `COLUMN=VALUE`. An empty list chooses all. With `None`, Postrider
    /// must know the file.
    pub chosen: Option<Vec<String>>,
    /// Whether to take each chosen row whatever it says, also in a file that Postrider knows.
    pub all_rows: bool,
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
    /// The number of rows that are not chosen, or give no reason to suppress their address.
    pub skipped: u64,
    /// How many rows cannot be read.
    pub invalid: u64,
    /// The line, column and cause of the first invalid rows. The texts do not quote the file.
    pub row_errors: Vec<String>,
}

impl<Entries: Default + Extend<SuppressionEntry>> Import<Entries> {
    /// Reads a file. Rows without a time get `now`. Fails if it is not a table of addresses, or if it is unknown and no
    /// rows are chosen. The error completes the sentence "the file …".
    pub fn read(bytes: &[u8], options: &ImportOptions, now: OffsetDateTime) -> Result<Self, String> {
        let table = CsvTable::read(bytes)?;
        let choice = Choice::read(options.chosen.as_deref().unwrap_or_default(), &table)?;
        match RowReader::new(&table, options) {
            Ok(mut reader) if !options.all_rows => {
                let import = Self::from_rows(&table, reader.layout.format.name, |row| {
                    if choice.has(row) { reader.entry(row, now) } else { Ok(None) }
                })?;
                let is_in_vain = options.chosen.is_some() && import.found + import.invalid == 0;
                if is_in_vain { Err(NOTHING_CHOSEN.to_owned()) } else { Ok(import) }
            }
            Err(error) if options.chosen.is_none() => Err(error),
            _ => Self::from_addresses(&table, &choice, options, now),
        }
    }

    /// Gives each chosen row the operator's reason. An entry of one client must not come to apply to all, so an export of
    /// Postrider keeps its clients.
    fn from_addresses(
        table: &CsvTable,
        choice: &Choice,
        options: &ImportOptions,
        now: OffsetDateTime,
    ) -> Result<Self, String> {
        let reason = options.reason.ok_or("needs a reason (--reason) for the rows that are chosen")?;
        let client_column = client_column(table);
        Self::from_rows(table, "the addresses of the chosen rows", |row| {
            if !choice.has(row) {
                return Ok(None);
            }
            let address = address_to_suppress(table, row, client_column.is_some())?;
            let client = parse(row, client_column, parse_client)?.or_else(|| options.client.clone());
            Ok(Some(SuppressionEntry { client, ..SuppressionEntry::new(&address, reason, now) }))
        })
    }

    /// `entry` returns `None` for a row that is skipped.
    fn from_rows(
        table: &CsvTable,
        format: &'static str,
        mut entry: impl FnMut(&Row) -> Result<Option<SuppressionEntry>, String>,
    ) -> Result<Self, String> {
        let mut import = Self { format, ..Self::default() };
        for row in table.rows() {
            match table.check_shape(&row).and_then(|()| entry(&row)) {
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
///
/// If rows are `chosen`, a hash of the conditions follows, so that undoing one choice leaves another in place. The id
/// without it selects every import of the file.
pub fn import_id(file: &[u8], chosen: Option<&[String]>) -> String {
    let choice = chosen.map(|conditions| hex::encode(&sha256::hash(conditions.join("\n"))[..4]));
    hex::encode(&sha256::hash(file)[..16]) + &choice.unwrap_or_default()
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
    let client_column = client_column(&table);
    let is_own = client_column.is_some();
    let entry = |row: Row| {
        table.check_shape(&row)?;
        let address = read_address(&table, &row, is_own)?.key();
        let client = parse(&row, client_column, parse_client)?;
        Ok(NamedEntry { address, client: is_own.then(|| client.map(|id| id.to_string()).unwrap_or_default()) })
    };
    table.rows().map(entry).collect::<Result<_, String>>().map_err(|error| format!("cannot be read: {error}"))
}

/// `None` unless the file is an export of Postrider.
fn client_column(table: &CsvTable) -> Option<usize> {
    let layout = Layout::new(&POSTRIDER, table);
    layout.index(Role::Client).filter(|_| layout.fits_header(table))
}

/// Reads the rows of a file that Postrider knows.
struct RowReader<'a> {
    table: &'a CsvTable,
    layout: Layout,
    options: &'a ImportOptions,
    /// The reason of a row without a word for it.
    reason: Option<SuppressionReason>,
    /// It is found lazily, because that may take a pass through the file.
    date_order: OnceCell<Option<DateOrder>>,
    replies: ReplyCache,
}

impl<'a> RowReader<'a> {
    /// Fails unless each column and word is known, and each row has a reason.
    fn new(table: &'a CsvTable, options: &'a ImportOptions) -> Result<Self, String> {
        let fitting = FORMATS.iter().map(|format| Layout::new(format, table)).find(|layout| layout.fits_header(table));
        let layout = fitting.unwrap_or_else(|| Layout::new(&TABLE, table));
        let unknown = layout.unknown_columns(table, options.reason);
        if !unknown.is_empty() {
            let columns = describe_columns(table, &unknown);
            return Err(format!(
                "has columns or words that Postrider does not know, so nothing was imported:\n{columns}\n{HOW_TO_CHOOSE}"
            ));
        }
        let reason = layout.format.reason.or(options.reason).or(layout.is_bare().then_some(SuppressionReason::Manual));
        if reason.is_none() && layout.index(Role::Reason).or(layout.index(Role::Reply)).is_none() {
            return Err("does not say why its addresses are listed, and may be a list of customers. To suppress all \
                        of them, give their --reason"
                .to_owned());
        }
        Ok(Self { table, layout, options, reason, date_order: OnceCell::new(), replies: ReplyCache::default() })
    }

    /// The entry for a row; `None` if the row is skipped.
    fn entry(&mut self, row: &Row, now: OffsetDateTime) -> Result<Option<SuppressionEntry>, String> {
        let is_own = self.layout.index(Role::Client).is_some();
        let address = address_to_suppress(self.table, row, is_own)?;
        let Some(reason) = self.reason(row)? else { return Ok(None) };
        let layout = &self.layout;
        let text = |roles: &[Role], limit| {
            let cell = roles.iter().find_map(|role| layout.index(*role)).map_or("", |index| row.cell(index));
            one_line(&unescaped(cell, is_own), limit)
        };
        let created_at = parse(row, layout.index(Role::Time), |text| times::parse_time(text, || self.date_order()))?;
        let provider = text(&[Role::Provider], MAX_NAME_CHARS);
        Ok(Some(SuppressionEntry {
            client: parse(row, layout.index(Role::Client), parse_client)?.or_else(|| self.options.client.clone()),
            provider: (!provider.is_empty()).then(|| ProviderName::new(&provider)),
            message_id: parse(row, layout.index(Role::MessageId), str::parse)?,
            code: text(&[Role::Code, Role::Status], MAX_NAME_CHARS),
            detail: text(&[Role::Note, Role::Reply], Verdict::DETAIL_LIMIT),
            ..SuppressionEntry::new(&address, reason, created_at.unwrap_or(now))
        }))
    }

    /// Why the address of a row gets no email at all; `None` if the row does not say that.
    fn reason(&mut self, row: &Row) -> Result<Option<SuppressionReason>, String> {
        let cell = |role| self.layout.index(role).map(|index| row.cell(index));
        if let Some(reply) = cell(Role::Reply) {
            return self.reason_of_reply(row, reply);
        }
        let is_by_recipient = cell(Role::Origin).is_some_and(|origin| origin.eq_ignore_ascii_case("recipient"));
        Ok(match cell(Role::Reason).and_then(RowAction::parse) {
            Some(RowAction::Suppress(SuppressionReason::Manual)) if is_by_recipient => None,
            Some(action) => action.reason(),
            None => self.reason.filter(|_| cell(Role::Tags).is_none_or(|tags| tags.is_empty() || tags.contains('*'))),
        })
    }

    /// A list of one's own can have SendGrid's columns. Its rows have no status, and a word in place of a reply.
    fn reason_of_reply(&mut self, row: &Row, reply: &str) -> Result<Option<SuppressionReason>, String> {
        let status = self.layout.cell(row, Role::Status);
        let class = self.replies.classify(status, reply, bare_address(row.cell(self.table.address)));
        let of_bounce = reason_of_bounce(class, self.reason);
        let names_cause = class.bounce.reason != BounceReason::Other && RowAction::parse(reply).is_none();
        if !status.is_empty() || reply.starts_with(['4', '5']) || names_cause || self.layout.format.reason.is_some() {
            return Ok(of_bounce);
        }
        RowAction::parse(reply).map(RowAction::reason).or(of_bounce.map(Some)).ok_or_else(|| {
            let column = self.layout.index(Role::Status).unwrap_or_default();
            cell_error(row, column, "the status is empty, and Postrider does not know the reason")
        })
    }

    fn date_order(&self) -> Option<DateOrder> {
        let of_file = || self.table.rows().find_map(|row| times::order_of(self.layout.cell(&row, Role::Time)));
        *self.date_order.get_or_init(|| self.options.date_order.or_else(of_file))
    }
}

/// Providers list full mailboxes and blocks as bounces too, although the address may work. `unexplained` is the reason
/// if the reply names no cause.
fn reason_of_bounce(class: ReplyClass, unexplained: Option<SuppressionReason>) -> Option<SuppressionReason> {
    let reason = match class.bounce.reason {
        _ if !class.bounce.permanent => None,
        BounceReason::NoSuchAddress => Some(SuppressionReason::Bounce),
        BounceReason::Other => unexplained,
        BounceReason::MailboxFull | BounceReason::Blocked | BounceReason::Content => None,
    };
    reason.filter(|reason| *reason != SuppressionReason::Bounce || !class.contradicts_unknown_address)
}

/// `is_own` says whether the file is an export of Postrider.
fn read_address(table: &CsvTable, row: &Row, is_own: bool) -> Result<EmailAddress, String> {
    let read = |text: &str| {
        let text = unescaped(text, is_own);
        let address = bare_address(&text);
        if address.contains(char::REPLACEMENT_CHARACTER) {
            return Err("the address has a damaged character; save the file as UTF-8".to_owned());
        }
        EmailAddress::parse(address).map_err(|error| format!("the address {error}"))
    };
    parse(row, Some(table.address), read)?.ok_or_else(|| cell_error(row, table.address, "the address is empty"))
}

fn address_to_suppress(table: &CsvTable, row: &Row, is_own: bool) -> Result<EmailAddress, String> {
    let address = read_address(table, row, is_own)?;
    if has_wildcard(&address) {
        return Err(cell_error(row, table.address, format!("the address {WILDCARD}")));
    }
    Ok(address)
}

fn unescaped(cell: &str, is_own: bool) -> Cow<'_, str> {
    if is_own { unescape_inside(cell) } else { cell.into() }
}

/// Parses a cell; `None` if it is empty, or the file does not have the column.
fn parse<T, E: Display>(
    row: &Row,
    column: Option<usize>,
    parse: impl FnOnce(&str) -> Result<T, E>,
) -> Result<Option<T>, String> {
    let Some(index) = column.filter(|index| !row.cell(*index).is_empty()) else { return Ok(None) };
    parse(row.cell(index)).map(Some).map_err(|cause| cell_error(row, index, cause))
}

fn cell_error(row: &Row, index: usize, cause: impl Display) -> String {
    format!("line {}, column {}: {cause}", row.line, index + 1)
}

fn parse_client(name: &str) -> Result<ClientId, &'static str> {
    if is_client_name(name) { Ok(ClientId::new(name)) } else { Err("expected the name of a client") }
}
