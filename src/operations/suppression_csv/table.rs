//! Reads the rows of a CSV file, with whichever separator a spreadsheet saved it.

use csv::{ReaderBuilder, StringRecord};
use postrider_config as config;
use postrider_email::message::EmailAddress;

use crate::{formulas::unescape_start, operator::input::without_name};

/// The names of the column with the address, the preferred one first.
pub(super) const ADDRESS_NAMES: &str = "email emailaddress address recipient recipientemail contact";

/// The columns of a file without a header, in the order of Amazon SES.
const DEFAULT_NAMES: [&str; 3] = ["address", "reason", "time"];

const SEPARATORS: [u8; 4] = *b",;\t|";

/// How many rows are searched for the header. A title or Excel's line `sep=;` may be above it.
const MAX_HEADER_ROW: usize = 20;

/// A row may have at most this many cells.
const MAX_COLUMNS: usize = 1_000;

/// The magic numbers of .xlsx and .ods files (ZIP), and of .xls files (OLE).
const WORKBOOK_SIGNATURES: [&[u8]; 2] = [b"PK\x03\x04", b"\xd0\xcf\x11\xe0"];

/// A CSV file with a column of addresses.
pub(super) struct CsvTable {
    text: String,
    separator: u8,
    /// The line number of the header, from 1. Without a header, it is the line before the first row, usually 0.
    header_line: u64,
    /// The names of the columns, as [`normalize`] returns them.
    pub(super) names: Vec<String>,
    /// The names as the header writes them. A column without one has its number.
    pub(super) labels: Vec<String>,
    /// The position of the column with the address.
    pub(super) address: usize,
}

/// A row that is not blank.
pub(super) struct Row {
    /// The line on which it begins, from 1.
    pub(super) line: u64,
    /// Whether a quotation mark is not closed, so that the row includes the lines after it.
    pub(super) is_unclosed: bool,
    cells: StringRecord,
}

impl CsvTable {
    /// Finds separator and header. The error completes the sentence "the file …".
    pub(super) fn read(bytes: &[u8]) -> Result<Self, String> {
        if WORKBOOK_SIGNATURES.iter().any(|start| bytes.starts_with(start)) {
            return Err("is a workbook or an archive; save it as CSV".to_owned());
        }
        // Excel saves in the charset of its country, which changes only names in most files.
        let text = config::decode_text_lossy(bytes).map_err(|error| format!("cannot be read: {error}"))?;
        // The reader counts lines by LF.
        let text = if text.contains('\r') { text.replace("\r\n", "\n").replace('\r', "\n") } else { text };
        if text.trim().is_empty() {
            return Err("is empty".to_owned());
        }
        // Choose the separator that gives the most columns. In a tie, the first in `SEPARATORS` wins: `max_by_key`
        // returns the last maximum, hence `rev`.
        let layouts =
            SEPARATORS.into_iter().rev().filter_map(|separator| Some((separator, find_header(&text, separator)?)));
        let (separator, (header_line, header)) = layouts
            .max_by_key(|(_, (_, header))| header.len())
            .ok_or("has no column \"email\" or \"address\", and does not begin with an address")?;
        if header.len() > MAX_COLUMNS {
            return Err(format!("has more than {MAX_COLUMNS} columns"));
        }
        let (names, labels): (Vec<_>, _) = header.into_iter().unzip();
        let address = position(&names, ADDRESS_NAMES).expect("a header names the address");
        Ok(Self { text, separator, header_line, names, labels, address })
    }

    /// The position of the column with the first of these names that the file has. They are separated by spaces.
    pub(super) fn position(&self, wanted: &str) -> Option<usize> {
        position(&self.names, wanted)
    }

    /// The rows below the header. Further copies of the header, as in concatenated files, are skipped.
    pub(super) fn rows(&self) -> impl Iterator<Item = Row> {
        let is_header = |row: &Row| {
            !row.cell(self.address).contains('@')
                && row.cells().map(normalize).eq(self.names.iter().map(String::as_str))
        };
        rows(&self.text, self.separator).filter(move |row| row.line > self.header_line && !is_header(row))
    }

    /// Fails if a row does not fit the header.
    pub(super) fn check_shape(&self, row: &Row) -> Result<(), String> {
        let (line, columns) = (row.line, self.names.len());
        if row.is_unclosed {
            return Err(format!("line {line}: a quotation mark is not closed"));
        }
        // Without a header, the second of several addresses stands in the place of the reason.
        let reason = self.position("reason").map(|index| row.cell(index));
        if row.cells().skip(columns).chain(reason).any(|cell| cell.contains('@') && EmailAddress::parse(cell).is_ok()) {
            return Err(format!("line {line}: the row has several addresses; put each on a line of its own"));
        }
        if row.cells().skip(columns).any(|cell| !cell.is_empty()) {
            return Err(format!("line {line}, column {}: the row has more cells than the header", columns + 1));
        }
        Ok(())
    }
}

impl Row {
    /// The text of a cell; empty if the row is shorter.
    pub(super) fn cell(&self, index: usize) -> &str {
        self.cells.get(index).map_or("", |cell| unescape_start(cell.trim()))
    }

    fn cells(&self) -> impl Iterator<Item = &str> {
        self.cells.iter().map(str::trim)
    }
}

/// A name in lower case, without spaces and punctuation: "Email Address" and "email_address" are the same.
pub(super) fn normalize(name: &str) -> String {
    name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

fn position(names: &[String], wanted: &str) -> Option<usize> {
    wanted.split(' ').find_map(|wanted| names.iter().position(|name| name == wanted))
}

/// Returns the line number of the header, and the name and the label of each column. Returns `None` if no address
/// column is found with this separator.
fn find_header(text: &str, separator: u8) -> Option<(u64, Vec<(String, String)>)> {
    let number = |index: usize| (index + 1).to_string();
    let first = rows(text, separator).find(|row| !row.cells.as_slice().starts_with("sep="))?;
    if EmailAddress::parse(bare_address(first.cell(0))).is_ok() {
        let last = first.cells().enumerate().filter(|(_, cell)| !cell.is_empty()).last()?.0;
        let name = |index: usize| DEFAULT_NAMES.get(index).map_or_else(|| number(index), |name| (*name).to_owned());
        return Some((first.line - 1, (0..=last).map(|index| (name(index), number(index))).collect()));
    }
    let header = rows(text, separator).take(MAX_HEADER_ROW).find_map(|row| {
        let names = Vec::from_iter(row.cells().map(normalize));
        let has_address = row.cells().any(|cell| cell.rfind('@').is_some_and(|at| at > 0));
        position(&names, ADDRESS_NAMES).filter(|_| !has_address)?;
        let labels =
            row.cells().enumerate().map(|(index, cell)| if cell.is_empty() { number(index) } else { cell.into() });
        Some((row.line, names.into_iter().zip(labels).collect()))
    });
    // An only column may have any such heading, as "E-Mail-Adresse".
    let label = first.cell(0);
    let is_heading = first.cells().count() == 1
        && normalize(label).contains("mail")
        && !label.bytes().any(|byte| b"@.".contains(&byte) || SEPARATORS.contains(&byte));
    header.or_else(|| is_heading.then(|| (first.line, vec![(DEFAULT_NAMES[0].to_owned(), label.to_owned())])))
}

/// The address in `address`, `Name <address>` or `mailto:address`.
pub(super) fn bare_address(text: &str) -> &str {
    without_name(text.trim_prefix("mailto:"))
}

fn rows(text: &str, separator: u8) -> impl Iterator<Item = Row> {
    let bytes = text.as_bytes();
    let mut reader = ReaderBuilder::new().delimiter(separator).has_headers(false).flexible(true).from_reader(bytes);
    let rows = std::iter::from_fn(move || {
        let start = reader.position().clone();
        let mut cells = StringRecord::with_capacity(256, 8);
        if !reader.read_record(&mut cells).expect("the text is UTF-8, and rows may have any length") {
            return None;
        }

        let raw_row = &bytes[start.byte() as usize..reader.position().byte() as usize];
        let empty_lines = raw_row.iter().take_while(|byte| **byte == b'\n').count();
        let is_unclosed = cells.as_slice().contains('\n') && memchr::memchr_iter(b'"', raw_row).count() % 2 == 1;
        Some(Row { line: start.line() + empty_lines as u64, is_unclosed, cells })
    });
    rows.filter(|row| row.cells().any(|cell| !cell.is_empty()))
}
