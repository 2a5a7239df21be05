//! Sends a notice by email. It tries one provider after another, the healthiest first, until all recipients are
//! accepted. It also fails over after an unknown outcome, since a duplicate notice is better than none.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use postrider_config::{self as config, DEFAULT_CHAIN, Role, Settings};
use postrider_email::{
    delivery::{CheckStep, HealthCause, NoticeEmail, ProviderName, ProviderRequest, StepResult},
    message::EmailAddress,
};
use postrider_provider::Provider;
use postrider_shared_health::{
    Availability, Demotion, DemotionStrength, Rank, UnavailableReason, registry::ProviderState,
};
use postrider_store::{ProviderRecord, StoreError};
use time::OffsetDateTime;
use tokio::time::timeout;

use super::{DATABASE_TIMEOUT, Notice, NoticeSender, wording};
use crate::checks::{DirectSender, NOTICE_STEP, ask_another_process, notice_message, send_notice};

/// The result of sending a notice by email.
pub(super) struct NoticeEmailResult {
    recipients: usize,
    /// The recipients that no provider has accepted.
    open: Vec<String>,
    /// Each provider that was tried, with its replies.
    attempts: Vec<(String, String)>,
}

/// A provider that might send the notice.
struct Candidate {
    name: String,
    availability: Availability,
    /// Why it would accept the notice and discard it. It is then asked last, and a sandbox only in a test system that
    /// has no other provider.
    discard_cause: Option<HealthCause>,
    /// This process's adapter for the provider, if it has one.
    adapter: Option<Arc<dyn Provider>>,
    /// Whether any running process sends emails through this provider.
    is_in_use: bool,
}

/// The providers' state from the database; empty if the database is down. `states` has each provider's health, mode and
/// demotions, and `records` has its chains and the results of its checks and emails.
#[derive(Default)]
struct SharedState {
    states: BTreeMap<String, ProviderState>,
    records: BTreeMap<String, ProviderRecord>,
    in_use: Vec<String>,
}

/// Returns a warning if the policy refuses the addresses of notices, so that no notice could be sent by email.
pub fn email_warning(settings: &Settings) -> Option<String> {
    let email = build_email(&Notice::test(), settings)?;
    let violations = notice_message(settings, &email, OffsetDateTime::now_utc()).err()?;
    Some(format!("alerts: no notice can be sent by email: {}", violations.summary()))
}

impl NoticeSender {
    /// Tries the providers in order. Returns an error only if no provider could be tried.
    pub(super) async fn send_email(&self, notice: &Notice) -> Result<NoticeEmailResult, String> {
        let settings = self.settings.get();
        let mut email = build_email(notice, &settings).ok_or("alerts.from is not set")?;
        let message = notice_message(&settings, &email, self.now());
        let message = message.map_err(|violations| wording::clean(&violations.summary()))?;
        // Validation may have dropped duplicate addresses and normalized the others.
        email.to = message.email.to.iter().map(|mailbox| mailbox.address.as_str().to_owned()).collect();
        let shared = timeout(DATABASE_TIMEOUT, self.read_shared_state()).await.ok().and_then(Result::ok);
        let candidates = providers_to_try(self.candidates(&settings, &email, &shared.unwrap_or_default()));
        if candidates.is_empty() {
            return Err("no provider of a chain is on, not suspended and within reach of this process".to_owned());
        }
        let (recipients, mut attempts) = (email.to.len(), Vec::new());
        let mut maybe_reached = Vec::new();
        for candidate in candidates {
            let steps = self.send_through(&candidate, &settings, &email).await;
            let unread = email.to.iter().zip(&steps).filter(|(_, step)| step.result == StepResult::Inconclusive);
            maybe_reached.extend(unread.map(|(address, _)| address.clone()));
            email.to = open_recipients(&email.to, &steps);
            let replies: BTreeSet<&str> = steps.iter().map(|step| step.detail.as_str()).collect();
            attempts.push((candidate.name, Vec::from_iter(replies).join(", ")));
            if email.to.is_empty() {
                break;
            }
        }
        // A gateway whose answer needs a mapping may send the notice, and would then do so again with every retry.
        email.to.retain(|address| !maybe_reached.contains(address));
        Ok(NoticeEmailResult { recipients, open: email.to, attempts })
    }

    /// Sends the email through one provider. A process without the dispatch role may be unable to reach providers, so
    /// it first asks a dispatcher to send it.
    async fn send_through(&self, candidate: &Candidate, settings: &Settings, email: &NoticeEmail) -> Vec<CheckStep> {
        let sends_itself = settings.process.roles.has(Role::Dispatch) && candidate.adapter.is_some();
        if let Some((store, notifier)) = self.cluster.as_ref().filter(|_| candidate.is_in_use && !sends_itself) {
            let request = ProviderRequest::Notice(email.clone());
            if let Ok(Some(steps)) = ask_another_process(&store.checks, notifier, &candidate.name, &request).await {
                return steps;
            }
        }
        match &candidate.adapter {
            Some(adapter) => {
                let outbox = self.cluster.as_ref().map(|(store, _)| &store.outbox);
                send_notice(DirectSender::new(&**adapter, settings, outbox), settings, email, self.now()).await
            }
            None => vec![CheckStep::new(NOTICE_STEP, StepResult::Failed, "no other process has sent it")],
        }
    }

    async fn read_shared_state(&self) -> Result<SharedState, StoreError> {
        let Some((store, _)) = &self.cluster else { return Ok(SharedState::default()) };
        let mut states = BTreeMap::new();
        for status in store.cluster.provider_states().await? {
            let state = ProviderState { health: status.known, mode: status.mode, demotions: status.demotions };
            states.insert(status.provider.as_str().to_owned(), state);
        }
        let names: Vec<&str> = states.keys().map(String::as_str).collect();
        let records = store.checks.records(&names).await?;
        Ok(SharedState { states, records, in_use: store.cluster.providers_in_use().await? })
    }

    /// The providers of all chains, those of the default chain first.
    fn candidates(&self, settings: &Settings, email: &NoticeEmail, shared: &SharedState) -> Vec<Candidate> {
        let local_chains = settings.chains.get(DEFAULT_CHAIN).into_iter().chain(settings.chains.values());
        let mut names: Vec<&str> = local_chains.flat_map(config::Chain::providers).collect();
        let mut shared_providers: Vec<_> =
            shared.records.iter().filter(|(_, record)| !record.chains.is_empty()).collect();
        shared_providers.sort_by_key(|(_, record)| !record.chains.iter().any(|chain| chain == DEFAULT_CHAIN));
        names.extend(shared_providers.into_iter().map(|(name, _)| name.as_str()));
        let mut seen = BTreeSet::new();
        names.retain(|name| seen.insert(*name));
        names.into_iter().map(|name| self.candidate(name, settings, email, shared)).collect()
    }

    fn candidate(&self, name: &str, settings: &Settings, email: &NoticeEmail, shared: &SharedState) -> Candidate {
        let provider = ProviderName::new(name);
        let state = shared.states.get(name).cloned().or_else(|| self.registry.provider(&provider)).unwrap_or_default();
        let record = shared.records.get(name).cloned().unwrap_or_default();
        let mut limits = if record.limits.is_empty() {
            self.registry.limit_usage(&provider, self.now())
        } else {
            record.limits.clone()
        };
        // Each limit must have room for every recipient.
        for usage in &mut limits {
            usage.recipients += email.to.len().saturating_sub(1) as u64;
        }
        let from = settings.providers.get(name).and_then(|provider| provider.from.as_ref()).unwrap_or(&email.from);
        let rank = rank(&state, &record, &NoticeEmail { from: from.clone(), ..email.clone() }, self.now());
        let may_discard = settings.providers.get(name).is_none_or(config::Provider::may_discard_emails);
        // Without a stored check, use what this process knows.
        let discard_cause = EmailAddress::parse(from).ok().filter(|_| may_discard).and_then(|from| {
            match record.evidence.checked_at() {
                Some(_) => record.evidence.finding_for_address(&from),
                None => self.providers.discard_cause(&provider, &from),
            }
        });
        Candidate {
            name: name.to_owned(),
            availability: Availability::from_shared(state.mode, &state.health, &limits, rank, self.now()),
            discard_cause,
            adapter: self.providers.adapters().into_iter().find(|adapter| *adapter.name() == provider),
            is_in_use: shared.in_use.iter().any(|in_use| in_use == name),
        }
    }

    fn now(&self) -> OffsetDateTime {
        self.cluster.as_ref().map_or_else(OffsetDateTime::now_utc, |(store, _)| store.database.clock().now())
    }
}

impl NoticeEmailResult {
    /// Fails if no recipient was accepted. The error is logged, so it leaves out the providers' replies.
    pub(super) fn into_result(self) -> Result<(), String> {
        if self.open.len() == self.recipients {
            let providers: Vec<String> = self.attempts.into_iter().map(|(provider, _)| provider).collect();
            return Err(format!("no provider has accepted the email (asked: {})", providers.join(", ")));
        }
        if !self.open.is_empty() {
            let recipients = self.open.len();
            tracing::warn!(
                recipients,
                "a notice was not accepted for some of alerts.to; see `postrider problems --test`"
            );
        }
        Ok(())
    }

    /// The result of a test, including the providers' replies. Fails if any recipient was not accepted.
    pub(super) fn into_test_result(self) -> Result<String, String> {
        let attempts = self.attempts.iter().map(|(provider, reply)| format!("{provider}: {reply}"));
        let attempts = attempts.collect::<Vec<_>>().join("; ");
        if self.open.is_empty() {
            Ok(attempts)
        } else {
            Err(format!("not sent to {}. {attempts}", self.open.join(", ")))
        }
    }
}

/// The recipients that were not accepted. `steps` has the result for each recipient, in the same order.
fn open_recipients(recipients: &[String], steps: &[CheckStep]) -> Vec<String> {
    let is_accepted = |index: usize| steps.get(index).is_some_and(|step| step.result == StepResult::Passed);
    let open = recipients.iter().enumerate().filter(|(index, _)| !is_accepted(*index));
    open.map(|(_, address)| address.clone()).collect()
}

fn build_email(notice: &Notice, settings: &Settings) -> Option<NoticeEmail> {
    let installation = wording::Installation::from_settings(&settings.alerts);
    Some(NoticeEmail {
        from: settings.alerts.from.clone()?,
        to: settings.alerts.to.clone(),
        subject: wording::subject(notice, &installation),
        text: wording::email_text(notice, &installation),
    })
}

fn rank(state: &ProviderState, record: &ProviderRecord, email: &NoticeEmail, now: OffsetDateTime) -> Rank {
    let sender = domain_of(&email.from);
    let demotions =
        state.demotions.iter().filter(|demotion| email.to.iter().any(|to| demotion.covers(&sender, &domain_of(to))));
    record.evidence.shown_rank(&state.health, demotions.map(Demotion::strength).max(), now)
}

fn domain_of(address: &str) -> String {
    EmailAddress::parse(address).map(|address| address.domain().to_owned()).unwrap_or_default()
}

/// Returns the providers to try, best first. A notice also goes to a provider that is unavailable, unless it is off.
fn providers_to_try(mut candidates: Vec<Candidate>) -> Vec<Candidate> {
    if candidates.iter().any(|candidate| candidate.discard_cause != Some(HealthCause::SANDBOX)) {
        candidates.retain(|candidate| candidate.discard_cause != Some(HealthCause::SANDBOX));
    }
    candidates.retain(|Candidate { availability, adapter, is_in_use, .. }| {
        let is_off = availability.reason() == Some(&UnavailableReason::TurnedOff);
        !is_off && availability.rank != Rank::Demoted(DemotionStrength::Suspended) && (adapter.is_some() || *is_in_use)
    });
    candidates.sort_by_key(|Candidate { availability, discard_cause, .. }| {
        let reason = availability.reason();
        let rank = if reason.is_some() { availability.rank.max(Rank::Failing) } else { availability.rank };
        (discard_cause.is_some(), availability.is_at_plan_limit(), rank, reason == Some(&UnavailableReason::Draining))
    });
    candidates
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use postrider_shared_health::{DemotionReason, DemotionScope, OpenCircuit, Unavailable};

    use super::*;

    /// Each provider is described by a word, and named by its position.
    fn order(providers: &str) -> String {
        let candidates = providers.split(' ').enumerate().map(|(index, word)| {
            let (rank, reason) = match word {
                "failing" => (Rank::Failing, None),
                "slow" => (Rank::Demoted(DemotionStrength::Slow), None),
                "blocked" => (Rank::Demoted(DemotionStrength::Blocked), None),
                "suspended" => (Rank::Demoted(DemotionStrength::Suspended), None),
                "throttled" => (Rank::Working, Some(UnavailableReason::Throttled)),
                "limited" => (Rank::Working, Some(UnavailableReason::PlanLimit(config::LimitPeriod::Day))),
                "draining" => (Rank::Working, Some(UnavailableReason::Draining)),
                "off" => (Rank::Working, Some(UnavailableReason::TurnedOff)),
                _ => (Rank::Working, None),
            };
            let unavailable = reason.map(|reason| Unavailable::ends_at(OffsetDateTime::UNIX_EPOCH, reason));
            let (name, availability) = (index.to_string(), Availability { unavailable, rank });
            let discard_cause = match word {
                "sandbox" => Some(HealthCause::SANDBOX),
                "discarding" => Some(HealthCause::QUOTA_USED_UP),
                _ => None,
            };
            Candidate { name, availability, discard_cause, adapter: None, is_in_use: true }
        });
        providers_to_try(candidates.collect()).into_iter().map(|candidate| candidate.name).collect()
    }

    #[test]
    fn healthy_providers_come_first_and_one_that_is_off_is_never_asked() {
        assert_eq!(order("slow draining failing working working"), "34210");
        assert_eq!(order("limited blocked throttled working"), "3210");
        assert_eq!(order("off slow"), "1");
        assert_eq!(order("suspended blocked slow"), "21");
        assert_eq!(order("sandbox failing"), "1");
        assert_eq!(order("sandbox off"), "");
        assert_eq!(order("sandbox"), "0");
        assert_eq!(order("discarding off"), "0");
        assert_eq!(order("discarding failing"), "10");
    }

    #[test]
    fn a_demotion_counts_only_if_it_covers_a_recipient() {
        let now = OffsetDateTime::now_utc();
        let email = NoticeEmail {
            from: "postrider@example.com".to_owned(),
            to: vec!["ops@example.org".to_owned()],
            subject: String::new(),
            text: String::new(),
        };
        let rank = |state: &ProviderState| rank(state, &ProviderRecord::default(), &email, now);
        let demoted = Rank::Demoted(DemotionStrength::Slow);
        for (domain, expected) in
            [(None, demoted), (Some("example.org"), demoted), (Some("example.net"), Rank::Working)]
        {
            let scope = DemotionScope { recipient_domain: domain.map(str::to_owned), sender_domain: None };
            let demotions = vec![Demotion::new(scope, DemotionReason::Silent, now, Duration::ZERO)];
            assert_eq!(rank(&ProviderState { demotions, ..ProviderState::default() }), expected);
        }
        let mut state = ProviderState::default();
        state.health.circuit = Some(OpenCircuit { until: now + Duration::from_secs(5), reopened: 0 });
        assert_eq!(rank(&state), Rank::Failing);
    }

    #[test]
    fn a_sender_that_no_policy_allows_is_found_in_the_settings() {
        let mut settings = Settings::default();
        settings.policy.sender_domains = vec!["example.com".to_owned()];
        settings.policy.max_recipients = 1;
        settings.alerts.to = vec!["a@example.org".to_owned(), "b@example.org".to_owned()];
        settings.alerts.from = Some("postrider@example.com".to_owned());
        assert_eq!(email_warning(&settings), None);
        settings.alerts.from = Some("postrider@example.net".to_owned());
        assert!(email_warning(&settings).unwrap().contains("from: "));
    }
}
