//! Lists the attempts for one recipient, and says which of them a report can be about. A report does not name its
//! attempt, so [`attempts_for`] goes by the provider and the times. [`super::reach`] draws the conclusions.

use time::{Duration, OffsetDateTime};

use super::{HistoryEntry, HistoryKind, OutcomeClass, RecordedEvent, Verdict};
use crate::message::RecipientIndex;

/// How far a report's stamp may be off. Providers' clocks differ from ours, and some stamp whole seconds.
const STAMP_TOLERANCE: Duration = Duration::seconds(2);

/// An attempt in the history, as it concerns one recipient. A restore counts as one: the original database may have
/// sent the email through any provider, and that reply is lost.
#[derive(Clone, Copy)]
pub(super) struct StoredAttempt<'a> {
    pub(super) entry: &'a HistoryEntry,
    pub(super) reply: Reply,
}

/// What the provider has answered for the recipient.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reply {
    Accepted,
    /// The call is still running.
    Awaited,
    Lost,
    /// Such as HTTP 500. It is usually a refusal.
    ServerError,
    /// The address gets no email, from any provider.
    Rejected,
    /// Any other answer that rules out that the email was sent.
    Refused,
}

impl StoredAttempt<'_> {
    pub(super) fn may_have_sent(&self) -> bool {
        !matches!(self.reply, Reply::Rejected | Reply::Refused)
    }

    /// Whether it has ended, and its reply does not say whether the provider has the email.
    pub(super) fn is_in_doubt(&self) -> bool {
        matches!(self.reply, Reply::Lost | Reply::ServerError)
    }

    /// Whether it went to the provider of this report. A restore may have.
    pub(super) fn is_at_provider_of(&self, report: &RecordedEvent) -> bool {
        self.entry.is_restore() || self.has_called_provider_of(report)
    }

    /// Whether the report is stamped after the end of this call.
    pub(super) fn had_ended_at_stamp_of(&self, report: &RecordedEvent) -> bool {
        self.entry.at + self.entry.duration.unwrap_or_default() + STAMP_TOLERANCE < report.event.at
    }

    fn has_called_provider_of(&self, report: &RecordedEvent) -> bool {
        self.entry.provider.as_ref() == Some(&report.event.provider)
    }

    pub(super) fn had_begun_at_stamp_of(&self, report: &RecordedEvent) -> bool {
        self.had_begun_at(report.event.at.saturating_add(STAMP_TOLERANCE))
    }

    /// The entry of a restore has the time when it was noticed. The original may have sent the email long before.
    fn had_begun_at(&self, time: OffsetDateTime) -> bool {
        self.entry.is_restore() || self.entry.at <= time
    }
}

/// The attempts for a recipient, oldest first. A late outcome takes the place of the takeover that stood for it.
pub(super) fn attempts(entries: &[HistoryEntry], recipient: RecipientIndex) -> Vec<StoredAttempt<'_>> {
    let mut attempts: Vec<StoredAttempt<'_>> = Vec::new();
    for entry in entries {
        let Some(reply) = reply(entry, recipient) else { continue };
        let attempt = StoredAttempt { entry, reply };
        // A retry counts the rounds from the beginning, so an earlier takeover can have the same number.
        let is_late = entry.kind == HistoryKind::LateOutcome;
        match is_late.then(|| attempts.iter().rposition(|earlier| is_takeover_of(earlier.entry, entry))).flatten() {
            Some(takeover) => attempts[takeover] = attempt,
            None => attempts.push(attempt),
        }
    }
    attempts
}

/// The indexes of the attempts that a report can be about, oldest first.
///
/// These are the attempts at its provider that began before it was received, and not after its stamp. The stamp only
/// chooses among them: if it fits none, it is wrong, and the report can be about any.
///
/// A provider without such an attempt shares its account with another, or has got the email from the original of a
/// restored database. If that explains nothing either, our clock has been set back since the attempt.
pub(super) fn attempts_for(report: &RecordedEvent, attempts: &[StoredAttempt<'_>]) -> Vec<usize> {
    let select = |is_wanted: &dyn Fn(&StoredAttempt<'_>) -> bool| {
        let indexes = Vec::from_iter((0..attempts.len()).filter(|index| is_wanted(&attempts[*index])));
        Some(indexes).filter(|indexes| !indexes.is_empty())
    };
    // Providers also report a bounce or a delay for an email that they have refused, but never a delivery.
    let is_own = |attempt: &StoredAttempt<'_>| {
        attempt.has_called_provider_of(report) && (attempt.may_have_sent() || !report.event.kind.shows_delivery())
    };
    let is_earlier = |attempt: &StoredAttempt<'_>| attempt.had_begun_at(report.received_at);
    let mut indexes = select(&|attempt| is_own(attempt) && is_earlier(attempt))
        .or_else(|| select(&|attempt| matches!(attempt.reply, Reply::Accepted | Reply::Lost) && is_earlier(attempt)))
        .or_else(|| select(&is_own))
        .unwrap_or_default();

    let fits_stamp = |index: &usize| attempts[*index].had_begun_at_stamp_of(report);
    if indexes.len() > 1 && indexes.iter().any(fits_stamp) {
        indexes.retain(fits_stamp);
    }
    indexes
}

/// `None` if the entry is no attempt for this recipient.
fn reply(entry: &HistoryEntry, recipient: RecipientIndex) -> Option<Reply> {
    Some(match entry.class_for(recipient)? {
        _ if entry.is_confirmation() || entry.is_acceptance_by_report() => return None,
        OutcomeClass::Accepted => Reply::Accepted,
        OutcomeClass::OutcomeUnknown => Reply::Lost,
        // The suppression list and the intake refuse without a call.
        _ if entry.provider.is_none() => return None,
        OutcomeClass::RecipientRejected => Reply::Rejected,
        _ if entry.verdict_for(recipient).is_some_and(Verdict::is_server_error) => Reply::ServerError,
        _ => Reply::Refused,
    })
}

fn is_takeover_of(takeover: &HistoryEntry, late: &HistoryEntry) -> bool {
    takeover.kind == HistoryKind::Reclaim && takeover.round == late.round && takeover.provider == late.provider
}
