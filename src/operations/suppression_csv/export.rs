//! Writes entries as CSV (RFC 4180) that the import reads back, and that a spreadsheet opens without running formulas.

use std::borrow::Cow;

use postrider_email::{
    delivery::{ProviderName, SuppressionEntry},
    message::ClientId,
};
use postrider_primitives::rfc3339;

/// The first line of an export.
pub(crate) const CSV_HEADER: &str = "address,client,reason,created_at,provider,message_id,code,detail\n";

/// The characters that start a spreadsheet formula, and their full-width Unicode forms.
const FORMULA_STARTS: [char; 8] = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];

/// The maximum number of entries in one file. Even if all of them have the largest possible size, the file fits into
/// one API call.
const MAX_ENTRIES_PER_FILE: usize = 1_000;

/// Collects entries as CSV files that each fit into one API call. The files take less memory than the entries would.
#[derive(Default)]
pub struct CsvParts {
    parts: Vec<Vec<u8>>,
    pending: Vec<SuppressionEntry>,
}

impl Extend<SuppressionEntry> for CsvParts {
    fn extend<I: IntoIterator<Item = SuppressionEntry>>(&mut self, entries: I) {
        for entry in entries {
            if self.pending.len() == MAX_ENTRIES_PER_FILE {
                self.end_part();
            }
            self.pending.push(entry);
        }
    }
}

impl CsvParts {
    /// The files, each with a header.
    pub fn into_files(mut self) -> Vec<Vec<u8>> {
        if !self.pending.is_empty() {
            self.end_part();
        }
        self.parts
    }

    fn end_part(&mut self) {
        self.parts.push([CSV_HEADER.as_bytes(), &csv_rows(&self.pending)].concat());
        self.pending.clear();
    }
}

/// A line for each entry, with the columns of [`CSV_HEADER`].
pub(crate) fn csv_rows(entries: &[SuppressionEntry]) -> Vec<u8> {
    let mut writer = csv::Writer::from_writer(Vec::new());
    for entry in entries {
        let cells: [&str; 8] = [
            &entry.address,
            entry.client.as_ref().map_or("", ClientId::as_str),
            entry.reason.as_str(),
            &rfc3339::exact(entry.created_at.to_utc().into()).unwrap_or_default(),
            entry.provider.as_ref().map_or("", ProviderName::as_str),
            &entry.message_id.map(|id| id.to_string()).unwrap_or_default(),
            &entry.code,
            &entry.detail,
        ];
        writer
            .write_record(cells.map(|cell| escape_formulas(cell, is_any_separator)))
            .expect("rows of equal length can be written to a vector");
    }
    writer.into_inner().expect("a vector grows as needed")
}

/// Prevents CSV injection by putting an apostrophe before each possible formula. A formula may begin at the start of
/// the cell, or inside it if a spreadsheet splits the file at another separator. An existing apostrophe in these places
/// gets a second apostrophe, so that the import can undo the escape.
pub(crate) fn escape_formulas(cell: &str, is_separator: fn(char) -> bool) -> String {
    let cell = cell.trim();
    let mut escaped = String::from(if is_escaped_at_start(cell) { "'" } else { "" });
    let mut copied = 0;
    for offset in inner_formulas(cell, is_separator) {
        escaped.push_str(&cell[copied..offset]);
        escaped.push('\'');
        copied = offset;
    }
    escaped + &cell[copied..]
}

/// Removes the escaping apostrophe at the start of a cell. Spreadsheets and other programs escape cells this way too.
pub(super) fn unescape_start(cell: &str) -> &str {
    cell.strip_prefix('\'').filter(|rest| is_escaped_at_start(rest)).unwrap_or(cell)
}

/// Removes the apostrophes that the export has put inside a cell.
pub(super) fn unescape_inside(cell: &str) -> Cow<'_, str> {
    if !cell.contains('\'') {
        return cell.into();
    }
    let (mut text, mut copied) = (String::new(), 0);
    for offset in inner_formulas(cell, is_any_separator).filter(|&offset| cell[offset..].starts_with('\'')) {
        text.push_str(&cell[copied..offset]);
        copied = offset + 1;
    }
    (text + &cell[copied..]).into()
}

fn is_any_separator(c: char) -> bool {
    matches!(c, ',' | ';' | '|') || c.is_whitespace() || c.is_control()
}

fn is_escaped_at_start(cell: &str) -> bool {
    cell.starts_with(FORMULA_STARTS) || cell.starts_with('\'')
}

/// Returns the offsets inside a cell at which a formula follows a separator. If the formula has leading apostrophes,
/// the offset is that of the first. Quotation marks after the separator are skipped, since a spreadsheet drops them.
fn inner_formulas(cell: &str, is_separator: fn(char) -> bool) -> impl Iterator<Item = usize> {
    let mut may_begin = true;
    cell.char_indices().filter_map(move |(offset, c)| {
        let is_formula = may_begin && offset > 0 && cell[offset..].trim_start_matches('\'').starts_with(FORMULA_STARTS);
        may_begin = is_separator(c) || (may_begin && c == '"');
        is_formula.then_some(offset)
    })
}
