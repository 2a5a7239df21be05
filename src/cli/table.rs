//! Aligns the columns of a table, and fits a list to the width of the terminal.

use std::{env, io};

use postrider_monitoring::telemetry::printable;
use terminal_size::terminal_size_of;
use unicode_width::UnicodeWidthStr as _;

/// What stands between two columns.
const GAP: &str = "  ";

/// The columns whose text may be cut. IDs, statuses and times are shown whole or not at all.
const TEXT_COLUMNS: [&str; 3] = ["TO", "SUBJECT", "DETAIL"];

/// A text is not cut to less than this width, or to less than a sixth of the line.
const MIN_TEXT_WIDTH: usize = 16;

/// A text is wrapped within its column only if it has this much room there.
const MIN_WRAPPED_WIDTH: usize = 30;

/// A table that is printed in parts. Widths are in cells of a terminal, where a character may take two.
pub(super) struct Table<'a, const N: usize> {
    headers: [&'a str; N],
    /// The headers, the most important first.
    by_importance: [&'a str; N],
    second_line: &'a [&'a str],
    max_line_width: Option<usize>,
    /// The widest text of each column so far.
    content_widths: [usize; N],
    /// Which columns the last header row has named.
    headed_columns: Option<[bool; N]>,
}

impl<'a, const N: usize> Table<'a, N> {
    /// A table that shows everything.
    pub(super) fn new(headers: [&'a str; N]) -> Self {
        Self {
            headers,
            by_importance: headers,
            second_line: &[],
            max_line_width: None,
            content_widths: [0; N],
            headed_columns: None,
        }
    }

    /// A table that fits the [`line_width`]. Without one, it shows everything.
    pub(super) fn fitted(headers: [&'a str; N], by_importance: [&'a str; N]) -> Self {
        Self { by_importance, max_line_width: line_width(), ..Self::new(headers) }
    }

    /// Unless all of these columns fit beside the more important ones, they take a second line in each row.
    pub(super) fn with_second_line(self, second_line: &'a [&'a str]) -> Self {
        Self { second_line, ..self }
    }

    /// Formats the next rows. A header row comes first in the first call, and whenever other columns fit than before.
    pub(super) fn format_rows(&mut self, rows: impl IntoIterator<Item = [String; N]>) -> String {
        // Escape control characters before measuring the columns, since an escape is wider than its character.
        let rows = rows.into_iter().map(|row| row.map(|cell| printable(&cell).into_owned()));
        let rows: Vec<[String; N]> = std::iter::once(self.headers.map(str::to_owned)).chain(rows).collect();
        for (column, width) in self.content_widths.iter_mut().enumerate() {
            *width = rows.iter().map(|row| row[column].width()).fold(*width, usize::max);
        }
        let lines = self.max_line_width.map_or(vec![self.content_widths.map(Some)], |max| self.lines_within(max));
        let columns = lines[0].map(|width| width.is_some());
        let has_header = self.headed_columns.replace(columns) == Some(columns);
        let rows = rows.iter().skip(usize::from(has_header));
        // Each line has its line end, so the gap indents the second.
        rows.map(|row| Vec::from_iter(lines.iter().map(|widths| line(row, widths))).join(GAP)).collect()
    }

    /// The widths of the columns in each line of a row.
    fn lines_within(&self, line_width: usize) -> Vec<[Option<usize>; N]> {
        let position = |name: &&str| self.headers.iter().position(|header| header == name);
        let columns: Vec<usize> = self.by_importance.iter().filter_map(position).collect();
        let (second, first): (Vec<usize>, Vec<usize>) =
            columns.iter().partition(|&&column| self.second_line.contains(&self.headers[column]));
        let single = self.widths_within(columns, line_width);
        if second.iter().all(|&column| single[column].is_some()) {
            return vec![single];
        }
        vec![self.widths_within(first, line_width), self.widths_within(second, line_width.saturating_sub(GAP.len()))]
    }

    /// The width of each of these columns, or `None` if there is no room for it. The first always stays.
    fn widths_within(&self, columns: Vec<usize>, line_width: usize) -> [Option<usize>; N] {
        let mut widths = [None; N];
        // The last column needs no gap.
        let mut room = line_width.saturating_add(GAP.len());
        for &column in &columns {
            let mut width = self.content_widths[column];
            if self.headers[column] == "WHY" {
                // Reasons begin alike, so this text is cut only at the end of the line.
                width = width.min(MIN_TEXT_WIDTH.max(room.saturating_sub(GAP.len())));
            } else if TEXT_COLUMNS.contains(&self.headers[column]) {
                width = width.min(MIN_TEXT_WIDTH.max(line_width / 6));
            }
            if width + GAP.len() > room && column != columns[0] {
                break;
            }
            room = room.saturating_sub(width + GAP.len());
            widths[column] = Some(width);
        }
        // The texts that were cut get the remaining room.
        for column in columns {
            if let Some(width) = &mut widths[column] {
                let extra = room.min(self.content_widths[column] - *width);
                *width += extra;
                room -= extra;
            }
        }
        widths
    }
}

/// The variable `COLUMNS`, or else the width of the terminal on standard output.
pub(super) fn line_width() -> Option<usize> {
    let from_variable = env::var("COLUMNS").ok().and_then(|text| text.parse().ok()).filter(|width| *width > 0);
    from_variable.or_else(|| terminal_size_of(io::stdout()).map(|(width, _)| width.0.into()))
}

/// Breaks lines only at spaces, so that names, options and URLs can be copied.
pub(super) fn wrapped(text: &str, width: usize, line_break: &str) -> String {
    let options = textwrap::Options::new(width).break_words(false).word_splitter(textwrap::WordSplitter::NoHyphenation);
    textwrap::wrap(text, options).join(line_break)
}

/// Wraps the lines of a text that exceed the [`line_width`]. Nothing is left out.
pub(super) fn fit_lines(text: &str) -> String {
    let Some(width) = line_width() else { return text.to_owned() };
    text.lines().map(|line| fit_line(line, width) + "\n").collect()
}

/// Wraps the last column of a line: where it stands, or else below the others.
fn fit_line(line: &str, width: usize) -> String {
    if line.width() <= width {
        return line.to_owned();
    }
    let indent = line.len() - line.trim_start_matches(' ').len();
    let (others, last) = line.split_at(line.rfind(GAP).map_or(0, |gap| gap + GAP.len()).max(indent));
    let wrap_at = |column: usize| wrapped(last, width.saturating_sub(column), &format!("\n{:column$}", ""));
    if others.len() == indent || others.width() + MIN_WRAPPED_WIDTH <= width {
        return format!("{others}{}", wrap_at(others.width()));
    }
    let column = indent + GAP.len();
    format!("{}\n{:column$}{}", fit_line(others.trim_end(), width), "", wrap_at(column))
}

fn line(row: &[String], widths: &[Option<usize>]) -> String {
    let cells: Vec<String> = row.iter().zip(widths).filter_map(|(text, width)| Some(fit(text, (*width)?))).collect();
    format!("{}\n", cells.join(GAP).trim_end())
}

/// Cuts or pads a text to this width.
fn fit(text: &str, width: usize) -> String {
    let mut cell = text.to_owned();
    if cell.width() > width {
        let ends = text.char_indices().map(|(index, _)| index).take_while(|&end| text[..end].width() < width);
        cell.replace_range(ends.last().unwrap_or_default().., "…");
    }
    let padding = " ".repeat(width.saturating_sub(cell.width()));
    cell + &padding
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_last_column_is_wrapped_where_it_stands_or_below() {
        let reply = "550 5.7.1 The sender address is not verified for this account";
        let beside = "  main  550 5.7.1 The sender address is not\n        verified for this account";
        assert_eq!(fit_line(&format!("  main  {reply}"), 45), beside);
        let below = "  main  MISCONFIGURED\n    550 5.7.1 The sender address is not\n    verified for this account";
        assert_eq!(fit_line(&format!("  main  MISCONFIGURED  {reply}"), 45), below);
        assert_eq!(fit_line("  a  b", 1), "  a\n    b");
    }

    #[test]
    fn the_header_is_repeated_only_if_later_rows_leave_room_for_other_columns() {
        let mut table = Table { max_line_width: Some(12), ..Table::new(["ID", "STATUS"]) };
        let mut format = |id: &str| table.format_rows([[id.to_owned(), "SENT".to_owned()]]);
        assert_eq!(format("1"), "ID  STATUS\n1   SENT\n");
        assert_eq!(format("2"), "2   SENT\n");
        assert_eq!(format("wider than a line"), "ID\nwider than a line\n");
    }
}
