//! Formats a count with the singular or plural of its noun.

/// "1 message" or "2 messages".
pub(crate) fn counted(count: u64, one: &str, many: &str) -> String {
    format!("{count} {}", if count == 1 { one } else { many })
}
