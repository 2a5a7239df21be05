//! The benchmark in its smallest form: every scenario must report its figures. Their values are not judged.

use std::{collections::BTreeSet, time::Duration};

use postrider_devtools::bench::{self, BenchReport, Options, SCENARIOS, Scale, Scenario};
use postrider_test_support::{outbox::Draft, postgres::Database};
use secrecy::ExposeSecret as _;
use serde_json::Value;

/// What a scenario reports: the names of its figures in JSON, and its goal.
struct Expected {
    scenario: &'static str,
    lines: usize,
    figures: &'static [&'static str],
    goal: &'static str,
}

/// Scenarios of a group run one after another; the groups run in parallel.
const OF_RATES: [Expected; 7] = [
    Expected { scenario: "floors", lines: 4, figures: &["rate_per_second"], goal: "" },
    Expected {
        scenario: "accept",
        lines: 2,
        figures: &[
            "rate_per_second",
            "wal_a_message_bytes",
            "commits_a_message",
            "floor_per_second",
            "floor_with_more_connections_per_second",
            "call_and_insert_per_second",
        ],
        goal: "ratio ≥ ",
    },
    Expected {
        scenario: "end-to-end",
        lines: 3,
        figures: &[
            "rate_per_second",
            "wal_a_message_bytes",
            "commits_a_message",
            "dead_rows_a_thousand",
            "floor_per_second",
            "echo_per_second",
            "accept_per_second",
            "claim_per_second",
            "settle_per_second",
            "send_per_second",
        ],
        goal: "ratio ≥ 0.7",
    },
    Expected { scenario: "sends", lines: 2, figures: &["rate_per_second", "floor_per_second"], goal: "" },
    Expected {
        scenario: "drain",
        lines: 1,
        figures: &["rate_per_second", "floor_per_second", "claim_per_second", "settle_per_second", "send_per_second"],
        goal: "ratio ≥ 0.55",
    },
    Expected {
        scenario: "held",
        lines: 1,
        figures: &[
            "rate_per_second",
            "rate_at_the_end_per_second",
            "without_per_second",
            "without_at_the_end_per_second",
        ],
        goal: "ratio ≥ 0.8",
    },
    Expected {
        scenario: "planner", lines: 1, figures: &["rate_per_second", "before_per_second"], goal: "ratio ≥ 0.9"
    },
];
const OF_TIMES: [Expected; 3] = [
    Expected { scenario: "search", lines: 7, figures: &["longest_ms", "median_ms"], goal: "longest ≤ " },
    Expected {
        scenario: "latency",
        lines: 4,
        figures: &["median_ms", "p99_ms", "rate_per_second"],
        goal: "median ≤ 3 ms",
    },
    Expected {
        scenario: "backlog",
        lines: 1,
        figures: &["claim_ms", "p99_ms", "claim_of_few_ms", "p99_of_few_ms"],
        goal: "ratio ≤ 1.2",
    },
];
const OF_CLIENTS: [Expected; 2] = [
    Expected {
        scenario: "retention",
        lines: 1,
        figures: &[
            "p99_ms",
            "longest_ms",
            "retired_in_seconds",
            "rate_per_second",
            "steady_p99_ms",
            "steady_longest_ms",
        ],
        goal: "ratio ≤ 2",
    },
    Expected {
        scenario: "fairness",
        lines: 2,
        figures: &["median_ms", "p99_ms", "others_left", "alone_ms", "p99_alone_ms", "beside_busy_service_ms"],
        goal: "ratio ≤ ",
    },
];
const OF_PROCESSES: [Expected; 4] = [
    Expected {
        scenario: "large",
        lines: 1,
        figures: &["peak_memory_mb", "rate_per_second"],
        goal: "peak memory ≤ 300 MB",
    },
    Expected { scenario: "idle", lines: 1, figures: &["statements_per_second", "memory_mb"], goal: "memory ≤ 60 MB" },
    Expected {
        scenario: "failover",
        lines: 2,
        figures: &[
            "until_none_waits_seconds",
            "extra_ms",
            "circuit_open_after_seconds",
            "rate_per_second",
            "timeout_seconds",
            "pause_seconds",
        ],
        goal: "until none waits ≤ ",
    },
    Expected {
        scenario: "telemetry", lines: 2, figures: &["rate_per_second", "without_per_second"], goal: "ratio ≥ "
    },
];

const PROGRAM: &str = env!("CARGO_BIN_EXE_postrider");

fn smallest() -> Scale {
    Scale {
        messages: 40,
        callers: 4,
        runs: 1,
        failover_rate: 20.0,
        failover_phase: Duration::from_millis(400),
        provider_timeout: Duration::from_millis(300),
        retry_delay: Duration::from_millis(200),
        breaker_window: Duration::from_secs(1),
        idle_duration: Duration::from_millis(500),
        backlog: 2_000,
        claims: 3,
        open_transaction_duration: Duration::from_millis(400),
        expired_messages: 2_000,
        retention_phase: Duration::from_millis(300),
        fairness_backlog: 200,
        single_messages: 5,
        large_messages: 2,
        stored_messages: 1_000,
        event_rate: 500.0,
        event_phase: Duration::from_millis(100),
    }
}

async fn run(database: &Database, scenarios: &[&str], program: &str) -> BenchReport {
    let options = Options {
        scenarios: scenarios.iter().map(|name| Scenario::find(name).expect(name)).collect(),
        scale: smallest(),
        database_url: Some(database.url.clone()),
        program: program.into(),
    };
    bench::run(&options, &|_| {}).await.expect("there is a database to run on")
}

/// Runs the scenarios, and checks that each reports all its figures, leaves nothing behind, and changes no other
/// schema. Returns the report.
async fn assert_all_figures(expected: &[Expected]) -> Value {
    let database = Database::new().await;
    Draft::default().accept(&database.outbox, 1).await;
    let scenarios: Vec<&str> = expected.iter().map(|expected| expected.scenario).collect();
    let report = run(&database, &scenarios, PROGRAM).await.to_json();
    let lines = report["scenarios"].as_array().expect("an array");
    for Expected { scenario, lines: count, figures, goal } in expected {
        let lines: Vec<&Value> = lines.iter().filter(|line| line["name"] == *scenario).collect();
        assert_eq!(lines.len(), *count, "{lines:#?}");
        for line in lines {
            assert_eq!(line["failure"], Value::Null, "{line:#}");
            let told: BTreeSet<&str> =
                line["figures"].as_object().expect("figures").keys().map(String::as_str).collect();
            assert_eq!(told, figures.iter().copied().collect(), "{line:#}");
            // JSON has null for a figure that is not finite.
            assert!(line["figures"].as_object().expect("figures").values().all(Value::is_number), "{line:#}");
            assert!(line["goal"].as_str().expect("a goal").starts_with(goal), "{line:#}");
            let is_ratio = goal.starts_with("ratio") || told.contains("floor_per_second");
            assert_eq!(line["ratio"].is_number(), is_ratio, "{line:#}");
            assert_eq!(line["met"].is_boolean(), !goal.is_empty(), "{line:#}");
        }
    }
    let schemas = "pg_namespace where starts_with(nspname, 'postrider_bench_')";
    assert_eq!(database.count(schemas).await, 0);
    assert_eq!((database.count("message").await, database.count("pending").await), (1, 1));
    report
}

fn assert_ratio_matches_figures(row: &Value) {
    let figure = |name: &str| row["figures"][name].as_f64().expect(name);
    let ratio = figure("rate_per_second") / figure("floor_per_second");
    assert!((row["ratio"].as_f64().expect("a ratio") - ratio).abs() < 1e-9);
    let goal = row["goal"].as_str().and_then(|goal| goal.strip_prefix("ratio ≥ ")?.parse::<f64>().ok());
    assert_eq!(row["met"], ratio >= goal.expect("a minimum ratio"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn scenarios_of_rates_report_all_figures() {
    let report = assert_all_figures(&OF_RATES).await;

    let drain = report["scenarios"].as_array().expect("an array").iter().find(|line| line["name"] == "drain");
    assert_ratio_matches_figures(drain.expect("a row of drain"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn scenarios_of_times_report_all_figures() {
    assert_all_figures(&OF_TIMES).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn scenarios_of_clients_report_all_figures() {
    assert_all_figures(&OF_CLIENTS).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn scenarios_of_processes_report_all_figures() {
    assert_all_figures(&OF_PROCESSES).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_command_reports_the_cpu_of_each_size_and_prints_no_log_lines() {
    let database = Database::new().await;
    let mut command = tokio::process::Command::new(PROGRAM);
    command.args(["bench", "sizes", "drain", "--messages=20", "--output=json", "--database-url"]);
    let output = command.arg(database.url.expose_secret()).env_clear().output().await.expect("the program runs");

    let progress = String::from_utf8_lossy(&output.stderr);
    assert!(progress.lines().all(|line| line.starts_with("sizes: ") || line.starts_with("drain: ")), "{progress}");
    let report: Value = serde_json::from_slice(&output.stdout).expect("JSON");
    let cases =
        ["4 KB text", "73 KB HTML", "1 MB PDF"].map(|size| [format!("{size}, accept"), format!("{size}, send")]);
    for (index, case) in cases.as_flattened().iter().enumerate() {
        let row = &report["scenarios"][index];
        assert_eq!(row["case"], *case, "{row:#}");
        for figure in ["rate_per_second", "service_cpu_us", "postgres_cpu_us"] {
            assert!(row["figures"][figure].is_number(), "{row:#}");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn the_scenario_of_events_stores_events_in_each_case() {
    let report = run(&Database::new().await, &["events"], PROGRAM).await.to_json();

    let compared = ["rate_per_second", "without_per_second", "events_per_second"];
    let times = ["answer_ms", "arrival_ms", "answer_without_ms", "arrival_without_ms"];
    let cases = [
        ("alone, 1000 messages", vec!["rate_per_second", "service_cpu_us", "postgres_cpu_us"]),
        ("full load, accept", compared.to_vec()),
        ("full load, send", compared.to_vec()),
        ("half load", [&compared[..], &times].concat()),
    ];
    for (index, (case, figures)) in cases.into_iter().enumerate() {
        let row = &report["scenarios"][index];
        assert_eq!(row["case"], case, "{row:#}");
        assert!(figures.iter().all(|figure| row["figures"][figure].is_number()), "{row:#}");
        let ratio = row["goal"].as_str().expect("a goal").split(", ").next();
        assert_eq!(ratio, Some(["", "ratio ≥ 0.7", "ratio ≥ 0.7", "ratio ≥ 0.9"][index]), "{row:#}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn status_events_are_measured_by_stream_and_by_webhook() {
    let report = run(&Database::new().await, &["status-events"], PROGRAM).await.to_json();
    for (index, case) in ["nobody asks", "by stream", "by webhook"].into_iter().enumerate() {
        let row = &report["scenarios"][index];
        assert_eq!(row["case"], case, "{row:#}");
        assert!(row["figures"]["postgres_cpu_us"].is_number(), "{row:#}");
        assert_eq!(row["ratio"].is_number(), index > 0, "{row:#}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn an_ordinary_email_is_measured_for_each_age_and_rate() {
    let report = run(&Database::new().await, &["ordinary"], PROGRAM).await.to_json();
    let cases = [7, 90, 365].map(|days| [2, 50].map(|rate| format!("{days} days, {rate} a second")));
    for (index, case) in cases.as_flattened().iter().enumerate() {
        let row = &report["scenarios"][index];
        assert_eq!(row["case"], *case, "{row:#}");
        assert!(
            ["postgres_cpu_ms", "postgres_memory_mb"].iter().all(|name| row["figures"][name].is_number()),
            "{row:#}"
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn polling_is_measured_for_a_week_and_a_year() {
    let report = run(&Database::new().await, &["polling"], PROGRAM).await.to_json();
    for (index, case) in ["7 days", "365 days"].into_iter().enumerate() {
        let row = &report["scenarios"][index];
        assert_eq!(row["case"], case, "{row:#}");
        assert!(["polls_per_second", "postgres_cpu_ms"].iter().all(|name| row["figures"][name].is_number()), "{row:#}");
    }
}

#[test]
fn every_scenario_is_tested() {
    let expected = OF_RATES.iter().chain(&OF_TIMES).chain(&OF_CLIENTS).chain(&OF_PROCESSES);
    let tried: BTreeSet<&str> = expected
        .map(|expected| expected.scenario)
        .chain(["sql-intake", "sizes", "events", "status-events", "ordinary", "polling"])
        .collect();
    let all: BTreeSet<&str> = SCENARIOS.iter().map(|scenario| scenario.name).collect();
    assert_eq!(tried, all);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn the_sql_intake_is_measured_with_both_readers() {
    let database = Database::new().await;
    let report = run(&database, &["sql-intake"], PROGRAM).await.to_json();
    let mut rows = report["scenarios"].as_array().expect("an array").iter();
    for reader in ["table", "log"] {
        for (case, figures) in [
            ("rate", ["rate_per_second", "with_callers_per_second"]),
            ("transaction", ["send_email_ms", "insert_ms"]),
            ("latency", ["median_ms", "p99_ms"]),
        ] {
            let row = rows.next().expect("a row");
            assert_eq!(row["case"], format!("{reader}, {case}"), "{row:#}");
            assert!(figures.iter().all(|figure| row["figures"][figure].is_number()), "{row:#}");
        }
    }
    assert_eq!(database.count("pg_namespace where nspname = 'postrider_intake'").await, 0);
}

#[tokio::test]
#[ignore = "slow"]
async fn a_scenario_without_its_program_reports_that() {
    let database = Database::new().await;
    let report = run(&database, &["idle"], "/nowhere/postrider").await;

    let failure = report.rows[0].failure.as_deref().expect("it failed");
    assert!(failure.contains("/nowhere/postrider"), "{failure}");
    assert!(!report.rows[0].is_met());
}
