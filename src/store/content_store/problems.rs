//! Reports a problem to operators while the content store fails its check or requests to it fail.

use parking_lot::Mutex;
use postrider_config::WhenUnavailable;
use postrider_monitoring::problem::{Problem, ProblemCode, ProblemSource, Severity};
use time::{Duration, OffsetDateTime};

use super::{ContentStore, RequestError};

/// How long a failed upload is reported as a problem. Uploads are tracked separately, because a store may pass its
/// checks while large uploads fail.
const UPLOAD_PROBLEM_LIFETIME: Duration = Duration::MINUTE;

const NEXT_STEP: &str = "Repair the store or the settings `content_store`. On the machine of a process, \
                         `postrider check-config --connect` shows what fails.";

/// The recent failures of the store.
#[derive(Default)]
pub(super) struct Failures {
    /// When an upload last failed, and why.
    upload: Mutex<Option<(OffsetDateTime, RequestError)>>,
    /// When the present problem was first seen.
    since: Mutex<Option<OffsetDateTime>>,
}

impl Failures {
    pub(super) fn record_failed_upload(&self, error: &RequestError, now: OffsetDateTime) {
        *self.upload.lock() = Some((now, error.clone()));
    }

    fn recent_upload_error(&self, now: OffsetDateTime) -> Option<RequestError> {
        let (failed_at, error) = self.upload.lock().clone()?;
        if now - failed_at < UPLOAD_PROBLEM_LIFETIME { Some(error) } else { None }
    }
}

impl ContentStore {
    /// Whether emails whose bodies belong in the store are refused at present.
    pub fn refuses_emails(&self) -> bool {
        self.settings.when_unavailable == WhenUnavailable::Refuse && self.ensure_uploads_allowed().is_err()
    }

    fn failure_detail(&self, now: OffsetDateTime) -> Option<String> {
        if let Some(step) = self.checks.failed_step() {
            return Some(format!("Its check failed at {}: {}.", step.name, step.detail));
        }
        let error = self.health.suspension().or_else(|| self.failures.recent_upload_error(now))?;
        Some(format!("A request failed: {error}."))
    }
}

impl ProblemSource for ContentStore {
    fn problems(&self, now: OffsetDateTime) -> Vec<Problem> {
        let Some(detail) = self.failure_detail(now) else {
            *self.failures.since.lock() = None;
            return Vec::new();
        };
        let (severity, summary) = if self.refuses_emails() {
            (Severity::Critical, "The content store fails, so emails are refused")
        } else {
            (Severity::Warning, "The content store fails")
        };
        let since = Some(*self.failures.since.lock().get_or_insert(now));
        vec![Problem { detail, since, ..Problem::new(ProblemCode::ContentStoreFailing, severity, summary, NEXT_STEP) }]
    }
}
