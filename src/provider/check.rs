//! Shared code for the checks of all adapters: the time limit, the steps, and the removal of secrets from replies.

use std::time::Duration;

use postrider_email::delivery::{Check, CheckStep, HealthCause, ProviderSignal, SenderDomains, StepResult, Verdict};
use postrider_net::credentials::CredentialError;

/// The longest wait for the result of a check. Shorter timeouts in the settings apply too.
///
/// Three longer time limits are derived from this one. From shortest to longest, they are `TEST_TIMEOUT` for a check
/// together with a test email, `ANSWER_TIMEOUT` for such a test that another process runs, and `CHANNEL_TIMEOUT` for
/// sending a test notice. The longest must stay below the timeouts of a gRPC call and of a console page.
pub const CHECK_TIMEOUT: Duration = Duration::from_secs(15);

/// Any part of a secret with at least this many bytes is redacted too, since a reply may truncate the secret or escape
/// some of its characters.
const MIN_REDACTED_BYTES: usize = 12;

/// A finding: the result of the last step of a check.
#[derive(Debug)]
pub(super) struct CheckFinding {
    pub(super) result: StepResult,
    pub(super) detail: String,
    pub(super) signal: ProviderSignal,
    pub(super) cause: Option<HealthCause>,
    /// How long to wait before the next check; see [`Check::backoff`].
    pub(super) backoff: Option<Duration>,
    pub(super) domains: SenderDomains,
    /// See [`Check::accepts_anyway`].
    pub(super) accepts_anyway: bool,
}

impl CheckFinding {
    /// Our credentials are accepted, or none are needed.
    pub(super) fn passed(detail: impl Into<String>) -> Self {
        Self {
            result: StepResult::Passed,
            detail: detail.into(),
            signal: ProviderSignal::Healthy,
            cause: None,
            backoff: None,
            domains: SenderDomains::default(),
            accepts_anyway: false,
        }
    }

    /// The check cannot tell whether the provider works; only sending an email can.
    pub(super) fn inconclusive(detail: impl Into<String>) -> Self {
        Self { result: StepResult::Inconclusive, signal: ProviderSignal::Neutral, ..Self::passed(detail) }
    }

    /// The check failed for a reason that would also keep an email from being sent.
    pub(super) fn failed(detail: impl Into<String>, signal: ProviderSignal, cause: Option<HealthCause>) -> Self {
        Self { result: StepResult::Failed, signal, cause, ..Self::passed(detail) }
    }

    /// The check failed because our account is misconfigured.
    pub(super) fn misconfigured(cause: HealthCause) -> Self {
        Self::failed(cause.as_str(), ProviderSignal::Misconfigured, Some(cause.clone()))
    }

    /// Temporary credentials, such as an OAuth token, could not be obtained.
    pub(super) fn without_credentials(error: &CredentialError) -> Self {
        match error.signal {
            signal @ ProviderSignal::Cooldown { .. } => Self { signal, ..Self::inconclusive(error.cause.as_str()) },
            signal => Self::failed(error.cause.as_str(), signal, Some(error.cause.clone())),
        }
    }

    /// The account is a sandbox. The check fails, but its signal does not take the provider out of use, since a test
    /// system may use a sandbox on purpose.
    pub(super) fn sandbox(detail: &str) -> Self {
        Self::failed(detail, ProviderSignal::Refusing, Some(HealthCause::SANDBOX)).accepting_anyway()
    }

    pub(super) fn quota_used_up(detail: impl Into<String>) -> Self {
        Self::failed(detail, ProviderSignal::Cooldown { retry_after: None }, Some(HealthCause::QUOTA_USED_UP))
    }

    pub(super) fn accepting_anyway(self) -> Self {
        Self { accepts_anyway: true, ..self }
    }

    /// Adds an explanation to the provider's reply.
    pub(super) fn with_note(self, note: &str) -> Self {
        Self { detail: format!("{} ({note})", self.detail), ..self }
    }

    /// Builds a check that ends with this finding at the step `name`. `steps` lists the steps in order, each with the
    /// detail to show if it passed. The steps before `name` are reported as passed.
    pub(super) fn into_check(self, name: &'static str, steps: Vec<(&'static str, String)>) -> Check {
        let earlier = steps.into_iter().take_while(|(step, _)| *step != name);
        let passed = earlier.map(|(name, detail)| CheckStep::new(name, StepResult::Passed, detail));
        let last = CheckStep::new(name, self.result, self.detail);
        Check {
            steps: passed.chain([last]).collect(),
            signal: self.signal,
            cause: self.cause,
            backoff: self.backoff,
            domains: self.domains,
            accepts_anyway: self.accepts_anyway,
        }
    }
}

/// The code and the text of a provider's reply: `503 100 Maintenance`.
pub(super) fn reply_line(verdict: &Verdict) -> String {
    format!("{} {}", verdict.code, verdict.detail.trim()).trim_end().to_owned()
}

/// Redacts each of the secrets in a text, and any long part of one.
pub(super) fn without_secrets(text: &str, secrets: &[String]) -> String {
    let mut is_secret = vec![false; text.len()];
    for secret in secrets.iter().filter(|secret| !secret.is_empty()) {
        let length = secret.len().min(MIN_REDACTED_BYTES);
        for (start, part) in text.as_bytes().windows(length).enumerate() {
            if memchr::memmem::find(secret.as_bytes(), part).is_some() {
                is_secret[start..start + length].fill(true);
            }
        }
    }

    let mut redacted = String::new();
    let mut follows_secret = false;
    for (at, character) in text.char_indices() {
        if !is_secret[at] {
            redacted.push(character);
        } else if !follows_secret {
            redacted.push_str("[secret]");
        }
        follows_secret = is_secret[at];
    }
    redacted
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_and_their_long_parts_are_replaced() {
        let secrets = ["SG.0123456789abcdef/ghijklmnopqrstuv", "pässword", ""].map(str::to_owned);
        let table = [
            ("no such key: SG.0123456789abcdef/ghijklmnopqrstuv.", "no such key: [secret]."),
            ("cut: SG.0123456789ab", "cut: [secret]"),
            (r"SG.0123456789abcdef\/ghijklmnopqrstuv", r"[secret]\[secret]"),
            ("é pässword, pässword", "é [secret], [secret]"),
            ("keys begin with SG.", "keys begin with SG."),
            ("", ""),
        ];
        for (text, expected) in table {
            assert_eq!(without_secrets(text, &secrets), expected);
        }
    }
}
