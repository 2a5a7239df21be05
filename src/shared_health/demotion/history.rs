//! What a provider has delivered in the last week, by recipient domain and by sender domain. It says which domains are
//! known to take emails in time, and for which sender domains deliveries are *watched*: reported, so that a missing
//! report means something.

use std::{cmp::Reverse, collections::BTreeMap, mem, time::Duration};

use postrider_email::delivery::DeliveryEventKind;
use time::OffsetDateTime;

use super::{DecisionInput, DemotionSettings, EmailFacts, MAX_EVIDENCE_AGE, SentEmail, input::Timeliness};

/// A domain is forgotten after this long without an email, and a sender domain is not watched after this long without
/// a reported delivery.
const REMEMBERED_FOR: Duration = Duration::from_hours(7 * 24);

/// The maximum number of recipient domains, and of sender domains. Those with the most deliveries stay.
const MAX_DOMAINS: usize = 200;

/// A [`Share`] covers about this many emails.
const SHARE_SPAN: u32 = 2_000;

/// A provider posts its events in batches if more than one in this many timely deliveries is reported late.
const DELIVERIES_PER_LATE_REPORT: u32 = 50;

/// Events are missing after this many times `events.slow_after` without one: an hour by default.
const EVENTS_MISSING_AFTER: u32 = 12;

/// A provider that does report deliveries must leave this many emails without an event, since a few may be slow.
const MIN_UNREPORTED_EMAILS: u32 = 3;

/// The deliveries of one provider. Its size does not depend on the traffic. All times are those at which the provider
/// accepted an email.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DeliveryHistory {
    /// The recipient domains to which it has delivered in time.
    pub recipients: BTreeMap<String, DomainRecord>,
    pub senders: BTreeMap<String, DomainRecord>,
    /// The newest email that was delivered, in time or not.
    pub delivered_until: Option<OffsetDateTime>,
    /// How many of the emails to known domains were late.
    pub late: Share,
    /// How many of the timely deliveries were reported with a long delay.
    pub reported_late: Share,
    /// The emails that it has taken since its last event.
    pub unreported: Option<UnreportedEmails>,
}

/// The emails to or from one domain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DomainRecord {
    /// The newest email.
    pub sent_at: OffsetDateTime,
    /// Roughly how many were delivered in time.
    pub deliveries: u32,
    /// The newest of those.
    pub delivered_at: Option<OffsetDateTime>,
    /// For a recipient domain, the newest email that was late, or whose event has a cause.
    pub failed_at: Option<OffsetDateTime>,
    /// For a sender domain, the first and the last email whose delivery was reported.
    pub reported: Option<(OffsetDateTime, OffsetDateTime)>,
}

/// How many of the recent emails have some property. Older emails count less.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Share {
    pub matching: u32,
    pub total: u32,
}

/// A series of emails without any event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnreportedEmails {
    pub first_at: OffsetDateTime,
    pub last_at: OffsetDateTime,
    pub count: u32,
}

impl DeliveryHistory {
    /// How long after sending an email its event is due. A provider that posts its events in batches gets more time.
    pub(crate) fn report_due_after(&self, settings: &DemotionSettings) -> Duration {
        let posts_in_batches = self.reported_late.matching * DELIVERIES_PER_LATE_REPORT > self.reported_late.total;
        if posts_in_batches { settings.slow_after * 2 } else { settings.slow_after }
    }

    /// The latest send time of [`DecisionInput::emails`]. If the provider can report deliveries, only emails whose
    /// event is due are sampled.
    pub fn sample_until(&self, settings: &DemotionSettings, now: OffsetDateTime) -> OffsetDateTime {
        if settings.can_report_deliveries { now - self.report_due_after(settings) } else { now }
    }

    /// Whether deliveries are watched for any sender domain.
    pub fn is_watched(&self) -> bool {
        self.senders.values().any(|sender| sender.reported.is_some())
    }

    /// Whether the provider has ever reported a delivery. Unlike the sender domains, the counts are not forgotten.
    pub(super) fn was_ever_watched(&self) -> bool {
        self.is_watched() || self.reported_late.total > 0
    }

    /// The sender domains that had emails in the last week, and no reported delivery.
    pub fn unwatched_senders(&self) -> Vec<&str> {
        let unwatched = self.senders.iter().filter(|(_, sender)| sender.reported.is_none());
        unwatched.map(|(domain, _)| domain.as_str()).collect()
    }

    /// The emails since the provider's last event, if its events must be missing: it has taken them for long, or
    /// Postrider has refused a post since the first one.
    pub fn missing_events(
        &self,
        slow_after: Duration,
        post_refused_at: Option<OffsetDateTime>,
        now: OffsetDateTime,
    ) -> Option<UnreportedEmails> {
        let emails = self.unreported?;
        let are_enough = emails.count >= MIN_UNREPORTED_EMAILS || !self.is_watched();
        let is_overdue = emails.first_at + slow_after * EVENTS_MISSING_AFTER <= now;
        (are_enough && (is_overdue || post_refused_at.is_some_and(|at| at >= emails.first_at))).then_some(emails)
    }

    /// Whether the provider would report the delivery of this email. Emails before the first reported delivery of their
    /// sender domain may have been sent before its webhook was set up.
    pub(super) fn watches(&self, email: &EmailFacts) -> bool {
        self.watches_at(&email.sender_domain, email.sent_at)
    }

    /// The same for an email from this domain that the provider accepted at this time.
    pub fn watches_at(&self, sender_domain: &str, sent_at: OffsetDateTime) -> bool {
        let reported = self.senders.get(sender_domain).and_then(|sender| sender.reported);
        reported.is_some_and(|(first, _)| first <= sent_at)
    }

    pub(super) fn has_several_senders(&self, now: OffsetDateTime) -> bool {
        self.senders.values().filter(|sender| sender.sent_at + MAX_EVIDENCE_AGE > now).nth(1).is_some()
    }

    /// Whether no other sender domain has more deliveries.
    pub(super) fn is_main_sender(&self, domain: &str) -> bool {
        let deliveries = self.senders.get(domain).map_or(0, |sender| sender.deliveries);
        deliveries > 0 && self.senders.values().all(|other| other.deliveries <= deliveries)
    }

    /// Adds what a decision has read. `sampled_until` is the end of the previous decision's sample.
    pub(super) fn record(&mut self, input: &DecisionInput, sampled_until: Option<OffsetDateTime>) {
        let slow_after = input.settings.slow_after;
        let has_delivery = input.reports.iter().any(|report| report.kind == DeliveryEventKind::Delivered)
            || input.emails.iter().any(|sent| sent.delivered_at.is_some());
        if has_delivery && input.settings.can_report_deliveries && !self.is_watched() {
            // So far, an email that had not bounced counted as delivered. It may only have been slow.
            self.recipients.clear();
        }
        for report in input.reports.iter().rev() {
            let due_at = report.email.sent_at + slow_after;
            self.sender(&report.email);
            if report.kind == DeliveryEventKind::Delivered {
                let is_on_time = report.occurred_at <= due_at;
                self.record_reported_delivery(&report.email, is_on_time);
                if is_on_time {
                    // Of a large batch, a decision reads only the newest events, which have waited least.
                    let has_waited = report.received_at > report.occurred_at.max(report.email.sent_at) + slow_after / 2;
                    self.reported_late.add(has_waited || report.received_at > due_at);
                }
            } else if report.cause.is_some() {
                self.record_failure(&report.email);
            }
        }
        // The reports lack test emails, and emails without an event.
        for sent in input.emails.iter().rev() {
            self.record_sampled(sent, input);
        }
        self.record_unreported(input, sampled_until);
        self.forget_old(input);
    }

    fn record_sampled(&mut self, sent: &SentEmail, input: &DecisionInput) {
        let (email, slow_after) = (&sent.email, input.settings.slow_after);
        self.sender(email);
        let timeliness = sent.timeliness(slow_after);
        if sent.delivered_at.is_some() {
            self.record_reported_delivery(email, timeliness == Timeliness::OnTime);
        } else if !sent.has_event() && email.sent_at + slow_after <= input.now && !self.is_watched() {
            // Where only bounces are reported, an email that has not bounced in time counts as delivered.
            self.record_delivery(email, true);
        }
        if sent.has_cause || (timeliness == Timeliness::Late && self.watches(email)) {
            self.record_failure(email);
        }
    }

    fn record_reported_delivery(&mut self, email: &EmailFacts, is_on_time: bool) {
        let sender = self.sender(email);
        let (first, last) = sender.reported.unwrap_or((email.sent_at, email.sent_at));
        sender.reported = Some((first.min(email.sent_at), last.max(email.sent_at)));
        self.record_delivery(email, is_on_time);
    }

    fn record_delivery(&mut self, email: &EmailFacts, is_on_time: bool) {
        self.delivered_until = self.delivered_until.max(Some(email.sent_at));
        if is_on_time {
            self.sender(email).count_delivery(email.sent_at);
            touch(&mut self.recipients, &email.recipient_domain, email.sent_at).count_delivery(email.sent_at);
        }
    }

    fn record_failure(&mut self, email: &EmailFacts) {
        if let Some(record) = self.recipients.get_mut(&email.recipient_domain) {
            record.failed_at = record.failed_at.max(Some(email.sent_at));
        }
    }

    fn record_unreported(&mut self, input: &DecisionInput, sampled_until: Option<OffsetDateTime>) {
        // The first sample may hold emails from before the events were set up.
        let Some(sampled_until) = sampled_until.filter(|_| input.settings.can_report_deliveries) else {
            self.unreported = None;
            return;
        };
        for email in input.emails.iter().rev().map(|sent| &sent.email).filter(|email| email.sent_at > sampled_until) {
            let (first_at, count) = self.unreported.map_or((email.sent_at, 0), |old| (old.first_at, old.count));
            self.unreported =
                Some(UnreportedEmails { first_at, last_at: email.sent_at, count: count.saturating_add(1) });
        }
        let cleared_at = input.last_event_at.max(input.reenabled_at);
        self.unreported.take_if(|emails| {
            cleared_at.is_some_and(|at| at >= emails.first_at) || emails.last_at + MAX_EVIDENCE_AGE <= input.now
        });
    }

    fn sender(&mut self, email: &EmailFacts) -> &mut DomainRecord {
        touch(&mut self.senders, &email.sender_domain, email.sent_at)
    }

    fn forget_old(&mut self, input: &DecisionInput) {
        let now = input.now;
        for sender in self.senders.values_mut() {
            // An SMTP relay may report some deliveries, but cannot be relied on to report all.
            sender.reported.take_if(|(_, last)| *last + REMEMBERED_FOR <= now || !input.settings.can_report_deliveries);
        }
        for domains in [&mut self.recipients, &mut self.senders] {
            domains.retain(|_, record| record.sent_at > now - REMEMBERED_FOR);
            if domains.len() > MAX_DOMAINS {
                let mut all = Vec::from_iter(mem::take(domains));
                all.sort_by_key(|(_, record)| Reverse((record.deliveries, record.sent_at)));
                domains.extend(all.into_iter().take(MAX_DOMAINS));
            }
        }
    }
}

impl DomainRecord {
    /// Whether an email that was sent at this time or later was delivered in time.
    pub(super) fn has_delivery_since(&self, time: OffsetDateTime) -> bool {
        self.delivered_at.is_some_and(|at| at >= time)
    }

    /// Whether no email has failed since the last timely delivery.
    pub(super) fn is_delivering(&self) -> bool {
        self.failed_at.is_none_or(|failed_at| self.delivered_at.is_some_and(|at| at > failed_at))
    }

    /// Decisions read an email several times, so only one that is newer than all others counts.
    fn count_delivery(&mut self, sent_at: OffsetDateTime) {
        if !self.has_delivery_since(sent_at) {
            self.deliveries = self.deliveries.saturating_add(1);
            self.delivered_at = Some(sent_at);
        }
    }
}

impl Share {
    pub(super) fn add(&mut self, is_matching: bool) {
        self.matching += u32::from(is_matching);
        self.total += 1;
        if self.total >= SHARE_SPAN {
            *self = Self { matching: self.matching / 2, total: self.total / 2 };
        }
    }
}

/// Notes that the domain had an email at this time, and returns its record.
fn touch<'a>(
    domains: &'a mut BTreeMap<String, DomainRecord>,
    domain: &str,
    sent_at: OffsetDateTime,
) -> &'a mut DomainRecord {
    let first = DomainRecord { sent_at, deliveries: 0, delivered_at: None, failed_at: None, reported: None };
    let record = domains.entry(domain.to_owned()).or_insert(first);
    record.sent_at = record.sent_at.max(sent_at);
    record
}
