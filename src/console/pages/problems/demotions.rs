//! Finds providers that accept emails and do not deliver them, and the emails that such a provider has left behind.

use std::time::Duration;

use maud::{Markup, html};
use time::OffsetDateTime;
use tokio::time::Instant;

use super::{Problem, first_few, provider_problems::affected_clients};
use crate::{
    console::{
        error::PageError,
        format::{self, Severity},
        pages::{
            bulk_resend,
            chain_effects::{self, Traffic},
            filter,
            providers::ProviderView,
        },
        parameters::Parameters,
        request::PageContext,
    },
    delivery::EventCause,
    provider_health::{Demotion, DemotionReason},
    store::{DeliveryFilter, EndedDemotion, Lane, ListQuery},
};

/// For how many ended demotions emails are looked for.
const MAX_ENDED: u32 = 5;

/// How long the emails of one period are searched for one without a copy, and how many are read at a time.
const SEARCH_TIME: Duration = Duration::from_millis(300);
const SEARCH_PAGE: usize = 200;

/// How long a search that found no such email holds. The copies may be canceled after it.
const RESOLVED_FOR: Duration = Duration::from_mins(1);

pub(super) async fn find(
    context: &PageContext,
    providers: &[ProviderView],
    lanes: &[Lane],
) -> Result<Vec<Problem>, PageError> {
    let mut problems = Vec::new();
    for view in providers {
        for demotion in &view.provider.demotions {
            problems.push(current(context, &view.provider.name, demotion, providers, lanes));
        }
    }
    problems.sort_by_key(|problem| (problem.severity, problem.since));
    let mut problems = first_few(problems, "more demotion", Some("providers"));
    let ended = context.store().cluster.ended_demotions(MAX_ENDED).await?;
    context.console.resolved_demotions.lock().retain(|_, searched_at| searched_at.elapsed() < RESOLVED_FOR);
    for ended in &ended {
        let key = left_behind(ended).link("");
        if is_continued(ended, providers) || context.console.resolved_demotions.lock().contains_key(&key) {
            continue;
        }
        if has_open_email(context, ended).await? {
            problems.push(past(context, ended));
        } else {
            context.console.resolved_demotions.lock().insert(key, Instant::now());
        }
    }
    Ok(problems)
}

fn current(context: &PageContext, name: &str, demotion: &Demotion, all: &[ProviderView], lanes: &[Lane]) -> Problem {
    let mut detail = format!("It is demoted for {}: {}.", demotion.scope, demotion.evidence());
    if demotion.reason == DemotionReason::Silent {
        detail += " If events are still missing, it may be holding the emails, or only its webhooks may be down.";
    }
    // Deferred emails usually arrive later.
    let mut severity = if demotion.is_deferral && !demotion.scope.is_all() { Severity::Warning } else { Severity::Bad };
    for effect in chain_effects::find(&context.settings, all, name, Traffic::Demoted(&demotion.scope)) {
        detail += &format!(" {}", effect.text);
        if effect.severity == Severity::Bad {
            severity = Severity::Bad;
            detail += &affected_clients(effect.chain, lanes);
        }
    }
    let buttons = buttons(context, &hit_emails(name, demotion));
    Problem { severity, title: title(name, demotion), detail, since: Some(demotion.since), buttons }
}

/// In the past tense, since a demotion outlasts its fault until the trials pass.
fn title(name: &str, demotion: &Demotion) -> String {
    let emails = emails(demotion);
    match demotion.reason {
        DemotionReason::Silent if demotion.scope.is_all() => {
            format!("Provider {name} accepted emails and reported nothing")
        }
        DemotionReason::Silent => format!("Provider {name} reported nothing about {}", demotion.scope),
        _ if is_suspension(demotion) => format!("The account at provider {name} was suspended"),
        _ if demotion.is_deferral => format!("{emails} were deferred at provider {name}"),
        DemotionReason::Cause(_) => format!("{emails} bounced at provider {name}"),
    }
}

fn past(context: &PageContext, ended: &EndedDemotion) -> Problem {
    let EndedDemotion { provider, demotion, ended_at } = ended;
    Problem {
        severity: Severity::Warning,
        title: format!("{} were not delivered by provider {provider}", emails(demotion)),
        detail: format!(
            "It was demoted until {} ago: {}. Some emails of that time were neither reported as delivered nor sent \
             again. Sensitive and expired emails, and those to suppressed addresses, cannot be sent again.",
            format::age(*ended_at, context.now),
            demotion.evidence()
        ),
        since: Some(demotion.since),
        buttons: buttons(context, &left_behind(ended)),
    }
}

/// "Emails", or "Emails to outlook.com".
fn emails(demotion: &Demotion) -> String {
    if demotion.scope.is_all() { "Emails".to_owned() } else { format::capitalized(&demotion.scope.to_string()) }
}

fn buttons(context: &PageContext, emails: &Parameters) -> Markup {
    html! {
        a.button href=(emails.link("messages")) { "Show messages" }
        (bulk_resend::button(context, emails, "Send again…"))
    }
}

fn is_suspension(demotion: &Demotion) -> bool {
    demotion.reason == DemotionReason::Cause(EventCause::Account) && demotion.hit == 0
}

/// The filter for the emails that were hit.
fn hit_emails(provider: &str, demotion: &Demotion) -> Parameters {
    let condition = match demotion.reason {
        DemotionReason::Silent => ("delivery", DeliveryFilter::None.as_str()),
        _ if is_suspension(demotion) => ("delivery", DeliveryFilter::None.as_str()),
        // This matches both bounced and deferred emails.
        DemotionReason::Cause(cause) => ("cause", cause.as_str()),
    };
    Parameters::of(&[
        ("provider", provider),
        condition,
        ("recipient_domain", demotion.scope.recipient_domain.as_deref().unwrap_or_default()),
        ("accepted_after", &filter::write_time(demotion.since)),
    ])
}

fn left_behind(ended: &EndedDemotion) -> Parameters {
    hit_emails(&ended.provider, &ended.demotion).with("accepted_before", &filter::write_time(ended.ended_at))
}

/// Whether the problem of a current demotion lists its emails too.
fn is_continued(ended: &EndedDemotion, providers: &[ProviderView]) -> bool {
    let view = providers.iter().find(|view| view.provider.name == ended.provider);
    view.into_iter().flat_map(|view| &view.provider.demotions).any(|current| {
        current.reason == ended.demotion.reason
            && current.since <= ended.demotion.since
            && current.scope.includes(&ended.demotion.scope)
    })
}

/// Whether a short search finds an email that was hit and has no copy.
async fn has_open_email(context: &PageContext, ended: &EndedDemotion) -> Result<bool, PageError> {
    let query = filter::read_query(context, &left_behind(ended)).await?;
    // Most of them are from before the traffic moved. A search from the end may not get that far.
    let Demotion { since, demoted_at, .. } = ended.demotion;
    Ok(has_email_without_copy(context, query.clone(), since, demoted_at).await?
        || has_email_without_copy(context, query, demoted_at, ended.ended_at).await?)
}

async fn has_email_without_copy(
    context: &PageContext,
    mut query: ListQuery,
    after: OffsetDateTime,
    before: OffsetDateTime,
) -> Result<bool, PageError> {
    (query.filter.accepted_after, query.filter.accepted_before) = (Some(after), Some(before));
    let (began, mut from) = (Instant::now(), None);
    loop {
        let page = context.operator().list_messages(&query, from, Some(SEARCH_PAGE)).await?;
        if page.messages.iter().any(|message| !message.has_copy) {
            return Ok(true);
        }
        from = page.next;
        if from.is_none() || began.elapsed() > SEARCH_TIME {
            return Ok(false);
        }
    }
}
