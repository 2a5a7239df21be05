//! The counts of this process that are not in the database yet.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use postrider_email::{
    delivery::{Attempt, DeliveryEventKind, OutcomeClass, ProviderName},
    message::{Message, MessageId},
};
use postrider_shared_health::Evidence;

use super::{
    AttemptCounts, ClientCounts, DeliveryCounts, KEPT_MINUTES, StatisticsStore,
    clients::{ClientKey, CountedClients},
    minute_of,
    rehearsals::UnwrittenRehearsals,
    senders::SenderAnswers,
    traffic::LatestActivity,
};

/// The counts of each minute, keyed by minutes since 1970.
pub(super) type Minutes = BTreeMap<i64, MinuteCounts>;

#[derive(Default)]
pub(super) struct MinuteCounts {
    pub(super) accepted: u64,
    pub(super) providers: BTreeMap<ProviderName, ProviderCounts>,
    pub(super) clients: BTreeMap<ClientKey, ClientCounts>,
    pub(super) rehearsals: UnwrittenRehearsals,
}

#[derive(Default)]
pub(super) struct ProviderCounts {
    pub(super) attempts: AttemptCounts,
    pub(super) deliveries: DeliveryCounts,
    pub(super) taken_over: u64,
    pub(super) traffic: LatestActivity,
    pub(super) senders: SenderAnswers,
}

#[derive(Default)]
pub(crate) struct Counters {
    /// Has an entry for each minute in which something happened. Holds at most [`KEPT_MINUTES`], like the tables.
    minutes: Mutex<Minutes>,
    pub(super) clients: Mutex<CountedClients>,
}

impl Counters {
    pub(super) fn take(&self) -> Minutes {
        std::mem::take(&mut self.minutes.lock())
    }

    pub(super) fn update(&self, minute: i64, change: impl FnOnce(&mut MinuteCounts)) {
        let mut minutes = self.minutes.lock();
        change(minutes.entry(minute).or_default());
        if minutes.len() > KEPT_MINUTES as usize {
            minutes.pop_first();
        }
    }
}

impl StatisticsStore {
    /// Counts an attempt at a provider, in the minute in which it ended. Counts in memory only.
    pub fn count_attempt(&self, message: MessageId, attempt: &Attempt) {
        let Some(provider) = &attempt.provider else { return };
        self.counters.update(minute_of(attempt.started_at + attempt.duration), |minute| {
            let counts = minute.providers.entry(provider.clone()).or_default();
            counts.traffic.record(message, attempt);
            counts.senders.record_sandbox(attempt);
            counts.deliveries.sent += accepted_recipients(attempt);
            if attempt.outcome.is_acceptance() {
                counts.attempts.count_sent(attempt.duration);
            } else {
                counts.attempts.count_failure(attempt.duration);
            }
        });
    }

    /// Counts the recipients that this attempt's provider has accepted in place of another provider.
    pub fn count_stand_in(&self, attempt: &Attempt) {
        let Some(provider) = &attempt.provider else { return };
        self.counters.update(minute_of(attempt.started_at + attempt.duration), |minute| {
            minute.providers.entry(provider.clone()).or_default().taken_over += accepted_recipients(attempt);
        });
    }

    /// Records the failure of an attempt without counting it. It was counted while its refusal was unconfirmed, or it
    /// is a retry at a provider that was set aside for the email.
    pub fn record_failure(&self, message: MessageId, attempt: &Attempt) {
        let Some(provider) = &attempt.provider else { return };
        self.counters.update(minute_of(self.database.clock.now()), |minute| {
            let counts = minute.providers.entry(provider.clone()).or_default();
            counts.traffic.record(message, attempt);
            counts.senders.record_sandbox(attempt);
        });
    }

    /// Records that with this attempt, all recent emails of its provider have been rerouted.
    pub fn record_refusal_of_all(&self, attempt: &Attempt) {
        let Some(provider) = &attempt.provider else { return };
        self.counters.update(minute_of(self.database.clock.now()), |minute| {
            minute.providers.entry(provider.clone()).or_default().traffic.record_refusal_of_all(attempt.started_at);
        });
    }

    /// Records the last accepted and the last failed email that this process knows of. An attempt is counted only when
    /// it has ended, so this is how others learn of a call that hangs.
    pub fn record_evidence(&self, provider: &ProviderName, evidence: &Evidence) {
        self.counters.update(minute_of(self.database.clock.now()), |minute| {
            minute.providers.entry(provider.clone()).or_default().traffic.record_evidence(evidence);
        });
    }

    /// Records that a provider has just reported events of this kind. `with_message` is how many of them belong to a
    /// stored message. Only those are counted.
    pub(crate) fn count_events(&self, provider: ProviderName, kind: DeliveryEventKind, with_message: u64) {
        let now = self.database.clock.now();
        self.counters.update(minute_of(now), |minute| {
            let counts = minute.providers.entry(provider).or_default();
            counts.traffic.record_event(now);
            counts.deliveries.count_events(kind, with_message);
        });
        self.database.activity.record_change();
    }

    /// Records that a post to the provider's event endpoint has just been refused. Anybody can cause that, so it is
    /// written only with the other counts.
    pub(crate) fn record_refused_post(&self, provider: &ProviderName) {
        let now = self.database.clock.now();
        self.counters.update(minute_of(now), |minute| {
            minute.providers.entry(provider.clone()).or_default().traffic.record_refused_post(now);
        });
    }

    pub(crate) fn count_accepted(&self, messages: &[&Message]) {
        self.counters.update(minute_of(self.database.clock.now()), |minute| minute.accepted += messages.len() as u64);
        self.count_accepted_by_client(messages.iter().copied());
        self.database.activity.record_change();
    }

    /// Reports how many messages have changed their status. Unless it is zero, the statistics writer recounts the
    /// unfinished messages at its next run. Call it after the commit. An ordinary claim need not call it, because it is
    /// called when the message is settled.
    pub(crate) fn record_status_changes(&self, messages: usize) {
        if messages > 0 {
            // Any entry, even an empty one, makes the writer run.
            self.counters.update(minute_of(self.database.clock.now()), |_| {});
            self.database.activity.record_change();
        }
    }
}

fn accepted_recipients(attempt: &Attempt) -> u64 {
    attempt.outcome.verdicts.iter().filter(|(_, verdict)| verdict.class == OutcomeClass::Accepted).count() as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_newest_minutes_are_kept_while_nothing_is_written() {
        let counters = Counters::default();
        (0..2000).for_each(|minute| counters.update(minute, |counts| counts.accepted += 1));
        assert!(counters.take().into_keys().eq(500..2000));
        assert!(counters.take().is_empty());
    }
}
