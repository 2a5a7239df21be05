//! Checks `/metrics` of a running service against everything that relies on it: the documents, the dashboards and the
//! alerts.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
};

use postrider_test_support::{
    caller::until,
    documents::{pages, read},
    setup::Setup,
    web::Metrics,
};

use super::traffic::{SECRETS, Traffic, secret};

/// The rows of tables that name a metric in their first column, and its labels in the second.
fn rows(text: &str) -> BTreeMap<String, BTreeSet<String>> {
    let words = |cell: &str| cell.split('`').skip(1).step_by(2).map(str::to_owned).collect::<Vec<_>>();
    let rows = text.lines().filter_map(|line| {
        let cells: Vec<&str> = line.strip_prefix('|')?.split('|').collect();
        let name = words(cells[0]).into_iter().next().filter(|name| mentioned(name).contains(name.as_str()))?;
        Some((name, words(cells.get(1)?).into_iter().collect()))
    });
    rows.collect()
}

/// The name under which providers get a message's id, the schema of the SQL function, and a former name that an upgrade
/// step mentions.
const NO_METRICS: [&str; 3] = ["postrider_id", "postrider_intake", "process_open_file_descriptor_count"];

/// The names in a text that look like those of metrics. A name that ends in `_` stands for all that begin so.
fn mentioned(text: &str) -> BTreeSet<&str> {
    let ours = ["postrider_", "rpc_server_", "db_client_", "process_"];
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').filter(|word| !word.ends_with('_'));
    let words = words.filter(|word| !NO_METRICS.contains(word));
    words.filter(|word| ours.iter().any(|prefix| word.starts_with(prefix))).collect()
}

fn is_given(name: &str, metrics: &Metrics) -> bool {
    let names = metrics.names();
    let whole = ["_bucket", "_sum", "_count"].into_iter().find_map(|part| name.strip_suffix(part));
    names.contains(name) || whole.is_some_and(|whole| names.contains(whole))
}

/// The labels that a metric has anywhere.
fn labels(metrics: &Metrics, name: &str) -> BTreeSet<String> {
    let parts = ["", "_count"].map(|part| format!("{name}{part}"));
    let series = parts.iter().flat_map(|part| metrics.series(part));
    series.flat_map(|(labels, _)| labels.into_keys().map(str::to_owned).collect::<Vec<_>>()).collect()
}

/// A service that has had every kind of event once, and its metrics once the messages are counted.
async fn after_traffic() -> (Traffic, Metrics) {
    let traffic = Traffic::with_every_metric().await;
    let gauges = ["waiting", "given_up", "oldest_seconds"].map(|name| format!("postrider_webhook_{name}"));
    let has_gauges = |metrics: Metrics| gauges.iter().all(|name| is_given(name, &metrics));
    until("webhooks are counted", || async { has_gauges(traffic.web.metrics().await) }).await;
    traffic.happens(0).await;
    // A duplicate.
    traffic.service.send(secret("sent-0")).await;
    let counted = "status=\"FAILED_OUTCOME_UNKNOWN\"} 1";
    until("messages are counted", || async { traffic.web.metrics().await.0.contains(counted) }).await;
    let unreported = ["postrider_outbox_unreported", "postrider_outbox_oldest_unreported_seconds"];
    let has_unreported = |metrics: Metrics| unreported.iter().all(|name| is_given(name, &metrics));
    until("unreported messages are counted", || async { has_unreported(traffic.web.metrics().await) }).await;
    let has_worked = || async { is_given("postrider_provider_success_age_seconds", &traffic.web.metrics().await) };
    until("a provider has worked", has_worked).await;
    until("problems are listed", || async { is_given("postrider_problems", &traffic.web.metrics().await) }).await;
    let metrics = traffic.web.metrics().await;
    (traffic, metrics)
}

fn assert_every_metric_that_is_relied_on_exists_and_no_other(metrics: &Metrics) {
    let others = ["prometheus/alerts.yml", "kubernetes/production/scaling/scaled-object.yaml"];
    let dashboards = ["service", "providers", "outbox"].map(|name| format!("grafana/dashboards/{name}.json"));
    let deployed =
        others.map(str::to_owned).into_iter().chain(dashboards).map(|file| PathBuf::from("deploy").join(file));
    for file in deployed.chain(pages()) {
        let text = read(&file);
        let missing: Vec<&str> = mentioned(&text).into_iter().filter(|name| !is_given(name, metrics)).collect();
        assert_eq!(missing, Vec::<&str>::new(), "{}", file.display());
    }

    let known = rows(&read("docs/reference.md"));
    let mut given = metrics.names();
    assert!(given.remove("target_info"), "who we are");
    assert_eq!(known.keys().map(String::as_str).collect::<BTreeSet<_>>(), given);
    for (name, expected) in &known {
        assert_eq!(labels(metrics, name), *expected, "{name}");
    }
}

#[tokio::test]
async fn metrics_match_the_manual_and_what_happened() {
    let (traffic, metrics) = after_traffic().await;
    // Other systems lack some metrics of the process.
    if cfg!(target_os = "linux") {
        assert_every_metric_that_is_relied_on_exists_and_no_other(&metrics);
    }
    let value = |name, labels: &[(&str, &str)]| metrics.value(name, labels);

    assert_eq!(value("postrider_message_duration_seconds_count", &[("priority", "NORMAL")]), 2.0);
    assert_eq!(value("postrider_outbox_messages", &[("status", "SUCCESS_SENT")]), 2.0);
    assert_eq!(value("postrider_outbox_messages", &[("status", "IN_PROCESS")]), 0.0);
    let by = [("chain", "default"), ("provider", "primary"), ("by", "backup")];
    assert_eq!(value("postrider_chain_failovers_total", &by), 1.0);
    for (provider, outcome, count) in [
        ("primary", "ACCEPTED", 1.0),
        ("primary", "UNAVAILABLE", 3.0),
        ("backup", "ACCEPTED", 1.0),
        ("backup", "RECIPIENT_REJECTED", 1.0),
        ("backup", "OUTCOME_UNKNOWN", 1.0),
    ] {
        let labels = [("provider", provider), ("outcome", outcome)];
        assert_eq!(value("postrider_provider_attempt_duration_seconds_count", &labels), count, "{labels:?}");
    }
    let send = [("rpc_method", "postrider.v1.EmailService/SendEmail"), ("rpc_status_code", "OK")];
    assert_eq!(value("rpc_server_call_duration_seconds_count", &send), 5.0);
    assert_eq!(value("postrider_intake_accepted_total", &[("client", "default")]), 4.0);
    assert_eq!(value("postrider_delivery_bounces_total", &[("client", "default")]), 1.0);
    assert_eq!(value("postrider_intake_duplicates_total", &[("client", "default")]), 1.0);
    let refused = [("db_operation_name", "accept"), ("error_type", "23514")];
    assert_eq!(value("db_client_operation_duration_seconds_count", &refused), 1.0);
    // An alert uses it.
    assert!(value("db_client_operation_duration_seconds_count", &[("db_operation_name", "presence")]) > 0.0);

    for (provider, reason, is_so) in
        [("spare", "OFF", 1.0), ("spare", "DRAIN", 0.0), ("primary", "OFF", 0.0), ("primary", "QUOTA_USED_UP", 0.0)]
    {
        assert_eq!(value("postrider_provider_out", &[("provider", provider), ("reason", reason)]), is_so, "{reason}");
    }
    for (state, is_so) in [("closed", 1.0), ("open", 0.0), ("half_open", 0.0)] {
        assert_eq!(value("postrider_provider_circuit", &[("provider", "primary"), ("state", state)]), is_so);
        let changes = [("provider", "primary"), ("state", state)];
        assert_eq!(value("postrider_provider_circuit_changes_total", &changes), 0.0, "a first change can be seen");
    }
    for (name, expected) in [
        ("postrider_outbox_dispatchers", 1.0),
        ("postrider_outbox_lanes_paused", 0.0),
        ("postrider_outbox_retention_overdue", 0.0),
        ("postrider_outbox_late_outcomes_total", 0.0),
        ("postrider_dispatch_leases_lost_total", 0.0),
        ("postrider_dispatch_concurrency", 128.0),
    ] {
        assert_eq!(value(name, &[]), expected, "{name}");
    }
    // A send slot is released a moment after the outcome is written.
    let sends = || async { traffic.web.metrics().await.value("postrider_dispatch_sends", &[]) };
    until("nothing is being sent", || async { sends().await == 0.0 }).await;
    assert!(metrics.0.contains("postrider_dispatch_claim_size_bucket{le=\"0\"}"), "claims that found nothing");
    assert!(value("postrider_outbox_days_ahead", &[]) >= 1.0);
    #[cfg(target_os = "linux")]
    assert!(value("process_memory_usage_bytes", &[]) > 1e6);
    let connections = |state| value("postrider_database_connections", &[("pool", "hot"), ("state", state)]);
    assert!(connections("idle") + connections("used") > 0.0);
    for pool in ["hot", "rest"] {
        assert_eq!(value("postrider_database_connections_max", &[("pool", pool)]), 5.0, "half of them");
    }
    traffic.service.kill().await;
}

#[tokio::test]
async fn no_data_of_a_message_is_in_the_log_or_in_metrics() {
    let loud = |setup: Setup| setup.set("telemetry.log_level", "info,postrider=trace");
    let traffic = Traffic::start(loud).await;
    for index in 0..5 {
        traffic.happens(index).await;
    }
    let (log, metrics) = (traffic.service.log(), traffic.web.metrics().await.0);
    assert!(log.lines().count() > 20 && metrics.lines().count() > 200, "{log}{metrics}");
    for line in log.lines().chain(metrics.lines()) {
        assert!(!line.contains('@') && !line.contains("example.net"), "{line}");
        // The correlation id is the client's own reference to the message, not its key.
        assert!(SECRETS.iter().all(|secret| !line.contains(secret)), "{line}");
    }
    traffic.service.kill().await;
}
