//! Renders the inbox page: the received emails, and a button for each fault (simulated failure) of the test providers.
//! It uses the console's style sheet.

use std::sync::Arc;

use base64::{Engine as _, prelude::BASE64_STANDARD};
use maud::{DOCTYPE, Markup, html};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;
use time::macros::format_description;
use url::{Position, Url};
use uuid::Uuid;

use super::{
    FaultSwitch, Inbox,
    inbox::{Mail, MailContent},
    inbox_filter::InboxFilter,
};
use crate::{
    email::{
        eml,
        message::Attachment,
        policy::{Draft, DraftAttachment},
    },
    primitives::plural::counted,
    server::console::preview::{self, Links},
};

pub(super) const STYLE: &str = include_str!("../../server/console/assets/style.css");

/// How many emails the page shows, newest first.
const MAX_SHOWN_EMAILS: usize = 200;

/// The whole page. `sign_in_url` is the link that signs in to the console.
pub(super) fn render(
    inbox: &Inbox,
    filter: &InboxFilter,
    switches: &[Arc<dyn FaultSwitch>],
    sign_in_url: &Url,
) -> Markup {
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
                        a href=(on_this_port(sign_in_url)) { "Console" }
                    }
                }
                main {
                    h1 { "Inbox" }
                    (emails_card(inbox, filter, sign_in_url))
                    h2 #faults { "Faults" }
                    p {
                        "A button makes a test provider fail until you press " code { "none" } ". "
                        "Postrider tries the first provider, then the second. "
                        "Press a button and send an email: the inbox shows which provider got it, "
                        "and its subject leads to every attempt in the console."
                    }
                    div.columns {
                        @for switch in switches { (faults_card(switch.as_ref())) }
                    }
                }
            }
        }
    }
}

fn emails_card(inbox: &Inbox, filter: &InboxFilter, sign_in_url: &Url) -> Markup {
    let mails = inbox.find(|mail| filter.matches(mail));
    let recipient = filter.recipient().filter(|recipient| !recipient.is_empty());
    let query = recipient.map(|recipient| format!("?recipient={}", percent_encoded(recipient))).unwrap_or_default();
    let recipients: u64 = mails.iter().map(|mail| mail.recipients.len() as u64).sum();
    html! {
        section.card {
            div.heading {
                form.buttons method="get" action="/" {
                    label for="recipient" { "Recipient" }
                    input #recipient name="recipient" value=[recipient] placeholder="*@example.org";
                    button { "Filter" }
                    @if recipient.is_some() { a href="/" { "Show all" } }
                }
                @if !mails.is_empty() {
                    form method="post" action={ "/empty" (query) } {
                        button { @if recipient.is_some() { "Delete these emails" } @else { "Empty the inbox" } }
                    }
                }
            }
            p.muted {
                @if recipient.is_some() { "The filter matches " } @else { "The inbox has " }
                (counted(mails.len() as u64, "email", "emails"))
                @if !mails.is_empty() { " for " (counted(recipients, "recipient", "recipients")) }
                ". "
                @if mails.len() > MAX_SHOWN_EMAILS { "The newest " (MAX_SHOWN_EMAILS) " are shown. " }
                a href={ "/inbox" (query) } { "As JSON" }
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
            td data-label="Content" {
                a href={ "/inbox/" (mail.number) "/view" } { "Open" } " · "
                a href={ "/inbox/" (mail.number) } { "As received" }
            }
        }
    }
}

/// The email as its recipient would see it, with links that work; `None` if its content is gone or cannot be read.
pub(super) fn view(mail: &Mail) -> Option<String> {
    let email = match &mail.content {
        MailContent::Mime(bytes) => eml::read(bytes.to_vec()).ok()?,
        MailContent::Json(bytes) => read_json(&serde_json::from_slice(bytes).ok()?),
        MailContent::Dropped => return None,
    };
    let images =
        email.attachments.into_iter().map(|DraftAttachment { filename, content_type, content, content_id }| {
            Attachment { filename, content_type, content, content_id: Some(content_id) }
        });
    let html = if email.html.is_empty() { text_with_links(&email.text).into_string() } else { email.html };
    Some(preview::document(&html, &images.collect::<Vec<_>>(), Links::Enabled))
}

/// Reads the bodies and the files of a request to a gateway.
fn read_json(request: &Value) -> Draft {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let files = request["attachments"].as_array().into_iter().flatten().map(|file| DraftAttachment {
        filename: text(&file["filename"]),
        content_type: text(&file["content_type"]),
        content: BASE64_STANDARD.decode(text(&file["content"])).unwrap_or_default().into(),
        content_id: text(&file["content_id"]),
    });
    Draft {
        text: text(&request["text"]),
        html: text(&request["html"]),
        attachments: files.collect(),
        ..Draft::default()
    }
}

fn text_with_links(text: &str) -> Markup {
    html! {
        pre style="white-space: pre-wrap" {
            @for word in text.split_inclusive(char::is_whitespace) {
                @let url = word.trim_end().trim_start_matches(['<', '(']).trim_end_matches(['>', ')', '.', ',']);
                @match word.split_once(url).filter(|_| preview::is_web_url(url)) {
                    Some((before, after)) => { (before) a href=(url) { (url) } (after) }
                    None => (word),
                }
            }
        }
    }
}

/// The link to an email's message in the console. `None` if Postrider did not send it.
fn message_link(mail: &Mail, sign_in_url: &Url) -> Option<String> {
    let id: Uuid = mail.id().parse().ok()?;
    let mut link = sign_in_url.clone();
    link.query_pairs_mut().append_pair("next", &format!("message?id={id}"));
    Some(on_this_port(&link).to_owned())
}

/// Reduces a link to the console to its path and query. The browser then requests it from the inbox's server, which
/// forwards the request to the console.
fn on_this_port(link: &Url) -> &str {
    &link[Position::BeforePath..]
}

fn faults_card(switch: &dyn FaultSwitch) -> Markup {
    let (name, current) = (switch.name(), switch.current());
    // A script may have set a fault that has no button.
    let has_button = switch.button_faults().iter().any(|(fault, _)| *fault == current);
    let unlisted = (!has_button).then_some((current.as_str(), "A script has set this fault."));
    let mut buttons: Vec<(&str, &str)> = switch.button_faults().to_vec();
    buttons.extend(unlisted);
    html! {
        section.card {
            h2 {
                "Faults of " (name) " "
                @if current == "none" { span.badge.good { "works" } } @else { span.badge.bad { (current) } }
            }
            p.muted { "Listens at " (switch.url()) }
            dl {
                @for (fault, explanation) in buttons {
                    @let action = format!("/faults/{}/{}#faults", percent_encoded(name), percent_encoded(fault));
                    dt { form method="post" action=(action) { button aria-pressed=(fault == current) { (fault) } } }
                    dd { (explanation) }
                }
            }
        }
    }
}

fn percent_encoded(text: &str) -> String {
    utf8_percent_encode(text, NON_ALPHANUMERIC).to_string()
}
