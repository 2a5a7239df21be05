//! Writes the emails that this process has refused, soon after each refusal and when it stops.

use std::time::Duration;

use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::faults::JobFailures;
use crate::{monitoring::telemetry::log, store::RefusedEmails};

/// The delay after each write. It limits the load that refusals put on the database.
const WRITE_DELAY: Duration = Duration::from_secs(2);

/// How long the last write may delay the end of the process.
const LAST_WRITE_TIMEOUT: Duration = Duration::from_secs(1);

const JOB: &str = "store refused emails";

/// Runs until `stop`. Cancel it only after the servers have ended.
pub(super) async fn run(emails: RefusedEmails, stop: CancellationToken) {
    stop.run_until_cancelled(write_when_added(&emails)).await;
    if !matches!(timeout(LAST_WRITE_TIMEOUT, emails.write()).await, Ok(Ok(()))) {
        log::info!("the last refused emails could not be stored; they are only in the log");
    }
}

async fn write_when_added(emails: &RefusedEmails) {
    let failures = JobFailures::default();
    loop {
        emails.added().await;
        while let Err(error) = emails.write().await {
            if failures.record_failure(JOB, &error) {
                log::warn!(%error, "refused emails could not be stored; it is tried again");
            }
            sleep(WRITE_DELAY).await;
        }
        failures.record_success(JOB);
        sleep(WRITE_DELAY).await;
    }
}
