//! Group commit and the express path.

use std::{sync::Arc, time::Duration};

use futures_util::{FutureExt as _, future::join_all};
use postrider_config::Dispatch;
use postrider_dispatch::ExpressReceiver;
use postrider_email::{
    delivery::{OutcomeClass, Status},
    message::{MessageId, UnknownOutcome},
};
use postrider_intake::{CommitQueue, Error, Receipt};
use postrider_store::{AcceptResult, NewMessage, Notifier, StoreError};
use postrider_test_support::{
    outbox::{Draft, HOUR, SECOND, attempt, claim, express_path, settlement},
    postgres::Database,
    statements::StatementCounter,
};
use sqlx::{Postgres, Transaction};
use time::OffsetDateTime;

const PLENTY: usize = 64 * 1024 * 1024;

fn intake(db: &Database) -> CommitQueue {
    // Large messages must stay large.
    CommitQueue::new(db.outbox.clone().with_compression(false), PLENTY, None, Notifier::default())
}

/// Blocks every commit until the returned transaction is dropped.
async fn hold_commits(db: &Database) -> Transaction<'static, Postgres> {
    let mut lock = db.sql.begin().await.unwrap();
    sqlx::query("lock table pending in share mode").execute(&mut *lock).await.unwrap();
    lock
}

/// Waits until that many commits are blocked.
async fn held(db: &Database, commits: i64) {
    let held = "pg_locks where relation = 'pending'::regclass and not granted
        and pid in (select pid from pg_stat_activity where datname = current_database())";
    while db.count(held).await < commits {
        tokio::task::yield_now().await;
    }
}

/// Starts to accept each message in its own task, in order.
fn begin(intake: &CommitQueue, messages: Vec<NewMessage>) -> Vec<tokio::task::JoinHandle<Result<Receipt, Error>>> {
    let accept = |new| {
        let intake = intake.clone();
        tokio::spawn(async move { intake.accept(new).await })
    };
    messages.into_iter().map(accept).collect()
}

#[tokio::test]
async fn concurrent_calls_are_committed_together_and_each_is_answered() {
    let db = Database::new().await;
    Draft::default().accept(&db.outbox, 1).await;
    let intake = intake(&db);
    let messages: Vec<_> = (0..64).map(|_| Draft::default().new_message(&db.outbox)).collect();
    let statements = StatementCounter::start();
    let receipts = join_all(messages.iter().map(|new| intake.accept(new.clone()))).await;
    let count = statements.take();
    assert!((1..=4).contains(&count), "{count} statements for 64 callers");
    for (new, receipt) in messages.iter().zip(receipts) {
        assert_eq!(receipt.unwrap(), Receipt { id: new.message.id, accepted: AcceptResult::New });
    }
    assert_eq!(db.count("pending").await, 65);
    assert_eq!(db.count("message").await, 65);
}

#[tokio::test]
async fn a_single_call_does_not_wait_for_others() {
    let db = Database::new().await;
    Draft::default().accept(&db.outbox, 1).await;
    let intake = intake(&db);
    let statements = StatementCounter::start();
    for _ in 0..5 {
        intake.accept(Draft::default().new_message(&db.outbox)).await.unwrap();
        assert_eq!(statements.take(), 1);
    }
}

#[tokio::test]
async fn concurrent_calls_with_one_key_store_one_message_and_return_its_id() {
    let db = Database::new().await;
    let intake = intake(&db);
    let message = |request| Draft::keyed("k", request).new_message(&db.outbox);
    let same = join_all((0..64).map(|_| intake.accept(message("one")))).await;
    let receipts: Vec<Receipt> = same.into_iter().map(Result::unwrap).collect();
    let winner = receipts.iter().find(|receipt| receipt.accepted == AcceptResult::New).unwrap().id;
    let duplicate = AcceptResult::Duplicate { id: winner, status: Some(Status::NotYetSent) };
    assert_eq!(receipts.iter().filter(|receipt| receipt.accepted == duplicate).count(), 63);
    let other = intake.accept(message("another")).await.unwrap();
    assert_eq!(other.accepted, AcceptResult::KeyReused { id: winner });
    assert_eq!(db.count("message").await, 1);
}

#[tokio::test]
async fn a_refused_row_does_not_affect_the_rest_of_its_group() {
    let db = Database::new().await;
    let intake = intake(&db);
    let mut messages: Vec<_> = (0..30).map(|_| Draft::default().new_message(&db.outbox)).collect();
    Arc::make_mut(&mut messages[17].message).correlation_id = "secret\0".into();
    let receipts = join_all(messages.into_iter().map(|new| intake.accept(new))).await;
    for (index, receipt) in receipts.into_iter().enumerate() {
        match receipt {
            Err(Error::Outbox(StoreError::Refused(reason))) if index == 17 => {
                assert!(!reason.contains("secret"), "{reason}");
            }
            other => assert_eq!(other.unwrap().accepted, AcceptResult::New, "{index}"),
        }
    }
    assert_eq!(db.count("message").await, 29);
}

#[tokio::test]
async fn a_commit_whose_connection_was_lost_is_stored_once_and_answered() {
    let db = Database::new().await;
    let intake = intake(&db);
    intake.accept(Draft::default().new_message(&db.outbox)).await.unwrap();
    let lock = hold_commits(&db).await;
    let keyed = Draft::keyed("k", "one").new_message(&db.outbox);
    let calls = begin(&intake, vec![Draft::default().new_message(&db.outbox), keyed]);
    held(&db, 1).await;
    let ended: i64 = db
        .scalar(
            "select count(pg_terminate_backend(pid)) from pg_stat_activity
            where application_name = 'postrider' and datname = current_database()",
        )
        .await;
    assert!(ended > 0);
    drop(lock);
    for call in calls {
        assert_eq!(call.await.unwrap().unwrap().accepted, AcceptResult::New);
    }
    assert_eq!(db.count("message").await, 3);
    assert_eq!(db.count("pending").await, 3);
    assert_eq!(db.count("idempotency").await, 1);
}

#[tokio::test]
async fn a_call_canceled_before_its_commit_stores_nothing_and_one_canceled_later_one_message() {
    let db = Database::new().await;
    let intake = intake(&db);
    intake.accept(Draft::default().new_message(&db.outbox)).await.unwrap();
    let lock = hold_commits(&db).await;
    let stored: Vec<_> = (0..2).map(|_| Draft::default().new_message(&db.outbox)).collect();
    let mut started = Vec::new();
    for new in &stored {
        started.extend(begin(&intake, vec![new.clone()]));
        held(&db, i64::try_from(started.len()).unwrap()).await;
    }
    // Two flushes are in progress, so these wait.
    let waiting = begin(&intake, (0..3).map(|_| Draft::default().new_message(&db.outbox)).collect());
    tokio::task::yield_now().await;
    for call in started.iter().chain(&waiting) {
        call.abort();
    }
    for call in started.into_iter().chain(waiting) {
        assert!(call.await.unwrap_err().is_cancelled());
    }
    drop(lock);
    intake.finished().await;
    let ids: Vec<MessageId> = stored.iter().map(|new| new.message.id).collect();
    assert_eq!(db.outbox.status(&ids, None).await.unwrap().len(), 2);
    assert_eq!(db.count("message").await, 3);
}

#[tokio::test]
#[ignore = "slow"]
async fn calls_beyond_the_queue_limit_are_refused_until_there_is_room() {
    let db = Database::new().await;
    let size = 3 * usize::try_from({
        Draft::default().accept(&db.outbox, 1).await;
        db.scalar::<i64>("select size_bytes from message").await
    })
    .unwrap();
    let intake = CommitQueue::new(db.outbox.clone(), size, None, Notifier::default());
    let lock = hold_commits(&db).await;
    let mut calls = begin(&intake, vec![Draft::default().new_message(&db.outbox)]);
    held(&db, 1).await;
    calls.extend(begin(&intake, vec![Draft::default().new_message(&db.outbox)]));
    held(&db, 2).await;
    calls.extend(begin(&intake, vec![Draft::default().new_message(&db.outbox)]));
    tokio::task::yield_now().await;
    match intake.accept(Draft::default().new_message(&db.outbox)).await {
        Err(Error::Overloaded { retry_after }) => assert!(retry_after > Duration::ZERO),
        other => panic!("{other:?}"),
    }
    drop(lock);
    for call in calls {
        assert_eq!(call.await.unwrap().unwrap().accepted, AcceptResult::New);
    }
    intake.accept(Draft::default().new_message(&db.outbox)).await.unwrap();
    assert_eq!(db.count("message").await, 5);
}

#[tokio::test]
async fn a_large_message_shares_no_commit_with_small_ones() {
    let db = Database::new().await;
    Draft::default().accept(&db.outbox, 1).await;
    let intake = intake(&db);
    let mut messages: Vec<_> = (0..8).map(|_| Draft::default().new_message(&db.outbox)).collect();
    Arc::make_mut(&mut messages[3].message).email.text = Some("x".repeat(300 * 1024));
    join_all(messages.iter().map(|new| intake.accept(new.clone()))).await.into_iter().for_each(|receipt| {
        receipt.unwrap();
    });
    // Rows that were committed together have the id of one transaction.
    let large = messages[3].message.id;
    let alone = format!(
        "select count(*) from message where xmin::text = (select xmin::text from message where id = '{large}')"
    );
    assert_eq!(db.scalar::<i64>(&alone).await, 1);
    assert!(db.scalar::<i64>("select count(distinct xmin::text) from message").await <= 5);
}

#[tokio::test]
async fn large_messages_share_commits_of_two_mebibytes_and_keep_their_own_content() {
    let db = Database::new().await;
    let intake = intake(&db);
    let mut messages: Vec<_> = (0..10).map(|_| Draft::default().new_message(&db.outbox)).collect();
    for (index, new) in messages.iter_mut().enumerate() {
        Arc::make_mut(&mut new.message).email.text = Some(index.to_string().repeat(400_000));
    }
    for receipt in join_all(messages.iter().map(|new| intake.accept(new.clone()))).await {
        assert_eq!(receipt.unwrap().accepted, AcceptResult::New);
    }
    let sizes = "select array(select count(*) from message group by xmin::text)";
    assert_eq!(db.scalar::<Vec<i64>>(sizes).await, [5, 5]);
    for new in &messages {
        let (_, stored) = db.outbox.contents(&[new.message.id]).await.unwrap().remove(0);
        assert!(stored.unwrap().email.text == new.message.email.text);
    }
}

#[tokio::test]
async fn a_message_dated_by_a_wrong_clock_gets_the_time_of_the_database() {
    let db = Database::new().await;
    let intake = intake(&db);
    for hours in [-30, 30] {
        db.outbox.clock().correct(time::Duration::hours(hours));
        let new = Draft::default().new_message(&db.outbox);
        let receipt = intake.accept(new.clone()).await.unwrap();
        assert_eq!(receipt.accepted, AcceptResult::New);
        assert_ne!(receipt.id, new.message.id);
        let now: OffsetDateTime = db.scalar("select now()").await;
        assert!((receipt.id.time() - now).abs() < time::Duration::minutes(1), "{hours}: {}", receipt.id.time());
        let status = db.outbox.status(&[receipt.id], None).await.unwrap().remove(0);
        assert!((status.accepted_at - now).abs() < time::Duration::minutes(1));
        assert!((status.due_at.unwrap() - now).abs() < time::Duration::minutes(1), "it is due as it was");
        assert!((db.outbox.clock().now() - now).abs() < time::Duration::minutes(1), "the clock is right again");
    }
    assert_eq!(db.count("message").await, 2);
}

#[tokio::test]
async fn a_scheduled_message_stays_scheduled_though_due_by_a_wrong_clock() {
    let db = Database::new().await;
    let mut express = Express::new(&db, 1).await;
    let asked_for = db.outbox.clock().now() + time::Duration::hours(1);
    db.outbox.clock().correct(time::Duration::hours(30));
    let mut new = Draft::default().new_message(&db.outbox);
    Arc::make_mut(&mut new.message).scheduled_for = Some(asked_for);
    let receipt = express.intake.accept(new).await.unwrap();
    let status = db.outbox.status(&[receipt.id], None).await.unwrap().remove(0);
    assert_eq!(status.status, Status::NotYetSent, "no process has claimed it");
    assert!((status.due_at.unwrap() - asked_for).abs() < time::Duration::seconds(1), "{status:?}");
    assert!(express.delivered.next().now_or_never().is_none());
}

#[tokio::test]
async fn a_missing_partition_is_not_an_error_of_the_message() {
    let db = Database::new().await;
    let intake = intake(&db);
    let day: String = db.scalar("select to_char(now() at time zone 'UTC', 'YYYYMMDD')").await;
    db.execute(&format!("drop table message_{day}")).await;
    let answer = intake.accept(Draft::default().new_message(&db.outbox)).await;
    assert!(matches!(answer, Err(Error::Outbox(StoreError::NotSetUp(_)))), "{answer:?}");
    db.outbox.create_partitions(1).await.unwrap();
    intake.accept(Draft::default().new_message(&db.outbox)).await.unwrap();
}

/// An intake with an express path, and the lanes that it reported.
struct Express {
    intake: CommitQueue,
    delivered: ExpressReceiver,
    wake: Notifier,
}

impl Express {
    async fn new(db: &Database, slots: usize) -> Self {
        let wake = Notifier::new(db.outbox.clock().clone());
        let settings = Dispatch { concurrency: slots, lease: 30 * SECOND, ..Dispatch::default() };
        let (path, delivered) = express_path(db, &settings, &wake).await;
        let intake = CommitQueue::new(db.outbox.clone(), PLENTY, Some(path), wake.clone());
        Self { intake, delivered, wake }
    }

    async fn accept(&self, db: &Database, draft: &Draft) -> MessageId {
        let receipt = self.intake.accept(draft.new_message(&db.outbox)).await.unwrap();
        assert_eq!(receipt.accepted, AcceptResult::New);
        receipt.id
    }
}

#[tokio::test]
async fn a_message_that_can_be_sent_immediately_is_stored_under_a_lease_and_sent_from_memory() {
    let db = Database::new().await;
    let mut express = Express::new(&db, 1).await;
    let id = express.accept(&db, &Draft::default()).await;
    let delivery = express.delivered.next().await.unwrap();
    assert_eq!((delivery.claimed.lease.id, delivery.message.id), (id, id));
    assert!(delivery.claimed.state.untried && delivery.claimed.leased_until > db.outbox.clock().now() + 20 * SECOND);
    assert_eq!(db.count("pending where status = 'IN_PROCESS' and begun_at is not null").await, 1);
    assert_eq!(claim(&db.outbox, 10).await, [], "no other process may claim it");

    // The one slot is used: the next waits for a claim.
    let next = express.accept(&db, &Draft::default()).await;
    assert_eq!(express.wake.take().now.len(), 1);
    let claimed = claim(&db.outbox, 10).await;
    assert_eq!(claimed[0].lease.id, next);

    let settlement = settlement(&delivery.claimed, 1, vec![attempt("primary", &[OutcomeClass::Accepted])]);
    drop(delivery);
    db.outbox.settle(&[settlement]).await.unwrap();
    let status = db.outbox.status(&[id], None).await.unwrap().remove(0);
    assert_eq!((status.status, status.rounds, status.events.len()), (Status::SuccessSent, 1, 1));
    express.accept(&db, &Draft::default()).await;
    assert!(express.delivered.next().await.is_some(), "the slot is free again");
}

#[tokio::test]
async fn messages_that_cannot_be_sent_immediately_do_not_use_the_express_path() {
    let db = Database::new().await;
    let mut express = Express::new(&db, 2).await;
    express.accept(&db, &Draft { wait: HOUR, ..Draft::default() }).await;
    let news = express.wake.take();
    assert_eq!((news.now.len(), news.later.len()), (0, 1), "a scheduled message needs no claim now");
    express.accept(&db, &Draft { client: "other", ..Draft::default() }).await;
    assert_eq!(express.wake.take().now.len(), 1, "the dispatcher does not know the lane");
    express.accept(&db, &Draft::keyed("k", "one")).await;
    assert!(express.delivered.next().await.is_some());
    for _ in 0..5 {
        let lost = express.intake.accept(Draft::keyed("k", "one").new_message(&db.outbox)).await.unwrap();
        assert!(matches!(lost.accepted, AcceptResult::Duplicate { .. }));
    }
    express.accept(&db, &Draft::default()).await;
    assert!(express.delivered.next().await.is_some(), "losers give their slots back");
    assert_eq!(db.count("pending where status = 'NOT_YET_SENT'").await, 2);
}

#[tokio::test]
async fn under_hold_an_attempt_is_recorded_before_it_starts() {
    let db = Database::new().await;
    let mut express = Express::new(&db, 1).await;
    express.accept(&db, &Draft { unknown_outcome: UnknownOutcome::Hold, ..Draft::default() }).await;
    assert!(express.delivered.next().await.is_some());
    assert_eq!(db.count("pending where status = 'IN_PROCESS' and begun_at is null").await, 1);
}

#[tokio::test]
async fn messages_stored_for_a_stopped_dispatcher_are_released() {
    let db = Database::new().await;
    let Express { intake, delivered, .. } = Express::new(&db, 1).await;
    drop(delivered);
    let receipt = intake.accept(Draft::default().new_message(&db.outbox)).await.unwrap();
    intake.finished().await;
    let claimed = claim(&db.outbox, 10).await;
    assert_eq!((claimed[0].lease.id, claimed[0].state.untried), (receipt.id, true));
}

#[tokio::test]
async fn messages_claimed_in_a_commit_without_a_response_are_still_dispatched() {
    let db = Database::new().await;
    let mut express = Express::new(&db, 2).await;
    express.accept(&db, &Draft::default()).await;
    drop(express.delivered.next().await);
    let lock = hold_commits(&db).await;
    let messages = vec![Draft::default().new_message(&db.outbox), Draft::keyed("k", "one").new_message(&db.outbox)];
    let calls = begin(&express.intake, messages);
    held(&db, 1).await;
    db.execute("select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'postrider' and datname = current_database()").await;
    drop(lock);
    for call in calls {
        let id = call.await.unwrap().unwrap().id;
        assert_eq!(express.delivered.next().await.unwrap().claimed.lease.id, id);
    }
    assert_eq!(db.count("pending where status = 'IN_PROCESS'").await, 3);
}

#[tokio::test]
async fn a_flush_that_panics_releases_its_slot_and_its_bytes() {
    let db = Database::new().await;
    let size = {
        Draft::default().accept(&db.outbox, 1).await;
        usize::try_from(db.scalar::<i64>("select size_bytes from message").await).unwrap()
    };
    // The end of such a lease cannot be computed, which shows once the message is stored.
    let settings = Dispatch { lease: Duration::from_secs(1 << 40), ..Dispatch::default() };
    let wake = Notifier::default();
    let (path, _delivered) = express_path(&db, &settings, &wake).await;
    let intake = CommitQueue::new(db.outbox.clone(), size, Some(path), wake);
    for wait in [Duration::ZERO, HOUR] {
        for _ in 0..5 {
            intake.accept(Draft { wait, ..Draft::default() }.new_message(&db.outbox)).await.unwrap();
        }
    }
    assert_eq!(db.count("message").await, 11);
}
