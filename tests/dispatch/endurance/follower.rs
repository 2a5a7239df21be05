//! A caller that reads status events all the time, and keeps reconnecting to any of the processes with its cursor.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use postrider_proto::v1::{
    StatusEventKind, StreamEventsRequest, StreamedEvent, email_service_client::EmailServiceClient,
};
use postrider_test_support::caller::WAIT_TIMEOUT;
use tokio::{
    task::JoinHandle,
    time::{Instant, sleep, timeout},
};
use tokio_util::sync::CancellationToken;
use tonic::{Code, Status};

use super::fleet::TestBed;

/// How long a stream is read before another is opened, in milliseconds.
const STREAM_LASTS: std::ops::RangeInclusive<u64> = 200..=2_000;

pub struct Follower {
    stop: CancellationToken,
    reading: JoinHandle<Reader>,
}

struct Reader {
    test_bed: Arc<TestBed>,
    cursor: String,
    events: Vec<StreamedEvent>,
}

impl Follower {
    /// Returns when its subscription has begun.
    pub async fn start(test_bed: &Arc<TestBed>) -> Self {
        let mut reader = Reader { test_bed: test_bed.clone(), cursor: String::new(), events: Vec::new() };
        reader.catch_up().await;
        let stop = CancellationToken::new();
        let stopped = stop.clone();
        let reading = tokio::spawn(async move {
            while !stopped.is_cancelled() {
                let request = StreamEventsRequest::default();
                reader.read_for(Duration::from_millis(rand::random_range(STREAM_LASTS)), request).await;
            }
            reader
        });
        Self { stop, reading }
    }

    /// Reads the events so far, and returns the kinds of those of each message, in the order of the stream.
    pub async fn finish(self) -> BTreeMap<String, Vec<StatusEventKind>> {
        self.stop.cancel();
        let mut reader = self.reading.await.expect("no cursor is refused");
        reader.catch_up().await;
        let mut ends: BTreeMap<String, Vec<StatusEventKind>> = BTreeMap::new();
        for event in reader.events {
            let status = event.status.expect("no provider reports anything");
            assert_eq!(status.recipients.len(), 1, "{status:?}");
            ends.entry(event.message_id).or_default().push(status.kind());
        }
        ends
    }
}

impl Reader {
    async fn catch_up(&mut self) {
        let deadline = Instant::now() + WAIT_TIMEOUT;
        let request = StreamEventsRequest { until_caught_up: true, ..Default::default() };
        while !self.read_for(Duration::from_secs(10), request.clone()).await {
            assert!(Instant::now() < deadline, "the events cannot be read");
        }
    }

    /// Reads one stream for that long at most. Returns whether it has ended without an error.
    async fn read_for(&mut self, limit: Duration, request: StreamEventsRequest) -> bool {
        let Ok(ended) = timeout(limit, self.read(request)).await else { return false };
        if let Err(status) = &ended {
            assert!(!matches!(status.code(), Code::InvalidArgument | Code::OutOfRange), "{status:?}");
            sleep(Duration::from_millis(20)).await;
        }
        ended.is_ok()
    }

    async fn read(&mut self, request: StreamEventsRequest) -> Result<(), Status> {
        let request = StreamEventsRequest { cursor: self.cursor.clone(), status_events: true, ..request };
        let mut service = EmailServiceClient::new(self.test_bed.any_caller().channel());
        let mut stream = service.stream_events(request).await?.into_inner();
        while let Some(response) = stream.message().await? {
            self.events.extend(response.events);
            self.cursor = response.cursor;
        }
        Ok(())
    }
}
