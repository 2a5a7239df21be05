//! Mock providers and other support for the tests of the chain. Nothing here uses a network, so tests can pause time.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use postrider_config as config;
use postrider_email::{
    delivery::{
        Attempt, BlockReason, Check, CheckStep, CopyLimit, DeliveryState, Outcome, OutcomeClass, OutcomeScope,
        ProviderName, ProviderSignal, RetryPolicy, Round, StepResult, Verdict,
    },
    message::{
        Attachment, ClientId, Clock, Email, EmailAddress, Mailbox, Message, Origin, Original, RecipientIndex,
        Requirement,
    },
};
use postrider_provider::{Capabilities, Provider, SendRequest};
use postrider_shared_health::{
    CircuitState, DemotionScope, LimitCharge, LimitCount, LimitUsage, ProviderMode, ProviderStatus, SharedHealth,
    registry::ProviderRegistry, with_cause,
};
use time::OffsetDateTime;
use tokio::time::{Instant, sleep};
use tower::ServiceExt;

use super::{
    AttemptLog, BlockState, Chain, ChainCapacity, DemotionPolicy, EarlierRounds, ManagedProviders, MessageTimes, Offer,
    Proceed, SharedCounts,
};

pub(crate) fn first_ready(chain: &Chain) -> Option<ProviderName> {
    match chain.readiness() {
        ChainCapacity::Ready(ready) => Some(ready.provider),
        ChainCapacity::UnavailableUntil(_) => None,
    }
}

/// What a mock does with the next call. By default it accepts.
#[derive(Clone, Debug)]
pub(crate) enum MockAnswer {
    /// The same answer for every recipient, after a delay.
    Answer(OutcomeClass, ProviderSignal, Duration),
    /// One answer for each recipient, from a healthy provider.
    Each(Vec<OutcomeClass>),
    /// Exactly this outcome, whatever the recipients are.
    Exactly(Outcome),
    Panic,
    Hang,
}

pub(crate) fn answer(class: OutcomeClass, signal: ProviderSignal) -> MockAnswer {
    MockAnswer::Answer(class, signal, Duration::ZERO)
}

pub(crate) fn accept() -> MockAnswer {
    answer(OutcomeClass::Accepted, ProviderSignal::Healthy)
}

/// An answer that accepts the email after `seconds` seconds.
pub(crate) fn takes(seconds: u64) -> MockAnswer {
    MockAnswer::Answer(OutcomeClass::Accepted, ProviderSignal::Healthy, Duration::from_secs(seconds))
}

pub(crate) fn down() -> MockAnswer {
    answer(OutcomeClass::Unavailable, ProviderSignal::Failing { retry_after: None })
}

/// A provider that answers as the test says, and records its calls.
pub(crate) struct MockProvider {
    name: ProviderName,
    capabilities: Capabilities,
    answers: Mutex<VecDeque<MockAnswer>>,
    calls: Mutex<Vec<SendRequest>>,
    /// The answers to the next checks, in order. When they run out, checks are inconclusive.
    account_answers: Mutex<VecDeque<ProviderSignal>>,
    account_checks: AtomicUsize,
}

impl MockProvider {
    pub(crate) fn new(name: &str) -> Self {
        Self {
            name: ProviderName::new(name),
            capabilities: Capabilities::unlimited(),
            answers: Mutex::default(),
            calls: Mutex::default(),
            account_answers: Mutex::default(),
            account_checks: AtomicUsize::new(0),
        }
    }

    pub(crate) fn for_one_recipient(name: &str) -> Self {
        Self::new(name).with(|capabilities| capabilities.max_recipients = Some(1))
    }

    pub(crate) fn with(mut self, change: impl FnOnce(&mut Capabilities)) -> Self {
        change(&mut self.capabilities);
        self
    }

    pub(crate) fn with_account_checks(self, answers: impl IntoIterator<Item = ProviderSignal>) -> Self {
        Self { account_answers: Mutex::new(answers.into_iter().collect()), ..self }
    }

    pub(crate) fn account_checks(&self) -> usize {
        self.account_checks.load(Ordering::Relaxed)
    }

    pub(crate) fn will(&self, answers: impl IntoIterator<Item = MockAnswer>) {
        self.answers.lock().extend(answers);
    }

    pub(crate) fn calls(&self) -> usize {
        self.calls.lock().len()
    }

    pub(crate) fn offered(&self) -> Vec<Vec<u16>> {
        self.calls.lock().iter().map(|call| call.recipients.iter().map(|r| r.0).collect()).collect()
    }

    pub(crate) fn last_call(&self) -> Option<SendRequest> {
        self.calls.lock().last().cloned()
    }

    pub(crate) fn traceparents(&self) -> Vec<String> {
        self.calls.lock().iter().map(|call| call.traceparent.clone()).collect()
    }
}

impl Provider for MockProvider {
    fn name(&self) -> &ProviderName {
        &self.name
    }

    fn capabilities(&self) -> &Capabilities {
        &self.capabilities
    }

    fn check(&self) -> BoxFuture<'_, Check> {
        Box::pin(async move {
            self.account_checks.fetch_add(1, Ordering::Relaxed);
            let signal = self.account_answers.lock().pop_front().unwrap_or(ProviderSignal::Neutral);
            let result = match signal {
                ProviderSignal::Healthy => StepResult::Passed,
                ProviderSignal::Misconfigured | ProviderSignal::Failing { .. } => StepResult::Failed,
                _ => StepResult::Inconclusive,
            };
            Check {
                steps: vec![CheckStep::new("login", result, "")],
                signal,
                cause: None,
                backoff: None,
                domains: postrider_email::delivery::SenderDomains::default(),
                accepts_anyway: false,
            }
        })
    }

    fn send(&self, request: SendRequest) -> BoxFuture<'_, Outcome> {
        let answer = self.answers.lock().pop_front().unwrap_or_else(accept);
        let recipients = request.recipients.clone();
        self.calls.lock().push(request);
        Box::pin(async move {
            match answer {
                MockAnswer::Answer(class, signal, after) => {
                    sleep(after).await;
                    Outcome::uniform(&recipients, &verdict(class), signal)
                }
                MockAnswer::Each(classes) => Outcome {
                    verdicts: recipients.into_iter().zip(classes.into_iter().map(verdict)).collect(),
                    provider_message_id: None,
                    signal: ProviderSignal::Healthy,
                    cause: None,
                },
                MockAnswer::Exactly(outcome) => outcome,
                MockAnswer::Panic => panic!("the mock panics"),
                MockAnswer::Hang => std::future::pending().await,
            }
        })
    }
}

pub(crate) fn verdict(class: OutcomeClass) -> Verdict {
    Verdict::new(class, OutcomeScope::Provider, "", "")
}

/// Low limits that tests can reach: the circuit opens at two failures in four calls, for 10 s.
pub(crate) fn settings() -> config::Provider {
    let relay = config::SmtpProvider::new("mail.example.org");
    let mut settings = config::Provider::new(config::ProviderKind::Smtp(relay));
    // The cooldowns after throttling, and after a misconfigured account or a used-up quota.
    settings.throttle_rest = Duration::from_secs(7);
    settings.account_rest = Some(Duration::from_secs(300));
    settings.breaker = breaker_settings();
    settings
}

pub(crate) fn breaker_settings() -> config::Breaker {
    config::Breaker {
        failure_ratio: 0.5,
        window: Duration::from_secs(30),
        min_calls: 4,
        consecutive_failures: 100,
        slow_call: Some(Duration::from_secs(20)),
        open_for: Duration::from_secs(10),
        open_longest: Some(Duration::from_secs(60)),
        probes: 2,
    }
}

/// A chain named `default`, with its mocks.
pub(crate) struct TestChain {
    pub(crate) chain: Chain,
    pub(crate) providers: ManagedProviders,
    mocks: BTreeMap<String, Arc<MockProvider>>,
}

impl TestChain {
    pub(crate) fn new(mocks: impl IntoIterator<Item = MockProvider>) -> Self {
        Self::with_settings(mocks.into_iter().map(|mock| (mock, settings())))
    }

    pub(crate) fn with_names<const N: usize>(names: [&str; N]) -> Self {
        Self::new(names.map(MockProvider::new))
    }

    pub(crate) fn with_settings(mocks: impl IntoIterator<Item = (MockProvider, config::Provider)>) -> Self {
        let registry = ProviderRegistry::default();
        let mocks: Vec<_> = mocks.into_iter().map(|(mock, settings)| (Arc::new(mock), settings)).collect();
        let order: config::Chain = mocks.iter().map(|(mock, _)| mock.name.as_str()).collect();
        let adapters = mocks.iter().map(|(mock, settings)| (mock.clone() as Arc<dyn Provider>, settings.clone()));
        let providers = ManagedProviders::with_jitter(adapters, &registry, &Clock::default(), 0.0);
        let chain = Chain::new("default", &order, &providers).unwrap();
        let mocks = mocks.into_iter().map(|(mock, _)| (mock.name.to_string(), mock)).collect();
        Self { chain, providers, mocks }
    }

    pub(crate) fn mock(&self, name: &str) -> &MockProvider {
        &self.mocks[name]
    }

    pub(crate) async fn send(&self, offer: Offer) -> Round {
        let Ok(round): Result<Round, _> = self.chain.clone().oneshot(offer).await;
        round
    }

    /// Sends messages one after another.
    pub(crate) async fn send_many(&self, messages: usize) {
        for _ in 0..messages {
            self.send(offer(1)).await;
        }
    }

    /// Opens a provider's circuit by making four sends fail.
    pub(crate) async fn open_circuit(&self, provider: &str) {
        self.mock(provider).will(vec![down(); 4]);
        self.send_many(4).await;
        assert_eq!(self.circuit(provider), CircuitState::Open);
    }

    pub(crate) fn circuit(&self, provider: &str) -> CircuitState {
        let state = self.providers.context.registry.provider(&ProviderName::new(provider)).unwrap();
        state.health.circuit_state(OffsetDateTime::now_utc())
    }

    /// Changes a provider's mode, as if an operator had set it and this process had read it from the database.
    /// `version` counts the changes to the shared status, and must be higher than in the last call.
    pub(crate) fn set_mode(&self, provider: &str, mode: ProviderMode, version: i64) {
        self.providers.merge(ProviderStatus { mode, ..shared(provider, SharedHealth::default(), version) });
    }

    pub(crate) fn check_block(&self, reason: &BlockReason) -> BlockState {
        self.chain.check_block(reason, DEMOTION_POLICY)
    }

    pub(crate) fn waiting_for(&self) -> Option<String> {
        self.providers.context.registry.waiting_for("default", OffsetDateTime::now_utc())
    }
}

/// The status of a provider that is turned on, as processes share it through the database.
pub(crate) fn shared(provider: &str, known: SharedHealth, version: i64) -> ProviderStatus {
    ProviderStatus {
        provider: ProviderName::new(provider),
        kind: "http".into(),
        mode: ProviderMode::On,
        known,
        version,
        reenabled_at_version: 0,
        demotions: Vec::new(),
    }
}

/// An attempt log that records each call to it as a line of text.
#[derive(Default)]
pub(crate) struct MockAttemptLog {
    steps: Mutex<Vec<String>>,
    stop_before: Option<&'static str>,
    grants_trials: bool,
    /// The count of all providers and periods, in place of the database.
    pub(crate) limit_count: Mutex<u64>,
}

impl MockAttemptLog {
    pub(crate) fn stopping_before(provider: &'static str) -> Self {
        Self { stop_before: Some(provider), ..Self::default() }
    }

    pub(crate) fn granting_trials() -> Self {
        Self { grants_trials: true, ..Self::default() }
    }

    /// The recorded lines. The line before an attempt reads `providers tried / open recipients / next provider`.
    pub(crate) fn steps(&self) -> Vec<String> {
        self.steps.lock().clone()
    }
}

impl AttemptLog for MockAttemptLog {
    fn before_attempt<'a>(
        &'a self,
        finished: &'a [Attempt],
        open: &'a [RecipientIndex],
        next: &'a ProviderName,
    ) -> BoxFuture<'a, Proceed> {
        let finished: Vec<_> = finished.iter().map(|attempt| attempt.provider.as_ref().unwrap().as_str()).collect();
        let open: Vec<_> = open.iter().map(|recipient| recipient.0.to_string()).collect();
        self.steps.lock().push(format!("{} / {} / {next}", finished.join(","), open.join(",")));
        let stop = self.stop_before == Some(next.as_str());
        Box::pin(async move { if stop { Proceed::Stop } else { Proceed::Continue } })
    }

    fn after_attempt(&self, finished: &[Attempt]) {
        let last = finished.last().unwrap();
        self.steps.lock().push(format!("{} answered", last.provider.as_ref().unwrap()));
    }
}

impl SharedCounts for MockAttemptLog {
    fn claim_trial<'a>(&'a self, provider: &'a ProviderName, _: &'a DemotionScope) -> BoxFuture<'a, bool> {
        self.steps.lock().push(format!("trial of {provider}"));
        Box::pin(std::future::ready(self.grants_trials))
    }

    fn charge_limits<'a>(&'a self, _: &'a ProviderName, charge: LimitCharge) -> BoxFuture<'a, Option<LimitCount>> {
        let mut count = self.limit_count.lock();
        let is_granted = charge.max.iter().all(|(_, max)| *count + charge.recipients <= max);
        if is_granted {
            *count += charge.recipients;
        }
        let count = LimitCount {
            granted_at: is_granted.then(OffsetDateTime::now_utc),
            usage: usage_until_midnight(charge, *count),
        };
        Box::pin(std::future::ready(Some(count)))
    }

    fn refund_limits<'a>(
        &'a self,
        _: &'a ProviderName,
        unsent: LimitCharge,
        _: OffsetDateTime,
    ) -> BoxFuture<'a, Option<Vec<LimitUsage>>> {
        let mut count = self.limit_count.lock();
        *count -= unsent.recipients;
        Box::pin(std::future::ready(Some(usage_until_midnight(unsent, *count))))
    }
}

/// The usage if all periods end with this day.
fn usage_until_midnight(charge: LimitCharge, recipients: u64) -> Vec<LimitUsage> {
    let resets_at = OffsetDateTime::now_utc().date().midnight().assume_utc() + time::Duration::DAY;
    charge.limits.iter().map(|(period, limit)| LimitUsage { period, limit, recipients, resets_at }).collect()
}

pub(crate) const DEMOTION_POLICY: DemotionPolicy =
    DemotionPolicy { slow_after: Duration::from_secs(300), has_test_emails: false, send_slots: 128 };

/// An offer of a message to this many recipients.
pub(crate) fn offer(recipients: u16) -> Offer {
    offer_of(message(recipients))
}

/// An offer of a message whose wait for a better provider is over.
pub(crate) fn having_waited(offer: Offer) -> Offer {
    Offer { times: MessageTimes { wait_ends_at: Some(OffsetDateTime::UNIX_EPOCH), ..offer.times }, ..offer }
}

pub(crate) fn offer_of(message: Message) -> Offer {
    let policy = RetryPolicy::from(&config::Retry::default());
    let state = DeliveryState::new(None, message.accepted_at + policy.longest_wait, message.unknown_outcome);
    Offer {
        open: message.email.recipients().map(|(recipient, _)| recipient).collect(),
        times: MessageTimes { due_since: message.accepted_at, expire_at: None, wait_ends_at: None },
        message: Arc::new(message),
        earlier: EarlierRounds::default(),
        copy_limit: CopyLimit::new(&state, &policy),
        may_hand_over: false,
        demotion_policy: DEMOTION_POLICY,
        deadline: Instant::now() + Duration::from_secs(3600),
        attempt_log: Arc::new(MockAttemptLog::default()),
        shared_counts: Arc::new(MockAttemptLog::default()),
    }
}

impl Offer {
    pub(crate) fn with_log(self, log: Arc<MockAttemptLog>) -> Self {
        Self { attempt_log: log.clone(), shared_counts: log, ..self }
    }

    pub(crate) fn first_at(mut self, provider: &str) -> Self {
        self.earlier.try_first = Some(ProviderName::new(provider));
        self
    }

    pub(crate) fn last_at(mut self, provider: &str) -> Self {
        self.earlier.try_last = Some(ProviderName::new(provider));
        self
    }

    pub(crate) fn only_at(mut self, provider: &str) -> Self {
        self.earlier.only_first = true;
        self.first_at(provider)
    }
}

pub(crate) fn message(recipients: u16) -> Message {
    let to = (0..recipients).map(|n| mailbox(&format!("reader{n}@example.net"))).collect();
    let email = Email {
        subject: "Your order".into(),
        text: Some("It is on its way.".into()),
        ..Email::new(mailbox("shop@example.org"), to)
    };
    let message = Message::new(ClientId::new("shop"), OffsetDateTime::now_utc(), email);
    Message { correlation_id: "order-1".into(), ..message }
}

/// A MIME email to one recipient, with an original in ASCII.
pub(crate) fn mime_message(mime: &'static [u8]) -> Message {
    let (mime, requirement) = (Bytes::from_static(mime), Requirement::SevenBit);
    let original = Original { mime, requirement, mail_from: None, other_addresses: Vec::new(), filenames: Vec::new() };
    let mut message = message(1);
    (message.email.text, message.email.origin) = (None, Origin::Mime(Box::new(original)));
    message
}

pub(crate) fn mailbox(address: &str) -> Mailbox {
    Mailbox { name: None, address: EmailAddress::parse(address).unwrap() }
}

pub(crate) fn attachment(bytes: usize, content_id: Option<&str>) -> Attachment {
    Attachment {
        filename: "invoice.pdf".into(),
        content_type: "application/pdf".into(),
        content: Bytes::from(vec![0; bytes]),
        content_id: content_id.map(str::to_owned),
    }
}

/// The round in short: attempts as `a:UNAVAILABLE b:ACCEPTED`, then skipped providers as `c(circuit is open)`.
pub(crate) fn summary(round: &Round) -> String {
    let attempts = round.attempts.iter().map(|attempt| {
        let classes: Vec<_> = attempt.outcome.verdicts.iter().map(|(_, verdict)| verdict.class.as_str()).collect();
        format!("{}:{}", attempt.provider.as_ref().unwrap(), classes.join(","))
    });
    let skipped = round
        .skipped
        .iter()
        .map(|skip| format!("{}({})", skip.provider, with_cause(&skip.reason, skip.cause.as_ref())));
    attempts.chain(skipped).collect::<Vec<_>>().join(" ")
}
