//! Links to the page of an address.

use maud::{Html, html};
use postrider_email::message::{ERASED_ADDRESS, EmailAddress};

use crate::parameters::link;

/// The relative URL of the page of an address.
pub(crate) fn url(address: &str) -> String {
    link("address", &[("address", address)])
}

/// An address as a link to its page. An invalid address has no page, and neither has the placeholder for an erased
/// address. Both are shown as plain text.
pub(crate) fn link_to(address: &str) -> Html {
    let has_page = address != ERASED_ADDRESS && EmailAddress::parse(address).is_ok();
    html! { @if has_page { a.address href=(url(address)) title=(address) { (address) } } @else { (address) } }
}
