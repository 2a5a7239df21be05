//! Shows the backlog of each lane, and lets operators pause and resume lanes.

use std::{cmp::Reverse, collections::BTreeSet};

use maud::{Html, html};
use postrider_email::message::Priority;
use postrider_monitoring::problem::ProblemSubject;
use postrider_operations::{operator::LaneName, queues::Queue};
use postrider_store::{Backlog, Lane, LaneBacklog, LaneMode};

use super::filter;
use crate::{
    error::PageError,
    format::{self, Severity, dl_item},
    forms,
    layout::{Page, PageReply},
    parameters::{Parameters, link},
    request::PageContext,
};

/// All lanes: first the paused ones, then by client, chain and priority.
pub(crate) async fn list(context: &PageContext) -> Result<Vec<Lane>, PageError> {
    let mut lanes: Vec<Lane> = context.outbox().list_lanes().await?.into_iter().map(|due| due.lane).collect();
    lanes.sort_by_cached_key(|lane| (Reverse(lane.paused), lane.client.to_string(), lane.chain.clone(), lane.priority));
    Ok(lanes)
}

/// The pause or resume button; empty without the scope `operate`.
fn mode_button(context: &PageContext, lane: &Lane) -> Html {
    let mode = if lane.paused { LaneMode::Open } else { LaneMode::Paused };
    let text = format!("{}…", format::capitalized(verb(mode)));
    forms::operator_button(context, &mode_parameters(lane, mode).link("lane-mode"), &text)
}

/// The resume button for the lane that a problem is about; empty without the scope `operate`.
pub(crate) fn resume_button(context: &PageContext, lane: &ProblemSubject) -> Html {
    let [client, chain, priority] =
        [&lane.client, &lane.chain, &lane.priority].map(|name| name.as_deref().unwrap_or_default());
    let pairs = [("client", client), ("chain", chain), ("priority", priority), ("mode", verb(LaneMode::Open))];
    forms::operator_button(context, &link("lane-mode", &pairs), "Resume…")
}

/// The button that pauses all lanes of the client that a problem is about; empty without the scope `operate`.
pub(crate) fn pause_client_button(context: &PageContext, subject: &ProblemSubject) -> Html {
    let client = subject.client.as_deref().unwrap_or_default();
    let pairs = [("client", client), ("all", "1"), ("mode", verb(LaneMode::Paused))];
    forms::operator_button(context, &link("lane-mode", &pairs), "Pause the client…")
}

/// The URL of the message list, filtered by this lane and status. An empty status means any status.
fn messages_link(lane: &Lane, status: &str) -> String {
    Parameters::from_pairs(&[("status", status), ("lane", &lane.id.to_string())]).link("messages")
}

/// Counts the queued emails of these lanes, as a link to them. A filter takes one lane, so for several the link selects
/// all queued emails.
pub(super) fn queue_link<'a>(lanes: impl Iterator<Item = &'a Lane>, backlog: &Backlog) -> Html {
    let counted = lanes.map(|lane| (lane, backlog.lane(lane.id)));
    let counted = Vec::from_iter(counted.filter(|(_, counts)| counts.waiting + counts.scheduled + counts.restored > 0));
    let waiting: u64 = counted.iter().map(|(_, counts)| counts.waiting).sum();
    let scheduled: u64 = counted.iter().map(|(_, counts)| counts.scheduled).sum();
    let held: u64 = counted.iter().map(|(_, counts)| counts.restored).sum();
    let url = match counted[..] {
        [(only, _)] => messages_link(only, filter::QUEUED),
        _ => Parameters::from_pairs(&[("result", "PENDING")]).link("messages"),
    };
    html! {
        a href=(url) {
            (format::number(waiting)) " waiting"
            // The box is narrow, so the space must not break.
            @if scheduled > 0 { ", " (format::number(scheduled)) "\u{a0}scheduled" }
            @if held > 0 { ", " (format::number(held)) "\u{a0}held" }
        }
    }
}

/// Says how old the cached counts of waiting and failed messages are, if they are older than a second.
pub(crate) fn count_age(context: &PageContext, backlog: &Backlog) -> Html {
    html! {
        @if backlog.counted_at < context.now - time::Duration::SECOND {
            small { "Waiting and failed messages were counted " (format::age(backlog.counted_at, context.now)) " ago." }
        }
    }
}

/// Says for each of these queues what it waits for, and how long.
pub(crate) fn queue_notices(queues: &[Queue]) -> Html {
    html! {
        @for queue in queues {
            p.notice.neutral { (queue.to_string()) " " a href="messages?result=PENDING" { "Show the pending messages" } }
        }
    }
}

pub(crate) async fn show(context: &PageContext) -> Result<PageReply, PageError> {
    let lanes = list(context).await?;
    let backlog = context.operator().backlog.get().await?;
    let queues = context.operator().long_queues(&backlog).await;
    let body = html! {
        h1 { "Lanes" }
        p.muted {
            "A lane is the queue of one client, chain and priority. A paused lane accepts messages, but sends none. "
            "Emails that their request or subject marks as sensitive have the priority High, unless they state another."
        }
        section #lanes .card data-live {
            (queue_notices(&queues))
            @if lanes.is_empty() {
                p { "There is no lane yet. A lane exists from its first message on." }
            } @else {
                table.rows {
                    thead { tr {
                        th { "Client" } th { "Chain" } th { "Priority" } th { "State" }
                        th.number { "Waiting" } th.number { "Longest wait" }
                        th.number { "Scheduled" } th.number { "Failed" }
                        th { span.visually-hidden { "Action" } }
                    } }
                    tbody { @for lane in &lanes { (row(context, lane, backlog.lane(lane.id))) } }
                }
            }
            (count_age(context, &backlog))
        }
    };
    Ok(Page::live("Lanes", body).into())
}

fn row(context: &PageContext, lane: &Lane, backlog: LaneBacklog) -> Html {
    html! {
        tr {
            td data-label="Client" { a href=(messages_link(lane, "")) { (lane.client) } }
            td data-label="Chain" { (lane.chain) }
            td data-label="Priority" { (format::label(lane.priority.as_str())) }
            td data-label="State" {
                @if lane.paused { (Severity::Warning.badge("Paused")) } @else { (Severity::Good.badge("Active")) }
            }
            td.number data-label="Waiting" {
                (format::number(backlog.waiting))
                @if backlog.restored > 0 { " " small { "and " (format::number(backlog.restored)) " held" } }
            }
            td.number data-label="Longest wait" {
                @if let Some(oldest) = backlog.oldest {
                    a href={ "message?id=" (oldest.id) } { (format::age(oldest.since, context.now)) }
                }
            }
            td.number data-label="Scheduled" { (format::number(backlog.scheduled)) }
            td.number data-label="Failed" { (format::number(backlog.failed)) }
            td.number { (mode_button(context, lane)) }
        }
    }
}

fn verb(mode: LaneMode) -> &'static str {
    match mode {
        LaneMode::Paused => "pause",
        LaneMode::Open => "resume",
    }
}

fn mode_parameters(lane: &Lane, mode: LaneMode) -> Parameters {
    let (client, priority) = (lane.client.as_str(), lane.priority.as_str());
    Parameters::from_pairs(&[("client", client), ("chain", &lane.chain), ("priority", priority), ("mode", verb(mode))])
}

/// The lanes that the parameters name, and the mode to set. With `all`, these are all lanes of the client.
async fn read(context: &PageContext) -> Result<(Vec<Lane>, LaneMode), PageError> {
    let parameters = context.parameters();
    let mode = parameters.choice("mode", &[LaneMode::Paused, LaneMode::Open], verb)?;
    let mode = mode.ok_or_else(|| PageError::invalid("mode", "is missing"))?;
    let mut lanes = list(context).await?;
    if parameters.has("all") {
        lanes.retain(|lane| lane.client.as_str() == parameters.get("client"));
    } else {
        lanes.retain(|lane| is_named(lane, mode, parameters));
    }
    if lanes.is_empty() {
        return Err(PageError::NotFound("no lane has this client, chain and priority".to_owned()));
    }
    Ok((lanes, mode))
}

/// Whether the parameters have the client, chain and priority of this lane.
fn is_named(lane: &Lane, mode: LaneMode, parameters: &Parameters) -> bool {
    let expected = mode_parameters(lane, mode).without(&["mode"]);
    expected.pairs().all(|(name, value)| parameters.get(name) == value)
}

pub(crate) async fn confirm(context: &PageContext) -> Result<PageReply, PageError> {
    let (lanes, mode) = read(context).await?;
    let backlog = context.operator().backlog.get().await?;
    let object = if context.parameters().has("all") { "the client" } else { "the lane" };
    let action = format!("{} {object}", format::capitalized(verb(mode)));
    let (class, effect) = match mode {
        LaneMode::Paused => ("danger", "Its messages are still accepted, but are not sent until somebody resumes it."),
        LaneMode::Open => ("primary", "Its waiting messages will be sent. First cancel those that should not be."),
    };
    let buttons = forms::confirm_buttons(class, &action, "lanes");
    let hidden = ["client", "chain", "priority", "mode", "all"].map(|name| (name, context.parameters().get(name)));
    let body = html! {
        @for lane in &lanes {
            dl {
                (dl_item("Client", lane.client.as_str()))
                (dl_item("Chain", &lane.chain))
                (dl_item("Priority", &format::label(lane.priority.as_str())))
                (dl_item("Waiting", &format::count(backlog.lane(lane.id).waiting, "message")))
                @let held = backlog.lane(lane.id).restored;
                @if held > 0 { (dl_item("Held", &format::count(held, "message"))) }
            }
            p { a href=(messages_link(lane, "")) { "Show its messages" } }
        }
        (count_age(context, &backlog))
        p { (effect) }
        @if context.parameters().has("all") && mode == LaneMode::Paused {
            p { "That includes its password resets and other sensitive emails, in the lane of the priority High." }
        }
        (forms::post(&context.session, "lane-mode", &Parameters::from_pairs(&hidden), buttons))
    };
    Ok(Page::dialog(&format!("{action}?"), body).into())
}

pub(crate) async fn set_mode(context: &PageContext) -> Result<PageReply, PageError> {
    let (lanes, mode) = read(context).await?;
    let mut names = BTreeSet::from_iter(lanes.iter().map(|lane| (&lane.chain, lane.priority, &lane.client)));
    // The client's first sensitive email would create a lane that is not paused.
    if context.parameters().has("all") && mode == LaneMode::Paused {
        names.extend(lanes.iter().map(|lane| (&lane.chain, Priority::High, &lane.client)));
    }
    for (chain, priority, client) in names {
        let name = LaneName { chain: chain.clone(), priority, client: client.clone() };
        context.operator().set_lane_mode(&context.session.actor(), name, mode).await?;
    }
    let state = if mode == LaneMode::Paused { "paused" } else { "active" };
    let text = match &lanes[..] {
        [lane] if !context.parameters().has("all") => format!("The lane of {lane} is {state}."),
        _ => format!("The lanes of client {} are {state}.", context.parameters().get("client")),
    };
    Ok(PageReply::flash("lanes", Severity::Good, &text))
}
