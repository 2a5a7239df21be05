//! Failover: one round of a message through the providers of a chain, as a tower service.
//! [`crate::email::delivery::next`] decides what happens after the round.
//!
//! A provider is *busy* when it is at the concurrency limit or rate limit that Postrider applies to it ("our own
//! limits"). A provider *may have* a message when an attempt there ended with an unknown outcome. A *slot* is the right
//! to make one concurrent call, and a provider's *admission* hands out its slots.

use std::{
    borrow::Cow,
    convert::Infallible,
    sync::Arc,
    task::{Context, Poll},
};

use futures_util::{StreamExt, future::BoxFuture, stream::FuturesUnordered};
use tokio::time::Instant;
use tower::Service;

use super::{
    CapacityReservation, Chain, Offer, Proceed,
    demoted_providers::DemotedProviders,
    managed_provider::{ManagedProvider, admission::Permits, cooldown::Unavailable, health_tracker::CallContext},
};
use crate::{
    config::WhenBusy,
    email::{
        delivery::{Attempt, HealthCause, OutcomeClass, ProviderName, ProviderSignal, Round, Skip, SkipEnd},
        message::{RecipientIndex, mime::MimeCache},
    },
    monitoring::telemetry::{self, log},
    provider::{ConversionCache, OtherRecipients, SendRequest, health::UnavailableReason},
};

/// How many attempts a round makes at a provider that keeps refusing because of too many connections. The provider is
/// not down in that case: it still takes messages over the connections that are open.
const MAX_ATTEMPTS_AT_CONNECTION_LIMIT: usize = 3;

/// How many attempts a round makes at a provider that throttles briefly, before the message goes to the next one.
const MAX_ATTEMPTS_WHILE_THROTTLED: usize = 10;

impl Service<Offer> for Chain {
    type Response = Round;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Round, Infallible>>;

    /// Always ready: providers that are unavailable are skipped, and the round says so.
    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, offer: Offer) -> Self::Future {
        let round = FailoverRound::new(self.clone(), offer);
        Box::pin(async move { Ok(round.run().await) })
    }
}

/// A round in progress.
pub(super) struct FailoverRound {
    pub(super) chain: Chain,
    pub(super) offer: Offer,
    pub(super) provider_order: Vec<Arc<ManagedProvider>>,
    pub(super) demoted: DemotedProviders,
    /// If this message is a trial, the demoted provider that it tests.
    pub(super) trial_of: Option<ProviderName>,
    /// The demoted providers whose turn has come, and that do not get the message.
    pub(super) withheld: Vec<ProviderName>,
    /// The recipients to offer to the next provider.
    pub(super) offered: Vec<RecipientIndex>,
    /// Providers that were skipped because of our own limits. They are tried if no other takes the message.
    pub(super) busy: Vec<Arc<ManagedProvider>>,
    /// Providers that were skipped because of their daily limit.
    at_daily_limit: Vec<ProviderName>,
    pub(super) round: Round,
    pub(super) conversion: ConversionCache,
    mime: MimeCache,
}

/// How the round goes on after a provider.
pub(super) enum NextStep {
    /// Tries the same provider again, for the recipients that it refused only because of another recipient, or
    /// after a brief throttle.
    SameProvider,
    NextProvider,
    EndRound,
}

impl FailoverRound {
    fn new(chain: Chain, offer: Offer) -> Self {
        let demoted = DemotedProviders::find(&chain, &offer);
        Self {
            provider_order: provider_order(&chain, &offer, &demoted),
            offered: offer.open.clone(),
            chain,
            offer,
            demoted,
            trial_of: None,
            withheld: Vec::new(),
            busy: Vec::new(),
            at_daily_limit: Vec::new(),
            round: Round::default(),
            conversion: ConversionCache::default(),
            mime: MimeCache::default(),
        }
    }

    async fn run(mut self) -> Round {
        // `try_first` is the provider that deferred the message or may have it. It may have left the chain since.
        // `SkipEnd` says when a skipped provider can be tried again; with `Never`, the message does not wait for it.
        if let Some(first) = self.offer.try_first.clone()
            && self.chain.providers().all(|provider| *provider.name() != first)
        {
            self.skip(&first, "not in this chain", SkipEnd::Never);
        }

        self.start_trial().await;
        // If a provider is withheld, the message has already waited for the busy ones.
        if let NextStep::NextProvider = self.try_in_order().await
            && self.withheld.is_empty()
        {
            self.wait_for_busy_providers(self.offer.deadline).await;
        }
        self.judge_refusals();
        self.record_withheld();

        telemetry::end_round(&self.round);
        self.round.ready_at = self.ready_at();
        self.find_block_reason();
        self.round
    }

    async fn try_in_order(&mut self) -> NextStep {
        for provider in self.provider_order.clone() {
            // A demoted provider is the last resort. Before using it, wait for the providers that were only busy.
            if self.busy.iter().any(|busy| self.demoted.is_better(busy.name(), provider.name()))
                && let NextStep::EndRound = self.wait_for_busy_providers(self.deadline_before(&provider)).await
            {
                return NextStep::EndRound;
            }
            loop {
                match self.try_provider(&provider).await {
                    NextStep::SameProvider => {}
                    NextStep::NextProvider => break,
                    NextStep::EndRound => return NextStep::EndRound,
                }
            }
        }
        NextStep::NextProvider
    }

    /// Offers the message to a provider, if the provider is capable of sending it and admits the call.
    async fn try_provider(&mut self, provider: &Arc<ManagedProvider>) -> NextStep {
        if Instant::now() >= self.offer.deadline {
            self.skip(provider.name(), "no time left in this round", SkipEnd::Unknown);
            return NextStep::EndRound;
        }
        self.conversion.prepare(&self.offer.message, provider.capabilities()).await;
        if !self.check_capable(provider) {
            return NextStep::NextProvider;
        }
        if self.chain.excludes(provider) {
            self.skip_sandbox(provider);
            return NextStep::NextProvider;
        }

        if self.withholds_from(provider).await {
            return NextStep::NextProvider;
        }

        let skips_if_busy = self.skips_when_busy(provider);
        if skips_if_busy && !provider.admission.has_slots() {
            // The provider's whole concurrency limit is assigned to other processes.
            self.busy.push(provider.clone());
            self.skip(provider.name(), UnavailableReason::ConcurrencyLimit, SkipEnd::Unknown);
            return NextStep::NextProvider;
        }

        let diverted_from = self.diverted_from(provider);
        let place = diverted_from.as_ref().and_then(|_| self.take_place(provider));
        if diverted_from.is_some() && place.is_none() {
            self.busy.push(provider.clone());
            self.skip_busy_or_unavailable(provider);
            return NextStep::NextProvider;
        }

        let wait_until = match &diverted_from {
            _ if skips_if_busy => Instant::now(),
            Some(demoted) => self.deadline_before(demoted),
            None => self.offer.deadline,
        };
        match provider.admission.admit(self.call_context(provider), wait_until).await {
            Ok(permits) => self.make_attempt(provider, permits).await,
            Err(unavailable) => {
                if wait_until < self.offer.deadline && unavailable.reason.is_our_limit() {
                    self.busy.push(provider.clone());
                }
                self.skip_unavailable(provider, &unavailable);
                NextStep::NextProvider
            }
        }
    }

    /// Whether the message goes to the next provider while this one is busy.
    fn skips_when_busy(&self, provider: &ManagedProvider) -> bool {
        provider.when_busy() == WhenBusy::Next && !self.is_preferred(provider.name())
    }

    /// Whether the provider deferred the message or may have it, or the message is its trial. Our own limits do not
    /// justify switching providers then.
    pub(super) fn is_preferred(&self, provider: &ProviderName) -> bool {
        self.offer.try_first.as_ref() == Some(provider) || self.trial_of.as_ref() == Some(provider)
    }

    /// Returns whether a provider can send the message to the remaining recipients. If not, it is skipped.
    fn check_capable(&mut self, provider: &ManagedProvider) -> bool {
        let others = self.other_recipients(&self.offered);
        let Some(reason) = self.incapable_reason(provider, &self.offered, others) else { return true };
        self.skip(provider.name(), reason, SkipEnd::Never);
        false
    }

    /// Why a provider can never send the message to these recipients.
    pub(super) fn incapable_reason(
        &self,
        provider: &ManagedProvider,
        offered: &[RecipientIndex],
        others: OtherRecipients,
    ) -> Option<String> {
        if self.offer.avoids(provider.name()) {
            return Some("this copy must go through another provider".to_owned());
        }
        let missing = self.conversion.missing(&self.offer.message, provider.capabilities(), offered, others);
        missing.map(|missing| missing.to_string()).or_else(|| self.never_fits_daily_limit(provider, offered.len()))
    }

    /// Calls the provider without regard to its daily limit. Use [`Self::make_attempt`].
    pub(super) async fn call_provider(&mut self, provider: &Arc<ManagedProvider>, permits: Permits) -> NextStep {
        self.record_demotions_before(provider.name());
        let open = self.round.still_open(&self.offer.open);
        let skipped = self.round.skipped_since_last_attempt().to_vec();
        let finished = &self.round.attempts;
        let proceed = self.offer.attempt_log.before_attempt(finished, &open, provider.name(), &skipped).await;
        if let Proceed::Stop = proceed {
            // The attempt log, which records each attempt beforehand, has ended the round. Record a skip, or the round
            // would look as if no provider were capable of sending the message.
            self.skip(provider.name(), "the round was ended", SkipEnd::Unknown);
            return NextStep::EndRound;
        }

        let request = SendRequest {
            message: self.offer.message.clone(),
            conversion: self.conversion.clone(),
            mime: self.mime.clone(),
            recipients: self.offered.clone(),
            deadline: self.offer.deadline,
            patience: Default::default(),
            traceparent: String::new(),
        };
        let attempt = provider.send(permits, request, skipped).await;

        let is_at_connection_limit = matches!(attempt.outcome.signal, ProviderSignal::ConnectionLimit { .. });
        if is_at_connection_limit && self.attempts_by(provider.name()) < MAX_ATTEMPTS_AT_CONNECTION_LIMIT {
            self.busy.push(provider.clone());
        }
        let waits_for_throttle = provider.health.throttle().brief_delay(&attempt.outcome).is_some()
            && self.attempts_by(provider.name()) + 1 < MAX_ATTEMPTS_WHILE_THROTTLED;
        match self.add_attempt(attempt) {
            NextStep::NextProvider if waits_for_throttle => NextStep::SameProvider,
            next_step => next_step,
        }
    }

    /// Decides about the round's unconfirmed refusals. That has to wait until the round ends, because a refusal that
    /// follows the message from provider to provider is about the message.
    fn judge_refusals(&mut self) {
        let mut refusals = Vec::new();
        for provider in &self.provider_order {
            let is_refusal =
                |attempt: &Attempt| attempt.used_provider(provider.name()) && attempt.outcome.is_unconfirmed_refusal();
            refusals.extend(self.round.attempts.iter().rposition(is_refusal).map(|index| (provider, index)));
        }
        let is_only_refusal = refusals.len() == 1;
        for (provider, index) in refusals {
            let is_taken =
                |later: &Attempt| later.has_class(OutcomeClass::Accepted) && !later.used_provider(provider.name());
            let has_failed_over = is_only_refusal && self.round.attempts[index..].iter().any(is_taken);
            let attempt = &mut self.round.attempts[index];
            for (_, verdict) in &mut attempt.outcome.verdicts {
                verdict.is_unconfirmed = false;
            }
            let judgment = provider.health.judge_refusal(&self.offer.message, attempt.outcome.clone(), has_failed_over);
            // Operators see what may be a fault of the account, even before it is believed.
            let is_believed = judgment.outcome.signal != ProviderSignal::Refusing;
            if is_believed || (is_only_refusal && !judgment.is_message_specific) {
                self.offer.attempt_log.after_judgment(attempt);
            }
            attempt.outcome = judgment.outcome;
        }
    }

    fn attempts_by(&self, provider: &ProviderName) -> usize {
        self.round.attempts.iter().filter(|attempt| attempt.used_provider(provider)).count()
    }

    /// Records an attempt, and decides whether another follows and for which recipients.
    fn add_attempt(&mut self, attempt: Attempt) -> NextStep {
        let verdicts = &attempt.outcome.verdicts;
        // After an unknown outcome no other provider is tried, not even for the other recipients: the row in the
        // database can name only one provider that may have the message. The round also ends when a second provider
        // declines the content.
        let ends_round = attempt.has_class(OutcomeClass::MessageRejected)
            || attempt.has_class(OutcomeClass::OutcomeUnknown)
            || (attempt.declines_content() && self.round.attempts.iter().any(Attempt::declines_content));
        self.offered = if ends_round {
            Vec::new()
        } else {
            let failing_over = verdicts.iter().filter(|(_, verdict)| verdict.class.fails_over());
            failing_over.map(|(recipient, _)| *recipient).collect()
        };
        // This cannot loop forever: each retry follows the final rejection of at least one recipient.
        let retries_same_provider = attempt.has_class(OutcomeClass::RecipientRejected)
            && verdicts.iter().any(|(_, verdict)| verdict.refused_with_another());

        if attempt.has_class(OutcomeClass::Accepted)
            && let Some(provider) = &attempt.provider
        {
            self.log_failover(provider);
        }
        self.round.attempts.push(attempt);
        self.offer.attempt_log.after_attempt(&self.round.attempts);

        if self.offered.is_empty() {
            NextStep::EndRound
        } else if retries_same_provider {
            NextStep::SameProvider
        } else {
            NextStep::NextProvider
        }
    }

    /// Describes the recipients outside `offered`. Returns `MayHaveEmail` if any of them was accepted or is still open,
    /// and `NoneOrRejected` otherwise. With `MayHaveEmail`, the headers must name all recipients, although the email
    /// goes only to `offered`. Some providers cannot send such an email.
    pub(super) fn other_recipients(&self, offered: &[RecipientIndex]) -> OtherRecipients {
        let accepted = self.offer.accepted_before || self.round.has_class(OutcomeClass::Accepted);
        let is_left_open = self.round.still_open(&self.offer.open).iter().any(|open| !offered.contains(open));
        if accepted || is_left_open { OtherRecipients::MayHaveEmail } else { OtherRecipients::NoneOrRejected }
    }

    /// The earliest time at which a provider is available that can send the message to the open recipients. Leaves out
    /// providers that were tried in this round and are available now: a message that they declined would otherwise be
    /// retried without backoff.
    fn ready_at(&self) -> Option<time::OffsetDateTime> {
        let open = self.round.still_open(&self.offer.open);
        let others = self.other_recipients(&open);

        let mut earliest: Option<time::OffsetDateTime> = None;
        for provider in &self.provider_order {
            let is_left_out = self.chain.excludes(provider) || self.is_kept_from(provider.name());
            if is_left_out || self.incapable_reason(provider, &open, others).is_some() {
                continue;
            }
            let available_at = match provider.health.admits(self.call_context(provider)) {
                Ok(()) if self.attempts_by(provider.name()) > 0 => continue,
                Ok(()) => Instant::now(),
                Err(unavailable) => unavailable.until,
            };
            let available_at = provider.database_time(available_at);
            earliest = Some(earliest.map_or(available_at, |earliest| earliest.min(available_at)));
        }
        earliest
    }

    /// What the provider's admission needs to know about this message.
    pub(super) fn call_context(&self, provider: &ManagedProvider) -> CallContext<'_> {
        let is_retry = self.offer.try_first.as_ref() == Some(provider.name());
        let recipients = self.offered.len().max(1) as u64;
        CallContext { is_retry, recipients, ..CallContext::for_message(&self.offer.message) }
    }

    pub(super) fn skip(&mut self, provider: &ProviderName, reason: impl ToString, until: SkipEnd) {
        self.round.skipped.push(Skip { provider: provider.clone(), reason: reason.to_string(), until, cause: None });
    }

    /// Records that the provider was skipped because its account is a sandbox, which would discard the email.
    pub(super) fn skip_sandbox(&mut self, provider: &ManagedProvider) {
        self.round.skipped.push(Skip {
            provider: provider.name().clone(),
            reason: UnavailableReason::Misconfigured.to_string(),
            until: SkipEnd::Unknown,
            cause: Some(HealthCause::SANDBOX),
        });
    }

    /// Records why a provider is unavailable. If it is available, one of our own limits keeps the message from it.
    pub(super) fn skip_busy_or_unavailable(&mut self, provider: &ManagedProvider) {
        let unavailable = match provider.health.admits(self.call_context(provider)) {
            Err(unavailable) => unavailable,
            Ok(()) => Unavailable::recheck_at(Instant::now(), provider.admission.tighter_limit()),
        };
        self.skip_unavailable(provider, &unavailable);
    }

    pub(super) fn skip_unavailable(&mut self, provider: &ManagedProvider, unavailable: &Unavailable) {
        if unavailable.reason.is_daily_limit() {
            self.at_daily_limit.push(provider.name().clone());
        }
        let until = if unavailable.has_known_end {
            SkipEnd::At(provider.database_time(unavailable.until))
        } else {
            SkipEnd::Unknown
        };
        self.round.skipped.push(Skip {
            provider: provider.name().clone(),
            reason: unavailable.reason.to_string(),
            until,
            cause: provider.health.cause(&unavailable.reason),
        });
    }

    /// Tries the busy providers if no other took the message, beginning with the first that has a free slot.
    async fn wait_for_busy_providers(&mut self, deadline: Instant) -> NextStep {
        while !self.busy.is_empty() {
            let Some((provider, permits, _place)) = self.first_available(deadline).await else { break };
            self.busy.retain(|busy| busy.name() != provider.name());
            match self.make_attempt(&provider, permits).await {
                NextStep::SameProvider => self.busy.insert(0, provider),
                NextStep::NextProvider => {}
                NextStep::EndRound => return NextStep::EndRound,
            }
        }
        NextStep::NextProvider
    }

    /// Waits for all busy providers concurrently. Returns the first that admits the call. Providers that become
    /// unavailable meanwhile are skipped. A message that has a demoted provider waits only where it gets a place.
    async fn first_available(
        &mut self,
        deadline: Instant,
    ) -> Option<(Arc<ManagedProvider>, Permits, Option<CapacityReservation>)> {
        let message = self.offer.message.clone();
        self.busy = std::mem::take(&mut self.busy).into_iter().filter(|busy| self.check_capable(busy)).collect();
        self.busy.sort_by_key(|provider| !provider.admission.has_slots());

        let mut admissions = FuturesUnordered::new();
        for provider in self.busy.iter().filter(|provider| provider.admission.has_slots()).cloned() {
            let needs_place = !self.demoted.is_empty() && !self.is_preferred(provider.name());
            let place = if needs_place { self.take_place(&provider) } else { None };
            if needs_place && place.is_none() {
                continue;
            }
            let call = CallContext::for_message(&message);
            admissions.push(async move { (provider.admission.admit(call, deadline).await, provider, place) });
        }

        while let Some((admission, provider, place)) = admissions.next().await {
            match admission {
                Ok(permits) => return Some((provider, permits, place)),
                // Only the wait before a demoted provider is over. If that one fails, this one is waited for again.
                Err(unavailable) if deadline < self.offer.deadline && unavailable.reason.is_our_limit() => {}
                Err(unavailable) => {
                    self.busy.retain(|busy| busy.name() != provider.name());
                    self.skip_unavailable(&provider, &unavailable);
                }
            }
        }
        None
    }

    /// Counts messages that were sent without the chain's first provider, and logs the first such message of each
    /// outage: working failover must not hide a broken provider. A provider that an operator turned off, or that is at
    /// its daily limit, is not broken; the next provider then counts as the first.
    fn log_failover(&self, accepted_by: &ProviderName) {
        let order = self.usual_order();
        let mut within_limit = order.iter().filter(|provider| !self.at_daily_limit.contains(provider.name()));
        let first = within_limit.find(|provider| provider.name() == accepted_by || provider.health.is_on());
        let Some(first) = first.filter(|first| first.name() != accepted_by) else { return };
        if !self.has_failed(first.name()) && !self.is_last_resort(first.name()) {
            return;
        }
        telemetry::count_failover(&self.chain.name, first.name(), accepted_by);
        if first.health.record_failover() {
            log::warn!(
                chain = &*self.chain.name,
                provider = first.name().as_str(),
                by = accepted_by.as_str(),
                message_id = %self.offer.message.id,
                "first message that went on through another provider"
            );
        }
    }

    /// The order that the providers would have without demotions.
    pub(super) fn usual_order(&self) -> Cow<'_, [Arc<ManagedProvider>]> {
        if self.demoted.is_empty() {
            return Cow::Borrowed(&self.provider_order);
        }
        Cow::Owned(provider_order(&self.chain, &self.offer, &DemotedProviders::default()))
    }

    /// Whether a provider failed or was skipped in this round, other than for its capabilities or our own limits.
    fn has_failed(&self, provider: &ProviderName) -> bool {
        let was_busy = self.busy.iter().any(|busy| busy.name() == provider);
        let was_skipped =
            self.round.skipped.iter().any(|skip| skip.provider == *provider && skip.until != SkipEnd::Never);
        if was_skipped && !was_busy {
            return true;
        }
        self.round.attempts.iter().any(|attempt| attempt.used_provider(provider) && is_provider_failure(attempt))
    }
}

/// Whether a recipient failed over because the provider failed. A provider that declines has not failed.
fn is_provider_failure(attempt: &Attempt) -> bool {
    let verdicts = &attempt.outcome.verdicts;
    verdicts.iter().any(|(_, verdict)| verdict.class.fails_over() && verdict.class != OutcomeClass::Declined)
}

/// The order in which the providers are tried, each at most once. `try_first` comes first. The others follow in the
/// chain's order for this message, with the demoted providers at the end, the weakest demotion first. A suspended
/// provider comes last in any case.
///
/// `try_last` names a provider that repeatedly deferred the message or left its outcome unknown. The order is rotated
/// so that this provider comes last. Rotating, unlike moving it to the end, gives every provider its turn in some
/// round, even if two of them keep failing.
///
/// With `only_first`, no provider but `try_first` is tried, because another could send a duplicate.
fn provider_order(chain: &Chain, offer: &Offer, demoted: &DemotedProviders) -> Vec<Arc<ManagedProvider>> {
    let mut order: Vec<Arc<ManagedProvider>> = chain.provider_order(offer.message.id).cloned().collect();
    let is_last = |provider: &Arc<ManagedProvider>| offer.try_last.as_ref() == Some(provider.name());
    if let Some(last) = order.iter().position(is_last) {
        order.rotate_left(last + 1);
    }

    if offer.only_first {
        order.retain(|provider| offer.try_first.as_ref() == Some(provider.name()));
    } else {
        order.sort_by_key(|provider| {
            let name = provider.name();
            let is_first = offer.try_first.as_ref() == Some(name);
            (demoted.suspension(name).is_some(), !is_first, is_last(provider), demoted.strength(name))
        });
    }
    order
}

#[cfg(test)]
mod tests;
