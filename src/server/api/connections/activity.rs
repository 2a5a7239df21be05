//! Detects when a connection has gone quiet, so that a stopping server does not wait for a client that neither sends
//! nor reads.

use std::{
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicU64, AtomicUsize, Ordering},
    },
    task::{Context, Poll, ready},
    time::Duration,
};

use bytes::Bytes;
use http_body::Frame;
use tokio::time::sleep;
use tokio_util::sync::{CancellationToken, WaitForCancellationFutureOwned};
use tonic::{Status, body::Body};

use crate::api::errors;

/// How long a connection must be quiet to count as idle. Long enough for a distant client to read the last response.
pub(super) const QUIET_PERIOD: Duration = Duration::from_secs(1);

/// Counts the open calls and the written bytes of one connection. Clones share the counts.
#[derive(Clone, Debug, Default)]
pub(in crate::api) struct Activity(Arc<Counts>);

#[derive(Debug, Default)]
struct Counts {
    /// The number of calls that have no response yet.
    calls: AtomicUsize,
    /// Bytes written to the client.
    written: AtomicU64,
}

impl Activity {
    /// Counts a call as open until the returned guard is dropped.
    pub(in crate::api) fn call(&self) -> OpenCall {
        self.0.calls.fetch_add(1, Ordering::Relaxed);
        OpenCall(self.clone())
    }

    pub(in crate::api) fn has_open_calls(&self) -> bool {
        self.0.calls.load(Ordering::Relaxed) > 0
    }

    pub(in crate::api) fn count_written(&self, bytes: usize) {
        self.0.written.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    /// Returns once no call is open and nothing has been written to the client for `time`. It checks only once per
    /// `time`, so it may return up to twice that long after the last write.
    pub(in crate::api) async fn quiet_for(&self, time: Duration) {
        let mut previous = None;
        loop {
            let calls = self.0.calls.load(Ordering::Relaxed);
            let written = self.0.written.load(Ordering::Relaxed);
            if calls == 0 && previous == Some((calls, written)) {
                return;
            }
            previous = Some((calls, written));
            sleep(time).await;
        }
    }
}

pub(in crate::api) struct OpenCall(Activity);

impl Drop for OpenCall {
    fn drop(&mut self) {
        self.0.0.calls.fetch_sub(1, Ordering::Relaxed);
    }
}

/// A request body that drops its trailers, and fails if it is still incomplete when the server stops waiting for it.
pub(in crate::api) struct CancellableBody {
    body: Body,
    abort_requests: CancellationToken,
    /// Created the first time that the body is pending.
    cancelled: Option<Pin<Box<WaitForCancellationFutureOwned>>>,
}

impl CancellableBody {
    pub(in crate::api) fn new(body: Body, abort_requests: CancellationToken) -> Self {
        Self { body, abort_requests, cancelled: None }
    }
}

impl http_body::Body for CancellableBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let this = &mut *self;
        if let Poll::Ready(frame) = Pin::new(&mut this.body).poll_frame(context) {
            // Drop trailers: tonic would let them overwrite the metadata, where the auth layer has put the client's
            // name.
            let is_trailers = matches!(&frame, Some(Ok(frame)) if frame.is_trailers());
            return Poll::Ready(if is_trailers { None } else { frame });
        }
        let cancelled = this.cancelled.get_or_insert_with(|| Box::pin(this.abort_requests.clone().cancelled_owned()));
        ready!(cancelled.as_mut().poll(context));
        Poll::Ready(Some(Err(errors::request_cut_off())))
    }
}
