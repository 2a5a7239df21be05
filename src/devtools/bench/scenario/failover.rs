//! A provider stops answering under load. Measures how long until no message waits for it, and how much longer messages
//! take while its circuit is open.
//!
//! The SMTP provider stops before it could have accepted anything, so the next provider is tried immediately. The HTTP
//! provider stops after it received the whole request, so the outcome is unknown and a retry backoff comes first.

use std::time::Duration;

use postrider_config::{DEFAULT_CHAIN, ProviderKind, Settings};
use postrider_email::delivery::ProviderName;
use postrider_shared_health::CircuitState;
use time::OffsetDateTime;
use tokio::time::{Instant, sleep};

use super::latency::KEEP_ARRIVAL_TIMES;
use crate::{
    bench::{
        BenchError, Figure, ReportRow, Scale, Unit,
        figures::percentile,
        provider::Protocol,
        service::{Delivery, TestService, timed_out},
        testbed::Testbed,
    },
    sandbox::Inbox,
};

const PRIMARY: &str = "primary";
const BACKUP: &str = "backup";

/// The goal is that no message waits for the silent provider longer than the timeout, the retry delay and this
/// allowance for sending through the backup.
const ALLOWANCE: Duration = Duration::from_millis(250);

/// The longest wait for the circuit to open.
const CIRCUIT_TIMEOUT: Duration = Duration::from_secs(90);
const POLL_INTERVAL: Duration = Duration::from_millis(5);

pub(super) async fn failover(testbed: &Testbed<'_>) -> Result<Vec<ReportRow>, BenchError> {
    let mut rows = Vec::new();
    for protocol in Protocol::ALL {
        testbed.begin_step(&format!("{} stops answering", protocol.as_str()));
        rows.push(Box::pin(measure(testbed, protocol)).await?);
        testbed.remove_schemas().await?;
    }
    Ok(rows)
}

async fn measure(testbed: &Testbed<'_>, protocol: Protocol) -> Result<ReportRow, BenchError> {
    let scale = testbed.scale;
    let inbox = Inbox::new(KEEP_ARRIVAL_TIMES);
    let mut service = TestService::new(testbed.schema(&inbox).await?, inbox);
    service.add_provider(protocol, PRIMARY).await?;
    service.add_provider(Protocol::Smtp, BACKUP).await?;
    let mut only_backup = service.settings.clone();
    only_backup.providers.remove(PRIMARY);
    only_backup.chains.insert(DEFAULT_CHAIN.to_owned(), [BACKUP].into_iter().collect());

    shorten_timeouts(&mut service.settings, scale);
    service.start(scale.callers).await?;
    let (outage, times) = service.callers.send_during(scale.failover_rate, stop_primary(scale, &service)).await?;
    let times = times?;
    service.wait_until_sent().await?;
    service.stop().await?;

    // The same load without the failed provider: the latency of the backup alone.
    service.settings = only_backup;
    service.start(scale.callers).await?;
    let (alone, ()) = service.callers.send_during(scale.failover_rate, sleep(scale.failover_phase)).await?;
    service.wait_until_sent().await?;
    service.finish().await?;

    let outage = service.deliveries(&outage);
    // Find the last arrival among the messages that were accepted before the circuit opened.
    let waited = outage.iter().filter(|delivery| delivery.call.answered_at <= times.opened_at);
    let last = waited.map(|delivery| delivery.arrived_at).max().unwrap_or(times.opened_at);
    let extra = median_delay(&outage, last)? - median_delay(&service.deliveries(&alone), last)?;
    let retry_delay = if protocol == Protocol::Http { scale.retry_delay } else { Duration::ZERO };
    let limit = (scale.provider_timeout + retry_delay + ALLOWANCE).as_secs_f64();
    let measured = vec![
        seconds("until_none_waits", (last - times.silent_at).as_seconds_f64()).at_most(limit),
        Figure::milliseconds("extra", extra).at_most(1.0),
        seconds("circuit_open_after", (times.opened_at - times.silent_at).as_seconds_f64()),
        Figure::per_second("rate", scale.failover_rate),
    ];
    let against =
        vec![seconds("timeout", scale.provider_timeout.as_secs_f64()), seconds("pause", retry_delay.as_secs_f64())];
    Ok(ReportRow { against, ..ReportRow::new(format!("{} silent", protocol.as_str()), measured) })
}

/// The median time in milliseconds from a call's answer to the arrival of its email, for the calls that were answered
/// after `after`.
fn median_delay(deliveries: &[Delivery], after: OffsetDateTime) -> Result<f64, BenchError> {
    let delays: Vec<f64> =
        deliveries.iter().filter(|delivery| delivery.call.answered_at > after).map(Delivery::delay).collect();
    percentile(&delays, 50.0)
}

fn seconds(name: &'static str, value: f64) -> Figure {
    Figure::new(name, value, Unit::Seconds)
}

/// Applies the benchmark's short timeouts from `scale`. The circuit stays open for the rest of the run, so that
/// half-open probes do not affect the figures. The backup is left alone: a busy machine would make it time out.
fn shorten_timeouts(settings: &mut Settings, scale: &Scale) {
    settings.retry.pause = scale.retry_delay;
    settings.retry.jitter = 0.0;
    let primary = settings.providers.get_mut(PRIMARY).expect("it was added");
    primary.breaker.window = scale.breaker_window;
    primary.breaker.open_for = CIRCUIT_TIMEOUT * 10;
    primary.breaker.open_longest = Some(CIRCUIT_TIMEOUT * 10);
    match &mut primary.kind {
        ProviderKind::Smtp(smtp) => smtp.command_timeout = Some(scale.provider_timeout),
        ProviderKind::Http(http) => http.timeout = scale.provider_timeout,
        ProviderKind::Api(api) => api.timeout = scale.provider_timeout,
    }
}

/// When the provider stopped answering, and when its circuit opened.
struct Times {
    silent_at: OffsetDateTime,
    opened_at: OffsetDateTime,
}

/// Makes the primary provider stop answering after one `Scale::failover_phase`. Then waits until the circuit has opened
/// and the delayed messages have arrived. Returns after one more `Scale::failover_phase`.
async fn stop_primary(scale: &Scale, service: &TestService) -> Result<Times, BenchError> {
    sleep(scale.failover_phase).await;
    service.providers[0].1.stop_answering()?;
    let silent_at = OffsetDateTime::now_utc();
    let started_at = Instant::now();
    while !is_circuit_open(service) {
        if started_at.elapsed() > CIRCUIT_TIMEOUT {
            return Err(timed_out("the circuit to open", CIRCUIT_TIMEOUT));
        }
        sleep(POLL_INTERVAL).await;
    }
    let opened_at = OffsetDateTime::now_utc();
    while service.schema.count_pending_from_before(opened_at).await? > 0 {
        if started_at.elapsed() > CIRCUIT_TIMEOUT * 2 {
            return Err(timed_out("the delayed messages", CIRCUIT_TIMEOUT));
        }
        sleep(POLL_INTERVAL * 10).await;
    }
    sleep(scale.failover_phase).await;
    Ok(Times { silent_at, opened_at })
}

fn is_circuit_open(service: &TestService) -> bool {
    service.app.as_ref().is_some_and(|app| {
        let primary = app.providers().provider(&ProviderName::new(PRIMARY));
        primary.is_some_and(|primary| primary.health.circuit_state(app.outbox().clock().now()) == CircuitState::Open)
    })
}
