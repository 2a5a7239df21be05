//! Finds lanes that are paused or delayed.

use maud::html;
use time::Duration;

use super::{Problem, first_few};
use crate::{
    console::{
        format::{self, Severity},
        pages::{filter::QUEUED, lanes},
        parameters::link,
        request::PageContext,
    },
    store::{AuditAction, Backlog, Lane},
};

/// A lane needs attention if a message has waited in it for longer.
const LONG_WAIT: Duration = Duration::minutes(5);

/// The same for a deferred message. Greylisting delays some emails for minutes every day.
const LONG_DEFERRAL: Duration = Duration::HOUR;

pub(super) fn find(context: &PageContext, lanes: &[Lane], backlog: &Backlog) -> Vec<Problem> {
    let blocked_lanes = lanes.iter().filter_map(|lane| blocked_lane(context, lane, backlog));
    first_few(blocked_lanes.collect(), "more lane", Some("lanes"))
}

fn blocked_lane(context: &PageContext, lane: &Lane, backlog: &Backlog) -> Option<Problem> {
    let backlog = backlog.of(lane.id);
    let is_delayed = [(backlog.oldest_not_deferred, LONG_WAIT), (backlog.oldest, LONG_DEFERRAL)]
        .into_iter()
        .any(|(oldest, limit)| oldest.is_some_and(|oldest| context.now - oldest.since >= limit));
    if !lane.paused && !is_delayed {
        return None;
    }
    let title = format!("The lane of {} is {}", lanes::name(lane), if lane.paused { "paused" } else { "delayed" });
    let wait = backlog.oldest.map(|oldest| format!(", the oldest for {}", format::age(oldest.since, context.now)));
    let detail = format!("{} waiting{}.", format::count(backlog.waiting, "message"), wait.unwrap_or_default());
    let buttons = html! {
        a.button href=(lanes::messages_link(lane, QUEUED)) { "Show messages" }
        @if lane.paused {
            a.button href=(link("audit", &[("action", AuditAction::SetLaneMode.as_str())])) { "Who paused it" }
            (lanes::switch(context, lane))
        }
    };
    Some(Problem { detail, since: lane.paused_since, buttons, ..Problem::new(Severity::Warning, title) })
}
