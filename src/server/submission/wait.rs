//! The timeouts of a session, and the reasons why a session ends.

use std::{io, pin::Pin, time::Duration};

use tokio::{
    task::coop::unconstrained,
    time::{Instant, Sleep, sleep},
};

/// Why a session ends.
#[derive(Debug)]
pub(super) enum SessionEnd {
    /// The session's last reply is already in the output buffer.
    Replied,
    /// The client has left, or the connection has failed.
    Broken(io::Error),
    /// The client has not sent or read the expected data within this time limit.
    TimedOut(Duration),
    /// The process stops.
    Stopping,
    /// The connection limit is reached, so the session was refused or evicted.
    Full,
}

/// The single timer of a session, which is reset for each step. Moving a tokio timer's deadline later takes no lock,
/// whereas starting a timer for each command would.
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
            // Without `unconstrained`, a client that sends nonstop would use up tokio's cooperative budget before the
            // timer is polled, and the timer would never fire.
            () = unconstrained(&mut self.0) => None,
        }
    }

    /// Waits for the client. The limit is for the whole step, so a client cannot extend it by sending single bytes.
    pub(super) async fn for_client<T>(
        &mut self,
        limit: Duration,
        step: impl Future<Output = io::Result<T>>,
    ) -> Result<T, SessionEnd> {
        self.within(limit, step).await.ok_or(SessionEnd::TimedOut(limit))?.map_err(SessionEnd::Broken)
    }
}
