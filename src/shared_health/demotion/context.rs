//! What the rules of one decision read, and which emails they may take as evidence.

use time::OffsetDateTime;

use super::{
    DecisionInput, DecisionState, DeliveryHistory, EmailFacts, MAX_EVIDENCE_AGE, RecentlyEndedDemotion,
    mailbox_provider,
};

/// What the rules read.
pub(super) struct Context<'a> {
    pub(super) input: &'a DecisionInput,
    pub(super) history: &'a DeliveryHistory,
    /// The histories of the other providers.
    pub(super) others: &'a [&'a DeliveryHistory],
    pub(super) cutoffs: Cutoffs,
    /// The end of the previous decision's sample.
    pub(super) sampled_until: Option<OffsetDateTime>,
}

impl Context<'_> {
    /// Whether this recipient domain is known to take emails in time, from this provider or another. Another provider
    /// must have reported that: an email to a dead domain does not bounce in time either.
    pub(super) fn is_known(&self, domain: &str) -> bool {
        mailbox_provider(domain).is_some()
            || self.history.recipients.contains_key(domain)
            || self.others.iter().any(|other| other.recipients.contains_key(domain) && other.is_watched())
    }

    /// Whether this decision is the first to see an email of [`DecisionInput::emails`]. That list is a sample of the
    /// latest emails, and it may overlap with the sample of the previous decision.
    pub(super) fn is_newly_sampled(&self, email: &EmailFacts) -> bool {
        self.sampled_until.is_none_or(|until| email.sent_at > until)
    }
}

/// The cutoff times for evidence: an email sent up to its cutoff is ignored. Either the email is too old, or a
/// demotion that covered it has ended since it was sent.
pub(super) struct Cutoffs {
    /// The cutoff that applies to every email, regardless of its domains.
    pub(super) for_all_emails: OffsetDateTime,
    ended: Vec<RecentlyEndedDemotion>,
}

impl Cutoffs {
    pub(super) fn new(state: &DecisionState, input: &DecisionInput) -> Self {
        let ends = state.ended.iter().filter(|ended| ended.scope.is_all()).map(|ended| ended.ended_at);
        let for_all_emails = ends.chain(input.reenabled_at).fold(input.now - MAX_EVIDENCE_AGE, OffsetDateTime::max);
        Self { for_all_emails, ended: state.ended.clone() }
    }

    pub(super) fn is_evidence(&self, email: &EmailFacts) -> bool {
        if email.sent_at <= self.for_all_emails {
            return false;
        }
        !self.ended.iter().any(|ended| email.sent_at <= ended.ended_at && email.is_in(&ended.scope))
    }
}
