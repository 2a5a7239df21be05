//! Sends the messages that match a filter again: shows how many, then sends them in steps and shows the progress.
//!
//! A step is one POST request. The form holds the progress, so any process can handle the next step, and leaving the
//! page stops the action. Submitting a form twice is safe, since each recipient gets at most one copy.

use std::{collections::BTreeSet, time::Duration};

use maud::{Html, html};
use postrider_monitoring::wording::SubjectCounts;
use postrider_operations::operator::{BulkResendPage, BulkResendRequest, MAX_LISTED_RECIPIENTS, Operator};
use postrider_store::{Actor, DeliveryFilter, Filter, PageCursor};
use time::OffsetDateTime;
use tokio::time::Instant;

use super::{counted, filter, message_list, resend, resend_report};
use crate::{
    error::PageError,
    format::{self, Severity},
    forms,
    layout::{Page, PageReply},
    parameters::Parameters,
    request::PageContext,
};

const PAGE: &str = "resend-all";

/// The time limits for counting, and for one step of sending. A batch of messages that is in progress at the limit is
/// allowed to finish.
const COUNT_TIME_LIMIT: Duration = Duration::from_secs(10);
const STEP_TIME_LIMIT: Duration = Duration::from_secs(5);

/// The form fields that do not select messages, in addition to [`SKIP_FIELDS`]. `not_through` names a provider that the
/// copies must avoid.
const FORM_FIELDS: [&str; 4] = ["token", "not_through", "page", "sent"];

/// The reasons for skipping a message, and the form fields that count each reason. Both are in the order of
/// [`skip_counts`].
const SKIP_REASONS: [&str; 5] = ["already sent again", "delivered", "expired", "sensitive", "for other reasons"];
const SKIP_FIELDS: [&str; 5] =
    ["skipped_already_sent", "skipped_delivered", "skipped_expired", "skipped_sensitive", "skipped_other"];

/// The messages that a form selects.
struct ResendSelection {
    /// The filter parameters, in the same form as in the URL of the Messages page.
    parameters: Parameters,
    filter: Filter,
    /// When the confirmation page counted the messages.
    counted_at: OffsetDateTime,
}

/// What the steps have done so far.
struct ResendProgress {
    /// The count that the operator has confirmed.
    confirmed: u64,
    sent: u64,
    /// The number of skipped messages for each of [`SKIP_REASONS`].
    skipped: [u64; 5],
}

/// The link to the confirmation page; empty without the scope `operate`.
pub(crate) fn button(context: &PageContext, filter: &Parameters, text: &str) -> Html {
    forms::operator_button(context, &filter.link(PAGE), text)
}

/// Like [`button`], for the recipients among these that got nothing. It includes bounces, unless the filter is UNSENT.
pub(crate) fn unsent_button(context: &PageContext, filter: &Parameters) -> Html {
    if filter.get("delivery").eq_ignore_ascii_case(DeliveryFilter::Unsent.as_str()) {
        return button(context, filter, "Send what is unsent…");
    }
    if filter.has("result") {
        return button(context, filter, "Send what did not arrive…");
    }
    let filter = filter.without(&["delivery"]).with("delivery", DeliveryFilter::NotArrived.as_str());
    button(context, &filter, "Send what did not arrive…")
}

pub(crate) async fn confirm(context: &PageContext) -> Result<PageReply, PageError> {
    let selection = ResendSelection::read(context, context.parameters().clone(), context.now).await?;
    let plan = count(context, selection.dry_run()).await?;
    let default = if selection.filter.is_not_arrived() {
        "The provider that was at fault, if any"
    } else {
        "The provider that accepted it, if there is another"
    };
    let choice = resend::provider_choice(context, default).await?;
    let mut emails = resend_report::tables(context, &plan).await?;
    let names_all = (1..MAX_LISTED_RECIPIENTS).contains(&plan.resent.len());
    if plan.next.is_some() || !names_all {
        let mut counts = SubjectCounts::default();
        counts.add(plan.subjects.iter().cloned());
        counts.is_partial = plan.next.is_some();
        emails = html! { (filter::subjects_table("Copies", &counts)) (emails) };
    }
    Ok(selection.confirmation_page(context, &plan, choice, emails).await?.into())
}

/// Runs one step of the resend, and shows the progress or the final result.
pub(crate) async fn send(context: &PageContext) -> Result<PageReply, PageError> {
    let form = context.parameters();
    let fields = form.without(&FORM_FIELDS).without(&SKIP_FIELDS);
    let Some(previewed) = counted::read(context, &fields).await? else {
        return Ok(counted::gone(context, &fields).into());
    };
    let counted_at = counted::time(context, &fields)?;
    let selection = ResendSelection::read(context, fields.without(&counted::FIELDS), counted_at).await?;
    let mut progress = ResendProgress::read(form, previewed.len() as u64)?;
    let without_names = BulkResendRequest { omits_resent: true, omits_skipped: true, ..selection.dry_run() };
    let request = BulkResendRequest {
        not_through: resend::not_through(form),
        dry_run: false,
        from: message_list::cursor(context)?,
        previewed: Some(BTreeSet::from_iter(previewed.iter().copied())),
        ..without_names.clone()
    };
    let step = resend_pages(context.operator(), &context.session.actor(), request, STEP_TIME_LIMIT).await?;
    progress.sent = progress.sent.saturating_add(step.counts.sent);
    for (total, count) in progress.skipped.iter_mut().zip(skip_counts(&step)) {
        *total = total.saturating_add(count);
    }
    if let Some(next) = step.next {
        return Ok(selection.progress_page(context, &progress, next).into());
    }
    let left_out = counted::left_out(&previewed, async { Ok(count(context, without_names).await?.ids) }).await;
    Ok(selection.result_page(&progress, &step, &left_out).into())
}

async fn count(context: &PageContext, dry_run: BulkResendRequest) -> Result<BulkResendPage, PageError> {
    let permit = context.console.count_permit.clone().acquire_owned().await.ok();
    let operator = context.operator().clone();
    let actor = context.session.actor();
    // A query keeps its connection even if the page is abandoned. So the count runs in its own task, which holds the
    // permit until the count ends.
    let count = tokio::spawn(async move {
        let _permit = permit;
        resend_pages(&operator, &actor, dry_run, COUNT_TIME_LIMIT).await
    });
    count.await.map_err(|_| PageError::Internal)?
}

/// Resends one batch of messages after another, and adds up the results. Stops after the last batch, or when
/// `time_limit` has passed.
async fn resend_pages(
    operator: &Operator,
    actor: &Actor,
    mut request: BulkResendRequest,
    time_limit: Duration,
) -> Result<BulkResendPage, PageError> {
    let started_at = Instant::now();
    let mut total = BulkResendPage::default();
    loop {
        let page = operator.resend_matching(actor, request.clone()).await?;
        request.from = page.next;
        total.append(page);
        request.omits_resent |= total.resent.len() == MAX_LISTED_RECIPIENTS;
        request.omits_skipped |= total.skipped.len() == MAX_LISTED_RECIPIENTS;
        if request.from.is_none() || started_at.elapsed() > time_limit {
            return Ok(total);
        }
    }
}

impl ResendProgress {
    fn read(form: &Parameters, confirmed: u64) -> Result<Self, PageError> {
        let sent = if form.has("sent") { form.number("sent")? } else { 0 };
        let mut skipped = [0; 5];
        for (count, field) in skipped.iter_mut().zip(SKIP_FIELDS) {
            *count = if form.has(field) { form.number(field)? } else { 0 };
        }
        Ok(Self { confirmed, sent, skipped })
    }
}

impl ResendSelection {
    async fn read(
        context: &PageContext,
        parameters: Parameters,
        counted_at: OffsetDateTime,
    ) -> Result<Self, PageError> {
        if parameters.has("search") {
            return Err(PageError::invalid("search", "cannot be used to send emails again. Use the filters"));
        }
        let filter = filter::read_for_action(context, &parameters, counted_at).await?;
        Ok(Self { parameters, filter, counted_at })
    }

    fn dry_run(&self) -> BulkResendRequest {
        BulkResendRequest {
            filter: self.filter.clone(),
            not_through: None,
            dry_run: true,
            from: None,
            limit: None,
            previewed: None,
            omits_resent: false,
            omits_skipped: false,
        }
    }

    async fn confirmation_page(
        &self,
        context: &PageContext,
        plan: &BulkResendPage,
        provider_choice: Html,
        tables: Html,
    ) -> Result<Page, PageError> {
        let action = format!("Send {} again", format::count(plan.counts.sent, "email"));
        let back = self.parameters.link("messages");
        let hidden =
            if plan.ids.is_empty() { None } else { Some(counted::save(context, &self.parameters, &plan.ids).await?) };
        let controls = html! { div.stack { (provider_choice) (forms::confirm_buttons("primary", &action, &back)) } };
        let body = html! {
            (filter::describe(&self.parameters, self.filter.lane.as_ref(), self.counted_at))
            @if plan.next.is_some() {
                p.notice.warning {
                    "There are too many messages to count them all. These are the newest. "
                    "For the others, count again afterwards, or choose an earlier period."
                }
            }
            (tables)
            @let names_all = (1..MAX_LISTED_RECIPIENTS).contains(&plan.skipped.len());
            @if let Some(text) = skipped_text(skip_counts(plan)).filter(|_| !names_all) {
                p { (text) }
            }
            (warnings(plan))
            @if let Some(hidden) = &hidden {
                p { "Each copy is a separate message. It goes only to the recipients that match, once at most." }
                (forms::post(&context.session, PAGE, hidden, controls))
            } @else {
                div.buttons { a.button href=(back) { "Go back" } }
            }
        };
        let title = if hidden.is_some() {
            format!("{action}?")
        } else if plan.skipped.is_empty() {
            "Nothing to send again".to_owned()
        } else {
            "Each of these emails needs its own step".to_owned()
        };
        Ok(Page::dialog(&title, body))
    }

    /// The page between two steps. The console's JavaScript submits its form automatically.
    fn progress_page(&self, context: &PageContext, progress: &ResendProgress, next: PageCursor) -> Page {
        let unchanged = context.parameters().without(&["token", "page", "sent"]).without(&SKIP_FIELDS);
        let mut hidden = unchanged.with("page", &next.token()).with("sent", &progress.sent.to_string());
        for (field, count) in SKIP_FIELDS.into_iter().zip(progress.skipped) {
            hidden = hidden.with(field, &count.to_string());
        }
        let buttons = html! {
            div.buttons {
                button.primary id="continue" { "Continue" }
                a.button href=(self.parameters.link("messages")) { "Stop" }
            }
        };
        let body = html! {
            p role="status" {
                (format::number(progress.sent)) " of " (format::number(progress.confirmed)) " are on their way."
            }
            progress value=(progress.sent) max=(progress.confirmed) aria-label="Emails sent again" {}
            p.muted { "Leaving this page stops it. If you start again, only the remaining emails are sent." }
            (forms::post(&context.session, PAGE, &hidden, buttons))
        };
        Page::dialog("Sending emails again", body)
    }

    fn result_page(&self, progress: &ResendProgress, last_step: &BulkResendPage, left_out: &str) -> Page {
        let is_below_confirmed = progress.sent < progress.confirmed;
        let severity = if is_below_confirmed || !left_out.is_empty() { Severity::Warning } else { Severity::Good };
        // Build a filter that finds the copies. Each copy was accepted after `counted_at`, and shares these fields with
        // the message that it was made from.
        let shared_fields =
            ["client", "sender", "recipient", "recipient_domain", "subject", "tag", "correlation_id", "document_type"];
        let copies = Parameters::from_pairs(&shared_fields.map(|name| (name, self.parameters.get(name))));
        let copies = copies.with("accepted_after", &filter::write_time(self.counted_at));
        let body = html! {
            p.notice.(severity.class()) role="status" {
                @if progress.sent > 0 { "The copies are on their way. " }
                @if is_below_confirmed { "That is fewer than you confirmed. " }
                (skipped_text(progress.skipped).unwrap_or_default()) (left_out)
            }
            @if is_below_confirmed || last_step.counts.other > 0 { (warnings(last_step)) }
            div.buttons {
                a.button.primary href=(copies.link("messages")) { "Show the copies and later messages" }
                a.button href=(self.parameters.link(PAGE)) {
                    @if self.filter.is_not_arrived() { "Show what is left" } @else { "Count again" }
                }
            }
        };
        Page::dialog(&format!("Sent {} again", format::count(progress.sent, "email")), body)
    }
}

fn skip_counts(page: &BulkResendPage) -> [u64; 5] {
    let counts = page.counts;
    [counts.already_sent, counts.delivered, counts.expired, counts.sensitive, counts.other]
}

/// "Skipped: 2 delivered, 1 sensitive.", or `None` if no message was skipped.
fn skipped_text(counts: [u64; 5]) -> Option<String> {
    let reasons = counts.into_iter().zip(SKIP_REASONS).filter(|(count, _)| *count > 0);
    let reasons: Vec<String> = reasons.map(|(count, reason)| format!("{} {reason}", format::number(count))).collect();
    (!reasons.is_empty()).then(|| format!("Skipped: {}.", reasons.join(", ")))
}

fn warnings(page: &BulkResendPage) -> Html {
    html! { @for warning in &page.warnings { p.notice.warning { (format::capitalized(warning)) "." } } }
}
