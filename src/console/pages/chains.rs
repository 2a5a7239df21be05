//! Draws each chain: its queue, its providers in order, and where email flows. The flow is that of the headline.
//!
//! The picture is a list, so it reads as text too. `assets/charts.css` draws the lines.

use maud::{Html, html};
use postrider_config::LimitPeriod;
use postrider_monitoring::problem::{Flow, Situation};
use postrider_operations::{
    problems::ChainFacts,
    providers::BackupCoverage,
    routes::{ChainMember, ChainRoute},
};
use postrider_shared_health::{CircuitState, LimitUsage};

use crate::{
    format::{self, Severity},
    request::PageContext,
};

/// How much a provider's box shows.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Detail {
    Full,
    /// One line, without what is normal. Several chains would otherwise push the problems off the screen.
    Compact,
}

pub(super) fn picture(context: &PageContext, facts: &ChainFacts, situation: &Situation) -> Html {
    let routes = ChainRoute::all(&context.settings, &facts.providers);
    let detail = if routes.len() > 1 { Detail::Compact } else { Detail::Full };
    html! {
        @for route in routes.iter().filter(|route| !route.members.is_empty()) {
            @if let Some(shown) = situation.routes.iter().find(|shown| shown.chain == route.chain) {
                (chain(facts, route, &shown.flow, detail))
            }
        }
    }
}

fn chain(facts: &ChainFacts, route: &ChainRoute<'_>, flow: &Flow, detail: Detail) -> Html {
    let coverage = facts.coverage.iter().find(|coverage| coverage.chain == route.chain);
    let lanes = facts.lanes.iter().map(|due| &due.lane).filter(|lane| lane.chain == route.chain);
    let senders = flow.all();
    let sends = |member: &ChainMember<'_>| senders.contains(&member.provider.name);
    let end_of_flow = route.members.iter().rposition(sends);
    let (severity, answer) = answer(route, flow, coverage);
    // Without a backup, the share of earlier emails that had one would seem to contradict the answer.
    let coverage = coverage.filter(|_| end_of_flow.is_some() && route.next_senders().is_some());
    html! {
        figure.card.chain.compact[detail == Detail::Compact] {
            figcaption {
                span { "Chain " strong { (route.chain) } } " "
                strong.answer.(severity.class()) { (answer) } " "
                @if let Some(coverage) = coverage { span.muted { (coverage) } }
            }
            ol {
                li.queue.passes[end_of_flow.is_some()] {
                    div { strong { "Queue" } " " (super::lanes::queue_link(lanes, &facts.backlog)) }
                }
                @for (index, member) in route.members.iter().enumerate() {
                    li.(Severity::for_provider(member.provider.label()).class())
                        .reached[Some(index) <= end_of_flow].passes[Some(index) < end_of_flow].sends[sends(member)] {
                        (provider(member, sends(member).then_some(flow), detail))
                    }
                }
            }
        }
    }
}

/// Says who has taken over, and who would get the emails next.
fn answer(route: &ChainRoute<'_>, flow: &Flow, coverage: Option<&BackupCoverage>) -> (Severity, String) {
    if route.members.len() == 1 {
        return (Severity::Warning, "It has no backup.".to_owned());
    }
    let Some(sender) = flow.main().first() else { return (Severity::Bad, "No backup takes over.".to_owned()) };
    let is_backup = |member: &ChainMember<'_>| member.position.is_some_and(|position| position.number > 1);
    let condition = if let Some(first_tries) = flow.first_tries() {
        format!("{first_tries}. {sender} sends the rest. If it fails")
    } else if route.members.iter().any(|member| member.provider.name == *sender && is_backup(member)) {
        format!("{sender} has taken over. If it fails")
    } else {
        format!("If {sender} fails")
    };
    let Some(next) = route.next_senders() else {
        return (Severity::Warning, format!("{condition}, emails have to wait."));
    };
    let emails = match coverage.filter(|coverage| coverage.needs_attention()) {
        Some(coverage) if coverage.with_backup() == 0 => "none of the usual emails",
        Some(_) => "only some emails",
        None if next.are_ready() => return (Severity::Good, format!("{condition}, emails go through {next}.")),
        None => "emails",
    };
    (Severity::Warning, format!("{condition}, {emails} go through {next}."))
}

/// `flow` is set if the provider is part of it.
fn provider(member: &ChainMember<'_>, flow: Option<&Flow>, detail: Detail) -> Html {
    let provider = member.provider;
    let is_full = detail == Detail::Full;
    let mut facts = Vec::new();
    if let Some(flow) = flow.filter(|_| member.position.is_some()) {
        let share = flow.share_of(&provider.name).unwrap_or_else(|| "the".to_owned());
        facts.push(html! { b { "Gets " (share) " emails" } });
    }
    facts.extend(member.position.and_then(|position| position.weight).map(|weight| html! { "Weight " (weight) }));
    if is_full || provider.circuit != CircuitState::Closed {
        facts.push(html! { "Circuit breaker " (provider.circuit.as_str()) });
    }
    html! {
        div {
            p.buttons {
                strong { @if let Some(position) = member.position { (position.number) ". " } (provider.name) } " "
                (format::provider_badge(provider))
            }
            small { @for (index, fact) in facts.iter().enumerate() { @if index > 0 { " · " } (fact) } }
            @for usage in provider.limits.iter().filter(|_| is_full) { (rest_of_plan(usage)) }
        }
    }
}

fn rest_of_plan(usage: &LimitUsage) -> Html {
    let left = usage.limit.saturating_sub(usage.recipients);
    let period = match usage.period {
        LimitPeriod::Hour => "this hour",
        LimitPeriod::Day => "today (UTC)",
        LimitPeriod::Month => "this month",
    };
    html! {
        label.(Severity::for_limit(usage).class()) {
            progress value=(left) max=(usage.limit) {}
            " " (format::number(left)) " of " (format::number(usage.limit)) " left " (period)
            @if usage.stops_bulk() && left > 0 { ", in reserve" }
        }
    }
}
