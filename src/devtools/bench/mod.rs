//! Measures how fast Postrider is on this machine.
//!
//! A *scenario* is one benchmark, and a *case* is one variant of it, which becomes a row of the report. Many cases are
//! compared with a *baseline*: the same work done without Postrider, measured in the same run. A *goal* is a limit that
//! a measured value should meet. A missed goal is shown in the report, and is not an error.
//!
//! Unless a case says otherwise, the load, Postrider and the test providers run in one process next to a Postgres of
//! their own. They share the CPU cores, and so do the baselines. Each scenario has its own schemas, which are dropped
//! afterwards. An interrupted run on a database that the user supplied leaves its last schemas, `postrider_bench_…`,
//! behind.

mod baseline;
mod cpu;
mod database;
mod events;
mod figures;
mod grpc;
mod load;
mod mail;
mod provider;
mod report;
mod scenario;
mod service;
mod source;
mod testbed;

use std::{fmt::Display, path::PathBuf, thread, time::Duration};

use postrider_app::StartError;
use postrider_primitives::boxed;
use postrider_store::StoreError;
use secrecy::SecretString;
use tokio::task::JoinError;

use crate::sandbox::{Inbox, SandboxError, inbox::InboxLimits};
pub use report::{BenchReport, ReportRow};
pub(crate) use report::{Figure, Unit};
pub use scenario::{SCENARIOS, Scenario};
use testbed::Testbed;

/// The log target under which sqlx logs each SQL statement, at level `debug`.
const STATEMENT_TARGET: &str = "sqlx::query";

/// A callback that receives each progress line.
pub type ProgressCallback = dyn Fn(&str) + Send + Sync;

/// The scenarios to run, and the database and program that they use.
pub struct Options {
    /// The scenarios, in the order to run them.
    pub scenarios: Vec<&'static Scenario>,
    /// The load and the duration of the scenarios.
    pub scale: Scale,
    /// A database to use, in separate schemas; without one a private Postgres is started.
    pub database_url: Option<SecretString>,
    /// The path of the `postrider` executable, for scenarios that measure a separate process.
    pub program: PathBuf,
}

/// The size of the measurements.
#[derive(Clone, Debug, PartialEq)]
pub struct Scale {
    /// Messages per measurement.
    pub messages: u64,
    /// Concurrent callers.
    pub callers: usize,
    /// How many times each rate is measured. The median is reported.
    pub runs: u32,
    /// Calls per second while a provider fails.
    pub failover_rate: f64,
    /// How long the load lasts before, and after, a provider fails.
    pub failover_phase: Duration,
    /// The timeout for a provider that stopped answering.
    pub provider_timeout: Duration,
    /// The retry backoff after an unknown outcome.
    pub retry_delay: Duration,
    /// The window over which the circuit breaker counts.
    pub breaker_window: Duration,
    /// How long an idle process is observed. The scenario `ordinary` measures each case for half as long.
    pub idle_duration: Duration,
    /// How many messages wait while a claim is timed (scenario `backlog`). The time is compared with that of a claim
    /// among at most 20,000 waiting messages.
    pub backlog: u64,
    /// How many claims are timed.
    pub claims: u32,
    /// How long another transaction stays open under load (scenario `held`).
    pub open_transaction_duration: Duration,
    /// The scenario `retention` removes one day's messages whose retention has passed. This is their number.
    pub expired_messages: u64,
    /// In the scenario `retention`, how long the load lasts before the removal begins. During the removal, a
    /// transaction that has read every table stays open for the same time.
    pub retention_phase: Duration,
    /// The backlog of one client while another sends single messages (scenario `fairness`).
    pub fairness_backlog: u64,
    /// How many messages the scenarios `fairness` and `sql-intake` send one at a time, to measure their latency.
    pub single_messages: u64,
    /// How many messages with a large attachment the scenario `large` sends.
    pub large_messages: u64,
    /// How many stored messages the scenarios `events` and `search` generate.
    pub stored_messages: u64,
    /// Delivery events per second.
    pub event_rate: f64,
    /// In the scenario `events`, how long each steady load lasts, with delivery events or without.
    pub event_phase: Duration,
}

impl Scale {
    /// For reliable figures: takes about half an hour.
    pub fn full() -> Self {
        Self {
            messages: 20_000,
            callers: 64,
            runs: 3,
            failover_rate: 200.0,
            failover_phase: Duration::from_secs(10),
            provider_timeout: Duration::from_secs(2),
            retry_delay: Duration::from_secs(2),
            breaker_window: Duration::from_secs(30),
            idle_duration: Duration::from_secs(60),
            backlog: 3_000_000,
            claims: 200,
            open_transaction_duration: Duration::from_secs(60),
            expired_messages: 1_000_000,
            retention_phase: Duration::from_secs(20),
            fairness_backlog: 100_000,
            single_messages: 150,
            large_messages: 500,
            stored_messages: 10_000_000,
            event_rate: 10_000.0,
            event_phase: Duration::from_secs(5),
        }
    }

    /// For a first impression: takes less than five minutes.
    pub fn quick() -> Self {
        Self {
            messages: 1_000,
            failover_phase: Duration::from_secs(2),
            provider_timeout: Duration::from_secs(1),
            retry_delay: Duration::from_secs(1),
            breaker_window: Duration::from_secs(5),
            idle_duration: Duration::from_secs(6),
            backlog: 200_000,
            claims: 60,
            open_transaction_duration: Duration::from_secs(4),
            expired_messages: 100_000,
            retention_phase: Duration::from_secs(4),
            fairness_backlog: 30_000,
            single_messages: 40,
            large_messages: 20,
            stored_messages: 100_000,
            event_phase: Duration::from_secs(1),
            ..Self::full()
        }
    }
}

/// Runs the scenarios one after the other. A failed scenario is a row of the report.
///
/// # Errors
///
/// When there is no database to run on.
#[boxed(?Send)]
pub async fn run(options: &Options, progress: &ProgressCallback) -> Result<BenchReport, BenchError> {
    let testbed = Testbed::new(options, progress).await?;
    let mut report = BenchReport { conditions: conditions(options), rows: Vec::new() };
    let version = testbed.schema(&Inbox::new(InboxLimits::COUNTS)).await?.server_version().await?;
    report.conditions.push(format!("Postgres {version}"));
    testbed.remove_schemas().await?;
    for scenario in &options.scenarios {
        match testbed.run(scenario.name, scenario.about, (scenario.run)(&testbed)).await {
            Ok(rows) => report.rows.extend(rows),
            Err(error) => {
                let failure = Some(error.to_string());
                report.rows.push(ReportRow { name: scenario.name, failure, ..Default::default() });
            }
        }
    }
    Ok(report)
}

/// The conditions that the figures depend on.
fn conditions(options: &Options) -> Vec<String> {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    let build = if cfg!(debug_assertions) { "debug build: its figures are meaningless" } else { "release build" };
    let postgres = match options.database_url {
        Some(_) => "a given Postgres",
        None => "a private Postgres with fsync",
    };
    let scale = &options.scale;
    vec![
        format!("{cores} cores"),
        build.to_owned(),
        format!("{} messages per measurement, median of {}", scale.messages, scale.runs),
        "load, service and providers in one process unless noted otherwise".to_owned(),
        postgres.to_owned(),
    ]
}

/// Why a scenario has no figures. A missed goal is not an error: the report shows it.
#[derive(Debug, thiserror::Error)]
pub enum BenchError {
    #[error("Postrider did not start: {0}")]
    Start(#[from] StartError),
    /// The sandbox did not start.
    #[error(transparent)]
    Sandbox(#[from] SandboxError),
    /// A database operation failed.
    #[error(transparent)]
    Outbox(#[from] StoreError),
    #[error("a statement of the benchmark failed: {0}")]
    Statement(#[from] sqlx::Error),
    /// A task panicked.
    #[error("a task of the benchmark failed: {0}")]
    Task(#[from] JoinError),
    /// Anything else.
    #[error("{0}")]
    Other(String),
}

/// Returns a function for `map_err` that puts `context` in front of the error's text.
fn with_context<E: Display>(context: impl Display) -> impl FnOnce(E) -> BenchError {
    move |reason| BenchError::Other(format!("{context}: {reason}"))
}
