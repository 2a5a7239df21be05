//! Finds the most frequent subjects of some messages, so that an operator sees what an action would change.

use std::{
    cmp::Reverse,
    collections::BTreeMap,
    time::{Duration, Instant},
};

use crate::wording;

/// How many subjects are named.
const MAX_SHOWN: usize = 5;

/// Counting stops after this many messages, or after this long.
const MAX_MESSAGES: u64 = 50_000;
const MAX_TIME: Duration = Duration::from_secs(5);

/// How often each subject occurs. Subjects that differ only in their numbers count as one. No `Debug`, since it has
/// subjects.
pub struct SubjectCounts {
    /// For each subject without its digits: the newest such subject, the count, and whether the numbers differ.
    groups: BTreeMap<String, (String, u64, bool)>,
    total: u64,
    started_at: Instant,
    /// Whether further messages are left out.
    pub is_partial: bool,
}

impl Default for SubjectCounts {
    fn default() -> Self {
        Self { groups: BTreeMap::new(), total: 0, started_at: Instant::now(), is_partial: false }
    }
}

impl SubjectCounts {
    pub fn add(&mut self, subjects: impl Iterator<Item = String>) {
        for subject in subjects {
            let key = subject.replace(|c: char| c.is_ascii_digit(), "");
            let (example, count, varies) = self.groups.entry(key).or_insert_with(|| (subject.clone(), 0, false));
            *count += 1;
            *varies |= *example != subject;
            self.total += 1;
        }
    }

    /// Call this if more messages follow. Returns whether to leave them out.
    pub fn stop_at_limit(&mut self) -> bool {
        self.is_partial = self.total >= MAX_MESSAGES || self.started_at.elapsed() >= MAX_TIME;
        self.is_partial
    }

    /// The count and the text of each row, the most frequent subject first.
    pub fn rows(&self) -> Vec<[String; 2]> {
        let mut groups = Vec::from_iter(self.groups.values());
        groups.sort_by_key(|(_, count, _)| Reverse(*count));
        let (shown, others) = groups.split_at(groups.len().min(MAX_SHOWN));
        let mut rows = Vec::new();
        for (example, count, varies) in shown {
            let subject = if example.trim().is_empty() { "(no subject)" } else { example };
            let text =
                if *varies { format!("{} (numbers vary)", without_numbers(subject)) } else { subject.to_owned() };
            rows.push([wording::number(*count), text]);
        }
        if !others.is_empty() {
            let count = others.iter().map(|(_, count, _)| count).sum();
            rows.push([wording::number(count), format!("({})", wording::count(others.len() as u64, "other subject"))]);
        }
        if self.is_partial {
            rows.push(["?".to_owned(), "(older messages, which were not looked at)".to_owned()]);
        }
        rows
    }
}

/// Replaces each number by an ellipsis. With its numbers, one subject would seem to be that of the whole group.
fn without_numbers(subject: &str) -> String {
    let characters = Vec::from_iter(subject.chars());
    let runs = characters.chunk_by(|one, next| one.is_ascii_digit() && next.is_ascii_digit());
    runs.map(|run| if run[0].is_ascii_digit() { '…' } else { run[0] }).collect()
}

/// Says that a filter by subject has left out messages that it could not compare; `None` if there are none. The text
/// is in lowercase, and has no full stop.
pub fn uncompared_subjects(count: u64) -> Option<String> {
    let messages = wording::count(count, "message");
    (count > 0).then(|| {
        format!("left out {messages} with a hidden or masked subject, which could not be compared; select by tag or recipient")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subjects_that_differ_in_numbers_count_as_one() {
        let mut counts = SubjectCounts::default();
        let subjects = ["Invoice 7", "Reminder 10", "Reminder 9", "Reminder 8", "Invoice 7", "", "a", "b", "c", "d"];
        counts.add(subjects.into_iter().map(str::to_owned));
        let rows = Vec::from_iter(counts.rows().iter().map(|row| row.join(" ")));
        let expected =
            ["3 Reminder … (numbers vary)", "2 Invoice 7", "1 (no subject)", "1 a", "1 b", "2 (2 other subjects)"];
        assert_eq!(rows, expected);
    }
}
