//! Decides whether a report is stored. Webhooks, suppressions, demotions and automatic copies all follow from stored
//! reports, and providers also post a bounce or a delay for an email that they have refused.

use time::OffsetDateTime;

use super::{
    History, RecordedEvent, StoredMessage,
    attribution::{Reply, attempts, attempts_for},
};
use crate::message::RecipientIndex;

/// What to do with a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ReportUse {
    /// It can only be about a refusal. The history has that already, and another attempt may deliver the email.
    Drop,
    /// It is a bounce after a server error, which is usually a refusal too. It counts once an operator has confirmed that
    /// the email was sent, or once another attempt has bounced too.
    AwaitConfirmation,
    /// It may have overtaken the reply of its attempt.
    AwaitOutcome,
    Record,
}

impl StoredMessage {
    /// What to do with a report that has just arrived, or was withheld.
    pub fn report_use(&self, report: &RecordedEvent, now: OffsetDateTime) -> ReportUse {
        if report.event.kind.shows_delivery() {
            return ReportUse::Record;
        }
        let is_asked = self.row.provider.as_ref() == Some(&report.event.provider);
        if is_asked && self.row.begun_at.is_some_and(|begun_at| begun_at <= report.received_at) {
            // Without its lease, the attempt counts as a lost reply.
            return if self.row.has_lease_expired(now) { ReportUse::Record } else { ReportUse::AwaitOutcome };
        }
        if report.denies_address() {
            return ReportUse::Record;
        }
        let history = self.history();
        // A report that names no recipient may be about any of them.
        let meant = history.recipients().filter(|one| report.recipient_index.is_none_or(|named| named == *one));
        meant.map(|recipient| use_for(history, report, recipient)).max().unwrap_or(ReportUse::Record)
    }
}

fn use_for(history: History<'_>, report: &RecordedEvent, recipient: RecipientIndex) -> ReportUse {
    let attempts = attempts(history.entries, recipient);
    let about = attempts_for(report, &attempts);
    let Some(last) = about.last() else { return ReportUse::Record };
    let has_reply = |reply| about.iter().any(|index| attempts[*index].reply == reply);
    if has_reply(Reply::Accepted) || has_reply(Reply::Lost) {
        return ReportUse::Record;
    }
    if !has_reply(Reply::ServerError) {
        return ReportUse::Drop;
    }
    // A later attempt may be the one that the operator has confirmed.
    let is_outdated = attempts[last + 1..].iter().any(|later| later.is_in_doubt() && later.is_at_provider_of(report));
    let is_confirmed = history.is_confirmed(recipient) && !is_outdated;
    if !is_confirmed && !report.is_bounce() {
        return ReportUse::Drop;
    }
    // The client then knows of a bounce anyway, and this one may end the doubt.
    let mut own = history.reports.iter().filter(|stored| stored.recipient_index == Some(recipient));
    let has_bounced = own.any(|stored| stored.is_bounce() && !stored.denies_address());
    if is_confirmed || has_bounced { ReportUse::Record } else { ReportUse::AwaitConfirmation }
}
