//! Writes the statistics of this process every few seconds, and when it stops.

use std::time::Duration;

use postrider_store::{FaultKind, StatisticsStore, StatisticsWriter};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

const INTERVAL: Duration = Duration::from_secs(3);

/// How long the last write may delay the end of the process.
const LAST_WRITE_TIMEOUT: Duration = Duration::from_secs(1);

/// Runs until `stop`. Cancel it only after every part that records statistics has ended.
pub(super) async fn run(statistics: StatisticsStore, stop: CancellationToken) {
    let mut writer = StatisticsWriter::new(statistics);
    stop.run_until_cancelled(write_periodically(&mut writer)).await;
    if !matches!(timeout(LAST_WRITE_TIMEOUT, writer.write()).await, Ok(Ok(()))) {
        tracing::info!("the last statistics could not be written; they may be missing in the charts");
    }
}

async fn write_periodically(writer: &mut StatisticsWriter) {
    let mut has_warned = false;
    loop {
        sleep(INTERVAL).await;
        let Err(error) = writer.write().await else {
            has_warned = false;
            continue;
        };
        // The database monitor reports outages.
        let is_outage = error.affects_all_statements() || error.database_fault() == Some(FaultKind::TimedOut);
        if !is_outage && !has_warned {
            tracing::warn!(%error, "the statistics could not be written; it is tried again");
            has_warned = true;
        }
    }
}
