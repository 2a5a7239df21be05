//! Says whether a provider's answer refuses this one message.

use super::{Outcome, OutcomeClass, OutcomeScope, ProviderSignal, Refusal, Verdict};
use crate::message::RecipientIndex;

/// How an outcome refuses the open recipients; `None` if it leaves hope for any. The mildest refusal counts.
pub fn refusal(outcome: &Outcome, open: &[RecipientIndex]) -> Option<Refusal> {
    let verdicts = outcome.verdicts.iter().filter(|(recipient, _)| open.contains(recipient));
    let refusals: Option<Vec<_>> = verdicts.map(|(_, verdict)| refusal_by(verdict, outcome.signal)).collect();
    refusals?.into_iter().min()
}

/// A failure that the provider's health explains is no refusal: its circuit breaker or cooldown limits the calls.
fn refusal_by(verdict: &Verdict, signal: ProviderSignal) -> Option<Refusal> {
    use OutcomeClass::{Declined, Deferred, Misconfigured, QuotaUsedUp, Throttled, Unavailable};
    let is_singled_out = verdict.scope == OutcomeScope::MessageAtProvider;
    match verdict.class {
        Declined if verdict.is_declined_with_another() => None,
        Declined if verdict.is_about_content() => Some(Refusal::Content),
        Declined => Some(Refusal::Declined),
        Deferred => Some(Refusal::Deferred),
        Unavailable | Throttled | QuotaUsedUp if is_singled_out => Some(Refusal::Deferred),
        Misconfigured | QuotaUsedUp if signal == ProviderSignal::Refusing => Some(Refusal::Unclear),
        Misconfigured if signal == ProviderSignal::MisconfiguredForSenderDomain => Some(Refusal::Sender),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_answer_about_this_email_is_a_refusal() {
        use OutcomeClass::*;
        use OutcomeScope::{Account, MessageAtProvider, Provider, Recipient, RecipientAtProvider, SenderDomain};
        use ProviderSignal::{Healthy, MisconfiguredForSenderDomain, Neutral, Refusing};
        for (class, scope, code, signal, expected) in [
            (Declined, MessageAtProvider, "413", Healthy, Some(Refusal::Declined)),
            (Declined, MessageAtProvider, "554 5.7.1", Healthy, Some(Refusal::Content)),
            (Declined, Recipient, "400", Healthy, None),
            (Deferred, RecipientAtProvider, "450", Healthy, Some(Refusal::Deferred)),
            (Unavailable, MessageAtProvider, "500", Neutral, Some(Refusal::Deferred)),
            (Unavailable, Provider, "500", Neutral, None),
            (Throttled, MessageAtProvider, "452", Refusing, Some(Refusal::Deferred)),
            (Throttled, Provider, "452", Refusing, None),
            (Misconfigured, MessageAtProvider, "553", Refusing, Some(Refusal::Unclear)),
            (Misconfigured, SenderDomain, "553", Refusing, Some(Refusal::Unclear)),
            (Misconfigured, SenderDomain, "403", MisconfiguredForSenderDomain, Some(Refusal::Sender)),
            (Misconfigured, Account, "401", ProviderSignal::Misconfigured, None),
            (OutcomeUnknown, MessageAtProvider, "504", Neutral, None),
        ] {
            let open = [RecipientIndex(0)];
            let outcome = Outcome::uniform(&open, &Verdict::new(class, scope, code, ""), signal);
            assert_eq!(refusal(&outcome, &open), expected, "{class:?} {scope:?} {signal:?}");
        }
    }

    #[test]
    fn the_mildest_answer_among_the_open_recipients_counts() {
        use OutcomeClass::{Accepted, Declined, Deferred, Unavailable};
        let verdict = |class| Verdict::new(class, OutcomeScope::RecipientAtProvider, "", "");
        let verdicts = (0..).map(RecipientIndex).zip([Accepted, Declined, Deferred, Unavailable].map(verdict));
        let outcome = Outcome {
            verdicts: verdicts.collect(),
            provider_message_id: None,
            signal: ProviderSignal::Healthy,
            cause: None,
        };
        for (open, expected) in
            [(&[1][..], Some(Refusal::Declined)), (&[1, 2], Some(Refusal::Deferred)), (&[1, 2, 3], None)]
        {
            let open = Vec::from_iter(open.iter().copied().map(RecipientIndex));
            assert_eq!(refusal(&outcome, &open), expected, "{open:?}");
        }
    }
}
