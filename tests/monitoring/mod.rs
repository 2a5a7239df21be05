//! Traces as a collector receives them.
//!
//! Logs and traces are set up once for each process, so each test runs itself again as a child process, in the
//! environment under test. The child acts as the service, the parent as the collector, and the parent checks the
//! result.

#![allow(clippy::unwrap_used, clippy::print_stdout)]

mod calls;
mod catalogue;
pub mod collector;
mod delivery_time;
mod end_to_end;
mod late_mail;
mod prometheus;
mod protocols;
mod refusals;
mod rotel;
mod service;
mod traffic;
mod trust;
mod waits;

use std::time::{Duration, Instant};

use collector::attribute;
use http::HeaderMap;
use opentelemetry_proto::tonic::trace::v1::{span::SpanKind, status::StatusCode};
use postrider_config::{self as config, Web};
use postrider_email::delivery::{OutcomeClass, ProviderName, Round, Skip, SkipEnd, SkipReason, Status};
use postrider_monitoring::telemetry::{self, OutboxGauges};
use postrider_test_support::port::ReservedPort;
use service::{
    CALLER, CommandOutput, METHOD, TRACE, accept, attempt, called_with_context, headers, hex, is_service, message, run,
    settings,
};
use time::macros::datetime;

#[tokio::test]
async fn attempts_belong_to_the_callers_trace() {
    if is_service() {
        let guard = telemetry::init(&settings(), &Web::default()).unwrap();
        let accepted = accept(&called_with_context());
        // Another process, later: it has only what was stored with the message.
        let read_back = message(accepted.trace.clone());
        println!(
            "\ntraceparent={}\ntracestate={}",
            attempt(&read_back, OutcomeClass::Unavailable),
            accepted.trace.tracestate
        );
        return guard.shutdown().await;
    }
    let (address, received) = collector::start().await;
    let endpoint = format!("http://{address}");
    let output = run("attempts_belong_to_the_callers_trace", &[("OTEL_EXPORTER_OTLP_ENDPOINT", &endpoint)]).await;

    assert_eq!(received.names(), ["attempt", METHOD], "only our own spans are exported");
    let (call, attempt) = (received.span(METHOD), received.span("attempt"));
    assert_eq!([&call, &attempt].map(|span| hex(&span.trace_id)), [TRACE, TRACE]);
    assert_eq!((hex(&call.parent_span_id).as_str(), &attempt.parent_span_id), (CALLER, &call.span_id));
    assert_eq!(output.value("traceparent"), format!("00-{TRACE}-{}-01", hex(&attempt.span_id)));
    assert_eq!(output.value("tracestate"), "shop=42");
    assert_eq!((call.kind(), attempt.kind()), (SpanKind::Server, SpanKind::Client));
    assert_eq!(attempt.status.as_ref().unwrap().code(), StatusCode::Error);
    assert_eq!(attribute(&attempt.attributes, "outcome").as_deref(), Some("UNAVAILABLE"));
    assert_eq!(attribute(&attempt.attributes, "postrider.provider").as_deref(), Some("relay"));
    assert_eq!(attribute(&attempt.attributes, "postrider.correlation_id").as_deref(), Some("order-7"));
    assert_eq!(received.resource("service.name").as_deref(), Some("postrider"));
    assert_eq!(received.resource("service.version").as_deref(), Some(env!("CARGO_PKG_VERSION")));
    for span in received.spans() {
        let text = format!("{span:?}");
        assert!(!text.contains("example.com") && !text.contains("Confidential"), "{text}");
        let noise = |key: &str| {
            ["busy_ns", "idle_ns", "target", "level"].contains(&key)
                || key.starts_with("code.")
                || key.starts_with("thread.")
        };
        assert!(!span.attributes.iter().any(|attribute| noise(&attribute.key)), "{text}");
    }
}

#[tokio::test]
async fn without_a_callers_context_attempts_belong_to_the_call() {
    if is_service() {
        let guard = telemetry::init(&settings(), &Web::default()).unwrap();
        let accepted = accept(&HeaderMap::new());
        println!("\ntrace={}", telemetry::trace_id(&accepted.trace).unwrap());
        attempt(&accepted, OutcomeClass::Accepted);
        // No shutdown: the guard exports the spans when it is dropped, on a single-threaded runtime too.
        drop(guard);
        return;
    }
    let (address, received) = collector::start().await;
    let endpoint = format!("http://{address}");
    let output = run(
        "without_a_callers_context_attempts_belong_to_the_call",
        &[
            ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", &endpoint),
            ("OTEL_EXPORTER_OTLP_COMPRESSION", "gzip"),
            ("OTEL_RESOURCE_ATTRIBUTES", "service.name=ignored,deployment.environment.name=test"),
            ("OTEL_SERVICE_NAME", "mail"),
        ],
    )
    .await;
    let (call, attempt) = (received.span(METHOD), received.span("attempt"));
    assert_eq!(hex(&call.parent_span_id), "");
    assert_eq!(attempt.parent_span_id, call.span_id);
    assert_eq!(attempt.trace_id, call.trace_id);
    assert_eq!(output.value("trace"), hex(&call.trace_id));
    assert!(attempt.status.is_none_or(|status| status.code() == StatusCode::Unset));
    assert_eq!(received.resource("service.name").as_deref(), Some("mail"));
    assert_eq!(received.resource("deployment.environment.name").as_deref(), Some("test"));
}

#[tokio::test]
async fn without_an_export_the_context_is_passed_on() {
    if is_service() {
        let guard = telemetry::init(&settings(), &Web::default()).unwrap();
        println!("\ncalled={}", attempt(&accept(&called_with_context()), OutcomeClass::Accepted));
        let own = accept(&HeaderMap::new());
        println!("own={}\ntrace={}", attempt(&own, OutcomeClass::Accepted), telemetry::trace_id(&own.trace).unwrap());
        return guard.shutdown().await;
    }
    let output = run("without_an_export_the_context_is_passed_on", &[]).await;
    assert_eq!(output.value("called"), format!("00-{TRACE}-{CALLER}-01"));
    assert!(output.value("own").starts_with(&format!("00-{}-", output.value("trace"))), "{}", output.out);
}

#[tokio::test]
async fn trace_headers_can_be_turned_off() {
    if is_service() {
        let guard = telemetry::init(&settings(), &Web::default()).unwrap();
        println!("\ntraceparent={}", attempt(&accept(&called_with_context()), OutcomeClass::Accepted));
        return guard.shutdown().await;
    }
    let (address, received) = collector::start().await;
    let endpoint = format!("http://{address}");
    let output = run(
        "trace_headers_can_be_turned_off",
        &[("OTEL_EXPORTER_OTLP_ENDPOINT", &endpoint), ("OTEL_PROPAGATORS", "none")],
    )
    .await;
    assert_eq!(output.value("traceparent"), "");
    let (call, attempt) = (received.span(METHOD), received.span("attempt"));
    assert_ne!(hex(&call.trace_id), TRACE);
    assert_eq!(attempt.parent_span_id, call.span_id);
}

#[tokio::test]
async fn a_caller_that_is_not_sampled_is_not_recorded() {
    if is_service() {
        let guard = telemetry::init(&settings(), &Web::default()).unwrap();
        let headers = headers(&[("traceparent", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00")]);
        println!("\ntraceparent={}", attempt(&accept(&headers), OutcomeClass::Accepted));
        attempt(&accept(&HeaderMap::new()), OutcomeClass::Accepted);
        return guard.shutdown().await;
    }
    let (address, received) = collector::start().await;
    let endpoint = format!("http://{address}");
    let output =
        run("a_caller_that_is_not_sampled_is_not_recorded", &[("OTEL_EXPORTER_OTLP_ENDPOINT", &endpoint)]).await;
    let traceparent = output.value("traceparent");
    assert!(traceparent.starts_with(&format!("00-{TRACE}-")) && traceparent.ends_with("-00"), "{traceparent}");
    assert_eq!(received.names(), ["attempt", METHOD], "only those of the other call");
    assert_ne!(hex(&received.span("attempt").trace_id), TRACE);
}

#[tokio::test]
async fn skipped_providers_are_in_the_trace_of_the_attempt_and_of_a_round_without_one() {
    if is_service() {
        let guard = telemetry::init(&settings(), &Web::default()).unwrap();
        let accepted = accept(&called_with_context());
        let skip = |provider, reason: &str, until| Skip {
            provider: ProviderName::new(provider),
            reason: SkipReason::parse(reason),
            until,
            cause: None,
        };
        let skipped = [
            skip("first", "circuit is open", SkipEnd::At(datetime!(2026-12-01 12:00 UTC))),
            skip("second", "does not show images inside the HTML", SkipEnd::Never),
        ];
        telemetry::record_skips(&telemetry::attempt_span(&accepted, &ProviderName::new("relay")), &skipped);
        let round = Round { skipped: skipped[..1].to_vec(), ..Round::default() };
        telemetry::round_span(&accepted, "default").in_scope(|| telemetry::end_round(&round));
        return guard.shutdown().await;
    }
    let (address, received) = collector::start().await;
    let endpoint = format!("http://{address}");
    let test = "skipped_providers_are_in_the_trace_of_the_attempt_and_of_a_round_without_one";
    run(test, &[("OTEL_EXPORTER_OTLP_ENDPOINT", &endpoint)]).await;
    let told = |name: &str| -> Vec<Vec<Option<String>>> {
        let span = received.span(name);
        assert_eq!(hex(&span.trace_id), TRACE);
        assert!(span.events.iter().all(|event| event.name == "provider skipped"));
        let keys = ["postrider.provider", "reason", "until"];
        span.events.iter().map(|event| keys.map(|key| attribute(&event.attributes, key)).to_vec()).collect()
    };
    let words = |words: &str| Some(words.to_owned());
    let first = vec![words("first"), words("circuit is open"), words("2026-12-01T12:00:00Z")];
    let second = vec![words("second"), words("does not show images inside the HTML"), None];
    assert_eq!(told("attempt"), [first.clone(), second]);
    assert_eq!(told("dispatch"), [first]);
}

#[tokio::test]
async fn messages_that_continued_without_the_first_provider_are_counted() {
    if is_service() {
        let guard = telemetry::init(&settings(), &Web::default()).unwrap();
        let [first, second] = ["first", "second"].map(ProviderName::new);
        telemetry::count_failover("default", &first, &second);
        telemetry::count_failover("default", &first, &second);
        return guard.shutdown().await;
    }
    let (address, received) = collector::start().await;
    let endpoint = format!("http://{address}");
    let test = "messages_that_continued_without_the_first_provider_are_counted";
    run(test, &[("OTEL_EXPORTER_OTLP_METRICS_ENDPOINT", &endpoint)]).await;
    let [(attributes, count)] = &mut received.values("postrider.chain.failovers")[..] else { panic!("one chain") };
    attributes.sort();
    assert_eq!((&attributes[..], *count), (&["default", "first", "second"].map(str::to_owned)[..], 2));
}

#[tokio::test]
async fn metrics_of_the_outbox_are_exported() {
    if is_service() {
        let guard = telemetry::init(&settings(), &Web::default()).unwrap();
        let gauges = OutboxGauges::exported();
        gauges.set_days_ahead(7);
        gauges.set_waiting(vec![(Status::InProcess, 2), (Status::SuccessSent, 40)], vec![], 2);
        gauges.set_waiting(vec![(Status::InProcess, 1), (Status::SuccessSent, 41)], vec![], 1);
        return guard.shutdown().await;
    }
    let (address, received) = collector::start().await;
    let endpoint = format!("http://{address}");
    run("metrics_of_the_outbox_are_exported", &[("OTEL_EXPORTER_OTLP_METRICS_ENDPOINT", &endpoint)]).await;
    assert_eq!(received.values("postrider.outbox.days_ahead"), [(vec![], 7)]);
    let mut messages = received.values("postrider.outbox.messages");
    messages.sort();
    assert_eq!(messages, [(vec!["IN_PROCESS".into()], 1), (vec!["SUCCESS_SENT".into()], 41)]);
    assert_eq!(received.values("postrider.outbox.lanes_paused"), [(vec![], 1)]);
    assert_eq!(received.values("postrider.outbox.days_postponed"), [], "not reported");
}

#[tokio::test]
async fn the_tasks_of_the_service_are_counted_and_not_those_of_the_export() {
    if is_service() {
        let guard = telemetry::init(&settings(), &Web::default()).unwrap();
        for _ in 0..100 {
            tokio::spawn(std::future::pending::<()>());
        }
        return guard.shutdown().await;
    }
    let (address, received) = collector::start().await;
    let endpoint = format!("http://{address}");
    let test = "the_tasks_of_the_service_are_counted_and_not_those_of_the_export";
    run(test, &[("OTEL_EXPORTER_OTLP_ENDPOINT", &endpoint)]).await;
    assert_eq!(received.values("postrider.runtime.tasks"), [(vec![], 100)]);
}

/// Makes more spans than the export can hold, and ends.
async fn work_and_end() {
    let started = Instant::now();
    let short_flush_limit = config::Telemetry { flush_limit: Duration::from_millis(500), ..settings() };
    let guard = telemetry::init(&short_flush_limit, &Web::default()).unwrap();
    for _ in 0..5000 {
        attempt(&accept(&called_with_context()), OutcomeClass::Accepted);
    }
    let worked = started.elapsed();
    guard.shutdown().await;
    println!("\nworked_ms={}\nended_ms={}", worked.as_millis(), (started.elapsed() - worked).as_millis());
}

fn assert_not_held_up(output: &CommandOutput) {
    let ms = |name: &str| output.value(name).parse::<u64>().unwrap();
    // If each span waited for the collector, this would take hours.
    assert!(ms("worked_ms") < 60_000, "{}", output.out);
    assert!(ms("ended_ms") < 5000, "the limit is 500 ms: {}", output.out);
    let complaints = output.err.lines().filter(|line| line.contains("opentelemetry")).count();
    assert!(complaints <= 1, "{}", output.err);
}

#[tokio::test]
#[ignore = "slow"]
async fn an_unreachable_collector_does_not_delay_work() {
    if is_service() {
        return work_and_end().await;
    }
    let closed = ReservedPort::any();
    let endpoint = format!("http://{}", closed.address);
    for protocol in protocols::BOTH {
        let environment =
            [("OTEL_EXPORTER_OTLP_ENDPOINT", endpoint.as_str()), ("OTEL_BSP_SCHEDULE_DELAY", "10"), protocol];
        assert_not_held_up(&run("an_unreachable_collector_does_not_delay_work", &environment).await);
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_collector_that_never_answers_does_not_delay_work() {
    if is_service() {
        return work_and_end().await;
    }
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let endpoint = format!("http://{}", listener.local_addr().unwrap());
    let silent = tokio::spawn(async move {
        let mut held = Vec::new();
        while let Ok((connection, _)) = listener.accept().await {
            held.push(connection);
        }
    });
    for protocol in protocols::BOTH {
        let environment =
            [("OTEL_EXPORTER_OTLP_ENDPOINT", endpoint.as_str()), ("OTEL_BSP_SCHEDULE_DELAY", "10"), protocol];
        let output = run("a_collector_that_never_answers_does_not_delay_work", &environment).await;
        assert_not_held_up(&output);
        assert!(output.err.contains("the last spans were not exported"), "{}", output.err);
    }
    silent.abort();
}

#[tokio::test]
async fn unsupported_variables_in_the_environment_are_warnings() {
    if is_service() {
        let guard = telemetry::init(&settings(), &Web::default()).unwrap();
        attempt(&accept(&HeaderMap::new()), OutcomeClass::Accepted);
        return guard.shutdown().await;
    }
    for (environment, warning) in [
        ([("OTEL_EXPORTER_OTLP_ENDPOINT", "not a url"), ("A", "b")], "invalid endpoint"),
        (
            [("OTEL_EXPORTER_OTLP_ENDPOINT", "http://127.0.0.1:1"), ("OTEL_EXPORTER_OTLP_PROTOCOL", "http/json")],
            "expected grpc or http/protobuf",
        ),
    ] {
        let output = run("unsupported_variables_in_the_environment_are_warnings", &environment).await;
        assert!(output.err.contains(warning) && output.err.contains("WARN"), "{}", output.err);
    }
}

#[tokio::test]
async fn an_invalid_endpoint_turns_off_only_its_own_export() {
    if is_service() {
        let web = Web { listen: Some(([127, 0, 0, 1], 9464).into()), is_public: false };
        let guard = telemetry::init(&settings(), &web).unwrap();
        attempt(&accept(&HeaderMap::new()), OutcomeClass::Accepted);
        let scraped = telemetry::metrics_text().unwrap_or_default();
        println!("\nscraped={}", scraped.contains("process_uptime_seconds"));
        return guard.shutdown().await;
    }
    let none = "http://${HOST}:4317";
    for (traces_go, metrics_go) in [(false, false), (true, false), (false, true)] {
        let (address, received) = collector::start().await;
        let endpoint = format!("http://{address}");
        let to = |goes: bool| if goes { endpoint.as_str() } else { none };
        let environment = [
            ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", to(traces_go)),
            ("OTEL_EXPORTER_OTLP_METRICS_ENDPOINT", to(metrics_go)),
        ];
        let output = run("an_invalid_endpoint_turns_off_only_its_own_export", &environment).await;
        assert_eq!(output.value("scraped"), "true", "{}", output.err);
        assert_eq!(!received.spans().is_empty(), traces_go, "{}", output.err);
        assert_eq!(!received.values("process.uptime").is_empty(), metrics_go, "{}", output.err);
        for (goes, warning) in [(traces_go, "no spans are exported: "), (metrics_go, "no metrics are exported: ")] {
            assert_eq!(output.err.contains(warning), !goes, "{}", output.err);
        }
    }
}

#[tokio::test]
async fn a_log_line_is_one_json_object_without_the_message_of_a_panic() {
    if is_service() {
        let json = config::Telemetry { log_format: config::LogFormat::Json, ..settings() };
        let guard = telemetry::init(&json, &Web::default()).unwrap();
        let accepted = accept(&HeaderMap::new());
        telemetry::attempt_span(&accepted, &ProviderName::new("relay")).in_scope(|| tracing::info!("in the attempt"));
        for _ in 0..3 {
            tracing::error!(target: "opentelemetry_sdk", "a complaint");
        }
        tracing::debug!("left out");
        assert!(matches!(telemetry::init(&json, &Web::default()), Err(telemetry::InitError::AlreadyDone)));
        assert!(std::thread::spawn(|| panic!("Confidential")).join().is_err());
        return guard.shutdown().await;
    }
    // Nothing listens there: a second set-up with an export must end without harm.
    let environment = [("OTEL_EXPORTER_OTLP_ENDPOINT", "http://127.0.0.1:1"), ("OTEL_TRACES_SAMPLER", "always_off")];
    let output = run("a_log_line_is_one_json_object_without_the_message_of_a_panic", &environment).await;
    let lines: Vec<serde_json::Value> =
        output.err.lines().map(|line| serde_json::from_str(line).unwrap_or_else(|_| panic!("{line}"))).collect();
    let messages: Vec<&str> = lines.iter().map(|line| line["message"].as_str().unwrap()).collect();
    assert_eq!(messages, ["in the attempt", "a complaint", "panicked"]);
    assert_eq!(lines[0]["provider"], "relay");
    assert_eq!(lines[0]["correlation_id"], "order-7");
    assert_eq!(lines[0]["trace_id"].as_str().map(str::len), Some(32));
    assert!(lines[2]["location"].as_str().unwrap().contains(file!()), "{}", lines[2]);
    assert!(!output.err.contains("Confidential") && !output.err.contains("example.com"), "{}", output.err);
}

#[tokio::test]
async fn an_invalid_log_filter_is_refused() {
    if is_service() {
        let error = telemetry::init(&settings(), &Web::default()).err().map(|error| error.to_string());
        println!("\nerror={}", error.unwrap_or_default());
        return;
    }
    let environment = [("RUST_LOG", "loud,,=x"), ("OTEL_EXPORTER_OTLP_ENDPOINT", "http://127.0.0.1:1")];
    let output = run("an_invalid_log_filter_is_refused", &environment).await;
    assert!(output.value("error").starts_with("RUST_LOG = \"loud,,=x\": \"x\" is not a level"), "{}", output.out);
}
