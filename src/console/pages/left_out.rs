//! Points to the emails that a list leaves out, although its reader may be looking for them.

use maud::{Html, html};
use postrider_store::ListQuery;

use super::{
    filter,
    refused::{self, MatchingRefusals},
};
use crate::{error::PageError, parameters::Parameters, request::PageContext};

pub(super) async fn section(
    context: &PageContext,
    query: &ListQuery,
    parameters: &Parameters,
) -> Result<Html, PageError> {
    let mut links = Vec::new();
    match refused::matching(context, query, parameters).await? {
        MatchingRefusals::Table(table) => return Ok(table),
        MatchingRefusals::Link(link) => links.push(link),
        MatchingRefusals::None => {}
    }
    if query.filter.is_canceled == Some(false) && !parameters.has("page") {
        let canceled = parameters.without(&["canceled"]).with("canceled", filter::ONLY);
        links.push(html! {
            a href=(canceled.link("messages")) { span data-count=(canceled.link("count")) { "those" } " canceled" }
        });
    }
    Ok(html! {
        @if let Some((first, rest)) = links.split_first() {
            p { strong { "Not in this list: " } (first) @for link in rest { ", " (link) } "." }
        }
    })
}
