//! Counts the different emails that a provider has refused in a row. Enough of them show a fault of our account.

use std::{
    collections::{BTreeMap, BTreeSet},
    hash::{DefaultHasher, Hash, Hasher},
};

use postrider_email::{
    delivery::Outcome,
    message::{Email, RecipientIndex},
};

use super::MAX_REMEMBERED;

/// The account counts as misconfigured once this many different emails are refused in a row.
const MISCONFIGURED_THRESHOLD: usize = 3;

/// The refused emails, by their hashes.
#[derive(Default)]
pub(super) struct Streak {
    was_refused_again: BTreeMap<u64, bool>,
}

impl Streak {
    /// Adds a refused email. Returns whether the refusals in a row are about our account.
    ///
    /// After the cooldown that follows, the emails that caused it are tried first, and may well be refused again. So the
    /// first repeated refusal of each does not count, and other emails are tried before the next cooldown begins.
    pub(super) fn add(&mut self, hash: u64) -> bool {
        let is_repeated = self.was_refused_again.contains_key(&hash);
        let was_refused_again = self.was_refused_again.insert(hash, is_repeated).unwrap_or_default();
        if (is_repeated && !was_refused_again) || self.was_refused_again.len() < MISCONFIGURED_THRESHOLD {
            return false;
        }
        if self.was_refused_again.len() > MAX_REMEMBERED {
            self.was_refused_again.pop_first();
        }
        self.was_refused_again.values_mut().for_each(|again| *again = false);
        true
    }
}

/// A hash that is equal for emails that a provider would probably refuse for the same reason. If the refusal names
/// recipients, the hash covers only those. Otherwise it covers the sender, the recipients and the subject. The body is
/// left out, because two emails often differ only by a timestamp in the body.
///
/// Refusals that name different recipients count as different emails. A relay that refuses everything names a different
/// recipient each time, so its refusals still reach the threshold.
pub(super) fn similarity_hash(email: &Email, outcome: &Outcome) -> u64 {
    let mut recipients: Vec<String> = email.recipients().map(|(_, mailbox)| mailbox.address.key()).collect();
    recipients.sort_unstable();
    let refusal = outcome.verdicts.iter().find(|(_, verdict)| !verdict.class.counts_as_round());
    let refusal = refusal.map(|(_, verdict)| verdict.detail.to_lowercase()).unwrap_or_default();
    let named_recipients: Vec<&String> =
        recipients.iter().filter(|recipient| refusal.contains(recipient.as_str())).collect();
    let mut hasher = DefaultHasher::new();
    if named_recipients.is_empty() {
        (email.from.address.key(), &recipients, &email.subject).hash(&mut hasher);
    } else {
        named_recipients.hash(&mut hasher);
    }
    hasher.finish()
}

/// A hash of these recipients. Any number of emails to them count as one.
pub(super) fn recipients_hash(email: &Email, indexes: impl Iterator<Item = RecipientIndex>) -> u64 {
    let mailboxes = indexes.filter_map(|index| email.recipient(index));
    let recipients: BTreeSet<String> = mailboxes.map(|mailbox| mailbox.address.key()).collect();
    let mut hasher = DefaultHasher::new();
    recipients.hash(&mut hasher);
    hasher.finish()
}
