//! Shows whether providers work: the failed attempts on each provider's card, and the page that tests a provider.

use http::StatusCode;
use maud::{Html, html};
use postrider_email::delivery::{CheckStep, StepResult};
use postrider_operations::operator::ProviderTest;
use postrider_store::FailedAttempt;

use crate::{
    error::PageError,
    format::{self, Severity},
    forms::{self, Fields},
    layout::{Page, PageReply},
    parameters::{InvalidField, Parameters},
    request::PageContext,
    session::{Access, random_token},
};

pub(crate) fn failed_attempts(context: &PageContext, attempts: &[FailedAttempt]) -> Html {
    html! {
        @if !attempts.is_empty() {
            h3 { "Last failed attempts" }
            ol.timeline {
                @for attempt in attempts {
                    li.bad {
                        p { (context.hide_from_monitor(&attempt.reply)) }
                        small {
                            (format::time(attempt.at)) " · message "
                            (format::message_link(&attempt.message_id.to_string()))
                        }
                    }
                }
            }
        }
    }
}

pub(crate) async fn confirm(context: &PageContext) -> Result<PageReply, PageError> {
    let name = context.parameters().get("provider");
    let states = context.store().cluster.provider_states().await?;
    if !name.is_empty() && !states.iter().any(|state| state.provider.as_str() == name) {
        return Err(PageError::invalid("provider", "is not the name of a provider"));
    }
    let mut values = context.parameters().clone();
    if context.may(Access::Inspect)
        && !values.has("from")
        && let Some(sender) = context.operator().refused_sender(name).await?
    {
        values = values.with("from", sender.as_str());
    }
    Ok(test_form(context, &values, None).into())
}

fn test_form(context: &PageContext, values: &Parameters, invalid: Option<&InvalidField>) -> Page {
    let name = values.get("provider");
    let fields = Fields { values, invalid };
    let controls = html! {
        div.stack {
            (fields.error())
            p {
                "Postrider connects and logs in. With both addresses, it also sends an email through this provider "
                "alone. Only that shows whether the account and the sender may send."
            }
            (fields.text("from", "From (optional)"))
            (fields.text("to", "To (optional)"))
            (forms::confirm_buttons("primary", "Test now", "providers"))
        }
    };
    let hidden = Parameters::from_pairs(&[("provider", name), ("key", &random_token())]);
    let title = if name.is_empty() { "Test all providers".to_owned() } else { format!("Test provider {name}") };
    Page::dialog(&title, forms::post(&context.session, "test-provider", &hidden, controls))
}

pub(crate) async fn test(context: &PageContext) -> Result<PageReply, PageError> {
    let [provider, from, to, key] = ["provider", "from", "to", "key"].map(|name| context.parameters().get(name));
    if key.is_empty() {
        return Err(PageError::invalid("key", "is missing"));
    }
    // Reloading the result submits the form again.
    if !context.console.sessions.record_submitted_form(&context.session, key).await? {
        return Ok(PageReply::flash("providers", Severity::Neutral, "This test has already run. It was not repeated."));
    }
    match context.operator().test_providers(&context.session.actor(), provider, from, to).await {
        Ok(tests) => {
            let body = html! {
                @for test in &tests { (steps(test)) }
                p.muted { "This page does not change. The page Providers shows what a provider reports later." }
                div.buttons { a.button href="providers" { "Show providers" } }
            };
            Ok(Page::dialog("Result of the test", body).into())
        }
        Err(error) => {
            let invalid = PageError::from(error).into_field()?.labeled([("from", "From"), ("to", "To")]);
            Ok(test_form(context, context.parameters(), Some(&invalid)).with_status(StatusCode::BAD_REQUEST).into())
        }
    }
}

fn severity(result: StepResult) -> Severity {
    match result {
        StepResult::Passed => Severity::Good,
        StepResult::Failed => Severity::Bad,
        StepResult::Inconclusive => Severity::Neutral,
    }
}

fn step_result(step: &CheckStep) -> String {
    let is_awaited = step.name == CheckStep::DELIVERY && step.result == StepResult::Inconclusive;
    if is_awaited { "awaited".to_owned() } else { step.result.as_str().to_lowercase() }
}

fn steps(test: &ProviderTest) -> Html {
    html! {
        h2 { (test.provider) }
        ol.timeline {
            @for step in &test.steps {
                li.(severity(step.result).class()) {
                    strong { (format::capitalized(&step.name)) ": " (step_result(step)) }
                    p { (format::capitalized(&step.detail)) }
                }
            }
        }
    }
}
