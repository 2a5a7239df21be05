//! Converts verdicts, skipped providers and possible copies to and from their stored form.

use postrider_email::{
    delivery::{
        HealthCause, OutcomeClass, OutcomeScope, PossibleCopies, PossibleCopy, ProviderName, Skip, SkipEnd, SkipReason,
        Verdict,
    },
    message::RecipientIndex,
};
use postrider_primitives::rfc3339;
use serde::{Deserialize, Serialize};
use time::{OffsetDateTime, format_description::well_known::Rfc3339};

use super::records::Timestamp;
use crate::{StoreError, error::unreadable};

/// The provider name stored for an attempt that called no provider. The column cannot be null.
pub(crate) const NO_PROVIDER: &str = "";

/// The provider that a stored attempt called, if any.
pub(crate) fn read_provider(stored: Option<&str>) -> Option<ProviderName> {
    stored.filter(|name| *name != NO_PROVIDER).map(ProviderName::new)
}

pub(crate) fn stored_provider(provider: Option<&ProviderName>) -> &str {
    provider.map_or(NO_PROVIDER, ProviderName::as_str)
}

pub(crate) fn recipient_indexes(numbers: &[i16]) -> Vec<RecipientIndex> {
    numbers.iter().map(|&number| RecipientIndex(u16::try_from(number).unwrap_or(u16::MAX))).collect()
}

/// Replaces NUL characters in a provider's text, because Postgres does not allow them.
pub(crate) fn replace_nul(text: &str) -> String {
    text.replace('\0', "\u{fffd}")
}

/// A stored verdict. The names of the fields are part of the stored data.
#[derive(Serialize, Deserialize)]
pub(crate) struct StoredVerdict {
    recipient: u16,
    class: String,
    scope: String,
    code: String,
    detail: String,
}

pub(crate) fn stored_verdicts(verdicts: &[(RecipientIndex, Verdict)]) -> Vec<StoredVerdict> {
    verdicts
        .iter()
        .map(|(recipient, verdict)| StoredVerdict {
            recipient: recipient.0,
            class: verdict.class.as_str().to_owned(),
            scope: verdict.scope.as_str().to_owned(),
            code: replace_nul(&verdict.code),
            detail: replace_nul(&verdict.detail),
        })
        .collect()
}

/// The columns of `event` that hold the verdicts of an attempt.
pub(crate) struct VerdictColumns<'a> {
    pub(crate) class: Option<&'a str>,
    pub(crate) scope: Option<&'a str>,
    pub(crate) code: Option<&'a str>,
    pub(crate) detail: Option<&'a str>,
    pub(crate) offered: Option<&'a [i16]>,
    pub(crate) verdicts: Option<&'a serde_json::Value>,
}

impl VerdictColumns<'_> {
    /// Returns the verdict for each recipient offered to the provider. `recipient_count` is the message's total.
    pub(crate) fn read(&self, recipient_count: usize) -> Result<Vec<(RecipientIndex, Verdict)>, StoreError> {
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

pub(crate) fn parse_class(word: &str) -> Result<OutcomeClass, StoreError> {
    OutcomeClass::parse(word).ok_or_else(|| unreadable(format_args!("unknown class {word}")))
}

pub(crate) fn parse_scope(word: &str) -> Result<OutcomeScope, StoreError> {
    OutcomeScope::parse(word).ok_or_else(|| unreadable(format_args!("unknown scope {word}")))
}

/// A provider that was skipped, as it is stored. The names of the fields are part of the stored data.
#[derive(Serialize, Deserialize)]
pub(crate) struct StoredSkip {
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
    /// If the provider is set aside, when it refused the message, in RFC 3339 format.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    refused_at: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    cause: Option<String>,
}

/// The skipped providers as they are stored; `None` if there are none.
pub(crate) fn stored_skips(skipped: &[Skip]) -> Option<Vec<StoredSkip>> {
    if skipped.is_empty() {
        return None;
    }
    let stored: Vec<StoredSkip> = skipped
        .iter()
        .map(|skip| StoredSkip {
            provider: skip.provider.as_str().to_owned(),
            reason: replace_nul(&skip.reason.to_string()),
            // A time that cannot be formatted is so far away that it is stored as "never".
            until: skip.until.time().and_then(write_time),
            until_unknown: skip.until == SkipEnd::Unknown,
            after_wait: matches!(skip.until, SkipEnd::AfterWait(_)),
            refused_at: match skip.until {
                SkipEnd::AfterRefusal { refused_at, .. } => write_time(refused_at),
                _ => None,
            },
            cause: skip.cause.as_ref().map(ToString::to_string),
        })
        .collect();
    Some(stored)
}

pub(crate) fn skips_from_json(json: Option<serde_json::Value>) -> Result<Vec<Skip>, StoreError> {
    let Some(json) = json else { return Ok(Vec::new()) };
    let stored: Vec<StoredSkip> = serde_json::from_value(json).map_err(unreadable)?;
    stored
        .into_iter()
        .map(|StoredSkip { provider, reason, until, until_unknown, after_wait, refused_at, cause }| {
            let until = match (read_time(until)?, read_time(refused_at)?) {
                (Some(until), Some(refused_at)) => SkipEnd::AfterRefusal { refused_at, until },
                (Some(until), None) if after_wait => SkipEnd::AfterWait(until),
                (Some(until), None) => SkipEnd::At(until),
                (None, _) if until_unknown => SkipEnd::Unknown,
                (None, _) => SkipEnd::Never,
            };
            let cause = cause.as_deref().and_then(HealthCause::from_code);
            Ok(Skip { provider: ProviderName::new(&provider), reason: SkipReason::parse(&reason), until, cause })
        })
        .collect()
}

/// A possible copy, as it is stored. The names of the fields are part of the stored data.
#[derive(Serialize, Deserialize)]
pub(crate) struct StoredCopy<Time = Timestamp> {
    provider: String,
    /// In RFC 3339 format.
    at: Time,
    #[serde(skip_serializing_if = "Option::is_none")]
    refused_at: Option<Time>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_unread: bool,
}

/// The possible copies as they are stored; `None` if there are none.
pub(crate) fn stored_copies(copies: &PossibleCopies) -> Option<Vec<StoredCopy>> {
    let stored = copies.0.iter().map(|copy| StoredCopy {
        provider: copy.provider.to_string(),
        at: Timestamp(copy.at),
        refused_at: copy.refused_at.map(Timestamp),
        is_unread: copy.is_unread,
    });
    (!copies.0.is_empty()).then(|| stored.collect())
}

/// Copies that cannot be read are no reason not to send the message, so they are left out.
pub(crate) fn copies_from_json(json: Option<&serde_json::Value>) -> PossibleCopies {
    let stored = json.and_then(|json| Vec::<StoredCopy<String>>::deserialize(json).ok()).unwrap_or_default();
    let copies = stored.into_iter().filter_map(|StoredCopy { provider, at, refused_at, is_unread }| {
        let at = OffsetDateTime::parse(&at, &Rfc3339).ok()?;
        let refused_at = read_time(refused_at).ok()?;
        Some(PossibleCopy { provider: ProviderName::new(&provider), at, refused_at, is_unread })
    });
    PossibleCopies(copies.collect())
}

fn write_time(time: OffsetDateTime) -> Option<String> {
    rfc3339::exact(time.to_utc().into()).ok()
}

fn read_time(text: Option<String>) -> Result<Option<OffsetDateTime>, StoreError> {
    text.map(|text| OffsetDateTime::parse(&text, &Rfc3339)).transpose().map_err(unreadable)
}

#[cfg(test)]
mod tests {
    use time::macros::datetime;

    use super::*;

    #[test]
    fn skipped_providers_are_read_back_as_they_were_written() {
        let skip = |provider, reason: &str, until| Skip {
            provider: ProviderName::new(provider),
            reason: SkipReason::parse(reason),
            until,
            cause: until.time().map(|_| HealthCause::SLOW),
        };
        let refused_at = datetime!(2026-12-01 11:00 UTC);
        let backoff = SkipEnd::AfterRefusal { refused_at, until: datetime!(2026-12-01 12:00 UTC) };
        let skipped = [
            skip("small", "declined it, so it is set aside", backoff),
            skip("primary", "circuit is open", SkipEnd::At(datetime!(2026-12-01 12:00:00.123456 UTC))),
            skip("second", "turned off by an operator", SkipEnd::Unknown),
            skip("backup", "does not show images inside the HTML", SkipEnd::Never),
        ];
        let json = serde_json::to_value(stored_skips(&skipped)).unwrap();
        assert_eq!(skips_from_json(Some(json)).unwrap(), skipped);
        assert!(stored_skips(&[]).is_none() && skips_from_json(None).unwrap().is_empty());
    }
}
