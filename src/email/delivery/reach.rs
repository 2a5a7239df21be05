//! Says for a recipient whether the email has reached them, may have, or has not. This is the only answer to that. The
//! result, a cancellation, a retry, a confirmation, a resend and a release all ask it.
//!
//! **Each attempt has a verdict, and the recipient's answer is the best of them.** A verdict follows from the attempt's
//! reply and from the reports that [can be about it](super::attribution::attempts_for). No conclusion is stored, so the
//! order in which replies and reports arrive does not matter. `reach/truth.rs` tries these rules against the truth.

mod carrier;

pub use self::carrier::Carrier;
use super::{
    DeliveryEvent, DeliveryEventKind, History, HistoryEntry, ProviderName, RecordedEvent,
    arrival::{Arrival, arrival},
    attribution::{Reply, StoredAttempt, attempts, attempts_for},
    events::latest_event,
};
use crate::message::RecipientIndex;

/// Whether a recipient has the email, or has got it by one attempt. Worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reach {
    No,
    Maybe(Doubt),
    /// A provider has taken it or an operator has confirmed that, and it has not bounced.
    Accepted,
    /// A provider has reported its delivery.
    Delivered,
}

/// Why nobody knows whether a recipient has the email. Of several reasons, the last in this list is given.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Doubt {
    /// A bounce may be about the accepted attempt, or about another.
    UnclearBounce,
    ServerError,
    /// A reply was lost, or the database was restored.
    LostReply,
    /// It has bounced for a recipient whom the provider did not name.
    UnnamedBounce,
    /// It was reported both as delivered and as bounced.
    Disputed,
}

/// The attempts for one recipient, and what was reported about them.
pub(super) struct RecipientHistory<'a> {
    attempts: Vec<StoredAttempt<'a>>,
    reports: Vec<Report<'a>>,
    /// The bounces that name nobody, of an email with several recipients.
    unnamed_bounces: Vec<Report<'a>>,
    is_confirmed: bool,
}

struct Report<'a> {
    recorded: &'a RecordedEvent,
    /// The indexes of the attempts that it can be about.
    attempts: Vec<usize>,
}

/// A report which shows that a provider has taken the email in an attempt whose reply does not say so.
#[derive(Clone, Copy)]
pub(super) struct Proof<'a> {
    pub(super) attempt: &'a HistoryEntry,
    pub(super) report: &'a RecordedEvent,
}

impl<'a> RecipientHistory<'a> {
    /// `current` is an attempt that the history lacks, because its outcome is not stored.
    pub(super) fn new(history: History<'a>, recipient: RecipientIndex, current: Option<StoredAttempt<'a>>) -> Self {
        let mut attempts = attempts(history.entries, recipient);
        attempts.extend(current);
        let report = |recorded| Report { recorded, attempts: attempts_for(recorded, &attempts) };
        let own = history.reports.iter().filter(|recorded| recorded.recipient_index == Some(recipient));
        let unnamed = history.reports.iter().filter(|recorded| recorded.recipient_index.is_none());
        let unnamed_bounces = unnamed.filter(|recorded| history.recipient_count > 1 && recorded.is_bounce());
        Self {
            reports: own.map(report).collect(),
            unnamed_bounces: unnamed_bounces.map(report).collect(),
            is_confirmed: history.is_confirmed(recipient),
            attempts,
        }
    }

    pub(super) fn reach(&self) -> Reach {
        let verdicts = (0..self.attempts.len()).map(|index| self.verdict(index));
        verdicts.chain(self.confirmation()).chain(self.reports_without_attempt()).max().unwrap_or(Reach::No)
    }

    /// The latest report, except those that would contradict the answer. The bounce of a needless later attempt stays, since
    /// the result says that the email was delivered all the same.
    pub(super) fn latest_report(&self) -> Option<&'a DeliveryEvent> {
        let reach = self.reach();
        let stands = |report: &&Report<'a>| match reach {
            Reach::Delivered => !report.recorded.is_bounce() || !self.is_before_delivery(report),
            Reach::Accepted => report.is_delay() && report.attempts.iter().any(|it| self.verdict(*it) != Reach::No),
            Reach::Maybe(_) | Reach::No => !report.recorded.event.kind.shows_delivery(),
        };
        latest_event(self.reports.iter().filter(stands).map(|report| &report.recorded.event))
    }

    /// The earliest proof, if there is one. One about the provider's own attempt goes first, and one about a restore last.
    pub(super) fn proof(&self) -> Option<Proof<'a>> {
        let proofs = self.reports.iter().flat_map(|report| {
            let taken = report.attempts.iter().map(|index| self.attempts[*index]).filter(StoredAttempt::is_in_doubt);
            let taken = taken.filter(|_| report.recorded.event.kind.shows_delivery() || self.shows_acceptance(report));
            taken.map(|attempt| Proof { attempt: attempt.entry, report: report.recorded })
        });
        proofs.min_by_key(|Proof { attempt, report }| {
            let is_of_other_provider = attempt.provider.as_ref() != Some(&report.event.provider);
            (is_of_other_provider, attempt.is_restore(), report.received_at)
        })
    }

    /// Whether a delivered attempt has followed all that the report can be about.
    fn is_before_delivery(&self, report: &Report<'_>) -> bool {
        let first_later = report.attempts.last().map_or(0, |last| last + 1);
        (first_later..self.attempts.len()).any(|later| self.verdict(later) == Reach::Delivered)
    }

    /// Whether this attempt has reached the recipient. The type `Verdict` is only the reply to it.
    fn verdict(&self, index: usize) -> Reach {
        let attempt = self.attempts[index];
        let reports = Vec::from_iter(self.about(index).map(|report| report.recorded));
        let doubt = match attempt.reply {
            Reply::Rejected | Reply::Refused => return Reach::No,
            Reply::Accepted => Doubt::UnclearBounce,
            Reply::ServerError => Doubt::ServerError,
            Reply::Lost | Reply::Awaited => Doubt::LostReply,
        };
        match arrival(&reports) {
            Some(Arrival::Delivered) => Reach::Delivered,
            Some(Arrival::Disputed) => Reach::Maybe(Doubt::Disputed),
            _ if self.is_address_denied(index) => Reach::No,
            Some(Arrival::Bounced) if self.has_certainly_bounced(index) || self.have_all_bounced() => Reach::No,
            Some(Arrival::Bounced) if reports.iter().any(|report| report.event.kind.shows_delivery()) => {
                Reach::Maybe(Doubt::Disputed)
            }
            Some(Arrival::Bounced) => Reach::Maybe(doubt),
            None if attempt.reply == Reply::Accepted => {
                self.taken_by_one_of(&self.with_earlier_losses(index)).unwrap_or(Reach::Maybe(Doubt::LostReply))
            }
            None => {
                let delays = self.about(index).filter(|delay| self.shows_acceptance(delay));
                delays.filter_map(|delay| self.taken_by_one_of(&delay.attempts)).fold(Reach::Maybe(doubt), Reach::max)
            }
        }
    }

    /// An operator says that one of the attempts in doubt has sent the email.
    fn confirmation(&self) -> Option<Reach> {
        let in_doubt = (0..self.attempts.len()).filter(|index| self.attempts[*index].is_in_doubt());
        self.is_confirmed.then(|| self.taken_by_one_of(&Vec::from_iter(in_doubt))).flatten()
    }

    /// A delivery counts even if its attempt is still running, or if the provider has said that it refuses the email.
    fn reports_without_attempt(&self) -> Option<Reach> {
        let reports = self.reports.iter().filter(|report| report.attempts.is_empty());
        Some(match arrival(&Vec::from_iter(reports.map(|report| report.recorded)))? {
            Arrival::Delivered => Reach::Delivered,
            Arrival::Disputed => Reach::Maybe(Doubt::Disputed),
            Arrival::Bounced => Reach::No,
        })
    }

    /// What follows if one of these attempts has taken the email; `None` if that one may have bounced.
    fn taken_by_one_of(&self, attempts: &[usize]) -> Option<Reach> {
        let is_about_one = |report: &Report<'_>| report.attempts.iter().any(|index| attempts.contains(index));
        let is_denied = !attempts.is_empty() && attempts.iter().all(|index| self.is_address_denied(*index));
        if is_denied || self.bounces().any(is_about_one) {
            None
        } else if self.unnamed_bounces.iter().any(is_about_one) {
            Some(Reach::Maybe(Doubt::UnnamedBounce))
        } else {
            Some(Reach::Accepted)
        }
    }

    /// An accepted attempt, and those before it that have lost their reply at its provider. A provider that recognizes a
    /// retry accepts it without sending the email again.
    fn with_earlier_losses(&self, index: usize) -> Vec<usize> {
        let provider = &self.attempts[index].entry.provider;
        let is_lost_there = |it: &StoredAttempt<'_>| it.reply == Reply::Lost && it.entry.provider == *provider;
        (0..index).filter(|earlier| is_lost_there(&self.attempts[*earlier])).chain([index]).collect()
    }

    /// Whether a bounce or a delay shows that its provider has taken the email. Providers also report the emails that
    /// they refuse, so it does only if each attempt that it can be about has lost its reply there.
    fn shows_acceptance(&self, report: &Report<'_>) -> bool {
        let mut attempts = report.attempts.iter().map(|index| self.attempts[*index]);
        attempts.all(|attempt| attempt.reply == Reply::Lost && attempt.is_at_provider_of(report.recorded))
    }

    fn has_certainly_bounced(&self, index: usize) -> bool {
        self.bounces().any(|bounce| bounce.attempts == [index] && self.can_end(bounce, index))
    }

    /// Whether there is a separate bounce for each attempt that may have sent the email.
    fn have_all_bounced(&self) -> bool {
        let mut bounces = Vec::from_iter(self.bounces().filter(|bounce| !self.may_repeat_refusal(bounce)));
        let sending = (0..self.attempts.len()).filter(|index| self.attempts[*index].may_have_sent());
        // A bounce that can be about an attempt can be about the earlier ones too, so the latest chooses first.
        sending.rev().all(|index| {
            let position = bounces.iter().position(|bounce| self.can_end(bounce, index));
            position.map(|position| bounces.swap_remove(position)).is_some()
        })
    }

    /// Whether this can be the bounce of that attempt. Another provider's bounce ends no doubt about a lost reply.
    fn can_end(&self, bounce: &Report<'_>, index: usize) -> bool {
        let attempt = self.attempts[index];
        bounce.attempts.contains(&index)
            && (attempt.reply == Reply::Accepted || attempt.is_at_provider_of(bounce.recorded))
    }

    /// Whether the bounce is stamped while its provider was refusing the email, so that it may only report that once more.
    /// Of a long series of refusals, only the first and the last are read.
    fn may_repeat_refusal(&self, bounce: &Report<'_>) -> bool {
        let report = bounce.recorded;
        let refusals = || self.attempts.iter().filter(|it| !it.may_have_sent() && it.is_at_provider_of(report));
        refusals().any(|it| it.had_begun_at_stamp_of(report)) && refusals().any(|it| !it.had_ended_at_stamp_of(report))
    }

    /// Whether it has turned out since this attempt that the address does not exist. A rejection shows that only for a
    /// server error, which is usually a refusal anyway: it may also mean that the mailbox is full.
    fn is_address_denied(&self, index: usize) -> bool {
        let attempt = self.attempts[index];
        let is_rejected_later = self.attempts[index..].iter().any(|later| later.reply == Reply::Rejected);
        let is_later = |bounce: &Report<'_>| {
            attempt.entry.at < bounce.recorded.event.at.min(bounce.recorded.received_at)
                || bounce.attempts.last().is_some_and(|last| index <= *last)
        };
        (attempt.reply == Reply::ServerError && is_rejected_later)
            || self.bounces().any(|bounce| bounce.recorded.denies_address() && is_later(bounce))
    }

    fn about(&self, index: usize) -> impl Iterator<Item = &Report<'a>> {
        self.reports.iter().filter(move |report| report.attempts.contains(&index))
    }

    fn bounces(&self) -> impl Iterator<Item = &Report<'a>> {
        self.reports.iter().filter(|report| report.recorded.is_bounce())
    }
}

impl<'a> Proof<'a> {
    /// The provider that has the email.
    pub(super) fn provider(self) -> &'a ProviderName {
        self.attempt.provider.as_ref().unwrap_or(&self.report.event.provider)
    }
}

impl Report<'_> {
    fn is_delay(&self) -> bool {
        self.recorded.event.kind == DeliveryEventKind::Delayed
    }
}

#[cfg(test)]
pub(super) mod tests;
#[cfg(test)]
mod truth;
