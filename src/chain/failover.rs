//! Failover: one round of a message through the providers of a chain, as a tower service. It carries out the steps that
//! `decision.rs` makes, and records them. [`postrider_email::delivery::next`] decides what happens after the round.

mod judgment;
mod refusals;
mod skips;
mod trials;

use std::{
    convert::Infallible,
    future::pending,
    slice,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};

use futures_util::{StreamExt, future::BoxFuture, stream::FuturesUnordered};
use postrider_email::{
    delivery::{Attempt, Conclusion, HoldBack, OutcomeClass, ProviderName, Round, Skip, SkipEnd},
    message::{RecipientIndex, UnknownOutcome, Urgency, mime::MimeCache},
};
use postrider_monitoring::telemetry;
use postrider_provider::{CallProgress, ConversionCache, FailoverTimeouts, Fit, SendRequest};
use postrider_shared_health::{Rank, Unavailable, UnavailableReason};
use tokio::time::{Instant, sleep};
use tower::Service;

use super::{
    Chain, Offer, Proceed,
    call_context::CallContext,
    clock_pair::ClockPair,
    decision::{
        self, AttemptFacts, Candidate, EmailConstraints, Preference, Progress, Queue, RoundSituation, Step, Trial, Turn,
    },
    demotions::DemotedProviders,
    managed_provider::{ManagedProvider, admission::Permits},
    order,
    undelivered::PassedOver,
};

/// How often an email that queues, or waits at its last provider, looks at the others.
const RECHECK_INTERVAL: Duration = Duration::from_secs(1);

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
struct FailoverRound {
    chain: Chain,
    offer: Offer,
    /// In their usual order for this message, so that a candidate's `position` is an index here.
    providers: Vec<ProviderProgress>,
    /// The provider that the chain's order and weights choose, whatever has happened in earlier rounds.
    meant_for: Option<ProviderName>,
    demoted: DemotedProviders,
    passed_over: PassedOver,
    /// The skips of the providers that are set aside in the current step.
    set_aside: Vec<Skip>,
    /// The recipients to offer to the next provider. The round is over when there are none.
    offered: Vec<RecipientIndex>,
    round: Round,
    conversion: ConversionCache,
    mime: MimeCache,
}

/// What a round has done about one provider.
struct ProviderProgress {
    provider: Arc<ManagedProvider>,
    turn: Turn,
    /// `None` until the round has tried to claim the provider's trial.
    trial: Option<Trial>,
    /// If it is blocked or slow, until when the message waits for a better provider.
    wait_end: Option<Instant>,
    /// Whether the message went past it because of a fault, and not because it was busy or unable to send the message.
    has_failed: bool,
}

impl AsRef<ManagedProvider> for ProviderProgress {
    fn as_ref(&self) -> &ManagedProvider {
        &self.provider
    }
}

impl FailoverRound {
    fn new(chain: Chain, mut offer: Offer) -> Self {
        offer.earlier.refusals.retain(|skip| skip.until.time().is_some_and(|until| chain.clock.now() < until));
        let demoted = DemotedProviders::find(&chain, &offer);
        let (order, passed_over) = chain.order_for(&offer, &demoted);
        let meant_for = chain
            .provider_order(offer.message.id)
            .map(|provider| provider.name())
            .find(|name| !offer.avoids(name))
            .cloned();
        let progress = |provider: Arc<ManagedProvider>| {
            let wait_end = chain.wait_end(&provider, &demoted, &offer);
            ProviderProgress { provider, turn: Turn::Open, trial: None, wait_end, has_failed: false }
        };
        Self {
            providers: order.into_iter().map(progress).collect(),
            offered: offer.open.clone(),
            chain,
            offer,
            meant_for,
            demoted,
            passed_over,
            set_aside: Vec::new(),
            round: Round::default(),
            conversion: ConversionCache::default(),
            mime: MimeCache::default(),
        }
    }

    /// Takes one step after another, until no recipient is open or no provider is left.
    async fn run(mut self) -> Round {
        if let Some(first) = self.offer.earlier.try_first.clone().filter(|first| self.chain.provider(first).is_none()) {
            self.skip(&first, "not in this chain", SkipEnd::Never);
        }
        self.offer_as_trial().await;

        while !self.round.still_open(&self.offer.open).is_empty() {
            let mut candidates = self.all_candidates();
            self.set_aside = self.take_set_aside(&mut candidates);
            self.offer.attempt_log.record_set_aside(&self.set_aside);
            match decision::next_step(&candidates, &self.situation()) {
                Step::Try(queue) => self.try_providers(&candidates, queue).await,
                Step::ClaimTrial(index) => self.claim_trial(&candidates, index).await,
                Step::Skip(index, answer) => self.pass_over(&candidates[index], answer),
                Step::OutOfTime(index) => self.stop(&candidates[index].name, "no time left in this round"),
                // A judgment can start a cooldown, which changes what the message waits for.
                Step::Wait(_) if self.judge_unconfirmed_refusals() => {}
                Step::Wait(wait) => {
                    self.record_wait(&candidates, &wait);
                    break;
                }
            }
        }
        self.judge_unconfirmed_refusals();
        self.judge_invalid();
        self.confirm_throttles();
        self.judge_accepted_elsewhere();
        telemetry::end_round(&self.round);
        self.round
    }

    /// The providers that are not set aside, in order.
    fn candidates(&self) -> Vec<Candidate> {
        let mut candidates = self.all_candidates();
        self.take_set_aside(&mut candidates);
        candidates
    }

    /// The providers as the message finds them at this moment, in order.
    fn all_candidates(&self) -> Vec<Candidate> {
        let mut candidates = Vec::with_capacity(self.providers.len());
        for (position, ProviderProgress { provider, turn, trial, wait_end, .. }) in self.providers.iter().enumerate() {
            let mut snapshot =
                self.chain.snapshot(provider, self.call_context(provider), &self.demoted, self.offer.demotion_policy);
            if let Some(hold_back) = self.hold_back(provider) {
                let until = ClockPair::now(&self.chain.clock).to_instant(hold_back.until);
                snapshot.availability.unavailable = Some(Unavailable::ends_at(until, UnavailableReason::HeldBack));
            }
            candidates.push(Candidate {
                name: provider.name().clone(),
                position,
                email: self.constraints(provider, *wait_end),
                provider: snapshot,
                round: Progress { turn: *turn, trial: trial.unwrap_or_else(|| self.due_trial(provider)) },
            });
        }
        order::sort(&mut candidates);
        candidates
    }

    fn hold_back(&self, provider: &ManagedProvider) -> Option<HoldBack> {
        self.chain.hold_back(provider, &self.offer.copy_limit)
    }

    /// What the message allows at this provider, for the recipients that are left.
    fn constraints(&self, provider: &ManagedProvider, wait_end: Option<Instant>) -> EmailConstraints {
        let is_over = self.offered.is_empty();
        let recipients = if is_over { &self.round.still_open(&self.offer.open) } else { &self.offered };
        let fit = self.conversion.fit(&self.offer.message, provider.capabilities(), recipients);
        EmailConstraints {
            incapable: self.incapable_reason(provider, fit, recipients),
            needs_repair: match fit {
                // A person who asks again is not sent back to the provider that failed them.
                Fit::AfterRepair(missing) if self.passed_over.providers.is_empty() => Some(missing),
                _ => None,
            },
            preference: self.offer.earlier.preference(provider.name()),
            has_possible_copy: self.offer.copy_limit.copies.last_at(provider.name()).is_some(),
            busy_wait_end: self.busy_wait_end(provider),
            wait_end,
        }
    }

    /// See [`EmailConstraints::busy_wait_end`]. A person who asks again is not sent back to the provider that failed
    /// them.
    fn busy_wait_end(&self, provider: &ManagedProvider) -> Option<Instant> {
        let now = provider.now();
        let is_limited_by_rate = || self.chain.is_limited_by_rate(provider);
        let waited = Duration::try_from(now - self.offer.times.due_since).unwrap_or_default();
        let time_left = match self.offer.urgency() {
            _ if !self.passed_over.providers.is_empty() => return None,
            Urgency::Ordinary | Urgency::Urgent => return None,
            Urgency::PassesRateLimit if !is_limited_by_rate() => return None,
            // Such emails may be a mailing. Beyond the provider's capacity, they would keep others from being claimed.
            Urgency::PassesRateLimit if provider.free_capacity() == 0 => Duration::ZERO,
            // Its time in the outbox does not count here, or a burst would spill over from a provider that is fast.
            Urgency::Awaited if !is_limited_by_rate() => decision::TIMEOUT_AT_BUSY_PROVIDER,
            Urgency::PassesRateLimit | Urgency::Awaited => decision::TIMEOUT_AT_BUSY_PROVIDER.saturating_sub(waited),
        };
        Some(Instant::now() + time_left)
    }

    fn situation(&self) -> RoundSituation<'_> {
        let may_resend = self.offer.message.unknown_outcome == UnknownOutcome::Resend;
        let now = self.chain.clock.now();
        RoundSituation {
            attempts: &self.round.attempts,
            may_continue: !self.offered.is_empty(),
            prefers_duplicate_to_delay: may_resend
                && self.offer.urgency() >= Urgency::Urgent
                && !self.offer.earlier.has_unknown_outcome
                && !self.round.has_class(OutcomeClass::OutcomeUnknown),
            is_code: self.offer.message.is_code(),
            expires_in: self.offer.times.expire_at.map(|at| (at - now).try_into().unwrap_or_default()),
            slow_after: self.offer.demotion_policy.slow_after,
            deadline: self.offer.deadline,
            now: Instant::now(),
        }
    }

    /// What the provider's admission needs to know about this message.
    fn call_context(&self, provider: &ManagedProvider) -> CallContext<'_> {
        let urgency = self.offer.urgency();
        let may_resend = self.offer.message.unknown_outcome == UnknownOutcome::Resend;
        let call = CallContext {
            is_retry: self.offer.earlier.preference(provider.name()) == Preference::First,
            urgency,
            is_gateway_probe: urgency == Urgency::Ordinary && may_resend && provider.is_due_for_gateway_probe(),
            recipients: self.offered.len().max(1) as u64,
            was_tried: self.attempts_at(provider).next().is_some(),
            ..CallContext::for_message(&self.offer.message)
        };
        let keeps_reserve = self.chain.keeps_reserve(provider, call, |first| self.has_passed_without_fault(first));
        CallContext { leaves_reserve: keeps_reserve && !call.is_awaited(), ..call }
    }

    /// Whether the message has gone past a provider that could send it, and that has at most throttled it.
    fn has_passed_without_fault(&self, provider: &ManagedProvider) -> bool {
        let progress = self.providers.iter().find(|progress| progress.provider.name() == provider.name());
        let fit = self.conversion.fit(&self.offer.message, provider.capabilities(), &self.offered);
        // One that needs a repair is passed before its turn.
        progress.is_some_and(|progress| progress.turn != Turn::Open || matches!(fit, Fit::AfterRepair(_)))
            && self.demoted.get(provider.name()).is_none()
            && self.attempts_at(provider).last().is_none_or(|attempt| attempt.has_class(OutcomeClass::Throttled))
            && self.remembered_refusal(provider).is_none()
            && self.hold_back(provider).is_none()
            && self.is_capable(provider)
    }

    /// The attempts of this round at one provider.
    fn attempts_at<'a>(&'a self, provider: &'a ManagedProvider) -> impl Iterator<Item = &'a Attempt> {
        self.round.attempts.iter().filter(|attempt| attempt.used_provider(provider.name()))
    }

    /// Why a provider can never send the message to these recipients.
    fn incapable_reason(&self, provider: &ManagedProvider, fit: Fit, offered: &[RecipientIndex]) -> Option<String> {
        if self.offer.avoids(provider.name()) {
            return Some("this copy must go through another provider".to_owned());
        }
        if self.offer.copy_limit.copies.is_unread_at(provider.name()) {
            return Some("its answer was not understood, so it may have sent the email".to_owned());
        }
        if self.follows_two_declines_of_content(provider) {
            return Some("two providers have refused its content".to_owned());
        }
        match fit {
            Fit::No(missing) => Some(missing.to_string()),
            Fit::Yes | Fit::AfterRepair(_) => {
                provider.admission.plan.never_fits(self.offer.message.priority, offered.len())
            }
        }
    }

    /// Whether two providers before this one have declined the content. Offering it to many makes us look like a
    /// spammer. A provider that comes before them would have got the message anyway, so the message still waits for it.
    fn follows_two_declines_of_content(&self, provider: &ManagedProvider) -> bool {
        let earlier = self.providers.iter().take_while(|earlier| earlier.provider.name() != provider.name());
        earlier.filter(|earlier| self.has_declined_content(&earlier.provider)).count() > 1
    }

    fn is_capable(&self, provider: &ManagedProvider) -> bool {
        let fit = self.conversion.fit(&self.offer.message, provider.capabilities(), &self.offered);
        self.incapable_reason(provider, fit, &self.offered).is_none()
    }

    /// Whether another provider is able to send the message, and has not declined it in this round.
    fn has_backup(&self, provider: &ManagedProvider, candidates: &[Candidate]) -> bool {
        let capable = candidates.iter().filter(|other| other.is_capable()).map(|other| &other.name);
        let set_aside = self.set_aside.iter().map(|skip| &skip.provider);
        let mut others = capable.chain(set_aside).filter(|other| *other != provider.name());
        others.any(|other| {
            !self.round.attempts.iter().any(|one| one.used_provider(other) && one.declines_all_remaining())
        })
    }

    /// Converts a MIME email for a provider, and returns whether the provider can send the result.
    async fn prepare(&self, provider: &ManagedProvider) -> bool {
        self.conversion.prepare(&self.offer.message, provider.capabilities()).await;
        self.offer.message.email.original().is_none() || self.is_capable(provider)
    }

    /// Queues for these providers concurrently, and calls the first that admits the call.
    async fn try_providers(&mut self, candidates: &[Candidate], queue: Queue) {
        let Some(&(first_index, _)) = queue.providers.first() else { return };
        let mut admissions = FuturesUnordered::new();
        for (index, failover_timeouts) in queue.providers {
            let provider = &self.providers[candidates[index].position].provider;
            if !self.prepare(provider).await {
                return;
            }
            let slot = queue.needs_diversion_slot.then(|| provider.admission.diverted.add_one());
            let has_backup = self.has_backup(provider, candidates);
            let call =
                CallContext { has_alternative: queue.has_alternative, has_backup, ..self.call_context(provider) };
            admissions.push(async move {
                (provider.admission.admit(call, queue.until).await, index, failover_timeouts, slot)
            });
        }
        let first = tokio::select! {
            biased;
            first = admissions.next() => first,
            position = self.await_passed_provider(&candidates[first_index].name) => {
                drop(admissions);
                self.providers[position].turn = Turn::Open;
                return;
            }
        };
        drop(admissions);

        match first {
            Some((Ok(permits), index, failover_timeouts, _slot)) => {
                let position = candidates[index].position;
                let cut_after = self.cut_after(position);
                let planned = cut_after.and_then(|_| decision::cut_after(candidates, index, &self.situation()));
                // The provider has turned out to be slow while the code queued. It is no probe, so it chooses again.
                if planned.is_some() && planned < cut_after {
                    return;
                }
                self.record_providers_before(candidates, index);
                self.attempt(position, permits, failover_timeouts, cut_after).await;
            }
            Some((Err(unavailable), index, ..)) => {
                // If it has turned out to be failing, it keeps its turn, and the next step puts it last.
                let provider = &self.providers[candidates[index].position].provider;
                let is_failing =
                    queue.has_alternative && provider.health.rank(self.call_context(provider)) == Rank::Failing;
                if !is_failing {
                    self.skip_unavailable(candidates[index].position, &unavailable);
                }
            }
            None => {}
        }
    }

    /// See [`decision::cut_after`]. This looks at the providers afresh, since another call may have been cut while the
    /// code queued. A person who asks again is not sent back to the provider that failed them.
    fn cut_after(&self, position: usize) -> Option<Duration> {
        // Nearly every email leaves here, without a second look at the providers.
        if !self.offer.message.is_code() {
            return None;
        }
        let mut candidates = self.candidates();
        candidates.retain(|candidate| self.passed_over.providers.iter().all(|(name, _)| *name != candidate.name));
        let index = candidates.iter().position(|candidate| candidate.position == position)?;
        decision::cut_after(&candidates, index, &self.situation())
    }

    /// Waits until a provider that the round has gone past works again, and returns its position.
    async fn await_passed_provider(&self, queued_for: &ProviderName) -> usize {
        loop {
            sleep(RECHECK_INTERVAL).await;
            if let Some(candidate) = decision::passed_and_working(&self.candidates(), queued_for, &self.situation()) {
                return candidate.position;
            }
        }
    }

    /// Calls the provider, unless a plan limit has no room or the attempt log ends the round.
    async fn attempt(
        &mut self,
        position: usize,
        permits: Permits,
        failover_timeouts: FailoverTimeouts,
        cut_after: Option<Duration>,
    ) {
        let (provider, log) = (self.providers[position].provider.clone(), self.offer.attempt_log.clone());
        let counts = self.offer.shared_counts.clone();
        let heavier = self.chain.heavier_after(&self.providers, position, &self.passed_over);
        let call = CallContext { gets_half_of_plan: heavier.is_some(), ..self.call_context(&provider) };
        let receipt = match (provider.admission.plan.charge(call, &*counts).await, heavier) {
            (Ok(receipt), _) => receipt,
            (Err(Some(_)), Some(heavier)) => return self.move_behind(position, heavier),
            (Err(Some(unavailable)), None) => return self.skip_unavailable(position, &unavailable),
            (Err(None), _) => return self.stop(provider.name(), "the round was ended"),
        };

        let open = self.round.still_open(&self.offer.open);
        let skipped = self.round.skipped_since_last_attempt().to_vec();
        if log.before_attempt(&self.round.attempts, &open, provider.name()).await == Proceed::Stop {
            provider.admission.plan.refund(receipt, None, &*counts).await;
            return self.stop(provider.name(), "the round was ended");
        }

        // The deadline of a retry that must not be a duplicate is the end of the provider's memory of its key.
        let progress =
            if self.offer.earlier.only_first { CallProgress::with_fixed_deadline() } else { CallProgress::default() };
        let request = SendRequest {
            message: self.offer.message.clone(),
            conversion: self.conversion.clone(),
            mime: self.mime.clone(),
            recipients: self.offered.clone(),
            deadline: self.offer.deadline,
            failover_timeouts,
            follows_lost_reply: self.offer.earlier.lost_replies.contains(provider.name()),
            progress: progress.clone(),
            traceparent: String::new(),
        };
        log.watch_attempt(provider.name(), &request, &skipped);
        let is_last_of_several = failover_timeouts.before_content.is_none() && self.providers.len() > 1;
        let attempt = tokio::select! {
            biased;
            attempt = provider.send(permits, request, skipped, cut_after) => attempt,
            never = self.watch_other_providers(position, &progress), if is_last_of_several => match never {},
        };
        // After an unknown outcome no other provider is tried, not even for the other recipients: the row in the
        // database can name only one provider that may have the message. A code needs none named, since it does not
        // wait for a confirmation.
        let awaits_confirmation = attempt.has_class(OutcomeClass::OutcomeUnknown) && cut_after.is_none();
        self.add_attempt(position, attempt, cut_after.is_some());
        if awaits_confirmation {
            self.offered.clear();
        }
        provider.admission.plan.refund(receipt, self.round.attempts.last(), &*counts).await;
    }

    /// Makes a provider whose share by weight is used up the backup of the heavier one. It keeps its turn.
    fn move_behind(&mut self, position: usize, heavier: usize) {
        self.providers[position..=heavier].rotate_left(1);
        if self.meant_for.as_ref() == Some(self.providers[heavier].provider.name()) {
            self.meant_for = Some(self.providers[position].provider.name().clone());
        }
    }

    /// Tells the call to the last provider when another one is worth another try.
    async fn watch_other_providers(&self, position: usize, progress: &CallProgress) -> Infallible {
        let since = self.chain.clock.now();
        // The backup may keep deferring. So each call gets longer than the last, and a slow relay soon gets the email.
        let may_leave_for_deferral_at = since + (since - self.offer.times.due_since) * 2;
        sleep(decision::TIMEOUT_AT_LAST_PROVIDER).await;
        while progress.is_unsent() && !progress.has_alternative() {
            if may_leave_for_deferral_at <= self.chain.clock.now() && self.is_deferral_over() {
                progress.report_alternative();
            }
            let candidates = self.candidates();
            for (index, other) in candidates.iter().enumerate().filter(|(_, other)| other.position != position) {
                let health = &self.providers[other.position].provider.health;
                let has_recovered = health.read(|health| health.evidence().has_recovered_since(since));
                if decision::is_worth_another_try(&candidates, index, has_recovered, &self.situation()) {
                    progress.report_alternative();
                }
            }
            sleep(RECHECK_INTERVAL).await;
        }
        pending().await
    }

    /// Records an attempt, which recipients are left, and whether its provider is asked again.
    fn add_attempt(&mut self, position: usize, mut attempt: Attempt, may_be_cut: bool) {
        let provider = self.providers[position].provider.clone();
        let verdicts = &attempt.outcome.verdicts;
        let open = attempt.outcome.recipients_with(|verdict| !verdict.class.is_final()).collect();
        self.offered = if attempt.has_class(OutcomeClass::MessageRejected) { Vec::new() } else { open };

        let earlier = self.attempts_at(&provider).count();
        let is_throttled = attempt.has_class(OutcomeClass::Throttled)
            && earlier + 1 < decision::MAX_ATTEMPTS_WHILE_THROTTLED
            && provider.health.read(|health| health.throttle().is_brief(&attempt.outcome, Instant::now()));
        let waits = self.waits_out_throttle(&provider, &attempt);
        let facts = AttemptFacts { earlier, is_throttled, waits, may_be_cut };
        let progress = &mut self.providers[position];
        progress.turn = decision::turn_after(&attempt, facts);
        progress.has_failed |= verdicts.iter().any(|(_, verdict)| verdict.class.is_provider_failure());
        // The email is asked again after a brief throttle, so only the throttle that ends its turn is judged.
        if is_throttled && attempt.outcome.is_unconfirmed_refusal() {
            provider.health.apply(|health, now| health.on_throttled_retry(&self.offer.message, now.instant));
            attempt.outcome.verdicts.iter_mut().for_each(|(_, verdict)| verdict.is_unconfirmed = false);
        }

        if attempt.has_class(OutcomeClass::Accepted) {
            self.log_failover(provider.name());
            if self.stands_in(&self.providers[position]) {
                self.round.conclusions.push((Conclusion::StoodIn, attempt.clone()));
            }
        }
        self.offer.copy_limit.copies = self.offer.copy_limit.copies.with_attempts(slice::from_ref(&attempt));
        self.round.reply_timeout = Some(provider.settings.kind.reply_timeout());
        self.round.attempts.push(attempt);
        self.offer.attempt_log.after_attempt(&self.round.attempts);
    }

    /// Whether the message waits for a provider that has throttled it briefly, rather than use a backup's plan. A throttle
    /// at `RCPT` may be about that recipient, and then no wait helps.
    fn waits_out_throttle(&self, provider: &ManagedProvider, attempt: &Attempt) -> bool {
        self.chain.has_limited_backup(provider)
            && !self.chain.overflows(provider)
            && self.offer.urgency() < Urgency::PassesRateLimit
            && !attempt.outcome.verdicts.iter().any(|(_, verdict)| verdict.is_throttle_at_rcpt)
    }

    /// Whether this provider has got the message in place of another. A trial goes to its provider on purpose.
    fn stands_in(&self, ProviderProgress { provider, trial, .. }: &ProviderProgress) -> bool {
        self.meant_for.as_ref() != Some(provider.name()) && *trial != Some(Trial::Claimed)
    }

    /// Counts messages that have gone past the provider that their round began with, and logs the first such message of
    /// each outage: working failover must not hide a broken provider, not even a backup with a small share. A provider
    /// that an operator turned off, or that is at a plan limit, is not broken, and is left out.
    fn log_failover(&self, accepted_by: &ProviderName) {
        let is_in_use = |provider: &ManagedProvider| {
            let call = self.call_context(provider);
            provider.health.view(call).is_on && provider.admission.plan.fits(call).is_ok()
        };
        let mut earlier = self.providers.iter().take_while(|progress| progress.provider.name() != accepted_by);
        let Some(ProviderProgress { provider, has_failed: true, .. }) =
            earlier.find(|first| is_in_use(&first.provider))
        else {
            return;
        };
        telemetry::count_failover(&self.chain.name, provider.name(), accepted_by);
        if provider.health.record_failover() {
            tracing::warn!(
                chain = &*self.chain.name,
                provider = provider.name().as_str(),
                by = accepted_by.as_str(),
                message_id = %self.offer.message.id,
                "first message that went on through another provider"
            );
        }
    }
}

#[cfg(test)]
mod tests;
