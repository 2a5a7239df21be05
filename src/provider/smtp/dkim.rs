//! DKIM signatures (RFC 6376, and RFC 8463 for Ed25519), with relaxed canonicalization of headers and body (RFC 6376,
//! sections 3.4.2 and 3.4.4).
//!
//! This module builds the text to sign, and rustls signs it with `ring`. Two crates could do both, but do not fit:
//!
//! - lettre 0.11 signs only a `Message` from its own builder. We sign finished bytes, such as a caller's MIME email.
//! - `mail-auth` 0.17 also verifies, and does not compile without a DNS client. It cannot use `ring`, so it would add a
//!   second implementation of RSA and Ed25519 as well.

use std::collections::{BTreeMap, BTreeSet};

use base64::{Engine, prelude::BASE64_STANDARD};
use memchr::{memchr, memchr2_iter};
use postrider_config as config;
use postrider_email::message::{EmailAddress, header_section};
use postrider_net::outbound::{SettingsError, tls::bad_pem};
use postrider_primitives::{domain::is_within, named_enum, sha256};
use rustls::{
    SignatureAlgorithm, SignatureScheme,
    crypto::ring::sign::any_supported_type,
    sign::{Signer, SigningKey},
};
use time::OffsetDateTime;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Field<'a> {
    name: &'a [u8],
    /// The text after the colon, including continuation lines, without the last line end.
    value: &'a [u8],
}

impl Field<'_> {
    fn has_name(&self, name: &str) -> bool {
        self.name.eq_ignore_ascii_case(name.as_bytes())
    }
}

/// The header and the body of a message, without the empty line between them.
fn split(content: &[u8]) -> (&[u8], &[u8]) {
    let end = header_section::find(content).len();
    // `end` is the position of CRLF CRLF. The first CRLF ends the header's last line; the second is the empty line.
    if end == content.len() { (content, &[]) } else { (&content[..end + 2], &content[end + 4..]) }
}

/// The fields of a header, in order. A line that begins with white space continues the field before it.
fn fields(header: &[u8]) -> Vec<Field<'_>> {
    let mut fields = Vec::new();
    for field in header_section::fields(header) {
        let field = field.trim_suffix(b"\r\n");
        if let Some(colon) = memchr(b':', field) {
            fields.push(Field { name: field[..colon].trim_ascii_end(), value: &field[colon + 1..] });
        }
    }
    fields
}

/// Appends the field in canonical form, without a line end.
fn write_relaxed(field: &Field<'_>, out: &mut Vec<u8>) {
    out.extend(field.name.to_ascii_lowercase());
    out.push(b':');
    let unfolded = field.value.iter().filter(|byte| !matches!(byte, b'\r' | b'\n'));
    collapse_whitespace(unfolded.skip_while(|byte| matches!(byte, b' ' | b'\t')), out);
}

/// Appends the text with one space for each run of white space, and none at the end.
fn collapse_whitespace<'a>(text: impl Iterator<Item = &'a u8>, out: &mut Vec<u8>) {
    for &byte in text {
        match byte {
            b' ' | b'\t' if out.ends_with(b" ") => {}
            b' ' | b'\t' => out.push(b' '),
            _ => out.push(byte),
        }
    }
    if out.ends_with(b" ") {
        out.pop();
    }
}

/// The SHA-256 of the body in canonical form. Most of a body has that form already, and is hashed without a copy.
fn body_hash(body: &[u8]) -> [u8; 32] {
    let body = without_blank_end(body);
    let mut hash = sha256::Hasher::default();
    let mut hashed = 0;
    for at in memchr2_iter(b' ', b'\t', body) {
        // A run of white space becomes one space, or none at the end of a line.
        let replacement = match &body[at..] {
            [_, b' ' | b'\t', ..] | [_, b'\r', b'\n', ..] => "",
            [b'\t', ..] => " ",
            _ => continue,
        };
        hash.update(&body[hashed..at]);
        hash.update(replacement);
        hashed = at + 1;
    }
    if !body.is_empty() {
        hash.update(&body[hashed..]);
        hash.update("\r\n");
    }
    hash.finish()
}

/// The body without the white space and the line ends at its end.
fn without_blank_end(mut body: &[u8]) -> &[u8] {
    while let [rest @ .., b' ' | b'\t'] | [rest @ .., b'\r', b'\n'] = body {
        body = rest;
    }
    body
}

/// The header fields to oversign: the signature lists each once more than it occurs. The signature then breaks if
/// someone adds another such field (RFC 6376, section 8.15). Otherwise an attacker could add a second From, which mail
/// programs might show instead of the signed one.
const OVERSIGNED_HEADERS: [&str; 6] = ["from", "to", "cc", "reply-to", "subject", "date"];

/// The line length, in characters, at which the list of field names and the base64 signature are folded.
const MAX_LINE_CHARS: usize = 72;

pub(super) struct Keys(Vec<Key>);

struct Key {
    domain: String,
    selector: String,
    /// The lowercase names of the header fields to sign.
    signed_headers: BTreeSet<String>,
    algorithm: Algorithm,
    signer: Box<dyn Signer>,
}

named_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    enum Algorithm {
        RsaSha256 = "rsa-sha256",
        Ed25519Sha256 = "ed25519-sha256",
    }
}

impl Keys {
    pub(super) fn read(settings: &BTreeMap<String, config::Dkim>) -> Result<Self, SettingsError> {
        settings.iter().map(|(name, dkim)| Key::read(name, dkim)).collect::<Result<_, _>>().map(Self)
    }

    /// Returns the DKIM-Signature fields to prepend to a rendered message. Each key signs if its domain is the sender's
    /// domain or a parent of it. The result depends only on the arguments.
    pub(super) fn sign(
        &self,
        sender: &EmailAddress,
        at: OffsetDateTime,
        content: &[u8],
    ) -> Result<String, rustls::Error> {
        let aligned: Vec<&Key> = self.0.iter().filter(|key| key.is_aligned_with(sender.domain())).collect();
        if aligned.is_empty() {
            return Ok(String::new());
        }
        let (header, body) = split(content);
        let fields = fields(header);
        let body_hash = BASE64_STANDARD.encode(body_hash(body));
        aligned.into_iter().map(|key| key.sign(at, &fields, &body_hash)).collect()
    }
}

impl Key {
    fn read(name: &str, settings: &config::Dkim) -> Result<Self, SettingsError> {
        let setting = format!("dkim.{name}.key_file");
        let key = config::read_private_key(&settings.key_file);
        let key = key.map_err(|reason| bad_pem(&setting, &settings.key_file, &reason))?;
        let Some((algorithm, signer)) = any_supported_type(&key).ok().and_then(|key| signer_for(&*key)) else {
            return Err(SettingsError::new(
                settings.key_file.setting(&setting),
                "expected an RSA key of at least 2048 bits, or an Ed25519 key",
            ));
        };
        Ok(Self {
            domain: settings.domain.trim_end_matches('.').to_ascii_lowercase(),
            selector: settings.selector.clone(),
            signed_headers: settings.headers.iter().map(|name| name.to_ascii_lowercase()).collect(),
            algorithm,
            signer,
        })
    }

    /// Whether the sender's domain is the key's domain or a subdomain of it, so that the signature is aligned (RFC
    /// 7489, section 3.1.1).
    fn is_aligned_with(&self, domain: &str) -> bool {
        is_within(&domain.to_ascii_lowercase(), &self.domain)
    }

    fn sign(&self, at: OffsetDateTime, fields: &[Field<'_>], body_hash: &str) -> Result<String, rustls::Error> {
        let signed = self.fields_to_sign(fields);
        let names: Vec<&str> = signed.iter().map(|(name, _)| name.as_str()).collect();
        let unsigned = format!(
            "DKIM-Signature: v=1; a={algorithm}; c=relaxed/relaxed; d={domain};\r\n s={selector}; t={time};\r\n \
             h={names};\r\n bh={body_hash};\r\n b=",
            algorithm = self.algorithm.as_str(),
            domain = self.domain,
            selector = self.selector,
            time = at.unix_timestamp(),
            names = fold_list(&names),
        );
        let mut hashed = Vec::new();
        for field in signed.iter().filter_map(|(_, field)| *field) {
            write_relaxed(field, &mut hashed);
            hashed.extend_from_slice(b"\r\n");
        }
        // The signature field itself, with an empty signature and without a line end.
        for field in self::fields(unsigned.as_bytes()) {
            write_relaxed(&field, &mut hashed);
        }

        let signature = match self.algorithm {
            Algorithm::RsaSha256 => self.signer.sign(&hashed),
            // Ed25519 signs the hash (RFC 8463, section 3).
            Algorithm::Ed25519Sha256 => self.signer.sign(&sha256::hash(&hashed)),
        };
        let signature = BASE64_STANDARD.encode(signature?);
        Ok(format!("{unsigned}{}\r\n", fold_text(&signature)))
    }

    /// The fields to sign with their names, in hashing order. Fields of the same name go from last to first (RFC 6376,
    /// section 5.4.2). `None` is the extra entry that oversigns a field of [`OVERSIGNED_HEADERS`].
    fn fields_to_sign<'a>(&self, fields: &'a [Field<'a>]) -> Vec<(String, Option<&'a Field<'a>>)> {
        let mut chosen = Vec::new();
        for name in &self.signed_headers {
            let mut occurrences: Vec<_> = fields.iter().filter(|field| field.has_name(name)).map(Some).collect();
            occurrences.reverse();
            if OVERSIGNED_HEADERS.contains(&name.as_str()) {
                occurrences.push(None);
            }
            chosen.extend(occurrences.into_iter().map(|field| (name.clone(), field)));
        }
        chosen
    }
}

/// The algorithm and the signer of a key, if DKIM supports its type.
fn signer_for(key: &dyn SigningKey) -> Option<(Algorithm, Box<dyn Signer>)> {
    let (algorithm, scheme) = match key.algorithm() {
        SignatureAlgorithm::RSA => (Algorithm::RsaSha256, SignatureScheme::RSA_PKCS1_SHA256),
        SignatureAlgorithm::ED25519 => (Algorithm::Ed25519Sha256, SignatureScheme::ED25519),
        _ => return None,
    };
    key.choose_scheme(&[scheme]).map(|signer| (algorithm, signer))
}

/// Joins the names with colons, in lines of limited length.
fn fold_list(names: &[&str]) -> String {
    let (mut folded, mut length) = (String::new(), 0);
    for (index, name) in names.iter().enumerate() {
        if index > 0 {
            folded.push(':');
            length += 1;
        }
        if length + name.len() > MAX_LINE_CHARS {
            folded.push_str("\r\n  ");
            length = 0;
        }
        folded.push_str(name);
        length += name.len();
    }
    folded
}

/// Splits base64 into lines of limited length.
fn fold_text(text: &str) -> String {
    let lines: Vec<&str> =
        text.as_bytes().chunks(MAX_LINE_CHARS).filter_map(|line| std::str::from_utf8(line).ok()).collect();
    lines.join("\r\n  ")
}

#[cfg(test)]
mod tests;
