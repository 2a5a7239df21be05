//! Email addresses and mailboxes: their syntax, and types whose `Debug` hides the address.

use std::fmt;

use unicode_normalization::UnicodeNormalization;

/// The longest address, in octets (RFC 5321, section 4.5.3.1.3, without the angle brackets of a path). The
/// limit of 64 octets for a local part is left to the provider, since reply tokens exceed it.
const MAX_ADDRESS_BYTES: usize = 254;

/// Replaces an erased address. Nobody can own an address under `.invalid` (RFC 2606, section 2).
pub const ERASED_ADDRESS: &str = "erased@erased.invalid";

/// A valid email address: the local part as given, the domain as lowercase A-labels (ASCII, with Punycode for
/// international names).
///
/// `Debug` masks it, and there is no `Display`, so that it cannot be logged by accident.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct EmailAddress {
    text: String,
    at: usize,
}

/// Why a text is not an email address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AddressError {
    #[error("is empty")]
    Empty,
    #[error("has no \"@\"")]
    NoAt,
    /// There are angle brackets, and perhaps a display name before them.
    #[error("has a name or angle brackets around the address; the name belongs in its own field")]
    AngleBrackets,
    /// There are several addresses, separated by commas or semicolons.
    #[error("has more than one address")]
    Several,
    /// There is white space or an invisible character inside.
    #[error("has white space or an invisible character in it")]
    Space,
    /// The part before the "@" is not a local part (RFC 5321, section 4.1.2).
    #[error("has an invalid local part (what is before the \"@\")")]
    LocalPart,
    /// The part before the "@" has a character that is only allowed in quotation marks.
    #[error("has the character {0} in its local part (what is before the \"@\")")]
    LocalCharacter(char),
    /// The part before the "@" has a dot at an end, or two dots side by side, without quotation marks.
    #[error(
        "has a dot at an end of its local part (what is before the \"@\"), or two side by side; a mailbox that really has \
         this name needs quotation marks, as in \"ada..l\"@example.com"
    )]
    LocalDots,
    /// The part after the "@" is an IP address in brackets. RFC 5321 allows that, but no provider delivers there.
    #[error("has an IP address for a domain, which is not accepted")]
    AddressLiteral,
    /// The part after the "@" is not a domain name.
    #[error("has an invalid domain (what is after the \"@\")")]
    Domain,
    /// The part after the "@" has a character that is not allowed in domain names.
    #[error("has the character {0} in its domain (what is after the \"@\")")]
    DomainCharacter(char),
    /// The part after the "@" is a single label other than `localhost`.
    #[error("has a domain without a dot")]
    SingleLabel,
    /// The address is longer than 254 octets (RFC 5321, section 4.5.3.1.3).
    #[error("is longer than 254 bytes")]
    TooLong,
}

impl EmailAddress {
    /// Parses `local@domain` (RFC 5321, section 4.1.2, with the non-ASCII characters that RFC 6531 allows).
    ///
    /// The domain is converted to lowercase A-labels. Domains that IDNA does not allow are refused, and so are
    /// underscores, IP addresses and single labels other than `localhost`. The local part is a dot-atom or a quoted
    /// string. It is kept as given, except that it is normalized to NFC and loses quotes that it does not need, so that
    /// each mailbox has one form. A non-ASCII local part needs SMTPUTF8. White space and invisible characters at the
    /// ends, often copied from web pages and tables, are removed.
    pub fn parse(text: &str) -> Result<Self, AddressError> {
        let text = text.trim_matches(is_space_or_invisible);
        Self::parse_trimmed(text).map_err(|error| refine_error(text, error))
    }

    fn parse_trimmed(text: &str) -> Result<Self, AddressError> {
        if text.is_empty() {
            return Err(AddressError::Empty);
        }
        // A domain cannot contain an "@", but a quoted local part can.
        let (local, domain) = text.rsplit_once('@').ok_or(AddressError::NoAt)?;
        // Refuse very long input before doing further work. Normalization can shorten the text, so this first limit is
        // four times the real one, which is checked afterwards.
        if text.len() > 4 * MAX_ADDRESS_BYTES {
            return Err(AddressError::TooLong);
        }
        let local = parse_local(local)?;
        let domain = parse_domain(domain)?;
        if local.len() + 1 + domain.len() > MAX_ADDRESS_BYTES {
            return Err(AddressError::TooLong);
        }
        Ok(Self { at: local.len(), text: format!("{local}@{domain}") })
    }

    /// The local part: everything before the last "@".
    pub fn local(&self) -> &str {
        &self.text[..self.at]
    }

    /// The part after the "@": lowercase ASCII.
    pub fn domain(&self) -> &str {
        &self.text[self.at + 1..]
    }

    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// The form in which addresses are compared: see [`address_key`].
    pub fn key(&self) -> String {
        address_key(&self.text)
    }

    /// Whether a provider without SMTPUTF8 (RFC 6531) can deliver to it.
    pub fn is_ascii(&self) -> bool {
        self.text.is_ascii()
    }
}

impl fmt::Debug for EmailAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("EmailAddress(…)")
    }
}

/// The key by which addresses are compared: two addresses are the same if their keys are equal. `address` has the form
/// of [`EmailAddress::as_str`].
///
/// Keys are stored, in the suppression list and in hashes, so this function must not change between versions. SQL
/// statements compare addresses with the patterns of `store/address_pattern.rs`, which are derived from it.
pub fn address_key(address: &str) -> String {
    address.to_lowercase()
}

/// An address with an optional display name.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Mailbox {
    /// The display name, such as `Ada Lovelace`, without quotes or encoding.
    pub name: Option<String>,
    pub address: EmailAddress,
}

impl fmt::Debug for Mailbox {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Mailbox(…)")
    }
}

/// Replaces a general error by a more helpful one, where the mistake is clear.
fn refine_error(text: &str, error: AddressError) -> AddressError {
    match error {
        AddressError::LocalPart | AddressError::Domain if text.ends_with('>') && text.contains('<') => {
            AddressError::AngleBrackets
        }
        AddressError::LocalPart | AddressError::Domain
            if text.split([',', ';']).filter(|part| part.contains('@')).count() > 1 =>
        {
            AddressError::Several
        }
        AddressError::LocalPart | AddressError::Domain if text.contains(is_space_or_invisible) => AddressError::Space,
        error => character_error(text, error).unwrap_or(error),
    }
}

/// The error that names the invalid character, if there is one.
fn character_error(text: &str, error: AddressError) -> Option<AddressError> {
    let (local, domain) = text.rsplit_once('@')?;
    let is_quoted = local.len() > 1 && local.starts_with('"') && local.ends_with('"');
    match error {
        AddressError::LocalPart if !is_quoted => {
            if let Some(character) = find_invalid(local, is_atext) {
                return Some(AddressError::LocalCharacter(character));
            }
            let has_only_misplaced_dots = local.contains(is_atext) && local.chars().all(|c| c == '.' || is_atext(c));
            has_only_misplaced_dots.then_some(AddressError::LocalDots)
        }
        AddressError::Domain => {
            find_invalid(domain, |c| c.is_ascii_alphanumeric() || c == '-').map(AddressError::DomainCharacter)
        }
        _ => None,
    }
}

/// The first printable ASCII character, other than a dot, that is not allowed.
fn find_invalid(part: &str, is_allowed: fn(char) -> bool) -> Option<char> {
    part.chars().find(|&c| c.is_ascii_graphic() && c != '.' && !is_allowed(c))
}

fn parse_local(text: &str) -> Result<String, AddressError> {
    // ASCII is always in normal form.
    let local: String = if text.is_ascii() { text.to_owned() } else { text.nfc().collect() };
    let quoted = local.strip_circumfix('"', '"');
    match quoted {
        Some(inside) => requote(inside),
        None if is_dot_atom(&local) => Ok(local),
        None => Err(AddressError::LocalPart),
    }
}

/// Normalizes the inside of a quoted string: without quotes if it needs none, otherwise with only the necessary
/// backslashes.
fn requote(inside: &str) -> Result<String, AddressError> {
    let mut unescaped = String::with_capacity(inside.len());
    let mut chars = inside.chars();
    while let Some(c) = chars.next() {
        let c = match c {
            '\\' => chars.next().filter(char::is_ascii).ok_or(AddressError::LocalPart)?,
            '"' => return Err(AddressError::LocalPart),
            c => c,
        };
        if c != ' ' && !c.is_ascii_graphic() && !is_visible_non_ascii(c) {
            return Err(AddressError::LocalPart);
        }
        unescaped.push(c);
    }
    if is_dot_atom(&unescaped) {
        return Ok(unescaped);
    }
    Ok(quoted(&unescaped))
}

/// The text as a quoted string (RFC 5322, section 3.2.4), with quotes and backslashes escaped.
pub fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
}

fn is_atext(c: char) -> bool {
    c.is_ascii_alphanumeric() || "!#$%&'*+-/=?^_`{|}~".contains(c) || is_visible_non_ascii(c)
}

fn is_dot_atom(text: &str) -> bool {
    text.split('.').all(|atom| !atom.is_empty() && atom.chars().all(is_atext))
}

/// Whether a non-ASCII character is allowed in a local part. Invisible ones (spaces, joiners, direction marks, private
/// use) are not: they would make two different addresses look the same.
fn is_visible_non_ascii(c: char) -> bool {
    let is_invisible = matches!(c,
        '\u{ad}' | '\u{34f}' | '\u{61c}' | '\u{115f}'..='\u{1160}' | '\u{17b4}'..='\u{17b5}' | '\u{180b}'..='\u{180f}'
        | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{3164}'
        | '\u{e000}'..='\u{f8ff}' | '\u{fe00}'..='\u{fe0f}' | '\u{feff}' | '\u{ffa0}' | '\u{fff0}'..='\u{ffff}'
        | '\u{e0000}'..='\u{10ffff}');
    !c.is_ascii() && !c.is_control() && !c.is_whitespace() && !is_invisible
}

/// Whether a character is white space or invisible.
fn is_space_or_invisible(c: char) -> bool {
    c.is_whitespace() || (!c.is_ascii() && !is_visible_non_ascii(c))
}

fn parse_domain(text: &str) -> Result<String, AddressError> {
    if text.starts_with('[') {
        return Err(AddressError::AddressLiteral);
    }
    // IDNA would drop invisible characters, but they are a mistake or an attempt to deceive. The two joiners are left
    // to IDNA, which allows them in scripts that need them.
    if !text.chars().all(|c| c.is_ascii() || is_joiner(c) || is_visible_non_ascii(c)) {
        return Err(AddressError::Domain);
    }
    let domain = idna::domain_to_ascii_strict(text).map_err(|_| AddressError::Domain)?;
    let Some((_, last)) = domain.rsplit_once('.') else {
        return if domain == "localhost" { Ok(domain) } else { Err(AddressError::SingleLabel) };
    };
    // No top-level domain is numeric (RFC 3696, section 2): this is an IP address without brackets.
    if last.bytes().all(|b| b.is_ascii_digit()) { Err(AddressError::AddressLiteral) } else { Ok(domain) }
}

fn is_joiner(c: char) -> bool {
    matches!(c, '\u{200c}' | '\u{200d}')
}

/// Whether a text has an at sign, plain or escaped as in a URL, HTML or JSON. Callers mask these texts as they would
/// mask an address.
pub fn may_hold_address(text: &str) -> bool {
    ["@", "%40", "&#64;", "\\u0040"].iter().any(|sign| text.contains(sign))
}

#[cfg(test)]
mod tests;
