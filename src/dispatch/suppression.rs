//! Applies the suppression list and the setting `policy.recipients` (the allowed recipients) to a round, so that no
//! provider is offered an excluded recipient. Also suppresses addresses that a provider refuses as unknown.

use postrider_email::{
    delivery::{Attempt, Next, OutcomeClass, Round, SuppressedRecipients, SuppressionEntry, SuppressionReason},
    message::{Message, RecipientIndex},
};
use postrider_monitoring::telemetry;
use postrider_provider::events::is_unknown_address;
use postrider_store::{ClaimedMessage, Settlement, StoreError};
use time::OffsetDateTime;

use super::sender::Sender;

/// The recipients of a round, after they were checked against the policy and the suppression list.
pub struct CheckedRecipients {
    /// All recipients that were open before the round.
    pub(crate) open: Vec<RecipientIndex>,
    /// The recipients that may be offered to a provider.
    pub(crate) allowed: Vec<RecipientIndex>,
    /// The history entry that rejects the other recipients, if there are any.
    pub(crate) rejection: Option<Attempt>,
    suppressed: SuppressedRecipients,
    /// Whether `policy.recipients` forbids any of the recipients.
    has_forbidden: bool,
}

impl CheckedRecipients {
    /// Divides the open recipients. `forbidden` are those that `policy.recipients` does not allow.
    pub fn new(
        open: Vec<RecipientIndex>,
        suppressed: SuppressedRecipients,
        forbidden: &[RecipientIndex],
        now: OffsetDateTime,
    ) -> Self {
        let (suppressed, unsuppressed) = suppressed.partition(&open);
        let (forbidden, allowed): (Vec<_>, _) = unsuppressed.into_iter().partition(|index| forbidden.contains(index));
        let rejection = suppressed.rejection(&forbidden, now);
        Self { open, allowed, rejection, suppressed, has_forbidden: !forbidden.is_empty() }
    }

    /// Why a recipient is excluded, if any is.
    pub(crate) fn exclusion(&self) -> Option<&'static str> {
        if self.has_forbidden {
            return Some("a recipient is not in policy.recipients");
        }
        self.rejection.as_ref().map(|_| "a recipient is on the suppression list")
    }

    /// Adds the rejection of the excluded recipients to `settlement`, the result of the round for the allowed ones.
    pub(crate) fn add_rejection(&self, settlement: &mut Settlement) {
        let Some(rejection) = self.rejection.clone() else { return };
        match &mut settlement.next {
            // No provider was called, so do not record the rejection. It would be the last attempt, and so overwrite
            // the record of which provider may have accepted the message. The next round checks the
            // recipients again.
            Next::Retry { open, .. } if settlement.attempts.is_empty() => {
                open.clone_from(&self.open);
                return;
            }
            Next::Failed { .. } if self.allowed.is_empty() && !self.has_forbidden => {
                telemetry::count_suppressed_message()
            }
            _ => {}
        }

        for &(_, reason) in &self.suppressed.0 {
            telemetry::count_suppressed_recipient(reason);
        }
        settlement.attempts.insert(0, rejection);
    }
}

impl Sender {
    /// Checks the open recipients. `known` holds the suppressed recipients if the statement that read or stored the
    /// message already found them; otherwise they are looked up.
    pub(crate) async fn check_recipients(
        &self,
        claimed: &ClaimedMessage,
        message: &Message,
        known: Option<SuppressedRecipients>,
    ) -> Result<CheckedRecipients, StoreError> {
        let suppressed = if message.ignores_suppression {
            SuppressedRecipients::default()
        } else if let Some(known) = known {
            known
        } else {
            self.suppressions.suppressed(message).await?
        };

        let open = claimed.open.clone().unwrap_or_else(|| message.email.recipients().map(|(index, _)| index).collect());
        Ok(CheckedRecipients::new(open, suppressed, &self.forbidden_recipients(message), self.outbox.clock().now()))
    }

    /// The recipients that `policy.recipients` does not allow. The message may have been accepted under other
    /// settings, as in a clone of a production database.
    fn forbidden_recipients(&self, message: &Message) -> Vec<RecipientIndex> {
        let policies = self.policies.get();
        let policy = policies.for_client(&message.client);
        if !policy.limits_recipients() {
            return Vec::new();
        }
        let forbidden = message.email.recipients().filter(|(_, mailbox)| !policy.allows_recipient(&mailbox.address));
        forbidden.map(|(index, _)| index).collect()
    }

    /// Adds addresses that a provider refused as unknown to the suppression list, if the settings enable that. An error
    /// is only logged, since the next refusal of an address adds it again.
    pub(crate) async fn suppress_refused(&self, message: &Message, round: &Round) {
        let refused = if self.suppresses_refusals { unknown_addresses(message, round) } else { Vec::new() };
        if !refused.is_empty()
            && let Err(error) = self.suppressions.suppress(&refused).await
        {
            tracing::warn!(%error, "refused addresses were not added to the suppression list");
        }
    }
}

/// Entries for the recipients that a provider refused in this round because their mailboxes do not exist.
fn unknown_addresses(message: &Message, round: &Round) -> Vec<SuppressionEntry> {
    let mut entries = Vec::new();
    for attempt in &round.attempts {
        for (index, verdict) in &attempt.outcome.verdicts {
            if verdict.class != OutcomeClass::RecipientRejected {
                continue;
            }
            let Some(recipient) = message.email.recipient(*index) else { continue };
            if is_unknown_address(&verdict.code, &verdict.detail, Some(&recipient.address)) {
                entries.push(SuppressionEntry {
                    provider: attempt.provider.clone(),
                    message_id: Some(message.id),
                    code: verdict.code.clone(),
                    detail: verdict.detail.clone(),
                    ..SuppressionEntry::new(&recipient.address, SuppressionReason::Bounce, attempt.started_at)
                });
            }
        }
    }
    entries
}
