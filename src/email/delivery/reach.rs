//! Says for each recipient whether the email has reached them, may have, or has not. [`History::reach`] is the only
//! answer to that. The result, a cancellation, a retry, a confirmation, a resend and a release all ask it.
//!
//! An attempt may have sent the email if its reply was lost, or was a server error such as HTTP 500. After a restore,
//! the original database may have sent it through any provider. Such an attempt is a [`Doubt`] until a report ends it.
//! What a report shows about an attempt is decided here too.

use std::time::Duration;

use time::OffsetDateTime;

use super::{
    BounceReason, DeliveryEvent, DeliveryEventKind, HistoryEntry, HistoryKind, OutcomeClass, ProviderName,
    RecordedEvent,
    arrival::{Arrival, arrival},
};
use crate::message::RecipientIndex;

/// The code of a refused request whose idempotency key belongs to another email.
pub const KEY_REUSED: &str = "IDEMPOTENCY_KEY_REUSED";

/// The attempts, confirmations and reports of one message.
#[derive(Clone, Copy)]
pub struct History<'a> {
    /// Oldest first.
    pub entries: &'a [HistoryEntry],
    pub reports: &'a [RecordedEvent],
    pub recipient_count: usize,
}

/// Whether a recipient has the email.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reach {
    /// A provider has reported its delivery.
    Delivered,
    /// A provider has accepted it or an operator has confirmed it, and it has not bounced.
    Accepted,
    Maybe(Doubt),
    No,
}

/// Why nobody knows whether a recipient has the email.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Doubt {
    /// A reply was lost, or the database was restored.
    LostReply,
    ServerError,
    /// It was reported both as delivered and as bounced.
    Disputed,
    /// It has bounced for a recipient whom the provider did not name.
    UnnamedBounce,
}

/// Where and when the email was handed over for a recipient.
#[derive(Clone, Copy)]
pub struct Handover<'a> {
    /// `None` for a confirmation, if several providers can have the email.
    pub provider: Option<&'a ProviderName>,
    pub at: OffsetDateTime,
    /// How long the provider took to answer.
    pub duration: Duration,
    pub provider_message_id: Option<&'a str>,
    /// Whether only an operator says so.
    pub is_confirmation: bool,
}

/// What to do with a bounce or a delay.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ReportUse {
    /// The provider has refused the email, and reports that once more. Another provider may deliver it.
    Drop,
    /// The provider has answered with a server error, which is usually a refusal too. The report counts only once an
    /// operator has confirmed that the email was sent.
    Withhold,
    Record,
}

/// A report which shows that a provider has the email, although no reply has said so.
#[derive(Clone)]
pub(super) struct Proof {
    pub(super) provider: ProviderName,
    pub(super) round: u32,
    pub(super) received_at: OffsetDateTime,
}

impl<'a> History<'a> {
    pub fn recipients(self) -> impl Iterator<Item = RecipientIndex> + use<> {
        (0..=u16::MAX).map(RecipientIndex).take(self.recipient_count)
    }

    pub fn reach(self, recipient: RecipientIndex) -> Reach {
        match arrival(self.reports, recipient) {
            Some(Arrival::Delivered) => Reach::Delivered,
            Some(Arrival::Disputed) => Reach::Maybe(Doubt::Disputed),
            None if self.is_accepted(recipient) && self.has_unnamed_bounce() => Reach::Maybe(Doubt::UnnamedBounce),
            None if self.is_accepted(recipient) => Reach::Accepted,
            _ if self.has_open_lost_reply(recipient) => Reach::Maybe(Doubt::LostReply),
            _ if self.has_open_server_error(recipient) => Reach::Maybe(Doubt::ServerError),
            _ => Reach::No,
        }
    }

    /// Whether the recipient has the email, or may have it.
    pub fn may_have(self, recipient: RecipientIndex) -> bool {
        self.reach(recipient) != Reach::No
    }

    /// Whether a provider has accepted the recipient, or an operator has confirmed that. A bounce does not undo it.
    pub fn is_accepted(self, recipient: RecipientIndex) -> bool {
        self.acceptance(recipient).is_some()
    }

    /// The recipients who may have the email, although nobody has accepted or confirmed it for them.
    pub fn unconfirmed(self) -> Vec<RecipientIndex> {
        self.recipients().filter(|one| !self.is_accepted(*one) && self.may_have(*one)).collect()
    }

    /// At which provider an accepted recipient has the email. A confirmation stands for the first attempt that may have
    /// sent it, if all such attempts were at one provider.
    pub fn handover(self, recipient: RecipientIndex) -> Option<Handover<'a>> {
        let acceptance = self.acceptance(recipient)?;
        let is_confirmation = acceptance.is_confirmation();
        let mut doubts = self.doubts(recipient);
        let first = doubts.next().filter(|first| is_confirmation && !first.is_restore());
        let entry = first.filter(|first| doubts.all(|other| other.provider == first.provider)).unwrap_or(acceptance);
        let provider_message_id = entry.provider_message_id.as_deref();
        let duration = entry.duration.unwrap_or_default();
        Some(Handover {
            provider: entry.provider.as_ref(),
            at: entry.at,
            duration,
            provider_message_id,
            is_confirmation,
        })
    }

    /// The provider that the email was meant for: the first that it has asked or skipped.
    pub fn first_choice(self) -> Option<&'a ProviderName> {
        let first =
            |entry: &'a HistoryEntry| entry.skipped.first().map(|skip| &skip.provider).or(entry.provider.as_ref());
        self.entries.iter().find_map(first)
    }

    /// Whether it is a request by SQL whose key belongs to another email, which may have arrived.
    pub fn is_key_reused(self) -> bool {
        let refusal = self.entries.first().filter(|entry| entry.provider.is_none());
        refusal.is_some_and(|entry| entry.code.as_deref() == Some(KEY_REUSED))
    }

    /// The providers whose reply was lost, and that have answered no attempt with an HTTP error.
    pub fn silent_providers(self) -> Vec<ProviderName> {
        let lost = self.entries.iter().filter(|entry| entry.class == Some(OutcomeClass::OutcomeUnknown));
        let mut providers = Vec::from_iter(lost.filter_map(|entry| entry.provider.clone()));
        providers.sort_unstable();
        providers.dedup();
        providers.retain(|provider| !self.at(provider).any(|entry| entry.code.as_deref().is_some_and(is_own_answer)));
        providers
    }

    /// What to do with a bounce or a delay that a provider reports for a recipient, or that was withheld since a time.
    pub fn report_use(
        self,
        report: &DeliveryEvent,
        recipient: RecipientIndex,
        withheld_since: Option<OffsetDateTime>,
    ) -> ReportUse {
        use OutcomeClass::{Accepted, OutcomeUnknown, RecipientRejected};
        let provider = &report.provider;
        let answers = Vec::from_iter(self.at(provider).filter_map(|entry| entry.class_for(recipient)));
        // No other provider is asked about a rejected address, so its bounce is true, and may suppress the address.
        let may_be_true = |class: &OutcomeClass| matches!(class, Accepted | OutcomeUnknown | RecipientRejected);
        if withheld_since.is_none() && (answers.is_empty() || answers.iter().any(may_be_true)) {
            return ReportUse::Record;
        }
        let has_server_error = self.at(provider).any(|entry| is_server_error(entry, recipient));
        // A later attempt may be the one that the operator has confirmed.
        let is_outdated = withheld_since.is_some_and(|since| self.at(provider).any(|entry| since < entry.at));
        match report.kind {
            _ if is_outdated && !denies_address(report) => ReportUse::Withhold,
            _ if has_server_error && self.is_confirmed(recipient) => ReportUse::Record,
            DeliveryEventKind::Bounced if has_server_error => ReportUse::Withhold,
            _ => ReportUse::Drop,
        }
    }

    /// The report that ends a doubt about this recipient, if there is one. `interrupted` is an attempt with a lost reply
    /// that the history lacks. `current` is the provider that is being asked, and since when.
    pub(super) fn proof(
        self,
        recipient: RecipientIndex,
        interrupted: Option<&'a HistoryEntry>,
        current: Option<(&ProviderName, OffsetDateTime)>,
    ) -> Option<Proof> {
        let mut found = Vec::new();
        for report in self.reports_for(recipient) {
            let provider = &report.event.provider;
            // A report can overtake the reply to the current attempt. It says nothing about an earlier provider.
            let is_about_current =
                current.is_some_and(|(asked, since)| asked == provider && since <= report.received_at);
            for doubt in self.doubts(recipient).chain(interrupted) {
                let is_same_provider = doubt.provider.as_ref() == Some(provider);
                let is_lost = is_lost(doubt, recipient);
                // A delivery needs no further proof, even through a provider that shares the account. But a server error
                // is usually a refusal, so only a delivery through that provider counts for it.
                let is_proof = if report.event.kind.shows_delivery() {
                    is_lost || is_same_provider
                } else {
                    is_lost && self.is_about(report, doubt)
                };
                if is_proof && (is_same_provider || !is_about_current) {
                    found.push((is_same_provider, doubt, report));
                }
            }
        }
        let (_, doubt, report) = found
            .into_iter()
            .min_by_key(|(is_same, doubt, report)| (!is_same, doubt.is_restore(), report.received_at, doubt.at))?;
        Some(Proof {
            provider: doubt.provider.as_ref().unwrap_or(&report.event.provider).clone(),
            round: doubt.round.unwrap_or(0),
            received_at: report.received_at,
        })
    }

    /// Whether a reply was lost, and not every attempt that may have reached the recipient is known to have bounced.
    fn has_open_lost_reply(self, recipient: RecipientIndex) -> bool {
        let lost = Vec::from_iter(self.doubts(recipient).filter(|entry| is_lost(entry, recipient)));
        let accepted = self.acceptances(recipient).filter(|entry| entry.kind == HistoryKind::Attempt);
        let attempts = Vec::from_iter(lost.iter().copied().chain(accepted));
        // A bounce does not say which of several attempts at its provider it is about.
        let has_bounced = |attempt: &&HistoryEntry| {
            self.bounces(recipient).any(|bounce| self.is_about(bounce, attempt))
                && attempts.iter().filter(|other| may_share_provider(attempt, other)).count() == 1
        };
        !lost.is_empty() && !attempts.iter().all(has_bounced)
    }

    /// Whether a server error may have sent the email. That is over once the address turns out not to exist, or the same
    /// provider has accepted the email, whose reports then tell. A bounce there tells only after a confirmation. What
    /// another provider makes of the content says nothing, nor does the suppression list.
    fn has_open_server_error(self, recipient: RecipientIndex) -> bool {
        let is_open = |error: &HistoryEntry| {
            let is_accepted_there = self.acceptances(recipient).any(|entry| entry.provider == error.provider);
            let has_bounced_there = self.bounces(recipient).any(|bounce| self.is_about(bounce, error));
            !is_accepted_there && !(has_bounced_there && self.is_accepted(recipient))
        };
        let mut errors = self.entries.iter().filter(|entry| is_server_error(entry, recipient));
        errors.any(is_open) && !self.is_unknown_address(recipient)
    }

    /// Whether the latest attempt has rejected the address, or a bounce says that it does not exist.
    fn is_unknown_address(self, recipient: RecipientIndex) -> bool {
        let mut attempts = self.entries.iter().filter(|entry| entry.kind == HistoryKind::Attempt);
        let latest = attempts.rfind(|entry| entry.verdict_for(recipient).is_some());
        let is_rejection = |entry: &HistoryEntry| {
            entry.provider.is_some() && entry.class_for(recipient) == Some(OutcomeClass::RecipientRejected)
        };
        let is_denial = |report: &RecordedEvent| !report.is_about_other_address && denies_address(&report.event);
        latest.is_some_and(is_rejection) || self.bounces(recipient).any(is_denial)
    }

    /// Whether a bounce or a delay can be about this attempt. Providers also report the emails that they have refused,
    /// so for a restore it counts only if no attempt on record explains it.
    fn is_about(self, report: &RecordedEvent, attempt: &HistoryEntry) -> bool {
        let provider = &report.event.provider;
        let is_later = attempt.at <= report.received_at;
        if attempt.is_restore() {
            let is_offered = |call: &HistoryEntry| report.recipient_index.is_none_or(|to| call.class_for(to).is_some());
            let is_call = |entry: &&HistoryEntry| entry.code.as_deref() != Some(HistoryEntry::REPORTED);
            let mut calls = self.at(provider).filter(is_call).filter(|call| is_offered(call));
            return !calls.any(|other| attempt.at <= other.at || !is_later);
        }
        is_later && attempt.provider.as_ref() == Some(provider)
    }

    /// The entries that may have sent the email to this recipient, although they have not accepted it.
    fn doubts(self, recipient: RecipientIndex) -> impl Iterator<Item = &'a HistoryEntry> {
        self.entries.iter().filter(move |entry| {
            is_server_error(entry, recipient) || (is_lost(entry, recipient) && !self.is_refused_late(entry, recipient))
        })
    }

    /// Whether a dispatcher that had lost its lease has stored after all that the provider did not take the email.
    fn is_refused_late(self, lost: &HistoryEntry, recipient: RecipientIndex) -> bool {
        let is_refusal = |class| !matches!(class, OutcomeClass::Accepted | OutcomeClass::OutcomeUnknown);
        // A retry counts the rounds from the beginning, so an earlier entry can have the same number.
        let later = self.entries.iter().skip_while(|entry| !std::ptr::eq(*entry, lost));
        let mut late = later.filter(|entry| entry.kind == HistoryKind::LateOutcome);
        lost.kind == HistoryKind::Reclaim
            && late.any(|entry| {
                (entry.round, &entry.provider) == (lost.round, &lost.provider)
                    && entry.class_for(recipient).is_some_and(is_refusal)
            })
    }

    fn acceptance(self, recipient: RecipientIndex) -> Option<&'a HistoryEntry> {
        self.acceptances(recipient).next()
    }

    fn acceptances(self, recipient: RecipientIndex) -> impl Iterator<Item = &'a HistoryEntry> {
        self.entries.iter().filter(move |entry| entry.class_for(recipient) == Some(OutcomeClass::Accepted))
    }

    fn is_confirmed(self, recipient: RecipientIndex) -> bool {
        self.acceptances(recipient).any(HistoryEntry::is_confirmation)
    }

    /// The entries about calls to a provider.
    fn at(self, provider: &ProviderName) -> impl Iterator<Item = &'a HistoryEntry> {
        self.entries.iter().filter(move |entry| entry.class.is_some() && entry.provider.as_ref() == Some(provider))
    }

    fn reports_for(self, recipient: RecipientIndex) -> impl Iterator<Item = &'a RecordedEvent> {
        self.reports.iter().filter(move |report| report.recipient_index == Some(recipient))
    }

    fn bounces(self, recipient: RecipientIndex) -> impl Iterator<Item = &'a RecordedEvent> {
        self.reports_for(recipient).filter(|report| report.event.kind == DeliveryEventKind::Bounced)
    }

    fn has_unnamed_bounce(self) -> bool {
        let mut unnamed = self.reports.iter().filter(|report| report.recipient_index.is_none());
        self.recipient_count > 1 && unnamed.any(|report| report.event.kind == DeliveryEventKind::Bounced)
    }
}

/// Whether it is a permanent bounce which says that the address does not exist.
fn denies_address(report: &DeliveryEvent) -> bool {
    report.bounce.is_some_and(|bounce| bounce.permanent && bounce.reason == BounceReason::NoSuchAddress)
}

fn is_lost(entry: &HistoryEntry, recipient: RecipientIndex) -> bool {
    entry.class_for(recipient) == Some(OutcomeClass::OutcomeUnknown)
}

fn is_server_error(entry: &HistoryEntry, recipient: RecipientIndex) -> bool {
    entry.verdict_for(recipient).is_some_and(super::Verdict::is_server_error)
}

/// The original of a restored database may have used any provider.
fn may_share_provider(one: &HistoryEntry, other: &HistoryEntry) -> bool {
    one.is_restore() || other.is_restore() || one.provider == other.provider
}

/// Whether the code is an HTTP status with which the provider itself has answered. A 429 refuses a request before it is
/// processed. A bare 2xx is a reply that was cut off. A bare 502, 504 or 52x comes from a proxy, and so does a 503 that
/// was passed on.
fn is_own_answer(code: &str) -> bool {
    let Some(Ok(status)) = code.get(..3).map(str::parse::<u16>) else { return false };
    let is_from_proxy = code.len() == 3 && matches!(status, 200..300 | 502 | 504 | 520..530);
    status != 429 && !is_from_proxy && code != super::Verdict::PASSED_ON
}

#[cfg(test)]
pub(super) mod tests;
