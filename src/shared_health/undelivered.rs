//! The addresses to which a provider has recently not delivered an email. Later emails to such an address ask that
//! provider last, so that a person who asks for another code gets it through the backup.
//!
//! Each process that sends keeps its own set, and only in memory. An address is in it as a hash with a random key.
//!
//! At public mailbox providers, spellings that reach the same mailbox count as one address.

use std::{
    cmp::Reverse,
    collections::{HashMap, HashSet},
    hash::{BuildHasher, RandomState},
    sync::Arc,
    time::Duration,
};

use parking_lot::Mutex;
use postrider_email::delivery::EventCause;
use time::OffsetDateTime;
use uuid::Uuid;

use super::demotion::mailbox_of;

/// How long an undelivered email moves later ones.
pub const REMEMBERED_FOR: Duration = Duration::from_mins(30);

/// The maximum number of entries, of all providers together.
pub const MAX_ADDRESSES: usize = 20_000;

/// The latest undelivered email of each provider and address. Clones share the set.
#[derive(Clone, Default)]
pub struct UndeliveredAddresses {
    hasher: RandomState,
    entries: Arc<Mutex<HashMap<u64, UndeliveredEmail>>>,
}

/// An email that a provider has accepted and not delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UndeliveredEmail {
    pub message_id: Uuid,
    /// When its event arrived or, without a cause, when the provider accepted it.
    pub at: OffsetDateTime,
    /// The cause of its bounce or delay; `None` if the provider is silent about it.
    pub cause: Option<EventCause>,
}

impl UndeliveredAddresses {
    pub fn is_empty(&self) -> bool {
        self.entries.lock().is_empty()
    }

    /// The latest email to this address that the provider has not delivered, if it is recent.
    pub fn get(&self, provider: &str, address: &str, now: OffsetDateTime) -> Option<UndeliveredEmail> {
        let key = self.key(provider, address);
        let email = *self.entries.lock().get(&key)?;
        (now < email.at + REMEMBERED_FOR).then_some(email)
    }

    /// Adds an email, unless a later one is there.
    pub fn insert(&self, provider: &str, address: &str, email: UndeliveredEmail) {
        let key = self.key(provider, address);
        let mut entries = self.entries.lock();
        if entries.get(&key).is_none_or(|known| known.at <= email.at) {
            entries.insert(key, email);
        }
    }

    /// Removes the entry of this provider and address if its email meets the condition.
    pub fn remove_if(&self, provider: &str, address: &str, condition: impl Fn(&UndeliveredEmail) -> bool) {
        let key = self.key(provider, address);
        let mut entries = self.entries.lock();
        if entries.get(&key).is_some_and(condition) {
            entries.remove(&key);
        }
    }

    pub fn message_ids(&self) -> Vec<Uuid> {
        self.entries.lock().values().map(|email| email.message_id).collect()
    }

    pub fn remove_messages(&self, ids: &HashSet<Uuid>) {
        self.entries.lock().retain(|_, email| !ids.contains(&email.message_id));
    }

    /// Removes expired entries, and then the oldest until [`MAX_ADDRESSES`] are left.
    pub fn trim(&self, now: OffsetDateTime) {
        let mut entries = self.entries.lock();
        entries.retain(|_, email| now < email.at + REMEMBERED_FOR);
        if entries.len() <= MAX_ADDRESSES {
            return;
        }
        let mut newest_first = Vec::from_iter(entries.drain());
        newest_first.sort_unstable_by_key(|(_, email)| Reverse(email.at));
        entries.extend(newest_first.into_iter().take(MAX_ADDRESSES));
    }

    fn key(&self, provider: &str, address: &str) -> u64 {
        self.hasher.hash_one((provider, mailbox_of(address)))
    }
}
