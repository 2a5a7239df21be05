//! Moves Tokio's clock in tests that use real sockets.

use std::time::Duration;

use tokio::{task::yield_now, time};

/// Lets time pass as it does for a frozen process: the timers that are due fire late, and before this returns.
pub async fn skip_time(duration: Duration) {
    time::pause();
    time::advance(duration).await;
    time::resume();
    yield_now().await;
}
