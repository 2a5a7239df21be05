//! Records which providers a round did not try and why, for the message's history and its next round.

use postrider_email::delivery::{ProviderName, Skip, SkipEnd, SkipReason};
use postrider_shared_health::{Rank, UnavailableReason};
use tokio::time::Instant;

use super::{
    FailoverRound,
    decision::{Answer, Candidate, Preference, Turn, Wait},
};
use crate::{call_context::CallContext, clock_pair::ClockPair, demotions::describe, health::Unavailable};

impl FailoverRound {
    pub(super) fn skip(&mut self, provider: &ProviderName, reason: impl ToString, until: SkipEnd) {
        let reason = SkipReason::Other(reason.to_string());
        self.round.skipped.push(Skip { provider: provider.clone(), reason, until, cause: None });
    }

    /// Ends the round before this provider. Without the skip, it would look as if no provider could send the message.
    pub(super) fn stop(&mut self, provider: &ProviderName, reason: &str) {
        self.skip(provider, reason, SkipEnd::Unknown);
        self.offered.clear();
    }

    pub(super) fn pass_over(&mut self, candidate: &Candidate, answer: Answer) {
        let position = candidate.position;
        match answer {
            Answer::Never(reason) => {
                self.providers[position].turn = Turn::Over;
                self.skip(&candidate.name, reason, SkipEnd::Never);
            }
            Answer::Withheld => self.providers[position].turn = Turn::Withheld,
            Answer::Unavailable(unavailable) => self.skip_unavailable(position, &unavailable),
            Answer::Yes | Answer::AsTrial | Answer::Full => {
                let limit = self.providers[position].provider.admission.tighter_limit();
                self.skip_unavailable(position, &Unavailable::recheck_at(Instant::now(), limit));
            }
        }
    }

    pub(super) fn skip_unavailable(&mut self, position: usize, unavailable: &Unavailable) {
        let is_busy = unavailable.reason.is_our_limit() && Instant::now() < self.offer.deadline;
        let progress = &mut self.providers[position];
        let was_busy = progress.turn == Turn::Busy;
        progress.turn = if is_busy { Turn::Busy } else { Turn::Over };
        progress.has_failed |= !is_busy && !unavailable.reason.is_plan_limit();
        if !(is_busy && was_busy) {
            self.record_unavailable(position, unavailable);
        }
    }

    fn record_unavailable(&mut self, position: usize, unavailable: &Unavailable) {
        let provider = &self.providers[position].provider;
        let exclusion = self.chain.exclusion(provider, self.call_context(provider));
        let exclusion = exclusion.filter(|_| unavailable.reason == UnavailableReason::Misconfigured);
        let hold_back = self.hold_back(provider).filter(|_| unavailable.reason == UnavailableReason::HeldBack);
        let end = SkipEnd::At(hold_back.map_or_else(|| provider.database_time(unavailable.until), |held| held.until));
        self.round.skipped.push(Skip {
            provider: provider.name().clone(),
            reason: SkipReason::Unavailable(unavailable.reason.clone()),
            until: if unavailable.has_known_end { end } else { SkipEnd::Unknown },
            cause: exclusion.or_else(|| provider.health.read(|health| health.cause(&unavailable.reason).cloned())),
        });
    }

    /// Records the providers that would have been tried before this one, but are set aside, are failing, are demoted,
    /// need a repair, or have not delivered to the address.
    ///
    /// These entries only explain the order, so they use `SkipEnd::Never`. Any other end would make the message wait
    /// for a provider that may still decline it in this round.
    pub(super) fn record_providers_before(&mut self, candidates: &[Candidate], index: usize) {
        let next = &candidates[index];
        if next.email.preference == Preference::Usual {
            for (provider, reason) in std::mem::take(&mut self.passed_over.providers) {
                if candidates[index + 1..].iter().any(|later| later.name == provider) {
                    self.skip(&provider, reason, SkipEnd::Never);
                }
            }
        }
        for earlier in &self.providers[..next.position] {
            let name = earlier.provider.name();
            let skip = self.set_aside.iter().find(|skip| skip.provider == *name && !self.is_recorded(name));
            self.round.skipped.extend(skip.map(|skip| Skip { until: SkipEnd::Never, ..skip.clone() }));
        }
        for earlier in candidates[index..].iter().filter(|other| other.position < next.position) {
            let health = &self.providers[earlier.position].provider.health;
            let reason = match self.demoted.get(&earlier.name) {
                Some(demotion) => SkipReason::Other(describe(demotion)),
                None if earlier.rank() != Rank::Failing => {
                    let Some(missing) = earlier.email.needs_repair else { continue };
                    SkipReason::AskedLast(missing.to_string())
                }
                None => {
                    let view = health.view(CallContext::ANY_MESSAGE);
                    let slowness = view.slowness.filter(|_| view.rank == Rank::Working);
                    SkipReason::AskedLast(slowness.unwrap_or("failing").to_owned())
                }
            };
            self.providers[earlier.position].has_failed |= next.rank() < earlier.rank();
            if !self.is_recorded(&earlier.name) {
                self.round.skipped.push(Skip {
                    provider: earlier.name.clone(),
                    reason,
                    until: SkipEnd::Never,
                    cause: None,
                });
            }
        }
    }

    /// Whether the round has an attempt at the provider, or a skip of it.
    fn is_recorded(&self, provider: &ProviderName) -> bool {
        self.round.attempts.iter().any(|attempt| attempt.used_provider(provider))
            || self.round.skipped.iter().any(|skip| skip.provider == *provider)
    }

    /// Records what the message waits for. The outbox keeps only the skips after the last attempt, so those that the
    /// status and the next round need are listed again.
    pub(super) fn record_wait(&mut self, candidates: &[Candidate], wait: &Wait) {
        let clocks = ClockPair::now(&self.chain.clock);
        self.round.ready_at = wait.ready_at.map(|at| clocks.to_time(at));
        self.round.has_other_provider = wait.has_other_provider;
        let is_offered = !self.offered.is_empty();
        let withheld: Vec<_> = candidates.iter().filter(|one| is_offered && one.round.turn == Turn::Withheld).collect();
        for candidate in &withheld {
            let until =
                candidate.email.wait_end.map_or(SkipEnd::Unknown, |end| SkipEnd::AfterWait(clocks.to_time(end)));
            let reason = self.demoted.get(&candidate.name).map(describe).unwrap_or_default();
            self.skip(&candidate.name, reason, until);
        }
        if !wait.blocked_by.is_empty() {
            let Self { chain, offer, offered, set_aside, demoted, .. } = &*self;
            let reason = chain.block_reason(offer, offered.len(), candidates, &wait.blocked_by, set_aside, demoted);
            self.round.block_reason = Some(reason);
        }
        let lists_all = !self.set_aside.is_empty() || !withheld.is_empty();
        for (index, candidate) in candidates.iter().enumerate() {
            if !(candidate.is_held_back() || (lists_all && wait.blocked_by.contains(&index))) {
                continue;
            }
            if self.round.skipped_since_last_attempt().iter().all(|skip| skip.provider != candidate.name) {
                let limit = self.providers[candidate.position].provider.admission.tighter_limit();
                let at_limit = Unavailable::recheck_at(clocks.instant, limit);
                self.record_unavailable(candidate.position, candidate.unavailable().unwrap_or(&at_limit));
            }
        }
        self.round.skipped.append(&mut self.set_aside);
    }
}
