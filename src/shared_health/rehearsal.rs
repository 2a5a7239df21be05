//! The result of a *rehearsal*: when an email has been sent, its chain is asked whether another provider would have
//! taken it.

use postrider_email::{delivery::ProviderName, message::MessageId};
use postrider_primitives::sha256;
use time::OffsetDateTime;

/// Whether one email had a backup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Rehearsal {
    Ready,
    /// A backup would have sent it after a minor repair.
    Repaired,
    NoBackup(Box<MissingBackup>),
}

/// Why an email had no backup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MissingBackup {
    pub message: MessageId,
    pub sent_at: OffsetDateTime,
    /// The first of the other providers that were on.
    pub provider: ProviderName,
    /// Completes a sentence that begins with the provider's name. It has no address.
    pub reason: String,
    /// Set if the reason is the state of the provider's account, so that a later check can show that it is corrected.
    pub sender: Option<HashedSender>,
}

/// A sender, without its address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HashedSender {
    pub domain: String,
    /// See [`sender_hash`].
    pub hash: u32,
}

/// A short hash of an address in lowercase. It tells a few senders apart, and identifies none. It is stored, so
/// every version must compute the same value.
pub fn sender_hash(address: &str) -> u32 {
    let [a, b, c, d, ..] = sha256::hash(address);
    u32::from_be_bytes([a, b, c, d])
}
