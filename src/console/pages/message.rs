//! The page of one message: its result, history and recipients. `content.rs` shows the email itself.

use maud::{Html, html};
use postrider_email::{
    delivery::{
        CancelCause, DeliveryEvent, EventCause, OutcomeClass, ProviderName, RecordedEvent, Skip, Status,
        text_after_code,
    },
    message::{ERASED_ADDRESS, EmailAddress},
};
use postrider_operations::{
    operator::MessageContent,
    status::{self, Banner, Copies, DecidingCopy, EmailResult, Fate, Headline, HistoryItem, MessageResult, Recipient},
};
use postrider_store::{Acceptance, HistoryEntry, HistoryKind, MessageStatus};

use super::{content, copies::destination, suppressed};
use crate::{
    error::PageError,
    format::{self, Severity, dl_item},
    headers,
    layout::{Page, PageReply},
    parameters::link,
    request::PageContext,
    session::Access,
};

pub(crate) async fn show(context: &PageContext) -> Result<PageReply, PageError> {
    let message = context.operator().message(content::message_id(context)?).await?;
    let acceptance = context.operator().acceptance(&message).await?;
    let id = message.id.to_string();
    let addressees = status::recipients(&message);
    let family = context.operator().statuses.copies(&[&message]).await?;
    let result = family.result(&message);
    let copies = context.operator().statuses.copies_of(&message, &family).await?;
    let suppressed = suppressed::notice(context, &message).await?;
    // A live update (the page's automatic refresh) does not read the content, so it skips the title and the email: the
    // content can be large, and each read is audited.
    let is_live_update = headers::is_live_update(&context.input.headers);
    let content = if is_live_update { None } else { Some(content::read(context, message.id).await) };
    let may_be_copied = match &content {
        Some(Ok(content)) => !content.message.sensitive,
        Some(Err(PageError::NotFound(_))) => false,
        // After another error, or in a live update, we do not know whether the message can be sent again, so we render
        // the button "Send again…". A live update only changes elements that the page already has, so it cannot add the
        // button by mistake.
        _ => true,
    };
    let body = html! {
        div.heading {
            (title(context, content.as_ref().and_then(|read| read.as_ref().ok()), &addressees))
            div.buttons {
                @if may_be_copied { div #resend .buttons data-live { (resend_link(context, &id, message.status)) } }
                div #actions .buttons data-live { (all_actions(context, &message, &family, &copies)) }
            }
        }
        div #state .stack data-live {
            (banner(context, &message, &result)) (suppressed)
        }
        // The heading, the banner and the history say everything about a single recipient.
        @if addressees.len() > 1 {
            section #recipients .card data-live { h2 { "Recipients" } (recipients(context, &message, &result)) }
        }
        div.message {
            section #history .card data-live { h2 { "History" } (history(context, &message, &family, &copies)) }
            @if let Some(content) = &content { (content::section(context, &id, content)) }
            section #details .card data-live { h2 { "Details" } (details(context, &message, &acceptance)) }
        }
    };
    // Keep the content's memory reserved until the response is sent.
    let memory = content.and_then(Result::ok).map(|content| content.memory);
    // The browser title has neither the subject nor an address: browsers keep titles in their history, where Postrider
    // cannot erase them.
    Ok(PageReply::from(Page::live(&format!("Message {}", format::short_id(&id)), body)).with_memory(memory))
}

/// The page heading: the subject and the first recipient, if they are stored and the user may see them.
fn title(context: &PageContext, content: Option<&MessageContent>, recipients: &[Recipient<'_>]) -> Html {
    let subject = content.map(|content| content.message.email.subject.trim());
    html! {
        h1 {
            @match subject { None => "Message", Some("") => "(no subject)", Some(subject) => { bdi { (subject) } } }
            @if let Some(first) = recipients.first().filter(|_| context.may(Access::Inspect)) {
                " " small {
                    "to " (address(context, first.address))
                    @if recipients.len() > 1 { " and " (format::number(recipients.len() as u64 - 1)) " more" }
                }
            }
        }
    }
}

/// Renders an address as a link to its page. Users with only the scope `monitor` do not see the address.
fn address(context: &PageContext, address: &EmailAddress) -> Html {
    let address = address.as_str();
    html! {
        @if context.may(Access::Inspect) && address != ERASED_ADDRESS {
            a href=(link("address", &[("address", address)])) { (address) }
        } @else {
            (context.hide_from_monitor(address))
        }
    }
}

/// Says what the caller is told, and why. While the message is not finished, it also says what Postrider is doing.
fn banner(context: &PageContext, message: &MessageStatus, result: &MessageResult) -> Html {
    let headline = Headline::of(message, result).disclosed(context.disclosure());
    let banner = context.operator().statuses.banner(message, context.now);
    let may_be_sent = !message.history().unconfirmed().is_empty();
    let text = match headline.result {
        // A banner has the answers of all providers, and the reason only that of the last attempt.
        _ if !headline.reason.is_empty() && banner.is_none() => format::capitalized(&headline.why()),
        EmailResult::Pending if may_be_sent => "The email may have been sent already".to_owned(),
        EmailResult::Pending => "The email has yet to be sent".to_owned(),
        EmailResult::Sent => "A provider has accepted the email, and has not reported its delivery".to_owned(),
        EmailResult::Delivered => "The email has arrived".to_owned(),
        EmailResult::NotArrived => "The email has not arrived".to_owned(),
        EmailResult::Unknown => "It is unknown whether the email has arrived".to_owned(),
    };
    html! {
        p #result .notice.(Severity::for_result(headline.result, headline.reason).class()) {
            (format::result_badge(headline.result, headline.reason)) " " (text) "."
            @if let Some(Banner { effect, action, .. }) = &banner {
                br; (context.hide_if_address(effect)) " " (action)
            } @else if !message.status.is_finished() {
                @let activity = context.operator().statuses.summary(message, result, context.now, context.disclosure());
                br; (format::with_times(context.hide_if_address(&activity)))
            }
            @for copy in result.deciding_copies() { br; (deciding_copy(context, copy)) }
            @if let Some(first) = message.copy_of { br; "A copy of " (format::message_link(&first.to_string())) "." }
        }
        @if let Some(banner) = &banner {
            details.replies {
                summary { "Replies and times" }
                @for (cause, reply) in &banner.details {
                    p {
                        (format::with_times(context.hide_if_address(cause))) "."
                        @if !reply.is_empty() { " Reply: " (context.hide_from_monitor(reply)) }
                    }
                }
            }
        }
    }
}

fn deciding_copy(context: &PageContext, copy: &DecidingCopy) -> Html {
    html! { "Sent again as " (format::message_link(&copy.id.to_string())) " to " (address(context, &copy.address)) "." }
}

fn resend_link(context: &PageContext, id: &str, status: Status) -> Html {
    html! {
        @if context.may(Access::Support) && !status.is_queued() {
            a.button href=(link("resend", &[("id", id)])) { "Send again…" }
        }
    }
}

/// A copy that leaves the result unknown has buttons of its own, since only an action on that copy settles it.
fn all_actions(context: &PageContext, message: &MessageStatus, family: &Copies, copies: &[MessageStatus]) -> Html {
    let result = family.result(message);
    let is_uncertain = |copy: &&MessageStatus| {
        result.result == EmailResult::Unknown && result.deciding_copies().any(|deciding| deciding.id == copy.id)
    };
    html! {
        (actions(context, message, &result, ""))
        @if let Some(copy) = copies.iter().find(is_uncertain) {
            (actions(context, copy, &Copies::default().result(copy), " the copy"))
        }
    }
}

/// `object` follows the verb of each button.
fn actions(context: &PageContext, message: &MessageStatus, result: &MessageResult, object: &str) -> Html {
    let id = &message.id.to_string();
    let status = message.status;
    let include_unknown = if status == Status::FailedOutcomeUnknown { "1" } else { "" };
    html! {
        @if context.may(Access::Support) && !status.is_finished() {
            @if status.is_failed() && !message.forbids_retry && !status::is_resolved_failure(message, result) {
                @let url = link("retry", &[("id", id), ("include_unknown", include_unknown)]);
                a.button href=(url) { "Retry" (object) "…" }
            }
        }
        @if context.may(Access::Operate) {
            @if message.is_restored { a.button href=(link("release", &[("id", id)])) { "Release" (object) "…" } }
            @if !status::confirmable_recipients(message).is_empty() {
                a.button href=(link("confirm", &[("id", id)])) { "Confirm" (object) " as sent…" }
            }
            @if !status.is_finished() || result.awaits_copy(message) {
                a.button href=(link("cancel", &[("id", id)])) { "Cancel" (object) "…" }
            }
        }
    }
}

fn details(context: &PageContext, message: &MessageStatus, acceptance: &Acceptance) -> Html {
    let id = message.id.to_string();
    let client = message.client.as_str();
    let key = acceptance.idempotency_key.as_deref().unwrap_or_default();
    // The due time of a message that is being sent is the end of its lease.
    let is_waiting = message.status.is_queued() && message.status != Status::InProcess;
    let times = [
        ("Accepted", Some(message.accepted_at)),
        ("Next attempt", message.due_at.filter(|at| is_waiting && *at > context.now)),
        ("Finished", message.finished_at),
    ];
    html! {
        dl {
            dt { "ID" } dd { code { (id) } }
            dt { "Client" } dd { a href=(link("messages", &[("client", client)])) { (client) } }
            (dl_item("Submitted by", if acceptance.is_submitted { "SMTP" } else { "" }))
            (dl_item("Priority", &format::label(acceptance.priority.as_str())))
            (dl_item("Chain", &message.chain))
            @for (name, time) in times {
                @if let Some(time) = time {
                    dt { (name) } dd { (format::time_and_age(time, context.now)) }
                }
            }
            @if message.rounds > 0 { (dl_item("Rounds used", &message.rounds.to_string())) }
            (dl_item("Idempotency key", context.hide_from_monitor(key)))
            (dl_item("Correlation ID", context.hide_if_address(&message.correlation_id)))
            (dl_item("Document type", context.hide_if_address(message.document_type.as_deref().unwrap_or_default())))
        }
        p { a href=(link("audit", &[("message", &id)])) { "This message in the audit log" } }
    }
}

fn history(context: &PageContext, message: &MessageStatus, family: &Copies, copies: &[MessageStatus]) -> Html {
    let mut copies = copies.iter().peekable();
    html! {
        ol.timeline {
            li.neutral {
                strong { "Accepted by Postrider" }
                @if let Some(first) = message.copy_of {
                    p {
                        @if family.is_extra(message.id) { "An extra copy of " } @else { "A copy of " }
                        (format::message_link(&first.to_string()))
                    }
                }
                small { (format::time(message.accepted_at)) }
            }
            @for item in status::history(message.events.clone(), message.delivery_events.clone()) {
                @while let Some(copy) = copies.next_if(|copy| copy.accepted_at <= item.time()) {
                    (copy_entry(context, copy, family))
                }
                @match item {
                    HistoryItem::Entry(item) => {
                        (skipped(context, &item.skipped, item.provider.as_ref())) (entry(context, &item))
                    }
                    HistoryItem::Delivery(item) => (delivery_entry(context, &item)),
                }
            }
            (skipped(context, &message.skipped, None))
            @for copy in copies { (copy_entry(context, copy, family)) }
        }
    }
}

fn copy_entry(context: &PageContext, copy: &MessageStatus, family: &Copies) -> Html {
    html! {
        li.neutral {
            strong { "Sent again " (destination(context, copy, family)) }
            @for confirmed in copy.events.iter().filter(|entry| entry.is_confirmation()) {
                @let detail = confirmed.detail.as_deref().unwrap_or_default();
                p { "Confirmed at " (format::time(confirmed.at)) ": " (answer(context, "", detail)) }
            }
            small { (format::time(copy.accepted_at)) }
        }
    }
}

/// `tried` is the provider of the attempt that followed. A skip of that provider is only a note, as for a trial.
fn skipped(context: &PageContext, providers: &[Skip], tried: Option<&ProviderName>) -> Html {
    html! {
        @for skip in providers {
            li.neutral {
                strong { (skip.provider) @if tried == Some(&skip.provider) { ": Note" } @else { ": Skipped" } }
                p {
                    (format::with_times(&format::capitalized(context.hide_if_address(&skip.reason.to_string()))))
                    @if let Some(until) = skip.until.time() { " until " (format::time(until)) }
                    @if let Some(cause) = &skip.cause { " (" (context.hide_if_address(&cause.to_string())) ")" }
                }
            }
        }
    }
}

fn entry(context: &PageContext, entry: &HistoryEntry) -> Html {
    let (severity, headline) = entry_headline(entry);
    let [code, detail, id_at_provider] =
        [&entry.code, &entry.detail, &entry.provider_message_id].map(|text| text.as_deref().unwrap_or_default());
    // A confirmation is stored like an attempt, but has no reply and takes no time.
    let code = if entry.is_confirmation() { "" } else { code };
    let duration = entry.duration.filter(|_| !entry.is_confirmation());
    html! {
        li.(severity.class()) {
            strong { @if let Some(provider) = &entry.provider { (provider) ": " } (headline) }
            p { (answer(context, code, detail)) }
            small {
                (format::time(entry.at))
                @if let Some(round @ 1..) = entry.round { " · round " (round) }
                @if let Some(duration) = duration { " · took " (format::duration(duration)) }
            }
            @if !id_at_provider.is_empty() {
                small { "ID at the provider: " (context.hide_from_monitor(id_at_provider)) }
            }
        }
    }
}

fn entry_headline(entry: &HistoryEntry) -> (Severity, String) {
    let outcome = format::label(entry.class.map_or("UNSPECIFIED", OutcomeClass::as_str));
    let severity = match entry.class {
        Some(OutcomeClass::Accepted) => Severity::Good,
        Some(OutcomeClass::RecipientRejected | OutcomeClass::MessageRejected) => Severity::Bad,
        _ => Severity::Warning,
    };
    match entry.kind {
        HistoryKind::Attempt => (severity, outcome),
        HistoryKind::LateOutcome if entry.provider.is_none() => (severity, "Confirmed as sent".to_owned()),
        HistoryKind::Reclaim if entry.is_restore() => (severity, format!("{outcome}; the database was restored")),
        HistoryKind::LateOutcome => (severity, format!("{outcome} (late outcome)")),
        HistoryKind::Reclaim if entry.class == Some(OutcomeClass::OutcomeUnknown) => {
            (severity, format!("{outcome}; reclaimed from a dispatcher whose lease had expired"))
        }
        HistoryKind::Reclaim => (severity, "Reclaimed from a dispatcher whose lease had expired".to_owned()),
        HistoryKind::Retried => (Severity::Neutral, "Retried by an operator".to_owned()),
        HistoryKind::Canceled if entry.cancel_cause == Some(CancelCause::Application) => {
            (Severity::Neutral, "Canceled by its application".to_owned())
        }
        HistoryKind::GaveUp => (Severity::Bad, "Given up".to_owned()),
        kind => (Severity::Neutral, format::label(kind.as_str())),
    }
}

fn delivery_entry(context: &PageContext, RecordedEvent { event, received_at, .. }: &RecordedEvent) -> Html {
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

/// The severity and the headline of a delivery event.
fn delivery_event(event: &DeliveryEvent) -> (Severity, String) {
    let reason = event.bounce.map(|bounce| format!(" ({})", format::label(bounce.reason.as_str()).to_lowercase()));
    let cause = match event.cause {
        Some(EventCause::Ip) => " because of the provider's IP address",
        Some(EventCause::Authentication) => " because of SPF, DKIM or DMARC",
        Some(EventCause::Account) => " because of the account at the provider",
        None => "",
    };
    let severity = Severity::for_fate(Fate::of_event(event.kind));
    (severity, format::label(event.kind.as_str()) + &reason.unwrap_or_default() + cause)
}

/// Renders the code and the text of a provider's reply.
pub(super) fn answer(context: &PageContext, code: &str, detail: &str) -> Html {
    html! {
        @if !code.is_empty() { span.muted { (context.hide_if_address(code)) } " " }
        (context.hide_from_monitor(text_after_code(code, detail)))
    }
}

fn recipients(context: &PageContext, message: &MessageStatus, result: &MessageResult) -> Html {
    let rows = message.recipients.iter().zip(&result.recipients).zip(status::recipient_fates(message));
    html! {
        table.rows {
            thead { tr { th { "Address" } th { "Result" } th { "Provider" } th { "Reason" } } }
            tbody {
                @for ((recipient, overall), own) in rows {
                    tr {
                        td data-label="Address" { (address(context, recipient)) }
                        td data-label="Result" { (format::result_badge(overall.result, overall.reason)) }
                        td data-label="Provider" { @if let (Some(provider), None) = (&own.provider, &overall.copy) { (provider) } }
                        td data-label="Reason" {
                            (format::capitalized(overall.reason)) " "
                            @if let Some(copy) = &overall.copy {
                                small { (deciding_copy(context, copy)) }
                            } @else if !overall.reason.is_empty() {
                                small { (answer(context, &own.code, &own.detail)) }
                            }
                        }
                    }
                }
            }
        }
    }
}
