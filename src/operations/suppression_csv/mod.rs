//! Imports and exports the suppression list as CSV.
//!
//! The list itself is in [`postrider_store`]; the dispatcher checks recipients against it.

mod choice;
mod export;
mod formats;
mod import;
mod replies;
mod table;
#[cfg(test)]
mod tests;
mod times;

pub use export::CsvParts;
pub(crate) use export::{CSV_HEADER, csv_rows};
pub use import::{Import, ImportOptions, NamedEntry, import_id, named_entries};
pub use times::DateOrder;
