//! Serializes the `DecisionState` that the demotion job keeps between runs. Do not rename the fields: their names are
//! the keys of the stored JSON.

use std::{collections::BTreeMap, time::Duration};

use postrider_email::delivery::EventCause;
use postrider_shared_health::demotion::{
    AddressResult, DecisionState, DeliveryHistory, DemotionScope, DomainRecord, RecentlyEndedDemotion, ResultWindow,
    Share, UnreportedEmails,
};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::cluster::demotions::{StoredEmail, StoredTime};

/// Parses the stored state. Unreadable JSON gives an empty state, which later events rebuild.
pub(super) fn read_state(json: &Value) -> DecisionState {
    let stored = StoredState::deserialize(json).unwrap_or_default();
    DecisionState {
        sampled_until: stored.sampled_until.map(|at| at.0),
        history: stored.history.into_history(),
        windows: stored.windows.into_iter().map(StoredWindow::into_window).collect(),
        ended: stored.ended.into_iter().map(StoredEnd::into_ended_demotion).collect(),
    }
}

/// Parses the part of the stored state that has the key `history`.
pub(super) fn read_history(json: &Value) -> DeliveryHistory {
    StoredHistory::deserialize(json).unwrap_or_default().into_history()
}

pub(super) fn write_state(state: &DecisionState) -> Value {
    let stored = StoredState {
        sampled_until: state.sampled_until.map(StoredTime),
        history: StoredHistory::new(&state.history),
        windows: state.windows.iter().map(|(scope, window)| StoredWindow::new(scope, window)).collect(),
        ended: state.ended.iter().map(StoredEnd::new).collect(),
    };
    serde_json::to_value(stored).expect("texts and numbers can be written as JSON")
}

/// The stored form of `DecisionState`, which explains the fields.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct StoredState {
    sampled_until: Option<StoredTime>,
    history: StoredHistory,
    windows: Vec<StoredWindow>,
    ended: Vec<StoredEnd>,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct StoredHistory {
    recipients: BTreeMap<String, StoredDomain>,
    senders: BTreeMap<String, StoredDomain>,
    delivered_until: Option<StoredTime>,
    /// The matching emails, and all emails.
    late: (u32, u32),
    reported_late: (u32, u32),
    /// The first email, the last one, and their number.
    unreported: Option<(StoredTime, StoredTime, u32)>,
}

impl StoredHistory {
    fn new(history: &DeliveryHistory) -> Self {
        Self {
            recipients: map_values(&history.recipients, StoredDomain::new),
            senders: map_values(&history.senders, StoredDomain::new),
            delivered_until: history.delivered_until.map(StoredTime),
            late: (history.late.matching, history.late.total),
            reported_late: (history.reported_late.matching, history.reported_late.total),
            unreported: history
                .unreported
                .map(|emails| (StoredTime(emails.first_at), StoredTime(emails.last_at), emails.count)),
        }
    }

    fn into_history(self) -> DeliveryHistory {
        DeliveryHistory {
            recipients: map_values(&self.recipients, StoredDomain::record),
            senders: map_values(&self.senders, StoredDomain::record),
            delivered_until: self.delivered_until.map(|at| at.0),
            late: Share { matching: self.late.0, total: self.late.1 },
            reported_late: Share { matching: self.reported_late.0, total: self.reported_late.1 },
            unreported: self.unreported.map(|(first, last, count)| UnreportedEmails {
                first_at: first.0,
                last_at: last.0,
                count,
            }),
        }
    }
}

fn map_values<A, B>(domains: &BTreeMap<String, A>, convert: fn(&A) -> B) -> BTreeMap<String, B> {
    domains.iter().map(|(domain, value)| (domain.clone(), convert(value))).collect()
}

#[derive(Serialize, Deserialize)]
struct StoredDomain {
    sent_at: StoredTime,
    deliveries: u32,
    delivered_at: Option<StoredTime>,
    failed_at: Option<StoredTime>,
    reported: Option<(StoredTime, StoredTime)>,
}

impl StoredDomain {
    fn new(record: &DomainRecord) -> Self {
        Self {
            sent_at: StoredTime(record.sent_at),
            deliveries: record.deliveries,
            delivered_at: record.delivered_at.map(StoredTime),
            failed_at: record.failed_at.map(StoredTime),
            reported: record.reported.map(|(first, last)| (StoredTime(first), StoredTime(last))),
        }
    }

    fn record(&self) -> DomainRecord {
        DomainRecord {
            sent_at: self.sent_at.0,
            deliveries: self.deliveries,
            delivered_at: self.delivered_at.map(|at| at.0),
            failed_at: self.failed_at.map(|at| at.0),
            reported: self.reported.map(|(first, last)| (first.0, last.0)),
        }
    }
}

#[derive(Serialize, Deserialize)]
struct StoredWindow {
    recipient_domain: Option<String>,
    sender_domain: Option<String>,
    since: StoredTime,
    results: Vec<StoredResult>,
}

impl StoredWindow {
    fn new(scope: &DemotionScope, window: &ResultWindow) -> Self {
        let DemotionScope { recipient_domain, sender_domain } = scope.clone();
        let results = window.results.iter().map(StoredResult::new).collect();
        Self { recipient_domain, sender_domain, since: StoredTime(window.since), results }
    }

    fn into_window(self) -> (DemotionScope, ResultWindow) {
        let scope = DemotionScope { recipient_domain: self.recipient_domain, sender_domain: self.sender_domain };
        let results = self.results.into_iter().map(StoredResult::into_result).collect();
        (scope, ResultWindow { since: self.since.0, results })
    }
}

#[derive(Serialize, Deserialize)]
struct StoredResult {
    #[serde(flatten)]
    email: StoredEmail,
    cause: Option<String>,
    is_deferral: bool,
}

impl StoredResult {
    fn new(result: &AddressResult) -> Self {
        let cause = result.cause.map(|cause| cause.as_str().to_owned());
        Self { email: StoredEmail::new(&result.email), cause, is_deferral: result.is_deferral }
    }

    fn into_result(self) -> AddressResult {
        let cause = self.cause.as_deref().and_then(EventCause::parse);
        AddressResult { email: self.email.into_facts(), cause, is_deferral: self.is_deferral }
    }
}

#[derive(Serialize, Deserialize)]
struct StoredEnd {
    recipient_domain: Option<String>,
    sender_domain: Option<String>,
    ended_at: StoredTime,
    trial_interval: Duration,
}

impl StoredEnd {
    fn new(ended: &RecentlyEndedDemotion) -> Self {
        let DemotionScope { recipient_domain, sender_domain } = ended.scope.clone();
        Self {
            recipient_domain,
            sender_domain,
            ended_at: StoredTime(ended.ended_at),
            trial_interval: ended.trial_interval,
        }
    }

    fn into_ended_demotion(self) -> RecentlyEndedDemotion {
        let scope = DemotionScope { recipient_domain: self.recipient_domain, sender_domain: self.sender_domain };
        RecentlyEndedDemotion { scope, ended_at: self.ended_at.0, trial_interval: self.trial_interval }
    }
}

#[cfg(test)]
mod tests {
    use postrider_shared_health::demotion::EmailFacts;
    use time::{OffsetDateTime, macros::datetime};

    use super::*;

    fn at(microseconds: u64) -> OffsetDateTime {
        datetime!(2026-12-01 12:00 UTC) + Duration::from_micros(microseconds)
    }

    #[test]
    fn a_state_is_read_back_as_it_was_written() {
        let (sender_domain, recipient_domain) = ("shop.example".to_owned(), "mail.example".to_owned());
        let scope = DemotionScope {
            recipient_domain: Some(recipient_domain.clone()),
            sender_domain: Some(sender_domain.clone()),
        };
        let email = EmailFacts::new(sender_domain, recipient_domain, 7, at(1), at(2));
        let record = DomainRecord {
            sent_at: at(4),
            deliveries: 2,
            delivered_at: Some(at(5)),
            failed_at: Some(at(6)),
            reported: Some((at(10), at(11))),
        };
        let history = DeliveryHistory {
            recipients: [("fast.example".to_owned(), record)].into(),
            senders: [("news.example".to_owned(), DomainRecord { deliveries: 3, ..record })].into(),
            delivered_until: Some(at(7)),
            late: Share { matching: 1, total: 20 },
            reported_late: Share { matching: 2, total: 30 },
            unreported: Some(UnreportedEmails { first_at: at(12), last_at: at(13), count: 4 }),
        };
        let results = vec![AddressResult { email, cause: Some(EventCause::Authentication), is_deferral: true }];
        let state = DecisionState {
            sampled_until: Some(at(3)),
            history,
            windows: [(scope.clone(), ResultWindow { since: at(8), results })].into(),
            ended: vec![RecentlyEndedDemotion { scope, ended_at: at(9), trial_interval: Duration::from_millis(1_500) }],
        };
        assert_eq!(read_state(&write_state(&state)), state);
        assert_eq!(read_history(&write_state(&state)["history"]), state.history);
        assert_eq!(read_state(&serde_json::json!({ "windows": 1 })), DecisionState::default());
    }
}
