//! A managed provider: an adapter together with its admission, which decides whether a call may start, and the tower
//! layers around each call. `layers.rs` shows the whole stack. All chains that name the provider share one instance.

pub(super) mod admission;
mod concurrency_limit;
mod health_log;
mod health_tracker;
mod layers;
mod line;
mod prefetch;
mod provider_refusals;
mod rate_limit;
mod rate_turns;
mod trial_pacing;
mod upload_limit;

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use postrider_config::{self as config, Reloadable};
use postrider_email::{
    delivery::{Attempt, ProviderName, Skip},
    message::Clock,
};
use postrider_monitoring::problem::{Problem, ProblemSource};
use postrider_provider::{Capabilities, Provider, SendRequest};
use postrider_shared_health::{
    DemotionStrength, ProviderMode, Rank, registry::ProviderRegistry, undelivered::UndeliveredAddresses,
};
use time::OffsetDateTime;
use tokio::time::Instant;
use tower::ServiceExt;

use self::health_tracker::TrackerContext;
use self::{
    admission::{Admission, Permits},
    health_tracker::HealthTracker,
    layers::{Call, ProviderStack},
    trial_pacing::TrialPacing,
};
use crate::call_context::CallContext;

/// The first process probes this much earlier than the others, so that they learn of its result and need not probe.
const PROBE_LEAD: time::Duration = time::Duration::seconds(30);

/// All providers with their admission and layers, by name. Clones share them, so every clone sees a reload.
///
/// A provider in several chains has the same circuit, cooldowns and limits in all of them.
#[derive(Clone)]
pub struct ManagedProviders {
    pub(super) providers: Reloadable<BTreeMap<ProviderName, Arc<ManagedProvider>>>,
    pub(super) context: TrackerContext,
    pub undelivered: UndeliveredAddresses,
}

/// A provider as this process uses it.
pub struct ProviderInUse {
    pub adapter: Arc<dyn Provider>,
    pub settings: Arc<config::Provider>,
    /// When this process began to use the adapter.
    pub since: Instant,
}

impl ManagedProviders {
    /// Sets up admission and layers for each provider.
    pub fn new(
        providers: impl IntoIterator<Item = (Arc<dyn Provider>, config::Provider)>,
        registry: &ProviderRegistry,
        clock: &Clock,
    ) -> Self {
        Self::with_jitter(providers, registry, clock, rand::random())
    }

    /// Like [`new`](Self::new). `random`, from 0 to 1, determines the jitter of cooldowns.
    pub fn with_jitter(
        providers: impl IntoIterator<Item = (Arc<dyn Provider>, config::Provider)>,
        registry: &ProviderRegistry,
        clock: &Clock,
        random: f64,
    ) -> Self {
        let context =
            TrackerContext { registry: registry.clone(), clock: clock.clone(), changed: Arc::default(), random };
        let mut by_name = BTreeMap::new();
        for (adapter, settings) in providers {
            let provider = ManagedProvider::new(adapter, settings, ProviderMode::On, &context);
            by_name.insert(provider.name().clone(), Arc::new(provider));
        }
        Self { providers: Reloadable::new(by_name), context, undelivered: UndeliveredAddresses::default() }
    }

    /// The current adapters, for calls that send no email and so need no admission. A reload keeps the `Arc` of a
    /// provider whose settings did not change.
    pub fn adapters(&self) -> Vec<Arc<dyn Provider>> {
        self.providers.get().values().map(|provider| provider.adapter.clone()).collect()
    }

    /// The current adapters, each with its settings and the time when this process began to use it.
    pub fn in_use(&self) -> Vec<ProviderInUse> {
        let mut in_use = Vec::new();
        for provider in self.providers.get().values() {
            in_use.push(ProviderInUse {
                adapter: provider.adapter.clone(),
                settings: provider.settings.clone(),
                since: provider.created_at,
            });
        }
        in_use
    }

    pub(super) fn get(&self, name: &ProviderName) -> Option<Arc<ManagedProvider>> {
        self.providers.get().get(name).cloned()
    }

    /// Finds the provider that uses this adapter; `None` if a reload has replaced the adapter.
    pub(super) fn with_adapter(&self, adapter: &Arc<dyn Provider>) -> Option<Arc<ManagedProvider>> {
        self.get(adapter.name()).filter(|provider| Arc::ptr_eq(&provider.adapter, adapter))
    }
}

impl ProblemSource for ManagedProviders {
    fn problems(&self, now: OffsetDateTime) -> Vec<Problem> {
        let mut problems = Vec::new();
        for (name, provider) in self.providers.get().iter() {
            problems.extend(provider.health.read(|health| health.problems(name, now)).into_iter().flatten());
        }
        problems
    }
}

pub(super) struct ManagedProvider {
    pub(super) adapter: Arc<dyn Provider>,
    pub(super) admission: Admission,
    pub(super) health: HealthTracker,
    pub(super) settings: Arc<config::Provider>,
    /// The hash of the settings that identify its account.
    pub(super) account_hash: [u8; 32],
    created_at: Instant,
    stack: ProviderStack,
    pub(super) call_count: AtomicU64,
    pub(super) trial_pacing: TrialPacing,
}

impl ManagedProvider {
    /// `mode` applies until the shared status is merged.
    pub(super) fn new(
        provider: Arc<dyn Provider>,
        settings: config::Provider,
        mode: ProviderMode,
        context: &TrackerContext,
    ) -> Self {
        let settings = Arc::new(settings);
        let health = HealthTracker::new(provider.name().clone(), settings.clone(), mode, context.clone());
        let admission = Admission::new(provider.name(), health, &settings, context);
        Self::with_admission(provider, settings, admission)
    }

    /// Its rank for an email. `by_health` is the rank of its [view](HealthTracker::view), and `demotion` the strongest
    /// one that covers the email.
    pub(super) fn rank(&self, by_health: Rank, demotion: Option<DemotionStrength>) -> Rank {
        let by_slots = if self.admission.is_stuck() { Rank::Failing } else { Rank::Working };
        demotion.map_or(by_health.max(by_slots), Rank::Demoted)
    }

    /// Creates the successor of this provider for a reloaded adapter and settings, and retires this one.
    pub(super) fn replace_with(&self, provider: Arc<dyn Provider>, settings: config::Provider) -> Self {
        self.retire();
        let settings = Arc::new(settings);
        let admission = self.admission.successor(self.health.successor(settings.clone()), &settings);
        Self::with_admission(provider, settings, admission)
    }

    /// Retires the provider after a reload. Rounds in progress still use it, but it stops publishing and logging health
    /// changes under its name.
    pub(super) fn retire(&self) {
        self.health.retire();
        self.adapter.retire();
    }

    fn with_admission(provider: Arc<dyn Provider>, settings: Arc<config::Provider>, admission: Admission) -> Self {
        Self {
            stack: ProviderStack::new(layers::stack(provider.clone(), &admission)),
            health: admission.health.clone(),
            admission,
            account_hash: config::AccountFingerprint::from_provider(&settings).identity,
            settings,
            created_at: Instant::now(),
            call_count: AtomicU64::new(0),
            trial_pacing: TrialPacing::default(),
            adapter: provider,
        }
    }

    pub(super) fn name(&self) -> &ProviderName {
        self.adapter.name()
    }

    pub(super) fn capabilities(&self) -> &Capabilities {
        self.adapter.capabilities()
    }

    /// Whether the provider admits a call at the moment, leaving aside misconfigured sender domains.
    pub(super) fn is_ready(&self) -> bool {
        self.admission.admits(CallContext::ANY_MESSAGE).is_ok()
    }

    /// Whether this process may probe a gateway that answers with JSON of its own.
    pub(super) fn is_due_for_gateway_probe(&self) -> bool {
        let now = self.now();
        let due_at = self.health.read(|health| health.evidence().gateway_probe_due_at(now));
        due_at.is_some_and(|at| at + PROBE_LEAD <= now || (at <= now && self.admission.concurrency.share().is_first()))
    }

    pub(super) fn senders_repaired_at(&self) -> Option<OffsetDateTime> {
        self.health.read(|health| health.senders_repaired_at())
    }

    /// Makes one attempt. `skipped` are the providers skipped since the last attempt.
    pub(super) async fn send(
        &self,
        permits: Permits,
        request: SendRequest,
        skipped: Vec<Skip>,
        cut_after: Option<Duration>,
    ) -> Attempt {
        self.call_count.fetch_add(1, Ordering::Relaxed);
        let Ok(attempt) = self.stack.clone().oneshot(Call { permits, request, skipped, cut_after }).await;
        attempt
    }

    /// The database's time.
    pub(super) fn now(&self) -> OffsetDateTime {
        self.admission.context.clock.now()
    }

    /// Converts an instant of this process to database time.
    pub(super) fn database_time(&self, instant: Instant) -> OffsetDateTime {
        self.now() + instant.saturating_duration_since(Instant::now())
    }
}
