//! Shows how many emails each client sent: as a card on the overview, a page for all clients, and a page per client.

use maud::{Html, html};
use postrider_email::delivery::DeliveryEventKind;
use postrider_store::{ClientActivity, ClientStatistics};
use time::OffsetDateTime;

use super::{filter, period};
use crate::{
    charts,
    error::PageError,
    format,
    layout::{Page, PageReply},
    parameters::{Parameters, link},
    request::PageContext,
};

/// How many clients the overview and the chart show.
const MAX_BUSIEST_CLIENTS: usize = 5;

/// The clients' email counts over the selected period, ready to be rendered.
pub(crate) struct ClientsView {
    statistics: ClientStatistics,
    hours: u32,
    /// `false` if delivery events are not set up. The number of bounces is then unknown, not zero.
    tracks_bounces: bool,
}

/// Shows all clients, or the one in the parameter `client`.
pub(crate) async fn show(context: &PageContext) -> Result<PageReply, PageError> {
    let hours = period::chosen_hours(context, period::UP_TO_A_DAY)?.unwrap_or(1);
    let name = context.parameters().get("client");
    let events_are_set_up = context.operator().deliveries().await?.events_are_set_up;
    let view = ClientsView::read(context, hours, events_are_set_up).await?;
    let (title, content) = match name {
        "" => ("Clients".to_owned(), view.all_clients()),
        name => (format!("Client {name}"), view.client_details(name)),
    };
    let body = html! {
        (period::heading(context, html! { h1 { (title) } }, hours, period::UP_TO_A_DAY))
        div #clients .stack data-live { (content) }
    };
    Ok(Page::live(&title, body).into())
}

impl ClientsView {
    pub(crate) async fn read(context: &PageContext, hours: u32, events_are_set_up: bool) -> Result<Self, PageError> {
        let statistics = context.store().statistics.clients(hours).await?;
        Ok(Self { statistics, hours, tracks_bounces: events_are_set_up })
    }

    /// The statistics that hold the bounces; `None` if bounces are unknown.
    pub(crate) fn with_bounces(&self) -> Option<&ClientStatistics> {
        self.tracks_bounces.then_some(&self.statistics)
    }

    /// The table of the busiest clients; nothing if there are none.
    pub(crate) fn busiest(&self) -> Html {
        let clients = &self.statistics.clients;
        let busiest = self.busiest_clients();
        html! {
            @if !clients.is_empty() {
                section.card {
                    div.heading {
                        h2 { "Clients" }
                        a href=(self.page_link("")) {
                            @if self.hours == 1 { "Last hour" } @else { "Last " (self.hours) " hours" }
                        }
                    }
                    (self.table(busiest))
                    @if clients.len() > busiest.len() {
                        p { a href=(self.page_link("")) { "All " (format::count(clients.len() as u64, "client")) } }
                    }
                }
            }
        }
    }

    fn busiest_clients(&self) -> &[ClientActivity] {
        &self.statistics.clients[..self.statistics.clients.len().min(MAX_BUSIEST_CLIENTS)]
    }

    fn all_clients(&self) -> Html {
        html! {
            @if self.statistics.clients.is_empty() {
                p.notice.neutral { "No emails in this period." }
            } @else {
                (charts::clients(&self.statistics, self.busiest_clients()))
                section.card { (self.table(&self.statistics.clients)) }
            }
        }
    }

    fn client_details(&self, name: &str) -> Html {
        let found = self.statistics.clients.iter().find(|activity| activity.client == name);
        html! {
            @if let Some(activity) = found {
                section.card { (self.table(std::slice::from_ref(activity))) }
                (charts::client(&self.statistics, activity, self.tracks_bounces))
                @if !activity.refusals.is_empty() { (refusals(activity)) }
            } @else {
                p.notice.neutral { "No emails of this client in this period." }
            }
            p { a href=(self.page_link("")) { "All clients" } }
        }
    }

    fn table(&self, clients: &[ClientActivity]) -> Html {
        html! {
            table.clients {
                thead {
                    tr {
                        th { "Client" } th.number { "Accepted" }
                        @if self.tracks_bounces { th.number { "Bounced" } }
                        th.number { "Refused" }
                    }
                }
                tbody { @for activity in clients { (self.row(activity)) } }
            }
        }
    }

    fn row(&self, activity: &ClientActivity) -> Html {
        let page = self.page_link(&activity.client);
        let messages = message_filter(activity, self.statistics.start);
        let bounced = messages.clone().with("delivery", DeliveryEventKind::Bounced.as_str());
        html! {
            tr {
                td { a href=(page) { (activity.client) } }
                (count_cell(activity.total.accepted, &messages.link("messages")))
                @if self.tracks_bounces { (count_cell(activity.total.bounced, &bounced.link("messages"))) }
                (count_cell(activity.total.refused, &format!("{page}#refusals")))
            }
        }
    }

    /// The URL of this client's page, or of the page for all clients if the name is empty.
    fn page_link(&self, client: &str) -> String {
        link("clients", &[("client", client), ("hours", &self.hours.to_string())])
    }
}

/// The filter that lists the messages of a table row. Two rows are not clients: `(unknown)` counts callers without a
/// valid key, and `(other)` adds up the remaining clients when there are more than the statistics can track separately.
/// No filter selects their messages, so these rows link to all messages of the period.
fn message_filter(activity: &ClientActivity, start: OffsetDateTime) -> Parameters {
    let client = if activity.is_single_client() { activity.client.as_str() } else { "" };
    Parameters::from_pairs(&[("client", client), ("accepted_after", &filter::write_time(start))])
}

fn count_cell(count: u64, url: &str) -> Html {
    html! { td.number { @if count == 0 { span.muted { "0" } } @else { a href=(url) { (format::number(count)) } } } }
}

fn refusals(activity: &ClientActivity) -> Html {
    html! {
        section #refusals .card {
            h2 { "Why emails were refused" }
            dl { @for (reason, count) in &activity.refusals { dt { code { (reason) } } dd { (format::number(*count)) } } }
            p.muted {
                "The log has the causes and the callers’ IP addresses under “an email was refused”. "
                a href=(link("refused", &[("client", activity.client.as_str())])) { "Show refused emails" }
            }
        }
    }
}
