//! Words what each display of an email leads with: its result and one reason.

use std::fmt;

use postrider_email::message::{ERASED_ADDRESS, EmailAddress};
use postrider_store::MessageStatus;

use super::{Disclosure, EmailResult, MessageResult};

/// A result and one reason, as in "NOT_ARRIVED: the mailbox is full (recipient bob@example.org)". No `Debug`, since
/// it has an address.
#[derive(Clone, Copy)]
pub struct Headline<'a> {
    pub result: EmailResult,
    /// Empty if nothing has gone wrong.
    pub reason: &'a str,
    /// The recipient whose reason it is; `None` if it must not be shown, or is shown anyway.
    pub address: Option<&'a str>,
}

impl<'a> Headline<'a> {
    /// The headline of a whole email. If a copy decides, the address is that of the copy.
    pub fn of(message: &'a MessageStatus, result: &'a MessageResult) -> Self {
        let address =
            result.deciding.map(|index| result.recipients[index].copy_address().unwrap_or(&message.recipients[index]));
        Self { result: result.result, reason: result.reason, address: address.map(EmailAddress::as_str) }
    }

    /// Leaves out the address, unless it may be disclosed.
    #[must_use]
    pub fn disclosed(self, disclosure: Disclosure) -> Self {
        Self { address: self.address.filter(|_| disclosure == Disclosure::Full), ..self }
    }

    /// What follows the result: the reason and its recipient. Empty if nothing has gone wrong. A bare address would be
    /// taken for the sender, if the reason mentions one.
    pub fn why(&self) -> String {
        match self.address.filter(|address| !self.reason.is_empty() && *address != ERASED_ADDRESS) {
            Some(address) => format!("{} (recipient {address})", self.reason),
            None => self.reason.to_owned(),
        }
    }
}

impl fmt::Display for Headline<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let separator = if self.reason.is_empty() { "" } else { ": " };
        write!(f, "{}{separator}{}", self.result.as_str(), self.why())
    }
}
