//! The outbox on a real Postgres.

mod accept;
mod audit;
mod block_reasons;
mod cancel;
mod checks;
mod claim;
mod connections;
mod content_removal;
mod daily_totals;
mod decisions;
mod erase;
mod intake;
mod lease;
mod load;
mod long_histories;
mod membership;
mod mime_email;
mod overview;
mod partitions;
mod plan;
mod polls;
mod positions;
mod provider_state;
mod query;
mod refused_text;
mod reminders;
mod reported;
mod retention;
mod retirement;
mod settle;
mod statistics;
mod status_events;
mod tally;

use postrider_email::message::RecipientIndex;
use postrider_store::{AttemptStart, ClaimedMessage, LeaseStatus};
use postrider_test_support::{
    outbox::{Draft, claim},
    postgres::Database,
};

/// Accepts a message and claims it.
async fn claimed_one(db: &Database, draft: &Draft) -> ClaimedMessage {
    let ids = draft.accept(&db.outbox, 1).await;
    let claimed = claim(&db.outbox, 10).await;
    assert_eq!(claimed.len(), 1);
    assert_eq!(claimed[0].lease.id, ids[0]);
    claimed.into_iter().next().unwrap()
}

/// Records the start of an attempt with the first provider.
async fn begin(db: &Database, claimed: &ClaimedMessage) {
    let open = claimed.open.clone().unwrap_or_else(|| vec![RecipientIndex(0)]);
    let holding = db
        .outbox
        .record_attempt_start(
            &claimed.lease,
            &AttemptStart::new(claimed.state.rounds + 1, &[], &open, &claimed.provider),
        )
        .await
        .unwrap();
    assert_eq!(holding, LeaseStatus::Held { cancel_requested: false });
}

/// Makes all leases expire.
async fn let_leases_run_out(db: &Database) {
    db.execute("update pending set due_at = now() - interval '1 second' where status = 'IN_PROCESS'").await;
}

/// Ends all retry delays.
async fn let_delays_pass(db: &Database) {
    db.execute("update pending set due_at = now() where status in ('NOT_YET_SENT', 'REQUIRED_RESEND')").await;
}
