//! Checks the content store regularly and after failed requests. Suspended reads and uploads are resumed when a check
//! shows that they work again.

use std::{
    sync::atomic::{AtomicBool, Ordering::Relaxed},
    time::Duration,
};

use bytes::Bytes;
use object_store::path::Path;
use parking_lot::Mutex;
use postrider_email::delivery::{CheckStep, StepResult};
use postrider_primitives::boxed;
use tokio::{
    sync::watch,
    time::{Instant, sleep},
};

use super::{ContentStore, RequestError, RequestErrorKind};

/// The time between checks while the store works.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// The time between checks while the check fails.
const FAILING_INTERVAL: Duration = Duration::from_secs(10);
/// The time between checks while requests fail or are suspended.
const SUSPENDED_INTERVAL: Duration = Duration::from_secs(1);

const TEST_OBJECT_CONTENT: &[u8] = b"Postrider checks its content store with this object, and deletes it.";

const VERSIONING_WARNING: &str = "the bucket has versions, so deleting frees no space unless a lifecycle rule removes \
    old versions (NoncurrentVersionExpiration)";

/// The state that is kept between checks.
#[derive(Default)]
pub(super) struct CheckState {
    /// The first failed step of the last check; `None` if no step failed.
    failed_step: Mutex<Option<CheckStep>>,
    has_warned_of_versioning: AtomicBool,
    /// The test object that could not be deleted. The next check overwrites it, so that failing checks do not fill the
    /// bucket.
    leftover_object: Mutex<Option<Path>>,
}

impl CheckState {
    pub(super) fn failed_step(&self) -> Option<CheckStep> {
        self.failed_step.lock().clone()
    }
}

impl ContentStore {
    /// Whether the last check has passed, and nothing is suspended.
    pub fn is_up(&self) -> bool {
        self.checks.failed_step.lock().is_none() && !self.health.is_suspended()
    }

    /// Lists this outbox's folder in the bucket. If the setting `write` is on, also writes, reads and deletes a small
    /// object. Reads and uploads are suspended or resumed according to the result.
    #[boxed]
    pub async fn check(&self) -> Vec<CheckStep> {
        let folder = format!("{}/{}", self.bucket.address, self.settings.prefix.trim_matches('/'));
        let listed = self.days().await.map(drop);
        let listed = listed.map_err(|error| RequestError::new(error.kind, format!("{folder}: {error}")));
        let mut steps = vec![step("list", &listed, &format!("{folder} was listed"))];

        // If listing is denied, the store still counts as reachable: an access key without the list permission may be
        // allowed to read.
        let unanswered = listed.err().filter(|error| error.kind != RequestErrorKind::Denied);
        match &unanswered {
            Some(error) => self.health.record_check_failure(error.clone()),
            None => self.health.record_check_success(2 * self.settings.timeout),
        }

        if self.settings.write {
            let failure = if unanswered.is_some() { unanswered } else { self.check_writing(&mut steps).await.err() };
            self.health.set_upload_suspension(failure);
        }
        *self.checks.failed_step.lock() = steps.iter().find(|step| step.result == StepResult::Failed).cloned();
        steps
    }

    /// Fails unless a test object can be written and read back. The object is written to the folder of the current day.
    /// If it cannot be deleted, the later cleanup of that folder removes it.
    async fn check_writing(&self, steps: &mut Vec<CheckStep>) -> Result<(), RequestError> {
        let path = self.checks.leftover_object.lock().get_or_insert_with(|| self.new_test_path()).clone();
        let written = self.bucket.write(&path, Bytes::from_static(TEST_OBJECT_CONTENT).into()).await;
        steps.push(step("write", &written, "an object was written"));
        let version = written?;

        let read = match self.bucket.read(&path, 1..TEST_OBJECT_CONTENT.len() as u64).await {
            Ok(bytes) if bytes == TEST_OBJECT_CONTENT[1..] => Ok(()),
            Ok(_) => Err(RequestError::new(RequestErrorKind::Other, "the object has other bytes")),
            Err(error) => Err(error),
        };
        steps.push(step("read", &read, "a range of it was read"));

        let deleted = self.bucket.delete(vec![path]).await;
        if deleted.is_ok() {
            *self.checks.leftover_object.lock() = None;
        }
        steps.push(match (&deleted, version) {
            // With versioning, deleting frees space only if the bucket has a lifecycle rule. We cannot tell whether it
            // has one, since the access key may lack the permission to read the rules.
            (Ok(()), Some(_)) => CheckStep::new("delete", StepResult::Inconclusive, VERSIONING_WARNING),
            _ => step("delete", &deleted, "it was deleted"),
        });
        read
    }

    fn new_test_path(&self) -> Path {
        self.path_of(self.clock.now().to_utc().date(), self.new_object())
    }

    /// Checks the store, reports whether it [is up](Self::is_up), and logs if that has changed.
    #[boxed]
    pub async fn check_and_report(&self, is_up: &watch::Sender<bool>) {
        let steps = self.check().await;
        let is_versioned = steps.iter().any(|step| step.name == "delete" && step.result == StepResult::Inconclusive);
        if is_versioned && !self.checks.has_warned_of_versioning.swap(true, Relaxed) {
            tracing::warn!("content store: {VERSIONING_WARNING}");
        }

        let failed_step = steps.into_iter().find(|step| step.result == StepResult::Failed);
        let works = self.is_up();
        let was_up = is_up.send_replace(works);
        if was_up && let Some(step) = failed_step {
            tracing::warn!(step = step.name, error = step.detail, "the content store has failed its check");
        } else if !was_up && works {
            tracing::info!("the content store works again");
        }
    }

    /// Runs [`check_and_report`](Self::check_and_report) whenever a check is due, until dropped.
    #[boxed]
    pub async fn watch(&self, is_up: watch::Sender<bool>) {
        let mut checked_at = Instant::now();
        loop {
            sleep(SUSPENDED_INTERVAL).await;
            let interval = if self.is_up() { CHECK_INTERVAL } else { FAILING_INTERVAL };
            if self.health.needs_check() || checked_at.elapsed() >= interval {
                self.check_and_report(&is_up).await;
                checked_at = Instant::now();
            }
        }
    }
}

fn step<T>(name: &'static str, result: &Result<T, RequestError>, success_text: &str) -> CheckStep {
    match result {
        Ok(_) => CheckStep::new(name, StepResult::Passed, success_text),
        Err(error) => CheckStep::new(name, StepResult::Failed, error.to_string()),
    }
}
