//! Limits the concurrent uploads of large emails to a provider. If dozens share a slow line, its router drops so many
//! packets that some connections starve, and a healthy provider looks dead.
//!
//! A burst begins with a few permits, and each quick upload adds one, so a fast line is soon used fully. A call returns
//! its permit when its upload ends or hangs. It needs none to wait for the reply.
//!
//! An email is large above 100 KB, or 400 KB if it is urgent. Smaller ones are not limited, however many share the
//! line. For `when_busy`, a provider at this limit is busy.

use std::{
    sync::{Arc, Weak},
    time::Duration,
};

use parking_lot::Mutex;
use postrider_email::delivery::{Outcome, OutcomeClass};
use postrider_provider::CallProgress;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::call_context::CallContext;

const INITIAL_PERMITS: usize = 4;
/// This allows a second for the writes, since [`CallProgress::upload_time`] adds as much for the buffers.
const QUICK_UPLOAD: Duration = Duration::from_secs(2);

/// Whether a call needs a permit. A sign-in code with a logo must not wait behind invoices.
pub(super) fn is_large(call: CallContext<'_>) -> bool {
    call.content_bytes > if call.is_urgent() { 400_000 } else { 100_000 }
}

/// The permits of the current burst. It ends when no call holds a permit or waits for one.
#[derive(Clone, Default)]
pub(super) struct UploadLimit(Arc<Mutex<Weak<Semaphore>>>);

impl UploadLimit {
    pub(super) async fn acquire(&self) -> OwnedSemaphorePermit {
        self.permits().acquire_owned().await.expect("the semaphore is never closed")
    }

    /// Records how the call for a large email has ended.
    pub(super) fn record(&self, outcome: &Outcome, progress: &CallProgress) {
        if outcome.has_class(OutcomeClass::Accepted) && progress.upload_time() < QUICK_UPLOAD {
            self.permits().add_permits(1);
        }
    }

    fn permits(&self) -> Arc<Semaphore> {
        let mut current = self.0.lock();
        let permits = current.upgrade().unwrap_or_else(|| Arc::new(Semaphore::new(INITIAL_PERMITS)));
        *current = Arc::downgrade(&permits);
        permits
    }
}
