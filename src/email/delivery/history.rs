//! The questions that others ask about the attempts and reports of a message. [`super::reach`] has the rules behind them.

use std::time::Duration;

use time::OffsetDateTime;

use super::{
    CancelCause, DeliveryEvent, HistoryEntry, HistoryKind, OutcomeClass, ProviderName, Reach, RecordedEvent, Verdict,
    attribution::{StoredAttempt, attempts},
    reach::{Proof, RecipientHistory},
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

/// Where and when the email was handed over for a recipient.
#[derive(Clone, Copy)]
pub struct Handover<'a> {
    /// `None` for a confirmation, if several providers can have the email.
    pub provider: Option<&'a ProviderName>,
    pub at: OffsetDateTime,
    /// How long the provider took to answer, or to report on the email if that was sooner.
    pub duration: Duration,
    pub provider_message_id: Option<&'a str>,
    /// Whether only an operator says so.
    pub is_confirmation: bool,
}

impl<'a> History<'a> {
    pub fn recipients(self) -> impl Iterator<Item = RecipientIndex> + use<> {
        (0..=u16::MAX).map(RecipientIndex).take(self.recipient_count)
    }

    pub fn reach(self, recipient: RecipientIndex) -> Reach {
        RecipientHistory::new(self, recipient, None).reach()
    }

    /// The report that displays show for a recipient: the latest, except those that would contradict its [`Reach`].
    pub fn latest_report(self, recipient: RecipientIndex) -> Option<&'a DeliveryEvent> {
        if self.reports.is_empty() {
            return None;
        }
        RecipientHistory::new(self, recipient, None).latest_report()
    }

    /// Whether the recipient has the email, or may have it.
    pub fn may_have(self, recipient: RecipientIndex) -> bool {
        self.reach(recipient) != Reach::No
    }

    /// Whether a provider has accepted the recipient, or an operator has confirmed that. A bounce does not undo it.
    pub fn is_accepted(self, recipient: RecipientIndex) -> bool {
        self.acceptances(recipient).next().is_some()
    }

    /// The recipients who may have the email, although nobody has accepted or confirmed it for them.
    pub fn unconfirmed(self) -> Vec<RecipientIndex> {
        self.recipients().filter(|one| !self.is_accepted(*one) && self.may_have(*one)).collect()
    }

    /// The attempt by which a provider has taken the email, as its reply, an operator or a report says.
    pub fn handover(self, recipient: RecipientIndex) -> Option<Handover<'a>> {
        let by_reply = || self.first_acceptance(recipient).map(Handover::by);
        let by_report = || RecipientHistory::new(self, recipient, None).proof().map(Handover::shown_by);
        self.confirmation(recipient).or_else(by_reply).or_else(by_report)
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

    /// Whether its application has canceled it. Only an operator who names its ID may then send it again.
    pub fn is_canceled_by_application(self) -> bool {
        let mut causes = self.entries.iter().filter_map(|entry| entry.cancel_cause);
        causes.any(|cause| matches!(cause, CancelCause::Application | CancelCause::ApplicationTooLate))
    }

    /// Changes whenever anything but an attempt happens to the message, such as a retry or a cancellation.
    pub fn revision(self) -> usize {
        self.entries.iter().filter(|entry| entry.kind != HistoryKind::Attempt).count()
    }

    pub(super) fn is_confirmed(self, recipient: RecipientIndex) -> bool {
        self.acceptances(recipient).any(HistoryEntry::is_confirmation)
    }

    /// The handover, if only an operator says that there was one.
    pub(super) fn confirmation(self, recipient: RecipientIndex) -> Option<Handover<'a>> {
        let confirmation = self.first_acceptance(recipient).filter(|entry| entry.is_confirmation())?;
        let attempt = self.confirmed_attempt(recipient).unwrap_or(confirmation);
        Some(Handover { is_confirmation: true, ..Handover::by(attempt) })
    }

    /// The first reply or confirmation that accepts the recipient.
    fn first_acceptance(self, recipient: RecipientIndex) -> Option<&'a HistoryEntry> {
        self.acceptances(recipient).find(|entry| !entry.is_acceptance_by_report())
    }

    /// A confirmation stands for the first attempt in doubt, if all of those were at one provider.
    fn confirmed_attempt(self, recipient: RecipientIndex) -> Option<&'a HistoryEntry> {
        let in_doubt = attempts(self.entries, recipient).into_iter().filter(StoredAttempt::is_in_doubt);
        let mut entries = in_doubt.map(|attempt| attempt.entry);
        let first = entries.next().filter(|first| !first.is_restore())?;
        entries.all(|other| other.provider == first.provider).then_some(first)
    }

    fn acceptances(self, recipient: RecipientIndex) -> impl Iterator<Item = &'a HistoryEntry> {
        self.entries.iter().filter(move |entry| entry.class_for(recipient) == Some(OutcomeClass::Accepted))
    }

    /// The entries about calls to a provider.
    fn at(self, provider: &ProviderName) -> impl Iterator<Item = &'a HistoryEntry> {
        self.entries.iter().filter(move |entry| entry.class.is_some() && entry.provider.as_ref() == Some(provider))
    }
}

impl<'a> Handover<'a> {
    fn by(entry: &'a HistoryEntry) -> Self {
        Self {
            provider: entry.provider.as_ref(),
            at: entry.at,
            duration: entry.duration.unwrap_or_default(),
            provider_message_id: entry.provider_message_id.as_deref(),
            is_confirmation: false,
        }
    }

    /// The provider had the email at the report's stamp, even if the call waited much longer for its reply. When the
    /// original of a restored database has sent it, nobody knows.
    fn shown_by(proof: Proof<'a>) -> Self {
        let attempt = Self::by(proof.attempt);
        let until_report = (proof.report.event.at - attempt.at).try_into().unwrap_or_default();
        Self {
            provider: Some(proof.provider()),
            at: if proof.attempt.is_restore() { proof.report.received_at } else { attempt.at },
            duration: attempt.duration.min(until_report),
            ..attempt
        }
    }
}

/// Whether the code is an HTTP status with which the provider itself has answered. A 429 refuses a request before it is
/// processed. A bare 2xx is a reply that was cut off. A bare 502, 504 or 52x comes from a proxy, and so does a 503 that
/// was passed on.
fn is_own_answer(code: &str) -> bool {
    let Some(Ok(status)) = code.get(..3).map(str::parse::<u16>) else { return false };
    let is_from_proxy = code.len() == 3 && matches!(status, 200..300 | 502 | 504 | 520..530);
    status != 429 && !is_from_proxy && code != Verdict::PASSED_ON
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::delivery::OutcomeScope;

    #[test]
    fn a_provider_is_silent_after_a_lost_reply_unless_it_has_answered_with_an_error_of_its_own() {
        let unknown = |code| (OutcomeClass::OutcomeUnknown, code);
        let error = (OutcomeClass::Unavailable, "500 internal_error");
        let throttled = (OutcomeClass::Throttled, "429 too_many_requests");
        for (replies, is_silent) in [
            (vec![unknown("eof")], true),
            (vec![error], false),
            // With `HOLD`, a 500 is an unknown outcome.
            (vec![unknown("500 internal_error")], false),
            (vec![error, unknown("eof")], false),
            (vec![unknown("eof"), error], false),
            (vec![unknown("eof"), throttled], true),
            // A status without a code of the provider comes from a proxy.
            (vec![unknown("502")], true),
            (vec![unknown("504")], true),
            (vec![unknown("520"), unknown("524")], true),
            (vec![unknown("502 internal_error")], false),
        ] {
            let entries = Vec::from_iter(replies.iter().map(|&(class, code)| {
                let verdict = Verdict::new(class, OutcomeScope::Provider, code, "");
                let at = OffsetDateTime::UNIX_EPOCH;
                let entry = HistoryEntry::with_verdict(HistoryKind::Attempt, at, &[RecipientIndex(0)], &verdict);
                HistoryEntry { provider: Some(ProviderName::new("brevo")), ..entry }
            }));
            let history = History { entries: &entries, reports: &[], recipient_count: 1 };
            assert_eq!(history.silent_providers().len(), usize::from(is_silent), "{replies:?}");
        }
    }
}
