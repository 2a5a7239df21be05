//! What a provider's admission and health need to know about the message of a call.

use std::hash::{DefaultHasher, Hash, Hasher};

use postrider_email::message::{ClientId, EmailAddress, Message, MessageId, Priority, Urgency};

/// The facts about a message that decide whether a provider admits a call for it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CallContext<'a> {
    pub(crate) message: Option<MessageId>,
    /// `None` ignores refused senders.
    pub(crate) sender: Option<Sender<'a>>,
    /// The client of the message; `None` if only availability is checked.
    pub(crate) client: Option<&'a ClientId>,
    pub(crate) priority: Priority,
    /// How many recipients must fit into the plan limits; 1 if the number is not known.
    pub(crate) recipients: u64,
    /// Whether the last fifth of each plan limit is kept from the message: see
    /// [`Chain::keeps_reserve`](crate::Chain::keeps_reserve).
    pub(crate) leaves_reserve: bool,
    /// Whether only its weight puts the provider before one with a greater weight. The call then gets half of each plan
    /// limit, so that the rest is there in an outage.
    pub(crate) gets_half_of_plan: bool,
    /// Whether this provider is to be tried again before any other, because it may already have the message.
    pub(crate) is_retry: bool,
    pub(crate) urgency: Urgency,
    /// Whether the message is to find out if a gateway still answers with JSON of its own.
    pub(crate) is_gateway_probe: bool,
    pub(crate) content_bytes: u64,
    /// Whether the message stops waiting for our own limits if the provider turns out to be failing.
    pub(crate) has_alternative: bool,
    /// Whether another provider of the chain could send the message, at present or later.
    pub(crate) has_backup: bool,
    /// Whether the message's round has already made an attempt at this provider.
    pub(crate) was_tried: bool,
}

impl<'a> CallContext<'a> {
    /// The context of a first call for any message. It ignores refused senders.
    pub(crate) const ANY_MESSAGE: Self = Self {
        message: None,
        sender: None,
        client: None,
        priority: Priority::Normal,
        recipients: 1,
        leaves_reserve: false,
        gets_half_of_plan: false,
        is_retry: false,
        urgency: Urgency::Ordinary,
        is_gateway_probe: false,
        content_bytes: 0,
        has_alternative: false,
        has_backup: false,
        was_tried: false,
    };

    /// The context of the first call for this message.
    pub(crate) fn for_message(message: &'a Message) -> Self {
        Self {
            message: Some(message.id),
            sender: Some(Sender::new(&message.email.from.address)),
            client: Some(&message.client),
            priority: message.priority,
            content_bytes: message.email.content_bytes(),
            ..Self::ANY_MESSAGE
        }
    }

    pub(crate) fn is_urgent(self) -> bool {
        self.urgency >= Urgency::Urgent
    }

    pub(crate) fn is_awaited(self) -> bool {
        self.urgency == Urgency::Awaited
    }
}

/// The From address of a call.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sender<'a> {
    pub(crate) domain: &'a str,
    /// A short hash of the address in lowercase; `None` stands for all addresses of the domain.
    pub(crate) hash: Option<u32>,
}

/// A [`Sender`] that outlives its message.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct OwnedSender {
    pub(crate) domain: String,
    pub(crate) hash: Option<u32>,
}

impl<'a> Sender<'a> {
    pub(crate) fn new(address: &'a EmailAddress) -> Self {
        Self { domain: address.domain(), hash: Some(short_hash(&address.as_str().to_ascii_lowercase())) }
    }

    pub(crate) fn whole_domain(domain: &'a str) -> Self {
        Self { domain, hash: None }
    }

    /// Whether it is this address, which is in lowercase.
    pub(crate) fn is(self, address: &str) -> bool {
        self.hash == Some(short_hash(address))
    }

    pub(crate) fn into_owned(self) -> OwnedSender {
        OwnedSender { domain: self.domain.to_owned(), hash: self.hash }
    }
}

impl OwnedSender {
    pub(crate) fn as_sender(&self) -> Sender<'_> {
        Sender { domain: &self.domain, hash: self.hash }
    }
}

/// Block reasons store this hash, so it must not change, although rehearsals store another one.
/// Processes that disagree on it keep unblocking each other's messages.
fn short_hash(address: &str) -> u32 {
    let mut hasher = DefaultHasher::new();
    address.hash(&mut hasher);
    hasher.finish() as u32
}

#[cfg(test)]
mod tests {
    use super::*;

    /// This also fails if Rust changes its default hasher, which is SipHash-1-3 with a key of zeros.
    #[test]
    fn a_sender_has_the_hash_that_released_versions_store() {
        let address = EmailAddress::parse("Shop@example.com").unwrap();
        assert_eq!(Sender::new(&address).hash, Some(107_902_249));
    }
}
