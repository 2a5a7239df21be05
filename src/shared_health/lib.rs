//! Provider health that processes share, so that a process that has just started does not call a provider that others
//! know to be down. The circuit breakers and cooldowns that make this state are in the crate `chain`.
//!
//! Postrider has four ways to find out whether a provider works:
//!
//! | term | what is sent | what it shows | when |
//! | --- | --- | --- | --- |
//! | *check* | no email: a login, or an authenticated request | the provider answers, and takes our credentials | at the start, while it is idle, and after a failure |
//! | *test email* | Postrider's own email, to `checks.to` | it accepts emails; with events, that it delivers them | at intervals, or when an operator asks |
//! | *probe* | a client's email | it accepts emails again | after an open circuit, a misconfiguration, a costly failure, slowness or a foreign answer |
//! | *trial* | a client's email, or a test email | it delivers emails again | while it is demoted |
//!
//! So the provider's reply decides a probe, and a later delivery event decides a trial. The results of checks, test
//! emails and clients' emails are the provider's [`Evidence`], from which [`Evidence::rank_for_email`] makes its
//! position in a chain.

mod availability;
mod avoidance;
mod chain_condition;
mod condition;
pub mod demotion;
mod evidence;
mod limit_share;
pub mod open_calls;
mod plan_limits;
pub mod registry;
mod rehearsal;
pub mod undelivered;

use std::{collections::BTreeMap, fmt};

use postrider_email::delivery::{HealthCause, ProviderName, Refusal, Skip, SkipEnd, SkipReason};
use postrider_primitives::{named_enum, rfc3339};
use time::OffsetDateTime;

pub use availability::{Availability, ProviderFacts, Rank, Unavailable};
pub use avoidance::{FinishedCheck, MAX_AVOIDANCE};
pub use chain_condition::ChainCondition;
pub use condition::{Assessment, Condition, ProblemOrigin, ProviderProblem};
pub use demotion::{Demotion, DemotionReason, DemotionScope, DemotionStrength};
pub use evidence::{AccountFinding, Evidence, Failure, FailureKind, Observations};
pub use limit_share::LimitShare;
pub use plan_limits::{LimitCharge, LimitCount, LimitUsage, bulk_limit, lesser_weight_limit, unaccepted_recipients};
pub use postrider_config::LimitPeriod;
pub use postrider_email::delivery::UnavailableReason;
pub use rehearsal::{HashedSender, MissingBackup, Rehearsal, SenderAnswer, sender_hash};

named_enum! {
    /// Whether a provider gets messages, as set by an operator.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
    pub enum ProviderMode {
        /// It gets messages.
        #[default]
        On = "on",
        /// It gets no messages.
        Off = "off",
        /// It gets no new messages. It still gets retries of messages that it may already have received.
        Drain = "drain",
    }
}

impl ProviderMode {
    /// Why a provider in this mode gets no new messages; `None` if it does.
    pub fn unavailable_reason(self) -> Option<UnavailableReason> {
        match self {
            ProviderMode::On => None,
            ProviderMode::Off => Some(UnavailableReason::TurnedOff),
            ProviderMode::Drain => Some(UnavailableReason::Draining),
        }
    }
}

named_enum! {
    /// The state of a circuit breaker.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
    pub enum CircuitState {
        /// Calls are admitted.
        #[default]
        Closed = "closed",
        /// No call is admitted.
        Open = "open",
        /// A limited number of calls probes whether the provider has recovered.
        HalfOpen = "half-open",
    }
}

impl CircuitState {
    /// The name used in metrics, which has no hyphen.
    pub fn label(self) -> &'static str {
        if self == CircuitState::HalfOpen { "half_open" } else { self.as_str() }
    }
}

/// A circuit that is open or half-open.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OpenCircuit<T = OffsetDateTime> {
    /// When it becomes half-open.
    pub until: T,
    /// How many times the circuit has reopened since it was last closed.
    pub reopened: u32,
}

/// A period in which a provider takes no messages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cooldown<T = OffsetDateTime> {
    pub reason: UnavailableReason,
    pub until: T,
}

/// The state of a provider's circuit breaker, cooldown and misconfigurations. An end time stays recorded after it has
/// passed, until a call shows whether the provider has recovered. `T` is the type of the times; `map` converts it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SharedHealth<T = OffsetDateTime> {
    /// Its circuit, unless it is closed.
    pub circuit: Option<OpenCircuit<T>>,
    /// Its last cooldown.
    pub cooldown: Option<Cooldown<T>>,
    /// If our account is misconfigured, the time until which the provider is unavailable.
    pub misconfigured_until: Option<T>,
    /// Its misconfigured sender domains, and until when it is unavailable for each.
    pub domains: BTreeMap<String, T>,
    /// For each kind of unavailability (open circuit, misconfigured account, …), the provider error that led to it.
    pub causes: BTreeMap<UnavailableReason, HealthCause>,
}

/// The changes to a provider's health that one process has observed. A field with its default value means no change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HealthChange<T = OffsetDateTime> {
    /// `Some(Some(_))` if its circuit opened, and `Some(None)` if it closed.
    pub circuit: Option<Option<OpenCircuit<T>>>,
    /// A cooldown started.
    pub cooldown: Option<Cooldown<T>>,
    /// `Some(Some(_))` if our account is misconfigured, and `Some(None)` if it works again.
    pub misconfigured_until: Option<Option<T>>,
    /// Sender domains that are misconfigured until the given time, or that work again (`None`).
    pub domains: BTreeMap<String, Option<T>>,
    /// The causes that changed; `None` for one that was removed.
    pub causes: BTreeMap<UnavailableReason, Option<HealthCause>>,
    /// The [version](ProviderStatus::version) of the shared status that the process had last read. The change is
    /// ignored if an operator has re-enabled the provider since then. `None` stands for the newest version.
    pub known_version: Option<i64>,
}

/// The status of a provider that processes share.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProviderStatus {
    /// Its name in the settings.
    pub provider: ProviderName,
    /// Its kind in the settings, such as `smtp` or `http`.
    pub kind: String,
    /// The mode set by an operator.
    pub mode: ProviderMode,
    /// The shared state of its circuit breaker, cooldown and misconfigurations.
    pub known: SharedHealth,
    /// Its current demotions: the emails for which it is tried after the other providers.
    pub demotions: Vec<Demotion>,
    /// A counter that increases with each change.
    pub version: i64,
    /// The version at which an operator last re-enabled the provider. Changes based on an older version are ignored.
    pub reenabled_at_version: i64,
}

impl<T> Default for SharedHealth<T> {
    fn default() -> Self {
        Self {
            circuit: None,
            cooldown: None,
            misconfigured_until: None,
            domains: BTreeMap::new(),
            causes: BTreeMap::new(),
        }
    }
}

impl<T> Default for HealthChange<T> {
    fn default() -> Self {
        Self {
            circuit: None,
            cooldown: None,
            misconfigured_until: None,
            domains: BTreeMap::new(),
            causes: BTreeMap::new(),
            known_version: None,
        }
    }
}

impl<T> OpenCircuit<T> {
    fn map<U>(self, at: impl Fn(T) -> U) -> OpenCircuit<U> {
        OpenCircuit { until: at(self.until), reopened: self.reopened }
    }
}

impl<T> Cooldown<T> {
    fn map<U>(self, at: impl Fn(T) -> U) -> Cooldown<U> {
        Cooldown { reason: self.reason, until: at(self.until) }
    }
}

impl<T: Copy + Ord> SharedHealth<T> {
    /// Converts all times.
    pub fn map<U>(self, at: impl Fn(T) -> U) -> SharedHealth<U> {
        SharedHealth {
            circuit: self.circuit.map(|opened| opened.map(&at)),
            cooldown: self.cooldown.map(|cooldown| cooldown.map(&at)),
            misconfigured_until: self.misconfigured_until.map(&at),
            domains: self.domains.into_iter().map(|(domain, until)| (domain, at(until))).collect(),
            causes: self.causes,
        }
    }

    /// Whether this reason is recorded for the provider, even if its time has expired.
    pub fn has_recorded_reason(&self, reason: &UnavailableReason) -> bool {
        match reason {
            UnavailableReason::CircuitOpen => self.circuit.is_some(),
            UnavailableReason::Misconfigured => self.misconfigured_until.is_some(),
            UnavailableReason::MisconfiguredForSenderDomain(domain) => self.domains.contains_key(domain),
            reason => self.cooldown.as_ref().is_some_and(|cooldown| cooldown.reason == *reason),
        }
    }

    /// Applies later changes.
    pub fn apply(&mut self, changes: &HealthChange<T>) {
        let HealthChange { circuit, cooldown, misconfigured_until, domains, causes, known_version: _ } =
            changes.clone();
        self.circuit = circuit.unwrap_or(self.circuit);
        self.cooldown = cooldown.or(self.cooldown.take());
        self.misconfigured_until = misconfigured_until.unwrap_or(self.misconfigured_until);
        apply_changes(&mut self.domains, domains);
        apply_changes(&mut self.causes, causes);
    }

    /// The state of its circuit. An open one whose time has passed is half-open, even if no call was made since.
    pub fn circuit_state(&self, now: T) -> CircuitState {
        match self.circuit {
            None => CircuitState::Closed,
            Some(OpenCircuit { until, .. }) if until > now => CircuitState::Open,
            Some(_) => CircuitState::HalfOpen,
        }
    }

    /// Why and until when the provider is unavailable for all sender domains. If there are several reasons, returns the
    /// one that lasts longest.
    pub fn unavailable(&self, now: T) -> Option<(UnavailableReason, T)> {
        let cooldown = self.cooldown.as_ref().map(|cooldown| (cooldown.reason.clone(), cooldown.until));
        let misconfigured = self.misconfigured_until.map(|until| (UnavailableReason::Misconfigured, until));
        let open = self.circuit.map(|circuit| (UnavailableReason::CircuitOpen, circuit.until));
        let reasons = [cooldown, misconfigured, open].into_iter().flatten();
        reasons.filter(|(_, until)| *until > now).max_by_key(|(_, until)| *until)
    }
}

fn apply_changes<K: Ord, V>(map: &mut BTreeMap<K, V>, changes: BTreeMap<K, Option<V>>) {
    for (key, value) in changes {
        match value {
            Some(value) => _ = map.insert(key, value),
            None => _ = map.remove(&key),
        }
    }
}

/// The entries that differ from `before`; `None` for those that were removed.
fn map_changes<K, V>(before: &BTreeMap<K, V>, after: &BTreeMap<K, V>) -> BTreeMap<K, Option<V>>
where
    K: Clone + Ord,
    V: Clone + PartialEq,
{
    let removed = before.keys().filter(|key| !after.contains_key(*key)).map(|key| (key.clone(), None));
    let changed = after.iter().filter(|(key, value)| before.get(*key) != Some(*value));
    removed.chain(changed.map(|(key, value)| (key.clone(), Some(value.clone())))).collect()
}

impl<T: Clone + PartialEq> HealthChange<T> {
    /// Converts all times.
    pub fn map<U>(self, at: impl Fn(T) -> U) -> HealthChange<U> {
        let domains = self.domains.into_iter().map(|(domain, until)| (domain, until.map(&at)));
        HealthChange {
            circuit: self.circuit.map(|circuit| circuit.map(|opened| opened.map(&at))),
            cooldown: self.cooldown.map(|cooldown| cooldown.map(&at)),
            misconfigured_until: self.misconfigured_until.map(|until| until.map(&at)),
            domains: domains.collect(),
            causes: self.causes,
            known_version: self.known_version,
        }
    }

    /// Adds later changes.
    pub fn extend(&mut self, later: Self) {
        let Self { circuit, cooldown, misconfigured_until, domains, causes, known_version } = later;
        self.circuit = circuit.or(self.circuit.take());
        self.cooldown = cooldown.or(self.cooldown.take());
        self.misconfigured_until = misconfigured_until.or(self.misconfigured_until.take());
        self.domains.extend(domains);
        self.causes.extend(causes);
        self.known_version = known_version.or(self.known_version);
    }

    /// Removes the cooldown and its cause.
    pub fn forget_cooldown(&mut self) {
        self.cooldown = None;
        self.causes.retain(|reason, _| !reason.is_cooldown());
    }

    /// The changes from `before` to `after`. The end of a cooldown is not a change.
    pub fn changes_since(before: &SharedHealth<T>, after: &SharedHealth<T>) -> Self {
        let mut changes = Self {
            circuit: (before.circuit != after.circuit).then(|| after.circuit.clone()),
            cooldown: after.cooldown.clone().filter(|_| before.cooldown != after.cooldown),
            misconfigured_until: (before.misconfigured_until != after.misconfigured_until)
                .then(|| after.misconfigured_until.clone()),
            domains: map_changes(&before.domains, &after.domains),
            causes: map_changes(&before.causes, &after.causes),
            known_version: None,
        };
        // Whenever the provider stays unavailable for longer, include the cause even if it is unchanged. An operator
        // may have turned the provider on in the meantime, which deletes the stored cause.
        for (reason, cause) in &after.causes {
            let is_renewed = match reason {
                UnavailableReason::CircuitOpen => changes.circuit.is_some(),
                UnavailableReason::Misconfigured => changes.misconfigured_until.is_some(),
                UnavailableReason::MisconfiguredForSenderDomain(domain) => changes.domains.contains_key(domain),
                _ => changes.cooldown.is_some(),
            };
            if is_renewed {
                changes.causes.insert(reason.clone(), Some(cause.clone()));
            }
        }
        changes
    }

    pub fn is_empty(&self) -> bool {
        *self == Self { known_version: self.known_version, ..Self::default() }
    }
}

/// A reason with its cause, if known: "misconfigured (certificate expired)".
pub fn with_cause(reason: impl fmt::Display, cause: Option<&HealthCause>) -> String {
    match cause {
        Some(cause) => format!("{reason} ({cause})"),
        None => reason.to_string(),
    }
}

/// Describes why a provider was skipped. A state of the whole provider reads as it does while it lasts.
pub fn skip_text(Skip { provider, reason, until, cause }: &Skip) -> String {
    use UnavailableReason::{
        AskedToWait, BeingProbed, CircuitOpen, Draining, HeldBack, QuotaUsedUp, Throttled, TurnedOff,
    };
    let clause = match reason {
        SkipReason::Unavailable(
            state @ (CircuitOpen | BeingProbed | AskedToWait | Throttled | QuotaUsedUp | TurnedOff | Draining),
        ) => state.describe_for(provider),
        // The kind of refusal depends on the provider's other emails, but the cause is the same.
        SkipReason::SetAside(_) if *cause == Some(HealthCause::SENDER_NOT_VERIFIED) => {
            format!("provider {provider} {}", SkipReason::SetAside(Refusal::Sender))
        }
        SkipReason::SetAside(_) => format!("provider {provider} {reason}"),
        SkipReason::Unavailable(HeldBack) => format!("provider {provider} may have sent it already, and is held back"),
        _ => format!("provider {provider}: {reason}"),
    };
    let text = match *until {
        SkipEnd::AfterWait(end) => {
            let end = rfc3339::rounded_up(end);
            format!("provider {provider} is {reason}, so a better provider is awaited until {end}")
        }
        SkipEnd::At(end) if *reason == SkipReason::Unavailable(HeldBack) => {
            format!("{clause} until {} (a sign of recovery may shorten that)", rfc3339::rounded_up(end))
        }
        SkipEnd::At(end) | SkipEnd::AfterRefusal { until: end, .. } => {
            format!("{clause} until {}", rfc3339::rounded_up(end))
        }
        SkipEnd::Unknown | SkipEnd::Never => clause,
    };
    with_cause(text, cause.as_ref())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn domain_reason(domain: &str) -> UnavailableReason {
        UnavailableReason::MisconfiguredForSenderDomain(domain.to_owned())
    }

    fn known() -> SharedHealth<u32> {
        SharedHealth {
            circuit: Some(OpenCircuit { until: 5, reopened: 1 }),
            cooldown: Some(Cooldown { reason: UnavailableReason::Throttled, until: 7 }),
            misconfigured_until: Some(9),
            domains: BTreeMap::from([("a.example".into(), 3), ("b.example".into(), 4)]),
            causes: BTreeMap::from([
                (UnavailableReason::Misconfigured, HealthCause::CERTIFICATE_EXPIRED),
                (domain_reason("a.example"), HealthCause::SENDER_NOT_VERIFIED),
            ]),
        }
    }

    #[test]
    fn only_changes_are_shared() {
        assert!(HealthChange::changes_since(&known(), &known()).is_empty());
        let mut after = known();
        after.circuit = None;
        after.domains.remove("a.example");
        after.domains.insert("c.example".into(), 8);
        after.causes.remove(&domain_reason("a.example"));
        after.causes.insert(domain_reason("c.example"), HealthCause::SENDER_NOT_VERIFIED);
        let changes = HealthChange::changes_since(&known(), &after);
        assert_eq!((changes.circuit, changes.cooldown, changes.misconfigured_until), (Some(None), None, None));
        let domains = [("a.example".to_owned(), None), ("c.example".to_owned(), Some(8))];
        assert_eq!(changes.domains, BTreeMap::from(domains));
        let causes =
            [(domain_reason("a.example"), None), (domain_reason("c.example"), Some(HealthCause::SENDER_NOT_VERIFIED))];
        assert_eq!(changes.causes, BTreeMap::from(causes));
        assert_eq!(
            HealthChange::changes_since(&known(), &SharedHealth::default()).cooldown,
            None,
            "a cooldown ends by itself"
        );
    }

    #[test]
    fn changes_are_applied() {
        let mut after = known();
        after.circuit = None;
        after.cooldown = Some(Cooldown { reason: UnavailableReason::QuotaUsedUp, until: 70 });
        after.misconfigured_until = None;
        after.domains.remove("a.example");
        after.domains.insert("c.example".into(), 8);
        after.causes = BTreeMap::from([(domain_reason("c.example"), HealthCause::SENDER_NOT_VERIFIED)]);
        let mut applied = known();
        applied.apply(&HealthChange::changes_since(&known(), &after));
        assert_eq!(applied, after);
    }

    #[test]
    fn later_changes_replace_earlier_ones() {
        let mut changes = HealthChange::changes_since(&SharedHealth::default(), &known());
        changes.extend(HealthChange::changes_since(&known(), &SharedHealth::default()));
        assert_eq!((changes.circuit, changes.misconfigured_until), (Some(None), Some(None)));
        assert_eq!(changes.cooldown.map(|cooldown| cooldown.until), Some(7));
        assert!(changes.domains.values().all(Option::is_none));
    }
}
