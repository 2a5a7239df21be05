//! Validates the text that an operator has entered. In each function, `field` is the name that an error uses for the
//! input. For optional inputs, empty text means "not given".

use postrider_config::is_client_name;
use postrider_email::message::{ClientId, EmailAddress};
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

/// Normalizes a domain in the same way as the domain of an email address, by parsing a dummy address.
pub fn domain(field: &str, text: &str) -> Result<Option<String>, Error> {
    if text.is_empty() {
        return Ok(None);
    }
    match EmailAddress::parse(&format!("a@{}", text.trim_start_matches('@'))) {
        Ok(address) => Ok(Some(address.domain().to_owned())),
        Err(_) => Err(Error::invalid(field, "is not a domain name")),
    }
}

/// Normalizes an address or a domain. Only for an address does the result contain an `@`.
pub(super) fn address_or_domain(field: &str, text: &str) -> Result<Option<String>, Error> {
    if text.trim_start_matches('@').contains('@') {
        return Ok(Some(address(field, text)?.as_str().to_owned()));
    }
    domain(field, text)
}

pub fn client(field: &str, name: &str) -> Result<Option<ClientId>, Error> {
    match name {
        "" => Ok(None),
        name if is_client_name(name) => Ok(Some(ClientId::new(name))),
        _ => Err(Error::invalid(field, "is not the name of a client")),
    }
}
