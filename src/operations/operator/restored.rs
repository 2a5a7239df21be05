//! Releases the messages that are held because the database was restored.

use postrider_email::delivery::{Status, Unchanged};
use postrider_primitives::boxed;
use postrider_store::{Actor, AuditAction, Mode, ReleaseOptions};

use super::{BulkCounts, BulkRequest, Error, Operator, Selection, audit::counts, selection::SelectedMessages};

impl Operator {
    /// Lets the held messages of a selection be sent. A dry run only counts them.
    #[boxed]
    pub async fn release(&self, actor: &Actor, mut request: BulkRequest) -> Result<BulkCounts, Error> {
        let BulkRequest { dry_run, include_outcome_unknown, .. } = request;
        let options = ReleaseOptions { include_outcome_unknown, mode: request.mode() };
        if let Selection::Filter(filter) = &mut request.selection {
            filter.is_held = true;
        }
        let (selected, mut target) = self.select(request, Status::is_queued).await?;
        if dry_run {
            return self.release_selected(selected, options).await;
        }
        if include_outcome_unknown {
            target.description += ", including unknown outcomes";
        }
        let entry = self.begin_audit(actor, AuditAction::ReleaseRestoredMessages, target).await?;
        let released = self.release_selected(selected, options).await;
        if let Ok(total) = &released {
            tracing::info!(messages = total.messages, "the messages of a restored database were released");
        }
        entry.close(released, describe_released).await
    }

    async fn release_selected(
        &self,
        mut selected: SelectedMessages,
        options: ReleaseOptions,
    ) -> Result<BulkCounts, Error> {
        let mut total = BulkCounts::default();
        while let Some(ids) = self.next_batch(&mut selected, &mut total).await? {
            for change in self.store.outbox.release_held(&ids, options).await? {
                match change.skipped_for() {
                    None if change.message.is_too_old(change.now) => {
                        total.too_old += 1;
                        total.note_changed(change.id);
                    }
                    None => total.add(change.id),
                    Some(Unchanged::MayHaveArrived) => total.skipped += 1,
                    Some(_) => {}
                }
            }
            if options.mode == Mode::Write {
                self.notifier.lanes_changed();
                self.backlog.clear();
            }
        }
        Ok(total)
    }
}

fn describe_released(total: &BulkCounts) -> String {
    counts(&[(total.messages, "released"), (total.skipped, "skipped for HOLD"), (total.too_old, "too old")])
}
