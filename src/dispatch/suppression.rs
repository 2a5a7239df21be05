//! Applies the suppression list and the setting `policy.recipients` (the allowed recipients) to a round, so that no
//! provider is offered an excluded recipient. Also suppresses addresses that a provider refuses as unknown.

use postrider_email::{
    delivery::{
        Attempt, Next, OutcomeClass, Round, Skip, SkipEnd, SkipReason, Status, SuppressedRecipients, SuppressionEntry,
        SuppressionReason,
    },
    message::{Message, RecipientIndex},
};
use postrider_monitoring::telemetry;
use postrider_provider::events::is_unknown_address;
use postrider_store::{ClaimedMessage, Settlement, StoreError};

use super::sender::Sender;

/// The recipients of a round, after they were checked against the policy and the suppression list.
pub(crate) struct CheckedRecipients {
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
    /// Adds the rejection of the excluded recipients to `settlement`, the result of the round for the allowed ones.
    pub(crate) fn add_rejection(self, settlement: &mut Settlement) {
        let Some(rejection) = self.rejection else { return };
        match &mut settlement.next {
            // No provider was called, so do not record the rejection. It would be the last attempt, and so overwrite
            // the record of which provider may have accepted the message. The next round checks the
            // recipients again.
            Next::Retry { open, .. } if settlement.attempts.is_empty() => {
                *open = self.open;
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
            self.suppressions.suppressed(message).await.inspect_err(|error| {
                tracing::warn!(message_id = %message.id, %error, "suppression list not read; the message is released");
            })?
        };

        let open = claimed.open.clone().unwrap_or_else(|| message.email.recipients().map(|(index, _)| index).collect());
        let (suppressed, mut allowed) = suppressed.partition(&open);
        let forbidden = self.forbidden_recipients(message, &allowed);
        allowed.retain(|index| !forbidden.contains(index));
        Ok(CheckedRecipients {
            open,
            allowed,
            rejection: suppressed.rejection(&forbidden, self.outbox.clock().now()),
            suppressed,
            has_forbidden: !forbidden.is_empty(),
        })
    }

    /// The recipients in `open` that `policy.recipients` does not allow. The message may have been accepted under other
    /// settings, as in a clone of a production database.
    fn forbidden_recipients(&self, message: &Message, open: &[RecipientIndex]) -> Vec<RecipientIndex> {
        let policies = self.policies.get();
        let policy = policies.for_client(&message.client);
        if !policy.limits_recipients() {
            return Vec::new();
        }

        let mut forbidden = Vec::new();
        for (index, mailbox) in message.email.recipients() {
            if !policy.allows_recipient(&mailbox.address) && open.contains(&index) {
                forbidden.push(index);
            }
        }
        forbidden
    }

    /// Fails a message with an unknown outcome, so that an operator decides. A provider may have the message, which
    /// must not be sent twice, and one of its recipients is suppressed or forbidden.
    ///
    /// No retry is safe. The same request could reach that recipient. A request without that recipient is a different
    /// one, which the provider would not deduplicate.
    pub(crate) async fn hold_for_operator(&self, claimed: &ClaimedMessage, recipients: &CheckedRecipients) {
        let cause = if recipients.has_forbidden { "is not in policy.recipients" } else { "is on the suppression list" };
        let reason = SkipReason::Other(format!("the request cannot be retried: a recipient {cause}"));
        let skip = Skip { provider: claimed.provider.clone(), reason, until: SkipEnd::Never, cause: None };
        let round = Round { skipped: vec![skip], ..Round::default() };
        let next = Next::Failed { status: Status::FailedOutcomeUnknown, open: recipients.open.clone() };
        let settlement = Settlement::new(claimed.lease, claimed.state.rounds + 1, round, next);
        self.settler.settle(settlement, claimed.lane, None).await;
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
