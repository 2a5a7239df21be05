//! Finds the refusals of a round's email, in its attempts and in what earlier rounds have stored, and applies
//! `set_aside.rs` to them.

use postrider_email::{
    delivery::{self, Attempt, Refusal, Skip, SkipEnd, SkipReason},
    message::RecipientIndex,
};

use super::{Candidate, FailoverRound, ManagedProvider};
use crate::set_aside::{self, Standing};

impl FailoverRound {
    /// Takes the providers that are set aside out of the candidates, and returns a skip for each.
    pub(super) fn take_set_aside(&self, candidates: &mut Vec<Candidate>) -> Vec<Skip> {
        if self.round.attempts.is_empty() && self.offer.earlier.refusals.is_empty() {
            return Vec::new();
        }
        let open = self.round.still_open(&self.offer.open);
        let mut standings = Vec::new();
        let mut skips = Vec::new();
        // The round's own order will not do, since chance or a lost reply can put a backup first.
        for provider in self.chain.providers_by_weight() {
            let is_capable = |candidate: &&Candidate| candidate.name == *provider.name() && candidate.is_capable();
            let Some(candidate) = candidates.iter().find(is_capable) else { continue };
            let remembered = self.remembered_refusal(provider);
            let skip = remembered.cloned().or_else(|| self.skip_after(self.attempts_at(provider).last()?, &open));
            standings.push(Standing {
                position: candidate.position,
                demotion: candidate.demotion(),
                refusal: skip.as_ref().and_then(Skip::refusal),
                is_remembered: remembered.is_some(),
            });
            skips.extend(skip);
        }
        let positions = set_aside::positions(standings);
        candidates.retain(|candidate| !positions.contains(&candidate.position));
        skips.retain(|skip| candidates.iter().all(|candidate| candidate.name != skip.provider));
        skips
    }

    /// Whether a provider that is set aside for a deferral is available, and may be asked again.
    pub(super) fn is_deferral_over(&self) -> bool {
        let is_over = |skip: &&Skip| {
            skip.refusal() == Some(Refusal::Deferred)
                && skip.until.time().is_some_and(|until| until <= self.chain.clock.now())
        };
        let mut providers =
            self.set_aside.iter().filter(is_over).filter_map(|skip| self.chain.provider(&skip.provider));
        providers.any(|provider| provider.admission.admits(self.call_context(provider)).is_ok())
    }

    /// Whether the provider has declined the email's content, in this round or in an earlier one.
    pub(super) fn has_declined_content(&self, provider: &ManagedProvider) -> bool {
        self.attempts_at(provider).any(Attempt::declines_content)
            || self.remembered_refusal(provider).and_then(Skip::refusal) == Some(Refusal::Content)
    }

    /// The provider's refusal in an earlier round, unless it has been asked since, or may have been repaired.
    pub(super) fn remembered_refusal(&self, provider: &ManagedProvider) -> Option<&Skip> {
        let skip = self.offer.earlier.refusals.iter().find(|skip| skip.provider == *provider.name())?;
        let SkipEnd::AfterRefusal { refused_at, .. } = skip.until else { return None };
        let is_repaired = provider.senders_repaired_at().is_some_and(|at| refused_at < at);
        (!is_repaired && self.attempts_at(provider).next().is_none()).then_some(skip)
    }

    /// The skip that would set the provider of this attempt aside; `None` if the attempt is no refusal.
    fn skip_after(&self, attempt: &Attempt, open: &[RecipientIndex]) -> Option<Skip> {
        // The provider may refuse only this host, so other processes try first.
        if self.offer.may_hand_over && attempt.refuses_account() {
            return None;
        }
        let refusal = delivery::refusal(&attempt.outcome, open)?;
        let ended_at = attempt.started_at + attempt.duration;
        let age = (ended_at - self.offer.times.due_since).try_into().unwrap_or_default();
        let expires_in = self.offer.times.expire_at.map(|at| (at - ended_at).try_into().unwrap_or_default());
        let until = ended_at + set_aside::backoff(refusal, age, expires_in);
        Some(Skip {
            provider: attempt.provider.clone()?,
            reason: SkipReason::SetAside(refusal),
            until: SkipEnd::AfterRefusal { refused_at: attempt.started_at, until },
            cause: attempt.outcome.health_cause(),
        })
    }
}
