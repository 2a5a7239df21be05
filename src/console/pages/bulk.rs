//! Retries, cancels, confirms or releases messages, after showing how many.
//!
//! The action takes the messages that the confirmation page has counted. Submitting the same form twice runs it only
//! once.

use std::{collections::BTreeSet, time::Duration};

use http::StatusCode;
use maud::{Html, html};
use postrider_email::{filter::Scheduled, message::MessageId};
use postrider_operations::operator::{
    BulkCounts, BulkRequest, MAX_LISTED_MESSAGES, MAX_NOTE_CHARS, Selection, read_note,
};
use postrider_primitives::named_enum;
use postrider_store::Filter;
use time::OffsetDateTime;
use tokio::time::timeout;

use super::{counted, filter, message_list, suppressed};
use crate::{
    error::PageError,
    format::{self, Severity},
    forms,
    layout::{Page, PageReply},
    parameters::{Parameters, link, safe_return_url},
    request::PageContext,
    session::Access,
};

/// The timeout for counting the selected messages. It is shorter than the timeout of the whole request. After a slow
/// count, the operator is therefore told that nothing was changed, and not that the action is still running.
const COUNT_TIMEOUT: Duration = Duration::from_secs(20);

named_enum! {
    /// The name of an action is its verb, and also the name of its page.
    #[derive(Clone, Copy, PartialEq, Eq)]
    pub(crate) enum BulkAction {
        Retry = "retry",
        Cancel = "cancel",
        Confirm = "confirm",
        Release = "release",
    }
}

/// An action and the messages that it applies to.
struct Plan {
    action: BulkAction,
    selection: Selection,
    /// The parameters that reproduce this plan.
    parameters: Parameters,
    /// The page to return to.
    back: String,
}

pub(crate) async fn confirm(context: &PageContext, action: BulkAction) -> Result<PageReply, PageError> {
    let plan = Plan::read(context, action, context.parameters(), context.now).await?;
    let counts = plan.count(context).await?;
    let notice = if action == BulkAction::Retry && counts.messages > 0 {
        suppressed::retry_warning(context, &plan.selection).await?
    } else {
        Html::default()
    };
    Ok(plan.confirmation_page(context, counts, notice).await?.into())
}

pub(crate) async fn run(context: &PageContext, action: BulkAction) -> Result<PageReply, PageError> {
    let fields = context.parameters().without(&["token", "note"]);
    let Some(previewed) = counted::take(context, &fields).await? else {
        return Ok(counted::gone(context, &fields).into());
    };
    let plan = Plan::read(context, action, &fields, counted::time(context, &fields)?).await?;
    if read_note(context.parameters().get("note")).is_err() {
        let page = plan.confirmation_page(context, plan.count(context).await?, Html::default()).await?;
        return Ok(page.with_status(StatusCode::BAD_REQUEST).into());
    }

    let changed = plan.call(context, Some(previewed.clone())).await?;
    let left_out = counted::left_out(&previewed, async { Ok(plan.count(context).await?.changed) }).await;
    let skipped = (previewed.len() as u64).saturating_sub(changed.messages);
    let is_complete = skipped == 0 && changed.may_have_been_sent == 0 && left_out.is_empty();
    let text = describe_result(action, &changed, skipped) + &left_out;
    Ok(PageReply::flash(&plan.back, if is_complete { Severity::Good } else { Severity::Warning }, &text))
}

/// `skipped` is the number of counted messages to which the action did not apply any more.
fn describe_result(action: BulkAction, changed: &BulkCounts, skipped: u64) -> String {
    let verb = match action {
        BulkAction::Retry => "Retried",
        BulkAction::Cancel => "Canceled",
        BulkAction::Confirm => "Confirmed",
        BulkAction::Release => "Released",
    };
    let mut text = match changed.messages {
        0 => "Nothing was changed.".to_owned(),
        messages => format!("{verb} {}.", format::count(messages, "message")),
    };
    if changed.too_old > 0 {
        text += &format!(" {} of them failed, since they had waited too long.", format::number(changed.too_old));
    }
    if changed.may_have_been_sent > 0 {
        text += &format!(" {} of them may have been sent.", format::number(changed.may_have_been_sent));
    }
    if skipped > 0 {
        text += &format!(" The status of {} had changed meanwhile.", format::count(skipped, "message"));
    }
    text
}

impl Plan {
    /// Reads the selection from the parameters: either message IDs, or `all` and a filter. Fails if neither is given.
    async fn read(
        context: &PageContext,
        action: BulkAction,
        parameters: &Parameters,
        counted_at: OffsetDateTime,
    ) -> Result<Self, PageError> {
        let parameters = parameters.without(&["token"]).without(&counted::FIELDS);
        // `include_unknown` includes messages that may have arrived. Only the value 1 is allowed: other
        // code tests only whether the parameter is present, so 0 would mean true.
        parameters.choice("include_unknown", &["1"], |value| value)?;
        if parameters.choice("all", &["1"], |value| value)?.is_some() {
            return Self::from_filter(context, action, parameters, counted_at).await;
        }
        let message_ids = parameters.message_ids("id")?;
        if !message_ids.is_empty() {
            parameters.allow_only(&["id", "back", "include_unknown"])?;
        }
        let back = match &message_ids[..] {
            [] => return Err(PageError::invalid("selection", "is empty. Go back and select at least one message")),
            [id] if !parameters.has("back") => link("message", &[("id", &id.to_string())]),
            _ => safe_return_url(parameters.get("back")),
        };
        let selection = Selection::Ids(message_ids);
        Ok(Self { action, selection, parameters, back })
    }

    async fn from_filter(
        context: &PageContext,
        action: BulkAction,
        parameters: Parameters,
        counted_at: OffsetDateTime,
    ) -> Result<Self, PageError> {
        let filter_parameters = parameters.without(&["all", "include_unknown"]);
        let filter = filter::read_for_action(context, &filter_parameters, counted_at).await?;
        // A page cannot refuse and name an option. It leaves the scheduled messages out, and has a link to include them.
        let is_unclear = action == BulkAction::Cancel && filter.is_unclear_about_scheduled();
        let by_default = if is_unclear { Scheduled::Excluded } else { Scheduled::Included };
        let scheduled = filter.scheduled.or((action == BulkAction::Cancel).then_some(by_default));
        // Who cancels the emails of a wrong import does not mean the reminders that are due at the same time.
        let includes_due = filter.includes_due && action != BulkAction::Cancel;
        Ok(Self {
            action,
            selection: Selection::Filter(Filter { includes_due, scheduled, ..filter }.into()),
            parameters,
            back: filter_parameters.link("messages"),
        })
    }

    async fn count(&self, context: &PageContext) -> Result<BulkCounts, PageError> {
        let count = async {
            let permit = match self.selection {
                Selection::Filter(_) => context.console.count_permit.clone().acquire_owned().await.ok(),
                Selection::Ids(_) => None,
            };
            // The query keeps its connection even if the page is abandoned. So the count runs in its own task, which
            // holds the permit until the query ends.
            let call = self.call(context, None);
            let task = tokio::spawn(async move {
                let _permit = permit;
                call.await
            });
            task.await.map_err(|_| PageError::Internal)?
        };
        timeout(COUNT_TIMEOUT, count).await.map_err(|_| PageError::TooSlow)?
    }

    /// Changes the `previewed` messages. Without them, it only counts.
    fn call(
        &self,
        context: &PageContext,
        previewed: Option<Vec<MessageId>>,
    ) -> impl Future<Output = Result<BulkCounts, PageError>> + use<> {
        let note = if previewed.is_some() { context.parameters().get("note") } else { "" }.to_owned();
        let request = BulkRequest {
            selection: self.selection.clone(),
            dry_run: previewed.is_none(),
            include_outcome_unknown: self.parameters.has("include_unknown"),
            previewed,
            // A list has its own address to return to, and the page of one message does not.
            is_from_list: self.parameters.has("back"),
        };
        let console = context.console.clone();
        let actor = context.session.actor();
        let action = self.action;
        async move {
            Ok(match action {
                BulkAction::Retry => console.operator.retry(&actor, request).await?,
                BulkAction::Cancel => console.operator.cancel(&actor, request).await?,
                BulkAction::Confirm => console.operator.confirm(&actor, request, &note).await?,
                BulkAction::Release => {
                    // Those that fail are changed too, so the operator confirms their number.
                    let counts = console.operator.release(&actor, request).await?;
                    BulkCounts { messages: counts.messages + counts.too_old, ..counts }
                }
            })
        }
    }

    async fn confirmation_page(
        &self,
        context: &PageContext,
        counts: BulkCounts,
        notice: Html,
    ) -> Result<Page, PageError> {
        let preview = self.preview(context, &counts).await?;
        let scheduled = self.scheduled_notice(context).await?;
        let due = self.due_notice(context, &counts).await?;
        let verb = self.action.as_str();
        let action = format!("{} {}", format::capitalized(verb), format::count(counts.messages, "message"));
        let is_safe = self.action == BulkAction::Retry && !self.parameters.has("include_unknown");
        let invalid = match read_note(context.parameters().get("note")) {
            Ok(_) => None,
            Err(error) => Some(PageError::from(error).into_field()?.labeled([("note", "Note")])),
        };
        let controls = html! {
            div.stack {
                @if self.action == BulkAction::Confirm {
                    @let fields = forms::Fields { values: context.parameters(), invalid: invalid.as_ref() };
                    (fields.error())
                    @let limit = format!("up to {MAX_NOTE_CHARS} characters");
                    (fields.text("note", &format!("Note, such as the provider's ticket (optional, {limit})")))
                }
                (forms::confirm_buttons(if is_safe { "primary" } else { "danger" }, &action, &self.back))
            }
        };
        let form = if counts.messages == 0 {
            html! { div.buttons { a.button href=(self.back) { "Go back" } } }
        } else {
            let hidden = counted::save(context, &self.parameters, &counts.changed).await?;
            forms::post(&context.session, verb, &hidden, controls)
        };
        let body = html! {
            (notice)
            @match &self.selection {
                Selection::Filter(filter) => (filter::describe(&self.parameters, filter.lane.as_ref(), context.now)),
                Selection::Ids(ids) => {
                    p { "You selected " (format::count(ids.len() as u64, "message")) "." }
                }
            }
            (preview)
            (filter::uncompared_notice(counts.uncompared_subjects))
            (self.consequences(&counts))
            (scheduled)
            (due)
            (form)
        };
        let title = match counts.messages {
            0 if self.action == BulkAction::Release && counts.skipped > 0 => "Only messages with HOLD are left".into(),
            0 => format!("Nothing to {verb}"),
            _ => format!("{action}?"),
        };
        Ok(Page::dialog(&title, body))
    }

    /// The messages that the action would change. For a filter, it counts their subjects, and lists them if they are few.
    async fn preview(&self, context: &PageContext, counts: &BulkCounts) -> Result<Html, PageError> {
        if counts.messages == 0 || !context.may(Access::Inspect) {
            return Ok(Html::default());
        }
        let mut ids = counts.changed.clone();
        ids.sort_unstable_by(|one, other| other.cmp(one));
        if let Selection::Ids(_) = self.selection {
            return first_messages(context, &ids).await;
        }
        let subjects = filter::subjects_table("Messages", &context.operator().count_subjects(counts).await?);
        let listed =
            if ids.len() <= MAX_LISTED_MESSAGES { first_messages(context, &ids).await? } else { Html::default() };
        Ok(html! { (subjects) (listed) })
    }

    /// Says how many scheduled messages a cancellation includes or leaves out, with a link that changes that.
    async fn scheduled_notice(&self, context: &PageContext) -> Result<Html, PageError> {
        let (BulkAction::Cancel, Selection::Filter(filter)) = (self.action, &self.selection) else {
            return Ok(Html::default());
        };
        let count = context.operator().count_scheduled(filter).await?;
        let messages = format::count(count, "message");
        let link = |scheduled: Scheduled| {
            self.parameters.without(&["scheduled"]).with("scheduled", scheduled.as_str()).link("cancel")
        };
        Ok(html! {
            @if count > 0 && filter.scheduled == Some(Scheduled::Excluded) {
                p.muted {
                    "The count leaves out " (messages) " scheduled for later. "
                    a href=(link(Scheduled::Included)) { "Include them" }
                }
            } @else if count > 0 {
                p.notice.warning {
                    "The count includes " (messages) " scheduled for later. "
                    a href=(link(Scheduled::Excluded)) { "Leave them out" }
                }
            }
        })
    }

    /// Says how many messages have become due in the period of a cancellation, and are left out of it.
    async fn due_notice(&self, context: &PageContext, counts: &BulkCounts) -> Result<Html, PageError> {
        let (BulkAction::Cancel, Selection::Filter(selected)) = (self.action, &self.selection) else {
            return Ok(Html::default());
        };
        let Some(due) = selected.only_due(context.now) else { return Ok(Html::default()) };
        let list = filter::write(&due).link("messages");
        let request = BulkRequest { dry_run: true, ..BulkRequest::new(Selection::Filter(due.into())) };
        let actor = context.session.actor();
        let mut left_out = BTreeSet::from_iter(context.operator().cancel(&actor, request).await?.changed);
        // A filter by provider has some of them already, since they were sent in its period.
        for id in &counts.changed {
            left_out.remove(id);
        }
        Ok(html! {
            @if !left_out.is_empty() {
                p.muted {
                    "The count leaves out " (format::count(left_out.len() as u64, "message"))
                    " accepted earlier and due in this period. " a href=(list) { "Show them" }
                }
            }
        })
    }

    fn consequences(&self, counts: &BulkCounts) -> Html {
        html! {
            @match self.action {
                BulkAction::Cancel => {
                    p { "Waiting and failed messages are canceled. They get no further attempt. This cannot be undone." }
                    @if counts.may_have_been_sent > 0 {
                        p.notice.warning {
                            (format::number(counts.may_have_been_sent)) " of them may have been sent already."
                        }
                    }
                }
                BulkAction::Confirm => {
                    p {
                        "Failed, canceled and held messages count as sent to the recipients who may have got them. "
                        "They get no further attempt, and their application is told. This cannot be undone."
                    }
                }
                BulkAction::Retry => {
                    p {
                        "Failed messages are retried, except those that have expired or were canceled or erased. "
                        "A sensitive email that has waited too long is retried only from its own page. "
                        "Recipients that a provider has accepted do not get the email again."
                    }
                    @let risk = "If the outcome is unknown again, they are resent automatically, and may arrive more often.";
                    (self.unknown_notice(counts, "that may have arrived", risk))
                }
                BulkAction::Release => {
                    p {
                        "Held messages are sent, even if they were sent or canceled since the backup. "
                        "So first confirm or cancel those."
                    }
                    @if counts.too_old > 0 {
                        p.notice.warning {
                            (format::number(counts.too_old))
                            " of them are sensitive and have waited too long, so they fail instead."
                        }
                    }
                    @let risk = "They keep HOLD for their next lost reply.";
                    (self.unknown_notice(counts, "with HOLD that may have arrived", risk))
                }
            }
        }
    }

    /// Says whether messages that may have arrived are included, with a link that changes that. `which` describes them,
    /// and `risk` what follows if they are.
    fn unknown_notice(&self, counts: &BulkCounts, which: &str, risk: &str) -> Html {
        let without_unknown = self.parameters.without(&["include_unknown"]);
        let page = self.action.as_str();
        html! {
            @if self.parameters.has("include_unknown") {
                p.notice.warning {
                    "Messages " (which) " are included. They may arrive twice. " (risk) " "
                    a href=(without_unknown.link(page)) { "Leave them out" }
                }
            } @else if counts.skipped > 0 {
                p.notice.warning {
                    "The count leaves out " (format::count(counts.skipped, "message")) " " (which)
                    ", since a " (page) " can send the email twice. "
                    a href=(without_unknown.with("include_unknown", "1").link(page)) { "Include them" }
                }
            }
        }
    }
}

async fn first_messages(context: &PageContext, ids: &[MessageId]) -> Result<Html, PageError> {
    let shown = &ids[..ids.len().min(MAX_LISTED_MESSAGES)];
    let summaries = context.outbox().summaries(shown).await?;
    let copies = context.outbox().copy_links(shown).await?;
    Ok(html! {
        table #selected .rows {
            thead { tr { th { "Subject" } th { "To" } th { "Accepted" } } }
            tbody {
                @for message in shown.iter().filter_map(|id| summaries.get(id)) {
                    tr {
                        td data-label="Subject" {
                            (message_list::subject(&message.id.to_string(), message.subject.as_deref()))
                            @if copies.original_of(message.id).is_some() { " " small { "Copy" } }
                        }
                        td data-label="To" {
                            (message.recipients.first().map_or("", String::as_str))
                            @if message.recipients.len() > 1 { " " small { "and " (message.recipients.len() - 1) " more" } }
                        }
                        td data-label="Accepted" { (format::time(message.accepted_at)) }
                    }
                }
            }
        }
        @if ids.len() > shown.len() { p.muted { "And " (ids.len() - shown.len()) " more." } }
    })
}
