//! Extracts the email from a file that an editor or a mail program has saved.

use postrider_config as config;

use super::headers;

/// The bytes of an email, prepared for the parser.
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
        let has_bom = [&b"\xef\xbb\xbf"[..], b"\xff\xfe", b"\xfe\xff"].iter().any(|mark| bytes.starts_with(mark));
        // A zero in the first two bytes means UTF-16 without a byte order mark.
        let is_utf8_throughout = has_bom || bytes.iter().take(2).any(|byte| *byte == 0);
        let mut bytes = if is_utf8_throughout {
            config::decode_text(bytes).map_err(|error| error.to_string())?.into_bytes()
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
        Ok(Self { bytes, is_utf8_throughout })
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
    lines.windows(3).any(|lines| lines[0].is_empty() && is_from_line(lines[1]) && headers::name(lines[2]).is_some())
}

fn is_from_line(line: &[u8]) -> bool {
    line == b"From" || line.starts_with(b"From ")
}
