//! The whole stack of one provider: all that a call passes between the chain and the adapter, outermost first.
//!
//! ```text
//! Chain                           the tower service that the dispatcher calls; chooses a provider (decision.rs)
//!   Admission::admit              gives the permits for one call, or refuses it (admission.rs)
//!     upload, concurrency limits  wait for a slot
//!     throttle, rate limit        wait for the call's turn
//!     circuit breaker, cooldowns  refuse without waiting; so does a provider that is off
//!   plan limits                   counts the recipients in the database, or refuses (plan_limits.rs)
//!   AttemptLog::before_attempt    records that the attempt begins
//!   ProviderStack                 the tower service that `stack` builds; it refuses nothing
//!     TelemetryService            runs the call in the span of the attempt, counts it, and logs a refusal
//!     HealthService               makes the attempt, and reports it to the provider's health (health/mod.rs)
//!     call_adapter                calls `Provider::send`, and turns a panic into an outcome
//! ```
//!
//! Admission is not a layer, because `poll_ready` gets no request. Whether a call is admitted depends on the email's
//! sender, lane and size. An email may queue for several busy providers concurrently: the chain races their admissions,
//! as it could race tower's `ready()`, and calls only the winner, with its permits in a [`Call`].
//!
//! No layer may cancel a call: if a future is dropped while it sends, the outcome is unknown. That is why there is no
//! timeout layer, and the adapters enforce the deadlines themselves. To cut the call for a code, `HealthService` only
//! gives the adapter an earlier deadline.

use std::{
    collections::BTreeMap,
    convert::Infallible,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};

use futures_util::{FutureExt, future::BoxFuture};
use postrider_email::{
    delivery::{Attempt, Outcome, OutcomeClass, OutcomeScope, ProviderName, ProviderSignal, Skip, Verdict},
    message::{Clock, RecipientIndex},
};
use postrider_monitoring::telemetry;
use postrider_provider::{AdapterPanicked, CallProgress, Provider, SendRequest, guarded_send};
use tokio::time::{Instant, sleep_until};
use tower::{Service, ServiceBuilder, util::BoxCloneSyncService};
use tracing::Instrument;

use super::{
    admission::{Admission, Permits},
    concurrency_limit::ConcurrencyPermit,
    provider_refusals::ProviderRefusalLog,
    upload_limit::UploadLimit,
};
use crate::reservations::Counter;

/// The cooldown of a provider if other users of the account hold all the connections that the provider allows. It
/// is longer than a brief throttle, so messages go to the next provider.
const NO_SLOT_DELAY: Duration = Duration::from_secs(3);

/// A request that admission has allowed.
pub(super) struct Call {
    pub(super) permits: Permits,
    pub(super) request: SendRequest,
    /// The providers that were skipped since the previous attempt.
    pub(super) skipped: Vec<Skip>,
    /// See [`cut_after`](crate::decision::cut_after).
    pub(super) cut_after: Option<Duration>,
}

/// An adapter with its layers. It is always ready, and has no error: every failure is the outcome of an attempt.
pub(super) type ProviderStack = BoxCloneSyncService<Call, Attempt, Infallible>;

type Reply<T> = BoxFuture<'static, Result<T, Infallible>>;

/// Builds the tower layers around an adapter, outermost first.
pub(super) fn stack(
    provider: Arc<dyn Provider>,
    admission: &Admission,
) -> impl Service<Call, Response = Attempt, Error = Infallible, Future = Reply<Attempt>> + Clone + Send + Sync + use<> {
    let context = Arc::new(StackContext {
        provider: provider.name().clone(),
        recognizes_key_for: provider.capabilities().idempotency,
        clock: admission.context.clock.clone(),
        slow_calls: admission.slow_calls.clone(),
        uploads: admission.uploads.clone(),
        refusals: ProviderRefusalLog::new(),
    });
    ServiceBuilder::new()
        // Outermost, so that it sees whose fault a failure is, and its span covers what the health logs.
        .layer_fn(|inner| TelemetryService { context: context.clone(), inner })
        // Around the adapter, so that it holds the permits exactly while the adapter is busy.
        .layer_fn(|inner| HealthService { context: context.clone(), inner })
        // Innermost, so that the layers above also get an outcome if the adapter panics or omits a recipient.
        .service_fn(move |request| call_adapter(provider.clone(), request).map(Ok).boxed())
}

/// What the layers of one provider share.
struct StackContext {
    provider: ProviderName,
    recognizes_key_for: Option<Duration>,
    clock: Clock,
    slow_calls: Counter,
    uploads: UploadLimit,
    refusals: ProviderRefusalLog,
}

/// Runs each call in the span of its attempt, which continues the trace of the client's request. The span has the
/// provider, the skipped providers and the outcome, never a recipient. Afterwards, the attempt is counted in the
/// metrics, and a refusal is logged.
#[derive(Clone)]
struct TelemetryService<S> {
    context: Arc<StackContext>,
    inner: S,
}

impl<S: Service<Call, Error = Infallible, Future = Reply<Attempt>>> Service<Call> for TelemetryService<S> {
    type Response = Attempt;
    type Error = Infallible;
    type Future = Reply<Attempt>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        self.inner.poll_ready(cx)
    }

    fn call(&mut self, mut call: Call) -> Reply<Attempt> {
        let context = self.context.clone();
        let message = call.request.message.clone();
        let span = telemetry::attempt_span(&message, &context.provider);
        telemetry::record_skips(&span, &call.skipped);
        call.request.traceparent = telemetry::traceparent(&span, &message);
        let running = span.in_scope(|| self.inner.call(call));
        Box::pin(async move {
            let attempt = telemetry::with_server(&span, running).instrument(span.clone()).await?;
            telemetry::end_attempt(&span, &attempt.outcome);
            drop(span);
            telemetry::record_attempt(&context.provider, &attempt.outcome, attempt.duration);
            context.refusals.record(&context.provider, &message, &attempt.outcome);
            Ok(attempt)
        })
    }
}

/// Makes an attempt of each call, and reports it to the provider's health, which adjusts its outcome to whose fault it
/// is. It also returns the call's permits. A slow call is reported while it runs, and continues. A call that is dropped
/// reports nothing.
#[derive(Clone)]
struct HealthService<S> {
    context: Arc<StackContext>,
    inner: S,
}

impl<S: Service<SendRequest, Error = Infallible, Future = Reply<Outcome>>> Service<Call> for HealthService<S> {
    type Response = Attempt;
    type Error = Infallible;
    type Future = Reply<Attempt>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        self.inner.poll_ready(cx)
    }

    fn call(&mut self, Call { permits, mut request, skipped, cut_after }: Call) -> Reply<Attempt> {
        let Permits { mut health, mut concurrency, open_call } = permits;
        let context = self.context.clone();
        let started_at = context.clock.now();
        let start = Instant::now();
        let slow_at = start + health.slow_after();
        let cut_at = cut_after.map(|time| start + time);
        request.deadline = cut_at.map_or(request.deadline, |at| at.min(request.deadline));
        // A slow call counts as a failure, and a cut must not. By default, both times are the same for a probing code.
        let may_become_slow = cut_at.is_none_or(|at| slow_at < at);
        let progress = request.progress.clone();
        let message = request.message.clone();
        let is_large = concurrency.upload.is_some();
        if let Some(permit) = &concurrency.upload {
            progress.release_after_upload(permit);
        }
        let mut running = self.inner.call(request);
        Box::pin(async move {
            let mut outcome = tokio::select! {
                biased;
                outcome = &mut running => outcome?,
                () = becomes_slow(slow_at, &progress), if may_become_slow => {
                    let _counted = context.slow_calls.add_one();
                    health.report_slow();
                    concurrency.report_hanging();
                    running.await?
                }
            };
            drop(open_call);
            if cut_at.is_some_and(|at| progress.extend(at) <= Instant::now()) {
                outcome = outcome.into_cut();
            }
            // Return the slot before reporting the outcome, because the report may admit the next call.
            outcome.signal = return_slot(concurrency, outcome.signal);
            if is_large {
                context.uploads.record(&outcome, &progress);
            }
            let attempt = Attempt {
                provider: Some(context.provider.clone()),
                started_at,
                duration: start.elapsed(),
                recognizes_key_for: context.recognizes_key_for,
                outcome,
                skipped,
            };
            Ok(health.finish(&message, attempt, progress.upload_time()))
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
            tracing::error!(provider, "the adapter panicked; the outcome of the attempt is unknown");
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
