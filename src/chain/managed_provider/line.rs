//! The line in which calls wait for their turn at a provider's rate.
//!
//! Awaited emails stand apart from the others, and the first of each kind take turns. So a sign-in code does not wait
//! behind a mailing, and a flood of codes does not stop the mailing.

use tokio::sync::{Mutex, MutexGuard};

#[derive(Default)]
pub(super) struct Line {
    first_awaited: Mutex<()>,
    first_other: Mutex<()>,
    head: Mutex<()>,
}

impl Line {
    /// Waits until the call is at the head of the line. It stays there until the result is dropped.
    pub(super) async fn reach_head(&self, is_awaited: bool) -> [MutexGuard<'_, ()>; 2] {
        let first_of_kind = if is_awaited { &self.first_awaited } else { &self.first_other }.lock().await;
        [self.head.lock().await, first_of_kind]
    }
}
