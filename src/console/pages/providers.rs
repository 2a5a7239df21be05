//! The providers: their state, limits and charts, and turning them on and off.

use maud::{Markup, html};
use time::OffsetDateTime;

use super::{
    chain_effects::{self, ChainEffect, Traffic},
    period, provider_checks,
};
use crate::{
    config::{self, WhenBusy},
    console::{
        charts,
        error::PageError,
        format::{self, Severity, dl_item},
        forms,
        layout::{Page, Reply},
        parameters::{Parameters, link},
        request::PageContext,
        session::Access,
    },
    operator::ProviderSummary,
    provider_health::{CircuitState, Condition, Demotion, ProblemSource, ProviderMode, ProviderProblem},
    store::{FailedAttempt, ProviderTotals},
};

/// A provider as the pages show it.
pub struct ProviderView {
    pub provider: ProviderSummary,
    pub state: Availability,
    /// Since when it has not been fully available, if that is known.
    pub since: Option<OffsetDateTime>,
}

/// The mode and the health of a provider, as one state.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Availability {
    Available,
    /// It gets messages, and nothing has shown yet that it works.
    Untested,
    /// It gets messages, though a check, an email or a test email has failed.
    Failing,
    /// It refuses some sender domains, and takes all other messages.
    Partly,
    /// It does not deliver what it accepts, so it comes after the other providers.
    Demoted,
    /// The same for the emails of some domains.
    PartlyDemoted,
    /// It has failed, and the next calls will show whether it has recovered.
    Probing,
    Unavailable,
    Draining,
    Off,
}

impl Availability {
    /// Completes "the provider is …".
    pub fn label(self) -> &'static str {
        match self {
            Self::Available => "available",
            Self::Untested => "not known to work",
            Self::Failing => "not working",
            Self::Partly => "partly available",
            Self::Demoted => "demoted",
            Self::PartlyDemoted => "demoted for some emails",
            Self::Probing => "being tested",
            Self::Unavailable => "unavailable",
            Self::Draining => "draining",
            Self::Off => "off",
        }
    }

    pub fn severity(self) -> Severity {
        match self {
            Self::Available => Severity::Good,
            Self::Partly | Self::PartlyDemoted | Self::Probing | Self::Draining | Self::Off => Severity::Warning,
            Self::Untested => Severity::Neutral,
            Self::Unavailable | Self::Failing | Self::Demoted => Severity::Bad,
        }
    }

    pub fn takes_messages(self) -> bool {
        !matches!(self, Self::Probing | Self::Unavailable | Self::Draining | Self::Off)
    }
}

impl ProviderView {
    /// Why it does not work, unless that is a demotion.
    pub fn problem(&self) -> Option<&ProviderProblem> {
        self.provider.assessment.problem.as_ref().filter(|problem| problem.source != ProblemSource::Demotion)
    }
}

/// All providers, in the order of their chains.
pub async fn list(context: &PageContext) -> Result<Vec<ProviderView>, PageError> {
    let providers = context.operator().providers().await?;
    let times = context.store().cluster.provider_times().await?;
    let view = |provider: ProviderSummary| {
        let times = times.get(&provider.name).copied().unwrap_or_default();
        let is_probing = provider.circuit == CircuitState::HalfOpen || times.unavailable_since.is_some();
        let problem = provider.assessment.problem.as_ref();
        let has_failed_test =
            problem.is_some_and(|problem| matches!(problem.source, ProblemSource::Check | ProblemSource::TestEmail));
        let is_demoted = provider.demotions.iter().any(|demotion| demotion.scope.is_all());
        let (state, since) = match provider.mode {
            ProviderMode::Off => (Availability::Off, times.mode_since),
            ProviderMode::Drain => (Availability::Draining, times.mode_since),
            _ if provider.resting_until.is_some() => (Availability::Unavailable, times.unavailable_since),
            _ if has_failed_test => (Availability::Failing, times.unavailable_since),
            _ if is_demoted => (Availability::Demoted, None),
            _ if is_probing => (Availability::Probing, times.unavailable_since),
            _ if !provider.reason.is_empty() => (Availability::Partly, None),
            _ => match provider.assessment.condition {
                Condition::Failing => (Availability::Failing, None),
                _ if !provider.demotions.is_empty() => (Availability::PartlyDemoted, None),
                Condition::Working => (Availability::Available, None),
                Condition::Unknown => (Availability::Untested, None),
            },
        };
        ProviderView { provider, state, since }
    };
    let mut views: Vec<ProviderView> = providers.into_iter().map(view).collect();
    let in_chains = || context.settings.chains.values().flat_map(config::Chain::providers);
    views.sort_by_key(|view| in_chains().take_while(|name| *name != view.provider.name).count());
    Ok(views)
}

pub async fn show(context: &PageContext) -> Result<Reply, PageError> {
    let hours = period::hours(context)?;
    let (providers, statistics) = (list(context).await?, context.store().statistics.read(1).await?);
    let mut cards = Vec::new();
    for view in &providers {
        let (name, checks) = (&view.provider.name, &context.store().checks);
        cards.push(card(context, view, &statistics.of_provider(name), &checks.failed_attempts(name).await?));
    }
    let statistics = if hours == 1 { statistics } else { context.store().statistics.read(hours).await? };
    let chains = context.operator().chains(providers.iter().map(|view| &view.provider));
    let body = html! {
        h1 { "Providers" }
        div #providers .columns data-live {
            @if providers.is_empty() {
                p.notice.bad { "No process with the role dispatch has reported its providers." }
            }
            @for card in cards { (card) }
        }
        section #chains .card data-live {
            h2 { "Chains" }
            dl {
                @for chain in &chains {
                    dt { (chain.chain) }
                    dd {
                        @if let Some(settings) = context.settings.chains.get(&chain.chain) { (order(settings)) " " }
                        (provider_checks::second_provider(chain))
                    }
                }
            }
        }
        (period::heading(context, html! { h2 { "Activity" } }, hours, &Parameters::default()))
        div #charts .charts data-live { (charts::render_providers(&statistics)) }
    };
    Ok(Page::live("Providers", body).into())
}

fn card(context: &PageContext, view: &ProviderView, totals: &ProviderTotals, failed: &[FailedAttempt]) -> Markup {
    let provider = &view.provider;
    let attempts = format!("{}, {} failed", format::count(totals.attempts, "attempt"), format::number(totals.failures));
    html! {
        section.card aria-label=(provider.name) {
            div.heading {
                div.buttons {
                    h2 { (provider.name) } (view.state.severity().badge(&format::capitalized(view.state.label())))
                }
                @if context.may(Access::Operate) { (switches(context, view)) }
            }
            @if !provider.reason.is_empty() {
                p.notice.(view.state.severity().class()) {
                    (format::with_times(&format::capitalized(context.hide_if_address(&provider.reason)))) "."
                }
            }
            @if let Some(problem) = view.problem() {
                p.notice.bad { (provider_checks::problem_text(context, problem)) }
            }
            @for demotion in &provider.demotions { (demotion_notice(context, demotion)) }
            dl {
                @if let Some(since) = view.since { dt { "Since" } dd { (format::time_and_age(since, context.now)) } }
                @if let Some(end) = provider.resting_until {
                    dt { "Cooldown ends" } dd { "In " (format::age(end, context.now)) }
                }
                (provider_checks::times(context, provider))
                (dl_item("Kind", &provider.kind))
                (dl_item("Circuit", match provider.circuit {
                    CircuitState::Open => "Open: it gets no calls",
                    CircuitState::HalfOpen => "Half-open: the next calls test it",
                    CircuitState::Closed => "Closed (normal)",
                }))
                (dl_item("Last hour", &attempts))
                @if let (Some(median), Some(p95)) = (totals.median, totals.p95) {
                    dt { "Latency" }
                    dd { "Median " (format::duration(median)) ", 95th percentile " (format::duration(p95)) }
                }
                @if let Some(settings) = context.settings.providers.get(&provider.name) { (limits(settings)) }
            }
            (provider_checks::failed_attempts(context, failed))
            p { a href=(link("messages", &[("provider", &provider.name)])) { "Messages last tried here" } }
        }
    }
}

fn demotion_notice(context: &PageContext, demotion: &Demotion) -> Markup {
    let severity = if demotion.scope.is_all() { Severity::Bad } else { Severity::Warning };
    html! {
        div.notice.(severity.class()) {
            p { "Demoted for " (demotion.scope.to_string()) ": " (demotion.evidence()) "." }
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

fn limits(settings: &config::Provider) -> Markup {
    let rate = settings.rate_per_second.map_or("no rate limit".to_owned(), |rate| format!("{rate} per second"));
    html! {
        (dl_item("Limits", &format!("{} at once, {rate}", settings.concurrency)))
        (dl_item("At a limit", match settings.when_busy {
            WhenBusy::Wait => "Messages wait",
            WhenBusy::Next => "Messages go to the next provider",
        }))
    }
}

/// "east (weight 3) or west (weight 1), then relay".
fn order(chain: &config::Chain) -> String {
    let position = |position: &config::Position| match position.weighted() {
        [(only, _)] => only.clone(),
        shared => {
            shared.iter().map(|(name, weight)| format!("{name} (weight {weight})")).collect::<Vec<_>>().join(" or ")
        }
    };
    chain.positions().iter().map(position).collect::<Vec<_>>().join(", then ")
}

fn switches(context: &PageContext, view: &ProviderView) -> Markup {
    let mode = view.provider.mode;
    let to = |mode: ProviderMode| Parameters::of(&[("provider", &view.provider.name), ("mode", mode.as_str())]);
    let post = |hidden: Parameters, text: &str| {
        forms::post(&context.session, "provider-mode", &hidden, html! { button.primary { (text) } })
    };
    html! {
        div.buttons {
            @if mode != ProviderMode::On {
                (post(to(ProviderMode::On), "Turn on"))
            } @else if matches!(view.state, Availability::Unavailable | Availability::Partly) {
                (post(to(ProviderMode::On).with("only_if_on", "1"), "End the cooldown"))
            } @else if view.state == Availability::Failing {
                (post(to(ProviderMode::On).with("only_if_on", "1"), "Clear the problem"))
            } @else if matches!(view.state, Availability::Demoted | Availability::PartlyDemoted) {
                (post(to(ProviderMode::On).with("only_if_on", "1"), "End the demotion"))
            } @else if view.state == Availability::Probing {
                // A provider that is not first in any chain may get no calls that could show its recovery.
                (post(to(ProviderMode::On).with("only_if_on", "1"), "Mark as available"))
            }
            a.button href=(link("test-provider", &[("provider", &view.provider.name)])) { "Test…" }
            @if mode != ProviderMode::Drain {
                a.button href=(to(ProviderMode::Drain).link("provider-mode")) { "Drain…" }
            }
            @if mode != ProviderMode::Off {
                a.button href=(to(ProviderMode::Off).link("provider-mode")) { "Turn off…" }
            }
        }
    }
}

fn read_mode(context: &PageContext) -> Result<(&str, ProviderMode), PageError> {
    let modes = [ProviderMode::On, ProviderMode::Off, ProviderMode::Drain];
    let mode = context.parameters().choice("mode", &modes, ProviderMode::as_str)?;
    Ok((context.parameters().get("provider"), mode.ok_or_else(|| PageError::invalid("mode", "is missing"))?))
}

/// Shows which providers would be left in each chain.
pub async fn confirm(context: &PageContext) -> Result<Reply, PageError> {
    let ((name, mode), all) = (read_mode(context)?, list(context).await?);
    if !all.iter().any(|view| view.provider.name == name) {
        return Err(PageError::invalid("provider", "is not a provider of any process"));
    }
    let (verb, effect) = match mode {
        ProviderMode::On => return Ok(Reply::redirect("providers")),
        ProviderMode::Off => ("Turn off", "It gets no further calls. Calls in progress are completed."),
        ProviderMode::Drain => {
            ("Drain", "It gets no new messages, only those that it has deferred or may have accepted.")
        }
    };
    let action = format!("{verb} {name}");
    let buttons = forms::confirm_buttons("danger", &action, "providers");
    let hidden = Parameters::of(&[("provider", name), ("mode", mode.as_str())]);
    let effects = chain_effects::find(&context.settings, &all, name, Traffic::Stopped);
    let body = html! {
        p { (effect) " This applies to all processes, until somebody turns it on." }
        @for ChainEffect { severity, text, has_alternative, .. } in effects {
            p.notice.(severity.class()) { (text) @if !has_alternative { " Its messages will wait." } }
        }
        (forms::post(&context.session, "provider-mode", &hidden, buttons))
    };
    Ok(Page::dialog(&format!("{action}?"), body).into())
}

pub async fn set_mode(context: &PageContext) -> Result<Reply, PageError> {
    let (name, mode) = read_mode(context)?;
    // Setting `on` ends a cooldown. From a page that is outdated, that must not undo what another operator has set.
    let ends_cooldown = context.parameters().has("only_if_on");
    let is_switched = |view: &ProviderView| view.provider.name == name && view.provider.mode != ProviderMode::On;
    if ends_cooldown && list(context).await?.iter().any(is_switched) {
        let text = format!("Nothing was changed: somebody has turned off or drained provider {name} meanwhile.");
        return Ok(Reply::notice("providers", Severity::Warning, &text));
    }
    context.operator().set_provider_mode(&context.session.actor(), name, mode).await?;
    if ends_cooldown {
        let text = format!(
            "The problems of provider {name} are cleared. The next emails test it. Until they succeed, others may \
             still go to the next provider."
        );
        return Ok(Reply::notice("providers", Severity::Neutral, &text));
    }
    let state = if mode == ProviderMode::Drain { "draining" } else { mode.as_str() };
    Ok(Reply::notice("providers", Severity::Good, &format!("Provider {name} is {state}.")))
}
