//! Lists refused emails: on a page of their own, and above the messages that a search finds. Operators can mark
//! them as seen.

use maud::{Html, html};
use postrider_operations::operator::{MAX_PAGE_SIZE, input};
use postrider_store::{Filter, ListQuery, RefusedEmail};
use uuid::Uuid;

use super::{PAGE_SIZE, filter};
use crate::{
    error::PageError,
    format::{self, Severity},
    forms,
    layout::{Page, PageReply},
    parameters::Parameters,
    request::PageContext,
};

/// How many refusals are shown above the messages of a search.
const MAX_IN_SEARCH: usize = 5;

pub(crate) async fn show(context: &PageContext) -> Result<PageReply, PageError> {
    let parameters = context.parameters();
    let query = read_query(context).await?;
    let below = parameters.all("page").next().map(str::parse::<Uuid>).transpose();
    let below = below.map_err(|_| PageError::invalid("page", "is not a page of this list"))?;
    let (emails, next) = context.operator().refused_emails(&query, below, Some(PAGE_SIZE)).await?;
    let body = html! {
        div.heading { h1 { "Refused emails" } (forms::export_button(context, parameters, "export-refused")) }
        section.card {
            @if emails.is_empty() { p { "No refused email matches." } } @else { (table(context, &emails)) }
            (forms::page_links("refused", parameters, next.map(|id| id.to_string())))
        }
    };
    Ok(Page::new("Refused emails", body).into())
}

pub(super) async fn read_query(context: &PageContext) -> Result<ListQuery, PageError> {
    let query = filter::read_query(context, &context.parameters().without(&["page"])).await?;
    if !query.filter.applies_to_refusals() {
        return Err(PageError::invalid("filter", "has a condition that only messages can meet"));
    }
    Ok(query)
}

pub(crate) async fn mark_seen(context: &PageContext) -> Result<PageReply, PageError> {
    let parameters = context.parameters();
    parameters.allow_only(&["token", "client"])?;
    let client = input::client("client", parameters.get("client"))?;
    let client = client.ok_or_else(|| PageError::invalid("client", "is missing"))?;
    let count = context.operator().mark_refused_emails_seen(&context.session.actor(), &client).await?;
    let text = format!("Marked {} of client {client} as seen.", format::count(count, "refused email"));
    Ok(PageReply::flash("./", Severity::Good, &text))
}

/// What a list of messages shows of the refused emails.
pub(crate) enum MatchingRefusals {
    None,
    Link(Html),
    Table(Html),
}

/// The newest matching refusals, if the query looks for a certain email. Their count, if it is for a subject, a sender
/// or the emails that did not arrive. `parameters` are those of the query.
pub(crate) async fn matching(
    context: &PageContext,
    query: &ListQuery,
    parameters: &Parameters,
) -> Result<MatchingRefusals, PageError> {
    // A refused email has neither a document type nor tags, so it may be one of those that are wanted.
    let has_label = query.filter.document_type.is_some() || query.filter.tag.is_some();
    let query = &ListQuery {
        filter: Filter { document_type: None, tag: None, ..query.filter.clone() },
        search: query.search.clone(),
    };
    let parameters = &parameters.without(&["document_type", "tag"]);
    let ListQuery { filter, search } = query;
    let names_an_email = search.is_some() || filter.recipient.is_some() || filter.correlation_id.is_some();
    let is_wanted =
        names_an_email || filter.is_not_arrived() || filter.subject.is_some() || filter.sender.is_some() || has_label;
    if !is_wanted || !filter.applies_to_refusals() || context.parameters().has("page") {
        return Ok(MatchingRefusals::None);
    }
    if filter.is_not_arrived() || has_label || !names_an_email {
        let remark = if has_label { " of any tag and document type" } else { "" };
        return count_link(context, query, parameters, remark).await;
    }
    let (emails, next) = context.operator().refused_emails(query, None, Some(MAX_IN_SEARCH)).await?;
    Ok(MatchingRefusals::Table(html! {
        @if !emails.is_empty() {
            section.card {
                div.heading {
                    h2 { "Refused emails" }
                    div.buttons {
                        @if next.is_some() { a.button href=(parameters.link("refused")) { "Show all" } }
                        a.button href=(parameters.link("export-refused")) { "Export the refused emails" }
                    }
                }
                (table(context, &emails))
            }
        }
    }))
}

async fn count_link(
    context: &PageContext,
    query: &ListQuery,
    parameters: &Parameters,
    remark: &str,
) -> Result<MatchingRefusals, PageError> {
    let (emails, next) = context.operator().refused_emails(query, None, Some(MAX_PAGE_SIZE)).await?;
    if emails.is_empty() {
        return Ok(MatchingRefusals::None);
    }
    Ok(MatchingRefusals::Link(html! {
        a href=(parameters.link("refused")) {
            @if next.is_some() { "more than " }
            (format::count(emails.len() as u64, "refused email"))
        }
        (remark)
    }))
}

fn table(context: &PageContext, emails: &[RefusedEmail]) -> Html {
    html! {
        table.messages {
            thead { tr {
                th { "State" } th { "Subject" } th { "To" } th { "Client" } th { "Refused" } th { "Reason" }
            } }
            tbody { @for email in emails { (row(context, email)) } }
        }
    }
}

fn row(context: &PageContext, email: &RefusedEmail) -> Html {
    let recipients = email.recipients.join(", ");
    let detail = context.hide_from_monitor(&email.detail);
    html! {
        tr {
            td data-label="State" { (state(email)) }
            td data-label="Subject" {
                span.subject { (context.hide_from_monitor(&email.subject)) }
                small { (context.hide_from_monitor(&email.idempotency_key)) }
                small { (context.hide_from_monitor(&email.message_id_header)) }
                small { (context.hide_if_address(&email.correlation_id)) }
            }
            td data-label="To" {
                (context.hide_from_monitor(&recipients))
                @if !email.sender.is_empty() { div { small { "from " (context.hide_from_monitor(&email.sender)) } } }
            }
            td data-label="Client" { (email.client) small { (email.protocol) } }
            td data-label="Refused" { (format::time(email.refused_at)) }
            td data-label="Reason" { span.code { (email.reason) } " " small.reply.refusal title=(detail) { (detail) } }
        }
    }
}

fn state(email: &RefusedEmail) -> Html {
    html! {
        @if let Some(id) = email.accepted_as {
            @let label = if email.is_key_reused() { "Accepted earlier" } else { "Accepted later" };
            (Severity::Neutral.badge(label)) " " small { "Probably as " (format::message_link(&id.to_string())) }
        } @else if email.is_temporary {
            (Severity::Warning.badge("Refused for now")) " " small { "The application may retry it." }
        } @else {
            (Severity::Bad.badge("Refused"))
        }
    }
}
