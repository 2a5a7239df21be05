//! Extracts the email from a file that an editor or a mail program has saved.

use encoding_rs::Encoding;
use mail_parser::HeaderName;
use postrider_config as config;

use super::header_end::{is_continuation, is_header};

/// How many lines are searched for further headers after a line that has only spaces or tabs.
const MAX_LOOKAHEAD_LINES: usize = 200;

/// The bytes of an email, without what its file has around it.
pub(super) struct Source {
    pub(super) bytes: Vec<u8>,
    /// Whether every part without a transfer encoding is UTF-8, whatever charset it names.
    pub(super) is_utf8_throughout: bool,
}

impl Source {
    /// Accepts files as editors and mail programs save them: with a byte order mark or in UTF-16, with the CR line ends
    /// of old Macs, and with empty lines or the `From ` line of an mbox file before the headers.
    pub(super) fn new(bytes: Vec<u8>) -> Result<Self, String> {
        if bytes.trim_ascii().is_empty() {
            return Err("is empty".to_owned());
        }
        if bytes.starts_with(b"\xd0\xcf\x11\xe0") {
            return Err("is an Outlook file (.msg), not an email (.eml)".to_owned());
        }
        let bytes = unwrap_emlx(bytes)?;
        let has_bom = Encoding::for_bom(&bytes).is_some();
        // For a null character, `decode_text` names the cause.
        let mut bytes = if has_bom || bytes.iter().take(2).any(|byte| *byte == 0) {
            config::decode_text(&bytes).map_err(|error| error.to_string())?.into_bytes()
        } else {
            bytes
        };
        if !bytes.contains(&b'\n') {
            bytes.iter_mut().filter(|byte| **byte == b'\r').for_each(|byte| *byte = b'\n');
        }
        let mut start = bytes.len() - bytes.trim_ascii_start().len();
        if bytes[start..].starts_with(b"From ") {
            start += bytes[start..].iter().position(|byte| *byte == b'\n').map_or(0, |end| end + 1);
            if has_another_email(&bytes[start..]) {
                return Err("is a mailbox file with several emails; save each one as a file of its own".to_owned());
            }
        }
        bytes.drain(..start);
        Ok(Self { bytes, is_utf8_throughout: has_bom })
    }
}

/// Extracts the email from an Apple Mail file (.emlx), whose first line is the email's length. Apple's own data follows
/// the email. Any other file is returned unchanged.
fn unwrap_emlx(bytes: Vec<u8>) -> Result<Vec<u8>, String> {
    let Some(line_end) = bytes.iter().position(|byte| *byte == b'\n') else { return Ok(bytes) };
    let Some(length) = str::from_utf8(&bytes[..line_end]).ok().and_then(|line| line.trim().parse::<usize>().ok())
    else {
        return Ok(bytes);
    };
    match bytes[line_end + 1..].split_at_checked(length) {
        Some((email, data)) if data.trim_ascii_start().starts_with(b"<?xml") => Ok(email.to_vec()),
        _ => Err(
            "is an Apple Mail file (.emlx) that was changed: its first line gives another length than its email has"
                .to_owned(),
        ),
    }
}

/// Whether an mbox file has a second email: an empty line, a `From ` line and a header (RFC 4155). Some programs write
/// only the word `From` on that line.
fn has_another_email(mailbox: &[u8]) -> bool {
    let lines: Vec<&[u8]> = mailbox.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii_end).collect();
    lines.windows(3).any(|lines| lines[0].is_empty() && is_from_line(lines[1]) && name(lines[2]).is_some())
}

fn is_from_line(line: &[u8]) -> bool {
    line == b"From" || line.starts_with(b"From ")
}

/// Returns the headers of an email or a part, and its body. In a file, the line between them may have blanks. Fails if
/// an earlier line is not a header, since the text that begins with it could be lost.
pub(super) fn split_headers(text: &[u8]) -> Result<(Vec<u8>, &[u8]), String> {
    let mut headers = Vec::new();
    let mut lines = text.split_inclusive(|byte| *byte == b'\n');
    while let Some(line) = lines.next() {
        if line.trim_ascii().is_empty() {
            if !is_continuation(line) || !header_section_continues(&headers, lines.clone()) {
                break;
            }
        } else if name(line).is_some() || is_continuation(line) {
            headers.extend([line.trim_suffix(b"\r\n"), b"\r\n"].concat());
        } else if !is_from_line(line.trim_prefix(b">")) {
            let line: String = String::from_utf8_lossy(line.trim_ascii_end()).chars().take(60).collect();
            return Err(format!("{line:?} is not a header; there must be an empty line before the text"));
        }
    }
    let body_bytes: usize = lines.map(<[u8]>::len).sum();
    Ok((headers, &text[text.len() - body_bytes..]))
}

/// Returns the header name at the start of the line, or `None` if the line does not begin a header.
fn name(line: &[u8]) -> Option<&str> {
    let name = line.split(|byte| *byte == b':').next().filter(|name| name.len() < line.len())?;
    str::from_utf8(name).ok().map(str::trim_end).filter(|name| !name.is_empty() && !name.contains([' ', '\t']))
}

/// Whether the header section continues after a line of only blanks (RFC 5322, section 4.2). It does if all lines up to
/// the next empty line are headers, and at least one of them is a registered header or an extension (`X-…`). But if
/// they repeat a From or Subject that is already in `before`, they are a quoted email in the body.
fn header_section_continues<'a>(before: &[u8], lines: impl Iterator<Item = &'a [u8]>) -> bool {
    let block: Vec<&[u8]> = lines
        .take(MAX_LOOKAHEAD_LINES)
        .skip_while(|line| is_continuation(line) && line.trim_ascii().is_empty())
        .take_while(|line| !line.trim_ascii().is_empty())
        .filter(|line| !is_continuation(line))
        .collect();
    if !block.iter().all(|line| name(line).is_some()) || !block.iter().any(|line| is_registered_or_extension(line)) {
        return false;
    }

    let has_duplicate = ["From", "Subject"].into_iter().any(|wanted| {
        let is_in_before = before.split(|byte| *byte == b'\n').any(|line| is_header(line, wanted));
        is_in_before && block.iter().any(|line| is_header(line, wanted))
    });
    !has_duplicate
}

/// Whether a line begins a registered header or an extension (`X-…`), which is rare in ordinary text.
fn is_registered_or_extension(line: &[u8]) -> bool {
    match name(line).and_then(HeaderName::parse) {
        Some(HeaderName::Other(name)) => name.to_ascii_lowercase().starts_with("x-"),
        name => name.is_some(),
    }
}
