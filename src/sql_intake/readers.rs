//! Starts and stops the tasks of each source: the readers, which take requests from its table or its write-ahead log,
//! and the monitor, which checks its health.

use std::{sync::Arc, time::Duration};

use postrider_config::{IntakeReader, Settings};
use postrider_email::message::ClientId;
use postrider_intake::Intake;
use postrider_monitoring::{problem::ProblemSource, telemetry};
use postrider_primitives::boxed;
use postrider_store::IntakePositions;
use tokio::{sync::watch, task::JoinSet};
use tokio_util::sync::CancellationToken;

use super::{
    Acceptor, SetupError, context::ReaderContext, log_reader, problems::SourceHealth, source::Source, table_reader,
};

/// How long shutdown waits for batches in progress. An interrupted batch is read again later.
const STOP_TIMEOUT: Duration = Duration::from_secs(2);

/// The readers of all sources in the settings.
pub struct Readers {
    sources: Vec<ReaderContext>,
    health: SourceHealth,
    stop: CancellationToken,
}

impl Readers {
    /// Creates the readers without connecting, so that a source that is down does not keep the process from starting.
    /// `warning` receives the most serious fault of any source.
    pub fn new(
        settings: &Settings,
        intake: &Intake,
        positions: &IntakePositions,
        warning: watch::Sender<Option<&'static str>>,
        stop: CancellationToken,
    ) -> Result<Self, SetupError> {
        let health = SourceHealth::with_gauges(warning);
        let mut sources = Vec::new();
        for name in settings.intake.keys() {
            let source = Source::new(settings, name)?;
            // Export the gauges as zero from the start.
            health.set_backlog(name, 0, 0);
            let acceptor = Acceptor::new(intake.clone(), name, ClientId::new(source.settings.client.as_str()));
            let (positions, stop, health) = (positions.clone(), stop.clone(), health.clone());
            sources.push(ReaderContext { source, acceptor, positions, stop, health });
            // Export the counter of unsigned requests as zero from the start, too.
            telemetry::count_unsigned_requests(name, 0);
        }
        Ok(Self { sources, health, stop })
    }

    /// Returns the handle from which the list of problems gets the most serious problem of each source.
    pub fn problem_source(&self) -> Arc<dyn ProblemSource> {
        Arc::new(self.health.clone())
    }

    /// Reads until `stop` is canceled or a reader panics.
    #[boxed]
    pub async fn run(self) {
        let mut tasks: JoinSet<()> = self.sources.into_iter().map(run_source).collect();
        tokio::select! {
            biased;
            () = self.stop.cancelled() => {}
            Some(Err(_)) = tasks.join_next() => return,
        }
        if tokio::time::timeout(STOP_TIMEOUT, tasks.join_all()).await.is_err() {
            tracing::warn!("SQL intake: a reader was interrupted; its requests will be read again");
        }
    }
}

async fn run_source(context: ReaderContext) {
    let log = async {
        if context.source.settings.reader == IntakeReader::Log {
            Box::pin(log_reader::run(&context)).await;
        }
    };
    let monitor = context.stop.run_until_cancelled(Box::pin(context.monitor()));
    tokio::join!(log, Box::pin(table_reader::run(&context)), monitor);
}
