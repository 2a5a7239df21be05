//! Finds the emails that are held because the database was restored, and a dump that is not loaded completely.

use postrider_monitoring::{
    problem::{AffectedMessages, Problem, ProblemCode, Severity},
    wording,
};
use postrider_primitives::plural;
use postrider_store::{Backlog, Filter, Marker, Store, StoreError};
use time::OffsetDateTime;

use super::command;

pub(super) async fn find(store: &Store, backlog: &Backlog) -> Result<Option<Problem>, StoreError> {
    if backlog.restored == 0 && backlog.lanes.values().all(|lane| lane.waiting + lane.scheduled == 0) {
        return Ok(None);
    }
    Ok(match store.outbox.marker().await? {
        Marker::Missing => Some(missing_marker()),
        Marker::Own { written_at } if backlog.restored > 0 => Some(held(backlog.restored, written_at)),
        // A dispatcher holds the emails of a copy before it sends one.
        Marker::Own { .. } | Marker::Foreign => None,
    })
}

fn held(count: u64, since: OffsetDateTime) -> Problem {
    let messages = AffectedMessages::matching(Filter { is_held: true, ..Filter::default() });
    let summary = format!(
        "The database was restored, and {} {} held",
        wording::count(count, "email"),
        plural::form(count, "is", "are")
    );
    let next_step = format!(
        "Confirm those that were sent, cancel those that must not be, and release the rest. {} lists them. \
         `postrider release` sends them; for those with HOLD, add --include-outcome-unknown.",
        command("list", &messages)
    );
    Problem {
        since: Some(since),
        detail: "What waited in the backup may have been sent or canceled since. Later emails go on.".to_owned(),
        messages: Some(AffectedMessages { count, ..messages }),
        ..Problem::new(ProblemCode::RestoredEmailsHeld, Severity::Critical, summary, next_step)
    }
}

fn missing_marker() -> Problem {
    let summary = "The database lacks its restore marker, as a half-loaded dump does".to_owned();
    let next_step = "Let the dump finish loading. If none is being loaded, run this in the database, which holds the \
                     waiting emails for your review: `insert into postrider.restore_marker default values`."
        .to_owned();
    Problem {
        detail: "No email that waits is sent, since it may have been sent already.".to_owned(),
        ..Problem::new(ProblemCode::RestoreMarkerMissing, Severity::Critical, summary, next_step)
    }
}
