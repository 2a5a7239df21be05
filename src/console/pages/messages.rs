//! The Messages page: search results, filters, and the buttons for bulk actions.

use std::time::Duration;

use axum::response::IntoResponse as _;
use http::StatusCode;
use maud::{Html, html};
use postrider_email::{
    delivery::{EmailResult, Status},
    filter::ValueKind,
    message::{EmailAddress, MessageId},
};
use postrider_operations::{list, operator};
use postrider_store::{DeliveryFilter, ListQuery, SearchText};

use super::{
    address, bulk_resend, filter, left_out,
    message_list::{MessageList, Rows},
};
use crate::{
    error::PageError,
    format,
    forms::Fields,
    layout::{Page, PageReply},
    parameters::{Parameters, link},
    request::PageContext,
    session::Access,
};

/// The tabs above the list, each with its parameters. Other states can be selected in the filter form.
const STATE_TABS: [(&str, &[(&str, &str)]); 8] = [
    ("All", &[]),
    ("Not arrived", filter::NOT_ARRIVED),
    ("Unknown", filter::UNKNOWN),
    ("Failed", &[("status", filter::FAILED)]),
    ("Pending", &[("result", "PENDING")]),
    ("Sent", &[("result", "SENT")]),
    ("Delivered", &[("result", "DELIVERED")]),
    ("Complained", &[("delivery", "COMPLAINED")]),
];

/// The parameters by which the tabs differ.
const TAB_NAMES: [&str; 3] = ["result", "status", "delivery"];

/// After this time, the count of a list is a lower bound.
const COUNT_TIME_LIMIT: Duration = Duration::from_secs(1);

#[derive(Default)]
struct Results {
    /// The number of messages, which the open tab shows.
    total: Html,
    /// They stand beside the filters.
    buttons: Html,
    list: Html,
}

pub(crate) async fn show(context: &PageContext) -> Result<PageReply, PageError> {
    if let Some(id) = named_message(context).await? {
        return Ok(PageReply::redirect(&link("message", &[("id", &id.to_string())])));
    }
    let (status, invalid, results) = match results(context).await {
        Ok(results) => (StatusCode::OK, None, results),
        Err(error) => {
            (StatusCode::BAD_REQUEST, Some(error.into_field()?.labeled(filter::labels())), Results::default())
        }
    };
    let values = context.parameters();
    let fields = Fields { values, invalid: invalid.as_ref() };
    let body = html! {
        div.heading {
            h1 { @if values.has("search") { "Search results" } @else { "Messages" } }
            (state_tabs(values, &results.total))
        }
        (fields.error())
        div.toolbar { (filter::form(context, &fields)) div.buttons.list-actions { (results.buttons) } }
        (results.list)
    };
    Ok(Page::new("Messages", body).with_search(values.get("search")).with_status(status).into())
}

/// Answers with the number of messages in a list, as plain text. The page's script asks for it, so that the list does
/// not wait for its count.
pub(crate) async fn count(context: &PageContext) -> Result<PageReply, PageError> {
    let query = filter::read_query(context, context.parameters()).await?;
    let count = list::count(context.outbox(), &query, COUNT_TIME_LIMIT).await?;
    Ok(format::list_count(count).into_response().into())
}

/// The message to redirect to, if the parameter `id` or the search text is a complete message ID.
async fn named_message(context: &PageContext) -> Result<Option<MessageId>, PageError> {
    let parameters = context.parameters();
    if let Ok([id]) = parameters.message_ids("id").as_deref() {
        return Ok(Some(*id));
    }
    let Ok(id) = parameters.get("search").parse() else { return Ok(None) };
    match context.operator().message(id).await {
        // The text may be an idempotency key or a correlation ID that looks like a message ID, so search for it.
        Err(operator::Error::NotFound(_)) if context.may(Access::Inspect) => Ok(None),
        found => Ok(Some(found?.id)),
    }
}

fn state_tabs(parameters: &Parameters, total: &Html) -> Html {
    let others = parameters.without(&TAB_NAMES).without(&["canceled", "page", "id"]);
    let tabs = STATE_TABS.map(|(text, own)| {
        let tab = own.iter().fold(others.clone(), |tab, (name, value)| tab.with(name, value));
        let is_open = TAB_NAMES.iter().all(|name| format::label(parameters.get(name)) == format::label(tab.get(name)));
        (text, tab, is_open)
    });
    html! {
        nav.tabs aria-label="State" {
            @for (text, tab, is_open) in &tabs {
                a href=(tab.link("messages")) aria-current=[is_open.then_some("true")] {
                    (text) @if *is_open { " " (total) }
                }
            }
            // The filter form can select states that have no tab.
            @if !tabs.iter().any(|(.., is_open)| *is_open) {
                a href=(parameters.without(&["page"]).link("messages")) aria-current="true" { "Filtered " (total) }
            }
        }
    }
}

async fn results(context: &PageContext) -> Result<Results, PageError> {
    let parameters = context.parameters();
    // This only reports an invalid ID. A single valid one has already caused a redirect.
    parameters.message_ids("id")?;
    let query = filter::read_query(context, &parameters.without(&["page"])).await?;
    let list = MessageList::find(context, &query).await?;
    let suppression = match searched_address(&query) {
        Some(searched) => address::summary(context, &searched).await?,
        None => Html::default(),
    };
    let left_out = left_out::section(context, &query, parameters).await?;
    let has_choice = list.has_unfinished() || list.has_confirmable();
    let rows = if context.may(Access::Operate) && has_choice { Rows::Selectable } else { Rows::Plain };
    let hint = if list.is_empty() { context.operator().filter_hint(&query.filter).await? } else { None };
    let has_period = query.filter.conditions().any(|(condition, _)| matches!(condition.kind, ValueKind::Time));
    let buttons = html! { (resend_buttons(context, &query, &list)) (list.export_button(context, parameters)) };
    let total = list.total(parameters);
    let list = html! {
        @if let Some(lane) = &query.filter.lane {
            p.notice.neutral { "Only unfinished messages in the lane of " (lane.to_string()) "." }
        }
        @if has_period && let Some(warning) = context.operator().retention_warning(&query.filter) {
            p.notice.warning { (format::capitalized(&warning)) "." }
        }
        @if let Some(hint) = hint { p.notice.neutral { (format::capitalized(&hint)) "." } }
        (filter::uncompared_notice(list.uncompared_subjects))
        (sender_link(&query, parameters))
        (suppression)
        (left_out)
        (search_hint(context, &query, &list))
        (retry_hint(context, &query, &list))
        form.card action="retry" {
            @if context.may(Access::Operate) { (actions(context, &query, &list)) }
            (list.render(context, rows))
        }
    };
    Ok(Results { total, buttons, list })
}

/// A resend takes no search, so this leads from a search among the emails that did not arrive to a filter.
fn search_hint(context: &PageContext, query: &ListQuery, list: &MessageList) -> Html {
    let filter = context.parameters().without(&["page", "search"]);
    let search = query.search.as_ref().filter(|search| search.address().is_none() || filter.has("recipient"));
    let is_needed = query.filter.selects_unsent() && !list.is_empty() && context.may(Access::Operate);
    html! {
        @if let Some(search) = search.filter(|_| is_needed) {
            p {
                "Open an email to send it again. Sending many again needs a filter in place of the search: "
                @if list.has_subject_with(search.as_str()) && !filter.has("subject") {
                    a href=(filter.with("subject", search.as_str()).link("messages")) { "filter by this subject" }
                } @else {
                    a href=(filter.link("messages")) { "remove the search" }
                }
                "."
            }
        }
    }
}

/// A retry is the action for failed messages, so such a list has no buttons for copies.
fn lists_only_failed(query: &ListQuery) -> bool {
    let statuses = &query.filter.statuses;
    !query.filter.needs_history() && !statuses.is_empty() && statuses.iter().all(|status| status.is_failed())
}

/// Says how a retry differs from a copy, and where copies are sent.
fn retry_hint(context: &PageContext, query: &ListQuery, list: &MessageList) -> Html {
    let others = context.parameters().without(&["status", "canceled", "page", "id"]);
    let tab = filter::NOT_ARRIVED.iter().fold(others, |tab, (name, value)| tab.with(name, value));
    html! {
        @if lists_only_failed(query) && !list.is_empty() && context.may(Access::Operate) {
            p.muted {
                "A retry queues the same message again. To avoid a provider or replace a bounced email, send copies from "
                a href=(tab.link("messages")) { "Not arrived" } "."
            }
        }
    }
}

/// A search for an address shows the emails to it first. This link leads to the emails from it.
fn sender_link(query: &ListQuery, parameters: &Parameters) -> Html {
    let Some(address) = query.search.as_ref().and_then(SearchText::address) else { return Html::default() };
    let filter = parameters.without(&["search", "page", "sender"]).with("sender", address.as_str());
    html! { p { a href=(filter.link("messages")) { "Show the emails from " (address.as_str()) } } }
}

fn searched_address(query: &ListQuery) -> Option<EmailAddress> {
    if let Some(address) = query.search.as_ref().and_then(SearchText::address) {
        return Some(address);
    }
    EmailAddress::parse(query.filter.recipient.as_deref()?).ok()
}

/// The buttons for a bulk resend, which takes only a filter and no search text. A search for a complete address is
/// turned into a recipient filter; any other search gets no button, and nor does a list without a filter.
fn resend_buttons(context: &PageContext, query: &ListQuery, list: &MessageList) -> Html {
    let parameters = context.parameters().without(&["page", "search", "emails"]);
    let filter = match query.search.as_ref().map(SearchText::address) {
        None if parameters.pairs().next().is_some() => parameters,
        Some(Some(address)) if !parameters.has("recipient") => parameters.with("recipient", address.as_str()),
        _ => return Html::default(),
    };
    let may_match_sent =
        !query.filter.is_held && query.filter.clone().for_action(|status| status == Status::SuccessSent).is_some();
    let may_have_undelivered = list.has_undelivered() || (list.has_next_page() && may_match_sent);
    let (offers_unsent, offers_undelivered) = match query.filter.delivery {
        _ if query.filter.selects_unsent() => (!list.is_empty() || list.has_next_page(), false),
        _ if !query.filter.results.is_empty() => {
            (false, query.filter.results.contains(&EmailResult::Sent) && !list.is_empty())
        }
        Some(DeliveryFilter::Arrived) => (false, false),
        Some(_) => (false, may_have_undelivered),
        None if lists_only_failed(query) => (false, false),
        None => (list.has_unsent(), may_have_undelivered),
    };
    html! {
        @if offers_unsent || offers_undelivered {
            div.buttons {
                @if offers_unsent { (bulk_resend::unsent_button(context, &filter)) }
                @if offers_undelivered { (bulk_resend::button(context, &filter, "Send all that match again…")) }
            }
        }
    }
}

/// The bulk action buttons, each of which leads to a confirmation page. The style sheet hides "Retry selected…" and
/// "Cancel selected…" until a message is selected.
fn actions(context: &PageContext, query: &ListQuery, list: &MessageList) -> Html {
    let statuses = &query.filter.statuses;
    let results = &query.filter.results;
    let is_all_sent = !results.is_empty()
        && results.iter().all(|result| matches!(result, EmailResult::Sent | EmailResult::Delivered));
    let may_match_unfinished =
        !is_all_sent && (statuses.is_empty() || statuses.iter().any(|status| !status.is_finished()));
    let may_match_failed = !query.filter.is_held && query.filter.clone().for_action(Status::is_failed).is_some();
    let may_have_unfinished = list.has_unfinished() || (list.has_next_page() && may_match_unfinished);
    let filter = context.parameters().without(&["page"]);
    let has_filter = query.search.is_none() && filter.pairs().next().is_some();
    let offers_all = may_have_unfinished && has_filter;
    let has_choice = list.has_unfinished() || list.has_confirmable();
    // An action takes no search, so a search leads on to the filter that is most like it.
    let text = query.search.as_ref().filter(|search| list.has_subject_with(search.as_str()) && !filter.has("subject"));
    let by_subject = text
        .filter(|_| !query.filter.selects_unsent())
        .map(|text| filter.without(&["search"]).with("subject", text.as_str()).link("messages"));
    let all = filter.with("all", "1");
    html! {
        @if has_choice || offers_all {
            input type="hidden" name="back" value=(context.parameters().link("messages"));
            div.heading.bulk {
                @if has_choice {
                    label data-needs-script hidden { input #select-all type="checkbox"; " Select this page" }
                }
                div.buttons {
                    @if list.has_unfinished() {
                        @if may_match_failed { button { "Retry selected…" } }
                        @if query.filter.is_held { button formaction="release" { "Release selected…" } }
                        button formaction="cancel" { "Cancel selected…" }
                    }
                    @if list.has_confirmable() { button formaction="confirm" { "Confirm selected as sent…" } }
                    @if let Some(link) = by_subject {
                        a.button href=(link) { "Filter by this subject, to act on all" }
                    }
                    @if offers_all {
                        @if may_match_failed {
                            a.button href=(all.link("retry")) { "Retry all that match…" }
                        }
                        @if query.filter.is_held {
                            a.button href=(all.link("release")) { "Release all that match…" }
                        }
                        a.button href=(all.link("cancel")) { "Cancel all that match…" }
                    }
                    @if has_filter && list.has_confirmable() {
                        a.button href=(all.link("confirm")) { "Confirm all that match as sent…" }
                    }
                }
            }
        }
    }
}
