//! The HTTP port for operators: metrics for Prometheus, health probes, the list of problems, and the console.
//!
//! It opens before the other parts start and closes after they have stopped. Only the console needs authentication; the
//! other paths show no addresses and no secrets.
//!
//! Providers post delivery events to a separate port: see [`crate::event_receiver`]. With `server.public_url`,
//! the API's port has the paths of both, and tells a [`Stranger`] less.
//!
//! | path | answer |
//! | --- | --- |
//! | `/metrics` | all metrics of [`telemetry`], in Prometheus' text format |
//! | `/livez` | 200 while the process can answer at all, even while it stops |
//! | `/readyz` | 200 if the process is ready, else 503; with the reasons, and with warnings |
//! | `/readyz?exclude=writes` | the same, but also 200 while the database only answers queries |
//! | `/problems` | the problems as JSON; 503 if one is critical, or while the process starts or stops |
//! | `/console/…` | the pages of the console, while the process runs; `/` leads there |

mod probe;
mod problems;

use std::{io, net::SocketAddr, sync::Arc, time::Duration};

use axum::{
    Router,
    extract::{Request, State},
    http::{
        StatusCode,
        header::{CONTENT_TYPE, REFRESH, WWW_AUTHENTICATE},
    },
    response::{IntoResponse, Redirect, Response},
    routing::{any, get},
};
use futures_util::future::BoxFuture;
use hyper::body::Incoming;
use parking_lot::Mutex;
use postrider_monitoring::{
    readiness::{DatabaseState, ProcessState, Readiness, SharedProcessState},
    telemetry,
};
use postrider_net::{HttpHandler, HttpLimits, UnauthenticatedConnection, listen, serve_http};
use postrider_operations::operator::Operator;
use tokio_util::sync::{CancellationToken, DropGuard};
use tower::ServiceExt as _;

pub use probe::{ask_readiness, on_this_machine};
use problems::ProblemsEndpoint;

const LIMITS: HttpLimits = HttpLimits {
    // Keep this low, so that this port cannot use up the file descriptors that the others need.
    connections: 128,
    // A console URL can hold 1,000 message IDs, and a proxy may add large cookies.
    buffer_bytes: 128 * 1024,
    // A connection that is being closed may finish its current request, which may download a large email.
    last_request_timeout: Duration::from_secs(5 * 60),
};

/// The HTTP server. Dropping it closes the port.
pub struct WebServer {
    /// The bound address, with the actual port if the settings have port 0.
    pub address: SocketAddr,
    _stop: DropGuard,
}

impl WebServer {
    /// Opens the port.
    pub fn open(address: SocketAddr, lifecycle: &LifecycleHandle) -> io::Result<Self> {
        let listener = listen(address)?;
        let address = listener.local_addr()?;
        tracing::info!(%address, console = format!("http://{address}/console/"), "metrics and probes are served");
        let stop = CancellationToken::new();
        tokio::spawn(serve_http(listener, WebPort(router(lifecycle)), LIMITS, stop.clone()));
        Ok(Self { address, _stop: stop.drop_guard() })
    }
}

/// Marks a request from the internet that has no key with the scope `monitor`. It is a request extension.
#[derive(Clone, Copy)]
pub(crate) struct Stranger;

pub(crate) fn router(lifecycle: &LifecycleHandle) -> Router {
    Router::new()
        .route("/metrics", get(metrics))
        .route("/livez", get(|| async { "alive\n" }))
        .route("/readyz", get(readiness))
        .route("/problems", get(list_problems))
        // Relative, because a proxy may add a prefix.
        .route("/", get(Redirect::temporary("console/")))
        .route("/console", get(Redirect::temporary("console/")))
        .route("/console/", any(console))
        .route("/console/{page}", any(console))
        .with_state(lifecycle.clone())
}

/// Whether the path belongs to [`router`].
pub(crate) fn has_path(path: &str) -> bool {
    matches!(path, "/" | "/metrics" | "/livez" | "/readyz" | "/problems" | "/console") || path.starts_with("/console/")
}

struct WebPort(Router);

impl HttpHandler for WebPort {
    /// No connection is ever marked as authenticated. So at the connection limit, the oldest connection can always be
    /// closed to make room, and a health probe is never refused.
    async fn answer(&self, request: Request<Incoming>, _: &UnauthenticatedConnection) -> Response {
        let Ok(response) = self.0.clone().oneshot(request).await;
        response
    }

    fn log_accept_error(&self, error: &io::Error) {
        tracing::warn!(%error, "a connection for metrics and probes could not be accepted; trying again");
    }
}

/// Answers `/readyz`. The first line says whether the process is ready, and each further line gives a reason or
/// a warning.
async fn readiness(State(handle): State<LifecycleHandle>, request: Request) -> (StatusCode, String) {
    let lifecycle = handle.0.lock().lifecycle;
    let is_ready = match request.uri().query() {
        Some("exclude=writes") => lifecycle.can_read_statuses(),
        _ => lifecycle.is_ready(),
    };
    let (status, first_line) =
        if is_ready { (StatusCode::OK, "ready") } else { (StatusCode::SERVICE_UNAVAILABLE, "not ready") };
    let reasons = if is_from_stranger(&request) { Vec::new() } else { lifecycle.reasons() };
    let reasons: String = reasons.iter().map(|reason| format!("- {reason}\n")).collect();
    (status, format!("{first_line}\n{reasons}"))
}

fn is_from_stranger(request: &Request) -> bool {
    request.extensions().get::<Stranger>().is_some()
}

fn key_needed() -> Response {
    let text =
        "This needs the header `authorization: Bearer KEY`, with the key of a client that has the scope monitor.\n";
    (StatusCode::UNAUTHORIZED, [(WWW_AUTHENTICATE, "Bearer")], text).into_response()
}

async fn list_problems(State(handle): State<LifecycleHandle>, request: Request) -> Response {
    if is_from_stranger(&request) {
        return key_needed();
    }
    let WebState { lifecycle, problems, .. } = handle.0.lock().clone();
    match (lifecycle, problems) {
        (Lifecycle::Running(_), Some(problems)) => problems.answer().await,
        _ => not_running(lifecycle),
    }
}

fn not_running(lifecycle: Lifecycle) -> Response {
    let text = format!("This process is not ready: {}.\n", lifecycle.reasons().concat());
    (StatusCode::SERVICE_UNAVAILABLE, [(REFRESH, "5")], text).into_response()
}

async fn metrics(request: Request) -> Response {
    if is_from_stranger(&request) {
        return key_needed();
    }
    match telemetry::metrics_text() {
        Some(text) => ([(CONTENT_TYPE, telemetry::TEXT_FORMAT)], text).into_response(),
        None => (StatusCode::NOT_FOUND, "metrics are turned off\n").into_response(),
    }
}

async fn console(State(handle): State<LifecycleHandle>, request: Request) -> Response {
    let WebState { lifecycle, process, console, .. } = handle.0.lock().clone();
    let (Lifecycle::Running(_), Some(process)) = (lifecycle, process.get()) else {
        return not_running(lifecycle);
    };
    let Some(console) = console else {
        let text = "This process has no console: it needs the role api, and console.enabled.\n";
        return (StatusCode::NOT_FOUND, text).into_response();
    };
    console(request, process).await
}

/// The phase of the process, and its readiness.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Lifecycle {
    /// It accepts no calls yet.
    #[default]
    Starting,
    Running(Readiness),
    /// It finishes work under way, and accepts nothing new.
    Stopping,
}

/// Answers a request for a page of the console.
pub type ConsoleHandler = dyn Fn(Request, ProcessState) -> BoxFuture<'static, Response> + Send + Sync;

/// The state of the process from which the handlers answer requests.
#[derive(Clone, Default)]
struct WebState {
    lifecycle: Lifecycle,
    process: SharedProcessState,
    console: Option<Arc<ConsoleHandler>>,
    problems: Option<ProblemsEndpoint>,
}

/// Lets the process publish its state for `/readyz`, `/problems` and the console. Clones share it.
#[derive(Clone, Default)]
pub struct LifecycleHandle(Arc<Mutex<WebState>>);

impl LifecycleHandle {
    /// Serves this console while the process runs.
    pub fn set_console(&self, console: Arc<ConsoleHandler>) {
        self.0.lock().console = Some(console);
    }

    /// The state that [`set_running`](Self::set_running) keeps up to date.
    pub fn process_state(&self) -> SharedProcessState {
        self.0.lock().process.clone()
    }

    /// Answers `/problems` with the problems that this [`Operator`] finds, while the process runs.
    pub fn set_problems(&self, operator: Operator) {
        let find = move || {
            let operator = operator.clone();
            async move { operator.problems().await }
        };
        self.0.lock().problems = Some(ProblemsEndpoint::new(find));
    }

    /// Reports the readiness of the running process. This has no effect once it is stopping.
    pub fn set_running(&self, readiness: Readiness) {
        let mut state = self.0.lock();
        if state.lifecycle == Lifecycle::Stopping {
            return;
        }
        state.process.set(readiness);
        state.lifecycle = Lifecycle::Running(readiness);
    }

    /// Reports that the process is stopping.
    pub fn set_stopping(&self) {
        *self.0.lock() = WebState { lifecycle: Lifecycle::Stopping, ..WebState::default() };
    }
}

impl Lifecycle {
    /// Whether messages can be stored, claimed and updated.
    ///
    /// The process is ready even without a partition for today, since it can still send the stored messages: that
    /// partition is needed only to accept emails. It is also ready without an available provider: accepted messages
    /// wait, and are safer here than with their sender.
    fn is_ready(&self) -> bool {
        matches!(self, Lifecycle::Running(Readiness { database: DatabaseState::Healthy, .. }))
    }

    /// Whether the status of messages can at least be read.
    fn can_read_statuses(&self) -> bool {
        matches!(self, Lifecycle::Running(Readiness { database, .. }) if database.answers_queries())
    }

    /// Describes why the process is not ready, and any warnings.
    fn reasons(&self) -> Vec<String> {
        match self {
            Lifecycle::Starting => vec!["it is starting".to_owned()],
            Lifecycle::Stopping => {
                vec!["it is stopping: it finishes work under way, and accepts nothing new".to_owned()]
            }
            Lifecycle::Running(readiness) => readiness.problems(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEALTHY: Readiness = Readiness {
        database: DatabaseState::Healthy,
        has_partition: true,
        has_partitions_ahead: true,
        providers: true,
        sql_intake: None,
        content_store: true,
    };

    #[test]
    fn a_process_is_ready_while_emails_can_be_stored_and_sent() {
        let database = |database| Lifecycle::Running(Readiness { database, ..HEALTHY });
        for (lifecycle, is_ready, can_read_statuses, reasons) in [
            (Lifecycle::Starting, false, false, 1),
            (Lifecycle::Running(HEALTHY), true, true, 0),
            (database(DatabaseState::Unreachable), false, false, 1),
            (database(DatabaseState::Refuses), false, false, 1),
            (database(DatabaseState::ReadOnly), false, true, 1),
            (database(DatabaseState::DiskFull), false, true, 1),
            (
                Lifecycle::Running(Readiness { has_partition: false, has_partitions_ahead: false, ..HEALTHY }),
                true,
                true,
                1,
            ),
            (Lifecycle::Running(Readiness { has_partitions_ahead: false, ..HEALTHY }), true, true, 1),
            (Lifecycle::Running(Readiness { providers: false, ..HEALTHY }), true, true, 1),
            (Lifecycle::Stopping, false, false, 1),
        ] {
            let found = (lifecycle.is_ready(), lifecycle.can_read_statuses(), lifecycle.reasons().len());
            assert_eq!(found, (is_ready, can_read_statuses, reasons), "{lifecycle:?}");
        }
    }
}
