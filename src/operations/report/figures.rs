//! The figures of one row of a report, and what each email adds to them.

use std::{iter, time::Duration};

use postrider_email::{
    delivery::{Carrier, EmailResult, ProviderName},
    filter::{DeliveryFilter, Filter},
    message::MessageId,
};
use time::OffsetDateTime;

use super::delays::Delays;
use crate::{list::ListRow, operator::ReportingProviders, status::NotArrivedReason};

#[derive(Default)]
pub struct Figures {
    pub emails: u64,
    pub pending: u64,
    pub sent: u64,
    pub delivered: u64,
    /// Without those that were canceled on purpose.
    pub not_arrived: u64,
    pub unknown: u64,
    pub canceled: u64,
    pub by_backup: u64,
    pub in_time: u64,
    /// Those that left late, have failed or expired, or are overdue.
    pub late: u64,
    /// From being due to being accepted by a provider.
    pub delays: Delays,
    /// The emails with a bounce or a complaint. In a provider's row, they are those that had it there.
    pub bounced: u64,
    pub complained: u64,
    /// The messages that providers have taken, copies included. The rates are shares of these.
    pub messages: u64,
    pub delivery_rate: Rate,
    pub bounce_rate: Rate,
    pub complaint_rate: Rate,
}

/// A share of the messages whose providers report such an event.
#[derive(Default)]
pub struct Rate {
    part: u64,
    whole: u64,
}

/// A figure that a list can show.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Count {
    Emails,
    Result(EmailResult),
    Canceled,
    Bounced,
    Complained,
    ByBackup,
    Late,
}

/// What a report knows of one email.
pub struct CountedEmail {
    pub accepted_at: OffsetDateTime,
    pub due_since: OffsetDateTime,
    pub is_late: bool,
    /// Whether it has not arrived because its address does not exist. That is no sign of an outage.
    pub has_wrong_address: bool,
    /// The email and its copies, once for each provider that has taken them.
    pub messages: Vec<(MessageId, Carrier)>,
    /// The provider by which it has left.
    provider: Option<ProviderName>,
    result: EmailResult,
    is_canceled: bool,
    is_by_backup: bool,
    /// `None` if it has not left.
    delay: Option<Duration>,
}

impl CountedEmail {
    /// `None` for a row without a result.
    pub(super) fn new(row: &ListRow, within: Duration, now: OffsetDateTime) -> Option<Self> {
        let result = row.headline()?.result;
        let departure = row.first_departure();
        let wait = row.wait(departure.as_ref(), now);
        Some(Self {
            accepted_at: row.summary.accepted_at,
            due_since: row.summary.due_since,
            is_late: wait.is_late(within),
            has_wrong_address: row.not_arrived_reason() == Some(NotArrivedReason::NoSuchAddress),
            messages: row.carried_messages(),
            is_by_backup: departure.as_ref().is_some_and(|left| left.is_by_backup),
            provider: departure.and_then(|left| left.provider),
            result,
            is_canceled: row.is_canceled,
            delay: wait.delay(),
        })
    }

    /// The providers in whose rows it or one of its messages counts.
    pub(super) fn providers(&self) -> Vec<String> {
        let others = self.messages.iter().map(|(_, carrier)| carrier.provider.as_str());
        let others = others.filter(|name| *name != self.provider_name());
        let mut names = Vec::from_iter(iter::once(self.provider_name()).chain(others).map(str::to_owned));
        names.sort_unstable();
        names.dedup();
        names
    }

    /// Empty if it has not left.
    fn provider_name(&self) -> &str {
        self.provider.as_ref().map_or("", ProviderName::as_str)
    }
}

impl Figures {
    /// Adds as much of an email as belongs to the providers that the row covers.
    pub(super) fn add(&mut self, email: &CountedEmail, reporting: &ReportingProviders, covers: impl Fn(&str) -> bool) {
        if covers(email.provider_name()) {
            self.add_result(email);
        }
        let mut has_bounce = false;
        let mut has_complaint = false;
        for (_, carrier) in email.messages.iter().filter(|(_, carrier)| covers(carrier.provider.as_str())) {
            self.add_message(carrier, reporting);
            has_bounce |= carrier.has_bounce;
            has_complaint |= carrier.has_complaint;
        }
        self.bounced += u64::from(has_bounce);
        self.complained += u64::from(has_complaint);
    }

    pub fn is_empty(&self) -> bool {
        self.emails == 0 && self.messages == 0
    }

    pub fn get(&self, count: Count) -> u64 {
        match count {
            Count::Emails => self.emails,
            Count::Result(EmailResult::Pending) => self.pending,
            Count::Result(EmailResult::Sent) => self.sent,
            Count::Result(EmailResult::Delivered) => self.delivered,
            Count::Result(EmailResult::NotArrived) => self.not_arrived,
            Count::Result(EmailResult::Unknown) => self.unknown,
            Count::Canceled => self.canceled,
            Count::Bounced => self.bounced,
            Count::Complained => self.complained,
            Count::ByBackup => self.by_backup,
            Count::Late => self.late,
        }
    }

    pub fn share_in_time(&self) -> Option<f64> {
        Rate { part: self.in_time, whole: self.in_time + self.late }.share()
    }

    fn add_result(&mut self, email: &CountedEmail) {
        self.emails += 1;
        *match email.result {
            EmailResult::Pending => &mut self.pending,
            EmailResult::Sent => &mut self.sent,
            EmailResult::Delivered => &mut self.delivered,
            EmailResult::NotArrived if email.is_canceled => &mut self.canceled,
            EmailResult::NotArrived => &mut self.not_arrived,
            EmailResult::Unknown => &mut self.unknown,
        } += 1;
        self.by_backup += u64::from(email.is_by_backup);
        self.late += u64::from(email.is_late);
        if let Some(delay) = email.delay {
            self.in_time += u64::from(!email.is_late);
            self.delays.add(delay);
        }
    }

    fn add_message(&mut self, carrier: &Carrier, reporting: &ReportingProviders) {
        self.messages += 1;
        if reporting.deliveries.contains(carrier.provider.as_str()) {
            self.delivery_rate.add(carrier.is_delivered);
        }
        if reporting.bounces.contains(carrier.provider.as_str()) {
            self.bounce_rate.add(carrier.has_bounce);
            self.complaint_rate.add(carrier.has_complaint);
        }
    }
}

impl Rate {
    /// From 0 to 1; `None` without such messages.
    pub fn share(&self) -> Option<f64> {
        (self.whole > 0).then(|| self.part as f64 / self.whole as f64)
    }

    fn add(&mut self, is_part: bool) {
        self.part += u64::from(is_part);
        self.whole += 1;
    }
}

impl Count {
    /// Narrows the filter of a report to the emails of a count above zero. `None` if no filter has exactly those, because a
    /// further condition would change what the report's own conditions mean.
    pub(super) fn narrow(self, all: &Filter, within: Duration) -> Option<Filter> {
        let takes_result = all.provider.is_none() && all.last_outcome.is_none() && !all.is_about_events();
        let with_result = |result, is_canceled: Option<bool>| {
            let is_canceled = is_canceled.or(all.is_canceled);
            takes_result.then(|| Filter { results: vec![result], is_canceled, ..all.clone() })
        };
        let takes_event = all.delivery.is_none() && all.carried_by.is_none();
        let with_event = |kind| takes_event.then(|| Filter { delivery: Some(kind), ..all.clone() });
        match self {
            Self::Emails => Some(all.clone()),
            Self::Result(result) => with_result(result, (result == EmailResult::NotArrived).then_some(false)),
            Self::Canceled => with_result(EmailResult::NotArrived, Some(true)),
            Self::Bounced => with_event(DeliveryFilter::Bounced),
            Self::Complained => with_event(DeliveryFilter::Complained),
            Self::ByBackup => Some(Filter { is_by_backup: true, ..all.clone() }),
            // An email that is late for the longer time is late for both.
            Self::Late => Some(Filter { late_after: all.late_after.max(Some(within)), ..all.clone() }),
        }
    }
}
