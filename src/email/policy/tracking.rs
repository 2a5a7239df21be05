//! The vendors' headers that turn off the tracking of clicks and opens: reads an application's, and writes a relay's.

use std::collections::BTreeSet;

use serde_json::Value;

use super::headers::{is_provider_instruction, is_set};
use crate::message::{Email, Origin, header_section};

const SENDGRID_OFF: &str =
    r#"{"filters":{"clicktrack":{"settings":{"enable":0,"enable_text":false}},"opentrack":{"settings":{"enable":0}}}}"#;

/// A longer value is folded, so that its line stays within the 998 bytes of RFC 5322.
const MAX_UNFOLDED_BYTES: usize = 900;

/// The end of the host names of a vendor's relays, a header of that vendor, and the value that turns tracking off.
const HEADERS: [(&str, &str, &str); 10] = [
    (".sendgrid.net", "X-SMTPAPI", SENDGRID_OFF),
    (".mailgun.org", "X-Mailgun-Track", "no"),
    (".mailgun.org", "X-Mailgun-Track-Clicks", "no"),
    (".mailgun.org", "X-Mailgun-Track-Opens", "no"),
    (".postmarkapp.com", "X-PM-TrackLinks", "None"),
    (".postmarkapp.com", "X-PM-TrackOpens", "false"),
    (".mailjet.com", "X-Mailjet-TrackClick", "0"),
    (".mailjet.com", "X-Mailjet-TrackOpen", "0"),
    (".mandrillapp.com", "X-MC-Track", "none"),
    (".sparkpostmail.com", "X-MSYS-API", r#"{"options":{"click_tracking":false,"open_tracking":false}}"#),
];

/// Returns the header's name in its vendor's spelling, if it turns off the tracking of clicks or of opens.
pub(crate) fn opt_out(name: &str, read_value: impl FnOnce() -> String) -> Option<String> {
    let (_, name, _) = *HEADERS.iter().find(|(_, known, _)| known.eq_ignore_ascii_case(name))?;
    // Libraries fold JSON anywhere, even within a string.
    let value = read_value().to_ascii_lowercase().replace(char::is_whitespace, "");
    let is_off = match name {
        _ if value.is_empty() => false,
        "X-SMTPAPI" => {
            is_any_off(&value, ["/filters/clicktrack/settings/enable", "/filters/opentrack/settings/enable"])
        }
        "X-MSYS-API" => is_any_off(&value, ["/options/click_tracking", "/options/open_tracking"]),
        // This header lists what is tracked.
        "X-MC-Track" => !(value.contains("clicks") && value.contains("opens")),
        _ => value == "none" || !is_set(&value),
    };
    is_off.then(|| name.to_owned())
}

/// Removes the headers that would turn tracking on. Mailjet's are still in the email, unlike other vendors'.
pub fn remove_opt_ins(email: &mut Email) {
    email.headers.retain(|header| !is_opt_in(&header.name, &header.value));
    let Origin::Mime(original) = &mut email.origin else { return };
    let (section, rest) =
        original.mime.split_at((header_section::find(&original.mime).len() + 2).min(original.mime.len()));
    let (removed, kept): (Vec<&[u8]>, Vec<&[u8]>) = header_section::fields(section).partition(|field| {
        String::from_utf8_lossy(field).split_once(':').is_some_and(|(name, value)| is_opt_in(name.trim_end(), value))
    });
    if !removed.is_empty() {
        original.mime = [kept.concat().as_slice(), rest].concat().into();
    }
}

fn is_opt_in(name: &str, value: &str) -> bool {
    HEADERS.iter().any(|(_, known, _)| known.eq_ignore_ascii_case(name)) && opt_out(name, || value.to_owned()).is_none()
}

/// The header lines that turn tracking off at the relay with this host name. An unknown relay may pass the email on to
/// a vendor, so it gets the headers that the application used (`opt_outs`).
pub fn headers_for_relay(host: &str, opt_outs: &BTreeSet<String>) -> String {
    let host = host.trim_end_matches('.').to_ascii_lowercase();
    let is_known = HEADERS.iter().any(|(domain, ..)| host.ends_with(domain));
    let mut lines = String::new();
    for (domain, name, value) in HEADERS {
        let is_wanted = if is_known { host.ends_with(domain) } else { opt_outs.contains(name) };
        let is_still_in_email = opt_outs.contains(name) && !is_provider_instruction(name);
        if is_wanted && !is_still_in_email {
            lines.extend([name, ": ", value, "\r\n"]);
        }
    }
    lines
}

/// Adds a header line from a relay's settings to `lines`, the result of [`headers_for_relay`]. A header that is about
/// tracking turns all of it off, and keeps its other options.
pub fn add_untracked(lines: &mut String, line: &str) {
    let (name, value) = line.split_once(':').unwrap_or_default();
    let Some((_, known, off)) = HEADERS.iter().find(|(_, known, _)| known.eq_ignore_ascii_case(name)) else {
        return lines.extend([line, "\r\n"]);
    };
    let value = with_options(value, off).unwrap_or_else(|| (*off).to_owned());
    *lines = lines.replace(&format!("{known}: {off}\r\n"), "") + &format!("{known}: {value}\r\n");
}

/// Sets `options` in the value of a header; `None` unless both are JSON objects.
fn with_options(value: &str, options: &str) -> Option<String> {
    let read = |json: &str| serde_json::from_str::<Value>(json).ok().filter(Value::is_object);
    let mut value = read(value)?;
    merge(&mut value, read(options)?);
    let line = escape_non_ascii(&value.to_string());
    // The line in the settings may have been as long as SMTP allows.
    Some(if line.len() <= MAX_UNFOLDED_BYTES {
        line
    } else {
        escape_non_ascii(&format!("{value:#}")).replace('\n', "\r\n ")
    })
}

fn merge(value: &mut Value, changes: Value) {
    match (value, changes) {
        (Value::Object(fields), Value::Object(changes)) => {
            changes.into_iter().for_each(|(name, change)| merge(fields.entry(name).or_insert(Value::Null), change));
        }
        (value, change) => *value = change,
    }
}

fn escape_non_ascii(json: &str) -> String {
    let escape = |unit: u16| match u8::try_from(unit) {
        Ok(byte) if byte.is_ascii() => char::from(byte).to_string(),
        _ => format!("\\u{unit:04x}"),
    };
    json.encode_utf16().map(escape).collect()
}

fn is_any_off(json: &str, pointers: [&str; 2]) -> bool {
    let json: Value = serde_json::from_str(json).unwrap_or_default();
    let mut options = pointers.iter().filter_map(|pointer| json.pointer(pointer));
    options.any(|option| !option.is_null() && !is_set(&option.to_string()))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// The value of the only header that a relay with this line in its settings gets for an untracked email.
    fn untracked(host: &str, line: &str) -> Value {
        let mut lines = headers_for_relay(host, &BTreeSet::new());
        add_untracked(&mut lines, line);
        assert!(lines.is_ascii() && lines.lines().all(|line| line.len() <= 998), "{lines}");
        serde_json::from_str(lines.split_once(": ").expect("a header").1).expect("one value")
    }

    #[test]
    fn only_tracking_is_turned_off_in_the_options_of_a_relay() {
        let line = r#"X-MSYS-API: {"options":{"transactional":true,"ip_pool":"r\u00e9sets","open_tracking":true}}"#;
        let options =
            json!({"transactional": true, "ip_pool": "résets", "open_tracking": false, "click_tracking": false});
        for host in ["smtp.sparkpostmail.com", "relay.example"] {
            assert_eq!(untracked(host, line), json!({"options": options}), "{host}");
        }

        let off: Value = serde_json::from_str(SENDGRID_OFF).expect("JSON");
        let pool = "p".repeat(960);
        let value = untracked("smtp.sendgrid.net", &format!(r#"x-smtpapi: {{"ip_pool":"{pool}"}}"#));
        assert_eq!(value, json!({"ip_pool": pool, "filters": off["filters"]}));
        for unreadable in ["X-SMTPAPI: on", r#"X-SMTPAPI: {"filters":1}"#] {
            assert_eq!(untracked("smtp.sendgrid.net", unreadable), off, "{unreadable}");
        }
    }
}
