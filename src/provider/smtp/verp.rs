//! Variable envelope return paths (VERP): an envelope sender that identifies the message when a bounce is sent to it.
//!
//! The form is `MAILBOX+<ID><MAC>@DOMAIN`. The ID and the MAC are in hexadecimal, since some servers change the case of
//! addresses. The MAC (message authentication code) is a truncated HMAC of the message ID and the first recipient.
//! Every recipient can read the return path. If the MAC covered only the ID, a recipient could use it to forge a bounce
//! for any address.

use lettre::Address;
use postrider_config::ProviderEvents;
use postrider_email::message::{EmailAddress, Message, MessageId};
use ring::hmac;
use subtle::ConstantTimeEq as _;

use crate::events::authentication::hmac_keys;

type Mac = [u8; 8];

/// Writes and verifies the return paths of one provider.
pub(crate) struct Verp {
    mailbox: String,
    domain: String,
    keys: Vec<hmac::Key>,
}

/// The contents of a return path, not yet verified.
pub(super) struct ReturnPath {
    pub(super) id: MessageId,
    mac: Mac,
}

impl Verp {
    /// `None` if the settings have no bounce address.
    pub(crate) fn new(settings: &ProviderEvents) -> Option<Self> {
        let (mailbox, domain) = settings.bounce_address.as_ref()?.split_once('@')?;
        Some(Self { mailbox: mailbox.to_owned(), domain: domain.to_owned(), keys: hmac_keys(settings) })
    }

    /// The envelope sender of the message.
    pub(crate) fn sender(&self, message: &Message) -> Option<Address> {
        let (_, first) = message.email.recipients().next()?;
        let mac = hex::encode(mac(self.keys.first()?, message.id, &first.address));
        Address::new(format!("{}+{}{mac}", self.mailbox, message.id.as_uuid().simple()), &self.domain).ok()
    }

    /// Whether we wrote this return path for an email to this recipient.
    pub(super) fn verifies(&self, path: &ReturnPath, recipient: &EmailAddress) -> bool {
        self.keys.iter().any(|key| mac(key, path.id, recipient)[..].ct_eq(&path.mac).into())
    }
}

impl ReturnPath {
    /// Finds a return path in the value of a header.
    pub(super) fn find(value: &str) -> Option<Self> {
        let (_, extension) = value.rsplit_once('@')?.0.rsplit_once('+')?;
        // The ID is a UUID of 32 hexadecimal digits. The local part of the address may be quoted.
        let (id, mac) = extension.trim_end_matches('"').split_at_checked(32)?;
        Some(Self { id: id.parse().ok()?, mac: hex::decode(mac).ok()?.try_into().ok()? })
    }
}

fn mac(key: &hmac::Key, id: MessageId, recipient: &EmailAddress) -> Mac {
    let tag = hmac::sign(key, format!("verp {id} {}", recipient.key()).as_bytes());
    std::array::from_fn(|index| tag.as_ref()[index])
}
