//! The tasks of a process, one for each part.

use futures_util::{FutureExt as _, future::BoxFuture};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

/// Parts that stop together. None runs before [`Tasks::spawn`], so a start that fails leaves none running.
#[derive(Default)]
pub(super) struct Tasks {
    /// Tells the parts to stop.
    pub(super) stop: CancellationToken,
    added: Vec<(&'static str, BoxFuture<'static, ()>)>,
    running: Vec<(&'static str, JoinHandle<()>)>,
}

impl Tasks {
    pub(super) fn add(&mut self, name: &'static str, part: impl Future + Send + 'static) {
        self.added.push((name, part.map(drop).boxed()));
    }

    /// Runs the parts, and cancels `failed` when one ends, even by a panic.
    pub(super) fn spawn(&mut self, failed: &CancellationToken) {
        for (name, part) in self.added.drain(..) {
            let cancel_on_drop = failed.clone().drop_guard();
            self.running.push((name, tokio::spawn(part.map(|()| drop(cancel_on_drop)))));
        }
    }

    /// Stops the parts, and waits for them.
    pub(super) async fn finish(mut self) {
        self.stop.cancel();
        for (part, task) in self.running.drain(..) {
            if let Err(error) = task.await {
                tracing::error!(part, %error, "a part of Postrider failed");
            }
        }
    }
}

impl Drop for Tasks {
    /// Stops the parts without waiting for them.
    fn drop(&mut self) {
        self.stop.cancel();
    }
}
