//! The Providers page. It shows each provider's state, limits and calls.

use maud::{Html, html};
use postrider_config::{self as config, WhenBusy};
use postrider_monitoring::problem::Problem;
use postrider_operations::{
    operator::ProviderUsage,
    problems::{Findings, of_provider},
    providers::{BackupCoverage, ProviderSummary},
};
use postrider_shared_health::Demotion;
use postrider_store::{FailedAttempt, Statistics};
use time::OffsetDateTime;

use super::{chains, period, problems, provider_checks, provider_mode, provider_usage};
use crate::{
    charts,
    error::PageError,
    format::{self, Severity, dl_item},
    layout::{Page, PageReply},
    parameters::link,
    request::PageContext,
    session::Access,
};

pub(crate) async fn show(context: &PageContext) -> Result<PageReply, PageError> {
    let hours = period::chosen_hours(context, period::UP_TO_A_MONTH)?.unwrap_or(period::MONTH_HOURS);
    let Findings { problems, situation, facts } = context.operator().findings().await;
    let facts = context.operator().chain_facts(facts).await?;
    let providers = &facts.providers;
    let usage = context.operator().provider_usage(providers, &facts.coverage).await?;
    let mut cards = Vec::new();
    for (provider, usage) in providers.iter().zip(&usage) {
        let name = &provider.name;
        let failed_attempts = context.store().checks.failed_attempts(name).await?;
        cards.push(card(context, provider, usage, of_provider(&problems, name), &failed_attempts));
    }
    let order = charts::provider_order(&context.settings);
    let activity = if hours == period::MONTH_HOURS {
        charts::month(&context.store().statistics.recent_totals().await?, &order)
    } else {
        let statistics = context.store().statistics.read(hours).await?;
        html! { (charts::failures(&statistics, &order)) (attempts(&statistics)) }
    };
    let body = html! {
        h1 { "Providers" }
        section #chains .stack data-live {
            (chains::picture(context, &facts, &situation))
            @for chain in facts.coverage.iter().filter(|chain| !chain.gaps.is_empty()) { (gaps(chain)) }
        }
        div #providers .columns data-live {
            @if providers.is_empty() {
                p.notice.bad { "No process with the role dispatch has reported its providers." }
            }
            @for card in cards { (card) }
        }
        (period::heading(context, html! { h2 { "Activity" } }, hours, period::UP_TO_A_MONTH))
        div #attempts .stack data-live { (activity) }
        div #totals .stack data-live { @if !providers.is_empty() { (provider_usage::section(providers, &usage)) } }
    };
    Ok(Page::live("Providers", body).into())
}

fn gaps(coverage: &BackupCoverage) -> Html {
    html! {
        p {
            "Not all emails of chain " strong { (coverage.chain) } " had a backup."
            @for gap in &coverage.gaps {
                " " (gap) " Example: " (format::message_link(&gap.example.to_string())) "."
            }
        }
    }
}

/// The table of each provider's attempts in the period; nothing if there were none.
fn attempts(statistics: &Statistics) -> Html {
    let all = statistics.providers.keys().map(|name| (name, statistics.provider_totals(name)));
    let called = Vec::from_iter(all.filter(|(_, totals)| totals.attempts > 0));
    html! {
        @if !called.is_empty() {
            section.card { table.rows.attempts {
                thead { tr {
                    th { "Provider" } th.number { "Sent" } th.number { "Failed attempts" }
                    th.number { "Median latency" } th.number { "95th percentile" }
                } }
                tbody { @for (name, totals) in &called { tr {
                    td data-label="Provider" { (name) }
                    td.number data-label="Sent" { (format::number(totals.attempts - totals.failures)) }
                    td.number data-label="Failed" { (format::number(totals.failures)) }
                    td.number data-label="Median" { (format::duration(totals.median.unwrap_or_default())) }
                    td.number data-label="95th perc." { (format::duration(totals.p95.unwrap_or_default())) }
                } } }
            } }
        }
    }
}

fn card(
    context: &PageContext,
    provider: &ProviderSummary,
    usage: &ProviderUsage,
    problem: Option<&Problem>,
    failed: &[FailedAttempt],
) -> Html {
    let badge = format::provider_badge(provider);
    html! {
        section.card aria-label=(provider.name) {
            div.stack {
                div.heading {
                    div.buttons { h2 { (provider.name) } (badge) }
                    (provider_mode::main_button(context, &provider.name, provider.mode))
                }
                @if let Some(problem) = problem { (problems::notice(context, problem)) }
            }
            dl {
                dt { "Last email accepted" } dd { (time_or(context, provider.evidence.accepted_at(), "None yet")) }
                dt { "URL for its events" }
                @if let Some((url, remark)) = context.settings.events_url(&provider.name) {
                    dd { code { (url) } @if let Some(remark) = remark { " (" (remark) ")" } }
                } @else if context.settings.providers.get(&provider.name).is_none_or(|own| own.events.is_some()) {
                    dd { code { "/events/" (provider.name) } " on the port of " code { "events.listen" } }
                } @else {
                    dd { "Events are not set up" }
                }
            }
            @if let Some(forecast) = usage.forecast { p { (forecast) } }
            details {
                summary { "More about " (provider.name) }
                div.stack { (details(context, provider)) (provider_checks::failed_attempts(context, failed)) }
            }
        }
    }
}

/// The part of a card that is folded away.
fn details(context: &PageContext, provider: &ProviderSummary) -> Html {
    html! {
        div.buttons {
            a.button href=(link("messages", &[("provider", &provider.name)])) { "Messages last tried here" }
            @if context.may(Access::Operate) { (provider_mode::other_buttons(context, provider)) }
        }
        dl {
            @if !provider.reason.is_empty() {
                dt { "Why it is skipped" }
                dd { (format::with_times(&format::capitalized(context.hide_if_address(&provider.reason)))) }
            }
            @if let Some(since) = provider.since() { dt { "Since" } dd { (format::time(since)) } }
            dt { "Last event" } dd { (time_or(context, provider.last_event_at, "None recorded")) }
            dt { "Last check" }
            dd {
                @if let Some(result) = provider.evidence.check_result() { (format::label(result.as_str())) ", " }
                (time_or(context, provider.evidence.checked_at(), "None yet"))
            }
            (dl_item("Kind", &provider.kind))
            @if let Some(settings) = context.settings.providers.get(&provider.name) { (limits(settings)) }
        }
        @for demotion in &provider.demotions { (demotion_notice(context, demotion)) }
        @if let Some(gap) = &provider.watch.gap { p { small { (gap) } } }
    }
}

fn time_or(context: &PageContext, time: Option<OffsetDateTime>, fallback: &str) -> Html {
    time.map_or_else(|| html! { (fallback) }, |time| format::time_and_age(time, context.now))
}

fn demotion_notice(context: &PageContext, demotion: &Demotion) -> Html {
    let severity = if demotion.is_outage() { Severity::Bad } else { Severity::Warning };
    html! {
        div.notice.(severity.class()) {
            p { "Demoted for " (demotion.emails()) ": " (demotion.evidence()) "." }
            small { "First email hit: " (format::time_and_age(demotion.since, context.now)) }
            small { "Demoted since " (format::time_and_age(demotion.demoted_at, context.now)) }
            small {
                @if demotion.trial.is_some() {
                    "A trial is under way."
                } @else if demotion.is_trial_due(context.now) {
                    "A trial is due."
                } @else {
                    "The next trial is due in " (format::age(demotion.next_trial_at, context.now)) "."
                }
            }
        }
    }
}

fn limits(settings: &config::Provider) -> Html {
    let rate = settings.rate_per_second.map_or("no rate limit".to_owned(), |rate| format!("{rate} per second"));
    html! {
        (dl_item("Limits", &format!("{} at a time, {rate}", settings.concurrency)))
        (dl_item("At a limit", match settings.when_busy {
            WhenBusy::Wait => "Messages wait",
            WhenBusy::Next => "Messages go to the next provider",
        }))
    }
}
