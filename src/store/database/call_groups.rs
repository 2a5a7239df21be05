//! Lets concurrent calls share a statement. A call starts immediately, unless a statement for its key is running. The
//! calls that arrive during a statement form the next group, so none gets an answer from before it was made.

use std::{collections::HashMap, hash::Hash, sync::Arc};

use futures_util::FutureExt as _;
use parking_lot::Mutex;
use tokio::sync::oneshot;

use crate::{FaultKind, StoreError};

/// The calls that wait for a statement, which answers up to `MAX_SIZE` of them. A key is present while a task works on
/// its calls.
pub(crate) struct CallGroups<Key, Request, Answer, const MAX_SIZE: usize>(
    Mutex<HashMap<Key, Vec<Call<Request, Answer>>>>,
);

struct Call<Request, Answer> {
    request: Request,
    reply: oneshot::Sender<Result<Answer, StoreError>>,
}

impl<Key, Request, Answer, const MAX_SIZE: usize> Default for CallGroups<Key, Request, Answer, MAX_SIZE> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<Key, Request, Answer, const MAX_SIZE: usize> CallGroups<Key, Request, Answer, MAX_SIZE>
where
    Key: Clone + Eq + Hash + Send + Sync + 'static,
    Request: Send + 'static,
    Answer: Send + 'static,
{
    /// Answers a request with its group. `run` returns one answer for each request, in their order, and must do the
    /// same for all calls of a key. It runs in a task of its own, so a caller that stops waiting affects no other.
    pub(crate) async fn call<Run>(
        self: &Arc<Self>,
        key: Key,
        request: Request,
        run: impl Fn(Vec<Request>) -> Run + Send + 'static,
    ) -> Result<Answer, StoreError>
    where
        Run: Future<Output = Result<Vec<Answer>, StoreError>> + Send + 'static,
    {
        let (reply, answer) = oneshot::channel();
        if self.enqueue(&key, Call { request, reply }) {
            tokio::spawn(self.clone().work(key, run));
        }
        answer.await.map_err(|_| StoreError::Unavailable("the statement was interrupted".into()))?
    }

    /// Returns whether the key needs a task.
    fn enqueue(&self, key: &Key, call: Call<Request, Answer>) -> bool {
        let mut waiting = self.0.lock();
        let is_first = !waiting.contains_key(key);
        waiting.entry(key.clone()).or_default().push(call);
        is_first
    }

    async fn work<Run>(self: Arc<Self>, key: Key, run: impl Fn(Vec<Request>) -> Run)
    where
        Run: Future<Output = Result<Vec<Answer>, StoreError>>,
    {
        while let Some(group) = self.next_group(&key) {
            let (requests, mut replies): (Vec<_>, Vec<_>) =
                group.into_iter().map(|call| (call.request, call.reply)).unzip();
            // A panic must not leave the key without a task.
            let Ok(result) = std::panic::AssertUnwindSafe(run(requests)).catch_unwind().await else { continue };
            match result {
                Ok(answers) => {
                    for (reply, answer) in replies.into_iter().zip(answers) {
                        drop(reply.send(Ok(answer)));
                    }
                }
                Err(error) => {
                    // Otherwise the calls behind a group that got no connection would wait as long again.
                    if matches!(error.database_fault(), Some(FaultKind::Unreachable | FaultKind::OutOfConnections))
                        && let Some(waiting) = self.0.lock().get_mut(&key)
                    {
                        replies.extend(waiting.drain(..).map(|call| call.reply));
                    }
                    for reply in replies {
                        drop(reply.send(Err(error.clone())));
                    }
                }
            }
        }
    }

    /// Takes the calls whose callers still wait. If there are none, it removes the key, and the task must end.
    fn next_group(&self, key: &Key) -> Option<Vec<Call<Request, Answer>>> {
        let mut waiting = self.0.lock();
        let calls = waiting.get_mut(key)?;
        calls.retain(|call| !call.reply.is_closed());
        if calls.is_empty() {
            waiting.remove(key);
            return None;
        }
        Some(calls.drain(..calls.len().min(MAX_SIZE)).collect())
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::{Instant, sleep, timeout};

    use super::*;

    type Groups = Arc<CallGroups<char, u64, Vec<u64>, 10>>;

    /// Calls at that second, and returns the call's group. A statement takes 10 s.
    async fn call_at(groups: &Groups, key: char, second: u64) -> Vec<u64> {
        sleep(Duration::from_secs(second)).await;
        let run = |group: Vec<u64>| async move {
            sleep(Duration::from_secs(10)).await;
            Ok(vec![group.clone(); group.len()])
        };
        groups.call(key, second, run).await.unwrap()
    }

    #[tokio::test(start_paused = true)]
    async fn calls_during_a_statement_share_the_next_one_of_their_key() {
        let groups = Groups::default();
        let start = Instant::now();
        let calls = [('a', 0), ('a', 1), ('b', 2), ('a', 3), ('a', 11)].map(|(key, at)| call_at(&groups, key, at));
        assert_eq!(futures_util::future::join_all(calls).await, [vec![0], vec![1, 3], vec![2], vec![1, 3], vec![11]]);
        assert_eq!(start.elapsed().as_secs(), 30);
        assert!(groups.0.lock().is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn a_caller_that_stops_waiting_affects_no_other() {
        let groups = Groups::default();
        let until = |end, at| timeout(Duration::from_secs(end), call_at(&groups, 'a', at));
        let (.., longest_waiting) = tokio::join!(until(5, 0), until(5, 1), until(15, 2), until(60, 3));
        assert_eq!(longest_waiting, Ok(vec![2, 3]));
    }
}
