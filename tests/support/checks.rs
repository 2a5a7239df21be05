//! Checks of providers: answering them in a test's own gateway, and reading their results.

use axum::{
    Json, Router,
    extract::Request,
    middleware::{Next, from_fn},
    response::IntoResponse,
};
use postrider_email::delivery::{Check, StepResult};
use serde_json::json;

/// Lets checks pass without reaching the gateway.
pub fn passing_checks(gateway: Router) -> Router {
    gateway.layer(from_fn(async |request: Request, next: Next| {
        match request.headers().contains_key("postrider-check") {
            true => Json(json!({})).into_response(),
            false => next.run(request).await,
        }
    }))
}

/// The names of the steps, with the result of the last one: `connection, TLS failed`.
pub fn steps(check: &Check) -> String {
    let (last, earlier) = check.steps.split_last().expect("a step");
    assert!(earlier.iter().all(|step| step.result == StepResult::Passed), "{check:?}");
    assert!(check.steps.iter().all(|step| !step.detail.is_empty()), "{check:?}");
    assert!(last.result != StepResult::Failed || check.cause.is_some(), "{check:?}");
    let names: Vec<&str> = check.steps.iter().map(|step| step.name.as_str()).collect();
    format!("{} {:?}", names.join(", "), last.result)
        .replace("Passed", "passed")
        .replace("Failed", "failed")
        .replace("Inconclusive", "inconclusive")
}

/// The detail of the last step.
pub fn detail(check: &Check) -> &str {
    &check.steps.last().expect("a step").detail
}
