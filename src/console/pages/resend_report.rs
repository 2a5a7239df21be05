//! Renders who gets a copy in a bulk resend, and who is skipped, with the step to take for each.

use std::collections::HashMap;

use maud::{Html, html};
use postrider_email::message::MessageId;
use postrider_operations::operator::{
    BulkResendPage, MAX_LISTED_RECIPIENTS, ResendStep, ResentRecipient, SkippedRecipient,
};
use postrider_store::Summary;

use super::{address_link::link_to, message_list};
use crate::{error::PageError, format, parameters::link, request::PageContext};

type Summaries = HashMap<MessageId, Summary>;

pub(super) async fn tables(context: &PageContext, plan: &BulkResendPage) -> Result<Html, PageError> {
    let ids = Vec::from_iter(plan.resent.iter().map(|to| to.id).chain(plan.skipped.iter().map(|to| to.id)));
    let summaries = context.outbox().summaries(&ids).await?;
    Ok(
        html! { (resent(&plan.resent, &summaries)) @if !plan.skipped.is_empty() { (skipped(&plan.skipped, &summaries)) } },
    )
}

fn subject(id: MessageId, summaries: &Summaries) -> Html {
    message_list::subject(&id.to_string(), summaries.get(&id).and_then(|summary| summary.subject.as_deref()))
}

fn resent(recipients: &[ResentRecipient], summaries: &Summaries) -> Html {
    html! {
        @if !recipients.is_empty() {
            h2 { "Will be sent" }
            table #resent .rows {
                thead { tr { th { "Subject" } th { "To" } } }
                tbody {
                    @for recipient in recipients {
                        tr {
                            td data-label="Subject" { (subject(recipient.id, summaries)) }
                            td data-label="To" {
                                (link_to(recipient.address.as_str()))
                                @if let Some(provider) = &recipient.not_through { ", not through " (provider) }
                                (later_email(recipient.later_email))
                            }
                        }
                    }
                }
            }
            (limit_note(recipients.len()))
        }
    }
}

fn skipped(recipients: &[SkippedRecipient], summaries: &Summaries) -> Html {
    html! {
        h2 { "Skipped" }
        table #skipped .rows {
            thead { tr { th { "Email" } th { "Reason" } th { "What to do" } } }
            tbody {
                @for recipient in recipients {
                    tr {
                        td data-label="Email" {
                            (subject(recipient.id, summaries)) " " (link_to(recipient.address.as_str()))
                        }
                        td data-label="Reason" {
                            (format::capitalized(&recipient.reason)) "." (later_email(recipient.later_email))
                        }
                        td data-label="What to do" { (step(recipient)) }
                    }
                }
            }
        }
        (limit_note(recipients.len()))
    }
}

fn later_email(id: Option<MessageId>) -> Html {
    html! {
        @if let Some(id) = id {
            div { strong { "A later email with this subject was delivered: " } (format::message_link(&id.to_string())) }
        }
    }
}

fn step(recipient: &SkippedRecipient) -> Html {
    let id = recipient.id.to_string();
    let resend = link("resend", &[("id", &id), ("recipient", recipient.address.as_str())]);

    let (url, text) = match recipient.step {
        ResendStep::Resend => (resend, "Send it anyway, or to another address…"),
        ResendStep::UnsuppressAndResend => (resend, "Correct the address, or remove its suppression…"),
        ResendStep::Retry => (link("retry", &[("id", &id)]), "Retry it…"),
        ResendStep::UnsuppressAndRetry => {
            (link("remove-and-retry", &[("id", &id)]), "Remove the suppression and retry it…")
        }
        ResendStep::Cancel => (link("cancel", &[("id", &id)]), "Cancel it, if the copy takes its place…"),
        ResendStep::ReadHistory => (link("message", &[("id", &id)]), "See its history"),
        ResendStep::ResendLater => return html! { "Reload this page once that has changed." },
        ResendStep::AskApplication => return html! { "Have the application send another email." },
    };
    html! { a href=(url) { (text) } }
}

fn limit_note(listed: usize) -> Html {
    html! {
        @if listed == MAX_LISTED_RECIPIENTS {
            p.muted { "These are the newest " (listed) ". Narrow the filter to see any others." }
        }
    }
}
