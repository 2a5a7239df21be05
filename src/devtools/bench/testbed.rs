//! The environment that all scenarios of a benchmark run share. It provides the database, repeats measurements, and
//! reports progress.

use std::{path::Path, time::Duration};

use futures_util::future::LocalBoxFuture;
use parking_lot::Mutex;
use secrecy::SecretString;
use tokio::time::{Instant, interval_at};

use super::{
    BenchError, Options, ProgressCallback, ReportRow, Scale, database::Schema, figures::percentiles,
    provider::Protocol, service::TestService,
};
use crate::sandbox::{
    Inbox,
    inbox::InboxLimits,
    postgres::{Postgres, PostgresOptions},
};

/// How often a long step reports its progress.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(3);

/// How many messages one statement generates.
const GENERATE_BATCH_SIZE: u64 = 20_000;

/// A running scenario.
pub(super) type Measurement<'a> = LocalBoxFuture<'a, Result<Vec<ReportRow>, BenchError>>;

pub(super) struct Testbed<'a> {
    /// The size of the measurements: how many messages, callers and runs, and how long each part lasts.
    pub(super) scale: &'a Scale,
    /// The `postrider` program.
    pub(super) program: &'a Path,
    progress: &'a ProgressCallback,
    step: Mutex<Step>,
    database_url: SecretString,
    /// The schemas that exist, each with the inbox for its emails.
    schemas: Mutex<Vec<(Schema, Inbox)>>,
    /// The private Postgres, if one was started. Dropping it at the end of the run stops it.
    _postgres: Option<Postgres>,
}

/// The current step, for progress messages.
struct Step {
    scenario: &'static str,
    description: String,
    started_at: Instant,
}

impl<'a> Testbed<'a> {
    /// Uses the database of the options, or starts a private one.
    pub(super) async fn new(options: &'a Options, progress: &'a ProgressCallback) -> Result<Self, BenchError> {
        let (database_url, postgres) = match &options.database_url {
            Some(url) => (url.clone(), None),
            None => {
                let postgres = Postgres::start(PostgresOptions::default()).await?;
                (postgres.url("postgres").into(), Some(postgres))
            }
        };
        Ok(Self {
            scale: &options.scale,
            program: &options.program,
            progress,
            step: Mutex::new(Step { scenario: "", description: String::new(), started_at: Instant::now() }),
            database_url,
            schemas: Mutex::default(),
            _postgres: postgres,
        })
    }

    /// Runs a scenario, and reports its progress every few seconds.
    pub(super) async fn run(
        &self,
        name: &'static str,
        about: &str,
        mut running: Measurement<'_>,
    ) -> Result<Vec<ReportRow>, BenchError> {
        self.step.lock().scenario = name;
        self.begin_step(about);
        let mut ticks = interval_at(Instant::now() + PROGRESS_INTERVAL, PROGRESS_INTERVAL);
        let rows = loop {
            tokio::select! {
                rows = &mut running => break rows,
                _ = ticks.tick() => self.report_progress(),
            }
        };
        drop(running);
        let removed = self.remove_schemas().await;
        let rows = rows?.into_iter().map(|row| ReportRow { name, ..row }).collect();
        removed.map(|()| rows)
    }

    /// Starts the next step of the scenario, and prints its description as a progress message.
    pub(super) fn begin_step(&self, description: &str) {
        let mut step = self.step.lock();
        step.description = description.to_owned();
        step.started_at = Instant::now();
        (self.progress)(&format!("{}: {description}", step.scenario));
    }

    fn report_progress(&self) {
        let emails: u64 = self.schemas.lock().iter().map(|(_, inbox)| inbox.count()).sum();
        let arrived = if emails == 0 { String::new() } else { format!(", {emails} emails have arrived") };
        let step = self.step.lock();
        (self.progress)(&format!(
            "{}: {}: {} s{arrived}",
            step.scenario,
            step.description,
            step.started_at.elapsed().as_secs()
        ));
    }

    /// Creates a schema, which is removed after the scenario at the latest.
    pub(super) async fn schema(&self, inbox: &Inbox) -> Result<Schema, BenchError> {
        let schema = Schema::create(&self.database_url).await?;
        self.schemas.lock().push((schema.clone(), inbox.clone()));
        Ok(schema)
    }

    /// Drops all schemas created so far. The services that use them must be stopped first.
    pub(super) async fn remove_schemas(&self) -> Result<(), BenchError> {
        let schemas = std::mem::take(&mut *self.schemas.lock());
        for (schema, _) in schemas {
            schema.remove().await?;
        }
        Ok(())
    }

    /// A service with a schema of its own and one provider, which is named after its protocol. It is not started yet.
    pub(super) async fn service(&self, protocol: Protocol, limits: InboxLimits) -> Result<TestService, BenchError> {
        let inbox = Inbox::new(limits);
        let mut service = TestService::new(self.schema(&inbox).await?, inbox);
        service.add_provider(protocol, protocol.as_str()).await?;
        Ok(service)
    }

    /// Warms up, calls `measure` `Scale::runs` times, and returns the median of each value. To compare several
    /// things, measure all of them in one call of `measure`, so that other load on the machine affects them equally.
    pub(super) async fn medians<const N: usize>(
        &self,
        description: &str,
        messages: u64,
        mut measure: impl AsyncFnMut(u64) -> Result<[f64; N], BenchError>,
    ) -> Result<[f64; N], BenchError> {
        measure(messages.div_ceil(10)).await?;
        let mut measured = Vec::new();
        for index in 1..=self.scale.runs {
            self.begin_step(&format!("{description}, {index} of {}", self.scale.runs));
            measured.push(measure(messages).await?);
        }
        percentiles(&measured, 50.0)
    }

    /// Generates `messages` messages by calling `add` with the size of each batch.
    pub(super) async fn generate(
        &self,
        messages: u64,
        add: impl AsyncFn(u64) -> sqlx::Result<()>,
    ) -> Result<(), BenchError> {
        self.begin_step(&format!("generating {messages} messages"));
        let mut generated = 0;
        while generated < messages {
            let count = GENERATE_BATCH_SIZE.min(messages - generated);
            add(count).await?;
            generated += count;
            self.step.lock().description = format!("{generated} of {messages} messages generated");
        }
        Ok(())
    }
}
