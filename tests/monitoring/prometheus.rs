//! Debian's Prometheus, with the alerts of `deploy` and a running service.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    process::{Command, Stdio},
};

use postrider_devtools::sandbox::{
    Inbox,
    http::{HttpOptions, HttpServer},
};
use postrider_monitoring::problem::ProblemCode;
use postrider_proto::v1::{Priority, SendEmailRequest, Status};
use postrider_test_support::{
    caller::{WAIT_TIMEOUT, email_to, until},
    documents::read,
    installed::{installed, repository},
    port::ReservedPort,
    postgres::Database,
    process::Process,
    setup::Setup,
    web::WebPort,
};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::{process::Child, time::Instant};

use super::traffic::Traffic;

/// A Prometheus that scrapes one service twice a second, with the alerts of `deploy`.
struct Prometheus {
    url: String,
    _port: ReservedPort,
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
        let port = ReservedPort::any();
        let mut command = tokio::process::Command::new(installed("/usr/bin/prometheus"));
        command
            .arg(format!("--config.file={}", file.display()))
            .arg(format!("--storage.tsdb.path={}", folder.path().join("data").display()))
            .arg(format!("--web.listen-address={}", port.address));
        let process = command.stdout(Stdio::null()).stderr(Stdio::null()).kill_on_drop(true).spawn().unwrap();
        Self { url: format!("http://{}/api/v1/query", port.address), _port: port, _process: process, _folder: folder }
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

fn promtool(arguments: [&str; 3]) {
    let mut command = Command::new(installed("/usr/bin/promtool"));
    let output = command.args(arguments).current_dir("deploy/prometheus").output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{arguments:?}: {text}");
}

#[test]
#[ignore = "needs prometheus"]
fn the_alerts_are_valid_and_fire_when_they_should() {
    promtool(["check", "config", "prometheus.yml"]);
    promtool(["test", "rules", "alerts_test.yml"]);
}

#[test]
fn the_runbook_has_a_section_for_each_problem_and_each_alert_and_no_other() {
    let runbook = read("deploy/runbook.md");
    let headings = runbook.lines().filter_map(|line| line.strip_prefix("## ").or(line.strip_prefix("### ")));
    let sections: BTreeSet<String> = headings.map(str::to_lowercase).collect();

    let mut expected = BTreeSet::from(ProblemCode::ALL.map(|code| code.as_str().to_lowercase()));
    for rule in read("deploy/prometheus/alerts.yml").split("- alert: ").skip(1) {
        let (_, rest) = rule.split_once("/runbook.md#").expect("a link to the runbook");
        // A template stands for the code of a problem.
        expected.extend(rest.lines().next().filter(|anchor| !anchor.starts_with("{{")).map(str::to_owned));
    }
    assert_eq!(sections, expected);
}

#[test]
#[ignore = "needs prometheus"]
fn every_problem_fires_one_alert_of_its_severity() {
    let mut tests = Vec::new();
    for code in ProblemCode::ALL.map(ProblemCode::as_str) {
        for severity in ["critical", "warning"] {
            let series = format!(r#"postrider_problems{{job="postrider", code="{code}", severity="{severity}"}}"#);
            let firing = format!(r#"count(ALERTS{{alertstate="firing", code="{code}", severity="{severity}"}})"#);
            // A mailing that reaches an hourly limit is no alarm.
            let is_silent = code == "PROVIDER_HOURLY_LIMIT" && severity == "warning";
            let expected = if is_silent { json!([]) } else { json!([{ "value": 1 }]) };
            tests.push(json!({
                "name": format!("{severity} {code}"),
                "interval": "5m",
                "input_series": [{ "series": series, "values": "1x60" }],
                "promql_expr_test": [{ "expr": firing, "eval_time": "5h", "exp_samples": expected }],
            }));
        }
    }
    let rules = repository("deploy/prometheus/alerts.yml");
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, json!({ "rule_files": [rules], "evaluation_interval": "5m", "tests": tests }).to_string())
        .unwrap();
    promtool(["test", "rules", file.path().to_str().unwrap()]);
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
                let location = format!("{file}: {}", panel["title"].as_str().unwrap());
                queries.push((location, filled_in(target["expr"].as_str().unwrap()), shown.collect()));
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

#[test]
fn the_dashboards_show_problems_limits_backups_demotions_and_webhooks() {
    let queries = queries();
    for metric in [
        "postrider_problems",
        "postrider_provider_limit_used",
        "postrider_chain_latest_emails",
        "postrider_provider_demotions",
        "postrider_webhook_attempts_total",
        "postrider_webhook_oldest_seconds",
        "postrider_webhook_given_up",
    ] {
        assert!(queries.iter().any(|(_, query, _)| query.contains(metric)), "no panel shows {metric}");
    }
}

#[test]
fn the_dashboards_show_how_long_mail_waits_and_which_provider_sends_it() {
    let queries = queries();
    let query_of = |panel: &str| queries.iter().find(|(location, ..)| location == panel).expect(panel);
    for panel in ["service: Mail is late by", "outbox: Mail is late by"] {
        assert_eq!(
            query_of(panel).1,
            r#"max(postrider_outbox_oldest_waiting_seconds{job="postrider", priority!="BULK"})"#
        );
    }
    assert_eq!(query_of("service: Email goes through").2, ["provider"]);
}

/// A query as Grafana sends it.
fn filled_in(query: &str) -> String {
    query.replace("$__rate_interval", "30s").replace("$job", "postrider").replace("$provider", ".+")
}

#[tokio::test]
#[ignore = "needs prometheus"]
async fn every_query_of_the_dashboards_gives_data_and_an_alert_fires() {
    let traffic = Traffic::with_every_metric().await;
    let prometheus = Prometheus::start(traffic.web.url.trim_start_matches("http://")).await;

    let (mut open, deadline) = (queries(), Instant::now() + WAIT_TIMEOUT);
    assert!(open.len() > 50);
    for index in 0.. {
        traffic.happens(index).await;
        let mut left = Vec::new();
        for (location, query, shown) in open {
            let series = prometheus.query(&query).await;
            let is_labelled = |labels: &BTreeMap<String, String>| shown.iter().all(|label| labels.contains_key(label));
            if !series.iter().any(|(labels, value)| value.is_finite() && (is_labelled(labels) || is_of_alerts(&query)))
            {
                left.push((location, query, shown));
            }
        }
        open = left;
        if open.is_empty() {
            break;
        }
        assert!(Instant::now() < deadline, "no data: {open:#?}");
    }
    let held = r#"ALERTS{alertname="PostriderMessagesHeld", alertstate="firing"}"#;
    until("a message needs manual action", || async { !prometheus.query(held).await.is_empty() }).await;
    traffic.service.kill().await;
}

/// Whether a query is about alerts, which have only the labels that concern them.
fn is_of_alerts(query: &str) -> bool {
    query.contains("ALERTS")
}

#[tokio::test]
#[ignore = "needs prometheus"]
async fn the_manuals_query_for_the_share_in_time_counts_the_codes_that_expire() {
    let gateway = HttpServer::start(HttpOptions { name: "primary".into(), inbox: Inbox::default(), token: None });
    let (gateway, database) = (gateway.await.unwrap(), Database::new().await);
    let setup = Setup::new().http("primary", &gateway.url()).set("web.listen", "127.0.0.1:0");
    let process = Process::start(&database, &setup).await;
    let code = |number: u32| SendEmailRequest {
        priority: Priority::High.into(),
        ..email_to(&format!("{number}@example.net"))
    };
    process.wait_for(&process.send(code(0)).await, Status::SuccessSent).await;
    let prometheus = Prometheus::start(WebPort::of(&process).await.url.trim_start_matches("http://")).await;
    let scraped = r#"count_over_time(postrider_message_duration_seconds_count[1h]) > 2"#;
    until("it has been scraped", || async { !prometheus.query(scraped).await.is_empty() }).await;

    for number in 1..=3 {
        process.wait_for(&process.send(code(number)).await, Status::SuccessSent).await;
    }
    gateway.switch().switch_to("status:503").unwrap();
    let expiring = process.send(code(4)).await;
    until("it has expired", || async {
        database.execute("update pending set expire_at = now(), due_at = now() where token is null").await;
        process.status(&expiring).await.status() == Status::Expired
    })
    .await;

    let manual = read("docs/recipes/codes.md");
    let query = manual.split("expr: |\n").nth(1).unwrap().split("```").next().unwrap().trim();
    // Prometheus extrapolates the increase of each series in its own way.
    let is_four_in_five = |(_, share): &(_, f64)| (0.72..0.81).contains(share);
    until("4 of 5 were in time", || async { prometheus.query(query).await.iter().any(is_four_in_five) }).await;
    assert!(query.ends_with("< 0.99"));
    process.finish().await;
}
