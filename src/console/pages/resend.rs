//! Sends a message again: shows who would get the copy and what prevents it, then sends it.
//!
//! Each form has its own idempotency key, so submitting it twice sends only one copy. It also names the newest copy
//! that existed when it was shown, so two operators who answer the same complaint do not both send one.

use std::collections::HashSet;

use http::StatusCode;
use maud::{Html, html};
use postrider_email::{
    delivery::{ProviderName, SuppressionEntry, text_after_code},
    message::{EmailAddress, MessageId, RecipientIndex},
    policy::Violations,
};
use postrider_operations::{
    operator::{self, InPlaceOf, ResendPlan, ResendRefusal, ResendRequest, ResendResult, input},
    status::{self, Copies, EmailResult, Recipient},
};
use postrider_store::MessageStatus;

use super::{content, copies::destination};
use crate::{
    error::PageError,
    format::{self, Severity, dl_item},
    forms::{self, Fields},
    layout::{Page, PageReply},
    parameters::{InvalidField, Parameters, link},
    request::PageContext,
    session::{Access, random_token},
};

/// The value of `recipient` for all recipients.
const ALL_RECIPIENTS: &str = "all";

/// The value of `counts_for` for an extra copy.
const NOBODY: &str = "nobody";

/// The label of the field `not_through`, which names a provider that the copy must avoid.
const NOT_THROUGH_LABEL: &str = "Do not send through";

const LABELS: [(&str, &str); 4] = [
    ("recipient", "Send to"),
    ("to", "Another address"),
    ("counts_for", "For whom the copy counts"),
    ("not_through", NOT_THROUGH_LABEL),
];

/// The data that the resend form shows.
struct ResendForm<'a> {
    context: &'a PageContext,
    /// The message that is sent again.
    first: MessageStatus,
    copies: Copies,
    /// The other copies of its original, oldest first.
    earlier_copies: Vec<MessageStatus>,
    /// The newest message of its family.
    newest: MessageId,
    /// The recipient that is selected; `None` for all.
    selected: Option<EmailAddress>,
    subject: String,
    later_emails: Vec<(EmailAddress, MessageId)>,
    /// The suppression entries of the recipients, and of the address under "Send to another address instead", if any.
    suppressions: Vec<SuppressionEntry>,
    provider_choice: Html,
    /// Why the last submit of the form sent nothing, or why the next submit would be refused.
    form_error: Option<FormError>,
}

enum FormError {
    Invalid(InvalidField),
    Refused(ResendRefusal),
    /// Nothing was submitted, but an earlier copy leaves only another address.
    HasCopy(ResendRefusal),
}

pub(crate) async fn confirm(context: &PageContext) -> Result<PageReply, PageError> {
    context.parameters().allow_only(&["id", "recipient"])?;
    Ok(page(context, None).await?.into())
}

pub(crate) async fn send(context: &PageContext) -> Result<PageReply, PageError> {
    let parameters = context.parameters();
    parameters.allow_only(&[
        "token",
        "id",
        "key",
        "newest",
        "recipient",
        "to",
        "needs_to",
        "counts_for",
        "not_through",
        "remove",
    ])?;
    if !parameters.has("key") {
        return Err(PageError::invalid("key", "is missing"));
    }
    let _permit = context.console.message_permits.acquire().await.ok();
    let id = content::message_id(context)?;
    let newest_seen = parameters.message_ids("newest")?.pop().unwrap_or(id);
    let resend = async {
        let to = match other_address(parameters)? {
            Some(address) => Some(address),
            None => selected_recipient(parameters)?,
        };
        let request = ResendRequest {
            idempotency_key: parameters.get("key").to_owned(),
            // Remove suppressions only if the operator has seen them. The page showed those of the address in the field
            // `to`, so that field must not have changed since the page was rendered.
            remove_suppression: parameters.get("remove") == removal_value(parameters),
            not_through: not_through(parameters),
            in_place_of: in_place_of(parameters)?,
            dry_run: false,
            ..dry_run_request(context, id, to)
        };
        context.operator().resend_after(&context.session.actor(), request, Some(newest_seen)).await
    };
    let (status, form_error) = match resend.await {
        Ok(resent) => return Ok(redirect_to_copy(&resent, parameters)),
        Err(operator::Error::Resend(ResendRefusal::NeedsOperate)) => {
            return Err(PageError::ScopeMissing(Access::Operate));
        }
        Err(operator::Error::Resend(refusal)) => (StatusCode::CONFLICT, FormError::Refused(refusal)),
        Err(error) => {
            (StatusCode::BAD_REQUEST, FormError::Invalid(PageError::from(error).into_field()?.labeled(LABELS)))
        }
    };
    Ok(page(context, Some(form_error)).await?.with_status(status).into())
}

/// Renders the form. If the resend is impossible for every choice of recipient, renders the reason instead.
async fn page(context: &PageContext, mut form_error: Option<FormError>) -> Result<Page, PageError> {
    let operator = context.operator();
    let parameters = context.parameters();
    let first = operator.message(content::message_id(context)?).await?;
    // Keep the operator's selection. Otherwise, if exactly one of several recipients did not get the email, preselect
    // that recipient.
    let selected = match &ResendPlan::new(&first, None).not_reached[..] {
        _ if parameters.has("recipient") => selected_recipient(parameters).ok().flatten(),
        [only] if first.recipients.len() > 1 => Some(only.clone()),
        _ => None,
    };

    // Read this before the copies that the form shows, so that one which is made in between does not count as seen.
    let newest = context.store().outbox.copy_links(&[first.id]).await?.newest_of_family(first.id);
    let copies = operator.statuses.copies(&[&first]).await?;
    let earlier_copies = operator.statuses.family_of(first.id, &copies).await?;
    let summary = context.outbox().summaries(&[first.id]).await?.remove(&first.id);
    let mut subject = summary.and_then(|summary| summary.subject).unwrap_or_default();
    let mut later_emails = Vec::new();
    match operator.resend(&context.session.actor(), dry_run_request(context, first.id, selected.clone())).await {
        Ok(plan) => {
            subject = plan.subject;
            later_emails = plan.later_emails;
        }
        Err(operator::Error::Resend(refusal @ ResendRefusal::Policy(..))) => {
            form_error.get_or_insert(FormError::Refused(refusal));
        }
        Err(operator::Error::Resend(refusal @ (ResendRefusal::AlreadySent(_) | ResendRefusal::Corrected(_)))) => {
            form_error.get_or_insert(FormError::HasCopy(refusal));
        }
        Err(operator::Error::Resend(refusal)) => return Ok(refusal_page(first.id, &refusal)),
        Err(error) => return Err(error.into()),
    }

    let indexes = (0..).map(RecipientIndex).take(first.recipients.len());
    let mut addresses = Vec::from_iter(indexes.map(|index| copies.tries(&first, index).address));
    addresses.extend(other_address(parameters).ok().flatten());
    let suppressions = operator.find_suppressions(&first.client, &addresses).await?;
    let default =
        if first.copy_of.is_some() { "The provider that this copy avoids, if any" } else { "Any provider may be used" };
    let provider_choice = provider_choice(context, default).await?;
    let form = ResendForm {
        context,
        first,
        copies,
        earlier_copies,
        newest,
        selected,
        subject,
        later_emails,
        suppressions,
        provider_choice,
        form_error,
    };
    Ok(Page::dialog("Send the email again?", form.render()))
}

fn dry_run_request(context: &PageContext, id: MessageId, to: Option<EmailAddress>) -> ResendRequest {
    let may_operate = context.may(Access::Operate);
    ResendRequest {
        id,
        to,
        in_place_of: InPlaceOf::Unstated,
        not_through: None,
        idempotency_key: String::new(),
        remove_suppression: false,
        dry_run: true,
        may_operate,
    }
}

/// Renders the dropdown `not_through`, which names a provider that the copy must avoid. `default` is the text of its
/// first option. With a single provider there is no dropdown.
pub(super) async fn provider_choice(context: &PageContext, default: &str) -> Result<Html, PageError> {
    let providers = context.store().cluster.provider_states().await?;
    let selected_name = context.parameters().get("not_through");
    Ok(html! {
        @if providers.len() > 1 {
            div.field {
                label for="not_through" { (NOT_THROUGH_LABEL) }
                select id="not_through" name="not_through" {
                    option value="" { (default) }
                    @for name in providers.iter().map(|state| state.provider.as_str()) {
                        option value=(name) selected[name == selected_name] { (name) }
                    }
                }
            }
        }
    })
}

/// The provider to avoid, as selected in [`provider_choice`].
pub(super) fn not_through(parameters: &Parameters) -> Option<ProviderName> {
    parameters.all("not_through").next().map(ProviderName::new)
}

/// The selected recipient of the first message; `None` for all recipients.
fn selected_recipient(parameters: &Parameters) -> Result<Option<EmailAddress>, operator::Error> {
    let text = parameters.get("recipient");
    if text.is_empty() || text == ALL_RECIPIENTS {
        return Ok(None);
    }
    input::address("recipient", text).map(Some)
}

/// The address entered under "Send to another address instead". It takes precedence over the selected recipient.
fn other_address(parameters: &Parameters) -> Result<Option<EmailAddress>, operator::Error> {
    if !parameters.has("to") && !parameters.has("needs_to") {
        return Ok(None);
    }
    input::address("to", input::without_name(parameters.get("to"))).map(Some)
}

fn in_place_of(parameters: &Parameters) -> Result<InPlaceOf, operator::Error> {
    Ok(match parameters.get("counts_for") {
        _ if !parameters.has("to") => InPlaceOf::Unstated,
        NOBODY => InPlaceOf::Nobody,
        "" => return Err(operator::Error::Invalid(Violations::one("counts_for", "needs a choice"))),
        address => InPlaceOf::Recipient(input::address("counts_for", address)?),
    })
}

/// The value of the button that removes suppressions. It includes the field `to` ("Send to another address instead") as
/// it was when the page was rendered, so that `send` can detect a later change.
fn removal_value(parameters: &Parameters) -> String {
    format!("shown:{}", parameters.get("to"))
}

fn message_page(id: MessageId) -> String {
    link("message", &[("id", &id.to_string())])
}

fn sentence(text: &str) -> String {
    format!("{}.", format::capitalized(text))
}

/// Redirects to the copy, with a flash message about the result.
fn redirect_to_copy(resent: &ResendResult, parameters: &Parameters) -> PageReply {
    let mut text = "The email is being sent again. This is the copy.".to_owned();
    if resent.plan.is_to_another_address {
        text += &format!(" It counts for {}.", resent.plan.counts_for.first().map_or(NOBODY, EmailAddress::as_str));
    }
    if !resent.suppressions.is_empty() {
        text += &format!(" Removed {}.", format::count(resent.suppressions.len() as u64, "suppression"));
    } else if parameters.has("remove") {
        text += " Nothing was removed from the suppression list, since the copy goes to no address on it.";
    }
    if resent.plan.cancels_first {
        text += " The first message was canceled.";
    }
    for warning in &resent.plan.warnings {
        text += &format!(" {}", sentence(warning));
    }
    let severity = if resent.plan.warnings.is_empty() { Severity::Good } else { Severity::Neutral };
    PageReply::flash(&resent.copy.map_or_else(|| "messages".to_owned(), message_page), severity, &text)
}

fn refusal_page(id: MessageId, refusal: &ResendRefusal) -> Page {
    let body = html! {
        p { (sentence(&refusal.to_string())) }
        div.buttons { a.button href=(message_page(id)) { "Go back" } }
    };
    Page::dialog("The email cannot be sent again", body)
}

impl ResendForm<'_> {
    fn render(&self) -> Html {
        let invalid = if let Some(FormError::Invalid(field)) = &self.form_error { Some(field) } else { None };
        let fields = Fields { values: self.context.parameters(), invalid };
        let recipients = status::recipients(&self.first);
        let controls = html! {
            div.stack {
                (self.form_error())
                dl {
                    (dl_item("Subject", &self.subject))
                    @if let [only] = &recipients[..] { dt { "To" } dd { (self.recipient(only)) } }
                    (dl_item("Client", self.first.client.as_str()))
                }
                @if recipients.len() > 1 { (self.choice(&recipients)) }
                @for entry in &self.suppressions { (suppression(entry)) }
                @if self.context.may(Access::Operate) {
                    div {
                        (fields.text("to", "Send to another address instead"))
                        small { "That address alone gets the whole email, with its attachments." }
                    }
                    (self.counts_for())
                }
                (self.provider_choice)
                (self.consequences())
                (self.buttons())
            }
        };
        let hidden = Parameters::from_pairs(&[
            ("id", &self.first.id.to_string()),
            ("key", &random_token()),
            ("newest", &self.newest.to_string()),
        ]);
        forms::post(&self.context.session, "resend", &hidden, controls)
    }

    fn form_error(&self) -> Html {
        match &self.form_error {
            None => Html::default(),
            Some(FormError::Invalid(field)) => field.notice(),
            Some(FormError::HasCopy(refusal)) => html! {
                p.notice.neutral {
                    (sentence(&refusal.to_string()))
                    @if self.context.may(Access::Operate) { " You can still send it to another address." }
                }
            },
            Some(FormError::Refused(refusal)) => html! {
                p.notice.bad role="alert" {
                    @match refusal {
                        ResendRefusal::Suppressed(_) => "Nothing was sent: a recipient is on the suppression list.",
                        ResendRefusal::KeyReused(_) => {
                            "Nothing was sent: this form had already sent a copy. Look at it before you send another."
                        }
                        ResendRefusal::CopiedMeanwhile(copy) => {
                            "Nothing was sent: another copy was made meanwhile, as "
                            (format::message_link(&copy.to_string())) ". Look at that copy before you send one more."
                        }
                        other => (sentence(&other.to_string())),
                    }
                }
            },
        }
    }

    fn choice(&self, recipients: &[Recipient<'_>]) -> Html {
        html! {
            fieldset {
                legend { "Send to" }
                @for recipient in recipients {
                    @let is_selected = self.selected.as_ref() == Some(recipient.address);
                    label {
                        input type="radio" name="recipient" value=(recipient.address.as_str()) checked[is_selected];
                        span { (self.recipient(recipient)) }
                    }
                }
                label {
                    input type="radio" name="recipient" value=(ALL_RECIPIENTS) checked[self.selected.is_none()];
                    span { "All " (recipients.len()) " recipients, as the first time" }
                }
            }
        }
    }

    fn counts_for(&self) -> Html {
        let chosen = self.context.parameters().get("counts_for");
        html! {
            div.field {
                label for="counts_for" { "A copy to another address counts for" }
                select id="counts_for" name="counts_for" {
                    option value="" { "Choose, if you enter an address" }
                    @for address in self.first.recipients.iter().map(EmailAddress::as_str) {
                        option value=(address) selected[address == chosen] { (address) ", whose address it corrects" }
                    }
                    option value=(NOBODY) selected[chosen == NOBODY] { "Nobody: it is an extra copy" }
                }
                small { "The copy decides that person's result. For a copy to yourself or a third party, choose nobody." }
            }
        }
    }

    /// Renders a recipient's address, with a badge that says whether the email has reached it. After a correction, the
    /// badge is about the other address.
    fn recipient(&self, recipient: &Recipient<'_>) -> Html {
        let mut persons = self.first.recipients.iter().zip(self.copies.result(&self.first).recipients).zip(0..);
        let person = persons.find(|((address, _), _)| *address == recipient.address);
        let address = person.as_ref().map(|(_, index)| self.copies.tries(&self.first, RecipientIndex(*index)).address);
        html! {
            (recipient.address.as_str())
            @if let Some(to) = address.filter(|to| to != recipient.address) { ", corrected to " (to.as_str()) }
            @if let Some(((_, one), _)) = &person { " " (format::result_badge(one.result, one.reason)) }
        }
    }

    /// The addresses that may have the email or a copy of it, or are about to get one.
    fn possibly_reached(&self) -> Vec<String> {
        let results = self.copies.result(&self.first).recipients;
        let by_first = status::possibly_reached(&self.first);
        let mut addresses = Vec::new();
        for ((address, overall), index) in self.first.recipients.iter().zip(results).zip(0..) {
            if overall.result != EmailResult::NotArrived {
                addresses.push(overall.copy.as_ref().map_or(address, |copy| &copy.address).as_str().to_owned());
            }
            // After a correction, the result leaves out what happened at the first address.
            if by_first.contains(&RecipientIndex(index)) {
                addresses.push(address.as_str().to_owned());
            }
        }
        let of_copies = self.earlier_copies.iter().flat_map(|copy| &copy.recipients);
        let may_have_copy = of_copies.filter(|address| self.copies.any_standing_at(self.first.id, address).is_some());
        addresses.extend(may_have_copy.map(|address| address.as_str().to_owned()));
        let mut seen = HashSet::new();
        addresses.retain(|address| seen.insert(address.clone()));
        addresses
    }

    /// Describes the effects of the resend. The text must hold for any choice of recipient, since the page does not
    /// change with the choice.
    fn consequences(&self) -> Html {
        let possibly_reached = self.possibly_reached();
        html! {
            @if !possibly_reached.is_empty() {
                p.notice.warning {
                    "The email may arrive twice: " (possibly_reached.join(", ")) " may have got it already."
                }
            }
            @if self.first.delivery_events.iter().any(|recorded| recorded.event.is_dropped_for_complaint()) {
                p.notice.warning { "The provider has dropped it, since a recipient has marked an earlier email as spam." }
            }
            @if self.copies.is_canceled_by_application(&self.first) {
                p.notice.warning { "Its application has canceled the email." }
            }
            @for copy in &self.earlier_copies {
                p.notice.warning {
                    "It was already sent again " (format::age(copy.accepted_at, self.context.now)) " ago, "
                    (destination(self.context, copy, &self.copies)) "."
                }
            }
            @for (address, id) in &self.later_emails {
                p.notice.warning {
                    "A later email with this subject was delivered to " (address.as_str()) ": "
                    (format::message_link(&id.to_string()))
                }
            }
            p.muted {
                "The copy is a separate message, with the same content and today's date. "
                @match self.first.status {
                    _ if status::was_canceled(&self.first) => "The first message was canceled.",
                    _ if status::has_expired(&self.first) => {
                        "The first message has expired, so its content may be out of date."
                    }
                    status if status.is_failed() => {
                        "The failed message is canceled, unless it still has other recipients to reach."
                    }
                    _ => "",
                }
            }
        }
    }

    fn is_suppressed(&self, address: &EmailAddress) -> bool {
        self.suppressions.iter().any(|entry| entry.address == address.key())
    }

    fn buttons(&self) -> Html {
        let may_operate = self.context.may(Access::Operate);
        let has_entries = !self.suppressions.is_empty();
        let are_all_suppressed = self.first.recipients.iter().all(|address| self.is_suppressed(address));
        let has_copy = self.first.recipients.len() == 1 && matches!(self.form_error, Some(FormError::HasCopy(_)));
        html! {
            @if has_entries && !may_operate {
                p { "Somebody with the scope operate can remove it from the list, or send to another address." }
            } @else if has_entries {
                p.muted { "A removed address also leaves the lists of the providers, unless another client has an entry for it." }
            }
            div.buttons {
                // Pressing Enter triggers the first button, so that one must not remove any suppression.
                @if !are_all_suppressed && !has_copy {
                    button.primary { "Send again" }
                } @else if may_operate {
                    button.primary name="needs_to" value="1" { "Send to the other address" }
                }
                @if has_entries && may_operate {
                    button name="remove" value=(removal_value(self.context.parameters())) {
                        "Remove from the list and send again"
                    }
                }
                a.button href=(message_page(self.first.id)) { "Go back" }
            }
        }
    }
}

fn suppression(entry: &SuppressionEntry) -> Html {
    html! {
        div.notice.warning {
            p {
                strong { (entry.address) } " is on the "
                a href=(link("suppressions", &[("address", &entry.address)])) { "suppression list" }
                @match &entry.client { Some(client) => { " for client " (client) } None => { " for all clients" } }
                " and gets no email."
            }
            p {
                (format::label(entry.reason.as_str())) ", since " (format::time(entry.created_at))
                @if !entry.detail.is_empty() { ": " (entry.code) " " (text_after_code(&entry.code, &entry.detail)) }
            }
        }
    }
}
