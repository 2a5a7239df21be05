//! The state that a demotion decision saves for the next one.

use std::{collections::BTreeMap, time::Duration};

use postrider_email::delivery::EventCause;
use time::OffsetDateTime;

use super::{DeliveryHistory, DemotionScope, EmailFacts};

/// What a decision saves. Its size does not depend on the traffic.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DecisionState {
    /// The send time up to which the last decision sampled emails. The sample of a decision is `DecisionInput::emails`.
    pub sampled_until: Option<OffsetDateTime>,
    pub history: DeliveryHistory,
    /// The window of each scope that has a recent event with a cause. A scope is a set of emails: all emails, or only
    /// those to one domain, from one domain, or both.
    pub windows: BTreeMap<DemotionScope, ResultWindow>,
    /// The demotions that have ended within a day, oldest first.
    pub ended: Vec<RecentlyEndedDemotion>,
}

pub(super) type ResultWindows = BTreeMap<DemotionScope, ResultWindow>;

/// A sliding window of the delivery results for the latest addresses in a scope.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResultWindow {
    /// When Postrider accepted the first email that the provider's fault affected. That email may have left the window
    /// since.
    pub since: OffsetDateTime,
    /// One result for each address, newest first. In a window for all recipient domains, one for each witness.
    pub results: Vec<AddressResult>,
}

/// The delivery result of the last email to an address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AddressResult {
    pub email: EmailFacts,
    /// The cause, if the email bounced or was deferred through the provider's fault.
    pub cause: Option<EventCause>,
    /// Whether the provider is still trying to deliver it.
    pub is_deferral: bool,
}

/// A demotion that has ended. Emails in its scope that were sent before its end cannot cause another demotion.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecentlyEndedDemotion {
    /// The emails that it applied to.
    pub scope: DemotionScope,
    pub ended_at: OffsetDateTime,
    pub trial_interval: Duration,
}
