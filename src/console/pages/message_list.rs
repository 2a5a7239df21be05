//! Loads one page of a message list, and renders it as a table. The Messages page and the Address page both use it.

use std::{collections::HashMap, time::Duration};

use maud::{Markup, html};
use postrider_email::{
    delivery::{DeliveryEventKind, RecipientState, Status},
    message::{MessageId, address_key},
};
use postrider_monitoring::wording::{self, SEARCHED_FIELDS};
use postrider_operations::{operator::way::way, status};
use postrider_primitives::letter_case::fold;
use postrider_store::{ListQuery, MessageStatus, PageCursor, SearchText, Summary};
use time::OffsetDateTime;
use tokio::time::Instant;

use super::{
    PAGE_SIZE, address_link,
    message::{answer, delivery_event},
    message_state::MessageState,
};
use crate::{error::PageError, format, forms, parameters::link, request::PageContext, session::Access};

/// After this time, no further query for matches is started. The aim is a page within 2 s, which leaves 0.8 s for the
/// last query.
const SEARCH_TIME_LIMIT: Duration = Duration::from_millis(1_200);

/// The messages of one page.
pub(crate) struct MessageList {
    messages: Vec<Summary>,
    details: HashMap<MessageId, RowDetails>,
    next: Option<PageCursor>,
    search: Option<SearchText>,
    /// For a search that can be continued: all matches newer than this time have been found.
    searched_back_to: Option<OffsetDateTime>,
    /// For a finished search: the start of the period that it covered.
    searched_since: Option<OffsetDateTime>,
}

/// What a row takes from the history of its message. In a list for one address, only that recipient counts.
struct RowDetails {
    way: String,
    state: MessageState,
    /// Whether a recipient got nothing, and the message has no copy, was not canceled and has not expired.
    has_unsent: bool,
    /// Whether a provider has accepted a recipient, and has not reported a delivery.
    has_undelivered: bool,
}

impl RowDetails {
    fn new(summary: &Summary, message: &MessageStatus, address_key: Option<&str>) -> Self {
        let all = status::recipients(message);
        let named = all.iter().find(|recipient| Some(recipient.address.key().as_str()) == address_key);
        let state = match named {
            Some(recipient) => MessageState::of_recipient(message, recipient),
            None => MessageState::of_message(message, summary.delivery.as_ref().map(|event| event.kind)),
        };
        let shown = named.map_or(&all[..], std::slice::from_ref);
        let is_wanted = !status::was_canceled(message) && !status::has_expired(message);
        let mut accepted = shown.iter().filter(|recipient| recipient.state == RecipientState::Accepted);
        Self {
            way: way(message, None),
            state,
            has_unsent: is_wanted
                && !summary.has_copy
                && shown.iter().any(|recipient| status::is_unsent(message, recipient)),
            has_undelivered: accepted
                .any(|recipient| recipient.delivery.is_none_or(|event| !event.kind.shows_delivery())),
        }
    }
}

impl MessageList {
    /// Finds the messages of the page that the parameter `page` names.
    pub(crate) async fn find(context: &PageContext, query: &ListQuery) -> Result<Self, PageError> {
        let started_at = Instant::now();
        let mut has_exact_matches = false;
        let mut list = Self {
            messages: Vec::new(),
            details: HashMap::new(),
            next: cursor(context)?,
            search: query.search.clone(),
            searched_back_to: None,
            searched_since: None,
        };
        loop {
            let page_size = PAGE_SIZE - list.messages.len();
            let part = context.operator().list_messages(query, list.next, Some(page_size)).await?;
            list.messages.extend(part.messages);
            list.next = part.next;
            list.searched_back_to = part.searched_back_to;
            list.searched_since = part.searched_since;
            has_exact_matches |= part.has_exact_matches;
            // A search returns its exact matches first, and sets `searched_back_to` only after the last of them. If
            // there were exact matches, stop as soon as all of them are found. The user can continue the search for
            // other matches.
            let is_answered = has_exact_matches && list.searched_back_to.is_some();
            if !list.is_incomplete() || is_answered || started_at.elapsed() > SEARCH_TIME_LIMIT {
                list.messages.sort_by_key(|message| message.matched.is_partial);
                list.details = details(context, query, &list.messages).await?;
                return Ok(list);
            }
        }
    }

    /// Whether the search has stopped before the page was full.
    fn is_incomplete(&self) -> bool {
        self.next.is_some() && self.messages.len() < PAGE_SIZE
    }

    /// Whether a subject on this page contains the text as it is. A search also finds other spellings and other fields.
    pub(crate) fn has_subject_with(&self, text: &str) -> bool {
        let text = fold(text.trim());
        self.messages.iter().filter_map(|message| message.subject.as_deref()).any(|own| fold(own).contains(&text))
    }

    pub(crate) fn has_unfinished(&self) -> bool {
        self.messages.iter().any(is_unfinished)
    }

    /// Whether this page has a sent message that is not reported as delivered, or further pages could have one.
    pub(crate) fn may_have_undelivered(&self) -> bool {
        self.has_next_page() || self.details.values().any(|row| row.has_undelivered)
    }

    /// Whether this page has a recipient who got nothing, and should have.
    pub(crate) fn has_unsent(&self) -> bool {
        self.details.values().any(|row| row.has_unsent)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    pub(crate) fn has_next_page(&self) -> bool {
        self.next.is_some()
    }

    /// The table, and the links to other pages. With `Rows::Selectable`, it belongs in a form.
    pub(crate) fn render(&self, context: &PageContext, rows: Rows) -> Markup {
        let page = context.input.page.as_str();
        let parameters = context.parameters();
        let next = self.next.map(PageCursor::token);
        html! {
            @if !self.messages.is_empty() {
                (self.table(context, rows))
            } @else if let Some(search) = &self.search {
                (self.empty_search(context, search))
            } @else if next.is_none() {
                p { @if parameters.has("page") { "No further message matches." } @else { "No message matches." } }
            }
            @if self.is_incomplete() {
                div.heading.notice.neutral {
                    p {
                        @match self.searched_back_to {
                            Some(time) => { "Searched back to " (format::time(time)) ". Older messages may match." }
                            None => "More messages may match.",
                        }
                    }
                    @let more = parameters.without(&["page"]).with("page", next.as_deref().unwrap_or_default());
                    a.button rel="next" href=(more.link(page)) { "Continue the search" }
                }
            }
            @if parameters.without(&["page"]).pairs().next().is_some() {
                p.muted { (format::capitalized(&wording::list_horizon(context.settings.retention.finished))) "." }
            }
            (forms::page_links(page, parameters, next.filter(|_| !self.is_incomplete())))
        }
    }

    /// Renders the text for a search without results: what was searched for, in which fields, and how far back.
    fn empty_search(&self, context: &PageContext, search: &SearchText) -> Markup {
        html! {
            p {
                @if context.parameters().has("page") { "No further message" } @else { "No message" }
                " matches “" (search.as_str()) "”" @if self.has_next_page() { " so far" } "."
            }
            p {
                "Searched " (SEARCHED_FIELDS)
                @if let Some(since) = self.searched_since { ", back to " (format::time(since)) }
                ". Bodies are not searched, nor the metadata and file names of sensitive emails."
                @if let Some(note) = wording::hidden_digits(search.as_str()) { " " (format::capitalized(note)) "." }
            }
        }
    }

    fn table(&self, context: &PageContext, rows: Rows) -> Markup {
        html! {
            table.messages {
                thead { tr {
                    @if rows == Rows::Selectable { th { span.visually-hidden { "Select" } } }
                    th { "State" }
                    @if context.may(Access::Inspect) { th { "Subject" } th { "To" } } @else { th { "Message" } }
                    th { "Client" } th { "Accepted" } th { "Way" }
                } }
                tbody {
                    @for message in &self.messages { (row(context, message, self.details.get(&message.id), rows)) }
                }
            }
        }
    }
}

/// Whether the rows of unfinished (queued or failed) messages have a checkbox.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rows {
    Plain,
    Selectable,
}

/// Parses the pagination cursor in the parameter `page`.
pub(crate) fn cursor(context: &PageContext) -> Result<Option<PageCursor>, PageError> {
    let Some(token) = context.parameters().all("page").next() else { return Ok(None) };
    let cursor = PageCursor::parse(token).ok_or_else(|| PageError::invalid("page", "is not a page of this list"))?;
    Ok(Some(cursor))
}

async fn details(
    context: &PageContext,
    query: &ListQuery,
    messages: &[Summary],
) -> Result<HashMap<MessageId, RowDetails>, PageError> {
    let ids = Vec::from_iter(messages.iter().map(|message| message.id));
    let found = Box::pin(context.operator().statuses.find_all(&ids, None)).await?;
    let searched = query.search.as_ref().and_then(SearchText::address).map(|address| address.key());
    let address = query.filter.recipient.as_deref().map(address_key).or(searched);
    let mut details = HashMap::new();
    for summary in messages {
        if let Some(Ok(message)) = found.get(&summary.id) {
            details.insert(summary.id, RowDetails::new(summary, message, address.as_deref()));
        }
    }
    Ok(details)
}

fn is_undelivered(message: &Summary) -> bool {
    let latest_event = message.delivery.as_ref().map(|event| event.kind);
    message.status == Some(Status::SuccessSent)
        && matches!(latest_event, None | Some(DeliveryEventKind::Delayed | DeliveryEventKind::Bounced))
}

fn is_unfinished(message: &Summary) -> bool {
    message.status.is_some_and(|status| !status.is_finished())
}

fn row(context: &PageContext, message: &Summary, details: Option<&RowDetails>, rows: Rows) -> Markup {
    let way = details.map(|row| &row.way);
    let state = details.map(|row| row.state).or(message.status.map(MessageState::Status));
    let id = message.id.to_string();
    let due_later = message.due_at.filter(|due| *due > context.now && message.status != Some(Status::InProcess));
    html! {
        tr {
            @if rows == Rows::Selectable {
                td.select {
                    @if is_unfinished(message) {
                        input type="checkbox" name="id" value=(id) aria-label={ "Select " (id) };
                    }
                }
            }
            td data-label="State" {
                (state.unwrap_or(MessageState::Unknown).badge())
                @if message.has_copy { " " small { "Sent again" } }
            }
            @if context.may(Access::Inspect) {
                td data-label="Subject" {
                    (subject(&id, message.subject.as_deref()))
                    @if let Some(value) = &message.matched.value { " " small.reply { (value) } }
                }
                td data-label="To" { (recipients(context, message)) }
            } @else {
                td data-label="Message" { (format::message_link(&id)) }
            }
            td data-label="Client" {
                (message.client)
                @if let Some(kind) = &message.document_type { small { (context.hide_if_address(kind)) } }
            }
            td data-label="Accepted" {
                (format::time(message.accepted_at))
                @if let Some(due) = due_later { small { "due in " (format::age(due, context.now)) } }
            }
            td data-label="Way" {
                @if let Some(way) = way.filter(|way| !way.is_empty()) {
                    (way) (receiver_answer(context, message, way).unwrap_or_default())
                } @else if let Some(code) = &message.last_code {
                    span.code { (context.hide_if_address(code)) }
                }
            }
        }
    }
}

/// The link to a message. Without a subject, it shows the end of the ID.
fn subject(id: &str, subject: Option<&str>) -> Markup {
    html! {
        @match subject.map(str::trim) {
            None => { (format::message_link(id)) " " small { "Content removed" } }
            Some("") => { (format::message_link(id)) " " small { "No subject" } }
            Some(subject) => a.subject href=(link("message", &[("id", id)])) { (subject) },
        }
    }
}

/// Shows one recipient and counts the rest. The order of preference is: the recipient that was searched for, one who
/// got nothing, the one whose delivery event is shown, one at the filtered domain, and the first recipient.
fn recipients(context: &PageContext, message: &Summary) -> Markup {
    let recipients = &message.recipients;
    let event = message.delivery.as_ref().filter(|event| event.kind != DeliveryEventKind::Delivered);
    let has_bounced = event.is_some_and(|event| event.kind == DeliveryEventKind::Bounced);
    let with_event = event.and_then(|event| recipients.get(event.find_recipient(recipients)?));
    let shown = find_by_parameter(context, "address", recipients)
        .or_else(|| find_by_parameter(context, "recipient", recipients))
        .or(message.matched.address.as_ref())
        .or(message.unsent_recipients.first().filter(|_| !has_bounced))
        .or(with_event)
        .or_else(|| find_by_parameter(context, "recipient_domain", recipients))
        .or(recipients.first());
    let name = message.matched.name.as_ref().filter(|_| shown == message.matched.address.as_ref());
    html! {
        @if let Some(shown) = shown {
            @if let Some(name) = name { bdi { (name) } " " }
            (address_link::link_to(shown))
            @if recipients.len() > 1 { " " small { "and " (recipients.len() - 1) " more" } }
        }
    }
}

/// The first recipient that contains the value of this parameter, in any letter case.
fn find_by_parameter<'a>(context: &PageContext, name: &str, recipients: &'a [String]) -> Option<&'a String> {
    let text = context.parameters().all(name).next()?.to_lowercase();
    recipients.iter().find(|recipient| recipient.to_lowercase().contains(&text))
}

/// The receiver's answer, if a sent message has bounced or is delayed.
fn receiver_answer(context: &PageContext, message: &Summary, way: &str) -> Option<Markup> {
    let event = message.delivery.as_ref().filter(|_| is_undelivered(message))?;
    let (_, headline) = delivery_event(event);
    let is_from_last = way.rsplit(' ').next() == Some(event.provider.as_str());
    Some(html! {
        @if !is_from_last { "; " (event.provider) }
        ": " (headline) " " small.reply { (answer(context, &event.code, &event.detail)) }
    })
}
