//! The version text for `--version` and the console: the version number and the commit. Metrics and traces carry only
//! the number. It also says which release may run beside this one.

use std::sync::OnceLock;

pub const NUMBER: &str = env!("CARGO_PKG_VERSION");

/// The only older release that may run beside this one.
pub const PREVIOUS: &str = "0.18.0";

/// How much of a commit's hash is shown.
const COMMIT_DIGITS: usize = 12;

static TEXT: OnceLock<String> = OnceLock::new();

/// Sets the commit that the program was built from, which is empty if it is unknown. Only the first call has an effect.
pub fn set_commit(commit: &str) {
    TEXT.get_or_init(|| describe(commit));
}

/// The version, with the commit if it is known: `0.16.0 (0123456789ab)`.
pub fn text() -> &'static str {
    TEXT.get().map_or(NUMBER, String::as_str)
}

/// The numbers with which a version begins, to compare it by: 0, 10 and 0 for `0.10.0-rc.1`.
pub fn numbers(version: &str) -> Vec<u64> {
    version.split(['.', '-', '+']).map_while(|part| part.parse().ok()).collect()
}

fn describe(commit: &str) -> String {
    if commit.is_empty() { NUMBER.to_owned() } else { format!("{NUMBER} ({commit:.COMMIT_DIGITS$})") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_known_commit_follows_the_number() {
        for (commit, suffix) in
            [("", ""), ("0123456", " (0123456)"), ("0123456789abcdef0123456789abcdef01234567", " (0123456789ab)")]
        {
            assert_eq!(describe(commit), format!("{NUMBER}{suffix}"));
        }
    }
}
