//! Weighs the recipients of failed emails as witnesses against a provider.
//!
//! Whoever runs a mail server decides how the emails to its domains fail, and anybody can sign up with a domain that
//! does not exist. So a *receiver* is one witness, however many addresses and subdomains it has. A receiver is a
//! registrable domain, or a public mailbox provider with all of its domains. No stranger controls the replies of a
//! public mailbox provider, so each of its addresses counts.

use std::collections::HashSet;

use postrider_email::delivery::EventCause;

use super::{DemotionReason, EmailFacts, context::Context, mailbox_provider};

/// How many failed emails a demotion keeps as its witnesses.
const MAX_KEPT: usize = 16;

/// How many of them may be at one receiver.
const MAX_KEPT_PER_RECEIVER: usize = 2;

/// Failures at this many receivers are no coincidence. They are not yet credible: a stranger with three domains and one
/// unrelated failure could cause them.
pub(super) const SEVERAL_RECEIVERS: usize = 4;

/// Failures are credible at this many receivers that are known to take emails in time.
const CREDIBLE_KNOWN_RECEIVERS: usize = 5;

/// Failures with a cause are credible at this many receivers, even if nothing was delivered to them before.
const CREDIBLE_RECEIVERS: usize = 6;

/// Counts of the witnesses among the recipients of some failed emails.
pub(super) struct Witnesses {
    pub(super) receivers: usize,
    /// The receivers that are known to take emails in time.
    pub(super) known_receivers: usize,
    mailbox_providers: usize,
    pub(super) mailbox_provider_addresses: usize,
    /// Whether the provider's last email to some public mailbox provider was delivered.
    delivers_to_mailbox_provider: bool,
}

impl Witnesses {
    /// `failed` must have each address only once.
    pub(super) fn count<'a>(failed: impl IntoIterator<Item = &'a EmailFacts>, context: &Context<'_>) -> Self {
        let (mut receivers, mut known, mut mailbox_providers) = (HashSet::new(), HashSet::new(), HashSet::new());
        let mut mailbox_provider_addresses = 0;
        for email in failed {
            receivers.insert(email.receiver());
            if context.is_known(&email.recipient_domain) {
                known.insert(email.receiver());
            }
            if let Some(name) = mailbox_provider(&email.recipient_domain) {
                mailbox_providers.insert(name);
                mailbox_provider_addresses += 1;
            }
        }
        let mut recipients = context.history.recipients.iter();
        Self {
            receivers: receivers.len(),
            known_receivers: known.len(),
            mailbox_providers: mailbox_providers.len(),
            mailbox_provider_addresses,
            delivers_to_mailbox_provider: recipients
                .any(|(domain, record)| mailbox_provider(domain).is_some() && record.is_delivering()),
        }
    }

    /// Whether the fault reaches beyond one receiver, and beyond what a stranger can arrange.
    pub(super) fn are_credible(&self, reason: DemotionReason) -> bool {
        // An email to a domain that does not exist is late too, but only a real server can name a cause.
        let has_many_replies = reason != DemotionReason::Silent && self.receivers >= CREDIBLE_RECEIVERS;
        (self.include_mailbox_provider(reason) && self.receivers >= 2)
            || self.known_receivers >= CREDIBLE_KNOWN_RECEIVERS
            || has_many_replies
    }

    /// Whether they may move the emails to public mailbox providers too. Company domains, however many, can all belong to
    /// one stranger, so they may only if no mailbox provider is known to take the emails.
    pub(super) fn may_move_all(&self, reason: DemotionReason) -> bool {
        self.are_credible(reason) && (self.include_mailbox_provider(reason) || !self.delivers_to_mailbox_provider)
    }

    /// Whether the witnesses differ enough to show a fault at every receiver. One mailbox provider and one company do
    /// not, since that provider may host the company.
    pub(super) fn show_fault_at_every_receiver(&self, reason: DemotionReason) -> bool {
        self.may_move_all(reason) && (self.receivers >= 3 || self.mailbox_providers >= 2)
    }

    /// A single email is blocked or late now and then anywhere, but hardly ever because of the account.
    fn include_mailbox_provider(&self, reason: DemotionReason) -> bool {
        self.mailbox_provider_addresses >= if reason == DemotionReason::Cause(EventCause::Account) { 1 } else { 2 }
    }
}

impl EmailFacts {
    fn receiver(&self) -> &str {
        mailbox_provider(&self.recipient_domain).unwrap_or(&self.registrable_domain)
    }

    /// Emails with the same key count as one in a rule about many receivers.
    pub(super) fn witness_key(&self) -> (&str, Option<u16>) {
        (self.receiver(), mailbox_provider(&self.recipient_domain).map(|_| self.address_hash))
    }
}

/// Chooses the failed emails that a demotion keeps: the newest of each witness and domain.
pub(super) fn keep_newest<'a>(failed: impl IntoIterator<Item = &'a EmailFacts>) -> Vec<EmailFacts> {
    let mut failed = Vec::from_iter(failed);
    failed.sort_by_key(|email| std::cmp::Reverse(email.sent_at));
    let mut kept: Vec<EmailFacts> = Vec::new();
    for email in failed {
        let is_duplicate = kept.iter().any(|other| {
            other.witness_key() == email.witness_key() && other.recipient_domain == email.recipient_domain
        });
        let at_receiver = kept.iter().filter(|other| other.receiver() == email.receiver()).count();
        if !is_duplicate && at_receiver < MAX_KEPT_PER_RECEIVER {
            kept.push(email.clone());
        }
        if kept.len() == MAX_KEPT {
            break;
        }
    }
    kept
}
