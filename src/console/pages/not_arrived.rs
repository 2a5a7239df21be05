//! Shows on the overview how many emails did not arrive, and for which emails nobody knows.

use std::collections::BTreeMap;

use maud::{Html, html};
use postrider_monitoring::{
    problem::{AffectedMessages, Problem, ProblemCode},
    wording,
};
use postrider_operations::operator::NotArrivedCounts;
use postrider_store::{DeliveryFilter, PageCursor};

use super::filter;
use crate::{
    format::{self, Severity},
    parameters::link,
    request::PageContext,
};

/// Some emails bounce on any day, so the figure has a colour only while a problem concerns such emails.
pub(super) fn notice(context: &PageContext, counts: Option<NotArrivedCounts>, problems: &[Problem]) -> Html {
    let count = counts.map(|counts| counts.not_arrived);
    let unknown = counts.map(|counts| counts.unknown).filter(|count| count.messages > 0);
    let unreported = unreported_links(context, problems);
    let severity = if count.is_some_and(|count| count.messages > 0) && problems.iter().any(is_about_lost_emails) {
        Severity::Bad
    } else if unknown.is_some() || !unreported.is_empty() {
        Severity::Warning
    } else {
        Severity::Neutral
    };
    html! {
        p #not-arrived .notice.(severity.class()) {
            a href=(link("messages", filter::NOT_ARRIVED)) {
                @match count {
                    Some(count) => (format::list_count(count)),
                    None => "…",
                }
                " not arrived"
            }
            " " small {
                @match count.map(|count| count.rest.and_then(PageCursor::time)) {
                    Some(Some(since)) => { "since " (format::time(since)) }
                    Some(None) => { "in the last " (wording::retention(context.settings.retention.finished)) }
                    None => "Not counted yet",
                }
                @if let Some(unknown) = unknown {
                    ", and " a href=(link("messages", filter::UNKNOWN)) { (format::list_count(unknown)) " unknown" }
                }
            }
            @for (provider, url) in &unreported {
                " " small.unreported { "Unknown: " a href=(url) { "the emails that " (provider) " has not reported on" } }
            }
        }
    }
}

/// For each silent provider, the URL of the emails that it has accepted and not reported on.
fn unreported_links<'a>(context: &PageContext, problems: &'a [Problem]) -> BTreeMap<&'a str, String> {
    let mut links = BTreeMap::new();
    for problem in problems {
        let (Some(provider), Some(messages)) = (&problem.subject.provider, &problem.messages) else { continue };
        if are_unreported(messages) && filter::is_allowed(context, &messages.filter) {
            links.entry(provider.as_str()).or_insert_with(|| filter::write(&messages.filter).link("messages"));
        }
    }
    links
}

fn are_unreported(messages: &AffectedMessages) -> bool {
    messages.filter.delivery == Some(DeliveryFilter::None)
}

fn is_about_lost_emails(problem: &Problem) -> bool {
    match problem.code {
        ProblemCode::MessagesFailed
        | ProblemCode::MessagesExpired
        | ProblemCode::ManyBounces
        | ProblemCode::ManyWrongAddresses
        | ProblemCode::GoodAddressesSuppressed => true,
        ProblemCode::NothingSent | ProblemCode::ProviderDemoted | ProblemCode::EmailsNotDelivered => {
            problem.messages.as_ref().is_some_and(|messages| !are_unreported(messages))
        }
        _ => false,
    }
}
