//! Starts and stops the export of spans and metrics. Accepting and sending emails never waits for the export.

use std::{
    fmt,
    sync::{
        LazyLock,
        atomic::{AtomicBool, Ordering},
        mpsc,
    },
    thread,
    time::{Duration, Instant},
};

use opentelemetry::{KeyValue, global};
use opentelemetry_otlp::{MetricExporter, SpanExporter};
use opentelemetry_prometheus::PrometheusExporter;
use opentelemetry_sdk::{Resource, metrics::SdkMeterProvider, trace::SdkTracerProvider};
use percent_encoding::percent_decode_str;
use tokio::runtime::{self, EnterGuard, Runtime};
use tracing_appender::non_blocking::WorkerGuard;
use uuid::Uuid;

use super::{collector, export_settings::ExportSettings, metrics};

/// Whether metrics are exported or kept for scraping.
static HAS_METRIC_READERS: AtomicBool = AtomicBool::new(false);

/// Distinguishes this process from the others of the service, whose series would otherwise overwrite each other.
static INSTANCE_ID: LazyLock<Uuid> = LazyLock::new(|| uuid::Builder::from_random_bytes(rand::random()).into_uuid());

/// The exporters of spans and metrics. Each connects to the collector when it first has data to send.
pub(super) struct Exporters {
    spans: Option<SpanExporter>,
    metrics: Option<MetricExporter>,
    runtime: Option<ExportRuntime>,
}

impl Exporters {
    /// Creates the exporters that the settings ask for. If an exporter cannot be created, this adds a warning to
    /// `settings` and goes on without it.
    pub(super) fn new(settings: &mut ExportSettings) -> Self {
        let ExportSettings { warnings, .. } = settings;
        if settings.spans.is_none() && settings.metrics.is_none() {
            return Self { spans: None, metrics: None, runtime: None };
        }
        let Some(runtime) = or_warn(ExportRuntime::start(), "nothing is exported", warnings) else {
            return Self { spans: None, metrics: None, runtime: None };
        };

        let context = runtime.enter();
        let spans = settings.spans.and_then(|protocol| {
            or_warn(collector::span_exporter(protocol, warnings), "no spans are exported", warnings)
        });
        let metrics = settings.metrics.and_then(|protocol| {
            or_warn(collector::metric_exporter(protocol, warnings), "no metrics are exported", warnings)
        });
        drop(context);
        Self { spans, metrics, runtime: Some(runtime) }
    }
}

/// The running export.
pub(super) struct Pipeline {
    pub(super) spans: Option<SdkTracerProvider>,
    metrics: Option<SdkMeterProvider>,
    /// Dropping this would stop the exporter's runtime.
    _runtime: Option<ExportRuntime>,
}

/// A separate runtime for the connection to the collector, so that the last spans can be exported while the service's
/// runtime is busy or has ended.
struct ExportRuntime(Option<Runtime>);

impl ExportRuntime {
    fn start() -> std::io::Result<Self> {
        let runtime = runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .max_blocking_threads(1)
            .thread_name("otlp")
            .enable_all()
            .build()?;
        Ok(Self(Some(runtime)))
    }

    fn enter(&self) -> Option<EnterGuard<'_>> {
        self.0.as_ref().map(Runtime::enter)
    }
}

impl Drop for ExportRuntime {
    fn drop(&mut self) {
        // Dropping a runtime waits for its thread, which is not allowed inside another runtime.
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}

impl Pipeline {
    /// Starts the exports that the settings ask for. If an export cannot be started, this adds a warning to `settings`
    /// and goes on without it.
    pub(super) fn start(settings: &mut ExportSettings) -> Self {
        let Exporters { spans, metrics, runtime } = Exporters::new(settings);
        let reader = if settings.scraped {
            or_warn(metrics::reader(), "there are no metrics at /metrics", &mut settings.warnings)
        } else {
            None
        };
        Self { spans: spans.map(tracer_provider), metrics: meter_provider(metrics, reader), _runtime: runtime }
    }

    /// Flushes the remaining spans and metrics, within `limit`.
    fn close(self, limit: Duration) {
        let started = Instant::now();
        if let Some(spans) = &self.spans
            && let Err(error) = spans.shutdown_with_timeout(limit)
        {
            tracing::warn!(%error, "the last spans were not exported");
        }
        if let Some(metrics) = self.metrics {
            close_metrics(metrics, limit.saturating_sub(started.elapsed()));
        }
    }
}

/// Turns a failure into a warning that begins with its consequence.
fn or_warn<T>(result: Result<T, impl fmt::Display>, consequence: &str, warnings: &mut Vec<String>) -> Option<T> {
    result.map_err(|error| warnings.push(format!("{consequence}: {error}"))).ok()
}

fn tracer_provider(exporter: SpanExporter) -> SdkTracerProvider {
    SdkTracerProvider::builder().with_batch_exporter(exporter).with_resource(resource()).build()
}

/// Creates the meter provider if metrics are exported or scraped. One set of instruments serves both.
fn meter_provider(exporter: Option<MetricExporter>, reader: Option<PrometheusExporter>) -> Option<SdkMeterProvider> {
    if exporter.is_none() && reader.is_none() {
        return None;
    }
    let mut meters = SdkMeterProvider::builder().with_resource(resource());
    if let Some(exporter) = exporter {
        meters = meters.with_periodic_exporter(exporter);
    }
    if let Some(reader) = reader {
        meters = meters.with_reader(reader);
    }
    let meters = meters.build();
    global::set_meter_provider(meters.clone());
    HAS_METRIC_READERS.store(true, Ordering::Relaxed);
    metrics::observe_process();
    Some(meters)
}

/// Whether metrics are exported or kept for scraping. If not, callers skip the SQL statements that only feed metrics.
pub fn has_metric_readers() -> bool {
    HAS_METRIC_READERS.load(Ordering::Relaxed)
}

/// Ends the export of metrics. The shutdown has no timeout of its own, so it runs in a thread that is abandoned after
/// `limit`. Losing the last values is acceptable.
fn close_metrics(metrics: SdkMeterProvider, limit: Duration) {
    let (sender, receiver) = mpsc::channel();
    let closing = thread::spawn(move || sender.send(metrics.shutdown().is_ok()));
    match receiver.recv_timeout(limit) {
        Ok(true) => drop(closing.join()),
        Ok(false) | Err(_) => tracing::debug!("the last metrics were not exported"),
    }
}

/// Identifies the process: `postrider` with this version and a random ID, unless the environment says otherwise.
fn resource() -> Resource {
    let name = std::env::var("OTEL_SERVICE_NAME").ok().filter(|name| !name.is_empty());
    let defaults = Resource::builder().with_attributes([
        KeyValue::new("service.name", "postrider"),
        KeyValue::new("service.version", env!("CARGO_PKG_VERSION")),
        KeyValue::new("service.instance.id", INSTANCE_ID.to_string()),
    ]);
    let builder = defaults.with_attributes(attributes(&std::env::var("OTEL_RESOURCE_ATTRIBUTES").unwrap_or_default()));
    match name {
        Some(name) => builder.with_service_name(name).build(),
        None => builder.build(),
    }
}

/// Reads `key=value` pairs between commas. The specification says that they are percent-encoded, and the SDK does not
/// decode them.
fn attributes(list: &str) -> Vec<KeyValue> {
    let decode = |text: &str| percent_decode_str(text.trim()).decode_utf8_lossy().into_owned();
    let pairs = list.split(',').filter_map(|pair| pair.split_once('='));
    pairs.map(|(key, value)| KeyValue::new(decode(key), decode(value))).collect()
}

/// Keeps the export running, so hold it as long as the service runs. Dropping it exports the last spans, for at most
/// `flush_limit` of the settings.
#[must_use = "without it the export ends immediately"]
pub struct TelemetryGuard {
    pipeline: Option<Pipeline>,
    limit: Duration,
    log_thread: Option<WorkerGuard>,
}

impl TelemetryGuard {
    pub(super) fn new(pipeline: Option<Pipeline>, limit: Duration) -> Self {
        Self { pipeline, limit, log_thread: None }
    }

    /// The last lines of the log are written when the guard is dropped, after the last spans.
    pub(super) fn with_log_thread(mut self, log_thread: WorkerGuard) -> Self {
        self.log_thread = Some(log_thread);
        self
    }

    /// Exports the last spans without blocking the runtime. Call it last, when nothing creates spans any more.
    pub async fn shutdown(mut self) {
        let limit = self.limit;
        if let Some(pipeline) = self.pipeline.take()
            && let Err(error) = tokio::task::spawn_blocking(move || pipeline.close(limit)).await
        {
            tracing::warn!(%error, "the last spans were not exported");
        }
    }
}

impl Drop for TelemetryGuard {
    fn drop(&mut self) {
        if let Some(pipeline) = self.pipeline.take() {
            pipeline.close(self.limit);
        }
        drop(self.log_thread.take());
    }
}
