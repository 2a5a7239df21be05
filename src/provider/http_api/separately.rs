//! Sends a message with one request for each recipient. This is needed if the provider requires a recipient in To, and
//! the recipients must not see each other.

use postrider_email::delivery::{Outcome, OutcomeClass, OutcomeScope, ProviderSignal, Verdict};

use super::HttpApiProvider;
use crate::SendRequest;

impl HttpApiProvider {
    /// Sends one request for each recipient, and stops at the first failure that is not specific to its recipient. The
    /// outcome has the first message ID that the provider returned.
    pub(super) async fn send_separately(&self, mut request: SendRequest) -> Outcome {
        let mut outcome =
            Outcome { verdicts: Vec::new(), provider_message_id: None, signal: ProviderSignal::Neutral, cause: None };
        let mut remaining = std::mem::take(&mut request.recipients).into_iter();
        while let Some(recipient) = remaining.next() {
            request.recipients = vec![recipient];
            let part = self.send_together(&request).await;
            let for_remaining = part.overall_verdict().and_then(verdict_for_remaining);
            outcome.verdicts.extend(part.verdicts);
            outcome.provider_message_id = outcome.provider_message_id.or(part.provider_message_id);
            outcome.signal = part.signal;
            outcome.cause = part.cause;
            if let Some(verdict) = for_remaining {
                outcome.verdicts.extend(remaining.by_ref().map(|recipient| (recipient, verdict.clone())));
            }
        }
        outcome
    }
}

/// Given the verdict of one recipient, returns the verdict for all remaining recipients, or `None` if they should still
/// be tried.
fn verdict_for_remaining(verdict: &Verdict) -> Option<Verdict> {
    match (verdict.class, verdict.scope) {
        (OutcomeClass::OutcomeUnknown, _) => {
            let detail = "not tried, since the outcome for another recipient is unknown";
            Some(Verdict::new(OutcomeClass::Unavailable, OutcomeScope::Provider, &verdict.code, detail))
        }
        (OutcomeClass::Accepted | OutcomeClass::RecipientRejected, _)
        | (_, OutcomeScope::Recipient | OutcomeScope::RecipientAtProvider) => None,
        _ => Some(verdict.clone()),
    }
}
