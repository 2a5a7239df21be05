//! Debian's Prometheus, with the alerts of `deploy` and a running service.

use std::{
    collections::BTreeMap,
    fs,
    process::{Command, Stdio},
};

use postrider::problem::ProblemCode;
use serde_json::Value;
use tempfile::TempDir;
use tokio::{process::Child, time::Instant};

use super::traffic::Traffic;
use crate::support::{
    caller::{PATIENCE, until},
    installed::{installed, repository},
};

/// A Prometheus that scrapes one service twice a second, with the alerts of `deploy`.
struct Prometheus {
    url: String,
    _process: Child,
    _folder: TempDir,
}

impl Prometheus {
    async fn start(service: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let settings = format!(
            "global: {{ scrape_interval: 500ms, evaluation_interval: 500ms }}\n\
             rule_files: [{:?}]\n\
             scrape_configs: [{{ job_name: postrider, static_configs: [{{ targets: [{service:?}] }}] }}]\n",
            repository("deploy/prometheus/alerts.yml")
        );
        let file = folder.path().join("prometheus.yml");
        fs::write(&file, settings).unwrap();
        let port = std::net::TcpListener::bind("127.0.0.1:0").and_then(|free| free.local_addr()).unwrap().port();
        let mut command = tokio::process::Command::new(installed("/usr/bin/prometheus"));
        command
            .arg(format!("--config.file={}", file.display()))
            .arg(format!("--storage.tsdb.path={}", folder.path().join("data").display()))
            .arg(format!("--web.listen-address=127.0.0.1:{port}"));
        let process = command.stdout(Stdio::null()).stderr(Stdio::null()).kill_on_drop(true).spawn().unwrap();
        Self { url: format!("http://127.0.0.1:{port}/api/v1/query"), _process: process, _folder: folder }
    }

    /// The result of a query: the labels and the value of each series. Empty while Prometheus does not answer yet.
    async fn query(&self, query: &str) -> Vec<(BTreeMap<String, String>, f64)> {
        let url = url::Url::parse_with_params(&self.url, [("query", query)]).unwrap();
        let Ok(answer) = reqwest::get(url).await else { return Vec::new() };
        let Ok(answer) = answer.json::<Value>().await else { return Vec::new() };
        assert_eq!(answer["status"], "success", "{query}: {answer}");
        let series = answer["data"]["result"].as_array().unwrap().iter().map(|series| {
            let labels = series["metric"].as_object().unwrap().iter();
            let labels = labels.map(|(name, value)| (name.clone(), value.as_str().unwrap().to_owned())).collect();
            (labels, series["value"][1].as_str().unwrap().parse().unwrap())
        });
        series.collect()
    }
}

#[test]
#[ignore = "needs prometheus"]
fn the_alerts_are_valid_and_fire_when_they_should() {
    for arguments in [["check", "config", "prometheus.yml"], ["test", "rules", "alerts_test.yml"]] {
        let told = Command::new(installed("/usr/bin/promtool"))
            .args(arguments)
            .current_dir("deploy/prometheus")
            .output()
            .unwrap();
        let words = String::from_utf8_lossy(&told.stdout) + String::from_utf8_lossy(&told.stderr);
        assert!(told.status.success(), "{arguments:?}: {words}");
    }
}

#[test]
fn the_runbook_has_a_section_for_each_alert_and_no_other() {
    let names = |file: &str, begins: &str| -> Vec<String> {
        let text = fs::read_to_string(file).unwrap();
        let mut names: Vec<String> =
            text.lines().filter_map(|line| line.trim_start().strip_prefix(begins).map(str::to_owned)).collect();
        names.sort();
        names
    };
    let alerts = names("deploy/prometheus/alerts.yml", "- alert: ");
    assert!(alerts.len() > 15, "{alerts:?}");
    assert_eq!(names("deploy/runbook.md", "## "), alerts);
}

/// The problems that tell the same as each critical rule. A rule without any is one that only an outside monitor can see.
const CRITICAL_RULES: [(&str, &[ProblemCode]); 11] = [
    // No process is left to tell. An uptime monitor gets no answer from `/problems`.
    ("PostriderDown", &[]),
    ("PostriderDatabaseAway", &[ProblemCode::DatabaseUnavailable]),
    ("PostriderDatabaseTakesNoMail", &[ProblemCode::DatabaseUnavailable, ProblemCode::NoPartition]),
    ("PostriderCallsFail", &[ProblemCode::CallsFailing]),
    ("PostriderMailLate", &[ProblemCode::LaneDelayed, ProblemCode::NothingSent]),
    ("PostriderNoDispatcher", &[ProblemCode::NothingSent]),
    ("PostriderProviderDemoted", &[ProblemCode::ProviderDemoted]),
    ("PostriderLastDay", &[ProblemCode::FewPartitions]),
    ("PostriderContentNotRead", &[ProblemCode::ContentStoreFailing]),
    ("PostriderSlotBroken", &[ProblemCode::SqlIntakeFailing]),
    ("PostriderSourceNotRead", &[ProblemCode::SqlIntakeFailing]),
];

#[test]
fn each_critical_rule_has_a_problem_or_needs_an_outside_monitor() {
    let text = fs::read_to_string("deploy/prometheus/alerts.yml").unwrap();
    let critical = text.split("- alert: ").filter(|rule| rule.contains("severity: critical"));
    let names: Vec<&str> = critical.map(|rule| rule.lines().next().unwrap()).collect();
    assert_eq!(names, CRITICAL_RULES.map(|(name, _)| name));
    let outside: Vec<&str> = CRITICAL_RULES.iter().filter(|(_, codes)| codes.is_empty()).map(|rule| rule.0).collect();
    assert_eq!(outside, ["PostriderDown"]);
}

/// Every query of the dashboards, by where it stands, with the labels that its legend shows.
fn queries() -> Vec<(String, String, Vec<String>)> {
    let mut queries = Vec::new();
    for file in ["service", "providers", "outbox"] {
        let text = fs::read_to_string(format!("deploy/grafana/dashboards/{file}.json")).unwrap();
        let dashboard: Value = serde_json::from_str(&text).unwrap();
        for panel in dashboard["panels"].as_array().unwrap() {
            for target in panel["targets"].as_array().into_iter().flatten() {
                let legend = target["legendFormat"].as_str().unwrap_or_default();
                let shown = legend.split("{{").skip(1).filter_map(|rest| rest.split("}}").next()).map(str::to_owned);
                let place = format!("{file}: {}", panel["title"].as_str().unwrap());
                queries.push((place, filled_in(target["expr"].as_str().unwrap()), shown.collect()));
            }
        }
        for variable in dashboard["templating"]["list"].as_array().unwrap() {
            let query = variable["query"]["query"].as_str().unwrap_or_default();
            if let Some((metric, label)) =
                query.strip_prefix("label_values(").and_then(|rest| rest.trim_end_matches(')').rsplit_once(", "))
            {
                let query = filled_in(&format!("count by ({label}) ({metric})"));
                queries.push((format!("{file}: ${label}"), query, vec![label.to_owned()]));
            }
        }
    }
    queries
}

/// A query as Grafana sends it.
fn filled_in(query: &str) -> String {
    query.replace("$__rate_interval", "30s").replace("$job", "postrider").replace("$provider", ".+")
}

#[tokio::test]
#[ignore = "needs prometheus"]
async fn every_query_of_the_dashboards_gives_data_and_an_alert_fires() {
    // Messages on the express path are never claimed.
    let traffic = Traffic::with_content_store(|setup| setup.set("dispatch.express", false)).await;
    let prometheus = Prometheus::start(traffic.web.url.trim_start_matches("http://")).await;
    // An alert on growth needs an earlier value.
    let before = r#"postrider_outbox_messages{status="FAILED_OUTCOME_UNKNOWN"} == 0"#;
    until("it has been scraped", || async { !prometheus.query(before).await.is_empty() }).await;

    let (mut open, deadline) = (queries(), Instant::now() + PATIENCE);
    assert!(open.len() > 50);
    for index in 0.. {
        traffic.happens(index).await;
        let mut left = Vec::new();
        for (place, query, shown) in open {
            let series = prometheus.query(&query).await;
            let is_labelled = |labels: &BTreeMap<String, String>| shown.iter().all(|label| labels.contains_key(label));
            if !series.iter().any(|(labels, value)| value.is_finite() && (is_labelled(labels) || is_of_alerts(&query)))
            {
                left.push((place, query, shown));
            }
        }
        open = left;
        if open.is_empty() {
            break;
        }
        assert!(Instant::now() < deadline, "no data: {open:#?}");
    }
    let firing = prometheus.query(r#"ALERTS{alertname="PostriderMessagesHeld", alertstate="firing"}"#).await;
    assert_eq!(firing.len(), 1, "a message needs manual action");
    traffic.service.kill().await;
}

/// Whether a query is about alerts, which have only the labels that concern them.
fn is_of_alerts(query: &str) -> bool {
    query.contains("ALERTS")
}
