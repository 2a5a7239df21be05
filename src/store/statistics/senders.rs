//! Keeps the senders that each provider has refused, until it accepts an email of theirs. They are written with the
//! other statistics, and read with the provider's evidence.

use std::collections::BTreeMap;

use postrider_email::delivery::{Attempt, ProviderName};
use postrider_shared_health::{HashedSender, SenderAnswer};
use serde_json::{Value, json};
use time::{Duration, OffsetDateTime};

use super::{StatisticsStore, counters::Minutes, minute_of};

/// How many refused senders are kept for each provider. The latest refusals stay.
pub(super) const KEPT_SENDERS: i64 = 1_000;

/// Takes the place of a hash for the refusal of a sandbox, which an accepted email of any sender ends.
pub(crate) const ANY_SENDER: u32 = 0;

/// When each sender was last accepted or refused, by its hash. The times are in microseconds since 1970.
type SenderTimes = BTreeMap<u32, i64>;

/// The answers of one provider that are not written yet.
#[derive(Default)]
pub(super) struct SenderAnswers {
    accepted: SenderTimes,
    refused: SenderTimes,
}

impl StatisticsStore {
    /// Records in memory what a provider has answered to an email whose attempt began `at` that time.
    pub fn record_sender_answer(
        &self,
        provider: &ProviderName,
        sender: &HashedSender,
        answer: SenderAnswer,
        at: OffsetDateTime,
    ) {
        self.counters.update(minute_of(self.database.clock.now()), |minute| {
            minute.providers.entry(provider.clone()).or_default().senders.record(sender.hash, answer, at);
        });
    }
}

/// The answers of each provider, as `write.sql` reads them.
pub(super) fn by_provider(minutes: &Minutes) -> Value {
    let mut all: BTreeMap<&str, SenderAnswers> = BTreeMap::new();
    for (provider, counts) in minutes.values().flat_map(|minute| &minute.providers) {
        all.entry(provider.as_str()).or_default().add(&counts.senders);
    }
    all.into_iter().map(|(provider, answers)| (provider, answers.into_json())).collect()
}

/// Reads the column `provider_traffic.refused_senders`.
pub(crate) fn read_refusals(stored: Value) -> BTreeMap<u32, OffsetDateTime> {
    let times: SenderTimes = serde_json::from_value(stored).unwrap_or_default();
    let to_time = |at_us| OffsetDateTime::UNIX_EPOCH.saturating_add(Duration::microseconds(at_us));
    times.into_iter().map(|(hash, at_us)| (hash, to_time(at_us))).collect()
}

impl SenderAnswers {
    /// Records whether the attempt of a client's email shows a sandbox, or the end of one.
    pub(super) fn record_sandbox(&mut self, attempt: &Attempt) {
        if attempt.outcome.is_acceptance() {
            self.record(ANY_SENDER, SenderAnswer::Accepted, attempt.started_at);
        } else if attempt.outcome.shows_sandbox() {
            self.record(ANY_SENDER, SenderAnswer::Refused, attempt.started_at);
        }
    }

    fn record(&mut self, hash: u32, answer: SenderAnswer, at: OffsetDateTime) {
        let at_us = i64::try_from((at - OffsetDateTime::UNIX_EPOCH).whole_microseconds()).unwrap_or(i64::MAX);
        let times = match answer {
            SenderAnswer::Accepted => &mut self.accepted,
            SenderAnswer::Refused => &mut self.refused,
        };
        keep_latest(times, hash, at_us);
    }

    fn add(&mut self, other: &Self) {
        other.accepted.iter().for_each(|(hash, at_us)| keep_latest(&mut self.accepted, *hash, *at_us));
        other.refused.iter().for_each(|(hash, at_us)| keep_latest(&mut self.refused, *hash, *at_us));
    }

    fn into_json(mut self) -> Value {
        self.refused.retain(|hash, at_us| self.accepted.get(hash).is_none_or(|accepted_us| accepted_us < at_us));
        json!({ "accepted": self.accepted, "refused": self.refused })
    }
}

fn keep_latest(times: &mut SenderTimes, hash: u32, at_us: i64) {
    let known = times.entry(hash).or_insert(at_us);
    *known = at_us.max(*known);
}
