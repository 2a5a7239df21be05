//! Converts attempts, verdicts and skipped providers to and from their stored form.

use serde::{Deserialize, Serialize};
use time::{OffsetDateTime, format_description::well_known::Rfc3339};
use uuid::Uuid;

use crate::{
    email::{
        delivery::{Attempt, HealthCause, OutcomeClass, OutcomeScope, ProviderName, Skip, SkipEnd, Verdict},
        message::RecipientIndex,
    },
    primitives::rfc3339,
    store::{Lease, Settlement, StoreError, error::unreadable},
};

/// The provider name stored for an attempt that called no provider. Earlier versions and the table constraints require
/// a non-null name.
pub(in crate::store) const NO_PROVIDER: &str = "";

/// The provider that a stored attempt called, if any.
pub(in crate::store) fn read_provider(stored: Option<&str>) -> Option<ProviderName> {
    stored.filter(|name| *name != NO_PROVIDER).map(ProviderName::new)
}

/// Attempts as array parameters for a statement, with one element for each attempt.
#[derive(Default)]
pub(in crate::store) struct AttemptColumns<'a> {
    pub(in crate::store) id: Vec<Uuid>,
    /// The token of the lease under which the attempt was made.
    pub(in crate::store) token: Vec<i64>,
    pub(in crate::store) index: Vec<i32>,
    pub(in crate::store) round: Vec<i32>,
    pub(in crate::store) provider: Vec<&'a str>,
    pub(in crate::store) started_at: Vec<OffsetDateTime>,
    pub(in crate::store) duration_us: Vec<i64>,
    pub(in crate::store) class: Vec<&'static str>,
    /// What the outcome applies to, such as one recipient, the message or the whole provider.
    pub(in crate::store) scope: Vec<&'static str>,
    pub(in crate::store) code: Vec<String>,
    pub(in crate::store) detail: Vec<String>,
    pub(in crate::store) provider_message_id: Vec<Option<String>>,
    /// The offered recipients, separated by commas. It is set if they all have the same verdict.
    pub(in crate::store) offered: Vec<Option<String>>,
    /// The verdict of each recipient as JSON. It is set if the verdicts differ.
    pub(in crate::store) verdicts: Vec<Option<String>>,
    pub(in crate::store) skipped: Vec<Option<String>>,
}

impl<'a> AttemptColumns<'a> {
    pub(super) fn new(settlements: &[&'a Settlement]) -> Self {
        let mut columns = Self::default();
        for settlement in settlements {
            columns.push_all(settlement.lease, settlement.round, &settlement.attempts);
        }
        columns
    }

    pub(in crate::store) fn push_all(&mut self, lease: Lease, round: u32, attempts: &'a [Attempt]) {
        for (index, attempt) in (0..).zip(attempts) {
            self.id.push(lease.id.as_uuid());
            self.token.push(lease.token);
            self.index.push(index);
            self.round.push(i32::try_from(round).unwrap_or(i32::MAX));
            self.push(attempt);
        }
    }

    fn push(&mut self, attempt: &'a Attempt) {
        let outcome = &attempt.outcome;
        self.provider.push(attempt.provider.as_ref().map_or(NO_PROVIDER, ProviderName::as_str));
        self.started_at.push(attempt.started_at);
        self.duration_us.push(i64::try_from(attempt.duration.as_micros()).unwrap_or(i64::MAX));
        // Without a verdict the message may or may not have been sent.
        let (class, scope, code, detail) = match outcome.overall_verdict() {
            Some(verdict) => (verdict.class, verdict.scope, replace_nul(&verdict.code), replace_nul(&verdict.detail)),
            None => (OutcomeClass::OutcomeUnknown, OutcomeScope::Connection, String::new(), String::new()),
        };
        self.class.push(class.as_str());
        self.scope.push(scope.as_str());
        self.code.push(code);
        self.detail.push(detail);
        self.provider_message_id.push(outcome.provider_message_id.as_deref().map(replace_nul));
        let (offered, verdicts) = match outcome.overall_verdict() {
            Some(overall) if outcome.verdicts.iter().any(|(_, verdict)| verdict != overall) => {
                (None, Some(verdicts_to_json(&outcome.verdicts)))
            }
            _ => (Some(join_indexes(outcome.verdicts.iter().map(|(recipient, _)| *recipient))), None),
        };
        self.offered.push(offered);
        self.verdicts.push(verdicts);
        self.skipped.push(skips_to_json(&attempt.skipped));
    }
}

/// Builds a query from an SQL file whose first 15 parameters are the fields of `AttemptColumns`.
macro_rules! query_with_attempts {
    ($file:tt, $columns:expr $(, $($more:tt)*)?) => {
        sqlx::query_file!(
            $file,
            &$columns.id,
            &$columns.token,
            &$columns.index,
            &$columns.round,
            &$columns.provider as _,
            &$columns.started_at,
            &$columns.duration_us,
            &$columns.class as _,
            &$columns.scope as _,
            &$columns.code,
            &$columns.detail,
            &$columns.provider_message_id as _,
            &$columns.offered as _,
            &$columns.verdicts as _,
            &$columns.skipped as _
            $(, $($more)*)?
        )
    };
}
pub(super) use query_with_attempts;

/// Returns the recipients that were accepted in these attempts.
pub(in crate::store) fn accepted_recipients(attempts: &[Attempt]) -> impl Iterator<Item = RecipientIndex> {
    attempts
        .iter()
        .flat_map(|attempt| &attempt.outcome.verdicts)
        .filter(|(_, verdict)| verdict.class == OutcomeClass::Accepted)
        .map(|(recipient, _)| *recipient)
}

/// Collects one value from each row into an array parameter for a statement.
pub(super) fn column<Row, T>(rows: &[Row], value: impl Fn(&Row) -> T) -> Vec<T> {
    rows.iter().map(value).collect()
}

/// Joins recipient indexes with commas, because Postgres has no arrays of arrays of different lengths.
pub(in crate::store) fn join_indexes(recipients: impl IntoIterator<Item = RecipientIndex>) -> String {
    recipients.into_iter().map(|recipient| recipient.0.to_string()).collect::<Vec<_>>().join(",")
}

pub(in crate::store) fn recipient_indexes(numbers: &[i16]) -> Vec<RecipientIndex> {
    numbers.iter().map(|&number| RecipientIndex(u16::try_from(number).unwrap_or(u16::MAX))).collect()
}

/// Replaces NUL characters in a provider's text, because Postgres does not allow them.
fn replace_nul(text: &str) -> String {
    text.replace('\0', "\u{fffd}")
}

/// A stored verdict. The names of the fields are part of the stored data.
#[derive(Serialize, Deserialize)]
struct StoredVerdict {
    recipient: u16,
    class: String,
    scope: String,
    code: String,
    detail: String,
}

fn verdicts_to_json(verdicts: &[(RecipientIndex, Verdict)]) -> String {
    let stored: Vec<StoredVerdict> = verdicts
        .iter()
        .map(|(recipient, verdict)| StoredVerdict {
            recipient: recipient.0,
            class: verdict.class.as_str().to_owned(),
            scope: verdict.scope.as_str().to_owned(),
            code: replace_nul(&verdict.code),
            detail: replace_nul(&verdict.detail),
        })
        .collect();
    serde_json::to_string(&stored).expect("texts and numbers can be written as JSON")
}

/// The columns of `event` that hold the verdicts of an attempt.
pub(in crate::store) struct VerdictColumns<'a> {
    pub(in crate::store) class: Option<&'a str>,
    pub(in crate::store) scope: Option<&'a str>,
    pub(in crate::store) code: Option<&'a str>,
    pub(in crate::store) detail: Option<&'a str>,
    pub(in crate::store) offered: Option<&'a [i16]>,
    pub(in crate::store) verdicts: Option<&'a serde_json::Value>,
}

impl VerdictColumns<'_> {
    /// Returns the verdict for each recipient offered to the provider. `recipient_count` is the message's total.
    pub(in crate::store) fn read(&self, recipient_count: usize) -> Result<Vec<(RecipientIndex, Verdict)>, StoreError> {
        if let Some(json) = self.verdicts {
            return verdicts_from_json(json.clone());
        }
        let (Some(class), Some(scope)) = (self.class, self.scope) else { return Ok(Vec::new()) };
        let [code, detail] = [self.code, self.detail].map(Option::unwrap_or_default);
        let verdict = Verdict::new(parse_class(class)?, parse_scope(scope)?, code, detail);
        let offered = match self.offered {
            Some(offered) => recipient_indexes(offered),
            None => (0..u16::try_from(recipient_count).unwrap_or(0)).map(RecipientIndex).collect(),
        };
        Ok(offered.into_iter().map(|recipient| (recipient, verdict.clone())).collect())
    }
}

fn verdicts_from_json(json: serde_json::Value) -> Result<Vec<(RecipientIndex, Verdict)>, StoreError> {
    let stored: Vec<StoredVerdict> = serde_json::from_value(json).map_err(unreadable)?;
    let mut verdicts = Vec::with_capacity(stored.len());
    for StoredVerdict { recipient, class, scope, code, detail } in stored {
        let verdict = Verdict::new(parse_class(&class)?, parse_scope(&scope)?, code, &detail);
        verdicts.push((RecipientIndex(recipient), verdict));
    }
    Ok(verdicts)
}

pub(in crate::store) fn parse_class(word: &str) -> Result<OutcomeClass, StoreError> {
    OutcomeClass::parse(word).ok_or_else(|| unreadable(format_args!("unknown class {word}")))
}

pub(in crate::store) fn parse_scope(word: &str) -> Result<OutcomeScope, StoreError> {
    OutcomeScope::parse(word).ok_or_else(|| unreadable(format_args!("unknown scope {word}")))
}

/// A provider that was skipped, as it is stored. The names of the fields are part of the stored data.
#[derive(Serialize, Deserialize)]
struct StoredSkip {
    provider: String,
    reason: String,
    /// When the provider can be used again, in RFC 3339 format.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    until: Option<String>,
    /// Whether the provider becomes usable again at an unknown time. If neither this nor `until` is set, the skip is
    /// permanent.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    until_unknown: bool,
    /// Whether `until` is the end of a wait for a better provider.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    after_wait: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    cause: Option<String>,
}

/// The skipped providers as JSON; `None` if there are none.
pub(in crate::store) fn skips_to_json(skipped: &[Skip]) -> Option<String> {
    if skipped.is_empty() {
        return None;
    }
    let stored: Vec<StoredSkip> = skipped
        .iter()
        .map(|skip| StoredSkip {
            provider: skip.provider.as_str().to_owned(),
            reason: replace_nul(&skip.reason),
            // A time that cannot be formatted is so far away that it is stored as "never".
            until: skip.until.time().and_then(|until| rfc3339::exact(until.to_utc().into()).ok()),
            until_unknown: skip.until == SkipEnd::Unknown,
            after_wait: matches!(skip.until, SkipEnd::AfterWait(_)),
            cause: skip.cause.as_ref().map(ToString::to_string),
        })
        .collect();
    Some(serde_json::to_string(&stored).expect("texts can be written as JSON"))
}

pub(in crate::store) fn skips_from_json(json: Option<serde_json::Value>) -> Result<Vec<Skip>, StoreError> {
    let Some(json) = json else { return Ok(Vec::new()) };
    let stored: Vec<StoredSkip> = serde_json::from_value(json).map_err(unreadable)?;
    stored
        .into_iter()
        .map(|StoredSkip { provider, reason, until, until_unknown, after_wait, cause }| {
            let until = until.map(|until| OffsetDateTime::parse(&until, &Rfc3339)).transpose().map_err(unreadable)?;
            let until = match until {
                Some(until) if after_wait => SkipEnd::AfterWait(until),
                Some(until) => SkipEnd::At(until),
                None if until_unknown => SkipEnd::Unknown,
                None => SkipEnd::Never,
            };
            let cause = cause.as_deref().and_then(HealthCause::from_code);
            Ok(Skip { provider: ProviderName::new(&provider), reason, until, cause })
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use time::macros::datetime;

    use super::*;

    #[test]
    fn skipped_providers_are_read_back_as_they_were_written() {
        let skip = |provider, reason: &str, until| Skip {
            provider: ProviderName::new(provider),
            reason: reason.into(),
            until,
            cause: until.time().map(|_| HealthCause::SLOW),
        };
        let skipped = [
            skip("primary", "circuit is open", SkipEnd::At(datetime!(2026-12-01 12:00:00.123456 UTC))),
            skip("second", "turned off by an operator", SkipEnd::Unknown),
            skip("backup", "does not show images inside the HTML", SkipEnd::Never),
        ];
        let json = serde_json::from_str(&skips_to_json(&skipped).unwrap()).unwrap();
        assert_eq!(skips_from_json(Some(json)).unwrap(), skipped);
        assert_eq!((skips_to_json(&[]), skips_from_json(None).unwrap()), (None, Vec::new()));
    }
}
