//! The figures of one row of a report, and what each email adds to them.

use std::{collections::BTreeSet, time::Duration};

use postrider_email::{
    delivery::{DeliveryEventKind, EmailResult, ProviderName},
    filter::{DeliveryFilter, Filter},
};
use time::OffsetDateTime;

use super::delays::Delays;
use crate::list::ListRow;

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
    pub bounced: u64,
    pub complained: u64,
    pub by_backup: u64,
    pub in_time: u64,
    /// Those that left late, have failed or expired, or are overdue.
    pub late: u64,
    /// From being due to being accepted by a provider.
    pub delays: Delays,
    /// The emails of providers that report deliveries, and how many of those were delivered.
    reportable: u64,
    reportable_delivered: u64,
}

/// A figure that a list can show.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Count {
    Emails,
    Result(EmailResult),
    Canceled,
    Bounced,
    Complained,
}

/// What a report knows of one email.
pub struct CountedEmail {
    pub accepted_at: OffsetDateTime,
    pub due_since: OffsetDateTime,
    /// The provider by which it has left.
    pub provider: Option<ProviderName>,
    pub is_late: bool,
    result: EmailResult,
    is_canceled: bool,
    event: Option<DeliveryEventKind>,
    is_by_backup: bool,
    is_reportable: bool,
    /// `None` if it has not left.
    delay: Option<Duration>,
}

impl CountedEmail {
    /// `None` for a row without a result.
    pub(super) fn new(
        row: &ListRow,
        within: Duration,
        reporting: &BTreeSet<String>,
        now: OffsetDateTime,
    ) -> Option<Self> {
        let result = row.headline()?.result;
        let due_since = row.summary.due_since;
        let since_due = |time: OffsetDateTime| Duration::try_from(time - due_since).unwrap_or_default();
        let departure = row.first_departure();
        let delay = departure.as_ref().map(|left| since_due(left.ended_at));
        let is_late = match delay {
            Some(delay) => delay > within,
            None if result == EmailResult::Pending => since_due(now) > within,
            // Canceling an email that is overdue does not undo that.
            None if row.is_canceled => row.summary.finished_at.is_none_or(|at| since_due(at) > within),
            None => true,
        };
        let is_by_backup = departure.as_ref().is_some_and(|left| left.is_by_backup);
        let provider = departure.and_then(|left| left.provider);
        Some(Self {
            accepted_at: row.summary.accepted_at,
            due_since,
            is_reportable: provider.as_ref().is_some_and(|provider| reporting.contains(provider.as_str())),
            provider,
            is_late,
            result,
            is_canceled: row.is_canceled,
            event: row.delivery.as_ref().map(|event| event.kind),
            is_by_backup,
            delay,
        })
    }
}

impl Figures {
    pub(super) fn add(&mut self, email: &CountedEmail) {
        self.emails += 1;
        *match email.result {
            EmailResult::Pending => &mut self.pending,
            EmailResult::Sent => &mut self.sent,
            EmailResult::Delivered => &mut self.delivered,
            EmailResult::NotArrived if email.is_canceled => &mut self.canceled,
            EmailResult::NotArrived => &mut self.not_arrived,
            EmailResult::Unknown => &mut self.unknown,
        } += 1;
        self.bounced += u64::from(email.event == Some(DeliveryEventKind::Bounced));
        self.complained += u64::from(email.event == Some(DeliveryEventKind::Complained));
        self.by_backup += u64::from(email.is_by_backup);
        self.late += u64::from(email.is_late);
        self.reportable += u64::from(email.is_reportable);
        self.reportable_delivered += u64::from(email.is_reportable && email.result == EmailResult::Delivered);
        if let Some(delay) = email.delay {
            self.in_time += u64::from(!email.is_late);
            self.delays.add(delay);
        }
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
        }
    }

    pub fn share_in_time(&self) -> Option<f64> {
        share(self.in_time, self.in_time + self.late)
    }

    pub fn delivery_rate(&self) -> Option<f64> {
        share(self.reportable_delivered, self.reportable)
    }
}

impl Count {
    /// Narrows the filter of a row to the emails of a count above zero. `None` if no filter has exactly those, because a
    /// further condition would change what the row's own conditions mean.
    pub fn narrow(self, row: &Filter) -> Option<Filter> {
        let Filter { provider, last_outcome, delivery, cause, .. } = row;
        let takes_result = provider.is_none() && last_outcome.is_none() && delivery.is_none() && cause.is_none();
        let with_result = |result, is_canceled: Option<bool>| {
            let is_canceled = is_canceled.or(row.is_canceled);
            takes_result.then(|| Filter { results: vec![result], is_canceled, ..row.clone() })
        };
        let with_event = |kind| delivery.is_none().then(|| Filter { delivery: Some(kind), ..row.clone() });
        match self {
            Self::Emails => Some(row.clone()),
            Self::Result(result) => with_result(result, (result == EmailResult::NotArrived).then_some(false)),
            Self::Canceled => with_result(EmailResult::NotArrived, Some(true)),
            Self::Bounced => with_event(DeliveryFilter::Bounced),
            Self::Complained => with_event(DeliveryFilter::Complained),
        }
    }
}

fn share(part: u64, whole: u64) -> Option<f64> {
    (whole > 0).then(|| part as f64 / whole as f64)
}
