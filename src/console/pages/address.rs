//! The page of one email address: whether it is suppressed, and the emails sent to it.

use maud::{Html, html};
use postrider_email::{delivery::SuppressionEntry, message::EmailAddress};
use postrider_operations::operator::{MAX_PAGE_SIZE, input};
use postrider_store::{Filter, ListQuery, SuppressionFilter};

use super::{
    address_link, bulk_resend, left_out,
    message_list::{MessageList, Rows},
    suppressions,
};
use crate::{
    error::PageError,
    format::Severity,
    layout::{Page, PageReply},
    parameters::{Parameters, link},
    request::PageContext,
    session::Access,
};

pub(crate) async fn show(context: &PageContext) -> Result<PageReply, PageError> {
    context.parameters().allow_only(&["address", "page"])?;
    let address = input::address("address", context.parameters().get("address"))?;
    let entries = entries(context, &address).await?;
    let text = address.as_str();
    let filter = Filter { recipient: Some(text.to_owned()), ..Filter::default() };
    let query = ListQuery { filter, search: None };
    let list = MessageList::find(context, &query).await?;
    let refused = left_out::section(context, &query, &Parameters::from_pairs(&[("recipient", text)])).await?;
    let body = html! {
        div.heading {
            div.buttons {
                h1 { (text) }
                @if entries.is_empty() {
                    (Severity::Good.badge("Not suppressed"))
                } @else {
                    (Severity::Bad.badge("Suppressed"))
                }
            }
            @if context.may(Access::Operate) && entries.iter().all(|entry| entry.client.is_some()) {
                a.button href=(link("add-suppression", &[("address", text)])) { "Suppress…" }
            }
        }
        @if !entries.is_empty() {
            section.card {
                h2 { "Suppressed for " (clients(&entries)) }
                (suppressions::table_of_address(context, &entries))
            }
        }
        (refused)
        section.card {
            div.heading {
                h2 { "Emails to this address" }
                div.buttons {
                    a href=(link("messages", &[("recipient", text)])) { "Filter them" }
                    (list.export_button(context, &Parameters::from_pairs(&[("recipient", text)])))
                    @if list.has_unsent() {
                        (bulk_resend::unsent_button(context, &Parameters::from_pairs(&[("recipient", text)])))
                    }
                    @if list.has_undelivered() || list.has_next_page() {
                        (bulk_resend::button(context, &Parameters::from_pairs(&[("recipient", text)]), "Send them again…"))
                    }
                }
            }
            (list.render(context, Rows::Plain))
        }
    };
    Ok(Page::new(text, body).into())
}

/// Says whether an address is suppressed, and links to its page.
pub(crate) async fn summary(context: &PageContext, address: &EmailAddress) -> Result<Html, PageError> {
    let entries = entries(context, address).await?;
    let severity = if entries.is_empty() { Severity::Neutral } else { Severity::Bad };
    Ok(html! {
        p.notice.(severity.class()) {
            (address.as_str())
            @if entries.is_empty() { " is not suppressed. " } @else { " is suppressed for " (clients(&entries)) ". " }
            a href=(address_link::url(address.as_str())) { "Show the address" }
        }
    })
}

async fn entries(context: &PageContext, address: &EmailAddress) -> Result<Vec<SuppressionEntry>, PageError> {
    let filter = SuppressionFilter { address: Some(address.clone()), ..SuppressionFilter::default() };
    Ok(context.operator().list_suppressions(&filter, "", Some(MAX_PAGE_SIZE)).await?.entries)
}

/// Names the clients that these entries apply to.
fn clients(entries: &[SuppressionEntry]) -> String {
    let names: Option<Vec<&str>> = entries.iter().map(|entry| Some(entry.client.as_ref()?.as_str())).collect();
    match names.as_deref() {
        None => "all clients".to_owned(),
        Some([name]) => format!("client {name}"),
        Some(names) => format!("the clients {}", names.join(", ")),
    }
}
