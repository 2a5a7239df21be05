//! The state that the table reader and the log reader of one source share, and the loop that monitors the source. The
//! SQL function writes each request to a table or to the write-ahead log, and there is a reader for each.

use std::time::Duration;

use postrider_store::IntakePositions;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::{
    Acceptor,
    inspect::SourceState,
    problems::{Reporter, SourceFault, SourceHealth},
    source::{Source, SourceConnection},
};

/// The state that the readers and the monitor of one source share.
pub(crate) struct ReaderContext {
    pub source: Source,
    pub acceptor: Acceptor,
    /// How far the write-ahead log of each source has been read.
    pub positions: IntakePositions,
    pub stop: CancellationToken,
    pub health: SourceHealth,
}

impl ReaderContext {
    pub(crate) fn report(&self, reporter: Reporter, faults: &[SourceFault]) {
        self.health.report(&self.source.name, reporter, faults);
    }

    /// Sleeps for `delay`, or until the process stops.
    pub(crate) async fn sleep(&self, delay: Duration) {
        self.stop.run_until_cancelled(sleep(delay)).await;
    }

    /// Checks the source periodically. This is a separate loop, so that it still reports while a reader is blocked.
    pub(crate) async fn monitor(&self) {
        let mut connection = self.source.connection();
        loop {
            let faults = self.find_faults(&mut connection).await.unwrap_or_else(|fault| vec![fault]);
            self.report(Reporter::Monitor, &faults);
            sleep(self.source.settings.check_interval).await;
        }
    }

    async fn find_faults(&self, connection: &mut SourceConnection<'_>) -> Result<Vec<SourceFault>, SourceFault> {
        let state = SourceState::read(connection).await?;
        let retained_bytes = state.slot.as_ref().map_or(0, |slot| slot.retained_bytes);
        self.health.set_backlog(&self.source.name, state.oldest_seconds, retained_bytes);
        let mut faults = state.warnings(&self.source.settings);
        if !state.takes_writes {
            faults.push(connection.close_read_only());
        }
        Ok(faults)
    }
}
