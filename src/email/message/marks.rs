//! Decides what an email's marks mean: its priority, its expiry, and the ways to make it sensitive. The table in
//! `docs/reference.md` shows the same to users.

use std::time::Duration;

use time::OffsetDateTime;

use super::{Message, Priority, SubjectPrivacy};

/// Somebody waits for an email that expires this soon.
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

    /// Its priority if the request states none. A reset must not queue behind a mailing of its own client.
    pub fn default_priority(&self) -> Priority {
        if self.is_marked_itself() { Priority::High } else { Priority::Normal }
    }

    pub fn urgency(&self, expire_at: Option<OffsetDateTime>, now: OffsetDateTime) -> Urgency {
        let expires_soon = expire_at.is_some_and(|at| at <= now + AWAITED_WITHIN);
        if self.priority == Priority::High || self.is_marked_itself() || expires_soon {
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
