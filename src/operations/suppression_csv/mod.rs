//! Imports and exports the suppression list as CSV.
//!
//! The list itself is in [`crate::store`]; [`crate::dispatch::dispatcher`] checks recipients against it.

mod columns;
mod export;
mod formats;
mod import;
mod replies;
mod table;
#[cfg(test)]
mod tests;
mod times;

pub(crate) use export::{CSV_HEADER, CsvParts, csv_rows};
pub(crate) use import::{Import, ImportOptions, NamedEntry, import_id, named_entries};
pub(crate) use times::DateOrder;
