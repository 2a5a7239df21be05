use std::{io, sync::LazyLock, time::Duration};

use opentelemetry::trace::TracerProvider as _;
use opentelemetry_sdk::{
    error::OTelSdkResult,
    trace::{SdkTracerProvider, SpanData, SpanExporter},
};
use parking_lot::Mutex;
use postrider_monitoring::telemetry;
use postrider_shared_health::ProviderMode;
use tokio::time::advance;
use tracing::Dispatch;
use tracing_subscriber::layer::SubscriberExt;

use super::*;
use crate::test_support::{MockProvider, TestChain, accept, down, offer};

/// The names of nested types, outermost first, without paths and parameters.
fn nesting<T>(_: &T) -> Vec<&'static str> {
    let name = std::any::type_name::<T>();
    name.split(['<', '>', ',']).filter_map(|part| part.trim().rsplit("::").next()).filter(|n| !n.is_empty()).collect()
}

#[tokio::test]
async fn the_layers_are_in_order() {
    let provider = TestChain::with_names(["a"]).providers.get(&ProviderName::new("a")).unwrap();
    let stack = stack(provider.adapter.clone(), &provider.admission);
    assert_eq!(nesting(&stack)[..3], ["TelemetryService", "HealthService", "ServiceFn"]);
}

#[tokio::test(start_paused = true)]
async fn each_attempt_gets_the_trace_context_of_its_own_span() {
    LazyLock::force(&SECOND_SUBSCRIBER);
    let provider = SdkTracerProvider::builder().build();
    let layer = tracing_opentelemetry::layer().with_tracer(provider.tracer("test"));
    let _default = tracing::subscriber::set_default(tracing_subscriber::registry().with(layer));

    let test = TestChain::with_names(["a", "b"]);
    test.mock("a").will([down()]);
    test.send(offer(1)).await;
    let [first, second] = ["a", "b"].map(|name| test.mock(name).traceparents().remove(0));
    for traceparent in [&first, &second] {
        assert_eq!(traceparent.split('-').map(str::len).collect::<Vec<_>>(), [2, 32, 16, 2], "{traceparent}");
    }
    assert_ne!(first, second);
}

#[derive(Clone, Debug, Default)]
struct Spans(Arc<Mutex<Vec<SpanData>>>);

impl SpanExporter for Spans {
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        self.0.lock().extend(batch);
        Ok(())
    }
}

impl Spans {
    /// The values of each event in the spans with this name.
    fn events(&self, name: &str) -> Vec<Vec<String>> {
        let spans = self.0.lock();
        let events = spans.iter().filter(|span| span.name == name).flat_map(|span| &span.events.events);
        events.map(|event| event.attributes.iter().map(|pair| pair.value.to_string()).collect()).collect()
    }
}

#[tokio::test(start_paused = true)]
async fn each_attempts_span_lists_the_providers_skipped_before_it() {
    LazyLock::force(&SECOND_SUBSCRIBER);
    let spans = Spans::default();
    let provider = SdkTracerProvider::builder().with_simple_exporter(spans.clone()).build();
    let layer = tracing_opentelemetry::layer().with_tracer(provider.tracer("test"));
    let _default = tracing::subscriber::set_default(tracing_subscriber::registry().with(layer));

    let narrow = MockProvider::for_one_recipient;
    let test = TestChain::new([narrow("a"), MockProvider::new("b"), narrow("c")]);
    test.mock("b").will([down()]);
    test.send(offer(2)).await;
    let skipped = ["a", "more recipients than the 1 that it takes"];
    assert_eq!(spans.events("attempt"), [skipped]);
    assert_eq!(spans.events("dispatch"), Vec::<Vec<String>>::new());

    let nobody = TestChain::new([narrow("a")]);
    let offer = offer(2);
    let round = telemetry::round_span(&offer.message, "default");
    nobody.send(offer).instrument(round).await;
    assert_eq!(spans.events("dispatch"), [skipped], "no provider was tried");
}

#[derive(Clone, Default)]
struct Log(Arc<Mutex<Vec<u8>>>);

impl Log {
    /// The lines written since the last call, except the one that OpenTelemetry logs for the first test to use a meter.
    fn take(&self) -> Vec<String> {
        let bytes = std::mem::take(&mut *self.0.lock());
        let text = String::from_utf8(bytes).unwrap();
        text.lines().filter(|line| !line.contains("NoopMeterProvider")).map(str::to_owned).collect()
    }
}

impl io::Write for Log {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Keeps a second subscriber alive. With only one, `tracing` asks the thread that first reaches a callsite whether it
/// is enabled, and caches the answer. If that thread runs a test without a subscriber, the callsite stays disabled.
/// With two subscribers, `tracing` asks both.
static SECOND_SUBSCRIBER: LazyLock<Dispatch> = LazyLock::new(|| Dispatch::new(tracing_subscriber::registry()));

fn log_of_this_thread() -> (Log, tracing::subscriber::DefaultGuard) {
    LazyLock::force(&SECOND_SUBSCRIBER);
    let log = Log::default();
    let layer = tracing_subscriber::fmt::layer()
        .with_ansi(false)
        .without_time()
        .with_writer(std::sync::Mutex::new(log.clone()));
    (log, tracing::subscriber::set_default(tracing_subscriber::registry().with(layer)))
}

fn count(lines: &[String], text: &str) -> usize {
    lines.iter().filter(|line| line.contains(text)).count()
}

#[tokio::test(start_paused = true)]
async fn circuit_changes_and_the_first_failover_of_an_outage_are_logged_once() {
    let (log, _guard) = log_of_this_thread();
    let test = TestChain::with_names(["a", "b"]);
    for _ in 0..2 {
        test.mock("a").will(vec![down(); 4]);
        test.send_many(10).await;
        let lines = log.take();
        assert_eq!(count(&lines, "circuit opened"), 1, "{lines:#?}");
        assert_eq!(count(&lines, "first message that went on through another provider"), 1, "{lines:#?}");
        assert_eq!(lines.len(), 2, "{lines:#?}");
        assert!(lines.iter().all(|line| line.contains("provider=\"a\"")), "{lines:#?}");

        advance(Duration::from_secs(10)).await;
        test.mock("a").will([accept(), accept()]);
        test.send_many(5).await;
        let lines = log.take();
        assert_eq!(count(&lines, "circuit is half-open"), 1, "{lines:#?}");
        assert_eq!(count(&lines, "circuit closed"), 1, "{lines:#?}");
        assert_eq!(lines.len(), 2, "{lines:#?}");
        advance(Duration::from_secs(30)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn occasional_failures_are_not_logged_for_each_message() {
    let (log, _guard) = log_of_this_thread();
    let test = TestChain::with_names(["a", "b"]);
    for _ in 0..10 {
        test.mock("a").will([down(), accept(), accept(), accept(), accept()]);
        test.send_many(5).await;
    }
    let lines = log.take();
    assert_eq!(count(&lines, "went on through another provider"), 1, "{lines:#?}");

    advance(Duration::from_secs(60)).await;
    test.mock("a").will([accept(), down()]);
    test.send(offer(1)).await;
    test.send(offer(1)).await;
    assert_eq!(count(&log.take(), "went on through another provider"), 1, "another outage, another line");
}

#[tokio::test(start_paused = true)]
async fn a_provider_turned_off_by_an_operator_does_not_count_as_failed() {
    let (log, _guard) = log_of_this_thread();
    let test = TestChain::with_names(["a", "b", "c"]);
    for (version, mode) in [(1, ProviderMode::Off), (2, ProviderMode::Drain)] {
        test.set_mode("a", mode, version);
        test.send(offer(1)).await;
    }
    assert_eq!(count(&log.take(), "went on through another provider"), 0);

    test.mock("b").will([down()]);
    test.send(offer(1)).await;
    let lines = log.take();
    let failover = lines.iter().find(|line| line.contains("went on through another provider"));
    assert!(failover.is_some_and(|line| line.contains("provider=\"b\" by=\"c\"")), "{lines:#?}");
}

#[tokio::test(start_paused = true)]
async fn the_log_contains_no_address() {
    let (log, _guard) = log_of_this_thread();
    let test = TestChain::with_names(["a", "b"]);
    test.mock("a").will([down(), down(), down(), crate::test_support::MockAnswer::Panic]);
    for _ in 0..5 {
        test.send(offer(2)).await;
    }
    let lines = log.take();
    assert!(count(&lines, "the adapter panicked") == 1 && count(&lines, "circuit opened") == 1, "{lines:#?}");
    assert_eq!(count(&lines, "@"), 0, "{lines:#?}");
}
