//! Escapes control characters in untrusted text.

use std::borrow::Cow;

/// Escapes each character that a terminal would interpret, for example as `\u009b`. Line feeds are kept.
///
/// JSON and TOML strings use the same escape syntax, so a JSON or TOML document keeps its meaning.
pub fn printable(text: &str) -> Cow<'_, str> {
    if !text.contains(is_terminal_control) {
        return Cow::Borrowed(text);
    }
    let mut printable = String::with_capacity(text.len() + 16);
    for c in text.chars() {
        if is_terminal_control(c) {
            printable.push_str(&format!("\\u{:04x}", u32::from(c)));
        } else {
            printable.push(c);
        }
    }
    Cow::Owned(printable)
}

/// Whether a terminal interprets the character instead of showing it: control characters (C0, DEL and C1), separators
/// of lines and paragraphs, and characters that change the writing direction (Unicode's property `Bidi_Control`) or the
/// form of what follows (U+206A to U+206F, deprecated).
fn is_terminal_control(c: char) -> bool {
    let changes_direction = matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}');
    c != '\n' && (c.is_control() || changes_direction || matches!(c, '\u{2028}' | '\u{2029}' | '\u{2066}'..='\u{206f}'))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Every character that a terminal interprets: C0 without the line end, DEL and C1, and those of Unicode.
    fn control_characters() -> impl Iterator<Item = char> {
        let ranges = ['\0'..='\t', '\u{b}'..='\u{1f}', '\u{7f}'..='\u{9f}', '\u{200e}'..='\u{200f}'];
        let more = ['\u{61c}'..='\u{61c}', '\u{2028}'..='\u{202e}', '\u{2066}'..='\u{206f}'];
        ranges.into_iter().chain(more).flatten()
    }

    #[test]
    fn terminal_control_characters_are_escaped_as_in_json_and_toml() {
        let text: String = control_characters().collect();
        assert!(printable(&text).chars().all(|c| c.is_ascii_graphic()), "{}", printable(&text));
        let json = serde_json::Value::from(text.as_str()).to_string();
        let printed = printable(&json);
        assert!(!printed.contains(is_terminal_control));
        assert_eq!(serde_json::from_str::<String>(&printed).ok(), Some(text.clone()));
        let toml = format!("text = {printed}");
        let table = toml::de::DeTable::parse(&toml).expect("valid TOML").into_inner();
        assert_eq!(table["text"].get_ref().as_str(), Some(text.as_str()));
    }

    #[test]
    fn text_of_every_language_stays_as_it_is() {
        for text in ["Größe\n", "Привет", "שלום", "سلام", "می\u{200c}خواهم", "👩\u{200d}💻", ""]
        {
            assert!(matches!(printable(text), Cow::Borrowed(same) if same == text), "{text}");
        }
    }
}
