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
    let refused = match refused::matching(context, query, parameters).await? {
        MatchingRefusals::Table(table) => return Ok(table),
        MatchingRefusals::Link(link) => Some(link),
        MatchingRefusals::None => None,
    };
    let hides_canceled = query.filter.is_canceled == Some(false) && !parameters.has("page");
    let canceled = parameters.without(&["canceled"]).with("canceled", filter::ONLY);
    // The script counts the canceled emails, and removes the closest `data-if-counted` if there are none.
    Ok(html! {
        @if refused.is_some() || hides_canceled {
            p data-if-counted[refused.is_none()] {
                strong { "Not in this list: " }
                @if let Some(link) = &refused { (link) }
                @if hides_canceled {
                    span data-if-counted[refused.is_some()] {
                        @if refused.is_some() { ", " }
                        a href=(canceled.link("messages")) {
                            span data-count=(canceled.link("count")) { "those" } " canceled"
                        }
                    }
                }
                "."
            }
        }
    })
}
