//! One message: its status, its history and its recipients. `content.rs` shows the email itself.

use maud::{Markup, html};

use super::content;
use crate::{
    console::{
        error::PageError,
        format::{self, Severity, dl_item},
        headers,
        layout::{Page, Reply},
        parameters::link,
        request::PageContext,
        session::Access,
    },
    delivery::{DeliveryEvent, DeliveryEventKind, OutcomeClass, RecipientState, RecordedEvent, Skip, Status},
    message::EmailAddress,
    status::{self, HistoryItem, Recipient},
    store::{HistoryEntry, HistoryKind, MessageStatus},
};

pub async fn show(context: &PageContext) -> Result<Reply, PageError> {
    let message = context.operator().message(content::message_id(context)?).await?;
    let (id, status, addressees) = (message.id, message.status, status::recipients(&message));
    let waiting_for = context.operator().statuses.waiting_for(&message, context.now);
    // The content can be large, so the script does not update it.
    let is_update = headers::is_live_update(&context.input.headers);
    let content = if is_update { Markup::default() } else { content::section(context, id).await };
    let body = html! {
        div #state .stack data-live {
            div.heading {
                div.buttons { h1 { "Message" } (format::state(Some(status), None)) (not_reached(&addressees)) }
                (actions(context, &id.to_string(), status))
            }
            @if let Some(waiting_for) = &waiting_for {
                p.notice.(Severity::of(status).class()) {
                    strong { "Waiting for: " } (format::plain_times(context.hide_if_address(waiting_for)))
                }
            }
            div.columns {
                section.card { h2 { "History" } (history(context, &message)) }
                section.card { h2 { "Details" } (details(context, &message)) }
            }
            section.card { h2 { "Recipients" } (recipients(context, &addressees)) }
        }
        (content)
    };
    Ok(Page::live("Message", body).into())
}

/// A badge for rejected and bounced recipients, since a message counts as sent once one recipient is accepted.
fn not_reached(recipients: &[Recipient<'_>]) -> Markup {
    let is_not_reached = |recipient: &&Recipient<'_>| {
        recipient.state == RecipientState::Rejected
            || recipient.delivery.is_some_and(|event| event.kind == DeliveryEventKind::Bounced)
    };
    match recipients.iter().filter(is_not_reached).count() {
        0 => Markup::default(),
        count => Severity::Bad.badge(&format!("{} not reached", format::count(count as u64, "recipient"))),
    }
}

fn actions(context: &PageContext, id: &str, status: Status) -> Markup {
    let include_unknown = if status == Status::FailedOutcomeUnknown { "1" } else { "" };
    html! {
        @if context.may(Access::Operate) && !status.is_finished() {
            div.buttons {
                @if status.is_failed() {
                    a.button href=(link("retry", &[("id", id), ("include_unknown", include_unknown)])) { "Retry…" }
                }
                @if status != Status::FailedOutcomeUnknown {
                    a.button href=(link("cancel", &[("id", id)])) { "Cancel…" }
                }
            }
        }
    }
}

fn details(context: &PageContext, message: &MessageStatus) -> Markup {
    let (id, client) = (message.id.to_string(), message.client.as_str());
    let times = [
        ("Accepted", Some(message.accepted_at)),
        ("Next attempt", message.due_at.filter(|_| message.status.is_queued())),
        ("Finished", message.finished_at),
    ];
    html! {
        dl {
            dt { "ID" } dd { code { (id) } }
            dt { "Client" } dd { a href=(link("messages", &[("client", client)])) { (client) } }
            (dl_item("Chain", &message.chain))
            @for (name, time) in times {
                @if let Some(time) = time {
                    dt { (name) } dd { (format::time_and_age(time, context.now)) }
                }
            }
            (dl_item("Rounds", &message.rounds.to_string()))
            (dl_item("Correlation ID", context.hide_if_address(&message.correlation_id)))
            (dl_item("Document type", context.hide_if_address(message.document_type.as_deref().unwrap_or_default())))
        }
        p { a href=(link("audit", &[("message", &id)])) { "This message in the audit log" } }
    }
}

fn history(context: &PageContext, message: &MessageStatus) -> Markup {
    html! {
        ol.timeline {
            li.neutral {
                strong { "Accepted by Postrider" }
                small { (format::time(message.accepted_at)) }
            }
            @for item in status::history(message.events.clone(), message.delivery_events.clone()) {
                @match item {
                    HistoryItem::Entry(each) => { (skipped(context, &each.skipped)) (entry(context, &each)) }
                    HistoryItem::Delivery(each) => (reported(context, &each)),
                }
            }
            (skipped(context, &message.skipped))
        }
    }
}

fn skipped(context: &PageContext, providers: &[Skip]) -> Markup {
    html! {
        @for skip in providers {
            li.neutral {
                strong { (skip.provider) ": Skipped" }
                p {
                    (format::capitalized(context.hide_if_address(&skip.reason)))
                    @if let Some(until) = skip.until.time() { " until " (format::time(until)) }
                    @if let Some(cause) = &skip.cause { " (" (context.hide_if_address(&cause.to_string())) ")" }
                }
            }
        }
    }
}

fn entry(context: &PageContext, entry: &HistoryEntry) -> Markup {
    let (severity, headline) = headline(entry);
    let [code, detail, id_at_provider] =
        [&entry.code, &entry.detail, &entry.provider_message_id].map(|text| text.as_deref().unwrap_or_default());
    html! {
        li.(severity.class()) {
            strong { @if let Some(provider) = &entry.provider { (provider) ": " } (headline) }
            p { (answer(context, code, detail)) }
            small {
                (format::time(entry.at))
                @if let Some(round @ 1..) = entry.round { " · round " (round) }
                @if let Some(duration) = entry.duration { " · took " (format::duration(duration)) }
            }
            @if !id_at_provider.is_empty() {
                small { "ID at the provider: " (context.hide_from_monitor(id_at_provider)) }
            }
        }
    }
}

fn headline(entry: &HistoryEntry) -> (Severity, String) {
    let outcome = format::label(entry.class.map_or("UNSPECIFIED", OutcomeClass::as_str));
    let severity = match entry.class {
        Some(OutcomeClass::Accepted) => Severity::Good,
        Some(OutcomeClass::RecipientRejected | OutcomeClass::MessageRejected) => Severity::Bad,
        _ => Severity::Warning,
    };
    match entry.kind {
        HistoryKind::Attempt => (severity, outcome),
        HistoryKind::LateOutcome => (severity, format!("{outcome} (late outcome)")),
        HistoryKind::Takeover if entry.class == Some(OutcomeClass::OutcomeUnknown) => {
            (severity, format!("{outcome}; taken over from a dispatcher whose lease had expired"))
        }
        HistoryKind::Takeover => (severity, "Taken over from a dispatcher whose lease had expired".to_owned()),
        HistoryKind::Retried => (Severity::Neutral, "Retried by an operator".to_owned()),
        HistoryKind::GaveUp => (Severity::Bad, "Given up".to_owned()),
        kind => (Severity::Neutral, format::label(kind.as_str())),
    }
}

fn reported(context: &PageContext, RecordedEvent { event, received_at, .. }: &RecordedEvent) -> Markup {
    let (severity, headline) = delivery_event(event);
    html! {
        li.(severity.class()) {
            strong { (event.provider) ": " (headline) }
            p { (context.hide_from_monitor(event.recipient.as_ref().map_or("", EmailAddress::as_str))) }
            p { (answer(context, &event.code, &event.detail)) }
            small { (format::time(*received_at)) }
        }
    }
}

fn delivery_event(event: &DeliveryEvent) -> (Severity, String) {
    let kind = format::label(event.kind.as_str());
    match event.kind {
        DeliveryEventKind::Delivered => (Severity::Good, kind),
        DeliveryEventKind::Bounced => {
            let reason = format::label(event.bounce.map_or("UNSPECIFIED", |bounce| bounce.reason.as_str()));
            (Severity::Bad, format!("{kind} ({})", reason.to_lowercase()))
        }
        _ => (Severity::Warning, kind),
    }
}

/// A provider's code and text.
fn answer(context: &PageContext, code: &str, detail: &str) -> Markup {
    html! {
        @if !code.is_empty() { span.muted { (context.hide_if_address(code)) } " " }
        (context.hide_from_monitor(detail))
    }
}

fn recipients(context: &PageContext, recipients: &[Recipient<'_>]) -> Markup {
    let state = |recipient: &Recipient<'_>| match recipient.state {
        RecipientState::Accepted => Severity::Good.badge("Accepted"),
        RecipientState::Rejected => Severity::Bad.badge("Rejected"),
        RecipientState::Open => Severity::Neutral.badge("Open"),
    };
    html! {
        table.rows {
            thead { tr { th { "Address" } th { "State" } th { "Provider" } th { "Answer" } th { "Delivery" } } }
            tbody {
                @for recipient in recipients {
                    tr {
                        td data-label="Address" { (context.hide_from_monitor(recipient.address.as_str())) }
                        td data-label="State" { (state(recipient)) }
                        td data-label="Provider" { @if let Some(provider) = recipient.provider { (provider) } }
                        td data-label="Answer" {
                            @if let Some(last) = recipient.verdict { (answer(context, &last.code, &last.detail)) }
                        }
                        td data-label="Delivery" {
                            @if let Some((severity, text)) = recipient.delivery.map(delivery_event) {
                                (severity.badge(&text))
                            }
                        }
                    }
                }
            }
        }
    }
}
