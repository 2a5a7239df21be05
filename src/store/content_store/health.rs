//! Suspends reads or uploads while they fail, so that not every email waits for a timeout. Only a check resumes them.
//!
//! One failed read suspends nothing, since the fault may be in that one object. Reads are suspended if the store does
//! not answer the check that follows, or if several objects fail in a row.

use std::{
    collections::HashMap,
    sync::atomic::{AtomicU64, Ordering::Relaxed},
    time::Duration,
};

use object_store::path::Path;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::{ContentStore, RequestError, RequestErrorKind};

/// Reads are suspended when this many different objects fail with no successful read in between. An object that was
/// already failing does not count again.
const MAX_FAILURES_IN_A_ROW: u32 = 3;

/// How many failing objects are remembered.
const MAX_FAILING_OBJECTS: usize = 10_000;

/// Tracks whether reads and uploads are suspended. They are separate, since a full store can still be read.
#[derive(Default)]
pub(super) struct Health {
    reads: Mutex<Reads>,
    /// Why uploads are suspended.
    upload_suspension: Mutex<Option<RequestError>>,
    successful_uploads: AtomicU64,
}

#[derive(Default)]
struct Reads {
    suspension: Option<ReadSuspension>,
    /// The objects whose last read failed, each with the time of its first failure.
    failing_objects: HashMap<Path, Instant>,
    /// How many objects have begun to fail, not counting denied reads. A successful read resets it.
    failures_in_a_row: u32,
    /// Whether a read has failed since the last check.
    needs_check: bool,
}

enum ReadSuspension {
    /// The store did not answer its check.
    StoreDown(RequestError),
    /// Several objects have failed in a row. This holds the last error and its time.
    ReadsFail(RequestError, Instant),
}

impl Health {
    /// Runs `request`, which reads the object at `path`, unless reads are suspended.
    pub(super) async fn read<T>(
        &self,
        path: &Path,
        request: impl Future<Output = Result<T, RequestError>>,
    ) -> Result<T, RequestError> {
        self.reads.lock().ensure_not_suspended()?;
        let result = request.await;
        let mut reads = self.reads.lock();
        match result {
            Ok(value) => {
                reads.record_success(path);
                Ok(value)
            }
            Err(error) => Err(reads.record_failure(path, error)),
        }
    }

    /// Runs an upload, unless uploads are suspended. A failure suspends them unless another upload succeeded meanwhile.
    pub(super) async fn upload<T>(
        &self,
        request: impl Future<Output = Result<T, RequestError>>,
    ) -> Result<(), RequestError> {
        self.ensure_uploads_allowed()?;
        let successes = self.successful_uploads.load(Relaxed);
        let result = request.await.map(drop);
        match &result {
            Ok(()) => {
                self.successful_uploads.fetch_add(1, Relaxed);
            }
            Err(error) if self.ensure_uploads_allowed().is_ok() => {
                log_failure("write", error);
                if self.successful_uploads.load(Relaxed) == successes {
                    self.set_upload_suspension(Some(error.clone()));
                }
            }
            Err(_) => {}
        }
        result
    }

    fn ensure_uploads_allowed(&self) -> Result<(), RequestError> {
        self.upload_suspension.lock().clone().map_or(Ok(()), Err)
    }

    pub(super) fn set_upload_suspension(&self, cause: Option<RequestError>) {
        *self.upload_suspension.lock() = cause;
    }

    /// Records that the store answered a check. If reads were suspended by timeouts, they stay suspended for
    /// `timeout_cooldown`. The reason is that reads may hang again, and each hanging read holds a send slot. During the
    /// cooldown, those slots are free for emails that do not need the store.
    pub(super) fn record_check_success(&self, timeout_cooldown: Duration) {
        let mut reads = self.reads.lock();
        reads.needs_check = false;
        match &reads.suspension {
            // The outage caused the failures, so forget which objects failed.
            Some(ReadSuspension::StoreDown(_)) => *reads = Reads::default(),
            Some(ReadSuspension::ReadsFail(error, at))
                if error.kind == RequestErrorKind::Timeout && at.elapsed() < timeout_cooldown => {}
            Some(ReadSuspension::ReadsFail(..)) | None => reads.suspension = None,
        }
    }

    /// Records that the store did not answer a check. Reads are suspended only if they have been failing too.
    pub(super) fn record_check_failure(&self, error: RequestError) {
        let mut reads = self.reads.lock();
        reads.needs_check = false;
        if reads.failures_in_a_row > 0 || reads.suspension.is_some() {
            reads.suspension = Some(ReadSuspension::StoreDown(error));
        }
    }

    /// Why uploads or reads are suspended.
    pub(super) fn suspension(&self) -> Option<RequestError> {
        self.ensure_uploads_allowed().and_then(|()| self.reads.lock().ensure_not_suspended()).err()
    }

    pub(super) fn is_suspended(&self) -> bool {
        self.suspension().is_some()
    }

    pub(super) fn needs_check(&self) -> bool {
        self.is_suspended() || self.reads.lock().needs_check
    }

    fn is_readable(&self) -> bool {
        let reads = self.reads.lock();
        reads.suspension.is_none() && reads.failures_in_a_row < MAX_FAILURES_IN_A_ROW
    }
}

impl Reads {
    /// Fails with the cause of the suspension, if there is one.
    fn ensure_not_suspended(&self) -> Result<(), RequestError> {
        match &self.suspension {
            Some(ReadSuspension::StoreDown(error) | ReadSuspension::ReadsFail(error, _)) => Err(error.clone()),
            None => Ok(()),
        }
    }

    fn record_success(&mut self, path: &Path) {
        self.failures_in_a_row = 0;
        if self.failing_objects.len() >= MAX_FAILING_OBJECTS {
            self.failing_objects.clear();
        }
        self.failing_objects.remove(path);
    }

    /// Records a failed read, and returns the error for the messages in that object. The error names the object, so
    /// that an operator can repair it.
    fn record_failure(&mut self, path: &Path, error: RequestError) -> RequestError {
        let object_error = RequestError::new(error.kind, format!("{path}: {error}"));
        // A missing object says nothing about the others.
        if error.kind == RequestErrorKind::NotFound {
            return object_error;
        }

        if self.suspension.is_none() {
            log_failure("read", &object_error);
        }
        self.needs_check = true;
        if let Some(since) = self.failing_objects.get(path) {
            return RequestError { failing_for: Some(since.elapsed()), ..object_error };
        }

        // A denied read fails quickly and delays no other email, so it does not count towards a suspension.
        if error.kind != RequestErrorKind::Denied {
            self.failures_in_a_row = self.failures_in_a_row.saturating_add(1);
            if self.failures_in_a_row >= MAX_FAILURES_IN_A_ROW && self.suspension.is_none() {
                self.suspension = Some(ReadSuspension::ReadsFail(error, Instant::now()));
            }
        }

        if self.failing_objects.len() >= MAX_FAILING_OBJECTS {
            // `failing_objects` is full, so the time of this object's first failure cannot be kept. Report it as
            // failing forever, which gives its messages the longest retry delay.
            return RequestError { failing_for: Some(Duration::MAX), ..object_error };
        }
        self.failing_objects.insert(path.clone(), Instant::now());
        RequestError { failing_for: Some(Duration::ZERO), ..object_error }
    }
}

impl ContentStore {
    /// Fails if uploads are suspended, so that a caller need not prepare one.
    pub(crate) fn ensure_uploads_allowed(&self) -> Result<(), RequestError> {
        self.health.ensure_uploads_allowed()
    }

    /// Whether reads are expected to work. After several objects have failed in a row, this stays false until a read
    /// succeeds or a check shows that an outage is over.
    pub fn is_readable(&self) -> bool {
        self.health.is_readable()
    }
}

fn log_failure(operation: &'static str, error: &RequestError) {
    tracing::warn!(operation, %error, "a request to the content store failed");
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::{
        RequestErrorKind::{Denied, NotFound, Other, Timeout},
        *,
    };

    const SECOND: Duration = Duration::from_secs(1);

    fn error(kind: RequestErrorKind) -> RequestError {
        RequestError::new(kind, "failed")
    }

    /// Returns for how long the object has failed.
    async fn fail(health: &Health, object: &str, kind: RequestErrorKind) -> Option<Duration> {
        health.read(&object.into(), ready(Err::<(), _>(error(kind)))).await.expect_err("it fails").failing_for
    }

    async fn can_read(health: &Health, object: &str) -> bool {
        health.read(&object.into(), ready(Ok(()))).await.is_ok()
    }

    #[tokio::test(start_paused = true)]
    async fn an_object_that_keeps_failing_suspends_nothing() {
        for kind in [Denied, Timeout, Other] {
            let health = Health::default();
            for round in 0..10 {
                assert_eq!(fail(&health, "bad", kind).await, Some(round * SECOND));
                assert!(health.is_readable() && health.needs_check());
                health.record_check_success(SECOND);
                tokio::time::advance(SECOND).await;
            }
            assert!(can_read(&health, "good").await);
        }
    }

    #[tokio::test]
    async fn missing_and_denied_objects_suspend_nothing() {
        let health = Health::default();
        for object in ["a", "b", "c", "d"] {
            fail(&health, object, NotFound).await;
            fail(&health, object, Denied).await;
        }
        assert!(health.is_readable());
    }

    #[tokio::test]
    async fn a_failed_read_and_an_unanswered_check_suspend_reads_until_a_check_is_answered() {
        let health = Health::default();
        health.record_check_failure(error(Timeout));
        assert!(can_read(&health, "a").await);
        fail(&health, "a", Timeout).await;
        health.record_check_failure(error(Timeout));
        assert_eq!(fail(&health, "a", Timeout).await, None);
        health.record_check_success(Duration::MAX);
        assert!(health.is_readable());
        assert_eq!(fail(&health, "a", Other).await, Some(Duration::ZERO), "the outage was not its fault");
    }

    #[tokio::test(start_paused = true)]
    async fn several_failing_objects_suspend_reads_and_only_a_read_shows_that_they_work() {
        let health = Health::default();
        for object in ["a", "b", "c"] {
            assert!(fail(&health, object, Timeout).await.is_some());
        }
        health.record_check_success(SECOND);
        assert!(!can_read(&health, "d").await);
        tokio::time::advance(SECOND).await;
        health.record_check_success(SECOND);
        assert!(!health.is_suspended() && !health.is_readable());
        assert!(can_read(&health, "d").await && health.is_readable());
    }

    #[tokio::test]
    async fn a_failed_upload_suspends_only_uploads_and_only_if_none_succeeded_meanwhile() {
        let health = Health::default();
        let slow = async { health.upload(ready(Ok(()))).await.and(Err::<(), _>(error(Timeout))) };
        assert!(health.upload(slow).await.is_err());
        assert!(!health.is_suspended());
        assert!(health.upload(ready(Err::<(), _>(error(Timeout)))).await.is_err());
        assert_eq!(health.upload::<()>(pending()).await, Err(error(Timeout)));
        assert!(can_read(&health, "a").await);
    }
}
