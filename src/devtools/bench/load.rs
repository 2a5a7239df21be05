//! Generates load: callers that call `SendEmail`, either as fast as they are answered or at a steady rate. Also has
//! functions that divide other work among concurrent tasks.

use std::{
    net::SocketAddr,
    ops::Range,
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use postrider_proto::v1::{SendEmailRequest, email_service_client::EmailServiceClient};
use time::OffsetDateTime;
use tokio::{
    task::JoinSet,
    time::{Instant, sleep, sleep_until},
};
use tonic::{
    Code,
    transport::{Channel, Endpoint},
};
use tonic_types::StatusExt as _;

use super::{BenchError, figures::rate, mail, with_context};

const CALLERS_PER_CONNECTION: usize = 16;

const CALL_TIMEOUT: Duration = Duration::from_secs(60);

/// The retry delay if the service asks for a retry without `RetryInfo`.
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// Runs the tasks concurrently, and returns the elapsed time.
pub(super) async fn run_all<F>(tasks: impl IntoIterator<Item = F>) -> Result<Duration, BenchError>
where
    F: Future<Output = Result<(), BenchError>> + Send + 'static,
{
    let started_at = Instant::now();
    let mut running: JoinSet<_> = tasks.into_iter().collect();
    while let Some(result) = running.join_next().await {
        result??;
    }
    Ok(started_at.elapsed())
}

/// Splits `numbers` among `tasks` concurrent tasks, each of which takes `batch` numbers at a time. Returns how many
/// numbers were processed per second.
pub(super) async fn run_in_batches<F>(
    tasks: usize,
    numbers: Range<u64>,
    batch: u64,
    work: impl Fn(Range<u64>) -> F + Clone + Send + Sync + 'static,
) -> Result<f64, BenchError>
where
    F: Future<Output = Result<(), BenchError>> + Send + 'static,
{
    let next = Arc::new(AtomicU64::new(numbers.start));
    let end = numbers.end;
    let task = |_| {
        let (next, work) = (next.clone(), work.clone());
        async move {
            loop {
                let first = next.fetch_add(batch, Ordering::Relaxed);
                if first >= end {
                    return Ok(());
                }
                work(first..end.min(first + batch)).await?;
            }
        }
    };
    Ok(rate(end - numbers.start, run_all((0..tasks).map(task)).await?))
}

/// A call that was answered with OK.
#[derive(Clone, Copy, Debug)]
pub(super) struct AnsweredCall {
    /// The number of the email.
    pub(super) number: u64,
    /// When the call was scheduled to start, by this machine's clock.
    pub(super) called_at: OffsetDateTime,
    /// When the answer arrived.
    pub(super) answered_at: OffsetDateTime,
}

/// A group of gRPC clients that call the service concurrently. Each email gets a sequence number, by which it is
/// recognized when it arrives at the provider.
pub(super) struct Callers {
    clients: Vec<EmailServiceClient<Channel>>,
    /// Builds the request for the email with the given number.
    pub(super) request: fn(u64) -> SendEmailRequest,
    /// The number of the next email.
    next: Arc<AtomicU64>,
}

impl Default for Callers {
    fn default() -> Self {
        Self { clients: Vec::new(), request: mail::request, next: Arc::default() }
    }
}

impl Callers {
    /// Connects `callers` callers to the service at `address`.
    pub(super) async fn connected(address: SocketAddr, callers: usize) -> Result<Self, BenchError> {
        let mut connected = Self::default();
        connected.connect(&[address], callers).await?;
        Ok(connected)
    }

    /// Replaces the current callers with `callers` others, spread over the services at `addresses`.
    pub(super) async fn connect(&mut self, addresses: &[SocketAddr], callers: usize) -> Result<(), BenchError> {
        let mut connections = Vec::new();
        // Open enough connections for all callers, and at least one to each service.
        for address in addresses.iter().cycle().take(callers.div_ceil(CALLERS_PER_CONNECTION).max(addresses.len())) {
            let endpoint =
                Endpoint::from_shared(format!("http://{address}")).map_err(with_context("not an address"))?;
            let channel =
                endpoint.timeout(CALL_TIMEOUT).connect().await.map_err(with_context("no connection to gRPC"))?;
            connections.push(EmailServiceClient::new(channel));
        }
        self.clients = connections.into_iter().cycle().take(callers).collect();
        Ok(())
    }

    /// One of the callers, for calls other than `SendEmail`.
    pub(super) fn first(&self) -> EmailServiceClient<Channel> {
        self.clients.first().expect("callers are connected").clone()
    }

    /// How many emails were sent so far.
    pub(super) fn sent(&self) -> u64 {
        self.next.load(Ordering::Relaxed)
    }

    /// Reserves numbers for emails that bypass gRPC, such as direct inserts or SQL intake. `sent` includes them.
    pub(super) fn reserve_numbers(&self, emails: u64) -> Range<u64> {
        let first = self.next.fetch_add(emails, Ordering::Relaxed);
        first..first + emails
    }

    /// Sends `emails` emails in a closed loop: each caller sends its next email as soon as it has a response. Returns
    /// responses per second.
    pub(super) async fn send(&self, emails: u64) -> Result<f64, BenchError> {
        let end = self.sent() + emails;
        Ok(rate(emails, self.send_while(move |number| number < end).await?))
    }

    /// Like `send`, but for a duration instead of a number of emails.
    pub(super) async fn send_for(&self, time: Duration) -> Result<(), BenchError> {
        let end = Instant::now() + time;
        self.send_while(move |_| Instant::now() < end).await.map(drop)
    }

    async fn send_while(
        &self,
        should_send: impl Fn(u64) -> bool + Copy + Send + 'static,
    ) -> Result<Duration, BenchError> {
        run_all(self.clients.iter().map(|client| {
            let (mut client, request, next) = (client.clone(), self.request, self.next.clone());
            async move {
                // Takes the next email number atomically, unless the load is over.
                let take = move |number| should_send(number).then_some(number + 1);
                while let Ok(number) = next.try_update(Ordering::Relaxed, Ordering::Relaxed, take) {
                    call(&mut client, || request(number)).await?;
                }
                Ok(())
            }
        }))
        .await
    }

    /// Sends emails at a steady rate while `work` runs. This is an open loop: a slow response delays no other call.
    /// Returns the responses and the result of `work`.
    pub(super) async fn send_during<T>(
        &self,
        per_second: f64,
        work: impl Future<Output = T>,
    ) -> Result<(Vec<AnsweredCall>, T), BenchError> {
        let mut work = pin!(work);
        let mut calls: JoinSet<Result<AnsweredCall, BenchError>> = JoinSet::new();
        let mut answers = Vec::new();
        let started_at = Instant::now();
        let start_time = OffsetDateTime::now_utc();
        let mut clients = self.clients.iter().cycle().cloned();
        let mut due = Duration::ZERO;
        let result = loop {
            tokio::select! {
                () = sleep_until(started_at + due) => {}
                result = &mut work => break result,
            }
            let mut client = clients.next().expect("callers are connected");
            let number = self.reserve_numbers(1).start;
            let called_at = start_time + due;
            let request = self.request;
            calls.spawn(async move {
                call(&mut client, || request(number)).await?;
                Ok(AnsweredCall { number, called_at, answered_at: OffsetDateTime::now_utc() })
            });
            due += Duration::from_secs_f64(1.0 / per_second);
            // Collect finished calls here, so that a failure ends the load immediately.
            while let Some(joined) = calls.try_join_next() {
                answers.push(joined??);
            }
        };
        while let Some(joined) = calls.join_next().await {
            answers.push(joined??);
        }
        Ok((answers, result))
    }
}

/// Calls `SendEmail`, and retries while the service answers `RESOURCE_EXHAUSTED`.
async fn call(
    client: &mut EmailServiceClient<Channel>,
    request: impl Fn() -> SendEmailRequest,
) -> Result<(), BenchError> {
    let started_at = Instant::now();
    loop {
        match client.send_email(request()).await {
            Ok(_) => return Ok(()),
            Err(status) if status.code() == Code::ResourceExhausted && started_at.elapsed() < CALL_TIMEOUT => {
                let delay = status.get_details_retry_info().and_then(|info| info.retry_delay);
                sleep(delay.unwrap_or(RETRY_DELAY)).await;
            }
            Err(status) => {
                return Err(BenchError::Other(format!("a call failed: {:?}: {}", status.code(), status.message())));
            }
        }
    }
}
