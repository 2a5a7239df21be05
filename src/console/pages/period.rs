//! Reads the time period that a page's charts cover, and renders the links that change it.

use maud::{Html, html};

use crate::{error::PageError, parameters::link, request::PageContext};

/// A period: its value of the parameter `hours`, the number of hours, and its name.
pub(crate) type Period = (&'static str, u32, &'static str);

/// The periods for which all statistics are kept.
pub(crate) const UP_TO_A_DAY: &[Period] = UP_TO_A_WEEK.split_at(3).0;

pub(crate) const UP_TO_A_WEEK: &[Period] =
    &[("1", 1, "1 hour"), ("6", 6, "6 hours"), ("24", 24, "24 hours"), ("168", 168, "7 days")];

pub(crate) const MONTH_HOURS: u32 = 720;

pub(crate) const UP_TO_A_MONTH: &[Period] =
    &[UP_TO_A_DAY[0], UP_TO_A_DAY[1], UP_TO_A_DAY[2], ("720", MONTH_HOURS, "30 days")];

/// The period selected by the parameter `hours`.
pub(crate) fn chosen_hours(context: &PageContext, periods: &[Period]) -> Result<Option<u32>, PageError> {
    Ok(context.parameters().choice("hours", periods, |(value, ..)| value)?.map(|(_, hours, _)| hours))
}

/// A heading with a link for each period. The links keep the parameter `client`.
pub(crate) fn heading(context: &PageContext, title: Html, hours: u32, periods: &[Period]) -> Html {
    let client = context.parameters().get("client");
    html! {
        div #activity .heading {
            (title)
            nav aria-label="Period" {
                @for &(value, period_hours, name) in periods {
                    a href={ (link(&context.input.page, &[("client", client), ("hours", value)])) "#activity" }
                        aria-current=[(period_hours == hours).then_some("true")] { (name) }
                }
            }
        }
    }
}
