//! Shows whether providers work: the check results on each provider's card, and the page that tests a provider.

use http::StatusCode;
use maud::{Markup, html};
use time::OffsetDateTime;

use crate::{
    email::delivery::StepResult,
    operations::operator::{ProviderSummary, ProviderTest},
    provider::health::{ChainCondition, ProviderProblem},
    server::console::{
        error::PageError,
        format::{self, Severity},
        forms::{self, Fields},
        layout::{Page, PageReply},
        parameters::{InvalidField, Parameters},
        request::PageContext,
    },
    store::FailedAttempt,
};

/// Describes a provider's problem in sentences. The provider's reply is hidden from users with only the scope
/// `monitor`.
pub(crate) fn problem_text(context: &PageContext, problem: &ProviderProblem) -> String {
    let summary = format::capitalized(&problem.summary);
    match context.hide_from_monitor(problem.reply.trim_end_matches('.')) {
        "" => format!("{summary}."),
        reply => format!("{summary}. Reply: {reply}."),
    }
}

/// The entries of a provider's card that say when it last worked, accepted an email, posted an event and was checked.
pub(crate) fn times(context: &PageContext, provider: &ProviderSummary) -> Markup {
    let settings = context.settings.providers.get(&provider.name);
    let lacks_events = settings.is_some_and(|settings| settings.events.is_none());
    let no_event = if lacks_events { "Events are not set up" } else { "None recorded" };
    html! {
        dt { "Last worked" } dd { (time_or(context, provider.assessment.worked_at, "Not known to have worked")) }
        dt { "Last email accepted" } dd { (time_or(context, provider.accepted_at, "Not used yet")) }
        dt { "Last event" } dd { (time_or(context, provider.last_event_at, no_event)) }
        dt { "Last check" }
        dd {
            @if let Some((_, result)) = provider.check { (format::label(result.as_str())) ", " }
            (time_or(context, provider.check.map(|(at, _)| at), "None yet"))
        }
    }
}

fn time_or(context: &PageContext, time: Option<OffsetDateTime>, fallback: &str) -> Markup {
    match time {
        Some(time) => format::time_and_age(time, context.now),
        None => html! { (fallback) },
    }
}

pub(crate) fn failed_attempts(context: &PageContext, attempts: &[FailedAttempt]) -> Markup {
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

pub(crate) fn second_provider(chain: &ChainCondition) -> Markup {
    match &chain.working[..] {
        [] => Severity::Warning.badge("No provider is known to work"),
        [_] => Severity::Warning.badge("No working second provider"),
        _ => Severity::Good.badge("Has a working second provider"),
    }
}

pub(crate) fn test_form(context: &PageContext, invalid: Option<&InvalidField>) -> Page {
    let name = context.parameters().get("provider");
    let fields = Fields { values: context.parameters(), invalid };
    let controls = html! {
        div.stack {
            (fields.error())
            p {
                "Postrider connects and logs in. With both addresses, it also sends an email through this provider "
                "alone. Only that shows whether the sender's domain is set up."
            }
            (fields.text("from", "From (optional)"))
            (fields.text("to", "To (optional)"))
            (forms::confirm_buttons("primary", "Test now", "providers"))
        }
    };
    let hidden = Parameters::from_pairs(&[("provider", name)]);
    let title = if name.is_empty() { "Test all providers".to_owned() } else { format!("Test provider {name}") };
    Page::dialog(&title, forms::post(&context.session, "test-provider", &hidden, controls))
}

pub(crate) async fn test(context: &PageContext) -> Result<PageReply, PageError> {
    let [provider, from, to] = ["provider", "from", "to"].map(|name| context.parameters().get(name));
    match context.operator().test_providers(&context.session.actor(), provider, from, to).await {
        Ok(tests) => {
            let body = html! {
                @for test in &tests { (steps(test)) }
                div.buttons { a.button href="providers" { "Show providers" } }
            };
            Ok(Page::dialog("Result of the test", body).into())
        }
        Err(error) => {
            let invalid = PageError::from(error).into_field()?.labeled([("from", "From"), ("to", "To")]);
            Ok(test_form(context, Some(&invalid)).with_status(StatusCode::BAD_REQUEST).into())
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

fn steps(test: &ProviderTest) -> Markup {
    html! {
        h2 { (test.provider) }
        ol.timeline {
            @for step in &test.steps {
                li.(severity(step.result).class()) {
                    strong { (format::capitalized(&step.name)) ": " (step.result.as_str().to_lowercase()) }
                    p { (step.detail) }
                }
            }
        }
    }
}
