//! All that a crash ends: the providers' health in memory, the rounds and the periodic jobs.

use std::{sync::Arc, time::Duration};

use parking_lot::Mutex;
use postrider_chain::{Chain, Chains, ManagedProviders};
use postrider_config::{self as config, HttpProvider, ProviderKind, Settings};
use postrider_dispatch::BlockReasonTracker;
use postrider_email::message::Clock;
use postrider_provider::Provider;
use postrider_shared_health::registry::ProviderRegistry;
use tokio::{sync::Notify, task::JoinSet};

use super::{
    history::{HOUR, History, MINUTE},
    provider::Adapter,
    records::{Records, Row},
    round::{Ending, RoundLog},
};

pub struct Process {
    pub settings: Settings,
    pub records: Arc<Records>,
    pub chains: Chains,
    pub block_reasons: BlockReasonTracker,
    /// Each returns the index of its email.
    pub rounds: JoinSet<(usize, Arc<RoundLog>, Ending)>,
    _jobs: JoinSet<()>,
}

impl Process {
    pub fn start(
        history: &History,
        adapters: &[Arc<Adapter>],
        rows: Arc<[Mutex<Row>]>,
        clock: Clock,
        jitter: f64,
    ) -> Self {
        let configured = adapters.iter().zip(&history.providers).map(|(adapter, account)| {
            let url = format!("http://127.0.0.1:1/{}", adapter.state.lock().account);
            let defaults = config::Provider::new(ProviderKind::Http(HttpProvider::new(&url)));
            (
                adapter.clone() as Arc<dyn Provider>,
                config::Provider { limits: account.limits, rate_per_second: account.rate, ..defaults },
            )
        });
        let providers = ManagedProviders::with_jitter(configured.clone(), &ProviderRegistry::default(), &clock, jitter);
        let settings = Settings {
            chains: [("default".to_owned(), chain_settings(history, adapters))].into(),
            providers: configured.clone().map(|(adapter, settings)| (adapter.name().to_string(), settings)).collect(),
            ..Settings::default()
        };
        let chain = Chain::new("default", &settings.chains["default"], &providers).unwrap();
        let records = Arc::new(Records {
            adapters: configured.collect(),
            accounts: history.providers.clone(),
            rows,
            changed: Notify::new(),
            crash: Notify::new(),
            providers,
            clock,
        });
        let mut jobs = JoinSet::new();
        for index in 0..adapters.len() {
            let times: Vec<Duration> = history.emails.iter().map(|email| email.at).collect();
            let is_quiet = move |now: Duration| times.iter().all(|at| now + 10 * MINUTE < *at || *at + 3 * HOUR < now);
            jobs.spawn(records.clone().maintain(index, is_quiet));
        }
        let chains = Chains::from([("default".to_owned(), chain)]);
        Self { settings, records, chains, block_reasons: Default::default(), rounds: JoinSet::new(), _jobs: jobs }
    }

    pub fn chain(&self) -> &Chain {
        &self.chains["default"]
    }
}

fn chain_settings(history: &History, adapters: &[Arc<Adapter>]) -> config::Chain {
    let weights = adapters.iter().zip(&history.providers).map(|(one, account)| (one.name().as_str(), account.weight));
    let shared = config::Position::new(weights.clone().filter_map(|(name, weight)| Some((name, weight?))));
    let others = weights.filter(|(_, weight)| weight.is_none()).map(|(name, _)| config::Position::new([(name, 1)]));
    config::Chain::new([shared].into_iter().chain(others).collect())
}
