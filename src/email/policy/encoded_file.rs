//! Reads files that are written in base64: all files in JSON, and those that a caller has encoded by mistake.

use base64::{
    Engine, alphabet,
    engine::{
        DecodePaddingMode,
        general_purpose::{GeneralPurpose, GeneralPurposeConfig},
    },
};

use super::{
    DraftAttachment,
    media_type::{has_signature, is_plain_text, type_with_signature},
};
use crate::message::MediaType;

/// Decodes base64 with or without line breaks and padding, in either alphabet (RFC 4648), also in a `data:` URL.
pub fn decode_base64(text: &str) -> Option<Vec<u8>> {
    const ENGINE: GeneralPurpose = GeneralPurpose::new(
        &alphabet::STANDARD,
        GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
    );
    let text = text.split_once(";base64,").map_or(text, |(_, content)| content);
    // Standard base64 without line breaks is decoded directly, without a cleaned copy.
    if let Ok(content) = ENGINE.decode(text) {
        return Some(content);
    }
    let digits: Vec<u8> = text.bytes().filter(|byte| !byte.is_ascii_whitespace()).map(to_standard_alphabet).collect();
    ENGINE.decode(digits).ok()
}

/// The decoded content of a file, if only that has the signature of the file's type.
pub(super) fn decoded_content(file: &DraftAttachment) -> Option<Vec<u8>> {
    let declared = MediaType::parse(&file.content_type).ok();
    let essence = type_with_signature(&file.filename, declared.as_ref())?;
    if !is_plain_text(&file.content) {
        return None;
    }
    decode_base64(str::from_utf8(&file.content).ok()?).filter(|content| has_signature(content, essence))
}

fn to_standard_alphabet(byte: u8) -> u8 {
    match byte {
        b'-' => b'+',
        b'_' => b'/',
        byte => byte,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn base64_is_read_as_people_and_programs_write_it() {
        for text in ["+/8A/w==", "+/8A\n/w==\n", "+/8A\r\n/w", "-_8A_w", "data:image/png;base64,+/8A/w=="] {
            assert_eq!(decode_base64(text).as_deref(), Some(&b"\xfb\xff\0\xff"[..]), "{text:?}");
        }
        for text in ["a", "+/8A/w==x", "ä", "{}"] {
            assert_eq!(decode_base64(text), None, "{text:?}");
        }
    }
}
