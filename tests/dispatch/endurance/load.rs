//! Callers that send all the time, and retry each email until one of the processes accepts it.

use std::{sync::Arc, time::Duration};

use postrider_proto::v1::SendEmailRequest;
use postrider_test_support::caller::{WAIT_TIMEOUT, email_to, held};
use tokio::{
    task::{JoinHandle, JoinSet},
    time::{Instant, sleep, timeout},
};
use tokio_util::sync::CancellationToken;
use tonic::Code;

use super::{fleet::TestBed, follower::Follower, unsent::end_unsent};

const CALLERS: usize = 6;
/// The delay of a caller between two emails, in milliseconds.
const DELAYS_MS: std::ops::RangeInclusive<u64> = 1..=100;
/// How long a caller waits for an answer before it calls another process.
pub const ANSWER: Duration = Duration::from_secs(2);
/// One in so many emails is sent again although it was accepted.
const DUPLICATED: usize = 10;
/// One in so many is under HOLD, if the provider recognizes keys. Otherwise unknown outcomes would need manual action.
const HELD: usize = 4;

pub struct Load {
    stop: CancellationToken,
    callers: JoinSet<Accepted>,
    unsent: JoinHandle<Vec<String>>,
    follower: Follower,
}

/// What is left of a load that was stopped.
pub struct StoppedLoad {
    pub accepted: Accepted,
    /// The ids of the messages that were never to be sent.
    pub unsent: Vec<String>,
    /// It still reads.
    pub follower: Follower,
}

/// What the callers have sent.
#[derive(Default)]
pub struct Accepted {
    /// The messages' ids, one for each email.
    pub ids: Vec<String>,
    /// How many calls failed and were made again.
    pub failed_calls: usize,
}

impl Load {
    pub async fn start(test_bed: &Arc<TestBed>) -> Self {
        let follower = Follower::start(test_bed).await;
        let stop = CancellationToken::new();
        let callers = (0..CALLERS).map(|caller| send_until(stop.clone(), test_bed.clone(), caller)).collect();
        let unsent = tokio::spawn(end_unsent(stop.clone(), test_bed.clone()));
        Self { stop, callers, unsent, follower }
    }

    /// Stops the callers once their last emails are accepted.
    pub async fn stop(self) -> StoppedLoad {
        self.stop.cancel();
        let mut all = Accepted::default();
        for accepted in self.callers.join_all().await {
            all.ids.extend(accepted.ids);
            all.failed_calls += accepted.failed_calls;
        }
        StoppedLoad {
            accepted: all,
            unsent: self.unsent.await.expect("its calls are answered"),
            follower: self.follower,
        }
    }
}

async fn send_until(stop: CancellationToken, test_bed: Arc<TestBed>, caller: usize) -> Accepted {
    let mut accepted = Accepted::default();
    while !stop.is_cancelled() {
        let index = accepted.ids.len();
        let request = email_to(&format!("reader-{caller}-{index}@example.net"));
        let request = if test_bed.knows_keys() && index % HELD == 1 { held(request) } else { request };
        let id = send(&test_bed, &request, &mut accepted.failed_calls).await;
        if index % DUPLICATED == 0 {
            let again = send(&test_bed, &request, &mut accepted.failed_calls).await;
            assert_eq!(again, id, "one key, two messages");
        }
        accepted.ids.push(id);
        sleep(Duration::from_millis(rand::random_range(DELAYS_MS))).await;
    }
    accepted
}

/// Sends an email until it is accepted, each time to any of the processes.
pub async fn send(test_bed: &TestBed, request: &SendEmailRequest, failed_calls: &mut usize) -> String {
    let deadline = Instant::now() + WAIT_TIMEOUT;
    loop {
        let failure = match timeout(ANSWER, test_bed.any_caller().try_send(request.clone())).await {
            Ok(Ok(id)) => return id,
            Ok(Err(status)) => {
                assert!(may_be_retried(&status), "{status:?}");
                status.to_string()
            }
            Err(_) => "no answer".to_owned(),
        };
        assert!(Instant::now() < deadline, "it is never accepted: {failure}");
        *failed_calls += 1;
        sleep(Duration::from_millis(20)).await;
    }
}

/// Whether the service says so, or the connection was lost before an answer.
pub fn may_be_retried(status: &tonic::Status) -> bool {
    let broke = std::error::Error::source(status).is_some();
    broke || matches!(status.code(), Code::Unavailable | Code::DeadlineExceeded | Code::ResourceExhausted)
}
