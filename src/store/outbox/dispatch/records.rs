//! The JSON in which statements take attempts and other entries of a history. The fields have the names of columns.
//!
//! A parameter is an array of JSON objects (`jsonb[]`) and not one JSON array, so that the planner knows its length.

use postrider_email::delivery::{HistoryEntry, OutcomeClass, OutcomeScope, ProviderName};
use postrider_primitives::rfc3339;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de, ser::Error as _};
use time::{OffsetDateTime, format_description::well_known::Rfc3339};

use super::history::{self, NO_PROVIDER, StoredSkip, StoredVerdict, replace_nul};

/// The columns of `event` that say what happened.
#[derive(Serialize)]
pub(crate) struct EntryRecord<'a> {
    pub(super) round: Option<i32>,
    pub(super) provider: Option<&'a str>,
    pub(super) duration_us: Option<i64>,
    pub(super) class: Option<&'static str>,
    pub(super) scope: Option<&'static str>,
    pub(super) code: Option<String>,
    pub(super) detail: Option<String>,
    pub(super) provider_message_id: Option<String>,
    pub(super) offered: Option<Vec<u16>>,
    pub(super) verdicts: Option<Vec<StoredVerdict>>,
    pub(super) skipped: Option<Vec<StoredSkip>>,
}

/// An attempt, for the SQL function `read_attempts`.
#[derive(Serialize)]
pub(super) struct AttemptRecord<'a> {
    started_at: Timestamp,
    #[serde(flatten)]
    entry: EntryRecord<'a>,
}

/// A time that is truncated to microseconds, as sqlx does with a parameter. Postgres would round it.
#[derive(Debug)]
pub(crate) struct Timestamp(pub(crate) OffsetDateTime);

impl<'a> EntryRecord<'a> {
    pub(crate) fn new(entry: &'a HistoryEntry) -> Self {
        let verdicts = &entry.verdicts;
        let is_uniform = verdicts.array_windows().all(|[(_, one), (_, other)]| one == other);
        let provider = entry.provider.as_ref().map(ProviderName::as_str);
        Self {
            round: entry.round.map(|round| i32::try_from(round).unwrap_or(i32::MAX)),
            provider: provider.or(entry.class.map(|_| NO_PROVIDER)),
            duration_us: entry.duration.map(|duration| i64::try_from(duration.as_micros()).unwrap_or(i64::MAX)),
            class: entry.class.map(OutcomeClass::as_str),
            scope: entry.scope.map(OutcomeScope::as_str),
            code: entry.code.as_deref().map(replace_nul),
            detail: entry.detail.as_deref().map(replace_nul),
            provider_message_id: entry.provider_message_id.as_deref().map(replace_nul),
            offered: (is_uniform && entry.class.is_some()).then(|| verdicts.iter().map(|(one, _)| one.0).collect()),
            verdicts: (!is_uniform).then(|| history::stored_verdicts(verdicts)),
            skipped: history::stored_skips(&entry.skipped),
        }
    }
}

impl<'a> AttemptRecord<'a> {
    pub(super) fn new(entry: &'a HistoryEntry) -> Self {
        Self { started_at: Timestamp(entry.at), entry: EntryRecord::new(entry) }
    }
}

impl Serialize for Timestamp {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let text = rfc3339::exact(self.0.to_utc().truncate_to_microsecond().into());
        serializer.serialize_str(&text.map_err(S::Error::custom)?)
    }
}

impl<'de> Deserialize<'de> for Timestamp {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let time = OffsetDateTime::parse(&String::deserialize(deserializer)?, &Rfc3339).map_err(de::Error::custom)?;
        Ok(Self(time.to_utc().into()))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use postrider_email::delivery::HistoryKind;
    use serde_json::json;
    use time::macros::datetime;

    use super::*;

    /// Postgres takes a missing field for null, and ignores an unknown one.
    #[test]
    fn the_function_reads_exactly_the_fields_of_an_attempt() {
        let record = json!(AttemptRecord::new(&HistoryEntry::new(HistoryKind::Attempt, OffsetDateTime::UNIX_EPOCH)));
        let sql = include_str!("../../../../migrations/0073_settle_functions.sql");
        let lines = sql.lines().skip_while(|line| !line.contains("jsonb_to_record")).skip(1);
        let list = lines.take_while(|line| line.trim() != ")");
        let read = list.flat_map(|line| line.split(',')).filter_map(|column| column.split_whitespace().next());
        let written = record.as_object().unwrap().keys().map(String::as_str);
        assert_eq!(BTreeSet::from_iter(read), BTreeSet::from_iter(written));
    }

    #[test]
    fn times_are_truncated_and_in_utc() {
        let time = Timestamp(datetime!(2026-12-01 23:00:00.9999999 +23:00));
        assert_eq!(json!(time), "2026-12-01T00:00:00.999999Z");
    }
}
