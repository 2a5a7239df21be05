//! Records that messages with an unknown outcome were sent, as an operator has learned from the provider.

use postrider_email::delivery::{Status, Unchanged};
use postrider_primitives::boxed;
use postrider_store::{Actor, AuditAction, Change, Mode};

use super::{
    BulkCounts, BulkRequest, Error, Operator, Selection, SkippedMessage, bulk_actions::skipped_messages,
    selection::SelectedMessages,
};

pub const MAX_NOTE_CHARS: usize = 200;

impl Operator {
    /// Confirms that messages were sent to the recipients who may have got them. `note` may be empty. A dry run only
    /// counts them.
    #[boxed]
    pub async fn confirm(&self, actor: &Actor, request: BulkRequest, note: &str) -> Result<BulkCounts, Error> {
        let note = read_note(note)?;
        let mode = request.mode();
        let (selected, mut target) = self.select(request, is_confirmed_by_filter).await?;
        if mode == Mode::DryRun {
            return self.confirm_selected(selected, "", mode).await;
        }
        let mut detail = format!("{} says that it was sent", actor.client);
        if !note.is_empty() {
            detail += &format!(": {note}");
            // A note may name a person.
            let terms = target.terms.map(|terms| format!("{terms}, ")).unwrap_or_default();
            target.terms = Some(format!("{terms}note {note}"));
        }
        let entry = self.begin_audit(actor, AuditAction::ConfirmMessages, target).await?;
        let confirmed = self.confirm_selected(selected, &detail, mode).await;
        if let Ok(total) = &confirmed {
            tracing::info!(count = total.messages, "messages were confirmed as sent");
            self.backlog.clear();
        }
        entry.close(confirmed, |total| format!("{} confirmed", total.messages)).await
    }

    /// The messages that a request names by ID and that cannot be confirmed, each with the cause.
    #[boxed]
    pub async fn not_confirmable(&self, request: &BulkRequest) -> Result<Vec<SkippedMessage>, Error> {
        let Selection::Ids(ids) = &request.selection else { return Ok(Vec::new()) };
        let own_ids = self.without_aliases(ids).await?;
        let changes = self.store.outbox.confirm(&own_ids, "", Mode::DryRun).await?;
        Ok(skipped_messages(ids, &own_ids, &changes, why_not_confirmed))
    }

    /// `detail` is the text for the history.
    async fn confirm_selected(
        &self,
        mut selected: SelectedMessages,
        detail: &str,
        mode: Mode,
    ) -> Result<BulkCounts, Error> {
        let mut total = BulkCounts::default();
        while let Some(ids) = self.next_batch(&mut selected, &mut total).await? {
            let changes = self.store.outbox.confirm(&ids, detail, mode).await?;
            changes.iter().filter(|change| change.is_applied()).for_each(|change| total.add(change.id));
        }
        Ok(total)
    }
}

/// The note of a confirmation, without the blanks around it.
pub fn read_note(text: &str) -> Result<&str, Error> {
    let note = text.trim();
    if note.chars().count() > MAX_NOTE_CHARS || note.contains(char::is_control) {
        return Err(Error::invalid("note", format!("is not one line of up to {MAX_NOTE_CHARS} characters")));
    }
    Ok(note)
}

fn why_not_confirmed(change: &Change, cause: Unchanged) -> &'static str {
    let history = change.message.history();
    match cause {
        Unchanged::Queued => "it is still to be sent; wait for its end, or cancel it first",
        Unchanged::Reported => "its provider has reported on it, so it counts as sent and is not sent again",
        _ if history.recipients().any(|recipient| history.is_accepted(recipient)) => "it counts as sent already",
        _ if !history.reports.is_empty() => "its provider has reported what became of it",
        _ => "no attempt can have sent it",
    }
}

/// Whether a filter selects messages of this status for a confirmation. A partly sent one needs its ID, since the filter
/// would otherwise go through all sent messages.
pub fn is_confirmed_by_filter(status: Status) -> bool {
    !matches!(status, Status::SuccessSent | Status::InProcess)
}
