//! The whole stack of one provider: all that a call passes between the chain and the adapter, outermost first.
//!
//! ```text
//! Chain                           the tower service that the dispatcher calls; chooses a provider (decision.rs)
//!   Admission::admit              gives the permits for one call, or refuses it (admission.rs)
//!     upload, concurrency limits  wait for a slot
//!     throttle, rate limit        wait for the call's turn
//!     circuit breaker, cooldowns  refuse without waiting; so does a provider that is off
//!   daily limit                   counts the recipients in the database, or refuses (daily_limit.rs)
//!   AttemptLog::before_attempt    records that the attempt begins
//!   ProviderStack                 the tower service that `stack` builds; it refuses nothing
//!     TraceLayer                  runs the call in the span of the attempt
//!     CircuitBreakerReportLayer   decides whose fault a failure is, and tells the circuit breaker and the cooldowns
//!     call_adapter                calls `Provider::send`, and turns a panic into an outcome
//! ```
//!
//! Admission is not a layer, because an email may queue for several busy providers concurrently. The chain races their
//! admissions, and calls only the winner, with its permits in a [`Call`]. Racing whole calls could send an email twice.
//!
//! No layer may cancel a call: if a future is dropped while it sends, the outcome is unknown. That is why there is no
//! timeout layer, and the adapters enforce the deadlines themselves.

use std::{
    collections::BTreeMap,
    convert::Infallible,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};

use futures_util::{FutureExt, future::BoxFuture};
use postrider_email::{
    delivery::{Outcome, OutcomeClass, OutcomeScope, ProviderName, ProviderSignal, Skip, Verdict},
    message::RecipientIndex,
};
use postrider_monitoring::telemetry::{self, log};
use postrider_provider::{AdapterPanicked, CallProgress, Provider, SendRequest, guarded_send};
use tokio::time::{Instant, sleep_until};
use tower::{Layer, Service, ServiceBuilder, util::BoxCloneSyncService};
use tracing::Instrument;

use super::{admission::Permits, concurrency_limit::ConcurrencyPermit};

/// The cooldown of a provider if other users of the account hold all the connections that the provider allows. It
/// is longer than a brief throttle, so messages go to the next provider.
const NO_SLOT_DELAY: Duration = Duration::from_secs(3);

/// A request that admission has allowed.
pub(super) struct Call {
    pub(super) permits: Permits,
    pub(super) request: SendRequest,
    /// The providers that were skipped since the previous attempt. They are recorded in the trace.
    pub(super) skipped: Vec<Skip>,
}

/// An adapter with its layers. It is always ready, and has no error: every failure is an outcome.
pub(super) type ProviderStack = BoxCloneSyncService<Call, Outcome, Infallible>;

type OutcomeFuture = BoxFuture<'static, Result<Outcome, Infallible>>;

/// Builds the tower layers around an adapter, outermost first.
pub(super) fn stack(
    provider: Arc<dyn Provider>,
) -> impl Service<Call, Response = Outcome, Error = Infallible, Future = OutcomeFuture> + Clone + Send + Sync + 'static
{
    ServiceBuilder::new()
        // Outermost, so that the span of the attempt covers all logs of the call.
        .layer(TraceLayer { provider: provider.name().clone() })
        // Around the adapter, so that it holds the permits exactly while the adapter is busy.
        .layer(CircuitBreakerReportLayer)
        // Innermost, so that the layers above also get an outcome if the adapter panics or omits a recipient.
        .service_fn(move |request| call_adapter(provider.clone(), request).map(Ok).boxed())
}

/// Runs each call in the span of its attempt, which continues the trace of the client's request. The span has the
/// provider, the skipped providers and the outcome, never a recipient.
struct TraceLayer {
    provider: ProviderName,
}

impl<S> Layer<S> for TraceLayer {
    type Service = TraceService<S>;

    fn layer(&self, inner: S) -> Self::Service {
        TraceService { provider: self.provider.clone(), inner }
    }
}

#[derive(Clone)]
struct TraceService<S> {
    provider: ProviderName,
    inner: S,
}

impl<S> Service<Call> for TraceService<S>
where
    S: Service<Call, Response = Outcome, Error = Infallible, Future = OutcomeFuture>,
{
    type Response = Outcome;
    type Error = Infallible;
    type Future = OutcomeFuture;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        self.inner.poll_ready(cx)
    }

    fn call(&mut self, mut call: Call) -> OutcomeFuture {
        let span = telemetry::attempt_span(&call.request.message, &self.provider);
        telemetry::record_skips(&span, &call.skipped);
        call.request.traceparent = telemetry::traceparent(&span, &call.request.message);
        let outcome = span.in_scope(|| self.inner.call(call));
        let attempt = span.clone();
        let traced = async move {
            let outcome = telemetry::with_server(&attempt, outcome).await?;
            telemetry::end_attempt(&attempt, &outcome);
            Ok(outcome)
        };
        Box::pin(traced.instrument(span))
    }
}

/// Rewrites the outcome of a call by whether the provider or the message is at fault, and reports it to the health
/// tracker, which holds the circuit breaker and the cooldowns. It also returns the call's slot. A slow call is reported
/// while it runs, and continues. A call that is dropped reports nothing.
struct CircuitBreakerReportLayer;

impl<S> Layer<S> for CircuitBreakerReportLayer {
    type Service = CircuitBreakerReportService<S>;

    fn layer(&self, inner: S) -> Self::Service {
        CircuitBreakerReportService { inner }
    }
}

#[derive(Clone)]
struct CircuitBreakerReportService<S> {
    inner: S,
}

impl<S> Service<Call> for CircuitBreakerReportService<S>
where
    S: Service<SendRequest, Response = Outcome, Error = Infallible, Future = OutcomeFuture>,
{
    type Response = Outcome;
    type Error = Infallible;
    type Future = OutcomeFuture;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        self.inner.poll_ready(cx)
    }

    fn call(&mut self, Call { permits, request, .. }: Call) -> OutcomeFuture {
        let Permits { mut health, mut concurrency, open_call } = permits;
        let slow_at = Instant::now() + health.slow_after();
        let progress = request.progress.clone();
        let message = request.message.clone();
        let mut running = self.inner.call(request);
        Box::pin(async move {
            let mut outcome = tokio::select! {
                biased;
                outcome = &mut running => outcome?,
                () = becomes_slow(slow_at, &progress) => {
                    let _counted = health.report_slow();
                    concurrency.report_hanging();
                    running.await?
                }
            };
            drop(open_call);
            // Return the slot before reporting the outcome, because the report may admit the next call.
            outcome.signal = return_slot(concurrency, outcome.signal);
            health.upload_time = progress.upload_time();
            let outcome = health.assign_blame(&message, outcome);
            health.finish(&outcome);
            Ok(outcome)
        })
    }
}

/// Completes when a call is slow. Its upload does not count, since a slow line says nothing about the provider.
async fn becomes_slow(slow_at: Instant, progress: &CallProgress) {
    loop {
        let upload_time = progress.upload_time();
        sleep_until(slow_at + upload_time).await;
        if progress.upload_time() == upload_time {
            return;
        }
    }
}

/// Releases the slot of a finished call, and returns the signal to report. That is usually `signal`.
///
/// If the provider refused the call for too many connections, the concurrency limit is lowered. If this process then
/// has no other connection to the provider, the signal becomes a short cooldown.
fn return_slot(slot: ConcurrencyPermit, signal: ProviderSignal) -> ProviderSignal {
    if let ProviderSignal::ConnectionLimit { others } = signal
        && !slot.report_refusal(others)
    {
        return ProviderSignal::Cooldown { retry_after: Some(NO_SLOT_DELAY) };
    }
    signal
}

/// Always returns an outcome with one verdict for each recipient.
async fn call_adapter(provider: Arc<dyn Provider>, request: SendRequest) -> Outcome {
    let recipients = request.recipients.clone();
    match guarded_send(&*provider, request).await {
        Ok(outcome) => with_every_recipient(outcome, &recipients),
        Err(AdapterPanicked) => {
            let provider = provider.name().as_str();
            log::error!(provider, "the adapter panicked; the outcome of the attempt is unknown");
            Outcome::uniform(&recipients, &outcome_unknown("panic"), ProviderSignal::Failing { retry_after: None })
        }
    }
}

/// Makes sure that there is one verdict for each offered recipient, in order. A missing verdict becomes an unknown
/// outcome, since the message may have been sent. Duplicates and verdicts for other recipients are dropped.
fn with_every_recipient(outcome: Outcome, recipients: &[RecipientIndex]) -> Outcome {
    if outcome.verdicts.iter().map(|(recipient, _)| recipient).eq(recipients) {
        return outcome;
    }

    let mut by_recipient = BTreeMap::new();
    for (recipient, verdict) in outcome.verdicts {
        by_recipient.entry(recipient).or_insert(verdict);
    }

    let mut verdicts = Vec::with_capacity(recipients.len());
    for &recipient in recipients {
        let verdict = by_recipient.remove(&recipient).unwrap_or_else(|| outcome_unknown("no verdict"));
        verdicts.push((recipient, verdict));
    }
    Outcome { verdicts, ..outcome }
}

fn outcome_unknown(code: &str) -> Verdict {
    Verdict::new(OutcomeClass::OutcomeUnknown, OutcomeScope::Connection, code, "")
}

#[cfg(test)]
mod tests;
