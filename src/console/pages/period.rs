//! The period of the charts on a page, and the links that change it.

use maud::{Markup, html};

use crate::console::{error::PageError, format, parameters::Parameters, request::PageContext};

/// The periods in hours. The first is the default.
const PERIODS: [(&str, u32); 3] = [("1", 1), ("6", 6), ("24", 24)];

/// The period that the request has chosen.
pub fn hours(context: &PageContext) -> Result<u32, PageError> {
    let (_, hours) = context.parameters().choice("hours", &PERIODS, |(word, _)| word)?.unwrap_or(PERIODS[0]);
    Ok(hours)
}

/// A heading with a link for each period. The links keep the parameters in `kept`.
pub fn heading(context: &PageContext, title: Markup, hours: u32, kept: &Parameters) -> Markup {
    html! {
        div #activity .heading {
            (title)
            nav aria-label="Period" {
                @for (word, each) in PERIODS {
                    a href={ (kept.clone().with("hours", word).link(&context.input.page)) "#activity" }
                        aria-current=[(each == hours).then_some("true")] {
                        (format::count(each.into(), "hour"))
                    }
                }
            }
        }
    }
}
