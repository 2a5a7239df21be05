//! Parses the log filter: a level, or levels by target, as in `RUST_LOG`.
//!
//! `tracing` would read a misspelled level as the name of a target, and turn off all other targets. So this module
//! checks each word first.

use tracing_subscriber::EnvFilter;

use super::reader::most_similar;

/// The levels, and `warning`, which many programs use for `warn`.
const LEVELS: [&str; 7] = ["off", "error", "warn", "info", "debug", "trace", "warning"];

const EXPECTED: &str =
    "expected error, warn, info, debug or trace, or directives such as \"info,postrider::chain=debug\"";

/// Parses a log filter, in which `postrider::chain` names the crate `postrider_chain`. The error names the wrong word
/// and what is expected.
pub fn read_log_filter(text: &str) -> Result<EnvFilter, String> {
    let text = text.replace("postrider::", "postrider_");
    let mut directives = Vec::new();
    let (mut has_level, mut unknown) = (false, None);
    for directive in text.split(',').map(str::trim).filter(|directive| !directive.is_empty()) {
        // An equals sign in brackets belongs to a span's field.
        let (target, level) = match directive.rsplit_once('=') {
            Some((target, level)) if !level.contains(['}', ']']) => (Some(target), level),
            _ => (None, directive),
        };
        match (target, read_level(level)) {
            (target, Some(level)) => {
                has_level = true;
                directives.push(target.map_or(level.to_owned(), |target| format!("{target}={level}")));
            }
            (Some(_), None) => return Err(unknown_level_error(level)),
            // A bare word that resembles a level is taken as a typo. Any other bare word is taken as a target.
            (None, None) if most_similar(&directive.to_ascii_lowercase(), LEVELS).is_some() => {
                return Err(unknown_level_error(directive));
            }
            (None, None) => {
                let is_clearly_target = directive.starts_with("postrider") || directive.contains([':', '[']);
                if unknown.is_none() && !is_clearly_target {
                    unknown = Some(directive);
                }
                directives.push(directive.to_owned());
            }
        }
    }
    match unknown {
        // Refuse an unknown word if the filter has no level at all. `tracing` would take the word as a library's name,
        // and hide all of Postrider's log lines.
        Some(word) if !has_level => Err(unknown_level_error(word)),
        _ if directives.is_empty() => Err(EXPECTED.to_owned()),
        _ => EnvFilter::builder().parse(directives.join(",")).map_err(|_| EXPECTED.to_owned()),
    }
}

/// Returns the level as `tracing` spells it. The numbers 0 to 5 and an empty text are returned unchanged, because
/// `tracing` accepts them as levels too.
fn read_level(word: &str) -> Option<&str> {
    let is_number = matches!(word, "" | "0" | "1" | "2" | "3" | "4" | "5");
    let known = LEVELS.into_iter().find(|level| level.eq_ignore_ascii_case(word));
    match known {
        Some("warning") => Some("warn"),
        Some(level) => Some(level),
        None => is_number.then_some(word),
    }
}

fn unknown_level_error(word: &str) -> String {
    let hint = most_similar(&word.to_ascii_lowercase(), LEVELS).map(|level| format!(", did you mean {level}?"));
    format!("{word:?} is not a level{}; {EXPECTED}", hint.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn levels_and_targets_are_parsed_like_tracing() {
        for (text, read) in [
            ("info", "info"),
            ("WARN", "warn"),
            ("warning", "warn"),
            ("Warning, sqlx=warning", "sqlx=warn,warn"),
            ("info,postrider::chain=debug", "postrider_chain=debug,info"),
            ("postrider", "postrider=trace"),
            ("info,hyper", "hyper=trace,info"),
            ("warn,[dispatch{client=shop}]=debug", "warn,[dispatch{client=shop}]=debug"),
            ("off", "off"),
            ("3", "info"),
        ] {
            let filter = read_log_filter(text).unwrap_or_else(|error| panic!("{text}: {error}"));
            assert_eq!(filter.to_string(), read, "{text}");
        }
    }

    #[test]
    fn an_unknown_level_is_named_in_the_error() {
        for (text, error) in [
            ("inof", "\"inof\" is not a level, did you mean info?"),
            ("warnign", "\"warnign\" is not a level, did you mean warning?"),
            ("verbose", "\"verbose\" is not a level;"),
            ("inof,postrider::dispatch=debug", "\"inof\" is not a level, did you mean info?"),
            ("info,postrider::dispatch=debgu", "\"debgu\" is not a level, did you mean debug?"),
            ("info,postrider::dispatch=loud", "\"loud\" is not a level;"),
            ("", "expected error, warn"),
            (",", "expected error, warn"),
            ("info,-=[", "\"[\" is not a level;"),
        ] {
            let message = read_log_filter(text).expect_err(text);
            assert!(message.starts_with(error) && message.ends_with(EXPECTED), "{text}: {message}");
        }
    }
}
