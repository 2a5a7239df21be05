//! Reads the time period that a page's charts cover, and renders the links that change it.

use maud::{Markup, html};

use crate::server::console::{error::PageError, format, parameters::Parameters, request::PageContext};

/// The selectable periods, each as a parameter value and as a number of hours. The first is the default.
const PERIODS: [(&str, u32); 3] = [("1", 1), ("6", 6), ("24", 24)];

/// The period selected by the parameter `hours`.
pub(crate) fn hours(context: &PageContext) -> Result<u32, PageError> {
    let (_, hours) = context.parameters().choice("hours", &PERIODS, |(value, _)| value)?.unwrap_or(PERIODS[0]);
    Ok(hours)
}

/// A heading with a link for each period. The links keep `parameters`.
pub(crate) fn heading(context: &PageContext, title: Markup, hours: u32, parameters: &Parameters) -> Markup {
    html! {
        div #activity .heading {
            (title)
            nav aria-label="Period" {
                @for (value, period_hours) in PERIODS {
                    a href={ (parameters.clone().with("hours", value).link(&context.input.page)) "#activity" }
                        aria-current=[(period_hours == hours).then_some("true")] {
                        (format::count(period_hours.into(), "hour"))
                    }
                }
            }
        }
    }
}
