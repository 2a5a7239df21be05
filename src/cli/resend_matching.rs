//! `postrider resend` with filters: counts, asks, and sends the copies a page at a time.

use std::time::SystemTime;

use serde_json::json;

use super::{
    CommandError, ExitStatus,
    bulk::count_steps,
    confirmation,
    connection::{ConnectionOptions, OperatorClient},
    output::{self, Format},
};
use crate::{
    plural::counted,
    proto::v1::{ResendMessagesRequest, ResendMessagesResponse},
};

/// Resends all messages that match the filter of `request`.
pub(super) struct ResendMatching<'a> {
    pub request: ResendMessagesRequest,
    pub needs_confirmation: bool,
    pub format: &'a Format,
    pub service: &'a ConnectionOptions,
}

impl ResendMatching<'_> {
    pub(super) async fn run(mut self) -> Result<ExitStatus, CommandError> {
        let mut client = self.service.connect_as_operator().await?;
        if self.needs_confirmation {
            // Exclude messages that arrive while the prompt waits, since they were not counted.
            self.request.filter.get_or_insert_default().accepted_before.get_or_insert(SystemTime::now().into());
            let dry_run = ResendMessagesRequest { dry_run: true, ..self.request.clone() };
            let planned = self.call_all(&mut client, dry_run).await?;
            if planned.count == 0 {
                return self.print(&planned);
            }
            let warnings: String = planned.warnings.iter().map(|warning| format!("Note: {warning}.\n")).collect();
            let question = format!("Send {} again?", counted(planned.count, "message", "messages"));
            confirmation::ask(&(skipped(&planned) + &warnings), &question)?;
            self.request.max_count = planned.count;
        }
        let done = self.call_all(&mut client, self.request.clone()).await?;
        self.print(&done)
    }

    /// Calls `ResendMessages` page by page, and returns the totals. `max_count` limits all pages together.
    async fn call_all(
        &self,
        client: &mut OperatorClient,
        request: ResendMessagesRequest,
    ) -> Result<ResendMessagesResponse, CommandError> {
        let (mut sums, mut next_page) = (ResendMessagesResponse::default(), Some(String::new()));
        let steps = count_steps(request.dry_run, sent_again, async || {
            let max_count = request.max_count.saturating_sub(sums.count);
            let is_at_max = request.max_count > 0 && max_count == 0;
            let Some(page_token) = next_page.take().filter(|_| !is_at_max) else { return Ok(None) };
            let request = ResendMessagesRequest { max_count, page_token, ..request.clone() };
            let page = client.resend_messages(self.service.request(request)).await?.into_inner();
            add(&mut sums, &page);
            next_page = Some(page.next_page_token).filter(|token| !token.is_empty());
            Ok(Some(page.count))
        });
        steps.await?;
        Ok(sums)
    }

    fn print(&self, sums: &ResendMessagesResponse) -> Result<ExitStatus, CommandError> {
        let dry_run = self.request.dry_run;
        let json = json!({
            "count": sums.count,
            "already_sent": sums.already_sent,
            "delivered": sums.delivered,
            "expired": sums.expired,
            "sensitive": sums.sensitive,
            "other_skipped": sums.other_skipped,
            "warnings": sums.warnings,
            "dry_run": dry_run,
        });
        let done = if dry_run { format!("{} would be sent again", sums.count) } else { sent_again(sums.count) };
        self.format.print_line(&json, &format!("{done}\n{}", skipped(sums)))?;
        sums.warnings.iter().try_for_each(|warning| output::print_note(warning))?;
        Ok(ExitStatus::Done)
    }
}

fn add(sums: &mut ResendMessagesResponse, page: &ResendMessagesResponse) {
    sums.count += page.count;
    sums.already_sent += page.already_sent;
    sums.delivered += page.delivered;
    sums.expired += page.expired;
    sums.sensitive += page.sensitive;
    sums.other_skipped += page.other_skipped;
    for warning in &page.warnings {
        if !sums.warnings.contains(warning) {
            sums.warnings.push(warning.clone());
        }
    }
}

fn sent_again(count: u64) -> String {
    format!("{count} will be sent again")
}

/// A line for each reason that messages were skipped for.
fn skipped(sums: &ResendMessagesResponse) -> String {
    let reasons = [
        (sums.already_sent, "sent again before"),
        (sums.delivered, "delivered"),
        (sums.expired, "expired"),
        (sums.sensitive, "sensitive"),
        (sums.other_skipped, "other reasons"),
    ];
    let present = reasons.into_iter().filter(|(count, _)| *count > 0);
    present.map(|(count, reason)| format!("{count} skipped: {reason}\n")).collect()
}
