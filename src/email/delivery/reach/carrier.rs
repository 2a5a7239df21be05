//! Says which providers have taken a message for a recipient, and what has become of it at each of them.
//!
//! The recipient's [`Reach`] is the best of all attempts. A provider is judged by its own, so a bounce or a complaint stays
//! with it, whatever came later.

use time::OffsetDateTime;

use super::{Reach, RecipientHistory, Report};
use crate::{
    delivery::{
        DeliveryEventKind, History, ProviderName,
        attribution::{Reply, StoredAttempt, attempts_for},
    },
    message::RecipientIndex,
};

/// A provider that has taken a message, as its reply, its report or an operator says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Carrier {
    pub provider: ProviderName,
    /// When the attempt began by which it has taken the message.
    pub at: OffsetDateTime,
    /// Whether that is the verdict of an attempt at this provider.
    pub is_delivered: bool,
    pub has_bounce: bool,
    pub has_complaint: bool,
}

impl History<'_> {
    /// Has each provider once. A bounce or a complaint that names no recipient counts for all that it can be about.
    pub fn carriers(self, recipient: RecipientIndex) -> Vec<Carrier> {
        let history = RecipientHistory::new(self, recipient, None);
        let mut carriers = Vec::new();
        for attempt in history.attempts.iter().filter(|attempt| attempt.reply == Reply::Accepted) {
            if let Some(provider) = &attempt.entry.provider {
                find_or_add(&mut carriers, provider, attempt.entry.at);
            }
        }
        if let Some(handover) = self.confirmation(recipient)
            && let Some(provider) = handover.provider
        {
            find_or_add(&mut carriers, provider, handover.at);
        }
        for report in &history.reports {
            history.add_report(&mut carriers, report);
        }
        for recorded in self.reports.iter().filter(|recorded| recorded.recipient_index.is_none()) {
            if self.recipient_count > 1 && recorded.event.kind.is_lasting() {
                let report = Report { recorded, attempts: attempts_for(recorded, &history.attempts) };
                history.add_report(&mut carriers, &report);
            }
        }
        carriers
    }
}

impl Carrier {
    /// Whether it has a report of a [lasting](DeliveryEventKind::is_lasting) kind.
    pub fn has(&self, kind: DeliveryEventKind) -> bool {
        match kind {
            DeliveryEventKind::Bounced => self.has_bounce,
            DeliveryEventKind::Complained => self.has_complaint,
            DeliveryEventKind::Delivered | DeliveryEventKind::Delayed | DeliveryEventKind::Unsubscribed => false,
        }
    }
}

impl RecipientHistory<'_> {
    fn add_report(&self, carriers: &mut Vec<Carrier>, report: &Report<'_>) {
        let event = &report.recorded.event;
        let mut attempts = report.attempts.iter().map(|index| self.attempts[*index]);
        let sending = attempts.rfind(StoredAttempt::may_have_sent).map(|attempt| attempt.entry);
        let is_about_refusals = sending.is_none() && !report.attempts.is_empty();
        if is_about_refusals || (report.is_delay() && !self.shows_acceptance(report)) {
            return;
        }
        // Two providers may share an account, so the attempt says which of them had the message. A restore does not.
        let called = sending.and_then(|entry| Some((entry.provider.as_ref()?, entry.at)));
        let (provider, at) = called.unwrap_or((&event.provider, report.recorded.received_at));
        let carrier = find_or_add(carriers, provider, at);
        carrier.has_bounce |= event.kind == DeliveryEventKind::Bounced;
        carrier.has_complaint |= event.kind == DeliveryEventKind::Complained;
        if event.kind.shows_delivery() {
            let best = report.attempts.iter().map(|index| self.verdict(*index)).max();
            carrier.is_delivered |= best.or_else(|| self.reports_without_attempt()) == Some(Reach::Delivered);
        }
    }
}

fn find_or_add<'a>(carriers: &'a mut Vec<Carrier>, provider: &ProviderName, at: OffsetDateTime) -> &'a mut Carrier {
    let index = carriers.iter().position(|carrier| carrier.provider == *provider).unwrap_or(carriers.len());
    if index == carriers.len() {
        let provider = provider.clone();
        carriers.push(Carrier { provider, at, is_delivered: false, has_bounce: false, has_complaint: false });
    }
    &mut carriers[index]
}
