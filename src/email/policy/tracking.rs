//! The vendors' headers that turn off the tracking of clicks and opens: reads an application's, and writes a relay's.

use std::collections::BTreeSet;

use serde_json::Value;

use super::headers::{is_provider_instruction, is_set};
use crate::message::{Email, Origin, header_section};

const SENDGRID_OFF: &str =
    r#"{"filters":{"clicktrack":{"settings":{"enable":0,"enable_text":false}},"opentrack":{"settings":{"enable":0}}}}"#;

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
/// tracking gets the value that turns all of it off.
pub fn add_untracked(lines: &mut String, line: &str) {
    let name = line.split(':').next().unwrap_or_default();
    let line = match HEADERS.iter().find(|(_, known, _)| known.eq_ignore_ascii_case(name)) {
        Some((_, known, off)) => format!("{known}: {off}\r\n"),
        None => format!("{line}\r\n"),
    };
    if !lines.contains(&line) {
        *lines += &line;
    }
}

fn is_any_off(json: &str, pointers: [&str; 2]) -> bool {
    let json: Value = serde_json::from_str(json).unwrap_or_default();
    let mut options = pointers.iter().filter_map(|pointer| json.pointer(pointer));
    options.any(|option| !option.is_null() && !is_set(&option.to_string()))
}
