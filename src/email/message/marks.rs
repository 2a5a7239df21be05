//! Decides what an email's marks mean: its priority, its expiry, and the ways to make it sensitive. The table in
//! `docs/reference.md` shows the same to users.

use std::time::Duration;

use time::OffsetDateTime;

use super::{Message, Priority, SubjectPrivacy, UnknownOutcome};

/// Somebody waits for an email that expires this soon after its acceptance, as for a sign-in code. Nobody waits for a
/// reminder that was scheduled last week, or for the last email of a mailing, however close its expiry has come.
const AWAITED_WITHIN: Duration = Duration::from_hours(1);

/// Says that an email is sensitive only because all emails of its client are. It may be a reset or part of a mailing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BlanketMark {
    /// Nothing tells the client's resets from its other emails.
    WithoutPhrases,
    /// The client has `sensitive_subjects`, and this subject has none of them.
    BesidePhrases,
}

/// How much a delay would harm. Each level also has the effects of those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Urgency {
    Ordinary,
    /// It avoids a failing provider, and waits less for a silent one.
    Urgent,
    /// It takes another provider rather than wait for a rate limit.
    PassesRateLimit,
    /// Somebody waits for it. It goes ahead of the others at a busy provider, avoids a slow one, and may use the last
    /// fifth of a plan limit even without an outage.
    Awaited,
}

impl Message {
    /// Whether its request or a phrase has marked this very email as sensitive.
    pub fn is_marked_itself(&self) -> bool {
        self.sensitive && self.blanket_mark.is_none()
    }

    /// Whether it is a *code*, such as a sign-in code or a reset: being late harms it, and a second copy does not. An
    /// email with any other mark may be an invoice or part of a mailing.
    pub fn is_code(&self) -> bool {
        self.is_marked_itself() && self.unknown_outcome == UnknownOutcome::Resend
    }

    /// Its priority if the request states none. A reset must not queue behind a mailing of its own client.
    pub fn default_priority(&self) -> Priority {
        if self.is_marked_itself() { Priority::High } else { Priority::Normal }
    }

    pub fn urgency(&self, expire_at: Option<OffsetDateTime>) -> Urgency {
        let expires_soon = expire_at.is_some_and(|at| at <= self.accepted_at + AWAITED_WITHIN);
        let is_marked_by_expiry = expires_soon && self.priority != Priority::Bulk;
        if self.priority == Priority::High || self.is_marked_itself() || is_marked_by_expiry {
            return Urgency::Awaited;
        }
        match self.blanket_mark {
            Some(BlanketMark::WithoutPhrases) => Urgency::PassesRateLimit,
            Some(BlanketMark::BesidePhrases) => Urgency::Urgent,
            None => Urgency::Ordinary,
        }
    }

    /// Whether a trial may risk delaying or losing it. A copy that must avoid a provider has had trouble already.
    pub fn tolerates_trial(&self, expire_at: Option<OffsetDateTime>) -> bool {
        self.priority != Priority::High && !self.sensitive && expire_at.is_none() && self.not_through.is_none()
    }

    /// Its subject as operators may see it.
    pub fn shown_subject(&self, now: OffsetDateTime) -> String {
        let privacy = SubjectPrivacy::new(self.sensitive, self.blanket_mark.is_some(), self.first_due_at(), now);
        privacy.show(&self.email.subject, self.phrase.as_deref().or(self.email.document_type.as_deref()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::{ClientId, Email, EmailAddress, Mailbox};

    #[test]
    fn an_expiry_is_a_mark_only_within_an_hour_of_the_acceptance_and_not_for_bulk() {
        let mailbox = || Mailbox { name: None, address: EmailAddress::parse("ada@example.org").unwrap() };
        let accepted_at = OffsetDateTime::UNIX_EPOCH;
        let after = |minutes: u64| accepted_at + Duration::from_mins(minutes);
        // The minutes from the acceptance to `send_at`, and to `expire_at`.
        for (priority, due, expiry, expected) in [
            (Priority::Normal, None, None, Urgency::Ordinary),
            (Priority::Normal, None, Some(60), Urgency::Awaited),
            (Priority::Normal, None, Some(61), Urgency::Ordinary),
            (Priority::Normal, Some(5), Some(15), Urgency::Awaited),
            (Priority::Normal, Some(7_200), Some(7_210), Urgency::Ordinary),
            (Priority::Bulk, None, Some(10), Urgency::Ordinary),
            (Priority::High, Some(7_200), Some(7_210), Urgency::Awaited),
        ] {
            let message = Message::new(ClientId::new("shop"), accepted_at, Email::new(mailbox(), vec![mailbox()]));
            let message = Message { priority, scheduled_for: due.map(after), ..message };
            assert_eq!(message.urgency(expiry.map(after)), expected, "{priority:?} {due:?} {expiry:?}");
        }
    }
}
