//! Validates the text that an operator has entered. In each function, `field` is the name that an error uses for the
//! input. For optional inputs, empty text means "not given".

use postrider_email::{
    filter::{parse_client, parse_domain},
    message::{ClientId, EmailAddress},
};
use postrider_store::SuppressionFilter;

use super::Error;

/// Parses the text conditions of a suppression filter.
pub fn suppression_filter(address: &str, domain: &str, client: &str) -> Result<SuppressionFilter, Error> {
    let address = if address.is_empty() { None } else { Some(self::address("filter.address", address)?) };
    Ok(SuppressionFilter {
        address,
        domain: self::domain("filter.domain", domain)?,
        client: self::client("filter.client", client)?,
        ..SuppressionFilter::default()
    })
}

/// Validates the ID with which the entries of one import to the suppression list are tagged.
pub fn import_id(field: &str, text: &str) -> Result<Option<String>, Error> {
    if text.len() > 64 || !text.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        return Err(Error::invalid(field, "is not up to 64 letters and digits"));
    }
    Ok((!text.is_empty()).then(|| text.to_owned()))
}

pub fn address(field: &str, text: &str) -> Result<EmailAddress, Error> {
    EmailAddress::parse(text).map_err(|error| Error::invalid(field, error.to_string()))
}

/// Why an address that [has a wildcard](has_wildcard) is refused.
pub(crate) const WILDCARD: &str = "has a *, which is not a wildcard; give each whole address";

/// `*@example.org` is a valid address. It would match nobody, and the operator would think that it covers the domain.
pub(crate) fn has_wildcard(address: &EmailAddress) -> bool {
    address.as_str().starts_with('*') || address.as_str().contains("*@")
}

/// The address in `Name <address>`, as people paste it from an email. Any other text stays as it is.
pub fn without_name(text: &str) -> &str {
    let parts = text.trim_end().strip_suffix('>').and_then(|text| text.split_once('<'));
    parts.filter(|(name, address)| !name.contains('@') || name.contains(address)).map_or(text, |(_, address)| address)
}

pub fn domain(field: &str, text: &str) -> Result<Option<String>, Error> {
    if text.is_empty() {
        return Ok(None);
    }
    parse_domain(text).map(Some).map_err(|cause| Error::invalid(field, cause))
}

pub fn client(field: &str, name: &str) -> Result<Option<ClientId>, Error> {
    if name.is_empty() {
        return Ok(None);
    }
    parse_client(name).map(Some).map_err(|cause| Error::invalid(field, cause))
}
