//! Moves work on large inputs to a blocking thread, so that it does not delay other tasks.

use tokio::task::{JoinError, spawn_blocking};

/// Runs `work` on a blocking thread if its input `is_large`. Small inputs are handled inline, which costs less than the
/// switch of threads. Each caller has its own threshold, since the cost per byte differs.
///
/// Fails if `work` panics on the blocking thread, or if the runtime shuts down before it starts.
pub async fn run_if<T: Send + 'static>(
    is_large: bool,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, JoinError> {
    if is_large { spawn_blocking(work).await } else { Ok(work()) }
}

#[cfg(test)]
mod tests {
    use std::thread;

    use super::*;

    #[tokio::test]
    async fn only_large_work_leaves_the_thread() {
        let caller = thread::current().id();
        assert_eq!(run_if(false, || thread::current().id()).await.expect("no panic"), caller);
        assert_ne!(run_if(true, || thread::current().id()).await.expect("no panic"), caller);
    }
}
