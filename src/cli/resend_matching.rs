//! `postrider resend` with filters: counts the matching messages, asks for confirmation, and sends the copies a page at
//! a time.

use std::collections::VecDeque;

use postrider_monitoring::wording::SubjectCounts;
use postrider_operations::operator::MAX_LISTED_RECIPIENTS;
use postrider_primitives::plural::counted;
use postrider_proto::v1::{
    ResendMessagesRequest, ResendMessagesResponse, ResendStep, ResentRecipient, SkippedRecipient,
};
use serde_json::{Value, json};

use super::{
    CommandError, ExitStatus,
    bulk::run_batches,
    confirmation,
    connection::{ConnectionOptions, OperatorClient},
    filter::subject_counts_table,
    output::{self, Format},
    selection::{BATCH_SIZE, Changed, note_left_out},
    values::{enum_name, or_null},
};

/// Resends all messages that match the filter of `request`.
pub(super) struct ResendMatching<'a> {
    pub request: ResendMessagesRequest,
    pub needs_confirmation: bool,
    pub format: &'a Format,
    pub service: &'a ConnectionOptions,
}

impl ResendMatching<'_> {
    pub(super) async fn run(self, mut client: OperatorClient) -> Result<ExitStatus, CommandError> {
        if self.needs_confirmation {
            return self.preview_and_send(&mut client).await;
        }
        let totals = self.call_all_pages(&mut client, [self.request.clone()]).await?;
        if self.request.dry_run && !self.format.is_json() {
            output::prompt(&copied_subjects(&totals))?;
        }
        self.print(&totals)
    }

    async fn preview_and_send(&self, client: &mut OperatorClient) -> Result<ExitStatus, CommandError> {
        let dry_run = ResendMessagesRequest { dry_run: true, ..self.request.clone() };
        let plan = self.call_all_pages(client, [dry_run.clone()]).await?;
        if plan.count == 0 {
            return self.print(&plan);
        }
        let previewed = Changed { count: plan.count, ids: plan.message_ids.clone() }.checked()?.ids;
        let warnings: String = plan.warnings.iter().map(|warning| format!("Note: {warning}.\n")).collect();
        let details = copied_subjects(&plan) + &resent_lines(&plan) + &skipped_lines(&plan) + &warnings;
        let question = format!("Send {} again?", counted(plan.count, "message", "messages"));
        confirmation::ask(self.service, &details, &question)?;

        let batch = |ids: &[String]| ResendMessagesRequest { message_ids: ids.to_vec(), ..self.request.clone() };
        let totals = self.call_all_pages(client, previewed.chunks(BATCH_SIZE).map(batch)).await?;
        let exit_status = self.print(&totals)?;
        let again = ResendMessagesRequest { omit_resent_recipients: true, omit_skipped_recipients: true, ..dry_run };
        if let skipped @ 1.. = plan.count.saturating_sub(totals.count) {
            output::print_note(&format!(
                "{} changed meanwhile, and got no copy",
                counted(skipped, "message has", "messages have")
            ))?;
        }
        note_left_out(&previewed, self.call_all_pages(client, [again]).await.map(|matching| matching.message_ids))?;
        Ok(exit_status)
    }

    /// Calls `ResendMessages` page by page for each request, and returns the totals.
    async fn call_all_pages(
        &self,
        client: &mut OperatorClient,
        requests: impl IntoIterator<Item = ResendMessagesRequest>,
    ) -> Result<ResendMessagesResponse, CommandError> {
        let mut requests = VecDeque::from_iter(requests);
        let is_dry_run = requests.iter().all(|request| request.dry_run);
        let mut totals = ResendMessagesResponse::default();
        let batches = run_batches(is_dry_run, sent_again_text, async || {
            let Some(mut request) = requests.pop_front() else { return Ok(None) };
            request.omit_resent_recipients |= totals.resent_recipients.len() == MAX_LISTED_RECIPIENTS;
            request.omit_skipped_recipients |= totals.skipped_recipients.len() == MAX_LISTED_RECIPIENTS;
            let page = client.resend_messages(self.service.request(request.clone())).await?.into_inner();
            add_page(&mut totals, &page);
            if !page.next_page_token.is_empty() {
                requests.push_front(ResendMessagesRequest { page_token: page.next_page_token, ..request });
            }
            Ok(Some(page.count))
        });
        batches.await?;
        Ok(totals)
    }

    fn print(&self, totals: &ResendMessagesResponse) -> Result<ExitStatus, CommandError> {
        let dry_run = self.request.dry_run;
        let json = json!({
            "count": totals.count,
            "already_sent": totals.already_sent,
            "delivered": totals.delivered,
            "expired": totals.expired,
            "sensitive": totals.sensitive,
            "other_skipped": totals.other_skipped,
            "warnings": totals.warnings,
            "resent_recipients": totals.resent_recipients.iter().map(resent_json).collect::<Vec<_>>(),
            "skipped_recipients": totals.skipped_recipients.iter().map(skipped_json).collect::<Vec<_>>(),
            "dry_run": dry_run,
        });
        let summary =
            if dry_run { format!("{} would be sent again", totals.count) } else { sent_again_text(totals.count) };
        self.format.print_line(&json, &format!("{summary}\n{}{}", resent_lines(totals), skipped_lines(totals)))?;
        for warning in &totals.warnings {
            output::print_note(warning)?;
        }
        if totals.skipped_recipients.iter().any(|skipped| skipped.step() == ResendStep::UnsuppressAndResend) {
            output::print_note("to correct an address: postrider resend ID --to RIGHT --in-place-of WRONG")?;
        }
        Ok(ExitStatus::Done)
    }
}

/// A table of the subjects that a dry run would copy. It is empty if the list of recipients names them all.
fn copied_subjects(plan: &ResendMessagesResponse) -> String {
    if (1..MAX_LISTED_RECIPIENTS).contains(&plan.resent_recipients.len()) {
        return String::new();
    }
    let mut counts = SubjectCounts::default();
    counts.add(plan.subjects.iter().cloned());
    subject_counts_table("COPIES", &counts)
}

fn add_page(totals: &mut ResendMessagesResponse, page: &ResendMessagesResponse) {
    totals.count += page.count;
    totals.already_sent += page.already_sent;
    totals.delivered += page.delivered;
    totals.expired += page.expired;
    totals.sensitive += page.sensitive;
    totals.other_skipped += page.other_skipped;
    totals.message_ids.extend_from_slice(&page.message_ids);
    totals.subjects.extend_from_slice(&page.subjects);
    totals.resent_recipients.extend_from_slice(&page.resent_recipients);
    totals.resent_recipients.truncate(MAX_LISTED_RECIPIENTS);
    totals.skipped_recipients.extend_from_slice(&page.skipped_recipients);
    totals.skipped_recipients.truncate(MAX_LISTED_RECIPIENTS);
    for warning in &page.warnings {
        if !totals.warnings.contains(warning) {
            totals.warnings.push(warning.clone());
        }
    }
}

fn sent_again_text(count: u64) -> String {
    format!("{count} will be sent again")
}

fn resent_lines(totals: &ResendMessagesResponse) -> String {
    let recipients = &totals.resent_recipients;
    let lines: String = recipients.iter().map(resent_entry).collect();
    lines + &limit_line(recipients.len())
}

fn resent_entry(recipient: &ResentRecipient) -> String {
    let ResentRecipient { message_id, address, subject, not_through, later_message_id } = recipient;
    let subject = if subject.is_empty() { String::new() } else { format!("  {}", subject.replace('\n', " ")) };
    let way = if not_through.is_empty() { String::new() } else { format!(", not through {not_through}") };
    format!("  {message_id}  to {address}{way}{subject}\n{}", later_email_line(later_message_id))
}

fn later_email_line(id: &str) -> String {
    if id.is_empty() { String::new() } else { format!("    a later email with this subject was delivered: {id}\n") }
}

/// Lists the skipped recipients that the service names. Unless those are all, it also counts each reason.
fn skipped_lines(totals: &ResendMessagesResponse) -> String {
    let recipients = &totals.skipped_recipients;
    let lines: String = recipients.iter().map(skipped_entry).collect();
    if (1..MAX_LISTED_RECIPIENTS).contains(&recipients.len()) {
        return format!("skipped:\n{lines}");
    }
    let reasons = [
        (totals.already_sent, "sent again before"),
        (totals.delivered, "delivered"),
        (totals.expired, "expired"),
        (totals.sensitive, "sensitive"),
        (totals.other_skipped, "other reasons"),
    ];
    let present = reasons.into_iter().filter(|(count, _)| *count > 0);
    let counts: String = present.map(|(count, reason)| format!("{count} skipped: {reason}\n")).collect();
    counts + &lines + &limit_line(recipients.len())
}

fn skipped_entry(recipient: &SkippedRecipient) -> String {
    let SkippedRecipient { message_id: id, address, reason, later_message_id, .. } = recipient;
    let to = shell_word(address);
    let step = match recipient.step() {
        ResendStep::Resend => format!("to send it anyway: postrider resend {id} --to {to}"),
        ResendStep::UnsuppressAndResend => {
            format!("check the address, then: postrider resend {id} --to {to} --remove-suppression")
        }
        ResendStep::Retry => format!("to retry it: postrider retry {id}"),
        ResendStep::UnsuppressAndRetry => {
            format!("check the address, then: postrider suppressions remove {to} && postrider retry {id}")
        }
        ResendStep::Cancel => format!("if the copy takes its place: postrider cancel {id}"),
        ResendStep::ResendLater => "run this command again once that has changed".to_owned(),
        ResendStep::AskApplication => "have the application send another email".to_owned(),
        ResendStep::ReadHistory | ResendStep::Unspecified => format!("for its history: postrider show {id}"),
    };
    format!("  {id}  to {address}: {reason}\n{}    {step}\n", later_email_line(later_message_id))
}

/// Quotes an address for a command that users paste. A valid address may contain `$`, `|` and quotation marks.
fn shell_word(address: &str) -> String {
    if address.chars().all(|letter| letter.is_alphanumeric() || "@.+-_".contains(letter)) {
        return address.to_owned();
    }
    format!("'{}'", address.replace('\'', r"'\''"))
}

fn limit_line(listed: usize) -> String {
    if listed < MAX_LISTED_RECIPIENTS {
        return String::new();
    }
    format!("  these are the newest {listed}; narrow the filter to see any others\n")
}

fn resent_json(recipient: &ResentRecipient) -> Value {
    json!({
        "message_id": recipient.message_id,
        "address": recipient.address,
        "subject": or_null(recipient.subject.clone()),
        "not_through": or_null(recipient.not_through.clone()),
        "later_message_id": or_null(recipient.later_message_id.clone()),
    })
}

fn skipped_json(recipient: &SkippedRecipient) -> Value {
    json!({
        "message_id": recipient.message_id,
        "address": recipient.address,
        "reason": recipient.reason,
        "step": enum_name(recipient.step().as_str_name(), "RESEND_STEP_"),
        "not_through": or_null(recipient.not_through.clone()),
        "later_message_id": or_null(recipient.later_message_id.clone()),
    })
}
