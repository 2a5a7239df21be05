//! Renders the inbox page: the received emails, and a button for each fault (simulated failure) of the test providers.
//! It uses the console's style sheet.

use std::sync::Arc;

use maud::{DOCTYPE, Markup, html};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use time::macros::format_description;
use url::Url;
use uuid::Uuid;

use super::{FaultSwitch, Inbox, inbox::Mail};
use crate::plural::counted;

pub(super) const STYLE: &str = include_str!("../console/assets/style.css");

/// How many emails the page shows, newest first.
const MAX_SHOWN_EMAILS: usize = 200;

/// The whole page. `sign_in_url` is the link that signs in to the console.
pub(super) fn render(inbox: &Inbox, switches: &[Arc<dyn FaultSwitch>], sign_in_url: &Url) -> Markup {
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { "Inbox · Postrider sandbox" }
                link rel="stylesheet" href="/style.css";
            }
            body {
                header.top {
                    a.brand href="/" { "Postrider sandbox" }
                    nav aria-label="Pages" {
                        a href="/" aria-current="page" { "Inbox" }
                        a href="#faults" { "Faults" }
                        a href=(sign_in_url) { "Console" }
                    }
                }
                main {
                    h1 { "Inbox" }
                    (emails_card(inbox, sign_in_url))
                    div #faults .stack {
                        @for switch in switches { (faults_card(switch.as_ref())) }
                    }
                }
            }
        }
    }
}

fn emails_card(inbox: &Inbox, sign_in_url: &Url) -> Markup {
    let (counts, mails) = (inbox.counts(), inbox.all());
    html! {
        section.card {
            p.muted {
                "The test providers received " (counted(counts.mails, "email", "emails"))
                " for " (counted(counts.recipients, "recipient", "recipients"))
                @if counts.duplicates > 0 { ", and recognized " (counted(counts.duplicates, "duplicate", "duplicates")) }
                ". "
                @if mails.len() > MAX_SHOWN_EMAILS { "The newest " (MAX_SHOWN_EMAILS) " are shown. " }
                a href="/inbox" { "As JSON" }
            }
            @if !mails.is_empty() {
                table.rows {
                    thead {
                        tr {
                            th { "Subject" } th { "To" } th { "Provider" } th { "Time (UTC)" }
                            th.number { "Duplicates" } th { "Content" }
                        }
                    }
                    tbody {
                        @for mail in mails.iter().rev().take(MAX_SHOWN_EMAILS) { (row(mail, sign_in_url)) }
                    }
                }
            }
        }
    }
}

fn row(mail: &Mail, sign_in_url: &Url) -> Markup {
    let subject = if mail.subject.trim().is_empty() { "(no subject)" } else { &mail.subject };
    let received = mail.received_at.format(format_description!("[year]-[month]-[day] [hour]:[minute]:[second]"));
    html! {
        tr {
            td data-label="Subject" {
                @if let Some(link) = message_link(mail, sign_in_url) { a href=(link) { (subject) } } @else { (subject) }
            }
            td data-label="To" { (mail.recipients.join(", ")) }
            td data-label="Provider" { (&*mail.provider) }
            td data-label="Time (UTC)" { (received.unwrap_or_default()) }
            td.number data-label="Duplicates" { (mail.duplicates) }
            td data-label="Content" { a href={ "/inbox/" (mail.number) } { "As received" } }
        }
    }
}

/// The link to an email's message in the console. `None` if Postrider did not send it.
fn message_link(mail: &Mail, sign_in_url: &Url) -> Option<Url> {
    let id: Uuid = mail.id().parse().ok()?;
    let mut link = sign_in_url.clone();
    link.query_pairs_mut().append_pair("next", &format!("message?id={id}"));
    Some(link)
}

fn faults_card(switch: &dyn FaultSwitch) -> Markup {
    let (name, current) = (switch.name(), switch.current());
    // A script may have set a fault that has no button.
    let unlisted = Some(current.as_str()).filter(|current| !switch.button_faults().contains(current));
    html! {
        section.card {
            h2 {
                "Faults of " (name) " "
                @if current == "none" { span.badge.good { "works" } } @else { span.badge.bad { (current) } }
            }
            p.muted { "Listens at " (switch.url()) }
            div.buttons {
                @for fault in switch.button_faults().iter().copied().chain(unlisted) {
                    form method="post" action={ "/faults/" (path_segment(name)) "/" (path_segment(fault)) "#faults" } {
                        button aria-pressed=(fault == current) { (fault) }
                    }
                }
            }
        }
    }
}

fn path_segment(text: &str) -> String {
    utf8_percent_encode(text, NON_ALPHANUMERIC).to_string()
}
