//! Pauses reads or uploads while they fail, so that not every email waits for a timeout, and checks the store. Only a
//! check ends a pause.

use std::{
    sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    time::Duration,
};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::{
    sync::watch,
    time::{Instant, sleep},
};

use super::{ContentStore, RequestError, RequestErrorKind};
use crate::delivery::{CheckStep, StepResult};

/// The time between checks: of a store that works, of one whose check fails, and while requests are paused.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);
const FAILING_INTERVAL: Duration = Duration::from_secs(10);
const PAUSED_INTERVAL: Duration = Duration::from_secs(1);

const CHECK_BYTES: &[u8] = b"Postrider checks its content store with this object, and deletes it.";

/// Reads and uploads are paused separately: a store that is full can still be read.
#[derive(Default)]
pub(super) struct Health {
    reads: Pause,
    writes: Pause,
    has_failed_check: AtomicBool,
}

#[derive(Default)]
struct Pause {
    /// Why it is paused, and since when.
    cause: Mutex<Option<(RequestError, Instant)>>,
    successes: AtomicU64,
}

impl Health {
    /// Makes a read, unless reads are paused. A missing object says nothing about the others.
    pub(super) async fn read<T>(
        &self,
        request: impl Future<Output = Result<T, RequestError>>,
    ) -> Result<T, RequestError> {
        self.reads.guard("read", request, |error| error.kind != RequestErrorKind::NotFound).await
    }

    /// Makes an upload, unless uploads are paused.
    pub(super) async fn write(
        &self,
        request: impl Future<Output = Result<(), RequestError>>,
    ) -> Result<(), RequestError> {
        self.writes.guard("write", request, |_| true).await
    }

    fn is_paused(&self) -> bool {
        self.reads.check().is_err() || self.writes.check().is_err()
    }
}

impl Pause {
    /// Fails with the cause of the pause, if there is one.
    fn check(&self) -> Result<(), RequestError> {
        self.cause.lock().as_ref().map_or(Ok(()), |(error, _)| Err(error.clone()))
    }

    /// A fault begins a pause unless another request has succeeded meanwhile.
    async fn guard<T>(
        &self,
        operation: &'static str,
        request: impl Future<Output = Result<T, RequestError>>,
        is_fault: fn(&RequestError) -> bool,
    ) -> Result<T, RequestError> {
        self.check()?;
        let successes = self.successes.load(Relaxed);
        let result = request.await;
        match &result {
            Ok(_) => _ = self.successes.fetch_add(1, Relaxed),
            Err(error) if is_fault(error) && self.check().is_ok() => {
                tracing::warn!(operation, %error, "a request to the content store failed");
                if self.successes.load(Relaxed) == successes {
                    *self.cause.lock() = Some((error.clone(), Instant::now()));
                }
            }
            Err(_) => {}
        }
        result
    }
}

impl ContentStore {
    /// Fails if uploads are paused, so that a caller need not prepare one.
    pub(crate) fn check_uploads(&self) -> Result<(), RequestError> {
        self.health.writes.check()
    }

    /// Whether the last check has passed, and nothing is paused.
    pub fn is_up(&self) -> bool {
        !self.health.has_failed_check.load(Relaxed) && !self.health.is_paused()
    }

    /// Lists the folder. If content is written to the store, also writes, reads and deletes a small object. Pauses what
    /// does not work, and resumes what does.
    pub async fn check(&self) -> Vec<CheckStep> {
        let folder = format!("{}/{}", self.bucket.address, self.settings.prefix.trim_matches('/'));
        let listed = self.days().await.map(drop);
        let listed = listed.map_err(|error| RequestError::new(error.kind, format!("{folder}: {error}")));
        // A key that may not list may still read.
        let is_answered = listed.as_ref().err().is_none_or(|error| error.kind == RequestErrorKind::Denied);
        let mut steps = vec![step("list", &listed, &format!("{folder} was listed"))];
        if is_answered {
            // Reads may still hang, and each takes a send slot until its timeout. So other emails get their turn first.
            let is_over = |(error, since): &mut (RequestError, Instant)| {
                error.kind != RequestErrorKind::Timeout || since.elapsed() >= 2 * self.settings.timeout
            };
            self.health.reads.cause.lock().take_if(is_over);
        }
        if self.settings.write {
            let written = if is_answered { self.check_writing(&mut steps).await } else { listed };
            *self.health.writes.cause.lock() = written.err().map(|error| (error, Instant::now()));
        }
        self.health.has_failed_check.store(steps.iter().any(|step| step.result == StepResult::Failed), Relaxed);
        steps
    }

    /// Fails unless an object can be written and read back. One that is left behind is removed with its day.
    async fn check_writing(&self, steps: &mut Vec<CheckStep>) -> Result<(), RequestError> {
        let path = self.path_of(self.clock.now().to_utc().date(), self.new_object());
        let written = self.bucket.write(&path, Bytes::from_static(CHECK_BYTES).into()).await;
        steps.push(step("write", &written, "an object was written"));
        written?;
        let differs = || RequestError::new(RequestErrorKind::Other, "the object has other bytes");
        let read = self.bucket.read(&path, 1..CHECK_BYTES.len() as u64).await;
        let read = read.and_then(|bytes| if bytes == CHECK_BYTES[1..] { Ok(()) } else { Err(differs()) });
        steps.push(step("read", &read, "a range of it was read"));
        steps.push(step("delete", &self.bucket.delete(vec![path]).await, "it was deleted"));
        read
    }

    /// Checks the store, reports whether it [is up](Self::is_up), and logs if that has changed.
    pub async fn check_and_report(&self, is_up: &watch::Sender<bool>) {
        let failed = self.check().await.into_iter().find(|step| step.result == StepResult::Failed);
        let works = self.is_up();
        match (is_up.send_replace(works), failed) {
            (true, Some(step)) => {
                tracing::warn!(step = step.name, error = step.detail, "the content store has failed its check");
            }
            (false, _) if works => tracing::info!("the content store works again"),
            _ => {}
        }
    }

    /// Repeats [`check_and_report`](Self::check_and_report) until dropped.
    pub async fn watch(&self, is_up: watch::Sender<bool>) {
        let mut checked_at = Instant::now();
        loop {
            sleep(PAUSED_INTERVAL).await;
            let interval = if self.is_up() { CHECK_INTERVAL } else { FAILING_INTERVAL };
            if self.health.is_paused() || checked_at.elapsed() >= interval {
                self.check_and_report(&is_up).await;
                checked_at = Instant::now();
            }
        }
    }
}

fn step(name: &'static str, result: &Result<(), RequestError>, passed: &str) -> CheckStep {
    match result {
        Ok(()) => CheckStep::new(name, StepResult::Passed, passed),
        Err(error) => CheckStep::new(name, StepResult::Failed, error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;

    fn failure(kind: RequestErrorKind) -> Result<(), RequestError> {
        Err(RequestError::new(kind, "failed"))
    }

    #[tokio::test]
    async fn a_fault_pauses_only_its_own_kind_of_request() {
        let health = Health::default();
        assert!(health.read(ready(failure(RequestErrorKind::NotFound))).await.is_err());
        assert!(!health.is_paused());
        assert!(health.write(ready(failure(RequestErrorKind::Timeout))).await.is_err());
        assert_eq!(health.write(pending()).await, failure(RequestErrorKind::Timeout));
        assert_eq!(health.read(ready(Ok(()))).await, Ok(()));
    }

    #[tokio::test]
    async fn a_fault_beside_a_success_pauses_nothing() {
        let health = Health::default();
        let slow = async { health.read(ready(Ok(()))).await.and(failure(RequestErrorKind::Timeout)) };
        assert!(health.read(slow).await.is_err());
        assert!(!health.is_paused());
    }
}
