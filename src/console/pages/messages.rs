//! The list of messages.

use std::time::Duration;

use http::StatusCode;
use maud::{Markup, html};
use time::OffsetDateTime;
use tokio::time::Instant;

use super::{PAGE_SIZE, filter, lanes};
use crate::{
    console::{
        error::PageError,
        format,
        forms::{self, Fields},
        layout::{Page, Reply},
        parameters::link,
        request::PageContext,
        session::Access,
    },
    delivery::Status,
    store::{Filter, ListQuery, PageCursor, Summary},
};

/// How long a page searches for more messages that match. Most filters have no index.
const SEARCH_TIME: Duration = Duration::from_secs(5);

/// One page of the list.
struct Found {
    messages: Vec<Summary>,
    next: Option<PageCursor>,
    searched_back_to: Option<OffsetDateTime>,
}

pub async fn show(context: &PageContext) -> Result<Reply, PageError> {
    let values = context.parameters();
    if let Ok([id]) = values.message_ids("id").as_deref() {
        return Ok(Reply::redirect(&link("message", &[("id", &id.to_string())])));
    }
    let (status, invalid, results) = match results(context).await {
        Ok(results) => (StatusCode::OK, None, results),
        Err(error) => (StatusCode::BAD_REQUEST, Some(error.into_field()?), Markup::default()),
    };
    let form = filter::form(context, &Fields { values, invalid: invalid.as_ref() });
    Ok(Page::new("Messages", html! { h1 { "Messages" } (form) (results) }).with_status(status).into())
}

async fn results(context: &PageContext) -> Result<Markup, PageError> {
    let given = context.parameters();
    // Reports an invalid ID. A valid one has led to its message.
    given.message_ids("id")?;
    let filter = filter::read(context, &given.without(&["page"])).await?;
    let read = |text| PageCursor::parse(text).ok_or_else(|| PageError::invalid("page", "is not a page of this list"));
    let found = search(context, &filter, given.all("page").next().map(read).transpose()?).await?;
    Ok(html! {
        @if let Some(lane) = &filter.lane {
            p.notice.neutral { "Only unfinished messages in the lane of " (lanes::name(lane)) "." }
        }
        form.card action="retry" {
            @if !found.messages.is_empty() {
                @if context.may(Access::Operate) { (actions(context, &filter, &found)) }
                (table(context, &found))
            } @else if found.next.is_none() {
                p { @if given.has("page") { "No further message matches." } @else { "No message matches." } }
            }
            @if let Some(oldest) = found.searched_back_to.filter(|_| found.messages.len() < PAGE_SIZE) {
                p.notice.warning {
                    "Searched back to " (format::time(oldest)) ". Older messages may match: the next page "
                    "continues the search. A range of time makes it faster."
                }
            }
            (forms::page_links("messages", given, found.next.map(PageCursor::token)))
        }
    })
}

async fn search(context: &PageContext, filter: &Filter, mut from: Option<PageCursor>) -> Result<Found, PageError> {
    let (began, mut messages) = (Instant::now(), Vec::new());
    let query = ListQuery { filter: filter.clone(), ..ListQuery::default() };
    loop {
        let part = context.operator().list_messages(&query, from, Some(PAGE_SIZE - messages.len())).await?;
        messages.extend(part.messages);
        from = part.next;
        if from.is_none() || messages.len() == PAGE_SIZE || began.elapsed() > SEARCH_TIME {
            return Ok(Found { messages, next: from, searched_back_to: part.searched_back_to });
        }
    }
}

fn is_unfinished(message: &Summary) -> bool {
    message.status.is_some_and(|status| !status.is_finished())
}

/// Each leads to a page that shows the count and asks.
fn actions(context: &PageContext, filter: &Filter, found: &Found) -> Markup {
    let all = context.parameters().without(&["page"]).with("all", "1");
    let may_match = |is: fn(Status) -> bool| filter.statuses.is_empty() || filter.statuses.iter().copied().any(is);
    html! {
        @if may_match(|status| !status.is_finished()) {
            input type="hidden" name="back" value=(context.parameters().link("messages"));
            div.heading.bulk {
                div.buttons {
                    @if found.messages.iter().any(is_unfinished) {
                        label data-needs-script hidden { input #select-all type="checkbox"; " Select this page" }
                        @if may_match(Status::is_failed) { button { "Retry selected…" } }
                        button formaction="cancel" { "Cancel selected…" }
                    }
                }
                div.buttons {
                    @if may_match(Status::is_failed) { a.button href=(all.link("retry")) { "Retry all that match…" } }
                    a.button href=(all.link("cancel")) { "Cancel all that match…" }
                }
            }
        }
    }
}

fn table(context: &PageContext, found: &Found) -> Markup {
    html! {
        table.rows {
            thead { tr {
                @if context.may(Access::Operate) { th { span.visually-hidden { "Select" } } }
                th { "Message" } th { "Accepted" } th { "Status" } th { "Client" } th { "To" } th { "Last attempt" }
            } }
            tbody {
                @for message in &found.messages {
                    (row(context, message, &message.recipients))
                }
            }
        }
    }
}

fn row(context: &PageContext, message: &Summary, recipients: &[String]) -> Markup {
    let id = message.id.to_string();
    let due_later = message.due_at.filter(|due| *due > context.now && message.status != Some(Status::InProcess));
    html! {
        tr {
            @if context.may(Access::Operate) {
                td.select {
                    @if is_unfinished(message) {
                        input type="checkbox" name="id" value=(id) aria-label={ "Select " (id) };
                    }
                }
            }
            td data-label="Message" { (format::message_link(&id)) }
            td data-label="Accepted" {
                (format::time(message.accepted_at))
                @if let Some(due) = due_later { small { "due in " (format::age(due, context.now)) } }
            }
            td data-label="Status" { (format::state(message.status, None)) }
            td data-label="Client" {
                (message.client)
                @if let Some(kind) = &message.document_type { small { (context.hide_if_address(kind)) } }
            }
            td data-label="To" {
                @if let [first, others @ ..] = recipients {
                    (context.hide_from_monitor(first))
                    @if !others.is_empty() { small { "and " (others.len()) " more" } }
                }
            }
            td data-label="Last attempt" {
                @if let Some(outcome) = message.last_outcome {
                    @if let Some(provider) = &message.last_provider { (provider) ": " }
                    (format::label(outcome.as_str()))
                    small {
                        (context.hide_if_address(message.last_code.as_deref().unwrap_or_default()))
                        @if message.attempts > 1 { " (" (message.attempts) " attempts)" }
                    }
                }
            }
        }
    }
}
