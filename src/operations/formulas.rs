//! Keeps a spreadsheet from running the cells of a CSV file as formulas.

use std::borrow::Cow;

/// The characters that start a spreadsheet formula, and their full-width Unicode forms.
const FORMULA_STARTS: [char; 8] = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];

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
pub(crate) fn unescape_start(cell: &str) -> &str {
    cell.strip_prefix('\'').filter(|rest| is_escaped_at_start(rest)).unwrap_or(cell)
}

/// Removes the apostrophes that the export has put inside a cell.
pub(crate) fn unescape_inside(cell: &str) -> Cow<'_, str> {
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

/// Whether some spreadsheet may split a file at this character.
pub(crate) fn is_any_separator(c: char) -> bool {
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
