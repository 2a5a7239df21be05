//! Whether a provider takes an email; if not, why and until when; and how early in its chain it is asked.
//!
//! A chain acts on this answer, and statuses, `postrider providers`, problems, notices and metrics show it.

use std::{ops::Add, time::Duration};

use postrider_email::delivery::HealthCause;
use time::OffsetDateTime;

use super::{
    Condition, Demotion, DemotionStrength, Evidence, FailureKind, LimitUsage, ProblemOrigin, ProviderMode,
    SharedHealth, UnavailableReason,
};

/// How soon to look again at the mode of a provider that an operator turned off.
const MODE_RECHECK_DELAY: Duration = Duration::from_secs(30);

/// Whether a provider takes one email, or emails in general, and its rank. `T` is the type of the times.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Availability<T = OffsetDateTime> {
    /// Why it gets no call; `None` if it does.
    pub unavailable: Option<Unavailable<T>>,
    pub rank: Rank,
}

/// What may keep an email from a provider. Each caller fills in what it knows.
#[derive(Clone, Debug)]
pub struct ProviderFacts<T> {
    /// Whether its chain leaves it out, because its account would discard the email.
    pub is_excluded: bool,
    pub mode: ProviderMode,
    /// Its open circuit or its cooldown.
    pub by_health: Option<Unavailable<T>>,
    pub by_plan_limit: Option<Unavailable<T>>,
}

impl<T: Add<Duration, Output = T>> ProviderFacts<T> {
    pub fn new(mode: ProviderMode, by_health: Option<Unavailable<T>>) -> Self {
        Self { is_excluded: false, mode, by_health, by_plan_limit: None }
    }

    /// Why the provider gets no call. Of several reasons, that of the first field counts.
    pub fn unavailable(self, now: T) -> Option<Unavailable<T>> {
        let lasting = self.is_excluded.then_some(UnavailableReason::Misconfigured).or(self.mode.unavailable_reason());
        let lasting = lasting.map(|reason| Unavailable::recheck_at(now + MODE_RECHECK_DELAY, reason));
        lasting.or(self.by_health).or(self.by_plan_limit)
    }
}

/// Why a provider gets no call, and until when.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unavailable<T = OffsetDateTime> {
    pub reason: UnavailableReason,
    /// When to look again.
    pub until: T,
    /// Whether the provider is expected to be available then. If not, the time is not shown.
    pub has_known_end: bool,
}

/// How far a provider is trusted, best first. It orders the providers of a chain before the configured order does.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rank {
    /// It has no failure or demotion that counts.
    #[default]
    Working,
    /// An email, a check or a test email has failed, and nothing has shown since that it works.
    Failing,
    /// It accepts emails and does not deliver them. A suspended provider gets only trials.
    Demoted(DemotionStrength),
}

impl<T> Default for Availability<T> {
    fn default() -> Self {
        Self { unavailable: None, rank: Rank::Working }
    }
}

impl Availability {
    /// The availability for emails in general, from the state that processes share.
    pub fn from_shared(
        mode: ProviderMode,
        health: &SharedHealth,
        limits: &[LimitUsage],
        rank: Rank,
        now: OffsetDateTime,
    ) -> Self {
        let used_up = limits.iter().rfind(|usage| usage.is_reached() && now < usage.resets_at);
        let by_plan_limit =
            used_up.map(|usage| Unavailable::ends_at(usage.resets_at, UnavailableReason::PlanLimit(usage.period)));
        let by_health = health.unavailable(now).map(|(reason, until)| Unavailable::ends_at(until, reason));
        Self {
            unavailable: ProviderFacts { by_plan_limit, ..ProviderFacts::new(mode, by_health) }.unavailable(now),
            rank,
        }
    }

    /// Keeps a provider unavailable after its cooldown or open time has passed, for as long as it still fails.
    /// Otherwise it would be shown as available whenever a probe is due. `failing_after` is from
    /// [`Evidence::failing_after`].
    pub fn until_recovery(self, health: &SharedHealth, failing_after: Option<OffsetDateTime>) -> Self {
        // Throttling ends without a probe.
        let cooldown = health.cooldown.clone().filter(|cooldown| cooldown.reason == UnavailableReason::QuotaUsedUp);
        let lasting = failing_after.and_then(|after| SharedHealth { cooldown, ..health.clone() }.unavailable(after));
        let lasting = lasting.map(|(reason, until)| Unavailable::recheck_at(until, reason));
        Self { unavailable: self.unavailable.or(lasting), ..self }
    }

    pub fn reason(&self) -> Option<&UnavailableReason> {
        self.unavailable.as_ref().map(|unavailable| &unavailable.reason)
    }

    /// When the provider is expected to be available again, if that is known.
    pub fn known_end(&self) -> Option<OffsetDateTime> {
        self.unavailable.as_ref().filter(|unavailable| unavailable.has_known_end).map(|unavailable| unavailable.until)
    }

    pub fn is_at_plan_limit(&self) -> bool {
        matches!(self.reason(), Some(UnavailableReason::PlanLimit(_)))
    }

    /// The condition with which the provider counts in its chains: at a plan limit, it cannot take over.
    pub fn condition_in_chain(&self, condition: Condition) -> Condition {
        if self.is_at_plan_limit() { Condition::Failing } else { condition }
    }
}

impl Demotion {
    /// The strength of the strongest of these demotions that covers all emails.
    pub fn strongest_for_all(demotions: &[Self]) -> Option<DemotionStrength> {
        demotions.iter().filter(|demotion| demotion.covers_all()).map(Self::strength).max()
    }
}

impl Evidence {
    /// The provider's rank for operators, and for the choice of one for a notice. It is failing if it has any problem.
    /// `demotion` is the strongest one that covers the emails in question.
    pub fn shown_rank(&self, health: &SharedHealth, demotion: Option<DemotionStrength>, now: OffsetDateTime) -> Rank {
        let is_failing = self.assess(health, &[], now).condition == Condition::Failing;
        demotion.map_or(if is_failing { Rank::Failing } else { Rank::Working }, Rank::Demoted)
    }

    /// Its rank in the order of a chain, leaving demotions aside. It is failing only if the email should avoid it, so
    /// some emails still reach a provider that is shown as failing, and find out when it has recovered.
    pub fn rank_for_email(&self, is_urgent: bool, now: OffsetDateTime) -> Rank {
        if self.is_avoided(is_urgent, now) { Rank::Failing } else { Rank::Working }
    }

    /// If the provider fails for emails in general, when it last accepted one, or the epoch if it never has. `None` if
    /// it works, is only demoted, or only refuses a sender.
    pub fn failing_after(&self, health: &SharedHealth, now: OffsetDateTime) -> Option<OffsetDateTime> {
        let problem = self.assess(health, &[], now).problem?;
        let is_refusal = matches!(self.seen.failed_email, Some((FailureKind::Refusal, _)));
        let other_end = health.unavailable(OffsetDateTime::UNIX_EPOCH).map(|(_, until)| until);
        let is_sender_latest = health.domains.values().any(|until| other_end.is_none_or(|end| *until > end));
        // An unconfirmed refusal starts no cooldown, so `health` has no domain for it. An account that is misconfigured
        // with this cause sends for nobody.
        let blames_sender =
            problem.cause == Some(HealthCause::SENDER_NOT_VERIFIED) && health.misconfigured_until.is_none();
        let is_about_sender = match problem.origin {
            ProblemOrigin::Emails => is_refusal && (is_sender_latest || blames_sender),
            ProblemOrigin::TestEmail => blames_sender,
            ProblemOrigin::Check | ProblemOrigin::Demotion => false,
        };
        (!is_about_sender).then(|| self.seen.accepted_at.unwrap_or(OffsetDateTime::UNIX_EPOCH))
    }
}

impl<T> Unavailable<T> {
    /// For a reason that ends at a known time.
    pub fn ends_at(until: T, reason: UnavailableReason) -> Self {
        Self { reason, until, has_known_end: true }
    }

    /// For a reason that lasts until something else happens, such as a probe or a command of an operator.
    pub fn recheck_at(until: T, reason: UnavailableReason) -> Self {
        Self { reason, until, has_known_end: false }
    }
}
