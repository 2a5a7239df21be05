//! Shows on the overview whether email is going out, and a card for each incident, with buttons for the next steps.

use maud::{Html, html};
use postrider_email::{delivery::Status, message::ERASED_ADDRESS};
use postrider_monitoring::problem::{self, Incident, Problem, ProblemCode, Situation, Span};
use postrider_operations::{
    problems::PROVIDER_CODES,
    providers::{ProviderLabel, ProviderSummary},
    queues::Queue,
};
use postrider_shared_health::ProviderMode;
use postrider_store::AuditAction;

use super::{bulk_resend, filter, lanes, provider_mode};
use crate::{
    format::{self, Severity},
    forms,
    parameters::{Parameters, link},
    request::PageContext,
    session::Access,
};

/// How many incidents of one kind are shown. The rest are counted.
const MAX_PER_KIND: usize = 5;

/// How many problems one card shows. Without a dispatcher, every lane may be delayed.
const MAX_PER_CARD: usize = 10;

pub(crate) fn headline(
    providers: &[ProviderSummary],
    situation: &Situation,
    incidents: &[Incident<'_>],
    queues: &[Queue],
) -> Html {
    let untested = providers.iter().filter(|provider| provider.label() == ProviderLabel::Untested);
    let untested = untested.map(|provider| provider.name.as_str()).collect::<Vec<_>>().join(", ");
    let severity = match situation.severity {
        Some(problem::Severity::Critical) => Severity::Bad,
        Some(problem::Severity::Warning) => Severity::Warning,
        None => Severity::Good,
    };
    html! {
        p.notice.headline.(severity.class()) {
            strong { (situation.headline) }
            @if incidents.is_empty() {
                " Nothing needs attention."
                @if queues.is_empty() { " No lane is paused or delayed." }
                @if !untested.is_empty() { " " a href="providers" { "Not known to work yet" } ": " (untested) "." }
            }
        }
    }
}

pub(crate) async fn list(context: &PageContext, incidents: &[Incident<'_>], queues: &[Queue]) -> Html {
    let mut incidents = Vec::from_iter(incidents);
    incidents.sort_by_key(|incident| color(incident.lead));
    let mut cards = Vec::new();
    for kind in Vec::from_iter(incidents.chunk_by(|one, other| is_same_kind(one.lead, other.lead))) {
        let (listed, rest) = kind.split_at(kind.len().min(MAX_PER_KIND));
        for incident in listed {
            let recipients = loop_recipients(context, incident.lead).await;
            cards.push(card(context, incident, recipients.as_deref()));
        }
        cards.push(overflow_entry(&Vec::from_iter(rest.iter().map(|incident| incident.lead))));
    }
    html! {
        (lanes::queue_notices(queues))
        @if !incidents.is_empty() {
            h2 { "Needs attention" }
            ul.problems { @for card in &cards { (card) } }
        }
    }
}

/// The masked recipients of the latest email of a loop. They are not part of the problem, so that they reach neither a
/// notice nor a monitor.
async fn loop_recipients(context: &PageContext, problem: &Problem) -> Option<String> {
    if problem.code != ProblemCode::ManyEmailsToOneAddress || !context.may(Access::Inspect) {
        return None;
    }
    let message = context.operator().message(problem.example?).await.ok()?;
    let mut masked = Vec::new();
    for address in message.recipients.iter().filter(|address| address.as_str() != ERASED_ADDRESS) {
        masked.push(format!("{}…@{}", address.local().chars().next()?, address.domain()));
    }
    match &masked[..] {
        [] => None,
        [only] => Some(format!("The address is {only}.")),
        [first, others @ ..] => Some(format!("The latest email went to {first} and {} more.", others.len())),
    }
}

/// Failed and bounced emails are shown in red, although they are not critical problems.
fn color(problem: &Problem) -> Severity {
    let is_lost = matches!(problem.code, ProblemCode::MessagesFailed | ProblemCode::ManyBounces);
    if is_lost || problem.severity == problem::Severity::Critical { Severity::Bad } else { Severity::Warning }
}

/// Whether two problems belong in the same group. Problems about different message statuses are in different groups, so
/// that `MAX_PER_KIND` cannot hide a status completely.
fn is_same_kind(one: &Problem, other: &Problem) -> bool {
    one.code == other.code && one.severity == other.severity && one.subject.status == other.subject.status
}

fn card(context: &PageContext, incident: &Incident<'_>, recipients: Option<&str>) -> Html {
    let others = incident.problems().skip(MAX_PER_CARD).count();
    html! {
        li.notice.stack.(color(incident.lead).class()) {
            @for problem in incident.problems().take(MAX_PER_CARD) {
                (entry(context, problem, recipients))
            }
            @if others > 0 { p { "And " (others) " more, which " code { "postrider problems" } " lists." } }
        }
    }
}

/// One problem. The sentences that have a command, its replies and its start are folded away, below the buttons.
fn entry(context: &PageContext, problem: &Problem, recipients: Option<&str>) -> Html {
    let commands = Vec::from_iter(problem.next_step.sentences().filter(|step| step.command.is_some()));
    html! {
        div.heading {
            div { (description(context, problem, recipients)) }
            div.buttons { (buttons(context, problem)) }
            @if !commands.is_empty() || !problem.reply.is_empty() || problem.since.is_some() {
                details {
                    summary { "Details" }
                    @for step in &commands {
                        p { (with_code(&step.spans)) }
                        p.command { code { (step.command.as_deref().unwrap_or_default()) } }
                    }
                    (replies_and_start(context, problem))
                }
            }
        }
    }
}

/// The title, the effect and the action.
fn description(context: &PageContext, problem: &Problem, recipients: Option<&str>) -> Html {
    html! {
        strong { (problem.summary) }
        p {
            (format::with_times(context.hide_if_address(&problem.detail)))
            @if let Some(recipients) = recipients { " " (recipients) }
            @if !problem.refused_senders.is_empty() && context.may(Access::Inspect) {
                @if problem.refused_senders.len() == 1 { " The refused sender is " } @else { " The refused senders are " }
                (problem.refused_senders.join(", ")) "."
            }
        }
        p.next-step { @for step in problem.next_step.action() { (with_code(&step.spans)) } }
    }
}

fn replies_and_start(context: &PageContext, problem: &Problem) -> Html {
    html! {
        @for reply in problem.reply.lines() {
            p { "Reply: " (context.hide_from_monitor(reply.trim_end_matches('.'))) "." }
        }
        @if let Some(since) = problem.since { p { "Since " (format::time_and_age(since, context.now)) } }
    }
}

/// A problem on the card of its provider.
pub(crate) fn notice(context: &PageContext, problem: &Problem) -> Html {
    html! { div.notice.(color(problem).class()) { (description(context, problem, None)) (replies_and_start(context, problem)) } }
}

fn with_code(spans: &[Span]) -> Html {
    html! {
        @for span in spans {
            @if span.is_code() { code { (span.text()) } } @else { (span.text()) }
        }
    }
}

/// Counts the problems of one kind that are not shown, and links to their list if there is one.
fn overflow_entry(rest: &[&Problem]) -> Html {
    let Some(first) = rest.first() else { return Html::default() };
    let status = first.subject.status.as_deref();
    let (noun, list) = match first.code {
        ProblemCode::MessagesFailed => ("more group", status.map(|status| link("messages", &[("status", status)]))),
        ProblemCode::LanePaused | ProblemCode::LaneDelayed => ("more lane", Some("lanes".to_owned())),
        ProblemCode::ProviderDemoted => ("more demotion", Some("providers".to_owned())),
        _ if PROVIDER_CODES.contains(&first.code) => ("more provider problem", Some("providers".to_owned())),
        _ => ("similar problem", None),
    };
    let messages = rest.iter().filter_map(|problem| problem.messages.as_ref()).map(|messages| messages.count).sum();
    html! {
        li.notice.heading.(color(first).class()) {
            div {
                strong { "And " (format::count(rest.len() as u64, noun)) }
                @if let Some(status) = status {
                    p { (format::count(messages, "message")) " " (format::label(status).to_lowercase()) "." }
                }
            }
            div.buttons { @if let Some(list) = list { a.button href=(list) { "Show all" } } }
        }
    }
}

fn buttons(context: &PageContext, problem: &Problem) -> Html {
    let selected = problem.messages.as_ref().map(|messages| filter::write(&messages.filter)).unwrap_or_default();
    html! {
        @if problem.messages.as_ref().is_some_and(|messages| filter::is_allowed(context, &messages.filter)) {
            a.button href=(selected.link("messages")) { "Show messages" }
        } @else if let Some(id) = problem.example {
            a.button href=(link("message", &[("id", &id.to_string())])) { "Show the latest" }
        }
        @match problem.code {
            ProblemCode::MessagesFailed => (retry_and_cancel(context, problem, &selected)),
            ProblemCode::ProviderDemoted | ProblemCode::EmailsNotDelivered => {
                @if problem.messages.as_ref().is_some_and(|messages| messages.should_resend) {
                    (bulk_resend::button(context, &selected, "Send again…"))
                }
            }
            ProblemCode::RestoredEmailsHeld => {
                (forms::operator_button(context, &selected.clone().with("all", "1").link("release"), "Release…"))
            }
            ProblemCode::ClientRemoved => {
                (forms::operator_button(context, &selected.clone().with("all", "1").link("cancel"), "Cancel…"))
            }
            ProblemCode::LanePaused => {
                a.button href=(link("audit", &[("action", AuditAction::SetLaneMode.as_str())])) { "Who paused it" }
                (lanes::resume_button(context, &problem.subject))
            }
            ProblemCode::ManyEmailsToOneAddress => (lanes::pause_client_button(context, &problem.subject)),
            ProblemCode::ProviderFailing | ProblemCode::ProviderOff => {
                @let mode = if problem.code == ProblemCode::ProviderOff { ProviderMode::Off } else { ProviderMode::On };
                @let name = problem.subject.provider.as_deref().unwrap_or_default();
                a.button href="providers" { "Show providers" }
                (provider_mode::main_button(context, name, mode))
                @if mode == ProviderMode::On && context.may(Access::Operate) { (provider_mode::reset_button(context, name)) }
            }
            ProblemCode::EmailsRefused | ProblemCode::RecentRefusals => {
                @if let Some(client) = &problem.subject.client {
                    a.button href=(link("refused", &[("client", client.as_str())])) { "Show refused emails" }
                    @if problem.code == ProblemCode::RecentRefusals && context.may(Access::Operate) {
                        @let hidden = Parameters::from_pairs(&[("client", client.as_str())]);
                        (forms::post(&context.session, "mark-seen", &hidden, html! { button { "Mark as seen" } }))
                    }
                }
            }
            ProblemCode::WebhooksFailed => {
                @if context.may(Access::Inspect) { a.button href="webhooks" { "Show webhooks" } }
            }
            _ => {
                @if PROVIDER_CODES.contains(&problem.code) { a.button href="providers" { "Show providers" } }
            }
        }
    }
}

fn retry_and_cancel(context: &PageContext, problem: &Problem, selected: &Parameters) -> Html {
    // A partly sent message is finished, so it can be neither retried nor canceled.
    if problem.subject.status.as_deref() == Some(Status::SuccessSent.as_str()) {
        return bulk_resend::unsent_button(context, selected);
    }
    let is_unknown = problem.subject.status.as_deref() == Some(Status::FailedOutcomeUnknown.as_str());
    let is_retryable = problem.messages.as_ref().is_some_and(|messages| messages.retryable > 0);
    let all = selected.clone().with("all", "1");
    let retry = all.clone().with("include_unknown", if is_unknown { "1" } else { "" });
    html! {
        // The buttons select messages by the outcome of their last attempt. If the problem's messages have no such
        // outcome, no filter selects exactly those messages, so there are no buttons.
        @if context.may(Access::Operate) && problem.subject.outcome.is_some() {
            @if is_retryable { a.button href=(retry.link("retry")) { "Retry…" } }
            @if is_unknown { a.button href=(all.link("confirm")) { "Confirm as sent…" } }
            a.button href=(all.link("cancel")) { "Cancel…" }
        }
    }
}
