//! A timeout that does not mistake a frozen process for a silent server.

use std::{pin::pin, time::Duration};

use tokio::time::{Instant, error::Elapsed, timeout, timeout_at};

/// The longest extension of a timeout.
const MAX_GRACE: Duration = Duration::from_secs(5);

/// Waits for a server's reply until `deadline`.
///
/// When a frozen process continues, its timers fire before it has read its sockets. The reply may have arrived long
/// ago, and missing it would send the email twice. So the wait is extended by the time that the timer was late.
pub(crate) async fn await_reply<T>(deadline: Instant, reply: impl Future<Output = T>) -> Result<T, Elapsed> {
    let mut reply = pin!(reply);
    match timeout_at(deadline, &mut reply).await {
        Ok(reply) => Ok(reply),
        Err(_) => timeout(deadline.elapsed().min(MAX_GRACE), reply).await,
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_timeout_is_extended_by_the_time_that_its_timer_was_late() {
        for (frozen_for, ends_after) in [(0, 30), (29, 30), (31, 32), (60, 65)] {
            let started = Instant::now();
            let wait = await_reply(started + Duration::from_secs(30), pending::<()>());
            let (result, ()) = tokio::join!(wait, advance(Duration::from_secs(frozen_for)));
            assert_eq!((result.is_err(), started.elapsed().as_secs()), (true, ends_after), "{frozen_for}");
        }
    }
}
