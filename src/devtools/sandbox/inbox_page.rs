//! Renders the inbox page, and the page with a button for each fault (simulated failure) of the test providers. They
//! use the console's style sheet, and its script that keeps the parts marked with `data-live` current.

use std::sync::Arc;

use maud::{DOCTYPE, Html, html};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use postrider_console::format::Severity;
use postrider_monitoring::wording::capitalized;
use postrider_operations::providers::ProviderSummary;
use postrider_primitives::{plural::counted, rfc3339};
use time::{OffsetDateTime, macros::format_description};
use url::{Position, Url};

use super::{
    Choice, FaultSwitch,
    inbox_entry::Entry,
    inbox_filter::InboxFilter,
    inbox_service::{InboxService, MAX_ENTRIES},
    inbox_view,
};

pub(super) const STYLE: &str = concat!(include_str!("../../console/assets/style.css"), include_str!("inbox_page.css"));

pub(super) const SCRIPT: &str =
    concat!(include_str!("../../console/assets/times.js"), include_str!("../../console/assets/script.js"));

pub(super) const ICON: &str = include_str!("../../console/assets/icon.svg");

/// What the inbox page shows.
pub(super) struct InboxPage<'a> {
    pub entries: Vec<Entry<'a>>,
    /// How many emails of the inbox match the filter.
    pub received: usize,
    /// The key of the email to show. Without one, the newest is shown.
    pub selected: Option<String>,
    pub filter: &'a InboxFilter,
    pub switches: &'a [Arc<dyn FaultSwitch>],
    pub providers: &'a [ProviderSummary],
    pub service: Option<&'a InboxService>,
    /// Why Postrider's states and histories could not be read.
    pub error: Option<String>,
    /// The link that signs in to the console.
    pub sign_in_url: &'a Url,
}

/// The filter as a query string.
pub(super) fn query_of(filter: &InboxFilter) -> String {
    let recipient = filter.recipient().filter(|recipient| !recipient.is_empty());
    recipient.map(|recipient| format!("?recipient={}", percent_encoded(recipient))).unwrap_or_default()
}

impl InboxPage<'_> {
    pub(super) fn render(&self) -> Html {
        let is_selected = |entry: &Entry<'_>| entry.keys().any(|key| Some(key) == self.selected);
        let selected = self.entries.iter().position(is_selected).unwrap_or(0);
        let first = self.switches.first().map(|switch| switch.name());
        let body = html! {
            h1.visually-hidden { "Inbox" }
            p #outdated .notice.bad role="alert" hidden {}
            div #controls .controls data-live {
                form.card.sample method="post" action={ "sample" (self.query()) } {
                    button.primary { "Send a sample email" }
                    ol aria-label="See a failover in three clicks" {
                        li { "Send a sample email." }
                        li { "Choose " b { "is down" } " for " (first.unwrap_or_default()) "." }
                        li { "Send another: it fails over." }
                    }
                }
                @for switch in self.switches { (self.provider_card(switch.as_ref())) }
                @if let Some(error) = &self.error { p.notice.bad { "The states of emails are missing: " (error) "." } }
            }
            div.mailbox {
                div.list {
                    form.filter method="get" action="./" {
                        input name="recipient" value=[self.recipient()] aria-label="Recipient"
                            placeholder="Recipient, or *@example.org";
                        button { "Filter" }
                    }
                    ol #emails data-live {
                        @for (index, entry) in self.entries.iter().enumerate() { (self.row(entry, index == selected)) }
                    }
                    div #totals .totals data-live { (self.totals()) }
                }
                article #email data-live {
                    @if let Some(entry) = self.entries.get(selected) { (self.email(entry)) } @else { (self.no_email()) }
                }
            }
            div hidden {
                input #live type="checkbox" checked data-interval-ms="500";
                span #updated data-live { (time(OffsetDateTime::now_utc())) }
            }
        };
        layout("./", "Inbox", Some(self.sign_in_url), &body)
    }

    fn recipient(&self) -> Option<&str> {
        self.filter.recipient().filter(|recipient| !recipient.is_empty())
    }

    fn query(&self) -> String {
        query_of(self.filter)
    }

    fn provider_card(&self, switch: &dyn FaultSwitch) -> Html {
        let (name, fault) = (switch.name(), switch.current());
        let chosen = Choice::ALL.into_iter().find(|choice| switch.fault_for(*choice) == fault);
        let provider = self.providers.iter().find(|provider| provider.name == name);
        html! {
            section.card.provider {
                div.heading {
                    h2 { (name) }
                    @if let Some(provider) = provider {
                        small { "Postrider sees it as " (Severity::for_provider(provider.label()).badge(provider.label().text())) }
                    }
                }
                form.choices method="post" aria-label={ "What " (name) " does" } {
                    @for choice in Choice::ALL {
                        @let action = format!("choices/{}/{}", percent_encoded(name), percent_encoded(choice.as_str()));
                        @let action = action + &self.query();
                        button.bad[choice != Choice::Works] formaction=(action) aria-pressed=(Some(choice) == chosen) {
                            (choice.as_str())
                        }
                    }
                }
                small {
                    @if let Some(choice) = chosen {
                        (explanation(choice))
                    } @else {
                        "It has the " a href="faults" { "fault" } " " code { (fault) } "."
                    }
                }
            }
        }
    }

    fn row(&self, entry: &Entry<'_>, is_selected: bool) -> Html {
        let query = self.query();
        let separator = if query.is_empty() { "?" } else { "&" };
        let link = format!("./{query}{separator}email={}#email", entry.keys().next().unwrap_or_default());
        html! {
            li aria-current=[is_selected.then_some("true")] {
                a.subject href=(link) { (subject(entry)) }
                (outcome(entry))
                span.to { (entry.recipients.join(", ")) }
                (time(entry.at))
                span.way { (entry.way()) }
            }
        }
    }

    fn totals(&self) -> Html {
        let is_filtered = self.recipient().is_some();
        html! {
            small {
                (counted(self.received as u64, "email", "emails")) " received. "
                @if self.entries.len() == MAX_ENTRIES { "The newest " (MAX_ENTRIES) " are shown. " }
                @if is_filtered { a href="./" { "Show all" } " · " }
                a href={ "inbox" (self.query()) } { "As JSON" }
            }
            @if !self.entries.is_empty() {
                form method="post" action={ "empty" (self.query()) } {
                    button { @if is_filtered { "Delete these emails" } @else { "Empty the inbox" } }
                }
            }
        }
    }

    fn email(&self, entry: &Entry<'_>) -> Html {
        let duplicates = entry.mail.map_or(0, |mail| mail.duplicates);
        html! {
            header {
                div.heading {
                    h2 { (subject(entry)) }
                    div.links {
                        @if let Some(message) = entry.message {
                            a href=(console_link(self.sign_in_url, &format!("message?id={}", message.id))) { "History" }
                        }
                        @if let Some(mail) = entry.mail {
                            a href={ "inbox/" (mail.number) "/view" } { "Open" }
                            a href={ "inbox/" (mail.number) } { "As received" }
                        }
                    }
                }
                dl {
                    @if let Some(headers) = entry.mail.and_then(inbox_view::headers) {
                        (headers)
                    } @else {
                        dt { "Recipients" } dd { (entry.recipients.join(", ")) }
                    }
                    dt { "Way" } dd { strong { (entry.way()) } " " (outcome(entry)) }
                    @if duplicates > 0 { dt { "Duplicates" } dd { (duplicates) } }
                }
            }
            @if let Some(mail) = entry.mail {
                iframe title="The email" src={ "inbox/" (mail.number) "/frame" }
                    sandbox="allow-popups allow-popups-to-escape-sandbox" {}
            } @else if let Some(refused) = entry.refused {
                p.empty { b { "Postrider has refused this email: " } (refused.detail) }
            } @else {
                @let summary = self.service.zip(entry.message).map(|(service, message)| service.summary(message));
                p.empty { b { "This email has not arrived." } " " (summary.unwrap_or_default()) }
            }
        }
    }

    fn no_email(&self) -> Html {
        html! {
            p.empty {
                @if let Some(recipient) = self.recipient() {
                    "There is no email to " (recipient) "."
                } @else {
                    "Emails appear here, and reach no real recipient."
                }
            }
        }
    }
}

/// The page of all faults.
pub(super) fn faults(switches: &[Arc<dyn FaultSwitch>], sign_in_url: &Url) -> Html {
    let body = html! {
        h1 { "Faults" }
        p {
            "A button makes a test provider fail until you press " code { "none" } ". "
            "Postrider then has to notice by itself that the provider works again, which can take minutes."
        }
        div.columns {
            @for switch in switches { (faults_card(switch.as_ref())) }
        }
    };
    layout("./", "Faults", Some(sign_in_url), &body)
}

/// The page that says why a button has failed. `root` is the URL of the inbox page, relative to this one.
pub(super) fn failure(root: &str, heading: &str, cause: &str) -> Html {
    let body = html! {
        section.card.dialog {
            h1 { (heading) }
            p { (capitalized(cause)) "." }
            p { a href=(root) { "Back to the inbox" } }
        }
    };
    layout(root, heading, None, &body)
}

fn layout(root: &str, title: &str, sign_in_url: Option<&Url>, body: &Html) -> Html {
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (title) " · Postrider sandbox" }
                link rel="icon" href={ (root) "icon.svg" };
                link rel="stylesheet" href={ (root) "style.css" };
                script src={ (root) "script.js" } defer {}
            }
            body {
                header.top {
                    a.brand href=(root) { "Postrider sandbox" }
                    nav aria-label="Pages" {
                        @for (name, path) in [("Inbox", ""), ("Faults", "faults")] {
                            a href={ (root) (path) } aria-current=[(name == title).then_some("page")] { (name) }
                        }
                        @if let Some(url) = sign_in_url { a href=(on_this_port(url)) { "Console" } }
                    }
                }
                main { (body) }
            }
        }
    }
}

fn explanation(choice: Choice) -> &'static str {
    match choice {
        Choice::Works => "It delivers every email. Each choice also makes Postrider try this provider again.",
        Choice::Down => "It refuses every email.",
        Choice::Hangs => "It never answers. The first email waits up to a minute for it, and later ones less.",
        Choice::Holds => "Its emails arrive only when you choose “works”. Four late ones can get it demoted.",
        Choice::Blocked => "Its emails bounce, and copies take the other provider within 10 s. Three get it demoted.",
    }
}

fn subject<'a>(entry: &Entry<'a>) -> &'a str {
    if entry.subject.trim().is_empty() { "(no subject)" } else { entry.subject }
}

fn outcome(entry: &Entry<'_>) -> Html {
    let (text, class) = entry.outcome();
    html! { span.badge.(class) { (text) } }
}

/// The script converts it to the browser's time zone.
fn time(at: OffsetDateTime) -> Html {
    let text = at.format(format_description!("[year]-[month]-[day] [hour]:[minute]:[second]"));
    html! { time datetime=[rfc3339::milliseconds(at).ok()] { (text.unwrap_or_default()) } }
}

/// The link that signs in to the console, and goes on to this page of it.
fn console_link(sign_in_url: &Url, page: &str) -> String {
    let mut link = sign_in_url.clone();
    link.query_pairs_mut().append_pair("next", page);
    on_this_port(&link).to_owned()
}

/// Reduces a link to the console to its relative path and query. The browser then requests it from the inbox's
/// server, which forwards the request to the console.
fn on_this_port(link: &Url) -> &str {
    link[Position::BeforePath..].trim_start_matches('/')
}

fn faults_card(switch: &dyn FaultSwitch) -> Html {
    let (name, current) = (switch.name(), switch.current());
    let has_button = switch.button_faults().iter().any(|(fault, _)| *fault == current);
    let unlisted = (!has_button).then_some((current.as_str(), "A script or the inbox page has set this fault."));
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
                    @let action = format!("faults/{}/{}?back=faults", percent_encoded(name), percent_encoded(fault));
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
