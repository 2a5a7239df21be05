//! Loads one page of a message list, and renders it as a table. The Messages page and the Address page both use it.

use std::time::Duration;

use maud::{Html, html};
use postrider_email::{
    delivery::{EmailResult, Status},
    message::{ERASED_ADDRESS, MessageId},
};
use postrider_monitoring::wording::{self, SEARCHED_FIELDS};
use postrider_operations::{
    list::{Detail, ListCount, ListRow, ListedRecipient},
    operator::way::way,
    status::{Fate, Headline, confirmable_recipients},
};
use postrider_primitives::letter_case::fold;
use postrider_store::{ListQuery, PageCursor, SearchText, Summary};
use time::OffsetDateTime;
use tokio::time::Instant;

use super::{PAGE_SIZE, address_link};
use crate::{
    error::PageError,
    format::{self, Severity},
    forms,
    parameters::{Parameters, link},
    request::PageContext,
    session::Access,
};

/// After this time, no further query for matches is started. The aim is a page within 2 s, which leaves 0.8 s for the
/// last query.
const SEARCH_TIME_LIMIT: Duration = Duration::from_millis(1_200);

/// The messages of one page.
pub(crate) struct MessageList {
    messages: Vec<ListRow>,
    next: Option<PageCursor>,
    search: Option<SearchText>,
    /// For a search that can be continued: all matches newer than this time have been found.
    searched_back_to: Option<OffsetDateTime>,
    /// For a finished search: the start of the period that it covered.
    searched_since: Option<OffsetDateTime>,
    pub(crate) uncompared_subjects: u64,
}

impl MessageList {
    /// Finds the messages of the page that the parameter `page` names.
    pub(crate) async fn find(context: &PageContext, query: &ListQuery) -> Result<Self, PageError> {
        let started_at = Instant::now();
        let mut has_exact_matches = false;
        let mut list = Self {
            messages: Vec::new(),
            next: cursor(context)?,
            search: query.search.clone(),
            searched_back_to: None,
            searched_since: None,
            uncompared_subjects: 0,
        };
        loop {
            let page_size = PAGE_SIZE - list.messages.len();
            let part = context.operator().list_messages(query, Detail::Results, list.next, Some(page_size)).await?;
            list.messages.extend(part.messages);
            list.next = part.next;
            list.searched_back_to = part.searched_back_to;
            list.searched_since = part.searched_since;
            list.uncompared_subjects += part.uncompared_subjects;
            has_exact_matches |= part.has_exact_matches;
            // A search returns its exact matches first, and sets `searched_back_to` only after the last of them. If
            // there were exact matches, stop as soon as all of them are found. The user can continue the search for
            // other matches.
            let is_answered = has_exact_matches && list.searched_back_to.is_some();
            if !list.is_incomplete() || is_answered || started_at.elapsed() > SEARCH_TIME_LIMIT {
                list.messages.sort_by_key(|row| row.summary.matched.is_partial);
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
        self.messages.iter().filter_map(|row| row.summary.subject.as_deref()).any(|own| fold(own).contains(&text))
    }

    pub(crate) fn has_unfinished(&self) -> bool {
        self.messages
            .iter()
            .any(|row| row.awaits_copy() || !row.targets_among(|status| !status.is_finished()).is_empty())
    }

    pub(crate) fn has_confirmable(&self) -> bool {
        self.messages.iter().any(is_confirmable)
    }

    /// Whether this page has a sent message that is not reported as delivered.
    pub(crate) fn has_undelivered(&self) -> bool {
        let mut recipients = self.messages.iter().flat_map(listed_recipients);
        recipients.any(|one| matches!(one.own.fate, Fate::Sent | Fate::Delayed | Fate::Bounced))
    }

    /// Whether this page has a recipient who got nothing, and should have.
    pub(crate) fn has_unsent(&self) -> bool {
        let mut recipients = self.messages.iter().flat_map(listed_recipients);
        recipients.any(|one| !one.is_sent_again && matches!(one.own.fate, Fate::Rejected | Fate::RetriesExhausted))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    pub(crate) fn has_next_page(&self) -> bool {
        self.next.is_some()
    }

    /// The number of messages in the whole list. Unless this page has them all, the script replaces a lower bound.
    pub(crate) fn total(&self, parameters: &Parameters) -> Html {
        let rest = self.next.or_else(|| PageCursor::parse(parameters.get("page")));
        let count = format::list_count(ListCount { messages: self.messages.len() as u64, rest });
        html! { span.total data-count=[rest.map(|_| parameters.without(&["page"]).link("count"))] { (count) } }
    }

    /// Empty if the file would have only its header.
    pub(crate) fn export_button(&self, context: &PageContext, parameters: &Parameters) -> Html {
        html! { @if !self.is_empty() || self.has_next_page() { (forms::export_button(context, parameters, "export")) } }
    }

    /// The table, and the links to other pages. With `Rows::Selectable`, it belongs in a form.
    pub(crate) fn render(&self, context: &PageContext, rows: Rows) -> Html {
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
    fn empty_search(&self, context: &PageContext, search: &SearchText) -> Html {
        html! {
            p {
                @if context.parameters().has("page") { "No further message" } @else { "No message" }
                " matches “" (search.as_str()) "”" @if self.has_next_page() { " so far" } "."
            }
            p {
                "Searched " (SEARCHED_FIELDS)
                @if let Some(since) = self.searched_since { ", back to " (format::time(since)) }
                ". Bodies are not searched, nor the metadata and file names of sensitive emails."
                " " (format::capitalized(wording::HIDDEN_SUBJECTS)) "."
            }
        }
    }

    fn table(&self, context: &PageContext, rows: Rows) -> Html {
        html! {
            table.messages {
                thead { tr {
                    @if rows == Rows::Selectable { th { span.visually-hidden { "Select" } } }
                    th { "Result" }
                    @if context.may(Access::Inspect) { th { "Subject" } th { "To" } } @else { th { "Message" } }
                    th { "Client" } th { "Accepted" } th { "Way" }
                } }
                tbody {
                    @for message in &self.messages { (row(context, message, rows)) }
                }
            }
        }
    }
}

/// Whether the rows of messages that an operator can act on have a checkbox.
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

/// The recipients that a row is about: in a list for one address, only that one.
fn listed_recipients(row: &ListRow) -> &[ListedRecipient] {
    row.named.map_or(&row.recipients, |index| &row.recipients[index..=index])
}

fn is_confirmable(row: &ListRow) -> bool {
    let is_by_copy = |one: &ListedRecipient| one.deciding_copy.is_some() && one.result == EmailResult::Unknown;
    row.status.as_ref().is_some_and(|message| !confirmable_recipients(message).is_empty())
        || (row.is_by_result && row.recipients.iter().any(is_by_copy))
}

/// The value of a row's checkbox: the IDs that an action applies to, separated by commas. Empty if there is none.
fn selectable_ids(row: &ListRow) -> String {
    let ids = row.targets_among(|status| !status.is_finished() || row.awaits_copy() || is_confirmable(row));
    Vec::from_iter(ids.iter().map(MessageId::to_string)).join(",")
}

fn row(context: &PageContext, row: &ListRow, rows: Rows) -> Html {
    let message = &row.summary;
    let way = row.status.as_ref().map(|status| way(status, None));
    let id = message.id.to_string();
    let due_later = message.due_at.filter(|due| *due > context.now && message.status != Some(Status::InProcess));
    html! {
        tr {
            @if rows == Rows::Selectable {
                td.select {
                    @let ids = selectable_ids(row);
                    @if !ids.is_empty() {
                        input type="checkbox" name="id" value=(ids) aria-label={ "Select " (id) };
                    }
                }
            }
            td data-label="Result" { (result(row)) }
            @if context.may(Access::Inspect) {
                td data-label="Subject" {
                    (subject(&id, message.subject.as_deref()))
                    @if let Some(value) = &message.matched.value { " " small.reply { (value) } }
                }
                td data-label="To" { (recipients(row)) (reason(context, row)) }
            } @else {
                td data-label="Message" { (format::message_link(&id)) (reason(context, row)) }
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
                    span.way title=(way) { (way) }
                } @else if let Some(code) = &message.last_code {
                    span.code { (context.hide_if_address(code)) }
                }
            }
        }
    }
}

/// The link to a message. Without a subject, it shows the end of the ID.
pub(super) fn subject(id: &str, subject: Option<&str>) -> Html {
    html! {
        @match subject.map(str::trim) {
            None => { (format::message_link(id)) " " small { "Content removed" } }
            Some("") => { (format::message_link(id)) " " small { "No subject" } }
            Some(subject) => a.subject href=(link("message", &[("id", id)])) { (subject) },
        }
    }
}

/// The result, what Postrider is doing if the message is not finished, whether it is a copy, and what
/// has become of its own.
fn result(row: &ListRow) -> Html {
    let status = row.summary.status.filter(|status| row.headline().is_none() || !status.is_finished());
    let is_held = row.status.as_ref().is_some_and(|message| message.is_restored);
    html! {
        @match row.headline_of_try().or_else(|| row.headline()) {
            Some(headline) => (format::result_badge(headline.result, headline.reason)),
            None => (Severity::Neutral.badge("Unreadable")),
        }
        @if let Some(status) = status { " " small.activity { @if is_held { "Held" } @else { (format::label(status.as_str())) } } }
        @if row.copy_of().is_some() { " " small { "Copy" } }
        @if let Some(tries) = row.tries() {
            " " small.copies {
                (format::capitalized(&wording::sent_again(tries.count as u64)))
                @if let Some(last) = &tries.last {
                    "; " a href=(link("message", &[("id", &last.id.to_string())])) {
                        "last copy: " (format::label(last.fate.as_str()).to_lowercase())
                    }
                }
            }
        }
    }
}

/// Shows the recipient whose result the row has, and counts the rest.
fn recipients(row: &ListRow) -> Html {
    let Summary { recipients, matched, .. } = &row.summary;
    let shown = recipients.get(row.deciding);
    let name = matched.name.as_ref().filter(|_| shown == matched.address.as_ref());
    html! {
        @if let Some(shown) = shown {
            @if let Some(name) = name { bdi { (name) } " " }
            (address_link::link_to(shown))
            @if recipients.len() > 1 { " " small { "and " (recipients.len() - 1) " more" } }
        }
    }
}

fn reason(context: &PageContext, row: &ListRow) -> Html {
    let role = row.recipients.get(row.deciding).map_or("", |recipient| recipient.role);
    let why = match row.headline_of_try().map(|own| own.disclosed(context.disclosure())) {
        Some(Headline { reason, address: Some(to), .. }) if to != ERASED_ADDRESS => {
            format!("{reason}; address corrected to {to}").trim_prefix("; ").to_owned()
        }
        Some(own) => own.reason.to_owned(),
        None => context.operator().reason(row, context.disclosure()),
    };
    html! {
        @if !why.is_empty() {
            " " span.reason {
                (format::with_times(&format::capitalized(&why)))
                @if matches!(role, "CC" | "BCC") { " (" (format::label(role)) ")" }
            }
        }
    }
}
