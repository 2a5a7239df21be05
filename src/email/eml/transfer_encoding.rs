//! Decodes the transfer encodings of the parts of a MIME email.

use mail_parser::Encoding;

/// Decodes a body. Returns `None` if it is not in that encoding.
pub(super) fn decode(body: &[u8], encoding: Encoding) -> Option<Vec<u8>> {
    match encoding {
        Encoding::None => Some(body.to_vec()),
        Encoding::Base64 => decode_base64(body),
        Encoding::QuotedPrintable => {
            let mut encoded = Vec::with_capacity(body.len());
            for line in body.split_inclusive(|byte| *byte == b'\n') {
                escape_equals_signs(&mut encoded, line);
            }
            // The decoder drops blanks at the end of a part, unless a soft line break follows them.
            let last_line = encoded.rsplit(|byte| *byte == b'\n').next().unwrap_or_default();
            if !last_line.trim_ascii_end().ends_with(b"=") {
                encoded.push(b'=');
            }
            Some(Encoding::QuotedPrintable.decode(&encoded).into_owned())
        }
    }
}

/// Appends a line of quoted-printable text, and encodes each stray `=` as `=3D`. A `=` at the end of the line is a soft
/// line break, unless another `=` precedes it.
fn escape_equals_signs(email: &mut Vec<u8>, line: &[u8]) {
    let length = line.trim_ascii_end().len();
    let mut copied = 0;
    for at in memchr::memchr_iter(b'=', line) {
        let is_stray = match &line[at + 1..] {
            [first, second, ..] if first.is_ascii_hexdigit() && second.is_ascii_hexdigit() => false,
            _ => at + 1 < length || line[..at].ends_with(b"="),
        };
        if is_stray {
            email.extend_from_slice(&line[copied..=at]);
            email.extend_from_slice(b"3D");
            copied = at + 1;
        }
    }
    email.extend_from_slice(&line[copied..]);
}

/// Decodes base64, in which blanks may stand anywhere and the padding may be missing.
pub(super) fn decode_base64(body: &[u8]) -> Option<Vec<u8>> {
    decode_strictly(body, Encoding::Base64)
}

/// Like [`decode`], but a stray `=` in quoted-printable is an error.
pub(super) fn decode_strictly(body: &[u8], encoding: Encoding) -> Option<Vec<u8>> {
    let (decoded, is_malformed) = encoding.decode_checked(body);
    (!is_malformed).then(|| decoded.into_owned())
}

/// Decodes the lines between `begin` and `end` (POSIX, `uuencode`). Returns `None` if they are not uuencoded.
pub(super) fn uudecode(body: &[u8]) -> Option<Vec<u8>> {
    let mut lines = body.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii_end);
    lines.find(|line| line.starts_with(b"begin "))?;
    let mut decoded = Vec::new();
    for line in lines.take_while(|line| *line != b"end") {
        // A character stands for six bits, and the first one gives the number of bytes. Mail servers may have removed
        // the spaces at the end, which stand for zeros.
        let bits = |index: usize| line.get(index).map_or(0, |byte| byte.wrapping_sub(b' ') & 63);
        for index in 0..usize::from(bits(0)) {
            let (at, shift) = (1 + index / 3 * 4 + index % 3, 2 * (index % 3));
            decoded.push((bits(at) << (2 + shift)) | (bits(at + 1) >> (4 - shift)));
        }
        // Lines that claim more bytes than they have must not make the email grow.
        if decoded.len() > body.len() || !line.iter().all(|byte| matches!(byte, b' '..=b'`')) {
            return None;
        }
    }
    Some(decoded)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_literal_equals_sign_is_encoded() {
        for (line, expected) in [
            ("a=3Db=\r\n", "a=3Db=\r\n"),
            ("a = 5, class=\"x\"= \n", "a =3D 5, class=3D\"x\"= \n"),
            ("a=1\n", "a=3D1\n"),
            ("===\n", "=3D=3D=3D\n"),
            ("=\n", "=\n"),
        ] {
            let mut encoded = Vec::new();
            escape_equals_signs(&mut encoded, line.as_bytes());
            assert_eq!(String::from_utf8_lossy(&encoded), expected, "{line:?}");
        }
    }

    #[test]
    fn quoted_printable_keeps_stray_equals_signs_and_the_blanks_at_its_end() {
        for (body, expected) in [
            ("a==C3=BC", "a=ü"),
            ("===\r\nb", "===\r\nb"),
            ("a \r\nb \t", "a\r\nb \t"),
            ("a= ", "a"),
            ("a=\r\n ", "a "),
        ] {
            assert_eq!(decode(body.as_bytes(), Encoding::QuotedPrintable), Some(expected.into()), "{body:?}");
        }
    }

    #[test]
    fn base64_is_decoded_whole_without_its_padding() {
        for (body, expected) in [
            ("QUJD\r\nQQ==\r\n", Some("ABCA")),
            ("QUJD\r\nQQ\r\n", Some("ABCA")),
            ("QU JD\tQUI", Some("ABCAB")),
            ("QQ==\r\nQUI=", Some("AAB")),
            ("QUJD\r\n-- footer", None),
        ] {
            assert_eq!(decode_base64(body.as_bytes()), expected.map(Vec::from), "{body:?}");
        }
    }
}
