//! The suppression list: which events add to it, its entries, and what they mean for the recipients of a message.

use std::{fmt, time::Duration};

use time::OffsetDateTime;

use super::{
    Attempt, Bounce, BounceReason, DeliveryEvent, DeliveryEventKind, Outcome, OutcomeClass, OutcomeScope, ProviderName,
    ProviderSignal, SuppressionReason, Verdict,
};
use crate::message::{ClientId, EmailAddress, MessageId, RecipientIndex};

/// The code of a recipient that was rejected because it is on the list.
pub const SUPPRESSED: &str = "SUPPRESSED";

/// The code of a recipient that was rejected because `policy.recipients` does not allow it.
const NOT_ALLOWED: &str = "NOT_ALLOWED";

impl DeliveryEvent {
    /// Whether the provider has not sent the email because the recipient complained about an earlier one. The text is
    /// SendGrid's reason for such a `dropped` event, which has no code.
    pub fn is_dropped_for_complaint(&self) -> bool {
        self.kind == DeliveryEventKind::Bounced && self.detail == "Spam Reporting Address"
    }

    /// Why the event puts its recipient on the suppression list; `None` if it does not.
    pub fn suppression_reason(&self) -> Option<SuppressionReason> {
        match (self.kind, self.bounce) {
            (_, Some(Bounce { permanent: true, reason: BounceReason::NoSuchAddress })) => {
                Some(SuppressionReason::Bounce)
            }
            (DeliveryEventKind::Complained, _) => Some(SuppressionReason::Complaint),
            _ => None,
        }
    }
}

impl Verdict {
    /// Why the recipient was on the suppression list. `None` for any other verdict, and after an erasure.
    pub fn suppression_reason(&self) -> Option<SuppressionReason> {
        SuppressionReason::ALL.into_iter().find(|reason| *self == suppressed_verdict(*reason))
    }
}

/// An address that gets no email.
#[derive(Clone, PartialEq, Eq)]
pub struct SuppressionEntry {
    /// The address, as [`EmailAddress::key`] returns it.
    pub address: String,
    /// The client to which the entry applies; `None` if it applies to all clients.
    pub client: Option<ClientId>,
    pub reason: SuppressionReason,
    /// When the address was suppressed.
    pub created_at: OffsetDateTime,
    /// The provider that reported it.
    pub provider: Option<ProviderName>,
    /// The message that caused the entry.
    pub message_id: Option<MessageId>,
    /// The SMTP status or the provider's code; may be empty.
    pub code: String,
    /// The provider's text or an operator's note. It may contain addresses.
    pub detail: String,
}

impl SuppressionEntry {
    /// An entry for all clients, without details.
    pub fn new(address: &EmailAddress, reason: SuppressionReason, created_at: OffsetDateTime) -> Self {
        Self {
            address: address.key(),
            client: None,
            reason,
            created_at,
            provider: None,
            message_id: None,
            code: String::new(),
            detail: String::new(),
        }
    }
}

impl fmt::Debug for SuppressionEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SuppressionEntry").field("reason", &self.reason).finish_non_exhaustive()
    }
}

/// The recipients of a message that are on the suppression list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SuppressedRecipients(pub Vec<(RecipientIndex, SuppressionReason)>);

impl SuppressedRecipients {
    /// Divides the open recipients into the suppressed ones and those that may be offered to a provider.
    pub fn partition(mut self, open: &[RecipientIndex]) -> (Self, Vec<RecipientIndex>) {
        self.0.retain(|(recipient, _)| open.contains(recipient));
        let mut allowed = open.to_vec();
        allowed.retain(|recipient| self.0.iter().all(|(suppressed, _)| suppressed != recipient));
        (self, allowed)
    }

    /// Builds the history entry that rejects the suppressed recipients and the `forbidden` ones, which the policy does
    /// not allow. Returns `None` if there are neither. The entry is an attempt without a provider.
    pub fn rejection(&self, forbidden: &[RecipientIndex], now: OffsetDateTime) -> Option<Attempt> {
        let mut verdicts = Vec::new();
        for &(recipient, reason) in &self.0 {
            verdicts.push((recipient, suppressed_verdict(reason)));
        }
        for &recipient in forbidden {
            verdicts.push((recipient, not_allowed_verdict()));
        }
        if verdicts.is_empty() {
            return None;
        }

        verdicts.sort_by_key(|(recipient, _)| *recipient);
        Some(Attempt {
            provider: None,
            started_at: now,
            duration: Duration::ZERO,
            recognizes_key_for: None,
            outcome: Outcome { verdicts, provider_message_id: None, signal: ProviderSignal::Neutral, cause: None },
            skipped: Vec::new(),
        })
    }
}

/// The verdict for a suppressed recipient. It omits the entry's details, which may come from another client's email.
fn suppressed_verdict(reason: SuppressionReason) -> Verdict {
    let detail = format!("the address is on the suppression list ({})", reason.as_str());
    Verdict::new(OutcomeClass::RecipientRejected, OutcomeScope::Recipient, SUPPRESSED, &detail)
}

fn not_allowed_verdict() -> Verdict {
    let detail = "the address is not in policy.recipients";
    Verdict::new(OutcomeClass::RecipientRejected, OutcomeScope::Recipient, NOT_ALLOWED, detail)
}
