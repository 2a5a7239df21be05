//! The result of checking a provider without an email, and the addresses of a test email.

use std::time::Duration;

use super::{HealthCause, ProviderSignal};

/// What a check found out about a provider.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Check {
    /// The steps in their order, at least one. Only the last one can have failed.
    pub steps: Vec<CheckStep>,
    /// [`ProviderSignal::Healthy`]: our credentials are accepted, or none are needed. [`ProviderSignal::Misconfigured`]:
    /// the account is not set up. Any other signal: only a message can tell whether the account is set up.
    pub signal: ProviderSignal,
    /// Why a step failed, in text that is safe to log.
    pub cause: Option<HealthCause>,
    /// Set if our credentials may not make a check: how long to wait before the next one.
    pub backoff: Option<Duration>,
}

impl Check {
    /// The step that failed.
    pub fn failure(&self) -> Option<&CheckStep> {
        self.steps.iter().find(|step| step.result == StepResult::Failed)
    }

    /// How it ended as a whole: it has passed only if every step has.
    pub fn result(&self) -> StepResult {
        let has = |result: &StepResult| self.steps.iter().any(|step| step.result == *result);
        [StepResult::Failed, StepResult::Inconclusive].into_iter().find(has).unwrap_or(StepResult::Passed)
    }
}

/// One step of a check or of a test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckStep {
    /// What was tried, in a word or two: `connection`, `TLS`, `greeting`, `token`, `login`, `email`.
    pub name: String,
    /// How it ended.
    pub result: StepResult,
    /// One line for operators, with the provider's reply and its text. It may name the account or an address, so it is
    /// not logged. It holds no secret.
    pub detail: String,
}

impl CheckStep {
    /// A step that has ended in that way.
    pub fn new(name: &str, result: StepResult, detail: impl Into<String>) -> Self {
        Self { name: name.to_owned(), result, detail: detail.into() }
    }
}

/// The sender and the recipient of a test email, as an operator wrote them.
#[derive(Clone)]
pub struct TestAddresses {
    /// The sender.
    pub from: String,
    /// The recipient.
    pub to: String,
}

/// The email of a notice about problems.
#[derive(Clone)]
pub struct NoticeEmail {
    /// The sender.
    pub from: String,
    /// The recipients.
    pub to: Vec<String>,
    /// The subject.
    pub subject: String,
    /// The body, as plain text.
    pub text: String,
}

/// What a process asks of one that sends through a provider.
pub enum ProviderRequest {
    /// A check, and a test email if there are addresses.
    Test(Option<TestAddresses>),
    /// To send a notice.
    Notice(NoticeEmail),
}

named_enum! {
    /// How a step of a check ended.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum StepResult {
        /// It worked.
        Passed = "PASSED",
        /// It did not work, and an email would not be sent either.
        Failed = "FAILED",
        /// Only an email can tell. For example, the provider has no request for a check, or throttles it.
        Inconclusive = "INCONCLUSIVE",
    }
}
