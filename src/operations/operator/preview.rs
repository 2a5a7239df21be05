//! What the commands and the console share when they show an action before they carry it out.
//!
//! A preview is a dry run, which returns the IDs of the messages that it has counted. The action takes those and no
//! others. Afterwards a second dry run finds the messages that have come to match since.

use std::{collections::HashSet, hash::Hash};

use postrider_primitives::plural::counted;

/// A preview of up to this many messages lists each with its recipients.
pub const MAX_LISTED_MESSAGES: usize = 20;

/// Says how many of the messages that match after an action were not in its preview; `None` if all were. The text is in
/// lowercase, and has no full stop.
pub fn left_for_next_time<Id: Eq + Hash>(previewed: &[Id], matching: &[Id]) -> Option<String> {
    let previewed = HashSet::<&Id>::from_iter(previewed);
    let count = matching.iter().filter(|id| !previewed.contains(id)).count() as u64;
    let messages = counted(count, "more message matches, and was", "more messages match, and were");
    (count > 0).then(|| format!("{messages} left for the next time"))
}
