//! Checks one provider and sends it a test email, each within a time limit. Nothing is recorded here.
//!
//! The calls go directly to the adapter. So they also reach a provider that is off or unavailable, and never open its
//! circuit.

use std::time::Duration;

use postrider_config::{self as config, Settings};
use postrider_email::{
    delivery::{
        Check, CheckStep, HealthCause, Outcome, OutcomeClass, OutcomeScope, ProviderName, ProviderSignal,
        SenderDomains, StepResult, TEST_CLIENT, TestAddresses, TestEmailKind, Verdict,
    },
    message::{ClientId, Message, RecipientIndex},
    policy::{Draft, DraftMailbox, Policy, Violations},
};
use postrider_primitives::boxed;
use postrider_provider::{CHECK_TIMEOUT, CallProgress, Provider, SendRequest, guarded_check};
use postrider_shared_health::{Evidence, FailureKind, SenderAnswer};
use postrider_store::{StoreError, TestEmailAnswer};
use time::OffsetDateTime;
use tokio::time::{Instant, timeout};

use super::{
    direct_send::{DirectSendError, DirectSender},
    own_domain::Proof,
    sender_domains::{all_sender_domains, warn_of_sender, with_domain_steps},
};

/// The time limit of a test: a check, a test email, or both together. It is longer than the adapters' `CHECK_TIMEOUT`,
/// so that an adapter can report its own timeout first.
pub(super) const TEST_TIMEOUT: Duration = CHECK_TIMEOUT.saturating_add(Duration::from_secs(5));

/// The minimum time that must be left to send a test email. With less, our own deadline could make it fail.
const MIN_TIME_FOR_EMAIL: Duration = Duration::from_secs(10);

/// A mapping for a gateway that answers `{"ok": true}`. It is not derived from the answer to the test, which may be a
/// refusal.
const FIRST_MAPPING: &str =
    r#"def response: if .body.ok == true then {status: "accepted"} else {error: {code: "refused"}} end;"#;

/// The result of sending a test email.
pub(super) struct TestEmailResult {
    /// The result to record for the provider. It is `None` if the email failed because of its addresses, its fields, a
    /// plan limit or a missing mapping, which says nothing about the provider.
    pub(super) answer: Option<TestEmailAnswer>,
    pub(super) step: CheckStep,
    /// What the provider has said about the sender.
    pub(super) sender_answer: Option<SenderAnswer>,
}

impl TestEmailResult {
    fn failed(kind: FailureKind, cause: &str, detail: impl Into<String>) -> Self {
        let answer = Some(TestEmailAnswer::Failed { kind, cause: cause.to_owned() });
        Self { answer, ..Self::failed_unrecorded(detail) }
    }

    fn not_sent(reason: &str) -> Self {
        Self::failed_unrecorded(format!("not sent: {reason}"))
    }

    fn failed_unrecorded(detail: impl Into<String>) -> Self {
        Self { answer: None, step: CheckStep::new(CheckStep::EMAIL, StepResult::Failed, detail), sender_answer: None }
    }
}

/// The test email for a provider. Fails if an address is invalid, if no policy allows the sender, or if the general
/// policy does not allow the recipient. Each violation names the field `from` or `to`.
pub fn test_message(
    settings: &Settings,
    provider: &str,
    addresses: &TestAddresses,
    now: OffsetDateTime,
) -> Result<Message, Violations> {
    let draft = Draft {
        from: Some(draft_mailbox(&addresses.from)),
        to: vec![draft_mailbox(&addresses.to)],
        subject: format!("Postrider test of provider {provider}"),
        text: format!("Postrider sent this email to test the provider {provider}. No action is needed.\n"),
        ..Draft::default()
    };
    internal_message(settings, draft, now)
}

pub(super) fn draft_mailbox(address: &str) -> DraftMailbox {
    DraftMailbox { address: address.to_owned(), name: String::new() }
}

/// Builds an email that Postrider itself sends. Only the policy's rules about addresses apply to it.
pub(super) fn internal_message(settings: &Settings, draft: Draft, now: OffsetDateTime) -> Result<Message, Violations> {
    let (sender_domains, recipients) = (all_sender_domains(settings), settings.policy.recipients.clone());
    let policy = Policy::new(&config::Policy { sender_domains, recipients, ..config::Policy::default() });
    let email = policy.admit(draft).map_err(|original| {
        let mut violations = Violations::default();
        for violation in original.listed() {
            let field = if violation.field.starts_with("email.from") { "from" } else { "to" };
            violations.add(field, violation.description.clone());
        }
        violations
    })?;
    Ok(Message::new(ClientId::new(TEST_CLIENT), now, email))
}

/// Checks a provider, and sends it the test email if there is one. `is_suppressed` says that the recipient is on the
/// suppression list. Records nothing. `postrider check-config --connect` uses this, since it must not change the
/// database. Returns the check and the step of the email.
#[boxed]
pub async fn test_unrecorded(
    adapter: &dyn Provider,
    settings: &Settings,
    email: Option<Message>,
    is_suppressed: bool,
) -> (Check, Option<CheckStep>) {
    let deadline = Instant::now() + TEST_TIMEOUT;
    let mut check = check(adapter, settings).await;
    let mut email_step = None;
    if let Some(message) = email {
        warn_of_sender(&mut check, adapter, &message.email.from.address);
        email_step = Some(match no_time_for_email_step(deadline) {
            Some(step) => step,
            None => {
                let sender = DirectSender::uncounted(adapter);
                let proof = Proof::of(&message, adapter, settings, &Evidence::default());
                let mut step = send(sender, Ok(message), TestEmailKind::Plain, is_suppressed, deadline).await.step;
                proof.qualify(&mut step);
                step
            }
        });
    }
    (check, email_step)
}

/// Returns a failed step if the check took so long that no time is left for the test email. After any other failed
/// check the email is still sent, since only an email can show that the check was wrong.
pub(super) fn no_time_for_email_step(deadline: Instant) -> Option<CheckStep> {
    let detail =
        format!("not sent: the check took more than {} s", TEST_TIMEOUT.saturating_sub(MIN_TIME_FOR_EMAIL).as_secs());
    (deadline < Instant::now() + MIN_TIME_FOR_EMAIL)
        .then(|| CheckStep::new(CheckStep::EMAIL, StepResult::Failed, detail))
}

pub(super) fn database_unavailable_step(error: &StoreError) -> CheckStep {
    tracing::debug!(%error, "a test email was not sent");
    CheckStep::new(CheckStep::EMAIL, StepResult::Failed, "not sent: the database is not available")
}

pub(super) async fn check(adapter: &dyn Provider, settings: &Settings) -> Check {
    match timeout(TEST_TIMEOUT, guarded_check(adapter)).await {
        Ok(Ok(check)) => with_domain_steps(check, adapter.capabilities().sender.as_ref(), settings),
        Ok(Err(panicked)) => unfinished_check(StepResult::Inconclusive, panicked.to_string(), None),
        Err(_) => {
            let detail = format!("the provider did not complete the check within {} s", TEST_TIMEOUT.as_secs());
            unfinished_check(StepResult::Failed, detail, Some(HealthCause::new("timeout")))
        }
    }
}

/// The result of a check that the adapter did not finish.
fn unfinished_check(result: StepResult, detail: String, cause: Option<HealthCause>) -> Check {
    Check {
        steps: vec![CheckStep::new("connection", result, detail)],
        signal: ProviderSignal::Neutral,
        cause,
        backoff: None,
        domains: SenderDomains::default(),
        accepts_anyway: false,
    }
}

pub(super) async fn send(
    sender: DirectSender<'_>,
    message: Result<Message, Violations>,
    kind: TestEmailKind,
    is_suppressed: bool,
    deadline: Instant,
) -> TestEmailResult {
    let message = match message {
        Ok(_) if is_suppressed => return TestEmailResult::not_sent("the recipient is on the suppression list"),
        Ok(message) => message,
        Err(violations) => return TestEmailResult::not_sent(&violations.summary()),
    };
    let mut recipients: Vec<RecipientIndex> =
        (0..=u16::MAX).take(message.email.recipient_count()).map(RecipientIndex).collect();
    // All recipients have the same address, which some servers refuse twice in an envelope. Only the last one is kept,
    // so the email of a full test arrives through its Bcc.
    if sender.adapter.capabilities().separate_envelope {
        recipients = recipients.pop().into_iter().collect();
    }
    if let Some(missing) = sender.adapter.capabilities().missing(&message.email, &recipients) {
        return TestEmailResult::not_sent(&missing.to_string());
    }
    let request = SendRequest::new(message, recipients, deadline, CallProgress::with_fixed_deadline());
    match sender.send(request).await {
        Ok(outcome) => {
            let sender_answer = SenderAnswer::from_outcome(&outcome);
            TestEmailResult { sender_answer, ..classify_outcome(sender.adapter.name(), outcome, kind) }
        }
        Err(error @ DirectSendError::PlanLimit(_)) => TestEmailResult::not_sent(&error.to_string()),
        Err(error @ DirectSendError::Panicked(_)) => {
            TestEmailResult::failed(FailureKind::Outage, "panic", error.to_string())
        }
    }
}

fn classify_outcome(provider: &ProviderName, outcome: Outcome, email_kind: TestEmailKind) -> TestEmailResult {
    let verdict = outcome.overall_verdict();
    let reply = verdict.map(|verdict| format!("{} {}", verdict.code, verdict.detail)).unwrap_or_default();
    let is_about_recipient = verdict
        .is_some_and(|verdict| matches!(verdict.scope, OutcomeScope::Recipient | OutcomeScope::RecipientAtProvider));
    match (verdict.map(|verdict| verdict.class), FailureKind::from_outcome(&outcome)) {
        (Some(OutcomeClass::Accepted), _) => TestEmailResult {
            step: CheckStep::new(CheckStep::EMAIL, StepResult::Passed, format!("accepted: {}", reply.trim())),
            answer: Some(TestEmailAnswer::Accepted {
                provider_message_id: outcome.provider_message_id,
                awaited_until: None,
            }),
            sender_answer: None,
        },
        // The gateway may well have sent the email, so it does not count as failing.
        _ if verdict.is_some_and(Verdict::is_unread_answer) => TestEmailResult::failed_unrecorded(format!(
            "{reply}. Set `providers.{provider}.mapping`. Start from this one, and change its condition to what the \
             gateway answers when it has accepted an email: {FIRST_MAPPING}"
        )),
        // A real email that is answered like this does not count against the provider either.
        (Some(OutcomeClass::RecipientRejected | OutcomeClass::Deferred | OutcomeClass::Throttled), None) => {
            TestEmailResult::failed_unrecorded(reply.trim())
        }
        (_, None) if is_about_recipient && !outcome.shows_sandbox() => TestEmailResult::failed_unrecorded(reply.trim()),
        _ if SenderAnswer::from_outcome(&outcome) == Some(SenderAnswer::Refused) => {
            TestEmailResult::failed(FailureKind::Refusal, HealthCause::SENDER_NOT_VERIFIED.as_str(), reply.trim())
        }
        // The provider may refuse just one of the many fields, and still work for other emails.
        (Some(OutcomeClass::Declined | OutcomeClass::MessageRejected), None) if email_kind != TestEmailKind::Plain => {
            TestEmailResult::failed_unrecorded(reply.trim())
        }
        (_, kind) => {
            let cause = outcome.health_cause().unwrap_or(HealthCause::UNKNOWN);
            TestEmailResult::failed(kind.unwrap_or(FailureKind::Refusal), cause.as_str(), reply.trim())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_email_may_be_from_the_domain_of_any_client() {
        for (client_domains, from, is_allowed) in [
            (Some(vec!["shop.example"]), "a@shop.example", true),
            (Some(vec!["shop.example"]), "a@example.com", true),
            (Some(vec!["shop.example"]), "a@other.example", false),
            (Some(vec![]), "a@other.example", true),
            (None, "a@other.example", false),
        ] {
            let mut client = config::Client::default();
            client.policy.sender_domains =
                client_domains.map(|domains| domains.into_iter().map(str::to_owned).collect());
            let mut settings = Settings::default();
            settings.policy.sender_domains = vec!["example.com".to_owned()];
            settings.clients.insert("shop".to_owned(), client);
            let addresses = TestAddresses { from: from.to_owned(), to: "ops@example.org".to_owned() };
            let message = test_message(&settings, "relay", &addresses, OffsetDateTime::now_utc());
            assert_eq!(message.is_ok(), is_allowed, "{from}");
        }
    }
}
