//! Strips a provider's text from an outcome that Postgres cannot store. If the outcome were never stored, the email
//! would be sent again each time its lease expires.

use postrider_email::delivery::{Attempt, Next, Skip, SkipReason};

use crate::{Lease, Settlement, StoreError};

/// How much of each text is kept when the write is retried.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TextFallback {
    /// Only printable ASCII, which every database encoding supports. Other characters become `?`.
    Ascii,
    Nothing,
}

/// While Postgres rejects the write of an outcome, calls `retry` to write it with less text. Returns the last result.
pub(super) async fn retry_if_refused<T, Write>(
    lease: Lease,
    mut result: Result<T, StoreError>,
    retry: impl Fn(TextFallback) -> Write,
) -> Result<T, StoreError>
where
    Write: Future<Output = Result<T, StoreError>>,
{
    for fallback in [TextFallback::Ascii, TextFallback::Nothing] {
        let Some(error) = result.as_ref().err().filter(|error| error.is_refusal()) else { break };
        tracing::warn!(
            message_id = %lease.id, %error, kept = ?fallback,
            "an outcome is written with less of its text"
        );
        result = retry(fallback).await;
    }
    result
}

impl TextFallback {
    pub(super) fn reduce_settlement(self, settlement: &Settlement) -> Settlement {
        let mut reduced = Settlement { attempts: self.reduce_attempts(&settlement.attempts), ..settlement.clone() };
        self.reduce_skips(&mut reduced.skipped);
        // A block reason contains text too. Without it, the message simply waits until it is due.
        if let (Self::Nothing, Next::Retry { block_reason, .. }) = (self, &mut reduced.next) {
            *block_reason = None;
        }
        reduced
    }

    pub(super) fn reduce_attempts(self, attempts: &[Attempt]) -> Vec<Attempt> {
        let mut reduced = attempts.to_vec();
        for Attempt { outcome, skipped, .. } in &mut reduced {
            for (_, verdict) in &mut outcome.verdicts {
                (verdict.code, verdict.detail) = (self.reduce(&verdict.code), self.reduce(&verdict.detail));
            }
            // A provider's ID is useless once it is altered, so it is dropped in that case.
            outcome.provider_message_id.take_if(|id| self.reduce(id) != *id);
            self.reduce_skips(skipped);
        }
        reduced
    }

    fn reduce_skips(self, skipped: &mut [Skip]) {
        for skip in skipped {
            skip.reason = SkipReason::Other(self.reduce(&skip.reason.to_string()));
        }
    }

    fn reduce(self, text: &str) -> String {
        match self {
            Self::Ascii => text.chars().map(|c| if matches!(c, ' '..='~') { c } else { '?' }).collect(),
            Self::Nothing => String::new(),
        }
    }
}
