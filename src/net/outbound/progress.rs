//! How far a call to a provider has got. Its timeouts read this, so that they end it for silence and not for a slow
//! upload.

use std::{
    pin::pin,
    sync::{Arc, Weak},
    time::Duration,
};

use parking_lot::Mutex;
use tokio::{
    sync::OwnedSemaphorePermit,
    time::{Instant, error::Elapsed},
};

use super::await_reply;

/// The longest time that is allowed for the bytes that buffers still hold.
const MAX_BUFFERED_TIME: Duration = Duration::from_secs(60);

/// The state of one call, which its caller, its adapter and its socket share.
#[derive(Clone, Debug, Default)]
pub struct CallProgress(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    /// `None` if the adapter does not tell.
    is_unsent: Option<bool>,
    /// Weak, because a pooled socket keeps this state after its call has ended.
    upload_permit: Weak<Mutex<Option<OwnedSemaphorePermit>>>,
    /// How long writes have waited for the line. A wait counts when it ends, so silence adds nothing.
    write_time: Duration,
    /// When the last of those waits ended.
    advanced_at: Option<Instant>,
    is_deadline_fixed: bool,
    has_alternative: bool,
}

impl CallProgress {
    /// For a call that must end by its deadline, even if its upload still advances.
    pub fn with_fixed_deadline() -> Self {
        Self(Arc::new(Mutex::new(State { is_deadline_fixed: true, ..State::default() })))
    }

    /// Promises that the adapter calls [`Self::end_upload`] before it sends the last byte of the email.
    pub fn begin_call(&self) {
        self.0.lock().is_unsent.get_or_insert(true);
    }

    /// Records that the last bytes are about to be written. From here on, the provider may have the email.
    pub fn end_upload(&self) {
        let mut state = self.0.lock();
        state.is_unsent = Some(false);
        if let Some(permit) = state.upload_permit.upgrade() {
            *permit.lock() = None;
        }
    }

    pub fn release_after_upload(&self, permit: &Arc<Mutex<Option<OwnedSemaphorePermit>>>) {
        self.0.lock().upload_permit = Arc::downgrade(permit);
    }

    /// Whether the provider certainly does not have the email.
    pub fn is_unsent(&self) -> bool {
        self.0.lock().is_unsent == Some(true)
    }

    /// Tells the adapter that another provider could take the email, so that it gives up on a silent one.
    pub fn report_alternative(&self) {
        self.0.lock().has_alternative = true;
    }

    /// Whether another provider has turned out to be able to take the email since the call began.
    pub fn has_alternative(&self) -> bool {
        self.0.lock().has_alternative
    }

    /// Records that a write has gone on after it had to wait.
    pub(super) fn record_advance(&self, waited: Duration) {
        let mut state = self.0.lock();
        state.write_time += waited;
        state.advanced_at = Some(Instant::now());
    }

    /// The part of the call's duration that is due to the line, and not to the provider.
    pub fn upload_time(&self) -> Duration {
        self.0.lock().upload_time()
    }

    /// The deadline of the call, which does not count the upload.
    pub fn extend(&self, deadline: Instant) -> Instant {
        let state = self.0.lock();
        if state.is_deadline_fixed { deadline } else { deadline + state.upload_time() }
    }

    /// When a wait that began at `start` has met silence for `timeout`, or has reached the deadline.
    pub(crate) fn wait_end(&self, start: Instant, timeout: Duration, deadline: Instant) -> Instant {
        let deadline = self.extend(deadline);
        let state = self.0.lock();
        let silent_since = state.advanced_at.map_or(start, |at| start.max(at + state.buffered_time()));
        deadline.min(silent_since + timeout)
    }

    /// Waits for a write or a reply until its [`Self::wait_end`], which moves on while the upload advances.
    pub async fn wait<T>(
        &self,
        timeout: Duration,
        deadline: Instant,
        future: impl Future<Output = T>,
    ) -> Result<T, Elapsed> {
        let start = Instant::now();
        let mut future = pin!(future);
        loop {
            let end = self.wait_end(start, timeout, deadline);
            let result = await_reply(end, &mut future).await;
            if result.is_ok() || self.wait_end(start, timeout, deadline) <= end {
                return result;
            }
        }
    }
}

impl State {
    /// The time that is allowed for the bytes that are written and have not arrived. The kernel, routers and proxies
    /// hide them. They take longer on a slower line, so they get as much time as the writes have taken.
    fn buffered_time(&self) -> Duration {
        self.write_time.min(MAX_BUFFERED_TIME)
    }

    fn upload_time(&self) -> Duration {
        self.write_time + self.buffered_time()
    }
}
