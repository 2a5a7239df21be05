//! Finds out whether providers work before they are needed. It uses checks, which send no email, and test emails. A
//! *test* is a check, optionally followed by a test email. In a *full test*, that email has every field.
//!
//! `steps.rs` talks to the provider, and [`Checker`] records the results. `due.rs` and `refused_logins.rs` decide what
//! is due, `schedule.rs` starts it, and `report.rs` logs and exports the results. [`postrider_shared_health::Evidence`]
//! has the rules for what counts as working.
//!
//! The check of a misconfigured account is separate from the regular checks. It decides whether the provider gets
//! messages, so it must run when checks are off and without the database. A regular check that passes also ends a
//! misconfiguration, so that a corrected key takes effect at the start.

mod direct_send;
mod due;
mod full_email;
mod notices;
mod own_domain;
mod refused_logins;
mod report;
mod requests;
mod schedule;
mod sender_domains;
mod steps;

use std::sync::Arc;

use postrider_chain::ManagedProviders;
use postrider_config::{ProviderKind, Reloadable, Settings};
use postrider_email::{
    delivery::{Check, CheckStep, ProviderName, StepResult, TestEmail, TestEmailKind},
    message::{EmailAddress, MessageId},
};
use postrider_primitives::duration;
use postrider_provider::{LoginGate, Provider};
use postrider_shared_health::{
    FinishedCheck, HashedSender, SenderAnswer, demotion::DeliveryHistory, registry::ProviderRegistry,
};
use postrider_store::{Store, StoreError, TestEmailAnswer};
use tokio::time::Instant;

pub(crate) use direct_send::DirectSender;
pub(crate) use due::has_regular_checks;
pub use due::should_check;
pub use notices::notice_message;
pub(crate) use notices::{NOTICE_STEP, send_notice};
use own_domain::Proof;
pub(crate) use requests::{ANSWER_TIMEOUT, ask_another_process};
pub use schedule::Schedule;
pub(crate) use sender_domains::named_domains;
use steps::TestEmailResult;
pub use steps::{test_message, test_unrecorded};

/// Checks the providers that this process sends through, and records the results. Cheap to clone.
#[derive(Clone)]
pub struct Checker {
    settings: Reloadable<Settings>,
    providers: ManagedProviders,
    registry: ProviderRegistry,
    store: Store,
}

impl Checker {
    /// Creates a checker. It does nothing until a test is requested or it is [run](Schedule).
    pub fn new(
        settings: Reloadable<Settings>,
        providers: ManagedProviders,
        registry: ProviderRegistry,
        store: Store,
    ) -> Self {
        Self { settings, providers, registry, store }
    }

    /// Checks a provider immediately, and sends a test email if `email` is set. Returns `None` if this process does not
    /// have the provider.
    pub(crate) async fn test(&self, provider: &str, email: Option<&TestEmail>) -> Option<Vec<CheckStep>> {
        let adapter = self.providers.adapters().into_iter().find(|adapter| adapter.name().as_str() == provider)?;
        let deadline = Instant::now() + steps::TEST_TIMEOUT;
        let mut check = self.check(&adapter, false).await;
        let Some(email) = email else { return Some(check.steps) };
        if let Ok(from) = EmailAddress::parse(&email.addresses.from) {
            sender_domains::warn_of_sender(&mut check, &*adapter, &from);
        }
        let mut steps = check.steps;
        if let Some(step) = steps::no_time_for_email_step(deadline) {
            steps.push(step);
        } else {
            let result = self.send_test_email(&*adapter, email, deadline).await;
            steps.extend(result.unwrap_or_else(|error| vec![steps::database_unavailable_step(&error)]));
        }
        if let TestEmailKind::Full(_) = email.kind
            && let Some(step) = steps.iter_mut().find(|step| step.name == CheckStep::EMAIL)
        {
            CheckStep::FULL_EMAIL.clone_into(&mut step.name);
            if step.result == StepResult::Passed {
                steps.extend(full_email::remaining_steps(adapter.capabilities()));
            }
        }
        Some(steps)
    }

    /// Runs a check and records its result. `is_first` says that this process has not checked this adapter before.
    async fn check(&self, adapter: &Arc<dyn Provider>, is_first: bool) -> Check {
        let began_at = self.store.database.clock().now();
        // If a first check passes, `save_check` records that as proof that this process's settings are right. A check
        // that retries a refused login proves the same if it passes, so it is saved as a first check too.
        let is_first = is_first || has_stopped_logins(&**adapter);
        let check = steps::check(&**adapter, &self.settings()).await;
        let duration = (self.store.database.clock().now() - began_at).unsigned_abs();
        if is_first && sender_domains::has_unknown_senders(&check) {
            tracing::warn!(
                provider = adapter.name().as_str(),
                "the account's senders cannot all be read; an email from an address that is not validated may be lost"
            );
        }
        let finished = FinishedCheck { check: &check, began_at, duration, is_first };
        self.providers.record_check(adapter, finished);
        // Store the number of refused logins first. Once the result is saved, other processes may claim the next check,
        // and they need that number to decide whether they may log in.
        if let Err(error) = self.share_refused_logins(&**adapter).await {
            tracing::debug!(provider = adapter.name().as_str(), %error, "a refused login was not recorded; will retry");
        }
        if let Some(bytes) = adapter.take_announced_size()
            && let Err(error) = self.store.checks.save_announced_size(adapter.name(), bytes).await
        {
            tracing::debug!(provider = adapter.name().as_str(), %error, "the size limit of a relay was not recorded");
        }
        if let Err(error) = self.store.checks.save_check(adapter.name(), finished).await {
            tracing::debug!(provider = adapter.name().as_str(), %error, "a check was not recorded; it is retried");
        }
        check
    }

    /// Adds this adapter's refused logins to the count that all processes share. Refused logins count as one series,
    /// until no login is refused for `max_gap_in_series`.
    async fn share_refused_logins(&self, adapter: &dyn Provider) -> Result<(), StoreError> {
        let Some(gate) = adapter.login_gate() else { return Ok(()) };
        let count = gate.take_unshared();
        if count == 0 {
            return Ok(());
        }
        let account_cooldown =
            self.settings().providers.get(adapter.name().as_str()).map(|provider| provider.login_delay());
        let max_gap_in_series = refused_logins::max_gap_in_series(account_cooldown.unwrap_or_default());
        let added = self.store.checks.add_refused_logins(adapter.name(), count, max_gap_in_series).await;
        added.inspect_err(|_| gate.restore_unshared(count))
    }

    /// Sends a test email and records the result. An error means that the email was not sent.
    async fn send_test_email(
        &self,
        adapter: &dyn Provider,
        TestEmail { addresses, kind }: &TestEmail,
        deadline: Instant,
    ) -> Result<Vec<CheckStep>, StoreError> {
        let (settings, checks, name) = (self.settings(), &self.store.checks, adapter.name());
        let now = self.store.database.clock().now();
        let message = match *kind {
            TestEmailKind::Plain => test_message(&settings, name.as_str(), addresses, now),
            TestEmailKind::Full(id) => full_email::message(&settings, adapter, addresses, id, now),
        };
        let id = message.as_ref().map_or_else(|_| MessageId::new_at(now), |message| message.id);
        let is_suppressed = match &message {
            Ok(message) => !self.store.suppressions.suppressed(message).await?.0.is_empty(),
            Err(_) => false,
        };
        let mut record = checks.records(&[name.as_str()]).await?.remove(name.as_str()).unwrap_or_default();
        if record.failed_test_recipient.as_ref() == Some(&addresses.to) {
            // A test can always end a refusal of its own recipient. Otherwise the regular test email could raise a
            // problem that only an operator can end.
            record.evidence.forget_refused_test_email();
        }
        let proof =
            message.as_ref().map_or(Proof::Full, |message| Proof::of(message, adapter, &settings, &record.evidence));
        let expects_report = self.expects_delivery_report(name.as_str(), &settings).await?;
        checks.add_test_email(id, name, addresses).await?;
        let sender = DirectSender::new(adapter, &settings, Some(&self.store.outbox));
        let from = message.as_ref().ok().map(|message| &message.email.from.address);
        let from = adapter.capabilities().sender.as_ref().or(from).map(HashedSender::new);
        let TestEmailResult { answer, mut step, sender_answer } =
            steps::send(sender, message, *kind, is_suppressed, deadline).await;
        proof.qualify(&mut step);
        let mut steps = vec![step];
        if proof == Proof::Nothing && matches!(answer, Some(TestEmailAnswer::Accepted { .. })) {
            // A recorded acceptance would end the problem.
            return Ok(steps);
        }
        if let Some((from, sender_answer)) = from.zip(sender_answer) {
            self.store.statistics.record_sender_answer(name, &from, sender_answer, now);
            if sender_answer == SenderAnswer::Accepted
                && record.evidence.has_refused_sender(from.hash)
                && let Err(error) = self.release_waiting_emails(name).await
            {
                tracing::warn!(provider = name.as_str(), %error, "the emails of a repaired sender keep their backoff");
            }
        }
        let Some(mut answer) = answer else {
            tracing::warn!(
                provider = name.as_str(),
                "a test email says nothing about its provider: an address is suppressed, refused or deferred, or a plan \
                 limit is reached"
            );
            return Ok(steps);
        };
        if let TestEmailAnswer::Accepted { awaited_until, .. } = &mut answer
            && expects_report
        {
            let limit = settings.events.report_timeout;
            *awaited_until = Some(self.store.database.clock().now() + limit);
            let limit = duration::format(limit);
            let detail = format!("not reported yet. Without a report within {limit}, the provider counts as failing");
            steps.push(CheckStep::new(CheckStep::DELIVERY, StepResult::Inconclusive, detail));
        }
        if let Err(error) = checks.finish_test_email(id, &answer, &steps[0].detail).await {
            tracing::warn!(provider = name.as_str(), %error, "the result of a test email was not recorded");
        }
        Ok(steps)
    }

    /// Has the waiting emails offered to the provider again, as an operator does who sets it to `on`. That would also end
    /// a demotion, which an accepted test email does not disprove.
    async fn release_waiting_emails(&self, name: &ProviderName) -> Result<(), StoreError> {
        if self.store.cluster.put_back_unless_demoted(name).await? {
            tracing::info!(provider = name.as_str(), "a test email shows that a refused sender is repaired");
        }
        Ok(())
    }

    /// The webhook of a relay may report only bounces, so a relay must have reported a delivery before.
    async fn expects_delivery_report(&self, name: &str, settings: &Settings) -> Result<bool, StoreError> {
        let Some(provider) = settings.providers.get(name).filter(|it| it.reports_deliveries()) else {
            return Ok(false);
        };
        Ok(!matches!(provider.kind, ProviderKind::Smtp(_))
            || self.store.checks.reports_test_emails(name).await?
            || self.store.events.delivery_histories().await?.get(name).is_some_and(DeliveryHistory::is_watched))
    }

    fn settings(&self) -> Arc<Settings> {
        self.settings.get()
    }
}

/// Whether the adapter has stopped logging in after refused logins, to avoid a ban. Its [`LoginGate`] is then closed.
fn has_stopped_logins(adapter: &dyn Provider) -> bool {
    adapter.login_gate().is_some_and(LoginGate::is_closed)
}

/// The names of the chains that include this provider.
fn chains_with(settings: &Settings, provider: &str) -> Vec<String> {
    let chains = settings.chains.iter().filter(|(_, chain)| chain.providers().any(|name| name == provider));
    chains.map(|(name, _)| name.clone()).collect()
}
