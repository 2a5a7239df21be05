//! The upload queue. It combines the parts (encrypted message bodies) of concurrent callers into one object.
//!
//! There is no batching timer: an upload begins as soon as the concurrency limit allows, and takes the parts that are
//! waiting then. The callers of an object are answered together, so their rows are committed together too.

use std::{collections::VecDeque, ops::Range, sync::Arc, time::Duration};

use bytes::Bytes;
use parking_lot::Mutex;
use postrider_config::WhenUnavailable;
use time::Date;
use tokio::{
    sync::{Semaphore, oneshot},
    time::{Instant, timeout},
};
use uuid::Uuid;

use super::{ContentStore, Location, RequestError, RequestErrorKind, SealedPart};

/// The maximum number of parts and bytes in an object. A part above the byte limit gets an object of its own.
const MAX_OBJECT_PARTS: usize = 128;
const MAX_OBJECT_BYTES: usize = 4 * 1024 * 1024;

/// The minimum time between two warnings about slow uploads.
const WARNING_INTERVAL: Duration = Duration::from_secs(10);

/// The parts that wait for an upload. The queue has no limit of its own: its callers limit how much they add.
pub(super) struct UploadQueue {
    waiting: Mutex<VecDeque<Upload>>,
    upload_permits: Semaphore,
    warned_at: Mutex<Option<Instant>>,
}

struct Upload {
    day: Date,
    bytes: Bytes,
    answer: oneshot::Sender<Result<(Uuid, Range<u64>), RequestError>>,
}

impl UploadQueue {
    pub(super) fn new(concurrency: usize) -> Self {
        Self { waiting: Mutex::default(), upload_permits: Semaphore::new(concurrency), warned_at: Mutex::default() }
    }

    /// Returns the error for a caller that timed out after `limit`. Also logs it, at most once per warning interval.
    fn timeout_error(&self, limit: Duration) -> RequestError {
        let error = RequestError::no_answer(limit);
        let mut warned_at = self.warned_at.lock();
        if warned_at.is_none_or(|at| at.elapsed() >= WARNING_INTERVAL) {
            *warned_at = Some(Instant::now());
            tracing::warn!(%error, "an upload to the content store took longer than its caller can wait");
        }
        error
    }

    /// Takes the parts of the next object, which all belong to one day. A part is dropped if its caller has stopped
    /// waiting.
    fn next_object(&self) -> Vec<Upload> {
        let mut waiting = self.waiting.lock();
        let mut parts: Vec<Upload> = Vec::new();
        let mut bytes = 0;
        while let Some(next) = waiting.pop_front() {
            let is_other_day = parts.first().is_some_and(|first| first.day != next.day);
            let is_full = parts.len() >= MAX_OBJECT_PARTS || bytes + next.bytes.len() > MAX_OBJECT_BYTES;
            if is_other_day || (is_full && !parts.is_empty()) {
                waiting.push_front(next);
                break;
            }
            if !next.answer.is_closed() {
                bytes += next.bytes.len();
                parts.push(next);
            }
        }
        parts
    }
}

impl ContentStore {
    /// Uploads the part of a message into the folder of `day`, and returns its location once the store has confirmed
    /// the object. It times out early enough for a call that must be answered by `deadline`.
    pub(crate) async fn upload(
        self: &Arc<Self>,
        day: Date,
        part: SealedPart,
        deadline: Option<Instant>,
    ) -> Result<Location, RequestError> {
        let (answer, receiver) = oneshot::channel();
        // The limit allows one request timeout for waiting in the queue, plus the time limit of the upload itself. A
        // store that is slower counts as unavailable.
        let limit = self.settings.timeout + self.bucket.time_limit(part.bytes.len() as u64);
        let limit = deadline.map_or(limit, |deadline| limit.min(self.time_for_upload(deadline)));

        self.uploads.waiting.lock().push_back(Upload { day, bytes: part.bytes, answer });
        // Each part spawns a task, and each task takes at least one part if any is waiting, so no part is left behind.
        tokio::spawn(self.clone().upload_next());

        let answer = timeout(limit, receiver).await.map_err(|_| self.uploads.timeout_error(limit))?;
        let Ok(result) = answer else {
            return Err(RequestError::new(RequestErrorKind::Other, "the upload was aborted"));
        };
        let (object, range) = result?;
        Ok(Location { day, object, range, key: part.key })
    }

    /// Returns how much of a call's remaining time its upload may take, in whole milliseconds. The rest is for the
    /// database commit. With `WhenUnavailable::Database`, more is left for the commit, because it must also store the
    /// body if the upload fails.
    fn time_for_upload(&self, deadline: Instant) -> Duration {
        let remaining = deadline.saturating_duration_since(Instant::now());
        let share = match self.settings.when_unavailable {
            WhenUnavailable::Database => remaining / 2,
            WhenUnavailable::Refuse => remaining - remaining / 10,
        };
        Duration::new(share.as_secs(), share.subsec_millis() * 1_000_000)
    }

    async fn upload_next(self: Arc<Self>) {
        let _permit = self.uploads.upload_permits.acquire().await;
        if self.uploads.waiting.lock().is_empty() {
            return;
        }
        // Yield once, so that calls that have just arrived can add their parts to this object.
        tokio::task::yield_now().await;
        let parts = self.uploads.next_object();
        let Some(first) = parts.first() else { return };
        let object = self.new_object();
        let path = self.path_of(first.day, object);
        let payload = parts.iter().map(|part| part.bytes.clone()).collect();
        let written = self.health.upload(self.bucket.write(&path, payload)).await;

        let mut offset = 0;
        for Upload { bytes, answer, .. } in parts {
            let range = offset..offset + bytes.len() as u64;
            offset = range.end;
            // The caller may have stopped waiting.
            drop(answer.send(written.clone().map(|()| (object, range))));
        }
    }
}

#[cfg(test)]
mod tests {
    use time::macros::date;

    use super::*;

    #[test]
    fn an_object_has_limited_parts_and_bytes_of_one_day() {
        let (queue, mut callers) = (UploadQueue::new(1), Vec::new());
        let (today, tomorrow) = (date!(2026 - 12 - 01), date!(2026 - 12 - 02));
        let small = std::iter::repeat_n((today, 1), MAX_OBJECT_PARTS + 2);
        for (day, size) in small.chain([(tomorrow, 1), (tomorrow, MAX_OBJECT_BYTES + 1), (tomorrow, 1), (tomorrow, 1)])
        {
            let (answer, receiver) = oneshot::channel();
            queue.waiting.lock().push_back(Upload { day, bytes: vec![0; size].into(), answer });
            callers.push(receiver);
        }
        // The last caller has gone.
        callers.pop();
        let objects: [usize; 6] = std::array::from_fn(|_| queue.next_object().len());
        assert_eq!(objects, [MAX_OBJECT_PARTS, 2, 1, 1, 1, 0]);
    }
}
