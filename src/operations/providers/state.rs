//! Answers questions about the state of one provider. Which provider gets an email is a question for `routes.rs`.

use postrider_config::LimitPeriod;
use postrider_email::{delivery::HealthCause, message::EmailAddress};
use postrider_shared_health::{
    CircuitState, Condition, Demotion, DemotionScope, DemotionStrength, HashedSender, LimitUsage, ProblemOrigin,
    ProviderMode, ProviderProblem, Rank, UnavailableReason,
};
use postrider_store::WaitingSender;

use super::ProviderSummary;

impl ProviderSummary {
    pub(crate) fn is_on(&self) -> bool {
        self.mode == ProviderMode::On
    }

    /// Whether it is known to work for all emails.
    pub(crate) fn is_working(&self) -> bool {
        let is_limited = self.is_probed() || self.refuses_a_sender() || !self.demotions.is_empty();
        self.assessment.condition == Condition::Working && self.admits_emails() && !is_limited
    }

    /// Whether it works, or lacks only an email as a probe to close its circuit. A backup may get none for days.
    pub(crate) fn is_ready(&self) -> bool {
        let has_other_fault = self.is_misconfigured || !self.refused_domains.is_empty() || !self.demotions.is_empty();
        self.is_working() || (self.is_probed() && self.assessment.condition == Condition::Working && !has_other_fault)
    }

    /// The period of the plan limit that keeps all emails from it, although it works.
    pub(crate) fn reached_limit(&self) -> Option<LimitPeriod> {
        self.availability.reason().filter(|_| !self.fails_for_all_senders)?.limit_period()
    }

    /// Whether it works, and has asked us to wait.
    pub(crate) fn is_in_cooldown(&self) -> bool {
        matches!(self.availability.reason(), Some(UnavailableReason::Throttled | UnavailableReason::AskedToWait))
            && !self.fails_for_all_senders
    }

    /// Whether it has failed, and the next calls will show whether it has recovered.
    pub(crate) fn is_probed(&self) -> bool {
        self.admits_emails()
            && (self.circuit == CircuitState::HalfOpen || (self.is_misconfigured && !self.is_demoted()))
    }

    /// A problem that does not count for all senders is the refusal of one.
    pub(crate) fn refuses_a_sender(&self) -> bool {
        let has_refused = !self.refused_domains.is_empty() || self.assessment.problem.is_some();
        has_refused && self.admits_emails() && !self.is_probed() && !self.is_demoted()
    }

    /// Whether it has refused this sender, or lacks its domain.
    pub(crate) fn refuses(&self, sender: &EmailAddress) -> bool {
        let HashedSender { domain, hash } = HashedSender::new(sender);
        self.evidence.has_refused_sender(hash) || self.evidence.lacking_domains().contains(&domain)
    }

    /// An accepted email of another sender ends a provider's problem. The refusal still counts while its emails wait.
    pub(crate) fn add_refusals_of(&mut self, senders: &[WaitingSender]) {
        if self.is_working() {
            let is_refused =
                |one: &&WaitingSender| self.evidence.has_refused_sender(HashedSender::new(&one.address).hash);
            self.refused_domains =
                senders.iter().filter(is_refused).map(|one| one.address.domain().to_owned()).collect();
        }
    }

    /// Whether it can be expected to pass on none of the emails of this scope. The sender of a test may send no others.
    pub(crate) fn takes_all(&self, scope: &DemotionScope) -> bool {
        let is_only_test = self.has_failed_test_email() && self.refused_domains.is_empty();
        let refuses_some =
            (self.refuses_a_sender() && !is_only_test) || self.is_in_sandbox || self.evidence.refuses_all();
        !refuses_some && (self.demotions.is_empty() || !scope.is_all())
    }

    /// Whether it is failing only because it has refused a test email, or has one slow call.
    pub(crate) fn may_work(&self) -> bool {
        let has_refused_test = self.has_failed_test_email() && self.evidence.current_delivery_failure().is_none();
        (has_refused_test && self.availability.unavailable.is_none()) || self.fails_for_one_call()
    }

    fn admits_emails(&self) -> bool {
        self.availability.unavailable.is_none() && !self.fails_for_all_senders
    }

    /// Whether it is demoted for all emails.
    pub(crate) fn is_demoted(&self) -> bool {
        matches!(self.availability.rank, Rank::Demoted(_))
    }

    /// The strength of the strongest demotion that covers all emails of this scope.
    pub(crate) fn strength_for(&self, scope: &DemotionScope) -> Option<DemotionStrength> {
        let [sender, recipient] = [&scope.sender_domain, &scope.recipient_domain].map(|domain| domain.as_deref());
        let covering = self.demotions.iter().filter(|demotion| {
            if scope.is_all() {
                return demotion.covers_all();
            }
            demotion.covers(sender.unwrap_or_default(), recipient.unwrap_or_default())
        });
        covering.map(Demotion::strength).max()
    }

    /// Whether it has at most the reserve of a plan limit left.
    pub fn is_at_reserve(&self) -> bool {
        self.limits.iter().any(LimitUsage::stops_bulk)
    }

    /// Whether the provider gets only trials.
    pub(crate) fn is_suspended(&self) -> bool {
        self.availability.rank == Rank::Demoted(DemotionStrength::Suspended)
    }

    /// Whether no email can be expected to leave through the provider. One that has only lost a test email, or
    /// has only one slow call, may send.
    pub(crate) fn is_stopped(&self) -> bool {
        let fails = self.fails_for_all_senders && !self.has_failed_test_email() && !self.fails_for_one_call();
        (self.availability.unavailable.is_some() && !self.is_in_cooldown()) || self.is_suspended() || fails
    }

    /// Whether nothing but one slow call speaks against the provider.
    pub(crate) fn fails_for_one_call(&self) -> bool {
        let is_from_emails = self.problem().is_some_and(|problem| problem.origin == ProblemOrigin::Emails);
        self.availability.unavailable.is_none() && is_from_emails && self.evidence.has_one_slow_call()
    }

    fn has_failed_test_email(&self) -> bool {
        self.problem().is_some_and(|problem| problem.origin == ProblemOrigin::TestEmail)
    }

    /// The error behind its current problem, if that is known.
    pub(crate) fn cause(&self) -> Option<&HealthCause> {
        self.problem().and_then(|problem| problem.cause.as_ref()).or(self.unavailable_cause.as_ref())
    }

    /// Whether it has a problem that a check may not see.
    pub(crate) fn needs_test_email(&self) -> bool {
        (self.problem().is_some() || self.refuses_a_sender())
            && !self.evidence.last_check_failed()
            && self.cause() != Some(&HealthCause::CREDENTIALS_REFUSED)
    }

    /// The provider's current problem, unless that problem is a demotion.
    pub(crate) fn problem(&self) -> Option<&ProviderProblem> {
        self.assessment.problem.as_ref().filter(|problem| problem.origin != ProblemOrigin::Demotion)
    }
}
