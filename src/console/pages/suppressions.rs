//! The suppression list: searching it, adding an address and removing one.

use http::StatusCode;
use maud::{Html, html};
use postrider_email::{
    delivery::{ProviderName, SuppressionEntry, SuppressionReason, text_after_code},
    message::ClientId,
};
use postrider_operations::operator::{AddressRemoval, ListPage, RemovedAddress, input};
use postrider_store::SuppressionFilter;

use super::address_link;
use crate::{
    error::PageError,
    format::{self, Severity, dl_item},
    forms::{self, Fields},
    layout::{Page, PageReply},
    parameters::{InvalidField, Parameters, link, safe_return_url},
    request::PageContext,
};

const LABELS: [(&str, &str); 5] =
    [("address", "Address"), ("domain", "Domain"), ("client", "Client"), ("reason", "Reason"), ("detail", "Note")];

pub(crate) async fn show(context: &PageContext) -> Result<PageReply, PageError> {
    let (status, invalid, results) = match search(context).await {
        Ok(found) => (StatusCode::OK, None, table(context, found)),
        Err(error) => (StatusCode::BAD_REQUEST, Some(error.into_field()?.labeled(LABELS)), Html::default()),
    };
    let fields = Fields { values: context.parameters(), invalid: invalid.as_ref() };
    let body = html! {
        div.heading {
            h1 { "Suppressions" }
            (forms::operator_button(context, "add-suppression", "Add an address…"))
        }
        form.card action="suppressions" role="search" aria-label="Suppressions" {
            (fields.error())
            div.fields {
                (fields.text("address", "Address"))
                (fields.text("domain", "Domain"))
                (fields.text("client", "Client"))
                (fields.select("reason", "Reason", &SuppressionReason::ALL.map(SuppressionReason::as_str)))
                div.buttons { button.primary { "Filter" } a.button href="suppressions" { "Clear" } }
            }
        }
        (results)
    };
    Ok(Page::new("Suppressions", body).with_status(status).into())
}

async fn search(context: &PageContext) -> Result<ListPage<SuppressionEntry>, PageError> {
    let parameters = context.parameters();
    let reason = parameters.choice("reason", &SuppressionReason::ALL, SuppressionReason::as_str)?;
    let text =
        input::suppression_filter(parameters.get("address"), parameters.get("domain"), parameters.get("client"))?;
    let filter = SuppressionFilter { reason, ..text };
    Ok(context.operator().list_suppressions(&filter, parameters.get("page"), None).await?)
}

fn table(context: &PageContext, found: ListPage<SuppressionEntry>) -> Html {
    html! {
        section.card {
            @if found.entries.is_empty() {
                p { "No suppressed address matches." }
            } @else {
                table.rows {
                    thead { tr { th { "Address" } (headings()) } }
                    tbody {
                        @for entry in &found.entries {
                            tr {
                                td data-label="Address" { (address_link::link_to(&entry.address)) }
                                (cells(context, entry, ""))
                            }
                        }
                    }
                }
            }
            (forms::page_links("suppressions", context.parameters(), found.next_token))
        }
    }
}

/// The table of one address's entries, for the page of that address. A removal redirects back to that page.
pub(crate) fn table_of_address(context: &PageContext, entries: &[SuppressionEntry]) -> Html {
    html! {
        table.rows {
            thead { tr { (headings()) } }
            tbody { @for entry in entries { tr { (cells(context, entry, &address_link::url(&entry.address))) } } }
        }
    }
}

fn headings() -> Html {
    html! { th { "Client" } th { "Reason" } th { "Since" } th { "Message" } th { span.visually-hidden { "Action" } } }
}

fn cells(context: &PageContext, entry: &SuppressionEntry, back: &str) -> Html {
    let provider = entry.provider.as_ref().map_or("", ProviderName::as_str);
    let remove =
        link("remove-suppression", &[("address", &entry.address), ("client", client_name(entry)), ("back", back)]);
    html! {
        td data-label="Client" { (client(entry)) }
        td data-label="Reason" {
            (reason(entry))
            @if !provider.is_empty() { " at " (provider) }
            small { (entry.code) " " (text_after_code(&entry.code, &entry.detail)) }
        }
        td data-label="Since" { (format::time(entry.created_at)) }
        td data-label="Message" { @if let Some(id) = entry.message_id { (format::message_link(&id.to_string())) } }
        td.number { (forms::operator_button(context, &remove, "Remove…")) }
    }
}

fn client(entry: &SuppressionEntry) -> &str {
    entry.client.as_ref().map_or("All clients", ClientId::as_str)
}

/// The entry's client as a URL parameter. It is empty if the entry applies to all clients.
fn client_name(entry: &SuppressionEntry) -> &str {
    entry.client.as_ref().map_or("", ClientId::as_str)
}

fn reason(entry: &SuppressionEntry) -> String {
    format::label(entry.reason.as_str())
}

pub(crate) fn add_form(context: &PageContext, invalid: Option<&InvalidField>) -> Page {
    let fields = Fields { values: context.parameters(), invalid };
    let controls = html! {
        div.stack {
            (fields.error())
            p { "The address gets no more email, also from messages that are already waiting." }
            (fields.text("address", "Address"))
            (fields.text("client", "Client (empty for all clients)"))
            (fields.text("detail", "Note (optional)"))
            (forms::confirm_buttons("primary", "Suppress the address", "suppressions"))
        }
    };
    Page::dialog(
        "Suppress an address",
        forms::post(&context.session, "add-suppression", &Parameters::default(), controls),
    )
}

pub(crate) async fn add(context: &PageContext) -> Result<PageReply, PageError> {
    let list = link("suppressions", &[("address", context.parameters().get("address"))]);
    Ok(match add_entry(context).await {
        Ok(true) => PageReply::flash(&list, Severity::Good, "The address is suppressed."),
        Ok(false) => PageReply::flash(&list, Severity::Neutral, "The address was already suppressed."),
        Err(error) => {
            add_form(context, Some(&error.into_field()?.labeled(LABELS))).with_status(StatusCode::BAD_REQUEST).into()
        }
    })
}

/// Adds the address to the suppression list. Returns `false` if it was already there.
async fn add_entry(context: &PageContext) -> Result<bool, PageError> {
    context.parameters().allow_only(&["token", "address", "client", "detail"])?;
    let [address, client, detail] = ["address", "client", "detail"].map(|name| context.parameters().get(name));
    // Refuse an unknown client, since an entry for a misspelled name would stop no email. If the settings list no
    // clients, any name is allowed.
    let clients = &context.settings.clients;
    if !(client.is_empty() || clients.is_empty() || clients.contains_key(client)) {
        return Err(PageError::invalid("client", "is not a client in the settings"));
    }
    let address = input::address("address", address)?;
    let client = input::client("client", client)?;
    let actor = context.session.actor();
    let reason = SuppressionReason::Manual;
    Ok(context.operator().add_suppression(&actor, &address, client, reason, detail.to_owned()).await?)
}

/// Shows the entry that would be removed: that of the client or, without one, that for all clients.
pub(crate) async fn confirm_removal(context: &PageContext) -> Result<PageReply, PageError> {
    context.parameters().allow_only(&["address", "client", "back"])?;
    let address = context.parameters().get("address");
    let only_client = context.parameters().get("client");
    let mut entries = search(context).await?.entries;
    entries.retain(|entry| client_name(entry) == only_client);
    if address.is_empty() || entries.is_empty() {
        return Err(PageError::NotFound("the suppression list has no such entry".to_owned()));
    }
    let controls = html! {
        div.stack {
            p { "This entry of " strong { (address) } " is removed:" }
            dl { @for entry in &entries { (dl_item(client(entry), &reason(entry))) } }
            (removal_options())
            (forms::confirm_buttons("danger", "Remove the address", &return_url(context.parameters(), "suppressions")))
        }
    };
    let hidden = Parameters::from_pairs(&[
        ("address", address),
        ("client", only_client),
        ("back", context.parameters().get("back")),
    ]);
    let form = forms::post(&context.session, "remove-suppression", &hidden, controls);
    Ok(Page::dialog("Remove the address?", form).into())
}

/// The warning and the checkbox that all removal forms share.
pub(super) fn removal_options() -> Html {
    html! {
        p { "Email to an address that bounces or has complained harms your reputation as a sender." }
        label { input type="checkbox" name="at_providers" checked; " Also remove it from the lists of the providers" }
    }
}

/// Warnings about providers that may still list the address. Each sentence has a leading space, so that the result can
/// be appended to another text.
pub(super) fn removal_warnings(removed: &RemovedAddress) -> String {
    let mut warnings = String::new();
    for (provider, cause) in removed.failures() {
        warnings += &format!(" Provider {provider} may still have the address: {cause}.");
    }
    if removed.has_other_entries {
        warnings += " The address has other entries, so the providers keep it too.";
    }
    warnings
}

pub(crate) async fn remove(context: &PageContext) -> Result<PageReply, PageError> {
    let parameters = context.parameters();
    parameters.allow_only(&["token", "address", "client", "at_providers", "back"])?;
    let request = AddressRemoval {
        address: input::address("address", parameters.get("address"))?,
        client: input::client("client", parameters.get("client"))?,
        only_for_all_clients: true,
        local_only: !parameters.has("at_providers"),
        lists: Default::default(),
    };
    let removed = context.operator().unsuppress_address(&context.session.actor(), request).await?;
    let warnings = removal_warnings(&removed);
    let severity = if warnings.is_empty() { Severity::Good } else { Severity::Warning };
    let text = format!("Removed {}.{warnings}", format::count(removed.count, "suppression"));
    let list = link("suppressions", &[("address", parameters.get("address"))]);
    Ok(PageReply::flash(&return_url(parameters, &list), severity, &text))
}

fn return_url(parameters: &Parameters, default: &str) -> String {
    parameters.all("back").next().map_or_else(|| default.to_owned(), safe_return_url)
}
