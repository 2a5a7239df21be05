//! Says why each provider does not take a waiting message. The registry has what keeps all emails from a provider, and
//! the message's history has what the chain has answered for this one. `waiting_for`, the banner of the message and
//! the problems all read it here.

use postrider_email::delivery::{
    HealthCause, OutcomeScope, ProviderName, Refusal, Skip, SkipEnd, SkipReason, UnavailableReason, text_after_code,
};
use postrider_primitives::named_enum;
use postrider_shared_health::{registry::ProviderRegistry, skip_text};
use postrider_store::{HistoryKind, MessageStatus};
use time::OffsetDateTime;

/// The answers of the providers that may get a message.
pub(crate) struct ProviderAnswers {
    /// In the order of the chain. A provider against which nothing is known has no entry.
    pub(crate) answers: Vec<ProviderAnswer>,
    /// Whether no provider takes the message.
    pub(crate) finds_no_provider: bool,
    /// The only provider that may get it, because that one may have it already and it has `HOLD`.
    pub(crate) bound_to: Option<ProviderName>,
}

pub(crate) struct ProviderAnswer {
    pub(crate) provider: ProviderName,
    pub(crate) cause: WaitCause,
    /// The cause in detail, with its end if that is known.
    pub(crate) text: String,
    /// The provider's last reply to the message; empty if it has had none.
    pub(crate) reply: String,
    /// The skip that the message's history has recorded, if the cause is not one for all emails.
    skip: Option<Skip>,
    /// The reason that keeps all emails from the provider, if that is the cause.
    general_reason: Option<UnavailableReason>,
    /// Whether the cause is the outcome of the message's last attempt there.
    is_attempt: bool,
}

named_enum! {
    /// Why a provider does not take a message. The one that is the most use to an operator comes first. The names
    /// complete "backup …".
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub(crate) enum WaitCause {
        RefusesSender = "refuses the sender",
        Off = "is off",
        AtLimit = "is at a limit",
        Failing = "is failing",
        HeldBack = "is held back to limit duplicates",
        InCooldown = "has asked us to wait",
        Demoted = "is demoted",
        Defers = "defers such emails",
        Declines = "declines such emails",
        NotAccepted = "did not accept the last attempt",
    }
}

impl ProviderAnswers {
    pub(crate) fn new(message: &MessageStatus, registry: &ProviderRegistry, now: OffsetDateTime) -> Self {
        // `bound_to` is the only provider that may be tried, because it may already have the message.
        let providers = match (&message.bound_to, registry.providers_of(&message.chain)) {
            (Some(only), _) => vec![only.clone()],
            (None, Some(all)) => all,
            // The settings of this process do not have the chain, so use the providers that the last round skipped.
            (None, None) => message.skipped.iter().map(|skip| skip.provider.clone()).collect(),
        };
        let answer = |provider| answer_of(provider, message, registry, now);
        let mut answers = Vec::from_iter(providers.iter().filter_map(answer));
        // Without the chain's settings, only the history shows which of all providers belong to it.
        if !registry.has_chain(&message.chain) && answers.len() < providers.len() {
            answers.retain(|answer| recorded_answer(message, &answer.provider, now).is_some());
        }
        // If nothing but its own attempts has failed, the message only waits for its next round.
        if !is_blocked(message) && answers.iter().all(|answer| answer.is_attempt) {
            answers.clear();
        }
        let finds_no_provider = !answers.is_empty() && (is_blocked(message) || answers.len() == providers.len());
        Self { answers, finds_no_provider, bound_to: message.bound_to.clone() }
    }

    /// Such as "main and backup are failing", if there are several and that is all there is to say.
    pub(super) fn all_failing(&self) -> Option<String> {
        let names = Vec::from_iter(self.answers.iter().map(|answer| answer.provider.as_str()));
        (names.len() > 1 && self.answers.iter().all(ProviderAnswer::has_open_circuit))
            .then(|| format!("{} are failing", names.join(" and ")))
    }

    /// The provider's answer, if something is known against it.
    pub(crate) fn of(&self, provider: &str) -> Option<&ProviderAnswer> {
        self.answers.iter().find(|answer| answer.provider.as_str() == provider)
    }

    /// Why the provider is unavailable to this message, although it takes others.
    pub(crate) fn unavailable_reason(&self, provider: &str) -> Option<&UnavailableReason> {
        match &self.of(provider)?.skip.as_ref()?.reason {
            SkipReason::Unavailable(reason) => Some(reason),
            _ => None,
        }
    }
}

impl ProviderAnswer {
    fn new(provider: &ProviderName, cause: WaitCause, text: String) -> Self {
        Self {
            provider: provider.clone(),
            cause,
            text,
            reply: String::new(),
            skip: None,
            general_reason: None,
            is_attempt: false,
        }
    }

    fn has_open_circuit(&self) -> bool {
        self.general_reason == Some(UnavailableReason::CircuitOpen)
    }

    fn from_skip(message: &MessageStatus, skip: Skip) -> Self {
        let cause = match (&skip.reason, skip.until) {
            // The reason depends on the provider's checks and other emails, but the cause is the same.
            _ if skip.cause == Some(HealthCause::SENDER_NOT_VERIFIED) => WaitCause::RefusesSender,
            (SkipReason::SetAside(Refusal::Sender), _) => WaitCause::RefusesSender,
            (SkipReason::SetAside(Refusal::Deferred), _) => WaitCause::Defers,
            (SkipReason::Unavailable(reason), _) => WaitCause::from(reason),
            (SkipReason::SetAside(_), _) | (_, SkipEnd::Never) => WaitCause::Declines,
            _ => WaitCause::Demoted,
        };
        let answer = Self::new(&skip.provider, cause, skip_text(&skip));
        Self { reply: last_reply(message, &skip.provider), skip: Some(skip), ..answer }
    }

    /// Such as "backup is off", or "backup declines such emails (message too large)".
    pub(crate) fn brief(&self) -> String {
        let cause = format!("{} {}", self.provider, self.cause.as_str());
        match self.skip.as_ref().filter(|_| self.cause == WaitCause::Declines) {
            Some(Skip { reason: SkipReason::Other(why), .. }) => format!("{cause} ({why})"),
            Some(Skip { cause: Some(why), .. }) => format!("{cause} ({})", why.as_str()),
            _ => cause,
        }
    }

    pub(crate) fn is_set_aside(&self) -> bool {
        self.skip.as_ref().is_some_and(|skip| matches!(skip.reason, SkipReason::SetAside(_)))
    }
}

impl From<&UnavailableReason> for WaitCause {
    fn from(reason: &UnavailableReason) -> Self {
        use UnavailableReason::*;
        match reason {
            MisconfiguredForSenderDomain(_) => Self::RefusesSender,
            QuotaUsedUp | ConcurrencyLimit | RateLimit | PlanLimit(_) | BulkLimit(_) | Reserve(_) => Self::AtLimit,
            TurnedOff | Draining => Self::Off,
            CircuitOpen | BeingProbed | Misconfigured => Self::Failing,
            AskedToWait | Throttled => Self::InCooldown,
            HeldBack => Self::HeldBack,
        }
    }
}

/// What keeps all emails from the provider comes first. But a circuit opens and closes while a provider is held back,
/// and the message does not wait for that.
fn answer_of(
    provider: &ProviderName,
    message: &MessageStatus,
    registry: &ProviderRegistry,
    now: OffsetDateTime,
) -> Option<ProviderAnswer> {
    let recorded = recorded_answer(message, provider, now);
    let is_held_back = recorded.as_ref().is_some_and(|answer| answer.cause == WaitCause::HeldBack);
    let general = general_answer(provider, registry, now);
    general.filter(|general| !(is_held_back && general.has_open_circuit())).or(recorded)
}

fn general_answer(provider: &ProviderName, registry: &ProviderRegistry, now: OffsetDateTime) -> Option<ProviderAnswer> {
    let availability = registry.availability(provider, &registry.provider(provider)?, now);
    let reason = availability.reason()?;
    let text = match reason {
        UnavailableReason::CircuitOpen => format!("provider {provider} is failing"),
        _ => registry.unavailable_text(provider, now)?,
    };
    Some(ProviderAnswer { general_reason: Some(reason.clone()), ..ProviderAnswer::new(provider, reason.into(), text) })
}

/// The latest skip of the provider or attempt at it. A skip that came before an attempt is stored with that attempt.
fn recorded_answer(message: &MessageStatus, provider: &ProviderName, now: OffsetDateTime) -> Option<ProviderAnswer> {
    let from_skip = |skip| Some(ProviderAnswer::from_skip(message, current_skip(message, skip, now)?));
    if let Some(skip) = last_skip(&message.skipped, provider) {
        return from_skip(skip);
    }
    for entry in message.events.iter().rev().take_while(|entry| entry.kind != HistoryKind::Retried) {
        if entry.class.is_some() && entry.provider.as_ref() == Some(provider) {
            let (cause, text) = match entry.scope {
                Some(OutcomeScope::SenderDomain) => (WaitCause::RefusesSender, "refuses its sender address"),
                _ => (WaitCause::NotAccepted, "did not accept it at the last attempt"),
            };
            let answer = ProviderAnswer::new(provider, cause, format!("provider {provider} {text}"));
            return Some(ProviderAnswer { reply: last_reply(message, provider), is_attempt: true, ..answer });
        }
        if let Some(skip) = last_skip(&entry.skipped, provider) {
            return from_skip(skip);
        }
    }
    None
}

pub(super) fn last_reply(message: &MessageStatus, provider: &ProviderName) -> String {
    let attempt =
        message.events.iter().rfind(|entry| entry.class.is_some() && entry.provider.as_ref() == Some(provider));
    let Some(attempt) = attempt else { return String::new() };
    let code = attempt.code.as_deref().unwrap_or_default();
    let text = text_after_code(code, attempt.detail.as_deref().unwrap_or_default());
    format!("{code} {text}").trim().to_owned()
}

fn last_skip<'a>(skipped: &'a [Skip], provider: &ProviderName) -> Option<&'a Skip> {
    skipped.iter().rfind(|skip| skip.provider == *provider)
}

/// The skip, if its reason still applies or the message is still blocked.
fn current_skip(message: &MessageStatus, skip: &Skip, now: OffsetDateTime) -> Option<Skip> {
    if matches!(skip.reason, SkipReason::AskedLast(_)) {
        return None;
    }
    let applies = match skip.until {
        SkipEnd::At(until) | SkipEnd::AfterWait(until) | SkipEnd::AfterRefusal { until, .. } => now < until,
        // The registry would have reported any other such reason. It does not know what checks have found.
        SkipEnd::Unknown => skip.reason == SkipReason::Unavailable(UnavailableReason::Misconfigured),
        SkipEnd::Never => true,
    };
    if applies {
        return Some(skip.clone());
    }
    // A refusal stands until the provider has answered again.
    (is_blocked(message) || skip.refusal().is_some()).then(|| Skip { until: SkipEnd::Unknown, ..skip.clone() })
}

/// Whether a queued message waits for a provider, and so has no due time.
fn is_blocked(message: &MessageStatus) -> bool {
    message.due_at.is_none() && message.content_fault.is_none()
}
