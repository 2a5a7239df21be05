//! Lets the operator choose the rows of a file, and shows what there is to choose from.

use std::{cmp::Reverse, collections::BTreeMap};

use postrider_email::delivery::one_line;
use postrider_primitives::letter_case::fold;

use super::table::{CsvTable, Row};

/// A column with more different values shows none. It has names, IDs or times.
const MAX_SHOWN_VALUES: usize = 8;
const MAX_SHOWN_COLUMNS: usize = 30;
const MAX_SHOWN_CHARS: usize = 80;

/// The values that a chosen row has: for each of these columns, one of its values. No column chooses all rows.
pub(super) struct Choice(BTreeMap<usize, Vec<String>>);

impl Choice {
    /// Reads conditions such as `state=invalid`. A column has its name or its number. The error completes the
    /// sentence "the file …".
    pub(super) fn read(conditions: &[String], table: &CsvTable) -> Result<Self, String> {
        let mut values = BTreeMap::<usize, Vec<String>>::new();
        for condition in conditions {
            let (name, value) = condition.split_once('=').ok_or("needs each --where in the form COLUMN=VALUE")?;
            let columns = Vec::from_iter((0..table.labels.len()).filter(|&index| is_named(table, index, name)));
            let [index] = columns[..] else {
                let labels = Vec::from_iter(table.labels.iter().take(MAX_SHOWN_COLUMNS).map(|label| shown(label)));
                return Err(format!("has no single column {:?}; its columns are {}", shown(name), labels.join(", ")));
            };
            let value = fold(value.trim());
            if !table.rows().any(|row| fold(row.cell(index)) == value) {
                return Err(format!("has no row with the value of a --where\n{}", describe_columns(table, &[index])));
            }
            values.entry(index).or_default().push(value);
        }
        Ok(Self(values))
    }

    pub(super) fn has(&self, row: &Row) -> bool {
        self.0.iter().all(|(index, values)| values.contains(&fold(row.cell(*index))))
    }
}

/// Punctuation counts, or `status!=subscribed` would choose the subscribers.
fn is_named(table: &CsvTable, index: usize, name: &str) -> bool {
    let plain = |name: &str| fold(name).replace([' ', '_'], "");
    name.trim() == (index + 1).to_string() || plain(name) == plain(&table.labels[index])
}

/// A line for each of these columns, with its values and how many rows have each.
pub(super) fn describe_columns(table: &CsvTable, columns: &[usize]) -> String {
    let columns = &columns[..columns.len().min(MAX_SHOWN_COLUMNS)];
    let mut counts = vec![BTreeMap::<String, u64>::new(); columns.len()];
    for row in table.rows() {
        for (index, counts) in columns.iter().zip(&mut counts).filter(|(_, counts)| counts.len() <= MAX_SHOWN_VALUES) {
            *counts.entry(shown(row.cell(*index))).or_default() += 1;
        }
    }
    let lines = columns.iter().zip(counts).map(|(index, counts)| {
        let mut counts = Vec::from_iter(counts);
        counts.sort_by_key(|(_, count)| Reverse(*count));
        let values = Vec::from_iter(counts.iter().map(|(value, count)| format!("{value:?} ({count})")));
        let values =
            if counts.len() > MAX_SHOWN_VALUES { "many different values".to_owned() } else { values.join(", ") };
        format!("  {}: {values}", shown(&table.labels[*index]))
    });
    Vec::from_iter(lines).join("\n")
}

/// A text of the file on one line, without its addresses.
fn shown(text: &str) -> String {
    let words = text.split_whitespace().map(|word| if word.contains('@') { "…" } else { word });
    one_line(&Vec::from_iter(words).join(" "), MAX_SHOWN_CHARS)
}
