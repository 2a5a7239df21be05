//! Writes entries as CSV (RFC 4180) that the import reads back, and that a spreadsheet opens without running formulas.

use postrider_email::{
    delivery::{ProviderName, SuppressionEntry},
    message::ClientId,
};
use postrider_primitives::rfc3339;

use crate::formulas::{escape_formulas, is_any_separator};

/// The first line of an export.
pub(crate) const CSV_HEADER: &str = "address,client,reason,created_at,provider,message_id,code,detail\n";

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
