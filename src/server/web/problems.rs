//! `/problems`: the list of problems for an uptime monitor.
//!
//! On `web.listen`, it needs no authentication. So it omits the details, which may quote an address, and it caches the response, so that
//! more requests do not cause more database queries.

use std::{sync::Arc, time::Duration};

use axum::{
    http::{
        StatusCode,
        header::{CACHE_CONTROL, CONTENT_TYPE},
    },
    response::{IntoResponse, Response},
};
use bytes::Bytes;
use futures_util::{FutureExt as _, future::BoxFuture};
use postrider_monitoring::problem::{Problem, Severity};
use serde_json::{Value, json};
use tokio::{sync::Mutex, time::Instant};

/// How long an answer is reused.
const MAX_AGE: Duration = Duration::from_secs(5);

/// Answers `/problems`. Clones share the last answer.
#[derive(Clone)]
pub(super) struct ProblemsEndpoint {
    find: Arc<dyn Fn() -> BoxFuture<'static, Vec<Problem>> + Send + Sync>,
    /// The cached answer. It stays locked while the problems are being listed, so that concurrent requests share one
    /// result.
    last: Arc<Mutex<Option<Answer>>>,
}

#[derive(Clone)]
struct Answer {
    made_at: Instant,
    status: StatusCode,
    json: Bytes,
}

impl ProblemsEndpoint {
    pub(super) fn new<F>(find: impl Fn() -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Vec<Problem>> + Send + 'static,
    {
        Self { find: Arc::new(move || find().boxed()), last: Arc::default() }
    }

    pub(super) async fn answer(&self) -> Response {
        let mut last = self.last.clone().lock_owned().await;
        if let Some(answer) = last.as_ref().filter(|answer| answer.made_at.elapsed() < MAX_AGE) {
            return answer.response();
        }
        let problems = (self.find)();
        // Run the queries in a separate task. Otherwise each client that disconnects early would cancel them, and the
        // next would start them again.
        let task = tokio::spawn(async move {
            let answer = Answer::new(&problems.await);
            *last = Some(answer.clone());
            answer
        });
        match task.await {
            Ok(answer) => answer.response(),
            Err(_) => (StatusCode::SERVICE_UNAVAILABLE, "The problems could not be listed.\n").into_response(),
        }
    }
}

impl Answer {
    fn new(problems: &[Problem]) -> Self {
        let is_critical = problems.iter().any(|problem| problem.severity == Severity::Critical);
        let status = if is_critical { StatusCode::SERVICE_UNAVAILABLE } else { StatusCode::OK };
        let json =
            json!({ "problems": problems.iter().map(|problem| problem.to_json(str::to_owned)).collect::<Value>() });
        Self { made_at: Instant::now(), status, json: format!("{json:#}\n").into() }
    }

    fn response(&self) -> Response {
        let headers = [(CONTENT_TYPE, "application/json"), (CACHE_CONTROL, "no-store")];
        (self.status, headers, self.json.clone()).into_response()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use futures_util::future::join_all;
    use postrider_monitoring::problem::{ProblemCode, ProblemSubject};
    use time::macros::datetime;
    use tokio::time::{sleep, timeout};

    use super::*;

    fn problem(severity: Severity) -> Problem {
        Problem {
            subject: ProblemSubject::provider("backup"),
            since: Some(datetime!(2026-12-24 18:30:00.5 UTC)),
            detail: "It is about ada@example.com.".to_owned(),
            reply: "535 wrong password".to_owned(),
            ..Problem::new(ProblemCode::ProviderFailing, severity, "Provider backup does not work", "Test it.")
        }
    }

    /// Returns an endpoint that takes a second to list the problems, and a counter of how often it has started to list
    /// them.
    fn slow_endpoint() -> (ProblemsEndpoint, Arc<AtomicUsize>) {
        let lists = Arc::new(AtomicUsize::new(0));
        let counter = lists.clone();
        let endpoint = ProblemsEndpoint::new(move || {
            counter.fetch_add(1, Ordering::Relaxed);
            sleep(Duration::from_secs(1)).map(|()| Vec::new())
        });
        (endpoint, lists)
    }

    #[test]
    fn only_a_critical_problem_gives_503() {
        for (severities, status) in
            [(&[][..], 200), (&[Severity::Warning], 200), (&[Severity::Warning, Severity::Critical], 503)]
        {
            let problems: Vec<Problem> = severities.iter().copied().map(problem).collect();
            assert_eq!(Answer::new(&problems).status.as_u16(), status, "{severities:?}");
        }
    }

    #[test]
    fn the_answer_has_no_detail_and_no_reply() {
        let json: Value = serde_json::from_slice(&Answer::new(&[problem(Severity::Warning)]).json).unwrap();
        let expected = json!({
            "code": "PROVIDER_FAILING", "severity": "WARNING", "subject": { "provider": "backup" },
            "since": "2026-12-24T18:30:00Z", "summary": "Provider backup does not work",
        });
        assert_eq!(json, json!({ "problems": [expected] }));
    }

    #[tokio::test(start_paused = true)]
    async fn requests_share_a_list_until_it_is_old() {
        let (endpoint, lists) = slow_endpoint();
        join_all((0..20).map(|_| endpoint.answer())).await;
        endpoint.answer().await;
        assert_eq!(lists.load(Ordering::Relaxed), 1);
        sleep(MAX_AGE).await;
        endpoint.answer().await;
        assert_eq!(lists.load(Ordering::Relaxed), 2);
    }

    #[tokio::test(start_paused = true)]
    async fn requests_that_hang_up_start_no_further_list() {
        let (endpoint, lists) = slow_endpoint();
        for _ in 0..5 {
            assert!(timeout(Duration::from_millis(10), endpoint.answer()).await.is_err());
        }
        assert_eq!(endpoint.answer().await.status(), StatusCode::OK);
        assert_eq!(lists.load(Ordering::Relaxed), 1);
    }
}
