//! Derives missing media type parameters from the content of a file.

use super::text::read;

/// Returns the parameters for a file whose media type, without parameters, is `essence`. A calendar gets `method`,
/// without which mail clients show an invitation as a plain file (RFC 6047, section 2.4). A text that is not ASCII gets
/// `charset`.
pub(in crate::policy) fn detect_parameters(essence: &str, content: &[u8]) -> Vec<(&'static str, String)> {
    let mut parameters = Vec::new();
    if essence == "text/calendar" {
        parameters.extend(calendar_method(content).map(|method| ("method", method)));
    }
    if essence.starts_with("text/") {
        parameters.extend(detect_charset(content).map(|charset| ("charset", charset.to_owned())));
    }
    parameters
}

/// Returns the calendar's METHOD property. Only a METHOD directly inside VCALENDAR counts, not one inside a component
/// such as VEVENT.
fn calendar_method(content: &[u8]) -> Option<String> {
    let text = read(content)?;
    let mut depth = 0;
    for line in text.trim_start_matches('\u{feff}').split(['\r', '\n']) {
        let Some((name, value)) = line.split_once(':') else { continue };
        match name.to_ascii_uppercase().as_str() {
            "BEGIN" => depth += 1,
            "END" => depth -= 1,
            "METHOD" if depth == 1 => {
                let value = value.trim().to_ascii_uppercase();
                let is_word = !value.is_empty() && value.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-');
                return (is_word && value.len() <= 32).then_some(value);
            }
            _ => {}
        }
    }
    None
}

/// The charset, if the bytes show it. Single-byte charsets cannot be told apart.
fn detect_charset(content: &[u8]) -> Option<&'static str> {
    match content {
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => Some("utf-16"),
        // Without a byte order mark, a zero second byte suggests an ASCII character in little-endian UTF-16.
        [first, 0, _, ..] if *first != 0 => Some("utf-16le"),
        _ if content.is_ascii() => None,
        _ => std::str::from_utf8(content).is_ok().then_some("utf-8"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parameters_are_read_from_the_file() {
        let calendar = |before: &str, inside: &str, after: &str| {
            format!("BEGIN:VCALENDAR\r\n{before}BEGIN:VEVENT\r\n{inside}END:VEVENT\r\n{after}END:VCALENDAR\r\n")
        };
        for (essence, content, expected) in [
            ("text/calendar", calendar("METHOD:REQUEST\r\n", "SUMMARY:a\r\n", ""), "method=REQUEST"),
            ("text/calendar", calendar("", "SUMMARY:Café\r\n", "method: cancel\r\n"), "method=CANCEL charset=utf-8"),
            ("text/calendar", calendar("", "METHOD:REQUEST\r\nSUMMARY: METHOD:REPLY\r\n", ""), ""),
            ("text/calendar", calendar("METHOD:A;b=\"c\"\r\n", "", ""), ""),
            ("text/csv", "a;ö".to_owned(), "charset=utf-8"),
            ("text/csv", "METHOD:REQUEST".to_owned(), ""),
            ("application/pdf", "%PDF-ö".to_owned(), ""),
        ] {
            let found = detect_parameters(essence, content.as_bytes());
            let found: Vec<String> = found.iter().map(|(name, value)| format!("{name}={value}")).collect();
            assert_eq!(found.join(" "), expected, "{content}");
        }
        assert_eq!(detect_parameters("text/plain", b"\xff\xfea\0"), [("charset", "utf-16".to_owned())]);
        assert_eq!(detect_parameters("text/plain", b"K\xf6ln"), []);
        let invitation = calendar("METHOD:REQUEST\r\n", "", "");
        let units: Vec<u8> = invitation.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for (saved, charset) in [
            ([b"\xff\xfe", &units[..]].concat(), Some("utf-16")),
            (units.clone(), Some("utf-16le")),
            (invitation.replace("\r\n", "\r").into_bytes(), None),
        ] {
            let expected = [("method", "REQUEST")].into_iter().chain(charset.map(|charset| ("charset", charset)));
            let found = detect_parameters("text/calendar", &saved);
            let found: Vec<_> = found.iter().map(|(name, value)| (*name, value.as_str())).collect();
            assert_eq!(found, expected.collect::<Vec<_>>(), "{}", saved.escape_ascii());
        }
    }
}
