//! The input of a demotion decision: the provider's emails and events since the last decision.

use std::time::Duration;

use postrider_email::delivery::{DeliveryEventKind, EventCause};
use time::OffsetDateTime;
use uuid::Uuid;

use super::{DemotionScope, domains::registrable_domain};

/// The maximum number of events that a decision gets. If more have arrived, it gets the newest.
pub const MAX_REPORTS: usize = 2_000;

/// The maximum number of sent emails that a decision gets.
pub const MAX_EMAILS: usize = 100;

/// Emails older than this are ignored as evidence.
pub const MAX_EVIDENCE_AGE: Duration = Duration::from_hours(24);

/// The longest time between two decisions.
const MAX_DECISION_INTERVAL: Duration = Duration::from_secs(10);

/// The settings that a decision depends on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DemotionSettings {
    /// `events.slow_after`: how long after sending an email its delivery event is due. Zero turns demotion off.
    pub slow_after: Duration,
    /// `events.trial_interval`: the time between two trials of a demoted provider.
    pub trial_interval: Duration,
    /// Whether the provider posts events, and is of a kind that can report deliveries.
    pub can_report_deliveries: bool,
}

/// An email to one address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EmailFacts {
    pub sender_domain: String,
    pub recipient_domain: String,
    /// `recipient_domain` without its subdomains.
    pub(crate) registrable_domain: String,
    /// A hash of the address. It can tell a few addresses apart, but is too short to identify one.
    pub address_hash: u16,
    /// When Postrider accepted the email. In a report, it is its `send_at` if that is later.
    pub accepted_at: OffsetDateTime,
    /// When the provider accepted it.
    pub sent_at: OffsetDateTime,
}

/// An event that reports a delivery, a delay or a bounce.
#[derive(Clone, Debug)]
pub struct ReportedEvent {
    /// The email and address that the event is about.
    pub email: EmailFacts,
    /// Whether the email was delivered, delayed or bounced.
    pub kind: DeliveryEventKind,
    /// Set if the provider is at fault.
    pub cause: Option<EventCause>,
    /// When it happened, by the provider's clock.
    pub occurred_at: OffsetDateTime,
    /// When it arrived.
    pub received_at: OffsetDateTime,
}

/// An email or a test email that the provider has accepted, with a summary of its events so far.
#[derive(Clone, Debug)]
pub struct SentEmail {
    /// The ID of the message or test email.
    pub id: Uuid,
    /// The facts for one recipient. An email can be listed for a second one, whom it has not reached.
    pub email: EmailFacts,
    pub is_test: bool,
    /// When it was delivered, by the provider's clock.
    pub delivered_at: Option<OffsetDateTime>,
    pub has_bounced: bool,
    /// Set if it was reported as delayed.
    pub deferral: Option<Deferral>,
    /// Whether one of its events has a cause, which means that the provider is at fault.
    pub has_cause: bool,
}

/// Why an email was delayed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Deferral {
    /// It would be delayed with any provider: the mailbox is full, or its server uses greylisting.
    Mailbox,
    /// Any other reason, or none was given.
    Other,
}

/// Whether an email arrived within `events.slow_after`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Timeliness {
    OnTime,
    Late,
    /// It has bounced, was delayed because of its mailbox, or has a cause, for which there are other rules.
    Neither,
}

/// The facts about one provider on which a decision is based.
#[derive(Clone, Debug)]
pub struct DecisionInput {
    /// The time of the decision.
    pub now: OffsetDateTime,
    pub settings: DemotionSettings,
    /// The events that have arrived since the last decision, newest first: [`MAX_REPORTS`] at most.
    pub reports: Vec<ReportedEvent>,
    /// The last emails that were sent up to `DeliveryHistory::sample_until`, newest first: [`MAX_EMAILS`] at most.
    pub emails: Vec<SentEmail>,
    /// The trial emails that the provider has accepted and that have no result yet.
    pub trials: Vec<SentEmail>,
    /// When its last event of any kind arrived.
    pub last_event_at: Option<OffsetDateTime>,
    /// When Postrider last refused a post to its event endpoint, if no event has arrived since.
    pub posts_refused_at: Option<OffsetDateTime>,
    /// When an event last said that the account is suspended.
    pub suspended_at: Option<OffsetDateTime>,
    /// When an event last said that the account is reactivated.
    pub reactivated_at: Option<OffsetDateTime>,
    /// When the settings last changed to another account, or to other credentials.
    pub account_changed_at: Option<OffsetDateTime>,
    /// When an operator last set the provider to `on`.
    pub reenabled_at: Option<OffsetDateTime>,
}

impl DecisionInput {
    /// A delivery that matched no email was reported at this time. It may be about any earlier email without an event,
    /// so these are not late. A trial passes, since it could never be shown to be delivered.
    pub fn allow_for_unmatched_event(&mut self, at: OffsetDateTime) {
        let may_be_meant = |sent: &SentEmail| !sent.is_test && !sent.has_event() && sent.email.sent_at <= at;
        self.emails.retain(|sent| !may_be_meant(sent));
        for trial in self.trials.iter_mut().filter(|trial| may_be_meant(trial)) {
            trial.delivered_at = Some(trial.email.sent_at);
        }
    }
}

impl DemotionSettings {
    /// The time between two decisions.
    pub fn decision_interval(slow_after: Duration) -> Duration {
        if slow_after.is_zero() { MAX_DECISION_INTERVAL } else { MAX_DECISION_INTERVAL.min(slow_after / 4) }
    }
}

impl SentEmail {
    /// An email that has no event yet.
    pub fn new(id: Uuid, email: EmailFacts) -> Self {
        Self { id, email, is_test: false, delivered_at: None, has_bounced: false, deferral: None, has_cause: false }
    }

    pub(super) fn has_event(&self) -> bool {
        self.delivered_at.is_some() || self.has_bounced || self.deferral.is_some()
    }

    /// Judges an email whose event is due.
    pub(super) fn timeliness(&self, slow_after: Duration) -> Timeliness {
        if self.delivered_at.is_some_and(|at| at <= self.email.sent_at + slow_after) {
            Timeliness::OnTime
        } else if self.has_bounced || self.has_cause || self.deferral == Some(Deferral::Mailbox) {
            Timeliness::Neither
        } else {
            Timeliness::Late
        }
    }
}

impl EmailFacts {
    /// The domains must be lowercase.
    pub fn new(
        sender_domain: String,
        recipient_domain: String,
        address_hash: u16,
        accepted_at: OffsetDateTime,
        sent_at: OffsetDateTime,
    ) -> Self {
        let registrable_domain = registrable_domain(&recipient_domain).to_owned();
        Self { sender_domain, recipient_domain, registrable_domain, address_hash, accepted_at, sent_at }
    }

    pub(super) fn is_in(&self, scope: &DemotionScope) -> bool {
        scope.covers(&self.sender_domain, &self.recipient_domain)
    }
}
