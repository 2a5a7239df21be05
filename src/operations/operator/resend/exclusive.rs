//! Sends copies to recipients whose email has not arrived. These copies are "exclusive": none goes to a recipient
//! who has a copy that the caller has not taken into account.
//!
//! The recipients are chosen optimistically, without a lock. If another process has sent one of them a copy in the
//! meantime, the store refuses this copy and the recipients are chosen again. It also refuses the copy of an email that
//! was retried, canceled, confirmed or erased meanwhile.

use std::collections::{BTreeMap, BTreeSet};

use postrider_email::{
    delivery::{DeliveryEvent, ProviderName, Reach, RecipientState},
    message::{ClientId, EmailAddress, Message, MessageId, Priority, RecipientIndex},
};
use postrider_intake::{CopyOptions, CopyRecipients, ProviderExclusion, copy_idempotency_key};
use postrider_store::{CopyLinks, CopyResult, MessageStatus, NewCopy, NewMessage, StoreError};

use super::{
    ResendRefusal,
    report::is_about_mailbox,
    skip::{self, Eligible, RecipientFacts, ResendSkip},
};
use crate::{
    operator::{Error, MAX_PAGE_SIZE, Operator},
    status::{self, Recipient},
};

/// How many addresses one suppression query looks up. It is half a page, because each address can have two entries: the
/// client's own, and one for all clients.
const ADDRESSES_PER_LOOKUP: usize = MAX_PAGE_SIZE / 2;

/// A first message, and the recipients for whom a copy is requested. Some of them may still be skipped.
#[derive(Clone)]
pub(super) struct Candidate<'a> {
    pub first: &'a MessageStatus,
    pub recipients: Vec<RecipientIndex>,
    /// The recipients whose result rules out a copy.
    pub skips: BTreeMap<RecipientIndex, ResendSkip>,
    /// The copies that do not rule out another, since the caller has looked at their results.
    pub known: BTreeSet<MessageId>,
    /// As in [`NewCopy`].
    pub revisions: BTreeMap<MessageId, usize>,
}

/// The options that apply to all copies of a call.
#[derive(Clone, Copy)]
pub(super) struct ResendOptions<'a> {
    pub eligible: Eligible,
    pub avoid: Avoid<'a>,
    /// `None` keeps the priority of the first message.
    pub priority: Option<Priority>,
    pub dry_run: bool,
}

/// The provider that a copy does not go through.
#[derive(Clone, Copy)]
pub(super) enum Avoid<'a> {
    Provider(&'a ProviderName),
    /// The provider that sent the first message, if the chain has another.
    FirstIfPossible,
    /// The same, but only if the email has bounced through that provider's fault, or if a copy has bounced there too.
    FirstIfAtFault,
    Nothing,
}

/// A copy that was accepted, or that would be accepted if this were not a dry run.
pub(super) struct SentCopy {
    pub id: MessageId,
    /// The recipients of the copy, as indexes into the first message.
    pub recipients: Vec<RecipientIndex>,
    pub chain: String,
    /// The provider that the copy must not go through.
    pub not_through: Option<String>,
}

/// What has come of one try to send a candidate's copy.
enum CopyOutcome {
    Decided(Result<SentCopy, ResendSkip>),
    /// A concurrent copy has taken some of the recipients, so they must be chosen again.
    Conflict,
}

/// The addresses on the suppression list, each with a client that it applies to.
type Suppressed = BTreeSet<(ClientId, String)>;

impl Operator {
    /// Sends one copy of a message, at the same priority, to `recipients`. It skips each recipient that already has a
    /// copy or is reported as delivered. Writes no audit entry. After an `Error`, the call can be retried.
    pub(super) async fn resend_to(
        &self,
        first: &MessageStatus,
        recipients: &[RecipientIndex],
        avoid: Avoid<'_>,
    ) -> Result<Result<MessageId, ResendSkip>, Error> {
        let candidates = [Candidate::new(first, recipients.to_vec())];
        let resend = ResendOptions { eligible: Eligible::Accepted, avoid, priority: None, dry_run: false };
        let result = Box::pin(self.send_copies(&candidates, resend)).await?.pop().ok_or_else(Error::panicked)?;
        Ok(result.map(|copy| copy.id))
    }

    /// Sends a copy of each candidate, and returns the results in the same order. The candidates must be distinct
    /// messages. All their contents are held in memory together.
    pub(super) async fn send_copies(
        &self,
        candidates: &[Candidate<'_>],
        resend: ResendOptions<'_>,
    ) -> Result<Vec<Result<SentCopy, ResendSkip>>, Error> {
        let mut results = BTreeMap::new();
        let mut pending = candidates.to_vec();
        // The loop terminates: each conflict leaves its candidate fewer recipients.
        while !pending.is_empty() {
            let mut conflicts = Vec::new();
            for (first, outcome) in Box::pin(self.try_copies(&pending, resend)).await? {
                match outcome {
                    CopyOutcome::Decided(result) => {
                        results.insert(first, result);
                    }
                    CopyOutcome::Conflict => conflicts.push(first),
                }
            }
            pending.retain(|candidate| conflicts.contains(&candidate.first.id));
        }
        Ok(candidates.iter().filter_map(|candidate| results.remove(&candidate.first.id)).collect())
    }

    /// Chooses the recipients of each candidate, and tries once to send their copy.
    async fn try_copies(
        &self,
        candidates: &[Candidate<'_>],
        resend: ResendOptions<'_>,
    ) -> Result<Vec<(MessageId, CopyOutcome)>, Error> {
        let ids: Vec<MessageId> = candidates.iter().map(|candidate| candidate.first.id).collect();
        // The links record which recipients of these messages already have a copy.
        let links = self.store.outbox.copy_links(&ids).await?;
        let suppressed = self.suppressed_among(candidates).await?;
        let mut chosen = Vec::new();
        let mut outcomes = Vec::new();
        for candidate in candidates {
            match candidate.allowed_recipients(resend.eligible, &links, &suppressed) {
                Ok(recipients) => chosen.push(Candidate { recipients, ..candidate.clone() }),
                Err(skip) => outcomes.push((candidate.first.id, CopyOutcome::Decided(Err(skip)))),
            }
        }
        if !chosen.is_empty() {
            outcomes.extend(self.send_chosen(&chosen, resend).await?);
        }
        Ok(outcomes)
    }

    async fn suppressed_among(&self, candidates: &[Candidate<'_>]) -> Result<Suppressed, Error> {
        let mut by_client = BTreeMap::<ClientId, Vec<EmailAddress>>::new();
        for Candidate { first, .. } in candidates {
            by_client.entry(first.client.clone()).or_default().extend_from_slice(&first.recipients);
        }
        let mut suppressed = Suppressed::new();
        for (client, addresses) in &by_client {
            for addresses in addresses.chunks(ADDRESSES_PER_LOOKUP) {
                for entry in self.find_suppressions(client, addresses).await? {
                    suppressed.insert((client.clone(), entry.address));
                }
            }
        }
        Ok(suppressed)
    }

    /// Builds the copies, and stores them in one commit.
    async fn send_chosen(
        &self,
        chosen: &[Candidate<'_>],
        resend: ResendOptions<'_>,
    ) -> Result<Vec<(MessageId, CopyOutcome)>, Error> {
        let ids: Vec<MessageId> = chosen.iter().map(|candidate| candidate.first.id).collect();
        let _memory = self.reserve_content(&ids).await?;
        let contents = self.store.outbox.contents(&ids).await?;
        let mut outcomes = Vec::new();
        let mut copies = Vec::new();
        let mut unconfirmed = Vec::new();
        for (candidate, (first, content)) in chosen.iter().zip(contents) {
            match self.make_copy(candidate, content, resend).await? {
                Ok(copy) if !resend.dry_run => {
                    unconfirmed.push((candidate.first, candidate.sent_as(&copy)));
                    // The empty string gives the copy a random idempotency key, so the key prevents no duplicate.
                    // Instead, the store refuses the copy if a recipient has got another one meanwhile.
                    let new = NewMessage { idempotency: Some(copy_idempotency_key(first, "", None)), ..copy };
                    let Candidate { recipients, known, revisions, .. } = candidate.clone();
                    copies.push(NewCopy { new, first, recipients, is_exclusive: true, known, revisions });
                }
                unstored => outcomes.push((first, CopyOutcome::Decided(unstored.map(|copy| candidate.sent_as(&copy))))),
            }
        }

        let store_results = self.intake.accept_copies(copies).await;
        for ((first, sent), result) in unconfirmed.into_iter().zip(store_results) {
            let outcome = match result {
                Ok(CopyResult::Stored { .. }) => CopyOutcome::Decided(Ok(sent)),
                Ok(CopyResult::Changed) => CopyOutcome::Decided(Err(ResendSkip::Changed)),
                Ok(_) => CopyOutcome::Conflict,
                Err(error) => {
                    CopyOutcome::Decided(Err(refusal_to_skip(Error::from_refused_copy(error, &first.client))?))
                }
            };
            outcomes.push((first.id, outcome));
        }
        Ok(outcomes)
    }

    async fn make_copy(
        &self,
        candidate: &Candidate<'_>,
        content: Result<Message, StoreError>,
        resend: ResendOptions<'_>,
    ) -> Result<Result<NewMessage, ResendSkip>, Error> {
        let message = match content {
            Ok(message) => message,
            Err(StoreError::Erased) => return Ok(Err(ResendSkip::Refused(ResendRefusal::ContentGone.to_string()))),
            Err(error @ StoreError::ContentStoreUnavailable(_)) => return Err(error.into()),
            Err(_) => return Ok(Err(ResendSkip::Unreadable)),
        };
        if message.sensitive {
            return Ok(Err(ResendSkip::Sensitive));
        }
        if message.expire_at.is_some_and(|at| at <= self.store.outbox.clock().now()) {
            return Ok(Err(ResendSkip::Expired));
        }

        let is_for_all = candidate.recipients.len() == candidate.first.recipients.len();
        let recipients =
            if is_for_all { CopyRecipients::All } else { CopyRecipients::Among(candidate.recipients.clone()) };
        let not_through = match resend.avoid {
            Avoid::Provider(provider) => Some(ProviderExclusion::Required(provider.clone())),
            Avoid::FirstIfPossible => candidate.sent_by().map(ProviderExclusion::IfPossible),
            Avoid::FirstIfAtFault => candidate.provider_at_fault().map(ProviderExclusion::IfPossible),
            Avoid::Nothing => None,
        };
        let inherited = message.not_through.as_deref().map(ProviderName::new).map(ProviderExclusion::Inherited);
        let options = CopyOptions {
            recipients,
            exclusion: not_through.or(inherited),
            priority: resend.priority.unwrap_or(message.priority),
            expire_at: message.expire_at,
        };
        match self.build_copy(message, options).await {
            Ok(copy) => Ok(Ok(copy)),
            Err(error) => refusal_to_skip(error).map(Err),
        }
    }
}

impl<'a> Candidate<'a> {
    pub(super) fn new(first: &'a MessageStatus, recipients: Vec<RecipientIndex>) -> Self {
        let revisions = BTreeMap::from([(first.id, first.history().revision())]);
        Self { first, recipients, skips: BTreeMap::new(), known: BTreeSet::new(), revisions }
    }

    /// Skips the recipients whose provider reports no deliveries. There, an email that has arrived has no event either.
    pub(super) fn skip_without_events(&mut self, reporting: &BTreeSet<String>) {
        let mut skips = BTreeMap::new();
        for (index, recipient) in self.requested_recipients() {
            if recipient.state == RecipientState::Accepted
                && recipient.delivery.is_none()
                && let Some(name) = status::sending_provider(self.first, &recipient)
                && !reporting.contains(name.as_str())
            {
                skips.insert(index, ResendSkip::NoEvents(name.clone()));
            }
        }
        self.skips.append(&mut skips);
    }

    /// Returns the recipients that may get a copy. If there are none, returns why one of them was skipped.
    fn allowed_recipients(
        &self,
        eligible: Eligible,
        links: &CopyLinks,
        suppressed: &Suppressed,
    ) -> Result<Vec<RecipientIndex>, ResendSkip> {
        if self.first.history().is_canceled_by_application() {
            return Err(ResendSkip::CanceledByApplication);
        }
        let facts = self.requested_recipients().into_iter().map(|(index, recipient)| RecipientFacts {
            index,
            is_delivered: self.first.history().reach(index) == Reach::Delivered,
            skip_by_result: self.skips.get(&index).cloned(),
            has_copy: links.conflict(self.first.id, &[index], &self.known).is_some(),
            has_complained: recipient.delivery.is_some_and(DeliveryEvent::is_dropped_for_complaint),
            is_accepted: recipient.state == RecipientState::Accepted,
            has_expired: status::has_expired(self.first),
            is_canceled: is_canceled_for(self.first, &recipient) && !status::was_replaced(self.first, index, links),
            is_suppressed: suppressed.contains(&(self.first.client.clone(), recipient.address.key())),
        });
        let allowed = skip::choose(&Vec::from_iter(facts), eligible)?;
        if eligible != Eligible::Accepted {
            check_unsent(self.first, &allowed, links)?;
        }
        Ok(allowed)
    }

    fn sent_as(&self, NewMessage { message, chain, .. }: &NewMessage) -> SentCopy {
        let not_through = message.not_through.clone();
        SentCopy { id: message.id, recipients: self.recipients.clone(), chain: chain.clone(), not_through }
    }

    /// The provider that has sent the message. If the requested recipients had different providers, the earliest
    /// recipient in the list decides.
    fn sent_by(&self) -> Option<ProviderName> {
        self.accepted_recipients().iter().find_map(|recipient| status::sending_provider(self.first, recipient).cloned())
    }

    fn provider_at_fault(&self) -> Option<ProviderName> {
        let mut events = self.requested_recipients().into_iter().filter_map(|(_, recipient)| recipient.delivery);
        // Once a copy has bounced too, its provider is suspect even without a cause.
        let is_dropped_again =
            |event: &DeliveryEvent| self.first.copy_of.is_some() && event.bounce.is_some() && !is_about_mailbox(event);
        events.find(|event| event.cause.is_some() || is_dropped_again(event)).map(|event| event.provider.clone())
    }

    /// The requested recipients that a provider has accepted.
    pub(crate) fn accepted_recipients(&self) -> Vec<Recipient<'_>> {
        let requested = self.requested_recipients().into_iter().map(|(_, recipient)| recipient);
        requested.filter(|recipient| recipient.state == RecipientState::Accepted).collect()
    }

    /// The requested recipients, each with its index and delivery state.
    pub(crate) fn requested_recipients(&self) -> Vec<(RecipientIndex, Recipient<'_>)> {
        let all = (0..).map(RecipientIndex).zip(status::recipients(self.first));
        all.filter(|(index, _)| self.recipients.contains(index)).collect()
    }
}

/// A resend cancels a failed message for its unsent recipients. That says nothing about one whose email has bounced.
fn is_canceled_for(first: &MessageStatus, recipient: &Recipient<'_>) -> bool {
    status::was_canceled(first) && (status::is_unsent(first, recipient) || !status::was_canceled_for_copy(first))
}

/// Checks that a copy for these unsent recipients is no duplicate, and leaves nobody behind in a canceled message.
fn check_unsent(first: &MessageStatus, recipients: &[RecipientIndex], links: &CopyLinks) -> Result<(), ResendSkip> {
    // A message that has expired is skipped for that reason instead, since a retry would be refused.
    if first.status.is_failed() && first.forbids_retry {
        return Ok(());
    }
    if may_have_been_sent(first, recipients) {
        return Err(ResendSkip::MaybeSent);
    }
    let is_covered = |index: RecipientIndex| recipients.contains(&index) || links.is_sent_again(first.id, index);
    if first.status.is_failed() && !status::unaccepted_indexes(first).into_iter().all(is_covered) {
        return Err(ResendSkip::NeedsRetry);
    }
    Ok(())
}

/// Whether one of these recipients may have the email, although nobody has accepted it for that one.
pub(super) fn may_have_been_sent(first: &MessageStatus, recipients: &[RecipientIndex]) -> bool {
    first.history().unconfirmed().iter().any(|index| recipients.contains(index))
}

/// Turns a refusal, which concerns one message, into a skip. Any other error ends the whole call.
fn refusal_to_skip(error: Error) -> Result<ResendSkip, Error> {
    match error {
        Error::Resend(refusal) => Ok(ResendSkip::Refused(refusal.to_string())),
        error => Err(error),
    }
}
