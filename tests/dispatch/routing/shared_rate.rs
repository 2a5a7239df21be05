//! Several processes share a `rate_per_second` at an API that enforces its own limit, and has a backup.

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use axum::{Json, Router, http::StatusCode};
use futures_util::future::join_all;
use postrider_devtools::sandbox::http::HttpServer;
use postrider_proto::v1::Status;
use postrider_test_support::{
    caller::{emails, history},
    checks::passing_checks,
    postgres::Database,
    process::Process,
    setup::Setup,
};
use serde_json::json;
use tokio::{
    net::TcpListener,
    task::JoinSet,
    time::{Instant, sleep},
};

use super::gateway;

/// The API's second. It is short, so that a call which a busy machine delays does not exceed the limit.
const WINDOW: Duration = Duration::from_millis(750);

struct Cluster {
    processes: Vec<Process>,
    backup: HttpServer,
    /// When the API accepted each email.
    accepted: Arc<Mutex<Vec<Instant>>>,
    _api: JoinSet<()>,
    _database: Database,
}

impl Cluster {
    async fn start(count: usize, rate_per_second: f64, api_limit: usize) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/send", listener.local_addr().unwrap());
        let accepted = Arc::default();
        let router = limited_api(api_limit, Arc::clone(&accepted));
        let mut api = JoinSet::new();
        api.spawn(async move { axum::serve(listener, router).await.unwrap() });

        let backup = gateway("backup").await;
        let database = Database::new().await;
        let setup = Setup::defaults().http("first", &url).http("backup", &backup.url());
        let setup = setup.set("providers.first.rate_per_second", rate_per_second);
        let mut processes = Vec::new();
        for _ in 0..count {
            processes.push(Process::start(&database, &setup).await);
        }
        for process in &processes {
            process.wrote(&format!("\"processes\":{count}")).await;
        }
        Self { processes, backup, accepted, _api: api, _database: database }
    }

    /// Sends so many emails, and returns how often the API has throttled them.
    async fn send(&self, name: &str, count: usize) -> usize {
        let process = &self.processes[0];
        let ids = process.send_all(emails(name, count)).await;
        let statuses = process.wait_for_all(&ids, Status::SuccessSent).await;
        statuses.iter().flat_map(history).filter(|line| line.contains("THROTTLED")).count()
    }
}

fn limited_api(limit: usize, accepted: Arc<Mutex<Vec<Instant>>>) -> Router {
    let answer = async move || {
        let mut accepted = accepted.lock().unwrap();
        if accepted.iter().filter(|at| at.elapsed() < WINDOW).count() >= limit {
            return Err(StatusCode::TOO_MANY_REQUESTS);
        }
        accepted.push(Instant::now());
        Ok(Json(json!({ "id": "mail" })))
    };
    passing_checks(Router::new().fallback(answer))
}

#[tokio::test]
#[ignore = "slow"]
async fn together_the_processes_keep_a_low_rate() {
    join_all([(3, 2), (2, 1)].into_iter().map(async |(processes, rate): (usize, usize)| {
        let cluster = Cluster::start(processes, rate as f64, rate).await;
        // Idle processes are the worst case: their first calls come together.
        sleep(Duration::from_secs(3)).await;
        let throttled = cluster.send("ada", 24 * rate).await;
        let by_backup = cluster.backup.inbox().count();
        assert!(throttled <= 4 && by_backup <= 4, "{processes}: {throttled} throttled, {by_backup} by the backup");
        let accepted = cluster.accepted.lock().unwrap();
        let duration = accepted[accepted.len() - 1] - accepted[0];
        assert!(duration < Duration::from_secs(36), "{processes}: turns are left unused in {duration:?}");
    }))
    .await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_backup_takes_the_rest_if_the_rate_is_set_too_high() {
    let cluster = Cluster::start(2, 10.0, 1).await;
    let throttled = cluster.send("ada", 100).await;
    let by_backup = cluster.backup.inbox().count();
    assert!(throttled < 40 && by_backup > 50, "{throttled} throttled, {by_backup} by the backup");
}
