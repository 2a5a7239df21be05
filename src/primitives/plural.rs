//! Chooses the singular or plural of a noun for a count.

/// Formats a count with its noun: "1 message", "2000 messages". `wording::count` adds thousands separators.
pub fn counted(count: u64, one: &str, many: &str) -> String {
    format!("{count} {}", form(count, one, many))
}

/// Returns the singular for a count of 1, and the plural for any other.
pub fn form<'a>(count: u64, one: &'a str, many: &'a str) -> &'a str {
    if count == 1 { one } else { many }
}
