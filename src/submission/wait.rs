//! The time limits of a session, and why one ends.

use std::{io, pin::Pin, time::Duration};

use tokio::{
    task::coop::unconstrained,
    time::{Instant, Sleep, sleep},
};

/// Why a session ends.
#[derive(Debug)]
pub(super) enum End {
    /// Its last reply is in the output buffer.
    Replied,
    /// The client has left, or the connection has failed.
    Broken(io::Error),
    /// The client has not sent or read in this time.
    TimedOut(Duration),
    /// The process stops.
    Stopping,
    /// There is no room for it.
    Full,
}

/// The one timer of a session. Moving a timer ahead takes no lock, unlike starting one for each command.
pub(super) struct Timer(Pin<Box<Sleep>>);

impl Timer {
    pub(super) fn new() -> Self {
        Self(Box::pin(sleep(Duration::ZERO)))
    }

    /// The result of `work`, unless it takes longer than `limit`.
    pub(super) async fn within<T>(&mut self, limit: Duration, work: impl Future<Output = T>) -> Option<T> {
        self.0.as_mut().reset(Instant::now() + limit);
        tokio::select! {
            biased;
            result = work => Some(result),
            // Otherwise a client that never pauses would use up the task's budget before each look at the timer.
            () = unconstrained(&mut self.0) => None,
        }
    }

    /// Waits for the client. The limit is for the whole step, so a client cannot extend it by sending single bytes.
    pub(super) async fn for_client<T>(
        &mut self,
        limit: Duration,
        step: impl Future<Output = io::Result<T>>,
    ) -> Result<T, End> {
        self.within(limit, step).await.ok_or(End::TimedOut(limit))?.map_err(End::Broken)
    }
}
