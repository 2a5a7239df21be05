//! Writes the emails that this process has refused, soon after each refusal and when it stops. Also keeps the
//! record of credentials, by which the refusal of a removed key is traced to its client.

use std::time::Duration;

use postrider_config::Reloadable;
use postrider_server::clients::ClientDirectory;
use postrider_store::RefusedEmails;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::faults::JobFailures;

/// The delay after each write. It limits the load that refusals put on the database.
const WRITE_DELAY: Duration = Duration::from_secs(2);

/// How long the last write may delay the end of the process.
const LAST_WRITE_TIMEOUT: Duration = Duration::from_secs(1);

/// How often the credentials are stored while no reload changes them.
const CREDENTIALS_INTERVAL: Duration = Duration::from_hours(24);

const JOB: &str = "store refused emails";
const CREDENTIALS_JOB: &str = "remember credentials";

/// Runs until `stop`. Cancel it only after the servers have ended.
pub(super) async fn run(emails: RefusedEmails, stop: CancellationToken) {
    stop.run_until_cancelled(write_when_added(&emails)).await;
    if !matches!(timeout(LAST_WRITE_TIMEOUT, emails.write()).await, Ok(Ok(()))) {
        tracing::info!("the last refused emails could not be stored; they are only in the log");
    }
}

async fn write_when_added(emails: &RefusedEmails) {
    let failures = JobFailures::default();
    loop {
        emails.added().await;
        while let Err(error) = emails.write().await {
            if failures.record_failure(JOB, &error) {
                tracing::warn!(%error, "refused emails could not be stored; it is tried again");
            }
            sleep(WRITE_DELAY).await;
        }
        failures.record_success(JOB);
        sleep(WRITE_DELAY).await;
    }
}

/// Stores the credentials of the settings and reads the removed ones, at the start and after each reload. Runs until
/// dropped.
pub(super) async fn remember_credentials(emails: RefusedEmails, clients: Reloadable<ClientDirectory>) {
    let failures = JobFailures::default();
    loop {
        let directory = clients.get();
        let mut delay = CREDENTIALS_INTERVAL;
        if !directory.is_empty() {
            match emails.remember_credentials(directory.fingerprints()).await {
                Ok(owners) => {
                    failures.record_success(CREDENTIALS_JOB);
                    directory.owners.set(owners);
                }
                Err(error) => {
                    if failures.record_failure(CREDENTIALS_JOB, &error) {
                        tracing::warn!(%error, "the fingerprints of credentials could not be stored; it is tried again");
                    }
                    delay = WRITE_DELAY;
                }
            }
        }
        drop(timeout(delay, clients.replaced(&directory)).await);
    }
}
